// Prints the measured quorum settings (R and W, or consistency levels) as a table, for `quorum` and
// `start`.

import {
  formatDuration,
  formatNanoseconds,
  formatPercent,
  formatRate,
} from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/quorum.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { explainLostUpdates } from "../../../../reports/text/lost-updates.ts";
import { toSingleLine } from "../../../../reports/text/plain-text.ts";
import {
  describeCostProfiles,
  NO_THROUGHPUT_NOTE,
  OVERLOADED,
  showsThroughput,
} from "../../../../reports/text/simulated-values.ts";
import {
  formatLegend,
  formatTable,
  type Table,
  type TableCell,
  type TextLine,
  toPlainText,
  withStyle,
} from "../../../../reports/text/table.ts";
import type { QuorumAdvice } from "../../../methods/quorum/advice.ts";
import { summarizeOutage } from "../../../methods/quorum/stored-advice.ts";

interface Column {
  readonly name: string | readonly string[];
  readonly text: (row: QuorumRow) => TableCell;
}

/** At a fixed rate, bars would all have the same length. */
function defineThroughputColumn(name: string, runs: readonly Row[]): Column {
  const hasBars = !runs.some(({ loop }) => loop.kind === "open");
  const text = ({ opsPerSec }: QuorumRow) => {
    return { text: formatRate(opsPerSec), bar: hasBars ? opsPerSec : undefined };
  };
  return { name, text };
}

function defineLatencyColumn(kind: "read" | "write" | "step", percentile: "p50" | "p99"): Column {
  const text = ({ overloaded, isOverloadUncertain, readLatencyNs, writeLatencyNs }: QuorumRow) => {
    if (overloaded && percentile === "p50") return "–";
    if (overloaded) return isOverloadUncertain ? `${OVERLOADED}?` : OVERLOADED;
    return formatNanoseconds((kind === "write" ? writeLatencyNs : readLatencyNs)[percentile]);
  };
  return { name: [kind, percentile], text };
}

function selectSpeedColumns(rows: readonly QuorumRow[], runs: readonly Row[]): Column[] {
  const { hasSteps, hasNoCapacity, readLevel } = rows[0] ?? {};
  const kinds = hasSteps ? (["step"] as const) : (["read", "write"] as const);
  return [
    ...(hasNoCapacity ? [] : [defineThroughputColumn(hasSteps ? "steps/s" : "ops/s", runs)]),
    ...kinds.flatMap((kind) => [
      defineLatencyColumn(kind, "p50"),
      defineLatencyColumn(kind, "p99"),
    ]),
    ...(rows.some(({ duringLoss }) => duringLoss?.length) ? [P99_IN_OUTAGE] : []),
    ...(readLevel === undefined || hasSteps ? [] : [FRESHNESS_GUARANTEE]),
  ];
}

const STALE_READS: Column = {
  name: ["stale", "reads"],
  text: ({ staleReadFraction: fraction }) => (fraction === null ? "–" : formatPercent(fraction)),
};
const PREDICTED: Column = {
  name: "predicted",
  text: ({ predictedStaleFraction: fraction }) =>
    fraction === null ? "–" : formatPercent(fraction),
};
const FAILURE_COLUMNS: readonly Column[] = [
  { name: ["lost", "updates"], text: ({ lostUpdates }) => `${lostUpdates ?? "–"}` },
  { name: "available", text: ({ availability }) => formatPercent(availability) },
];

const STALENESS_P50: Column = {
  name: ["stale", "for, p50"],
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.p50)),
};
const STALENESS_MAX: Column = {
  name: ["stale", "for, max"],
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.max)),
};
const FRESHNESS_GUARANTEE: Column = {
  name: "fresh reads",
  text: ({ promisesFresh, staleReadFraction }) => {
    if (promisesFresh === true) return "guaranteed";
    if (staleReadFraction === null) return "not guaranteed";
    return staleReadFraction === 0 ? "if all replicas respond" : "no";
  },
};
/** `withLoss` comes from a separate run in which some nodes were partitioned from the rest. */
const STALE_IN_OUTAGE: Column = {
  name: ["stale in", "an outage"],
  text: ({ withLoss }) => {
    if (withLoss === undefined) return "–";
    const { staleReadFraction, staleForMs } = withLoss;
    const age = staleForMs === undefined ? "" : `, for ${formatDuration(staleForMs.p50)}`;
    return `${formatPercent(staleReadFraction)}${age}`;
  },
};
/** `duringLoss` has a separate run for each loss that the setting must survive. */
const P99_IN_OUTAGE: Column = {
  name: ["p99 in", "an outage"],
  text: ({ duringLoss = [] }) => {
    if (duringLoss.length === 0) return "–";
    const { p99Ns, isOverloaded } = summarizeOutage(duringLoss);
    return isOverloaded ? OVERLOADED : formatNanoseconds(p99Ns);
  },
};

