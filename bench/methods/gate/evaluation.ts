// Evaluates two sets of runs for the regression gate: selects the metrics, compares them, and lists
// caveats. "Base" is the reference version, and "head" is the version under test.
//
// A metric's `of` names its store and benchmark, and its `gap` describes runs in which it is
// missing. `isAdded` marks the "settled" rate (throughput including pending compactions), which is
// added for benchmarks that write. A set's `leftOut` describes its unusable runs.

import { isDeepStrictEqual } from "node:util";
import { computeSpread } from "../../../reports/analysis/groups.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics.ts";
import type { FailedOperations } from "../../../reports/model/baseline.ts";
import type { GateVerdict } from "../../../reports/model/gate.ts";
import { GateError } from "./gate-error.ts";
import {
  adjustHolm,
  computeLowestP,
  computeLowestPairedP,
  computePairedShift,
  computeUnpairedShift,
  mannWhitney,
  type Shift,
  signedRank,
} from "./rank-tests.ts";
import {
  describeWorkDifference,
  explainInvalidMetric,
  FOUND_READS,
  formatGateValue,
  getMetric,
  isWorse,
  type Limit,
  type MetricRequest,
  type MetricRuns,
  parseMetricRequest,
  type RunSet,
  summarizeRuns,
} from "./run-set.ts";
import { findPair, type MetricPair, selectGateMetrics } from "./selection.ts";

export interface GateRules {
  /** Probability of a false alarm over all metrics together. */
  readonly alpha: number;
  /** The smallest change that matters: 0.05 means 5 % more time for the same work. */
  readonly minChange: number;
  /**
   * Whether the runs are paired, each base run having been measured at the same time as a head run.
   */
  readonly isPaired?: true;
}

export const DEFAULT_RULES: GateRules = { alpha: 0.01, minChange: 0.05 };

export interface GateEvaluation {
  readonly verdict: GateVerdict;
  readonly metrics: readonly MetricVerdict[];
  /** Differences between the sets other than the code, one per line. */
  readonly differences: readonly string[];
  /** Notes on the runs and metrics that were excluded from the verdict, one per line. */
  readonly notes: readonly string[];
  readonly rules: GateRules;
  /** Whether head has more unusable runs than base, in which case it cannot pass. */
  readonly hasLostRuns?: true;
}

export interface GateEvaluationOptions {
  readonly rules: GateRules;
  /**
   * The requested metrics. If undefined, the experiment's `gate` metrics are used, or else the
   * defaults in selection.ts.
   */
  readonly wanted: readonly MetricRequest[] | undefined;
  /** Whether differences in machine and settings are only reported, instead of causing an error. */
  readonly allowDifferent: boolean;
  /**
   * Whether stores and benchmarks that exist only in head are accepted as new. Otherwise they are
   * excluded.
   */
  readonly allowNew?: true;
  /** Restricts the selected metrics to these names; the default is all. */
  readonly only?: ReadonlySet<string>;
}

/**
 * Returns the gate's complete evaluation: verdict, metrics and caveats.
 *
 * @throws GateError if the sets have nothing in common, or were measured under different conditions
 */
export function evaluateRunSets(
  base: RunSet,
  head: RunSet,
  options: GateEvaluationOptions,
): GateEvaluation {
  const { only, wanted = getRequestedMetrics(head) } = options;
  const { pairs: chosen, notes: omissions } = selectGateMetrics(
    base,
    head,
    wanted,
    options.allowNew,
  );
  const pairs = only === undefined ? chosen : chosen.filter(({ name }) => only.has(name));
  if (chosen.length === 0) throw new GateError("GATE_INCOMPARABLE", describeNoOverlap(base, head));
  const setDifferences = listDifferences(base, head, pairs);
  if (setDifferences.length > 0 && !options.allowDifferent) {
    const advice =
      "measure both the same way on one machine (as `gate ab` does), or use --allow-different";
    throw new GateError(
      "GATE_INCOMPARABLE",
      "the base and head versions were measured under different conditions: " +
        `${setDifferences.join("; ")}; ${advice}`,
    );
  }
  const { rules } = options;
  const metrics = compareMetrics(pairs, rules).map((metric) =>
    correctForWorkDone(metric, [base, head], rules),
  );
  const hasLostRuns = head.leftOut.length > base.leftOut.length;
  const notes = [
    ...(hasLostRuns
      ? ["the head version has more unusable runs than base, so it cannot pass"]
      : []),
    ...describeExcludedRuns("base", base),
    ...describeExcludedRuns("head", head),
    ...omissions,
  ];
  return {
    verdict: combineVerdicts(metrics, hasLostRuns),
    metrics,
    differences: setDifferences,
    notes,
    rules,
    ...(hasLostRuns && { hasLostRuns }),
  };
}

