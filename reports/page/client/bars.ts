// Draws bar charts and heat maps. In a bar chart, each store has a bar with its range over the
// runs, its value at the end of the bar, and a diamond at the predicted value if there is one.

import type { ChartData, ChartOptions, Scale } from "chart.js";
import type { BarChart, ChartTheme, HeatChart, HeatMap } from "../chart-spec.ts";
import { buildAxis, formatChartValue, formatTick, getChartFont, measureTextPx } from "./axes.ts";
import { formatBarLabel, wrapLabel } from "./label-lines.ts";
import type { LiveChart } from "./page.ts";
import { drawLine, drawShape, getSlotColour } from "./shapes.ts";

export function buildBarData(liveChart: LiveChart, theme: ChartTheme): ChartData<"bar"> {
  const { bars, title, margin } = liveChart.spec as BarChart;
  return {
    labels: bars.map(formatBarLabel),
    datasets: [
      {
        label: title,
        data: bars.map((bar) => bar.value),
        backgroundColor: bars.map(({ slot, problem }) =>
          problem ? theme.grid : getSlotColour(theme, slot),
        ),
        // An effect is drawn as a dot, and its bar only serves the tooltip.
        ...(margin && { backgroundColor: "transparent", borderColor: theme.palette[0]! }),
        barPercentage: 0.9,
        categoryPercentage: 0.8,
        maxBarThickness: 34,
      },
    ],
  };
}

export function buildBarOptions(liveChart: LiveChart, theme: ChartTheme): ChartOptions<"bar"> {
  const { bars, y, axis: title } = liveChart.spec as BarChart;
  const format = (value: number) => formatChartValue(value, y);
  const ticks = { autoSkipPadding: 12, callback: (value: number | string) => formatTick(value, y) };
  const highest = Math.max(...bars.map((bar) => Math.max(bar.high, bar.predicted ?? 0)));
  const label = (item: { dataIndex: number }) => {
    const { value, low, high, predicted } = bars[item.dataIndex]!;
    const range = high > low ? ` (${format(low)} to ${format(high)})` : "";
    const expected = predicted === undefined ? "" : `, predicted ${format(predicted)}`;
    return format(value) + range + expected;
  };
  // Chart.js gives labels at most half the chart's width and clips the rest, so wrap them.
  function wrapTickLabel(this: Scale, index: number | string) {
    const charPx = 7;
    const charsMax = Math.max(12, Math.floor((0.45 * this.chart.width) / charPx));
    return wrapLabel(formatBarLabel(bars[Number(index)]!), charsMax);
  }
  // Leaves space for the value at the end of the longest bar.
  const afterDataLimits = (scale: Scale) => {
    const valuePx =
      14 + Math.max(...bars.map(({ value }) => measureTextPx(scale.ctx, format(value))));
    scale.max = (highest || 1) / Math.max(0.3, 1 - valuePx / scale.maxWidth);
  };
  return {
    indexAxis: "y",
    layout: { padding: { right: 8 } },
    scales: {
      x: buildAxis(theme, title, { min: 0, afterDataLimits, ticks }),
      y: buildAxis(theme, "", {
        grid: { display: false },
        ticks: { color: theme.text, autoSkip: false, callback: wrapTickLabel },
      }),
    },
    plugins: {
      legend: { display: false },
      tooltip: { callbacks: { label } },
    },
  };
}

/** Draws the range, prediction and value of each bar. */
export function drawBarMarks(liveChart: LiveChart, theme: ChartTheme): void {
  const { bars, y: unit } = liveChart.spec as BarChart;
  const { ctx, scales } = liveChart.chart;
  const elements = liveChart.chart.getDatasetMeta(0).data;
  const toPixel = (value: number) => scales.x!.getPixelForValue(value);
  ctx.save();
  ctx.font = getChartFont();
  ctx.textBaseline = "middle";
  ctx.strokeStyle = theme.text;
  ctx.lineWidth = 1.5;
  bars.forEach((bar, index) => {
    const element = elements[index];
    if (element === undefined) return;
    const y = element.y;
    const from = toPixel(bar.low);
    const to = toPixel(bar.high);
    if (bar.high > bar.low) {
      drawLine(ctx, from, y, to, y);
      for (const x of [from, to]) drawLine(ctx, x, y - 5, x, y + 5);
    }
    let end = Math.max(to, element.x);
    if (bar.predicted !== undefined) {
      const x = toPixel(bar.predicted);
      const colours = { stroke: theme.text, fill: theme.background };
      drawShape(ctx, { pointStyle: "rectRot", radius: 6, ...colours }, { x, y });
      end = Math.max(end, x + 6);
    }
    ctx.fillStyle = theme.text;
    ctx.fillText(formatChartValue(bar.value, unit), end + 8, y);
  });
  ctx.restore();
}

export function getShownHeatMap(liveChart: LiveChart): HeatMap {
  return (liveChart.spec as HeatChart).maps[liveChart.chosen[0] ?? 0]!;
}

/**
 * Returns the Chart.js data of a heat map. Chart.js has no such chart type, so it draws only the
 * axes, and `drawHeat` draws the cells. The dataset has a colour but no points.
 */
export function buildHeatData(theme: ChartTheme): ChartData<"line"> {
  return { datasets: [{ data: [], borderColor: theme.palette[0]! }] };
}

export function buildHeatOptions(liveChart: LiveChart, theme: ChartTheme): ChartOptions<"line"> {
  const { firstBand, lastBand, bandsPerDecade } = liveChart.spec as HeatChart;
  const { edges } = getShownHeatMap(liveChart);
  const keepDecadeTicks = (scale: Scale) => {
    const isDecade = (value: number) => Math.abs(Math.log10(value) % 1) < 1e-6;
    scale.ticks = scale.ticks.filter(({ value }) => isDecade(value));
  };
  const callback = (value: number | string) => formatTick(value, "nanoseconds");
  return {
    scales: {
      x: buildAxis(theme, "seconds since the start of the run", {
        type: "linear",
        min: 0,
        max: edges.at(-1),
      }),
      y: buildAxis(theme, "latency", {
        type: "logarithmic",
        min: 10 ** (firstBand / bandsPerDecade),
        max: 10 ** ((lastBand + 1) / bandsPerDecade),
        ticks: { callback, autoSkip: false },
        afterBuildTicks: keepDecadeTicks,
      }),
    },
    plugins: { legend: { display: false }, tooltip: { enabled: false } },
  };
}

export function drawHeat(liveChart: LiveChart, theme: ChartTheme): void {
  const { firstBand, bandsPerDecade } = liveChart.spec as HeatChart;
  const { edges, columns } = getShownHeatMap(liveChart);
  const { ctx, scales } = liveChart.chart;
  // Round cell edges to integer pixels, which avoids seams between cells.
  const left = (edge: number) => Math.round(scales.x!.getPixelForValue(edge));
  const top = (band: number) =>
    Math.round(scales.y!.getPixelForValue(10 ** ((band + 1) / bandsPerDecade)));
  ctx.save();
  ctx.fillStyle = theme.palette[0]!;
  columns.forEach((column, index) => {
    const from = left(edges[index]!);
    const width = left(edges[index + 1]!) - from;
    for (let i = 0; i < column.length; i++) {
      const level = Number(column[i]);
      if (level === 0) continue;
      const y = top(firstBand + i);
      ctx.globalAlpha = 0.1 + 0.1 * level;
      ctx.fillRect(from, y, width, top(firstBand + i - 1) - y);
    }
  });
  ctx.restore();
}
