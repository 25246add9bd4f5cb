// Allocation-free keys and values for clients: values are views into pools of random bytes, and
// buffers are reused for each operation.
//
//  I1. A pool is longer than any window or block over which a store is likely to compress (4 MiB),
//  so that a value seldom repeats within one. It is filled from its seed and never changes.

import type { Random } from "./random.ts";

const POOL_BYTES_MIN = 4 * 1024 * 1024;

/** The size of one compressible piece, as in db_bench. */
export const PIECE_BYTES = 100;

/**
 * A pool holds 128 values of this size side by side, so under 1 % of the writes draw the value that
 * their record already has. Larger values must overlap in the pool to be as varied. It matters
 * because some engines, such as SQLite, do not write a page whose bytes are unchanged.
 */
export const LARGE_VALUE_BYTES = POOL_BYTES_MIN / 128;

/**
 * The default ratio of compressed to original size for all workloads except YCSB's. db_bench has
 * the same default.
 */
export const DEFAULT_COMPRESSION_RATIO = 0.5;

const SPACE = 32;
const PRINTABLE_COUNT = 95;

/**
 * Fills cells of `cellBytes` with random bytes as YCSB does: each group of six comes from one
 * 32-bit integer, and every cell starts a new group.
 *
 * @param bytesMin minimum size of the pool in bytes, rounded up to whole cells; at least 4 MiB.
 */
export function createYcsbPool(random: Random, cellBytes: number, bytesMin: number): Uint8Array {
  const cells = Math.ceil(Math.max(bytesMin, POOL_BYTES_MIN) / Math.max(1, cellBytes));
  const pool = new Uint8Array(cells * cellBytes);
  for (let cell = 0; cell < cells; cell++) {
    const end = (cell + 1) * cellBytes;
    for (let at = cell * cellBytes; at < end; at += 6) {
      const word = random.nextInt32();
      // These are YCSB's masks. Bytes written past the end of a cell are overwritten by the next
      // cell, or dropped at the end of the pool.
      pool[at] = (word & 31) + SPACE;
      pool[at + 1] = ((word >> 5) & 63) + SPACE;
      pool[at + 2] = ((word >> 10) & 95) + SPACE;
      pool[at + 3] = ((word >> 15) & 31) + SPACE;
      pool[at + 4] = ((word >> 20) & 63) + SPACE;
      pool[at + 5] = ((word >> 25) & 95) + SPACE;
    }
  }
  return pool;
}

/**
 * Creates a pool of 100-byte pieces, as db_bench does. The first fraction `ratio` of each piece is
 * random and printable, and is repeated until the piece is full.
 *
 * @param ratio 0 to 1; at least one byte of a piece is random.
 * @param bytesMin minimum size of the pool in bytes; at least 4 MiB.
 */
export function createCompressiblePool(
  random: Random,
  ratio: number,
  bytesMin: number,
): Uint8Array {
  const pool = new CompressiblePool(random, ratio, bytesMin);
  pool.fillTo(pool.bytes.length);
  return pool.bytes;
}

/** Returns the size of a compressible pool that holds at least `bytesMin`. */
export function computePoolBytes(bytesMin: number): number {
  return Math.ceil(Math.max(bytesMin, POOL_BYTES_MIN) / PIECE_BYTES) * PIECE_BYTES;
}

/** A lazily filled pool of compressible bytes, so that a short run fills only the beginning. */
export class CompressiblePool {
  readonly bytes: Uint8Array;
  private readonly random: Random;
  private readonly ratio: number;
  private filled = 0;

  constructor(random: Random, ratio: number, bytesMin: number) {
    this.bytes = new Uint8Array(computePoolBytes(bytesMin));
    this.random = random;
    this.ratio = ratio;
  }

  /** Fills at least the first `end` bytes; `end` <= length. */
  fillTo(end: number): void {
    if (end <= this.filled) return;
    const pieces = Math.ceil(end / PIECE_BYTES);
    fillPieces(this.bytes.subarray(this.filled, pieces * PIECE_BYTES), this.random, this.ratio);
    this.filled = pieces * PIECE_BYTES;
  }
}

function fillPieces(pool: Uint8Array, random: Random, ratio: number): void {
  const randomBytes = Math.max(1, Math.floor(PIECE_BYTES * ratio));
  for (let start = 0; start < pool.length; start += PIECE_BYTES) {
    const randomEnd = start + randomBytes;
    const end = start + PIECE_BYTES;
    for (let i = start; i < randomEnd; i++) pool[i] = SPACE + random.nextBelow(PRINTABLE_COUNT);
    for (let i = randomEnd; i < end; i++) pool[i] = pool[i - randomBytes]!;
  }
}

/**
 * Returns `count` views of `length` bytes into a pool, at random offsets that are multiples of
 * `unit`. Clients use them as values without copying. Requires 0 <= length <= pool length.
 */
export function createPoolViews(
  random: Random,
  pool: Uint8Array,
  options: { readonly length: number; readonly unit: number; readonly count: number },
): Uint8Array[] {
  const offsetCount = Math.floor((pool.length - options.length) / Math.max(1, options.unit)) + 1;
  return Array.from({ length: options.count }, () => {
    const start = random.nextBelow(offsetCount) * options.unit;
    return pool.subarray(start, start + options.length);
  });
}

/**
 * Returns one view of each length, at a random offset. No length may exceed the size of the pool.
 */
export function createSizedViews(
  random: Random,
  pool: Uint8Array,
  lengths: Float64Array,
): Uint8Array[] {
  return Array.from(lengths, (length) => {
    const start = random.nextBelow(pool.length - length + 1);
    return pool.subarray(start, start + length);
  });
}

/** Longer views are not cached: creating one costs little compared with copying its bytes. */
const CACHED_LENGTH_MAX = 65_536;

/** A reusable buffer with a cached view for each requested length. */
export class Scratch {
  /** The buffer, at least as long as the longest view so far. */
  bytes: Uint8Array;
  private views: (Uint8Array | undefined)[] = [];

  constructor(capacity = 0) {
    this.bytes = new Uint8Array(capacity);
  }

  /** Grows `bytes` to at least `length`, which clears it and invalidates earlier views. */
  reserve(length: number): void {
    if (length <= this.bytes.length) return;
    this.bytes = new Uint8Array(Math.max(length, 2 * this.bytes.length));
    this.views = [];
  }

  /** The first `length` bytes of `bytes`, which must be long enough. */
  view(length: number): Uint8Array {
    if (length > CACHED_LENGTH_MAX) return this.bytes.subarray(0, length);
    let view = this.views[length];
    if (view === undefined) {
      view = this.bytes.subarray(0, length);
      this.views[length] = view;
    }
    return view;
  }
}
