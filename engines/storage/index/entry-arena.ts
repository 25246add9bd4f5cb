// Stores index entries in pages of typed arrays, without an object per key. An entry is a key and
// three integer words, `a`, `b` and `c`, whose meaning the engine defines (such as a value's
// location).
//
// The id of an entry is its position, since it never moves and is never reused.
//
//   page  := entry*
//   entry := length: u8, a: u23, mark: u1, b: u32, c: u32, [keyLength: u32], key, padding to 4
//
// `keyLength` is present if `length` is 255, which stands for all keys of 255 bytes and more. The
// words are next to the key because a lookup needs both: one cache miss instead of two. The mark
// is a flag for the engine, which `set` leaves unchanged, and which other threads never read.
//
// Invariants:
//  I1. An id counts units of 4 bytes: 16 GiB of entries at most. Id 0 is never assigned.
//  I2. An entry never spans two pages.
//  I3. Word `a` is 0 to WORD_A_MAX; `b` and `c` are any 32 bits.
//  I4. All pages but the first have PAGE_UNITS units. The first starts small and doubles, so that a
//      store with few keys opens quickly and uses little memory.
//  I5. In shared memory, the words of an entry change only while its version is odd (seqlock.ts).
//      Entries have no space for a version, so many share one. Comparing the words themselves is
//      not enough (ABA): they can change and return to their old values between two loads.

import assert from "node:assert";
import { compareRanges, type KeySource } from "../keys.ts";
import { copyBytes, hashKey, toShared } from "../record.ts";
import { isUnchanged } from "./seqlock.ts";

/** Announces a page to the reader threads, once the arena is in shared memory. */
export interface NewPage {
  readonly kind: "page";
  readonly number: number;
  readonly words: Uint32Array;
  /** The seqlock versions, one array for all pages (I5). */
  readonly versions: Int32Array;
}

type PublishPage = (page: NewPage) => void;

const PAGE_BITS = 18; // in units of 4 bytes: pages of 1 MiB
const PAGE_UNITS = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_UNITS - 1;
/** The first page starts at 4 KiB, enough for more than a hundred short keys. */
const FIRST_PAGE_UNITS = 1 << 10;
const PAGES_MAX = 2 ** (32 - PAGE_BITS);
export const WORD_A_MAX = 2 ** 23 - 1;
const MARK = 1 << 31;
/** 4 KiB of versions: they stay in the CPU cache, and a write seldom disturbs other reads. */
const VERSION_BITS = 10;
const NO_VERSIONS = new Int32Array(0);
/** Keys of at least this length store their length in a separate word. */
const LONG_KEY = 255;
/** The number of words before the key, not counting the length word of a long key. */
const HEAD_UNITS = 3;

/**
 * Returns the slot of an entry's version. Ids are hashed because equal-length keys have evenly
 * spaced ids, which would otherwise collide.
 */
function getVersionIndex(id: number): number {
  return Math.imul(id, 0x9e3779b1) >>> (32 - VERSION_BITS);
}

export class EntryArena implements KeySource {
  readonly #bytes: Uint8Array[] = [];
  readonly #words: Uint32Array[] = [];
  /** The next free unit in the last page, and the size of that page in units. */
  #nextUnit = 0;
  #lastUnits = 0;
  /** The first unused unit of each page but the last. */
  readonly #pageEnds: number[] = [];
  #publish: PublishPage | undefined;
  #versions: Int32Array = NO_VERSIONS;
  /** Receives the results of prefetching, so that the compiler cannot eliminate the reads. */
  touched = 0;

  /** Moves all pages to shared memory. */
  share(publish: PublishPage): void {
    this.#publish = publish;
    this.#versions = new Int32Array(new SharedArrayBuffer(4 << VERSION_BITS));
    for (const [number, words] of this.#words.entries()) {
      const isLast = number === this.#words.length - 1;
      const shared = new Uint32Array(new SharedArrayBuffer(4 * PAGE_UNITS));
      shared.set(words);
      this.#words[number] = shared;
      this.#bytes[number] = new Uint8Array(shared.buffer);
      if (isLast) this.#lastUnits = PAGE_UNITS;
    }
  }

