// A suite is a list of benchmarks that run in the given order on one store: one start.

import type { Capabilities } from "../../engines/engine.ts";
import type { ClusterSettings, Row } from "../../reports/model/result.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import { makeWorkload } from "../measure/shared-workload.ts";
import { combinationsFor, defaultWarmup, makeRun, type RunSettings } from "../plan/combinations.ts";
import { durabilityLimit } from "../plan/engine-limits.ts";
import { distinctRuns, type Factors } from "../plan/plan.ts";
import type { PlannedRun, PlannedStart } from "../plan/planned-run.ts";
import type { PartSettings } from "../spec/table.ts";
import type { TargetKind } from "../spec/targets.ts";
import type { MeasuredCluster } from "../stores/measured-cluster.ts";
import type { DataDir } from "../system/data-dir.ts";
import { sharedWorkloadOf } from "../targets/run-target.ts";
import type { RunObserver } from "./execute-run.ts";

/** A store, and what all benchmarks on it have in common. */
export interface SuiteSettings extends RunSettings {
  readonly benchmarks: readonly string[];
  readonly seed: number;
  /** Rate of the concurrent writer in `readwhilewriting`; the default is unlimited. */
  readonly writerOpsPerSec?: number;
  /** The settings in which it differs from others; absent if only the stores differ. */
  readonly factors?: Factors;
}

/**
 * Combines the lists of a part, whose workloads all run on the same store.
 *
 * @param clusters measured with each engine, besides the engine alone
 * @param others measured with all settings but those of engines
 */
export function suiteRuns(
  part: PartSettings,
  clusters: readonly MeasuredCluster[] = [],
  others: readonly Pick<StoreBeside, "name" | "isServed">[] = [],
): Pick<SuiteSettings, keyof RunSettings | "factors">[] {
  const isShared = part.load.some(({ cores }) => cores?.some((each) => each > 1));
  const workload = part.workload.map((each) => ({ ...each, name: each.name.slice(0, 1) }));
  const runsOn = (target: TargetKind) => {
    const choices = combinationsFor({ value: target, places: [] }, { ...part, workload });
    return choices.map(({ value }) => {
      const { records, operations = records } = value.workload;
      const combination = { ...value, workload: { ...value.workload, operations } };
      const { cores, ...run } = makeRun(combination, undefined);
      // One generator is compared with several, and so all are of the same kind.
      const threads = target === "engine" && isShared ? { cores: cores ?? 1 } : {};
      return { combination, run: { ...run, ...threads } };
    });
  };
  const alone = runsOn("engine");
  const runs = distinctRuns([
    ...alone,
    ...(clusters.length === 0 ? [] : runsOn("process")).flatMap((each) => {
      return clusters.map((cluster) => ({ ...each, run: { ...each.run, cluster } }));
    }),
    ...others.flatMap(({ name: engine, isServed }) =>
      (isServed ? runsOn("store") : alone).map(({ run, combination }) => {
        const { cores: _, ...its } = run;
        return { combination, run: { ...its, engine, engineSettings: {} } };
      }),
    ),
  ]);
  const isVaried = distinctRuns(alone).length > part.engine.length;
  return runs.map(({ run, factors }) => ({ ...run, ...(isVaried && { factors }) }));
}

/** What a run says of its benchmark. */
type RunBenchmark = Pick<PlannedRun, "workload"> &
  Partial<Pick<PlannedRun, "seed" | "durability" | "finds" | "isUnsettled" | "notes">>;

export interface Suite {
  readonly name: string;
  /** All benchmarks in the order of `--help`. */
  readonly benchmarks: readonly string[];
  /** Benchmarks that run by default. */
  readonly defaults: readonly string[];
  readonly defaultValueBytes: number;
  /** Describes which benchmarks are warmed up, and how. */
  readonly warmupScope: string;
  /** Plans the benchmark at this place of the settings. */
  plan(settings: SuiteSettings, place: number): RunBenchmark;
  /** Marks rows that say nothing beside the others; without it, all do. */
  readonly mark?: (rows: readonly Row[]) => Row[];
}

