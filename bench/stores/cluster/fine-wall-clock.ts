// Provides wall-clock time with microsecond resolution, whereas `Date.now` returns integer
// milliseconds.
//
//  1. The time is a monotonic clock plus an offset.
//  2. If the result falls outside the current millisecond of the wall clock, the offset is
//     corrected by the smallest possible amount. The error is below a millisecond from the start,
//     and shrinks with each correction.

import type { Clock } from "../../../engines/storage/machine.ts";

/** The largest fraction of a millisecond that is added to the wall clock's reading. */
const FRACTION_MAX_MS = 0.999;

/**
 * Creates a clock that returns milliseconds since the epoch, and follows jumps of the wall clock
 * immediately.
 */
export function createFineWallClock(wallMs: () => number, clock: Clock): () => number {
  let offsetMs = 0;
  return () => {
    const monotonicMs = clock.now() / 1e6;
    const coarseMs = wallMs();
    const fineMs = Math.min(Math.max(monotonicMs + offsetMs, coarseMs), coarseMs + FRACTION_MAX_MS);
    offsetMs = fineMs - monotonicMs;
    return fineMs;
  };
}
