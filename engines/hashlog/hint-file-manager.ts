// Manages the hint files (as in Bitcask: an index of a segment's keys; see hint.ts) of the segments
// that this process writes. The hint of the active segment grows with it under a temporary name.
// The hint of a sealed segment is published, that is, renamed to its final name, once the segment
// is synced.
//
// At the durability levels `group` and `sync`, segments are synced when they are sealed. At lower
// levels this class syncs them, in the background if possible, so that only the last segments are
// scanned after a crash.
//
// Invariants:
//  I1. A hint gets its final name only after its entire segment is synced.

import assert from "node:assert";
import type { EngineOptions } from "../engine.ts";
import { type EngineError, ignoreIoErrors, ioError } from "../errors.ts";
import { LOG_HEADER_BYTES, scanLog } from "../storage/log/log-file.ts";
import {
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  RecordKind,
  sequenceAt,
  valueLengthAt,
} from "../storage/record.ts";
import { HintWriter } from "./hint.ts";
import type { Segment } from "./segments.ts";

interface WaitingHint {
  readonly segment: Segment;
  readonly writer: HintWriter;
}

export class HintFileManager {
  readonly #options: EngineOptions;
  readonly #onSyncFailure: (error: EngineError) => void;
  /** The hint of the active segment; undefined when some records are missing from it. */
  current: HintWriter | undefined;
  #waiting: WaitingHint[] = [];
  /** A running background sync; never rejects. */
  syncing: Promise<void> | undefined;
  bytesWritten = 0;

  constructor(options: EngineOptions, onSyncFailure: (error: EngineError) => void) {
    this.#options = options;
    this.#onSyncFailure = onSyncFailure;
  }

  /** The total size of the hints that are not published yet. */
  get unpublishedBytes(): number {
    const waiting = this.#waiting.reduce((sum, { writer }) => sum + writer.bytesWritten, 0);
    return waiting + (this.current?.bytesWritten ?? 0);
  }

  get memoryBytes(): number {
    return this.current?.memoryBytes ?? 0;
  }

  /** Begins the hint of a new active segment. */
  begin(segment: Segment): void {
    const { fileSystem, dir } = this.#options;
    this.current = new HintWriter(fileSystem, dir, segment.id);
  }

  /** Finishes the hint of the active segment, whose size is now final. */
  seal(segment: Segment, sequence: number): void {
    const writer = this.current;
    this.current = undefined;
    if (writer === undefined) return;
    let isComplete = false;
    ignoreIoErrors(() => {
      isComplete = writer.finish(segment.file, segment.sizeBytes, sequence);
    });
    if (!isComplete) {
      writer.discard();
      return;
    }
    this.bytesWritten += writer.bytesWritten;
    this.#waiting.push({ segment, writer });
    this.publish();
  }

  /** Publishes the hints of synced segments, and starts to sync the next segment. */
  publish(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = waiting.filter(({ segment }) => !segment.synced);
    for (const { segment, writer } of waiting) if (segment.synced) publishHint(segment, writer);
    if (this.#waiting.length > 0 && this.syncing === undefined) this.#sync(this.#waiting[0]!);
  }

  #sync({ segment }: WaitingHint): void {
    const fail = (cause: unknown) => {
      // A merge may have removed the segment before its sync ended.
      if (!this.#waiting.some((waiting) => waiting.segment === segment)) return;
      this.#onSyncFailure(ioError(cause, "cannot sync a segment", segment.file.path));
    };
    if (this.#options.background === "inline") {
      try {
        segment.file.syncSync();
        segment.synced = true;
      } catch (cause) {
        fail(cause);
        return;
      }
      this.publish();
      return;
    }
    this.syncing = segment.file
      .sync()
      .then(() => {
        segment.synced = true;
      }, fail)
      .then(() => {
        this.syncing = undefined;
        if (segment.synced) this.publish();
      });
  }

  /** Drops the hints of segments that are no longer part of the store. */
  drop(segments: readonly Segment[]): void {
    for (const { segment, writer } of this.#waiting) {
      if (segments.includes(segment)) writer.discard();
    }
    this.#waiting = this.#waiting.filter(({ segment }) => !segments.includes(segment));
  }

  /**
   * Before a close, writes all missing hints, unless the disk is full or failing. All segments must
   * already be synced.
   */
  complete(listed: readonly Segment[], active: Segment, sequence: number): void {
    for (const segment of listed) segment.synced = true;
    this.seal(active, sequence);
    this.publish();
    ignoreIoErrors(() => {
      for (const segment of listed)
        if (segment.hintBytes === 0) this.#rebuildHint(segment, sequence);
    });
  }

  /** Scans a segment that has no hint, for example after a crash, and writes its hint. */
  #rebuildHint(segment: Segment, sequence: number): void {
    const { fileSystem, dir, durability } = this.#options;
    const writer = new HintWriter(fileSystem, dir, segment.id);
    const { file, id, sizeBytes } = segment;
    const scan = { file, fileId: id, from: LOG_HEADER_BYTES, durability, isLast: false };
    scanLog({ ...scan, provenBytes: sizeBytes }, (buffer, at, offset) => {
      const kind = kindAt(buffer, at);
      if (kind === RecordKind.syncMark) return;
      const start = at + RECORD_HEADER_BYTES;
      const keyLength = keyLengthAt(buffer, at);
      const valueLength = valueLengthAt(buffer, at);
      const recordSequence = sequenceAt(buffer, at);
      writer.add(kind, buffer.bytes, start, keyLength, valueLength, offset, recordSequence);
    });
    if (!writer.finish(file, sizeBytes, sequence)) return;
    this.bytesWritten += writer.bytesWritten;
    publishHint(segment, writer);
  }

  /** Removes unpublished hints. */
  close(): void {
    this.current?.discard();
    for (const { writer } of this.#waiting) writer.discard();
    this.#waiting = [];
  }
}

export function publishHint(segment: Segment, writer: HintWriter): void {
  assert(segment.synced, "I1: cannot publish the hint file of an unsynced segment");
  try {
    writer.publish();
    segment.hintBytes = writer.bytesWritten;
  } catch {
    // Hints are optional: without one, the next open scans the segment.
    writer.discard();
  }
}
