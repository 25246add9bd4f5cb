import { expect, test } from "vitest";
import { MiddleStretch } from "../../../../bench/run/slices/middle-stretch.ts";
import { computeOpsPerSec } from "../../../../bench/run/slices/unpaused-check.ts";

/** Runs slices of 10 ms for a second. `count` returns the operations of one. */
function simulate(count: (ms: number, hasPaused: boolean) => number, repeat = 3) {
  const stretch = new MiddleStretch(1, repeat);
  let now = { ns: 0, operations: 0 };
  for (let ms = 10, hasPaused = false; ms <= 1000 * stretch.totalSeconds; ms += 10) {
    now = { ns: 1e6 * ms, operations: now.operations + count(ms, hasPaused) };
    hasPaused = stretch.mayPause(now);
    if (hasPaused) stretch.onPause(now);
  }
  return stretch.end(now);
}

function computeRatio(count: Parameters<typeof simulate>[0]): number {
  const { sliced, unpaused } = simulate(count)!;
  return computeOpsPerSec(sliced) / computeOpsPerSec(unpaused);
}

test("the stretch adds a quarter to the time in slices", () => {
  expect(simulate(() => 1)).toMatchObject({ sliced: { ns: 1e9 }, unpaused: { ns: 2.5e8 } });
});

test("a process that gets five times as fast has the same rate in both", () => {
  expect(computeRatio((ms) => 300 + ms)).toBeCloseTo(1, 2);
});

test("credit from the pauses shows in the ratio", () => {
  expect(computeRatio((_, hasPaused) => (hasPaused ? 300 : 100))).toBeCloseTo(3, 1);
});

test("a store that stalls for the whole stretch has no ratio", () => {
  expect(simulate((ms) => (ms > 500 && ms <= 750 ? 0 : 1))).toBeUndefined();
});

test("a flush at the same point of every trial falls into one stretch of three", () => {
  const count = (ms: number) => (ms > 600 && ms <= 700 ? 0 : 1);
  const stretches = [1, 2, 3].map((repeat) => simulate(count, repeat)!.unpaused.operations);
  expect(stretches).toEqual([25, 25, 15]);
});
