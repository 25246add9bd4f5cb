// The plan of a simulated cluster, determined by a seed: nodes in racks and data centres, one
// keyspace, the settings of requests, and changes of the ring. This module also has helpers for
// generating such plans.

import { READ_MODE } from "../../client/options.ts";
import type { Keyspace, KeyspaceSettings } from "../../keyspace.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { SwimSettings } from "../../membership/settings.ts";
import type { AntiEntropySettings } from "../../repair/repairs.ts";
import type { Consistency } from "../../replication/consistency.ts";
import type { HintLimits } from "../../replication/hint-store.ts";
import { fixedPartitions } from "../../ring/fixed-partitions.ts";
import type { RingNode } from "../../ring/nodes.ts";
import { plan } from "../../ring/plan.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { ReadMode } from "../../wire/message.ts";
import type { PlannedOperation, SeedPlan } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import type { DistanceLookup } from "../world/network.ts";
import type { Distances } from "../world/wan.ts";
import type { NodeReturn } from "./catch-up.ts";
import { doQuorumsOverlap } from "./quorums.ts";

/** The consistency levels and the read mode of a session. */
export interface SessionRequestSettings {
  readonly read: Consistency;
  readonly write: Consistency;
  readonly mode: ReadMode;
}

export interface SimulatedCluster {
  readonly ringNodes: readonly RingNode[];
  /** The number of partitions, a power of two. */
  readonly partitions: number;
  readonly keyspace: Keyspace;
  /** Shared by all sessions of a run, since the consistency guarantees depend on them. */
  readonly requestSettings: SessionRequestSettings;
  /** The deadline of each request, and the timeout of each attempt, in ms. */
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  /** The approximate size to which values are padded. */
  readonly valueBytes: number;
  /** The limit on concurrent requests per node. */
  readonly requestsMax: number;
  /** Default: no anti-entropy. */
  readonly antiEntropy?: AntiEntropySettings;
  /** Each node's bandwidth for background repair and transfers. Default: as in production. */
  readonly maintenanceBytesPerSecond?: number;
  /** Omitted limits have their production defaults. */
  readonly hints?: Partial<HintLimits>;
  /** The network latencies between data centres. Default: none. */
  readonly wan?: Distances;
  /** Settings of the failure detector. Default: an oracle replaces it (oracle.ts). */
  readonly membership?: Partial<SwimSettings>;
  /**
   * A node of the ring that also receives the writes of all keys that it does not own, like a
   * pending replica during a ring change.
   */
  readonly pendingNode?: NodeId;
  /** The ring, if it is known before the run. It must have these nodes, and fit the keyspace. */
  readonly ring?: Ring;
}

/** A ring change that the operator requests at `atMs`; `members` are the nodes of the new ring. */
export interface PlannedRingChange {
  readonly atMs: number;
  readonly members: readonly NodeId[];
  /** Nodes that are dead by then, so that the change does not wait for them. */
  readonly gone?: readonly NodeId[];
  /** Node capacities that differ from those in `SimulatedCluster.ringNodes`. */
  readonly capacities?: Readonly<Record<NodeId, number>>;
  /** If possible, the change is aborted this long after it was accepted. */
  readonly abortAfterMs?: number;
}

export interface ClusterPlan extends SeedPlan {
  /** The configuration of the cluster. */
  readonly shape: SimulatedCluster;
  /** Sorted by time; each change waits until the previous one has finished. */
  readonly ringChanges?: readonly PlannedRingChange[];
  /**
   * The minimum number of replicas that have an acknowledged write on disk. If set, a fault is
   * skipped if it would leave that many replicas of a key incomplete at once (loss-guard.ts).
   */
  readonly copies?: number;
  /**
   * The minimum time between the end of the faults and the final audit, which reads and repairs
   * every key. Default: 8000.
   */
  readonly settleMs?: number;
  /** The nodes that return from an outage, for which the catch-up time is measured. */
  readonly returns?: readonly NodeReturn[];
  /** Disables the random `buggify` faults, so that only the faults of the plan happen. */
  readonly isBuggifyDisabled?: boolean;
  /** The length of the idle time at the end, in which nodes only do background work. */
  readonly idleMs?: number;
  /** Also records the state of replicas before the auditor repairs them. */
  readonly snapshotsBeforeAudit?: boolean;
}

