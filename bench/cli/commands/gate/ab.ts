// `ringbench gate ab`: measures two versions, the old ("base") and the new ("head"), alternately on
// one machine until the result is conclusive.

import { Command } from "commander";
import { formatCountWithNoun } from "../../../../reports/format.ts";
import type { GateExplanation } from "../../../../reports/model/commands/gate.ts";
import { findHook, requireHook } from "../../../addon-hooks.ts";
import { runAbTest } from "../../../methods/gate/ab-test.ts";
import { findBaseVersion } from "../../../methods/gate/checkout/base-version.ts";
import {
  type Benchmark,
  prepareAbTest,
  type VersionCommands,
} from "../../../methods/gate/prepare-ab-test.ts";
import {
  type AbTestOptions,
  EXTRA_RUNS_FACTOR,
  type InterimAnalysis,
  type MeasurePair,
} from "../../../methods/gate/round.ts";
import type {
  GateEvaluation,
  GateEvaluationOptions,
} from "../../../methods/gate/verdict/evaluation.ts";
import { formatEstimate, sortByImportance } from "../../../methods/gate/verdict/evaluation-text.ts";
import { adviseOnNoise } from "../../../methods/gate/verdict/metric-words.ts";
import { toFailure } from "../../../run/failure.ts";
import { parseCount } from "../../../spec/numbers.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { collect } from "../../flags/spec-flags.ts";
import { InterruptibleDisplay } from "../../terminal/interruptible-display.ts";
import type { ProgressDisplay } from "../../terminal/progress-display.ts";
import { checkBisectBase, evaluateCommit, isErrorOfCommit } from "./bisect.ts";
import {
  addGateOutputFlags,
  addGateRuleFlags,
  DEFAULT_GATE_ARGS,
  type OutputFlags,
  parseEvaluationOptions,
  parseFailOn,
  type RulesFlags,
  reportErrors,
  reportGateEvaluation,
  reportNoVerdict,
  resolveMeasuredArgs,
  writeGithubVerdict,
} from "./flags.ts";
import type { GateContext } from "./run-source.ts";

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

const DEFAULT_RUNS = 20;
const RUNS_MAX = 1000;

interface AbFlags extends RulesFlags, OutputFlags {
  readonly base?: string;
  readonly head: string;
  readonly runs?: string;
  readonly together?: true;
  readonly bisect?: true;
  readonly explain?: boolean;
  readonly build?: string;
  readonly baseEnv: string[];
  readonly headEnv: string[];
}

/** Profiles both versions, to find the cause of a regression. The verdict never depends on it. */
export interface RegressionExplainer {
  /** Never rejects. Without a regression, all stores and benchmarks are compared. */
  explainEvaluation(found: GateEvaluation, options: RegressionOptions): Promise<GateExplanation>;
  printExplanation(context: GateContext, explanation: GateExplanation, flags: OutputFlags): void;
}

export interface RegressionOptions {
  /** Undefined if base has none of the engines. */
  readonly versions: VersionCommands | undefined;
  readonly display: ProgressDisplay;
  readonly signal: AbortSignal;
}

export function createGateAbCommand(context: GateContext, done: (exit: Exit) => void): Command {
  const command = new Command("ab")
    .description("compare two versions, and confirm differences in a second round")
    .argument("[command...]", "after --: engines or run, with its flags")
    .option(
      "--base <version>",
      "old version: a folder, commit, branch or tag (default: the merge base with the " +
        "default branch; on that branch, the last commit, or its parent if nothing is modified)",
    )
    .option("--head <version>", "new version", ".")
    .option(
      "--runs <n>",
      "maximum number of runs per version and round, at least 6; with --command, an undecided " +
        `benchmark gets up to three times as many (default: ${DEFAULT_RUNS}, and up to ` +
        `${EXTRA_RUNS_FACTOR * DEFAULT_RUNS} if noise would fail the gate)`,
    )
    .option(
      "--together",
      "run both at once on one core, unless that distorts a metric (Linux only)",
    )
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
  context.source?.addFlags(command);
  return addGateOutputFlags(addGateRuleFlags(command))
    .addHelpText("after", EXAMPLE)
    .action(async (given: string[], flags: AbFlags, command: Command) => {
      const benchmark = context.source?.parseBenchmark(flags, given) ?? {
        args: await resolveMeasuredArgs(context, given),
      };
      if (flags.explain) await requireHook("regressionExplainer", "--explain");
      if (flags.bisect) checkBisectBase(flags.base);
      const testFlags = parseAbTestFlags(context, flags);
      await saveCommand(context, command);
      try {
        done(
          await reportErrors(flags, () => compareVersions(context, benchmark, flags, testFlags)),
        );
      } catch (error) {
        if (!flags.bisect || !isErrorOfCommit(error)) throw error;
        context.warn(toFailure(error).line);
        context.warn("bisect: this commit is skipped");
        done(Exit.skipCommit);
      }
    });
}

async function provideDrivers(
  context: GateContext,
  benchmark: Benchmark,
  { base, head }: ReturnType<typeof parseAbTestFlags>["env"],
): Promise<void> {
  // Versions that are given their own folders of drivers have no use for that of this process.
  if (!("args" in benchmark) || (base.RINGBENCH_DRIVERS && head.RINGBENCH_DRIVERS)) return;
  const { provideMeasuredEngines } = await import("./measured-engines.ts");
  await provideMeasuredEngines(context, benchmark.args);
}

