// A hybrid logical clock (Kulkarni, Demirbas, Madappa, Avva, Leone: "Logical Physical Clocks",
// OPODIS 2014, Fig. 5): it stays close to the wall clock, and is never behind any timestamp that it
// has received.
//
// Update rules. The clock is (timeMs, counter); the wall clock is pt milliseconds (an integer) plus
// p microseconds.
//  - Local event: timeMs := max(timeMs, pt); counter := counter + 1 if timeMs is unchanged, else 0.
//  - Message (m, c): timeMs := max(timeMs, m, pt); counter := 1 + the largest counter among the old
//    clock and the message whose time equals the new timeMs, or 0 if only pt equals it.
//  - Then, if timeMs is pt: counter := max(counter, p). This rule is not in the paper. It orders
//    two causally unrelated events in the same millisecond by their wall-clock microseconds.
//
// Invariants:
//  I1. The clock is monotonic, unless the wall clock jumps back by more than `maxDriftMs`.
//  I2. After each event, the clock is at most `maxDriftMs` ahead of the wall clock. So a wrong
//      clock, here or on another node, has no effect on this one once it is corrected.

import assert from "node:assert";

/** How far a timestamp may be ahead of a node's clock, and the clocks of nodes apart. */
export const MAX_DRIFT_MS = 10_000;

/** Returns a negative number, 0 or a positive number, like a comparator for `sort`. */
export function compareTimes(aMs: number, aCounter: number, bMs: number, bCounter: number): number {
  return aMs === bMs ? aCounter - bCounter : aMs - bMs;
}

export class HybridClock {
  readonly maxDriftMs: number;
  /** Milliseconds since 1970, as an integer. */
  timeMs = 0;
  counter = 0;

  /** @param maxDriftMs how far a message may be ahead of this node's wall clock, inclusive */
  constructor(maxDriftMs: number) {
    assert(maxDriftMs >= 0, "maxDriftMs is not negative");
    this.maxDriftMs = maxDriftMs;
  }

  /** Advances the clock for an event of this node, whose timestamp is then `timeMs`, `counter`. */
  tick(wallMs: number): void {
    this.#advance(wallMs, -1, -1);
  }

  /** Merges the timestamp of another clock, unless it is in the future (I2). */
  receive(timeMs: number, counter: number, wallMs: number): void {
    if (!this.isFuture(timeMs, wallMs)) this.#advance(wallMs, timeMs, counter);
  }

  /** Whether the time is more than `maxDriftMs` ahead of the wall clock. */
  isFuture(timeMs: number, wallMs: number): boolean {
    return timeMs - floorMs(wallMs) > this.maxDriftMs;
  }

  #advance(wallMs: number, messageMs: number, messageCounter: number): void {
    const physicalMs = floorMs(wallMs);
    if (this.isFuture(this.timeMs, wallMs)) this.timeMs = 0;
    const beforeMs = this.timeMs;
    const beforeCounter = this.counter;
    const timeMs = Math.max(beforeMs, messageMs, physicalMs);
    const own = timeMs === beforeMs ? beforeCounter : -1;
    const message = timeMs === messageMs ? messageCounter : -1;
    this.timeMs = timeMs;
    const microseconds = timeMs === physicalMs ? Math.floor((wallMs - physicalMs) * 1000) : 0;
    this.counter = Math.max(own + 1, message + 1, microseconds);
    assert(
      compareTimes(timeMs, this.counter, beforeMs, beforeCounter) > 0,
      "I1: the clock is monotonic",
    );
  }
}

function floorMs(wallMs: number): number {
  assert(Number.isFinite(wallMs), "the wall-clock time is finite");
  return Math.max(0, Math.floor(wallMs));
}
