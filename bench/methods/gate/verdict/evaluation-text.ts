// Formats the gate's evaluation: a table for the terminal, Markdown for the page of a CI job, JSON
// for programs, JUnit and annotations for test reports. The gate checks for performance
// regressions: "base" is the reference version, and "head" is the version under test.

import { formatJunitReport } from "../../../../reports/files/junit.ts";
import { formatCountWithNoun, formatFirstNames } from "../../../../reports/format.ts";
import type { GateDocument } from "../../../../reports/model/commands/gate.ts";
import { formatDriverShare } from "../../../../reports/text/driver-share-text.ts";
import { formatMarkdownTable } from "../../../../reports/text/layout/markdown-table.ts";
import {
  escapeMarkdownBlock,
  escapeMarkdownLine,
  toSingleLine,
} from "../../../../reports/text/layout/plain-text.ts";
import {
  formatPlainTable,
  type Table,
  type TableCell,
} from "../../../../reports/text/layout/table.ts";
import type { LimitOutcome } from "../../../limits/evaluate.ts";
import { formatGateValue, type MetricRuns } from "../run-set.ts";
import {
  computeRegression,
  findWorstRegression,
  hasOpenLimit,
  isBlocking,
  isInconclusive,
  isUnresolved,
  type MetricVerdict,
} from "./comparison.ts";
import type { GateEvaluation } from "./evaluation.ts";
import {
  explainMetric,
  isUnfinished,
  labelMetric,
  type MetricWord,
  UNFINISHED,
} from "./metric-words.ts";

export interface ReportedEvaluation extends GateEvaluation {
  /** Whether only limits were checked. Head then also serves as base, which tables omit. */
  readonly hasNoBase?: boolean;
  /** The notes that the terminal has shown already. */
  readonly printedNotes?: readonly string[];
}

const JUNIT_SUITE = "ringbench gate";
const COLUMNS = ["metric", "base", "head", "change", "interval", "p", "runs", "verdict"] as const;
const VERDICT_ICONS = {
  regressed: "❌",
  improved: "🎉",
  unchanged: "✅",
  new: "🆕",
  insufficient: "❔",
} as const;

/** In a longer table, unchanged metrics would bury the changes, so they are counted or folded. */
const ROWS_MAX = 30;
const VERDICT_ORDER = ["regressed", "insufficient", "improved", "new", "unchanged"] as const;

/**
 * Orders the metrics by their verdict. Those of another tool, which may be hundreds, are then
 * ordered by the size of their change.
 */
export function sortByImportance({ metrics, unpaired }: GateEvaluation): MetricVerdict[] {
  const getSize = ({ ratio, verdict }: MetricVerdict) => {
    if (ratio !== undefined) return Math.abs(Math.log(ratio));
    // A change from or to 0 has no ratio.
    return verdict === "regressed" || verdict === "improved" ? Number.MAX_VALUE : 0;
  };
  return metrics.toSorted((a, b) => {
    const order = VERDICT_ORDER.indexOf(a.verdict) - VERDICT_ORDER.indexOf(b.verdict);
    return order || (unpaired ? getSize(b) - getSize(a) : 0);
  });
}

function splitRows(evaluation: GateEvaluation): Record<"shown" | "folded", MetricVerdict[]> {
  const all = sortByImportance(evaluation);
  const isLong = evaluation.unpaired !== undefined && all.length > ROWS_MAX;
  const isFolded = (metric: MetricVerdict) =>
    isLong && metric.verdict === "unchanged" && !isUnresolved(metric, evaluation.rules);
  return { shown: all.filter((metric) => !isFolded(metric)), folded: all.filter(isFolded) };
}

export function formatGateText(evaluation: ReportedEvaluation): string {
  const { shown, folded } = splitRows(evaluation);
  const table = [
    ...(shown.length === 0 ? [] : formatPlainTable(buildTable(shown, evaluation))),
    ...(folded.length === 0 ? [] : [`${describeFolded(folded)}; --json and --summary list them`]),
  ];
  const remarks = listRemarks(evaluation).filter(
    (line) => !evaluation.printedNotes?.includes(line),
  );
  const lines = [...table, "", ...remarks, formatHeadline(evaluation), ""].map(toSingleLine);
  // Narrow no-break spaces become plain spaces: tables do not wrap, and users search for plain
  // ones.
  return lines.join("\n").replaceAll("\u202f", " ");
}

