// A store's folder holds everything that must be lost together: the data, the epochs of its writes,
// the index, and the marker files. A corrupt store stays in its folder for inspection, and its
// replacement gets a new folder.
//
//   keyspaces/data      the first store
//   keyspaces/data~2    its replacement; the store with the highest number is the current one
//     data/ epochs/ index/ identity/
//     STAMP.0 STAMP.1   the stamps that the store has had (rollback/stamp-history.ts)
//     RESTORED          the store has not been opened since a restore of the cluster
//     RESTORED_ALONE    nor since a restore of only this node
//     ACCEPTED          nor since its rollback was accepted, because it has no other replica
//     WHOLE             the completeness marker: the store has all its data (completeness.ts)
//     SERVED            the store has been complete at some point
//     REBUILD           the progress of a rebuild (rebuild/progress.ts)
//
// A store that is set aside gets a note file: DAMAGED if it is corrupt, ROLLED_BACK if it has gone
// back in time, or OUTDATED if other nodes have taken over its keys or a snapshot has replaced it,
// in which case it must never be read again. LATER_RUNS lists the runs of a rolled-back store whose
// writes its replacement has yet to take over.
//
// Invariants:
//  I1. Only the store with the highest number may have the completeness marker.
//  I2. Every note but DAMAGED is durable before another store becomes the current one.
//  I3. REBUILD is removed whenever the completeness marker is written or removed.

