// Plain-data descriptions of runs, and of trials (the runs that share one engine process), with
// everything that affects the measurement. Runs that differ only in `repeat` and `seed` are repeats
// of each other.

import type { Durability, EngineOptions } from "../../engines/engine.ts";
import type { RowNote } from "../../reports/model/row/row-notes.ts";
import type { AccessOptions } from "../../workloads/access.ts";
import type { KeyShape } from "../../workloads/keys.ts";
import type { LoadModel } from "../measure/loops/load-model.ts";
import type { SharedCoreWorkload } from "../measure/shared-workload.ts";
import type { Computation } from "../spec/computed.ts";
import type { LocalStore } from "../spec/store-addresses.ts";
import type { MeasuredCluster } from "../stores/cluster/measured-cluster.ts";
import type { ModelDraw } from "../system/input/trace-source.ts";
import type { TargetKind } from "../targets.ts";

/** Settings without a dedicated row field, keyed by their names in experiment files. */
export type Conditions = Readonly<Record<string, string | number | boolean>>;

/** The settings of spec/access.ts. Each is absent at its default. */
export interface RunAccess extends AccessOptions {
  readonly keyShape?: KeyShape | undefined;
}

export interface RunWorkload extends RunAccess {
  /** Name as given by the user: workloada, write-read, hotspot-shift, ... */
  readonly name: string;
  readonly records: number;
  /** Measured operations; 0 for as many as fit into `seconds`. */
  readonly operations: number;
  readonly warmupOperations: number;
  /** Time limit for the measured phase; the default is none. */
  readonly seconds?: number;
  /**
   * The limit of a timed warm-up, which the row excludes. It also ends after `operations`. Unless
   * the store is aged, it replaces the `warmupOperations`, and applies only if there are any.
   */
  readonly warmupSeconds?: number;
  readonly valueBytes: number;
  /** Compressed size / original size of values, 0 to 1; absent for the workload's default. */
  readonly compressionRatio?: number;
  /** Properties that override those of the workload, by YCSB's names. */
  readonly properties: Readonly<Record<string, string>>;
  /** File of the operations that the workload `trace` replays. */
  readonly trace?: string;
  /** Present if that file is a model, and the run has its own size. */
  readonly draw?: ModelDraw;
  /** Present if the trace is replayed in passes of this length (trace-passes.ts). */
  readonly passOperations?: number;
  readonly conditions?: Conditions;
  /** The raw properties of a YCSB core workload. If present, they override the other fields. */
  readonly core?: SharedCoreWorkload;
  /**
   * For a db_bench benchmark: the seed of its keys, and the optional background writer that
   * overwrites keys during the run. With `isSparse`, a store that has to be loaded gets as many
   * records as `fillrandom` leaves.
   */
  readonly dbBench?: {
    readonly seed: number;
    readonly writer?: { readonly seed: number; readonly opsPerSec?: number };
    readonly isSparse?: boolean;
    readonly isContinued?: boolean;
  };
}

/**
 * The contents of the store when a run starts: exactly the records of its workload, no records, or
 * whatever the previous runs left behind (all records if this is the first run).
 */
type InitialStoreState = "filled" | "empty" | "as-left";

/** How often a client retries a failed insert, and whether it continues afterwards. */
export interface RetryPlan {
  /** Number of retries. */
  readonly limit: number;
  /** Mean pause before each retry. */
  readonly pauseSec: number;
  /** Whether to continue with the next record after the last retry, instead of ending the run. */
  readonly keepGoing: boolean;
}

/** A fault to inject into the cluster. Times are relative to the start of the measured phase. */
export interface RunFault {
  readonly kind: // `pause` suspends the process without terminating it.
    | ("kill" | "restart" | "pause" | "partition" | "slow" | "dc-loss")
    | ("disk-loss" | "join" | "leave")
    // Promotes a server of an external store to primary.
    | "promote"
    // Runs a user-supplied command.
    | "command";
  readonly atMs: number;
  /** Duration; the default is to the end of the run. */
  readonly forMs?: number;
  /** Names of nodes; for `dc-loss` and `partition` also of data centres; none for `command`. */
  readonly of: readonly string[];
  /** For `slow`: how many times slower the nodes become. */
  readonly factor?: number;
  /** For `command`: the program and its arguments. `undo` is the command that reverts it. */
  readonly run?: readonly string[];
  readonly undo?: readonly string[];
}

/** An external database: either running at an address, or started by ringbench. */
export interface PlannedStore {
  readonly address?: string;
  readonly start?: LocalStore;
  /** With `start`: the number of servers that accept writes; the default is 1. */
  readonly nodes?: number;
  /** The number of replicas of each of those servers. */
  readonly replicas: number;
  /** Consistency levels, using the store's own names for them. */
  readonly reads?: string;
  readonly writes?: string;
  /**
   * The namespace that holds the records, which is kept after the trial. By default, a temporary
   * namespace is created and then dropped.
   */
  readonly space?: string;
}

/** A program that accepts db_bench's flags. */
export interface BenchmarkProgram {
  /** The name that the program reports for itself. */
  readonly name: string;
  readonly version: string;
  /** The executable and its leading arguments, to which the flags are appended. */
  readonly argv: readonly string[];
  /** Notes to add to each of the program's result rows. */
  readonly notes: readonly string[];
  /** Whether its `--version` says that it can run at a fixed rate. */
  readonly canPace: boolean;
  /** Whether the program may be given `--duration`. */
  readonly acceptsDuration: boolean;
}

/** An external program that runs the benchmarks of db_bench on a store of its own. */
export interface PlannedRival {
  readonly program: BenchmarkProgram;
  /** The size of its cache. Default: that of the run. */
  readonly cacheBytes?: number;
}

