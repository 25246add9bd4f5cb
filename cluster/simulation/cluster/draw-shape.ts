// Draws the shape (configuration) of a cluster: the locations of its nodes, one keyspace, and the
// request settings. Every setting is random, within the limits of rings and keyspaces.

import type { Durability } from "../../../engines/engine.ts";
import { createKeyspace, type Keyspace } from "../../keyspace.ts";
import type { SwimSettings } from "../../membership/settings.ts";
import type { Consistency, Level } from "../../replication/consistency.ts";
import type { ReplicationRule, RingNode } from "../../ring/nodes.ts";
import type { RandomStream } from "../../runtime.ts";
import type { ReadMode } from "../../wire/message.ts";
import type { SeedPlan } from "../scenario.ts";
import {
  computeRoundTripMaxMs,
  createPresetWan,
  type Distances,
  drawWan,
  WAN_NAMES,
} from "../world/wan.ts";
import { planClusterRing, type SessionRequestSettings, type SimulatedCluster } from "./plan.ts";

const REPLICAS_MAX = 5;
/**
 * Durability levels, repeated by weight. draw-faults.ts omits the faults that would lose
 * acknowledged writes at the chosen level.
 */
const DURABILITIES: readonly Durability[] = [
  ...new Array<Durability>(8).fill("group"),
  ...(["sync", "sync", "os", "os", "memory"] as const),
];
/**
 * A low limit on siblings for the conflict policies that may keep overwritten values as siblings
 * (sibling explosion), since every message carries all siblings.
 */
const EXPLODING_SIBLINGS_MAX = 20;
/** The maximum hops of a request: to a remote coordinator, to the first replica, to the others. */
const HOPS_MAX = 3;

export function drawShape(random: RandomStream, nodes: SeedPlan["nodes"]): SimulatedCluster {
  const ringNodes = drawRingNodes(random.split("places"), nodes);
  const replicas = drawReplicas(random.split("replicas"), ringNodes);
  const keyspace = drawKeyspace(random.split("keyspace"), replicas);
  const limitsRandom = random.split("limits");
  const wan = drawDistances(random.split("wan"), replicas);
  const roundTripMs = computeRoundTripMaxMs(wan ?? {});
  // An oracle that knows which nodes are up may replace the SWIM failure detector.
  const usesOracle = random.split("membership").nextBelow(4) > 0;
  const shape: SimulatedCluster = {
    ringNodes,
    partitions: 2 ** (4 + limitsRandom.nextBelow(2)),
    keyspace,
    requestSettings: {
      ...drawLevels(random.split("levels"), replicas),
      mode: drawMode(random.split("mode")),
    },
    timeoutMs: 800 + limitsRandom.nextBelow(1700) + HOPS_MAX * roundTripMs,
    attemptTimeoutMs: 200 + limitsRandom.nextBelow(600) + HOPS_MAX * roundTripMs,
    valueBytes: pick(limitsRandom, [0, 20, 100, 1000]),
    requestsMax: pick(limitsRandom, [12, 30, 1000]),
    // A pending node receives writes for keys that it does not own, as during a ring change.
    ...(limitsRandom.nextBelow(4) === 0 ? { pendingNode: pick(limitsRandom, ringNodes).id } : {}),
    ...(wan === undefined ? {} : { wan }),
    ...(usesOracle ? {} : { membership: createFastSwimProfile(roundTripMs) }),
  };
  const maintenance = drawAntiEntropy(random.split("anti-entropy"), shape.valueBytes);
  return { ...shape, ...maintenance, ring: planClusterRing(shape, random.split("ring")) };
}

/** Distributes the nodes over one to three data centres, and over racks. */
function drawRingNodes(random: RandomStream, nodes: SeedPlan["nodes"]): RingNode[] {
  const centres = 1 + random.nextBelow(Math.min(3, nodes.length));
  const racks = 1 + random.nextBelow(nodes.length);
  const hasEqualCapacities = random.nextBelow(3) > 0;
  return nodes.map(({ id }, i) => {
    // Each data centre has at least one node.
    const dc = i < centres ? i : random.nextBelow(centres);
    const capacity = hasEqualCapacities ? 1 : 1 + random.nextBelow(3);
    return { id, capacity, rack: `r${1 + (i % racks)}`, dc: `dc${1 + dc}` };
  });
}

function drawReplicas(random: RandomStream, nodes: readonly RingNode[]): ReplicationRule {
  const replicas: Record<string, number> = {};
  for (const [dc, { length }] of Map.groupBy(nodes, (node) => node.dc)) {
    replicas[dc] = 1 + random.nextBelow(Math.min(REPLICAS_MAX, length));
    // Favours several replicas, since little can go wrong with only one.
    if (random.nextBelow(2) === 0) replicas[dc] = Math.max(replicas[dc], Math.min(3, length));
  }
  return replicas;
}

