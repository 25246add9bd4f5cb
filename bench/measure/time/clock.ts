// Measures the cost of reading a clock, and provides a clock that is read only occasionally.

import { type Clock, systemClock } from "../../../engines/storage/machine.ts";

export interface ClockCost {
  /** Nanoseconds per reading: the lowest of several rounds. */
  readonly costNs: number;
  /** Smallest difference above 0 between two readings, in nanoseconds. */
  readonly stepNs: number;
}

/** Calibrates a clock in about 5 ms, using the fastest of several rounds. */
export function measureClock(clock: Clock = systemClock): ClockCost {
  const rounds = 20;
  const readings = 5_000;
  let costNs = Number.POSITIVE_INFINITY;
  let stepNs = Number.POSITIVE_INFINITY;
  for (let round = 0; round < rounds; round++) {
    const startNs = clock.now();
    let previousNs = startNs;
    for (let i = 0; i < readings; i++) {
      const readNs = clock.now();
      const step = readNs - previousNs;
      if (step > 0 && step < stepNs) stepNs = step;
      previousNs = readNs;
    }
    const perReading = (previousNs - startNs) / readings;
    if (perReading < costNs) costNs = perReading;
  }
  if (!Number.isFinite(stepNs)) stepNs = 0;
  return { costNs: round(costNs), stepNs: round(stepNs) };
}

function round(ns: number): number {
  return Math.round(ns * 10) / 10;
}

/** Maximum number of consecutive calls for which a SparseClock returns the same cached time. */
const STRIDE_MAX = 64;
/**
 * If its cached time was stale by more than this, a SparseClock goes back to reading on every call.
 */
const STALE_NS = 1e6;

/**
 * A clock that is read only occasionally, for runs that record no latency: it costs almost nothing,
 * and is stale by at most STRIDE_MAX readings or about STALE_NS, whichever is less.
 */
export class SparseClock implements Clock {
  readonly #clock: Clock;
  #stride = 1;
  #callsUntilRead = 0;
  #lastNs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    if (--this.#callsUntilRead > 0) return this.#lastNs;
    const nowNs = this.#clock.now();
    this.#stride = nowNs - this.#lastNs > STALE_NS ? 1 : Math.min(STRIDE_MAX, 2 * this.#stride);
    this.#callsUntilRead = this.#stride;
    this.#lastNs = nowNs;
    return nowNs;
  }
}