/**
 * Plans a start of all benchmarks. Throws WORKLOAD_UNKNOWN for the name of one, and WORKLOAD_VALUE
 * for numbers out of range.
 */
export function planSuite(suite: Suite, settings: SuiteSettings, repeat: number): PlannedStart {
  const runsOf = (asked: SuiteSettings): PlannedRun[] => {
    const { benchmarks, writerOpsPerSec: _, factors: __, ...run } = asked;
    return benchmarks.map((_name, index) => {
      return { ...run, index, repeat, isJudged: false, ...suite.plan(asked, index) };
    });
  };
  const runs = runsOf(settings).map((run) => {
    const example = exampleOf(settings, run);
    return { notes: example instanceof CoreWorkload ? coreNotes(example) : [], ...run };
  });
  const { cold, workload, ...others } = settings;
  // What V8 has compiled is no part of the store, so a cold one has a rehearsal too.
  const operations = cold ? defaultWarmup(workload.operations) : workload.warmupOperations;
  if (settings.target !== "engine" || workload.trace !== undefined || operations === 0)
    return { runs };
  const small = { operations, records: Math.min(workload.records, operations) };
  const short = { warmupOperations: 0, seconds: REHEARSAL_SECONDS_MAX };
  return { runs, rehearsal: runsOf({ ...others, workload: { ...workload, ...small, ...short } }) };
}

/** Bounds each benchmark of a rehearsal where every write is synced. */
const REHEARSAL_SECONDS_MAX = 0.2;

/** A run of all benchmarks on one store. */
export interface StoreRun extends RunObserver {
  /** 1-based number of the repeat. */
  readonly run: number;
  readonly dataDir: Pick<DataDir, "emptyDir">;
}

/** One store of a comparison: an engine, a cluster in this process, or db_bench itself. */
export interface ComparedStore {
  /** Engine name for the rows. */
  readonly name: string;
  /** Reasons to doubt its figures, as far as they are known. */
  readonly warnings?: readonly string[];
  /** Settings of the cluster; absent for other stores. */
  readonly cluster?: ClusterSettings;
  /** Yields completed rows; ends early with a partial row when the signal is aborted. */
  execute(settings: SuiteSettings, run: StoreRun): AsyncGenerator<Row, void, undefined>;
}

/** A store of others, which is measured beside engines: a program, or one at an address. */
export interface StoreBeside extends ComparedStore {
  /** Whether it is a database at an address. Default: false. */
  readonly isServed?: boolean;
  /** Why it cannot be measured with these settings. */
  lackOf(settings: RunSettings): string | undefined;
}

// What workloads ask of a store, which is known before anything is loaded

/** Workloads that never run, by the benchmarks of their comparison. */
const examples = new WeakMap<readonly string[], Map<string, Workload>>();

/** The workload of a run, to inspect its sizes and values. Creating one takes 100 ms. */
export function exampleOf({ benchmarks }: SuiteSettings, run: PlannedRun): Workload {
  const shared = sharedWorkloadOf(run);
  const key = JSON.stringify(shared);
  const made = examples.get(benchmarks) ?? new Map<string, Workload>();
  examples.set(benchmarks, made);
  const workload = made.get(key) ?? makeWorkload(shared);
  made.set(key, workload);
  return workload;
}

/** Notes for the rows of a core workload about features of YCSB that stores lack. */
export function coreNotes(workload: CoreWorkload): string[] {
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

/** What a store lacks for a run: "it has no scans". */
export function lackOf(
  { durability }: PlannedRun,
  workload: Workload,
  supports: Capabilities,
): string | undefined {
  const isCompaction =
    workload instanceof DbBenchWorkload && workload.benchmark.shape === "compaction";
  if (!supports.scan && workload.kinds.includes(OperationKind.scan)) return "it has no scans";
  if (!supports.compact && isCompaction) return "it has no compaction";
  return durabilityLimit(durability, supports);
}
