// A checkpoint is a copy of a store in a new folder, which can be opened as a store. A failed copy
// is removed, so that it cannot be mistaken for a store and does not block the next attempt.

import path from "node:path";
import {
  corruption,
  EngineError,
  type EngineErrorCode,
  ignoreIoErrors,
  ioError,
} from "../errors.ts";
import type { File, FileSystem, FolderLock } from "./filesystem.ts";
import { claimFolder, type FolderIdentity } from "./folder.ts";
import { type ManifestEntry, writeManifest } from "./manifest.ts";

const DISK_FAILURES: ReadonlySet<EngineErrorCode> = new Set([
  "ENGINE_NO_SPACE",
  "ENGINE_IO",
  "ENGINE_READ_ONLY",
]);
const COPY_BYTES = 1024 * 1024;

/**
 * Writes a checkpoint to `dir`, which must be absent or empty. `writeFiles` copies the files into
 * it, and returns the manifest entries. On failure, throws EngineError and leaves the folder empty.
 */
export async function writeCheckpoint(
  fileSystem: FileSystem,
  dir: string,
  identity: FolderIdentity,
  writeFiles: () => Promise<readonly ManifestEntry[]>,
): Promise<void> {
  if (fileSystem.listSync(dir).length > 0) {
    const message = `${dir} is not empty; a checkpoint requires a new or empty folder`;
    throw new EngineError("ENGINE_WRONG_FOLDER", message);
  }
  const lock = claimCheckpointFolder(fileSystem, dir, identity);
  let isComplete = false;
  try {
    const entries = await writeFiles();
    fileSystem.syncDirSync(dir);
    writeManifest(fileSystem, dir, entries);
    isComplete = true;
  } catch (error) {
    throw ioError(error, `cannot create a checkpoint in ${dir}`, dir);
  } finally {
    if (!isComplete) removeAll(fileSystem, dir);
    lock.release();
  }
}

function claimCheckpointFolder(
  fileSystem: FileSystem,
  dir: string,
  identity: FolderIdentity,
): FolderLock {
  try {
    return claimFolder(fileSystem, dir, identity, false);
  } catch (error) {
    // These errors imply that no other store owns the folder: it holds at most our marker file.
    if (DISK_FAILURES.has((error as EngineError).code)) removeAll(fileSystem, dir);
    throw error;
  }
}

/** Removes every file of the folder, which was empty before. */
function removeAll(fileSystem: FileSystem, dir: string): void {
  ignoreIoErrors(() => {
    for (const name of fileSystem.listSync(dir)) {
      ignoreIoErrors(() => fileSystem.removeSync(path.join(dir, name)));
    }
  });
}

/** An open file of the store. The checkpoint includes its first `sizeBytes` bytes. */
export interface CheckpointSource extends ManifestEntry {
  readonly sizeBytes: number;
  readonly file: File;
}

/** Copies the files into the checkpoint folder and syncs them. Returns their manifest entries. */
export async function copyFiles(
  fileSystem: FileSystem,
  dir: string,
  sources: readonly CheckpointSource[],
): Promise<ManifestEntry[]> {
  const entries: ManifestEntry[] = [];
  for (const { file, ...entry } of sources) {
    const target = fileSystem.openSync(path.join(dir, entry.name), "create");
    try {
      const buffer = new Uint8Array(COPY_BYTES);
      for (let offset = 0; offset < entry.sizeBytes;) {
        const readBytes = Math.min(COPY_BYTES, entry.sizeBytes - offset);
        const length = await file.read(buffer, 0, readBytes, offset);
        if (length === 0) throw corruption(file.path, offset, "the file is truncated");
        target.writeSync(buffer, 0, length, offset);
        offset += length;
      }
      await target.sync();
    } finally {
      target.closeSync();
    }
    entries.push(entry);
  }
  return entries;
}
