// Scenarios from Riak's test suite (riak_test) in which nodes join and leave, run on full cluster
// nodes. Each title begins with the name of the Riak test. In a change request, `gone` lists nodes
// that are permanently lost. The steward is the node that drives a change, like Riak's claimant.

import { describe, expect, test } from "vitest";
import type { ClusterError } from "../../../cluster/errors.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import type { NodeParts } from "../../../cluster/node-parts.ts";
import type { ChangeRequest } from "../../../cluster/ownership/change-plan.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const OPTIONS = { antiEntropy: { intervalMs: 600_000, confirmMs: 100 } };
const ALL = { consistency: { level: "ALL" } } as const;

function getNode(cluster: SmallCluster, id: string): ClusterNode {
  return cluster.nodes.get(id)!;
}

/** Requests the change at node `by`, and waits until it has finished on that node. */
async function changeRingAndWait(
  cluster: SmallCluster,
  by: string,
  request: ChangeRequest,
): Promise<void> {
  await getNode(cluster, by).changeRing(request);
  await waitUntilStable(cluster, by);
}

async function waitUntilStable(cluster: SmallCluster, by: string): Promise<void> {
  for (let i = 0; getNode(cluster, by).ownership.step !== "stable"; i++) {
    expect(i, "the ring change must finish").toBeLessThan(200);
    await cluster.sleep(100);
  }
}

function formatMembers(cluster: SmallCluster, by: string): string {
  return getNode(cluster, by)
    .ownership.ring.nodes.map(({ id }) => id)
    .join(" ");
}

async function write(cluster: SmallCluster, count: number, at: string): Promise<void> {
  const client = cluster.client({ at, attemptsMax: 4, timeoutMs: 5000 });
  const keys = Array.from({ length: count }, (_, i) => `key ${i}`);
  // Require two replicas, or one if the ring has a single node.
  const consistency = { count: Math.min(2, getNode(cluster, at).ownership.ring.nodes.length) };
  await Promise.all(keys.map((key) => client.put("data", bytes(key), bytes(key), { consistency })));
}

/** Counts the keys for which a read through node `at` does not return the written value. */
async function countMissingKeys(cluster: SmallCluster, count: number, at: string): Promise<number> {
  const client = cluster.client({ at, attemptsMax: 4, timeoutMs: 5000 });
  const keys = Array.from({ length: count }, (_, i) => `key ${i}`);
  const found = await Promise.all(keys.map((key) => client.get("data", bytes(key))));
  return found.filter(({ values }, i) => toSortedTexts(values).join() !== keys[i]).length;
}

function stop(cluster: SmallCluster, id: string): void {
  cluster.world.machines.get(id)!.kill();
  cluster.setBelievedUp(id, false);
}

async function start(cluster: SmallCluster, id: string): Promise<void> {
  cluster.world.machines.get(id)!.start();
  cluster.setBelievedUp(id, true);
  await cluster.sleep(1000);
}

test("verify_staged_clustering: the previewed plan is applied as one change", async () => {
  await runInCluster({ ...OPTIONS, nodes: { dc1: 6 }, members: 4 }, async (cluster) => {
    const [, , , , n5, n6] = cluster.ringNodes;
    const request = { join: [n6!], leave: ["n1"], replace: [{ old: "n2", by: n5! }] };
    const staged = await getNode(cluster, "n3").changeRing(request, { dryRun: true });
    await cluster.sleep(2000);
    expect([formatMembers(cluster, "n3"), getNode(cluster, "n3").epoch]).toEqual([
      "n1 n2 n3 n4",
      1,
    ]);
    expect(await getNode(cluster, "n3").changeRing(request)).toEqual(staged);
    // A second change, planned against the previous ring, is rejected.
    const late = getNode(cluster, "n4").changeRing({ leave: ["n1"] });
    await expect(late).rejects.toMatchObject({ code: "CLUSTER_CHANGE" });
    await waitUntilStable(cluster, "n3");
    expect(formatMembers(cluster, "n3")).toBe("n3 n4 n5 n6");
  });
});

test("verify_leave: nodes leave one after another without losing data", async () => {
  await runInCluster(
    { ...OPTIONS, nodes: { dc1: 5 }, keyspace: { replicas: { dc1: 2 } } },
    async (cluster) => {
      await write(cluster, 60, "n5");
      for (const id of ["n1", "n2", "n3"]) {
        await changeRingAndWait(cluster, id, { leave: [id] });
        stop(cluster, id);
        expect(await countMissingKeys(cluster, 60, "n4"), `without ${id}`).toBe(0);
      }
      expect(formatMembers(cluster, "n5")).toBe("n4 n5");
    },
  );
});

test("verify_down: a dead node can be removed from the ring, and can rejoin later", async () => {
  await runInCluster({ ...OPTIONS, nodes: { dc1: 4 } }, async (cluster) => {
    await write(cluster, 40, "n1");
    stop(cluster, "n2");
    expect(await countMissingKeys(cluster, 40, "n1")).toBe(0);
    await changeRingAndWait(cluster, "n1", { gone: ["n2"] });
    expect(formatMembers(cluster, "n1")).toBe("n1 n3 n4");
    await start(cluster, "n2");
    // The restarted node learns the new ring and coordinates requests, but owns no keys.
    expect(formatMembers(cluster, "n2")).toBe("n1 n3 n4");
    expect(await countMissingKeys(cluster, 40, "n2")).toBe(0);
    await changeRingAndWait(cluster, "n2", { join: [cluster.ringNodes[1]!] });
    expect(formatMembers(cluster, "n4")).toBe("n1 n2 n3 n4");
    expect(await countMissingKeys(cluster, 40, "n4")).toBe(0);
  });
});

