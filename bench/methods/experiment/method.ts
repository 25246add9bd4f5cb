// The method of `run`: measures every combination of the settings in an experiment, and evaluates
// its claims.

import fs from "node:fs";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { formatCommand } from "../../../reports/text/format.ts";
import { formatPlanDetails, formatPlanSummary, listFaultCommands } from "../../plan/format-plan.ts";
import { type ExperimentPlan, type ExperimentRun, planRuns } from "../../plan/plan.ts";
import { buildRecordedExperiment } from "../../plan/recorded-experiment.ts";
import type { Benchmark, Session } from "../../run/benchmark.ts";
import { checkColdCacheSupport } from "../../run/cold.ts";
import type { ExecuteRun } from "../../run/execute-run.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { createRunExecutor } from "../../run/executor.ts";
import { Journal } from "../../run/journal.ts";
import { openKeptStores } from "../../run/kept-folder.ts";
import { checkMemoryLimits } from "../../run/memory-limits.ts";
import { checkResumableFolder } from "../../run/resume.ts";
import { warnIfTooFewCores } from "../../spec/engine-list.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { loadEngineCapabilities, withFileContext } from "../../spec/experiment-input.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import { hasEffect } from "../../spec/unused-settings.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import { redactCommand } from "../../system/without-passwords.ts";
import { checkClaims, evaluateExperimentClaims, listClaimWarnings, nameEngines } from "./claims.ts";
import { removeDeadRuns } from "./leftovers.ts";
import { measureExperiment } from "./trials.ts";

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
  /** Whether faults may run external commands. */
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
    execute: ExecuteRun,
    remainingRuns: number,
    title: string,
  ) => Promise<ExecuteRun>;
}

export interface ExperimentDetails {
  /** The planned run of each row of the result. */
  readonly runs: readonly ExperimentRun[];
  /** Whether every engine is optional and not installed. */
  readonly isAllAbsent: boolean;
}

export async function prepareExperiment(
  experiment: Experiment,
  options: ExperimentOptions,
  session: Session,
): Promise<Benchmark<ExperimentDetails>> {
  const { out, earlier, isDryRun } = session;
  const { keep, dir } = options;
  if (out !== undefined && !isDryRun) await removeDeadRuns(session, out);
  const usesOutputFolder = dir === undefined && out !== undefined;
  const dataParent = checkDataFolder(session, usesOutputFolder ? "--out" : "--dir", dir ?? out);
  const {
    plan,
    named: namedRuns,
    absent,
    repeats: repeatsAdvice,
  } = await planExperiment(experiment, options, session, dataParent);
  const { seed, title = options.title } = experiment;
  const { execute, source } = await openExecutor(plan, { ...options, dataParent, seed }, session);
  return {
    dataParent: keep ?? dataParent,
    spec: buildRecordedExperiment(experiment, plan.runs),
    engines: plan.runs,
    withCode: options.withCode,
    plan,
    journal: { runs: plan.runs },
    async describe(scheduler) {
      const remaining = plan.runs.filter(({ index }) => !scheduler.isDone(index));
      const estimatedMs = await scheduler.estimateMs(remaining);
      const cores = remaining.map((run) => run.cores ?? 1);
      // Agents use their own cores, so the local core count does not limit them.
      if (!isDryRun && source.agents === undefined) warnIfTooFewCores(session, cores);
      const claims = repeatsAdvice === undefined ? [] : [`claims: ${repeatsAdvice}`];
      return {
        estimatedMs,
        // A rate search takes an unknown number of attempts.
        runs: remaining.some(({ search }) => search !== undefined) ? undefined : remaining.length,
        summary: formatPlanSummary(plan, remaining, estimatedMs),
        details: [...formatPlanDetails(plan, experiment.title), ...claims],
      };
    },
    async measure(scheduler) {
      const remaining = plan.runs.filter(({ index }) => !scheduler.isDone(index));
      const observed = (await options.observe?.(execute, remaining.length, title)) ?? execute;
      const { runs, ...outcome } = await measureExperiment(plan, scheduler, observed);
      return {
        ...outcome,
        kind: "experiment",
        title,
        seed,
        config: describeConfig(experiment, plan),
        skipped: absent,
        claims: evaluateExperimentClaims(experiment, namedRuns, outcome.rows, { absent, earlier }),
        details: { runs, isAllAbsent: absent.length > 0 && plan.runs.length === 0 },
      };
    },
  };
}

