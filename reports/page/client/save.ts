// Implements the button that saves a chart as currently shown. Chart.js draws it again on a canvas
// that produces SVG, so text is saved as text.

import type { LiveChart } from "./page.ts";

interface SvgContext extends CanvasRenderingContext2D {
  getSerializedSvg(fixNamedEntities: boolean): string;
}

/** svgcanvas, which the page loads before this script. */
const { Context } = (globalThis as unknown as { svgcanvas: Svgcanvas }).svgcanvas;

interface Svgcanvas {
  readonly Context: new (size: { width: number; height: number }) => SvgContext;
}

/** The undocumented Chart.js internals that hold a reference to the drawing context. */
interface ChartInternals {
  ctx: CanvasRenderingContext2D;
  readonly boxes: { ctx: CanvasRenderingContext2D }[];
  readonly _metasets: { readonly controller: { _ctx: CanvasRenderingContext2D } }[];
}

export function renderChartSvg({ chart }: Pick<LiveChart, "chart">): string {
  const { width, height } = chart;
  const internals = chart as unknown as ChartInternals;
  const svgContext = new Context({ width, height });
  const screenContext = internals.ctx;
  const drawTo = (ctx: CanvasRenderingContext2D) => {
    for (const part of [internals, ...internals.boxes]) part.ctx = ctx;
    for (const { controller } of internals._metasets) controller._ctx = ctx;
    chart.draw();
  };
  drawTo(svgContext);
  drawTo(screenContext);
  return svgContext.getSerializedSvg(true);
}

export function saveChart(live: LiveChart): void {
  const link = document.createElement("a");
  link.download = `${live.spec.id}.svg`;
  link.href = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(renderChartSvg(live))}`;
  link.click();
}
