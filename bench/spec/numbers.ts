// Parses numbers as people type them: 1000000, 1_000_000, 1e6, 1M; bytes as 33554432, 32MiB, 32 MB;
// times as 30, 30s, 2m30s; lists of indices as 0,3-7,12, or "none"; nodes by data centre as
// eu:3,us:2.

import {
  BYTE_UNITS,
  COUNT_UNITS,
  explainSeparators,
  isNumberWithComma,
  parseCountText,
  parsePerSecond,
  parseQuantity,
  parseSize,
  parseTime,
  parseTimeWithDefault,
  removeRateSuffix,
  TIME_UNITS,
  type Units,
} from "../../engines/quantity.ts";
import { quoteInput } from "../../workloads/nearest.ts";
import { parseList, UsageError, type WarningSink } from "../system/usage.ts";

interface Range {
  /** Minimum, inclusive. */
  readonly min: number;
  /** Maximum, inclusive; the default is 2^53 - 1. */
  readonly max?: number;
}

/** Splits a list of values: 400,1KiB. A single number with a comma, such as 1,000, is not split. */
export function parseValues(flag: string, text: string): string[] {
  return isNumberWithComma(text) ? [text] : parseList(flag, text);
}

/** Parses an integer. Throws UsageError if the text is not an integer or is out of range. */
export function parseCount(flag: string, text: string, range: Range): number {
  return validateNumber(flag, text, parseCountText(text), range, COUNT_UNITS);
}

/** Parses a rate in operations per second, which may be fractional. */
export function parseRate(flag: string, text: string, range: Range): number {
  const rate = parsePerSecond(text);
  if (!Number.isNaN(rate)) return validateNumber(flag, text, rate, range);
  const signs = explainSeparators(removeRateSuffix(text), COUNT_UNITS, false);
  const problem = `${quoteInput(text)} is not a rate, such as 5000 or 5k/s`;
  throw new UsageError(`${flag} ${signs ?? problem}`);
}

/** Parses a number that may be fractional, such as a ratio. Use `parseRate` for rates. */
export function parseNumber(flag: string, text: string, range: Range): number {
  return validateNumber(flag, text, parseQuantity(text, COUNT_UNITS), range);
}

/** A smaller cache holds hardly one block, but as many mebibytes are a usual size. */
const PLAUSIBLE_CACHE_BYTES_MIN = 16 * 1024;

/** Warns of a size whose unit was probably forgotten. 0 means no cache in any unit. */
export function warnOfTinyCache(sink: WarningSink, cacheBytes: number): void {
  if (cacheBytes === 0 || cacheBytes >= PLAUSIBLE_CACHE_BYTES_MIN) return;
  sink.warn(`the cache has only ${cacheBytes} bytes; if you meant MiB, write ${cacheBytes}MiB`);
}

export function parseBytes(flag: string, text: string, range: Range): number {
  return validateNumber(flag, text, parseSize(text), range, BYTE_UNITS);
}

/** Parses a duration. Both the result and `range` are in milliseconds. */
export function parseDuration(flag: string, text: string, range: Range): number {
  const valueMs = parseTime(text);
  if (!Number.isNaN(valueMs)) return validateNumber(flag, text, valueMs, range);
  const problem = `${quoteInput(text)} is not a duration with a unit, such as 200ms, 5s or 2min`;
  throw new UsageError(`${flag} ${explainSeparators(text, TIME_UNITS, false) ?? problem}`);
}

/**
 * Parses a duration for a flag that implies a unit. A bare number is taken to be in `unit`, and so
 * are `range` and the result.
 */
export function parseTimeIn(
  unit: keyof typeof TIME_UNITS,
  flag: string,
  text: string,
  range: Range,
): number {
  const value = parseTimeWithDefault(text, unit);
  if (!Number.isNaN(value)) return validateNumber(flag, text, value, range);
  const problem = `${quoteInput(text)} is not a duration, such as 5, 5${unit} or 1h`;
  throw new UsageError(`${flag} ${explainSeparators(text, TIME_UNITS, false) ?? problem}`);
}

/** Validates a parsed value. `integerUnits` is specified if the value must be an integer. */
function validateNumber(
  flag: string,
  text: string,
  value: number,
  range: Range,
  integerUnits?: Units,
): number {
  const max = range.max ?? Number.MAX_SAFE_INTEGER;
  if (Number.isNaN(value) || (integerUnits !== undefined && !Number.isInteger(value))) {
    const signs = explainSeparators(text, integerUnits ?? COUNT_UNITS, integerUnits !== undefined);
    const kind = integerUnits === undefined ? "a number" : "an integer";
    const expected = integerUnits === BYTE_UNITS ? "a size, such as 400 or 4KiB" : kind;
    throw new UsageError(`${flag} ${signs ?? `${quoteInput(text)} is not ${expected}`}`);
  }
  if (value >= range.min && value <= max) return value;
  const to = range.max === undefined && value < range.min ? "" : ` and at most ${max}`;
  const from = range.min === Number.MIN_VALUE ? "greater than 0" : `at least ${range.min}`;
  throw new UsageError(`${flag} ${quoteInput(text)} must be ${from}${to}`);
}

/** Returns ascending, distinct indices. Throws UsageError for an invalid list. */
export function parseIndexes(flag: string, text: string): number[] {
  const indexes = new Set<number>();
  if (text === "none") return [];
  for (const part of text.split(",")) {
    const match = /^(\d{1,7})(?:-(\d{1,7}))?$/.exec(part);
    if (match === null) {
      const example = "use a list such as 0,3-7, or none";
      throw new UsageError(`${flag} ${quoteInput(text)} is not a list of numbers; ${example}`);
    }
    const from = Number(match[1]);
    const to = Number(match[2] ?? from);
    if (to < from)
      throw new UsageError(`${flag}: the range ${part} is reversed; use ${to}-${from}`);
    for (let index = from; index <= to; index++) indexes.add(index);
  }
  return [...indexes].sort((a, b) => a - b);
}

/** The inverse of `parseIndexes`: the shortest text for ascending indices. */
export function formatIndexes(indexes: readonly number[]): string {
  const parts: string[] = [];
  for (let i = 0; i < indexes.length;) {
    let end = i;
    while (end + 1 < indexes.length && indexes[end + 1] === indexes[end]! + 1) end++;
    parts.push(end === i ? `${indexes[i]}` : `${indexes[i]}-${indexes[end]}`);
    i = end + 1;
  }
  return parts.length === 0 ? "none" : parts.join(",");
}

/**
 * Parses `--dc` into node counts by data centre, in the specified order. Throws UsageError.
 *
 * @param defaultCount for a data centre without a count, which is otherwise an error
 */
export function parseDataCentres(text: string, defaultCount?: number): Record<string, number> {
  const centres = new Map<string, number>();
  for (const part of parseList("--dc", text)) {
    const [name = "", count = `${defaultCount ?? ""}`] = part.split(":");
    if (name === "")
      throw new UsageError(`--dc ${part}: missing data centre name; use the form eu:3`);
    if (centres.has(name)) throw new UsageError(`--dc ${text}: ${name} is listed twice`);
    centres.set(name, parseCount(`--dc ${name}`, count, { min: 1 }));
  }
  return Object.fromEntries(centres);
}
