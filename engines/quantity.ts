// Parses human-readable quantities: 1_000_000, 1e6, 1M; 32MiB, 1.6 GB; 200ms, 2m30s; 10k/s.
// Every flag and settings file uses it. It is here because both bench/ and cluster/ may import it.

const QUANTITY = /^([+-]?)(\d+(?:_\d+)*(?:\.\d+)?|\.\d+)(e[+-]?\d+)?\s*([a-zµ]*)$/i;

/** The multiplier of each unit, by lower-case name. An entry for "" makes the unit optional. */
export type Units = Readonly<Record<string, number>>;

export const COUNT_UNITS: Units = { "": 1, k: 1e3, m: 1e6, g: 1e9 };
/** Time units in milliseconds. A time always requires a unit. */
export const TIME_UNITS = {
  ns: 1e-6,
  us: 1e-3,
  ms: 1,
  s: 1e3,
  min: 60e3,
  h: 3600e3,
  d: 86_400e3,
} as const satisfies Units;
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

/** Other spellings of units. A table's own entry wins, so `m` is a minute only in a time. */
const SPELLINGS: Readonly<Record<string, RegExp>> = {
  ns: /^(?:nsec|nanosecond)s?$/,
  us: /^(?:µs|[uµ]secs?|microseconds?)$/,
  ms: /^(?:msec|milli|millisecond)s?$/,
  s: /^(?:sec|second)s?$/,
  min: /^(?:m|mins|minutes?)$/,
  h: /^(?:hr|hour)s?$/,
  d: /^days?$/,
  b: /^bytes?$/,
  kib: /^(?:ki|kilobytes?)$/,
  mib: /^(?:mi|megabytes?)$/,
  gib: /^(?:gi|gigabytes?)$/,
  tib: /^(?:ti|terabytes?)$/,
};

function findMultiplier(suffix: string, units: Units): number | undefined {
  const name = suffix.toLowerCase();
  if (Object.hasOwn(units, name)) return units[name];
  const standard = Object.keys(units).find((each) => SPELLINGS[each]?.test(name));
  return standard === undefined ? undefined : units[standard];
}

/** Parses true, false or a number, which may have a unit if `name` ends in `Bytes`. */
export function parseEngineSetting(name: string, text: string): string | number | boolean {
  if (text === "true" || text === "false") return text === "true";
  const value = name.endsWith("Bytes") ? parseSize(text) : parseQuantity(text, PLAIN);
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

/** Parses a count. The caller rejects a fraction. Returns NaN when `parseAmount` does. */
export function parseCountText(text: string): number {
  const value = parseAmount(text, COUNT_UNITS);
  // In binary floating point, 4.1M comes out as 4099999.9999999995.
  return Number.isInteger(value) ? value : Number(value.toPrecision(15));
}

/**
 * Parses a size, and rounds it to bytes if it has a unit. A bare fraction is left for the caller to
 * reject, because its unit was probably forgotten. Returns NaN when `parseAmount` does.
 */
export function parseSize(text: string): number {
  const bytes = parseAmount(text, BYTE_UNITS);
  return /[a-z]\s*$/i.test(text) ? Math.round(bytes) : bytes;
}

/** Captures the period in the end of a rate, which may also be empty: ops/s, per minute, qps. */
const RATE_SUFFIX =
  /\s*(?:(?:op|operation|req|request)s?|[qrt]ps)?(?:\s*(?:\/|per)\s*([a-z]+))?\s*$/i;

/** Returns the number in a rate: 10k for 10k ops/s. */
export function removeRateSuffix(text: string): string {
  return text.replace(RATE_SUFFIX, "");
}

/** Parses a rate, and returns the amount per second. Returns NaN for an invalid text. */
export function parsePerSecond(text: string, units = COUNT_UNITS): number {
  const [, period = "s"] = RATE_SUFFIX.exec(text)!;
  const periodSeconds = parseQuantity(`1${period}`, TIME_UNITS) / 1000;
  return parseAmount(removeRateSuffix(text), units) / periodSeconds;
}

/** Matches the boundary between two terms of a time, such as 2m and 30s. */
const BETWEEN_TERMS = /(?<=[a-z])(?<!\de)\s*(?=\d)/i;

/**
 * Parses a time of one term, or of several with descending units: 90s, 1m30s. Returns NaN for an
 * invalid text.
 */
export function parseTime(text: string, units: Units = TIME_UNITS): number {
  let total = 0;
  let previous = Number.POSITIVE_INFINITY;
  // The Greek letter mu looks the same as the micro sign.
  for (const term of text.trim().replace("μ", "µ").split(BETWEEN_TERMS)) {
    const multiplier = findMultiplier(/[a-zµ]*$/i.exec(term)![0], units);
    if (multiplier === undefined || multiplier >= previous) return Number.NaN;
    total += parseQuantity(term, units);
    previous = multiplier;
  }
  return total;
}

/**
 * Parses a time for a flag that implies `unit`, and returns it in that unit. A bare number may have
 * a count suffix, as in 1k, but `m` means minutes. Returns NaN for an invalid text.
 */
export function parseTimeWithDefault(text: string, unit: keyof typeof TIME_UNITS): number {
  const timeMs = parseTime(text);
  return Number.isNaN(timeMs) ? parseQuantity(text, COUNT_UNITS) : timeMs / TIME_UNITS[unit];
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
    return `${JSON.stringify(text)} has a decimal comma; write ${withPoint}`;
  }
  const asThousands = `${first}${digits}${more.replaceAll(separator, "")}${unit}`;
  if (Number.isNaN(parseQuantity(asThousands, units))) return undefined;
  const asDecimal = `${Number(`${first}.${digits}`)}${unit}`;
  const isDecimal = more === "" && (separator === "." || separator === ",");
  const decimal = units === BYTE_UNITS ? parseSize(asDecimal) : parseQuantity(asDecimal, units);
  if (isDecimal && (!integersOnly || Number.isInteger(decimal))) {
    return `${JSON.stringify(text)} could mean ${asDecimal} or ${asThousands}; write one of these`;
  }
  return `${JSON.stringify(text)} has a thousands separator; write ${asThousands}`;
}

/**
 * Matches a comma that is part of a number: 1,000 or 1,5KiB. "16,128" may be a list, but a list
 * item never has a leading zero, as in 000 or 024.
 */
const COMMA_IN_NUMBER = /,0\d|^\d{1,2},\d+(%|[a-zµ/]+)$/i;

/** Returns whether a text with commas is a single number rather than a list. */
export function isNumberWithComma(text: string): boolean {
  return COMMA_IN_NUMBER.test(text.trim());
}

/** Returns NaN for a text that is not a number, or has an unknown unit. */
export function parseQuantity(text: string, units: Units): number {
  const match = QUANTITY.exec(text.trim());
  if (match === null) return Number.NaN;
  const [, sign, digits, exponent = "", suffix] = match;
  const unit = findMultiplier(suffix!, units);
  if (unit === undefined) return Number.NaN;
  return Number(`${sign}${digits!.replaceAll("_", "")}${exponent}`) * unit;
}

/** Formats a size in flag syntax, rounded down to megabytes: 300MB. */
export function formatMegabytes(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 20)}MB`;
}
