// The keys of a linearizable keyspace move to their new voters when the ring changes.

import { expect, test } from "vitest";
import type { Ownership, RingChange } from "../../../cluster/ownership/ownership.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { Random } from "../../../workloads/random.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const OPTIONS = {
  nodes: { dc1: 6 },
  members: 3,
  keyspace: { conflicts: "linearizable" },
  client: { attemptsMax: 4 },
} as const;

/** Plans a ring of the nodes `ids`. `gone` lists nodes that are permanently lost. */
function createChangePlanner(
  cluster: SmallCluster,
  ids: readonly string[],
  gone: readonly string[] = [],
) {
  return ({ ring }: Ownership): RingChange => {
    const nodes = cluster.ringNodes.filter(({ id }) => ids.includes(id));
    const rules = { replicas: cluster.keyspace.replicas };
    const planned = plan(ring, nodes, rules, fixedPartitions(16), new Random(2));
    return { ring: planned.ring, voters: ids.slice(0, 3), gone };
  };
}

async function waitForEpoch(cluster: SmallCluster, node: string, epoch: number): Promise<void> {
  const getEpoch = () => cluster.nodes.get(node)!.ownership.epoch;
  for (let i = 0; i < 200 && getEpoch() < epoch; i++) await cluster.sleep(100);
  expect(getEpoch()).toBe(epoch);
}

test("after a ring change, the new voters serve all keys without the former voters", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    await cluster.nodes.get("n1")!.beginChange(createChangePlanner(cluster, ["n4", "n5", "n6"]));
    await waitForEpoch(cluster, "n4", 4);
    for (const node of ["n1", "n2", "n3"]) cluster.silence(node, true);
    for (const node of ["n1", "n2", "n3"]) cluster.setBelievedUp(node, false);
    const newClient = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) {
      const { values } = await newClient.get("data", bytes(key));
      expect(toSortedTexts(values)).toEqual([`of ${key}`]);
    }
  });
});

test("a permanently lost node can be replaced, although it never responds", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    cluster.silence("n3", true);
    cluster.setBelievedUp("n3", false);
    // Two of the next voters never registered their disks with the lost node.
    await cluster.nodes
      .get("n1")!
      .beginChange(createChangePlanner(cluster, ["n1", "n5", "n6"], ["n3"]));
    await waitForEpoch(cluster, "n5", 4);
    cluster.silence("n1", true);
    cluster.setBelievedUp("n1", false);
    const newClient = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) {
      const { values } = await newClient.get("data", bytes(key));
      expect(toSortedTexts(values)).toEqual([`of ${key}`]);
    }
  });
});

test("a voter that has recovered from a disk loss can help to replace a lost node", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    cluster.world.machines.get("n2")!.loseDisk();
    await cluster.restart("n2");
    await cluster.sleep(10_000);
    cluster.kill("n3");
    await cluster.nodes
      .get("n1")!
      .beginChange(createChangePlanner(cluster, ["n1", "n2", "n4"], ["n3"]));
    await waitForEpoch(cluster, "n4", 4);
    const newClient = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) {
      const { values } = await newClient.get("data", bytes(key));
      expect(toSortedTexts(values)).toEqual([`of ${key}`]);
    }
  });
});

test("keys whose voters are all lost become empty, and a forced change completes", async () => {
  await runInCluster({ ...OPTIONS, nodes: { dc1: 6 }, members: 6 }, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    // n1, n2 and n3 vote on the ring itself, so two of them must survive.
    const replicasByKey = KEYS.map((key) => cluster.listPrimaries(key));
    const gone = replicasByKey.find(
      (nodes) => nodes.filter((nodeId) => nodeId < "n4").length === 1,
    )!;
    for (const node of gone) cluster.kill(node);
    const id = [...cluster.nodes.keys()].sort().find((node) => !gone.includes(node))!;
    const first = cluster.nodes.get(id)!;
    await expect(first.changeRing({ gone })).rejects.toThrow(/acknowledged writes in/);
    const { losses } = await first.changeRing({ gone, force: true });
    expect(losses).toHaveLength(1);
    await waitForEpoch(cluster, id, 4);
    const newClient = cluster.client({ timeoutMs: 2000 });
    const lost = KEYS.filter((key) =>
      cluster.listPrimaries(key).every((nodeId) => gone.includes(nodeId)),
    );
    expect(lost.length).toBeGreaterThan(0);
    for (const key of KEYS) {
      const { values } = await newClient.get("data", bytes(key));
      expect(toSortedTexts(values)).toEqual(lost.includes(key) ? [] : [`of ${key}`]);
      await newClient.put("data", bytes(key), bytes("anew"));
    }
  });
});
