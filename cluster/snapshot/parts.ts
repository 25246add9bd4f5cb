// Decides whether the nodes' parts of a snapshot make up a complete one. `cluster snapshot`,
// `cluster status` and `cluster restore` all ask here.

import type { NodeId } from "../runtime.ts";
import type { SnapshotManifest } from "./manifest.ts";

/** What one node knows of its part of a snapshot. */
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

/** @param ringHash that of the present ring; undefined if it is not to be compared */
export function describePart(
  name: string,
  manifest: SnapshotManifest | "damaged" | undefined,
  ringHash?: number,
): SnapshotPart {
  const unknown = { name, round: 0, nodes: [], takenAt: "", problem: "" };
  if (manifest === undefined) return unknown;
  if (manifest === "damaged") return { ...unknown, problem: "is damaged" };
  const { round, takenAt } = manifest;
  const problem = findProblem(manifest, ringHash);
  return { name, round: round?.id ?? 0, nodes: round?.nodes ?? [], takenAt, problem };
}

function findProblem(manifest: SnapshotManifest, ringHash: number | undefined): string {
  if (!manifest.isComplete) return "is unfinished";
  if (manifest.ringHash !== (ringHash ?? manifest.ringHash)) return "is of another ring";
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
  const missing = members.filter((member) => {
    if (parts.has(member)) return parts.get(member) === undefined;
    return found.some(({ round, nodes }) => round !== 0 && !nodes.includes(member));
  });
  const isOneRound = members.length === 1 || findCommonRound(found) !== undefined;
  return [
    ...(missing.length > 0 ? [`it lacks ${missing.join(", ")}`] : []),
    ...(isOneRound ? [] : ["its parts were not taken in one round"]),
    ...found.flatMap(({ node, problem }) => (problem ? `the part of ${node} ${problem}` : [])),
  ];
}

/** Returns undefined unless all parts are of one round. */
export function findCommonRound(parts: readonly SnapshotPart[]): number | undefined {
  const round = parts[0]?.round ?? 0;
  return round !== 0 && parts.every((part) => part.round === round) ? round : undefined;
}
