// The method of `run`: measures every combination of the settings in an experiment, and evaluates
// its claims.

import fs from "node:fs";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { formatCommand } from "../../../reports/text/format.ts";
import { type ExperimentPlan, type ExperimentRun, planRuns } from "../../plan/plan.ts";
import { commandsIn, planDetails, planSummary } from "../../plan/plan-text.ts";
import { writtenExperiment } from "../../plan/written-experiment.ts";
import type { Benchmark, Session } from "../../run/benchmark.ts";
import { checkCanBeCold } from "../../run/cold.ts";
import type { ExecuteRun } from "../../run/execute-run.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { createRunExecutor } from "../../run/executor.ts";
import { Journal } from "../../run/journal.ts";
import { openKeptStores } from "../../run/kept-folder.ts";
import { checkLimits } from "../../run/memory-limits.ts";
import { checkResumableFolder } from "../../run/resume.ts";
import { warnOfCores } from "../../spec/engine-list.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { engineAbilities, inFile } from "../../spec/experiment-input.ts";
import { hasEffect } from "../../spec/idle.ts";
import { modelOf } from "../../spec/latency-model.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import { commandWithoutPasswords } from "../../system/without-passwords.ts";
import { checkClaims, judgeExperiment, nameEngines, warnOfClaims } from "./claims.ts";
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
  readonly withCode?: boolean | undefined;
  /**
   * Connects to the load source, such as remote agents. By default, this machine generates the
   * load.
   */
  readonly connect?: (plan: ExperimentPlan) => Promise<LoadSource>;
  /** Wraps the executor to observe the remaining runs. */
  readonly observe?: (execute: ExecuteRun, left: number, title: string) => Promise<ExecuteRun>;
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
  const isBesideReport = dir === undefined && out !== undefined;
  const dataParent = checkDataFolder(session, isBesideReport ? "--out" : "--dir", dir ?? out);
  const { plan, named, absent, repeats } = await planExperiment(
    experiment,
    options,
    session,
    dataParent,
  );
  const { seed, title = options.title } = experiment;
  const { execute, source } = await openExecutor(plan, { ...options, dataParent, seed }, session);
  return {
    dataParent: keep ?? dataParent,
    spec: writtenExperiment(experiment, plan.runs),
    engines: plan.runs,
    withCode: options.withCode,
    plan,
    journal: { runs: plan.runs },
    async describe(scheduler) {
      const left = plan.runs.filter(({ index }) => !scheduler.isDone(index));
      const estimatedMs = await scheduler.estimateMs(left);
      const cores = left.map((run) => run.cores ?? 1);
      // Agents use their own cores, so the local core count does not limit them.
      if (!isDryRun && source.agents === undefined) warnOfCores(session, cores);
      const claims = repeats === undefined ? [] : [`claims: ${repeats}`];
      return {
        estimatedMs,
        // A rate search takes an unknown number of attempts.
        runs: left.some(({ search }) => search !== undefined) ? undefined : left.length,
        summary: planSummary(plan, left, estimatedMs),
        details: [...planDetails(plan, experiment.title), ...claims],
      };
    },
    async measure(scheduler) {
      const left = plan.runs.filter(({ index }) => !scheduler.isDone(index));
      const observed = (await options.observe?.(execute, left.length, title)) ?? execute;
      const { runs, ...outcome } = await measureExperiment(plan, scheduler, observed);
      return {
        ...outcome,
        kind: "experiment",
        title,
        seed,
        config: describeConfig(experiment, plan),
        skipped: absent,
        claims: judgeExperiment(experiment, named, outcome.rows, { absent, earlier }),
        details: { runs, isAllAbsent: absent.length > 0 && plan.runs.length === 0 },
      };
    },
  };
}

