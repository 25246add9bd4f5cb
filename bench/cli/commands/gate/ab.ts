// `ringbench gate ab`: measures two versions, the old ("base") and the new ("head"), alternately on
// one machine until the result is conclusive.

import path from "node:path";
import { Command } from "commander";
import type { GateAbDocument, GateExplanation } from "../../../../reports/model/gate.ts";
import { formatCountWithNoun, formatFirstNames } from "../../../../reports/text/format.ts";
import { findBaseVersion } from "../../../methods/gate/base-version.ts";
import type { GateEvaluation } from "../../../methods/gate/evaluation.ts";
import { sortByImportance } from "../../../methods/gate/evaluation-text.ts";
import type { ExplanationOptions } from "../../../methods/gate/explanation.ts";
import { formatExplanationText } from "../../../methods/gate/explanation-text.ts";
import {
  createExternalMeasurer,
  type ExternalCommand,
  findCheckoutParent,
} from "../../../methods/gate/external-command.ts";
import { settleLabels } from "../../../methods/gate/external-settings.ts";
import { prepareCommand } from "../../../methods/gate/pair-command.ts";
import { prepareModules } from "../../../methods/gate/pair-modules.ts";
import {
  EXTRA_RUNS_FACTOR,
  type InterimAnalysis,
  type MeasurePair,
  type Side,
} from "../../../methods/gate/round.ts";
import {
  addTimeLimit,
  createConcurrentMeasurer,
  createSequentialMeasurer,
  runTrial,
} from "../../../methods/gate/trial.ts";
import { VersionPair } from "../../../methods/gate/version-pair.ts";
import {
  Checkout,
  findCheckoutRoot,
  findRingbenchEntry,
  type MeasuredRunOptions,
  measureRun,
} from "../../../methods/gate/versions.ts";
import { toFailure } from "../../../run/failure.ts";
import { parseCount } from "../../../spec/numbers.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { collect } from "../../flags/spec-flags.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { ProgressDisplay } from "../../terminal/progress-display.ts";
import { appendExplanationSummary, explainEvaluation } from "./ab-explanation.ts";
import {
  addExternalFlags,
  type ExternalFlags,
  parseExternalCommand,
  withEstimate,
} from "./ab-external.ts";
import { checkBisectBase, evaluateCommit, isErrorOfCommit } from "./bisect.ts";
import {
  addGateOutputFlags,
  addGateRuleFlags,
  checkFailOn,
  DEFAULT_GATE_ARGS,
  type OutputFlags,
  parseEvaluationOptions,
  type RulesFlags,
  reportErrors,
  reportGateEvaluation,
  reportNoVerdict,
  resolveMeasuredArgs,
  writeGithubVerdict,
} from "./flags.ts";

const EXAMPLE = `
Examples:
  $ ringbench gate ab
  $ ringbench gate ab --base main --command "go test -run xxx -bench . ./..."
  $ ringbench gate ab --base v1.2.0 --head . -- engines --engines ./mine.ts --suite ycsb
  $ ringbench gate ab --base main --build "npm ci && npm run build"
  $ ringbench gate ab --build "cargo bench --no-run" --command "cargo bench"
  $ git bisect run ringbench gate ab --bisect --base v1.2.0 --command "cargo bench"
  $ ringbench gate ab --base main --metrics "p99 < 5 ms, opsPerSec" -- run experiment.yaml
  $ ringbench gate ab --base . --head-env NODE_OPTIONS=--max-semi-space-size=64

The command after --, or --command, runs in both versions, each time in a new process. Default:
${DEFAULT_GATE_ARGS.join(" ")}.
Paths in it are relative to each version. A folder is measured in place, a commit in a worktree.`;

interface AbFlags extends RulesFlags, OutputFlags, ExternalFlags {
  readonly base?: string;
  readonly head: string;
  readonly runs: string;
  readonly bisect?: true;
  readonly explain?: boolean;
  readonly build?: string;
  readonly baseEnv: string[];
  readonly headEnv: string[];
}

