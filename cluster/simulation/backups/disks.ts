// These functions change the files of stopped nodes on simulated disks, as an operator would.

import path from "node:path";
import { listDataFiles, putFile } from "../../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import type { Keyspace } from "../../keyspace.ts";
import { DEFAULT_CLUSTER_NAME } from "../../ownership/ownership.ts";
import { type RestoreExtent, StoreFolder } from "../../repair/store-folder.ts";
import { restoreNodes, type TreeOperations } from "../../snapshot/restore.ts";
import type { SimulatedMachine } from "../world/machine.ts";

export const NODE_DIR = "/node";

export type Files = ReadonlyMap<string, Uint8Array>;

/** Returns the files below a folder, by their paths from it. */
export function readFolder(files: Files, dir: string): Files {
  const inside = [...files].filter(([name]) => name.startsWith(`${dir}/`));
  return new Map(inside.map(([name, bytes]) => [path.relative(dir, name), bytes]));
}

/** Gives a folder of a stopped machine this content, and nothing else. */
export function replaceFolder({ disk }: SimulatedMachine, dir: string, content: Files): void {
  const kept = [...disk.files()].filter(([name]) => !name.startsWith(`${dir}/`));
  const added = [...content].map(([name, bytes]) => [path.join(dir, name), bytes] as const);
  disk.wipe(new Map([...kept, ...added]));
}

/** Returns the folder of the engine that a node with these files uses for the keyspace. */
export function findEngineDir(files: Files, { name }: Keyspace): string {
  const first = path.join(NODE_DIR, "keyspaces", name);
  return new StoreFolder(new MemoryDisk(files).mount(), first).dataDir;
}

interface MachineRestore {
  readonly name: string;
  readonly keyspace: Keyspace;
  readonly extent: RestoreExtent;
  readonly wallMs: number;
}

/** Runs `cluster restore --config` on a stopped machine. */
export function restoreMachine({ id, disk }: SimulatedMachine, options: MachineRestore): void {
  const files = disk.mount();
  restoreNodes({
    ...options,
    files,
    tree: createTreeOperations(files),
    nodes: [{ id, cluster: DEFAULT_CLUSTER_NAME, dir: NODE_DIR, keyspaces: [options.keyspace] }],
    command: "the same command",
    onProgress: () => {},
  });
  // This makes all files durable.
  disk.wipe(disk.files());
}

function createTreeOperations(files: FileSystem): TreeOperations {
  const copy = (source: string, target: string) =>
    putFile(files, target, files.readFileSync(source));
  const removeFolder = (dir: string): void => {
    for (const file of listDataFiles(files, dir)) files.removeSync(file);
  };
  return {
    copy,
    removeFolder,
    renameFolder: (from, to) => {
      // A simulated disk keeps no empty folder, and nodes ignore hidden files.
      putFile(files, path.join(to, ".keep"), new Uint8Array());
      for (const file of listDataFiles(files, from)) {
        copy(file, path.join(to, path.relative(from, file)));
      }
      removeFolder(from);
    },
  };
}
