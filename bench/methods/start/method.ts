// The method of `npm start`, which takes about a minute and a half.
//
//  1. Our engines are measured alone (choose/race/trials.ts), on data larger than their caches. In
//     each trial, an engine runs the workloads one after the other, and each gets a verdict.
//  2. They are measured at each consistency level, on node processes (grid.ts).
//  3. On request, every combination of R and W is measured on a simulated cluster.

import path from "node:path";
import { isUnbuiltDriver } from "../../../engines/registry.ts";
import { sum } from "../../../engines/sum.ts";
import { hasRounds } from "../../../reports/analysis/quorum/rounds.ts";
import { formatRoughly } from "../../../reports/format.ts";
import type { Protocol } from "../../../reports/model/protocol.ts";
import type { Result } from "../../../reports/model/result.ts";
import { makeResult, type ResultInputs } from "../../measure/result.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { EXPERIMENT_PROTOCOL } from "../../plan/protocol.ts";
import { SettingsValidator } from "../../plan/settings-validator.ts";
import type { Benchmark, Measurement, PlanDescription, Session } from "../../run/benchmark.ts";
import { mergeConfigs } from "../../run/config.ts";
import { findDefaultCosts, findSeedRule } from "../../run/journal/resume.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { checkColdCacheSupport } from "../../run/stores/cold.ts";
import { estimateLoadMs, estimateTrialMs } from "../../run/time/estimate.ts";
import { combineFlags } from "../../spec/combine-lists.ts";
import { withEngineGroups } from "../../spec/engine-groups.ts";
import { parseVariants, warnIfTooFewCores } from "../../spec/engine-list.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import type { Spec } from "../../spec/fields.ts";
import { parseCount, parseTimeIn } from "../../spec/numbers.ts";
import { DataDir } from "../../system/data-dir.ts";
import { checkFolder, warnAboutLeftovers } from "../../system/folders.ts";
import { parseList } from "../../system/usage.ts";
import { readTrialSettings } from "../choose/questions/config.ts";
import {
  listComparedEngines,
  listProtocols,
  planFirstRound,
} from "../choose/questions/experiment.ts";
import { findInstalled, type InstalledEngines } from "../choose/questions/installed.ts";
import { estimateRoundsMs } from "../choose/race/rounds.ts";
import { measureSweep, requestTrials, type SweepOutcome } from "../quorum/sweep.ts";
import {
  type Comparison,
  type ComparisonOutcome,
  chooseTrialTiming,
  compareEngines,
  START_ROUNDS_MIN,
} from "./comparison.ts";
import { measureGrid, planGrid } from "./grid.ts";
import {
  type PresetComparison,
  planSweep,
  readComparison,
  readPreset,
  START_ENGINES,
} from "./preset.ts";
import { START_FIELDS, type StartSpec } from "./spec.ts";

export interface StartOptions {
  /** The output folder, which also holds the temporary data during the run. */
  readonly out: string;
  /** Receives each comparison of the engines as a result of its own, as soon as it is measured. */
  readonly onEngines: (result: Result, name: string) => void;
  /** Likewise for the grid of engines and levels. */
  readonly onGrid: (result: Result) => void;
}

export interface StartDetails {
  /** The planned runs for the quorums, and their rows by the index of the run. */
  readonly sweep: Pick<SweepOutcome, "rows"> & { readonly runs: readonly PlannedRun[] };
}

