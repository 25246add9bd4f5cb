// Selects the metrics to gate: those that the user names, or the defaults. "Base" is the reference
// version, and "head" is the version under test. A "subject" is a store and benchmark, such as `lsm
// readrandom`; `MetricRuns.of` holds it.

import { isDeepStrictEqual } from "node:util";
import { TIME } from "../../../../reports/analysis/metrics/external-metrics.ts";
import {
  findMetric,
  OPS_PER_SEC,
  P99,
  SETTLED_OPS_PER_SEC,
} from "../../../../reports/analysis/metrics/metrics.ts";
import { formatFirstNames } from "../../../../reports/format.ts";
import type { Limit } from "../../../limits/evaluate.ts";
import { explainStepMetric } from "../../../system/step-names.ts";
import { explainUnlikeDefinitions } from "../client-changes.ts";
import { GateError } from "../gate-error.ts";
import { FOUND_READS, isSpeedMetric, type MetricRuns, type RunSet } from "../run-set.ts";
import { findMetricToken, type MetricRequest } from "./metric-request.ts";

export interface MetricPair {
  readonly name: string;
  readonly base: MetricRuns;
  readonly head: MetricRuns;
  /** Limits for head, the strictest first. */
  readonly limits?: readonly Limit[];
  /** The runs on which the limits are checked, if they are not those of `head`. */
  readonly limitRuns?: MetricRuns;
  /** Overrides `minChange` of the gate's rules. */
  readonly minChange?: number;
  /**
   * Whether the metric was also requested without `within`, so that the general `minChange` applies
   * too.
   */
  readonly usesGeneralMinChange?: true;
  /**
   * Whether the gate cannot pass while the metric is open: the user has named it, or it is the main
   * metric of its benchmark.
   */
  readonly isRequired?: true;
  /** Whether head is compared only with the limit, not with base. */
  readonly isLimitOnly?: true;
  /** Whether the store or benchmark is missing from base, which therefore has no runs. */
  readonly isNew?: true;
  /**
   * The family in which a default metric is corrected for the number of metrics, unless it is in
   * the main one: `settled` for the rates with compactions, and `secondary` for p99 and the rest.
   */
  readonly family?: "settled" | "secondary";
  /**
   * Set if some runs have a usable speed but are missing this metric, and describes them. The
   * remaining runs may be a biased sample.
   */
  readonly gap?: string;
  /** Whether more runs cannot close the gap. */
  readonly isIncomparable?: true;
}

export interface MetricSelection {
  readonly pairs: readonly MetricPair[];
  /** Notes on what is not gated and on how ambiguous names were interpreted, one per line. */
  readonly notes: readonly string[];
}

export interface SelectionOptions {
  /**
   * Whether stores and benchmarks that exist only in head are accepted as new. Otherwise they are
   * excluded.
   */
  readonly allowNew?: true;
  /** Whether a benchmark that only base has was removed on purpose. */
  readonly allowRemoved?: boolean;
  /** Whether the gate has shrunk the stores, so that a scan of one takes only milliseconds. */
  readonly hasSmallStores?: true;
}

/**
 * Selects the metrics to gate. The selection must not depend on how the two sides differ, or it
 * would find changes in pure noise.
 *
 * @throws GateError GATE_METRIC if a requested metric is missing from both sets
 * @param wanted undefined selects the defaults (`selectDefaults`)
 */
