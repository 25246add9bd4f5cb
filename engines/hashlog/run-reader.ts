// Reads many records at once, for scans and compactions. Records that are close together in one
// segment, in ascending or descending order, are read as one run.
//
// After a `compact()`, records are in key order, and a scan reads long runs. Otherwise most runs
// have a single record.

import { corruption, ioError } from "../errors.ts";
import type { FlatChunk } from "../scan.ts";
import {
  type BatchReader,
  LOCATION_WORDS,
  type RecordBatch,
} from "../storage/index/index-cursor.ts";
import { LEAF_MAX } from "../storage/index/ordered-index.ts";
import type { VersionedIndex } from "../storage/index/versioned-index.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import { checkRecord } from "../storage/log/read-record.ts";
import { copyBytes, RECORD_HEADER_BYTES, recordBytes } from "../storage/record.ts";
import type { HashLogCache } from "./cache.ts";
import type { Segment, SegmentTable } from "./segments.ts";

/** Two records with at most this many bytes in between are read together. */
const GAP_BYTES_MAX = 2048;
/** Reading so many records of under this size at once is faster than finding each in the cache. */
const DENSE_RUN = { records: 8, recordBytes: 512 };

export class RunReader implements BatchReader {
  readonly #table: SegmentTable;
  readonly #writer: LogWriter;
  readonly #versions: VersionedIndex;
  readonly #cache: HashLogCache;
  /** The hashes of the marked keys of a scan's batch, from the first that needs one on. */
  readonly #hashes = new Uint32Array(LEAF_MAX);
  /** The bytes of the segment that hold the run which `#findRun` found last. */
  #start = 0;
  #end = 0;
  /** The number of bytes read from files. */
  bytesRead = 0;
  fileReads = 0;

  constructor(
    table: SegmentTable,
    writer: LogWriter,
    versions: VersionedIndex,
    cache: HashLogCache,
  ) {
    this.#table = table;
    this.#writer = writer;
    this.#versions = versions;
    this.#cache = cache;
  }

  /** Reads the records of a scan. All but dense runs use and fill the cache of values. */
  read({ locations, count }: RecordBatch, chunk: FlatChunk): void {
    let isPrefetched = false;
    for (let from = 0; from < count;) {
      const to = this.#findRun(locations, from, count);
      const usesCache =
        to - from < DENSE_RUN.records ||
        this.#end - this.#start >= (to - from) * DENSE_RUN.recordBytes;
      if (usesCache && !isPrefetched) this.#prefetch(locations, from, count);
      isPrefetched ||= usesCache;
      while (usesCache && from < to && this.#pushCached(locations, from, chunk)) from++;
      if (from < to) this.#readRun(locations, from, to, chunk, usesCache);
      from = to;
    }
  }

  /**
   * Reads entire records, so that each key in the chunk follows its record's header. `locations`
   * has four 32-bit words per record: key id, segment slot, offset and value length. Throws
   * ENGINE_CORRUPTION for a damaged record.
   */
  readRecords(locations: Uint32Array, count: number, chunk: FlatChunk): void {
    for (let from = 0; from < count;) {
      const to = this.#findRun(locations, from, count);
      this.#readRun(locations, from, to, chunk, false);
      from = to;
    }
  }

  /** Prefetches the cached values of the records from `from` on, in overlapping cache misses. */
  #prefetch(locations: Uint32Array, from: number, count: number): void {
    const { entries } = this.#versions.index;
    for (let i = from; i < count; i++) {
      const id = locations[i * LOCATION_WORDS]!;
      this.#hashes[i] = entries.isMarked(id) ? entries.hashKey(id) : 0;
    }
    this.#cache.values?.fetch(this.#hashes, count);
  }

