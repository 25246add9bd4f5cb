// The plan of `engines`: runs the same suite several times on several stores, interleaved.
//
//  1. The stores are loaded: engines, clusters of them, and db_bench itself. Those that are not
//     installed, or do not support the suite or a setting, are skipped with a reason.
//  2. In run 1, 2, ... every store has a start with all benchmarks for each of its settings. Those
//     of engines with the same workload run the first benchmark side by side, in short slices, then
//     the second. Clusters and db_bench run whole. The order rotates by one with each run and its
//     start depends on the seed, so that no store and no setting always runs first.
//  3. The rows are sorted by the requested order of stores, benchmarks and settings.
// A repeated benchmark gets a new name (`readrandom#2`), and so do two modules of the same name
// (`mine (./a.ts)`), since their rows would otherwise look like repeats.

import { isDeepStrictEqual } from "node:util";
import type { Capabilities } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { engineNames } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { cannotShare, canShare } from "../../agents/generators.ts";
import type { RunProgress } from "../../measure/progress.ts";
import { openOnce } from "../../measure/store.ts";
import type { Timer } from "../../measure/timer.ts";
import type { LiveState } from "../../measure/watch.ts";
import {
  coldLimit,
  demandsOf,
  durabilityLimit,
  generatorLimit,
  sizeLimit,
} from "../../plan/engine-limits.ts";
import { withFactors } from "../../plan/plan-text.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { roomBytes } from "../../run/capacity.ts";
import type { EstimatedRun } from "../../run/estimate.ts";
import { type ExecuteStart, withoutPlan } from "../../run/execute-run.ts";
import { demandOf, inRoom, runPlan } from "../../run/run-plan.ts";
import {
  type ComparedStore,
  exampleOf,
  lackOf,
  planSuite,
  type StoreBeside,
  type Suite,
  type SuiteSettings,
} from "../../run/suite.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import { clusterLabel } from "../../stores/measured-cluster.ts";
import { loadMeasured } from "../../stores/measured-engine.ts";
import { DataDir } from "../../system/data-dir.ts";
import { withSettings } from "../../targets/run-target.ts";

export interface CompareOptions {
  readonly suite: Suite;
  /** Each store with each of its settings, in the order of the rows. */
  readonly asked: readonly SuiteSettings[];
  /** Stores of others, by the names of their engines. */
  readonly others?: readonly StoreBeside[];
  /** Number of runs per store, at least 1. */
  readonly repeat: number;
  /** Parent of the temporary folder for data. */
  readonly dataParent: string;
  readonly execute: ExecuteStart;
  readonly timer: Timer;
  readonly signal: AbortSignal;
  readonly progress: RunProgress;
  /**
   * Called with all runs of engines alone, before anything runs. What it returns is called with
   * those that have ended.
   */
  readonly forecast?: (
    runs: readonly EstimatedRun[],
  ) => Promise<(ended: readonly EstimatedRun[]) => void>;
  /** Called about once a second with the state of the running store, for a live view. */
  readonly onState?: (state: LiveState) => void;
  /** Called once for each skipped store, before anything runs. */
  readonly onSkipped: (skipped: SkippedEngine) => void;
}

export interface Comparison {
  /** Sorted by requested store and benchmark, then by run. */
  readonly rows: Row[];
  /** All stores that took part. */
  readonly stores: readonly ComparedStore[];
  readonly skipped: SkippedEngine[];
  /** Whether the comparison was interrupted or failed before its end. */
  readonly partial: boolean;
  /** The error that ended the comparison early; earlier rows are kept. */
  readonly failure?: unknown;
}

/** A store with its settings, and what came of it. */
interface Contender {
  readonly store: ComparedStore;
  readonly settings: SuiteSettings;
  /** The runs of a start, for an estimate; empty for other stores than engines. */
  readonly runs: readonly EstimatedRun[];
  readonly rows: Row[];
}

/**
 * Throws EngineError for an engine that is unknown, or that fails for any reason but its absence,
 * and ENGINE_UNSUPPORTED when no engine supports the sizes of keys and values.
 */
