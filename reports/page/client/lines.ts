// Data, axes, legends and tooltips of line charts, as Chart.js expects them. A `curve` plots a
// metric against commits, and a `sweep` plots it against a varied setting. A `slot` is a store's
// index in the colour palette; it is negative for lines that belong to no store.

import type {
  ChartData,
  ChartDataset,
  ChartOptions,
  LegendItem,
  Point,
  PointStyle,
  Scale,
  TooltipItem,
} from "chart.js";
import type { ChartSeries, ChartTheme, ChartUnit, LineChart } from "../chart-spec.ts";
import { buildAxis, buildFixedTicks, formatChartValue, formatTick, measureTextPx } from "./axes.ts";
import { drawKeySymbol, type KeyEntry, type KeySymbol, listKeyEntries } from "./key.ts";
import { formatSeriesLabel, shortenText } from "./label-lines.ts";
import {
  buildLaneDataset,
  buildLaneScales,
  formatMarkTooltip,
  getDatasetLane,
  getShownLanes,
  LANES_INTERACTION_MODE,
} from "./lanes.ts";
import { type Axis, Chart, type LiveChart } from "./page.ts";
import { drawLine, drawShape, getSlotColour } from "./shapes.ts";

/** Formats an x value of a sweep. */
export function formatSweepX({ xScale }: LineChart, x: number): string {
  return xScale!.texts[xScale!.ticks.indexOf(x)]!;
}

/** Returns the minimum and maximum over a point's repeats; both undefined if it has no range. */
export function getPointRange({ ranges = [] }: ChartSeries, index: number): (number | undefined)[] {
  return [ranges[2 * index], ranges[2 * index + 1]];
}

function formatPercentileTick(x: number): string {
  if (x <= 1) return "0 %";
  const percent = 100 * (1 - 1 / x);
  const decimals = Math.max(0, Math.ceil(Math.log10(x) - 2 - 1e-9));
  return `${Number(percent.toFixed(Math.max(decimals, percent < 90 ? 1 : decimals)))} %`;
}

export function getShownSeries(live: LiveChart): ChartSeries[] {
  if (live.spec.kind === "compare") {
    const { series } = live.spec;
    return live.chosen.map((chosen, index) => {
      return { ...series[chosen]!, dash: index === 0 ? "solid" : "dashed" };
    });
  }
  if (!("series" in live.spec)) return [];
  const { series, views } = live.spec;
  return (views[live.chosen.join(",")] ?? []).map((index) => series[index]!);
}

export function getShownKey(live: LiveChart): KeyEntry[] {
  return listKeyEntries(live.spec, getShownSeries(live), getShownLanes(live));
}

/** Returns the unit of the metric that is currently shown. */
export function getShownUnit({ spec, chosen }: LiveChart): ChartUnit {
  const { units, y } = spec as LineChart;
  return units?.[chosen[0]!] ?? y;
}

export const DASH_PATTERNS = {
  solid: [],
  dashed: [7, 4],
  dotted: [2, 3],
  "dash-dotted": [9, 3, 2, 3],
};

function buildLineDataset(line: ChartSeries, theme: ChartTheme): ChartDataset<"line", Point[]> {
  const data: Point[] = [];
  for (let i = 0; i < line.points.length; i += 2) {
    const y = line.gapsAt?.includes(i / 2) ? Number.NaN : line.points[i + 1]!;
    data.push({ x: line.points[i]!, y });
  }
  const colour = getSlotColour(theme, line.slot);
  return {
    label: formatSeriesLabel(line),
    data,
    borderColor: colour,
    backgroundColor: colour,
    borderWidth: 2,
    borderDash: DASH_PATTERNS[line.dash],
    pointRadius: 0,
    pointHitRadius: 8,
    tension: 0,
    segment: {
      borderColor: ({ p1 }) => (p1.parsed.x! <= (line.warmupEnd ?? 0) ? `${colour}66` : undefined),
    },
  };
}

export function buildLineData(live: LiveChart, theme: ChartTheme): ChartData<"line", Point[]> {
  const series = getShownSeries(live);
  const isCurve = live.spec.kind === "curve" || live.spec.kind === "sweep";
  const isMarked = isCurve || hasMarkers(series);
  const lines = series.map((line) => ({
    ...buildLineDataset(line, theme),
    ...(line.slot >= 0 && buildPointStyles(line, theme, isCurve, isMarked)),
    // A count of zero is a result, and the edge of the plot must not hide half of its line.
    ...(("stack" in live.spec || "faultMarks" in live.spec) && { clip: 4 }),
  }));
  return {
    datasets: [
      ...lines,
      ...getShownLanes(live).map((lane, index) => buildLaneDataset(theme, lane, index)),
    ],
  };
}

