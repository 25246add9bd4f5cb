// Determines which nodes in the folder of a local cluster still belong to it.
//
// A node that has left the ring stays in the node list, so its name and port are not used again.
// Membership is read from the nodes' own ownership files, which are right however the ring was
// changed: by a command with or without `--dir`, by a program, or by an earlier release.

import fs from "node:fs";
import path from "node:path";
import { listChangeMembers, type Ownership } from "../../../../cluster/ownership/ownership.ts";
import { readStoredOwnership } from "../../../../cluster/server/seeds.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import { resolveDataDir } from "../../../stores/cluster/node-settings.ts";
import {
  readNodeList,
  readSettings,
  readSharedSettings,
  SETTINGS_NAME,
} from "../../../stores/cluster/process-cluster.ts";
import { CLUSTER_VARIABLE } from "../../flags/cluster-address.ts";

/** The file in a node's folder that names the node it replaces. The ring does not record this. */
const PREDECESSOR_NAME = "replaces";

/** Returns the nodes that are in the ring or are joining it; all nodes before the first start. */
export function listFolderMembers(dir: string): ReturnType<typeof readNodeList> {
  const nodes = readNodeList(dir);
  const newest = readNewestOwnership(dir);
  if (newest === undefined) return nodes;
  const members = listChangeMembers(newest);
  return nodes.filter(({ id }) => members.includes(id));
}

/** Returns undefined before the first start. */
export function readNewestOwnership(dir: string): Ownership | undefined {
  // The files of a node may be lost or damaged, but every other node has a copy.
  const known = readNodeList(dir).flatMap(({ id }) => {
    return readStoredOwnership(nodeFileSystem, resolveDataDir(dir, id)) ?? [];
  });
  return known.sort((a, b) => b.epoch - a.epoch)[0];
}

/** Whether a node has the settings file without which it cannot start. */
export function hasSettings(dir: string, id: string): boolean {
  return fs.existsSync(path.join(dir, id, SETTINGS_NAME));
}

/** Records a replacement that the cluster has accepted, if the new node is in the folder. */
export function recordPredecessor(dir: string, id: string, old: string): void {
  if (hasSettings(dir, id)) saveFile(path.join(dir, id, PREDECESSOR_NAME), `${old}\n`);
}

export function readPredecessor(dir: string, id: string): string | undefined {
  const file = path.join(dir, id, PREDECESSOR_NAME);
  return fs.existsSync(file) ? fs.readFileSync(file, "utf8").trim() : undefined;
}

/** Returns the nodes' addresses with the cluster's name, so that other clusters refuse calls. */
export function listFolderAddresses(dir: string, nodes = listFolderMembers(dir)): string[] {
  const { cluster = "ringbench" } = readSharedSettings(dir);
  return nodes.map(({ address }) => `${cluster}@${address}`);
}

/** The line names every member, so that it works whichever of them is lost. */
export function formatExportLine(dir: string): string {
  return `export ${CLUSTER_VARIABLE}=${listFolderAddresses(dir).join(",")}\n`;
}

/**
 * Returns the variable that gives an added node today's members as seeds. Those in its settings
 * may all have been replaced, and a node that has lost its data or moved knows no others.
 */
export async function buildSeedEnv(dir: string, id: string): Promise<Record<string, string>> {
  const { seeds } = readSettings(path.join(dir, id, SETTINGS_NAME)) ?? {};
  if (!Array.isArray(seeds)) return {};
  const members = listFolderMembers(dir);
  const others = members.filter((node) => node.id !== id && hasSettings(dir, node.id));
  const local = readNodeList(dir).map(({ address }) => address);
  // The last member is its own seed.
  const current = (others.length > 0 ? others : members).map(({ address }) => address);
  const external = seeds.filter((seed) => !local.includes(seed));
  return { RINGBENCH_NODE_SEEDS: [...current, ...external].join(",") };
}

/** Says how to restart or replace a member that is not running. */
export function adviseOnLocalNode(program: string, dir: string, id: string): string {
  const format = (args: string) => `\`${program} cluster ${args} --dir ${quoteShellArg(dir)}\``;
  const replace = `replace it with ${format(`replace ${id} --gone`)}`;
  return hasSettings(dir, id)
    ? `restart it with ${format(`start ${id}`)}, or if it is lost for good, ${replace}`
    : `its ${SETTINGS_NAME} is missing, so ${replace}`;
}
