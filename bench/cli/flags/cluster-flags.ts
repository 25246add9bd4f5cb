// The flags for a cluster in this process and for its requests. They mean the same as in an
// experiment file, which can have more.

import type { Command } from "commander";
import type { Keyspace } from "../../../cluster/keyspace.ts";
import type { Durability } from "../../../engines/engine.ts";
import { CENTRE } from "../../measure/centres.ts";
import { combinationsFor, makeRun } from "../../plan/combinations.ts";
import {
  checkQuorums,
  clusterLabel,
  keyspaceOf,
  type MeasuredCluster,
  totalOf,
} from "../../stores/measured-cluster.ts";
import { UsageError } from "../../system/usage.ts";
import { SettingFlags } from "./setting-flags.ts";

const LIST = { isList: true } as const;
const SETTINGS = new SettingFlags({
  ...{ "cluster.nodes": { otherwise: "no cluster" }, keyspace: {}, consistency: {} },
  ...{ "consistency.level": LIST, "consistency.r": LIST, "consistency.w": LIST },
});

const OF_REQUESTS = ["r", "w", "level", "fanOut", "repair"] as const;
const OF_CLUSTERS = ["nodes", "n", "conflicts"] as const;
export type ClusterFlags = Readonly<
  Partial<Record<(typeof OF_REQUESTS | typeof OF_CLUSTERS)[number], string>>
>;

export function addClusterFlags(command: Command): Command {
  return SETTINGS.addTo(command);
}

/**
 * Returns one cluster for each R and W, or level, and none without `--nodes`. Throws UsageError,
 * and ClusterError CLUSTER_SETTINGS for impossible settings.
 */
export function parseClusters(flags: ClusterFlags, durability: Durability): MeasuredCluster[] {
  if (flags.nodes === undefined) {
    refuse(flags, [...OF_CLUSTERS, ...OF_REQUESTS], "is for a cluster: give --nodes too");
    return [];
  }
  const clusters = clustersOf(flags);
  const names = clusters.map((cluster) => clusterLabel("a cluster", cluster));
  const twice = names.find((name, i) => names.indexOf(name) < i);
  if (twice !== undefined) {
    throw new UsageError(`${twice} is given twice; for several runs use --repeat`);
  }
  for (const cluster of clusters) {
    const [nodes, n] = [totalOf(cluster.nodes), totalOf(cluster.replicas)];
    if (n > nodes) {
      throw new UsageError(`--n ${n} replicas on --nodes ${nodes}: give at least ${n} nodes`);
    }
    check(flags, cluster, durability);
  }
  return clusters;
}

/**
 * Reads the request settings for a running cluster. Throws UsageError, and ClusterError
 * CLUSTER_SETTINGS for quorums larger than N.
 */
export function parseRemoteCluster(
  flags: ClusterFlags,
  { replicas, conflicts, durability }: Keyspace,
  nodes: number,
): MeasuredCluster {
  refuse(flags, OF_CLUSTERS, "cannot change a running cluster: use one with this setting");
  const [asked, another] = clustersOf(flags);
  if (another !== undefined) throw new UsageError("a run has one level, or one R and W");
  // The number of nodes in each data centre is unknown here.
  const placed = { nodes: { [CENTRE]: nodes }, replicas: { [CENTRE]: totalOf(replicas) } };
  const cluster = { ...asked!, ...placed, conflicts };
  check(flags, cluster, durability);
  return cluster;
}

/** Lists of R and W are pairs: `--r 1,2 --w 3,2` has R 1 with W 3, and R 2 with W 2. */
function clustersOf(flags: ClusterFlags): MeasuredCluster[] {
  const part = SETTINGS.read(flags, { workload: { name: "any" } });
  const { r = [], w = [], ...others } = part.consistency[0]!;
  if (r.length !== w.length) {
    throw new UsageError(`--r ${r} and --w ${w}: list as many of one as of the other`);
  }
  const pairs = r.map((read, i) => ({ ...others, r: [read], w: [w[i]!] }));
  const consistency = pairs.length === 0 ? [others] : pairs;
  const all = combinationsFor({ value: "process", places: [] }, { ...part, consistency });
  return all.map(({ value }) => makeRun(value, undefined).cluster!);
}

function check(flags: ClusterFlags, cluster: MeasuredCluster, durability: Durability): void {
  if (cluster.conflicts === "linearizable") {
    refuse(flags, OF_REQUESTS, "has no effect with --conflicts linearizable");
  }
  checkQuorums(keyspaceOf("ycsb", cluster, durability), cluster);
}

/** Throws UsageError for the first of the flags that is given. */
function refuse(flags: ClusterFlags, names: readonly (keyof ClusterFlags)[], why: string): void {
  const given = names.find((name) => flags[name] !== undefined);
  if (given === undefined) return;
  const flag = given === "fanOut" ? "fan-out" : given;
  throw new UsageError(`--${flag} ${why}, or leave it out`);
}