function buildXAxis(live: LiveChart, theme: ChartTheme): Axis {
  if (live.spec.kind === "time") {
    const { stack } = live.spec;
    return buildAxis(theme, live.spec.x ?? "seconds since the start of the run", {
      type: "linear",
      min: 0,
      ...(stack && { max: stack.xMax }),
      ticks: { includeBounds: stack === undefined },
    });
  }
  if (live.spec.kind === "sweep") return buildSweepAxis(live.spec, theme);
  if (live.spec.kind === "curve") {
    const spec = live.spec;
    return buildAxis(theme, spec.x!, {
      type: "linear",
      min: 0,
      ticks: { autoSkipPadding: 16, callback: (value) => spec.xLabels![Number(value) - 1] ?? "" },
    });
  }
  let last = 10;
  for (const line of getShownSeries(live)) {
    last = Math.max(last, line.points[line.points.length - 2] ?? 0);
  }
  const tickPositions = [2, 10, 100, 1000, 1e4, 1e5, 1e6, 1e7].filter((x) => x <= last);
  return buildAxis(theme, "percentile", {
    type: "logarithmic",
    min: 1,
    max: last,
    ...buildFixedTicks(tickPositions, formatPercentileTick),
  });
}

/** Builds the x axis of a sweep, with a tick at each measured value. */
function buildSweepAxis({ x, xScale }: LineChart, theme: ChartTheme): Axis {
  const { isLog, ticks, texts } = xScale!;
  const first = ticks[0]!;
  const last = ticks.at(-1)!;
  const margin = isLog ? (last / first) ** 0.04 : (last - first) * 0.04;
  return buildAxis(theme, x!, {
    type: isLog ? "logarithmic" : "linear",
    min: isLog ? first / margin : first - margin,
    max: isLog ? last * margin : last + margin,
    ...buildFixedTicks(ticks, (value) => texts[ticks.indexOf(value)]!),
  });
}

function getYTitle(live: LiveChart): string {
  const spec = live.spec as LineChart;
  if (spec.yTitle !== undefined) return spec.yTitle;
  if (spec.units !== undefined) return spec.choices[0]!.options[live.chosen[0]!]!;
  if (spec.y === "rate") return "operations per second";
  if (spec.y === "nanoseconds") return "latency";
  if (spec.y === "percent") return "% of operations";
  // The other units do not say what was measured, and an exported chart has no heading.
  return spec.title.replace(" over time", "");
}

function buildYAxis(live: LiveChart, theme: ChartTheme): Axis {
  const spec = live.spec as LineChart;
  const unit = getShownUnit(live);
  // A log axis has a tick at every power of ten and, if it spans at most three decades, also at 2
  // and 5 times each power. If fewer than two of those are visible, it keeps as many of the default
  // ticks as fit.
  const thinLogTicks = (scale: Scale) => {
    const decades = Math.log10(scale.max / scale.min);
    const leadingDigits = decades > 3 ? [1] : [1, 2, 5];
    const kept = scale.ticks.filter(({ value }) => {
      const mantissa = value / 10 ** Math.floor(Math.log10(value) + 1e-9);
      return leadingDigits.some((digit) => Math.abs(mantissa - digit) < 1e-6);
    });
    let last = scale.min;
    const spaced = scale.ticks.filter(({ value }) => {
      if (value >= scale.max || value / last < (scale.max / scale.min) ** 0.1) return false;
      last = value;
      return true;
    });
    scale.ticks = kept.length > 1 ? kept : spaced;
  };
  // Keeps lines off the frame of the plot, which would hide half of their width.
  let low = Number.POSITIVE_INFINITY;
  let high = spec.highest?.[live.chosen[0]!] ?? 0;
  for (const line of getShownSeries(live)) {
    const values = line.points.filter((_, i) => i % 2 === 1 && !line.gapsAt?.includes((i - 1) / 2));
    for (const y of [...values, ...(line.ranges ?? [])]) {
      if (y > 0) low = Math.min(low, y);
      high = Math.max(high, y);
    }
  }
  // A percentage in a sweep may exceed 100 %.
  const isBoundedPercent = unit === "percent" && spec.kind !== "sweep" && !spec.yTitle;
  const range =
    live.yLog && high > 0
      ? { min: low / 1.25, max: high * 1.25, afterBuildTicks: thinLogTicks }
      : { min: 0, suggestedMax: high, ...(isBoundedPercent ? { max: 104 } : { grace: "4%" }) };
  // Use a power of two as the step for bytes; Chart.js would choose a round decimal number.
  const stepSize = 2 ** Math.ceil(Math.log2(Math.max(1, high / 6)));
  return buildAxis(theme, getYTitle(live), {
    type: live.yLog ? "logarithmic" : "linear",
    ...range,
    ticks: {
      ...(unit === "bytes" && !live.yLog ? { stepSize } : {}),
      ...(unit === "count" && spec.stack ? { precision: 0 } : {}),
      callback: (value) => formatTick(value, unit),
      maxTicksLimit: 12,
      // A percentage axis extends to 104 %, which must not get a tick.
      includeBounds: unit !== "percent",
    },
  });
}

