// Says what is wrong with settings, in one text for files and flags.

import type { z } from "zod";

/** Path to a value: names of settings, and indices of lists. */
type Path = readonly PropertyKey[];

export interface Wrong {
  readonly path: Path;
  /** The name of a setting below the path, where that is wrong, and not its value. */
  readonly key?: string | undefined;
  readonly message: string;
}

type Issue = z.core.$ZodIssue;

/**
 * Converts zod's issues to messages for users. If a setting has several forms, only mistakes in the
 * intended one are reported.
 */
export function explain(issues: readonly Issue[], before: Path = []): Wrong[] {
  return issues.flatMap((issue) => explainIssue(issue, [...before, ...issue.path]));
}

function explainIssue(issue: Issue, path: Path): Wrong[] {
  if (issue.code === "invalid_union") {
    const meant = issue.errors.find((form) => !form.some(isOtherForm));
    if (meant !== undefined) return explain(meant, path);
    // A list was given for a single value, or the reverse: the first form explains it best.
    const inner = issue.errors[0]?.[0];
    if (issue.message === "Invalid input" && inner !== undefined) return explain([inner], path);
  }
  const last = path.at(-1);
  if (issue.input === undefined && typeof last === "string" && issue.code !== "custom") {
    return [{ path: path.slice(0, -1), message: `setting "${last}" is missing` }];
  }
  const key = issue.code === "unrecognized_keys" ? issue.keys[0] : undefined;
  const message = issue.message
    .replace(/^Invalid input: /, "")
    .replace("expected object", "expected settings");
  return [{ path, key, message }];
}

/** Whether the value has another type than this form: a list, a text, a number, settings. */
function isOtherForm(issue: Issue): boolean {
  if (issue.path.length > 0) return false;
  if (issue.code === "invalid_type") return true;
  if (issue.code === "invalid_value") return typeof issue.input !== "string";
  return issue.code === "invalid_union" && issue.errors.every((form) => form.some(isOtherForm));
}
