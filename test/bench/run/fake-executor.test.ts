// Tests of commands replace the executor of trials with a fake or an in-process one. This file
// checks that both behave like the real executor. A trial is a sequence of runs on one store.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import type { PlannedRun, PlannedTrial } from "../../../bench/plan/planned-run.ts";
import type { ExecuteTrial } from "../../../bench/run/execute-trial.ts";
import { createExecutor } from "../../../bench/run/executor.ts";
import type { StoreActivity } from "../../../bench/run/run-observer.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createFakeExecutor, executeInProcess } from "../../support/fake-executor.ts";
import { newDir } from "../cli/new-dir.ts";
import { createClusterSpec, createTestRun } from "./runs.ts";

const { cluster: _, ...ENGINE_RUN } = createTestRun(createClusterSpec(1, 1), {
  target: "engine",
  engine: "lsm",
});
const RUN: PlannedRun = {
  ...ENGINE_RUN,
  workload: { ...ENGINE_RUN.workload, name: "workloada", warmupOperations: 100 },
};

/** @param executeTrial undefined for the real executor */
async function execute(
  executeTrial: ExecuteTrial | undefined,
  trial: PlannedTrial,
  signal = new AbortController().signal,
) {
  const phases: string[] = [];
  const activities: StoreActivity[] = [];
  const progress = { ...SILENT_PROGRESS, begin: (label: string) => void phases.push(label) };
  const context = { clock: systemClock, timer: systemTimer, warn() {}, executeTrial };
  const executor = createExecutor(context, { dataParent: newDir() });
  const onStoreActivity = (activity: StoreActivity) => void activities.push(activity);
  const rows: Row[] = [];
  for await (const row of executor(trial, { signal, progress, onStoreActivity })) rows.push(row!);
  return { rows, phases, activities };
}

/** These fields are reported by the engine itself, or depend on how long the run took. */
const ENGINE_DEPENDENT_FIELDS = [
  "samples",
  "samplingMs",
  "events",
  "logMapped",
  "steady",
  "unsteady",
];

test("both test executors yield the fields, phases and operations of a real trial", async () => {
  const describeTrial = async (executeTrial: ExecuteTrial | undefined) => {
    const { rows, phases } = await execute(executeTrial, { runs: [RUN] });
    return rows.map((row) => ({
      phases,
      fields: Object.keys(row).filter((field) => !ENGINE_DEPENDENT_FIELDS.includes(field)),
      operations: row.perOperation.map((each) => [each.operation, Object.keys(each)]),
      counts: [row.operations, row.warmup.operations, row.dataBytes],
    }));
  };
  const real = await describeTrial(undefined);
  expect(real).toHaveLength(1);
  expect(await describeTrial(createFakeExecutor().executeTrial)).toEqual(real);
  expect(await describeTrial(executeInProcess)).toEqual(real);
});

test("a fake timed trial has the given speed and latency, store activity and files", async () => {
  const fake = createFakeExecutor({ opsPerSec: () => 500, latencyNs: () => 1000 });
  const dir = path.join(newDir(), "store");
  const timed = { operations: 0, warmupOperations: 0, seconds: 2, warmupSeconds: 1 };
  const runs = [{ ...RUN, workload: { ...RUN.workload, ...timed } }];
  // `isAged` marks one trial of a comparison of engines. Its store is kept in `dir` for the next
  // trial.
  const trial = { runs: runs.map((run) => ({ ...run, isAged: true })), kept: { dir } };
  const { rows, activities } = await execute(fake.executeTrial, trial);
  expect(rows).toMatchObject([{ opsPerSec: 500, operations: 1000, latencyNs: { p99: 1000 } }]);
  expect(activities).toMatchObject([{ inserted: 0, deleted: 0 }]);
  expect(fs.readdirSync(dir)).not.toEqual([]);
  expect(fake.trials).toEqual([trial]);
  expect(fake.clock.now()).toBe(2e9);
});

test("an abort ends a fake trial with a partial row; an injected error rejects it", async () => {
  const abort = new AbortController();
  const aborting = createFakeExecutor({ onRun: () => abort.abort() });
  const { rows } = await execute(aborting.executeTrial, { runs: [RUN, RUN] }, abort.signal);
  expect(rows).toMatchObject([{ partial: true, operations: 1000 }]);

  const failing = createFakeExecutor({ onRun: () => Promise.reject(new Error("injected")) });
  await expect(execute(failing.executeTrial, { runs: [RUN] })).rejects.toThrow("injected");
});
