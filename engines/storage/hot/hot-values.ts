// The in-memory value cache, limited in bytes. Its eviction policy is S3-FIFO (Yang, Zhang, Qiu,
// Yue, Vinayak: "FIFO queues are all you need for cache eviction", SOSP 2023, algorithm 1). The
// policy is applied to pages instead of single values, as in segment-structured caches (Yang, Yue,
// Vinayak: "Segcache", NSDI 2021), so that eviction causes no fragmentation.
//
// Steps when a new page is needed:
//  1. If a quarter of the used memory is dead, the pages with the most dead bytes are cleaned:
//     their live values move to the end of their queue.
//  2. While the new page would exceed the budget, a page is evicted. If the small queue holds more
//     than a tenth of the budget, its oldest page is evicted. Values that were read more than once
//     move to the main queue; for all other values only the hash is kept, as a ghost.
//  3. Otherwise the oldest page of the main queue is evicted. Values that were read since they were
//     last examined move to the end of the queue, with their frequency decremented; all other
//     values are dropped.
//  4. To bound the work when all values are in use, at most half of the bytes of evicted pages are
//     kept, highest frequency first. Unused credit carries over, up to `CREDIT_PAGES_MAX` pages.
//
// A new value enters the small queue, or the main queue if it has a ghost. Values that are read
// only once therefore use at most a tenth of the memory.
//
// Invariants:
//  I1. A key has at most one live record, which is in the table and holds the newest value.
//  I2. The page memory exceeds the budget by at most one page, and only during an eviction.

import assert from "node:assert";
import { allocateForCaller } from "../garbage.ts";
import { PREFETCH_KEYS_MAX } from "../index/key-index.ts";
import { hashKey } from "../record.ts";
import {
  computeHotRecordBytes,
  FREQUENCY_MAX,
  type HotPageUpdate,
  HotRecords,
  type Page,
  Queue,
} from "./hot-records.ts";
import { HotTable, type HotTableUpdate } from "./hot-table.ts";

/** The fraction of the budget for the small queue. */
const SMALL_QUEUE_FRACTION = 0.1;
/**
 * A record above this fraction of the budget is never cached, as it would evict too many others.
 */
const RECORD_FRACTION_MAX = 1 / 8;
/** The minimum frequency at which a value is kept, for the small and the main queue. */
const KEPT_FREQUENCY: readonly number[] = [2, 1];
const CREDIT_PAGES_MAX = 8;
/**
 * The maximum number of pages cleaned per new page, so that cleaning is twice as fast as dead bytes
 * arise.
 */
const CLEANED_PAGES_MAX = 2;

export type HotUpdate = HotPageUpdate | HotTableUpdate;

export class HotValues {
  readonly records: HotRecords;
  readonly #table: HotTable;
  readonly #ghosts = new GhostTable();
  readonly #fetched = new Uint32Array(PREFETCH_KEYS_MAX);
  readonly #pool = new ValuePool();
  #budgetBytes: number;
  /** The number of bytes that may be kept from the next evicted pages. */
  #creditBytes = 0;
  #evictions = 0;
  readonly #bytesByFrequency = new Float64Array(FREQUENCY_MAX + 1);

  /** `budgetBytes` limits the memory of pages, including dead and unused bytes. */
  constructor(budgetBytes: number) {
    this.records = new HotRecords(budgetBytes);
    this.#table = new HotTable(this.records);
    this.#budgetBytes = budgetBytes - this.records.pages.pageBytes;
  }

