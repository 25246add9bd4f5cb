// A file system wrapper that tolerates a failing disk. Unreadable data counts as damage, and only
// the affected pages are lost. A disk that is mounted read-only needs no lock, since it cannot be
// written.

import type { File, FolderLock } from "../storage/filesystem.ts";
import { ReadOnlyFileSystem } from "./read-only-files.ts";

const PAGE_BYTES = 4096;
/**
 * The filler for unreadable pages. Zeros could be mistaken for a torn tail after a power failure.
 */
const UNREADABLE_FILLER = 0xff;

/** Its files return filler bytes for pages that fail with EIO. */
export class TolerantFileSystem extends ReadOnlyFileSystem {
  override lockSync(dir: string): FolderLock {
    try {
      return super.lockSync(dir);
    } catch (error) {
      const { code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
      if (code !== "EROFS") throw error;
      return { release: () => {} };
    }
  }

  protected override readRange(
    file: File,
    buffer: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): number {
    try {
      return file.readSync(buffer, offset, length, position);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EIO") throw error;
      for (let done = 0; done < length;) {
        const inPage = PAGE_BYTES - ((position + done) % PAGE_BYTES);
        const count = Math.min(length - done, inPage);
        if (!tryRead(file, buffer, offset + done, count, position + done)) {
          buffer.fill(UNREADABLE_FILLER, offset + done, offset + done + count);
        }
        done += count;
      }
      return length;
    }
  }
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
