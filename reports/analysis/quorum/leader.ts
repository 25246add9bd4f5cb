// Finds the quorum setting with the lowest latency among those that guarantee fresh reads, and have
// lost no write. The terminal and the report name it if a result has no requirements.

import { findExcessiveOmission } from "../left-out.ts";
import { LOST_UPDATES } from "../metrics/metrics.ts";
import { isOverloaded } from "../overload.ts";
import type { Comparison } from "../statistics/compare.ts";
import { RANKING_RUNS_MIN, rankGroups } from "../verdict.ts";
import { MEDIAN_LATENCY } from "./latency.ts";
import { findNodeLossEffect, survivesNodeLoss } from "./node-loss.ts";
import { guaranteesFreshReads, type QuorumLine } from "./quorums.ts";
import { variesRepairSwitches } from "./recovery.ts";

export interface FreshLeader {
  readonly line: QuorumLine;
  readonly runnerUp: QuorumLine | undefined;
  /** The leader's latency divided by that of the runner-up. */
  readonly margin: Comparison | undefined;
  /** `only`: there is no runner-up. `unranked`: there are too few runs for a comparison. */
  readonly lead: "only" | "clear" | "tied" | "unranked";
  /** What the compared settings have in common. A safe one also survives the loss of a node. */
  readonly criterion: "fresh" | "fresh and durable" | "keeps updates" | "safe";
  /** The fastest setting overall, if that is another one. */
  readonly faster: QuorumLine | undefined;
  /** The comparisons with the settings that may be as fast. */
  readonly ties: readonly (Comparison & { readonly line: QuorumLine })[];
  readonly hasTooFewRuns: boolean;
}

/** Counts the acknowledged writes that the store lost, over all runs of a setting. */
export function countLostWrites({ rows }: QuorumLine): number {
  return rows.reduce((sum, { staleness }) => sum + (staleness?.gone ?? 0), 0);
}

export function isClean(line: QuorumLine): boolean {
  return guaranteesFreshReads(line.rows) && countLostWrites(line) === 0;
}

export function countLostUpdates({ rows }: QuorumLine): number {
  return rows.reduce((sum, row) => sum + (LOST_UPDATES.read(row) ?? 0), 0);
}

/** Whether the setting lost updates that another of the conflict policies kept. */
function isOutdoneByPolicy(line: QuorumLine, others: readonly QuorumLine[]): boolean {
  const getPolicy = ({ rows: [row] }: QuorumLine) => row!.cluster?.conflicts;
  const isSafer = (other: QuorumLine) => {
    return getPolicy(other) !== getPolicy(line) && countLostUpdates(other) === 0;
  };
  return countLostUpdates(line) > 0 && others.some(isSafer);
}

function isSafe({ rows: [row] }: QuorumLine): boolean {
  return survivesNodeLoss(findNodeLossEffect(row!));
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
  if (findExcessiveOmission(checked) !== undefined) return undefined;
  if (variesRepairSwitches(checked.flatMap(({ rows }) => rows))) return undefined;
  // The levels and the engines of shared clusters are compared apart (level-comparison.ts).
  if (new Set(checked.map(({ rows }) => rows[0]!.rounds?.cluster)).size > 1) return undefined;
  const groups = checked[0]!.set!.groups.filter(({ rows }) => !rows.some(isOverloaded));
  const ranking = rankGroups(groups, MEDIAN_LATENCY);
  const sorted = ranking.places.flat().flatMap((group) => {
    return checked
      .filter(({ rows }) => rows === group.rows)
      .map((line) => ({ ...line, line, group }));
  });
  const fresh = sorted.filter(isClean);
  const clean = fresh.filter(({ line }) => !isOutdoneByPolicy(line, fresh));
  const plain = clean.length < fresh.length ? "keeps updates" : "fresh";
  const safe = prefersSafe ? clean.filter(isSafe) : [];
  const [fastestClean, ...otherClean] = safe.length > 0 ? safe : clean;
  if (fastestClean === undefined) return undefined;
  const fastest = sorted[0]!;
  const isRanked = sorted.every(({ group }) => {
    return ranking.compare(fastest.group, group).runs >= RANKING_RUNS_MIN;
  });
  const isAhead = ranking.compare(fastest.group, fastestClean.group).verdict === "better";
  const isFaster = isRanked ? isAhead : fastestClean !== fastest;
  const ties = otherClean
    .map(({ line, group }) => ({ line, ...ranking.compare(fastestClean.group, group) }))
    .map((tie) => (isRanked ? tie : { ...tie, verdict: "inconclusive" as const }))
    .filter(({ verdict }) => ["equivalent", "inconclusive"].includes(verdict));
  const rankedLead = ties.length === 0 ? "clear" : "tied";
  const hasLostWrites = checked.some((line) => countLostWrites(line) > 0);
  return {
    line: fastestClean.line,
    runnerUp: otherClean[0]?.line,
    margin: otherClean[0] && ranking.compare(fastestClean.group, otherClean[0].group),
    lead: otherClean.length === 0 ? "only" : isRanked ? rankedLead : "unranked",
    criterion: safe.length > 0 ? "safe" : hasLostWrites ? "fresh and durable" : plain,
    faster: isFaster ? fastest.line : undefined,
    ties,
    hasTooFewRuns: !isRanked && sorted.length > 1,
  };
}
