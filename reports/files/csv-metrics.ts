// Gives each metric a column in rows.csv and medians.csv, without moving the existing columns.

import type { Metric } from "../analysis/metrics/metric.ts";
import { ENGINE_CPU, METRICS } from "../analysis/metrics/metrics.ts";
import type { Row } from "../model/result.ts";

/** Metrics that already have a column whose name predates METRICS and must not change. */
const METRICS_WITH_FIXED_COLUMN: ReadonlySet<string> = new Set([
  ...["opsPerSec", "settledOpsPerSec", "cpuNs", "staleReads", "availability", "errors"],
  "lostUpdates",
  ...["mean", "p50", "p95", "p99", "p999", "max", "peakAnonymousBytes"],
  ...["deviceBytesReadPerOperation", "deviceBytesWrittenPerOperation", "deviceWriteAmplification"],
]);

/** The columns of metrics in the middle of a line. This list must not grow. */
export const METRIC_COLUMNS: readonly string[] = [
  ...["readP99Ns", "writeP99Ns", "deviceBytesRead", "deviceBytesWritten", "reopenNs"],
  ...["writeAmplification", "tableWriteAmplification", "readAmplification"],
  ...["spaceAmplification", "diskBytes", "falseReads", "lostWrites"],
];

/** In JSON, `engineCpuNs` is the total of a run. */
const ENGINE_CPU_COLUMN = "engineCpuNsPerOperation";

/** Later columns, in the order in which they were added. Append each new one. */
const ADDED_COLUMNS: readonly string[] = [
  ...[ENGINE_CPU_COLUMN, "threads"],
  ...["keysPerWrite", "keysPerRead", "misses", "keyShape", "scanMode", "clusterDigests"],
  ...["engineMemoryBytes", "mappedBytes", "peakDiskBytes", "siblings"],
  ...["bytesPerRead", "fileReads", "cacheHits", "filteredReads", "stalled"],
];

/** Says how the operations of a run reached its store. The cells of defaults are empty. */
export function toAccessCells({ keysPerCall, conditions = {} }: Row) {
  const { misses, keyShape, scanMode } = conditions;
  const calls = { keysPerWrite: keysPerCall?.write, keysPerRead: keysPerCall?.read };
  return { ...calls, misses, keyShape, scanMode };
}

/** Lists all later columns, which end a line. Those of unlisted metrics come last. */
export function listAddedColumns(): string[] {
  const all = new Set([...ADDED_COLUMNS, ...listOtherMetrics().map(formatMetricColumn)]);
  return [...all].filter((name) => !METRIC_COLUMNS.includes(name));
}

export function toMetricCells(row: Row): Record<string, number | undefined> {
  return Object.fromEntries(
    listOtherMetrics().map((metric) => [formatMetricColumn(metric), metric.read(row)]),
  );
}

function listOtherMetrics(): Metric[] {
  return METRICS.filter(({ name, computedBy }) => {
    return !METRICS_WITH_FIXED_COLUMN.has(name) && computedBy === undefined;
  });
}

function formatMetricColumn({ name, unit }: Metric): string {
  if (name === ENGINE_CPU.name) return ENGINE_CPU_COLUMN;
  return unit === "ns" ? `${name}Ns` : name;
}