function describeFolded({ length }: readonly MetricVerdict[]): string {
  return formatCountWithNoun(length, "unchanged metric");
}

export function formatGateMarkdown(evaluation: ReportedEvaluation): string {
  const formatTable = (metrics: readonly MetricVerdict[]) =>
    metrics.length === 0 ? [] : [...formatMarkdownTable(buildTable(metrics, evaluation)), ""];
  const { shown, folded } = splitRows(evaluation);
  const isOpen = evaluation.verdict !== "regressed" && listInconclusive(evaluation).length > 0;
  const icon = VERDICT_ICONS[isOpen ? "insufficient" : evaluation.verdict];
  const summary = `<details><summary>${describeFolded(folded)}</summary>`;
  return [
    `### ${icon} ${escapeMarkdownLine(formatHeadline(evaluation))}`,
    "",
    ...formatTable(shown),
    ...listRemarks(evaluation).map((line) => `- ${escapeMarkdownBlock(line)}`),
    "",
    ...(folded.length === 0 ? [] : [summary, "", ...formatTable(folded), "</details>", ""]),
  ].join("\n");
}

function buildTable(metrics: readonly MetricVerdict[], evaluation: ReportedEvaluation): Table {
  const { hasNoBase } = evaluation;
  const rows = metrics.flatMap((metric) => {
    const { name, head, medians, firstRound } = metric;
    const cells = hasNoBase
      ? [name, buildValueCell(head, medians[1]), `${head.values.length}`]
      : formatCells(metric);
    const earlier = firstRound
      ? [[...formatCells({ ...firstRound, name: "  in round 1" }), ""]]
      : [];
    return [[...cells, labelMetric(metric, evaluation)], ...earlier];
  });
  return { head: hasNoBase ? ["metric", "median", "runs", "verdict"] : COLUMNS, rows };
}

/** The table names all metrics, so a line below it repeats at most this many. */
const NAMES_MAX = 3;

/** Formats the summary line, such as `regressed: lsm readrandom p99 +23.1 % (+20.0 to +26.3)`. */
function formatHeadline(evaluation: ReportedEvaluation): string {
  const { verdict, unpaired } = evaluation;
  const open = Object.groupBy(listInconclusive(evaluation), (metric) => {
    const word = labelMetric(metric, evaluation);
    return word === "undecided" ? "insufficient" : word;
  });
  const formatPart = (word: MetricWord, ...texts: string[]) => {
    const text = texts.filter(Boolean).join("; ");
    return text === "" ? [] : [`${word}: ${text}`];
  };
  const gaps = verdict === "insufficient" ? evaluation.gaps.map(({ reason }) => reason) : [];
  const undecided = [
    ...formatPart("insufficient", nameUndecided(open.insufficient), ...gaps),
    ...formatPart("inconclusive", nameUndecided(open.inconclusive)),
    ...formatPart("unfinished", open.unfinished ? countMetrics(open.unfinished) : ""),
  ];
  const metCount = evaluation.metrics.filter(({ isLimitMet }) => isLimitMet).length;
  const met = metCount === 0 ? [] : formatPart("met", formatCountWithNoun(metCount, "limit"));
  const decided =
    verdict === "insufficient" ? [] : formatPart(verdict, describeDecided(evaluation));
  const others = Object.entries(unpaired ?? {}).flatMap(([change, { length }]) =>
    length === 0 ? [] : `${formatCountWithNoun(length, "benchmark")} ${change}`,
  );
  // Only a regression is certain whatever the other metrics would show.
  const parts = verdict === "regressed" ? [...decided, ...undecided] : [...undecided, ...decided];
  return [...parts, ...met, ...others].join("; ");
}

function countMetrics({ length }: readonly MetricVerdict[]): string {
  return formatCountWithNoun(length, "metric");
}

/** A metric that is probably much worse must not look like one that is merely noisy. */
function nameUndecided(metrics: readonly MetricVerdict[] = []): string {
  const worse = metrics.filter(appearsWorse).map((each) => `${each.name} ${formatEstimate(each)}`);
  const noisy = metrics.filter((each) => !appearsWorse(each)).map(({ name }) => name);
  return formatFirstNames([...worse, ...noisy], NAMES_MAX);
}

