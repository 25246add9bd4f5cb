// The description of a measured cluster and its requests. Experiment files and flags are converted
// to it, clusters are created from it, and rows take their labels and settings from it.

import { type ConflictMode, createKeyspace, type Keyspace } from "../../../cluster/keyspace.ts";
import type { Consistency, QuorumRequirement } from "../../../cluster/replication/consistency.ts";
import { computeQuorumRequirement } from "../../../cluster/replication/quorum-count.ts";
import { Topology } from "../../../cluster/replication/topology.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { Ring } from "../../../cluster/ring/ring.ts";
import type { Wan } from "../../../cluster/transport/wan.ts";
import type { ReadMode } from "../../../cluster/wire/message.ts";
import type { Durability } from "../../../engines/engine.ts";
import type { ClusterSettings } from "../../../reports/model/result.ts";
import { formatClientCentres, formatDistances } from "../../../reports/stored/topology.ts";
import { Random } from "../../../workloads/random.ts";
import type { StorePromises } from "../../measure/store.ts";

/** A count per data centre. */
export type ByCentre = Readonly<Record<string, number>>;

/** Where the copies of a key are, and where its requests come from. */
export type Placement = Pick<MeasuredCluster, "replicas" | "clientCentres">;

export interface MeasuredCluster extends Wan {
  /** Number of nodes per data centre, at least 1 each. */
  readonly nodes: ByCentre;
  /** Number of replicas of each key per data centre, at most its number of nodes. */
  readonly replicas: ByCentre;
  readonly conflicts: ConflictMode;
  /** Whether fallback nodes accept writes for primaries that are down. */
  readonly sloppy: boolean;
  readonly read: Consistency;
  readonly write: Consistency;
  /** Whether a read is sent to all replicas, or only to the R that it needs. */
  readonly fanOut: ReadMode["fanOut"];
  /** The read repair mode. */
  readonly repair: ReadMode["repair"];
  /** The data centres in which the application runs. Default: all that have replicas. */
  readonly clientCentres?: readonly string[] | undefined;
  /** The name of a latency model or file, for runs in virtual time. The default is a LAN. */
  readonly latency?: string;
  /** In virtual time: `auto`, or the path of a cost profile. Without it, nodes take no CPU time. */
  readonly costs?: string;
  /** The multiplier for the CPU time of the last node; above 1. */
  readonly slow?: number;
  /** The multiplier for the CPU time of all nodes, with which they can share few cores. */
  readonly slowAll?: number;
  /** Whether a slow read is sent to one more replica. */
  readonly hedge?: true;
  /** Whether reads use digests. Default: they do, unless `repair` is off. */
  readonly digests?: boolean;
  /** Set only if the nodes store no hints. */
  readonly hints?: false;
  /** Set only if node processes start no anti-entropy by themselves. */
  readonly antiEntropy?: false;
}

/** Returns the multiplier for the CPU time of a node. */
export function getNodeSlowness(
  { nodes, slow = 1, slowAll = 1 }: Pick<MeasuredCluster, "nodes" | "slow" | "slowAll">,
  id: string,
): number {
  return slowAll * (id === `n${sumCentreCounts(nodes)}` ? slow : 1);
}

type ReadSettings = Pick<MeasuredCluster, "fanOut" | "repair" | "hedge" | "digests">;

/**
 * Without read repair, digests are off by default. On a digest mismatch, a read queries the
 * replicas again and may see newer writes, which would make it slower and less stale than the model
 * for reads without repair predicts.
 */
export function getReadMode({ fanOut, repair, hedge, digests }: ReadSettings): ReadMode {
  return { fanOut, digests: digests ?? repair !== "off", repair, hedge: hedge ?? false };
}

/** Returns `digests` only if it differs from its default, so that equal runs are named alike. */
function getChangedDigests({ digests, repair }: MeasuredCluster): boolean | undefined {
  return digests === (repair !== "off") ? undefined : digests;
}

/** Sums the counts of all data centres. */
export function sumCentreCounts(counts: ByCentre): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

/** @throws ClusterError CLUSTER_SETTINGS if the conflict mode requires a higher durability level */
export function createMeasuredKeyspace(
  name: string,
  { replicas, conflicts, sloppy }: MeasuredCluster,
  durability: Durability,
): Keyspace {
  const quorum = sloppy ? "sloppy" : "strict";
  return createKeyspace({ name, replicas, conflicts, durability, quorum });
}

// Labels and settings in the report

