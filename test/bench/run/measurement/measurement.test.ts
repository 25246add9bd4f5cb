// Each run writes for 1 s, and its engine then compacts for 0.5 s.

import { expect, test } from "vitest";
import type { MeasuredOutcome } from "../../../../bench/measure/shared-workload.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { Measurement } from "../../../../bench/run/measurement/measurement.ts";
import { memoryModule } from "../../../../engines/memory/memory.ts";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";

const SIZES = { records: 10, operations: 0, valueBytes: 10, seed: 1, clients: 1 };
const SETTLING = { syncNs: 0, compactionNs: 5e8, leftBytes: 0, costs: { cpuNs: 0 } };
const OUTCOME = {
  operations: 100,
  warmup: { operations: 0, ms: 0 },
  perOperation: [{ operation: "UPDATE", count: 100 }],
} as MeasuredOutcome;

/** @param debts the engine's debt at each heartbeat, and at the end */
async function chargeCompaction(isAged: boolean, debts: number[]): Promise<number> {
  const run = { isAged, workload: { seconds: 1, operations: 0, warmupOperations: 0 } };
  const left = [...debts];
  const measurement = new Measurement(run as PlannedRun, {
    workload: createWorkloadByName("workloada", SIZES),
    store: {
      supports: memoryModule.supports,
      stats: () => ({ compactionDebtBytes: left.shift()! }),
    },
    observer: { settle: async () => SETTLING },
    isFirst: true,
  });
  await measurement.measure(
    async ({ onStart, onHeartbeat }) => {
      onStart!(() => 0);
      while (left.length > 1) onHeartbeat!({ ns: 0, operations: 0, writes: 0 });
      return OUTCOME;
    },
    () => {},
  );
  return measurement.charge(SETTLING, 1e9).compactionNs;
}

test.each([
  ["all of a backlog that it has added", [0, 10, 20, 30], 5e8],
  ["all of a backlog, even without a sample in between", [0, 30], 5e8],
  ["its part of a backlog that has grown", [20, 30, 30, 40], 2.5e8],
  ["nothing of a backlog that has stayed level", [30, 40, 20, 30], 0],
  ["nothing if the compactions keep up", [0, 10, 0, 10], 0],
])("on a fresh or an aged store, a run pays %s", async (_, debts, expectedNs) => {
  expect(await chargeCompaction(false, debts)).toBe(expectedNs);
  expect(await chargeCompaction(true, debts)).toBe(expectedNs);
});
