// Adapts the Chart.js configuration of a chart to a figure in a paper, where the plot should get
// most of a small area. Only reports/addons/charts/draw-charts.ts loads this module; pages do not
// have it.
//
//  - Text is small, and padding is tight.
//  - The legend is a table above the plot, in which long labels wrap.
//  - The labels of event lanes, and long labels of bars, stand above what they name.

import type { BarElement, CartesianScaleOptions, ChartConfiguration, Plugin } from "chart.js";
import type { ChartTheme } from "../chart-spec.ts";
import type { LegendEntry, PaperChart, PaperSize } from "../charts/paper-chart.ts";
import { getChartFont, measureTextPx } from "./axes.ts";
import { buildChartConfig, createLiveChart } from "./drawing.ts";
import { drawKeySymbol, type KeyEntry } from "./key.ts";
import { formatBarLabel, shortenText, wrapText } from "./label-lines.ts";
import { getDatasetLane, getShownLanes } from "./lanes.ts";
import { DASH_PATTERNS, drawMarker, getShownKey } from "./lines.ts";
import { Chart, type LiveChart } from "./page.ts";
import { drawLine, getSlotColour } from "./shapes.ts";

type Context = CanvasRenderingContext2D;

/** At four pixels per millimetre, this is 7.4 points. */
const FONT_PX = 10.5;
const LINE_PX = 12;
const MARGIN_PX = 2;
const SAMPLE_PX = 26;
const COLUMN_GAP_PX = 10;
const BAR_PX = 13;
const LANE_PX = 30;
/** The approximate height of the x axis with its title. */
const X_AXIS_PX = 34;
/** Labels stand beside their bars if they take at most this share of the width. */
const BAR_LABEL_SHARE_MAX = 0.15;
const LABEL_LINES_MAX = 3;

export function setPaperFont(family: string): void {
  Object.assign(Chart.defaults.font, { family, size: FONT_PX });
}

/** Returns the height that suits a figure's content, before the share of the plot is considered. */
export function suggestHeightPx(chart: PaperChart, widthPx: number, ctx: Context): number {
  if (chart.spec.kind === "bars") {
    const linesAbove = Math.max(0, ...wrapBarLabels(chart, widthPx, ctx).map((l) => l.length));
    const rowsPx = chart.spec.bars.length * (BAR_PX + 7 + linesAbove * LINE_PX);
    return layOutLegend(chart.legend, widthPx, ctx).heightPx + rowsPx + X_AXIS_PX;
  }
  // A figure across both columns is flatter than one in a single column.
  const basePx = Math.max(0.4 * widthPx, Math.min(0.68 * widthPx, 232));
  return basePx + LANE_PX * getShownLanes(createLiveChart(chart.spec)).length;
}