/** Draws WAN latencies for one in three of the seeds that have several data centres. */
function drawDistances(random: RandomStream, replicas: ReplicationRule): Distances | undefined {
  const dcs = Object.keys(replicas);
  if (dcs.length < 2 || random.nextBelow(3) > 0) return undefined;
  return random.nextBelow(2) === 0
    ? createPresetWan(pick(random, WAN_NAMES), dcs)
    : drawWan(random, dcs);
}

function drawKeyspace(random: RandomStream, replicas: ReplicationRule): Keyspace {
  const conflicts = pick(random, ["dvv", "dvv", "vector-clock", "lww"] as const);
  const siblingsMax = pick(random, [2, 5, 100]);
  return createKeyspace({
    name: "data",
    replicas,
    conflicts,
    quorum: random.nextBelow(3) === 0 ? "sloppy" : "strict",
    durability: pick(random, DURABILITIES),
    siblingsMax: conflicts === "dvv" ? siblingsMax : Math.min(siblingsMax, EXPLODING_SIBLINGS_MAX),
  });
}

function drawLevels(
  random: RandomStream,
  replicas: ReplicationRule,
): Omit<SessionRequestSettings, "mode"> {
  const n = Object.values(replicas).reduce((sum, count) => sum + count, 0);
  if (random.nextBelow(3) === 0) {
    const levels = listLevels(n);
    const writeLevels: readonly Level[] = [...levels, "ANY"];
    return { read: { level: pick(random, levels) }, write: { level: pick(random, writeLevels) } };
  }
  const write = 1 + random.nextBelow(n);
  // In half of the remaining seeds, read quorums overlap write quorums.
  const read =
    random.nextBelow(2) === 0 ? 1 + random.nextBelow(n) : n - write + 1 + random.nextBelow(write);
  return { read: drawCount(random, read, n), write: drawCount(random, write, n) };
}

function listLevels(n: number): Level[] {
  const levels: Level[] = ["ONE", "QUORUM", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "ALL"];
  if (n >= 2) levels.push("TWO");
  if (n >= 3) levels.push("THREE");
  return levels;
}

function drawCount(random: RandomStream, count: number, n: number): Consistency {
  if (random.nextBelow(3) > 0) return { count };
  return { count, primaries: random.nextBelow(n + 1) };
}

function drawMode(random: RandomStream): ReadMode {
  return {
    // A read goes to all replicas, or only to the R replicas that it needs.
    fanOut: pick(random, ["all", "all", "r"]),
    digests: random.nextBelow(3) > 0,
    repair: pick(random, ["background", "blocking", "blocking", "off"]),
    hedge: random.nextBelow(2) === 0,
  };
}

/**
 * Enables anti-entropy for one seed in three, with short intervals so that it runs while replicas
 * differ. Even the lower of the two maintenance bandwidths is enough to restore dozens of siblings
 * of each key before the audit.
 */
function drawAntiEntropy(
  random: RandomStream,
  valueBytes: number,
): Pick<SimulatedCluster, "antiEntropy" | "maintenanceBytesPerSecond"> {
  if (random.nextBelow(3) > 0) return {};
  const intervalMs = 1000 + random.nextBelow(4000);
  // How long a difference between replicas must persist before it is repaired.
  const confirmMs = 50 + random.nextBelow(1000);
  const maintenanceBytesPerSecond = pick(random, [2e4 + 100 * valueBytes, 1e7]);
  return { antiEntropy: { intervalMs, confirmMs }, maintenanceBytesPerSecond };
}

export function pick<T>(random: RandomStream, items: readonly T[]): T {
  return items[random.nextBelow(items.length)]!;
}

/** The maximum round-trip time of a probe, except to a slow node. */
const PROBE_TIMEOUT_MS = 100;

/**
 * Returns fast membership settings for runs of about a minute. With the LAN settings, it would take
 * seven seconds to detect a failure (docs/cluster/membership.md).
 * @param roundTripMs the longest round-trip time between two nodes
 */
export function createFastSwimProfile(roundTripMs: number): Partial<SwimSettings> {
  const probeTimeoutMs = PROBE_TIMEOUT_MS + Math.ceil(1.25 * roundTripMs);
  return {
    probeTimeoutMs,
    probeIntervalMs: 2 * probeTimeoutMs,
    suspicionMult: 3,
    suspicionMaxMult: 3,
    gossipIntervalMs: 50,
    pushPullIntervalMs: 3000,
    gossipToTheDeadMs: 5000,
    reconnectIntervalMs: 500,
  };
}
