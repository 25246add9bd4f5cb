// Tracks the writes to one key during a run: which write superseded which, and when each was
// acknowledged.
//
// Each write stores its causal past: all writes that it supersedes, directly or transitively. That
// makes it possible to decide whether a value descends from a write, however many writes lie
// between them.
//
// Invariants:
//  I1. The past of a write includes the past of every write that it supersedes.
//  I2. Every write that a read may return without being stale is tracked, including the newest
//      writes.

import { getUint32 } from "../../cluster/wire/bytes.ts";

/**
 * A set of writes, as sorted inclusive ranges of their `order`: [first, last, first, last, ...].
 */
type OrderRanges = readonly number[];

/** A write, tracked from the time it is sent. */
export class VersionedWrite {
  /** Sequence number over all writes of a run, from 1. */
  readonly number: number;
  readonly client: number;
  /** Whether the write is based on a read, instead of being unconditional. */
  readonly isUpdate: boolean;
  /** Whether this is a placeholder for an untracked write, of which only the number is known. */
  readonly isOld: boolean;
  /** The writes that this write supersedes. */
  past: OrderRanges = [];
  /**
   * A 1-based index per key, assigned when another write first supersedes this one; 0 until then.
   */
  order = 0;
  startNs = 0;
  ackedNs = Number.POSITIVE_INFINITY;
  /** The time at which both this write and a write that supersedes it had been acknowledged. */
  replacedNs = Number.POSITIVE_INFINITY;
  isDelete = false;
  /** Whether the read that this write is based on found the key deleted. */
  hasFoundNothing = false;
  /** Whether a stale read has missed this write. */
  isMissed = false;
  /** Whether this write has been counted as a lost update. */
  isLost = false;

  constructor(number: number, client: number, isUpdate: boolean, isOld = false) {
    this.number = number;
    this.client = client;
    this.isUpdate = isUpdate;
    this.isOld = isOld;
  }

  /** Whether `other` supersedes this write, directly or transitively. */
  isBefore(other: VersionedWrite): boolean {
    if (this.isOld || other.isOld) return this.number < other.number;
    return includes(other.past, this.order);
  }
}

/** Whether `by` contains the write itself, or a write that supersedes it. */
export function isCovered(write: VersionedWrite, by: readonly VersionedWrite[]): boolean {
  return by.some((each) => each === write || write.isBefore(each));
}

export const NO_WRITES: readonly VersionedWrite[] = [];
/** A placeholder for values that were written before the run. */
export const PREEXISTING_WRITE = new VersionedWrite(0, -1, false, true);

/** The writes that a client's earlier reads of a key have returned. */
interface EarlierReads {
  readonly values: readonly VersionedWrite[];
  /** If the last read returned no value, the deletes that could explain that. */
  readonly deletes: readonly VersionedWrite[];
}

export const NOTHING_READ: EarlierReads = { values: NO_WRITES, deletes: NO_WRITES };

/** The number of writes tracked per key. Older writes are compared only by their numbers. */
const TRACKED_WRITES_MAX = 64;

export class KeyWrites {
  readonly key: Uint8Array;
  /**
   * Acknowledged writes that no acknowledged write supersedes. The array is replaced, never
   * mutated.
   */
  newest: readonly VersionedWrite[] = [];
  /** For each client, its acknowledged writes that none of its own later writes supersedes. */
  readonly own = new Map<number, readonly VersionedWrite[]>();
  /** For each client, the writes that its earlier reads returned. */
  readonly read = new Map<number, EarlierReads>();
  /** The numbers of the first and the last write that have started. */
  first = Number.POSITIVE_INFINITY;
  last = 0;
  /** The tracked writes by number, in the order in which they started. */
  readonly #tracked = new Map<number, VersionedWrite>();
  readonly #failed = new Map<number, VersionedWrite>();
  #lastOrder = 0;
  #hasDeletes = false;

  /** @param key must not change afterwards. */
  constructor(key: Uint8Array) {
    this.key = key;
  }

