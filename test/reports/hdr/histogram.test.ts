import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import {
  areEqual,
  catchHistogramError,
  countBetween,
  findCell,
  type HistogramOptions,
  recordAll,
  recordCorrected,
  SEED,
} from "./support.ts";

const HOUR_OF_MICROSECONDS = 3_600_000_000;
const oneHour: HistogramOptions = { highestTrackableValue: HOUR_OF_MICROSECONDS };

describe("HistogramDataAccessTest: one stall of 100 s among 10,000 fast samples", () => {
  const raw = new Histogram(oneHour);
  const corrected = new Histogram(oneHour);
  for (let i = 0; i < 10_000; i++) {
    raw.record(1000);
    recordCorrected(corrected, 1000, 10_000);
  }
  raw.record(100_000_000);
  recordCorrected(corrected, 100_000_000, 10_000);

  test("counts the raw and the corrected samples", () => {
    expect(raw.totalCount).toBe(10_001);
    expect(corrected.totalCount).toBe(20_000);
    expect(countBetween(raw, 1000, 1000)).toBe(10_000);
    expect(countBetween(corrected, 1000, 1000)).toBe(10_000);
    expect(countBetween(raw, 5000, 150_000_000)).toBe(1);
    expect(countBetween(corrected, 5000, 150_000_000)).toBe(10_000);
  });

  test("matches the published percentiles to within 0.1 %", () => {
    const published = [
      [30, 1000],
      [50, 1000],
      [75, 50_000_000],
      [90, 80_000_000],
      [99, 98_000_000],
      [99.999, 100_000_000],
      [100, 100_000_000],
    ] as const;
    for (const [percentile, value] of published) {
      const ratio = corrected.valueAtPercentile(percentile) / value;
      expect(Math.abs(ratio - 1), `p${percentile}`).toBeLessThan(0.001);
    }
    expect(raw.valueAtPercentile(99.99)).toBe(1000);
    expect(raw.valueAtPercentile(99.999) / 100_000_000).toBeCloseTo(1, 3);
    expect((100 * countBetween(corrected, 0, 5000)) / corrected.totalCount).toBe(50);
    expect((100 * countBetween(raw, 0, 5000)) / raw.totalCount).toBeCloseTo(99.99, 4);
    expect((100 * countBetween(corrected, 0, 100_000_000)) / corrected.totalCount).toBe(100);
  });

  test("returns exactly the same statistics as the Java library", () => {
    const percentileValues = corrected.valuesAtPercentiles([50, 75, 90, 99, 99.9]);
    expect(percentileValues).toEqual([1000, 50003967, 80019455, 98041855, 99811327]);
    expect(corrected.max).toBe(100007935);
    expect(corrected.min).toBe(1000);
    expect(corrected.mean).toBe(25003006.6994);
    expect(corrected.standardDeviation).toBe(32276410.479123365);
    expect(raw.mean).toBe(10996.417158284172);
    expect(raw.standardDeviation).toBe(999641.7158284171);
    expect(corrected.summary()).toEqual({
      mean: 25003006.6994,
      p50: 1000,
      p95: 90046463,
      p99: 98041855,
      p999: 99811327,
      max: 100007935,
    });
  });
});

// `testGetValueAtPercentileExamples` is a test in HdrHistogram's Java library.
describe("percentiles", () => {
  test("are accurate to one ulp of the rank (testGetValueAtPercentileExamples)", () => {
    const two = recordAll([1, 2], oneHour);
    expect(two.valueAtPercentile(50)).toBe(1);
    expect(two.valueAtPercentile(50.00000000000001)).toBe(1);
    expect(two.valueAtPercentile(50.0000000000001)).toBe(2);
    const five = recordAll([1, 2, 2, 2, 2], oneHour);
    expect(five.valueAtPercentile(25)).toBe(2);
    expect(five.valueAtPercentile(30)).toBe(2);
  });

  test("handle 0, 100 and out-of-range arguments, and reject NaN", () => {
    const histogram = recordAll([5003, 8000]);
    expect(histogram.valueAtPercentile(0)).toBe(5000);
    expect(histogram.valueAtPercentile(-3)).toBe(5003);
    expect(histogram.valueAtPercentile(100)).toBe(8003);
    expect(histogram.valueAtPercentile(150)).toBe(8003);
    expect(catchHistogramError(() => histogram.valueAtPercentile(Number.NaN)).code).toBe(
      "HDR_RANGE",
    );
  });

  test("match those of a sorted array to within the histogram's resolution", async () => {
    const values = fc.array(fc.oneof(fc.nat(5000), fc.maxSafeNat()), { minLength: 1 });
    const percentile = fc.double({ min: 0.001, max: 100, noNaN: true });
    const property = fc.property(values, percentile, (values, percentile) => {
      const histogram = recordAll(values);
      const sorted = values.toSorted((a, b) => a - b);
      // Allows for rounding: if the rank is an integer, both neighbouring values are correct.
      const rank = (percentile / 100) * values.length;
      const low = sorted[Math.max(0, Math.ceil(rank - 1e-9) - 1)]!;
      const high = sorted[Math.min(values.length - 1, Math.max(0, Math.ceil(rank + 1e-9) - 1))]!;
      const found = histogram.valueAtPercentile(percentile);
      expect([low, high].map((value) => findCell(histogram, value).high)).toContain(found);
      expect(found - low).toBeLessThanOrEqual(Math.max(1, found / 1000));
    });
    await fc.assert(property, { seed: SEED, numRuns: 500 });
  });
});

