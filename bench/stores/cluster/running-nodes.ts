// Finds out from which folders the nodes on this machine run. A copy of a cluster's folder has the
// names and addresses of the original, so a response at an address does not show that. The command
// lines of the processes do, in every release, and without a certificate or a token.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { ClusterError } from "../../../cluster/errors.ts";
import { quoteShellArg } from "../../../reports/format.ts";
import { type FolderNode, findFolderNode, resolveLinks } from "./node-settings.ts";
import { findNodePid, readNodeList, readSharedSettings } from "./process-cluster.ts";

/** Returns those of the nodes that run from the folder, even if they were started by hand. */
export function selectRunningNodes<Node extends { readonly id: string }>(
  dir: string,
  nodes: readonly Node[],
): Node[] {
  let processes: readonly FolderNode[] | undefined;
  const realDir = resolveLinks(dir);
  return nodes.filter(({ id }) => {
    if (findNodePid(dir, id) !== undefined) return true;
    processes ??= listNodeProcesses();
    return processes.some((node) => node.dir === realDir && node.id === id);
  });
}

/** Returns another folder of the same cluster, if it shares addresses and has a running node. */
export function findRunningTwin(dir: string): string | undefined {
  const others = new Set(listNodeProcesses().map((node) => node.dir));
  others.delete(resolveLinks(dir));
  return [...others].find((other) => {
    try {
      const addresses = readNodeList(dir).map(({ address }) => address);
      if (!readNodeList(other).some(({ address }) => addresses.includes(address))) return false;
      return readSharedSettings(other).cluster === readSharedSettings(dir).cluster;
    } catch {
      // The folder is damaged, is being removed, or belongs to another user.
      return false;
    }
  });
}

/**
 * Throws ClusterError CLUSTER_SETTINGS if a node of this folder would exchange data with those of
 * another, which would take it for their own member.
 */
export function checkNoTwinRuns(program: string, dir: string): void {
  const twin = findRunningTwin(dir);
  if (twin === undefined) return;
  const problem = `${dir} has the name and addresses of the cluster that runs in ${twin}`;
  const down = `\`${program} cluster down --dir ${quoteShellArg(twin)}\``;
  const move = `\`${program} cluster up --dir ${quoteShellArg(dir)} --port PORT\``;
  const advice = `stop that one with ${down}, or move this one to free ports with ${move}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: ${advice}`);
}

function listNodeProcesses(): FolderNode[] {
  const files = fs.existsSync("/proc/self/cmdline") ? listConfigsInProc() : listConfigsWithPs();
  return files.flatMap((file) => findFolderNode(file) ?? []);
}

function listConfigsInProc(): string[] {
  const pids = fs.readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      const command = fs.readFileSync(`/proc/${pid}/cmdline`, "utf8");
      const file = /\0node\0(?:--[\w-]+\0)*--config[\0=]([^\0]+)/.exec(command)?.[1];
      if (file === undefined) return [];
      return path.isAbsolute(file) ? file : path.join(fs.readlinkSync(`/proc/${pid}/cwd`), file);
    } catch {
      // The process has exited, or belongs to another user.
      return [];
    }
  });
}

/** `ps` shows neither working directories nor where an argument ends, so it finds fewer nodes. */
function listConfigsWithPs(): string[] {
  const { stdout } = spawnSync("ps", ["-A", "-ww", "-o", "args="], { encoding: "utf8" });
  const matches = (stdout ?? "").matchAll(/ node (?:--\S+ )*--config[ =](\/.*\/node\.yaml)/g);
  return [...matches].map((match) => match[1]!);
}
