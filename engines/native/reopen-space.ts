// The free space that a native store needs in order to open. LevelDB, RocksDB and Pebble write the
// contents of their logs to tables when they open, and fail if those do not fit.

import path from "node:path";
import { ioError } from "../errors.ts";
import type { FileSystem } from "../storage/filesystem.ts";

/** Space for new logs and manifests, and for the first writes. */
const MARGIN_BYTES = 4 * 1024 * 1024;

/** Returns whether the stores in and below the folder could be opened again; true if unknown. */
export function hasSpaceToReopen(files: FileSystem, dir: string): boolean {
  try {
    const logs = files.listTreeSync?.(dir).filter((name) => name.endsWith(".log")) ?? [];
    const sizes = logs.map((name) => files.identifySync?.(path.join(dir, name))?.sizeBytes ?? 0);
    const neededBytes = sizes.reduce((sum, bytes) => sum + bytes, MARGIN_BYTES);
    return (files.measureFreeBytesSync?.(dir) ?? neededBytes) >= neededBytes;
  } catch (error) {
    // This rethrows a failed assertion. Opening the store reports any other error.
    ioError(error, "cannot measure the free disk space", dir);
    return true;
  }
}
