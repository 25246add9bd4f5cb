// All writes of one key during a run: which replaced which, and when they were acknowledged.
//
// Each write knows its past: all writes that it has replaced, directly or through others. So it can
// be told whether a value follows from a write, however many writes lie between them.
//
// Invariants:
//  I1. A write that has replaced another one has the past of that one in its own.
//  I2. All writes are tracked that a read may find without being stale, among them the newest.

import { getUint32 } from "../../cluster/wire/bytes.ts";

/** Writes by their `order`: the first and the last of each row without a gap, ascending. */
type Orders = readonly number[];

/** A write, from the time it is sent. */
export class VersionedWrite {
  /** Sequence number over all writes of a run, from 1. */
  readonly number: number;
  readonly client: number;
  /** Whether the write is based on a read, instead of being unconditional. */
  readonly isUpdate: boolean;
  /** Whether nothing but its number is known. */
  readonly isOld: boolean;
  /** The writes that this one has replaced. */
  past: Orders = [];
  /** Counts those of its key that others have replaced, from 1; 0 until then. */
  order = 0;
  startNs = 0;
  ackedNs = Number.POSITIVE_INFINITY;
  /** When it had been acknowledged, and so had one that replaced it. */
  replacedNs = Number.POSITIVE_INFINITY;
  isDelete = false;
  /** Whether the read that it is based on found the key deleted. */
  hasFoundNothing = false;
  isMissed = false;
  isLost = false;

  constructor(number: number, client: number, isUpdate: boolean, isOld = false) {
    this.number = number;
    this.client = client;
    this.isUpdate = isUpdate;
    this.isOld = isOld;
  }

  /** Whether the other write replaced this one, directly or indirectly. */
  isBefore(other: VersionedWrite): boolean {
    if (this.isOld || other.isOld) return this.number < other.number;
    return includes(other.past, this.order);
  }
}

/** Whether one of the others is the write, or has replaced it. */
export function isCovered(write: VersionedWrite, by: readonly VersionedWrite[]): boolean {
  return by.some((each) => each === write || write.isBefore(each));
}

export const NO_WRITES: readonly VersionedWrite[] = [];
/** Stands for values from before the run. */
export const BEFORE = new VersionedWrite(0, -1, false, true);

/** What the reads of a client have found of a key. */
interface ReadBefore {
  readonly values: readonly VersionedWrite[];
  /** If the last read found nothing, the deletes of which one may be the reason. */
  readonly deletes: readonly VersionedWrite[];
}

export const NOTHING_READ: ReadBefore = { values: NO_WRITES, deletes: NO_WRITES };

/** Number of tracked writes per key. Of older ones, only their numbers are told apart. */
const KEPT = 64;

export class KeyWrites {
  readonly key: Uint8Array;
  /** Acknowledged writes that no acknowledged one has replaced. Changes create a new array. */
  newest: readonly VersionedWrite[] = [];
  /** By client, its acknowledged writes that none of its later ones has replaced. */
  readonly own = new Map<number, readonly VersionedWrite[]>();
  readonly read = new Map<number, ReadBefore>();
  /** Numbers of the first and the last write that have begun. */
  first = Number.POSITIVE_INFINITY;
  last = 0;
  /** By number, in the order in which they began. */
  readonly #tracked = new Map<number, VersionedWrite>();
  readonly #failed = new Map<number, VersionedWrite>();
  #lastOrder = 0;
  #hasDeletes = false;

  /** @param key must not change afterwards. */
  constructor(key: Uint8Array) {
    this.key = key;
  }

