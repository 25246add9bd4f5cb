// Compares the runs of two versions, metric by metric. "Base" is the reference version, and "head"
// is the version under test.

import { computeSpread } from "../../../../reports/analysis/groups.ts";
import {
  ALLOCATIONS,
  isExternalCost,
} from "../../../../reports/analysis/metrics/external-metrics.ts";
import { DEFAULT_ERROR_RATE } from "../../../../reports/analysis/statistics/compare.ts";
import { mean } from "../../../../reports/analysis/statistics/noise.ts";
import { formatCountWithNoun } from "../../../../reports/format.ts";
import type { GateVerdict } from "../../../../reports/model/commands/gate.ts";
import { getMetric, isWorse, type MetricRuns } from "../run-set.ts";
import { describeExtremeRuns, type ExtremeRuns, findExtremeRuns } from "./extreme-runs.ts";
import { checkLimits } from "./limit-check.ts";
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
import type { MetricPair } from "./selection.ts";

export interface GateRules {
  /** Probability of a false alarm over all metrics together. */
  readonly alpha: number;
  /** The smallest change that matters: 0.05 means 5 % more time for the same work. */
  readonly minChange: number;
  /**
   * Whether the runs are paired, each base run having been measured at the same time as a head run.
   */
  readonly isPaired?: true;
  /** Whether a regression counts only if two independent rounds find it (ab-test.ts). */
  readonly hasTwoRounds?: true;
}

export const DEFAULT_RULES: GateRules = { alpha: 0.01, minChange: 0.05 };

/** A change is likely if it is significant at this level. See condition 5 at `compareMetrics`. */
export const LIKELY_ALPHA = 0.05;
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
  /** The error probability of the interval. In `gate ab` it depends on the deciding analysis. */
  readonly alpha: number;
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
  readonly violation?: { readonly limit: string; readonly value: number };
  /** Whether head meets all limits of the metric. */
  readonly isLimitMet?: true;
  /**
   * For `insufficient`: whether the runs vary too much (condition 6 at `compareMetrics`), or are
   * too few for a metric outside the main family.
   */
  readonly isTooNoisy?: true;
  /** Whether its round ended before the metric had all the runs that it may get. */
  readonly hasEndedEarly?: true;
  /** Whether the metric improved only because head postpones compactions. */
  readonly isPostponing?: true;
  /** Whether the metric is a count without noise, which needs no test. */
  readonly isByValue?: true;
  /** The runs of head that are far worse than all of base, unless the ranks show a regression. */
  readonly extremeRuns?: ExtremeRuns;
  /** For a metric that a second round has measured again: its estimate in the first. */
  readonly firstRound?: MetricVerdict;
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
 * A metric has also regressed when it violates a limit, and is insufficient while a limit is
 * undecided. Metrics that exist only in head are new, and are compared only with their limit.
 *
 * Otherwise it is unchanged, unless the data is insufficient for that:
 *  4. There are so few runs that no difference could have been found, however large.
 *  5. A large change for the worse is likely, but not certain.
 *  6. The runs vary so much that twice or half the time is not ruled out.
 *
 * These tests ignore a minority of runs. If several runs of head are extreme (extreme-runs.ts), the
 * metric has regressed when their number is significant. It is insufficient when that is likely,
 * or when base has no such runs.
 *
 * A count of another tool that is the same in every run, such as allocations, is compared by value.
 *
 * The default metrics are corrected in up to three families, so that p99 and the settled rates do
 * not raise the number of runs that the throughput needs. The tests are two-sided and only one side
 * is an alarm, so the main family raises false alarms at half of `alpha`, and the others share the
 * other half. With two rounds, a family's rate is squared to a quarter, and none has to share.
 *
 * @param pairs the metrics, which must be selected without looking at their values
 * @param allBase all metrics of base, including those that are not compared
 */
