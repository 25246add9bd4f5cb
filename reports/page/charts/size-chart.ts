// Charts the sizes that are sampled from the engines and the operating system about once a second.
// samples.csv has all other statistics.

import type { ComparisonSet } from "../../analysis/groups.ts";
import type { Row } from "../../model/result.ts";
import type { ChartSeries, LineChart } from "../chart-spec.ts";
import { listStoreGroups, roundForChart } from "./charts.ts";
import { createTimeChart, type Points } from "./time-charts.ts";

const SIZE_STATS: readonly (readonly [field: string, name: string, dash: ChartSeries["dash"]])[] = [
  ["diskBytes", "on disk", "solid"],
  ["memoryBytes", "in memory", "dashed"],
  ["compactionDebtBytes", "compaction debt", "dotted"],
  ["deadBytes", "dead data", "dash-dotted"],
];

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
      metrics: metrics.filter(({ points }) => rows.some((row) => points(row).points.length > 0)),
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
  return { points };
}
