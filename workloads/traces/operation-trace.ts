// A trace in memory, as the readers of all formats produce it.

import { WorkloadError } from "../errors.ts";
import { isWrite, OperationKind } from "../workload.ts";
import { ensureIndex, trimArray } from "./growing-arrays.ts";
import { KeyTable } from "./key-table.ts";

/**
 * The maximum number of operations in a trace. All operations and their keys are held in memory.
 */
export const TRACE_OPERATIONS_MAX = 20_000_000;
export const KEY_BYTES_MAX = 65_534;
const TOTAL_KEY_BYTES_MAX = 2 ** 31;
/** The `format` of a trace that was drawn from a model. */
export const MODEL_TRACE_FORMAT = "model";
export const VALUE_BYTES_MAX = 2 ** 30;
/** The maximum number of distinct sizes, which is the capacity of a Map. */
const SIZES_MAX = 2 ** 24;

/** The number of names that the note on left-out commands lists. */
const LISTED_NAMES_MAX = 5;

/** Index of the unknown size in `OperationTrace.sizes`. */
export const UNKNOWN_SIZE_INDEX = 0;
export const UNKNOWN = -1;

/** The largest size found so far, and the line on which it occurs; both are 0 if there is none. */
interface LargestSize {
  readonly bytes: number;
  readonly line: number;
}

/** An operation that the file does not have. Its fields are those of the trace's arrays. */
interface Insertion {
  /** The position of the operation that follows it, or the length of the trace. */
  readonly before: number;
  readonly kind: OperationKind;
  readonly key: number;
  readonly amount: number;
}

const NONE: LargestSize = { bytes: 0, line: 0 };

/** The state of a key according to the rows read so far. Misses do not change it. */
const KeyState = { unused: 0, filled: 1, empty: 2, deleted: 3 } as const;

/**
 * A sequence of operations. Build it with `addKey` and `add`, and then call `finish`.
 *
 *  I1. An operation is stored as four numbers, which takes less memory than the file.
 *  I2. A key is loaded, with its first known size, if the trace shows that it exists before it is
 *      written: by a hit, a scan from it, a delete with a size, or a read-modify-write without one.
 *  I3. A miss never finds a record. A cache evicts keys and a store does not, and a trace may be
 *      replayed again on the same store. So if a key is ever stored, a miss on it is redirected to
 *      a "twin": a similar key that is never written.
 *  I4. A twin of a text key is invalid UTF-8, and padding consists of NUL bytes, so either could
 *      equal a binary key. A reader of binary keys pads none, and checks each twin.
 */
export class OperationTrace {
  /** The kind of each operation. `keys` holds the number of its key in `table`. */
  kinds = new Uint8Array(512);
  keys = new Uint32Array(512);
  /**
   * Number of records of a scan; for other operations, the index of the value's size in `sizes`.
   * Most traces need only 16 bits.
   */
  amounts: Uint16Array | Uint32Array = new Uint16Array(512);
  /** 1 for a miss that must read the absent twin of its key (I3), otherwise 0. */
  redirected = new Uint8Array(512);
  /** All distinct sizes. The first entry is -1, for an unknown size. */
  readonly sizes: number[] = [UNKNOWN];
  /** Index in `sizes` of the size that each key is loaded with, by key number. */
  firstSizes = new Uint32Array(512);
  /** The length of each key in bytes, including padding, by key number. */
  keySizes = new Uint16Array(512);
  /** The keys that exist before the trace starts (I2); see also `listKeysToLoad`. */
  readonly loaded: number[] = [];
  readonly table: KeyTable = new KeyTable();
  ignoredColumns: readonly string[] = [];
  /** The name of the file's format, such as "CSV" or "Redis MONITOR". */
  format = "CSV";
  /** The number of commands or rows in the file. One of them may be several operations. */
  recordedCount = 0;
  /** The number of commands or rows that are not replayed, by name, the most frequent first. */
  leftOut: ReadonlyMap<string, number> = new Map();
  /** The number of recorded commands that touch no data, such as PING. They are not `leftOut`. */
  controlCount = 0;
  /** The share of the data commands that is left out. A model's draw has that of its trace. */
  leftOutShare = 0;
  /** The format's reader adds these to `notes`. */
  readonly readerNotes: string[] = [];
  /** The number of operations added so far. */
  length = 0;
  /**
   * The recorded time of each operation in microseconds since the first, in ascending order.
   * Undefined if the file has no usable times; `timeProblem` then says why.
   */
  timesUs: Float64Array | undefined;
  timeProblem: string | undefined = "the file has no timestamps";
  /**
   * For each write, when its record expires on the scale of `timesUs`, after all later changes of
   * its TTL; 0 if it never does. A later write or delete of the key may come first. Undefined if
   * nothing expires, or without `timesUs`.
   */
  expiresUs: Float64Array | undefined;
  missCount = 0;
  /**
   * The number of gets that hit a key after it was deleted, which means that a write is missing
   * from the trace.
   */
  private hitsAfterDeleteCount = 0;
  largestValue: LargestSize = NONE;
  longestKey: LargestSize = NONE;
  private readonly sizeIndexes = new Map([[UNKNOWN, UNKNOWN_SIZE_INDEX]]);
  private states = new Uint8Array(512);

