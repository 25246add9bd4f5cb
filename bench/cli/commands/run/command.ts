// `ringbench run FILE`: runs an experiment and writes its report.
//
//  1. Leftovers of killed runs are removed. The file is read, and its runs are planned.
//  2. The runs are executed (run/run-plan.ts). The journal stores each row, so that the same
//     command resumes an interrupted experiment.
//  3. The result is printed with the recommended quorum, and written as a report.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Command } from "commander";
import { EngineError } from "../../../../engines/errors.ts";
import { nodeFileSystem, wallClockMs } from "../../../../engines/storage/machine.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { addressOf } from "../../../../reports/analysis/address.ts";
import { withEnvironment } from "../../../../reports/analysis/provenance.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { formatCommand, formatDuration } from "../../../../reports/text/format.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import { LiveExperiment, openLivePage } from "../../../live/live-page.ts";
import { makeResult, timestampName } from "../../../measure/result.ts";
import {
  checkClaims,
  judgeExperiment,
  nameEngines,
  warnOfClaims,
} from "../../../methods/experiment/claims.ts";
import { changedDefaults, defaultsOf, withDefaults } from "../../../plan/engine-defaults.ts";
import { type ExperimentPlan, planRuns } from "../../../plan/plan.ts";
import { commandsIn, planSummary, planText } from "../../../plan/plan-text.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { collectModules, hashCode } from "../../../plan/user-modules.ts";
import { writtenExperiment } from "../../../plan/written-experiment.ts";
import { roomBytes } from "../../../run/capacity.ts";
import { checkCanBeCold } from "../../../run/cold.ts";
import { estimateMs, forecastRuns, tryRates } from "../../../run/estimate.ts";
import type { ExecuteRun, RunObserver } from "../../../run/execute-run.ts";
import { type LoadSource, runExecutor, trialsOf } from "../../../run/executor.ts";
import { Journal } from "../../../run/journal.ts";
import { KEEP, withKeptStores } from "../../../run/kept-folder.ts";
import { checkLimits } from "../../../run/memory-limits.ts";
import { checkRepeatFolder, checkResume, type Resume, traceRows } from "../../../run/resume.ts";
import { isDone, runExperiment } from "../../../run/run-plan.ts";
import type { SkippedEngine } from "../../../spec/engine-list.ts";
import { warnOfCores } from "../../../spec/engine-list.ts";
import { type Experiment, experimentJsonSchema } from "../../../spec/experiment-file.ts";
import {
  engineAbilities,
  inFile,
  PUBLISHED,
  presetList,
  presetNames,
  readExperiment,
} from "../../../spec/experiment-input.ts";
import { hasEffect } from "../../../spec/idle.ts";
import { modelOf } from "../../../spec/latency-model.ts";
import { leftoverDataDirs, makeFolders } from "../../../system/data-dir.ts";
import { checkDataFolder, checkReportFolder } from "../../../system/folders.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import {
  commandWithoutPasswords,
  jsonWithoutPasswords,
  withoutPasswords,
} from "../../../system/without-passwords.ts";
import type { CliContext } from "../../context.ts";
import { addressesIn } from "../../flags/cluster-address.ts";
import { comparedWith, WITH_CODE } from "../../flags/repeatable.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import { SettingFlags } from "../../flags/setting-flags.ts";
import { writesAt } from "../../flags/store-address.ts";
import { allowLimits } from "../../memory-limits.ts";
import type { NextCommand } from "../../program.ts";
import { conclude } from "../../terminal/conclude.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { ProgressView } from "../../terminal/progress.ts";
import { runAdvice } from "../quorum/run-advice.ts";
import { commandAgain, isOfCommand } from "./command-again.ts";
import {
  type EarlierResult,
  earlierResult,
  namedIn,
  refuseAddresses,
  refuseCode,
} from "./earlier-result.ts";
import { restoreCode } from "./restore-code.ts";
import { runEach } from "./run-each.ts";

