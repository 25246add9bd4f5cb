// Estimates how much each GiB of data adds to a metric, from measurements at two data sizes. Memory
// and time can vary between trials by more than a small store adds, so each slope has a range.

import { estimateInterval } from "../../../reports/analysis/statistics/compare.ts";
import type { ChoiceRow, Growth } from "../../../reports/model/choice.ts";
import { GIB, GROWTH_METRICS } from "../../../reports/text/choice/growth.ts";

/** The metrics of the engines at one data size. */
export interface SizedRows {
  readonly dataBytes: number;
  readonly rows: readonly ChoiceRow[];
  /** One row per trial of each engine. */
  readonly trialRows: readonly ChoiceRow[];
}

/** Returns the slopes between two sizes; undefined if no engine has two trials at both. */
export function estimateGrowth(smaller: SizedRows, full: SizedRows): Growth | undefined {
  const gibs = (full.dataBytes - smaller.dataBytes) / GIB;
  const rows = full.rows.flatMap(({ engine }) => {
    const slopes = GROWTH_METRICS.flatMap(({ name }) => {
      const [from, to] = [smaller, full].map((size) => estimateMetric(size, engine, name));
      if (from === undefined || to === undefined) return [];
      const slope = (to.value - from.value) / gibs;
      const middle = (to.middle - from.middle) / gibs;
      const margin = Math.hypot(from.margin, to.margin) / gibs;
      // Widen the range to include the slope, because the values are medians, and the interval is
      // that of the mean.
      const range = [Math.min(middle - margin, slope), Math.max(middle + margin, slope)];
      // These metrics cannot shrink with more data, so a negative slope is noise.
      return [{ name, slope: Math.max(0, slope), range }];
    });
    if (slopes.length === 0) return [];
    const perGiB = Object.fromEntries(slopes.map(({ name, slope }) => [name, slope]));
    const rangePerGiB = Object.fromEntries(slopes.map(({ name, range }) => [name, range]));
    return [{ engine, perGiB, rangePerGiB }];
  });
  if (rows.length === 0 || gibs <= 0) return undefined;
  return { fromDataBytes: smaller.dataBytes, toDataBytes: full.dataBytes, rows };
}

/** Returns the aggregate value, and the midpoint and half-width of its 95 % interval. */
function estimateMetric(
  { rows, trialRows }: SizedRows,
  engine: string,
  name: (typeof GROWTH_METRICS)[number]["name"],
) {
  const value = rows.find((row) => row.engine === engine)?.[name];
  const values = trialRows.flatMap((row) => (row.engine === engine ? (row[name] ?? []) : []));
  if (value === undefined || values.length < 2) return undefined;
  const [low, high] = estimateInterval(new Map(values.entries()));
  return { value, middle: (low + high) / 2, margin: (high - low) / 2 };
}
