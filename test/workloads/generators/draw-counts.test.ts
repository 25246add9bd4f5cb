// Compares each generator with its exact distribution, using a chi-square test over two million
// draws with a fixed seed.

import { describe, expect, test } from "vitest";
import { countDraws, DISTRIBUTIONS } from "../../../workloads/generators/draw-counts.ts";
import { computeChiSquarePValue } from "./chi-square.ts";
import {
  computeExponentialDistribution,
  computeHotspotDistribution,
  computeScrambledDistribution,
  computeYcsbZipfianDistribution,
  computeZipfDistribution,
  naiveZeta,
} from "./exact-distributions.ts";

const ITEMS = 1000;
const DRAWS = 2_000_000;
const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? [1, 2, 3] : [1];

/** The significance level: a correct generator fails for one seed in 10,000. */
const ALPHA = 1e-4;

/** Several tests examine the same draws. */
const drawn = new Map<string, readonly number[]>();

function draw(distribution: string, seed: number, theta?: number): readonly number[] {
  const options = { distribution, items: ITEMS, count: DRAWS, seed };
  const key = `${distribution} ${seed} ${theta}`;
  if (!drawn.has(key)) {
    drawn.set(key, countDraws(theta === undefined ? options : { ...options, theta }));
  }
  return drawn.get(key)!;
}

function computeMean(counts: readonly number[]): number {
  return counts.reduce((sum, count, item) => sum + item * count, 0) / DRAWS;
}

const EXACT_DISTRIBUTIONS: Readonly<Record<string, () => number[]>> = {
  uniform: () => new Array<number>(ITEMS).fill(1 / ITEMS),
  zipfian: () => computeYcsbZipfianDistribution(ITEMS, 0.99),
  scrambled: () => computeScrambledDistribution(ITEMS),
  latest: () => [0, ...computeYcsbZipfianDistribution(ITEMS - 1, 0.99).reverse()],
  hotspot: () => computeHotspotDistribution(ITEMS),
  exponential: () => computeExponentialDistribution(ITEMS),
};

describe("generators follow their exact distributions", () => {
  test.each(Object.keys(EXACT_DISTRIBUTIONS))("%s", (distribution) => {
    const probabilities = EXACT_DISTRIBUTIONS[distribution]!();
    expect(probabilities.reduce((sum, probability) => sum + probability, 0)).toBeCloseTo(1, 9);
    for (const seed of SEEDS) {
      const p = computeChiSquarePValue(draw(distribution, seed), probabilities);
      expect(p, `${distribution}, seed ${seed}`).toBeGreaterThan(ALPHA);
    }
  });

  test("sequential cycles through the items", () => {
    expect(draw("sequential", 1)).toEqual(new Array(ITEMS).fill(DRAWS / ITEMS));
    const uneven = countDraws({ distribution: "sequential", items: 3, count: 7, seed: 1 });
    expect(uneven).toEqual([3, 2, 2]);
  });

  test.each([0.5, 0.8, 0.999])("zipfian with theta %f", (theta) => {
    const p = computeChiSquarePValue(
      draw("zipfian", 1, theta),
      computeYcsbZipfianDistribution(ITEMS, theta),
    );
    expect(p).toBeGreaterThan(ALPHA);
  });

  test.each([1, 1.2, 2, 3.5])("theta %f, for which the exact Zipf generator is used", (theta) => {
    const probabilities = computeZipfDistribution(ITEMS, theta);
    expect(computeChiSquarePValue(draw("zipfian", 1, theta), probabilities)).toBeGreaterThan(ALPHA);
    const latest = [0, ...computeZipfDistribution(ITEMS - 1, theta).reverse()];
    expect(computeChiSquarePValue(draw("latest", 1, theta), latest)).toBeGreaterThan(ALPHA);
  });
});

