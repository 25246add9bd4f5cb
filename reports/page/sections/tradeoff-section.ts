// Renders why engines differ: the table of their costs, a sentence on each engine, and a chart in
// which each engine is a line across the costs. Two lines cross where the engines make a trade.

import {
  type EngineTradeoffs,
  findCostGroup,
  listEngineTradeoffs,
  listTradedCosts,
  type TradedCost,
  type TradedCostName,
} from "../../analysis/engine-tradeoffs.ts";
import type { ComparisonSet, Subject } from "../../analysis/groups.ts";
import { summarizeMetric } from "../../analysis/metrics/summary.ts";
import { formatCountWithNoun } from "../../format.ts";
import {
  buildTradeoffTable,
  describeEngineTraits,
  describeTradeoffSources,
  explainUnusableCosts,
} from "../../text/engine-tradeoffs.ts";
import { capitalize } from "../../text/lead-text.ts";
import type { ChartSeries, ChartSpec, LineChart } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { roundForChart } from "../charts/charts.ts";
import { html, type Markup, renderList, renderPanel, renderSubjectName } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

const CAPTION = "Lower is better. Lines cross where one engine gains what another gives up.";

const AXIS_LABELS: Readonly<Record<TradedCostName, string>> = {
  writes: "write ampl.",
  getBytes: "bytes/get",
  gets: "reads/get",
  scans: "reads/scan",
  space: "space",
  memory: "memory",
};

const LEGEND =
  "Amplification is bytes in files per byte of data; for writes it covers all runs together. " +
  "Bloom skips are the reads per get that filters avoided. A dash is a value that the engine " +
  "does not report.";

export function renderTradeoffSection(
  sets: readonly ComparisonSet[],
): { readonly markup: Markup; readonly charts: readonly ChartSpec[] } | undefined {
  const [first, ...others] = listEngineTradeoffs(sets);
  if (first === undefined) return undefined;
  const chart = createTradeoffChart(first);
  const count = formatCountWithNoun(others.length, "table");
  const more = html`${others.map(renderCosts)}`;
  const markup = html`<section id="why"><h2>Why the engines differ</h2>
<div class="why"><div>${renderCosts(first)}</div>
${chart && renderChart(chart, CAPTION)}</div>
<p class="legend-text">${LEGEND}</p>
${others.length > 0 ? renderPanel("why-more", "Other conditions", count, more) : undefined}
</section>`;
  return { markup, charts: chart ? [chart] : [] };
}

function renderCosts(tradeoffs: EngineTradeoffs): Markup {
  const { head, rows } = buildTradeoffTable(tradeoffs);
  const table = renderTable({
    head,
    rows: rows.map(([, ...cells], i) => [renderSubjectName(tradeoffs.engines[i]!), ...cells]),
    caption: capitalize(describeTradeoffSources(tradeoffs)),
  });
  const sentences = [...describeEngineTraits(tradeoffs), ...explainUnusableCosts(tradeoffs)];
  return html`${table}${renderList(sentences, "reasons")}`;
}

/** An engine that hardly reads files at all would push the others off the scale. */
const FACTOR_MAX = 1000;

function createTradeoffChart(tradeoffs: EngineTradeoffs): LineChart | undefined {
  const costs = listTradedCosts(tradeoffs).filter(({ values }) => {
    return Math.max(...values.values()) < FACTOR_MAX * Math.min(...values.values());
  });
  if (costs.length < 2) return undefined;
  const series = tradeoffs.engines.map((engine) => buildLine(engine, costs));
  const texts = costs.map(({ name }) => AXIS_LABELS[name]);
  return {
    kind: "sweep",
    id: "engine-costs",
    title: "What each engine trades",
    x: "cost",
    xLabels: texts,
    xScale: { isLog: false, ticks: costs.map((_, i) => i + 1), texts },
    y: "times",
    yTitle: "× lowest",
    yLog: true,
    choices: [],
    series,
    views: { "": series.map((_, i) => i) },
  };
}

function buildLine(engine: Subject, costs: readonly TradedCost[]): ChartSeries {
  const spreads = costs.map((cost) => {
    const group = findCostGroup(cost, engine);
    if (group === undefined || !cost.values.has(group)) return undefined;
    const lowest = Math.min(...cost.values.values());
    const { median, min, max } = summarizeMetric(group.rows, cost.metric)!;
    return { median: median / lowest, min: min / lowest, max: max / lowest };
  });
  const gapsAt = spreads.flatMap((spread, i) => (spread === undefined ? i : []));
  return {
    label: engine.name,
    slot: engine.slot,
    dash: "solid",
    points: spreads.flatMap((spread, i) => [i + 1, roundForChart(spread?.median ?? 1)]),
    ranges: spreads.flatMap((spread) => [spread?.min ?? 1, spread?.max ?? 1].map(roundForChart)),
    ...(gapsAt.length > 0 && { gapsAt }),
  };
}
