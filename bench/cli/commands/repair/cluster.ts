// Repairs the folder of a cluster, or of one of its nodes, into a new one.
//
// Steps:
//  1. Each store is repaired; all other files are copied.
//  2. Beside a store that has lost something, the files are removed that vouch for it. So its node
//     acts as after the loss of a disk: it asks the others for what it lacks, numbers its writes
//     anew, and votes under a new identity.
//  3. Settings that name a folder in the old one get the place in the new one: a node must not
//     write to the damaged folder.
//  4. Damaged files are left out, or written anew, where the nodes know what they had.
//
// A vote that may be out of date could break a promise. So the stores of voters get only records
// that are certainly the newest; voters can learn the others.

import fs from "node:fs";
import path from "node:path";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import type { RepairedStore } from "../../../../engines/verify/repair-store.ts";
import type { FolderNote, FolderProblem } from "../../../../engines/verify/verify-folder.ts";
import { markOf } from "../../../stores/cluster-folder.ts";
import { parseClusterMark } from "../../../stores/cluster-mark.ts";
import {
  NODE_LIST_NAME,
  nodesBySettings,
  readSettings,
  SETTINGS_NAME,
  writeNodes,
} from "../../../stores/process-cluster.ts";
import { clusterProblems, ownershipsIn } from "../cluster/problems.ts";

const STORE_FILE = /^(?:ENGINE|MANIFEST|\d{6,10}\.(?:log|snap|sst))$/;
const LEFT_OUT = /^LOCK|\.tmp$/;
const VOTER = path.join("identity", "VOTER");
/** Files beside the folder of a store that are wrong once it has lost a record. */
const VOUCHING = [
  ...["WHOLE", "REBUILD", "TREES"],
  ...[path.join("index", "TREES"), path.join("epochs", "EPOCHS")],
];

export interface ClusterStore {
  readonly dir: string;
  readonly store: RepairedStore;
}

export interface RepairedCluster {
  readonly stores: readonly ClusterStore[];
  /** Damaged files of the cluster itself, which were copied as they are. */
  readonly problems: readonly FolderProblem[];
  readonly notes: readonly FolderNote[];
}

interface StoreTask {
  readonly dir: string;
  readonly out: string;
  /** The engine of a store whose mark and files do not tell. */
  readonly engine?: string;
  readonly omitsOlder: boolean;
}

interface ClusterTask {
  readonly dir: string;
  /** The folder to write, and where it will be moved to. */
  readonly out: string;
  readonly target: string;
  readonly engine: string | undefined;
  readonly repair: (task: StoreTask) => Promise<RepairedStore>;
}

export async function repairCluster(task: ClusterTask): Promise<RepairedCluster> {
  const stores: ClusterStore[] = [];
  const notes: FolderNote[] = [];
  const mark = markOf(task.dir);
  const engine = task.engine ?? (mark && parseClusterMark(mark)?.engine);
  const visit = async (inner: string): Promise<void> => {
    const dir = path.join(task.dir, inner);
    const out = path.join(task.out, inner);
    const names = fs.readdirSync(dir);
    if (inner !== "" && names.some((name) => STORE_FILE.test(name))) {
      const omitsOlder = fs.existsSync(path.join(dir, "..", VOTER));
      const known = engine === undefined ? {} : { engine };
      stores.push({ dir, store: await task.repair({ dir, out, omitsOlder, ...known }) });
      return;
    }
    fs.mkdirSync(out, { recursive: true });
    for (const name of names) {
      const file = path.join(inner, name);
      const stat = fs.lstatSync(path.join(dir, name));
      if (stat.isDirectory()) await visit(file);
      else if (stat.isFile() && !LEFT_OUT.test(name)) copyFile(task, file);
      else if (stat.isSymbolicLink()) {
        const message = "links are not followed: repair the target separately";
        notes.push({ file: path.join(dir, name), message });
      }
    }
    nodeFileSystem.syncDirSync(out);
  };
  await visit("");
  for (const { dir, store } of stores) {
    if (!hasLoss(store)) continue;
    const beside = path.dirname(path.relative(task.dir, dir));
    if (withdraw(path.join(task.out, beside))) {
      const message = "its node will copy the lost data from the others";
      notes.push({ file: dir, message });
    }
  }
  notes.push(...mendFiles(task));
  const problems = clusterProblems(task.out).map((problem) => {
    return { ...problem, file: path.join(task.dir, path.relative(task.out, problem.file)) };
  });
  return { stores, problems, notes };
}

export function hasLoss({ losses, older, suspects }: RepairedStore): boolean {
  return losses.length > 0 || older.count > 0 || suspects !== undefined;
}

/** Files of a node that say that the store in this folder has lost nothing. */
export function vouchersIn(folder: string): string[] {
  const files = [...VOUCHING, VOTER].map((name) => path.join(folder, name));
  return files.filter((file) => fs.existsSync(file));
}

/** Step 2. Returns whether there was such a file. */
function withdraw(folder: string): boolean {
  const found = vouchersIn(folder);
  for (const file of found) {
    fs.rmSync(file);
    nodeFileSystem.syncDirSync(path.dirname(file));
  }
  return found.length > 0;
}

function copyFile({ dir, out, target }: ClusterTask, inner: string): void {
  const copy = path.join(out, inner);
  fs.copyFileSync(path.join(dir, inner), copy);
  if (path.basename(inner) === SETTINGS_NAME) moveSettings(copy, dir, target);
  const file = nodeFileSystem.openSync(copy, "write");
  try {
    file.syncSync();
  } finally {
    file.closeSync();
  }
}

/** Step 3. */
function moveSettings(file: string, dir: string, target: string): void {
  const given = readSettings(file)?.dir;
  if (typeof given !== "string") return;
  const inner = path.relative(path.resolve(dir), path.resolve(given));
  if (inner.startsWith("..") || path.isAbsolute(inner)) return;
  const text = fs.readFileSync(file, "utf8");
  fs.writeFileSync(file, text.replace(given, path.join(path.resolve(target), inner)));
}

/** Step 4. */
function mendFiles({ dir, out }: ClusterTask): FolderNote[] {
  const notes: FolderNote[] = [];
  const list = path.join(out, NODE_LIST_NAME);
  const nodes = nodesBySettings(out);
  if (nodes !== undefined && clusterProblems(out).some(({ file }) => file === list)) {
    writeNodes(out, nodes);
    const message =
      "it is damaged or missing, and was written again from the settings of the nodes";
    notes.push({ file: path.join(dir, NODE_LIST_NAME), message });
  }
  const { damaged, hasWhole } = ownershipsIn(out);
  for (const file of hasWhole ? damaged : []) {
    fs.rmSync(file);
    nodeFileSystem.syncDirSync(path.dirname(file));
    const message = "it is damaged, and was left out: its node gets the ring from the others";
    notes.push({ file: path.join(dir, path.relative(out, file)), message });
  }
  return notes;
}
