// The hash log keeps values in append-only segments, and keys with the positions of their values in
// memory (after Bitcask: Sheehy and Smith, 2010). A put is one append, a get one read.
//
// LoggedEngine (storage/log/logged-engine.ts) implements the write path. This class adds `roll`,
// which begins a new segment when one is full, and the statistics of each segment. Merges, which
// reclaim dead space, run as part of writes (merger.ts).
//
// Invariants:
//  I1. The index entry of a live key is three 32-bit words: a = slot of the segment, b = offset of
//      the record, c = length of the value.
//  I2. The active segment is the last of the table, and the only one that is written to.
//  I3. liveBytes of a segment is the total size of its records that index entries point to.
//  I4. `roll` may renumber the index, which invalidates earlier ids.

import assert from "node:assert";
import { checkBytes } from "../check-bytes.ts";
import type {
  Capabilities,
  Durability,
  EngineModule,
  EngineOptions,
  EngineStats,
  Snapshot,
  VerifyReport,
} from "../engine.ts";
import { EngineError, ignoreIoErrors } from "../errors.ts";
import { checkDurability, readSettings } from "../options.ts";
import { copyFiles, writeCheckpoint } from "../storage/checkpoint.ts";
import type { FolderLock } from "../storage/filesystem.ts";
import { openInFolder } from "../storage/folder.ts";
import { formatLogName, LOG_HEADER_BYTES, verifyLogFiles } from "../storage/log/log-file.ts";
import { attachToLog, type FileSlotUpdate } from "../storage/log/log-reader.ts";
import { LoggedEngine } from "../storage/log/logged-engine.ts";
import type { TailUpdate } from "../storage/log/tail-parts.ts";
import {
  LOGGED_CAPABILITIES,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
} from "../storage/record.ts";
import { collectTrafficStats } from "../storage/traffic-stats.ts";
import { PACKAGE_VERSION } from "../version.ts";
import { HashLogCache } from "./cache.ts";
import { compactInOrder } from "./compaction.ts";
import { HintFileManager } from "./hint-file-manager.ts";
import { createHotTailOptions } from "./hot-tail.ts";
import { writeLiveFile } from "./live-file.ts";
import type { MergeContext } from "./merge-output.ts";
import { computeSegmentLimitBytes } from "./merge-policy.ts";
import { type HashLogSettings, MERGE_INTERVAL_BYTES, Merger } from "./merger.ts";
import { RecordReader } from "./record-reader.ts";
import { recoverSegments } from "./recovery.ts";
import { RunReader } from "./run-reader.ts";
import { HASHLOG_IDENTITY, type Segment, SegmentTable } from "./segments.ts";
import { HASHLOG_PROFILES, HASHLOG_SETTINGS } from "./settings.ts";

const CAPABILITIES: Capabilities = { ...LOGGED_CAPABILITIES, compactsOnWrites: true };
/** For a large store, this many segments are half the size of the live records. */
const PACED_SEGMENTS = 8;

export const hashlogModule: EngineModule = {
  name: "hashlog",
  description: "append-only hash log: values in segments on disk, every key in memory",
  version: () => PACKAGE_VERSION,
  supports: CAPABILITIES,
  settings: () => HASHLOG_SETTINGS,
  profiles: () => HASHLOG_PROFILES,
  defaults: () => readSettings("hashlog", {}, HASHLOG_SETTINGS),
  async open(options) {
    const settings = readSettings("hashlog", options.settings, HASHLOG_SETTINGS);
    if (!settings.autoMerge && Object.hasOwn(options.settings, "spacePercentMax")) {
      throw new EngineError(
        "ENGINE_OPTION",
        "setting spacePercentMax has no effect when autoMerge is " +
          "false; remove one of the two settings",
      );
    }
    checkDurability(hashlogModule, options.durability);
    return openInFolder(options, HASHLOG_IDENTITY, (lock) => new HashLog(options, settings, lock));
  },
  attach: (handle) => attachToLog("hashlog", handle, 1),
} as const;

class HashLog extends LoggedEngine {
  readonly name = "hashlog";
  override readonly supports = CAPABILITIES;
  protected readonly batchReader: RunReader;
  readonly #settings: HashLogSettings;
  readonly #segments: SegmentTable;
  readonly #hints: HintFileManager;
  readonly #merger: Merger;
  readonly #store: MergeContext;
  readonly #cache: HashLogCache;
  readonly #reader: RecordReader;
  readonly #recovery: Record<string, number | string | boolean>;
  #active: Segment;
  /** The size at which a new active segment is started. */
  #limitBytes: number;
  /** Bytes written since the last merge step. */
  #bytesSinceMergeStep = 0;
  #compacting: Promise<void> | undefined;
  readonly #merged = { bytesRead: 0, bytesWritten: 0 };

