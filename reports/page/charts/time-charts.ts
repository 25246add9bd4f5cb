// Charts of a comparison set over time: throughput and latency per interval, with the engines'
// events below them, and the engines' own statistics. The reader can select any run; the median run
// of each store is shown initially.

import { getEventBusyMs, mergeEvents } from "../../analysis/events.ts";
import {
  type ComparisonSet,
  findMedianRun,
  type Group,
  type Subject,
} from "../../analysis/groups.ts";
import {
  countSucceeded,
  formatIntervalName,
  getRowClock,
  isAllFailed,
  mergeEncoded,
} from "../../analysis/metrics/latencies.ts";
import { classifyOutage, measuresDetection } from "../../analysis/quorum/recovery.ts";
import { formatNames } from "../../format.ts";
import type { Interval, Latency, Loop, Row, RowEvent } from "../../model/result.ts";
import { showsThroughput } from "../../text/quorum/simulated-values.ts";
import type {
  ChartChoice,
  ChartSeries,
  HeatChart,
  HeatMap,
  Lane,
  Lanes,
  LineChart,
} from "../chart-spec.ts";
import { listStoreGroups, roundForChart } from "./charts.ts";

/**
 * Charts throughput over time, excluding the harness-only baseline. Returns undefined if no row has
 * intervals.
 */
export function createThroughputChart(set: ComparisonSet): LineChart | undefined {
  if (!set.groups.every(({ rows }) => showsThroughput(rows))) return undefined;
  const read = (interval: Interval) =>
    interval.durationMs > 0 ? (countSucceeded(interval) * 1000) / interval.durationMs : undefined;
  return createTimeChart(
    { ...set, groups: listStoreGroups(set) },
    {
      id: "throughput",
      title: "Throughput over time",
      y: "rate",
      metrics: [
        { name: "ops/s", dash: "solid", points: (row) => computeIntervalPoints(row, read) },
      ],
      hasOfferedLoad: true,
    },
  );
}

/**
 * Charts the percentage of successful operations over time. Returns undefined if all operations
 * succeeded and no faults were injected.
 */
export function createSuccessRateChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const hasErrorsOrFaults = rows.some((row) => row.errors > 0 || (row.faults?.length ?? 0) > 0);
  if (!hasErrorsOrFaults) return undefined;
  const read = (interval: Interval) =>
    interval.operations > 0 ? (100 * countSucceeded(interval)) / interval.operations : undefined;
  return createTimeChart(set, {
    id: "answered",
    title: "Success rate over time",
    y: "percent",
    metrics: [{ name: "succeeded", dash: "solid", points: (row) => computePoints(row, read) }],
  });
}

/** Charts latency over time. Returns undefined if no interval has latencies. */
export function createLatencyChart(set: ComparisonSet, floorNs: number): LineChart | undefined {
  const createLatencyMetric = (
    name: string,
    dash: ChartSeries["dash"],
    pick: (latency: Latency) => number,
  ) => {
    const read = ({ latencyNs }: Interval) =>
      latencyNs === undefined ? undefined : Math.max(floorNs, pick(latencyNs));
    return { name, dash, points: (row: Row) => computeIntervalPoints(row, read) };
  };
  return createTimeChart(set, {
    id: "latency",
    title: "Latency over time",
    y: "nanoseconds",
    metrics: [
      createLatencyMetric("p99", "solid", (latency) => latency.p99),
      createLatencyMetric("p50", "dotted", (latency) => latency.p50),
      createLatencyMetric("max", "dashed", (latency) => latency.max),
    ],
    hasOutages: true,
  });
}

/**
 * The points of a line as alternating x and y values, and the indices of the points whose interval
 * had errors.
 */
export interface Points {
  readonly points: number[];
  readonly errorsAt?: number[];
}

interface TimeMetric {
  readonly name: string;
  readonly dash: ChartSeries["dash"];
  /** Returns the points of a row; empty if the row does not have this metric. */
  readonly points: (row: Row) => Points;
}