export function selectGateMetrics(
  base: RunSet,
  head: RunSet,
  wanted?: readonly MetricRequest[],
  { allowNew, hasSmallStores }: SelectionOptions = {},
): MetricSelection {
  const baseSubjects = listSubjects(base);
  const headSubjects = listSubjects(head);
  const sharedSubjects = baseSubjects.filter((subject) => headSubjects.includes(subject));
  const newSubjects = allowNew
    ? headSubjects.filter((subject) => !baseSubjects.includes(subject))
    : [];
  const eligible = [...sharedSubjects, ...newSubjects];
  const { pairs: all, notes } =
    wanted === undefined
      ? selectDefaults(base, head, eligible)
      : selectRequested(base, head, eligible, wanted);
  const omitted = hasSmallStores && wanted === undefined ? all.filter(isTailOfFullScan) : [];
  const selected = all.filter((pair) => !omitted.includes(pair));
  const wrong = listWrongSubjects(head, wanted)
    .filter((subject) => !selected.some((pair) => pair.head.of === subject))
    .map((subject) => pairMetrics(base, head, subject).find((pair) => pair.head.wrongWork)!);
  const pairs = [...selected, ...wrong];
  const ungated = [
    ...eligible.filter((subject) => !pairs.some((pair) => pair.base.of === subject)),
    ...omitted.map(({ name }) => name),
  ];
  const unpaired = [...baseSubjects, ...headSubjects].filter(
    (subject) => !eligible.includes(subject),
  );
  return {
    pairs,
    notes: [
      ...notes,
      ...(ungated.length === 0
        ? []
        : [
            `not gated: ${ungated.join(", ")}; use --metrics to select ` +
              `${ungated.length === 1 ? "it" : "them"}`,
          ]),
      ...(unpaired.length === 0
        ? []
        : [`measured in only one of the two versions: ${unpaired.join(", ")}`]),
    ],
  };
}

/**
 * A full scan is timed in chunks of up to 1,000 records. With a hundred chunks, its p99 is the
 * slowest of them, which varies too much for any verdict.
 */
function isTailOfFullScan({ head: { of, metricName } }: MetricPair): boolean {
  const isScan = of.split(" ").some((word) => word === "readseq" || word === "readreverse");
  return isScan && metricName === P99.name;
}

/** Lists the subjects that failed a check, unless every request names another store. */
function listWrongSubjects(head: RunSet, wanted: readonly MetricRequest[] | undefined): string[] {
  const selectors = wanted?.map((request) => resolveMetricRequest(request, listSubjects(head)));
  return listSubjects(head).filter((subject) => {
    const store = indexMetrics(head)
      .get(subject)!
      .find((runs) => runs.wrongStore)?.wrongStore;
    if (store === undefined) return false;
    // A request names no other store if it still matches with this one in that store's place.
    const all = head.metrics.map((runs) => ({
      ...runs,
      of: runs.of.replace(/\S+/, () => store.name),
    }));
    return selectors?.some(({ matches }) => all.some(matches)) ?? true;
  });
}

const metricsBySubject = new WeakMap<RunSet, ReadonlyMap<string, readonly MetricRuns[]>>();

/** Groups a set's metrics by subject, once, because a set may have thousands. */
export function indexMetrics(set: RunSet): ReadonlyMap<string, readonly MetricRuns[]> {
  const index = metricsBySubject.get(set) ?? Map.groupBy(set.metrics, ({ of }) => of);
  metricsBySubject.set(set, index);
  return index;
}

export function listSubjects(set: RunSet): string[] {
  return [...indexMetrics(set).keys()];
}

export function findRuns(set: RunSet, subject: string, metricName: string): MetricRuns | undefined {
  return indexMetrics(set)
    .get(subject)
    ?.find((runs) => runs.metricName === metricName);
}

/** Returns undefined unless both sides have the metric. */
export function findPair(
  baseSet: RunSet,
  headSet: RunSet,
  subject: string,
  metricName: string,
): MetricPair | undefined {
  const base = findRuns(baseSet, subject, metricName);
  const head = findRuns(headSet, subject, metricName);
  return base && head && { name: base.name, base, head };
}

/**
 * Pairs all metrics of a store and benchmark. If a metric is missing on one side, that side gets an
 * entry with no runs.
 */
export function pairMetrics(base: RunSet, head: RunSet, subject: string): MetricPair[] {
  const isNew = !indexMetrics(base).has(subject);
  const all = [base, head].flatMap((set) => indexMetrics(set).get(subject) ?? []);
  return [...Map.groupBy(all, ({ name }) => name).values()].map(([runs]) => {
    const { name, metricName } = runs!;
    const getRuns = (set: RunSet) => findRuns(set, subject, metricName) ?? { ...runs!, values: [] };
    return { name, base: getRuns(base), head: getRuns(head), ...(isNew && { isNew }) };
  });
}

