// A small disk that can fill up and have space freed again, either in memory or as a dedicated
// tmpfs.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";

export interface Disk {
  readonly fileSystem: FileSystem;
  /** The folder in which to create a store. */
  readonly dir: string;
  /** Frees an eighth of the disk's total size. May be called twice. */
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

/** Mounts a tmpfs. Returns undefined if mounting is not permitted. */
export function mountSmallDisk(sizeBytes: number): Disk | undefined {
  const mountPoint = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-disk-"));
  try {
    const options = ["-t", "tmpfs", "-o", `size=${sizeBytes}`, "tmpfs", mountPoint];
    execFileSync("mount", options, { stdio: "ignore" });
  } catch {
    fs.rmdirSync(mountPoint);
    return undefined;
  }
  const ballast = ["one", "two"].map((name) => path.join(mountPoint, name));
  for (const name of ballast) fs.writeFileSync(name, new Uint8Array(sizeBytes / 8));
  return {
    fileSystem: nodeFileSystem,
    dir: path.join(mountPoint, "store"),
    free: () => {
      const name = ballast.pop();
      if (name !== undefined) fs.rmSync(name);
    },
    remove: () => {
      execFileSync("umount", ["-l", mountPoint]);
      fs.rmdirSync(mountPoint);
    },
  };
}
