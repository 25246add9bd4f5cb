// Measures real node code in virtual time. The results must match quorum theory.
//
// The first two arguments of `createClusterSpec` are R and W. "lnkd-disk" and "lnkd-ssd" are the
// LinkedIn latency models of the PBS paper. In a row's `staleness`, `ownWritesMissed` counts
// read-your-writes violations, `readsGoneBack` monotonic-reads violations, and `gone` the
// acknowledged writes that the store lost.

import { describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { getLatencyModel } from "../../../bench/staleness/latency-model.ts";
import type { MeasuredCluster } from "../../../bench/stores/cluster/measured-cluster.ts";
import { createVirtualTarget } from "../../../bench/targets/virtual-target.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createClusterSpec, createTestRun } from "../run/runs.ts";

const OBSERVER = {
  signal: new AbortController().signal,
  progress: { begin() {}, update() {}, end() {}, reportSkipped() {} },
};

async function execute(run: PlannedRun): Promise<Row> {
  return executeOnTarget(
    await createVirtualTarget(run, getLatencyModel(run.cluster!.latency)),
    run,
    OBSERVER,
  );
}

const computeStaleFraction = ({ staleness }: Row): number =>
  staleness!.staleReads / staleness!.reads;

describe("a cluster in virtual time", () => {
  test("counts read repairs, which a read of one replica never makes, and no CPU", async () => {
    const measure = (fanOut: "all" | "r") => {
      const reads = { latency: "lnkd-disk", fanOut, repair: "background" } as const;
      return execute(createTestRun(createClusterSpec(1, 1, reads)));
    };
    const all = await measure("all");
    const r = await measure("r");
    expect(all.readRepairs).toBeGreaterThan(0);
    expect(r.readRepairs).toBe(0);
    expect(all).not.toHaveProperty("costs");
  });

  test("has no stale reads if R + W > N, and the predicted rate if R = W = 1", async () => {
    const strict = await execute(createTestRun(createClusterSpec(2, 2, { latency: "lnkd-disk" })));
    expect(strict).toMatchObject({ errors: 0, availability: 1, target: "sim" });
    expect(strict.staleness).toMatchObject({
      staleReads: 0,
      lostUpdates: 0,
      ownWritesMissed: 0,
      readsGoneBack: 0,
      predicted: { staleFraction: 0 },
    });
    const weak = await execute(createTestRun(createClusterSpec(1, 1, { latency: "lnkd-disk" })));
    expect(computeStaleFraction(weak)).toBeGreaterThan(0.3);
    // The tolerance is three standard deviations for 1,500 reads, some of which read the same
    // write.
    expect(
      Math.abs(computeStaleFraction(weak) - weak.staleness!.predicted!.staleFraction),
    ).toBeLessThan(0.05);
  });

  test("is checked for staleness only after the warm-up", async () => {
    const run = createTestRun(createClusterSpec(1, 1));
    const workload = { ...run.workload, operations: 400, warmupOperations: 1500 };
    const { operations, staleness } = await execute({ ...run, workload });
    expect(operations).toBe(400);
    expect(staleness!.reads + staleness!.writes).toBeGreaterThan(350);
    expect(staleness!.reads + staleness!.writes).toBeLessThanOrEqual(400);
  });

  test("gives equal results for equal seeds, and different results otherwise", async () => {
    const base = createTestRun(createClusterSpec(1, 2, { latency: "lnkd-ssd" }));
    const run = { ...base, workload: { ...base.workload, operations: 400 } };
    const first = await execute(run);
    const again = await execute(run);
    expect(again.latencyNs).toEqual(first.latencyNs);
    expect(again.staleness).toEqual(first.staleness);
    expect((await execute({ ...run, seed: 2 })).latencyNs).not.toEqual(first.latencyNs);
  });

  test.each(["lww", "dvv"] as const)(
    "keeps session guarantees on a hot key with R + W > N and read repair: %s",
    async (conflicts) => {
      const measureStaleness = async (count: number, repair: "blocking" | "off") => {
        const changes = { conflicts, repair, latency: "lnkd-disk" } as const;
        const run = createTestRun(createClusterSpec(count, count, changes), { clients: 32 });
        const workload = { ...run.workload, name: "workloada", records: 2, operations: 1500 };
        return (await execute({ ...run, workload })).staleness!;
      };
      expect(await measureStaleness(2, "blocking")).toMatchObject({
        staleReads: 0,
        ownWritesMissed: 0,
        readsGoneBack: 0,
        gone: 0,
      });
      const weak = await measureStaleness(1, "off");
      expect(weak.ownWritesMissed).toBeGreaterThan(0);
      expect(weak.readsGoneBack).toBeGreaterThan(0);
    },
  );

  test("passes the engine settings to each node", async () => {
    const run = createTestRun(createClusterSpec(1, 1), { engineSettings: { hue: 1 } });
    await expect(execute(run)).rejects.toThrow("engine memory has no setting hue");
  });

  test("stays available when a node is killed, and records the fault", async () => {
    const faults = [{ kind: "kill", atMs: 20, forMs: 2000, of: ["n2"] }] as const;
    const run = createTestRun(createClusterSpec(2, 2), { faults });
    const row = await execute(run);
    expect(row.faults).toEqual([{ kind: "kill", atMs: 20, forMs: 2000, of: ["n2"] }]);
    expect(row.staleness).toMatchObject({ staleReads: 0, lostUpdates: 0 });
    expect(row.availability).toBe(1);
    // Requests sent to the killed node were retried, which shows that it was really down.
    expect(row.notes.join()).toMatch(/\d+ requests took more than one attempt/);
    expect(row.latencyNs!.max).toBeLessThan(0.1e9);
  });

  test("loses concurrent updates of a key, unless siblings are kept", async () => {
    const countLostUpdates = async (conflicts: "lww" | "dvv"): Promise<number> => {
      const run = createTestRun(createClusterSpec(2, 2, { conflicts }));
      const workload = { ...run.workload, name: "workloadf", records: 20, operations: 1000 };
      return (await execute({ ...run, workload })).staleness!.lostUpdates;
    };
    expect(await countLostUpdates("lww")).toBeGreaterThan(20);
    expect(await countLostUpdates("dvv")).toBe(0);
  });
});

describe("with several data centres", () => {
  const TWO_CENTRES: Partial<MeasuredCluster> = {
    nodes: { eu: 3, us: 3 },
    replicas: { eu: 3, us: 3 },
    wanMs: 20,
    read: { level: "ONE" },
    write: { level: "ONE" },
  };

  test.each([1, 2, 3])(
    "level ONE never waits for a remote replica, even at the start, seed %i",
    async (seed) => {
      const row = await execute(createTestRun(createClusterSpec(1, 1, TWO_CENTRES), { seed }));
      expect(row.operations).toBe(2000);
      expect(row.latencyNs!.max).toBeLessThan(20e6);
    },
  );

  test("clients in each data centre miss recent writes from the other", async () => {
    const local = { level: "LOCAL_QUORUM" } as const;
    const row = await execute(
      createTestRun(createClusterSpec(1, 1, { ...TWO_CENTRES, read: local, write: local })),
    );
    expect(row.cluster).toMatchObject({
      centres: { eu: 3, us: 3 },
      replicas: { eu: 3, us: 3 },
      clients: { eu: 8, us: 8 },
    });
    const { centres, ...all } = row.staleness!;
    for (const { reads, staleReads } of [centres!.eu!, centres!.us!]) {
      expect(reads).toBeGreaterThan(400);
      expect(staleReads).toBeGreaterThan(50);
    }
    expect(centres!.eu!.staleReads + centres!.us!.staleReads).toBe(all.staleReads);
    // No client misses its own writes, which were made in its own data centre.
    expect(all).toMatchObject({ ownWritesMissed: 0, lostUpdates: 0 });
  });

  test("a data centre without replicas gets no clients", async () => {
    const row = await execute(
      createTestRun(createClusterSpec(1, 1, { ...TWO_CENTRES, replicas: { eu: 3, us: 0 } })),
    );
    expect(row.cluster).toMatchObject({ clients: { eu: 16 } });
    expect(row.staleness).not.toHaveProperty("centres");
  });
});
