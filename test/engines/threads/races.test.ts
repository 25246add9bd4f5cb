// Goal: a thread that is attached to an engine reads correct values in every interleaving with the
// owner (the thread that opened the engine and writes), and with every reordering that the
// ECMAScript memory model allows. memory-model.ts tries them all.
//
// The product has no switches that plant races. To see a test fail, make one of these edits. Each
// is followed by the memory models, engines and tests that find it.
//  - `EntryArena.set` stores offset and length before the version is odd: both models, "the fields
//    of an index entry".
//  - `FollowingReader.#isCurrent` uses `Atomics.load`, and so has no fence after a read: arm64,
//    `lsm`, "a failed batch whose space is reused".
//  - `OwnedEngine.atomically` only adds 2 to its counter at the end: both models, every engine, "a
//    batch".
//  - `Session.collect` answers before the write: both models, every engine, "a write through the
//    mailbox".
//  - `FollowingReader.#catchUp` does not call `receive`: both models, every engine, "a write that
//    allocates new pages and memtables".
//  - `HotReader.read` stores to private memory, which is only a local fence, and then loads the
//    version: arm64, `memory`, "an overwrite".
//  - `findSharedRecord` uses a plain load: arm64, `lsm`, "an insert".
//  - `KeyIndex.insertRange` uses a plain store: arm64, "a key that is found in the index".
//  - `LsmReader.read` does not check its bounds: x64, `lsm`, "a failed batch whose space is
//    reused".
//  - `SharedBlocks.find` ends with `Atomics.load`: arm64, "a cached block is not mixed".

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { afterAll, describe, expect, test } from "vitest";
import { inTempDir } from "../support/stores.ts";
import type { Architecture } from "./memory-model.ts";
import type { Outcome, RaceRequest, Scenario, Writes } from "./race-thread.ts";

const THREAD = new URL("./race-thread.ts", import.meta.url);
/** Two of these fill a log buffer of `hashlog`, and a memtable of `lsm`. */
const LARGE = "x".repeat(40_000);

const SCENARIOS: Record<string, Scenario> = {
  "an overwrite": {
    before: { k: "aaaaa" },
    steps: [{ writes: { k: "BBBBBBB" } }],
    reads: [["k"], ["k"]],
  },
  "an overwrite of a record in a full buffer": {
    before: { k: "aa", x: LARGE, y: LARGE },
    steps: [{ writes: { k: "BBBBBBBBB" } }],
    reads: [["k"]],
  },
  "an insert": { before: { other: "o" }, steps: [{ writes: { k: "a" } }], reads: [["k"]] },
  "a delete": { before: { k: "a" }, steps: [{ writes: { k: null } }], reads: [["k"], ["k"]] },
  "a batch": {
    before: { k: "a", l: "a" },
    steps: [{ writes: { k: "B", l: "B" }, by: "batch" }],
    reads: [["k", "l"]],
  },
  "a write through the mailbox": {
    before: { k: "a" },
    steps: [{ writes: { k: "B" }, by: "mailbox" }],
    reads: [["k"]],
  },
  "a write that allocates new pages and memtables": {
    before: {},
    steps: [{ writes: { x: LARGE + LARGE, k: "a" } }],
    reads: [["k"]],
  },
  "a failed batch whose space is reused": {
    before: { k: "a" },
    steps: [
      { writes: { l: "B", k: "B" }, by: "failed batch" },
      // If misread as a length in a record header, these bytes mean almost 4 GiB.
      { writes: { m: "\xf0".repeat(60) } },
    ],
    reads: [["k"]],
  },
};

/** Returns the successive states of the store, and the index of the state after each step. */
function listStates({ before, steps }: Scenario): { states: Writes[]; ends: number[] } {
  const states = [before];
  const ends = [0];
  for (const { writes, by } of steps) {
    const previous = states.at(-1)!;
    states.push({ ...previous, ...writes });
    // A write is visible before its commit, and is undone if that fails.
    if (by === "failed batch") states.push(previous);
    ends.push(states.length - 1);
  }
  return { states, ends };
}

/**
 * Checks that each read sees a single state, no older than any acknowledged write or earlier read.
 */
function isLinearizable(scenario: Scenario, { acknowledged, values, error }: Outcome): boolean {
  const { states, ends } = listStates(scenario);
  let oldest = ends[acknowledged]!;
  for (const [i, found] of values.entries()) {
    const matches = (state: Writes) =>
      scenario.reads[i]!.every((key, k) => (state[key] ?? null) === found[k]);
    oldest = states.findIndex((state, at) => at >= oldest && matches(state));
    if (oldest < 0) return false;
  }
  return error === undefined;
}

describe.each<Architecture>(["x64", "arm64"])("%s", (architecture) => {
  let worker: Worker | undefined;
  afterAll(() => worker?.terminate());

  async function explore(request: RaceRequest): Promise<string[]> {
    worker ??= new Worker(THREAD, { workerData: architecture }).on("exit", () => {
      worker = undefined;
    });
    worker.postMessage(request);
    const [results] = await once(worker, "message");
    if (!Array.isArray(results)) throw results;
    return results;
  }

  test("the fields of an index entry always come from the same write", async () => {
    const results = await explore({ protocol: "index entry" });
    expect(results).toEqual(["1,100,5", "1,200,7", "1,300,5", "2,100,9", "retry"]);
  });

  test("a key that is found in the index is complete", async () => {
    expect(await explore({ protocol: "index slot" })).toEqual(["absent", "key"]);
  });

  test("a cached block is not mixed with the one that replaces it", async () => {
    const results = await explore({ protocol: "block cache" });
    expect(results).toEqual(["0: absent", "0: b0", "10: absent", "10: b10"]);
  });

  test("a batch taken from the mailbox is complete", async () => {
    expect(await explore({ protocol: "mailbox" })).toEqual(["empty", "k=v"]);
  });

  describe.each(["hashlog", "memory", "lsm"])("%s", (engine) => {
    test.each(Object.entries(SCENARIOS))(
      "reads are linearizable during %s",
      async (_, scenario) => {
        await inTempDir(async (dir) => {
          const results = await explore({ engine, dir, scenario });
          const outcomes = results.map((text) => JSON.parse(text) as Outcome);
          expect(outcomes.filter((outcome) => !isLinearizable(scenario, outcome))).toEqual([]);
          // A reader that always fell back to the owner would pass the check above trivially.
          const last = outcomes.filter((outcome) => outcome.acknowledged === scenario.steps.length);
          expect(last.map(({ values }) => values.length)).toEqual([scenario.reads.length]);
        });
      },
    );
  });
});
