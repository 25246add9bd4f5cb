// Charts of metrics against a swept setting: one line per store, and one chart per benchmark and
// per value of a second swept setting. A single control selects the metric of all these charts.

import type { Spread, Subject } from "../../analysis/groups.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  listSelectableMetrics,
  OPS_PER_SEC,
  P99,
  SETTLED_OPS_PER_SEC,
} from "../../analysis/metrics/metrics.ts";
import { describeProblems, findGroupProblem } from "../../analysis/problems.ts";
import {
  findSweeps,
  formatSweepValue,
  getSweepSettingLabel,
  type Sweep,
  type SweepLine,
} from "../../analysis/sweeps.ts";
import type { Row } from "../../model/result.ts";
import { formatDriverShare } from "../../text/driver-share-text.ts";
import { showsValue } from "../../text/quorum/simulated-values.ts";
import type { ChartProblem, ChartSeries, ChartUnit, LineChart } from "../chart-spec.ts";
import { renderChart, renderChartControls } from "../charts/chart-markup.ts";
import { getChartLabel, summarizeForChart } from "../charts/chart-metrics.ts";
import { roundForChart } from "../charts/charts.ts";
import { html, type Markup } from "../html/markup.ts";

interface SweepSection {
  readonly markup: Markup | undefined;
  readonly charts: readonly LineChart[];
}

/** @param selectable the metrics that the reader can select, provided that the rows have them. */
export function renderSweepSection(
  subjects: readonly Subject[],
  selectable?: readonly Metric[],
): SweepSection {
  const sweeps = findSweeps(subjects);
  const rows = listSweepRows(sweeps);
  // Rows that were calculated from a model rather than measured have only the metrics in `figures`,
  // although their error count reads as 0.
  const isComputed = rows.some(({ figures }) => figures !== undefined);
  const metrics = (selectable ?? listSelectableMetrics(rows)).filter((metric) => {
    return (
      isComputed === (metric.computedBy !== undefined) &&
      rows.some((row) => showsValue(row, metric))
    );
  });
  if (metrics.length === 0) return { markup: undefined, charts: [] };
  const isOpen = rows.every(({ loop }) => loop.kind === "open");
  // `settled` is the throughput including the time to finish pending compactions.
  const isSettled = rows.every(({ settled }) => settled !== undefined);
  const preferredMetric = isOpen ? P99 : isSettled ? SETTLED_OPS_PER_SEC : OPS_PER_SEC;
  const highest = metrics.map((metric) => summarizeForChart(rows, metric)?.max ?? 0);
  // Fall back to the first metric, throughput, if the preferred one is missing (no latencies).
  const initial = Math.max(0, metrics.indexOf(preferredMetric));
  const drawn = sweeps.map((sweep, index) => {
    return { ...createMetricSweepChart(sweep, `sweep-${index + 1}`, metrics, initial), highest };
  });
  const rendered = drawn.map((chart, i) => {
    return renderChart(chart, formatSweepCaption(sweeps[i]!), false);
  });
  const settings = [...new Set(sweeps.map(({ setting }) => getSweepSettingLabel(setting)))];
  const markup = html`<section id="sweeps"><div class="chart-head">
<h2>By ${settings.join(" and by ")}</h2>${renderChartControls(drawn)}</div>
<div class="charts">${rendered}
</div></section>`;
  return { markup, charts: drawn };
}

export function listSweepRows(sweeps: readonly Sweep[]): Row[] {
  const points = sweeps.flatMap(({ lines }) => lines.flatMap((line) => line.points));
  return points.flatMap(({ rows }) => rows);
}

/** @param initial the index of the metric that is shown first */
export function createMetricSweepChart(
  { title, setting, lines }: Sweep,
  id: string,
  metrics: readonly Metric[],
  initial: number,
): LineChart {
  return createSweepChart({
    id,
    title,
    setting,
    metrics: metrics.map(getChartLabel),
    initial,
    lines: lines.map(({ points, label, slot, knee }) => ({
      label,
      slot,
      ...(knee !== undefined && { knee }),
      points: points.map((point) => ({
        x: point.x,
        metrics: metrics.map((metric) => summarizeForChart(point.rows, metric)),
        problems: metrics.map((metric) => findGroupProblem(point, metric)),
        driverShares: metrics.map((metric) => findDriverShare(point.rows, metric)),
      })),
    })),
  });
}

