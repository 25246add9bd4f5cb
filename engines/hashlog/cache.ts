// The cache of the hash log has two parts, which share one budget. Writes and merges fill the tail
// (hot-tail.ts), and reads fill a cache of single values (storage/hot/hot-values.ts).
//
// Either part may use the memory that the other leaves free. When both want more, each gets a share
// that follows its recent use: the bytes of writes and hits for the tail, and those of hits for the
// values, which count when they earn an admission.
//
// Invariants:
//  I1. The two parts, with the hash tables of the values, take at most the budget.
//  I2. A cached value was verified, and is the newest value of its key. So a get that finds it
//      needs no index, and a merge that moves its record need not look for it.
//  I3. The index entry of a cached value is marked. A mark may outlast an eviction. Other reads and
//      writes therefore need no search in the cache, which would cost a miss of the CPU's cache.

import { chooseHotPageBytes } from "../storage/hot/hot-records.ts";
import { HotValues } from "../storage/hot/hot-values.ts";
import type { EntryArena } from "../storage/index/entry-arena.ts";
import type { RecordBuffer } from "../storage/record.ts";
import { TailCache } from "./hot-tail.ts";
import { LocalityDetector, READ_SET_FACTOR_MAX } from "./locality.ts";

/**
 * An insertion with its eviction takes longer than a read from the page cache. A full cache
 * therefore admits a value only after this many hits, or if its key has missed repeatedly.
 */
const HITS_PER_ADMISSION = 32;
/** No values are cached in fewer pages than this. */
const PAGES_MIN = 8;
/** Evictions free whole pages, so the values count as full at this fraction of the free memory. */
const FULL_FRACTION = 0.9;
/** One insertion can split a hash table, which takes this much more memory. */
const TABLE_GROWTH_BYTES = 32 * 1024;
/** The hash tables of an empty cache fit in this, with their growth. */
const FIRST_TABLES_BYTES = 96 * 1024;

export class HashLogCache {
  readonly tail: TailCache;
  /** Undefined while no values are cached. */
  values: HotValues | undefined;
  readonly #budgetBytes: number;
  readonly #pagesBytesMin: number;
  readonly #getLiveBytes: () => number;
  /** The fraction of the budget to which the values are entitled. */
  #valueShare = 0;
  /** The size of the records that were read from the tail since the last admission. */
  tailHitBytes = 0;
  /** The number of hits until the next value is admitted. */
  #hitsLeft = 0;
  readonly #locality: LocalityDetector;

