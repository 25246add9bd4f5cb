// `--cache` sets the same memory budget for every engine in every command. The budget also
// limits the values that the `memory` engine holds in RAM, unless its `memoryBytes` setting is set.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { createClusterFolder } from "../../../bench/stores/cluster/process-cluster.ts";
import { openEngine } from "../../../engines/registry.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { inProcessCli } from "./run-cli.ts";

const KIB = 1024;
const BUDGET = 512 * KIB;
/** With values of 1000 bytes, this many records exceed the budget. */
const RECORDS = 2000;

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-budget-"));
});

afterAll(() => fs.rmSync(dir, { recursive: true }));

async function measureValueBytes(...argv: string[]): Promise<number> {
  const { out, err, exit } = await inProcessCli(...argv, "--json");
  expect(exit, err).toBe(0);
  const { memoryBytes } = resultSchema.parse(JSON.parse(out)).rows[0]!.stats;
  return (memoryBytes as Record<string, number>).values!;
}

const measureEnginesCommand = (...argv: string[]) =>
  measureValueBytes(
    ...["engines", "--engines", "memory", "--benchmarks", "fillseq", "--value", "1000"],
    ...["--records", String(RECORDS), "--cache", "512KiB", "--dir", dir, ...argv],
  );

test("`engines` stays within the budget, unless memoryBytes overrides it", async () => {
  const residentBytes = await measureEnginesCommand();
  expect(residentBytes).toBeLessThan(BUDGET);
  expect(residentBytes).toBeGreaterThan(BUDGET / 4);
  expect(await measureEnginesCommand("--setting", "memory.memoryBytes=8MiB")).toBeGreaterThan(
    RECORDS * 1000,
  );
});

test("`engines --nodes` applies the budget to all nodes combined", async () => {
  const nodes = ["--suite", "ycsb", "--benchmarks", "workloadc", "--nodes", "2", "--n", "1"];
  const engineArgs = ["--engines", "memory", "--records", String(RECORDS), "--cache", "512KiB"];
  const { out } = await inProcessCli("engines", ...nodes, ...engineArgs, "--dir", dir, "--json");
  const { rows } = resultSchema.parse(JSON.parse(out));
  const residentBytes = rows.map(
    ({ stats }) => (stats.memoryBytes as Record<string, number>).values!,
  );
  expect(residentBytes).toHaveLength(2);
  for (const bytes of residentBytes) expect(bytes).toBeLessThan(BUDGET);
});

test("`ycsb` and `run` stay within the budget", async () => {
  const store = ["--engine", "memory", "--dir", path.join(dir, "ycsb"), "--preset", "workloada"];
  const sizes = ["-p", `recordcount=${RECORDS}`, "--cache", "512KiB"];
  expect(await measureValueBytes("ycsb", "load", ...store, ...sizes)).toBeLessThan(BUDGET);
  const file = path.join(dir, "experiment.yaml");
  const workload = `{name: workloadc, records: ${RECORDS}, operations: 100}`;
  fs.writeFileSync(file, `engine: memory\ncache: 512KiB\nworkload: ${workload}\n`);
  const out = path.join(dir, "experiment");
  expect(await measureValueBytes("run", file, "--out", out)).toBeLessThan(BUDGET);
});

test("the node.yaml of a node process derives memoryBytes from the budget", async () => {
  const shape = {
    cluster: "budget",
    engine: "memory",
    cacheBytes: BUDGET,
    nodes: { dc1: 1 },
    keyspaces: [{ name: "data", replicas: { dc1: 1 } }],
    replicaCalls: "stream" as const,
    port: 7501,
    delayMs: 0,
  };
  const generateEngineSettings = async (name: string, engineSettings = {}) => {
    await createClusterFolder(path.join(dir, name), { ...shape, engineSettings });
    return parse(fs.readFileSync(path.join(dir, name, "n1", "node.yaml"), "utf8")).engineSettings;
  };
  expect(await generateEngineSettings("plain")).toEqual({ memoryBytes: BUDGET - 128 * KIB });
  const given = { memoryBytes: 65_536, snapshotLogBytes: 65_536 };
  expect(await generateEngineSettings("given", given)).toEqual(given);
  // Module paths become absolute, because a node may be restarted from another directory.
  const compaction = path.resolve("mine.ts");
  expect(await generateEngineSettings("module", { compaction: "./mine.ts" })).toMatchObject({
    compaction,
  });
});

test("openEngine does not apply cacheBytes to values, which keep their 1 GiB default", async () => {
  const engine = await openEngine("memory", { dir: path.join(dir, "own"), cacheBytes: BUDGET });
  for (let i = 0; i < RECORDS; i++) {
    await engine.put(Buffer.from(`key ${i}`), new Uint8Array(1000));
  }
  expect(engine.stats().memoryBytes!.values).toBeGreaterThan(RECORDS * 1000);
  await engine.close();
});
