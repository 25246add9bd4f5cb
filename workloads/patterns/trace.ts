// Replays a trace: reads recorded operations from a CSV file, and issues them in the same order.

import { createCompressiblePool, createSizedViews, DEFAULT_COMPRESSION_RATIO } from "../buffers.ts";
import { type CsvTable, readCsv } from "../csv.ts";
import { checkInteger, WorkloadError } from "../errors.ts";
import { describeUnknownName, quoteInput } from "../nearest.ts";
import { numberProperty, type Properties, PropertyReader } from "../properties.ts";
import { Random } from "../random.ts";
import { type Operation, OperationKind, type Workload, type WorkloadClient } from "../workload.ts";
import { doubleCapacity, KeyTable } from "./key-table.ts";

/**
 * Maps operation names to kinds. It includes the memcached operations in Twitter's traces (gets,
 * replace, cas), and the lease operations in Meta's traces, which CacheLib's own KVReplayGenerator
 * also replays as plain gets and sets.
 */
const KINDS: ReadonlyMap<string, OperationKind> = new Map([
  ["get", OperationKind.read],
  ["read", OperationKind.read],
  ["gets", OperationKind.read],
  ["get_lease", OperationKind.read],
  ["set", OperationKind.update],
  ["put", OperationKind.update],
  ["update", OperationKind.update],
  ["write", OperationKind.update],
  ["replace", OperationKind.update],
  ["cas", OperationKind.update],
  ["set_lease", OperationKind.update],
  ["add", OperationKind.insert],
  ["insert", OperationKind.insert],
  ["delete", OperationKind.delete],
  ["del", OperationKind.delete],
  ["scan", OperationKind.scan],
]);

/**
 * memcached operations that modify a stored value. They cannot be replayed, because traces do not
 * record the resulting size.
 */
const IN_PLACE_UPDATES: ReadonlySet<string> = new Set(["append", "prepend", "incr", "decr"]);

/** The README of twitter/cache-trace describes these columns; its files have no header. */
const TWITTER_HEADER = [
  "timestamp",
  "key",
  "key_size",
  "value_size",
  "client_id",
  "operation",
  "ttl",
];
/** The order that CacheLib's KVReplayGenerator assumes for Meta's traces without a header. */
const META_HEADER = ["key", "op", "size", "op_count", "key_size", "ttl"];

function recognizeHeader(cells: readonly string[]): readonly string[] | undefined {
  const hasColumns = (operation: number, numbers: readonly number[]) => {
    const name = cells[operation]?.toLowerCase() ?? "";
    return (
      (KINDS.has(name) || IN_PLACE_UPDATES.has(name)) &&
      numbers.every((i) => /^\d+$/.test(cells[i] ?? ""))
    );
  };
  if (cells.length === TWITTER_HEADER.length && hasColumns(5, [0, 2, 3])) return TWITTER_HEADER;
  const isMeta = cells.length <= META_HEADER.length && hasColumns(1, [2, 3, 4]);
  return isMeta ? META_HEADER.slice(0, cells.length) : undefined;
}

const TABLE: CsvTable = {
  columns: ["operation", "key", "size"],
  aliases: {
    operation: ["op", "method", "command", "cmd", "verb", "action", "request", "type"],
    key_size: ["key_bytes", "key_length", "key_len"],
    key: ["anonymized key", "obj_id", "object_id"],
    size: [
      "value_size",
      "value_bytes",
      "value_length",
      "value_len",
      "obj_size",
      "object_size",
      "bytes",
    ],
  },
  optional: ["op_count", "key_size"],
  isFirstRow: ([name]) => KINDS.has(name!.toLowerCase()),
  recognizeHeader,
  createError: createMalformedError,
};

/**
 * The maximum number of operations in a trace. All operations and their keys are held in memory.
 */
const TRACE_OPERATIONS_MAX = 20_000_000;
const KEY_BYTES_MAX = 65_534;
const VALUE_BYTES_MAX = 2 ** 30;
/** The maximum number of distinct sizes, which is the capacity of a Map. */
const SIZES_MAX = 2 ** 24;

/** Index of the unknown size in `OperationTrace.sizes`. */
const UNKNOWN_SIZE_INDEX = 0;
const UNKNOWN = -1;

/** The largest size found so far, and the line on which it occurs; both are 0 if there is none. */
interface LargestSize {
  readonly bytes: number;
  readonly line: number;
}

const NONE: LargestSize = { bytes: 0, line: 0 };

