// Plans the runs of an experiment.
//
// For each of its parts (sub-experiments):
//  1. For each target, build the Cartesian product of the lists of settings.
//  2. Skip the combinations that cannot run, recording the reason. A value that works in no
//     combination is an error in the file.
//  3. Deduplicate combinations that lead to the same run.
// For all parts together:
//  4. Give every run its own seed, derived from the seed of the file.
//  5. Run each repeat in a new random order, so that drift in the machine's performance affects all
//     configurations alike. Runs in virtual time are immune to drift, and come last.

import type { Capabilities } from "../../engines/engine.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { Random } from "../../workloads/random.ts";
import { type ExperimentDiagnostic, ExperimentError, type Path } from "../spec/experiment-error.ts";
import {
  createExperimentError,
  type Experiment,
  type ExperimentPart,
  type PartLocator,
} from "../spec/experiment-file.ts";
import type { SettingProblem } from "../spec/explain.ts";
import { isVirtual } from "../spec/targets.ts";
import { toClusterFactors } from "../stores/measured-cluster.ts";
import { redactPasswords } from "../system/without-passwords.ts";
import {
  type Combination,
  listCombinations,
  makeRun,
  NAMED_GROUPS,
  type RunSettings,
  type SettingChoice,
} from "./combinations.ts";
import { findIncompatibility, type Incompatibility, SettingsValidator } from "./compatibility.ts";
import { formatLatencyLimits, type RateSearch } from "./find-rate.ts";
import type { PlannedRun } from "./planned-run.ts";

export interface ExperimentRun extends PlannedRun {
  /** Settings in which the run differs from others; equal for its repeats. */
  readonly factors: Factors;
  /** The factors that the experiment is split by (blocks.ts). Absent in virtual time. */
  readonly split?: Factors;
  /**
   * Parameters of the search for the highest rate, which starts at the rate of the load model
   * (`offer`).
   */
  readonly search?: RateSearch;
}

export interface ExperimentPlan {
  /** Runs in order of execution. */
  readonly runs: readonly ExperimentRun[];
  /** Distinct reasons for skipped combinations. */
  readonly leftOut: readonly string[];
}

const SEED_MAX = 2 ** 31;

/**
 * Rejects with ExperimentError if a value works in no combination.
 *
 * @param engines the capabilities of each engine; engines not listed are skipped.
 * @param dataParent folder in which engines are opened once to validate their settings.
 */
export async function planRuns(
  experiment: Experiment,
  engines: ReadonlyMap<string, Capabilities>,
  dataParent: string,
): Promise<ExperimentPlan> {
  const validator = new SettingsValidator(dataParent);
  const parts = await Promise.all(
    experiment.parts.map((part) => listRunnableConfigurations(part, engines, validator)),
  );
  const settings = parts.flatMap((part) => part.settings);
  const leftOut = [...new Set(parts.flatMap((part) => part.leftOut))];
  const random = new Random(experiment.seed);
  const runs: ExperimentRun[] = [];
  const repeatMax = Math.max(0, ...settings.map(({ repeat }) => repeat));
  const firstIndex = settings.map((_, position) => {
    return settings.slice(0, position).reduce((sum, { repeat }) => sum + repeat, 0);
  });
  for (let number = 1; number <= repeatMax; number++) {
    for (const position of createPermutation(
      settings.length,
      random.split("order").split(number),
    )) {
      const { run, factors, search, repeat } = settings[position]!;
      if (number > repeat) continue;
      const index = firstIndex[position]! + number - 1;
      const seed = random.split("run").split(index).nextBelow(SEED_MAX);
      runs.push({
        index,
        repeat: number,
        seed,
        ...run,
        factors,
        ...(search === undefined ? {} : { search }),
      });
    }
  }
  const inOrder = [...runs.filter((run) => !isVirtual(run)), ...runs.filter(isVirtual)];
  return { runs: inOrder, leftOut };
}

