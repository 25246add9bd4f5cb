// The flags of `ringbench ycsb load|run`, and the runs that they ask for: one for each combination
// of the values that were listed.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { engineNames } from "../../../../engines/registry.ts";
import { WorkloadError } from "../../../../workloads/errors.ts";
import { mergeProperties } from "../../../../workloads/properties.ts";
import {
  type ResolvedProperties,
  resolveProperties,
} from "../../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { findPreset, PRESETS, presetOverrides } from "../../../../workloads/ycsb/presets.ts";
import { onlyCombination, onlyRun, type RunSettings } from "../../../plan/combinations.ts";
import { distinctRuns, type Factors } from "../../../plan/plan.ts";
import type { PlannedLoad, PlannedRun } from "../../../plan/planned-run.ts";
import { checkCanBeCold } from "../../../run/cold.ts";
import { isStarted } from "../../../run/started-servers.ts";
import { coreNotes } from "../../../run/suite.ts";
import { combineFlags } from "../../../spec/combine-lists.ts";
import { checkCores } from "../../../spec/engine-list.ts";
import type { PartSettings } from "../../../spec/table.ts";
import type { TargetKind } from "../../../spec/targets.ts";
import { checkFolder, checkOutputFile, checkReportFolder } from "../../../system/folders.ts";
import { readInput } from "../../../system/input-file.ts";
import { UsageError } from "../../../system/usage.ts";
import type { AddressFlags } from "../../flags/cluster-address.ts";
import type { ClusterFlags } from "../../flags/cluster-flags.ts";
import { SettingFlags, type TakenSettings } from "../../flags/setting-flags.ts";
import { explainBinding, explainBindingProperty } from "../../flags/ycsb-names.ts";

export type PhaseName = "load" | "run";

const LIST = { isList: true } as const;
const TAKEN: TakenSettings = {
  ...{ store: {}, durability: LIST, cache: LIST, memory: {} },
  // The others are properties of YCSB.
  ...{
    workload: LIST,
    "workload.records": false,
    "workload.value": false,
    "workload.trace": false,
  },
  ...{ "workload.operations": false, "workload.time": false, "workload.properties": false },
  "workload.warmup": { otherwise: "none" },
  "workload.compressionRatio": { otherwise: "YCSB's random bytes" },
};
const SETTINGS = {
  load: new SettingFlags({ ...TAKEN, "workload.cold": false }),
  run: new SettingFlags({
    ...{ ...TAKEN, load: LIST, "load.clients": false, "load.rate": false, "load.arrivals": false },
  }),
};

export function addSettings(phase: PhaseName, command: Command): Command {
  return SETTINGS[phase].addTo(command);
}

export interface StoreFlags extends ClusterFlags, AddressFlags {
  readonly store?: string;
  readonly engine?: string;
  readonly dir?: string;
}

export interface YcsbFlags extends StoreFlags {
  readonly P: string[];
  readonly p: string[];
  readonly preset?: string;
  readonly compressionRatio?: string;
  readonly threads?: string;
  readonly target?: string;
  readonly s?: true;
  readonly l?: string;
  readonly db?: string;
  readonly load?: true;
  readonly t?: true;
  readonly watch?: true;
  readonly out?: string;
  readonly json?: true;
}

/** A run as far as it is known before its store is open. */
export interface AskedRun {
  /** With one value each. */
  readonly flags: YcsbFlags;
  readonly part: PartSettings;
  readonly resolved: ResolvedProperties;
  readonly workload: CoreWorkload;
  readonly run: PlannedRun;
  /** What tells it from the others of the command; empty for one alone. */
  readonly factors: Factors;
}

