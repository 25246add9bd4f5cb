// Parses `choose --deadline`, and divides a comparison's time between loading and trials.

import { parseTime } from "../../../../engines/quantity.ts";
import { quoteInput } from "../../../../workloads/nearest.ts";
import type { Deadline } from "../../../run/time/deadline.ts";
import { UsageError } from "../../../system/usage.ts";

/** The bounds of the fraction of a comparison's time that loading must leave for trials. */
const TRIALS_FRACTION = { min: 1 / 5, max: 1 / 2 };

/** Starts the part of a comparison in which all stores must load and warm up. */
export function startLoading(deadline: Deadline, trialsMs: number): Deadline {
  const { remainingMs } = deadline;
  const wantedMs = Math.max(trialsMs, TRIALS_FRACTION.min * remainingMs);
  return deadline.startPart(remainingMs - Math.min(wantedMs, TRIALS_FRACTION.max * remainingMs));
}

/** Returns the time that a comparison needs so that `startLoading` leaves it `loadMs`. */
export function estimateNeededMs(loadMs: number, trialsMs: number): number {
  return Math.max(loadMs + trialsMs, loadMs / (1 - TRIALS_FRACTION.min));
}

const SECONDS = { min: 1, max: 7 * 86_400 };

/** Requires a unit, since 5 could mean seconds or minutes. Throws UsageError. */
export function parseDeadlineSeconds(text: string): number {
  const seconds = parseTime(text) / 1000;
  if (seconds >= SECONDS.min && seconds <= SECONDS.max) return seconds;
  throw new UsageError(
    `--deadline ${quoteInput(text)} is not a duration from 1s to 168h; write it with a unit, ` +
      "such as 90s, 5min or 1h",
  );
}

/** Formats a deadline as a user would type it: `5min`. */
export function formatDeadline(seconds: number): string {
  return seconds % 60 === 0 ? `${seconds / 60}min` : `${seconds}s`;
}

export function formatDeadlineFlag(seconds: number): string {
  return `--deadline ${formatDeadline(seconds)}`;
}
