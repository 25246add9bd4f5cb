// Formats comparisons as text, so that all outputs state a verdict in the same way.

import { HELD_UP } from "../analysis/metrics/held-up.ts";
import { PRACTICAL_SECONDS_MAX } from "../analysis/practical-time.ts";
import {
  type Comparison,
  DEFAULT_ERROR_RATE,
  DEFAULT_MARGIN,
  RUNS_NEEDED_MAX,
} from "../analysis/statistics/compare.ts";
import { formatCountWithNoun, formatDigits } from "../format.ts";

export const WITHIN_OVERHEAD = "the lead is within the overhead of a driver";
export const WITHIN_MODEL_ERROR = "the difference is within the model's error";
export const IN_PRACTICAL_TIME = `in ${PRACTICAL_SECONDS_MAX / 60} minutes`;
export const TOO_SMALL = `the difference is too small to resolve ${IN_PRACTICAL_TIME}`;

type Obstacles = {
  readonly [Name in "isWithinOverhead" | "isWithinModelError" | "isHeldUp"]?: true | undefined;
};

interface OpenComparison extends Obstacles, Pick<Comparison, "runsNeeded"> {
  /** The rival, if one entry is compared with several. */
  readonly name?: string;
}

/** Returns why no number of runs would give a verdict; undefined if more runs may give one. */
export function findVerdictObstacle(comparison: Obstacles): string | undefined {
  if (comparison.isHeldUp) return HELD_UP;
  if (comparison.isWithinOverhead) return WITHIN_OVERHEAD;
  return comparison.isWithinModelError && WITHIN_MODEL_ERROR;
}

/** Returns `1.98 to 2.10`, or `1.20 to 2.60; paired runs, the medians give 1.43`. */
export function formatInterval({
  interval: [low, high],
  medianRatio,
}: Pick<Comparison, "interval" | "medianRatio">): string {
  const note = medianRatio === undefined ? "" : `; ${describeMedianRatio(medianRatio)}`;
  if (!Number.isFinite(high)) return `at least ${formatDigits(low)}${note}`;
  return `${formatDigits(low)} to ${formatDigits(high)}${note}`;
}

export function describeMedianRatio(medianRatio: number): string {
  return `paired runs, the medians give ${formatDigits(medianRatio)}`;
}

/**
 * Describes how many runs would decide inconclusive comparisons, such as `about 12 runs of each
 * would decide`. If their reasons differ, each reason says to which of them it applies.
 *
 * @param repeatSeconds how long one more run of each takes; 0 if that is unknown
 * @param noun the command's term for its runs, in the plural
 */
export function describeRunsNeeded(
  comparisons: readonly OpenComparison[],
  repeatSeconds: number,
  noun = "runs",
): string {
  const byReason = Map.groupBy(comparisons, findVerdictObstacle);
  const parts = [...byReason].map(([reason, same]) => {
    const text = reason ?? describeMissingRuns(same, repeatSeconds, noun);
    if (byReason.size === 1) return text;
    const names = same.flatMap(({ name }) => name ?? []);
    if (names.length === same.length) return `against ${names.join(" and ")}, ${text}`;
    return `for ${formatCountWithNoun(same.length, "pair")}, ${text}`;
  });
  return parts.join("; ") || describeMissingRuns([], 0, noun);
}

function describeMissingRuns(
  comparisons: readonly OpenComparison[],
  repeatSeconds: number,
  noun: string,
): string {
  const needed = Math.max(0, ...comparisons.map(({ runsNeeded = 0 }) => runsNeeded));
  if (needed === 0) return `more ${noun} are needed`;
  if (needed * repeatSeconds >= PRACTICAL_SECONDS_MAX) return TOO_SMALL;
  if (needed < RUNS_NEEDED_MAX) return `about ${needed} ${noun} of each would decide`;
  return `${needed} or more ${noun} of each, or longer ones, would be needed to decide`;
}

/** The verdict `equivalent` at the default margin. */
export const EQUIVALENT = `equivalent (within ${100 * DEFAULT_MARGIN} %)`;

/**
 * Returns `2.04 times lmdb (95 % interval: 1.98 to 2.10)` for the default error rate.
 *
 * @param object the text that follows the word "times"
 */
export function describeRatio(comparison: Comparison, object: string): string {
  const { ratio } = comparison;
  const times = Number.isFinite(ratio) ? formatDigits(ratio) : "an unknown number of";
  const confidence = 100 - 100 * DEFAULT_ERROR_RATE;
  return `${times} times ${object} (${confidence} % interval: ${formatInterval(comparison)})`;
}

/**
 * Returns the verdict at the default margin for a table cell. An inconclusive verdict includes the
 * number of runs needed.
 */
export function describeVerdict(comparison: Comparison, repeatSeconds: number): string {
  const { verdict } = comparison;
  if (verdict === "equivalent") return EQUIVALENT;
  return verdict === "inconclusive"
    ? `${verdict}; ${describeRunsNeeded([comparison], repeatSeconds)}`
    : verdict;
}
