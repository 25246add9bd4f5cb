// Formats an engine's own statistics, printed below its row in a table. Values are medians over the
// runs.

import { type CostFigures, costFigures } from "../../../reports/analysis/costs.ts";
import { type Group, spread } from "../../../reports/analysis/groups.ts";
import { NOT_FOUND } from "../../../reports/analysis/latencies.ts";
import { SPACE_AMPLIFICATION } from "../../../reports/analysis/metrics.ts";
import type { Row } from "../../../reports/model/result.ts";
import {
  compactionLeftText,
  formatBytes,
  formatCount,
  formatDigits,
  formatDuration,
  formatNanoseconds,
} from "../../../reports/text/format.ts";

type Stats = Row["stats"];

/** Returns "" if the engine reports no statistics. */
export function statsLine(group: Group): string {
  const median = (read: (stats: Stats) => number | undefined): number | undefined =>
    spread(group.rows.map((row) => read(row.stats)))?.median;
  const figure = (name: string) => median((stats) => numberOf(stats[name]));
  // An engine counts only the reads of the thread that opened it, so read amplification is shown
  // only for single-threaded runs.
  const known = isReadByOne(group) ? (["write", "read", "space"] as const) : ["write", "space"];
  const amplifications = known.flatMap((what) => {
    const value =
      what === "space"
        ? spread(group.rows.map(SPACE_AMPLIFICATION.read))?.median
        : figure(`${what}Amplification`);
    return value === undefined ? [] : [`${what} ${formatDigits(value)}`];
  });
  const amplified =
    amplifications.length === 0 ? [] : [`amplification: ${amplifications.join(", ")}`];
  const leftBytes = Math.max(...group.rows.map((row) => row.compactionLeftBytes ?? 0));
  return [
    ...(leftBytes === 0 ? [] : [compactionLeftText(leftBytes)]),
    ...amplified,
    ...readText(group),
    ...stallText(figure("stalls"), figure("stallNs")),
    ...shareText("cache hits", median(cacheHitShare)),
    ...shareText("filter false positives", median(falsePositiveShare)),
    ...describeLogWrites(group),
    ...describeCosts(group),
  ].join("; ");
}

/** Describes how the log was written. Only logs at durability `os` can be memory-mapped. */
function describeLogWrites({ rows }: Group): string[] {
  const writing = rows.filter(({ logMapped, durability, stats }) => {
    return logMapped !== undefined && durability === "os" && stats.writes !== 0;
  });
  const ways = new Set(writing.map(({ logMapped }) => (logMapped ? "mapped" : "write(2)")));
  return ways.size === 0 ? [] : [`log: ${[...ways].join(" or ")}`];
}

/** The costs are measured for the entire process, so they include the harness. */
function describeCosts({ rows }: Group): string[] {
  const median = (name: keyof CostFigures) =>
    spread(rows.map((row) => costFigures(row)[name]))?.median;
  const cpuNs = median("cpuNsPerOperation");
  const [anonymous, shared] = [median("peakAnonymousBytes"), median("peakSharedBytes")].map(
    (bytes) => (bytes === undefined ? undefined : formatBytes(bytes)),
  );
  return [
    ...(cpuNs === undefined ? [] : [`CPU: ${formatNanoseconds(cpuNs)}/op`]),
    ...(anonymous === undefined ? [] : [`peak memory: ${anonymous} + ${shared} of mapped files`]),
  ];
}

/** Describes what the reads returned, since stores that differ in this did not do the same work. */
function readText(group: Group): string[] {
  const { rows } = group;
  const bytes = isReadByOne(group) ? spread(rows.map(returnedBytes))?.median : undefined;
  const reads = rows.flatMap((row) =>
    row.perOperation.filter(({ operation }) => operation === "READ"),
  );
  const sumOf = (outcome: string) => {
    return reads.reduce((sum, { returns }) => sum + (returns[outcome] ?? 0), 0);
  };
  const hits = sumOf("OK");
  // Failed reads are excluded, since they do not show whether the key exists.
  const answers = hits + sumOf(NOT_FOUND);
  return [
    ...shareText("keys found", answers === 0 ? undefined : hits / answers),
    ...(bytes === undefined || bytes === 0 ? [] : [`returned: ${formatBytes(bytes)}`]),
  ];
}

function isReadByOne({ rows }: Group): boolean {
  return rows.every(({ cores = 1 }) => cores === 1);
}

/**
 * The engine's counter includes the warm-up, which runs the same kind of operations, so the count
 * is scaled to the measured operations.
 */
function returnedBytes({ stats, operations, warmup }: Row): number | undefined {
  const bytes = numberOf(stats.userBytesRead);
  if (bytes === undefined || operations === 0) return undefined;
  return (bytes * operations) / (operations + warmup.operations);
}

function stallText(stalls: number | undefined, stallNs: number | undefined): string[] {
  if (stalls === undefined) return [];
  const time =
    stallNs === undefined || stalls === 0 ? "" : `, ${formatDuration(stallNs / 1e6)} in total`;
  return [`stalls: ${formatCount(stalls)}${time}`];
}

function shareText(name: string, share: number | undefined): string[] {
  return share === undefined ? [] : [`${name}: ${formatDigits(100 * share)} %`];
}

/** Undefined when there were no lookups. */
function cacheHitShare(stats: Stats): number | undefined {
  const hits = numberOf(stats.cacheHits);
  const misses = numberOf(stats.cacheMisses);
  if (hits === undefined || misses === undefined || hits + misses === 0) return undefined;
  return hits / (hits + misses);
}

/** Returns the fraction of filter checks that were false positives. */
function falsePositiveShare(stats: Stats): number | undefined {
  const checks = numberOf(stats.filterChecks);
  const wrong = numberOf(stats.filterFalsePositives);
  return checks === undefined || wrong === undefined || checks === 0 ? undefined : wrong / checks;
}

function numberOf(value: unknown): number | undefined {
  return typeof value === "number" && Number.isFinite(value) ? value : undefined;
}
