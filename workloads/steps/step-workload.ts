// The workload of a user's file. Its operations are steps: functions that call the store any number
// of times. Unlike other workloads, it may therefore depend on the store's responses.
//
//  I1. The steps that a client chooses, and its random stream, depend only on the seed and on the
//      client's number.
//  I2. The random stream for loading a record depends only on the seed and on the record, so all
//      stores get the same data, however many clients load them.

import { createCompressiblePool, DEFAULT_COMPRESSION_RATIO } from "../buffers.ts";
import type { WorkloadOptions } from "../catalogue.ts";
import { WorkloadError } from "../errors.ts";
import { Discrete } from "../generators/generators.ts";
import {
  booleanProperty,
  numberProperty,
  PropertyReader,
  type PropertySpec,
  textProperty,
} from "../properties.ts";
import { Random } from "../random.ts";
import {
  countDealt,
  FIRST_STEP_KIND,
  ONLY_LANE,
  OperationKind,
  PlainWorkload,
  type Workload,
  type WorkloadClient,
} from "../workload.ts";
import { describeValue, isWeight, type WorkloadDefinition } from "./definition.ts";
import { createKeyDistributions, type Sequence } from "./key-distributions.ts";
import type { LoadContext, ParameterValues, Requirement, Store } from "./public.ts";

const TIMEOUT_MS = 30_000;
const VALUE_BYTES_MAX = 2 ** 30;

export class StepWorkload extends PlainWorkload implements Workload {
  readonly name: string;
  readonly recordCount: number;
  readonly operationCount: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  /** The kinds that the steps might use, which the file does not declare except for scans. */
  readonly kinds: readonly OperationKind[];
  readonly dataSet: string;
  readonly recordBytesMax: number;
  readonly stepNames: readonly string[];
  readonly requires: readonly Requirement[];
  readonly timeoutMs: number;
  readonly #definition: WorkloadDefinition;
  readonly #parameters: ParameterValues;
  readonly #weights: readonly number[];
  readonly #compressionRatio: number;
  readonly #random: Random;
  readonly #sequence: Sequence;
  #pool: Uint8Array = new Uint8Array(0);
  /** The length after which the pool repeats; 0 until it is filled. */
  #periodBytes = 0;