/**
 * Formats the name of a cluster in result rows from its settings: `memory x3 n3 r2 w2`. The
 * durability is omitted, since rows of different durability are never compared.
 *
 * @param location where the cluster ran, if not in this process.
 */
export function formatClusterLabel(
  engine: string,
  cluster: MeasuredCluster,
  location = "",
): string {
  const { nodes, replicas, read, write, conflicts, fanOut, repair } = cluster;
  const { sloppy, wanMs, latency } = cluster;
  const clientCentres = formatClientCentres(cluster);
  const isLinearizable = conflicts === "linearizable";
  const centres = Object.keys(nodes).length;
  const { pr, pw } = getPrimaryCounts(cluster);
  const digests = getChangedDigests(cluster);
  return [
    `${engine} x${sumCentreCounts(nodes)} n${sumCentreCounts(replicas)}`,
    ...(isLinearizable
      ? []
      : [getCommonLevel(cluster) ?? `r${formatConsistency(read)} w${formatConsistency(write)}`]),
    ...(pr === undefined ? [] : [`pr${pr}`]),
    ...(pw === undefined ? [] : [`pw${pw}`]),
    ...(conflicts === "dvv" ? [] : [conflicts]),
    ...(fanOut === "all" || isLinearizable ? [] : ["fan-out r"]),
    ...(cluster.hedge ? ["hedged"] : []),
    ...(repair === "background" || isLinearizable ? [] : [`repair ${repair}`]),
    ...(digests === undefined ? [] : [digests ? "digests" : "no digests"]),
    ...(cluster.hints === false ? ["no hints"] : []),
    ...(cluster.antiEntropy === false ? ["no anti-entropy"] : []),
    ...(location === "" ? [] : [location]),
    ...(centres > 1 ? [`${centres} centres`] : []),
    ...(sloppy ? ["sloppy"] : []),
    ...(wanMs > 0 ? [`${formatDistances(cluster)} apart`] : []),
    ...(clientCentres === undefined ? [] : [clientCentres]),
    ...(latency === undefined ? [] : [latency]),
    ...(cluster.slow === undefined ? [] : [`slow ${cluster.slow}`]),
  ].join(" ");
}

/**
 * Returns the settings of a cluster as they are stored in a result row.
 * @param clients the number of clients; if undefined, their distribution over data centres is
 *        omitted.
 */
export function toClusterSettings(cluster: MeasuredCluster, clients?: number): ClusterSettings {
  const { nodes, replicas, read, write, conflicts, fanOut, repair } = cluster;
  const { sloppy, wanMs, latency } = cluster;
  const level = getCommonLevel(cluster);
  const consistency = {
    ...(read.count === undefined ? {} : { r: read.count }),
    ...(write.count === undefined ? {} : { w: write.count }),
    ...(level === undefined ? {} : { level }),
    ...getLevelInfo(cluster),
    ...getPrimaryCounts(cluster),
  };
  const isSpread = clients !== undefined && Object.keys(replicas).length > 1;
  return {
    nodes: sumCentreCounts(nodes),
    n: sumCentreCounts(replicas),
    ...(conflicts === "linearizable"
      ? { conflicts }
      : { ...consistency, conflicts, fanOut, repair }),
    ...(sloppy ? { sloppy } : {}),
    ...(Object.keys(nodes).length > 1 ? { centres: nodes } : {}),
    ...(isSpread
      ? { replicas, clients: countClientsPerCentre(listClientCentres(cluster), clients) }
      : {}),
    ...(wanMs > 0 ? { wanMs } : {}),
    ...(cluster.wanPairsMs && { wanPairsMs: cluster.wanPairsMs }),
    ...(cluster.clientCentres && { clientCentres: [...cluster.clientCentres] }),
    ...(latency === undefined ? {} : { latency }),
    ...(cluster.slow !== undefined && { slow: cluster.slow }),
    ...(cluster.hedge && { hedge: true }),
    ...(getChangedDigests(cluster) !== undefined && { digests: cluster.digests }),
    ...(cluster.hints === false && { hints: false }),
    ...(cluster.antiEntropy === false && { antiEntropy: false }),
  };
}

