// The benchmarks of RocksDB's db_bench (benchmarks.ts) as workloads.
//
// Keys have 16 bytes by default. Values are consecutive views into a pool of compressible bytes,
// dealt to the clients round-robin, so that neighbouring keys differ for any number of clients.
// Random keys are drawn with replacement from 0 .. keys - 1, so `fillrandom` leaves about 63 % of
// the numbers in the store, and `readrandom` after it misses the rest, as in db_bench.

import { CompressiblePool, DEFAULT_COMPRESSION_RATIO, KeyBuffer } from "../buffers.ts";
import { checkInteger, WorkloadError } from "../errors.ts";
import { Permutation } from "../generators/scatter.ts";
import { Random } from "../random.ts";
import { type Operation, OperationKind, type Workload, type WorkloadClient } from "../workload.ts";
import { type DbBenchmark, findDbBenchmark } from "./benchmarks.ts";
import {
  drawMixgraphKind,
  drawMixgraphScanLength,
  drawMixgraphValueBytes,
  MIXGRAPH_KINDS,
  MIXGRAPH_VALUE_DISTRIBUTION,
  MixgraphKeys,
} from "./mixgraph.ts";

export interface DbBenchOptions {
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
  /** Approximate ratio to which values compress, 0 to 1; the default is 0.5. */
  readonly compressionRatio?: number;
  /** Whether the load phase inserts only as many records as `fillrandom` leaves. Default: false. */
  readonly isSparse?: boolean;
  /** Whether a sequential benchmark begins after its last key, with new keys. Default: false. */
  readonly isContinued?: boolean;
}

export class DbBenchWorkload implements Workload {
  readonly name: string;
  readonly benchmark: DbBenchmark;
  readonly recordCount: number;
  readonly operationCount: number;
  /** The run phase uses the key numbers 0 .. keyCount - 1. */
  readonly keyCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly dataSet: string;
  readonly recordBytesMax: number;
  readonly fieldCount = 1;
  /** This workload does not verify the values that it reads. */
  readonly check = undefined;
  private readonly loadedCount: number;
  private readonly firstKey: number;
  private readonly random: Random;
  readonly keyBytes: number;
  private readonly makeValues: () => Values;
  /** Created lazily for the first client that writes, because that takes tens of milliseconds. */
  private cachedValues: Values | undefined;
  private mixgraph: Mixgraph | undefined;

  /** Throws WORKLOAD_UNKNOWN for the benchmark, WORKLOAD_VALUE for numbers out of range. */
  constructor(options: DbBenchOptions) {
    const { records, operations, seed } = options;
    const { valueBytes, keyBytes, compressionRatio } = checkDbBench(options);
    this.benchmark = findDbBenchmark(options.benchmark);
    this.name = this.benchmark.name;
    this.recordCount = records;
    this.loadedCount = Math.ceil(records * (options.isSparse ? 1 - 1 / Math.E : 1));
    this.operationCount = operations;
    this.keyCount = Math.max(1, Math.floor(records / this.benchmark.divisor));
    this.firstKey = options.isContinued ? this.keyCount : 0;
    this.seed = seed;
    this.keyBytes = keyBytes;
    this.dataSet = `db_bench ${records} ${keyBytes} ${valueBytes}`;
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
    this.makeValues = () => {
      const values = getCachedValues(seed, compressionRatio, valueBytes);
      // Prepare twice as many values to cover the warm-up. For a time-limited run, the count is
      // unknown, so prepare all of them.
      values.prepare(
        operations === 0 ? Number.POSITIVE_INFINITY : 2 * Math.max(records, operations),
      );
      return values;
    };
    const { kind, order } = this.benchmark;
    const isMixgraph = order === "mixgraph";
    this.kinds = isMixgraph ? MIXGRAPH_KINDS : [kind];
    this.recordBytesMax = isMixgraph
      ? Math.max(valueBytes, MIXGRAPH_VALUE_DISTRIBUTION.max)
      : valueBytes;
  }

  private get values(): Values {
    this.cachedValues ??= this.makeValues();
    return this.cachedValues;
  }

  loadCount(index: number, count: number): number {
    return Math.max(0, Math.ceil((this.loadedCount - index) / count));
  }

  /** Inserts every record once in scattered order, since some stores load sorted keys faster. */
  loadClient(index: number, count: number): WorkloadClient {
    const permutation = new Permutation(this.recordCount);
    const { values } = this;
    const load = { kind: OperationKind.insert, keyBytes: this.keyBytes, values, index, count };
    let position = index;
    return new DbBenchClient(load, () => {
      const keyNumber = permutation.at(position % this.recordCount);
      position += count;
      return keyNumber;
    });
  }