/**
 * Builds legend items that include each line's dash pattern, which Chart.js omits when point styles
 * are used. Lanes are excluded: they are labelled on the axis.
 */
function buildLegendLabels(chart: LiveChart["chart"]): LegendItem[] {
  // The line sample and the padding of an item take 60 pixels.
  const fits = (text: string) => measureTextPx(chart.ctx, text) <= chart.width - 60;
  return Chart.defaults.plugins.legend.labels.generateLabels(chart).flatMap((item) => {
    const dataset = chart.data.datasets[item.datasetIndex!] as ChartDataset<"line">;
    if (getDatasetLane(dataset)) return [];
    const text = shortenText(item.text, fits);
    return [{ ...item, text, lineDash: dataset.borderDash as number[] }];
  });
}

interface KeyItem extends LegendItem {
  readonly symbol?: KeySymbol;
}

/** Chart.js would stretch a symbol to the width of a line, so `drawLegendMarkers` draws it. */
function buildKeyItems(live: LiveChart, theme: ChartTheme): KeyItem[] {
  return getShownKey(live).map((entry) => {
    return { ...entry, fontColor: theme.text, pointStyle: "line", lineWidth: 0 };
  });
}

export function buildLineOptions(live: LiveChart, theme: ChartTheme): ChartOptions<"line"> {
  const spec = live.spec as LineChart;
  const title = (items: TooltipItem<"line">[]) => {
    const x = items[0]?.parsed.x ?? 0;
    if (spec.xLabels !== undefined) return spec.xLabels[x - 1];
    if (spec.xScale !== undefined) return `${spec.x}: ${formatSweepX(spec, x)}`;
    return spec.kind === "time" ? `${x.toFixed(1)} s` : formatPercentileTick(x);
  };
  const label = ({ dataset, datasetIndex, dataIndex, parsed }: TooltipItem<"line">) => {
    const lane = getDatasetLane(dataset);
    if (lane !== undefined) return formatMarkTooltip(lane, dataIndex);
    const [low, high] = getPointRange(getShownSeries(live)[datasetIndex]!, dataIndex);
    const format = (value: number) => formatChartValue(value, getShownUnit(live));
    const range = low === high ? "" : ` (${format(low!)} to ${format(high!)})`;
    return `${dataset.label}: ${format(parsed.y!)}${range}`;
  };
  return {
    parsing: false,
    normalized: spec.kind !== "curve",
    spanGaps: spec.kind !== "sweep",
    // With "x", Chart.js searches points by binary search, but those of a curve are not sorted.
    interaction: { mode: "nearest", axis: spec.kind === "curve" ? "xy" : "x", intersect: false },
    ...(getShownLanes(live).length > 0 && { interaction: { mode: LANES_INTERACTION_MODE } }),
    scales: {
      x: buildXAxis(live, theme),
      ...buildLaneScales(live, theme, buildYAxis(live, theme)),
    },
    plugins: {
      legend: {
        position: "bottom",
        align: "start",
        onClick(event, item, legend) {
          if ("symbol" in item) return;
          Chart.defaults.plugins.legend.onClick.call(this, event, item, legend);
        },
        labels: {
          color: theme.text,
          generateLabels: (chart) => [...buildLegendLabels(chart), ...buildKeyItems(live, theme)],
          usePointStyle: true,
          pointStyle: "line",
          pointStyleWidth: 30,
        },
      },
      tooltip: { callbacks: { title, label } },
      // Min-max decimation preserves peaks. It works only on a linear x axis.
      decimation: { enabled: spec.kind === "time", algorithm: "min-max" },
    },
  };
}

/**
 * Returns the point marker of a store. Shapes distinguish lines without relying on colour. There
 * are five shapes, first filled and then hollow; with more than ten stores they are reused.
 *
 * Separately, crosses mark errors, and large diamonds mark the knee of a curve or a change point.
 */
function getMarker(slot: number): { style: PointStyle; rotation: number; isHollow: boolean } {
  const styles: PointStyle[] = ["circle", "triangle", "rect", "triangle", "rectRot"];
  const rotation = slot % 5 === 3 ? 180 : 0;
  return { style: styles[slot % 5]!, rotation, isHollow: slot % 10 >= 5 };
}

