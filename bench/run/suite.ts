// A suite is a list of benchmarks that run in order on one store, as a single trial.

import type { Capabilities } from "../../engines/engine.ts";
import type { ClusterSettings, Row } from "../../reports/model/result.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import type { OperationTrace } from "../../workloads/traces/operation-trace.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import { getReplaySpeed } from "../measure/load-model.ts";
import { makeWorkload } from "../measure/shared-workload.ts";
import {
  computeDefaultWarmup,
  listCombinations,
  makeRun,
  type RunSettings,
} from "../plan/combinations.ts";
import { findBatchProblem, findDurabilityProblem } from "../plan/engine-limits.ts";
import { deduplicateRuns, type Factors } from "../plan/plan.ts";
import type { PlannedRun, PlannedTrial } from "../plan/planned-run.ts";
import { resolveLimits, type TimedSettings } from "../plan/timed-runs.ts";
import type { PartSettings } from "../spec/table.ts";
import type { TargetKind } from "../spec/targets.ts";
import type { MeasuredCluster } from "../stores/measured-cluster.ts";
import type { DataDir } from "../system/data-dir.ts";
import { type ModelDraw, TraceCache } from "../system/trace-source.ts";
import { toSharedWorkload } from "../targets/run-target.ts";
import type { RunObserver } from "./run-observer.ts";

/** A store's settings, and the settings shared by all benchmarks that run on it. */
export interface SuiteSettings extends TimedSettings {
  readonly benchmarks: readonly string[];
  readonly seed: number;
  /** Rate of the concurrent writer in `readwhilewriting`; the default is unlimited. */
  readonly writerOpsPerSec?: number;
  /** The settings that vary within the comparison; absent if only the stores differ. */
  readonly factors?: Factors;
}

/**
 * Returns every combination of the list-valued settings of an experiment part (a section of an
 * experiment file). The part's workloads all run on the same store.
 *
 * @param clusters clusters to measure with each engine, in addition to the standalone engine
 * @param others external stores, which are measured with all settings except the engine settings
 */
export function listSuiteRuns(
  part: PartSettings,
  clusters: readonly MeasuredCluster[] = [],
  others: readonly Pick<ExternalStore, "name" | "isServed">[] = [],
): Pick<SuiteSettings, keyof RunSettings | "factors">[] {
  const hasSeveralGenerators = part.load.some(({ cores }) => cores?.some((each) => each > 1));
  const workload = part.workload.map((each) => ({ ...each, name: each.name.slice(0, 1) }));
  const listRunsOn = (target: TargetKind) => {
    const combinations = listCombinations({ value: target, paths: [] }, { ...part, workload });
    return combinations.map(({ value }) => {
      const { records, operations = records } = value.workload;
      const combination = { ...value, workload: { ...value.workload, operations } };
      const { cores, ...run } = makeRun(combination, undefined);
      // If any run uses several load generators, all runs use generator threads, so that they are
      // comparable.
      const threads = target === "engine" && hasSeveralGenerators ? { cores: cores ?? 1 } : {};
      return { combination, run: { ...run, ...threads } };
    });
  };
  const standalone = listRunsOn("engine");
  const runs = deduplicateRuns([
    ...standalone,
    ...(clusters.length === 0 ? [] : listRunsOn("process")).flatMap((each) => {
      return clusters.map((cluster) => ({ ...each, run: { ...each.run, cluster } }));
    }),
    ...others.flatMap(({ name: engine, isServed }) =>
      (isServed ? listRunsOn("store") : standalone).map(({ run, combination }) => {
        const { cores: _, ...settings } = run;
        return { combination, run: { ...settings, engine, engineSettings: {} } };
      }),
    ),
  ]);
  const isVaried = deduplicateRuns(standalone).length > part.engine.length;
  return runs.map(({ run, factors }) => ({ ...run, ...(isVaried && { factors }) }));
}

/**
 * The fields of a planned run that depend on its benchmark. `finds` is the state that the store
 * must be in at the start, and `isUnsettled` lets pending compactions overlap with the run.
 */
