// Compares our change points with those of Apache Otava. The series come from Otava's own tests,
// and the expected results from its release 0.8.0.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import {
  CHANGE_POINT_DEFAULTS,
  type ChangePointSettings,
  estimateChangeRange,
  findChangePoints,
} from "../../../../bench/measure/steadiness/change-points.ts";
import { Random } from "../../../../workloads/random.ts";
import { drawBoxMullerNormal } from "../../methods/gate/noise.ts";

const OTAVA: ChangePointSettings = {
  windowLength: 50,
  maxP: 0.001,
  minMagnitude: 0,
  minSegment: 1,
  likeOtava: true,
};
const DEFAULT_MODE: ChangePointSettings = {
  ...OTAVA,
  minMagnitude: 0.05,
  minSegment: 3,
  likeOtava: false,
};

const createLevel = (value: number, length: number) => Array<number>(length).fill(value);
const HALVED = [
  ...[1.02, 0.95, 0.99, 1.0, 1.12, 1.0, 1.01, 0.98, 1.01, 0.96],
  ...[0.5, 0.51, 0.48, 0.48, 0.55, 0.5, 0.49, 0.51, 0.5, 0.49],
];
const TWO_STEPS = [
  ...[0.3, 2.4, 1.5, -0.9, -0.5, 99.7, 98.3, 99.1],
  ...[149.0, 149.7, 149.5, 149.1, 148.8, 150.0],
];
const LARGE_CHANGE = [1.02, 0.95, 0.99, 1.0, 1.12, 0.9, 0.5, 0.51, 0.48, 0.48, 0.55];
const SMALL_CHANGE = [2.02, 2.03, 2.01, 2.04, 1.82, 1.85, 1.79, 1.81, 1.8, 1.76, 1.78];
const FROM_ZERO = [0, 0, 0, 1.0, 1.12, 0.9, 0.5, 0.51, 0.48, 0.48, 0.55];
const LEVELS = [
  ...createLevel(1, 5),
  ...createLevel(5, 8),
  ...createLevel(9, 8),
  ...createLevel(3, 9),
];
/** Throughput of TigerBeetle by commit: a spike, a fall, two rises, and a slow drift. */
const TIGERBEETLE: readonly number[] = JSON.parse(
  fs.readFileSync(path.join(import.meta.dirname, "tigerbeetle.json"), "utf8"),
);

function findChangeIndexes(values: readonly number[], settings: ChangePointSettings): number[] {
  return findChangePoints(values, settings).map(({ index }) => index);
}

describe("both modes match Otava on series with clear changes", () => {
  test.each<[string, readonly number[], Partial<ChangePointSettings>, readonly number[]]>([
    ["one fall", HALVED, { windowLength: 10, maxP: 0.0001 }, [10]],
    ["two rises, three values apart", TWO_STEPS, {}, [5, 8]],
    ["a large change", LARGE_CHANGE, {}, [6]],
    ["a small change", SMALL_CHANGE, {}, [4]],
    ["a change above the minimum magnitude", LARGE_CHANGE, { minMagnitude: 0.2 }, [6]],
    ["a change below the minimum magnitude", SMALL_CHANGE, { minMagnitude: 0.2 }, []],
    ["a level of zero", FROM_ZERO, {}, [3, 6]],
    ["levels without any noise", LEVELS, { maxP: 0.05 }, [5, 13, 21]],
  ])("%s", (_, values, settings, expected) => {
    expect(findChangeIndexes(values, { ...OTAVA, ...settings })).toEqual(expected);
    expect(findChangeIndexes(values, { ...DEFAULT_MODE, ...settings })).toEqual(expected);
  });
});

describe("Otava-compatible mode matches Otava on a long series", () => {
  test.each<[number, number, readonly number[]]>([
    [0.01, 0.05, [15, 71]],
    [0.05, 0.05, [15, 71]],
    [0.1, 0.05, [10, 11, 15, 71, 363]],
    [0.2, 0.05, [10, 11, 15, 71]],
    [0.01, 0, [15, 26, 61, 71, 95, 117, 131, 142, 148, 165, 169, 192, 212, 260]],
    [0.001, 0, [15, 61, 71, 95, 117, 131, 142, 148, 192, 212, 260]],
    [0.0001, 0, [71, 95, 117, 131, 142, 148, 192, 212]],
    [0.00001, 0, [71, 95, 131, 192, 212]],
  ])("p %d, magnitude %d", (maxP, minMagnitude, expected) => {
    const settings = { ...OTAVA, windowLength: 30, maxP, minMagnitude };
    expect(findChangeIndexes(TIGERBEETLE, settings)).toEqual(expected);
  });
});

describe("the default mode", () => {
  test("computes p with a t-test that uses the sample standard deviation", () => {
    // For the segments [0, 1] and [3, 4], t is -4.2426 with two degrees of freedom.
    const settings = { ...DEFAULT_MODE, maxP: 0.1, minSegment: 2 };
    const [found] = findChangePoints([0, 1, 3, 4], settings);
    expect(found).toMatchObject({ index: 2, meanBefore: 0.5, meanAfter: 3.5 });
    expect(found!.p).toBeCloseTo(0.05131670194948621, 12);
  });

  test("unlike Otava, does not treat one or two trailing outliers as a new level", () => {
    const noise = [1, 1.01, 0.99, 1.02, 0.98, 1.01, 1, 0.99, 1.01, 1];
    for (const outliers of [[2], [2, 2.01]]) {
      expect(findChangeIndexes([...noise, ...outliers], OTAVA)).toEqual([10]);
      expect(findChangeIndexes([...noise, ...outliers], DEFAULT_MODE)).toEqual([]);
    }
    expect(findChangeIndexes([...noise, 2, 2.01, 1.99], DEFAULT_MODE)).toEqual([10]);
  });

  test("finds no change in short or constant series", () => {
    for (const values of [[], [1], [1, 2], createLevel(7, 60)])
      expect(findChangeIndexes(values, DEFAULT_MODE)).toEqual([]);
  });
});

