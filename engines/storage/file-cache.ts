// Limits the number of open data files, as LevelDB's table cache does. A cached file stays usable
// until it is closed, but its descriptor may be evicted, and is then reopened on demand. All stores
// of a thread share one cache, since the limit applies to the entire process. Eviction is by the
// second-chance algorithm (CLOCK), so a hit only sets a flag.
//
// A cached file must keep its name until its last read: stores remove a file only when no snapshot,
// cursor, checkpoint or job refers to it, and after they have notified attached threads.
//
// Invariants:
//  I1. A file keeps its descriptor during an asynchronous call, and while appends are expected. The
//      cache exceeds its capacity if all its files are pinned in this way.
//  I2. A file with unsynced writes is synced before it loses its descriptor: without one, the
//      kernel may forget that a write has failed. If that sync fails, so does every later one.
//  I3. Reopening never creates a file, and a closed file is never reopened.
//  I4. Reopening yields the same file or fails. A file from another store can have the same name
//      and valid checksums, so no other check would detect the swap.

import assert from "node:assert";
import path from "node:path";
import { EngineError, ignoreIoErrors } from "../errors.ts";
import type { File, FileSystem } from "./filesystem.ts";

/** The minimum capacity. The file system's limit is only queried once this many files are open. */
const CAPACITY_MIN = 8;

const caches = new WeakMap<FileSystem, FileCache>();

/** Opens a file like `openSync`, but through the cache if the file system limits open files. */
export function openCached(fileSystem: FileSystem, filePath: string, mode: "read" | "write"): File {
  const cache = findCache(fileSystem);
  if (cache === undefined) return fileSystem.openSync(filePath, mode);
  return new CachedFile(cache, cache.open(filePath, mode), mode);
}

/**
 * Moves a writable file with no unsynced writes into the cache. Afterwards, use only the returned
 * file.
 */
export function addToCache(fileSystem: FileSystem, file: File): File {
  const cache = findCache(fileSystem);
  if (cache === undefined) return file;
  cache.freeSlot();
  return new CachedFile(cache, file, "write");
}

function findCache(fileSystem: FileSystem): FileCache | undefined {
  if (fileSystem.cachedFilesMax === undefined) return undefined;
  return caches.getOrInsertComputed(fileSystem, () => new FileCache(fileSystem));
}

function resolvePath(fileSystem: FileSystem, filePath: string): string {
  try {
    return fileSystem.realPathSync?.(filePath) ?? path.resolve(filePath);
  } catch {
    // The file may have been removed or renamed since it was opened. Its descriptor still works.
    return path.resolve(filePath);
  }
}

class FileCache {
  readonly fileSystem: FileSystem;
  /** The files that have a descriptor; the first is the next candidate for eviction. */
  readonly files = new Set<CachedFile>();

  constructor(fileSystem: FileSystem) {
    this.fileSystem = fileSystem;
  }

  open(filePath: string, mode: "read" | "write"): File {
    this.freeSlot();
    try {
      return this.fileSystem.openSync(filePath, mode);
    } catch (error) {
      const { code } = error as { code?: unknown };
      if (code !== "EMFILE" && code !== "ENFILE") throw error;
      // The rest of the program has used up the descriptors.
      this.#shrinkTo(0);
      return this.fileSystem.openSync(filePath, mode);
    }
  }

  freeSlot(): void {
    if (this.files.size < CAPACITY_MIN) return;
    this.#shrinkTo(Math.max(CAPACITY_MIN, this.fileSystem.cachedFilesMax!()) - 1);
  }

  #shrinkTo(size: number): void {
    const { files } = this;
    // The loop also visits re-added files. The first pass clears all flags, so two passes suffice.
    let visitsLeft = 2 * files.size;
    for (const file of files) {
      if (files.size <= size || visitsLeft-- === 0) return;
      files.delete(file);
      if (file.wasUsed || file.isPinned) files.add(file);
      else file.evict();
      file.wasUsed = false;
    }
  }
}

class CachedFile implements File {
  readonly path: string;
  wasUsed = true;
  readonly #canTryRead: boolean;
  readonly #cache: FileCache;
  readonly #mode: "read" | "write";
  /** Stays valid if the process changes its working directory or a symbolic link is retargeted. */
  readonly #realPath: string;
  readonly #identity: string | undefined;
  #file: File | undefined;
  #isClosed = false;
  #runningCalls = 0;
  #expectsAppends = false;
  /** Initially `unknown`, because a killed process may have left unsynced writes. */
  #state: "unknown" | "dirty" | "synced" = "unknown";
  #syncFailure: unknown;

