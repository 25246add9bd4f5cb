// Checks the statistical tests behind a verdict against published tables, other programs, and
// brute-force enumeration.

import { describe, expect, test } from "vitest";
import { DEFAULT_RULES } from "../../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../../bench/methods/gate/verdict/evaluation.ts";
import {
  adjustHolm,
  computeLowestP,
  computeLowestPairedP,
  computePairedShift,
  computeUnpairedShift,
  mannWhitney,
  signedRank,
} from "../../../../../bench/methods/gate/verdict/rank-tests.ts";
import { normalCdf, twoSidedP } from "../../../../../reports/analysis/statistics/distributions.ts";
import { Random } from "../../../../../workloads/random.ts";
import { seededRandom } from "../../../../reports/fixture.ts";
import { drawBoxMullerNormal } from "../noise.ts";
import { makeRunSet } from "../run-sets.ts";

const createArray = (count: number, getValue: (i: number) => number) =>
  Array.from({ length: count }, (_, i) => getValue(i));

describe("the rank-sum test", () => {
  /**
   * Computes both one-sided p-values by enumerating every way to split the pooled values into two
   * samples.
   */
  function enumerateP(a: readonly number[], b: readonly number[]): [number, number] {
    const pool = [...a, ...b];
    const computeU = (chosen: readonly number[]) => {
      const rest = pool.filter((_, i) => !chosen.includes(i));
      const pairs = chosen.flatMap((i) =>
        rest.map((y) => (pool[i]! > y ? 1 : pool[i] === y ? 0.5 : 0)),
      );
      return pairs.reduce((sum: number, wins) => sum + wins, 0);
    };
    const observed = computeU(createArray(a.length, (i) => i));
    let splits = 0;
    let less = 0;
    let greater = 0;
    const visitSplits = (from: number, chosen: readonly number[]): void => {
      if (chosen.length === a.length) {
        const u = computeU(chosen);
        splits++;
        if (u <= observed) less++;
        if (u >= observed) greater++;
        return;
      }
      for (let i = from; i < pool.length; i++) visitSplits(i + 1, [...chosen, i]);
    };
    visitSplits(0, []);
    return [less / splits, greater / splits];
  }

  test("p-values of small samples, with and without ties, match enumeration", () => {
    const random = seededRandom(7);
    for (let round = 0; round < 40; round++) {
      const values = round % 2 === 0 ? 4 : 1000;
      const draw = () => Math.floor(values * random());
      const a = createArray(1 + (round % 5), draw);
      const b = createArray(1 + ((round * 3) % 6), draw);
      const { less, greater } = mannWhitney(a, b);
      const [expectedLess, expectedGreater] = enumerateP(a, b);
      expect(less, `${a} against ${b}`).toBeCloseTo(expectedLess, 12);
      expect(greater, `${a} against ${b}`).toBeCloseTo(expectedGreater, 12);
    }
  });

  test("matches the tables of Mann and Whitney (1947)", () => {
    // The probability that U is at most 0, 1, ... 5. Each table is for one size of the larger
    // sample, and has one row per size of the smaller sample.
    const tables: [number, number[][]][] = [
      [
        3,
        [
          [0.25, 0.5, 0.75, 1, 1, 1],
          [0.1, 0.2, 0.4, 0.6, 0.8, 0.9],
          [0.05, 0.1, 0.2, 0.35, 0.5, 0.65],
        ],
      ],
      [
        5,
        [
          [0.166667, 0.333333, 0.5, 0.666667, 0.833333, 1],
          [0.047619, 0.095238, 0.190476, 0.285714, 0.428571, 0.571429],
          [0.017857, 0.035714, 0.071429, 0.125, 0.196429, 0.285714],
          [0.007937, 0.015873, 0.031746, 0.055556, 0.095238, 0.142857],
          [0.003968, 0.007937, 0.015873, 0.027778, 0.047619, 0.075397],
        ],
      ],
    ];
    for (const [n, rows] of tables) {
      rows.forEach((row, index) => {
        const m = index + 1;
        row.forEach((probability, u) => {
          if (u > n * m) return;
          // Build a first sample that wins exactly u of the pairs: its first values exceed as many
          // of the second sample as needed, and the rest are lowest.
          const b = createArray(n, (i) => i + 0.5);
          const a = createArray(m, (i) => -1 - i);
          for (let left = u, i = 0; left > 0; i++, left -= Math.min(left, n))
            a[i] = Math.min(left, n) + i / 100;
          expect(mannWhitney(a, b).u).toBe(u);
          expect(mannWhitney(a, b).less).toBeCloseTo(probability, 5);
        });
      });
    }
  });

  test("matches R for samples of several hundred values", () => {
    const one = createArray(500, (i) => 2 * i);
    const two = createArray(600, (i) => 2 * i - 41);
    const three = two.map((value, i) => (i < 30 ? one[i]! : value));
    const found = mannWhitney(one, two);
    expect(found.u).toBe(135_250);
    expect(found.less).toBeCloseTo(0.002466768040708, 10);
    expect(found.twoSided).toBeCloseTo(0.004933536081417, 10);
    expect(found.greater).toBeCloseTo(0.997535, 5);
    expect(mannWhitney(one, three).u).toBe(134_845);
    expect(mannWhitney(one, three).twoSided).toBeCloseTo(0.003870381423961, 10);
    expect(mannWhitney(one, one).twoSided).toBe(1);
  });

  test("matches other published small cases", () => {
    const s1 = [2, 1, 3, 5];
    expect(mannWhitney(s1, [12, 11, 13, 15]).less).toBeCloseTo(0.0142857, 6);
    expect(mannWhitney(s1, [12, 11, 13, 15]).twoSided).toBeCloseTo(0.0285714, 6);
    const { u, less, greater, twoSided } = mannWhitney(s1, [0, 4, 6, 7]);
    expect([u, less, twoSided, greater].map((x) => x.toFixed(6))).toEqual([
      "5.000000",
      "0.242857",
      "0.485714",
      "0.828571",
    ]);
    const tied = mannWhitney(s1, [2, 2, 2, 2]);
    expect([tied.u, tied.less, tied.twoSided, tied.greater].map((x) => x.toFixed(6))).toEqual([
      "10.000000",
      "0.857143",
      "0.714286",
      "0.357143",
    ]);
    expect(mannWhitney([1, -1, -1, -1], [-1, 1, 1, 1]).twoSided).toBeCloseTo(0.485714, 6);
  });

  test("has the expected lowest possible p for each number of runs per side", () => {
    const lowest = [1, 0.3333, 0.1, 0.02857, 0.00794, 0.00216, 0.000583, 0.000155, 4.11e-5];
    lowest.forEach((p, i) => {
      expect(computeLowestP(i + 1, i + 1) / p).toBeCloseTo(1, 2);
    });
  });

  test("switches smoothly from the exact distribution to the normal approximation", () => {
    /**
     * Returns the rank, among the sorted pairwise ratios, of the lower end of the interval. Ratio n
     * is e^(n / 10).
     */
    const findLowerRank = (sizeA: number, sizeB: number, tail: number): number => {
      const base = createArray(sizeA, (i) => Math.exp(-i / 10));
      const head = createArray(sizeB, (i) => Math.exp((i * sizeA) / 10));
      return Math.round(10 * Math.log(computeUnpairedShift(base, head, 2 * tail).interval![0])) + 1;
    };
    for (const tail of [0.0005, 0.005, 0.025]) {
      const exact = findLowerRank(50, 50, tail);
      const normal = findLowerRank(51, 50, tail);
      expect(Math.abs(normal - exact) / exact).toBeLessThan(0.04);
    }
  });
});

