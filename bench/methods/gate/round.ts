// One round of an A/B test (ab-test.ts) measures two versions until their metrics are decided.
//
// Steps:
//  1. Run base, head, head, base, so that gradual drift of the machine affects both equally.
//     Where possible the runs of a pair overlap (measuring-plan.ts), so that even sub-second
//     variation affects both equally.
//  2. Evaluate the runs in four interim analyses, the last at the maximum number of runs. Each
//     analysis can raise a false alarm, so each gets a fraction of the allowed error. The total
//     error then stays within the limit even though the analyses are dependent (Bonferroni), and
//     the round may stop at any of them.
//  3. An analysis ends the round if a metric has regressed, or if every metric has either improved
//     or rules out a slowdown of twice `minChange`.
//
// A suite of another tool may have hundreds of benchmarks, which can be run separately. There each
// metric is decided on its own (`decidesEach`), and a round goes on, with only the benchmarks that
// are still undecided, until there are none. A metric may be found unchanged after any pair,
// because that cannot raise a false alarm. Decided metrics still count in the correction for the
// number of metrics.
//
// Two kinds of metric get two more analyses at the maximum number of runs: those that would fail
// the gate only for their noise, and those of another tool that still appear slower, because a
// single benchmark costs little to run. These analyses double the error of a round. Only one side
// of the two-sided tests is an alarm, so the false alarms still stay within the allowed error.

import type { Row } from "../../../reports/model/result.ts";
import { getMetric, mergeRuns, type RunSet } from "./run-set.ts";
import {
  computeRegression,
  type GateRules,
  getMinChange,
  hasOpenLimit,
  isBlocking,
  type MetricVerdict,
  needsMoreRuns,
  rulesOutSlowdown,
} from "./verdict/comparison.ts";
import {
  combineVerdicts,
  evaluateRunSets,
  type GateEvaluation,
  type GateEvaluationOptions,
} from "./verdict/evaluation.ts";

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
/** The further analyses for the metrics that are open at the maximum number of runs. */
const EXTRA_ANALYSES = [
  { runs: 2, error: 0.5 },
  { runs: 3, error: 0.5 },
];
/** How many times the maximum number of runs such a metric may get. */
export const EXTRA_RUNS_FACTOR = EXTRA_ANALYSES.at(-1)!.runs;
/** The fewest pairs that give an interval at the confidence of the first analysis, by default. */
export const DECISIVE_RUNS_MIN = 5;
/** Each pair without a filter costs much, so a mere suspicion is dropped after this many. */
const UNFILTERED_RUNS_MIN = 2;

export const SIDES = ["base", "head"] as const;
export type Side = (typeof SIDES)[number];

interface Pair extends Readonly<Record<Side, RunSet>> {
  /** One more run of head, without time slices, on which absolute limits are checked. */
  readonly uninterrupted?: RunSet;
}

/**
 * Measures one run of each side; undefined when interrupted.
 *
 * @param step the round, its number of runs per side after this pair, and whether further runs may
 *        decide a limit that the last analysis has left open
 * @param undecided the benchmarks that need more runs, if the others may be omitted
 */
export type MeasurePair = (
  sides: readonly [Side, Side],
  step: Pick<InterimAnalysis, "round" | "runs"> & { readonly hasOpenLimit?: boolean },
  undecided?: ReadonlySet<string>,
) => Promise<Pair | undefined>;

export interface AbTestOptions extends GateEvaluationOptions {
  /** Maximum number of runs per side and round, at least 6. */
  readonly maxRuns: number;
  readonly measure: MeasurePair;
  /** Whether each metric is decided on its own, so that decided benchmarks need not run again. */
  readonly decidesEach?: true;
  /** Whether a metric that would fail the gate for its noise gets more than `maxRuns` runs. */
  readonly extendsNoisyMetrics?: boolean;
  /** Why both sides may be one version, in which case no comparison can pass. */
  readonly doubt?: string;
  /** If the versions are interleaved: their rows so far, and how to measure them run by run. */
  readonly fallback?: { readonly rows: PairedRows; readonly measure: MeasurePair };
  /** Receives the reason when the test starts again with `fallback`. */
  readonly onFallback?: (reason: string) => void;
  readonly onAnalysis?: (analysis: InterimAnalysis) => void;
}