export function buildPaperConfig(
  chart: PaperChart,
  { widthPx, heightPx }: PaperSize,
  theme: ChartTheme,
  ctx: Context,
): ChartConfiguration {
  const live = createLiveChart(chart.spec);
  const config = buildChartConfig(live, () => theme);
  const options = config.options!;
  const scales = options.scales as unknown as Record<string, CartesianScaleOptions>;
  const legend = layOutLegend([...chart.legend, ...getShownKey(live)], widthPx, ctx);
  const barLabels = wrapBarLabels(chart, widthPx, ctx);
  tightenAxis(scales.x!, theme, chart.xTitle);
  tightenAxis(scales.y!, theme, chart.yTitle);
  // A figure stands alone, and needs no margin in common with others.
  for (const axis of Object.values(scales))
    if ("stack" in chart.spec) Reflect.deleteProperty(axis, "afterFit");
  if (barLabels.length > 0) scales.y!.ticks.display = false;
  // The diamond of a prediction of zero reaches beyond the axis.
  if (chart.spec.kind === "bars" && chart.legend.length > 0) scales.y!.ticks.padding = 6;
  if (scales.lanes !== undefined) {
    const lanesPx = LANE_PX * getShownLanes(live).length;
    const plotPx = Math.max(LANE_PX, heightPx - legend.heightPx - X_AXIS_PX - lanesPx);
    const hidden = { display: false };
    Object.assign(scales.lanes, { stackWeight: lanesPx, ticks: hidden, grid: hidden });
    scales.y!.stackWeight = plotPx;
  }
  for (const dataset of config.data.datasets) {
    if (getDatasetLane(dataset)) Object.assign(dataset, { pointRadius: 3, pointBorderWidth: 1 });
    else if (config.type === "bar") Object.assign(dataset, { maxBarThickness: BAR_PX + 5 });
    else Object.assign(dataset, { borderWidth: 1.3 });
    if (barLabels.length > 0) Object.assign(dataset, { maxBarThickness: BAR_PX });
  }
  const padding = {
    // The label of the highest tick reaches above the plot.
    top: MARGIN_PX + legend.heightPx + (chart.spec.kind === "bars" ? 0 : LINE_PX / 2),
    left: MARGIN_PX,
    right: MARGIN_PX,
    bottom: 1,
  };
  Object.assign(options, { responsive: false, devicePixelRatio: 1, events: [] });
  options.layout = { padding };
  // The legend of a trade-off chart is one short row of point shapes, which Chart.js draws well.
  if (chart.spec.kind !== "tradeoff") {
    options.plugins = { ...options.plugins, legend: { display: false } };
  }
  const plugin: Plugin = {
    id: "paper",
    afterDatasetsUpdate: () => {
      // Centres each bar together with the label above it.
      barLabels.forEach((lines, index) => {
        live.chart.getDatasetMeta(0).data[index]!.y += (lines.length * LINE_PX) / 2;
      });
    },
    afterDraw: () => {
      drawLegend(ctx, theme, legend, live.chart.chartArea);
      drawLabelsInPlot(live, theme, barLabels);
    },
  };
  return { ...config, plugins: [...config.plugins!, plugin] };
}

function tightenAxis(axis: CartesianScaleOptions, theme: ChartTheme, title?: string): void {
  const { unwrapped } = axis.title as unknown as { unwrapped: string };
  // Only plain words are capitalized, not names such as `p99` or `sizeRatio`.
  const capitalized = unwrapped.replace(/^[a-z](?=[a-z]*(?:[ ,]|$))/, (c) => c.toUpperCase());
  Object.assign(axis.title, { unwrapped: title ?? capitalized, padding: 1 });
  Object.assign(axis.ticks, { padding: 2 });
  Object.assign(axis.grid, { tickLength: 3, tickColor: theme.muted, lineWidth: 0.6 });
  Object.assign(axis, { border: { color: theme.muted, width: 0.8 } });
}

function wrapToWidth(ctx: Context, text: string, widthPx: number): string[] {
  const wrap = (label: string) => wrapText(label, (line) => measureTextPx(ctx, line) <= widthPx);
  return wrap(shortenText(text, (shortened) => wrap(shortened).length <= LABEL_LINES_MAX));
}

/** Returns the lines of the label above each bar, or nothing if the labels fit beside the bars. */
function wrapBarLabels({ spec, yTitle }: PaperChart, widthPx: number, ctx: Context): string[][] {
  const labels = spec.kind === "bars" ? spec.bars.map(formatBarLabel) : [];
  const titlePx = yTitle ? LABEL_LINES_MAX * (LINE_PX + 1) : 0;
  const besidePx = BAR_LABEL_SHARE_MAX * widthPx;
  if (labels.every((label) => measureTextPx(ctx, label) <= besidePx)) return [];
  return labels.map((label) => wrapToWidth(ctx, label, widthPx - titlePx - 24));
}

type Entry = LegendEntry | KeyEntry;

interface Legend {
  readonly cells: readonly { entry: Entry; lines: string[]; x: number; y: number }[];
  readonly widthPx: number;
  readonly heightPx: number;
}

