// The colours, lines and symbols that several kinds of chart draw themselves.

import type { PointStyle } from "chart.js";
import type { ChartTheme } from "../chart-spec.ts";
import { Chart } from "./page.ts";

type Canvas = CanvasRenderingContext2D;

/** The radius is in pixels, and the rotation is in degrees. */
interface Shape {
  readonly pointStyle: PointStyle;
  readonly radius: number;
  readonly rotation?: number;
  readonly stroke: string;
  readonly fill: string;
}

export function getSlotColour(theme: ChartTheme, slot: number): string {
  return slot < 0 ? theme.muted : theme.palette[slot % theme.palette.length]!;
}

export function drawLine(ctx: Canvas, fromX: number, fromY: number, toX: number, toY: number) {
  ctx.beginPath();
  ctx.moveTo(fromX, fromY);
  ctx.lineTo(toX, toY);
  ctx.stroke();
}

export function drawShape(ctx: Canvas, shape: Shape, { x, y }: { x: number; y: number }): void {
  ctx.save();
  ctx.strokeStyle = shape.stroke;
  ctx.fillStyle = shape.fill;
  ctx.lineWidth = 1.5;
  Chart.helpers.drawPoint(ctx, { ...shape, borderWidth: 1.5 }, x, y);
  ctx.restore();
}