/** The rows of both versions, each with the number of its pair as `run`. */
export type PairedRows = Readonly<Record<Side, Row[]>>;

export interface InterimAnalysis {
  /** The round number. Round 2 confirms the differences that round 1 found. */
  readonly round: 1 | 2;
  /** Number of runs per side. */
  readonly runs: number;
  readonly evaluation: GateEvaluation;
}

export interface RoundPlan {
  /** The allowed error of the entire round. */
  readonly alpha: number;
  /** The metrics of a second round; undefined in the first. */
  readonly toConfirm?: readonly MetricVerdict[];
  /** A pair with all benchmarks, so that those which this round omits do not appear missing. */
  readonly template?: Pair;
  /** Whether all benchmarks run, although only some are evaluated. */
  readonly isUnfiltered?: true;
}

export class Round {
  readonly #options: AbTestOptions;
  readonly #plan: RoundPlan;
  readonly #analyses: typeof INTERIM_ANALYSES;
  readonly #pairs: Pair[] = [];
  readonly #decided = new Map<string, MetricVerdict>();
  /** The metrics that a second round has judged, which can no longer end this one. */
  #retested: ReadonlySet<string> = new Set();
  #undecided: ReadonlySet<string> | undefined;
  #evaluation: GateEvaluation | undefined;
  #isOver = false;