  /** The log's own buffer, of `bufferBytes`, counts towards `cacheBytes`. */
  constructor(cacheBytes: number, bufferBytes: number, getLiveBytes: () => number) {
    this.#getLiveBytes = getLiveBytes;
    this.#budgetBytes = Math.max(0, Math.min(cacheBytes, Number.MAX_SAFE_INTEGER) - bufferBytes);
    this.#pagesBytesMin = PAGES_MIN * chooseHotPageBytes(this.#budgetBytes / 4);
    this.#locality = new LocalityDetector(this.#budgetBytes);
    this.tail = new TailCache(this.#budgetBytes, bufferBytes);
  }

  /** The memory of the values and their hash tables. */
  get valueBytes(): number {
    return this.values === undefined ? 0 : this.values.valueBytes + this.values.tableBytes;
  }

  /** Caches a full buffer of the log, and returns the buffer in which the log continues. */
  keep(fileId: number, start: number, used: number, buffer: RecordBuffer): RecordBuffer {
    this.#valueShare *= 1 - this.#toFraction(used);
    const shareBytes = this.#valueShare * this.#budgetBytes;
    const entitledBytes = this.#holdsValues(shareBytes) ? Math.min(this.valueBytes, shareBytes) : 0;
    this.tail.setBudget(this.#budgetBytes - entitledBytes);
    const next = this.tail.keep(fileId, start, used, buffer);
    this.#limitValues(this.#budgetBytes - this.tail.memoryBytes);
    return next;
  }

  /** Caches a copy of a merge's output, if it fits without an eviction. */
  keepMerged(fileId: number, start: number, used: number, from: RecordBuffer): void {
    if (this.tail.memoryBytes + this.valueBytes + used > this.#budgetBytes) return;
    this.tail.setBudget(this.#budgetBytes - this.valueBytes);
    this.tail.keepMerged(fileId, start, used, from);
  }

  /** Returns the address in `values` of the newest value of a marked key, or 0. */
  findValue(entries: EntryArena, id: number, hash: number): number {
    const start = entries.keyStart(id);
    const address = this.values?.find(entries.keyPage(id), start, entries.keyLength(id), hash) ?? 0;
    if (address === 0) entries.setMark(id, false);
    return address;
  }

  /** Must be called before the newest value of key `id` changes (I2). */
  removeValue(entries: EntryArena, id: number): void {
    if (!entries.isMarked(id)) return;
    entries.setMark(id, false);
    this.values?.remove(entries.keyPage(id), entries.keyStart(id), entries.keyLength(id));
  }

  countHit(): void {
    if (this.#hitsLeft > 0) this.#hitsLeft--;
  }

  /** Decides whether the value that was just read for key `id` should be passed to `addValue`. */
  admitsValue(id: number, length: number): boolean {
    return this.#hitsLeft === 0 || this.#locality.countMiss(id, length);
  }

  /** Caches the newest value of key `id`, which must have been verified (I2). */
  addValue(entries: EntryArena, id: number, from: RecordBuffer, at: number, length: number): void {
    const freeBytes = this.#budgetBytes - this.tail.memoryBytes;
    const isFull =
      !this.#holdsValues(freeBytes) || this.valueBytes + length > FULL_FRACTION * freeBytes;
    const isPromising =
      this.#locality.isDetected || this.#getLiveBytes() <= READ_SET_FACTOR_MAX * this.#budgetBytes;
    const isSelective = isFull || !isPromising;
    this.#hitsLeft = isSelective ? HITS_PER_ADMISSION : 0;
    if (!isPromising && this.values === undefined) return;
    this.#valueShare *= 1 - this.#toFraction(this.tailHitBytes);
    this.tailHitBytes = 0;
    const weight = isSelective ? HITS_PER_ADMISSION : 1;
    this.#valueShare += (1 - this.#valueShare) * this.#toFraction(weight * length);
    const limitBytes = Math.max(this.#valueShare * this.#budgetBytes, freeBytes);
    if (!this.#holdsValues(limitBytes)) return;
    // The first budget sets the size of the pages, which must also suit a small share.
    this.values ??= new HotValues(this.#budgetBytes / 4);
    this.#limitValues(limitBytes);
    const value = new Uint8Array(from.memory, at, length);
    entries.setMark(id, true);
    this.values?.put(entries.keyPage(id), entries.keyStart(id), entries.keyLength(id), value);
    this.#limitValues(limitBytes);
    this.tail.setBudget(this.#budgetBytes - this.valueBytes);
  }

  #holdsValues(limitBytes: number): boolean {
    return limitBytes >= this.#pagesBytesMin + FIRST_TABLES_BYTES;
  }

  /** Hash tables never shrink, so they are dropped with all values if too little is left. */
  #limitValues(limitBytes: number): void {
    // An eviction can grow the table of evicted keys, which then needs another one.
    do {
      const { values } = this;
      if (values === undefined) return;
      const pagesBytes = limitBytes - values.tableBytes - TABLE_GROWTH_BYTES;
      if (pagesBytes < this.#pagesBytesMin) this.values = undefined;
      else values.setBudget(pagesBytes);
    } while (this.valueBytes > limitBytes);
  }

  #toFraction(bytes: number): number {
    return bytes >= this.#budgetBytes ? 1 : bytes / this.#budgetBytes;
  }
}