export function compareMetrics(
  pairs: readonly MetricPair[],
  rules: GateRules,
  allBase: readonly MetricRuns[] = pairs.map(({ base }) => base),
): MetricVerdict[] {
  const isComparable = ({ base, head, gap }: MetricPair) =>
    gap === undefined && isTestable(base) && isTestable(head);
  const families = groupFamilies(pairs, rules);
  const tested = new Map<MetricPair, Pick<MetricVerdict, "p" | "adjustedP">>();
  for (const { members, weight, correction } of families.values()) {
    const pValues = members.map((pair) => {
      const test = hasZeros(pair) ? UNPAIRED : chooseTest(pair, rules, correction);
      return hasZeros(pair) || isComparable(pair) ? test.p(pair.base.values, pair.head.values) : 1;
    });
    for (const [index, adjusted] of adjustHolm(pValues).entries()) {
      tested.set(members[index]!, {
        p: pValues[index]!,
        adjustedP: Math.min(1, adjusted / weight),
      });
    }
  }
  return pairs.map((pair) => {
    const { base, head } = pair;
    const test = chooseTest(pair, rules, 1);
    const statistics: MetricStatistics = {
      ...pair,
      medians: [computeSpread(base.values)?.median, computeSpread(head.values)?.median],
      ...(isComparable(pair) ? test.shift(base.values, head.values, rules.alpha) : NO_SHIFT),
      alpha: rules.alpha,
      ...(tested.get(pair) ?? { p: 1, adjustedP: 1 }),
    };
    const decide = ({ correction }: Family) =>
      checkExtremeRuns(
        statistics,
        decideVerdict(statistics, rules, correction),
        correction,
        allBase,
      );
    // An A/B test looks at a limit in every analysis, so each gets only its share of the error.
    const limit = checkLimits(pair, rules.hasTwoRounds ? rules.alpha : DEFAULT_ERROR_RATE);
    if (limit?.violation || (limit && pair.isLimitOnly)) return { ...statistics, ...limit };
    const outcome =
      compareByValue(statistics, rules) ??
      compareWithZeros(statistics, rules) ??
      explainUntestable(statistics) ??
      decide(families.get(pair.family)!);
    if (limit?.isLimitMet) return { ...statistics, ...outcome, isLimitMet: true };
    return { ...statistics, ...outcome, ...(outcome.verdict !== "regressed" && limit) };
  });
}

interface Family {
  readonly members: readonly MetricPair[];
  /** The family's fraction of `alpha`. */
  readonly weight: number;
  /** The factor by which the smallest p of the family is raised. */
  readonly correction: number;
}

export function groupFamilies(
  pairs: readonly MetricPair[],
  { alpha, hasTwoRounds }: GateRules,
): Map<MetricPair["family"], Family> {
  const groups = Map.groupBy(pairs.filter(isTested), ({ family }) => family);
  const isShared = !hasTwoRounds && groups.has("secondary") && groups.has("settled");
  const settled = isShared ? weighSettledRates(groups.get("settled")!, alpha) : 1;
  const weights = { settled, secondary: isShared ? 1 - settled : 1 };
  return new Map(
    [...groups].map(([name, members]) => {
      const weight = name === undefined ? 1 : weights[name];
      return [name, { members, weight, correction: members.length / weight }];
    }),
  );
}

/**
 * The settled rates get half of what they share with p99, or more if their runs are too few to show
 * anything with half. Baselines with so few runs were made when these rates had all of it.
 */
function weighSettledRates(members: readonly MetricPair[], alpha: number): number {
  const lowest = members.map(({ base, head }) =>
    UNPAIRED.lowestP(base.values.length, head.values.length),
  );
  // The margin keeps rounding from undoing the test.
  const needed = (1.001 * Math.min(...lowest) * members.length) / alpha;
  return needed < 1 ? Math.max(0.5, needed) : 0.5;
}

/**
 * The paired test needs a partner for every run, and more runs than the other before it can find
 * anything. The choice depends only on the number of runs, so it adds no error.
 */
function chooseTest({ base, head }: MetricPair, rules: GateRules, correction: number): RankTest {
  const runs = base.values.length;
  const hasPairs = rules.isPaired && runs === head.values.length;
  return hasPairs && PAIRED.lowestP(runs, runs) * correction <= rules.alpha ? PAIRED : UNPAIRED;
}

function isTested(pair: MetricPair): boolean {
  return !(pair.isLimitOnly || pair.isNew || hasNoNoise(pair));
}

/**
 * With fewer runs, a noisy count is too often constant by chance. One that takes two values equally
 * often is constant on both sides, and different, in under 1 % of comparisons with this many.
 */
const CONSTANT_RUNS_MIN = 4;

