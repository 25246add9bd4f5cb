// Builds the table of one comparison set for `engines` and `run`: a row for each store, best first.
// Values are medians over the runs, as in the report.

import { type ComparisonSet, computeSpread, type Group } from "../../../reports/analysis/groups.ts";
import { mapsItsData } from "../../../reports/analysis/metrics/costs.ts";
import { findDriverShare } from "../../../reports/analysis/metrics/driver-share.ts";
import { getRowRate } from "../../../reports/analysis/metrics/latencies.ts";
import {
  DISK_BYTES,
  defineLatency,
  ENGINE_CPU,
  ENGINE_MEMORY,
  ERRORS,
  LOST_WRITES,
  MAPPED_FILES,
  METRICS,
  type Metric,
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
  formatTable,
  type Mark,
  type Table,
  type TextLine,
  toPlainText,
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

interface Column {
  readonly title: string | readonly string[];
  readonly format: (group: Group) => string;
  /** The column gets the marks and bars if this metric ranks the set. */
  readonly metric?: Metric;
  /** Whether a group justifies the column. By default, the column is always shown. */
  readonly isNeeded?: (group: Group) => boolean;
}

const COLUMNS: readonly Column[] = [
  {
    title: "ops/s",
    metric: OPS_PER_SEC,
    format: (group) => formatRate(findMedian(group, getRowRate)),
    isNeeded: ({ rows }) => showsThroughput(rows),
  },
  { title: "range", format: formatRange, isNeeded: (group) => formatRange(group) !== "" },
  {
    // This rate includes the time needed to finish the compactions that the run caused.
    title: ["with", "compaction"],
    metric: SETTLED_OPS_PER_SEC,
    format(group) {
      const space = findUnreclaimed(group.rows);
      const rate = formatRate(findMedian(group, SETTLED_OPS_PER_SEC.read));
      if (space === undefined && hidesDebt(group.rows)) return `${rate}, some may be unpaid`;
      return space === undefined ? rate : `${rate}, ${formatUnreclaimed(space)}`;
    },
    isNeeded: ({ rows }) => rows.some((row) => row.settled),
  },
  { title: "p50", format: (group) => formatLatency(group, "p50") },
  { title: "p99", metric: P99, format: (group) => formatLatency(group, "p99") },
  { title: "p99.9", format: (group) => formatLatency(group, "p999") },
  {
    title: "p99.99",
    format: (group) => formatLatency(group, "p9999"),
    isNeeded: ({ rows }) => rows.some((row) => row.latencyNs?.p9999 !== undefined),
  },
  { title: "max", format: (group) => formatLatency(group, "max") },
  defineCpuColumn("in all", TOTAL_CPU),
  defineCpuColumn("engine", ENGINE_CPU),
  defineCountColumn("errors", ERRORS.read),
  {
    title: "stale reads",
    format: formatStaleReads,
    isNeeded: (group) => formatStaleReads(group) !== "",
  },
  defineCountColumn("lost updates", countOverwrittenUpdates),
  defineCountColumn("lost writes", LOST_WRITES.read),
];

const COST_COLUMNS: readonly Column[] = [
  defineSizeColumn("memory", ENGINE_MEMORY, formatMemory),
  {
    ...defineSizeColumn("mapped", MAPPED_FILES),
    isNeeded: (group) => mapsItsData(findMedian(group, MAPPED_FILES.read)),
  },
  defineSizeColumn(["disk", "before"], { read: (row) => row.diskBytesBefore }),
  defineSizeColumn("disk", DISK_BYTES),
];

function defineSizeColumn(
  title: Column["title"],
  { read }: Pick<Metric, "read">,
  format = formatBytes,
): Column {
  return {
    title,
    format: (group) => format(findMedian(group, read)),
    isNeeded: (group) => !group.rows[0]?.cluster && findMedian(group, read) !== undefined,
  };
}

/** Only clusters get these columns, since their speed says little about their engine. */
function defineCpuColumn(part: string, metric: Metric): Column {
  return {
    title: ["CPU/op", part],
    format: (group) => formatNanoseconds(findMedian(group, metric.read)),
    isNeeded: (group) => findMedian(group, ENGINE_CPU.read) !== undefined,
  };
}

/**
 * Defines a column for a total over all repeats, which is omitted if all totals are 0.
 *
 * @param read returns undefined for a run that did not count, which must not pass for 0
 */
function defineCountColumn(title: string, read: (row: Row) => number | undefined): Column {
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

/**
 * Returns one table, or a second one for the costs if they do not fit beside the speed.
 *
 * @param marks from `markGroups`
 */
export function buildSetTables(
  set: ComparisonSet,
  marks: ReadonlyMap<Group, Mark>,
  width: number,
): Table[] {
  const speed = buildSpeedTable(set, marks);
  const columns = COST_COLUMNS.filter(({ isNeeded }) => set.groups.some(isNeeded!));
  const groups = sortGroups(set);
  const appendCosts = ({ head, rows }: Table): Table => ({
    head: [...head, ...columns.map(({ title }) => title)],
    rows: rows.map((row, i) => [...row, ...columns.map(({ format }) => format(groups[i]!))]),
  });
  const joined = appendCosts(speed);
  const lines = toPlainText(formatTable(joined, 0)).split("\n");
  if (columns.length === 0 || lines.every(({ length }) => length <= width)) return [joined];
  const names = { head: speed.head.slice(0, 1), rows: speed.rows.map((row) => row.slice(0, 1)) };
  return [speed, appendCosts(names)];
}

function buildSpeedTable(set: ComparisonSet, marks: ReadonlyMap<Group, Mark>): Table {
  const metric = chooseRankingMetric(set);
  const values = readRankedValues(set);
  const columns = COLUMNS.filter(({ isNeeded }) => !isNeeded || set.groups.some(isNeeded));
  // A line is too long for two remarks. The plain rate has the larger share of the two rates.
  const remarked = set.open ? P99 : OPS_PER_SEC;
  const rows = sortGroups(set).map((group) => [
    group.subject.name,
    formatRuns(group, metric),
    ...columns.map((column) => {
      const text = column.format(group);
      const remark =
        column.metric === remarked && formatDriverShare(findDriverShare(group.rows, remarked));
      const cell = remark ? { text, remark } : { text };
      if (column.metric !== metric) return remark ? cell : text;
      return { ...cell, mark: marks.get(group), bar: values.get(group) };
    }),
  ]);
  const countsKeys = set.groups.some((group) => group.rows.some((row) => row.keysPerCall));
  const titles = columns.map(({ title, metric }) => {
    return countsKeys && metric === OPS_PER_SEC ? "keys/s" : title;
  });
  return { head: [nameStoreKind(set), "runs", ...titles], rows };
}

/** Formats the statistics and problems of each store, which are too long for a column. */
export function formatRemarks(set: ComparisonSet, width: number): TextLine[] {
  return sortGroups(set).flatMap((group) => {
    const stats = formatStatsLine(group);
    const lines = stats === "" ? [] : wrapText(labelRemark(group, stats), width, "    ");
    return [...lines.map((line) => withStyle("dim", line)), ...formatProblems(group)];
  });
}

export function formatProblems(group: Group): TextLine[] {
  const problems = summarizeProblems(group, listShownMetrics(group.rows, METRICS));
  if (problems.length === 0) return [];
  const text = labelRemark(group, labelProblems(problems, "unusable: "));
  const fixes = listFixes(problems, group.subject.measuredBy).map((fix) => `    ${fix}`);
  return [text, ...fixes].map((line) => withStyle("yellow", line));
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

function nameStoreKind({ groups }: ComparisonSet): string {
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

function formatRange({ rows }: Group): string {
  const rates = computeSpread(rows.map(getShownRate));
  if (rates === undefined || rates.count === 1) return "";
  return `${formatRate(rates.min)} to ${formatRate(rates.max)}`;
}

/** Formats the response time of an open loop, or else the service time. */
function formatLatency(group: Group, name: "p50" | "p99" | "p999" | "p9999" | "max"): string {
  if (showsOverload(group.rows)) return name === "p99" ? OVERLOADED : ABSENT;
  return formatNanoseconds(findMedian(group, defineLatency(name).read));
}

/** Formats the fraction of stale reads over all repeats; "" if no reads were checked. */
function formatStaleReads(group: Group): string {
  const share = computeStaleShare(group.rows);
  return share === undefined ? "" : formatSharePercent(share);
}
