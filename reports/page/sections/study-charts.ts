// The charts on the first screen of a study: the metrics of its claims, or else throughput and
// latency. Each chart shows one metric and has no controls, so that its title can name the metric.

import { findClaimMetric } from "../../analysis/claim-verdicts.ts";
import type { ComparisonSet } from "../../analysis/groups.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { OPS_PER_SEC, P99, SETTLED_OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { formatSweepValue, type Sweep } from "../../analysis/sweeps.ts";
import { chooseRankingMetric } from "../../analysis/verdict.ts";
import type { EvaluatedClaim } from "../../model/claims.ts";
import { labelWorkload } from "../../text/names/workload-names.ts";
import type { Bar, BarChart, LineChart } from "../chart-spec.ts";
import { summarizeForChart } from "../charts/chart-metrics.ts";
import { createMetricBarChart, listStoreGroups } from "../charts/charts.ts";
import { createMetricSweepChart, formatSweepCaption, listSweepRows } from "./sweep-section.ts";

/** Further metrics would push the table of claims too far down. */
const METRICS_MAX = 4;

/** More bars than this are a list rather than a chart. */
const BARS_MAX = 24;

/** Bars have labels, and the red and green of two stores would read as bad and good. */
const BAR_SLOT = 0;

/** Latencies that span this factor get a log axis, or the lower lines would lie on the x axis. */
const LOG_SPAN_MIN = 30;

interface StudyCharts {
  readonly charts: readonly (LineChart | BarChart)[];
  /** One caption per chart. */
  readonly captions: readonly string[];
}

/** Returns a line chart per sweep and metric or, without a sweep, a bar chart per metric. */
export function createStudyCharts(
  sweeps: readonly Sweep[],
  sets: readonly ComparisonSet[],
  claims: readonly EvaluatedClaim[],
): StudyCharts {
  const metrics = chooseMetrics(sets, claims).slice(0, METRICS_MAX);
  const lines = sweeps.flatMap((sweep) => {
    return metrics.flatMap((metric) => {
      const chart = createLines(sweep, metric, sweeps);
      return chart === undefined ? [] : [{ chart, caption: formatSweepCaption(sweep, [metric]) }];
    });
  });
  const bars = metrics.flatMap((metric) => {
    const chart = sweeps.length === 0 ? createBars(sets, metric, claims) : undefined;
    return chart === undefined ? [] : [{ chart, caption: formatBarCaption(chart) }];
  });
  const all = [...lines, ...bars];
  return {
    charts: all.map(({ chart }, i) => ({ ...chart, id: `study-${i + 1}` })),
    captions: all.map(({ caption }) => caption),
  };
}

function chooseMetrics(sets: readonly ComparisonSet[], claims: readonly EvaluatedClaim[]) {
  const claimed = claims.flatMap(({ claim }) => findClaimMetric(claim) ?? []);
  // A statistic of an engine is a new object each time that it is looked up.
  const metrics = [...new Map(claimed.map((metric) => [metric.name, metric])).values()];
  if (metrics.some(({ kind }) => kind !== "rate" && kind !== "latency")) return metrics;
  const rankedBy = new Set(sets.map((set) => chooseRankingMetric(set)));
  const isSettled = rankedBy.size === 1 && rankedBy.has(SETTLED_OPS_PER_SEC);
  const speed = [isSettled ? SETTLED_OPS_PER_SEC : OPS_PER_SEC, P99];
  // In an open loop the load is given, so latency is the outcome.
  if (sets.every(({ open }) => open)) speed.reverse();
  return [...metrics, ...speed.filter(({ kind }) => metrics.every((each) => each.kind !== kind))];
}

function getTitle(metric: Metric): string {
  return metric.title.replace(OPS_PER_SEC.title, "Throughput");
}

function describeDirection({ better }: Metric): string {
  return better === undefined ? "" : `${better} is better`;
}

