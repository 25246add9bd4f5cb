// Decides whether the nodes' parts of a snapshot make up a complete one. `cluster snapshot`,
// `cluster status` and `cluster restore` all ask here.

import type { Ownership } from "../ownership/ownership.ts";
import type { NodeId } from "../runtime.ts";
import { hashRing, type SnapshotManifest } from "./manifest.ts";

/** The problem of a part that only a new cluster can restore. */
export const OTHER_RING = "is of another ring or cluster";

/** A node reports this about its part of a snapshot. */
export interface SnapshotPart {
  readonly name: string;
  /** The id of its round; 0 if the node took it on its own, or with an earlier release. */
  readonly round: number;
  /** The nodes that took part in the round. */
  readonly nodes: readonly NodeId[];
  /** In ISO 8601; empty if that is unknown. */
  readonly takenAt: string;
  /** Why it lacks data or cannot be restored; empty if there is no such reason. */
  readonly problem: string;
}

/** @param present undefined if the ring is not to be compared */
export function describePart(
  name: string,
  manifest: SnapshotManifest | "damaged" | undefined,
  present?: Ownership,
): SnapshotPart {
  const unknown = { name, round: 0, nodes: [], takenAt: "", problem: "" };
  if (manifest === undefined) return unknown;
  if (manifest === "damaged") return { ...unknown, problem: "is damaged" };
  const { round, takenAt } = manifest;
  const problem = findProblem(manifest, present);
  return { name, round: round?.id ?? 0, nodes: round?.nodes ?? [], takenAt, problem };
}

function findProblem(manifest: SnapshotManifest, present: Ownership | undefined): string {
  if (!manifest.isComplete) return "is unfinished";
  const { cluster, ringHash } = manifest;
  if (present && (cluster !== present.cluster || ringHash !== hashRing(present))) return OTHER_RING;
  return manifest.lacking.length > 0 ? "was taken during a rebuild" : "";
}

/**
 * Returns why the snapshot is partial; nothing if it is complete.
 * @param parts has the members that could be asked, with undefined for those without a part
 */
export function listGaps(
  members: readonly NodeId[],
  parts: ReadonlyMap<NodeId, SnapshotPart | undefined>,
): string[] {
  const found = [...parts].flatMap(([node, part]) => (part === undefined ? [] : { node, ...part }));
  if (found.some(({ problem }) => problem === OTHER_RING)) return [`it ${OTHER_RING}`];
  const missing = members.filter((member) => {
    if (parts.has(member)) return parts.get(member) === undefined;
    return found.some(({ round, nodes }) => round !== 0 && !nodes.includes(member));
  });
  const isOnlyPart = members.length - missing.length === 1;
  const isOneRound = isOnlyPart || findCommonRound(found) !== undefined;
  return [
    ...(missing.length > 0 ? [`it lacks ${missing.join(", ")}`] : []),
    ...(isOneRound ? [] : ["its parts may be from different times"]),
    ...found.flatMap(({ node, problem }) => (problem ? `the part of ${node} ${problem}` : [])),
  ];
}

/** Returns undefined unless all parts are of one round. */
export function findCommonRound(parts: readonly SnapshotPart[]): number | undefined {
  const round = parts[0]?.round ?? 0;
  return round !== 0 && parts.every((part) => part.round === round) ? round : undefined;
}
