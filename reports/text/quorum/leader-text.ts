// States which quorum setting is the fastest without stale reads (analysis/quorum/leader.ts).

import { computeLineLatencyNs, isContradictedByModel } from "../../analysis/quorum/candidates.ts";
import {
  countLostUpdates,
  countLostWrites,
  type FreshLeader,
  isClean,
} from "../../analysis/quorum/leader.ts";
import type { QuorumLine } from "../../analysis/quorum/quorums.ts";
import { RANKING_RUNS_MIN } from "../../analysis/verdict.ts";
import { formatCount, formatDigits, formatNanoseconds, joinWithConjunction } from "../../format.ts";
import { describeRunsNeeded, EQUIVALENT } from "../comparison-text.ts";
import { formatLineName } from "./names.ts";

/** Completes the phrase "the settings ...". */
export const LEADER_CRITERIA: Readonly<Record<FreshLeader["criterion"], string>> = {
  fresh: "without stale reads",
  "fresh and durable": "without stale reads or lost writes",
  "keeps updates": "without stale reads or lost updates",
  safe: "able to survive a lost node without stale reads or lost writes",
};

/** Also names the fastest setting overall, if that is another one. */
export function describeFreshLeader(leader: FreshLeader, lines: readonly QuorumLine[]): string {
  const { line, faster } = leader;
  const criterion = LEADER_CRITERIA[leader.criterion];
  const describeLine = (each: QuorumLine) =>
    `${formatLineName(each, lines)}, median ${formatNanoseconds(computeLineLatencyNs(each))}`;
  const more = faster
    ? ` Fastest overall: ${describeLine(faster)}, but ${describeDrawbacks(faster)}.`
    : "";
  const first = `Fastest setting ${criterion}: ${describeLine(line)}.${more}`;
  if (leader.hasTooFewRuns) {
    const requirement = `a ranking requires ${RANKING_RUNS_MIN} runs each`;
    return `${first} This order may be due to chance: ${requirement}.`;
  }
  const pairs = leader.ties.map((tie) => ({ ...tie, name: formatLineName(tie.line, lines) }));
  const ties = (["equivalent", "inconclusive"] as const).flatMap((verdict) => {
    const tied = pairs.filter((pair) => pair.verdict === verdict);
    const names = joinWithConjunction(tied.map(({ name }) => name));
    if (tied.length === 0) return [];
    if (verdict === "equivalent") return [`${EQUIVALENT} to ${names}`];
    return [`inconclusive against ${names}; ${describeRunsNeeded(tied, line.set!.repeatSeconds)}`];
  });
  if (ties.length === 0) return first;
  return `No clear winner ${criterion}: ${describeLine(line)}, is ${ties.join(", and ")}.${more}`;
}

function describeDrawbacks(line: QuorumLine): string {
  const stale = line.stale!.median;
  const lostWrites = countLostWrites(line);
  const lostUpdates = countLostUpdates(line);
  if (isClean(line) && lostUpdates > 0) return `it lost ${formatCount(lostUpdates)} updates`;
  if (isClean(line)) return "one lost node can stop it or lose its writes";
  if (stale === 0 && lostWrites === 0 && !isContradictedByModel(line))
    return "its reads may be stale";
  return [
    ...(stale > 0 ? [`${formatDigits(stale)} % of its reads were stale`] : []),
    ...(stale === 0 && isContradictedByModel(line)
      ? ["the model predicts stale reads for it"]
      : []),
    ...(lostWrites > 0 ? [`${formatCount(lostWrites)} acknowledged writes were lost`] : []),
  ].join(", and ");
}
