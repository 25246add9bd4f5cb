// Draws the chart of latency against stale reads. The shape of a point shows whether its setting
// meets the requirements, so nothing depends on colour.
//
// The fraction of stale reads spans orders of magnitude, but is often 0, which a logarithmic axis
// cannot show. The x axis is therefore linear, in positions: a column for the settings that
// guarantee fresh reads, a column for those in which no stale read was observed, and then one unit
// for each power of ten.

import type { ChartConfiguration, ChartDataset, Point, Scale, TooltipItem } from "chart.js";
import type { ChartTheme, TradeoffChart, TradeoffPoint } from "../chart-spec.ts";
import { buildAxis, formatChartValue, formatTick } from "./axes.ts";
import { type Axis, Chart, type LiveChart } from "./page.ts";
import { type LabelBox, placeLabels } from "./place-labels.ts";
import { drawLine } from "./shapes.ts";

/** In the order of importance, which is also the order in which labels are placed. */
const POINT_MARKS = {
  recommended: { name: "recommended", shape: "circle", radius: 8, isGood: true },
  qualifies: { name: "qualifies", shape: "rect", radius: 6, isGood: true },
  measured: { name: "measured", shape: "circle", radius: 4.5, isGood: true },
  undecided: { name: "undecided", shape: "triangle", radius: 6, isGood: false },
  rejected: { name: "rejected", shape: "crossRot", radius: 6, isGood: false },
} as const;

const POINT_STATUSES = Object.keys(POINT_MARKS) as TradeoffPoint["status"][];
/** In a narrower chart, labels omit why a setting was rejected. */
const NOTES_WIDTH_MIN_PX = 460;

interface StalenessAxis {
  readonly min: number;
  readonly max: number;
  /** The lines of text at each position that has a tick. */
  readonly ticks: ReadonlyMap<number, string[]>;
  readonly locate: (point: Pick<TradeoffPoint, "stalePercent" | "isGuaranteed">) => number;
  /** The position up to which settings meet the limit. */
  readonly limit: number | undefined;
}

function layOutStalenessAxis({ points, staleLimitPercent }: TradeoffChart): StalenessAxis {
  const percents = [...points.map((point) => point.stalePercent), staleLimitPercent ?? 0];
  const lowest = Math.floor(Math.log10(Math.min(1, ...percents.filter((value) => value > 0))));
  // The columns get a fixed share of the width, so that their labels have room.
  const column = 0.45 * (2 - lowest);
  const hasObserved = points.some((point) => point.stalePercent === 0 && !point.isGuaranteed);
  const observed = column * 1.5;
  const start = column * (hasObserved ? 2.4 : 1.2);
  const locate: StalenessAxis["locate"] = ({ stalePercent, isGuaranteed }) => {
    if (stalePercent > 0) return start + Math.log10(stalePercent) - lowest;
    return isGuaranteed ? 0 : observed;
  };
  const ticks = new Map([[0, ["none,", "guaranteed"]]]);
  if (hasObserved) ticks.set(observed, ["none", "observed"]);
  const step = Math.ceil((2 - lowest) / (hasObserved ? 2 : 3));
  for (let power = 2; power >= lowest; power -= step) {
    ticks.set(start + power - lowest, [`${Number(`1e${power}`)} %`]);
  }
  // A limit of 0 admits only the settings with a guarantee.
  const limit =
    staleLimitPercent === 0
      ? column * 0.8
      : staleLimitPercent && locate({ stalePercent: staleLimitPercent, isGuaranteed: false });
  return { min: -0.2 * column, max: start + 2 - lowest + 0.1 * column, ticks, locate, limit };
}

