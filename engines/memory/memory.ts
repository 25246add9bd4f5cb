// The memory engine keeps all keys in memory, and hot values up to a size limit. Every record is
// also stored in a log or a snapshot file; these files are read when the store is opened.
//
//   manifest:  snapshot file*  log+     the last log is open
//
// When the logs are much larger than the live records, a new log is started. All live records are
// then written in the background to snapshot files, which replace the previous files. A snapshot
// file is unrelated to a read snapshot (`Snapshot`), which is a point-in-time view for reads.
//
// Invariants:
//  I1. The index entry of a live key holds three 32-bit words `a`, `b` and `c`: the file number,
//      the record's offset in that file / 4, and the value length. This holds even if the value is
//      in memory, so eviction writes nothing.
//  I2. Every file that the index or a read snapshot refers to is open.

import { checkBytes } from "../check-bytes.ts";
import {
  type EngineModule,
  type EngineOptions,
  type EngineStats,
  KEY_BYTES_MAX,
  type Snapshot,
  type VerifyReport,
} from "../engine.ts";
import { EngineError, ignoreIoErrors, ioError } from "../errors.ts";
import { readSettings } from "../options.ts";
import { writeCheckpoint } from "../storage/checkpoint.ts";
import type { FolderLock } from "../storage/filesystem.ts";
import { claimFolder, type FolderIdentity } from "../storage/folder.ts";
import type { HotUpdate } from "../storage/hot/hot-values.ts";
import type { BatchReader } from "../storage/index/index-cursor.ts";
import { LOG_HEADER_BYTES, verifyLogFiles } from "../storage/log/log-file.ts";
import type { FileSlotUpdate } from "../storage/log/log-reader.ts";
import { LoggedEngine } from "../storage/log/logged-engine.ts";
import { LOGGED_CAPABILITIES, RECORD_HEADER_BYTES, recordBytes } from "../storage/record.ts";
import { PACKAGE_VERSION } from "../version.ts";
import { FileList, FileTable, OFFSET_UNIT_BYTES, type StoreFile } from "./files.ts";
import { attachToMemory } from "./memory-reader.ts";
import { recoverMemory } from "./recovery.ts";
import { ScanReader } from "./scan-reader.ts";
import { MEMORY_PROFILES, MEMORY_SETTINGS } from "./settings.ts";
import { copySnapshot, replaceWithSnapshot, type SnapshotFileDeps } from "./snapshot.ts";
import { ColdReader, TieredValues } from "./tiered-values.ts";

export const MEMORY_IDENTITY: FolderIdentity = { engine: "memory", format: 1 };

export const memoryModule: EngineModule = {
  name: "memory",
  description:
    "keeps all keys and hot values in memory, and every record in logs and snapshot files",
  version: () => PACKAGE_VERSION,
  supports: LOGGED_CAPABILITIES,
  settings: () => MEMORY_SETTINGS,
  profiles: () => MEMORY_PROFILES,
  defaults: () => readSettings("memory", {}, MEMORY_SETTINGS),
  async open(options) {
    const settings = readSettings("memory", options.settings, MEMORY_SETTINGS);
    if (!LOGGED_CAPABILITIES.durability.includes(options.durability)) {
      throw new EngineError(
        "ENGINE_UNSUPPORTED",
        `engine memory does not support durability ${options.durability}`,
      );
    }
    const { fileSystem, dir, errorIfMissing } = options;
    const lock = claimFolder(fileSystem, dir, MEMORY_IDENTITY, errorIfMissing);
    try {
      return new MemoryEngine(options, settings, lock);
    } catch (error) {
      lock.release();
      throw ioError(error, `cannot open ${dir}`, dir);
    }
  },
  attach: (handle) => {
    const { memoryBytes } = readSettings("memory", handle.options.settings, MEMORY_SETTINGS);
    return attachToMemory(handle, memoryBytes);
  },
};

interface MemorySettings {
  /** The maximum memory for values. */
  readonly memoryBytes: number;
  /** No snapshot file is written while the total size of the logs is below this. */
  readonly snapshotLogBytes: number;
  /** The maximum size of a file; a new file is started before it would be exceeded. */
  readonly fileSizeBytes: number;
}

/** The target of a one-byte asynchronous read that only serves to yield to the event loop. */
const YIELD_READ_BUFFER = new Uint8Array(1);

class MemoryEngine extends LoggedEngine {
  readonly name = "memory";
  protected readonly batchReader: BatchReader;
  readonly #settings: MemorySettings;
  readonly #table: FileTable;
  readonly #values: TieredValues;
  readonly #files: FileList;
  readonly #recovery: Record<string, number | string | boolean>;
  #snapshotting: Promise<void> | undefined;
  #snapshotFailure: string | undefined;
  #snapshots = 0;
  #snapshotBytesWritten = 0;
  /** The size of the live keys and values; `#liveRecordBytes` is the size of their records. */
  #liveBytes = 0;
  #liveRecordBytes = 0;
  /** The size of the logs when the last snapshot attempt failed; 0 after a success. */
  #failedSnapshotLogBytes = 0;

