// Claims are assertions specific to one scenario, in addition to the cluster's general guarantees.
// This module turns them into a verdict.
//
// A claim that something happens at least once, such as "`lww` loses some updates", must hold
// trivially for a part of a plan. Otherwise shrinking would end with a plan that does nothing.

import type { Verdict } from "../../checking/history.ts";

export interface Claim {
  readonly holds: boolean;
  /** Reported when the claim does not hold. */
  readonly message: string;
}

/** @param operations the number of operations on which the claims are based */
export function checkScenarioClaims(
  checker: string,
  operations: number,
  claims: readonly Claim[],
): Verdict {
  const messages = claims.filter(({ holds }) => !holds).map(({ message }) => message);
  return createVerdict(checker, operations, messages);
}

/** Creates a verdict whose violations concern no particular key. */
export function createVerdict(checker: string, operations: number, messages: string[]): Verdict {
  const violations = messages.map((message) => ({ message, key: "", events: [] }));
  return { checker, operations, violations, undecided: [] };
}

/** Returns `count / total`, or 0 if `total` is 0. */
export function divideOrZero(count: number, total: number): number {
  return total === 0 ? 0 : count / total;
}
