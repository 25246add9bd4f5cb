// The data blocks of a table, which hold sorted, prefix-compressed entries. BlockBuilder builds a
// block, and BlockSeeker looks up one key. Scans and compactions unpack all entries (entry-run.ts).
//
//   block    := entry*, restart: u32 *, restartCount: u32
//   entry    := shared: varint, unshared: varint, tag: varint, age: varint, key suffix, value
//
// `shared` is the length of the prefix that the key shares with the previous key. It is 0 at every
// 16th entry, a restart point, whose offset is stored at the end of the block. `tag` is twice the
// length of the value, plus 1 for a delete. An odd tag with a non-empty value is not a delete: the
// value is a pointer to a large value (value-file.ts). `age` encodes the sequence number, so it is
// larger for newer entries: it is 0 for an entry older than every snapshot, else sequence -
// baseSequence + 1, where `baseSequence` is stored in the table.
//
// The format follows that of LevelDB (doc/table_format.md), except that the sequence number is
// stored separately from the key. The bytes were verified when they were read from the file, so a
// parse error is a bug.

import assert from "node:assert";
import {
  readLongVarint,
  VARINT_BYTES_MAX,
  varintBytes,
  writeVarint,
} from "../../storage/codecs/varint.ts";
import { compareRanges } from "../../storage/keys.ts";
import { copyBytes } from "../../storage/record.ts";

export const RESTART_INTERVAL = 16;

export class BlockBuilder {
  #bytes = new Uint8Array(16 * 1024);
  #usedBytes = 0;
  #restarts = new Uint32Array(64);
  #restartCount = 0;
  #entryCount = 0;
  #lastKey = new Uint8Array(256);
  #lastKeyLength = 0;
  readonly #hasFullKeys: boolean;

  /**
   * With `hasFullKeys`, keys are not prefix-compressed: every entry is a restart point and can be
   * read on its own.
   */
  constructor(hasFullKeys = false) {
    this.#hasFullKeys = hasFullKeys;
  }

  get entryCount(): number {
    return this.#entryCount;
  }

  /** The offset of the next entry. */
  get endOffset(): number {
    return this.#usedBytes;
  }

  /** The size of the block if it ended here. */
  get sizeBytes(): number {
    return this.#usedBytes + 4 * (this.#restartCount + 1);
  }

