// YCSB's core workload: chooses operations, keys and values.
//
//  I1. The load phase inserts every key number insertStart <= k < insertStart + insertCount once.
//  Client i of n inserts insertStart + i, + n, + 2 n, ...
//  I2. Operations other than inserts use key numbers up to the last acknowledged one.
//  I3. Inserts of the run phase take the key numbers from recordCount up, each once.
//  I4. A client's choices depend on (seed, phase, client index) and, only through I2 and I3, on
//  earlier inserts and acknowledgements.

import {
  type AccessOptions,
  applyAccess,
  createSettingError,
  planAccess,
  type RepeatingClient,
  refusePrefixes,
} from "../access.ts";
import {
  Discrete,
  type HistogramTable,
  type IntegerGenerator,
  parseHistogram,
  Uniform,
} from "../generators/generators.ts";
import { YCSB_THETA, Zipfian, ZipfianShape } from "../generators/zipfian.ts";
import { createPropertyValueError } from "../properties.ts";
import { Random } from "../random.ts";
import {
  type Access,
  countDealt,
  EMPTY_VALUE,
  type Lane,
  ONLY_LANE,
  type Operation,
  OperationKind,
  toGlobalKeyNumber,
  type ValueCheck,
  type Workload,
  type WorkloadClient,
} from "../workload.ts";
import type { CoreSettings, ResolvedProperties } from "./core-settings.ts";
import { KeyWriter } from "./key.ts";
import { RecordLayout } from "./record.ts";
import { AcknowledgedCounter, RequestKeys } from "./request-keys.ts";
import { ConstantValues, IntegritySource, type ValueSource, VaryingValues } from "./values.ts";

interface Values {
  createSource(random: Random, phase: "load" | "run"): ValueSource;
}

export interface CoreWorkloadOptions extends AccessOptions {
  /** Name in rows and reports: "workloada", the name of a file, ... */
  readonly name: string;
  /** Content of `CoreSettings.fieldLengthHistogramFile`, if there is one. */
  readonly fieldLengthHistogram?: string;
  /** This load generator's position among several. Default: it is the only one. */
  readonly lane?: Lane;
}

export class CoreWorkload implements Workload {
  readonly name: string;
  /** Number of records in the load phase, YCSB's insertcount. */
  readonly recordCount: number;
  readonly operationCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly access: Access | undefined;
  readonly dataSet: string;
  readonly recordBytesMax: number;
  readonly fieldCount: number;
  readonly check: ValueCheck | undefined;
  readonly settings: CoreSettings;
  readonly layout: RecordLayout;
  private readonly lane: Lane;
  private readonly random: Random;
  private readonly counter: AcknowledgedCounter;
  private readonly keys: RequestKeys;
  private readonly makeValues: () => Values;
  /**
   * Created lazily for the first client, because that takes tens of milliseconds and planning a run
   * needs no clients.
   */
  private cachedValues: Values | undefined;

  /** Throws WORKLOAD_PROPERTY_VALUE for a missing or malformed histogram of field lengths. */
  constructor(resolved: ResolvedProperties, options: CoreWorkloadOptions) {
    const settings = resolved.core;
    this.name = options.name;
    this.lane = options.lane ?? ONLY_LANE;
    this.settings = settings;
    this.recordCount = settings.insertCount;
    this.operationCount = settings.operationCount;
    this.properties = resolved.inForce;
    this.seed = settings.seed;
    this.kinds = settings.proportions.filter(({ weight }) => weight > 0).map((each) => each.value);
    this.access = planAccess(this.name, options, settings.proportions);
    checkAccess(this.name, this.access, settings);
    this.fieldCount = settings.fieldCount;
    this.random = new Random(settings.seed);
    const table = readHistogramTable(settings, options.fieldLengthHistogram);
    this.layout = new RecordLayout({
      fieldCount: settings.fieldCount,
      fieldLengthMaxBytes:
        table === undefined
          ? settings.fieldLengthBytes
          : Math.max(1, table.counts.length - 1) * table.blockSize,
      constant: settings.fieldLengthDistribution === "constant",
    });
    this.recordBytesMax = this.layout.recordBytesMax;
    const { insertStart, insertCount, hashedInserts, zeroPadding } = settings;
    const keys = [insertStart, insertCount, hashedInserts, zeroPadding];
    this.dataSet = `ycsb ${[...keys, this.recordBytesMax].join(" ")}`;
    this.makeValues = () => this.createValues(table);
    this.counter = new AcknowledgedCounter(settings.recordCount);
    this.keys = new RequestKeys(settings, this.counter, this.lane);
    this.check = settings.dataIntegrity ? this.createIntegrityCheck() : undefined;
  }

  private get values(): Values {
    this.cachedValues ??= this.makeValues();
    return this.cachedValues;
  }

  loadCount(index: number, count: number): number {
    return countDealt(this.settings.insertCount, index, count);
  }

  loadClient(index: number, count: number): WorkloadClient {
    const random = this.random.split("load").split(index);
    const values = this.values.createSource(random, "load");
    return new CoreLoadClient(this.settings, values, index, count);
  }

  runClient(index: number, _count: number): WorkloadClient {
    const random = this.random.split("run").split(index);
    // A batch cannot read the other fields of a record, so it replaces them all.
    const isBatched = (this.access?.batch ?? 1) > 1;
    const client = new CoreRunClient(random, {
      settings: isBatched ? { ...this.settings, writeAllFields: true } : this.settings,
      keys: this.keys.createGenerator(random.split("keys")),
      values: this.values.createSource(random.split("values"), "run"),
      counter: this.counter,
      lane: this.lane,
    });
    return applyAccess(client, this.access, () => random.split("misses"));
  }