/** Returns the shape's own ring if it has one, and otherwise plans a ring for the shape. */
export function planClusterRing(
  { ringNodes, partitions, keyspace, ring }: SimulatedCluster,
  random: RandomStream,
): Ring {
  if (ring !== undefined) return ring;
  const strategy = fixedPartitions(partitions);
  return plan(undefined, ringNodes, { replicas: keyspace.replicas }, strategy, random).ring;
}

/** Whether a read must return every write that was acknowledged before it began. */
export function guaranteesRegularReads({ keyspace, requestSettings }: SimulatedCluster): boolean {
  const isStrict = keyspace.quorum === "strict";
  return (
    isStrict && doQuorumsOverlap(requestSettings.read, requestSettings.write, keyspace.replicas)
  );
}

// The locations of nodes and clients, and their distances.

/**
 * Assigns sessions round-robin to the data centres that have replicas, plus one slot for sessions
 * without a data centre.
 */
export function getSessionDc({ shape }: ClusterPlan, session: number): string | undefined {
  const { replicas } = shape.keyspace;
  const centres = Object.keys(replicas).filter((dc) => replicas[dc]! > 0);
  return centres.length < 2 ? undefined : centres[session % (centres.length + 1)];
}

/** Creates the latency lookup between nodes. A client without a data centre is in the first. */
export function createDistanceLookup(plan: ClusterPlan): DistanceLookup | undefined {
  const { ringNodes, wan } = plan.shape;
  if (wan === undefined) return undefined;
  const dcByNode = new Map(ringNodes.map(({ id, dc }) => [id, dc]));
  for (const { session } of plan.operations) {
    const dc = getSessionDc(plan, session);
    if (dc !== undefined) dcByNode.set(getSessionClientId(`s${session}`), dc);
  }
  const getDc = (node: NodeId): string => dcByNode.get(node) ?? ringNodes[0]!.dc;
  return (from, to) => wan[getDc(from)]?.[getDc(to)];
}

/** Returns the network id of a session's client. */
export function getSessionClientId(session: string): NodeId {
  return `client-${session}`;
}

interface ShapeSettings extends Partial<Omit<SimulatedCluster, "keyspace" | "requestSettings">> {
  readonly keyspace?: Partial<KeyspaceSettings>;
  readonly requestSettings?: Partial<SessionRequestSettings>;
}

/** Creates a shape with default settings; each scenario overrides those that matter to it. */
export function createShape(
  ringNodes: readonly RingNode[],
  { keyspace, requestSettings, antiEntropy, ...settings }: ShapeSettings,
): SimulatedCluster {
  // A linearizable keyspace does not accept consistency levels.
  const level: Consistency = keyspace?.conflicts === "linearizable" ? {} : { level: "QUORUM" };
  return {
    ringNodes,
    partitions: 16,
    requestsMax: 1000,
    valueBytes: 50,
    timeoutMs: 2000,
    attemptTimeoutMs: 500,
    keyspace: createKeyspace({ name: "data", replicas: { dc1: 3 }, ...keyspace }),
    requestSettings: { read: level, write: level, mode: READ_MODE, ...requestSettings },
    // Anti-entropy repairs a difference once it has persisted for `confirmMs`.
    ...(antiEntropy && { antiEntropy: { confirmMs: 200, ...antiEntropy } }),
    ...settings,
  };
}

/** Reads that query all replicas, without read repair. */
export const NO_REPAIR_READ_MODE: ReadMode = {
  fanOut: "all",
  digests: true,
  repair: "off",
  hedge: false,
};

/** Places the nodes in one data centre, each in its own rack. */
export function placeInOneDc(ids: readonly NodeId[]): RingNode[] {
  return ids.map((id) => ({ id, capacity: 1, rack: id, dc: "dc1" }));
}

/** Spreads the nodes over three racks and over `centres` data centres, round-robin. */
export function placeInThreeRacks(ids: readonly NodeId[], centres = 1): RingNode[] {
  return ids.map((id, i) => ({ id, capacity: 1, rack: `r${i % 3}`, dc: `dc${1 + (i % centres)}` }));
}

/** Sorts operations by time, and those at the same time by session. */
export function sortByTimeAndSession(operations: readonly PlannedOperation[]): PlannedOperation[] {
  return operations.toSorted((a, b) => a.atMs - b.atMs || a.session - b.session);
}

export function sortFaultsByTime(faults: readonly SimulatedFault[]): SimulatedFault[] {
  return faults.toSorted((a, b) => a.atMs - b.atMs);
}
