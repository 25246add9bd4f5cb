// Checks and moves the ports of a stopped cluster in a folder.

import fs from "node:fs";
import path from "node:path";
import { ClusterError } from "../../../../cluster/errors.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { findPortsInUse, requirePortRange } from "../../../faults/free-ports.ts";
import {
  NODE_LIST_NAME,
  parsePort,
  readNodeList,
  SETTINGS_NAME,
} from "../../../stores/cluster/process-cluster.ts";
import { hasSettings } from "./folder.ts";

/** Matches the ports of nodes in the files of a cluster. */
const PORT = /(?<=127\.0\.0\.1:|"port": )\d+/g;

/**
 * Returns all ports of a cluster in the order in which they were assigned: the advertised ports
 * first, then those behind proxies.
 */
function listPorts(dir: string): readonly { readonly id: string; readonly port: number }[] {
  const nodes = readNodeList(dir);
  const behind = nodes.flatMap((node) => (node.behind ? [{ id: node.id, ...node.behind }] : []));
  return [...nodes.map(({ id, address }) => ({ id, port: parsePort(address) })), ...behind];
}

/**
 * Moves a stopped cluster to the consecutive ports starting at `first`. Rejects with ClusterError
 * CLUSTER_SETTINGS if any of them is in use.
 */
export async function movePorts(dir: string, first: number): Promise<void> {
  const old = listPorts(dir);
  const ports = await requirePortRange(first, old.length);
  const moved = new Map(old.map(({ port }, i) => [String(port), ports[i]]));
  const files = readNodeList(dir)
    .filter(({ id }) => hasSettings(dir, id))
    .map(({ id }) => path.join(id, SETTINGS_NAME));
  for (const name of [...files, NODE_LIST_NAME]) {
    const file = path.join(dir, name);
    const text = fs.readFileSync(file, "utf8");
    saveFile(
      file,
      text.replaceAll(PORT, (port) => String(moved.get(port) ?? port)),
    );
  }
}

/** Rejects with ClusterError CLUSTER_SETTINGS if other processes use the ports of the nodes. */
export async function checkPorts(dir: string, ids: readonly string[]): Promise<void> {
  const own = listPorts(dir).filter(({ id }) => ids.includes(id));
  const taken = await findPortsInUse(own.map(({ port }) => port));
  if (taken.length === 0) return;
  const names = own.filter(({ port }) => taken.includes(port));
  const what = names.map(({ id, port }) => `${port} (${id})`).join(", ");
  const advice = "stop the processes that listen on them, or move the nodes with --port";
  throw new ClusterError(
    "CLUSTER_SETTINGS",
    `ports of the cluster in ${dir} are in use: ${what}; ${advice}`,
  );
}
