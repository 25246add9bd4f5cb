// Plans how many rounds and loads a comparison has. run/time/estimate.ts has their durations.

import { formatRoughly } from "../../../../reports/format.ts";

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

/** Approximate duration of the syncs and compactions at the end of a sustained run. */
export const SUSTAINED_SETTLING_MS = 1500;

/** Later loads have compiled code, and run at the same time. */
export const RELOAD_SPEEDUP = 3;

/** Estimates the rounds that fit into the time, but at least `roundsMin` of them. */
export function estimateRoundsMs(seconds: number, roundMs: number, roundsMin = ROUNDS_MIN): number {
  return roundMs && roundMs * Math.max(roundsMin, Math.floor((1000 * seconds) / roundMs));
}

/** Formats a duration with plain spaces, so that it can be searched for in logs. */
export function formatTime(ms: number): string {
  return formatRoughly(ms).replaceAll("\u202f", " ");
}
