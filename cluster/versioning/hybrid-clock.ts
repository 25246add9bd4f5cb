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
//  I1. The clock is monotonic, however the wall clock jumps.
//  I2. The clock is never more than `maxDriftMs` ahead of the highest wall time that it was given,
//      unless `restore` advanced it to a timestamp from this node's own storage.

import assert from "node:assert";
import { VersioningError } from "./errors.ts";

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

  /**
   * Merges the timestamp of another clock. Throws VERSION_CLOCK_DRIFT, and changes nothing, when it
   * is more than `maxDriftMs` ahead of `wallMs`.
   */
  receive(timeMs: number, counter: number, wallMs: number): void {
    const aheadMs = timeMs - floorMs(wallMs);
    if (aheadMs > this.maxDriftMs) {
      const message =
        `a timestamp is ${aheadMs} ms ahead of this node's clock, but at most ` +
        `${this.maxDriftMs} ms are allowed; synchronize the nodes' clocks, and try again`;
      throw new VersioningError("VERSION_CLOCK_DRIFT", message);
    }
    this.#advance(wallMs, timeMs, counter);
  }

  /** Catches up with a timestamp that this node accepted earlier, regardless of the wall clock. */
  restore(timeMs: number, counter: number): void {
    if (compareTimes(timeMs, counter, this.timeMs, this.counter) <= 0) return;
    this.timeMs = timeMs;
    this.counter = counter;
  }

  #advance(wallMs: number, messageMs: number, messageCounter: number): void {
    const physicalMs = floorMs(wallMs);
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
