// `ringbench/workload`: the types of a workload file. See docs/extend/own-workload.md.

import type { Random } from "../random.ts";

/** A key or a value. A string is stored as UTF-8. */
export type Bytes = string | Uint8Array;

export type BatchWrite =
  | { readonly type: "put"; readonly key: Bytes; readonly value: Bytes }
  | { readonly type: "delete"; readonly key: Bytes };

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Clusters and databases refuse `reverse` and `keysOnly`. Any other name is an error. */
export interface ScanOptions {
  /** Goes downwards, starting at the greatest key that is not above `from`. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The scan stops before this key, in its own direction: it is exclusive. Default: none. */
  readonly end?: Bytes | undefined;
  /** Returns only keys that begin with these bytes. Default: all keys. */
  readonly prefix?: Bytes | undefined;
  /** Reads no values, so the `value` of each entry is empty. Default: false. */
  readonly keysOnly?: boolean | undefined;
}

/**
 * The store under test, valid until the step returns. It copies all arguments, so the caller may
 * reuse its buffers at once. All bytes that it returns are Node's Buffers.
 */
export interface Store {
  /** Resolves to undefined if the key is absent. */
  get(key: Bytes): Promise<Uint8Array | undefined>;
  /** Resolves to the values in the order of the keys. */
  getMany(keys: readonly Bytes[]): Promise<(Uint8Array | undefined)[]>;
  /** It has no options: the run's `durability` decides whether it syncs. */
  put(key: Bytes, value: Bytes): Promise<void>;
  delete(key: Bytes): Promise<void>;
  /** The last write to a key wins. Add `atomicBatch` to `requires` if the batch must be atomic. */
  batch(writes: readonly BatchWrite[]): Promise<void>;
  /**
   * Reads up to `limit` records in key order, starting at `from`, inclusive. With undefined, it
   * starts at the first key of the prefix or of the store, or in reverse at the last one. Add
   * `scan` to `requires`.
   */
  scan(from: Bytes | undefined, limit: number, options?: ScanOptions): Promise<Entry[]>;
}

/** Each function draws an integer 0 <= x < count. The default count is the number of records. */
export interface KeyDistributions {
  readonly uniform: (count?: number) => number;
  /** Zipf's law with the exponent `theta` (default: 0.99). The popular numbers are scattered. */
  readonly zipfian: (count?: number, theta?: number) => number;
  /** Like `zipfian`, but the highest numbers are the most popular. */
  readonly latest: (count?: number, theta?: number) => number;
  /** The lowest `dataFraction` (0.2) of the numbers gets `drawFraction` (0.8) of the draws. */
  readonly hotspot: (count?: number, dataFraction?: number, drawFraction?: number) => number;
  /** The highest `dataFraction` (0.857) of the numbers gets 95 % of the draws, as in YCSB. */
  readonly exponential: (count?: number, dataFraction?: number) => number;
  /** Counts upwards and wraps around. All clients share the position. */
  readonly sequential: (count?: number) => number;
}

export type ParameterValues = Readonly<Record<string, number | string | boolean>>;

export interface LoadContext<Parameters = ParameterValues> {
  /** The module's parameters, after the run's `properties` have overridden their defaults. */
  readonly parameters: Readonly<Parameters>;
  /** The run's setting `records`. */
  readonly records: number;
  /** A stream that depends only on the run's seed and on the client, or the loaded record. */
  readonly random: Random;
  readonly keys: KeyDistributions;
  /**
   * Returns bytes that compress to the run's `compressionRatio`. The default length is the run's
   * setting `value`. The bytes are shared, so copy them before changing them.
   */
  readonly value: (bytes?: number) => Uint8Array;
}

export interface StepContext<Parameters = ParameterValues> extends LoadContext<Parameters> {
  /** The number of this client, 0 <= client < clients. A client runs one step at a time. */
  readonly client: number;
  readonly clients: number;
}

export interface Step<Parameters = ParameterValues> {
  /** How often the step is chosen, relative to the other steps. Default: 1. */
  readonly weight?: number | ((parameters: Readonly<Parameters>) => number);
  /** Its latency is the time until it has returned and all its store calls have completed. */
  run(store: Store, context: StepContext<Parameters>): Promise<unknown>;
}

/** A capability that only some stores have. */
export type Requirement = "scan" | "atomicBatch";

/** A workload file exports this object as `workload`, or as its default export. */
export interface Workload<Parameters = ParameterValues> {
  /** The parameters with their defaults. The setting `properties` overrides and sweeps them. */
  readonly parameters?: Parameters;
  /** Stores that lack one of these are left out. */
  readonly requires?: readonly Requirement[];
  /** The run fails if a step, or the load of one record, takes longer. Default: 30,000. */
  readonly timeoutMs?: number;
  /** Called once for each number 0 <= record < records, in any order, and not measured. */
  load?(store: Store, record: number, context: LoadContext<Parameters>): Promise<unknown>;
  readonly steps: Readonly<Record<string, Step<Parameters>>>;
}
