// Helpers for the tests of the tidy rules: small in-memory checkouts, and strings that would
// violate a rule if they appeared literally in a test.

import type { SourceFileInfo } from "./file-info.ts";
import { parseSourceFiles } from "./parse-source-files.ts";
import { listProblems, type Problem } from "./problem.ts";

/** Parses an in-memory checkout, given as file contents by path. */
export function parseTestFiles(files: Readonly<Record<string, string>>): SourceFileInfo[] {
  return parseSourceFiles(new Map(Object.entries(files)));
}

/** Returns the `file:line` of each problem, without its message. */
export function listProblemLocations(problems: readonly Problem[]): string[] {
  return listProblems(problems).map((line) => line.split(":").slice(0, 2).join(":"));
}

/** Joins the parts of a string that must not appear literally in any file of the checkout. */
export function joinForbiddenText(...parts: string[]): string {
  return parts.join("");
}