  /**
   * Adds an entry, whose key must sort at or after the previous key. See the top of this file for
   * `age` and `tag`.
   */
  add(
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    tag: number,
    age: number,
    valueBytes: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): void {
    this.#reserve(keyLength + valueLength + 4 * VARINT_BYTES_MAX);
    let shared = 0;
    if (this.#hasFullKeys || this.#entryCount % RESTART_INTERVAL === 0) this.#addRestart();
    else {
      const last = this.#lastKey;
      const limit = Math.min(keyLength, this.#lastKeyLength);
      while (shared < limit && last[shared] === keyBytes[keyStart + shared]) shared++;
    }
    const bytes = this.#bytes;
    let at = writeVarint(bytes, this.#usedBytes, shared);
    at = writeVarint(bytes, at, keyLength - shared);
    at = writeVarint(bytes, at, tag);
    at = writeVarint(bytes, at, age);
    for (let i = shared; i < keyLength; i++) bytes[at++] = keyBytes[keyStart + i]!;
    copyBytes(valueBytes, valueStart, valueLength, bytes, at);
    this.#usedBytes = at + valueLength;
    this.#entryCount++;
    this.#saveLastKey(keyBytes, keyStart, keyLength, shared);
  }

  /** Returns the block, valid until the next `add`, and empties the builder. */
  finish(): Uint8Array {
    this.#reserve(4 * (this.#restartCount + 1));
    let at = this.#usedBytes;
    for (let i = 0; i < this.#restartCount; i++) at = this.#writeUint32(at, this.#restarts[i]!);
    at = this.#writeUint32(at, this.#restartCount);
    this.#usedBytes = 0;
    this.#restartCount = 0;
    this.#entryCount = 0;
    this.#lastKeyLength = 0;
    return this.#bytes.subarray(0, at);
  }

  /** The key of the last entry, valid until the next `add`. */
  get lastKey(): Uint8Array {
    return this.#lastKey.subarray(0, this.#lastKeyLength);
  }

  isLastKey(keyBytes: Uint8Array, keyStart: number, keyLength: number): boolean {
    const last = this.#lastKey;
    return compareRanges(last, 0, this.#lastKeyLength, keyBytes, keyStart, keyLength) === 0;
  }

  #addRestart(): void {
    if (this.#restartCount === this.#restarts.length) {
      const larger = new Uint32Array(this.#restartCount * 2);
      larger.set(this.#restarts);
      this.#restarts = larger;
    }
    this.#restarts[this.#restartCount++] = this.#usedBytes;
  }

  #saveLastKey(keyBytes: Uint8Array, keyStart: number, keyLength: number, shared: number): void {
    if (keyLength > this.#lastKey.length) {
      const larger = new Uint8Array(keyLength * 2);
      larger.set(this.#lastKey);
      this.#lastKey = larger;
    }
    const last = this.#lastKey;
    for (let i = shared; i < keyLength; i++) last[i] = keyBytes[keyStart + i]!;
    this.#lastKeyLength = keyLength;
  }

  #writeUint32(at: number, value: number): number {
    const bytes = this.#bytes;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
    return at + 4;
  }

  #reserve(extraBytes: number): void {
    const needed = this.#usedBytes + extraBytes;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    larger.set(this.#bytes.subarray(0, this.#usedBytes));
    this.#bytes = larger;
  }
}

/** Whether an entry holds an inline value, a delete marker, or a pointer into a value file. */
export const EntryKind = { value: 0, delete: 1, pointer: 2 } as const;
export type EntryKind = (typeof EntryKind)[keyof typeof EntryKind];

export function toEntryKind(tag: number): EntryKind {
  if (tag % 2 === 0) return EntryKind.value;
  return tag === 1 ? EntryKind.delete : EntryKind.pointer;
}

/** The result of a lookup in a block or a table. Only a table's can be `deferred`. */
export const LookupResult = {
  notFound: 0,
  value: 1,
  tombstone: 2,
  pointer: 3,
  deferred: 4,
} as const;
export type LookupResult = (typeof LookupResult)[keyof typeof LookupResult];

const CACHE_LINE_BYTES = 64;
/** In a larger block, the values are too long for every cache line to be worth loading. */
const PREFETCHED_BLOCK_BYTES_MAX = 16 * 1024;
/** Receives the results of prefetching, so that the compiler cannot eliminate the reads. */
const prefetched = new Uint8Array(1);

/**
 * Loads a block into the CPU cache. Each entry locates the next, so decoding would wait for one
 * cache miss after another. A tight loop lets the CPU overlap them.
 */
export function prefetchBlock(bytes: Uint8Array): void {
  if (bytes.length > PREFETCHED_BLOCK_BYTES_MAX) return;
  let touched = 0;
  for (let at = 0; at < bytes.length; at += CACHE_LINE_BYTES) touched ^= bytes[at]!;
  prefetched[0] = touched;
}

/** Reads the little-endian 32-bit integer at `at`, which need not be aligned. */
export function readBlockUint32(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  );
}

// A point lookup steps over entries without reconstructing their keys. It tracks the length of the
// prefix that the target key shares with the last key passed (`matched`). If the next entry shares
// more than that with its predecessor, it also sorts before the target. If it shares less, it sorts
// after the target. Bytes are compared only when the two lengths are equal.
//
// Steps of `seekPoint`:
//  1. Binary-search the restart points, which store full keys, for the last one before the target.
//  2. Scan the entries from there, until an entry sorts at or after the target.

/**
 * Looks up keys in blocks. One instance is reused for many blocks, so that a lookup allocates
 * nothing.
 *
 * This is a hot path: most varints are one byte long, so that case is decoded inline instead of by
 * a call.
 */
export class BlockSeeker {
  /** The offset in the block of the value that was found. */
  valueStart = 0;
  valueLength = 0;
  /** 0 when the entry is older than every snapshot, else sequence - baseSequence + 1. */
  age = 0;
  /** The offset just after the varint that `#readLongVarint` read last. */
  #varintEnd = 0;

  /** Finds the newest entry of the key whose age is at most `ageMax`. */
  seekPoint(bytes: Uint8Array, key: Uint8Array, ageMax: number): LookupResult {
    const restartsAt = bytes.length - 4 - 4 * readBlockUint32(bytes, bytes.length - 4);
    assert(restartsAt > 0, "a block must have at least one entry");
    const keyLength = key.length;
    let matched = 0;
    for (let at = this.findRestartBefore(bytes, key); at < restartsAt;) {
      let shared = bytes[at++]!;
      if (shared > 127) {
        shared = this.#readLongVarint(bytes, at, shared);
        at = this.#varintEnd;
      }
      let unshared = bytes[at++]!;
      if (unshared > 127) {
        unshared = this.#readLongVarint(bytes, at, unshared);
        at = this.#varintEnd;
      }
      let tag = bytes[at++]!;
      if (tag > 127) {
        tag = this.#readLongVarint(bytes, at, tag);
        at = this.#varintEnd;
      }
      let age = bytes[at++]!;
      if (age > 127) {
        age = this.#readLongVarint(bytes, at, age);
        at = this.#varintEnd;
      }
      const suffixAt = at;
      const valueLength = Math.floor(tag / 2);
      at = suffixAt + unshared + valueLength;
      if (shared > matched) continue;
      // A restart point stores its full key, which is compared from the first byte.
      if (shared < matched && shared > 0) return LookupResult.notFound;
      const length = shared + unshared;
      const limit = Math.min(length, keyLength);
      const shift = suffixAt - shared;
      let i = shared;
      while (i < limit && bytes[shift + i] === key[i]) i++;
      matched = i;
      if (i < limit) {
        if (bytes[shift + i]! > key[i]!) return LookupResult.notFound;
        continue;
      }
      if (length < keyLength) continue;
      if (length > keyLength) return LookupResult.notFound;
      if (age > ageMax) continue;
      this.valueStart = suffixAt + unshared;
      this.valueLength = valueLength;
      this.age = age;
      return toLookupResult(tag);
    }
    return LookupResult.notFound;
  }

  /**
   * Reads the entry at `at`, which must store its full key. Returns `notFound` if it has a
   * different key.
   */
  readAt(bytes: Uint8Array, at: number, key: Uint8Array): LookupResult {
    const keyLength = key.length;
    let next = at + 1;
    let length = bytes[next++]!;
    if (length > 127) {
      length = this.#readLongVarint(bytes, next, length);
      next = this.#varintEnd;
    }
    if (length !== keyLength) return LookupResult.notFound;
    let tag = bytes[next++]!;
    if (tag > 127) {
      tag = this.#readLongVarint(bytes, next, tag);
      next = this.#varintEnd;
    }
    let age = bytes[next++]!;
    if (age > 127) {
      age = this.#readLongVarint(bytes, next, age);
      next = this.#varintEnd;
    }
    for (let i = 0; i < keyLength; i++)
      if (bytes[next + i] !== key[i]) return LookupResult.notFound;
    this.valueStart = next + keyLength;
    this.valueLength = Math.floor(tag / 2);
    this.age = age;
    return toLookupResult(tag);
  }

  /**
   * Returns the offset of the last restart point whose key sorts before `key`, or else of the first
   * restart point.
   */
  findRestartBefore(bytes: Uint8Array, key: Uint8Array): number {
    const restartsAt = bytes.length - 4 - 4 * readBlockUint32(bytes, bytes.length - 4);
    let low = 0;
    let high = (bytes.length - 4 - restartsAt) / 4 - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      // Skip `shared`, which is a single 0 byte at a restart point.
      let at = readBlockUint32(bytes, restartsAt + 4 * middle) + 1;
      let length = bytes[at++]!;
      if (length > 127) {
        length = this.#readLongVarint(bytes, at, length);
        at = this.#varintEnd;
      }
      // Skip the tag and the age.
      while (bytes[at++]! > 127);
      while (bytes[at++]! > 127);
      if (sortsBefore(bytes, at, length, key)) low = middle;
      else high = middle - 1;
    }
    return readBlockUint32(bytes, restartsAt + 4 * low);
  }

  /** Reads a multi-byte varint whose first byte is `first`, and whose second byte is at `at`. */
  #readLongVarint(bytes: Uint8Array, at: number, first: number): number {
    const second = bytes[at]!;
    const low = (first & 127) | ((second & 127) << 7);
    this.#varintEnd = at + 1;
    if (second < 128) return low;
    const third = bytes[at + 1]!;
    this.#varintEnd = at + 2;
    if (third < 128) return low | (third << 14);
    const value = readLongVarint(bytes, at + 1, low);
    this.#varintEnd = at + varintBytes(value) - 1;
    return value;
  }
}

function toLookupResult(tag: number): LookupResult {
  if (tag % 2 === 0) return LookupResult.value;
  return tag === 1 ? LookupResult.tombstone : LookupResult.pointer;
}

function sortsBefore(bytes: Uint8Array, start: number, length: number, key: Uint8Array): boolean {
  const limit = Math.min(length, key.length);
  for (let i = 0; i < limit; i++) {
    const difference = bytes[start + i]! - key[i]!;
    if (difference !== 0) return difference < 0;
  }
  return length < key.length;
}
