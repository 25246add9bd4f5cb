// A node hands off the keys that it does not own to their owners, and then deletes them.

import { expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import type { Distance } from "../../../cluster/simulation/world/wan.ts";
import { bytes, runInCluster, type SmallCluster } from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 3000, confirmMs: 100 };

/** Adds 50 ms of latency between nodes, but none between clients and nodes. */
function getDistance(from: string, to: string): Distance | undefined {
  const isNear = from.startsWith("client") || to.startsWith("client");
  return isNear ? undefined : { oneWayMs: 50, jitterMs: 0 };
}

async function listHolders(cluster: SmallCluster, key: string): Promise<string[]> {
  const holders: string[] = [];
  for (const id of cluster.nodes.keys()) {
    if ((await cluster.readStored(id, key)).length > 0) holders.push(id);
  }
  return holders.sort();
}

test("after a ring change, each key is stored only on its owners", async () => {
  let handedOffKeys = 0;
  const handoffTimesMs: number[] = [];
  const onEvent = (event: NodeEvent): void => {
    // This event reports keys that a node has handed off and then deleted.
    if (event.kind !== "given-back") return;
    handedOffKeys += event.keys;
    handoffTimesMs.push(event.atMs);
  };
  const options = { nodes: { dc1: 5 }, members: 3, antiEntropy, onEvent, getDistance };
  await runInCluster(options, async (cluster) => {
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
      expect(await listHolders(cluster, key), key).toEqual(owners);
    }
  });
  expect(handedOffKeys).toBeGreaterThan(KEYS.length / 4);
  expect(handoffTimesMs.length).toBeGreaterThan(12);
  // Handing off the partitions sequentially would take 1800 ms.
  expect(Math.max(...handoffTimesMs) - Math.min(...handoffTimesMs)).toBeLessThan(900);
});

/**
 * Writes a key to a fallback node only. With no hints, reads never look there. Returns the nodes
 * that hold the key five seconds after the primaries are back.
 */
async function runStrayCopyScenario(planted: readonly string[]): Promise<string[]> {
  let holders: string[] = [];
  const keyspace = { quorum: "sloppy" } as const;
  await runInCluster({ antiEntropy, keyspace, planted }, async (cluster) => {
    const primaries = cluster.listPrimaries("k");
    for (const node of primaries) cluster.setBelievedUp(node, false);
    const [at] = cluster.listNonPrimaries("k");
    const consistency = { level: "ONE" } as const;
    await cluster.client({ at: at! }).put("data", bytes("k"), bytes("v"), { consistency });
    for (const node of primaries) cluster.setBelievedUp(node, true);
    await cluster.sleep(5000);
    holders = await listHolders(cluster, "k");
    if (planted.length === 1) expect(holders).toEqual([...primaries].sort());
  });
  return holders;
}

test("a fallback node hands off a key before deleting it, even without a hint", async () => {
  // Planted bugs: "no-hints" stores no hints, and "give-back-unasked" deletes keys without sending
  // them to their owners first.
  expect(await runStrayCopyScenario(["no-hints"])).toHaveLength(3);
  expect(await runStrayCopyScenario(["no-hints", "give-back-unasked"])).toEqual([]);
});

/**
 * A member misses a delete, is declared permanently lost (`gone`), and rejoins after the tombstone
 * was removed. Returns the nodes that hold the deleted key at the end.
 */
async function runRejoinScenario(planted: readonly string[]): Promise<string[]> {
  let held: string[] = [];
  const client = { timeoutMs: 500 };
  const options = { antiEntropy: { ...antiEntropy, graceMs: 1000 }, planted, client };
  await runInCluster(options, async (cluster) => {
    const [at, , absentNode] = cluster.listPrimaries("k") as [string, string, string];
    const client = cluster.client({ at });
    await client.put("data", bytes("k"), bytes("v"), { consistency: { level: "ALL" } });
    const { context } = await client.get("data", bytes("k"));
    cluster.kill(absentNode);
    await client.delete("data", bytes("k"), { context: context! });
    const node = cluster.nodes.get(at)!;
    const waitForEpoch = async (epoch: number): Promise<void> => {
      for (let i = 0; i < 200 && node.epoch < epoch; i++) await cluster.sleep(100);
      expect([node.epoch, node.ownership.step]).toEqual([epoch, "stable"]);
    };
    await node.changeRing({ gone: [absentNode] });
    await waitForEpoch(4);
    await cluster.sleep(5000);
    expect(await node.held("data", bytes("k"))).toBe(undefined);
    await cluster.restart(absentNode);
    await node.changeRing({ join: [cluster.ringNodes.find(({ id }) => id === absentNode)!] });
    await waitForEpoch(7);
    await cluster.sleep(6000);
    held = await listHolders(cluster, "k");
  });
  return held;
}

test("a member that rejoins the ring does not resurrect a deleted key", async () => {
  expect(await runRejoinScenario([])).toEqual([]);
  // With this planted bug, a node that rejoins the ring keeps its old data.
  expect(await runRejoinScenario(["old-members-keep-all"])).not.toEqual([]);
});
