// Finds the place of a value in memory by the hash of its key.
//
// It uses extendible hashing (Fagin et al., TODS 1979), like the index of all keys: the top bits of
// the hash choose a small table, which splits when it is full, so that growth never causes a long
// pause. Within a table: linear probing, and deletion by shifting back (Knuth, TAOCP 3, 6.4,
// algorithm R), so that no tombstones accumulate.
//
// Invariants:
//  I1. Place 0 marks a free slot. No place is in two slots.
//  I2. A table is at most 3/4 full, so that a probe ends.
//  I3. A table of local depth d is in 2^(depth - d) adjacent cells of the directory.
//  I4. In shared memory, the version of a table is odd while its slots change, or a record in it.
//      So memory in which other threads read a record is used for another one only after a change
//      of the version. Other threads are told of a new table before it or its records change.

import assert from "node:assert";
import { toShared } from "../storage/record.ts";
import type { HotRecords } from "./hot-records.ts";

const TABLE_SLOTS = 4096;
/** A full table of this depth doubles, since splitting would not separate equal hashes. */
const DEPTH_MAX = 20;

interface Table {
  /** Pairs of hash and place. */
  slots: Uint32Array;
  depth: number;
  count: number;
  /** In shared memory; absent if no other thread reads the table. */
  version?: Int32Array;
  /** Changes under way, each within the one before. */
  changes: number;
}

/** Cells of the directory, which has 2^depth, have another table. */
export interface TableNews {
  readonly kind: "hotTable";
  readonly depth: number;
  readonly first: number;
  readonly cells: number;
  readonly slots: Uint32Array;
  readonly version: Int32Array;
}

type TellTable = (news: TableNews) => void;

/** Begins a change that other threads must not see (I4). */
function begin(table: Table): void {
  if (table.version !== undefined && table.changes++ === 0) Atomics.add(table.version, 0, 1);
}

function end(table: Table): void {
  if (table.version !== undefined && --table.changes === 0) Atomics.add(table.version, 0, 1);
}

function newTable(depth: number): Table {
  return { slots: new Uint32Array(TABLE_SLOTS * 2), depth, count: 0, changes: 0 };
}

export class HotTable {
  readonly #records: HotRecords;
  #depth = 0;
  #shift = 31;
  #directory: Table[] = [];
  #count = 0;
  #memoryBytes = 0;
  #tell: TellTable | undefined;

  constructor(records: HotRecords) {
    this.#records = records;
    const table = newTable(0);
    this.#directory = [table, table];
    this.#depth = 1;
    this.#memoryBytes = table.slots.byteLength;
  }

  get count(): number {
    return this.#count;
  }