export interface TimeChartPlan {
  readonly id: string;
  readonly title: string;
  readonly y: LineChart["y"];
  /** The metrics to plot, each as one line per store. */
  readonly metrics: readonly TimeMetric[];
  /** Whether to draw the offered rate of an open loop as well; the default is false. */
  readonly hasOfferedLoad?: boolean;
  /** Whether the events include the steps of each store's outages; the default is false. */
  readonly hasOutages?: boolean;
}

/** Latencies get a logarithmic axis. Returns undefined if no row has a point. */
export function createTimeChart(set: ComparisonSet, plan: TimeChartPlan): LineChart | undefined {
  const series: ChartSeries[] = [];
  // Indices of the series of each row, one per metric; -1 when there is nothing to draw.
  const drawn = new Map<Row, number[]>();
  for (const group of set.groups) {
    for (const row of group.rows) {
      const indices = plan.metrics.map((metric) => {
        const line = createTimeSeries(group, row, metric, plan.metrics.length > 1);
        return line === undefined ? -1 : series.push(line) - 1;
      });
      drawn.set(row, indices);
    }
  }
  if (series.length === 0) return undefined;
  const runs = [...new Set(set.groups.flatMap((g) => g.rows.map((row) => row.run)))];
  runs.sort((a, b) => a - b);
  const runChoice = runs.length > 1 ? createRunChoice(runs) : undefined;
  const metricChoice = plan.metrics.length > 1 ? createMetricChoice(plan, set) : undefined;
  const choices = [runChoice, metricChoice].filter((choice) => choice !== undefined);
  const offered = plan.hasOfferedLoad ? createOfferedLoadSeries(set, series) : undefined;
  const extra = offered === undefined ? [] : [series.push(offered) - 1];
  const views: Record<string, number[]> = {};
  const rowsOfView = new Map<string, Row[]>();
  for (let r = 0; r < (runChoice?.options.length ?? 1); r++) {
    const rows = set.groups.flatMap((group) => selectViewRows(group, runs, r));
    for (let f = 0; f < (metricChoice?.options.length ?? 1); f++) {
      const pick = (row: Row) => selectViewSeries(drawn.get(row)!, f);
      const key = [runChoice && r, metricChoice && f].filter((part) => part !== undefined);
      views[key.join(",")] = [...rows.flatMap(pick).filter((index) => index >= 0), ...extra];
      rowsOfView.set(key.join(","), rows);
    }
  }
  const { id, title, y } = plan;
  const lanes = createEventLanes(set, rowsOfView, plan.hasOutages);
  const chart = { id: `${set.id}-${id}`, title, y, choices, series, views };
  return { kind: "time", ...chart, yLog: y === "nanoseconds", ...(lanes && { lanes }) };
}

/** Creates the select box for the run to show. */
function createRunChoice(runs: readonly number[]): ChartChoice {
  const options = ["median run of each store", ...runs.map((run) => `run ${run}`)];
  return { name: "Run", options, initial: 0 };
}

/** The first option shows all metrics together, which is readable for at most two stores. */
function createMetricChoice(plan: TimeChartPlan, set: ComparisonSet): ChartChoice {
  const names = plan.metrics.map((metric) => metric.name);
  const initial = set.groups.length <= 2 ? 0 : 1;
  return { name: "Metric", options: [`all: ${names.join(", ")}`, ...names], initial };
}

function selectViewRows(group: Group, runs: readonly number[], option: number): Row[] {
  if (runs.length === 1 || option === 0) return [findMedianRun(group)];
  return group.rows.filter((row) => row.run === runs[option - 1]);
}

function selectViewSeries(indices: readonly number[], option: number): readonly number[] {
  return option === 0 ? indices : [indices[option - 1]!];
}

function createTimeSeries(
  group: Group,
  row: Row,
  metric: TimeMetric,
  named: boolean,
): ChartSeries | undefined {
  const { points, errorsAt = [] } = metric.points(row);
  if (points.length === 0) return undefined;
  const warmup = row.intervals.filter((interval) => interval.warmup);
  const warmupEnd = Math.max(0, ...warmup.map(getEndSeconds));
  return {
    label: named ? `${group.subject.name}, ${metric.name}` : group.subject.name,
    slot: group.subject.slot,
    dash: metric.dash,
    points,
    ...(warmupEnd > 0 ? { warmupEnd: roundForChart(warmupEnd) } : {}),
    ...(errorsAt.length > 0 ? { errorsAt } : {}),
  };
}

