// Charts of the statistics sampled from the engines and the operating system about once a second:
// size, compaction debt, amplification, CPU usage and device I/O. A counter is plotted as its
// increase between consecutive samples.

import type { ComparisonSet } from "../../analysis/groups.ts";
import type { Row } from "../../model/result.ts";
import type { ChartSeries, LineChart } from "../chart-spec.ts";
import { listStoreGroups, roundForChart } from "./charts.ts";
import { createTimeChart, type Points, type TimeChartPlan } from "./time-charts.ts";

const SIZE_STATS: readonly (readonly [field: string, name: string, dash: ChartSeries["dash"]])[] = [
  ["diskBytes", "on disk", "solid"],
  ["memoryBytes", "in memory", "dashed"],
  ["compactionDebtBytes", "compaction debt", "dotted"],
  ["deadBytes", "dead data", "dash-dotted"],
];

/** Charts the bytes written to files per user byte written in each interval, by purpose. */
export function createWriteAmplificationChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const names = rows.flatMap(({ samples = [] }) => Object.keys(samples.at(-1)?.stats ?? {}));
  const purposes = [...new Set(names)].filter((name) => name.startsWith(BYTES_WRITTEN_PREFIX));
  const dashes = ["dashed", "dotted", "dash-dotted"] as const;
  return createCounterChart(set, {
    id: "written",
    title: "Write amplification over time",
    y: "times",
    counters: [
      ["bytesWritten", "total", "solid"],
      ...purposes.map((name, i) => {
        return [name, name.slice(BYTES_WRITTEN_PREFIX.length), dashes[i % dashes.length]!] as const;
      }),
    ],
    per: "userBytesWritten",
  });
}

const BYTES_WRITTEN_PREFIX = "bytesWritten.";

/** Charts the bytes read from files per user byte read, and the size on disk per byte of data. */
export function createReadAmplificationChart(set: ComparisonSet): LineChart | undefined {
  const computeSpacePoints = (row: Row): Points => {
    const { dataBytes } = row;
    if (dataBytes === undefined) return { points: [], errorsAt: [] };
    const { points } = getSamplePoints(row, "diskBytes");
    const scaled = points.map((value, i) =>
      i % 2 === 0 ? value : roundForChart(value / dataBytes),
    );
    return { points: scaled, errorsAt: [] };
  };
  const computeReadPoints = (row: Row) =>
    computeIncreasePoints(row, "bytesRead", "userBytesRead", 1);
  return createStoreTimeChart(set, {
    id: "read",
    title: "Read and space amplification over time",
    y: "times",
    metrics: [
      { name: "read", dash: "solid", points: computeReadPoints },
      { name: "space", dash: "dashed", points: computeSpacePoints },
    ],
  });
}

/** Statistics that are common to all engines or come from the operating system. */
const COMMON_STATS: ReadonlySet<string> = new Set([
  ...["keys", "userBytesWritten", "userBytesRead", "bytesWritten", "bytesRead", "memoryBytes"],
  ...["cacheHits", "cacheMisses", "stalls", "stallNs"],
  ...["filterChecks", "filterNegatives", "filterFalsePositives"],
  ...["compactionDebtBytes", "liveBytes", "deadBytes", "files", "diskBytes", "syncs", "writes"],
  ...["cpuNs", "deviceBytesRead", "deviceBytesWritten", "anonymousBytes", "reservedDiskBytes"],
  "gomaxprocs",
]);

/** Charts the statistics that are specific to an engine, such as a user-supplied one. */
export function createEngineStatsChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const names = rows.flatMap(({ samples = [] }) => Object.keys(samples.at(-1)?.stats ?? {}));
  const specific = [...new Set(names)].filter(
    (name) => !COMMON_STATS.has(name) && !name.startsWith(BYTES_WRITTEN_PREFIX),
  );
  return createStoreTimeChart(set, {
    id: "own",
    title: "Engine-specific statistics over time",
    y: "count",
    metrics: specific.map((name) => ({
      name,
      dash: "solid",
      points: (row) => getSamplePoints(row, name),
    })),
  });
}

/** Charts CPU usage as the number of busy cores. */
export function createCpuChart(set: ComparisonSet): LineChart | undefined {
  return createCounterChart(set, {
    id: "processor",
    title: "Busy CPU cores over time",
    y: "times",
    counters: [["cpuNs", "busy", "solid"]],
    unitDivisor: 1e9,
  });
}