describe("the unpaired shift", () => {
  test("is the median ratio, and is inverted when the sides are swapped", () => {
    const base = [1, 2, 3, 4, 5, 6];
    const head = [2, 4, 6, 8, 10, 12];
    const forward = computeUnpairedShift(base, head, 0.05);
    const backward = computeUnpairedShift(head, base, 0.05);
    expect(forward.ratio).toBeCloseTo(2, 12);
    expect(forward.ratio * backward.ratio).toBeCloseTo(1, 12);
    expect(forward.interval![0] * backward.interval![1]).toBeCloseTo(1, 12);
  });

  test("has an interval that excludes 1 exactly when the test finds a difference", () => {
    const random = seededRandom(3);
    let found = 0;
    for (let round = 0; round < 300; round++) {
      const factor = 1 + 0.3 * random();
      const base = createArray(8, () => 1 + 0.2 * random());
      const head = createArray(9, () => factor * (1 + 0.2 * random()));
      const { interval } = computeUnpairedShift(base, head, 0.01);
      const isFound = mannWhitney(base, head).twoSided <= 0.01;
      expect(interval![0] > 1 || interval![1] < 1).toBe(isFound);
      if (isFound) found++;
    }
    expect(found).toBeGreaterThan(30);
    expect(found).toBeLessThan(270);
  });

  test("has no interval with too few values", () => {
    expect(computeUnpairedShift([1, 2, 3], [4, 5, 6], 0.05).interval).toBeUndefined();
  });
});

test("Holm's correction scales the lowest p most, and preserves the order", () => {
  expect(adjustHolm([0.01, 0.04, 0.03, 0.005])).toEqual([0.03, 0.06, 0.06, 0.02]);
  expect(adjustHolm([0.9, 0.8])).toEqual([1, 1]);
  expect(adjustHolm([])).toEqual([]);
});

test("normalCdf matches known values", () => {
  expect(normalCdf(0)).toBe(0.5);
  expect(normalCdf(1.959963984540054)).toBeCloseTo(0.975, 14);
  expect(normalCdf(-3.090232306167813)).toBeCloseTo(0.001, 14);
  expect(normalCdf(-40)).toBe(0);
});

