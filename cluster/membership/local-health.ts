// The health of this process. A process that is slow, badly connected or stalled misses acks, and
// would otherwise suspect members that are alive (Lifeguard's local health aware probe).

import type { NodeClock, NodeTimers } from "../runtime.ts";

// The health score of this node. The higher it is, the less often the node probes others.
//
// Invariants:
//  I1. The score is an integer from 0 (healthy) to one less than the maximum.

export class Awareness {
  readonly #max: number;
  #score = 0;

  /** @param max exclusive limit of the score, at least 1 */
  constructor(max: number) {
    this.#max = max;
  }

  get score(): number {
    return this.#score;
  }

  /** Adds to the score; a higher score is worse. */
  apply(delta: number): void {
    this.#score = Math.min(Math.max(this.#score + delta, 0), this.#max - 1);
  }

  /** Scales an interval meant for a healthy node by the current score. */
  scale(timeMs: number): number {
    return timeMs * (this.#score + 1);
  }
}

// Timers that detect stalls of this process: a long task on the event loop, a garbage collection, a
// suspended machine. After a stall, timeouts fire before the responses that have already arrived
// are read, so these timeouts prove nothing.
//
// Invariants:
//  I2. A timer that is late by more than the limit is recorded as a stall before its callback runs,
//      so the callback can ignore the timeout.
//
// Downside: a stall is missed if no timer was due during it. The probe timers are the shortest.

export interface StallWatchParts {
  readonly clock: NodeClock;
  readonly timers: NodeTimers;
  /** A timer that is later than this counts as a stall. */
  readonly limitMs: number;
  readonly onStall: (lateMs: number) => void;
}

export class StallWatch implements NodeTimers {
  readonly #parts: StallWatchParts;
  #lastStallMs = Number.NEGATIVE_INFINITY;
  /** Timers due before this time are late because of a stall that was already counted. */
  #countedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StallWatchParts) {
    this.#parts = parts;
  }

  /** The time at which the last stall was detected. */
  get lastStallMs(): number {
    return this.#lastStallMs;
  }

  /** Sets a timer as `NodeTimers` does, and detects stalls when it fires. */
  after(delayMs: number, callback: () => void): () => void {
    const { clock, timers } = this.#parts;
    const dueMs = clock.nowMs() + delayMs;
    return timers.after(delayMs, () => {
      this.#checkForStall(dueMs);
      callback();
    });
  }

  #checkForStall(dueMs: number): void {
    const { clock, limitMs, onStall } = this.#parts;
    const nowMs = clock.nowMs();
    const lateMs = nowMs - dueMs;
    if (lateMs <= limitMs) return;
    this.#lastStallMs = nowMs;
    if (dueMs <= this.#countedUntilMs) return;
    this.#countedUntilMs = nowMs;
    onStall(lateMs);
  }
}
