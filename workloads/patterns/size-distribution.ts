// Distributions of key and value sizes, written as the text of a property.
//
//   1000                          always this many bytes
//   uniform:MIN,MAX               sizes from MIN to MAX with equal probability
//   zipfian:MIN,MAX               YCSB's Zipfian, theta 0.99; MIN is the most frequent
//   lognormal:MEDIAN,SIGMA        the logarithm is normal, with this standard deviation
//   pareto:SIGMA,K                generalized Pareto, location 0
//   boundedpareto:ALPHA,MIN,MAX   density ~ x^(-ALPHA - 1) between MIN and MAX
//   extreme:MU,SIGMA,K            generalized extreme value distribution
//   histogram:BYTES=WEIGHT,...    these sizes, in proportion to their weights
//
// A distribution is stored as a table of its quantiles at (i + 0.5) / n, from which clients draw at
// random. So all distributions cost the same, and extreme outliers of the tail are cut off.
//
// See Atikoglu, Xu, Frachtenberg, Jiang and Paleczny, "Workload Analysis of a Large-Scale Key-Value
// Store", SIGMETRICS 2012, section 5, for Facebook's general-purpose Memcached pool (ETC): keys
// extreme:30.7984,8.20449,0.078688 and values pareto:214.476,0.348238.

import { WorkloadError } from "../errors.ts";
import { YCSB_THETA, ZipfianShape } from "../generators/zipfian.ts";
import { describeUnknownName, quoteInput } from "../nearest.ts";

/** Number of entries in a table of sizes; a power of two. */
export const SIZE_COUNT = 16_384;

/** Quantile function: returns the size at the quantile u, 0 < u < 1. */
type Quantile = (u: number) => number;

interface Distribution {
  readonly parameters: readonly string[];
  /** Returns undefined for invalid parameters. */
  make(...numbers: number[]): Quantile | undefined;
}

const DISTRIBUTIONS: Readonly<Record<string, Distribution>> = {
  constant: { parameters: ["BYTES"], make: (bytes) => () => bytes! },
  uniform: {
    parameters: ["MIN", "MAX"],
    make: (min, max) =>
      min! <= max! ? (u) => min! + Math.floor(u * (max! - min! + 1)) : undefined,
  },
  zipfian: { parameters: ["MIN", "MAX"], make: (min, max) => createZipfianQuantile(min!, max!) },
  lognormal: {
    parameters: ["MEDIAN", "SIGMA"],
    make: (median, sigma) => (u) => median! * Math.exp(sigma! * computeNormalQuantile(u)),
  },
  pareto: {
    parameters: ["SIGMA", "K"],
    make: (sigma, k) => (k! > 0 ? (u) => (sigma! * ((1 - u) ** -k! - 1)) / k! : undefined),
  },
  boundedpareto: {
    parameters: ["ALPHA", "MIN", "MAX"],
    make: (alpha, min, max) =>
      alpha! > 0 && min! > 0 && min! <= max!
        ? (u) => min! * (1 - u * (1 - (min! / max!) ** alpha!)) ** (-1 / alpha!)
        : undefined,
  },
  extreme: {
    parameters: ["MU", "SIGMA", "K"],
    make: (mu, sigma, k) =>
      k! > 0 ? (u) => mu! + (sigma! * ((-Math.log(u)) ** -k! - 1)) / k! : undefined,
  },
};

/**
 * `SIZE_COUNT` equally likely sizes in ascending order, clamped to `min` .. `max`.
 *
 * Throws WORKLOAD_PROPERTY_VALUE for an invalid text.
 */
export function createSizeTable(
  property: string,
  text: string,
  min: number,
  max: number,
): Float64Array {
  const quantile = parseDistribution(property, text);
  return Float64Array.from({ length: SIZE_COUNT }, (_, i) => {
    const size = Math.round(quantile((i + 0.5) / SIZE_COUNT));
    return Math.min(max, Math.max(min, size));
  });
}

function parseDistribution(property: string, text: string): Quantile {
  const createError = (problem: string) =>
    new WorkloadError("WORKLOAD_PROPERTY_VALUE", `property ${property}: ${problem}`, property);
  const colon = text.indexOf(":");
  const name = colon < 0 ? "constant" : text.slice(0, colon);
  const values = text.slice(colon + 1).split(",");
  if (name === "histogram") {
    const quantile = createHistogramQuantile(values);
    if (quantile !== undefined) return quantile;
    throw createError(`${quoteInput(text)} is not of the form histogram:BYTES=WEIGHT,...`);
  }
  const names = [...Object.keys(DISTRIBUTIONS), "histogram"];
  if (!Object.hasOwn(DISTRIBUTIONS, name))
    throw createError(describeUnknownName("size distribution", name, names));
  const distribution = DISTRIBUTIONS[name]!;
  const numbers = values.map(parseNumber);
  const fits =
    numbers.length === distribution.parameters.length && numbers.every((each) => each >= 0);
  const quantile = fits ? distribution.make(...numbers) : undefined;
  if (quantile !== undefined) return quantile;
  throw createError(
    `${quoteInput(text)} is not valid for ${name}:${distribution.parameters.join(",")}`,
  );
}

/** Parses a non-negative number; returns NaN for anything else. */
function parseNumber(text: string): number {
  return /^(\d+\.?\d*|\.\d+)$/.test(text.trim()) ? Number(text) : Number.NaN;
}

function createZipfianQuantile(min: number, max: number): Quantile | undefined {
  if (!(min <= max)) return undefined;
  const shape = new ZipfianShape(Math.floor(max - min) + 1, YCSB_THETA);
  return (u) => min + shape.rankAt(u, shape.items);
}

function createHistogramQuantile(entries: readonly string[]): Quantile | undefined {
  const bars = entries.map((entry) => entry.split("=").map(parseNumber));
  const isWellFormed = bars.every((bar) => bar.length === 2 && bar.every((each) => each >= 0));
  const sum = bars.reduce((total, bar) => total + bar[1]!, 0);
  if (!isWellFormed || !(sum > 0)) return undefined;
  bars.sort((a, b) => a[0]! - b[0]!);
  return (u) => {
    let rest = u * sum;
    const found = bars.find(([, weight]) => {
      rest -= weight!;
      return rest < 0;
    });
    return (found ?? bars.at(-1)!)[0]!;
  };
}

/**
 * The standard normal quantile, to about 0.005: S. Winitzki, "A handy approximation for the error
 * function and its inverse", 2008.
 */
function computeNormalQuantile(u: number): number {
  const a = 0.147;
  const x = 2 * u - 1;
  const log = Math.log(1 - x * x);
  const half = 2 / (Math.PI * a) + log / 2;
  return Math.sign(x) * Math.SQRT2 * Math.sqrt(Math.sqrt(half * half - log / a) - half);
}
