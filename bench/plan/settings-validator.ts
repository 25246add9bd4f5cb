// Validates the settings that only a workload, a trace or an engine can validate.

import type { Capabilities } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { createNote } from "../../reports/model/row/row-notes.ts";
import { createWorkloadByName, PATTERNS } from "../../workloads/catalogue.ts";
import { DB_BENCHMARK_NAMES, getDefaultCallSizes } from "../../workloads/db-bench/benchmarks.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { hasTtls, TRACE } from "../../workloads/patterns/trace.ts";
import { insertExpiryDeletes } from "../../workloads/traces/expiries.ts";
import type { OperationTrace } from "../../workloads/traces/operation-trace.ts";
import type { Workload } from "../../workloads/workload.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import { describeShape, findRefusedBatch } from "../measure/batches/check.ts";
import type { BatchTask } from "../measure/batches/messages.ts";
import { getReplaySpeed } from "../measure/loops/load-model.ts";
import { probeEngine } from "../measure/store.ts";
import type { Path } from "../spec/experiment-error.ts";
import { hasEffect } from "../spec/unused-settings.ts";
import { sumCentreCounts } from "../stores/cluster/measured-cluster.ts";
import { readGateOrder } from "../system/gate-link.ts";
import { readModelSize, TraceCache } from "../system/input/trace-source.ts";
import { createFileWorkload, isWorkloadFile } from "../system/input/workload-file.ts";
import { UsageError } from "../system/usage.ts";
import { isDatabase } from "../targets.ts";
import { pickAccess } from "./access.ts";
import { identifyBatchTask, toBatchTask, toUsersBatchTask } from "./batch-task.ts";
import type { Combination, RunSettings } from "./combinations.ts";
import { isDbBenchRun } from "./db-bench-runs.ts";
import { findTimingProblem, fitToTrace, withModelDraw } from "./trace-timing.ts";

/** A reason why a combination of settings cannot run. */
export interface Incompatibility {
  readonly reason: string;
  /** The cause: the name of a setting, or the path of a value in the file. */
  readonly at: string | Path;
  /** A more precise path, inside `at`, at which to report the error. */
  readonly within?: Path;
  /**
   * Other settings that conflict with `at`. If the value of `at` works in another combination and
   * one of these never does, the error is reported at that setting instead.
   */
  readonly conflictsWith?: readonly string[];
  /** An alternative cause, which is reported if the file does not set `at` explicitly. */
  readonly alternativeCause?: string;
  /** The operation that the store lacks, if it could run other workloads: `scans`. */
  readonly missing?: string;
  /** Whether the calls exceed a limit. `reason` then names it and the fix, unlike `missing`. */
  readonly isTooLarge?: true;
  /** The error of the workload, trace or engine that refused the settings, if one did. */
  readonly error?: Error;
}

/**
 * Caps the records during validation, since the setup time of some key distributions grows with the
 * record count. The cap does not affect which errors are found.
 */
const VALIDATION_RECORDS_MAX = 100_000;

type WorkloadCheck = Incompatibility | Workload;
type EngineCheck = Promise<Incompatibility | undefined>;

/**
 * Validates settings by creating each workload once and opening each engine once with the settings
 * of its run, since only workloads and engines can validate their own settings. Results are cached,
 * because creating a workload takes 100 ms.
 */
export class SettingsValidator {
  readonly traces: TraceCache;
  readonly #dataParent: string;
  readonly #workloads = new Map<string, WorkloadCheck>();
  readonly #engines = new Map<string, EngineCheck>();
  readonly #batches = new Map<string, EngineCheck>();
  readonly #traceProblems = new Map<string, Incompatibility>();

  /** @param dataParent parent of a temporary folder for the engines' data. */
  constructor(dataParent: string, traces = new TraceCache()) {
    this.traces = traces;
    this.#dataParent = dataParent;
  }

