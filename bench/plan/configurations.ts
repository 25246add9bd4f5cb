// Expands the parts of an experiment into configurations. A configuration is one store with one
// combination of settings, and the workloads that each of its trials runs.
//
//  1. For each target, build the Cartesian product of the lists of settings.
//  2. Reject the combinations that cannot run, with the reason. A sequence loses only the workloads
//     that its store does not support.
//  3. Deduplicate the rest, and name the settings that distinguish them.

import type { Capabilities } from "../../engines/engine.ts";
import { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import type { NamedRival } from "../addon-stores.ts";
import { getReplaySpeed } from "../measure/loops/load-model.ts";
import type { Path } from "../spec/experiment-error.ts";
import type { ExperimentPart } from "../spec/experiment-file.ts";
import { hasEffect } from "../spec/unused-settings.ts";
import { isAgeingRun } from "./ageing-runs.ts";
import {
  type Combination,
  listCombinations,
  makeRun,
  type RunSettings,
  type SettingChoice,
} from "./combinations.ts";
import { findIncompatibility } from "./compatibility.ts";
import { deduplicateRuns, type Factors } from "./factors.ts";
import type { RateSearch } from "./find-rate.ts";
import type { TrialTemplate } from "./protocol.ts";
import { checkRunCount } from "./run-count.ts";
import { expandSequence, listCoreWorkloadNotes } from "./sequence.ts";
import type { Incompatibility, SettingsValidator } from "./settings-validator.ts";

export interface Configuration extends TrialTemplate {
  /** The settings that its runs share. Without a sequence, they are those of its only run. */
  readonly settings: RunSettings;
  /** The settings that distinguish it from the rest of its part, and the name of the part. */
  readonly factors: Factors;
  readonly search: RateSearch | undefined;
  readonly repeat: number;
}

export interface Rejection {
  readonly settings: RunSettings;
  readonly incompatibility: Incompatibility;
  /** The workload that is left out, if the rest of its sequence runs. */
  readonly workload?: string;
  /** The path of a value that causes this and works in no combination, if there is one. */
  readonly unusedPath?: Path | undefined;
}

export type PlannedPart = Pick<ExperimentPart, "name" | "settings" | "targets">;

export interface AvailableStores {
  /**
   * The capabilities by the name of an engine; engines that are not listed are skipped. A database
   * is listed by its address, if it has been asked.
   */
  readonly capabilities: ReadonlyMap<string, Capabilities>;
  readonly rivals?: readonly NamedRival[];
}

interface Candidate extends TrialTemplate {
  readonly run: RunSettings;
  readonly combination: Combination;
  readonly repeat: number;
}

/**
 * Throws PlanSizeError if there are too many combinations or runs.
 *
 * @param parts one part, or several that share a name and whose runs are compared as one
 */
export async function listConfigurations(
  parts: readonly PlannedPart[],
  stores: AvailableStores,
  validator: SettingsValidator,
): Promise<{ readonly configurations: Configuration[]; readonly rejections: Rejection[] }> {
  const candidates: Candidate[] = [];
  let runCount = 0;
  const usedPaths = new Set<string>();
  const rejected: (Rejection & { readonly causes: readonly Path[] })[] = [];
  for (const part of parts) {
    for (const choice of listPartCombinations(part, stores.rivals)) {
      const { value: combination } = choice;
      if (!combination.rival && !stores.capabilities.has(combination.engine)) continue;
      const all = expandSequence(choice).map((each) => planRun(each, part, stores, validator));
      const checked = await Promise.all(all);
      const settings = combination.sequence
        ? fitSharedSettings(combination, part, checked, validator)
        : checked[0]!.run;
      const blocking = checked.find(({ problem }) => problem && !problem.missing);
      const usable = blocking ? [] : checked.filter(({ problem }) => problem === undefined);
      for (const { run, problem, paths } of blocking ? [blocking] : checked) {
        if (problem === undefined) continue;
        const causes = [problem.at, ...(problem.conflictsWith ?? [])].map((at) => {
          return typeof at === "string" ? findCausePath(at, paths) : at;
        });
        const workload = usable.length > 0 && { workload: run.workload.name };
        // A phase that no store supports is no mistake, since the user has asked for all of them.
        const own = problem.missing && isAgeingRun(run) ? [] : causes;
        rejected.push({ settings, incompatibility: problem, causes: own, ...workload });
      }
      if (usable.length === 0) continue;
      runCount += usable.length * part.settings.repeat;
      checkRunCount(runCount);
      for (const path of usable.flatMap(({ paths }) => paths)) usedPaths.add(JSON.stringify(path));
      const isTimed = getReplaySpeed(settings.offer) !== undefined;
      candidates.push({
        run: settings,
        combination: combination.sequence ? combination : checked[0]!.combination,
        runs: usable.map(({ run }) => run),
        timedTrace: isTimed ? validator.traces.open(settings.workload.trace!) : undefined,
        repeat: part.settings.repeat,
      });
    }
  }
  const named: Factors = parts[0]?.name === undefined ? {} : { part: parts[0].name };
  return {
    configurations: deduplicateRuns(candidates).map(({ run, combination, factors, ...others }) => {
      const search = combination.load.highest;
      return { ...others, settings: run, factors: { ...named, ...factors }, search };
    }),
    rejections: rejected.map(({ causes, ...rejection }) => {
      const unusedPath = causes.find((path) => !usedPaths.has(JSON.stringify(path)));
      return { ...rejection, unusedPath };
    }),
  };
}

function listPartCombinations(
  { settings, targets }: PlannedPart,
  rivals: readonly NamedRival[] = [],
): SettingChoice<Combination>[] {
  return targets.flatMap((value, i) => {
    const target = { value, paths: [["target", i]] };
    const own = listCombinations(target, settings);
    if (!hasEffect("rival", value)) return own;
    const external = rivals.flatMap(({ name, rival, position }) => {
      // A rival has a thread for each client, so load generators mean nothing to it.
      const load = settings.load.map(({ cores: _, ...others }) => others);
      const all = listCombinations(target, { ...settings, engine: [{ name, own: {} }], load });
      return all.map(({ value: combination, paths }) => ({
        value: { ...combination, rival },
        paths: paths.map((path) => (path[0] === "engine" ? ["rival", position] : path)),
      }));
    });
    return [...own, ...external];
  });
}

interface CheckedRun {
  readonly run: RunSettings;
  readonly combination: Combination;
  readonly paths: readonly Path[];
  readonly problem: Incompatibility | undefined;
}

async function planRun(
  { value, paths }: SettingChoice<Combination>,
  { settings }: PlannedPart,
  { capabilities }: AvailableStores,
  validator: SettingsValidator,
): Promise<CheckedRun> {
  const { combination, incompatibility } = validator.readTrace(value);
  const requested = makeRun(combination, settings.addresses);
  if (incompatibility) return { run: requested, combination, paths, problem: incompatibility };
  const run = validator.fitToTrace(requested);
  const problem = await findIncompatibility(run, combination, capabilities, validator);
  const sample = problem || !run.sequence || run.rival ? undefined : validator.makeWorkload(run);
  const notes = sample instanceof CoreWorkload && { notes: listCoreWorkloadNotes(sample) };
  return { run: { ...notes, ...run }, combination, paths, problem };
}

/** Returns the settings of a sequence as they were given, not as its first workload has them. */
function fitSharedSettings(
  combination: Combination,
  { settings }: PlannedPart,
  checked: readonly CheckedRun[],
  validator: SettingsValidator,
): RunSettings {
  const { sequence: _, isJudged: __, ...run } = makeRun(combination, settings.addresses);
  const isReplayed = checked.some(({ run, problem }) => run.workload.trace && !problem);
  return isReplayed ? validator.fitToTrace(run) : run;
}

function findCausePath(setting: string, paths: readonly Path[]): Path {
  return paths.find((path) => path.at(-2) === setting) ?? [];
}
