// Restores a snapshot (cluster/snapshot/restore.ts) on the disk of this machine.

import fs from "node:fs";
import path from "node:path";
import { ClusterError } from "../../../cluster/errors.ts";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { StoreFolder } from "../../../cluster/repair/store-folder.ts";
import type { NodeConfig } from "../../../cluster/server/node-config.ts";
import {
  type RestoreOutcome,
  type RestoreTask,
  restoreNodes,
  type TreeOperations,
} from "../../../cluster/snapshot/restore.ts";
import { EngineError, ioError } from "../../../engines/errors.ts";
import { type FolderLock, syncFile } from "../../../engines/storage/filesystem.ts";
import { makeFolder } from "../../../engines/storage/folder.ts";
import { nodeFileSystem as files, wallClockMs } from "../../../engines/storage/machine.ts";

interface LocalRestore extends Omit<RestoreTask, "files" | "tree" | "wallMs" | "nodes"> {
  readonly nodes: readonly NodeConfig[];
}

const tree: TreeOperations = {
  copy: (source, target) => {
    if (fs.statSync(source).isDirectory()) makeFolder(files, target);
    else copyDurably(source, target);
  },
  renameFolder: (from, to) => fs.renameSync(from, to),
  removeFolder: (dir) => fs.rmSync(dir, { recursive: true, force: true }),
};

export function restoreSnapshot(task: LocalRestore): RestoreOutcome {
  const locks: FolderLock[] = [];
  try {
    for (const node of task.nodes) locks.push(...lockNode(node));
    const nodes = task.nodes.map((it) => ({ ...it, keyspaces: it.keyspaces.map(createKeyspace) }));
    return restoreNodes({ ...task, nodes, files, tree, wallMs: wallClockMs() });
  } catch (error) {
    throw error instanceof ClusterError ? error : ioError(error, `cannot restore ${task.name}`);
  } finally {
    for (const lock of locks) lock.release();
  }
}

/** A running node holds the lock of its hints. */
function lockNode({ id, dir }: NodeConfig): FolderLock[] {
  const { dataDir } = new StoreFolder(files, path.join(dir, "hints"));
  try {
    return fs.existsSync(dataDir) ? [files.lockSync(dataDir)] : [];
  } catch (error) {
    if (!(error instanceof EngineError) || error.code !== "ENGINE_LOCKED") throw error;
    throw new ClusterError("CLUSTER_SETTINGS", `${id} is running: stop it, and then restore it`);
  }
}

function copyDurably(source: string, target: string): void {
  makeFolder(files, path.dirname(target));
  fs.copyFileSync(source, target, fs.constants.COPYFILE_FICLONE);
  // The snapshot may have been made read-only.
  fs.chmodSync(target, fs.statSync(target).mode | 0o600);
  syncFile(files, target);
  files.syncDirSync(path.dirname(target));
}
