import { expect, test } from "vitest";
import { computeWilsonInterval } from "../../../bench/staleness/confidence.ts";

test("computeWilsonInterval matches published Wilson score intervals", () => {
  // Source: R. G. Newcombe, "Two-sided confidence intervals for the single proportion", Statistics
  // in Medicine 17 (1998), which gives the score method's intervals for these proportions.
  const table: [number, number, number, number][] = [
    [81, 263, 0.2553, 0.3662],
    [15, 148, 0.0624, 0.1605],
    [0, 20, 0, 0.1611],
    [1, 29, 0.0061, 0.1718],
  ];
  for (const [count, total, low, high] of table) {
    const interval = computeWilsonInterval(count, total);
    expect(interval[0]).toBeCloseTo(low, 4);
    expect(interval[1]).toBeCloseTo(high, 4);
  }
});

test("the interval is [0, 1] without samples, and ends at 1 for a proportion of 1", () => {
  expect(computeWilsonInterval(0, 0)).toEqual([0, 1]);
  expect(computeWilsonInterval(5, 5)[1]).toBe(1);
});