export function createGateAbCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const command = new Command("ab")
    .description("compare two versions, and confirm differences in a second round")
    .argument("[command...]", "the command to measure, after --: engines or run, with its flags")
    .option(
      "--base <version>",
      "old version: a folder, commit, branch or tag (default: the merge base with the " +
        "default branch; on that branch, the last commit, or its parent if nothing is modified)",
    )
    .option("--head <version>", "new version", ".")
    .option(
      "--runs <n>",
      "maximum number of runs per version and round, at least 6; with --command, a benchmark " +
        "that appears slower gets up to three times as many",
      "20",
    )
    .option("--together", "run both concurrently on one core, for noisy machines (Linux only)")
    .option(
      "--build <command>",
      "command that builds a version in its folder (default for a commit: npm ci)",
    )
    .option(
      "--base-env <name=value>",
      "environment variable for the old version; repeatable",
      collect,
      [],
    )
    .option(
      "--head-env <name=value>",
      "environment variable for the new version; repeatable",
      collect,
      [],
    )
    .option("--bisect", "exit as `git bisect run` expects: 0 good, 1 bad, 125 cannot be decided")
    .option("--explain", "profile both versions even without a regression, or with --bisect")
    .option("--no-explain", "do not profile the versions to find the cause of a regression")
    .option("--save <file>", "save the command as an experiment file");
  return addGateOutputFlags(addGateRuleFlags(addExternalFlags(command)))
    .addHelpText("after", EXAMPLE)
    .action(async (given: string[], flags: AbFlags, command: Command) => {
      const benchmark = parseExternalCommand(flags, given) ?? {
        args: await resolveMeasuredArgs(context, given),
      };
      if (flags.explain && !("args" in benchmark)) {
        throw new UsageError("--explain cannot profile another tool: remove it, or --command");
      }
      if (flags.bisect) checkBisectBase(flags.base);
      checkFailOn(flags);
      const trialFlags = parseTrialFlags(flags);
      await saveCommand(context, command);
      try {
        done(
          await reportErrors(flags, () => compareVersions(context, benchmark, flags, trialFlags)),
        );
      } catch (error) {
        if (!flags.bisect || !isErrorOfCommit(error)) throw error;
        context.warn(toFailure(error).line);
        context.warn("bisect: this commit is skipped");
        done(Exit.skipCommit);
      }
    });
}

/** The measured command is one of ringbench, or that of another tool. */
type Benchmark = { readonly args: readonly string[] } | ExternalCommand;

async function compareVersions(
  context: CliContext,
  benchmark: Benchmark,
  flags: AbFlags,
  { maxRuns, env, evaluationSettings }: ReturnType<typeof parseTrialFlags>,
): Promise<Exit> {
  const baseVersion = findBaseVersion({
    given: flags.base ?? "",
    head: flags.head,
    env: process.env,
  });
  if (baseVersion === undefined) {
    const message = "nothing to compare with: this commit has no parent";
    context.warn(message);
    reportNoVerdict(flags, "skipped", message);
    writeGithubVerdict("new");
    return Exit.ok;
  }
  const note = `base is ${baseVersion.version}, ${baseVersion.reason}`;
  context.warn(note);
  const display = new ProgressDisplay(context, { mayEndEarly: true });
  const interrupt = new Interrupt({ clock: context.clock, warn: display.warn });
  const versions = { base: baseVersion.version, head: flags.head };
  using resources = new DisposableStack();
  resources.defer(() => interrupt.close());
  resources.defer(() => display.clear());
  const { clock } = context;
  const setup = {
    ...flags,
    versions,
    env,
    maxRuns,
    resources,
    clock,
    warn: display.warn,
    signal: interrupt.signal,
  };
  const { notes, profiled, ...trial } = await ("args" in benchmark
    ? prepareRingbench(benchmark.args, setup)
    : prepareExternal(benchmark, setup));
  const found = await runTrial({
    ...evaluationSettings,
    ...trial,
    maxRuns,
    measure: withProgress(trial.measure, display, maxRuns),
    onAnalysis: (interim) => display.warn(formatInterimResult(interim)),
  });
  display.clear();
  if (found === undefined) {
    context.warn("interrupted: no verdict");
    reportNoVerdict(flags, "failure", "the gate was interrupted");
    return Exit.interrupted;
  }
  const evaluation = { ...found, notes: [note, ...notes, ...found.notes] };
  const isExplained = flags.explain ?? (found.verdict === "regressed" && !flags.bisect);
  const explain =
    isExplained && "args" in benchmark
      ? () => explainEvaluation(found, { versions: profiled, display, signal: interrupt.signal })
      : undefined;
  const exit = await report(context, evaluation, flags, { base: baseVersion, explain });
  if (!flags.bisect) return exit;
  const outcome = evaluateCommit(evaluation, flags.metrics !== undefined);
  context.warn(`bisect: this commit is ${outcome.reason}`);
  return outcome.exit;
}

