// Tests the settings that share a cluster and alternate in rounds.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { NodeCounters } from "../../../../bench/measure/record/node-counters.ts";
import type { MeasuredStore } from "../../../../bench/measure/store.ts";
import type { Timer } from "../../../../bench/measure/time/timer.ts";
import { parseQuestions } from "../../../../bench/methods/quorum/questions.ts";
import { completeSpec } from "../../../../bench/methods/quorum/spec.ts";
import { planSharedTrials } from "../../../../bench/plan/rounds.ts";
import { chargeCatchUp, waitForCatchUp } from "../../../../bench/run/rounds/catch-up.ts";
import { poolRows } from "../../../../bench/run/rounds/pool-rows.ts";
import type { Spec } from "../../../../bench/spec/fields.ts";
import type { Row, Staleness } from "../../../../reports/model/result.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { cli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-rounds-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

async function planRuns(spec: Spec) {
  const questions = await parseQuestions(completeSpec({ target: "processes", ...spec }));
  return questions.flatMap(({ planRun }) => {
    return [1, 2].map((count) => planRun({ read: { count }, write: { count } }));
  });
}

describe("the plan", () => {
  test("has one trial for the runs that differ only in R and W", async () => {
    const trials = planSharedTrials(await planRuns({ engine: "lsm,memory" }));
    expect(trials.map(({ runs }) => runs.map(({ engine }) => engine).join())).toEqual([
      "lsm,lsm",
      "memory,memory",
    ]);
  });

  test("gives a run with a fault, or in virtual time, a cluster of its own", async () => {
    const faults = [{ kind: "kill", atMs: 0, of: ["n1"] }] as const;
    const faulty = (await planRuns({})).map((run) => ({ ...run, faults }));
    for (const runs of [faulty, await planRuns({ target: "sim" })])
      expect(planSharedTrials(runs).map(({ rounds }) => rounds)).toEqual([undefined, undefined]);
  });

  test("shares no cluster among inserts, unless rounds spread them over all settings", async () => {
    const count = async (spec: Spec) => {
      return planSharedTrials(await planRuns({ workload: "workloadd", ...spec })).length;
    };
    expect([await count({}), await count({ rate: "1000" })]).toEqual([1, 2]);
  });

  test.each([
    [{ operations: "100000", clients: "4" }, 24],
    [{ operations: "500", clients: "4" }, 5],
    [{ operations: "10", clients: "4" }, 1],
    [{ rate: "1000" }, 1],
  ])("has slices long enough for their clients: %o", async (spec, rounds) => {
    expect(planSharedTrials(await planRuns(spec))[0]!.rounds).toBe(rounds);
  });
});

describe("catching up", () => {
  /** @param read returns the open requests and the hints of a node after so many milliseconds */
  function catchUp(read: (ms: number) => readonly [openRequests: number, hints: number]) {
    let nowNs = 0;
    const after = (ns: number, callback: () => void) => {
      nowNs += ns;
      callback();
    };
    const readNodeCounters = async () => {
      const [openRequests, pendingHints] = read(nowNs / 1e6);
      return [
        { openRequests, activity: { members: [{ pendingHints }] } },
      ] as unknown as NodeCounters;
    };
    const store = { newTarget: {}, readNodeCounters } as unknown as MeasuredStore;
    const host = { clock: { now: () => nowNs }, timer: { after } as unknown as Timer };
    const waiting = waitForCatchUp(store, host, new AbortController().signal);
    return waiting.then((busyNs) => ({ busyMs: busyNs / 1e6, waitedMs: nowNs / 1e6 }));
  }

  test("waits for requests and hints, and times only the requests", async () => {
    const outcome = await catchUp((ms) => [ms <= 7 ? 3 : 0, ms < 50 ? 1 : 0]);
    expect(outcome).toEqual({ busyMs: 8, waitedMs: 50 });
  });

  test("counts for the rate of its slice, except for one round trip", () => {
    const row = makeRow({ opsPerSec: 1000 });
    const slice = chargeCatchUp(row, row.elapsedNs + 1e7, 1e7);
    expect(slice.opsPerSec).toBeCloseTo(500);
    expect(slice.row.opsPerSec).toBe(slice.opsPerSec);
    expect(slice.catchUpMs).toBeCloseTo(row.elapsedNs / 1e6);
  });

  test("fails if the replicas make no progress", async () => {
    await expect(catchUp(() => [1, 0])).rejects.toThrow(/have not caught up/);
  });
});

test("pooled rows have the rate and the share of stale reads of one long run", () => {
  const make = (opsPerSec: number, reads: number, staleReads: number) => {
    const staleness = { reads, staleReads, interval: [0, 1], lostUpdates: 1 } as Staleness;
    return makeRow({ opsPerSec, over: { staleness } });
  };
  const rows = [make(1000, 100, 10), make(3000, 900, 0)];
  const pooled = poolRows(rows);
  expect(pooled.operations).toBe(2 * rows[0]!.operations);
  expect(pooled.opsPerSec).toBeCloseTo(1500);
  expect(pooled.staleness).toMatchObject({ reads: 1000, staleReads: 10, lostUpdates: 2 });
});

const WRITE_MS = 5;

const REGISTRY = new URL("../../../../engines/registry.ts", import.meta.url);

/** One of three nodes takes `WRITE_MS` for each write, which ONE and QUORUM need not await. */
const SLOW_REPLICA = `
import { loadEngine } from ${JSON.stringify(REGISTRY.href)};
const memory = await loadEngine("memory");
export const engine = {
  ...memory,
  name: "slow-replica",
  async open(options) {
    const store = await memory.open(options);
    if (!options.dir.includes("n3")) return store;
    let queue = Promise.resolve();
    for (const name of ["put", "batch"]) {
      const apply = store[name].bind(store);
      store[name] = (...args) => {
        const applied = apply(...args);
        const pause = () => new Promise((resolve) => setTimeout(resolve, ${WRITE_MS}));
        return (queue = queue.then(pause).then(() => applied));
      };
    }
    return store;
  },
};`;

test("a slice waits for the backlog that it leaves, and the slices add up to a row", async () => {
  const engine = path.join(dir, "slow-replica.mjs");
  const out = path.join(dir, "backlog");
  fs.writeFileSync(engine, SLOW_REPLICA);
  const sizes = "--operations 150 --clients 2 --records 20".split(" ");
  const flags = ["--target", "process", "--level", "ONE,QUORUM", "--engine", engine];
  const outcome = await cli("quorum", ...flags, ...sizes, "--out", out);
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  const { rows } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  const [one, quorum] = rows as [Row, Row];
  expect(rows.map(({ operations }) => operations)).toEqual([150, 150]);
  expect(one.rounds!.cluster).toBe(quorum.rounds!.cluster);
  expect(quorum.staleness).toMatchObject({ staleReads: 0, gone: 0 });
  const slices = rows.flatMap(({ rounds }) => rounds!.slices);
  expect(slices).toHaveLength(6);
  // The nodes are asked once in a millisecond.
  expect(slices.some(({ catchUpMs }) => catchUpMs > 1)).toBe(true);
  const durationsMs = slices.map(({ opsPerSec }) => (1000 * 50) / opsPerSec);
  const totalMs = durationsMs.slice(0, 3).reduce((sum, ms) => sum + ms);
  expect(one.opsPerSec).toBeCloseTo((1000 * 150) / totalMs);
});