/** A row in which all operations failed has no points; `listFailedRuns` names it in the caption. */
export function computeIntervalPoints(
  row: Row,
  read: (interval: Interval) => number | undefined,
): Points {
  return isAllFailed(row) ? { points: [] } : computePoints(row, read);
}

/** Each point is placed at the end of its interval. */
function computePoints(row: Row, read: (interval: Interval) => number | undefined): Points {
  const points: number[] = [];
  const errorsAt: number[] = [];
  for (const interval of row.intervals) {
    const value = read(interval);
    if (value === undefined) continue;
    if (interval.errors > 0) errorsAt.push(points.length / 2);
    points.push(roundForChart(getEndSeconds(interval)), roundForChart(value));
  }
  return { points, errorsAt };
}

function getEndSeconds(interval: Interval): number {
  return (interval.startMs + interval.durationMs) / 1000;
}

type OpenLoop = Extract<Loop, { readonly kind: "open" }>;

/**
 * Returns the offered rate of an open loop over the time range of all series, or undefined for a
 * closed loop.
 */
function createOfferedLoadSeries(
  set: ComparisonSet,
  series: readonly ChartSeries[],
): ChartSeries | undefined {
  const loop = set.groups[0]!.rows[0]!.loop;
  if (loop.kind === "closed") return undefined;
  const end = Math.max(...series.map((line) => line.points[line.points.length - 2] ?? 0));
  return {
    label: loop.speed === undefined ? "offered" : "offered, mean",
    slot: -1,
    dash: "dashed",
    points: computeOfferedLoadPoints(loop, end),
  };
}

/** Returns alternating times in seconds and rates. A step is two points with the same time. */
function computeOfferedLoadPoints({ ratePerSec: from, change }: OpenLoop, end: number): number[] {
  if (change === undefined) return [0, from, end, from];
  const { toPerSec: to, overMs, steps = 0 } = change;
  const over = overMs / 1000;
  const rateAt = (fraction: number) => from + (to - from) * Math.min(1, fraction);
  if (steps === 0) {
    const last = [end, rateAt(end / over)];
    return end > over ? [0, from, over, to, ...last] : [0, from, ...last];
  }
  const points: number[] = [];
  for (let step = 0; step < steps && (over * step) / steps < end; step++) {
    const until = step === steps - 1 ? end : Math.min(end, (over * (step + 1)) / steps);
    const rate = rateAt(step / (steps - 1));
    points.push((over * step) / steps, rate, until, rate);
  }
  return points;
}

/**
 * Returns the names of the runs that are not plotted because all operations failed: `lsm`, `lsm run
 * 2`.
 */
export function listFailedRuns(set: ComparisonSet): string[] {
  return set.groups.flatMap(({ subject, rows }) => {
    const failed = rows.filter(isAllFailed);
    if (failed.length === rows.length) return [subject.name];
    return failed.map((row) => `${subject.name} run ${row.run}`);
  });
}

/** The lane kind of all faults, so that they have the same colour and shape. */
const FAULT = "fault";
/** Maximum number of markers in a lane, which is about 500 pixels long. */
const MARKS_MAX = 120;

/**
 * Builds the event lanes (horizontal strips below a chart) of a comparison set: one per store and
 * kind of event, with few enough markers to be distinguishable. The faults, which are the same for
 * all stores of a set, come first with one lane per kind. Returns undefined if there are no events
 * or faults.
 *
 * @param views the rows that each view shows.
 */
