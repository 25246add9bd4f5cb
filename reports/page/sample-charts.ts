// Charts of what engines and the system reported about once a second: size, debt, amplification,
// processor and device. A counter is drawn by its growth between two samples.

import type { ComparisonSet } from "../analysis/groups.ts";
import type { Row } from "../model/result.ts";
import type { ChartSeries, LineChart } from "./chart-spec.ts";
import { significant, storesOf } from "./charts.ts";
import { type Points, type TimeChartPlan, timeChart } from "./time-charts.ts";

const SAMPLED: readonly (readonly [field: string, name: string, dash: ChartSeries["dash"]])[] = [
  ["diskBytes", "on disk", "solid"],
  ["memoryBytes", "in memory", "dashed"],
  ["compactionDebtBytes", "debt", "dotted"],
  ["deadBytes", "dead", "dash-dotted"],
];

/** What is written to files for each byte that users write, by purpose, in each interval. */
export function writtenChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const names = rows.flatMap(({ samples = [] }) => Object.keys(samples.at(-1)?.stats ?? {}));
  const purposes = [...new Set(names)].filter((name) => name.startsWith(WRITTEN));
  const dashes = ["dashed", "dotted", "dash-dotted"] as const;
  return intervalChart(set, {
    id: "written",
    title: "Write amplification over time",
    y: "times",
    figures: [
      ["bytesWritten", "total", "solid"],
      ...purposes.map((name, i) => {
        return [name, name.slice(WRITTEN.length), dashes[i % dashes.length]!] as const;
      }),
    ],
    per: "userBytesWritten",
  });
}

const WRITTEN = "bytesWritten.";

/** Bytes read for each byte that users read, and size on disk over that of the data. */
export function readChart(set: ComparisonSet): LineChart | undefined {
  const spaceOf = (row: Row): Points => {
    const { dataBytes } = row;
    if (dataBytes === undefined) return { points: [], errorsAt: [] };
    const { points } = samplePoints(row, "diskBytes");
    const scaled = points.map((value, i) => (i % 2 === 0 ? value : significant(value / dataBytes)));
    return { points: scaled, errorsAt: [] };
  };
  const readOf = (row: Row) => growthPoints(row, "bytesRead", "userBytesRead", 1);
  return timeChartOf(set, {
    id: "read",
    title: "Read and space amplification over time",
    y: "times",
    figures: [
      { name: "read", dash: "solid", points: readOf },
      { name: "space", dash: "dashed", points: spaceOf },
    ],
  });
}

/** Names of all figures that engines share, or that are not theirs. */
const SHARED: ReadonlySet<string> = new Set([
  ...["keys", "userBytesWritten", "userBytesRead", "bytesWritten", "bytesRead", "memoryBytes"],
  ...["cacheHits", "cacheMisses", "stalls", "stallNs"],
  ...["filterChecks", "filterNegatives", "filterFalsePositives"],
  ...["compactionDebtBytes", "liveBytes", "deadBytes", "files", "diskBytes", "syncs", "writes"],
  ...["cpuNs", "deviceBytesRead", "deviceBytesWritten"],
]);

/** What only some engine reports, as one of the user's own. */
export function ownChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const names = rows.flatMap(({ samples = [] }) => Object.keys(samples.at(-1)?.stats ?? {}));
  const own = [...new Set(names)].filter((name) => !SHARED.has(name) && !name.startsWith(WRITTEN));
  return timeChartOf(set, {
    id: "own",
    title: "Figures of single engines over time",
    y: "count",
    figures: own.map((name) => ({ name, dash: "solid", points: (row) => samplePoints(row, name) })),
  });
}

/** Processors that were busy. */
export function processorChart(set: ComparisonSet): LineChart | undefined {
  return intervalChart(set, {
    id: "processor",
    title: "Busy processors over time",
    y: "times",
    figures: [["cpuNs", "busy", "solid"]],
    size: 1e9,
  });
}

export function deviceChart(set: ComparisonSet): LineChart | undefined {
  return intervalChart(set, {
    id: "device",
    title: "Bytes per second of the device over time",
    y: "bytes",
    figures: [
      ["deviceBytesWritten", "written", "solid"],
      ["deviceBytesRead", "read", "dashed"],
    ],
  });
}

interface IntervalPlan extends Pick<TimeChartPlan, "id" | "title" | "y"> {
  /** Counters, their names, and their dashes. */
  readonly figures: readonly (readonly [string, string, ChartSeries["dash"]])[];
  /** The counter by whose growth that of the others is divided; the default is the time. */
  readonly per?: string;
  /** Divisor of the counters. Default: 1. */
  readonly size?: number;
}

/** How fast counters grow between two samples; absent when no engine has them. */
function intervalChart(set: ComparisonSet, plan: IntervalPlan): LineChart | undefined {
  const { figures: counters, per, size = 1, ...chart } = plan;
  const figures = counters.map(([field, name, dash]) => {
    return { name, dash, points: (row: Row) => growthPoints(row, field, per, size) };
  });
  return timeChartOf(set, { ...chart, figures });
}

/** Of stores, with events, and without figures that none of them has. */
function timeChartOf(
  set: ComparisonSet,
  { figures, ...chart }: Pick<TimeChartPlan, "id" | "title" | "y" | "figures">,
): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const known = figures.filter(({ points }) => rows.some((row) => points(row).points.length > 0));
  const stores = { ...set, groups: storesOf(set) };
  return timeChart(stores, { ...chart, yLog: false, figures: known, offered: false, events: true });
}

function growthPoints(row: Row, field: string, per: string | undefined, size: number): Points {
  const points: number[] = [];
  const samples = row.samples ?? [];
  samples.slice(1).forEach(({ atMs, stats }, i) => {
    const before = samples[i]!;
    const grownBy = (name: string) => (stats[name] ?? Number.NaN) - (before.stats[name] ?? 0);
    const divisor = per === undefined ? (atMs - before.atMs) / 1000 : grownBy(per);
    const value = grownBy(field) / size / divisor;
    // Counters may begin after the warm-up, or anew with another process.
    if (!(before.stats[field] !== undefined && divisor > 0 && value >= 0)) return;
    points.push(significant(atMs / 1000), significant(value));
  });
  return { points, errorsAt: [] };
}

/** Bytes over time as the engines report them; absent when none reports any. */
export function sampledChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const figures = SAMPLED.map(([field, name, dash]) => {
    return { name, dash, points: (row: Row) => samplePoints(row, field) };
  });
  return timeChart(
    { ...set, groups: storesOf(set) },
    {
      id: "sampled",
      title: "Disk, memory and debt over time",
      y: "bytes",
      yLog: false,
      figures: figures.filter(({ points }) => rows.some((row) => points(row).points.length > 0)),
      offered: false,
      events: true,
    },
  );
}

function samplePoints(row: Row, field: string): Points {
  const points: number[] = [];
  for (const { atMs, stats } of row.samples ?? []) {
    const value = stats[field];
    if (value !== undefined) points.push(significant(atMs / 1000), significant(value));
  }
  return { points, errorsAt: [] };
}
