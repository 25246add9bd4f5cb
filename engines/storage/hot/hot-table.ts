// Maps the hash of a key to the address of its record in memory (hot-records.ts).
//
// Like the index of all keys, it uses extendible hashing (Fagin et al., TODS 1979): the top bits of
// the hash select a small table, which splits when it is full, so that growth never causes a long
// pause. Each table uses linear probing with backward-shift deletion (Knuth, TAOCP 3, 6.4,
// algorithm R), so that no tombstones accumulate.
//
// Invariants:
//  I1. Address 0 marks a free slot. No address appears in two slots.
//  I2. A table is at most 3/4 full, so that every probe sequence terminates.
//  I3. A table of local depth d occupies 2^(depth - d) adjacent cells of the directory.
//  I4. In shared memory, the version of a table is odd while its slots or any of its records are
//      being modified. Memory from which another thread may be reading a record is therefore reused
//      only after the version has changed. Other threads are notified of a new table before the
//      table or its records change.

import assert from "node:assert";
import { toShared } from "../record.ts";
import type { HotRecords } from "./hot-records.ts";

const TABLE_SLOTS = 4096;
/** A full table of this depth doubles in size, since splitting would not separate equal hashes. */
const DEPTH_MAX = 20;

interface Table {
  /** Pairs of hash and record address. */
  slots: Uint32Array;
  depth: number;
  count: number;
  /** The seqlock version, in shared memory; absent if no other thread reads the table. */
  version?: Int32Array;
  /** The nesting depth of modifications in progress. */
  changes: number;
}

/**
 * Notifies reader threads that `cells` directory cells, starting at `first`, now refer to a new
 * table. The directory has 2^depth cells.
 */
export interface HotTableUpdate {
  readonly kind: "hotTable";
  readonly depth: number;
  readonly first: number;
  readonly cells: number;
  readonly slots: Uint32Array;
  readonly version: Int32Array;
}

type SendTableUpdate = (update: HotTableUpdate) => void;

/** Begins a modification that other threads must not observe while it is in progress (I4). */
function beginWrite(table: Table): void {
  if (table.version !== undefined && table.changes++ === 0) Atomics.add(table.version, 0, 1);
}

function endWrite(table: Table): void {
  if (table.version !== undefined && --table.changes === 0) Atomics.add(table.version, 0, 1);
}

function createTable(depth: number): Table {
  return { slots: new Uint32Array(TABLE_SLOTS * 2), depth, count: 0, changes: 0 };
}

export class HotTable {
  readonly #records: HotRecords;
  #depth = 0;
  #shift = 31;
  #directory: Table[] = [];
  #count = 0;
  #memoryBytes = 0;
  #sendUpdate: SendTableUpdate | undefined;

  constructor(records: HotRecords) {
    this.#records = records;
    const table = createTable(0);
    this.#directory = [table, table];
    this.#depth = 1;
    this.#memoryBytes = table.slots.byteLength;
  }

  get count(): number {
    return this.#count;
  }

