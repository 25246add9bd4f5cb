// Loads the stores of a comparison: engines, clusters of engines, an external database, and
// db_bench itself. Stores that are not installed, or do not support the suite or a setting, are
// skipped. Two modules with the same name are renamed (`mine (./a.ts)`), since their rows would
// otherwise look like repeats.

import { isDeepStrictEqual } from "node:util";
import type { Capabilities } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { engineNames } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { createSingleThreadError, supportsThreads } from "../../agents/generators.ts";
import { probeEngine } from "../../measure/store.ts";
import type { Timer } from "../../measure/timer.ts";
import {
  findColdStartProblem,
  findDurabilityProblem,
  findGeneratorProblem,
  findSizeProblem,
  listSizeRequirements,
} from "../../plan/engine-limits.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { stripPlanFields, type TrialExecutor } from "../../run/execute-run.ts";
import {
  type ComparedStore,
  type ExternalStore,
  findMissingCapability,
  getSampleWorkload,
  planSuite,
  type Suite,
  type SuiteSettings,
} from "../../run/suite.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import { formatClusterLabel } from "../../stores/measured-cluster.ts";
import { loadMeasuredEngine } from "../../stores/measured-engine.ts";
import { withSettings } from "../../targets/run-target.ts";

interface LoadOptions {
  readonly suite: Suite;
  /** The requested runs: one entry per combination of store and settings, in row order. */
  readonly asked: readonly SuiteSettings[];
  /** The stores that are not ringbench engines. */
  readonly others: readonly ExternalStore[];
  /** The parent of the temporary folders for data. */
  readonly dataParent: string;
  readonly execute: TrialExecutor;
  readonly timer: Timer;
}

/** A store with one combination of settings. */
export interface Contender {
  readonly store: ComparedStore;
  readonly settings: SuiteSettings;
  /** Whether the store is an external program, such as db_bench, that runs the suite itself. */
  readonly isProgram: boolean;
}

/**
 * Rejects with EngineError if an engine is unknown or fails for any reason other than not being
 * installed, and with ENGINE_UNSUPPORTED if no engine supports the key and value sizes.
 */
export async function loadContenders(
  options: LoadOptions,
): Promise<{ contenders: Contender[]; skipped: SkippedEngine[] }> {
  const { asked, others, suite } = options;
  for (const settings of asked) planSuite(suite, settings, 1);
  const contenders: Contender[] = [];
  const skipped: SkippedEngine[] = [];
  // `isAbsent` means that the engine is not installed.
  const skip = (engine: string, reason: string, isAbsent = false): void => {
    // Several configurations of one engine may be skipped for the same reason.
    if (skipped.some((each) => each.engine === engine && each.reason === reason)) return;
    skipped.push({ engine, reason, isAbsent });
  };
  const unsupported: { readonly engine: string; readonly reason: string }[] = [];
  const rejected = new Map<string, EngineError>();
  for (const settings of asked) {
    // `isServed` marks a database server, as opposed to a benchmark program such as db_bench.
    const other = others.find(({ name, isServed = false }) => {
      return name === settings.engine && isServed === (settings.target === "store");
    });
    if (other !== undefined) {
      const reason = other.findUnsupportedReason(settings);
      if (reason === undefined)
        contenders.push({ store: other, settings, isProgram: !other.isServed });
      else skip(other.name, reason);
      continue;
    }
    const { engine, cluster } = settings;
    const label = cluster === undefined ? engine : formatClusterLabel(engine, cluster);
    try {
      const { store, supports } = await loadStore(settings, options);
      const { runs } = planSuite(suite, settings, 1);
      const sizeRequirements = runs.flatMap((run) =>
        listSizeRequirements(run.workload, getSampleWorkload(settings, run)),
      );
      const limit =
        findColdStartProblem(settings, supports) ??
        findSizeProblem(supports, sizeRequirements)?.reason;
      // These problems only skip this configuration; the engine may work with other settings.
      const problem =
        findGeneratorProblem(settings) ?? findDurabilityProblem(settings.durability, supports);
      if (limit !== undefined) unsupported.push({ engine: label, reason: limit });
      else if (problem !== undefined) skip(label, problem);
      else {
        if (cluster === undefined) await probeContender(settings, options);
        contenders.push({ store, settings, isProgram: false });
      }
    } catch (error) {
      if (isSkippable(error, settings))
        skip(label, error.message, error.code === "ENGINE_UNAVAILABLE");
      else if (error instanceof EngineError && error.code === "ENGINE_OPTION")
        rejected.set(engine, error);
      else throw error;
    }
  }
  for (const [engine, error] of rejected) {
    // Rejected settings are an error only if no other configuration of the engine works.
    if (!contenders.some(({ settings }) => settings.engine === engine)) throw error;
    skip(engine, error.message);
  }
  const [first] = unsupported;
  if (first !== undefined && contenders.length + skipped.length === 0) {
    throw new EngineError("ENGINE_UNSUPPORTED", `engine ${first.engine}: ${first.reason}`);
  }
  for (const { engine, reason } of unsupported) skip(engine, reason);
  return { contenders: disambiguateNames(contenders, asked), skipped };
}

