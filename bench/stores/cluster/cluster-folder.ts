// Inspects the folder of a cluster before it is opened, so that errors can suggest the right flags.

import fs from "node:fs";
import path from "node:path";
import { MARKER_NAME, readIdentity } from "../../../engines/storage/folder.ts";
import { quoteShellArg } from "../../../reports/format.ts";
import { UsageError } from "../../system/usage.ts";
import { formatClusterFlags, type MarkedCluster, parseClusterMark } from "./cluster-mark.ts";
import { type MeasuredCluster, sumCentreCounts } from "./measured-cluster.ts";

/**
 * Reads the marker file that names the owner of a folder. Returns undefined for a new folder or a
 * corrupt marker; opening the store reports the details.
 */
export function readFolderMarker(dir: string): string | undefined {
  const file = path.join(dir, MARKER_NAME);
  return fs.existsSync(file) ? readIdentity(fs.readFileSync(file))?.engine : undefined;
}

export interface RequestedStore {
  /** The command by which the user calls this program. */
  readonly program: string;
  readonly dir: string;
  /**
   * The engine's name as the user specified it. `engine` is the name that the engine itself
   * reports.
   */
  readonly asked: string;
  readonly engine: string;
  /** Undefined for an engine without a cluster. */
  readonly cluster: MeasuredCluster | undefined;
  /** Whether the store must have been loaded before. */
  readonly mustExist: boolean;
}

/**
 * Throws UsageError when the folder belongs to a cluster but another store is requested, or to an
 * engine but a cluster is requested, or when a cluster must exist and does not.
 */
export function checkClusterFolder(store: RequestedStore): void {
  const { program, dir, asked, engine, cluster, mustExist } = store;
  const marker = readFolderMarker(dir);
  const existing = marker === undefined ? undefined : parseClusterMark(marker);
  const formatFlags = (marked: MarkedCluster): string => {
    const isRequestedEngine = marked.engine === engine;
    return formatClusterFlags({ ...marked, engine: isRequestedEngine ? asked : marked.engine });
  };
  if (cluster === undefined) {
    if (existing === undefined) return;
    throw new UsageError(
      `${dir} contains a cluster, not a single engine: use ${formatFlags(existing)}`,
    );
  }
  const { conflicts } = cluster;
  const counts = { nodes: sumCentreCounts(cluster.nodes), n: sumCentreCounts(cluster.replicas) };
  const requested: MarkedCluster = { engine, ...counts, conflicts };
  if (marker === undefined) {
    if (!mustExist || !isEmpty(dir)) return;
    const load = `${program} ycsb load ${formatFlags(requested)} --dir ${quoteShellArg(dir)}`;
    throw new UsageError(`${dir} contains no cluster: load it first with ${load}`);
  }
  if (existing === undefined) {
    const what = `${dir} contains data of engine ${marker}, not a cluster`;
    throw new UsageError(`${what}: remove --nodes, or choose another folder`);
  }
  if (formatFlags(existing) === formatFlags(requested)) return;
  const what = `${dir} contains a cluster that does not match ${formatFlags(requested)}`;
  throw new UsageError(`${what}: use ${formatFlags(existing)}, or choose another folder`);
}

/** Whether the folder is empty or does not exist. */
export function isEmpty(dir: string): boolean {
  return !fs.existsSync(dir) || fs.readdirSync(dir).length === 0;
}
