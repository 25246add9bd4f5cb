// Replays a trace: issues its operations in the recorded order.

import { createCompressiblePool, createSizedViews, DEFAULT_COMPRESSION_RATIO } from "../buffers.ts";
import { checkInteger, WorkloadError } from "../errors.ts";
import { numberProperty, type Properties, PropertyReader } from "../properties.ts";
import { Random } from "../random.ts";
import { insertExpiryDeletes } from "../traces/expiries.ts";
import { restoreFinalDeletes } from "../traces/final-deletes.ts";
import {
  MODEL_TRACE_FORMAT,
  type OperationTrace,
  UNKNOWN_SIZE_INDEX,
} from "../traces/operation-trace.ts";
import { ROCKSDB_TRACE_FORMAT } from "../traces/rocksdb-reader.ts";
import { createSampler } from "../traces/sampling.ts";
import {
  countDealt,
  EMPTY_VALUE,
  isWrite,
  type Operation,
  OperationKind,
  PlainWorkload,
  type Workload,
  type WorkloadClient,
} from "../workload.ts";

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

interface TraceWorkloadOptions {
  readonly trace: OperationTrace | undefined;
  /** The number of operations in the run phase, capped at the length of the trace; 0 means all. */
  readonly operations: number;
  /** Size of loaded values whose size is missing in the trace. */
  readonly valueBytes: number;
  readonly seed: number;
  /** Number of clients in the run phase; the default is 1. */
  readonly clients?: number;
  /** Whether the trace is replayed at its recorded times. Default: false. */
  readonly isTimed?: boolean;
  /**
   * Makes the replay go on for any number of passes. A pass with fewer operations than the trace is
   * an even sample of it (sampling.ts). Default: one pass over the start of the trace.
   */
  readonly passOperations?: number | undefined;
}

/** Generates the operations that a schedule selects. */
interface ReplayClient {
  /** @param position the index of an operation in the trace */
  fill(position: number, operation: Operation): void;
  fillDelete(keyNumber: number, operation: Operation): void;
}

/** Whether any record of the trace has a TTL. */
export function hasTtls({ expiresUs }: OperationTrace): boolean {
  return expiresUs !== undefined;
}

/**
 * Replays the operations of a trace in order. Their timing comes from the load model.
 *
 *  1. The load phase inserts the keys that the trace expects to exist.
 *  2. Client i of n issues the operations i, i + n, ...: one client keeps the order of the trace;
 *     several may drift apart. After the last operation it starts over. In a replay at the recorded
 *     times, the schedule assigns the operations instead, and keeps their order on each key.
 *
 * For traces that include these columns, see Yang, Yue and Rashmi, "A large scale analysis of
 * hundreds of in-memory cache clusters at Twitter", OSDI 2020.
 */
export class TraceWorkload extends PlainWorkload implements Workload {
  readonly name = TRACE.name;
  readonly recordCount: number;
  readonly operationCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  readonly kinds: readonly OperationKind[];
  readonly dataSet = TRACE.name;
  readonly recordBytesMax: number;
  readonly meanValueBytes: number;
  readonly trace: OperationTrace;
  /** Whether a read may find nothing even if the replay deletes nothing. */
  readonly expectsMisses: boolean;
  private readonly passOperations: number | undefined;
  private readonly loaded: readonly number[];
  private readonly makeValues: () => Uint8Array[];
  /** Created with the first client. */
  private cachedValues: readonly Uint8Array[] | undefined;
  /** Created with the first client of the run; see `ValueSequence`. */
  private storedValues: Uint32Array | undefined;
  /** The clients of a timed replay share it, because the schedule may give them any operations. */
  private replayValues: ValueSequence | undefined;

  /** Notes on how the trace was interpreted, and on whether only part of it is replayed. */
  get notes(): string[] {
    const { length } = this.trace.kinds;
    const part = `only the first ${this.operationCount} of its ${length} operations are replayed`;
    const { passOperations = length } = this;
    const isTruncated = this.passOperations === undefined && this.operationCount < length;
    const sampled = `trace: each pass replays ${passOperations} of its ${length} operations`;
    const source = `${length} operations on ${this.trace.table.count} keys were drawn from a model`;
    const drawn = `trace: ${source}, warm-up included; a run that outlasts them starts over`;
    return [
      ...this.trace.notes,
      ...(isTruncated ? [`trace: ${part}; raise --operations`] : []),
      ...(passOperations < length ? [`${sampled}, in evenly spaced parts`] : []),
      ...(this.trace.format === MODEL_TRACE_FORMAT ? [drawn] : []),
    ];
  }

