// A small cluster in virtual time whose nodes check their stamps, and what tests do to its disks.

import type { ClusterClient } from "../../../cluster/client.ts";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  type SmallClusterOptions,
  toSortedTexts,
} from "../replication/small-cluster.ts";

export const ONE = { consistency: { level: "ONE" } } as const;
export const ALL = { consistency: { level: "ALL" } } as const;
export const NODES = ["n1", "n2", "n3"];
export const GRACE_MS = 3000;
export const REBUILD_MS = 4000;

/** Runs the script on three nodes, and gives it the rollbacks that they have reported. */
export function run(
  options: SmallClusterOptions,
  script: (cluster: SmallCluster, rollbacks: string[]) => Promise<void>,
): Promise<void> {
  const rollbacks: string[] = [];
  const getNodeOverrides = (node: string) => ({
    onEvent: (event: NodeEvent) => {
      if (event.kind === "rollback") rollbacks.push(`${node} ${event.store}`);
    },
  });
  const antiEntropy = { graceMs: GRACE_MS, longestWriteMs: 1000, confirmMs: 100 };
  const all = { nodes: { dc1: 3 }, antiEntropy, consultsPeers: true, getNodeOverrides, ...options };
  return runInCluster(all, async (cluster) => {
    await cluster.sleep(REBUILD_MS);
    await script(cluster, rollbacks);
  });
}

export const getMachine = (cluster: SmallCluster, node: string) =>
  cluster.world.machines.get(node)!;

export async function stop(cluster: SmallCluster, node: string): Promise<void> {
  getMachine(cluster, node).stop();
  while (getMachine(cluster, node).isRunning) await cluster.sleep(10);
}

export async function copyStopped(cluster: SmallCluster, node: string): Promise<void> {
  await stop(cluster, node);
  getMachine(cluster, node).copyDisk();
  await cluster.restart(node);
}

export async function restore(cluster: SmallCluster, node: string): Promise<void> {
  getMachine(cluster, node).restoreDisk();
  await cluster.restart(node);
}

export async function read(client: ClusterClient, key: string, options = {}): Promise<string[]> {
  return toSortedTexts((await client.get("data", bytes(key), options)).values);
}

export const put = (client: ClusterClient, key: string, value: string, options = {}) =>
  client.put("data", bytes(key), bytes(value), options);