describe("cells (ranges of values that share a counter)", () => {
  test("have the sizes and bounds that Java's HistogramTest expects", () => {
    const histogram = new Histogram(oneHour);
    expect(histogram.layout.subBucketCount).toBe(2048);
    expect(histogram.bucketCount).toBe(22);
    expect(new Histogram({ highestTrackableValue: 2 ** 32 }).bucketCount).toBe(23);
    const sizes = [1, 1025, 2047, 2048, 2500, 8191, 8192, 10000].map(
      (value) => findCell(histogram, value).size,
    );
    expect(sizes).toEqual([1, 1, 1, 2, 2, 4, 8, 8]);
    expect(findCell(histogram, 10007).low).toBe(10000);
    expect(findCell(histogram, 10009).low).toBe(10008);
    expect(findCell(histogram, 10000).high).toBe(10007);
    expect(findCell(histogram, 10000).high + 1).toBe(10008);
    expect(findCell(histogram, 10002).middle).toBe(10004);
    expect(findCell(histogram, 4).middle).toBe(4);
  });

  test("contain the recorded value, for every layout", async () => {
    const layouts = fc.record({
      lowestDiscernibleValue: fc.integer({ min: 1, max: 2 ** 34 }),
      significantDigits: fc.integer({ min: 0, max: 5 }),
    });
    const property = fc.property(layouts, fc.maxSafeNat(), (options, value) => {
      const highestTrackableValue = 2 * options.lowestDiscernibleValue;
      const histogram = new Histogram({ ...options, highestTrackableValue });
      histogram.record(value);
      const twin = new Histogram({ ...options, highestTrackableValue });
      twin.recordCount(value, 1);
      expect(areEqual(twin, histogram)).toBe(true);
      expect(findCell(histogram, value).low).toBeLessThanOrEqual(value);
      expect(findCell(histogram, value).high).toBeGreaterThanOrEqual(value);
      expect(histogram.max).toBe(findCell(histogram, value).high);
      expect(histogram.min).toBe(findCell(histogram, value).low);
      expect([...histogram.recordedCells()]).toEqual([
        { lowestValue: histogram.min, highestValue: histogram.max, count: 1 },
      ]);
      const next = findCell(histogram, value).high + 1;
      if (next <= Number.MAX_SAFE_INTEGER) expect(findCell(histogram, next).low).toBe(next);
      const unit = 2 ** histogram.layout.unitMagnitude;
      const error = findCell(histogram, value).size;
      expect(error).toBeLessThanOrEqual(Math.max(unit, value / 10 ** histogram.significantDigits));
    });
    await fc.assert(property, { seed: SEED, numRuns: 300 });
  });

  test("are correct around 2^31, 2^32 and 2^52, and at the largest safe integer", () => {
    const edges = [2 ** 31, 2 ** 32, 2 ** 52].flatMap((edge) => [edge - 1, edge, edge + 1]);
    const histogram = recordAll([...edges, Number.MAX_SAFE_INTEGER], { significantDigits: 5 });
    expect(histogram.totalCount).toBe(10);
    for (const value of edges) {
      expect(countBetween(histogram, value, value), `${value}`).toBeGreaterThan(0);
      expect(findCell(histogram, value).low).toBe(
        value - (value % findCell(histogram, value).size),
      );
    }
    expect(histogram.max).toBe(Number.MAX_SAFE_INTEGER);
    expect(histogram.highestTrackableValue).toBe(Number.MAX_SAFE_INTEGER);
  });

  test("truncate fractional values, both below and above 2^31", () => {
    expect(areEqual(recordAll([12.9, 2 ** 40 + 0.5]), recordAll([12, 2 ** 40]))).toBe(true);
  });
});

