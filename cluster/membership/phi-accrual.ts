// The phi accrual failure detector (Hayashibara et al., SRDS 2004): phi is -log10 of the
// probability that a node's next heartbeat is still to come, estimated from its earlier intervals.
// There are two models of these intervals:
//
//  - exponential, as in Cassandra: phi = t / mean * log10(e). It suits gossiped heartbeats, whose
//    intervals are irregular and have a long tail.
//  - normal, as in Akka, with a logistic curve in place of the integral. It suits heartbeats that a
//    node sends directly.

import { computeNormalPhi, IntervalWindow } from "./heartbeat-intervals.ts";

export interface HeartbeatArrivals {
  recordBeat(nowMs: number): void;
  /** Returns the suspicion level, which is 0 before the first heartbeat. */
  phi(nowMs: number): number;
}

interface ExponentialSettings {
  readonly window: number;
  /** The first heartbeat counts as an interval of this length. */
  readonly firstMs: number;
  /** Longer intervals count as outages and are ignored. */
  readonly longestMs: number;
}

export class ExponentialArrivals implements HeartbeatArrivals {
  readonly #settings: ExponentialSettings;
  readonly #intervals: IntervalWindow;
  #lastMs = Number.NaN;

  constructor(settings: ExponentialSettings) {
    this.#settings = settings;
    this.#intervals = new IntervalWindow(settings.window);
  }

  recordBeat(nowMs: number): void {
    const { firstMs, longestMs } = this.#settings;
    const intervalMs = Number.isNaN(this.#lastMs) ? firstMs : nowMs - this.#lastMs;
    if (intervalMs <= longestMs) this.#intervals.add(intervalMs);
    this.#lastMs = nowMs;
  }

  phi(nowMs: number): number {
    if (Number.isNaN(this.#lastMs)) return 0;
    return ((nowMs - this.#lastMs) / this.#intervals.mean) * Math.LOG10E;
  }
}

interface NormalSettings {
  readonly window: number;
  /** The estimated interval before the first measured one. */
  readonly firstMs: number;
  readonly deviationMinMs: number;
  /** An acceptable pause, added to the mean interval. */
  readonly pauseMs: number;
  /** An interval is ignored if phi exceeded this before its heartbeat arrived. */
  readonly threshold: number;
}

export class NormalArrivals implements HeartbeatArrivals {
  readonly #settings: NormalSettings;
  readonly #intervals: IntervalWindow;
  #lastMs = Number.NaN;

  constructor(settings: NormalSettings) {
    this.#settings = settings;
    this.#intervals = new IntervalWindow(settings.window);
  }

  recordBeat(nowMs: number): void {
    const { firstMs, threshold } = this.#settings;
    if (Number.isNaN(this.#lastMs)) {
      this.#intervals.add(firstMs - firstMs / 4);
      this.#intervals.add(firstMs + firstMs / 4);
    } else if (this.phi(nowMs) < threshold) {
      this.#intervals.add(nowMs - this.#lastMs);
    }
    this.#lastMs = nowMs;
  }

  phi(nowMs: number): number {
    if (Number.isNaN(this.#lastMs)) return 0;
    const { deviationMinMs, pauseMs } = this.#settings;
    const deviationMs = Math.max(Math.sqrt(this.#intervals.variance), deviationMinMs);
    return computeNormalPhi(nowMs - this.#lastMs, this.#intervals.mean + pauseMs, deviationMs);
  }
}
