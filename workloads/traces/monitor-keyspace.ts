// Follows the keys of a Redis server through a MONITOR capture, and adds operations to a trace.
//
//  I1. A key of database n > 0 gets the prefix "db<n>:". A key of database 0 that starts with such
//      a prefix gets "db0:", so that different keys stay different.
//  I2. Reads have an unknown size and keys are not padded, as binary keys require (I4 of
//      OperationTrace).
//  I3. The expiry of a key is stored with its last write, or else in `loadedExpiresUs`. For a key
//      without operations it is kept aside, so that the trace has no unused keys.

import { OperationKind } from "../workload.ts";
import { ensureIndex } from "./growing-arrays.ts";
import { KeyTable } from "./key-table.ts";
import type { MonitorLine } from "./monitor-line.ts";
import {
  createLimitError,
  KEY_BYTES_MAX,
  type OperationTrace,
  UNKNOWN,
} from "./operation-trace.ts";
import type { Timeline } from "./timeline.ts";

/** The length of "db", a safe integer and ":". */
const PREFIX_BYTES_MAX = 19;
export const REDIS_KEY_BYTES_MAX = KEY_BYTES_MAX - PREFIX_BYTES_MAX;
/** Bounds the memory for expiries of keys without operations, which are mostly of other types. */
const UNUSED_KEYS_MAX = 1_000_000;
/** The capacity of a Map. */
const LOADED_EXPIRIES_MAX = 2 ** 24;
const [D, B, COLON, ZERO, NINE] = Buffer.from("db:09");

/** Every method applies to the key that was selected last, at the current time. */
export class MonitorKeyspace {
  /** The number of changes of expiries whose keys have no operations. */
  unusedExpiryCount = 0;
  hasOtherDatabases = false;
  readonly #trace: OperationTrace;
  readonly #timeline: Timeline;
  readonly #line: MonitorLine;
  readonly #bytes = Buffer.alloc(KEY_BYTES_MAX);
  #length = 0;
  /** The number of the selected key; -1 if it has no operations. */
  #key = -1;
  /** The position of the last write or delete of each key; counts from 1, and 0 means none. */
  #lastChanges = new Uint32Array(512);
  #lastFlush = 0;
  readonly #unusedKeys = new KeyTable();
  readonly #unusedExpiresUs: number[] = [];
  readonly #unusedCounts: number[] = [];
  readonly #prefixes = new Map<number, Buffer>();

  constructor(trace: OperationTrace, timeline: Timeline, line: MonitorLine) {
    this.#trace = trace;
    this.#timeline = timeline;
    this.#line = line;
  }

  /** Selects the key in an argument, for an operation that must follow. */
  select(argument: number): void {
    this.#copyKey(argument);
    const { table } = this.#trace;
    const { count } = table;
    this.#key = this.#trace.addKeyBytes(this.#bytes, 0, this.#length, 0, this.#line.number);
    this.hasOtherDatabases ||= this.#line.database !== 0;
    if (table.count === count) return;
    this.#lastChanges = ensureIndex(this.#lastChanges, this.#key);
    const unused = this.#findUnusedKey();
    if (unused < 0) return;
    this.unusedExpiryCount -= this.#unusedCounts[unused]!;
    this.#storeExpiry(this.#unusedExpiresUs[unused]!);
  }