  constructor(options: EngineOptions, settings: HashLogSettings, lock: FolderLock) {
    const tailOptions = createHotTailOptions(options, () => this.#cache);
    super(options, lock, tailOptions);
    this.#settings = settings;
    const recovered = recoverSegments(options, this.versions.index);
    const table = new SegmentTable(options, recovered.segments);
    this.#segments = table;
    table.onRemoved = (id) => this.#cache.tail.drop(id);
    table.onSlot = (slot, id) => {
      this.publishFile(slot, id === undefined ? undefined : { id, name: formatLogName(id) });
    };
    this.#cache = new HashLogCache(
      options.cacheBytes,
      this.writer.memoryBytes,
      () => table.liveBytes,
    );
    this.#reader = new RecordReader(table, this.writer, this.versions, this.#cache);
    this.batchReader = new RunReader(table, this.writer, this.versions, this.#cache);
    this.#hints = new HintFileManager(options, (error) => this.writer.stop(error));
    this.#store = {
      options,
      versions: this.versions,
      writer: this.writer,
      table,
      active: () => this.#active,
      sequence: () => this.sequence,
      nextEventId: this.nextEventId,
      changeManifest: (change) => this.changeManifest(change),
      count: (read, written) => {
        this.#merged.bytesRead += read;
        this.#merged.bytesWritten += written;
      },
      onWritten: (id, start, used, buffer) => {
        this.#cache.keepMerged(id, start, used, buffer);
      },
      onDropped: (victims) => this.#hints.drop(victims),
      retire: (victims) => {
        for (const { slot, sizeBytes } of victims) this.retired.add(slot, sizeBytes);
      },
    };
    this.#merger = new Merger(this.#store, settings, () => this.#computeStoreBytes());
    ({ sequence: this.sequence, keys: this.keyCount, info: this.#recovery } = recovered);
    this.#limitBytes = computeSegmentLimitBytes(table.liveBytes, settings.segmentSizeBytes);
    try {
      this.#active = this.#openActive(recovered.lastDurability);
    } catch (error) {
      table.closeFiles();
      throw error;
    }
    this.writer.switchTo(this.#active.id, this.#active.file, this.#active.sizeBytes);
  }

  /**
   * Returns the last segment if it is less than half full and has the same durability level;
   * otherwise creates a new segment.
   */
  #openActive(lastDurability: Durability | undefined): Segment {
    const last = this.#segments.listed.at(-1);
    const hasSpace = last !== undefined && last.sizeBytes * 2 < this.#limitBytes;
    if (last === undefined || !hasSpace || lastDurability !== this.durability) {
      const next = this.#segments.append(this.sequence + 1);
      this.#hints.begin(next);
      return next;
    }
    last.minSequence = Math.min(last.minSequence, this.sequence + 1);
    last.synced = false;
    last.hintBytes = 0;
    this.#segments.writeManifest();
    return last;
  }

  protected publishFiles(notify: (update: FileSlotUpdate | TailUpdate) => void): void {
    for (const { slot, id } of this.#segments.all) {
      notify({ kind: "file", slot, file: { id, name: formatLogName(id) } });
    }
    this.#cache.tail.describe(notify);
  }

  protected override shareTail(notify: (update: TailUpdate) => void): void {
    this.#cache.tail.share(notify);
  }

  protected roll(length: number): void {
    this.#bytesSinceMergeStep += length;
    if (this.#bytesSinceMergeStep >= MERGE_INTERVAL_BYTES) this.#runMergeSteps();
    const end = this.writer.endOffset;
    if (end + length + RECORD_HEADER_BYTES <= this.#limitBytes || end === LOG_HEADER_BYTES) return;
    this.#startSegment();
  }

  protected indexValue(id: number, offset: number, value: Uint8Array): void {
    this.versions.set(id, this.#active.slot, offset, value.length);
    const length = this.#addHint(RecordKind.put, id, value.length, offset);
    this.#segments.addLive(this.#active, length);
  }

  protected override indexDelete(id: number, offset: number): void {
    this.#active.tombstoneBytes += this.#addHint(RecordKind.delete, id, 0, offset);
  }

  /** Adds the record to the hint file of the active segment. Returns the length of the record. */
  #addHint(kind: RecordKind, id: number, valueLength: number, offset: number): number {
    const { entries } = this.versions.index;
    const page = entries.keyPage(id);
    const start = entries.keyStart(id);
    const keyLength = entries.keyLength(id);
    this.#hints.current?.add(kind, page, start, keyLength, valueLength, offset, this.sequence);
    return recordBytes(keyLength, valueLength);
  }

  /** The value must keep its length, and no snapshot may need the old one. */
  protected override replaceValue(id: number, value: Uint8Array): boolean {
    const { entries } = this.versions.index;
    if (entries.a(id) !== this.#active.slot || entries.c(id) !== value.length) return false;
    if (this.versions.hasSnapshots) return false;
    return this.writer.update(entries.b(id), this.sequence + 1, value);
  }

  protected releaseValue(id: number, a: number, b: number, c: number): void {
    this.#cache.removeValue(this.versions.index.entries, id);
    const segment = this.#segments.at(a);
    const length = recordBytes(this.versions.index.entries.keyLength(id), c);
    const isInFile = segment !== this.#active || b < this.writer.endOffset;
    this.#segments.addDead(segment, length, isInFile);
  }

  protected restoreValue(id: number, a: number, _b: number, c: number): void {
    const length = recordBytes(this.versions.index.entries.keyLength(id), c);
    this.#segments.addRevived(this.#segments.at(a), length);
  }

  override get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    if (!this.#reader.expectsHit || snapshot !== undefined) return super.get(key, snapshot);
    this.assertOpen();
    checkBytes("key", key);
    const value = this.#reader.readCached(key);
    if (value === undefined) return super.get(key);
    this.userBytesRead += key.length + value.length;
    return value;
  }

  protected readValue(id: number, a: number, b: number, c: number): Uint8Array {
    return this.#reader.readValue(id, a, b, c);
  }

  protected removeFile(slot: number): void {
    this.#segments.remove(this.#segments.at(slot));
  }

  /** Reclaims all dead space, and sorts records by key. */
  compact(): Promise<void> {
    this.assertOpen();
    this.#compacting ??= this.#paceWrites(() => this.#compact()).finally(() => {
      this.#compacting = undefined;
    });
    return this.#compacting;
  }

  /** No merge advances while `work` runs, so the writers may add only a few segments meanwhile. */
  #paceWrites(work: () => Promise<void>): Promise<void> {
    return this.pacer.run(PACED_SEGMENTS * this.#limitBytes, work);
  }

  async #compact(): Promise<void> {
    await this.#finishMerge();
    await this.writer.flush();
    this.assertOpen();
    if (this.writer.endOffset > LOG_HEADER_BYTES) this.#startSegment();
    await compactInOrder({
      store: this.#store,
      order: this.getOrderedIndex(),
      reader: new RunReader(this.#segments, this.writer, this.versions, this.#cache),
      segmentSizeBytes: this.#limitBytes,
      onProgress: (bytes) => this.pacer.credit(bytes),
      assertOpen: () => this.assertOpen(),
    });
    this.maybeRebuildIndex();
  }

  async #finishMerge(): Promise<void> {
    for (this.#merger.finish(); this.#merger.isBusy; this.#merger.finish()) {
      await this.#merger.running;
    }
  }

  async verify(): Promise<VerifyReport> {
    return this.#withSegments((segments) => verifyLogFiles(segments, this.durability));
  }

  async checkpoint(dir: string): Promise<void> {
    const { fileSystem } = this.options;
    await this.#withSegments((segments) => {
      const sources = segments.map(({ id, sizeBytes, file }) => {
        return { name: formatLogName(id), sizeBytes, file };
      });
      const copy = () => copyFiles(fileSystem, dir, sources);
      return writeCheckpoint(fileSystem, dir, HASHLOG_IDENTITY, copy);
    });
  }