  /** Changes the budget, which must hold at least 8 pages, and evicts what exceeds it. */
  setBudget(budgetBytes: number): void {
    const { pages } = this.records;
    this.#budgetBytes = budgetBytes - pages.pageBytes;
    while (pages.memoryBytes > this.#budgetBytes) if (!pages.dropSpare()) this.#evictPage();
  }

  /** Moves all values to shared memory that other threads can read (hot-reader.ts). */
  share(sendUpdate: (update: HotUpdate) => void): void {
    this.records.pages.share(sendUpdate);
    this.#table.share(sendUpdate);
  }

  /** Sends all current pages and tables to a newly attached reader thread. */
  sendState(sendUpdate: (update: HotUpdate) => void): void {
    this.records.pages.sendState(sendUpdate);
    this.#table.sendState(sendUpdate);
  }

  /** Makes other threads discard reads of the key's value until the returned function is called. */
  lockForWrite(bytes: Uint8Array, start: number, length: number): () => void {
    return this.#table.lockForWrite(hashKey(bytes, start, length));
  }

  /** The number of values in memory. */
  get count(): number {
    return this.#table.count;
  }

  /** The number of values that were evicted to stay within the budget. */
  get evictions(): number {
    return this.#evictions;
  }

  /** The memory of the pages. */
  get valueBytes(): number {
    return this.records.pages.memoryBytes;
  }

  /** The memory of the hash tables. */
  get tableBytes(): number {
    return this.#table.memoryBytes + this.#ghosts.memoryBytes;
  }

  /**
   * Returns the record address for key `bytes[start .. start + length)`, or 0. Not counted as a
   * use.
   */
  find(bytes: Uint8Array, start: number, length: number, hash = hashKey(bytes, start, length)) {
    return this.#table.find(hash, bytes, start, length);
  }

  /** Returns an address with this hash, which very likely belongs to the key, or 0. */
  findCandidate(hash: number): number {
    return this.#table.findCandidate(hash);
  }

  /** Prefetches the slots and records of the keys with these hashes, like `KeyIndex.prefetch`. */
  fetch(hashes: Uint32Array, hashCount: number): void {
    const addresses = this.#fetched;
    for (let start = 0; start < hashCount; start += addresses.length) {
      const count = Math.min(addresses.length, hashCount - start);
      for (let i = 0; i < count; i++) addresses[i] = this.#table.readHomeSlot(hashes[start + i]!);
      this.records.prefetch(addresses, count);
    }
  }

  /** Returns a copy of the value at the address, owned by the caller. Counts as a use. */
  read(address: number): Uint8Array {
    const { records } = this;
    this.countUse(address);
    return this.#pool.copy(
      records.pageWords(address),
      records.valueStart(address) >>> 2,
      records.valueLength(address),
    );
  }

  countUse(address: number): void {
    const frequency = this.records.frequency(address);
    if (frequency < FREQUENCY_MAX) this.records.setFrequency(address, frequency + 1);
  }

  /** Adds the value of a key that was written, or read from a file. */
  put(bytes: Uint8Array, start: number, length: number, value: Uint8Array): void {
    const { records } = this;
    const hash = hashKey(bytes, start, length);
    const found = this.#table.find(hash, bytes, start, length);
    let queue: Queue = Queue.small;
    let frequency = 0;
    if (found !== 0) {
      frequency = Math.min(FREQUENCY_MAX, records.frequency(found) + 1);
      records.setFrequency(found, frequency);
      if (records.overwrite(found, value)) return;
      queue = records.pages.getPage(found).queue;
      this.#drop(hash, found);
    } else if (this.#ghosts.take(hash)) {
      queue = Queue.main;
    }
    const recordBytes = computeHotRecordBytes(length, value.length);
    if (recordBytes > this.#budgetBytes * RECORD_FRACTION_MAX) return;
    this.#ensureCapacity(queue, recordBytes);
    this.#table.add(hash, records.add(queue, hash, frequency, bytes, start, length, value));
  }

  /** Removes the value of a key, if it is in memory. */
  remove(bytes: Uint8Array, start: number, length: number): void {
    const hash = hashKey(bytes, start, length);
    const found = this.#table.find(hash, bytes, start, length);
    if (found !== 0) this.#drop(hash, found);
  }

  #drop(hash: number, address: number): void {
    const { pages } = this.records;
    const page = pages.getPage(address);
    this.#table.remove(hash, address);
    this.records.markDead(address);
    if (page.liveBytes > 0 || !pages.isClosed(page)) return;
    pages.unlink(page);
    pages.release(page);
  }

