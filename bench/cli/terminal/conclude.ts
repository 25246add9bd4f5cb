// Prints the result of a benchmark command, and returns its exit code.

import { computedTables, measuredOf } from "../../../reports/analysis/computed.ts";
import { coresLines, isTooShort } from "../../../reports/analysis/cores.ts";
import {
  type ComparisonSet,
  comparisonSets,
  type Group,
  labelResults,
  spread,
  subjectsOf,
} from "../../../reports/analysis/groups.ts";
import { isAllFailed, rateOf } from "../../../reports/analysis/latencies.ts";
import { type Metric, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics.ts";
import { describeProblems, findGroupProblem } from "../../../reports/analysis/problems.ts";
import { mixedAnswer } from "../../../reports/analysis/same-work.ts";
import {
  chooseRankingMetric,
  overallVerdict,
  setVerdict,
} from "../../../reports/analysis/verdict.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import {
  alignCells,
  formatCount,
  formatNanoseconds,
  formatPercent,
  formatRate,
} from "../../../reports/text/format.ts";
import { judgements } from "../../../reports/text/judgements.ts";
import { oneLine } from "../../../reports/text/plain-text.ts";
import { leftOutWords, shortStoreNames } from "../../../reports/text/store-names.ts";
import { reportWarnings } from "../../../reports/text/warnings.ts";
import type { Outcome } from "../../run/lifecycle.ts";
import { Exit } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";
import { claimsExit, claimsTable } from "./claims-text.ts";
import { histogramText } from "./histogram-text.ts";
import { statsLine } from "./stats-line.ts";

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
    context.out(`${resultTable(result)}\n`);
    for (const line of advice) context.out(`${line}\n`);
    if (histogram === true) context.out(histogramText(result));
  }
  const hasReason = failures.length > 0 || isInterrupted || isAllAbsent;
  if (result.rows.length > 0 || hasReason) return claimsExit(result);
  context.warn("nothing was run, so there is no result");
  return Exit.cannotTell;
}

// Tables for the terminal: one per benchmark, followed by the verdict.

const RATE_HEAD = ["engine", "runs", "ops/s", "range"];
const LATENCY_HEAD = ["p50", "p99", "p99.9", "max", "errors"];

function resultTable(whole: Result): string {
  const computed = computedTables(whole).flatMap(({ title, head, rows, legend }) => {
    return [title, ...alignCells([head, ...rows]), "", ...legend, ""];
  });
  const result = measuredOf(whole);
  if (result.rows.length === 0) return plainSpaces([...computed, ...claimsTable(whole)]);
  const labels = labelResults([result]);
  const subjects = shortStoreNames(subjectsOf([result], labels));
  const sets = comparisonSets([result], subjects);
  const tables = sets.map((set) => {
    return `${oneLine(`${set.title} (${set.conditions})`)}\n${setTable(set)}\n`;
  });
  const leftOut = leftOutWords(subjects);
  const clusters = leftOut === "" ? [] : [`Settings of all clusters: ${leftOut}`, ""];
  const open = result.rows.some((row) => row.loop.kind === "open");
  const clock = open
    ? ["Latencies are response times, measured from each operation's intended start.", ""]
    : [];
  const judged = judgements(result).flatMap(({ name, text, example }) => {
    return [
      oneLine(`Consistency check of ${name}. ${text}`),
      ...example.map((line) => `  ${oneLine(line)}`),
    ];
  });
  const doubts = reportWarnings([result], labels).map((text) => `Note: ${oneLine(text)}`);
  const gap = judged.length + doubts.length > 0 ? [""] : [];
  const mixed = mixedAnswer(sets);
  const verdict = oneLine(mixed?.text ?? overallVerdict(sets.map(setVerdict)));
  const cores = coresLines(sets).map(oneLine);
  const parts = [
    ...computed,
    ...tables,
    ...clusters,
    ...clock,
    ...judged,
    ...doubts,
    ...gap,
    ...claimsTable(result),
    verdict,
    ...cores,
    "",
  ];
  return plainSpaces(parts);
}

/** Replaces narrow no-break spaces: tables do not wrap, and users search for plain spaces. */
function plainSpaces(lines: readonly string[]): string {
  return lines.join("\n").replaceAll("\u202f", " ");
}

function setTable(set: ComparisonSet): string {
  // Only clusters report stale reads.
  const isJudged = set.groups.some(({ rows }) => staleText(rows) !== "");
  const staleHead = isJudged ? ["stale reads"] : [];
  const isAnyGone = set.groups.some(({ rows }) => goneOf(rows) > 0);
  const goneHead = isAnyGone ? ["lost writes"] : [];
  const isSettled = set.groups.some(({ rows }) => rows.some((row) => row.settled));
  const settledHead = isSettled ? ["with compaction"] : [];
  const metric = chooseRankingMetric(set);
  const cells = set.groups.map((group) => {
    const settled = spread(group.rows.map(SETTLED_OPS_PER_SEC.read))?.median;
    const rates = [...rateCells(group, metric), ...(isSettled ? [formatRate(settled)] : [])];
    const stale = isJudged ? [staleText(group.rows)] : [];
    const gone = isAnyGone ? [formatCount(goneOf(group.rows))] : [];
    return [...rates, ...latencyCells(group), ...stale, ...gone];
  });
  const titles = [...RATE_HEAD, ...settledHead, ...LATENCY_HEAD, ...staleHead, ...goneHead];
  const [head, ...rows] = alignCells([titles, ...cells]);
  const withStats = rows.flatMap((text, i) => {
    const problems = describeProblems(set.groups[i]!);
    const below = [statsLine(set.groups[i]!), problems && `unusable: ${oneLine(problems)}`];
    return [text, ...below.filter((line) => line !== "").map((line) => `  ${line}`)];
  });
  return [head, ...withStats].join("\n");
}

/** Counts the acknowledged writes that the store lost, over all repeats. */
function goneOf(rows: readonly Row[]): number {
  return rows.reduce((sum, { staleness }) => sum + (staleness?.gone ?? 0), 0);
}

/** Formats the fraction of stale reads over all repeats; "" if no reads were checked. */
function staleText(rows: readonly Row[]): string {
  const reads = rows.reduce((sum, { staleness }) => sum + (staleness?.reads ?? 0), 0);
  const stale = rows.reduce((sum, { staleness }) => sum + (staleness?.staleReads ?? 0), 0);
  return reads === 0 ? "" : formatPercent(stale / reads);
}

/**
 * Returns the row's primary latency (response time in an open loop, otherwise service time);
 * undefined if none was recorded or all operations failed.
 */
function latencyOf(row: Row): Row["latencyNs"] {
  return isAllFailed(row) ? undefined : row.latencyNs;
}

/** Values are medians over the runs, as in the report. */
function rateCells(group: Group, ranking: Metric): string[] {
  const rates = spread(group.rows.map(rateOf));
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

function latencyCells({ rows }: Group): string[] {
  const latencies = (["p50", "p99", "p999", "max"] as const).map((name) => {
    return formatNanoseconds(spread(rows.map((row) => latencyOf(row)?.[name]))?.median);
  });
  return [...latencies, formatCount(rows.reduce((sum, row) => sum + row.errors, 0))];
}
