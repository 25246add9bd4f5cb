// The types and errors that the readers of other tools' output share.

import { KEPT_RATE_FRACTION_MIN } from "../../analysis/overload.ts";
import { ReportError, toShortLine } from "../../model/document.ts";
import { hasToken, redactName, redactSecrets } from "./secrets.ts";

/**
 * The origin of labels that cannot be logs: the tool's own list of its `settings`, or `arguments`,
 * whose keys are free and may hold secrets.
 */
export type LabelSource = "settings" | "arguments";

/** One result of one benchmark. A process may print several for the same benchmark. */
export interface ExternalRun {
  /**
   * Includes the package or file if there is one. `identifyRuns` adds labels if the output has the
   * name under different conditions.
   */
  readonly name: string;
  /** The name that the tool's own filter matches, if it differs from `name`. */
  readonly filterName?: string;
  /** Counts from 0. It rises where a file continues with the output of another process. */
  readonly process: number;
  /** The index of its JSON document, if `process` counts the processes of each benchmark. */
  readonly document?: number;
  /**
   * Finite values by metric, in the metric's unit. The keys are names that `findAnyMetric` knows.
   */
  readonly values: Readonly<Record<string, number>>;
  /** Settings that must be equal in a comparison: `Entries: 1000`. See conditions.ts. */
  readonly conditions?: readonly string[];
  /** Everything else that the tool prints about the run. labels.ts makes conditions of them. */
  readonly labels?: ReadonlyMap<string, string>;
  /** Absent if the labels are a program's own text, which mixes settings with logs. */
  readonly labelSource?: LabelSource;
  /** The fraction of reads that found their record, if the tool reports it. */
  readonly foundReads?: number;
  /** The number of latencies behind the percentiles, if the tool reports it. */
  readonly operations?: number | undefined;
  /** Whether the tool was asked for a rate, and fell short of it. */
  readonly hasMissedRate?: true;
  /** Why the values cannot be trusted, such as `12 operations failed`. */
  readonly problem?: string;
}

export interface ExternalResults {
  /** In the order of the output. */
  readonly runs: readonly ExternalRun[];
  /** What the tool printed about the machine, such as `cpu`. */
  readonly machine?: Readonly<Record<string, string>>;
  /** Whether the format has an optional last line, such as `PASS`, and the output lacks it. */
  readonly lacksTrailer?: true;
  /** Includes the documents without a result. Present if the runs have a `document`. */
  readonly documentCount?: number;
}

/** Returns a number that the results of one start of the tool share. */
export function getInvocation({ document, process }: ExternalRun): number {
  return document ?? process;
}

/** @param requested the tool's setting, which begins with a number; 0 or absent without a rate */
export function checkRate(reached: number, requested = ""): Pick<ExternalRun, "hasMissedRate"> {
  return reached < KEPT_RATE_FRACTION_MIN * Number.parseFloat(requested)
    ? { hasMissedRate: true }
    : {};
}

export interface Reader {
  /** The tool's name in messages and reports. */
  readonly title: string;
  /** Whether the text has this format. It should be true for damaged output too. */
  recognizes(text: string): boolean;
  /** The lines with times or rates that `read` takes, refuses, or knows to repeat its results. */
  readonly ownLines?: RegExp;
  /**
   * @param text has no colour codes, and its lines end in line feeds
   * @param source names the text in error messages
   * @throws ReportError REPORT_EXTERNAL if the output is damaged, or reports a failure
   */
  read(text: string, source: string): ExternalResults;
}

/** The Greek letter mu looks like the micro sign before it. */
export const NS_PER_UNIT: ReadonlyMap<string, number> = new Map(
  Object.entries({ ps: 1e-3, ns: 1, us: 1e3, µs: 1e3, "\u03bcs": 1e3, ms: 1e6, s: 1e9 }),
);

/** Text that was copied from a web page has these, and its results must not pass for log lines. */
export function replaceNoBreakSpaces(text: string): string {
  return text.replace(/[\u00a0\u2007\u202f]/g, " ");
}

/** @param index the index of the line, which counts from 0 */
export function createLineError(
  source: string,
  index: number,
  line: string,
  problem: string,
): ReportError {
  const message = `${source}, line ${index + 1}: ${redactName(problem)}: ${quoteLine(line)}`;
  return new ReportError("REPORT_EXTERNAL", message);
}

/** Throws an error that quotes the line with this index. */
export type RefuseLine = (index: number, problem: string) => never;

export function createLineRefuser(source: string, lines: readonly string[]): RefuseLine {
  return (index, problem) => {
    throw createLineError(source, index, lines[index]!, problem);
  };
}

/** Shortens a line of the output for a message, and removes its secrets. */
export function quoteLine(line: string): string {
  const words = redactSecrets(line.trim()).split(" ");
  return toShortLine(words.map((word) => (hasToken(word) ? "***" : word)).join(" "));
}
