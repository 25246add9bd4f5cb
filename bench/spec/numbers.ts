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

export interface Range {
  /** Minimum, inclusive. */
  readonly min: number;
  /** Maximum, inclusive; the default is 2^53 - 1. */
  readonly max?: number;
}

/** A kind of number. Flags and experiment files (kinds.ts) read it alike. */
export interface Quantity {
  readonly units: Units;
  /** Returns NaN for an invalid text. */
  readonly parse: (text: string) => number;
  /** Removes what may follow the number and its unit. */
  readonly removeSuffix?: (text: string) => string;
  /** Description of valid values with examples. */
  readonly text: string;
  readonly isInteger?: true;
}

export const COUNT: Quantity = {
  units: COUNT_UNITS,
  parse: parseCountText,
  text: "an integer, such as 5000 or 1M",
  isInteger: true,
};
export const SIZE: Quantity = {
  units: BYTE_UNITS,
  parse: parseSize,
  text: "a size, such as 1000 or 1KiB",
  isInteger: true,
};
export const RATE: Quantity = {
  units: COUNT_UNITS,
  parse: parsePerSecond,
  removeSuffix: removeRateSuffix,
  text: "a rate in operations per second, such as 5000 or 5k",
};
/** In milliseconds. */
export const DURATION: Quantity = {
  units: TIME_UNITS,
  parse: parseTime,
  text: "a duration with a unit, such as 200ms, 5s, 2min or 1h",
};

/** Returns the value, or the message that says why the input is invalid or out of range. */
export function readQuantity(
  input: string | number,
  kind: Quantity,
  { min, max = Number.MAX_SAFE_INTEGER }: Range,
): number | string {
  const { units, parse, removeSuffix = String, text, isInteger = false } = kind;
  const value = typeof input === "number" ? input : parse(input);
  const shown = typeof input === "number" ? String(input) : quoteInput(input);
  if (Number.isNaN(value) || (isInteger && !Number.isInteger(value))) {
    const signs = explainSeparators(removeSuffix(String(input)), units, isInteger);
    return signs ?? `${shown} is not ${text}`;
  }
  if (value >= min && value <= max) return value;
  const unit = kind === DURATION ? " ms" : "";
  const from = min === Number.MIN_VALUE ? "greater than 0" : `at least ${min}${unit}`;
  const to = max === Number.MAX_SAFE_INTEGER && value < min ? "" : ` and at most ${max}${unit}`;
  return `${shown} must be ${from}${to}`;
}

/** Returns a parser for the value of a flag, which throws UsageError. */
function createFlagParser(kind: Quantity) {
  return (flag: string, text: string, range: Range): number => {
    const value = readQuantity(text, kind, range);
    if (typeof value === "string") throw new UsageError(`${flag} ${value}`);
    return value;
  };
}

export const parseCount = createFlagParser(COUNT);
export const parseBytes = createFlagParser(SIZE);
/** Parses a rate in operations per second, which may be fractional. */
export const parseRate = createFlagParser(RATE);
/** Parses a duration. Both the result and the range are in milliseconds. */
export const parseDuration = createFlagParser(DURATION);
/** Parses a number that may be fractional, such as a ratio. Use `parseRate` for rates. */
export const parseNumber = createFlagParser({
  units: COUNT_UNITS,
  parse: (text) => parseQuantity(text, COUNT_UNITS),
  text: "a number",
});

/**
 * Parses a duration for a flag that implies a unit. A bare number is taken to be in `unit`, and so
 * are `range` and the result.
 */
export function parseTimeIn(
  unit: keyof typeof TIME_UNITS,
  flag: string,
  given: string,
  range: Range,
): number {
  const parse = (input: string) => parseTimeWithDefault(input, unit);
  const text = `a duration, such as 5, 5${unit} or 1h`;
  return createFlagParser({ units: TIME_UNITS, parse, text })(flag, given, range);
}

/** Splits a list of values: 400,1KiB. A single number with a comma, such as 1,000, is not split. */
export function parseValues(flag: string, text: string): string[] {
  return isNumberWithComma(text) ? [text] : parseList(flag, text);
}

/** A smaller cache holds hardly one block, but as many mebibytes are a usual size. */
const PLAUSIBLE_CACHE_BYTES_MIN = 16 * 1024;

/** Warns of a size whose unit was probably forgotten. 0 means no cache in any unit. */
export function warnOfTinyCache(sink: WarningSink, cacheBytes: number): void {
  if (cacheBytes === 0 || cacheBytes >= PLAUSIBLE_CACHE_BYTES_MIN) return;
  sink.warn(`the cache has only ${cacheBytes} bytes; if you meant MiB, write ${cacheBytes}MiB`);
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
    if (count === "" || name.includes("="))
      throw new UsageError(`--dc ${part}: expected a name and its nodes; use the form eu:3`);
    if (centres.has(name)) throw new UsageError(`--dc ${text}: ${name} is listed twice`);
    centres.set(name, parseCount(`--dc ${name}`, count, { min: 1 }));
  }
  return Object.fromEntries(centres);
}
