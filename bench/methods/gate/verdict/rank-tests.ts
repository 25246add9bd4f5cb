// The statistical tests of the gate: whether and by what factor two samples differ, and a
// correction for multiple tests. "Base" is the reference version's sample, and "head" is that of
// the version under test.

import assert from "node:assert";
import { normalCdf } from "../../../../reports/analysis/statistics/distributions.ts";

/** Largest number of values per side for the exact test. */
const EXACT_MAX = 50;

interface RankSum {
  /** The U statistic: from 0 to the product of the sample sizes, in steps of 0.5. */
  readonly u: number;
  /**
   * The probability of this U or a lower one under the null hypothesis. `greater` is the upper
   * tail.
   */
  readonly less: number;
  readonly greater: number;
  readonly twoSided: number;
}

/**
 * The rank-sum test of Mann and Whitney (Annals of Mathematical Statistics 18, 1947): are the
 * values of one sample larger than those of another? It assumes nothing about their distribution.
 *
 * Steps:
 *  1. U is the number of pairs (a, b) in which a is larger; a tie counts as half a pair.
 *  2. Up to EXACT_MAX values per side, count how many partitions of the pooled values into samples
 *     of these sizes give each U (Klotz, 1966, for ties). Groups of equal values are processed in
 *     ascending order: a value in the first sample exceeds all values of the second sample from
 *     earlier groups.
 *  3. For larger samples, use the normal distribution with corrections for ties and continuity.
 *
 * @param a any numbers except NaN; neither sample may be empty
 */
export function mannWhitney(a: readonly number[], b: readonly number[]): RankSum {
  assert(a.length > 0 && b.length > 0, "both samples must be non-empty");
  const groups = groupTies(a, b);
  const u = computeU(groups);
  const isExact = Math.max(a.length, b.length) <= EXACT_MAX;
  const [less, greater] = isExact
    ? computeExactTails(groups, a.length, b.length, u)
    : computeNormalTails(groups, a.length, b.length, u);
  return { u, less, greater, twoSided: Math.min(1, 2 * Math.min(less, greater)) };
}

/**
 * Returns the critical value of U without ties: the largest k for which P(U < k) <= `tail`, or 0 if
 * there is none. A confidence interval excludes k pairwise differences at each end.
 */
function findCriticalU(sizeA: number, sizeB: number, tail: number): number {
  if (Math.max(sizeA, sizeB) > EXACT_MAX) {
    const { mean, deviation } = computeNormalApproximation([], sizeA, sizeB);
    let pairs = Math.floor(mean);
    while (pairs > 0 && normalCdf((pairs - 0.5 - mean) / deviation) > tail) pairs--;
    return pairs;
  }
  const distribution = getUntiedDistribution(sizeA, sizeB);
  let below = distribution[0]!;
  let pairs = 0;
  while (below <= tail) below += distribution[++pairs]!;
  return pairs;
}

/**
 * Returns the lowest possible two-sided p for these sample sizes, which occurs when the samples do
 * not overlap.
 */
export function computeLowestP(sizeA: number, sizeB: number): number {
  let ways = 1;
  for (let i = 1; i <= sizeA; i++) ways *= (sizeB + i) / i;
  return Math.min(1, 2 / ways);
}

/** A group of equal values, with their number in each sample. */
interface TieGroup {
  readonly inA: number;
  readonly inB: number;
}

/** Groups of equal values in ascending order. */
function groupTies(a: readonly number[], b: readonly number[]): TieGroup[] {
  const counts = new Map<number, { inA: number; inB: number }>();
  const getGroup = (value: number) => {
    return counts.getOrInsert(value, { inA: 0, inB: 0 });
  };
  for (const value of a) getGroup(value).inA++;
  for (const value of b) getGroup(value).inB++;
  return [...counts].sort(([x], [y]) => x - y).map(([, group]) => group);
}

/** Computes U (step 1 of `mannWhitney`). */
function computeU(groups: readonly TieGroup[]): number {
  let u = 0;
  let belowInB = 0;
  for (const { inA, inB } of groups) {
    u += inA * (belowInB + inB / 2);
    belowInB += inB;
  }
  return u;
}

function computeExactTails(
  groups: readonly TieGroup[],
  sizeA: number,
  sizeB: number,
  u: number,
): [less: number, greater: number] {
  const sizes = groups.map(({ inA, inB }) => inA + inB);
  const hasTies = sizes.some((size) => size > 1);
  const distribution = hasTies
    ? computeUDistribution(sizes, sizeA, sizeB, 2)
    : getUntiedDistribution(sizeA, sizeB);
  const index = hasTies ? 2 * u : u;
  const sum = (from: number, to: number) =>
    distribution.subarray(from, to).reduce((probability, term) => probability + term, 0);
  // Each tail is summed directly, because computing it as 1 minus the other tail would lose small
  // values to rounding.
  return [Math.min(1, sum(0, index + 1)), Math.min(1, sum(index, distribution.length))];
}