/**
 * Earlier releases gated this many benchmarks. Keeping the main family at this size keeps every
 * regression of throughput that they found.
 */
const MAIN_FAMILY_MAX = 5;

/**
 * Selects the throughput and p99 of every subject, and its settled rate if it writes. p50 is added
 * for a single subject, and in an open loop, where the throughput is an input.
 */
function selectDefaults(base: RunSet, head: RunSet, subjects: readonly string[]): MetricSelection {
  const pairs = subjects.flatMap((subject, index) => {
    // A set lists the speed metrics of a subject by importance, so p99 leads in an open loop.
    const all = pairMetrics(base, head, subject).filter(({ isNew, head: { metricName } }) => {
      return isSpeedMetric(metricName) && (isNew || findPair(base, head, subject, metricName));
    });
    const hasMedian = subjects.length === 1 || all[0]?.head.metricName === P99.name;
    const names = [OPS_PER_SEC.name, P99.name, ...(hasMedian ? ["p50"] : [])];
    return all
      .filter((pair) => names.includes(pair.head.metricName))
      .map((pair, rank): MetricPair => {
        return rank === 0 && index < MAIN_FAMILY_MAX ? pair : { ...pair, family: "secondary" };
      });
  });
  // A workload may have many steps, and each tested metric would weaken the tests of the others.
  // Baselines and histories still store the metrics of every step, so that they can be named later.
  const [step] = listSteps(head.metrics.map(({ metricName }) => metricName));
  const notes =
    step === undefined
      ? []
      : [`steps are not gated by default; select one with --metrics steps.${step}.p99`];
  const withoutP99 = subjects.filter(
    (subject) => !pairs.some(({ name }) => name === `${subject} p99`),
  );
  if (withoutP99.length > 0) {
    notes.push(`p99 is not gated, because a version has no latencies: ${withoutP99.join(", ")}`);
  }
  const settled = SETTLED_OPS_PER_SEC.name;
  for (const subject of subjects.filter((each) => indexMetrics(base).has(each))) {
    // Without writes, the settled rate (which includes compactions) equals the plain rate.
    const hasWrites = [base, head].some((set) => {
      const [settledRuns, rate] = [settled, OPS_PER_SEC.name].map((name) =>
        findRuns(set, subject, name),
      );
      return settledRuns !== undefined && !isDeepStrictEqual(settledRuns.values, rate?.values);
    });
    if (!hasWrites) continue;
    const pair = findPair(base, head, subject, settled);
    const gap =
      describeGap("base", base, subject, settled) ??
      describeGap("head", head, subject, settled) ??
      explainUnlikeDefinitions(pair!, `${settled} is not comparable`);
    if (gap === undefined) pairs.push({ ...pair!, family: "settled" });
    else notes.push(`postponed compactions would go unnoticed in ${subject}: ${gap}`);
  }
  return { pairs, notes };
}

/**
 * Describes the runs that are missing a metric. Returns undefined if every run with a usable speed
 * has it.
 */
function describeGap(
  side: string,
  set: RunSet,
  subject: string,
  metricName: string,
): string | undefined {
  const runs = findRuns(set, subject, metricName);
  if (runs === undefined) {
    return (
      `${side} has no ${metricName}; if it was measured with an ` +
      "earlier release, measure it again"
    );
  }
  if (isSpeedMetric(metricName)) return undefined;
  const total = findRuns(set, subject, OPS_PER_SEC.name)?.values.length ?? 0;
  if (runs.values.length >= total) return undefined;
  const affectedRuns = `${total - runs.values.length} of ${total} runs of ${side}`;
  return (
    `no usable ${metricName} in ` +
    `${affectedRuns}${runs.problem === undefined ? "" : `: ${runs.problem}`}`
  );
}