/**
 * Plans the runs and validates them up front, so that a long experiment does not fail partway. Also
 * returns the engines that are not installed (`absent`), and a message about how many repeats the
 * claims need.
 */
async function planExperiment(
  experiment: Experiment,
  { file, keep }: ExperimentOptions,
  { warn }: Session,
  dataParent: string,
) {
  const { capabilities, names, absent } = await loadEngineCapabilities(
    file,
    experiment,
    dataParent,
  );
  for (const { engine, reason } of absent) warn(`skipping engine ${engine}: ${reason}`);
  const plan = await withFileContext(file, () => planRuns(experiment, capabilities, dataParent));
  const namedRuns = nameEngines(plan.runs, names);
  const repeatsAdvice = await withFileContext(file, () =>
    checkClaims(experiment, namedRuns, absent),
  );
  for (const warning of listClaimWarnings(experiment, namedRuns)) warn(warning);
  for (const { cluster } of plan.runs) checkLatency(file, cluster?.latency);
  for (const { store } of plan.runs) {
    if (store === undefined) continue;
    const { checkStore } = await import("../../targets/store-target.ts");
    await checkStore(store);
  }
  if (plan.runs.some(({ cold }) => cold)) checkColdCacheSupport(keep ?? dataParent);
  if (keep !== undefined && !plan.runs.some(({ target }) => target === "engine")) {
    const experimentName = file ?? "the experiment";
    throw new UsageError(
      `--keep applies only to target engine, which ${experimentName} does not use; remove --keep`,
    );
  }
  return { plan, named: namedRuns, absent, repeats: repeatsAdvice };
}

/** Acquires the resources for the runs, except in a dry run. */
async function openExecutor(
  plan: ExperimentPlan,
  options: ExperimentOptions & { readonly dataParent: string; readonly seed: number },
  session: Session,
): Promise<{ readonly execute: ExecuteRun; readonly source: LoadSource }> {
  const { dataParent, seed, allowCommands = false } = options;
  const { out } = session;
  const basicExecutor = createRunExecutor(session, { dataParent });
  if (session.isDryRun) return { execute: basicExecutor, source: {} };
  if (!allowCommands) refuseCommands(options.file, plan);
  checkResumableFolder(out);
  await session.allowMemoryLimits(plan.runs);
  await checkMemoryLimits(plan.runs, basicExecutor);
  if (out === undefined || !Journal.isIn(nodeFileSystem, out)) await probeStores(session, plan);
  const stores = openKeptStores(session, options.keep);
  const source = { ...(await options.connect?.(plan)), allowsCommands: allowCommands };
  session.defer(() => source.agents?.close());
  return { execute: createRunExecutor(session, { dataParent, seed, source, stores }), source };
}

/**
 * Checks each database and reports where the runs will write. Rejects with StoreError if a database
 * cannot be measured.
 */
async function probeStores({ warn }: Session, { runs }: ExperimentPlan): Promise<void> {
  if (!runs.some(({ store }) => store?.address !== undefined)) return;
  const target = await import("../../targets/store-target.ts");
  const { describeWriteLocation } = await import("../../run/store-address.ts");
  for (const location of await target.probeStores(runs))
    warn(describeWriteLocation(location, "run-..."));
}

/** Throws UsageError if the plan runs external commands. */
function refuseCommands(file: string | undefined, { runs }: ExperimentPlan): void {
  const commands = listFaultCommands(runs).map(({ args }) => {
    return `\`${formatCommand(redactCommand(args))}\``;
  });
  if (commands.length === 0) return;
  const problem = `${file ?? "the experiment"} would run ${[...new Set(commands)].join(", ")}`;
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
    const isComputed = targets.every((target) => target === "computed");
    const relevant = Object.entries(settings).filter(([name]) => {
      return !isComputed || hasEffect(name, "computed");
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