  constructor(options: AbTestOptions, plan: RoundPlan) {
    this.#options = options;
    this.#plan = plan;
    const hasExtraRuns = options.decidesEach || options.extendsNoisyMetrics;
    this.#analyses = [...INTERIM_ANALYSES, ...(hasExtraRuns ? EXTRA_ANALYSES : [])];
    this.#undecided = options.decidesEach && plan.toConfirm && listBenchmarks(plan.toConfirm);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The latest evaluation, which exists once `runToNextAnalysis` has returned true. */
  get evaluation(): GateEvaluation {
    return this.#evaluation!;
  }

  get firstPair(): Pair {
    return this.#pairs[0]!;
  }

  /** Whether some run omitted a benchmark. A script may ignore the filter. */
  get hasFiltered(): boolean {
    return this.#pairs.some((pair) => this.#isFiltered(pair));
  }

  /** Lists the metrics whose verdict in this round is final. */
  listDecided(): readonly MetricVerdict[] {
    return this.#isOver ? this.evaluation.metrics : [...this.#decided.values()];
  }

  /** Evaluates only the pairs in which all benchmarks ran. */
  evaluateUnfiltered(): GateEvaluation {
    const pairs = this.#pairs.filter((pair) => !this.#isFiltered(pair));
    return this.#evaluate(pairs, this.#options.rules);
  }

  /** Ends the round if it has reached the maximum number of runs. */
  skipExtraAnalyses(): void {
    if (this.#isOver || this.#pairs.length < this.#options.maxRuns) return;
    this.#isOver = true;
    // A round without a filter never gets extra runs, so it has not ended early.
    if (this.#plan.isUnfiltered) return;
    const metrics = this.evaluation.metrics.map((metric) =>
      this.#decided.has(metric.name) ? metric : markEndedEarly(metric),
    );
    this.#evaluation = { ...this.evaluation, metrics };
  }

  /**
   * Continues a round that has stopped early for a regression which was not confirmed. Returns
   * false if no other metric needs more runs.
   */
  reopen(retested: Iterable<string>): boolean {
    if (this.#options.decidesEach || this.#pairs.length >= this.#options.maxRuns) return false;
    this.#retested = new Set(retested);
    this.#isOver = this.#canStopEarly(this.evaluation);
    return !this.#isOver;
  }

  /** Measures until the next analysis or the end of the round. Returns false if interrupted. */
  async runToNextAnalysis(): Promise<boolean> {
    const { maxRuns, measure, decidesEach, extendsNoisyMetrics, onAnalysis } = this.#options;
    const { alpha, toConfirm, isUnfiltered } = this.#plan;
    const round = toConfirm === undefined ? 1 : 2;
    const runsMin = isUnfiltered ? UNFILTERED_RUNS_MIN : DECISIVE_RUNS_MIN;
    for (;;) {
      const count = this.#pairs.length + 1;
      const order = count % 2 === 1 ? SIDES : (["head", "base"] as const);
      const step = { round, runs: count } as const;
      const hasOpenLimit = this.#hasOpenLimit();
      const pair = await measure(
        order,
        { ...step, hasOpenLimit },
        isUnfiltered ? undefined : this.#undecided,
      );
      if (pair === undefined) return false;
      this.#pairs.push(pair);
      const analysis = this.#analyses.find(({ runs }) => Math.ceil(runs * maxRuns) === count);
      const isWrong = pair.head.metrics.some(({ wrongWork }) => wrongWork !== undefined);
      const canDecide = decidesEach ? count >= runsMin : analysis !== undefined || count > maxRuns;
      // The first pair is evaluated too, so that incomparable versions are reported at once.
      if (count > 1 && !canDecide && !isWrong) continue;
      const { error } = analysis ?? this.#analyses[0]!;
      const latest = this.#evaluate(this.#pairs, { ...this.#options.rules, alpha: alpha * error });
      // A wrong result needs no statistics.
      if (!canDecide && !latest.metrics.some(({ head }) => head.wrongWork)) continue;
      if (decidesEach || (extendsNoisyMetrics && count >= maxRuns))
        this.#decideEach(latest, analysis);
      else this.#decideAll(latest);
      if (analysis !== undefined) onAnalysis?.({ ...step, evaluation: this.evaluation });
      if (analysis !== undefined || this.#isOver) return true;
    }
  }

  #hasOpenLimit(): boolean {
    const { metrics = [], rules } = this.#evaluation ?? {};
    return metrics.some((metric) => hasOpenLimit(metric) && needsMoreRuns(metric, rules!));
  }

  #evaluate(pairs: readonly Pair[], rules: GateRules): GateEvaluation {
    const { toConfirm, template } = this.#plan;
    const merge = (side: Side) => {
      const known = template && this.#options.decidesEach ? [removeRuns(template[side])] : [];
      return mergeRuns([...known, ...pairs.map((pair) => pair[side])]);
    };
    const only = toConfirm && new Set(toConfirm.map(({ name }) => name));
    const options = {
      ...this.#options,
      rules: { ...rules, hasTwoRounds: true as const },
      ...(only && { only }),
      uninterrupted: pairs.flatMap(({ uninterrupted }) => uninterrupted ?? []),
    };
    return evaluateRunSets(merge("base"), merge("head"), options);
  }

  #decideAll(latest: GateEvaluation): void {
    const hasAllRuns = this.#pairs.length >= this.#options.maxRuns;
    const stopsEarly = !hasAllRuns && this.#canStopEarly(latest);
    this.#isOver = hasAllRuns || stopsEarly;
    const metrics = stopsEarly ? latest.metrics.map(markEndedEarly) : latest.metrics;
    this.#evaluation = { ...latest, metrics };
  }

  #canStopEarly(evaluation: GateEvaluation): boolean {
    const metrics = evaluation.metrics.filter(({ name }) => !this.#retested.has(name));
    return canStopEarly({ ...evaluation, metrics }, this.#needsAllRuns);
  }

  #decideEach(latest: GateEvaluation, analysis: (typeof INTERIM_ANALYSES)[0] | undefined): void {
    const { rules } = latest;
    const hasAllRuns = analysis !== undefined && this.#pairs.length >= this.#options.maxRuns;
    const { decidesEach, extendsNoisyMetrics } = this.#options;
    const deservesExtraRuns = (metric: MetricVerdict) => {
      if (decidesEach && isSuspect(metric, rules)) return true;
      if (!extendsNoisyMetrics || !hasDirection(metric)) return false;
      return isBlocking(metric, latest) && needsMoreRuns(metric, rules);
    };
    this.#evaluation = keepDecisions(latest, this.#decided, (metric) => {
      const decision = decide(metric, rules, analysis !== undefined);
      if (hasAllRuns) {
        const getsExtraRuns = analysis !== this.#analyses.at(-1) && deservesExtraRuns(metric);
        return getsExtraRuns ? undefined : (decision ?? metric);
      }
      if (metric.verdict === "regressed") return decision;
      if (this.#needsAllRuns(metric)) return undefined;
      if (!this.#plan.isUnfiltered || metric.ratio === undefined) return decision;
      return isSuspect(metric, rules) ? undefined : { ...metric, verdict: "unchanged" };
    });
    const undecided = this.evaluation.metrics.filter(({ name }) => !this.#decided.has(name));
    this.#undecided = listBenchmarks(undecided);
    this.#isOver = undecided.length === 0;
  }

  /** A few normal runs in a row say little about a metric that has had extreme ones. */
  readonly #needsAllRuns = (metric: MetricVerdict): boolean => {
    const earlier = this.#plan.toConfirm?.find(({ name }) => name === metric.name);
    return (metric.extremeRuns ?? earlier?.extremeRuns) !== undefined;
  };

  #isFiltered({ base, head }: Pair): boolean {
    const all = this.#plan.template ?? this.firstPair;
    const metricCount = base.metrics.length + head.metrics.length;
    const mayFilter = this.#options.decidesEach === true;
    return mayFilter && metricCount < all.base.metrics.length + all.head.metrics.length;
  }
}

function removeRuns(set: RunSet): RunSet {
  return {
    ...set,
    leftOut: [],
    metrics: set.metrics.map((runs) => ({ ...runs, values: [], worstRepeats: [] })),
  };
}

/** Whether a metric appears worse by a change that matters, although this is not proven. */
function isSuspect(metric: MetricVerdict, rules: GateRules): boolean {
  const { verdict, ratio, isLimitOnly, isByValue } = metric;
  if (verdict === "regressed" || ratio === undefined || isLimitOnly || isByValue) return false;
  if (metric.extremeRuns !== undefined) return true;
  return hasDirection(metric) && computeRegression(metric, ratio) >= getMinChange(metric, rules);
}

/** Without a direction both sides of the test are an alarm, which leaves no error to spend. */
function hasDirection({ head }: MetricVerdict): boolean {
  return getMetric(head).better !== undefined;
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
  const verdict = combineVerdicts(metrics, evaluation);
  return { ...evaluation, metrics, verdict };
}

/** Returns undefined if the metric needs more runs. */
function decide(
  metric: MetricVerdict,
  rules: GateRules,
  isAnalysis: boolean,
): MetricVerdict | undefined {
  const { verdict, runsNeeded } = metric;
  if (verdict === "insufficient" && hasOpenLimit(metric))
    return needsMoreRuns(metric, rules) ? undefined : metric;
  if (metric.isByValue) return metric;
  // More runs cannot fill a gap.
  if (verdict === "insufficient" && metric.gap !== undefined) return metric;
  if (verdict === "regressed" || verdict === "improved") return isAnalysis ? metric : undefined;
  if (metric.isLimitOnly || metric.isNew) return metric;
  // Among many metrics, a few runs cannot prove a change, but their interval can rule one out.
  if (verdict === "insufficient" && runsNeeded === undefined) return undefined;
  if (!isSmall(metric, rules) || !rulesOutSlowdown(metric, rules)) return undefined;
  const { reason: _, runsNeeded: __, ...rest } = metric;
  return verdict === "unchanged" ? metric : { ...rest, verdict: "unchanged" };
}

function canStopEarly(
  { metrics, rules }: GateEvaluation,
  needsAllRuns: (metric: MetricVerdict) => boolean,
): boolean {
  if (metrics.some(({ verdict }) => verdict === "regressed")) return true;
  return metrics.every((metric) => {
    if (metric.isIncomparable) return true;
    if (needsAllRuns(metric) || (hasOpenLimit(metric) && needsMoreRuns(metric, rules)))
      return false;
    if (metric.verdict === "improved" || metric.isLimitOnly || metric.isNew) return true;
    // More runs may still reveal a change, however narrow the interval of a few pairs is.
    if (metric.verdict === "insufficient") return false;
    // The interval of a few pairs may show a slowdown that their test cannot prove yet.
    const isBetter = computeRegression(metric, metric.ratio ?? 1) < 0;
    return (isBetter || isSmall(metric, rules)) && rulesOutSlowdown(metric, rules);
  });
}

function isSmall(metric: MetricVerdict, rules: GateRules): boolean {
  const { ratio = 1 } = metric;
  return Math.max(ratio, 1 / ratio) < 1 + getMinChange(metric, rules);
}

function markEndedEarly(metric: MetricVerdict): MetricVerdict {
  return { ...metric, hasEndedEarly: true };
}