/** @param explain says why a request matches no metric of head */
export function selectRequested(
  base: RunSet,
  head: RunSet,
  subjects: readonly string[],
  wanted: readonly MetricRequest[],
  explain = describeUnknown,
): MetricSelection {
  const all = subjects.flatMap((subject) => pairMetrics(base, head, subject));
  const skipped = listSubjects(base).filter((subject) => !indexMetrics(head).has(subject));
  const selectors = wanted.map((request) =>
    resolveMetricRequest(request, [...subjects, ...skipped]),
  );
  const unknown = selectors.find(({ matches }) => !all.some((pair) => matches(pair.head)));
  if (unknown !== undefined) throw new GateError("GATE_METRIC", explain(unknown, head));
  const pairs = all.flatMap((pair) => {
    const requests = selectors.filter(({ matches }) => matches(pair.head));
    if (requests.length === 0) return [];
    const merged = mergeRequests(pair, requests);
    const { of: subject, metricName } = pair.head;
    const needsBase = !(merged.isNew || merged.isLimitOnly);
    const gap =
      describeGap("head", head, subject, metricName) ??
      (needsBase ? describeGap("base", base, subject, metricName) : undefined);
    return { ...merged, ...(gap && { gap }) };
  });
  const missing = skipped
    .flatMap((subject) => pairMetrics(base, head, subject))
    .filter((pair) =>
      selectors.some(({ namesSubject, matches }) => namesSubject && matches(pair.base)),
    )
    .map((pair): MetricPair => ({ ...pair, gap: "head did not run it" }));
  return { pairs: [...pairs, ...missing], notes: selectors.flatMap(({ note }) => note ?? []) };
}

/**
 * Merges several requests for one metric. All must hold, so the strictest limit and change apply.
 */
function mergeRequests(pair: MetricPair, requests: readonly Selector[]): MetricPair {
  const toSignedLimit = ({ side, value }: Limit) => (side === "below" ? value : -value);
  const limits = requests
    .flatMap((request) => request.limit ?? [])
    .toSorted((a, b) => toSignedLimit(a) - toSignedLimit(b));
  const [minChange] = requests
    .flatMap((request) => request.minChange ?? [])
    .toSorted((a, b) => a - b);
  const isLimitOnly = requests.every((request) => request.limit && request.minChange === undefined);
  const usesGeneralMinChange = requests.some(
    (request) => (request.limit ?? request.minChange) === undefined,
  );
  return {
    ...pair,
    limits,
    ...(requests.some(({ namesMetric, limit }) => namesMetric || limit) && { isRequired: true }),
    ...(usesGeneralMinChange && minChange !== undefined && { usesGeneralMinChange }),
    ...(minChange === undefined ? {} : { minChange }),
    ...(isLimitOnly ? { isLimitOnly } : {}),
  };
}

function describeUnknown(request: MetricRequest, set: RunSet): string {
  const { text } = request;
  const reason = set.leftOut[0]?.text ?? "the result has no runs";
  if (set.metrics.length === 0) return `no usable run for "${text}": ${reason}`;
  const names = set.metrics.map(({ metricName }) => metricName);
  const stepProblem = explainUnknownStep(request, names);
  if (stepProblem !== undefined) return `no metric matches "${text}": ${stepProblem}`;
  return listAvailableMetrics(request, set);
}

export function listAvailableMetrics({ text }: MetricRequest, set: RunSet): string {
  const metrics = formatMetricNames(set.metrics.map(({ metricName }) => metricName));
  const subjects = formatFirstNames(listSubjects(set));
  return `no metric matches "${text}"; available: ${metrics} for ${subjects}`;
}

/** Lists, for a message, the stored metrics that users can name. */
export function formatMetricNames(metricNames: readonly string[]): string {
  const names = [...new Set(metricNames)].filter((name) => name !== FOUND_READS.name);
  const overall = names.filter((name) => findMetric(name)?.step === undefined);
  return [...overall, ...listSteps(names).map((step) => `steps.${step}.*`)].join(", ");
}

function listSteps(metricNames: readonly string[]): string[] {
  return [
    ...new Set([...new Set(metricNames)].flatMap((name) => findMetric(name)?.step?.name ?? [])),
  ];
}