const EXAMPLE = `
Examples:
  $ ringbench run quorum --dry-run
  $ ringbench run quorum --repeat 3 --out results/quorum
  $ ringbench run mine.yaml --out results/mine
  $ ringbench run --schema > experiment.schema.json

Presets: ${presetNames().join(", ")}.
Published results (\`run published\` repeats them all): ${presetNames(PUBLISHED).join(", ")}.
For clusters it prints the share of stale reads, and recommends a setting.
To continue an interrupted run, repeat the command with the same --out.
Format of the file: docs/experiments.md.`;

const SETTINGS = new SettingFlags({ repeat: { otherwise: "as the file says" } });

interface RunFlags {
  readonly out?: string;
  readonly repeat?: string;
  readonly dryRun?: true;
  readonly keep?: string;
  readonly live?: true;
  readonly histories?: true;
  readonly agents?: string;
  readonly tls?: string;
  readonly json?: true;
  readonly schema?: true;
  readonly list?: true;
  readonly allowCommands?: true;
  readonly allowCode?: true;
  readonly withCode?: true;
  readonly store?: string;
}

export function runVerb(context: CliContext, done: (next: Exit | NextCommand) => void): Command {
  const command = new Command("run").argument(
    "[file]",
    "an experiment file (YAML), a preset, or a result to run again",
  );
  return SETTINGS.addTo(command)
    .option("--out <dir>", "folder for the runs and the report (default: results/<time>)")
    .option(
      "--store <address>",
      "measure this database instead of the target in the file: redis://HOST:PORT",
    )
    .option("--dry-run", "print the plan, and an estimate of its duration after a short trial")
    .option(...KEEP)
    .option("--live", "serve a page with the progress on this machine")
    .option("--agents <host:port,...>", "machines that send the load, each with `ringbench agent`")
    .option("--tls <ca,cert,key>", "PEM files for agents and a remote cluster, of `certs client`")
    .option("--histories", "write histories of clients, for check-history")
    .option("--allow-commands", "allow commands as faults, which --dry-run prints")
    .option(...WITH_CODE)
    .option("--allow-code", "allow code in a result that is run again, which is printed first")
    .option("--save <file>", "save the command as an experiment file")
    .option("--json", "one JSON document on standard output")
    .option("--list", "print the presets with their titles")
    .option("--schema", "print the JSON Schema of an experiment file")
    .addHelpText("after", EXAMPLE)
    .action(async (file: string | undefined, flags: RunFlags, command: Command) => {
      if (flags.schema === true) {
        context.out(`${JSON.stringify(experimentJsonSchema(), null, 2)}\n`);
        return;
      }
      if (flags.list === true) {
        context.out(presetList());
        return;
      }
      if (file === undefined) {
        const presets = presetNames().join(", ");
        throw new UsageError(`run needs a file, or a preset: ${presets}`);
      }
      if (file === PUBLISHED && !fs.existsSync(file)) {
        done(await runPublished(context, flags, command));
        return;
      }
      const out = outOf(flags);
      const earlier = prepareRepeat(context, file, { ...flags, out });
      if (earlier !== undefined && isOfCommand(earlier)) {
        const text = JSON.stringify(earlier.experiment);
        const defaults = await changedDefaults(earlier.engineDefaults);
        done(commandAgain(file, earlier, { text, by: command, out, defaults }));
        return;
      }
      const saved = earlier === undefined ? SavedCommand.read(file, command) : undefined;
      done(saved ?? (await run(context, file, { ...flags, out }, command, earlier)));
    });
}

function outOf({ out }: RunFlags): string {
  return out ?? path.join("results", timestampName(wallClockMs()));
}

/** Reads the result that is to be run again, and provides its code. Undefined for other files. */
function prepareRepeat(context: CliContext, file: string, flags: RunFlags) {
  const earlier = earlierResult(file);
  if (earlier === undefined) return undefined;
  const out = outOf(flags);
  if (flags.dryRun !== true && !isOfCommand(earlier)) checkRepeatFolder(out, earlier);
  return restoreCode(earlier, { isAllowed: flags.allowCode === true, out, show: context.out });
}