  acknowledge(keyNumber: number): void {
    this.counter.acknowledge(keyNumber);
  }

  mergeField(record: Uint8Array, field: number, value: Uint8Array): Uint8Array {
    return this.layout.mergeField(record, field, value);
  }

  private createValues(table: HistogramTable | undefined): Values {
    const settings = this.settings;
    const layout = this.layout;
    if (settings.dataIntegrity) {
      return { createSource: () => new IntegritySource(layout, settings.fieldNamePrefix) };
    }
    return layout.constant
      ? ConstantValues.getOrCreate(settings.seed, layout, settings.compressionRatio)
      : new VaryingValues(this.random.split("values"), settings, layout, table);
  }

  private createIntegrityCheck(): ValueCheck {
    const expected = new IntegritySource(this.layout, this.settings.fieldNamePrefix);
    return (_keyNumber, key, value) => Buffer.compare(expected.record(key), value) === 0;
  }
}

function checkAccess(name: string, access: Access | undefined, settings: CoreSettings): void {
  refusePrefixes(name, access);
  if (access === undefined || !settings.dataIntegrity) return;
  if (access.misses === 0 && access.multiGet === 1) return;
  const setting = access.misses > 0 ? "misses" : "multiGet";
  const problem = "dataintegrity verifies single reads of existing records";
  throw createSettingError(setting, `${problem}; remove it, or ${setting}`);
}

function readHistogramTable(
  settings: CoreSettings,
  text: string | undefined,
): HistogramTable | undefined {
  if (settings.fieldLengthDistribution !== "histogram") return undefined;
  if (text !== undefined) return parseHistogram(text);
  const problem = "names a file whose contents were not provided";
  throw createPropertyValueError(
    "fieldlengthhistogram",
    settings.fieldLengthHistogramFile!,
    problem,
  );
}

function createKeyWriter({ hashedInserts, zeroPadding }: CoreSettings): KeyWriter {
  return new KeyWriter({ hashed: hashedInserts, zeroPadding });
}

/** Inserts every `count`-th record, starting with number `index`. */
class CoreLoadClient implements WorkloadClient {
  private readonly keyWriter: KeyWriter;
  private readonly values: ValueSource;
  private readonly stride: number;
  private keyNumber: number;

  constructor(settings: CoreSettings, values: ValueSource, index: number, count: number) {
    this.keyWriter = createKeyWriter(settings);
    this.values = values;
    this.stride = count;
    this.keyNumber = settings.insertStart + index;
  }

  next(operation: Operation): void {
    const key = this.keyWriter.write(this.keyNumber);
    operation.kind = OperationKind.insert;
    operation.keyNumber = this.keyNumber;
    operation.key = key;
    operation.value = this.values.record(key);
    operation.field = -1;
    operation.scanLength = 0;
    this.keyNumber += this.stride;
  }
}

interface CoreRunClientDeps {
  readonly settings: CoreSettings;
  readonly keys: IntegerGenerator;
  readonly values: ValueSource;
  readonly counter: AcknowledgedCounter;
  readonly lane: Lane;
}

/** Chooses operation kinds by weight, and keys from those that exist. */
class CoreRunClient implements RepeatingClient {
  readonly reusesValues: boolean;
  private readonly kinds: IntegerGenerator;
  private readonly keys: IntegerGenerator;
  private readonly fields: IntegerGenerator;
  private readonly scanLengths: IntegerGenerator;
  private readonly values: ValueSource;
  private readonly counter: AcknowledgedCounter;
  private readonly lane: Lane;
  /** The number of records that exist before the run phase. */
  private readonly loaded: number;
  private readonly keyWriter: KeyWriter;
  private readonly readsField: boolean;
  private readonly writesField: boolean;

  constructor(random: Random, deps: CoreRunClientDeps) {
    const settings = deps.settings;
    const { scanLengthMin: min, scanLengthMax: max } = settings;
    this.kinds = new Discrete(random, settings.proportions);
    this.keys = deps.keys;
    this.fields = new Uniform(random, 0, settings.fieldCount - 1);
    this.scanLengths =
      settings.scanLengthDistribution === "uniform"
        ? new Uniform(random, min, max)
        : new Zipfian(random, new ZipfianShape(max - min + 1, YCSB_THETA), min);
    this.values = deps.values;
    this.counter = deps.counter;
    this.lane = deps.lane;
    this.loaded = settings.recordCount;
    this.keyWriter = createKeyWriter(settings);
    this.reusesValues = settings.dataIntegrity || settings.fieldLengthDistribution !== "constant";
    this.readsField = !settings.readAllFields;
    // A single field is the whole record, so writing it requires no read.
    this.writesField = !settings.writeAllFields && settings.fieldCount > 1;
  }

  next(operation: Operation): void {
    operation.kind = this.kinds.next() as OperationKind;
    this.repeat(operation);
  }

  repeat(operation: Operation): boolean {
    const { kind } = operation;
    const insert = kind === OperationKind.insert;
    const keyNumber = insert ? this.counter.next() : this.keys.next();
    const key = this.keyWriter.write(toGlobalKeyNumber(keyNumber, this.loaded, this.lane));
    operation.keyNumber = keyNumber;
    operation.key = key;
    operation.scanLength = 0;
    if (kind === OperationKind.read || kind === OperationKind.scan) {
      operation.value = EMPTY_VALUE;
      operation.field = this.readsField ? this.fields.next() : -1;
      if (kind === OperationKind.scan) operation.scanLength = this.scanLengths.next();
    } else if (insert || !this.writesField) {
      operation.value = this.values.record(key);
      operation.field = -1;
    } else {
      const field = this.fields.next();
      operation.value = this.values.field(key, field);
      operation.field = field;
    }
    return true;
  }
}
