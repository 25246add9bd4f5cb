// The record format of all engines with a log. This file also defines the size limits of keys and
// values, the record checksum, and the key hash that the index uses.
//
//   record   := checksum: u32      XXH32 of the rest, padding included, seeded with file and offset
//               kind: u8           1 put, 2 delete, 3 sync mark
//               flags: u8          bit 0: the batch continues in the next record
//               keyLength: u16
//               valueLength: u32
//               sequence: u64      low word first; counts the writes of the store from 1
//               key, value, zeros to a multiple of 4
//
// All numbers are little-endian. A record starts at a multiple of 4. The seed binds a record to its
// file and offset, so a misplaced block or a renamed file fails verification.
//
// A sync mark's sequence field holds an offset: a sync that covered the file up to there had
// completed before the mark was written.

import assert from "node:assert";
import { endianness } from "node:os";
import { checkBytes } from "../check-bytes.ts";
import { type Capabilities, KEY_BYTES_MAX } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { hash32, RunningHash32 } from "./codecs/xxhash.ts";
import type { File } from "./filesystem.ts";
import { allocateForCaller } from "./garbage.ts";

export const RECORD_HEADER_BYTES = 20;
/** Up to this many 32-bit words, a loop is faster than creating a view and copying natively. */
const LOOP_WORDS_MAX = 64;

export const RecordKind = { put: 1, delete: 2, syncMark: 3 } as const;
export type RecordKind = (typeof RecordKind)[keyof typeof RecordKind];

/** Set on every record of a batch but the last. */
export const FLAG_BATCH_CONTINUES = 1;

/** Byte and 32-bit word views of one buffer, for writing and reading records. */
export interface RecordBuffer {
  readonly bytes: Uint8Array;
  readonly words: Uint32Array;
  /** The underlying buffer. Creating a view from it takes a third of the time of `subarray`. */
  readonly memory: ArrayBufferLike;
}

/** Returns a zeroed buffer of at least `sizeBytes`, rounded up to a multiple of 4. */
export function createRecordBuffer(sizeBytes: number): RecordBuffer {
  return viewRecordBuffer(new ArrayBuffer((sizeBytes + 3) & ~3));
}

/** Returns a zeroed buffer in shared memory. */
export function createSharedRecordBuffer(sizeBytes: number): RecordBuffer {
  return viewRecordBuffer(new SharedArrayBuffer((sizeBytes + 3) & ~3));
}

export function viewRecordBuffer(memory: ArrayBufferLike): RecordBuffer {
  return { words: new Uint32Array(memory), bytes: new Uint8Array(memory), memory };
}

/** Returns a copy of the array in shared memory. */
export function toShared(words: Uint32Array): Uint32Array {
  const shared = new Uint32Array(new SharedArrayBuffer(words.byteLength));
  shared.set(words);
  return shared;
}

/** Returns the buffer itself if it is in shared memory, and otherwise a shared copy. */
export function toSharedBuffer(buffer: RecordBuffer): RecordBuffer {
  if (buffer.words.buffer instanceof SharedArrayBuffer) return buffer;
  const shared = createSharedRecordBuffer(buffer.bytes.length);
  shared.words.set(buffer.words);
  return shared;
}

/** Returns the size of a record, padding included. */
export function recordBytes(keyLength: number, valueLength: number): number {
  const length = RECORD_HEADER_BYTES + keyLength + valueLength;
  return length + (-length & 3);
}

/** Returns the checksum seed of a record or block, from its file and its offset there. */
export function computeLocationSeed(fileId: number, offset: number): number {
  return Math.imul(fileId, 0x9e3779b1) ^ offset;
}

/**
 * Encodes a record at `at` (a multiple of 4) of the buffer, for `offset` of file `fileId`. Returns
 * its size. The buffer must have space for `recordBytes`.
 */
export function encodeRecord(
  buffer: RecordBuffer,
  at: number,
  fileId: number,
  offset: number,
  kind: RecordKind,
  flags: number,
  sequence: number,
  key: Uint8Array,
  value: Uint8Array,
): number {
  const length = encodeWithoutChecksum(buffer, at, kind, flags, sequence, key, value);
  storeRecordChecksum(buffer, at, length, fileId, offset);
  return length;
}