interface ReportOptions extends Pick<GateAbDocument, "base"> {
  readonly explain: (() => Promise<GateExplanation>) | undefined;
}

/** Reports the verdict before the slow explanation, unless both belong to one JSON document. */
async function report(
  context: CliContext,
  evaluation: GateEvaluation,
  flags: AbFlags,
  { base, explain }: ReportOptions,
): Promise<Exit> {
  const included = flags.json && explain && { explanation: await explain() };
  const exit = reportGateEvaluation(context, evaluation, flags, { base, ...included });
  const explanation = included?.explanation ?? (await explain?.());
  if (explanation === undefined) return exit;
  if (!flags.json) context.out(formatExplanationText(explanation));
  appendExplanationSummary(explanation, flags);
  return exit;
}

interface Setup extends Pick<AbFlags, "build" | "together">, Pick<CliContext, "clock" | "warn"> {
  /** The folder or commit of each side. */
  readonly versions: Readonly<Record<Side, string>>;
  readonly env: MeasureOptions["env"];
  readonly maxRuns: number;
  /** Owns the checkouts. */
  readonly resources: DisposableStack;
  readonly signal: AbortSignal;
}

interface PreparedTrial {
  readonly measure: MeasurePair;
  /** How to run the versions for a profile; undefined if one of them cannot be profiled. */
  readonly profiled?: ExplanationOptions["versions"] | undefined;
  readonly allowNew?: true;
  readonly decidesEach?: true;
  readonly notes: readonly string[];
}

/** A commit is checked out in a temporary folder under `parent`. */
function createPair(parent: string, setup: Setup) {
  const { versions, resources, warn } = setup;
  const tempDir = resources.adopt(new DataDir(parent), (dir) => dir.close()).path;
  const create = (side: Side): Checkout => {
    const options = { given: versions[side], side, parent: tempDir, onStep: warn };
    return resources.adopt(new Checkout(options), (checkout) => checkout.close());
  };
  return { pair: new VersionPair({ head: create("head"), base: create("base") }, setup), tempDir };
}

async function prepareRingbench(given: readonly string[], setup: Setup): Promise<PreparedTrial> {
  const { pair, tempDir } = createPair(path.resolve("results"), setup);
  const { args, baseArgs, hasNewEngine } = await prepareModules(pair, given, tempDir);
  if (hasNewEngine)
    setup.warn("an engine does not exist in the base version: treating that engine as new");
  const env = { base: pair.createEnvironment("base"), head: pair.createEnvironment("head") };
  const options = { ...setup, args, baseArgs, env };
  const sides = createRunOptions(pair.checkouts, options);
  const measure = createPairMeasurer(sides, options);
  // The profiled runs must do the same work as the measured ones.
  const toProfiled = (side: Side) =>
    setup.together ? { ...sides[side], args: addTimeLimit(sides[side].args) } : sides[side];
  const profiled = baseArgs && { base: toProfiled("base"), head: toProfiled("head") };
  return { measure, profiled, notes: pair.notes, ...(hasNewEngine && { allowNew: true }) };
}

async function prepareExternal(command: ExternalCommand, setup: Setup): Promise<PreparedTrial> {
  const parent = findCheckoutParent(findCheckoutRoot(process.cwd()));
  const { pair, tempDir } = createPair(parent.dir, setup);
  const prepared = await prepareCommand(pair, command, tempDir);
  const measure = createExternalMeasurer({ ...setup, ...prepared });
  const { base, head } = pair.checkouts;
  const isUnequal = !parent.isSameDevice && !base.worktree !== !head.worktree;
  const notes = isUnequal
    ? [`one version ran in ${parent.dir}, whose file system may have another speed`]
    : [];
  notes.push(...pair.notes);
  const settled = settleLabels(withEstimate(measure, setup.maxRuns, setup));
  return { measure: settled, decidesEach: true, notes };
}

