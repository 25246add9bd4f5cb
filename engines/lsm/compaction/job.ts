// Background jobs and their results as plain data, which can be sent to another thread.

import { EngineError, type EngineErrorCode } from "../../errors.ts";
import type { File } from "../../storage/filesystem.ts";
import type { TableMetadata } from "../table/table-file.ts";
import type { TableImageBuffers } from "../table/table-image.ts";
import type { TableOptions } from "../table/table-writer.ts";

interface CommonJob {
  readonly dir: string;
  readonly tableOptions: TableOptions;
  /** The sequence numbers of the open snapshots, in ascending order. */
  readonly snapshots: readonly number[];
}

/** Writes a sealed memtable as a table of level 0. */
export interface FlushJob extends CommonJob {
  readonly kind: "flush";
  readonly tableId: number;
  /**
   * The memtable's in-memory copy of its log (`LogImage`), and the offset at which its last record
   * ends.
   */
  readonly memory: ArrayBufferLike;
  readonly endOffset: number;
}

/** A range of keys; both bounds are inclusive. */
export interface KeyRange {
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

/** A key range from `start` (inclusive) to `end` (exclusive). An undefined bound is unlimited. */
export interface PartRange {
  readonly start: Uint8Array | undefined;
  readonly end: Uint8Array | undefined;
}

/**
 * The fraction of `tableBytes` from which an output table may end at a table boundary of the next
 * level. Smaller tables make smaller merges, which need less space and divide evenly among threads.
 */
export const SPLIT_FRACTION_MIN = 1 / 4;

/** Merges tables. */
export interface CompactionJob extends CommonJob {
  readonly kind: "compaction";
  /**
   * Limits the merge to this key range; absent to merge all keys. The last group has no keys
   * outside the range.
   */
  readonly range?: PartRange | undefined;
  /** The ids of the input tables, newest group first. The tables of a group are sorted by key. */
  readonly groups: readonly (readonly number[])[];
  /** Whether the last group is in the output level, so that its untouched tables can stay. */
  readonly keepsUntouched?: boolean | undefined;
  /** The key ranges of other tables that may hold older versions. Each list is sorted by key. */
  readonly older: readonly (readonly KeyRange[])[];
  /** The ids for the output tables. If they run out, the last table grows beyond `tableBytes`. */
  readonly outputIds: readonly number[];
  /** The target size of an output table, in bytes. */
  readonly tableBytes: number;
  /** The ids of value files that are mostly garbage. The job moves live values out of them. */
  readonly garbageValueFiles: readonly number[];
}

/** Decompresses an entire table into an in-memory copy, its image (table-image.ts). */
export interface UnpackJob {
  readonly kind: "unpack";
  readonly dir: string;
  readonly tableId: number;
}

export type Job = FlushJob | CompactionJob | UnpackJob;

export interface JobResult {
  /** The new tables in the order of their keys. */
  readonly tables: readonly TableMetadata[];
  readonly bytesRead: number;
  readonly bytesWritten: number;
  /** The number of entries read from tables that the job merges only within its key range. */
  readonly rangeEntries?: number;
  /** The input tables that stay in the output level. */
  readonly keptIds?: readonly number[];
  readonly image?: TableImageBuffers;
}

/**
 * Runs a job in steps, so that urgent work can run in between. Yields the number of bytes processed
 * in each step. Also yields finished files. Before using the result, the caller must sync and close
 * them, and sync the directory if the result has tables.
 */
export type JobSteps = Generator<number | File, JobResult>;

/**
 * How jobs run: `full` without pauses, or `spread` with pauses that leave the cores to other
 * threads.
 */
export const Pace = { full: 0, spread: 1 } as const;
export type Pace = (typeof Pace)[keyof typeof Pace];

/** The `workerData` of the worker thread. */
export interface JobThreadData {
  /** A shared cell that holds the current `Pace`. */
  readonly pace: Int32Array<SharedArrayBuffer>;
  /** Whether the thread runs at a lower priority than the one that serves requests. */
  readonly yieldsCores: boolean;
}

/** A job for the worker thread. Its reports (`JobReport`) carry the same `number`. */
export interface JobRequest {
  readonly number: number;
  readonly job: Job;
}

export type JobReport =
  | { readonly kind: "loaded" }
  | { readonly kind: "progress"; readonly number: number; readonly bytes: number }
  /** The job only waits for its syncs, so the thread can start another. */
  | { readonly kind: "syncing"; readonly number: number }
  | {
      readonly kind: "done";
      readonly number: number;
      readonly result: JobResult;
      /** The size of the thread's heap and buffers. */
      readonly memoryBytes: number;
    }
  | { readonly kind: "failed"; readonly number: number; readonly failure: PlainError };

/** An EngineError as data, since class instances cannot be sent to another thread. */
interface PlainError {
  readonly code: EngineErrorCode;
  readonly message: string;
  readonly file: string | undefined;
  readonly offset: number | undefined;
}

export function toPlainError(error: unknown): PlainError {
  if (error instanceof EngineError) {
    const { code, message, file, offset } = error;
    return { code, message, file, offset };
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { code: "ENGINE_IO", message, file: undefined, offset: undefined };
}

export function fromPlainError({ code, message, file, offset }: PlainError): EngineError {
  return new EngineError(code, message, { file, offset });
}
