// Parses the value of a metric as users write it in claims, gates and `--need`.

import type { MetricUnit } from "../../../reports/analysis/metrics.ts";
import {
  BYTE_UNITS,
  COUNT_UNITS,
  explainSigns,
  parseAmount,
  parseQuantity,
  type Units,
} from "../../system/quantity.ts";

const UNITS: Readonly<Record<MetricUnit, Units>> = {
  "ops/s": COUNT_UNITS,
  ns: { ns: 1, us: 1e3, µs: 1e3, ms: 1e6, s: 1e9, min: 60e9 },
  bytes: BYTE_UNITS,
  share: { "": 1 },
  times: { "": 1, x: 1 },
  count: COUNT_UNITS,
  periods: { "": 1, periods: 1 },
};

/**
 * Parses `5 ms`, `50k/s`, `500 MB` or `2 %` into the unit of the metric. Returns a sentence that
 * explains the mistake if the text is no such value.
 */
export function parseMetricValue(
  text: string,
  { name, unit }: { readonly name: string; readonly unit: MetricUnit },
): number | string {
  const isPercent = unit === "share" && text.endsWith("%");
  // Keyboards have two letters for the prefix "micro".
  const plain = text.replace(isPercent ? /\s*%$/ : /\s*(?:ops)?\/s$/, "").replace("μ", "µ");
  // Latencies are often printed with three digits behind the point.
  const value = unit === "ns" ? parseQuantity(plain, UNITS.ns) : parseAmount(plain, UNITS[unit]);
  if (!Number.isNaN(value)) return isPercent ? value / 100 : value;
  const known = unit === "share" ? "%" : Object.keys(UNITS[unit]).filter(Boolean).join(", ");
  const signs = explainSigns(plain, UNITS[unit], false);
  return signs ?? `${text} is no value of ${name}, which has the units ${known}`;
}