type RunBenchmark = Pick<PlannedRun, "workload"> &
  Partial<Pick<PlannedRun, "seed" | "durability" | "finds" | "isUnsettled" | "notes">>;

export interface Suite {
  readonly name: string;
  /** All benchmarks in the order of `--help`. */
  readonly benchmarks: readonly string[];
  /** Benchmarks that run by default. */
  readonly defaults: readonly string[];
  readonly defaultValueBytes: number;
  /**
   * Describes which benchmarks are warmed up, and how. The text is stored in a result's `config`,
   * which is hashed into the page addresses of a published site, so it must not change.
   */
  readonly warmupScope: string;
  /** Plans the benchmark at this index of `settings.benchmarks`. */
  plan(settings: SuiteSettings, index: number): RunBenchmark;
  /** Marks the rows that are not comparable with the rest. By default all rows are comparable. */
  readonly mark?: (rows: readonly Row[]) => Row[];
}

/**
 * Plans one trial of all benchmarks. Throws WORKLOAD_UNKNOWN for an unknown benchmark name, and
 * WORKLOAD_VALUE for numbers out of range.
 */
export function planSuite(suite: Suite, settings: SuiteSettings, repeat: number): PlannedTrial {
  const planRuns = (requested: SuiteSettings): PlannedRun[] => {
    const { benchmarks, writerOpsPerSec: _, factors: __, ...common } = requested;
    const { timedWarmupOperations: ___, ...run } = common;
    return benchmarks.map((name, index) => {
      const planned = suite.plan(resolveLimits(requested, name), index);
      // `isJudged: false` turns off the checks for stale reads and lost writes.
      return { ...run, index, repeat, isJudged: false, ...planned };
    });
  };
  const runs = planRuns(settings).map((run) => {
    const example = getSampleWorkload(settings, run);
    return { notes: example instanceof CoreWorkload ? listCoreWorkloadNotes(example) : [], ...run };
  });
  const { cold, workload, timedWarmupOperations, ...others } = settings;
  const warmup = timedWarmupOperations ?? workload.warmupOperations;
  // A cold run also gets a rehearsal (unmeasured runs on a small store), because that warms up only
  // V8's compiled code and not the measured store.
  const operations = cold ? computeDefaultWarmup(workload.operations) : warmup;
  if (settings.target !== "engine") return { runs };
  if (getReplaySpeed(settings.offer) !== undefined) {
    return { runs, rehearsal: runs.flatMap((run) => planReplayRehearsal(settings, run)) };
  }
  if (workload.trace !== undefined || operations === 0) return { runs };
  const small = { operations, records: Math.min(workload.records, operations) };
  const short = { warmupOperations: 0, seconds: REHEARSAL_SECONDS_MAX };
  return {
    runs,
    rehearsal: planRuns({ ...others, workload: { ...workload, ...small, ...short } }),
  };
}

/** Limits each benchmark of a rehearsal, which matters when every write is synced. */
const REHEARSAL_SECONDS_MAX = 0.2;

/** The first operations of the trace are replayed fast enough to be due within this time. */
const REPLAY_REHEARSAL = { operations: 5000, seconds: 1, recordsMax: 20_000 };

/**
 * A replay in time has no warm-up, so V8's compiler would dominate the p99 of a short one. A large
 * trace gets no rehearsal, because all its records would have to be loaded twice.
 */
function planReplayRehearsal(settings: SuiteSettings, run: PlannedRun): PlannedRun[] {
  const { offer, workload } = run;
  const { operations, seconds, recordsMax } = REPLAY_REHEARSAL;
  const { timesUs, loaded } = getSuiteTrace(settings.benchmarks, workload.trace!);
  if (offer.kind !== "open" || loaded.length > recordsMax) return [];
  const lastUs = timesUs![Math.min(operations, timesUs!.length) - 1]!;
  const speed = Math.max(offer.speed!, lastUs / (1e6 * seconds));
  // The time limit stops an engine that cannot keep this speed.
  const shorter = { ...workload, operations, warmupOperations: 0, seconds: 2 * seconds };
  return [{ ...run, offer: { ...offer, speed }, workload: shorter }];
}

