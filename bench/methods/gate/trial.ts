// An A/B trial measures two versions alternately until the result is clear, and confirms every
// difference in a second round. "Base" is the reference version, and "head" is the version under
// test.
//
// Steps of a round:
//  1. Run base, head, head, base, so that gradual drift of the machine affects both equally.
//     Alternatively, run both concurrently on one core, so that even sub-second variation affects
//     both equally.
//  2. Evaluate the runs in four interim analyses, the last at the maximum number of runs. Each
//     analysis can raise a false alarm, so each gets a fraction of the allowed error. The total
//     error then stays within the limit even though the analyses are dependent (Bonferroni), and
//     the round may stop at any of them.
//  3. An analysis ends the round if a metric has regressed, or if every metric has either improved
//     or rules out a slowdown of twice `minChange`.
//
// Steps of a trial:
//  1. Run a round over all metrics. If there is no difference, that is the result.
//  2. Run a second round, with new runs, for the metrics that differ. Only differences in the same
//     direction are confirmed. The values of the first round are not reused, because they were used
//     to select the metrics.
//
// A false alarm requires an error in both rounds, so each round may use the square root of the
// allowed error.
//
// A suite of another tool may have hundreds of benchmarks, which can be run separately. There each
// metric is decided on its own (`decidesEach`), and a round goes on, with only the benchmarks that
// are still undecided, until there are none. A metric may be found unchanged after any pair,
// because that cannot raise a false alarm. Decided metrics still count in the correction for the
// number of metrics.
//
// A single benchmark costs little to run, so those that still appear slower at the maximum number
// of runs get two more analyses. These double the error of a round. Only one side of the two-sided
// tests is an alarm, so the false alarms still stay within the allowed error.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import {
  computeRegression,
  type GateRules,
  getMinChange,
  type MetricVerdict,
  rulesOutSlowdown,
} from "./comparison.ts";
import {
  combineVerdicts,
  evaluateRunSets,
  type GateEvaluation,
  type GateEvaluationOptions,
} from "./evaluation.ts";
import { GateError } from "./gate-error.ts";
import { getMetric, mergeRuns, type RunSet } from "./run-set.ts";
import { type MeasuredRunOptions, measureRun } from "./versions.ts";

/**
 * The interim analyses: when each happens, as a fraction of the maximum runs, and its fraction of
 * the allowed error. The last one gets the largest fraction.
 */
const INTERIM_ANALYSES = [
  { runs: 0.4, error: 0.1 },
  { runs: 0.6, error: 0.15 },
  { runs: 0.8, error: 0.25 },
  { runs: 1, error: 0.5 },
];
/** The further analyses for the metrics of another tool that appear worse. */
const EXTRA_ANALYSES = [
  { runs: 2, error: 0.5 },
  { runs: 3, error: 0.5 },
];
/** How many times the maximum number of runs a metric that appears worse may get. */
export const EXTRA_RUNS_FACTOR = EXTRA_ANALYSES.at(-1)!.runs;
/** The fewest pairs that give an interval at the confidence of the first analysis, by default. */
export const DECISIVE_RUNS_MIN = 5;

export type Side = "base" | "head";

/**
 * Measures one run of each side; undefined when interrupted.
 *
 * @param undecided the benchmarks that need more runs, if the others may be omitted
 */
export type MeasurePair = (
  sides: readonly [Side, Side],
  round: InterimAnalysis["round"],
  undecided?: ReadonlySet<string>,
) => Promise<Readonly<Record<Side, RunSet>> | undefined>;

interface TrialOptions extends GateEvaluationOptions {
  /** Maximum number of runs per side and round, at least 6. */
  readonly maxRuns: number;
  readonly measure: MeasurePair;
  /** Whether each metric is decided on its own, so that decided benchmarks need not run again. */
  readonly decidesEach?: true;
  readonly onAnalysis?: (analysis: InterimAnalysis) => void;
}

export interface InterimAnalysis {
  /** The round number. Round 2 confirms the differences that round 1 found. */
  readonly round: 1 | 2;
  /** Number of runs per side. */
  readonly runs: number;
  readonly evaluation: GateEvaluation;
}

/** Returns a function that measures the two sides one after the other. */
export function createSequentialMeasurer(
  measure: (side: Side, undecided?: ReadonlySet<string>) => Promise<RunSet | undefined>,
): MeasurePair {
  return async ([first, second], _, undecided) => {
    const firstRuns = await measure(first, undecided);
    const secondRuns = firstRuns && (await measure(second, undecided));
    if (firstRuns === undefined || secondRuns === undefined) return undefined;
    return first === "base"
      ? { base: firstRuns, head: secondRuns }
      : { base: secondRuns, head: firstRuns };
  };
}

/**
 * Flags that end a run by time: the number of operations is too high to be reached. They use the
 * flag names of earlier releases, because base may be such a release.
 */
const TIME_LIMIT_ARGS = ["--operations", "100000000", "--warmup", "1000", "--max-time", "1"];

