// The counters with which a node shows its background work, on its page and in reports of faults.
// All counts begin at zero when the node starts.

import type { NodeId } from "./runtime.ts";

/** A node's knowledge of one member of the ring, which may be the node itself. */
interface MemberActivity {
  readonly id: NodeId;
  /** Whether the failure detector considers the member to be up. */
  readonly isUp: boolean;
  /** The time since `isUp` changed, or since the node started. */
  readonly unchangedMs: number;
  /** The hints that the node stores for the member, and those that it has delivered. */
  readonly pendingHints: number;
  readonly deliveredHints: number;
  /**
   * The keys that reads have repaired on the member. A node counts the repairs that have changed
   * its own data. It cannot distinguish a blocking repair from a write, so the coordinator counts
   * those, once they are acknowledged. The member's total is therefore the sum over all nodes.
   */
  readonly readRepairs: number;
}

export interface NodeActivity {
  /** The start of the node in ms since 1970. A new value means that all counts were reset. */
  readonly startedMs: number;
  /** The requests that clients have sent to this node. A batch of reads may count once. */
  readonly clientRequests: number;
  /** The current and joining members, and former ones that still have hints. */
  readonly members: readonly MemberActivity[];
  readonly storesHints: boolean;
  /** Whether the node starts anti-entropy by itself. */
  readonly schedulesAntiEntropy: boolean;
  /** The keys of this node that anti-entropy, a rebuild or a ring change has changed. */
  readonly antiEntropyRepairs: number;
  /**
   * The comparisons, each of one partition with one replica that is up, that run or are due. The
   * check of an index against its data counts as one.
   */
  readonly dueComparisons: number;
  /** The partitions that this node takes over in the step `transfer`, and those that it has. */
  readonly incomingPartitions: number;
  readonly copiedPartitions: number;
}

/** The CPU time of a node's process, user and system, in nanoseconds. */
export interface CpuTimes {
  readonly totalNs: number;
  /** The estimated part of its engines; absent if the system does not report threads' times. */
  readonly engineNs?: number;
}

export interface ActivityReport {
  readonly activity: NodeActivity;
  /** The nodes of the ring to which the node has no connection. */
  readonly unreached: readonly string[];
  /** See `ClusterNode.openRequests`. A simulated node does not report it. */
  readonly openRequests?: number;
  /** The keyspaces that the node is rebuilding. Only a node process reports them. */
  readonly lacking?: readonly string[];
  /** Only a node process reports it. */
  readonly cpu?: CpuTimes | undefined;
}
