// Iterates in key order over the entries of one part of the store: a memtable, a table, or a level
// of tables. Scans and compactions merge several such sources. A source works on one batch of
// entries (an EntryRun) at a time, which its feeder fills. "Run" in this file means such a batch,
// not a sorted run of the tree.
//
// Invariants:
//  I1. If keys were added to a memtable or rolled back since the last run was filled, the source
//      seeks again from the last returned key.

import assert from "node:assert";
import type { OrderedIndex, OrderedPosition } from "../../storage/index/ordered-index.ts";
import { compareKeys, compareRanges, copyKey } from "../../storage/keys.ts";
import type { Memtable } from "../memtable.ts";
import { BlockSeeker, EntryKind, prefetchBlock } from "./block.ts";
import { EntryRun } from "./entry-run.ts";
import type { Table } from "./table.ts";
import { isStoredPlain } from "./table-file.ts";
import type { TableIndex } from "./table-index.ts";

/** The key where a scan begins. */
export interface Bound {
  readonly key: Uint8Array;
  readonly inclusive: boolean;
}

/**
 * Supplies consecutive ranges of entries in scan order. Within a range the entries are always
 * ascending, even in a reverse scan.
 */
interface Feeder {
  /**
   * Fills the run with the next range, which is never empty; returns false at the end. All calls
   * must pass the same run, which also holds the feeder's buffers.
   */
  fill(run: EntryRun): boolean;
  /** The memtable or table that the last range came from. */
  readonly origin: Pick<Memtable | Table, "deletesSkipped">;
}

export class EntrySource {
  readonly run: EntryRun;
  readonly #feeder: Feeder;
  readonly #reverse: boolean;
  /** The index of the current entry in the run. */
  at = -1;
  /** The index of the run's last entry in scan direction. */
  lastAt = -1;
  /**
   * A numeric prefix of the current key, for fast comparisons during a merge
   * (single-sources.ts).
   */
  head = 0;
  /** The priority of this source during a merge; lower for a newer part of the store. */
  rank = 0;
  /**
   * The location of the current key in `run.keys`. All fields of the current entry are invalid when
   * the source is `done`.
   */
  keyStart = 0;
  keyLength = 0;
  done = false;

  /** Begins at the first entry at or after the bound, in scan direction. */
  constructor(feeder: Feeder, reverse: boolean, start: Bound | undefined, run = new EntryRun()) {
    this.run = run;
    this.#feeder = feeder;
    this.#reverse = reverse;
    this.#refill();
    if (start !== undefined) while (!this.done && this.#isBefore(start)) this.advance();
  }

  get sequence(): number {
    return this.run.sequences[this.at]!;
  }

  get kind(): EntryKind {
    return this.run.kinds[this.at] as EntryKind;
  }

  get isDelete(): boolean {
    return this.kind === EntryKind.delete;
  }

  get valueStart(): number {
    return this.run.valueStarts[this.at]!;
  }

  get valueLength(): number {
    return this.run.valueLengths[this.at]!;
  }

  advance(): void {
    if (this.at === this.lastAt) this.#refill();
    else {
      this.at += this.#reverse ? -1 : 1;
      this.#load();
    }
  }

  /**
   * Counts the current entry as a delete that a read skipped. Returns the new count of the memtable
   * or table that it came from.
   */
  countSkipped(): number {
    return ++this.#feeder.origin.deletesSkipped;
  }

  #refill(): void {
    this.done = !this.#feeder.fill(this.run);
    if (this.done) return;
    this.at = this.#reverse ? this.run.count - 1 : 0;
    this.lastAt = this.run.count - 1 - this.at;
    this.#load();
  }

  #load(): void {
    const { run } = this;
    const at = this.at;
    const start = run.keyStarts[at]!;
    this.keyStart = start;
    this.keyLength = run.keyEnds[at]! - start;
  }

  #isBefore({ key, inclusive }: Bound): boolean {
    const order = compareRanges(this.run.keys, this.keyStart, this.keyLength, key, 0, key.length);
    if (order === 0) return !inclusive;
    return this.#reverse ? order > 0 : order < 0;
  }
}

/**
 * Merges several sources. They are kept in order by insertion sort, which is fastest for so few
 * sources.
 */
export class MergedSources {
  readonly #sources: EntrySource[];
  readonly #sign: number;