function createEventLanes(
  set: ComparisonSet,
  views: ReadonlyMap<string, readonly Row[]>,
  hasOutages = false,
): Lanes | undefined {
  const list = createFaultLanes(set.groups[0]!.rows[0]!);
  const faults = list.map((_, index) => index);
  const lanesByRow = new Map<Row, number[]>();
  for (const group of set.groups) {
    for (const row of group.rows) {
      const outages = hasOutages ? createOutageLanes(row, group.subject) : [];
      // The lane of the outages already shows when nodes were away.
      const events = createLanes(row, row.events ?? [], group.subject.name).filter(({ kind }) => {
        return outages.length === 0 || kind !== "node-away";
      });
      const lanes = [...outages, ...events].map((lane) => list.push(lane) - 1);
      lanesByRow.set(row, lanes);
    }
  }
  if (list.length === 0) return undefined;
  const shown: Record<string, number[]> = {};
  for (const [key, rows] of views) {
    shown[key] = [...faults, ...rows.flatMap((row) => lanesByRow.get(row) ?? [])];
  }
  return { list, views: shown };
}

function createFaultLanes(row: Row): Lane[] {
  const events = (row.faults ?? []).map(({ kind, atMs, forMs, of }) => {
    const end = forMs === undefined ? {} : { endMs: atMs + forMs };
    return { kind, startMs: atMs, ...end, detail: of.join(", ") };
  });
  return createLanes(row, events, "fault:").map((lane) => ({ ...lane, kind: FAULT }));
}

/** Returns one lane with a mark for each step of the row's outages, or none without outages. */
function createOutageLanes(row: Row, { name, slot }: Subject): Lane[] {
  const marks = (row.recovery?.outages ?? []).flatMap((outage) => {
    const { nodes, startMs, returnedMs, caughtUpMs, observedUntilMs } = outage;
    const behindUntilMs = classifyOutage(outage) === "behind" ? observedUntilMs : returnedMs;
    const detectedMs = measuresDetection(row) ? outage.detectedMs : undefined;
    const steps = [
      ["down", startMs, returnedMs ?? observedUntilMs, "away from"],
      ["detected", detectedMs, detectedMs, "detected as down at"],
      ["returned", returnedMs, caughtUpMs ?? behindUntilMs, "returned at"],
      ["current", caughtUpMs, caughtUpMs, "caught up by"],
    ] as const;
    return steps.flatMap(([step, atMs, endMs, text]) => {
      if (atMs === undefined) return [];
      const detail = `${formatNames(nodes)} ${text} ${(atMs / 1000).toFixed(2)} s`;
      const times = [atMs, endMs!].map((ms) => roundForChart(ms / 1000));
      return { step, atMs, detail, numbers: [...times, 1, -1, -1] };
    });
  });
  if (marks.length === 0) return [];
  marks.sort((a, b) => a.atMs - b.atMs);
  const lane = { label: name, kind: "outage", marks: marks.flatMap(({ numbers }) => numbers) };
  const outages = { slot, steps: marks.map(({ step }) => step) };
  return [{ ...lane, details: marks.map(({ detail }) => detail), outages }];
}

function createLanes(row: Row, events: readonly RowEvent[], labelPrefix: string): Lane[] {
  const kinds = [...new Set(events.map(({ kind }) => kind))].sort();
  const rowEndMs = Math.max(
    0,
    ...row.intervals.map(({ startMs, durationMs }) => startMs + durationMs),
  );
  return kinds.map((kind) => {
    const ofKind = events.filter((event) => event.kind === kind);
    const marks = mergeEvents(ofKind, MARKS_MAX);
    return {
      label: `${labelPrefix} ${kind}`,
      kind,
      marks: marks.flatMap((event) => encodeMarker(event, rowEndMs)),
      details: marks.map(({ detail }) => detail ?? ""),
    };
  });
}

/** Encodes a marker as five numbers (see `Lane`), clipped to the duration of the row. */
function encodeMarker(event: RowEvent, rowEndMs: number): number[] {
  const start = Math.max(0, event.startMs);
  const end = Math.max(start, Math.min(event.endMs ?? rowEndMs, rowEndMs));
  return [
    roundForChart(start / 1000),
    roundForChart(end / 1000),
    event.count ?? 1,
    roundForChart(getEventBusyMs(event) ?? -1),
    event.bytes ?? -1,
  ];
}

const COLUMNS_MAX = 60;
const BANDS_PER_DECADE = 8;
const LEVELS = 9;

/** Number of operations by latency band, for one column. */
type Bands = ReadonlyMap<number, number>;

