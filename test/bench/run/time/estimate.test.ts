import { expect, test } from "vitest";
import type { ExecuteRun } from "../../../../bench/run/execute-run.ts";
import { estimatePlanMs, probeEngineRates } from "../../../../bench/run/time/estimate.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { planYamlLines } from "../../plan/plans.ts";

// Tests the estimate of how long a plan takes. A probe is a short run that measures an engine's
// rate for that estimate.

const { signal } = new AbortController();
const EXPERIMENT_LINES = [
  "engine: [lsm, hashlog, memory]",
  "workload: {name: workloada, records: 1, operations: 2m}",
];

test("estimates use each engine's probed rate, or a default if the probe fails", async () => {
  const { runs } = await planYamlLines(...EXPERIMENT_LINES);
  const probed: number[] = [];
  const execute: ExecuteRun = async ({ engine, workload }) => {
    if (engine === "memory") throw new Error("broken");
    probed.push(workload.records);
    const opsPerSec = engine === "lsm" ? 10_000 : 100_000;
    return { operations: 1, opsPerSec } as Row;
  };
  const getRate = await probeEngineRates(runs, { execute, signal });
  const seconds = Object.fromEntries(
    runs.map((run) => [run.engine, Math.round(estimatePlanMs([run], 1, getRate) / 1000)]),
  );
  expect(seconds).toMatchObject({ lsm: 204, hashlog: 22 });
  expect(seconds.memory).toBe(Math.round(estimatePlanMs([runs[0]!], 1, () => undefined) / 1000));
  expect(Math.max(...probed)).toBeLessThanOrEqual(200);
});

test("engines are not probed for a short plan", async () => {
  const { runs } = await planYamlLines(
    "engine: lsm",
    "workload: {name: workloada, operations: 1000}",
  );
  const execute: ExecuteRun = async () => expect.fail("unexpected probe");
  expect((await probeEngineRates(runs, { execute, signal }))(runs[0]!)).toBeUndefined();
});

test.each([
  ["engine: lsm", "1000k"],
  ["durability: sync", "40k"],
])("a plan that is short only if its store is fast is probed: %s", async (line, operations) => {
  const workload = `workload: {name: workloada, value: 100, operations: ${operations}}`;
  const { runs } = await planYamlLines(line, workload, "repeat: 1");
  expect(estimatePlanMs(runs, 1, () => undefined)).toBeLessThan(10_000);
  const execute: ExecuteRun = async () => ({ operations: 1, opsPerSec: 300 }) as Row;
  expect((await probeEngineRates(runs, { execute, signal }))(runs[0]!)).toBe(300);
});

test("db_bench benchmarks share one probe per durability level", async () => {
  const names = "name: [fillsync, readrandom, overwrite]";
  const { runs } = await planYamlLines(`workload: {${names}, sequence: true, records: 1e7}`);
  const probed: string[] = [];
  const execute: ExecuteRun = async ({ durability }) => {
    probed.push(durability);
    const opsPerSec = durability === "sync" ? 100 : 10_000;
    const createOperation = (operation: string, mean: number) => ({ operation, service: { mean } });
    const perOperation = [createOperation("READ", 10), createOperation("UPDATE", 90)];
    return { operations: 1, opsPerSec, latencyNs: { mean: 50 }, perOperation } as Row;
  };
  const getRate = await probeEngineRates(runs, { execute, signal });
  expect(probed).toEqual(["sync", "os"]);
  expect(runs.map((run) => Math.round(getRate(run)!))).toEqual([56, 50_000, 5556]);
});
