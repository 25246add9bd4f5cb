// The workload implementation shared by all patterns. A pattern chooses the kind and the key number
// of each operation; this file adds the key and value bytes, and the load phase.
//
//  I1. The load phase inserts each record 0 <= r < recordCount once. Records are assigned to
//      clients round-robin.
//  I2. A client's operations depend only on the seed, its index, the number of clients, and the
//      number of data centres; in some patterns also on the operations generated for other clients.

import {
  type AccessOptions,
  applyAccess,
  createSettingError,
  type KindWeights,
  parseScanMode,
  planAccess,
  type RepeatingClient,
  refusePrefixes,
  sumWeights,
} from "../access.ts";
import { createCompressiblePool, createSizedViews, DEFAULT_COMPRESSION_RATIO } from "../buffers.ts";
import { checkInteger } from "../errors.ts";
import { Permutation } from "../generators/scatter.ts";
import { computePaddingShare, KEY_NUMBER_BYTES, type KeyShape } from "../keys.ts";
import {
  numberProperty,
  type Properties,
  PropertyReader,
  type PropertyTable,
  textProperty,
} from "../properties.ts";
import { Random } from "../random.ts";
import {
  type Access,
  countDealt,
  EMPTY_VALUE,
  isWrite,
  type Lane,
  ONLY_LANE,
  type Operation,
  OperationKind,
  PlainWorkload,
  type Workload,
  type WorkloadClient,
} from "../workload.ts";
import { PatternKeys, type PatternKeysOptions } from "./pattern-keys.ts";
import { createSizeTable, SIZE_COUNT } from "./size-distribution.ts";

export interface Pattern {
  /** The kinds of operation that the pattern issues, with their mean shares. */
  readonly weights: KindWeights;
  /**
   * Whether keys sort in the order of their key numbers. Otherwise they are scattered over the key
   * space.
   */
  readonly ordered: boolean;
  /**
   * The size of the range over which key numbers are scattered, for patterns that insert more
   * records than the load phase.
   */
  readonly keyNumbers?: number;
  /** Present if the keys have prefixes; see `PatternKeysOptions`. */
  readonly prefixCount?: number | undefined;
  /** See `Workload.decidingProperties`. */
  readonly decidingProperties?: Readonly<Record<string, string>>;
  /** Maps a record of the load phase to its key number; by default they are equal. */
  toKeyNumber?(record: number): number;
  /** Creates the chooser of client `index` of `count`. */
  createChooser(random: Random, index: number, count: number): Chooser;
}

export interface PatternKind {
  readonly name: string;
  /** One line for `--help` and reports. */
  readonly description: string;
  /** The pattern's own properties, and any common properties whose default it overrides. */
  readonly properties: PropertyTable<string>;
  /**
   * Whether to scale down the record and operation counts when the pattern's values are larger than
   * requested, so that the total number of bytes stays the same.
   */
  readonly sameBytes?: true;
  /** The parts of a scan mode that its scans always have. */
  readonly scanMode?: string;
  /** Creates the pattern; throws WORKLOAD_VALUE for an unsupported size. */
  make(properties: PropertyReader<string>, size: PatternSize): Pattern;
}

/** The dimensions of a run. */
export interface PatternSize {
  /** Number of keys in the load phase, numbered from 0; at least 1. */
  readonly records: number;
  /** Number of operations over all clients; 0 means until a time limit. */
  readonly operations: number;
  /** Maximum number of logical clients, at least 1. */
  readonly clients: number;
  /** The number of data centres, at least 1. Client i is in data centre i mod `centres`. */
  readonly centres: number;
  /** This load generator's position among several. */
  readonly lane: Lane;
  readonly keyShape: KeyShape;
  /** Whether its scans are by prefix. */
  readonly hasPrefixes: boolean;
  /** Whether its scans go downwards from their key. */
  readonly isReverse: boolean;
  /** The keys of a write. */
  readonly batch: number;
}

/** Chooses the operations of one logical client. */
export interface Chooser {
  /** Sets `kind`, `keyNumber` and, for a scan, `scanLength`; the caller fills in the rest. */
  choose(operation: Operation): void;
  /** See `RepeatingClient`. A pattern needs it only if a key number depends on the kind. */
  repeat?(operation: Operation): boolean;
}

/** Returns the weights of a pattern that only reads and updates. */
export function weighReadsAndUpdates(updateFraction: number): KindWeights {
  return [
    { value: OperationKind.read, weight: 1 - updateFraction },
    { value: OperationKind.update, weight: updateFraction },
  ];
}

export interface PatternWorkloadOptions extends AccessOptions {
  /** Default: `padded`. */
  readonly keyShape?: KeyShape | undefined;
  /** Number of records, at least 1. */
  readonly records: number;
  /** Number of operations; 0 means until a time limit. */
  readonly operations: number;
  readonly valueBytes: number;
  readonly seed: number;
  /** Maximum number of logical clients in the run phase. */
  readonly clients: number;
  /** Number of data centres that the clients are spread over; the default is 1. */
  readonly centres?: number;
  /** This load generator's position among several. Default: it is the only one. */
  readonly lane?: Lane;
}

