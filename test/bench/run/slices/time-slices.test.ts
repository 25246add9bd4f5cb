// Goal: measurements that share a machine get fair time slices, in no fixed order.

import { expect, test } from "vitest";
import { TimeSliceScheduler } from "../../../../bench/run/slices/time-slices.ts";
import { yieldToEventLoop } from "../../../../engines/storage/machine.ts";
import { Random } from "../../../../workloads/random.ts";

/** Returns a task that logs each of its time slices and finishes after the given number of them. */
function createTask(name: string, sliceCount: number, sliceLog: string[]) {
  let taken = 0;
  return async (isAlone: boolean) => {
    sliceLog.push(isAlone ? `${name} alone` : name);
    await yieldToEventLoop();
    return ++taken === sliceCount ? name : undefined;
  };
}

test("each round runs every task once, in a varying order", async () => {
  const scheduler = new TimeSliceScheduler(new Random(1));
  const sliceLog: string[] = [];
  const work = ["a", "b", "c"].map((name) => scheduler.runInSlices(createTask(name, 20, sliceLog)));
  expect(await Promise.all(work)).toEqual(["a", "b", "c"]);
  const rounds = Array.from({ length: 19 }, (_, i) => sliceLog.slice(3 * i, 3 * i + 3).join(""));
  for (const round of rounds) expect([...round].sort().join("")).toBe("abc");
  expect(new Set(rounds).size).toBeGreaterThan(3);
});

test("the last remaining task is still time-sliced, but one that starts alone is not", async () => {
  const scheduler = new TimeSliceScheduler(new Random(1));
  const sliceLog: string[] = [];
  await Promise.all([
    scheduler.runInSlices(createTask("a", 1, sliceLog)),
    scheduler.runInSlices(createTask("b", 3, sliceLog)),
  ]);
  expect([...sliceLog].sort()).toEqual(["a", "b", "b", "b"]);
  await scheduler.runInSlices(createTask("c", 1, sliceLog));
  expect(sliceLog.at(-1)).toBe("c alone");
});

test("a task that fails passes its time slice on to the next task", async () => {
  const scheduler = new TimeSliceScheduler(new Random(1));
  const sliceLog: string[] = [];
  const failing = scheduler.runInSlices(async () => Promise.reject(new Error("broken")));
  const other = scheduler.runInSlices(createTask("b", 2, sliceLog));
  await expect(failing).rejects.toThrow("broken");
  expect(await other).toBe("b");
});
