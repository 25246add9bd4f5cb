// The trend page: one chart per metric over commits, with its change points and the levels
// (segments with a constant mean) between them.

import type { LineChart } from "./chart-spec.ts";
import { renderChart } from "./charts/chart-markup.ts";
import { roundForChart } from "./charts/charts.ts";
import { html } from "./html/markup.ts";
import { renderHtmlPage, renderPageHeader } from "./page.ts";

export interface MetricTrend {
  readonly name: string;
  readonly y: LineChart["y"];
  /** Points from the oldest commit to the newest. */
  readonly points: readonly { readonly commit: string; readonly value: number }[];
  /** Consecutive levels; `from` is the index of the first point of each. */
  readonly levels: readonly { readonly from: number; readonly mean: number }[];
  /** Text that describes the trend. */
  readonly caption: string;
}

/** Renders the trend page as an HTML document. */
export function renderTrendPage(verdict: string, trends: readonly MetricTrend[]): string {
  const charts = trends.map(createTrendChart);
  const chartMarkup = charts.map((chart, i) => renderChart(chart, trends[i]!.caption));
  const title = "Metrics by commit";
  const body = html`<main>
${renderPageHeader(title, undefined)}
<div class="verdict" id="verdict"><p>${verdict}</p></div>
<section id="trends"><h2>Median of each result's runs</h2>
<p class="legend-text">Dashed: the mean between change points. Diamond: a change point.</p>
<div class="charts">${chartMarkup}</div></section>
</main>`;
  return renderHtmlPage(title, body, charts);
}

function createTrendChart({ name, y, points, levels }: MetricTrend, index: number): LineChart {
  const values = points.flatMap(({ value }, i) => [i + 1, roundForChart(value)]);
  const means = levels.flatMap(({ from, mean }, i) => {
    const to = levels[i + 1]?.from ?? points.length;
    return [from + 1, roundForChart(mean), to, roundForChart(mean)];
  });
  const changesAt = levels.slice(1).map(({ from }) => from);
  // A logarithmic axis cannot show 0, which is a common error count.
  const yLog = points.every(({ value }) => value > 0);
  return {
    kind: "curve",
    id: `trend-${index + 1}`,
    title: name,
    y,
    yLog,
    choices: [],
    x: "results, oldest first",
    xLabels: points.map(({ commit }) => commit),
    series: [
      { label: "median of the runs", slot: 0, dash: "solid", points: values, changesAt },
      { label: "level", slot: -1, dash: "dashed", points: means },
    ],
    views: { "": [0, 1] },
  };
}
