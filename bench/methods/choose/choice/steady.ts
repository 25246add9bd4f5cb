// Determines whether an engine's metrics had reached a steady state, or were still changing when
// the time ran out.
//
//  - Throughput and latency are checked within trials: intervals at the same offset from the
//    warm-up are averaged over all trials, each normalised to its trial's mean. The result is the
//    trend that the trials have in common.
//  - The rate is also unsteady if most warm-ups reached their limit before it had levelled off.
//  - Size on disk and compaction debt outlive a process, so they are checked across the trials of
//    the store that had the most.

import { sum } from "../../../../engines/sum.ts";
import { countSucceeded } from "../../../../reports/analysis/metrics/latencies.ts";
import { DISK_BYTES } from "../../../../reports/analysis/metrics/metrics.ts";
import type { Interval, Row } from "../../../../reports/model/result.ts";
import {
  findUnsteadyMetrics,
  hasEnoughValues,
  isCompleteInterval,
} from "../../../measure/steadiness/steady-state.ts";
import type { TrialSample } from "../engine-record.ts";

interface Steadiness {
  /** The metrics whose last level shift occurred in the second half of the measurement. */
  readonly changing: readonly string[];
  /** Whether there were enough values to check the throughput. */
  readonly hasEnoughData: boolean;
}

/** @param loadRounds the first round on each store */
export function checkTrialSteadiness(
  trials: readonly TrialSample[],
  workload: string,
  loadRounds: readonly number[] = [],
): Steadiness {
  const rows = trials.flatMap((trial) => trial.rows.get(workload) ?? []);
  const computeTrend = (read: (interval: Interval) => number | undefined) =>
    computeCommonTrend(rows.map(({ intervals }) => intervals.filter(isCompleteInterval).map(read)));
  const rates = computeTrend((interval) => countSucceeded(interval) / interval.durationMs);
  const stores = Map.groupBy(rows, ({ run }) => loadRounds.findLast((round) => round <= run));
  const [oldest = []] = [...stores.values()].sort((a, b) => b.length - a.length);
  const changing = findUnsteadyMetrics([
    { name: "rate", values: rates },
    { name: "p99 latency", values: computeTrend(({ latencyNs }) => latencyNs?.p99) },
    { name: "size on disk", values: oldest.flatMap((row) => DISK_BYTES.read(row) ?? []) },
    { name: "compaction debt", values: oldest.map(getCompactionDebtBytes) },
  ]);
  return { changing, hasEnoughData: hasEnoughValues(rates) };
}

/** Returns the bytes that still had to be compacted after the last operation. */
function getCompactionDebtBytes({ samples = [] }: Row): number {
  return samples.at(-1)?.stats.compactionDebtBytes ?? 0;
}

/**
 * Averages the trials' series by index, after normalising each series to its own mean. Returns an
 * empty list if a value is missing.
 */
function computeCommonTrend(trials: readonly (readonly (number | undefined)[])[]): number[] {
  const length = Math.min(...trials.map((values) => values.length));
  const relative = trials.map((values) => {
    const known = values.slice(0, length).filter((value) => value !== undefined);
    return known.length < length ? [] : known.map((value) => (value * length) / sum(known));
  });
  if (relative.some((values) => values.length === 0)) return [];
  return Array.from(
    { length },
    (_, i) => sum(relative.map((values) => values[i]!)) / trials.length,
  );
}