  /** Returns whether record `i` was in the cache of values. */
  #pushCached(locations: Uint32Array, i: number, chunk: FlatChunk): boolean {
    const { entries } = this.#versions.index;
    const at = i * LOCATION_WORDS;
    const id = locations[at]!;
    if (!entries.isMarked(id) || !entries.pointsTo(id, locations[at + 1]!, locations[at + 2]!)) {
      return false;
    }
    const address = this.#cache.findValue(entries, id, this.#hashes[i]!);
    if (address === 0) return false;
    this.#cache.countHit();
    const values = this.#cache.values!;
    values.countUse(address);
    values.records.pushTo(chunk, address);
    return true;
  }

  /** Returns the index after the last record of the run that begins with record `from`. */
  #findRun(locations: Uint32Array, from: number, count: number): number {
    const slot = locations[from * LOCATION_WORDS + 1]!;
    let start = locations[from * LOCATION_WORDS + 2]!;
    let end = start + this.#computeRecordBytes(locations, from);
    let to = from + 1;
    for (; to < count && locations[to * LOCATION_WORDS + 1] === slot; to++) {
      const offset = locations[to * LOCATION_WORDS + 2]!;
      const length = this.#computeRecordBytes(locations, to);
      if (offset >= end && offset - end <= GAP_BYTES_MAX) end = offset + length;
      else if (offset + length <= start && start - offset - length <= GAP_BYTES_MAX) start = offset;
      else break;
    }
    this.#start = start;
    this.#end = end;
    return to;
  }

  #computeRecordBytes(locations: Uint32Array, i: number): number {
    const keyLength = this.#versions.index.entries.keyLength(locations[i * LOCATION_WORDS]!);
    return recordBytes(keyLength, locations[i * LOCATION_WORDS + 3]!);
  }

  /** Copies the last run into the chunk, and adds its records `from` to `to`. */
  #readRun(locations: Uint32Array, from: number, to: number, chunk: FlatChunk, caches: boolean) {
    const { entries } = this.#versions.index;
    const segment = this.#table.at(locations[from * LOCATION_WORDS + 1]!);
    const base = chunk.reserve(this.#end - this.#start);
    const { buffer } = chunk;
    const verifiedFrom = this.#copyRun(segment, buffer.bytes, base);
    for (let i = from; i < to; i++) {
      const id = locations[i * LOCATION_WORDS]!;
      const offset = locations[i * LOCATION_WORDS + 2]!;
      const valueLength = locations[i * LOCATION_WORDS + 3]!;
      const keyLength = entries.keyLength(id);
      const at = base + offset - this.#start;
      const valueAt = at + RECORD_HEADER_BYTES + keyLength;
      if (offset < verifiedFrom) {
        checkRecord(buffer, at, recordBytes(keyLength, valueLength), segment, offset, entries, id);
        if (
          caches &&
          this.#cache.admitsValue(id, valueLength) &&
          entries.pointsTo(id, segment.slot, offset)
        ) {
          this.#cache.addValue(entries, id, buffer, valueAt, valueLength);
        }
      }
      chunk.add(at + RECORD_HEADER_BYTES, keyLength, valueAt, valueLength);
    }
  }

  /**
   * Copies the last run to `to[at]`. Returns the offset in the segment from which on its bytes came
   * from memory, and need no verification. A run may begin before the log's current write buffer.
   */
  #copyRun(segment: Segment, to: Uint8Array, at: number): number {
    const start = this.#start;
    const end = this.#end;
    const { fileId, tail, tailStart } = this.#writer;
    const writtenEnd = segment.id === fileId ? Math.max(start, Math.min(end, tailStart)) : end;
    if (writtenEnd < end) {
      copyBytes(tail.bytes, writtenEnd - tailStart, end - writtenEnd, to, at + writtenEnd - start);
    }
    if (writtenEnd === start) return start;
    const parts = this.#cache.tail;
    if (parts.find(segment.id, start, writtenEnd)) {
      this.#cache.tailHitBytes += writtenEnd - start;
      copyBytes(parts.buffer.bytes, parts.at, writtenEnd - start, to, at);
      return start;
    }
    this.#readFile(segment, to, at, start, writtenEnd);
    return writtenEnd;
  }

  #readFile({ file }: Segment, to: Uint8Array, at: number, start: number, end: number): void {
    let count: number;
    try {
      count = file.readSync(to, at, end - start, start);
    } catch (cause) {
      throw ioError(cause, `cannot read ${file.path}`, file.path);
    }
    this.bytesRead += count;
    this.fileReads++;
    if (count < end - start) throw corruption(file.path, start + count, "the file is truncated");
  }
}