/** Returns a random permutation of the numbers from 0 to count - 1 (Fisher-Yates). */
function createPermutation(count: number, random: Random): number[] {
  const order = Array.from({ length: count }, (_, i) => i);
  for (let last = count - 1; last > 0; last--) {
    const other = random.nextBelow(last + 1);
    [order[last], order[other]] = [order[other]!, order[last]!];
  }
  return order;
}

// Steps 1 to 3, for one part

interface CombinedRun {
  readonly run: RunSettings;
  readonly combination: Combination;
}

/** Removes duplicate runs, and annotates each remaining run with the settings that vary. */
export function deduplicateRuns<Run extends CombinedRun>(
  all: readonly Run[],
): (Run & { readonly factors: Factors })[] {
  const byKey = Map.groupBy(all, ({ run, combination }) => {
    return JSON.stringify([run, combination.load.highest, getAliases(combination)]);
  });
  const distinct = [...byKey.values()].map(([first]) => first!);
  const names = distinct.map(({ combination }) => getAliases(combination));
  const settings = distinct.map(({ run, combination }, i) => {
    return { ...collectFactors(run, combination), ...names[i] };
  });
  const distinguishing = dropAliasedSettings(keepVaryingSettings(settings), names);
  return distinct.map((each, i) => ({ ...each, factors: { ...distinguishing[i], ...names[i] } }));
}

/** Returns the aliases (`as`) of a combination's entries by group, to distinguish runs. */
function getAliases(combination: Combination): Factors {
  const names = NAMED_GROUPS.map((group) => [group, combination[`${group}.as`]] as const);
  return Object.fromEntries(names.filter(([, as]) => as !== undefined)) as Factors;
}

/** Drops settings that an alias already determines, if every entry of its group has an alias. */
function dropAliasedSettings(all: readonly Factors[], names: readonly Factors[]): Factors[] {
  const groups = NAMED_GROUPS.filter((group) => names.every((each) => each[group] !== undefined));
  const settings = new Set(all.flatMap((each) => Object.keys(each)));
  const isImpliedByAlias = (setting: string) => {
    if (ENGINE_FACTOR_PATTERN.test(setting)) return false;
    return groups.some((group) => {
      const values = Map.groupBy(all.keys(), (i) => names[i]![group]);
      return [...values.values()].every((same) => {
        return new Set(same.map((i) => all[i]![setting])).size === 1;
      });
    });
  };
  const left = new Set([...settings].filter((setting) => !isImpliedByAlias(setting)));
  return all.map((each) => pick(each, left));
}

/** Matches the settings that are part of a row's engine name, and are therefore never dropped. */
const ENGINE_FACTOR_PATTERN = /^(engine|target)$|\./;

interface Configuration {
  readonly run: RunSettings;
  /** The settings that distinguish it from the rest of its part, and the name of the part. */
  readonly factors: Factors;
  readonly search: RateSearch | undefined;
  readonly repeat: number;
}

/** A combination that cannot run, and the path of the value that causes this. */
interface RejectedCombination {
  readonly incompatibility: Incompatibility;
  readonly path: Path;
}

/** Finds unknown settings of built-in engines. Each is reported once, not once per value. */
async function findUnknownSettings(
  { settings }: ExperimentPart,
  engines: ReadonlyMap<string, Capabilities>,
): Promise<SettingProblem[]> {
  const problems = settings.engine.map(async ({ name, own }, i) => {
    const given = Object.keys(own);
    if (given.length === 0 || !engines.has(name) || !engineNames().includes(name)) return [];
    const known = Object.keys((await loadEngine(name)).defaults?.(settings.cache[0]!) ?? own);
    const unknown = given.filter((key) => !known.includes(key));
    return unknown.map((key) => {
      const message = describeUnknownName(
        `${name} setting`,
        key,
        known,
        "docs/reference/settings.md",
      );
      return { path: ["engine", i], key, message };
    });
  });
  return (await Promise.all(problems)).flat();
}

/**
 * Lists a part's runnable configurations. Rejects with ExperimentError if a listed value occurs in
 * no runnable configuration.
 */