  /**
   * If two sources hold the same key with sequence number 0, the earlier source counts as newer.
   */
  constructor(sources: readonly EntrySource[], reverse: boolean) {
    this.#sign = reverse ? -1 : 1;
    this.#sources = [];
    for (const source of sources) {
      if (source.done) continue;
      let at = this.#sources.length;
      while (at > 0 && this.#sign * compareSources(this.#sources[at - 1]!, source) > 0) at--;
      this.#sources.splice(at, 0, source);
    }
  }

  /** The source with the next entry; undefined at the end. */
  get top(): EntrySource | undefined {
    return this.#sources[0];
  }

  /** Advances the top source, and restores the order of the sources. */
  advance(): void {
    const sources = this.#sources;
    const moved = sources[0]!;
    moved.advance();
    if (moved.done) {
      sources.shift();
      return;
    }
    const count = sources.length;
    let at = 0;
    while (at + 1 < count && this.#sign * compareSources(sources[at + 1]!, moved) < 0) {
      sources[at] = sources[at + 1]!;
      at++;
    }
    sources[at] = moved;
  }
}

/**
 * Returns a negative number if the left entry comes first. Entries are ordered by ascending key,
 * then newest first.
 */
function compareSources(left: EntrySource, right: EntrySource): number {
  const order = compareRanges(
    left.run.keys,
    left.keyStart,
    left.keyLength,
    right.run.keys,
    right.keyStart,
    right.keyLength,
  );
  return order !== 0 ? order : right.sequence - left.sequence;
}

/** Holds a copy of the last key in a reused buffer. */
export class LastKey {
  #bytes = new Uint8Array(256);
  #length = -1;

