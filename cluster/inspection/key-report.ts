// The result of inspecting a key, and its sentences, for `get --replicas` and the cluster's page.
// It is plain JSON; docs/cluster/inspecting.md explains the states and the notation of clocks.

import type { Keyspace } from "../keyspace.ts";
import type { AnsweredBy } from "../wire/message.ts";

export type ReplicaState =
  "current" | "behind" | "conflict" | "rebuilding" | "unreadable" | "unreachable";

export interface VersionReport {
  /** The write that created the version, such as `n1:2`, or the ballot that it was accepted in. */
  readonly clock: string;
  readonly isTombstone: boolean;
  /** It is absent for a tombstone, and if values are omitted. */
  readonly value?: string;
}

export interface ReplicaReport {
  readonly node: string;
  readonly dataCentre: string;
  readonly role: "primary" | "pending" | "stand-in";
  readonly state: ReplicaState;
  /** The error of a node that is unreachable or unreadable. */
  readonly reason?: string;
  /** The epoch of the node's ring; null if it did not report one. */
  readonly epoch: number | null;
  /** The vector clock, the timestamp (lww) or the promised ballot; empty if there is none. */
  readonly clock: string;
  readonly versions: readonly VersionReport[];
  /** The nodes for which this node holds a hint of the key. */
  readonly hintsFor: readonly string[];
  /** The replicas whose writes a stand-in holds, or would receive now. */
  readonly standsInFor: readonly string[];
}

export interface KeyReport extends Pick<Keyspace, "conflicts" | "quorum"> {
  readonly key: string;
  readonly keyspace: string;
  /** The key's position as a fraction of the ring, from 0 to 1 (exclusive). */
  readonly position: number;
  /** The epoch of the ring from which the replicas were computed. */
  readonly epoch: number;
  /** Whether the newest versions that were found include a value. */
  readonly exists: boolean;
  /** The values of those versions; empty if values are omitted. */
  readonly values: readonly string[];
  readonly context: string | null;
  readonly answeredBy: AnsweredBy;
  /** The primaries in preference order, and then the pending replicas. */
  readonly replicas: readonly ReplicaReport[];
  readonly standIns: readonly ReplicaReport[];
  /** The nodes whose copy is unknown, whether they are replicas or not. */
  readonly notCompared: readonly string[];
  /** Whether a new write appeared between the rounds of queries. */
  readonly isChanging: boolean;
  /** Sentences that explain the report. */
  readonly notes: readonly string[];
}

const STATE_PHRASES: Readonly<Record<Exclude<ReplicaState, "current">, string>> = {
  behind: "is behind: another node has a newer version",
  conflict: "is in conflict: it and another node each have a write that the other lacks",
  rebuilding: "is rebuilding its data, and serves no reads of the key yet",
  unreadable: "cannot read its copy",
  unreachable: "is unreachable",
};

/** The column titles for the `clock` of a replica, and for that of a version. */
export const CLOCK_TITLES = {
  dvv: ["clock", "version"],
  "vector-clock": ["clock", "version"],
  lww: ["timestamp", "version"],
  linearizable: ["promised", "accepted"],
} as const;

export function formatRole({ role, standsInFor }: ReplicaReport): string {
  if (standsInFor.length > 0) return `${role} for ${standsInFor.join(", ")}`;
  return role === "stand-in" ? "leftover copy" : role;
}

export function listKeyNotes(report: Omit<KeyReport, "notes">): string[] {
  const { replicas, standIns, notCompared, epoch } = report;
  const notes = [summarise(report)];
  for (const { node, state, reason } of replicas) {
    if (state === "current") continue;
    notes.push(`${node} ${STATE_PHRASES[state]}${reason === undefined ? "" : ` (${reason})`}.`);
  }
  for (const { node, role, hintsFor, standsInFor, epoch: own } of [...replicas, ...standIns]) {
    if (hintsFor.length > 0) notes.push(`${node} holds a hint for ${hintsFor.join(", ")}.`);
    if (role === "pending") {
      notes.push(`${node} receives the key's writes during a ring change, but serves no reads.`);
    } else if (role === "stand-in" && standsInFor.length === 0) {
      notes.push(`${node} is not a replica of the key, but still has a copy.`);
    }
    if (own === null || own === epoch) continue;
    notes.push(`${node} has the ring of epoch ${own}; these are the replicas of epoch ${epoch}.`);
  }
  if (notCompared.length > 0) {
    notes.push(`${notCompared.join(", ")} could not be compared, and may hold something newer.`);
  }
  if (report.isChanging) {
    const meaning = "a replica is current if it has the writes from before the inspection";
    notes.push(`The key is being written: ${meaning}, and later writes may be in flight.`);
  }
  return notes;
}

function summarise(report: Omit<KeyReport, "notes">): string {
  const { replicas, standIns, exists, notCompared } = report;
  if (replicas.every(({ node }) => notCompared.includes(node))) {
    return "No replica reported its versions.";
  }
  if (!exists && [...replicas, ...standIns].every(({ versions }) => versions.length === 0)) {
    return `No node ${notCompared.length > 0 ? "that was compared " : ""}has the key.`;
  }
  const current = replicas.filter(({ state }) => state === "current").length;
  const count = `${current} of ${replicas.length} replicas ${current === 1 ? "is" : "are"} current`;
  const primaries = replicas.filter(({ role }) => role === "primary");
  const accepted = primaries.filter(({ state }) => state === "current").length;
  if (report.conflicts === "linearizable" && 2 * accepted <= primaries.length) {
    return `${count}, which is no majority, so the newest version may not be decided.`;
  }
  return exists ? `${count}.` : `The key is deleted, and ${count}.`;
}
