// The bounds of scans, and a reusable chunk for cursors, shared by several engines.
//
// Invariants:
//  I1. `ends` has 2 numbers per record: the end of the key, and the end of the value. A key starts
//      at the end of the previous record.

import assert from "node:assert";
import type { ScanChunk, ScanOptions } from "./engine.ts";
import { allocateForCaller } from "./storage/garbage.ts";
import { copyBytes } from "./storage/record.ts";

/**
 * The lower and upper bound of a scan. If both `gt` and `gte` (or `lt` and `lte`) are given, the
 * exclusive bound is used.
 */
export interface ScanBounds {
  readonly lower: Uint8Array | undefined;
  readonly lowerInclusive: boolean;
  readonly upper: Uint8Array | undefined;
  readonly upperInclusive: boolean;
  readonly reverse: boolean;
  /** The maximum number of records; -1 means no limit. */
  readonly limit: number;
  readonly keysOnly: boolean;
}

/**
 * Copies the bounds, since the caller may reuse its buffers while a cursor is open (rule R2 in
 * engine.ts).
 */
export function toScanBounds(options: ScanOptions): ScanBounds {
  const limit = options.limit ?? -1;
  return {
    lower: copyBound(options.gt ?? options.gte),
    lowerInclusive: options.gt === undefined,
    upper: copyBound(options.lt ?? options.lte),
    upperInclusive: options.lt === undefined,
    reverse: options.reverse === true,
    limit: limit < 0 ? -1 : limit,
    keysOnly: options.keysOnly === true,
  };
}

function copyBound(bytes: Uint8Array | undefined): Uint8Array | undefined {
  // `slice` of a Buffer would only create a view.
  return bytes === undefined ? undefined : new Uint8Array(bytes);
}

/** A scan chunk that stores all its keys and values in one buffer. */
export class FlatChunk implements ScanChunk {
  // Small at first, so that a seek that reads one record allocates little.
  #bytes = new Uint8Array(256);
  /** Cached, because creating a view from the buffer takes half as long as `subarray`. */
  #arrayBuffer = this.#bytes.buffer;
  #used = 0;
  #ends = new Uint32Array(2 * 8);
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** The total size of the keys and values in the chunk. */
  get byteLength(): number {
    return this.#used;
  }

  clear(): void {
    this.#count = 0;
    this.#used = 0;
  }

  push(key: Uint8Array, value: Uint8Array): void {
    this.pushRange(key, 0, key.length, value, 0, value.length);
  }

  /** Removes the last record. */
  pop(): void {
    assert(this.#count > 0, "cannot pop a record from an empty chunk");
    this.#count--;
    this.#used = this.#count === 0 ? 0 : this.#ends[this.#count * 2 - 1]!;
  }

  /** Appends a record whose key and value are given as byte ranges, which avoids creating views. */
  pushRange(
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueBytes: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): void {
    this.#reserve(keyLength + valueLength);
    copyBytes(keyBytes, keyStart, keyLength, this.#bytes, this.#used);
    this.#used += keyLength;
    this.#ends[this.#count * 2] = this.#used;
    copyBytes(valueBytes, valueStart, valueLength, this.#bytes, this.#used);
    this.#used += valueLength;
    this.#ends[this.#count * 2 + 1] = this.#used;
    this.#count++;
  }

  key(i: number): Uint8Array {
    assert(i >= 0 && i < this.#count, "record index is out of range for the chunk");
    const start = i === 0 ? 0 : this.#ends[i * 2 - 1]!;
    return new Uint8Array(this.#arrayBuffer, start, this.#ends[i * 2]! - start);
  }

  value(i: number): Uint8Array {
    assert(i >= 0 && i < this.#count, "record index is out of range for the chunk");
    const start = this.#ends[i * 2]!;
    const end = this.#ends[i * 2 + 1]!;
    assert(start <= end, "I1: a value must not end before it starts");
    return new Uint8Array(this.#arrayBuffer, start, end - start);
  }

  #reserve(extraBytes: number): void {
    const needed = this.#used + extraBytes;
    if (needed > this.#bytes.length) {
      const larger = new Uint8Array(allocateForCaller(Math.max(needed, this.#bytes.length * 2)));
      larger.set(this.#bytes.subarray(0, this.#used));
      this.#bytes = larger;
      this.#arrayBuffer = larger.buffer;
    }
    if (this.#count * 2 === this.#ends.length) {
      const longer = new Uint32Array(this.#ends.length * 2);
      longer.set(this.#ends);
      this.#ends = longer;
    }
  }
}
