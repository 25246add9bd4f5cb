// Events in the page: lanes under the plot of a chart over time, one per store and kind. A mark is
// a band from begin to end, with the shape of its kind at the begin. Stalls and faults are also
// shaded through the plot, since they explain its dips.
//
// Steps:
//  1. `laneDataset` makes a dataset of each lane, whose points are the begins of events, and
//     `laneScales` puts a second y axis under the first (Chart.js stacks axes of one name).
//  2. `drawLanes` draws the bands before the points.
//  3. In a lane the pointer selects the mark under it; in the plot, the nearest points.

import type { ChartDataset, ChartEvent, InteractionItem, Point, PointStyle, Scale } from "chart.js";
import type { ChartTheme, Lane, LineChart } from "../chart-spec.ts";
import type { Axis, Live } from "./page.ts";

export function shownLanes(live: Live): Lane[] {
  const { lanes } = live.spec as LineChart;
  if (lanes === undefined) return [];
  const { list, views } = lanes;
  return (views[live.chosen.join(",")] ?? []).map((index) => list[index]!);
}

function laneColour(theme: ChartTheme, kind: string): string {
  return Object.hasOwn(theme.events, kind) ? theme.events[kind]! : theme.muted;
}

function laneShape(kind: string): PointStyle {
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

/** Text of a tooltip: bytes in binary units, time, and what was worked on. */
export function markLines(lane: Lane, index: number): string[] {
  const [start, end, count, busyMs, bytes] = lane.marks.slice(5 * index, 5 * index + 5) as [
    number,
    number,
    number,
    number,
    number,
  ];
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let step = 0;
  while (step < 4 && bytes >= 1000 * 1024 ** step) step++;
  const size = bytes / 1024 ** step;
  const lines = [count > 1 ? `${lane.label}, ${count} of them` : lane.label];
  if (lane.details[index] !== "") lines.push(lane.details[index]!);
  if (bytes >= 0) lines.push(`${Number(size.toPrecision(3))} ${units[step]} read and written`);
  lines.push(busyMs >= 0 ? `took ${Number(busyMs.toPrecision(3))} ms` : "was not over at the end");
  lines.push(`from ${start.toFixed(3)} s to ${end.toFixed(3)} s`);
  return lines;
}

/** The events that a dataset draws; undefined for a line. */
export function laneOf(dataset: object): Lane | undefined {
  return (dataset as { lane?: Lane }).lane;
}

export function laneDataset(
  theme: ChartTheme,
  lane: Lane,
  index: number,
): ChartDataset<"line", Point[]> & { lane: Lane } {
  const data: Point[] = [];
  for (let i = 0; i < lane.marks.length; i += 5) data.push({ x: lane.marks[i]!, y: index });
  const colour = laneColour(theme, lane.kind);
  return {
    label: lane.label,
    lane,
    data,
    yAxisID: "lanes",
    showLine: false,
    borderColor: colour,
    backgroundColor: colour,
    borderWidth: 0,
    pointStyle: laneShape(lane.kind),
    // The triangle of a fault points down, towards what it hits.
    pointRotation: lane.kind === "fault" ? 180 : 0,
    pointRadius: 5,
    pointHoverRadius: 6,
    // Stars and crosses consist of strokes only.
    pointBorderWidth: 2,
    clip: false,
  };
}

/** The mark under the pointer, or the nearest one that begins within 8 pixels. */
function markAt(chart: Live["chart"], x: number, y: number): InteractionItem[] {
  const scale = chart.scales.lanes!;
  const wanted = scale.getValueForPixel(y);
  const { datasets } = chart.data;
  const datasetIndex = datasets.findIndex((dataset) => {
    return laneOf(dataset) !== undefined && (dataset.data[0] as Point).y === wanted;
  });
  if (datasetIndex < 0) return [];
  const { marks } = laneOf(datasets[datasetIndex]!)!;
  let found = -1;
  let nearest = 8;
  for (let i = 0; i < marks.length / 5; i++) {
    const from = chart.scales.x!.getPixelForValue(marks[5 * i]!);
    const to = chart.scales.x!.getPixelForValue(marks[5 * i + 1]!);
    const distance = x < from ? from - x : Math.max(0, x - to);
    if (distance > nearest || (distance === nearest && found >= 0)) continue;
    nearest = distance;
    found = i;
  }
  if (found < 0) return [];
  const element = chart.getDatasetMeta(datasetIndex).data[found]!;
  return [{ element, datasetIndex, index: found }];
}

/** The nearest point of each line to the pointer, measured along x. */
function pointsAt(chart: Live["chart"], x: number): InteractionItem[] {
  let items: InteractionItem[] = [];
  let nearest = Number.POSITIVE_INFINITY;
  chart.data.datasets.forEach((dataset, datasetIndex) => {
    if (laneOf(dataset) !== undefined || !chart.isDatasetVisible(datasetIndex)) return;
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

/** Width of a letter in the labels of lanes. */
const LETTER_PX = 8.5;

/** The y axis of the plot, and one for the lanes under it if there are any. */
export function laneScales(live: Live, theme: ChartTheme, y: Axis): Record<string, Axis> {
  const lanes = shownLanes(live);
  if (lanes.length === 0) return { y };
  // Chart.js gives each of the two axes a quarter of the width at most, and cuts off the rest.
  function shortLabel(this: Scale, index: number | string) {
    const { label } = lanes[Number(index)]!;
    const charsMax = Math.min(26, Math.floor(this.chart.width / 4 / LETTER_PX));
    return label.length > charsMax ? `${label.slice(0, charsMax - 1)}…` : label;
  }
  return {
    y: { ...y, stack: "plot", stackWeight: 300 },
    lanes: {
      type: "category",
      labels: lanes.map(({ label }) => label),
      offset: true,
      position: "left",
      stack: "plot",
      stackWeight: 18 * lanes.length,
      // A negative weight puts the axis under the plot.
      weight: -1,
      grid: { color: theme.grid, tickColor: theme.grid },
      border: { color: theme.grid },
      ticks: { color: theme.text, font: { size: 11 }, autoSkip: false, callback: shortLabel },
    },
  };
}

/** The name of `lanesOrPoints` in Chart.js, whose types have only its own ways to find points. */
export const LANES = "lanes" as "nearest";

/** Finds what the tooltip of a chart with lanes describes. */
export function lanesOrPoints(chart: Live["chart"], { x, y }: ChartEvent): InteractionItem[] {
  const scale = chart.scales.lanes;
  const inLanes = scale !== undefined && y! >= scale.top && y! <= scale.bottom;
  return inLanes ? markAt(chart, x!, y!) : pointsAt(chart, x!);
}

export function drawLanes(live: Live, theme: ChartTheme): void {
  const { ctx, scales, chartArea } = live.chart;
  const lanes = shownLanes(live);
  if (lanes.length === 0 || scales.lanes === undefined) return;
  ctx.save();
  lanes.forEach((lane, index) => {
    const middle = scales.lanes!.getPixelForValue(index);
    ctx.fillStyle = laneColour(theme, lane.kind);
    for (let i = 0; i < lane.marks.length; i += 5) {
      const from = scales.x!.getPixelForValue(lane.marks[i]!);
      const to = Math.min(chartArea.right, scales.x!.getPixelForValue(lane.marks[i + 1]!));
      const width = Math.max(1.5, to - from);
      ctx.globalAlpha = 0.45;
      ctx.fillRect(from, middle - 4, width, 8);
      if (lane.kind !== "stall" && lane.kind !== "fault") continue;
      ctx.globalAlpha = lane.kind === "stall" ? 0.13 : 0.07;
      ctx.fillRect(from, scales.y!.top, width, scales.y!.bottom - scales.y!.top);
    }
  });
  ctx.restore();
}
