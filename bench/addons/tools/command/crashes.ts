// Finds a benchmark that crashed although its command succeeded, as in a pipeline. Its remaining
// benchmarks would otherwise look as if they had been removed on purpose.
//
// A command may also have parts that fail as a matter of course, such as a linter or a cleanup.
// Those fail in the first run of both versions alike.

import { stripVTControlCharacters } from "node:util";
import { formatFirstNames } from "../../../../reports/format.ts";
import { toShortLine } from "../../../../reports/model/document.ts";
import type { ChildResult } from "../../../methods/gate/child.ts";
import type { PipelineFailure } from "./pipelines.ts";

/** Matches the lines with which Go, Rust, JMH, Python, Node, C++ and shells report a crash. */
const CRASH_LINE = new RegExp(
  [
    /^(?:panic: |fatal error: |FAIL\b|--- FAIL|exit status \d|signal: )/,
    /\bpanicked at |^error: (?:bench failed|could not compile)/,
    /^Exception in thread |<failure>$|^<forked VM failed|^<failed to invoke the VM/,
    /^Traceback \(most recent |^(?:\w*Error(?: \[\w+\])?|FATAL ERROR): /,
    /^terminate called |\bAssertion .* failed|\bAddressSanitizer\b/,
    /\b(?:Segmentation fault|Bus error|Illegal instruction|Aborted|Killed)(?: \(core| {2}|$)/,
    /^\S+: (?:line )?\d+: .*(?:not found|No such file(?: or directory)?|Permission denied)$/,
  ]
    .map(({ source }) => source)
    .join("|"),
);

/** The benchmarks and the signs of failure in one run of a command that exited with 0. */
export interface CommandRun {
  readonly names: readonly string[];
  readonly failures: readonly PipelineFailure[];
  readonly crashLines: readonly string[];
}

export function listCrashLines({ out, err }: ChildResult): string[] {
  const lines = stripVTControlCharacters(`${err}\n${out}`).split(/[\r\n]+/);
  // A JSON document may be one line of megabytes.
  const found = lines.filter((line) => CRASH_LINE.test(line.slice(0, 1000)));
  return found.map((line) => toShortLine(line.trim()));
}

export function describePipelineFailure({ text, code }: PipelineFailure): string {
  const advice = "if that is expected, write `{ COMMAND || true; } | ...`";
  return `"${toShortLine(text)}" exited with code ${code} in a pipeline (${advice})`;
}

/** Describes a failure in a pipeline that the other run did not have, if there is one. */
export function explainNewFailure(run: CommandRun, other: CommandRun): string | undefined {
  const failure = run.failures.find(
    ({ index, code }) => !other.failures.some((each) => each.index === index && each.code === code),
  );
  return failure && describePipelineFailure(failure);
}

/**
 * Explains why a version counts as crashed: it lacks benchmarks of the other version, and only it
 * has printed a crash. Returns undefined otherwise.
 */
export function explainCrash(run: CommandRun, other: CommandRun): string | undefined {
  const reported = new Set(run.names);
  const missing = [...new Set(other.names)].filter((name) => !reported.has(name));
  const shared = new Set(other.crashLines.map(removeNumbers));
  const line = run.crashLines.find((text) => !shared.has(removeNumbers(text)));
  if (missing.length === 0 || line === undefined) return undefined;
  const advice = "fix this failure, which the exit code of --command hides";
  return `it does not report ${formatFirstNames(missing)}, and it printed: ${line}; ${advice}`;
}

/** A message that both versions print may contain a time or a process id. */
function removeNumbers(text: string): string {
  return text.replace(/\d+/g, "");
}