  /** Throws WORKLOAD_VALUE if there is no trace, or if a number is out of range. */
  constructor(options: TraceWorkloadOptions, given: Properties) {
    super();
    const { operations, valueBytes, seed, clients = 1, isTimed = false } = options;
    if (options.trace === undefined)
      throw new WorkloadError("WORKLOAD_VALUE", "trace: no trace file was specified");
    checkInteger("operations", operations, 0, Number.MAX_SAFE_INTEGER);
    checkInteger("value size", valueBytes, 0, 2 ** 30);
    checkInteger("seed", seed, 0, Number.MAX_SAFE_INTEGER);
    const reader = new PropertyReader(given, {
      compressionratio: numberProperty(String(DEFAULT_COMPRESSION_RATIO), 0, 1),
    });
    const hasPasses = options.passOperations !== undefined;
    const replayed = isTimed ? options.trace : insertExpiryDeletes(options.trace);
    const trace = hasPasses ? restoreFinalDeletes(replayed) : replayed;
    const length = trace.kinds.length;
    this.trace = trace;
    // MONITOR and RocksDB do not record the responses, so any read may have been a miss. A
    // read-modify-write may create its record.
    this.expectsMisses =
      trace.missCount > 0 ||
      trace.format.includes("MONITOR") ||
      trace.format === ROCKSDB_TRACE_FORMAT ||
      trace.kinds.includes(OperationKind.readModifyWrite);
    this.passOperations = options.passOperations;
    this.loaded = isTimed ? trace.loaded : trace.listKeysToLoad(clients, hasPasses);
    this.recordCount = this.loaded.length;
    // A model can run for any length, so its draw starts over.
    const limit = trace.format === MODEL_TRACE_FORMAT || hasPasses ? operations : length;
    this.operationCount = operations === 0 ? length : Math.min(operations, limit);
    this.properties = reader.getEffectiveValues();
    this.seed = seed;
    const expires = isTimed && hasTtls(trace);
    this.kinds = Object.values(OperationKind).filter((kind) => {
      return trace.kinds.includes(kind) || (expires && kind === OperationKind.delete);
    });
    const isUnknown =
      trace.loaded.some((key) => trace.firstSizes[key] === UNKNOWN_SIZE_INDEX) ||
      trace.kinds.some((kind, i) => {
        return trace.amounts[i] === UNKNOWN_SIZE_INDEX && isWrite(kind as OperationKind);
      });
    const sizes = [isUnknown ? valueBytes : 0, ...trace.sizes.slice(UNKNOWN_SIZE_INDEX + 1)];
    this.recordBytesMax = sizes.reduce((largest, size) => Math.max(largest, size), 0);
    this.meanValueBytes = trace.computeMeanValueBytes(valueBytes);
    this.makeValues = () => {
      const random = new Random(seed).split("values");
      const ratio = reader.number("compressionratio");
      const pool = createCompressiblePool(random, ratio, 2 * this.recordBytesMax);
      const variants = Math.max(VARIANTS_MIN, Math.ceil(VALUES_MIN / sizes.length));
      const lengths = Array.from({ length: variants }, () => sizes).flat();
      return createSizedViews(random, pool, Float64Array.from(lengths));
    };
  }

  private createValueSequence(index: number, count: number, stored?: Uint32Array): ValueSequence {
    this.cachedValues ??= this.makeValues();
    return new ValueSequence(this.cachedValues, this.trace.sizes.length, { index, count }, stored);
  }

  private createRunValues(index: number, count: number): ValueSequence {
    if (this.storedValues === undefined) {
      // Another process may have loaded the store, so the choices of its one client are repeated.
      this.storedValues = new Uint32Array(this.trace.table.count);
      const load = this.createValueSequence(0, 1, this.storedValues);
      for (const key of this.loaded) load.next(key, this.trace.firstSizes[key]!);
    }
    return this.createValueSequence(index, count, this.storedValues);
  }

