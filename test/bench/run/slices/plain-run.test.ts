import { expect, test } from "vitest";
import type { MeasuredOutcome } from "../../../../bench/measure/shared-workload.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { PlainRun } from "../../../../bench/run/measurement/plain-run.ts";
import type { RunSlices } from "../../../../bench/run/run-observer.ts";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";

const SIZES = { records: 10, operations: 0, valueBytes: 10, seed: 1, clients: 1 };

/** The store makes 1,000 operations in 10 ms after a pause, and 300 otherwise. */
async function measureLimited() {
  let now = { ns: 0, operations: 0 };
  const slices: RunSlices = {
    isAlone: false,
    prepare: async () => {},
    begin(_, check) {
      for (let hasPaused = false; now.ns < 1e9;) {
        now = { ns: now.ns + 1e7, operations: now.operations + (hasPaused ? 1000 : 300) };
        hasPaused = check!.mayPause(now);
        if (hasPaused) check!.onPause(now);
      }
    },
    end: () => 60,
  };
  const workload = { seconds: 1, operations: 0, warmupOperations: 0 };
  const run = { workload, allowsShortSlices: true } as PlannedRun;
  const plain = new PlainRun(run, undefined, createWorkloadByName("workloadc", SIZES), slices);
  await plain.measure(async ({ onStart }) => {
    onStart?.(() => now.operations);
    const counts = { elapsedNs: now.ns, operations: now.operations };
    return { ...counts, notes: [] } as unknown as MeasuredOutcome;
  });
  return plain.fields.slices!;
}

test("a closed loop that is faster after each pause has contradicted slices", async () => {
  const slices = await measureLimited();
  expect(slices.contradicted).toBe(true);
});
