// `ringbench run FILE`: runs an experiment file, a preset or a saved command, or reruns a result.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { listRunAdvice } from "../../../../reports/text/quorum/run-advice.ts";
import { requireHook } from "../../../addon-hooks.ts";
import { LiveExperiment, openLivePage } from "../../../live/live-page.ts";
import { formatTimestampName } from "../../../measure/result.ts";
import {
  type EarlierResult,
  readEarlierResult,
} from "../../../methods/experiment/earlier-result.ts";
import {
  type ExperimentDetails,
  type ExperimentOptions,
  prepareExperiment,
} from "../../../methods/experiment/method.ts";
import { isCodePublic, listCodePaths } from "../../../methods/experiment/public-code.ts";
import type { Session } from "../../../run/benchmark.ts";
import type { ExecuteSteps } from "../../../run/executor.ts";
import { findDefaultCosts, findDefaultDurability } from "../../../run/journal/resume.ts";
import { readSavedResult } from "../../../run/journal/row-origins.ts";
import { removeEarlierVerdicts } from "../../../run/lifecycle.ts";
import { type Experiment, experimentJsonSchema } from "../../../spec/experiment-file.ts";
import {
  findPresetPath,
  formatPresetList,
  listPresetNames,
  PUBLISHED_PRESETS_DIR,
  readExperiment,
} from "../../../spec/experiment-input.ts";
import { SpecFields, WITH_CODE } from "../../../spec/fields.ts";
import { normaliseCosts } from "../../../spec/names.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import { isSimulated } from "../../../targets.ts";
import { guardCommandOutputs } from "../../command-outputs.ts";
import { listRunEntries } from "../../command-paths.ts";
import type { CliContext } from "../../context.ts";
import { formatFlagArgs, listGivenFlags } from "../../flags/given-flags.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import { addFields, addSharedFlags, collect } from "../../flags/spec-flags.ts";
import type { NextCommand } from "../../program.ts";
import { type MeasuringCommand, runMeasuringCommand } from "../../terminal/measuring.ts";
import { suggestAfterComparison, suggestReportStep } from "../../terminal/next-step.ts";
import { printResult } from "../../terminal/print-result.ts";
import { RunHistories } from "./histories.ts";
import { connectLoadSource, type LoadFlags } from "./load-source.ts";
import { runEach } from "./run-each.ts";

const PUBLISHED_NAMES = listPresetNames(PUBLISHED_PRESETS_DIR).join(", ");
const EXAMPLE = `
Examples:
  $ ringbench run quorum --dry-run
  $ ringbench run quorum --repeat 3 --out results/quorum
  $ ringbench run mine.yaml --out results/mine
  $ ringbench run mine.yaml --shard 2/5 --out shards/2 --dir /scratch
  $ ringbench run mine.yaml --merge shards/* --out results/mine
  $ ringbench run --schema > experiment.schema.json

Presets: ${listPresetNames().join(", ")}.
Published results (\`run published\` reruns them all): ${PUBLISHED_NAMES}.
For clusters it prints the fraction of stale reads, and recommends a setting.
To resume an interrupted run, repeat the command with the same --out.
Format of the file: docs/reference/experiments.md.
Shards under Slurm, Kubernetes, SSH or in CI: docs/guides/many-machines.md.`;

const AS_IN_FILE = { defaultDescription: "as set in the file" };
const FIELDS = new SpecFields("run", [], { repeat: AS_IN_FILE, "cluster.costs": AS_IN_FILE });

export interface RunFlags extends LoadFlags {
  readonly out?: string;
  readonly dryRun?: true;
  readonly json?: true;
  readonly shard?: string;
  readonly merge?: readonly string[];
  readonly verbose?: true;
  readonly repeat?: string;
  readonly costs?: string;
  readonly dir?: string;
  readonly keep?: string;
  readonly live?: true;
  readonly histories?: true;
  readonly schema?: true;
  readonly list?: true;
  readonly allowCommands?: true;
  readonly allowCode?: true;
  readonly withCode?: true;
  readonly store?: string;
  readonly supply?: readonly string[];
}

/** How `run` measures an experiment and presents the outcome, which an add-on may change. */
export interface ExperimentCommand
  extends Pick<
    MeasuringCommand<ExperimentDetails>,
    "findEngine" | "suggest" | "print" | "omitsNotes"
  > {
  readonly prepare: typeof prepareExperiment;
}

export interface RunCommandAdapter {
  /** Throws UsageError if the flags conflict. */
  adaptRunCommand(
    whole: ExperimentCommand,
    context: CliContext,
    file: string,
    flags: RunFlags,
  ): ExperimentCommand;
}

export interface ResultRerunner {
  /** Resolves to the experiment of a result, or to the other command that has measured it. */
  prepareRerun(
    context: CliContext,
    stored: EarlierResult,
    options: { file: string; flags: RunFlags & { readonly out: string }; command: Command },
  ): Promise<RerunExperiment | NextCommand>;
}

