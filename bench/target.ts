// How a target describes itself. A target is what a run measures, together with where that runs.
// The planner checks each run against the description (plan/compatibility.ts), and the rest of the
// harness asks the questions of targets.ts, so that no code depends on a target's name.
//
// Every process loads all descriptions. So each has only data and dynamic imports.

import type { Row } from "../reports/model/result.ts";
import type { RunProgress } from "./measure/progress.ts";
import type { RunSettings } from "./plan/combinations.ts";
import type { PlannedRun, RunFault } from "./plan/planned-run.ts";
import type { Incompatibility } from "./plan/settings-validator.ts";
import type { RunTarget, RunTargetOptions } from "./targets/run-target.ts";

/** The settings that every target with a store accepts. */
export const STORE_SETTINGS = ["durability", "cache", "workload", "load"] as const;
/** The settings that every cluster accepts. */
export const NODE_SETTINGS = ["engine", "cluster", "keyspace", "consistency", "faults"] as const;
/** The settings that replay a trace. */
export const TRACE_SETTINGS = ["workload.trace", "load.speed"] as const;

interface Description {
  /** A phrase for the description of the setting `target`. */
  readonly summary: string;
  /**
   * The paths of the settings that it accepts (spec/table.ts). A group includes its members, except
   * those that some target lists by themselves, such as `workload.cold`.
   */
  readonly settings: readonly string[];
  /** Settings of which an experiment must have at least one, and their description in the error. */
  readonly requires?: { readonly anyOf: readonly string[]; readonly text: string };
  /** Checks the rules that only this target has. Resolves to undefined if it can do the run. */
  readonly findProblem?: (run: RunSettings) => Promise<Incompatibility | undefined>;
}

interface StoreDescription extends Description {
  /**
   * `engine`: one engine, which the clients call directly. `cluster`: ringbench's nodes.
   * `database`: another product, whose capabilities are known only once it is connected.
   */
  readonly store: "engine" | "cluster" | "database";
  /** For time estimates. */
  readonly speed: {
    /** Operations per second with one replica per key, on two slow cores with 16 clients. */
    readonly opsPerSec: number;
    /** Time to start and stop the store, with its final compactions or waits for replicas. */
    readonly startMs: number;
  };
  /** The faults that it can inject. Default: none. */
  readonly faults?: readonly RunFault["kind"][];
  /** The time within which the other nodes declare a killed one down. */
  readonly detectionMs?: number;
  /** Lists the servers that a fault can name. Default: the nodes of the run's cluster. */
  readonly listServers?: (run: RunSettings) => Promise<string[]>;
  /** Whether several load generators (`cores`) can share the store. Default: false. */
  readonly hasSeveralGenerators?: boolean;
  /** Marks a cluster in the names of rows. Stored results have it, so it must not change. */
  readonly label?: string;
}

export interface RealTimeTarget extends StoreDescription {
  /**
   * `client`: in the process that sends the load. `children`: in processes that ringbench can
   * start. `elsewhere`: on nodes that are already running, with their own settings.
   */
  readonly place: "client" | "children" | "elsewhere";
  readonly open: (options: RunTargetOptions) => Promise<RunTarget>;
  /** Removes a `RunTarget.temporarySpace` that a killed process has left behind. */
  readonly clearSpace?: (run: PlannedRun, space: string, tls?: string) => Promise<void>;
}

/** A store in virtual time. It is opened on a thread that has no real clock. */
interface SimulatedTarget extends StoreDescription {
  readonly place: "simulator";
  readonly open: (run: PlannedRun) => Promise<RunTarget>;
}

/** A target without a store, which calculates its row on such a thread. */
interface Calculation extends Description {
  readonly store: "none";
  readonly place: "nowhere";
  readonly estimateMs: (run: PlannedRun) => number;
  readonly compute: (run: PlannedRun, progress: RunProgress) => Promise<Row>;
}

export type StoreTarget = RealTimeTarget | SimulatedTarget;
export type Target = StoreTarget | Calculation;
