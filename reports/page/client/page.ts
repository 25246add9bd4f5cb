// Definitions shared by the page's scripts: the Chart.js global, and a chart with the state of its
// controls.

import type * as ChartJs from "chart.js";
import type * as helpers from "chart.js/helpers";
import type { ChartSpec } from "../chart-spec.ts";

interface Library {
  readonly Chart: typeof ChartJs.Chart & {
    readonly helpers: typeof helpers;
    readonly Interaction: typeof ChartJs.Interaction;
  };
}

/** Chart.js, which the page loads as a global before this script. */
export const { Chart } = globalThis as unknown as Library;

/** A drawn chart with the current state of its controls. */
export interface LiveChart {
  readonly spec: ChartSpec;
  chart: ChartJs.Chart;
  /** The index of the selected option in each of the chart's select boxes. */
  readonly chosen: number[];
  yLog: boolean;
}

export type Axis = NonNullable<ChartJs.ChartOptions<"line" | "bar">["scales"]>[string];