/** Arranges the entries in as few rows as the width allows, in aligned columns. */
function layOutLegend(entries: readonly Entry[], widthPx: number, ctx: Context): Legend {
  const availablePx = widthPx - 2 * MARGIN_PX;
  const texts = entries.map(({ text }) => wrapToWidth(ctx, text, availablePx - SAMPLE_PX));
  const widths = texts.map((lines) => {
    return SAMPLE_PX + Math.max(...lines.map((line) => measureTextPx(ctx, line)));
  });
  const listColumnStarts = (count: number) => {
    const starts = [0];
    for (let column = 0; column < count; column++) {
      const columnPx = Math.max(...widths.filter((_, index) => index % count === column));
      starts.push(starts.at(-1)! + columnPx + COLUMN_GAP_PX);
    }
    return starts;
  };
  const getWidthPx = (count: number) => listColumnStarts(count).at(-1)! - COLUMN_GAP_PX;
  let columns = entries.length;
  for (let rows = 2; columns > 1 && getWidthPx(columns) > availablePx; rows++) {
    columns = Math.ceil(entries.length / rows);
  }
  const starts = listColumnStarts(columns);
  let top = 0;
  let bottom = 0;
  const cells = entries.map((entry, index) => {
    if (index % columns === 0) top = bottom;
    bottom = Math.max(bottom, top + LINE_PX * texts[index]!.length);
    return { entry, lines: texts[index]!, x: starts[index % columns]!, y: top + LINE_PX / 2 };
  });
  return { cells, widthPx: getWidthPx(columns), heightPx: bottom };
}

/** Centres the legend above the plot, or moves it left if it is wider than the plot. */
function drawLegend(
  ctx: Context,
  theme: ChartTheme,
  { cells, widthPx }: Legend,
  plot: { left: number; right: number },
): void {
  const centred = (plot.left + plot.right - widthPx) / 2;
  const left = Math.max(MARGIN_PX, Math.min(centred, plot.right - widthPx));
  for (const { entry, lines, x, y } of cells) {
    const at = { x: left + x, y: MARGIN_PX + y };
    const middle = { x: at.x + SAMPLE_PX / 2 - 2, y: at.y };
    if ("symbol" in entry) drawKeySymbol(ctx, theme, entry.symbol, middle);
    else drawSample(ctx, theme, entry, middle);
    drawTextLines(ctx, theme, lines, at.x + SAMPLE_PX, at.y);
  }
}

function drawSample(
  ctx: Context,
  theme: ChartTheme,
  { slot, sample }: LegendEntry,
  { x, y }: { x: number; y: number },
): void {
  ctx.save();
  ctx.lineWidth = 1.3;
  ctx.strokeStyle = getSlotColour(theme, slot);
  if (sample === "diamond" || sample === "hollow diamond") {
    ctx.fillStyle = sample === "diamond" ? theme.muted : theme.background;
    Chart.helpers.drawPoint(ctx, { pointStyle: "rectRot", radius: 5, borderWidth: 1.3 }, x, y);
  } else {
    ctx.setLineDash(DASH_PATTERNS[sample]);
    drawLine(ctx, x - SAMPLE_PX / 2 + 2, y, x + SAMPLE_PX / 2 - 2, y);
  }
  ctx.restore();
  if (slot >= 0) drawMarker(ctx, theme, slot, { x, y });
}

function drawLabelsInPlot(live: LiveChart, theme: ChartTheme, barLabels: string[][]): void {
  const { ctx, chartArea, scales } = live.chart;
  const left = chartArea.left + 3;
  barLabels.forEach((lines, index) => {
    const { y } = live.chart.getDatasetMeta(0).data[index] as BarElement;
    drawTextLines(ctx, theme, lines, left, y - BAR_PX / 2 - (lines.length - 0.5) * LINE_PX);
  });
  getShownLanes(live).forEach(({ label }, index) => {
    const text = shortenText(label, (line) => measureTextPx(ctx, line) <= chartArea.width - 6);
    drawTextLines(ctx, theme, [text], left, scales.lanes!.getPixelForValue(index) - 9.5);
  });
}

/** @param y the middle of the first line. */
function drawTextLines(ctx: Context, theme: ChartTheme, lines: string[], x: number, y: number) {
  ctx.save();
  ctx.font = getChartFont();
  ctx.fillStyle = theme.text;
  ctx.textAlign = "left";
  ctx.textBaseline = "middle";
  for (const [index, line] of lines.entries()) ctx.fillText(line, x, y + index * LINE_PX);
  ctx.restore();
}