  /** Moves all tables to shared memory, and tells other threads of each new one. */
  share(tell: TellTable): void {
    this.#tell = tell;
    for (const table of new Set(this.#directory)) moveToShared(table);
  }

  /** Tells all, for a thread that begins to follow. */
  describe(tell: TellTable): void {
    for (let first = 0; first < this.#directory.length; ) {
      first += this.#describeAt(first, tell);
    }
  }

  /** Tells the table whose first cell this is; returns the number of its cells. */
  #describeAt(first: number, tell: TellTable): number {
    const { depth, slots, version } = this.#directory[first]!;
    const cells = 1 << (this.#depth - depth);
    tell({ kind: "hotTable", depth: this.#depth, first, cells, slots, version: version! });
    return cells;
  }

  /** Keeps other threads from the records of a hash, until the returned function is called. */
  hold(hash: number): () => void {
    const table = this.#directory[hash >>> this.#shift]!;
    begin(table);
    return () => end(table);
  }

  get memoryBytes(): number {
    return this.#memoryBytes + this.#directory.length * 8;
  }

  /** The place of the key's record, or 0. */
  find(hash: number, key: Uint8Array, start: number, length: number): number {
    const slots = this.#directory[hash >>> this.#shift]!.slots;
    const mask = slots.length - 1;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const place = slots[at + 1]!;
      if (place === 0) return 0;
      if (slots[at] === hash && this.#records.keyEquals(place, key, start, length)) return place;
    }
  }

  /** The first place with this hash, which is very likely that of the key; or 0. */
  candidate(hash: number): number {
    const slots = this.#directory[hash >>> this.#shift]!.slots;
    const mask = slots.length - 1;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const place = slots[at + 1]!;
      if (place === 0 || slots[at] === hash) return place;
    }
  }

  /** The place in the slot where a probe for this hash begins. */
  firstSlot(hash: number): number {
    const slots = this.#directory[hash >>> this.#shift]!.slots;
    return slots[((hash << 1) & (slots.length - 1)) + 1]!;
  }

  /** Adds the place of a key that has none. */
  add(hash: number, place: number): void {
    assert(place !== 0, "I1: place 0 marks a free slot");
    const table = this.#directory[hash >>> this.#shift]!;
    if ((table.count + 1) * 8 > table.slots.length * 3) {
      this.#makeRoom(table, hash);
      this.add(hash, place);
      return;
    }
    begin(table);
    insert(table, hash, place);
    end(table);
    this.#count++;
  }

  /** Updates the place of a moved record. */
  move(hash: number, from: number, to: number): void {
    const table = this.#directory[hash >>> this.#shift]!;
    begin(table);
    table.slots[slotOf(table.slots, hash, from) + 1] = to;
    end(table);
  }

  remove(hash: number, place: number): void {
    const table = this.#directory[hash >>> this.#shift]!;
    const { slots } = table;
    const mask = slots.length - 1;
    let free = slotOf(slots, hash, place);
    begin(table);
    for (let at = (free + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      const home = (slots[at]! << 1) & mask;
      // The entry at `at` may move back to `free` unless its home is after `free`.
      if (((at - home) & mask) < ((at - free) & mask)) continue;
      slots[free] = slots[at]!;
      slots[free + 1] = slots[at + 1]!;
      free = at;
    }
    slots[free + 1] = 0;
    end(table);
    table.count--;
    this.#count--;
  }

  #makeRoom(table: Table, hash: number): void {
    if (table.depth >= DEPTH_MAX) {
      const old = table.slots;
      table.slots = new Uint32Array(old.length * 2);
      table.count = 0;
      this.#memoryBytes += old.byteLength;
      for (let at = 0; at < old.length; at += 2) {
        if (old[at + 1] !== 0) insert(table, old[at]!, old[at + 1]!);
      }
      if (this.#tell === undefined) return;
      table.slots = toShared(table.slots);
      this.#describeAt(hash >>> this.#shift, this.#tell);
      return;
    }
    if (table.depth === this.#depth) this.#doubleDirectory();
    this.#split(table, hash);
  }

  #doubleDirectory(): void {
    const directory: Table[] = [];
    for (const table of this.#directory) directory.push(table, table);
    this.#directory = directory;
    this.#depth++;
    this.#shift--;
  }

  #split(table: Table, hash: number): void {
    const depth = table.depth + 1;
    const low = newTable(depth);
    const high = newTable(depth);
    for (let at = 0; at < table.slots.length; at += 2) {
      if (table.slots[at + 1] === 0) continue;
      const other = table.slots[at]!;
      insert((other >>> (32 - depth)) & 1 ? high : low, other, table.slots[at + 1]!);
    }
    const span = 1 << (this.#depth - depth);
    const first = table.depth === 0 ? 0 : (hash >>> (32 - table.depth)) * 2 * span;
    for (let i = 0; i < span; i++) {
      assert(this.#directory[first + i] === table, "I3: a table's cells are neighbours");
      this.#directory[first + i] = low;
      this.#directory[first + span + i] = high;
    }
    this.#memoryBytes += low.slots.byteLength;
    if (this.#tell !== undefined) {
      for (const [at, each] of [low, high].entries()) {
        moveToShared(each);
        this.#describeAt(first + at * span, this.#tell);
      }
    }
    assert(Math.max(low.count, high.count) < TABLE_SLOTS, "I2: a split leaves a free slot");
  }
}

function moveToShared(table: Table): void {
  table.slots = toShared(table.slots);
  table.version = new Int32Array(new SharedArrayBuffer(4));
}

function insert(table: Table, hash: number, place: number): void {
  const { slots } = table;
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = place;
  table.count++;
}

function slotOf(slots: Uint32Array, hash: number, place: number): number {
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== place) {
    assert(slots[at + 1] !== 0, "I1: a record in memory has a slot");
    at = (at + 2) & mask;
  }
  return at;
}
