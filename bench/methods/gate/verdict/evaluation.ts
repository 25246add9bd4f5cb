// Evaluates two sets of runs for the regression gate: selects the metrics, compares them, and lists
// caveats. "Base" is the reference version, and "head" is the version under test.
//
// A metric's `of` names its store and benchmark, and its `gap` describes runs in which it is
// missing. The "settled" rate is the throughput including pending compactions. A set's `leftOut`
// describes its unusable runs.

import { isDeepStrictEqual } from "node:util";
import { describeAdapterChanges } from "../../../../reports/analysis/bindings.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../../reports/analysis/metrics/metrics.ts";
import { formatFirstNames } from "../../../../reports/format.ts";
import type { FailedOperations } from "../../../../reports/model/baseline.ts";
import type { GateVerdict } from "../../../../reports/model/commands/gate.ts";
import { findClientMethod } from "../../../../reports/stored/client-method.ts";
import {
  isCostsCondition,
  isOperationsCondition,
  isWorkloadFileSetting,
  omitTraceMappings,
  TRACE_SETTING,
} from "../../../../reports/stored/gate-keys.ts";
import { MISSED_RATE } from "../../../limits/evaluate.ts";
import { explainUnlikeClients, explainUnlikeDefinitions } from "../client-changes.ts";
import type { ExcludedRun } from "../excluded-runs.ts";
import { GateError } from "../gate-error.ts";
import {
  describeSource,
  describeWorkDifference,
  FOUND_READS,
  findSource,
  getMetric,
  isExternalSet,
  type MetricRuns,
  mergeRuns,
  type RunSet,
  summarizeRuns,
} from "../run-set.ts";
import { alignTrace } from "../traces.ts";
import { compareMetrics, type GateRules, isBlocking, type MetricVerdict } from "./comparison.ts";
import { allowForHeldUpClients } from "./held-up-runs.ts";
import { compareWithLateness } from "./late-runs.ts";
import { explainInvalidMetric, type MetricRequest, parseMetricRequest } from "./metric-request.ts";
import {
  findPair,
  type MetricPair,
  type MetricSelection,
  type SelectionOptions,
  selectGateMetrics,
} from "./selection.ts";
import { listUnchecked, type UncheckedItem } from "./unchecked.ts";

export interface GateEvaluation {
  readonly verdict: GateVerdict;
  readonly metrics: readonly MetricVerdict[];
  /** Differences between the sets other than the code, one per line. */
  readonly differences: readonly string[];
  /** Notes on the runs and metrics that were excluded from the verdict, one per line. */
  readonly notes: readonly string[];
  /** The benchmarks and metrics without a verdict, for outputs that do not show the notes. */
  readonly unchecked: readonly UncheckedItem[];
  readonly rules: GateRules;
  /** The omissions that keep the gate from passing, whatever its metrics show. */
  readonly gaps: readonly UncheckedItem[];
  /** Present if the sets are the output of another tool. */
  readonly unpaired?: UnpairedBenchmarks;
  /** All runs of head, including those of metrics that are not gated. */
  readonly head: RunSet;
}

