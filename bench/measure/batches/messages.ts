// What the runner and the workers of the batch check (check.ts) send to each other.

import type { EngineOptions } from "../../../engines/engine.ts";
import type { WorkloadOptions } from "../../../workloads/catalogue.ts";

/** The parts of a run that decide how its batches reach its engine. */
export interface BatchTask {
  readonly engine: string;
  readonly options: Pick<EngineOptions, "durability" | "cacheBytes" | "settings">;
  readonly clients: number;
  readonly workloadName: string;
  readonly workloadOptions: Omit<WorkloadOptions, "trace">;
}

/** The length of the value of a delete. */
export const NO_VALUE = -1;

/** A batch of a run without its contents. The lists have an entry for each write. */
export interface BatchShape {
  readonly keyLengths: Int32Array;
  readonly valueLengths: Int32Array;
  /** The total length of the keys and values. */
  readonly bytes: number;
  /** Whether the keys exist before the batch. */
  readonly changesRecords: boolean;
  readonly isSorted: boolean;
}

/** A new store, and the batches that it gets. */
export interface BatchRound {
  /** An empty folder, for the store and the count of its acknowledgements. */
  readonly dir: string;
  readonly shape: BatchShape;
}

export interface KillPlan {
  /** From 0 to 1, and different for each kill. */
  readonly fraction: number;
  /**
   * Whether the writer leaves out what would take longer than a fast commit: the threads of a
   * driver's clients, and saving each acknowledgement of a small batch.
   */
  readonly isLean: boolean;
}

/** A batch that was not as it should be. */
export interface BatchFinding {
  readonly kind: "torn" | "incomplete";
  /** The writes that had no effect, and the position of the first, from 1. */
  readonly missingCount: number;
  readonly firstMissing: number;
  readonly noun: "puts" | "deletes" | "writes";
}

/** Sent once the batches of the run are under way. */
export interface WritingNote {
  /** A time in which the writer passes through all its phases at least once. */
  readonly periodMs: number;
}

type Inspection = { readonly finding: BatchFinding | undefined };

export interface BatchRequests {
  listShapes: { ask: { readonly dir: string }; answer: { readonly shapes: BatchShape[] } };
  /** Writes one batch. */
  probe: { ask: BatchRound; answer: object };
  /** Writes a few batches, and reads each after its acknowledgement. */
  writeAndRead: { ask: BatchRound; answer: Inspection };
  /** Writes until it is killed. */
  write: { ask: BatchRound & KillPlan; answer: object };
  /** Reopens the store of a killed writer. */
  inspect: { ask: BatchRound; answer: Inspection };
}
