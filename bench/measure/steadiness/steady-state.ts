// Determines whether the metrics of a run had reached a steady state, or were still changing when
// it ended.

import { countSucceeded } from "../../../reports/analysis/metrics/latencies.ts";
import type { Interval, Row } from "../../../reports/model/result.ts";
import { findChangePoints } from "./change-points.ts";

/**
 * Minimum number of values between two change points, so that a single outlier does not count as a
 * change.
 */
const SEGMENT_MIN = 3;
const SETTINGS = {
  windowLength: 50,
  maxP: 0.001,
  minSegment: SEGMENT_MIN,
  // Use ringbench's own variant of change-point detection, not Apache Otava's exact behaviour.
  likeOtava: false,
  // Stalls within a run are the behaviour of the store, not errors of measurement.
  keepsOutliers: true,
};
/** Shorter intervals are remainders at the end of a run or a time slice, and are ignored. */
const INTERVAL_MS_MIN = 80;

/** The values of one metric over time. The name is stored in results; "rate" is the throughput. */
export interface MetricTimeSeries {
  readonly name: "rate" | "p99 latency" | "size on disk" | "compaction debt";
  readonly values: readonly number[];
}

/** Smallest relative change of each metric that counts as a change of level. */
const MIN_CHANGE_BY_METRIC: Readonly<Record<MetricTimeSeries["name"], number>> = {
  rate: 0.1,
  "p99 latency": 0.3,
  "size on disk": 0.1,
  "compaction debt": 0.3,
};

/** Returns the names of the metrics that have a change point in the second half of the run. */
export function findUnsteadyMetrics(metrics: readonly MetricTimeSeries[]): string[] {
  const changing = metrics.filter(({ name, values }) => {
    if (!hasEnoughValues(values)) return false;
    const points = findChangePoints(values, {
      ...SETTINGS,
      minMagnitude: MIN_CHANGE_BY_METRIC[name],
    });
    return points.some(({ index }) => index >= values.length / 2);
  });
  return changing.map(({ name }) => name);
}

/** Whether there are enough values to distinguish two levels. */
export function hasEnoughValues(values: readonly number[]): boolean {
  return values.length >= 2 * SEGMENT_MIN;
}

export function isCompleteInterval({ durationMs, warmup }: Interval): boolean {
  return !warmup && durationMs >= INTERVAL_MS_MIN;
}

/**
 * Reports whether the run reached a steady state. Returns no fields if the run was too short to
 * decide.
 */
export function evaluateSteadiness({
  intervals,
  samples = [],
}: Pick<Row, "intervals" | "samples">): Pick<Row, "steady" | "unsteady"> {
  const complete = intervals.filter(isCompleteInterval);
  if (!hasEnoughValues(complete.map(({ operations }) => operations))) return {};
  const p99s = complete.flatMap(({ latencyNs }) => latencyNs?.p99 ?? []);
  const getSamples = (name: string) => samples.flatMap(({ stats }) => stats[name] ?? []);
  const unsteady = findUnsteadyMetrics([
    {
      name: "rate",
      values: complete.map((interval) => countSucceeded(interval) / interval.durationMs),
    },
    { name: "p99 latency", values: p99s },
    { name: "size on disk", values: getSamples("diskBytes") },
    { name: "compaction debt", values: getSamples("compactionDebtBytes") },
  ]);
  return { steady: unsteady.length === 0, ...(unsteady.length === 0 ? {} : { unsteady }) };
}
