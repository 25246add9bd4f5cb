// Parses limits and the values of metrics, as users write them in claims, gates and `--need`.
// reports/analysis/statement.ts has the grammar.

import {
  BYTE_UNITS,
  COUNT_UNITS,
  explainSeparators,
  parseAmount,
  parsePerSecond,
  parseTime,
  removeRateSuffix,
  type Units,
} from "../../engines/quantity.ts";
import type { MetricUnit } from "../../reports/analysis/metrics/metric.ts";
import type { Statement } from "../../reports/analysis/statement.ts";
import type { Limit } from "./evaluate.ts";

type NamedUnit = { readonly name: string; readonly unit: MetricUnit };
export type Comparison = NonNullable<Statement["limit"]>;

/** Returns the comparison of a statement, where `= 0` is the same as `<= 0`. */
export function findComparison({ limit, equals = "" }: Partial<Statement>): Comparison | undefined {
  return /^0\s*%?$/.test(equals) ? { sign: "<", bound: equals, inclusive: true } : limit;
}

/** Returns an error message if the bound is not a value of the metric. */
export function parseLimit(comparison: Comparison, metric: NamedUnit): Limit | string {
  const value = parseMetricValue(comparison.bound, metric);
  if (typeof value === "string") return value;
  return {
    side: comparison.sign === "<" ? "below" : "above",
    value,
    isStrict: isStrict(comparison, value),
  };
}

/** Nothing is counted below zero, so `errors < 0` can only mean that none must happen. */
export function isStrict({ sign, inclusive }: Comparison, value: number | undefined): boolean {
  return !inclusive && !(sign === "<" && value === 0);
}

const UNITS: Readonly<Record<MetricUnit, Units>> = {
  "ops/s": COUNT_UNITS,
  ns: { ns: 1, us: 1e3, µs: 1e3, ms: 1e6, s: 1e9, min: 60e9, h: 3600e9 },
  bytes: BYTE_UNITS,
  share: { "": 1 },
  times: { "": 1, x: 1 },
  "bytes/s": BYTE_UNITS,
  count: COUNT_UNITS,
  number: COUNT_UNITS,
  periods: { "": 1, periods: 1 },
};

/**
 * Parses `5 ms`, `50k/s`, `500 MB` or `2 %` into the unit of the metric. Returns an error message
 * if the text is not a valid value; `unitAdvice` ends it, unless a separator is at fault.
 */
export function parseMetricValue(
  text: string,
  { name, unit }: NamedUnit,
  unitAdvice = "",
): number | string {
  const isPercent = unit === "share" && text.endsWith("%");
  const plain = text.replace(isPercent ? /\s*%$/ : /\s*(?:ops)?\/s$/, "");
  const value = parseInUnit(plain, unit);
  if (!Number.isNaN(value)) return isPercent ? value / 100 : value;
  const known = unit === "share" ? "%" : Object.keys(UNITS[unit]).filter(Boolean).join(", ");
  const separatorError = explainSeparators(removeRateSuffix(plain), UNITS[unit], false);
  const advice = `the supported units are ${known}${unitAdvice}`;
  return separatorError ?? `${text} is not a valid value for ${name}; ${advice}`;
}

/** A size is not rounded here, because a mean such as the bytes per operation has fractions. */
function parseInUnit(text: string, unit: MetricUnit): number {
  // Latencies often have three decimals, which must not be rejected as a thousands separator.
  if (unit === "ns") return parseTime(text, UNITS.ns);
  const isRate = unit === "ops/s" || unit === "bytes/s";
  return isRate ? parsePerSecond(text, UNITS[unit]) : parseAmount(text, UNITS[unit]);
}

/** Returns a warning for a limit such as `staleReads < 1`, whose author probably means 1 %. */
export function explainBareShare(text: string, { name, unit }: NamedUnit): string | undefined {
  if (unit !== "share" || !(Number(text) >= 1)) return undefined;
  return `for ${name}, the limit ${text} means ${100 * Number(text)} %; add a percent sign`;
}
