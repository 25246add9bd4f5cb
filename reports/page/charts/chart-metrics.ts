// Adapts metrics to charts, which have fewer units and show fractions as percentages.

import type { Spread } from "../../analysis/groups.ts";
import type { Metric, MetricUnit } from "../../analysis/metrics/metric.ts";
import { summarizeMetric } from "../../analysis/metrics/summary.ts";
import type { Row } from "../../model/result.ts";
import { showsMetric } from "../../text/quorum/simulated-values.ts";
import type { ChartUnit } from "../chart-spec.ts";

const CHART_UNITS: Readonly<Record<MetricUnit, ChartUnit>> = {
  "ops/s": "rate",
  ns: "nanoseconds",
  bytes: "bytes",
  // A fraction from 0 to 1.
  share: "percent",
  // A ratio, such as write amplification.
  times: "times",
  "bytes/s": "bytes",
  count: "count",
  number: "count",
  // Protocol periods of the membership protocol.
  periods: "count",
};

export function getChartLabel({ title, unit }: Metric): { name: string; unit: ChartUnit } {
  return { name: title, unit: CHART_UNITS[unit] };
}

export function toChartValue({ unit }: Metric, value: number): number {
  return unit === "share" ? 100 * value : value;
}

/** Returns the shown value and the range of a metric in the unit of its chart. */
export function summarizeForChart(rows: readonly Row[], metric: Metric): Spread | undefined {
  const shown = rows.filter((row) => showsMetric([row], metric));
  const spread = summarizeMetric(shown, metric);
  if (spread === undefined) return undefined;
  const scale = toChartValue(metric, 1);
  const { median, min, max, count } = spread;
  return { median: scale * median, min: scale * min, max: scale * max, count };
}
