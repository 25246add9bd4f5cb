// The phi accrual failure detector (Hayashibara et al., SRDS 2004): phi is -log10 of the
// probability that a node's next heartbeat is still to come, estimated from its earlier intervals.
// These are taken to be exponential, as in Cassandra: phi = t / mean * log10(e). That suits
// gossiped heartbeats, whose intervals are irregular and have a long tail.

interface ArrivalSettings {
  /** The number of recent intervals that count, at least 1. */
  readonly window: number;
  /** The first heartbeat counts as an interval of this length. */
  readonly firstMs: number;
  /** Longer intervals count as outages and are ignored. */
  readonly longestMs: number;
}

export class HeartbeatArrivals {
  readonly #settings: ArrivalSettings;
  readonly #intervalsMs: number[] = [];
  /** The index that the next interval replaces, once the window is full. */
  #nextIndex = 0;
  #sumMs = 0;
  #lastMs = Number.NaN;

  constructor(settings: ArrivalSettings) {
    this.#settings = settings;
  }

  recordBeat(nowMs: number): void {
    const { window, firstMs, longestMs } = this.#settings;
    const intervalMs = Number.isNaN(this.#lastMs) ? firstMs : nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    if (intervalMs > longestMs) return;
    this.#sumMs -= this.#intervalsMs[this.#nextIndex] ?? 0;
    this.#sumMs += intervalMs;
    this.#intervalsMs[this.#nextIndex] = intervalMs;
    this.#nextIndex = (this.#nextIndex + 1) % window;
  }

  /** Returns the suspicion level, which is 0 before the first heartbeat. */
  phi(nowMs: number): number {
    if (Number.isNaN(this.#lastMs)) return 0;
    const meanMs = this.#sumMs / this.#intervalsMs.length;
    return ((nowMs - this.#lastMs) / meanMs) * Math.LOG10E;
  }
}