/**
 * Corrects the verdict on a metric if head did different work than base, or deferred work by
 * postponing compactions.
 */
function correctForWorkDone(
  metric: MetricVerdict,
  sets: readonly [base: RunSet, head: RunSet],
  rules: GateRules,
): MetricVerdict {
  const { kind } = getMetric(metric.head);
  if (kind === "outcome" || metric.violation !== undefined) return metric;
  const find = (name: string) => findPair(...sets, metric.head.of, name);
  const reads = find(FOUND_READS.name);
  const workDifference =
    reads && describeWorkDifference(summarizeRuns(reads.base), summarizeRuns(reads.head));
  if (workDifference !== undefined) {
    const { runsNeeded: _, isTooNoisy: __, ...rest } = metric;
    return { ...rest, verdict: "insufficient", reason: workDifference };
  }
  if (metric.verdict !== "improved" || kind === "cost") return metric;
  const [rate, settled] = [find(OPS_PER_SEC.name), find(SETTLED_OPS_PER_SEC.name)];
  if (rate === undefined || settled === undefined) return metric;
  const countUnsettledRuns = (side: "base" | "head") =>
    rate[side].values.length - settled[side].values.length;
  if (countUnsettledRuns("head") > countUnsettledRuns("base")) {
    const reason = "the head version leaves compactions unfinished";
    return { ...metric, verdict: "insufficient", reason };
  }
  // The plain and the settled rate share the noise of the same run, so a gap of half the minimum
  // change between them is already significant.
  const isPostponed = divideMedians(rate) / divideMedians(settled) > 1 + rules.minChange / 2;
  if (!isPostponed || compareMetrics([settled], rules)[0]!.verdict === "improved") return metric;
  return { ...metric, verdict: "unchanged", reason: POSTPONED_COMPACTIONS };
}

const POSTPONED_COMPACTIONS =
  "the head version postpones compactions, and settledOpsPerSec shows no significant improvement";

/** Returns the ratio of head's median to base's, or NaN if either has no runs. */
function divideMedians({ base, head }: MetricPair): number {
  return (summarizeRuns(head) ?? Number.NaN) / (summarizeRuns(base) ?? Number.NaN);
}

/** Up to this many excluded runs are listed individually. */
const MAX_LISTED_EXCLUSIONS = 5;

function describeExcludedRuns(side: string, { leftOut }: RunSet): string[] {
  const more =
    leftOut.length > MAX_LISTED_EXCLUSIONS
      ? [`${leftOut.length} runs excluded from ${side} in total`]
      : [];
  return [
    ...leftOut.slice(0, MAX_LISTED_EXCLUSIONS).map((why) => `excluded from ${side}: ${why}`),
    ...more,
  ];
}

/** Returns the metrics listed in the `gate` field of the result's experiment. */
function getRequestedMetrics({ gate }: RunSet): readonly MetricRequest[] | undefined {
  return gate?.map((text) => {
    const wanted = parseMetricRequest(text);
    if (wanted !== undefined) return wanted;
    const problem = `invalid \`gate\` field in the experiment: ${explainInvalidMetric(text)}`;
    throw new GateError("GATE_METRIC", `${problem}, or select other metrics with --metrics`);
  });
}

/**
 * Returns the metrics that determine the overall verdict. Default metrics that are too noisy to
 * evaluate, as p99 often is, are excluded so that they do not block a verdict on the first metric
 * of the same store and benchmark.
 */
function selectDecisiveMetrics(metrics: readonly MetricVerdict[]): readonly MetricVerdict[] {
  const first = new Map([...metrics].reverse().map((metric) => [metric.base.of, metric]));
  // If head postpones compactions, only the settled rate, which includes them, can show that it has
  // not regressed.
  const postponing = metrics.flatMap(({ reason, base }) =>
    reason === POSTPONED_COMPACTIONS ? [base.of] : [],
  );
  return metrics.filter((metric) => {
    if (metric.isAdded && postponing.includes(metric.base.of)) return true;
    return (
      metric.isTooNoisy === undefined || metric.isRequested || first.get(metric.base.of) === metric
    );
  });
}

