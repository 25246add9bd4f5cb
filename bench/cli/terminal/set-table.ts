// Builds the table of each comparison set for `engines` and `run`: one row per store, best first.
// All tables of a result have the same columns. set-layout.ts chooses those that fit the width.
// Values are medians over the runs, as in the report.

import { type ComparisonSet, computeSpread, type Group } from "../../../reports/analysis/groups.ts";
import { mapsItsData } from "../../../reports/analysis/metrics/costs.ts";
import { findDriverShare } from "../../../reports/analysis/metrics/driver-share.ts";
import { isSingleOperation } from "../../../reports/analysis/metrics/latencies.ts";
import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import {
  DISK_BYTES,
  defineLatency,
  ENGINE_CPU,
  ENGINE_MEMORY,
  ERRORS,
  LOST_UPDATES,
  LOST_WRITES,
  MAPPED_FILES,
  METRICS,
  OPS_PER_SEC,
  P99,
  SETTLED_OPS_PER_SEC,
  TOTAL_CPU,
} from "../../../reports/analysis/metrics/metrics.ts";
import { readShownValue, sumMetric } from "../../../reports/analysis/metrics/summary.ts";
import { findGroupProblem, summarizeProblems } from "../../../reports/analysis/problems.ts";
import { computeStaleShare } from "../../../reports/analysis/quorum/quorums.ts";
import { findUnreclaimed, hidesDebt } from "../../../reports/analysis/unreclaimed.ts";
import {
  chooseRankingMetric,
  findDoubtfulLeads,
  findExclusionReason,
  listContenders,
  type SetVerdict,
} from "../../../reports/analysis/verdict.ts";
import {
  ABSENT,
  describePendingCompaction,
  formatBytes,
  formatCount,
  formatMemory,
  formatNanoseconds,
  formatRate,
  formatSharePercent,
} from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { listFixes } from "../../../reports/text/advice.ts";
import { isTooShort } from "../../../reports/text/core-scaling.ts";
import { formatDriverShare } from "../../../reports/text/driver-share-text.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import {
  type Mark,
  type Table,
  type TextLine,
  withStyle,
} from "../../../reports/text/layout/table.ts";
import { wrapText } from "../../../reports/text/layout/wrap.ts";
import { countOverwrittenUpdates } from "../../../reports/text/quorum/lost-updates.ts";
import {
  getShownRate,
  listShownMetrics,
  OVERLOADED,
  showsOverload,
  showsThroughput,
} from "../../../reports/text/quorum/simulated-values.ts";
import { describeFaultSurvival } from "../../../reports/text/survival.ts";
import { formatUnreclaimed } from "../../../reports/text/unreclaimed-text.ts";
import { labelProblems } from "../../../reports/text/wrong-work.ts";
import { formatStatsLine } from "./stats-line.ts";

export interface SetColumn {
  readonly title: string | readonly string[];
  readonly format: (group: Group, set: ComparisonSet) => string;
  /** The column gets the marks and bars if this metric ranks the set. */
  readonly metric?: Metric;
  /** Whether a group justifies the column. By default, the column is always shown. */
  readonly isNeeded?: (group: Group) => boolean;
  /** Columns that do not fit are left out in this order. By default, the column never is. */
  readonly omissionOrder?: number;
  /** Whether the column moves to a second table if one is too wide. Default: false. */
  readonly isCost?: boolean;
}

