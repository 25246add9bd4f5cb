// Decides when a read is sent to an additional replica because the first is slow, within a budget.
// These are the "hedged requests" of J. Dean and L. A. Barroso, The Tail at Scale (CACM 2013),
// known in Cassandra as speculative retry.
//
//  1. The latencies of recent requests are counted in a histogram with eight buckets per power of
//     two. The quantile is recomputed every REFRESH_SAMPLES requests.
//  2. A request that takes longer than the quantile may be hedged. Normally few requests do.
//  3. When all replicas slow down, many requests exceed the quantile, and hedges would add to the
//     load. Each request therefore earns only a fraction of a hedge, only a few hedges can be saved
//     up, and nothing is hedged if the delay would exceed `delayMaxMs`.
//
// Invariants:
//  I1. The number of hedges never exceeds `sharePercentMax` percent of the recorded requests.
//  I2. The buckets count each latency in the sliding window exactly once.

import assert from "node:assert";

/**
 * The number of recent latencies that are kept. A power of two, so that an index wraps with a mask.
 */
const WINDOW = 1024;
const SAMPLES_MIN = 100;
/** The quantile is recomputed after this many latencies. */
const REFRESH_SAMPLES = 32;
/** The maximum number of hedges that can be saved up. */
const BURST = 10;

/** A latency's bucket is given by its leading bits in units of 1/64 ms: eight per power of two. */
const UNITS_PER_MS = 64;
const BUCKET_BITS = 3;
const UNITS_MAX = 2 ** 31 - 1;
const BUCKETS = (31 - BUCKET_BITS + 1) << BUCKET_BITS;

export interface HedgeOptions {
  /** The maximum percentage of requests that are hedged: above 0 and at most 100. Default: 5. */
  readonly sharePercentMax?: number;
  /** The latency quantile above which a request is slow: above 0 and below 1. Default: 0.99. */
  readonly quantile?: number;
  /** The minimum delay before a hedge, in ms; default 1. */
  readonly delayMinMs?: number;
  /** If the delay would be longer than this, there is no hedge. */
  readonly delayMaxMs: number;
}

export class HedgeBudget {
  readonly #sharePercent: number;
  readonly #quantile: number;
  readonly #delayMinMs: number;
  readonly #delayMaxMs: number;
  /** A ring buffer with the bucket of each recent latency. */
  readonly #window = new Uint8Array(WINDOW);
  readonly #counts = new Uint16Array(BUCKETS);
  #recorded = 0;
  /** The number of latencies that had been recorded when the quantile was last computed. */
  #recordedAtRefresh = 0;
  #quantileMs = 0;
  /** The hedges saved up, in hundredths, so that percentages add up exactly. */
  #savedPercent = 0;

  constructor(options: HedgeOptions) {
    const { sharePercentMax = 5, quantile = 0.99, delayMinMs = 1, delayMaxMs } = options;
    assert(sharePercentMax > 0 && sharePercentMax <= 100, "sharePercentMax must be in (0, 100]");
    assert(quantile > 0 && quantile < 1, "quantile must be above 0 and below 1");
    assert(delayMinMs >= 0 && delayMinMs <= delayMaxMs, "delayMinMs must be from 0 to delayMaxMs");
    this.#sharePercent = sharePercentMax;
    this.#quantile = quantile;
    this.#delayMinMs = delayMinMs;
    this.#delayMaxMs = delayMaxMs;
  }

  /**
   * Returns the delay after which a request may be hedged: the quantile, overestimated by at most
   * one eighth. Returns undefined if there are too few samples, or if the delay would exceed
   * `delayMaxMs`.
   */
  getDelayMs(): number | undefined {
    if (this.#recorded < SAMPLES_MIN) return undefined;
    if (
      this.#recordedAtRefresh === 0 ||
      this.#recorded - this.#recordedAtRefresh >= REFRESH_SAMPLES
    ) {
      this.#quantileMs = this.#computeQuantileMs();
      this.#recordedAtRefresh = this.#recorded;
    }
    if (this.#quantileMs > this.#delayMaxMs) return undefined;
    return Math.max(this.#delayMinMs, this.#quantileMs);
  }

  /** Records the latency of a request, hedged or not, once. */
  record(latencyMs: number): void {
    assert(latencyMs >= 0, "a latency must not be negative");
    const bucket = findBucket(latencyMs);
    const index = this.#recorded & (WINDOW - 1);
    if (this.#recorded >= WINDOW) {
      const oldest = this.#window[index]!;
      assert(this.#counts[oldest]! > 0, "I2: the oldest latency must have been counted");
      this.#counts[oldest]!--;
    }
    this.#window[index] = bucket;
    this.#counts[bucket]!++;
    this.#recorded++;
    this.#savedPercent = Math.min(BURST * 100, this.#savedPercent + this.#sharePercent);
  }

  /** Spends one hedge from the budget. Returns false if the budget has none left. */
  tryHedge(): boolean {
    if (this.#savedPercent < 100) return false;
    this.#savedPercent -= 100;
    return true;
  }

  #computeQuantileMs(): number {
    let remaining = Math.ceil(this.#quantile * Math.min(this.#recorded, WINDOW));
    let bucket = 0;
    while ((remaining -= this.#counts[bucket]!) > 0) bucket++;
    return getBucketUpperBound(bucket) / UNITS_PER_MS;
  }
}

/** Returns the bucket of a latency. Latencies beyond the last bucket are counted in that bucket. */
function findBucket(latencyMs: number): number {
  const units = Math.min(UNITS_MAX, Math.floor(latencyMs * UNITS_PER_MS));
  const shift = Math.max(0, 31 - BUCKET_BITS - Math.clz32(units));
  return (shift << BUCKET_BITS) + (units >>> shift);
}

/** Returns the upper bound of a bucket, in units of 1/64 ms. */
function getBucketUpperBound(bucket: number): number {
  const shift = Math.max(0, (bucket >>> BUCKET_BITS) - 1);
  return (bucket - (shift << BUCKET_BITS) + 1) * 2 ** shift;
}
