// The page of trends: one chart per figure over commits, with its levels and change points.

import { chartFigure } from "./chart-figure.ts";
import type { LineChart } from "./chart-spec.ts";
import { significant } from "./charts.ts";
import { html } from "./markup.ts";
import { htmlPage, pageHeader } from "./page.ts";

export interface FigureTrend {
  readonly name: string;
  readonly y: LineChart["y"];
  /** Points from the oldest commit to the newest. */
  readonly points: readonly { readonly commit: string; readonly value: number }[];
  /** Consecutive levels; `from` is the index of the first point of each. */
  readonly levels: readonly { readonly from: number; readonly mean: number }[];
  /** Describes the trend in sentences. */
  readonly caption: string;
}

/** The page as an HTML document. */
export function trendHtml(verdict: string, trends: readonly FigureTrend[]): string {
  const charts = trends.map(trendChart);
  const figures = charts.map((chart, i) => chartFigure(chart, trends[i]!.caption));
  const title = "Figures by commit";
  const body = html`<main>
${pageHeader(title, undefined)}
<div class="verdict" id="verdict"><p>${verdict}</p></div>
<section id="trends"><h2>Each result by the median of its runs</h2>
<p class="legend-text">Dashed: the mean of each level. Diamond: the first result on a new level.</p>
<div class="charts">${figures}</div></section>
</main>`;
  return htmlPage(title, body, charts);
}

function trendChart({ name, y, points, levels }: FigureTrend, index: number): LineChart {
  const values = points.flatMap(({ value }, i) => [i + 1, significant(value)]);
  const means = levels.flatMap(({ from, mean }, i) => {
    const to = levels[i + 1]?.from ?? points.length;
    return [from + 1, significant(mean), to, significant(mean)];
  });
  const changesAt = levels.slice(1).map(({ from }) => from);
  // A logarithmic axis has no place for 0 errors.
  const yLog = points.every(({ value }) => value > 0);
  return {
    kind: "curve",
    id: `trend-${index + 1}`,
    title: name,
    y,
    yLog,
    choices: [],
    x: "results, oldest first",
    places: points.map(({ commit }) => commit),
    series: [
      { label: "median of the runs", slot: 0, dash: "solid", points: values, changesAt },
      { label: "level", slot: -1, dash: "dashed", points: means },
    ],
    views: { "": [0, 1] },
  };
}
