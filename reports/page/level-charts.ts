// The charts of a grid of engines and consistency levels. Each cell is a bar.

import { computeSpread } from "../analysis/groups.ts";
import { type Metric, OPS_PER_SEC } from "../analysis/metrics.ts";
import { findGroupProblem } from "../analysis/problems.ts";
import { MEDIAN_LATENCY } from "../analysis/quorum-latency.ts";
import { type LevelGrid, listGridGroups } from "../text/level-grid.ts";
import { showsOverload, showsThroughput } from "../text/simulated-values.ts";
import { labelWorkload } from "../text/workload-names.ts";
import type { Bar, BarChart } from "./chart-spec.ts";

/** @param index the position of the grid in the page */
export function createLevelCharts(grid: LevelGrid, index: number): BarChart[] {
  const rows = listGridGroups(grid).flatMap((group) => group.rows);
  const workload = labelWorkload(grid.benchmark);
  const latency: BarChart = {
    kind: "bars",
    id: `levels-${index + 1}-latency`,
    title: `Median latency, ${workload}`,
    y: "nanoseconds",
    axis: "reads and writes, weighted by their shares",
    bars: listBars(grid, MEDIAN_LATENCY),
  };
  // At a fixed rate, the bars would all have the same length.
  const hasRates = showsThroughput(rows) && rows.every(({ loop }) => loop.kind === "closed");
  const rate: BarChart = {
    kind: "bars",
    id: `levels-${index + 1}-throughput`,
    title: `Throughput, ${workload}`,
    y: "rate",
    axis: "operations per second",
    bars: hasRates ? listBars(grid, OPS_PER_SEC) : [],
  };
  return [latency, rate].filter(({ bars }) => bars.length > 0);
}

function listBars({ levels, lines }: LevelGrid, metric: Metric): Bar[] {
  return lines.flatMap(({ label, conditions, cells }) => {
    const { slot } = [...cells.values()][0]!.subject;
    return levels.flatMap((level): Bar[] => {
      const group = cells.get(level);
      const spread = group && computeSpread(group.rows.map(metric.read));
      if (spread === undefined || showsOverload(group!.rows)) return [];
      const problem = findGroupProblem(group!, metric);
      const bar = {
        label: [`${label} ${level}`, conditions].filter(Boolean).join(" · "),
        slot,
        value: spread.median,
        low: spread.min,
        high: spread.max,
        runs: spread.count,
      };
      return [{ ...bar, ...(problem && { problem }) }];
    });
  });
}