/** The state of a key according to the rows read so far. Misses do not change it. */
const KeyState = { unused: 0, filled: 1, empty: 2, deleted: 3 } as const;

/**
 * A recorded sequence of operations, read from a table (csv.ts) with these columns:
 *
 *   operation   one of KINDS
 *   key         1 to 65,534 bytes
 *   size        bytes of the value; for a scan, the number of records. It may be empty for a get or
 *               a delete. A get of size 0 is a miss, as in Meta's and Twitter's traces, unless the
 *               trace has written an empty value before.
 *   op_count    optional: how often the operation was repeated
 *   key_size    optional: bytes of the key before it was anonymized
 *
 *  I1. An operation is stored as four numbers, which takes less memory than the file.
 *  I2. A key is loaded, with its first known size, if the trace shows that it exists before it is
 *      written: by a hit, a scan from it, or a delete with a size.
 *  I3. A miss never finds a record. A cache evicts keys and a store does not, and a trace may be
 *      replayed again on the same store. So if a key is ever stored, a miss on it is redirected to
 *      a "twin": a similar key that is never written.
 */
export class OperationTrace {
  /** The kind of each operation. `keys` holds the number of its key in `table`. */
  kinds = new Uint8Array(512);
  keys = new Uint32Array(512);
  /**
   * Number of records of a scan; for other operations, the index of the value's size in `sizes`.
   */
  amounts = new Uint32Array(512);
  /** 1 for a miss that must read the absent twin of its key (I3), otherwise 0. */
  redirected = new Uint8Array(512);
  /** All distinct sizes. The first entry is -1, for an unknown size. */
  readonly sizes: number[] = [UNKNOWN];
  /** Index in `sizes` of the size that each key is loaded with, by key number. */
  readonly firstSizes: number[] = [];
  /** The length of each key in bytes, including padding, by key number. */
  readonly keySizes: number[] = [];
  /** The keys that exist before the trace starts (I2); see also `listKeysToLoad`. */
  readonly loaded: number[] = [];
  readonly table: KeyTable = new KeyTable();
  readonly ignoredColumns: readonly string[];
  missCount = 0;
  /**
   * The number of gets that hit a key after it was deleted, which means that a write is missing
   * from the trace.
   */
  private hitsAfterDeleteCount = 0;
  largestValue: LargestSize = NONE;
  longestKey: LargestSize = NONE;
  private readonly sizeIndexes = new Map([[UNKNOWN, UNKNOWN_SIZE_INDEX]]);
  private readonly states: number[] = [];

  /**
   * @param text UTF-8, without a byte-order mark
   * @throws WORKLOAD_VALUE with the number of the first invalid line
   */
  constructor(text: Uint8Array) {
    rejectRedisMonitor(text);
    let operations = 0;
    const read = readCsv(text, TABLE, ([name, key, size, opCount, keySize], line) => {
      const end = operations + parseOpCount(opCount, line);
      if (end > TRACE_OPERATIONS_MAX) {
        throw createMalformedError(
          line,
          `the trace exceeds the limit of ${TRACE_OPERATIONS_MAX} ` +
            "operations; truncate it before this line",
        );
      }
      const kind = parseKind(name!, line);
      const amount = parseAmount(kind, size!, line);
      const keyNumber = this.addKey(key!, parseKeySize(keySize!, line), line);
      while (operations < end) this.add(operations++, kind, keyNumber, amount, line);
    });
    if (operations === 0)
      throw new WorkloadError("WORKLOAD_VALUE", "trace: the file contains no operations");
    this.ignoredColumns = read!.ignoredColumns;
    this.kinds = this.kinds.slice(0, operations);
    this.keys = this.keys.slice(0, operations);
    this.amounts = this.amounts.slice(0, operations);
    this.redirected = this.redirected.subarray(0, operations).map((isMiss, i) => {
      return this.states[this.keys[i]!] === KeyState.unused ? 0 : isMiss;
    });
  }

  /** Notes on how the file was interpreted, where that might surprise the user. */
  get notes(): string[] {
    const { ignoredColumns, missCount, hitsAfterDeleteCount: lostHits } = this;
    const lost =
      "gets with a size are replayed as misses if their key was deleted and not written again";
    const ignored = `ignored columns: ${ignoredColumns.join(", ")}`;
    const misses = `gets of size 0 are replayed as misses (${missCount} of them)`;
    return [
      ...(ignoredColumns.length === 0 ? [] : [ignored]),
      ...(missCount === 0 ? [] : [`${misses}; leave the size empty for a hit of unknown size`]),
      ...(lostHits === 0 ? [] : [`${lost} (${lostHits} of them)`]),
    ].map((note) => `trace: ${note}`);
  }