/** Encodes a record without its checksum, which `storeRecordChecksum` adds. */
export function encodeWithoutChecksum(
  { bytes, words }: RecordBuffer,
  at: number,
  kind: RecordKind,
  flags: number,
  sequence: number,
  key: Uint8Array,
  value: Uint8Array,
): number {
  const keyLength = key.length;
  const valueLength = value.length;
  const length = recordBytes(keyLength, valueLength);
  const word = at >>> 2;
  // Zero the padding first: with an empty key and value, the last word belongs to the header.
  words[word + (length >>> 2) - 1] = 0;
  words[word + 1] = kind | (flags << 8) | (keyLength << 16);
  words[word + 2] = valueLength;
  words[word + 3] = sequence % 0x1_0000_0000;
  words[word + 4] = sequence / 0x1_0000_0000;
  let end = at + RECORD_HEADER_BYTES;
  if (keyLength <= 64) {
    for (let i = 0; i < keyLength; i++) bytes[end + i] = key[i]!;
  } else {
    bytes.set(key, end);
  }
  end += keyLength;
  bytes.set(value, end);
  return length;
}

/**
 * Like `encodeWithoutChecksum`, for a key and value that are contiguous at `start` of another
 * buffer. `start` is a multiple of 4, so they can be copied word by word.
 */
export function encodePacked(
  { words }: RecordBuffer,
  at: number,
  kind: RecordKind,
  flags: number,
  sequence: number,
  from: RecordBuffer,
  start: number,
  keyLength: number,
  valueLength: number,
): number {
  const word = at >>> 2;
  words[word + 1] = kind | (flags << 8) | (keyLength << 16);
  words[word + 2] = valueLength;
  words[word + 3] = sequence % 0x1_0000_0000;
  words[word + 4] = sequence / 0x1_0000_0000;
  const target = word + RECORD_HEADER_BYTES / 4;
  const source = start >>> 2;
  const count = (keyLength + valueLength) >>> 2;
  const rest = (keyLength + valueLength) & 3;
  if (count <= LOOP_WORDS_MAX) {
    for (let i = 0; i < count; i++) words[target + i] = from.words[source + i]!;
  } else {
    words.set(from.words.subarray(source, source + count), target);
  }
  if (rest > 0) words[target + count] = from.words[source + count]! & ((1 << (8 * rest)) - 1);
  return recordBytes(keyLength, valueLength);
}

/** Stores the checksum of the `length`-byte record at `at`, seeded with its file id and offset. */
export function storeRecordChecksum(
  { words }: RecordBuffer,
  at: number,
  length: number,
  fileId: number,
  offset: number,
): void {
  const word = at >>> 2;
  words[word] = checksumWords(
    words,
    word + 1,
    (length >>> 2) - 1,
    computeLocationSeed(fileId, offset),
  );
}

/**
 * Replaces the value (same length) and sequence number of the record at `at`, which has no checksum
 * yet.
 */
export function replaceRecordValue(
  { bytes, words }: RecordBuffer,
  at: number,
  sequence: number,
  value: Uint8Array,
): void {
  const word = at >>> 2;
  words[word + 3] = sequence % 0x1_0000_0000;
  words[word + 4] = sequence / 0x1_0000_0000;
  bytes.set(value, at + RECORD_HEADER_BYTES + (words[word + 1]! >>> 16));
}

/**
 * Stores the checksums of all records of the buffer from `from` to `to`. Those from `chainFrom` on
 * become one batch, which recovery accepts or drops atomically. `base` is the file offset of the
 * buffer's start.
 */
export function storeRecordChecksums(
  buffer: RecordBuffer,
  from: number,
  to: number,
  chainFrom: number,
  fileId: number,
  base: number,
): void {
  const { words } = buffer;
  for (let at = from; at < to;) {
    const length = recordBytes(keyLengthAt(buffer, at), valueLengthAt(buffer, at));
    const word = (at >>> 2) + 1;
    if (at >= chainFrom && at + length < to) {
      words[word] = words[word]! | (FLAG_BATCH_CONTINUES << 8);
    }
    storeRecordChecksum(buffer, at, length, fileId, base + at);
    at += length;
  }
}