  constructor(cache: FileCache, file: File, mode: "read" | "write") {
    this.path = file.path;
    this.#realPath = resolvePath(cache.fileSystem, file.path);
    this.#identity = file.identitySync?.();
    this.#cache = cache;
    this.#mode = mode;
    this.#file = file;
    this.#canTryRead = file.tryReadSync !== undefined;
    cache.files.add(this);
  }

  /** A field would not do, since `memory` posts objects with their files to other threads. */
  get tryReadSync(): File["tryReadSync"] {
    return this.#canTryRead ? this.#tryRead : undefined;
  }

  get isPinned(): boolean {
    return this.#runningCalls > 0 || this.#expectsAppends;
  }

  get wasWriteMapped(): boolean {
    return this.#file?.wasWriteMapped === true;
  }

  evict(): void {
    assert(!this.isPinned, "I1: a file that is in use must not be evicted from the file cache");
    const file = this.#file!;
    try {
      if (this.#state === "dirty") this.syncSync();
    } catch (error) {
      this.#syncFailure ??= error; // I2.
    }
    this.#file = undefined;
    ignoreIoErrors(() => file.closeSync());
  }

  readSync(buffer: Uint8Array, offset: number, length: number, position: number): number {
    return this.#use().readSync(buffer, offset, length, position);
  }

  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.#runPinned((file) => file.read(buffer, offset, length, position));
  }

  writeSync(buffer: Uint8Array, offset: number, length: number, position: number): void {
    this.#useForWrite().writeSync(buffer, offset, length, position);
  }

  expectAppends(areExpected: boolean, areSynced?: boolean): void {
    // This counts as a write, because it may change the length of the file.
    this.#useForWrite().expectAppends?.(areExpected, areSynced);
    this.#expectsAppends = areExpected;
  }

  truncateSync(sizeBytes: number): void {
    this.#useForWrite().truncateSync(sizeBytes);
  }

  sizeSync(): number {
    return this.#use().sizeSync();
  }

  syncSync(): void {
    if (!this.#needsSync()) return;
    this.#use().syncSync();
    this.#state = "synced";
  }

  async sync(): Promise<void> {
    if (!this.#needsSync()) return;
    try {
      await this.#runPinned((file) => {
        // Set before the sync starts, because the sync does not cover writes made while it runs.
        this.#state = "synced";
        return file.sync();
      });
    } catch (error) {
      this.#state = "dirty";
      throw error;
    }
  }

  closeSync(): void {
    this.#detach()?.closeSync();
  }

  async close(): Promise<void> {
    const file = this.#detach();
    if (file?.close === undefined) file?.closeSync();
    else await file.close();
  }

  /**
   * Skips files that were synced on eviction: a merge syncs many files and must not reopen them
   * all.
   */
  #needsSync(): boolean {
    if (this.#syncFailure !== undefined) throw this.#syncFailure;
    return this.#file !== undefined || this.#state !== "synced" || this.#isClosed;
  }

  #tryRead(buffer: Uint8Array, offset: number, length: number, position: number): boolean {
    return this.#use().tryReadSync!(buffer, offset, length, position);
  }

  async #runPinned<T>(call: (file: File) => Promise<T>): Promise<T> {
    const file = this.#use();
    this.#runningCalls++;
    try {
      return await call(file);
    } finally {
      this.#runningCalls--;
    }
  }

  #use(): File {
    this.wasUsed = true;
    return this.#file ?? this.#reopen();
  }

  #useForWrite(): File {
    const file = this.#use();
    this.#state = "dirty";
    return file;
  }

  #reopen(): File {
    if (this.#isClosed) {
      throw Object.assign(new Error(`EBADF: ${this.path} is closed`), { code: "EBADF" });
    }
    const cache = this.#cache;
    // I3: mode `write` would create a missing file, whereas `read` fails with ENOENT.
    const isWritable = this.#mode === "write" && cache.fileSystem.existsSync(this.#realPath);
    const file = cache.open(this.#realPath, isWritable ? "write" : "read");
    try {
      this.#checkIdentity(file);
    } catch (error) {
      ignoreIoErrors(() => file.closeSync());
      throw error;
    }
    this.#file = file;
    cache.files.add(this);
    return file;
  }

  // This misses a new file that has reused the inode of the old one.
  #checkIdentity(file: File): void {
    if (file.identitySync?.() === this.#identity) return; // I4.
    throw new EngineError(
      "ENGINE_IO",
      `${this.#realPath} was replaced by another file while its store was open; ` +
        "open the store again, and close it before you move or replace its files",
      { file: this.path },
    );
  }

  #detach(): File | undefined {
    const file = this.#file;
    this.#file = undefined;
    this.#isClosed = true;
    this.#cache.files.delete(this);
    return file;
  }
}
