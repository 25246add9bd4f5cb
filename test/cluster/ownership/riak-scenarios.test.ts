// Scenarios from Riak's test suite (riak_test) in which nodes join and leave, run on full cluster
// nodes. Each title begins with the name of the Riak test.

import { describe, expect, test } from "vitest";
import type { ClusterError } from "../../../cluster/errors.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import type { NodeParts } from "../../../cluster/node-parts.ts";
import type { ChangeRequest } from "../../../cluster/ownership/change-plan.ts";
import { bytes, inCluster, type SmallCluster, texts } from "../replication/small-cluster.ts";

const OPTIONS = { antiEntropy: { intervalMs: 600_000, confirmMs: 100 } };
const ALL = { consistency: { level: "ALL" } } as const;

function nodeOf(cluster: SmallCluster, id: string): ClusterNode {
  return cluster.nodes.get(id)!;
}

/** Requests the change at node `by`, and waits until it has finished on that node. */
async function change(cluster: SmallCluster, by: string, request: ChangeRequest): Promise<void> {
  await nodeOf(cluster, by).changeRing(request);
  await settled(cluster, by);
}

async function settled(cluster: SmallCluster, by: string): Promise<void> {
  for (let i = 0; nodeOf(cluster, by).ownership.step !== "stable"; i++) {
    expect(i, "the ring change must finish").toBeLessThan(200);
    await cluster.sleep(100);
  }
}

function membersOf(cluster: SmallCluster, by: string): string {
  return nodeOf(cluster, by)
    .ownership.ring.nodes.map(({ id }) => id)
    .join(" ");
}

async function write(cluster: SmallCluster, count: number, at: string): Promise<void> {
  const client = cluster.client({ at, attemptsMax: 4, timeoutMs: 5000 });
  const keys = Array.from({ length: count }, (_, i) => `key ${i}`);
  // Require two replicas, or one if the ring has a single node.
  const consistency = { count: Math.min(2, nodeOf(cluster, at).ownership.ring.nodes.length) };
  await Promise.all(keys.map((key) => client.put("data", bytes(key), bytes(key), { consistency })));
}

/** Counts the keys for which a read through node `at` does not return the written value. */
async function missing(cluster: SmallCluster, count: number, at: string): Promise<number> {
  const client = cluster.client({ at, attemptsMax: 4, timeoutMs: 5000 });
  const keys = Array.from({ length: count }, (_, i) => `key ${i}`);
  const found = await Promise.all(keys.map((key) => client.get("data", bytes(key))));
  return found.filter(({ values }, i) => texts(values).join() !== keys[i]).length;
}

function stop(cluster: SmallCluster, id: string): void {
  cluster.world.machines.get(id)!.kill();
  cluster.believe(id, false);
}

async function start(cluster: SmallCluster, id: string): Promise<void> {
  cluster.world.machines.get(id)!.start();
  cluster.believe(id, true);
  await cluster.sleep(1000);
}

test("verify_staged_clustering: the previewed plan is applied as one change", async () => {
  await inCluster({ ...OPTIONS, nodes: { dc1: 6 }, members: 4 }, async (cluster) => {
    const [, , , , n5, n6] = cluster.ringNodes;
    const request = { join: [n6!], leave: ["n1"], replace: [{ old: "n2", by: n5! }] };
    const staged = await nodeOf(cluster, "n3").changeRing(request, { dryRun: true });
    await cluster.sleep(2000);
    expect([membersOf(cluster, "n3"), nodeOf(cluster, "n3").epoch]).toEqual(["n1 n2 n3 n4", 1]);
    expect(await nodeOf(cluster, "n3").changeRing(request)).toEqual(staged);
    // A second change, planned against the previous ring, is rejected.
    const late = nodeOf(cluster, "n4").changeRing({ leave: ["n1"] });
    await expect(late).rejects.toMatchObject({ code: "CLUSTER_CHANGE" });
    await settled(cluster, "n3");
    expect(membersOf(cluster, "n3")).toBe("n3 n4 n5 n6");
  });
});

test("verify_leave: nodes leave one after another without losing data", async () => {
  await inCluster(
    { ...OPTIONS, nodes: { dc1: 5 }, keyspace: { replicas: { dc1: 2 } } },
    async (cluster) => {
      await write(cluster, 60, "n5");
      for (const id of ["n1", "n2", "n3"]) {
        await change(cluster, id, { leave: [id] });
        stop(cluster, id);
        expect(await missing(cluster, 60, "n4"), `without ${id}`).toBe(0);
      }
      expect(membersOf(cluster, "n5")).toBe("n4 n5");
    },
  );
});

test("verify_down: a dead node can be removed from the ring, and can rejoin later", async () => {
  await inCluster({ ...OPTIONS, nodes: { dc1: 4 } }, async (cluster) => {
    await write(cluster, 40, "n1");
    stop(cluster, "n2");
    expect(await missing(cluster, 40, "n1")).toBe(0);
    await change(cluster, "n1", { gone: ["n2"] });
    expect(membersOf(cluster, "n1")).toBe("n1 n3 n4");
    await start(cluster, "n2");
    // The restarted node learns the new ring and coordinates requests, but owns no keys.
    expect(membersOf(cluster, "n2")).toBe("n1 n3 n4");
    expect(await missing(cluster, 40, "n2")).toBe(0);
    await change(cluster, "n2", { join: [cluster.ringNodes[1]!] });
    expect(membersOf(cluster, "n4")).toBe("n1 n2 n3 n4");
    expect(await missing(cluster, 40, "n4")).toBe(0);
  });
});

