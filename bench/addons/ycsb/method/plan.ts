// Plans the runs of a spec: one for each combination of the values that it lists.

import path from "node:path";
import type { ResolvedProperties } from "../../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import {
  getSingleCombination,
  getSingleRun,
  type RunSettings,
} from "../../../plan/combinations.ts";
import { deduplicateRuns, type Factors } from "../../../plan/factors.ts";
import { withLaterSeed } from "../../../plan/later-seeds.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { listCoreWorkloadNotes } from "../../../plan/sequence.ts";
import { checkColdCacheSupport } from "../../../run/stores/cold.ts";
import { toLevelFlags } from "../../../spec/cluster-fields.ts";
import { combineFlags } from "../../../spec/combine-lists.ts";
import { checkCores, parseUnlabelledVariant } from "../../../spec/engine-list.ts";
import type { Spec } from "../../../spec/fields.ts";
import { isLocalStoreName } from "../../../spec/store-addresses.ts";
import type { PartSettings } from "../../../spec/table.ts";
import { checkFolder } from "../../../system/folders.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { UsageError } from "../../../system/usage.ts";
import { type ExplainProperty, readPropertyTexts, resolveSpecProperties } from "./properties.ts";
import {
  checkSpec,
  findTargetKind,
  isServer,
  type PhaseName,
  RUN_SETTINGS,
  YCSB_FIELDS,
  type YcsbSpec,
} from "./spec.ts";

export interface YcsbPlan {
  readonly phase: PhaseName;
  /** The fields that were given. */
  readonly spec: Spec;
  readonly runs: readonly [YcsbRun, ...YcsbRun[]];
  /** The memory limit of all runs; undefined for none. */
  readonly memoryBytes: number | undefined;
  /**
   * Whether the store is a database that the benchmark starts itself. Its records are discarded
   * when it stops.
   */
  readonly startsServer: boolean;
}

/** The description of a run before its store is opened. */
export interface YcsbRun {
  /** The spec, with each list reduced to this run's value, and `engine` without its settings. */
  readonly spec: YcsbSpec;
  /** The settings, in the form of one part of an experiment file. */
  readonly part: PartSettings;
  readonly resolved: ResolvedProperties;
  readonly workload: CoreWorkload;
  readonly run: PlannedRun;
  /** The settings that distinguish it from the other runs; empty if there are none. */
  readonly factors: Factors;
}

/**
 * Reads the property files of a spec, and performs all checks that do not need an open store.
 * Throws UsageError.
 */
export function planYcsb(
  phase: PhaseName,
  given: Spec,
  explainProperty: ExplainProperty = () => undefined,
): YcsbPlan {
  const variant =
    given.engine === undefined ? undefined : parseUnlabelledVariant(String(given.engine));
  const named = { ...given, ...(variant && { engine: variant.engine }) };
  const spec = YCSB_FIELDS[phase].withDefaults<YcsbSpec>(named);
  checkSpec(phase, spec);
  const texts = readPropertyTexts(spec);
  const combined = combineFlags(spec, isList).map(({ flags, differing }) => {
    const resolved = resolveSpecProperties(flags, texts, explainProperty);
    const warnings = [...resolved.warnings];
    const levels = toLevelFlags(resolved.levels, flags, { warn: (line) => warnings.push(line) });
    return { spec: { ...flags, ...levels }, differing, resolved: { ...resolved, warnings } };
  });
  const first = combined[0]!;
  checkFolder("--dir", spec.dir);
  checkLists(phase, Object.keys(first.differing), spec, first.resolved);
  const options = { name: getWorkloadName(spec), ...readHistogram(first.resolved) };
  const all = combined.map(({ spec, resolved }) => {
    const workload = new CoreWorkload(resolved, options);
    const part = readPart(phase, spec, workload.name, resolved);
    return {
      run: { ...getSingleRun(part, findTargetKind(spec)), engineSettings: variant?.settings ?? {} },
      combination: getSingleCombination(part),
      spec,
      part,
      resolved,
      workload,
    };
  });
  const [firstRun, ...others] = deduplicateRuns(all)
    .map((planned) => ({
      ...planned,
      run: planRun(phase, planned, { core: planned.resolved, options }),
    }))
    .toSorted((a, b) => (a.run.cores ?? 1) - (b.run.cores ?? 1))
    // All runs use the same data.
    .map((planned, index) => ({ ...planned, run: withLaterSeed(planned.run, index) }));
  return {
    phase,
    spec: given,
    runs: [firstRun!, ...others],
    memoryBytes: firstRun!.part.memory?.[0],
    startsServer: isLocalStoreName(spec.store ?? ""),
  };
}

function isList(name: string): boolean {
  return name === "threads" || name === "target" || RUN_SETTINGS.run.isList(name);
}

function readPart(
  phase: PhaseName,
  spec: YcsbSpec,
  name: string,
  resolved: ResolvedProperties,
): PartSettings {
  const { targetOpsPerSec: rate, threadCount: clients } = resolved.client;
  const fixed = { workload: { name }, load: { clients, ...(rate > 0 && { rate }) } };
  const part = RUN_SETTINGS[phase].readSettings(spec, fixed, findTargetKind(spec));
  const { warmup: [warmup = 0] = [], cold: [cold] = [] } = part.workload[0]!;
  if (phase === "load" && warmup > 0) {
    throw new UsageError(
      "--warmup is supported only by ycsb run, because a load measures every insert",
    );
  }
  checkGenerators(part.load[0]!.cores?.[0], spec, resolved);
  if (cold) checkCold(spec);
  if (part.memory !== undefined && spec.store !== undefined && !isLocalStoreName(spec.store)) {
    throw new UsageError(
      "--memory applies only to processes that ringbench starts; remove either --memory or --store",
    );
  }
  return part;
}

