// An A/B test measures two versions alternately until the result is clear, and confirms every
// difference in a second round. "Base" is the reference version, and "head" is the version under
// test.
//
// Steps:
//  1. Run a round (round.ts) over all metrics. If there is no difference, that is the result.
//  2. Run a second round, with new runs, for the metrics that differ. Only differences in the same
//     direction are confirmed. The values of the first round are not reused, because they were used
//     to select the metrics. A regression is confirmed at once, even if the first round goes on for
//     other benchmarks.
//  3. A benchmark may be slow only after another has run, which a filter omits. If one appeared
//     slower before the filter was applied, and has not regressed, run a round without the filter.
//  4. Start again with versions that alternate run by run, if the time slices may have hidden a
//     regression or caused one.
//
// A false alarm requires an error in both rounds, so each round may use the square root of the
// allowed error.

import type { Row } from "../../../reports/model/result.ts";
import {
  type AbTestOptions,
  type MeasurePair,
  type PairedRows,
  Round,
  type RoundPlan,
  type Side,
} from "./round.ts";
import { getMetric, type RunSet } from "./run-set.ts";
import { isFavoured } from "./slices/favoured.ts";
import {
  computeRegression,
  type GateRules,
  getMinChange,
  LIKELY_ALPHA,
  type MetricVerdict,
  RESOLUTION_FACTOR,
} from "./verdict/comparison.ts";
import { combineVerdicts, type GateEvaluation } from "./verdict/evaluation.ts";

/**
 * The fraction of the allowed error for the round without a filter. Its metrics are selected by
 * weak evidence, so that round cannot rely on the first.
 */
const UNFILTERED_ERROR = 0.1;

/** Returns a function that measures the two sides one after the other. */
export function createSequentialMeasurer(
  measure: (side: Side, undecided?: ReadonlySet<string>) => Promise<RunSet | undefined>,
): MeasurePair {
  return (order, _, undecided) => measureInTurn(order, (side) => measure(side, undecided));
}

/** Returns undefined if a side was interrupted. */
export async function measureInTurn<T>(
  order: readonly [Side, Side],
  measure: (side: Side) => Promise<T | undefined>,
): Promise<Record<Side, T> | undefined> {
  const first = await measure(order[0]);
  const second = first && (await measure(order[1]));
  if (!first || !second) return undefined;
  return order[0] === "base" ? { base: first, head: second } : { base: second, head: first };
}

/** Returns the combined evaluation of all rounds, or undefined if interrupted. */
export async function runAbTest(options: AbTestOptions): Promise<GateEvaluation | undefined> {
  const evaluation = await runWithFallback(options);
  const { doubt: reason } = options;
  if (evaluation === undefined || reason === undefined) return evaluation;
  const metrics = evaluation.metrics.map((metric): MetricVerdict => {
    if (hasRegressed(metric) || metric.isLimitOnly || metric.isNew) return metric;
    const { runsNeeded: _, isTooNoisy: __, hasEndedEarly: ___, ...kept } = metric;
    return { ...kept, verdict: "insufficient", reason };
  });
  return { ...evaluation, metrics, verdict: combineVerdicts(metrics, evaluation) };
}

async function runWithFallback(options: AbTestOptions): Promise<GateEvaluation | undefined> {
  const { fallback, rules } = options;
  const sliced = await new AbTest(options).run();
  // Wrong work fails the gate at any speed, and might not happen again.
  if (!fallback || !sliced || sliced.metrics.some(({ head }) => head.wrongWork)) return sliced;
  const side = sliced.verdict === "regressed" ? "base" : "head";
  const reason = describeFavour(fallback.rows, side, rules.minChange);
  if (reason === undefined) return sliced;
  options.onFallback?.(reason);
  const { isPaired: _, ...unpaired } = rules;
  const again = await new AbTest({ ...options, rules: unpaired, measure: fallback.measure }).run();
  return again && { ...again, notes: [`measured again run by run: ${reason}`, ...again.notes] };
}

/** Describes a benchmark in which a version is worse without a pause than the slices have shown. */
function describeFavour(rows: PairedRows, side: Side, margin: number): string | undefined {
  const name = ({ engine, benchmark }: Row) => `${engine} ${benchmark}`;
  const names = new Set(rows.head.filter(({ slices }) => slices).map(name));
  const found = [...names].find((wanted) => {
    const select = (from: Side) => rows[from].filter((row) => name(row) === wanted);
    const evidence = { margin, errorRate: LIKELY_ALPHA / names.size };
    return isFavoured(select(side), select(side === "head" ? "base" : "head"), evidence);
  });
  return found && `time slices favoured ${side} in ${found}`;
}

class AbTest {
  readonly #options: AbTestOptions;
  readonly #first: Round;
  readonly #later: Round[] = [];
  /** The verdicts that replace those of the first round, by the name of the metric. */
  readonly #retests = new Map<string, MetricVerdict>();

  constructor(options: AbTestOptions) {
    this.#options = options;
    this.#first = new Round(options, { alpha: Math.sqrt(options.rules.alpha) });
  }

