import type { MetricUnit } from "../../../../reports/analysis/metrics/metric.ts";
import { formatCount, formatNames } from "../../../../reports/format.ts";
import type { MetricTrend } from "../../../../reports/index.ts";
import type { TrendDocument, TrendVerdict } from "../../../../reports/model/commands/gate.ts";
import { toSingleLine } from "../../../../reports/text/layout/plain-text.ts";
import { formatGateValue } from "../run-set.ts";
import { type Change, getOverallTrendVerdict, RESULTS_MIN, type Trend } from "./trend.ts";

/** Smaller p-values are not exact, so they are shown as an upper bound. */
const P_SHOWN_MIN = 0.0001;

export function toTrendDocument(trends: readonly Trend[]): TrendDocument {
  return {
    verdict: getOverallTrendVerdict(trends),
    metrics: trends.map((trend) => ({
      name: trend.name,
      unit: trend.unit,
      machine: JSON.parse(trend.machine),
      configuration: JSON.parse(trend.configuration),
      conditions: JSON.parse(trend.conditions),
      current: trend.isCurrent,
      results: trend.points.length,
      verdict: trend.verdict,
      ...(trend.notes.length > 0 && { notes: trend.notes }),
      changePoints: trend.changes.map((change) => ({
        index: change.index,
        commits: [change.after.commit || null, change.until.commit || null],
        startedAt: trend.points[change.index]!.startedAt,
        before: change.meanBefore,
        after: change.meanAfter,
        changePercent:
          change.meanBefore === 0 ? null : Number((100 * computeRelativeChange(change)).toFixed(3)),
        p: change.p,
        verdict: change.isRegression ? "regressed" : "improved",
      })),
      ...(trend.outliers.length > 0 && {
        outliers: trend.outliers.map((index) => {
          const { commit, value } = trend.points[index]!;
          return { index, commit: commit || null, value };
        }),
      }),
    })),
  };
}

export function formatTrends(trends: readonly Trend[]): string {
  const names = trends.map(({ name }) => name);
  const lines = trends.flatMap((trend) => {
    const { name, unit, points, changes, verdict, isCurrent } = trend;
    const latest = formatGateValue(unit, points.at(-1)!.value);
    const status = isCurrent ? verdict : "no longer measured";
    const hasDuplicateName = names.indexOf(name) !== names.lastIndexOf(name);
    return [
      `${name}: ${status}, ${latest}, ${formatCount(points.length)} results`,
      ...(hasDuplicateName ? [`  ${describeSetup(trend)}`] : []),
      ...changes.map((change) => `  ${formatChange(trend, change)}`),
      ...[...describeOutliers(trend), ...trend.notes].map((line) => `  ${line}`),
    ];
  });
  return `${[...lines, "", formatTrendHeadline(trends)].map(toSingleLine).join("\n")}\n`;
}

/** States the overall verdict, and the metrics that it does not cover. */
export function formatTrendHeadline(trends: readonly Trend[]): string {
  const verdict = getOverallTrendVerdict(trends);
  const cause = trends.find(({ isBlocking }) => isBlocking && verdict === "insufficient");
  const headline = cause
    ? `${verdict}: ${cause.name}: ${cause.notes[0]}`
    : formatVerdict(verdict, trends);
  const formatGroups = (label: string, listReasons: (trend: Trend) => readonly string[]) => {
    const pairs = trends
      .filter((trend) => trend !== cause)
      .flatMap((trend) => listReasons(trend).map((reason) => ({ reason, name: trend.name })));
    const groups = [...Map.groupBy(pairs, ({ reason }) => reason)].map(([reason, all]) => {
      return `${formatNames([...new Set(all.map(({ name }) => name))])} (${reason})`;
    });
    return groups.length === 0 ? [] : [`${label}: ${groups.join("; ")}`];
  };
  return [
    headline,
    ...formatGroups("in doubt", ({ doubts = [] }) => doubts),
    ...formatGroups("not checked", ({ isUnchecked, notes }) => (isUnchecked ? [notes[0]!] : [])),
  ].join("; ");
}

