// Tests findThresholdCrossing, which finds where a decreasing function reaches a threshold, with
// smooth functions, step functions and functions that are never above the threshold.

import { expect, test } from "vitest";
import { findThresholdCrossing } from "../../../bench/staleness/trip-latency.ts";

function countCalls(decreasing: (x: number) => number) {
  let calls = 0;
  const call = (x: number) => {
    calls++;
    return decreasing(x);
  };
  return { call, calls: () => calls };
}

test.each([
  ["an exponential", (x: number) => Math.exp(-0.0028 * x), Math.log(1000) / 0.0028],
  ["a power law", (x: number) => (1 + x) ** -1.51, 1000 ** (1 / 1.51) - 1],
  ["a very small root", (x: number) => Math.exp(-1e7 * x), Math.log(1000) / 1e7],
  ["a line that reaches zero", (x: number) => Math.max(0, 1 - x / 30), 29.97],
])("%s: the root is found in few calls", (_name, decreasing, root) => {
  const { call, calls } = countCalls(decreasing);
  const found = findThresholdCrossing(call, 0.001, 1e-6);
  expect(found / root).toBeCloseTo(1, 5);
  expect(decreasing(found)).toBeLessThanOrEqual(0.001);
  expect(calls()).toBeLessThan(50);
});

test.each([0.3, 1, 7.25, 1000])("finds a step down to 0 at x = %f", (at) => {
  const { call, calls } = countCalls((x) => (x < at ? 0.5 : 0));
  const found = findThresholdCrossing(call, 0.001, 1e-6);
  expect(found).toBeGreaterThanOrEqual(at);
  expect(found).toBeLessThan(at * (1 + 2e-6));
  expect(calls()).toBeLessThan(60);
});

test("finds the first step of a staircase that is at or below the threshold", () => {
  const staircase = (x: number) => (x < 2 ? 0.5 : x < 5 ? 0.0011 : x < 9 ? 0.001 : 0.0001);
  const found = findThresholdCrossing(staircase, 0.001, 1e-9);
  expect(found).toBeGreaterThanOrEqual(5);
  expect(found).toBeCloseTo(5, 7);
});

test("returns 0 if the function starts at or below the threshold", () => {
  expect(findThresholdCrossing(() => 0, 0.001, 1e-6)).toBe(0);
  expect(findThresholdCrossing(() => 0.001, 0.001, 1e-6)).toBe(0);
});
