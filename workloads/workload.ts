// The interfaces between workloads and the load generator.
//
// Workloads are pure and seeded: the same workload, seed and client index give the same operations,
// regardless of the store's responses. No operation allocates. The exception is the workload of a
// user's file (steps/), whose operations are functions.
//
// Neither the data nor the mix may depend on the number of clients: what they write must compress
// alike, and together they must use the same keys as often as a single client does.

import type { Store } from "./steps/public.ts";

/** Kinds of operation as small integers, which can index typed arrays. */
export const OperationKind = {
  read: 0,
  update: 1,
  insert: 2,
  scan: 3,
  readModifyWrite: 4,
  delete: 5,
} as const;
export type OperationKind = (typeof OperationKind)[keyof typeof OperationKind];

export function isWrite(kind: OperationKind): boolean {
  return (
    kind === OperationKind.update ||
    kind === OperationKind.insert ||
    kind === OperationKind.readModifyWrite
  );
}

/** The `value` of an operation that does not write. */
export const EMPTY_VALUE = new Uint8Array(0);

/** YCSB's names of the kinds, indexed by kind. */
export const OPERATION_NAMES = [
  "READ",
  "UPDATE",
  "INSERT",
  "SCAN",
  "READ-MODIFY-WRITE",
  "DELETE",
] as const;

/** The kind of a workload file's first step. The kinds below it include the recorder's extras. */
export const FIRST_STEP_KIND = 10;

/**
 * One operation, filled in by `WorkloadClient.next` and reused. `key` and `value` are views of
 * buffers that the client owns, valid until its next call of `next`.
 */
export interface Operation {
  kind: OperationKind;
  /**
   * The number from which the key is derived; negative for a key that is meant to be absent. For an
   * insert, pass it to `Workload.acknowledge`.
   */
  keyNumber: number;
  key: Uint8Array;
  /**
   * The bytes to write for update, insert and readModifyWrite; otherwise empty. If `field` is -1,
   * they are a complete record. Otherwise they are one field, and the store must read the record,
   * merge the field and write it back.
   */
  value: Uint8Array;
  /** 0-based index of the field to read or update; -1 means all fields. */
  field: number;
  /** Number of records to scan; 0 for the other kinds. */
  scanLength: number;
  /** Present if one call has several keys. It then replaces `key`, `keyNumber` and `value`. */
  group?: KeyGroup | undefined;
  /** Whether the caller copies the operation before any client draws another. Default: false. */
  readonly isCopied?: boolean;
  /** Present for a scan that does more than read records from `key` upwards. */
  range?: ScanRange | undefined;
  /** For a trace that is replayed in time, the TTL of a written record; 0 for none. */
  expireSeconds?: number;
  /** For a workload file, the function to run. Only `kind` and `keyNumber` apply then. */
  step?: ((store: Store) => unknown) | undefined;
}

/** The keys of a batch or a multi-get. Only the first `count` entries of its lists are valid. */
export interface KeyGroup {
  count: number;
  readonly keyNumbers: number[];
  /** Those of a multi-get have no further entries. */
  readonly keys: Uint8Array[];
  readonly values: Uint8Array[];
}

/** See `ScanOptions` of an engine. */
export interface ScanRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array | undefined;
  readonly limit: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
}

export interface ScanMode {
  readonly isByPrefix: boolean;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
}

/** The `AccessOptions` (access.ts) that apply to the kinds of a workload. */
export interface Access {
  readonly batch: number;
  readonly multiGet: number;
  readonly misses: number;
  readonly scanMode: ScanMode | undefined;
  /** The expected number of keys in a call. A scan counts as one. */
  readonly keysPerCall: number;
}

/** The operations of one logical client. */
export interface WorkloadClient {
  next(operation: Operation): void;
}

/**
 * The position of one load generator among several. Each generator inserts a disjoint set of
 * records.
 */
export interface Lane {
  /** 0 to `count` - 1. */
  readonly index: number;
  readonly count: number;
}

/**
 * Maps a generator's local key number `n` to a global one. The first `loaded` records are shared by
 * all generators; later inserts are interleaved, so that they never collide.
 */
export function toGlobalKeyNumber(n: number, loaded: number, { index, count }: Lane): number {
  return n < loaded ? n : loaded + (n - loaded) * count + index;
}

export const ONLY_LANE: Lane = { index: 0, count: 1 };

/** Whether a value that was read is the one written under this key. */
export type ValueCheck = (keyNumber: number, key: Uint8Array, value: Uint8Array) => boolean;

export interface Workload {
  readonly name: string;
  /** Number of records that the load phase inserts. */
  readonly recordCount: number;
  /** Number of operations in the run phase; 0 means until a time limit. */
  readonly operationCount: number;
  /** All properties with their effective values, including defaults, for the report. */
  readonly properties: Readonly<Record<string, string>>;
  /** Those of `properties` that every heading must state, because the ranking depends on them. */
  readonly decidingProperties?: Readonly<Record<string, string>> | undefined;
  readonly seed: number;
  /** Kinds of operation in the run phase. */
  readonly kinds: readonly OperationKind[];
  /** Present if the operations of the run phase may have a `group`, a `range` or absent keys. */
  readonly access?: Access | undefined;
  /** For a workload file, the names of the kinds from FIRST_STEP_KIND upwards. */
  readonly stepNames?: readonly string[];
  /**
   * Identifies the records of the load phase. Workloads with the same `dataSet` can share a store.
   */
  readonly dataSet: string;
  /** Size of the largest record in bytes. */
  readonly recordBytesMax: number;
  /** The part of a mean record that a `padded` key fills with one character. Default: 0. */
  readonly paddingShare?: number;
  /** Number of fields in a record. */
  readonly fieldCount: number;
  /** The inserts of client `index` of `count`; call next() exactly `loadCount` times. */
  loadClient(index: number, count: number): WorkloadClient;
  /** Returns the number of inserts that `loadClient(index, count)` issues. */
  loadCount(index: number, count: number): number;
  /** The operations of client `index` of `count` in the run phase. */
  runClient(index: number, count: number): WorkloadClient;
  /** Reports an acknowledged insert, which makes the key available to later operations. */
  acknowledge(keyNumber: number): void;
  /** Replaces one field of a record; returns a new record, or a view valid until the next call. */
  mergeField(record: Uint8Array, field: number, value: Uint8Array): Uint8Array;
  /** Verifies values that were read; undefined unless YCSB's dataintegrity is on. */
  readonly check: ValueCheck | undefined;
}

/** Returns how many of `total` records client `index` of `count` gets when dealt in turn. */
export function countDealt(total: number, index: number, count: number): number {
  return Math.max(0, Math.ceil((total - index) / count));
}

/**
 * The base of workloads whose records have a single field, whose operations do not depend on
 * acknowledgements, and which do not verify the values that they read.
 */
export abstract class PlainWorkload {
  readonly fieldCount = 1;
  readonly check = undefined;

  acknowledge(): void {}

  mergeField(_record: Uint8Array, _field: number, value: Uint8Array): Uint8Array {
    return value;
  }
}
