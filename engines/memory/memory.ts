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
//  I3. The index is not rebuilt while snapshot files are written, because their writer holds ids.

import { checkBytes } from "../check-bytes.ts";
import {
  type EngineModule,
  type EngineOptions,
  type EngineStats,
  KEY_BYTES_MAX,
  type Snapshot,
  type VerifyReport,
} from "../engine.ts";
import { ignoreIoErrors } from "../errors.ts";
import { checkDurability, readSettings } from "../options.ts";
import { writeCheckpoint } from "../storage/checkpoint.ts";
import { type FolderLock, yieldThroughFile } from "../storage/filesystem.ts";
import { type FolderIdentity, openInFolder } from "../storage/folder.ts";
import type { HotUpdate } from "../storage/hot/hot-values.ts";
import type { BatchReader } from "../storage/index/index-cursor.ts";
import { LOG_HEADER_BYTES, verifyLogFiles } from "../storage/log/log-file.ts";
import type { FileSlotUpdate } from "../storage/log/log-reader.ts";
import { LoggedEngine } from "../storage/log/logged-engine.ts";
import { LOGGED_CAPABILITIES, RECORD_HEADER_BYTES, recordBytes } from "../storage/record.ts";
import { collectTrafficStats } from "../storage/traffic-stats.ts";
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
    checkDurability(memoryModule, options.durability);
    const open = (lock: FolderLock) => new MemoryEngine(options, settings, lock);
    return openInFolder(options, MEMORY_IDENTITY, open);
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

