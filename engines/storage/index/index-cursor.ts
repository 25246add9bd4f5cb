// A cursor over an index selects records in the order of their keys, as of a snapshot, one batch at
// a time. The engine copies each batch into the cursor's chunk.
//
// Invariants:
//  I1. The cursor sees the state of its snapshot, whatever is written, inserted or merged
//      meanwhile.
//  I2. If the ordered index has changed since the last step, the cursor seeks again from the last
//      key. After a rebuild it does so in the new index, whose ids are different.
//  I3. No chunk is returned after an error, because the records of that batch would be missing.

import assert from "node:assert";
import type { Cursor, ScanChunk, ScanOptions } from "../../engine.ts";
import { FlatChunk, toScanBounds } from "../../scan.ts";
import { countChunkGarbage } from "../garbage.ts";
import { copyBytes } from "../record.ts";
import type { EntryArena } from "./entry-arena.ts";
import { LEAF_MAX, type Leaf, type OrderedIndex, type OrderedPosition } from "./ordered-index.ts";
import type { IndexSnapshot, VersionedIndex } from "./versioned-index.ts";

export const CHUNK_BYTES = 64 * 1024;
/** The size of the first batch of a scan whose length is unknown. Later batches double. */
const FIRST_RECORDS = 32;
/** A batch that skips this many deleted keys removes the deleted keys of its leaf. */
const SKIPPED_KEYS_MAX = 32;
/**
 * The number of 32-bit words that locate one record of a batch: the id of its index entry, and the
 * entry's words `a`, `b` and `c` (entry-arena.ts). Word `c` is the length of the value.
 */
export const LOCATION_WORDS = 4;

/** Records from one leaf of the ordered index. */
export interface RecordBatch {
  count: number;
  readonly locations: Uint32Array;
  /** The slot of each record in the leaf. */
  readonly slots: Uint16Array;
}

/** A batch is read before `next` returns, so all cursors of a thread share one. */
const BATCH: RecordBatch = {
  count: 0,
  locations: new Uint32Array(LEAF_MAX * LOCATION_WORDS),
  slots: new Uint16Array(LEAF_MAX),
};

export interface BatchReader {
  /** Adds the keys and values of the batch to the chunk. */
  read(batch: RecordBatch, chunk: FlatChunk, leaf: Leaf): void;
  /**
   * Adds the newest records of up to `count` slots of a leaf with shortcuts, from `firstSlot` on in
   * the direction `step`. It stops at a slot without a valid shortcut, and at `CHUNK_BYTES`.
   */
  readShortcuts?(
    leaf: Leaf,
    firstSlot: number,
    step: number,
    count: number,
    chunk: FlatChunk,
  ): void;
}

/**
 * Adds a record to a chunk whose used size is a multiple of 4, and keeps it so. The value is the
 * given range of `from`.
 */
export function pushRecord(
  chunk: FlatChunk,
  entries: EntryArena,
  id: number,
  from: Uint8Array,
  valueStart: number,
  valueLength: number,
): void {
  const keyLength = entries.keyLength(id);
  const paddedKeyLength = (keyLength + 3) & ~3;
  const at = chunk.reserve(paddedKeyLength + ((valueLength + 3) & ~3));
  const { words, bytes } = chunk.buffer;
  entries.copyKeyWords(id, words, at >>> 2);
  copyBytes(from, valueStart, valueLength, bytes, at + paddedKeyLength);
  chunk.add(at, keyLength, at + paddedKeyLength, valueLength);
}

const NO_BYTES = new Uint8Array(0);

export interface IndexCursorDeps {
  readonly versions: VersionedIndex;
  /** Returns the current ordered index. */
  readonly getOrder: () => OrderedIndex;
  /** The cursor's own snapshot, which it closes when the scan ends. */
  readonly snapshot: IndexSnapshot;
  readonly batchReader: BatchReader;
  /** Throws when the engine is closed. */
  readonly assertOpen: () => void;
  /** Called with the bytes of returned keys and values. */
  readonly onRead: (bytes: number) => void;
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
  #batchRecords: number;
  #remaining: number;
  #position: OrderedPosition;
  #order: OrderedIndex;
  /** The entries that the ids of `#order` and `#lastId` refer to. */
  #entries: EntryArena;
  /** The last key that was visited: its id, or else a copy of it from before a rebuild. */
  #lastId = 0;
  #lastKey: Uint8Array | undefined;
  #changesSeen: number;
  #failure: unknown;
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
    const hasEnd = (this.#reverse ? this.#lower : this.#upper) !== undefined;
    this.#batchRecords = this.#remaining <= LEAF_MAX && !hasEnd ? LEAF_MAX : FIRST_RECORDS;
    this.#order = deps.getOrder();
    this.#entries = deps.versions.index.entries;
    this.#position = this.#seekToStart();
    this.#changesSeen = this.#order.changes;
  }

