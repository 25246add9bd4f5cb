// Replays traces in time through the command line.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { toRepeatable } from "../../../bench/methods/choose/questions/workload.ts";
import { checkMemoryLimits } from "../../../bench/run/memory-limits.ts";
import { openTrace } from "../../../bench/system/input/trace-source.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { getConditionsKey } from "../../../reports/stored/conditions.ts";
import { inProcessCli } from "../cli/run-cli.ts";
import { planYamlLines } from "../plan/plans.ts";

let dir = "";
const getPath = (name: string) => path.join(dir, name);

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-speed-"));
  const lines = ["0,set,a,10,100", "50.5,get,a,10,", "150,get,a,10,", "200,get,b,10,"];
  const header = "timestamp,op,key,size,ttl";
  fs.writeFileSync(getPath("timed.csv"), [header, ...lines, ""].join("\n"));
  fs.writeFileSync(getPath("untimed.csv"), "get,a,10\n");
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true });
});

function runEngines(...flags: string[]) {
  const args = flags.map((flag) => (flag.endsWith(".csv") ? getPath(flag) : flag));
  return inProcessCli("engines", "--engines", "memory", "--dir", dir, ...args);
}

test("each speed replays the whole trace, and an expired key is a miss", async () => {
  const flags = ["--trace", "timed.csv", "--speed", "10000, 20000", "--json"];
  const { exit, out, err } = await runEngines(...flags);
  expect(exit, err).toBe(0);
  const { rows } = resultSchema.parse(JSON.parse(out));
  expect(rows.map(({ loop }) => loop)).toMatchObject([
    { speed: 10_000, ratePerSec: 200 },
    { speed: 20_000, ratePerSec: 400 },
  ]);
  expect(new Set(rows.map(getConditionsKey)).size).toBe(2);
  for (const row of rows) {
    expect(row).toMatchObject({ operations: 4, errors: 0, warmup: { operations: 0 } });
    expect(row.perOperation.map(({ operation, returns }) => [operation, returns])).toEqual([
      ["READ", { OK: 2, NOT_FOUND: 1 }],
      ["UPDATE", { OK: 1 }],
      ["EXPIRE", { OK: 1 }],
    ]);
  }
});

test("without a speed, the whole trace is replayed with a delete for each expiry", async () => {
  const file = getPath("cache.csv");
  const writes = Array.from({ length: 20 }, (_, i) => `${i},set,k${i},10,5\n`);
  fs.writeFileSync(file, `timestamp,op,key,size,ttl\n${writes.join("")}19,get,k0,10,\n`);
  const { runs } = await planYamlLines(
    JSON.stringify({ workload: { name: "trace", trace: file } }),
  );
  expect(runs[0]!.workload.operations).toBe(36);
  expect(toRepeatable(openTrace(file), file)).toHaveLength(36);

  const { exit, out, err } = await runEngines("--trace", "timed.csv", "--warmup", "0", "--json");
  expect(exit, err).toBe(0);
  const [row] = resultSchema.parse(JSON.parse(out)).rows;
  expect(row!.perOperation.map(({ operation, returns }) => [operation, returns])).toEqual([
    ["READ", { OK: 2, NOT_FOUND: 1 }],
    ["UPDATE", { OK: 1 }],
    ["DELETE", { OK: 1 }],
  ]);
});

test("the probe for a memory limit has no trace, so it does not inherit the speed", async () => {
  const workload = { name: "trace", trace: getPath("timed.csv") };
  const [run] = (await planYamlLines(JSON.stringify({ workload, load: { speed: 1 } }))).runs;
  const execute = vi.fn().mockResolvedValue({});
  await checkMemoryLimits([{ ...run!, seed: 1, memoryBytes: 2 ** 29 }], execute);
  expect(execute.mock.lastCall![0].offer).toEqual({ kind: "closed" });
});

test.each([
  [20_000, [{ offer: { speed: 4999 }, workload: { operations: 5000 } }]],
  [20_001, []],
])(
  "a replay of %i records has its rehearsal at a higher speed, or none",
  async (records, expected) => {
    const trace = getPath(`${records}.csv`);
    const reads = Array.from({ length: records }, (_, i) => `${i},get,k${i},10\n`);
    fs.writeFileSync(trace, `timestamp,op,key,size\n${reads.join("")}`);
    const file = { workload: { name: "trace", trace }, load: { speed: 1 } };
    const { runs, rehearsal } = (await planYamlLines(JSON.stringify(file))).trials[0]!;
    expect(runs).toMatchObject([{ offer: { speed: 1 } }]);
    expect(rehearsal).toMatchObject(expected);
  },
);

test.each([
  ["--trace timed.csv --speed 1 --rate 10", "cannot be combined with a rate"],
  ["--trace timed.csv --speed 1 --think-time 5ms", "think time"],
  ["--trace timed.csv --speed 1 --cores 2", "remove cores"],
  ["--trace timed.csv --speed 0", "must be at least 0.001"],
  ["--trace timed.csv --speed 1 --benchmarks trace,queue", "no other benchmark"],
  ["--speed 1", "add --trace FILE"],
  ["--trace untimed.csv --speed 1", "has no timestamps"],
])("engines %s is refused", async (flags, message) => {
  const { exit, err } = await runEngines(...flags.split(" "));
  expect([exit, err]).toEqual([64, expect.stringContaining(message)]);
});

test.each([
  ["workloada", "speed requires a trace"],
  ["{name: trace, trace: DIR/untimed.csv}", "has no timestamps"],
])("an experiment with a speed and workload %s is refused", async (workload, message) => {
  const text = `engine: memory\nload: {speed: 1}\nworkload: ${workload}\n`;
  fs.writeFileSync(getPath("x.yaml"), text.replace("DIR", dir));
  const { exit, err } = await inProcessCli("run", getPath("x.yaml"), "--dry-run");
  expect([exit, err]).toEqual([64, expect.stringContaining(message)]);
});
