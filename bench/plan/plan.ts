// Plans the runs of an experiment.
//
// For each of its parts:
//  1. For each target, one value of each list is combined with one of every other.
//  2. Combinations that cannot run are skipped with a reason. A value that fits in none of them is
//     a mistake in the file.
//  3. Combinations that lead to the same run count once.
// For all parts together:
//  4. Every run gets its own seed, derived from the seed of the file.
//  5. Each repeat runs all settings in a new random order, so that gradual changes of the machine
//     affect all of them alike. Runs in virtual time are immune to that, and come last.

import type { Capabilities } from "../../engines/engine.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";
import { unknownName } from "../../workloads/nearest.ts";
import { Random } from "../../workloads/random.ts";
import { ExperimentError, type Mistake, type Path } from "../spec/experiment-error.ts";
import {
  type Experiment,
  type ExperimentPart,
  mistakesAt,
  type PartPlace,
} from "../spec/experiment-file.ts";
import type { Wrong } from "../spec/explain.ts";
import { isVirtual } from "../spec/targets.ts";
import { clusterFactors } from "../stores/measured-cluster.ts";
import { withoutPasswords } from "../system/without-passwords.ts";
import {
  type Combination,
  combinationsFor,
  makeRun,
  NAMED_GROUPS,
  type RunSettings,
  type SettingChoice,
} from "./combinations.ts";
import { limitsText, type RateSearch } from "./find-rate.ts";
import { type Misfit, misfitOf, Trials } from "./fit.ts";
import type { PlannedRun } from "./planned-run.ts";

