// A store's folder holds everything that must be lost together: the data, the epochs of its writes,
// the index, and the marker files. A corrupt store stays in its folder for inspection, and its
// replacement gets a new folder.
//
//   keyspaces/data      the first store
//   keyspaces/data~2    its replacement; the store with the highest number is the current one
//     data/ epochs/ index/
//     WHOLE             the completeness marker: the store has all its data (completeness.ts)
//     SERVED            the store has been complete at some point
//     REBUILD           the progress of a rebuild (rebuild-progress.ts)
//
// A store that is set aside gets a note file: DAMAGED if it is corrupt, or OUTDATED if other nodes
// have taken over its keys, in which case it must never be read again.
//
// Invariants:
//  I1. Only the store with the highest number may have the completeness marker.
//  I2. The OUTDATED note is durable before another store becomes the current one.
//  I3. REBUILD is removed whenever the completeness marker is written or removed.

import path from "node:path";
import { ignoreIoErrors, ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import {
  isEmptyFolder,
  makeFolder,
  readReplaced,
  replaceFile,
} from "../../engines/storage/folder.ts";

/**
 * These file names and texts are part of the on-disk format. The first text says that the replica
 * is complete, and without the marker copies data from other replicas. The second says that the
 * replica has been complete at some point.
 */
const DATA = "data";
const COMPLETE_MARKER = "WHOLE";
const COMPLETE_MARKER_TEXT =
  "This replica has all that it should. Without this file it asks the others.\n";
const SERVED_MARKER = "SERVED";
const SERVED_MARKER_TEXT = "This replica had all that it should once, whether it has now or not.\n";
const PROGRESS_FILE = "REBUILD";
const DAMAGED = "DAMAGED";
const OUTDATED = "OUTDATED";
const SPACE_PROBE_BYTES = 64 * 1024;

export class StoreFolder {
  readonly #files: FileSystem;
  readonly #firstDir: string;
  #number: number;

  /** @param first the folder of the first store, which may not exist yet. Throws EngineError. */
  constructor(files: FileSystem, first: string) {
    this.#files = files;
    this.#firstDir = first;
    this.#number = this.#findHighestNumber();
  }

  /** The folder of the current store. */
  get dir(): string {
    return this.#getStoreDir(this.#number);
  }

  get dataDir(): string {
    return path.join(this.dir, DATA);
  }

  /** Whether this store replaces an earlier one that was set aside. */
  get isSuccessor(): boolean {
    return this.#number > 1;
  }

  /**
   * Whether the store has the completeness marker and a non-empty data folder. Throws EngineError.
   */
  isMarkedComplete(): boolean {
    try {
      const hasMarker = readReplaced(this.#files, this.dir, COMPLETE_MARKER) !== undefined;
      return hasMarker && !isEmptyFolder(this.#files, this.dataDir);
    } catch (error) {
      throw ioError(error, "cannot read the completeness marker of a replica", this.dir);
    }
  }

  /** Returns the saved progress of a rebuild, unless the data is gone. Throws EngineError. */
  readProgress(): Uint8Array | undefined {
    try {
      const saved = readReplaced(this.#files, this.dir, PROGRESS_FILE);
      return saved && !isEmptyFolder(this.#files, this.dataDir) ? saved : undefined;
    } catch (error) {
      throw ioError(error, "cannot read the progress of a rebuild", this.dir);
    }
  }

  /**
   * Saves the progress of a rebuild; the copied data must already be durable. An I/O error is
   * ignored, because it only causes work to be repeated after a restart.
   */
  writeProgress(progress: Uint8Array): void {
    ignoreIoErrors(() => replaceFile(this.#files, this.dir, PROGRESS_FILE, progress));
  }

  #removeProgress(): void {
    const file = path.join(this.dir, PROGRESS_FILE);
    if (this.#files.existsSync(file)) this.#files.removeSync(file);
  }

  /** Whether this store or an earlier one ever had the completeness marker. */
  get hasHistory(): boolean {
    return this.#number > 1 || this.#hasServed(this.dir);
  }

  /**
   * Returns the data folders of the corrupt stores that may hold data that no later store received.
   * The list starts with the newest store and goes back to the last one that was complete.
   */
  listSalvageableDirs(): string[] {
    const found: string[] = [];
    let dir = this.dir;
    for (let number = this.#number - 1; number > 0 && !this.#hasServed(dir); number--) {
      dir = this.#getStoreDir(number);
      if (this.#files.existsSync(path.join(dir, OUTDATED))) break;
      found.push(path.join(dir, DATA));
    }
    return found;
  }

  #hasServed(dir: string): boolean {
    return this.#files.existsSync(path.join(dir, SERVED_MARKER));
  }

  /** Durably writes the completeness marker. Throws EngineError. */
  markComplete(): void {
    const encoder = new TextEncoder();
    try {
      makeFolder(this.#files, this.dir);
      this.#removeProgress();
      if (!this.#hasServed(this.dir)) {
        replaceFile(this.#files, this.dir, SERVED_MARKER, encoder.encode(SERVED_MARKER_TEXT));
      }
      replaceFile(this.#files, this.dir, COMPLETE_MARKER, encoder.encode(COMPLETE_MARKER_TEXT));
    } catch (error) {
      throw ioError(error, "cannot mark a replica as complete", this.dir);
    }
  }

  /** Durably removes the completeness marker and the rebuild progress. Throws EngineError. */
  markIncomplete(): void {
    const files = this.#files;
    try {
      if (!files.existsSync(this.dir)) return;
      this.#removeProgress();
      files.removeSync(path.join(this.dir, COMPLETE_MARKER));
      files.syncDirSync(this.dir);
    } catch (error) {
      throw ioError(error, "cannot remove the completeness marker of a replica", this.dir);
    }
  }

  /**
   * Returns whether the disk has free space, without which a closed store could not be reopened.
   */
  hasFreeSpace(): boolean {
    const probe = path.join(this.dir, "ROOM.tmp");
    try {
      const file = this.#files.openSync(probe, "write");
      try {
        file.writeSync(new Uint8Array(SPACE_PROBE_BYTES), 0, SPACE_PROBE_BYTES, 0);
      } finally {
        file.closeSync();
        this.#files.removeSync(probe);
      }
      return true;
    } catch (error) {
      ioError(error, "cannot check for free disk space", probe);
      return false;
    }
  }

  /**
   * Sets the current store aside, returns its folder, and switches to a new, empty store. The old
   * store must be closed. If `isDamaged`, its readable records may still be salvaged. If this
   * throws an EngineError, only the completeness marker and the note file have changed.
   */
  setAside({ message }: Error, isDamaged: boolean): string {
    const oldDir = this.dir;
    this.markIncomplete();
    const next = this.#getStoreDir(this.#number + 1);
    const note = new TextEncoder().encode(`This store was set aside: ${message}\n`);
    try {
      if (!isDamaged) replaceFile(this.#files, oldDir, OUTDATED, note);
      makeFolder(this.#files, next);
    } catch (error) {
      throw ioError(error, "cannot set a store aside", oldDir);
    }
    this.#number++;
    if (isDamaged) ignoreIoErrors(() => replaceFile(this.#files, oldDir, DAMAGED, note));
    return oldDir;
  }

  #getStoreDir(number: number): string {
    return number === 1 ? this.#firstDir : `${this.#firstDir}~${number}`;
  }

  #findHighestNumber(): number {
    const prefix = `${path.basename(this.#firstDir)}~`;
    let highest = 1;
    try {
      for (const name of this.#files.listSync(path.dirname(this.#firstDir))) {
        const number = name.startsWith(prefix) ? Number(name.slice(prefix.length)) : 0;
        if (Number.isSafeInteger(number)) highest = Math.max(highest, number);
      }
    } catch (error) {
      throw ioError(error, "cannot list the stores of a node", this.#firstDir);
    }
    return highest;
  }
}