/** Checks all that can be wrong before a store is open. Throws UsageError. */
export function askedRuns(phase: PhaseName, flags: YcsbFlags): AskedRun[] {
  checkFlags(phase, flags);
  const preset = flags.preset === undefined ? [] : presetOverrides(findPreset(flags.preset));
  const texts = [preset.join("\n"), ...flags.P.map(readProperties)];
  const combined = combineFlags(flags, isList);
  const resolved = combined.map((each) => resolve(each.flags, texts));
  checkOutputs(flags, resolved[0]!);
  checkLists(phase, Object.keys(combined[0]!.differing), flags, resolved[0]!);
  const options = { name: workloadName(flags), ...histogramOf(resolved[0]!) };
  const asked = combined.map(({ flags }, i) => {
    const core = resolved[i]!;
    const workload = new CoreWorkload(core, options);
    const part = partOf(phase, flags, workload.name, core);
    const settings = { run: onlyRun(part), combination: onlyCombination(part) };
    return { ...settings, flags, part, resolved: core, workload };
  });
  return distinctRuns(asked)
    .map((each) => {
      const core = { core: each.resolved, options };
      return { ...each, run: plannedRun(phase, each, core) };
    })
    .toSorted((a, b) => (a.run.cores ?? 1) - (b.run.cores ?? 1));
}

function isList(name: string): boolean {
  return name === "threads" || name === "target" || SETTINGS.run.isList(name);
}

function partOf(
  phase: PhaseName,
  flags: YcsbFlags,
  name: string,
  resolved: ResolvedProperties,
): PartSettings {
  const { targetOpsPerSec: rate, threadCount: clients } = resolved.client;
  const own = { workload: { name }, load: { clients, ...(rate > 0 && { rate }) } };
  const part = SETTINGS[phase].read(flags, own, targetOf(flags));
  const { warmup: [warmup = 0] = [], cold: [cold] = [] } = part.workload[0]!;
  if (phase === "load" && warmup > 0) {
    throw new UsageError("--warmup is for ycsb run, since a load measures every insert");
  }
  checkGenerators(part.load[0]!.cores?.[0], flags, resolved);
  if (cold) checkCold(flags);
  if (part.memory !== undefined && flags.store !== undefined && !isStarted(flags.store)) {
    throw new UsageError("--memory is for what ringbench starts: leave it out, or --store");
  }
  return part;
}

/** YCSB's properties decide over the settings. */
function plannedRun(
  phase: PhaseName,
  { flags, part, resolved, workload, run }: Omit<AskedRun, "run"> & { readonly run: RunSettings },
  core: NonNullable<PlannedRun["workload"]["core"]>,
): PlannedRun {
  const { maxExecutionTimeSec: seconds } = resolved.client;
  return {
    ...{ ...run, index: 0, repeat: 1, seed: workload.seed },
    ...{ target: targetOf(flags), engine: flags.engine ?? run.engine },
    workload: {
      ...run.workload,
      ...{ records: workload.recordCount, properties: {}, core },
      ...{ valueBytes: workload.recordBytesMax, operations: workload.operationCount },
      warmupOperations: part.workload[0]!.warmup?.[0] ?? 0,
      ...(seconds > 0 && { seconds }),
    },
    ...{ ...clientOf(resolved, run), keepsFailed: true, notes: coreNotes(workload) },
    ...(phase === "load" ? { finds: "empty", isLoad: true } : { finds: "as-left" }),
  };
}

/** Throws UsageError for a store that is never cold, and ENGINE_UNSUPPORTED for a folder. */
function checkCold(flags: YcsbFlags): void {
  if (flags.engine === "null") throw new UsageError("--cold: engine null keeps nothing in files");
  checkCanBeCold(flags.dir!);
}

/** Whether the store is another program, with settings of its own. */
export function isRunning({ store, cluster }: StoreFlags): boolean {
  return (store ?? cluster) !== undefined;
}

function targetOf({ store, cluster, nodes }: StoreFlags): TargetKind {
  if (store !== undefined) return "store";
  if (cluster !== undefined) return "remote";
  return nodes === undefined ? "engine" : "process";
}