  loadCount(index: number, count: number): number {
    return countDealt(this.recordCount, index, count);
  }

  loadClient(index: number, count: number): WorkloadClient {
    const { firstSizes } = this.trace;
    let record = index - count;
    return new TraceClient(this.trace, this.createValueSequence(index, count), (operation) => {
      record += count;
      const keyNumber = this.loaded[record]!;
      operation.kind = OperationKind.insert;
      operation.keyNumber = keyNumber;
      return firstSizes[keyNumber]!;
    });
  }

  runClient(index: number, count: number): WorkloadClient {
    const { length } = this.trace.kinds;
    const { passOperations = length } = this;
    const values = this.createRunValues(index, count);
    if (passOperations < length) {
      const locate = createSampler(length, passOperations, this.seed);
      let next = index - count;
      return new TraceClient(this.trace, values, (operation) => {
        next += count;
        return this.selectOperation(locate(next), operation);
      });
    }
    let position = index % length;
    return new TraceClient(this.trace, values, (operation) => {
      const amount = this.selectOperation(position, operation);
      position = (position + count) % length;
      return amount;
    });
  }

  createReplayClient(): ReplayClient {
    let amount = 0;
    this.replayValues ??= this.createRunValues(0, 1);
    const client = new TraceClient(this.trace, this.replayValues, () => amount);
    return {
      fill: (position, operation) => {
        amount = this.selectOperation(position, operation);
        client.next(operation);
      },
      fillDelete: (keyNumber, operation) => {
        operation.kind = OperationKind.delete;
        operation.keyNumber = keyNumber;
        client.next(operation);
      },
    };
  }

  /** The `Step` of the operation at a position in the trace. */
  private selectOperation(position: number, operation: Operation): number {
    const { trace } = this;
    operation.kind = trace.kinds[position] as OperationKind;
    // A twin (I3) has its own key number; otherwise the stale-read check would expect the original
    // key's value.
    operation.keyNumber = trace.keys[position]! + trace.redirected[position]! * trace.table.count;
    return trace.amounts[position]!;
  }
}

/**
 * Rotates through the prepared variants of the values. Client i of n takes the variants i, i + n,
 * ..., since clients that took the same ones would write the same bytes under neighbouring keys.
 *
 * A trace with many sizes has few variants of each, and a regular trace may be in step with the
 * rotation. So a key that would get the value that it already has gets the following variant.
 */
class ValueSequence {
  private readonly values: readonly Uint8Array[];
  private readonly sizeCount: number;
  private readonly stored: Uint32Array | undefined;
  private readonly stride: number;
  private offset: number;

  /**
   * @param values for each variant, one value of each of `sizeCount` sizes
   * @param stored by key number, 1 + the index of the last value, or 0; shared by all clients. A
   * load does not need it, because it writes each key once.
   */
  constructor(
    values: readonly Uint8Array[],
    sizeCount: number,
    { index, count }: { readonly index: number; readonly count: number },
    stored: Uint32Array | undefined,
  ) {
    const variants = values.length / sizeCount;
    this.values = values;
    this.sizeCount = sizeCount;
    this.stored = stored;
    // A client must not stay on one variant, or all its values of one size would be equal.
    this.stride = (count % variants || 1) * sizeCount;
    this.offset = (index % variants) * sizeCount;
  }

  next(keyNumber: number, sizeIndex: number): Uint8Array {
    const { values, stored } = this;
    let index = this.offset + sizeIndex;
    this.offset = (this.offset + this.stride) % values.length;
    if (stored !== undefined) {
      if (stored[keyNumber] === index + 1) index = (index + this.sizeCount) % values.length;
      stored[keyNumber] = index + 1;
    }
    return values[index]!;
  }
}

/** Sets kind and key number; returns the length of a scan, or the index of a value's size. */
type Step = (operation: Operation) => number;

class TraceClient implements WorkloadClient {
  private readonly trace: OperationTrace;
  private readonly values: ValueSequence;
  private readonly step: Step;
  private readonly key: Uint8Array;
  private readonly keyViews: (Uint8Array | undefined)[] = [];

  constructor(trace: OperationTrace, values: ValueSequence, step: Step) {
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
    operation.value = isWrite(operation.kind) ? this.values.next(keyNumber, amount) : EMPTY_VALUE;
  }
}
