// The output file of a merge or a compaction, with the previous positions of its records, and the
// syncs that must complete before it replaces its victims (the input segments).
//
// Invariants:
//  I1. The index is updated by compare-and-swap: the index entry of a key changes only if it is
//      still the same as when its record was copied. So a key that was written or deleted meanwhile
//      keeps its newer entry (badger issue 2310).
//  I2. The index is updated only after the manifest lists the file.

import assert from "node:assert";
import type { EngineOptions } from "../engine.ts";
import { type EngineError, ioError } from "../errors.ts";
import type { VersionedIndex } from "../storage/index/versioned-index.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import {
  createRecordBuffer,
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  relocateRecord,
  sequenceAt,
  valueLengthAt,
} from "../storage/record.ts";
import { HintWriter } from "./hint.ts";
import { publishHint } from "./hint-file-manager.ts";
import type { Segment, SegmentTable } from "./segments.ts";

/** The parts of the store that merges use. */
export interface MergeContext {
  readonly options: EngineOptions;
  readonly versions: VersionedIndex;
  readonly writer: LogWriter;
  readonly table: SegmentTable;
  /** The segment that is written to. */
  readonly active: () => Segment;
  /** Returns the sequence number of the last write. */
  readonly sequence: () => number;
  readonly nextEventId: () => number;
  /** Runs a change of the manifest. If its outcome is unknown, the store accepts no more writes. */
  readonly changeManifest: (change: () => void) => void;
  /** Called with the first `used` bytes of a buffer that was written at `start` of a file. */
  readonly onWritten: (fileId: number, start: number, used: number, buffer: RecordBuffer) => void;
  /** Called when the manifest no longer lists these segments. */
  readonly onDropped: (victims: readonly Segment[]) => void;
  /** Removes dropped segments, each as soon as no reader needs it. */
  readonly retire: (victims: readonly Segment[]) => void;
  /** Adds to the merge I/O counters that `stats` reports. */
  readonly count: (bytesRead: number, bytesWritten: number) => void;
}

const BUFFER_BYTES = 256 * 1024;
/**
 * A move (a pending index update) takes four 32-bit words: the key id, its old slot and offset, and
 * its new offset.
 */
const MOVE_WORDS = 4;
/** The number of moves per chunk; chunks avoid copying a growing list. */
const CHUNK_MOVES = 8192;

export class MergeOutput {
  readonly segment: Segment;
  readonly #store: MergeContext;
  readonly #hint: HintWriter;
  #buffer = createRecordBuffer(BUFFER_BYTES);
  #bufferedBytes = 0;
  readonly #moves: Uint32Array[] = [];
  #moveCount = 0;
  #moved = 0;
  /** Whether the manifest lists the file. */
  isListed = false;

  /** Creates the file. Throws EngineError. */
  constructor(store: MergeContext) {
    const { fileSystem, dir } = store.options;
    this.#store = store;
    this.segment = store.table.createFile(Number.POSITIVE_INFINITY);
    this.#hint = new HintWriter(fileSystem, dir, this.segment.id);
  }

  /** The size of the file and its hint, including buffered bytes. */
  get sizeBytes(): number {
    return this.segment.sizeBytes + this.#bufferedBytes + this.#hint.bytesWritten;
  }

  get bytesWritten(): number {
    return this.segment.sizeBytes + this.#hint.bytesWritten;
  }

  /** The offset of the next record. */
  get endOffset(): number {
    return this.segment.sizeBytes + this.#bufferedBytes;
  }

  get movesLeft(): number {
    return this.#moveCount - this.#moved;
  }

