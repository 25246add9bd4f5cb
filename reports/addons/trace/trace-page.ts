// Renders the report of `ringbench trace`.

import { basename } from "node:path";
import { formatBytes, formatCount, formatPercent, formatRate } from "../../format.ts";
import type { TraceCurve, TraceDocument } from "../../model/trace.ts";
import type { ChartSeries, ChartUnit, LineChart } from "../../page/chart-spec.ts";
import { renderChart } from "../../page/charts/chart-markup.ts";
import { roundForChart } from "../../page/charts/charts.ts";
import { preventFlagBreaks, renderHeadline, type Tile } from "../../page/html/headline.ts";
import { html, type Markup } from "../../page/html/markup.ts";
import { renderTable } from "../../page/html/table.ts";
import { renderHtmlPage, renderPageHeader } from "../../page/page.ts";
import { namePipedTrace } from "../../text/names/trace-name.ts";
import {
  describeCacheNeed,
  describeTraceFile,
  formatMicroseconds,
  listTraceSections,
  type TraceSection,
} from "./trace-text.ts";

interface TraceChart {
  readonly section: TraceSection["id"];
  readonly spec: LineChart;
  readonly caption: string;
}

type Point = readonly [x: number, y: number];

export function renderTracePage(document: TraceDocument): string {
  const title = namePipedTrace(document.file) ?? `Trace ${basename(document.file)}`;
  const charts = [
    ...createCacheCharts(document),
    ...createRateCharts(document),
    ...createGrowthCharts(document),
  ];
  // The terminal ends with the answer and its evidence, whereas a page begins with them.
  const sections = listTraceSections(document).toSorted((a, b) => {
    return Number(b.id === "cache") - Number(a.id === "cache");
  });
  const caveats = document.notes.map((text) => html`<li>${text}</li>`);
  const warnings = html`<div class="warnings" role="note" id="warnings">
<h2>Caveats</h2><ul>${caveats}</ul></div>`;
  const headline = renderHeadline(describeCacheNeed(document), listTiles(document));
  const body = html`<main>${renderPageHeader(title, describeTraceFile(document))}
<div class="verdict" id="verdict">${headline}</div>
${caveats.length === 0 ? undefined : warnings}
${sections.map((section) => renderSection(section, charts))}</main>`;
  const specs = charts.map(({ spec }) => spec);
  return renderHtmlPage(title, body, specs);
}

function listTiles({ mix, operations, workingSet, time, cache }: TraceDocument): Tile[] {
  const { keys, bytes } = workingSet;
  const peak = time?.peaks.find(({ windowUs }) => windowUs === 1e6);
  return [
    {
      label: "Gets",
      value: formatPercent(mix.get / operations),
      note: `of ${formatCount(operations)} operations`,
    },
    {
      label: "Distinct keys",
      value: formatCount(keys),
      note: bytes === null ? "size unknown" : `${formatBytes(bytes)} with their values`,
    },
    {
      label: "Operations per second",
      value: time === null ? "unknown" : formatRate(time.meanPerSec),
      note: peak && `${formatRate(peak.perSec)} in the busiest second`,
    },
    {
      label: "Highest hit ratio",
      value: cache === null ? "no gets" : formatPercent(cache.hitRatioMax),
      note: cache === null ? undefined : "of a cache that starts empty",
    },
  ];
}

function renderSection(section: TraceSection, allCharts: readonly TraceChart[]): Markup {
  const { id, title, tables, sentences, notes } = section;
  const charts = allCharts
    .filter((chart) => chart.section === id)
    .map(({ spec, caption }) => renderChart(spec, caption, false));
  const text = html`<div>${tables.map(([head = [], ...rows]) => renderTable({ head, rows }))}
${sentences.map((sentence) => html`<p class="detail">${preventFlagBreaks(sentence)}</p>`)}
${notes.map((note) => html`<p class="legend-text">${note}</p>`)}</div>`;
  // A single chart stands beside the text, so that no half of the section is empty.
  const content =
    charts.length === 1
      ? html`<div class="charts">${text}${charts}</div>`
      : html`${text}${charts.length === 0 ? undefined : html`<div class="charts">${charts}</div>`}`;
  return html`<section id="${id}"><h2>${title}</h2>${content}</section>`;
}

