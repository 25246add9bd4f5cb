// Reads the value for a get: from the log's buffer, from the cache, or else with one read from its
// segment. Records from files are verified: checksum, position and key. A segment's slot is the
// number by which index entries refer to it.

import type { EntryArena } from "../storage/index/entry-arena.ts";
import type { VersionedIndex } from "../storage/index/versioned-index.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import { readRecord } from "../storage/log/read-record.ts";
import { RECORD_HEADER_BYTES, ReadPool, recordBytes } from "../storage/record.ts";
import type { HashLogCache } from "./cache.ts";
import type { SegmentTable } from "./segments.ts";

/**
 * Searching the cache before the index saves two misses of the CPU's cache if the value is there,
 * and costs one otherwise. A score of the recent gets, within this limit, decides the order.
 */
const SCORE_MAX = 256;
const HIT_SCORE = 2;

export class RecordReader {
  readonly #table: SegmentTable;
  readonly #writer: LogWriter;
  readonly #versions: VersionedIndex;
  readonly #cache: HashLogCache;
  readonly #pool = new ReadPool();
  #score = 0;
  cachedReads = 0;
  fileReads = 0;
  bytesRead = 0;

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

  /** Whether a get should call `readCached` before it searches the index. */
  get expectsHit(): boolean {
    return this.#score > 0;
  }

  /** Returns a copy of the key's newest value if it is in the cache of values. */
  readCached(key: Uint8Array): Uint8Array | undefined {
    const address = this.#cache.values?.find(key, 0, key.length) ?? 0;
    if (address !== 0) return this.#readHit(address);
    this.#score--;
    return undefined;
  }

  #readHit(address: number): Uint8Array {
    if (this.#score < SCORE_MAX) this.#score += HIT_SCORE;
    this.cachedReads++;
    this.#cache.countHit();
    return this.#cache.values!.read(address);
  }

  /**
   * Reads the value of key `id` from the record at `offset` in the slot's segment. The caller owns
   * the result.
   */
  readValue(id: number, slot: number, offset: number, valueLength: number): Uint8Array {
    const { entries } = this.#versions.index;
    if (entries.isMarked(id)) {
      const value = this.#readMarked(entries, id, slot, offset);
      if (value !== undefined) return value;
    }
    if (this.#score <= 0) this.#score = Math.max(-SCORE_MAX, this.#score - 1);
    const keyLength = entries.keyLength(id);
    const { tailStart, tail, fileId } = this.#writer;
    const segment = this.#table.at(slot);
    const length = recordBytes(keyLength, valueLength);
    const valueAt = RECORD_HEADER_BYTES + keyLength;
    const cache = this.#cache;
    const tails = cache.tail;
    if (offset >= tailStart && segment.id === fileId) {
      this.cachedReads++;
      return this.#pool.copyValue(tail, offset - tailStart, length, valueAt, valueLength);
    }
    if (tails.find(segment.id, offset, offset + length)) {
      this.cachedReads++;
      cache.tailHitBytes += length;
      return this.#pool.copyValue(tails.buffer, tails.at, length, valueAt, valueLength);
    }
    this.fileReads++;
    const at = this.#pool.take(length);
    const { buffer } = this.#pool;
    readRecord(buffer, at, length, segment, offset, entries, id);
    this.bytesRead += length;
    if (cache.admitsValue(id, valueLength) && entries.pointsTo(id, slot, offset)) {
      cache.addValue(entries, id, buffer, at + valueAt, valueLength);
    }
    return new Uint8Array(buffer.memory, at + valueAt, valueLength);
  }

  #readMarked(entries: EntryArena, id: number, slot: number, offset: number) {
    if (!entries.pointsTo(id, slot, offset)) return undefined;
    const address = this.#cache.findValue(entries, id, entries.hashKey(id));
    return address === 0 ? undefined : this.#readHit(address);
  }
}
