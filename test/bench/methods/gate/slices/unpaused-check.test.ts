// Goal: the check finds slices that give a store another rate than it has alone, and rarely others.
// Method: simulate stores in virtual time, with the slicer's calls, and compare with a plain run.

import { expect, test } from "vitest";
import { UnpausedCheck } from "../../../../../bench/methods/gate/slices/unpaused-check.ts";
import { Random } from "../../../../../workloads/random.ts";
import { drawNormal } from "../../../../reports/analysis/samples.ts";

/** Returns the operations of a millisecond, given the real time and the store's own. */
type Store = (realMs: number, ownMs: number) => number;

interface Schedule {
  readonly totalMs: number;
  readonly sliceMs: number;
  /** The time that the other version takes between two slices. */
  readonly pauseMs: number;
}

const SHORT: Schedule = { totalMs: 1000, sliceMs: 7, pauseMs: 21 };

function simulate(store: Store, { totalMs, sliceMs, pauseMs }: Schedule) {
  const length = { ns: 1e6 * totalMs, operations: Number.POSITIVE_INFINITY };
  const check = new UnpausedCheck(length);
  let realMs = 0;
  let slicedMs = 0;
  let now = { ns: 0, operations: 0 };
  for (let ownMs = 1; ownMs <= totalMs; ownMs++) {
    now = { ns: 1e6 * ownMs, operations: now.operations + store(++realMs, ownMs) };
    if (ownMs === totalMs || ownMs % sliceMs !== 0 || !check.mayPause(now)) continue;
    check.onPause(now);
    slicedMs += sliceMs;
    realMs += pauseMs;
  }
  return { isContradicted: check.end(now)!.contradicted === true, slicedMs };
}

/** Makes 100 operations in a millisecond, but earns the right to only 30. */
function createLimiter(bucketMs: number, fromMs = 0): Store {
  let tokens = 0;
  let filledMs = 0;
  return (realMs, ownMs) => {
    if (ownMs < fromMs) return 30;
    tokens = Math.min(30 * bucketMs, tokens + 30 * (realMs - (filledMs || realMs - 1)));
    filledMs = realMs;
    const operations = Math.min(100, tokens);
    tokens -= operations;
    return operations;
  };
}

/** A timer blocks for 3 ms in every 20 of real time, and falls due during a pause. */
function createTimer(): Store {
  let dueMs = 0;
  let blockedMs = 0;
  return (realMs) => {
    if (realMs >= dueMs) [dueMs, blockedMs] = [realMs + 20, 3];
    return blockedMs-- > 0 ? 0 : 100;
  };
}

test.each([
  ["a limiter in short slices", () => createLimiter(100), SHORT],
  ["a limiter that begins late", () => createLimiter(100, 4000), { ...SHORT, totalMs: 10_000 }],
  ["a timer that falls due in every slice", createTimer, SHORT],
])("%s contradicts its slices, unless they have no pauses", (_, create, schedule) => {
  expect(simulate(create(), { ...schedule, pauseMs: 0 }).isContradicted).toBe(false);
  expect(simulate(create(), schedule).isContradicted).toBe(true);
});

test.each([SHORT, { ...SHORT, totalMs: 60_000 }])(
  "a steady store runs without a pause for a quarter of its slices, and has those: %j",
  (schedule) => {
    const { slicedMs, isContradicted } = simulate(() => 100, schedule);
    expect(isContradicted).toBe(false);
    expect(slicedMs / schedule.totalMs).toBeCloseTo(0.8, 1);
  },
);

test.each<[string, Store]>([
  ["slows down", (_, ownMs) => 1e5 / (200 + ownMs)],
  ["starts at a third of its speed", (_, ownMs) => (ownMs < 250 ? 30 : 100)],
  ["speeds up", (_, ownMs) => 20 + ownMs / 10],
])("all slices count for a store that %s by itself", (_, store) => {
  const { isContradicted, slicedMs } = simulate(store, SHORT);
  expect(isContradicted).toBe(false);
  expect(slicedMs).toBeGreaterThan(0.75 * SHORT.totalMs);
});

test("a speed that varies by 15 % every 50 ms contradicts the slices in under 3 % of runs", () => {
  const contradicted = Array.from({ length: 500 }, (_, seed) => {
    const random = new Random(seed);
    const speeds = Array.from({ length: 21 }, () => 100 * Math.exp(0.15 * drawNormal(random)));
    const { isContradicted } = simulate((_, ownMs) => speeds[Math.floor(ownMs / 50)]!, SHORT);
    return isContradicted ? seed : undefined;
  }).filter((seed) => seed !== undefined);
  expect(contradicted.length, `seeds ${contradicted}`).toBeLessThan(15);
});