function buildLatencyAxis({ points, p99LimitNs, axis }: TradeoffChart, theme: ChartTheme): Axis {
  const values = [...points.map(({ p99Ns }) => p99Ns), ...(p99LimitNs ? [p99LimitNs] : [])];
  const lowest = Math.min(...values);
  const highest = Math.max(...values);
  const callback = (value: number | string) => {
    return value === 0 ? "0" : formatTick(value, "nanoseconds");
  };
  if (highest < 10 * lowest) {
    const ticks = { callback, maxTicksLimit: 6 };
    return buildAxis(theme, axis, { type: "linear", min: 0, suggestedMax: 1.2 * highest, ticks });
  }
  // The margins leave room for the labels of settings with the same latency.
  const margin = (highest / lowest) ** 0.18;
  const digits = highest < 100 * lowest ? /^[13]e/ : /^1e/;
  return buildAxis(theme, axis, {
    type: "logarithmic",
    min: lowest / margin,
    max: highest * margin ** 1.6,
    ticks: { callback, autoSkip: false },
    afterBuildTicks: (scale: Scale) => {
      scale.ticks = scale.ticks.filter(({ value }) => digits.test(value.toExponential()));
    },
  });
}

export function buildTradeoffContent(spec: TradeoffChart, theme: ChartTheme): ChartConfiguration {
  const { min, max, ticks, locate } = layOutStalenessAxis(spec);
  const datasets = POINT_STATUSES.flatMap((status): ChartDataset<"scatter", Point[]>[] => {
    const { name, shape, radius, isGood } = POINT_MARKS[status];
    const points = spec.points.filter((point) => point.status === status);
    const colour = isGood ? theme.palette[0]! : theme.muted;
    const dataset = {
      label: name,
      data: points.map((point) => ({ ...point, x: locate(point), y: point.p99Ns })),
      pointStyle: shape,
      pointRadius: radius,
      pointHoverRadius: radius,
      borderWidth: 2,
      borderColor: colour,
      backgroundColor: status === "qualifies" || !isGood ? theme.background : colour,
    };
    return points.length === 0 ? [] : [dataset];
  });
  const x = buildAxis(theme, "Stale reads (log scale)", {
    type: "linear",
    min,
    max,
    ticks: {
      autoSkip: false,
      font: ({ chart }: { chart: { width: number } }) => ({ size: chooseLabelSizePx(chart) }),
      callback: (value: number | string) => ticks.get(Number(value)),
    },
    afterBuildTicks: (scale: Scale) => {
      scale.ticks = [...ticks.keys()].sort((a, b) => a - b).map((value) => ({ value }));
    },
  });
  const legend = {
    display: spec.points.some(({ status }) => status !== "measured"),
    align: "end",
    labels: { color: theme.text, usePointStyle: true, boxWidth: 8, boxHeight: 8 },
    // A hidden point would leave its label behind.
    onClick: () => {},
  } as const;
  const options = {
    scales: { x, y: buildLatencyAxis(spec, theme) },
    plugins: { legend, tooltip: { callbacks: { label: formatPointTooltip } } },
  };
  return { type: "scatter", data: { datasets }, options } as ChartConfiguration;
}

function formatPointTooltip({ raw }: TooltipItem<"scatter">): string {
  const { label, note, p99Ns, stalePercent } = raw as TradeoffPoint;
  const stale = `${formatChartValue(stalePercent, "percent")} stale`;
  return `${label}: ${formatChartValue(p99Ns, "nanoseconds")}, ${stale}${note && `, ${note}`}`;
}

/** Draws what lies below the points: the area within the limits, and the labels. */
export function drawTradeoff({ spec, chart }: LiveChart, theme: ChartTheme): void {
  if (spec.kind !== "tradeoff") return;
  chart.ctx.save();
  chart.ctx.textBaseline = "middle";
  chart.ctx.textAlign = "left";
  drawPointLabels(spec, chart, theme, drawLimits(spec, chart, theme));
  chart.ctx.restore();
}

function chooseLabelSizePx({ width }: { readonly width: number }): number {
  return width < NOTES_WIDTH_MIN_PX ? 10 : Chart.defaults.font.size!;
}

function formatLabelFont(weight: "normal" | "bold", chart: LiveChart["chart"]): string {
  return `${weight} ${chooseLabelSizePx(chart)}px ${Chart.defaults.font.family}`;
}