/** The experiment of a result, whose engines have the defaults that they had. */
async function textOf({ experiment, engineDefaults }: EarlierResult): Promise<string> {
  return JSON.stringify(withDefaults(experiment, await changedDefaults(engineDefaults)));
}

/** Runs each in a folder of its own. */
function runPublished(context: CliContext, flags: RunFlags, command: Command): Promise<Exit> {
  const out = outOf(flags);
  return runEach(context, presetNames(PUBLISHED), flags.json === true, (name, its) => {
    return run(its, name, { ...flags, out: path.join(out, name) }, command);
  });
}

async function run(
  context: CliContext,
  file: string,
  flags: RunFlags,
  command: Command,
  earlier?: EarlierResult,
): Promise<Exit> {
  const out = outOf(flags);
  const { repeat } = SETTINGS.read(flags, { workload: { name: "of the file" } });
  const experiment = await readExperiment(file, {
    ...(flags.repeat === undefined ? {} : { repeat }),
    store: flags.store,
    ...(earlier && { text: await textOf(earlier) }),
  });
  if (earlier !== undefined) {
    const { code, addresses } = namedIn(experiment);
    if (flags.store === undefined) refuseAddresses(file, addresses);
    if (flags.allowCode !== true) refuseCode(code);
  }
  if (flags.dryRun !== true) await removeDeadRuns(context, out);
  const dataParent = checkDataFolder(context, "--out", out);
  const { abilities, names, absent } = await engineAbilities(file, experiment, dataParent);
  for (const { engine, reason } of absent) context.warn(`engine ${engine} is left out: ${reason}`);
  const plan = await inFile(file, () => planRuns(experiment, abilities, dataParent));
  const named = nameEngines(plan.runs, names);
  const repeats = await inFile(file, () => checkClaims(experiment, named, absent));
  for (const warning of warnOfClaims(experiment, named)) context.warn(warning);
  // Reports an unreadable file of latencies at once, instead of after an hour.
  for (const { cluster } of plan.runs) checkLatency(file, cluster?.latency);
  await checkStores(plan);
  if (plan.runs.some(({ cold }) => cold)) checkCanBeCold(flags.keep ?? dataParent);
  if (flags.keep !== undefined && !plan.runs.some(({ target }) => target === "engine")) {
    throw new UsageError(`--keep is for target engine, which ${file} has not: leave it out`);
  }
  await saveCommand(context, command);
  if (flags.dryRun === true) {
    if (flags.json === true) context.out(`${jsonWithoutPasswords(plan)}\n`);
    else {
      const { signal } = new AbortController();
      const rateOf = await tryRates(plan.runs, { signal, ...trialsOf(context, dataParent) });
      const totalMs = estimateMs(plan.runs, os.availableParallelism(), rateOf);
      context.out(planText(plan, experiment.title, totalMs));
      if (repeats !== undefined) context.out(`claims: ${repeats}\n`);
    }
    return Exit.ok;
  }
  if (flags.allowCommands !== true) refuseCommands(file, plan);
  const exit = await allowLimits(plan.runs);
  if (exit !== undefined) return exit;
  await checkLimits(plan.runs, runExecutor(context, dataParent));
  if (!Journal.isIn(nodeFileSystem, out)) await tryStoresOf(context, plan);
  const allowsCommands = flags.allowCommands === true;
  return withKeptStores(context, flags.keep, async (stores) => {
    const from = { ...(await loadSourceOf(flags, plan)), allowsCommands, stores };
    const journal = openJournal(out, plan);
    try {
      const work = { file, flags, experiment, plan, journal, out, absent, from, earlier, named };
      return await measure(context, work);
    } finally {
      journal.close();
      from.agents?.close();
    }
  });
}

/**
 * Says where the runs will write. Rejects with StoreError, before anything is loaded or stored, if
 * one of the stores cannot be measured.
 */
async function tryStoresOf(context: CliContext, { runs }: ExperimentPlan): Promise<void> {
  if (!runs.some(({ store }) => store?.address !== undefined)) return;
  const { tryStores } = await import("../../../targets/store-target.ts");
  for (const place of await tryStores(runs)) context.warn(writesAt(place, "run-..."));
}