/**
 * Returns a function that runs both versions concurrently on one core. The kernel switches between
 * them every few milliseconds, so that other load on the machine slows both alike.
 *
 * On a shared machine the rate of single runs varied by a factor of three within minutes, but the
 * ratio of two concurrent ones by only 4 %. Runs must end by time and not by the number of
 * operations: the slower one would otherwise finish alone on the core, and look faster than it is.
 *
 * @param core defaults to the last core that this process may use
 * @throws GateError GATE_RUN where processes cannot be bound to a core
 */
export function createConcurrentMeasurer(
  sides: Readonly<Record<Side, MeasuredRunOptions>>,
  core = findLastCore(),
): MeasurePair {
  if (spawnSync("taskset", ["--version"]).error !== undefined || core === undefined) {
    const advice = "remove --together, or install util-linux (Linux only)";
    throw new GateError(
      "GATE_RUN",
      `cannot pin both versions to one core, because taskset is not available; ${advice}`,
    );
  }
  const measure = (side: Side) => {
    const { args, ...options } = sides[side];
    return measureRun({ ...options, args: addTimeLimit(args), core });
  };
  return async () => {
    const [base, head] = await Promise.all([measure("base"), measure("head")]);
    return base && head && { base, head };
  };
}

/** Adds a time limit unless the user set the length of `engines` runs. */
export function addTimeLimit(args: readonly string[]): readonly string[] {
  const hasLengthFlag = args.some((arg) =>
    /^--(?:operations|warmup|time|max-time)(?:=|$)/.test(arg),
  );
  return args[0] !== "engines" || hasLengthFlag ? args : [...args, ...TIME_LIMIT_ARGS];
}

function findLastCore(): number | undefined {
  try {
    const status = fs.readFileSync("/proc/self/status", "utf8");
    const core = /^Cpus_allowed_list:.*?(\d+)$/m.exec(status)?.[1];
    return core === undefined ? undefined : Number(core);
  } catch {
    return undefined;
  }
}

/** Returns the combined evaluation of both rounds, or undefined if interrupted. */
export async function runTrial(options: TrialOptions): Promise<GateEvaluation | undefined> {
  const runs: Runs = { base: [], head: [] };
  const first = await runRound(options, runs, undefined);
  const differing = first?.metrics.filter(needsConfirmation) ?? [];
  if (first === undefined || differing.length === 0) return first;
  // The second round may omit benchmarks, which must not appear to be missing.
  const listMetrics = (side: Side) => (options.decidesEach ? [removeRuns(runs[side][0]!)] : []);
  const newRuns = { base: listMetrics("base"), head: listMetrics("head") };
  const second = await runRound(options, newRuns, differing);
  if (second === undefined) return undefined;
  const retests = new Map(second.metrics.map((metric) => [metric.name, metric]));
  const metrics = first.metrics.map((metric) => {
    const retest = retests.get(metric.name);
    return retest === undefined ? metric : mergeRounds(metric, retest);
  });
  const confirmationNotes = metrics.some(needsConfirmation)
    ? ["differences were confirmed in a second round"]
    : [];
  const notes = [...new Set([...first.notes, ...second.notes, ...confirmationNotes])];
  const hasLostRuns = first.hasLostRuns ?? second.hasLostRuns ?? false;
  const verdict = combineVerdicts(metrics, hasLostRuns);
  return { ...second, metrics, notes, verdict, head: first.head };
}

type Runs = Readonly<Record<Side, RunSet[]>>;

function removeRuns(set: RunSet): RunSet {
  return { ...set, leftOut: [], metrics: set.metrics.map((runs) => ({ ...runs, values: [] })) };
}

/**
 * @param runs receives the runs of the round
 * @param toConfirm the metrics of the second round; undefined in the first
 */
async function runRound(
  options: TrialOptions,
  runs: Runs,
  toConfirm: readonly MetricVerdict[] | undefined,
): Promise<GateEvaluation | undefined> {
  const { maxRuns, measure, onAnalysis, decidesEach, ...evaluationOptions } = options;
  const round = toConfirm === undefined ? 1 : 2;
  const only = toConfirm && new Set(toConfirm.map(({ name }) => name));
  const roundAlpha = Math.sqrt(options.rules.alpha);
  const analyses = [...INTERIM_ANALYSES, ...(decidesEach ? EXTRA_ANALYSES : [])];
  const decided = new Map<string, MetricVerdict>();
  let undecided = decidesEach && toConfirm && listBenchmarks(toConfirm);
  for (let count = 1; ; count++) {
    const order = count % 2 === 1 ? (["base", "head"] as const) : (["head", "base"] as const);
    const pair = await measure(order, round, undecided);
    if (pair === undefined) return undefined;
    runs.base.push(pair.base);
    runs.head.push(pair.head);
    // The first pair is evaluated too, so that incomparable versions are reported at once.
    const analysis = analyses.find((candidate) => Math.ceil(candidate.runs * maxRuns) === count);
    const canDecide = decidesEach ? count >= DECISIVE_RUNS_MIN : analysis !== undefined;
    if (count > 1 && !canDecide) continue;
    const sides = [mergeRuns(runs.base), mergeRuns(runs.head)] as const;
    const rules = { ...options.rules, alpha: roundAlpha * (analysis ?? analyses[0]!).error };
    const latest = evaluateRunSets(...sides, {
      ...evaluationOptions,
      rules,
      ...(only && { only }),
    });
    if (!canDecide) continue;
    const decideMetric = (metric: MetricVerdict) => {
      const decision = decide(metric, rules, analysis !== undefined);
      if (analysis === undefined || count < maxRuns) return decision;
      return analysis !== analyses.at(-1) && isSuspect(metric, rules)
        ? undefined
        : (decision ?? metric);
    };
    const evaluation = decidesEach ? keepDecisions(latest, decided, decideMetric) : latest;
    if (analysis !== undefined) onAnalysis?.({ round, runs: count, evaluation });
    if (decidesEach) {
      undecided = listBenchmarks(evaluation.metrics.filter(({ name }) => !decided.has(name)));
      if (undecided.size === 0) return evaluation;
    } else if (count >= maxRuns) return evaluation;
    else if (canStopEarly(evaluation))
      return { ...evaluation, metrics: evaluation.metrics.map(markStoppedEarly) };
  }
}

