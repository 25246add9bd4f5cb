// Translates the settings of `choose` and `start` into an experiment, and has it planned. Each
// engine is a part of its own, because engines join and leave as the comparison goes on.

import type { Capabilities, Durability, EngineOptions } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import type { Protocol } from "../../../../reports/model/protocol.ts";
import type { Store } from "../../../../reports/model/row/store.ts";
import { formatVersionedEngine } from "../../../../reports/stored/rows.ts";
import { listConfigurations, type PlannedPart } from "../../../plan/configurations.ts";
import type {
  KeptFolder,
  PlannedRun,
  PlannedStore,
  RunWorkload,
} from "../../../plan/planned-run.ts";
import {
  createSideBySideProtocol,
  planTrial,
  type SeedRule,
  type TrialShape,
} from "../../../plan/protocol.ts";
import type { SettingsValidator } from "../../../plan/settings-validator.ts";
import { PROBING_PASSES, type TracePasses } from "../../../plan/trace-passes.ts";
import {
  checkEngineFile,
  checkLabels,
  hasOtherVersion,
  parseVariant,
  splitEngineName,
} from "../../../spec/engine-list.ts";
import type { PartSettings } from "../../../spec/table.ts";
import { loadMeasuredEngine } from "../../../stores/measured-engine.ts";

export interface ComparedEngine {
  /** The key of its rows, which is unique among the compared engines. */
  readonly name: string;
  /** The parts of the name that people see. Default: those that its trials report. */
  readonly store?: Store;
  /** The name in progress lines. Default: `name`. */
  readonly title?: string;
  /** Its entry in `--engines`. */
  readonly entry?: string;
  readonly engine: string;
  readonly settings: EngineOptions["settings"];
  /** Present for an external database, which is already running. */
  readonly server?: { readonly store: PlannedStore; readonly supports: Capabilities };
  /** The kept store that holds or will hold the records. Default: a temporary folder. */
  readonly kept?: KeptFolder | undefined;
}

/** A workload without its own length, since the trial determines how long each workload runs. */
export type ComparedWorkload = Omit<
  RunWorkload,
  "operations" | "warmupOperations" | "seconds" | "warmupSeconds"
>;

export interface TrialSettings {
  /** The flags as a part of an experiment. The fields below replace its settings. */
  readonly part: PartSettings;
  readonly engines: readonly ComparedEngine[];
  /** All workloads run on the same records; workloads that insert come last. */
  readonly workloads: readonly ComparedWorkload[];
  readonly durability: Durability;
  readonly cacheBytes: number;
  /** Limits the memory of each engine; the default is no limit. */
  readonly memoryBytes?: number | undefined;
  readonly shape: TrialShape;
  readonly seed: number;
  /** Default: one seed per repeat. */
  readonly seeds?: SeedRule;
  /** All trials of a command share it, so that a trace is read only once. */
  readonly validator: SettingsValidator;
}

type ExperimentSettings = Omit<TrialSettings, "engines" | "shape" | "seed">;

export function getTitle({ title, name }: ComparedEngine): string {
  return title ?? name;
}

export async function findCapabilities({ engine, server }: ComparedEngine): Promise<Capabilities> {
  return (server ?? (await loadMeasuredEngine(engine))).supports;
}

/**
 * Returns the configuration of an engine, with the workloads that it supports. Rejects with
 * ENGINE_UNSUPPORTED if there are none, with ENGINE_LIMIT if their calls are too large, or with the
 * error of an invalid workload or setting.
 */
export async function planEngine(settings: ExperimentSettings, compared: ComparedEngine) {
  const supports = await findCapabilities(compared);
  const keys = [compared.engine, compared.server?.store.address ?? []].flat();
  const capabilities = new Map(keys.map((key) => [key, supports]));
  const parts = [toPart(settings, compared, supports)];
  const listed = await listConfigurations(parts, { capabilities }, settings.validator);
  const [configuration] = listed.configurations;
  if (configuration !== undefined) return configuration;
  const { reason, error, isTooLarge } = listed.rejections[0]!.incompatibility;
  throw error ?? new EngineError(isTooLarge ? "ENGINE_LIMIT" : "ENGINE_UNSUPPORTED", reason);
}

