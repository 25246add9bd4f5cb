// The benchmarks of RocksDB's db_bench (benchmarks.ts) as workloads.
//
// Keys have 16 bytes by default. The values (values.ts) are dealt to the clients round-robin, so
// that neighbouring keys differ for any number of clients.
// Random keys are drawn with replacement from 0 .. keys - 1, so `fillrandom` leaves about 63 % of
// the numbers in the store, and `readrandom` after it misses the rest, as in db_bench.
//
// The benchmark decides the order of the writes, whatever the shape of the keys.

import {
  type AccessOptions,
  applyAccess,
  createSettingError,
  planAccess,
  type RepeatingClient,
  refusePrefixes,
} from "../access.ts";
import { DEFAULT_COMPRESSION_RATIO } from "../buffers.ts";
import { checkInteger, WorkloadError } from "../errors.ts";
import { Permutation } from "../generators/scatter.ts";
import { computePaddingShare, KeyBuffer, type KeyShape } from "../keys.ts";
import { Random } from "../random.ts";
import {
  type Access,
  countDealt,
  EMPTY_VALUE,
  isWrite,
  type Operation,
  OperationKind,
  PlainWorkload,
  type Workload,
  type WorkloadClient,
} from "../workload.ts";
import { type DbBenchmark, findDbBenchmark, getDefaultCallSizes } from "./benchmarks.ts";
import {
  drawMixgraphKind,
  drawMixgraphScanLength,
  drawMixgraphValueBytes,
  MIXGRAPH_VALUE_DISTRIBUTION,
  MIXGRAPH_WEIGHTS,
  MixgraphKeys,
} from "./mixgraph.ts";
import { getCachedValues, type ValueSettings, type Values } from "./values.ts";

export interface DbBenchOptions extends AccessOptions {
  /** One of DB_BENCHMARK_NAMES. */
  readonly benchmark: string;
  /**
   * The size of the key range, 1 to 2^52. A benchmark with a `divisor` uses only the first records
   * / divisor keys.
   */
  readonly records: number;
  /** Number of operations over all clients; for a scan, the maximum number of records to read. */
  readonly operations: number;
  readonly seed: number;
  /** Size of values; the default is 100. Mixgraph draws the sizes of its own puts. */
  readonly valueBytes?: number;
  /** Size of keys, at least 8; the default is 16. */
  readonly keyBytes?: number;
  /** In every shape, keys sort like their numbers. Default: `padded`. */
  readonly keyShape?: KeyShape | undefined;
  /** Approximate ratio to which values compress, 0 to 1; the default is 0.5. */
  readonly compressionRatio?: number;
  /** Whether the load phase inserts only as many records as `fillrandom` leaves. Default: false. */
  readonly isSparse?: boolean;
  /** Whether a sequential benchmark begins after its last key, with new keys. Default: false. */
  readonly isContinued?: boolean;
}

export class DbBenchWorkload extends PlainWorkload implements Workload {
  readonly name: string;
  readonly benchmark: DbBenchmark;
  readonly recordCount: number;
  readonly operationCount: number;
  /** The run phase uses the key numbers 0 .. keyCount - 1. */
  readonly keyCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly access: Access | undefined;
  readonly dataSet: string;
  readonly recordBytesMax: number;
  readonly paddingShare: number;
  private readonly loadedCount: number;
  private readonly firstKey: number;
  private readonly random: Random;
  readonly keyBytes: number;
  readonly keyShape: KeyShape;
  private readonly valueSettings: ValueSettings;
  private mixgraph: Mixgraph | undefined;

