// Text that extrapolates the results of the `choose` command (a `Choice`) to data sizes other than
// the measured one. `scale.asked` holds the sizes that the user requested.

import { ABSENT, formatBytes, formatDuration } from "../../format.ts";
import type { Choice, Scale } from "../../model/choice.ts";
import { formatEngineLabel } from "./sentences.ts";

/** Returns the note for a result that was measured with less data than requested. */
export function describeScaleDown({ asked, measured }: Scale): string {
  const formatSizes = ({ dataBytes, memoryBytes }: Scale["asked"]) => {
    return `${formatBytes(dataBytes)} of data and ${formatBytes(memoryBytes)} of memory`;
  };
  return (
    `Scaled down: measured with ${formatSizes(measured)}, the same ` +
    `ratio as the requested ${formatSizes(asked)}.`
  );
}

export const GIB = 2 ** 30;

export const GROWTH_METRICS = [
  { name: "peakMemoryBytes", title: "Memory", format: formatBytes },
  { name: "diskBytes", title: "Size on disk", format: formatBytes },
  { name: "reopenMs", title: "Time to open", format: formatDuration },
] as const;

interface GrowthTable {
  /** The rows of the table, starting with the header. */
  readonly cells: readonly (readonly string[])[];
  readonly note: string;
}

function getUsedCacheBytes({ cacheBytes, dataBytes }: Scale["asked"]): number {
  return Math.min(cacheBytes, dataBytes);
}

const NOT_MEASURABLE = "not measurable";

type Format = (value: number) => string;

function formatRange(range: readonly number[], format: Format): string {
  return [...new Set(range.map((end) => format(end)))].join(" to ");
}

/** @param range the confidence interval, if the result has one */
function formatSlope(
  slope: number,
  range: readonly [number, number] | undefined,
  format: Format,
): string {
  if (range === undefined) return slope > 0 ? `about +${format(slope)}` : NOT_MEASURABLE;
  const [low, high] = range;
  if (low > 0) return formatRange(range, (end) => `+${format(end)}`);
  return high > 0 ? `${NOT_MEASURABLE} (up to +${format(high)})` : NOT_MEASURABLE;
}

/**
 * Tabulates the growth per additional GiB of data or, for a scaled-down result, the values
 * projected to the requested size.
 */
export function buildGrowthTable({ growth, scale, rows }: Choice): GrowthTable | undefined {
  if (growth === undefined) return undefined;
  const { fromDataBytes, toDataBytes } = growth;
  const extraBytes = scale === undefined ? GIB : scale.asked.dataBytes - toDataBytes;
  const lines = growth.rows.map(({ engine, perGiB, rangePerGiB }) => {
    const row = scale && rows.find((each) => each.engine === engine);
    const cells = GROWTH_METRICS.map(({ name, format }) => {
      const slope = perGiB[name];
      if (slope === undefined) return ABSENT;
      const range = rangePerGiB?.[name];
      if (scale === undefined) return formatSlope(slope, range, format);
      const extraCacheBytes = getUsedCacheBytes(scale.asked) - getUsedCacheBytes(scale.measured);
      const memoryBytes = (row?.engineMemoryBytes ?? row?.peakMemoryBytes ?? 0) + extraCacheBytes;
      const measured = name === "peakMemoryBytes" ? memoryBytes : (row?.[name] ?? 0);
      const project = (each: number) => format(measured + (Math.max(0, each) * extraBytes) / GIB);
      if ((range?.[1] ?? slope) <= 0) return NOT_MEASURABLE;
      return range === undefined ? `about ${project(slope)}` : formatRange(range, project);
    });
    return [formatEngineLabel(engine, rows), ...cells];
  });
  const title = scale ? `Projected to ${formatBytes(scale.asked.dataBytes)}` : "Per additional GiB";
  const sizesText = `${formatBytes(fromDataBytes)} and ${formatBytes(toDataBytes)}`;
  const cache =
    scale === undefined ? "" : " Memory includes the larger cache of the requested size.";
  const hasRanges = growth.rows.some(({ rangePerGiB }) => rangePerGiB !== undefined);
  const ranges = hasRanges
    ? " Ranges are 95 % confidence intervals, based on the variation between trials."
    : "";
  return {
    cells: [[title, ...GROWTH_METRICS.map((each) => each.title)], ...lines],
    note:
      `Rough estimate: linear extrapolation from ${sizesText} of data, with the same cache ` +
      `size.${cache}${ranges}`,
  };
}