function describeDecided(evaluation: ReportedEvaluation): string {
  const isUnchanged = evaluation.verdict === "unchanged";
  return isUnchanged ? describeUnchanged(evaluation) : describeChanges(evaluation);
}

/** Lists the metrics for which a slowdown of twice the minimum change is not ruled out. */
function listInconclusive(evaluation: GateEvaluation): MetricVerdict[] {
  return sortByImportance(evaluation).filter((metric) => isInconclusive(metric, evaluation.rules));
}

function appearsWorse(metric: MetricVerdict): boolean {
  if (metric.isLimitOnly) return false;
  return metric.interval?.every((end) => computeRegression(metric, end) > 0) ?? false;
}

/** Returns an empty string if no metric was shown to be unchanged. */
function describeUnchanged({ metrics, rules }: GateEvaluation): string {
  const shown = metrics.filter(
    (each) => each.verdict === "unchanged" && !each.isLimitOnly && !isUnresolved(each, rules),
  );
  const worst = Math.max(0, ...shown.map(findWorstRegression));
  const bound = worst === 0 ? "" : `, none worse by more than ${formatFraction(worst)} %`;
  return shown.length === 0 ? "" : `${countMetrics(shown)}${bound}`;
}

function describeChanges(evaluation: GateEvaluation): string {
  const { verdict, unpaired } = evaluation;
  const metrics = sortByImportance(evaluation);
  const matching = metrics.filter((metric) => metric.verdict === verdict && !metric.head.wrongWork);
  // One change often moves several metrics of a benchmark, and should not hide another benchmark.
  const named = unpaired
    ? [...Map.groupBy(matching, ({ head }) => head.of).values()]
    : matching.map((metric) => [metric]);
  const names = named.map(([first, ...others]) => {
    const more = others.map(({ firstRound: _, ...other }) => {
      return ` and ${other.head.metricName} ${describeOutcome(other)}`;
    });
    return `${first!.name} ${describeOutcome(first!)}${more.join("")}`;
  });
  const wrong = new Set(metrics.flatMap(({ head }) => head.wrongStore?.summary ?? []));
  const changes = formatFirstNames(names, NAMES_MAX);
  return [...wrong, changes].filter(Boolean).join("; ");
}

function describeOutcome(metric: MetricVerdict): string {
  const { verdict, violation, head, medians, ratio, extremeRuns } = metric;
  const format = (value: number | undefined) => formatGateValue(head.unit, value);
  if (verdict === "new") return format(medians[1]);
  if (violation !== undefined) return `${format(violation.value)}, limit ${violation.limit}`;
  if (verdict === "regressed" && extremeRuns !== undefined)
    return `in ${extremeRuns.count} of ${head.values.length} runs`;
  return ratio === undefined ? `from ${medians.map(format).join(" to ")}` : formatEstimate(metric);
}

/** Formats a change with its interval, and with the first round's estimate if there were two. */
export function formatEstimate(metric: MetricVerdict): string {
  const format = (each: MetricVerdict) => {
    const interval = formatInterval(each);
    return `${formatChange(each)}${interval === "" ? "" : ` (${interval})`}`;
  };
  const { firstRound } = metric;
  return firstRound ? `${format(metric)} after ${format(firstRound)} in round 1` : format(metric);
}

function formatInterval({ interval, isByValue }: MetricVerdict): string {
  return isByValue ? "" : (interval?.map(formatRatioAsPercent).join(" to ") ?? "");
}

/**
 * Lists the reasons and advice for the metrics that have any, followed by the differences and
 * notes.
 */
function listRemarks(evaluation: ReportedEvaluation): string[] {
  const { metrics, differences, notes, rules, hasNoBase } = evaluation;
  const levels = metrics.map(({ alpha }) => Number((100 * (1 - alpha)).toFixed(3)));
  const range = new Set([Math.min(...levels), Math.max(...levels)]);
  const confidence = `${[...range].join(" to ")} % confidence interval`;
  const threshold = `changes below ${Number((100 * rules.minChange).toFixed(3))} % are ignored`;
  const change = "The change is the median ratio of the runs";
  const method = `${change}, with its ${confidence}; ${threshold}.`;
  return [
    ...listReasons(evaluation),
    ...Object.entries(evaluation.unpaired ?? {}).flatMap(([change, names]) =>
      names.length === 0 ? [] : `${change} in head, so not compared: ${names.join(", ")}`,
    ),
    ...differences.map((line) => `allowed difference: ${line}`),
    ...notes,
    ...(hasNoBase ? [] : [method]),
  ];
}

