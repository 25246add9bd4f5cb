// Limits the size of the page, so that an experiment with a hundred runs still opens at once and
// fits in a mail. Tables always list every run. Only charts over time are thinned out, and the
// files beside the page keep all their data.
//
//  1. DETAILS are tried from the fullest; the first whose estimated size is within the budget wins.
//  2. Of repeats the median run stays. Neighbouring intervals are merged: operations and errors are
//     summed, and the highest latencies stay, so no peak is lost.

import { mergeEvents } from "../analysis/events.ts";
import { type ComparisonSet, medianRun } from "../analysis/groups.ts";
import type { Interval, Latency, Row } from "../model/result.ts";

export interface Detail {
  /** Whether every run of a store can be selected; if not, only its median run is included. */
  readonly everyRun: boolean;
  /** Largest number of points of a line over time. */
  readonly pointsMax: number;
  /** Largest number of marks per run and kind of event. */
  readonly marksMax: number;
  /** Largest number of listed events per store. */
  readonly listedMax: number;
  /** Charts of each set: all, those of latency, or only the comparison of two entries. */
  readonly charts: "all" | "latency" | "none";
}

const DETAILS: readonly Detail[] = [
  { everyRun: true, pointsMax: 2000, marksMax: 120, listedMax: 200, charts: "all" },
  { everyRun: false, pointsMax: 240, marksMax: 60, listedMax: 50, charts: "all" },
  { everyRun: false, pointsMax: 60, marksMax: 20, listedMax: 0, charts: "all" },
  { everyRun: false, pointsMax: 30, marksMax: 8, listedMax: 0, charts: "latency" },
  { everyRun: false, pointsMax: 30, marksMax: 8, listedMax: 0, charts: "none" },
];

/** Budget for everything that grows with the results; Chart.js and the rest take 300 kB. */
const BUDGET_BYTES = 550_000;

/** The fullest detail within the budget; if none is, the last. */
export function detailFor(sets: readonly ComparisonSet[]): Detail {
  return DETAILS.find((detail) => estimate(sets, detail) <= BUDGET_BYTES) ?? DETAILS.at(-1)!;
}

/** Estimated bytes of the charts over time and of the event lists. */
function estimate(sets: readonly ComparisonSet[], detail: Detail): number {
  let bytes = 0;
  for (const { groups } of sets) {
    for (const group of groups) {
      const rows = detail.everyRun ? group.rows : [medianRun(group)];
      for (const row of rows) bytes += rowBytes(row, detail);
      const events = group.rows[0]!.events?.length ?? 0;
      bytes += 150 * Math.min(events, detail.listedMax) + 5000;
    }
    bytes += { all: 10_000, latency: 7000, none: 2000 }[detail.charts];
  }
  return bytes;
}

function rowBytes(row: Row, { pointsMax, marksMax, charts }: Detail): number {
  if (charts === "none") return 0;
  const points = Math.min(row.intervals.length, pointsMax);
  const samples = Math.min(row.samples?.length ?? 0, pointsMax);
  const marks = Math.min(row.events?.length ?? 0, 2 * marksMax);
  // A row has 3 lines of latency, 1 of throughput, 3 of samples, and its marks in two charts.
  return charts === "all"
    ? 15 * (4 * points + 3 * samples) + 120 * marks
    : 45 * points + 60 * marks;
}

/** Tells the reader what the page omits; absent when it is complete. */
export function detailNote(detail: Detail): string | undefined {
  if (detail === DETAILS[0]) return undefined;
  if (detail.charts === "none") {
    return (
      "To keep this page small, the sections below have tables alone: the comparison of any two " +
      "shows their latencies, and the CSV files beside this page have every interval."
    );
  }
  const charts = detail.charts === "all" ? "" : " Only the charts of latency are there.";
  return (
    "To keep this page small, its charts over time show the median run of each store, with " +
    `at most ${detail.pointsMax} points: of merged intervals the highest latency.${charts} ` +
    "The tables count every run, and the CSV files beside this page have every interval."
  );
}

/** The set as its charts over time show it. */
export function thinSet(set: ComparisonSet, detail: Detail): ComparisonSet {
  const groups = set.groups.map((group) => {
    const rows = detail.everyRun ? group.rows : [medianRun(group)];
    return { ...group, rows: rows.map((row) => thinRow(row, detail)) };
  });
  return { ...set, groups };
}

function thinRow(row: Row, { pointsMax, marksMax }: Detail): Row {
  const { intervals, samples, events } = row;
  const kinds = [...new Set(events?.map(({ kind }) => kind))];
  const marks = kinds.flatMap((kind) =>
    mergeEvents(
      events!.filter((event) => event.kind === kind),
      marksMax,
    ),
  );
  return {
    ...row,
    intervals: inChunks(intervals, pointsMax).map(mergeIntervals),
    ...(samples && { samples: inChunks(samples, pointsMax).map((chunk) => chunk.at(-1)!) }),
    ...(events && { events: marks }),
  };
}

/** Splits into at most `countMax` chunks of equal length; the last may be shorter. */
function inChunks<T>(list: readonly T[], countMax: number): T[][] {
  const length = Math.max(1, Math.ceil(list.length / countMax));
  return Array.from({ length: Math.ceil(list.length / length) }, (_, index) =>
    list.slice(index * length, (index + 1) * length),
  );
}

function mergeIntervals(intervals: readonly Interval[]): Interval {
  const [first] = intervals;
  if (intervals.length === 1) return first!;
  const sum = (read: (interval: Interval) => number) =>
    intervals.reduce((total, interval) => total + read(interval), 0);
  const latencies = intervals.flatMap(({ latencyNs }) => (latencyNs ? [latencyNs] : []));
  const highest = latencies.reduce<Latency | undefined>(
    (a, b) => (a ? highestOf(a, b) : b),
    undefined,
  );
  return {
    startMs: first!.startMs,
    durationMs: sum(({ durationMs }) => durationMs),
    // An interval in which the warm-up ended counts as measured, as part of it was.
    warmup: intervals.every(({ warmup }) => warmup),
    operations: sum(({ operations }) => operations),
    errors: sum(({ errors }) => errors),
    ...(highest && { latencyNs: highest }),
  };
}

function highestOf(a: Latency, b: Latency): Latency {
  const names = Object.keys(a) as (keyof Latency)[];
  return Object.fromEntries(names.map((name) => [name, Math.max(a[name], b[name])])) as Latency;
}