function hasNoNoise({ base, head, gap }: MetricPair): boolean {
  if (gap !== undefined || !isExternalCost(base.metricName)) return false;
  const isSteadyCount = base.metricName === ALLOCATIONS.name && !base.varies && !head.varies;
  const isExact = isSteadyCount || base.values[0] === head.values[0];
  return [base, head].every(({ values }) => {
    const isConstant = values.every((value) => value === values[0]);
    return isConstant && values.length >= (isExact ? 1 : CONSTANT_RUNS_MIN);
  });
}

/** Returns undefined unless the metric is a count without noise. */
function compareByValue(statistics: MetricStatistics, rules: GateRules): MetricOutcome | undefined {
  if (!hasNoNoise(statistics)) return undefined;
  const { base, head, ratio } = statistics;
  const before = base.values[0]!;
  const after = head.values[0]!;
  const interval = ratio === undefined ? undefined : ([ratio, ratio] as const);
  const exact = { isByValue: true, interval } as const;
  const smaller = Math.min(Math.abs(before), Math.abs(after));
  const isSmall = Math.abs(after - before) < smaller * getMinChange(statistics, rules);
  if (before === after || isSmall) return { ...exact, verdict: "unchanged" };
  return { ...exact, verdict: isWorse(getMetric(base), before, after) ? "regressed" : "improved" };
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
 * Returns the minimum number of runs per side with which the test can reach the significance level
 * `error`.
 */
export function computeMinRuns(error: number): number {
  let runs = 1;
  while (UNPAIRED.lowestP(runs, runs) > error) runs++;
  return runs;
}

/** Returns the relative regression: 0.25 means 25 % worse, and a negative value means better. */
export function computeRegression({ base }: Pick<MetricPair, "base">, ratio: number): number {
  const { better } = getMetric(base);
  if (better === undefined) return Math.max(ratio, 1 / ratio) - 1;
  return (better === "lower" ? ratio : 1 / ratio) - 1;
}

/** A metric needs no more runs once slowdowns of this multiple of `minChange` are ruled out. */
export const RESOLUTION_FACTOR = 2;

/** Returns the largest slowdown within the metric's interval, as a fraction. */
export function findWorstRegression(metric: MetricVerdict): number {
  return Math.max(...(metric.interval ?? []).map((end) => computeRegression(metric, end)));
}

/** Whether the interval rules out a slowdown of `RESOLUTION_FACTOR` times the minimum change. */
export function rulesOutSlowdown(metric: MetricVerdict, rules: GateRules): boolean {
  // An unchanged metric without an interval is 0 in every run of head.
  if (metric.interval === undefined) return metric.verdict === "unchanged";
  return findWorstRegression(metric) < RESOLUTION_FACTOR * getMinChange(metric, rules);
}

/** Whether the metric has not regressed, although a slowdown that matters is not ruled out. */
export function isInconclusive(metric: MetricVerdict, rules: GateRules): boolean {
  return metric.verdict === "insufficient" || isUnresolved(metric, rules);
}

/** Whether the metric counts as unchanged, although a slowdown that matters remains possible. */
export function isUnresolved(metric: MetricVerdict, rules: GateRules): boolean {
  const isTested = !(metric.isLimitOnly || metric.isByValue);
  const isOpen = metric.extremeRuns !== undefined || !rulesOutSlowdown(metric, rules);
  return metric.verdict === "unchanged" && isTested && isOpen;
}

/** Whether the metric is open for lack of runs, and not for a cause that would remain. */
export function needsMoreRuns(metric: MetricVerdict, rules: GateRules): boolean {
  if (metric.gap !== undefined || metric.isIncomparable) return false;
  if (metric.verdict !== "insufficient") return isUnresolved(metric, rules);
  return (metric.runsNeeded ?? metric.isTooNoisy ?? metric.extremeRuns) !== undefined;
}

export function hasOpenLimit({ limits = [], isLimitMet, violation }: MetricVerdict): boolean {
  return limits.length > 0 && !isLimitMet && violation === undefined;
}

/**
 * Whether the metric is open, and keeps a gate from passing. A default metric other than the main
 * one may stay open for its noise. For p99 that is so common that nobody would keep a stricter
 * gate.
 */
export function isBlocking(
  metric: MetricVerdict,
  { metrics, rules }: { readonly metrics: readonly MetricVerdict[]; readonly rules: GateRules },
): boolean {
  if (metric.verdict === "insufficient" && !metric.isTooNoisy) return true;
  // If head postpones compactions, only the settled rate, which includes them, can show that it has
  // not regressed.
  const isPostponing = (other: MetricVerdict) =>
    other.isPostponing && other.base.of === metric.base.of;
  const isRequired =
    metric.isRequired || (metric.family === "settled" && metrics.some(isPostponing));
  if (!isRequired || !isInconclusive(metric, rules)) return false;
  // Stalls that base has too come from the machine, and would fail every change on it.
  const hasOwnStalls = metric.extremeRuns?.isHeadAlone === true;
  return hasOpenLimit(metric) || hasOwnStalls || !rulesOutSlowdown(metric, rules);
}

type MetricStatistics = Omit<MetricVerdict, "verdict">;
type MetricOutcome = Pick<MetricVerdict, "verdict"> & Partial<MetricVerdict>;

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
  const before = mean(base.values);
  const after = mean(head.values);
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
  // Go divides the bytes of a few allocations by the iterations, which gives 0 or 1 by chance.
  const isTooNoisy = isExternalCost(base.metricName);
  return { verdict: "insufficient", reason, ...(isTooNoisy && { isTooNoisy }) };
}

