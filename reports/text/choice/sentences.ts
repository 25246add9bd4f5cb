// The names and phrases that describe the engines of a `Choice`. A row's `wishes` are the user's
// requirements, each with a verdict ("kept" means met), and its `misses` are those that it fails.

import { markBinding } from "../../analysis/bindings.ts";
import {
  decidesNothing,
  findDurabilityOverride,
  findInconclusivePairs,
  findSecondsToDecide,
  lacksSustainedRun,
  listNotMeasured,
  listTrialCounts,
  type OpenChoice,
} from "../../analysis/choice/rivals.ts";
import { formatMetric } from "../../analysis/metrics/metrics.ts";
import { PRACTICAL_SECONDS_MAX } from "../../analysis/practical-time.ts";
import { type Interval, RUNS_NEEDED_MAX } from "../../analysis/statistics/compare.ts";
import {
  formatCountRange,
  formatCountWithNoun,
  formatDigits,
  formatNanoseconds,
  formatRate,
  joinWithConjunction,
} from "../../format.ts";
import type {
  Choice,
  ChoiceRow,
  EvaluatedRequirement,
  OrderedPair,
  SustainedRun,
  TrialsNeeded,
} from "../../model/choice.ts";
import { getStore } from "../../stored/rows.ts";
import {
  describeRunsNeeded,
  findVerdictObstacle,
  formatInterval,
  IN_PRACTICAL_TIME,
  TOO_SMALL,
} from "../comparison-text.ts";
import { nameEngines } from "../names/engine-names.ts";

/** Returns a sentence if the trials of some engines sampled their trace. */
export function describeTraceShares(rows: readonly ChoiceRow[]): string[] {
  const shares = rows.flatMap(({ engine, traceShare = 1 }) => {
    return traceShare < 1
      ? `${formatMetric("share", traceShare)} for ${formatEngineLabel(engine, rows)}`
      : [];
  });
  if (shares.length === 0) return [];
  return [`Each trial replayed evenly spaced parts of the trace: ${joinWithConjunction(shares)}.`];
}

/** States the assumption that the ranking and the sizes on disk depend on. */
export function describeCompression(ratio: number): string {
  const percent = Number((100 * ratio).toFixed(1));
  const values = ratio === 1 ? "do not compress" : `compress to ${percent} % of their size`;
  return `Measured with values that ${values}. If yours differ, set --compression-ratio.`;
}

/**
 * Returns the engine's name, with a mark for a binding, and with its durability level if that
 * differs from the requested one: `lmdb (binding)`, `mine (group)`.
 */
export function formatEngineLabel(engine: string, rows: readonly ChoiceRow[]): string {
  const level = findDurabilityOverride(engine, rows);
  const stores = new Map(rows.map((row) => [row.engine, getStore(row)]));
  const name = markBinding(
    nameEngines(stores).get(engine)?.name ?? engine,
    rows.some((row) => row.engine === engine && row.binding),
  );
  return level === undefined ? name : `${name} (${level})`;
}

/**
 * Returns whether both engines ran at the same durability level, so that their ratio is meaningful.
 */
function hasSameDurability({ faster, slower }: OrderedPair, rows: readonly ChoiceRow[]): boolean {
  return findDurabilityOverride(faster, rows) === findDurabilityOverride(slower, rows);
}

/** Says how long an engine ran without a pause, as a phrase without a subject. */
export function describeSustainedRun(run: SustainedRun): string {
  const { seconds, opsPerSec, maxNs, overwrites } = run;
  const time = formatNanoseconds(1e9 * seconds);
  const rate = formatRate(opsPerSec);
  const data = overwrites ? `its data ${formatDigits(overwrites)} times` : "none of its data";
  return joinWithConjunction([
    `ran for ${time} without a pause at ${rate} operations/s`,
    ...(maxNs === undefined ? [] : [`took at most ${formatNanoseconds(maxNs)} for an operation`]),
    ...(overwrites === undefined ? [] : [`overwrote ${data}`]),
  ]);
}

/** Names what a faster engine had, in the terms of the ranking that this row is part of. */
export function describeAdvantage({ p99Ns }: ChoiceRow): string {
  return p99Ns === undefined ? "higher throughput" : "a lower p99";
}

/** Says that these engines were not measured: `lmdb and sqlite were not measured`. */
export function describeNotMeasured(engines: readonly string[]): string {
  return `${joinWithConjunction(engines)} ${engines.length === 1 ? "was" : "were"} not measured`;
}

