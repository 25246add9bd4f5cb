// A run must not repeat the writes of an earlier run on its store.

import { expect, test } from "vitest";
import { planYcsb } from "../../../bench/addons/ycsb/method/plan.ts";
import { makeWorkload } from "../../../bench/measure/shared-workload.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { toSharedWorkload } from "../../../bench/targets/run-target.ts";
import { decodeLatin1, takeClientOperations } from "../../workloads/operation.ts";
import { planYamlLines } from "./plans.ts";

/** Returns for each run the share of its writes that an earlier run has made too. */
function listRepeatedShares(runs: readonly PlannedRun[]): number[] {
  const earlier = new Set<string>();
  return runs.map((run) => {
    const client = makeWorkload(toSharedWorkload(run)).runClient(0, 1);
    const writes = takeClientOperations(client, 1000)
      .filter(({ value }) => value.length > 0)
      .map(({ key, field, value }) => `${decodeLatin1(key)} ${field} ${decodeLatin1(value)}`);
    const repeated = writes.filter((write) => earlier.has(write));
    for (const write of writes) earlier.add(write);
    return repeated.length / writes.length;
  });
}

test("the workloads of a sequence write other values, and keep their seed if able", async () => {
  const names = "[workloada, workloadb, workloadf, workloada]";
  const { runs } = await planYamlLines(
    "target: engine",
    "repeat: 1",
    `workload: {name: ${names}, sequence: true, records: 1000}`,
  );
  expect(listRepeatedShares(runs)).toEqual([0, 0, 0, 0]);
  expect(runs[1]!.seed).toBe(runs[0]!.seed);
});

test("the runs of a list in ycsb write other values", () => {
  const spec = { preset: "workloada", engine: "hashlog", dir: "data", target: "1000,2000" };
  const { runs } = planYcsb("run", { ...spec, p: ["recordcount=1000"] });
  expect(listRepeatedShares(runs.map(({ run }) => run))).toEqual([0, 0]);
});
