// Checks whether a snapshot can be restored on some nodes, and changes nothing.

import path from "node:path";
import { measureFiles } from "../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { isEmptyFolder } from "../../engines/storage/folder.ts";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import { listRingNodes, type Ownership } from "../ownership/ownership.ts";
import { decodeOwnershipFile } from "../ownership/ownership-file.ts";
import type { RestoreExtent } from "../repair/store-folder.ts";
import { ANY_ROUND } from "../rollback/generation.ts";
import type { NodeId } from "../runtime.ts";
import {
  getSnapshotDir,
  hashRing,
  MANIFEST_FILE,
  OWNERSHIP_PATH,
  RING_FILE,
  readManifest,
  type SnapshotManifest,
} from "./manifest.ts";
import { adviseOnNewCluster, findOtherSettings } from "./old-settings.ts";
import { describePart, findCommonRound, listGaps, type SnapshotPart } from "./parts.ts";

export interface NodeToRestore {
  readonly id: NodeId;
  readonly cluster: string;
  readonly dir: string;
  readonly keyspaces: readonly Keyspace[];
}

export interface RestoreRequest {
  readonly files: FileSystem;
  readonly name: string;
  readonly nodes: readonly NodeToRestore[];
  /** `cluster` means that every member is restored, by this call or on its own machine. */
  readonly extent: RestoreExtent;
  /** Whether the nodes are of a new cluster, which takes over the ring of the snapshot. */
  readonly isNewCluster?: boolean | undefined;
}

export interface FoundSnapshot {
  readonly dir: string;
  /** Undefined if an earlier release wrote the snapshot. */
  readonly manifest: SnapshotManifest | undefined;
}

export interface RestorePlan {
  /** The nodes to restore. One without a snapshot copies its data from the others. */
  readonly steps: readonly { node: NodeToRestore; snapshot: FoundSnapshot | undefined }[];
  /** The round of the generation that begins (rollback/generation.ts). */
  readonly round: number;
  /** The ownership with which a new cluster goes on. */
  readonly newOwnership: Ownership | undefined;
  /** Says what the restored cluster may lack or bring back, if the snapshot is partial. */
  readonly warning: string | undefined;
}

/** Throws ClusterError CLUSTER_SETTINGS, and the errors of the operating system. */
export function planRestore(request: RestoreRequest): RestorePlan {
  const { files, name, nodes, extent, isNewCluster } = request;
  const [present] = nodes
    .flatMap(({ dir }) => readOwnership(files, path.join(dir, OWNERSHIP_PATH)) ?? [])
    .sort((a, b) => b.epoch - a.epoch);
  const all = nodes.map((node) => ({ node, snapshot: findSnapshot(request, node, present) }));
  const found = all.flatMap(({ snapshot }) => snapshot ?? []);
  const saved = found[0] && readOwnership(files, path.join(found[0].dir, RING_FILE));
  const newOwnership =
    isNewCluster && found[0] ? takeOverRing(files, found[0], saved, present) : undefined;
  const ownership = newOwnership ?? present ?? saved;
  const members = ownership === undefined ? nodes.map(({ id }) => id) : listRingNodes(ownership);
  const steps = all.filter(({ node }) => newOwnership === undefined || members.includes(node.id));
  checkEnoughSnapshots(request, steps);
  const parts = new Map(
    steps.map(({ node, snapshot }) => [node.id, snapshot && describePart(name, snapshot.manifest)]),
  );
  const existing = [...parts.values()].filter((part) => part !== undefined);
  checkOneRound(name, parts);
  const gaps = extent === "cluster" ? listGaps(members, parts) : [];
  const round = findCommonRound(existing);
  const warning = gaps.length > 0 ? describeRisks(name, gaps, parts, round) : undefined;
  return { steps, round: round ?? ANY_ROUND, newOwnership, warning };
}

export function readOwnership(files: FileSystem, file: string): Ownership | undefined {
  return files.existsSync(file) ? decodeOwnershipFile(files.readFileSync(file)) : undefined;
}

function refuse(dir: string, problem: string, fix = "choose another snapshot"): never {
  throw new ClusterError("CLUSTER_SETTINGS", `cannot restore ${dir}: ${problem}; ${fix}`);
}

/** Returns undefined if the node has no snapshot of this name. Throws if it has an unfit one. */
function findSnapshot(
  { files, name, isNewCluster }: RestoreRequest,
  node: NodeToRestore,
  ownership: Ownership | undefined,
): FoundSnapshot | undefined {
  const dir = getSnapshotDir(node.dir, name);
  if (!files.existsSync(dir)) return undefined;
  const manifest = readManifest(files, dir);
  if (manifest === "damaged") refuse(dir, `${MANIFEST_FILE} is damaged, or from a later release`);
  if (ownership !== undefined && ownership.step !== "stable") {
    refuse(dir, "the ring is changing", "start the nodes, and complete or abandon the change");
  }
  if (manifest !== undefined) checkManifest(dir, node, manifest);
  const mismatch = isNewCluster ? findOtherSettings(files, dir, node) : undefined;
  if (mismatch !== undefined) refuse(dir, mismatch, adviseOnNewCluster(files, dir));
  const otherRing = isNewCluster ? undefined : findOtherRing(node, manifest, ownership);
  if (otherRing !== undefined) {
    const advice = `${adviseOnNewCluster(files, dir)}, stop it, and restore it with --new-cluster`;
    refuse(dir, otherRing, `choose another snapshot, or ${advice}`);
  }
  const sizes = measureFiles(files, dir);
  const [changed] = Object.entries(manifest?.sizes ?? {}).filter(([file, n]) => sizes[file] !== n);
  if (changed !== undefined) {
    const found = sizes[changed[0]] === undefined ? "is missing" : `has ${sizes[changed[0]]}`;
    refuse(dir, `${changed[0]} had ${changed[1]} bytes, but ${found}`, "copy the snapshot again");
  }
  const absent = node.keyspaces.find((it) => isEmptyFolder(files, path.join(dir, it.name)));
  if (absent !== undefined) refuse(dir, `it lacks keyspace ${absent.name}`);
  return { dir, manifest };
}