const untiedDistributions = new Map<string, Float64Array>();

function getUntiedDistribution(sizeA: number, sizeB: number): Float64Array {
  const key = `${sizeA} ${sizeB}`;
  return untiedDistributions.getOrInsertComputed(key, () =>
    computeUDistribution(new Array(sizeA + sizeB).fill(1), sizeA, sizeB, 1),
  );
}

/**
 * Computes the exact distribution (step 2 of `mannWhitney`): the probabilities that `steps` * U is
 * 0, 1, 2, ...
 *
 * @param sizes the sizes of the groups of equal values, in ascending order of value
 * @param steps array slots per unit of U: 2 with ties, otherwise 1
 */
function computeUDistribution(
  sizes: readonly number[],
  sizeA: number,
  sizeB: number,
  steps: 1 | 2,
): Float64Array {
  const width = steps * sizeA * sizeB + 1;
  // ways[k][v] is the number of partitions so far with k values in the first sample and `steps` * U
  // = v.
  let ways = createCountTable(sizeA, width);
  ways[0]![0] = 1;
  let assigned = 0;
  for (const size of sizes) {
    const next = createCountTable(sizeA, width);
    for (let inA = Math.max(0, assigned - sizeB); inA <= Math.min(sizeA, assigned); inA++) {
      const inB = assigned - inA;
      const highest = steps * inA * inB;
      const from = ways[inA]!;
      let choices = 1;
      for (let taken = 0; taken <= size && inA + taken <= sizeA; taken++) {
        const remaining = size - taken;
        if (inB + remaining <= sizeB) {
          const gain = steps * taken * (inB + remaining / 2);
          const to = next[inA + taken]!;
          for (let v = 0; v <= highest; v++) to[v + gain]! += choices * from[v]!;
        }
        choices *= remaining / (taken + 1);
      }
    }
    ways = next;
    assigned += size;
  }
  const counts = ways[sizeA]!;
  const total = counts.reduce((sum, count) => sum + count, 0);
  return counts.map((count) => count / total);
}

function createCountTable(sizeA: number, width: number): Float64Array[] {
  return Array.from({ length: sizeA + 1 }, () => new Float64Array(width));
}

/** Approximates both tails with the normal distribution (step 3 of `mannWhitney`). */
function computeNormalTails(
  groups: readonly TieGroup[],
  sizeA: number,
  sizeB: number,
  u: number,
): [less: number, greater: number] {
  const sizes = groups.map(({ inA, inB }) => inA + inB);
  const { mean, deviation } = computeNormalApproximation(sizes, sizeA, sizeB);
  if (deviation === 0) return [1, 1];
  return [normalCdf((u + 0.5 - mean) / deviation), normalCdf(-(u - 0.5 - mean) / deviation)];
}

function computeNormalApproximation(
  sizes: readonly number[],
  sizeA: number,
  sizeB: number,
): { mean: number; deviation: number } {
  const total = sizeA + sizeB;
  const ties = sizes.reduce((sum, size) => sum + size ** 3 - size, 0);
  const variance = ((sizeA * sizeB) / 12) * (total + 1 - ties / (total * (total - 1)));
  return { mean: (sizeA * sizeB) / 2, deviation: Math.sqrt(variance) };
}

/**
 * The signed-rank test (Wilcoxon, Biometrics Bulletin 1, 1945) for paired values. It ignores
 * influences that affect both values of a pair alike. Returns the two-sided p.
 *
 * Steps:
 *  1. Rank the logarithms of the ratios by absolute value; ties get their average rank. Pairs
 *     without a difference are excluded.
 *  2. W is the sum of the ranks of positive logarithms. Under the null hypothesis both signs are
 *     equally likely, so its distribution is found by counting all combinations, rank by rank.
 *  3. The estimate is the median of the means of all pairs of these logarithms, including each with
 *     itself (Hodges and Lehmann, 1963). The interval excludes k of these means at each end, where
 *     k is the critical value of W for half the allowed error. See `computePairedShift`.
 *
 * @param ratios must be positive
 */
export function signedRank(ratios: readonly number[]): number {
  const logs = ratios.map(Math.log).filter((log) => log !== 0);
  if (logs.length === 0) return 1;
  const sizes = logs.map(Math.abs).sort((a, b) => a - b);
  // Ranks are doubled so that the average ranks of ties are integers.
  const getRank = (size: number) => sizes.indexOf(size) + sizes.lastIndexOf(size) + 2;
  const distribution = computeSignedRankDistribution(sizes.map(getRank));
  const above = logs.reduce((sum, log) => sum + (log > 0 ? getRank(log) : 0), 0);
  // The distribution is symmetric, so both tails can be summed from the lower end.
  const smallerSum = Math.min(above, distribution.length - 1 - above);
  const tail = distribution
    .subarray(0, smallerSum + 1)
    .reduce((sum, probability) => sum + probability, 0);
  return Math.min(1, 2 * tail);
}

