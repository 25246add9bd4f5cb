// Helpers for the tests of the tidy rules: small in-memory checkouts, and strings that would
// violate a rule if they appeared literally in a test.

import type { FileFacts } from "./facts.ts";
import { listProblems, type Problem } from "./problem.ts";
import { readFacts } from "./read-facts.ts";

/** Parses an in-memory checkout, given as file contents by path. */
export function planted(files: Readonly<Record<string, string>>): FileFacts[] {
  return readFacts(new Map(Object.entries(files)));
}

/** Returns the `file:line` of each problem, without its message. */
export function places(problems: readonly Problem[]): string[] {
  return listProblems(problems).map((line) => line.split(":").slice(0, 2).join(":"));
}

/** Joins the parts of a string that must not appear literally in any file of the checkout. */
export function word(...parts: string[]): string {
  return parts.join("");
}
