// Formats a `Choice`, the outcome of `ringbench choose`, as text: a row per engine, and the answer.

import { findPairLead } from "../../analysis/choice/lead.ts";
import {
  type ChoiceColumn,
  hasRequirementOnColumn,
  listChoiceColumns,
  TRIALS_COLUMN,
} from "../../analysis/choice/metrics.ts";
import {
  findSecondsToDecide,
  isContender,
  isRanked,
  mayMeetRequirements,
} from "../../analysis/choice/rivals.ts";
import {
  DISK_BYTES,
  ENGINE_MEMORY,
  findMetric,
  MAPPED_FILES,
  P99,
} from "../../analysis/metrics/metrics.ts";
import { PRACTICAL_SECONDS_MAX } from "../../analysis/practical-time.ts";
import { ABSENT, formatBytes, formatNanoseconds, formatRate } from "../../format.ts";
import { CHOICE_ERROR_RATE, type Choice, type ChoiceRow } from "../../model/choice.ts";
import { formatDriverShare } from "../driver-share-text.ts";
import { toSingleLine } from "../layout/plain-text.ts";
import {
  formatTable,
  PLAIN_WIDTH,
  type Table,
  type TextLine,
  type ValueCell,
  withStyle,
} from "../layout/table.ts";
import { formatAnswerLines, wrapText } from "../layout/wrap.ts";
import { formatUnreclaimed } from "../unreclaimed-text.ts";
import { adviseOnChoice, describeChoice } from "./answer.ts";
import { buildGrowthTable } from "./growth.ts";
import { describePairing } from "./pairing.ts";
import {
  describeTrialCounts,
  formatEngineLabel,
  listChoiceReasons,
  toShownInterval,
} from "./sentences.ts";

/** The columns of the short table besides the ranking and the requirements, by their metric. */
const SHORT_TITLES = new Map([
  [findMetric("readP99")!, "read p99"],
  [findMetric("writeP99")!, "write p99"],
  [ENGINE_MEMORY, "memory"],
  [MAPPED_FILES, "mapped"],
  [DISK_BYTES, "disk"],
]);

/** @param width the number of characters that a line may take */
export function formatChoice(choice: Choice, width?: number, isVerbose = false): TextLine[] {
  // The command suggests a longer run itself, if one is practical.
  const advice = findSecondsToDecide(choice) < PRACTICAL_SECONDS_MAX ? [] : adviseOnChoice(choice);
  const isCompared = choice.answer.engines.length > 0 && choice.rows.filter(isRanked).length > 1;
  return [
    ...(isVerbose ? formatDetails(choice, width) : formatTable(buildShortTable(choice), width)),
    ...(choice.rows.some((row) => row.driverShare) ? [withStyle("dim", DRIVER_LEGEND)] : []),
    ...formatMemoryCurve(choice),
    "",
    ...formatAnswerLines([...describeChoice(choice), ...advice], width),
    ...(isCompared ? [withStyle("dim", describeConfidence([choice]))] : []),
    ...describePairing(choice).map((text) => withStyle("dim", text)),
  ];
}

const DRIVER_LEGEND = "driver: the part of the time that a program without ringbench would save.";

export function describeConfidence(choices: readonly Choice[]): string {
  return `Confidence: ${100 - 100 * CHOICE_ERROR_RATE} %, from ${describeTrialCounts(choices)}.`;
}

function buildShortTable(choice: Choice): Table {
  const { rows, ratePerSec } = choice;
  const [, ...others] = listChoiceColumns(rows).filter(({ metric }) => metric !== P99);
  const columns = others.flatMap((column) => {
    const title = column.metric && SHORT_TITLES.get(column.metric);
    if (title !== undefined) return { ...column, title: [title] };
    return hasRequirementOnColumn(column, rows) ? column : [];
  });
  // The answer compares the first two.
  const shares =
    rows.filter(isRanked).length > 2 ? rows.map((row) => formatShare(choice, row)) : [];
  const remarks = rows.map(formatRemark);
  const hasShares = shares.some(Boolean);
  const hasRemarks = remarks.some(Boolean);
  const head = [
    "engine",
    ratePerSec === undefined ? "ops/s" : "p99",
    ...(hasShares ? ["of the leader"] : []),
    ...columns.map(({ title }) => title),
    ...(hasRemarks ? [""] : []),
  ];
  return {
    head,
    textColumns: hasRemarks ? [0, head.length - 1] : [0],
    rows: rows.map((row, i) => [
      formatEngineLabel(row.engine, rows),
      buildRankingCell(choice, row),
      ...(hasShares ? [shares[i]!] : []),
      ...columns.map((column) => formatCell(column, row)),
      ...(hasRemarks ? [remarks[i]!] : []),
    ]),
  };
}

/**
 * Returns the ranked value against the leader's, compared trial by trial: `96 % (88 to 104)`, or
 * `19 % (at most 64)` for a beaten engine.
 */