/**
 * Whether an engine is skipped instead of failing the comparison: its package is not installed, or
 * it cannot be used in a cluster. A user's module that fails to load is an error.
 */
function isSkippable(error: unknown, { engine, cluster }: SuiteSettings): error is EngineError {
  if (!(error instanceof EngineError)) return false;
  if (error.code === "ENGINE_UNSUPPORTED") return cluster !== undefined;
  return error.code === "ENGINE_UNAVAILABLE" && engineNames().includes(engine);
}

async function loadStore(
  { engine: name, cores = 1, cluster }: SuiteSettings,
  options: LoadOptions,
) {
  const engine = await loadMeasuredEngine(name);
  if (cores > 1 && !supportsThreads(engine)) throw createSingleThreadError(name);
  const { supports } = engine;
  if (cluster === undefined) {
    return {
      supports,
      store: { name: engine.name, execute: createSuiteExecutor(engine, options) },
    };
  }
  const { createClusterModule } = await import("../../stores/in-process-cluster.ts");
  const module = createClusterModule(engine, cluster, options.timer);
  const execute = createSuiteExecutor(module, options);
  return {
    supports: module.supports,
    store: { name: module.name, execute, cluster: module.cluster! },
  };
}

/** Creates a function that executes a suite as one trial of this store. */
export function createSuiteExecutor(
  { name, supports }: { readonly name: string; readonly supports: Capabilities },
  { suite, execute }: Pick<LoadOptions, "suite" | "execute">,
): ComparedStore["execute"] {
  return async function* (settings, { run: repeat, dataDir: _, ...observer }) {
    const skippedBenchmarks = new Set<string>();
    const skipBenchmark = (benchmark: string, reason: string) => {
      if (skippedBenchmarks.has(benchmark)) return;
      observer.progress.reportSkipped(`skipping ${name} ${benchmark}: ${reason}`);
      skippedBenchmarks.add(benchmark);
    };
    // The rehearsal is a list of unmeasured runs that warm up the process.
    const { runs, rehearsal = [] } = planSuite(suite, settings, repeat);
    for (const run of runs) {
      const unsupportedReason = findMissingCapability(
        run,
        getSampleWorkload(settings, run),
        supports,
      );
      if (unsupportedReason !== undefined) skipBenchmark(run.workload.name, unsupportedReason);
    }
    const isIncluded = ({ workload }: PlannedRun) => !skippedBenchmarks.has(workload.name);
    for (
      let remaining = runs.filter(isIncluded);
      remaining.length > 0;
      remaining = remaining.filter(isIncluded)
    ) {
      try {
        const trial = { runs: remaining, rehearsal: rehearsal.filter(isIncluded) };
        for await (const row of execute(trial, observer)) {
          const [run] = remaining;
          remaining = remaining.slice(1);
          // An interrupted run may have no metrics.
          if (row.operations > 0 || !row.partial)
            yield toSuiteRow(row, run!, getSampleWorkload(settings, run!));
        }
        return;
      } catch (error) {
        const { code, message } = error as Error & { readonly code?: string };
        const [next] = remaining;
        const kinds = next === undefined ? [] : getSampleWorkload(settings, next).kinds;
        // Some stores report that they do not support scans only when the first scan is attempted.
        if (!kinds.includes(OperationKind.scan) || code !== "STORE_UNSUPPORTED") throw error;
        skipBenchmark(next!.workload.name, message);
      }
    }
  };
}

/** Builds a suite's row, without the fields that the result's configuration already has. */
function toSuiteRow(row: Row, { workload }: PlannedRun, example: Workload): Row {
  // Named workloads may define their own sizes.
  const { recordCount: records, recordBytesMax: valueBytes } = example;
  return {
    ...stripPlanFields(row),
    ...(workload.dbBench === undefined && { records, valueBytes }),
  };
}

/**
 * Names each contender after its module. Appends the requested name if two modules have the same
 * name, and the settings if one engine was requested with several configurations.
 */
function disambiguateNames(
  all: readonly Contender[],
  asked: readonly SuiteSettings[],
): Contender[] {
  return all.map((contender) => {
    const { store, settings } = contender;
    const { engine, engineSettings } = settings;
    const isShared = all.some((other) => {
      return other.store.name === store.name && other.settings.engine !== engine;
    });
    const isVaried = asked.some((other) => {
      return other.engine === engine && !isDeepStrictEqual(other.engineSettings, engineSettings);
    });
    const baseName = isShared && engine !== store.name ? `${store.name} (${engine})` : store.name;
    const name = isVaried ? withSettings(baseName, engineSettings) : baseName;
    return name === store.name ? contender : { ...contender, store: { ...store, name } };
  });
}

/** Detects a missing package or an invalid setting before other engines run. */
function probeContender(
  { engine, engineSettings: settings, durability, cacheBytes }: SuiteSettings,
  { dataParent }: LoadOptions,
): Promise<void> {
  return probeEngine(engine, dataParent, { durability, cacheBytes, settings });
}
