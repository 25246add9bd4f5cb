// Translates the flags of `engines` into an experiment, and has it planned. An experiment file is
// refused if one of its stores cannot run. Here such a store is skipped, because the default list
// of engines must work with every setting.

import { isDeepStrictEqual } from "node:util";
import { EngineError } from "../../../engines/errors.ts";
import type { ComparedDatabase } from "../../addon-stores.ts";
import { listRivals } from "../../addon-stores.ts";
import { createSingleThreadError, supportsThreads } from "../../agents/generators.ts";
import type { RunSettings } from "../../plan/combinations.ts";
import {
  type Configuration,
  listConfigurations,
  type PlannedPart,
  type Rejection,
} from "../../plan/configurations.ts";
import { type Incompatibility, SettingsValidator } from "../../plan/settings-validator.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import { probeEngines } from "../../spec/experiment-input.ts";
import type { CommandSettings, PartSettings } from "../../spec/table.ts";
import { formatClusterLabel } from "../../stores/cluster/measured-cluster.ts";
import { withSettings } from "../../targets/run-target.ts";
import { isEmbedded } from "../../targets.ts";
import type { SuiteRequest } from "./spec.ts";

export interface ComparedStores {
  /** In the order of the rows. */
  readonly configurations: readonly Configuration[];
  /** The settings of all requested combinations, including those that are skipped. */
  readonly requested: readonly RunSettings[];
  readonly skipped: readonly SkippedEngine[];
  /** The messages about benchmarks that a store does not run. */
  readonly omissions: readonly string[];
  /** Returns the name of a store in rows. */
  readonly getName: (settings: RunSettings) => string;
}

/**
 * Rejects with EngineError if an engine is unknown or fails for any reason other than not being
 * installed, and with ENGINE_UNSUPPORTED if no store supports the workload.
 */
export async function listComparedStores(
  request: SuiteRequest,
  served: ComparedDatabase | undefined,
  dataParent: string,
): Promise<ComparedStores> {
  const { part, traces } = request;
  const { rivals, skipped: missingRivals } = await listRivals(part, "--rival");
  const given = [...new Set(part.engine.map(({ name }) => name))];
  const { capabilities, names, absent } = await probeEngines(given, dataParent);
  const isThreaded = part.load.some(({ cores }) => cores?.some((count) => count > 1));
  for (const [name, supports] of capabilities) {
    if (isThreaded && !supportsThreads({ supports })) throw createSingleThreadError(name);
  }
  // An engine stands in for the database in the planner, so one of them must be installed.
  const standIn = capabilities.keys().next().value ?? "null";
  if (served?.supports) capabilities.set(served.settings.address!, served.supports);
  const parts = listParts(request, isThreaded, served, standIn);
  const validator = new SettingsValidator(dataParent, traces);
  const listed = await listConfigurations(parts, { capabilities, rivals }, validator);
  const { rejections } = listed;
  // If only the stores differ, their names are enough to distinguish the rows.
  const standalone = [...listed.configurations, ...rejections].filter(({ settings }) => {
    return isEmbedded(settings) && settings.rival === undefined;
  });
  const count = part.engine.filter(({ name }) => names.has(name)).length;
  const isVaried = new Set(standalone.map(({ settings }) => JSON.stringify(settings))).size > count;
  const configurations = listed.configurations.map((each) => {
    return isVaried ? each : { ...each, factors: {} };
  });
  const requested = [...configurations, ...rejections].map(({ settings }) => settings);
  const getName = (settings: RunSettings) => {
    return settings.store ? served!.name : nameStore(settings, names, requested);
  };
  const others = [...absent, ...missingRivals, ...(served?.skipped ?? [])];
  const omissions = rejections.flatMap(({ settings, workload, incompatibility }) => {
    const reason = describeIncompatibility(incompatibility);
    return workload ? `skipping ${getName(settings)} ${workload}: ${reason}` : [];
  });
  const skipped = listSkipped(listed, absent.length);
  return {
    configurations,
    requested,
    skipped: [...others, ...skipped],
    omissions: [...new Set(omissions)],
    getName,
  };
}

/** Gives each number of records as many operations, also in a trace, unless there is a number. */
export function withCounts(part: CommandSettings): CommandSettings {
  const [workload] = part.workload;
  if (workload!.operations !== undefined) return part;
  const counted = workload!.records.map((n) => ({ ...workload!, records: [n], operations: [n] }));
  return { ...part, workload: counted };
}

