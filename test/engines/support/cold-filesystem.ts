// A file system in memory on which a read that must not wait finds nothing in the page cache.

import type { File, OpenMode } from "../../../engines/storage/filesystem.ts";
import { MemoryFileSystem } from "./memory-filesystem.ts";

export class ColdFileSystem extends MemoryFileSystem {
  isCached = (): boolean => false;
  deferredReads = 0;

  override openSync(path: string, mode: OpenMode): File {
    const file = super.openSync(path, mode);
    file.tryReadSync = (buffer, offset, length, position) => {
      if (this.isCached()) return file.readSync(buffer, offset, length, position) === length;
      this.deferredReads++;
      // A short read leaves some bytes behind.
      buffer.fill(0xee, offset, offset + length);
      return false;
    };
    return file;
  }
}
