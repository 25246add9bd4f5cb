// Evaluates claims by rows alone, without an experiment: those that a result has stored, and those
// that follow from a result that is repeated.

import { METHOD_VERSION } from "../../../reports/analysis/compare.ts";
import type { Agreement } from "../../../reports/model/agreement.ts";
import type { JudgedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { type Cell, cellsOf } from "./cells.ts";
import { ClaimError, parseClaim } from "./claim.ts";
import { type GivenClaim, judgeClaims } from "./judge.ts";
import { claimAgreement, deriveClaims, findAgreement } from "./repeated.ts";

/** Checks whether rows show what an earlier result has shown. */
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
 * Returns the result with the verdicts of the current method, for display. A claim whose verdict
 * changes says so, and so does one that the rows alone cannot decide anew.
 */
export function updateClaims(result: Result): Result {
  const { claims: stored = [], rows } = result;
  if (stored.every(({ method = 1 }) => method >= METHOD_VERSION)) return result;
  const again = judgeStored(stored, rows, judgeClaims);
  const updated = stored.map((claim, i): JudgedClaim => {
    const current = again[i]?.isNarrower ? undefined : again[i]?.outcome;
    if (current === undefined) {
      if (claim.verdict === "undecided") return claim;
      return { ...claim, warning: "this is the verdict of an earlier, less strict method" };
    }
    const { measured, interval, reason, cases, ...given } = claim;
    if (current.verdict === claim.verdict) return { ...given, ...current };
    const change = `the earlier method that is stored in the result said "${claim.verdict}"`;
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
  /** Whether it shared its error rate with a claim that is missing now, which narrows it. */
  readonly isNarrower: boolean;
}

/**
 * Evaluates the claims of a result once more. Returns undefined for those that only its plan can
 * evaluate, since they name an entry that the rows do not.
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

/** @param whyNot why a claim cannot be judged, which leaves it undecided */
export function judgeAll(
  given: readonly GivenClaim[],
  cells: readonly Cell[],
  whyNot: (claim: string) => string | undefined,
): JudgedClaim[] {
  const reasons = given.map(({ claim }) => whyNot(claim));
  // In one call, since they share the error.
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

/** What is wrong with a claim; undefined for one that fits the cells. */
export function mistakeIn(claim: string, cells: readonly Cell[]): string | undefined {
  try {
    parseClaim(claim, cells);
    return undefined;
  } catch (error) {
    if (error instanceof ClaimError) return error.message;
    throw error;
  }
}