const COLUMNS: readonly SetColumn[] = [
  {
    title: "ops/s",
    metric: OPS_PER_SEC,
    format: (group, set) => formatSpeed(findMedian(group, getShownRate), set),
    isNeeded: ({ rows }) => showsThroughput(rows),
  },
  {
    title: "range",
    format: formatRange,
    isNeeded: ({ rows }) => (computeSpread(rows.map(getShownRate))?.count ?? 0) > 1,
    omissionOrder: 7,
  },
  {
    // This rate includes the time needed to finish the compactions that the run caused.
    title: ["with", "compaction"],
    metric: SETTLED_OPS_PER_SEC,
    format(group, { groups }) {
      if (!groups.some(hasSettledRate)) return ABSENT;
      const space = findUnreclaimed(group.rows);
      const rate = formatRate(findMedian(group, SETTLED_OPS_PER_SEC.read));
      if (space === undefined && hidesDebt(group.rows)) return `${rate}, some may be unpaid`;
      return space === undefined ? rate : `${rate}, ${formatUnreclaimed(space)}`;
    },
    isNeeded: hasSettledRate,
  },
  { ...defineLatencyColumn("p50", "p50"), omissionOrder: 8 },
  { ...defineLatencyColumn("p99", "p99"), metric: P99 },
  { ...defineLatencyColumn("p99.9", "p999"), omissionOrder: 4 },
  {
    ...defineLatencyColumn("p99.99", "p9999"),
    isNeeded: ({ rows }) => rows.some((row) => row.latencyNs?.p9999 !== undefined),
    omissionOrder: 3,
  },
  { ...defineLatencyColumn("max", "max"), omissionOrder: 2 },
  { ...defineCpuColumn("in all", TOTAL_CPU), omissionOrder: 5 },
  { ...defineCpuColumn("engine", ENGINE_CPU), omissionOrder: 6 },
  defineCountColumn("errors", ERRORS.read),
  {
    title: "stale reads",
    format: formatStaleReads,
    isNeeded: (group) => formatStaleReads(group) !== "",
  },
  defineLostUpdatesColumn(),
  defineCountColumn("lost writes", LOST_WRITES.read),
  defineSizeColumn("memory", ENGINE_MEMORY, formatMemory),
  {
    ...defineSizeColumn("mapped", MAPPED_FILES),
    isNeeded: (group) => mapsItsData(findMedian(group, MAPPED_FILES.read)),
  },
  {
    ...defineSizeColumn(["disk", "before"], { read: (row) => row.diskBytesBefore }),
    omissionOrder: 1,
  },
  defineSizeColumn("disk", DISK_BYTES),
];

function defineLatencyColumn(title: string, name: Percentile): SetColumn {
  return {
    title,
    format: (group, set) => (showsDuration(set) ? ABSENT : formatLatency(group, name)),
  };
}

function defineSizeColumn(
  title: SetColumn["title"],
  { read }: Pick<Metric, "read">,
  format = formatBytes,
): SetColumn {
  return {
    title,
    isCost: true,
    format: (group) => format(findMedian(group, read)),
    isNeeded: (group) => !group.rows[0]?.cluster && findMedian(group, read) !== undefined,
  };
}

/** Only clusters get these columns, since their speed says little about their engine. */
function defineCpuColumn(part: string, metric: Metric): SetColumn {
  return {
    title: ["CPU/op", part],
    isCost: true,
    format: (group) => formatNanoseconds(findMedian(group, metric.read)),
    isNeeded: (group) => findMedian(group, ENGINE_CPU.read) !== undefined,
  };
}

/**
 * Defines a column for a total over all repeats, which is omitted if all totals are 0.
 *
 * @param read returns undefined for a run that did not count, which must not pass for 0
 */
function defineCountColumn(title: string, read: (row: Row) => number | undefined): SetColumn {
  const count = (group: Group) => sumMetric(group.rows, { read });
  const isKnown = (group: Group) => {
    return count(group) > 0 || group.rows.every((row) => read(row) !== undefined);
  };
  return {
    title,
    format: (group) => (isKnown(group) ? formatCount(count(group)) : "not checked"),
    isNeeded: (group) => count(group) > 0,
  };
}

/** A 0 would be reassuring where no write depends on a read, and so none could be lost. */
function defineLostUpdatesColumn(): SetColumn {
  const column = defineCountColumn("lost updates", countOverwrittenUpdates);
  const isMoot = (row: Row) => row.staleness !== undefined && LOST_UPDATES.read(row) === undefined;
  return {
    ...column,
    format: (group, set) => (group.rows.every(isMoot) ? "–" : column.format(group, set)),
  };
}

/** Returns the columns that any of the sets needs. */
export function listSetColumns(sets: readonly ComparisonSet[]): SetColumn[] {
  const groups = sets.flatMap((set) => set.groups);
  return COLUMNS.filter(({ isNeeded }) => !isNeeded || groups.some(isNeeded));
}

