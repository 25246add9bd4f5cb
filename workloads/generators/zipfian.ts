// Skewed generators: YCSB's approximation of the Zipf distribution, its scrambled form, and the
// exact Zipf distribution.

import type { Random } from "../random.ts";
import type { IntegerGenerator, RankGenerator } from "./generators.ts";
import { hashNumber, highHalf, moduloPair } from "./scatter.ts";

/** YCSB's exponent. */
export const YCSB_THETA = 0.99;

/** YCSB's precomputed zeta for its scrambled range, used for theta 0.99. */
const SCRAMBLED_ZETA = 26.46902820178302;

/**
 * The size of the scrambled generator's inner range minus one, because YCSB's range is inclusive.
 */
const SCRAMBLED_ITEMS = 10_000_000_000;

/**
 * The constants of YCSB's Zipfian generator: the approximation of Gray et al., "Quickly generating
 * billion-record synthetic databases", SIGMOD 1994, with YCSB's method for growing the range. Ranks
 * are 0-based. Generators of several clients share one shape, so growing it affects all of them.
 *
 *  1. alpha = 1 / (1 - theta), zetan = zeta(count, theta), zeta2 = zeta(2, theta).
 *  2. eta = (1 - (2 / items)^(1 - theta)) / (1 - zeta2 / zetan). `items` is the initial count: when
 *     the range grows, the new terms are added to zetan, but `items` does not change.
 *  3. u is uniform over [0, 1). u * zetan < 1 gives rank 0; < 1 + 0.5^theta gives rank 1; else the
 *     rank is floor(count * (eta * u - eta + 1)^alpha).
 *
 * This is not the exact Zipf distribution: rank 2 is drawn 17 % too often (n = 1000, theta = 0.99).
 * It is kept because all published YCSB results used it. `TrueZipf` implements the exact
 * distribution.
 */
export class ZipfianShape {
  readonly theta: number;
  readonly items: number;
  readonly alpha: number;
  /** Draws with u * zetan below this give rank 0 or 1. */
  readonly headWeight: number;
  count: number;
  zetan: number;
  eta: number;
  private readonly zeta2: number;

  /**
   * @param items size of the range, a non-negative integer; for 0 and 1 every draw is rank 0.
   * @param theta exponent, 0 <= theta < 1.
   * @param zetan zeta(items, theta), if already known.
   */
  constructor(items: number, theta: number, zetan: number = zeta(items, theta)) {
    if (!(theta >= 0 && theta < 1)) {
      throw new RangeError(`theta must be at least 0 and less than 1, got ${theta}`);
    }
    this.theta = theta;
    this.items = items;
    this.alpha = 1 / (1 - theta);
    this.headWeight = 1 + 0.5 ** theta;
    this.zeta2 = zeta(2, theta);
    this.count = items;
    this.zetan = zetan;
    this.eta = this.computeEta(zetan);
  }

  /** The shape of YCSB's scrambled generator: 10^10 + 1 ranks, zeta over 10^10 of them. */
  static scrambled(theta: number): ZipfianShape {
    const zetan = theta === YCSB_THETA ? SCRAMBLED_ZETA : zeta(SCRAMBLED_ITEMS, theta);
    return new ZipfianShape(SCRAMBLED_ITEMS + 1, theta, zetan);
  }

  /** Grows the range to `count`; as in YCSB, it never shrinks. */
  grow(count: number): void {
    if (count <= this.count) return;
    this.zetan = extendZeta(this.count, count, this.theta, this.zetan);
    this.count = count;
    this.eta = this.computeEta(this.zetan);
  }

  /** Returns the rank at quantile u, 0 <= u < 1 (step 3 in the class comment). */
  rankAt(u: number, count: number): number {
    const weight = u * this.zetan;
    if (weight < 1) return 0;
    if (weight < this.headWeight) return count > 1 ? 1 : 0;
    const rank = Math.floor(count * (this.eta * u - this.eta + 1) ** this.alpha);
    // The rank can reach `count` through rounding, or through eta if the range began with fewer
    // than three items.
    return rank < count ? rank : count - 1;
  }

  private computeEta(zetan: number): number {
    return (1 - (2 / this.items) ** (1 - this.theta)) / (1 - this.zeta2 / zetan);
  }
}

export class Zipfian implements IntegerGenerator, RankGenerator {
  private readonly random: Random;
  private readonly shape: ZipfianShape;
  private readonly min: number;

  /** Draws min + rank with the ranks of `shape`. */
  constructor(random: Random, shape: ZipfianShape, min = 0) {
    this.random = random;
    this.shape = shape;
    this.min = min;
  }

  next(): number {
    return this.min + this.nextRank(this.shape.items);
  }

  nextRank(count: number): number {
    const shape = this.shape;
    if (count > shape.count) shape.grow(count);
    return shape.rankAt(this.random.nextDouble(), count);
  }
}

/**
 * YCSB's scrambled Zipfian generator: a Zipfian rank over 10^10 items, hashed onto the range.
 *
 * The hottest item gets 1 / 26.47 = 3.8 % of the draws (theta = 0.99) plus its share of the tail,
 * for any number of items. This is much flatter than a Zipf distribution, but it is what YCSB calls
 * "zipfian".
 */
export class Scrambled implements IntegerGenerator {
  private readonly ranks: IntegerGenerator;
  private readonly min: number;
  private readonly items: number;
  private readonly pair = new Int32Array(2);