/** The part of a run that YCSB's properties of the client determine. */
function clientOf({ client }: ResolvedProperties, { offer }: PlannedLoad) {
  return {
    spin: client.spinSleep,
    offer: offer.kind === "closed" ? offer : ({ ...offer, schedule: "client" } as const),
    insertRetry: {
      ...{ limit: client.insertRetryLimit, keepGoing: client.insertKeepGoing },
      pauseSec: client.insertRetryIntervalSec,
    },
  };
}

function checkFlags(phase: PhaseName, flags: YcsbFlags): void {
  if (flags.db !== undefined) throw new UsageError(`-db is refused; ${explainBinding(flags.db)}`);
  if (flags.load && phase !== "load") throw new UsageError("-load goes with ycsb load");
  if (flags.t && phase !== "run") throw new UsageError("-t goes with ycsb run");
  if (flags.store !== undefined) {
    const others = ["engine", "dir", "cluster", "nodes"] as const;
    const lone = others.find((name) => flags[name] !== undefined);
    if (lone !== undefined) throw new UsageError(`--${lone} and --store: give one of them`);
  } else if (flags.cluster !== undefined) {
    const lone = (["engine", "dir"] as const).find((name) => flags[name] !== undefined);
    if (lone !== undefined) throw new UsageError(`--${lone} and --cluster: give one of them`);
  } else if (flags.engine === undefined) {
    throw new UsageError(`--engine is missing; it is one of ${engineNames().join(", ")}`);
  }
  if (flags.dir === undefined && flags.engine !== "null" && !isRunning(flags)) {
    throw new UsageError("--dir is missing: the folder of the data");
  }
  if (flags.P.length > 0 && flags.preset !== undefined) {
    throw new UsageError("--preset and -P both name a workload: give one of them");
  }
  for (const [flag, given, property] of [
    ["-threads", flags.threads, "threadcount"],
    ["-target", flags.target, "target"],
    ["-l", flags.l, "label"],
  ] as const) {
    const isTwice = flags.p.some((text) => text.split("=")[0]!.trim() === property);
    if (given === undefined || !isTwice) continue;
    throw new UsageError(`${flag} and -p ${property} say the same thing: give one of them`);
  }
  if (flags.P.length === 0 && flags.p.length === 0 && flags.preset === undefined) {
    throw new UsageError("no workload: give -P FILE, -p name=value or --preset NAME");
  }
}

