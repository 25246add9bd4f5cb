// Parses human-readable quantities: 1_000_000, 1e6, 1M; 32MiB, 300 MB; 200ms, 5 s.

import { quoteInput } from "../../workloads/nearest.ts";

const QUANTITY = /^([+-]?)(\d+(?:_\d+)*(?:\.\d+)?|\.\d+)(e[+-]?\d+)?\s*([a-zµ]*)$/i;

/** The multiplier of each unit, by lower-case name. An entry for "" makes the unit optional. */
export type Units = Readonly<Record<string, number>>;

export const COUNT_UNITS: Units = { "": 1, k: 1e3, m: 1e6, g: 1e9 };
/** Time units in milliseconds. A time always requires a unit. */
export const TIME_UNITS = { ms: 1, s: 1e3, min: 60e3, h: 3600e3 } as const satisfies Units;
const PLAIN: Units = { "": 1 };
/** All spellings of byte units are powers of 1024, as in db_bench. */
export const BYTE_UNITS: Units = {
  "": 1,
  b: 1,
  k: 2 ** 10,
  kb: 2 ** 10,
  kib: 2 ** 10,
  m: 2 ** 20,
  mb: 2 ** 20,
  mib: 2 ** 20,
  g: 2 ** 30,
  gb: 2 ** 30,
  gib: 2 ** 30,
  t: 2 ** 40,
  tb: 2 ** 40,
  tib: 2 ** 40,
};

/** Parses true, false or a number, which may have a unit if `name` ends in `Bytes`. */
export function parseEngineSetting(name: string, text: string): string | number | boolean {
  if (text === "true" || text === "false") return text === "true";
  const value = parseQuantity(text, name.endsWith("Bytes") ? BYTE_UNITS : PLAIN);
  // Pass any other text through, because the engine can give the best error message for it.
  return Number.isNaN(value) ? text : value;
}

/**
 * Formats a value for `parseEngineSetting`, with a byte unit if the value is an exact multiple of
 * one: 12MiB.
 */
export function formatEngineSetting(name: string, value: string | number | boolean): string {
  if (!name.endsWith("Bytes") || typeof value !== "number" || value <= 0) return String(value);
  const unit = ["GiB", "MiB", "KiB"].find(
    (candidate) => value % BYTE_UNITS[candidate.toLowerCase()]! === 0,
  );
  return unit === undefined ? String(value) : `${value / BYTE_UNITS[unit.toLowerCase()]!}${unit}`;
}

/**
 * Matches a point that may be a thousands separator, as in many locales: 100.000, 12.500. The
 * trailing zero is the clue, because 12.5 is rarely written as 12.500. Other numbers with three
 * decimals are read as fractions.
 */
const POINT_OR_THOUSANDS = /^\+?(?:[1-9]\d{0,2}\.\d\d0|[1-9]\d*\.000)(?![\de])/i;

/**
 * Returns whether the point in a number could be either a decimal point or a thousands separator.
 */
export function isAmbiguous(text: string): boolean {
  return POINT_OR_THOUSANDS.test(text.trim());
}

/**
 * Parses a count, a rate or a size. Returns NaN when `parseQuantity` does, and also for an
 * ambiguous number: if a threshold of 100.000 were read as 100, every store would pass it.
 */
export function parseAmount(text: string, units: Units): number {
  return isAmbiguous(text) ? Number.NaN : parseQuantity(text, units);
}

/**
 * Captures the leading digits, the separator, the next three digits, any further groups, and the
 * unit.
 */
const GROUPED = /^([1-9]\d*)([.,'’ \u00a0\u202f])(\d{3})((?:\2\d{3})*)\s*([a-zµ]*)$/i;

/**
 * Returns an error message for a number with a decimal comma or thousands separators, with its
 * possible meanings: `"100.000" could mean 100 or 100000; write one of these`. Returns undefined
 * for any other text.
 *
 * @param integersOnly whether to suggest only integers
 */
export function explainSeparators(
  text: string,
  units: Units,
  integersOnly: boolean,
): string | undefined {
  const [, first, separator = "", digits, more = "", unit] = GROUPED.exec(text.trim()) ?? [];
  if (first === undefined) {
    const withPoint = text.trim().replace(",", ".");
    if (withPoint === text.trim() || Number.isNaN(parseQuantity(withPoint, units)))
      return undefined;
    return `${quoteInput(text)} has a decimal comma; write ${withPoint}`;
  }
  const asThousands = `${first}${digits}${more.replaceAll(separator, "")}${unit}`;
  if (Number.isNaN(parseQuantity(asThousands, units))) return undefined;
  const asDecimal = `${Number(`${first}.${digits}`)}${unit}`;
  const isDecimal = more === "" && (separator === "." || separator === ",");
  if (isDecimal && (!integersOnly || Number.isInteger(parseQuantity(asDecimal, units)))) {
    return `${quoteInput(text)} could mean ${asDecimal} or ${asThousands}; write one of these`;
  }
  return `${quoteInput(text)} has a thousands separator; write ${asThousands}`;
}

/**
 * Matches a comma that is part of a number: 1,000 or 1,5KiB. "16,128" may be a list, but a list
 * item never has a leading zero, as in 000 or 024.
 */
const COMMA_IN_NUMBER = /,0\d|^\d{1,2},\d+(%|[a-zµ]+)$/i;

/** Returns whether a text with commas is a single number rather than a list. */
export function isNumberWithComma(text: string): boolean {
  return COMMA_IN_NUMBER.test(text.trim());
}

/** Returns NaN for a text that is not a number, or has an unknown unit. */
export function parseQuantity(text: string, units: Units): number {
  const match = QUANTITY.exec(text.trim());
  if (match === null) return Number.NaN;
  const [, sign, digits, exponent = "", suffix] = match;
  const unit = units[suffix!.toLowerCase()];
  if (unit === undefined) return Number.NaN;
  return Number(`${sign}${digits!.replaceAll("_", "")}${exponent}`) * unit;
}

/** Formats a size in flag syntax, rounded down to megabytes: 300MB. */
export function formatMegabytes(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 20)}MB`;
}
