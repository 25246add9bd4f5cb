// Lists, syncs, reads and measures the data files of an engine through the file system.

import fs from "node:fs";
import path from "node:path";

/** Lists all files recursively. `dir` may not exist, because the `null` engine has no directory. */
export function listFilesRecursively(dir: string): string[] {
  if (!fs.existsSync(dir)) return [];
  const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((e) => path.join(e.parentPath, e.name));
}

/**
 * Syncs all files, so that the kernel does not write them back while another engine is measured.
 */
export function syncFiles(dir: string): void {
  for (const file of listFilesRecursively(dir)) {
    try {
      const descriptor = fs.openSync(file, "r");
      fs.fdatasyncSync(descriptor);
      fs.closeSync(descriptor);
    } catch {
      // A compaction removed the file after it was listed.
    }
  }
}

const READ_BYTES = 256 * 1024;

/** Reads all files, so that they are in the page cache. */
export function readIntoPageCache(dir: string): void {
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (const file of listFilesRecursively(dir)) {
    try {
      const descriptor = fs.openSync(file, "r");
      try {
        // An lmdb map is a sparse file, whose length may be far beyond its data.
        const allocatedBytes = fs.fstatSync(descriptor).blocks * 512;
        for (let at = 0; at < allocatedBytes; at += READ_BYTES)
          fs.readSync(descriptor, buffer, 0, READ_BYTES, at);
      } finally {
        fs.closeSync(descriptor);
      }
    } catch {
      // The engine reports a file that it cannot read itself.
    }
  }
}

/** Counts allocated blocks: an lmdb map is a sparse file, so its length overstates its size. */
export function listAllocatedBytes(dir: string): number[] {
  return listFilesRecursively(dir).map((file) => {
    return (fs.statSync(file, { throwIfNoEntry: false })?.blocks ?? 0) * 512;
  });
}

export function measureDiskUsage(dir: string): number {
  return listAllocatedBytes(dir).reduce((sum, bytes) => sum + bytes, 0);
}