/** Throws UsageError if the plan has commands. */
function refuseCommands(file: string, { runs }: ExperimentPlan): void {
  const commands = commandsIn(runs).map(({ words }) => {
    return `\`${formatCommand(commandWithoutPasswords(words))}\``;
  });
  if (commands.length === 0) return;
  const what = `${file} would run ${[...new Set(commands)].join(", ")}`;
  throw new UsageError(`${what}: give --allow-commands if you trust it`);
}

/** Connects to the agents. Rejects with UsageError, and with the errors of `Agents.connect`. */
async function loadSourceOf(flags: RunFlags, { runs }: ExperimentPlan): Promise<LoadSource> {
  const { agents, tls } = flags;
  if (agents === undefined && tls === undefined) return {};
  const { credentialsOf } = await import("../../flags/cluster-connection.ts");
  const credentials = credentialsOf(flags);
  if (agents === undefined) return { credentials, tls };
  const isElsewhere = ({ target, store }: PlannedRun) => {
    return target === "remote" || (store?.address !== undefined && !store.address.includes("#"));
  };
  const other = runs.find((run) => !isElsewhere(run));
  if (other !== undefined) {
    const what = `--agents load what runs already, and the file has target ${other.target}`;
    const cure = "give `target: remote` with its addresses, or the address of a store";
    throw new UsageError(`${what}: ${cure}`);
  }
  if (runs.some(({ workload }) => workload.trace !== undefined)) {
    throw new UsageError("--agents have no file of a trace: leave them out");
  }
  const addresses = addressesIn("--agents", agents);
  const few = runs.find(({ clients }) => clients < addresses.length);
  if (few !== undefined) {
    const what = `--agents: ${addresses.length} agents need as many clients`;
    throw new UsageError(`${what}, and the file has ${few.clients}`);
  }
  const { Agents } = await import("../../../agents/agents.ts");
  return { credentials, agents: await Agents.connect(addresses, credentials) };
}

/** Throws UsageError with both the experiment file and the file of latencies. */
function checkLatency(file: string, latency: string | undefined): void {
  try {
    modelOf(latency);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const isThere = fs.existsSync(latency!);
    const cure = isThere ? "" : "; its path begins in the working directory";
    throw new UsageError(`${file}: cluster.latency: ${error.message}${cure}`);
  }
}

/** Rejects with StoreError for addresses and levels of stores that cannot be. */
async function checkStores({ runs }: ExperimentPlan): Promise<void> {
  const stores = runs.flatMap(({ store }) => (store === undefined ? [] : [store]));
  if (stores.length === 0) return;
  const { checkStore } = await import("../../../targets/store-target.ts");
  for (const store of stores) await checkStore(store);
}

/** Throws UsageError if the folder belongs to another experiment, or has unrelated files. */
function openJournal(out: string, plan: ExperimentPlan): Journal {
  if (!Journal.isIn(nodeFileSystem, out)) checkReportFolder(out);
  makeFolders(out);
  const journal = Journal.open(nodeFileSystem, out, plan, hashCode(plan.runs));
  if (journal !== undefined) return journal;
  throw new UsageError(
    `--out ${out} holds the runs of another experiment, or of another version: ` +
      "choose another folder, or remove it",
  );
}

interface Work {
  readonly file: string;
  readonly flags: RunFlags;
  readonly experiment: Experiment;
  readonly plan: ExperimentPlan;
  readonly journal: Journal;
  readonly out: string;
  readonly absent: readonly SkippedEngine[];
  readonly from: LoadSource;
  /** The result that is run again, if it is one. */
  readonly earlier: EarlierResult | undefined;
  /** The runs of the plan under the names that claims use. */
  readonly named: ExperimentPlan["runs"];
}

