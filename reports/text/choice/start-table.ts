// Formats the end of `start`: a table of engines by workloads, one sentence, and three lines on
// quorums. The report has the rest.

import { findChoiceLead } from "../../analysis/choice/lead.ts";
import { isRanked } from "../../analysis/choice/rivals.ts";
import type { Interval } from "../../analysis/statistics/compare.ts";
import {
  ABSENT,
  formatBytes,
  formatCount,
  formatCountWithNoun,
  formatDigits,
} from "../../format.ts";
import type { Choice } from "../../model/choice.ts";
import type { Row } from "../../model/result.ts";
import { formatDriverShare } from "../driver-share-text.ts";
import {
  formatLegend,
  formatTable,
  type Mark,
  type Table,
  type TextLine,
  withStyle,
} from "../layout/table.ts";
import { formatAnswerLines, wrapText } from "../layout/wrap.ts";
import { summarizeChoices, toMargin } from "./answer.ts";
import { describeConfidence } from "./format-choice.ts";
import { findChoiceMedianRatio } from "./pairing.ts";
import { formatEngineLabel } from "./sentences.ts";

/** By the name of the workload. */
type Choices = Readonly<Record<string, Choice>>;

/** The letter of each workload of YCSB, and what it does. */
const WORKLOADS: Readonly<Record<string, readonly [letter: string, ...title: string[]]>> = {
  workloada: ["A", "50 %", "updates"],
  workloadb: ["B", "5 %", "updates"],
  workloadc: ["C", "only", "reads"],
  workloadd: ["D", "5 %", "inserts"],
  workloade: ["E", "short", "scans"],
  workloadf: ["F", "read-", "modify"],
};

/** @param rows the trials that the choices are based on */
export function formatComparison(
  choices: Choices,
  rows: readonly Row[],
  width: number,
): TextLine[] {
  const table = buildTable(choices);
  const byLetter = Object.entries(choices).map(
    ([name, each]) => [WORKLOADS[name]![0], each] as const,
  );
  const all = Object.values(choices);
  const isCompared = all.some((choice) => choice.rows.filter(isRanked).length > 1);
  const medians = byLetter.flatMap(([letter, choice]) => {
    const ratio = findChoiceMedianRatio(choice);
    return ratio === undefined ? [] : `${letter} ${formatDigits(ratio)}×`;
  });
  const pairing =
    medians.length === 0
      ? ""
      : ` The leads compare trial by trial; the medians alone give ${medians.join(", ")}.`;
  const basis = isCompared ? describeConfidence(all) + pairing : "";
  return [
    ["Thousands of operations/s in YCSB", ...listConditions(rows[0])].join(" · "),
    ...formatTable(table, width),
    ...formatLegend([table], { best: "shown to be the fastest", ahead: "ahead, but no verdict" }),
    "",
    ...formatAnswerLines([summarizeChoices(new Map(byLetter), false)], width),
    ...(isCompared ? wrapText(basis, width, "  ").map((line) => withStyle("dim", line)) : []),
    "",
  ];
}

function listConditions(row: Row | undefined): string[] {
  if (row === undefined) return [];
  const { records, valueBytes, concurrency, durability } = row;
  const data = `${formatCount(records)} records of ${formatBytes(valueBytes)}`;
  return [data, formatCountWithNoun(concurrency, "client"), `durability ${durability}`];
}

function buildTable(choices: Choices): Table {
  const all = Object.values(choices);
  const rows = all.flatMap((choice) => choice.rows);
  const findPlace = (engine: string, choice: Choice) => {
    return choice.rows.findIndex((row) => row.engine === engine);
  };
  const sumPlaces = (engine: string) => all.reduce((sum, it) => sum + findPlace(engine, it), 0);
  const engines = [...new Set(rows.map(({ engine }) => engine))];
  engines.sort((a, b) => sumPlaces(a) - sumPlaces(b));
  const values = engines.flatMap((engine) => {
    const own = all.map((choice) => choice.rows[findPlace(engine, choice)]);
    const rates = all.map((choice, i) => {
      const opsPerSec = own[i]?.opsPerSec;
      const text = opsPerSec === undefined ? ABSENT : formatDigits(opsPerSec / 1000);
      return { text, mark: chooseMark(choice, engine) };
    });
    // Six columns are too wide with remarks, so each cell gets a second line.
    const shares = own.map((row) => formatDriverShare(row?.driverShare, false));
    const below = shares.some(Boolean) ? [["  its driver", ...shares]] : [];
    return [[formatEngineLabel(engine, rows), ...rates], ...below];
  });
  const margins = all.map((choice) => {
    const lead = findChoiceLead(choice);
    return lead && toMargin(choice, lead);
  });
  const leads = [
    ["lead of the first", ...margins.map((it) => (it ? `${formatDigits(it.ratio)}×` : ABSENT))],
    ["  its interval", ...margins.map((it) => formatShortInterval(it?.interval))],
  ];
  const titles = Object.keys(choices).map((name) => {
    const [letter, first, ...more] = WORKLOADS[name]!;
    return [`${letter}: ${first}`, ...more];
  });
  return {
    head: ["engine", ...titles],
    rows: [...values, ...(margins.some(Boolean) ? leads : [])],
  };
}

function formatShortInterval(interval: Interval | undefined): string {
  if (interval === undefined) return "";
  const [low, high] = interval.map(formatDigits);
  return Number.isFinite(interval[1]) ? `${low}–${high}` : `≥ ${low}`;
}

function chooseMark(choice: Choice, engine: string): Mark | undefined {
  const { outcome = "alone", leader } = findChoiceLead(choice) ?? {};
  if (outcome === "inconclusive") return engine === leader ? "ahead" : undefined;
  return outcome !== "alone" && choice.answer.engines.includes(engine) ? "best" : undefined;
}