describe("the chi-square test detects wrong distributions", () => {
  test("YCSB's zipfian differs from exact Zipf: rank 2 is drawn 17 % too often", () => {
    const counts = draw("zipfian", 1);
    expect(computeChiSquarePValue(counts, computeZipfDistribution(ITEMS, 0.99))).toBeLessThan(
      1e-100,
    );
    const truth = computeZipfDistribution(ITEMS, 0.99)[2]!;
    expect(counts[2]! / DRAWS / truth).toBeGreaterThan(1.15);
    expect(counts[2]! / DRAWS / truth).toBeLessThan(1.19);
  });

  test("a uniform distribution differs from one whose halves are off by 2 %", () => {
    const tilted = Array.from({ length: ITEMS }, (_, i) => (i < ITEMS / 2 ? 1.02 : 0.98) / ITEMS);
    expect(computeChiSquarePValue(draw("uniform", 1), tilted)).toBeLessThan(1e-6);
  });

  test("a zipfian with theta 0.99 differs from one with theta 0.985", () => {
    expect(
      computeChiSquarePValue(draw("zipfian", 1), computeYcsbZipfianDistribution(ITEMS, 0.985)),
    ).toBeLessThan(1e-6);
  });
});

describe("generators match values published for YCSB", () => {
  test("zipfian: the first ranks and the mean", () => {
    const probabilities = computeYcsbZipfianDistribution(ITEMS, 0.99);
    const known = [0.129384, 0.065142, 0.05104, 0.036339, 0.028259, 0.023136, 0.019594, 0.016998];
    known.forEach((probability, rank) => {
      expect(probabilities[rank]).toBeCloseTo(probability, 5);
    });
    expect(Math.abs(computeMean(draw("zipfian", 1)) - 131.771)).toBeLessThan(0.6);
  });

  test("latest, hotspot and exponential: means and tails", () => {
    expect(Math.abs(computeMean(draw("latest", 1)) - 867.28)).toBeLessThan(0.6);
    expect(Math.abs(computeMean(draw("hotspot", 1)) - 199.46)).toBeLessThan(0.8);
    const exponential = draw("exponential", 1);
    const beyond = exponential[ITEMS]! / DRAWS;
    expect(Math.abs(beyond - 0.0303)).toBeLessThan(0.0005);
    const below857 = exponential.slice(0, 857).reduce((sum, count) => sum + count, 0);
    expect(Math.abs(below857 / DRAWS - 0.95008)).toBeLessThan(0.0008);
  });

  test("scrambled: the hottest item has probability 1/zeta, plus its part of the tail", () => {
    const counts = draw("scrambled", 1);
    const hottest = Math.max(...counts) / DRAWS;
    expect(hottest).toBeGreaterThan(1 / 26.469);
    expect(hottest).toBeLessThan(1 / 26.469 + 0.0015);
    expect(counts.every((count) => count > 0)).toBe(true);
  });
});

describe("arguments", () => {
  test("the counts are determined by the seed", () => {
    for (const distribution of DISTRIBUTIONS) {
      const options = { distribution, items: 50, count: 2000, seed: 7 };
      expect(countDraws(options)).toEqual(countDraws(options));
      if (distribution === "sequential") continue;
      expect(countDraws({ ...options, seed: 8 })).not.toEqual(countDraws(options));
    }
  });

  test("draws stay in range for 1 to 5 items", () => {
    for (const distribution of DISTRIBUTIONS) {
      for (const items of [1, 2, 3, 4, 5]) {
        const counts = countDraws({ distribution, items, count: 500, seed: 1 });
        expect(counts).toHaveLength(distribution === "exponential" ? items + 1 : items);
        expect(counts.reduce((sum, count) => sum + count, 0)).toBe(500);
      }
    }
  });

  test("invalid options are rejected with a message that names them", () => {
    const good = { distribution: "uniform", items: 10, count: 10, seed: 1 };
    expect(() => countDraws({ ...good, distribution: "zipfan" })).toThrow(
      'unknown distribution "zipfan"; did you mean "zipfian"?',
    );
    expect(() => countDraws({ ...good, items: 0 })).toThrow("items must be");
    expect(() => countDraws({ ...good, count: -1 })).toThrow("count must be");
    expect(() => countDraws({ ...good, seed: 1.5 })).toThrow("seed must be");
    expect(() => countDraws({ ...good, theta: 0.5 })).toThrow("theta has no effect with uniform");
    expect(() => countDraws({ ...good, distribution: "zipfian", theta: 0 })).toThrow("theta");
  });

  test("the reference implementation of zeta matches the published value", () => {
    expect(naiveZeta(1000, 0.99)).toBeCloseTo(7.728953217284729, 12);
  });
});