/** Settings by their names in an experiment file, with values short enough for a legend. */
export function toClusterFactors(cluster: MeasuredCluster): Record<string, string | number> {
  const { nodes, replicas, conflicts, sloppy, read, write, wanMs, latency } = cluster;
  const level = getCommonLevel(cluster);
  const quorum =
    level === undefined
      ? { r: read.level ?? read.count!, w: write.level ?? write.count! }
      : { level };
  const primaries = { pr: read.primaries ?? 0, pw: write.primaries ?? 0 };
  const { fanOut, repair } = cluster;
  const hedge = cluster.hedge ? "on" : "off";
  return {
    nodes: formatCentreCounts(nodes),
    wanMs: cluster.wanPairsMs ? formatDistances(cluster)! : wanMs,
    ...(Object.keys(nodes).length > 1 && { clientDc: listClientCentres(cluster).join("+") }),
    ...(latency === undefined ? {} : { latency }),
    costs: cluster.costs ?? "none",
    slow: cluster.slow ?? 1,
    n: formatCentreCounts(replicas),
    conflicts,
    quorum: sloppy ? "sloppy" : "strict",
    ...(conflicts === "linearizable" ? {} : { ...quorum, ...primaries, fanOut, hedge, repair }),
    ...(cluster.digests !== undefined && { digests: cluster.digests ? "on" : "off" }),
  };
}

/** Describes a cluster in this process for the notes of its rows. */
export function formatClusterNote(engine: string, cluster: MeasuredCluster): string {
  const { nodes, replicas, read, write, conflicts, fanOut, repair } = cluster;
  const requestSettings =
    conflicts === "linearizable"
      ? "consensus per key"
      : `R ${formatConsistency(read)}, W ${formatConsistency(write)}, ` +
        `reads sent to ${fanOut}, repair ${repair}`;
  return (
    `a cluster of ${sumCentreCounts(nodes)} nodes in this process, each on ${engine}: N ` +
    `${sumCentreCounts(replicas)}, ${requestSettings}, conflicts ${conflicts}; each replica ` +
    "acknowledges a write at the row's durability level"
  );
}

/** The common level of reads and writes; undefined if they use counts or different levels. */
function getCommonLevel({ read, write }: MeasuredCluster): Consistency["level"] {
  return read.level === write.level ? read.level : undefined;
}

/**
 * Returns the read and write levels if they differ, and whether their quorums always overlap
 * (`alwaysMeet`). Returns nothing for numeric R and W, from which the overlap is evident.
 */
function getLevelInfo(
  cluster: MeasuredCluster,
): Pick<ClusterSettings, "readLevel" | "writeLevel" | "alwaysMeet"> {
  const { read, write } = cluster;
  if (read.level === undefined && write.level === undefined) return {};
  const overlap = { alwaysMeet: quorumsAlwaysOverlap(cluster, cluster) };
  if (read.level === undefined || write.level === undefined) return overlap;
  const levels = { readLevel: read.level, writeLevel: write.level };
  return { ...(read.level === write.level ? {} : levels), ...overlap };
}

/**
 * Returns PR and PW, the numbers of primaries that reads and writes require, where they are set.
 */
function getPrimaryCounts({ read, write }: MeasuredCluster): Pick<ClusterSettings, "pr" | "pw"> {
  return {
    ...(read.primaries === undefined ? {} : { pr: read.primaries }),
    ...(write.primaries === undefined ? {} : { pw: write.primaries }),
  };
}

function formatConsistency({ level, count }: Consistency): string {
  return level ?? String(count);
}

/** `eu:3+us:3`, or just the number for a single data centre. */
function formatCentreCounts(centres: ByCentre): string | number {
  const counts = Object.entries(centres);
  return counts.length === 1 ? counts[0]![1] : counts.map(([dc, n]) => `${dc}:${n}`).join("+");
}

// Quorum checks

/**
 * Rejects quorums that clients in the first data centre can never reach.
 * @throws ClusterError CLUSTER_SETTINGS
 */
export function checkQuorums(
  keyspace: Keyspace,
  { nodes, read, write }: Pick<MeasuredCluster, "nodes" | "read" | "write">,
): void {
  if (keyspace.conflicts === "linearizable") return;
  const context = {
    ...buildPlacement(keyspace, nodes),
    localDc: Object.keys(nodes)[0]!,
    pending: [],
  };
  computeQuorumRequirement(read, { ...context, operation: "read" });
  computeQuorumRequirement(write, { ...context, operation: "write" });
}

/**
 * Returns the replica responses that a request from a client in data centre `dc` requires.
 * @param replicas the number of replicas per data centre.
 * @throws ClusterError CLUSTER_SETTINGS
 */
export function computeQuorumNeedInCentre(
  replicas: ByCentre,
  dc: string,
  consistency: Consistency,
  operation: "read" | "write",
): QuorumRequirement {
  const key = JSON.stringify(replicas);
  const placement = placements.getOrInsertComputed(key, () =>
    buildPlacement(createKeyspace({ name: "data", replicas }), replicas),
  );
  const context = { ...placement, localDc: dc, pending: [], operation };
  return computeQuorumRequirement(consistency, context);
}

