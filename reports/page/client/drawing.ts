// Builds the Chart.js configuration of a chart, both for the page and for exported files
// (reports/addons/charts/draw-charts.ts).

import type { ChartConfiguration, Plugin } from "chart.js";
import type { ChartSpec, ChartTheme } from "../chart-spec.ts";
import { getChartFont } from "./axes.ts";
import {
  buildBarData,
  buildBarOptions,
  buildHeatData,
  buildHeatOptions,
  drawBarMarks,
  drawHeat,
  getShownHeatMap,
} from "./bars.ts";
import { buildEffectOptions, drawEffects } from "./effects.ts";
import { drawFaultMarks } from "./key.ts";
import { drawLanes, findTooltipItems, LANES_INTERACTION_MODE } from "./lanes.ts";
import {
  buildLineData,
  buildLineOptions,
  drawLegendMarkers,
  drawRanges,
  getShownSeries,
} from "./lines.ts";
import { Chart, type LiveChart } from "./page.ts";
import { buildTradeoffContent, drawTradeoff } from "./tradeoff.ts";

Chart.defaults.font.family = "system-ui, sans-serif";
Chart.defaults.font.size = 12;
Chart.defaults.animation = false;
Chart.defaults.maintainAspectRatio = false;
Chart.Interaction.modes[LANES_INTERACTION_MODE] = findTooltipItems;

/**
 * Returns the initial state of a chart. Its `chart` field is set by the plugin in
 * `buildChartConfig`.
 */
export function createLiveChart(spec: ChartSpec): LiveChart {
  return {
    spec,
    chosen: "choices" in spec ? spec.choices.map((choice) => choice.initial) : [],
    yLog: "yLog" in spec && spec.yLog,
  } as unknown as LiveChart;
}

/** @param getTheme returns the current theme; it is called whenever the chart is drawn. */
export function buildChartConfig(live: LiveChart, getTheme: () => ChartTheme): ChartConfiguration {
  const { kind } = live.spec;
  const plugin: Plugin = {
    id: "ringbench",
    // Plugins are called while the chart is being constructed, before `new Chart` returns it.
    beforeInit: (chart) => {
      live.chart = chart;
    },
    beforeDatasetsDraw: () => {
      shadeWarmup(live, getTheme());
      if (kind === "heat") drawHeat(live, getTheme());
      drawTradeoff(live, getTheme());
      drawRanges(live, getTheme());
      drawLanes(live, getTheme());
      drawFaultMarks(live, getTheme());
    },
    afterDatasetsDraw: () => {
      if (live.spec.kind !== "bars") return;
      const draw = live.spec.margin === undefined ? drawBarMarks : drawEffects;
      draw(live, getTheme());
    },
    afterDraw: () => drawLegendMarkers(live, getTheme()),
  };
  return { ...buildChartContent(live, getTheme()), plugins: [plugin] };
}

/** Returns the type, data and options of a chart for the current state of its controls. */
export function buildChartContent(live: LiveChart, theme: ChartTheme): ChartConfiguration {
  const { kind } = live.spec;
  if (live.spec.kind === "tradeoff") return buildTradeoffContent(live.spec, theme);
  if (live.spec.kind === "bars") {
    const plain = buildBarOptions(live, theme);
    const hasEffects = live.spec.margin !== undefined;
    const options = hasEffects ? buildEffectOptions(live.spec, theme, plain) : plain;
    return { type: "bar", data: buildBarData(live, theme), options };
  }
  return kind === "heat"
    ? { type: "line", data: buildHeatData(theme), options: buildHeatOptions(live, theme) }
    : { type: "line", data: buildLineData(live, theme), options: buildLineOptions(live, theme) };
}

/** Shades the warm-up, up to its latest end among the visible series. */
function shadeWarmup(live: LiveChart, theme: ChartTheme): void {
  const { spec, chart } = live;
  if (spec.kind !== "time" && spec.kind !== "heat") return;
  const shown = spec.kind === "heat" ? [getShownHeatMap(live)] : getShownSeries(live);
  const end = Math.max(0, ...shown.map(({ warmupEnd }) => warmupEnd ?? 0));
  if (end === 0) return;
  const { left, right, top, bottom } = chart.chartArea;
  const to = Math.min(right, chart.scales.x!.getPixelForValue(end));
  chart.ctx.save();
  chart.ctx.fillStyle = theme.shade;
  chart.ctx.fillRect(left, top, to - left, bottom - top);
  chart.ctx.fillStyle = theme.muted;
  chart.ctx.font = getChartFont();
  chart.ctx.textBaseline = "top";
  if (to - left > 60) chart.ctx.fillText("warm-up", left + 6, top + 5);
  chart.ctx.restore();
}
