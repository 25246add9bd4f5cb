// Simulated nodes with a processor. A frame costs 50 µs, a message 2, a write 15 and a kilobyte 10,
// no step varies, and a sync takes 500 µs.

import { describe, expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import { LOOPBACK_LATENCIES } from "../../../bench/methods/calibrate/cluster-run.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { readLatencies } from "../../../bench/staleness/latency-file.ts";
import { getLatencyModel } from "../../../bench/staleness/latency-model.ts";
import type { MeasuredCluster } from "../../../bench/stores/cluster/measured-cluster.ts";
import { createVirtualTarget } from "../../../bench/targets/virtual-target.ts";
import type { CostProfile } from "../../../reports/model/cost-profile.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeCostProfile } from "../../support/cost-profile.ts";
import { createClusterSpec, createTestRun } from "../run/runs.ts";

const OBSERVER = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
const READS = { readproportion: "1", updateproportion: "0" };
const WRITES = { readproportion: "0", updateproportion: "1", writeallfields: "true" };

interface Changes extends Omit<Partial<PlannedRun>, "workload" | "cluster"> {
  readonly workload?: Partial<PlannedRun["workload"]>;
  readonly cluster?: Partial<MeasuredCluster>;
  readonly profile?: Partial<CostProfile>;
}

async function execute(quorum: number, { workload, cluster, profile, ...changes }: Changes = {}) {
  const spec = createClusterSpec(quorum, quorum, { costs: "costs.json", ...cluster });
  const base = createTestRun(spec, { clients: 64, ...changes });
  const run = { ...base, workload: { ...base.workload, name: "workloada", ...workload } };
  const model = spec.latency ? getLatencyModel(spec.latency) : readLatencies(LOOPBACK_LATENCIES);
  const target = await createVirtualTarget(run, model, makeCostProfile(profile));
  return executeOnTarget(target, run, OBSERVER);
}

const getRate = async (...args: Parameters<typeof execute>) => (await execute(...args)).opsPerSec;
const getMedianUs = ({ latencyNs }: Row) => latencyNs!.p50 / 1000;

describe("a lone request takes the sum of its steps", () => {
  const lone = { clients: 1, profile: { kilobyteUs: 0 } };
  const reads = { properties: READS, operations: 200 };

  test("a read of the coordinator's own replica", async () => {
    const row = await execute(1, { ...lone, workload: reads, cluster: { fanOut: "r" } });
    // The client and the node each send and receive a frame, which travels for 50 µs.
    expect(getMedianUs(row)).toBeCloseTo(4 * 50 + 2 * 50 + 2, -0.3);
  });

  test("a read of one more replica", async () => {
    const row = await execute(2, { ...lone, workload: reads, cluster: { fanOut: "r" } });
    expect(getMedianUs(row)).toBeCloseTo(8 * 50 + 4 * 50 + 3 * 2, -0.3);
  });

  test("slowed nodes multiply only their own time", async () => {
    const cluster = { fanOut: "r", slowAll: 10 } as const;
    const row = await execute(1, { ...lone, workload: reads, cluster });
    expect(getMedianUs(row)).toBeCloseTo(2 * 50 + 2 * 50 + 10 * (2 * 50 + 2), -0.7);
  });
});

describe("the capacity of a cluster", () => {
  test("is at most what its cores can write", async () => {
    const costly = { workload: { properties: WRITES }, profile: { writeUs: 500 } };
    // Each of the three nodes stores every write.
    const rate = await getRate(3, { ...costly, clients: 256 });
    expect(rate).toBeLessThan(1e6 / 500);
    expect(rate).toBeGreaterThan(0.8e6 / 500);
  });

  test("grows with the nodes, and falls with the size of values", async () => {
    const load = { clients: 256, profile: { writeUs: 200 }, workload: { records: 1000 } };
    const three = await getRate(2, load);
    expect(await getRate(2, { ...load, cluster: { nodes: { dc1: 6 } } })).toBeGreaterThan(
      1.3 * three,
    );
    const few = { records: 100, operations: 600 };
    const small = await getRate(2, { ...load, workload: few });
    const large = await getRate(2, { ...load, workload: { ...few, valueBytes: 20_000 } });
    expect(large).toBeLessThan(0.7 * small);
  });

  test("falls with the bytes that nodes send to clients", async () => {
    const workload = { properties: READS, records: 30, operations: 600, valueBytes: 100_000 };
    // Each of three nodes takes 1 ms to send a value.
    expect(await getRate(1, { workload, cluster: { fanOut: "r" } })).toBeLessThan(3000);
  });

  test("at ALL is that of its slowest node", async () => {
    const load = { workload: { properties: WRITES }, profile: { writeUs: 500 } };
    const rate = await getRate(3, { ...load, cluster: { slow: 4 } });
    expect(rate).toBeLessThan(1e6 / (4 * 500));
    expect(rate).toBeGreaterThan(0.8e6 / (4 * 500));
  });
});

describe("the disk", () => {
  const writes = { workload: { properties: WRITES, operations: 600 } };

  test("delays a write to the coordinator's own replica", async () => {
    const measure = async (latency: string) => {
      return getMedianUs(await execute(1, { ...writes, clients: 1, cluster: { latency } }));
    };
    // The models differ only in the leg of writes, whose median is 2.3 ms with spinning disks.
    expect((await measure("lnkd-disk")) - (await measure("lnkd-ssd"))).toBeGreaterThan(1500);
  });

  test("blocks a node for each write at durability sync, but not at group", async () => {
    const sync = await getRate(2, { ...writes, durability: "sync" });
    expect(sync).toBeLessThan(1.2e6 / 500);
    expect(await getRate(2, { ...writes, durability: "group" })).toBeGreaterThan(3 * sync);
  });
});

test("staleness is predicted only while messages hardly wait for a processor", async () => {
  const measure = async (clients: number, latency: string) => {
    const workload = { name: "write-read", records: 640, operations: 3000 };
    return (await execute(1, { clients, workload, cluster: { latency } })).staleness!;
  };
  const { staleReads, reads, predicted } = await measure(16, "lnkd-disk");
  expect(Math.abs(predicted!.staleFraction - staleReads / reads)).toBeLessThan(0.05);
  expect((await measure(64, "lnkd-ssd")).predicted).toBeUndefined();
});

test("a native engine is simulated as memory, without its settings", async () => {
  const native = { engine: "sqlite", engineSettings: { pageBytes: 8192 } };
  const row = await execute(2, { ...native, profile: { engine: "sqlite" } });
  expect(row.engine).toMatch(/^sqlite x3/);
  expect(row.errors).toBe(0);
  expect(row.cluster!.costProfile).toMatchObject({ name: "costs.json", simulatedAs: "memory" });
  expect(row.engineVersion).toBe("simulated as memory");
  expect(Object.keys(row.stats ?? {}).filter((name) => !name.startsWith("userBytes"))).toEqual([]);
});

test("a killed node sends nothing more, and serves again after its restart", async () => {
  const faults = [{ kind: "kill", atMs: 5, forMs: 20, of: ["n2"] }] as const;
  const row = await execute(2, { faults, workload: { name: "write-read", records: 640 } });
  expect(row.notes.join()).toMatch(/\d+ requests took more than one attempt/);
  expect(row.errors).toBe(0);
  expect(row.staleness).toMatchObject({ staleReads: 0, lostUpdates: 0 });
  expect(row.staleness!.unread).toBeUndefined();
});

test("equal seeds give equal results, also with steps that vary", async () => {
  const varying = { profile: { spread: [0.5, 1.5] }, workload: { operations: 400 } };
  const first = await execute(2, varying);
  const again = await execute(2, varying);
  expect(again.latencyNs).toEqual(first.latencyNs);
  expect((await execute(2, { workload: varying.workload })).latencyNs).not.toEqual(first.latencyNs);
});