/** A run of all benchmarks on one store. */
export interface StoreRun extends RunObserver {
  /** 1-based number of the repeat. */
  readonly run: number;
  readonly dataDir: Pick<DataDir, "emptyDir">;
}

/** One store of a comparison: an engine, a cluster in this process, or db_bench itself. */
export interface ComparedStore {
  /** The engine name to record in the rows. */
  readonly name: string;
  /** Known reasons why the store's results may be unreliable. */
  readonly warnings?: readonly string[];
  /** Settings of the cluster; absent for other stores. */
  readonly cluster?: ClusterSettings;
  /** Yields completed rows; ends early with a partial row when the signal is aborted. */
  execute(settings: SuiteSettings, run: StoreRun): AsyncGenerator<Row, void, undefined>;
}

/**
 * A third-party store that is compared with the engines: a program, or a database at an address.
 */
export interface ExternalStore extends ComparedStore {
  /** Whether the store is a database at an address. Default: false. */
  readonly isServed?: boolean;
  /** Returns why the store cannot be measured with these settings; undefined if it can. */
  findUnsupportedReason(settings: RunSettings): string | undefined;
}

// The rest of this file inspects workloads before loading, to find the capabilities that they
// require of a store.

/** Cache of workloads that are only inspected and never run, keyed by the benchmark list. */
const sampleWorkloads = new WeakMap<readonly string[], Map<string, Workload>>();

const traceCaches = new WeakMap<readonly string[], TraceCache>();

/** Returns a trace of a comparison. It is read or drawn once. */
export function getSuiteTrace(
  benchmarks: readonly string[],
  file: string,
  draw?: ModelDraw,
): OperationTrace {
  const cache = traceCaches.get(benchmarks) ?? new TraceCache();
  traceCaches.set(benchmarks, cache);
  return cache.open(file, draw);
}

/**
 * Returns a run's workload for inspecting its sizes and values. The result is cached, because
 * creating a workload takes 100 ms.
 */
export function getSampleWorkload({ benchmarks }: SuiteSettings, run: PlannedRun): Workload {
  const shared = toSharedWorkload(run);
  const key = JSON.stringify(shared);
  const cache = sampleWorkloads.get(benchmarks) ?? new Map<string, Workload>();
  sampleWorkloads.set(benchmarks, cache);
  const getTrace = (file: string, draw?: ModelDraw) => getSuiteTrace(benchmarks, file, draw);
  const workload = cache.get(key) ?? makeWorkload(shared, undefined, getTrace);
  cache.set(key, workload);
  return workload;
}

/**
 * Returns notes for the rows of a YCSB core workload, mainly on YCSB features that the stores do
 * not support natively.
 */
export function listCoreWorkloadNotes(workload: CoreWorkload): string[] {
  const { settings } = workload;
  const notes: string[] = [];
  const writesFields = workload.settings.proportions.some(
    ({ value, weight }) =>
      weight > 0 && (value === OperationKind.update || value === OperationKind.readModifyWrite),
  );
  if (writesFields && !settings.writeAllFields && settings.fieldCount > 1) {
    notes.push("field updates read, merge and write a whole record");
  }
  if (!settings.readAllFields) notes.push("reads of one field read the whole record");
  if (workload.check !== undefined) notes.push("values that are read are checked");
  return notes;
}

/** Returns why a store cannot execute a run, such as "it does not support scans". */
export function findMissingCapability(
  run: PlannedRun,
  workload: Workload,
  supports: Capabilities,
): string | undefined {
  const isCompaction =
    workload instanceof DbBenchWorkload && workload.benchmark.shape === "compaction";
  if (!supports.scan && workload.kinds.includes(OperationKind.scan))
    return "it does not support scans";
  if (!supports.compact && isCompaction) return "it does not support compaction";
  return (
    findBatchProblem(run, workload, supports) ?? findDurabilityProblem(run.durability, supports)
  );
}