  /** Ends the trace. Throws WORKLOAD_VALUE if it is empty. */
  finish(): this {
    const { length } = this;
    if (length === 0) {
      const problem = ["the file contains no operations", ...this.describeLeftOut()];
      const message = [...problem, ...this.readerNotes].join("; ");
      throw new WorkloadError("WORKLOAD_VALUE", `trace: ${message}`);
    }
    this.leftOutShare ||= this.leftOutCount / (this.recordedCount - this.controlCount || 1);
    this.kinds = trimArray(this.kinds, length);
    this.keys = trimArray(this.keys, length);
    this.amounts = trimArray(this.amounts, length);
    this.redirected = trimArray(this.redirected, length);
    this.firstSizes = trimArray(this.firstSizes, this.table.count);
    this.keySizes = trimArray(this.keySizes, this.table.count);
    const { redirected, states, keys } = this;
    for (let i = 0; i < length; i++) {
      if (redirected[i] === 1 && states[keys[i]!] === KeyState.unused) redirected[i] = 0;
    }
    return this;
  }

  /**
   * Returns a copy of a finished trace with further operations, and without times.
   *
   * @param describe returns each of the `count` insertions, in the order of their positions
   */
  withInserted(count: number, note: string, describe: (i: number) => Insertion): OperationTrace {
    const length = this.length + count;
    const kinds = new Uint8Array(length);
    const keys = new Uint32Array(length);
    const amounts = new Uint32Array(length);
    const redirected = new Uint8Array(length);
    let position = 0;
    const copyUntil = (end: number, shift: number): void => {
      for (; position < end; position++) {
        kinds[position + shift] = this.kinds[position]!;
        keys[position + shift] = this.keys[position]!;
        amounts[position + shift] = this.amounts[position]!;
        redirected[position + shift] = this.redirected[position]!;
      }
    };
    for (let i = 0; i < count; i++) {
      const { before, kind, key, amount } = describe(i);
      copyUntil(before, i);
      kinds[before + i] = kind;
      keys[before + i] = key;
      amounts[before + i] = amount;
    }
    copyUntil(this.length, count);
    const operations = { kinds, keys, amounts, redirected, length };
    const untimed = { timesUs: undefined, expiresUs: undefined, timeProblem: "it was extended" };
    const readerNotes = [...this.readerNotes, note];
    return Object.assign(Object.create(this), operations, untimed, { readerNotes });
  }

  /** Notes on how the file was interpreted, where that might surprise the user. */
  get notes(): string[] {
    const { ignoredColumns, missCount, hitsAfterDeleteCount: lostHits } = this;
    const lost =
      "gets with a size are replayed as misses if their key was deleted and not written again";
    const ignored = `ignored columns: ${ignoredColumns.join(", ")}`;
    const misses = `gets of size 0 are replayed as misses (${missCount} of them)`;
    return [
      ...this.describeLeftOut(),
      ...this.readerNotes,
      ...(ignoredColumns.length === 0 ? [] : [ignored]),
      ...(missCount === 0 || this.format === MODEL_TRACE_FORMAT
        ? []
        : [`${misses}; leave the size empty for a hit of unknown size`]),
      ...(lostHits === 0 ? [] : [`${lost} (${lostHits} of them)`]),
    ].map((note) => `trace: ${note}`);
  }

