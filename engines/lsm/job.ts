// Background jobs and their results as plain data, which can be sent to another thread.

import { EngineError, type EngineErrorCode } from "../errors.ts";
import type { File } from "../storage/filesystem.ts";
import type { TableFacts } from "./table-file.ts";
import type { TableImageParts } from "./table-image.ts";
import type { TableOptions } from "./table-writer.ts";

interface CommonJob {
  readonly dir: string;
  readonly tableOptions: TableOptions;
  /** The sequences of the open snapshots, ascending. */
  readonly snapshots: readonly number[];
}

/** Writes a sealed memtable as a table of level 0. */
export interface FlushJob extends CommonJob {
  readonly kind: "flush";
  readonly tableId: number;
  /** The image of the log (`LogImage`), and the end of its last record. */
  readonly memory: ArrayBufferLike;
  readonly endOffset: number;
}

/** A range of keys, both inclusive. */
export interface KeyRange {
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

/** From the start on, up to before the end; undefined for the first or the last key. */
export interface PartRange {
  readonly start: Uint8Array | undefined;
  readonly end: Uint8Array | undefined;
}

/** Merges tables. */
export interface CompactionJob extends CommonJob {
  readonly kind: "compaction";
  /** Keys that are merged of all groups but the last, which has no others; absent for all keys. */
  readonly range?: PartRange | undefined;
  /** The ids of tables, newest group first; the tables of a group ascend. */
  readonly groups: readonly (readonly number[])[];
  /** Ranges of keys of which other tables may hold older versions; each list ascends. */
  readonly older: readonly (readonly KeyRange[])[];
  /** Ids for the output. When they are used up, the last table grows. */
  readonly outputIds: readonly number[];
  /** The size at which a table ends, in bytes. */
  readonly tableBytes: number;
  /** The ids of value files that are mostly garbage: values move out of them. */
  readonly emptied: readonly number[];
}

/** Unpacks a table into memory (table-image.ts). */
export interface UnpackJob {
  readonly kind: "unpack";
  readonly dir: string;
  readonly tableId: number;
}

export type Job = FlushJob | CompactionJob | UnpackJob;

export interface JobResult {
  /** The new tables in the order of their keys, all durable. */
  readonly tables: readonly TableFacts[];
  readonly bytesRead: number;
  readonly bytesWritten: number;
  /** Entries that were read of tables of which the job merges a range of keys. */
  readonly rangeEntries?: number;
  readonly image?: TableImageParts;
}

/**
 * Runs a job in steps, so that urgent work can go first. Yields the bytes of each step, and also
 * finished files, which have to be synced and closed before the result counts.
 */
export type JobSteps = Generator<number | File, JobResult>;

/** How jobs run: without a pause, or with rests in which other threads have the cores. */
export const Pace = { full: 0, spread: 1 } as const;
export type Pace = (typeof Pace)[keyof typeof Pace];

export interface JobRequest {
  readonly number: number;
  readonly job: Job;
}

export type JobReport =
  | { readonly kind: "loaded" }
  | { readonly kind: "progress"; readonly number: number; readonly bytes: number }
  | { readonly kind: "done"; readonly number: number; readonly result: JobResult }
  | { readonly kind: "failed"; readonly number: number; readonly failure: PlainError };

/** An EngineError as data, since class instances cannot be sent to another thread. */
interface PlainError {
  readonly code: EngineErrorCode;
  readonly message: string;
  readonly file: string | undefined;
  readonly offset: number | undefined;
}

export function plainError(error: unknown): PlainError {
  if (error instanceof EngineError) {
    const { code, message, file, offset } = error;
    return { code, message, file, offset };
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { code: "ENGINE_IO", message, file: undefined, offset: undefined };
}

export function engineError({ code, message, file, offset }: PlainError): EngineError {
  return new EngineError(code, message, {
    ...(file === undefined ? {} : { file }),
    ...(offset === undefined ? {} : { offset }),
  });
}
