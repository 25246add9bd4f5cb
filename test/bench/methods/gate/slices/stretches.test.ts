// Goal: the stretches of a run show the rate that its store has without pauses.
// Method: simulate stores in virtual time, with the slicer's calls.

import { expect, test } from "vitest";
import { Stretches } from "../../../../../bench/methods/gate/slices/stretches.ts";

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
  const stretches = new Stretches(length);
  let realMs = 0;
  let slicedMs = 0;
  let now = { ns: 0, operations: 0 };
  for (let ownMs = 1; ownMs <= totalMs; ownMs++) {
    now = { ns: 1e6 * ownMs, operations: now.operations + store(++realMs, ownMs) };
    if (ownMs === totalMs || ownMs % sliceMs !== 0 || !stretches.mayPause(now)) continue;
    stretches.onPause(now);
    slicedMs += sliceMs;
    realMs += pauseMs;
  }
  const { slicedOpsPerSec, unpausedOpsPerSec } = stretches.end(now)!;
  return { gain: slicedOpsPerSec / unpausedOpsPerSec, slicedMs };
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
  ["a limiter", () => createLimiter(100), SHORT],
  ["a limiter that begins late", () => createLimiter(100, 4000), { ...SHORT, totalMs: 10_000 }],
  ["a timer that falls due in every slice", createTimer, SHORT],
])("the stretches show what %s gains or loses by its pauses", (_, create, schedule) => {
  const measureChange = (pauseMs: number) => {
    return Math.abs(Math.log(simulate(create(), { ...schedule, pauseMs }).gain));
  };
  expect(measureChange(0)).toBeLessThan(0.05);
  expect(measureChange(schedule.pauseMs)).toBeGreaterThan(0.3);
});

test.each([SHORT, { ...SHORT, totalMs: 60_000 }])(
  "a steady store runs without a pause for a quarter of the time in slices: %j",
  (schedule) => {
    const { slicedMs, gain } = simulate(() => 100, schedule);
    expect(gain).toBeCloseTo(1);
    expect(slicedMs / schedule.totalMs).toBeCloseTo(0.8, 1);
  },
);

test("a store that speeds up by itself has about the same rate in both", () => {
  expect(simulate((_, ownMs) => 20 + ownMs / 10, SHORT).gain).toBeCloseTo(1, 1);
});
