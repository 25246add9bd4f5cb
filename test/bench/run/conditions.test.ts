// Uses settings that exist only in this test to check that any setting of an experiment reaches the
// result row.

import { expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import { listCombinations, makeRun } from "../../../bench/plan/combinations.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { partSchema } from "../../../bench/spec/table.ts";
import { getLatencyModel } from "../../../bench/staleness/latency-model.ts";
import { createVirtualTarget } from "../../../bench/targets/virtual-target.ts";

test("workload and load settings without a row field appear in row.conditions", async () => {
  // A part is one sub-experiment of an experiment file.
  const part = partSchema.parse({
    engine: "memory",
    workload: { name: "workloada", records: 10, operations: 10 },
  });
  const { value } = listCombinations({ value: "sim", paths: [] }, part)[0]!;
  const combination = {
    ...value,
    workload: { ...value.workload, pause: 5 },
    load: { ...value.load, burst: 3 },
  };
  const run = { ...makeRun(combination, undefined), index: 0, repeat: 1, seed: 1 };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  const row = await executeOnTarget(
    await createVirtualTarget(run, getLatencyModel("lan")),
    run,
    observer,
  );
  expect(row.conditions).toEqual({ pause: 5, burst: 3 });
});
