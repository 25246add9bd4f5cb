// Plans the runs of a spec: one for each combination of the values that it lists.

import path from "node:path";
import type { ResolvedProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { onlyCombination, onlyRun, type RunSettings } from "../../plan/combinations.ts";
import { distinctRuns, type Factors } from "../../plan/plan.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { checkCanBeCold } from "../../run/cold.ts";
import { isStarted } from "../../run/started-servers.ts";
import { coreNotes } from "../../run/suite.ts";
import { combineFlags } from "../../spec/combine-lists.ts";
import { checkCores } from "../../spec/engine-list.ts";
import type { Spec } from "../../spec/fields.ts";
import type { PartSettings } from "../../spec/table.ts";
import { checkFolder } from "../../system/folders.ts";
import { readInput } from "../../system/input-file.ts";
import { UsageError } from "../../system/usage.ts";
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
  /** Whether the store is a database that the benchmark starts, and ends with its records. */
  readonly startsServer: boolean;
}

/** A run as far as it is known before its store is open. */
export interface YcsbRun {
  /** It has one value of each list. */
  readonly spec: YcsbSpec;
  readonly part: PartSettings;
  readonly resolved: ResolvedProperties;
  readonly workload: CoreWorkload;
  readonly run: PlannedRun;
  /** The settings that distinguish it from the other runs; empty if there are none. */
  readonly factors: Factors;
}

/** Reads the files of a spec, and checks all that needs no open store. Throws UsageError. */
export function planYcsb(
  phase: PhaseName,
  given: Spec,
  explainProperty: ExplainProperty = () => undefined,
): YcsbPlan {
  const spec = YCSB_FIELDS[phase].withDefaults<YcsbSpec>(given);
  checkSpec(phase, spec);
  const texts = readPropertyTexts(spec);
  const combined = combineFlags(spec, isList).map(({ flags, differing }) => {
    const resolved = resolveSpecProperties(flags, texts, explainProperty);
    return { spec: flags, differing, resolved };
  });
  const first = combined[0]!;
  checkFolder("--dir", spec.dir);
  checkLists(phase, Object.keys(first.differing), spec, first.resolved);
  const options = { name: nameWorkload(spec), ...readHistogram(first.resolved) };
  const all = combined.map(({ spec, resolved }) => {
    const workload = new CoreWorkload(resolved, options);
    const part = readPart(phase, spec, workload.name, resolved);
    return {
      run: onlyRun(part),
      combination: onlyCombination(part),
      spec,
      part,
      resolved,
      workload,
    };
  });
  const [firstRun, ...others] = distinctRuns(all)
    .map((each) => ({ ...each, run: planRun(phase, each, { core: each.resolved, options }) }))
    .toSorted((a, b) => (a.run.cores ?? 1) - (b.run.cores ?? 1));
  return {
    phase,
    spec: given,
    runs: [firstRun!, ...others],
    memoryBytes: firstRun!.part.memory?.[0],
    startsServer: isStarted(spec.store ?? ""),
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
    throw new UsageError("--warmup is for ycsb run, since a load measures every insert");
  }
  checkGenerators(part.load[0]!.cores?.[0], spec, resolved);
  if (cold) checkCold(spec);
  if (part.memory !== undefined && spec.store !== undefined && !isStarted(spec.store)) {
    throw new UsageError("--memory is for what ringbench starts: leave it out, or --store");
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
    offer: run.offer.kind === "closed" ? run.offer : { ...run.offer, schedule: "client" },
    insertRetry: {
      limit: client.insertRetryLimit,
      keepGoing: client.insertKeepGoing,
      pauseSec: client.insertRetryIntervalSec,
    },
    keepsFailed: true,
    notes: coreNotes(workload),
    ...(phase === "load" ? { finds: "empty", isLoad: true } : { finds: "as-left" }),
  };
}

/** Throws UsageError for a store that is never cold, and ENGINE_UNSUPPORTED for a folder. */
function checkCold({ engine, dir }: YcsbSpec): void {
  if (engine === "null") throw new UsageError("--cold: engine null keeps nothing in files");
  checkCanBeCold(dir!);
}

/** Throws UsageError for load that cannot come from several generators. */
function checkGenerators(
  cores: number | undefined,
  { cluster, store, nodes, watch }: YcsbSpec,
  { client, core }: ResolvedProperties,
): void {
  if (cores === undefined) return;
  checkCores([cores], client.threadCount, "-threads");
  if (client.status) throw new UsageError("-s shows one thread: leave it out, or --cores");
  if (nodes !== undefined) {
    const fix = "start it with `cluster up`, and give --cluster";
    throw new UsageError(`--cores: only this process reaches a cluster of --nodes; ${fix}`);
  }
  if (store?.includes("#")) {
    const why = "other processes take no module of your own";
    throw new UsageError(`--cores: ${why}; leave it out`);
  }
  if ((cluster ?? store) === undefined) return;
  if (watch) throw new UsageError("--watch shows one process: leave it out, or --cores");
  if (core.fieldLengthHistogramFile !== undefined) {
    const what = "fieldlengthdistribution=histogram needs a file, which other processes do not get";
    throw new UsageError(`${what}: leave --cores out`);
  }
}

/** Throws UsageError for lists whose runs would be the same, or could not be written. */
function checkLists(
  phase: PhaseName,
  lists: readonly string[],
  spec: YcsbSpec,
  { client }: ResolvedProperties,
): void {
  const [list] = lists;
  if (list !== undefined && phase === "load") {
    const store = spec.dir === undefined ? "one store" : `one store, ${spec.dir}`;
    const why = `it fills ${store}, and would fill it again for each of them`;
    throw new UsageError(`ycsb load takes one value of ${formatFlag(list)}: ${why}`);
  }
  // A database that is started gets the durability of each run.
  const fixedByServer = isStarted(spec.store ?? "") ? ["cache"] : ["durability", "cache"];
  const idle = lists.find((name) => fixedByServer.includes(name));
  if (idle !== undefined && isServer(spec)) {
    throw new UsageError(`--${idle}: a store that runs has its own: leave it out`);
  }
  if (list === undefined || (client.exporter === "text" && !client.histogramFileOutput)) return;
  const what = "exporter and hdrhistogram.fileoutput write the figures of one run";
  throw new UsageError(`${what}: give one value of ${formatFlag(list)}, or --json instead of them`);
}

/** @param name as a spec has it */
function formatFlag(name: string): string {
  if (name === "threads" || name === "target") return `-${name}`;
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function nameWorkload({ P: files, preset = "core" }: YcsbSpec): string {
  const file = files.at(-1);
  return file === undefined ? preset : path.basename(file);
}

function readHistogram({ core }: ResolvedProperties): { fieldLengthHistogram?: string } {
  const file = core.fieldLengthHistogramFile;
  return file === undefined ? {} : { fieldLengthHistogram: readInput(file) };
}