test.each([
  // Critical values from the standard tables of Student's t distribution.
  [1, 12.706, 0.05],
  [2, 4.303, 0.05],
  [3, 5.841, 0.01],
  [9, 2.262, 0.05],
  [10, 4.587, 0.001],
  [30, 2.042, 0.05],
  [120, 2.617, 0.01],
])("with %d degrees of freedom, t = %d has a two-sided p of %d", (degreesOfFreedom, t, p) => {
  expect(twoSidedP(t, degreesOfFreedom) / p).toBeCloseTo(1, 2);
  expect(twoSidedP(-t, degreesOfFreedom)).toBe(twoSidedP(t, degreesOfFreedom));
});

test("p is 1 for t = 0, and vanishes for an infinite t", () => {
  expect(twoSidedP(0, 7)).toBe(1);
  expect(twoSidedP(Number.POSITIVE_INFINITY, 7)).toBeLessThan(1e-14);
});

// The remaining tests check the paired (signed-rank) test against enumeration, and for its purpose:
// cancelling noise that both sides share.

/** Computes the two-sided p-value by enumerating every assignment of signs to the differences. */
function enumerateP(ratios: readonly number[]): number {
  const logs = ratios.map(Math.log).filter((log) => log !== 0);
  const sizes = logs.map(Math.abs);
  const rank = (size: number) => {
    const below = sizes.filter((other) => other < size).length;
    return below + (sizes.filter((other) => other === size).length + 1) / 2;
  };
  const sumRanks = (isAbove: (i: number) => boolean) =>
    sizes.reduce((sum, size, i) => sum + (isAbove(i) ? rank(size) : 0), 0);
  const half = sumRanks(() => true) / 2;
  const observed = Math.abs(sumRanks((i) => logs[i]! > 0) - half);
  let found = 0;
  for (let signs = 0; signs < 2 ** logs.length; signs++) {
    if (Math.abs(sumRanks((i) => ((signs >> i) & 1) === 1) - half) >= observed) found++;
  }
  return found / 2 ** logs.length;
}

test("p-values of small samples, with and without ties, match enumeration", () => {
  const random = new Random(5);
  for (let round = 0; round < 60; round++) {
    const steps = round % 2 === 0 ? 3 : 1000;
    const ratios = Array.from({ length: 1 + (round % 9) }, () => {
      const size = 1 + Math.floor(steps * random.nextDouble()) / steps;
      return random.nextDouble() < 0.4 ? 1 / size : size;
    });
    expect(signedRank(ratios), String(ratios)).toBeCloseTo(enumerateP(ratios), 12);
  }
});

test("the paired p is lowest when all pairs differ in the same direction", () => {
  for (const pairs of [1, 4, 8, 20]) {
    const ratios = Array.from({ length: pairs }, (_, i) => 1.1 + i / 100);
    expect(signedRank(ratios)).toBeCloseTo(computeLowestPairedP(pairs), 12);
  }
  expect(signedRank([1, 1, 1])).toBe(1);
});

test("the paired interval excludes 1 exactly when the test finds a difference", () => {
  const random = new Random(9);
  let found = 0;
  for (let round = 0; round < 200; round++) {
    const factor = 1 + 0.1 * random.nextDouble();
    const ratios = Array.from({ length: 10 }, () => {
      return factor * Math.exp(0.05 * drawBoxMullerNormal(() => random.nextDouble()));
    });
    const { ratio, interval } = computePairedShift(ratios, 0.01);
    const isFound = signedRank(ratios) <= 0.01;
    expect(interval![0] > 1 || interval![1] < 1).toBe(isFound);
    expect(ratio).toBeGreaterThan(interval![0]);
    expect(ratio).toBeLessThan(interval![1]);
    if (isFound) found++;
  }
  expect(found).toBeGreaterThan(30);
  expect(found).toBeLessThan(170);
});

test("pairing detects a 10 % slowdown under 50 % noise that both sides share", () => {
  const random = new Random(11);
  const shared = Array.from({ length: 12 }, () => {
    return Math.exp(0.5 * drawBoxMullerNormal(() => random.nextDouble()));
  });
  const sides = [1, 1.1].map((slowdown, side) => {
    const set = makeRunSet({ seed: side + 1, runs: 12, noise: 0.02, slowdown });
    const metrics = set.metrics.map((metric) => {
      const scale = (value: number, run: number) =>
        metric.unit === "ns" ? value * shared[run]! : value / shared[run]!;
      return { ...metric, values: metric.values.map(scale) };
    });
    return { ...set, metrics };
  });
  const evaluate = (isPaired: boolean) => {
    const rules = { ...DEFAULT_RULES, ...(isPaired && { isPaired }) };
    return evaluateRunSets(sides[0]!, sides[1]!, {
      rules,
      wanted: undefined,
      allowDifferent: false,
    });
  };
  expect(evaluate(true).verdict).toBe("regressed");
  const missingOneRun = {
    ...sides[0]!,
    metrics: sides[0]!.metrics.map((metric) => ({ ...metric, values: metric.values.slice(1) })),
  };
  const rules = { ...DEFAULT_RULES, isPaired: true } as const;
  const found = evaluateRunSets(missingOneRun, sides[1]!, {
    rules,
    wanted: undefined,
    allowDifferent: false,
  });
  expect(found.verdict, "runs without partners are not paired").toBe("insufficient");
  expect(evaluate(false).verdict).not.toBe("regressed");
});
