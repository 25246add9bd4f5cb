// Limits the size of the page, so that the report of an experiment with a hundred runs still opens
// quickly and fits in an email. Tables always cover every run. Only the charts over time are
// downsampled, and the CSV files next to the page keep all data.
//
//  1. The levels in DETAILS are tried from the most detailed down. The first level whose estimated
//     size is within the budget is used.
//  2. Of repeated runs, only the median run is kept. Adjacent intervals are merged: operations and
//     errors are summed and the highest latencies are kept, so that no peak is lost.

import { mergeEvents } from "../../analysis/events.ts";
import { type ComparisonSet, findMedianRun } from "../../analysis/groups.ts";
import type { Interval, Latency, Row } from "../../model/result.ts";
import type { Recovery } from "../../model/row/recovery.ts";
import { sum } from "../../sum.ts";

export interface Detail {
  /** Whether every run of a store can be selected; if not, only its median run is included. */
  readonly everyRun: boolean;
  /** Maximum number of points in a line over time. */
  readonly pointsMax: number;
  /** Maximum number of event markers per run and kind of event. */
  readonly marksMax: number;
  /**
   * Which charts each comparison set gets: all, the latency charts, or none. The interactive
   * comparison of two entries is always included.
   */
  readonly charts: "all" | "latency" | "none";
}

const DETAILS: readonly Detail[] = [
  { everyRun: true, pointsMax: 2000, marksMax: 120, charts: "all" },
  { everyRun: false, pointsMax: 240, marksMax: 60, charts: "all" },
  { everyRun: false, pointsMax: 60, marksMax: 20, charts: "all" },
  { everyRun: false, pointsMax: 30, marksMax: 8, charts: "latency" },
  { everyRun: false, pointsMax: 30, marksMax: 8, charts: "none" },
];

/** Budget for everything that grows with the results; Chart.js and the rest take 300 kB. */
const BUDGET_BYTES = 550_000;

/** Returns the most detailed level within the budget, or the least detailed if no level fits. */
export function chooseDetailLevel(sets: readonly ComparisonSet[]): Detail {
  return DETAILS.find((detail) => estimateBytes(sets, detail) <= BUDGET_BYTES) ?? DETAILS.at(-1)!;
}

/** Estimates the size in bytes of the charts over time. */
function estimateBytes(sets: readonly ComparisonSet[], detail: Detail): number {
  let bytes = 0;
  for (const { groups } of sets) {
    for (const group of groups) {
      const rows = detail.everyRun ? group.rows : [findMedianRun(group)];
      for (const row of rows) bytes += estimateRowBytes(row, detail);
      bytes += 5000;
    }
    bytes += { all: 10_000, latency: 7000, none: 2000 }[detail.charts];
  }
  return bytes;
}

function estimateRowBytes(row: Row, { pointsMax, marksMax, charts }: Detail): number {
  if (charts === "none") return 0;
  const points = Math.min(row.intervals.length, pointsMax);
  const samples = Math.min(row.samples?.length ?? 0, pointsMax);
  const marks = Math.min(row.events?.length ?? 0, 2 * marksMax);
  // The recovery has 3 lines, which are drawn together with the latency chart.
  const recovery = 40 * Math.min(row.recovery?.samples.length ?? 0, pointsMax);
  const timeline = row.faults?.length ? 45 * points : 0;
  // A row has 3 latency lines, 1 throughput line, 3 sample lines, and event markers in two charts.
  return charts === "all"
    ? 15 * (4 * points + 3 * samples) + 120 * marks + recovery + timeline
    : 45 * points + 60 * marks + recovery;
}

