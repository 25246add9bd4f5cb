// The files of a store on disk, and the manifest that lists them.
//
// Invariants, numbered after those of tree.ts:
//  I3. The log of the active memtable is the last entry of the manifest, and the only `open` entry.
//  I4. File ids are never reused.

import assert from "node:assert";
import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { EngineError, ignoreIoErrors, ioError } from "../errors.ts";
import { discardPages } from "../storage/c-library.ts";
import { openCached } from "../storage/file-cache.ts";
import type { File } from "../storage/filesystem.ts";
import { raiseFormat } from "../storage/folder.ts";
import { createLogFile, formatLogName } from "../storage/log/log-file.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import { startBackgroundTimer } from "../storage/machine.ts";
import type { ManifestEntry } from "../storage/manifest.ts";
import type { BlockCache } from "./cache/block-cache.ts";
import { CloseQueue } from "./close-queue.ts";
import { runsInline } from "./compaction/background.ts";
import { ManifestWriter } from "./manifest-writer.ts";
import { LogImage, Memtable } from "./memtable.ts";
import { LSM_IDENTITY } from "./recovery.ts";
import { Table, type TableCounters } from "./table/table.ts";
import { formatTableName, getTablePath, type TableMetadata } from "./table/table-file.ts";
import { formatValueFileName, getValueFilePath } from "./table/value-file.ts";
import { ValueFiles } from "./table/value-reader.ts";
import type { TreeVersion } from "./version.ts";

// Creates the files of a tree, lists them in the manifest, and removes them.

export class TreeFiles {
  readonly #options: EngineOptions;
  readonly #writer: LogWriter;
  readonly #cache: BlockCache;
  readonly #counters: TableCounters;
  #lastId: number;
  /** All open tables, including those that only a cursor still reads. */
  readonly #tables = new Set<Table>();
  /** The value files that the open tables point to. */
  readonly values: ValueFiles;
  /** A lower bound on the format version of the store's directory. */
  #format = LSM_IDENTITY.format;
  readonly #manifest: ManifestWriter;
  readonly #closeQueue: CloseQueue;
  #isClosed = false;
  /**
   * The buffers of a flushed memtable, kept for reuse because the runtime frees long-lived buffers
   * late and zeroes new memory.
   */
  #spare: Pick<Memtable, "image" | "slots"> | undefined;

  constructor(
    options: EngineOptions,
    writer: LogWriter,
    cache: BlockCache,
    counters: TableCounters,
    lastId: number,
  ) {
    this.#options = options;
    this.#writer = writer;
    this.#cache = cache;
    this.#counters = counters;
    this.#lastId = lastId;
    this.#closeQueue = new CloseQueue(options.spreadsWork ? startBackgroundTimer : undefined);
    const { fileSystem, dir } = options;
    this.#manifest = new ManifestWriter(fileSystem, dir);
    const open = (id: number): File => openCached(fileSystem, getValueFilePath(dir, id), "read");
    this.values = new ValueFiles(open, (bytes) => {
      counters.getBytesRead += bytes;
      counters.getFileReads++;
    });
  }

  /** Returns a file id that has never been used (I4). */
  nextId(): number {
    return ++this.#lastId;
  }

  openTable(metadata: TableMetadata): Table {
    const { fileSystem, dir } = this.#options;
    const file = openCached(fileSystem, getTablePath(dir, metadata.id), "read");
    try {
      return this.adoptTable(file, metadata);
    } catch (error) {
      file.closeSync();
      throw error;
    }
  }

  /** Opens all tables, or throws and leaves none open. */
  openTables(list: readonly TableMetadata[]): Table[] {
    const opened: Table[] = [];
    try {
      for (const metadata of list) opened.push(this.openTable(metadata));
    } catch (error) {
      for (const table of opened) this.closeTable(table);
      throw error;
    }
    return opened;
  }

