// Evaluates claims from rows alone, without an experiment: the claims stored in a result, and the
// claims derived from a result that is being reproduced.

import { findClaimMetric } from "../../../reports/analysis/claim-verdicts.ts";
import { estimateRepeatSeconds } from "../../../reports/analysis/practical-time.ts";
import {
  CLAIMS_METHOD_VERSION_MIN,
  METHOD_VERSION,
} from "../../../reports/analysis/statistics/compare.ts";
import type { Agreement } from "../../../reports/model/agreement.ts";
import {
  type EvaluatedClaim,
  isDerivedClaim,
  RESULT_SOURCE_PREFIX,
} from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { Rerun } from "../../run/result-reader.ts";
import { type Cell, groupIntoCells } from "./cells.ts";
import { isMaximum } from "./checker.ts";
import { ClaimError, parseClaim } from "./claim.ts";
import { evaluateClaims, type GivenClaim } from "./evaluate-claims.ts";
import { createAgreementClaims, deriveClaims, findAgreement } from "./repeated.ts";

/** Returns undefined if the rerun has replayed other traffic than its original. */
export function compareRerun(
  earlier: Result,
  { rows, traces = [] }: Rerun,
  warn: (line: string) => void,
) {
  const remapped = traces.find(({ path, mapping }) => {
    return mapping !== earlier.traces?.find((each) => each.path === path)?.mapping;
  });
  if (remapped !== undefined) {
    const reason = `its release replayed other Redis commands of ${remapped.path}`;
    warn(`nothing can be compared with the earlier result: ${reason}`);
    return undefined;
  }
  const compared = evaluateReproduction(earlier, rows);
  if (compared.claims.length === 0) {
    const reason =
      "comparing speeds requires repeated runs, and comparing amplification requires that no " +
      "compactions are pending";
    warn(`nothing can be compared with the earlier result: ${reason}`);
  }
  return compared;
}

/** Checks whether the rows of a rerun reproduce the findings of the original result. */
export function evaluateReproduction(
  original: Result,
  rerunRows: readonly Row[],
): { claims: EvaluatedClaim[]; agreement: Agreement } {
  const cells = groupIntoCells(rerunRows);
  const source = `${RESULT_SOURCE_PREFIX}${original.startedAt.slice(0, 10)}`;
  const { given, omitted } = deriveClaims(original.rows, rerunRows);
  const sourced = given.map((each) => ({ ...each, source }));
  const findError = (claim: string) => findClaimError(claim, cells);
  const values = evaluateValidClaims(sourced, cells, findError, estimateRepeatSeconds(original));
  const agreement = findAgreement(original, rerunRows, omitted);
  return { claims: [...values, ...createAgreementClaims(agreement, source)], agreement };
}

/**
 * Re-evaluates a result's claims with the current statistical method, for display. A claim gets a
 * warning if its verdict changes, or if it cannot be re-evaluated from the rows alone.
 */
export function updateClaims(result: Result): Result {
  const { claims: stored = [], rows } = result;
  if (!stored.some(isOutdated)) return result;
  const reevaluated = evaluateStoredClaims(stored, rows, (given, cells) => {
    return evaluateClaims(
      given.map(({ claim }) => ({ claim })),
      cells,
      estimateRepeatSeconds(result),
    );
  });
  const updated = stored.map((claim, i): EvaluatedClaim => {
    if (!isOutdated(claim)) return claim;
    const current = reevaluated[i]?.isNarrower ? undefined : reevaluated[i]?.outcome;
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

function isOutdated(claim: EvaluatedClaim): boolean {
  return (claim.method ?? 1) < CLAIMS_METHOD_VERSION_MIN || limitsMedian(claim);
}

function limitsMedian({ claim, measured, limitsEachRun }: EvaluatedClaim): boolean {
  return measured !== undefined && !limitsEachRun && isMaximum(findClaimMetric(claim));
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
 * Re-evaluates the claims stored in a result. Returns undefined for a claim that cannot be
 * evaluated without the experiment's plan, because it names an engine or a setting that no row has.
 */
export function evaluateStoredClaims<T>(
  stored: readonly EvaluatedClaim[],
  rows: readonly Row[],
  evaluate: (given: readonly GivenClaim[], cells: readonly Cell[]) => T[],
): (Evaluated<T> | undefined)[] {
  const cells = groupIntoCells(rows);
  const evaluated = new Map<EvaluatedClaim, Evaluated<T>>();
  const batches = Map.groupBy(stored, isDerivedClaim);
  for (const batch of batches.values()) {
    const valid = batch.filter(({ claim }) => findClaimError(claim, cells) === undefined);
    const isNarrower = batch.some((each) => !valid.includes(each) && each.measured !== undefined);
    const outcomes = evaluate(
      valid.map((each) => ({
        claim: each.claim,
        ...(limitsMedian(each) && { limitsMedian: true }),
      })),
      cells,
    );
    for (const [i, each] of valid.entries()) {
      evaluated.set(each, { outcome: outcomes[i]!, isNarrower });
    }
  }
  return stored.map((each) => evaluated.get(each));
}

/**
 * @param findObstacle returns the reason why a claim cannot be evaluated; such a claim is undecided
 */
export function evaluateValidClaims(
  given: readonly GivenClaim[],
  cells: readonly Cell[],
  findObstacle: (claim: string) => string | undefined,
  repeatSeconds: number,
): EvaluatedClaim[] {
  const reasons = given.map(({ claim }) => findObstacle(claim));
  // Evaluate all claims in one call, since they share the error rate.
  const evaluated = evaluateClaims(
    given.filter((_, i) => reasons[i] === undefined),
    cells,
    repeatSeconds,
  ).values();
  return given.map((claim, i) => {
    const reason = reasons[i];
    if (reason === undefined) return evaluated.next().value!;
    return { ...claim, verdict: "undecided", unit: "times", reason, method: METHOD_VERSION };
  });
}

/** Returns the reason why a claim is invalid for these cells, or undefined if it is valid. */
export function findClaimError(claim: string, cells: readonly Cell[]): string | undefined {
  try {
    parseClaim(claim, cells);
    return undefined;
  } catch (error) {
    if (error instanceof ClaimError) return error.message;
    throw error;
  }
}
