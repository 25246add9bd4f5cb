// The marker that identifies the in-process cluster to which a folder belongs.

import type { ConflictMode } from "../../../cluster/keyspace.ts";

/** Name of the file in a cluster's folder that stores the ring. */
export const RING_NAME = "RING";
/** Format version of the files in a cluster's folder, excluding the nodes' subfolders. */
export const CLUSTER_FORMAT = 1;

/** The permanent settings of a cluster's folder. */
export interface MarkedCluster {
  /** Name of the engine of all nodes. */
  readonly engine: string;
  readonly nodes: number;
  /** The replication factor. */
  readonly n: number;
  readonly conflicts: ConflictMode;
}

/** Formats the marker, which is stored in the place where a single engine stores its name. */
export function formatClusterMark({ engine, nodes, n, conflicts }: MarkedCluster): string {
  return `cluster:${engine}:nodes=${nodes}:n=${n}:${conflicts}`;
}

/** Returns undefined for the marker of a single engine. */
export function parseClusterMark(mark: string): MarkedCluster | undefined {
  const match = /^cluster:(.+):nodes=(\d+):n=(\d+):([a-z-]+)$/.exec(mark);
  if (match === null) return undefined;
  const [, engine, nodes, n, conflicts] = match;
  return {
    engine: engine!,
    nodes: Number(nodes),
    n: Number(n),
    conflicts: conflicts as ConflictMode,
  };
}

/** The flags that select this cluster. */
export function formatClusterFlags({ engine, nodes, n, conflicts }: MarkedCluster): string {
  return `--engine ${engine} --nodes ${nodes} --n ${n} --conflicts ${conflicts}`;
}
