// The segments of a store: their files, their order in the manifest, and their slots. A slot is the
// small number by which index entries refer to a segment.
//
// Invariants:
//  I1. The active segment is the last of the table and of the manifest. Outputs of merges are
//      inserted before it.
//  I2. Every segment of the table is in the manifest. Retired segments, which only snapshots still
//      read, are in neither the table nor the manifest.
//  I3. A slot is reused only when nothing points into its previous segment.
//  I4. `liveBytes` of the table is the sum of `liveBytes` of all segments that have a slot.

import assert from "node:assert";
import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { ignoreIoErrors, ioError } from "../errors.ts";
import { addToCache } from "../storage/file-cache.ts";
import type { File } from "../storage/filesystem.ts";
import type { FolderIdentity } from "../storage/folder.ts";
import { createLogFile, formatLogName, LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import { writeManifest } from "../storage/manifest.ts";

export const HASHLOG_IDENTITY: FolderIdentity = { engine: "hashlog", format: 1 };

/** A file of the log, with its statistics. */
export interface Segment {
  readonly id: number;
  /** Identifies the segment in the index; reused once the segment is removed. */
  readonly slot: number;
  readonly file: File;
  /**
   * The size up to the end of the last complete record, including the file header. May be stale for
   * the active segment.
   */
  sizeBytes: number;
  /** The size of records that are the newest of their key. */
  liveBytes: number;
  /** The size of all other put records. */
  deadPutBytes: number;
  /** The size of delete records. */
  tombstoneBytes: number;
  /** The size of the hint file; 0 if no hint covers the entire segment. */
  hintBytes: number;
  /** The lowest sequence number in the file; Infinity if the file has no records. */
  minSequence: number;
  /** Whether the entire file was synced. */
  synced: boolean;
  /** Whether a merge found damage; intact records are still read. */
  damaged: boolean;
}

/** Creates a Segment for a file without records. */
export function createEmptySegment(id: number, slot: number, file: File): Segment {
  return {
    id,
    slot,
    file,
    sizeBytes: LOG_HEADER_BYTES,
    liveBytes: 0,
    deadPutBytes: 0,
    tombstoneBytes: 0,
    hintBytes: 0,
    minSequence: Number.POSITIVE_INFINITY,
    synced: false,
    damaged: false,
  };
}

export function formatHintName(id: number): string {
  return `${String(id).padStart(6, "0")}.hint`;
}

/** Returns the id in a segment's file name, or undefined for other names. */
export function parseSegmentId(name: string): number | undefined {
  const match = /^(\d{6,9})\.log$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}

export function getSegmentPath(dir: string, id: number): string {
  return path.join(dir, formatLogName(id));
}

export class SegmentTable {
  readonly #options: EngineOptions;
  /** In the order of the manifest. */
  #listed: readonly Segment[];
  /** Segments by slot: listed, retired, or the output of a merge. Slot 0 is never used. */
  readonly #bySlot: (Segment | undefined)[] = [undefined];
  readonly #freeSlots: number[] = [];
  /** The highest id used so far. */
  #lastId = 0;
  liveBytes = 0;
  /** Called when a segment is assigned a slot, and without an id when the slot is freed. */
  onSlot: (slot: number, id?: number) => void = () => {};
  /** Called with the id of a segment when nothing reads it any more. */
  onRemoved: (id: number) => void = () => {};

  /** `found` must be in the order of the manifest, with consecutive slots starting at 1. */
  constructor(options: EngineOptions, found: readonly Segment[]) {
    this.#options = options;
    this.#listed = found;
    for (const segment of found) {
      assert(
        segment.slot === this.#bySlot.length,
        "I3: recovered segments must have consecutive slots",
      );
      this.#bySlot.push(segment);
      this.#lastId = Math.max(this.#lastId, segment.id);
      this.liveBytes += segment.liveBytes;
    }
  }

  /** Segments in the order of the manifest, without retired ones. */
  get listed(): readonly Segment[] {
    return this.#listed;
  }

  /** All segments that have a slot. */
  get all(): Segment[] {
    return this.#bySlot.filter((segment) => segment !== undefined);
  }

  /** Returns the segment in a slot that the index points to. */
  at(slot: number): Segment {
    const segment = this.#bySlot[slot];
    assert(segment !== undefined, "I3: the index points to an empty slot");
    return segment;
  }

  /** Counts a record as the newest of its key. */
  addLive(segment: Segment, length: number): void {
    segment.liveBytes += length;
    this.liveBytes += length;
  }

  /**
   * Counts a record as no longer live. If `isInFile` is false, the write was undone and its record
   * removed from the file, so it does not count as dead either.
   */
  addDead(segment: Segment, length: number, isInFile: boolean): void {
    segment.liveBytes -= length;
    this.liveBytes -= length;
    assert(segment.liveBytes >= 0, "I4: the live bytes of a segment became negative");
    if (isInFile) segment.deadPutBytes += length;
  }

  /** Counts a dead record as live again, after the write that superseded it was undone. */
  addRevived(segment: Segment, length: number): void {
    segment.deadPutBytes -= length;
    this.addLive(segment, length);
  }

  /**
   * Appends a new empty segment, which is durable and in the manifest before the first write.
   * Throws EngineError and leaves the table unchanged; after ENGINE_READ_ONLY the manifest may have
   * changed.
   */
  append(minSequence: number): Segment {
    const segment = this.createFile(minSequence);
    try {
      this.#list([...this.#listed, segment]);
    } catch (cause) {
      segment.file.closeSync();
      this.#release(segment);
      throw ioError(cause, `cannot add ${segment.file.path} to the manifest`, segment.file.path);
    }
    return segment;
  }

  /** Creates an empty segment with a slot; the manifest does not list it yet. */
  createFile(minSequence: number): Segment {
    const { fileSystem, dir, durability } = this.#options;
    const id = ++this.#lastId;
    const created = createLogFile(fileSystem, getSegmentPath(dir, id), id, durability);
    const file = addToCache(fileSystem, created);
    const slot = this.#freeSlots.pop() ?? this.#bySlot.length;
    const segment = createEmptySegment(id, slot, file);
    segment.minSequence = minSequence;
    this.#bySlot[slot] = segment;
    this.onSlot(slot, id);
    return segment;
  }

  /** Writes the manifest, with the length of the last segment only if the store is `closed`. */
  writeManifest(closed = false): void {
    this.#list(this.#listed, closed);
  }

  /** Replaces the merged segments by the outputs in the manifest. Throws like `append`. */
  replace(merged: readonly Segment[], outputs: readonly Segment[]): void {
    const kept = this.#listed.filter((segment) => !merged.includes(segment));
    this.#list([...outputs, ...kept]);
  }

  /** Writes the manifest, and only then changes the table. */
  #list(segments: readonly Segment[], closed = false): void {
    const entries = segments.map(({ id, sizeBytes }, i) => ({
      name: formatLogName(id),
      sizeBytes: i < segments.length - 1 || closed ? sizeBytes : undefined,
    }));
    writeManifest(this.#options.fileSystem, this.#options.dir, entries);
    this.#listed = segments;
  }

  /** Removes an unlisted segment that nothing reads, now or at the next open. */
  remove(segment: Segment): void {
    assert(!this.#listed.includes(segment), "I2: cannot remove a segment that the manifest lists");
    segment.file.closeSync();
    this.#release(segment);
    this.onRemoved(segment.id);
    const { fileSystem, dir } = this.#options;
    ignoreIoErrors(() => {
      fileSystem.removeSync(segment.file.path);
      fileSystem.removeSync(path.join(dir, formatHintName(segment.id)));
    });
  }

  #release({ slot, liveBytes }: Segment): void {
    assert(liveBytes === 0, "I4: cannot free the slot of a segment that has live records");
    this.#bySlot[slot] = undefined;
    this.#freeSlots.push(slot);
    this.onSlot(slot);
  }

  closeFiles(): void {
    for (const segment of this.#bySlot) segment?.file.closeSync();
  }
}