/**
 * Cached, because each row's summary computes several quorum requirements, and building the ring
 * dominates their cost.
 */
const placements = new Map<string, ReturnType<typeof buildPlacement>>();

/**
 * Builds a minimal ring with the given number of nodes per data centre, for computing a keyspace's
 * quorum requirements.
 */
function buildPlacement(keyspace: Keyspace, centres: ByCentre) {
  const nodes = listEvenNodes(centres);
  const tokens = Uint32Array.from(nodes, (_, i) => i);
  const owners = Uint16Array.from(tokens);
  const ring = new Ring({ epoch: 1, strategy: "random-tokens", nodes, tokens, owners });
  return { keyspace, topology: new Topology(ring, keyspace) };
}

/**
 * Returns the number of replicas that a request waits for, minimised over the clients' data
 * centres.
 */
export function countAwaitedReplicas(
  placement: Placement,
  consistency: Consistency,
  operation: "read" | "write",
): number {
  const needs = listClientCentres(placement).map((dc) =>
    computeQuorumNeedInCentre(placement.replicas, dc, consistency, operation),
  );
  return Math.min(...needs.map(({ nodes, perDc }) => nodes + sumRequiredNodes(perDc)));
}

/** How many replicas, or how many data centres, can be lost, whichever ones they are. */
export interface Losses {
  readonly nodes: number;
  /** Number of entire data centres. */
  readonly centres: number;
}

/**
 * Returns the largest losses after which requests from clients in all remaining data centres still
 * succeed. If all data centres with clients are lost, the application moves to another one.
 * @param operation only determines whether the level ANY is allowed.
 */
export function countTolerableLosses(
  placement: Placement,
  consistency: Consistency,
  operation: "read" | "write" = "read",
): Losses {
  const { replicas } = placement;
  const getNeed = (dc: string) => computeQuorumNeedInCentre(replicas, dc, consistency, operation);
  const nodes = listClientCentres(placement).map((dc) => countSpareNodes(replicas, getNeed(dc)));
  const centres = listClientCentres({ replicas }).map((dc) => {
    return countSpareCentres(replicas, getNeed(dc), dc);
  });
  return { nodes: Math.min(...nodes), centres: Math.min(...centres) };
}

function countSpareNodes(replicas: ByCentre, { nodes, perDc }: QuorumRequirement): number {
  const spare = perDc.map((need) => replicas[need.dc]! - need.nodes);
  return Math.min(sumCentreCounts(replicas) - nodes, ...spare);
}

function countSpareCentres(
  replicas: ByCentre,
  { nodes, perDc }: QuorumRequirement,
  clientCentre: string,
): number {
  const others = listClientCentres({ replicas }).filter((dc) => dc !== clientCentre);
  if (perDc.some(({ dc }) => dc !== clientCentre)) return 0;
  let left = sumCentreCounts(replicas);
  // The worst case is the loss of the data centres with the most replicas.
  const largest = others.map((dc) => replicas[dc]!).sort((a, b) => b - a);
  const lost = largest.findIndex((count) => {
    left -= count;
    return left < nodes;
  });
  return lost < 0 ? others.length : lost;
}

/**
 * Returns the largest losses that leave a copy of every acknowledged write, if the replicas or data
 * centres are destroyed just after the acknowledgement.
 */
export function countDurableLosses(placement: Placement, write: Consistency): Losses {
  const { replicas } = placement;
  const perClientCentre = listClientCentres(placement).map((dc) => {
    const { nodes, primaries, perDc } = computeQuorumNeedInCentre(replicas, dc, write, "write");
    // A write at ANY has one copy, which may be a hint.
    const copies = Math.max(1, nodes, primaries, sumRequiredNodes(perDc));
    const spread = countCentresHolding(replicas, copies);
    return { copies, centres: Math.max(1, perDc.length, spread) };
  });
  return {
    nodes: Math.min(...perClientCentre.map(({ copies }) => copies)) - 1,
    centres: Math.min(...perClientCentre.map(({ centres }) => centres)) - 1,
  };
}

/** Returns the fewest data centres that can hold the given number of replicas of a key. */
function countCentresHolding(replicas: ByCentre, copies: number): number {
  const largestFirst = Object.values(replicas).sort((a, b) => b - a);
  let centres = 0;
  for (let held = 0; held < copies; centres++) held += largestFirst[centres]!;
  return centres;
}