interface RerunExperiment {
  /** With the values of `--supply`, and the paths of its restored code. */
  readonly earlier: EarlierResult;
  /** Stands for the text of an experiment file. */
  readonly text: string;
  /** Throws UsageError for code and addresses that the user has not allowed. */
  checkTrust(experiment: Experiment): void;
}

export function createRunCommand(
  context: CliContext,
  done: (next: Exit | NextCommand) => void,
): Command {
  const command = new Command("run").argument(
    "[file]",
    "an experiment file (YAML), a preset, or a result to rerun",
  );
  return addSharedFlags(addFields(command, FIELDS.all), {
    dir: "folder for the data of stores, on a local disk (default: --out)",
    dryRun: "print the plan, and an estimate of its duration after a short trial",
    out: "folder for the runs and the report (default: results/<time>)",
  })
    .option(
      "--store <address>",
      "measure this database instead of the target in the file: redis://HOST:PORT",
    )
    .option("--shard <k/n>", "measure only part k of n, such as 2/5, and write only the journal")
    .option("--merge <shard...>", "write the result from these shards' folders, without measuring")
    .option("--live", "serve a live progress page on this machine")
    .option(
      "--agents <host:port,...>",
      "machines that generate the load, each running `ringbench agent`",
    )
    .option("--tls <ca,cert,key>", "PEM files for agents and a remote cluster, from `certs client`")
    .option("--histories", "record client histories, for check-history")
    .option("--allow-commands", "allow the shell commands of faults and rivals")
    .option(WITH_CODE.flag, WITH_CODE.text)
    .option("--allow-code", "allow the code in a result that is rerun; it is printed first")
    .option(
      "--supply <name=value>",
      "a secret, file or host that the result to rerun leaves out (repeatable)",
      collect,
      [],
    )
    .option("--list", "print the presets with their titles")
    .option("--schema", "print the JSON Schema of an experiment file")
    .addHelpText("after", EXAMPLE)
    .action(async (file: string | undefined, flags: RunFlags, command: Command) => {
      if (flags.schema === true) {
        context.out(`${JSON.stringify(experimentJsonSchema(), null, 2)}\n`);
        return;
      }
      if (flags.list === true) {
        context.out(formatPresetList());
        return;
      }
      done(await dispatch(context, file, flags, command));
    });
}

/** Runs an experiment, or returns the command that a saved command or its result stands for. */
async function dispatch(
  context: CliContext,
  file: string | undefined,
  flags: RunFlags,
  command: Command,
): Promise<Exit | NextCommand> {
  if (file === undefined) {
    const presets = listPresetNames().join(", ");
    const order = flags.merge === undefined ? "" : "; name it before --merge";
    throw new UsageError(`run requires a file, or one of the presets: ${presets}${order}`);
  }
  if (file === PUBLISHED_PRESETS_DIR && !fs.existsSync(file)) {
    refuseShards(flags, "all published presets");
    if (flags.costs !== undefined)
      throw new UsageError("the published presets set their own costs; remove --costs");
    return runPublished(context, flags, command);
  }
  const out = chooseOutFolder(flags);
  // The file may be refused before its benchmark starts. A result that is the input stays complete.
  const isInput = [out, path.join(out, "result.json")].some((own) => !path.relative(own, file));
  if (flags.dryRun !== true && !isInput) await removeEarlierVerdicts(out);
  const stored = readEarlierResult(file);
  if (stored !== undefined) {
    refuseShards(flags, "a result");
    const { prepareRerun } = await requireHook("rerunner", "`run RESULT`");
    const rerun = await prepareRerun(context, stored, { file, flags: { ...flags, out }, command });
    return "checkTrust" in rerun ? run(context, file, { ...flags, out }, command, rerun) : rerun;
  }
  if (flags.supply?.length)
    throw new UsageError(`--supply is for rerunning a result; write the value into ${file}`);
  const saved = SavedCommand.read(findPresetPath(file) ?? file, command);
  if (saved !== undefined) refuseShards(flags, "a saved command");
  return saved ?? run(context, file, { ...flags, out }, command);
}

function chooseOutFolder({ out }: RunFlags): string {
  return out ?? path.join("results", formatTimestampName(wallClockMs()));
}

/** Runs every preset that reproduces a published paper's result, each in its own folder. */
async function runPublished(context: CliContext, flags: RunFlags, command: Command): Promise<Exit> {
  const out = chooseOutFolder(flags);
  const names = listPresetNames(PUBLISHED_PRESETS_DIR);
  const entries = flags.dryRun ? [] : listRunEntries(flags);
  const folders = names.map((name) => ({ label: "--out", dir: path.join(out, name), entries }));
  await guardCommandOutputs(command, folders);
  return runEach(context, names, flags.json === true, (name, presetContext) => {
    return run(presetContext, name, { ...flags, out: path.join(out, name) }, command);
  });
}

