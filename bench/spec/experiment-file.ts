// Reads an experiment file. Errors are reported with line and column before anything runs.

import { z } from "zod";
import type { EvaluatedClaim } from "../../reports/model/claims.ts";
import type { YcsbLevels } from "../../workloads/ycsb/core-settings.ts";
import { readModelSize } from "../system/input/trace-source.ts";
import { UsageError } from "../system/usage.ts";
import type { TargetKind } from "../targets.ts";
import { getTarget, isCalculated, isSimulated, listTargets } from "../targets.ts";
import { withAgeingDefaults } from "./ageing-entry.ts";
import { resolveEngineGroups, unpinBesideVersions } from "./engine-groups.ts";
import { expandDefaults } from "./expand-defaults.ts";
import { ExperimentError, type Path, type Position } from "./experiment-error.ts";
import { explainIssues, type SettingProblem } from "./explain.ts";
import { fileSchema, SAVED_COMMANDS } from "./file.ts";
import { normaliseExperiment } from "./names.ts";
import { type PartSettings, partSchema } from "./table.ts";
import { findUnusedSettings, hasEffect } from "./unused-settings.ts";
import {
  checkDistinctNames,
  findWorkloadKind,
  mergeLevels,
  mergeSizes,
  resolveWorkload,
  type WorkloadSource,
} from "./workload-source.ts";
import { YamlSource } from "./yaml-source.ts";

type RawSettings = Readonly<Record<string, unknown>>;

export interface Experiment {
  readonly title: string | undefined;
  readonly seed: number;
  /** Metrics that the regression gate checks in the results; undefined uses the gate's defaults. */
  readonly gate: readonly string[] | undefined;
  /** Claims to evaluate against the results; undefined if the experiment only measures. */
  readonly claims: readonly LocatedClaim[] | undefined;
  /** The settings whose values are never compared; undefined if all are. */
  readonly split: readonly { readonly name: string; readonly position: Position }[] | undefined;
  /** The sub-experiments, at least one. Each inherits the top-level settings of the file. */
  readonly parts: readonly ExperimentPart[];
}

/** A claim and its position in the file. */
export interface LocatedClaim {
  readonly given: Pick<EvaluatedClaim, "claim" | "published" | "source" | "holds">;
  readonly position: Position;
}

export interface ExperimentPart {
  /** Absent when the file is not divided into parts. */
  readonly name?: string;
  readonly settings: PartSettings;
  /** The settings in file syntax, with every fixed default filled in. */
  readonly written: RawSettings;
  /** Targets, at least one. */
  readonly targets: readonly TargetKind[];
  readonly locator: PartLocator;
}

/** What a command adds to the parts of a file. */
export interface PartOptions {
  /** Replaces the costs of the simulated parts. */
  readonly costs?: string | undefined;
  /** Applies where the file has none. Default: `auto`. */
  readonly defaultCosts?: string | undefined;
  /** Applies to the clusters for which the file has none. */
  readonly defaultDurability?: string | undefined;
}

/**
 * Parses and validates an experiment file.
 *
 * @param store the address of a database to use instead of the target in the file
 * @throws ExperimentError with all errors that can be detected before planning
 */
