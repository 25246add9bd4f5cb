// Prints the result of a benchmark command, and returns its exit code.

import { createComputedTables, omitComputedRows } from "../../../reports/analysis/computed.ts";
import { describeCoreScaling, isTooShort } from "../../../reports/analysis/cores.ts";
import {
  buildComparisonSets,
  type ComparisonSet,
  computeSpread,
  type Group,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import { getRowRate, isAllFailed } from "../../../reports/analysis/latencies.ts";
import { type Metric, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics.ts";
import { describeProblems, findGroupProblem } from "../../../reports/analysis/problems.ts";
import { summarizeMixedStores } from "../../../reports/analysis/same-work.ts";
import {
  chooseRankingMetric,
  computeSetVerdict,
  formatOverallVerdict,
} from "../../../reports/analysis/verdict.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { summariseConsistency } from "../../../reports/text/consistency-summary.ts";
import {
  alignCells,
  formatCount,
  formatNanoseconds,
  formatPercent,
  formatRate,
} from "../../../reports/text/format.ts";
import { toSingleLine } from "../../../reports/text/plain-text.ts";
import { formatOmittedTokens, shortenStoreNames } from "../../../reports/text/store-names.ts";
import { listReportWarnings } from "../../../reports/text/warnings.ts";
import type { Outcome } from "../../run/lifecycle.ts";
import { Exit } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";
import { computeClaimsExitCode, formatClaimsTable } from "./claims-text.ts";
import { formatRowHistograms } from "./histogram-text.ts";
import { formatStatsLine } from "./stats-line.ts";

interface PrintOptions {
  /** Whether every requested engine is optional and not installed. */
  readonly isAllAbsent: boolean;
  readonly json: boolean;
  /** Whether to print the latency histogram of each row below the table. */
  readonly histogram?: boolean;
  /** Lines of advice below the table; the default is none. */
  readonly advice?: readonly string[];
}

/** Prints a result as tables or as JSON, and returns the exit code of its claims. */
export function printResult(
  context: CliContext,
  { result, failures, isInterrupted }: Outcome<unknown>,
  { json, advice = [], histogram, isAllAbsent }: PrintOptions,
): Exit {
  if (json) context.out(`${JSON.stringify(result)}\n`);
  else if (result.rows.length > 0) {
    context.out(`${formatResult(result)}\n`);
    for (const line of advice) context.out(`${line}\n`);
    if (histogram === true) context.out(formatRowHistograms(result));
  }
  const hasReason = failures.length > 0 || isInterrupted || isAllAbsent;
  if (result.rows.length > 0 || hasReason) return computeClaimsExitCode(result);
  context.warn("nothing was run, so there is no result");
  return Exit.inconclusive;
}

// Tables for the terminal: one per benchmark, followed by the verdict.

const RATE_HEAD = ["engine", "runs", "ops/s", "range"];
const LATENCY_HEAD = ["p50", "p99", "p99.9", "max", "errors"];

function formatResult(fullResult: Result): string {
  // "Computed" rows hold the metrics of an algorithm, such as key placement, and involve no store.
  const computed = createComputedTables(fullResult).flatMap(({ title, head, rows, legend }) => {
    return [title, ...alignCells([head, ...rows]), "", ...legend, ""];
  });
  const result = omitComputedRows(fullResult);
  if (result.rows.length === 0)
    return joinWithPlainSpaces([...computed, ...formatClaimsTable(fullResult)]);
  const labels = labelResults([result]);
  // A subject is one of the things being compared: an engine, a cluster or a database.
  const subjects = shortenStoreNames(listReportSubjects([result], labels));
  const sets = buildComparisonSets([result], subjects);
  const tables = sets.map((set) => {
    return `${toSingleLine(`${set.title} (${set.conditions})`)}\n${formatSetTable(set)}\n`;
  });
  const commonSettings = formatOmittedTokens(subjects);
  const clusters = commonSettings === "" ? [] : [`Settings of all clusters: ${commonSettings}`, ""];
  const hasOpenLoop = result.rows.some((row) => row.loop.kind === "open");
  const latencyNote = hasOpenLoop
    ? ["Latencies are response times, measured from each operation's intended start.", ""]
    : [];
  const checkLines = summariseConsistency(result).flatMap(({ name, text, example }) => {
    return [
      toSingleLine(`Consistency check of ${name}. ${text}`),
      ...example.map((line) => `  ${toSingleLine(line)}`),
    ];
  });
  const warnings = listReportWarnings([result], labels).map(
    (text) => `Note: ${toSingleLine(text)}`,
  );
  const gap = checkLines.length + warnings.length > 0 ? [""] : [];
  // A result that mixes different kinds of store has its own summary instead of the usual verdict.
  const mixed = summarizeMixedStores(sets);
  const verdict = toSingleLine(mixed?.text ?? formatOverallVerdict(sets.map(computeSetVerdict)));
  const cores = describeCoreScaling(sets).map(toSingleLine);
  const parts = [
    ...computed,
    ...tables,
    ...clusters,
    ...latencyNote,
    ...checkLines,
    ...warnings,
    ...gap,
    ...formatClaimsTable(result),
    verdict,
    ...cores,
    "",
  ];
  return joinWithPlainSpaces(parts);
}

/** Replaces narrow no-break spaces: tables do not wrap, and users search for plain spaces. */
function joinWithPlainSpaces(lines: readonly string[]): string {
  return lines.join("\n").replaceAll("\u202f", " ");
}

function formatSetTable(set: ComparisonSet): string {
  // Only clusters report stale reads.
  const hasStaleReads = set.groups.some(({ rows }) => formatStaleReads(rows) !== "");
  const staleHead = hasStaleReads ? ["stale reads"] : [];
  const hasLostWrites = set.groups.some(({ rows }) => countLostWrites(rows) > 0);
  const lostHead = hasLostWrites ? ["lost writes"] : [];
  // The settled rate includes the time needed to finish the compactions that the run caused.
  const hasSettledRate = set.groups.some(({ rows }) => rows.some((row) => row.settled));
  const settledHead = hasSettledRate ? ["with compaction"] : [];
  const metric = chooseRankingMetric(set);
  const cells = set.groups.map((group) => {
    const settled = computeSpread(group.rows.map(SETTLED_OPS_PER_SEC.read))?.median;
    const rates = [
      ...formatRateCells(group, metric),
      ...(hasSettledRate ? [formatRate(settled)] : []),
    ];
    const stale = hasStaleReads ? [formatStaleReads(group.rows)] : [];
    const lost = hasLostWrites ? [formatCount(countLostWrites(group.rows))] : [];
    return [...rates, ...formatLatencyCells(group), ...stale, ...lost];
  });
  const titles = [...RATE_HEAD, ...settledHead, ...LATENCY_HEAD, ...staleHead, ...lostHead];
  const [head, ...rows] = alignCells([titles, ...cells]);
  const withStats = rows.flatMap((text, i) => {
    const problems = describeProblems(set.groups[i]!);
    const below = [
      formatStatsLine(set.groups[i]!),
      problems && `unusable: ${toSingleLine(problems)}`,
    ];
    return [text, ...below.filter((line) => line !== "").map((line) => `  ${line}`)];
  });
  return [head, ...withStats].join("\n");
}

/** Counts the acknowledged writes that the store lost (`gone`), over all repeats. */
function countLostWrites(rows: readonly Row[]): number {
  return rows.reduce((sum, { staleness }) => sum + (staleness?.gone ?? 0), 0);
}

/** Formats the fraction of stale reads over all repeats; "" if no reads were checked. */
function formatStaleReads(rows: readonly Row[]): string {
  const reads = rows.reduce((sum, { staleness }) => sum + (staleness?.reads ?? 0), 0);
  const stale = rows.reduce((sum, { staleness }) => sum + (staleness?.staleReads ?? 0), 0);
  return reads === 0 ? "" : formatPercent(stale / reads);
}

/**
 * Returns the row's primary latency (response time in an open loop, otherwise service time);
 * undefined if none was recorded or all operations failed.
 */
function getLatency(row: Row): Row["latencyNs"] {
  return isAllFailed(row) ? undefined : row.latencyNs;
}

/** Values are medians over the runs, as in the report. */
function formatRateCells(group: Group, ranking: Metric): string[] {
  const rates = computeSpread(group.rows.map(getRowRate));
  const marks = [
    findGroupProblem(group, ranking)?.kind ?? [],
    isTooShort(group) ? "too short" : [],
  ];
  return [
    group.subject.name,
    [group.rows.length, ...marks.flat().map((mark) => `(${mark})`)].join(" "),
    formatRate(rates?.median),
    rates !== undefined && rates.count > 1
      ? `${formatRate(rates.min)} to ${formatRate(rates.max)}`
      : "",
  ];
}

function formatLatencyCells({ rows }: Group): string[] {
  const latencies = (["p50", "p99", "p999", "max"] as const).map((name) => {
    return formatNanoseconds(computeSpread(rows.map((row) => getLatency(row)?.[name]))?.median);
  });
  return [...latencies, formatCount(rows.reduce((sum, row) => sum + row.errors, 0))];
}
