// An index from keys to ids, with three words per key, and no object per key.
//
// Extendible hashing (Fagin et al., TODS 1979): the top bits of the hash choose one of many small
// open-addressing tables. A table that is full grows by a third; one that has grown to
// SPLIT_COUNT keys splits in two by the next bit. So growth never copies more than one table, the
// load stays between 0.64 and 0.85, and there is no limit of 2^24 keys as for a Map.
//
//   directory: hash >>> (32 - depth) -> table      table: (hash, id) pairs, linear probing
//   entries:   id -> (a, b, c, key)                EntryArena
//
// Where a probe starts is the low 16 bits of the hash scaled to the table's capacity (a multiply
// and a shift), which therefore need not be a power of two.
//
// Invariants:
//  I1. An id names one key for ever; id 0 means that there is none.
//  I2. A table always has free slots, so that a probe ends.
//  I3. A table of local depth d stands in 2^(depth - d) neighbouring cells of the directory.
//  I4. Between `reserve` and `settle` pairs stand in their tables in the order of insertion: each
//      table is then put in order at once, while it is in the cache, and not key by key.
//
// `share` moves tables and pages to shared memory. From then on every new one is told to other
// threads, which follow with an index of their own (`follow`), and never write. They may find a
// table that has grown since; it has all keys that it had, and the newer ones come with the news.

import assert from "node:assert";
import { compareRanges, type KeySource } from "./keys.ts";
import { copyBytes, hashKey } from "./record.ts";

const LOAD_MAX = 0.85;
const GROWTH = 1.33;
/** A table with this many keys splits instead of growing. */
const SPLIT_COUNT = 13_000;
const CAPACITY_MIN = 64;
const NO_SLOTS = new Uint32Array(0);
/** Tables of this depth only grow, since the lower bits determine the start of a probe. */
const DEPTH_MAX = 16;

/** Few enough for their memory to stay in the cache of the processor. */
export const FETCHED_KEYS_MAX = 128;

/** News about a shared index, in the order in which it must be followed. */
export type IndexChange =
  | { readonly kind: "reset" }
  /** The directory has twice as many cells. */
  | { readonly kind: "double" }
  /** Cells of the directory have another table. */
  | {
      readonly kind: "table";
      readonly first: number;
      readonly cells: number;
      readonly slots: Uint32Array;
    }
  | { readonly kind: "page"; readonly number: number; readonly words: Uint32Array };

export type TellChange = (change: IndexChange) => void;

interface Table {
  /** (hash, id) pairs; id 0 marks a free slot. */
  slots: Uint32Array;
  /** The number of pairs for which `slots` has room. */
  capacity: number;
  readonly depth: number;
  count: number;
  /** The table grows or splits when it has more keys than this. */
  limit: number;
}

export class KeyIndex {
  readonly entries = new EntryArena();
  #depth = 1;
  #shift = 31;
  #directory: Table[] = [newTable(1, 0), newTable(1, 0)];
  #size = 0;
  #isLoading = false;
  /** Written by `fetch`, whose reads the compiler would drop if nothing came of them. */
  readonly #fetched = new Uint32Array(FETCHED_KEYS_MAX);
  /** Tells other threads about changes, if the index is shared. */
  #tell: TellChange | undefined;

  /** The number of keys ever inserted, even if they are absent now. */
  get size(): number {
    return this.#size;
  }

  /** The memory of the tables in bytes, without `entries.memoryBytes`. */
  get memoryBytes(): number {
    let bytes = this.#directory.length * 8;
    let previous: Table | undefined;
    for (const table of this.#directory) {
      if (table !== previous) bytes += table.slots.byteLength;
      previous = table;
    }
    return bytes;
  }