/**
 * Returns a table for each set. Tables of costs alone do not repeat the number of runs.
 *
 * @param marks from `markGroups`
 */
export function buildSetTables(
  sets: readonly ComparisonSet[],
  marks: ReadonlyMap<Group, Mark>,
  columns: readonly SetColumn[] = listSetColumns(sets),
): Table[] {
  const storeKind = nameStoreKind(sets.flatMap(({ groups }) => groups));
  const hasRuns = !columns.every(({ isCost }) => isCost);
  return sets.map((set) => {
    const metric = chooseRankingMetric(set);
    const values = readRankedValues(set);
    // A line is too long for two remarks. The plain rate has the larger share of the two rates.
    const remarked = set.open ? P99 : OPS_PER_SEC;
    const rows = sortGroups(set).map((group) => [
      group.subject.name,
      ...(hasRuns ? [formatRuns(group, metric)] : []),
      ...columns.map((column) => {
        const text = column.format(group, set);
        const remark =
          column.metric === remarked && formatDriverShare(findDriverShare(group.rows, remarked));
        const cell = remark ? { text, remark } : { text };
        if (column.metric !== metric) return remark ? cell : text;
        const value = values.get(group);
        const bar = value && showsDuration(set) ? 1 / value : value;
        return { ...cell, mark: marks.get(group), bar };
      }),
    ]);
    const titles = columns.map(({ title, metric }) => {
      return metric === OPS_PER_SEC ? nameSpeed(set) : title;
    });
    return { head: [storeKind, ...(hasRuns ? ["runs"] : []), ...titles], rows };
  });
}

export function showsDuration({ groups }: ComparisonSet): boolean {
  return groups.every(({ rows }) => rows.every(isSingleOperation));
}

function nameSpeed(set: ComparisonSet): string {
  if (showsDuration(set)) return "time";
  return set.groups.some(({ rows }) => rows.some((row) => row.keysPerCall)) ? "keys/s" : "ops/s";
}

function formatSpeed(opsPerSec: number | undefined, set: ComparisonSet): string {
  if (!showsDuration(set)) return formatRate(opsPerSec);
  return formatNanoseconds(opsPerSec ? 1e9 / opsPerSec : undefined);
}

function hasSettledRate({ rows }: Group): boolean {
  return rows.some((row) => row.settled);
}

/** Formats what is too long for a column: the problems of each store, and its statistics. */
export function formatRemarks(set: ComparisonSet, width: number, isVerbose: boolean): TextLine[] {
  return sortGroups(set).flatMap((group) => {
    // The rate omits pending compactions, so they are more than a detail.
    const remarks = [formatPendingCompaction(group), isVerbose ? formatStatsLine(group) : ""];
    const text = remarks.filter(Boolean).join("; ");
    const lines = text === "" ? [] : wrapText(labelRemark(group, text), width, "    ");
    const problems = formatProblems(group, width, isVerbose);
    return [...lines.map((line) => withStyle("dim", line)), ...problems];
  });
}

function formatPendingCompaction({ rows }: Group): string {
  const bytes = Math.max(...rows.map((row) => row.compactionLeftBytes ?? 0));
  return bytes === 0 ? "" : describePendingCompaction(bytes);
}

export function formatProblems(group: Group, width: number, isVerbose = false): TextLine[] {
  // The other metrics that need compactions are amplifications, which only the statistics show.
  const printed = METRICS.filter(
    (each) => isVerbose || !each.needsCompacted || each === DISK_BYTES,
  );
  const problems = summarizeProblems(group, listShownMetrics(group.rows, printed));
  if (problems.length === 0) return [];
  const text = labelRemark(group, labelProblems(problems, "unusable: "));
  const fixes = listFixes(problems, group.subject.measuredBy).map((fix) => `    ${fix}`);
  const lines = [text, ...fixes].flatMap((line) => wrapText(line, width, "    "));
  return lines.map((line) => withStyle("yellow", line));
}

