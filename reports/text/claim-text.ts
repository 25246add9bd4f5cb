// Formats the claims that an experiment makes about its results, and their verdicts, as sentences
// and table cells. A claim has one "case" for each setting that it covers, and `published` is the
// value that its source reports.

import { failsAgain } from "../analysis/claim-verdicts.ts";
import { formatMetric } from "../analysis/metrics/metrics.ts";
import { ABSENT } from "../format.ts";
import {
  CLAIM_VERDICTS,
  type ClaimCase,
  type ClaimVerdict,
  type EvaluatedClaim,
  UNBOUNDED,
} from "../model/claims.ts";

function formatValue(unit: string, value: number): string {
  return value >= UNBOUNDED ? "infinity" : formatMetric(unit, value);
}

function formatRange(unit: string, ends: readonly number[]): string {
  return [...new Set(ends.map((end) => formatValue(unit, end)))].join(" to ");
}

/** Returns `2.04x (1.98x to 2.10x)`, or the reason why nothing was measured. */
export function describeCase(outcome: ClaimCase, unit: string): string {
  const { measured, interval, reason } = outcome;
  if (measured === undefined) return outcome.failedCheck ?? reason ?? ABSENT;
  const value = formatValue(unit, measured);
  const range = formatRange(unit, interval ?? [measured]);
  const text = range === value ? value : `${value} (${range})`;
  return reason === undefined ? text : `${text}; ${reason}`;
}

/**
 * Describes a claim's measured value. For a claim over several settings, returns the range of the
 * values and the worst case.
 */
function describeClaim(claim: EvaluatedClaim): string {
  const { cases = [], worst, unit } = claim;
  const values = cases.flatMap(({ measured }) => measured ?? []);
  if (worst === undefined || claim.measured === undefined) return describeCase(claim, unit);
  const range = formatRange(unit, [Math.min(...values), Math.max(...values)]);
  return `${range}; worst with ${worst}: ${describeCase(claim, unit)}`;
}

/** Counts the verdicts: `28 of 30 claims hold, 1 fails, 1 is undecided.` */
export function summariseClaims(claims: readonly EvaluatedClaim[]): string {
  const countVerdicts = (verdict: ClaimVerdict) =>
    claims.filter((each) => each.verdict === verdict).length;
  const [held, failed, undecided] = CLAIM_VERDICTS.map(countVerdicts) as [number, number, number];
  const all = held === 1 && claims.length === 1 ? "claim holds" : "claims hold";
  const repeatedFailure = claims.filter(failsAgain).length;
  const before =
    repeatedFailure === 0
      ? ""
      : ` (${repeatedFailure === failed ? "" : `${repeatedFailure} `}as before)`;
  return [
    `${held} of ${claims.length} ${all}`,
    ...(failed === 0 ? [] : [`${failed} ${failed === 1 ? "fails" : "fail"}${before}`]),
    ...(undecided === 0 ? [] : [`${undecided} ${undecided === 1 ? "is" : "are"} undecided`]),
  ]
    .join(", ")
    .concat(".");
}

export const CLAIM_HEAD = ["claim", "verdict", "measured", "published"] as const;

/**
 * Returns the table row of a claim, followed by one row per setting if the settings differ in their
 * verdicts or in the reason for being undecided.
 */
export function buildClaimRows(claim: EvaluatedClaim): string[][] {
  const { cases = [], unit, published = "", verdict } = claim;
  const isMixed = cases.some((each) => {
    return each.verdict !== verdict || (verdict === "undecided" && each.reason !== claim.reason);
  });
  const settingsNote =
    cases.length === 0 || isMixed ? "" : `, for each of ${cases.length} settings`;
  // `holds` is set only for a claim whose verdict depends on the machine.
  const machineNote = claim.holds === undefined ? "" : " (may fail on other machines)";
  const repeatedFailure = failsAgain(claim) ? " (also failed before)" : "";
  return [
    [
      `${claim.claim}${settingsNote}${machineNote}${repeatedFailure}`,
      verdict,
      describeClaim(claim),
      published,
    ],
    ...(claim.warning === undefined ? [] : [["  warning", "", claim.warning, ""]]),
    ...(isMixed ? cases : []).map((each) => {
      return [`  with ${each.setting}`, each.verdict, describeCase(each, unit), ""];
    }),
  ];
}