/** Verifies the `length` bytes of the record at `at`. */
export function verifyRecord(
  buffer: RecordBuffer,
  at: number,
  length: number,
  fileId: number,
  offset: number,
): boolean {
  const word = at >>> 2;
  const seed = computeLocationSeed(fileId, offset);
  return (
    checksumWords(buffer.words, word + 1, (length >>> 2) - 1, seed) === buffer.words[word]! &&
    recordBytes(keyLengthAt(buffer, at), valueLengthAt(buffer, at)) === length
  );
}

export function kindAt(buffer: RecordBuffer, at: number): number {
  return buffer.words[(at >>> 2) + 1]! & 0xff;
}

export function flagsAt(buffer: RecordBuffer, at: number): number {
  return (buffer.words[(at >>> 2) + 1]! >>> 8) & 0xff;
}

export function keyLengthAt(buffer: RecordBuffer, at: number): number {
  return buffer.words[(at >>> 2) + 1]! >>> 16;
}

export function valueLengthAt(buffer: RecordBuffer, at: number): number {
  return buffer.words[(at >>> 2) + 2]!;
}

export function sequenceAt(buffer: RecordBuffer, at: number): number {
  const word = at >>> 2;
  return buffer.words[word + 3]! + buffer.words[word + 4]! * 0x1_0000_0000;
}

const FLAGS_MASK = 0xff00;

/**
 * Copies the `length` bytes of the verified record at `fromAt` to `toAt`, for `offset` of file
 * `fileId`. This is the hot path of a merge. The checksum is recomputed, since it depends on the
 * location, and the batch flag is cleared.
 */
export function relocateRecord(
  from: RecordBuffer,
  fromAt: number,
  to: RecordBuffer,
  toAt: number,
  length: number,
  fileId: number,
  offset: number,
): void {
  const source = fromAt >>> 2;
  const target = toAt >>> 2;
  const count = length >>> 2;
  const { words } = to;
  if (count <= LOOP_WORDS_MAX) {
    for (let i = 1; i < count; i++) words[target + i] = from.words[source + i]!;
  } else {
    words.set(from.words.subarray(source, source + count), target);
  }
  words[target + 1] = words[target + 1]! & ~FLAGS_MASK;
  words[target] = checksumWords(words, target + 1, count - 1, computeLocationSeed(fileId, offset));
}

// Records are read into chunks of 64 KiB, and values are returned as views of them. So a read
// neither copies a value nor needs its own allocation. The downside is that a value keeps its
// entire chunk in memory, so callers that keep many values should copy them.
//
// Invariants:
//  I1. Returned bytes are never written again, since they belong to the caller.

const POOL_BYTES = 64 * 1024;
/** Longer records are copied by the runtime's own copy function. */
const COPY_BYTES_MAX = 1024;

export class ReadPool {
  #buffer = createRecordBuffer(POOL_BYTES);
  #next = 0;

  get buffer(): RecordBuffer {
    return this.#buffer;
  }

  /** Allocates `length` bytes; returns their offset in `buffer`, a multiple of 4. */
  take(length: number): number {
    if (this.#next + length > this.#buffer.bytes.length) {
      // The buffer need not be zeroed, because every byte is overwritten before it is returned.
      const sizeBytes = Math.max(POOL_BYTES, (length + 3) & ~3);
      this.#buffer = viewRecordBuffer(allocateForCaller(sizeBytes));
      this.#next = 0;
    }
    const at = this.#next;
    this.#next = (at + length + 3) & ~3;
    assert((at & 3) === 0, "I1: pool allocations are aligned to 4 bytes");
    return at;
  }

  /** Undoes the last `take`, which has returned `at`. */
  giveBack(at: number): void {
    this.#next = at;
  }

  /** Copies `length` bytes into the pool, and returns a view of the copy. */
  copy(from: Uint8Array, start: number, length: number): Uint8Array {
    const at = this.take(length);
    const { bytes, memory } = this.#buffer;
    copyBytes(from, start, length, bytes, at);
    return new Uint8Array(memory, at, length);
  }

