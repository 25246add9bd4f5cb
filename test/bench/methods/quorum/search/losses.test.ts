import { expect, test } from "vitest";
import {
  planKillRuns,
  planPartitionRuns,
} from "../../../../../bench/methods/quorum/search/losses.ts";
import { planPacedRun } from "../../../../../bench/methods/quorum/search/pacing.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import type { MeasuredCluster } from "../../../../../bench/stores/cluster/measured-cluster.ts";
import type { Row } from "../../../../../reports/model/result.ts";

const CENTRES = { eu: 3, us: 3, ap: 3 };
const CLUSTER = { nodes: CENTRES, replicas: CENTRES, wanMs: 0 } as unknown as MeasuredCluster;
const RUN = {
  target: "sim",
  cluster: CLUSTER,
  clients: 2000,
  offer: { kind: "open", arrivals: "poisson", ratePerSec: 20_000, schedule: "shared" },
  workload: { operations: 20_000, warmupOperations: 0 },
  faults: [],
} as unknown as PlannedRun;
const ROW = { operations: 20_000, elapsedNs: 1e9, staleness: { oneWayMs: 40 } } as Row;
const BOTH = { surviveNodes: 2, surviveCentres: 1 };

test("each failure to tolerate gets its own run, which partitions the nodes away", () => {
  const isolate = (name: string) => ({ kind: "partition", atMs: 0, forMs: 3000, of: [name] });
  expect(planPartitionRuns(RUN, ROW, BOTH).map(({ faults }) => faults)).toEqual([
    [isolate("ap")],
    [isolate("n8"), isolate("n9")],
  ]);
  expect(planPartitionRuns(RUN, ROW, { staleness: 0 })).toEqual([]);
});

test("a run with killed nodes keeps the load, which only the remaining data centres send", () => {
  const [centre, nodes] = planKillRuns(RUN, BOTH);
  expect(centre).toMatchObject({ offer: RUN.offer, clients: 2000 });
  expect(centre!.cluster!.clientCentres).toEqual(["eu", "us"]);
  expect(nodes!.faults).toEqual([{ kind: "kill", atMs: 0, of: ["n8", "n9"] }]);
  expect(nodes!.cluster!.clientCentres).toBeUndefined();
  expect(planKillRuns({ ...RUN, target: "remote" }, BOTH)).toEqual([]);
});

test("the slow node is never lost, and data centres that differ each have their losses", () => {
  const listNames = (changes: Partial<MeasuredCluster>) => {
    const runs = planKillRuns({ ...RUN, cluster: { ...CLUSTER, ...changes } }, BOTH);
    return runs.map(({ faults }) => faults[0]!.of.join());
  };
  expect(listNames({ slow: 4 })).toEqual(["us", "n5,n6", "n7,n8"]);
  expect(listNames({ nodes: { ...CENTRES, eu: 5 } })).toEqual(["eu", "ap", "n4,n5", "n10,n11"]);
});

test("a fixed rate is slowed down only if its run was too short", () => {
  expect(planPacedRun({ ...RUN, clients: 16 }, ROW)).toBeUndefined();
  expect(planPacedRun(RUN, { ...ROW, elapsedNs: 1e8 })?.offer.kind).toBe("closed");
});
