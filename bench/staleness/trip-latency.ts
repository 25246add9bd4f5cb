// Computes how long a coordinator waits for the k-th of N responses, without random sampling.
//
//  1. A round trip exceeds x if the outbound leg exceeds x minus the return leg. The distribution
//     of the return leg is divided into intervals, finer towards its tail, and each interval is
//     represented by its midpoint.
//  2. Responses are independent, so a recurrence gives the distribution of the number of responses
//     that have arrived by time x.
//  3. The quantile is the x at which P(fewer than k responses) equals the requested tail
//     probability.

import assert from "node:assert";
import type { LatencyModel, Trip } from "./latency-model.ts";
import type { Leg } from "./leg.ts";

/**
 * Intervals per decade of tail probability, down to 10^-9, for each component of a distribution.
 */
const INTERVALS_PER_DECADE = 256;
const DECADES = 9;
/** Relative error of quantiles. */
const TOLERANCE = 1e-7;

/**
 * Returns, for each k from 1 to N, the wait in milliseconds for the k-th response that is exceeded
 * with probability `tail`.
 */
export function computeWaitQuantilesMs(
  trip: Trip,
  model: LatencyModel,
  replicas: number,
  tail: number,
): Float64Array {
  const latency = new TripLatency(trip);
  const waits = new Float64Array(replicas);
  const counts = new Float64Array(replicas + 1);
  const farMs = 2 * model.remoteMs;
  for (let k = 1; k <= replicas; k++) {
    const tailAt = (ms: number): number => {
      const near = latency.survival(ms);
      const far = farMs === 0 ? near : latency.survival(ms - farMs);
      return computeProbabilityOfFewer(k, near, far, counts);
    };
    waits[k - 1] = findThresholdCrossing(tailAt, tail, TOLERANCE);
  }
  return waits;
}

/** The distribution of one round trip (step 1). */
class TripLatency {
  readonly #out: Leg;
  readonly #halved: boolean;
  readonly #backMs: Float64Array;
  readonly #weights: Float64Array;

  constructor({ out, back }: Trip) {
    const intervals = INTERVALS_PER_DECADE * DECADES + 1;
    const parts = back?.parts ?? [];
    this.#out = out;
    this.#halved = back === undefined;
    this.#backMs = new Float64Array(intervals * parts.length);
    this.#weights = new Float64Array(intervals * parts.length);
    let at = 0;
    for (const part of parts) {
      let above = 1;
      for (let interval = 1; interval <= intervals; interval++) {
        const below = interval === intervals ? 0 : 10 ** (-interval / INTERVALS_PER_DECADE);
        this.#backMs[at] = part.quantileMs((above + below) / 2);
        this.#weights[at++] = part.share * (above - below);
        above = below;
      }
    }
  }

  /** P(round trip > ms). */
  survival(ms: number): number {
    if (this.#halved) return this.#out.survival(ms / 2);
    let sum = 0;
    for (let i = 0; i < this.#backMs.length; i++) {
      sum += this.#weights[i]! * this.#out.survival(ms - this.#backMs[i]!);
    }
    return sum;
  }
}

/**
 * Returns P(fewer than k responses have arrived), if one replica's response is outstanding with
 * probability `near` and each other's with probability `far` (step 2). `counts` is scratch space
 * with N + 1 elements.
 */
function computeProbabilityOfFewer(
  k: number,
  near: number,
  far: number,
  counts: Float64Array,
): number {
  const replicas = counts.length - 1;
  counts.fill(0);
  counts[0] = 1;
  for (let replica = 0; replica < replicas; replica++) {
    const outstanding = replica === 0 ? near : far;
    for (let arrived = replica + 1; arrived > 0; arrived--) {
      counts[arrived] = counts[arrived]! * outstanding + counts[arrived - 1]! * (1 - outstanding);
    }
    counts[0]! *= outstanding;
  }
  let sum = 0;
  for (let arrived = 0; arrived < k; arrived++) sum += counts[arrived]!;
  return sum;
}

/**
 * Finds the smallest x >= 0 at which a non-increasing function is at most `bound`. The result has a
 * relative error of at most `tolerance`, and is never too small. The function must be non-negative
 * and eventually reach `bound`, which must be positive. Used for quantiles of latency and
 * staleness.
 *
 *  1. Quadruple the upper end of the bracket until the function is at most the bound there.
 *  2. Split the bracket by regula falsi on the logarithm of the function. If the same end is
 *     retained twice in a row, halve its value (the Illinois algorithm).
 *  3. If three steps have not halved the bracket, for example at a discontinuity, bisect it.
 */
export function findThresholdCrossing(
  nonIncreasing: (x: number) => number,
  bound: number,
  tolerance: number,
): number {
  const excess = (x: number) => Math.log(nonIncreasing(x) / bound);
  let low = 0;
  let atLow = excess(low);
  if (atLow <= 0) return 0;
  let high = 1;
  let atHigh = excess(high);
  while (atHigh > 0) {
    low = high;
    atLow = atHigh;
    high *= 4;
    assert(
      high < Number.MAX_VALUE / 4,
      "cannot find the quantile: the tail probability never falls to the requested value",
    );
    atHigh = excess(high);
  }
  let steps = 0;
  let widthBefore = high - low;
  let retainedEnd = 0;
  // Values below EPSILON are treated as 0.
  while (high - low > tolerance * high && high > Number.EPSILON) {
    let fraction = atLow / (atLow - atHigh);
    if (++steps % 4 === 0) {
      if (high - low > widthBefore / 2) fraction = 0.5;
      widthBefore = high - low;
    }
    // Keep away from the ends, where a step makes no progress. Bisect if the value at the upper end
    // is -Infinity.
    const minFraction = (tolerance * high) / 2 / (high - low);
    fraction = Number.isFinite(atHigh)
      ? Math.min(Math.max(fraction, minFraction), 1 - minFraction)
      : 0.5;
    const middle = low + fraction * (high - low);
    const atMiddle = excess(middle);
    if (atMiddle > 0) {
      low = middle;
      atLow = atMiddle;
      if (retainedEnd === 1) atHigh /= 2;
      retainedEnd = 1;
    } else {
      high = middle;
      atHigh = atMiddle;
      if (retainedEnd === -1) atLow /= 2;
      retainedEnd = -1;
    }
  }
  return high;
}
