// Formats an engine's own statistics, which `--verbose` prints below a table. Values are medians
// over the runs.

import { computeSpread, type Group } from "../../../reports/analysis/groups.ts";
import { computeMeasuredShare } from "../../../reports/analysis/metrics/engine-metrics.ts";
import {
  computeCacheHitRate,
  computeFalsePositiveRate,
  toFiniteNumber,
} from "../../../reports/analysis/metrics/engine-ratios.ts";
import { NOT_FOUND } from "../../../reports/analysis/metrics/latencies.ts";
import {
  ENGINE_MEMORY,
  findMetric,
  PEAK_DISK_BYTES,
  PEAK_MEMORY,
  readMedian,
  TOTAL_CPU,
} from "../../../reports/analysis/metrics/metrics.ts";
import { computeFoundKeyFraction } from "../../../reports/analysis/metrics/steps.ts";
import { readShownValue } from "../../../reports/analysis/metrics/summary.ts";
import {
  formatBytes,
  formatCount,
  formatDigits,
  formatDuration,
  formatNanoseconds,
} from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";

type Stats = Row["stats"];

/** Returns "" if the engine reports no statistics. */
export function formatStatsLine(group: Group): string {
  const median = (read: (stats: Stats) => number | undefined): number | undefined =>
    computeSpread(group.rows.map((row) => read(row.stats)))?.median;
  const medianStat = (name: string) => median((stats) => toFiniteNumber(stats[name]));
  // An engine counts only the reads of the thread that opened it, so read amplification is shown
  // only for single-threaded runs.
  const kinds = isSingleThreaded(group)
    ? (["write", "read", "space"] as const)
    : ["write", "space"];
  const amplifications = kinds.flatMap((kind) => {
    const value = readShownValue(group.rows, findMetric(`${kind}Amplification`)!);
    return value === undefined ? [] : [`${kind} ${formatDigits(value)}`];
  });
  const amplified =
    amplifications.length === 0 ? [] : [`amplification: ${amplifications.join(", ")}`];
  return [
    ...amplified,
    ...describeReads(group),
    ...describeStalls(medianStat("stalls"), medianStat("stallNs")),
    ...describeFraction("cache hits", median(computeCacheHitRate)),
    ...describeFraction("filter false positives", median(computeFalsePositiveRate)),
    ...describeLogWrites(group),
    ...describeCosts(group),
  ].join("; ");
}

/** Describes how the log was written. Only logs at durability `os` can be memory-mapped. */
function describeLogWrites({ rows }: Group): string[] {
  const writing = rows.filter(({ logMapped, durability, stats }) => {
    return logMapped !== undefined && durability === "os" && stats.writes !== 0;
  });
  const methods = new Set(writing.map(({ logMapped }) => (logMapped ? "mapped" : "write(2)")));
  return methods.size === 0 ? [] : [`log: ${[...methods].join(" or ")}`];
}

/** The CPU time includes the harness. So does the memory, which only rows without a column get. */
function describeCosts({ rows }: Group): string[] {
  const cpuNs = readMedian(rows, TOTAL_CPU);
  const peakDiskBytes = readMedian(rows, PEAK_DISK_BYTES);
  const hasColumn = !rows[0]?.cluster && readMedian(rows, ENGINE_MEMORY) !== undefined;
  const anonymous = hasColumn ? undefined : readMedian(rows, PEAK_MEMORY);
  const shared = formatBytes(readMedian(rows, { read: ({ costs }) => costs?.peakSharedBytes }));
  return [
    ...(cpuNs === undefined ? [] : [`CPU: ${formatNanoseconds(cpuNs)}/op`]),
    ...(peakDiskBytes === undefined ? [] : [`peak on disk: ${formatBytes(peakDiskBytes)}`]),
    ...(anonymous === undefined
      ? []
      : [`peak memory: ${formatBytes(anonymous)} + ${shared} of mapped files`]),
  ];
}

/** Describes what the reads returned, since stores that differ in this did not do the same work. */
function describeReads(group: Group): string[] {
  const { rows } = group;
  const bytes = isSingleThreaded(group)
    ? computeSpread(rows.map(readReturnedBytes))?.median
    : undefined;
  const reads = rows.flatMap((row) =>
    row.perOperation.filter(({ operation }) => operation === "READ"),
  );
  const countOutcome = (outcome: string) => {
    return reads.reduce((sum, { returns }) => sum + (returns[outcome] ?? 0), 0);
  };
  const hits = countOutcome("OK");
  // Failed reads are excluded, since they do not show whether the key exists.
  const completed = hits + countOutcome(NOT_FOUND);
  const found = completed === 0 ? computeFoundKeyFraction(rows) : hits / completed;
  return [
    ...describeFraction("keys found", found),
    ...(bytes === undefined || bytes === 0 ? [] : [`returned by reads: ${formatBytes(bytes)}`]),
  ];
}

function isSingleThreaded({ rows }: Group): boolean {
  return rows.every(({ cores = 1 }) => cores === 1);
}

function readReturnedBytes(row: Row): number | undefined {
  const bytes = toFiniteNumber(row.stats.userBytesRead);
  return bytes === undefined ? undefined : bytes * computeMeasuredShare(row);
}

function describeStalls(stalls: number | undefined, stallNs: number | undefined): string[] {
  if (stalls === undefined) return [];
  const time =
    stallNs === undefined || stalls === 0 ? "" : `, ${formatDuration(stallNs / 1e6)} in total`;
  return [`stalls: ${formatCount(stalls)}${time}`];
}

function describeFraction(name: string, fraction: number | undefined): string[] {
  return fraction === undefined ? [] : [`${name}: ${formatDigits(100 * fraction)} %`];
}
