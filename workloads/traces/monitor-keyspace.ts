// Follows the keys of a Redis server through a MONITOR capture, and adds operations to a trace.
//
//  I1. A key of database n > 0 gets the prefix "db<n>:". A key of database 0 that starts with such
//      a prefix gets "db0:", so that different keys stay different.
//  I2. Reads have an unknown size and keys are not padded, as binary keys require (I4 of
//      OperationTrace).
//  I3. A Redis key of any type is one record. Its size and expiry are those of its last write.
//      The size of a collection is that of the members that the capture has added and not removed.
//  I4. A key is assumed to exist if its first command reads it, removes from it or changes its TTL.
//      It may then have unknown members, so it is not deleted with its last known member.

import { OperationKind } from "../workload.ts";
import { ensureIndex } from "./growing-arrays.ts";
import type { MonitorLine } from "./monitor-line.ts";
import { Members } from "./monitor-members.ts";
import {
  createLimitError,
  KEY_BYTES_MAX,
  type OperationTrace,
  UNKNOWN,
  UNKNOWN_SIZE_INDEX,
  VALUE_BYTES_MAX,
} from "./operation-trace.ts";
import type { Timeline } from "./timeline.ts";

/** The length of "db", a safe integer and ":". */
const PREFIX_BYTES_MAX = 19;
const REDIS_KEY_BYTES_MAX = KEY_BYTES_MAX - PREFIX_BYTES_MAX;
/** The size of a counter or a score, which Redis holds in 64 bits. */
export const NUMBER_BYTES = 8;
/** Bounds the memory for members to about 1 GB. A collection weighs as much as a few members. */
const MEMBERS_MAX = 10_000_000;
const COLLECTION_WEIGHT = 4;
const [D, B, COLON, ZERO, NINE] = Buffer.from("db:09");

/** Every method applies to the key that was selected last, at the current time. */
export class MonitorKeyspace {
  hasOtherDatabases = false;
  readonly #trace: OperationTrace;
  readonly #timeline: Timeline;
  readonly #line: MonitorLine;
  readonly #bytes = Buffer.alloc(KEY_BYTES_MAX);
  #length = 0;
  /** The number of the selected key. */
  #key = -1;
  /** The position of the last write or delete of each key; counts from 1, and 0 means none. */
  #lastChanges = new Uint32Array(512);
  #lastFlush = 0;
  /** Whether the selected key has had no operation. */
  #isNew = false;
  readonly #collections = new Map<number, Members>();
  #memberCount = 0;
  readonly #prefixes = new Map<number, Buffer>();

  constructor(trace: OperationTrace, timeline: Timeline, line: MonitorLine) {
    this.#trace = trace;
    this.#timeline = timeline;
    this.#line = line;
  }

  /** Redis allows empty and very long keys, but the engines do not. */
  isKey(argument: number): boolean {
    const length = argument < this.#line.count ? this.#line.lengths[argument]! : 0;
    return length > 0 && length <= REDIS_KEY_BYTES_MAX;
  }

  /** Selects the key in an argument, for an operation that must follow. */
  select(argument: number): void {
    this.#copyKey(argument);
    const { table } = this.#trace;
    const { count } = table;
    this.#key = this.#trace.addKeyBytes(this.#bytes, 0, this.#length, 0, this.#line.number);
    this.hasOtherDatabases ||= this.#line.database !== 0;
    this.#isNew = table.count > count;
    this.#lastChanges = ensureIndex(this.#lastChanges, this.#key);
  }

