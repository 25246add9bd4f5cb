// Translates the Redis commands into operations, following redis.io/commands. The changes of
// collections are in monitor-collections.ts.
//
// MONITOR also shows commands that Redis then rejects for their arguments, such as `SET k v EX x`.
// They changed nothing, so each command checks its arguments before it adds an operation.
//
// A data command without a translation is left out and counted. Among them are the commands of
// streams, bitmaps, HyperLogLogs, geospatial indexes and modules, those that combine sorted sets or
// store a combination, and SCAN, RENAME, SETRANGE, MSETNX, LMPOP, ZMPOP, ZREMRANGEBYLEX and the
// flushes.

import { OperationKind } from "../workload.ts";
import { MonitorCollections } from "./monitor-collections.ts";
import { type MonitorKeyspace, NUMBER_BYTES } from "./monitor-keyspace.ts";
import type { MonitorLine } from "./monitor-line.ts";
import { SECOND_US, type Timeline } from "./timeline.ts";

/** The ways to give an expiry, by the name of the option of SET and GETEX. */
const EX = { word: "ex", unitUs: SECOND_US, isAbsolute: false };
const PX = { word: "px", unitUs: 1000, isAbsolute: false };
const EXAT = { word: "exat", unitUs: SECOND_US, isAbsolute: true };
const PXAT = { word: "pxat", unitUs: 1000, isAbsolute: true };
const EXPIRY_FORMS = [EX, PX, EXAT, PXAT];
type ExpiryForm = typeof EX;

/** The options of SET and EXPIRE, as bits. */
const Option = { nx: 1, xx: 2, get: 4, keepTtl: 8, gt: 16, lt: 32 } as const;

/** The commands that read the key in their first argument, and those that read all arguments. */
const READS = `STRLEN GETRANGE SUBSTR TYPE TTL PTTL EXPIRETIME PEXPIRETIME
  HGET HMGET HGETALL HEXISTS HKEYS HVALS HLEN HSTRLEN HRANDFIELD HSCAN LRANGE LINDEX LLEN LPOS
  SMEMBERS SISMEMBER SMISMEMBER SCARD SRANDMEMBER SSCAN ZSCORE ZMSCORE ZCARD ZCOUNT ZLEXCOUNT ZRANK
  ZREVRANK ZRANGE ZREVRANGE ZRANGEBYSCORE ZREVRANGEBYSCORE ZRANGEBYLEX ZREVRANGEBYLEX ZRANDMEMBER
  ZSCAN`.split(/\s+/);
const MULTI_KEY_READS = ["EXISTS", "TOUCH", "SINTER", "SUNION", "SDIFF"];

/** Applies the current line. Returns false, without any change, if its arguments are unusable. */
export type ApplyCommand = () => boolean;

