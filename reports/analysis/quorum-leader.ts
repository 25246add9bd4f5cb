// Finds the quorum setting with the lowest latency and without stale reads or lost writes. This is
// the answer of a report whose result has no requirements.

import { joinWithConjunction } from "../text/choice-sentences.ts";
import { formatCount, formatDigits, formatDuration, formatNanoseconds } from "../text/format.ts";
import { findQuorumOverlap } from "./acknowledgements.ts";
import { describeRunsNeeded, EQUIVALENT } from "./comparison-text.ts";
import { computeSpread } from "./groups.ts";
import { explainWithheldVerdict } from "./left-out.ts";
import { findMetric } from "./metrics.ts";
import { findNodeLossEffect, survivesNodeLoss } from "./node-loss.ts";
import { isOverloaded } from "./overload.ts";
import { computeLineLatencyNs, isContradictedByModel } from "./quorum-candidates.ts";
import { computeRowLatencyNs } from "./quorum-latency.ts";
import { formatLineName, type QuorumLine } from "./quorums.ts";
import { variesRepairSwitches } from "./recovery.ts";
import { RANKING_RUNS_MIN, rankGroups } from "./verdict.ts";

export interface FreshLeader {
  readonly line: QuorumLine;
  readonly runnerUp: QuorumLine | undefined;
  /** `only`: there is no runner-up. `unranked`: there are too few runs for a comparison. */
  readonly lead: "only" | "clear" | "tied" | "unranked";
  /** What the compared settings have in common, such as `without stale reads`. */
  readonly criterion: string;
  /** The complete finding, which also names the fastest setting overall if that is another one. */
  readonly text: string;
}

/** Counts the acknowledged writes that the store lost, over all runs of a setting. */
function countLostWrites({ rows }: QuorumLine): number {
  return rows.reduce((sum, { staleness }) => sum + (staleness?.gone ?? 0), 0);
}

const WEIGHTED_LATENCY = { ...findMetric("p50")!, read: computeRowLatencyNs };

function isClean(line: QuorumLine): boolean {
  return line.stale!.median === 0 && countLostWrites(line) === 0 && !isContradictedByModel(line);
}

function isSafe({ rows: [row] }: QuorumLine): boolean {
  return findQuorumOverlap(row!) === "yes" && survivesNodeLoss(findNodeLossEffect(row!));
}

/**
 * Returns undefined if there is no such setting, or if the settings are not comparable.
 *
 * @param prefersSafe whether only settings that survive the loss of a node compete, if any does
 */
export function findFreshLeader(
  lines: readonly QuorumLine[],
  prefersSafe = false,
): FreshLeader | undefined {
  const checked = lines.filter(({ stale }) => stale !== undefined);
  if (new Set(checked.map(({ set }) => set)).size !== 1) return undefined;
  if (explainWithheldVerdict(checked) !== undefined) return undefined;
  if (variesRepairSwitches(checked.flatMap(({ rows }) => rows))) return undefined;
  const groups = checked[0]!.set!.groups.filter(({ rows }) => !rows.some(isOverloaded));
  const ranking = rankGroups(groups, WEIGHTED_LATENCY);
  const sorted = ranking.places.flat().flatMap((group) => {
    return checked
      .filter(({ rows }) => rows === group.rows)
      .map((line) => ({ ...line, line, group }));
  });
  const clean = sorted.filter(isClean);
  const safe = prefersSafe ? clean.filter(isSafe) : [];
  const [fastestClean, ...otherClean] = safe.length > 0 ? safe : clean;
  if (fastestClean === undefined) return undefined;
  const fastest = sorted[0]!;
  const isRanked = sorted.every(({ rows }) => rows.length >= RANKING_RUNS_MIN);
  const describeLine = (line: QuorumLine) =>
    `${formatLineName(line, lines)}, median ${formatNanoseconds(computeLineLatencyNs(line))}`;
  const isAhead = ranking.compare(fastest.group, fastestClean.group).verdict === "better";
  const isFaster = isRanked ? isAhead : fastestClean !== fastest;
  const more = isFaster
    ? ` Fastest overall: ${describeLine(fastest)}, but ${describeDrawbacks(fastest)}.`
    : "";
  const lost = checked.some((line) => countLostWrites(line) > 0) ? " or lost writes" : "";
  const criterion =
    safe.length > 0
      ? "able to survive a lost node without stale reads or lost writes"
      : `without stale reads${lost}`;
  const leader = { line: fastestClean.line, runnerUp: otherClean[0]?.line, criterion };
  const conclude = (lead: FreshLeader["lead"], text: string): FreshLeader => {
    return { ...leader, lead: otherClean.length === 0 ? "only" : lead, text };
  };
  const first = `Fastest setting ${criterion}: ${describeLine(fastestClean)}.${more}`;
  if (!isRanked && sorted.length > 1) {
    const requirement = `a ranking requires ${RANKING_RUNS_MIN} runs each`;
    return conclude("unranked", `${first} This order may be due to chance: ${requirement}.`);
  }
  const pairs = otherClean.map(({ line, group }) => {
    return { name: formatLineName(line, lines), ...ranking.compare(fastestClean.group, group) };
  });
  const ties = (["equivalent", "inconclusive"] as const).flatMap((verdict) => {
    const tied = pairs.filter((pair) => pair.verdict === verdict);
    const names = joinWithConjunction(tied.map(({ name }) => name));
    if (tied.length === 0) return [];
    if (verdict === "equivalent") return [`${EQUIVALENT} to ${names}`];
    return [`inconclusive against ${names}; ${describeRunsNeeded(tied)}`];
  });
  if (ties.length === 0) return conclude("clear", first);
  const tie = `${describeLine(fastestClean)}, is ${ties.join(", and ")}`;
  return conclude("tied", `No clear winner ${criterion}: ${tie}.${more}`);
}

function describeDrawbacks(line: QuorumLine): string {
  const stale = line.stale!.median;
  const lostWrites = countLostWrites(line);
  if (isClean(line)) {
    const survives = survivesNodeLoss(findNodeLossEffect(line.rows[0]!));
    return survives ? "its reads may be stale" : "one lost node can stop it or lose its writes";
  }
  return [
    ...(stale > 0
      ? [`${formatDigits(stale)} % of its reads were stale${describeStaleness(line)}`]
      : []),
    ...(stale === 0 && isContradictedByModel(line)
      ? ["the model predicts stale reads for it"]
      : []),
    ...(lostWrites > 0 ? [`${formatCount(lostWrites)} acknowledged writes were lost`] : []),
  ].join(", and ");
}

/** Describes how far out of date the stale reads were, as a clause to append to a sentence. */
function describeStaleness({ rows }: QuorumLine): string {
  const median = computeSpread(rows.map(({ staleness }) => staleness?.behindMs?.p50))?.median;
  return median === undefined ? "" : `, half of them by more than ${formatDuration(median)}`;
}
