// The wording for a store that failed a check of its work, in commands, reports and gates.

import type { Row } from "../model/result.ts";

/** The fields of a `RowProblem`, whose module the script of a page cannot import. */
interface Problem {
  readonly reason: string;
  readonly cause?: string;
  readonly wrongWork?: string;
}

/** Joins the reasons of problems under one label: that of a failed check, or else `label`. */
export function labelProblems(problems: readonly Problem[], label = ""): string {
  const texts = problems.map(({ reason, cause, wrongWork }) => (wrongWork ? cause : reason));
  return (problems.some(({ wrongWork }) => wrongWork) ? "" : label) + texts.join("; ");
}

/** Returns the predicate of a sentence about the store of a row that failed a check. */
export function describeFailedCheck({ checks, durability }: Row): string {
  const isWrong = checks?.results?.verdict === "failed";
  return isWrong ? "returned wrong results" : `is not durable at ${durability}`;
}