/** Returns a message if the request has a misspelt step or statistic. */
export function explainUnknownStep(
  { tokens }: MetricRequest,
  metricNames: readonly string[],
): string | undefined {
  const steps = listSteps(metricNames);
  return tokens.map((token) => explainStepMetric(token, steps)).find(Boolean);
}

interface Selector extends MetricRequest {
  matches(runs: Pick<MetricRuns, "of" | "metricName">): boolean;
  /** Whether the request names a store or benchmark, instead of applying to all. */
  readonly namesSubject: boolean;
  /** Whether the request names a metric, instead of applying to all speed metrics. */
  readonly namesMetric: boolean;
  /** Explains how a token was interpreted if it names both a metric and a store or benchmark. */
  readonly note: string | undefined;
}

/**
 * Decides which tokens name a store or benchmark, and which names a metric. If none names a metric,
 * all speed metrics are selected. An ambiguous token, such as `memory`, is read as the metric only
 * if it has a limit that is valid for that metric, or is directly followed by `within`.
 *
 * @param subjects the names of all stores and benchmarks, such as `lsm readrandom`
 */
export function resolveMetricRequest(wanted: MetricRequest, subjects: readonly string[]): Selector {
  const { text, limit, minChange, hasNoMetric } = wanted;
  const tokens = joinP99Kind(wanted.tokens, subjects);
  const named = findMetricToken(tokens);
  const token = named && tokens[named.index]!;
  const isAmbiguous =
    token !== undefined &&
    !isSpeedMetric(token) &&
    tokens.indexOf(token) === named?.index &&
    subjects.some((subject) => subject.split(" ").includes(token));
  const isTested = limit !== undefined || (minChange !== undefined && tokens.at(-1) === token);
  const metric = hasNoMetric || (isAmbiguous && !isTested) ? undefined : named?.metric;
  const names = metric === undefined ? tokens : tokens.toSpliced(named!.index, 1);
  const isSelected = (metricName: string) => {
    if (metric !== undefined) return metricName === metric.name;
    const side = metricName === OPS_PER_SEC.name ? "above" : "below";
    const isSpeed = isSpeedMetric(metricName) || metricName === TIME.name;
    return isSpeed && (limit?.side ?? side) === side;
  };
  const matchers = names.map((name) => createNameMatcher(name, subjects));
  const interpretation =
    metric === undefined
      ? `a store or a benchmark; for the metric, write ${named?.metric.name}`
      : `the metric ${metric.name}; for the store or benchmark, add a metric: ${token} p99`;
  return {
    ...wanted,
    matches: ({ of: subject, metricName }) => {
      return (
        isSelected(metricName) && matchers.every((matches) => subject.split(" ").some(matches))
      );
    },
    namesSubject: names.length > 0,
    namesMetric: metric !== undefined,
    note: isAmbiguous ? `in "${text}", ${token} was read as ${interpretation}` : undefined,
  };
}

/** As in `--need`, `read p99` is the metric `readP99`, unless a benchmark is called `read`. */
function joinP99Kind(tokens: readonly string[], subjects: readonly string[]): readonly string[] {
  const [kind = "", name] = tokens.slice(-2);
  if (!["read", "write"].includes(kind) || name !== P99.name) return tokens;
  const matches = createNameMatcher(kind, subjects);
  const isSubject = subjects.some((subject) => subject.split(" ").some(matches));
  return isSubject ? tokens : [...tokens.slice(0, -2), `${kind}P99`];
}

/**
 * Matches a word of a subject. If no subject has the name as a word, it also selects the cases of a
 * benchmark, so that `BenchmarkGet` matches `BenchmarkGet-8` and `BenchmarkGet/small-8`.
 */
function createNameMatcher(name: string, subjects: readonly string[]): (word: string) => boolean {
  if (subjects.some((subject) => subject.split(" ").includes(name))) return (word) => word === name;
  return (word) => word.startsWith(name) && /^(?:\/|-\d+$)/.test(word.slice(name.length));
}
