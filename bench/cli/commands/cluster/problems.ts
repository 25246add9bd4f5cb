// Reads the folder of a cluster, and finds damage to the files beside its stores.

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

/** Names of all store folders within the folder of a cluster; one may have lost its mark. */
export function storesWithin(dir: string): string[] {
  const files = [...filesIn(dir, MARK_NAME), ...filesIn(dir, MANIFEST_NAME)];
  const stores = new Set(files.map((file) => path.dirname(file)));
  return [...stores].filter((store) => path.relative(dir, store) !== "").sort();
}

/** All files of this name in the folder and those within. */
function filesIn(dir: string, name: string): string[] {
  const names = fs.readdirSync(dir, { recursive: true, encoding: "utf8" }).sort();
  return names.filter((each) => path.basename(each) === name).map((each) => path.join(dir, each));
}

/** Whether the folder has the stores of a cluster, or of one of its nodes. */
export function isClusterFolder(dir: string): boolean {
  const mark = markOf(dir);
  // Neither the folder of `cluster up` nor those of its nodes have a mark.
  return mark === undefined ? hasStores(dir) : parseClusterMark(mark) !== undefined;
}

function hasStores(dir: string): boolean {
  const isFolder = fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder && storesWithin(dir).length > 0;
}

const DAMAGED_SETTINGS = {
  message: "the settings of the node cannot be read",
  cure: "copy those of another node, and change id, listen, advertise, dir and dc",
};

/** Describes damage to the files that a cluster, or one of its nodes, has beside its stores. */
export function clusterProblems(dir: string): FolderProblem[] {
  const { damaged, hasWhole } = ownershipsIn(dir);
  const cure = hasWhole
    ? "start the node: it sets the file aside, and gets the ring from the others"
    : "restore a copy; without one, the node starts with the first ring, and asks the others";
  const settings = filesIn(dir, SETTINGS_NAME).filter((file) => readSettings(file) === undefined);
  return [
    ...markProblems(dir),
    ...nodeListProblems(dir),
    ...settings.map((file) => ({ file, offset: 0, ...DAMAGED_SETTINGS })),
    ...damaged.map((file) => ({ file, offset: 0, message: "it does not verify", cure })),
  ];
}

interface Ownerships {
  readonly damaged: readonly string[];
  readonly hasWhole: boolean;
}

/** The files in which the nodes within the folder keep the ring. */
export function ownershipsIn(dir: string): Ownerships {
  const files = filesIn(dir, OWNERSHIP_NAME);
  const damaged = files.filter((file) => !isOwnershipWhole(fs.readFileSync(file)));
  return { damaged, hasWhole: damaged.length < files.length };
}

function nodeListProblems(dir: string): FolderProblem[] {
  const file = path.join(dir, NODE_LIST_NAME);
  // A node that `cluster up` has started left its process id.
  const hadNodes = fs.readdirSync(dir).some((id) => {
    return [SETTINGS_NAME, "pid"].every((name) => fs.existsSync(path.join(dir, id, name)));
  });
  if (!isCluster(dir) && !hadNodes) return [];
  try {
    if (Array.isArray(nodesIn(dir))) return [];
  } catch {
    // A list that cannot be read is reported below, like one without nodes.
  }
  const state = isCluster(dir) ? "it does not list the nodes" : "it is missing";
  const message = `${state}, and the cluster does not start without it`;
  const cure =
    nodesBySettings(dir) === undefined
      ? "restore a copy, or adapt that of another cluster"
      : "`ringbench repair DIR --out NEW` writes it from the settings of the nodes";
  return [{ file, offset: 0, message, cure }];
}

/** The mark and the ring of a cluster that runs within a benchmark. */
function markProblems(dir: string): FolderProblem[] {
  const mark = path.join(dir, MARK_NAME);
  const ring = path.join(dir, RING_NAME);
  const isMarked = markOf(dir) !== undefined;
  if (!isMarked && !fs.existsSync(mark) && !fs.existsSync(ring)) return [];
  const problems: FolderProblem[] = [];
  if (!isMarked) {
    const message = "the mark of the cluster cannot be read";
    const cure = "restore a copy, or load the cluster again";
    problems.push({ file: mark, offset: 0, message, cure });
  }
  try {
    decodeRing(fs.readFileSync(ring, "utf8"));
  } catch (error) {
    const cure = "restore a copy: only this file says which node has which key";
    problems.push({ file: ring, offset: 0, message: (error as Error).message, cure });
  }
  return problems;
}