function describeNoOverlap(base: RunSet, head: RunSet): string {
  const empty = [base, head].find(({ metrics }) => metrics.length === 0);
  if (empty !== undefined) return `"${empty.title}" has no usable runs; measure it again`;
  const listNames = ({ metrics }: RunSet) => [...new Set(metrics.map(({ of }) => of))].join(", ");
  return (
    "the two versions have no measurements in common: base has " +
    `${listNames(base)}; head has ${listNames(head)}`
  );
}

/** All differences between two sets other than the code, one per line. */
function listDifferences(base: RunSet, head: RunSet, pairs: readonly MetricPair[]): string[] {
  const machine = listChangedValues(base.machine, head.machine);
  const configuration = listChangedValues(base.configuration, head.configuration);
  const conditions = pairs.flatMap(({ base, head }) => [
    ...listChangedConditions(base, head),
    ...listChangedFailureCounting(base, head),
  ]);
  return [...new Set([...machine, ...configuration, ...conditions])];
}

function listChangedValues(
  base: Readonly<Record<string, string>>,
  head: Readonly<Record<string, string>>,
): string[] {
  const names = [...new Set([...Object.keys(base), ...Object.keys(head)])];
  return names
    .filter((name) => !isSame(base[name], head[name]))
    .map((name) => `${name}: ${base[name] ?? "none"} in base, ${head[name] ?? "none"} in head`);
}

/** Compares two values. Settings are JSON, so the order of their keys is ignored. */
function isSame(base: string | undefined, head: string | undefined): boolean {
  if (base === head) return true;
  if (!base?.startsWith("{") || !head?.startsWith("{")) return false;
  try {
    return isDeepStrictEqual(JSON.parse(base), JSON.parse(head));
  } catch {
    return false;
  }
}

function listChangedConditions(base: MetricRuns, head: MetricRuns): string[] {
  const before = base.conditions.filter((text) => !head.conditions.includes(text));
  const after = head.conditions.filter((text) => !base.conditions.includes(text));
  if (before.length + after.length === 0) return [];
  const formatList = (texts: readonly string[]) => (texts.length === 0 ? "none" : texts.join(", "));
  return [`${base.of}: ${formatList(before)} in base, ${formatList(after)} in head`];
}

/** For each way of counting failed operations, the ways that it can be compared with. */
const COMPARABLE_FAILURE_COUNTING: Readonly<Record<FailedOperations, readonly FailedOperations[]>> =
  {
    none: ["none", "left out", "unknown"],
    "left out": ["none", "left out"],
    unknown: ["none", "unknown", "counted"],
    counted: ["unknown", "counted"],
  };
const FAILURE_COUNTING_TEXTS: Readonly<Record<FailedOperations, string>> = {
  none: "no operation failed",
  "left out": "failed operations are excluded from throughput",
  unknown: "failed operations may be included in throughput",
  counted: "failed operations are included in throughput",
};

function listChangedFailureCounting(base: MetricRuns, head: MetricRuns): string[] {
  const { failed: before = "none" } = base;
  const { failed: after = "none" } = head;
  if (COMPARABLE_FAILURE_COUNTING[before].includes(after)) return [];
  return [
    `${base.of}: ${FAILURE_COUNTING_TEXTS[before]} in base, ` +
      `${FAILURE_COUNTING_TEXTS[after]} in head`,
  ];
}

/** A change is likely if it is significant at this level. See condition 5 at `compareMetrics`. */
const LIKELY_ALPHA = 0.05;
/**
 * For a metric to be unchanged, a change by this factor in either direction must be ruled out. See
 * condition 6 at `compareMetrics`.
 */
const EXCLUDED_CHANGE_FACTOR = 2;

