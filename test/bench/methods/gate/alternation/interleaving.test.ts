import os from "node:os";
import { expect, test } from "vitest";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { runInterleaved } from "../../../../../bench/methods/gate/alternation/interleaving.ts";
import { scaleOperations } from "../../../../../bench/methods/gate/alternation/run-length.ts";
import { SliceArbiter } from "../../../../../bench/methods/gate/alternation/slice-arbiter.ts";
import type { Side } from "../../../../../bench/methods/gate/round.ts";
import { makeRow } from "../../../../reports/fixture.ts";

/** Plays the stages of each version, and returns who ran in each slice. */
async function play(stages: Readonly<Record<Side, readonly number[]>>): Promise<string> {
  const arbiter = new SliceArbiter(["base", "head"]);
  const running = new Set<string>();
  const slices: string[] = [];
  const run = async (side: Side) => {
    for (const stage of stages[side]) {
      await arbiter.request(side, { stage, isUntimed: stage % 2 === 0 });
      running.add(`${side[0]}${stage}`);
      await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
      if (running.size > 0) slices.push([...running].join("+"));
      running.clear();
    }
    arbiter.leave(side);
  };
  await Promise.all([run("base"), run("head")]);
  return slices.join(" ");
}

test("versions load together, take turns, and wait for each other between benchmarks", async () => {
  expect(await play({ base: [0, 1, 1, 2, 3], head: [0, 1, 1, 1, 1, 2, 3] })).toBe(
    "b0+h0 b1 h1 h1 b1 h1 h1 b2+h2 b3 h3",
  );
});

const createSide = (side: Side, engine: string, ...flags: string[]) => {
  const args = ["engines", "--engines", engine, "--benchmarks", "readrandom", "--records", "100"];
  const { signal } = new AbortController();
  return { dir: os.tmpdir(), args: [...args, ...flags], env: {}, signal, side };
};

test.each([
  [["--time", "0.1s"], true],
  [["--time", "0.1s", "--rate", "100"], false],
])("two processes with %j alternate in slices: %s", async (flags, isInterleaved) => {
  const base = createSide("base", "memory", ...flags);
  const head = createSide("head", "hashlog", ...flags);
  const pair = await runInterleaved({ base, head }, ["base", "head"]);
  expect(pair).toMatchObject({
    isInterleaved,
    base: { rows: [{ engine: "memory", errors: 0 }] },
    head: { rows: [{ engine: "hashlog", errors: 0 }] },
  });
});

test("a benchmark that deletes keeps its length", () => {
  const over = { elapsedNs: 1e6 };
  expect(scaleOperations([makeRow({ operations: ["DELETE"], over })])).toBeUndefined();
});

test("a version that fails stops the other, and its error is reported", async () => {
  const sides = {
    base: createSide("base", "memory", "--time", "1h"),
    head: createSide("head", "nosuch"),
  };
  await expect(runInterleaved(sides, ["base", "head"])).rejects.toMatchObject({ side: "head" });
});

test.each([
  [[0.1, 0.1], 4000],
  [[0.1, 0.35], 2000],
  [[0.1, 5], undefined],
  [[0.5, 0.6], undefined],
])("benchmarks of 1,000 operations in %j s get %s operations", (seconds, operations) => {
  const over = (time: number) => ({ records: 1000, operations: 1000, elapsedNs: time * 1e9 });
  expect(scaleOperations(seconds.map((time) => makeRow({ over: over(time) })))).toBe(operations);
});
