import { expect, test } from "vitest";
import { WarmupCheck } from "../../../../bench/measure/steadiness/warmup.ts";

/** Returns the number of windows after which the warm-up ends; undefined if it never does. */
function countWindows(rates: readonly number[], writeFraction = 0, isNewProcess = false) {
  const check = new WarmupCheck(isNewProcess);
  let operations = 0;
  const end = [0, ...rates].findIndex((rate, window) => {
    operations += rate;
    return check.add({ ns: 1e8 * window, operations, writes: writeFraction * operations });
  });
  return { windows: end < 0 ? undefined : end, wasSteady: check.wasSteady };
}

const repeat = (rate: number, count: number) => Array<number>(count).fill(rate);

test("a warm-up ends when its rate has levelled off", () => {
  expect(countWindows(repeat(100, 20)).windows).toBe(5);
  expect(countWindows([10, 20, 30, 50, 70, 90, ...repeat(100, 20)]).windows).toBe(10);
});

test("a new process is not taken to be warm between two tiers of the compiler", () => {
  const rates = [...repeat(30, 6), 50, 60, 70, 80, 90, ...repeat(100, 20)];
  expect(countWindows(rates, 0, true).windows).toBeGreaterThan(12);
});

test.each([1.08, 0.92])("a rate that changes by a factor of %d is never steady", (factor) => {
  const rates = Array.from({ length: 30 }, (_, i) => 1e4 * factor ** i);
  expect(countWindows(rates)).toEqual({ windows: undefined, wasSteady: false });
});

test("noise is no trend", () => {
  expect(countWindows([100, 140, 80, 130, 70, 120, 90]).windows).toBeDefined();
});

test("a warm-up that writes goes on at a steady rate, unless its writes are rare", () => {
  expect(countWindows(repeat(5000, 60), 0.5)).toEqual({ windows: undefined, wasSteady: true });
  expect(countWindows(repeat(5000, 60), 0.05).windows).toBe(5);
});