  /**
   * Returns the keys to load. Multiple clients drift apart, so a get can overtake the write before
   * it. With multiple clients, every key that the trace writes and then reads is therefore loaded
   * too, as it is if the replay may skip writes.
   */
  listKeysToLoad(clients: number, maySkip = false): readonly number[] {
    if (clients === 1 && !maySkip) return this.loaded;
    const UNUSED = 0;
    const WRITTEN = 1;
    const LOADED = 2;
    const states = new Uint8Array(this.table.count);
    for (const key of this.loaded) states[key] = LOADED;
    const keys = [...this.loaded];
    this.kinds.forEach((kind, i) => {
      const key = this.keys[i]!;
      if (isWrite(kind as OperationKind) && states[key] === UNUSED) states[key] = WRITTEN;
      if (kind !== OperationKind.read || states[key] !== WRITTEN || this.redirected[i] === 1)
        return;
      states[key] = LOADED;
      keys.push(key);
    });
    return keys;
  }

  /** Returns the total size in bytes of the first value of every key that is loaded or written. */
  countValueBytes(unknownSizeBytes: number): number {
    const written = this.firstSizes.reduce(
      (sum, sizeIndex) => sum + Math.max(0, this.sizes[sizeIndex]!),
      0,
    );
    const unknown = this.loaded.filter((key) => this.firstSizes[key] === UNKNOWN_SIZE_INDEX);
    return written + unknown.length * unknownSizeBytes;
  }

  /** Returns the mean size of the values that `countValueBytes` counts, or 0 if there are none. */
  computeMeanValueBytes(unknownSizeBytes: number): number {
    const known = this.firstSizes.reduce((n, index) => n + Number(index !== UNKNOWN_SIZE_INDEX), 0);
    const unknown = this.loaded.filter((key) => this.firstSizes[key] === UNKNOWN_SIZE_INDEX);
    return this.countValueBytes(unknownSizeBytes) / (known + unknown.length || 1);
  }

  /**
   * Appends an operation. Throws WORKLOAD_VALUE above TRACE_OPERATIONS_MAX.
   *
   * @param key a number from `addKey`
   * @param amount the size of the value, or UNKNOWN; for a scan, the number of records
   */
  add(kind: OperationKind, key: number, amount: number, line: number): void {
    const operation = this.length++;
    if (operation === TRACE_OPERATIONS_MAX)
      throw createLimitError(line, `${TRACE_OPERATIONS_MAX} operations`);
    if (operation === this.kinds.length) this.grow(operation);
    this.kinds[operation] = kind;
    this.keys[operation] = key;
    const state = this.states[key];
    if (kind === OperationKind.read && amount === 0 && state !== KeyState.empty) {
      this.redirected[operation] = 1;
      this.missCount++;
      return;
    }
    const isHit = kind === OperationKind.read && amount > 0;
    if (isHit && state === KeyState.deleted) this.hitsAfterDeleteCount++;
    if (kind === OperationKind.scan) {
      this.setAmount(operation, amount);
    } else if (amount !== UNKNOWN) {
      this.setAmount(operation, this.internSize(amount, line));
      this.firstSizes[key] ||= this.amounts[operation]!;
    }
    const isDelete = kind === OperationKind.delete;
    const isUnsized = kind === OperationKind.readModifyWrite && amount === UNKNOWN;
    const showsRecord = isUnsized || (!isWrite(kind) && !(isDelete && amount === UNKNOWN));
    if (state === KeyState.unused && showsRecord) {
      this.loaded.push(key);
      this.states[key] = KeyState.filled;
    }
    if (isWrite(kind)) this.states[key] = amount === 0 ? KeyState.empty : KeyState.filled;
    if (isDelete) this.states[key] = KeyState.deleted;
  }

  /**
   * Registers a key and returns its number. The key is padded to the largest size that any row
   * specifies for it.
   */
  addKey(key: string, paddedBytes: number, line: number): number {
    const bytes = Buffer.from(key);
    return this.addKeyBytes(bytes, 0, bytes.length, paddedBytes, line);
  }

