// The records of hot (in-memory) values, and the memory pages that contain them. A record is
// identified by a 32-bit address (see `HotPages`).
//
//   page   := record*
//   record := hash: u32, lengths: u32, valueLength: u32, key, pad to 4, value, pad to 8, slack
//   lengths: bits 0-15 key length, 16-17 frequency, 18 dead, 19-31 slack in units of 8 bytes
//
// Slack is the space left over when a value is overwritten with a shorter value. The key is stored
// next to the value, so that a read incurs one cache miss for both. A value starts at a multiple of
// 4, so that it can be copied in 32-bit words.
//
// Invariants:
//  I1. The records of a page are contiguous, up to its `usedBytes`.
//  I2. A dead record stays dead until its page is released.
//  I3. A page is in exactly one queue, unless it is being emptied or is free.
//  I4. The `liveBytes` of a page is the total size of its live records; it is 0 for a free page.
//  I5. Page 0 is never used, so that address 0 can mean "no record".
//  I6. Each use of a page has a new serial number. An address and that number therefore identify
//      one record, even after the page's memory has been reused.

import assert from "node:assert";
import type { FlatChunk } from "../../scan.ts";
import { copyBytes, toShared } from "../record.ts";

const HEADER_BYTES = 12;
const KEY_MASK = 0xffff;
const FREQUENCY_SHIFT = 16;
const DEAD = 1 << 18;
const SLACK_SHIFT = 19;
const SLACK_UNITS_MAX = 0x1fff;

/** The maximum value of a record's two-bit access frequency counter. */
export const FREQUENCY_MAX = 3;

/** Returns the size of a record without slack. */
export function computeHotRecordBytes(keyLength: number, valueLength: number): number {
  const length = ((HEADER_BYTES + keyLength + 3) & ~3) + valueLength;
  return length + (-length & (UNIT_BYTES - 1));
}

export class HotRecords {
  readonly pages: HotPages;
  readonly #bits: number;
  readonly #mask: number;
  readonly #bytes: readonly Uint8Array[];
  readonly #words: readonly Uint32Array[];
  /** Receives the results of prefetching, so that the compiler cannot eliminate the reads. */
  touched = 0;

  constructor(budgetBytes: number) {
    this.pages = new HotPages(budgetBytes);
    this.#bits = this.pages.unitBits;
    this.#mask = this.pages.unitMask;
    this.#bytes = this.pages.bytes;
    this.#words = this.pages.words;
  }

