// Marks settings with their stored advice. That advice compares the levels of one engine on one
// number of nodes, so it is no recommendation if other engines or numbers of nodes compete.

import type { QuorumCandidate } from "../../analysis/quorum/candidates.ts";

export interface MarkedCandidate extends QuorumCandidate {
  /** Replaces the mark of a setting that leads only among the levels of its engine and nodes. */
  readonly weakMark?: string;
}

const COMPETING_FACTORS = ["engine", "nodes", "r", "w", "level"];

export function weakenContestedAdvice(all: readonly QuorumCandidate[]): MarkedCandidate[] {
  const leaders = all.filter(
    ({ checked }) => checked?.status === "recommended" || checked?.isClosest,
  );
  const byQuestion = Map.groupBy(leaders, ({ line }) => {
    const factors = Object.entries(line.rows[0]!.factors ?? {});
    return JSON.stringify(factors.filter(([name]) => !COMPETING_FACTORS.includes(name)));
  });
  const contested = [...byQuestion.values()].filter((rivals) => rivals.length > 1).flat();
  return all.map((candidate) => {
    if (!contested.includes(candidate) || candidate.checked!.isOverallChoice) return candidate;
    const { isClosest, ...checked } = candidate.checked!;
    const status = isClosest ? checked.status : "qualifies";
    const weakMark = `${status}, ${isClosest ? "nearest" : "best"} of its line`;
    return { ...candidate, checked: { ...checked, status }, weakMark };
  });
}

export function formatAdviceMark({ checked, weakMark }: MarkedCandidate): string | undefined {
  return weakMark ?? (checked?.isClosest ? `${checked.status}, closest` : checked?.status);
}
