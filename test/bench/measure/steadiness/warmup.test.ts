import { expect, test } from "vitest";
import { WarmupCheck } from "../../../../bench/measure/steadiness/warmup.ts";

const RECORDS = 1000;

/** Returns the number of windows after which the warm-up ends; undefined if it never does. */
function countWindows(
  rates: readonly number[],
  writeFraction = 0,
  isNewProcess = false,
  plan = {},
) {
  const check = new WarmupCheck({
    records: RECORDS,
    cachedRecords: 0,
    limitNs: 6e9,
    isNewProcess,
    isNative: false,
    ...plan,
  });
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

test("writes go on until they have overwritten the store four times, unless they are rare", () => {
  expect(countWindows(repeat(200, 60), 0.5).windows).toBe(40);
  expect(countWindows(repeat(200, 10), 0.5)).toEqual({ windows: undefined, wasSteady: true });
  expect(countWindows(repeat(200, 40), 0.05).windows).toBe(5);
});

test("a run that follows one with many writes waits only for a steady rate", () => {
  expect(countWindows(repeat(200, 60), 0.5, false, { isWarmForWrites: true }).windows).toBe(5);
});

test("writes that could not overwrite the store once in the time are not waited for", () => {
  expect(countWindows(repeat(30, 60), 0.5).windows).toBe(5);
  expect(countWindows(repeat(40, 60), 0.5).windows).toBeUndefined();
});

test("writes that can cycle the write buffers in the time are waited for", () => {
  const plan = { cachedRecords: 300 };
  expect(countWindows(repeat(30, 60), 0.5, false, plan).windows).toBe(20);
  expect(countWindows(repeat(4, 60), 0.5, false, plan).windows).toBe(5);
});

test("a native engine needs no time for the compiler", () => {
  expect(countWindows(repeat(5000, 60), 0.5, true, { isNative: true }).windows).toBe(10);
});

test("a short warm-up does not wait for the compiler until its very end", () => {
  const { wasSteady } = countWindows(repeat(5000, 15), 0.5, true, { limitNs: 1.5e9 });
  expect(wasSteady).toBe(true);
});

test("a new process that writes is not warm before 3.5 s", () => {
  expect(countWindows(repeat(5000, 60), 0.5, true).windows).toBe(35);
  expect(countWindows(repeat(5000, 30), 0.5, true).wasSteady).toBe(false);
  expect(countWindows(repeat(5000, 60), 0, true).windows).toBe(10);
});
