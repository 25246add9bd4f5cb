// The charts of a grid of engines and consistency levels. Each cell is a bar.

import { assignSlots } from "../../analysis/colour-slots.ts";
import { computeSpread, type Group } from "../../analysis/groups.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import { computeWeightedLatencyNs, MEDIAN_LATENCY } from "../../analysis/quorum/latency.ts";
import type { CheckedSetting } from "../../model/quorum-advice.ts";
import { labelWorkload } from "../../text/names/workload-names.ts";
import { type LevelGrid, listGridGroups } from "../../text/quorum/level-grid.ts";
import { showsOverload, showsThroughput } from "../../text/quorum/simulated-values.ts";
import type { Bar, BarChart } from "../chart-spec.ts";

type FindChecked = (group: Group) => CheckedSetting | undefined;

/**
 * A setting that was checked against requirements shows the values that decided, as in the table.
 *
 * @param index the position of the grid in the page
 */
export function createLevelCharts(grid: LevelGrid, index: number, find: FindChecked): BarChart[] {
  const rows = listGridGroups(grid).flatMap((group) => group.rows);
  const workload = labelWorkload(grid.benchmark);
  const latency: BarChart = {
    kind: "bars",
    id: `levels-${index + 1}-latency`,
    title: `Median latency, ${workload}`,
    y: "nanoseconds",
    axis: "reads and writes, weighted by their shares",
    bars: listBars(grid, MEDIAN_LATENCY, find),
  };
  // At a fixed rate, the bars would all have the same length.
  const hasRates = showsThroughput(rows) && rows.every(({ loop }) => loop.kind === "closed");
  const rate: BarChart = {
    kind: "bars",
    id: `levels-${index + 1}-throughput`,
    title: `Throughput, ${workload}`,
    y: "rate",
    axis: "operations per second",
    bars: hasRates ? listBars(grid, OPS_PER_SEC, find) : [],
  };
  return [latency, rate].filter(({ bars }) => bars.length > 0);
}

/** Each cell is a subject with a colour of its own, so a line takes that of its engine. */
function listBars({ levels, lines }: LevelGrid, metric: Metric, find: FindChecked): Bar[] {
  const slots = assignSlots(lines.map(({ label }) => label));
  return lines.flatMap(({ label, conditions, cells }, i) => {
    return levels.flatMap((level): Bar[] => {
      const group = cells.get(level);
      const spread = group && computeSpread(group.rows.map(metric.read));
      if (group === undefined || spread === undefined) return [];
      const checked = find(group);
      const { client } = checked ?? {};
      if (client?.isOverloaded ?? showsOverload(group.rows)) return [];
      const decided =
        metric === OPS_PER_SEC ? client?.opsPerSec : checked && computeWeightedLatencyNs(checked);
      const value = decided ?? spread.median;
      const [low, high] = client
        ? [value, value]
        : [Math.min(value, spread.min), Math.max(value, spread.max)];
      const parts = [`${label} ${level}`, conditions, client && `with ${client.name}`];
      const bar = {
        label: parts.filter(Boolean).join(" · "),
        slot: slots[i]!,
        value,
        low,
        high,
        runs: spread.count,
      };
      const problem = findGroupProblem(group, metric);
      return [{ ...bar, ...(problem && { problem }) }];
    });
  });
}