/** Returns the boxes that the labels of points must keep clear of. */
function drawLimits(spec: TradeoffChart, chart: LiveChart["chart"], theme: ChartTheme): LabelBox[] {
  const { ctx, scales, chartArea: area } = chart;
  const { p99LimitNs, staleLimitPercent } = spec;
  const { limit } = layOutStalenessAxis(spec);
  if (limit === undefined && p99LimitNs === undefined) return [];
  const right = limit === undefined ? area.right : scales.x!.getPixelForValue(limit);
  const top = p99LimitNs === undefined ? area.top : scales.y!.getPixelForValue(p99LimitNs);
  const colour = theme.palette[0]!;
  ctx.fillStyle = colour;
  ctx.globalAlpha = 0.11;
  ctx.fillRect(area.left, top, right - area.left, area.bottom - top);
  ctx.globalAlpha = 1;
  ctx.strokeStyle = colour;
  ctx.lineWidth = 1;
  ctx.font = formatLabelFont("normal", chart);
  ctx.setLineDash([5, 4]);
  const boxes: LabelBox[] = [];
  const drawText = (text: string, preferredLeft: number, y: number) => {
    const { width } = ctx.measureText(text);
    const left = Math.min(preferredLeft, area.right - width - 4);
    ctx.fillText(text, left, y);
    boxes.push({ left, right: left + width, top: y - 7, bottom: y + 7 });
  };
  if (p99LimitNs !== undefined) {
    drawLine(ctx, area.left, top, area.right, top);
    drawText(`limit: ${formatTick(p99LimitNs, "nanoseconds")}`, area.right, top - 9);
    boxes.push({ left: area.left, right: area.right, top, bottom: top });
  }
  if (staleLimitPercent !== undefined) {
    drawLine(ctx, right, area.top, right, area.bottom);
    const percent = formatChartValue(staleLimitPercent, "percent");
    const text = staleLimitPercent === 0 ? "no stale reads" : `${percent} stale`;
    drawText(`limit: ${text}`, right + 5, area.bottom - 9);
  }
  ctx.setLineDash([]);
  return boxes;
}

function drawPointLabels(
  spec: TradeoffChart,
  chart: LiveChart["chart"],
  theme: ChartTheme,
  obstacles: readonly LabelBox[],
): void {
  const { ctx, scales, chartArea } = chart;
  const { locate } = layOutStalenessAxis(spec);
  const isWide = chart.width >= NOTES_WIDTH_MIN_PX;
  const rank = ({ status }: TradeoffPoint) => POINT_STATUSES.indexOf(status);
  const anchors = spec.points
    .toSorted((a, b) => rank(a) - rank(b) || b.p99Ns - a.p99Ns)
    .map((point) => {
      const { radius, isGood } = POINT_MARKS[point.status];
      const text = isWide && point.note !== "" ? `${point.label} (${point.note})` : point.label;
      const font = formatLabelFont(point.status === "recommended" ? "bold" : "normal", chart);
      ctx.font = font;
      const size = { width: ctx.measureText(text).width, height: isWide ? 15 : 12, radius };
      const x = scales.x!.getPixelForValue(locate(point));
      const y = scales.y!.getPixelForValue(point.p99Ns);
      return { x, y, ...size, text, font, colour: isGood ? theme.text : theme.muted };
    });
  ctx.strokeStyle = theme.muted;
  ctx.lineWidth = 0.6;
  placeLabels(anchors, chartArea, obstacles).forEach((label, index) => {
    if (label === undefined) return;
    const { text, font, colour } = anchors[index]!;
    const [from, to] = label.leader;
    const gap = Math.sign(to.x - from.x) * 2;
    drawLine(ctx, from.x, from.y, to.x - gap, to.y);
    ctx.font = font;
    ctx.fillStyle = colour;
    ctx.fillText(text, label.left, to.y);
  });
}
