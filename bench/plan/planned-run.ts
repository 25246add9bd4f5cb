// Runs and starts as plain data with everything that affects the measurement. Runs that differ only
// in `repeat` and `seed` are repeats of each other.

import type { Durability, EngineOptions } from "../../engines/engine.ts";
import type { Offer } from "../measure/offer.ts";
import type { SharedCore } from "../measure/shared-workload.ts";
import type { Computation } from "../spec/computed.ts";
import type { TargetKind } from "../spec/targets.ts";
import type { MeasuredCluster } from "../stores/measured-cluster.ts";
import type { LocalStore } from "../stores/served/start-local.ts";

/** Settings that rows have no field for, by their names in experiment files. */
export type Conditions = Readonly<Record<string, string | number | boolean>>;

export interface RunWorkload {
  /** Name as given by the user: workloada, write-read, hotspot-shift, ... */
  readonly name: string;
  readonly records: number;
  /** Measured operations; 0 for as many as fit into `seconds`. */
  readonly operations: number;
  readonly warmupOperations: number;
  /** Time limit for the measured part; the default is none. */
  readonly seconds?: number;
  /** Warms up for a time instead, which is no part of the row. Needs 0 `operations`. */
  readonly warmupSeconds?: number;
  readonly valueBytes: number;
  /** Compressed size / original size of values, 0 to 1; absent for the workload's default. */
  readonly compressionRatio?: number;
  /** Properties that override those of the workload, by YCSB's names. */
  readonly properties: Readonly<Record<string, string>>;
  /** File of the operations that the workload `trace` replays. */
  readonly trace?: string;
  readonly conditions?: Conditions;
  /** All properties of a workload of YCSB that may have any name. They decide over the others. */
  readonly core?: SharedCore;
  /** For a benchmark of db_bench: how another client overwrites keys meanwhile, if one does. */
  readonly dbBench?: { readonly writer?: { readonly seed: number; readonly opsPerSec?: number } };
}

/**
 * What a run finds in the store: exactly the records of its workload, none, or what the runs before
 * it have left, which is all records if there were none.
 */
type FoundState = "filled" | "empty" | "as-left";

/** How often a client repeats an insert that fails, and whether it then goes on. */
export interface RetryPlan {
  /** Number of retries. */
  readonly limit: number;
  /** Mean pause before each. */
  readonly pauseSec: number;
  /** Whether it goes on with the next record after the last retry; else the run ends. */
  readonly keepGoing: boolean;
}

/** A fault to inject into the cluster. Times count from the start of the measured part. */
export interface RunFault {
  readonly kind: // `pause` stops the process without ending it.
    | ("kill" | "restart" | "pause" | "partition" | "slow" | "dc-loss")
    | ("disk-loss" | "join" | "leave")
    // Makes a server of a store the one that takes writes.
    | "promote"
    // Runs a command of the user.
    | "command";
  readonly atMs: number;
  /** Duration; the default is to the end of the run. */
  readonly forMs?: number;
  /** Names of nodes; for `dc-loss` and `partition` also of data centres; none for `command`. */
  readonly of: readonly string[];
  /** For `slow`: how many times slower the nodes become. */
  readonly factor?: number;
  /** For `command`: the program and its arguments, and those that undo what they did. */
  readonly run?: readonly string[];
  readonly undo?: readonly string[];
}

/** Another database: one that runs at an address, or servers that are started. */
export interface PlannedStore {
  readonly address?: string;
  readonly start?: LocalStore;
  /** With `start`, servers that take writes; the default is 1. */
  readonly nodes?: number;
  /** Servers beside each of them. */
  readonly replicas: number;
  /** Levels of consistency, by the store's own names. */
  readonly reads?: string;
  readonly writes?: string;
  /** Where its records are, and stay after the start. Default: a new place that ends with it. */
  readonly space?: string;
}

/** How the store is asked: what the settings of `load` come to. */
export interface PlannedLoad {
  readonly clients: number;
  /** Number of load generators; absent where none was asked for, which is one. */
  readonly cores?: number;
  readonly offer: Offer;
  /** Whether writes to an engine wait until no compaction is due. Default: false. */
  readonly waitForCompactions?: boolean;
  readonly conditions?: Conditions;
}

export interface PlannedRun extends PlannedLoad {
  /** 0-based position in the plan before it is shuffled. */
  readonly index: number;
  /** 1-based number of the repeat. */
  readonly repeat: number;
  readonly seed: number;
  readonly target: TargetKind;
  /** Addresses of the nodes of a `remote` cluster, as HOST:PORT. */
  readonly addresses?: readonly string[];
  /** Name of the engine, or of another database. */
  readonly engine: string;
  /** Name of its entry in an experiment file, for its row. */
  readonly as?: string;
  readonly store?: PlannedStore;
  /** For target `computed`, whose other fields say nothing. */
  readonly computed?: Computation;
  /** Settings by the engine's own names, which apply to every node. */
  readonly engineSettings: EngineOptions["settings"];
  readonly durability: Durability;
  readonly cacheBytes: number;
  /**
   * Limit for the memory of each process of the store, with the page cache of its files. Default:
   * none.
   */
  readonly memoryBytes?: number;
  /** Absent for a single engine. */
  readonly cluster?: MeasuredCluster;
  readonly workload: RunWorkload;
  readonly faults: readonly RunFault[];
  /** Default: filled. */
  readonly finds?: FoundState;
  /** Whether the load of the records is measured, and not the workload's operations. */
  readonly isLoad?: boolean;
  /** For a measured load. Default: no retries. */
  readonly insertRetry?: RetryPlan;
  /** Whether an open loop waits only by spinning. Default: false. */
  readonly spin?: boolean;
  /** Whether a fatal error comes after a row with the figures so far. Default: there is no row. */
  readonly keepsFailed?: boolean;
  /** Whether compactions that earlier writes have left may still run beside it. Default: false. */
  readonly isUnsettled?: boolean;
  /**
   * Whether it begins with a store that was opened anew, and none of its pages in memory. Default:
   * false.
   */
  readonly cold?: boolean;
  /** Whether latencies are measured. Default: true. */
  readonly latency?: boolean;
  /** Whether stale reads and lost writes are looked for, which costs time. Default: true. */
  readonly isJudged?: boolean;
  /** For its row. */
  readonly notes?: readonly string[];
}

/** Numbers of records that runs have added to a store and removed from it. */
export interface RecordChanges {
  readonly inserted: number;
  readonly deleted: number;
}

/** The folder of an engine that stays after a start. */
export interface KeptFolder {
  readonly dir: string;
  /** Changes by earlier starts; absent for a folder that is loaded first. */
  readonly changes?: RecordChanges;
  /** In what it differs from a store that is loaded for its runs, for their rows. */
  readonly notes?: readonly string[];
}

/**
 * Runs on one store in one process, one after the other. All that makes the store is the same in
 * each of them, except for the durability of an engine.
 */
export interface PlannedStart {
  readonly runs: readonly PlannedRun[];
  /** Small runs before these, without rows, since V8 compiles only what has run for a while. */
  readonly rehearsal?: readonly PlannedRun[];
  /** Default: a folder that ends with the start, so that nothing in it has to last. */
  readonly kept?: KeptFolder;
  /**
   * Whether it is one of several on a kept folder, each of which ends with `kill -9`. What the
   * engine does after its runs is then in no row, since it may belong to several. Default: false.
   */
  readonly isSample?: boolean;
}
