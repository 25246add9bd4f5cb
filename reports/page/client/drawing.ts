// Builds the Chart.js configuration of a chart, both for the page and for exported files
// (reports/files/draw-charts.ts).

import type { ChartConfiguration, Plugin } from "chart.js";
import type { ChartSpec, ChartTheme } from "../chart-spec.ts";
import {
  barData,
  barOptions,
  drawBarMarks,
  drawHeat,
  heatData,
  heatOptions,
  shownMap,
} from "./bars.ts";
import { drawLanes, LANES, lanesOrPoints } from "./lanes.ts";
import { drawLegendMarkers, drawRanges, lineData, lineOptions, shownSeries } from "./lines.ts";
import { Chart, type Live } from "./page.ts";

Chart.defaults.font.family = "system-ui, sans-serif";
Chart.defaults.font.size = 12;
Chart.Interaction.modes[LANES] = lanesOrPoints;

/** Returns the initial state of a chart. Its `chart` field is set by the plugin in `configOf`. */
export function liveOf(spec: ChartSpec): Live {
  return {
    spec,
    chosen: "choices" in spec ? spec.choices.map((choice) => choice.initial) : [],
    yLog: "yLog" in spec && spec.yLog,
  } as unknown as Live;
}

/** @param themeNow returns the current theme; it is called whenever the chart is drawn. */
export function configOf(live: Live, themeNow: () => ChartTheme): ChartConfiguration {
  const { kind } = live.spec;
  const plugin: Plugin = {
    id: "ringbench",
    // Plugins are called while the chart is being constructed, before `new Chart` returns it.
    beforeInit: (chart) => {
      live.chart = chart;
    },
    beforeDatasetsDraw: () => {
      shadeWarmup(live, themeNow());
      if (kind === "heat") drawHeat(live, themeNow());
      drawRanges(live, themeNow());
      drawLanes(live, themeNow());
    },
    afterDatasetsDraw: () => {
      if (kind === "bars") drawBarMarks(live, themeNow());
    },
    afterDraw: () => drawLegendMarkers(live, themeNow()),
  };
  return { ...contentOf(live, themeNow()), plugins: [plugin] };
}

/** Returns the type, data and options of a chart for the current state of its controls. */
export function contentOf(live: Live, theme: ChartTheme): ChartConfiguration {
  const { kind } = live.spec;
  if (kind === "bars") {
    return { type: "bar", data: barData(live, theme), options: barOptions(live, theme) };
  }
  return kind === "heat"
    ? { type: "line", data: heatData(theme), options: heatOptions(live, theme) }
    : { type: "line", data: lineData(live, theme), options: lineOptions(live, theme) };
}

/** Shades the warm-up, up to its latest end among the visible series. */
function shadeWarmup(live: Live, theme: ChartTheme): void {
  const { spec, chart } = live;
  if (spec.kind !== "time" && spec.kind !== "heat") return;
  const shown = spec.kind === "heat" ? [shownMap(live)] : shownSeries(live);
  const end = Math.max(0, ...shown.map(({ warmupEnd }) => warmupEnd ?? 0));
  if (end === 0) return;
  const { left, right, top, bottom } = chart.chartArea;
  const to = Math.min(right, chart.scales.x!.getPixelForValue(end));
  chart.ctx.save();
  chart.ctx.fillStyle = theme.shade;
  chart.ctx.fillRect(left, top, to - left, bottom - top);
  chart.ctx.fillStyle = theme.muted;
  chart.ctx.font = "11px system-ui, sans-serif";
  chart.ctx.textBaseline = "top";
  if (to - left > 60) chart.ctx.fillText("warm-up", left + 6, top + 5);
  chart.ctx.restore();
}
