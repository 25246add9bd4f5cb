// Formats the output of `--watch` during a run: a block of lines on a terminal, otherwise one line.
//
// Values labelled "now" (throughput, p99 and cache hit rate) cover the last second; other counters
// are cumulative since the engine was opened. Metrics that an engine does not report are omitted.

import type { EngineStats } from "../../../engines/engine.ts";
import {
  formatBytes,
  formatCount,
  formatDigits,
  formatDuration,
  formatNanoseconds,
  formatRate,
} from "../../../reports/format.ts";
import type { LiveState } from "../../measure/record/watch.ts";
import { sumCategories } from "../../measure/record/watch-series.ts";

const NAME_WIDTH = 15;
/** The age of the engine's statistics is shown once it reaches this many milliseconds. */
const SHOWN_AGE_MIN_MS = 2000;
const LEVELS_MAX = 8;
const MEMORY_PARTS_MAX = 5;
const BACKGROUND_JOBS_MAX = 3;

/** Formats the lines shown below the progress bar. */
export function formatWatchLines(state: LiveState): string[] {
  const { stats } = state;
  const lines: [name: string, text: string][] = [
    ["throughput", joinNonEmpty([formatRates(state), formatLatency(state)], "; ")],
    ["engine", formatStatsAge(state)],
    ["memory", formatMemory(stats)],
    ["disk", formatDisk(stats)],
    ["amplification", formatAmplification(stats)],
    ["cache, filters", joinNonEmpty([formatCacheHits(state), formatFilters(stats)], "; ")],
    ["stalls", formatStalls(stats)],
    ["levels", formatLevels(stats)],
    ["background", joinNonEmpty([formatBackgroundWork(state), formatCompletedWork(state)], "; ")],
  ];
  return lines
    .filter(([, text]) => text !== "")
    .map(([name, text]) => `  ${name.padEnd(NAME_WIDTH)}${text}`);
}

/** Formats the same metrics on one line, limited to those that change every second. */
export function formatWatchLine(state: LiveState): string {
  const { stats } = state;
  const { memoryBytes, diskBytes, writeAmplification, compactionDebtBytes } = stats;
  const fields = [
    formatRates(state),
    formatLatency(state),
    formatStatsAge(state),
    memoryBytes === undefined ? "" : `memory ${formatBytes(sumCategories(memoryBytes))}`,
    diskBytes === undefined ? "" : `disk ${formatBytes(diskBytes)}`,
    writeAmplification === undefined ? "" : `write ampl. ${formatDigits(writeAmplification)}`,
    compactionDebtBytes === undefined ? "" : `compaction debt ${formatBytes(compactionDebtBytes)}`,
    formatCacheHits(state),
    stats.stalls === undefined ? "" : `stalls ${formatStalls(stats)}`,
    formatBackgroundWork(state),
  ];
  return joinNonEmpty(fields, ", ");
}

function joinNonEmpty(texts: readonly string[], separator: string): string {
  return texts.filter((text) => text !== "").join(separator);
}

function formatRates({ progress, meanOpsPerSec }: LiveState): string {
  if (progress.withoutCosts) return "";
  return `${formatRate(progress.opsPerSec)} ops/s now, ${formatRate(meanOpsPerSec)} mean`;
}

function formatLatency({ p99Ns }: LiveState): string {
  return p99Ns === undefined ? "" : `p99 now ${formatNanoseconds(p99Ns)}`;
}

/** Formats the age of the engine's statistics; the harness's own metrics are always current. */
function formatStatsAge({ statsAgeMs }: LiveState): string {
  return statsAgeMs < SHOWN_AGE_MIN_MS ? "" : `statistics ${formatDuration(statsAgeMs)} old`;
}

function formatMemory({ memoryBytes }: EngineStats): string {
  if (memoryBytes === undefined) return "";
  const parts = Object.entries(memoryBytes)
    .filter(([, bytes]) => bytes > 0)
    .sort((a, b) => b[1] - a[1])
    .slice(0, MEMORY_PARTS_MAX)
    .map(([name, bytes]) => `${name} ${formatBytes(bytes)}`);
  const list = parts.length === 0 ? "" : `: ${parts.join(", ")}`;
  return formatBytes(sumCategories(memoryBytes)) + list;
}

function formatDisk({ diskBytes, files, deadBytes, compactionDebtBytes }: EngineStats): string {
  const size = diskBytes === undefined ? "" : formatBytes(diskBytes);
  const inFiles = files === undefined ? "" : `${formatCount(files)} files`;
  return joinNonEmpty(
    [
      joinNonEmpty([size, inFiles], " in "),
      deadBytes === undefined ? "" : `dead ${formatBytes(deadBytes)}`,
      compactionDebtBytes === undefined
        ? ""
        : `compaction debt ${formatBytes(compactionDebtBytes)}`,
    ],
    ", ",
  );
}

function formatAmplification(stats: EngineStats): string {
  const { writeAmplification: write, readAmplification: read, spaceAmplification: space } = stats;
  const entries = Object.entries({ write, read, space });
  return entries
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name} ${formatDigits(value!)}`)
    .join(", ");
}

function formatCacheHits({ stats, previousStats }: LiveState): string {
  if (stats.cacheHits === undefined || stats.cacheMisses === undefined) return "";
  const hits = stats.cacheHits - (previousStats?.cacheHits ?? 0);
  const lookups = hits + stats.cacheMisses - (previousStats?.cacheMisses ?? 0);
  return lookups > 0 ? `${formatDigits(100 * (hits / lookups))} % cache hits now` : "";
}

function formatFilters({ filterChecks, filterFalsePositives }: EngineStats): string {
  if (filterFalsePositives === undefined || !filterChecks) return "";
  const percent = formatDigits((100 * filterFalsePositives) / filterChecks);
  return `${percent} % filter false positives`;
}

function formatStalls({ stalls: count, stallNs }: EngineStats): string {
  if (count === undefined) return "";
  const time = stallNs === undefined || count === 0 ? "" : ` (${formatDuration(stallNs / 1e6)})`;
  return formatCount(count) + time;
}

function formatLevels({ levels = [] }: EngineStats): string {
  const used = levels.flatMap(({ files, bytes }, level) => {
    return files > 0 ? `L${level}: ${files} files (${formatBytes(bytes)})` : [];
  });
  return used.slice(0, LEVELS_MAX).join(", ");
}

function formatBackgroundWork(state: LiveState): string {
  const shown = state.work.slice(0, BACKGROUND_JOBS_MAX).map(({ kind, detail, ms }) => {
    // The engine's text must not contain control characters that move the cursor.
    const detailText = detail === "" ? "" : ` (${detail.replace(/\p{Cc}+/gu, " ")})`;
    return `${kind}${detailText} for ${formatDuration(ms)}`;
  });
  const more = state.work.length - shown.length;
  return joinNonEmpty([...shown, more > 0 ? `${more} more` : ""], ", ");
}

function formatCompletedWork({ ended: counts }: LiveState): string {
  if (counts.size === 0) return "";
  const list = [...counts].map(([kind, count]) => `${formatCount(count)} ${kind}`);
  return `completed in this run: ${list.join(", ")}`;
}
