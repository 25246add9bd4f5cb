// The bounds of scans, and the chunk that the cursors of our engines fill.

import assert from "node:assert";
import type { ScanChunk, ScanOptions } from "./engine.ts";
import { allocateForCaller } from "./storage/garbage.ts";
import { copyKey } from "./storage/keys.ts";
import { createRecordBuffer, type RecordBuffer, viewRecordBuffer } from "./storage/record.ts";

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
  return bytes === undefined ? undefined : copyKey(bytes, 0, bytes.length);
}

/** A record takes four 32-bit words: key offset, key length, value offset and value length. */
export const SPAN_WORDS = 4;
/** New memory is small at first, so that a cursor with a few records takes little. */
const INITIAL_BYTES = 256;
const INITIAL_RECORDS = 4;
const GROWN_BYTES_MIN = 32 * 1024;
const SPANS_GROWTH = 16;

interface ChunkMemory {
  readonly buffer: RecordBuffer;
  readonly spans: Uint32Array;
}

/** The memory of drained cursors. Allocating it would take longer than a short scan. */
const spares: ChunkMemory[] = [];
const SPARES_MAX = 4;
const SPARE_BYTES_MAX = 256 * 1024;
const NO_MEMORY = createChunkMemory(0, 0);

function createChunkMemory(sizeBytes: number, recordCount: number): ChunkMemory {
  return {
    buffer: createRecordBuffer(sizeBytes),
    spans: new Uint32Array(SPAN_WORDS * recordCount),
  };
}

/** A scan chunk that holds copies of all its keys and values in one buffer. */
export class FlatChunk implements ScanChunk {
  count = 0;
  /** The total size of the keys and values. */
  byteLength = 0;
  /** `reserve` may replace it with a larger buffer. */
  buffer = NO_MEMORY.buffer;
  protected spans = NO_MEMORY.spans;
  protected usedBytes = 0;

  /** Removes all records. It must also be called before the first one is added. */
  clear(): void {
    if (this.buffer === NO_MEMORY.buffer) {
      const { buffer, spans } = spares.pop() ?? createChunkMemory(INITIAL_BYTES, INITIAL_RECORDS);
      this.buffer = buffer;
      this.spans = spans;
    }
    this.count = 0;
    this.byteLength = 0;
    this.usedBytes = 0;
  }

  /**
   * Passes the memory on to later scans. A cursor calls this when `next` reports the end, and not
   * in `close`, because programs return a value from a `try` block whose `finally` closes it.
   */
  release(): void {
    const { buffer, spans } = this;
    const isReusable = buffer !== NO_MEMORY.buffer && buffer.bytes.length <= SPARE_BYTES_MAX;
    if (isReusable && spares.length < SPARES_MAX) spares.push({ buffer, spans });
    this.buffer = NO_MEMORY.buffer;
    this.count = 0;
  }

  /** Appends `length` bytes to the buffer for the caller to fill, and returns their offset. */
  reserve(length: number): number {
    const at = this.usedBytes;
    if (at + length > this.buffer.bytes.length) this.#growBuffer(at + length);
    this.usedBytes = at + length;
    return at;
  }

  /** Adds a record whose key and value are in the buffer. */
  add(keyStart: number, keyLength: number, valueStart: number, valueLength: number): void {
    const base = SPAN_WORDS * this.count++;
    if (base === this.spans.length) this.#growSpans();
    const { spans } = this;
    spans[base] = keyStart;
    spans[base + 1] = keyLength;
    spans[base + 2] = valueStart;
    spans[base + 3] = valueLength;
    this.byteLength += keyLength + valueLength;
  }

  /** Returns the offset of key `i` in the buffer. */
  keyStart(i: number): number {
    return this.spans[SPAN_WORDS * i]!;
  }

  key(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record index is out of range for the chunk");
    const base = SPAN_WORDS * i;
    return new Uint8Array(this.buffer.memory, this.spans[base]!, this.spans[base + 1]!);
  }

  value(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record index is out of range for the chunk");
    const base = SPAN_WORDS * i;
    return new Uint8Array(this.buffer.memory, this.spans[base + 2]!, this.spans[base + 3]!);
  }

  #growSpans(): void {
    const larger = new Uint32Array(this.spans.length * SPANS_GROWTH);
    larger.set(this.spans);
    this.spans = larger;
  }

  #growBuffer(neededBytes: number): void {
    const { bytes } = this.buffer;
    const sizeBytes = Math.max((neededBytes + 3) & ~3, 2 * bytes.length, GROWN_BYTES_MIN);
    // Records only expose bytes that have been written, so the buffer need not be zeroed.
    this.buffer = viewRecordBuffer(allocateForCaller(sizeBytes));
    this.buffer.bytes.set(bytes.subarray(0, this.usedBytes));
  }
}