  /** Whether the key in an argument has known members. It is not added to the trace. */
  hasMembers(argument: number): boolean {
    if (!this.isKey(argument)) return false;
    this.#copyKey(argument);
    const key = this.#trace.table.find(this.#bytes, 0, this.#length);
    return (this.#collections.get(key)?.ordered.length ?? 0) > 0;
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
    return this.#lastChange > 0 ? this.#timeline.getExpiryUs(this.#lastChange - 1) : 0;
  }

  /** UNKNOWN unless the capture shows the size of the key's record. */
  get valueBytes(): number {
    const { sizes, amounts } = this.#trace;
    return this.isPresent ? sizes[amounts[this.#lastChange - 1]!]! : UNKNOWN;
  }

  /** @param mayBeFilled whether a SET that follows would show a miss (monitor-fills.ts) */
  read(mayBeFilled = false): void {
    const trace = this.#trace;
    trace.add(OperationKind.read, this.#key, UNKNOWN, this.#line.number);
    if (mayBeFilled && !this.isPresent) trace.redirected[trace.length - 1] = 1;
  }

  /** @param expiresUs 0 for never */
  write(kind: OperationKind, valueBytes: number, expiresUs: number): void {
    if (kind !== OperationKind.readModifyWrite || !this.isPresent) this.#dropMembers();
    this.#trace.add(kind, this.#key, Math.min(valueBytes, VALUE_BYTES_MAX), this.#line.number);
    this.#lastChanges[this.#key] = this.#trace.length;
    if (expiresUs > 0) this.#timeline.setExpiry(this.#trace.length - 1, expiresUs);
  }

  delete(): void {
    this.write(OperationKind.delete, UNKNOWN, 0);
  }

  /** Like Redis, keeps the TTL when a value is modified. */
  modify(valueBytes: number): void {
    this.write(OperationKind.readModifyWrite, valueBytes, this.isPresent ? this.expiresUs : 0);
  }

  /**
   * Rewrites the record with another expiry, or 0 for none. An absent key stays absent, and a time
   * that has passed deletes the key.
   */
  expire(expiresUs: number): void {
    if (this.isAbsent || (expiresUs > 0 && expiresUs <= this.#timeline.nowUs)) this.delete();
    else this.write(OperationKind.readModifyWrite, this.valueBytes, expiresUs);
  }

  /**
   * Selects the key in an argument, and modifies its collection. Returns false if it is no key.
   *
   * @param creates whether the command creates a missing key. Other commands suggest that it exists
   */
  changeMembers(argument: number, creates: boolean, change: (members: Members) => void): boolean {
    if (!this.isKey(argument)) return false;
    this.select(argument);
    const isEmpty = this.isAbsent || (this.#isNew && creates);
    const known = this.isPresent ? this.#collections.get(this.#key) : undefined;
    const members = known ?? new Members(!isEmpty);
    this.#dropMembers();
    change(members);
    const { length } = members.ordered;
    // Redis removes a key with its last member.
    if (length === 0 && !members.isPartial) this.delete();
    else this.modify(length === 0 ? UNKNOWN : members.totalBytes);
    if (length === 0) return true;
    this.#collections.set(this.#key, members);
    this.#memberCount += COLLECTION_WEIGHT + length;
    if (this.#memberCount <= MEMBERS_MAX) return true;
    throw createLimitError(this.#line.number, `about ${MEMBERS_MAX} members of collections`);
  }

  /** After FLUSHDB or FLUSHALL, earlier writes no longer show that a key exists. */
  forgetWrites(): void {
    this.#lastFlush = this.#trace.length;
  }

  /** A record that is modified to an unknown size gets the size that it is loaded with. */
  end(): void {
    const { kinds, keys, amounts, firstSizes, length } = this.#trace;
    for (let i = 0; i < length; i++) {
      if (kinds[i] === OperationKind.readModifyWrite && amounts[i] === UNKNOWN_SIZE_INDEX)
        amounts[i] = firstSizes[keys[i]!]!;
    }
  }

  get #lastChange(): number {
    return this.#lastChanges[this.#key]!;
  }

  #dropMembers(): void {
    const members = this.#collections.get(this.#key);
    if (members !== undefined) this.#memberCount -= COLLECTION_WEIGHT + members.ordered.length;
    this.#collections.delete(this.#key);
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