async function run(
  context: CliContext,
  file: string,
  flags: RunFlags,
  command: Command,
  rerun?: RerunExperiment,
): Promise<Exit> {
  const out = chooseOutFolder(flags);
  const { prepare, print, ...presented } = await createExperimentCommand(context, file, command);
  const experiment = await loadExperiment(file, { ...flags, out }, rerun);
  const histories = flags.histories === true ? new RunHistories(out) : undefined;
  return runMeasuringCommand({ ...context, ...(rerun && { earlier: rerun.earlier }) }, command, {
    ...presented,
    out,
    printsReportPath: true,
    resumeArgs: listResumeArgs(command, file, out),
    prepare: (session) => {
      const options: ExperimentOptions = {
        file,
        title: path.basename(file, path.extname(file)),
        dir: flags.dir,
        keep: flags.keep,
        allowCommands: flags.allowCommands,
        withCode: flags.withCode ?? shouldKeepCode(session, out),
        connect: async (plan) => {
          histories?.check(plan.runs);
          return connectLoadSource(flags, plan);
        },
        observe: async (execute, runs, title) => {
          const recording: ExecuteSteps = (trial, observer) => {
            return execute(trial, { ...observer, ...histories?.observe(trial.runs[0]!) });
          };
          return flags.live
            ? showLive(session, new LiveExperiment(title, runs), recording)
            : recording;
        },
      };
      return prepare(experiment, options, session);
    },
    print: (outcome) => {
      const exit = print(outcome);
      for (const line of histories?.describe(context) ?? []) context.warn(line);
      return exit;
    },
  });
}

async function createExperimentCommand(context: CliContext, file: string, command: Command) {
  const flags = command.opts<RunFlags>();
  const options = { json: flags.json === true, isVerbose: flags.verbose === true };
  const whole: ExperimentCommand = {
    prepare: prepareExperiment,
    findEngine: (row, { unredacted, details }) => {
      return details.runs[unredacted.rows.indexOf(row)]?.engine ?? row.engine;
    },
    // The command line of `run published` does not measure one experiment again.
    suggest: (finished) => {
      return (command.args[0] === file ? suggestAfterComparison : suggestReportStep)(finished);
    },
    print: (outcome) => {
      return printResult(context, outcome, { ...options, advice: listRunAdvice(outcome.result) });
    },
  };
  const flag = findShardFlag(flags);
  if (flag === undefined) return whole;
  return (await requireHook("shardFlags", flag)).adaptRunCommand(whole, context, file, flags);
}

function findShardFlag({ shard, merge }: RunFlags): string | undefined {
  if (merge !== undefined) return "--merge";
  return shard === undefined ? undefined : "--shard";
}

function refuseShards(flags: RunFlags, given: string): void {
  const flag = findShardFlag(flags);
  if (flag === undefined) return;
  throw new UsageError(`${flag} requires an experiment file or one preset, not ${given}`);
}

/** Reads the experiment of a file or a result, and applies the flags that override it. */
async function loadExperiment(file: string, flags: RunFlags, rerun: RerunExperiment | undefined) {
  // The schema requires a workload, so a placeholder is passed; only `repeat` is read here.
  const { repeat } = FIELDS.readSettings(flags, { workload: { name: "of the file" } });
  const experiment = await readExperiment(file, {
    ...(flags.repeat === undefined ? {} : { repeat }),
    store: flags.store,
    costs: flags.costs && normaliseCosts(flags.costs),
    defaultCosts: findDefaultCosts({ earlier: rerun?.earlier }),
    defaultDurability: findDefaultDurability(flags.out),
    ...(rerun && { text: rerun.text }),
  });
  const hasSimulation = experiment.parts.some(({ targets }) => targets.some(isSimulated));
  if (flags.costs !== undefined && !hasSimulation) {
    throw new UsageError(
      `--costs applies only to target sim, which ${file} does not use; remove it`,
    );
  }
  rerun?.checkTrust(experiment);
  return experiment;
}

/** Whether the result that this command resumes has code, which its successor must embed too. */
function shouldKeepCode({ warn }: Session, out: string): boolean {
  const saved = readSavedResult(out);
  if (saved === undefined || listCodePaths(saved).length === 0) return false;
  if (isCodePublic(saved)) return true;
  // Embedding it again would allow `publish` to show what an early release promised to remove.
  warn(
    `the new result in ${out} omits the code that an earlier release embedded; ` +
      "to keep it, add --with-code, which also lets publish show it",
  );
  return false;
}

/** Serves the live page until the benchmark ends, and returns an executor that updates it. */
async function showLive(
  session: Session,
  live: LiveExperiment,
  execute: ExecuteSteps,
): Promise<ExecuteSteps> {
  const page = await openLivePage(live);
  session.defer(() => page.close());
  session.emit({ type: "info", message: `live: ${page.url}` });
  return live.observe(execute);
}

/** The folder may be a default with the time in its name, and `file` one of several presets. */
function listResumeArgs(command: Command, file: string, out: string): string[] {
  const others = listGivenFlags(command).filter(([name]) => name !== "out" && name !== "save");
  return ["run", file, "--out", out, ...formatFlagArgs(command, others)];
}
