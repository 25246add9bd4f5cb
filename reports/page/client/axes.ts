// Builds the axes of all kinds of chart. Chart.js clips text that is too long, so titles and ticks
// are measured against the space that the axis gets.

import type { CartesianScaleOptions, Scale } from "chart.js";
import { formatBytes, formatNanoseconds, formatRate } from "../../format.ts";
import type { ChartTheme, ChartUnit } from "../chart-spec.ts";
import { shortenText, wrapText } from "./label-lines.ts";
import { type Axis, Chart } from "./page.ts";

const TITLE_LINES_MAX = 3;
const TICK_GAP_PX = 5;

const UNIT_FORMATS: Readonly<Record<ChartUnit, (value: number) => string>> = {
  rate: formatRate,
  times: formatRate,
  count: formatRate,
  nanoseconds: formatNanoseconds,
  bytes: formatBytes,
  percent: (value) => `${Number(value.toPrecision(3))} %`,
};

/** Formats a value as the tables do, but with a plain space, which every font has. */
export function formatChartValue(value: number, unit: ChartUnit): string {
  return UNIT_FORMATS[unit](value).replace("\u202f", " ");
}

/** Formats a value for an axis tick, without trailing zeros. */
export function formatTick(value: number | string, unit: ChartUnit): string {
  return formatChartValue(Number(value), unit).replace(/\.0+(?= |$)|(\.\d*[1-9])0+(?= |$)/, "$1");
}

/** Returns the font of all text in a chart, as a canvas expects it. */
export function getChartFont(): string {
  return `${Chart.defaults.font.size}px ${Chart.defaults.font.family}`;
}

export function measureTextPx(ctx: CanvasRenderingContext2D, text: string): number {
  const { font } = ctx;
  ctx.font = getChartFont();
  const { width } = ctx.measureText(text);
  ctx.font = font;
  return width;
}

/** The title is wrapped to the length of the axis, and says so if the scale is logarithmic. */
export function buildAxis(theme: ChartTheme, title: string, overrides: Axis): Axis {
  // `unwrapped` is not an option of Chart.js: `fitTitle` derives `text` from it in each layout.
  const titleOptions = { unwrapped: title, color: theme.muted };
  return {
    grid: { color: theme.grid, tickColor: theme.grid },
    border: { color: theme.grid },
    title: titleOptions,
    beforeFit: fitTitle,
    ...overrides,
    ticks: { color: theme.muted, maxRotation: 0, ...overrides?.ticks },
  } as Axis;
}

function fitTitle(scale: Scale): void {
  const { title, stack } = scale.options as CartesianScaleOptions;
  const { unwrapped } = title as unknown as { unwrapped: string };
  // The no-break space keeps the note on one line.
  const note = scale.type === "logarithmic" ? " (log\u00a0scale)" : "";
  // Chart.js lays out a stacked axis as if it had half of the chart's height; it then gets more.
  // In a low chart, the legend takes that gain.
  const heightPx = scale.maxHeight * (stack === "plot" ? 1.5 : 1);
  const lengthPx = scale.isHorizontal() ? scale.maxWidth - 16 : heightPx;
  const wrap = (text: string) => {
    return wrapText(text, (line) => measureTextPx(scale.ctx, line) <= lengthPx);
  };
  const text = shortenText(`${unwrapped}${note}`.trim(), (shortened) => {
    return wrap(shortened).length <= TITLE_LINES_MAX;
  });
  title.display = text !== "";
  title.text = wrap(text).map((line) => line.replaceAll("\u00a0", " "));
}

/**
 * Puts ticks at those of the ascending `values` whose labels do not overlap. Chart.js can skip
 * ticks itself, but it assumes that they are evenly spaced.
 */
export function buildFixedTicks(values: readonly number[], format: (value: number) => string) {
  return {
    ticks: { autoSkip: false, callback: (value: number | string) => format(Number(value)) },
    afterBuildTicks: (scale: Scale) => placeTicks(scale, values, format),
  };
}

function placeTicks(
  scale: Scale,
  values: readonly number[],
  format: (value: number) => string,
): void {
  const project = scale.type === "logarithmic" ? Math.log : Number;
  const min = project(scale.min);
  const max = project(scale.max);
  const getHalfWidthPx = (value: number) => measureTextPx(scale.ctx, format(value)) / 2;
  // The axis ends early enough for the last label to fit.
  const lengthPx = scale.maxWidth - getHalfWidthPx(values.at(-1) ?? 0);
  let freeFromPx = Number.NEGATIVE_INFINITY;
  scale.ticks = values.flatMap((value) => {
    const centrePx = (lengthPx * (project(value) - min)) / (max - min);
    if (centrePx - getHalfWidthPx(value) < freeFromPx) return [];
    freeFromPx = centrePx + getHalfWidthPx(value) + TICK_GAP_PX;
    return [{ value }];
  });
}
