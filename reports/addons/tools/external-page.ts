// The page for the output of other benchmark tools, with one section per file. It keeps the order
// of the output and marks no value, because nothing shows that two benchmarks did the same work.

import { TIME } from "../../analysis/metrics/external-metrics.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { formatMetric, OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { ABSENT, formatCountWithNoun, formatPercent } from "../../format.ts";
import type { BarChart } from "../../page/chart-spec.ts";
import { renderChart } from "../../page/charts/chart-markup.ts";
import { getChartLabel, toChartValue } from "../../page/charts/chart-metrics.ts";
import { shortenText } from "../../page/client/label-lines.ts";
import { html, type Markup } from "../../page/html/markup.ts";
import { renderTable } from "../../page/html/table.ts";
import { renderHtmlPage, renderPageHeader } from "../../page/page.ts";
import type { BenchmarkSummary, OutputSummary } from "./summary.ts";

/** A benchmark is drawn by the first of these metrics that it has, or else by its first. */
const CHARTED_METRICS = [TIME.name, OPS_PER_SEC.name, "mean"];
const CHARTS_MAX = 4;
const BARS_MAX = 20;
const LABEL_CHARS_MAX = 54;

const NOTICE = html`<div class="verdict" id="verdict">
<p class="answer">These numbers were measured by another tool, not by ringbench.</p>
<p>Their durability is unknown: the output does not say whether writes were synced. Nothing is
ranked, and nothing here is compared with a result of ringbench.</p>
<p class="legend-text">One process is one sample. Values are medians over the processes, with the
lowest and highest below. A process with a problem is left out if there are others.</p></div>`;

export function renderExternalPage(summaries: readonly OutputSummary[]): string {
  const title = `Output of ${[...new Set(summaries.map(({ tool }) => tool))].join(", ")}`;
  const sections = summaries.map((summary, i) => renderOutputSection(summary, `output-${i + 1}`));
  const body = html`<main>${renderPageHeader(title, undefined)}${NOTICE}
${sections.map(({ markup }) => markup)}</main>`;
  const charts = sections.flatMap((section) => section.charts);
  return renderHtmlPage(title, body, charts);
}

function renderOutputSection(summary: OutputSummary, id: string) {
  const { source, tool, machine, metrics, benchmarks, notes } = summary;
  const shared = benchmarks[0]!.conditions.filter((condition) =>
    benchmarks.every(({ conditions }) => conditions.includes(condition)),
  );
  // Shared conditions are stated once, so each benchmark keeps only those that differ.
  const rows = benchmarks.map((benchmark) => {
    const conditions = benchmark.conditions.filter((condition) => !shared.includes(condition));
    return { ...benchmark, conditions };
  });
  const facts = [
    formatCountWithNoun(rows.length, "benchmark"),
    ...shared,
    ...Object.entries(machine).map(([name, value]) => `${name}: ${value}`),
  ];
  const byMetric = Map.groupBy(rows, ({ spreads }) => {
    return CHARTED_METRICS.find((name) => spreads.has(name)) ?? [...spreads.keys()][0];
  });
  const charted = metrics.filter(({ name }) => byMetric.has(name)).slice(0, CHARTS_MAX);
  const drawings = charted.map((metric, i) => {
    const drawn = byMetric.get(metric.name)!;
    const chart = createBenchmarkChart(`${id}-${i + 1}`, metric, drawn.slice(0, BARS_MAX));
    const part = `The first ${BARS_MAX} of ${drawn.length} benchmarks; the full table follows.`;
    const caption = drawn.length > BARS_MAX ? part : "In the order of the output.";
    return { chart, markup: renderChart(chart, caption) };
  });
  const warnings = notes.map((note) => html`<p class="failed">${note}</p>`);
  const markup = html`<section class="external" id="${id}"><h2>${tool}: ${source}</h2>
<p class="conditions">${facts.join(" · ")}</p>${warnings}
<div class="charts">${drawings.map((drawing) => drawing.markup)}</div>
${renderBenchmarkTable(rows, metrics)}</section>`;
  return { markup, charts: drawings.map(({ chart }) => chart) };
}

function createBenchmarkChart(
  id: string,
  metric: Metric,
  benchmarks: readonly BenchmarkSummary[],
): BarChart {
  // A package or file that all names begin with would leave no space for what distinguishes them.
  const prefix = /^\S*[./]\S* /.exec(benchmarks[0]!.name.slice(0, 200))?.[0] ?? "";
  const start = benchmarks.every(({ name }) => name.startsWith(prefix)) ? prefix.length : 0;
  const bars = benchmarks.map(({ name, spreads, isUsable, problems }) => {
    const { median, min, max, count } = spreads.get(metric.name)!;
    const label = name.slice(start);
    // Shortening takes quadratic time, so a very long name loses its middle first.
    const ends = label.length > 200 ? label.slice(0, 100) + label.slice(-100) : label;
    return {
      label: shortenText(ends, (text) => text.length <= LABEL_CHARS_MAX),
      slot: 0,
      value: toChartValue(metric, median),
      low: toChartValue(metric, min),
      high: toChartValue(metric, max),
      runs: count,
      ...(isUsable ? {} : { problem: { kind: "unusable", reason: problems.join("; ") } }),
    };
  });
  const { name, unit } = getChartLabel(metric);
  const axis = metric.better === undefined ? "" : `${metric.better} is better`;
  return { kind: "bars", id, title: name, y: unit, axis, subject: "Benchmark", bars };
}

function renderBenchmarkTable(
  benchmarks: readonly BenchmarkSummary[],
  metrics: readonly Metric[],
): Markup {
  const lines = benchmarks.map((benchmark) => {
    const cells = metrics.map(({ name, unit }) => {
      const spread = benchmark.spreads.get(name);
      if (spread === undefined) return ABSENT;
      const [median, min, max] = [spread.median, spread.min, spread.max].map((value) =>
        formatMetric(unit, value),
      );
      const range = min === max ? undefined : html`<small class="range">${min} to ${max}</small>`;
      const count =
        spread.count === benchmark.processes
          ? undefined
          : html`<small class="range">n = ${spread.count}</small>`;
      return html`${median}${range}${count}`;
    });
    const name = html`${benchmark.name}${renderBenchmarkNotes(benchmark)}`;
    return [name, ...cells, benchmark.processes];
  });
  const head = ["Benchmark", ...metrics.map(({ title }) => title), "Processes"];
  return renderTable({ class: "quorums", head, rows: lines });
}

function renderBenchmarkNotes(benchmark: BenchmarkSummary): Markup {
  const { conditions, foundReads = 1, problems, isUsable } = benchmark;
  const found = foundReads < 1 ? [`${formatPercent(foundReads)} of reads found`] : [];
  const notes = [...conditions, ...found].map((note) => html`<small>${note}</small>`);
  if (problems.length === 0) return html`${notes}`;
  const label = isUsable ? "Left out" : "Unusable";
  return html`${notes}<small class="failed"><b>${label}:</b> ${problems.join("; ")}</small>`;
}