  constructor(options: EngineOptions, settings: MemorySettings, lock: FolderLock) {
    super(options, lock);
    this.#settings = settings;
    const { versions } = this;
    this.#table = new FileTable(options);
    this.#table.onNumberChange = this.publishFile;
    const cold = new ColdReader(this.#table, this.writer);
    this.#values = new TieredValues(versions, cold, options.clock, settings.memoryBytes);
    this.batchReader = new ScanReader(versions, this.#values, () => this.keyCount);
    versions.onNoSnapshots = () => this.#table.dropRetired();
    const found = recoverMemory(options, versions.index, this.#values.getHotValues(), this.#table);
    this.sequence = found.sequence;
    this.keyCount = found.keys;
    this.#liveBytes = found.liveBytes;
    this.#liveRecordBytes = found.liveRecordBytes;
    this.#recovery = found.recoveryStats;
    this.#files = new FileList(options, this.#table, this.writer, found.files);
    try {
      this.#files.begin(found.openLogDurability === options.durability);
    } catch (error) {
      this.#table.closeSync();
      throw error;
    }
  }

  override get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    const startNs = this.#values.beginGet();
    const value = snapshot === undefined ? this.#getNewest(key) : super.get(key, snapshot);
    if (startNs >= 0 && value !== undefined) this.#values.endGet(startNs);
    return value;
  }

  /** The fast path for hot keys: the key and the value are adjacent in memory. */
  #getNewest(key: Uint8Array): Uint8Array | undefined {
    this.assertOpen();
    checkBytes("key", key);
    const value = this.#values.getHot(key);
    if (value !== undefined) {
      this.userBytesRead += key.length + value.length;
      return value;
    }
    // When all values are in memory, a key that was not found there is absent.
    const areAllHot = this.#values.getHotValues().count === this.keyCount;
    return areAllHot && key.length <= KEY_BYTES_MAX ? undefined : super.get(key);
  }

  protected publishFiles(sendUpdate: (update: FileSlotUpdate | HotUpdate) => void): void {
    for (const { number, id, name } of this.#table.all) {
      sendUpdate({ kind: "file", slot: number, file: { id, name } });
    }
    this.#values.getHotValues().sendState(sendUpdate);
  }

  /** Called when other threads start to read the store; gives them access to the hot values. */
  protected override shareTail(sendUpdate: (update: HotUpdate) => void): void {
    this.#values.share(sendUpdate);
  }

  protected override indexDelete(): void {
    // Drop the deleted value from the cache now. Until it is dropped, its hash table stays locked,
    // and other threads must read the values in that table from files.
    this.#values.getHotValues();
  }

  /** Before `length` bytes are appended, starts a new log or a snapshot file if one is due. */
  protected roll(length: number): void {
    const end = this.writer.endOffset;
    const { fileSizeBytes } = this.#settings;
    if (end + length + RECORD_HEADER_BYTES > fileSizeBytes && end > LOG_HEADER_BYTES) {
      this.#startLog();
    }
    if (this.#snapshotting !== undefined || !this.#isSnapshotDue()) return;
    this.#writeSnapshot().catch((error: unknown) => {
      // The logs still have all records; retry when they have doubled in size.
      this.#snapshotFailure = String(error);
      this.#failedSnapshotLogBytes = this.#files.logBytes;
    });
  }

  protected override prefetch(hashes: Uint32Array, count: number): void {
    super.prefetch(hashes, count);
    this.#values.getHotValues().fetch(hashes, count);
  }