const KEY_BYTES_MAX = 65_534;
const VALUE_BYTES_MAX = 2 ** 30;

/**
 * The maximum number of pool bytes beyond the longest value. The spare bytes let values start at
 * different offsets.
 */
const POOL_SPARE_BYTES = 4 * 1024 * 1024;

/**
 * The most recently created values, with the settings that produced them (`cacheKey`). A sweep runs
 * many workloads with the same seed in a row, and they share these values.
 */
let cached: { readonly cacheKey: string; readonly values: readonly Uint8Array[] } | undefined;

/**
 * The properties common to all patterns. Sizes are given as distributions (size-distribution.ts).
 */
const COMMON_PROPERTIES = {
  /** Size of values; the default is the `valueBytes` of the workload. */
  valuesize: textProperty(),
  /** Size of keys, at least 8 bytes. */
  keysize: textProperty("16"),
  /** Approximate ratio to which values compress. */
  compressionratio: numberProperty(String(DEFAULT_COMPRESSION_RATIO), 0, 1),
};

export class PatternWorkload extends PlainWorkload implements Workload {
  readonly name: string;
  readonly recordCount: number;
  readonly operationCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly access: Access | undefined;
  readonly dataSet: string;
  readonly recordBytesMax: number;
  readonly paddingShare: number;
  private readonly clients: number;
  private readonly pattern: Pattern;
  private readonly keys: PatternKeysOptions;
  private readonly random: Random;
  private readonly makeValues: () => readonly Uint8Array[];
  /** Created lazily with the first client, because that takes about ten milliseconds. */
  private values: readonly Uint8Array[] | undefined;

  /** Throws WORKLOAD_PROPERTY_UNKNOWN or _VALUE, and WORKLOAD_VALUE for numbers out of range. */
  constructor(kind: PatternKind, options: PatternWorkloadOptions, given: Properties) {
    super();
    checkOptions(options);
    const {
      valueBytes,
      seed,
      clients,
      centres = 1,
      lane = ONLY_LANE,
      keyShape = "padded",
    } = options;
    const reader = new PropertyReader<string>(given, { ...COMMON_PROPERTIES, ...kind.properties });
    const valueDistribution = reader.text("valuesize") ?? String(valueBytes);
    const valueSizes = createSizeTable("valuesize", valueDistribution, 0, VALUE_BYTES_MAX);
    const keyDistribution = reader.text("keysize")!;
    const keySizes = createSizeTable("keysize", keyDistribution, KEY_NUMBER_BYTES, KEY_BYTES_MAX);
    const scale = kind.sameBytes ? Math.min(1, valueBytes / computeMean(valueSizes)) : 1;
    const records = Math.max(1, Math.round(options.records * scale));
    const operations = Math.ceil(options.operations * scale);
    this.name = kind.name;
    this.recordCount = records;
    this.operationCount = operations;
    this.properties = { ...reader.getEffectiveValues(), valuesize: valueDistribution };
    this.seed = seed;
    this.clients = clients;
    const scanMode = combineScanModes(kind, options.scanMode);
    const { isByPrefix: hasPrefixes, reverse: isReverse } = parseScanMode(scanMode);
    const access = { keyShape, hasPrefixes, isReverse, batch: options.batch ?? 1 };
    this.pattern = kind.make(reader, { records, operations, clients, centres, lane, ...access });
    this.kinds = this.pattern.weights.map(({ value }) => value);
    this.access = planAccess(kind.name, { ...options, scanMode }, this.pattern.weights);
    this.recordBytesMax = valueSizes.at(-1)!;
    this.paddingShare = computePaddingShare(computeMean(keySizes), computeMean(valueSizes));
    const { ordered, keyNumbers = records, prefixCount } = this.pattern;
    if (prefixCount === undefined) refusePrefixes(kind.name, this.access);
    if (ordered && keyShape === "random") {
      const problem = `${kind.name} depends on the order of its keys, which cannot be random`;
      throw createSettingError("keyShape", `${problem}; use the key shape padded or rising`);
    }
    const range = keyNumbers === records ? "" : ` over ${keyNumbers}`;
    const keyOrder = ordered
      ? `${kind.name} ${JSON.stringify(reader.getEffectiveValues())}`
      : `scattered${range}`;
    this.dataSet = [
      `${keyOrder} ${records} ${keyDistribution} ${valueDistribution}`,
      ...(keyShape === "padded" ? [] : [keyShape]),
      ...(prefixCount === undefined ? [] : [`${prefixCount} prefixes`]),
    ].join(" ");
    const scattered = ordered ? undefined : keyNumbers;
    this.keys = { shape: keyShape, scattered, prefixCount, sizes: keySizes };
    this.random = new Random(seed);
    this.makeValues = () => {
      const ratio = reader.number("compressionratio");
      const cacheKey = [seed, ratio, valueDistribution].join(" ");
      if (cached?.cacheKey !== cacheKey) {
        const random = this.random.split("values");
        const bytes = this.recordBytesMax + Math.min(this.recordBytesMax, POOL_SPARE_BYTES);
        const pool = createCompressiblePool(random, ratio, bytes);
        cached = { cacheKey, values: createSizedViews(random, pool, valueSizes) };
      }
      return cached.values;
    };
  }