  runClient(index: number, count: number): WorkloadClient {
    const { kind, shape, order, reverse, extraKeyBytes } = this.benchmark;
    const keyBytes = this.keyBytes + extraKeyBytes;
    const random = this.random.split("run").split(index);
    if (order === "mixgraph") {
      this.mixgraph ??= new Mixgraph(this.recordCount, this.random, this.values.getFilledPool());
      return this.mixgraph.createClient(keyBytes, random, index);
    }
    const scanLength = shape === "scan" ? this.operationCount : 1;
    const isWrite = kind === OperationKind.insert || kind === OperationKind.update;
    const values = isWrite ? this.values : undefined;
    const run = { kind, keyBytes, values, scanLength, index, count };
    const keys = this.keyCount;
    if (shape === "scan") return new DbBenchClient(run, () => (reverse ? keys - 1 : 0));
    if (order === "sequential") {
      let position = index;
      return new DbBenchClient(run, () => {
        const keyNumber = this.firstKey + (position % keys);
        position += count;
        return keyNumber;
      });
    }
    return new DbBenchClient(run, () => random.nextBelow(keys));
  }

  /** Does nothing: the operations do not depend on acknowledgements. */
  acknowledge(): void {}

  /** Returns `value`, since a record has a single field. */
  mergeField(_record: Uint8Array, _field: number, value: Uint8Array): Uint8Array {
    return value;
  }
}

/**
 * Validates the options, and returns the optional ones with their defaults applied. Throws
 * WORKLOAD_UNKNOWN for an unknown benchmark, and WORKLOAD_VALUE for numbers out of range.
 */