function createSeries(label: string, points: readonly Point[], slot = 0): ChartSeries {
  const values = points.flatMap(([x, y]) => [x, roundForChart(y)]);
  return { label, slot, dash: slot < 0 ? "dashed" : "solid", points: values };
}

interface SweepOptions {
  readonly id: string;
  readonly title: string;
  readonly x: string;
  readonly formatX: (x: number) => string;
  readonly isLog: boolean;
  readonly y: ChartUnit;
  /** The first series has every x value, and its label is the title of the y axis. */
  readonly series: readonly ChartSeries[];
}

function createSweep({ formatX, isLog, ...chart }: SweepOptions): LineChart {
  const { label, points } = chart.series[0]!;
  const ticks = points.filter((_, i) => i % 2 === 0);
  return {
    ...chart,
    kind: "sweep",
    xScale: { isLog, ticks, texts: ticks.map(formatX) },
    yLog: false,
    units: [chart.y],
    choices: [{ name: "Metric", options: [label], initial: 0 }],
    views: { "0": chart.series.map((_, i) => i) },
  };
}

function createCacheCharts({ cache }: TraceDocument): TraceChart[] {
  if (cache === null) return [];
  const create = (unit: string, curve: TraceCurve | null, formatX: (x: number) => string) => {
    if (curve === null || curve.points.length < 2) return [];
    const ratios = curve.points.map(({ size, hitRatio }): Point => [size, 100 * hitRatio]);
    const ceiling = ratios.map(([size]): Point => [size, 100 * cache.hitRatioMax]);
    const spec = createSweep({
      id: `cache-${unit}`,
      title: `Hit ratio by cache size in ${unit}`,
      x: `cache size in ${unit}`,
      formatX,
      isLog: true,
      y: "percent",
      series: [createSeries("hit ratio", ratios), createSeries("ceiling", ceiling, -1)],
    });
    const caption = "The share of the gets that hit. The points are exact; lines only join them.";
    return [{ section: "cache", spec, caption } as const];
  };
  return [
    ...create("keys", cache.byKeys, formatCount),
    ...create("bytes", cache.byBytes, formatBytes),
  ];
}

function createRateCharts({ time }: TraceDocument): TraceChart[] {
  if (time === null) return [];
  const { intervalUs, intervalsPerSec } = time;
  const points = intervalsPerSec.map((rate, i): Point => [((i + 0.5) * intervalUs) / 1e6, rate]);
  const spec: LineChart = {
    kind: "time",
    id: "rate",
    title: "Rate over time",
    x: "seconds since the start of the trace",
    y: "rate",
    yLog: false,
    choices: [],
    series: [createSeries("operations", points)],
    views: { "": [0] },
  };
  const caption = `Each point is the mean of ${formatMicroseconds(intervalUs)}.`;
  return [{ section: "time", spec, caption }];
}

function createGrowthCharts({ workingSet }: TraceDocument): TraceChart[] {
  const create = (field: "keys" | "bytes", label: string, y: ChartUnit): TraceChart[] => {
    if (workingSet[field] === null) return [];
    const points = workingSet.growth.map((point): Point => [point.operations, point[field]!]);
    const spec = createSweep({
      id: `growth-${field}`,
      title: `Growth in ${field}`,
      x: "operations since the start of the trace",
      formatX: formatCount,
      isLog: false,
      y,
      series: [createSeries(label, [[0, 0], ...points])],
    });
    const caption = "If the line still rises at its end, a longer trace would show a larger set.";
    return [{ section: "keys", spec, caption }];
  };
  return [
    ...create("keys", "distinct keys", "count"),
    ...create("bytes", "keys and values", "bytes"),
  ];
}