  /** Throws WORKLOAD_UNKNOWN for the benchmark, WORKLOAD_VALUE for numbers out of range. */
  constructor(options: DbBenchOptions) {
    super();
    const { records, operations, seed } = options;
    this.benchmark = findDbBenchmark(options.benchmark);
    const { valueBytes, keyBytes, compressionRatio } = checkDbBench(options);
    this.name = this.benchmark.name;
    this.recordCount = records;
    this.loadedCount = Math.ceil(records * (options.isSparse ? 1 - 1 / Math.E : 1));
    this.operationCount = operations;
    this.keyCount = Math.max(1, Math.floor(records / this.benchmark.divisor));
    this.firstKey = options.isContinued ? this.keyCount : 0;
    this.seed = seed;
    this.keyBytes = keyBytes;
    this.keyShape = options.keyShape ?? "padded";
    this.paddingShare = computePaddingShare(keyBytes, valueBytes);
    const shapeSuffix = this.keyShape === "padded" ? "" : ` ${this.keyShape}`;
    this.dataSet = `db_bench ${records} ${keyBytes} ${valueBytes}${shapeSuffix}`;
    this.properties = {
      benchmark: this.benchmark.name,
      num: String(records),
      operations: String(operations),
      key_size: String(keyBytes),
      value_size: String(valueBytes),
      compression_ratio: String(compressionRatio),
      seed: String(seed),
    };
    this.random = new Random(seed);
    this.valueSettings = { seed, compressionRatio, valueBytes };
    const { kind, order } = this.benchmark;
    const isMixgraph = order === "mixgraph";
    const weights = isMixgraph ? MIXGRAPH_WEIGHTS : [{ value: kind, weight: 1 }];
    this.kinds = weights.map(({ value }) => value);
    const accessOptions = { ...getDefaultCallSizes(this.name), ...options };
    const hasCalls = this.benchmark.shape !== "compaction";
    this.access = hasCalls ? planAccess(this.name, accessOptions, weights) : undefined;
    checkAccess(this.benchmark, this.access);
    this.recordBytesMax = isMixgraph
      ? Math.max(valueBytes, MIXGRAPH_VALUE_DISTRIBUTION.max)
      : valueBytes;
  }

  /** Call only for a client that writes, because the first call takes tens of milliseconds. */
  private prepareValues(phase: "load" | "run"): Values {
    const { recordCount: records, operationCount: operations } = this;
    const values = getCachedValues(this.valueSettings, phase);
    // Prepare twice as many values to cover the warm-up. For a time-limited run, the count is
    // unknown, so prepare all of them.
    values.prepare(operations === 0 ? values.count : 2 * Math.max(records, operations));
    return values;
  }

  loadCount(index: number, count: number): number {
    return countDealt(this.loadedCount, index, count);
  }

  /** Inserts every record once. Only rising keys come in order, which some stores load faster. */
  loadClient(index: number, count: number): WorkloadClient {
    const permutation = this.keyShape === "rising" ? undefined : new Permutation(this.recordCount);
    const values = this.prepareValues("load");
    const createKey = () => this.createKey(0);
    const load = { kind: OperationKind.insert, createKey, values, index, count };
    return new DbBenchClient(load, (position) => {
      const record = position % this.recordCount;
      return permutation === undefined ? record : permutation.at(record);
    });
  }

  runClient(index: number, count: number): WorkloadClient {
    const random = this.random.split("run").split(index);
    const client = this.createRunClient(random, index, count);
    return applyAccess(client, this.access, () => random.split("misses"));
  }

  private createRunClient(random: Random, index: number, count: number): RepeatingClient {
    const { kind, shape, order, reverse, extraKeyBytes } = this.benchmark;
    const createKey = () => this.createKey(extraKeyBytes);
    if (order === "mixgraph") {
      // Its puts are small, however large the loaded values are.
      const pool = this.prepareValues("load").getFilledPool();
      this.mixgraph ??= {
        keys: new MixgraphKeys(this.recordCount, this.random.split("ranges")),
        values: createValuesBySize(pool, MIXGRAPH_VALUE_DISTRIBUTION.max, MIXGRAPH_VARIANTS),
      };
      return new MixgraphClient(this.mixgraph, createKey(), random, index);
    }
    const scanLength = shape === "scan" ? this.operationCount : 1;
    const values = isWrite(kind) ? this.prepareValues("run") : undefined;
    const calls = { size: this.access?.keysPerCall ?? 1, keys: this.operationCount };
    const run = { kind, createKey, values, scanLength, index, count, calls };
    const keys = this.keyCount;
    if (shape === "scan") return new DbBenchClient(run, () => (reverse ? keys - 1 : 0));
    if (order === "sequential") {
      const isInStep = values !== undefined && keys % values.count === 0;
      const options = { ...run, ...(isInStep && { skipsValueAfter: keys }) };
      return new DbBenchClient(options, (position) => this.firstKey + (position % keys));
    }
    return new DbBenchClient(run, () => random.nextBelow(keys));
  }

