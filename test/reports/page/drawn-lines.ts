// Helpers for the tests of line charts.

import { buildComparisonSets, listReportSubjects } from "../../../reports/analysis/groups.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { LineChart } from "../../../reports/page/chart-spec.ts";
import { makeResult } from "../fixture.ts";

/** Groups the rows by the conditions that they ran under, and returns the first such set. */
export function buildComparisonSet(rows: readonly Row[]) {
  const results = [makeResult(rows)];
  return buildComparisonSets(results, listReportSubjects(results, [""]))[0]!;
}

/** A view is named by the index of the option that is selected in each of the chart's controls. */
export function listShownSeries(chart: LineChart, view: string) {
  return chart.views[view]!.map((index) => chart.series[index]!);
}

export function toPointPairs(points: readonly number[]): [number, number][] {
  return points.flatMap((x, i) => (i % 2 === 0 ? [[x, points[i + 1]!] as [number, number]] : []));
}