  /** Selects the key in an argument for a change of its expiry, without adding it to the trace. */
  selectForExpiry(argument: number): void {
    this.#copyKey(argument);
    this.#key = this.#trace.table.find(this.#bytes, 0, this.#length);
    if (this.#key >= 0) return;
    this.unusedExpiryCount++;
    let unused = this.#findUnusedKey();
    if (unused < 0 && this.#unusedKeys.count < UNUSED_KEYS_MAX) {
      unused = this.#unusedKeys.internBytes(this.#bytes, 0, this.#length);
      this.#unusedExpiresUs.push(0);
      this.#unusedCounts.push(0);
    }
    if (unused >= 0) this.#unusedCounts[unused]!++;
  }

  /** Whether the capture shows that the key was deleted or has expired. */
  get isAbsent(): boolean {
    const last = this.#lastChange;
    if (last > 0 && this.#trace.kinds[last - 1] === OperationKind.delete) return true;
    const { expiresUs } = this;
    return expiresUs > 0 && expiresUs <= this.#timeline.nowUs;
  }

  /** Whether the capture shows that the key exists. A key that was only read may not exist. */
  get isPresent(): boolean {
    return this.#lastChange > this.#lastFlush && !this.isAbsent;
  }

  /** 0 if the key has no known expiry. */
  get expiresUs(): number {
    if (this.#key < 0) return this.#unusedExpiresUs[this.#findUnusedKey()] ?? 0;
    const last = this.#lastChange;
    if (last > 0) return this.#timeline.getExpiryUs(last - 1);
    return this.#trace.loadedExpiresUs.get(this.#key) ?? 0;
  }

  read(): void {
    this.#trace.add(OperationKind.read, this.#key, UNKNOWN, this.#line.number);
  }

  /** @param expiresUs 0 for never */
  write(kind: OperationKind, valueBytes: number, expiresUs: number): void {
    this.#trace.add(kind, this.#key, valueBytes, this.#line.number);
    this.#lastChanges[this.#key] = this.#trace.length;
    if (expiresUs > 0) this.#storeExpiry(expiresUs);
  }

  delete(): void {
    this.write(OperationKind.delete, UNKNOWN, 0);
  }

  /** Like Redis, ignores an absent key, and deletes the key if the time has passed. */
  expire(expiresUs: number): void {
    if (this.isAbsent) return;
    if (expiresUs <= this.#timeline.nowUs && this.#key >= 0) this.delete();
    else this.#storeExpiry(Math.max(1, expiresUs));
  }

  persist(): void {
    if (!this.isAbsent) this.#storeExpiry(0);
  }

  /** After FLUSHDB or FLUSHALL, earlier writes no longer show that a key exists. */
  forgetWrites(): void {
    this.#lastFlush = this.#trace.length;
  }

  /** Removes the expiries of keys that turned out not to be loaded. */
  end(): void {
    const { loadedExpiresUs, loaded, table } = this.#trace;
    if (loadedExpiresUs.size === 0) return;
    const isLoaded = new Uint8Array(table.count);
    for (const key of loaded) isLoaded[key] = 1;
    for (const key of loadedExpiresUs.keys()) if (isLoaded[key] === 0) loadedExpiresUs.delete(key);
  }

  get #lastChange(): number {
    return this.#key < 0 ? 0 : this.#lastChanges[this.#key]!;
  }

  #findUnusedKey(): number {
    return this.#unusedKeys.count === 0 ? -1 : this.#unusedKeys.find(this.#bytes, 0, this.#length);
  }

  #storeExpiry(expiresUs: number): void {
    const { loadedExpiresUs } = this.#trace;
    if (this.#key < 0) {
      const unused = this.#findUnusedKey();
      if (unused >= 0) this.#unusedExpiresUs[unused] = expiresUs;
    } else if (this.#lastChange > 0) {
      this.#timeline.setExpiry(this.#lastChange - 1, expiresUs);
    } else if (expiresUs === 0) {
      loadedExpiresUs.delete(this.#key);
    } else if (loadedExpiresUs.size < LOADED_EXPIRIES_MAX) {
      loadedExpiresUs.set(this.#key, expiresUs);
    } else {
      throw createLimitError(this.#line.number, `${LOADED_EXPIRIES_MAX} loaded keys with a TTL`);
    }
  }

  #copyKey(argument: number): void {
    const line = this.#line;
    const { database } = line;
    if (database === 0) {
      this.#length = line.copy(argument, this.#bytes, 0);
      if (!hasDatabasePrefix(this.#bytes, this.#length)) return;
    }
    const prefix = this.#prefixes.get(database) ?? Buffer.from(`db${database}:`);
    this.#prefixes.set(database, prefix);
    this.#bytes.set(prefix);
    this.#length = line.copy(argument, this.#bytes, prefix.length);
  }
}

function hasDatabasePrefix(key: Buffer, length: number): boolean {
  if (key[0] !== D || key[1] !== B) return false;
  let at = 2;
  while (at < length && key[at]! >= ZERO! && key[at]! <= NINE!) at++;
  return at > 2 && at < length && key[at] === COLON;
}