/** Describes what the page omits. Returns undefined if the page is complete. */
export function describeOmittedDetail(detail: Detail): string | undefined {
  if (detail === DETAILS[0]) return undefined;
  if (detail.charts === "none") {
    return (
      "To keep this page small, the sections below contain only tables. " +
      "Compare any two entries to see their latencies. The CSV files next " +
      "to this page contain every interval."
    );
  }
  const charts = detail.charts === "all" ? "" : " Only the latency charts are included.";
  return (
    "To keep this page small, the charts over time show the median run of each store, with " +
    `at most ${detail.pointsMax} points. Merged intervals show their highest ` +
    `latency.${charts} The tables cover every run, and the CSV files next to this page ` +
    "contain every interval."
  );
}

/** Returns a copy of the set, downsampled for the charts over time. */
export function thinSet(set: ComparisonSet, detail: Detail): ComparisonSet {
  const groups = set.groups.map((group) => {
    const rows = detail.everyRun ? group.rows : [findMedianRun(group)];
    return { ...group, rows: rows.map((row) => thinRow(row, detail)) };
  });
  return { ...set, groups };
}

function thinRow(row: Row, { pointsMax, marksMax }: Detail): Row {
  const { intervals, samples, events, recovery } = row;
  const kinds = [...new Set(events?.map(({ kind }) => kind))];
  const marks = kinds.flatMap((kind) =>
    mergeEvents(
      events!.filter((event) => event.kind === kind),
      marksMax,
    ),
  );
  return {
    ...row,
    intervals: splitIntoChunks(intervals, pointsMax).map(mergeIntervals),
    ...(samples && { samples: splitIntoChunks(samples, pointsMax).map((chunk) => chunk.at(-1)!) }),
    ...(events && { events: marks }),
    ...(recovery && { recovery: thinRecovery(recovery, pointsMax) }),
  };
}

/**
 * Keeps the first sample, the peak of the hints and the last sample of each period. The periods are
 * equal in time, because a long constant stretch has only two samples.
 */
function thinRecovery(recovery: Recovery, pointsMax: number): Recovery {
  const { samples } = recovery;
  if (samples.length <= pointsMax) return recovery;
  const periodMs = (samples.at(-1)!.atMs + 1) / Math.floor(pointsMax / 3);
  const periods = Map.groupBy(samples, ({ atMs }) => Math.floor(atMs / periodMs));
  const kept = [...periods.values()].flatMap((period) => {
    const peak = period.reduce((a, b) => (b.pendingHints > a.pendingHints ? b : a));
    return [...new Set([period[0]!, peak, period.at(-1)!])];
  });
  return { ...recovery, samples: kept };
}

/** Splits into at most `countMax` chunks of equal length; the last may be shorter. */
function splitIntoChunks<T>(list: readonly T[], countMax: number): T[][] {
  const length = Math.max(1, Math.ceil(list.length / countMax));
  return Array.from({ length: Math.ceil(list.length / length) }, (_, index) =>
    list.slice(index * length, (index + 1) * length),
  );
}

function mergeIntervals(intervals: readonly Interval[]): Interval {
  const [first] = intervals;
  if (intervals.length === 1) return first!;
  const latencies = intervals.flatMap(({ latencyNs }) => (latencyNs ? [latencyNs] : []));
  const highest = latencies.reduce<Latency | undefined>(
    (a, b) => (a ? maxLatencies(a, b) : b),
    undefined,
  );
  const checkedReads = sum(intervals, (each) => each.checkedReads ?? 0);
  const staleReads = sum(intervals, (each) => each.staleReads ?? 0);
  return {
    startMs: first!.startMs,
    durationMs: sum(intervals, ({ durationMs }) => durationMs),
    // The merged interval counts as measured if any part of it was measured.
    warmup: intervals.every(({ warmup }) => warmup),
    operations: sum(intervals, ({ operations }) => operations),
    errors: sum(intervals, ({ errors }) => errors),
    ...(checkedReads > 0 && { checkedReads, staleReads }),
    ...(highest && { latencyNs: highest }),
  };
}

function maxLatencies(a: Latency, b: Latency): Latency {
  const names = Object.keys(a) as (keyof Latency)[];
  return Object.fromEntries(names.map((name) => [name, Math.max(a[name], b[name])])) as Latency;
}