export async function compareEngines(options: CompareOptions): Promise<Comparison> {
  const { suite, asked, repeat, signal, onState } = options;
  for (const settings of asked) planSuite(suite, settings, 1);
  const { benchmarks, seed } = asked[0]!;
  const dataDir = new DataDir(options.dataParent);
  try {
    const { contenders, skipped } = await loadStores(options);
    const all = Array.from({ length: repeat }, () => contenders.flatMap(({ runs }) => runs));
    const forecast = await options.forecast?.(all.flat());
    const execute = ({ store, settings }: Contender, run: number): AsyncIterator<Row, void> => {
      const shown = options.progress.apart?.() ?? options.progress;
      const progress = withFactors(shown, settings);
      const rows = store.execute(settings, { run, dataDir, signal, progress, onState });
      return named(rows, store.name, settings);
    };
    const failures = new Map<Contender, Error>();
    const turns = Array.from({ length: repeat }, (_, i) =>
      grouped(rotated(contenders, seed + i), options).map((together) => ({
        isVirtual: false,
        run: async () => {
          const left = together.filter((each) => !failures.has(each));
          const running = new Map(left.map((each) => [each, execute(each, i + 1)]));
          await runTogether(running, {
            onEnded: (ended) => {
              for (const [{ rows }, row] of ended) rows.push(row);
              if (!signal.aborted) forecast?.(ended.flatMap(([{ runs }, row]) => runOf(row, runs)));
            },
            onFailure: (each, failure) => {
              failures.set(each, failure);
              options.progress.leftOut(`${each.store.name} goes no further: ${failure.message}`);
            },
          });
        },
      })),
    );
    await runPlan(turns.flat(), { signal, virtualAtOnce: 1 });
    const [failure] = failures.values();
    // Only those with the same work can say what is usual.
    const alike = Map.groupBy(contenders, ({ settings }) => JSON.stringify(settings.workload));
    const rows = [...alike.values()].flatMap((rivals) => {
      const its = rivals.flatMap((each) => markSurvivors(each.rows, failures.get(each), repeat));
      return suite.mark?.(its) ?? its;
    });
    const stores = contenders.map(({ store }) => store);
    const left = [...failures].map(([{ store }, { message }]) => {
      return { engine: store.name, reason: message, isAbsent: false };
    });
    return {
      rows: inOrder(rows, stores, numbered(benchmarks)),
      stores,
      skipped: [...skipped, ...left],
      partial: failures.size > 0 || signal.aborted || rows.some((row) => row.partial),
      ...(failures.size === 0 ? {} : { failure }),
    };
  } finally {
    dataDir.close();
  }
}

/** The runs that a store finished before it failed are its lucky ones. */
function markSurvivors(rows: readonly Row[], failure: Error | undefined, repeat: number): Row[] {
  return rows.map((row) => {
    const runs = rows.filter(({ benchmark }) => benchmark === row.benchmark).length;
    if (failure === undefined || runs === repeat) return row;
    return { ...row, incomparable: `the store failed after ${runs} of ${repeat} runs` };
  });
}

