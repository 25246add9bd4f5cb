import { expect, test } from "vitest";
import { chargePostponedWork } from "../../../../bench/measure/costs/postponed-work.ts";

const SECOND = 1e9;

/** Returns the seconds that a run of 2 s pays, which has made half of the writes. */
function charge(syncSeconds: number, compactionSeconds: number, debts: readonly number[]): number {
  const times = { syncNs: syncSeconds * SECOND, compactionNs: compactionSeconds * SECOND };
  const settling = { ...times, leftBytes: 0, costs: { cpuNs: 0 } };
  const { syncNs, compactionNs } = chargePostponedWork(settling, 0.5, 2 * SECOND, debts);
  return (syncNs + compactionNs) / SECOND;
}

test.each([
  ["a compaction that has just begun", 0, 1, [9, 4, 0, 0, 0, 9], 0],
  ["one that takes longer than the run", 0, 10, [0, 0, 0, 0, 0, 9], 3],
  ["a debt that grows with the writes", 0, 1, [5, 6, 7, 8, 9, 10], 0.5],
  ["a debt that begins early in the run", 0, 1, [0, 2, 4, 6, 8, 10], 1],
  ["a steady debt", 0, 1, [10, 9, 11, 10, 9, 10], 0],
  ["work of an engine that reports no debt", 0, 1, [], 0.5],
  ["a sync that the device can do meanwhile", 1, 0, [], 0],
  ["a sync that the device cannot keep up with", 6, 0, [], 1],
])("%s", (_, syncSeconds, compactionSeconds, debts, seconds) => {
  expect(charge(syncSeconds, compactionSeconds, debts)).toBeCloseTo(seconds);
});

test("work that an engine leaves for flush does not overlap the run", () => {
  const settling = { syncNs: 3, flushNs: 2, compactionNs: 0, leftBytes: 0, costs: { cpuNs: 0 } };
  expect(chargePostponedWork(settling, 0.5, 10, []).syncNs).toBe(1);
});
