// States how a repeat agrees with its original, for the terminal and for pages.

import { formatPair, RATIO_CHANGE_MAX } from "../analysis/agreement.ts";
import { formatCount, formatDigits } from "../format.ts";
import { type Agreement, type ComparedPair, OUTCOMES, type Outcome } from "../model/agreement.ts";
import { sum } from "../sum.ts";
import { describeRunsNeeded, formatInterval } from "./comparison-text.ts";

export const PAIR_COLUMNS = ["pair", "outcome", "original", "now"] as const;

export function formatPairCells(pair: ComparedPair): string[] {
  const ratios = [pair.before, pair.now].map((comparison) => {
    return (
      `${formatDigits(comparison.ratio)}x (${formatInterval(comparison)}), ` +
      `${comparison.verdict}`
    );
  });
  return [`${formatPair(pair)}: ${pair.metric}`, pair.outcome, ...ratios];
}

/** Returns `3 pairs: 1 disagrees, 2 agree`. */
export function formatCounts({ counts }: Pick<Agreement, "counts">): string {
  const phrases = {
    disagrees: ["disagrees", "disagree"],
    changed: ["has a different ratio", "have a different ratio"],
    inconclusive: ["is inconclusive", "are inconclusive"],
    agrees: ["agrees", "agree"],
  };
  const parts = OUTCOMES.filter((outcome) => counts[outcome] > 0).map((outcome) => {
    return `${formatCount(counts[outcome])} ${phrases[outcome][counts[outcome] === 1 ? 0 : 1]}`;
  });
  const total = sum(Object.values(counts));
  if (total === 0) return "no pair was compared";
  return `${formatCount(total)} ${total === 1 ? "pair" : "pairs"}: ${parts.join(", ")}`;
}

const CONCLUSIONS: Readonly<Record<Outcome, string>> = {
  disagrees: "The repeat disagrees with the original",
  changed: "The repeat found different ratios than the original",
  inconclusive: "The repeat is inconclusive",
  agrees: "The compared pairs agree with the original",
};

/** Returns the sentences below the table of pairs, the conclusion first. */
export function describeAgreement(agreement: Agreement, repeatSeconds: number): string[] {
  const { outcome, counts, pairs, notCompared } = agreement;
  const lines = [
    outcome === undefined
      ? "No speeds were compared with the original."
      : `${CONCLUSIONS[outcome]} (${formatCounts(agreement)}).`,
  ];
  if (sum(Object.values(counts)) > pairs.length) {
    lines.push(`The table shows the ${pairs.length} most serious pairs.`);
  }
  const inconclusive = pairs
    .filter((pair) => pair.outcome === "inconclusive")
    .map(({ now }) => now);
  if (inconclusive.length > 0)
    lines.push(`For the inconclusive pairs, ${describeRunsNeeded(inconclusive, repeatSeconds)}.`);
  if (pairs.length > 0) {
    const ratio = `its ratio changed by a factor of at most ${RATIO_CHANGE_MAX}`;
    lines.push(`A pair agrees if its verdict is the same and ${ratio}.`);
  }
  return [
    ...lines,
    ...notCompared.map(({ reason, names }) => `Not compared (${reason}): ${names}.`),
  ];
}