  private createKey(extraBytes: number): DbBenchKey {
    const buffer = new KeyBuffer(this.keyBytes + extraBytes, this.keyShape);
    if (this.keyShape !== "random") return buffer;
    // A continued fill uses the numbers up to twice the count.
    const bits = Math.ceil(Math.log2(2 * this.recordCount));
    return { bytes: buffer.bytes, set: (keyNumber) => buffer.setSpread(keyNumber, bits) };
  }
}

type DbBenchKey = Pick<KeyBuffer, "bytes" | "set">;

function checkAccess({ name, shape, extraKeyBytes }: DbBenchmark, access: Access | undefined) {
  refusePrefixes(name, access);
  if (shape === "scan" && access?.scanMode?.reverse) {
    const fix = "use readreverse, and remove reverse from the scan mode";
    throw createSettingError("scanMode", `${name} has its own direction; ${fix}`);
  }
  if (extraKeyBytes > 0 && (access?.misses ?? 0) > 0) {
    const fix = "use readrandom, or remove misses";
    throw createSettingError("misses", `all reads of ${name} miss; ${fix}`);
  }
}

/** Validates the numbers, and returns the optional ones with their defaults applied. */
function checkDbBench(options: DbBenchOptions) {
  const { valueBytes = 100, keyBytes = 16, compressionRatio = DEFAULT_COMPRESSION_RATIO } = options;
  checkInteger("records", options.records, 1, 2 ** 52);
  checkInteger("operations", options.operations, 0, Number.MAX_SAFE_INTEGER);
  checkInteger("seed", options.seed, 0, Number.MAX_SAFE_INTEGER);
  checkInteger("value size", valueBytes, 0, 2 ** 30);
  checkInteger("key size", keyBytes, 8, 65_534);
  if (!(compressionRatio >= 0 && compressionRatio <= 1)) {
    throw new WorkloadError(
      "WORKLOAD_VALUE",
      `the compression ratio must be from 0 to 1, got ${compressionRatio}`,
    );
  }
  return { valueBytes, keyBytes, compressionRatio };
}

/** A buffer for each key saves a copy, but takes nearly a kilobyte. This is for all clients. */
const KEPT_KEYS_MAX = 4096;

interface DbBenchClientOptions {
  readonly kind: OperationKind;
  readonly createKey: () => DbBenchKey;
  /** The values to write; undefined if the client does not write. */
  readonly values: Values | undefined;
  /** The client is number `index` of `count`. */
  readonly index: number;
  readonly count: number;
  /** The number of records per scan. Default: 1. */
  readonly scanLength?: number;
  /** The keys in one call, and in those of all clients, or 0 if unlimited. Default: single keys. */
  readonly calls?: { readonly size: number; readonly keys: number };
  /**
   * One value is skipped after every so many keys. Otherwise keys and values that wrap around
   * together would give each key the value that it already has. Default: none is skipped.
   */
  readonly skipsValueAfter?: number;
}

/**
 * A client of the db_bench workloads, with one kind of operation and keys from a function.
 *
 * I1. Operations are views of this client's key and of prepared values, so none allocates.
 */
class DbBenchClient implements RepeatingClient {
  readonly keepsKeys: boolean;
  private readonly kind: OperationKind;
  private readonly scanLength: number;
  private readonly values: Values | undefined;
  private readonly chooseKeyNumber: (position: number) => number;
  /** A buffer for each key of a call, if it keeps them. */
  private readonly keys: DbBenchKey[];
  private readonly stride: number;
  private readonly keyCount: number;
  private readonly skipsValueAfter: number | undefined;
  /** The calls of the clients take turns in one sequence of keys. These are positions in it. */
  private nextCallPosition: number;
  private position = 0;
  private keyIndex = 0;

  constructor(options: DbBenchClientOptions, chooseKeyNumber: (position: number) => number) {
    const { size, keys } = options.calls ?? { size: 1, keys: 0 };
    this.kind = options.kind;
    this.scanLength = options.kind === OperationKind.scan ? (options.scanLength ?? 1) : 0;
    this.values = options.values;
    this.stride = size * options.count;
    this.keyCount = keys;
    this.skipsValueAfter = options.skipsValueAfter;
    this.nextCallPosition = size * options.index;
    this.chooseKeyNumber = chooseKeyNumber;
    // The keys of a multi-get are copied in any case.
    this.keepsKeys = options.kind !== OperationKind.read && this.stride <= KEPT_KEYS_MAX;
    this.keys = Array.from({ length: this.keepsKeys ? size : 1 }, options.createKey);
  }