/** Throws UsageError for load that cannot come from several generators. */
function checkGenerators(
  cores: number | undefined,
  { cluster, store, nodes, watch }: YcsbFlags,
  { client, core }: ResolvedProperties,
): void {
  if (cores === undefined) return;
  checkCores([cores], client.threadCount, "-threads");
  if (client.status) throw new UsageError("-s shows one thread: leave it out, or --cores");
  if (nodes !== undefined) {
    const cure = "start it with `cluster up`, and give --cluster";
    throw new UsageError(`--cores: only this process reaches a cluster of --nodes; ${cure}`);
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

/** Throws UsageError for flags whose several values would be the same, or cannot be written. */
function checkLists(
  phase: PhaseName,
  lists: readonly string[],
  flags: YcsbFlags,
  { client }: ResolvedProperties,
): void {
  const [list] = lists;
  if (list !== undefined && phase === "load") {
    const store = flags.dir === undefined ? "one store" : `one store, ${flags.dir}`;
    const why = `it fills ${store}, and would fill it again for each of them`;
    throw new UsageError(`ycsb load takes one value of ${flagOf(list)}: ${why}`);
  }
  // A database that is started gets the durability of each run.
  const own = isStarted(flags.store ?? "") ? ["cache"] : ["durability", "cache"];
  const idle = lists.find((name) => own.includes(name));
  if (idle !== undefined && isRunning(flags)) {
    throw new UsageError(`--${idle}: a store that runs has its own: leave it out`);
  }
  if (list === undefined || (client.exporter === "text" && !client.histogramFileOutput)) return;
  const what = "exporter and hdrhistogram.fileoutput write the figures of one run";
  throw new UsageError(`${what}: give one value of ${flagOf(list)}, or --json instead of them`);
}

/** @param name as commander has it */
function flagOf(name: string): string {
  if (name === "threads" || name === "target") return `-${name}`;
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** Merges presets, files, -p, and flags that set properties; later ones win. */
function resolve(flags: YcsbFlags, texts: readonly string[]): ResolvedProperties {
  const overrides = [...flags.p];
  if (flags.threads !== undefined) overrides.push(`threadcount=${flags.threads}`);
  if (flags.target !== undefined) overrides.push(`target=${flags.target}`);
  if (flags.compressionRatio !== undefined) {
    overrides.push(`ringbench.compressionratio=${readCompressionRatio(flags)}`);
  }
  if (flags.s) overrides.push("status=true");
  if (flags.l !== undefined) overrides.push(`label=${flags.l}`);
  try {
    return resolveProperties(texts, overrides);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(inFiles(error, ["", ...flags.P], texts, overrides));
  }
}

/** Throws UsageError. */
function readCompressionRatio({ compressionRatio }: YcsbFlags): number {
  const { workload } = SETTINGS.load.read({ compressionRatio }, { workload: { name: "ycsb" } });
  return workload[0]!.compressionRatio![0]!;
}

/** Combines all mistakes in properties, each with the name of its file. */
function inFiles(
  { all }: WorkloadError,
  files: readonly string[],
  texts: readonly string[],
  overrides: readonly string[],
): string {
  const given = texts.map((text) => mergeProperties([text]));
  const own = mergeProperties([], overrides);
  const messages = Map.groupBy(all, ({ property = "" }) => {
    return own.has(property)
      ? ""
      : (files[given.findLastIndex((each) => each.has(property))] ?? "");
  });
  // Mistakes on the command line have no file name and come first.
  const sorted = [...messages].toSorted(([a], [b]) => Number(a !== "") - Number(b !== ""));
  const parts = sorted.map(([file, errors]) => {
    return (file === "" ? "" : `${file}: `) + [...new Set(errors.map(explainProperty))].join("; ");
  });
  return parts.join("; ");
}

function explainProperty({ code, property = "", message }: WorkloadError): string {
  if (code !== "WORKLOAD_PROPERTY_UNKNOWN") return message;
  return explainBindingProperty(property) ?? message;
}

/** Reads a property file; throws UsageError with its name when it is invalid. */
function readProperties(file: string): string {
  // A pasted command names a file in YCSB's own folder.
  const preset = PRESETS.find(({ name }) => name === path.basename(file));
  if (preset !== undefined && !fs.existsSync(file)) {
    const fix = `--preset ${preset.name} has YCSB's workload without the file`;
    throw new UsageError(`cannot read ${file}: there is no such file; ${fix}`);
  }
  // Java's property files use latin1, but some are saved as UTF-8.
  const text = readInput(file, "latin1");
  try {
    mergeProperties([text]);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}: ${error.message}`);
  }
  return text;
}

/** Checks the output files before the run. */
function checkOutputs(flags: YcsbFlags, { client }: ResolvedProperties): void {
  checkFolder("--dir", flags.dir);
  checkReportFolder(flags.out);
  checkOutputFile("exportfile", client.exportFile);
  if (client.histogramFileOutput) {
    // The path is a prefix that is followed by the name of an operation.
    checkOutputFile("hdrhistogram.output.path", `${client.histogramOutputPath}READ.hdr`);
  }
}

function workloadName(flags: YcsbFlags): string {
  const file = flags.P.at(-1);
  return file === undefined ? (flags.preset ?? "core") : path.basename(file);
}

function histogramOf(resolved: ResolvedProperties): { fieldLengthHistogram?: string } {
  const file = resolved.core.fieldLengthHistogramFile;
  return file === undefined ? {} : { fieldLengthHistogram: readInput(file) };
}
