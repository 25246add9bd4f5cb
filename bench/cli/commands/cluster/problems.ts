// Inspects the folder of a cluster for damage to the metadata files outside its stores.

import fs from "node:fs";
import path from "node:path";
import { isOwnershipWhole, OWNERSHIP_NAME } from "../../../../cluster/ownership/ownership-file.ts";
import { decodeRing } from "../../../../cluster/ring/ring.ts";
import { MARK_NAME } from "../../../../engines/storage/folder.ts";
import { MANIFEST_NAME } from "../../../../engines/storage/manifest.ts";
import type { FolderProblem } from "../../../../engines/verify/verify-folder.ts";
import { markOf } from "../../../stores/cluster-folder.ts";
import { parseClusterMark, RING_NAME } from "../../../stores/cluster-mark.ts";
import {
  isCluster,
  NODE_LIST_NAME,
  nodesBySettings,
  nodesIn,
  readSettings,
  SETTINGS_NAME,
} from "../../../stores/process-cluster.ts";

/**
 * Lists all store folders under a cluster's folder. Manifests count too, because a store may have
 * lost its marker file.
 */
export function storesWithin(dir: string): string[] {
  const files = [...filesIn(dir, MARK_NAME), ...filesIn(dir, MANIFEST_NAME)];
  const stores = new Set(files.map((file) => path.dirname(file)));
  return [...stores].filter((store) => path.relative(dir, store) !== "").sort();
}

/** Lists all files with this name in the folder and its subfolders. */
function filesIn(dir: string, name: string): string[] {
  const names = fs.readdirSync(dir, { recursive: true, encoding: "utf8" }).sort();
  return names.filter((each) => path.basename(each) === name).map((each) => path.join(dir, each));
}

/** Whether the folder holds the stores of a cluster, or of one of its nodes. */
export function isClusterFolder(dir: string): boolean {
  const mark = markOf(dir);
  // Neither the folder created by `cluster up` nor its node folders have a marker file.
  return mark === undefined ? hasStores(dir) : parseClusterMark(mark) !== undefined;
}

function hasStores(dir: string): boolean {
  const isFolder = fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder && storesWithin(dir).length > 0;
}

const DAMAGED_SETTINGS = {
  message: "cannot read the node's settings",
  cure: "copy another node's settings, and change id, listen, advertise, dir and dc",
};

/** Describes damage to the metadata files (all but the stores) of a cluster or one of its nodes. */
export function clusterProblems(dir: string): FolderProblem[] {
  const { damaged, hasWhole } = ownershipsIn(dir);
  const cure = hasWhole
    ? "start the node: it sets the damaged file aside, and fetches the ring from its peers"
    : "restore a backup; without one, the node starts from the initial ring and queries its peers";
  const settings = filesIn(dir, SETTINGS_NAME).filter((file) => readSettings(file) === undefined);
  return [
    ...markProblems(dir),
    ...nodeListProblems(dir),
    ...settings.map((file) => ({ file, offset: 0, ...DAMAGED_SETTINGS })),
    ...damaged.map((file) => ({ file, offset: 0, message: "the file fails verification", cure })),
  ];
}

interface Ownerships {
  readonly damaged: readonly string[];
  readonly hasWhole: boolean;
}

/** Checks the ownership files, in which the nodes under the folder persist the ring. */
export function ownershipsIn(dir: string): Ownerships {
  const files = filesIn(dir, OWNERSHIP_NAME);
  const damaged = files.filter((file) => !isOwnershipWhole(fs.readFileSync(file)));
  return { damaged, hasWhole: damaged.length < files.length };
}

function nodeListProblems(dir: string): FolderProblem[] {
  const file = path.join(dir, NODE_LIST_NAME);
  // Every node started by `cluster up` has a pid file.
  const hadNodes = fs.readdirSync(dir).some((id) => {
    return [SETTINGS_NAME, "pid"].every((name) => fs.existsSync(path.join(dir, id, name)));
  });
  if (!isCluster(dir) && !hadNodes) return [];
  try {
    if (Array.isArray(nodesIn(dir))) return [];
  } catch {
    // An unreadable node list is reported below, in the same way as one that lists no nodes.
  }
  const state = isCluster(dir) ? "the file does not list the nodes" : "the file is missing";
  const message = `${state}, and the cluster cannot start without it`;
  const cure =
    nodesBySettings(dir) === undefined
      ? "restore a backup, or adapt the node list of another cluster"
      : "run `ringbench repair DIR --out NEW` to rebuild it from the nodes' settings";
  return [{ file, offset: 0, message, cure }];
}

/** Checks the marker file and the ring file of a cluster that was run by a benchmark. */
function markProblems(dir: string): FolderProblem[] {
  const mark = path.join(dir, MARK_NAME);
  const ring = path.join(dir, RING_NAME);
  const isMarked = markOf(dir) !== undefined;
  if (!isMarked && !fs.existsSync(mark) && !fs.existsSync(ring)) return [];
  const problems: FolderProblem[] = [];
  if (!isMarked) {
    const message = "cannot read the cluster's marker file";
    const cure = "restore a backup, or load the cluster again";
    problems.push({ file: mark, offset: 0, message, cure });
  }
  try {
    decodeRing(fs.readFileSync(ring, "utf8"));
  } catch (error) {
    const cure = "restore a backup: only this file records which node owns which key";
    problems.push({ file: ring, offset: 0, message: (error as Error).message, cure });
  }
  return problems;
}
