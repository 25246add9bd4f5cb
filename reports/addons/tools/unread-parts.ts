// Names the parts of an output that look like results, but that its reader did not take.

import { formatFirstNames } from "../../format.ts";
import { listKnownResults } from "../../known-formats.ts";
import { quoteLine, type Reader } from "./reader.ts";

/** A time per operation, a rate, or a time with its spread. */
const SPEED = new RegExp(
  String.raw`\d ?(?:[pnuµμm]?s|micros|sec)\/(?:op|iter)|` +
    String.raw`\d ?[kKM]?(?:ops?|req|iter|it)\/s(?:ec)?\b|` +
    String.raw`\d ?[nuµμm]?s +(?:±|\+\/-|│) +\d`,
);
/** The marks of a format that is read. */
const FORMAT_MARK =
  /\btime: +\[\d|\], Throughput\(ops|Benchmark\S*\s+\d+\s+[\d.]+ [a-zA-Z]\S*\/[a-z]/;
/** Go's packages `log` and `slog`, like most loggers, print a date and a time. */
const LOG_TIME = /\b\d{4}[/-]\d\d[/-]\d\d[ T]\d\d:\d\d/;
const JSON_LINE = /^\s*[[{]*\s*"[^"]*"\s*:/;

/**
 * Returns a sentence without its subject for each such part: `also has ...`.
 *
 * @param format the format that was read
 * @param readers the readers that took a part of the text
 * @param others the readers that recognise a part, and that `--format` excludes on purpose
 */
export function describeUnreadParts(
  text: string,
  format: string,
  readers: readonly Reader[],
  others: readonly Reader[],
): string[] {
  const lines = [...text.split("\n").entries()].filter(([, line]) => {
    const isResult = FORMAT_MARK.test(line) || (SPEED.test(line) && !LOG_TIME.test(line));
    if (!isResult || JSON_LINE.test(line)) return false;
    return ![...readers, ...others].some(({ ownLines }) => ownLines?.test(line));
  });
  const parts = listKnownResults(text, format).map(describeOtherOutput);
  const [first] = lines;
  if (first === undefined) return parts;
  const numbers = formatFirstNames(lines.map(([index]) => `line ${index + 1}`));
  const problem = `has text that looks like a result, and is not read (${numbers})`;
  const fix = "correct it if it is one, or else filter it out";
  return [...parts, `${problem}: ${quoteLine(first[1])}; ${fix}`];
}

/** @param name such as `the output of wrk` */
export function describeOtherOutput(name: string): string {
  return `also has ${name}, which is not read; pass it separately`;
}