/**
 * Whether every read quorum overlaps every write quorum, whichever replicas respond and whichever
 * data centres the two clients are in.
 *
 * Source: Cassandra's documentation, "Dynamo", section "Picking Consistency Levels". Overlapping
 * sets of replicas (W + R > RF) make acknowledged writes visible to later reads, and LOCAL_QUORUM
 * guarantees that only for writes of the same data centre. In a sloppy quorum any node may respond,
 * so only the primaries are certain to overlap (PR + PW > N).
 */
export function quorumsAlwaysOverlap(
  placement: Placement,
  { read, write, sloppy }: Pick<MeasuredCluster, "read" | "write"> & { readonly sloppy?: boolean },
): boolean {
  const { replicas } = placement;
  if (sloppy === true)
    return (read.primaries ?? 0) + (write.primaries ?? 0) > sumCentreCounts(replicas);
  const perClientCentre = listClientCentres(placement);
  const writes = perClientCentre.map((dc) =>
    computeQuorumNeedInCentre(replicas, dc, write, "write"),
  );
  return perClientCentre.every((dc) => {
    const readNeed = computeQuorumNeedInCentre(replicas, dc, read, "read");
    return writes.every((writeNeed) => {
      const both = [readNeed, writeNeed];
      const nodes = both.map((need) =>
        Math.max(need.nodes, need.primaries, sumRequiredNodes(need.perDc)),
      );
      if (nodes[0]! + nodes[1]! > sumCentreCounts(replicas)) return true;
      // Majorities within the same data centre overlap, however small they are compared with N.
      return perClientCentre.some((centre) => {
        const localNeeds = both.flatMap(({ perDc }) => perDc.filter((each) => each.dc === centre));
        return sumRequiredNodes(localNeeds) > replicas[centre]!;
      });
    });
  });
}

export function computePromises(cluster: MeasuredCluster): StorePromises {
  const { conflicts, sloppy, write } = cluster;
  if (conflicts === "linearizable") return { hasFreshReads: true, keepsWrites: true };
  return {
    hasFreshReads: quorumsAlwaysOverlap(cluster, cluster),
    // If nodes suspect each other under load, the only copies of such a write may be hints.
    keepsWrites: !sloppy && write.level !== "ANY",
    isOrderedByClocks: conflicts === "lww",
  };
}

function sumRequiredNodes(perDc: QuorumRequirement["perDc"]): number {
  return perDc.reduce((sum, { nodes }) => sum + nodes, 0);
}

/** Minimum number of partitions per node, which makes their shares even. */
const PARTITIONS_PER_NODE = 16;

/** Cached rings, since planning takes up to a second and is often repeated. */
const plans = new Map<string, Ring>();

/** Plans the ring of a cluster with identical nodes, and equal shares of the keys. */
export function planEvenRing(nodes: ByCentre, replicas: ByCentre): Ring {
  return plans.getOrInsertComputed(JSON.stringify([nodes, replicas]), () => {
    const members = listEvenNodes(nodes);
    const partitions = 2 ** Math.ceil(Math.log2(members.length * PARTITIONS_PER_NODE));
    return plan(undefined, members, { replicas }, fixedPartitions(partitions), new Random(1)).ring;
  });
}

/** Lists identical nodes n1, n2, ..., with one rack per node. */
function listEvenNodes(counts: ByCentre): RingNode[] {
  const centres = Object.entries(counts).flatMap(([dc, count]) => Array<string>(count).fill(dc));
  return centres.map((dc, i) => ({ id: `n${i + 1}`, capacity: 1, rack: `rack${i + 1}`, dc }));
}

// Clients are distributed evenly over their C data centres: client i is in data centre i mod C.
// Each client prefers nodes in its data centre.

export function listClientCentres({ replicas, clientCentres }: Placement): readonly string[] {
  return clientCentres ?? Object.keys(replicas).filter((dc) => replicas[dc]! > 0);
}

/** Leaves out a list of all data centres, so that it gives the same run as no list. */
export function toClientCentres(given: readonly string[] | undefined, replicas: ByCentre) {
  const isAll = given?.toSorted().join() === listClientCentres({ replicas }).toSorted().join();
  return given === undefined || isAll ? {} : { clientCentres: given };
}

function countClientsPerCentre(
  centres: readonly string[],
  clients: number,
): Record<string, number> {
  const inCentre = (index: number) => Math.ceil(Math.max(0, clients - index) / centres.length);
  return Object.fromEntries(centres.map((dc, index) => [dc, inCentre(index)]));
}