import path from "node:path";
import { ignoreIoErrors, ioError } from "../../engines/errors.ts";
import { measureFiles } from "../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import {
  isEmptyFolder,
  makeFolder,
  readReplaced,
  replaceFile,
} from "../../engines/storage/folder.ts";
import { ClusterError } from "../errors.ts";
import { RollbackError } from "../rollback/stamp.ts";
import { STAMP_FILE } from "../rollback/stamp-history.ts";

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
const ROLLED_BACK = "ROLLED_BACK";
const LATER_RUNS = "LATER_RUNS";
const NOTES = [DAMAGED, OUTDATED, ROLLED_BACK];
/** The files that mark a restored store, by the extent of the restore. */
export const RESTORE_MARKS = { alone: "RESTORED_ALONE", cluster: "RESTORED" } as const;
export type RestoreExtent = keyof typeof RESTORE_MARKS;
const MARKS = { ...RESTORE_MARKS, accepted: "ACCEPTED" } as const;
/** The voter file (consensus/voter-eligibility.ts), from the folder of its store. */
export const VOTER_PATH = path.join("identity", "VOTER");
const KNOWN_NAMES: ReadonlySet<string> = new Set([
  ...[DATA, "epochs", "index", "identity", "lost+found", `${STAMP_FILE}.0`, `${STAMP_FILE}.1`],
  ...[COMPLETE_MARKER, SERVED_MARKER, PROGRESS_FILE, LATER_RUNS, ...Object.values(MARKS)],
]);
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

  /** The folder of the store that would replace the current one. */
  get nextDir(): string {
    return this.#getStoreDir(this.#number + 1);
  }

  /**
   * Throws ClusterError CLUSTER_SETTINGS if a store has files that no node writes there. They are
   * most likely data that was copied to the wrong place, and that the node would seem to lack.
   */
  checkNames(): void {
    for (let number = 1; number <= this.#number; number++) {
      const dir = this.#getStoreDir(number);
      const names = this.#inspect(() => this.#files.listSync(dir));
      const stray = names.filter((name) => !KNOWN_NAMES.has(name) && !/^\.|\.tmp$/.test(name));
      if (stray.length === 0 || stray.some((name) => NOTES.includes(name))) continue;
      const listed = stray.slice(0, 3).join(", ") + (stray.length > 3 ? " and more" : "");
      throw new ClusterError(
        "CLUSTER_SETTINGS",
        `${dir} has files that the node would ignore (${listed}): move them away, and use ` +
          "`ringbench cluster restore` to restore a snapshot",
      );
    }
  }

  /** Throws EngineError, as do the following methods. */
  hasData(): boolean {
    return this.#inspect(() => !isEmptyFolder(this.#files, this.dataDir));
  }

  hasVoterFile(): boolean {
    return this.#has(this.dir, VOTER_PATH);
  }

  /** Returns the names and sizes of the engine's files, which reveal an exchange of the data. */
  describeData(): string {
    return Object.entries(this.#inspect(() => measureFiles(this.#files, this.dataDir))).join();
  }

  readRestoreMark(): keyof typeof MARKS | undefined {
    const marks = ["accepted", "alone", "cluster"] as const;
    return marks.find((mark) => this.#has(this.dir, MARKS[mark]));
  }

  /** Returns the id that a restore of the cluster gave this store. All its copies have the same. */
  readRestoredId(): number {
    const bytes = this.#inspect(() => readReplaced(this.#files, this.dir, MARKS.cluster));
    return Number(new TextDecoder().decode(bytes)) || 1;
  }

  /** Accepts a store that has gone back in time as the current one, because nothing is newer. */
  acceptRollback(): void {
    this.#inspect(() => replaceFile(this.#files, this.dir, MARKS.accepted, new Uint8Array()));
  }

  removeRestoreMarks(): void {
    for (const name of Object.values(MARKS)) this.#remove(this.dir, name);
  }

  /** Whether the store with this data folder was set aside after a rollback. */
  isRolledBack(dataDir: string): boolean {
    return this.#has(path.dirname(dataDir), ROLLED_BACK);
  }

  /** Whether the current store replaces one that was set aside after a rollback. */
  followsRollback(): boolean {
    return this.isSuccessor && this.#has(this.#getStoreDir(this.#number - 1), ROLLED_BACK);
  }

  /** Returns the runs whose writes have yet to be taken from the store with this data folder. */
  readLaterRuns(dataDir: string): number[] {
    const bytes = this.#inspect(() => readReplaced(this.#files, path.dirname(dataDir), LATER_RUNS));
    return new TextDecoder().decode(bytes).match(/\d+/g)?.map(Number) ?? [];
  }

  removeLaterRuns(dataDir: string): void {
    this.#remove(path.dirname(dataDir), LATER_RUNS);
  }

  #has(dir: string, name: string): boolean {
    return this.#inspect(() => this.#files.existsSync(path.join(dir, name)));
  }

  #remove(dir: string, name: string): void {
    this.#inspect(() => {
      this.#files.removeSync(path.join(dir, name));
      this.#files.syncDirSync(dir);
    });
  }

  #inspect<T>(run: () => T, problem = "cannot use the folder of a store"): T {
    try {
      return run();
    } catch (error) {
      throw ioError(error, problem, this.dir);
    }
  }

  /** Whether this store replaces an earlier one that was set aside. */
  get isSuccessor(): boolean {
    return this.#number > 1;
  }

  /**
   * Whether the store has the completeness marker and a non-empty data folder. Throws EngineError.
   */
  isMarkedComplete(): boolean {
    return this.#inspect(() => {
      const hasMarker = readReplaced(this.#files, this.dir, COMPLETE_MARKER) !== undefined;
      return hasMarker && !isEmptyFolder(this.#files, this.dataDir);
    }, "cannot read the completeness marker of a replica");
  }

  /** Returns the saved progress of a rebuild, unless the data is gone. Throws EngineError. */
  readProgress(): Uint8Array | undefined {
    return this.#inspect(() => {
      const saved = readReplaced(this.#files, this.dir, PROGRESS_FILE);
      return saved && !isEmptyFolder(this.#files, this.dataDir) ? saved : undefined;
    }, "cannot read the progress of a rebuild");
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
    this.#inspect(() => {
      makeFolder(this.#files, this.dir);
      this.#removeProgress();
      if (!this.#hasServed(this.dir)) {
        replaceFile(this.#files, this.dir, SERVED_MARKER, encoder.encode(SERVED_MARKER_TEXT));
      }
      replaceFile(this.#files, this.dir, COMPLETE_MARKER, encoder.encode(COMPLETE_MARKER_TEXT));
    }, "cannot mark a replica as complete");
  }

  /** Durably removes the completeness marker and the rebuild progress. Throws EngineError. */
  markIncomplete(): void {
    const files = this.#files;
    this.#inspect(() => {
      if (!files.existsSync(this.dir)) return;
      this.#removeProgress();
      files.removeSync(path.join(this.dir, COMPLETE_MARKER));
      files.syncDirSync(this.dir);
    }, "cannot remove the completeness marker of a replica");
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
  setAside(reason: Error, isDamaged: boolean): string {
    const oldDir = this.dir;
    this.markIncomplete();
    const note = encodeNote(reason.message);
    try {
      if (reason instanceof RollbackError) {
        const runs = new TextEncoder().encode(reason.laterRuns.join("\n"));
        if (runs.length > 0) replaceFile(this.#files, oldDir, LATER_RUNS, runs);
        replaceFile(this.#files, oldDir, ROLLED_BACK, note);
        // An operator may have removed its replacement, to undo a restore.
        if (this.#has(oldDir, OUTDATED)) this.#remove(oldDir, OUTDATED);
      } else if (!isDamaged) this.markOutdated(reason.message);
      makeFolder(this.#files, this.nextDir);
    } catch (error) {
      throw ioError(error, "cannot set a store aside", oldDir);
    }
    this.#number++;
    if (isDamaged) ignoreIoErrors(() => replaceFile(this.#files, oldDir, DAMAGED, note));
    return oldDir;
  }

  /** Notes that the current store must not be read once it has been replaced. */
  markOutdated(reason: string): void {
    this.#inspect(() => replaceFile(this.#files, this.dir, OUTDATED, encodeNote(reason)));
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

function encodeNote(reason: string): Uint8Array {
  return new TextEncoder().encode(`This store was set aside: ${reason}\n`);
}