/** Throws UsageError if the rows in the folder cannot be combined with those of this session. */
function beginSession({ flags, plan, journal, out, earlier }: Work): Resume {
  const startedAt = new Date(wallClockMs()).toISOString();
  const environment = captureEnvironment(flags.keep ?? out);
  const session = { startedAt, environment, repeats: earlier && addressOf(earlier) };
  const resume = { out, journal, session };
  checkResume(resume, plan, earlier);
  journal.beginSession(session, wallClockMs);
  return resume;
}

async function measure(context: CliContext, work: Work): Promise<Exit> {
  const { file, flags, experiment, plan, journal, out, absent, earlier } = work;
  const { seed } = experiment;
  const resume = beginSession(work);
  // They are read now, as the user may edit them while the runs go on.
  const modules = collectModules(plan.runs, flags.withCode === true);
  const left = plan.runs.filter((each) => !isDone(journal, each));
  const virtualAtOnce = os.availableParallelism();
  const progress = new ProgressView({
    stream: context.stderr,
    // The number of tries in a search for a rate is unknown.
    phases: plan.runs.some(({ search }) => search !== undefined) ? 0 : left.length,
    quiet: false,
    colour: context.colour,
  });
  const interrupt = new Interrupt({ clock: context.clock, warn: progress.warn });
  const { signal } = interrupt;
  const forecast = await forecastRuns(left, {
    ...{ virtualAtOnce, signal, ...trialsOf(context, out), clock: context.clock },
    tell: (leftMs) => progress.line(`about ${formatDuration(leftMs)} left`),
  });
  const cores = left.map((run) => run.cores ?? 1);
  // Agents have cores of their own.
  if (work.from.agents === undefined) warnOfCores(context, cores);
  for (const line of planSummary(plan, left, forecast.totalMs)) progress.line(line);
  const executeHere = runExecutor(context, out, seed, work.from);
  const histories = flags.histories === true ? new RunHistories(out) : undefined;
  const execute: ExecuteRun = async (run, observer) => {
    const row = await executeHere(run, { ...observer, ...histories?.hearing(run) });
    return withEnvironment(row, resume.session.environment);
  };
  const title = experiment.title ?? path.basename(file, path.extname(file));
  const live = flags.live === true ? new LiveExperiment(title, left.length) : undefined;
  const page = live === undefined ? undefined : await openLivePage(live);
  if (page !== undefined) progress.line(`live: ${page.url}`);
  try {
    const outcome = await runExperiment(plan, {
      ...{ journal, progress, virtualAtOnce, signal },
      onEnded: forecast.ended,
      roomBytes: roomBytes(flags.keep ?? out),
      execute: live === undefined ? execute : live.watching(execute),
    });
    const own = judgeExperiment(experiment, work.named, outcome.rows, { absent, earlier });
    const { claims: repeated, agreement } = await comparedWith(context, earlier, outcome.rows);
    const claims = [...own, ...repeated];
    const result = makeResult({
      ...{ kind: "experiment", title, argv: context.argv, seed },
      ...traceRows(resume, outcome.rows, wallClockMs()),
      ...{ config: configOf(work), skipped: absent },
      ...{ ...outcome, repeats: resume.session.repeats, agreement },
      ...(claims.length > 0 && { claims }),
      experiment: writtenExperiment(experiment, plan.runs),
      engineDefaults: await defaultsOf(plan.runs),
      ...(modules.length > 0 && { modules }),
    });
    const exit = await conclude(context, {
      ...{ result, failure: outcome.failure, interrupted: interrupt.signal.aborted, out },
      advice: runAdvice(result, runOfRow(plan, journal)),
      ...{ isAllAbsent: absent.length > 0 && plan.runs.length === 0, json: flags.json === true },
    });
    for (const line of histories?.lines(context) ?? []) context.warn(line);
    if (outcome.partial) context.warn(`go on with: ${goOn(context, file, flags, out)}`);
    return exit;
  } finally {
    page?.close();
    interrupt.close();
  }
}

/** Finds the planned run of a row by identity: a result contains the journal's own row objects. */
function runOfRow(
  { runs }: ExperimentPlan,
  journal: Journal,
): (row: Row) => PlannedRun | undefined {
  const byRow = new Map(runs.map((run) => [journal.rowOf(run.index), run]));
  return (row) => byRow.get(row);
}