  /** @param openSinceNs the start time of the oldest operation that is still in flight */
  begin(write: VersionedWrite, replaced: readonly VersionedWrite[], openSinceNs: number): void {
    this.first = Math.min(this.first, write.number);
    this.last = write.number;
    this.#hasDeletes ||= write.isDelete;
    this.replace(write, replaced);
    this.#tracked.set(write.number, write);
    for (const [number, { startNs, replacedNs }] of this.#tracked) {
      if (this.#tracked.size <= TRACKED_WRITES_MAX || startNs >= openSinceNs) break;
      // I2: evict a write only if no in-flight read started before it was superseded.
      if (replacedNs < openSinceNs) this.#tracked.delete(number);
    }
  }

  /** Adds the superseded writes and their pasts to the past of `write` (I1). */
  replace(write: VersionedWrite, replaced: readonly VersionedWrite[]): void {
    const known = replaced.filter(({ isOld }) => !isOld);
    for (const each of known) if (each.order === 0) each.order = ++this.#lastOrder;
    const pasts = known.flatMap(({ past, order }) => [past, [order, order]]);
    write.past = mergeRanges([write.past, ...pasts]);
  }

  forget(write: VersionedWrite): void {
    this.#tracked.delete(write.number);
  }

  /**
   * Keeps a failed write, which may still take effect later, without counting it towards the limit
   * of tracked writes.
   */
  trackFailed(write: VersionedWrite): void {
    this.forget(write);
    this.#failed.set(write.number, write);
  }

  acknowledge(write: VersionedWrite, nowNs: number): void {
    write.ackedNs = nowNs;
    const own = this.own.get(write.client) ?? NO_WRITES;
    this.own.set(write.client, [...own.filter((each) => !each.isBefore(write)), write]);
    // Another client may already have read and superseded this write before its acknowledgement.
    const all = [...this.newest, write];
    this.newest = all.filter((each) => !all.some((other) => each.isBefore(other)));
    for (const each of all) if (!this.newest.includes(each)) each.replacedNs = nowNs;
  }

  listKnownWrites(): VersionedWrite[] {
    return [...this.#tracked.values(), ...this.#failed.values()];
  }

  deletes(): readonly VersionedWrite[] {
    return this.#hasDeletes ? this.listKnownWrites().filter(({ isDelete }) => isDelete) : NO_WRITES;
  }

  /**
   * Returns the writes that produced these values. If there are no values, returns the deletes that
   * could explain that.
   */
  identifyWrites(values: readonly Uint8Array[]): readonly VersionedWrite[] {
    if (values.length > 0) return values.map((value) => this.#find(readStamp(value)));
    const deletes = this.deletes();
    return deletes.length === 0 ? [PREEXISTING_WRITE] : deletes;
  }

  #find(number: number): VersionedWrite {
    const known = this.#tracked.get(number) ?? this.#failed.get(number);
    if (known !== undefined) return known;
    const isFromThisRun = number >= this.first && number <= this.last;
    return isFromThisRun ? new VersionedWrite(number, -1, false, true) : PREEXISTING_WRITE;
  }
}

function includes(orders: OrderRanges, order: number): boolean {
  // Search from the end, because most queries are about recent writes.
  for (let i = orders.length - 2; i >= 0; i -= 2) {
    if (order >= orders[i]!) return order <= orders[i + 1]!;
  }
  return false;
}

function mergeRanges(all: readonly OrderRanges[]): OrderRanges {
  const ranges = all.flatMap((orders) => {
    return Array.from({ length: orders.length / 2 }, (_, i) => orders.slice(2 * i, 2 * i + 2));
  });
  const union: number[] = [];
  for (const [first, last] of ranges.sort(([a], [b]) => a! - b!)) {
    const end = union.length - 1;
    if (end > 0 && first! <= union[end]! + 1) union[end] = Math.max(union[end]!, last!);
    else union.push(first!, last!);
  }
  return union;
}

/** Distinguishes stamped values from unstamped ones, which consist of printable characters. */
const STAMP_MAGIC = 0x0072696e;
const STAMP_BYTES = 8;

/**
 * Appends the number of a write to its value, so that a read can later identify the write.
 * @param number from 1 to 2^32 - 1
 */
export function appendStamp(value: Uint8Array, number: number): Uint8Array {
  const bytes = new Uint8Array(value.length + STAMP_BYTES);
  bytes.set(value);
  const view = new DataView(bytes.buffer, value.length);
  view.setUint32(0, STAMP_MAGIC);
  view.setUint32(4, number);
  return bytes;
}

/** Returns the write number in a value's stamp, or 0 for an unstamped value. */
function readStamp(value: Uint8Array): number {
  if (value.length < STAMP_BYTES) return 0;
  const at = value.length - STAMP_BYTES;
  return getUint32(value, at) === STAMP_MAGIC ? getUint32(value, at + 4) : 0;
}

/**
 * Returns the write numbers of the values, ignoring unstamped values and those from earlier runs.
 */
export function readWriteNumbers(
  values: readonly Uint8Array[],
  writes: KeyWrites | undefined,
): number[] {
  if (writes === undefined) return [];
  const { first, last } = writes;
  return values.map(readStamp).filter((number) => number >= first && number <= last);
}

/** Returns the original value. */
export function withoutStamp(value: Uint8Array): Uint8Array {
  return readStamp(value) === 0 ? value : value.subarray(0, value.length - STAMP_BYTES);
}
