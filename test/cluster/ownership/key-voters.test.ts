// The keys of a linearizable keyspace move to their new voters when the ring changes.

import { expect, test } from "vitest";
import type { Ownership, RingChange } from "../../../cluster/ownership/ownership.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { Random } from "../../../workloads/random.ts";
import { bytes, inCluster, type SmallCluster, texts } from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const OPTIONS = {
  nodes: { dc1: 6 },
  members: 3,
  keyspace: { conflicts: "linearizable" },
  client: { attemptsMax: 4 },
} as const;

function ringOf(cluster: SmallCluster, ids: readonly string[], gone: readonly string[] = []) {
  return ({ ring }: Ownership): RingChange => {
    const nodes = cluster.ringNodes.filter(({ id }) => ids.includes(id));
    const rules = { replicas: cluster.keyspace.replicas };
    const planned = plan(ring, nodes, rules, fixedPartitions(16), new Random(2));
    return { ring: planned.ring, voters: ids.slice(0, 3), gone };
  };
}

async function ended(cluster: SmallCluster, node: string, epoch: number): Promise<void> {
  const known = () => cluster.nodes.get(node)!.ownership.epoch;
  for (let i = 0; i < 200 && known() < epoch; i++) await cluster.sleep(100);
  expect(known()).toBe(epoch);
}

test("after a ring change, the new voters serve all keys without the former voters", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    await cluster.nodes.get("n1")!.beginChange(ringOf(cluster, ["n4", "n5", "n6"]));
    await ended(cluster, "n4", 4);
    for (const node of ["n1", "n2", "n3"]) cluster.silence(node, true);
    for (const node of ["n1", "n2", "n3"]) cluster.believe(node, false);
    const after = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) {
      const { values } = await after.get("data", bytes(key));
      expect(texts(values)).toEqual([`of ${key}`]);
    }
  });
});

test("a permanently lost node can be replaced, although it never responds", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    cluster.silence("n3", true);
    cluster.believe("n3", false);
    // Two of the next voters never registered their disks with the lost node.
    await cluster.nodes.get("n1")!.beginChange(ringOf(cluster, ["n1", "n5", "n6"], ["n3"]));
    await ended(cluster, "n5", 4);
    cluster.silence("n1", true);
    cluster.believe("n1", false);
    const after = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) {
      const { values } = await after.get("data", bytes(key));
      expect(texts(values)).toEqual([`of ${key}`]);
    }
  });
});

test("a voter that has recovered from a disk loss can help to replace a lost node", async () => {
  await inCluster(OPTIONS, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    cluster.world.machines.get("n2")!.loseDisk();
    await cluster.restore("n2");
    await cluster.sleep(10_000);
    cluster.kill("n3");
    await cluster.nodes.get("n1")!.beginChange(ringOf(cluster, ["n1", "n2", "n4"], ["n3"]));
    await ended(cluster, "n4", 4);
    const after = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) {
      const { values } = await after.get("data", bytes(key));
      expect(texts(values)).toEqual([`of ${key}`]);
    }
  });
});

test("keys whose voters are all lost become empty, and a forced change completes", async () => {
  await inCluster({ ...OPTIONS, nodes: { dc1: 6 }, members: 6 }, async (cluster) => {
    const client = cluster.client({ timeoutMs: 2000 });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
    // n1, n2 and n3 vote on the ring itself, so two of them must survive.
    const ofKey = KEYS.map((key) => cluster.primariesOf(key));
    const gone = ofKey.find((nodes) => nodes.filter((it) => it < "n4").length === 1)!;
    for (const node of gone) cluster.kill(node);
    const id = [...cluster.nodes.keys()].sort().find((node) => !gone.includes(node))!;
    const first = cluster.nodes.get(id)!;
    await expect(first.changeRing({ gone })).rejects.toThrow(/acknowledged writes in/);
    const { losses } = await first.changeRing({ gone, force: true });
    expect(losses).toHaveLength(1);
    await ended(cluster, id, 4);
    const after = cluster.client({ timeoutMs: 2000 });
    const lost = KEYS.filter((key) => cluster.primariesOf(key).every((it) => gone.includes(it)));
    expect(lost.length).toBeGreaterThan(0);
    for (const key of KEYS) {
      const { values } = await after.get("data", bytes(key));
      expect(texts(values)).toEqual(lost.includes(key) ? [] : [`of ${key}`]);
      await after.put("data", bytes(key), bytes("anew"));
    }
  });
});