/** Explains why other engines may be as fast as the leaders of these choices. */
export function explainRivals(
  choices: readonly Pick<Choice, "answer" | "rows" | "inconclusive" | "leaders" | "candidates">[],
): string {
  const pairs = choices.flatMap((each) => findInconclusivePairs(each, each.answer.engines[0]));
  const missing = [...new Set(choices.flatMap(({ rows }) => listNotMeasured(rows)))];
  const unconfirmed = choices.find((each) => lacksSustainedRun(each, each.answer.engines[0]));
  const causes = [
    ...(missing.length === 0 ? [] : [describeNotMeasured(missing)]),
    ...(unconfirmed ? [`${unconfirmed.answer.engines[0]} had no sustained run`] : []),
  ];
  const isRace = choices.length === 1 && choices[0]!.candidates !== undefined;
  const needed = (isRace && adviseOnRace(choices[0]!)) || describeTrialsNeeded(pairs);
  if (causes.length === 0) return needed;
  const others = pairs.length === 0 ? "" : `; for the others, ${needed}`;
  return `${causes.join(", and ")}${others}`;
}

/** Up to this bound on the loss, candidates are close. Above it, the trials are only noisy. */
const CLOSE_PERCENT_MAX = 20;

/** Returns a clause that says why no practical run would decide this choice. */
export function explainImpractical({ answer }: Pick<Choice, "answer">): string {
  const { lossBoundPercent: percent } = answer;
  if (percent === undefined) return TOO_SMALL;
  return percent <= CLOSE_PERCENT_MAX
    ? `the candidates are too close to tell apart ${IN_PRACTICAL_TIME}; choose by another column`
    : `the trials vary too much to decide ${IN_PRACTICAL_TIME}`;
}

/** Returns a clause that suggests a longer run, or advises against one; undefined if neither. */
export function adviseOnRace(choice: OpenChoice): string | undefined {
  const seconds = findSecondsToDecide(choice);
  if (seconds >= PRACTICAL_SECONDS_MAX)
    return decidesNothing(choice) ? undefined : explainImpractical(choice);
  if (seconds === 0) return undefined;
  return `with only the candidates, --seconds ${seconds} would probably decide`;
}

/**
 * Estimates the trials needed for the hardest comparison: `about 12 trials of each would decide
 * (--seconds 90)`. The stored field `startsNeeded` is a number of trials.
 */
export function describeTrialsNeeded(comparisons: readonly TrialsNeeded[]): string {
  const runs = comparisons.map((each) => ({ ...each, runsNeeded: each.startsNeeded ?? 0 }));
  const seconds = Math.max(0, ...comparisons.map(({ secondsNeeded = 0 }) => secondsNeeded));
  if (seconds >= PRACTICAL_SECONDS_MAX) return TOO_SMALL;
  const text = describeRunsNeeded(runs, 0, "trials");
  const isKnown =
    seconds > 0 &&
    runs.every((each) => each.runsNeeded < RUNS_NEEDED_MAX && !findVerdictObstacle(each));
  return isKnown ? `${text} (--seconds ${seconds})` : text;
}

/** Formats the confidence interval of a lead as speedup factors: `1.01 to 5.75`. */
export function formatSpeedupRange({ ciPercent }: Pick<OrderedPair, "ciPercent">): string {
  return ciPercent.map((percent) => formatDigits(toSpeedup(percent))).join(" to ");
}

/** 20 % faster is 1.2 times as fast. */
function toSpeedup(percent: number): number {
  return 1 + percent / 100;
}

/**
 * Returns the interval of a lead as factors. A lead over an engine that has left a race has no
 * upper end: the race stops as soon as the lower end decides, at a look whose error rate is so
 * small that the other end is far beyond anything that was measured.
 */
export function toShownInterval(
  { slower, ciPercent }: Pick<OrderedPair, "slower" | "ciPercent">,
  { candidates }: Pick<Choice, "candidates">,
): Interval {
  const [low, high] = ciPercent;
  const isBeaten = low > 0 && candidates?.includes(slower) === false;
  return [toSpeedup(low), isBeaten ? Number.POSITIVE_INFINITY : toSpeedup(high)];
}

/** Returns the parts of `2.00 times as fast (1.80 to 2.20)`, or with `(at least 1.80)`. */
export function formatFactor(
  pair: OrderedPair,
  choice: Pick<Choice, "candidates">,
): [factor: string, range: string] {
  const interval = toShownInterval(pair, choice);
  return [formatDigits(pair.ratio), ` (${formatInterval({ interval })})`];
}

