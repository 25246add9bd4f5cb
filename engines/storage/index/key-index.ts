// An index from keys to ids, with three integer words per key (entry-arena.ts), and no object per
// key.
//
// Extendible hashing (Fagin et al., TODS 1979): the top bits of the hash choose one of many small
// open-addressing tables. A table that is full grows by a third; one that has grown to
// SPLIT_COUNT keys splits in two by the next bit. So growth never copies more than one table, the
// load stays between 0.64 and 0.85, and there is no limit of 2^24 keys as for a Map.
//
//   directory: hash >>> (32 - depth) -> table      table: (hash, id) pairs, linear probing
//   entries:   id -> (a, b, c, key)                EntryArena
//
// A probe starts at the low 16 bits of the hash, scaled to the table's capacity (a multiply and a
// shift), so the capacity need not be a power of two.
//
// Invariants:
//  I1. An id always refers to the same key; id 0 means "not found".
//  I2. A table always has free slots, so that a probe ends.
//  I3. A table of local depth d occupies 2^(depth - d) adjacent cells of the directory.
//  I4. During a bulk load, pairs are appended to their tables in insertion order. At the end each
//      table is hashed in one pass, while it is in the CPU cache, rather than key by key.
//
// `share` moves tables and pages to shared memory. From then on, every new table or page is
// published to the reader threads, which apply the changes to their own KeyIndex and never write. A
// reader may still use a table that has since been replaced by a larger one. The old table keeps
// all its keys, and newer keys become visible when the reader applies the pending changes.

import assert from "node:assert";
import { hashKey, toShared } from "../record.ts";
import { EntryArena, type NewPage } from "./entry-arena.ts";

const LOAD_MAX = 0.85;
const GROWTH = 1.33;
/** A table with this many keys splits instead of growing. */
const SPLIT_COUNT = 13_000;
const CAPACITY_MIN = 64;
const NO_SLOTS = new Uint32Array(0);
/** Tables of this depth only grow, since the lower bits determine the start of a probe. */
const DEPTH_MAX = 16;

/** The maximum number of keys to prefetch at once, small enough to stay in the CPU cache. */
export const PREFETCH_KEYS_MAX = 128;

/** A structural change to a shared index. Reader threads must apply the changes in order. */
export type IndexChange =
  | { readonly kind: "reset" }
  /** The directory has doubled in size. */
  | { readonly kind: "double" }
  /** A range of directory cells points to a new table. */
  | {
      readonly kind: "table";
      readonly first: number;
      readonly cells: number;
      readonly slots: Uint32Array;
    }
  | NewPage;

export type PublishIndexChange = (change: IndexChange) => void;

interface Table {
  /** (hash, id) pairs; id 0 marks a free slot. */
  slots: Uint32Array;
  /** The number of pairs that `slots` can hold. */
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
  #directory: Table[] = [createTable(1, 0), createTable(1, 0)];
  #size = 0;
  #isLoading = false;
  /** Receives the results of prefetching, so that the compiler cannot eliminate the reads. */
  readonly #prefetched = new Uint32Array(PREFETCH_KEYS_MAX);
  /** Publishes changes to the reader threads. Undefined unless the index is shared. */
  #publish: PublishIndexChange | undefined;

  /** The number of keys ever inserted, even if they are absent now. */
  get size(): number {
    return this.#size;
  }

  /** The memory used by the tables in bytes, excluding `entries.memoryBytes`. */
  get memoryBytes(): number {
    let bytes = this.#directory.length * 8;
    let previous: Table | undefined;
    for (const table of this.#directory) {
      if (table !== previous) bytes += table.slots.byteLength;
      previous = table;
    }
    return bytes;
  }

