// The exact distributions of the generators, derived analytically from YCSB's algorithms and
// independent of the code under test. Each function returns the probability of every item.

import { hashBigInt } from "../ycsb/big-fnv.ts";

/** Computes zeta(n, theta) by direct summation. */
export function naiveZeta(n: number, theta: number): number {
  let sum = 0;
  for (let i = 1; i <= n; i++) sum += 1 / i ** theta;
  return sum;
}

/**
 * YCSB's Zipfian distribution. Rank 0 has probability 1/zeta and rank 1 has 0.5^theta/zeta. Later
 * ranks follow from inverting the generator's power formula.
 */
export function computeYcsbZipfianDistribution(
  n: number,
  theta: number,
  ranks = n,
  zetan = naiveZeta(n, theta),
): number[] {
  const eta = (1 - (2 / n) ** (1 - theta)) / (1 - naiveZeta(2, theta) / zetan);
  const cdf = (x: number) => 1 - (1 - (x / n) ** (1 - theta)) / eta;
  const probabilities = [1 / zetan, 0.5 ** theta / zetan];
  for (let k = 2; k < ranks; k++) probabilities.push(cdf(k + 1) - cdf(k));
  return probabilities;
}

/** The exact Zipf distribution. */
export function computeZipfDistribution(n: number, theta: number): number[] {
  const zetan = naiveZeta(n, theta);
  return Array.from({ length: n }, (_, k) => (k + 1) ** -theta / zetan);
}

/**
 * YCSB's scrambled Zipfian distribution. The first ranks are hashed to their items one by one, and
 * the remaining probability is spread evenly.
 */
export function computeScrambledDistribution(n: number): number[] {
  const ranks = 300_000;
  const head = computeYcsbZipfianDistribution(10_000_000_001, 0.99, ranks, 26.46902820178302);
  const rest = 1 - head.reduce((sum, probability) => sum + probability, 0);
  const probabilities = new Array<number>(n).fill(rest / n);
  for (let rank = 0; rank < ranks; rank++) {
    const item = Number(hashBigInt(BigInt(rank)) % BigInt(n));
    probabilities[item] = probabilities[item]! + head[rank]!;
  }
  return probabilities;
}

/** The first 20 % of the items share 80 % of the probability; the others share the rest. */
export function computeHotspotDistribution(n: number): number[] {
  const hot = Math.floor(n * 0.2);
  return Array.from({ length: n }, (_, k) => (k < hot ? 0.8 / hot : 0.2 / (n - hot)));
}

/**
 * The integer part of an exponential variable that is below n * 0.8571428571 with probability 95 %.
 * The last cell covers all values from n up.
 */
export function computeExponentialDistribution(n: number): number[] {
  const gamma = -Math.log(1 - 0.95) / (n * 0.8571428571);
  const probabilities = Array.from(
    { length: n },
    (_, k) => Math.exp(-gamma * k) - Math.exp(-gamma * (k + 1)),
  );
  return [...probabilities, Math.exp(-gamma * n)];
}