export interface MetricVerdict extends MetricPair {
  /** Medians over the runs; undefined without runs. */
  readonly medians: readonly [base: number | undefined, head: number | undefined];
  /** Head / base; undefined when a side has no runs or a value of 0. */
  readonly ratio: number | undefined;
  readonly interval: readonly [low: number, high: number] | undefined;
  /** The uncorrected two-sided p-value of this metric; 1 if it could not be tested. */
  readonly p: number;
  /** The p value corrected for the number of metrics. */
  readonly adjustedP: number;
  readonly verdict: GateVerdict;
  /** An explanation, if the numbers alone do not explain the verdict. */
  readonly reason?: string;
  /** For `insufficient`: approximate number of runs per side that would suffice. */
  readonly runsNeeded?: number;
  /** The strictest limit that head violates, and the violating value. */
  readonly violation?: { readonly limit: number; readonly value: number };
  /** For `insufficient`: whether the runs vary too much (condition 6 at `compareMetrics`). */
  readonly isTooNoisy?: true;
}

/**
 * Compares two sets of runs.
 *
 * The sample is the run, since operations within one run are not independent. A metric has
 * regressed or improved only if all of these hold; any one of them alone would cause false alarms:
 *  1. The rank-sum test finds a difference, corrected for the number of metrics; for pairs of runs,
 *     the signed-rank test.
 *  2. The confidence interval of the change excludes "no change".
 *  3. The change is large enough to matter.
 * A metric has also regressed when its median exceeds a given limit. Metrics that exist only in
 * head are new, and are compared only with their limit.
 *
 * Otherwise it is unchanged, unless the data is insufficient for that:
 *  4. There are so few runs that no difference could have been found, however large.
 *  5. A large change for the worse is likely, but not certain.
 *  6. The runs vary so much that twice or half the time is not ruled out.
 *
 * The metrics that the gate adds for benchmarks that write are corrected as a separate family, so
 * that they do not raise the number of runs that the others need. The tests are two-sided and only
 * one side is an alarm, so each of the two families of tests has a false alarm rate of about half
 * of `alpha`.
 *
 * @param pairs the metrics, which must be selected without looking at their values
 */
export function compareMetrics(pairs: readonly MetricPair[], rules: GateRules): MetricVerdict[] {
  const test = rules.isPaired ? PAIRED : UNPAIRED;
  /** A paired test needs a partner for every run. */
  const isComparable = ({ base, head, gap }: MetricPair) =>
    gap === undefined &&
    isTestable(base) &&
    isTestable(head) &&
    !(rules.isPaired && base.values.length !== head.values.length);
  const computeP = (pair: MetricPair) => {
    if (hasZeros(pair)) return UNPAIRED.p(pair.base.values, pair.head.values);
    return isComparable(pair) ? test.p(pair.base.values, pair.head.values) : 1;
  };
  const pValues = new Map(pairs.filter(isCompared).map((pair) => [pair, computeP(pair)]));
  return pairs.map((pair) => {
    const { base, head } = pair;
    const family = findFamily(pair, pairs);
    const adjusted = adjustHolm(family.map((member) => pValues.get(member)!));
    const statistics: MetricStatistics = {
      ...pair,
      medians: [computeSpread(base.values)?.median, computeSpread(head.values)?.median],
      ...(isComparable(pair) ? test.shift(base.values, head.values, rules.alpha) : NO_SHIFT),
      p: pValues.get(pair) ?? 1,
      adjustedP: adjusted[family.indexOf(pair)] ?? 1,
    };
    const outcome =
      checkLimits(statistics) ??
      compareWithZeros(statistics, rules) ??
      explainUntestable(statistics);
    return { ...statistics, ...(outcome ?? decideVerdict(statistics, rules, family.length)) };
  });
}

function isCompared({ isLimitOnly, isNew }: MetricPair): boolean {
  return !(isLimitOnly || isNew);
}

/** Returns the family of tests that a metric belongs to for the multiple-comparison correction. */
export function findFamily(pair: MetricPair, pairs: readonly MetricPair[]): MetricPair[] {
  return pairs.filter((other) => isCompared(other) && other.isAdded === pair.isAdded);
}

/** A test that compares two samples. */
interface RankTest {
  /** Returns the two-sided p-value. */
  p(base: readonly number[], head: readonly number[]): number;
  shift(base: readonly number[], head: readonly number[], error: number): Shift;
  /** The lowest p possible for samples of these sizes. */
  lowestP(base: number, head: number): number;
}