  /**
   * Draws min + (|fnv(rank)| mod items). If theta >= 1, the ranks follow the exact Zipf
   * distribution.
   */
  constructor(random: Random, min: number, items: number, theta: number) {
    this.ranks =
      theta < 1
        ? new Zipfian(random, ZipfianShape.scrambled(theta))
        : new TrueZipf(random, SCRAMBLED_ITEMS + 1, theta);
    this.min = min;
    this.items = items;
  }

  next(): number {
    const rank = this.ranks.next();
    hashNumber(highHalf(rank), rank | 0, this.pair);
    return this.min + moduloPair(this.pair[0]!, this.pair[1]!, this.items);
  }
}

/**
 * The exact Zipf distribution P(k) ~ (k + 1)^-theta over k = 0 .. n-1, for any exponent above 0, in
 * constant time and space: rejection-inversion, from W. Hoermann and G. Derflinger,
 * "Rejection-inversion to generate variates from monotone discrete distributions", ACM TOMACS 6(3),
 * 1996.
 *
 *  1. h(x) = x^-theta; H(x) is its integral from 1 to x, in a form that stays exact around theta =
 *     1: H(x) = log x * g((1 - theta) log x), with g(t) = (e^t - 1) / t.
 *  2. u is uniform over (H(1.5) - 1, H(n + 0.5)]: the area under h over [0.5, n + 0.5], with the
 *     piece left of 1.5 replaced by a bar of height 1, the weight of the first value.
 *  3. x = H^-1(u), k = x rounded, clamped to 1..n.
 *  4. k is accepted if k - x is at most the `squeeze`, or if u >= H(k + 0.5) - h(k). Otherwise, in
 *     less than one draw in five, the steps are repeated.
 */
export class TrueZipf implements IntegerGenerator, RankGenerator {
  private readonly random: Random;
  private readonly theta: number;
  private readonly items: number;
  private readonly min: number;
  private readonly squeeze: number;
  private readonly areaStart: number;
  private count: number;
  private areaEnd: number;

  /** Draws min + rank, 0 <= rank < items; items is 1 to 2^53 - 1, theta above 0. */
  constructor(random: Random, items: number, theta: number, min = 0) {
    if (!(theta > 0 && Number.isFinite(theta))) {
      throw new RangeError(`theta must be greater than 0, got ${theta}`);
    }
    this.random = random;
    this.theta = theta;
    this.items = items;
    this.min = min;
    this.areaStart = this.integral(1.5) - 1;
    this.squeeze = 2 - this.inverse(this.integral(2.5) - 2 ** -theta);
    this.count = items;
    this.areaEnd = this.integral(items + 0.5);
  }

  next(): number {
    return this.min + this.nextRank(this.items);
  }

  nextRank(count: number): number {
    if (count !== this.count) {
      this.count = count;
      this.areaEnd = this.integral(count + 0.5);
    }
    for (;;) {
      const u = this.areaEnd + this.random.nextDouble() * (this.areaStart - this.areaEnd);
      const x = this.inverse(u);
      let k = Math.floor(x + 0.5);
      if (k < 1) k = 1;
      else if (k > count) k = count;
      if (k - x <= this.squeeze || u >= this.integral(k + 0.5) - k ** -this.theta) return k - 1;
    }
  }

  private integral(x: number): number {
    const logX = Math.log(x);
    const t = (1 - this.theta) * logX;
    return logX * (Math.abs(t) > 1e-8 ? Math.expm1(t) / t : 1 + t / 2);
  }

  private inverse(u: number): number {
    // Clamps t, which rounding could take below -1, the minimum of the integral.
    const t = Math.max((1 - this.theta) * u, -1);
    return Math.exp(u * (Math.abs(t) > 1e-8 ? Math.log1p(t) / t : 1 - t / 2));
  }
}

/**
 * The generalised harmonic number zeta(n, theta) = sum over i = 1..n of i^-theta, for an integer n
 * >= 0 and 0 <= theta < 1.
 *
 *  1. Up to `DIRECT_TERMS` terms are added one by one, as YCSB does.
 *  2. The rest of a longer sum comes from the Euler-Maclaurin formula: integral, half of both end
 *     terms, and the first Bernoulli correction. From i = 2^14 on the next correction is below
 *     1e-16 of the sum, so the cost does not depend on n.
 */
function zeta(n: number, theta: number): number {
  return extendZeta(0, n, theta, 0);
}

const DIRECT_TERMS = 2 ** 14;

/** Extends sum = zeta(from, theta) to zeta(n, theta) by the terms from + 1 .. n. */
function extendZeta(from: number, n: number, theta: number, sum: number): number {
  const directEnd = n - from <= DIRECT_TERMS ? n : Math.max(from, DIRECT_TERMS);
  for (let i = from; i < directEnd; i++) sum += 1 / (i + 1) ** theta;
  return directEnd === n ? sum : sum + sumTail(directEnd, n, theta);
}

/** The sum of i^-theta for i = first + 1 .. n, by Euler-Maclaurin from `first`. */
function sumTail(first: number, n: number, theta: number): number {
  const firstTerm = first ** -theta;
  const lastTerm = n ** -theta;
  const exponent = 1 - theta;
  // (n^(1-theta) - first^(1-theta)) / (1-theta), without cancellation around theta = 1.
  const growth = Math.expm1(exponent * Math.log(n / first)) / exponent;
  const integral = firstTerm * first * growth;
  const firstDerivative = (theta / 12) * (firstTerm / first - lastTerm / n);
  return integral - (firstTerm - lastTerm) / 2 + firstDerivative;
}
