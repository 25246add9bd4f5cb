import { describe, expect, test } from "vitest";
import { formatPercentileDistribution } from "../../../reports/files/percentile-text.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import { formatFixed } from "../../../reports/hdr/java-numbers.ts";
import { computeQuantileCurve, iteratePercentiles } from "../../../reports/hdr/percentiles.ts";
import { recordCorrected } from "./support.ts";

function recordAll(values: readonly number[]): Histogram {
  const histogram = new Histogram({ highestTrackableValue: 2 });
  for (const value of values) histogram.record(value);
  return histogram;
}

describe("formatPercentileDistribution prints what the Java library prints", () => {
  test("for the values 25, 50 and 75", () => {
    expect(formatPercentileDistribution(recordAll([25, 50, 75]))).toBe(
      `       Value     Percentile TotalCount 1/(1-Percentile)

      25.000 0.000000000000          1           1.00
      25.000 0.100000000000          1           1.11
      25.000 0.200000000000          1           1.25
      25.000 0.300000000000          1           1.43
      50.000 0.400000000000          2           1.67
      50.000 0.500000000000          2           2.00
      50.000 0.550000000000          2           2.22
      50.000 0.600000000000          2           2.50
      50.000 0.650000000000          2           2.86
      75.000 0.700000000000          3           3.33
      75.000 1.000000000000          3
#[Mean    =       50.000, StdDeviation   =       20.412]
#[Max     =       75.000, Total count    =            3]
#[Buckets =            1, SubBuckets     =         2048]
`,
    );
  });

  test("for a stall of 100 seconds, with values divided by 1,000", () => {
    const histogram = new Histogram({ highestTrackableValue: 3.6e9 });
    for (let i = 0; i < 10_000; i++) recordCorrected(histogram, 1000, 10_000);
    recordCorrected(histogram, 100_000_000, 10_000);
    const text = formatPercentileDistribution(histogram, 1000);
    const lines = text.split("\n");
    expect(lines).toHaveLength(67);
    expect(lines[2]).toBe("       1.000 0.000000000000      10000           1.00");
    expect(
      text.endsWith(`   99942.399 0.999658203125      19994        2925.71
  100007.935 0.999707031250      20000        3413.33
  100007.935 1.000000000000      20000
#[Mean    =    25003.007, StdDeviation   =    32276.410]
#[Max     =   100007.935, Total count    =        20000]
#[Buckets =           22, SubBuckets     =         2048]
`),
    ).toBe(true);
  });

  test("for an empty histogram: only the header and the footer", () => {
    const text = formatPercentileDistribution(new Histogram({ highestTrackableValue: 2 }));
    expect(text.split("\n").slice(1, 4)).toEqual([
      "",
      "#[Mean    =        0.000, StdDeviation   =        0.000]",
      "#[Max     =        0.000, Total count    =            0]",
    ]);
  });
});

describe("formatFixed", () => {
  test.each([
    [1.005, 2, "1.01"],
    [0.125, 2, "0.13"],
    [2.5, 0, "3"],
    [0.5, 0, "1"],
    [0.4, 0, "0"],
    [9.9996, 3, "10.000"],
    [999.9, 0, "1000"],
    [0.0004, 3, "0.000"],
    [0.0005, 3, "0.001"],
    [0.00049, 3, "0.000"],
    [0, 3, "0.000"],
    [-1.5, 2, "-1.50"],
    [1441812279.474, 3, "1441812279.474"],
    [1e21, 1, "1000000000000000000000.0"],
    [1e-7, 7, "0.0000001"],
    [Infinity, 2, "Infinity"],
    [Number.NaN, 2, "NaN"],
  ])("formats %f with %i decimals as %s", (value, digits, text) => {
    expect(formatFixed(value, digits)).toBe(text);
  });
});

describe("iteratePercentiles", () => {
  test("yields each level (0, 50, 75, 87.5, ...) at the first cell that reaches it", () => {
    const histogram = recordAll(Array.from({ length: 16 }, (_, i) => i + 1));
    const steps = [...iteratePercentiles(histogram, 1)];
    expect(steps.map((step) => step.percentile)).toEqual([0, 50, 75, 87.5, 93.75, 96.875, 100]);
    expect(steps.map((step) => step.value)).toEqual([1, 8, 12, 14, 15, 16, 16]);
    expect(steps.map((step) => step.totalCount)).toEqual([1, 8, 12, 14, 15, 16, 16]);
  });

  test("terminates even if a tick is smaller than the precision of a double", () => {
    const histogram = recordAll([2]);
    histogram.recordCount(1, Number.MAX_SAFE_INTEGER - 1);
    const steps = [...iteratePercentiles(histogram)];
    expect(steps.length).toBeLessThan(400);
    expect(steps.at(-1)).toEqual({ value: 2, percentile: 100, totalCount: 2 ** 53 - 1 });
  });

  test("yields nothing for an empty histogram", () => {
    expect([...iteratePercentiles(new Histogram())]).toEqual([]);
  });
});

describe("computeQuantileCurve", () => {
  test("spaces points evenly on a log axis, from the smallest value to the largest", () => {
    const histogram = recordAll(Array.from({ length: 1000 }, (_, i) => i + 1));
    const curve = computeQuantileCurve(histogram, 2);
    // log2(1000) is 9.97, so two ticks per halving give ticks 0 to 19, plus the end point.
    expect(curve).toHaveLength(21);
    expect(curve[0]).toEqual({ inverseTail: 1, percentile: 0, value: 1 });
    expect(curve[2]).toEqual({ inverseTail: 2, percentile: 50, value: 500 });
    expect(curve[4]).toEqual({ inverseTail: 4, percentile: 75, value: 750 });
    expect(curve[1]!.inverseTail).toBeCloseTo(Math.SQRT2, 12);
    expect(curve.at(-1)).toMatchObject({ inverseTail: 1000, value: 1000 });
    for (let i = 1; i < curve.length; i++) {
      expect(curve[i]!.inverseTail).toBeGreaterThan(curve[i - 1]!.inverseTail);
      expect(curve[i]!.value).toBeGreaterThanOrEqual(curve[i - 1]!.value);
    }
  });

  test("returns one point for a single value, and none for an empty histogram", () => {
    expect(computeQuantileCurve(recordAll([7]))).toEqual([
      { inverseTail: 1, percentile: 0, value: 7 },
    ]);
    expect(computeQuantileCurve(new Histogram())).toEqual([]);
  });
});