  /** Publishes all existing pages, for a thread that has just attached. */
  publishAll(publish: PublishPage): void {
    for (const number of this.#words.keys()) publish(this.#describePage(number));
  }

  #describePage(number: number): NewPage {
    return { kind: "page", number, words: this.#words[number]!, versions: this.#versions };
  }

  /** Maps a page that the writer thread has published. */
  mapSharedPage({ number, words, versions }: NewPage): void {
    this.#versions = versions;
    this.#words[number] = words;
    this.#bytes[number] = new Uint8Array(words.buffer);
  }

  /**
   * Copies the words of an entry to `into` while another thread may be writing. Returns false if a
   * concurrent write may have torn the copy.
   */
  readShared(id: number, into: Uint32Array): boolean {
    const words = this.#words[id >>> PAGE_BITS]!;
    const at = id & PAGE_MASK;
    const stripe = getVersionIndex(id);
    const before = Atomics.load(this.#versions, stripe);
    if ((before & 1) === 1) return false;
    into[0] = (words[at]! >>> 8) & WORD_A_MAX;
    into[1] = words[at + 1]!;
    into[2] = words[at + 2]!;
    return isUnchanged(this.#versions, stripe, before);
  }

  /** The memory used by the pages, in bytes. */
  get memoryBytes(): number {
    return (Math.max(0, this.#bytes.length - 1) * PAGE_UNITS + this.#lastUnits) * 4;
  }

  /** Copies the key `bytes[start..start + length)`, with words 0, 0, 0; returns its id. */
  add(bytes: Uint8Array, start: number, length: number): number {
    const isLong = length >= LONG_KEY;
    const keyUnit = isLong ? HEAD_UNITS + 1 : HEAD_UNITS;
    const units = keyUnit + ((length + 3) >>> 2);
    if (this.#nextUnit + units > this.#lastUnits) this.#ensureCapacity(units);
    const pageNumber = this.#bytes.length - 1;
    const page = this.#bytes[pageNumber]!;
    const words = this.#words[pageNumber]!;
    const unit = this.#nextUnit;
    words[unit] = isLong ? LONG_KEY : length;
    if (isLong) words[unit + HEAD_UNITS] = length;
    const to = (unit + keyUnit) << 2;
    copyBytes(bytes, start, length, page, to);
    this.#nextUnit = unit + units;
    assert(this.#nextUnit <= PAGE_UNITS, "I2: an index entry must not span two pages");
    return pageNumber * PAGE_UNITS + unit;
  }

  a(id: number): number {
    return (this.#words[id >>> PAGE_BITS]![id & PAGE_MASK]! >>> 8) & WORD_A_MAX;
  }

  /**
   * Loads the entries of `ids[from..to)` into the CPU cache. They are scattered in memory, and a
   * tight loop lets the CPU overlap the cache misses.
   */
  prefetch(ids: Uint32Array, from: number, to: number): void {
    const pages = this.#words;
    let touched = 0;
    for (let i = from; i < to; i++) touched ^= pages[ids[i]! >>> PAGE_BITS]![ids[i]! & PAGE_MASK]!;
    this.touched = touched & 1;
  }

  b(id: number): number {
    return this.#words[id >>> PAGE_BITS]![(id & PAGE_MASK) + 1]!;
  }

  c(id: number): number {
    return this.#words[id >>> PAGE_BITS]![(id & PAGE_MASK) + 2]!;
  }

  isMarked(id: number): boolean {
    return (this.#words[id >>> PAGE_BITS]![id & PAGE_MASK]! & MARK) !== 0;
  }

  setMark(id: number, isMarked: boolean): void {
    const page = this.#words[id >>> PAGE_BITS]!;
    const at = id & PAGE_MASK;
    page[at] = isMarked ? page[at]! | MARK : page[at]! & ~MARK;
  }

  /** Whether the entry still has these words, which locate a value. */
  pointsTo(id: number, a: number, b: number): boolean {
    return this.a(id) === a && this.b(id) === b;
  }

  set(id: number, a: number, b: number, c: number): void {
    assert(a <= WORD_A_MAX, "I3: field `a` of an index entry must fit in 23 bits");
    const page = this.#words[id >>> PAGE_BITS]!;
    const at = id & PAGE_MASK;
    const isShared = this.#publish !== undefined;
    if (isShared) Atomics.add(this.#versions, getVersionIndex(id), 1);
    page[at] = (page[at]! & (MARK | 0xff)) | (a << 8);
    page[at + 1] = b;
    page[at + 2] = c;
    if (isShared) Atomics.add(this.#versions, getVersionIndex(id), 1);
  }

  /** Returns whether the entry's key is `bytes[start..start + length)`. */
  keyEquals(id: number, bytes: Uint8Array, start: number, length: number): boolean {
    if (this.keyLength(id) !== length) return false;
    const page = this.#bytes[id >>> PAGE_BITS]!;
    const from = this.keyStart(id);
    for (let i = 0; i < length; i++) if (page[from + i] !== bytes[start + i]) return false;
    return true;
  }

  keyLength(id: number): number {
    const words = this.#words[id >>> PAGE_BITS]!;
    const at = id & PAGE_MASK;
    const length = words[at]! & 0xff;
    return length < LONG_KEY ? length : words[at + HEAD_UNITS]!;
  }

  /** The page that holds the key, for `keyStart`. */
  keyPage(id: number): Uint8Array {
    return this.#bytes[id >>> PAGE_BITS]!;
  }

  hashKey(id: number): number {
    return hashKey(this.keyPage(id), this.keyStart(id), this.keyLength(id));
  }

  /** Copies the key to `to[at]`, in whole words. */
  copyKeyWords(id: number, to: Uint32Array, at: number): void {
    const words = this.#words[id >>> PAGE_BITS]!;
    const from = this.keyStart(id) >>> 2;
    const count = (this.keyLength(id) + 3) >>> 2;
    for (let i = 0; i < count; i++) to[at + i] = words[from + i]!;
  }

  /** Returns the offset of the key's first byte in `keyPage`, a multiple of 4. */
  keyStart(id: number): number {
    const at = id & PAGE_MASK;
    const isLong = (this.#words[id >>> PAGE_BITS]![at]! & 0xff) === LONG_KEY;
    return (at + (isLong ? HEAD_UNITS + 1 : HEAD_UNITS)) << 2;
  }

  /** Returns a view of the key, which never changes or moves, but keeps its page in memory. */
  keyView(id: number): Uint8Array {
    const start = this.keyStart(id);
    return this.keyPage(id).subarray(start, start + this.keyLength(id));
  }

  /**
   * Returns a negative, zero or positive number if the entry's key is below, equal to or above
   * `key`.
   */
  compareKey(id: number, key: Uint8Array): number {
    return compareRanges(
      this.keyPage(id),
      this.keyStart(id),
      this.keyLength(id),
      key,
      0,
      key.length,
    );
  }

  /** Like `compareKey`, but compares the keys of two entries. */
  compareEntries(left: number, right: number): number {
    return compareRanges(
      this.keyPage(left),
      this.keyStart(left),
      this.keyLength(left),
      this.keyPage(right),
      this.keyStart(right),
      this.keyLength(right),
    );
  }

  /** Returns bytes `from` to `from` + 3 of the key as a big-endian number, padded with zeros. */
  keyWord(id: number, from: number): number {
    const page = this.keyPage(id);
    const start = this.keyStart(id);
    const length = this.keyLength(id);
    let word = 0;
    for (let i = from; i < from + 4; i++) word = word * 256 + (i < length ? page[start + i]! : 0);
    return word;
  }

  /** Iterates over all ids in the order of `add`, including ids added during the iteration. */
  *ids(): Generator<number> {
    for (let pageNumber = 0; pageNumber < this.#bytes.length; pageNumber++) {
      let unit = pageNumber === 0 ? 1 : 0;
      while (unit < (this.#pageEnds[pageNumber] ?? this.#nextUnit)) {
        const id = pageNumber * PAGE_UNITS + unit;
        yield id;
        unit = (this.keyStart(id) + this.keyLength(id) + 3) >>> 2;
      }
    }
  }

  /** Returns all ids as an array. `count` must be the number of entries. */
  listIds(count: number): Uint32Array {
    const ids = new Uint32Array(count);
    let filled = 0;
    for (const id of this.ids()) ids[filled++] = id;
    assert(filled === count, "the given count must equal the number of index entries");
    return ids;
  }

  /** Grows the first page or adds a page, so that an entry of `units` units fits at `#nextUnit`. */
  #ensureCapacity(units: number): void {
    if (this.#bytes.length === 0) this.#nextUnit = 1;
    const mayGrow = this.#bytes.length <= 1 && this.#publish === undefined;
    if (mayGrow && this.#nextUnit + units <= PAGE_UNITS) {
      let size = Math.max(this.#lastUnits, FIRST_PAGE_UNITS);
      while (size < this.#nextUnit + units) size *= 2;
      const words = new Uint32Array(size);
      words.set(this.#words[0] ?? []);
      this.#setPage(0, words);
      return;
    }
    assert(this.#bytes.length < PAGES_MAX, "I1: the index cannot hold more than 16 GiB of keys");
    if (this.#bytes.length > 0) this.#pageEnds.push(this.#nextUnit);
    const number = this.#bytes.length;
    const words = new Uint32Array(PAGE_UNITS);
    this.#setPage(number, this.#publish === undefined ? words : toShared(words));
    this.#nextUnit = number === 0 ? 1 : 0;
    this.#publish?.(this.#describePage(number));
  }

  #setPage(pageNumber: number, words: Uint32Array): void {
    this.#words[pageNumber] = words;
    this.#bytes[pageNumber] = new Uint8Array(words.buffer);
    this.#lastUnits = words.length;
  }
}