test("verify_claimant: another steward continues a change when the steward dies", async () => {
  await runInCluster({ ...OPTIONS, nodes: { dc1: 5 }, members: 4 }, async (cluster) => {
    expect(getNode(cluster, "n1").ownership.voters).toEqual(["n1", "n2", "n3"]);
    await getNode(cluster, "n1").changeRing({ join: [cluster.ringNodes[4]!] });
    stop(cluster, "n1");
    await cluster.sleep(3000);
    // The change waits for the keys of n1; the other replicas cannot substitute for it.
    expect(getNode(cluster, "n2").ownership).toMatchObject({ epoch: 2, step: "transfer" });
    await start(cluster, "n1");
    await waitUntilStable(cluster, "n2");
    stop(cluster, "n1");
    await changeRingAndWait(cluster, "n2", { gone: ["n1"] });
    await waitUntilStable(cluster, "n3");
    const { voters, epoch } = getNode(cluster, "n3").ownership;
    expect([voters, epoch]).toEqual([["n2", "n3", "n4"], 7]);
  });
});

describe("gh_riak_core_155", () => {
  test("a node that is still starting never reports an existing key as missing", async () => {
    await runInCluster({ ...OPTIONS, nodes: { dc1: 3 }, openingMs: 50 }, async (cluster) => {
      await write(cluster, 20, "n1");
      const machine = cluster.world.machines.get("n1")!;
      machine.kill();
      machine.start();
      const earlyRead = cluster
        .client({ at: "n1", attemptsMax: 1 })
        .get("data", bytes("key 1"), ALL);
      await expect(earlyRead).rejects.toMatchObject({ code: "CLUSTER_CLOSED", fate: "not-done" });
      const client = cluster.client({ at: "n1", attemptsMax: 1, timeoutMs: 200 });
      for (let i = 0; i < 20; i++) {
        const found = await client.get("data", bytes("key 1"), ALL).catch(() => undefined);
        if (found !== undefined) expect(toSortedTexts(found.values)).toEqual(["key 1"]);
        await cluster.sleep(25);
      }
      expect(await countMissingKeys(cluster, 20, "n1")).toBe(0);
    });
  });
});

test("verify_handoff: 1000 items reach every joining node over a slow network", async () => {
  await runInCluster({ ...OPTIONS, nodes: { dc1: 3 }, members: 1 }, async (cluster) => {
    await write(cluster, 1000, "n1");
    for (const [i, id] of ["n2", "n3"].entries()) {
      cluster.world.network.addSlowness(id, 20);
      await changeRingAndWait(cluster, "n1", { join: [cluster.ringNodes[i + 1]!] });
      cluster.world.network.addSlowness(id, -20);
      let held = 0;
      for (let key = 0; key < 1000; key++) {
        if ((await cluster.readStored(id, `key ${key}`)).length === 1) held++;
      }
      expect(held, `items on ${id}`).toBe(1000);
    }
    for (const id of ["n1", "n2"]) stop(cluster, id);
    const client = cluster.client({ at: "n3", attemptsMax: 4 });
    const readOne = { consistency: { count: 1 } };
    expect(toSortedTexts((await client.get("data", bytes("key 999"), readOne)).values)).toEqual([
      "key 999",
    ]);
  });
});

test("partition_repair: a node that lost its disk is rebuilt from other replicas", async () => {
  const antiEntropy = { intervalMs: 600_000, confirmMs: 100, longestWriteMs: 1000 };
  await runInCluster({ antiEntropy, nodes: { dc1: 4 } }, async (cluster) => {
    await write(cluster, 60, "n1");
    // Wait until the nodes no longer report that they are founding a new cluster.
    await cluster.sleep(4000);
    const keys = Array.from({ length: 60 }, (_, i) => `key ${i}`);
    const own = keys.filter((key) => cluster.listPrimaries(key).includes("n2"));
    expect(own.length).toBeGreaterThan(20);
    const machine = cluster.world.machines.get("n2")!;
    machine.loseDisk();
    machine.recover();
    await cluster.sleep(5000);
    for (const key of own) expect(await cluster.readStored("n2", key), key).toEqual([key]);
  });
});

test("overload: excess requests are rejected at once, and the rest are served", async () => {
  const getNodeOverrides = (): Partial<NodeParts> => ({ requestsMax: 8 });
  await runInCluster({ nodes: { dc1: 3 }, getNodeOverrides }, async (cluster) => {
    const client = cluster.client({ at: "n1" });
    const flood = Array.from({ length: 200 }, (_, i) =>
      client.put("data", bytes(`key ${i}`), bytes("v")).then(
        () => "done",
        ({ code, fate }: ClusterError) => `${code} ${fate}`,
      ),
    );
    const outcomes = await Promise.all(flood);
    const countOutcome = (expected: string): number =>
      outcomes.filter((outcome) => outcome === expected).length;
    expect(countOutcome("done")).toBeGreaterThanOrEqual(8);
    expect(countOutcome("CLUSTER_OVERLOADED not-done")).toBeGreaterThan(50);
    expect(countOutcome("done") + countOutcome("CLUSTER_OVERLOADED not-done")).toBe(200);
    expect(getNode(cluster, "n1").stats()).toMatchObject({ openRequests: 0 });
    expect(getNode(cluster, "n1").stats().shedRequests).toBeGreaterThan(50);
    // After the overload, the node serves requests normally again.
    for (let i = 0; i < 20; i++) await client.put("data", bytes(`late ${i}`), bytes("v"));
  });
});
