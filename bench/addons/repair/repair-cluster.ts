// Repairs the folder of a cluster, or of one of its nodes, into a new folder.
//
// Steps:
//  1. Each store is repaired; all other files are copied.
//  2. If a store has lost data, the files next to it that assume it is complete are removed. Its
//     node then behaves as after a disk loss: it fetches the missing data from its peers, restarts
//     the numbering of its writes, and votes under a new identity.
//  3. Paths in node settings that point into the old folder are redirected to the new folder, since
//     a node must not write to the damaged one.
//  4. Damaged metadata files are dropped or regenerated, if the nodes can recover their contents.
//
// An outdated vote could break a Paxos promise. The stores that hold a node's consensus state
// (those with a VOTER file) therefore receive only records that are certainly the newest; a voter
// can relearn the remaining records.

import fs from "node:fs";
import path from "node:path";
import { syncFile } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import type { RepairedStore } from "../../../engines/verify/repair-store.ts";
import type { FolderNote, FolderProblem } from "../../../engines/verify/verify-folder.ts";
import { readFolderMarker } from "../../stores/cluster/cluster-folder.ts";
import { parseClusterMark } from "../../stores/cluster/cluster-mark.ts";
import {
  NODE_LIST_NAME,
  readSettings,
  reconstructNodeList,
  SETTINGS_NAME,
  writeNodes,
} from "../../stores/cluster/process-cluster.ts";
import { checkOwnershipFiles, findClusterProblems, isClusterFolder } from "./cluster-problems.ts";

const STORE_FILE = /^(?:ENGINE|MANIFEST|\d{6,10}\.(?:log|snap|sst))$/;
const SKIPPED_FILE = /^LOCK|\.tmp$/;
const VOTER = path.join("identity", "VOTER");
/**
 * Files next to a store's folder that become invalid once the store has lost a record: the marker
 * that its data is complete (WHOLE), rebuild progress, hash trees, and the epochs that number its
 * writes.
 */
const COMPLETENESS_FILES = [
  ...["WHOLE", "REBUILD", "TREES"],
  ...[path.join("index", "TREES"), path.join("epochs", "EPOCHS")],
];

export interface ClusterStore {
  readonly dir: string;
  readonly store: RepairedStore;
}

export interface RepairedCluster {
  readonly stores: readonly ClusterStore[];
  /** Damaged metadata files of the cluster, which were copied unchanged. */
  readonly problems: readonly FolderProblem[];
  readonly notes: readonly FolderNote[];
}

interface StoreTask {
  readonly dir: string;
  readonly out: string;
  /** The engine to assume if the store's marker file and data files do not identify it. */
  readonly engine?: string;
  /** Whether to omit values that a lost write may have overwritten or deleted. */
  readonly omitsOlder?: boolean;
}

interface ClusterTask {
  readonly dir: string;
  /** `out` is the temporary folder to write; it is later renamed to `target`. */
  readonly out: string;
  readonly target: string;
  readonly engine: string | undefined;
  readonly repair: (task: StoreTask) => Promise<RepairedStore>;
}

/** Repairs the folder of a cluster, of a node, or of a single store. */
export async function repairFolder(task: ClusterTask): Promise<RepairedCluster> {
  const { dir, out, engine } = task;
  if (isClusterFolder(dir)) return await repairCluster(task);
  const store = await task.repair({ dir, out, ...(engine === undefined ? {} : { engine }) });
  const [completenessFile] = hasLoss(store)
    ? listCompletenessFiles(path.dirname(path.resolve(dir)))
    : [];
  const message =
    "this file still marks the damaged store as intact: repair the node's folder instead";
  const notes = completenessFile === undefined ? [] : [{ file: completenessFile, message }];
  return { stores: [{ dir, store }], problems: [], notes };
}

