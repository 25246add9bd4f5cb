// The fast path for a scan that returns one record, as a seek does. A regular cursor (scan.ts)
// decodes entries, merges them, and pins the state of the store; here the record is found and
// copied before `scan` returns.
//
// Steps:
//  1. Find the first entry at or after the bound in every memtable, level 0 table and deeper level,
//     from newest to oldest. The smallest key wins, and among equal keys the first one found.
//  2. If that entry is a delete, or points to a large value, fall back to a regular cursor. Also
//     fall back if a read fails, since a scan must report errors from `next`, not from `scan`.
//
// Within a block the search steps over entries as BlockSeeker does (block.ts). The entry at which
// it stops shares its `shared` prefix not only with the previous entry but also with the target
// key. So its key is that prefix of the target, followed by the entry's own suffix.

import assert from "node:assert";
import type { Cursor, ScanChunk, ScanOptions } from "../../engine.ts";
import { EngineError } from "../../errors.ts";
import { VarintReader } from "../../storage/codecs/varint.ts";
import { compareKeys, compareRanges } from "../../storage/keys.ts";
import { copyBytes, ReadPool } from "../../storage/record.ts";
import type { Memtable } from "../memtable.ts";
import { BlockSeeker, readBlockUint32 } from "../table/block.ts";
import type { Table } from "../table/table.ts";
import type { Tree } from "../tree.ts";
import { findTableIndex } from "../version.ts";
import type { ScanCounters } from "./scan.ts";

const EMPTY = new Uint8Array(0);
const NO_ID = 0;
const KEY_BUFFER_BYTES = 256;

export class FirstRecordFinder {
  readonly #tree: Tree;
  readonly #counters: ScanCounters;
  readonly #assertOpen: () => void;
  readonly #pool = new ReadPool();
  readonly #seeker = new BlockSeeker();
  readonly #ids = new Uint32Array(1);
  /** The target key, and whether the target itself is excluded. */
  #bound: Uint8Array = EMPTY;
  #isExclusive = false;
  /** This field and the following ones describe the smallest entry found so far. */
  #hasFound = false;
  #isValue = false;
  #keys: Uint8Array = EMPTY;
  #keyStart = 0;
  #keyLength = 0;
  #values: Uint8Array = EMPTY;
  #valueStart = 0;
  #valueLength = 0;
  /** Whether `#values` is a block, which reading another block overwrites (I4 in table.ts). */
  #isValueBorrowed = false;
  /** The buffer for the next key from a block. The other one may hold the smallest key so far. */
  #keyBuffer: Uint8Array = new Uint8Array(KEY_BUFFER_BYTES);
  #otherKeyBuffer: Uint8Array = new Uint8Array(KEY_BUFFER_BYTES);

  constructor(tree: Tree, counters: ScanCounters, assertOpen: () => void) {
    this.#tree = tree;
    this.#counters = counters;
    this.#assertOpen = assertOpen;
  }

  /** Returns a cursor with the result, or undefined if the scan needs a regular cursor. */
  scan(options: ScanOptions): Cursor | undefined {
    const { version, sequence } = this.#tree;
    // The fast path only scans forwards, and requires tables with a single version of each key.
    if (options.reverse === true || sequence < version.singleVersionSequence) return undefined;
    this.#bound = options.gt ?? options.gte ?? EMPTY;
    this.#isExclusive = options.gt !== undefined;
    this.#hasFound = false;
    try {
      this.#search();
      return this.#createCursor(options);
    } catch (error) {
      if (error instanceof EngineError) return undefined;
      throw error;
    } finally {
      // Drop the references, so that blocks and memtables can be garbage-collected.
      this.#keys = EMPTY;
      this.#values = EMPTY;
      this.#bound = EMPTY;
      this.#isValueBorrowed = false;
    }
  }

