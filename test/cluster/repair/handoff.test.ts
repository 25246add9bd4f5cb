// A node hands off the keys that it does not own to their owners, and then deletes them.

import { expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { positionOf } from "../../../cluster/ring/ring.ts";
import type { Distance } from "../../../cluster/simulation/world/wan.ts";
import { bytes, inCluster, type SmallCluster } from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 3000, confirmMs: 100 };

/** Adds 50 ms of latency between nodes, but none between clients and nodes. */
function distanceOf(from: string, to: string): Distance | undefined {
  const isNear = from.startsWith("client") || to.startsWith("client");
  return isNear ? undefined : { oneWayMs: 50, jitterMs: 0 };
}

async function holdersOf(cluster: SmallCluster, key: string): Promise<string[]> {
  const holders: string[] = [];
  for (const id of cluster.nodes.keys()) {
    if ((await cluster.held(id, key)).length > 0) holders.push(id);
  }
  return holders.sort();
}

test("after a ring change, each key is stored only on its owners", async () => {
  let given = 0;
  const givenMs: number[] = [];
  const onEvent = (event: NodeEvent): void => {
    if (event.kind !== "given-back") return;
    given += event.keys;
    givenMs.push(event.atMs);
  };
  const options = { nodes: { dc1: 5 }, members: 3, antiEntropy, onEvent, distanceOf };
  await inCluster(options, async (cluster) => {
    const client = cluster.client();
    for (const key of KEYS) await client.put("data", bytes(key), bytes("v"));
    const node = cluster.nodes.get("n2")!;
    await node.changeRing({ join: cluster.ringNodes.slice(3) });
    for (let i = 0; i < 100 && node.ownership.epoch < 4; i++) await cluster.sleep(200);
    expect(node.ownership.ring.nodes).toHaveLength(5);
    await cluster.sleep(6000);
    const lists = new PreferenceLists(node.ownership.ring, cluster.keyspace.replicas);
    for (const key of KEYS) {
      const owners = [...lists.of(positionOf(bytes(key))).nodes].sort();
      expect(await holdersOf(cluster, key), key).toEqual(owners);
    }
  });
  expect(given).toBeGreaterThan(KEYS.length / 4);
  expect(givenMs.length).toBeGreaterThan(12);
  // Handing off the partitions sequentially would take 1800 ms.
  expect(Math.max(...givenMs) - Math.min(...givenMs)).toBeLessThan(900);
});

/**
 * Writes a key to a fallback node only. With no hints, reads never look there. Returns the nodes
 * that hold the key five seconds after the primaries are back.
 */
async function strayed(planted: readonly string[]): Promise<string[]> {
  let holders: string[] = [];
  const keyspace = { quorum: "sloppy" } as const;
  await inCluster({ antiEntropy, keyspace, planted }, async (cluster) => {
    const primaries = cluster.primariesOf("k");
    for (const node of primaries) cluster.believe(node, false);
    const [at] = cluster.othersOf("k");
    const consistency = { level: "ONE" } as const;
    await cluster.client({ at: at! }).put("data", bytes("k"), bytes("v"), { consistency });
    for (const node of primaries) cluster.believe(node, true);
    await cluster.sleep(5000);
    holders = await holdersOf(cluster, "k");
    if (planted.length === 1) expect(holders).toEqual([...primaries].sort());
  });
  return holders;
}

test("a fallback node hands off a key before deleting it, even without a hint", async () => {
  expect(await strayed(["no-hints"])).toHaveLength(3);
  expect(await strayed(["no-hints", "give-back-unasked"])).toEqual([]);
});

/**
 * A member misses a delete, is declared gone, and rejoins after the tombstone was removed. Returns
 * the nodes that hold the deleted key at the end.
 */
async function returned(planted: readonly string[]): Promise<string[]> {
  let held: string[] = [];
  const client = { timeoutMs: 500 };
  const options = { antiEntropy: { ...antiEntropy, graceMs: 1000 }, planted, client };
  await inCluster(options, async (cluster) => {
    const [at, , away] = cluster.primariesOf("k") as [string, string, string];
    const client = cluster.client({ at });
    await client.put("data", bytes("k"), bytes("v"), { consistency: { level: "ALL" } });
    const { context } = await client.get("data", bytes("k"));
    cluster.kill(away);
    await client.delete("data", bytes("k"), { context: context! });
    const node = cluster.nodes.get(at)!;
    const settled = async (epoch: number): Promise<void> => {
      for (let i = 0; i < 200 && node.epoch < epoch; i++) await cluster.sleep(100);
      expect([node.epoch, node.ownership.step]).toEqual([epoch, "stable"]);
    };
    await node.changeRing({ gone: [away] });
    await settled(4);
    await cluster.sleep(5000);
    expect(await node.held("data", bytes("k"))).toBe(undefined);
    await cluster.restore(away);
    await node.changeRing({ join: [cluster.ringNodes.find(({ id }) => id === away)!] });
    await settled(7);
    await cluster.sleep(6000);
    held = await holdersOf(cluster, "k");
  });
  return held;
}

test("a member that rejoins the ring does not resurrect a deleted key", async () => {
  expect(await returned([])).toEqual([]);
  expect(await returned(["old-members-keep-all"])).not.toEqual([]);
});
