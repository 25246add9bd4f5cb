// The method of `run`: measures every combination of the settings in an experiment.

import fs from "node:fs";
import { isUnbuiltDriver, isVersionedDriver } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { countRepeats } from "../../../reports/analysis/practical-time.ts";
import { formatCommand } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { redactCommand } from "../../../reports/redaction/commands.ts";
import { findHook, requireHook } from "../../addon-hooks.ts";
import { loadDatabases } from "../../addon-stores.ts";
import { findNetworkWarning } from "../../doctor/environment.ts";
import { formatPlanDetails, formatPlanSummary, listFaultCommands } from "../../plan/format-plan.ts";
import { type ExperimentPlan, type ExperimentRun, planRuns, replaceRuns } from "../../plan/plan.ts";
import { EXPERIMENT_PROTOCOL } from "../../plan/protocol.ts";
import { buildRecordedExperiment } from "../../plan/recorded-experiment.ts";
import type { Benchmark, Measurement, Session } from "../../run/benchmark.ts";
import { checkRealRun } from "../../run/dry-run.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import {
  createExecutor,
  createRunExecutor,
  type ExecuteSteps,
  type Executor,
} from "../../run/executor.ts";
import { Journal, type JournalPlan } from "../../run/journal/journal.ts";
import { checkResumableFolder, findSeedRule } from "../../run/journal/resume.ts";
import {
  identifyByIndexes,
  listRivalWarnings,
  measurePlan,
  type PlanOutcome,
} from "../../run/measure-plan.ts";
import { checkMemoryLimits } from "../../run/memory-limits.ts";
import { describeShortRuns } from "../../run/rows/short-runs.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { checkColdCacheSupport } from "../../run/stores/cold.ts";
import { KEPT_STORES } from "../../run/stores/disk-space.ts";
import { openKeptStores, resolveDataFolder } from "../../run/stores/kept-folder.ts";
import { markVersion, warnIfTooFewCores } from "../../spec/engine-list.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import {
  listExperimentEngines,
  loadEngineCapabilities,
  withFileContext,
} from "../../spec/experiment-input.ts";
import { DB_BENCH } from "../../spec/external-stores.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import { hasEffect } from "../../spec/unused-settings.ts";
import { UsageError } from "../../system/usage.ts";
import { isAttached, isCalculated, isEmbedded, isVirtual } from "../../targets.ts";
import { removeDeadRuns } from "./leftovers.ts";
import { listGateWarnings } from "./steps.ts";

const LONGER_RUNS = { steady: "set `workload.time: 10s`", fixed: "raise `workload.records`" };

export interface ExperimentOptions {
  /**
   * The path of the experiment file, used in messages. If absent, messages give the path of the
   * field instead.
   */
  readonly file?: string;
  /** The title if the experiment has none. */
  readonly title: string;
  /** The parent of the temporary folders for data. Default: the output folder. */
  readonly dir?: string | undefined;
  /** The folder in which loaded stores are kept for reuse by later benchmarks. */
  readonly keep?: string | undefined;
  /** Chooses the part of the plan to measure. Default: all of it. */
  readonly select?: (runs: readonly ExperimentRun[]) => RunSelection;
  /** Whether faults and rivals may run external commands. */
  readonly allowCommands?: boolean | undefined;
  /** Whether to embed the source of the user's modules in the result. */
  readonly withCode?: boolean | undefined;
  /**
   * Connects to the load source, such as remote agents. By default, this machine generates the
   * load.
   */
  readonly connect?: (plan: ExperimentPlan) => Promise<LoadSource>;
  /** Wraps the executor to observe the remaining runs. */
  readonly observe?: (
    execute: ExecuteSteps,
    remainingRuns: number,
    title: string,
  ) => Promise<ExecuteSteps>;
}

/** A part of a plan. It gets no report and no verdicts, which need all of the runs. */
export interface RunSelection {
  readonly runs: readonly ExperimentRun[];
  readonly journal: JournalPlan;
  summarize(remaining: readonly ExperimentRun[], remainingMs: number): string[];
}

export interface ExperimentDetails {
  /** The planned run of each row of the result. */
  readonly runs: readonly ExperimentRun[];
}

