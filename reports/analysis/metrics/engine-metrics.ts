// The metrics that show how an engine spends its time. They come from the engine's own counters.

import type { Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { computeCacheHitRate, toFiniteNumber } from "./engine-ratios.ts";
import { readStat } from "./engine-stats.ts";
import { define } from "./metric.ts";

/** Returns the number of these operations in the measured part of a row. */
export function countOperations({ perOperation }: Row, names: readonly string[]): number {
  return sum(perOperation, ({ operation, count }) => (names.includes(operation) ? count : 0));
}

/** Before revision 3, an engine's counters included the warm-up, which has the same mix. */
export function computeMeasuredShare({ costsRevision = 1, operations, warmup }: Row): number {
  return costsRevision >= 3 || operations === 0 ? 1 : operations / (operations + warmup.operations);
}

/**
 * Divides a counter by the gets and scans that it covers. An engine counts only the reads of the
 * thread that opened it, and the engines of a cluster also read for writes and repairs.
 */
function divideByReads(row: Row, counter: number | undefined): number | undefined {
  const { cores = 1, cluster } = row;
  const reads = countOperations(row, ["READ", "SCAN"]);
  if (counter === undefined || reads === 0 || cores > 1 || cluster !== undefined) return undefined;
  return (counter * computeMeasuredShare(row)) / reads;
}

function readClientBytes({ stats }: Row): number | undefined {
  const { get, scan } = (stats.bytesRead ?? {}) as Record<string, unknown>;
  const parts = [get, scan].flatMap((bytes) => toFiniteNumber(bytes) ?? []);
  return parts.length === 0 ? undefined : sum(parts, (bytes) => bytes);
}

export const BYTES_PER_READ = define({
  name: "bytesPerRead",
  title: "Read from files per get or scan",
  unit: "bytes",
  read: (row) => divideByReads(row, readClientBytes(row)),
});

export const FILE_READS = define({
  name: "fileReads",
  title: "File reads per get or scan",
  unit: "number",
  read: (row) => divideByReads(row, readStat(row, "fileReads")),
});

export const CACHE_HITS = define({
  name: "cacheHits",
  title: "Cache hits",
  unit: "share",
  better: "higher",
  read: ({ stats }) => computeCacheHitRate(stats),
});

export const FILTERED_READS = define({
  name: "filteredReads",
  title: "Reads that Bloom filters avoided per get",
  unit: "number",
  better: "higher",
  read: (row) => divideByReads(row, readStat(row, "filterNegatives")),
});

export const STALLED = define({
  name: "stalled",
  title: "Share of the time in write stalls",
  unit: "share",
  read: (row) => {
    const stallNs = readStat(row, "stallNs");
    // The stalls of several nodes overlap, so their sum is no share of the time.
    if (stallNs === undefined || row.cluster !== undefined || row.elapsedNs === 0) return undefined;
    return Math.min(1, (stallNs * computeMeasuredShare(row)) / row.elapsedNs);
  },
});

export const ENGINE_METRICS = [BYTES_PER_READ, FILE_READS, CACHE_HITS, FILTERED_READS, STALLED];