/** Returns a part for the engines and rivals, one for their clusters, and one for the database. */
function listParts(
  { part, clusters }: SuiteRequest,
  isThreaded: boolean,
  served: ComparedDatabase | undefined,
  standIn: string,
): PlannedPart[] {
  const single = { ...part, load: part.load.map(({ cores: _, ...load }) => load) };
  const store: PartSettings | undefined = served && {
    ...single,
    engine: [{ name: standIn, own: {} }],
    store: [served.settings],
    durability: served.durability,
  };
  return [
    // If any run has several load generators, all use generator threads, to be comparable.
    { targets: ["engine"], settings: isThreaded ? part : single },
    ...(clusters ? [{ targets: ["process"], settings: { ...single, ...clusters } } as const] : []),
    ...(store ? [{ targets: ["store"], settings: store } as const] : []),
  ];
}

/** The settings for which a store is skipped even if no other store remains. */
const OPTIONAL_SETTINGS: readonly unknown[] = ["durability", "cores", "rival", "engine"];

function listSkipped(
  { configurations, rejections }: Awaited<ReturnType<typeof listConfigurations>>,
  absentCount: number,
): SkippedEngine[] {
  const entire = rejections.filter(({ workload }) => workload === undefined);
  for (const { incompatibility, unusedPath } of entire) {
    const { error } = incompatibility;
    // As in an experiment file, a setting that its engine accepts in no combination is a mistake.
    const isConflict = error instanceof EngineError && unusedPath === undefined;
    if (error !== undefined && !isConflict) throw error;
  }
  const skipped = entire.map((each) => toSkipped(each, configurations));
  const isOptional = entire.some(({ incompatibility }) => {
    return OPTIONAL_SETTINGS.includes(incompatibility.at) || incompatibility.missing !== undefined;
  });
  const [first] = skipped;
  if (first !== undefined && configurations.length + absentCount === 0 && !isOptional) {
    throw new EngineError("ENGINE_UNSUPPORTED", `engine ${first.engine}: ${first.reason}`);
  }
  return [...new Map(skipped.map((each) => [`${each.engine} ${each.reason}`, each])).values()];
}

function describeIncompatibility({ reason, missing, isTooLarge }: Incompatibility): string {
  return missing === undefined || isTooLarge ? reason : `it does not support ${missing}`;
}

function toSkipped(
  { settings, incompatibility }: Rejection,
  running: readonly Configuration[],
): SkippedEngine {
  const { engine, engineSettings, cluster } = settings;
  const name = cluster === undefined ? engine : formatClusterLabel(engine, cluster);
  const hasVariant = running.some(({ settings: other }) => {
    return other.engine === engine && !isDeepStrictEqual(other.engineSettings, engineSettings);
  });
  const reason = describeIncompatibility(incompatibility);
  return {
    engine: hasVariant ? withSettings(name, engineSettings) : name,
    // Every message about a skipped store begins with its name.
    reason: reason.startsWith(`${engine} `) ? `it${reason.slice(engine.length)}` : reason,
  };
}

/**
 * Names a store after its module. Appends the requested name if two modules have the same name, and
 * the settings if one engine was requested with several, or the rows would look like repeats.
 */
function nameStore(
  settings: RunSettings,
  names: ReadonlyMap<string, string>,
  requested: readonly RunSettings[],
): string {
  const { engine, engineSettings, cluster, rival, as } = settings;
  if (rival !== undefined) return engine;
  const own = as ?? names.get(engine)!;
  const label = cluster === undefined ? own : formatClusterLabel(own, cluster);
  const isShared = requested.some((other) => {
    return other.engine !== engine && (other.as ?? names.get(other.engine) ?? other.engine) === own;
  });
  const name = isShared && engine !== own ? `${label} (${engine})` : label;
  return hasVariants(settings, requested) ? withSettings(name, engineSettings) : name;
}

/** Whether the same entry of `--engines` was requested with other settings too. */
export function hasVariants(settings: RunSettings, requested: readonly RunSettings[]): boolean {
  const { engine, as, engineSettings } = settings;
  const same = requested.filter((other) => other.engine === engine && other.as === as);
  return same.some((other) => !isDeepStrictEqual(other.engineSettings, engineSettings));
}
