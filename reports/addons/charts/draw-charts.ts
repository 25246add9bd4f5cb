// Exports figures as SVG and PDF files for papers. They are drawn by the report page's own script,
// on a canvas that produces vector output.
//
//  1. A figure is laid out at four pixels per millimetre, so its text has the same size in print
//     at every width.
//  2. Unless a height is given, the figure grows until the plot has its share of the area.
//  3. The file declares its size in millimetres, and text is stored as text, not as outlines.

import type { SKRSContext2D } from "@napi-rs/canvas";
import { Chart, Interaction, registerables } from "chart.js";
import * as helpers from "chart.js/helpers";
import { ReportError } from "../../model/document.ts";
import type { ChartTheme } from "../../page/chart-spec.ts";
import type { PaperChart, PaperSize } from "../../page/charts/paper-chart.ts";
import { createChartTheme } from "../../page/page.ts";

export interface PaperFormat {
  readonly widthMm: number;
  /** By default, the height follows from the content. */
  readonly heightMm?: number | undefined;
  /** The name of an installed font family. */
  readonly font?: string | undefined;
}

export interface DrawnChart {
  readonly svg: Buffer;
  readonly pdf: Buffer;
  /** The area between the axes, as a fraction of the figure. */
  readonly plotShare: number;
  /** Whether some text was too long even when wrapped, and has an ellipsis. */
  readonly isShortened: boolean;
  /** The characters that are drawn as boxes or not at all, because the font lacks them. */
  readonly missingCharacters: readonly string[];
}

/** The functions used from `page/client/paper.ts`, which is compiled with the browser's types. */
interface Drawing {
  setPaperFont(family: string): void;
  suggestHeightPx(chart: PaperChart, widthPx: number, context: object): number;
  buildPaperConfig(
    chart: PaperChart,
    size: PaperSize,
    theme: ChartTheme,
    context: object,
  ): ConstructorParameters<typeof Chart>[1];
}

type Canvas = Awaited<ReturnType<typeof loadCanvas>>;

export const PLOT_SHARE_MIN = 0.6;
const PX_PER_MM = 4;
const POINTS_PER_PX = 72 / 25.4 / PX_PER_MM;
/** A figure does not grow beyond the height of the text on a page. */
const HEIGHT_MAX_PX = 220 * PX_PER_MM;
/** These three have the same metrics, so a viewer of the SVG may use any of them. */
const FONTS = ["Helvetica", "Arial", "Liberation Sans"];
const THEME: ChartTheme = { ...createChartTheme("light"), text: "#000000", muted: "#222222" };

/** Rejects with ReportError REPORT_PACKAGE if the optional canvas package is not installed. */
export async function isFontInstalled(family: string): Promise<boolean> {
  return (await loadCanvas()).GlobalFonts.has(family);
}

/** Rejects with ReportError REPORT_PACKAGE if the optional canvas package is not installed. */
export async function drawCharts(
  charts: readonly PaperChart[],
  format: PaperFormat,
): Promise<DrawnChart[]> {
  const canvas = await loadCanvas();
  const drawing = await loadDrawing();
  const font = format.font ?? FONTS.find((name) => canvas.GlobalFonts.has(name));
  const family = font === undefined ? "sans-serif" : `${JSON.stringify(font)}, sans-serif`;
  drawing.setPaperFont(family);
  const isMissing = createGlyphCheck(canvas, family);
  return charts.map((chart) => {
    const size = chooseSize(canvas, drawing, chart, format);
    const svg = canvas.createCanvas(size.widthPx, size.heightPx, canvas.SvgExportFlag.NoPrettyXML);
    const { plot, text } = draw(drawing, chart, size, svg.getContext("2d"));
    const document = new canvas.PDFDocument({ title: chart.spec.title });
    const page = document.beginPage(size.widthPx * POINTS_PER_PX, size.heightPx * POINTS_PER_PX);
    page.scale(POINTS_PER_PX, POINTS_PER_PX);
    // Disable the transform methods, or Chart.js would reset the scale.
    Object.assign(page, { setTransform: () => {}, resetTransform: () => {} });
    draw(drawing, chart, size, page);
    document.endPage();
    return {
      svg: finishSvg(svg.getContent(), size, chart.spec.id),
      pdf: document.close(),
      plotShare: (plot.width * plot.height) / (size.widthPx * size.heightPx),
      isShortened: text.includes("…"),
      missingCharacters: [...new Set(text.replace(/[\s\p{Cf}]/gu, ""))].filter(isMissing),
    };
  });
}