function configOf({ experiment, plan }: Work): Record<string, unknown> {
  const parts = experiment.parts.map(({ settings, targets }) => {
    const isComputed = targets.every((target) => target === "computed");
    const known = Object.entries(settings).filter(([name]) => {
      return !isComputed || hasEffect(name, "computed");
    });
    return { ...Object.fromEntries(known), target: targets };
  });
  const settings = parts.length === 1 ? parts[0] : { parts };
  const { gate } = experiment;
  return {
    ...settings,
    ...(gate && { gate }),
    order: plan.runs.map(({ index }) => index),
    leftOut: plan.leftOut,
  };
}

function goOn({ program }: CliContext, file: string, flags: RunFlags, out: string): string {
  const { repeat, store, agents, tls, keep } = flags;
  const given = Object.entries({
    repeat,
    store: store && withoutPasswords(store),
    agents,
    tls,
    keep,
  }).flatMap(([name, value]) => {
    return value === undefined ? [] : [`--${name}`, value];
  });
  const switches = [
    flags.allowCommands && "--allow-commands",
    flags.allowCode && "--allow-code",
    flags.withCode && "--with-code",
    flags.histories && "--histories",
  ].filter((flag) => flag !== undefined);
  const words = ["run", file, "--out", out, ...given, ...switches];
  return `${program} ${formatCommand(words)}`;
}

/** `--histories`: writes a file for each run with all requests of its clients and their answers. */
class RunHistories {
  readonly #dir: string;
  /** Files of linearizable keyspaces, which must pass the check. */
  readonly #strict: string[] = [];

  constructor(out: string) {
    this.#dir = path.join(out, "histories");
  }

  /** Writes the history of a run, replacing that of an earlier try. */
  hearing({ index, cluster }: PlannedRun): Pick<RunObserver, "onHistory"> {
    const file = path.join(this.#dir, `run-${index}.jsonl`);
    return {
      onHistory: (events) => {
        fs.mkdirSync(this.#dir, { recursive: true });
        saveFile(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
        if (cluster?.conflicts === "linearizable") this.#strict.push(file);
      },
    };
  }

  /** Lines that name the files, and the command that checks them. */
  lines({ program }: CliContext): string[] {
    const judge = `${program} check-history FILE --model register --format jsonl`;
    if (this.#strict.length === 0) return [`histories: ${this.#dir}`];
    return [`histories: ${this.#dir}; of linearizable keyspaces each has to pass \`${judge}\``];
  }
}

/**
 * Removes leftovers of killed experiments in this folder and in those next to it: data, and nodes
 * that were paused and so did not end with their run. A folder whose lock is held belongs to an
 * active run, even if its process is not visible from here.
 */
async function removeDeadRuns(context: CliContext, out: string): Promise<void> {
  for (const data of leftoverDataDirs(path.dirname(path.resolve(out)))) {
    const home = path.dirname(data);
    if (!Journal.isIn(nodeFileSystem, home)) continue;
    const name = path.relative("", data);
    try {
      const lock = nodeFileSystem.lockSync(home);
      try {
        await removeData(context, data);
      } finally {
        lock.release();
      }
      context.warn(`removed what a run that was killed has left: ${name}`);
    } catch (error) {
      if (error instanceof EngineError && error.code === "ENGINE_LOCKED") continue;
      // The data may belong to another user, and does not interfere.
      context.warn(`cannot remove ${name} of a run that was killed: ${(error as Error).message}`);
    }
  }
}

async function removeData(context: CliContext, data: string): Promise<void> {
  const inside = fs.readdirSync(data).map((name) => path.join(data, name));
  // Loading gRPC takes longer than an experiment needs to begin, and most have no cluster to stop.
  const { isCluster, stopAll } = await import("../../../stores/process-cluster.ts");
  const { sleeper } = await import("../cluster/up.ts");
  for (const dir of inside.filter(isCluster)) await stopAll(dir, sleeper(context), "SIGKILL");
  fs.rmSync(data, { recursive: true, force: true });
}
