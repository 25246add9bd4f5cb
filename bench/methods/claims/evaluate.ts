// Evaluates claims from rows alone, without an experiment: the claims stored in a result, and the
// claims derived from a result that is being reproduced.

import { METHOD_VERSION } from "../../../reports/analysis/compare.ts";
import type { Agreement } from "../../../reports/model/agreement.ts";
import type { JudgedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { type Cell, cellsOf } from "./cells.ts";
import { ClaimError, parseClaim } from "./claim.ts";
import { type GivenClaim, judgeClaims } from "./judge.ts";
import { claimAgreement, deriveClaims, findAgreement } from "./repeated.ts";

/** Checks whether the rows of a rerun reproduce the findings of the original result. */
export function judgeAgain(
  original: Result,
  again: readonly Row[],
): { claims: JudgedClaim[]; agreement: Agreement } {
  const cells = cellsOf(again);
  const source = `${OF_A_RESULT}${original.startedAt.slice(0, 10)}`;
  const { given, omitted } = deriveClaims(original.rows);
  const sourced = given.map((each) => ({ ...each, source }));
  const values = judgeAll(sourced, cells, (claim) => mistakeIn(claim, cells));
  const agreement = findAgreement(original, again, omitted);
  return { claims: [...values, ...claimAgreement(agreement, source)], agreement };
}

const OF_A_RESULT = "the result of ";

/**
 * Re-evaluates a result's claims with the current statistical method, for display. A claim gets a
 * warning if its verdict changes, or if it cannot be re-evaluated from the rows alone.
 */
export function updateClaims(result: Result): Result {
  const { claims: stored = [], rows } = result;
  if (stored.every(({ method = 1 }) => method >= METHOD_VERSION)) return result;
  const again = judgeStored(stored, rows, judgeClaims);
  const updated = stored.map((claim, i): JudgedClaim => {
    const current = again[i]?.isNarrower ? undefined : again[i]?.outcome;
    if (current === undefined) {
      if (claim.verdict === "undecided") return claim;
      return { ...claim, warning: "this verdict comes from an earlier, less strict method" };
    }
    const { measured, interval, reason, cases, ...given } = claim;
    if (current.verdict === claim.verdict) return { ...given, ...current };
    const change = `the stored verdict, from an earlier method, was "${claim.verdict}"`;
    return {
      ...given,
      ...current,
      warning: [change, ...(current.warning ? [current.warning] : [])].join("; "),
    };
  });
  return { ...result, claims: updated };
}

interface Evaluated<T> {
  readonly outcome: T;
  /**
   * Whether the interval is narrower than the original, because a claim that shared the error rate
   * can no longer be evaluated.
   */
  readonly isNarrower: boolean;
}

/**
 * Re-evaluates the claims stored in a result. Returns undefined for a claim that requires the plan
 * because it names an entry that does not appear in the rows.
 */
export function judgeStored<T>(
  stored: readonly JudgedClaim[],
  rows: readonly Row[],
  judge: (given: readonly GivenClaim[], cells: readonly Cell[]) => T[],
): (Evaluated<T> | undefined)[] {
  const cells = cellsOf(rows);
  const evaluated = new Map<JudgedClaim, Evaluated<T>>();
  const together = Map.groupBy(stored, ({ source }) => source?.startsWith(OF_A_RESULT) === true);
  for (const some of together.values()) {
    const fitting = some.filter(({ claim }) => mistakeIn(claim, cells) === undefined);
    const isNarrower = some.some((each) => !fitting.includes(each) && each.measured !== undefined);
    const outcomes = judge(
      fitting.map(({ claim }) => ({ claim })),
      cells,
    );
    for (const [i, each] of fitting.entries()) {
      evaluated.set(each, { outcome: outcomes[i]!, isNarrower });
    }
  }
  return stored.map((each) => evaluated.get(each));
}

/** @param whyNot returns the reason why a claim cannot be evaluated; such a claim is undecided */
export function judgeAll(
  given: readonly GivenClaim[],
  cells: readonly Cell[],
  whyNot: (claim: string) => string | undefined,
): JudgedClaim[] {
  const reasons = given.map(({ claim }) => whyNot(claim));
  // Evaluate all claims in one call, since they share the error rate.
  const judged = judgeClaims(
    given.filter((_, i) => reasons[i] === undefined),
    cells,
  ).values();
  return given.map((about, i) => {
    const reason = reasons[i];
    if (reason === undefined) return judged.next().value!;
    return { ...about, verdict: "undecided", unit: "times", reason, method: METHOD_VERSION };
  });
}

/** Returns the reason why a claim is invalid for these cells, or undefined if it is valid. */
export function mistakeIn(claim: string, cells: readonly Cell[]): string | undefined {
  try {
    parseClaim(claim, cells);
    return undefined;
  } catch (error) {
    if (error instanceof ClaimError) return error.message;
    throw error;
  }
}
