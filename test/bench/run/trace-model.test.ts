// Runs a saved model where commands and experiments take a trace.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openTrace, planDraw } from "../../../bench/system/input/trace-source.ts";
import { parseResult } from "../../../reports/stored/read.ts";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import { cli, inProcessCli } from "../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-trace-model-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const MODEL = path.join(dir, "model.json");
/** This is more than the default number of records of an experiment. */
const KEYS = 12_000;

beforeAll(async () => {
  const trace = path.join(dir, "trace.csv");
  const lines = Array.from({ length: 2 * KEYS }, (_, i) => `get,key${i >> 1},10\n`);
  fs.writeFileSync(trace, lines.join(""));
  expect((await cli("trace", trace, "--save-model", MODEL)).exit).toBe(0);
});

async function runEngines(...flags: string[]) {
  const common = ["--engines", "memory", "--trace", MODEL, "--warmup", "0", "--json"];
  const { out, err, exit } = await inProcessCli("engines", ...common, "--dir", dir, ...flags);
  expect(exit, err).toBe(0);
  return parseResult(out).rows[0]!;
}

test("engines runs a model at the size of its trace by default", async () => {
  const { operations, records, notes } = await runEngines();
  expect(operations).toBe(2 * KEYS);
  expect(records / KEYS).toBeCloseTo(1, 1);
  expect(notes.join()).toContain("were drawn from a model");
});

test("--operations sets its length, and --records bounds its keys", async () => {
  const row = await runEngines("--operations", "50000", "--records", "100");
  expect(row).toMatchObject({ operations: 50_000, records: 100, errors: 0 });
});

test("an experiment takes the keys of the model, and can sweep their number", async () => {
  const listKeys = async (name: string, fields: object) => {
    const file = path.join(dir, `${name}.yaml`);
    const workload = { name: "trace", trace: MODEL, ...fields };
    fs.writeFileSync(file, JSON.stringify({ engine: "memory", workload }));
    const { out } = await inProcessCli("run", file, "--json", "--out", path.join(dir, name));
    return parseResult(out).rows.map(({ stats }) => Number(stats.keys));
  };
  expect((await listKeys("default", {}))[0]! / KEYS).toBeCloseTo(1, 1);
  expect((await listKeys("sweep", { records: [10, 20] })).sort()).toEqual([10, 20]);
});

test("a run above the longest draw repeats it", () => {
  expect(planDraw(MODEL, 1e9, 100)).toEqual({ operations: 20_000_000, records: 100 });
  const trace = openTrace(MODEL, { operations: 1000, records: 100 });
  const options = { trace, operations: 5000, valueBytes: 10, seed: 1 };
  expect(new TraceWorkload(options, new Map()).operationCount).toBe(5000);
});

test("a damaged model, and a speed, are refused", async () => {
  const damaged = path.join(dir, "damaged.json");
  fs.writeFileSync(damaged, fs.readFileSync(MODEL, "utf8").slice(0, 200));
  expect(await cli("engines", "--trace", damaged)).toMatchObject({
    exit: 64,
    err: expect.stringContaining("may be cut off"),
  });
  expect((await cli("engines", "--trace", MODEL, "--speed", "1")).err).toContain("no timestamps");
});

test("an experiment is measured again after its model has changed", async () => {
  const [model, file] = ["edited.json", "edited.yaml"].map((name) => path.join(dir, name));
  const workload = { name: "trace", trace: model, operations: 100 };
  fs.writeFileSync(file!, JSON.stringify({ engine: "memory", workload }));
  const readValueBytes = async (valueBytes: number) => {
    fs.writeFileSync(path.join(dir, "edited.csv"), `get,key,${valueBytes}\n`);
    await cli("trace", path.join(dir, "edited.csv"), "--save-model", model!);
    const { out } = await inProcessCli("run", file!, "--json", "--out", `${file}.out`);
    return parseResult(out).rows[0]!.valueBytes;
  };
  expect([await readValueBytes(10), await readValueBytes(20)]).toEqual([10, 20]);
});

test("after its recorded trace has changed, an experiment is measured again", async () => {
  const [trace, file] = ["csv", "yaml"].map((extension) => path.join(dir, `changed.${extension}`));
  const workload = { name: "trace", trace, warmup: 0 };
  fs.writeFileSync(file!, JSON.stringify({ engine: "memory", workload }));
  const readValueBytes = async (valueBytes: number) => {
    fs.writeFileSync(trace!, `get,key,${valueBytes}\n`);
    const { out } = await inProcessCli("run", file!, "--json", "--out", `${file}.out`);
    return parseResult(out).rows[0]!.valueBytes;
  };
  expect(await readValueBytes(10)).toBe(10);
  expect(await readValueBytes(20)).toBe(20);
});