  next(operation: Operation): void {
    this.position = this.nextCallPosition;
    this.nextCallPosition += this.stride;
    this.keyIndex = 0;
    this.fill(operation, this.keys[0]!);
  }

  repeat(operation: Operation): boolean {
    // The last batch of a fill has only the remaining keys.
    if (++this.position === this.keyCount && this.kind !== OperationKind.read) return false;
    this.fill(operation, this.keys[this.keepsKeys ? ++this.keyIndex : 0]!);
    return true;
  }

  private fill(operation: Operation, key: DbBenchKey): void {
    const keyNumber = this.chooseKeyNumber(this.position);
    key.set(keyNumber);
    operation.kind = this.kind;
    operation.keyNumber = keyNumber;
    operation.key = key.bytes;
    operation.field = -1;
    operation.scanLength = this.scanLength;
    operation.value = this.chooseValue();
  }

  private chooseValue(): Uint8Array {
    const { values, position, skipsValueAfter } = this;
    if (values === undefined) return EMPTY_VALUE;
    const skipped = skipsValueAfter === undefined ? 0 : Math.floor(position / skipsValueAfter);
    return values.get(position + skipped);
  }
}

/**
 * The number of distinct values of each size. Clients rotate through them, so that overwriting a
 * key changes its bytes.
 */
const MIXGRAPH_VARIANTS = 16;

/** State shared by the clients of mixgraph. */
interface Mixgraph {
  readonly keys: MixgraphKeys;
  readonly values: ValuesBySize;
}

/** Prepared values, indexed by size and then by variant. */
type ValuesBySize = readonly (readonly Uint8Array[])[];

/** Creates `variantCount` views for every size from 0 to `largest`, spread over the pool. */
function createValuesBySize(pool: Uint8Array, largest: number, variantCount: number): ValuesBySize {
  const step = Math.floor((pool.length - largest) / (variantCount * (largest + 1)));
  return Array.from({ length: largest + 1 }, (_, size) =>
    Array.from({ length: variantCount }, (_, variant) => {
      const start = (variant * (largest + 1) + size) * step;
      return pool.subarray(start, start + size);
    }),
  );
}

/** A client that draws its operations from the distributions in mixgraph.ts. */
class MixgraphClient implements RepeatingClient {
  private readonly keys: MixgraphKeys;
  private readonly values: ValuesBySize;
  private readonly keyRandom: Random;
  private readonly kindRandom: Random;
  private readonly sizeRandom: Random;
  private readonly key: DbBenchKey;
  private variant: number;

  constructor({ keys, values }: Mixgraph, key: DbBenchKey, random: Random, index: number) {
    this.keys = keys;
    this.values = values;
    // Clients that began with the same variant would write the same bytes at the same time.
    this.variant = index % MIXGRAPH_VARIANTS;
    this.keyRandom = random.split("keys");
    this.kindRandom = random.split("kinds");
    this.sizeRandom = random.split("sizes");
    this.key = key;
  }

  next(operation: Operation): void {
    operation.kind = drawMixgraphKind(this.kindRandom);
    this.repeat(operation);
  }

  repeat(operation: Operation): boolean {
    const { kind } = operation;
    const keyNumber = this.keys.next(this.keyRandom);
    this.key.set(keyNumber);
    operation.keyNumber = keyNumber;
    operation.key = this.key.bytes;
    operation.field = -1;
    operation.scanLength =
      kind === OperationKind.scan ? drawMixgraphScanLength(this.sizeRandom) : 0;
    operation.value = kind === OperationKind.update ? this.nextValue() : EMPTY_VALUE;
    return true;
  }

  private nextValue(): Uint8Array {
    const ofSize = this.values[drawMixgraphValueBytes(this.sizeRandom)]!;
    this.variant = this.variant + 1 >= ofSize.length ? 0 : this.variant + 1;
    return ofSize[this.variant]!;
  }
}