/** Each time this many bytes have been written, the engine checks whether to reclaim space. */
const RECLAIM_INTERVAL_BYTES = 16 * 1024;
/** The bytes of writes that a step of a snapshot admits even if it copies nothing. */
const STEP_CREDIT_BYTES_MIN = 8 * 1024;
/** A snapshot syncs the log twice. Each sync admits this fraction of the size limit of the logs. */
const SYNC_CREDIT_FRACTION = 1 / 4;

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
  #bytesUntilReclaim = 0;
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
    this.#table.onRemovalStep = () => this.pacer.credit(STEP_CREDIT_BYTES_MIN);
    const cold = new ColdReader(this.#table, this.writer);
    this.#values = new TieredValues(versions, cold, options.clock, settings.memoryBytes);
    this.batchReader = new ScanReader(versions, this.#values, () => this.keyCount);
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
    // Recovery has indexed the deleted keys of the logs too.
    this.#dropDeletedKeys();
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

  /** Before `length` bytes are appended, starts a new log or reclaims space if that is due. */
  protected roll(length: number): void {
    const end = this.writer.endOffset;
    const { fileSizeBytes } = this.#settings;
    if (end + length + RECORD_HEADER_BYTES > fileSizeBytes && end > LOG_HEADER_BYTES) {
      this.#startLog();
    }
    this.#bytesUntilReclaim -= length;
    if (this.#bytesUntilReclaim <= 0) this.#reclaim();
  }

  #reclaim(): void {
    this.pacer.charge(RECLAIM_INTERVAL_BYTES - this.#bytesUntilReclaim);
    this.#bytesUntilReclaim = RECLAIM_INTERVAL_BYTES;
    if (this.#snapshotting !== undefined) return; // I3
    this.#dropDeletedKeys();
    if (this.#files.logBytes < this.#computeLogLimitBytes()) return;
    this.#writeSnapshot().catch((error: unknown) => {
      // The logs still have all records; retry when they have doubled in size.
      this.#snapshotFailure = String(error);
      this.#failedSnapshotLogBytes = this.#files.logBytes;
    });
  }

  #dropDeletedKeys(): void {
    // The cache remembers a superseded value by its id, which a rebuild would change.
    this.#values.getHotValues();
    ignoreIoErrors(() => this.maybeRebuildIndex());
  }

  protected removeFile(number: number): void {
    this.#table.remove(number);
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
  }

  async verify(): Promise<VerifyReport> {
    this.assertOpen();
    this.writer.writeAll();
    const files = this.#files.view();
    const numbers = files.map(({ number }) => number);
    return this.retired.hold(numbers, () => verifyLogFiles(files, this.durability));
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
    const diskBytes = this.#files.diskBytes + this.retired.sizeBytes;
    const { userBytesWritten, userBytesRead } = this;
    const snapshotFailure = this.#snapshotFailure;
    const values = this.#values;
    return {
      keys: this.keyCount,
      ...collectTrafficStats(this.writer, {
        userBytesWritten,
        userBytesRead,
        bytesWritten: { snapshot: this.#snapshotBytesWritten },
        bytesRead: { ...values.bytesRead },
        fileReads: values.fileReads,
      }),
      ...(this.#liveBytes > 0 ? { spaceAmplification: diskBytes / this.#liveBytes } : {}),
      ...values.stats(),
      stalls: this.pacer.stalls,
      stallNs: this.pacer.stallNs,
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
      recovery: { ...this.#recovery, ...(snapshotFailure ? { snapshotFailure } : {}) },
    };
  }

  protected async closeFiles(): Promise<void> {
    await this.#snapshotting?.catch(() => {});
    try {
      if (this.writer.failure === undefined) ignoreIoErrors(() => this.#files.writeFinalManifest());
    } finally {
      this.retired.close();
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
      pause: () => yieldThroughFile(this.#files.open.file),
      beforeSync: () => {},
      assertOpen: () => this.assertOpen(),
    };
  }

  #replaceFiles(): Promise<number> {
    const { pacer, writer } = this;
    const syncCreditBytes = this.#computeLogLimitBytes() * SYNC_CREDIT_FRACTION;
    return replaceWithSnapshot({
      ...this.#createSnapshotDeps(),
      pause: async (copiedBytes) => {
        await yieldThroughFile(this.#files.open.file);
        pacer.credit(Math.max(STEP_CREDIT_BYTES_MIN, copiedBytes));
      },
      beforeSync: (bytes) => pacer.credit(bytes),
      writer,
      flush: () => {
        pacer.credit(syncCreditBytes);
        return writer.flush();
      },
      startLog: () => this.#startLog(),
      sequence: () => this.sequence,
      replace: (replaced, files) => this.changeManifest(() => this.#files.replace(replaced, files)),
      retire: (replaced) => {
        for (const { number, sizeBytes } of replaced) this.retired.add(number, sizeBytes);
        return this.#table.removing;
      },
    });
  }

  #writeSnapshot(): Promise<void> {
    const event = { kind: "snapshot", id: this.nextEventId() } as const;
    this.options.onEvent({ ...event, phase: "begin" });
    let bytes = 0;
    // The first step syncs all the logs, and a burst of writes should not have to wait for that.
    const done = this.pacer
      .run(this.#settings.snapshotLogBytes, () => this.#replaceFiles())
      .then((written) => {
        bytes = written;
        this.#snapshotBytesWritten += written;
        this.#snapshotFailure = undefined;
        this.#failedSnapshotLogBytes = 0;
        this.#dropDeletedKeys();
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

  /** A snapshot is due when the logs are twice the live records, and doubled since a failure. */
  #computeLogLimitBytes(): number {
    const thresholdBytes = 2 * Math.max(this.#liveRecordBytes, this.#failedSnapshotLogBytes);
    return Math.max(this.#settings.snapshotLogBytes, thresholdBytes);
  }

  /** `sign` is 1 for a value that becomes live, and -1 for a value that stops being live. */
  #countLive(id: number, valueLength: number, sign: number): void {
    const keyLength = this.versions.index.entries.keyLength(id);
    this.#liveBytes += sign * (keyLength + valueLength);
    this.#liveRecordBytes += sign * recordBytes(keyLength, valueLength);
  }
}
