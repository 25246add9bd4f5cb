import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { makeWorkload } from "../../../../bench/measure/shared-workload.ts";
import type { PlannedRun, RunWorkload } from "../../../../bench/plan/planned-run.ts";
import { describeUsage, isRelevant } from "../../../../bench/run/checks/call-usage.ts";
import { CALL_CHECK } from "../../../../bench/run/checks/calls.ts";
import { toSharedWorkload } from "../../../../bench/targets/run-target.ts";
import { conformanceCases } from "../../../../engines/conformance/suite.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { createChecks } from "../../../support/run-checks.ts";
import { cli } from "../../cli/run-cli.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-call-check-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

function plan(name: string, own: Partial<RunWorkload> = {}, changes: Partial<PlannedRun> = {}) {
  const { cluster: _, ...base } = createTestRun(createClusterSpec(1, 1));
  const dbBench = name.startsWith("workload") ? {} : { dbBench: { seed: 1 } };
  const workload = { ...base.workload, name, ...dbBench, ...own };
  const run: PlannedRun = { ...base, target: "engine", clients: 1, workload, ...changes };
  return { run, usage: describeUsage(run, makeWorkload(toSharedWorkload(run))) };
}

function listSelected(...args: Parameters<typeof plan>): string[] {
  const { usage } = plan(...args);
  return conformanceCases().flatMap((each) => (isRelevant(each, usage) ? each.name : []));
}

test("every case declares its calls", () => {
  expect(conformanceCases().filter(({ calls }) => calls === undefined)).toEqual([]);
});

test.each([
  ["workloadc", {}, ["get"]],
  ["workloada", {}, ["get", "put"]],
  ["workloade", {}, ["put", "scan"]],
  ["readrandom", { multiGet: 8 }, ["getMany"]],
  ["overwrite", { batch: 8 }, ["batch"]],
  ["deleterandom", {}, ["delete"]],
  ["readwhilewriting", { dbBench: { seed: 1, writer: { seed: 2 } } }, ["get", "put"]],
  ["compact", {}, ["compact"]],
])("%s with %j calls %j", (name, own, calls) => {
  expect([...plan(name, own).usage.calls].sort()).toEqual(calls);
});

test("a case about a size is selected only for a workload that reaches it", () => {
  const large = "limits: a value of 16 MiB";
  expect(listSelected("overwrite").filter((name) => /^limits|empty/.test(name))).toEqual([]);
  expect(listSelected("overwrite", { valueBytes: 2 ** 24 })).toContain(large);
});

test("the cases of threads are selected only for a run with several", () => {
  const hasThreads = (names: string[]) => names.some((name) => name.startsWith("threads"));
  expect(hasThreads(listSelected("readrandom"))).toBe(false);
  expect(hasThreads(listSelected("readrandom", {}, { cores: 2, clients: 2 }))).toBe(true);
});

/** Writes a variant of `memory`. `members` may use `engine`, and `share` to return one buffer. */
function writeEngine(name: string, members: string): string {
  const open = `async (options) => {
    const engine = await memoryModule.open(options);
    const cache = new Map();
    const share = (value) => {
      const text = value && Buffer.from(value).toString("latin1");
      if (!cache.has(text)) cache.set(text, value);
      return cache.get(text);
    };
    const own = { ${members} };
    const get = (_, key) => own[key] ?? engine[key]?.bind?.(engine) ?? engine[key];
    return new Proxy(engine, { get });
  }`;
  return writeEngineVariant(root, name, `{ open: ${open} }`);
}

async function check(engine: string, name: string, own: Partial<RunWorkload> = {}) {
  const { run } = plan(name, own, { engine });
  const checks = createChecks([CALL_CHECK], root);
  await checks.before(run);
  return (await checks.after(makeRow(), run)).checks?.results?.reason;
}

test("values are found that are uncopied only at the run's length", async () => {
  const engine = writeEngine(
    "large",
    `get(key) {
      const value = engine.get(key);
      return value?.length > 1e5 ? share(value) : value;
    }`,
  );
  expect(await check(engine, "readrandom", { valueBytes: 2e5 })).toMatch(
    /owns the buffer that get/,
  );
  expect(await check(engine, "readrandom")).toBeUndefined();
}, 60_000);

test("an engine that refuses empty keys and values may be measured without them", async () => {
  const engine = writeEngine(
    "picky",
    `put(key, value) {
      if (key.length === 0 || value.length === 0) throw new Error("empty");
      return engine.put(key, value);
    }`,
  );
  expect(await check(engine, "workloade")).toBeUndefined();
}, 60_000);

test("a broken call fails only the rows of the workloads that make it", async () => {
  const engine = writeEngine("many", "getMany: (keys) => engine.getMany(keys).map(share)");
  const benchmarks = ["--benchmarks", "readrandom,multireadrandom", "--durability", "memory"];
  const sizes = ["--records", "100", "--repeat", "1", "--json"];
  const { exit, out } = await cli("engines", "--engines", engine, ...benchmarks, ...sizes);
  expect((JSON.parse(out) as Result).rows.map(({ checks }) => checks?.results)).toEqual([
    { verdict: "passed" },
    { verdict: "failed", reason: expect.stringContaining("owns the buffers that getMany returns") },
  ]);
  expect(exit).toBe(1);
}, 120_000);