function checkDbBench(options: DbBenchOptions): {
  readonly valueBytes: number;
  readonly keyBytes: number;
  readonly compressionRatio: number;
} {
  const { valueBytes = 100, keyBytes = 16, compressionRatio = DEFAULT_COMPRESSION_RATIO } = options;
  findDbBenchmark(options.benchmark);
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

let cached: { readonly key: string; readonly values: Values } | undefined;

/**
 * Returns the values for these settings, and caches the most recent result. A suite runs many
 * benchmarks in a row with the same settings, and filling a pool takes longer than a short run.
 */
function getCachedValues(seed: number, compressionRatio: number, valueBytes: number): Values {
  const cacheKey = [seed, compressionRatio, valueBytes].join(" ");
  if (cached?.key !== cacheKey) {
    const random = new Random(seed).split("values");
    cached = { key: cacheKey, values: new Values(random, compressionRatio, valueBytes) };
  }
  return cached.values;
}

/**
 * The maximum number of views into a pool. Each view is an object of a few hundred bytes at most.
 */
const VIEWS_MAX = 65_536;

/**
 * Consecutive values from a pool, created on demand. A short run needs few values, and creating all
 * of them would take longer than the run.
 */
class Values {
  private readonly views: Uint8Array[] = [];
  private readonly pool: CompressiblePool;
  private readonly valueBytes: number;
  private readonly viewsMax: number;

  constructor(random: Random, compressionRatio: number, valueBytes: number) {
    this.pool = new CompressiblePool(random, compressionRatio, valueBytes);
    this.valueBytes = valueBytes;
    const fitting = Math.floor(this.pool.bytes.length / Math.max(1, valueBytes));
    this.viewsMax = Math.min(fitting, VIEWS_MAX);
  }

  /** Creates the first `count` values, or as many as the pool allows. */
  prepare(count: number): void {
    const { views, valueBytes } = this;
    const wanted = Math.min(count, this.viewsMax);
    this.pool.fillTo(wanted * valueBytes);
    for (let i = views.length; i < wanted; i++) {
      views.push(this.pool.bytes.subarray(i * valueBytes, (i + 1) * valueBytes));
    }
  }

  /** Returns the index that lies `steps` values further, wrapping around after the last one. */
  advance(index: number, steps: number): number {
    const next = index + steps;
    return next < this.viewsMax ? next : next % this.viewsMax;
  }

  /** @param index a result of `advance` */
  get(index: number): Uint8Array {
    if (index >= this.views.length) this.prepare(2 * index + 1);
    return this.views[index]!;
  }

  getFilledPool(): Uint8Array {
    this.pool.fillTo(this.pool.bytes.length);
    return this.pool.bytes;
  }
}

const EMPTY_VALUE = new Uint8Array(0);

interface DbBenchClientOptions {
  readonly kind: OperationKind;
  readonly keyBytes: number;
  /** The values to write; undefined if the client does not write. */
  readonly values: Values | undefined;
  /** The client is number `index` of `count`. */
  readonly index: number;
  readonly count: number;
  /** The number of records per scan. Default: 1. */
  readonly scanLength?: number;
}

/**
 * A client of the db_bench workloads, with one kind of operation and keys from a function.
 *
 * I1. Operations are views of this client's key and of prepared values, so none allocates.
 */
class DbBenchClient implements WorkloadClient {
  private readonly kind: OperationKind;
  private readonly scanLength: number;
  private readonly values: Values | undefined;
  private readonly nextKeyNumber: () => number;
  private readonly key: KeyBuffer;
  private readonly clientCount: number;
  private valueIndex: number;

  constructor(options: DbBenchClientOptions, nextKeyNumber: () => number) {
    this.kind = options.kind;
    this.scanLength = options.kind === OperationKind.scan ? (options.scanLength ?? 1) : 0;
    this.values = options.values;
    this.clientCount = options.count;
    this.valueIndex = options.values?.advance(0, options.index) ?? 0;
    this.nextKeyNumber = nextKeyNumber;
    this.key = new KeyBuffer(options.keyBytes);
  }

  next(operation: Operation): void {
    const keyNumber = this.nextKeyNumber();
    this.key.set(keyNumber);
    operation.kind = this.kind;
    operation.keyNumber = keyNumber;
    operation.key = this.key.bytes;
    operation.field = -1;
    operation.scanLength = this.scanLength;
    if (this.values === undefined) {
      operation.value = EMPTY_VALUE;
      return;
    }
    operation.value = this.values.get(this.valueIndex);
    this.valueIndex = this.values.advance(this.valueIndex, this.clientCount);
  }
}

/**
 * The number of distinct values of each size. Clients rotate through them, so that overwriting a
 * key changes its bytes.
 */
const MIXGRAPH_VARIANTS = 16;

/** State shared by the clients of mixgraph. */
class Mixgraph {
  private readonly keys: MixgraphKeys;
  private readonly values: ValuesBySize;

  constructor(records: number, random: Random, pool: Uint8Array) {
    this.keys = new MixgraphKeys(records, random.split("ranges"));
    this.values = createValuesBySize(pool, MIXGRAPH_VALUE_DISTRIBUTION.max, MIXGRAPH_VARIANTS);
  }

  createClient(keyBytes: number, random: Random, index: number): WorkloadClient {
    return new MixgraphClient({ keyBytes, keys: this.keys, values: this.values, random, index });
  }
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

interface MixgraphClientOptions {
  readonly keyBytes: number;
  readonly keys: MixgraphKeys;
  readonly values: ValuesBySize;
  readonly random: Random;
  /** The number of the client. */
  readonly index: number;
}

/** A client that draws its operations from the distributions in mixgraph.ts. */
class MixgraphClient implements WorkloadClient {
  private readonly keys: MixgraphKeys;
  private readonly values: ValuesBySize;
  private readonly keyRandom: Random;
  private readonly kindRandom: Random;
  private readonly sizeRandom: Random;
  private readonly key: KeyBuffer;
  private variant: number;

  constructor(options: MixgraphClientOptions) {
    this.keys = options.keys;
    this.values = options.values;
    // Clients that began with the same variant would write the same bytes at the same time.
    this.variant = options.index % MIXGRAPH_VARIANTS;
    this.keyRandom = options.random.split("keys");
    this.kindRandom = options.random.split("kinds");
    this.sizeRandom = options.random.split("sizes");
    this.key = new KeyBuffer(options.keyBytes);
  }

  next(operation: Operation): void {
    const keyNumber = this.keys.next(this.keyRandom);
    this.key.set(keyNumber);
    const kind = drawMixgraphKind(this.kindRandom);
    operation.kind = kind;
    operation.keyNumber = keyNumber;
    operation.key = this.key.bytes;
    operation.field = -1;
    operation.scanLength =
      kind === OperationKind.scan ? drawMixgraphScanLength(this.sizeRandom) : 0;
    operation.value = kind === OperationKind.update ? this.nextValue() : EMPTY_VALUE;
  }

  private nextValue(): Uint8Array {
    const ofSize = this.values[drawMixgraphValueBytes(this.sizeRandom)]!;
    this.variant = this.variant + 1 >= ofSize.length ? 0 : this.variant + 1;
    return ofSize[this.variant]!;
  }
}