/** Whether a metric appears worse by a change that matters, although this is not proven. */
function isSuspect(metric: MetricVerdict, rules: GateRules): boolean {
  const { verdict, ratio, isLimitOnly, isByValue } = metric;
  if (verdict === "regressed" || ratio === undefined || isLimitOnly || isByValue) return false;
  // Without a direction both sides of the test are an alarm, which leaves no error to spend.
  if (getMetric(metric.head).better === undefined) return false;
  return computeRegression(metric, ratio) >= getMinChange(metric, rules);
}

function listBenchmarks(metrics: readonly MetricVerdict[]): Set<string> {
  return new Set(metrics.map(({ head }) => head.of));
}

/**
 * Adds the metrics that are now decided to `decided`, and returns the evaluation with all earlier
 * decisions in place. Testing a decided metric again would spend the allowed error twice.
 */
function keepDecisions(
  evaluation: GateEvaluation,
  decided: Map<string, MetricVerdict>,
  decideMetric: (metric: MetricVerdict) => MetricVerdict | undefined,
): GateEvaluation {
  const metrics = evaluation.metrics.map((metric) => {
    const decision = decided.get(metric.name) ?? decideMetric(metric);
    if (decision !== undefined) decided.set(metric.name, decision);
    return decision ?? metric;
  });
  const verdict = combineVerdicts(metrics, evaluation.hasLostRuns ?? false);
  return { ...evaluation, metrics, verdict };
}

/** Returns undefined if the metric needs more runs. */
function decide(
  metric: MetricVerdict,
  rules: GateRules,
  isAnalysis: boolean,
): MetricVerdict | undefined {
  const { verdict, ratio, runsNeeded } = metric;
  if (metric.isByValue) return metric;
  if (verdict === "regressed" || verdict === "improved") return isAnalysis ? metric : undefined;
  if (metric.isLimitOnly || metric.isNew) return metric;
  // Among many metrics, a few runs cannot prove a change, but their interval can rule one out.
  if (verdict === "insufficient" && runsNeeded === undefined) return undefined;
  const isSmall =
    ratio === undefined || Math.max(ratio, 1 / ratio) < 1 + getMinChange(metric, rules);
  if (!isSmall || !rulesOutSlowdown(metric, rules)) return undefined;
  const { reason: _, runsNeeded: __, ...rest } = metric;
  return verdict === "unchanged" ? metric : { ...rest, verdict: "unchanged" };
}

function needsConfirmation({ verdict, violation, head }: MetricVerdict): boolean {
  // A count over its limit, such as a lost write, is not noise, even if the second round has none.
  if (violation !== undefined && getMetric(head).count !== undefined) return false;
  return verdict === "regressed" || verdict === "improved";
}

function canStopEarly({ metrics, rules }: GateEvaluation): boolean {
  if (metrics.some(({ verdict }) => verdict === "regressed")) return true;
  return metrics.every((metric) => {
    if (metric.verdict === "improved" || metric.isLimitOnly || metric.isNew) return true;
    // More runs may still reveal a change, however narrow the interval of a few pairs is.
    if (metric.verdict === "insufficient") return false;
    return rulesOutSlowdown(metric, rules);
  });
}

/**
 * Changes the reason of an inconclusive metric to explain that the round stopped early. A metric
 * that is missing from some runs (`gap`) keeps its reason.
 */
function markStoppedEarly(metric: MetricVerdict): MetricVerdict {
  if (metric.verdict !== "insufficient" || metric.gap !== undefined) return metric;
  const { runsNeeded: _, ...rest } = metric;
  return { ...rest, reason: "stopped early: another metric regressed" };
}

function mergeRounds(first: MetricVerdict, second: MetricVerdict): MetricVerdict {
  if (second.verdict === first.verdict || second.verdict === "insufficient") return second;
  const conclusion = "so attributed to chance";
  const reason = `${first.verdict} in the first round but not in the second, ${conclusion}`;
  return { ...second, verdict: "unchanged", reason };
}
