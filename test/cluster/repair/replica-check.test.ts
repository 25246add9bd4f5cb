// The check of a returning node, and the counters of repairs. The witness is each node's store.

import { expect, test } from "vitest";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  type SmallClusterOptions,
} from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 90 }, (_, i) => `key ${i}`);
const ALL = { consistency: { level: "ALL" } } as const;
const WITHOUT_REPAIR = {
  nodes: { dc1: 3 },
  antiEntropy: { isAutomatic: false, confirmMs: 10 },
  getNodeOverrides: () => ({ storesHints: false }),
} satisfies SmallClusterOptions;

async function write(cluster: SmallCluster, keys: readonly string[], value?: string) {
  const client = cluster.client({ at: "n1" });
  for (const key of keys.map(bytes)) {
    const { context } = await client.get("data", key);
    const options = context === undefined ? {} : { context };
    if (value === undefined) await client.delete("data", key, options);
    else await client.put("data", key, bytes(value), options);
  }
  client.close();
}

/** n2 misses 20 updates, 10 deletes and 30 inserts, and has the other 30 keys. */
async function missWrites(cluster: SmallCluster): Promise<void> {
  await write(cluster, KEYS.slice(0, 60), "old");
  await cluster.sleep(100);
  cluster.kill("n2");
  await write(cluster, [...KEYS.slice(30, 50), ...KEYS.slice(60)], "new");
  await write(cluster, KEYS.slice(50, 60));
  await cluster.restart("n2");
  await cluster.sleep(1000);
}

function check(cluster: SmallCluster, node: string, options = {}) {
  const { signal } = new AbortController();
  const defaults = { keyspace: "data", waits: false, skippedNodes: [], signal };
  return cluster.nodes.get(node)!.checkReplicas({ ...defaults, ...options });
}

function sumReadRepairs(cluster: SmallCluster, node: string): number {
  const members = [...cluster.nodes.values()].flatMap((each) => each.getActivity()!.members);
  return members.reduce((sum, { id, readRepairs }) => sum + (id === node ? readRepairs : 0), 0);
}

test.each(["dvv", "vector-clock", "lww"] as const)(
  "with %s, a check counts the missed writes, only on the stale node, and repairs none",
  async (conflicts) => {
    await runInCluster({ ...WITHOUT_REPAIR, keyspace: { conflicts } }, async (cluster) => {
      await missWrites(cluster);
      expect(await check(cluster, "n1")).toEqual({ keysBehind: 0, isComplete: true });
      expect(await check(cluster, "n2")).toEqual({ keysBehind: 60, isComplete: true });
      expect(await check(cluster, "n2")).toEqual({ keysBehind: 60, isComplete: true });
      expect(await cluster.readStored("n2", "key 30")).toEqual(["old"]);
    });
  },
);

test("a check that waits ends when the last key is repaired, although writes go on", async () => {
  // Writes reach n2 long after the others, so its replica of the hot key is never equal to theirs.
  const getDistance = (_from: string, to: string) =>
    to === "n2" ? { oneWayMs: 50, jitterMs: 0 } : undefined;
  await runInCluster({ ...WITHOUT_REPAIR, getDistance }, async (cluster) => {
    await missWrites(cluster);
    let result: unknown;
    const checked = check(cluster, "n2", { waits: true }).then((each) => (result = each));
    const writeHotKey = async (): Promise<void> => {
      while (result === undefined) await write(cluster, ["hot"], "value");
    };
    const client = cluster.client({ at: "n3" });
    for (const key of KEYS.slice(0, -1)) await client.get("data", bytes(key), ALL);
    await cluster.sleep(12_000);
    expect(result).toBeUndefined();
    const writing = writeHotKey();
    await cluster.sleep(200);
    await client.get("data", bytes(KEYS.at(-1)!), ALL);
    expect(await checked).toEqual({ keysBehind: 0, isComplete: true });
    await writing;
  });
});

test("a check is incomplete if a replica is silent, or if all are skipped", async () => {
  await runInCluster(WITHOUT_REPAIR, async (cluster) => {
    await write(cluster, KEYS.slice(0, 5), "old");
    cluster.kill("n3");
    const isComplete = async (skippedNodes: string[]) =>
      (await check(cluster, "n2", { skippedNodes })).isComplete;
    expect(await isComplete([])).toBe(false);
    expect(await isComplete(["n3"])).toBe(true);
    expect(await isComplete(["n1", "n3"])).toBe(false);
    const controller = new AbortController();
    const waiting = check(cluster, "n2", { waits: true, signal: controller.signal });
    await cluster.sleep(100);
    controller.abort();
    expect((await waiting).isComplete).toBe(false);
  });
});

test("a check refuses a linearizable keyspace", async () => {
  const keyspace = { conflicts: "linearizable" } as const;
  await runInCluster({ ...WITHOUT_REPAIR, keyspace }, async (cluster) => {
    await expect(check(cluster, "n2")).rejects.toMatchObject({ code: "CLUSTER_SETTINGS" });
  });
});

test.each([
  ["background", "n1"],
  ["background", "n2"],
  ["blocking", "n1"],
  ["blocking", "n2"],
] as const)("each key that is repaired counts once, with %s repair at %s", async (repair, at) => {
  await runInCluster(WITHOUT_REPAIR, async (cluster) => {
    await missWrites(cluster);
    const client = cluster.client({ at });
    for (const key of [...KEYS.slice(0, 55), ...KEYS.slice(0, 55)])
      await client.get("data", bytes(key), { ...ALL, mode: { repair } });
    await cluster.sleep(100);
    expect(sumReadRepairs(cluster, "n2")).toBe(25);
    for (const node of cluster.nodes.values()) node.repair();
    expect(cluster.nodes.get("n2")!.getActivity()!.dueComparisons).toBeGreaterThan(0);
    await check(cluster, "n2", { waits: true });
    await cluster.sleep(5000);
    const activities = ["n1", "n2", "n3"].map((id) => cluster.nodes.get(id)!.getActivity()!);
    expect(activities.map(({ antiEntropyRepairs }) => antiEntropyRepairs)).toEqual([0, 35, 0]);
    expect(activities.map(({ dueComparisons }) => dueComparisons)).toEqual([0, 0, 0]);
  });
});
