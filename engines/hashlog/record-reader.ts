// Reads records by the index entries of their keys, from the cached tail of the log or else from
// their segment. Records from files are verified: checksum, position and key. A `get` reads one
// record; scans and compactions read runs of adjacent records. A segment's slot is the number by
// which index entries refer to it.

import assert from "node:assert";
import type { ScanChunk } from "../engine.ts";
import { corruption, ioError } from "../errors.ts";
import { allocateForCaller } from "../storage/garbage.ts";
import type { EntryArena } from "../storage/index/entry-arena.ts";
import type { BatchReader } from "../storage/index/index-cursor.ts";
import type { VersionedIndex } from "../storage/index/versioned-index.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import {
  createRecordBuffer,
  keyLengthAt,
  RECORD_HEADER_BYTES,
  ReadPool,
  type RecordBuffer,
  recordBytes,
  valueLengthAt,
  verifyRecord,
  viewRecordBuffer,
} from "../storage/record.ts";
import type { TailCache } from "./hot-tail.ts";
import type { Segment, SegmentTable } from "./segments.ts";

export class RecordReader {
  readonly #table: SegmentTable;
  readonly #writer: LogWriter;
  readonly #versions: VersionedIndex;
  readonly tails: TailCache;
  readonly #pool = new ReadPool();
  tailReads = 0;
  fileReads = 0;
  bytesRead = 0;
  scanBytesRead = 0;

  constructor(table: SegmentTable, writer: LogWriter, versions: VersionedIndex, tails: TailCache) {
    this.tails = tails;
    this.#table = table;
    this.#writer = writer;
    this.#versions = versions;
  }

  /**
   * Reads the value of key `id` from the record at `offset` in the slot's segment. The caller owns
   * the result.
   */
  readValue(id: number, slot: number, offset: number, valueLength: number): Uint8Array {
    const keyLength = this.#versions.index.entries.keyLength(id);
    const { tailStart, tail, fileId } = this.#writer;
    const segment = this.#table.at(slot);
    const length = recordBytes(keyLength, valueLength);
    const valueAt = RECORD_HEADER_BYTES + keyLength;
    const { tails } = this;
    if (offset >= tailStart && segment.id === fileId) {
      this.tailReads++;
      return this.#pool.copyValue(tail, offset - tailStart, length, valueAt, valueLength);
    }
    if (tails.find(segment.id, offset, offset + length)) {
      this.tailReads++;
      return this.#pool.copyValue(tails.buffer, tails.at, length, valueAt, valueLength);
    }
    this.fileReads++;
    const at = this.#pool.take(length);
    const { buffer } = this.#pool;
    this.#read(buffer, at, id, slot, offset, length);
    const start = at + valueAt;
    return new Uint8Array(buffer.memory, start, valueLength);
  }

  /**
   * Creates a reader for the chunks of a scan. `onRead` receives the size of the keys and values of
   * each chunk.
   */
  newBatchReader(onRead: (bytes: number) => void): BatchReader {
    return new RunChunk(this.newRunReader(), (bytes, bytesFromFiles) => {
      this.scanBytesRead += bytesFromFiles;
      onRead(bytes);
    });
  }

  newRunReader(): RunReader {
    return new RunReader(this.#table, this.#writer, this.tails, () => this.#versions.index.entries);
  }

  #read(
    buffer: RecordBuffer,
    at: number,
    id: number,
    slot: number,
    offset: number,
    length: number,
  ): void {
    const { file, id: fileId } = this.#table.at(slot);
    let count: number;
    try {
      count = file.readSync(buffer.bytes, at, length, offset);
    } catch (cause) {
      throw ioError(cause, `cannot read ${file.path}`, file.path);
    }
    this.bytesRead += length;
    if (count < length) throw corruption(file.path, offset, "the record is truncated");
    if (!verifyRecord(buffer, at, length, fileId, offset)) {
      throw corruption(file.path, offset, "the record failed verification");
    }
    const { entries } = this.#versions.index;
    const keyLength = keyLengthAt(buffer, at);
    if (!entries.keyEquals(id, buffer.bytes, at + RECORD_HEADER_BYTES, keyLength)) {
      throw corruption(file.path, offset, "the record belongs to a different key");
    }
  }
}

/** Two records with at most this many bytes in between are read together. */
const GAP_BYTES_MAX = 2048;

// Reads many records at once. Records that are close together in one segment, in ascending or
// descending order, are read as one run.
//
// After a `compact()`, records are in key order, and a scan reads long runs. Otherwise most runs
// have a single record.

export class RunReader {
  readonly #table: SegmentTable;
  readonly #writer: LogWriter;
  readonly #tails: TailCache;
  readonly #entries: () => EntryArena;
  /** The read buffer. It starts small, since a seek reads only one record. */
  buffer = createRecordBuffer(512);
  /** The offsets in `buffer` of the records of the last `read`. */
  recordOffsets = new Uint32Array(8);
  #usedBytes = 0;
  bytesRead = 0;

  constructor(table: SegmentTable, writer: LogWriter, tails: TailCache, entries: () => EntryArena) {
    this.#table = table;
    this.#tails = tails;
    this.#writer = writer;
    this.#entries = entries;
  }

