// The interface between the load loops and stores, and the outcomes of operations.

import type { Cursor, ScanChunk, ScanOptions } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { StoreCalls } from "../../reports/model/result.ts";
import type { RowNote } from "../../reports/model/row/row-notes.ts";
import { type Operation, OperationKind } from "../../workloads/workload.ts";
import type { Timer } from "./time/timer.ts";

export const Outcome = {
  ok: 0,
  notFound: 1,
  error: 2,
  /** A value that was read failed verification. */
  unexpectedState: 3,
} as const;
export type Outcome = (typeof Outcome)[keyof typeof Outcome];

/** YCSB's names of the outcomes (its Status), indexed by outcome. */
export const OUTCOME_NAMES = ["OK", "NOT_FOUND", "ERROR", "UNEXPECTED_STATE"] as const;

/** Returned in place of an outcome when the store returned a promise. */
export const PENDING = -1;

export type TargetResult = Outcome | typeof PENDING;

/**
 * Executes the operations of logical clients. The load loops (closed-loop.ts, open-loop.ts) are
 * independent of the store: they start an operation and, while it is pending, wait for the promise
 * and resume it.
 *
 * An operation proceeds as follows:
 *
 *   result = target.start(client, operation)
 *   while result is PENDING:
 *     wait for target.pending
 *     result = target.resume(client, ..., value), or target.fail(client, ..., error) if rejected
 *   read the clock, record
 *   target.finish(client, ...): untimed work, such as verifying values and acknowledging inserts
 *
 * Operations that complete synchronously do not allocate.
 *
 * All times are in nanoseconds. In closed loop, `intendedNs` is when the client was ready.
 */
export interface Target {
  /**
   * The promise for the most recent PENDING result. Several clients may wait for the same promise.
   */
  readonly pending: Promise<unknown>;
  /** Whether the store runs in other processes, which may need the core of the waiting thread. */
  readonly isElsewhere?: boolean;
  /** Operations whose OperationKind is less than this value do not need a call of `finish`. */
  readonly finishFromKind: number;
  start(client: number, operation: Operation): TargetResult;
  resume(client: number, operation: Operation, value: unknown): TargetResult;
  /**
   * Handles an error from a rejected promise or thrown within `start`: counts it and keeps a
   * sample.
   */
  fail(client: number, operation: Operation, error: unknown): TargetResult;
  finish(
    client: number,
    operation: Operation,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void;
  /** Nanoseconds before the same operation is retried; -1 for no retry. */
  retryDelayNs(client: number, operation: Operation, outcome: Outcome): number;
  /** Returns additional notes for the result row. Called at the end of the phase. */
  notes?(): readonly RowNote[];
  /**
   * The error that prevents the run from continuing, if any. The load loops stop once it is set.
   */
  readonly fatal: unknown;
  /** The calls that the steps of a workload file have made since the warm-up. */
  readonly storeCalls?: StoreCalls;
  /** The mean size of the values that those calls have read and written, if there were any. */
  readonly meanValueBytes?: number | undefined;
  /** Called at the end of the warm-up, if there is one. */
  onMeasurement?(): void;
  /** Settles like the load loop, or earlier if an operation does not end and must be abandoned. */
  supervise?(loop: Promise<void>, options: SupervisionOptions): Promise<void>;
}

export interface SupervisionOptions {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly signal: AbortSignal;
}

const NO_BYTES = new Uint8Array(0);

export function newOperation(): Operation {
  return {
    kind: OperationKind.read,
    keyNumber: 0,
    key: NO_BYTES,
    value: NO_BYTES,
    field: -1,
    scanLength: 0,
    group: undefined,
    range: undefined,
    isCopied: false,
  };
}

/** Whether the operation may need several requests: a read, and a write of the merged record. */
export function isMultiStep(operation: Operation): boolean {
  return operation.kind === OperationKind.readModifyWrite || operation.field >= 0;
}

export function toScanOptions({ key, scanLength, range }: Operation): ScanOptions {
  if (range === undefined) return { gte: key, limit: scanLength };
  const { gte, lt, limit, reverse, keysOnly } = range;
  return lt === undefined
    ? { gte, limit, reverse, keysOnly }
    : { gte, lt, limit, reverse, keysOnly };
}

/** Continues a scan from a pending chunk to its end. Resolves to the total number of records. */
export async function finishScan(
  cursor: Cursor,
  first: Promise<ScanChunk | undefined>,
  rowsBefore: number,
): Promise<number> {
  let rows = rowsBefore;
  try {
    for (let chunk = await first; chunk !== undefined; chunk = await cursor.next()) {
      rows += readChunk(chunk);
    }
  } finally {
    await cursor.close();
  }
  return rows;
}

/** Reads every key and value of a chunk, as a user would. Returns the number of records. */
export function readChunk(chunk: ScanChunk): number {
  const count = chunk.count;
  for (let i = 0; i < count; i++) {
    chunk.key(i);
    chunk.value(i);
  }
  return count;
}
