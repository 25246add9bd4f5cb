import { expect, test } from "vitest";
import { makeWorkload } from "../../../bench/measure/shared-workload.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { checkMemoryLimit, checkMemoryLimits } from "../../../bench/run/memory-limits.ts";
import { toSharedWorkload } from "../../../bench/targets/run-target.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createClusterSpec, createTestRun } from "../run/runs.ts";

const MIB = 2 ** 20;
const LIMIT = { harnessBytes: 80 * MIB, isCacheProportional: true, engines: 2 };

test("the error for a limit that is too low suggests a limit that is accepted", () => {
  const createLimit = (megabytes: number) => {
    const memoryBytes = megabytes * MIB;
    return { ...LIMIT, memoryBytes, cacheBytes: Math.floor(memoryBytes / 4) };
  };
  expect(() => checkMemoryLimit({ ...createLimit(90), memoryBytes: 200 })).toThrow(
    /^--memory 200\sB is less/,
  );
  expect(() => checkMemoryLimit(createLimit(90))).toThrow(
    "--memory 90MB is less than an engine needs",
  );
  const [, enough] = /use at least --memory (\d+)MB/.exec(
    catchMessage(() => checkMemoryLimit(createLimit(90))),
  )!;
  checkMemoryLimit(createLimit(Number(enough)));
});

test("the harness's memory is measured on the null engine, without the limit", async () => {
  const { cluster: _, ...run } = createTestRun(createClusterSpec(1, 1), { target: "engine" });
  const workload = { ...run.workload, name: "fillrandom" };
  const execute = async (probe: PlannedRun) => {
    expect(probe).toMatchObject({ engine: "null", workload: { records: 160 } });
    expect(probe.memoryBytes).toBeUndefined();
    makeWorkload(toSharedWorkload(probe));
    return { costs: { peakAnonymousBytes: 80 * MIB } } as Row;
  };
  const check = (memoryBytes: number) =>
    checkMemoryLimits([{ ...run, workload, memoryBytes }], execute);
  await expect(check(90 * MIB)).rejects.toThrow("--memory 90MB is less than an engine needs");
  await check(300 * MIB);
});

test("the limits of all engines together must fit in the machine's memory", () => {
  const limit = { ...LIMIT, memoryBytes: 2 ** 50, cacheBytes: 0, isCacheProportional: false };
  expect(() => checkMemoryLimit(limit)).toThrow("2 engines need");
});

function catchMessage(call: () => void): string {
  try {
    call();
    return "";
  } catch (error) {
    return (error as Error).message;
  }
}