  /**
   * Reads `count` records. `picks` has four 32-bit words per record: key id, segment slot, offset
   * and value length. Throws ENGINE_CORRUPTION for a damaged record.
   */
  read(picks: Uint32Array, count: number): void {
    if (this.recordOffsets.length < count) this.recordOffsets = new Uint32Array(count);
    this.#usedBytes = 0;
    const entries = this.#entries();
    for (let i = 0; i < count; ) {
      const slot = picks[i * 4 + 1]!;
      let start = picks[i * 4 + 2]!;
      let end = start + recordBytes(entries.keyLength(picks[i * 4]!), picks[i * 4 + 3]!);
      let next = i + 1;
      for (; next < count && picks[next * 4 + 1] === slot; next++) {
        const offset = picks[next * 4 + 2]!;
        const length = recordBytes(entries.keyLength(picks[next * 4]!), picks[next * 4 + 3]!);
        if (offset >= end && offset - end <= GAP_BYTES_MAX) end = offset + length;
        else if (offset + length <= start && start - offset - length <= GAP_BYTES_MAX) {
          start = offset;
        } else break;
      }
      this.#readRun(entries, picks, i, next, slot, start, end);
      i = next;
    }
  }

  /** Reads the bytes `start` to `end` of a segment, which contain the records `from` to `to`. */
  #readRun(
    entries: EntryArena,
    picks: Uint32Array,
    from: number,
    to: number,
    slot: number,
    start: number,
    end: number,
  ): void {
    const segment = this.#table.at(slot);
    const base = this.#reserve(end - start);
    const { buffer } = this;
    const writer = this.#writer;
    // Cached bytes need no verification. A run may begin before the log's current write buffer.
    const isActive = segment.id === writer.fileId;
    let tailStart = isActive ? Math.max(start, Math.min(end, writer.tailStart)) : end;
    if (tailStart > start && this.#tails.find(segment.id, start, tailStart)) {
      const { at, buffer: tail } = this.#tails;
      buffer.bytes.set(tail.bytes.subarray(at, at + tailStart - start), base);
      const written = tailStart;
      tailStart = start;
      this.#copyFromWriteBuffer(base + written - start, written, end);
    } else {
      if (tailStart > start) this.#readFile(segment, base, start, tailStart);
      this.#copyFromWriteBuffer(base + tailStart - start, tailStart, end);
    }
    for (let i = from; i < to; i++) {
      const id = picks[i * 4]!;
      const offset = picks[i * 4 + 2]!;
      const at = base + offset - start;
      this.recordOffsets[i] = at;
      if (offset >= tailStart) continue;
      const length = recordBytes(entries.keyLength(id), picks[i * 4 + 3]!);
      if (!verifyRecord(buffer, at, length, segment.id, offset)) {
        throw corruption(segment.file.path, offset, "the record failed verification");
      }
      const keyLength = keyLengthAt(buffer, at);
      if (!entries.keyEquals(id, buffer.bytes, at + RECORD_HEADER_BYTES, keyLength)) {
        throw corruption(segment.file.path, offset, "the record belongs to a different key");
      }
    }
  }

  /** Copies the range from the log's current write buffer, unless the range is empty. */
  #copyFromWriteBuffer(to: number, start: number, end: number): void {
    if (start >= end) return;
    const { tail, tailStart } = this.#writer;
    this.buffer.bytes.set(tail.bytes.subarray(start - tailStart, end - tailStart), to);
  }

  #readFile({ file }: Segment, at: number, start: number, end: number): void {
    let count: number;
    try {
      count = file.readSync(this.buffer.bytes, at, end - start, start);
    } catch (cause) {
      throw ioError(cause, `cannot read ${file.path}`, file.path);
    }
    this.bytesRead += count;
    if (count < end - start) throw corruption(file.path, start + count, "the file is truncated");
  }

  /**
   * Reserves `length` bytes of the buffer at a multiple of 4, and returns their offset. Earlier
   * data keeps its position.
   */
  #reserve(length: number): number {
    const at = this.#usedBytes;
    if (at + length > this.buffer.bytes.length) {
      const sizeBytes = Math.max(at + length, this.buffer.bytes.length * 2);
      const larger = viewRecordBuffer(allocateForCaller((sizeBytes + 3) & ~3));
      larger.bytes.set(this.buffer.bytes.subarray(0, at));
      this.buffer = larger;
    }
    this.#usedBytes = at + length;
    return at;
  }
}

// A chunk of a scan whose records remain in the read buffer, without copying.

class RunChunk implements ScanChunk, BatchReader {
  readonly #reader: RunReader;
  /** Receives the size of the keys and values of each batch. */
  readonly #onRead: (bytes: number, bytesFromFiles: number) => void;
  count = 0;

  constructor(reader: RunReader, onRead: (bytes: number, bytesFromFiles: number) => void) {
    this.#reader = reader;
    this.#onRead = onRead;
  }

  read(picks: Uint32Array, count: number): ScanChunk {
    const reader = this.#reader;
    const before = reader.bytesRead;
    this.count = 0;
    reader.read(picks, count);
    this.count = count;
    let bytes = 0;
    for (let i = 0; i < count; i++) {
      const at = reader.recordOffsets[i]!;
      bytes += keyLengthAt(reader.buffer, at) + valueLengthAt(reader.buffer, at);
    }
    this.#onRead(bytes, reader.bytesRead - before);
    return this;
  }

  key(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record index is out of range for the chunk");
    const { buffer, recordOffsets } = this.#reader;
    const start = recordOffsets[i]! + RECORD_HEADER_BYTES;
    return new Uint8Array(buffer.memory, start, keyLengthAt(buffer, recordOffsets[i]!));
  }

  value(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record index is out of range for the chunk");
    const { buffer, recordOffsets } = this.#reader;
    const start = recordOffsets[i]! + RECORD_HEADER_BYTES + keyLengthAt(buffer, recordOffsets[i]!);
    return new Uint8Array(buffer.memory, start, valueLengthAt(buffer, recordOffsets[i]!));
  }
}