  /** Copies a verified record of `length` bytes; returns its offset. Throws when a write fails. */
  append(from: RecordBuffer, at: number, length: number): number {
    if (this.#bufferedBytes + length > this.#buffer.bytes.length) {
      this.#flush();
      if (length > this.#buffer.bytes.length) this.#buffer = createRecordBuffer(length);
    }
    const { segment } = this;
    const offset = segment.sizeBytes + this.#bufferedBytes;
    relocateRecord(from, at, this.#buffer, this.#bufferedBytes, length, segment.id, offset);
    this.#bufferedBytes += length;
    const kind = kindAt(from, at);
    const keyLength = keyLengthAt(from, at);
    const sequence = sequenceAt(from, at);
    const keyStart = at + RECORD_HEADER_BYTES;
    const valueLength = valueLengthAt(from, at);
    this.#hint.add(kind, from.bytes, keyStart, keyLength, valueLength, offset, sequence);
    if (sequence < segment.minSequence) segment.minSequence = sequence;
    // A put counts as dead until the index points to it.
    if (kind === RecordKind.delete) segment.tombstoneBytes += length;
    else segment.deadPutBytes += length;
    return offset;
  }

  /** Records the move of `id` from `offset` of the segment in `slot` to `to`. */
  recordMove(id: number, slot: number, offset: number, to: number): void {
    const chunk = Math.floor(this.#moveCount / CHUNK_MOVES);
    if (chunk === this.#moves.length) this.#moves.push(new Uint32Array(CHUNK_MOVES * MOVE_WORDS));
    const words = this.#moves[chunk]!;
    const at = (this.#moveCount % CHUNK_MOVES) * MOVE_WORDS;
    words[at] = id;
    words[at + 1] = slot;
    words[at + 2] = offset;
    words[at + 3] = to;
    this.#moveCount++;
  }

  /** Writes the rest of the file and its hint. Throws when the file cannot be written. */
  finish(maxSequence: number): void {
    this.#flush();
    this.#hint.finish(this.segment.file, this.segment.sizeBytes, maxSequence);
    this.#buffer = createRecordBuffer(0);
  }

  /** Called when the file is synced and in the manifest; publishes its hint. */
  markListed(): void {
    this.isListed = true;
    this.segment.synced = true;
    if (!this.#hint.isBroken) publishHint(this.segment, this.#hint);
  }

  /**
   * Applies up to `count` moves to the index. No write may be pending, because its undo record
   * holds the old index entry. In an index entry, `a` is the slot of the record's segment, `b` its
   * offset, and `c` the length of its value.
   */
  applyMoves(versions: VersionedIndex, count: number): void {
    assert(
      this.isListed && !versions.hasUndo,
      "I2: the output must be in the manifest, with no write pending, before the index is updated",
    );
    const { entries } = versions.index;
    const { segment } = this;
    const { table } = this.#store;
    for (const end = Math.min(this.#moveCount, this.#moved + count); this.#moved < end;) {
      const words = this.#moves[Math.floor(this.#moved / CHUNK_MOVES)]!;
      const at = (this.#moved % CHUNK_MOVES) * MOVE_WORDS;
      this.#moved++;
      const id = words[at]!;
      const slot = words[at + 1]!;
      if (entries.a(id) !== slot || entries.b(id) !== words[at + 2]!) continue; // I1
      const length = recordBytes(entries.keyLength(id), entries.c(id));
      entries.set(id, segment.slot, words[at + 3]!, entries.c(id));
      const source = table.at(slot);
      source.liveBytes -= length;
      source.deadPutBytes += length;
      segment.liveBytes += length;
      segment.deadPutBytes -= length;
    }
    if (this.movesLeft === 0) this.#moves.length = 0;
  }

  /** Removes the file and its hint. The manifest must not list the file. */
  discard(): void {
    assert(!this.isListed, "cannot discard an output that the manifest lists");
    this.#hint.discard();
    this.#store.table.remove(this.segment);
  }

  #flush(): void {
    if (this.#bufferedBytes === 0) return;
    const { file, id, sizeBytes } = this.segment;
    try {
      file.writeSync(this.#buffer.bytes, 0, this.#bufferedBytes, sizeBytes);
    } catch (cause) {
      throw ioError(cause, `cannot write ${file.path}`, file.path);
    }
    this.#store.onWritten(id, sizeBytes, this.#bufferedBytes, this.#buffer);
    this.segment.sizeBytes += this.#bufferedBytes;
    this.#bufferedBytes = 0;
  }
}

// Syncs the files that must be durable before outputs replace victims: the outputs, and the log,
// since the write that superseded a record must be as durable as its removal. Syncs run in the
// background, or synchronously when there is no time to wait.

export class MergeSync {
  readonly #store: MergeContext;
  /** The outputs, followed by `#unsyncedSegments`. */
  readonly #segments: readonly Segment[];
  readonly #unsyncedSegments: readonly Segment[];
  readonly #active: Segment;
  /** Resolves when no background sync is running; undefined when none was started. */
  running: Promise<void> | undefined;
  isDone = false;
  failure: EngineError | undefined;

  /** Writes the buffered part of the log. Throws EngineError if that fails. */
  constructor(store: MergeContext, outputs: readonly MergeOutput[], victims: readonly Segment[]) {
    store.writer.writeAll();
    this.#store = store;
    this.#active = store.active();
    this.#unsyncedSegments = store.table.listed.filter(
      (segment) => !segment.synced && !victims.includes(segment),
    );
    this.#segments = [...outputs.map((output) => output.segment), ...this.#unsyncedSegments];
  }

  /** Starts the syncs in the background. */
  start(): void {
    const files = this.#segments;
    this.running = Promise.allSettled(files.map(({ file }) => file.sync())).then((results) => {
      for (const [i, result] of results.entries()) {
        if (result.status === "rejected") this.#fail(result.reason, files[i]!);
      }
      if (!this.isDone) this.#end();
    });
  }

  /** Syncs all files now and blocks until done, even if background syncs are running. */
  runNow(): void {
    for (const segment of this.#segments) {
      try {
        segment.file.syncSync();
      } catch (cause) {
        this.#fail(cause, segment);
      }
    }
    this.#end();
  }

  #end(): void {
    this.isDone = true;
    if (this.failure !== undefined) return;
    for (const segment of this.#unsyncedSegments)
      if (segment !== this.#active) segment.synced = true;
  }

  /**
   * Records a failed sync. If the file may be part of the log, its durable extent is now unknown,
   * so the store stops accepting writes.
   */
  #fail(cause: unknown, segment: Segment): void {
    // A background sync that `runNow` has overtaken may find its file closed, which is not a
    // failure.
    if (this.isDone && (cause as { code?: unknown }).code === "EBADF") return;
    const error = ioError(cause, `cannot sync ${segment.file.path}`, segment.file.path);
    this.failure ??= error;
    if (this.isDone || this.#unsyncedSegments.includes(segment)) this.#store.writer.stop(error);
  }
}