  /** Moves the index to shared memory, and tells all of it. Ids stay as they are. */
  share(tell: TellChange): void {
    this.#tell = tell;
    this.entries.share(tell);
    for (const table of new Set(this.#directory)) table.slots = toShared(table.slots);
    this.describe(tell);
  }

  /** Tells all of a shared index, for a thread that begins to follow it. */
  describe(tell: TellChange): void {
    tell({ kind: "reset" });
    this.entries.describe(tell);
    for (let depth = 1; depth < this.#depth; depth++) tell({ kind: "double" });
    for (let first = 0; first < this.#directory.length; ) {
      const { slots, depth } = this.#directory[first]!;
      const cells = 1 << (this.#depth - depth);
      tell({ kind: "table", first, cells, slots });
      first += cells;
    }
  }

  /** Follows a change of an index that another thread writes. */
  follow(change: IndexChange): void {
    if (change.kind === "page") this.entries.follow(change.number, change.words);
    else if (change.kind === "double") this.#doubleDirectory();
    else if (change.kind === "reset") {
      this.#depth = 1;
      this.#shift = 31;
      this.#directory = [newTable(1, 0), newTable(1, 0)];
    } else {
      const { first, cells, slots } = change;
      const table = { slots, capacity: slots.length / 2, depth: 0, count: 0, limit: 0 };
      this.#directory.fill(table, first, first + cells);
    }
  }

  /** Makes room for about `count` new keys; lookups find nothing before `settle`. */
  reserve(count: number): void {
    assert(this.#size === 0, "I4: keys are loaded into an empty index");
    this.#isLoading = true;
    while (count / 2 ** this.#depth > SPLIT_COUNT * 0.95 && this.#depth < DEPTH_MAX) this.#depth++;
    this.#shift = 32 - this.#depth;
    const tables = 2 ** this.#depth;
    // Three standard deviations above the mean are enough room for each table.
    const each = Math.ceil(count / tables + 3 * Math.sqrt(count / tables));
    this.#directory = Array.from({ length: tables }, () => newTable(this.#depth, each / GROWTH));
  }

  /** Adds a new key after `reserve`; returns its id. */
  load(bytes: Uint8Array, start: number, length: number): number {
    assert(this.#isLoading, "I4: keys are loaded between reserve and settle");
    const hash = hashKey(bytes, start, length);
    const table = this.#directory[hash >>> this.#shift]!;
    const id = this.entries.add(bytes, start, length);
    if (table.count === table.capacity) {
      const slots = new Uint32Array(capacityFor(table.count) * 2);
      slots.set(table.slots);
      table.slots = slots;
      table.capacity = slots.length / 2;
    }
    const at = table.count++ * 2;
    table.slots[at] = hash;
    table.slots[at + 1] = id;
    this.#size++;
    return id;
  }

  /** Ends a load; from now on lookups find the keys. */
  settle(): void {
    this.#isLoading = false;
    for (const table of this.#directory) {
      const pairs = table.slots.slice(0, table.count * 2);
      if (table.count > table.capacity * LOAD_MAX) resize(table, capacityFor(table.count));
      else table.slots.fill(0, 0, table.count * 2);
      for (let at = 0; at < pairs.length; at += 2) place(table, pairs[at]!, pairs[at + 1]!);
    }
  }

  /** Returns the id of the key, or 0. */
  find(key: Uint8Array): number {
    return this.findRange(key, 0, key.length);
  }

  /** Returns the id of the key `bytes[start..start + length)`, or 0. */
  findRange(bytes: Uint8Array, start: number, length: number): number {
    const hash = hashKey(bytes, start, length);
    const { slots, capacity } = this.#directory[hash >>> this.#shift]!;
    let at = (((hash & 0xffff) * capacity) >>> 16) << 1;
    for (;;) {
      const id = slots[at + 1]!;
      if (id === 0) return 0;
      if (slots[at] === hash && this.entries.keyEquals(id, bytes, start, length)) return id;
      at += 2;
      if (at === slots.length) at = 0;
    }
  }

  /**
   * Reads the slots and entries of keys that are about to be written, by their hashes. They lie
   * anywhere, and in a short loop the processor fetches several at once.
   */
  fetch(hashes: Uint32Array, count: number): void {
    const ids = this.#fetched;
    for (let i = 0; i < count; i++) ids[i] = this.#firstSlot(hashes[i]!);
    for (let i = 0; i < count; i++) if (ids[i] !== 0) ids[i] = this.entries.a(ids[i]!);
  }

  /** The id in the slot where a probe begins. */
  #firstSlot(hash: number): number {
    const { slots, capacity } = this.#directory[hash >>> this.#shift]!;
    return slots[((((hash & 0xffff) * capacity) >>> 16) << 1) + 1]!;
  }

  /** Returns the id of the key. A new key gets a new id, with words 0, 0, 0. */
  insert(key: Uint8Array): number {
    return this.insertRange(key, 0, key.length);
  }

  /** Does the same for the key `bytes[start..start + length)`. */
  insertRange(bytes: Uint8Array, start: number, length: number): number {
    const hash = hashKey(bytes, start, length);
    const table = this.#directory[hash >>> this.#shift]!;
    const { slots, capacity } = table;
    let at = (((hash & 0xffff) * capacity) >>> 16) << 1;
    for (;;) {
      const id = slots[at + 1]!;
      if (id === 0) break;
      if (slots[at] === hash && this.entries.keyEquals(id, bytes, start, length)) return id;
      at += 2;
      if (at === slots.length) at = 0;
    }
    const id = this.entries.add(bytes, start, length);
    slots[at] = hash;
    slots[at + 1] = id;
    this.#added(table, hash);
    return id;
  }

  /** Returns a new index with only the keys whose word `a` is not 0, and their words. */
  rebuild(): KeyIndex {
    const fresh = new KeyIndex();
    const { entries } = this;
    let count = 0;
    for (const id of entries.ids()) if (entries.a(id) !== 0) count++;
    fresh.reserve(count);
    for (const id of entries.ids()) {
      const a = entries.a(id);
      if (a === 0) continue;
      const page = entries.keyPage(id);
      const freshId = fresh.load(page, entries.keyStart(id), entries.keyLength(id));
      fresh.entries.set(freshId, a, entries.b(id), entries.c(id));
    }
    fresh.settle();
    return fresh;
  }

  #added(table: Table, hash: number): void {
    table.count++;
    this.#size++;
    if (table.count > table.limit) this.#makeRoom(table, hash);
    assert(table.count < table.capacity, "I2: a table has a free slot");
  }

  #makeRoom(table: Table, hash: number): void {
    if (table.count >= SPLIT_COUNT && table.depth < DEPTH_MAX) {
      if (table.depth === this.#depth) this.#doubleDirectory();
      this.#split(table, hash);
      return;
    }
    const { slots } = table;
    resize(table, capacityFor(table.count));
    for (let at = 0; at < slots.length; at += 2) {
      if (slots[at + 1] !== 0) place(table, slots[at]!, slots[at + 1]!);
    }
    this.#tellTable(table, hash);
  }

  /** Moves a new table to shared memory, if this index is there. One of its keys has this hash. */
  #tellTable(table: Table, hash: number): void {
    if (this.#tell === undefined) return;
    table.slots = toShared(table.slots);
    const cells = 1 << (this.#depth - table.depth);
    const first = (hash >>> (32 - table.depth)) * cells;
    this.#tell({ kind: "table", first, cells, slots: table.slots });
  }

  #doubleDirectory(): void {
    const directory: Table[] = [];
    for (const table of this.#directory) directory.push(table, table);
    this.#directory = directory;
    this.#depth++;
    this.#shift--;
    this.#tell?.({ kind: "double" });
  }

  #split(table: Table, hash: number): void {
    const depth = table.depth + 1;
    const bit = 32 - depth;
    const { slots } = table;
    let ones = 0;
    for (let at = 0; at < slots.length; at += 2) {
      if (slots[at + 1] !== 0) ones += (slots[at]! >>> bit) & 1;
    }
    const low = newTable(depth, table.count - ones);
    const high = newTable(depth, ones);
    for (let at = 0; at < slots.length; at += 2) {
      const id = slots[at + 1]!;
      if (id !== 0) place(((slots[at]! >>> bit) & 1) === 1 ? high : low, slots[at]!, id);
    }
    low.count = table.count - ones;
    high.count = ones;
    const span = 1 << (this.#depth - depth);
    const first = (hash >>> (32 - table.depth)) * 2 * span;
    for (let i = 0; i < span; i++) {
      assert(this.#directory[first + i] === table, "I3: a table's cells are neighbours");
      this.#directory[first + i] = low;
      this.#directory[first + span + i] = high;
    }
    const lowest = (hash >>> bit) & ~1;
    this.#tellTable(low, lowest << bit);
    this.#tellTable(high, (lowest | 1) << bit);
  }
}

/** A copy in memory that other threads can read too. */
export function toShared(words: Uint32Array): Uint32Array {
  const shared = new Uint32Array(new SharedArrayBuffer(words.byteLength));
  shared.set(words);
  return shared;
}

/** Makes a table with room for slightly more than `count` keys. */
function newTable(depth: number, count: number): Table {
  const table = { slots: NO_SLOTS, capacity: 0, depth, count: 0, limit: 0 };
  resize(table, capacityFor(count));
  return table;
}

function capacityFor(count: number): number {
  return Math.max(CAPACITY_MIN, Math.ceil((count * GROWTH) / LOAD_MAX));
}

/** Gives the table new slots, all free. */
function resize(table: Table, capacity: number): void {
  table.capacity = capacity;
  table.limit = Math.floor(capacity * LOAD_MAX);
  table.slots = new Uint32Array(capacity * 2);
}

/** Stores the pair in the first free slot of its probe; the caller counts it. */
function place({ slots, capacity }: Table, hash: number, id: number): void {
  let at = (((hash & 0xffff) * capacity) >>> 16) << 1;
  while (slots[at + 1] !== 0) {
    at += 2;
    if (at === slots.length) at = 0;
  }
  slots[at] = hash;
  slots[at + 1] = id;
}

// Stores keys and their words in pages of typed arrays, without an object per key.
//
// The id of an entry is its position, since it never moves and is never reused.
//
//   page  := entry*
//   entry := length: u8, a: u24, b: u32, c: u32, [keyLength: u32], key, padding to a multiple of 4
//
// `keyLength` is present if `length` is 255, which stands for all keys of 255 bytes and more. The
// words are next to the key because a lookup needs both: one cache miss instead of two.
//
// Invariants:
//  I5. An id counts units of 4 bytes: 16 GiB of entries at most. Id 0 is never given out.
//  I6. An entry never spans two pages.
//  I7. Word `a` is 0 to WORD_A_MAX; `b` and `c` are any 32 bits.
//  I9. In shared memory, word `a` is WORD_A_BUSY while `b` and `c` change, so that no other thread
//      reads words that do not belong together.
//  I8. All pages but the first are of PAGE_UNITS. The first begins small and doubles, so that a
//      store of few keys is opened quickly and takes little memory.

const PAGE_BITS = 18; // in units of 4 bytes: pages of 1 MiB
const PAGE_UNITS = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_UNITS - 1;
/** The first page has room for more than a hundred short keys: 4 KiB. */
const FIRST_PAGE_UNITS = 1 << 10;
const PAGES_MAX = 2 ** (32 - PAGE_BITS);
const WORD_A_BITS = 24;
const WORD_A_BUSY = 2 ** WORD_A_BITS - 1;
const WORD_A_MAX = WORD_A_BUSY - 1;
/** Keys from this length on have their length in a separate word. */
const LONG_KEY = 255;
/** The words before the key, without the length of a long key. */
const HEAD_UNITS = 3;

export class EntryArena implements KeySource {
  readonly #bytes: Uint8Array[] = [];
  readonly #words: Uint32Array[] = [];
  /** Next free unit in the last page, and the units of that page. */
  #nextUnit = 0;
  #lastUnits = 0;
  /** The first unused unit of each page but the last. */
  readonly #pageEnds: number[] = [];
  #tell: TellChange | undefined;

  /** Moves all pages to shared memory. */
  share(tell: TellChange): void {
    this.#tell = tell;
    for (const [number, words] of this.#words.entries()) {
      const isLast = number === this.#words.length - 1;
      const shared = new Uint32Array(new SharedArrayBuffer(4 * PAGE_UNITS));
      shared.set(words);
      this.#words[number] = shared;
      this.#bytes[number] = new Uint8Array(shared.buffer);
      if (isLast) this.#lastUnits = PAGE_UNITS;
    }
  }

  describe(tell: TellChange): void {
    for (const [number, words] of this.#words.entries()) tell({ kind: "page", number, words });
  }

  /** Reads a page of another thread. */
  follow(number: number, words: Uint32Array): void {
    this.#words[number] = words;
    this.#bytes[number] = new Uint8Array(words.buffer);
  }

  /**
   * Copies the words of an entry, which another thread may change, to `into`. Returns false if it
   * is changing them.
   */
  readShared(id: number, into: Uint32Array): boolean {
    const words = this.#words[id >>> PAGE_BITS]!;
    const at = id & PAGE_MASK;
    const first = Atomics.load(words, at);
    const second = Atomics.load(words, at + 1);
    into[0] = first >>> 8;
    into[1] = second;
    into[2] = Atomics.load(words, at + 2);
    if (into[0] === WORD_A_BUSY) return false;
    // A new value in the same file leaves `a` as it was, but never `b`.
    return Atomics.load(words, at + 1) === second && Atomics.load(words, at) === first;
  }

  /** The memory of the pages in bytes. */
  get memoryBytes(): number {
    return (Math.max(0, this.#bytes.length - 1) * PAGE_UNITS + this.#lastUnits) * 4;
  }

  /** Copies the key `bytes[start..start + length)`, with words 0, 0, 0; returns its id. */
  add(bytes: Uint8Array, start: number, length: number): number {
    const isLong = length >= LONG_KEY;
    const keyUnit = isLong ? HEAD_UNITS + 1 : HEAD_UNITS;
    const units = keyUnit + ((length + 3) >>> 2);
    if (this.#nextUnit + units > this.#lastUnits) this.#makeRoom(units);
    const pageNumber = this.#bytes.length - 1;
    const page = this.#bytes[pageNumber]!;
    const words = this.#words[pageNumber]!;
    const unit = this.#nextUnit;
    words[unit] = isLong ? LONG_KEY : length;
    if (isLong) words[unit + HEAD_UNITS] = length;
    const to = (unit + keyUnit) << 2;
    copyBytes(bytes, start, length, page, to);
    this.#nextUnit = unit + units;
    assert(this.#nextUnit <= PAGE_UNITS, "I6: an entry ends in the page where it starts");
    return pageNumber * PAGE_UNITS + unit;
  }

  a(id: number): number {
    return this.#words[id >>> PAGE_BITS]![id & PAGE_MASK]! >>> 8;
  }

  b(id: number): number {
    return this.#words[id >>> PAGE_BITS]![(id & PAGE_MASK) + 1]!;
  }

  c(id: number): number {
    return this.#words[id >>> PAGE_BITS]![(id & PAGE_MASK) + 2]!;
  }

  set(id: number, a: number, b: number, c: number): void {
    assert(a <= WORD_A_MAX, "I7: word a has 24 bits");
    const page = this.#words[id >>> PAGE_BITS]!;
    const at = id & PAGE_MASK;
    const first = (page[at]! & 0xff) | (a << 8);
    if (this.#tell !== undefined) Atomics.store(page, at, page[at]! | (WORD_A_BUSY << 8));
    page[at + 1] = b;
    page[at + 2] = c;
    if (this.#tell === undefined) page[at] = first;
    else Atomics.store(page, at, first);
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

  /** Returns below 0, 0 or above 0 if the entry's key sorts before, at or after `key`. */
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

  /** Compares the keys of two entries in the same way. */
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

  /** Iterates over all ids in the order of `add`, including those added meanwhile. */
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

  /** Returns all ids as an array; `count` is their number. */
  allIds(count: number): Uint32Array {
    const ids = new Uint32Array(count);
    let filled = 0;
    for (const id of this.ids()) ids[filled++] = id;
    assert(filled === count, "every entry has an id");
    return ids;
  }

  /** Room for an entry of so many units at `#nextUnit`. */
  #makeRoom(units: number): void {
    if (this.#bytes.length === 0) this.#nextUnit = 1;
    const mayGrow = this.#bytes.length <= 1 && this.#tell === undefined;
    if (mayGrow && this.#nextUnit + units <= PAGE_UNITS) {
      let size = Math.max(this.#lastUnits, FIRST_PAGE_UNITS);
      while (size < this.#nextUnit + units) size *= 2;
      const words = new Uint32Array(size);
      words.set(this.#words[0] ?? []);
      this.#setPage(0, words);
      return;
    }
    assert(this.#bytes.length < PAGES_MAX, "I5: more than 16 GiB of keys");
    if (this.#bytes.length > 0) this.#pageEnds.push(this.#nextUnit);
    const number = this.#bytes.length;
    const words = new Uint32Array(PAGE_UNITS);
    this.#setPage(number, this.#tell === undefined ? words : toShared(words));
    this.#nextUnit = number === 0 ? 1 : 0;
    this.#tell?.({ kind: "page", number, words: this.#words[number]! });
  }

  #setPage(pageNumber: number, words: Uint32Array): void {
    this.#words[pageNumber] = words;
    this.#bytes[pageNumber] = new Uint8Array(words.buffer);
    this.#lastUnits = words.length;
  }
}