function parseTrialFlags(flags: AbFlags) {
  const maxRuns = parseCount("--runs", flags.runs, { min: 6, max: 1000 });
  const env = {
    base: parseEnv("--base-env", flags.baseEnv),
    head: parseEnv("--head-env", flags.headEnv),
  };
  const options = parseEvaluationOptions(flags);
  const rules = { ...options.rules, ...(flags.together && { isPaired: flags.together }) };
  const evaluationSettings = { ...options, rules };
  return { maxRuns, env, evaluationSettings };
}

interface MeasureOptions {
  readonly args: readonly string[];
  /** Arguments for base, restricted to the engines that exist in base; undefined if none does. */
  readonly baseArgs: readonly string[] | undefined;
  readonly env: Readonly<Record<Side, Readonly<Record<string, string>>>>;
  readonly signal: AbortSignal;
  readonly together?: true;
}

type RunOptions = Readonly<Record<Side, MeasuredRunOptions>>;

function createRunOptions(
  versions: Readonly<Record<Side, Checkout>>,
  options: MeasureOptions,
): RunOptions {
  const { args, baseArgs, env, signal } = options;
  const programs = [versions.base, versions.head].map(({ dir }) => findRingbenchEntry(dir));
  const hasOwnProgram = programs.every((program) => program !== undefined);
  const create = (side: Side) => {
    const { dir } = versions[side];
    const program = hasOwnProgram ? findRingbenchEntry(dir) : undefined;
    return { dir, program, args, env: env[side], signal, side };
  };
  // If base has none of the engines, a second copy of head runs in its place, so that head is
  // measured under the same machine load as in later comparisons.
  const base = baseArgs === undefined ? create("head") : { ...create("base"), args: baseArgs };
  return { base, head: create("head") };
}

function createPairMeasurer(
  sides: RunOptions,
  { baseArgs, together }: MeasureOptions,
): MeasurePair {
  const measure = together
    ? createConcurrentMeasurer(sides)
    : createSequentialMeasurer((side) => measureRun(sides[side]));
  if (baseArgs !== undefined) return measure;
  return async (order, step) => {
    const pair = await measure(order, step);
    // Base is reported with no metrics and no excluded runs, so all of head's metrics count as new.
    return pair && { ...pair, base: { ...pair.head, leftOut: [], metrics: [] } };
  };
}

function parseEnv(flag: string, pairs: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const at = pair.indexOf("=");
      if (at < 1) throw new UsageError(`${flag} must be NAME=VALUE, got "${pair}"`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
}

/** Wraps `measure` so that it displays progress. `maxRuns` is the limit per version and round. */
function withProgress(
  measure: MeasurePair,
  display: ProgressDisplay,
  maxRuns: number,
): MeasurePair {
  return async (order, step, undecided) => {
    const prefix = step.round === 1 ? "" : "second round, ";
    const suffix = undecided
      ? `, ${formatCountWithNoun(undecided.size, "benchmark")} undecided`
      : "";
    const limit = step.runs <= maxRuns ? maxRuns : EXTRA_RUNS_FACTOR * maxRuns;
    const describe = (pairs: number) =>
      `${prefix}${pairs} of at most ${limit} runs per version${suffix}`;
    if (step.runs === 1) display.showStatus(describe(0), 0);
    const pair = await measure(order, step, undecided);
    display.showStep(describe(step.runs), step.runs / limit);
    return pair;
  };
}

function formatInterimResult({ round, runs, evaluation }: InterimAnalysis): string {
  const compared = sortByImportance(evaluation).filter(({ isNew }) => !isNew);
  const changes = compared.map(({ name, ratio, verdict, extremeRuns }) => {
    if (extremeRuns !== undefined) return `${name} far worse in ${extremeRuns.count}`;
    if (ratio === undefined) return `${name} ${verdict}`;
    const percent = (100 * (ratio - 1)).toFixed(1);
    return `${name} ${ratio > 1 ? "+" : ""}${percent} %`;
  });
  return (
    `${round === 1 ? "" : "second round, "}after ${runs} runs per version: ` +
    (formatFirstNames(changes, evaluation.unpaired ? 3 : undefined) || "all metrics are new")
  );
}