/** Plans the runs and validates them up front, so that a long experiment does not fail partway. */
async function planExperiment(
  experiment: Experiment,
  { file, keep }: ExperimentOptions,
  { warn }: Session,
  dataParent: string,
) {
  const { abilities, names, absent } = await engineAbilities(file, experiment, dataParent);
  for (const { engine, reason } of absent) warn(`skipping engine ${engine}: ${reason}`);
  const plan = await inFile(file, () => planRuns(experiment, abilities, dataParent));
  const named = nameEngines(plan.runs, names);
  const repeats = await inFile(file, () => checkClaims(experiment, named, absent));
  for (const warning of warnOfClaims(experiment, named)) warn(warning);
  for (const { cluster } of plan.runs) checkLatency(file, cluster?.latency);
  for (const { store } of plan.runs) {
    if (store === undefined) continue;
    const { checkStore } = await import("../../targets/store-target.ts");
    await checkStore(store);
  }
  if (plan.runs.some(({ cold }) => cold)) checkCanBeCold(keep ?? dataParent);
  if (keep !== undefined && !plan.runs.some(({ target }) => target === "engine")) {
    const experimentName = file ?? "the experiment";
    throw new UsageError(
      `--keep applies only to target engine, which ${experimentName} does not use; remove --keep`,
    );
  }
  return { plan, named, absent, repeats };
}

/** Acquires the resources for the runs, except in a dry run. */
async function openExecutor(
  plan: ExperimentPlan,
  options: ExperimentOptions & { readonly dataParent: string; readonly seed: number },
  session: Session,
): Promise<{ readonly execute: ExecuteRun; readonly source: LoadSource }> {
  const { dataParent, seed, allowCommands = false } = options;
  const { out } = session;
  const plain = createRunExecutor(session, { dataParent });
  if (session.isDryRun) return { execute: plain, source: {} };
  if (!allowCommands) refuseCommands(options.file, plan);
  checkResumableFolder(out);
  await session.allowMemoryLimits(plan.runs);
  await checkLimits(plan.runs, plain);
  if (out === undefined || !Journal.isIn(nodeFileSystem, out)) await tryStores(session, plan);
  const stores = openKeptStores(session, options.keep);
  const source = { ...(await options.connect?.(plan)), allowsCommands: allowCommands };
  session.defer(() => source.agents?.close());
  return { execute: createRunExecutor(session, { dataParent, seed, source, stores }), source };
}

/**
 * Checks each database and reports where the runs will write. Rejects with StoreError if a database
 * cannot be measured.
 */
async function tryStores({ warn }: Session, { runs }: ExperimentPlan): Promise<void> {
  if (!runs.some(({ store }) => store?.address !== undefined)) return;
  const target = await import("../../targets/store-target.ts");
  const { writesAt } = await import("../../run/store-address.ts");
  for (const place of await target.tryStores(runs)) warn(writesAt(place, "run-..."));
}

/** Throws UsageError if the plan runs external commands. */
function refuseCommands(file: string | undefined, { runs }: ExperimentPlan): void {
  const commands = commandsIn(runs).map(({ words }) => {
    return `\`${formatCommand(commandWithoutPasswords(words))}\``;
  });
  if (commands.length === 0) return;
  const what = `${file ?? "the experiment"} would run ${[...new Set(commands)].join(", ")}`;
  throw new UsageError(`${what}; use --allow-commands if you trust it`);
}

/**
 * Throws UsageError for an invalid latency model, naming both the experiment file and the latency
 * file.
 */
function checkLatency(file: string | undefined, latency: string | undefined): void {
  try {
    modelOf(latency);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const hint = fs.existsSync(latency!) ? "" : "; the path is relative to the working directory";
    const place = file === undefined ? "cluster.latency" : `${file}: cluster.latency`;
    throw new UsageError(`${place}: ${error.message}${hint}`);
  }
}

function describeConfig(
  { parts, gate }: Experiment,
  plan: ExperimentPlan,
): Record<string, unknown> {
  const described = parts.map(({ settings, targets }) => {
    const isComputed = targets.every((target) => target === "computed");
    const known = Object.entries(settings).filter(([name]) => {
      return !isComputed || hasEffect(name, "computed");
    });
    return { ...Object.fromEntries(known), target: targets };
  });
  return {
    ...(described.length === 1 ? described[0] : { parts: described }),
    ...(gate && { gate }),
    order: plan.runs.map(({ index }) => index),
    leftOut: plan.leftOut,
  };
}