  protected indexValue(id: number, offset: number, value: Uint8Array): void {
    this.versions.set(id, this.#files.open.number, offset / OFFSET_UNIT_BYTES, value.length);
    this.#values.put(id, value);
    this.#countLive(id, value.length, 1);
  }

  protected releaseValue(id: number, _a: number, _b: number, c: number): void {
    this.#values.supersede(id);
    this.#countLive(id, c, -1);
  }

  protected restoreValue(id: number, _a: number, _b: number, c: number): void {
    this.#countLive(id, c, 1);
  }

  protected readValue(id: number, a: number, b: number, c: number): Uint8Array {
    return this.#values.get(id, a, b, c);
  }

  /** Writes snapshot files now, and removes the files that they replace. */
  async compact(): Promise<void> {
    this.assertOpen();
    // Loop, because another waiting call may already have started the next snapshot.
    while (this.#snapshotting !== undefined) await this.#snapshotting.catch(() => {});
    this.assertOpen();
    await this.#writeSnapshot();
    this.#values.getHotValues();
    if (this.#snapshotting === undefined) this.maybeRebuildIndex();
  }

  async verify(): Promise<VerifyReport> {
    this.assertOpen();
    const pin = this.versions.snapshot();
    try {
      this.writer.writeAll();
      return await verifyLogFiles(this.#files.view(), this.durability);
    } finally {
      pin.close();
    }
  }

  async checkpoint(dir: string): Promise<void> {
    this.assertOpen();
    const snapshot = this.versions.snapshot();
    const { sequence } = this;
    let id = 0;
    const deps = { ...this.#createSnapshotDeps(), nextId: () => ++id };
    try {
      await writeCheckpoint(this.options.fileSystem, dir, MEMORY_IDENTITY, () =>
        copySnapshot(deps, dir, snapshot, sequence),
      );
    } finally {
      snapshot.close();
    }
  }

  stats(): EngineStats {
    const { diskBytes } = this.#files;
    const written = { log: this.writer.bytesWritten, snapshot: this.#snapshotBytesWritten };
    const { userBytesWritten, userBytesRead } = this;
    const snapshotFailure = this.#snapshotFailure;
    const values = this.#values;
    return {
      keys: this.keyCount,
      userBytesWritten,
      userBytesRead,
      bytesWritten: written,
      ...(userBytesWritten > 0
        ? { writeAmplification: (written.log + written.snapshot) / userBytesWritten }
        : {}),
      ...(userBytesRead > 0 ? { readAmplification: values.bytesReadByUsers / userBytesRead } : {}),
      ...(this.#liveBytes > 0 ? { spaceAmplification: diskBytes / this.#liveBytes } : {}),
      ...values.stats(),
      liveBytes: this.#liveRecordBytes,
      deadBytes: diskBytes - this.#liveRecordBytes,
      files: this.#files.count,
      diskBytes,
      memoryBytes: {
        index: this.indexMemoryBytes(),
        values: values.getHotValues().valueBytes,
        // The hash tables that locate the hot values.
        places: values.getHotValues().tableBytes,
        // The log writer's buffer, which holds the newest records.
        tail: this.writer.memoryBytes,
      },
      syncs: this.writer.syncCount,
      writes: this.writer.writeCount,
      mappedWrites: this.writer.mappedWriteCount,
      recovery: { ...this.#recovery, ...(snapshotFailure ? { snapshotFailure } : {}) },
    };
  }

  protected async closeFiles(): Promise<void> {
    await this.#snapshotting?.catch(() => {});
    try {
      if (this.writer.failure === undefined) ignoreIoErrors(() => this.#files.writeFinalManifest());
    } finally {
      await this.#table.close();
    }
  }

  #createSnapshotDeps(): SnapshotFileDeps {
    return {
      options: this.options,
      versions: this.versions,
      readValue: this.#values.view,
      fileSizeBytes: this.#settings.fileSizeBytes,
      nextId: () => this.#files.nextId(),
      pause: () => this.#files.open.file.read(YIELD_READ_BUFFER, 0, 1, 0),
      assertOpen: () => this.assertOpen(),
    };
  }

  #writeSnapshot(): Promise<void> {
    const event = { kind: "snapshot", id: ++this.#snapshots } as const;
    this.options.onEvent({ ...event, phase: "begin" });
    let bytes = 0;
    const done = replaceWithSnapshot({
      ...this.#createSnapshotDeps(),
      writer: this.writer,
      startLog: () => this.#startLog(),
      sequence: () => this.sequence,
      replace: (replaced, files) => this.changeManifest(() => this.#files.replace(replaced, files)),
      retire: (replaced) => this.#retire(replaced),
    })
      .then((written) => {
        bytes = written;
        this.#snapshotBytesWritten += written;
        this.#snapshotFailure = undefined;
        this.#failedSnapshotLogBytes = 0;
      })
      .finally(() => {
        this.#snapshotting = undefined;
        this.options.onEvent({ ...event, phase: "end", bytes });
      });
    this.#snapshotting = done;
    return done;
  }

  /** Seals the open log and starts a new one; returns the previous files. */
  #startLog(): readonly StoreFile[] {
    this.writer.seal();
    return this.changeManifest(() => this.#files.startLog());
  }

  #retire(replaced: readonly StoreFile[]): void {
    this.#table.retire(replaced);
    if (!this.versions.hasSnapshots) this.#table.dropRetired();
  }

  /** Whether the logs are twice the size of the live records, and have doubled since a failure. */
  #isSnapshotDue(): boolean {
    const thresholdBytes = 2 * Math.max(this.#liveRecordBytes, this.#failedSnapshotLogBytes);
    return this.#files.logBytes >= Math.max(this.#settings.snapshotLogBytes, thresholdBytes);
  }

  /** `sign` is 1 for a value that becomes live, and -1 for a value that stops being live. */
  #countLive(id: number, valueLength: number, sign: number): void {
    const keyLength = this.versions.index.entries.keyLength(id);
    this.#liveBytes += sign * (keyLength + valueLength);
    this.#liveRecordBytes += sign * recordBytes(keyLength, valueLength);
  }
}
