// Draws events as lanes under a time-series chart, with one lane per store and kind of event. Each
// event is a mark: a band from its start to its end, with a symbol for its kind at the start.
// Stalls and faults are also shaded across the plot, since they explain its dips.
//
// Steps:
//  1. `buildLaneDataset` turns each lane into a dataset whose points are the event starts, and
//     `buildLaneScales` adds a second y axis under the first (Chart.js stacks axes with the same
//     `stack`).
//  2. `drawLanes` draws the bands before the points.
//  3. In a lane, the pointer selects the mark under it; in the plot, it selects the nearest points.

import type { ChartDataset, ChartEvent, InteractionItem, Point, PointStyle, Scale } from "chart.js";
import type { ChartTheme, Lane, LineChart, OutageStep } from "../chart-spec.ts";
import { formatTick, measureTextPx } from "./axes.ts";
import { shortenText } from "./label-lines.ts";
import type { Axis, LiveChart } from "./page.ts";
import { getSlotColour } from "./shapes.ts";

export function getShownLanes(live: LiveChart): Lane[] {
  const { lanes } = live.spec as LineChart;
  if (lanes === undefined) return [];
  const { list, views } = lanes;
  return (views[live.chosen.join(",")] ?? []).map((index) => list[index]!);
}

function getLaneColour(theme: ChartTheme, { kind, outages }: Lane): string {
  if (outages !== undefined) return getSlotColour(theme, outages.slot);
  return Object.hasOwn(theme.events, kind) ? theme.events[kind]! : theme.muted;
}

function getLaneShape(kind: string): PointStyle {
  const shapes: Record<string, PointStyle> = {
    flush: "triangle",
    compaction: "rect",
    merge: "circle",
    snapshot: "rectRot",
    stall: "star",
    "node-away": "rectRounded",
    fault: "triangle",
  };
  return Object.hasOwn(shapes, kind) ? shapes[kind]! : "cross";
}

/** Returns the tooltip lines of a mark: its details, its size in binary units, and its timing. */
export function formatMarkTooltip(lane: Lane, index: number): string[] {
  if (lane.outages !== undefined) return [lane.label, lane.details[index]!];
  const [start, end, count, busyMs, bytes] = lane.marks.slice(5 * index, 5 * index + 5) as [
    number,
    number,
    number,
    number,
    number,
  ];
  const lines = [count > 1 ? `${lane.label}, ${count} events` : lane.label];
  if (lane.details[index] !== "") lines.push(lane.details[index]!);
  if (bytes >= 0) lines.push(`${formatTick(bytes, "bytes")} read and written`);
  lines.push(busyMs >= 0 ? `took ${Number(busyMs.toPrecision(3))} ms` : "still running at the end");
  lines.push(`from ${start.toFixed(3)} s to ${end.toFixed(3)} s`);
  return lines;
}

/** Returns the lane that a dataset draws, or undefined if the dataset is an ordinary line. */
export function getDatasetLane(dataset: object): Lane | undefined {
  return (dataset as { lane?: Lane }).lane;
}

export function buildLaneDataset(
  theme: ChartTheme,
  lane: Lane,
  index: number,
): ChartDataset<"line", Point[]> & { lane: Lane } {
  const data: Point[] = [];
  for (let i = 0; i < lane.marks.length; i += 5) data.push({ x: lane.marks[i]!, y: index });
  const colour = getLaneColour(theme, lane);
  return {
    label: lane.label,
    lane,
    data,
    yAxisID: "lanes",
    showLine: false,
    borderColor: colour,
    backgroundColor: colour,
    borderWidth: 0,
    pointStyle: getLaneShape(lane.kind),
    // Point a fault's triangle downwards, to distinguish it from a flush.
    pointRotation: lane.kind === "fault" ? 180 : 0,
    pointRadius: 5,
    pointHoverRadius: 6,
    // Stars and crosses consist of strokes only.
    pointBorderWidth: 2,
    clip: false,
    ...(lane.outages && buildOutageSymbols(lane.outages.steps, colour)),
  };
}

/** The ring is hollow, because it covers the triangle if the nodes catch up quickly. */
function buildOutageSymbols(steps: readonly OutageStep[], colour: string) {
  const shapes = { detected: "rectRot", returned: "triangle", current: "circle" } as const;
  return {
    pointStyle: steps.map((step) => step !== "down" && shapes[step]),
    pointRotation: steps.map((step) => (step === "returned" ? 90 : 0)),
    pointBackgroundColor: steps.map((step) => (step === "current" ? "transparent" : colour)),
    pointBorderWidth: 1.5,
  };
}

/** Returns the mark under the pointer, or else the nearest mark within 8 pixels. */
function findMarkAt(chart: LiveChart["chart"], x: number, y: number): InteractionItem[] {
  const scale = chart.scales.lanes!;
  const laneIndex = scale.getValueForPixel(y);
  const { datasets } = chart.data;
  const datasetIndex = datasets.findIndex((dataset) => {
    return getDatasetLane(dataset) !== undefined && (dataset.data[0] as Point).y === laneIndex;
  });
  if (datasetIndex < 0) return [];
  const { marks, outages } = getDatasetLane(datasets[datasetIndex]!)!;
  let found = -1;
  let nearest = 8;
  for (let i = 0; i < marks.length / 5; i++) {
    const from = chart.scales.x!.getPixelForValue(marks[5 * i]!);
    const to = chart.scales.x!.getPixelForValue(marks[5 * i + 1]!);
    // The other steps of an outage lie on its line, which must not hide them.
    const distanceMin = outages?.steps[i] === "down" ? 7 : 0;
    const distance = Math.max(distanceMin, from - x, x - to);
    if (distance > nearest || (distance === nearest && found >= 0)) continue;
    nearest = distance;
    found = i;
  }
  if (found < 0) return [];
  const element = chart.getDatasetMeta(datasetIndex).data[found]!;
  return [{ element, datasetIndex, index: found }];
}

