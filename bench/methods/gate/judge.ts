// Judges two sets of runs: selects the metrics, compares them, and lists caveats.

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
  /** Smallest change that counts: 0.05 is 5 % more time for the same work. */
  readonly minChange: number;
  /** Whether the runs of both sides are pairs that were measured at the same time. */
  readonly isPaired?: true;
}

export const DEFAULT_RULES: GateRules = { alpha: 0.01, minChange: 0.05 };

export interface Judgement {
  readonly verdict: GateVerdict;
  readonly metrics: readonly MetricVerdict[];
  /** Differences between the sets other than the code, one per line. */
  readonly differences: readonly string[];
  /** Omissions from the verdict, one per line. */
  readonly notes: readonly string[];
  readonly rules: GateRules;
  /** Whether head has more unusable runs than base, so that it cannot pass. */
  readonly hasLostRuns?: true;
}

export interface JudgementOptions {
  readonly rules: GateRules;
  /** Undefined for the metrics of the experiment or, without any, those of `choose`. */
  readonly wanted: readonly Wanted[] | undefined;
  /** Whether other machines and settings are only reported, instead of refused. */
  readonly allowDifferent: boolean;
  /** Whether stores and benchmarks that only head has are accepted as new, or left out. */
  readonly allowNew?: true;
  /** Restricts the selected metrics to these names; the default is all. */
  readonly only?: ReadonlySet<string>;
}

/**
 * The complete judgement of a gate: verdict, metrics and caveats.
 *
 * @throws GateError when the sets have nothing in common, or incompatible conditions
 */
export function judgeSets(base: RunSet, head: RunSet, options: JudgementOptions): Judgement {
  const { only, wanted = wantedBy(head) } = options;
  const { pairs: chosen, notes: omissions } = choose(base, head, wanted, options.allowNew);
  const pairs = only === undefined ? chosen : chosen.filter(({ name }) => only.has(name));
  if (chosen.length === 0) throw new GateError("GATE_INCOMPARABLE", nothingInCommon(base, head));
  const found = differences(base, head, pairs);
  if (found.length > 0 && !options.allowDifferent) {
    const cure = "measure both the same way on one machine (gate ab does), or --allow-different";
    throw new GateError(
      "GATE_INCOMPARABLE",
      `like must be put beside like. ${found.join("; ")}: ${cure}`,
    );
  }
  const { rules } = options;
  const metrics = judge(pairs, rules).map((metric) => checkWork(metric, [base, head], rules));
  const hasLostRuns = head.leftOut.length > base.leftOut.length;
  const notes = [
    ...(hasLostRuns ? ["head has lost more runs than base: that is no pass"] : []),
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

/** Corrects the verdict on a metric if head did other work than base, or left it for later. */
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
    return { ...metric, verdict: "insufficient", reason: "head leaves compactions undone" };
  }
  // Both rates share the noise of a run, so half of the smallest change that counts is no chance.
  const isPostponed = divideMedians(rate) / divideMedians(settled) > 1 + rules.minChange / 2;
  if (!isPostponed || judge([settled], rules)[0]!.verdict === "improved") return metric;
  return { ...metric, verdict: "unchanged", reason: POSTPONES };
}

const POSTPONES = "head postpones compactions, and a gain in settledOpsPerSec is not established";

/** Returns head / base; NaN without runs. */
function divideMedians({ base, head }: MetricPair): number {
  return (summarizeRuns(head) ?? Number.NaN) / (summarizeRuns(base) ?? Number.NaN);
}

/** Up to this many excluded runs are listed individually. */
const LEFT_OUT_MAX = 5;

function leftOutTexts(side: string, { leftOut }: RunSet): string[] {
  const more = leftOut.length > LEFT_OUT_MAX ? [`${leftOut.length} in all in ${side}`] : [];
  return [
    ...leftOut.slice(0, LEFT_OUT_MAX).map((why) => `not counted in ${side}: ${why}`),
    ...more,
  ];
}

/** Metrics that the experiment of a result requests. */
function wantedBy({ gate }: RunSet): readonly Wanted[] | undefined {
  return gate?.map((text) => {
    const wanted = parseWanted(text);
    if (wanted !== undefined) return wanted;
    const what = `\`gate\` of the experiment: ${explainMetric(text)}`;
    throw new GateError("GATE_METRIC", `${what}, or name others with --metrics`);
  });
}

/**
 * Excludes default metrics that are too noisy to judge, as p99 often is, so that they do not
 * prevent a verdict on the first metric of the same store and benchmark.
 */
