// The consistency level of a request, and the quorum that it requires.
//
// The levels are Cassandra's: QUORUM is a majority of all replicas, LOCAL_QUORUM a majority in the
// coordinator's data centre, and EACH_QUORUM a majority in every data centre. Alternatively a
// request specifies numbers: R or W, and PR or PW for how many of those replicas must be primaries.

import type { NodeId } from "../runtime.ts";

export const LEVELS = [
  "ANY",
  "ONE",
  "TWO",
  "THREE",
  "QUORUM",
  "LOCAL_ONE",
  "LOCAL_QUORUM",
  "EACH_QUORUM",
  "ALL",
] as const;
export type Level = (typeof LEVELS)[number];

/** A level, or a count of 1 to N; `primaries` is PR or PW, 0 to N. */
export interface Consistency {
  readonly level?: Level;
  readonly count?: number;
  readonly primaries?: number;
}

/** Returns the consistency for the read that precedes a write. ANY is valid only for writes. */
export function toReadConsistency(consistency: Consistency): Consistency {
  return consistency.level === "ANY" ? { ...consistency, level: "ONE" } : consistency;
}

/** The responses that a request requires. All conditions must be met. */
export interface QuorumRequirement {
  /** The number of distinct nodes in any data centre; 0 for ANY, where a hint is sufficient. */
  readonly nodes: number;
  /** The number of distinct primaries. */
  readonly primaries: number;
  readonly perDc: readonly { readonly dc: string; readonly nodes: number }[];
}

/** A node that a request is sent to, and its role for the key. */
export interface Contact {
  readonly node: NodeId;
  readonly dc: string;
  /**
   * `pending` is a future replica: it receives writes, and raises the required number of responses.
   */
  readonly role: "primary" | "fallback" | "pending";
  /** For a fallback: the primary on whose behalf it stores the write. */
  readonly standsInFor?: NodeId;
}