export function parseExperiment(
  text: string,
  store?: string,
  options: PartOptions = {},
): Experiment {
  const source = new YamlSource(text);
  if (typeof source.data !== "object" || source.data === null || Array.isArray(source.data)) {
    const message = "the file contains no settings; start with `workload: workloada`";
    throw new ExperimentError([{ position: source.findPosition([]), message }]);
  }
  const normalised = normaliseExperiment(source.data);
  const file = fileSchema.safeParse(normalised, { reportInput: true });
  if (!file.success) {
    throw createExperimentError(source, explainIssues(file.error.issues));
  }
  const {
    $schema: _,
    title: _title,
    seed: _seed,
    gate: _gate,
    claims: _claims,
    split: _split,
    parts: named,
    ...common
  } = normalised;
  const applyOverrides = (data: RawSettings) =>
    store === undefined
      ? withCosts(options, withDurability(options, data))
      : withStore(store, data);
  const parts =
    named === undefined
      ? [parsePart(applyOverrides(common), new PartLocator(source, []))]
      : Object.entries(named as Record<string, RawSettings>).map(([name, own]) => {
          const locator = new PartLocator(source, ["parts", name]);
          return { name, ...parsePart(applyOverrides({ ...common, ...own }), locator) };
        });
  if (parts.length === 0) {
    const position = source.findPosition(["parts"]);
    throw new ExperimentError([
      { position, message: "`parts` is empty; add a part, or remove the setting" },
    ]);
  }
  const { title, seed, gate } = file.data;
  const claims = file.data.claims?.map((given, i) => {
    return { given, position: source.findPosition(["claims", i]) };
  });
  const split = file.data.split?.map((name, i) => {
    return { name, position: source.findPosition(["split", i]) };
  });
  return { title, seed, gate, claims, split, parts };
}

/**
 * Retargets a part at the database at `address`, keeping its workload, load and faults. Any
 * consistency levels under `store` in the file are preserved.
 */
function withStore(address: string, data: RawSettings): RawSettings {
  const kept = Object.entries(data).filter(([name]) => {
    return name !== "target" && hasEffect(name, "store");
  });
  const { start: _, replicas: __, nodes: ___, ...levels } = (data.store ?? {}) as RawSettings;
  const isSettings = typeof data.store === "object" && !Array.isArray(data.store);
  return { ...Object.fromEntries(kept), store: { ...(isSettings ? levels : {}), address } };
}

function withDurability({ defaultDurability }: PartOptions, data: RawSettings): RawSettings {
  const isDefaulted = defaultDurability !== undefined && isClusterPart(data);
  return isDefaulted ? { durability: defaultDurability, ...data } : data;
}

function isClusterPart(part: RawSettings): boolean {
  const targets = [part.target].flat();
  return (
    ["cluster", "keyspace", "addresses"].some((name) => name in part) ||
    listTargets(({ store }) => store === "cluster").some((name) => targets.includes(name))
  );
}

function withCosts({ costs, defaultCosts }: PartOptions, data: RawSettings): RawSettings {
  if ((costs ?? defaultCosts) === undefined || ![data.target].flat().map(String).some(isSimulated))
    return data;
  const { cluster = {} } = data;
  // The schema reports an entry that is not a mapping.
  const complete = (entry: unknown) =>
    entry instanceof Object
      ? { costs: defaultCosts, ...entry, ...(costs !== undefined && { costs }) }
      : entry;
  return { ...data, cluster: Array.isArray(cluster) ? cluster.map(complete) : complete(cluster) };
}

/** The schema for editors, printed by `ringbench run --schema`. */
export function experimentJsonSchema(): object {
  const title = "A ringbench experiment";
  return { title, ...z.toJSONSchema(fileSchema.extend(SAVED_COMMANDS), { io: "input" }) };
}

/**
 * Placeholder for target `computed`, which evaluates an algorithm without a store, and is the only
 * target that does not require a workload.
 */
const NO_WORKLOAD = { workload: "none" };

/** The key space of a model is by default that of its trace, not the usual number of records. */
function withModelRecords(entry: unknown): unknown {
  const { trace, records } = (entry ?? {}) as RawSettings;
  if (trace === undefined || records !== undefined) return entry;
  try {
    const sizes = [trace].flat().flatMap((file) => readModelSize(String(file))?.records ?? []);
    return sizes.length === 0 ? entry : { ...(entry as RawSettings), records: Math.max(...sizes) };
  } catch {
    // Planning reports an invalid model, with its position in the file.
    return entry;
  }
}