async function listRunnableConfigurations(
  part: ExperimentPart,
  engines: ReadonlyMap<string, Capabilities>,
  validator: SettingsValidator,
): Promise<{ readonly settings: Configuration[]; readonly leftOut: string[] }> {
  const { repeat, addresses } = part.settings;
  const unknown = await findUnknownSettings(part, engines);
  if (unknown.length > 0) throw createExperimentError(part.locator, unknown);
  const runs: CombinedRun[] = [];
  const runnablePaths = new Set<string>();
  const rejected: {
    readonly incompatibility: Incompatibility;
    readonly causes: readonly Path[];
  }[] = [];
  for (const { value, paths } of listPartCombinations(part)) {
    const supports = engines.get(value.engine);
    if (supports === undefined) continue;
    const { combination, incompatibility: traceProblem } = validator.readTrace(value);
    const requested = makeRun(combination, addresses);
    const run = traceProblem === undefined ? validator.fitToTrace(requested) : requested;
    const incompatibility =
      traceProblem ?? (await findIncompatibility(run, combination, supports, validator));
    if (incompatibility !== undefined) {
      const { at, conflictsWith = [] } = incompatibility;
      const causes = [at, ...conflictsWith].map((each) => findCausePath({ at: each }, paths));
      rejected.push({ incompatibility, causes });
      continue;
    }
    for (const valuePath of paths) runnablePaths.add(JSON.stringify(valuePath));
    runs.push({ run, combination });
  }
  const problems = rejected.flatMap(({ incompatibility, causes }): RejectedCombination[] => {
    const path = causes.find((each) => !runnablePaths.has(JSON.stringify(each)));
    return path === undefined ? [] : [{ incompatibility, path }];
  });
  if (problems.length > 0) throw new ExperimentError(toDiagnostics(problems, part.locator));
  const leftOut = [...new Set(rejected.map(({ incompatibility }) => incompatibility.reason))];
  const named: Factors = part.name === undefined ? {} : { part: part.name };
  const settings = deduplicateRuns(runs).map(({ run, combination, factors }) => {
    const { highest: search } = combination.load;
    return { run, factors: { ...named, ...factors }, search, repeat };
  });
  return { settings, leftOut };
}

function listPartCombinations({
  settings,
  targets,
  locator,
}: ExperimentPart): SettingChoice<Combination>[] {
  try {
    return targets.flatMap((target, i) => {
      return listCombinations({ value: target, paths: [["target", i]] }, settings);
    });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const message = `${error.message}; remove some values from the lists`;
    throw new ExperimentError([{ position: locator.findPosition([]), message }]);
  }
}

function findCausePath({ at }: Pick<Incompatibility, "at">, paths: readonly Path[]): Path {
  if (typeof at !== "string") return at;
  return paths.find((valuePath) => valuePath.at(-2) === at) ?? [];
}

/** Reports the last error per position, usually that of the most permissive combination. */
function toDiagnostics(
  problems: readonly RejectedCombination[],
  locator: PartLocator,
): ExperimentDiagnostic[] {
  const last = new Map<string, ExperimentDiagnostic>();
  for (const { incompatibility, path } of problems) {
    const isDefault =
      incompatibility.alternativeCause !== undefined && !locator.has(String(path[0]));
    const position = locator.findPosition(
      incompatibility.within ?? (isDefault ? [incompatibility.alternativeCause!] : path),
    );
    last.set(JSON.stringify(path), { position, message: incompatibility.reason });
  }
  return [...last.values()];
}

// Settings that distinguish runs

/** Setting values, keyed by their names in the file. */
export type Factors = Readonly<Record<string, string | number>>;