  /**
   * Copies the value of the record of `length` bytes at `fromAt`. Copying words takes fewer steps
   * than the runtime's own copy function, and needs no view.
   */
  copyValue(
    from: RecordBuffer,
    fromAt: number,
    length: number,
    valueAt: number,
    valueLength: number,
  ): Uint8Array {
    if (length > COPY_BYTES_MAX) return this.copy(from.bytes, fromAt + valueAt, valueLength);
    const at = this.take(length);
    const { words, memory } = this.#buffer;
    const source = fromAt >>> 2;
    const target = at >>> 2;
    for (let i = valueAt >>> 2; i < length >>> 2; i++) {
      words[target + i] = from.words[source + i]!;
    }
    return new Uint8Array(memory, at + valueAt, valueLength);
  }
}

// All engines that write a log have the same capabilities, and the same key and value size limits.

/** The maximum value size that these engines accept, in bytes, inclusive. */
export const LOGGED_VALUE_BYTES_MAX = 64 * 1024 * 1024;

export const LOGGED_CAPABILITIES: Capabilities = {
  durability: ["memory", "os", "group", "sync"],
  scan: true,
  snapshot: true,
  scanIsolation: true,
  atomicBatch: true,
  synchronous: true,
  verify: true,
  checkpoint: true,
  compact: true,
  verifiesReads: true,
  persistent: true,
  threads: "readers",
  minKeyBytes: 0,
  maxKeyBytes: KEY_BYTES_MAX,
  maxValueBytes: LOGGED_VALUE_BYTES_MAX,
};

const BUFFER_BYTES_MAX = 1024 * 1024;
const BUFFER_BYTES_MIN = 64 * 1024;

/** Returns the size of the log's buffer, a multiple of 4: a quarter of the cache, within limits. */
export function computeLogBufferBytes(cacheBytes: number): number {
  const quarter = Math.floor(cacheBytes / 4) & ~3;
  return Math.min(BUFFER_BYTES_MAX, Math.max(BUFFER_BYTES_MIN, quarter));
}

/** Throws ENGINE_TYPE for a key or value that is not bytes, and ENGINE_LIMIT if it is too long. */
export function checkLimits(key: Uint8Array, value: Uint8Array): void {
  // This runs for every get and put, so the common case avoids function calls.
  if (!(key instanceof Uint8Array && value instanceof Uint8Array)) {
    checkBytes("key", key);
    checkBytes("value", value);
  }
  if (key.length > KEY_BYTES_MAX) {
    throw new EngineError(
      "ENGINE_LIMIT",
      `a key must be at most ${KEY_BYTES_MAX} bytes, got ${key.length}`,
    );
  }
  if (value.length > LOGGED_VALUE_BYTES_MAX) {
    throw new EngineError(
      "ENGINE_LIMIT",
      `a value must be at most ${LOGGED_VALUE_BYTES_MAX} bytes, got ${value.length}`,
    );
  }
}

// The checksum is XXH32 (Y. Collet, xxHash specification, "XXH32 algorithm"), mostly over aligned
// 32-bit words.
//
// Short inputs are hashed here in plain JavaScript, because calling WebAssembly and creating the
// view that it needs cost more than the hash. Long inputs are hashed in WebAssembly (xxhash.ts).
// Both give the same result.

export const PRIME_1 = 0x9e3779b1 | 0;
export const PRIME_2 = 0x85ebca77 | 0;
export const PRIME_3 = 0xc2b2ae3d | 0;
export const PRIME_4 = 0x27d4eb2f | 0;
export const PRIME_5 = 0x165667b1 | 0;

/** From this many words on, WebAssembly is faster despite the cost of the view and the copy. */
const WASM_WORDS_MIN = 192;
const READ_CHUNK_BYTES = 64 * 1024;

assert(endianness() === "LE", "the on-disk formats require a little-endian machine");

/** Returns XXH32 of words[start .. start + count), 0 to 2^32 - 1. */
export function checksumWords(
  words: Uint32Array,
  start: number,
  count: number,
  seed: number,
): number {
  if (count < WASM_WORDS_MIN) return xxh32Words(words, start, count, seed);
  const bytes = new Uint8Array(words.buffer, words.byteOffset + start * 4, count * 4);
  return hash32(bytes, seed);
}

/** Returns XXH32 of bytes of any length and alignment. */
export function checksumBytes(bytes: Uint8Array, seed: number): number {
  return hash32(bytes, seed);
}

