// Decides whether a rerun agrees with its original result. Absolute speeds depend on the machine,
// so the ratio within each pair of entries (stores or configurations) is compared instead. `before`
// refers to the original result, and `now` to the rerun.
//
//  1. Both results are ranked as in their reports, which gives two verdicts for each pair.
//  2. A third ranking, of each new value divided by the original value, shows whether the ratio of
//     a pair has changed significantly. Its error rate is shared by all pairs of all sets.
//  3. Only such a change can make a pair disagree, so unchanged stores disagree by chance in at
//     most `DEFAULT_ERROR_RATE` of reruns.

import {
  type Agreement,
  type ComparedPair,
  OUTCOMES,
  type Outcome,
  type RepeatedSet,
} from "../model/agreement.ts";
import type { ClaimVerdict } from "../model/claims.ts";
import { findMetric } from "./metrics/metrics.ts";
import { type Comparison, DEFAULT_ERROR_RATE } from "./statistics/compare.ts";
import { restoreSamples } from "./statistics/noise.ts";
import { rank } from "./statistics/ranking.ts";

/** Ratios differ between machines, so one that changes by less than this factor still agrees. */
export const RATIO_CHANGE_MAX = 1.5;
/** A result lists this many pairs, the most serious first, and only counts the rest. */
const PAIRS_LISTED_MAX = 25;

type Entry = RepeatedSet["entries"][number];

/** A rerun's result includes one claim with this text, for programs that read only the claims. */
export const AGREEMENT_CLAIM = "all pairs have the order and the ratio of the original";

export const CLAIM_VERDICT_BY_OUTCOME: Readonly<Record<Outcome, ClaimVerdict>> = {
  disagrees: "fails",
  changed: "fails",
  inconclusive: "undecided",
  agrees: "holds",
};

interface PairSummary extends Pick<Agreement, "outcome" | "counts" | "pairs"> {
  /** The names of the pairs that were inconclusive in the original, and have not changed. */
  readonly undecided: readonly string[];
}

export function comparePairs(sets: readonly RepeatedSet[]): PairSummary {
  const all = sets.flatMap((set) => compareSet(set, DEFAULT_ERROR_RATE / sets.length));
  const pairs = all.filter((pair): pair is ComparedPair => pair.outcome !== undefined);
  const measureChange = ({ before, now }: ComparedPair) =>
    Math.abs(Math.log(now.ratio / before.ratio));
  pairs.sort((x, y) => {
    const order = OUTCOMES.indexOf(x.outcome) - OUTCOMES.indexOf(y.outcome);
    return order || measureChange(y) - measureChange(x);
  });
  const counts = { disagrees: 0, changed: 0, inconclusive: 0, agrees: 0 };
  for (const { outcome } of pairs) counts[outcome]++;
  const isIncomplete = sets.some(({ entries }) => entries.some((item) => item.before && !item.now));
  const outcome = OUTCOMES.find(
    (item) => counts[item] > 0 || (item === "inconclusive" && isIncomplete),
  );
  return {
    ...(outcome && { outcome }),
    counts,
    pairs: pairs.slice(0, PAIRS_LISTED_MAX),
    undecided: all.filter((pair) => pair.outcome === undefined).map(formatPair),
  };
}

function compareSet({ title, metric, entries }: RepeatedSet, errorRate: number) {
  const better = findMetric(metric)?.better ?? "higher";
  const rankRuns = (side: "before" | "now") => {
    const ranked = entries.filter((entry) => entry[side] !== undefined);
    const restore = (entry: Entry) =>
      restoreSamples(entry[side]!, entry.overheadFactors?.[side], entry.modelErrors?.[side]);
    return rank(new Map(ranked.map((entry) => [entry, restore(entry)])), { better });
  };
  const originalRanking = rankRuns("before");
  const rerunRanking = rankRuns("now");
  const common = originalRanking.places.flat().filter((entry) => entry.now !== undefined);
  const changes = rank(new Map(common.map((item) => [item, divideRuns(item)])), {
    errorRate,
    margin: 0,
  });
  return common.flatMap((a, i) => {
    return common.slice(i + 1).flatMap((b) => {
      const before = originalRanking.compare(a, b);
      const now = rerunRanking.compare(a, b);
      // Skipped, because with fewer than two common repeats the interval is infinite, which JSON
      // cannot represent.
      if (Math.min(before.runs, now.runs) < 2) return [];
      const { verdict } = changes.compare(a, b);
      const outcome = classify(before, now, verdict === "better" || verdict === "worse");
      const names = { set: title, metric, a: a.name, b: b.name };
      return [
        { ...names, before: toStoredComparison(before), now: toStoredComparison(now), outcome },
      ];
    });
  });
}

/** The two results are independent, so any fixed pairing of their runs is valid. */
function divideRuns({ before, now }: Entry): Map<number, number> {
  const common = now!.slice(0, before!.length);
  return new Map(common.map(([, value], i) => [i, value / before![i]![1]]));
}

/**
 * Returns undefined if the original verdict was inconclusive and the ratio has not changed much.
 */
function classify(before: Comparison, now: Comparison, hasChanged: boolean): Outcome | undefined {
  const isLargeChange =
    Math.max(now.ratio / before.ratio, before.ratio / now.ratio) > RATIO_CHANGE_MAX;
  const isSame = before.verdict === now.verdict;
  const areDecided = before.verdict !== "inconclusive" && now.verdict !== "inconclusive";
  if (hasChanged && areDecided && !isSame) return "disagrees";
  if (hasChanged && isLargeChange) return "changed";
  if (before.verdict === "inconclusive") return undefined;
  return isSame && !isLargeChange ? "agrees" : "inconclusive";
}

function toStoredComparison({
  verdict,
  ratio,
  interval,
  runsNeeded,
}: Comparison): ComparedPair["now"] {
  return {
    verdict,
    ratio: roundValue(ratio),
    interval: [roundValue(interval[0]), roundValue(interval[1])],
    ...(runsNeeded !== undefined && { runsNeeded }),
  };
}

/** Rounds to five significant digits; no measurement is more precise than that. */
export function roundValue(value: number): number {
  return Number(value.toPrecision(5));
}

/** Results store this name. */
export function formatPair({ set, a, b }: Pick<ComparedPair, "set" | "a" | "b">): string {
  return `${a} / ${b} in ${set}`;
}