function checkManifest(dir: string, { id }: NodeToRestore, manifest: SnapshotManifest): void {
  if (manifest.node !== id) {
    refuse(dir, `it is of node ${manifest.node}, not ${id}`, "give each node its own snapshot");
  }
  if (!manifest.isComplete) refuse(dir, "it was interrupted");
  if (manifest.ringHash === null) refuse(dir, "it was taken while the ring was changing");
}

function findOtherRing(
  { id, cluster }: NodeToRestore,
  manifest: SnapshotManifest | undefined,
  ownership: Ownership | undefined,
): string | undefined {
  if (manifest === undefined) {
    if (ownership === undefined || ownership.ring.epoch === ownership.firstEpoch) return undefined;
    return "an earlier release took it without recording the ring, which has changed";
  }
  if (manifest.cluster !== cluster) return `it is of cluster ${manifest.cluster}, not ${cluster}`;
  if (ownership === undefined || hashRing(ownership) === manifest.ringHash) return undefined;
  const current = `${id} has version ${ownership.ring.epoch}`;
  return `it is of another ring: it has version ${manifest.ringVersion}, and ${current}`;
}

/**
 * Returns the ring of the snapshot as the first one of the new cluster, whose name stays. The old
 * cluster may still run, and must not take these nodes for its own.
 */
function takeOverRing(
  files: FileSystem,
  { dir }: FoundSnapshot,
  saved: Ownership | undefined,
  present: Ownership | undefined,
): Ownership | undefined {
  if (present === undefined)
    refuse(dir, "the new cluster has no ring", "start it once, and stop it");
  // A former member would bring back its later ring.
  if (present.epoch !== present.firstEpoch) {
    refuse(dir, "the ring of this cluster has changed", adviseOnNewCluster(files, dir));
  }
  // Nodes hand over the keys that an unrecorded ring gave them.
  if (saved === undefined) return undefined;
  const members = listRingNodes(saved);
  if (!members.every((id) => listRingNodes(present).includes(id))) {
    refuse(dir, `its ring has ${members.join(", ")}`, adviseOnNewCluster(files, dir));
  }
  const epoch = Math.max(saved.epoch, present.epoch + 1);
  const { cluster, founding } = present;
  return { ...saved, cluster, founding, epoch, firstEpoch: epoch };
}

/** A write at QUORUM is in some snapshot if more than half of its replicas have one. */
function checkEnoughSnapshots(request: RestoreRequest, steps: RestorePlan["steps"]): void {
  const { files, name, extent } = request;
  const lacking = steps.filter(({ snapshot }) => snapshot === undefined).map(({ node }) => node);
  if (lacking.length === 0) return;
  const counts = lacking[0]!.keyspaces.flatMap(({ replicas }) => Object.values(replicas));
  const isMinority = counts.every((count) => count === 0 || 2 * lacking.length < count);
  if (isMinority && lacking.length < steps.length) return;
  const folder = path.join(lacking[0]!.dir, "snapshots");
  const names = files.listSync(folder);
  const found = names.length === 0 ? "is empty or missing" : `has ${names.join(", ")}`;
  const ids = lacking.map(({ id }) => id).join(", ");
  const problem = `there is no snapshot ${name} on ${ids} (${folder} ${found})`;
  const isOneOfMany = steps.length === 1 && extent === "cluster";
  const advice = isOneOfMany
    ? `or delete all but "snapshots" in ${lacking[0]!.dir}, so that it copies from the others`
    : "or choose another";
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: copy it there, ${advice}`);
}

type Parts = ReadonlyMap<NodeId, SnapshotPart | undefined>;

function listTimes(parts: Parts): string {
  const times = [...parts].flatMap(([id, part]) => (part?.takenAt ? `${id} ${part.takenAt}` : []));
  return times.length > 1 ? ` (${times.join(", ")})` : "";
}

function checkOneRound(name: string, parts: Parts): void {
  const rounds = new Set([...parts.values()].map((part) => part?.round).filter(Boolean));
  if (rounds.size <= 1) return;
  const problem = `different commands took its parts${listTimes(parts)}`;
  const fix = `move away snapshots/${name} on the nodes where it has another time`;
  refuse(`snapshot ${name}`, `${problem}, so deleted keys would return`, fix);
}

function describeRisks(
  name: string,
  gaps: readonly string[],
  parts: Parts,
  round: number | undefined,
): string {
  const problem = `snapshot ${name} is partial: ${gaps.join(", and ")}`;
  if (round !== undefined) return `${problem}. Hinted writes and those below QUORUM may be missing`;
  const risks = "hinted writes may be missing, and keys that were deleted in between may return";
  const advice = "to avoid that, move a part that is much older away, and restore again";
  return `${problem}${listTimes(parts)}. If so, ${risks}; ${advice}`;
}
