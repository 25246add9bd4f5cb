// Exports the charts of a report as SVG and PDF files for papers. They are drawn by the report
// page's own script, on a canvas that produces vector output.
//
//  1. A chart is laid out at four pixels per millimetre, which gives 8.5-point text in an 85 mm
//     column.
//  2. The file declares its width in millimetres, and text is stored as text, not as outlines.

import { Chart, Interaction, registerables } from "chart.js";
import * as helpers from "chart.js/helpers";
import { ReportError } from "../model/document.ts";
import { computeLanesHeight } from "../page/chart-markup.ts";
import type { ChartSpec, ChartTheme } from "../page/chart-spec.ts";
import { createChartTheme } from "../page/page.ts";

export interface DrawnChart {
  readonly svg: Buffer;
  readonly pdf: Buffer;
}

/** The functions used from `page/client/drawing.ts`, which is compiled separately for browsers. */
interface Drawing {
  /** Creates a chart's interactive state. `chosen` has the selected option of each control. */
  createLiveChart(spec: ChartSpec): { readonly chosen: number[] };
  buildChartConfig(
    live: object,
    getTheme: () => ChartTheme,
  ): ConstructorParameters<typeof Chart>[1];
}

const PX_PER_MM = 4;
const POINTS_PER_MM = 72 / 25.4;
const HEIGHT_TO_WIDTH_RATIO = 0.7;
const BAR_PX = 30;
const BARS_FRAME_PX = 60;

/**
 * Draws each chart as SVG and PDF. Rejects with ReportError REPORT_PACKAGE if the optional canvas
 * package is not installed.
 *
 * @param options for each chart, the index of the selected option in each of its controls.
 */
export async function drawCharts(
  specs: readonly ChartSpec[],
  options: readonly (readonly number[])[],
  widthMm: number,
): Promise<DrawnChart[]> {
  const { createCanvas, PDFDocument, SvgExportFlag } = await loadCanvas();
  const drawing = await loadDrawing();
  const theme = createChartTheme("light");
  const width = widthMm * PX_PER_MM;
  const scale = POINTS_PER_MM / PX_PER_MM;
  return specs.map((spec, index) => {
    const height = computeHeight(spec, width);
    const draw = (context: object) => {
      const live = drawing.createLiveChart(addDashPatterns(spec));
      live.chosen.splice(0, live.chosen.length, ...options[index]!);
      const config = drawing.buildChartConfig(live, () => theme);
      const staticOptions = { responsive: false, devicePixelRatio: 1, events: [] };
      const surface = { width, height, style: {}, getContext: () => context };
      Object.defineProperty(context, "canvas", { value: surface });
      const staticConfig = { ...config, options: { ...config.options, ...staticOptions } };
      new Chart(surface as never, staticConfig as typeof config);
    };
    const svg = createCanvas(width, height, SvgExportFlag.NoPrettyXML);
    draw(svg.getContext("2d"));
    const document = new PDFDocument({ title: spec.title });
    const page = document.beginPage(width * scale, height * scale);
    page.scale(scale, scale);
    // Disable the transform methods, or Chart.js would reset the scale.
    draw(Object.assign(page, { setTransform: () => {}, resetTransform: () => {} }));
    document.endPage();
    return {
      svg: finishSvg(svg.getContent(), [width, height], spec.id),
      pdf: document.close(),
    };
  });
}

function computeHeight(spec: ChartSpec, width: number): number {
  if (spec.kind === "bars") return BARS_FRAME_PX + BAR_PX * spec.bars.length;
  // Lanes are the strips next to a time chart that show events such as compactions.
  const hasNoLanes = spec.kind === "heat" || spec.kind === "compare";
  return Math.round(width * HEIGHT_TO_WIDTH_RATIO) + (hasNoLanes ? 0 : computeLanesHeight(spec));
}

const DASHES = ["solid", "dashed", "dotted", "dash-dotted"] as const;

/**
 * Gives distinct dash patterns to lines that differ only in colour (`slot`, an index into the
 * palette), for greyscale printing.
 */
function addDashPatterns(spec: ChartSpec): ChartSpec {
  if (!("series" in spec) || spec.series.some(({ dash }) => dash !== "solid")) return spec;
  const slots = [...new Set(spec.series.map(({ slot }) => slot))];
  const series = spec.series.map((line) => {
    return { ...line, dash: DASHES[slots.indexOf(line.slot) % DASHES.length]! };
  });
  return { ...spec, series };
}

async function loadCanvas() {
  try {
    return await import("@napi-rs/canvas");
  } catch (cause) {
    const advice = "npm install @napi-rs/canvas";
    const requirement = "drawing charts requires the package @napi-rs/canvas";
    const message = `${requirement}, which failed to load: ${advice}`;
    throw new ReportError("REPORT_PACKAGE", message, undefined, cause);
  }
}

async function loadDrawing(): Promise<Drawing> {
  Chart.register(...registerables);
  // The client script expects Chart.js as a global, as it is in the browser.
  Object.assign(globalThis, { Chart: Object.assign(Chart, { helpers, Interaction }) });
  return import(new URL("../page/client/drawing.ts", import.meta.url).href);
}

/**
 * Sets the size of the SVG in millimetres, and prefixes its element IDs with `id` so that they stay
 * unique on a page with several charts.
 */
function finishSvg(svg: Buffer, sizes: readonly number[], id: string): Buffer {
  const [width, height] = sizes.map((px) => `${Number((px / PX_PER_MM).toFixed(2))}mm`);
  const frame = `width="${width}" height="${height}" viewBox="0 0 ${sizes.join(" ")}"`;
  const text = svg.toString().replace(/width="[\d.]+" height="[\d.]+"/, frame);
  return Buffer.from(text.replace(/(?<= id="|url\(#)/g, `${id}-`));
}