export function createDeviceIoChart(set: ComparisonSet): LineChart | undefined {
  return createCounterChart(set, {
    id: "device",
    title: "Device I/O over time, bytes per second",
    y: "bytes",
    counters: [
      ["deviceBytesWritten", "written", "solid"],
      ["deviceBytesRead", "read", "dashed"],
    ],
  });
}

interface CounterChartPlan extends Pick<TimeChartPlan, "id" | "title" | "y"> {
  /** The counters to plot, each as statistic name, label and dash style. */
  readonly counters: readonly (readonly [string, string, ChartSeries["dash"]])[];
  /** The counter whose increase is the denominator. Defaults to the elapsed seconds. */
  readonly per?: string;
  /** Constant divisor that converts the counters to the chart's unit. Default: 1. */
  readonly unitDivisor?: number;
}

/** Charts the increase of counters between samples. Returns undefined if no engine has them. */
function createCounterChart(set: ComparisonSet, plan: CounterChartPlan): LineChart | undefined {
  const { counters, per, unitDivisor = 1, ...chart } = plan;
  const metrics = counters.map(([field, name, dash]) => {
    return {
      name,
      dash,
      points: (row: Row) => computeIncreasePoints(row, field, per, unitDivisor),
    };
  });
  return createStoreTimeChart(set, { ...chart, metrics });
}

/**
 * Charts all stores except the null engine, with their events, omitting metrics that no store
 * reports.
 */
function createStoreTimeChart(
  set: ComparisonSet,
  { metrics, ...chart }: Pick<TimeChartPlan, "id" | "title" | "y" | "metrics">,
): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const reported = metrics.filter(({ points }) =>
    rows.some((row) => points(row).points.length > 0),
  );
  const stores = { ...set, groups: listStoreGroups(set) };
  return createTimeChart(stores, {
    ...chart,
    yLog: false,
    metrics: reported,
    offered: false,
    events: true,
  });
}

function computeIncreasePoints(
  row: Row,
  field: string,
  per: string | undefined,
  unitDivisor: number,
): Points {
  const points: number[] = [];
  const samples = row.samples ?? [];
  samples.slice(1).forEach(({ atMs, stats }, i) => {
    const before = samples[i]!;
    const getIncrease = (name: string) => (stats[name] ?? Number.NaN) - (before.stats[name] ?? 0);
    const divisor = per === undefined ? (atMs - before.atMs) / 1000 : getIncrease(per);
    const value = getIncrease(field) / unitDivisor / divisor;
    // A counter may first appear after the warm-up, or reset when a new process starts.
    if (!(before.stats[field] !== undefined && divisor > 0 && value >= 0)) return;
    points.push(roundForChart(atMs / 1000), roundForChart(value));
  });
  return { points, errorsAt: [] };
}

/** Charts the sizes in bytes. Returns undefined if no store has any. */
export function createSizeChart(set: ComparisonSet): LineChart | undefined {
  const rows = set.groups.flatMap((group) => group.rows);
  const metrics = SIZE_STATS.map(([field, name, dash]) => {
    const isMemory = field === "memoryBytes";
    const points = (row: Row) => (isMemory ? getMemoryPoints(row) : getSamplePoints(row, field));
    return { name, dash, points };
  });
  return createTimeChart(
    { ...set, groups: listStoreGroups(set) },
    {
      id: "sampled",
      title: "Disk usage, memory and compaction debt over time",
      y: "bytes",
      yLog: false,
      metrics: metrics.filter(({ points }) => rows.some((row) => points(row).points.length > 0)),
      offered: false,
      events: true,
    },
  );
}

/** Prefers the measured memory to that which an engine reports, as few engines do. */
function getMemoryPoints(row: Row): Points {
  const { peakAnonymousBytes = 0, engineMemoryBytes = peakAnonymousBytes } = row.costs ?? {};
  const measured = getSamplePoints(row, "anonymousBytes", peakAnonymousBytes - engineMemoryBytes);
  return measured.points.length > 0 ? measured : getSamplePoints(row, "memoryBytes");
}

function getSamplePoints(row: Row, field: string, offset = 0): Points {
  const points: number[] = [];
  for (const { atMs, stats } of row.samples ?? []) {
    const value = stats[field];
    if (value === undefined) continue;
    const shown = offset === 0 ? value : Math.max(0, value - offset);
    points.push(roundForChart(atMs / 1000), roundForChart(shown));
  }
  return { points, errorsAt: [] };
}
