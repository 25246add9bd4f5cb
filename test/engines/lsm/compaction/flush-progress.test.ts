// Checks how the progress of a flush reaches the writers, with a timer that the test fires.

import { expect, test } from "vitest";
import { FlushProgress } from "../../../../engines/lsm/compaction/flush-progress.ts";

function createProgress() {
  const reports: number[] = [];
  const timers = new Set<() => void>();
  const progress = new FlushProgress(
    (bytes) => reports.push(bytes),
    (_delayMs, onElapsed) => {
      timers.add(onElapsed);
      return () => timers.delete(onElapsed);
    },
  );
  const pause = (): void => {
    const [onElapsed] = timers;
    timers.clear();
    onElapsed!();
  };
  return { progress, reports, timers, pause };
}

test("writers get some progress in each pause, and all of it by the end", () => {
  const { progress, reports, timers, pause } = createProgress();
  for (let step = 0; step < 100; step++) progress.add(65_536);
  for (let i = 0; i < 200; i++) pause();
  expect(reports).toHaveLength(300);
  expect(reports.slice(100)).toEqual(reports.slice(100).sort((left, right) => right - left));
  progress.end();
  expect(Math.min(...reports)).toBeGreaterThan(0);
  expect(reports.reduce((sum, bytes) => sum + bytes)).toBe(100 * 65_536);
  expect(timers.size).toBe(0);
});

test("the timer stops when nothing is left to hand out", () => {
  const { progress, reports, timers, pause } = createProgress();
  progress.add(8);
  for (let i = 0; i < 3; i++) pause();
  expect([reports, timers.size]).toEqual([[6, 1, 1], 0]);
});