const UNPAIRED: RankTest = {
  p: (base, head) => mannWhitney(head, base).twoSided,
  shift: computeUnpairedShift,
  lowestP: computeLowestP,
};

const PAIRED: RankTest = {
  p: (base, head) => signedRank(computeRatios(base, head)),
  shift: (base, head, error) => computePairedShift(computeRatios(base, head), error),
  lowestP: computeLowestPairedP,
};

function computeRatios(base: readonly number[], head: readonly number[]): number[] {
  return head.map((value, pair) => value / base[pair]!);
}

const NO_SHIFT = { ratio: undefined, interval: undefined };

/**
 * Returns the worst verdict of all metrics. `insufficient` ranks as worse than any passing verdict.
 */
export function combineVerdicts(
  metrics: readonly MetricVerdict[],
  hasLostRuns: boolean,
): GateVerdict {
  const verdicts = selectDecisiveMetrics(metrics).map(({ verdict }) => verdict);
  // A version that fails in more runs must not look faster because only its good runs count.
  if (hasLostRuns) verdicts.push("insufficient");
  const order = ["regressed", "insufficient", "improved", "unchanged", "new"] as const;
  return order.find((verdict) => verdicts.includes(verdict)) ?? "unchanged";
}

/**
 * Returns the minimum number of runs per side with which the test can reach the significance level
 * `error`.
 */
export function computeMinRuns(error: number, test: Pick<RankTest, "lowestP"> = UNPAIRED): number {
  let runs = 1;
  while (test.lowestP(runs, runs) > error) runs++;
  return runs;
}

/** Returns the relative regression: 0.25 means 25 % worse, and a negative value means better. */
export function computeRegression({ base }: Pick<MetricPair, "base">, ratio: number): number {
  const { better } = getMetric(base);
  if (better === undefined) return Math.max(ratio, 1 / ratio) - 1;
  return (better === "lower" ? ratio : 1 / ratio) - 1;
}

type MetricStatistics = Omit<MetricVerdict, "verdict">;
type MetricOutcome = Pick<
  MetricVerdict,
  "verdict" | "reason" | "runsNeeded" | "isTooNoisy" | "violation"
>;

/** Checks head against the metric's limits. Returns undefined if they do not decide the verdict. */
function checkLimits({
  head,
  limits = [],
  isLimitOnly,
  gap,
}: MetricStatistics): MetricOutcome | undefined {
  const value = summarizeRuns(head);
  if (limits.length === 0 || value === undefined) return undefined;
  const statistic = getMetric(head).count === undefined ? "the median" : "the worst run";
  const describe = (limit: Limit) => `the limit of ${formatGateValue(head.unit, limit.value)}`;
  const violated = limits.find((limit) => {
    return limit.side === "below" ? value > limit.value : value < limit.value;
  });
  if (violated !== undefined) {
    const violation = { limit: violated.value, value };
    return {
      verdict: "regressed",
      reason: `${statistic} violates ${describe(violated)}`,
      violation,
    };
  }
  if (!isLimitOnly) return undefined;
  if (gap !== undefined) return { verdict: "insufficient", reason: gap };
  return { verdict: "unchanged", reason: `${statistic} is within ${describe(limits[0]!)}` };
}

/** Whether there are runs and all values are positive. A ratio is undefined for a value of 0. */
function isTestable({ values }: MetricRuns): boolean {
  return values.length > 0 && values.every((value) => value > 0);
}

/** Whether the metric has valid zeros, such as 0 errors. A rate or latency of 0 is not valid. */
function hasZeros({ base, head, gap }: MetricPair): boolean {
  if (gap !== undefined || base.values.length === 0 || head.values.length === 0) return false;
  const { kind } = getMetric(base);
  return kind !== "rate" && kind !== "latency" && !(isTestable(base) && isTestable(head));
}

/**
 * Compares a metric that has zero values, using only the rank test and the means, because no ratio
 * or interval exists. Returns undefined if there are no zeros.
 */
