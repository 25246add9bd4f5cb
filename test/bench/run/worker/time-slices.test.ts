// Goal: measurements that share a machine take turns fairly, and none has a fixed place.

import { expect, test } from "vitest";
import { TimeSliceScheduler } from "../../../../bench/run/worker/time-slices.ts";
import { turn } from "../../../../engines/storage/machine.ts";
import { Random } from "../../../../workloads/random.ts";

/** Work that notes its turns and is done after so many. */
function worker(name: string, turns: number, seen: string[]) {
  let taken = 0;
  return async (isAlone: boolean) => {
    seen.push(isAlone ? `${name} alone` : name);
    await turn();
    return ++taken === turns ? name : undefined;
  };
}

test("each round has everybody once, in an order that changes", async () => {
  const turns = new TimeSliceScheduler(new Random(1));
  const seen: string[] = [];
  const work = ["a", "b", "c"].map((name) => turns.runInSlices(worker(name, 20, seen)));
  expect(await Promise.all(work)).toEqual(["a", "b", "c"]);
  const rounds = Array.from({ length: 19 }, (_, i) => seen.slice(3 * i, 3 * i + 3).join(""));
  for (const round of rounds) expect([...round].sort().join("")).toBe("abc");
  expect(new Set(rounds).size).toBeGreaterThan(3);
});

test("who is left over goes on in turns, as before", async () => {
  const turns = new TimeSliceScheduler(new Random(1));
  const seen: string[] = [];
  await Promise.all([
    turns.runInSlices(worker("a", 1, seen)),
    turns.runInSlices(worker("b", 3, seen)),
  ]);
  expect([...seen].sort()).toEqual(["a", "b", "b", "b"]);
  await turns.runInSlices(worker("c", 1, seen));
  expect(seen.at(-1)).toBe("c alone");
});

test("work that fails gives its turn on", async () => {
  const turns = new TimeSliceScheduler(new Random(1));
  const seen: string[] = [];
  const failing = turns.runInSlices(async () => Promise.reject(new Error("broken")));
  const other = turns.runInSlices(worker("b", 2, seen));
  await expect(failing).rejects.toThrow("broken");
  expect(await other).toBe("b");
});