  /** Wraps an open file in a `Table`, and opens the value files that it points to. */
  adoptTable(file: File, metadata: TableMetadata): Table {
    this.values.hold(metadata.valueUses);
    const table = new Table(file, metadata, this.#cache, this.#counters);
    this.#tables.add(table);
    return table;
  }

  /** Closes a table that was not added to the store. */
  closeTable(table: Table): void {
    this.#tables.delete(table);
    table.dropImage();
    table.file.closeSync();
    this.values.release(table.metadata.valueUses);
  }

  /** Closes every table, even if it is in use; another process may open the store from now on. */
  closeTables(): void {
    this.#isClosed = true;
    this.#closeQueue.hurry();
    const listed = [...this.#tables].filter(({ isObsolete }) => !isObsolete);
    for (const table of this.#tables) if (table.isObsolete) this.#dropTable(table);
    for (const table of listed) this.closeTable(table);
  }

  /** Closes and removes a table that has no readers and is not in the manifest. */
  removeTable(table: Table): void {
    if (this.#isClosed) return;
    table.forget();
    this.#dropTable(table);
  }

  /** Removes a table, and the value files that no other table points to. */
  #dropTable(table: Table): void {
    this.#tables.delete(table);
    this.#discard(table.file);
    for (const file of this.values.release(table.metadata.valueUses)) this.#removeFile(file);
  }

  /**
   * Removes an open file. The file is closed on another thread, because freeing its disk blocks
   * would stall this thread.
   */
  #discard(file: File): void {
    if (file.close === undefined || this.#isClosed || this.#options.background === "inline") {
      ignoreIoErrors(() => file.closeSync());
      this.#removeFile(file);
      return;
    }
    this.#removeFile(file);
    this.#closeQueue.add({ close: () => file.close!() });
  }

  /** Resolves when all files removed so far have been closed. Never rejects. */
  get freed(): Promise<unknown> {
    return Promise.all([this.#closeQueue.closed, this.#manifest.freed]);
  }

  /** Removes a file that the manifest does not list. If that fails, the next open removes it. */
  #removeFile(file: File): void {
    ignoreIoErrors(() => this.#options.fileSystem.removeSync(file.path));
  }

  createMemtable(sizeBytes: number): Memtable {
    const { fileSystem, dir, durability } = this.#options;
    const id = this.nextId();
    const file = createLogFile(fileSystem, path.join(dir, formatLogName(id)), id, durability);
    const spare = this.#spare;
    if (spare?.image.capacityBytes !== sizeBytes) {
      this.dropSpare();
      return new Memtable({ id, file }, LogImage.allocate(sizeBytes));
    }
    this.#spare = undefined;
    return new Memtable({ id, file }, spare.image, spare.slots.fill(0));
  }

  /** Keeps the buffers of a flushed memtable, which nothing may read any more, for the next one. */
  recycle({ image, slots }: Memtable): void {
    this.dropSpare();
    this.#spare = { image, slots };
  }

  get spareBytes(): number {
    const spare = this.#spare;
    return spare === undefined ? 0 : spare.image.residentBytes + spare.slots.byteLength;
  }

  dropSpare(): void {
    if (this.#spare !== undefined) discardPages(this.#spare.image.buffer.bytes);
    this.#spare = undefined;
  }

  /** Opens new descriptors for the logs, which a flush may remove. The caller must close them. */
  reopenLogs(
    sealed: readonly Memtable[],
    active: Memtable,
  ): { name: string; id: number; sizeBytes: number; file: File }[] {
    return [...sealed, active].map(({ log: { id, file }, sealedBytes }) => ({
      name: formatLogName(id),
      id,
      sizeBytes: sealedBytes > 0 ? sealedBytes : this.#writer.endOffset,
      file: this.#options.fileSystem.openSync(file.path, "read"),
    }));
  }

  /** Closes a new log after a failed manifest write. Keeps its file if the manifest may list it. */
  discardLog({ log }: Memtable, error: unknown): void {
    log.file.closeSync();
    const mayBeListed = error instanceof EngineError && error.code === "ENGINE_READ_ONLY";
    if (!mayBeListed) this.#removeFile(log.file);
  }

  /** Removes a log whose records are in a table, once any sync in progress has finished. */
  removeLog({ log }: Memtable): void {
    const close = (): void => this.#discard(log.file);
    const syncing = this.#writer.forget(log.file);
    if (syncing === undefined) close();
    else syncing.then(close, close);
  }

  /**
   * Writes the manifest. If this throws an EngineError, the old manifest is still valid. The
   * exception is ENGINE_READ_ONLY: it is then unknown which manifest is valid, and the store stops
   * accepting writes.
   */
  writeManifest(
    version: TreeVersion,
    sealed: readonly Memtable[],
    active: Memtable,
    isClosed = false,
  ): void {
    const { fileSystem, dir } = this.#options;
    const entries = this.#listEntries(version, sealed, active, isClosed);
    try {
      const { format } = version;
      if (format > this.#format) {
        raiseFormat(fileSystem, dir, { engine: LSM_IDENTITY.engine, format });
        this.#format = format;
      }
      this.#manifest.write(entries);
    } catch (cause) {
      const error = ioError(cause, `cannot write the manifest of ${dir}`, dir);
      if (error.code === "ENGINE_READ_ONLY") this.#writer.stop(error);
      throw error;
    }
  }

  /**
   * Calls `apply`, which must call `writeManifest`. In a store with threads, the manifest of the
   * predicted state is first written without blocking this thread (manifest-writer.ts).
   */
  async changeManifest(
    predict: () => [version: TreeVersion, sealed: readonly Memtable[], active: Memtable],
    apply: () => void,
  ): Promise<void> {
    if (runsInline(this.#options)) return apply();
    return this.#manifest.change(() => {
      const [version, sealed, active] = predict();
      // A new format must be recorded before a manifest lists its files.
      return version.format > this.#format ? undefined : this.#listEntries(version, sealed, active);
    }, apply);
  }

  #listEntries(
    version: TreeVersion,
    sealed: readonly Memtable[],
    active: Memtable,
    isClosed = false,
  ): ManifestEntry[] {
    const entries: ManifestEntry[] = [];
    for (const [id, { fileBytes }] of version.valueFiles) {
      entries.push({ name: formatValueFileName(id), sizeBytes: fileBytes });
    }
    for (const [level, tables] of version.levels.entries()) {
      for (const { metadata } of tables) {
        entries.push({ name: formatTableName(metadata.id), sizeBytes: metadata.sizeBytes, level });
      }
    }
    for (const { log, sealedBytes } of sealed) {
      entries.push({ name: formatLogName(log.id), sizeBytes: sealedBytes });
    }
    const sizeBytes = isClosed ? this.#writer.endOffset : undefined;
    entries.push({ name: formatLogName(active.log.id), sizeBytes });
    const open = entries.filter((entry) => entry.sizeBytes === undefined);
    assert(
      open.every((entry) => entry === entries.at(-1)),
      "I3: only the last manifest entry may be open",
    );
    return entries;
  }
}
