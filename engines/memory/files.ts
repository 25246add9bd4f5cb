// Manages the files of a memory store: their names, their order in the manifest, and the numbers
// that identify them in the index.
//
// Invariants:
//  I1. The open log is the last file in the list, and the only file that is written to.
//  I2. The list changes only after the manifest has been written.
//  I3. A file keeps its number until nothing refers to it; then the number is reused.
//  I4. A retired file is not in the manifest; only read snapshots (`Engine.snapshot`) refer to
//      it.

import assert from "node:assert";
import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { ioError } from "../errors.ts";
import { addToCache, openCached } from "../storage/file-cache.ts";
import { type File, yieldThroughFile } from "../storage/filesystem.ts";
import { createLogFile, formatLogName, LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import { writeManifest } from "../storage/manifest.ts";

/** The index stores offsets of records in 32-bit words, in units of 4 bytes. */
export const OFFSET_UNIT_BYTES = 4;

export interface StoreFile {
  /**
   * A small number, starting at 1, that identifies the file in the index while the store is open.
   */
  readonly number: number;
  /** The persistent id, used in the file name, the header, and every record's checksum seed. */
  readonly id: number;
  readonly name: string;
  readonly file: File;
  /** The size of the file; may be outdated for the open log. */
  sizeBytes: number;
}

/** A snapshot file that has been written, synced and closed, but is not yet in the manifest. */
export interface SnapshotFile {
  readonly id: number;
  readonly name: string;
  readonly sizeBytes: number;
}

const FILE_NAME_PATTERN = /^(\d{6,9})\.(snap|log)$/;

export function formatSnapshotName(id: number): string {
  return `${String(id).padStart(6, "0")}.snap`;
}

export function isLogName(name: string): boolean {
  return name.endsWith(".log");
}

/** Returns the id in the name of a log or a snapshot file, or 0 for other names. */
export function parseStoreFileId(name: string): number {
  return Number(FILE_NAME_PATTERN.exec(name)?.[1] ?? 0);
}

// The files of the store in the order of its manifest: snapshot files, then logs.

export class FileList {
  readonly #options: EngineOptions;
  readonly #table: FileTable;
  readonly #writer: LogWriter;
  #files: readonly StoreFile[];
  #lastId: number;
  /** The size of all logs except the open one. */
  #sealedLogBytes = 0;

  /** `found` lists the recovered files in manifest order. Call `begin` before any other method. */
  constructor(
    options: EngineOptions,
    table: FileTable,
    writer: LogWriter,
    found: readonly StoreFile[],
  ) {
    this.#options = options;
    this.#table = table;
    this.#writer = writer;
    this.#files = found;
    this.#lastId = Math.max(0, ...found.map((file) => file.id));
  }

  get count(): number {
    return this.#files.length;
  }

  /** The log that is written to. */
  get open(): StoreFile {
    return this.#files.at(-1)!;
  }

  /** The size of all logs, including the open one. */
  get logBytes(): number {
    return this.#sealedLogBytes + this.#writer.endOffset;
  }

  get diskBytes(): number {
    return this.#files.reduce((sum, file) => sum + this.#getSize(file), 0);
  }

  /** Returns copies of the file entries with their current sizes. */
  view(): StoreFile[] {
    return this.#files.map((file) => ({ ...file, sizeBytes: this.#getSize(file) }));
  }

  nextId(): number {
    return ++this.#lastId;
  }

  /** Continues the last log if `resumes`, else starts a new one. Throws EngineError. */
  begin(resumes: boolean): void {
    const last = this.#files.at(-1);
    if (!resumes || last === undefined) {
      this.startLog();
      return;
    }
    this.#writer.switchTo(last.id, last.file, last.sizeBytes);
    this.#writeManifest(this.#files);
  }

  /**
   * Starts a new log, after the current one was sealed. Returns the previous files. Throws
   * EngineError and leaves the list unchanged; after ENGINE_READ_ONLY the manifest may have
   * changed.
   */
  startLog(): readonly StoreFile[] {
    const { fileSystem, dir, durability } = this.#options;
    const before = this.#files;
    for (const file of before) file.sizeBytes = this.#getSize(file);
    const id = this.nextId();
    const name = formatLogName(id);
    const created = createLogFile(fileSystem, path.join(dir, name), id, durability);
    const file = addToCache(fileSystem, created);
    const added = this.#table.add(id, name, file, LOG_HEADER_BYTES);
    try {
      this.#writeManifest([...before, added]);
    } catch (cause) {
      this.#table.forget(added);
      throw ioError(cause, `cannot add ${name} to the manifest`, file.path);
    }
    this.#writer.switchTo(id, file, LOG_HEADER_BYTES);
    return before;
  }

  /** Replaces files with snapshot files in the manifest; returns the numbers of the new files. */
  replace(replaced: readonly StoreFile[], files: readonly SnapshotFile[]): number[] {
    const { fileSystem, dir } = this.#options;
    const added: StoreFile[] = [];
    try {
      for (const { id, name, sizeBytes } of files) {
        const file = openCached(fileSystem, path.join(dir, name), "write");
        added.push(this.#table.add(id, name, file, sizeBytes));
      }
      this.#writeManifest([...added, ...this.#files.filter((file) => !replaced.includes(file))]);
    } catch (error) {
      for (const file of added) this.#table.forget(file);
      throw error;
    }
    return added.map((file) => file.number);
  }

  /** Writes the manifest of a clean close, with the length of every file. */
  writeFinalManifest(): void {
    this.#writeManifest(this.#files, true);
  }

  #writeManifest(files: readonly StoreFile[], closed = false): void {
    const last = files.length - 1;
    const entries = files.map((file, i) => ({
      name: file.name,
      sizeBytes: closed || i < last ? this.#getSize(file) : undefined,
    }));
    assert(isLogName(files[last]!.name), "I1: the open log must be the last file");
    writeManifest(this.#options.fileSystem, this.#options.dir, entries);
    this.#files = files;
    this.#sealedLogBytes = 0;
    for (const file of files.slice(0, last)) {
      if (isLogName(file.name)) this.#sealedLogBytes += file.sizeBytes;
    }
  }

  #getSize(file: StoreFile): number {
    return file.id === this.#writer.fileId ? this.#writer.endOffset : file.sizeBytes;
  }
}

/** Removed files are truncated in steps of this size, which take about a millisecond each. */
const TRUNCATE_STEP_BYTES = 2 * 1024 * 1024;

// Maps file numbers to files, both current and retired.

export class FileTable {
  readonly #options: EngineOptions;
  readonly #files: (StoreFile | undefined)[] = [undefined];
  /** Resolves when the files that were passed to `remove` are gone. Never rejects. */
  removing: Promise<void> = Promise.resolve();
  /** Called after each step of a removal. */
  onRemovalStep: () => void = () => {};
  /** Called when a file is assigned a number, and with no file when the number is freed. */
  onNumberChange: (number: number, file?: StoreFile) => void = () => {};

  constructor(options: EngineOptions) {
    this.#options = options;
  }

  add(id: number, name: string, file: File, sizeBytes: number): StoreFile {
    let number = 1;
    while (this.#files[number] !== undefined) number++;
    const stored = { number, id, name, file, sizeBytes };
    this.#files[number] = stored;
    this.onNumberChange(number, stored);
    return stored;
  }

  /** All files that have a number. */
  get all(): StoreFile[] {
    return this.#files.filter((file) => file !== undefined);
  }

  get(number: number): StoreFile {
    const file = this.#files[number];
    assert(file !== undefined, "I3: a referenced file number must belong to an open file");
    return file;
  }

  /** Removes a retired file that nothing reads, in the background or else at the next open. */
  remove(number: number): void {
    const { file } = this.get(number);
    this.#files[number] = undefined;
    this.onNumberChange(number);
    this.removing = this.removing.then(() => this.#removeInSteps(file));
  }

  /** Closes a file that nothing refers to, without removing it. */
  forget(stored: StoreFile): void {
    this.#files[stored.number] = undefined;
    this.onNumberChange(stored.number);
    stored.file.closeSync();
  }

  /** Waits for files that are being removed, and closes all others. */
  async close(): Promise<void> {
    await this.removing;
    this.closeSync();
  }

  /** Closes all files that are not being removed. */
  closeSync(): void {
    for (const stored of this.#files) stored?.file.closeSync();
  }

  /** Removes a file after truncating it in steps: freeing a large file at once would block. */
  async #removeInSteps(file: File): Promise<void> {
    try {
      const step = TRUNCATE_STEP_BYTES;
      for (let left = file.sizeSync() - step; left > 0; left -= step) {
        file.truncateSync(left);
        await yieldThroughFile(file);
        this.onRemovalStep();
      }
      file.closeSync();
      this.#options.fileSystem.removeSync(file.path);
    } catch {
      file.closeSync(); // The next open removes unlisted files.
    }
  }
}
