// Membership events, from which reports draw timelines, and the interface for node liveness.

import type { NodeId } from "../runtime.ts";
import type { MemberState } from "./member.ts";

/** A member changed its state, as seen by this node. */
interface StateEvent {
  readonly kind: MemberState;
  readonly atMs: number;
  readonly node: NodeId;
  readonly incarnation: number;
  /** The accuser; the node itself if it is alive or has left. */
  readonly by: NodeId;
}

/** This node refuted an accusation with a higher incarnation. */
interface RefutedEvent {
  readonly kind: "refuted";
  readonly atMs: number;
  readonly node: NodeId;
  /** The new incarnation. */
  readonly incarnation: number;
  readonly by: NodeId;
}

/** This node has joined the cluster. */
interface JoinedEvent {
  readonly kind: "joined";
  readonly atMs: number;
  readonly node: NodeId;
  /** The member that admitted this node; the node itself if it has no other seeds. */
  readonly by: NodeId;
}

/**
 * - `cluster`: the other node belongs to a cluster with a different name.
 * - `clock`: the two clocks are too far apart.
 * - `duplicate`: two processes have the same node name.
 * - `detector`: one node uses the swim failure detector, the other uses phi.
 *
 * Reasons from ownership/admission.ts:
 * - `founding`: the other cluster has the same name, but was created with a different ring.
 * - `ring`: the other node's ring is partitioned differently.
 * - `keyspaces`: a keyspace is missing or has different settings.
 */
type RefusalReason =
  ("cluster" | "clock" | "duplicate" | "detector") | ("founding" | "ring" | "keyspaces");

/** A node was refused as a member. Both the refused and the refusing node emit this event. */
export interface RefusedEvent {
  readonly kind: "refused";
  readonly atMs: number;
  /** The node that was refused. */
  readonly node: NodeId;
  readonly by: NodeId;
  readonly reason: RefusalReason;
  /** Explains the refusal and how to fix it. */
  readonly message: string;
}

/** This process detected that it had been stalled. */
interface StalledEvent {
  readonly kind: "stalled";
  readonly atMs: number;
  readonly node: NodeId;
  /** How late the timer that revealed the stall fired. */
  readonly lateMs: number;
}

/** A member was removed from the list after a long absence. */
interface ReapedEvent {
  readonly kind: "reaped";
  readonly atMs: number;
  readonly node: NodeId;
}

export type MembershipEvent =
  StateEvent | RefutedEvent | JoinedEvent | RefusedEvent | StalledEvent | ReapedEvent;

// Reports which nodes are believed to be up. This view may be wrong and may differ between nodes:
// it only decides which replicas a request is sent to, never what the request guarantees.

export interface Liveness {
  isUp(node: NodeId): boolean;
  /** Registers a listener that is called after a node is marked up or down. */
  onChange(listener: (node: NodeId, isUp: boolean) => void): void;
}