  /** Throws WORKLOAD_PROPERTY_UNKNOWN or _VALUE, and WORKLOAD_MODULE for invalid weights. */
  constructor(file: string, definition: WorkloadDefinition, options: WorkloadOptions) {
    super();
    this.name = file;
    this.recordCount = options.records;
    this.operationCount = options.operations;
    this.seed = options.seed;
    this.recordBytesMax = options.valueBytes;
    this.dataSet = `file ${file}`;
    this.stepNames = Object.keys(definition.steps);
    this.requires = definition.requires ?? [];
    this.timeoutMs = definition.timeoutMs ?? TIMEOUT_MS;
    const { scan, readModifyWrite: _, ...always } = OperationKind;
    this.kinds = [...Object.values(always), ...(this.requires.includes("scan") ? [scan] : [])];
    this.#definition = definition;
    this.#parameters = readParameters(definition.parameters ?? {}, options.properties ?? {});
    const texts = Object.entries(this.#parameters).map(([name, value]) => [name, String(value)]);
    this.properties = Object.fromEntries(texts);
    this.#weights = computeWeights(file, definition, this.#parameters);
    this.#compressionRatio = options.compressionRatio ?? DEFAULT_COMPRESSION_RATIO;
    this.#random = new Random(options.seed);
    const { lane = ONLY_LANE } = options;
    this.#sequence = { next: lane.index, stride: lane.count };
  }

  loadCount(index: number, count: number): number {
    if (this.#definition.load === undefined) return 0;
    return countDealt(this.recordCount, index, count);
  }

  loadClient(index: number, count: number): WorkloadClient {
    const random = this.#random.split("load");
    let record = index - count;
    // A retry creates the context again, so that it writes the same data.
    const load = (store: Store) => {
      const context = this.#createContext(random.split(record), { next: record, stride: 1 });
      return this.#definition.load!(store, record, context);
    };
    return {
      next(operation) {
        record += count;
        operation.kind = OperationKind.insert;
        operation.keyNumber = record;
        operation.step = load;
      },
    };
  }

  runClient(client: number, clients: number): WorkloadClient {
    // Filling the pool takes milliseconds, which the first step must not be charged for.
    this.#growPool(this.recordBytesMax);
    const random = this.#random.split("run").split(client);
    const context = { ...this.#createContext(random, this.#sequence), client, clients };
    const steps = Object.values(this.#definition.steps).map((step) => {
      return (store: Store) => step.run(store, context);
    });
    const weights = this.#weights.map((weight, value) => ({ value, weight }));
    const choices = new Discrete(random.split("choices"), weights);
    return {
      next(operation) {
        const index = choices.next();
        operation.kind = (FIRST_STEP_KIND + index) as OperationKind;
        operation.step = steps[index];
      },
    };
  }

  #createContext(random: Random, sequence: Sequence): LoadContext {
    const offsets = random.split("values");
    return {
      parameters: this.#parameters,
      records: this.recordCount,
      random: random.split("steps"),
      keys: createKeyDistributions(random.split("keys"), this.recordCount, sequence),
      value: (bytes = this.recordBytesMax) => this.#drawValue(offsets, bytes),
    };
  }

  #drawValue(offsets: Random, bytes: number): Uint8Array {
    if (!(Number.isInteger(bytes) && bytes >= 0 && bytes <= VALUE_BYTES_MAX)) {
      throw new RangeError(`bytes must be an integer from 0 to 2^30, got ${describeValue(bytes)}`);
    }
    this.#growPool(bytes);
    // The offset must not depend on the size of the pool, which other records may have grown (I2).
    const start = offsets.nextBelow(this.#periodBytes);
    return this.#pool.subarray(start, start + bytes);
  }

  /** The pool grows by repeating itself, which is fast and invisible to a store's compression. */
  #growPool(valueBytes: number): void {
    if (this.#periodBytes === 0) {
      this.#pool = createCompressiblePool(this.#random.split("values"), this.#compressionRatio, 0);
      this.#periodBytes = this.#pool.length;
    }
    if (this.#periodBytes + valueBytes <= this.#pool.length) return;
    const length = this.#periodBytes + Math.max(2 * valueBytes, 2 ** 16);
    const repeated = Buffer.alloc(length, this.#pool.subarray(0, this.#periodBytes));
    this.#pool = new Uint8Array(repeated.buffer);
  }
}

/** Overrides the defaults with the given texts, which must have the type of the default. */
function readParameters(
  defaults: ParameterValues,
  given: Readonly<Record<string, string>>,
): ParameterValues {
  const entries = Object.entries(defaults);
  const table = Object.fromEntries(entries.map(([name, value]) => [name, toPropertySpec(value)]));
  const reader = new PropertyReader(new Map(Object.entries(given)), table);
  const values = entries.map(([name, value]) => {
    if (typeof value === "string") return [name, given[name] ?? value];
    return [name, typeof value === "number" ? reader.number(name) : reader.boolean(name)];
  });
  return Object.freeze(Object.fromEntries(values));
}

function toPropertySpec(value: ParameterValues[string]): PropertySpec {
  if (typeof value === "number") return numberProperty(String(value), -Number.MAX_VALUE);
  return typeof value === "boolean" ? booleanProperty(String(value)) : textProperty(value);
}

function computeWeights(
  file: string,
  { steps }: WorkloadDefinition,
  parameters: ParameterValues,
): number[] {
  const createError = (text: string) => new WorkloadError("WORKLOAD_MODULE", `${file}: ${text}`);
  const weights = Object.entries(steps).map(([name, { weight = 1 }]) => {
    let value: unknown;
    try {
      value = typeof weight === "function" ? weight(parameters) : weight;
    } catch (error) {
      throw createError(`steps.${name}.weight threw ${String(error)}`);
    }
    if (isWeight(value)) return value;
    const expected = "must return a number of at least 0";
    throw createError(`steps.${name}.weight ${expected}, got ${describeValue(value)}`);
  });
  if (weights.some((weight) => weight > 0)) return weights;
  throw createError("all steps have the weight 0; give at least one a higher weight");
}