  /** Derives the record and operation counts from the trace, if the workload replays one. */
  readTrace(combination: Combination): {
    combination: Combination;
    incompatibility?: Incompatibility;
  } {
    const { trace: file, ...workload } = combination.workload;
    const { speed, clients } = combination.load;
    if (workload.name !== TRACE.name) {
      const reason = `speed requires a trace; use a rate for ${workload.name}`;
      return {
        combination: { ...combination, workload },
        ...(speed !== undefined && { incompatibility: { reason, at: "speed" } }),
      };
    }
    if (file === undefined) {
      const reason = "the trace workload requires a file: {name: trace, trace: operations.csv}";
      return { combination, incompatibility: { reason, at: "name" } };
    }
    if (!hasEffect("workload.trace", combination.target)) {
      const reason = `target ${combination.target} cannot replay a trace`;
      return { combination, incompatibility: { reason, at: "trace" } };
    }
    const trace = this.#tryTrace(file);
    if ("reason" in trace) return { combination, incompatibility: trace };
    const reason = speed === undefined ? undefined : findTimingProblem(trace, file);
    if (reason !== undefined) return { combination, incompatibility: { reason, at: "speed" } };
    const isOnePass = workload.time === undefined || combination.sequence !== undefined;
    const { length } = speed === undefined ? insertExpiryDeletes(trace) : trace;
    const { operations = isOnePass ? length : undefined } = workload;
    // With a model, `records` bounds the key space.
    const isModel = readModelSize(file) !== undefined;
    const records = isModel ? workload.records : trace.listKeysToLoad(clients).length;
    const numbers = { records, ...(operations && { operations }) };
    return { combination: { ...combination, workload: { ...workload, ...numbers, trace: file } } };
  }

  /** Completes a run of a model, or of a trace in time. `readTrace` must have accepted it. */
  fitToTrace(run: RunSettings): RunSettings {
    if (run.workload.trace === undefined) return run;
    if (getReplaySpeed(run.offer) === undefined) return withModelDraw(run);
    const trace = this.traces.open(run.workload.trace);
    const fitted = fitToTrace(run, trace);
    if (!isDatabase(run) || !hasTtls(trace)) return fitted;
    // The checks would take a record that the store has expired for a lost write.
    const note = "trace: stale reads and lost writes are not checked, because records expire";
    return { ...fitted, isJudged: false, notes: [createNote("workload", note)] };
  }

  makeWorkload(run: RunSettings): WorkloadCheck {
    const { workload, clients, cores = 1 } = run;
    // The remaining sizes are valid for every workload, so they are not part of the cache key,
    // except that the size of values decides whether a call of several keys is too large.
    const { name, properties, compressionRatio, records, trace: file = "" } = workload;
    const { batch = 1, multiGet = 1 } = { ...getDefaultCallSizes(name), ...pickAccess(workload) };
    const key = JSON.stringify([
      batch > 1 || multiGet > 1 ? workload.valueBytes : undefined,
      name,
      properties,
      compressionRatio,
      pickAccess(workload),
      clients > records,
      cores > 1,
      isDbBenchRun(run),
      file,
    ]);
    const trace = file === "" ? undefined : this.traces.open(file);
    return this.#workloads.getOrInsertComputed(key, () => tryWorkload(run, trace));
  }

