import { describe, expect, test } from "vitest";
import {
  type CompareOptions,
  compare,
  countRunsNeeded,
  DEFAULT_ERROR_RATE,
  DEFAULT_MARGIN,
  estimateInterval,
  RUNS_NEEDED_MAX,
} from "../../../../reports/analysis/statistics/compare.ts";
import { poolNoise } from "../../../../reports/analysis/statistics/noise.ts";
import { geometricMean, rank } from "../../../../reports/analysis/statistics/ranking.ts";
import { describeRunsNeeded, formatInterval } from "../../../../reports/text/comparison-text.ts";
import { Random } from "../../../../workloads/random.ts";
import { drawSamples, toSamples } from "../samples.ts";

function compareValues(a: number[], b: number[], options?: CompareOptions) {
  return compare(toSamples(a), toSamples(b), options);
}

const SEEDS = Array.from({ length: 2000 }, (_, seed) => seed);

describe("compare", () => {
  test("gives the interval of a paired t-test of the logarithms", () => {
    // The differences 1, 2 and 3 have a mean of 2 and a standard error of 0.57735; t is 4.30265.
    const { ratio, interval, runs } = compareValues([1, 2, 3].map(Math.exp), [1, 1, 1]);
    expect(Math.log(ratio)).toBeCloseTo(2, 9);
    expect(Math.log(interval[0])).toBeCloseTo(2 - 2.48414, 4);
    expect(Math.log(interval[1])).toBeCloseTo(2 + 2.48414, 4);
    expect(runs).toBe(3);
  });

  test.each([
    [[120, 241, 61], "better"],
    [[80, 161, 40], "worse"],
    [[101, 201, 51], "equivalent"],
    [[140, 170, 55], "inconclusive"],
    // The interval excludes 1, but the ratio may be on either side of the margin.
    [[103.5, 209, 52.4], "inconclusive"],
  ])("classifies %j as %s against a baseline on a drifting machine", (a, verdict) => {
    expect(compareValues(a, [100, 200, 50]).verdict).toBe(verdict);
  });

  test("takes the direction, the margin and the error rate as arguments", () => {
    const a = [120, 244, 59];
    const b = [100, 200, 50];
    expect(compareValues(a, b, { better: "lower" }).verdict).toBe("worse");
    expect(compareValues(a, b, { margin: 6 * DEFAULT_MARGIN }).verdict).toBe("equivalent");
    expect(compareValues(a, b, { errorRate: DEFAULT_ERROR_RATE / 100 }).verdict).toBe(
      "inconclusive",
    );
  });

  test("pairs runs by repeat, and is inconclusive with a single pair", () => {
    const a = new Map([...toSamples([200, 400, 100])].filter(([run]) => run !== 2));
    expect(compare(a, toSamples([100, 9, 50]))).toMatchObject({ ratio: 2, runs: 2 });
    expect(compareValues([200], [100])).toEqual({
      verdict: "inconclusive",
      ratio: 2,
      runs: 1,
      interval: [0, Number.POSITIVE_INFINITY],
    });
  });

  test("compares values that may be zero", () => {
    expect(compareValues([0, 0, 0], [0, 0, 0]).verdict).toBe("equivalent");
    expect(compareValues([0, 0, 0], [50, 52, 49])).toMatchObject({ verdict: "worse", ratio: 0 });
    expect(compareValues([50, 52, 49], [0, 0, 0]).verdict).toBe("better");
    expect(compareValues([0, 0, 0], [1, 9, 2]).verdict).toBe("inconclusive");
    const [low, high] = compareValues([0, 1, 2, 1], [100, 101, 99, 100]).interval;
    expect([low, high]).toEqual([0, expect.closeTo(0.023, 3)]);
  });

  test("gives the mirrored result for the reversed pair", () => {
    for (const seed of SEEDS.slice(0, 200)) {
      const all = drawSamples(new Random(seed), [{ speed: 1.1 }, { speed: 1 }, { speed: 2 }], 4);
      const noise = poolNoise(all);
      const forward = compare(all[0]!, all[1]!, { noise });
      const reversed = compare(all[1]!, all[0]!, { noise });
      expect(forward.interval[0] * reversed.interval[1], `seed ${seed}`).toBeCloseTo(1, 9);
      expect(forward.verdict === "better", `seed ${seed}`).toBe(reversed.verdict === "worse");
    }
  });

  test("reports how many runs would make the result conclusive", () => {
    const undecided = compareValues([140, 170, 55], [100, 200, 50]);
    expect(describeRunsNeeded([undecided], 0)).toBe(
      `about ${undecided.runsNeeded} runs of each would decide`,
    );
    expect(undecided.runsNeeded).toBeGreaterThan(3);
    expect(formatInterval(undecided)).toBe("0.59 to 2.03");
    expect(describeRunsNeeded([{ runsNeeded: RUNS_NEEDED_MAX }], 0)).toContain("longer ones");
  });

  test("detects a true ratio in 8 of 10 experiments with the planned number of runs", () => {
    const runs = countRunsNeeded({ ratio: 1.15, deviation: 0.1, errorRate: 0.05 });
    const stores = [1.15, 1].map((speed) => ({ speed, noise: 0.1 }));
    const found = SEEDS.filter((seed) => {
      const [a, b] = drawSamples(new Random(seed), stores, runs);
      return compare(a!, b!).verdict === "better";
    });
    expect(found.length / SEEDS.length).toBeGreaterThan(0.77);
    expect(found.length / SEEDS.length).toBeLessThan(0.9);
  });
});

describe("estimateInterval", () => {
  test("contains the true value in 19 of 20 experiments", () => {
    const missed = SEEDS.filter((seed) => {
      const [low, high] = estimateInterval(drawSamples(new Random(seed), [{ speed: 7 }], 3)[0]!);
      return low > 7 || high < 7;
    });
    expect(missed.length / SEEDS.length).toBeCloseTo(0.05, 1.6);
  });

  test("is exact for equal values, and not negative", () => {
    expect(estimateInterval(toSamples([3, 3, 3]))).toEqual([3, 3]);
    expect(estimateInterval(toSamples([0, 0, 3]))).toEqual([0, expect.closeTo(5.3, 1)]);
  });
});

describe("rank", () => {
  function findRanks(values: Record<string, number[]>, options?: CompareOptions) {
    const entries = Object.entries(values).map(([name, own]) => [name, toSamples(own)] as const);
    return rank(new Map(entries), options).places;
  }

  test("starts a new rank only if every entry above beats every entry below", () => {
    const values = { c: [50, 51, 50], a: [200, 202, 199], b: [201, 200, 201], d: [9, 9.1, 9] };
    expect(findRanks(values)).toEqual([["b", "a"], ["c"], ["d"]]);
    expect(findRanks(values, { better: "lower" })).toEqual([["d"], ["c"], ["a", "b"]]);
  });

  test("orders entries using only the repeats that all of them have", () => {
    expect(findRanks({ b: [100, 101, 99, 900, 900, 900], a: [120, 121, 119] })).toEqual([
      ["a"],
      ["b"],
    ]);
  });

  test("names no leader unless it beats every other entry", () => {
    const steady = { a: [200, 200, 200, 200], b: [100, 100, 100, 100] };
    expect(geometricMean([40, 250, 60, 140])).toBeLessThan(100);
    expect(findRanks({ ...steady, wild: [40, 250, 60, 140] })).toEqual([["a", "b", "wild"]]);
  });
});
