// Renders how stores have aged: their disk and memory across all phases, the table, and the large
// effects.

import { type AgeingStudy, PHASE_NAMES } from "../../analysis/ageing.ts";
import { computeSpread } from "../../analysis/groups.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { DISK_BYTES, ENGINE_MEMORY } from "../../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import { composeAgeingAnswer, MEASURES_TITLE } from "../../text/ageing/answer.ts";
import { buildAgeingTable } from "../../text/ageing/table.ts";
import type { ChartProblem, ChartSeries, LineChart } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { renderDetail, renderHeadline } from "../html/headline.ts";
import { html, type Markup, renderList } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

const CAPTIONS = new Map([
  [DISK_BYTES, "The size after each phase, once the engine is idle."],
  [
    ENGINE_MEMORY,
    "The peak in each phase, less that of the harness. A new process begins at reopen.",
  ],
]);

/** @param alerts the notes that can change the answer */
export function renderAgeingSection(
  studies: readonly AgeingStudy[],
  alerts: Markup | undefined,
): { readonly markup: Markup; readonly charts: readonly LineChart[] } {
  const parts = studies.map((study, i) =>
    renderStudy(study, `ageing-${i + 1}`, i ? undefined : alerts),
  );
  return {
    markup: html`${parts.map(({ markup }) => markup)}`,
    charts: parts.flatMap(({ charts }) => charts),
  };
}

function renderStudy(study: AgeingStudy, id: string, alerts: Markup | undefined) {
  const { headline, effects, measures, scope } = composeAgeingAnswer(study);
  const drawn = [...CAPTIONS].flatMap(([metric, caption]) => {
    const chart = createPhaseChart(study, metric, id);
    return chart.series.length === 0 ? [] : [{ chart, markup: renderChart(chart, caption, false) }];
  });
  const table = buildAgeingTable(study);
  const beside = html`${renderDetail(study.conditionList.join(" · "))}${alerts}`;
  const markup = html`<div class="verdict ageing" id="${id}">${renderHeadline(headline, [], beside)}
<h2 class="visually-hidden">Ageing</h2>
${drawn.map((each) => each.markup)}
${table && html`${renderTable(table)}<p class="legend-text">${table.legend}</p>`}
${renderList(effects, "reasons")}${renderDetail(scope.join(" "))}
${renderDetail(measures.length === 0 ? "" : MEASURES_TITLE)}
${renderList(measures, "reasons")}</div>`;
  return { markup, charts: drawn.map(({ chart }) => chart) };
}

function createPhaseChart({ stores }: AgeingStudy, metric: Metric, id: string): LineChart {
  const names = PHASE_NAMES.filter((name) => stores.some(({ phases }) => phases.has(name)));
  const series = stores.flatMap(({ subject, phases }): ChartSeries[] => {
    const line = { points: [] as number[], ranges: [] as number[] };
    const problems: Record<number, ChartProblem> = {};
    for (const [index, name] of names.entries()) {
      const group = phases.get(name);
      const spread = group && computeSpread(group.rows.map(metric.read));
      if (group === undefined || spread === undefined) continue;
      const problem = findGroupProblem(group, metric);
      if (problem !== undefined) problems[line.points.length / 2] = problem;
      line.points.push(index + 1, spread.median);
      line.ranges.push(spread.min, spread.max);
    }
    const { name: label, slot } = subject;
    return line.points.length === 0 ? [] : [{ label, slot, dash: "solid", ...line, problems }];
  });
  const texts = names.map((name) => name.replace(/^age-/, ""));
  return {
    kind: "sweep",
    id: `${id}-${metric.name}`,
    title: `${metric.title} by phase`,
    yTitle: metric.title,
    x: "phase",
    xScale: { isLog: false, ticks: names.map((_, index) => index + 1), texts },
    xLabels: texts,
    y: "bytes",
    yLog: false,
    choices: [{ name: "Metric", options: ["ageing"], initial: 0 }],
    series,
    views: { "0": series.map((_, index) => index) },
  };
}