export interface ExperimentRun extends PlannedRun {
  /** Settings in which the run differs from others; equal for its repeats. */
  readonly factors: Factors;
  /** Search for the highest rate, starting with that of the offer. */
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
 * Rejects with ExperimentError for a value that fits nowhere.
 *
 * @param engines abilities of each engine; engines not listed are skipped.
 * @param dataParent folder in which engines are opened once to validate their settings.
 */
export async function planRuns(
  experiment: Experiment,
  engines: ReadonlyMap<string, Capabilities>,
  dataParent: string,
): Promise<ExperimentPlan> {
  const trials = new Trials(dataParent);
  const parts = await Promise.all(
    experiment.parts.map((part) => fittingSettings(part, engines, trials)),
  );
  const settings = parts.flatMap((part) => part.settings);
  const leftOut = [...new Set(parts.flatMap((part) => part.leftOut))];
  const random = new Random(experiment.seed);
  const runs: ExperimentRun[] = [];
  const repeatMax = Math.max(0, ...settings.map(({ repeat }) => repeat));
  const firstIndex = settings.map((_, place) => {
    return settings.slice(0, place).reduce((sum, { repeat }) => sum + repeat, 0);
  });
  for (let number = 1; number <= repeatMax; number++) {
    for (const place of shuffled(settings.length, random.split("order").split(number))) {
      const { run, factors, search, repeat } = settings[place]!;
      if (number > repeat) continue;
      const index = firstIndex[place]! + number - 1;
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

/** A random permutation of the numbers from 0 to count - 1 (Fisher and Yates). */
function shuffled(count: number, random: Random): number[] {
  const places = Array.from({ length: count }, (_, i) => i);
  for (let last = count - 1; last > 0; last--) {
    const other = random.nextBelow(last + 1);
    [places[last], places[other]] = [places[other]!, places[last]!];
  }
  return places;
}

// Steps 1 to 3, for one part

interface CombinedRun {
  readonly run: RunSettings;
  readonly combination: Combination;
}

/** Leaves out runs that repeat others, and adds the settings in which the rest differ. */
export function distinctRuns<Run extends CombinedRun>(
  all: readonly Run[],
): (Run & { readonly factors: Factors })[] {
  const byKey = Map.groupBy(all, ({ run, combination }) => {
    return JSON.stringify([run, combination.load.highest, namesOf(combination)]);
  });
  const distinct = [...byKey.values()].map(([first]) => first!);
  const names = distinct.map(({ combination }) => namesOf(combination));
  const settings = distinct.map(({ run, combination }, i) => {
    return { ...factorsOf(run, combination), ...names[i] };
  });
  const telling = withoutNamed(differing(settings), names);
  return distinct.map((each, i) => ({ ...each, factors: { ...telling[i], ...names[i] } }));
}

/** Names of entries by their group, as a run is told from others. */
function namesOf(combination: Combination): Factors {
  const names = NAMED_GROUPS.map((group) => [group, combination[`${group}.as`]] as const);
  return Object.fromEntries(names.filter(([, as]) => as !== undefined)) as Factors;
}

/** Leaves out settings that follow from the name of an entry, if all of its group have one. */
function withoutNamed(all: readonly Factors[], names: readonly Factors[]): Factors[] {
  const groups = NAMED_GROUPS.filter((group) => names.every((each) => each[group] !== undefined));
  const settings = new Set(all.flatMap((each) => Object.keys(each)));
  const follows = (setting: string) => {
    if (OF_ENGINES.test(setting)) return false;
    return groups.some((group) => {
      const values = Map.groupBy(all.keys(), (i) => names[i]![group]);
      return [...values.values()].every((same) => {
        return new Set(same.map((i) => all[i]![setting])).size === 1;
      });
    });
  };
  const left = new Set([...settings].filter((setting) => !follows(setting)));
  return all.map((each) => only(each, left));
}

/** What rows say by the name of their engine. */
const OF_ENGINES = /^(engine|target)$|\./;

interface Setting {
  readonly run: RunSettings;
  /** The settings in which it differs from others of its part, and the name of the part. */
  readonly factors: Factors;
  readonly search: RateSearch | undefined;
  readonly repeat: number;
}

/** An impossible combination, and a choice that causes it. */
interface Refused {
  readonly misfit: Misfit;
  readonly path: Path;
}

/** Finds settings that our engines do not have, once each, however many values they have. */
async function unknownSettings(
  { settings }: ExperimentPart,
  engines: ReadonlyMap<string, Capabilities>,
): Promise<Wrong[]> {
  const wrong = settings.engine.map(async ({ name, own }, i) => {
    const given = Object.keys(own);
    if (given.length === 0 || !engines.has(name) || !engineNames().includes(name)) return [];
    const known = Object.keys((await loadEngine(name)).defaults?.(settings.cache[0]!) ?? own);
    const unknown = given.filter((key) => !known.includes(key));
    return unknown.map((key) => {
      const message = unknownName(`${name} setting`, key, known, "docs/settings.md");
      return { path: ["engine", i], key, message };
    });
  });
  return (await Promise.all(wrong)).flat();
}

/** Rejects with ExperimentError for a value that fits nowhere. */
async function fittingSettings(
  part: ExperimentPart,
  engines: ReadonlyMap<string, Capabilities>,
  trials: Trials,
): Promise<{ readonly settings: Setting[]; readonly leftOut: string[] }> {
  const { repeat, addresses } = part.settings;
  const unknown = await unknownSettings(part, engines);
  if (unknown.length > 0) throw mistakesAt(part.place, unknown);
  const runs: CombinedRun[] = [];
  const fitting = new Set<string>();
  const refused: { readonly misfit: Misfit; readonly causes: readonly Path[] }[] = [];
  for (const { value, places } of allCombinations(part)) {
    const supports = engines.get(value.engine);
    if (supports === undefined) continue;
    const { combination, misfit: unread } = trials.readTrace(value);
    const run = makeRun(combination, addresses);
    const misfit = unread ?? (await misfitOf(run, combination, supports, trials));
    if (misfit !== undefined) {
      const { at, against = [] } = misfit;
      const causes = [at, ...against].map((each) => pathOf({ at: each }, places));
      refused.push({ misfit, causes });
      continue;
    }
    for (const place of places) fitting.add(JSON.stringify(place));
    runs.push({ run, combination });
  }
  const wrong = refused.flatMap(({ misfit, causes }): Refused[] => {
    const path = causes.find((each) => !fitting.has(JSON.stringify(each)));
    return path === undefined ? [] : [{ misfit, path }];
  });
  if (wrong.length > 0) throw new ExperimentError(mistakesOf(wrong, part.place));
  const leftOut = [...new Set(refused.map(({ misfit }) => misfit.reason))];
  const named: Factors = part.name === undefined ? {} : { part: part.name };
  const settings = distinctRuns(runs).map(({ run, combination, factors }) => {
    const { highest: search } = combination.load;
    return { run, factors: { ...named, ...factors }, search, repeat };
  });
  return { settings, leftOut };
}

function allCombinations({
  settings,
  targets,
  place,
}: ExperimentPart): SettingChoice<Combination>[] {
  try {
    return targets.flatMap((target, i) => {
      return combinationsFor({ value: target, places: [["target", i]] }, settings);
    });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const message = `${error.message}: take values out of the lists`;
    throw new ExperimentError([{ position: place.positionOf([]), message }]);
  }
}

function pathOf({ at }: Pick<Misfit, "at">, places: readonly Path[]): Path {
  if (typeof at !== "string") return at;
  return places.find((place) => place.at(-2) === at) ?? [];
}

/** Reports the last mistake per position, usually that of the most permissive combination. */
function mistakesOf(wrong: readonly Refused[], place: PartPlace): Mistake[] {
  const last = new Map<string, Mistake>();
  for (const { misfit, path } of wrong) {
    const isDefault = misfit.or !== undefined && !place.has(String(path[0]));
    const position = place.positionOf(misfit.within ?? (isDefault ? [misfit.or!] : path));
    last.set(JSON.stringify(path), { position, message: misfit.reason });
  }
  return [...last.values()];
}

// Settings that distinguish runs

/** Settings by their names in the file. */
export type Factors = Readonly<Record<string, string | number>>;

/** All settings of a run, with values short enough for a legend. */
function factorsOf(run: RunSettings, combination: Combination): Factors {
  if (run.computed !== undefined) {
    const { kind: _, ...settings } = run.computed;
    return { target: run.target, workload: run.workload.name, ...settings };
  }
  const { cluster, offer } = run;
  const { name, warmupOperations, properties, conditions: __, ...sizes } = run.workload;
  const { warmup, ...asked } = combination.workload;
  const { highest, rate, arrivals: _, thinkTime, ...others } = combination.load;
  return {
    target: run.target,
    engine: run.as ?? run.engine,
    ...storeFactors(run),
    ...engineSettings(run),
    durability: run.durability,
    cacheBytes: run.cacheBytes,
    ...(run.memoryBytes === undefined ? {} : { memoryBytes: run.memoryBytes }),
    ...(cluster === undefined ? {} : clusterFactors(cluster)),
    workload: name,
    ...factorsIn(
      // Runs that end by the clock have 0 operations.
      { ...run, ...sizes, operations: sizes.operations || undefined },
      { ...sizes, ...asked },
    ),
    // A run leaves out the default ratio, which in a list is a value like the others.
    ...(asked.compressionRatio !== undefined && { compressionRatio: asked.compressionRatio }),
    ...(warmup === undefined ? {} : { warmupOperations }),
    ...properties,
    ...factorsIn(run, others),
    ...(thinkTime === undefined ? {} : { thinkMs: thinkTime }),
    ...(rate === undefined ? {} : { rate: rateText(rate) }),
    ...(highest === undefined ? {} : { rate: `highest with ${limitsText(highest)}` }),
    ...(offer.kind === "closed" ? {} : { arrivals: offer.arrivals }),
    ...(combination.faults === undefined ? {} : { faults: combination.faults.name }),
  };
}

/**
 * Keeps the settings that have several values. If two runs would become equal, because one of them
 * lacks a setting, the settings in which they differ are added.
 */
function differing(all: readonly Factors[]): Factors[] {
  const names = [...new Set(all.flatMap((settings) => Object.keys(settings)))];
  const telling = new Set(
    names.filter((name) => {
      const values = all.map((settings) => settings[name]).filter((value) => value !== undefined);
      return new Set(values).size > 1;
    }),
  );
  for (let isNew = true; isNew; ) {
    isNew = false;
    const first = new Map<string, Factors>();
    for (const settings of all) {
      const key = JSON.stringify(only(settings, telling));
      const other = first.get(key) ?? settings;
      first.set(key, other);
      for (const name of names) {
        if (other[name] === settings[name] || telling.has(name)) continue;
        telling.add(name);
        isNew = true;
      }
    }
  }
  return all.map((settings) => only(settings, telling));
}

function only(settings: Factors, names: ReadonlySet<string>): Factors {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => names.has(name)));
}

function storeFactors({ store }: RunSettings): Factors {
  if (store === undefined) return {};
  const { address, nodes, replicas, reads, writes } = store;
  const place = address === undefined ? {} : { store: withoutPasswords(address) };
  return {
    ...place,
    ...(nodes && { nodes }),
    replicas,
    ...(reads && { reads }),
    ...(writes && { writes }),
  };
}

/**
 * The values that a run has for the settings of a group, by the run's names for them.
 *
 * @param asked also holds what a target does not know, and switches that are off
 */
function factorsIn(run: object, asked: object): Factors {
  const has = run as Readonly<Record<string, unknown>>;
  const values = Object.entries(asked).map(([name, value]) => {
    return [name, typeof value === "boolean" ? String(has[name] === true) : has[name]];
  });
  return Object.fromEntries(values.filter(([, value]) => value !== undefined));
}

/** Names settings as in `--setting`, since two engines may use a name with different meanings. */
function engineSettings({ engine, engineSettings }: RunSettings): Factors {
  const own = Object.entries(engineSettings).map(([name, value]) => {
    return [`${engine}.${name}`, typeof value === "boolean" ? String(value) : value];
  });
  return Object.fromEntries(own);
}

function rateText(rate: NonNullable<Combination["load"]["rate"]>): string | number {
  if (typeof rate === "number") return rate;
  const { from, to, over, steps } = rate;
  return `${from} to ${to} over ${over / 1000} s${steps === undefined ? "" : ` in ${steps} steps`}`;
}