  #search(): void {
    const { active, sealed, version } = this.#tree;
    this.#searchMemtable(active);
    for (let i = sealed.length - 1; i >= 0; i--) this.#searchMemtable(sealed[i]!);
    const { levels } = version;
    const level0 = levels[0]!;
    for (let i = 0; i < level0.length; i++) {
      const table = level0[i]!;
      if (compareKeys(table.metadata.largest, this.#bound) >= 0) this.#searchTable(table);
    }
    for (let level = 1; level < levels.length; level++) {
      const tables = levels[level]!;
      if (tables.length === 0) continue;
      // If the bound is exclusive and equals the last key of the first table, the entry is in the
      // next table.
      for (let i = findTableIndex(tables, this.#bound); i < tables.length; i++) {
        if (this.#searchTable(tables[i]!)) break;
      }
    }
  }

  #searchMemtable(memtable: Memtable): void {
    if (memtable.isEmpty) return;
    const { order, image } = memtable;
    const position = order.seek(this.#bound, this.#isExclusive);
    const ids = this.#ids;
    do {
      ids[0] = order.forward(position);
      if (ids[0] === NO_ID) return;
    } while (memtable.resolveAll(ids, 1, this.#tree.sequence) === 0);
    const offset = ids[0]!;
    const { bytes } = image.buffer;
    if (!this.#keepIfSmallest(bytes, image.keyStart(offset), image.keyLength(offset))) return;
    this.#isValue = image.isPut(offset);
    this.#values = bytes;
    this.#valueStart = image.valueStart(offset);
    this.#valueLength = image.valueLength(offset);
  }

  /** Returns false if the table has no entry at or after the bound. */
  #searchTable(table: Table): boolean {
    const { smallest } = table.metadata;
    const isBefore = compareKeys(this.#bound, smallest) < 0;
    if (isBefore && this.#hasFound) {
      const { length } = smallest;
      const order = compareRanges(smallest, 0, length, this.#keys, this.#keyStart, this.#keyLength);
      if (order >= 0) return true;
    }
    if (this.#isValueBorrowed) {
      this.#values = this.#pool.copy(this.#values, this.#valueStart, this.#valueLength);
      this.#valueStart = 0;
      this.#isValueBorrowed = false;
    }
    const { index } = table.loadIndexAndFilter();
    for (let i = isBefore ? 0 : index.findBlock(this.#bound); i < index.blockCount; i++) {
      if (this.#searchBlock(table.readFirstScanBlock(i, this.#onRead))) return true;
    }
    return false;
  }

  readonly #onRead = (bytes: number): void => {
    this.#counters.scanBytesRead += bytes;
    this.#counters.scanFileReads++;
  };

  #searchBlock(bytes: Uint8Array): boolean {
    const key = this.#bound;
    const restartsAt = bytes.length - 4 - 4 * readBlockUint32(bytes, bytes.length - 4);
    const reader = new VarintReader(bytes, this.#seeker.findRestartBefore(bytes, key));
    let matched = 0;
    while (reader.at < restartsAt) {
      const shared = reader.next();
      const unshared = reader.next();
      const tag = reader.next();
      reader.next();
      const suffixAt = reader.at;
      const valueLength = Math.floor(tag / 2);
      reader.at = suffixAt + unshared + valueLength;
      if (shared > matched) continue;
      if (shared === matched || shared === 0) {
        const length = shared + unshared;
        const limit = Math.min(length, key.length);
        const shift = suffixAt - shared;
        let i = shared;
        while (i < limit && bytes[shift + i] === key[i]) i++;
        matched = i;
        if (i < limit ? bytes[shift + i]! < key[i]! : length < key.length) continue;
        if (this.#isExclusive && i === length && i === key.length) continue;
      }
      if (this.#keepIfSmallestWithPrefix(bytes, shared, suffixAt, unshared)) {
        this.#isValue = tag % 2 === 0; // An odd tag marks a delete or a value pointer.
        this.#values = bytes;
        this.#valueStart = suffixAt + unshared;
        this.#valueLength = valueLength;
        this.#isValueBorrowed = true;
      }
      return true;
    }
    return false;
  }

  /**
   * Like `#keepIfSmallest`, for a key that consists of the first `shared` bytes of the bound and a
   * suffix.
   */
  #keepIfSmallestWithPrefix(
    bytes: Uint8Array,
    shared: number,
    suffixAt: number,
    suffixLength: number,
  ): boolean {
    const length = shared + suffixLength;
    if (this.#keyBuffer.length < length) this.#keyBuffer = new Uint8Array(length);
    const key = this.#keyBuffer;
    const bound = this.#bound;
    for (let i = 0; i < shared; i++) key[i] = bound[i]!;
    for (let i = 0; i < suffixLength; i++) key[shared + i] = bytes[suffixAt + i]!;
    if (!this.#keepIfSmallest(key, 0, length)) return false;
    this.#keyBuffer = this.#otherKeyBuffer;
    this.#otherKeyBuffer = key;
    return true;
  }

  /**
   * Keeps the key if it sorts before the smallest key found so far, and returns whether it was
   * kept.
   */
  #keepIfSmallest(keys: Uint8Array, start: number, length: number): boolean {
    const order = this.#hasFound
      ? compareRanges(keys, start, length, this.#keys, this.#keyStart, this.#keyLength)
      : -1;
    if (order >= 0) return false;
    this.#hasFound = true;
    this.#keys = keys;
    this.#keyStart = start;
    this.#keyLength = length;
    return true;
  }

  #createCursor({ lt, lte, keysOnly }: ScanOptions): Cursor | undefined {
    const end = lt ?? lte;
    const keyLength = this.#keyLength;
    if (this.#hasFound && end !== undefined) {
      const order = compareRanges(this.#keys, this.#keyStart, keyLength, end, 0, end.length);
      if (order > 0 || (order === 0 && lt !== undefined)) this.#hasFound = false;
    }
    if (!this.#hasFound) return new SingleRecordCursor(this.#assertOpen, 0, EMPTY.buffer, 0, 0, 0);
    if (!this.#isValue) return undefined;
    const valueLength = keysOnly === true ? 0 : this.#valueLength;
    const at = this.#pool.take(keyLength + valueLength);
    const { bytes, memory } = this.#pool.buffer;
    copyBytes(this.#keys, this.#keyStart, keyLength, bytes, at);
    copyBytes(this.#values, this.#valueStart, valueLength, bytes, at + keyLength);
    this.#counters.userBytesRead += keyLength + valueLength;
    return new SingleRecordCursor(this.#assertOpen, 1, memory, at, keyLength, valueLength);
  }
}

/** A cursor with at most one record, which also serves as its own chunk. */
class SingleRecordCursor implements Cursor, ScanChunk {
  readonly count: number;
  readonly #assertOpen: () => void;
  readonly #memory: ArrayBufferLike;
  readonly #start: number;
  readonly #keyLength: number;
  readonly #valueLength: number;
  #isDone = false;

  constructor(
    assertOpen: () => void,
    count: number,
    memory: ArrayBufferLike,
    start: number,
    keyLength: number,
    valueLength: number,
  ) {
    this.#assertOpen = assertOpen;
    this.count = count;
    this.#memory = memory;
    this.#start = start;
    this.#keyLength = keyLength;
    this.#valueLength = valueLength;
  }

  next(): ScanChunk | undefined {
    if (this.#isDone) return undefined;
    this.#assertOpen();
    this.#isDone = true;
    return this.count > 0 ? this : undefined;
  }

  close(): void {
    this.#isDone = true;
  }

  key(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record index is out of range for the chunk");
    return new Uint8Array(this.#memory, this.#start, this.#keyLength);
  }

  value(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record index is out of range for the chunk");
    return new Uint8Array(this.#memory, this.#start + this.#keyLength, this.#valueLength);
  }
}
