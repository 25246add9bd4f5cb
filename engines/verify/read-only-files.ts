// The file system through which a closed store is checked or repaired. It reports every read, and
// refuses every change.
//
// Invariants:
//  I1. The base is never written; its folder is locked if it has a lock file.
//  I2. Files and locks are kept until this file system is disposed of, since most files are read
//      more than once.

import path from "node:path";
import { EngineError } from "../errors.ts";
import { openCached } from "../storage/file-cache.ts";
import {
  type File,
  type FileSystem,
  type FolderLock,
  LOCK_NAME,
  type OpenMode,
} from "../storage/filesystem.ts";

/** `file` is absolute, and `length` is the number of bytes that were actually read. */
type ReadListener = (file: string, position: number, length: number) => void;

export class ReadOnlyFileSystem implements FileSystem, Disposable {
  readonly #base: FileSystem;
  readonly #onRead: ReadListener;
  readonly #opened = new Map<string, File>();
  #lock: FolderLock | undefined;
  #hadLockFile = true;
  readonly makeDirSync = refuseChange;
  readonly renameSync = refuseChange;
  readonly removeSync = refuseChange;
  readonly syncDirSync = refuseChange;

  constructor(base: FileSystem, onRead: ReadListener = () => {}) {
    this.#base = base;
    this.#onRead = onRead;
  }

  [Symbol.dispose](): void {
    this.#lock?.release();
    for (const file of this.#opened.values()) file.closeSync();
  }

  openSync(filePath: string, mode: OpenMode): File {
    if (mode !== "read") refuseChange();
    const open = (absolute: string) => openCached(this.#base, absolute, "read");
    const file = this.#opened.getOrInsertComputed(path.resolve(filePath), open);
    const sizeBytes = file.sizeSync();
    return {
      path: filePath,
      readSync: (buffer, offset, length, position) => {
        const count = Math.max(0, Math.min(length, sizeBytes - position));
        if (count === 0) return 0;
        if (this.readRange(file, buffer, offset, count, position) < count) {
          const message = `EIO: the file was truncated while it was being read, '${file.path}'`;
          throw Object.assign(new Error(message), { code: "EIO" });
        }
        this.#onRead(file.path, position, count);
        return count;
      },
      read: async (buffer, offset, length, position) => {
        const count = await file.read(buffer, offset, length, position);
        this.#onRead(file.path, position, count);
        return count;
      },
      sizeSync: () => sizeBytes,
      closeSync: () => {}, // I2
      writeSync: refuseChange,
      truncateSync: refuseChange,
      syncSync: refuseChange,
      sync: refuseChange,
    };
  }

  listSync(dir: string): string[] {
    return this.#base.listSync(dir);
  }

  existsSync(filePath: string): boolean {
    return this.#base.existsSync(filePath);
  }

  readFileSync(filePath: string): Uint8Array {
    const file = this.openSync(filePath, "read");
    const bytes = new Uint8Array(file.sizeSync());
    file.readSync(bytes, 0, bytes.length, 0);
    return bytes;
  }

  bootId(): number {
    return this.#base.bootId?.() ?? 0;
  }

  /** Locks the folder if it has a lock file; otherwise it is not in use (I1). */
  lockSync(dir: string): FolderLock {
    this.#hadLockFile = this.existsSync(path.join(dir, LOCK_NAME));
    if (this.#hadLockFile) this.#lock = this.#base.lockSync(dir);
    return { release: () => {} }; // I2
  }

  /** Throws ENGINE_LOCKED if `lockSync` found nothing to lock, but the store was opened since. */
  checkStillClosed(dir: string): void {
    if (this.#hadLockFile || !this.existsSync(path.join(dir, LOCK_NAME))) return;
    const message = `${dir} was opened while it was being read; close the store and retry`;
    throw new EngineError("ENGINE_LOCKED", message);
  }

  /** Reads a range that is within the file. */
  protected readRange(file: File, ...range: Parameters<File["readSync"]>): number {
    return file.readSync(...range);
  }
}

function refuseChange(): never {
  throw Object.assign(new Error("EROFS: the store is only being read"), { code: "EROFS" });
}
