// Plans an experiment, which is the plan of every command that compares stores.
//
//  1. Each part is expanded into configurations (configurations.ts).
//  2. Each repeat has one trial of every configuration. The protocol (protocol.ts) gives the trials
//     their seeds, warm-ups and order, so that drift in the machine's performance affects all
//     configurations alike. Trials in virtual time are immune to drift, and come last.

import type { Capabilities } from "../../engines/engine.ts";
import { isBuiltInEngine, loadEngine } from "../../engines/registry.ts";
import type { Protocol } from "../../reports/model/protocol.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { listRivals } from "../addon-stores.ts";
import type { SkippedEngine } from "../spec/engine-list.ts";
import { type ExperimentDiagnostic, ExperimentError } from "../spec/experiment-error.ts";
import {
  createExperimentError,
  type Experiment,
  type ExperimentPart,
  type PartLocator,
} from "../spec/experiment-file.ts";
import type { SettingProblem } from "../spec/explain.ts";
import { hasEffect } from "../spec/unused-settings.ts";
import { isVirtual } from "../targets.ts";
import { type Configuration, listConfigurations, type Rejection } from "./configurations.ts";
import type { Factors } from "./factors.ts";
import type { RateSearch } from "./find-rate.ts";
import type { PlannedRun, PlannedTrial } from "./planned-run.ts";
import { EXPERIMENT_PROTOCOL, orderRepeat, planTrial } from "./protocol.ts";
import { checkRunCount, countRuns, PlanSizeError } from "./run-count.ts";
import { numberRepeated } from "./sequence.ts";
import { SettingsValidator } from "./settings-validator.ts";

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

export interface ExperimentTrial extends PlannedTrial {
  readonly runs: readonly ExperimentRun[];
  readonly configuration: Configuration;
}

export interface ExperimentPlan {
  readonly protocol: Protocol;
  /** Trials in order of execution. */
  readonly trials: readonly ExperimentTrial[];
  /** The runs of all trials. */
  readonly runs: readonly ExperimentRun[];
  /** Distinct reasons for skipped combinations. */
  readonly leftOut: readonly string[];
}

export function planRepeats(
  configurations: readonly Configuration[],
  protocol: Protocol,
  seed: number,
): Omit<ExperimentPlan, "leftOut"> {
  let runCount = 0;
  const firstIndexes = configurations.map(({ runs, repeat }) => {
    runCount += runs.length * repeat;
    return runCount - runs.length * repeat;
  });
  // Verdicts pair the trials with the same workload, so these run one after the other.
  const byWorkload = Map.groupBy(configurations.entries(), ([, { runs }]) => {
    return JSON.stringify(runs[0]!.workload);
  });
  const rivals = [...byWorkload.values()];
  const trials: ExperimentTrial[] = [];
  const repeatMax = configurations.reduce((max, { repeat }) => Math.max(max, repeat), 0);
  for (let repeat = 1; repeat <= repeatMax; repeat++) {
    const rotate = <T>(items: readonly T[]) => orderRepeat(items, { seed, repeat });
    for (const [at, configuration] of rotate(rivals).flatMap(rotate)) {
      if (repeat > configuration.repeat) continue;
      // Rows are sorted by index, which keeps the repeats of each workload together.
      const getIndex = (i: number) => firstIndexes[at]! + i * configuration.repeat + repeat - 1;
      const trial = planTrial(configuration, protocol, { seed, repeat, getIndex });
      const runs = trial.runs.map((run) => addFactors(run, configuration));
      trials.push({ ...trial, runs, configuration });
    }
  }
  const isLast = ({ configuration }: ExperimentTrial) => Number(isVirtual(configuration.settings));
  trials.sort((a, b) => isLast(a) - isLast(b));
  return { protocol, trials, runs: trials.flatMap(({ runs }) => runs) };
}

function addFactors(run: PlannedRun, { factors, search }: Configuration): ExperimentRun {
  const { workloads = [], position = 0 } = run.sequence ?? {};
  if (workloads.length < 2) return { ...run, factors, ...(search && { search }) };
  const workload = numberRepeated(workloads)[position]!;
  return { ...run, factors: { ...factors, workload } };
}