  /** Passes the segments as they are now, and keeps their files while writes and merges go on. */
  #withSegments<T>(read: (segments: readonly Segment[]) => Promise<T>): Promise<T> {
    this.assertOpen();
    this.writer.writeAll();
    const segments = this.#segments.listed.map((segment) => {
      const sizeBytes = segment === this.#active ? this.writer.endOffset : segment.sizeBytes;
      return { ...segment, sizeBytes };
    });
    const slots = segments.map(({ slot }) => slot);
    return this.retired.hold(slots, () => read(segments));
  }

  stats(): EngineStats {
    const { userBytesRead, userBytesWritten, writer } = this;
    const merger = this.#merger;
    const reader = this.#reader;
    const hints = this.#hints;
    const { liveBytes, listed } = this.#segments;
    const diskBytes = this.#computeStoreBytes() + merger.extraBytes + this.retired.sizeBytes;
    const merged = this.#merged;
    const mergeFailure = merger.failure?.message;
    return {
      keys: this.keyCount,
      ...collectTrafficStats(writer, {
        userBytesWritten,
        userBytesRead,
        bytesWritten: {
          hint: hints.bytesWritten + hints.unpublishedBytes,
          merge: merged.bytesWritten,
        },
        bytesRead: {
          get: reader.bytesRead,
          scan: this.batchReader.bytesRead,
          merge: merged.bytesRead,
        },
        fileReads: reader.fileReads + this.batchReader.fileReads,
      }),
      ...(liveBytes > 0 ? { spaceAmplification: diskBytes / liveBytes } : {}),
      cacheHits: reader.cachedReads,
      cacheMisses: reader.fileReads,
      stalls: merger.stalls + this.pacer.stalls,
      stallNs: merger.stallNs + this.pacer.stallNs,
      compactionDebtBytes: merger.workBytes,
      liveBytes,
      deadBytes: diskBytes - liveBytes,
      files: listed.length,
      diskBytes,
      memoryBytes: {
        index: this.indexMemoryBytes(),
        tail: writer.memoryBytes + this.#cache.tail.memoryBytes,
        values: this.#cache.valueBytes,
        hints: hints.memoryBytes,
      },
      recovery: {
        ...this.#recovery,
        ...(mergeFailure === undefined ? {} : { mergeFailure }),
      },
    };
  }

  protected async closeFiles(): Promise<void> {
    await this.#compacting?.catch(() => {});
    this.#merger.stop();
    await this.#finishMerge();
    await this.#hints.syncing;
    try {
      if (this.writer.failure === undefined) this.#writeHintsOnClose();
    } finally {
      this.#hints.close();
      this.retired.close();
      this.#segments.closeFiles();
    }
  }

  /**
   * On a clean close, publishes all hint files, and writes live.hint and a manifest with the final
   * file sizes.
   */
  #writeHintsOnClose(): void {
    const { fileSystem, dir } = this.options;
    this.#active.sizeBytes = this.writer.endOffset;
    const { listed } = this.#segments;
    this.#hints.complete(listed, this.#active, this.sequence);
    const totals = { sequence: this.sequence, keys: this.keyCount };
    ignoreIoErrors(() => writeLiveFile(fileSystem, dir, this.versions.index, listed, totals));
    ignoreIoErrors(() => this.#segments.writeManifest(true));
  }

  /** Runs the merge steps that are due for the bytes written since the last call. */
  #runMergeSteps(): void {
    this.#hints.publish();
    this.#limitBytes = computeSegmentLimitBytes(
      this.#segments.liveBytes,
      this.#settings.segmentSizeBytes,
    );
    const mayMerge = this.#compacting === undefined;
    for (
      ;
      this.#bytesSinceMergeStep >= MERGE_INTERVAL_BYTES;
      this.#bytesSinceMergeStep -= MERGE_INTERVAL_BYTES
    ) {
      if (mayMerge) this.#merger.runStep();
      this.pacer.charge(MERGE_INTERVAL_BYTES);
    }
    const { blockedBy } = this.#merger;
    if (mayMerge && blockedBy !== undefined && !this.pacer.isPacing) {
      void this.#paceWrites(() => blockedBy);
    }
    // The index may be renumbered here, as no merge holds ids.
    if (mayMerge && !this.#merger.isBusy) ignoreIoErrors(() => this.maybeRebuildIndex());
  }

  /** The size of the store on disk: segments and their hints. */
  #computeStoreBytes(): number {
    let bytes = this.writer.endOffset + this.#hints.unpublishedBytes;
    for (const segment of this.#segments.listed) {
      bytes += segment.hintBytes;
      if (segment !== this.#active) bytes += segment.sizeBytes;
    }
    return bytes;
  }

  #startSegment(): void {
    const full = this.#active;
    full.synced = this.writer.seal();
    full.sizeBytes = this.writer.endOffset;
    const next = this.changeManifest(() => this.#segments.append(this.sequence + 1));
    this.#active = next;
    this.writer.switchTo(next.id, next.file, next.sizeBytes);
    this.#hints.seal(full, this.sequence);
    this.#hints.begin(next);
    assert(
      this.writer.fileId === next.id,
      "I2: the log writer is not writing to the active segment",
    );
  }
}
