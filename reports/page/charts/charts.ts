// Describes the charts of a comparison set as plain data, without markup, colours or Chart.js. A
// set is one benchmark under equal conditions, with a group of runs for each store.
//
//  - bars: throughput of each group, with the range over its runs as error bar.
//  - percentiles: latency over 1/(1-p), runs merged, one view per operation.
//  - charts over time: time-charts.ts.

import { type ComparisonSet, type Group, measuresHarness } from "../../analysis/groups.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import {
  listHistogramOperations,
  mergeOperationHistograms,
} from "../../analysis/metrics/latencies.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import { includesCompactions } from "../../analysis/unreclaimed.ts";
import { chooseRankingMetric } from "../../analysis/verdict.ts";
import type { Histogram } from "../../hdr/histogram.ts";
import { computeQuantileCurve } from "../../hdr/percentiles.ts";
import { formatDriverShare } from "../../text/driver-share-text.ts";
import type { Bar, BarChart, ChartSeries, LineChart } from "../chart-spec.ts";
import { getChartLabel, summarizeForChart } from "./chart-metrics.ts";

/**
 * The percentiles at which the curve has ticks. Its table (client/tables.ts) uses the same list.
 */
const PERCENTILE_TICKS: readonly number[] = [50, 90, 99, 99.9, 99.99, 99.999];

/** Name of the view that merges all operations. */
const ALL_OPERATIONS = "All operations";

/** Returns 1/(1-p) for a percentile below 100, without rounding errors: 99.9 -> 1000. */
function toInverseTail(percentile: number): number {
  return Number((100 / (100 - percentile)).toPrecision(8));
}

/**
 * Returns the percentile curve as x, y pairs, with y in nanoseconds and at least `floorNs`. In
 * addition to evenly spaced points, it has a point at each tick, so the values at ticks are exact.
 */
function computePercentilePoints(
  histogram: Histogram,
  floorNs: number,
  density?: number,
): number[] {
  const valueByX = new Map<number, number>();
  for (const point of computeQuantileCurve(histogram, density))
    valueByX.set(point.inverseTail, point.value);
  const ticks = PERCENTILE_TICKS.filter((tick) => toInverseTail(tick) < histogram.totalCount);
  const values = histogram.valuesAtPercentiles(ticks);
  ticks.forEach((tick, i) => {
    valueByX.set(toInverseTail(tick), values[i]!);
  });
  const sorted = [...valueByX].sort((a, b) => a[0] - b[0]);
  return sorted.flatMap(([x, value]) => [roundForChart(x), Math.max(floorNs, value)]);
}

/**
 * Creates a bar chart of the metric that ranks the set, or returns undefined if no group has it.
 * The null engine, which measures only the harness, is omitted if there are stores, since its bar
 * would dwarf theirs.
 */
export function createRankingBarChart(set: ComparisonSet, hasChoice = false): BarChart | undefined {
  const metric = chooseRankingMetric(set, hasChoice);
  const chart = createMetricBarChart(set, metric);
  if (chart === undefined) return undefined;
  if (set.open) return { ...chart, title: "Response time, p99", axis: "response time, p99" };
  const compactionsSuffix = includesCompactions(metric, set.groups) ? ", compactions included" : "";
  return {
    ...chart,
    title: `Throughput${compactionsSuffix}`,
    axis: `operations per second${compactionsSuffix}`,
  };
}

/**
 * Creates a bar chart of any metric, marking unusable values; undefined if no group has the metric.
 */
export function createMetricBarChart(set: ComparisonSet, metric: Metric): BarChart | undefined {
  const bars = listStoreGroups(set).flatMap((group): Bar[] => {
    const values = summarizeForChart(group.rows, metric);
    if (values === undefined) return [];
    const { name: label, slot } = group.subject;
    const { median: value, min: low, max: high, count: runs } = values;
    const problem = findGroupProblem(group, metric);
    const remark = formatDriverShare(findDriverShare(group.rows, metric));
    const notes = { ...(problem && { problem }), ...(remark && { remark }) };
    return [{ label, slot, value, low, high, runs, ...notes }];
  });
  if (bars.length === 0) return undefined;
  const { name, unit } = getChartLabel(metric);
  return { kind: "bars", id: `${set.id}-bars`, title: name, y: unit, axis: name, bars };
}

/** Returns the groups of a set without the null engine, unless that is the only group. */
export function listStoreGroups(set: ComparisonSet): readonly Group[] {
  const stores = set.groups.filter((group) => !measuresHarness(group.subject));
  return stores.length > 0 ? stores : set.groups;
}

/** Creates the latency percentile chart, or returns undefined if no group recorded histograms. */
export function createPercentileChart(set: ComparisonSet, floorNs: number): LineChart | undefined {
  const names = listHistogramOperations(set.groups.flatMap((group) => group.rows));
  const series: ChartSeries[] = [];
  const views: Record<string, number[]> = {};
  const options: string[] = [];
  for (const name of names.length > 1 ? [undefined, ...names] : names) {
    const shown: number[] = [];
    for (const group of set.groups) {
      for (const line of createPercentileSeries(group, name, floorNs))
        shown.push(series.push(line) - 1);
    }
    if (shown.length === 0) continue;
    views[String(options.length)] = shown;
    options.push(name ?? ALL_OPERATIONS);
  }
  if (series.length === 0) return undefined;
  const choices = options.length > 1 ? [{ name: "Operation", options, initial: 0 }] : [];
  return {
    kind: "percentiles",
    id: `${set.id}-percentiles`,
    title: "Latency by percentile",
    y: "nanoseconds",
    yLog: true,
    choices,
    series,
    views: choices.length > 0 ? views : { "": views["0"]! },
  };
}

/** Returns a group's coarse percentile curve over all operations; empty if nothing was recorded. */
export function createPercentileLine(group: Group, floorNs: number): ChartSeries {
  const { name: label, slot } = group.subject;
  const [line] = createPercentileSeries(group, undefined, floorNs, 2);
  return line ?? { label, slot, dash: "solid", points: [] };
}

/** @param density number of points for each halving of the distance to 100 %. */
function createPercentileSeries(
  group: Group,
  operation: string | undefined,
  floorNs: number,
  density?: number,
): ChartSeries[] {
  const response = mergeOperationHistograms(group.rows, "response", operation);
  const service = mergeOperationHistograms(group.rows, "service", operation);
  const hasBothClocks = response !== undefined && service !== undefined;
  return Object.entries({ response, service }).flatMap(([clock, histogram]) => {
    if (histogram === undefined || histogram.totalCount === 0) return [];
    return {
      label: hasBothClocks ? `${group.subject.name}, ${clock}` : group.subject.name,
      slot: group.subject.slot,
      dash: hasBothClocks && clock === "service" ? "dashed" : "solid",
      points: computePercentilePoints(histogram, floorNs, density),
    };
  });
}

/**
 * Rounds to six significant digits, which is all that a chart can show and keeps the page small.
 */
export function roundForChart(value: number): number {
  return Number(value.toPrecision(6));
}
