// Lists, syncs, reads and measures the data files of an engine through the file system.

import fs from "node:fs";
import path from "node:path";
import { loadCLibrary } from "../../engines/storage/c-library.ts";
import { sum } from "../../engines/sum.ts";
import { withDescriptor } from "./files.ts";

/** Lists all files recursively. `dir` may not exist, because the `null` engine has no directory. */
export function listFilesRecursively(dir: string): string[] {
  if (!fs.existsSync(dir)) return [];
  const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((e) => path.join(e.parentPath, e.name));
}

type Sync = (descriptor: number) => void;

/** The C library's fsync on macOS, which writes a file to the drive's cache and no further. */
const weakSync: Sync | undefined =
  process.platform === "darwin"
    ? loadCLibrary({ fsync: { return: "int32", arguments: ["int32"] } })?.fsync
    : undefined;

/**
 * Syncs all files, so that the kernel does not write them back while another engine is measured.
 *
 * On macOS, each sync of Node empties the drive's cache, even for an unchanged file (F_FULLFSYNC
 * in libuv's src/unix/fs.c), which would charge an engine for its number of files. One such sync
 * covers all that fsync has written before (fcntl(2)).
 */
export function syncFiles(dir: string, writeToDrive = weakSync): void {
  const files = listFilesRecursively(dir);
  for (const file of files) syncPath(file, writeToDrive ?? fs.fdatasyncSync);
  if (writeToDrive !== undefined && files.length > 0) syncPath(dir, fs.fdatasyncSync);
}

function syncPath(file: string, sync: Sync): void {
  try {
    withDescriptor(file, sync);
  } catch {
    // A compaction removed the file after it was listed.
  }
}

export interface DiskUsage {
  /** The blocks of all files, as `du` counts them. */
  readonly allocatedBytes: number;
  /** Leaves out the blocks that files have reserved beyond their ends. */
  readonly usedBytes: number;
  /** The blocks of each file. */
  readonly fileBytes: readonly number[];
}

/** The type of ZFS in statfs(2). */
export const ZFS_TYPE = 0x2fc12fc1;

/**
 * Measures a folder while its engine may be running. Neither number of a file is its size: a map is
 * a sparse file with a length far beyond its blocks, and a log has blocks beyond its length.
 *
 * ZFS counts blocks seconds after a write, and compresses them, so there the lengths replace them.
 */
export function measureDiskUsage(dir: string): DiskUsage {
  const files = listFileSizes(dir);
  const fileBytes = files.map(({ allocatedBytes }) => allocatedBytes);
  const usedBytes = sum(files, ({ size, allocatedBytes }) => Math.min(size, allocatedBytes));
  return { allocatedBytes: sum(fileBytes), usedBytes, fileBytes };
}

function listFileSizes(dir: string): { size: number; allocatedBytes: number }[] {
  try {
    const isZfs = fs.statfsSync(dir).type === ZFS_TYPE;
    return fs.readdirSync(dir).flatMap((name) => {
      const file = path.join(dir, name);
      const stats = fs.statSync(file, { throwIfNoEntry: false });
      if (stats === undefined) return [];
      if (stats.isDirectory()) return listFileSizes(file);
      const { size, blocks } = stats;
      return { size, allocatedBytes: isZfs ? findEndOfData(file, size) : 512 * blocks };
    });
  } catch {
    // The engine has no folder, or a compaction has just removed this one.
    return [];
  }
}

const ZEROS = Buffer.alloc(64 * 1024);

/**
 * Returns the length without the zeros at the end, to within 64 KiB, because Badger and fjall
 * create their logs at full length. SEEK_HOLE would make ZFS sync the file during a measurement.
 */
function findEndOfData(file: string, size: number): number {
  const step = ZEROS.length;
  let low = 0;
  let high = size;
  try {
    withDescriptor(file, (descriptor) => {
      // The bisection begins at the end, where most files have data.
      for (let at = size - step; at >= low; at = Math.floor((low + high - step) / 2)) {
        const block = Buffer.alloc(step);
        fs.readSync(descriptor, block, 0, step, at);
        if (block.equals(ZEROS)) high = at;
        else low = at + step;
      }
    });
    return high;
  } catch {
    // A compaction removed the file after it was listed.
    return 0;
  }
}
