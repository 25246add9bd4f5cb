// Evaluates the claims of an experiment.
//
//  1. A claim has one case for each combination of the settings that it does not name, and must
//     hold in all of them.
//  2. All checks of all claims share the error rate (Bonferroni correction).
//  3. The case that is farthest from holding determines the claim's verdict and values.

import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics/metrics.ts";
import {
  countRunsNeeded,
  DEFAULT_ERROR_RATE,
  METHOD_VERSION,
} from "../../../reports/analysis/statistics/compare.ts";
import type { ClaimVerdict, EvaluatedClaim } from "../../../reports/model/claims.ts";
import { describeCase } from "../../../reports/text/claim-text.ts";
import { type Cell, sortCells } from "./cells.ts";
import { ClaimChecker, createUndecided, isMaximum, type Outcome } from "./checker.ts";
import { type Case, type Check, listCases } from "./checks.ts";
import { type Claim, parseClaim } from "./claim.ts";

/**
 * A claim as written in an experiment. `published` is the value that the source reports, and
 * `holds` says whether the claim is specific to the machine that it was made on.
 */
export type GivenClaim = Pick<EvaluatedClaim, "claim" | "published" | "source" | "holds"> & {
  /** Set to check the verdict of an earlier release, which limited the median of a maximum. */
  readonly limitsMedian?: true;
};

/**
 * Evaluates the claims. Throws ClaimError if a claim is invalid for these cells.
 *
 * @param repeatSeconds how long one repeat took, which limits the runs that are advised
 */
export function evaluateClaims(
  given: readonly GivenClaim[],
  all: readonly Cell[],
  repeatSeconds = 0,
): EvaluatedClaim[] {
  const cells = sortCells(all);
  const claims = given.map(({ claim, limitsMedian }): Claim => {
    const parsed = parseClaim(claim, cells);
    const { limitsEachRun: _, ...metric } = parsed.metric;
    return limitsMedian ? { ...parsed, metric } : parsed;
  });
  const cases = claims.map((claim) => listCases(claim, cells));
  const checker = new ClaimChecker(cells, DEFAULT_ERROR_RATE / countChecks(cases), repeatSeconds);
  return claims.map((claim, i) => {
    const outcomes = evaluateCases(cases[i]!, checker);
    const { setting, slack: _, ...worst } = findWorst(outcomes);
    const warning = claim.warning ?? checkOtherRate(claim, worst.verdict, cells, checker);
    const stored = outcomes.map(({ slack: _, ...each }) => each);
    return {
      ...given[i]!,
      ...worst,
      unit: findUnit(claim),
      method: METHOD_VERSION,
      ...(isMaximum(claim.metric) && { limitsEachRun: true as const }),
      ...(warning !== undefined && { warning }),
      ...(stored.length > 1 && { worst: setting, cases: stored }),
    };
  });
}

export function countChecks(cases: readonly (readonly Case[])[]): number {
  const count = cases.flat().reduce((sum, each) => sum + each.checks.length, 0);
  return Math.max(1, count);
}

export const NO_PARTNER =
  "no run differs only in the settings that the claim names; name every setting that differs";

/** Returns the checks of all cases of a claim. Throws ClaimError as `evaluateClaims` does. */
export function listAllChecks(claim: string, cells: readonly Cell[]): Check[] {
  return listCases(parseClaim(claim, cells), cells).flatMap(({ checks }) => checks);
}

function evaluateCases(cases: readonly Case[], checker: ClaimChecker) {
  return cases.map(({ setting, checks }) => {
    if (checks.length === 0) return { setting, ...createUndecided(NO_PARTNER), lacks: "partner" };
    const outcomes = checks.map((check) => checker.evaluate(check));
    // A trend reports its first check, the ratio of the two ends, unless a step does not hold.
    const deciding = outcomes.filter(
      ({ verdict }, i) => verdict !== "holds" || !checks[i]!.allowed,
    );
    return { setting, ...findWorst(deciding) };
  });
}

const VERDICTS: readonly ClaimVerdict[] = ["fails", "undecided", "holds"];

function findWorst<T extends Outcome>(outcomes: readonly T[]): T {
  // More runs cannot supply a missing prediction, so any other reason is more useful.
  const isLast = ({ lacks }: T) => Number(lacks === "prediction");
  return outcomes.toSorted((a, b) => {
    const byVerdict = VERDICTS.indexOf(a.verdict) - VERDICTS.indexOf(b.verdict);
    return byVerdict || isLast(a) - isLast(b) || a.slack - b.slack || 0;
  })[0]!;
}

function findUnit({ metric, test }: Claim): string {
  return "bound" in test && test.bound.kind !== "cells" ? metric.unit : "times";
}

const OTHER_RATE = new Map([
  [OPS_PER_SEC, { metric: SETTLED_OPS_PER_SEC, name: "with compactions included" }],
  [SETTLED_OPS_PER_SEC, { metric: OPS_PER_SEC, name: "without pending compactions" }],
]);

/**
 * Returns a warning if a throughput claim has a different verdict under the other throughput metric
 * (with or without pending compactions).
 */
function checkOtherRate(
  claim: Claim,
  verdict: ClaimVerdict,
  cells: readonly Cell[],
  checker: ClaimChecker,
): string | undefined {
  const other = OTHER_RATE.get(claim.metric);
  if (other === undefined) return undefined;
  const { metric, name } = other;
  const { test } = claim;
  let swapped: Claim = { ...claim, metric };
  if ("bound" in test && test.bound.kind === "cells") {
    if (test.bound.metric !== claim.metric) return undefined;
    swapped = { ...swapped, test: { ...test, bound: { ...test.bound, metric } } };
  }
  const { reason: _, ...worst } = findWorst(evaluateCases(listCases(swapped, cells), checker));
  if (worst.verdict === verdict || worst.interval === undefined) return undefined;
  const outcome = worst.verdict === "undecided" ? "is undecided" : worst.verdict;
  return `${name} (${metric.name}), the claim ${outcome}: ${describeCase(worst, findUnit(claim))}`;
}

/** Typical run-to-run variation, and the differences that users typically want to detect. */
const USUAL_DEVIATION = 0.05;
const DIFFERENCES = [0.1, 0.2];

/** Describes how many repeats the claims need. Throws ClaimError as `evaluateClaims` does. */
export function describeRepeatsNeeded(
  given: readonly GivenClaim[],
  cells: readonly Cell[],
): string {
  const count = countChecks(given.map(({ claim }) => listCases(parseClaim(claim, cells), cells)));
  const needed = DIFFERENCES.map((difference) => {
    const repeats = countRunsNeeded({
      ratio: 1 + difference,
      deviation: USUAL_DEVIATION,
      errorRate: DEFAULT_ERROR_RATE / count,
      entries: cells.length,
    });
    return `a ${100 * difference} % difference requires ${repeats} repeats`;
  });
  const comparisons = count === 1 ? "1 comparison" : `${count} comparisons`;
  return `${comparisons}: if runs vary by 5 %, detecting ${needed.join(", and ")}`;
}
