// Implements the button that saves a chart as currently shown. Chart.js draws it again on a canvas
// that produces SVG, so text is saved as text.

import type { Live } from "./page.ts";

interface SvgContext extends CanvasRenderingContext2D {
  getSerializedSvg(fixNamedEntities: boolean): string;
}

/** svgcanvas, which the page loads before this script. */
const { Context } = (globalThis as unknown as { svgcanvas: Svgcanvas }).svgcanvas;

interface Svgcanvas {
  readonly Context: new (size: { width: number; height: number }) => SvgContext;
}

/** The undocumented Chart.js internals that hold a reference to the drawing context. */
interface Drawing {
  ctx: CanvasRenderingContext2D;
  readonly boxes: { ctx: CanvasRenderingContext2D }[];
  readonly _metasets: { readonly controller: { _ctx: CanvasRenderingContext2D } }[];
}

export function svgOf({ chart }: Pick<Live, "chart">): string {
  const { width, height } = chart;
  const drawing = chart as unknown as Drawing;
  const paper = new Context({ width, height });
  const screen = drawing.ctx;
  const drawOn = (ctx: CanvasRenderingContext2D) => {
    for (const part of [drawing, ...drawing.boxes]) part.ctx = ctx;
    for (const { controller } of drawing._metasets) controller._ctx = ctx;
    chart.draw();
  };
  drawOn(paper);
  drawOn(screen);
  return paper.getSerializedSvg(true);
}

export function saveChart(live: Live): void {
  const link = document.createElement("a");
  link.download = `${live.spec.id}.svg`;
  link.href = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(svgOf(live))}`;
  link.click();
}