describe("range", () => {
  test("rejects an invalid value or count and leaves the histogram unchanged", () => {
    const histogram = recordAll([7], oneHour);
    const before = histogram.copy();
    for (const value of [-1, -0.5, Number.NaN, Infinity, 2 ** 53]) {
      expect(catchHistogramError(() => histogram.record(value)).code, `${value}`).toBe("HDR_RANGE");
      expect(catchHistogramError(() => histogram.recordCount(value, 2)).code, `${value}`).toBe(
        "HDR_RANGE",
      );
    }
    for (const count of [-1, 0.5, Number.NaN, Number.MAX_SAFE_INTEGER]) {
      expect(catchHistogramError(() => histogram.recordCount(7, count)).code, `${count}`).toBe(
        "HDR_RANGE",
      );
    }
    expect(areEqual(histogram, before)).toBe(true);
  });

  test("rejects out-of-range options", () => {
    const wrong: HistogramOptions[] = [
      { significantDigits: 6 },
      { significantDigits: -1 },
      { significantDigits: 2.5 },
      { lowestDiscernibleValue: 0 },
      { lowestDiscernibleValue: 1.5 },
      { lowestDiscernibleValue: 2 ** 40, significantDigits: 5 },
      { lowestDiscernibleValue: 10, highestTrackableValue: 19 },
      { highestTrackableValue: 2 ** 53 },
      { highestTrackableValue: Number.NaN },
    ];
    for (const options of wrong) {
      expect(catchHistogramError(() => new Histogram(options)).code, JSON.stringify(options)).toBe(
        "HDR_OPTION",
      );
    }
  });

  test("grows to the end of the last bucket in use, as in Java", () => {
    const histogram = new Histogram({ highestTrackableValue: 2 });
    expect(histogram.bucketCount).toBe(1);
    histogram.record(2047);
    expect(histogram.highestTrackableValue).toBe(2);
    histogram.record(2048);
    expect(histogram.highestTrackableValue).toBe(4095);
    histogram.record(1_000_000);
    expect(histogram.highestTrackableValue).toBe(2 ** 20 - 1);
    expect(histogram.bucketCount).toBe(10);
    expect(countBetween(histogram, 0, 5000)).toBe(2);
  });
});

describe("operations on histograms", () => {
  const values = fc.array(fc.oneof(fc.nat(3000), fc.nat(), fc.maxSafeNat()), { maxLength: 50 });

  test("add() equals recording the values of both, even with different layouts", async () => {
    const coarse: HistogramOptions = { lowestDiscernibleValue: 1000, significantDigits: 2 };
    const property = fc.property(values, values, (first, second) => {
      const sum = recordAll(first);
      sum.add(recordAll(second));
      expect(areEqual(sum, recordAll([...first, ...second]))).toBe(true);
      // Each cell of the fine layout lies entirely within one cell of the coarse layout.
      const coarseSum = recordAll(first, coarse);
      coarseSum.add(recordAll(second));
      expect(areEqual(coarseSum, recordAll([...first, ...second], coarse))).toBe(true);
    });
    await fc.assert(property, { seed: SEED, numRuns: 200 });
  });

  test("add() resizes the histogram, even for a value in the first cell of a bucket", () => {
    for (const value of [2047, 2048, 4096, 2 ** 40]) {
      const histogram = new Histogram();
      histogram.add(recordAll([value]));
      expect(areEqual(histogram, recordAll([value])), `${value}`).toBe(true);
    }
  });

  test("adding a histogram to itself doubles its counts", () => {
    const histogram = recordAll([1, 5000, 2 ** 40]);
    histogram.add(histogram);
    expect(areEqual(histogram, recordAll([1, 5000, 2 ** 40, 1, 5000, 2 ** 40]))).toBe(true);
  });

  test("copy() is independent of the original, and reset() clears all state", async () => {
    const property = fc.property(values, values, (first, second) => {
      const histogram = recordAll(first);
      const copy = histogram.copy();
      for (const value of second) histogram.record(value);
      expect(areEqual(copy, recordAll(first))).toBe(true);
      histogram.reset();
      expect(areEqual(histogram, new Histogram())).toBe(true);
      for (const value of second) histogram.record(value);
      expect(areEqual(histogram, recordAll(second))).toBe(true);
    });
    await fc.assert(property, { seed: SEED, numRuns: 200 });
  });

  test("an empty histogram reports zero for its statistics", () => {
    const empty = new Histogram();
    expect(empty.summary()).toEqual({ mean: 0, p50: 0, p95: 0, p99: 0, p999: 0, max: 0 });
    expect([empty.min, empty.standardDeviation, empty.totalCount]).toEqual([0, 0, 0]);
    expect(countBetween(empty, 0, 1e9)).toBe(0);
    expect([...empty.recordedCells()]).toEqual([]);
  });

  test("counts beyond 2^32 stay exact", () => {
    const histogram = new Histogram();
    histogram.recordCount(42, 2 ** 33);
    histogram.record(42);
    histogram.record(43);
    expect(countBetween(histogram, 42, 42)).toBe(2 ** 33 + 1);
    expect(histogram.totalCount).toBe(2 ** 33 + 2);
    const full = new Histogram();
    full.recordCount(1, Number.MAX_SAFE_INTEGER - 10);
    expect(catchHistogramError(() => full.add(histogram)).code).toBe("HDR_RANGE");
    expect(full.totalCount).toBe(Number.MAX_SAFE_INTEGER - 10);
  });
});