  /** @param openSinceNs when the oldest operation that is open began */
  begin(write: VersionedWrite, replaced: readonly VersionedWrite[], openSinceNs: number): void {
    this.first = Math.min(this.first, write.number);
    this.last = write.number;
    this.#hasDeletes ||= write.isDelete;
    this.replace(write, replaced);
    this.#tracked.set(write.number, write);
    for (const [number, { startNs, replacedNs }] of this.#tracked) {
      if (this.#tracked.size <= KEPT || startNs >= openSinceNs) break;
      // Implements I2: no read is open that began before it was replaced.
      if (replacedNs < openSinceNs) this.#tracked.delete(number);
    }
  }

  /** Implements I1. */
  replace(write: VersionedWrite, replaced: readonly VersionedWrite[]): void {
    const known = replaced.filter(({ isOld }) => !isOld);
    for (const each of known) if (each.order === 0) each.order = ++this.#lastOrder;
    const pasts = known.flatMap(({ past, order }) => [past, [order, order]]);
    write.past = unionOf([write.past, ...pasts]);
  }

  forget(write: VersionedWrite): void {
    this.#tracked.delete(write.number);
  }

  /** Keeps a write that failed, and may appear later, out of the limit for the others. */
  setAside(write: VersionedWrite): void {
    this.forget(write);
    this.#failed.set(write.number, write);
  }

  acknowledge(write: VersionedWrite, nowNs: number): void {
    write.ackedNs = nowNs;
    const own = this.own.get(write.client) ?? NO_WRITES;
    this.own.set(write.client, [...own.filter((each) => !each.isBefore(write)), write]);
    // Another client may have read and replaced it before.
    const all = [...this.newest, write];
    this.newest = all.filter((each) => !all.some((other) => each.isBefore(other)));
    for (const each of all) if (!this.newest.includes(each)) each.replacedNs = nowNs;
  }

  known(): VersionedWrite[] {
    return [...this.#tracked.values(), ...this.#failed.values()];
  }

  deletes(): readonly VersionedWrite[] {
    return this.#hasDeletes ? this.known().filter(({ isDelete }) => isDelete) : NO_WRITES;
  }

  /** Writes of the returned values; without any, the deletes of which one has left nothing. */
  found(values: readonly Uint8Array[]): readonly VersionedWrite[] {
    if (values.length > 0) return values.map((value) => this.#find(stampOf(value)));
    const deletes = this.deletes();
    return deletes.length === 0 ? [BEFORE] : deletes;
  }

  #find(number: number): VersionedWrite {
    const known = this.#tracked.get(number) ?? this.#failed.get(number);
    if (known !== undefined) return known;
    const isOfRun = number >= this.first && number <= this.last;
    return isOfRun ? new VersionedWrite(number, -1, false, true) : BEFORE;
  }
}

function includes(orders: Orders, order: number): boolean {
  // Most questions are about late writes.
  for (let i = orders.length - 2; i >= 0; i -= 2) {
    if (order >= orders[i]!) return order <= orders[i + 1]!;
  }
  return false;
}

function unionOf(all: readonly Orders[]): Orders {
  const rows = all.flatMap((orders) => {
    return Array.from({ length: orders.length / 2 }, (_, i) => orders.slice(2 * i, 2 * i + 2));
  });
  const union: number[] = [];
  for (const [first, last] of rows.sort(([a], [b]) => a! - b!)) {
    const end = union.length - 1;
    if (end > 0 && first! <= union[end]! + 1) union[end] = Math.max(union[end]!, last!);
    else union.push(first!, last!);
  }
  return union;
}

/** Distinguishes stamped values from others, which workloads make of printable characters. */
const MARK = 0x0072696e;
const STAMP_BYTES = 8;

/**
 * Appends the number of a write to its value, which later identifies the write. @param number 1 to
 * 2^32 - 1.
 */
export function stamped(value: Uint8Array, number: number): Uint8Array {
  const bytes = new Uint8Array(value.length + STAMP_BYTES);
  bytes.set(value);
  const view = new DataView(bytes.buffer, value.length);
  view.setUint32(0, MARK);
  view.setUint32(4, number);
  return bytes;
}

/** The number of the write; 0 for a value from before the run. */
function stampOf(value: Uint8Array): number {
  if (value.length < STAMP_BYTES) return 0;
  const at = value.length - STAMP_BYTES;
  return getUint32(value, at) === MARK ? getUint32(value, at + 4) : 0;
}

/** Values of earlier runs, and without a number, are of no write that we know. */
export function numbersOf(values: readonly Uint8Array[], writes: KeyWrites | undefined): number[] {
  if (writes === undefined) return [];
  const { first, last } = writes;
  return values.map(stampOf).filter((number) => number >= first && number <= last);
}

/** Returns the original value. */
export function withoutStamp(value: Uint8Array): Uint8Array {
  return stampOf(value) === 0 ? value : value.subarray(0, value.length - STAMP_BYTES);
}