  /**
   * Compares the last key with the given key. The result is negative if the last key sorts first,
   * or if there is no last key yet.
   */
  compareTo(keys: Uint8Array, start: number, length: number): number {
    if (this.#length < 0) return -1;
    return compareRanges(this.#bytes, 0, this.#length, keys, start, length);
  }

  set(keys: Uint8Array, start: number, length: number): void {
    if (length > this.#bytes.length) this.#bytes = new Uint8Array(length * 2);
    for (let i = 0; i < length; i++) this.#bytes[i] = keys[start + i]!;
    this.#length = length;
  }

  /** Stores the given key as the last key, and returns whether it differs from the previous one. */
  update(keys: Uint8Array, start: number, length: number): boolean {
    if (this.compareTo(keys, start, length) === 0) return false;
    this.set(keys, start, length);
    return true;
  }
}

/** The number of entries per run starts small and then grows, so that short scans stay cheap. */
const RUN_ENTRIES_MIN = 2;
const RUN_ENTRIES_MAX = 128;
/** The record offsets of the run that is being filled. */
const OFFSETS = new Uint32Array(RUN_ENTRIES_MAX);

// Fills runs with the entries of a memtable, as of a sequence number.

export class MemtableFeeder implements Feeder {
  readonly #memtable: Memtable;
  readonly #reverse: boolean;
  readonly #sequence: number;
  #bound: Bound | undefined;
  #order: OrderedIndex;
  #changesSeen: number;
  #position: OrderedPosition;
  #runEntries = RUN_ENTRIES_MIN;

  constructor(memtable: Memtable, sequence: number, reverse: boolean, start: Bound | undefined) {
    this.#memtable = memtable;
    this.#sequence = sequence;
    this.#reverse = reverse;
    this.#bound = start;
    this.#order = memtable.order;
    this.#changesSeen = this.#order.changes;
    this.#position = this.#seek();
  }

  get origin(): Memtable {
    return this.#memtable;
  }

  fill(run: EntryRun): boolean {
    this.#reseekIfChanged();
    let count = 0;
    while (count === 0) {
      const idCount = this.#readNextIds(OFFSETS);
      if (idCount === 0) return false;
      count = this.#memtable.resolveAll(OFFSETS, idCount, this.#sequence);
    }
    const { image } = this.#memtable;
    const last = OFFSETS[count - 1]!;
    const key = copyKey(image.buffer.bytes, image.keyStart(last), image.keyLength(last));
    this.#bound = { key, inclusive: false };
    for (let i = 0, j = count - 1; this.#reverse && i < j; i++, j--) {
      const offset = OFFSETS[i]!;
      OFFSETS[i] = OFFSETS[j]!;
      OFFSETS[j] = offset;
    }
    run.viewLog(image, OFFSETS, count);
    this.#runEntries = Math.min(RUN_ENTRIES_MAX, this.#runEntries * 4);
    return true;
  }

  /** Writes the next ids from the ordered index to `ids`, and returns their number. */
  #readNextIds(ids: Uint32Array): number {
    const order = this.#order;
    const position = this.#position;
    let count = 0;
    while (count < this.#runEntries) {
      const id = this.#reverse ? order.backward(position) : order.forward(position);
      if (id === 0) break;
      ids[count++] = id;
    }
    return count;
  }

  #reseekIfChanged(): void {
    const { order } = this.#memtable;
    if (order === this.#order && order.changes === this.#changesSeen) return;
    this.#order = order;
    this.#changesSeen = order.changes;
    this.#position = this.#seek();
    assert(
      this.#order.changes === this.#changesSeen,
      "I1: the ordered index changed during the seek",
    );
  }

  #seek(): OrderedPosition {
    const bound = this.#bound;
    if (this.#reverse) {
      return bound === undefined ? this.#order.end() : this.#order.seek(bound.key, bound.inclusive);
    }
    return bound === undefined
      ? this.#order.first()
      : this.#order.seek(bound.key, !bound.inclusive);
  }
}

const AHEAD_BYTES_MIN = 16 * 1024;
const SEEKER = new BlockSeeker();
/** A scan first decodes only about this many entries, and the rest of the block if it continues. */
const FIRST_ENTRIES = 2;

export interface FeederOptions {
  readonly reverse: boolean;
  readonly start: Bound | undefined;
  /** The maximum number of bytes per read. */
  readonly aheadBytesMax: number;
  /** Called with the number of bytes read. */
  readonly onRead: (bytes: number) => void;
  /** Reads all blocks from the file, bypassing the cache. Default: false. */
  readonly ignoresCache?: boolean;
  /** For a short scan, about how many bytes it will read from these tables. Default: unknown. */
  readonly expectedBytes?: number | undefined;
}

// Fills runs with the blocks of tables, forwards or backwards, with read-ahead.
//
// Steps of `fill`:
//  1. If the block is cached, use it. A short scan uses the cache as gets do. Another scan marks or
//     adds only its first block, so that it does not evict what other reads need.
//  2. Otherwise read neighbouring blocks with one call. The first read has the expected size, or
//     one block, and the size then doubles up to `aheadBytesMax`.

export class TableFeeder implements Feeder {
  readonly #tables: readonly Table[];
  readonly #options: FeederOptions;
  #tableIndex: number;
  #index: TableIndex | undefined;
  #blockIndex = 0;
  /** The run holds the stored blocks from `#aheadFrom` (inclusive) to `#aheadTo` (exclusive). */
  #aheadFrom = 0;
  #aheadTo = 0;
  #aheadBytes = 0;
  /** A short scan is expected to read this many more bytes. The number may become negative. */
  #expectedBytes: number;
  /** Whether the last block lies in the run's `storedBlocks`, because it is not compressed. */
  #isInRun = false;
  #isFirst = true;
  /** Whether the last block came from a table image (table-image.ts), which stores full keys. */
  #hasFullKeys = false;
  /** The offset of the undecoded remainder of the first block; 0 if there is none. */
  #remainderOffset = 0;

  /** @param tables sorted by key, and not overlapping */
  constructor(tables: readonly Table[], options: FeederOptions) {
    this.#tables = tables;
    this.#options = options;
    this.#expectedBytes = options.expectedBytes ?? 0;
    this.#tableIndex = this.#findFirstTable();
  }

  get origin(): Table {
    return this.#tables[this.#tableIndex]!;
  }