/**
 * Estimates the ratio of head to base from paired runs, with its confidence interval.
 *
 * @param error the total error probability of both ends of the interval
 */
export function computePairedShift(ratios: readonly number[], error: number): Shift {
  const logs = ratios.map(Math.log);
  const means = logs.flatMap((a, i) => logs.slice(i).map((b) => (a + b) / 2));
  means.sort((a, b) => a - b);
  const middle = means.length >> 1;
  const upper = means[middle]!;
  const median = means.length % 2 === 1 ? upper : (upper + means[middle - 1]!) / 2;
  const distribution = computeSignedRankDistribution(logs.map((_, i) => i + 1));
  let trimmed = 0;
  for (let below = distribution[0]!; below <= error / 2; below += distribution[++trimmed]!);
  const low = means[trimmed - 1];
  const high = means[means.length - trimmed];
  const interval = trimmed === 0 ? undefined : ([Math.exp(low!), Math.exp(high!)] as const);
  return { ratio: Math.exp(median), interval };
}

/**
 * Returns the lowest possible two-sided p for this many pairs, which occurs when all differences
 * have the same sign.
 */
export function computeLowestPairedP(pairs: number): number {
  return Math.min(1, 2 ** (1 - pairs));
}

/**
 * Returns the probabilities of the rank sums 0, 1, 2, ... when each rank is included with
 * probability 1/2.
 */
function computeSignedRankDistribution(ranks: readonly number[]): Float64Array {
  const distribution = new Float64Array(ranks.reduce((sum, rank) => sum + rank, 0) + 1);
  distribution[0] = 1;
  let highest = 0;
  for (const rank of ranks) {
    highest += rank;
    for (let sum = highest; sum >= 0; sum--) {
      distribution[sum] = (distribution[sum]! + (sum >= rank ? distribution[sum - rank]! : 0)) / 2;
    }
  }
  return distribution;
}

export interface Shift {
  /** Head / base; 1 is no change. */
  readonly ratio: number;
  /** Undefined when there are too few values for such an interval. */
  readonly interval: readonly [low: number, high: number] | undefined;
}

/**
 * Estimates the ratio between two samples with the estimator of Hodges and Lehmann (Annals of
 * Mathematical Statistics 34, 1963), with the interval that corresponds to the test of Mann and
 * Whitney.
 *
 * Steps:
 *  1. Compute the ratio of every head value to every base value.
 *  2. The estimate is the median of these ratios.
 *  3. The interval excludes k ratios at each end, where k is the critical value of U for half the
 *     allowed error. If the exact test finds a change at that error, the interval therefore
 *     excludes 1.
 *
 * @param base positive values, like `head`; neither sample may be empty
 * @param error the total error probability of both ends: 0.05 for a 95 % interval
 */
export function computeUnpairedShift(
  base: readonly number[],
  head: readonly number[],
  error: number,
): Shift {
  const ratios = new Float64Array(base.length * head.length);
  let index = 0;
  for (const after of head) for (const before of base) ratios[index++] = after / before;
  ratios.sort();
  const middle = ratios.length >> 1;
  const upper = ratios[middle]!;
  // The geometric mean gives the same result whichever side is called base.
  const ratio = ratios.length % 2 === 1 ? upper : Math.sqrt(upper * ratios[middle - 1]!);
  const trimmed = findCriticalU(base.length, head.length, error / 2);
  const interval =
    trimmed === 0 ? undefined : ([ratios[trimmed - 1]!, ratios[ratios.length - trimmed]!] as const);
  return { ratio, interval };
}

/**
 * Adjusts p values for multiple tests (S. Holm, Scandinavian Journal of Statistics 6, 1979): the
 * lowest p is multiplied by the number of tests, the next by one less, and so on. The probability
 * of any false alarm is then that of a single test.
 *
 * Returns the adjusted values, 0 to 1, in the given order.
 */
export function adjustHolm(pValues: readonly number[]): number[] {
  const order = pValues.map((_, index) => index).sort((a, b) => pValues[a]! - pValues[b]!);
  const adjusted = new Array<number>(pValues.length);
  let highest = 0;
  order.forEach((index, rank) => {
    highest = Math.max(highest, Math.min(1, (pValues.length - rank) * pValues[index]!));
    adjusted[index] = highest;
  });
  return adjusted;
}
