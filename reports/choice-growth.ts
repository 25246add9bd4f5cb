// What a choice says of other amounts of data than the one that was measured.

import type { Choice, ChoiceRow, Growth, Scale } from "./choice.ts";
import { ABSENT, formatBytes, formatDuration } from "./format.ts";

/** Marks an answer that was measured with less data than was asked for. */
export function scaleText({ asked, measured }: Scale): string {
  const sizes = ({ dataBytes, memoryBytes }: Scale["asked"]) => {
    return `${formatBytes(dataBytes)} of data and ${formatBytes(memoryBytes)} of memory`;
  };
  return `Scaled down: measured with ${sizes(measured)}, in the ratio of ${sizes(asked)}.`;
}

const GIB = 2 ** 30;

const FIGURES = [
  { name: "peakMemoryBytes", title: "Memory", format: formatBytes },
  { name: "diskBytes", title: "Size on disk", format: formatBytes },
  { name: "reopenMs", title: "Time to open", format: formatDuration },
] as const;

export interface SizedRows {
  readonly dataBytes: number;
  readonly rows: readonly ChoiceRow[];
}

/** The slopes between two sizes; undefined if no engine has figures at both. */
export function growthOf(smaller: SizedRows, whole: SizedRows): Growth | undefined {
  const gibs = (whole.dataBytes - smaller.dataBytes) / GIB;
  const rows = whole.rows.flatMap((to) => {
    const from = smaller.rows.find(({ engine }) => engine === to.engine);
    const slopes = FIGURES.flatMap(({ name }) => {
      const [less, more] = [from?.[name], to[name]];
      // Nothing shrinks with more data: that is noise.
      return less === undefined || more === undefined
        ? []
        : [[name, Math.max(0, more - less) / gibs]];
    });
    return slopes.length === 0 ? [] : [{ engine: to.engine, perGiB: Object.fromEntries(slopes) }];
  });
  if (rows.length === 0 || gibs <= 0) return undefined;
  return { fromDataBytes: smaller.dataBytes, toDataBytes: whole.dataBytes, rows };
}

interface GrowthTable {
  /** The titles first. */
  readonly cells: readonly (readonly string[])[];
  readonly note: string;
}

function usedCache({ cacheBytes, dataBytes }: Scale["asked"]): number {
  return Math.min(cacheBytes, dataBytes);
}

/** What each GiB more adds; of a scaled answer, the figures at the size that was asked for. */
export function growthTable({ growth, scale, rows }: Choice): GrowthTable | undefined {
  if (growth === undefined) return undefined;
  const { fromDataBytes, toDataBytes } = growth;
  const moreBytes = scale === undefined ? GIB : scale.asked.dataBytes - toDataBytes;
  const lines = growth.rows.map(({ engine, perGiB }) => {
    const row = scale && rows.find((each) => each.engine === engine);
    const cells = FIGURES.map(({ name, format }) => {
      const slope = perGiB[name];
      if (slope === undefined) return ABSENT;
      if (scale === undefined) return slope === 0 ? "no more" : `+${format(slope)}`;
      const moreCache = usedCache(scale.asked) - usedCache(scale.measured);
      const measured = (row?.[name] ?? 0) + (name === "peakMemoryBytes" ? moreCache : 0);
      return format(measured + (slope * moreBytes) / GIB);
    });
    return [engine, ...cells];
  });
  const title = scale ? `Projected to ${formatBytes(scale.asked.dataBytes)}` : "Each GiB more";
  const sizes = `${formatBytes(fromDataBytes)} and ${formatBytes(toDataBytes)}`;
  const cache = scale === undefined ? "" : " The larger cache is added to the memory.";
  return {
    cells: [[title, ...FIGURES.map((each) => each.title)], ...lines],
    note: `Rough: a straight line through ${sizes} of data, with the same cache.${cache}`,
  };
}