  /** Moves the index to shared memory, and publishes its entire state. Ids do not change. */
  share(publish: PublishIndexChange): void {
    this.#publish = publish;
    this.entries.share(publish);
    for (const table of new Set(this.#directory)) table.slots = toShared(table.slots);
    this.publishAll(publish);
  }

  /** Publishes the entire state of a shared index, for a thread that has just attached. */
  publishAll(publish: PublishIndexChange): void {
    publish({ kind: "reset" });
    this.entries.publishAll(publish);
    for (let depth = 1; depth < this.#depth; depth++) publish({ kind: "double" });
    for (let first = 0; first < this.#directory.length;) {
      const { slots, depth } = this.#directory[first]!;
      const cells = 1 << (this.#depth - depth);
      publish({ kind: "table", first, cells, slots });
      first += cells;
    }
  }

  /** Applies a change that the writer thread has published. */
  applyChange(change: IndexChange): void {
    if (change.kind === "page") this.entries.mapSharedPage(change);
    else if (change.kind === "double") this.#doubleDirectory();
    else if (change.kind === "reset") {
      this.#depth = 1;
      this.#shift = 31;
      this.#directory = [createTable(1, 0), createTable(1, 0)];
    } else {
      const { first, cells, slots } = change;
      const table = { slots, capacity: slots.length / 2, depth: 0, count: 0, limit: 0 };
      this.#directory.fill(table, first, first + cells);
    }
  }

  /** Starts a bulk load of about `count` keys. Lookups do not work until `finishLoad` is called. */
  startLoad(count: number): void {
    assert(this.#size === 0, "I4: keys are loaded into an empty index");
    this.#isLoading = true;
    while (count / 2 ** this.#depth > SPLIT_COUNT * 0.95 && this.#depth < DEPTH_MAX) this.#depth++;
    this.#shift = 32 - this.#depth;
    const tables = 2 ** this.#depth;
    // Size each table for three standard deviations above the mean key count.
    const keysPerTable = Math.ceil(count / tables + 3 * Math.sqrt(count / tables));
    this.#directory = Array.from({ length: tables }, () =>
      createTable(this.#depth, keysPerTable / GROWTH),
    );
  }

  /** Adds a new key during a bulk load, and returns its id. */
  load(bytes: Uint8Array, start: number, length: number): number {
    assert(this.#isLoading, "I4: keys are only loaded during a bulk load");
    const hash = hashKey(bytes, start, length);
    const table = this.#directory[hash >>> this.#shift]!;
    const id = this.entries.add(bytes, start, length);
    if (table.count === table.capacity) {
      const slots = new Uint32Array(computeCapacity(table.count) * 2);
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

  /** Ends a bulk load, which makes the keys visible to lookups. */
  finishLoad(): void {
    this.#isLoading = false;
    for (const table of this.#directory) {
      const pairs = table.slots.slice(0, table.count * 2);
      if (table.count > table.capacity * LOAD_MAX) resize(table, computeCapacity(table.count));
      else table.slots.fill(0, 0, table.count * 2);
      for (let at = 0; at < pairs.length; at += 2) insertPair(table, pairs[at]!, pairs[at + 1]!);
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

  /** Does the same as `find` in an index that another thread writes. */
  findShared(key: Uint8Array): number {
    const hash = hashKey(key, 0, key.length);
    const { slots, capacity } = this.#directory[hash >>> this.#shift]!;
    let at = (((hash & 0xffff) * capacity) >>> 16) << 1;
    // A slot is written once. Plain loads can only miss a key whose insertion is still under way.
    while (slots[at + 1] !== 0) {
      // The atomic load makes the entry's key visible.
      const id = slots[at] === hash ? Atomics.load(slots, at + 1) : 0;
      if (id !== 0 && this.entries.keyEquals(id, key, 0, key.length)) return id;
      at += 2;
      if (at === slots.length) at = 0;
    }
    return 0;
  }

  /**
   * Prefetches the slots and entries of keys that are about to be written, given their hashes. They
   * are scattered in memory, and a tight loop lets the CPU overlap the cache misses.
   */
  prefetch(hashes: Uint32Array, count: number): void {
    const ids = this.#prefetched;
    for (let i = 0; i < count; i++) ids[i] = this.#readFirstSlot(hashes[i]!);
    for (let i = 0; i < count; i++) if (ids[i] !== 0) ids[i] = this.entries.a(ids[i]!);
  }

  /** The id in the slot where a probe begins. */
  #readFirstSlot(hash: number): number {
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
    // A thread that finds the id must also see the key.
    if (this.#publish === undefined) slots[at + 1] = id;
    else Atomics.store(slots, at + 1, id);
    this.#countInsertion(table, hash);
    return id;
  }

  /** Returns a new index with only the keys whose ids are kept, and their words. */
  rebuild(isKept: (id: number) => boolean): KeyIndex {
    const fresh = new KeyIndex();
    const { entries } = this;
    let count = 0;
    for (const id of entries.ids()) if (isKept(id)) count++;
    fresh.startLoad(count);
    for (const id of entries.ids()) {
      if (!isKept(id)) continue;
      const page = entries.keyPage(id);
      const freshId = fresh.load(page, entries.keyStart(id), entries.keyLength(id));
      fresh.entries.set(freshId, entries.a(id), entries.b(id), entries.c(id));
      fresh.entries.setMark(freshId, entries.isMarked(id));
    }
    fresh.finishLoad();
    return fresh;
  }

  #countInsertion(table: Table, hash: number): void {
    table.count++;
    this.#size++;
    if (table.count > table.limit) this.#growOrSplit(table, hash);
    assert(table.count < table.capacity, "I2: a hash table must always have a free slot");
  }

  #growOrSplit(table: Table, hash: number): void {
    if (table.count >= SPLIT_COUNT && table.depth < DEPTH_MAX) {
      if (table.depth === this.#depth) this.#doubleDirectory();
      this.#split(table, hash);
      return;
    }
    const { slots } = table;
    resize(table, computeCapacity(table.count));
    for (let at = 0; at < slots.length; at += 2) {
      if (slots[at + 1] !== 0) insertPair(table, slots[at]!, slots[at + 1]!);
    }
    this.#publishTable(table, hash);
  }

  /**
   * If the index is shared, moves a new table to shared memory and publishes it. `hash` is any hash
   * that maps to the table.
   */
  #publishTable(table: Table, hash: number): void {
    if (this.#publish === undefined) return;
    table.slots = toShared(table.slots);
    const cells = 1 << (this.#depth - table.depth);
    const first = (hash >>> (32 - table.depth)) * cells;
    this.#publish({ kind: "table", first, cells, slots: table.slots });
  }

  #doubleDirectory(): void {
    const directory: Table[] = [];
    for (const table of this.#directory) directory.push(table, table);
    this.#directory = directory;
    this.#depth++;
    this.#shift--;
    this.#publish?.({ kind: "double" });
  }

  #split(table: Table, hash: number): void {
    const depth = table.depth + 1;
    const bit = 32 - depth;
    const { slots } = table;
    let ones = 0;
    for (let at = 0; at < slots.length; at += 2) {
      if (slots[at + 1] !== 0) ones += (slots[at]! >>> bit) & 1;
    }
    const low = createTable(depth, table.count - ones);
    const high = createTable(depth, ones);
    for (let at = 0; at < slots.length; at += 2) {
      const id = slots[at + 1]!;
      if (id !== 0) insertPair(((slots[at]! >>> bit) & 1) === 1 ? high : low, slots[at]!, id);
    }
    low.count = table.count - ones;
    high.count = ones;
    const span = 1 << (this.#depth - depth);
    const first = (hash >>> (32 - table.depth)) * 2 * span;
    for (let i = 0; i < span; i++) {
      assert(
        this.#directory[first + i] === table,
        "I3: a hash table's directory cells must be adjacent",
      );
      this.#directory[first + i] = low;
      this.#directory[first + span + i] = high;
    }
    const lowest = (hash >>> bit) & ~1;
    this.#publishTable(low, lowest << bit);
    this.#publishTable(high, (lowest | 1) << bit);
  }
}

/** Creates a table with capacity for slightly more than `count` keys. */
function createTable(depth: number, count: number): Table {
  const table = { slots: NO_SLOTS, capacity: 0, depth, count: 0, limit: 0 };
  resize(table, computeCapacity(count));
  return table;
}

function computeCapacity(count: number): number {
  return Math.max(CAPACITY_MIN, Math.ceil((count * GROWTH) / LOAD_MAX));
}

/** Replaces the table's slots with an empty array of the given capacity. */
function resize(table: Table, capacity: number): void {
  table.capacity = capacity;
  table.limit = Math.floor(capacity * LOAD_MAX);
  table.slots = new Uint32Array(capacity * 2);
}

/** Stores the pair in the first free slot of its probe sequence. The caller updates `count`. */
function insertPair({ slots, capacity }: Table, hash: number, id: number): void {
  let at = (((hash & 0xffff) * capacity) >>> 16) << 1;
  while (slots[at + 1] !== 0) {
    at += 2;
    if (at === slots.length) at = 0;
  }
  slots[at] = hash;
  slots[at + 1] = id;
}