/** The benchmarks that only one version has. */
export interface UnpairedBenchmarks {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

type Wanted = readonly MetricRequest[] | undefined;

/** Decides what is compared in the runs of another tool. The tests are the same for all runs. */
export interface RunMatcher {
  /** Returns base with the names and the conditions that its benchmarks have in head. */
  align(base: RunSet, head: RunSet): RunSet;
  /** Takes the place of `selectGateMetrics`. */
  select(base: RunSet, head: RunSet, wanted: Wanted): MetricSelection;
  listOmissions(
    sets: Readonly<Record<"base" | "head", RunSet>>,
    gated: readonly MetricPair[],
    wanted: Wanted,
  ): Pick<GateEvaluation, "unchecked" | "unpaired">;
}

export interface GateEvaluationOptions extends SelectionOptions {
  readonly rules: GateRules;
  /**
   * The requested metrics. If undefined, the experiment's `gate` metrics are used, or else the
   * defaults in selection.ts.
   */
  readonly wanted: Wanted;
  /** Required for the runs of another tool. */
  readonly matcher?: RunMatcher | undefined;
  /** Whether differences in machine and settings are only reported, instead of causing an error. */
  readonly allowDifferent: boolean;
  /** Whether head also serves as base, because only its limits are to be checked. */
  readonly hasNoBase?: boolean;
  /** Restricts the selected metrics to these names; the default is all. */
  readonly only?: ReadonlySet<string>;
  /** The runs of head for its absolute limits, if its other runs were in time slices. */
  readonly uninterrupted?: readonly RunSet[];
}

/**
 * Returns the gate's complete evaluation: verdict, metrics and caveats.
 *
 * @throws GateError if the sets have nothing in common, or were measured under different conditions
 */
export function evaluateRunSets(
  givenBase: RunSet,
  head: RunSet,
  options: GateEvaluationOptions,
): GateEvaluation {
  const { only, uninterrupted = [], wanted = getRequestedMetrics(head) } = options;
  if (isExternalSet(givenBase) !== isExternalSet(head)) {
    const problem = `base is ${describeSource(givenBase)}, and head is ${describeSource(head)}`;
    const advice = "their durability and method may differ, so measure both with one tool";
    throw new GateError("GATE_INCOMPARABLE", `${problem}; ${advice}`);
  }
  const matcher = findSource(head.configuration, options.matcher);
  const base = matcher?.align(givenBase, head) ?? givenBase;
  const { pairs: chosen, notes: omissions } =
    matcher?.select(base, head, wanted) ?? selectGateMetrics(base, head, wanted, options);
  const selected = requireMainMetrics(chosen).filter(
    (pair) => !only || only.has(pair.name) || pair.head.wrongWork,
  );
  const defined = selected.map((pair) => {
    if (options.hasNoBase) return omitBase({ ...pair, isLimitOnly: true });
    return moveLimits(separateDefinitions(pair), uninterrupted);
  });
  const pairs = options.allowDifferent ? defined : defined.map(separateUnlikeClients);
  if (chosen.length === 0) throw new GateError("GATE_INCOMPARABLE", describeNoOverlap(base, head));
  const differences = checkDifferences(listDifferences(base, head, pairs), pairs, options);
  const { rules } = options;
  const metrics = compareWithLateness(pairs, rules, base.metrics).map((metric) =>
    correctForWorkDone(allowForHeldUpClients(metric), [base, head], rules),
  );
  const hasExample = pairs.some((pair) => pair.head.wrongWork);
  const notes = [
    ...describeExcludedRuns("base", base.leftOut),
    ...describeExcludedRuns("head", hasExample ? listLost(head) : head.leftOut),
    ...omissions,
    ...new Set([base, head].flatMap(({ unreadParts = [] }) => unreadParts)),
    ...new Set([base, head].flatMap(({ warnings = [] }) => warnings)),
    ...describeAdapterChanges(
      pairs.map((pair) => pair.head.of),
      [base.adapters ?? {}, head.adapters ?? {}],
    ),
  ];
  const omitted = matcher?.listOmissions({ base, head }, chosen, wanted) ?? {
    unchecked: listUnchecked({ base, head }, chosen, wanted),
  };
  const gaps = listGaps(base, head, options.allowRemoved ? [] : omitted.unchecked);
  const verdict = combineVerdicts(metrics, { gaps, rules });
  return { verdict, metrics, differences, notes, ...omitted, gaps, rules, head };
}

/** The first metric of a benchmark is its main one: the throughput, or p99 at a fixed rate. */
function requireMainMetrics(pairs: readonly MetricPair[]): MetricPair[] {
  const bySubject = Map.groupBy(pairs, ({ head }) => head.of);
  return pairs.map((pair) => {
    return bySubject.get(pair.head.of)![0] === pair ? { ...pair, isRequired: true } : pair;
  });
}

function listGaps(base: RunSet, head: RunSet, unchecked: readonly UncheckedItem[]) {
  const gaps: UncheckedItem[] = [];
  // A version that fails in more runs must not look faster because only its good runs count.
  if (listLost(head).length > listLost(base).length)
    gaps.push({ name: "unusable runs", reason: "head has more unusable runs than base" });
  // The result that was not read may be the one that has regressed.
  if (base.unreadParts?.length || head.unreadParts?.length)
    gaps.push({ name: "unread output", reason: "an output has results that were not read" });
  // No tool records which benchmarks were meant to run, so a crash looks the same as a removal.
  const removed = formatFirstNames(unchecked.flatMap((item) => (item.isRemoved ? item.name : [])));
  const reason = `head lacks ${removed} (if that is intended, pass --allow-removed)`;
  if (removed !== "") gaps.push({ name: "removed benchmarks", reason });
  return gaps;
}

/** Wrong work has a verdict of its own, unless the user has left its store out. */
function listLost({ leftOut }: RunSet): ExcludedRun[] {
  return leftOut.filter(({ kind }) => kind === "lost");
}

/** Returns the texts of the differences if they are allowed, and otherwise throws GateError. */
function checkDifferences(
  differences: readonly SetDifference[],
  pairs: readonly MetricPair[],
  { allowDifferent }: GateEvaluationOptions,
): string[] {
  const texts = [...new Set(differences.map(({ text }) => text))];
  if (texts.length === 0 || allowDifferent) return texts;
  throw new GateError(
    "GATE_INCOMPARABLE",
    `the base and head versions were measured under different conditions: ${texts.join("; ")}; ` +
      `${suggestEqualConditions(differences, pairs)}, or use --allow-different`,
  );
}

/** Withholds the verdict on a change of a metric if only one version has its new definition. */
function separateDefinitions(pair: MetricPair): MetricPair {
  const gap = explainUnlikeDefinitions(pair);
  if (gap === undefined || pair.isNew) return pair;
  // A limit needs no base, whose values would be shown as a change.
  if (pair.isLimitOnly) return omitBase(pair);
  return { ...pair, gap, isIncomparable: true };
}

function omitBase(pair: MetricPair): MetricPair {
  return { ...pair, base: { ...pair.base, values: [] } };
}

/**
 * Time slices change both versions alike, which does no harm to a ratio, but does to a value. An
 * error or a lost write has happened in any case, so its limit stays with the many paired runs.
 */
export function needsUninterruptedRuns({ head, limits = [] }: MetricPair): boolean {
  return limits.length > 0 && head.wrongWork === undefined && getMetric(head).kind !== "outcome";
}

/** Moves the check of a metric's limits to the uninterrupted runs, if there are any. */
function moveLimits(pair: MetricPair, uninterrupted: readonly RunSet[]): MetricPair {
  if (uninterrupted.length === 0 || !needsUninterruptedRuns(pair)) return pair;
  const { name, head, isLimitOnly } = pair;
  const found = mergeRuns(uninterrupted).metrics.find((runs) => runs.name === name);
  const limitRuns = { ...head, values: [], ...found, driverShare: head.driverShare };
  const missing = uninterrupted.length - limitRuns.values.length;
  const gap = missing > 0 && {
    gap: `no usable ${head.metricName} in ${missing} of ${uninterrupted.length} uninterrupted runs`,
  };
  if (isLimitOnly || limitRuns.wrongWork) return omitBase({ ...pair, ...gap, head: limitRuns });
  return { ...pair, ...gap, limitRuns };
}

/**
 * Withholds the verdict on a metric if the clients of base and head ran differently. Limits, errors
 * and lost writes do not depend on that, and are still checked.
 */
function separateUnlikeClients(pair: MetricPair): MetricPair {
  const { base, head } = pair;
  const gap = explainUnlikeClients(base, head);
  if (gap === undefined) return pair;
  // Any other difference in the conditions must still be refused.
  const others = base.conditions.filter((text) => text !== findClientMethod(base.conditions));
  const conditions = others.concat(findClientMethod(head.conditions) ?? []);
  const isAffected = !pair.isLimitOnly && getMetric(head).kind !== "outcome";
  return {
    ...pair,
    base: { ...base, conditions },
    ...(isAffected && { gap, isIncomparable: true }),
  };
}

/**
 * Corrects the verdict on a metric if head did wrong work, different work than base, or deferred
 * work by postponing compactions.
 */
function correctForWorkDone(
  metric: MetricVerdict,
  sets: readonly [base: RunSet, head: RunSet],
  rules: GateRules,
): MetricVerdict {
  const { wrongWork } = metric.head;
  if (wrongWork !== undefined) {
    const { runsNeeded: _, isTooNoisy: __, ...rest } = metric;
    return { ...rest, verdict: "regressed", reason: wrongWork };
  }
  const { kind } = getMetric(metric.head);
  if (kind === "outcome" || metric.violation !== undefined) return metric;
  const [baseMissed, headMissed] = [metric.base, metric.head].map(
    ({ limitObstacle }) => limitObstacle === MISSED_RATE,
  );
  if (headMissed && !baseMissed && metric.verdict !== "regressed" && !metric.isLimitOnly) {
    const { runsNeeded: _, isTooNoisy: __, ...rest } = metric;
    return { ...rest, verdict: "insufficient", reason: MISSED_RATE };
  }
  const find = (name: string) => findPair(...sets, metric.head.of, name);
  const reads = find(FOUND_READS.name);
  const workDifference =
    reads && describeWorkDifference(summarizeRuns(reads.base), summarizeRuns(reads.head));
  if (workDifference !== undefined) {
    const { runsNeeded: _, isTooNoisy: __, ...rest } = metric;
    return { ...rest, verdict: "insufficient", reason: workDifference };
  }
  if (metric.verdict !== "improved" || kind === "cost") return metric;
  const rate = find(OPS_PER_SEC.name);
  const settled = find(SETTLED_OPS_PER_SEC.name);
  if (rate === undefined || settled === undefined) return metric;
  const countUnsettledRuns = (side: "base" | "head") =>
    rate[side].values.length - settled[side].values.length;
  if (countUnsettledRuns("head") > countUnsettledRuns("base")) {
    const reason = "the head version leaves compactions unfinished";
    return { ...metric, verdict: "insufficient", reason };
  }
  if (explainUnlikeDefinitions(settled) !== undefined) return metric;
  // The plain and the settled rate share the noise of the same run, so a gap of half the minimum
  // change between them is already significant.
  const isPostponed = divideMedians(rate) / divideMedians(settled) > 1 + rules.minChange / 2;
  if (!isPostponed || compareMetrics([settled], rules)[0]!.verdict === "improved") return metric;
  return { ...metric, verdict: "unchanged", reason: POSTPONED_COMPACTIONS, isPostponing: true };
}

const POSTPONED_COMPACTIONS =
  "the head version postpones compactions, and settledOpsPerSec shows no significant improvement";

/** Returns the ratio of head's median to base's, or NaN if either has no runs. */
function divideMedians({ base, head }: MetricPair): number {
  return (summarizeRuns(head) ?? Number.NaN) / (summarizeRuns(base) ?? Number.NaN);
}

/** Up to this many excluded runs are listed individually. */
const MAX_LISTED_EXCLUSIONS = 5;

function describeExcludedRuns(side: string, leftOut: readonly ExcludedRun[]): string[] {
  const more =
    leftOut.length > MAX_LISTED_EXCLUSIONS
      ? [`${leftOut.length} runs excluded from ${side} in total`]
      : [];
  return [
    ...leftOut.slice(0, MAX_LISTED_EXCLUSIONS).map(({ text }) => `excluded from ${side}: ${text}`),
    ...more,
  ];
}

/** Returns the metrics listed in the `gate` field of the result's experiment. */
export function getRequestedMetrics({ gate }: RunSet): readonly MetricRequest[] | undefined {
  return gate?.map((text) => {
    const wanted = parseMetricRequest(text);
    if (wanted !== undefined) return wanted;
    const problem = `invalid \`gate\` field in the experiment: ${explainInvalidMetric(text)}`;
    throw new GateError("GATE_METRIC", `${problem}, or select other metrics with --metrics`);
  });
}

/** Returns the worst verdict of all metrics. `insufficient` is worse than any passing verdict. */
export function combineVerdicts(
  metrics: readonly MetricVerdict[],
  { gaps, rules }: Pick<GateEvaluation, "gaps" | "rules">,
): GateVerdict {
  const verdicts = new Set(metrics.map(({ verdict }) => verdict));
  if (verdicts.has("regressed")) return "regressed";
  if (gaps.length > 0 || metrics.some((metric) => isBlocking(metric, { metrics, rules })))
    return "insufficient";
  const passing = ["improved", "unchanged", "new"] as const;
  return passing.find((verdict) => verdicts.has(verdict)) ?? "unchanged";
}

export function describeNoOverlap(base: RunSet, head: RunSet): string {
  const empty = [base, head].find(({ metrics }) => metrics.length === 0);
  if (empty !== undefined) return `"${empty.title}" has no usable runs; measure it again`;
  const listNames = ({ metrics }: RunSet) =>
    formatFirstNames([...new Set(metrics.map(({ of }) => of))]);
  return (
    "the two versions have no measurements in common: base has " +
    `${listNames(base)}; head has ${listNames(head)}`
  );
}

/** A difference between two sets other than the code. Its kind selects the advice. */
interface SetDifference {
  readonly kind: "workload file" | "trace" | "mapped trace" | "costs" | "other";
  readonly text: string;
}

function listDifferences(
  base: RunSet,
  head: RunSet,
  pairs: readonly MetricPair[],
): SetDifference[] {
  const machine = listChangedValues(base.machine, head.machine);
  const both = [base.configuration, head.configuration];
  const configuration = listChangedValues(alignTrace(both[0]!, both), alignTrace(both[1]!, both));
  const conditions = pairs.flatMap(({ base, head }) => [
    ...listChangedConditions(base, head),
    ...listChangedFailureCounting(base, head),
  ]);
  return [...machine, ...configuration, ...conditions];
}

/** In earlier releases, `engines --time` also had a limit on operations. */
function isCounted({ conditions }: MetricRuns): boolean {
  return conditions.some(isOperationsCondition);
}

function listChangedValues(
  base: Readonly<Record<string, string>>,
  head: Readonly<Record<string, string>>,
): SetDifference[] {
  const names = [...new Set([...Object.keys(base), ...Object.keys(head)])];
  return names
    .filter((name) => !isSame(base[name], head[name]))
    .map((name) => ({
      kind: classifySetting(name, [base[name] ?? "", head[name] ?? ""]),
      text: `${name}: ${base[name] ?? "none"} in base, ${head[name] ?? "none"} in head`,
    }));
}

function classifySetting(name: string, values: readonly string[]): SetDifference["kind"] {
  if (isWorkloadFileSetting(name)) return "workload file";
  if (name !== TRACE_SETTING) return "other";
  return values.some((value) => omitTraceMappings(value) !== value) ? "mapped trace" : "trace";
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

function suggestEqualConditions(
  differences: readonly SetDifference[],
  pairs: readonly Record<"base" | "head", MetricRuns>[],
): string {
  const kinds = new Set(differences.map(({ kind }) => kind));
  if (kinds.has("mapped trace"))
    return "replay the same trace in both, with the same release of ringbench";
  if (kinds.has("trace")) return "replay the same trace in both";
  if (kinds.has("costs"))
    return "simulate both with the same --costs, which is `none` for earlier releases";
  if (pairs.some((pair) => isCounted(pair.base) !== isCounted(pair.head)))
    return "only one had a limit on operations, so give both the same --operations";
  return differences.every(({ kind }) => kind === "workload file")
    ? "the work may differ, so measure both with the same workload file"
    : "measure both the same way on one machine (as `gate ab` does)";
}

function listChangedConditions(base: MetricRuns, head: MetricRuns): SetDifference[] {
  const before = base.conditions.filter((text) => !head.conditions.includes(text));
  const after = head.conditions.filter((text) => !base.conditions.includes(text));
  if (before.length + after.length === 0) return [];
  const formatList = (texts: readonly string[]) => (texts.length === 0 ? "none" : texts.join(", "));
  const text = `${base.of}: ${formatList(before)} in base, ${formatList(after)} in head`;
  return [{ kind: [...before, ...after].some(isCostsCondition) ? "costs" : "other", text }];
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

function listChangedFailureCounting(base: MetricRuns, head: MetricRuns): SetDifference[] {
  const { failed: before = "none" } = base;
  const { failed: after = "none" } = head;
  if (COMPARABLE_FAILURE_COUNTING[before].includes(after)) return [];
  const text =
    `${base.of}: ${FAILURE_COUNTING_TEXTS[before]} in base, ` +
    `${FAILURE_COUNTING_TEXTS[after]} in head`;
  return [{ kind: "other", text }];
}