/** Returns the plan with other runs in its trials, and without the trials that then have none. */
export function replaceRuns(plan: ExperimentPlan, runs: readonly ExperimentRun[]): ExperimentPlan {
  const byFirstIndex = new Map(plan.trials.map((trial) => [trial.runs[0]!.index, trial]));
  const byIndex = new Map(runs.map((run) => [run.index, run]));
  const trials = runs.flatMap(({ index }) => {
    const trial = byFirstIndex.get(index);
    return trial ? { ...trial, runs: trial.runs.map((run) => byIndex.get(run.index)!) } : [];
  });
  return { ...plan, trials, runs };
}

/**
 * Plans an experiment that the user wrote. Rejects with ExperimentError if a value works in no
 * combination, since that is a mistake in the file.
 * A command with flags skips a store that cannot run instead, since its default lists every engine.
 *
 * @param engines the capabilities of each engine; engines not listed are skipped.
 * @param dataParent folder in which engines are opened once to validate their settings.
 * @returns the plan, and the rivals that are not available
 */
export async function planRuns(
  { parts, seed }: Experiment,
  engines: ReadonlyMap<string, Capabilities>,
  dataParent: string,
  protocol = EXPERIMENT_PROTOCOL,
): Promise<ExperimentPlan & { readonly skipped: readonly SkippedEngine[] }> {
  const validator = new SettingsValidator(dataParent);
  const all: Awaited<ReturnType<typeof expandPart>>[] = [];
  let runCount = 0;
  // The parts are expanded one by one, because all of them might not fit into memory.
  for (const part of parts) {
    const expanded = await expandPart(part, engines, validator);
    all.push(expanded);
    runCount += countRuns(expanded.configurations);
    checkRunCount(runCount);
  }
  const configurations = all.flatMap((part) => part.configurations);
  const leftOut = all.flatMap(({ rejections }) => rejections.map((each) => each.incompatibility));
  const skipped = all.flatMap((part) => part.skipped);
  return {
    ...planRepeats(configurations, protocol, seed),
    leftOut: [...new Set(leftOut.map(({ reason }) => reason))],
    skipped: [...new Map(skipped.map((each) => [each.engine, each])).values()],
  };
}

async function expandPart(
  part: ExperimentPart,
  capabilities: ReadonlyMap<string, Capabilities>,
  validator: SettingsValidator,
) {
  const { locator, settings, targets } = part;
  const unknown = await findUnknownSettings(part, capabilities);
  if (unknown.length > 0) throw createExperimentError(locator, unknown);
  const hasRivals = targets.some((target) => hasEffect("rival", target));
  const { rivals = [], skipped = [] } = hasRivals ? await listRivals(settings, "rival") : {};
  try {
    const listed = await listConfigurations([part], { capabilities, rivals }, validator);
    const diagnostics = toDiagnostics(listed.rejections, locator);
    if (diagnostics.length > 0) throw new ExperimentError(diagnostics);
    return { ...listed, skipped };
  } catch (error) {
    if (!(error instanceof PlanSizeError)) throw error;
    throw new ExperimentError([{ position: locator.findPosition([]), message: error.message }]);
  }
}

/** Finds unknown settings of built-in engines. Each is reported once, not once per value. */
async function findUnknownSettings(
  { settings }: ExperimentPart,
  engines: ReadonlyMap<string, Capabilities>,
): Promise<SettingProblem[]> {
  const problems = settings.engine.map(async ({ name, own }, i) => {
    const given = Object.keys(own);
    if (given.length === 0 || !engines.has(name) || !isBuiltInEngine(name)) return [];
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

/** Reports the last error per position, usually that of the most permissive combination. */
function toDiagnostics(
  rejections: readonly Rejection[],
  locator: PartLocator,
): ExperimentDiagnostic[] {
  const last = new Map<string, ExperimentDiagnostic>();
  for (const { incompatibility, unusedPath: path } of rejections) {
    if (path === undefined) continue;
    const isDefault =
      incompatibility.alternativeCause !== undefined && !locator.has(String(path[0]));
    const position = locator.findPosition(
      incompatibility.within ?? (isDefault ? [incompatibility.alternativeCause!] : path),
    );
    last.set(JSON.stringify(path), { position, message: incompatibility.reason });
  }
  return [...last.values()];
}
