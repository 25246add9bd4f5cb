// Turns the fields of spec/cluster-fields.ts into the clusters that a command measures.

import type { Keyspace } from "../../cluster/keyspace.ts";
import type { Durability } from "../../engines/engine.ts";
import { DEFAULT_CENTRE } from "../measure/loops/centres.ts";
import {
  CLUSTER_FIELDS,
  CLUSTER_SETTINGS,
  type ClusterSpec,
  REQUEST_FIELDS,
} from "../spec/cluster-fields.ts";
import { SpecFields } from "../spec/fields.ts";
import type { PartSettings } from "../spec/table.ts";
import {
  checkQuorums,
  createMeasuredKeyspace,
  formatClusterLabel,
  type MeasuredCluster,
  sumCentreCounts,
} from "../stores/cluster/measured-cluster.ts";
import { toFlag, UsageError } from "../system/usage.ts";
import { listCombinations, makeRun } from "./combinations.ts";

const FIELDS = new SpecFields("cluster", [], CLUSTER_SETTINGS);

/**
 * Returns one cluster for each pair of R and W, or for each level; none without `--nodes`. Throws
 * UsageError, or a ClusterError with code CLUSTER_SETTINGS for impossible settings.
 */
export function parseClusters(spec: ClusterSpec, durability: Durability): MeasuredCluster[] {
  if (spec.nodes === undefined) {
    rejectFlags(spec, [...CLUSTER_FIELDS, ...REQUEST_FIELDS], "requires a cluster; add --nodes");
    return [];
  }
  const clusters = listClusters(spec);
  const names = clusters.map((cluster) => formatClusterLabel("a cluster", cluster));
  const duplicate = names.find((name, i) => names.indexOf(name) < i);
  if (duplicate !== undefined) {
    throw new UsageError(`${duplicate} is specified twice; use --repeat to run it several times`);
  }
  for (const cluster of clusters) {
    const nodes = sumCentreCounts(cluster.nodes);
    const n = sumCentreCounts(cluster.replicas);
    if (n > nodes) {
      throw new UsageError(`--n ${n} requires at least ${n} nodes, got --nodes ${nodes}`);
    }
    checkRequestSettings(spec, cluster, durability);
  }
  return clusters;
}

/**
 * Reads the request settings for a running cluster. Throws UsageError, or a ClusterError with code
 * CLUSTER_SETTINGS for quorums larger than N.
 */
export function parseRemoteCluster(
  spec: ClusterSpec,
  { replicas, conflicts, durability }: Keyspace,
  { nodes, wanMs }: { readonly nodes: number; readonly wanMs: number },
): MeasuredCluster {
  rejectFlags(
    spec,
    CLUSTER_FIELDS,
    "cannot reconfigure a running cluster; use a cluster that has this setting",
  );
  const [requested, another] = listClusters(spec);
  if (another !== undefined)
    throw new UsageError("specify only one level, or one pair of R and W, for a running cluster");
  // The number of nodes in each data centre is unknown here.
  const topology = {
    nodes: { [DEFAULT_CENTRE]: nodes },
    replicas: { [DEFAULT_CENTRE]: sumCentreCounts(replicas) },
  };
  const cluster = { ...requested!, ...topology, conflicts, wanMs };
  checkRequestSettings(spec, cluster, durability);
  return cluster;
}

function listClusters(spec: ClusterSpec): MeasuredCluster[] {
  const all = listCombinations({ value: "process", paths: [] }, readClusterSettings(spec));
  return all.map(({ value }) => makeRun(value, undefined).cluster!);
}

/** R and W lists are paired: `--r 1,2 --w 3,2` means R 1 with W 3, and R 2 with W 2. */
export function readClusterSettings(spec: ClusterSpec): PartSettings {
  const part = FIELDS.readSettings(spec, { workload: { name: "any" } });
  const { r = [], w = [], ...others } = part.consistency[0]!;
  if (r.length !== w.length) {
    throw new UsageError(`--r ${r} and --w ${w} must list the same number of values`);
  }
  const pairs = r.map((read, i) => ({ ...others, r: [read], w: [w[i]!] }));
  return { ...part, consistency: pairs.length === 0 ? [others] : pairs };
}

function checkRequestSettings(
  spec: ClusterSpec,
  cluster: MeasuredCluster,
  durability: Durability,
): void {
  if (cluster.conflicts === "linearizable") {
    rejectFlags(
      spec,
      REQUEST_FIELDS,
      "has no effect with --conflicts linearizable; use another policy",
    );
  }
  if (cluster.hedge && cluster.fanOut === "all")
    rejectFlags(spec, ["hedge"], "requires reads that go to only R replicas; add --fan-out r");
  checkQuorums(createMeasuredKeyspace("ycsb", cluster, durability), cluster);
}

/** Throws UsageError if any of the named flags is set, and reports the first. */
function rejectFlags(
  spec: ClusterSpec,
  names: readonly (keyof ClusterSpec)[],
  reason: string,
): void {
  const given = names.find((name) => spec[name] !== undefined);
  if (given === undefined) return;
  throw new UsageError(`${toFlag(given)} ${reason}, or remove ${toFlag(given)}`);
}
