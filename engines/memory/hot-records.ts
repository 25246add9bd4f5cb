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

import assert from "node:assert";
import { toShared } from "../storage/record.ts";

const HEADER_BYTES = 12;
const KEY_MASK = 0xffff;
const FREQUENCY_AT = 16;
const DEAD = 1 << 18;
const SLACK_AT = 19;
const SLACK_UNITS_MAX = 0x1fff;

/** The maximum value of a record's two-bit access frequency counter. */
export const FREQUENCY_MAX = 3;

/** Returns the size of a record without slack. */
export function hotRecordBytes(keyLength: number, valueLength: number): number {
  const length = ((HEADER_BYTES + keyLength + 3) & ~3) + valueLength;
  return length + (-length & (UNIT_BYTES - 1));
}

export class HotRecords {
  readonly pages: HotPages;
  readonly #bits: number;
  readonly #mask: number;
  readonly #bytes: readonly Uint8Array[];
  readonly #words: readonly Uint32Array[];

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
    const place = this.pages.take(queue, hotRecordBytes(keyLength, value.length));
    const words = this.#words[place >>> this.#bits]!;
    const bytes = this.#bytes[place >>> this.#bits]!;
    const word = (place & this.#mask) * 2;
    words[word] = hash;
    words[word + 1] = keyLength | (frequency << FREQUENCY_AT);
    words[word + 2] = value.length;
    const to = word * 4 + HEADER_BYTES;
    for (let i = 0; i < keyLength; i++) bytes[to + i] = keyBytes[keyStart + i]!;
    bytes.set(value, (to + keyLength + 3) & ~3);
    return place;
  }

