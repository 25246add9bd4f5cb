// Estimates the duration of a side-by-side comparison of engines before anything is measured.

import { formatRoughly } from "../../../../reports/format.ts";
import type { PlannedRun, RunWorkload } from "../../../plan/planned-run.ts";
import type { TrialShape } from "../../../plan/protocol.ts";
import { type EstimatedRun, VALUE_BYTES_PER_SEC } from "../../../run/time/estimate.ts";

/** Fewer rounds are not enough to estimate the variance between trials. */
export const ROUNDS_MIN = 4;

/** The rounds that get the time of a comparison, unless that makes their trials too long. */
export const ROUNDS_PLANNED = 6;

/** A trial that only reads need not span a compaction, so more and shorter ones fit in the time. */
export const READING_ROUNDS_PLANNED = 8;

/** The expected duration of a round, in two parts. */
export interface RoundEstimate {
  readonly measuredMs: number;
  readonly otherMs: number;
}

/** The time for a new process to start, and for its engine to open a folder. */
const OPENING_SECONDS = 1;

/** Typical load speed, including compactions, on two slow cores. */
const LOADED_PER_SEC = { records: 150_000, bytes: VALUE_BYTES_PER_SEC };

/** Estimates the duration of one trial of one engine. */
export function estimateTrialMs(shape: TrialShape, workloads = 1): number {
  const { warmupSeconds, seconds, factors = {} } = shape;
  const parts = Object.values(factors).reduce((sum, factor) => sum + factor - 1, workloads);
  return 1000 * (OPENING_SECONDS + workloads * warmupSeconds + parts * seconds);
}

/** Approximate duration of the syncs and compactions at the end of a sustained run. */
const SUSTAINED_SETTLING_MS = 3000;

/** Estimates how much longer a sustained run takes than it measures. */
export function estimateSustainedOverheadMs(shape: TrialShape): number {
  return estimateTrialMs({ ...shape, seconds: 0 }) + SUSTAINED_SETTLING_MS;
}

/** Estimates the time to load the records into one engine. */
export function estimateLoadMs({
  records,
  valueBytes,
}: Pick<RunWorkload, "records" | "valueBytes">): number {
  const perSec = Math.min(LOADED_PER_SEC.records, LOADED_PER_SEC.bytes / valueBytes);
  return 1000 * (OPENING_SECONDS + records / perSec);
}

/** Later loads have compiled code, and run at the same time. */
export const RELOAD_SPEEDUP = 3;

/** Estimates the loads of one engine in all rounds. Only cheap ones are repeated. */
export function estimateAllLoadsMs(loadMs: number, trialMs: number): number {
  return loadMs * (loadMs > trialMs ? 1 : 1 + (ROUNDS_MIN - 1) / RELOAD_SPEEDUP);
}

/** Estimates the rounds that fit into the time, but at least `roundsMin` of them. */
export function estimateRoundsMs(seconds: number, roundMs: number, roundsMin = ROUNDS_MIN): number {
  return roundMs && roundMs * Math.max(roundsMin, Math.floor((1000 * seconds) / roundMs));
}

/**
 * Describes the runs of a trial for the scheduler's estimate, which considers only record counts
 * and measured time. Opening and warm-up are therefore expressed as measured time, and large values
 * as additional records.
 */
export function toEstimatedRuns(
  runs: readonly PlannedRun[],
  shape: TrialShape,
  isLoaded: boolean,
): EstimatedRun[] {
  const seconds = estimateTrialMs(shape, runs.length) / 1000 / runs.length;
  return runs.map((run, index) => {
    const records = (estimateLoadMs(run.workload) / 1000) * LOADED_PER_SEC.records;
    const workload = { ...run.workload, records, seconds, operations: 0 };
    return { ...run, workload, isLoaded: isLoaded || index > 0 };
  });
}

/** Formats a duration with plain spaces, so that it can be searched for in logs. */
export function formatTime(ms: number): string {
  return formatRoughly(ms).replaceAll("\u202f", " ");
}