  /**
   * Returns the keys to load. Multiple clients drift apart, so a get can overtake the write before
   * it. With multiple clients, every key that the trace writes and then reads is therefore loaded
   * too.
   */
  listKeysToLoad(clients: number): readonly number[] {
    if (clients === 1) return this.loaded;
    const [UNUSED, WRITTEN, LOADED] = [0, 1, 2];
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

  private add(
    operation: number,
    kind: OperationKind,
    key: number,
    amount: number,
    line: number,
  ): void {
    if (operation === this.kinds.length) this.grow();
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
      this.amounts[operation] = amount;
    } else {
      this.amounts[operation] = this.internSize(amount, line);
      this.firstSizes[key] ||= this.amounts[operation];
    }
    const isDelete = kind === OperationKind.delete;
    if (state === KeyState.unused && !isWrite(kind) && !(isDelete && amount === UNKNOWN)) {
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
  private addKey(key: string, paddedBytes: number, line: number): number {
    const ownBytes = Buffer.byteLength(key);
    const bytes = ownBytes === 0 ? 0 : Math.max(ownBytes, paddedBytes);
    if (bytes === 0 || bytes > KEY_BYTES_MAX) {
      throw createMalformedError(
        line,
        `a key must be 1 to ${KEY_BYTES_MAX} bytes long, got ${bytes}`,
      );
    }
    const keyNumber = this.table.intern(key);
    if (keyNumber === this.states.length) {
      this.states.push(KeyState.unused);
      this.firstSizes.push(UNKNOWN_SIZE_INDEX);
    }
    this.keySizes[keyNumber] = Math.max(bytes, this.keySizes[keyNumber] ?? 0);
    if (bytes > this.longestKey.bytes) this.longestKey = { bytes, line };
    return keyNumber;
  }

  private internSize(size: number, line: number): number {
    const known = this.sizeIndexes.get(size);
    if (known !== undefined) return known;
    if (size > this.largestValue.bytes) this.largestValue = { bytes: size, line };
    if (this.sizeIndexes.size === SIZES_MAX) {
      throw createMalformedError(
        line,
        `the trace exceeds the limit of ${SIZES_MAX} distinct sizes; truncate it before this line`,
      );
    }
    const sizeIndex = this.sizes.push(size) - 1;
    this.sizeIndexes.set(size, sizeIndex);
    return sizeIndex;
  }

  private grow(): void {
    this.kinds = doubleByteCapacity(this.kinds);
    this.redirected = doubleByteCapacity(this.redirected);
    this.keys = doubleCapacity(this.keys);
    this.amounts = doubleCapacity(this.amounts);
  }
}

function doubleByteCapacity(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const copy = new Uint8Array(2 * bytes.length);
  copy.set(bytes);
  return copy;
}

function isWrite(kind: OperationKind): boolean {
  return kind === OperationKind.update || kind === OperationKind.insert;
}

/** A line of MONITOR: `1700000000.100001 [0 127.0.0.1:50001] "GET" "user:1"`. */
const MONITOR_LINE = /^\+?\d+\.\d+ \[\d+ \S+\] "/m;
const MONITOR_SEARCH_BYTES = 4096;

function rejectRedisMonitor(text: Uint8Array): void {
  if (!MONITOR_LINE.test(new TextDecoder().decode(text.subarray(0, MONITOR_SEARCH_BYTES)))) return;
  const cause = "this is the output of Redis MONITOR, which cannot be replayed";
  const fix = 'convert its GET, SET and DEL commands to CSV with the columns "operation,key,size"';
  throw new WorkloadError("WORKLOAD_VALUE", `trace: ${cause}; ${fix}`);
}

/** Returns 0 for an empty cell. */
function parseKeySize(text: string, line: number): number {
  if (/^(\d+(\.0)?)?$/.test(text)) return Number(text);
  throw createMalformedError(line, `key_size must be a number of bytes, got ${quoteInput(text)}`);
}

function parseKind(name: string, line: number): OperationKind {
  const kind = KINDS.get(name.toLowerCase());
  if (kind !== undefined) return kind;
  if (IN_PLACE_UPDATES.has(name.toLowerCase())) {
    const reason = `cannot replay ${name}, because the size of the resulting value is missing`;
    throw createMalformedError(
      line,
      `${reason}; replace it with a set of that size, or remove such rows`,
    );
  }
  throw createMalformedError(line, describeUnknownName("operation", name, [...KINDS.keys()]));
}

function parseOpCount(text: string | undefined, line: number): number {
  if (text === undefined || text === "") return 1;
  if (/^[1-9]\d{0,14}(\.0)?$/.test(text)) return Number(text);
  throw createMalformedError(line, `op_count must be a positive integer, got ${quoteInput(text)}`);
}

function parseAmount(kind: OperationKind, text: string, line: number): number {
  const isScan = kind === OperationKind.scan;
  if (!isScan && !isWrite(kind) && text === "") return UNKNOWN;
  // Traces record size 0 for a delete because it carries no value, so 0 does not show whether the
  // key existed.
  if (kind === OperationKind.delete && /^0+(\.0)?$/.test(text)) return UNKNOWN;
  // Many programs treat a column with gaps as floating-point numbers and write 100.0.
  const amount = /^\d+(\.0)?$/.test(text) ? Number(text) : Number.NaN;
  if (amount >= (isScan ? 1 : 0) && amount <= VALUE_BYTES_MAX) return amount;
  const expected = isScan
    ? "a record count of at least 1"
    : `a size in bytes from 0 to ${VALUE_BYTES_MAX}`;
  throw createMalformedError(line, `expected ${expected}, got ${quoteInput(text)}`);
}

function createMalformedError(line: number, problem: string): WorkloadError {
  return new WorkloadError("WORKLOAD_VALUE", `trace: line ${line}: ${problem}`);
}

export const TRACE = {
  name: "trace",
  description: "recorded operations from a file",
} as const;

/**
 * The minimum number of prepared values, in total and per size, so that consecutive writes have
 * different values.
 */
const VALUES_MIN = 16_384;
const VARIANTS_MIN = 4;
const EMPTY_VALUE = new Uint8Array(0);

interface TraceWorkloadOptions {
  readonly trace: OperationTrace | undefined;
  /** The number of operations in the run phase, capped at the length of the trace; 0 means all. */
  readonly operations: number;
  /** Size of loaded values whose size is missing in the trace. */
  readonly valueBytes: number;
  readonly seed: number;
  /** Number of clients in the run phase; the default is 1. */
  readonly clients?: number;
}

/**
 * Replays the operations of a trace in order. Their timing comes from the load model, not the
 * trace.
 *
 *  1. The load phase inserts the keys that the trace expects to exist.
 *  2. Client i of n issues the operations i, i + n, ...: one client keeps the order of the trace;
 *     several may drift apart. After the last operation it starts over.
 *
 * For traces that include these columns, see Yang, Yue and Rashmi, "A large scale analysis of
 * hundreds of in-memory cache clusters at Twitter", OSDI 2020.
 */
export class TraceWorkload implements Workload {
  readonly name = TRACE.name;
  readonly recordCount: number;
  readonly operationCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly dataSet = TRACE.name;
  readonly recordBytesMax: number;
  readonly fieldCount = 1;
  /** This workload does not verify the values that it reads. */
  readonly check = undefined;
  readonly trace: OperationTrace;
  private readonly loaded: readonly number[];
  private readonly makeValues: () => Uint8Array[];
  /** Created with the first client. */
  private cachedValues: readonly Uint8Array[] | undefined;

  /** Notes on how the trace was interpreted, and on whether only part of it is replayed. */
  get notes(): string[] {
    const { length } = this.trace.kinds;
    const part = `only the first ${this.operationCount} of its ${length} operations are replayed`;
    const isTruncated = this.operationCount < length;
    return [...this.trace.notes, ...(isTruncated ? [`trace: ${part}; raise --operations`] : [])];
  }

  /** Throws WORKLOAD_VALUE if there is no trace, or if a number is out of range. */
  constructor(options: TraceWorkloadOptions, given: Properties) {
    const { trace, operations, valueBytes, seed, clients = 1 } = options;
    if (trace === undefined)
      throw new WorkloadError("WORKLOAD_VALUE", "trace: no trace file was specified");
    checkInteger("operations", operations, 0, Number.MAX_SAFE_INTEGER);
    checkInteger("value size", valueBytes, 0, 2 ** 30);
    checkInteger("seed", seed, 0, Number.MAX_SAFE_INTEGER);
    const reader = new PropertyReader(given, {
      compressionratio: numberProperty(String(DEFAULT_COMPRESSION_RATIO), 0, 1),
    });
    const length = trace.kinds.length;
    this.trace = trace;
    this.loaded = trace.listKeysToLoad(clients);
    this.recordCount = this.loaded.length;
    this.operationCount = operations === 0 ? length : Math.min(operations, length);
    this.properties = reader.getEffectiveValues();
    this.seed = seed;
    this.kinds = Object.values(OperationKind).filter((kind) => trace.kinds.includes(kind));
    const isUnknown = trace.loaded.some((key) => trace.firstSizes[key] === UNKNOWN_SIZE_INDEX);
    const sizes = [isUnknown ? valueBytes : 0, ...trace.sizes.slice(UNKNOWN_SIZE_INDEX + 1)];
    this.recordBytesMax = sizes.reduce((largest, size) => Math.max(largest, size), 0);
    this.makeValues = () => {
      const random = new Random(seed).split("values");
      const ratio = reader.number("compressionratio");
      const pool = createCompressiblePool(random, ratio, 2 * this.recordBytesMax);
      const variants = Math.max(VARIANTS_MIN, Math.ceil(VALUES_MIN / sizes.length));
      const lengths = Array.from({ length: variants }, () => sizes).flat();
      return createSizedViews(random, pool, Float64Array.from(lengths));
    };
  }

  private get values(): readonly Uint8Array[] {
    this.cachedValues ??= this.makeValues();
    return this.cachedValues;
  }

  loadCount(index: number, count: number): number {
    return Math.max(0, Math.ceil((this.recordCount - index) / count));
  }

  loadClient(index: number, count: number): WorkloadClient {
    const { firstSizes } = this.trace;
    let record = index - count;
    return new TraceClient(this.trace, this.values, (operation) => {
      record += count;
      const keyNumber = this.loaded[record]!;
      operation.kind = OperationKind.insert;
      operation.keyNumber = keyNumber;
      return firstSizes[keyNumber]!;
    });
  }

  runClient(index: number, count: number): WorkloadClient {
    const { kinds, keys, amounts, redirected, table } = this.trace;
    let position = index % kinds.length;
    return new TraceClient(this.trace, this.values, (operation) => {
      const amount = amounts[position]!;
      operation.kind = kinds[position] as OperationKind;
      // A twin (I3) has its own key number; otherwise the stale-read check would expect the
      // original key's value.
      operation.keyNumber = keys[position]! + redirected[position]! * table.count;
      position = (position + count) % kinds.length;
      return amount;
    });
  }

  /** Does nothing: the operations do not depend on acknowledgements. */
  acknowledge(): void {}

  /** Returns `value`, since a record has a single field. */
  mergeField(_record: Uint8Array, _field: number, value: Uint8Array): Uint8Array {
    return value;
  }
}

/** Sets kind and key number; returns the length of a scan, or the index of a value's size. */
type Step = (operation: Operation) => number;

class TraceClient implements WorkloadClient {
  private readonly trace: OperationTrace;
  private readonly values: readonly Uint8Array[];
  private readonly step: Step;
  private readonly key: Uint8Array;
  private readonly keyViews: (Uint8Array | undefined)[] = [];
  private variantOffset = 0;

  constructor(trace: OperationTrace, values: readonly Uint8Array[], step: Step) {
    this.trace = trace;
    this.values = values;
    this.step = step;
    this.key = new Uint8Array(trace.longestKey.bytes);
  }

  next(operation: Operation): void {
    const amount = this.step(operation);
    const { table, keySizes } = this.trace;
    const isTwin = operation.keyNumber >= table.count;
    const keyNumber = isTwin ? operation.keyNumber - table.count : operation.keyNumber;
    const length = keySizes[keyNumber]!;
    // Pad with NUL bytes, which no input file contains. Padding with "0", as CacheLib does, would
    // make the keys 1 and 10 equal.
    for (let i = table.copy(keyNumber, this.key); i < length; i++) this.key[i] = 0;
    // Flipping the top bit makes the twin invalid UTF-8, so it cannot be a key of the trace. It
    // still sorts near the original key.
    if (isTwin) this.key[length - 1]! ^= 0x80;
    this.keyViews[length] ??= this.key.subarray(0, length);
    operation.key = this.keyViews[length];
    operation.field = -1;
    operation.scanLength = operation.kind === OperationKind.scan ? amount : 0;
    operation.value = EMPTY_VALUE;
    if (!isWrite(operation.kind)) return;
    operation.value = this.values[this.variantOffset + amount]!;
    this.variantOffset = (this.variantOffset + this.trace.sizes.length) % this.values.length;
  }
}