/** Returns one line for each reason, with the metrics that it applies to. */
function listReasons(evaluation: GateEvaluation): string[] {
  const byWord = Map.groupBy(sortByImportance(evaluation), (each) => labelMetric(each, evaluation));
  return [...byWord].flatMap(([word, marked]) => {
    const byReason = Map.groupBy(marked, (metric) => explainMetric(metric, evaluation));
    return [...byReason].flatMap(([reason, metrics]) => {
      if (reason === undefined) return [];
      if (byReason.size === 1 && metrics.length > NAMES_MAX)
        return `the ${countMetrics(metrics)} marked ${word}: ${reason}`;
      return `${formatFirstNames(metrics.map(({ name }) => name))}: ${reason}`;
    });
  });
}

function buildValueCell({ unit, driverShare }: MetricRuns, median: number | undefined): TableCell {
  return { text: formatGateValue(unit, median), remark: formatDriverShare(driverShare) };
}

function formatCells(metric: MetricVerdict): TableCell[] {
  const { base, head, medians, adjustedP, isNew, isByValue } = metric;
  const p = adjustedP < 0.0001 ? "<0.0001" : adjustedP.toFixed(4);
  return [
    metric.name,
    buildValueCell(base, medians[0]),
    buildValueCell(head, medians[1]),
    formatChange(metric),
    formatInterval(metric),
    isNew || metric.isLimitOnly || head.wrongWork ? "" : isByValue ? "exact" : p,
    `${base.values.length}+${head.values.length}`,
  ];
}

function formatChange({ ratio }: MetricVerdict): string {
  return ratio === undefined ? "" : `${formatRatioAsPercent(ratio)} %`;
}

function formatRatioAsPercent(ratio: number): string {
  const percent = 100 * (ratio - 1);
  const text = percent.toFixed(Math.abs(percent) < 99.95 ? 1 : 0);
  if (Number(text) === 0) return "0.0";
  return percent > 0 ? `+${text}` : text;
}

function formatFraction(fraction: number): string {
  return (100 * fraction).toFixed(fraction < 0.1 ? 1 : 0);
}

export function toGateDocument(evaluation: GateEvaluation): GateDocument {
  const { rules, metrics } = evaluation;
  return {
    verdict: evaluation.verdict,
    inconclusive: listInconclusive(evaluation).map(({ name }) => name),
    metrics: metrics.map((metric) => ({
      name: metric.name,
      unit: metric.base.unit,
      base: metric.medians[0] ?? null,
      head: metric.medians[1] ?? null,
      ...toEstimate(metric),
      p: metric.p,
      adjustedP: metric.adjustedP,
      runs: { base: metric.base.values.length, head: metric.head.values.length },
      verdict: isBlocking(metric, evaluation) ? "insufficient" : metric.verdict,
      ...toLimitOutcome(metric),
      ...(metric.isByValue && { byValue: true }),
      ...(metric.firstRound && { firstRound: toEstimate(metric.firstRound) }),
      ...toReason(metric, evaluation),
    })),
    ...evaluation.unpaired,
    differences: evaluation.differences,
    notes: evaluation.notes,
    rules: { alpha: rules.alpha, minChangePercent: 100 * rules.minChange },
  };
}

function toLimitOutcome(metric: MetricVerdict): { limit?: LimitOutcome } {
  if (metric.violation !== undefined) return { limit: "violated" };
  if (hasOpenLimit(metric)) return { limit: "undecided" };
  return metric.isLimitMet ? { limit: "met" } : {};
}

function toReason(metric: MetricVerdict, evaluation: GateEvaluation) {
  if (isUnfinished(metric, evaluation)) return { reason: UNFINISHED };
  const { reason, runsNeeded } = metric;
  return {
    ...(reason !== undefined && { reason }),
    ...(runsNeeded !== undefined && { runsNeeded }),
  };
}

function toEstimate({ ratio, interval }: MetricVerdict) {
  const ends = interval?.map(toPercentChange) as [number, number] | undefined;
  return {
    changePercent: ratio === undefined ? null : toPercentChange(ratio),
    ciPercent: ends ?? null,
  };
}