test("verify_claimant: another steward continues a change when the steward dies", async () => {
  await inCluster({ ...OPTIONS, nodes: { dc1: 5 }, members: 4 }, async (cluster) => {
    expect(nodeOf(cluster, "n1").ownership.voters).toEqual(["n1", "n2", "n3"]);
    await nodeOf(cluster, "n1").changeRing({ join: [cluster.ringNodes[4]!] });
    stop(cluster, "n1");
    await cluster.sleep(3000);
    // The change waits for the keys of n1; the other replicas cannot substitute for it.
    expect(nodeOf(cluster, "n2").ownership).toMatchObject({ epoch: 2, step: "transfer" });
    await start(cluster, "n1");
    await settled(cluster, "n2");
    stop(cluster, "n1");
    await change(cluster, "n2", { gone: ["n1"] });
    const { voters, epoch } = nodeOf(cluster, "n3").ownership;
    expect([voters, epoch]).toEqual([["n2", "n3", "n4"], 7]);
  });
});

describe("gh_riak_core_155", () => {
  test("a node that is still starting never reports an existing key as missing", async () => {
    await inCluster({ ...OPTIONS, nodes: { dc1: 3 }, openingMs: 50 }, async (cluster) => {
      await write(cluster, 20, "n1");
      const machine = cluster.world.machines.get("n1")!;
      machine.kill();
      machine.start();
      const hasty = cluster.client({ at: "n1", attemptsMax: 1 }).get("data", bytes("key 1"), ALL);
      await expect(hasty).rejects.toMatchObject({ code: "CLUSTER_CLOSED", fate: "not-done" });
      const client = cluster.client({ at: "n1", attemptsMax: 1, timeoutMs: 200 });
      for (let i = 0; i < 20; i++) {
        const found = await client.get("data", bytes("key 1"), ALL).catch(() => undefined);
        if (found !== undefined) expect(texts(found.values)).toEqual(["key 1"]);
        await cluster.sleep(25);
      }
      expect(await missing(cluster, 20, "n1")).toBe(0);
    });
  });
});

test("verify_handoff: 1000 items reach every joining node over a slow network", async () => {
  await inCluster({ ...OPTIONS, nodes: { dc1: 3 }, members: 1 }, async (cluster) => {
    await write(cluster, 1000, "n1");
    for (const [i, id] of ["n2", "n3"].entries()) {
      cluster.world.network.addSlowness(id, 20);
      await change(cluster, "n1", { join: [cluster.ringNodes[i + 1]!] });
      cluster.world.network.addSlowness(id, -20);
      let held = 0;
      for (let key = 0; key < 1000; key++) {
        if ((await cluster.held(id, `key ${key}`)).length === 1) held++;
      }
      expect(held, `items on ${id}`).toBe(1000);
    }
    for (const id of ["n1", "n2"]) stop(cluster, id);
    const client = cluster.client({ at: "n3", attemptsMax: 4 });
    const one = { consistency: { count: 1 } };
    expect(texts((await client.get("data", bytes("key 999"), one)).values)).toEqual(["key 999"]);
  });
});

test("partition_repair: a node that lost its disk is rebuilt from other replicas", async () => {
  const antiEntropy = { intervalMs: 600_000, confirmMs: 100, longestWriteMs: 1000 };
  await inCluster({ antiEntropy, nodes: { dc1: 4 } }, async (cluster) => {
    await write(cluster, 60, "n1");
    // Wait until the nodes no longer report that they are founding a new cluster.
    await cluster.sleep(4000);
    const keys = Array.from({ length: 60 }, (_, i) => `key ${i}`);
    const own = keys.filter((key) => cluster.primariesOf(key).includes("n2"));
    expect(own.length).toBeGreaterThan(20);
    const machine = cluster.world.machines.get("n2")!;
    machine.loseDisk();
    machine.recover();
    await cluster.sleep(5000);
    for (const key of own) expect(await cluster.held("n2", key), key).toEqual([key]);
  });
});

test("overload: excess requests are rejected at once, and the rest are served", async () => {
  const partsOf = (): Partial<NodeParts> => ({ requestsMax: 8 });
  await inCluster({ nodes: { dc1: 3 }, partsOf }, async (cluster) => {
    const client = cluster.client({ at: "n1" });
    const flood = Array.from({ length: 200 }, (_, i) =>
      client.put("data", bytes(`key ${i}`), bytes("v")).then(
        () => "done",
        ({ code, fate }: ClusterError) => `${code} ${fate}`,
      ),
    );
    const ends = await Promise.all(flood);
    const counts = (end: string): number => ends.filter((each) => each === end).length;
    expect(counts("done")).toBeGreaterThanOrEqual(8);
    expect(counts("CLUSTER_OVERLOADED not-done")).toBeGreaterThan(50);
    expect(counts("done") + counts("CLUSTER_OVERLOADED not-done")).toBe(200);
    expect(nodeOf(cluster, "n1").stats()).toMatchObject({ openRequests: 0 });
    expect(nodeOf(cluster, "n1").stats().shedRequests).toBeGreaterThan(50);
    // After the overload, the node serves requests normally again.
    for (let i = 0; i < 20; i++) await client.put("data", bytes(`late ${i}`), bytes("v"));
  });
});