  #ensureCapacity(queue: Queue, recordBytes: number): void {
    const { pages } = this.records;
    if (pages.fitsInOpenPage(queue, recordBytes)) return;
    for (let i = 0; i < CLEANED_PAGES_MAX && this.#needsCleaning(); i++) this.#clean();
    while (
      pages.memoryBytes + pages.computeAllocationBytes(recordBytes) > this.#budgetBytes ||
      !pages.hasFreeNumbers
    ) {
      this.#evictPage();
      assert(
        pages.memoryBytes <= this.#budgetBytes + pages.pageBytes,
        "I2: evicting a page must allocate at most one more page",
      );
      if (pages.memoryBytes > this.#budgetBytes) pages.dropSpare();
    }
  }

  /** Step 1: whether a quarter of the memory is dead, and some page is at least a quarter dead. */
  #needsCleaning(): boolean {
    const { pages } = this.records;
    const dead = pages.memoryBytes - pages.liveBytes;
    return dead * 4 > pages.memoryBytes && this.#findPageToClean() !== undefined;
  }

  #findPageToClean(): Page | undefined {
    const page = this.records.pages.findPageWithMostGarbage();
    if (page === undefined) return undefined;
    return (page.usedBytes - page.liveBytes) * 4 >= page.sizeBytes ? page : undefined;
  }

  #clean(): void {
    const page = this.#findPageToClean();
    assert(page !== undefined, "cleaning the value cache requires a page with dead records");
    const { pages } = this.records;
    pages.unlink(page);
    for (let address = this.records.first(page); address !== 0;) {
      const next = this.records.next(page, address);
      if (!this.records.isDead(address)) {
        this.#moveRecord(address, page.queue, this.records.frequency(address));
      }
      address = next;
    }
    pages.release(page);
  }

  /** Steps 2 to 4 for one page. */
  #evictPage(): void {
    const { pages } = this.records;
    const smallIsFull = pages.queueBytes(Queue.small) > this.#budgetBytes * SMALL_QUEUE_FRACTION;
    const queue = smallIsFull || pages.oldest(Queue.main) === undefined ? Queue.small : Queue.main;
    const page = pages.oldest(queue);
    assert(
      page !== undefined,
      "the value cache must have a page to evict when it exceeds its memory budget",
    );
    pages.unlink(page);
    const keptFrequency = this.#computeKeptFrequency(page, KEPT_FREQUENCY[queue]!);
    for (let address = this.records.first(page); address !== 0;) {
      const next = this.records.next(page, address);
      if (!this.records.isDead(address)) this.#keepOrEvict(page, address, keptFrequency);
      address = next;
    }
    this.#ghosts.resize(this.#table.count);
    if (page.liveBytes > 0) pages.link(page, Queue.main);
    else pages.release(page);
  }

  /**
   * Step 4: returns the lowest frequency, at least `lowest`, such that the credit covers all values
   * of the page with that frequency or higher. The remaining credit is spent on some of the values
   * with the next lower frequency.
   */
  #computeKeptFrequency(page: Page, lowest: number): number {
    const { records } = this;
    const limit = CREDIT_PAGES_MAX * records.pages.pageBytes;
    this.#creditBytes = Math.min(limit, this.#creditBytes + page.sizeBytes / 2);
    const byFrequency = this.#bytesByFrequency.fill(0);
    for (let address = records.first(page); address !== 0; address = records.next(page, address)) {
      if (records.isDead(address)) continue;
      const frequency = records.frequency(address);
      byFrequency[frequency] = byFrequency[frequency]! + records.extentBytes(address);
    }
    let kept = FREQUENCY_MAX + 1;
    let bytes = 0;
    while (kept > lowest && bytes + byFrequency[kept - 1]! <= this.#creditBytes) {
      bytes += byFrequency[--kept]!;
    }
    this.#creditBytes -= bytes;
    return kept;
  }

  /** Keeps or drops one live record of an evicted page. */
  #keepOrEvict(page: Page, address: number, keptFrequency: number): void {
    const { records } = this;
    const { queue } = page;
    const frequency = records.frequency(address);
    let isKept = frequency >= keptFrequency;
    if (!isKept && frequency === keptFrequency - 1 && frequency >= KEPT_FREQUENCY[queue]!) {
      const length = records.extentBytes(address);
      isKept = length <= this.#creditBytes;
      if (isKept) this.#creditBytes -= length;
    }
    if (isKept) {
      const next = queue === Queue.small ? 0 : frequency - 1;
      // A dedicated page is not copied; `#evictPage` relinks the entire page instead.
      if (page.sizeBytes !== records.pages.pageBytes) records.setFrequency(address, next);
      else this.#moveRecord(address, Queue.main, next);
      return;
    }
    const hash = records.hash(address);
    if (queue === Queue.small) this.#ghosts.add(hash);
    this.#table.remove(hash, address);
    records.markDead(address);
    this.#evictions++;
  }

  #moveRecord(address: number, queue: Queue, frequency: number): void {
    const copy = this.records.copy(address, queue, frequency);
    this.#table.move(this.records.hash(address), address, copy);
    this.records.markDead(address);
    assert(!this.records.isDead(copy), "I1: a moved record must be live");
  }
}

