// Covers what the tests of `countDraws` cannot: growing ranges, lower bounds, large sizes, and the
// generators that `countDraws` does not offer.

import { describe, expect, test } from "vitest";
import {
  Discrete,
  HistogramGenerator,
  Latest,
  parseHistogram,
} from "../../../workloads/generators/generators.ts";
import { Permutation } from "../../../workloads/generators/scatter.ts";
import {
  Scrambled,
  TrueZipf,
  Zipfian,
  ZipfianShape,
} from "../../../workloads/generators/zipfian.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";
import { computeChiSquarePValue } from "./chi-square.ts";
import { computeZipfDistribution, naiveZeta } from "./exact-distributions.ts";

const ALPHA = 1e-4;

function countOutcomes(cells: number, draws: number, next: () => number): number[] {
  const counts = new Array<number>(cells).fill(0);
  for (let i = 0; i < draws; i++) {
    const cell = next();
    counts[cell] = counts[cell]! + 1;
  }
  return counts;
}

describe("Zipfian", () => {
  test("stays within its bounds, both inclusive", () => {
    const zipfian = new Zipfian(new Random(1), new ZipfianShape(6, 0.99), 5);
    const seen = new Set<number>();
    for (let i = 0; i < 10_000; i++) seen.add(zipfian.next());
    expect([...seen].sort((a, b) => a - b)).toEqual([5, 6, 7, 8, 9, 10]);
  });

  test("stays within a range that starts small and grows", () => {
    for (const start of [0, 1, 2, 3]) {
      const zipfian = new Zipfian(new Random(start + 1), new ZipfianShape(start, 0.99));
      for (let count = 1; count < 3000; count++) {
        const rank = zipfian.nextRank(count);
        expect(rank >= 0 && rank < count, `rank ${rank} of ${count}`).toBe(true);
      }
    }
  });
});

describe("TrueZipf", () => {
  test.each([0.2, 0.99, 1, 1.5, 5])(
    "follows the exact Zipf distribution with exponent %f",
    (theta) => {
      const zipf = new TrueZipf(new Random(3), 200, theta);
      const counts = countOutcomes(200, 500_000, () => zipf.next());
      expect(computeChiSquarePValue(counts, computeZipfDistribution(200, theta))).toBeGreaterThan(
        ALPHA,
      );
    },
  );

  test("adapts its distribution when the item count changes", () => {
    const zipf = new TrueZipf(new Random(4), 10, 1.1);
    const counts = countOutcomes(300, 500_000, () => zipf.nextRank(300));
    expect(computeChiSquarePValue(counts, computeZipfDistribution(300, 1.1))).toBeGreaterThan(
      ALPHA,
    );
  });

  test("handles 2^50 items without precomputation, and stays in range", () => {
    const zipf = new TrueZipf(new Random(5), 2 ** 50, 0.5);
    let max = 0;
    for (let i = 0; i < 10_000; i++) max = Math.max(max, zipf.next());
    expect(max).toBeLessThan(2 ** 50);
    expect(max).toBeGreaterThan(2 ** 49);
  });

  test("rejects an exponent of 0", () => {
    expect(() => new TrueZipf(new Random(1), 10, 0)).toThrow(RangeError);
  });
});

describe("Scrambled", () => {
  test("has the same hottest items as YCSB, which uses 1001 items for 1000 records", () => {
    const scrambled = new Scrambled(new Random(6), 0, 1001, 0.99);
    const counts = countOutcomes(1001, 1_000_000, () => scrambled.next());
    const order = counts.map((_, item) => item).sort((a, b) => counts[b]! - counts[a]!);
    expect(order.slice(0, 8)).toEqual([144, 610, 213, 679, 10, 545, 942, 476]);
    // These frequencies were measured over ten million draws of YCSB's own generator.
    expect(counts[144]! / 1e6).toBeCloseTo(0.03857, 2.9);
    expect(counts[610]! / 1e6).toBeCloseTo(0.01997, 2.9);
    expect(counts[213]! / 1e6).toBeCloseTo(0.01608, 2.9);
    expect(counts.every((count) => count > 0)).toBe(true);
    const mean = counts.reduce((sum, count, item) => sum + count * item, 0) / 1e6;
    expect(Math.abs(mean - 484.87)).toBeLessThan(1);
  });

  test("supports other exponents, and is more skewed for a larger one", () => {
    const hottest = (theta: number) => {
      const scrambled = new Scrambled(new Random(7), 0, 100, theta);
      return Math.max(...countOutcomes(100, 50_000, () => scrambled.next())) / 50_000;
    };
    expect(hottest(0.5)).toBeLessThan(hottest(0.99));
    expect(hottest(0.99)).toBeLessThan(hottest(1.3));
  });
});

describe("Latest", () => {
  test("follows the last inserted key, and draws key 0 only if it is the only key", () => {
    const basis = { lastValue: 0 };
    const latest = new Latest(basis, new Zipfian(new Random(8), new ZipfianShape(0, 0.99)));
    expect(latest.next()).toBe(0);
    for (basis.lastValue = 1; basis.lastValue < 2000; basis.lastValue++) {
      const key = latest.next();
      expect(key >= 1 && key <= basis.lastValue).toBe(true);
    }
  });
});

describe("Discrete", () => {
  test("draws in proportion to the weights, and never an entry of weight 0", () => {
    const entries = [
      { value: 0, weight: 3 },
      { value: 1, weight: 0 },
      { value: 2, weight: 1 },
    ];
    const discrete = new Discrete(new Random(9), entries);
    const counts = countOutcomes(3, 400_000, () => discrete.next());
    expect(computeChiSquarePValue(counts, [0.75, 0, 0.25])).toBeGreaterThan(ALPHA);
    expect(() => new Discrete(new Random(1), [{ value: 0, weight: 0 }])).toThrow(RangeError);
  });
});