function formatShare(choice: Choice, { engine, beaten }: ChoiceRow): string {
  const [leader = engine] = choice.answer.engines;
  if (engine === leader) return "";
  if (choice.answer.engines.includes(engine)) return "equivalent";
  const lead = findPairLead(choice, leader, engine);
  if (lead === undefined) return "";
  const toPercent = (ratio: number) => Math.round(100 * ratio ** (choice.ratePerSec ? 1 : -1));
  const share = `${toPercent(lead.ratio)} %`;
  const [low, high] = toShownInterval(lead, choice);
  if (!Number.isFinite(high))
    return `${share} (${choice.ratePerSec ? "at least" : "at most"} ${toPercent(low)})`;
  // If only a third engine has beaten this one, no bound against the leader was shown.
  if (beaten !== undefined && beaten.by !== leader)
    return `${share} (behind ${formatEngineLabel(beaten.by, choice.rows)})`;
  const ends = [toPercent(low), toPercent(high)];
  return `${share} (${Math.min(...ends)} to ${Math.max(...ends)})`;
}

function formatRemark(row: ChoiceRow): string {
  const { failure, notMeasured, shortfall, misses, sustained } = row;
  if (failure !== undefined) return notMeasured ? "not measured" : "excluded";
  if (shortfall !== undefined) return "below the rate";
  if (misses !== undefined) return `misses ${misses[0]}`;
  if (sustained?.problem !== undefined) return "not sustained";
  if (mayMeetRequirements(row) && !isContender(row)) return "may miss a limit";
  const unreclaimed = row.unreclaimed && formatUnreclaimed(row.unreclaimed);
  return [row.scratchOnly && "scratch only", unreclaimed].filter(Boolean).join(", ");
}

function formatCell({ read, format }: ChoiceColumn, row: ChoiceRow): string {
  const value = read(row);
  return value === undefined ? ABSENT : format(value);
}

/** Formats all metrics in two tables, which would be too wide as one, and how each engine fared. */
function formatDetails(choice: Choice, width: number | undefined): TextLine[] {
  const { rows, harness } = choice;
  const all = harness ? [...rows, { ...harness, store: { engine: "(harness alone)" } }] : rows;
  const [rate, ...others] = listChoiceColumns(all);
  const costs = others.filter(({ metric }) => metric?.kind === "cost");
  const speeds = [rate ?? [], others.filter((each) => !costs.includes(each)), TRIALS_COLUMN].flat();
  const ranking = speeds.find(({ metric }) => metric === P99) ?? rate;
  const buildTable = (columns: readonly ChoiceColumn[]): Table => ({
    head: ["Engine", ...columns.map(({ title }) => title)],
    rows: all.map((row) => [
      formatEngineLabel(row.engine, all),
      ...columns.map((column) => {
        return column === ranking ? buildRankingCell(choice, row) : formatCell(column, row);
      }),
    ]),
  });
  return [
    ...formatTable(buildTable(speeds), width),
    ...(costs.length === 0 ? [] : ["", ...formatTable(buildTable(costs))]),
    "",
    ...listChoiceReasons(choice).map(toSingleLine),
  ];
}

/** The row of the harness is not among the rows of the choice, and gets no bar. */
function buildRankingCell(choice: Choice, row: ChoiceRow): ValueCell {
  const { p99Ns, opsPerSec } = row;
  const text = p99Ns === undefined ? formatRate(opsPerSec) : formatNanoseconds(p99Ns);
  const cell = { text, remark: formatDriverShare(row.driverShare) };
  if (!choice.rows.includes(row) || row.notMeasured || row.shortfall) return cell;
  return { ...cell, bar: p99Ns ?? opsPerSec };
}

/** Formats throughput by engine and memory limit. The answer applies to the first limit. */
function formatMemoryCurve({ curve = [], rows, ratePerSec }: Choice): TextLine[] {
  if (curve.length === 0) return [];
  const engines = Map.groupBy(curve, ({ engine }) => engine);
  const sizes = [...new Set(curve.map(({ memoryBytes }) => memoryBytes))];
  const lines = [...engines].map(([engine, points]) => [
    formatEngineLabel(engine, rows),
    ...sizes.map((size) => {
      const point = points.find(({ memoryBytes }) => memoryBytes === size);
      const text = ratePerSec
        ? formatNanoseconds(point?.p99Ns)
        : formatRate(point?.settledOpsPerSec);
      return { text, remark: formatDriverShare(point?.driverShare) };
    }),
  ]);
  const shown = ratePerSec
    ? "The p99 response time, where the rate was sustained"
    : `Operations/s${rows.some((row) => row.unreclaimed) ? "" : " including compactions"}`;
  const note =
    `${shown}. The recommendation applies to the first memory ` +
    "limit; the other columns are rough estimates from two trials each.";
  return ["", ...formatTable({ head: ["Memory", ...sizes.map(formatBytes)], rows: lines }), note];
}

export function formatGrowth(choice: Choice, width = PLAIN_WIDTH): TextLine[] {
  const growth = buildGrowthTable(choice);
  if (growth === undefined) return [];
  const [head = [], ...rows] = growth.cells;
  return ["", ...formatTable({ head, rows }), ...wrapText(growth.note, width)];
}