/**
 * Plans the runs of an engine in one round. Round 0 loads its store.
 *
 * @param fitPasses returns how a trace is replayed; the default suits a store of unknown speed
 */
export async function planRound(
  settings: TrialSettings,
  compared: ComparedEngine,
  round: number,
  fitPasses: (clients: number) => TracePasses = () => PROBING_PASSES,
): Promise<readonly PlannedRun[]> {
  const protocol = createSideBySideProtocol(settings.shape, settings.seeds);
  const template = await planEngine(settings, compared);
  const [first] = template.runs;
  const passes = first!.workload.trace === undefined ? undefined : fitPasses(first!.clients);
  return planTrial(template, protocol, { seed: settings.seed, repeat: round, passes }).runs;
}

/** Plans the first round only, for a dry run; the number of rounds depends on the results. */
export async function planFirstRound(settings: TrialSettings): Promise<PlannedRun[]> {
  const trials = settings.engines.map((engine) => planRound(settings, engine, 1));
  return (await Promise.all(trials)).flat();
}

/** Returns the distinct protocols of several comparisons, for their result. */
export function listProtocols(all: readonly TrialSettings[]): Protocol[] {
  const protocols = all.map(({ shape, seeds }) => createSideBySideProtocol(shape, seeds));
  return [...new Map(protocols.map((each) => [JSON.stringify(each), each])).values()];
}

function toPart(
  { part, workloads, durability, cacheBytes, memoryBytes }: ExperimentSettings,
  { engine, settings, server }: ComparedEngine,
  { persistent }: Capabilities,
): PlannedPart {
  const [{ records, valueBytes, properties, trace, draw }] = workloads as [ComparedWorkload];
  const { cold, ...shared } = part.workload[0]!;
  const { memory: _, store: __, ...others } = part;
  const { address, ...levels } = server?.store ?? {};
  const workload = {
    ...shared,
    name: workloads.map(({ name }) => name),
    ...(workloads.length > 1 && { sequence: true }),
    records: [draw?.records ?? records],
    value: [valueBytes],
    properties: toLists(properties),
    ...(trace !== undefined && { trace: [trace] }),
    ...(cold && persistent && { cold }),
    // Any time removes the limit on operations. The protocol then sets the real one.
    time: [1],
  };
  const listed = {
    ...others,
    engine: [{ name: engine, own: toLists(settings) }],
    durability: [durability],
    cache: [cacheBytes],
    workload: [workload],
    ...(address !== undefined && { store: [{ address, replicas: [0], ...toLists(levels) }] }),
    ...(server === undefined && memoryBytes !== undefined && { memory: [memoryBytes] }),
  };
  return { targets: [server === undefined ? "engine" : "store"], settings: listed };
}

function toLists<Value>(values: Readonly<Record<string, Value>>): Record<string, Value[]> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, [value]]));
}

/** @param entries the entries of `--engines`, which may repeat */
export function listComparedEngines(entries: readonly string[]): ComparedEngine[] {
  const variants = entries.map(parseVariant);
  checkLabels(variants);
  const engines = variants.map(({ engine }) => engine);
  return variants.map(({ engine, settings, label, written }, i) => {
    checkEngineFile(engine);
    const entry = entries[i]!;
    const number = entries.slice(0, i + 1).filter((each) => each === entry).length;
    const parts = splitEngineName(engine, hasOtherVersion(engine, engines));
    const key = entry.replace(engine, () => formatVersionedEngine(parts));
    const name = label ?? (number === 1 ? key : `${key}#${number}`);
    const hasSettings = Object.keys(written).length > 0;
    const store = { ...parts, ...(label && { label }), ...(hasSettings && { settings: written }) };
    return { name, entry, store, engine, settings };
  });
}