export function getMinChange(
  { minChange, usesGeneralMinChange }: MetricPair,
  rules: GateRules,
): number {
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
  return { verdict, reason: "the value is 0 in some runs, which is not a valid time or rate" };
}

/** @param metrics the `correction` of the metric's family */
function decideVerdict(
  statistics: MetricStatistics,
  rules: GateRules,
  metrics: number,
): MetricOutcome {
  const { base, head, ratio = 1, interval, adjustedP } = statistics;
  const minChange = getMinChange(statistics, rules);
  const { alpha } = rules;
  const runs = Math.min(base.values.length, head.values.length);
  const lowest = chooseTest(statistics, rules, metrics).lowestP(
    base.values.length,
    head.values.length,
  );
  const isLarge = Math.max(ratio, 1 / ratio) >= 1 + minChange;
  const isWorse = computeRegression(statistics, ratio) > 0;
  const isLikelyWorse = isLarge && isWorse && adjustedP <= LIKELY_ALPHA;
  if (interval === undefined || lowest > alpha / metrics) {
    const count = formatCountWithNoun(runs, "run");
    const reason = `no difference, however large, can be detected with only ${count}`;
    const runsNeeded = computeMinRuns(alpha / metrics);
    // Runs that suffice for the main family must go on passing the gate.
    const isOptional = statistics.family !== undefined && !isLikelyWorse;
    return { verdict: "insufficient", reason, runsNeeded, ...(isOptional && { isTooNoisy: true }) };
  }
  const excludesNoChange = interval[0] > 1 || interval[1] < 1;
  if (isLarge && adjustedP <= alpha && excludesNoChange) {
    return { verdict: isWorse ? "regressed" : "improved" };
  }
  if (isLikelyWorse) {
    const reason = "probably worse, but not yet proven";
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

/**
 * Corrects the outcome of the rank test if head has extreme runs.
 *
 * @param metrics the `correction` of the metric's family
 */
function checkExtremeRuns(
  { base, head, alpha }: MetricStatistics,
  outcome: MetricOutcome,
  metrics: number,
  allBase: readonly MetricRuns[],
): MetricOutcome {
  const extremeRuns =
    outcome.verdict === "regressed" ? undefined : findExtremeRuns(base, head, allBase);
  if (extremeRuns === undefined) return outcome;
  const { count, p, isHeadAlone } = extremeRuns;
  const reason = describeExtremeRuns(extremeRuns, head.values.length);
  if (p * metrics <= alpha) return { verdict: "regressed", reason, extremeRuns };
  const isLikely = p * metrics <= LIKELY_ALPHA;
  if (!isLikely && (count === 1 || !isHeadAlone)) {
    // A stall may cost more than the other runs have gained.
    const verdict = isHeadAlone && outcome.verdict === "improved" ? "unchanged" : outcome.verdict;
    return { reason, ...outcome, verdict, extremeRuns };
  }
  // A few extreme values of p99 are common, and must not block a verdict on the throughput.
  const wasBlocking = outcome.verdict === "insufficient" && !outcome.isTooNoisy;
  const isTooNoisy = !wasBlocking && p > LIKELY_ALPHA;
  return {
    verdict: "insufficient",
    reason: `${reason}; more runs would show whether head or the machine is the cause`,
    extremeRuns,
    ...(isTooNoisy && { isTooNoisy }),
  };
}
