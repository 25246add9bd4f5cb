// Deleted and handed-off keys give their disk space back, although nothing is written afterwards.

import { expect, test } from "vitest";
import { Random } from "../../../../workloads/random.ts";
import { bytes, runInCluster, type SmallCluster } from "../../replication/small-cluster.ts";

const KEYS = Array.from({ length: 150 }, (_, i) => bytes(`key ${i}`));
const antiEntropy = { graceMs: 3000, longestWriteMs: 1000, confirmMs: 100 };
const ALL = { consistency: { level: "ALL" } } as const;

function measureStore(cluster: SmallCluster, node: string): number {
  const files = [...cluster.world.machines.get(node)!.disk.files()];
  const own = files.filter(([name]) => name.includes("/keyspaces/"));
  return own.reduce((sum, [, content]) => sum + content.length, 0);
}

async function fill(cluster: SmallCluster): Promise<void> {
  await cluster.sleep(4000);
  const client = cluster.client();
  const random = new Random(1);
  for (const key of KEYS) {
    const value = Uint8Array.from({ length: 4000 }, () => random.nextBelow(256));
    await client.put("data", key, value, ALL);
  }
}

test.each(["lsm", "hashlog", "memory"])("%s frees the space of deleted keys", (engine) =>
  runInCluster({ nodes: { dc1: 3 }, engine, antiEntropy }, async (cluster) => {
    await fill(cluster);
    const fullBytes = measureStore(cluster, "n1");
    const client = cluster.client();
    for (const key of KEYS) await client.delete("data", key, ALL);
    await cluster.sleep(30_000);
    for (const node of cluster.nodes.keys()) {
      expect(measureStore(cluster, node) / fullBytes, node).toBeLessThan(0.15);
    }
  }),
);

test("a node frees the space of keys that it has handed off", () => {
  const options = { nodes: { dc1: 3 }, members: 1, keyspace: { replicas: { dc1: 1 } } };
  return runInCluster({ ...options, engine: "hashlog", antiEntropy }, async (cluster) => {
    await fill(cluster);
    const fullBytes = measureStore(cluster, "n1");
    await cluster.nodes.get("n1")!.changeRing({ join: cluster.ringNodes.slice(1) });
    await cluster.sleep(30_000);
    expect(measureStore(cluster, "n1") / fullBytes).toBeLessThan(0.5);
  });
});
