// A small disk that can fill up and have space freed again, either in memory or as a dedicated
// tmpfs.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";

export interface Disk {
  readonly fileSystem: FileSystem;
  /** The folder in which to create a store. */
  readonly dir: string;
  /** Frees enough space for the pending work of a store. */
  free(): void;
  remove(): void;
}

export function createSmallMemoryDisk(sizeBytes: number): Disk {
  const disk = new MemoryDisk();
  disk.capacityBytes = (sizeBytes / 8) * 6;
  const free = () => {
    disk.capacityBytes += sizeBytes / 8;
  };
  return { fileSystem: disk.mount(), dir: "/store", free, remove: () => {} };
}

/** Mounts a tmpfs. Throws if mounting is not permitted, so check `canMount` first. */
export function mountSmallDisk(sizeBytes: number): Disk {
  let capacityBytes = (sizeBytes / 8) * 6;
  const mountPoint = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-disk-"));
  try {
    const options = ["-t", "tmpfs", "-o", `size=${capacityBytes}`, "tmpfs", mountPoint];
    execFileSync("mount", options, { stdio: "ignore" });
  } catch (error) {
    fs.rmdirSync(mountPoint);
    throw error;
  }
  return {
    fileSystem: nodeFileSystem,
    dir: path.join(mountPoint, "store"),
    free: () => {
      // On a real disk flushes and compactions overlap, and their temporary files can be as large
      // as the store.
      capacityBytes += sizeBytes;
      execFileSync("mount", ["-o", `remount,size=${capacityBytes}`, mountPoint]);
    },
    remove: () => {
      execFileSync("umount", ["-l", mountPoint]);
      fs.rmdirSync(mountPoint);
    },
  };
}
