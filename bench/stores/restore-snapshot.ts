// Restores a snapshot (cluster/snapshot/snapshot.ts) into the folders of stopped nodes.
//
// Steps:
//  1. Check every node and its snapshot, and change nothing if one is unfit.
//  2. Mark every node, so that it does not start.
//  3. For each keyspace, copy the checkpoint to a new store, which replaces the current one. That
//     one stays in its folder. When the whole cluster is restored, the hints are replaced too.
//  4. Remove the marks.
//
// After an interruption, the same steps complete the restore.

import fs from "node:fs";
import path from "node:path";
import { z } from "zod";
import { ClusterError } from "../../cluster/errors.ts";
import { createKeyspace, type Keyspace } from "../../cluster/keyspace.ts";
import type { Ownership } from "../../cluster/ownership/ownership.ts";
import { decodeOwnershipFile } from "../../cluster/ownership/ownership-file.ts";
import {
  RESTORE_MARKS,
  type RestoreExtent,
  StoreFolder,
  VOTER_PATH,
} from "../../cluster/repair/store-folder.ts";
import { PEERS_FOLDER } from "../../cluster/rollback/peer-stamps.ts";
import type { NodeConfig } from "../../cluster/server/node-config.ts";
import { RESTORING_FILE } from "../../cluster/snapshot/restore-mark.ts";
import {
  getSnapshotDir,
  hashRing,
  MANIFEST_FILE,
  OWNERSHIP_PATH,
  PLAN_NAME,
  RING_FILE,
  type SnapshotManifest,
  VOTER_SUFFIX,
} from "../../cluster/snapshot/snapshot.ts";
import { EngineError, ioError } from "../../engines/errors.ts";
import { listDataFiles, measureFiles } from "../../engines/storage/file-tree.ts";
import type { FolderLock } from "../../engines/storage/filesystem.ts";
import { isEmptyFolder, makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { nodeFileSystem as files, wallClockMs } from "../../engines/storage/machine.ts";

const manifestSchema = z.object({
  format: z.literal(1),
  cluster: z.string(),
  node: z.string(),
  ringVersion: z.int(),
  ringHash: z.int().nullable(),
  lacking: z.array(z.string()),
  takenAt: z.string(),
  isComplete: z.boolean(),
  sizes: z.record(z.string(), z.int()),
});

export interface RestoreTask {
  readonly name: string;
  readonly nodes: readonly NodeConfig[];
  /** `cluster` means that every member is restored, by this call or on its own machine. */
  readonly extent: RestoreExtent;
  /** The command that a node names if it finds the restore interrupted. */
  readonly command: string;
  readonly onProgress: (node: string, keyspace: string) => void;
}

export interface RestoredNode {
  readonly id: string;
  /** False if the node has no such snapshot, and copies its data from the others instead. */
  readonly hasSnapshot: boolean;
  /** Undefined if an earlier release took the snapshot. */
  readonly takenAt: string | undefined;
  /** The folders that hold the data from before the restore. */
  readonly setAside: readonly string[];
}

interface Snapshot {
  readonly dir: string;
  /** Undefined if an earlier release wrote the snapshot. */
  readonly manifest: SnapshotManifest | undefined;
}

export function restoreSnapshot(task: RestoreTask): RestoredNode[] {
  const { name, nodes, command } = task;
  const locks: FolderLock[] = [];
  try {
    for (const node of nodes) locks.push(...lockNode(node));
    const [newest] = nodes
      .flatMap((node) => readOwnership(node) ?? [])
      .sort((a, b) => b.epoch - a.epoch);
    const snapshots = nodes.map((node) => findSnapshot(node, name, newest));
    checkEnoughSnapshots(
      task,
      nodes.filter((_, i) => snapshots[i] === undefined),
    );
    for (const { dir } of nodes) {
      makeFolder(files, dir);
      replaceFile(files, dir, RESTORING_FILE, new TextEncoder().encode(`${command}\n`));
    }
    const restored = nodes.map((node, i) => restoreNode(task, node, snapshots[i]));
    for (const [i, node] of nodes.entries()) {
      const snapshot = snapshots[i];
      if (task.extent === "cluster" && snapshot !== undefined) restoreLostRing(node, snapshot);
    }
    for (const { dir } of nodes) {
      files.removeSync(path.join(dir, RESTORING_FILE));
      files.syncDirSync(dir);
    }
    return restored;
  } catch (error) {
    throw error instanceof ClusterError ? error : ioError(error, `cannot restore ${name}`);
  } finally {
    for (const lock of locks) lock.release();
  }
}

/** A running node holds the lock of its hints. */
function lockNode({ id, dir }: NodeConfig): FolderLock[] {
  const { dataDir } = new StoreFolder(files, path.join(dir, "hints"));
  try {
    return fs.existsSync(dataDir) ? [files.lockSync(dataDir)] : [];
  } catch (error) {
    if (!(error instanceof EngineError) || error.code !== "ENGINE_LOCKED") throw error;
    throw new ClusterError("CLUSTER_SETTINGS", `${id} is running: stop it, and then restore it`);
  }
}

function readOwnership({ dir }: NodeConfig): Ownership | undefined {
  const file = path.join(dir, OWNERSHIP_PATH);
  return fs.existsSync(file) ? decodeOwnershipFile(fs.readFileSync(file)) : undefined;
}

/** Returns undefined if the node has no snapshot of this name. Throws if it has an unfit one. */
function findSnapshot(
  node: NodeConfig,
  name: string,
  ownership: Ownership | undefined,
): Snapshot | undefined {
  const dir = getSnapshotDir(node.dir, name);
  if (!fs.existsSync(dir)) return undefined;
  const refuse = (problem: string, fix = "choose another snapshot"): never => {
    const message = `cannot restore ${dir}: ${problem}; ${fix}`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  };
  const file = path.join(dir, MANIFEST_FILE);
  let manifest: SnapshotManifest | undefined;
  try {
    if (fs.existsSync(file))
      manifest = manifestSchema.parse(JSON.parse(fs.readFileSync(file, "utf8")));
  } catch {
    refuse(`${MANIFEST_FILE} is damaged, or from a later release`);
  }
  const problem = findMismatch(node, manifest, ownership);
  if (problem !== undefined) refuse(problem);
  const sizes = measureFiles(files, dir);
  const [changed] = Object.entries(manifest?.sizes ?? {}).filter(([file, n]) => sizes[file] !== n);
  if (changed !== undefined) {
    const found = sizes[changed[0]] === undefined ? "is missing" : `has ${sizes[changed[0]]}`;
    refuse(`${changed[0]} had ${changed[1]} bytes, but ${found}`, "copy the snapshot again");
  }
  const absent = node.keyspaces.find((it) => isEmptyFolder(files, path.join(dir, it.name)));
  if (absent !== undefined) refuse(`it lacks keyspace ${absent.name}`);
  return { dir, manifest };
}

function findMismatch(
  { id, cluster }: NodeConfig,
  manifest: SnapshotManifest | undefined,
  ownership: Ownership | undefined,
): string | undefined {
  if (ownership !== undefined && ownership.step !== "stable") return "the ring is changing";
  if (manifest === undefined) {
    if (ownership === undefined || ownership.ring.epoch === ownership.firstEpoch) return undefined;
    return "an earlier release took it without recording the ring, which has changed";
  }
  if (manifest.cluster !== cluster) return `it is of cluster ${manifest.cluster}, not ${cluster}`;
  if (manifest.node !== id) return `it is of node ${manifest.node}, not ${id}`;
  if (!manifest.isComplete) return "it was interrupted";
  if (manifest.ringHash === null) return "it was taken while the ring was changing";
  if (ownership === undefined || hashRing(ownership) === manifest.ringHash) return undefined;
  const current = `${id} has version ${ownership.ring.epoch}`;
  return `it is of another ring: it has version ${manifest.ringVersion}, and ${current}`;
}

/** A write at QUORUM is in some snapshot if more than half of its replicas have one. */
function checkEnoughSnapshots({ name, nodes }: RestoreTask, lacking: readonly NodeConfig[]): void {
  const counts = nodes[0]!.keyspaces.flatMap(({ replicas }) => Object.values(replicas));
  const isMinority = counts.every((count) => count === 0 || 2 * lacking.length < count);
  if (lacking.length === 0 || (isMinority && lacking.length < nodes.length)) return;
  const folder = path.join(lacking[0]!.dir, "snapshots");
  const names = files.listSync(folder);
  const found = names.length === 0 ? "is empty or missing" : `has ${names.join(", ")}`;
  const ids = lacking.map(({ id }) => id).join(", ");
  const problem = `there is no snapshot ${name} on ${ids} (${folder} ${found})`;
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: copy it there, or choose another`);
}

function restoreNode(task: RestoreTask, node: NodeConfig, snapshot?: Snapshot): RestoredNode {
  const setAside: string[] = [];
  const replace = (firstDir: string, fill: (dir: string) => void): void => {
    setAside.push(...replaceStore(firstDir, `the snapshot ${task.name} was restored`, fill));
  };
  for (const keyspace of node.keyspaces.map(createKeyspace)) {
    task.onProgress(node.id, keyspace.name);
    replace(path.join(node.dir, "keyspaces", keyspace.name), (dir) => {
      if (snapshot !== undefined) fillStore(dir, keyspace, snapshot, task.extent);
    });
  }
  if (task.extent === "cluster") {
    replace(path.join(node.dir, "hints"), () => {});
    // A node that still has its records of the others is thereby known not to have been restored.
    fs.rmSync(path.join(node.dir, PEERS_FOLDER), { recursive: true, force: true });
  }
  const takenAt = snapshot?.manifest?.takenAt;
  return { id: node.id, hasSnapshot: snapshot !== undefined, takenAt, setAside };
}

/** The ring comes last, since it tells a repeated restore that this step is done. */
function restoreLostRing(node: NodeConfig, snapshot: Snapshot): void {
  const ringFile = path.join(snapshot.dir, RING_FILE);
  if (readOwnership(node) !== undefined || !fs.existsSync(ringFile)) return;
  const register = path.join(node.dir, "plan", "register");
  const keyspace = { name: PLAN_NAME, conflicts: "linearizable" } as const;
  replaceStore(register, "the ring was lost", (dir) =>
    fillStore(dir, keyspace, snapshot, "cluster"),
  );
  const { dir, base } = path.parse(path.join(node.dir, OWNERSHIP_PATH));
  makeFolder(files, dir);
  replaceFile(files, dir, base, fs.readFileSync(ringFile));
}

/** Returns the folder of the replaced store, if there was one. */
function replaceStore(firstDir: string, reason: string, fill: (dir: string) => void): string[] {
  const folder = new StoreFolder(files, firstDir);
  const staged = `${firstDir}~restore.tmp`;
  fs.rmSync(staged, { recursive: true, force: true });
  makeFolder(files, staged);
  fill(staged);
  const exists = fs.existsSync(folder.dir);
  if (exists) {
    folder.markOutdated(reason);
    folder.markIncomplete();
  }
  fs.renameSync(staged, folder.nextDir);
  files.syncDirSync(path.dirname(firstDir));
  return exists ? [folder.dir] : [];
}

function fillStore(
  dir: string,
  { name, conflicts }: Pick<Keyspace, "name" | "conflicts">,
  snapshot: Snapshot,
  extent: RestoreExtent,
): void {
  const store = new StoreFolder(files, dir);
  const checkpoint = path.join(snapshot.dir, name);
  for (const source of listDataFiles(files, checkpoint)) {
    const target = path.join(store.dataDir, path.relative(checkpoint, source));
    if (fs.statSync(source).isDirectory()) makeFolder(files, target);
    else copyDurably(source, target);
  }
  const voterFile = checkpoint + VOTER_SUFFIX;
  if (fs.existsSync(voterFile)) copyDurably(voterFile, path.join(dir, VOTER_PATH));
  const isLacking = snapshot.manifest?.lacking.includes(name) === true;
  if (conflicts !== "linearizable" && !isLacking) store.markComplete();
  // The time of the restore is the id of the new store.
  const id = `${Math.floor(wallClockMs())}\n`;
  replaceFile(files, dir, RESTORE_MARKS[extent], new TextEncoder().encode(id));
}

function copyDurably(source: string, target: string): void {
  makeFolder(files, path.dirname(target));
  fs.copyFileSync(source, target, fs.constants.COPYFILE_FICLONE);
  // The snapshot may have been made read-only.
  fs.chmodSync(target, fs.statSync(target).mode | 0o600);
  const file = files.openSync(target, "write");
  try {
    file.syncSync();
  } finally {
    file.closeSync();
  }
  files.syncDirSync(path.dirname(target));
}