interface Columns {
  readonly name: string;
  readonly edges: readonly number[];
  readonly columns: readonly Bands[];
  readonly warmupEnd: number;
}

/**
 * Charts latency over time as a heat map of operation counts. It reveals a bimodal distribution, or
 * a stall that affected few operations, which a percentile line hides.
 *
 *  1. The map of a store is built from the interval histograms of its median run. Adjacent
 *     intervals are merged until at most COLUMNS_MAX columns remain.
 *  2. Latencies are grouped into bands of equal width on a log axis.
 *  3. Each cell is one digit: 0 if it is empty, otherwise 1 to 9 by the logarithm of its count.
 *
 * Returns undefined if no store has histograms for at least two intervals.
 */
export function createHeatChart(set: ComparisonSet, floorNs: number): HeatChart | undefined {
  const found = listStoreGroups(set).flatMap((group) => buildColumns(group, floorNs));
  if (found.length === 0) return undefined;
  const bands = found.flatMap(({ columns }) => columns.flatMap((column) => [...column.keys()]));
  const firstBand = bands.reduce((a, b) => Math.min(a, b));
  const lastBand = bands.reduce((a, b) => Math.max(a, b));
  const options = found.map(({ name }) => name);
  return {
    kind: "heat",
    id: `${set.id}-heat`,
    title: "Latency heat map",
    choices: options.length > 1 ? [{ name: "Store", options, initial: 0 }] : [],
    maps: found.map((each) => encodeHeatMap(each, firstBand, lastBand)),
    bandsPerDecade: BANDS_PER_DECADE,
    firstBand,
    lastBand,
  };
}

function buildColumns(group: Group, floorNs: number): Columns[] {
  const row = findMedianRun(group);
  const intervals = row.intervals.filter((each) => getHistograms(row, each) !== undefined);
  if (intervals.length < 2 || isAllFailed(row)) return [];
  const step = Math.ceil(intervals.length / COLUMNS_MAX);
  const edges = [intervals[0]!.startMs / 1000];
  const columns: Bands[] = [];
  for (let i = 0; i < intervals.length; i += step) {
    const merged = intervals.slice(i, i + step);
    edges.push(getEndSeconds(merged.at(-1)!));
    columns.push(countByBand(row, merged, floorNs));
  }
  const warmup = intervals.filter((each) => each.warmup).map(getEndSeconds);
  return [{ name: group.subject.name, edges, columns, warmupEnd: Math.max(0, ...warmup) }];
}

function getHistograms(row: Row, interval: Interval): Interval["serviceHistograms"] {
  return getRowClock(row) === "response" ? interval.responseHistograms : interval.serviceHistograms;
}

function countByBand(row: Row, intervals: readonly Interval[], floorNs: number): Bands {
  const encoded = intervals.flatMap((interval) => {
    // The deletes that stand for a trace's expiries are not operations, and would fill its pauses.
    const { EXPIRE: _, ...ofOperations } = getHistograms(row, interval)!;
    const histograms = Object.entries(ofOperations);
    return histograms.map(([name, base64]) => [formatIntervalName(row, name), base64] as const);
  });
  const bands = new Map<number, number>();
  for (const { lowestValue, count } of mergeEncoded(encoded)?.recordedCells() ?? []) {
    const value = Math.max(floorNs, lowestValue);
    const band = Math.floor(BANDS_PER_DECADE * Math.log10(value) + 1e-9);
    bands.set(band, (bands.get(band) ?? 0) + count);
  }
  return bands;
}

function encodeHeatMap(
  { edges, columns, warmupEnd }: Columns,
  first: number,
  last: number,
): HeatMap {
  const maxCount = Math.max(...columns.flatMap((column) => [...column.values()]));
  const digit = (count: number) => Math.ceil((LEVELS * Math.log1p(count)) / Math.log1p(maxCount));
  const texts = columns.map((column) => {
    const digits = Array.from({ length: last - first + 1 }, (_, i) => {
      return digit(column.get(first + i) ?? 0);
    });
    return digits.join("").replace(/0+$/, "");
  });
  return { edges, columns: texts, warmupEnd };
}
