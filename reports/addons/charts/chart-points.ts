// Exports the data points of a chart as CSV, for plotting programs.

import { removeBindingMarks } from "../../analysis/bindings.ts";
import { formatCsv } from "../../files/csv-text.ts";
import type { ChartSpec, LineChart } from "../../page/chart-spec.ts";

type Cells = readonly (string | number | undefined)[];

/**
 * Returns the CSV, or undefined for heat maps and comparison tables, which have no data points.
 *
 * @param chosen the index of the selected option in each of the chart's controls
 */
export function formatChartPointsCsv(
  spec: ChartSpec,
  chosen: readonly number[],
): string | undefined {
  if (spec.kind === "heat" || spec.kind === "compare") return undefined;
  if (spec.kind === "tradeoff") {
    const lines = spec.points.map(({ label, stalePercent, isGuaranteed, p99Ns, status }): Cells => {
      return [removeBindingMarks(label), stalePercent, String(isGuaranteed), p99Ns, status];
    });
    return formatCsv([["setting", "stalePercent", "promisesFresh", "p99Ns", "status"], ...lines]);
  }
  if (spec.kind === "bars" && spec.margin !== undefined) {
    const lines = spec.bars.map(({ label, value, low, high, remark }): Cells => {
      const interval = high > low ? [low, high] : [undefined, undefined];
      return [removeBindingMarks(label), value, ...interval, remark];
    });
    return formatCsv([["effect", "ratio", "low", "high", "verdict"], ...lines]);
  }
  if (spec.kind === "bars") {
    const lines = spec.bars.map(({ label, value, low, high, predicted, problem }): Cells => {
      return [removeBindingMarks(label), value, low, high, predicted, problem?.reason];
    });
    return formatCsv([["store", "median", "lowest", "highest", "predicted", "problem"], ...lines]);
  }
  const shown = spec.views[chosen.join(",")] ?? [];
  const lines = shown.flatMap((index) => {
    const { label, points, ranges = [], gapsAt = [], problems = {} } = spec.series[index]!;
    return Array.from({ length: points.length / 2 }, (_, i): Cells => {
      const x = toXValue(spec, points[2 * i]!);
      const y = points[2 * i + 1];
      const values = gapsAt.includes(i) ? [] : [y, ranges[2 * i], ranges[2 * i + 1]];
      return [removeBindingMarks(label), x, values[0], values[1], values[2], problems[i]?.reason];
    });
  });
  return formatCsv([
    ["line", getXColumnName(spec), "median", "lowest", "highest", "problem"],
    ...lines,
  ]);
}

function toXValue({ kind, xLabels }: LineChart, x: number): string | number {
  if (xLabels !== undefined) return xLabels[x - 1]!;
  return kind === "percentiles" ? Number((100 - 100 / x).toPrecision(8)) : x;
}

function getXColumnName({ kind, x }: LineChart): string {
  if (kind === "percentiles") return "percentile";
  return kind === "time" ? "seconds" : x!;
}
