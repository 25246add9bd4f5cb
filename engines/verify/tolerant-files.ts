// A file system wrapper that tolerates a failing disk. Unreadable data counts as damage, and only
// the affected pages are lost. A disk that is mounted read-only needs no lock, since it cannot be
// written.

import { openCached } from "../storage/file-cache.ts";
import type { File, FileSystem, FolderLock } from "../storage/filesystem.ts";

const PAGE_BYTES = 4096;
/**
 * The filler for unreadable pages. Zeros could be mistaken for a torn tail after a power failure.
 */
const UNREADABLE_FILLER = 0xff;

/**
 * Wraps `base` so that files opened for reading return filler bytes for pages that fail with EIO.
 */
export function createTolerantFileSystem(base: FileSystem): FileSystem {
  const openSync: FileSystem["openSync"] = (filePath, mode) => {
    if (mode !== "read") return base.openSync(filePath, mode);
    return createTolerantFile(openCached(base, filePath, mode));
  };
  return {
    openSync,
    listSync: (dir) => base.listSync(dir),
    existsSync: (filePath) => base.existsSync(filePath),
    makeDirSync: (dir) => base.makeDirSync(dir),
    renameSync: (from, to) => base.renameSync(from, to),
    removeSync: (filePath) => base.removeSync(filePath),
    syncDirSync: (dir) => base.syncDirSync(dir),
    readFileSync: (filePath) => base.readFileSync(filePath),
    lockSync: (dir) => lockUnlessReadOnly(base, dir),
  };
}

function lockUnlessReadOnly(base: FileSystem, dir: string): FolderLock {
  try {
    return base.lockSync(dir);
  } catch (error) {
    const { code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    if (code !== "EROFS") throw error;
    return { release: () => {} };
  }
}

function createTolerantFile(file: File): File {
  const readSync: File["readSync"] = (buffer, offset, length, position) => {
    try {
      return file.readSync(buffer, offset, length, position);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EIO") throw error;
      const availableBytes = Math.max(0, Math.min(length, file.sizeSync() - position));
      for (let done = 0; done < availableBytes;) {
        const inPage = PAGE_BYTES - ((position + done) % PAGE_BYTES);
        const count = Math.min(availableBytes - done, inPage);
        if (!tryRead(file, buffer, offset + done, count, position + done)) {
          buffer.fill(UNREADABLE_FILLER, offset + done, offset + done + count);
        }
        done += count;
      }
      return availableBytes;
    }
  };
  return {
    path: file.path,
    readSync,
    read: async (...range) => readSync(...range),
    writeSync: (...range) => file.writeSync(...range),
    syncSync: () => file.syncSync(),
    sync: () => file.sync(),
    truncateSync: (sizeBytes) => file.truncateSync(sizeBytes),
    sizeSync: () => file.sizeSync(),
    closeSync: () => file.closeSync(),
  };
}

function tryRead(
  file: File,
  buffer: Uint8Array,
  offset: number,
  length: number,
  position: number,
): boolean {
  try {
    return file.readSync(buffer, offset, length, position) === length;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EIO") throw error;
    return false;
  }
}