function labelRemark({ subject }: Group, text: string): string {
  return toSingleLine(`  ${subject.name}: ${text}`);
}

/** Returns the groups that may be ranked, best first, and then the others. */
export function sortGroups(set: ComparisonSet): Group[] {
  return [...new Set([...readRankedValues(set).keys(), ...set.groups])];
}

/** Translates the verdicts of all sets of a result into marks, which claim no more than they do. */
export function markGroups(verdicts: readonly SetVerdict[]): Map<Group, Mark> {
  const doubtful = findDoubtfulLeads(verdicts);
  return new Map(verdicts.flatMap((verdict) => markSet(verdict, doubtful.includes(verdict))));
}

function markSet(verdict: SetVerdict, isLeadDoubtful: boolean): (readonly [Group, Mark])[] {
  const values = [...readRankedValues(verdict.set)];
  // The verdict of a run with faults is not about speed.
  if (values.length < 2 || describeFaultSurvival(verdict.set) !== undefined) return [];
  const [first, ...tied] = (verdict.places[0] ?? []).map(({ group }) => group);
  const compareWithFirst = (group: Group) => verdict.compare(first!, group)!.verdict;
  const equivalent = tied.filter((group) => compareWithFirst(group) === "equivalent");
  const isDecided = tied.every((group) =>
    ["better", "equivalent"].includes(compareWithFirst(group)),
  );
  if (first !== undefined && isDecided && !isLeadDoubtful)
    return [first, ...equivalent].map((group) => [group, "best"]);
  const ahead = values.filter(([, value]) => value === values[0]![1]);
  return [
    ...listContenders(verdict).map((group) => [group, "rival"] as const),
    ...ahead.map(([group]) => [group, "ahead"] as const),
  ];
}

/** Returns the value of the ranking metric for each group that may be ranked, best first. */
function readRankedValues(set: ComparisonSet): Map<Group, number> {
  const metric = chooseRankingMetric(set);
  const sign = metric.better === "lower" ? 1 : -1;
  const values = set.groups
    .filter((group) => findExclusionReason(group, metric) === undefined)
    .map((group) => [group, findMedian(group, metric.read)!] as const);
  return new Map(values.sort((a, b) => sign * (a[1] - b[1])));
}

function nameStoreKind(groups: readonly Group[]): string {
  const clusters = groups.map(({ rows }) => rows[0]!.cluster);
  if (clusters.every((cluster) => cluster === undefined)) return "engine";
  // Only external databases have `reads`, the name of their read consistency level.
  return clusters.every((cluster) => cluster && cluster.reads === undefined) ? "cluster" : "store";
}

function findMedian({ rows }: Group, read: (row: Row) => number | undefined): number | undefined {
  return readShownValue(rows, { read });
}

function formatRuns(group: Group, ranking: Metric): string {
  const remarks = [
    listShownMetrics(group.rows, [ranking]).flatMap(
      (shown) => findGroupProblem(group, shown)?.kind ?? [],
    ),
    isTooShort(group) ? "too short" : [],
  ];
  return [group.rows.length, ...remarks.flat().map((remark) => `(${remark})`)].join(" ");
}

function formatRange({ rows }: Group, set: ComparisonSet): string {
  const rates = computeSpread(rows.map(getShownRate));
  if (rates === undefined || rates.count === 1) return "";
  const ends = showsDuration(set) ? [rates.max, rates.min] : [rates.min, rates.max];
  return ends.map((rate) => formatSpeed(rate, set)).join(" to ");
}

type Percentile = "p50" | "p99" | "p999" | "p9999" | "max";

/** Formats the response time of an open loop, or else the service time. */
function formatLatency(group: Group, name: Percentile): string {
  if (showsOverload(group.rows)) return name === "p99" ? OVERLOADED : ABSENT;
  return formatNanoseconds(findMedian(group, defineLatency(name).read));
}

/** Formats the fraction of stale reads over all repeats; "" if no reads were checked. */
function formatStaleReads(group: Group): string {
  const share = computeStaleShare(group.rows);
  return share === undefined ? "" : formatSharePercent(share);
}