interface SweepData {
  readonly id: string;
  readonly title: string;
  readonly setting: string;
  /** The metrics that the reader can select. */
  readonly metrics: readonly { readonly name: string; readonly unit: ChartUnit }[];
  /** Index of the metric that is shown initially. */
  readonly initial: number;
  readonly lines: readonly {
    readonly label: string;
    readonly slot: number;
    readonly knee?: number;
    readonly points: readonly {
      readonly x: number;
      /** The values by metric index; undefined where the line has a gap. */
      readonly metrics: readonly (Spread | undefined)[];
      /** The problems by metric index; undefined for a usable value. */
      readonly problems?: readonly (ChartProblem | undefined)[];
      /** The results of `findDriverShare` by metric index. */
      readonly driverShares?: readonly (number | undefined)[];
    }[];
  }[];
}

/** Creates a chart with one line per store and one tick per value of the setting. */
export function createSweepChart({
  id,
  title,
  setting,
  metrics,
  initial,
  lines,
}: SweepData): LineChart {
  const ticks = [...new Set(lines.flatMap(({ points }) => points.map(({ x }) => x)))];
  ticks.sort((a, b) => a - b);
  const series = metrics.flatMap((_, metricIndex) => {
    return lines.map(({ points, ...line }, i): ChartSeries => {
      const spreads = points.map((point) => point.metrics[metricIndex]);
      const gapsAt = spreads.flatMap((values, index) => (values === undefined ? [index] : []));
      const problems = points.flatMap((point, index) => {
        const problem = point.problems?.[metricIndex];
        return problem && spreads[index] ? [[index, problem] as const] : [];
      });
      const remarks = points.flatMap((point, index) => {
        const remark = formatDriverShare(point.driverShares?.[metricIndex]);
        return remark ? [[index, remark] as const] : [];
      });
      return {
        ...line,
        dash: chooseDash(lines, i),
        points: points.flatMap(({ x }, at) => [x, roundForChart(spreads[at]?.median ?? 0)]),
        ranges: spreads.flatMap((values) => [
          roundForChart(values?.min ?? 0),
          roundForChart(values?.max ?? 0),
        ]),
        ...(gapsAt.length > 0 && { gapsAt }),
        ...(problems.length > 0 && { problems: Object.fromEntries(problems) }),
        ...(remarks.length > 0 && { remarks: Object.fromEntries(remarks) }),
      };
    });
  });
  const views = metrics.map((_, metricIndex) => {
    return [metricIndex, lines.map((_, i) => metricIndex * lines.length + i)] as const;
  });
  return {
    kind: "sweep",
    id,
    title,
    x: getSweepSettingLabel(setting),
    series,
    yLog: false,
    y: metrics[initial]!.unit,
    units: metrics.map(({ unit }) => unit),
    choices: [{ name: "Metric", options: metrics.map(({ name }) => name), initial }],
    views: Object.fromEntries(views),
    xScale: {
      isLog: isGeometric(ticks),
      ticks,
      texts: ticks.map((x) => formatSweepValue(setting, x)),
    },
  };
}

const DASHES = ["solid", "dashed", "dotted", "dash-dotted"] as const;

/** Chooses a dash style so that lines of the same colour can be distinguished. */
function chooseDash(lines: readonly Pick<SweepLine, "slot">[], index: number): ChartSeries["dash"] {
  const before = lines.slice(0, index).filter(({ slot }) => slot === lines[index]!.slot);
  return DASHES[before.length % DASHES.length]!;
}

/** Returns whether the values are closer to a geometric sequence than to an arithmetic one. */
function isGeometric(values: readonly number[]): boolean {
  const [first = 0, ...others] = values;
  if (first <= 0) return false;
  const unevenness = (steps: readonly number[]) => Math.max(...steps) / Math.min(...steps);
  const ratios = others.map((value, i) => value / values[i]!);
  return unevenness(ratios) < unevenness(others.map((value, i) => value - values[i]!));
}

/** @param metrics the metrics that the chart can show */
export function formatSweepCaption(
  sweep: Sweep,
  metrics: readonly Metric[] = listSelectableMetrics(listSweepRows([sweep])),
): string {
  const { setting, lines } = sweep;
  const points = lines.flatMap((line) => line.points.map((point) => ({ ...point, line })));
  const isRepeated = points.some(({ rows }) => rows.length > 1);
  const method = isRepeated ? "Median over the runs, with the min–max range." : "One run each.";
  const knees = lines.some(({ knee }) => knee !== undefined)
    ? " Diamond: the knee, beyond which latency grows faster than throughput."
    : "";
  const gaps = points.flatMap(({ x, failure, line }) => {
    return failure === undefined
      ? []
      : [`${line.label} at ${formatSweepValue(setting, x)} (${failure})`];
  });
  const missing = gaps.length === 0 ? "" : ` No data point for: ${gaps.join("; ")}.`;
  const isMarked = points.some(
    (point) => point.rows.length > 0 && describeProblems(point, metrics) !== "",
  );
  const crosses = isMarked ? " A cross marks an unusable value; the table gives the reason." : "";
  return `${method}${knees}${crosses}${missing}`;
}