/** Describes a lead, omitting the factor if the two engines ran at different durability levels. */
function describeLead(pair: OrderedPair, choice: Choice): string {
  const { rows, ratePerSec } = choice;
  const faster = formatEngineLabel(pair.faster, rows);
  if (!hasSameDurability(pair, rows)) return `slower than ${faster}`;
  const [ratio, range] = formatFactor(pair, choice);
  if (ratePerSec !== undefined) return `its p99 was ${ratio} times that of ${faster}${range}`;
  return `${faster} was ${ratio} times as fast${range}`;
}

/** If the ends of an interval differ by more than this factor, its ratio says nothing. */
const WIDE_FACTOR = 4;

/**
 * Describes an inconclusive comparison. Results of version 1 of the ranking method store no ratio
 * for such a pair.
 */
function describeInconclusiveComparison(choice: Choice, engine: string, best: string): string {
  const { rows, inconclusive, ratePerSec, candidates } = choice;
  const text = `inconclusive against ${formatEngineLabel(best, rows)}`;
  const pair = inconclusive?.find(({ ahead, behind }) => ahead === best && behind === engine);
  if (
    pair === undefined ||
    (candidates && toSpeedup(pair.ciPercent[1]) > WIDE_FACTOR * toSpeedup(pair.ciPercent[0])) ||
    findDurabilityOverride(best, rows) !== findDurabilityOverride(engine, rows)
  )
    return text;
  return (
    `${text}, which was ${formatDigits(pair.ratio)} times as ` +
    `fast${ratePerSec ? " by p99" : ""} (${formatSpeedupRange(pair)})`
  );
}

/** Tables show medians, which may be within a limit that a single trial has violated. */
export function describeMiss(text: string, requirements: readonly EvaluatedRequirement[]): string {
  const range = requirements.find(({ wish }) => wish === text)?.range;
  return `does not meet ${text}${range === undefined ? "" : `: measured ${range}`}`;
}

function describeUndecidedRequirement({ wish, range, problem }: EvaluatedRequirement): string {
  if (problem !== undefined) return `may or may not meet ${wish}: ${problem}`;
  return range === undefined
    ? `has no measurement to check against ${wish}`
    : `may or may not meet ${wish}: measured ${range}`;
}

/** Returns a line on how each engine fared. What casts doubt is in notes.ts instead. */
export function listChoiceReasons(choice: Choice): string[] {
  const { answer, rows, pairs, undecided } = choice;
  const best = answer.engines[0];
  return rows.flatMap((row) => {
    const { engine, misses = [], wishes = [], address, sustained, beaten, trials = 0 } = row;
    const winner = beaten?.by ?? best;
    const pair = pairs.find(({ faster, slower }) => faster === winner && slower === engine);
    // An engine that has missed rounds has fewer trials, and one that was beaten twice has more.
    const defeat = beaten ? `beaten after ${Math.min(trials, beaten.round)} trials: ` : "";
    const isUndecidedAgainstBest =
      engine !== best &&
      (choice.candidates?.includes(engine) ?? true) &&
      undecided.some((names) => names.includes(engine) && names.includes(best ?? ""));
    const reasons = [
      ...(row.shortfall === undefined ? [] : [`does not sustain the rate: ${row.shortfall}`]),
      ...(sustained === undefined ? [] : [sustained.problem ?? describeSustainedRun(sustained)]),
      ...misses.map((text) => describeMiss(text, wishes)),
      ...wishes.filter(({ verdict }) => verdict === "undecided").map(describeUndecidedRequirement),
      ...(pair === undefined ? [] : [defeat + describeLead(pair, choice)]),
      ...(isUndecidedAgainstBest ? [describeInconclusiveComparison(choice, engine, best!)] : []),
      ...(address === undefined
        ? []
        : [`runs at ${address}, so only client-side metrics are measured`]),
    ];
    return reasons.length === 0
      ? []
      : [`${formatEngineLabel(engine, rows)}: ${reasons.join("; ")}`];
  });
}

/** Returns `4 trials of each`, or `3 to 12 trials` if some engines stopped early. */
export function describeTrialCounts(choices: readonly Choice[]): string {
  const counts = choices.flatMap((choice) => {
    const trials = listTrialCounts(choice);
    return trials.length === 0 ? choice.starts : trials;
  });
  if (new Set(counts).size > 1) return `${formatCountRange(counts)} trials`;
  return `${formatCountWithNoun(counts[0]!, "trial")} of each`;
}