function counted(metrics: readonly MetricVerdict[]): readonly MetricVerdict[] {
  const first = new Map([...metrics].reverse().map((metric) => [metric.base.of, metric]));
  // Once head is known to postpone compactions, only the rate that includes them can clear it.
  const postponing = metrics.flatMap(({ reason, base }) => (reason === POSTPONES ? [base.of] : []));
  return metrics.filter((metric) => {
    if (metric.isAdded && postponing.includes(metric.base.of)) return true;
    return metric.scatters === undefined || metric.isWanted || first.get(metric.base.of) === metric;
  });
}

function nothingInCommon(base: RunSet, head: RunSet): string {
  const empty = [base, head].find(({ metrics }) => metrics.length === 0);
  if (empty !== undefined)
    return `"${empty.title}" has no runs that measured anything: measure it again`;
  const names = ({ metrics }: RunSet) => [...new Set(metrics.map(({ of }) => of))].join(", ");
  return `nothing was measured on both sides: base has ${names(base)}; head has ${names(head)}`;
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

/** Settings are JSON, in which the order of keys has no meaning. */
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

/** Ways to count failed operations that base and head may have and still be compared. */
const ALIKE: Readonly<Record<FailedOperations, readonly FailedOperations[]>> = {
  none: ["none", "left out", "unknown"],
  "left out": ["none", "left out"],
  unknown: ["none", "unknown", "counted"],
  counted: ["unknown", "counted"],
};
const COUNTING: Readonly<Record<FailedOperations, string>> = {
  none: "no operation failed",
  "left out": "failed operations do not count as speed",
  unknown: "failed operations may count as speed",
  counted: "failed operations count as speed",
};

function changedCounting(base: MetricRuns, head: MetricRuns): string[] {
  const { failed: before = "none" } = base;
  const { failed: after = "none" } = head;
  if (ALIKE[before].includes(after)) return [];
  return [`${base.of}: ${COUNTING[before]} in base, ${COUNTING[after]} in head`];
}

/** For point 5: a change is likely if it would be certain at this error rate. */
const LIKELY_ALPHA = 0.05;
/** For point 6: an unchanged metric must exclude a change by this factor, either way. */
const RULED_OUT = 2;

export interface MetricVerdict extends MetricPair {
  /** Medians over the runs; undefined without runs. */
  readonly medians: readonly [base: number | undefined, head: number | undefined];
  /** Head / base; undefined when a side has no runs or a value of 0. */
  readonly ratio: number | undefined;
  readonly interval: readonly [low: number, high: number] | undefined;
  /** Two-sided p of this metric alone; 1 when it could not be tested. */
  readonly p: number;
  /** The p value corrected for the number of metrics. */
  readonly adjustedP: number;
  readonly verdict: GateVerdict;
  /** Explanation, if the figures do not suffice. */
  readonly reason?: string;
  /** For `insufficient`: approximate number of runs per side that would suffice. */
  readonly runsNeeded?: number;
  /** The strictest limit that head exceeds, and the value with which it does. */
  readonly beyond?: { readonly limit: number; readonly value: number };
  /** For `insufficient`: whether the reason is point 6. */
  readonly scatters?: true;
}

/**
 * Compares two sets of runs.
 *
 * The sample is the run, since operations within one run are not independent. A metric has
 * regressed or improved only if all of these hold; each alone causes false alarms:
 *  1. The rank-sum test finds a difference, corrected for the number of metrics; for pairs of runs,
 *     the signed-rank test.
 *  2. The confidence interval of the change excludes "no change".
 *  3. The change is large enough to matter.
 * A metric has also regressed when its median exceeds a given limit. Metrics that only head has are
 * new, and compared only with their limit.
 *
 * Otherwise it is unchanged, unless the data is insufficient for that:
 *  4. There are so few runs that no difference could have been found, however large.
 *  5. A large change for the worse is likely, but not certain.
 *  6. The runs vary so much that twice or half the time is not ruled out.
 *
 * The metrics that the gate adds for benchmarks that write are corrected among themselves, so that
 * they do not raise the number of runs that the others need. The tests are two-sided and only one
 * side is an alarm, so each of the two families spends about half of `alpha` on false alarms.
 *
 * @param pairs the metrics, which must be selected without looking at the figures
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

/** Returns the metrics that share the allowed error with a metric. */
export function findFamily(pair: MetricPair, pairs: readonly MetricPair[]): MetricPair[] {
  return pairs.filter((each) => isCompared(each) && each.isAdded === pair.isAdded);
}

/** A test that compares two samples. */
interface Test {
  /** Two-sided. */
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

/** The verdict over all metrics: the worst, where unknown counts as worse than good. */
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

/** Runs per side with which the test can detect a difference at this error at all. */
export function fewestRuns(error: number, test: Pick<Test, "lowestP"> = UNPAIRED): number {
  let runs = 1;
  while (test.lowestP(runs, runs) > error) runs++;
  return runs;
}

/** The relative change for the worse: 0.25 is a quarter; negative when better. */
export function worseBy({ base }: Pick<MetricPair, "base">, ratio: number): number {
  const { better } = getMetric(base);
  if (better === undefined) return Math.max(ratio, 1 / ratio) - 1;
  return (better === "lower" ? ratio : 1 / ratio) - 1;
}

type Found = Omit<MetricVerdict, "verdict">;
type Ended = Pick<MetricVerdict, "verdict" | "reason" | "runsNeeded" | "scatters" | "beyond">;

/** Undefined when the limit does not decide the verdict. */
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
    return { verdict: "regressed", reason: `${what} is beyond ${describe(broken)}`, beyond };
  }
  if (!isLimitOnly) return undefined;
  if (gap !== undefined) return { verdict: "insufficient", reason: gap };
  return { verdict: "unchanged", reason: `${what} is within ${describe(limits[0]!)}` };
}