  /** Appends a new record to the queue; returns its address. */
  add(
    queue: Queue,
    hash: number,
    frequency: number,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    value: Uint8Array,
  ): number {
    const address = this.pages.allocate(queue, computeHotRecordBytes(keyLength, value.length));
    const words = this.#words[address >>> this.#bits]!;
    const bytes = this.#bytes[address >>> this.#bits]!;
    const wordIndex = (address & this.#mask) * 2;
    words[wordIndex] = hash;
    words[wordIndex + 1] = keyLength | (frequency << FREQUENCY_SHIFT);
    words[wordIndex + 2] = value.length;
    const to = wordIndex * 4 + HEADER_BYTES;
    for (let i = 0; i < keyLength; i++) bytes[to + i] = keyBytes[keyStart + i]!;
    bytes.set(value, (to + keyLength + 3) & ~3);
    return address;
  }

  /** Appends a copy of a record to a queue, without slack; returns its new address. */
  copy(from: number, queue: Queue, frequency: number): number {
    const fromWords = this.#words[from >>> this.#bits]!;
    const fromWordIndex = (from & this.#mask) * 2;
    const keyLength = fromWords[fromWordIndex + 1]! & KEY_MASK;
    const length = computeHotRecordBytes(keyLength, fromWords[fromWordIndex + 2]!);
    const address = this.pages.allocate(queue, length);
    const words = this.#words[address >>> this.#bits]!;
    const wordIndex = (address & this.#mask) * 2;
    words.set(fromWords.subarray(fromWordIndex, fromWordIndex + length / 4), wordIndex);
    words[wordIndex + 1] = keyLength | (frequency << FREQUENCY_SHIFT);
    return address;
  }

  /** Overwrites a value in place. Returns false if it does not fit or would waste over 1/8. */
  overwrite(address: number, value: Uint8Array): boolean {
    const words = this.#words[address >>> this.#bits]!;
    const wordIndex = (address & this.#mask) * 2;
    const lengths = words[wordIndex + 1]!;
    const capacity = this.extentBytes(address) / UNIT_BYTES;
    const slack = capacity - computeHotRecordBytes(lengths & KEY_MASK, value.length) / UNIT_BYTES;
    if (slack < 0 || slack > SLACK_UNITS_MAX || slack * 8 > capacity) return false;
    words[wordIndex + 1] = (lengths & ((1 << SLACK_SHIFT) - 1)) | (slack << SLACK_SHIFT);
    words[wordIndex + 2] = value.length;
    this.#bytes[address >>> this.#bits]!.set(value, this.valueStart(address));
    return true;
  }

  /** Adds the record to a chunk whose used size is a multiple of 4, and keeps it so. */
  pushTo(chunk: FlatChunk, address: number): void {
    const keyLength = this.keyLength(address);
    const valueLength = this.valueLength(address);
    const valueAt = (keyLength + 3) & ~3;
    const sizeBytes = valueAt + ((valueLength + 3) & ~3);
    const at = chunk.reserve(sizeBytes);
    copyBytes(this.pageBytes(address), this.keyStart(address), sizeBytes, chunk.buffer.bytes, at);
    chunk.add(at, keyLength, at + valueAt, valueLength);
  }

  markDead(address: number): void {
    const words = this.#words[address >>> this.#bits]!;
    const at = (address & this.#mask) * 2 + 1;
    assert((words[at]! & DEAD) === 0, "I2: a record must not be marked dead twice");
    words[at] = words[at]! | DEAD;
    this.pages.markDead(this.pages.getPage(address), this.extentBytes(address));
  }

  /** Returns the address of the first record of the page, live or dead. */
  first(page: Page): number {
    return this.pages.toAddress(page, 0);
  }

  /** Returns the address of the next record of the page, or 0 after the last record. */
  next(page: Page, address: number): number {
    const offset = (address & this.#mask) * UNIT_BYTES + this.extentBytes(address);
    assert(offset <= page.usedBytes, "I1: a record must not extend past the used part of its page");
    return offset < page.usedBytes ? this.pages.toAddress(page, offset) : 0;
  }

  /** The number of bytes from this record to the next, including slack. */
  extentBytes(address: number): number {
    const words = this.#words[address >>> this.#bits]!;
    const wordIndex = (address & this.#mask) * 2;
    const lengths = words[wordIndex + 1]!;
    const slackBytes = (lengths >>> SLACK_SHIFT) * UNIT_BYTES;
    return computeHotRecordBytes(lengths & KEY_MASK, words[wordIndex + 2]!) + slackBytes;
  }

  isDead(address: number): boolean {
    return (this.#lengths(address) & DEAD) !== 0;
  }

  /** Whether the record that had this address in the page with this serial is still live (I6). */
  isLive(address: number, serial: number): boolean {
    return this.pages.hasSerial(address, serial) && !this.isDead(address);
  }

  /**
   * Loads the headers of records into the CPU cache, in a tight loop that overlaps the cache
   * misses. An address may be 0 or outdated.
   */
  prefetch(addresses: Uint32Array, count: number): void {
    const pages = this.#words;
    let touched = 0;
    for (let i = 0; i < count; i++) {
      const words = pages[addresses[i]! >>> this.#bits]!;
      const at = (addresses[i]! & this.#mask) * 2 + 2;
      if (at < words.length) touched ^= words[at]!;
    }
    this.touched = touched & 1;
  }

  frequency(address: number): number {
    return (this.#lengths(address) >>> FREQUENCY_SHIFT) & FREQUENCY_MAX;
  }

  setFrequency(address: number, frequency: number): void {
    const words = this.#words[address >>> this.#bits]!;
    const at = (address & this.#mask) * 2 + 1;
    words[at] = (words[at]! & ~(FREQUENCY_MAX << FREQUENCY_SHIFT)) | (frequency << FREQUENCY_SHIFT);
  }

  hash(address: number): number {
    return this.#words[address >>> this.#bits]![(address & this.#mask) * 2]!;
  }

  valueLength(address: number): number {
    return this.#words[address >>> this.#bits]![(address & this.#mask) * 2 + 2]!;
  }

  /** The offset of the key in its page, a multiple of 4. */
  keyStart(address: number): number {
    return (address & this.#mask) * UNIT_BYTES + HEADER_BYTES;
  }

  /** The offset of the value in its page, a multiple of 4. */
  valueStart(address: number): number {
    return (this.keyStart(address) + this.keyLength(address) + 3) & ~3;
  }

  keyLength(address: number): number {
    return this.#lengths(address) & KEY_MASK;
  }

  /** The memory of the record's page. */
  pageBytes(address: number): Uint8Array {
    return this.#bytes[address >>> this.#bits]!;
  }

  pageWords(address: number): Uint32Array {
    return this.#words[address >>> this.#bits]!;
  }

  /** Whether the record's key is bytes[start .. start + length). */
  keyEquals(address: number, key: Uint8Array, start: number, length: number): boolean {
    if (this.keyLength(address) !== length) return false;
    const bytes = this.#bytes[address >>> this.#bits]!;
    const at = this.keyStart(address);
    for (let i = 0; i < length; i++) if (bytes[at + i] !== key[start + i]) return false;
    return true;
  }

  #lengths(address: number): number {
    return this.#words[address >>> this.#bits]![(address & this.#mask) * 2 + 1]!;
  }
}

/** The queues of S3-FIFO. */
export const Queue = { small: 0, main: 1 } as const;
export type Queue = (typeof Queue)[keyof typeof Queue];

const UNIT_BYTES = 8;
const PAGE_BYTES_MAX = 128 * 1024;
const PAGE_BYTES_MIN = 1024;
/** The maximum number of free pages kept for reuse, so that eviction allocates nothing. */
const SPARE_PAGES_MAX = 4;
const NO_WORDS = new Uint32Array(0);
const NO_BYTES = new Uint8Array(0);

/** Chooses the page size so that the budget holds about 32 pages, within the page size limits. */
export function chooseHotPageBytes(budgetBytes: number): number {
  const preferredBytes = 2 ** Math.floor(Math.log2(budgetBytes / 32));
  return Math.min(PAGE_BYTES_MAX, Math.max(PAGE_BYTES_MIN, preferredBytes));
}

export interface Page {
  readonly number: number;
  readonly serial: number;
  readonly sizeBytes: number;
  queue: Queue;
  usedBytes: number;
  liveBytes: number;
  older: Page | undefined;
  younger: Page | undefined;
}

/** Sends a page's memory to reader threads. `words` is absent if the page has been freed. */
export interface HotPageUpdate {
  readonly kind: "hotPage";
  readonly number: number;
  readonly words?: Uint32Array;
}

interface PageList {
  oldest: Page | undefined;
  youngest: Page | undefined;
  /** The page that new records are appended to. It is also a member of the queue. */
  open: Page | undefined;
  bytes: number;
}

// Manages the memory pages. Pages are filled sequentially, released as a unit, and organised in two
// queues. `share` moves them to shared memory that other threads can read (hot-reader.ts).
//
// An address is a 32-bit value that combines the page number with an offset in units of 8 bytes. A
// record that would waste much of a regular page gets a dedicated page of exactly its size.

export class HotPages {
  readonly pageBytes: number;
  /** The number of low bits of an address that hold the offset within the page. */
  readonly unitBits: number;
  readonly unitMask: number;
  /** The memory of each page, indexed by page number; `words` has the same as 32-bit words. */
  readonly bytes: Uint8Array[] = [NO_BYTES];
  readonly words: Uint32Array[] = [NO_WORDS];
  readonly #pages: (Page | undefined)[] = [undefined];
  readonly #freeNumbers: number[] = [];
  /** The numbers of free regular-sized pages whose memory is kept for reuse. */
  readonly #spare: number[] = [];
  readonly #lists: readonly PageList[] = [createPageList(), createPageList()];
  #memoryBytes = 0;
  #liveBytes = 0;
  #lastSerial = 0;
  #sendUpdate: ((update: HotPageUpdate) => void) | undefined;

  constructor(budgetBytes: number) {
    this.pageBytes = chooseHotPageBytes(budgetBytes);
    this.unitBits = Math.log2(this.pageBytes / UNIT_BYTES);
    this.unitMask = this.pageBytes / UNIT_BYTES - 1;
  }

  /** Moves all pages to shared memory, and from then on reports each page allocated or freed. */
  share(sendUpdate: (update: HotPageUpdate) => void): void {
    for (const [number, words] of this.words.entries()) {
      if (words.length > 0) this.applyUpdate({ kind: "hotPage", number, words: toShared(words) });
    }
    this.#sendUpdate = sendUpdate;
  }

  /** Sends all current pages to a newly attached reader thread. */
  sendState(sendUpdate: (update: HotPageUpdate) => void): void {
    for (const [number, words] of this.words.entries()) {
      if (words.length > 0) sendUpdate({ kind: "hotPage", number, words });
    }
  }

  /** Sets or clears the memory of a page as the update specifies. */
  applyUpdate({ number, words = NO_WORDS }: HotPageUpdate): void {
    this.words[number] = words;
    this.bytes[number] = words.length === 0 ? NO_BYTES : new Uint8Array(words.buffer);
  }

  /** The memory of all pages, including spare ones. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** Whether addresses suffice for more pages. Small dedicated pages use them up at 4 GiB. */
  get hasFreeNumbers(): boolean {
    const usedCount = this.#pages.length - this.#freeNumbers.length;
    return usedCount + SPARE_PAGES_MAX < 2 ** (32 - this.unitBits);
  }

  /** The total size of the live records. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** Returns the total size of the pages in a queue. */
  queueBytes(queue: Queue): number {
    return this.#lists[queue]!.bytes;
  }

  oldest(queue: Queue): Page | undefined {
    return this.#lists[queue]!.oldest;
  }

  getPage(address: number): Page {
    return this.#pages[address >>> this.unitBits]!;
  }

  hasSerial(address: number, serial: number): boolean {
    return this.#pages[address >>> this.unitBits]?.serial === serial;
  }

  toAddress(page: Page, offset: number): number {
    return ((page.number << this.unitBits) | (offset / UNIT_BYTES)) >>> 0;
  }

  /** Whether a record of this size fits in the queue's open page. */
  fitsInOpenPage(queue: Queue, lengthBytes: number): boolean {
    const { open } = this.#lists[queue]!;
    if (open === undefined || this.#needsDedicatedPage(lengthBytes)) return false;
    return open.usedBytes + lengthBytes <= open.sizeBytes;
  }

  /** Returns the memory that must be allocated for a new page to hold a record of this size. */
  computeAllocationBytes(lengthBytes: number): number {
    if (this.#needsDedicatedPage(lengthBytes)) return lengthBytes;
    return this.#spare.length > 0 ? 0 : this.pageBytes;
  }

  /** Reserves `lengthBytes`, a multiple of 8, at the end of the queue; returns the address. */
  allocate(queue: Queue, lengthBytes: number): number {
    const list = this.#lists[queue]!;
    let page: Page | undefined;
    if (this.#needsDedicatedPage(lengthBytes)) {
      page = this.#createPage(queue, lengthBytes);
    } else {
      page = list.open;
      if (page === undefined || page.usedBytes + lengthBytes > page.sizeBytes) {
        page = this.#createPage(queue, this.pageBytes);
        list.open = page;
      }
    }
    const address = this.toAddress(page, page.usedBytes);
    page.usedBytes += lengthBytes;
    page.liveBytes += lengthBytes;
    this.#liveBytes += lengthBytes;
    return address;
  }

  /** Counts bytes of the page as dead. The caller must release a page that has no live bytes. */
  markDead(page: Page, lengthBytes: number): void {
    page.liveBytes -= lengthBytes;
    this.#liveBytes -= lengthBytes;
    assert(page.liveBytes >= 0, "I4: the live bytes of a page must not be negative");
  }

  /** Whether a page in a queue no longer accepts new records. */
  isClosed(page: Page): boolean {
    return page !== this.#lists[page.queue]!.open;
  }

  /** Returns the closed regular-sized page with the most dead bytes; undefined if none has any. */
  findPageWithMostGarbage(): Page | undefined {
    let found: Page | undefined;
    let maxDeadBytes = 0;
    for (const page of this.#pages) {
      if (page === undefined || page.sizeBytes !== this.pageBytes || !this.isClosed(page)) continue;
      const dead = page.usedBytes - page.liveBytes;
      if (dead <= maxDeadBytes) continue;
      maxDeadBytes = dead;
      found = page;
    }
    return found;
  }

  /** Removes the page from its queue. */
  unlink(page: Page): void {
    const list = this.#lists[page.queue]!;
    if (page.older === undefined) list.oldest = page.younger;
    else page.older.younger = page.younger;
    if (page.younger === undefined) list.youngest = page.older;
    else page.younger.older = page.older;
    page.older = undefined;
    page.younger = undefined;
    if (list.open === page) list.open = undefined;
    list.bytes -= page.sizeBytes;
  }

  /** Appends an unlinked page to a queue. */
  link(page: Page, queue: Queue): void {
    const list = this.#lists[queue]!;
    page.queue = queue;
    page.older = list.youngest;
    if (list.youngest === undefined) list.oldest = page;
    else list.youngest.younger = page;
    list.youngest = page;
    list.bytes += page.sizeBytes;
  }

  /** Releases a page that is in no queue and has no live records. */
  release(page: Page): void {
    assert(page.liveBytes === 0, "I4: a released page must have no live records");
    this.#pages[page.number] = undefined;
    if (page.sizeBytes === this.pageBytes && this.#spare.length < SPARE_PAGES_MAX) {
      this.#spare.push(page.number);
      return;
    }
    this.#free(page.number);
  }

  /** Frees the memory of a spare page. Returns false if there is none. */
  dropSpare(): boolean {
    const number = this.#spare.pop();
    if (number !== undefined) this.#free(number);
    return number !== undefined;
  }

  #free(number: number): void {
    this.#memoryBytes -= this.bytes[number]!.length;
    this.bytes[number] = NO_BYTES;
    this.words[number] = NO_WORDS;
    this.#freeNumbers.push(number);
    this.#sendUpdate?.({ kind: "hotPage", number });
  }

  /** A record larger than an eighth of a page gets a dedicated page, to limit wasted space. */
  #needsDedicatedPage(lengthBytes: number): boolean {
    return lengthBytes > this.pageBytes / 8;
  }

  #createPage(queue: Queue, sizeBytes: number): Page {
    let number = sizeBytes === this.pageBytes ? this.#spare.pop() : undefined;
    if (number === undefined) {
      number = this.#freeNumbers.pop() ?? this.#pages.length;
      assert(
        number > 0 && number < 2 ** (32 - this.unitBits),
        "I5: a page number must be positive and fit in an address",
      );
      const isShared = this.#sendUpdate !== undefined;
      const buffer = isShared ? new SharedArrayBuffer(sizeBytes) : new ArrayBuffer(sizeBytes);
      const words = new Uint32Array(buffer);
      this.words[number] = words;
      this.bytes[number] = new Uint8Array(buffer);
      this.#memoryBytes += sizeBytes;
      this.#sendUpdate?.({ kind: "hotPage", number, words });
    }
    const none = undefined;
    const page = {
      number,
      serial: ++this.#lastSerial,
      sizeBytes,
      queue,
      usedBytes: 0,
      liveBytes: 0,
      older: none,
      younger: none,
    };
    this.#pages[number] = page;
    this.link(page, queue);
    return page;
  }
}

function createPageList(): PageList {
  return { oldest: undefined, youngest: undefined, open: undefined, bytes: 0 };
}
