import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { HARNESS_MEMORY } from "../../../../bench/run/checks/harness-memory.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { hasProc } from "../../../skips/skips.ts";
import { createChecks } from "../../../support/run-checks.ts";

const RUN: PlannedRun = {
  ...{ index: 0, repeat: 1, seed: 1, target: "engine", engine: "lsm", clients: 4, faults: [] },
  ...{ engineSettings: {}, durability: "os", cacheBytes: 1e6, offer: { kind: "closed" } },
  workload: {
    ...{ name: "workloadb", records: 10, operations: 1e6, warmupOperations: 0 },
    ...{ valueBytes: 10, properties: {} },
  },
};

function withMemory(peakAnonymousBytes: number, peakSharedBytes: number) {
  return { ...makeRow(), costs: { cpuNs: 1, peakAnonymousBytes, peakSharedBytes } };
}

async function measure(runs: readonly PlannedRun[], failing?: string) {
  const controls: PlannedRun[] = [];
  const checks = createChecks([HARNESS_MEMORY], "", async ({ runs: [control] }) => {
    controls.push(control!);
    if (control!.workload.name === failing) throw new Error("a step failed");
    return withMemory(70, 50);
  });
  for (const run of runs) await checks.before(run);
  const { costs } = await checks.after(withMemory(100, 250), runs.at(-1)!);
  return { costs, controls };
}

const linuxTest = test.skipIf(!hasProc());

linuxTest("engines and repeats share one control, which is subtracted (needs /proc)", async () => {
  const { costs, controls } = await measure([RUN, { ...RUN, engine: "hashlog", repeat: 2 }]);
  expect(costs).toMatchObject({ peakAnonymousBytes: 100, engineMemoryBytes: 30, mappedBytes: 200 });
  expect(controls).toMatchObject([{ engine: "null", clients: 4, workload: { name: "workloadb" } }]);
});

linuxTest("another load has its own control (needs /proc)", async () => {
  const { controls } = await measure([RUN, { ...RUN, clients: 64 }]);
  expect(controls.map(({ clients }) => clients)).toEqual([4, 64]);
});

linuxTest("plain reads stand in for a workload that fails on null (needs /proc)", async () => {
  const { costs, controls } = await measure([RUN], "workloadb");
  expect(controls.map(({ workload }) => workload.name)).toEqual(["workloadb", "workloadc"]);
  expect(costs?.engineMemoryBytes).toBe(30);
});

test("nothing is subtracted from a store that has its own processes", async () => {
  const { costs, controls } = await measure([{ ...RUN, target: "store" }]);
  expect(controls).toEqual([]);
  expect(costs?.engineMemoryBytes).toBe(100);
});
