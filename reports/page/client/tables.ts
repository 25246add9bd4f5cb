// Shows the data of a chart as a table, for readers who cannot see the chart. The table is built
// from the visible series when it is opened, so the HTML file contains each value only once.

import { labelProblems } from "../../text/wrong-work.ts";
import type { BarChart, ChartSeries, ChartUnit, LineChart } from "../chart-spec.ts";
import { formatChartValue } from "./axes.ts";
import { buildComparisonRows } from "./compare-table.ts";
import { formatBarLabel } from "./label-lines.ts";
import { getPointRange, getShownSeries, getShownUnit } from "./lines.ts";
import type { LiveChart } from "./page.ts";

/** Rows of cells. The first row is the header, and the first cell of each row is its title. */
type TableRows = string[][];

/** Fills a chart's table if the table is open. */
export function fillTable(live: LiveChart): void {
  const container = document.getElementById(`${live.spec.id}-table`);
  if (container === null || container.parentElement!.matches("details:not([open])")) return;
  container.replaceChildren(createTable(buildRows(live)));
}

function buildRows(live: LiveChart): TableRows {
  const { spec } = live;
  if (spec.kind === "heat" || spec.kind === "tradeoff") return [];
  if (spec.kind === "compare") return buildComparisonRows(live);
  if (spec.kind === "bars")
    return (spec.margin === undefined ? buildBarRows : buildEffectRows)(spec);
  const shown = getShownSeries(live);
  if (spec.kind === "sweep") return buildSweepRows(spec, shown, getShownUnit(live));
  return (spec.kind === "percentiles" ? buildPercentileRows : buildPointRows)(spec, shown);
}

function buildBarRows({ bars, y, subject = "Store" }: BarChart): TableRows {
  const format = (value: number | undefined) =>
    value === undefined ? "–" : formatChartValue(value, y);
  const isPredicted = bars.some((bar) => bar.predicted !== undefined);
  const head = [subject, "Median", "Lowest", "Highest", "Runs"];
  const lines = bars.map((bar) => {
    const median = [format(bar.value), bar.remark ?? []].flat().join(" ");
    const cells = [median, format(bar.low), format(bar.high), String(bar.runs)];
    return [formatBarLabel(bar), ...cells, ...(isPredicted ? [format(bar.predicted)] : [])];
  });
  return [isPredicted ? [...head, "Predicted"] : head, ...lines];
}

function buildEffectRows({ bars }: BarChart): TableRows {
  const format = (value: number) => formatChartValue(value, "times");
  const lines = bars.map(({ label, value, low, high, remark = "" }) => {
    return [label, format(value), high > low ? `${format(low)} to ${format(high)}` : "–", remark];
  });
  return [["Effect", "Ratio", "Interval", "Verdict"], ...lines];
}

/** The values are exact, since the curves have points at all ticks. */
function buildPercentileRows(spec: LineChart, shown: readonly ChartSeries[]): TableRows {
  const formatYAt = ({ points }: ChartSeries, x: number) => {
    for (let i = 0; i < points.length; i += 2) {
      if (points[i] === x) return formatChartValue(points[i + 1]!, spec.y);
    }
    return "–";
  };
  const lines = [50, 90, 99, 99.9, 99.99, 99.999].map((tick) => {
    const x = Number((100 / (100 - tick)).toPrecision(8));
    return [`${tick} %`, ...shown.map((line) => formatYAt(line, x))];
  });
  const last = shown.map(({ points }) => formatChartValue(points[points.length - 1]!, spec.y));
  return [["Percentile", ...shown.map(({ label }) => label)], ...lines, ["100 %", ...last]];
}

/** Returns one row for each value of the swept setting. */
function buildSweepRows(
  spec: LineChart,
  shown: readonly ChartSeries[],
  unit: ChartUnit,
): TableRows {
  const formatCell = (line: ChartSeries, x: number) => {
    const index = line.points.findIndex((value, i) => i % 2 === 0 && value === x) / 2;
    if (index < 0 || line.gapsAt?.includes(index)) return "–";
    const [low, high] = getPointRange(line, index);
    const text = formatChartValue(line.points[2 * index + 1]!, unit);
    const range =
      low === high ? "" : ` (${formatChartValue(low!, unit)} to ${formatChartValue(high!, unit)})`;
    const problem = line.problems?.[index];
    const note = problem === undefined ? "" : `; ${labelProblems([problem], "unusable: ")}`;
    const remark = line.remarks?.[index];
    return `${text}${range}${remark ? ` ${remark}` : ""}${note}`;
  };
  const { ticks, texts } = spec.xScale!;
  const lines = ticks.map((x, i) => [texts[i]!, ...shown.map((line) => formatCell(line, x))]);
  return [[spec.x!, ...shown.map(({ label }) => label)], ...lines];
}

/** Each point has a row with its own x value, since runs have different timestamps. */
function buildPointRows(spec: LineChart, shown: readonly ChartSeries[]): TableRows {
  const isTime = spec.kind === "time";
  const length = Math.max(0, ...shown.map(({ points }) => points.length / 2));
  const formatAnnotation = (
    { warmupEnd = 0, changesAt }: ChartSeries,
    index: number,
    x: number,
  ) => {
    if (isTime && x <= warmupEnd) return ", warm-up";
    return changesAt?.includes(index) ? ", change point" : "";
  };
  const formatCell = (line: ChartSeries, index: number) => {
    const { points } = line;
    const x = points[2 * index];
    const y = points[2 * index + 1];
    if (x === undefined || y === undefined) return "–";
    const position = isTime ? `${x.toFixed(1)} s` : spec.xLabels![x - 1];
    return `${formatChartValue(y, spec.y)} at ${position}${formatAnnotation(line, index, x)}`;
  };
  const lines = Array.from({ length }, (_, index) => {
    return [String(index + 1), ...shown.map((line) => formatCell(line, index))];
  });
  return [["Point", ...shown.map(({ label }) => label)], ...lines];
}

function createTable(lines: TableRows): HTMLElement {
  const table = document.createElement("table");
  lines.forEach((texts, index) => {
    const row = table.insertRow();
    texts.forEach((text, column) => {
      const scope = index === 0 ? "col" : column === 0 ? "row" : undefined;
      const cell = row.appendChild(document.createElement(scope ? "th" : "td"));
      if (scope) cell.scope = scope;
      if (index === 0 && column > 0) cell.className = "n";
      cell.textContent = text;
    });
  });
  return table;
}