/** Replaces each YCSB file, trace and model among the workloads with the settings that it gives. */
function resolveWorkloadFiles(part: RawSettings, locator: PartLocator): RawSettings {
  const sources: WorkloadSource[] = [];
  const isData = (name: unknown) => {
    return typeof name === "string" && !["name", "code"].includes(findWorkloadKind(name));
  };
  const resolveEntry = (entry: unknown) => {
    const own = (typeof entry === "string" ? { name: entry } : (entry ?? {})) as RawSettings;
    const names = [own.name].flat();
    if (!names.some(isData)) return [entry];
    if (own.sequence === true) {
      const all = names.map((given) => resolveWorkload(String(given)));
      sources.push(...all);
      return [joinSequence(own, all)];
    }
    return names.map((given) => {
      const source = resolveWorkload(String(given));
      sources.push(source);
      const {
        name,
        trace,
        sizes: { clients: _, rate: __, ...sizes },
      } = source;
      if (trace !== undefined) return { ...own, name, trace };
      return { ...sizes, ...own, name, properties: { ...source.properties, ...own.properties! } };
    });
  };
  try {
    const workload = [part.workload].flat().flatMap(resolveEntry);
    if (sources.length === 0) return part;
    // The workloads share the load, which the files set only if the experiment has none.
    const load = part.load ?? mergeSizes(sources, { records: 0, operations: 0, value: 0, time: 0 });
    const levels = toLevelSettings(mergeLevels(sources), part);
    return { ...part, ...levels, workload, ...(Object.keys(load).length > 0 && { load }) };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw createExperimentError(locator, [{ path: ["workload"], message: error.message }]);
  }
}

/** The levels of a file apply to a cluster for which the experiment has none. */
function toLevelSettings({ read, write }: YcsbLevels, part: RawSettings): RawSettings {
  if ((read ?? write) === undefined || !isClusterPart(part) || "consistency" in part) return {};
  return { consistency: { r: read ?? "QUORUM", w: write ?? "QUORUM" } };
}

/** The workloads of a sequence share one entry, where a property is prefixed with its workload. */
function joinSequence(own: RawSettings, sources: readonly WorkloadSource[]): RawSettings {
  checkDistinctNames(sources);
  const { clients: _, rate: __, ...sizes } = mergeSizes(sources, { ...own, clients: 0, rate: 0 });
  const prefixed = sources.flatMap(({ name, properties }) => {
    const kept = Object.entries(properties).filter(([key]) => !(key in Object(own.properties)));
    return kept.map(([key, value]) => [`${name}.${key}`, value]);
  });
  const properties = { ...Object.fromEntries(prefixed), ...own.properties! };
  const trace = sources.find((source) => source.trace !== undefined)?.trace;
  const name = sources.map((source) => source.name);
  return { ...sizes, ...own, name, properties, ...(trace !== undefined && { trace }) };
}

/** Replaces each group of engines by its drivers. A group with a label or settings is left. */
function expandGroups(part: RawSettings, locator: PartLocator): [RawSettings, PartLocator] {
  const entries = [part.engine].flat();
  const names = entries.map((entry) => {
    const { name, ...others } = (
      typeof entry === "object" ? { ...entry } : { name: entry }
    ) as RawSettings;
    return typeof name === "string" && Object.keys(others).length === 0 ? name : "";
  });
  try {
    const groups = resolveEngineGroups(names);
    if (groups.every((members) => members === undefined)) return [part, locator];
    const expanded = groups.map((members, i) => members ?? [entries[i]]);
    const origins = expanded.flatMap((members, i) => members.map(() => i));
    return [{ ...part, engine: expanded.flat() }, locator.withEngineOrigins(origins)];
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw createExperimentError(locator, [{ path: ["engine"], message: error.message }]);
  }
}

function withUnpinnedDrivers(part: RawSettings): RawSettings {
  if (!Array.isArray(part.engine)) return part;
  const entries: unknown[] = part.engine;
  const names = entries.map((entry) => String((entry as RawSettings | null)?.name ?? entry));
  const engine = unpinBesideVersions(names).map((name, i) => {
    if (name === names[i]) return entries[i];
    return typeof entries[i] === "string" ? name : { ...(entries[i] as RawSettings), name };
  });
  return { ...part, engine };
}

