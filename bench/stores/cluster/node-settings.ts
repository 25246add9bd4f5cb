// Reads the settings of a node, and finds the data of a node that belongs to a cluster's folder.
//
// Invariants:
//  I1. Generated settings mean the folder that they are in, wherever it was moved or copied to.
//  I2. Data outside a cluster's folder belong to the cluster that started on them. A copy of that
//      folder, which has the same path or link, is refused.

import fs from "node:fs";
import path from "node:path";
import { ClusterError } from "../../../cluster/errors.ts";
import { type NodeConfig, parseNodeConfig } from "../../../cluster/server/node-config.ts";
import { ignoreIoErrors } from "../../../engines/errors.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { readInput } from "../../system/input/input-file.ts";
import { formatDataSetting, isCluster, readSettings, SETTINGS_NAME } from "./process-cluster.ts";

/** The file in a data folder of I2 that has the path of the cluster's folder. */
const OWNER_NAME = "OWNER";

/** A node in the folder of a cluster. */
export interface FolderNode {
  readonly dir: string;
  readonly id: string;
}

/**
 * Returns the settings of `--config`, with those of the environment.
 * @throws UsageError; ClusterError CLUSTER_SETTINGS if they are invalid, or break I2
 */
export function readConfigFile(file: string): NodeConfig {
  const config = parseNodeConfig(readInput(file), process.env, file);
  const node = findFolderNode(file);
  if (node === undefined || process.env.RINGBENCH_NODE_DIR !== undefined) return config;
  return { ...config, dir: requireOwnData(node.dir, node.id) };
}

/** Returns the settings with which a node of a local cluster starts. Throws like the above. */
export function readNodeConfig(dir: string, id: string): NodeConfig {
  const file = path.join(dir, id, SETTINGS_NAME);
  return { ...parseNodeConfig(readInput(file), process.env, file), dir: requireOwnData(dir, id) };
}

/** Returns the node whose generated settings these are, or undefined for a file of the user's. */
export function findFolderNode(file: string): FolderNode | undefined {
  for (const each of [path.resolve(file), resolveLinks(file)]) {
    if (path.basename(each) !== SETTINGS_NAME) continue;
    const folder = path.dirname(each);
    // The folder of one node may have been copied without the rest of its cluster.
    const hasRun = ["pid", "data"].every((name) => fs.existsSync(path.join(folder, name)));
    const dir = path.dirname(folder);
    if (isCluster(dir) || hasRun) return { dir: resolveLinks(dir), id: path.basename(folder) };
  }
  return undefined;
}

/**
 * Returns a node's data folder (I1). Earlier releases generated `DIR/ID/data`, with DIR as on the
 * command line, which looks like a path that the user has set to another disk. Such a path is kept
 * unless it lies in another cluster's folder, or was evidently left behind.
 */
export function resolveDataDir(dir: string, id: string): string {
  const own = path.resolve(dir, id, "data");
  const { id: name = id, dir: given } = readSettings(path.join(dir, id, SETTINGS_NAME)) ?? {};
  const generated = formatDataSetting(String(name));
  if (typeof given !== "string" || given === generated) return own;
  if (!given.endsWith(`${path.sep}${generated}`)) return given;
  if (isCluster(path.resolve(given, "..", ".."))) return own;
  const hasOwn = fs.existsSync(own);
  const hasGiven = fs.existsSync(given);
  // A relative path was generated for a working directory that is unknown now.
  const isLeftBehind = path.isAbsolute(given) ? hasOwn && !hasGiven : hasOwn || !hasGiven;
  return isLeftBehind ? own : given;
}

/** Returns a node's data folder. @throws ClusterError CLUSTER_SETTINGS if that breaks I2 */
export function requireOwnData(dir: string, id: string): string {
  const data = resolveDataDir(dir, id);
  const owner = findOtherOwner(resolveLinks(dir), id, resolveLinks(data));
  if (owner === undefined) return data;
  const problem = `${id} in ${dir} would share ${resolveLinks(data)} with the cluster in ${owner}`;
  const advice =
    `copy those data to ${path.join(dir, id, "data")}, in place of any link, and set ` +
    `"dir: ${formatDataSetting(id)}" in ${path.join(dir, id, SETTINGS_NAME)}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: ${advice}`);
}

/** Records the owner for I2. If the folder cannot be written, the node reports that itself. */
export function claimData({ dir, id }: FolderNode): void {
  const data = resolveLinks(resolveDataDir(dir, id));
  if (!isCluster(dir) || listParents(data).includes(dir) || readOwner(data) === dir) return;
  ignoreIoErrors(() => {
    fs.mkdirSync(data, { recursive: true });
    saveFile(path.join(data, OWNER_NAME), `${dir}\n`);
  });
}

/** An owner that was moved or removed, or that uses other data now, no longer counts. */
function findOtherOwner(dir: string, id: string, data: string): string | undefined {
  const parents = listParents(data);
  if (parents.includes(dir)) return undefined;
  const owner = [...parents, readOwner(data)].find((each) => {
    return each !== undefined && isCluster(each) && resolveLinks(resolveDataDir(each, id)) === data;
  });
  return owner === undefined || resolveLinks(owner) === dir ? undefined : owner;
}

function readOwner(data: string): string | undefined {
  const file = path.join(data, OWNER_NAME);
  return fs.existsSync(file) ? fs.readFileSync(file, "utf8").replace(/\n$/, "") : undefined;
}

function listParents(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [] : [parent, ...listParents(parent)];
}

/** Returns the real path, also of a file that does not exist yet. */
export function resolveLinks(file: string): string {
  const absolute = path.resolve(file);
  if (fs.existsSync(absolute)) return fs.realpathSync(absolute);
  return path.join(resolveLinks(path.dirname(absolute)), path.basename(absolute));
}
