// Reads from the claims and choices of earlier releases what they stored only in sentences.

import type { Choice } from "../model/choice.ts";
import type { ClaimCase } from "../model/claims.ts";

/** Returns what the store did wrong, if that left a claim undecided. */
export function findFailedCheck({ failedCheck, reason = "" }: ClaimCase): string | undefined {
  return failedCheck ?? /^not comparable: ((?:wrong result|not durable): .*)/s.exec(reason)?.[1];
}

/** Whether the answer of a release that did not yet aggregate by the median gives a rate. */
export function isRateStated({ answer }: Choice): boolean {
  return /\d(?:\s[kMG])? operations\/s/.test(answer.text);
}