  next(): ScanChunk | undefined {
    const chunk = this.#chunk;
    if (!this.#done) {
      this.#deps.assertOpen();
      chunk.clear();
      this.#fillChunk();
      this.#batchRecords = Math.min(LEAF_MAX, this.#batchRecords * 2);
      // This comes after the read, since the snapshot keeps the records from being reclaimed.
      if (this.#remaining === 0) this.close();
      if (chunk.count > 0) {
        this.#deps.onRead(chunk.byteLength);
        countChunkGarbage(chunk.count);
        return chunk;
      }
    }
    chunk.release();
    return undefined;
  }

  #fillChunk(): void {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      while (this.#chunk.count === 0 && this.#remaining > 0) this.#readBatch();
    } catch (error) {
      this.#failure = error;
      throw error;
    }
  }

  #readBatch(): void {
    this.#reseekIfChanged();
    const { versions, batchReader } = this.#deps;
    const order = this.#order;
    const leaf = order.enterLeaf(this.#position, this.#reverse);
    if (leaf === undefined) {
      this.#remaining = 0;
      return;
    }
    const { entries } = versions.index;
    if (this.#followShortcuts(leaf)) return;
    const skipped = this.#selectRecords(leaf);
    if (this.#keysOnly) {
      for (let i = 0; i < BATCH.count; i++) {
        pushRecord(this.#chunk, entries, BATCH.locations[i * LOCATION_WORDS]!, NO_BYTES, 0, 0);
      }
    } else batchReader.read(BATCH, this.#chunk, leaf);
    if (skipped >= SKIPPED_KEYS_MAX && versions.hasOneState) {
      order.removeFromLeaf(this.#position.leaf, (id) => entries.a(id) === 0);
    }
  }

  /** Fills the chunk without reading index entries, if possible. Returns whether it has records. */
  #followShortcuts(leaf: Leaf): boolean {
    const { versions, snapshot, batchReader } = this.#deps;
    if (leaf.shortcuts === undefined || this.#keysOnly || !versions.isCurrent(snapshot)) {
      return false;
    }
    const position = this.#position;
    const step = this.#reverse ? -1 : 1;
    const first = this.#reverse ? position.at - 1 : position.at;
    const slotCount = this.#reverse ? position.at : leaf.count - position.at;
    let countMax = Math.min(slotCount, this.#batchRecords, this.#remaining);
    if (this.#isPastEnd(leaf.ids[first + step * (countMax - 1)]!)) {
      // Search for the first slot that is past the end.
      for (let low = 0; low < countMax;) {
        const middle = (low + countMax) >>> 1;
        if (this.#isPastEnd(leaf.ids[first + step * middle]!)) countMax = middle;
        else low = middle + 1;
      }
    }
    batchReader.readShortcuts?.(leaf, first, step, countMax, this.#chunk);
    const { count } = this.#chunk;
    if (count === 0) return false;
    this.#lastId = leaf.ids[first + step * (count - 1)]!;
    position.at += step * count;
    this.#remaining -= count;
    return true;
  }

  /** Fills the batch from the leaf, and returns the number of absent keys that it skipped. */
  #selectRecords({ ids, count: idCount }: Leaf): number {
    const { versions, snapshot } = this.#deps;
    const { entries } = versions.index;
    const { locations, slots } = BATCH;
    const reverse = this.#reverse;
    const countMax = Math.min(this.#batchRecords, this.#remaining);
    const end = reverse ? 0 : idCount;
    let { at } = this.#position;
    if (reverse) entries.prefetch(ids, Math.max(0, at - countMax), at);
    else entries.prefetch(ids, at, Math.min(idCount, at + countMax));
    let count = 0;
    let skipped = 0;
    for (let bytes = 0; at !== end && count < countMax && bytes < CHUNK_BYTES;) {
      const slot = reverse ? --at : at++;
      const id = ids[slot]!;
      if (this.#isPastEnd(id)) {
        this.#remaining = count;
        break;
      }
      this.#lastId = id;
      versions.read(id, snapshot);
      if (versions.a === 0) {
        skipped++;
        continue;
      }
      slots[count] = slot;
      const base = count++ * LOCATION_WORDS;
      locations[base] = id;
      locations[base + 1] = versions.a;
      locations[base + 2] = versions.b;
      locations[base + 3] = versions.c;
      bytes += entries.keyLength(id) + (this.#keysOnly ? 0 : versions.c);
    }
    this.#position.at = at;
    this.#remaining -= count;
    BATCH.count = count;
    return skipped;
  }

  close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#deps.snapshot.close();
  }

  #seekToStart(): OrderedPosition {
    const order = this.#order;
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
    if (this.#order.changes === this.#changesSeen) return;
    const lastKey = this.#lastId === 0 ? this.#lastKey : this.#entries.keyView(this.#lastId);
    const { entries } = this.#deps.versions.index;
    if (entries !== this.#entries) {
      this.#order = this.#deps.getOrder();
      this.#entries = entries;
      this.#lastId = 0;
      this.#lastKey = lastKey?.slice();
    }
    this.#changesSeen = this.#order.changes;
    this.#position =
      lastKey === undefined ? this.#seekToStart() : this.#order.seek(lastKey, !this.#reverse);
    assert(this.#deps.snapshot.open, "I1: a cursor's snapshot must be open while it is read");
  }

  #isPastEnd(id: number): boolean {
    const bound = this.#reverse ? this.#lower : this.#upper;
    if (bound === undefined) return false;
    const order = this.#deps.versions.index.entries.compareKey(id, bound);
    if (order === 0) return !(this.#reverse ? this.#lowerInclusive : this.#upperInclusive);
    return this.#reverse ? order < 0 : order > 0;
  }
}