  /** Resolves to an incompatibility if the engine rejects its settings; rethrows other errors. */
  async openEngine(run: RunSettings): EngineCheck {
    const { engine, engineSettings, durability, cacheBytes, cluster } = run;
    if (Object.keys(engineSettings).length === 0) return;
    const nodes = cluster === undefined ? 1 : sumCentreCounts(cluster.nodes);
    const options = { durability, cacheBytes: Math.floor(cacheBytes / nodes) };
    const key = JSON.stringify([engine, engineSettings, options]);
    return this.#engines.getOrInsertComputed(key, () =>
      this.#open(engine, engineSettings, options),
    );
  }

  /** Finds out whether an engine with unknown limits throws ENGINE_LIMIT for the run's batches. */
  async probeBatches(run: RunSettings, supports: Capabilities): EngineCheck {
    const guaranteed = supports.guaranteedBatchWrites ?? supports.guaranteedBatchBytes;
    const task = guaranteed === undefined ? toUsersBatchTask(run) : toBatchTask(run);
    // An earlier process of the gate has made the checks of this version.
    if (task === undefined || readGateOrder()?.isChecked === true) return undefined;
    const key = identifyBatchTask(task);
    if (!this.#batches.has(key)) {
      // Runs are planned concurrently, but an engine may not expect to be opened twice.
      const earlier = Promise.allSettled(this.#batches.values());
      const probing = earlier.then(() => this.#probe(task));
      this.#batches.set(key, probing);
    }
    return this.#batches.get(key);
  }

  async #probe(task: BatchTask): EngineCheck {
    const refused = await findRefusedBatch(task, this.#dataParent);
    if (refused === undefined) return undefined;
    const { engine, workloadName, workloadOptions } = task;
    const missing = `batches of ${describeShape(refused.shape)}`;
    const fix = isWorkloadFile(workloadName)
      ? `write smaller ones in ${workloadName}`
      : "use a smaller --batch";
    const cause = `ENGINE_LIMIT: ${refused.error.message}`;
    const reason = `${engine} refuses ${missing} with ${cause}; ${fix}`;
    const at = workloadOptions.batch === undefined ? "name" : "batch";
    return { reason, at, missing, isTooLarge: true };
  }

  #tryTrace(file: string): OperationTrace | Incompatibility {
    try {
      return this.#traceProblems.get(file) ?? this.traces.open(file);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      this.#traceProblems.set(file, { reason: error.message, at: "trace", error });
      return this.#traceProblems.get(file)!;
    }
  }

  async #open(
    name: string,
    settings: RunSettings["engineSettings"],
    options: Pick<RunSettings, "durability" | "cacheBytes">,
  ): EngineCheck {
    try {
      await probeEngine(name, this.#dataParent, { ...options, settings });
      return undefined;
    } catch (error) {
      if (!(error instanceof EngineError) || error.code !== "ENGINE_OPTION") throw error;
      // The first setting that the message names is the cause. Any further settings either conflict
      // with it or are part of the advice.
      const tokens = error.message.split(/\W+/);
      const [at = "engine", ...conflictsWith] = tokens.filter((token) =>
        Object.hasOwn(settings, token),
      );
      return { reason: error.message, at, conflictsWith, error };
    }
  }
}

function tryWorkload(run: RunSettings, trace: OperationTrace | undefined): WorkloadCheck {
  const { workload, clients, cores = 1 } = run;
  const { name, records, operations, warmupOperations, valueBytes, properties } = workload;
  const create = isWorkloadFile(name) ? createFileWorkload : createWorkloadByName;
  try {
    if (isDbBenchRun(run)) {
      const sizes = { records, operations: operations || 1, valueBytes };
      return new DbBenchWorkload({ benchmark: name, ...sizes, ...pickAccess(workload), seed: 1 });
    }
    return create(name, {
      records: Math.min(records, VALIDATION_RECORDS_MAX),
      operations: operations + warmupOperations,
      valueBytes,
      properties,
      clients,
      seed: 1,
      // The workload is created for the first of `cores` load generators.
      lane: { index: 0, count: cores },
      trace,
      compressionRatio: workload.compressionRatio,
      ...pickAccess(workload),
    });
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    if (error.code === "WORKLOAD_UNKNOWN") {
      const known = [...[...PRESETS, ...PATTERNS].map((each) => each.name), ...DB_BENCHMARK_NAMES];
      const reason = name.includes(",")
        ? `to run several workloads on one store, write {name: [${name}], sequence: true}`
        : describeUnknownName("workload", name, known);
      return { reason, at: "name", error };
    }
    const at = error.property ?? (error.code === "WORKLOAD_VALUE" ? "records" : "name");
    return { reason: error.message, at, error };
  }
}