  /** Appends a copy of a record to a queue, without slack; returns its new address. */
  copy(from: number, queue: Queue, frequency: number): number {
    const fromWords = this.#words[from >>> this.#bits]!;
    const fromWord = (from & this.#mask) * 2;
    const keyLength = fromWords[fromWord + 1]! & KEY_MASK;
    const length = hotRecordBytes(keyLength, fromWords[fromWord + 2]!);
    const place = this.pages.take(queue, length);
    const words = this.#words[place >>> this.#bits]!;
    const word = (place & this.#mask) * 2;
    words.set(fromWords.subarray(fromWord, fromWord + length / 4), word);
    words[word + 1] = keyLength | (frequency << FREQUENCY_AT);
    return place;
  }

  /** Overwrites a value in place. Returns false if it does not fit or would waste over 1/8. */
  overwrite(place: number, value: Uint8Array): boolean {
    const words = this.#words[place >>> this.#bits]!;
    const word = (place & this.#mask) * 2;
    const lengths = words[word + 1]!;
    const capacity = this.extentBytes(place) / UNIT_BYTES;
    const slack = capacity - hotRecordBytes(lengths & KEY_MASK, value.length) / UNIT_BYTES;
    if (slack < 0 || slack > SLACK_UNITS_MAX || slack * 8 > capacity) return false;
    words[word + 1] = (lengths & ((1 << SLACK_AT) - 1)) | (slack << SLACK_AT);
    words[word + 2] = value.length;
    this.#bytes[place >>> this.#bits]!.set(value, this.valueStart(place));
    return true;
  }

  kill(place: number): void {
    const words = this.#words[place >>> this.#bits]!;
    const at = (place & this.#mask) * 2 + 1;
    assert((words[at]! & DEAD) === 0, "I2: a record must not be marked dead twice");
    words[at] = words[at]! | DEAD;
    this.pages.kill(this.pages.pageOf(place), this.extentBytes(place));
  }

  /** Returns the address of the first record of the page, live or dead. */
  first(page: Page): number {
    return this.pages.placeAt(page, 0);
  }

  /** Returns the address of the next record of the page, or 0 after the last record. */
  next(page: Page, place: number): number {
    const offset = (place & this.#mask) * UNIT_BYTES + this.extentBytes(place);
    assert(offset <= page.usedBytes, "I1: a record must not extend past the used part of its page");
    return offset < page.usedBytes ? this.pages.placeAt(page, offset) : 0;
  }

  /** The number of bytes from this record to the next, including slack. */
  extentBytes(place: number): number {
    const words = this.#words[place >>> this.#bits]!;
    const word = (place & this.#mask) * 2;
    const lengths = words[word + 1]!;
    const slackBytes = (lengths >>> SLACK_AT) * UNIT_BYTES;
    return hotRecordBytes(lengths & KEY_MASK, words[word + 2]!) + slackBytes;
  }

  isDead(place: number): boolean {
    return (this.#lengths(place) & DEAD) !== 0;
  }

  frequency(place: number): number {
    return (this.#lengths(place) >>> FREQUENCY_AT) & FREQUENCY_MAX;
  }

  setFrequency(place: number, frequency: number): void {
    const words = this.#words[place >>> this.#bits]!;
    const at = (place & this.#mask) * 2 + 1;
    words[at] = (words[at]! & ~(FREQUENCY_MAX << FREQUENCY_AT)) | (frequency << FREQUENCY_AT);
  }

  hash(place: number): number {
    return this.#words[place >>> this.#bits]![(place & this.#mask) * 2]!;
  }

  valueLength(place: number): number {
    return this.#words[place >>> this.#bits]![(place & this.#mask) * 2 + 2]!;
  }

  /** The offset of the value in its page, a multiple of 4. */
  valueStart(place: number): number {
    const keyEnd = (place & this.#mask) * UNIT_BYTES + HEADER_BYTES + this.keyLength(place);
    return (keyEnd + 3) & ~3;
  }

  keyLength(place: number): number {
    return this.#lengths(place) & KEY_MASK;
  }

  /** The memory of the record's page. */
  pageBytes(place: number): Uint8Array {
    return this.#bytes[place >>> this.#bits]!;
  }

  pageWords(place: number): Uint32Array {
    return this.#words[place >>> this.#bits]!;
  }

  /** Whether the record's key is bytes[start .. start + length). */
  keyEquals(place: number, key: Uint8Array, start: number, length: number): boolean {
    if (this.keyLength(place) !== length) return false;
    const bytes = this.#bytes[place >>> this.#bits]!;
    const at = (place & this.#mask) * UNIT_BYTES + HEADER_BYTES;
    for (let i = 0; i < length; i++) if (bytes[at + i] !== key[start + i]) return false;
    return true;
  }

  #lengths(place: number): number {
    return this.#words[place >>> this.#bits]![(place & this.#mask) * 2 + 1]!;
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

export interface Page {
  readonly number: number;
  readonly sizeBytes: number;
  queue: Queue;
  usedBytes: number;
  liveBytes: number;
  older: Page | undefined;
  younger: Page | undefined;
}

/** Sends a page's memory to reader threads. `words` is absent if the page has been freed. */
export interface PageNews {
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
  readonly #lists: readonly PageList[] = [newList(), newList()];
  #memoryBytes = 0;
  #liveBytes = 0;
  #tell: ((news: PageNews) => void) | undefined;

  /** Chooses the page size so that the budget holds about 32 pages, within the page size limits. */
  constructor(budgetBytes: number) {
    const wanted = 2 ** Math.floor(Math.log2(budgetBytes / 32));
    this.pageBytes = Math.min(PAGE_BYTES_MAX, Math.max(PAGE_BYTES_MIN, wanted));
    this.unitBits = Math.log2(this.pageBytes / UNIT_BYTES);
    this.unitMask = this.pageBytes / UNIT_BYTES - 1;
  }

  /** Moves all pages to shared memory, and from then on reports each page allocated or freed. */
  share(tell: (news: PageNews) => void): void {
    for (const [number, words] of this.words.entries()) {
      if (words.length > 0) this.follow({ kind: "hotPage", number, words: toShared(words) });
    }
    this.#tell = tell;
  }

  /** Sends all current pages to a newly attached reader thread. */
  describe(tell: (news: PageNews) => void): void {
    for (const [number, words] of this.words.entries()) {
      if (words.length > 0) tell({ kind: "hotPage", number, words });
    }
  }

  /** Sets or clears the memory of a page as the update specifies. */
  follow({ number, words = NO_WORDS }: PageNews): void {
    this.words[number] = words;
    this.bytes[number] = words.length === 0 ? NO_BYTES : new Uint8Array(words.buffer);
  }

  /** The memory of all pages, including spare ones. */
  get memoryBytes(): number {
    return this.#memoryBytes;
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

  pageOf(place: number): Page {
    return this.#pages[place >>> this.unitBits]!;
  }

  placeAt(page: Page, offset: number): number {
    return ((page.number << this.unitBits) | (offset / UNIT_BYTES)) >>> 0;
  }

  /** Whether a record of this size fits in the queue's open page. */
  hasRoom(queue: Queue, lengthBytes: number): boolean {
    const { open } = this.#lists[queue]!;
    if (open === undefined || this.#isOwn(lengthBytes)) return false;
    return open.usedBytes + lengthBytes <= open.sizeBytes;
  }

  /** Returns the memory that must be allocated for a new page to hold a record of this size. */
  missingBytes(lengthBytes: number): number {
    if (this.#isOwn(lengthBytes)) return lengthBytes;
    return this.#spare.length > 0 ? 0 : this.pageBytes;
  }

  /** Reserves `lengthBytes`, a multiple of 8, at the end of the queue; returns the address. */
  take(queue: Queue, lengthBytes: number): number {
    const list = this.#lists[queue]!;
    let page: Page | undefined;
    if (this.#isOwn(lengthBytes)) {
      page = this.#newPage(queue, lengthBytes);
    } else {
      page = list.open;
      if (page === undefined || page.usedBytes + lengthBytes > page.sizeBytes) {
        page = this.#newPage(queue, this.pageBytes);
        list.open = page;
      }
    }
    const place = this.placeAt(page, page.usedBytes);
    page.usedBytes += lengthBytes;
    page.liveBytes += lengthBytes;
    this.#liveBytes += lengthBytes;
    return place;
  }

  /** Counts bytes of the page as dead. The caller must release a page that has no live bytes. */
  kill(page: Page, lengthBytes: number): void {
    page.liveBytes -= lengthBytes;
    this.#liveBytes -= lengthBytes;
    assert(page.liveBytes >= 0, "I4: the live bytes of a page must not be negative");
  }

  /** Whether a page in a queue no longer accepts new records. */
  isClosed(page: Page): boolean {
    return page !== this.#lists[page.queue]!.open;
  }

  /** Returns the closed regular-sized page with the most dead bytes; undefined if none has any. */
  deadest(): Page | undefined {
    let found: Page | undefined;
    let most = 0;
    for (const page of this.#pages) {
      if (page === undefined || page.sizeBytes !== this.pageBytes || !this.isClosed(page)) continue;
      const dead = page.usedBytes - page.liveBytes;
      if (dead <= most) continue;
      most = dead;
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

  /** Frees the memory of a spare page, if there is one. */
  dropSpare(): void {
    const number = this.#spare.pop();
    if (number !== undefined) this.#free(number);
  }

  #free(number: number): void {
    this.#memoryBytes -= this.bytes[number]!.length;
    this.bytes[number] = NO_BYTES;
    this.words[number] = NO_WORDS;
    this.#freeNumbers.push(number);
    this.#tell?.({ kind: "hotPage", number });
  }

  /** A record larger than an eighth of a page gets a dedicated page, to limit wasted space. */
  #isOwn(lengthBytes: number): boolean {
    return lengthBytes > this.pageBytes / 8;
  }

  #newPage(queue: Queue, sizeBytes: number): Page {
    let number = sizeBytes === this.pageBytes ? this.#spare.pop() : undefined;
    if (number === undefined) {
      number = this.#freeNumbers.pop() ?? this.#pages.length;
      assert(
        number > 0 && number < 2 ** (32 - this.unitBits),
        "I5: a page number must be positive and fit in an address",
      );
      const isShared = this.#tell !== undefined;
      const buffer = isShared ? new SharedArrayBuffer(sizeBytes) : new ArrayBuffer(sizeBytes);
      const words = new Uint32Array(buffer);
      this.words[number] = words;
      this.bytes[number] = new Uint8Array(buffer);
      this.#memoryBytes += sizeBytes;
      this.#tell?.({ kind: "hotPage", number, words });
    }
    const none = undefined;
    const page = {
      number,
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

function newList(): PageList {
  return { oldest: undefined, youngest: undefined, open: undefined, bytes: 0 };
}