export async function prepareExperiment(
  experiment: Experiment,
  options: ExperimentOptions,
  session: Session,
): Promise<Benchmark<ExperimentDetails>> {
  const { out, isDryRun } = session;
  const { keep, dir, select } = options;
  if (out !== undefined && !isDryRun) await removeDeadRuns(session, out, select !== undefined);
  const dataParent = resolveDataFolder(session, { dir }, out);
  const planned = await planExperiment(experiment, options, session, dataParent);
  const { plan, claims, title } = planned;
  const part = select?.(plan.runs);
  const { runs, journal } = part ?? { runs: plan.runs, journal: { runs: plan.runs } };
  const ownPlan = replaceRuns(plan, runs);
  const listRemainingRuns = (scheduler: Scheduler) => {
    const trials = ownPlan.trials.filter((trial) => !scheduler.isDone(identifyByIndexes(trial)));
    return trials.flatMap((trial) => trial.runs);
  };
  await checkMachine(runs, session, keep ?? dataParent);
  const { seed } = experiment;
  const { execute, source } = await openExecutor(
    ownPlan,
    { ...options, dataParent, seed },
    session,
  );
  return {
    ...planned.recorded,
    omitsReport: part !== undefined,
    dataParent: keep ?? dataParent,
    ...(keep !== undefined && { diskUse: KEPT_STORES }),
    plan: { runs, leftOut: plan.leftOut },
    journal: { ...journal, seeds: plan.protocol.seeds },
    async describe(scheduler) {
      const remaining = listRemainingRuns(scheduler);
      const estimatedMs = await scheduler.estimateMs(remaining);
      const cores = remaining.map((run) => run.cores ?? 1);
      // Agents use their own cores, so the local core count does not limit them.
      if (!isDryRun && source.agents === undefined) warnIfTooFewCores(session, cores);
      const divider = isDryRun ? await findHook("planDivider") : undefined;
      const hints = [divider?.describeBlocks(plan.runs, scheduler), claims?.details];
      return {
        estimatedMs,
        // A rate search takes an unknown number of attempts.
        runs: remaining.some(({ search }) => search !== undefined) ? undefined : remaining.length,
        summary:
          part?.summarize(remaining, estimatedMs) ??
          formatPlanSummary(plan, remaining, estimatedMs),
        details: [
          ...formatPlanDetails(ownPlan, experiment.title),
          ...hints.flatMap((lines) => lines ?? []),
        ],
      };
    },
    async measure(scheduler) {
      const remaining = listRemainingRuns(scheduler);
      const observed = (await options.observe?.(execute, remaining.length, title)) ?? execute;
      const executor = Object.assign(observed, { prepare: execute.prepare });
      const startNs = session.clock.now();
      const outcome = await measurePlan(ownPlan, scheduler, { execute: executor });
      // A resumed experiment has measured only its remaining runs.
      const share = Math.max(1, remaining.length) / ownPlan.runs.length;
      const seconds = (session.clock.now() - startNs) / 1e9 / share;
      const evaluated = part ? { ...planned, claims: undefined } : planned;
      return createMeasurement(evaluated, outcome, session, seconds);
    },
  };
}

export function createMeasurement(
  { experiment, plan, claims, absent, title }: Awaited<ReturnType<typeof planExperiment>>,
  { runs, ...outcome }: PlanOutcome,
  { earlier }: Session,
  elapsedSeconds: number,
): Measurement<ExperimentDetails> {
  const options = { earlier, repeatSeconds: elapsedSeconds / countRepeats(outcome) };
  return {
    ...outcome,
    kind: "experiment",
    title,
    seed: experiment.seed,
    protocols: [plan.protocol],
    config: describeConfig(experiment, plan),
    skipped: absent,
    warnings: [...listRivalWarnings(outcome.rows), ...listCostWarnings(outcome.rows, earlier)],
    typedNotes: describeShortRuns(outcome.rows, LONGER_RUNS),
    claims: claims?.evaluate(outcome.rows, options),
    details: { runs },
  };
}

function listCostWarnings(rows: readonly Row[], earlier: Session["earlier"]): string[] {
  const getDigest = ({ cluster }: Row) => cluster?.costProfile?.digest;
  const known = new Set((earlier?.rows ?? rows).map(getDigest));
  if (rows.every((row) => row.failure !== undefined || known.has(getDigest(row)))) return [];
  return ["the original result was simulated with other costs, which may explain differences"];
}

/**
 * Plans the runs and validates them up front, so that a long experiment does not fail partway. Also
 * returns the engines that are not installed (`absent`), and what the result records of the plan.
 */
export async function planExperiment(
  experiment: Experiment,
  { file, keep, title, allowCommands, withCode }: ExperimentOptions,
  session: Session,
  dataParent: string,
) {
  const { warn } = session;
  const evaluator = experiment.claims && (await requireHook("claims", "`claims`"));
  const divider = experiment.split && (await requireHook("planDivider", "`split`"));
  // Even a dry run starts each rival, to ask for its name.
  const entries = experiment.parts.flatMap(({ settings }) => settings.rival ?? []);
  const rivals = entries.map(({ command }) => command).filter((command) => command !== DB_BENCH);
  if (!allowCommands) refuseCommands(file, rivals);
  // The other engines are loaded before a build, so that a mistake in them is reported at once.
  let engines = await loadEngineCapabilities(file, experiment, dataParent);
  const names = listExperimentEngines(experiment);
  // The build of a folder is found only once the folder has been inspected.
  if ((await session.provideEngines(names)) || names.some(isVersionedDriver)) {
    engines = await loadEngineCapabilities(file, experiment, dataParent);
  }
  const protocol = { ...EXPERIMENT_PROTOCOL, seeds: findSeedRule(session, "per-run") };
  const { plan, absent } = await withFileContext(file, async () => {
    const { skipped, ...all } = await planRuns(
      experiment,
      engines.capabilities,
      dataParent,
      protocol,
    );
    const absent = [...engines.absent, ...skipped];
    const labelled = divider?.applySplit(experiment, all.runs) ?? all.runs;
    const runs = labelled.map((run) => markVersion(run, names));
    return { plan: replaceRuns(all, runs), absent };
  });
  for (const { engine, reason } of absent) {
    // A dry run has already said that it would build the driver.
    if (!isUnbuiltDriver(engine)) warn(`skipping engine ${engine}: ${reason}`);
  }
  const claims = await withFileContext(file, () => {
    for (const warning of listGateWarnings(experiment, plan.runs)) warn(warning);
    return evaluator?.planClaims(experiment, { ...plan, engineNames: engines.names, absent }, warn);
  });
  for (const { cluster } of plan.runs) checkLatency(file, cluster?.latency);
  if (keep !== undefined && !plan.runs.some(isEmbedded)) {
    const experimentName = file ?? "the experiment";
    throw new UsageError(
      `--keep applies only to target engine, which ${experimentName} does not use; remove --keep`,
    );
  }
  const spec = buildRecordedExperiment(experiment, plan.runs);
  const recorded = { spec, engines: plan.runs, withCode };
  return { experiment, plan, recorded, absent, claims, title: experiment.title ?? title };
}

