// The wording for a store that failed a check of its work, in commands, reports and gates.

import type { Row } from "../model/result.ts";

/** Matches the kind of problem before a failed check, which has a more exact label of its own. */
const KIND = /not comparable: (?=wrong result: |not durable: )/;

/** Whether the text of a problem, or a line that quotes it, is about a failed check. */
export function mentionsWrongWork(text: string): boolean {
  return KIND.test(text);
}

/** Leaves one label on the text of problems: that of a failed check, or else `label`. */
export function labelProblems(text: string, label = ""): string {
  return mentionsWrongWork(text) ? text.replace(KIND, "") : label + text;
}

/** Returns the predicate of a sentence about the store of a row that failed a check. */
export function describeFailedCheck({ checks, durability }: Row): string {
  const isWrong = checks?.results?.verdict === "failed";
  return isWrong ? "returned wrong results" : `is not durable at ${durability}`;
}
