// A cursor over an index returns ids in the order of their keys, as of a snapshot. The engine reads
// the values.
//
// Invariants:
//  I1. The cursor sees the state of its snapshot, whatever is written, inserted or merged
//      meanwhile.
//  I2. If the ordered index has changed since the last step, the cursor seeks again from the last
//      key.

import assert from "node:assert";
import type { Cursor, ScanChunk, ScanOptions } from "../../engine.ts";
import { FlatChunk, toScanBounds } from "../../scan.ts";
import type { OrderedIndex, OrderedPosition } from "./ordered-index.ts";
import type { IndexSnapshot, VersionedIndex } from "./versioned-index.ts";

const CHUNK_BYTES = 64 * 1024;
const CHUNK_RECORDS = 512;
/** The number of records in the first batch. Each later batch is twice as large. */
const FIRST_RECORDS = 32;
/**
 * The number of 32-bit words that locate one record of a batch: the id of its index entry, and the
 * entry's words `a`, `b` and `c` (entry-arena.ts). Word `a` is 0 if the key is absent, and `c` is
 * the length of the value.
 */
const LOCATION_WORDS = 4;
const NO_LOCATIONS = new Uint32Array(0);

/** Copies an entry's key and value into the chunk. Its words `a`, `b` and `c` locate the value. */
export type ReadRecord = (
  chunk: FlatChunk,
  id: number,
  a: number,
  b: number,
  c: number,
  keysOnly: boolean,
) => void;

/** Reads many records at once, for engines in which that is cheaper than reading them singly. */
export interface BatchReader {
  /**
   * `locations` has four words per record: id, a, b, c. The result is valid until the next call.
   */
  read(locations: Uint32Array, count: number): ScanChunk;
}

export interface IndexCursorDeps {
  readonly versions: VersionedIndex;
  readonly order: OrderedIndex;
  readonly snapshot: IndexSnapshot;
  /** Whether the cursor owns the snapshot, and must close it when the scan ends. */
  readonly ownsSnapshot: boolean;
  readonly readRecord: ReadRecord;
  /** Reads the values of the scan; undefined to read them one by one. */
  readonly batchReader: BatchReader | undefined;
  /** Throws when the engine is closed. */
  readonly assertOpen: () => void;
}

export class IndexCursor implements Cursor {
  readonly #deps: IndexCursorDeps;
  readonly #reverse: boolean;
  readonly #keysOnly: boolean;
  readonly #lower: Uint8Array | undefined;
  readonly #lowerInclusive: boolean;
  readonly #upper: Uint8Array | undefined;
  readonly #upperInclusive: boolean;
  readonly #chunk = new FlatChunk();
  /** The record locations of a batch; grows as needed. Undefined if records are read one by one. */
  #locations: Uint32Array | undefined;
  #batchRecords = FIRST_RECORDS;
  #remaining: number;
  #position: OrderedPosition;
  #lastId = 0;
  #changesSeen: number;
  #done = false;

  constructor(deps: IndexCursorDeps, options: ScanOptions) {
    this.#deps = deps;
    const range = toScanBounds(options);
    this.#reverse = range.reverse;
    this.#keysOnly = range.keysOnly;
    this.#lower = range.lower;
    this.#lowerInclusive = range.lowerInclusive;
    this.#upper = range.upper;
    this.#upperInclusive = range.upperInclusive;
    this.#remaining = range.limit < 0 ? Number.POSITIVE_INFINITY : range.limit;
    const isBatched = deps.batchReader !== undefined && !this.#keysOnly;
    this.#locations = isBatched ? NO_LOCATIONS : undefined;
    this.#position = this.#seekToStart();
    this.#changesSeen = deps.order.changes;
  }

  next(): ScanChunk | undefined {
    if (this.#done) return undefined;
    this.#deps.assertOpen();
    this.#reseekIfChanged();
    if (this.#locations !== undefined)
      return this.#nextBatch(this.#locations, this.#deps.batchReader!);
    const { versions, snapshot, readRecord } = this.#deps;
    this.#chunk.clear();
    while (
      this.#remaining > 0 &&
      this.#chunk.count < CHUNK_RECORDS &&
      this.#chunk.byteLength < CHUNK_BYTES
    ) {
      const id = this.#step();
      if (id === 0) {
        this.#remaining = 0;
        break;
      }
      this.#lastId = id;
      versions.read(id, snapshot);
      if (versions.a === 0) continue;
      readRecord(this.#chunk, id, versions.a, versions.b, versions.c, this.#keysOnly);
      this.#remaining--;
    }
    if (this.#remaining === 0) this.close();
    return this.#chunk.count > 0 ? this.#chunk : undefined;
  }

  #nextBatch(buffer: Uint32Array, reader: BatchReader): ScanChunk | undefined {
    const { versions, snapshot } = this.#deps;
    let locations = buffer;
    const neededLength = Math.min(this.#batchRecords, this.#remaining) * LOCATION_WORDS;
    if (locations.length < neededLength)
      this.#locations = locations = new Uint32Array(neededLength);
    let count = 0;
    let bytes = 0;
    while (this.#remaining > 0 && count < this.#batchRecords && bytes < CHUNK_BYTES) {
      const id = this.#step();
      if (id === 0) {
        this.#remaining = 0;
        break;
      }
      this.#lastId = id;
      versions.read(id, snapshot);
      if (versions.a === 0) continue;
      const at = count++ * LOCATION_WORDS;
      locations[at] = id;
      locations[at + 1] = versions.a;
      locations[at + 2] = versions.b;
      locations[at + 3] = versions.c;
      bytes += versions.index.entries.keyLength(id) + versions.c;
      this.#remaining--;
    }
    this.#batchRecords = Math.min(CHUNK_RECORDS, this.#batchRecords * 2);
    // Read the records before closing the snapshot, which keeps them from being reclaimed.
    const chunk = count > 0 ? reader.read(locations, count) : undefined;
    if (this.#remaining === 0) this.close();
    return chunk;
  }

  close(): void {
    if (this.#done) return;
    this.#done = true;
    if (this.#deps.ownsSnapshot) this.#deps.snapshot.close();
  }

  #seekToStart(): OrderedPosition {
    const { order } = this.#deps;
    if (this.#reverse) {
      return this.#upper === undefined
        ? order.end()
        : order.seek(this.#upper, this.#upperInclusive);
    }
    return this.#lower === undefined
      ? order.first()
      : order.seek(this.#lower, !this.#lowerInclusive);
  }

  #reseekIfChanged(): void {
    const { order, versions } = this.#deps;
    if (order.changes === this.#changesSeen) return;
    this.#changesSeen = order.changes;
    if (this.#lastId === 0) this.#position = this.#seekToStart();
    else this.#position = order.seek(versions.index.entries.keyView(this.#lastId), !this.#reverse);
    assert(this.#deps.snapshot.open, "I1: a cursor's snapshot must be open while it is read");
  }

  /** Returns the next id within the bounds, or 0. */
  #step(): number {
    const { order, versions } = this.#deps;
    const entries = versions.index.entries;
    assert(
      order.changes === this.#changesSeen,
      "I2: the ordered index must not change while a scan chunk is read",
    );
    const id = this.#reverse ? order.backward(this.#position) : order.forward(this.#position);
    if (id === 0) return 0;
    const bound = this.#reverse ? this.#lower : this.#upper;
    if (bound === undefined) return id;
    const comparison = entries.compareKey(id, bound);
    if (this.#reverse) return comparison > 0 || (comparison === 0 && this.#lowerInclusive) ? id : 0;
    return comparison < 0 || (comparison === 0 && this.#upperInclusive) ? id : 0;
  }
}