/** YCSB's properties take precedence over the settings. */
function planRun(
  phase: PhaseName,
  { spec, part, resolved, workload, run }: Omit<YcsbRun, "run"> & { readonly run: RunSettings },
  core: NonNullable<PlannedRun["workload"]["core"]>,
): PlannedRun {
  const { client } = resolved;
  const { maxExecutionTimeSec: seconds } = client;
  return {
    ...run,
    index: 0,
    repeat: 1,
    seed: workload.seed,
    target: findTargetKind(spec),
    engine: spec.engine ?? run.engine,
    workload: {
      ...run.workload,
      records: workload.recordCount,
      properties: {},
      core,
      valueBytes: workload.recordBytesMax,
      operations: workload.operationCount,
      warmupOperations: part.workload[0]!.warmup?.[0] ?? 0,
      ...(seconds > 0 && { seconds }),
    },
    spin: client.spinSleep,
    // The load model. As in YCSB, each client of an open loop follows its own schedule.
    offer: run.offer.kind === "closed" ? run.offer : { ...run.offer, schedule: "client" },
    insertRetry: {
      limit: client.insertRetryLimit,
      keepGoing: client.insertKeepGoing,
      pauseSec: client.insertRetryIntervalSec,
    },
    // A fatal error ends the run but keeps the measurements made so far.
    keepsFailed: true,
    notes: listCoreWorkloadNotes(workload),
    // `finds` is the expected state of the store: empty, or as the previous phase left it.
    ...(phase === "load" ? { finds: "empty", isLoad: true } : { finds: "as-left" }),
  };
}

/**
 * Throws UsageError for the null engine, and ENGINE_UNSUPPORTED if the folder's files cannot be
 * evicted from the page cache.
 */
function checkCold({ engine, dir }: YcsbSpec): void {
  if (engine === "null")
    throw new UsageError("--cold is not supported by engine null, which stores no files");
  checkColdCacheSupport(dir!);
}

/** Throws UsageError if `--cores` is combined with options that require a single load generator. */
function checkGenerators(
  cores: number | undefined,
  { cluster, store, nodes, watch }: YcsbSpec,
  { client, core }: ResolvedProperties,
): void {
  if (cores === undefined) return;
  checkCores([cores], client.threadCount, "-threads");
  if (client.status)
    throw new UsageError("-s reports the status of one thread only; remove either -s or --cores");
  if (nodes !== undefined) {
    const fix = "start the cluster with `cluster up`, and use --cluster";
    throw new UsageError(
      `--cores is not supported with --nodes, whose cluster only this process can reach; ${fix}`,
    );
  }
  if (store?.includes("#")) {
    const why = "worker processes cannot load a custom store module";
    throw new UsageError(`--cores is not supported because ${why}; remove --cores`);
  }
  if ((cluster ?? store) === undefined) return;
  if (watch)
    throw new UsageError("--watch shows one process only; remove either --watch or --cores");
  if (core.fieldLengthHistogramFile !== undefined) {
    const problem =
      "fieldlengthdistribution=histogram requires a file, which is not sent to worker processes";
    throw new UsageError(`${problem}; remove --cores`);
  }
}

/**
 * Throws UsageError for a list of values whose runs would be identical, or whose output could not
 * be exported.
 */
function checkLists(
  phase: PhaseName,
  lists: readonly string[],
  spec: YcsbSpec,
  { client }: ResolvedProperties,
): void {
  const [list] = lists;
  if (list !== undefined && phase === "load") {
    const store = spec.dir === undefined ? "the same store" : `the store in ${spec.dir}`;
    const why = `it would load ${store} again for each value`;
    throw new UsageError(`ycsb load accepts only one value of ${formatFlag(list)}, because ${why}`);
  }
  // A database that ringbench starts is configured with the durability of each run.
  const fixedByServer = isLocalStoreName(spec.store ?? "") ? ["cache"] : ["durability", "cache"];
  const ineffective = lists.find((name) => fixedByServer.includes(name));
  if (ineffective !== undefined && isServer(spec)) {
    throw new UsageError(
      `--${ineffective} has no effect on a running server, which has ` +
        `its own setting; remove --${ineffective}`,
    );
  }
  if (list === undefined || (client.exporter === "text" && !client.histogramFileOutput)) return;
  const problem = "exporter and hdrhistogram.fileoutput can only write the results of one run";
  throw new UsageError(
    `${problem}; use a single value of ${formatFlag(list)}, or use --json instead`,
  );
}

/** @param name the field name in the spec, in camel case */
function formatFlag(name: string): string {
  if (name === "threads" || name === "target") return `-${name}`;
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function getWorkloadName({ P: files, preset = "core" }: YcsbSpec): string {
  const file = files.at(-1);
  return file === undefined ? preset : path.basename(file);
}

function readHistogram({ core }: ResolvedProperties): { fieldLengthHistogram?: string } {
  const file = core.fieldLengthHistogramFile;
  return file === undefined ? {} : { fieldLengthHistogram: readInput(file) };
}