function toPercentChange(ratio: number): number {
  return Number((100 * (ratio - 1)).toFixed(3));
}

/** The values of `--fail-on`. The chosen verdict and the later ones fail the gate. */
export const FAIL_ON_VERDICTS = ["inconclusive", "insufficient", "regressed"] as const;
export type FailOn = (typeof FAIL_ON_VERDICTS)[number];

/** One test per metric. What fails the gate is a failure, and other open metrics are skipped. */
export function formatGateJunit(evaluation: GateEvaluation, failOn: FailOn): string {
  const { metrics, rules, unchecked, gaps } = evaluation;
  const blocked = failOn === "regressed" ? "skipped" : "failure";
  const findOutcome = (metric: MetricVerdict) => {
    if (metric.verdict === "regressed") return "failure";
    if (!isInconclusive(metric, rules)) return "ok";
    if (isUnfinished(metric, evaluation)) return "skipped";
    return failOn === "inconclusive" || isBlocking(metric, evaluation) ? blocked : "skipped";
  };
  const cases = metrics.map((metric) => {
    return {
      name: metric.name,
      outcome: findOutcome(metric),
      text: describeMetric(metric, evaluation),
    } as const;
  });
  const omitted = [...unchecked, ...gaps].map((item) => {
    const outcome = gaps.includes(item) ? blocked : "skipped";
    return { name: item.name, outcome, text: `not checked: ${item.reason}` } as const;
  });
  return formatJunitReport(JUNIT_SUITE, [...cases, ...omitted]);
}

/** Formats a gate without an evaluation, so that its reports are neither missing nor stale. */
export function formatNoVerdict(
  outcome: "failure" | "skipped",
  message: string,
): { junit: string; markdown: string } {
  const text = `no verdict: ${message}`;
  const icon = VERDICT_ICONS[outcome === "failure" ? "regressed" : "new"];
  return {
    junit: formatJunitReport(JUNIT_SUITE, [{ name: "gate", outcome, text }]),
    markdown: `### ${icon} ${escapeMarkdownLine(text)}\n\n`,
  };
}

/** Annotations for metrics that need attention; GitHub reads these lines from the log of a job. */
export function formatGateAnnotations(evaluation: GateEvaluation): string[] {
  const { rules } = evaluation;
  const levels = {
    regressed: "error",
    insufficient: "warning",
    improved: "notice",
    new: "notice",
    unchanged: "notice",
  } as const;
  const format = (level: string, title: string, text: string) =>
    `::${level} title=${escapeProperty(title)}::${escapeData(text)}`;
  return [
    ...sortByImportance(evaluation).flatMap((metric) => {
      if (metric.verdict === "unchanged" && !isUnresolved(metric, rules)) return [];
      const title = `${labelMetric(metric, evaluation)}: ${metric.name}`;
      const level = isBlocking(metric, evaluation) ? "warning" : levels[metric.verdict];
      return format(level, title, describeMetric(metric, evaluation));
    }),
    ...[...evaluation.unchecked, ...evaluation.gaps].map(({ name, reason }) => {
      return format("warning", `not checked: ${name}`, reason);
    }),
  ];
}

function describeMetric(metric: MetricVerdict, evaluation: GateEvaluation): string {
  const { base, head, medians, ratio, adjustedP, isNew, isByValue, isLimitOnly } = metric;
  const verdict = labelMetric(metric, evaluation);
  const reason = explainMetric(metric, evaluation);
  const change = ratio === undefined ? "" : `, ${formatEstimate(metric)}`;
  const before = formatGateValue(base.unit, medians[0]);
  const after = formatGateValue(head.unit, medians[1]);
  const why = reason === undefined ? "" : `: ${reason}`;
  if (head.wrongWork) return `${verdict}${why}`;
  if (isNew || isLimitOnly) return `${verdict}: measured ${after}${why}`;
  const test = isByValue ? "in every run" : `p = ${adjustedP.toPrecision(2)}`;
  return `${verdict}: from ${before} to ${after}${change}, ${test}${why}`;
}

function escapeData(text: string): string {
  return toSingleLine(text).replaceAll("%", "%25");
}

function escapeProperty(text: string): string {
  return escapeData(text).replaceAll(":", "%3A").replaceAll(",", "%2C");
}