/** Returns all settings of a run, with values short enough for a legend. */
function collectFactors(run: RunSettings, combination: Combination): Factors {
  if (run.computed !== undefined) {
    const { kind: _, ...settings } = run.computed;
    return { target: run.target, workload: run.workload.name, ...settings };
  }
  const { cluster, offer } = run;
  const { name, warmupOperations, properties, conditions: __, draw: ___, ...sizes } = run.workload;
  const { warmup, ...requested } = combination.workload;
  const { highest, rate, arrivals: _, thinkTime, speed, ...others } = combination.load;
  return {
    target: run.target,
    engine: run.as ?? run.engine,
    ...getStoreFactors(run),
    ...getEngineFactors(run),
    durability: run.durability,
    cacheBytes: run.cacheBytes,
    ...(run.memoryBytes === undefined ? {} : { memoryBytes: run.memoryBytes }),
    ...(cluster === undefined ? {} : toClusterFactors(cluster)),
    workload: name,
    ...getEffectiveFactors(
      // A run that is limited only by time has `operations` set to 0.
      { ...run, ...sizes, operations: sizes.operations || undefined },
      { ...sizes, ...requested },
    ),
    // A run omits the default ratio, but as a list value it must appear like any other.
    ...(requested.compressionRatio !== undefined && {
      compressionRatio: requested.compressionRatio,
    }),
    ...(warmup === undefined ? {} : { warmupOperations }),
    ...properties,
    ...getEffectiveFactors(run, others),
    ...(thinkTime === undefined ? {} : { thinkMs: thinkTime }),
    ...(rate === undefined ? {} : { rate: formatRateFactor(rate) }),
    ...(highest === undefined ? {} : { rate: `highest with ${formatLatencyLimits(highest)}` }),
    ...(speed === undefined ? {} : { speed }),
    ...(offer.kind === "closed" || speed !== undefined ? {} : { arrivals: offer.arrivals }),
    ...(combination.faults === undefined ? {} : { faults: combination.faults.name }),
  };
}

/**
 * Keeps only the settings that have several values. If two runs would then look identical, because
 * a setting is missing from one of them, the settings in which they differ are kept too.
 */
function keepVaryingSettings(all: readonly Factors[]): Factors[] {
  const names = [...new Set(all.flatMap((settings) => Object.keys(settings)))];
  const distinguishing = new Set(
    names.filter((name) => {
      const values = all.map((settings) => settings[name]).filter((value) => value !== undefined);
      return new Set(values).size > 1;
    }),
  );
  for (let hasChanged = true; hasChanged; ) {
    hasChanged = false;
    const first = new Map<string, Factors>();
    for (const settings of all) {
      const key = JSON.stringify(pick(settings, distinguishing));
      const other = first.get(key) ?? settings;
      first.set(key, other);
      for (const name of names) {
        if (other[name] === settings[name] || distinguishing.has(name)) continue;
        distinguishing.add(name);
        hasChanged = true;
      }
    }
  }
  return all.map((settings) => pick(settings, distinguishing));
}

function pick(settings: Factors, names: ReadonlySet<string>): Factors {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => names.has(name)));
}

function getStoreFactors({ store }: RunSettings): Factors {
  if (store === undefined) return {};
  const { address, nodes, replicas, reads, writes } = store;
  const location = address === undefined ? {} : { store: redactPasswords(address) };
  return {
    ...location,
    ...(nodes && { nodes }),
    replicas,
    ...(reads && { reads }),
    ...(writes && { writes }),
  };
}

/**
 * Returns a run's effective values for the settings of a group, under the run's field names.
 *
 * @param requested the group as specified, including settings that the target ignores and boolean
 *        settings that are off
 */
function getEffectiveFactors(run: object, requested: object): Factors {
  const fields = run as Readonly<Record<string, unknown>>;
  const values = Object.entries(requested).map(([name, value]) => {
    return [name, typeof value === "boolean" ? String(fields[name] === true) : fields[name]];
  });
  return Object.fromEntries(values.filter(([, value]) => value !== undefined));
}

/** Names settings as in `--setting`, since two engines may use a name with different meanings. */
function getEngineFactors({ engine, engineSettings }: RunSettings): Factors {
  const own = Object.entries(engineSettings).map(([name, value]) => {
    return [`${engine}.${name}`, typeof value === "boolean" ? String(value) : value];
  });
  return Object.fromEntries(own);
}

function formatRateFactor(rate: NonNullable<Combination["load"]["rate"]>): string | number {
  if (typeof rate === "number") return rate;
  const { from, to, over, steps } = rate;
  return `${from} to ${to} over ${over / 1000} s${steps === undefined ? "" : ` in ${steps} steps`}`;
}