describe("HistogramGenerator", () => {
  const text = "BlockSize\t10\n0\t2\n1\t3\n2\t5\n";

  test("reproduces YCSB's distribution, including its two off-by-one quirks", () => {
    const table = parseHistogram(text);
    expect(table).toEqual({ blockSize: 10, counts: [2, 3, 5] });
    expect(parseHistogram(`${text.replaceAll("\n", "  \r\n")} \n\n`)).toEqual(table);
    const histogram = new HistogramGenerator(new Random(10), table);
    const counts = countOutcomes(31, 400_000, () => histogram.next());
    // Draws 0..2 select bucket 0 and draws 3..5 bucket 1. The remaining draws select the last
    // bucket, for which YCSB returns the same value as for bucket 1.
    const probabilities = new Array<number>(31).fill(0);
    probabilities[10] = 0.3;
    probabilities[20] = 0.3 + 0.4;
    expect(computeChiSquarePValue(counts, probabilities)).toBeGreaterThan(ALPHA);
    expect(histogram.max).toBe(20);
  });

  test.each([
    ["", "line 1"],
    ["Blocksize\t1\n0\t1", "line 1"],
    ["BlockSize\tx\n0\t1", "line 1"],
    ["BlockSize\t1\n1\t1", "line 2"],
    ["BlockSize\t1\n0\t1\n1\t-1", "line 3"],
    ["BlockSize\t1\n0\t0", "at least one count must be greater than 0"],
  ])("rejects %j", (malformed, message) => {
    expect(() => parseHistogram(malformed)).toThrow(message);
  });

  test("fuzzed input is either rejected or yields lengths in range", () => {
    fuzz({
      samples: [Buffer.from(text)],
      rejectionCodes: ["WORKLOAD_PROPERTY_VALUE"],
      accepts(input) {
        const histogram = new HistogramGenerator(
          new Random(1),
          parseHistogram(Buffer.from(input).toString()),
        );
        const length = histogram.next();
        return Number.isSafeInteger(length) && length >= 0 && length <= histogram.max;
      },
    });
  });
});

describe("Permutation", () => {
  test.each([1, 2, 3, 4, 5, 16, 17, 1000, 4097])("is a bijection on %i items", (items) => {
    const permutation = new Permutation(items);
    const positions = new Set(Array.from({ length: items }, (_, i) => permutation.at(i)));
    expect(positions.size).toBe(items);
    expect(Math.max(...positions)).toBe(items - 1);
    expect(Math.min(...positions)).toBe(0);
  });

  test("scatters consecutive indices over the range, even a large one", () => {
    for (const items of [100_000, 2 ** 45]) {
      const permutation = new Permutation(items);
      let sum = 0;
      for (let i = 0; i < 1000; i++) {
        const position = permutation.at(i);
        expect(position >= 0 && position < items).toBe(true);
        sum += position / items;
      }
      expect(Math.abs(sum / 1000 - 0.5)).toBeLessThan(0.05);
    }
  });
});

const zeta = (n: number, theta: number): number => new ZipfianShape(n, theta).zetan;

/** zeta(n, 0.99) by naive summation, which is how YCSB computes it. */
const PUBLISHED: readonly (readonly [number, number])[] = [
  [1, 1],
  [2, 1.5034777750283594],
  [5, 2.2972281272086166],
  [10, 2.956107516510364],
  [100, 5.294568831377164],
  [1000, 7.728953217284729],
  [10_000, 10.224361459595578],
  [100_000, 12.778338062551246],
  [1_000_000, 15.391849746037371],
  [10_000_000, 18.066242574968303],
  [10_000_000_000, 26.46902820178302],
];

describe("zeta", () => {
  test.each(PUBLISHED)("zeta(%i, 0.99) matches YCSB's value", (n, value) => {
    // Naive summation of 10^10 terms is itself off by 1e-12.
    expect(Math.abs(zeta(n, 0.99) / value - 1)).toBeLessThan(2e-12);
  });

  test.each([0, 0.3, 0.99, 0.9999])("agrees with naive summation for theta %f", (theta) => {
    const n = 300_000;
    expect(Math.abs(zeta(n, theta) / naiveZeta(n, theta) - 1)).toBeLessThan(1e-12);
  });

  test("gives the same value when extended in small steps or in one large step", () => {
    const shape = new ZipfianShape(1000, 0.99);
    for (let n = 1001; n <= 1100; n++) shape.grow(n);
    expect(shape.zetan).toBe(zeta(1100, 0.99));
    shape.grow(5_000_000);
    expect(Math.abs(shape.zetan / zeta(5e6, 0.99) - 1)).toBeLessThan(1e-13);
  });
});

describe("ZipfianShape", () => {
  test("has the published eta for 1000 items", () => {
    expect(new ZipfianShape(1000, 0.99).eta).toBeCloseTo(0.074806, 6);
  });

  test("grow() extends zeta but keeps the initial item count in eta, as YCSB does", () => {
    const shape = new ZipfianShape(1000, 0.99);
    shape.grow(1500);
    expect(shape.zetan).toBeCloseTo(naiveZeta(1500, 0.99), 12);
    const eta = (1 - (2 / 1000) ** 0.01) / (1 - naiveZeta(2, 0.99) / naiveZeta(1500, 0.99));
    expect(shape.eta).toBeCloseTo(eta, 12);
    const before = { ...shape };
    shape.grow(1200);
    expect({ ...shape }).toEqual(before);
  });

  test("theta must be below 1", () => {
    expect(() => new ZipfianShape(10, 1)).toThrow(RangeError);
    expect(() => new ZipfianShape(10, Number.NaN)).toThrow(RangeError);
  });
});
