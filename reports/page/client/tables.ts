// Shows the data of a chart as a table, for readers who cannot see the chart. The table is built
// from the visible series when it is opened, so the HTML file contains each value only once.

import type { BarChart, ChartSeries, FigureUnit, LineChart } from "../chart-spec.ts";
import { compareLines } from "./compare-table.ts";
import { labelBar } from "./label-lines.ts";
import { figureText, rangeOf, unitOf } from "./lines.ts";
import type { Live } from "./page.ts";

/** Rows of cells. The first row is the header, and the first cell of each row is its title. */
type Lines = string[][];

/** Fills a chart's table if the table is open. */
export function fillTable(live: Live): void {
  const place = document.getElementById(`${live.spec.id}-table`);
  if (place === null || place.parentElement!.matches("details:not([open])")) return;
  const { spec } = live;
  if (spec.kind === "heat") return;
  if (spec.kind === "compare") {
    place.replaceChildren(tableOf(compareLines(live)));
    return;
  }
  if (spec.kind === "bars") {
    place.replaceChildren(tableOf(barLines(spec)));
    return;
  }
  const shown = (spec.views[live.chosen.join(",")] ?? []).map((index) => spec.series[index]!);
  if (spec.kind === "sweep") {
    place.replaceChildren(tableOf(sweepLines(spec, shown, unitOf(live))));
    return;
  }
  const write = spec.kind === "percentiles" ? percentileLines : pointLines;
  place.replaceChildren(tableOf(write(spec, shown)));
}

function barLines({ bars, y }: BarChart): Lines {
  const text = (value: number | undefined) => (value === undefined ? "–" : figureText(value, y));
  const isPredicted = bars.some((bar) => bar.predicted !== undefined);
  const head = ["Store", "Median", "Lowest", "Highest", "Runs"];
  const lines = bars.map((bar) => {
    const figures = [text(bar.value), text(bar.low), text(bar.high), String(bar.runs)];
    return [labelBar(bar), ...figures, ...(isPredicted ? [text(bar.predicted)] : [])];
  });
  return [isPredicted ? [...head, "Predicted"] : head, ...lines];
}

/** The values are exact, since the curves have points at all ticks. */
function percentileLines(spec: LineChart, shown: readonly ChartSeries[]): Lines {
  const yAt = ({ points }: ChartSeries, x: number) => {
    for (let i = 0; i < points.length; i += 2) {
      if (points[i] === x) return figureText(points[i + 1]!, spec.y);
    }
    return "–";
  };
  const lines = [50, 90, 99, 99.9, 99.99, 99.999].map((tick) => {
    const x = Number((100 / (100 - tick)).toPrecision(8));
    return [`${tick} %`, ...shown.map((line) => yAt(line, x))];
  });
  const last = shown.map(({ points }) => figureText(points[points.length - 1]!, spec.y));
  return [["Percentile", ...shown.map(({ label }) => label)], ...lines, ["100 %", ...last]];
}

/** Returns one row for each value of the swept setting. */
function sweepLines(spec: LineChart, shown: readonly ChartSeries[], unit: FigureUnit): Lines {
  const cell = (line: ChartSeries, x: number) => {
    const index = line.points.findIndex((value, i) => i % 2 === 0 && value === x) / 2;
    if (index < 0 || line.gapsAt?.includes(index)) return "–";
    const [low, high] = rangeOf(line, index);
    const text = figureText(line.points[2 * index + 1]!, unit);
    const range = low === high ? "" : ` (${figureText(low!, unit)} to ${figureText(high!, unit)})`;
    const problem = line.problems?.[index];
    return `${text}${range}${problem === undefined ? "" : `; unusable: ${problem.reason}`}`;
  };
  const { ticks, texts } = spec.xScale!;
  const lines = ticks.map((x, i) => [texts[i]!, ...shown.map((line) => cell(line, x))]);
  return [[spec.x!, ...shown.map(({ label }) => label)], ...lines];
}

/** Each point has a row with its own x value, since runs have different timestamps. */
function pointLines(spec: LineChart, shown: readonly ChartSeries[]): Lines {
  const isTime = spec.kind === "time";
  const length = Math.max(0, ...shown.map(({ points }) => points.length / 2));
  const remarkOn = ({ warmupEnd = 0, knee, changesAt }: ChartSeries, index: number, x: number) => {
    if (isTime && x <= warmupEnd) return ", warm-up";
    if (changesAt?.includes(index)) return ", change point";
    return knee === index ? ", knee" : "";
  };
  const cell = (line: ChartSeries, index: number) => {
    const { points } = line;
    const [x, y] = [points[2 * index], points[2 * index + 1]];
    if (x === undefined || y === undefined) return "–";
    const rate = spec.places?.[x - 1] ?? figureText(x, "rate");
    const place = isTime ? `${x.toFixed(1)} s` : rate;
    return `${figureText(y, spec.y)} at ${place}${remarkOn(line, index, x)}`;
  };
  const lines = Array.from({ length }, (_, index) => {
    return [String(index + 1), ...shown.map((line) => cell(line, index))];
  });
  return [["Point", ...shown.map(({ label }) => label)], ...lines];
}

function tableOf(lines: Lines): HTMLElement {
  const create = (name: string, scope?: string) => {
    const element = document.createElement(name);
    if (scope !== undefined) element.setAttribute("scope", scope);
    return element;
  };
  const table = create("table");
  lines.forEach((texts, index) => {
    const row = create("tr");
    texts.forEach((text, column) => {
      const scope = index === 0 ? "col" : column === 0 ? "row" : undefined;
      const cell = create(scope === undefined ? "td" : "th", scope);
      if (index === 0 && column > 0) cell.setAttribute("class", "n");
      cell.textContent = text;
      row.append(cell);
    });
    table.append(row);
  });
  return table;
}