async function sizeBenchmark(given: Benchmark, settings: GateEvaluationOptions) {
  if (!("args" in given)) return { benchmark: given, settings, notes: [] };
  const { sizeMeasuredStores } = await import("./store-size.ts");
  const { args = [], note } = sizeMeasuredStores(given.args, settings.wanted) ?? {};
  return {
    benchmark: { args: [...given.args, ...args] },
    settings: { ...settings, ...(args.length > 0 && { hasSmallStores: true as const }) },
    notes: note === undefined ? [] : [note],
  };
}

async function compareVersions(
  context: GateContext,
  given: Benchmark,
  flags: AbFlags,
  { maxRuns, extendsNoisyMetrics, env, evaluationSettings }: ReturnType<typeof parseAbTestFlags>,
): Promise<Exit> {
  const baseVersion = findBaseVersion({
    given: flags.base ?? "",
    head: flags.head,
    env: process.env,
  });
  if (baseVersion === undefined) return reportFirstCommit(context, flags);
  const { benchmark, settings, notes: sizeNotes } = await sizeBenchmark(given, evaluationSettings);
  const printedNotes = [`base is ${baseVersion.version}, ${baseVersion.reason}`, ...sizeNotes];
  for (const note of printedNotes) context.warn(note);
  await provideDrivers(context, benchmark, env);
  using display = new InterruptibleDisplay(context, { mayEndEarly: true });
  const versions = { base: baseVersion.version, head: flags.head };
  using resources = new DisposableStack();
  const host = { resources, clock: context.clock, warn: display.warn, signal: display.signal };
  const setup = { ...flags, ...host, versions, env, maxRuns, evaluation: settings };
  const {
    notes,
    profiled,
    isPaired = flags.together,
    ...abTest
  } = await prepareAbTest(benchmark, setup);
  const found = await runAbTest({
    ...settings,
    ...abTest,
    rules: { ...settings.rules, ...(isPaired && { isPaired }) },
    maxRuns,
    extendsNoisyMetrics,
    ...showProgress(abTest, display, maxRuns),
  });
  display.clear();
  if (found === undefined) {
    context.warn("interrupted: no verdict");
    reportNoVerdict(flags, "failure", "the gate was interrupted");
    return Exit.interrupted;
  }
  const advice = adviseOnNoise(found, adviseRuns) ?? [];
  const evaluation = {
    ...found,
    notes: printedNotes.concat(notes, found.notes, advice),
    printedNotes,
  };
  // A profile does not explain a wrong result.
  const isSlower = found.metrics.some(
    (each) => each.verdict === "regressed" && !each.head.wrongWork,
  );
  const isExplained = flags.explain ?? (isSlower && !flags.bisect);
  const explainer =
    isExplained && "args" in benchmark ? await findHook("regressionExplainer") : undefined;
  const options = { versions: profiled, display, signal: display.signal };
  const explain = () => explainer?.explainEvaluation(found, options);
  // The verdict precedes the slow explanation, unless both belong to one JSON document.
  const included = flags.json && (await explain());
  const extras = { base: baseVersion, ...(included && { explanation: included }) };
  const exit = reportGateEvaluation(context, evaluation, flags, extras);
  const explanation = included ?? (await explain());
  if (explanation !== undefined) explainer?.printExplanation(context, explanation, flags);
  if (!flags.bisect) return exit;
  const outcome = evaluateCommit(evaluation);
  context.warn(`bisect: this commit is ${outcome.reason}`);
  return outcome.exit;
}

function reportFirstCommit(context: GateContext, flags: AbFlags): Exit {
  const message = "nothing to compare with: this commit has no parent";
  context.warn(message);
  reportNoVerdict(flags, "skipped", message);
  writeGithubVerdict("new");
  return Exit.ok;
}

function adviseRuns(runs: number): string {
  if (runs <= RUNS_MAX) return `--runs ${runs} would probably decide`;
  return "more runs would hardly decide, so use longer runs or a quieter machine";
}

function parseAbTestFlags(context: GateContext, flags: AbFlags) {
  const maxRuns = parseCount("--runs", flags.runs ?? `${DEFAULT_RUNS}`, { min: 6, max: RUNS_MAX });
  const mayExceedRuns = flags.runs === undefined || "command" in flags;
  const extendsNoisyMetrics = parseFailOn(flags) !== "regressed" && mayExceedRuns;
  const env = {
    base: parseEnv("--base-env", flags.baseEnv),
    head: parseEnv("--head-env", flags.headEnv),
  };
  return {
    maxRuns,
    extendsNoisyMetrics,
    env,
    evaluationSettings: parseEvaluationOptions(context, flags),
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

function showProgress(
  { measure, fallback }: Pick<AbTestOptions, "measure" | "fallback">,
  display: ProgressDisplay,
  maxRuns: number,
): Partial<AbTestOptions> {
  return {
    measure: withProgress(measure, display, maxRuns),
    ...(fallback && {
      fallback: { ...fallback, measure: withProgress(fallback.measure, display, maxRuns) },
    }),
    onFallback: (reason) => display.warn(`the versions now alternate run by run: ${reason}`),
    onAnalysis: (interim) => display.warn(formatInterimResult(interim)),
  };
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
    if (pair !== undefined) display.showStep(describe(step.runs), step.runs / limit);
    return pair;
  };
}

/** Shows the estimate of the most important metric. Verdicts are left to the final table. */
function formatInterimResult({ round, runs, evaluation }: InterimAnalysis): string {
  const metric = sortByImportance(evaluation).find(({ ratio }) => ratio !== undefined);
  const estimate = metric ? `${metric.name} ${formatEstimate(metric)}` : "no estimate";
  return `${round === 1 ? "" : "second round, "}after ${runs} runs per version: ${estimate}`;
}