/** Returns XXH32 of `file[from..to)`, read in chunks; undefined if the file is too short. */
export function checksumFile(
  file: File,
  from: number,
  to: number,
  seed: number,
): number | undefined {
  const hash = new RunningHash32(seed);
  const piece = new Uint8Array(Math.min(READ_CHUNK_BYTES, to - from));
  for (let at = from; at < to;) {
    const count = file.readSync(piece, 0, Math.min(piece.length, to - at), at);
    if (count === 0) return undefined;
    hash.update(piece.subarray(0, count));
    at += count;
  }
  return hash.digest();
}

function xxh32Words(words: Uint32Array, start: number, count: number, seed: number): number {
  const end = start + count;
  let at = start;
  let hash: number;
  if (count >= 4) {
    let v1 = (seed + PRIME_1 + PRIME_2) | 0;
    let v2 = (seed + PRIME_2) | 0;
    let v3 = seed | 0;
    let v4 = (seed - PRIME_1) | 0;
    const stripesEnd = end - 4;
    do {
      v1 = (v1 + Math.imul(words[at]!, PRIME_2)) | 0;
      v1 = Math.imul((v1 << 13) | (v1 >>> 19), PRIME_1);
      v2 = (v2 + Math.imul(words[at + 1]!, PRIME_2)) | 0;
      v2 = Math.imul((v2 << 13) | (v2 >>> 19), PRIME_1);
      v3 = (v3 + Math.imul(words[at + 2]!, PRIME_2)) | 0;
      v3 = Math.imul((v3 << 13) | (v3 >>> 19), PRIME_1);
      v4 = (v4 + Math.imul(words[at + 3]!, PRIME_2)) | 0;
      v4 = Math.imul((v4 << 13) | (v4 >>> 19), PRIME_1);
      at += 4;
    } while (at <= stripesEnd);
    hash =
      (((v1 << 1) | (v1 >>> 31)) +
        ((v2 << 7) | (v2 >>> 25)) +
        ((v3 << 12) | (v3 >>> 20)) +
        ((v4 << 18) | (v4 >>> 14))) |
      0;
  } else {
    hash = (seed + PRIME_5) | 0;
  }
  hash = (hash + count * 4) | 0;
  for (; at < end; at++) {
    hash = (hash + Math.imul(words[at]!, PRIME_3)) | 0;
    hash = Math.imul((hash << 17) | (hash >>> 15), PRIME_4);
  }
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

// Keys are hashed with the 32-bit mix of MurmurHash3 (A. Appleby) in plain JavaScript: for keys of
// tens of bytes the call into WebAssembly costs more than the hash itself.

const C1 = 0xcc9e2d51 | 0;
const C2 = 0x1b873593 | 0;

/** Returns a 32-bit hash of the key `bytes[start..start + length)`; by default of all bytes. */
export function hashKey(bytes: Uint8Array, start = 0, length = bytes.length): number {
  const end = start + length;
  const blocksEnd = start + (length & ~3);
  let hash = 0x9747b28c | 0;
  for (let i = start; i < blocksEnd; i += 4) {
    const word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    hash = mix(hash, word);
  }
  let tail = 0;
  for (let i = end - 1; i >= blocksEnd; i--) tail = (tail << 8) | bytes[i]!;
  if (blocksEnd < end) hash = mix(hash, tail);
  hash ^= length;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function mix(hash: number, word: number): number {
  word = Math.imul(word, C1);
  word = Math.imul((word << 15) | (word >>> 17), C2);
  hash ^= word;
  hash = (hash << 13) | (hash >>> 19);
  return (Math.imul(hash, 5) + 0xe6546b64) | 0;
}

// Byte ranges are copied between arrays without creating a view for each range.

/** For shorter ranges, a loop is faster than a call into the runtime. */
const CALL_BYTES_MIN = 40;

/** `Buffer.prototype.copy` accepts any Uint8Array (`copyImpl` in Node's lib/buffer.js). */
const bufferCopy: (
  this: Uint8Array,
  to: Uint8Array,
  at: number,
  start: number,
  end: number,
) => number = Buffer.prototype.copy;

/** Copies `length` bytes from `from[start]` to `to[at]`. */
export function copyBytes(
  from: Uint8Array,
  start: number,
  length: number,
  to: Uint8Array,
  at: number,
): void {
  if (length >= CALL_BYTES_MIN) bufferCopy.call(from, to, at, start, start + length);
  else for (let i = 0; i < length; i++) to[at + i] = from[start + i]!;
}