/** Returns the points that are horizontally nearest to the pointer, across all visible lines. */
function findPointsAt(chart: LiveChart["chart"], x: number): InteractionItem[] {
  let items: InteractionItem[] = [];
  let nearest = Number.POSITIVE_INFINITY;
  chart.data.datasets.forEach((dataset, datasetIndex) => {
    if (getDatasetLane(dataset) !== undefined || !chart.isDatasetVisible(datasetIndex)) return;
    chart.getDatasetMeta(datasetIndex).data.forEach((element, index) => {
      const distance = Math.abs(element.x - x);
      if (distance > nearest) return;
      if (distance < nearest) items = [];
      nearest = distance;
      items.push({ element, datasetIndex, index });
    });
  });
  return items;
}

/** Makes the left margin independent of the labels, so that the plots of a stack are aligned. */
function setStackMargin(scale: Scale): void {
  scale.width = getStackMarginPx(scale);
}

function getStackMarginPx({ chart }: Scale): number {
  return Math.min(190, chart.width / 4);
}

/** Returns the y axis of the plot, plus an axis for the lanes under it if there are any. */
export function buildLaneScales(live: LiveChart, theme: ChartTheme, y: Axis): Record<string, Axis> {
  const lanes = getShownLanes(live);
  const { id, stack } = live.spec as LineChart;
  const margin = stack && { afterFit: setStackMargin };
  if (lanes.length === 0) return { y: { ...y, ...margin } };
  // The style sheet gives the lower charts of a stack less height.
  const [group, plotPx] = stack === undefined || stack.ids[0] === id ? ["plot", 300] : ["low", 170];
  // Chart.js gives each of the two axes at most a quarter of the width, and clips longer labels.
  function truncateLabel(this: Scale, index: number | string) {
    const { label } = lanes[Number(index)]!;
    // The name of a store may differ from others at either end.
    const fits = (text: string) => measureTextPx(this.ctx, text) <= getStackMarginPx(this) - 6;
    return shortenText(label, fits);
  }
  return {
    y: { ...y, ...margin, stack: group, stackWeight: plotPx },
    lanes: {
      ...margin,
      type: "category",
      labels: lanes.map(({ label }) => label),
      offset: true,
      position: "left",
      stack: group,
      stackWeight: 18 * lanes.length,
      // A negative weight puts the axis under the plot.
      weight: -1,
      grid: { color: theme.grid, tickColor: theme.grid },
      border: { color: theme.grid },
      ticks: { color: theme.text, font: { size: 11 }, autoSkip: false, callback: truncateLabel },
    },
  };
}

/**
 * The name under which `findTooltipItems` is registered as an interaction mode. The cast is needed
 * because Chart.js's types allow only its built-in modes.
 */
export const LANES_INTERACTION_MODE = "lanes" as "nearest";

/** Finds the items to show in the tooltip of a chart with lanes. */
export function findTooltipItems(
  chart: LiveChart["chart"],
  { x, y }: ChartEvent,
): InteractionItem[] {
  const scale = chart.scales.lanes;
  const inLanes = scale !== undefined && y! >= scale.top && y! <= scale.bottom;
  return inLanes ? findMarkAt(chart, x!, y!) : findPointsAt(chart, x!);
}

export function drawLanes(live: LiveChart, theme: ChartTheme): void {
  const { ctx, scales, chartArea } = live.chart;
  const lanes = getShownLanes(live);
  if (lanes.length === 0 || scales.lanes === undefined) return;
  ctx.save();
  lanes.forEach((lane, index) => {
    const middle = scales.lanes!.getPixelForValue(index);
    ctx.fillStyle = getLaneColour(theme, lane);
    for (let i = 0; i < lane.marks.length; i += 5) {
      const from = scales.x!.getPixelForValue(lane.marks[i]!);
      const to = Math.min(chartArea.right, scales.x!.getPixelForValue(lane.marks[i + 1]!));
      const width = Math.max(1.5, to - from);
      ctx.globalAlpha = 0.45;
      const step = lane.outages?.steps[i / 5];
      const height = step === "down" ? 3 : 8;
      ctx.fillRect(from, middle - height / 2, width, height);
      if (step === "detected") {
        ctx.globalAlpha = 0.8;
        for (let y = scales.y!.top; y < middle; y += 8) ctx.fillRect(from - 0.5, y, 1, 4);
      }
      if (lane.kind !== "stall" && lane.kind !== "fault") continue;
      ctx.globalAlpha = lane.kind === "stall" ? 0.13 : 0.07;
      ctx.fillRect(from, scales.y!.top, width, scales.y!.bottom - scales.y!.top);
    }
  });
  ctx.restore();
}
