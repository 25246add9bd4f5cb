// Estimates how long engines take side by side, before anything is measured.

import { formatRoughly } from "../../../reports/text/format.ts";
import type { PlannedRun, RunWorkload } from "../../plan/planned-run.ts";
import type { EstimatedRun } from "../../run/estimate.ts";

/** The time that a trial has for each workload. */
export interface TrialShape {
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** Fewer trials say too little about the spread between them. */
export const ROUNDS_MIN = 4;

/** The time for a new process to start, and for its engine to open a folder. */
const OPENING_SECONDS = 1;

/** The usual speed of a load, with its compactions, on two slow cores. */
const LOADED_PER_SEC = { records: 150_000, bytes: 60 * 2 ** 20 };

/** Estimates one trial of one engine. */
export function estimateTrialMs({ warmupSeconds, seconds }: TrialShape, workloads = 1): number {
  return 1000 * (OPENING_SECONDS + workloads * (warmupSeconds + seconds));
}

/** Estimates the load of one engine. */
export function estimateLoadMs({
  records,
  valueBytes,
}: Pick<RunWorkload, "records" | "valueBytes">): number {
  const perSec = Math.min(LOADED_PER_SEC.records, LOADED_PER_SEC.bytes / valueBytes);
  return (1000 * records) / perSec;
}

/** The number of rounds that fit into the time, but at least `roundsMin`. */
export function countRounds(seconds: number, roundMs: number, roundsMin = ROUNDS_MIN): number {
  return Math.max(roundsMin, Math.floor((1000 * seconds) / roundMs));
}

interface ComparisonSize {
  readonly engines: number;
  /** The number of engines that have no records yet. Default: all. */
  readonly loads?: number;
  readonly loadMs: number;
  readonly trialMs: number;
  readonly seconds: number;
  readonly roundsMin?: number;
}

/** Estimates the loads, each with its warm-up trial, and all rounds. */
export function estimateComparisonMs(size: ComparisonSize): number {
  const { engines, loads = engines, loadMs, trialMs, seconds, roundsMin } = size;
  if (engines === 0) return 0;
  const roundMs = engines * trialMs;
  return loads * (loadMs + trialMs) + countRounds(seconds, roundMs, roundsMin) * roundMs;
}

/**
 * Describes the runs of a trial for the scheduler's estimate, which knows only records and measured
 * time. Opening and warm-up therefore count as measured time, and large values as more records.
 */
export function toEstimatedRuns(
  runs: readonly PlannedRun[],
  shape: TrialShape,
  isLoaded: boolean,
): EstimatedRun[] {
  const seconds = estimateTrialMs(shape, runs.length) / 1000 / runs.length;
  return runs.map((run, index) => {
    const records = (estimateLoadMs(run.workload) / 1000) * LOADED_PER_SEC.records;
    const workload = { ...run.workload, records, seconds };
    return { ...run, workload, isLoaded: isLoaded || index > 0 };
  });
}

interface RoughPlan {
  /** The time that the user gave. */
  readonly seconds: number;
  /** Estimate for the fewest trials of one engine. */
  readonly trialsMs: number;
  readonly engines: number;
  /** Number of answers, each of which takes as long. Default: 1. */
  readonly answers?: number;
  /** Whether earlier commands have left the records of all engines. Default: false. */
  readonly isLoaded?: boolean;
  /** Estimate for the loads of all answers, if there is one. */
  readonly loadingMs?: number;
}

/** Says how long it will take, and why if that is more than the user gave. */
export function formatRoughPlan(plan: RoughPlan): string {
  const { trialsMs, engines, answers = 1, isLoaded } = plan;
  const seconds = plan.seconds * answers;
  const neededMs = trialsMs * engines * answers;
  const load = plan.loadingMs === undefined ? "the time" : `about ${formatTime(plan.loadingMs)}`;
  const loading = isLoaded ? "" : `, and ${load} to load`;
  if (neededMs <= 1000 * seconds) return `about ${formatTime(1000 * seconds)}${loading}`;
  const each = answers === 1 ? "" : `${answers} answers x `;
  const all = `${each}${engines === 1 ? "1 engine" : `${engines} engines`}`;
  const hint = engines === 1 ? "" : "; fewer --engines are quicker";
  const least = `${all} x ${ROUNDS_MIN} starts need about ${formatTime(neededMs)}`;
  return `${least}${loading}${hint}`;
}

/** Uses plain spaces, for which users search in logs. */
export function formatTime(ms: number): string {
  return formatRoughly(ms).replaceAll("\u202f", " ");
}