  /** Moves all tables to shared memory, and from then on reports each new table. */
  share(sendUpdate: SendTableUpdate): void {
    this.#sendUpdate = sendUpdate;
    for (const table of new Set(this.#directory)) moveToShared(table);
  }

  /** Sends all current tables to a newly attached reader thread. */
  sendState(sendUpdate: SendTableUpdate): void {
    for (let first = 0; first < this.#directory.length;) {
      first += this.#sendTableAt(first, sendUpdate);
    }
  }

  /** Sends the table that starts at directory cell `first`; returns the number of its cells. */
  #sendTableAt(first: number, sendUpdate: SendTableUpdate): number {
    const { depth, slots, version } = this.#directory[first]!;
    const cells = 1 << (this.#depth - depth);
    sendUpdate({ kind: "hotTable", depth: this.#depth, first, cells, slots, version: version! });
    return cells;
  }

  /**
   * Makes other threads discard reads of this hash's table until the returned function is called.
   */
  lockForWrite(hash: number): () => void {
    const table = this.#directory[hash >>> this.#shift]!;
    beginWrite(table);
    return () => endWrite(table);
  }

  get memoryBytes(): number {
    return this.#memoryBytes + this.#directory.length * 8;
  }

  /** Returns the address of the key's record, or 0. */
  find(hash: number, key: Uint8Array, start: number, length: number): number {
    const slots = this.#directory[hash >>> this.#shift]!.slots;
    const mask = slots.length - 1;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const address = slots[at + 1]!;
      if (address === 0) return 0;
      if (slots[at] === hash && this.#records.keyEquals(address, key, start, length))
        return address;
    }
  }

  /** Returns the first address with this hash, which very likely belongs to the key, or 0. */
  findCandidate(hash: number): number {
    const slots = this.#directory[hash >>> this.#shift]!.slots;
    const mask = slots.length - 1;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const address = slots[at + 1]!;
      if (address === 0 || slots[at] === hash) return address;
    }
  }

  /** Returns the address stored in the slot where probing for this hash begins. */
  readHomeSlot(hash: number): number {
    const slots = this.#directory[hash >>> this.#shift]!.slots;
    return slots[((hash << 1) & (slots.length - 1)) + 1]!;
  }

  /** Adds the address of a key that is not yet in the table. */
  add(hash: number, address: number): void {
    assert(address !== 0, "I1: address 0 is reserved for free slots");
    const table = this.#directory[hash >>> this.#shift]!;
    if ((table.count + 1) * 8 > table.slots.length * 3) {
      this.#grow(table, hash);
      this.add(hash, address);
      return;
    }
    beginWrite(table);
    insert(table, hash, address);
    endWrite(table);
    this.#count++;
  }

  /** Updates the address of a moved record. */
  move(hash: number, from: number, to: number): void {
    const table = this.#directory[hash >>> this.#shift]!;
    beginWrite(table);
    table.slots[findSlot(table.slots, hash, from) + 1] = to;
    endWrite(table);
  }

  remove(hash: number, address: number): void {
    const table = this.#directory[hash >>> this.#shift]!;
    const { slots } = table;
    const mask = slots.length - 1;
    let free = findSlot(slots, hash, address);
    beginWrite(table);
    for (let at = (free + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      const home = (slots[at]! << 1) & mask;
      // The entry at `at` may move back to `free` unless its home is after `free`.
      if (((at - home) & mask) < ((at - free) & mask)) continue;
      slots[free] = slots[at]!;
      slots[free + 1] = slots[at + 1]!;
      free = at;
    }
    slots[free + 1] = 0;
    endWrite(table);
    table.count--;
    this.#count--;
  }

  #grow(table: Table, hash: number): void {
    if (table.depth >= DEPTH_MAX) {
      const old = table.slots;
      table.slots = new Uint32Array(old.length * 2);
      table.count = 0;
      this.#memoryBytes += old.byteLength;
      for (let at = 0; at < old.length; at += 2) {
        if (old[at + 1] !== 0) insert(table, old[at]!, old[at + 1]!);
      }
      if (this.#sendUpdate === undefined) return;
      table.slots = toShared(table.slots);
      this.#sendTableAt(hash >>> this.#shift, this.#sendUpdate);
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
    const low = createTable(depth);
    const high = createTable(depth);
    for (let at = 0; at < table.slots.length; at += 2) {
      if (table.slots[at + 1] === 0) continue;
      const other = table.slots[at]!;
      insert((other >>> (32 - depth)) & 1 ? high : low, other, table.slots[at + 1]!);
    }
    const span = 1 << (this.#depth - depth);
    const first = table.depth === 0 ? 0 : (hash >>> (32 - table.depth)) * 2 * span;
    for (let i = 0; i < span; i++) {
      assert(
        this.#directory[first + i] === table,
        "I3: the directory cells of a table must be adjacent",
      );
      this.#directory[first + i] = low;
      this.#directory[first + span + i] = high;
    }
    this.#memoryBytes += low.slots.byteLength;
    if (this.#sendUpdate !== undefined) {
      for (const [at, half] of [low, high].entries()) {
        moveToShared(half);
        this.#sendTableAt(first + at * span, this.#sendUpdate);
      }
    }
    assert(
      Math.max(low.count, high.count) < TABLE_SLOTS,
      "I2: both hash tables must have a free slot after a split",
    );
  }
}

function moveToShared(table: Table): void {
  table.slots = toShared(table.slots);
  table.version = new Int32Array(new SharedArrayBuffer(4));
}

function insert(table: Table, hash: number, address: number): void {
  const { slots } = table;
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = address;
  table.count++;
}

function findSlot(slots: Uint32Array, hash: number, address: number): number {
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== address) {
    assert(slots[at + 1] !== 0, "I1: every record in memory must have a hash table slot");
    at = (at + 2) & mask;
  }
  return at;
}