function selectSettingColumns([first]: readonly QuorumRow[]): readonly Column[] {
  if (first?.readLevel === undefined) {
    return [
      { name: "R", text: ({ r }) => `${r}` },
      { name: "W", text: ({ w }) => `${w}` },
    ];
  }
  return [
    { name: "reads", text: ({ readLevel }) => readLevel! },
    { name: "writes", text: ({ writeLevel }) => writeLevel! },
  ];
}

/** Rows with consistency levels instead of R and W also get a column for each data centre. */
function selectConsistencyColumns(rows: readonly QuorumRow[]): readonly Column[] {
  const observed = [
    ...(rows.some(({ staleForMs }) => staleForMs !== undefined)
      ? [STALENESS_P50, STALENESS_MAX]
      : []),
    ...(rows.some(({ withLoss }) => withLoss !== undefined) ? [STALE_IN_OUTAGE] : []),
  ];
  const failures = hasFailures(rows) ? FAILURE_COLUMNS : [];
  const [first] = rows;
  if (first?.hasSteps) return [FRESHNESS_GUARANTEE, ...failures];
  const predicted = rows.some((row) => row.predictedStaleFraction !== null) ? [PREDICTED] : [];
  if (first?.readLevel === undefined) return [STALE_READS, ...predicted, ...observed, ...failures];
  const centres = Object.keys(first.centres ?? {}).map((dc) => ({
    name: `in ${dc}`,
    text: (row: QuorumRow) => formatPercent(row.centres![dc]!.staleReadFraction),
  }));
  return [STALE_READS, ...predicted, ...centres, ...observed, ...failures];
}

function hasFailures(rows: readonly QuorumRow[]): boolean {
  return rows.some(({ lostUpdates, availability }) => (lostUpdates ?? 0) > 0 || availability < 1);
}

/**
 * @param warnings printed before the table, unless there is an answer, which already contains them.
 * @param width the number of characters that a table may take
 * @param answer the recommendation, printed before the table with its details (`about`) and the
 *        rejected alternatives (`others`); absent if the user set no requirements.
 * @param runs the rows of the result that the table summarizes, for its notes
 */
export function formatSweep(
  { checked, best }: QuorumAdvice,
  warnings: readonly string[],
  width: number,
  answer?: Result["answer"],
  runs: readonly Row[] = [],
): TextLine[] {
  const rows = checked.map(({ row }) => row);
  const table = [...formatSettings(rows, runs, width, answer && best), ...listNotes(runs)];
  if (answer === undefined) return [...warnings, ...(warnings.length > 0 ? [""] : []), ...table];
  const more = [...answer.about, ...answer.others].map((line) => `  ${line}`);
  return [withStyle("bold", answer.text), ...more, "", ...table];
}

function listNotes(runs: readonly Row[]): string[] {
  const model = showsThroughput(runs) ? describeCostProfiles(runs) : NO_THROUGHPUT_NOTE;
  return [explainLostUpdates(runs), model].flatMap((note) => (note ? toSingleLine(note) : []));
}

/** Formats an interrupted sweep. `rows` are the settings whose measurement completed. */
export function formatPartialSweep(
  rows: readonly QuorumRow[],
  settings: number,
  width: number,
  runs: readonly Row[] = [],
): TextLine[] {
  const table =
    rows.length === 0 ? [] : [...formatSettings(rows, runs, width), ...listNotes(runs), ""];
  const consequence = "too few for a recommendation";
  return [...table, `only ${rows.length} of ${settings} settings were measured: ${consequence}`];
}

/**
 * Formats one table if it fits, and otherwise one for speed and one for consistency. The rows keep
 * the order of the settings, and only the recommended one is marked: the fastest setting is usually
 * the least consistent one, so it is not the best.
 */
function formatSettings(
  rows: readonly QuorumRow[],
  runs: readonly Row[],
  width: number,
  recommended?: QuorumRow,
): TextLine[] {
  const [reads, writes] = selectSettingColumns(rows) as [Column, Column];
  const buildTable = (columns: readonly Column[]): Table => ({
    head: [reads, writes, ...columns].map(({ name }) => name),
    rows: rows.map((row) => [
      reads.text(row),
      { text: writes.text(row) as string, mark: row === recommended ? "best" : undefined },
      ...columns.map(({ text }) => text(row)),
    ]),
  });
  const { hasSteps } = rows[0] ?? {};
  const speed = selectSpeedColumns(rows, runs);
  const consistency = selectConsistencyColumns(rows);
  const single = buildTable([...speed, ...consistency]);
  const scope = rows.some(({ withLoss }) => withLoss) ? " in the runs without an outage" : "";
  const lines = formatTable(single, width);
  const fits = lines.every((line) => toPlainText([line]).trimEnd().length <= width);
  return [
    ...(fits
      ? lines
      : [...formatTable(buildTable(speed), width), "", ...formatTable(buildTable(consistency))]),
    ...formatLegend([single], { best: "recommended" }),
    ...(hasFailures(rows) || hasSteps
      ? []
      : [`No operation failed and no update was lost${scope}.`]),
  ];
}
