// Reads the stored claims of a result, and combines their verdicts. In a rerun, a claim's `before`
// is its verdict in the original result.

import type { ClaimVerdict, EvaluatedClaim } from "../model/claims.ts";
import type { Metric } from "./metrics/metric.ts";
import { findMetric } from "./metrics/metrics.ts";
import { parseStatement } from "./statement.ts";

/** Returns the metric on the left side of a claim, which is the last word before its test. */
export function findClaimMetric(claim: string): Metric | undefined {
  return findMetric(parseStatement(claim)?.subject.split(/\s+/).at(-1) ?? "");
}

/** Whether a claim failed in both the original result and the rerun, which counts as agreement. */
export function failsAgain({ verdict, before }: EvaluatedClaim): boolean {
  return verdict === "fails" && before === verdict;
}

/**
 * Returns the verdicts that count for the exit code. Machine-dependent claims (`holds: here`) and
 * claims that also failed in the original result do not count.
 */
export function listCountedVerdicts(claims: readonly EvaluatedClaim[]): ClaimVerdict[] {
  const counted = claims.filter((claim) => claim.holds === undefined && !failsAgain(claim));
  return counted.map(({ verdict }) => verdict);
}

/**
 * Returns whether a rerun reproduces the verdicts of the original result: `holds` if they agree.
 */
export function computeRerunVerdict(claims: readonly EvaluatedClaim[]): ClaimVerdict {
  const verdicts = claims.map(({ verdict, before }) => {
    if (verdict === "undecided" || before !== "fails") return verdict;
    return verdict === before ? "holds" : "fails";
  });
  if (verdicts.includes("fails")) return "fails";
  return verdicts.length === 0 || verdicts.includes("undecided") ? "undecided" : "holds";
}