function compareWithZeros(
  statistics: MetricStatistics,
  rules: GateRules,
): MetricOutcome | undefined {
  if (!hasZeros(statistics)) return undefined;
  const { base, head, adjustedP } = statistics;
  const metric = getMetric(base);
  const [before, after] = [computeMean(base), computeMean(head)];
  const smaller = Math.min(Math.abs(before), Math.abs(after));
  const isLarge = Math.abs(after - before) > smaller * getMinChange(statistics, rules);
  const { less, greater } = mannWhitney(head.values, base.values);
  if (isLarge && adjustedP <= rules.alpha && after > before === greater < less) {
    return { verdict: isWorse(metric, before, after) ? "regressed" : "improved" };
  }
  const isZero = ({ values }: MetricRuns) => values.every((value) => value === 0);
  if (isZero(head) && (isZero(base) || metric.better === "lower")) {
    return { verdict: "unchanged", reason: "the value is 0 in every run of the head version" };
  }
  const reason =
    "the value is 0 in some runs, so a change cannot be ruled out; " +
    "add runs, or set a limit for this metric";
  return { verdict: "insufficient", reason };
}

function computeMean({ values }: MetricRuns): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function getMinChange({ minChange, usesGeneralMinChange }: MetricPair, rules: GateRules): number {
  const own = minChange ?? rules.minChange;
  return usesGeneralMinChange ? Math.min(own, rules.minChange) : own;
}

function explainUntestable({
  base,
  head,
  ratio,
  isNew,
  gap,
}: MetricStatistics): MetricOutcome | undefined {
  if (ratio !== undefined) return undefined;
  const verdict = "insufficient";
  if (gap !== undefined) return { verdict, reason: gap };
  const isMeasured = isTestable(head) || hasZeros({ name: head.name, base: head, head });
  if (isNew && isMeasured) {
    return { verdict: "new", reason: "new in the head version, so it has no base to compare with" };
  }
  if (isNew) return { verdict, reason: "new in the head version, but has no usable run" };
  if (base.values.length === 0) return { verdict, reason: "the base version has no usable run" };
  if (head.values.length === 0) return { verdict, reason: "the head version has no usable run" };
  if (!isTestable(base) || !isTestable(head)) {
    return { verdict, reason: "the value is 0 in some runs, which is not a valid time or rate" };
  }
  return { verdict, reason: "some pairs have only one usable run" };
}

/** @param metrics number of compared metrics */
function decideVerdict(
  statistics: MetricStatistics,
  rules: GateRules,
  metrics: number,
): MetricOutcome {
  const { base, head, ratio = 1, interval, adjustedP } = statistics;
  const minChange = getMinChange(statistics, rules);
  const { alpha } = rules;
  const test = rules.isPaired ? PAIRED : UNPAIRED;
  const runs = Math.min(base.values.length, head.values.length);
  const lowest = test.lowestP(base.values.length, head.values.length);
  if (interval === undefined || lowest > alpha / metrics) {
    const reason = `no difference, however large, can be detected with only ${formatRuns(runs)}`;
    return { verdict: "insufficient", reason, runsNeeded: computeMinRuns(alpha / metrics, test) };
  }
  const isLarge = Math.max(ratio, 1 / ratio) >= 1 + minChange;
  const isWorse = computeRegression(statistics, ratio) > 0;
  const excludesNoChange = interval[0] > 1 || interval[1] < 1;
  if (isLarge && adjustedP <= alpha && excludesNoChange) {
    return { verdict: isWorse ? "regressed" : "improved" };
  }
  if (isLarge && isWorse && adjustedP <= LIKELY_ALPHA) {
    const reason =
      `appears ${formatFraction(computeRegression(statistics, ratio))} worse, ` +
      "but this may be due to chance";
    // The width of an interval is inversely proportional to the square root of the number of runs.
    const width = Math.log(interval[1] / interval[0]) / 2;
    const runsNeeded = Math.max(runs + 1, Math.ceil(runs * (width / Math.log(ratio)) ** 2));
    return { verdict: "insufficient", reason, runsNeeded };
  }
  const largest = Math.max(1 / interval[0], interval[1]);
  if (largest < Math.max(EXCLUDED_CHANGE_FACTOR, 1 + minChange)) return { verdict: "unchanged" };
  return {
    verdict: "insufficient",
    reason: "the runs vary too much to detect even a twofold change; use longer runs",
    isTooNoisy: true,
  };
}

function formatRuns(runs: number): string {
  return runs === 1 ? "1 run" : `${runs} runs`;
}

function formatFraction(fraction: number): string {
  return `${(100 * fraction).toFixed(fraction < 0.1 ? 1 : 0)} %`;
}
