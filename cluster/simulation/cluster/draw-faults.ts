// Draws the random faults of a cluster run. It adds variants to the faults of nemesis.ts, and keeps
// them within the scenario's fault limits (envelope.ts).
//
// Steps:
//  1. nemesis.ts draws the kinds, start times and durations.
//  2. A partition splits the cluster in half (possibly with a bridge node that reaches both sides),
//     isolates a data centre or one node, or forms a ring in which each node reaches a different
//     majority. A clog (a link that holds back messages) may become a swizzle, as in FoundationDB:
//     the nodes of a group are clogged one by one, and released in a different order.
//  3. Faults that the stores' durability level is not meant to survive are omitted.
//  4. Disk losses are limited so that at least one copy of every acknowledged write survives.

import { shuffle } from "../../membership/member.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { survives } from "../envelope.ts";
import type { PartitionFault, SimulatedFault } from "../world/faults.ts";
import { drawFaults } from "../world/nemesis.ts";
import type { SimulatedCluster } from "./plan.ts";
import { countAcknowledgedCopies } from "./quorums.ts";

/**
 * Kinds are repeated by weight. "flaky" loses, duplicates and reorders messages, "noise" sends
 * garbage datagrams, and "blackout" cuts the power of all nodes.
 */
const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "partition", "one-way", "clog", "slow-node", "slow-disk"] as const),
  ...(["full-disk", "noise", "kill", "kill-in-write", "power-loss", "blackout"] as const),
  ...(["clock-jump", "clock-jump"] as const),
];
/** Added in only half of the seeds, since a lost disk voids the guarantees about reads. */
const DISK_LOSSES: readonly SimulatedFault["kind"][] = ["disk-loss", "disk-loss"];
/** In a smaller ring every node reaches all others. */
const RING_NODES_MIN = 5;
/** Less than half of the clock skew that replicas accept. */
const CLOCK_SKEW_MAX_MS = 4000;

/** @param holderSets the sets of nodes that replicate the same keys */
export function drawClusterFaults(
  random: RandomStream,
  shape: SimulatedCluster,
  holderSets: readonly (readonly NodeId[])[],
  chaosMs: number,
): SimulatedFault[] {
  const clusterRandom = random.split("cluster");
  const nodes = shape.ringNodes.map(({ id }) => id);
  const kinds = clusterRandom.nextBelow(2) === 0 ? KINDS : [...KINDS, ...DISK_LOSSES];
  const drawn = drawFaults(random, {
    nodes,
    chaosMs,
    kinds: kinds.filter((kind) => survives(shape.keyspace.durability, kind)),
    // The maximum number of nodes that are down at once, and the mean time between faults.
    deadMax: 1 + clusterRandom.nextBelow(nodes.length),
    everyMs: 300 + clusterRandom.nextBelow(1500),
  });
  const variantRandom = clusterRandom.split("shapes");
  const faults = drawn.flatMap((fault): SimulatedFault[] => {
    if (fault.kind === "partition") return [drawPartitionVariant(variantRandom, fault, shape)];
    if (fault.kind === "clog" && variantRandom.nextBelow(2) === 0)
      return drawSwizzle(variantRandom, fault, nodes);
    return [fault];
  });
  const lossesMax = computeDiskLossesMax(shape);
  const replicaSets = shape.keyspace.quorum === "sloppy" ? [nodes] : holderSets;
  const skewLimited = limitClockSkew(faults);
  return limitDiskLosses(skewLimited, replicaSets, lossesMax).sort((a, b) => a.atMs - b.atMs);
}

/**
 * Omits clock jumps that would skew a clock by more than CLOCK_SKEW_MAX_MS. With `lww`, replicas
 * reject writes whose timestamp is too far ahead of their clock (versioning/hybrid-clock.ts).
 *
 * @param faults sorted by time
 */
export function limitClockSkew(faults: readonly SimulatedFault[]): SimulatedFault[] {
  const skewsMs = new Map<NodeId, number>();
  return faults.filter((fault) => {
    if (fault.kind !== "clock-jump") return true;
    const skewMs = (skewsMs.get(fault.node) ?? 0) + fault.byMs;
    if (Math.abs(skewMs) > CLOCK_SKEW_MAX_MS) return false;
    skewsMs.set(fault.node, skewMs);
    return true;
  });
}

/** Returns the number of copies of an acknowledged write, minus one. */
export function computeDiskLossesMax({ requestSettings, keyspace }: SimulatedCluster): number {
  return Math.max(0, countAcknowledgedCopies(requestSettings.write, keyspace.replicas) - 1);
}

function drawPartitionVariant(
  random: RandomStream,
  fault: PartitionFault,
  shape: SimulatedCluster,
): SimulatedFault {
  const nodes = shape.ringNodes.map(({ id }) => id);
  const { atMs, forMs } = fault;
  const order = shuffle([...nodes], random);
  const half = Math.floor(nodes.length / 2);
  switch (random.nextBelow(6)) {
    case 0:
      return { ...fault, group: order.slice(0, 1) };
    case 1:
      return { ...fault, group: order.slice(0, half) };
    case 2:
      return { ...fault, group: order.slice(0, half), bridge: order.at(-1)! };
    case 3: {
      const { dc } = shape.ringNodes[random.nextBelow(nodes.length)]!;
      const group = shape.ringNodes.filter((node) => node.dc === dc).map(({ id }) => id);
      return group.length === nodes.length ? fault : { ...fault, group };
    }
    case 4: {
      if (nodes.length < RING_NODES_MIN) return fault;
      return { kind: "ring", atMs, forMs, order, reach: Math.ceil(nodes.length / 4) };
    }
    default:
      return fault;
  }
}

function drawSwizzle(
  random: RandomStream,
  { atMs, forMs }: { readonly atMs: number; readonly forMs: number },
  nodes: readonly NodeId[],
): SimulatedFault[] {
  const group = shuffle([...nodes], random).slice(0, 1 + random.nextBelow(nodes.length));
  const releaseOrder = shuffle([...group], random);
  const step = forMs / (2 * group.length);
  return group.map((node, i) => {
    const from = Math.floor(i * step);
    const to = Math.ceil(forMs / 2 + (1 + releaseOrder.indexOf(node)) * step);
    return { kind: "clog-node", node, atMs: atMs + from, forMs: Math.min(to, forMs) - from };
  });
}

function limitDiskLosses(
  faults: readonly SimulatedFault[],
  holderSets: readonly (readonly NodeId[])[],
  lossesMax: number,
): SimulatedFault[] {
  const lost = new Set<NodeId>();
  return faults.filter((fault) => {
    if (fault.kind !== "disk-loss") return true;
    const lostWithThis = new Set([...lost, fault.node]);
    const fits = holderSets.every(
      (holders) => holders.filter((node) => lostWithThis.has(node)).length <= lossesMax,
    );
    if (fits) lost.add(fault.node);
    return fits;
  });
}
