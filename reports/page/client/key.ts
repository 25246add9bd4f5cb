// Draws the marks of faults, and lists the key to a chart's symbols. The key is part of the legend,
// so that an exported chart has it too. Lanes of events need none, since their labels name them.

import type { PointStyle } from "chart.js";
import type { ChartSeries, ChartSpec, ChartTheme, Lane } from "../chart-spec.ts";
import type { LiveChart } from "./page.ts";
import { drawShape, getSlotColour } from "./shapes.ts";

const KEY_SYMBOLS = {
  fault: { text: "fault", pointStyle: "triangle", rotation: 180 },
  down: { text: "away", pointStyle: "line", rotation: 0 },
  detected: { text: "detected", pointStyle: "rectRot", rotation: 0 },
  returned: { text: "returned", pointStyle: "triangle", rotation: 90 },
  current: { text: "caught up", pointStyle: "circle", rotation: 0 },
  errors: { text: "errors", pointStyle: "crossRot", rotation: 0 },
} satisfies Record<string, { text: string; pointStyle: PointStyle; rotation: number }>;

export type KeySymbol = keyof typeof KEY_SYMBOLS;

export interface KeyEntry {
  readonly text: string;
  readonly symbol: KeySymbol;
}

/** Lists the symbols that a chart has while it shows these lines and lanes. */
export function listKeyEntries(
  spec: ChartSpec,
  lines: readonly ChartSeries[],
  lanes: readonly Lane[],
): KeyEntry[] {
  if (spec.kind !== "time") return [];
  const shown: KeySymbol[] = lanes.flatMap(({ outages }) => outages?.steps ?? []);
  if (lines.some(({ errorsAt }) => errorsAt?.length)) shown.push("errors");
  const symbols = (Object.keys(KEY_SYMBOLS) as KeySymbol[]).filter((it) => shown.includes(it));
  return [
    ...(spec.faultMarks ?? []).map(({ text, step }) => ({ text, symbol: step })),
    ...symbols.map((symbol) => ({ text: KEY_SYMBOLS[symbol].text, symbol })),
  ];
}

export function drawKeySymbol(
  ctx: CanvasRenderingContext2D,
  theme: ChartTheme,
  symbol: KeySymbol,
  at: { x: number; y: number },
  colour = theme.text,
): void {
  const fill = symbol === "current" ? theme.background : colour;
  drawShape(ctx, { ...KEY_SYMBOLS[symbol], radius: 4.5, stroke: colour, fill }, at);
}

/** Draws each mark as a dashed line through the plot, with its symbol at the top. */
export function drawFaultMarks({ spec, chart }: LiveChart, theme: ChartTheme): void {
  if (spec.kind !== "time") return;
  const { ctx, chartArea, scales } = chart;
  for (const { step, times } of spec.faultMarks ?? []) {
    for (const { seconds, slot } of times) {
      if (seconds > scales.x!.max) continue;
      const colour = slot < 0 ? theme.text : getSlotColour(theme, slot);
      const x = scales.x!.getPixelForValue(seconds);
      ctx.save();
      ctx.fillStyle = colour;
      for (let y = chartArea.top; y + 4 <= chartArea.bottom; y += 7) ctx.fillRect(x - 0.5, y, 1, 4);
      ctx.restore();
      drawKeySymbol(ctx, theme, step, { x, y: chartArea.top }, colour);
    }
  }
}
