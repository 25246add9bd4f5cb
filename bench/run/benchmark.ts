// The interface between the lifecycle (lifecycle.ts) and the methods in bench/methods/. A method is
// a kind of benchmark, such as `engines` or `ycsb`, and its spec is the user's settings for it.

import type { ResultInputs } from "../measure/result.ts";
import type { EngineRun } from "../plan/engine-defaults.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { BenchContext, HostContext } from "./context.ts";
import type { JournalPlan } from "./journal/journal.ts";
import type { Scheduler } from "./scheduler.ts";
import type { DiskUse } from "./stores/disk-space.ts";

/** The context of a benchmark method, from its preparation to the end of the benchmark. */
export interface Session
  extends HostContext,
    Pick<BenchContext, "signal" | "emit" | "out" | "earlier"> {
  /**
   * A dry run only plans: it must not start servers, connect to servers, or change directories on
   * disk.
   */
  readonly isDryRun: boolean;
  /**
   * Obtains permission to set memory limits, and rejects if they cannot be set on this system. A
   * dry run only warns. Does nothing if no run has a limit.
   */
  allowMemoryLimits(runs: readonly { readonly memoryBytes?: number | undefined }[]): Promise<void>;
  /**
   * Builds the missing drivers among the engines, and resolves to whether it has. In a dry run and
   * after an interrupt they stay unbuilt, and the method must plan without them.
   */
  provideEngines(engines: readonly string[]): Promise<boolean>;
  /**
   * Registers a cleanup that runs when the benchmark ends for any reason, in reverse order of
   * registration.
   */
  defer(release: () => void | Promise<void>): void;
  /** Stops the benchmark as an interrupt does, and makes it fail with this error. */
  fail(error: unknown): void;
}

/**
 * Validates a spec and plans its benchmark. An invalid spec is rejected before anything is
 * measured.
 */
export type Method<Details> = (session: Session) => Promise<Benchmark<Details>>;

export interface Benchmark<Details> {
  /** The parent of the data directories. The result records its file system. */
  readonly dataParent: string;
  /** False if no check of the space is needed. Default: each store is removed after its trial. */
  readonly diskUse?: DiskUse | false;
  /** The spec in the form of an experiment file, with its defaults. The result records it. */
  readonly spec: NonNullable<ResultInputs["experiment"]>;
  /** The engine configurations: at least one entry for each engine, cache size and cluster. */
  readonly engines: readonly EngineRun[];
  /** The compared programs and databases, for a journal with a spec. Default: none. */
  readonly externalStores?: readonly StoreVersion[];
  /** Whether the result includes the source of the user's modules. Default: false. */
  readonly withCode?: boolean | undefined;
  /** The document that `--dry-run --json` prints. `leftOut` says why some runs are skipped. */
  readonly plan: { readonly runs: readonly PlannedRun[]; readonly leftOut: readonly string[] };
  /** Present if an interrupted benchmark can be resumed in the same output directory. */
  readonly journal?: JournalPlan;
  /** Whether the journal is the only file that is written. Default: false. */
  readonly omitsReport?: boolean;
  /** Describes the remaining work, which is the work not yet recorded in the journal. */
  describe(scheduler: Scheduler): Promise<PlanDescription>;
  /**
   * Runs the benchmark. After an interrupt, or an error once some rows exist, resolves with the
   * rows so far.
   */
  measure(scheduler: Scheduler): Promise<Measurement<Details>>;
}

export interface StoreVersion {
  readonly name: string;
  /** The text that the rows of the store have in `engineVersion`. */
  readonly version: string;
}

export interface PlanDescription {
  /**
   * The estimated duration, or 0 if the speed is unknown. The remaining time is then extrapolated
   * from the progress alone.
   */
  readonly estimatedMs: number;
  /** Receives each estimate of the remaining time, and returns the one to report instead. */
  readonly reviewEstimate?: (remainingMs: number) => number;
  /** The number of measured runs; absent if it depends on their results. */
  readonly runs?: number | undefined;
  /** A few lines that are shown before measuring, and in a dry run. */
  readonly summary: readonly string[];
  /** Further lines for a dry run. */
  readonly details: readonly string[];
}

/** When and where the rows of a result were measured. */
export type Provenance = Pick<
  ResultInputs,
  "startedAtMs" | "finishedAtMs" | "environment" | "sessions" | "merge"
>;

type MeasuredFields = "kind" | "title" | "seed" | "config" | "skipped" | "rows" | "partial";
type AnswerFields = "choices" | "answer" | "quorumAdvice" | "claims";

export interface Measurement<Details>
  extends Pick<ResultInputs, MeasuredFields | AnswerFields | "protocols" | "typedNotes"> {
  /** Warnings in addition to those about the machine. */
  readonly warnings?: readonly string[];
  /** Present if the rows were measured elsewhere, and only read by this benchmark. */
  readonly provenance?: Provenance | undefined;
  /** The error that ended the benchmark early. Not set for an interrupt. */
  readonly failure?: unknown;
  /** Method-specific findings that are not part of the result. */
  readonly details: Details;
}