/** Returns the address of a store that the runs use but do not start. */
export function findSharedStore(runs: readonly ExperimentRun[]): string | undefined {
  const all = runs.map(({ target, addresses, store }) => {
    return isAttached(target) ? addresses?.[0] : store?.address;
  });
  return all.find((address) => address !== undefined);
}

/** Throws UsageError if this machine cannot execute the runs. */
async function checkMachine(
  runs: readonly ExperimentRun[],
  { warn }: Session,
  dataParent: string,
): Promise<void> {
  for (const { store } of runs) if (store) await (await loadDatabases()).checkStore(store);
  if (runs.some(({ cold }) => cold)) checkColdCacheSupport(dataParent);
  const hasLocalData = runs.some((run) => !isVirtual(run) && !findSharedStore([run]));
  const warning = hasLocalData ? findNetworkWarning(dataParent) : undefined;
  if (warning !== undefined) warn(warning);
}

/** Acquires the resources for the runs, except in a dry run. */
async function openExecutor(
  plan: ExperimentPlan,
  options: ExperimentOptions & { readonly dataParent: string; readonly seed: number },
  session: Session,
): Promise<{ readonly execute: Executor; readonly source: LoadSource }> {
  const { dataParent, seed, allowCommands = false } = options;
  const { out } = session;
  const faults = listFaultCommands(plan.runs).map(({ args }) => formatCommand(redactCommand(args)));
  if (!allowCommands) await checkRealRun(session, () => refuseCommands(options.file, faults));
  await checkRealRun(session, () => checkResumableFolder(out));
  await session.allowMemoryLimits(plan.runs);
  await checkRealRun(session, () =>
    checkMemoryLimits(plan.runs, createRunExecutor(session, { dataParent })),
  );
  const isResumed = out !== undefined && Journal.isIn(nodeFileSystem, out);
  if (!isResumed && !session.isDryRun && plan.runs.some(({ store }) => store?.address)) {
    await (await loadDatabases()).probeStores(plan.runs, session);
  }
  const stores = await openKeptStores(session, options.keep);
  if (session.isDryRun) return { execute: createExecutor(session, { dataParent }), source: {} };
  const source = { ...(await options.connect?.(plan)), allowsCommands: allowCommands };
  session.defer(() => source.agents?.close());
  return { execute: createExecutor(session, { dataParent, seed, source, stores }), source };
}

/** Throws UsageError if there are any external commands. */
function refuseCommands(file: string | undefined, commands: readonly string[]): void {
  if (commands.length === 0) return;
  const quoted = [...new Set(commands)].map((command) => `\`${command}\``);
  const problem = `${file ?? "the experiment"} would run ${quoted.join(", ")}`;
  throw new UsageError(`${problem}; use --allow-commands if you trust it`);
}

/**
 * Throws UsageError for an invalid latency model, naming both the experiment file and the latency
 * file.
 */
function checkLatency(file: string | undefined, latency: string | undefined): void {
  try {
    loadLatencyModel(latency);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const advice = fs.existsSync(latency!) ? "" : "; the path is relative to the working directory";
    const location = file === undefined ? "cluster.latency" : `${file}: cluster.latency`;
    throw new UsageError(`${location}: ${error.message}${advice}`);
  }
}

function describeConfig(
  { parts, gate }: Experiment,
  plan: ExperimentPlan,
): Record<string, unknown> {
  const described = parts.map(({ settings, targets }) => {
    // The target `computed` calculates metrics from a model and runs no store, so most settings do
    // not apply to it.
    const isComputed = targets.every(isCalculated);
    const relevant = Object.entries(settings).filter(([name]) => {
      return !isComputed || hasEffect(name, targets[0]!);
    });
    return { ...Object.fromEntries(relevant), target: targets };
  });
  return {
    ...(described.length === 1 ? described[0] : { parts: described }),
    ...(gate && { gate }),
    order: plan.runs.map(({ index }) => index),
    // The combinations of settings that were skipped, with the reasons.
    leftOut: plan.leftOut,
  };
}