  get decidingProperties(): Workload["decidingProperties"] {
    return this.pattern.decidingProperties;
  }

  /** The mean number of records by which an operation shrinks the store; negative if it grows. */
  get netDeletesPerOperation(): number {
    const { weights } = this.pattern;
    const { batch = 1, keysPerCall = 1 } = this.access ?? {};
    const net =
      sumWeights(weights, OperationKind.delete) - sumWeights(weights, OperationKind.insert);
    return (net * batch) / (sumWeights(weights, ...this.kinds) * keysPerCall);
  }

  loadCount(index: number, count: number): number {
    return countDealt(this.recordCount, index, count);
  }

  loadClient(index: number, count: number): WorkloadClient {
    const pattern = this.pattern;
    let record = index - count;
    const choose = (operation: Operation) => {
      record += count;
      operation.kind = OperationKind.insert;
      operation.keyNumber = pattern.toKeyNumber?.(record) ?? record;
    };
    return this.createClient({ choose }, this.random.split("load").split(index));
  }

  /** Throws RangeError for more clients than `options.clients`. */
  runClient(index: number, count: number): WorkloadClient {
    if (count > this.clients)
      throw new RangeError(`this workload supports at most ${this.clients} clients, got ${count}`);
    const random = this.random.split("run").split(index);
    const chooser = this.pattern.createChooser(random.split("choices"), index, count);
    const { shape, scattered } = this.keys;
    // Rising keys are in the order of their numbers, so the popular ones would be neighbours.
    const isClustered = shape === "rising" && scattered === this.recordCount;
    const client = this.createClient(isClustered ? scatter(chooser, scattered) : chooser, random);
    return applyAccess(client, this.access, () => random.split("misses"));
  }

  private createClient(chooser: Chooser, random: Random): RepeatingClient {
    this.values ??= this.makeValues();
    const keys = new PatternKeys(this.keys);
    return new PatternClient(chooser, keys, this.values, random.split("values"));
  }
}

/** Throws WORKLOAD_VALUE for a mode that names only a part of the pattern's own. */
function combineScanModes({ name, scanMode: own }: PatternKind, given = "plain"): string {
  if (own === undefined) return given;
  const parts = given.split("+");
  const named = own.split("+").filter((part) => parts.includes(part));
  if (named.length === 0 || named.join("+") === own) return `${own}+${given}`;
  const fix = `for the scan mode ${given}, use the workload mix`;
  throw createSettingError("scanMode", `the scans of ${name} are always ${own}; ${fix}`);
}

function chooseAgain(chooser: Chooser, operation: Operation): boolean {
  if (chooser.repeat !== undefined) return chooser.repeat(operation);
  const { kind } = operation;
  chooser.choose(operation);
  operation.kind = kind;
  return true;
}

function scatter(chooser: Chooser, records: number): Chooser {
  const permutation = new Permutation(records);
  return {
    choose(operation) {
      chooser.choose(operation);
      operation.keyNumber = permutation.at(operation.keyNumber);
    },
    repeat(operation) {
      if (!chooseAgain(chooser, operation)) return false;
      operation.keyNumber = permutation.at(operation.keyNumber);
      return true;
    },
  };
}

class PatternClient implements RepeatingClient {
  private readonly chooser: Chooser;
  private readonly keys: PatternKeys;
  private readonly values: readonly Uint8Array[];
  private readonly random: Random;

  constructor(chooser: Chooser, keys: PatternKeys, values: readonly Uint8Array[], random: Random) {
    this.chooser = chooser;
    this.keys = keys;
    this.values = values;
    this.random = random;
  }

  next(operation: Operation): void {
    operation.scanLength = 0;
    this.chooser.choose(operation);
    this.fill(operation);
  }

  repeat(operation: Operation): boolean {
    if (!chooseAgain(this.chooser, operation)) return false;
    this.fill(operation);
    return true;
  }

  private fill(operation: Operation): void {
    operation.key = this.keys.write(operation.keyNumber);
    operation.field = -1;
    operation.value = isWrite(operation.kind)
      ? this.values[this.random.nextInt32() & (SIZE_COUNT - 1)]!
      : EMPTY_VALUE;
  }
}

function checkOptions(options: PatternWorkloadOptions): void {
  checkInteger("records", options.records, 1, 2 ** 52);
  checkInteger("operations", options.operations, 0, Number.MAX_SAFE_INTEGER);
  checkInteger("value size", options.valueBytes, 0, VALUE_BYTES_MAX);
  checkInteger("seed", options.seed, 0, Number.MAX_SAFE_INTEGER);
  checkInteger("clients", options.clients, 1, 2 ** 32);
}

function computeMean(sizes: Float64Array): number {
  return sizes.reduce((sum, size) => sum + size, 0) / sizes.length;
}
