// Renders the resource usage of each store as one collapsed table.

import type { ComparisonSet, Group } from "../../analysis/groups.ts";
import { type CostMetrics, computeCostMetrics } from "../../analysis/metrics/costs.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  ENGINE_CPU,
  ENGINE_MEMORY,
  MAPPED_FILES,
  METRICS,
  PEAK_DISK_BYTES,
  readMedian,
  TOTAL_CPU,
} from "../../analysis/metrics/metrics.ts";
import {
  ABSENT,
  formatBytes,
  formatDigits,
  formatMemory,
  formatNanoseconds,
} from "../../format.ts";
import { html, type Markup, renderPanel, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderTable } from "../html/table.ts";

interface Column {
  readonly name: readonly string[];
  readonly metric: Pick<Metric, "read">;
  readonly format: (value: number) => string;
}

const COLUMNS: readonly Column[] = [
  { name: ["CPU time", "per operation"], metric: TOTAL_CPU, format: formatNanoseconds },
  { name: ["Of that,", "in the engine"], metric: ENGINE_CPU, format: formatNanoseconds },
  { name: ["Memory of", "the engine"], metric: ENGINE_MEMORY, format: formatMemory },
  { name: ["Its mapped", "files"], metric: MAPPED_FILES, format: formatBytes },
  { name: ["Peak", "on disk"], metric: PEAK_DISK_BYTES, format: formatBytes },
  { name: ["Peak", "memory"], metric: selectCost("peakAnonymousBytes"), format: formatBytes },
  {
    name: ["Peak file-backed", "memory"],
    metric: selectCost("peakSharedBytes"),
    format: formatBytes,
  },
  {
    name: ["Device reads", "per operation"],
    metric: selectCost("deviceBytesReadPerOperation"),
    format: formatBytes,
  },
  {
    name: ["Device writes", "per operation"],
    metric: selectCost("deviceBytesWrittenPerOperation"),
    format: formatBytes,
  },
  {
    name: ["Write amplification", "(device)"],
    metric: selectCost("deviceWriteAmplification"),
    format: formatDigits,
  },
];

/**
 * The metrics whose problems are noted in a row; omits those that a compaction backlog distorts.
 */
const SHOWN_METRICS = METRICS.filter(
  ({ kind, needsCompacted }) => kind === "cost" && !needsCompacted,
);

/**
 * Renders one row per benchmark and store that has costs; undefined if there are none.
 *
 * @param idPrefix the prefix of the table's element ID.
 */
export function renderCostTable(
  sets: readonly ComparisonSet[],
  idPrefix: string,
): Markup | undefined {
  const setsWithCosts = sets.map(({ title, groups }) => {
    return { title, groups: groups.filter(({ rows }) => rows.some((row) => row.costs)) };
  });
  const groups = setsWithCosts.flatMap((set) => set.groups);
  const shown = COLUMNS.filter(({ metric }) =>
    groups.some((group) => readMedian(group.rows, metric) !== undefined),
  );
  if (shown.length === 0) return undefined;
  const buildRow = (group: Group) => [
    html`${renderSubjectName(group.subject)}${renderProblemNote(group, SHOWN_METRICS)}`,
    ...shown.map((column) => formatCell(group, column)),
  ];
  const summary = "CPU time, memory, and bytes read from and written to the device";
  const table = renderTable({
    caption:
      "Median over the runs. Unless a column names the engine, it covers the entire process: " +
      "the store and the harness, or an external benchmark program." +
      (groups.some(hasNodeProcesses) ? " For node processes, it is the sum over all nodes." : ""),
    head: ["Benchmark", "Store", ...shown.map(({ name }) => name)],
    rows: setsWithCosts.map((set) => ({ title: set.title, rows: set.groups.map(buildRow) })),
    textColumns: [0, 1],
  });
  return renderPanel(`${idPrefix}-costs`, "Resource usage", summary, table);
}

function formatCell(group: Group, { metric, format }: Column): string {
  const median = readMedian(group.rows, metric);
  return median === undefined ? ABSENT : format(median);
}

function selectCost(name: keyof CostMetrics): Column["metric"] {
  return { read: (row) => computeCostMetrics(row)[name] };
}

function hasNodeProcesses({ rows }: Group): boolean {
  return rows.some(({ target }) => target === "processes" || target === "remote");
}