function runOf({ benchmark }: Row, runs: readonly EstimatedRun[]): EstimatedRun | [] {
  const name = benchmark.replace(/#\d+$/, "");
  return runs.find(({ workload }) => workload.name === name) ?? [];
}

/** Puts engines with the same workload together, as many as there is room for. */
function grouped(all: readonly Contender[], { dataParent }: CompareOptions): Contender[][] {
  return inRoom(all, roomBytes(dataParent), (each) => {
    return demandOf(each.settings, each.runs.length === 0 ? `${all.indexOf(each)}` : "");
  });
}

interface RoundEvents<Store> {
  readonly onEnded: (rows: readonly (readonly [Store, Row])[]) => void;
  /** The store takes no further part; the others go on. */
  readonly onFailure: (store: Store, failure: Error) => void;
}

/** Runs the next benchmark of all stores together, until none has any left. */
export async function runTogether<Store>(
  running: Map<Store, AsyncIterator<Row, void>>,
  { onEnded, onFailure }: RoundEvents<Store>,
): Promise<void> {
  while (running.size > 0) {
    const rows: [Store, Row][] = [];
    const runNext = async ([store, its]: [Store, AsyncIterator<Row, void>]) => {
      try {
        const { done, value } = await its.next();
        if (done === true) running.delete(store);
        else rows.push([store, value]);
      } catch (failure) {
        running.delete(store);
        onFailure(store, failure as Error);
      }
    };
    await Promise.all([...running].map(runNext));
    onEnded(rows);
  }
}

/** Gives rows the name of the store and what differs, and repeated benchmarks a number. */
async function* named(
  rows: AsyncGenerator<Row, void, undefined>,
  engine: string,
  { factors, benchmarks }: SuiteSettings,
): AsyncGenerator<Row, void, undefined> {
  const seen = new Map<string, number>();
  for await (const row of rows) {
    const benchmark = nextName(row.benchmark, seen);
    const workload = benchmarks.length > 1 && { workload: benchmark };
    yield { ...row, engine, benchmark, ...(factors && { factors: { ...factors, ...workload } }) };
  }
}

/** Names `readrandom,readrandom` as `readrandom`, `readrandom#2`. */
function numbered(benchmarks: readonly string[]): string[] {
  const seen = new Map<string, number>();
  return benchmarks.map((name) => nextName(name, seen));
}

function nextName(name: string, seen: Map<string, number>): string {
  const number = (seen.get(name) ?? 0) + 1;
  seen.set(name, number);
  return number === 1 ? name : `${name}#${number}`;
}

async function loadStores(
  options: CompareOptions,
): Promise<{ contenders: Contender[]; skipped: SkippedEngine[] }> {
  const { asked, others = [], suite } = options;
  const contenders: Contender[] = [];
  const skipped: SkippedEngine[] = [];
  const skip = (engine: string, reason: string, isAbsent = false): void => {
    // Each of its settings may have the same reason.
    if (skipped.some((each) => each.engine === engine && each.reason === reason)) return;
    skipped.push({ engine, reason, isAbsent });
    options.onSkipped({ engine, reason, isAbsent });
  };
  const unfit: { readonly engine: string; readonly reason: string }[] = [];
  const refused = new Map<string, EngineError>();
  for (const settings of asked) {
    const isServed = settings.target === "store";
    const other = others.find(({ name, cluster }) => {
      return name === settings.engine && isServed === (cluster !== undefined);
    });
    if (other !== undefined) {
      const reason = other.lackOf(settings);
      if (reason === undefined) contenders.push({ store: other, settings, runs: [], rows: [] });
      else skip(other.name, reason);
      continue;
    }
    const { engine, cluster } = settings;
    const label = cluster === undefined ? engine : clusterLabel(engine, cluster);
    try {
      const { store, supports } = await loadStore(settings, options);
      const { runs } = planSuite(suite, settings, 1);
      const demands = runs.flatMap((run) => demandsOf(run.workload, exampleOf(settings, run)));
      const limit = coldLimit(settings, supports) ?? sizeLimit(supports, demands)?.reason;
      // With other settings it may do these.
      const lack = generatorLimit(settings) ?? durabilityLimit(settings.durability, supports);
      if (limit !== undefined) unfit.push({ engine: label, reason: limit });
      else if (lack !== undefined) skip(label, lack);
      else {
        if (cluster === undefined) await probeEngine(settings, options);
        contenders.push({ store, settings, runs: estimated(runs), rows: [] });
      }
    } catch (error) {
      if (isLeftOut(error, settings))
        skip(label, error.message, error.code === "ENGINE_UNAVAILABLE");
      else if (error instanceof EngineError && error.code === "ENGINE_OPTION")
        refused.set(engine, error);
      else throw error;
    }
  }
  for (const [engine, error] of refused) {
    // Its other settings may fit.
    if (!contenders.some(({ settings }) => settings.engine === engine)) throw error;
    skip(engine, error.message);
  }
  const [first] = unfit;
  if (first !== undefined && contenders.length + skipped.length === 0) {
    throw new EngineError("ENGINE_UNSUPPORTED", `engine ${first.engine}: ${first.reason}`);
  }
  for (const { engine, reason } of unfit) skip(engine, reason);
  return { contenders: withNames(contenders, asked), skipped };
}

function estimated(runs: readonly PlannedRun[]): EstimatedRun[] {
  if (runs[0]!.target !== "engine") return [];
  return runs.map((run, i) => ({ ...run, isLoaded: i > 0 }));
}

/**
 * Whether an engine is skipped instead of failing the comparison: its package is not installed, or
 * no node can run on it. A user's module that does not load is an error.
 */
function isLeftOut(error: unknown, { engine, cluster }: SuiteSettings): error is EngineError {
  if (!(error instanceof EngineError)) return false;
  if (error.code === "ENGINE_UNSUPPORTED") return cluster !== undefined;
  return error.code === "ENGINE_UNAVAILABLE" && engineNames().includes(engine);
}

async function loadStore(
  { engine: name, cores = 1, cluster }: SuiteSettings,
  options: CompareOptions,
) {
  const engine = await loadMeasured(name);
  if (cores > 1 && !canShare(engine)) throw cannotShare(name);
  const { supports } = engine;
  if (cluster === undefined) {
    return { supports, store: { name: engine.name, execute: executing(engine, options) } };
  }
  const { clusterModule } = await import("../../stores/in-process-cluster.ts");
  const module = clusterModule(engine, cluster, options.timer);
  const execute = executing(module, options);
  return {
    supports: module.supports,
    store: { name: module.name, execute, cluster: module.cluster! },
  };
}

/** Executes a suite as one start of this store. */
export function executing(
  { name, supports }: { readonly name: string; readonly supports: Capabilities },
  { suite, execute }: Pick<CompareOptions, "suite" | "execute">,
): ComparedStore["execute"] {
  return async function* (settings, { run: repeat, signal, progress, onState }) {
    const leftOut = new Set<string>();
    const leaveOut = (benchmark: string, why: string) => {
      if (leftOut.has(benchmark)) return;
      progress.leftOut(`${name} ${benchmark} is left out: ${why}`);
      leftOut.add(benchmark);
    };
    const { runs, rehearsal = [] } = planSuite(suite, settings, repeat);
    for (const run of runs) {
      const lacking = lackOf(run, exampleOf(settings, run), supports);
      if (lacking !== undefined) leaveOut(run.workload.name, lacking);
    }
    const isIn = ({ workload }: PlannedRun) => !leftOut.has(workload.name);
    for (let left = runs.filter(isIn); left.length > 0; left = left.filter(isIn)) {
      try {
        const start = { runs: left, rehearsal: rehearsal.filter(isIn) };
        for await (const row of execute(start, { signal, progress, onState })) {
          const [run] = left;
          left = left.slice(1);
          // An interrupted run may have no figures.
          if (row.operations > 0 || !row.partial)
            yield suiteRow(row, run!, exampleOf(settings, run!));
        }
        return;
      } catch (error) {
        const { code, message } = error as Error & { readonly code?: string };
        const [next] = left;
        const kinds = next === undefined ? [] : exampleOf(settings, next).kinds;
        // Some stores say only when they are asked that they have no order.
        if (!kinds.includes(OperationKind.scan) || code !== "STORE_UNSUPPORTED") throw error;
        leaveOut(next!.workload.name, message);
      }
    }
  };
}

/** Without what all rows of a comparison have in common, which is in its settings. */
function suiteRow(row: Row, { workload }: PlannedRun, example: Workload): Row {
  // Named workloads may have sizes of their own.
  const { recordCount: records, recordBytesMax: valueBytes } = example;
  return { ...withoutPlan(row), ...(workload.dbBench === undefined && { records, valueBytes }) };
}

/**
 * Names rows by their modules, adds the requested name where two modules have the same, and their
 * settings where one engine was asked for with several.
 */
function withNames(all: readonly Contender[], asked: readonly SuiteSettings[]): Contender[] {
  return all.map((each) => {
    const { store, settings } = each;
    const { engine, engineSettings } = settings;
    const isShared = all.some((other) => {
      return other.store.name === store.name && other.settings.engine !== engine;
    });
    const isVaried = asked.some((other) => {
      return other.engine === engine && !isDeepStrictEqual(other.engineSettings, engineSettings);
    });
    const own = isShared && engine !== store.name ? `${store.name} (${engine})` : store.name;
    const name = isVaried ? withSettings(own, engineSettings) : own;
    return name === store.name ? each : { ...each, store: { ...store, name } };
  });
}

/** Detects a missing package or a wrong setting before other engines run. */
function probeEngine(
  { engine, engineSettings: settings, durability, cacheBytes }: SuiteSettings,
  { dataParent }: CompareOptions,
): Promise<void> {
  return openOnce(engine, dataParent, { durability, cacheBytes, settings });
}

function rotated<T>(list: readonly T[], by: number): T[] {
  if (list.length === 0) return [];
  const first = by % list.length;
  return [...list.slice(first), ...list.slice(0, first)];
}

/** Sorts rows by store and benchmark, and leaves settings and runs in their order. */
function inOrder(
  rows: readonly Row[],
  stores: readonly ComparedStore[],
  benchmarks: readonly string[],
): Row[] {
  const names = stores.map(({ name }) => name);
  const placeOf = ({ engine, benchmark }: Row) => {
    return names.indexOf(engine) * benchmarks.length + benchmarks.indexOf(benchmark);
  };
  return rows.toSorted((a, b) => placeOf(a) - placeOf(b) || (a.cores ?? 1) - (b.cores ?? 1));
}