export async function prepareStart(
  input: Spec,
  options: StartOptions,
  session: Session,
): Promise<Benchmark<StartDetails>> {
  const given = withEngineGroups(input);
  const spec = START_FIELDS.withDefaults<StartSpec>(given);
  const costs = spec.costs ?? findDefaultCosts(session) ?? "auto";
  const experiment = await readPreset(costs);
  const seconds = parseTimeIn("s", "--seconds", spec.seconds, { min: 1, max: 86_400 });
  const preset = readComparison(experiment, seconds);
  const names = spec.engines === undefined ? START_ENGINES : readEngines(spec.engines);
  const quorumOperations = readQuorumOperations(spec);
  checkFolder("--out", options.out);
  const variants = combineFlags(spec, (name) => START_FIELDS.isList(name)).map((variant) => {
    return { run: readSettings(variant.flags, preset), factors: variant.differing };
  });
  const runs = variants.map(({ run }) => run);
  await session.allowMemoryLimits(runs);
  const dataParent = path.resolve(options.out);
  if (runs[0]!.cold) checkColdCacheSupport(dataParent);
  warnAboutLeftovers(session, path.dirname(dataParent));
  const protocol = { ...EXPERIMENT_PROTOCOL, seeds: findSeedRule(session, "per-run") };
  const hasSweep = quorumOperations === undefined ? spec.costs !== undefined : quorumOperations > 0;
  const sweep = hasSweep ? await planSweep(experiment, quorumOperations, dataParent, protocol) : [];
  const grid =
    quorumOperations === 0 || repeatsResultWithoutGrid(session) ? [] : await planGrid(seconds);
  const validator = new SettingsValidator(dataParent);
  const seeds = findSeedRule(session, "consecutive");
  const cores = runs.map(({ load }) => load.cores ?? 1);
  const runWithMostCores = runs[cores.indexOf(Math.max(...cores))]!;
  const requested = listComparedEngines(names);
  await session.provideEngines(requested.map(({ engine }) => engine));
  const { found, skipped } = await findInstalled(session, requested, {
    run: runWithMostCores,
    workloads: runWithMostCores.workloads,
    validator,
    dataParent,
  });
  warnIfTooFewCores(session, cores);
  const engineSeconds = seconds / Math.max(1, found.length);
  const comparisons = variants.map(({ run, factors }) => {
    const shape = chooseTrialTiming(engineSeconds, run.workloads);
    const settings = { ...run, engines: found, shape, seeds, validator };
    return { settings, factors, name: formatFactors(factors) };
  });
  const rounds = await Promise.all(comparisons.map(({ settings }) => planFirstRound(settings)));
  // The preset may change in later releases, so the result records the values taken from it.
  const derived = {
    engines: names,
    clients: String(runWithMostCores.load.clients),
    ...(hasSweep && { "quorum-operations": String(sweep[0]!.workload.operations) }),
    ...((hasSweep || quorumOperations === 0) && { costs }),
  };
  const protocols = listProtocols(comparisons.map(({ settings }) => settings));
  if (sweep.length > 0) protocols.push(protocol);
  const plan = { experiment, grid, comparisons, sweep, seconds, skipped, dataParent, protocols };
  return {
    dataParent,
    spec: START_FIELDS.record(given, { targets: ["engine"], derived }),
    engines: requested.map(({ engine }) => ({ engine, cacheBytes: runWithMostCores.cacheBytes })),
    withCode: spec.withCode,
    plan: {
      runs: [...rounds.flat(), ...sweep, ...grid],
      leftOut: skipped.map(({ engine, reason }) => `${engine}: ${reason}`),
    },
    describe: (scheduler) => describePlan(plan, requested, scheduler),
    measure: (scheduler) => measurePlan(plan, options, session, scheduler),
  };
}

function repeatsResultWithoutGrid({ earlier }: Session): boolean {
  return earlier !== undefined && !hasRounds(earlier);
}

/** Returns the entries of `--engines`. Throws UsageError. */
function readEngines(text: string): string[] {
  parseVariants(text);
  return parseList("--engines", text);
}

function readQuorumOperations({ quorumOperations: text }: StartSpec): number | undefined {
  return text === undefined ? undefined : parseCount("--quorum-operations", text, { min: 0 });
}

/** Overrides the settings of the preset with those of the spec. Throws UsageError. */
function readSettings(spec: StartSpec, { run, clients }: PresetComparison) {
  const fixed = { workload: { name: "ycsb" }, load: { clients } };
  const part = START_FIELDS.readSettings(spec, fixed);
  const { workload, ...settings } = readTrialSettings(part);
  return {
    ...run,
    ...settings,
    memoryBytes: part.memory?.[0],
    workloads: run.workloads.map((presetWorkload) => ({ ...workload, ...presetWorkload })),
  };
}

interface Plan {
  readonly experiment: Experiment;
  readonly dataParent: string;
  readonly skipped: InstalledEngines["skipped"];
  readonly grid: readonly PlannedRun[];
  readonly comparisons: readonly Comparison[];
  readonly sweep: readonly PlannedRun[];
  readonly protocols: Protocol[];
  /** The approximate duration of each comparison. */
  readonly seconds: number;
}

