// Formats the rates of `start`: a table of engines by workloads, and one sentence.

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
import type { Result, Row } from "../../model/result.ts";
import { formatDriverShare } from "../driver-share-text.ts";
import {
  formatLegend,
  formatTable,
  type Mark,
  type Table,
  type TextLine,
  toPlainText,
  withStyle,
} from "../layout/table.ts";
import { formatAnswerLines, formatTitle, wrapText } from "../layout/wrap.ts";
import { describeOwnEngines, formatEngineLegend } from "../names/own-engines.ts";
import { stateUnreclaimed } from "../unreclaimed-text.ts";
import { summarizeChoices, toMargin } from "./answer.ts";
import { describeConfidence } from "./format-choice.ts";
import { formatCaching } from "./notes.ts";
import { findChoiceMedianRatio } from "./pairing.ts";
import { formatEngineLabel } from "./sentences.ts";

/** By the name of the workload. */
type Choices = Readonly<Record<string, Choice>>;

const TITLE = "Engines alone, in thousands of operations/s in YCSB";

/** The letter of each workload of YCSB, and what it does. */
const WORKLOADS: Readonly<Record<string, readonly [letter: string, title: string]>> = {
  workloada: ["A", "50 % updates"],
  workloadc: ["C", "only gets"],
  workloade: ["E", "short scans"],
};

/** @param result has the choices of one comparison, and the trials that they are based on */
export function formatComparison(result: Result, width: number): TextLine[] {
  const { choices = {}, rows } = result;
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
  const legend = formatLegend([table], { best: "fastest.", ahead: "ahead, but no verdict." });
  const marks = toPlainText(legend).replaceAll(/\s+/g, " ");
  const basis = isCompared ? marks + describeConfidence(all) + pairing : "";
  return [
    ...formatTitle(TITLE, [...listConditions(rows[0]), ...formatCaching(all)], width),
    ...formatTable(table, width),
    ...[formatEngineLegend(describeOwnEngines(rows)), basis].flatMap((text) => {
      return text === "" ? [] : wrapText(text, width, "  ").map((line) => withStyle("dim", line));
    }),
    ...formatAnswerLines(
      [summarizeChoices(new Map(byLetter), false), ...listUnreclaimed(all)],
      width,
    ),
    "",
  ];
}

/** An engine that skips its compactions leads for that reason alone. */
function listUnreclaimed(choices: readonly Choice[]): string[] {
  const rows = choices.flatMap((choice) => choice.rows);
  const byEngine = Map.groupBy(rows, ({ engine }) => formatEngineLabel(engine, rows));
  return [...byEngine].flatMap(([name, own]) => {
    const space = own.find(({ unreclaimed }) => unreclaimed)?.unreclaimed;
    return space === undefined ? [] : stateUnreclaimed(name, space);
  });
}

function listConditions(row: Row | undefined): string[] {
  if (row === undefined) return [];
  const { records, valueBytes, cacheBytes, concurrency, durability } = row;
  const data = `${formatCount(records)} records of ${formatBytes(valueBytes)}`;
  const clients = formatCountWithNoun(concurrency, "client");
  return [data, `cache ${formatBytes(cacheBytes)}`, clients, `durability ${durability}`];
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
    const shares = own.map((row) => formatDriverShare(row?.driverShare, false));
    const below = shares.some(Boolean) ? [["  its driver", ...shares]] : [];
    return [[formatEngineLabel(engine, rows), ...rates], ...below];
  });
  const margins = all.map((choice) => {
    const lead = findChoiceLead(choice);
    return lead && toMargin(choice, lead);
  });
  const leads = margins.map((margin) => {
    if (margin === undefined) return ABSENT;
    return `${formatDigits(margin.ratio)}×${formatShortInterval(margin.interval)}`;
  });
  const titles = Object.keys(choices).map((name) => {
    return WORKLOADS[name]!.join(": ");
  });
  return {
    head: ["engine", ...titles],
    rows: [...values, ...(margins.some(Boolean) ? [["lead", ...leads]] : [])],
  };
}

function formatShortInterval(interval: Interval | undefined): string {
  if (interval === undefined) return "";
  const [low, high] = interval.map(formatDigits);
  return Number.isFinite(interval[1]) ? ` (${low}–${high})` : ` (≥ ${low})`;
}

function chooseMark(choice: Choice, engine: string): Mark | undefined {
  const { outcome = "alone", leader } = findChoiceLead(choice) ?? {};
  if (outcome === "inconclusive") return engine === leader ? "ahead" : undefined;
  return outcome !== "alone" && choice.answer.engines.includes(engine) ? "best" : undefined;
}
