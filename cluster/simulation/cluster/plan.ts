// The plan of a simulated cluster, determined by a seed: nodes in racks and data centres, one
// keyspace, the settings of requests, and changes of the ring. It also has helpers for drawing such
// plans.

import type { Keyspace } from "../../keyspace.ts";
import type { SwimSettings } from "../../membership/settings.ts";
import type { AntiEntropySettings } from "../../repair/repairs.ts";
import type { Consistency } from "../../replication/consistency.ts";
import type { HintLimits } from "../../replication/hint-store.ts";
import { fixedPartitions } from "../../ring/fixed-partitions.ts";
import { plan } from "../../ring/plan.ts";
import type { Ring, RingNode } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { ReadMode } from "../../wire/message.ts";
import type { PlannedOperation, SeedPlan } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import type { DistanceOf } from "../world/network.ts";
import type { Distances } from "../world/wan.ts";
import type { Return } from "./catch-up.ts";
import { alwaysMeet } from "./quorums.ts";

/** The consistency levels and the read mode of a session. */
export interface AskMode {
  readonly read: Consistency;
  readonly write: Consistency;
  readonly mode: ReadMode;
}

export interface SimulatedCluster {
  readonly ringNodes: readonly RingNode[];
  /** The number of partitions, a power of two. */
  readonly partitions: number;
  readonly keyspace: Keyspace;
  /** Shared by all sessions of a run, since the promises depend on it. */
  readonly ask: AskMode;
  /** The deadline of each request, and the timeout of each attempt, in ms. */
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  /** The approximate size to which values are padded. */
  readonly valueBytes: number;
  /** The limit on open requests per node. */
  readonly requestsMax: number;
  /** Default: no anti-entropy. */
  readonly antiEntropy?: AntiEntropySettings;
  /** The bandwidth of each node for upkeep. Default: that of the product. */
  readonly upkeepBytesPerSecond?: number;
  /** Missing limits are those of the product. */
  readonly hints?: Partial<HintLimits>;
  /** The distances between data centres. Default: none. */
  readonly wan?: Distances;
  /** Settings of the failure detector. Default: an oracle replaces it (oracle.ts). */
  readonly membership?: Partial<SwimSettings>;
  /** A node of the ring that is about to become a replica of every other key. */
  readonly pendingNode?: NodeId;
  /** The ring, if it is known before the run. It must have these nodes, and fit the keyspace. */
  readonly ring?: Ring;
}

/** A request for a ring with these nodes, from `atMs` on. */
export interface RingChangeAsked {
  readonly atMs: number;
  readonly members: readonly NodeId[];
  /** Nodes that are dead by then, so that the change does not wait for them. */
  readonly gone?: readonly NodeId[];
  /** Capacities that differ from those of the shape. */
  readonly capacities?: Readonly<Record<NodeId, number>>;
  /** The change is given up this long after it was decided, if that is still possible. */
  readonly givenUpAfterMs?: number;
}

export interface ClusterPlan extends SeedPlan {
  readonly shape: SimulatedCluster;
  /** In the order of their times; each change waits for the end of the previous one. */
  readonly ringChanges?: readonly RingChangeAsked[];
  /**
   * The minimum number of replicas that have an acknowledged write on disk. If given, a fault is
   * skipped when it would leave so many holders of a key incomplete at a time.
   */
  readonly copies?: number;
  /** The least time between the end of the faults and the audit. Default: 8000. */
  readonly calmMs?: number;
  /** Returns of nodes for which the time to catch up is measured. */
  readonly returns?: readonly Return[];
  /** Disables random rare paths, so that only the faults of the plan happen. */
  readonly isCalm?: boolean;
  /** The length of the idle time at the end, in which nodes only do background work. */
  readonly restMs?: number;
  /** Also records the state of replicas before the auditor repairs them. */
  readonly looksBeforeAudit?: boolean;
}

/** The ring of the shape, which is the same for equal shapes. */
export function ringOfCluster(
  { ringNodes, partitions, keyspace, ring }: SimulatedCluster,
  random: RandomStream,
): Ring {
  if (ring !== undefined) return ring;
  const strategy = fixedPartitions(partitions);
  return plan(undefined, ringNodes, { replicas: keyspace.replicas }, strategy, random).ring;
}

/** Whether a read must return every write that was acknowledged before it began. */
export function isRegular({ keyspace, ask }: SimulatedCluster): boolean {
  const isStrict = keyspace.quorum === "strict";
  return isStrict && alwaysMeet(ask.read, ask.write, keyspace.replicas);
}

// The locations of nodes and clients, and their distances.

/** Sessions rotate through the data centres with replicas, and through none. */
export function dcOfSession({ shape }: ClusterPlan, session: number): string | undefined {
  const { replicas } = shape.keyspace;
  const centres = Object.keys(replicas).filter((dc) => replicas[dc]! > 0);
  return centres.length < 2 ? undefined : centres[session % (centres.length + 1)];
}

/** A client without a data centre is located in the first. */
export function distanceOf(plan: ClusterPlan): DistanceOf | undefined {
  const { ringNodes, wan } = plan.shape;
  if (wan === undefined) return undefined;
  const dcOf = new Map(ringNodes.map(({ id, dc }) => [id, dc]));
  for (const { session } of plan.operations) {
    const dc = dcOfSession(plan, session);
    if (dc !== undefined) dcOf.set(clientOf(`s${session}`), dc);
  }
  const placeOf = (node: NodeId): string => dcOf.get(node) ?? ringNodes[0]!.dc;
  return (from, to) => wan[placeOf(from)]?.[placeOf(to)];
}

/** The network name of a session's client. */
export function clientOf(session: string): NodeId {
  return `client-${session}`;
}

/** Common settings of most scenarios, which override those that matter to them. */
export const USUAL_CLUSTER = {
  partitions: 16,
  requestsMax: 1000,
  valueBytes: 50,
  timeoutMs: 2000,
  attemptTimeoutMs: 500,
} as const;

/**
 * For plans in which nodes are down for long, up to `maxMs`. A node may return with a write that
 * its client has repeated elsewhere. The others recognize it if they remember all overwritten
 * writes of the key since then. This is enough for the hottest keys (draw-operations.ts).
 */
export const LONG_ABSENCE = { maxMs: 60_000, requestMemory: 1000 } as const;

/** Reads that ask all replicas, and repair none. */
export const READ_ONLY_MODE: ReadMode = {
  fanOut: "all",
  digests: true,
  repair: "off",
  hedge: false,
};

/** Nodes of one data centre, each in a rack of its own. */
export function inOneCentre(ids: readonly NodeId[]): RingNode[] {
  return ids.map((id) => ({ id, capacity: 1, rack: id, dc: "dc1" }));
}

/** Sorts operations by time, and those at the same time by session. */
export function byTimeAndSession(operations: readonly PlannedOperation[]): PlannedOperation[] {
  return operations.toSorted((a, b) => a.atMs - b.atMs || a.session - b.session);
}

export function byTime(faults: readonly SimulatedFault[]): SimulatedFault[] {
  return faults.toSorted((a, b) => a.atMs - b.atMs);
}