async function describePlan(
  { grid, comparisons, sweep, seconds }: Plan,
  requested: InstalledEngines["found"],
  scheduler: Scheduler,
): Promise<PlanDescription> {
  // A dry run lists the drivers without building them.
  const unbuilt = requested.filter(({ engine }) => isUnbuiltDriver(engine));
  const engines = [...comparisons[0]!.settings.engines, ...unbuilt];
  const enginesMs = sum(comparisons, ({ settings: { workloads, shape } }) => {
    const parts = sum(workloads, ({ name }) => shape.factors?.[name] ?? 1);
    const warmupSeconds = workloads.length * shape.warmupSeconds;
    const trialMs = estimateTrialMs({ warmupSeconds, seconds: parts * shape.seconds });
    const loadMs = estimateLoadMs(workloads[0]!);
    const roundsMs = estimateRoundsMs(seconds, engines.length * trialMs, START_ROUNDS_MIN);
    return engines.length * loadMs + roundsMs;
  });
  const { workloads } = comparisons[0]!.settings;
  const listNames = (all: readonly { readonly name: string }[]) => all.map(({ name }) => name);
  const clusters = requestTrials({ runs: grid }).flatMap(({ estimated }) => estimated);
  const estimatedMs = enginesMs + (await scheduler.estimateMs([...clusters, ...sweep]));
  const parts = [
    "the engines",
    ...(grid.length > 0 ? ["the consistency levels"] : []),
    ...(sweep.length > 0 ? ["the quorums"] : []),
  ];
  const gridEngines = clusters.map(({ engine }) => engine).join(", ");
  return {
    estimatedMs,
    summary: [`about ${formatRoughly(estimatedMs)} in total for ${parts.join(", then ")}`],
    details: [
      `engines: ${listNames(engines).join(", ")}`,
      `workloads: ${listNames(workloads).toSorted().join(", ")}`,
      ...(comparisons.length > 1 ? [`comparisons: ${listNames(comparisons).join("; ")}`] : []),
      ...(grid.length > 0 ? [`levels: ${grid.length} settings on nodes of ${gridEngines}`] : []),
      ...(sweep.length > 0 ? [`quorums: ${sweep.length} runs in virtual time`] : []),
    ],
  };
}

async function measurePlan(
  { experiment, grid, comparisons, sweep, seconds, skipped, dataParent, protocols }: Plan,
  options: StartOptions,
  session: Session,
  scheduler: Scheduler,
): Promise<Measurement<StartDetails>> {
  const { signal } = session;
  const title = `Engines under YCSB A, C and E${grid.length > 0 ? ", and consistency levels" : ""}`;
  const identity = { kind: "engines", title, seed: experiment.seed } as const;
  const toResult = (part: Pick<ResultInputs, "rows" | "choices">) => {
    const rest = { argv: ["start"], config: {}, skipped: [], startedAtMs: 0, partial: true };
    return makeResult({ ...identity, ...rest, ...part, environment: scheduler.environment! });
  };
  const outcomes: ComparisonOutcome[] = [];
  for (const comparison of comparisons) {
    if (signal.aborted) break;
    if (comparison.name !== "") session.warn(`measuring ${comparison.name}`);
    using dataDir = new DataDir(dataParent);
    const dir = dataDir.path;
    const outcome = await compareEngines(comparison, { session, scheduler, seconds, dir });
    outcomes.push(outcome);
    if (Object.keys(outcome.choices).length > 0)
      options.onEngines(toResult(outcome.answer), comparison.name);
  }
  const levels = await measureGrid(signal.aborted ? [] : grid, scheduler, session, dataParent);
  if (levels.rows.length > 0) options.onGrid(toResult({ rows: levels.rows }));
  const stage = { dataParent, stage: "quorums" };
  const quorums = await measureSweep(signal.aborted ? [] : sweep, scheduler, session, stage);
  const rows = outcomes.flatMap((outcome) => outcome.rows);
  const failed = outcomes.flatMap((outcome) => outcome.failed);
  const hasAllFailed = failed.length > 0 && rows.length === 0 && !signal.aborted;
  return {
    ...identity,
    protocols,
    warnings: levels.warnings,
    config: mergeConfigs(outcomes.map(({ config }) => config)),
    skipped: [...skipped, ...failed],
    rows: [...rows, ...quorums.rows.flat(), ...levels.rows],
    choices: Object.assign({}, ...outcomes.map(({ choices }) => choices)),
    partial: signal.aborted || quorums.failure !== undefined,
    failure: hasAllFailed
      ? new Error(`no engine could run: ${failed[0]!.reason}`)
      : quorums.failure,
    details: { sweep: { runs: sweep, rows: quorums.rows } },
  };
}
