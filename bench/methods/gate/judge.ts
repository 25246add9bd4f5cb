// Evaluates two sets of runs for the regression gate: selects the metrics, compares them, and lists
// caveats. "Base" is the reference version, and "head" is the version under test.

import { isDeepStrictEqual } from "node:util";
import { spread } from "../../../reports/analysis/groups.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics.ts";
import type { FailedOperations } from "../../../reports/model/baseline.ts";
import type { GateVerdict } from "../../../reports/model/gate.ts";
import { GateError } from "./gate-error.ts";
import {
  holm,
  lowestP,
  lowestPairedP,
  mannWhitney,
  pairedShift,
  type Shift,
  shiftOf,
  signedRank,
} from "./rank-tests.ts";
import {
  describeOtherWork,
  explainMetric,
  FOUND_READS,
  formatFigure,
  getMetric,
  isWorse,
  type Limit,
  type MetricRuns,
  parseWanted,
  type RunSet,
  summarizeRuns,
  type Wanted,
} from "./run-set.ts";
import { choose, findPair, type MetricPair } from "./selection.ts";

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

export interface Judgement {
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

export interface JudgementOptions {
  readonly rules: GateRules;
  /**
   * The requested metrics. If undefined, the experiment's `gate` metrics are used, or else the
   * defaults in selection.ts.
   */
  readonly wanted: readonly Wanted[] | undefined;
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
export function judgeSets(base: RunSet, head: RunSet, options: JudgementOptions): Judgement {
  const { only, wanted = wantedBy(head) } = options;
  const { pairs: chosen, notes: omissions } = choose(base, head, wanted, options.allowNew);
  const pairs = only === undefined ? chosen : chosen.filter(({ name }) => only.has(name));
  if (chosen.length === 0) throw new GateError("GATE_INCOMPARABLE", nothingInCommon(base, head));
  const found = differences(base, head, pairs);
  if (found.length > 0 && !options.allowDifferent) {
    const cure =
      "measure both the same way on one machine (as `gate ab` does), or use --allow-different";
    throw new GateError(
      "GATE_INCOMPARABLE",
      `base and head were measured under different conditions: ${found.join("; ")}; ${cure}`,
    );
  }
  const { rules } = options;
  const metrics = judge(pairs, rules).map((metric) => checkWork(metric, [base, head], rules));
  const hasLostRuns = head.leftOut.length > base.leftOut.length;
  const notes = [
    ...(hasLostRuns ? ["head has more unusable runs than base, so it cannot pass"] : []),
    ...leftOutTexts("base", base),
    ...leftOutTexts("head", head),
    ...omissions,
  ];
  return {
    verdict: combineVerdicts(metrics, hasLostRuns),
    metrics,
    differences: found,
    notes,
    rules,
    ...(hasLostRuns && { hasLostRuns }),
  };
}

/**
 * Corrects the verdict on a metric if head did different work than base, or deferred work by
 * postponing compactions.
 */
function checkWork(
  metric: MetricVerdict,
  sets: readonly [base: RunSet, head: RunSet],
  rules: GateRules,
): MetricVerdict {
  const { kind } = getMetric(metric.head);
  if (kind === "outcome" || metric.beyond !== undefined) return metric;
  const find = (name: string) => findPair(...sets, metric.head.of, name);
  const reads = find(FOUND_READS.name);
  const otherWork =
    reads && describeOtherWork(summarizeRuns(reads.base), summarizeRuns(reads.head));
  if (otherWork !== undefined) {
    const { runsNeeded: _, scatters: __, ...rest } = metric;
    return { ...rest, verdict: "insufficient", reason: otherWork };
  }
  if (metric.verdict !== "improved" || kind === "cost") return metric;
  const [rate, settled] = [find(OPS_PER_SEC.name), find(SETTLED_OPS_PER_SEC.name)];
  if (rate === undefined || settled === undefined) return metric;
  const countUndone = (side: "base" | "head") =>
    rate[side].values.length - settled[side].values.length;
  if (countUndone("head") > countUndone("base")) {
    return { ...metric, verdict: "insufficient", reason: "head leaves compactions unfinished" };
  }
  // The plain and the settled rate share the noise of the same run, so a gap of half the minimum
  // change between them is already significant.
  const isPostponed = divideMedians(rate) / divideMedians(settled) > 1 + rules.minChange / 2;
  if (!isPostponed || judge([settled], rules)[0]!.verdict === "improved") return metric;
  return { ...metric, verdict: "unchanged", reason: POSTPONES };
}

const POSTPONES =
  "head postpones compactions, and settledOpsPerSec shows no significant improvement";

/** Returns the ratio of head's median to base's, or NaN if either has no runs. */
function divideMedians({ base, head }: MetricPair): number {
  return (summarizeRuns(head) ?? Number.NaN) / (summarizeRuns(base) ?? Number.NaN);
}

/** Up to this many excluded runs are listed individually. */
const LEFT_OUT_MAX = 5;

function leftOutTexts(side: string, { leftOut }: RunSet): string[] {
  const more =
    leftOut.length > LEFT_OUT_MAX ? [`${leftOut.length} runs excluded from ${side} in total`] : [];
  return [...leftOut.slice(0, LEFT_OUT_MAX).map((why) => `excluded from ${side}: ${why}`), ...more];
}

/** Returns the metrics listed in the `gate` field of the result's experiment. */
function wantedBy({ gate }: RunSet): readonly Wanted[] | undefined {
  return gate?.map((text) => {
    const wanted = parseWanted(text);
    if (wanted !== undefined) return wanted;
    const what = `invalid \`gate\` field in the experiment: ${explainMetric(text)}`;
    throw new GateError("GATE_METRIC", `${what}, or select other metrics with --metrics`);
  });
}

/**
 * Returns the metrics that determine the overall verdict. Default metrics that are too noisy to
 * evaluate, as p99 often is, are excluded so that they do not block a verdict on the first metric
 * of the same store and benchmark.
 */
function counted(metrics: readonly MetricVerdict[]): readonly MetricVerdict[] {
  const first = new Map([...metrics].reverse().map((metric) => [metric.base.of, metric]));
  // If head postpones compactions, only the settled rate, which includes them, can show that it has
  // not regressed.
  const postponing = metrics.flatMap(({ reason, base }) => (reason === POSTPONES ? [base.of] : []));
  return metrics.filter((metric) => {
    if (metric.isAdded && postponing.includes(metric.base.of)) return true;
    return metric.scatters === undefined || metric.isWanted || first.get(metric.base.of) === metric;
  });
}

function nothingInCommon(base: RunSet, head: RunSet): string {
  const empty = [base, head].find(({ metrics }) => metrics.length === 0);
  if (empty !== undefined) return `"${empty.title}" has no usable runs; measure it again`;
  const names = ({ metrics }: RunSet) => [...new Set(metrics.map(({ of }) => of))].join(", ");
  return (
    "base and head have no measurements in common: base has " +
    `${names(base)}; head has ${names(head)}`
  );
}

/** All differences between two sets other than the code, one per line. */
function differences(base: RunSet, head: RunSet, pairs: readonly MetricPair[]): string[] {
  const machine = changed(base.machine, head.machine);
  const configuration = changed(base.configuration, head.configuration);
  const conditions = pairs.flatMap(({ base, head }) => [
    ...changedConditions(base, head),
    ...changedCounting(base, head),
  ]);
  return [...new Set([...machine, ...configuration, ...conditions])];
}

function changed(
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

function changedConditions(base: MetricRuns, head: MetricRuns): string[] {
  const before = base.conditions.filter((text) => !head.conditions.includes(text));
  const after = head.conditions.filter((text) => !base.conditions.includes(text));
  if (before.length + after.length === 0) return [];
  const of = (texts: readonly string[]) => (texts.length === 0 ? "none" : texts.join(", "));
  return [`${base.of}: ${of(before)} in base, ${of(after)} in head`];
}

/** For each way of counting failed operations, the ways that it can be compared with. */
const ALIKE: Readonly<Record<FailedOperations, readonly FailedOperations[]>> = {
  none: ["none", "left out", "unknown"],
  "left out": ["none", "left out"],
  unknown: ["none", "unknown", "counted"],
  counted: ["unknown", "counted"],
};
const COUNTING: Readonly<Record<FailedOperations, string>> = {
  none: "no operation failed",
  "left out": "failed operations are excluded from throughput",
  unknown: "failed operations may be included in throughput",
  counted: "failed operations are included in throughput",
};

function changedCounting(base: MetricRuns, head: MetricRuns): string[] {
  const { failed: before = "none" } = base;
  const { failed: after = "none" } = head;
  if (ALIKE[before].includes(after)) return [];
  return [`${base.of}: ${COUNTING[before]} in base, ${COUNTING[after]} in head`];
}

/** A change is likely if it is significant at this level. See condition 5 at `compareMetrics`. */
const LIKELY_ALPHA = 0.05;
/**
 * For a metric to be unchanged, a change by this factor in either direction must be ruled out. See
 * condition 6 at `compareMetrics`.
 */
const RULED_OUT = 2;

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
  readonly beyond?: { readonly limit: number; readonly value: number };
  /** For `insufficient`: whether the runs vary too much (condition 6 at `compareMetrics`). */
  readonly scatters?: true;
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
 * The metrics that the gate adds for benchmarks that write are corrected among themselves, so that
 * they do not raise the number of runs that the others need. The tests are two-sided and only one
 * side is an alarm, so each of the two families of tests has a false alarm rate of about half of
 * `alpha`.
 *
 * @param pairs the metrics, which must be selected without looking at their values
 */
export function judge(pairs: readonly MetricPair[], rules: GateRules): MetricVerdict[] {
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
  const ps = new Map(pairs.filter(isCompared).map((pair) => [pair, computeP(pair)]));
  return pairs.map((pair) => {
    const { base, head } = pair;
    const family = findFamily(pair, pairs);
    const adjusted = holm(family.map((each) => ps.get(each)!));
    const found: Found = {
      ...pair,
      medians: [spread(base.values)?.median, spread(head.values)?.median],
      ...(isComparable(pair) ? test.shift(base.values, head.values, rules.alpha) : NO_SHIFT),
      p: ps.get(pair) ?? 1,
      adjustedP: adjusted[family.indexOf(pair)] ?? 1,
    };
    const ended = againstLimit(found) ?? compareWithZeros(found, rules) ?? untestable(found);
    return { ...found, ...(ended ?? verdictOf(found, rules, family.length)) };
  });
}

function isCompared({ isLimitOnly, isNew }: MetricPair): boolean {
  return !(isLimitOnly || isNew);
}

/** Returns the family of tests that a metric belongs to for the multiple-comparison correction. */
export function findFamily(pair: MetricPair, pairs: readonly MetricPair[]): MetricPair[] {
  return pairs.filter((each) => isCompared(each) && each.isAdded === pair.isAdded);
}

/** A test that compares two samples. */
interface Test {
  /** Returns the two-sided p-value. */
  p(base: readonly number[], head: readonly number[]): number;
  shift(base: readonly number[], head: readonly number[], error: number): Shift;
  /** The lowest p possible for samples of these sizes. */
  lowestP(base: number, head: number): number;
}

const UNPAIRED: Test = {
  p: (base, head) => mannWhitney(head, base).twoSided,
  shift: shiftOf,
  lowestP,
};

const PAIRED: Test = {
  p: (base, head) => signedRank(ratiosOf(base, head)),
  shift: (base, head, error) => pairedShift(ratiosOf(base, head), error),
  lowestP: lowestPairedP,
};

function ratiosOf(base: readonly number[], head: readonly number[]): number[] {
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
  const verdicts = counted(metrics).map(({ verdict }) => verdict);
  // A version that fails in more runs must not look faster because only its good runs count.
  if (hasLostRuns) verdicts.push("insufficient");
  const order = ["regressed", "insufficient", "improved", "unchanged", "new"] as const;
  return order.find((each) => verdicts.includes(each)) ?? "unchanged";
}

/**
 * Returns the minimum number of runs per side with which the test can reach the significance level
 * `error`.
 */
export function fewestRuns(error: number, test: Pick<Test, "lowestP"> = UNPAIRED): number {
  let runs = 1;
  while (test.lowestP(runs, runs) > error) runs++;
  return runs;
}

/** Returns the relative regression: 0.25 means 25 % worse, and a negative value means better. */
export function worseBy({ base }: Pick<MetricPair, "base">, ratio: number): number {
  const { better } = getMetric(base);
  if (better === undefined) return Math.max(ratio, 1 / ratio) - 1;
  return (better === "lower" ? ratio : 1 / ratio) - 1;
}

type Found = Omit<MetricVerdict, "verdict">;
type Ended = Pick<MetricVerdict, "verdict" | "reason" | "runsNeeded" | "scatters" | "beyond">;

/** Checks head against the metric's limits. Returns undefined if they do not decide the verdict. */
function againstLimit({ head, limits = [], isLimitOnly, gap }: Found): Ended | undefined {
  const value = summarizeRuns(head);
  if (limits.length === 0 || value === undefined) return undefined;
  const what = getMetric(head).count === undefined ? "the median" : "the worst run";
  const describe = (limit: Limit) => `the limit of ${formatFigure(head.unit, limit.value)}`;
  const broken = limits.find((each) => {
    return each.side === "below" ? value > each.value : value < each.value;
  });
  if (broken !== undefined) {
    const beyond = { limit: broken.value, value };
    return { verdict: "regressed", reason: `${what} violates ${describe(broken)}`, beyond };
  }
  if (!isLimitOnly) return undefined;
  if (gap !== undefined) return { verdict: "insufficient", reason: gap };
  return { verdict: "unchanged", reason: `${what} is within ${describe(limits[0]!)}` };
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
function compareWithZeros(found: Found, rules: GateRules): Ended | undefined {
  if (!hasZeros(found)) return undefined;
  const { base, head, adjustedP } = found;
  const metric = getMetric(base);
  const [before, after] = [computeMean(base), computeMean(head)];
  const smaller = Math.min(Math.abs(before), Math.abs(after));
  const isLarge = Math.abs(after - before) > smaller * getMinChange(found, rules);
  const { less, greater } = mannWhitney(head.values, base.values);
  if (isLarge && adjustedP <= rules.alpha && after > before === greater < less) {
    return { verdict: isWorse(metric, before, after) ? "regressed" : "improved" };
  }
  const isZero = ({ values }: MetricRuns) => values.every((value) => value === 0);
  if (isZero(head) && (isZero(base) || metric.better === "lower")) {
    return { verdict: "unchanged", reason: "the value is 0 in every run of head" };
  }
  const reason =
    "the value is 0 in some runs, so a change cannot be ruled out; " +
    "add runs, or set a limit for this metric";
  return { verdict: "insufficient", reason };
}

function computeMean({ values }: MetricRuns): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function getMinChange({ minChange, isAlsoPlain }: MetricPair, rules: GateRules): number {
  const own = minChange ?? rules.minChange;
  return isAlsoPlain ? Math.min(own, rules.minChange) : own;
}

function untestable({ base, head, ratio, isNew, gap }: Found): Ended | undefined {
  if (ratio !== undefined) return undefined;
  const verdict = "insufficient";
  if (gap !== undefined) return { verdict, reason: gap };
  const isMeasured = isTestable(head) || hasZeros({ name: head.name, base: head, head });
  if (isNew && isMeasured) {
    return { verdict: "new", reason: "new in head, so there is nothing to compare it with" };
  }
  if (isNew) return { verdict, reason: "new in head, but has no usable run" };
  if (base.values.length === 0) return { verdict, reason: "base has no usable run" };
  if (head.values.length === 0) return { verdict, reason: "head has no usable run" };
  if (!isTestable(base) || !isTestable(head)) {
    return { verdict, reason: "the value is 0 in some runs, which is not a valid time or rate" };
  }
  return { verdict, reason: "some pairs have only one usable run" };
}

/** @param metrics number of compared metrics */
function verdictOf(found: Found, rules: GateRules, metrics: number): Ended {
  const { base, head, ratio = 1, interval, adjustedP } = found;
  const minChange = getMinChange(found, rules);
  const { alpha } = rules;
  const test = rules.isPaired ? PAIRED : UNPAIRED;
  const runs = Math.min(base.values.length, head.values.length);
  const lowest = test.lowestP(base.values.length, head.values.length);
  if (interval === undefined || lowest > alpha / metrics) {
    const reason = `no difference, however large, can be detected with only ${runsText(runs)}`;
    return { verdict: "insufficient", reason, runsNeeded: fewestRuns(alpha / metrics, test) };
  }
  const isLarge = Math.max(ratio, 1 / ratio) >= 1 + minChange;
  const isWorse = worseBy(found, ratio) > 0;
  const leavesOutNone = interval[0] > 1 || interval[1] < 1;
  if (isLarge && adjustedP <= alpha && leavesOutNone) {
    return { verdict: isWorse ? "regressed" : "improved" };
  }
  if (isLarge && isWorse && adjustedP <= LIKELY_ALPHA) {
    const reason =
      `appears ${percentText(worseBy(found, ratio))} worse, ` + "but this may be due to chance";
    // The width of an interval is inversely proportional to the square root of the number of runs.
    const width = Math.log(interval[1] / interval[0]) / 2;
    const runsNeeded = Math.max(runs + 1, Math.ceil(runs * (width / Math.log(ratio)) ** 2));
    return { verdict: "insufficient", reason, runsNeeded };
  }
  const largest = Math.max(1 / interval[0], interval[1]);
  if (largest < Math.max(RULED_OUT, 1 + minChange)) return { verdict: "unchanged" };
  return {
    verdict: "insufficient",
    reason: "the runs vary too much to detect even a twofold change; use longer runs",
    scatters: true,
  };
}

function runsText(runs: number): string {
  return runs === 1 ? "1 run" : `${runs} runs`;
}

function percentText(fraction: number): string {
  return `${(100 * fraction).toFixed(fraction < 0.1 ? 1 : 0)} %`;
}