async function repairCluster(task: ClusterTask): Promise<RepairedCluster> {
  const stores: ClusterStore[] = [];
  const notes: FolderNote[] = [];
  const marker = readFolderMarker(task.dir);
  const engine = task.engine ?? (marker && parseClusterMark(marker)?.engine);
  const visit = async (relativePath: string): Promise<void> => {
    const dir = path.join(task.dir, relativePath);
    const out = path.join(task.out, relativePath);
    const names = fs.readdirSync(dir);
    if (relativePath !== "" && names.some((name) => STORE_FILE.test(name))) {
      const omitsOlder = fs.existsSync(path.join(dir, "..", VOTER));
      const engineOption = engine === undefined ? {} : { engine };
      stores.push({ dir, store: await task.repair({ dir, out, omitsOlder, ...engineOption }) });
      return;
    }
    fs.mkdirSync(out, { recursive: true });
    for (const name of names) {
      const file = path.join(relativePath, name);
      const stat = fs.lstatSync(path.join(dir, name));
      if (stat.isDirectory()) await visit(file);
      else if (stat.isFile() && !SKIPPED_FILE.test(name)) copyFile(task, file);
      else if (stat.isSymbolicLink()) {
        const message = "symbolic links are not followed: repair the target separately";
        notes.push({ file: path.join(dir, name), message });
      }
    }
    nodeFileSystem.syncDirSync(out);
  };
  await visit("");
  for (const { dir, store } of stores) {
    if (!hasLoss(store)) continue;
    const parentDir = path.dirname(path.relative(task.dir, dir));
    if (removeCompletenessFiles(path.join(task.out, parentDir))) {
      const message = "the node will copy the lost data from its peers";
      notes.push({ file: dir, message });
    }
  }
  notes.push(...repairMetadataFiles(task));
  const problems = findClusterProblems(task.out).map((problem) => {
    return { ...problem, file: path.join(task.dir, path.relative(task.out, problem.file)) };
  });
  return { stores, problems, notes };
}

/** Whether records were lost, or salvaged values may be stale (`older` and `suspects`). */
export function hasLoss({ losses, older, suspects }: RepairedStore): boolean {
  return losses.length > 0 || older.count > 0 || suspects !== undefined;
}

/** Lists the node's files in `folder` that assume that its store has lost no data. */
function listCompletenessFiles(folder: string): string[] {
  const files = [...COMPLETENESS_FILES, VOTER].map((name) => path.join(folder, name));
  return files.filter((file) => fs.existsSync(file));
}

/** Implements step 2 of the file comment. Returns whether any file was removed. */
function removeCompletenessFiles(folder: string): boolean {
  const found = listCompletenessFiles(folder);
  for (const file of found) {
    fs.rmSync(file);
    nodeFileSystem.syncDirSync(path.dirname(file));
  }
  return found.length > 0;
}

function copyFile({ dir, out, target }: ClusterTask, relativePath: string): void {
  const copy = path.join(out, relativePath);
  fs.copyFileSync(path.join(dir, relativePath), copy);
  if (path.basename(relativePath) === SETTINGS_NAME) redirectSettings(copy, dir, target);
  syncFile(nodeFileSystem, copy);
}

/** Redirects the data path in a node's settings to the new folder (step 3 of the file comment). */
function redirectSettings(file: string, dir: string, target: string): void {
  const given = readSettings(file)?.dir;
  if (typeof given !== "string") return;
  const relativePath = path.relative(path.resolve(dir), path.resolve(given));
  if (relativePath.startsWith("..") || path.isAbsolute(relativePath)) return;
  const text = fs.readFileSync(file, "utf8");
  fs.writeFileSync(file, text.replace(given, path.join(path.resolve(target), relativePath)));
}

/** Regenerates or drops damaged metadata files (step 4 of the file comment). */
function repairMetadataFiles({ dir, out }: ClusterTask): FolderNote[] {
  const notes: FolderNote[] = [];
  const list = path.join(out, NODE_LIST_NAME);
  const nodes = reconstructNodeList(out);
  if (nodes !== undefined && findClusterProblems(out).some(({ file }) => file === list)) {
    writeNodes(out, nodes);
    const message =
      "the file was damaged or missing, and has been regenerated from the nodes' settings";
    notes.push({ file: path.join(dir, NODE_LIST_NAME), message });
  }
  const { damaged, hasIntactCopy } = checkOwnershipFiles(out);
  for (const file of hasIntactCopy ? damaged : []) {
    fs.rmSync(file);
    nodeFileSystem.syncDirSync(path.dirname(file));
    const message =
      "the file is damaged, and was not copied: the node will fetch the ring from its peers";
    notes.push({ file: path.join(dir, path.relative(out, file)), message });
  }
  return notes;
}
