// Simulated benchmarks with a node down. All latencies are in virtual time.

import { expect, test } from "vitest";
import type { RunFault } from "../../../bench/plan/planned-run.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { getLatencyModel } from "../../../bench/staleness/latency-model.ts";
import type { MeasuredCluster } from "../../../bench/stores/cluster/measured-cluster.ts";
import { createVirtualTarget } from "../../../bench/targets/virtual-target.ts";
import { sum } from "../../../engines/sum.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createClusterSpec, createTestRun } from "../run/runs.ts";

const OBSERVER = {
  signal: new AbortController().signal,
  progress: { begin() {}, update() {}, end() {}, reportSkipped() {} },
};

/** A simulation always yields the same row, so tests share the rows of equal runs. */
const rows = new Map<string, Row>();

/** Offers 100 operations per second for 14 s, with a fault of n2 that has no duration. */
async function measure(
  kind: RunFault["kind"],
  name: string,
  changes: Partial<MeasuredCluster> = {},
): Promise<Row> {
  const base = createTestRun(createClusterSpec(2, 2, changes), {
    clients: 256,
    offer: { kind: "open", arrivals: "constant", ratePerSec: 100, schedule: "shared" },
    durability: "group",
    faults: [{ kind, of: ["n2"], atMs: 500 }],
  });
  const run = { ...base, workload: { ...base.workload, name, records: 20, operations: 1400 } };
  const key = JSON.stringify(run);
  if (!rows.has(key)) {
    const target = await createVirtualTarget(run, getLatencyModel(undefined));
    rows.set(key, await executeOnTarget(target, run, OBSERVER));
  }
  return rows.get(key)!;
}

const CENTRES = { eu: 3, us: 3 };
const LOCAL = { level: "LOCAL_QUORUM" } as const;
const LOADS: readonly (readonly [string, string, Partial<MeasuredCluster>])[] = [
  ["reads and writes", "workloada", {}],
  ["reads with fan-out r", "workloadc", { fanOut: "r" }],
  [
    "local quorums",
    "workloada",
    { nodes: CENTRES, replicas: CENTRES, wanMs: 300, read: LOCAL, write: LOCAL },
  ],
  ["scans", "workloade", {}],
  ["a linearizable keyspace", "workloadb", { conflicts: "linearizable" }],
];

for (const kind of ["kill", "pause"] as const) {
  test.each(LOADS)(`a ${kind} does not stall the p99 of %s`, async (_, name, changes) => {
    const { errors, latencyNs, staleness } = await measure(kind, name, changes);
    expect(errors).toBe(0);
    expect(latencyNs!.p99).toBeLessThan(30e6);
    if (changes.read !== LOCAL) expect(staleness!.staleReads).toBe(0);
  });
}

test.each(["kill", "dc-loss", "pause", "partition", "restart", "disk-loss"] as const)(
  "a %s without a duration ends before lost writes are counted",
  async (kind) => {
    const { staleness } = await measure(kind, "workloada");
    expect(staleness!.unread).toBeUndefined();
    expect(staleness!.gone).toBe(0);
  },
);

test("a restart without a duration starts the node again at once", async () => {
  const { errors, operations } = await measure("restart", "workloadc", { read: { count: 3 } });
  expect(errors / operations).toBeLessThan(0.05);
});

test("a row has the hints for a killed node, and recording does not change the run", async () => {
  const base = createTestRun(createClusterSpec(2, 2), {
    clients: 64,
    offer: { kind: "open", arrivals: "constant", ratePerSec: 100, schedule: "shared" },
    faults: [{ kind: "kill", of: ["n2"], atMs: 500, forMs: 3000 }],
  });
  const workload = { ...base.workload, name: "workloada", records: 5, operations: 1000 };
  const run = { ...base, workload };
  // The target records nothing if its own copy of the run has no faults.
  const row = await execute(run);
  const unrecorded = await execute({ ...run, faults: [] });
  async function execute(ofTarget: typeof run): Promise<Row> {
    const target = await createVirtualTarget(ofTarget, getLatencyModel(undefined));
    return executeOnTarget(target, run, OBSERVER);
  }
  expect(unrecorded.recovery).toBeUndefined();
  expect(row.latencyNs).toEqual(unrecorded.latencyNs);
  const { outages, samples } = row.recovery!;
  // n1 and n3 have each coordinated writes of all five keys.
  expect(Math.max(...samples.map(({ pendingHints }) => pendingHints))).toBe(10);
  expect(outages).toMatchObject([{ nodes: ["n2"], startMs: 500, pendingHints: 0 }]);
  expect(outages[0]!.deliveredHints).toBeGreaterThanOrEqual(10);
  expect(outages[0]!.returnedMs).toBeGreaterThanOrEqual(3500);
  expect(outages[0]).not.toHaveProperty("caughtUpMs");
});

test("intervals have the row's stale reads, which begin when a killed node returns", async () => {
  const cluster = createClusterSpec(1, 1, { hints: false, repair: "off" });
  const base = createTestRun(cluster, {
    clients: 64,
    offer: { kind: "open", arrivals: "constant", ratePerSec: 100, schedule: "shared" },
    faults: [{ kind: "kill", of: ["n2"], atMs: 2500, forMs: 3000 }],
  });
  const sizes = { records: 200, operations: 800, warmupOperations: 50 };
  const run = { ...base, workload: { ...base.workload, name: "workloada", ...sizes } };
  const target = await createVirtualTarget(run, getLatencyModel(undefined));
  const { intervals, staleness, recovery } = await executeOnTarget(target, run, OBSERVER);
  const measured = intervals.filter(({ warmup }) => !warmup);
  expect(measured.length).toBeLessThan(intervals.length);
  expect(sum(measured, ({ checkedReads = 0 }) => checkedReads)).toBe(staleness!.reads);
  expect(sum(measured, ({ staleReads = 0 }) => staleReads)).toBe(staleness!.staleReads);
  const { startMs, durationMs } = intervals.find(({ staleReads }) => staleReads)!;
  const returnedMs = recovery!.outages[0]!.returnedMs!;
  expect(startMs + durationMs).toBeGreaterThan(returnedMs);
  expect(startMs).toBeLessThan(returnedMs + 1000);
});