/** A value of 0 has no ratio. */
function isTestable({ values }: MetricRuns): boolean {
  return values.length > 0 && values.every((value) => value > 0);
}

/** A rate or a latency of 0 is no measurement, but 0 errors or 0 bytes are. */
function hasZeros({ base, head, gap }: MetricPair): boolean {
  if (gap !== undefined || base.values.length === 0 || head.values.length === 0) return false;
  const { kind } = getMetric(base);
  return kind !== "rate" && kind !== "latency" && !(isTestable(base) && isTestable(head));
}

/** Without an interval, only the rank test and the means remain. Undefined without zeros. */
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
    return { verdict: "unchanged", reason: "it is 0 in every run of head" };
  }
  const reason = "it is 0 in some runs, so no change is ruled out; add runs, or give it a limit";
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
    return { verdict: "new", reason: "it came with head: there is nothing to compare it with" };
  }
  if (isNew) return { verdict, reason: "it came with head, and no run of it counts" };
  if (base.values.length === 0) return { verdict, reason: "no run of base counts" };
  if (head.values.length === 0) return { verdict, reason: "no run of head counts" };
  if (!isTestable(base) || !isTestable(head)) {
    return { verdict, reason: "it is 0 in some runs, which is neither a time nor a rate" };
  }
  return { verdict, reason: "of some pairs only one run counts" };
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
    const reason = `${runsText(runs)} cannot show a difference, however large it is`;
    return { verdict: "insufficient", reason, runsNeeded: fewestRuns(alpha / metrics, test) };
  }
  const isLarge = Math.max(ratio, 1 / ratio) >= 1 + minChange;
  const isWorse = worseBy(found, ratio) > 0;
  const leavesOutNone = interval[0] > 1 || interval[1] < 1;
  if (isLarge && adjustedP <= alpha && leavesOutNone) {
    return { verdict: isWorse ? "regressed" : "improved" };
  }
  if (isLarge && isWorse && adjustedP <= LIKELY_ALPHA) {
    const reason = `it looks ${percentText(worseBy(found, ratio))} worse, which may yet be chance`;
    // The width of an interval is inversely proportional to the root of the number of runs.
    const width = Math.log(interval[1] / interval[0]) / 2;
    const runsNeeded = Math.max(runs + 1, Math.ceil(runs * (width / Math.log(ratio)) ** 2));
    return { verdict: "insufficient", reason, runsNeeded };
  }
  const largest = Math.max(1 / interval[0], interval[1]);
  if (largest < Math.max(RULED_OUT, 1 + minChange)) return { verdict: "unchanged" };
  return {
    verdict: "insufficient",
    reason: "its runs differ so much that twice as good or bad would not be seen; make them longer",
    scatters: true,
  };
}

function runsText(runs: number): string {
  return runs === 1 ? "1 run" : `${runs} runs`;
}

function percentText(fraction: number): string {
  return `${(100 * fraction).toFixed(fraction < 0.1 ? 1 : 0)} %`;
}
