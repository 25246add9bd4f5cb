import os from "node:os";
import { expect, test } from "vitest";
import { planRuns } from "../../../bench/plan/plan.ts";
import { EXPERIMENT_PROTOCOL } from "../../../bench/plan/protocol.ts";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import type { Capabilities } from "../../../engines/engine.ts";
import { LOGGED_CAPABILITIES } from "../../../engines/storage/record.ts";

const ENGINES = new Map<string, Capabilities>([
  ["lsm", LOGGED_CAPABILITIES],
  ["memory", { ...LOGGED_CAPABILITIES, maxBatchWrites: 100, maxBatchBytes: 11_600 }],
]);

function plan(engine: string, workload: string, clients = 1) {
  const text = `repeat: 1\nengine: ${engine}\nworkload: {${workload}}\nload: {clients: ${clients}}`;
  return planRuns(parseExperiment(text), ENGINES, os.tmpdir(), EXPERIMENT_PROTOCOL);
}

test.each([
  [
    "memory",
    "name: overwrite, value: 1, batch: 101",
    1,
    /101 writes, but memory .* 100; use --batch 100 or less/,
  ],
  [
    "memory",
    "name: overwrite, value: 101, batch: 100",
    1,
    /memory takes at most .*; use --batch 99 or less/,
  ],
  ["memory", "name: fillbatch, value: 1", 1, /fillbatch makes batches of 1,000 writes/],
  [
    "lsm",
    "name: overwrite, value: 1MB, batch: 500",
    4,
    /for 4 clients together, .* or fewer clients/,
  ],
  [
    "lsm",
    "name: overwrite, value: 1, batch: 1000000",
    4,
    /4,000,000 keys .* --batch 500000 or less/,
  ],
  ["lsm", "name: readrandom, value: 1MB, multiGet: 2000", 1, /multi-gets of .*; use --multi-get/],
])("%s refuses {%s} with %i clients", async (engine, workload, clients, reason) => {
  await expect(plan(engine, workload, clients)).rejects.toThrow(reason);
});

test("each value size is compared with the limit", async () => {
  const { runs } = await plan("[lsm, memory]", "name: overwrite, value: [100, 101], batch: 100");
  const names = runs.map(({ engine, workload }) => `${engine} ${workload.valueBytes}`);
  expect(names.toSorted()).toEqual(["lsm 100", "lsm 101", "memory 100"]);
});

test("the values do not count in a batch of deletes", async () => {
  expect((await plan("memory", "name: deleterandom, value: 1MB, batch: 100")).runs).toHaveLength(1);
});
