// Inspects the folder of a cluster for damage to the metadata files outside its stores.

import fs from "node:fs";
import path from "node:path";
import {
  isOwnershipFileIntact,
  OWNERSHIP_FILE_NAME,
} from "../../../cluster/ownership/ownership-file.ts";
import { decodeRing } from "../../../cluster/ring/encoding.ts";
import { MARKER_NAME } from "../../../engines/storage/folder.ts";
import { MANIFEST_NAME } from "../../../engines/storage/manifest.ts";
import type { FolderProblem } from "../../../engines/verify/verify-folder.ts";
import { readFolderMarker } from "../../stores/cluster/cluster-folder.ts";
import { parseClusterMark, RING_NAME } from "../../stores/cluster/cluster-mark.ts";
import {
  isCluster,
  NODE_LIST_NAME,
  readNodeList,
  readSettings,
  reconstructNodeList,
  SETTINGS_NAME,
} from "../../stores/cluster/process-cluster.ts";
import { isDirectory } from "../../system/files.ts";

/**
 * Lists all store folders under a cluster's folder. Manifests count too, because a store may have
 * lost its marker file.
 */
export function listStoreFolders(dir: string): string[] {
  const files = [...findFiles(dir, MARKER_NAME), ...findFiles(dir, MANIFEST_NAME)];
  const stores = new Set(files.map((file) => path.dirname(file)));
  return [...stores].filter((store) => path.relative(dir, store) !== "").sort();
}

/** Lists all files with this name in the folder and its subfolders. */
function findFiles(dir: string, name: string): string[] {
  const names = fs.readdirSync(dir, { recursive: true, encoding: "utf8" }).sort();
  return names
    .filter((entry) => path.basename(entry) === name)
    .map((entry) => path.join(dir, entry));
}

/** Whether the folder holds the stores of a cluster, or of one of its nodes. */
export function isClusterFolder(dir: string): boolean {
  const marker = readFolderMarker(dir);
  // Neither the folder created by `cluster up` nor its node folders have a marker file.
  return marker === undefined ? hasStores(dir) : parseClusterMark(marker) !== undefined;
}

function hasStores(dir: string): boolean {
  return isDirectory(dir) && listStoreFolders(dir).length > 0;
}

/** As in every FolderProblem, `cure` is the advice on how to fix the problem. */
const DAMAGED_SETTINGS = {
  message: "cannot read the node's settings",
  cure: "copy another node's settings, and change id, listen, advertise, dir and dc",
};

/** Describes damage to the metadata files (all but the stores) of a cluster or one of its nodes. */
export function findClusterProblems(dir: string): FolderProblem[] {
  const { damaged, hasIntactCopy } = checkOwnershipFiles(dir);
  const advice = hasIntactCopy
    ? "start the node: it sets the damaged file aside, and fetches the ring from its peers"
    : "restore a backup; without one, the node starts from the initial ring and queries its peers";
  const settings = findFiles(dir, SETTINGS_NAME).filter((file) => readSettings(file) === undefined);
  return [
    ...findMarkerProblems(dir),
    ...findNodeListProblems(dir),
    ...settings.map((file) => ({ file, offset: 0, ...DAMAGED_SETTINGS })),
    ...damaged.map((file) => ({
      file,
      offset: 0,
      message: "the file fails verification",
      cure: advice,
    })),
  ];
}

interface OwnershipFiles {
  readonly damaged: readonly string[];
  readonly hasIntactCopy: boolean;
}

/** Checks the ownership files, in which the nodes under the folder persist the ring. */
export function checkOwnershipFiles(dir: string): OwnershipFiles {
  const files = findFiles(dir, OWNERSHIP_FILE_NAME);
  const damaged = files.filter((file) => !isOwnershipFileIntact(fs.readFileSync(file)));
  return { damaged, hasIntactCopy: damaged.length < files.length };
}

function findNodeListProblems(dir: string): FolderProblem[] {
  const file = path.join(dir, NODE_LIST_NAME);
  // Every node started by `cluster up` has a pid file.
  const hadNodes = fs.readdirSync(dir).some((id) => {
    return [SETTINGS_NAME, "pid"].every((name) => fs.existsSync(path.join(dir, id, name)));
  });
  if (!isCluster(dir) && !hadNodes) return [];
  try {
    if (Array.isArray(readNodeList(dir))) return [];
  } catch {
    // An unreadable node list is reported below, in the same way as one that lists no nodes.
  }
  const state = isCluster(dir) ? "the file does not list the nodes" : "the file is missing";
  const message = `${state}, and the cluster cannot start without it`;
  const advice =
    reconstructNodeList(dir) === undefined
      ? "restore a backup, or adapt the node list of another cluster"
      : "run `ringbench repair DIR --out NEW` to rebuild it from the nodes' settings";
  return [{ file, offset: 0, message, cure: advice }];
}

/** Checks the marker file and the ring file of a cluster that was run by a benchmark. */
function findMarkerProblems(dir: string): FolderProblem[] {
  const marker = path.join(dir, MARKER_NAME);
  const ring = path.join(dir, RING_NAME);
  const hasMarker = readFolderMarker(dir) !== undefined;
  if (!hasMarker && !fs.existsSync(marker) && !fs.existsSync(ring)) return [];
  const problems: FolderProblem[] = [];
  if (!hasMarker) {
    const message = "cannot read the cluster's marker file";
    const advice = "restore a backup, or load the cluster again";
    problems.push({ file: marker, offset: 0, message, cure: advice });
  }
  try {
    decodeRing(fs.readFileSync(ring, "utf8"));
  } catch (error) {
    const advice = "restore a backup: only this file records which node owns which key";
    problems.push({ file: ring, offset: 0, message: (error as Error).message, cure: advice });
  }
  return problems;
}
