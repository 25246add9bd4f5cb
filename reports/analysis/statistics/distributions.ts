// The probability distributions that comparisons and the gate's tests use: normal and Student's t.

const HALF_LOG_TWO_PI = Math.log(2 * Math.PI) / 2;

/**
 * Probability that a standard normal variable is below `z`: the series of Marsaglia (Journal of
 * Statistical Software 11/4, 2004), accurate to about 15 decimals.
 */
export function normalCdf(z: number): number {
  if (z < -8) return 0;
  if (z > 8) return 1;
  let sum = z;
  let term = z;
  for (let i = 3; sum + term !== sum; i += 2) {
    term *= (z * z) / i;
    sum += term;
  }
  return 0.5 + sum * Math.exp(-0.5 * z * z - HALF_LOG_TWO_PI);
}

/** Resolution of the sums; smaller probabilities are indistinguishable. */
const P_MIN = 1e-15;

/**
 * Two-sided p of a t statistic: the finite sums for integer degrees of freedom of Abramowitz and
 * Stegun, Handbook of Mathematical Functions, 26.7.3 and 26.7.4.
 */
export function twoSidedP(t: number, degreesOfFreedom: number): number {
  const angle = Math.atan(Math.abs(t) / Math.sqrt(degreesOfFreedom));
  const cosine = Math.cos(angle);
  const isOdd = degreesOfFreedom % 2 === 1;
  let term = isOdd ? cosine : 1;
  let sum = degreesOfFreedom === 1 ? 0 : term;
  for (let k = isOdd ? 2 : 1; k <= degreesOfFreedom - 3; k += 2) {
    term *= (k / (k + 1)) * cosine * cosine;
    sum += term;
  }
  const within = isOdd ? (angle + Math.sin(angle) * sum) * (2 / Math.PI) : Math.sin(angle) * sum;
  return Math.max(P_MIN, 1 - within);
}

/** Returns the two-sided critical value of t: the value that |t| exceeds with this probability. */
export function quantileOfT(probability: number, degreesOfFreedom: number): number {
  return findQuantile(probability, degreesOfFreedom, (t) => twoSidedP(t, degreesOfFreedom));
}

/** Returns the two-sided critical value of the standard normal distribution: 1.96 for 0.05. */
export function quantileOfNormal(probability: number): number {
  return findQuantile(probability, Number.POSITIVE_INFINITY, (z) => 2 * normalCdf(-z));
}

/**
 * Caches quantiles, because a ranking needs the same ones for each pair and a bisection takes 60
 * steps. The maps are nested, by probability and then degrees of freedom, because building a
 * combined string key is slow.
 */
const quantiles = new Map<number, Map<number, number>>();

function findQuantile(
  probability: number,
  degreesOfFreedom: number,
  computeP: (value: number) => number,
): number {
  let cache = quantiles.get(probability);
  if (cache === undefined) {
    cache = new Map();
    quantiles.set(probability, cache);
  }
  let quantile = cache.get(degreesOfFreedom);
  if (quantile === undefined) {
    quantile = bisectQuantile(probability, computeP);
    cache.set(degreesOfFreedom, quantile);
  }
  return quantile;
}

function bisectQuantile(probability: number, computeP: (value: number) => number): number {
  let low = 0;
  let high = 1;
  while (computeP(high) > probability) high *= 2;
  for (let step = 0; step < 60; step++) {
    const middle = (low + high) / 2;
    if (computeP(middle) > probability) low = middle;
    else high = middle;
  }
  return high;
}
