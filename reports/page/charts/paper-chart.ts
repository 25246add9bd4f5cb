// A figure is one view of a chart, labelled to stand on its own in a paper. `charts` creates it
// (reports/addons/charts/chart-labels.ts), and client/paper.ts lays it out.

import type { ChartSeries, ChartSpec } from "../chart-spec.ts";

export interface LegendEntry {
  readonly text: string;
  /** The line's colour and marker, as an index into the palette; negative for plain grey. */
  readonly slot: number;
  /** The sample in front of the text: a line with this dash pattern, or a diamond. */
  readonly sample: ChartSeries["dash"] | "diamond" | "hollow diamond";
}

export interface PaperChart {
  readonly spec: ChartSpec;
  readonly legend: readonly LegendEntry[];
  /** These replace the titles that the axes have in the page. */
  readonly xTitle?: string | undefined;
  readonly yTitle?: string | undefined;
}

export interface PaperSize {
  readonly widthPx: number;
  readonly heightPx: number;
}
