// The time line of a comparison set with faults: its rate, p99 and stale reads. The faults are
// marks in the plots, because lanes would leave these small charts no space.

import type { ComparisonSet } from "../../analysis/groups.ts";
import { listLateFaults } from "../../analysis/quorum/recovery.ts";
import type { Interval, Row, RowFault } from "../../model/result.ts";
import type { FaultMark, LineChart } from "../chart-spec.ts";
import { roundForChart } from "./charts.ts";
import {
  computeIntervalPoints,
  createSuccessRateChart,
  createThroughputChart,
  createTimeChart,
  type TimeChartPlan,
} from "./time-charts.ts";

/** Half of the shortest regular interval. */
const SLIVER_MS = 50;

/** A result whose intervals do not count stale reads gets no chart of them. */
export function createTimelineCharts(set: ComparisonSet, floorNs: number): LineChart[] {
  const create = (
    plan: Pick<TimeChartPlan, "id" | "title" | "y">,
    yTitle: string,
    read: (interval: Interval) => number | undefined,
  ) => {
    const points = (row: Row) => ({ points: computeIntervalPoints(row, read).points });
    const metrics = [{ name: yTitle, dash: "solid", points }] as const;
    const chart = createTimeChart(set, { ...plan, metrics });
    return chart && { ...chart, yTitle };
  };
  const groups = set.groups.map((group) => ({ ...group, rows: group.rows.map(omitLastSliver) }));
  // A simulation without a cost profile has no throughput.
  const rate = createThroughputChart({ ...set, groups }) ?? createSuccessRateChart(set);
  const p99 = create(
    { id: "p99", title: "p99 over time", y: "nanoseconds" },
    "p99 latency",
    ({ latencyNs }) => latencyNs && Math.max(floorNs, latencyNs.p99),
  );
  const stale = create(
    { id: "stale", title: "Stale reads over time", y: "percent" },
    "stale reads, % of checked reads",
    ({ checkedReads, staleReads = 0 }) => checkedReads && (100 * staleReads) / checkedReads,
  );
  const faultMarks = listFaultMarks(set);
  const first = rate && { ...rate, id: `${set.id}-rate`, title: `${nameRate(rate)} over time` };
  return [first, p99, stale]
    .filter((chart) => chart !== undefined)
    .map(({ lanes: _, ...chart }) => ({ ...chart, faultMarks }));
}

/** The files of `charts` are named by title, and the set's own charts have the longer names. */
function nameRate({ y }: LineChart): string {
  return y === "rate" ? "Rate" : "Successes";
}

/** The last interval may have a few operations in a millisecond, which would look like a burst. */
function omitLastSliver(row: Row): Row {
  const isSliver = row.intervals.length > 1 && row.intervals.at(-1)!.durationMs < SLIVER_MS;
  return isSliver ? { ...row, intervals: row.intervals.slice(0, -1) } : row;
}

interface Moment {
  readonly text: string;
  readonly atMs: number;
  readonly slot: number;
}

/** A killed node returns only once it has started, so the observed time replaces the planned. */
function listFaultMarks({ groups }: ComparisonSet): FaultMark[] {
  const [row] = groups[0]!.rows as [Row];
  const faults = (row.faults ?? []).filter((fault) => !listLateFaults(row).includes(fault));
  const outages = groups.flatMap(({ rows, subject: { slot } }) => {
    return rows.flatMap(({ recovery }) => recovery?.outages ?? []).map((it) => ({ ...it, slot }));
  });
  const isObserved = ({ kind, of }: RowFault) => {
    return outages.some((outage) => {
      return outage.kind.split("+").includes(kind) && outage.nodes.some((it) => of.includes(it));
    });
  };
  const starts = faults.map(({ kind, of, atMs }) => {
    return { text: `fault: ${kind} ${of.join(", ")}`, atMs, slot: -1 };
  });
  const returns = outages.flatMap(({ nodes, returnedMs: atMs, slot }) => {
    return atMs === undefined ? [] : { text: `${nodes.join(", ")} returned`, atMs, slot };
  });
  const ends = faults.flatMap((fault) => {
    if (fault.forMs === undefined || isObserved(fault)) return [];
    return { text: GENERAL_TEXTS.returned, atMs: fault.atMs + fault.forMs, slot: -1 };
  });
  const marks = [createMark("fault", starts), createMark("returned", [...returns, ...ends])];
  return marks.filter(({ times }) => times.length > 0);
}

/** For moments whose own texts differ, or are too long for a key. */
const GENERAL_TEXTS = { fault: "fault", returned: "end of the fault" };
const TEXT_LENGTH_MAX = 30;

function createMark(step: FaultMark["step"], moments: readonly Moment[]): FaultMark {
  const [text = "", other] = new Set(moments.map((moment) => moment.text));
  const isSpecific = other === undefined && text.length <= TEXT_LENGTH_MAX;
  return {
    step,
    text: isSpecific ? text : GENERAL_TEXTS[step],
    times: moments.map(({ atMs, slot }) => ({ seconds: roundForChart(atMs / 1000), slot })),
  };
}