/** Draws a figure, and returns the size of its plot and all of its text. */
function draw(
  drawing: Drawing,
  chart: PaperChart,
  size: PaperSize,
  context: Pick<SKRSContext2D, "fillText">,
) {
  let text = "";
  const fillText = context.fillText.bind(context);
  context.fillText = (line, x, y) => {
    text += line;
    fillText(line, x, y);
  };
  const { widthPx: width, heightPx: height } = size;
  const surface = { width, height, style: {}, getContext: () => context };
  Object.defineProperty(context, "canvas", { value: surface });
  const config = drawing.buildPaperConfig(chart, size, THEME, context);
  return { plot: new Chart(surface as never, config).chartArea, text };
}

function chooseSize(
  canvas: Canvas,
  drawing: Drawing,
  chart: PaperChart,
  { widthMm, heightMm }: PaperFormat,
): PaperSize {
  const widthPx = widthMm * PX_PER_MM;
  if (heightMm !== undefined) return { widthPx, heightPx: heightMm * PX_PER_MM };
  const createContext = () => canvas.createCanvas(1, 1).getContext("2d");
  let heightPx = Math.ceil(drawing.suggestHeightPx(chart, widthPx, createContext()));
  // The title of the y axis wraps less in a taller figure, so the layout is repeated.
  for (;;) {
    const size = { widthPx, heightPx };
    const { plot } = draw(drawing, chart, size, createContext());
    const share = (plot.width * plot.height) / (widthPx * heightPx);
    // A very narrow figure cannot reach the share, however tall it is.
    const isTallest = heightPx >= Math.min(HEIGHT_MAX_PX, 2 * widthPx);
    if (share >= PLOT_SHARE_MIN + 0.01 || isTallest) return size;
    heightPx = Math.ceil(heightPx * 1.08);
  }
}

/**
 * Returns a function that says whether the font lacks a character. The canvas has no such query, so
 * the character's image is compared with that of a code point that Unicode never assigns.
 */
function createGlyphCheck(canvas: Canvas, family: string): (character: string) => boolean {
  const render = (character: string) => {
    const surface = canvas.createCanvas(32, 32);
    const context = surface.getContext("2d");
    context.font = `20px ${family}`;
    context.fillText(character, 8, 24);
    return Buffer.from(context.getImageData(0, 0, 32, 32).data);
  };
  const missingGlyph = render("\u{10ffff}");
  return (character) => render(character).equals(missingGlyph);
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
  return import(new URL("../../page/client/paper.ts", import.meta.url).href);
}

/**
 * Sets the size of the SVG in millimetres, names fonts for viewers that lack the one used, and
 * prefixes the element IDs with `id` so that they stay unique on a page with several charts.
 */
function finishSvg(svg: Buffer, { widthPx, heightPx }: PaperSize, id: string): Buffer {
  const toMm = (px: number) => `${Number((px / PX_PER_MM).toFixed(2))}mm`;
  const box = `viewBox="0 0 ${widthPx} ${heightPx}"`;
  const frame = `width="${toMm(widthPx)}" height="${toMm(heightPx)}" ${box}`;
  const text = joinWords(svg.toString())
    .replace(/width="[\d.]+" height="[\d.]+"/, frame)
    .replace(/(<text [^>]*font-family="[^"]*)/g, `$1, ${FONTS.join(", ")}, sans-serif`);
  return Buffer.from(text.replace(/(?<= id="|url\(#)/g, `${id}-`));
}

/** A word, an empty element for the space, and the next word, with the same style and baseline. */
const SPLIT_WORDS = new RegExp(
  [
    '<text ([^>]*) x="([^"]+)" y="([^"]+)">([^<]+)</text>',
    '<text \\1 x="" y=""></text>',
    '<text \\1 x="([^,"]+)([^"]*)" y="\\3">',
  ].join("\\s*"),
  "g",
);

/**
 * The canvas writes some lines of text word by word. Joining them keeps a label searchable, and
 * editable as one object. `x` has the position of each character, so the space needs one too.
 */
function joinWords(svg: string): string {
  const joined = svg.replace(SPLIT_WORDS, '<text $1 x="$2$5, $5$6" y="$3">$4 ');
  return joined === svg ? svg : joinWords(joined);
}