  /** Returns undefined if interrupted. */
  async run(): Promise<GateEvaluation | undefined> {
    return (await this.#runRounds()) ? this.#combineRounds() : undefined;
  }

  async #runRounds(): Promise<boolean> {
    const first = this.#first;
    while (!first.isOver) {
      if (!(await first.runToNextAnalysis())) return false;
      if (first.isOver) break;
      if (!(await this.#confirm(first.listDecided().filter(hasRegressed)))) return false;
      // Extra runs cannot change the verdict of a gate that has failed.
      if (this.#hasFailed()) first.skipExtraAnalyses();
    }
    if (!(await this.#confirm(first.listDecided()))) return false;
    if (!this.#hasFailed() && first.reopen(this.#retests.keys())) return this.#runRounds();
    return this.#retestUnfiltered();
  }

  #combineRounds(): GateEvaluation {
    const first = this.#first.evaluation;
    if (this.#later.length === 0) return first;
    const rounds = [first, ...this.#later.map(({ evaluation }) => evaluation)];
    // A second round adds a metric if it finds wrong work that the first did not.
    const byName = first.metrics.map((metric) => [metric.name, metric] as const);
    const metrics = [...new Map([...byName, ...this.#retests]).values()];
    const confirmationNotes = metrics.some(needsConfirmation)
      ? ["differences were confirmed in a second round"]
      : [];
    const notes = [...new Set([...rounds.flatMap((round) => round.notes), ...confirmationNotes])];
    const byGap = rounds.flatMap((round) => round.gaps.map((gap) => [gap.name, gap] as const));
    const gaps = [...new Map(byGap).values()];
    const { rules } = rounds.at(-1)!;
    return {
      ...first,
      metrics,
      notes,
      gaps,
      rules,
      verdict: combineVerdicts(metrics, { gaps, rules }),
    };
  }

  #hasFailed(): boolean {
    return [...this.#retests.values()].some(hasRegressed);
  }

  /** Confirms the differences that have had no second round. Returns false if interrupted. */
  async #confirm(decided: readonly MetricVerdict[]): Promise<boolean> {
    const metrics = decided.filter(
      (each) => needsConfirmation(each) && !this.#retests.has(each.name),
    );
    if (metrics.length === 0) return true;
    const retests = await this.#retest(metrics, { alpha: Math.sqrt(this.#options.rules.alpha) });
    for (const retest of retests ?? []) {
      const first = metrics.find(({ name }) => name === retest.name)!;
      this.#retests.set(retest.name, {
        ...mergeRounds(first, retest),
        ...(first.ratio && { firstRound: first }),
      });
    }
    return retests !== undefined;
  }

  /** Tests a metric again if it was slower in the unfiltered runs, but has not regressed. */
  async #retestUnfiltered(): Promise<boolean> {
    if (![this.#first, ...this.#later].some(({ hasFiltered }) => hasFiltered)) return true;
    const { rules } = this.#options;
    const verdicts = new Map(
      this.#combineRounds().metrics.map((each) => [each.name, each.verdict]),
    );
    const hidden = this.#first.evaluateUnfiltered().metrics.filter((metric) => {
      return verdicts.get(metric.name) !== "regressed" && isLikelySlower(metric, rules);
    });
    if (hidden.length === 0) return true;
    const alpha = UNFILTERED_ERROR * rules.alpha;
    const retests = await this.#retest(hidden, { alpha, isUnfiltered: true });
    for (const retest of retests ?? []) {
      if (retest.verdict !== "regressed" && retest.verdict !== "insufficient") continue;
      const reason = `${retest.reason ?? "slower"} when the other benchmarks run too`;
      this.#retests.set(retest.name, { ...retest, reason });
    }
    return retests !== undefined;
  }

  /** Runs a second round for some metrics. Returns undefined if interrupted. */
  async #retest(
    toConfirm: readonly MetricVerdict[],
    plan: RoundPlan,
  ): Promise<readonly MetricVerdict[] | undefined> {
    const round = new Round(this.#options, { ...plan, toConfirm, template: this.#first.firstPair });
    while (!round.isOver) {
      if (!(await round.runToNextAnalysis())) return undefined;
      if (plan.isUnfiltered || round.listDecided().some(hasRegressed)) round.skipExtraAnalyses();
    }
    this.#later.push(round);
    return round.evaluation.metrics;
  }
}

function hasRegressed({ verdict }: MetricVerdict): boolean {
  return verdict === "regressed";
}

/** Whether a few runs suggest a slowdown that the gate promises to rule out. */
function isLikelySlower(metric: MetricVerdict, rules: GateRules): boolean {
  const { verdict, ratio, p, extremeRuns } = metric;
  // One run that takes twice as long is common on any machine.
  const isRepeatedOrLarge = extremeRuns?.isHeadAlone && extremeRuns.count * extremeRuns.factor >= 4;
  if (verdict === "regressed" || isRepeatedOrLarge) return true;
  // Among five pairs, one outlier makes any slowdown insignificant, so a large one needs no test.
  const factor = p <= LIKELY_ALPHA ? RESOLUTION_FACTOR : 2 * RESOLUTION_FACTOR;
  return computeRegression(metric, ratio ?? 1) >= factor * getMinChange(metric, rules);
}

function mergeRounds(first: MetricVerdict, second: MetricVerdict): MetricVerdict {
  if (second.head.wrongWork !== undefined) return second;
  if (second.verdict === first.verdict || second.verdict === "insufficient") return second;
  if (first.extremeRuns !== undefined && second.extremeRuns !== undefined) {
    return { ...second, verdict: "insufficient", reason: first.reason! };
  }
  const direction = first.verdict === "regressed" ? "worse" : "better";
  const reason = `${direction} in the first round, which the second did not confirm`;
  return { ...second, verdict: "unchanged", reason };
}

function needsConfirmation({ verdict, violation, head }: MetricVerdict): boolean {
  // A lost write or a maximum over its limit has happened, even if the second round has none.
  const { count, limitsEachRun } = getMetric(head);
  if (violation !== undefined && (limitsEachRun || count !== undefined)) return false;
  return head.wrongWork === undefined && (verdict === "regressed" || verdict === "improved");
}
