// Formats the gate's evaluation: a table for the terminal, Markdown for the page of a CI job, JSON
// for programs, JUnit and annotations for test reports.

import { junitReport } from "../../../reports/files/junit.ts";
import type { GateDocument } from "../../../reports/model/gate.ts";
import { alignCells, formatCount } from "../../../reports/text/format.ts";
import { markdownBlock, markdownLine, oneLine } from "../../../reports/text/plain-text.ts";
import { type Judgement, type MetricVerdict, worseBy } from "./judge.ts";
import { formatFigure } from "./run-set.ts";

const HEAD = ["metric", "base", "head", "change", "interval", "p", "runs", "verdict"] as const;
const MARKS = {
  regressed: "❌",
  improved: "🎉",
  unchanged: "✅",
  new: "🆕",
  insufficient: "❔",
} as const;

export function judgementText(judgement: Judgement): string {
  const table = alignCells([HEAD, ...judgement.metrics.map(cells)]);
  const lines = [...table, "", ...remarks(judgement), headline(judgement), ""].map(oneLine);
  // Narrow no-break spaces become plain spaces: tables do not wrap, and users search for plain
  // ones.
  return lines.join("\n").replaceAll("\u202f", " ");
}

export function judgementMarkdown(judgement: Judgement): string {
  const row = (texts: readonly string[]) => `| ${texts.map(markdownLine).join(" | ")} |`;
  const rule = HEAD.map((_, column) => (column === 0 ? "---" : "--:"));
  return [
    `### ${MARKS[judgement.verdict]} ${markdownLine(headline(judgement))}`,
    "",
    row(HEAD),
    row(rule),
    ...judgement.metrics.map((metric) => row(cells(metric))),
    "",
    ...remarks(judgement).map((line) => `- ${markdownBlock(line)}`),
    "",
  ].join("\n");
}

/** Formats the summary line, such as `regressed: hashlog readrandom p99 +23.1 %`. */
function headline({ verdict, metrics }: Judgement): string {
  const those = metrics.filter((metric) => metric.verdict === verdict);
  const untold = metrics.filter((metric) => metric.verdict === "insufficient").length;
  const rest = untold === 0 || verdict === "insufficient" ? "" : `; ${untold} inconclusive`;
  if (verdict === "unchanged") {
    const seen = those.flatMap((each) => each.interval?.map((end) => worseBy(each, end)) ?? []);
    const worst = Math.max(0, ...seen);
    const bound = worst === 0 ? "" : `, none worse by more than ${percentOf(worst)} %`;
    const count = those.length === 1 ? "1 metric" : `${formatCount(those.length)} metrics`;
    return `unchanged: ${count}${bound}${rest}`;
  }
  const names = those.map((metric) => [metric.name, whatOf(metric)].join(" ").trim());
  return `${verdict}: ${names.join(", ")}${rest}`;
}

function whatOf(metric: MetricVerdict): string {
  const { verdict, beyond, head, medians, ratio } = metric;
  const format = (value: number | undefined) => formatFigure(head.unit, value);
  if (verdict === "insufficient") return "";
  if (verdict === "new") return format(medians[1]);
  if (beyond !== undefined) return `${format(beyond.value)}, limit ${format(beyond.limit)}`;
  return ratio === undefined ? `from ${medians.map(format).join(" to ")}` : changeText(metric);
}

/**
 * Lists the reasons and advice for the metrics that have any, followed by the differences and
 * notes.
 */
function remarks({ metrics, differences, notes, rules }: Judgement): string[] {
  const reasons = Object.groupBy(metrics, reasonText);
  delete reasons[""];
  const confidence = `${Number((100 * (1 - rules.alpha)).toFixed(3))} % confidence interval`;
  const floor = `changes below ${Number((100 * rules.minChange).toFixed(3))} % are ignored`;
  return [
    ...Object.entries(reasons).map(
      ([reason, those]) => `${those!.map(({ name }) => name).join(", ")}: ${reason}`,
    ),
    ...differences.map((line) => `allowed difference: ${line}`),
    ...notes,
    `The change is the median over all pairs of runs, with its ${confidence}; ${floor}.`,
  ];
}