export class MonitorCommands {
  /** The number of writes with NX or XX that are known to have written nothing. */
  failedConditionCount = 0;
  /** The number of writes with NX or XX whose outcome the capture does not show. */
  assumedConditionCount = 0;
  readonly #line: MonitorLine;
  readonly #keys: MonitorKeyspace;
  readonly #timeline: Timeline;
  /** By upper-case name. */
  readonly byName = new Map<string, ApplyCommand>([
    ["GET", () => this.#line.count === 2 && this.#readAll(true)],
    ["MGET", () => this.#readAll(true)],
    ["GETEX", () => this.#readAndExpire()],
    ["GETDEL", () => this.#line.count === 2 && this.#readAll() && this.#deleteAll()],
    ["SET", () => this.#setWithOptions()],
    ["SETNX", () => this.#line.count === 3 && this.#set(2, Option.nx, 0)],
    ["GETSET", () => this.#line.count === 3 && this.#set(2, Option.get, 0)],
    ["SETEX", () => this.#line.count === 4 && this.#set(3, 0, this.#readFutureUs(2, EX))],
    ["PSETEX", () => this.#line.count === 4 && this.#set(3, 0, this.#readFutureUs(2, PX))],
    ["MSET", () => this.#setAll()],
    ["DEL", () => this.#deleteAll()],
    ["UNLINK", () => this.#deleteAll()],
    ["EXPIRE", () => this.#expire(EX)],
    ["PEXPIRE", () => this.#expire(PX)],
    ["EXPIREAT", () => this.#expire(EXAT)],
    ["PEXPIREAT", () => this.#expire(PXAT)],
    ["PERSIST", () => this.#line.count === 2 && this.#setExpiry(0)],
    ["INCR", () => this.#increment(1)],
    ["DECR", () => this.#increment(1)],
    ["INCRBY", () => this.#increment(this.#line.getInteger(2))],
    ["DECRBY", () => this.#increment(this.#line.getInteger(2))],
    ["INCRBYFLOAT", () => this.#line.count === 3 && this.#increment(Number(this.#line.getText(2)))],
    ["APPEND", () => this.#append()],
  ]);

  constructor(line: MonitorLine, keys: MonitorKeyspace, timeline: Timeline) {
    this.#line = line;
    this.#keys = keys;
    this.#timeline = timeline;
    for (const name of READS) this.byName.set(name, () => this.#read(1, false));
    for (const name of MULTI_KEY_READS) this.byName.set(name, () => this.#readAll());
    for (const entry of Object.entries(new MonitorCollections(line, keys).byName))
      this.byName.set(...entry);
  }

  #read(argument: number, mayBeFilled: boolean): boolean {
    if (!this.#keys.isKey(argument)) return false;
    this.#keys.select(argument);
    this.#keys.read(mayBeFilled);
    return true;
  }

  #readAll(mayBeFilled = false): boolean {
    if (!this.#hasKeys(1)) return false;
    for (let i = 1; i < this.#line.count; i++) this.#read(i, mayBeFilled);
    return true;
  }

  #increment(amount: number): boolean {
    if (Number.isNaN(amount) || !this.#keys.isKey(1)) return false;
    this.#keys.select(1);
    this.#keys.modify(NUMBER_BYTES);
    return true;
  }

  #append(): boolean {
    if (this.#line.count !== 3 || !this.#keys.isKey(1)) return false;
    this.#keys.select(1);
    this.#keys.modify(Math.max(0, this.#keys.valueBytes) + this.#line.lengths[2]!);
    return true;
  }

  #deleteAll(): boolean {
    if (!this.#hasKeys(1)) return false;
    for (let i = 1; i < this.#line.count; i++) {
      this.#keys.select(i);
      this.#keys.delete();
    }
    return true;
  }

  #setAll(): boolean {
    const { count, lengths } = this.#line;
    if (count % 2 === 0 || !this.#hasKeys(2)) return false;
    for (let i = 1; i < count; i += 2) {
      this.#keys.select(i);
      this.#keys.write(OperationKind.update, lengths[i + 1]!, 0);
    }
    return true;
  }

  #setWithOptions(): boolean {
    const line = this.#line;
    let options = 0;
    let form: ExpiryForm | undefined;
    let expiresUs = 0;
    for (let i = 3; i < line.count; i++) {
      if (line.isWord(i, "nx")) options |= Option.nx;
      else if (line.isWord(i, "xx")) options |= Option.xx;
      else if (line.isWord(i, "get")) options |= Option.get;
      else if (line.isWord(i, "keepttl")) options |= Option.keepTtl;
      else {
        const given = this.#findExpiryForm(i);
        if (given === undefined || (form ?? given) !== given) return false;
        form = given;
        expiresUs = this.#readFutureUs(++i, form);
      }
    }
    if (options & Option.nx && options & Option.xx) return false;
    if (options & Option.keepTtl && form !== undefined) return false;
    return line.count >= 3 && this.#set(2, options, expiresUs);
  }

  /** @param expiresUs 0 for never, NaN if invalid */
  #set(valueArgument: number, options: number, expiresUs: number): boolean {
    if (Number.isNaN(expiresUs) || !this.#keys.isKey(1)) return false;
    const keys = this.#keys;
    keys.select(1);
    if (options & (Option.nx | Option.xx)) {
      // A write whose condition fails only looks up the key, and must not extend its life.
      if (options & Option.nx ? keys.isPresent : keys.isAbsent) {
        this.failedConditionCount++;
        keys.read();
        return true;
      }
      if (!keys.isPresent && !keys.isAbsent) this.assumedConditionCount++;
    }
    if (options & Option.get) keys.read();
    const kind = options & Option.nx ? OperationKind.insert : OperationKind.update;
    const isKept = options & Option.keepTtl && !keys.isAbsent;
    keys.write(kind, this.#line.lengths[valueArgument]!, isKept ? keys.expiresUs : expiresUs);
    return true;
  }

  #readAndExpire(): boolean {
    const { count } = this.#line;
    if (count === 2) return this.#read(1, true);
    if (count === 3 && this.#line.isWord(2, "persist")) return this.#setExpiry(0);
    const form = count === 4 ? this.#findExpiryForm(2) : undefined;
    return form !== undefined && this.#setExpiry(this.#readFutureUs(3, form));
  }

  #expire(form: ExpiryForm): boolean {
    const line = this.#line;
    let options = 0;
    for (let i = 3; i < line.count; i++) {
      if (line.isWord(i, "nx")) options |= Option.nx;
      else if (line.isWord(i, "xx")) options |= Option.xx;
      else if (line.isWord(i, "gt")) options |= Option.gt;
      else if (line.isWord(i, "lt")) options |= Option.lt;
      else return false;
    }
    const isConflict =
      (options & Option.nx && options !== Option.nx) ||
      (options & Option.gt && options & Option.lt);
    const expiresUs = this.#readExpiryUs(2, form);
    if (isConflict || Number.isNaN(expiresUs) || !this.#keys.isKey(1)) return false;
    this.#keys.select(1);
    // For GT and LT, a key without a TTL counts as having an infinite one.
    const currentUs = this.#keys.expiresUs || Number.POSITIVE_INFINITY;
    const isSkipped =
      options & (Number.isFinite(currentUs) ? Option.nx : Option.xx) ||
      (options & Option.gt && expiresUs <= currentUs) ||
      (options & Option.lt && expiresUs >= currentUs);
    if (isSkipped) this.#keys.expire(this.#keys.expiresUs);
    else if (expiresUs <= this.#timeline.nowUs) this.#keys.delete();
    else this.#keys.expire(expiresUs);
    return true;
  }

  #setExpiry(expiresUs: number): boolean {
    if (Number.isNaN(expiresUs) || !this.#keys.isKey(1)) return false;
    this.#keys.select(1);
    this.#keys.expire(expiresUs);
    return true;
  }

  #findExpiryForm(argument: number): ExpiryForm | undefined {
    for (const form of EXPIRY_FORMS) if (this.#line.isWord(argument, form.word)) return form;
    return undefined;
  }

  /** Returns NaN if the argument is invalid. */
  #readExpiryUs(argument: number, { unitUs, isAbsolute }: ExpiryForm): number {
    const us = this.#line.getInteger(argument) * unitUs;
    // Redis rejects a time that overflows its 64-bit milliseconds.
    if (!(Math.abs(us) < 1000 * 2 ** 63)) return Number.NaN;
    return isAbsolute ? this.#timeline.toRelativeUs(us) : this.#timeline.nowUs + us;
  }

  /** For SET and GETEX, which require a positive number. A time in the past becomes the present. */
  #readFutureUs(argument: number, form: ExpiryForm): number {
    if (!(this.#line.getInteger(argument) > 0)) return Number.NaN;
    return Math.max(1, this.#timeline.nowUs, this.#readExpiryUs(argument, form));
  }

  #hasKeys(step: number): boolean {
    for (let i = 1; i < this.#line.count; i += step) if (!this.#keys.isKey(i)) return false;
    return this.#line.count > 1;
  }
}
