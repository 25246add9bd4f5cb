// Turns validation issues into error messages, worded to suit both files and flags.

import type { z } from "zod";
import type { Path } from "./experiment-error.ts";

export interface SettingProblem {
  readonly path: Path;
  /** The name of a setting under `path`, if the name itself is at fault rather than its value. */
  readonly key?: string | undefined;
  readonly message: string;
}

type Issue = z.core.$ZodIssue;

/**
 * Converts zod's issues to messages for users. If a setting accepts several forms, only the errors
 * for the form that the user intended are reported.
 */
export function explainIssues(issues: readonly Issue[], pathPrefix: Path = []): SettingProblem[] {
  return issues.flatMap((issue) => explainIssue(issue, [...pathPrefix, ...issue.path]));
}

function explainIssue(issue: Issue, path: Path): SettingProblem[] {
  if (issue.code === "invalid_union") {
    const intendedForm = issue.errors.find((form) => !form.some(isTypeMismatch));
    if (intendedForm !== undefined) return explainIssues(intendedForm, path);
    // A list was given for a single value, or the reverse: the first form explains it best.
    const inner = issue.errors[0]?.[0];
    if (issue.message === "Invalid input" && inner !== undefined)
      return explainIssues([inner], path);
  }
  const last = path.at(-1);
  if (issue.input === undefined && typeof last === "string" && issue.code !== "custom") {
    return [{ path: path.slice(0, -1), message: `setting "${last}" is missing` }];
  }
  const key = issue.code === "unrecognized_keys" ? issue.keys[0] : undefined;
  const message = issue.message
    .replace(/^Invalid input: /, "")
    .replace("expected object", "expected a mapping of settings");
  return [{ path, key, message }];
}

/** Whether the issue means that the value has the wrong type for this form of the setting. */
function isTypeMismatch(issue: Issue): boolean {
  if (issue.path.length > 0) return false;
  if (issue.code === "invalid_type") return true;
  if (issue.code === "invalid_value") return typeof issue.input !== "string";
  return issue.code === "invalid_union" && issue.errors.every((form) => form.some(isTypeMismatch));
}