  /** Like `addKey`, for the key from `start` to `end` of `source`. For binary keys, see I4. */
  addKeyBytes(
    source: Uint8Array,
    start: number,
    end: number,
    paddedBytes: number,
    line: number,
  ): number {
    const bytes = start === end ? 0 : Math.max(end - start, paddedBytes);
    if (bytes === 0 || bytes > KEY_BYTES_MAX) {
      throw createMalformedError(
        line,
        `a key must be 1 to ${KEY_BYTES_MAX} bytes long, got ${bytes}`,
      );
    }
    const { table } = this;
    const { count } = table;
    const keyNumber = table.internBytes(source, start, end);
    if (keyNumber < count && bytes === end - start) return keyNumber;
    if (table.totalBytes > TOTAL_KEY_BYTES_MAX) throw createLimitError(line, "2 GiB of keys");
    if (keyNumber >= this.keySizes.length) {
      this.states = ensureIndex(this.states, keyNumber);
      this.firstSizes = ensureIndex(this.firstSizes, keyNumber);
      this.keySizes = ensureIndex(this.keySizes, keyNumber);
    }
    if (bytes > this.keySizes[keyNumber]!) this.keySizes[keyNumber] = bytes;
    if (bytes > this.longestKey.bytes) this.longestKey = { bytes, line };
    return keyNumber;
  }

  private setAmount(operation: number, amount: number): void {
    if (amount > 0xffff && this.amounts instanceof Uint16Array) {
      const wide = new Uint32Array(this.amounts.length);
      wide.set(this.amounts.subarray(0, operation));
      this.amounts = wide;
    }
    this.amounts[operation] = amount;
  }

  private internSize(size: number, line: number): number {
    const known = this.sizeIndexes.get(size);
    if (known !== undefined) return known;
    if (size > this.largestValue.bytes) this.largestValue = { bytes: size, line };
    if (this.sizeIndexes.size === SIZES_MAX)
      throw createLimitError(line, `${SIZES_MAX} distinct sizes`);
    const sizeIndex = this.sizes.push(size) - 1;
    this.sizeIndexes.set(size, sizeIndex);
    return sizeIndex;
  }

  private grow(operation: number): void {
    this.kinds = ensureIndex(this.kinds, operation);
    this.redirected = ensureIndex(this.redirected, operation);
    this.keys = ensureIndex(this.keys, operation);
    this.amounts = ensureIndex(this.amounts, operation);
  }

  private get leftOutCount(): number {
    return [...this.leftOut.values()].reduce((sum, each) => sum + each, 0);
  }

  private describeLeftOut(): string[] {
    const { leftOut, leftOutCount: count } = this;
    if (leftOut.size === 0) return [];
    const recordedCount = this.recordedCount - this.controlCount;
    const names = [...leftOut].slice(0, LISTED_NAMES_MAX).map(([name, n]) => `${name} ${n}`);
    if (leftOut.size > names.length) names.push(`and ${leftOut.size - names.length} more`);
    const share = formatLeftOutPercent(count / recordedCount);
    const counts = `${count} of ${recordedCount}`;
    return [`${share} % of the data commands are left out (${counts}): ${names.join(", ")}`];
  }
}

/** Orders counts for `OperationTrace.leftOut`, and omits those that are 0. */
export function sortCounts(counts: ReadonlyMap<string, number>): Map<string, number> {
  return new Map([...counts].filter(([, count]) => count > 0).sort((a, b) => b[1] - a[1]));
}

export function createMalformedError(line: number, problem: string): WorkloadError {
  return new WorkloadError("WORKLOAD_VALUE", `trace: line ${line}: ${problem}`);
}

/** @param limit a number with its unit */
export function createLimitError(line: number, limit: string): WorkloadError {
  const fix = `truncate it before this line, for example with head -n ${line - 1}`;
  return createMalformedError(line, `the trace exceeds the limit of ${limit}; ${fix}`);
}

/** The note on a last line that was dropped. */
export function describeCutOff(line: number): string {
  return `line ${line} is left out, because the file is cut off in the middle of it`;
}

/** Rounds a positive share as `formatPercent` of the reports does, which state it too. */
export function formatLeftOutPercent(share: number): string {
  const text = (100 * share).toFixed(2).replace(/\.00$/, "");
  return text === "0" ? "<0.01" : text === "100" && share < 1 ? ">99.99" : text;
}