describe.each([0, 0.02])("spikes, with noise of standard deviation %d", (deviation) => {
  const LENGTH = 36;
  const STEP_AT = 24;

  function makeSeries(step: number, spikes: readonly number[], factor: number): number[] {
    const random = new Random(3);
    return Array.from({ length: LENGTH }, (_, i) => {
      const noise = 1 + deviation * drawBoxMullerNormal(() => random.nextDouble());
      return 100 * (i < STEP_AT ? 1 : step) * noise * (spikes.includes(i) ? factor : 1);
    });
  }

  /** A spike at every index, both alone and followed by a second spike. */
  const SPIKE_POSITIONS = [...Array(LENGTH).keys()].flatMap((i) => [
    [i],
    [i, i + 1],
    [i, i + 2],
    [i, i + 9],
  ]);

  test.each([10, 2, 0.4, 0])("of factor %d do not hide or move a step", (factor) => {
    for (const step of [1.25, 0.75]) {
      for (const spikes of SPIKE_POSITIONS) {
        let first = STEP_AT;
        while (spikes.includes(first)) first++;
        const points = findChangePoints(makeSeries(step, spikes, factor), CHANGE_POINT_DEFAULTS);
        expect(points, `step ${step}, spikes at ${spikes}`).toMatchObject([{ index: first }]);
        expect(points[0]!.meanAfter / points[0]!.meanBefore).toBeCloseTo(step, 1);
      }
    }
  });

  test.each([10, 2, 0.4, 0])("of factor %d are not reported as a change", (factor) => {
    for (const spikes of SPIKE_POSITIONS) {
      const values = makeSeries(1, spikes, factor);
      expect(findChangeIndexes(values, CHANGE_POINT_DEFAULTS), `spikes at ${spikes}`).toEqual([]);
    }
  });

  test.each([
    [[125, 156, 195, 244]],
    [[125, 156, 130]],
    [[125, 125, 100, 125, 125]],
    [[90, 81, 73, 66, 59, 53, 48, 43]],
    [[75, 50, 25, 10]],
  ])("an uneven or growing change at the end is not mistaken for spikes: %j", (last) => {
    const values = [...makeSeries(1, [], 1).slice(0, 20), ...last];
    const [first = Number.NaN] = findChangeIndexes(values, CHANGE_POINT_DEFAULTS);
    expect(first).toBeGreaterThanOrEqual(20);
  });

  test("three spikes in a row form a level, unless --min-segment requires more", () => {
    const values = makeSeries(1, [33, 34, 35], 2);
    expect(findChangeIndexes(values, CHANGE_POINT_DEFAULTS)).toEqual([33]);
    expect(findChangeIndexes(values, { ...CHANGE_POINT_DEFAULTS, minSegment: 4 })).toEqual([]);
  });
});

test("a new level is found although it is much noisier than the old one", () => {
  const quiet = Array.from({ length: 30 }, (_, i) => 100 + (i % 3));
  const noisy = [300, 250, 380, 270, 330, 220, 360];
  for (let length = 3; length <= noisy.length; length++) {
    expect(findChangeIndexes([...quiet, ...noisy.slice(0, length)], CHANGE_POINT_DEFAULTS)).toEqual(
      [30],
    );
  }
});

test("a change without noise is located at exactly one index", () => {
  expect(estimateChangeRange([1, 1, 1, 1, 2, 2, 2], 4)).toEqual([4, 4]);
});

test("a value between two levels may belong to either", () => {
  const values = [1, 1.01, 0.99, 1, 1.5, 2, 2.01, 1.99, 2];
  expect(estimateChangeRange(values, 4)).toEqual([4, 5]);
  expect(estimateChangeRange(values, 5)).toEqual([4, 5]);
});

test("at least 95 % of detected changes lie within their estimated range", () => {
  const settings = { windowLength: 50, maxP: 0.0001, minMagnitude: 0.05, minSegment: 3 };
  const random = new Random(1);
  const createLevel = (mean: number, length: number) =>
    Array.from({ length }, () => mean + 0.05 * drawBoxMullerNormal(() => random.nextDouble()));
  const widths: number[] = [];
  let missed = 0;
  for (let i = 0; i < 300; i++) {
    const values = [...createLevel(1, 25), ...createLevel(1.1, 15)];
    const found = findChangePoints(values, { ...settings, likeOtava: false });
    if (found.length !== 1) continue;
    const [first, last] = estimateChangeRange(values, found[0]!.index);
    widths.push(last - first + 1);
    if (first > 25 || last < 25) missed++;
  }
  expect(widths.length).toBeGreaterThan(250);
  expect(missed / widths.length).toBeLessThanOrEqual(0.05);
  expect(widths.reduce((sum, width) => sum + width) / widths.length).toBeLessThan(7);
});
