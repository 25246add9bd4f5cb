// What the verdicts of all claims of a result amount to.

import type { ClaimVerdict, JudgedClaim } from "../model/claims.ts";

/** A claim that failed before, too, agrees with the result that is repeated. */
export function failsAgain({ verdict, before }: JudgedClaim): boolean {
  return verdict === "fails" && before === verdict;
}

/** The verdicts that count for the exit code. */
export function countedVerdicts(claims: readonly JudgedClaim[]): ClaimVerdict[] {
  const counted = claims.filter((claim) => claim.holds === undefined && !failsAgain(claim));
  return counted.map(({ verdict }) => verdict);
}

/** Whether a repetition has found what the result before it has; `holds` if it agrees. */
export function countedRepeat(claims: readonly JudgedClaim[]): ClaimVerdict {
  const verdicts = claims.map(({ verdict, before }) => {
    if (verdict === "undecided" || before !== "fails") return verdict;
    return verdict === before ? "holds" : "fails";
  });
  if (verdicts.includes("fails")) return "fails";
  return verdicts.length === 0 || verdicts.includes("undecided") ? "undecided" : "holds";
}
