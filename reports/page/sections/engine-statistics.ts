// Renders the statistics that each engine reports about itself, as one collapsed table.

import type { ComparisonSet, Group } from "../../analysis/groups.ts";
import { CACHE_HITS } from "../../analysis/metrics/engine-metrics.ts";
import { computeFalsePositiveRate, toFiniteNumber } from "../../analysis/metrics/engine-ratios.ts";
import { findMetric, METRICS } from "../../analysis/metrics/metrics.ts";
import { readShownValue, type ShownMetric } from "../../analysis/metrics/summary.ts";
import {
  ABSENT,
  formatBytes,
  formatCount,
  formatCountWithNoun,
  formatDigits,
  formatDuration,
  formatNanoseconds,
  formatSharePercent,
} from "../../format.ts";
import type { Row } from "../../model/result.ts";
import { html, type Markup, renderPanel, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderTable } from "../html/table.ts";

interface EngineStatistic extends ShownMetric {
  readonly name: string;
  readonly format: (value: number) => string;
}

const ENGINE_STATISTICS: readonly EngineStatistic[] = [
  { ...findMetric("writeAmplification")!, name: "Write ampl.", format: formatDigits },
  { ...findMetric("readAmplification")!, name: "Read ampl.", format: formatDigits },
  { ...findMetric("spaceAmplification")!, name: "Space ampl.", format: formatDigits },
  { name: "Files", read: createFieldReader("files"), format: formatCount },
  { name: "On disk", read: createFieldReader("diskBytes"), format: formatBytes },
  { name: "Dead bytes", read: createFieldReader("deadBytes"), format: formatBytes },
  { name: "Compaction debt", read: createFieldReader("compactionDebtBytes"), format: formatBytes },
  { name: "Syncs", read: createFieldReader("syncs"), format: formatCount },
  { name: "Writes", read: createFieldReader("writes"), format: formatCount },
  { name: "Memory-mapped writes", read: createFieldReader("mappedWrites"), format: formatCount },
  { name: "Cache hits", read: CACHE_HITS.read, format: formatSharePercent },
  { name: "Hit latency", read: createFieldReader("hitLatencyNs"), format: formatNanoseconds },
  { name: "Miss latency", read: createFieldReader("missLatencyNs"), format: formatNanoseconds },
  {
    name: "Filter false pos.",
    read: ({ stats }) => computeFalsePositiveRate(stats),
    format: formatSharePercent,
  },
  { name: "Stalls", read: createFieldReader("stalls"), format: formatCount },
  {
    name: "Stall time",
    read: createFieldReader("stallNs"),
    format: (ns) => formatDuration(ns / 1e6),
  },
  { name: "Keys", read: createFieldReader("keys"), format: formatCount },
];

/** The metrics whose problems are noted next to a store's name. */
const SHOWN_METRICS = METRICS.filter(({ kind }) => kind === "cost");

function createFieldReader(name: string): (row: Row) => number | undefined {
  return ({ stats }) => toFiniteNumber(stats[name]);
}

/**
 * Renders the statistics that the engines reported at the end of a run, with one row per benchmark
 * and store. Returns undefined if no engine reported any.
 *
 * @param idPrefix the prefix of the table's element ID.
 */
export function renderEngineStatistics(
  sets: readonly ComparisonSet[],
  idPrefix: string,
): Markup | undefined {
  const groups = sets.flatMap((set) => set.groups);
  const rows = groups.flatMap((group) => group.rows);
  if (rows.every(({ stats }) => Object.keys(stats).length === 0)) return undefined;
  const shown = ENGINE_STATISTICS.filter(({ read }) => rows.some((row) => read(row) !== undefined));
  const hasLevels = groups.some((group) => formatLevels(group) !== ABSENT);
  const buildRow = (group: Group) => [
    html`${renderSubjectName(group.subject)} ${renderProblemNote(group, SHOWN_METRICS)}`,
    ...shown.map((statistic) => formatStatistic(group, statistic)),
    formatBreakdown(group, "bytesWritten"),
    formatBreakdown(group, "memoryBytes"),
    ...(hasLevels ? [formatLevels(group)] : []),
  ];
  const texts = ["Bytes written", "In memory", ...(hasLevels ? ["Levels"] : [])];
  const table = renderTable({
    class: "engines",
    caption:
      "The statistics of each engine, as the median of the runs. Write amplification is that of " +
      "all runs together. A dash " +
      "means that the engine does not report the value.",
    head: ["Benchmark", "Store", ...shown.map(({ name }) => name), ...texts],
    rows: sets.map((set) => ({ title: set.title, rows: set.groups.map(buildRow) })),
    textColumns: [0, 1, ...texts.map((_, i) => 2 + shown.length + i)],
  });
  const summary = "amplification, files, caches, syncs, stalls";
  return renderPanel(`${idPrefix}-figures`, "Engine statistics", summary, table);
}

function formatStatistic(group: Group, statistic: EngineStatistic): string {
  const value = readShownValue(group.rows, statistic);
  return value === undefined ? ABSENT : statistic.format(value);
}

/** Formats the files and bytes of each non-empty level in the last run: `0: 4 files, 8.00 MiB`. */
function formatLevels(group: Group): string {
  const { levels } = group.rows[group.rows.length - 1]!.stats;
  if (!Array.isArray(levels)) return ABSENT;
  const texts = levels.flatMap((level: { files?: unknown; bytes?: unknown } | null, index) => {
    const files = toFiniteNumber(level?.files) ?? 0;
    if (files === 0) return [];
    const size = formatBytes(toFiniteNumber(level?.bytes));
    return `${index}: ${formatCountWithNoun(files, "file")}, ${size}`;
  });
  return texts.length === 0 ? ABSENT : texts.join(", ");
}

/** Formats a total and its parts, largest first: `12.0 MiB: index 8.00 MiB, tail 4.00 MiB`. */
function formatBreakdown(group: Group, name: string): string {
  // Medians of parts do not add up, so the parts come from the last run.
  const value = group.rows[group.rows.length - 1]!.stats[name];
  if (value === null || typeof value !== "object") return ABSENT;
  const parts = Object.entries(value)
    .map(([part, bytes]) => ({ name: part, bytes: toFiniteNumber(bytes) ?? 0 }))
    .sort((a, b) => b.bytes - a.bytes);
  const sum = parts.reduce((total, part) => total + part.bytes, 0);
  const named = parts.filter((part) => part.bytes > 0);
  if (named.length === 0) return formatBytes(sum);
  const texts = named.map((part) => `${part.name} ${formatBytes(part.bytes)}`);
  return `${formatBytes(sum)}: ${texts.join(", ")}`;
}
