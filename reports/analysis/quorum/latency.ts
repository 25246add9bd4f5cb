// The latency by which all advice on quorums ranks settings: the medians of reads and of writes,
// weighted by their shares of the requests.

import type { Row } from "../../model/result.ts";
import { splitByCentre } from "../metrics/centres.ts";
import { READ_MODIFY_WRITE } from "../metrics/latencies.ts";
import type { Metric } from "../metrics/metric.ts";
import { findMetric } from "../metrics/metrics.ts";
import { hasSteps } from "../metrics/steps.ts";
import { DEFAULT_MARGIN } from "../statistics/compare.ts";
import { findDominantLatency, QUORUM_WRITE_OPERATIONS } from "./quorums.ts";

/**
 * A read-modify-write is also recorded as its read and its update, and so counts on both sides. The
 * latency of an update includes any read that it needs first, so that read does not count again.
 */
export const OPERATIONS_BY_SIDE = {
  reads: ["READ", "SCAN"],
  writes: QUORUM_WRITE_OPERATIONS,
} as const;

interface RequestMedians {
  readonly readLatencyNs: { readonly p50: number };
  readonly writeLatencyNs: { readonly p50: number };
  /** From 0 to 1. Default: 0.5. */
  readonly readShare?: number | undefined;
}

export function computeWeightedLatencyNs(medians: RequestMedians): number {
  const { readLatencyNs, writeLatencyNs, readShare = 0.5 } = medians;
  return readShare * readLatencyNs.p50 + (1 - readShare) * writeLatencyNs.p50;
}

/** Returns the reads' share of a run's requests, 0 to 1; undefined for a workload file's steps. */
function computeReadShare(row: Row, writeNames: readonly string[]): number | undefined {
  const count = (names: readonly string[]) => {
    const entries = row.perOperation.filter(({ operation }) => names.includes(operation));
    return entries.reduce((sum, entry) => sum + entry.count, 0);
  };
  const reads = count(OPERATIONS_BY_SIDE.reads);
  const writes = count(writeNames);
  return hasSteps(row) || reads + writes === 0 ? undefined : reads / (reads + writes);
}

/**
 * Returns that of the slowest data centre; undefined if no latency was recorded. It needs no
 * histograms, which published results lack.
 */
export function computeRowLatencyNs(row: Row): number | undefined {
  // A data centre records a read-modify-write as one operation, without its steps.
  const writes = [...OPERATIONS_BY_SIDE.writes, READ_MODIFY_WRITE];
  const medians = splitByCentre(row).flatMap((part) => weighMedians(part.row, writes) ?? []);
  return medians.length > 0 ? Math.max(...medians) : weighMedians(row, OPERATIONS_BY_SIDE.writes);
}

function weighMedians(row: Row, writes: readonly string[]): number | undefined {
  const readShare = computeReadShare(row, writes);
  if (readShare === undefined || row.latencyNs === undefined) return row.latencyNs?.p50;
  const findMedian = (names: readonly string[]) => findDominantLatency(row, names) ?? { p50: 0 };
  return computeWeightedLatencyNs({
    readLatencyNs: findMedian(OPERATIONS_BY_SIDE.reads),
    writeLatencyNs: findMedian(writes),
    readShare,
  });
}

export const MEDIAN_LATENCY: Metric = { ...findMetric("p50")!, read: computeRowLatencyNs };

export interface ModelledValue {
  readonly value: number;
  /** The relative error of the model that gave the value; 0.1 is 10 %. Default: 0. */
  readonly error?: number | undefined;
}

/** Whether the values are within 5 %, or their ranges of value × (1 ± error) overlap. */
export function isNearTie(a: ModelledValue, b: ModelledValue): boolean {
  const [low, high] = a.value <= b.value ? [a, b] : [b, a];
  return (
    high.value <= low.value * (1 + DEFAULT_MARGIN) ||
    high.value * (1 - (high.error ?? 0)) <= low.value * (1 + (low.error ?? 0))
  );
}

/** Says what `isNearTie` tolerates, for a model with this error: `within 5 %`. */
export function describeTieMargin(error = 0): string {
  return isNearTie({ value: 1, error }, { value: 1.001 + DEFAULT_MARGIN, error })
    ? `within the model's error (±${Math.round(100 * error)} %)`
    : `within ${100 * DEFAULT_MARGIN} %`;
}