/** The place of a run among the workloads that run one after another on one store. */
export interface SequencePosition {
  readonly workloads: readonly string[];
  /** 0-based. */
  readonly position: number;
}

/** The load that clients put on the store: the resolved form of the `load` settings. */
export interface PlannedLoad {
  readonly clients: number;
  /** Number of load generators; absent if not specified, which means one. */
  readonly cores?: number;
  /** The offered load: a closed loop, or an open loop with its rate and arrival process. */
  readonly offer: LoadModel;
  /** Whether writes to an engine wait until no compaction is due. Default: false. */
  readonly waitForCompactions?: boolean;
  /** Rate of the concurrent writer in `readwhilewriting`; the default is unlimited. */
  readonly writerOpsPerSec?: number;
  /** Whether latencies are measured. Default: true. */
  readonly latency?: boolean;
  readonly conditions?: Conditions;
}

export interface PlannedRun extends PlannedLoad {
  /** 0-based position of its row in the result. */
  readonly index: number;
  /** 1-based number of the repeat. */
  readonly repeat: number;
  readonly seed: number;
  readonly target: TargetKind;
  /** Addresses of the nodes of a `remote` cluster, as HOST:PORT. */
  readonly addresses?: readonly string[];
  /** Name of the engine, or of another database. */
  readonly engine: string;
  /** Set if `engine` names a version and the plan has another, so that its rows must name it. */
  readonly hasOtherVersion?: true;
  /** Distinguishes the run in the progress from another one with the same store and levels. */
  readonly progressNote?: string;
  /** The alias of the engine's entry in an experiment file, used to label the row. */
  readonly as?: string;
  readonly store?: PlannedStore;
  /** Present if `engine` names an external program. */
  readonly rival?: PlannedRival;
  /**
   * For target `computed`: the algorithm to evaluate without a store. The other fields are then
   * placeholders.
   */
  readonly computed?: Computation;
  /** Engine-specific settings, which apply to every node. */
  readonly engineSettings: EngineOptions["settings"];
  readonly durability: Durability;
  readonly cacheBytes: number;
  /**
   * Memory limit for each process of the store, including the page cache of its files. Default:
   * none.
   */
  readonly memoryBytes?: number;
  /** Absent for a single engine. */
  readonly cluster?: MeasuredCluster;
  readonly workload: RunWorkload;
  readonly sequence?: SequencePosition;
  readonly faults: readonly RunFault[];
  /** If present, the faults begin this long before the first operation, and so are detected. */
  readonly detectionMs?: number;
  /** The state in which the run expects to find the store. Default: filled. */
  readonly finds?: InitialStoreState;
  /**
   * Whether the run stands for a long one (run/measurement/). Its store outlives the trial, which
   * ends with `kill -9`. Default: false.
   */
  readonly isAged?: boolean;
  /** Whether the run measures loading the records instead of the workload's operations. */
  readonly isLoad?: boolean;
  /** The retry policy for inserts when `isLoad` is set. Default: no retries. */
  readonly insertRetry?: RetryPlan;
  /** Whether an open loop waits only by spinning. Default: false. */
  readonly spin?: boolean;
  /** Whether a fatal error still produces a row with the metrics so far. Default: false. */
  readonly keepsFailed?: boolean;
  /** Whether compactions pending from earlier writes may overlap with the run. Default: false. */
  readonly isUnsettled?: boolean;
  /** Whether the run starts on a reopened store with nothing in the page cache. Default: false. */
  readonly cold?: boolean;
  /** Whether to check for stale reads and lost writes, which takes time. Default: true. */
  readonly isJudged?: boolean;
  /** Present if the run is profiled, in which case its row is not a measurement. */
  readonly explain?: ExplainOptions;
  /** Notes to add to the run's row. */
  readonly notes?: readonly RowNote[];
}

export interface ExplainOptions {
  /** Whether V8 may inline functions in the profiled runs, as it does in the measured ones. */
  readonly hasInlining: boolean;
}

/** Numbers of records that runs have added to a store and removed from it. */
export interface RecordChanges {
  readonly inserted: number;
  readonly deleted: number;
}

/** An engine's data folder that is kept after a trial. */
export interface KeptFolder {
  readonly dir: string;
  /** Changes made by earlier trials; absent if the folder still has to be loaded. */
  readonly changes?: RecordChanges;
  /** The number of runs that had updated its records when the store was taken. Default: 0. */
  readonly updatingRuns?: number;
  /** Notes for the rows on how this store differs from a freshly loaded one. */
  readonly notes?: readonly string[];
}

/**
 * A trial: runs that execute sequentially on one store in one process. All of them must have the
 * same store settings, except for the engine's durability.
 */
export interface PlannedTrial {
  readonly runs: readonly PlannedRun[];
  /** Short warm-up runs that produce no rows, because V8 optimises only code that is hot. */
  readonly rehearsal?: readonly PlannedRun[];
  /** Default: a temporary folder that is removed after the trial, so its data need not persist. */
  readonly kept?: KeptFolder;
  /** Whether each run replaces the kept store, and closes it before its row. Default: false. */
  readonly loadsEachRun?: true;
  /**
   * Present if the runs differ only in R and W, and alternate on one cluster in so many rounds
   * (run/rounds/). Each run's operations and time are then its total over all rounds.
   */
  readonly rounds?: number;
  /** Whether its runs are phases of ageing, with their kill, wait and snapshot (run/ageing/). */
  readonly isAgeing?: true;
  /** Whether its rows are discarded, so that it can run at the same time as others of its kind. */
  readonly isUnmeasured?: true;
}
