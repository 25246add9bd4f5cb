// Reads the settings of a cluster from its snapshot, since they may have been lost with its folder.

import path from "node:path";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { MARKER_NAME, readIdentity } from "../../engines/storage/folder.ts";
import type { Keyspace } from "../keyspace.ts";
import { createIntroduction, describeKeyspaceDifference } from "../ownership/admission.ts";
import { listRingNodes } from "../ownership/ownership.ts";
import { decodeOwnerSettings, decodeOwnershipFile } from "../ownership/ownership-file.ts";
import { StoreFolder } from "../repair/store-folder.ts";
import { PLAN_NAME, RING_FILE } from "./manifest.ts";

/** The settings of a keyspace that most clusters choose. */
const SHOWN_SETTINGS = ["replicas", "conflicts", "quorum", "durability"];

interface NewNode {
  readonly id: string;
  readonly dir: string;
  readonly keyspaces: readonly Keyspace[];
}

/** Returns how a node of a new cluster differs from the one that took the snapshot, if it does. */
export function findOtherSettings(
  files: FileSystem,
  snapshotDir: string,
  { id, dir, keyspaces }: NewNode,
): string | undefined {
  for (const { name } of keyspaces) {
    const { dataDir } = new StoreFolder(files, path.join(dir, "keyspaces", name));
    const [own, old] = [dataDir, path.join(snapshotDir, name)].map((it) => readEngine(files, it));
    if (own && old && own !== old) return `${id} has engine ${own}, not ${old}`;
  }
  const bytes = readFile(files, snapshotDir, RING_FILE);
  const old = bytes && decodeOwnerSettings(bytes);
  const own = createIntroduction(id, undefined, keyspaces);
  const difference = old && describeKeyspaceDifference(own.keyspaces, old.keyspaces, "durability");
  return difference && `${id} differs: ${difference}`;
}

/** Says how to create a cluster into which the snapshot can be restored. */
export function adviseOnNewCluster(files: FileSystem, snapshotDir: string): string {
  const bytes = readFile(files, snapshotDir, RING_FILE);
  const ownership = bytes && decodeOwnershipFile(bytes);
  const old = bytes && decodeOwnerSettings(bytes);
  if (!ownership || !old) return "create a new cluster with the nodes and settings of the old one";
  const engine = readEngine(files, path.join(snapshotDir, PLAN_NAME));
  const keyspaces = Object.entries(old.keyspaces).map(([name, settings]) => {
    return `keyspace ${name} (${SHOWN_SETTINGS.map((it) => `${it} ${settings[it]}`).join(", ")})`;
  });
  const nodes = listRingNodes(ownership);
  const last = Math.max(...nodes.map((id) => Number(/^n(\d+)$/.exec(id)?.[1])));
  const flag = Number.isNaN(last) ? "" : ` (--nodes ${last})`;
  const parts = [`at least ${nodes.join(", ")}${flag}`, ...(engine ? [`engine ${engine}`] : [])];
  return `create a new cluster with ${[...parts, ...keyspaces].join(", and ")}`;
}

/** Returns undefined for an engine that writes no marker. */
function readEngine(files: FileSystem, dir: string): string | undefined {
  const marker = readFile(files, dir, MARKER_NAME);
  return marker && readIdentity(marker)?.engine;
}

function readFile(files: FileSystem, dir: string, name: string): Uint8Array | undefined {
  const file = path.join(dir, name);
  return files.existsSync(file) ? files.readFileSync(file) : undefined;
}
