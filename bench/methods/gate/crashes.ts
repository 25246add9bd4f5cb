// Finds a benchmark that crashed although its command succeeded, as in a pipeline. Its remaining
// benchmarks would otherwise look as if they had been removed on purpose.

import { stripVTControlCharacters } from "node:util";
import { toShortLine } from "../../../reports/model/document.ts";
import { formatFirstNames } from "../../../reports/text/format.ts";
import type { ChildResult } from "./child.ts";
import type { PipelineFailure } from "./pipelines.ts";

/** What the runtimes of Go, Rust, Java, Python, Node and C++, and shells, print about a crash. */
const CRASH_LINE = new RegExp(
  [
    /^(?:panic: |fatal error: |FAIL\b|--- FAIL|exit status \d|signal: )/,
    /\bpanicked at |^error(?:\[\w+\])?: /,
    /^Exception in thread |^<failure>|^Traceback \(most recent |^(?:\w*Error|FATAL ERROR)\b.*: /,
    /^terminate called |\bAssertion .* failed|\bAddressSanitizer\b/,
    /\b(?:Segmentation fault|Bus error|Illegal instruction|Aborted|Killed|Terminated)\b/,
    /: (?:command )?not found$|: No such file or directory$|: Permission denied$/,
  ]
    .map(({ source }) => source)
    .join("|"),
);

/** Describes each sign that a part of a successful command failed. */
export function listFailureSigns(
  { out, err }: ChildResult,
  failures: readonly PipelineFailure[],
): string[] {
  const lines = stripVTControlCharacters(`${err}\n${out}`).split(/[\r\n]+/);
  return [
    ...failures.map(describePipelineFailure),
    ...lines.flatMap((line) => {
      // A JSON document may be one line of megabytes.
      return CRASH_LINE.test(line.slice(0, 1000)) ? `it printed: ${toShortLine(line.trim())}` : [];
    }),
  ];
}

export function describePipelineFailure({ text, code }: PipelineFailure): string {
  return `"${toShortLine(text)}" exited with code ${code} in a pipeline`;
}

interface FirstRun {
  readonly names: readonly string[];
  readonly signs: readonly string[];
}

/**
 * Explains why a version counts as crashed: it lacks benchmarks of the other version, and shows a
 * sign of a failure that the other does not. Returns undefined otherwise.
 */
export function explainCrash(run: FirstRun, other: FirstRun): string | undefined {
  const reported = new Set(run.names);
  const missing = [...new Set(other.names)].filter((name) => !reported.has(name));
  const shared = new Set(other.signs.map(removeNumbers));
  const sign = run.signs.find((text) => !shared.has(removeNumbers(text)));
  if (missing.length === 0 || sign === undefined) return undefined;
  return `it does not report ${formatFirstNames(missing)}, and ${sign}`;
}

/** A message that both versions print may contain a time or a process id. */
function removeNumbers(text: string): string {
  return text.replace(/\d+/g, "");
}