const CELLS_MIN = 1024;

// The ghost queue of S3-FIFO: the hashes of recently evicted values. A value that is inserted again
// while its ghost exists is known to be reused.
//
// The table is approximate: each hash has one cell, and is overwritten by the next hash with the
// same low bits. So a ghost lasts, on average, for as many evictions as there are cells, and no
// search is needed.

class GhostTable {
  #cells = new Uint32Array(CELLS_MIN);

  get memoryBytes(): number {
    return this.#cells.byteLength;
  }

  /** Grows the table to at least one cell per value in memory. Growing clears the table. */
  resize(values: number): void {
    if (values <= this.#cells.length) return;
    this.#cells = new Uint32Array(2 ** Math.ceil(Math.log2(values)));
  }

  add(hash: number): void {
    this.#cells[hash & (this.#cells.length - 1)] = hash;
  }

  /** Removes the hash, and returns whether it was there. */
  take(hash: number): boolean {
    const at = hash & (this.#cells.length - 1);
    if (this.#cells[at] !== hash || hash === 0) return false;
    this.#cells[at] = 0;
    return true;
  }
}

const POOL_BYTES = 16 * 1024;
/** Larger values get a separate buffer: pooling them would save little and retain much memory. */
const POOLED_BYTES_MAX = POOL_BYTES / 8;

// Copies values for the caller into pooled buffers, with one allocation for many values. The
// drawback is that a value retained by the caller keeps its entire 16 KiB buffer alive.
//
// Invariants:
//  I3. Returned bytes are never written again, since the caller owns them.

export class ValuePool {
  #words = new Uint32Array(POOL_BYTES / 4);
  /** Caches `#words.buffer`, because that getter costs more than copying a value. */
  #buffer = this.#words.buffer;
  #next = 0;

  /** Returns a copy of `lengthBytes` bytes, starting at `words[start]`. */
  copy(words: Uint32Array, start: number, lengthBytes: number): Uint8Array {
    const count = (lengthBytes + 3) >>> 2;
    if (lengthBytes > POOLED_BYTES_MAX) {
      const own = new Uint32Array(allocateForCaller(4 * count));
      own.set(words.subarray(start, start + count));
      return new Uint8Array(own.buffer, 0, lengthBytes);
    }
    if (this.#next + count > this.#words.length) {
      this.#words = new Uint32Array(allocateForCaller(POOL_BYTES));
      this.#buffer = this.#words.buffer;
      this.#next = 0;
    }
    const target = this.#words;
    const at = this.#next;
    this.#next = at + count;
    assert(
      this.#next <= target.length,
      "I3: a copied value must fit in the unused part of the pooled buffer",
    );
    for (let i = 0; i < count; i++) target[at + i] = words[start + i]!;
    return new Uint8Array(this.#buffer, at * 4, lengthBytes);
  }
}
