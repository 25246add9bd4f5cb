// Measures an exported SVG as a viewer would see it, without the layout of the code that drew it.

import { createCanvas } from "@napi-rs/canvas";

export interface TextBox {
  readonly text: string;
  readonly points: number;
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
}

const context = createCanvas(1, 1).getContext("2d");

export function measureSvg(svg: string) {
  const [width, height] = parseNumbers(readAttribute(svg, "viewBox")).slice(2) as [number, number];
  const pointsPerUnit = ((Number.parseFloat(readAttribute(svg, "width")) / 25.4) * 72) / width;
  const texts = [...svg.matchAll(/<text([^>]*)>([^<]+)<\/text>/g)].map(([, attributes, text]) => {
    return measureText(attributes!, text!, pointsPerUnit);
  });
  // The longest straight lines are the axes and the grid, which span the plot.
  const lines = [...svg.matchAll(/ d="M([\d.]+) ([\d.]+)L([\d.]+) ([\d.]+)"/g)].map((match) => {
    const [x0, y0, x1, y1] = match.slice(1).map(Number) as [number, number, number, number];
    return { across: Math.abs(x1 - x0), down: Math.abs(y1 - y0) };
  });
  const plotWidth = Math.max(...lines.map(({ across }) => across));
  const plotHeight = Math.max(...lines.map(({ down }) => down));
  return { width, height, texts, plotShare: (plotWidth * plotHeight) / (width * height) };
}

function measureText(attributes: string, text: string, pointsPerUnit: number): TextBox {
  const size = Number(readAttribute(attributes, "font-size"));
  const xs = parseNumbers(readAttribute(attributes, "x"));
  const [baseline = 0] = parseNumbers(readAttribute(attributes, "y"));
  context.font = `${size}px ${readAttribute(attributes, "font-family")}`;
  const end = xs.at(-1)! + context.measureText([...text].at(-1)!).width;
  const transform = parseNumbers(readAttribute(attributes, "transform"));
  const [a = 1, b = 0, c = 0, d = 1, e = 0, f = 0] =
    transform.length === 6 ? transform : [1, 0, 0, 1, ...transform];
  // Capital letters rise by 0.72 of the font size, and descenders fall by 0.2.
  const top = baseline - 0.72 * size;
  const bottom = baseline + 0.2 * size;
  const across = [a * xs[0]! + c * top + e, a * end + c * bottom + e];
  const down = [b * xs[0]! + d * top + f, b * end + d * bottom + f];
  return {
    text,
    points: size * pointsPerUnit,
    left: Math.min(...across),
    right: Math.max(...across),
    top: Math.min(...down),
    bottom: Math.max(...down),
  };
}

function readAttribute(markup: string, name: string): string {
  return new RegExp(` ${name}="([^"]*)"`).exec(markup)?.[1] ?? "";
}

function parseNumbers(text: string): number[] {
  return (text.match(/-?[\d.]+(?:e[-+]?\d+)?/g) ?? []).map(Number);
}
