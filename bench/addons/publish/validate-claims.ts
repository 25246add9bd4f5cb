// Checks that the stored verdicts of claims (an experiment's expectations about its metrics) follow
// from the rows. Each claim is re-evaluated with the method version that produced its verdict;
// otherwise a stricter method would invalidate every older site.

import { listRowsAsEvaluated } from "../../../reports/analysis/metrics/disk-size.ts";
import { METHOD_VERSION } from "../../../reports/analysis/statistics/compare.ts";
import { formatDigits } from "../../../reports/format.ts";
import type { ClaimCase, EvaluatedClaim } from "../../../reports/model/claims.ts";
import type { Result } from "../../../reports/model/result.ts";
import { evaluateClaims } from "../claims/evaluate-claims.ts";
import { evaluateStoredClaims } from "../claims/reevaluate.ts";
import { evaluateByMethod1 } from "./method-1/claims.ts";

/** Returns one message for each claim that the result's rows contradict. */
export function findClaimContradictions(result: Result): string[] {
  const { claims = [] } = result;
  const rows = listRowsAsEvaluated(result);
  return [...Map.groupBy(claims, ({ method = 1 }) => method)].flatMap(([method, stored]) => {
    if (method > METHOD_VERSION) {
      return [`its claims were evaluated by a newer method (${method}): update ringbench`];
    }
    const reevaluated = evaluateStoredClaims(stored, rows, (given, cells) => {
      if (method === 1) return evaluateByMethod1(given, cells);
      return evaluateClaims(given, cells).map((claim) => [claim, ...(claim.cases ?? [])]);
    });
    return stored.flatMap((claim, i) => {
      const { outcome, isNarrower } = reevaluated[i] ?? {};
      // A narrower confidence interval may decide a claim that the original interval left
      // undecided, which is not a contradiction.
      if (outcome === undefined || (isNarrower && claim.verdict === "undecided")) return [];
      const problem = findContradiction(claim, outcome);
      return problem === undefined ? [] : [`the claim "${claim.claim}" ${problem}`];
    });
  });
}

/**
 * Relative tolerance: published rows have five significant digits, and a fraction may be computed
 * from small counts.
 */
const TOLERANCE = 0.01;

/**
 * @param cases the re-evaluated claim, followed by its individual cases. The stored value may match
 *        any case with the same verdict, because rounding can change which case is the worst.
 */
function findContradiction(
  stored: EvaluatedClaim,
  cases: readonly ClaimCase[],
): string | undefined {
  const { verdict } = cases[0]!;
  const values = cases.filter((each) => each.verdict === verdict).map(({ measured }) => measured);
  if (values.includes(undefined)) {
    const { reason, lacks } = cases[0]!;
    // Publishing omits some metrics, and the run plan, which defines the runs that are paired.
    const isRejected = verdict === "undecided" && reason !== undefined && lacks === undefined;
    const isWrong = isRejected && stored.verdict !== "undecided";
    return isWrong
      ? `has the verdict "${stored.verdict}", but its rows cannot be used: ${reason}`
      : undefined;
  }
  const { measured } = stored;
  const isNear = (value: number) => Math.abs(measured! - value) <= TOLERANCE * Math.abs(value);
  if (measured !== undefined && !values.some((value) => isNear(value!))) {
    return `has the measured value ${measured}, but its rows give ${formatDigits(values[0]!)}`;
  }
  const isConservative = stored.verdict === "undecided" && verdict === "holds";
  if (isConservative || stored.verdict === verdict) return undefined;
  return `has the verdict "${stored.verdict}", but its rows give "${verdict}"`;
}