/** Returns an empty string if the verdict needs no explanation. */
function reasonText({ reason, runsNeeded }: MetricVerdict): string {
  if (reason === undefined) return "";
  if (runsNeeded === undefined) return reason;
  return `${reason}; about ${formatCount(runsNeeded)} runs per side are needed`;
}

function cells(metric: MetricVerdict): string[] {
  const { base, head, medians, interval, adjustedP, isNew } = metric;
  const p = adjustedP < 0.0001 ? "<0.0001" : adjustedP.toFixed(4);
  const ends = interval?.map((end) => percentText(end));
  return [
    metric.name,
    formatFigure(base.unit, medians[0]),
    formatFigure(head.unit, medians[1]),
    changeText(metric),
    ends === undefined ? "" : ends.join(" to "),
    isNew ? "" : p,
    `${base.values.length}+${head.values.length}`,
    metric.verdict,
  ];
}

function changeText({ ratio }: MetricVerdict): string {
  return ratio === undefined ? "" : `${percentText(ratio)} %`;
}

function percentText(ratio: number): string {
  const percent = 100 * (ratio - 1);
  const text = percent.toFixed(Math.abs(percent) < 99.95 ? 1 : 0);
  return percent > 0 ? `+${text}` : text;
}

function percentOf(fraction: number): string {
  return (100 * fraction).toFixed(fraction < 0.1 ? 1 : 0);
}

export function gateDocument({ rules, metrics, ...judgement }: Judgement): GateDocument {
  return {
    verdict: judgement.verdict,
    metrics: metrics.map(({ medians, ratio, interval, base, head, ...each }) => ({
      name: each.name,
      unit: base.unit,
      base: medians[0] ?? null,
      head: medians[1] ?? null,
      changePercent: ratio === undefined ? null : percent(ratio),
      ciPercent: interval === undefined ? null : [percent(interval[0]), percent(interval[1])],
      p: each.p,
      adjustedP: each.adjustedP,
      runs: { base: base.values.length, head: head.values.length },
      verdict: each.verdict,
      ...(each.reason === undefined ? {} : { reason: each.reason }),
      ...(each.runsNeeded === undefined ? {} : { runsNeeded: each.runsNeeded }),
    })),
    differences: judgement.differences,
    notes: judgement.notes,
    rules: { alpha: rules.alpha, minChangePercent: 100 * rules.minChange },
  };
}

function percent(ratio: number): number {
  return Number((100 * (ratio - 1)).toFixed(3));
}

/** One test per metric: regressed is a failure, insufficient is skipped. */
export function judgementJunit({ metrics }: Judgement): string {
  const outcomes = { regressed: "failure", insufficient: "skipped" } as const;
  const cases = metrics.map((metric) => {
    const { verdict } = metric;
    const outcome =
      verdict === "regressed" || verdict === "insufficient" ? outcomes[verdict] : "ok";
    return { name: metric.name, outcome, text: sentence(metric) } as const;
  });
  return junitReport("ringbench gate", cases);
}

/** Annotations for metrics that need attention; GitHub reads these lines from the log of a job. */
export function annotations({ metrics }: Judgement): string[] {
  const levels = {
    regressed: "error",
    insufficient: "warning",
    improved: "notice",
    new: "notice",
  } as const;
  return metrics.flatMap((metric) => {
    if (metric.verdict === "unchanged") return [];
    const title = escapeProperty(`${metric.verdict}: ${metric.name}`);
    return `::${levels[metric.verdict]} title=${title}::${escapeData(sentence(metric))}`;
  });
}

function sentence({
  base,
  head,
  medians,
  ratio,
  adjustedP,
  isNew,
  reason,
  verdict,
}: MetricVerdict): string {
  const change = ratio === undefined ? "" : ` (${((ratio - 1) * 100).toFixed(1)} %)`;
  const [before, after] = [
    formatFigure(base.unit, medians[0]),
    formatFigure(head.unit, medians[1]),
  ];
  const why = reason === undefined ? "" : `: ${reason}`;
  if (isNew) return `${verdict}: ${after}${why}`;
  return `${verdict}: from ${before} to ${after}${change}, p = ${adjustedP.toPrecision(2)}${why}`;
}

function escapeData(text: string): string {
  return oneLine(text).replaceAll("%", "%25");
}

function escapeProperty(text: string): string {
  return escapeData(text).replaceAll(":", "%3A").replaceAll(",", "%2C");
}
