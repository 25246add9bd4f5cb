// The interface between the lifecycle (lifecycle.ts) and the methods in bench/methods/.

import type { ResultFacts } from "../measure/result.ts";
import type { EngineRun } from "../plan/engine-defaults.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { BenchContext, HostContext } from "./context.ts";
import type { JournalPlan } from "./journal.ts";
import type { Scheduler } from "./scheduler.ts";

/** The context of a method, from its preparation to the end of its benchmark. */
export interface Session
  extends HostContext,
    Pick<BenchContext, "signal" | "emit" | "out" | "earlier"> {
  /** A dry run only plans: it must not start servers, connect to any, or change folders. */
  readonly isDryRun: boolean;
  /** Does nothing in a dry run, or if no run has a limit. Rejects where limits cannot be set. */
  allowMemoryLimits(runs: readonly { readonly memoryBytes?: number | undefined }[]): Promise<void>;
  /** Registers work for the end of the benchmark, however it ends. The latest runs first. */
  defer(release: () => void | Promise<void>): void;
}

/** Checks a spec and plans its benchmark. Rejects before anything is measured if it is wrong. */
export type Method<Details> = (session: Session) => Promise<Benchmark<Details>>;

export interface Benchmark<Details> {
  /** The parent of the folders for data. The result describes its file system. */
  readonly dataParent: string;
  /** The spec in the form of an experiment file, with its defaults. The result records it. */
  readonly spec: NonNullable<ResultFacts["experiment"]>;
  /** At least one entry for each engine, cache size and cluster. */
  readonly engines: readonly EngineRun[];
  /** Whether the result carries the code of the user's modules. Default: false. */
  readonly withCode?: boolean | undefined;
  /** The document of `--dry-run --json`. */
  readonly plan: { readonly runs: readonly PlannedRun[]; readonly leftOut: readonly string[] };
  /** Present if an interrupted benchmark can be continued in the same output folder. */
  readonly journal?: JournalPlan;
  /** Describes the work that the journal lacks. */
  describe(scheduler: Scheduler): Promise<PlanDescription>;
  /** Resolves with the rows so far after an interrupt, and after an error that came too late. */
  measure(scheduler: Scheduler): Promise<Measurement<Details>>;
}

export interface PlanDescription {
  /** 0 if the speed is unknown: the remaining time then follows from the progress alone. */
  readonly estimatedMs: number;
  /** The number of measured runs; absent if it depends on their results. */
  readonly runs?: number | undefined;
  /** A few lines that are shown before measuring, and in a dry run. */
  readonly summary: readonly string[];
  /** Further lines for a dry run. */
  readonly details: readonly string[];
}

type MeasuredFacts = "kind" | "title" | "seed" | "config" | "skipped" | "rows" | "partial";

export interface Measurement<Details>
  extends Pick<ResultFacts, MeasuredFacts | "choices" | "answer" | "claims"> {
  /** Warnings beside those about the machine. */
  readonly warnings?: readonly string[];
  /** The error that ended the benchmark early, except for an interrupt. */
  readonly failure?: unknown;
  /** What the method has found beyond the result. */
  readonly details: Details;
}