/** Whether the chart has lines of several stores, which need markers. */
function hasMarkers(lines: readonly ChartSeries[]): boolean {
  return new Set(lines.map(({ slot }) => slot).filter((slot) => slot >= 0)).size > 1;
}

/**
 * Returns the point styles of a line. Except on curves and sweeps, only a few points get a marker.
 */
function buildPointStyles(
  line: ChartSeries,
  theme: ChartTheme,
  isCurve: boolean,
  isMarked: boolean,
) {
  const { slot, errorsAt = [], problems = {}, knee, changesAt = [] } = line;
  const marker = getMarker(slot);
  const length = line.points.length / 2;
  // About eight markers per line, shifted so that those of two stores do not overlap.
  const step = isCurve ? 1 : Math.max(1, Math.ceil(length / 8));
  const isDiamond = (index: number) => index === knee || changesAt.includes(index);
  const isError = (index: number) => errorsAt.includes(index) || index in problems;
  type PointContext = { dataIndex: number };
  return {
    pointRadius: ({ dataIndex: index }: PointContext) => {
      if (isDiamond(index)) return 8;
      if (isError(index)) return 5;
      const isMarkerPosition = index % step === (slot * 3) % step;
      return length === 1 || (isMarkerPosition && isMarked) ? 3.5 : 0;
    },
    pointStyle: ({ dataIndex: index }: PointContext) =>
      isError(index) ? "crossRot" : isDiamond(index) ? "rectRot" : marker.style,
    pointRotation: ({ dataIndex: index }: PointContext) =>
      isError(index) || isDiamond(index) ? 0 : marker.rotation,
    pointBackgroundColor: marker.isHollow ? theme.background : getSlotColour(theme, slot),
    pointBorderWidth: 1.5,
  };
}

/** Draws the range of the repeats through each point of a sweep. */
export function drawRanges(live: LiveChart, theme: ChartTheme): void {
  const { chart, spec } = live;
  if (spec.kind !== "sweep") return;
  const { ctx, chartArea } = chart;
  const x = chart.scales.x!;
  const y = chart.scales.y!;
  ctx.save();
  ctx.beginPath();
  ctx.rect(chartArea.left, chartArea.top, chartArea.width, chartArea.height);
  ctx.clip();
  getShownSeries(live).forEach((line, index) => {
    if (!chart.isDatasetVisible(index)) return;
    ctx.strokeStyle = getSlotColour(theme, line.slot);
    ctx.lineWidth = 1.5;
    for (let i = 0; 2 * i < line.points.length; i++) {
      const [low, high] = getPointRange(line, i);
      if (low === high || line.gapsAt?.includes(i)) continue;
      const xPixel = x.getPixelForValue(line.points[2 * i]!);
      const ends = [y.getPixelForValue(low!), y.getPixelForValue(high!)] as const;
      drawLine(ctx, xPixel, ends[0], xPixel, ends[1]);
      for (const end of ends) drawLine(ctx, xPixel - 3, end, xPixel + 3, end);
    }
  });
  ctx.restore();
}

/** Draws the marker of each line onto its dash in the legend, and the symbols of the key. */
export function drawLegendMarkers(live: LiveChart, theme: ChartTheme): void {
  const { chart } = live;
  const { legend, ctx } = chart;
  const lines = getShownSeries(live);
  if (!legend?.options.display) return;
  // `legendHitBoxes` is undocumented, but Chart.js has no public API for the item positions.
  const boxes = (legend as unknown as { legendHitBoxes: DOMRect[] }).legendHitBoxes;
  legend.legendItems!.forEach(({ datasetIndex, symbol }: KeyItem, index) => {
    const box = boxes[index];
    if (box === undefined) return;
    const at = { x: box.left + 15, y: box.top + box.height / 2 };
    if (symbol !== undefined) drawKeySymbol(ctx, theme, symbol, at);
    if (datasetIndex === undefined || !hasMarkers(lines)) return;
    const { slot } = lines[datasetIndex]!;
    if (slot >= 0 && chart.isDatasetVisible(datasetIndex)) drawMarker(ctx, theme, slot, at);
  });
}

export function drawMarker(
  ctx: CanvasRenderingContext2D,
  theme: ChartTheme,
  slot: number,
  at: { x: number; y: number },
): void {
  const { style, rotation, isHollow } = getMarker(slot);
  const stroke = getSlotColour(theme, slot);
  const fill = isHollow ? theme.background : stroke;
  drawShape(ctx, { pointStyle: style, rotation, radius: 3.5, stroke, fill }, at);
}