function formatVerdict(verdict: TrendVerdict, trends: readonly Trend[]): string {
  if (verdict === "insufficient")
    return `${verdict}: a verdict requires at least ${RESULTS_MIN} results`;
  const matching = trends.filter((trend) => trend.isCurrent && trend.verdict === verdict);
  return `${verdict}: ${matching.map(({ name }) => name).join(", ")}`;
}

const CHART_UNITS: Readonly<Record<MetricUnit, MetricTrend["y"]>> = {
  "ops/s": "rate",
  ns: "nanoseconds",
  bytes: "bytes",
  times: "times",
  share: "percent",
  "bytes/s": "bytes",
  count: "count",
  number: "count",
  periods: "count",
};

/** Converts a trend to chart data for the HTML report. */
export function toTrendChart(trend: Trend): MetricTrend {
  const { name, unit, points, changes, outliers, verdict, isCurrent } = trend;
  const values = points.filter((_, i) => !outliers.includes(i)).map(({ value }) => value);
  const first =
    changes[0]?.meanBefore ?? values.reduce((sum, value) => sum + value) / values.length;
  const status = isCurrent ? verdict : "no longer measured";
  const sentences = [
    status,
    ...changes.map((change) => formatChange(trend, change)),
    ...describeOutliers(trend),
    ...trend.notes,
    describeSetup(trend),
  ];
  const scale = unit === "share" ? 100 : 1;
  return {
    name,
    y: CHART_UNITS[unit],
    points: points.map((point) => ({ commit: point.label, value: scale * point.value })),
    levels: [
      { from: 0, mean: scale * first },
      ...changes.map(({ index, meanAfter }) => ({ from: index, mean: scale * meanAfter })),
    ],
    caption: `${sentences.join(". ")}.`,
  };
}

/**
 * Formats a change: `12.3 % worse between 9f8e7d6c and 1a2b3c4d: 105 k/s to 92.1 k/s, p 0.0003`.
 */
function formatChange({ unit }: Trend, change: Change): string {
  const { after, until, meanBefore, meanAfter, isRegression, p } = change;
  const percent =
    meanBefore === 0 ? "" : `${Math.abs(100 * computeRelativeChange(change)).toFixed(1)} % `;
  const means = [meanBefore, meanAfter].map((value) => formatGateValue(unit, value)).join(" to ");
  const pText = p < P_SHOWN_MIN ? `p below ${P_SHOWN_MIN}` : `p ${p.toFixed(4)}`;
  const where = `between ${after.label} and ${until.label}`;
  return `${percent}${isRegression ? "worse" : "better"} ${where}: ${means}, ${pText}`;
}

/**
 * Only the newest outliers are listed: a long history has too many, and the newest may be the start
 * of a change.
 */
const OUTLIERS_SHOWN_MAX = 5;

/**
 * Returns a line such as `excluded as an outlier: 9f8e7d6c (10.2 k/s)`, or no line if there are no
 * outliers.
 */
function describeOutliers({ unit, points, outliers }: Trend): string[] {
  if (outliers.length === 0) return [];
  const shown = outliers.slice(-OUTLIERS_SHOWN_MAX).map((index) => {
    return `${points[index]!.label} (${formatGateValue(unit, points[index]!.value)})`;
  });
  const earlier = outliers.length - shown.length;
  const list = [...shown, ...(earlier > 0 ? [`and ${earlier} earlier`] : [])].join(", ");
  return [`excluded as ${outliers.length === 1 ? "an outlier" : "outliers"}: ${list}`];
}

/** Machine, configuration and conditions, which distinguish trends of the same name. */
function describeSetup({ machine, configuration, conditions }: Trend): string {
  const named = Object.entries(JSON.parse(configuration) as Record<string, string>);
  return [
    ...Object.values(JSON.parse(machine) as Record<string, string>),
    ...named.map(([name, value]) => `${name} ${value}`),
    ...(JSON.parse(conditions) as string[]),
  ].join(", ");
}

function computeRelativeChange({ meanBefore, meanAfter }: Change): number {
  return meanAfter / meanBefore - 1;
}
