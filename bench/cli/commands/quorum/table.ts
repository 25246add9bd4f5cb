// Prints the measured quorum settings (R and W, or consistency levels) as a table, for `quorum` and
// `start`.

import type { QuorumRow } from "../../../../reports/model/quorum.ts";
import type { Result } from "../../../../reports/model/result.ts";
import {
  alignCells,
  formatDuration,
  formatNanoseconds,
  formatPercent,
  formatRate,
} from "../../../../reports/text/format.ts";
import type { QuorumAdvice } from "../../../methods/quorum/advice.ts";

interface Column {
  readonly name: string;
  readonly text: (row: QuorumRow) => string;
}

const COST_COLUMNS: readonly Column[] = [
  { name: "ops/s", text: ({ opsPerSec }) => formatRate(opsPerSec) },
  { name: "read p50", text: ({ readLatencyNs }) => formatNanoseconds(readLatencyNs.p50) },
  { name: "p99", text: ({ readLatencyNs }) => formatNanoseconds(readLatencyNs.p99) },
  { name: "write p50", text: ({ writeLatencyNs }) => formatNanoseconds(writeLatencyNs.p50) },
  { name: "p99", text: ({ writeLatencyNs }) => formatNanoseconds(writeLatencyNs.p99) },
  { name: "stale reads", text: ({ staleReadFraction }) => formatPercent(staleReadFraction) },
];
const PREDICTED: Column = {
  name: "predicted",
  text: ({ predictedStaleFraction: fraction }) =>
    fraction === null ? "–" : formatPercent(fraction),
};
const FAILURE_COLUMNS: readonly Column[] = [
  { name: "lost updates", text: ({ lostUpdates }) => `${lostUpdates}` },
  { name: "available", text: ({ availability }) => formatPercent(availability) },
];

const STALENESS_P50: Column = {
  name: "staleness p50",
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.p50)),
};
const STALENESS_MAX: Column = {
  name: "max",
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.max)),
};
const FRESHNESS_GUARANTEE: Column = {
  name: "fresh reads",
  text: ({ promisesFresh, staleReadFraction }) => {
    if (promisesFresh === true) return "guaranteed";
    return staleReadFraction === 0 ? "if all replicas respond" : "no";
  },
};
/** `withLoss` comes from a separate run in which some nodes were partitioned from the rest. */
const STALE_IN_OUTAGE: Column = {
  name: "stale in an outage",
  text: ({ withLoss }) => {
    if (withLoss === undefined) return "–";
    const { staleReadFraction, staleForMs } = withLoss;
    const age = staleForMs === undefined ? "" : `, for ${formatDuration(staleForMs.p50)}`;
    return `${formatPercent(staleReadFraction)}${age}`;
  },
};

/**
 * Returns the table's columns. Rows with consistency levels instead of R and W also get a column
 * for each data centre.
 */
function selectColumns(rows: readonly QuorumRow[]): readonly Column[] {
  const observed = [
    ...(rows.some(({ staleForMs }) => staleForMs !== undefined)
      ? [STALENESS_P50, STALENESS_MAX]
      : []),
    ...(rows.some(({ withLoss }) => withLoss !== undefined) ? [STALE_IN_OUTAGE] : []),
  ];
  const [first] = rows;
  if (first?.readLevel === undefined) {
    const counts = [
      { name: "R", text: ({ r }: QuorumRow) => `${r}` },
      { name: "W", text: ({ w }: QuorumRow) => `${w}` },
    ];
    return [...counts, ...COST_COLUMNS, PREDICTED, ...observed, ...FAILURE_COLUMNS];
  }
  const levels = [
    { name: "reads", text: ({ readLevel }: QuorumRow) => readLevel! },
    { name: "writes", text: ({ writeLevel }: QuorumRow) => writeLevel! },
  ];
  const centres = Object.keys(first.centres ?? {}).map((dc) => ({
    name: `in ${dc}`,
    text: (row: QuorumRow) => formatPercent(row.centres![dc]!.staleReadFraction),
  }));
  const predicted = rows.some((row) => row.predictedStaleFraction !== null) ? [PREDICTED] : [];
  return [
    ...levels,
    ...COST_COLUMNS,
    ...predicted,
    ...centres,
    ...observed,
    FRESHNESS_GUARANTEE,
    ...FAILURE_COLUMNS,
  ];
}

export const QUORUM_HINT =
  "For a recommendation, add limits: --p99 MS --staleness P --survive nodes=1";

/**
 * @param warnings printed before the table, unless there is an answer, which already contains them.
 * @param answer the recommendation, printed before the table with its details (`about`) and the
 *        rejected alternatives (`others`); absent if the user set no requirements.
 */
export function formatSweep(
  { checked }: QuorumAdvice,
  warnings: readonly string[],
  answer?: Result["answer"],
): string {
  const table = formatTable(checked.map(({ row }) => row));
  if (answer === undefined) {
    return `${[...warnings, ...(warnings.length > 0 ? [""] : []), ...table].join("\n")}\n`;
  }
  const more = [...answer.about, ...answer.others].map((line) => `  ${line}`);
  return `${[answer.text, ...more, "", ...table].join("\n")}\n`;
}

/** Formats an interrupted sweep. `rows` are the settings whose measurement completed. */
export function formatPartialSweep(rows: readonly QuorumRow[], settings: number): string {
  const table = rows.length === 0 ? [] : [...formatTable(rows), ""];
  const consequence = "too few for a recommendation";
  const note = `only ${rows.length} of ${settings} settings were measured: ${consequence}`;
  return `${[...table, note].join("\n")}\n`;
}

function formatTable(rows: readonly QuorumRow[]): string[] {
  const columns = selectColumns(rows);
  const head = columns.map(({ name }) => name);
  return alignCells([head, ...rows.map((row) => columns.map(({ text }) => text(row)))]);
}