  fill(run: EntryRun): boolean {
    if (this.#remainderOffset > 0) {
      this.#remainderOffset = this.#unpack(run, run.values, this.#remainderOffset);
      return true;
    }
    if (!this.#enterBlock()) return false;
    const table = this.#tables[this.#tableIndex]!;
    const { reverse, start, ignoresCache = false, onRead } = this.#options;
    const isFirst = this.#isFirst;
    this.#isFirst = false;
    this.#isInRun = false;
    const borrowed =
      isFirst && !ignoresCache
        ? table.readFirstScanBlock(this.#blockIndex, onRead)
        : this.#readBlock(table, this.#blockIndex, run);
    this.#hasFullKeys = table.image !== undefined && !ignoresCache;
    // Other blocks do not stay valid while other sources read (I4 in table.ts).
    const block = this.#hasFullKeys || this.#isInRun ? borrowed : run.copyBlock(borrowed);
    if (this.#hasFullKeys) prefetchBlock(block);
    if (isFirst && !reverse && start !== undefined) {
      const from = SEEKER.findRestartBefore(block, start.key);
      this.#remainderOffset = this.#unpack(run, block, from, FIRST_ENTRIES);
    } else this.#unpack(run, block);
    this.#blockIndex += reverse ? -1 : 1;
    return true;
  }

  #unpack(run: EntryRun, block: Uint8Array, from?: number, entriesMin?: number): number {
    const { baseSequence } = this.origin.metadata;
    return this.#hasFullKeys
      ? run.decodeFullKeys(block, baseSequence, from, entriesMin)
      : run.decode(block, baseSequence, from, entriesMin);
  }

  /** Moves `#blockIndex` to an existing block, in the next table if necessary. */
  #enterBlock(): boolean {
    const { reverse } = this.#options;
    for (;;) {
      if (this.#index === undefined) {
        const table = this.#tables[this.#tableIndex];
        if (table === undefined) return false;
        this.#index = table.loadIndexAndFilter().index;
        this.#aheadTo = this.#aheadFrom;
        this.#blockIndex = this.#findFirstBlock(table, this.#index);
      }
      if (this.#blockIndex >= 0 && this.#blockIndex < this.#index.blockCount) return true;
      this.#index = undefined;
      this.#tableIndex += reverse ? -1 : 1;
    }
  }

  #findFirstTable(): number {
    const { reverse, start } = this.#options;
    const tables = this.#tables;
    if (start === undefined) return reverse ? tables.length - 1 : 0;
    const { key } = start;
    let low = 0;
    let high = tables.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { smallest, largest } = tables[middle]!.metadata;
      const isBefore = reverse ? compareKeys(smallest, key) <= 0 : compareKeys(largest, key) < 0;
      if (isBefore) low = middle + 1;
      else high = middle;
    }
    return reverse ? low - 1 : low;
  }

  #findFirstBlock(table: Table, index: TableIndex): number {
    const { reverse, start } = this.#options;
    const last = index.blockCount - 1;
    if (start === undefined) return reverse ? last : 0;
    const { smallest, largest } = table.metadata;
    if (compareKeys(start.key, smallest) < 0) return reverse ? -1 : 0;
    if (compareKeys(start.key, largest) > 0) return reverse ? last : last + 1;
    return index.findBlock(start.key);
  }

  #readBlock(table: Table, number: number, run: EntryRun): Uint8Array {
    const { ignoresCache = false, expectedBytes } = this.#options;
    const isShort = expectedBytes !== undefined;
    const { offsets } = this.#index!;
    const offset = offsets[number]!;
    const storedLength = offsets[number + 1]! - offset;
    this.#expectedBytes -= storedLength;
    const cached = ignoresCache ? undefined : table.peekCachedBlock(number, isShort);
    if (cached !== undefined) return cached;
    if (number < this.#aheadFrom || number >= this.#aheadTo) this.#readAhead(table, number, run);
    const at = offset - offsets[this.#aheadFrom]!;
    const block = table.reader.decode(run.storedBlocks, at, offset, storedLength);
    this.#isInRun = isStoredPlain(run.storedBlocks, at + storedLength);
    if (isShort) table.offerBlock(number, block);
    else if (!ignoresCache) table.countRead();
    return block;
  }

  #readAhead(table: Table, number: number, run: EntryRun): void {
    const { offsets, blockCount } = this.#index!;
    const { reverse, aheadBytesMax, onRead } = this.#options;
    const expectedBytes = this.#expectedBytes + offsets[number + 1]! - offsets[number]!;
    const wantedBytes = Math.min(aheadBytesMax, Math.max(this.#aheadBytes, expectedBytes));
    let from = number;
    let to = number + 1;
    if (reverse) {
      while (from > 0 && offsets[to]! - offsets[from - 1]! <= wantedBytes) from--;
    } else {
      while (to < blockCount && offsets[to + 1]! - offsets[from]! <= wantedBytes) to++;
    }
    this.#aheadBytes = Math.min(aheadBytesMax, Math.max(AHEAD_BYTES_MIN, this.#aheadBytes * 2));
    const length = offsets[to]! - offsets[from]!;
    table.reader.readStored(run.reserveStoredBlocks(length), offsets[from]!, length);
    this.#aheadFrom = from;
    this.#aheadTo = to;
    onRead(length);
  }
}
