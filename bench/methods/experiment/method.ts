// The method of `run`: measures every combination of the settings in an experiment, and evaluates
// its claims.

import fs from "node:fs";
import { isUnbuiltDriver, isVersionedDriver } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { spreadEngineChecks } from "../../../reports/analysis/engine-checks.ts";
import { withholdFormerMetrics } from "../../../reports/analysis/metrics/revisions.ts";
import { countRepeats, sumSessionSeconds } from "../../../reports/analysis/practical-time.ts";
import { formatCommand } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { redactCommand } from "../../../reports/redaction/commands.ts";
import { loadDatabases } from "../../addon-stores.ts";
import {
  checkClaims,
  evaluateExperimentClaims,
  listClaimWarnings,
  nameEngines,
} from "../../addons/claims/experiment-claims.ts";
import type { Shard } from "../../addons/shards/blocks.ts";
import { type MergedShards, mergeShards } from "../../addons/shards/merge.ts";
import {
  describeBlocks,
  describeShard,
  findSharedStore,
  planShard,
} from "../../addons/shards/shard.ts";
import { applySplit } from "../../addons/shards/split.ts";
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
import { Journal } from "../../run/journal/journal.ts";
import { checkResumableFolder, findSeedRule } from "../../run/journal/resume.ts";
import { findEngineChange } from "../../run/journal/store-versions.ts";
import {
  collectRows,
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
import { openKeptStores } from "../../run/stores/kept-folder.ts";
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
import { checkDataFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import { isCalculated, isEmbedded, isVirtual } from "../../targets.ts";
import { removeDeadRuns } from "./leftovers.ts";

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
  /** The part of the experiment to measure. Default: all of it. */
  readonly shard?: Shard | undefined;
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

export interface ExperimentDetails {
  /** The planned run of each row of the result. */
  readonly runs: readonly ExperimentRun[];
  /** Present if the rows come from the journals of shards. */
  readonly merged?: MergedShards;
}

export async function prepareExperiment(
  experiment: Experiment,
  options: ExperimentOptions,
  session: Session,
): Promise<Benchmark<ExperimentDetails>> {
  const { out, isDryRun } = session;
  const { keep, dir, shard } = options;
  if (out !== undefined && !isDryRun) await removeDeadRuns(session, out, shard !== undefined);
  const usesOutputFolder = dir === undefined && out !== undefined;
  const dataParent = checkDataFolder(session, usesOutputFolder ? "--out" : "--dir", dir ?? out);
  const planned = await planExperiment(experiment, options, session, dataParent);
  const { plan, repeatsAdvice, title } = planned;
  const { runs, journal } = shard
    ? planShard(plan.runs, shard, out)
    : { runs: plan.runs, journal: { runs: plan.runs } };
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
    ...describeBenchmark(experiment, plan, options),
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
      const claims = repeatsAdvice === undefined ? [] : [`claims: ${repeatsAdvice}`];
      const blocks = findSharedStore(runs) ? [] : describeBlocks(plan.runs, scheduler);
      return {
        estimatedMs,
        // A rate search takes an unknown number of attempts.
        runs: remaining.some(({ search }) => search !== undefined) ? undefined : remaining.length,
        summary: shard
          ? describeShard(plan.runs, shard, remaining, estimatedMs)
          : formatPlanSummary(plan, remaining, estimatedMs),
        details: [...formatPlanDetails(ownPlan, experiment.title), ...blocks, ...claims],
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
      // Claims are about the whole experiment, so only the merge evaluates them.
      const evaluated = shard ? { ...experiment, claims: undefined } : experiment;
      return createMeasurement(evaluated, planned, outcome, session, seconds);
    },
  };
}

/** @param inputs the folders of the experiment's shards, or their journals */
export async function prepareMerge(
  experiment: Experiment,
  inputs: readonly string[],
  options: ExperimentOptions,
  session: Session,
): Promise<Benchmark<ExperimentDetails>> {
  // Planning opens each engine once to validate its settings.
  const dataParent = checkDataFolder(session, "--out", session.out);
  const planned = await planExperiment(experiment, options, session, dataParent);
  const { plan } = planned;
  const described = describeBenchmark(experiment, plan, options);
  const merged = mergeShards({ runs: plan.runs, spec: described.spec }, inputs, session);
  const { rows, runs, provenance, missingBlockCount } = merged;
  const joined = withholdFormerMetrics(spreadEngineChecks(rows));
  const measured = joined.map((row, i) => ({ row, run: runs[i]! }));
  const change = await findEngineChange(measured);
  if (change !== undefined) {
    throw new UsageError(
      `the shards measured ${change}; merge them where that version is installed, or measure ` +
        "them again in new folders",
    );
  }
  const outcome = collectRows(plan, measured, missingBlockCount > 0);
  return {
    ...described,
    dataParent,
    diskUse: false,
    plan: { runs: plan.runs, leftOut: plan.leftOut },
    describe: async () => ({ estimatedMs: 0, runs: 0, summary: [], details: [] }),
    async measure() {
      const seconds = sumSessionSeconds(provenance?.sessions ?? []);
      const measurement = createMeasurement(experiment, planned, outcome, session, seconds);
      return { ...measurement, provenance, details: { ...measurement.details, merged } };
    },
  };
}

function describeBenchmark(
  experiment: Experiment,
  plan: ExperimentPlan,
  options: ExperimentOptions,
) {
  const spec = buildRecordedExperiment(experiment, plan.runs);
  return { spec, engines: plan.runs, withCode: options.withCode };
}

function createMeasurement(
  experiment: Experiment,
  { plan, namedRuns, absent, title }: Awaited<ReturnType<typeof planExperiment>>,
  { runs, ...outcome }: PlanOutcome,
  { earlier }: Session,
  elapsedSeconds: number,
): Measurement<ExperimentDetails> {
  const options = { absent, earlier, repeatSeconds: elapsedSeconds / countRepeats(outcome) };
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
    claims: evaluateExperimentClaims(experiment, namedRuns, outcome.rows, options),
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
 * returns the engines that are not installed (`absent`), and a message about how many repeats the
 * claims need.
 */
async function planExperiment(
  experiment: Experiment,
  { file, keep, title, allowCommands }: ExperimentOptions,
  session: Session,
  dataParent: string,
) {
  const { warn } = session;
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
    const runs = applySplit(experiment, all.runs).map((run) => markVersion(run, names));
    return { plan: replaceRuns(all, runs), absent };
  });
  for (const { engine, reason } of absent) {
    // A dry run has already said that it would build the driver.
    if (!isUnbuiltDriver(engine)) warn(`skipping engine ${engine}: ${reason}`);
  }
  const namedRuns = nameEngines(plan.runs, engines.names);
  const repeatsAdvice = await withFileContext(file, () =>
    checkClaims(experiment, namedRuns, absent),
  );
  for (const warning of listClaimWarnings(experiment, namedRuns)) warn(warning);
  for (const { cluster } of plan.runs) checkLatency(file, cluster?.latency);
  if (keep !== undefined && !plan.runs.some(isEmbedded)) {
    const experimentName = file ?? "the experiment";
    throw new UsageError(
      `--keep applies only to target engine, which ${experimentName} does not use; remove --keep`,
    );
  }
  return { plan, namedRuns, absent, repeatsAdvice, title: experiment.title ?? title };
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