/** Returns undefined if no run of the sweep has the metric. */
function createLines(sweep: Sweep, metric: Metric, all: readonly Sweep[]): LineChart | undefined {
  if (summarizeForChart(listSweepRows([sweep]), metric) === undefined) return undefined;
  const { min, max } = summarizeForChart(listSweepRows(all), metric)!;
  const labels = shortenLineLabels(sweep);
  const lines = sweep.lines.map((line, i) => ({ ...line, label: labels[i]! }));
  const scope = all.length > 1 ? `${labelWorkload(sweep.title)}: ` : "";
  const direction = describeDirection(metric);
  return {
    ...createMetricSweepChart({ ...sweep, lines }, "", [metric], 0),
    title: `${scope}${getTitle(metric)}${direction && ` (${direction})`}`,
    highest: [max],
    yLog: metric.kind === "latency" && min > 0 && max / min >= LOG_SPAN_MIN,
  };
}

/** Omits the settings that a line leaves at their defaults, and an engine that all lines share. */
function shortenLineLabels({ lines }: Sweep): string[] {
  const omitsEngine = lines.every(({ engine, changedSettings }) => {
    return lines.length > 1 && engine === lines[0]!.engine && changedSettings.length > 0;
  });
  return lines.map(({ label, engine, changedSettings, suffix = "" }) => {
    const names = omitsEngine || engine === undefined ? [] : [engine];
    const parts = [...names, ...changedSettings];
    return parts.length === 0 ? label : parts.join(" ") + suffix;
  });
}

/** Writes `largeValueBytes=1073741824` with its unit. */
export function formatSettingValues(name: string): string {
  return name.replaceAll(/\b(\w+Bytes)=(\d+)\b/g, (all, setting: string, digits: string) => {
    // Two values that are rounded to the same text would look like one store.
    const isRound = Number.isInteger(Math.log2(Number(digits)));
    return isRound ? `${setting}=${formatSweepValue(setting, Number(digits))}` : all;
  });
}

/** The bars of all sets share a chart, because a claim may compare runs under other conditions. */
function createBars(
  sets: readonly ComparisonSet[],
  metric: Metric,
  claims: readonly EvaluatedClaim[],
): BarChart | undefined {
  const isPredicted = claims.some(({ claim }) => {
    return findClaimMetric(claim) === metric && /\spredicted\s*$/i.test(claim);
  });
  const model = isPredicted ? { ...metric, read: metric.predict ?? (() => undefined) } : undefined;
  const charts = sets.flatMap((set) => {
    const chart = createMetricBarChart(set, metric);
    return chart === undefined ? [] : [{ set, chart }];
  });
  const stores = new Set(charts.flatMap(({ chart }) => chart.bars.map(({ label }) => label)));
  const bars = charts.flatMap(({ set, chart }) => {
    return chart.bars.map((bar): Bar => {
      const { rows } = listStoreGroups(set).find(({ subject }) => subject.name === bar.label)!;
      const predicted = model && summarizeForChart(rows, model)?.median;
      const label = [
        ...(stores.size > 1 || charts.length === 1 ? [bar.label] : []),
        ...(charts.length > 1 ? [labelWorkload(set.title)] : []),
      ].join(", ");
      return {
        ...bar,
        slot: BAR_SLOT,
        label: formatSettingValues(label),
        ...(predicted !== undefined && { predicted }),
      };
    });
  });
  if (bars.length === 0 || bars.length > BARS_MAX) return undefined;
  return { ...charts[0]!.chart, title: getTitle(metric), axis: describeDirection(metric), bars };
}

function formatBarCaption({ bars }: BarChart): string {
  const isRepeated = bars.some(({ runs }) => runs > 1);
  const method = isRepeated ? "Median over the runs, with the min–max range." : "One run each.";
  const hasModel = bars.some(({ predicted }) => predicted !== undefined);
  return hasModel ? `${method} Diamond: the value that the model predicts.` : method;
}