function parsePart(part: RawSettings, fileLocator: PartLocator): ExperimentPart {
  const [written, locator] = expandGroups(part, fileLocator);
  const given = resolveWorkloadFiles(withAgeingDefaults(withUnpinnedDrivers(written)), locator);
  const { workload } = given;
  const completed = Array.isArray(workload)
    ? workload.map(withModelRecords)
    : withModelRecords(workload);
  const data = workload === undefined ? given : { ...given, workload: completed };
  const isComputed =
    data.target === undefined
      ? (data.placement ?? data.detection ?? data.staleness) !== undefined
      : [data.target].flat().every((target) => isCalculated(String(target)));
  const complete = isComputed ? { ...NO_WORKLOAD, ...data } : data;
  const result = partSchema.safeParse(complete, { reportInput: true });
  if (!result.success) throw createExperimentError(locator, explainIssues(result.error.issues));
  const settings = result.data;
  const hasStore = settings.store !== undefined;
  const hasClusterSettings = findUnusedSettings(data, ["engine"]).length > 0;
  const defaultTarget = hasStore ? "store" : hasClusterSettings ? "process" : "engine";
  const targets = settings.target ?? [isComputed ? "computed" : defaultTarget];
  const missing = findMissingSettings(targets, settings);
  // A part that targets an external database or a computation may inherit cluster settings that are
  // meant for other parts, so only its own settings are reported as unused.
  const unused = findUnusedSettings(data, targets).filter(({ path: [group], key }) => {
    return !(hasStore || isComputed) || locator.hasOwn(String(group ?? key));
  });
  const problems = [...unused, ...missing];
  if (problems.length > 0) throw createExperimentError(locator, problems);
  return { settings, written: expandDefaults(data, targets), targets, locator };
}

/** Reports the targets whose required settings (where to run, or what to compute) are missing. */
function findMissingSettings(
  targets: readonly TargetKind[],
  settings: Readonly<Record<string, unknown>>,
): SettingProblem[] {
  return targets.flatMap((name) => {
    const { requires } = getTarget(name);
    if (!requires || requires.anyOf.some((key) => settings[key] !== undefined)) return [];
    return { path: ["target"], message: `target ${name} requires ${requires.text}` };
  });
}

export function createExperimentError(
  locator: Pick<PartLocator, "findPosition">,
  problems: readonly SettingProblem[],
): ExperimentError {
  return new ExperimentError(
    problems.map(({ path, key, message }) => ({
      position: locator.findPosition(path, key),
      message,
    })),
  );
}

/** Finds the file position of a part's settings, whether set in the part or at the top level. */
export class PartLocator {
  readonly #source: YamlSource;
  readonly #root: Path;
  readonly #engineOrigins: readonly number[];

  /** @param root path of the part; empty when the file is not divided into parts */
  constructor(source: YamlSource, root: Path, engineOrigins: readonly number[] = []) {
    this.#source = source;
    this.#root = root;
    this.#engineOrigins = engineOrigins;
  }

  /** @param origins for each engine, the index in the file of the entry or group that named it */
  withEngineOrigins(origins: readonly number[]): PartLocator {
    return new PartLocator(this.#source, this.#root, origins);
  }

  /** Whether the setting is set in the part itself rather than inherited from the top level. */
  hasOwn(setting: string): boolean {
    return this.#source.has([...this.#root, setting]);
  }

  /** Whether the file contains the setting, so that its value is not a default. */
  has(setting: string): boolean {
    return this.hasOwn(setting) || this.#source.has([setting]);
  }

  /** Like `YamlSource.findPosition`, but `path` is relative to the part, and may be inherited. */
  findPosition(expanded: Path, key?: string): Position {
    const origin = expanded[0] === "engine" ? this.#engineOrigins[Number(expanded[1])] : undefined;
    const path = origin === undefined ? expanded : expanded.with(1, origin);
    const [setting = key] = path;
    const isOwn = setting === undefined || this.#source.has([...this.#root, setting]);
    const isOutside = !isOwn && this.#source.has([setting]);
    return this.#source.findPosition(isOutside ? path : [...this.#root, ...path], key);
  }
}
