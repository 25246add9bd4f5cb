// Draws a bar chart of ratios as intervals around 1 (a forest plot). The axis is logarithmic, so
// that halving and doubling look equally large. Chart.js draws only the axes and the labels.

import type { ChartOptions, Scale } from "chart.js";
import type { Bar, BarChart, ChartTheme } from "../chart-spec.ts";
import {
  buildAxis,
  buildFixedTicks,
  formatChartValue,
  formatTick,
  getChartFont,
  measureTextPx,
} from "./axes.ts";
import type { LiveChart } from "./page.ts";
import { drawLine } from "./shapes.ts";

/** An interval that reaches further than this factor beyond all ratios is cut off at the edge. */
const REACH_MAX = 3;
const VERDICT_GAP_PX = 8;
/** A narrower chart has space only for the verdicts of the clear effects. */
const VERDICTS_WIDTH_MIN_PX = 460;

function describeEffect({ value, remark, isFaint }: Bar, chartWidthPx: number): string {
  const ratio = formatChartValue(value, "times");
  return isFaint && chartWidthPx < VERDICTS_WIDTH_MIN_PX ? ratio : `${ratio} ${remark}`;
}

/** Replaces the value axis of a bar chart. */
export function buildEffectOptions(
  { bars, axis }: BarChart,
  theme: ChartTheme,
  options: ChartOptions<"bar">,
): ChartOptions<"bar"> {
  const values = [1, ...bars.map(({ value }) => value)];
  const lowest = Math.min(0.85, ...bars.map(({ low }) => low));
  const highest = Math.max(1.18, ...bars.map(({ high }) => high));
  const min = Math.max(lowest, Math.min(...values) / REACH_MAX) / 1.05;
  const max = Math.min(highest, Math.max(...values) * REACH_MAX) * 1.05;
  const steps = max / min > 300 ? [1] : max / min > 4 ? [1, 2, 5] : [1, 1.2, 1.5, 2, 3, 5, 7, 8];
  const ticks = [-4, -3, -2, -1, 0, 1, 2, 3]
    .flatMap((power) => steps.map((step) => Number(`${step}e${power}`)))
    .filter((value) => value >= min && value <= max);
  const x = buildAxis(theme, axis, {
    type: "logarithmic",
    min,
    max,
    ...buildFixedTicks(ticks, (value) => formatTick(value, "times")),
    // Reserves the column in which `drawEffects` writes the ratios and their verdicts.
    afterFit: (scale: Scale) => {
      const texts = bars.map((bar) => describeEffect(bar, scale.chart.width));
      const widths = texts.map((text) => measureTextPx(scale.ctx, text));
      scale.paddingRight = VERDICT_GAP_PX + Math.max(...widths);
    },
  });
  return { ...options, scales: { ...options.scales, x } };
}

export function drawEffects({ spec, chart }: LiveChart, theme: ChartTheme): void {
  const { bars, margin = 0 } = spec as BarChart;
  const { ctx, scales } = chart;
  const { left, right, top, bottom } = chart.chartArea;
  const toPixel = (value: number) => {
    return Math.min(right, Math.max(left, scales.x!.getPixelForValue(value)));
  };
  ctx.save();
  const bandLeft = toPixel(1 / (1 + margin));
  ctx.fillStyle = theme.grid;
  ctx.fillRect(bandLeft, top, toPixel(1 + margin) - bandLeft, bottom - top);
  ctx.strokeStyle = theme.muted;
  ctx.lineWidth = 1;
  drawLine(ctx, toPixel(1), top, toPixel(1), bottom);
  ctx.font = getChartFont();
  ctx.textBaseline = "middle";
  ctx.textAlign = "left";
  for (const [index, { y }] of chart.getDatasetMeta(0).data.entries()) {
    const bar = bars[index]!;
    // The colours of the stores include red and green, which would read as verdicts.
    const colour = bar.isFaint ? theme.muted : theme.palette[0]!;
    ctx.strokeStyle = colour;
    ctx.lineWidth = bar.isFaint ? 1 : 2.5;
    drawLine(ctx, toPixel(bar.low), y, toPixel(bar.high), y);
    ctx.fillStyle = bar.isFaint ? theme.background : colour;
    ctx.beginPath();
    ctx.arc(toPixel(bar.value), y, 3.5, 0, 2 * Math.PI);
    ctx.fill();
    ctx.stroke();
    ctx.fillStyle = bar.isFaint ? theme.muted : theme.text;
    ctx.fillText(describeEffect(bar, chart.width), right + VERDICT_GAP_PX, y);
  }
  ctx.restore();
}
