// Counts how often a generator draws each item, for `ringbench generate` and for tests of the
// distributions.

import { checkInteger, WorkloadError } from "../errors.ts";
import { describeUnknownName } from "../nearest.ts";
import { Random } from "../random.ts";
import {
  Exponential,
  Hotspot,
  type IntegerGenerator,
  Latest,
  type RankGenerator,
  Sequential,
  Uniform,
} from "./generators.ts";
import { Scrambled, TrueZipf, YCSB_THETA, Zipfian, ZipfianShape } from "./zipfian.ts";

export const DISTRIBUTIONS = [
  "uniform",
  "zipfian",
  "scrambled",
  "latest",
  "hotspot",
  "exponential",
  "sequential",
] as const;
type Distribution = (typeof DISTRIBUTIONS)[number];

/** Limits the size of the array that `countDraws` returns. */
const DRAW_ITEMS_MAX = 100_000_000;

export interface DrawOptions {
  /** One of DISTRIBUTIONS. */
  readonly distribution: string;
  /** Size of the range, 1 to 100,000,000 inclusive. */
  readonly items: number;
  /** The number of draws, at least 0. */
  readonly count: number;
  /** Integer from 0 to 2^53 - 1. */
  readonly seed: number;
  /**
   * The exponent for zipfian, scrambled and latest. Must be above 0; default 0.99. Values of 1 or
   * more use the exact Zipf distribution.
   */
  readonly theta?: number;
}

/**
 * Counts how often each item 0 .. items-1 is drawn.
 * - `zipfian`: item 0 is the hottest.
 * - `latest`: item items-1 is the hottest, and item 0 is never drawn.
 * - `hotspot`: 80 % of the draws hit the first 20 % of the items.
 * - `exponential`: 95 % of the draws hit the first 6/7 of the items. An extra element at the end
 *   counts the draws beyond items-1.
 *
 * Throws WORKLOAD_UNKNOWN for an unknown distribution, and WORKLOAD_VALUE for a number out of
 * range.
 */
export function countDraws(options: DrawOptions): number[] {
  const { distribution, items, count, seed } = options;
  if (!(DISTRIBUTIONS as readonly string[]).includes(distribution)) {
    const message = describeUnknownName("distribution", distribution, DISTRIBUTIONS);
    throw new WorkloadError("WORKLOAD_UNKNOWN", message);
  }
  checkInteger("items", items, 1, DRAW_ITEMS_MAX);
  checkInteger("count", count, 0, Number.MAX_SAFE_INTEGER);
  checkInteger("seed", seed, 0, Number.MAX_SAFE_INTEGER);
  const theta = checkTheta(distribution, options.theta);
  const generator = createGenerator(distribution as Distribution, items, new Random(seed), theta);
  const cells = distribution === "exponential" ? items + 1 : items;
  const counts = new Float64Array(cells);
  for (let i = 0; i < count; i++) {
    const cell = Math.min(generator.next(), cells - 1);
    counts[cell] = counts[cell]! + 1;
  }
  return Array.from(counts);
}

function createGenerator(
  distribution: Distribution,
  items: number,
  random: Random,
  theta: number,
): IntegerGenerator {
  switch (distribution) {
    case "uniform":
      return new Uniform(random, 0, items - 1);
    case "zipfian":
      return createRankGenerator(random, items, theta);
    case "scrambled":
      return new Scrambled(random, 0, items, theta);
    case "latest":
      return new Latest({ lastValue: items - 1 }, createRankGenerator(random, items - 1, theta));
    case "hotspot":
      return new Hotspot(random, { min: 0, items, dataFraction: 0.2, operationFraction: 0.8 });
    case "exponential":
      return new Exponential(random, 95, items * 0.8571428571);
    case "sequential":
      return new Sequential(0, items - 1);
  }
}

/** Uses YCSB's Zipfian approximation if theta < 1, and the exact Zipf distribution otherwise. */
function createRankGenerator(
  random: Random,
  items: number,
  theta: number,
): IntegerGenerator & RankGenerator {
  return theta < 1
    ? new Zipfian(random, new ZipfianShape(items, theta))
    : new TrueZipf(random, Math.max(1, items), theta);
}

function checkTheta(distribution: string, theta: number | undefined): number {
  if (theta === undefined) return YCSB_THETA;
  if (!["zipfian", "scrambled", "latest"].includes(distribution)) {
    throw new WorkloadError("WORKLOAD_VALUE", `theta has no effect with ${distribution}`);
  }
  if (theta > 0 && Number.isFinite(theta)) return theta;
  throw new WorkloadError("WORKLOAD_VALUE", `theta must be greater than 0, got ${theta}`);
}
