// The data that a page embeds for its script (client/): chart descriptions, independent of HTML and
// Chart.js, and colour themes.

/** Colours for charts, since CSS does not apply to a canvas. */
export interface ChartTheme {
  readonly text: string;
  readonly muted: string;
  readonly grid: string;
  readonly shade: string;
  readonly background: string;
  /** The colour of each compared store, indexed by its slot. */
  readonly palette: readonly string[];
  /** Colours of events, by kind. */
  readonly events: Readonly<Record<string, string>>;
}

export interface PageData {
  readonly themes: { readonly light: ChartTheme; readonly dark: ChartTheme };
  readonly charts: readonly ChartSpec[];
}

/** Why a value is unusable: `kind` labels it in the chart; `reason` goes into tables and CSV. */
export interface ChartProblem {
  readonly kind: string;
  readonly reason: string;
  /** The reason without its label, as in `RowProblem`. */
  readonly cause?: string;
  readonly wrongWork?: string;
}

export interface ChartSeries {
  readonly label: string;
  /** Index of its colour in the palette. */
  readonly slot: number;
  readonly dash: "solid" | "dashed" | "dotted" | "dash-dotted";
  /** x0, y0, x1, y1, ...; x never decreases, except in a `curve`. */
  readonly points: readonly number[];
  /** For a `sweep`, the minimum and maximum over the repeats of each point. */
  readonly ranges?: readonly number[];
  /**
   * The indices of points without a value. Their y is meaningless, and the line has a gap there.
   */
  readonly gapsAt?: readonly number[];
  /** For a `sweep`, the problem of each unusable point, keyed by the point's index. */
  readonly problems?: Readonly<Record<number, ChartProblem>>;
  /** For a `sweep`, what follows a value in the chart's table, keyed by the point's index. */
  readonly remarks?: Readonly<Record<number, string>>;
  /** End of the warm-up on the x axis; absent without one. */
  readonly warmupEnd?: number;
  /** Indices of points whose interval had errors. */
  readonly errorsAt?: readonly number[];
  /** Index of the knee: the load beyond which latency grows faster than throughput. */
  readonly knee?: number;
  /** The indices of the change points of a trend. */
  readonly changesAt?: readonly number[];
}

/** The events of one kind in one run, drawn as a lane under the plot. */
export interface Lane {
  /** Store and kind: `lsm compaction`. */
  readonly label: string;
  readonly kind: string;
  /**
   * A mark is one drawn event, or several merged ones. There are five numbers per mark, sorted by
   * start: start and end on the x axis in seconds, number of events, milliseconds spent in them,
   * and bytes (-1 when unknown).
   */
  readonly marks: readonly number[];
  /** What each mark worked on, for instance a level; empty where unknown. */
  readonly details: readonly string[];
  /** For the outages of a store: its colour, and the step of an outage that each mark starts. */
  readonly outages?: { readonly slot: number; readonly steps: readonly OutageStep[] };
}

export type OutageStep = "down" | "detected" | "returned" | "current";

/** Vertical lines through the plot, at the times when faults began or ended. */
export interface FaultMark {
  readonly step: "fault" | "returned";
  /** The text in the key: `n2 killed`. */
  readonly text: string;
  /** `slot` is the colour of the store to which a time applies, or -1 if it applies to all. */
  readonly times: readonly { readonly seconds: number; readonly slot: number }[];
}

export interface Lanes {
  readonly list: readonly Lane[];
  /** Indices into `list`, with the same keys as the views of the chart. */
  readonly views: Readonly<Record<string, readonly number[]>>;
}

/** The unit of a chart axis. `rate` is operations per second, and `times` is a ratio. */
export type ChartUnit = "nanoseconds" | "rate" | "bytes" | "percent" | "times" | "count";

/** A select box of a chart. */
export interface ChartChoice {
  readonly name: string;
  readonly options: readonly string[];
  /** The index of the initially selected option. */
  readonly initial: number;
}

/** A line chart with the series to show for each combination of options. */
export interface LineChart {
  /** The x axis is a percentile, time, commits (`curve`), or a varied setting (`sweep`). */
  readonly kind: "percentiles" | "time" | "curve" | "sweep";
  readonly id: string;
  readonly title: string;
  /** Title of the x axis. For `time`, the default is the seconds since the start of the run. */
  readonly x?: string;
  /** Names of the x values 1, 2, 3, .... A `curve` always has them. */
  readonly xLabels?: readonly string[];
  /** The x axis of a `sweep`, which has a tick at each measured value. */
  readonly xScale?: {
    readonly isLog: boolean;
    readonly ticks: readonly number[];
    readonly texts: readonly string[];
  };
  readonly y: ChartUnit;
  /** The y unit for each option of the first select box, if the options have different units. */
  readonly units?: readonly ChartUnit[];
  /**
   * For each option of the first select box, the highest y value of the adjacent charts that share
   * a y range.
   */
  readonly highest?: readonly number[];
  /** Replaces the title of the y axis. An axis of percentages then ends at its highest value. */
  readonly yTitle?: string;
  readonly yLog: boolean;
  readonly choices: readonly ChartChoice[];
  readonly series: readonly ChartSeries[];
  /** Indices into `series`; the key joins the option indices with commas (`0,2`). */
  readonly views: Readonly<Record<string, readonly number[]>>;
  /** Events under the plot; absent when there are none. */
  readonly lanes?: Lanes;
  readonly faultMarks?: readonly FaultMark[];
  /**
   * The charts that stand one below the other, including this one. They share their margins, the
   * end of the time axis in seconds, and the first chart's choice of the run.
   */
  readonly stack?: { readonly ids: readonly string[]; readonly xMax: number };
}

export interface Bar {
  readonly label: string;
  readonly slot: number;
  readonly value: number;
  /** The range over the runs; equal to the value for a single run. */
  readonly low: number;
  readonly high: number;
  readonly runs: number;
  /** The predicted value; absent without a prediction. */
  readonly predicted?: number;
  readonly problem?: ChartProblem;
  /** Follows the value in the chart's table. In a chart of effects, it is the verdict. */
  readonly remark?: string;
  /** Set for an effect that is not clear. */
  readonly isFaint?: true;
}

export interface BarChart {
  readonly kind: "bars";
  readonly id: string;
  readonly title: string;
  readonly y: ChartUnit;
  /** Title of the value axis. */
  readonly axis: string;
  /** What a bar stands for, as the heading in the chart's table. The default is `Store`. */
  readonly subject?: string;
  /**
   * Present in a chart of effects, where a bar is a ratio and its range a confidence interval. It
   * is the fraction within which a ratio is equivalent to 1.
   */
  readonly margin?: number;
  readonly bars: readonly Bar[];
}

export interface HeatMap {
  /** Edges of the columns in seconds; one more than there are columns. */
  readonly edges: readonly number[];
  /**
   * Each column is a string with one intensity digit per latency band, from the chart's
   * `firstBand`.
   */
  readonly columns: readonly string[];
  /** End of the warm-up in seconds; 0 without one. */
  readonly warmupEnd: number;
}

export interface HeatChart {
  readonly kind: "heat";
  readonly id: string;
  readonly title: string;
  readonly choices: readonly ChartChoice[];
  /** One map per option of the select box; a single map if there is no select box. */
  readonly maps: readonly HeatMap[];
  readonly bandsPerDecade: number;
  /** Latency bands are logarithmic, and band 0 starts at 1 ns. */
  readonly firstBand: number;
  readonly lastBand: number;
}

/** An entry that the reader can select in the "Compare any two" table. */
export interface ComparedEntry {
  /**
   * The entry's comparison set (one benchmark under one set of conditions), as an index into
   * `conditions`.
   */
  readonly set: number;
  /** Index of the result that it belongs to. */
  readonly result: number;
  /** The values of the factors that the experiment is split by. */
  readonly split?: Readonly<Record<string, string | number>>;
  /** Set if this entry is a single run of another entry. */
  readonly isRun?: true;
  /** The values of each metric, in the order of the chart's `metrics`. */
  readonly metrics: readonly ComparedValues[];
  /** For a simulation with costs: the relative error of its model, for each metric. */
  readonly modelErrors?: readonly number[];
  /** If the clients were held up: whether the values of each metric are only lower bounds. */
  readonly lowerBounds?: readonly boolean[];
}

/** `runs` alternates repeat numbers and values. `problem` says why the values are unusable. */
export type ComparedValues = readonly [
  runs: readonly number[],
  overheadFactor: number,
  problem?: string,
];

export interface CompareChart {
  readonly kind: "compare";
  readonly id: string;
  readonly title: string;
  readonly y: "nanoseconds";
  readonly yLog: boolean;
  /** The select boxes for the first and the second entry; their options are the entries. */
  readonly choices: readonly ChartChoice[];
  /** The percentile curve of each entry. */
  readonly series: readonly ChartSeries[];
  readonly entries: readonly ComparedEntry[];
  readonly metrics: readonly {
    readonly name: string;
    readonly unit: ChartUnit;
    readonly better: "higher" | "lower";
  }[];
  /** The number of runs that a verdict needs. */
  readonly runsMin: number;
  /** How long one more run of each entry would take. */
  readonly repeatSeconds: number;
  /** For each set, why its entries cannot be given a verdict; empty if they can. */
  readonly unranked: readonly string[];
  /** Benchmark and conditions of each set, as text. */
  readonly conditions: readonly (readonly string[])[];
}

/** A quorum setting in the chart of latency against stale reads. */
export interface TradeoffPoint {
  readonly label: string;
  /** The missed requirements that the position does not show; may be empty. */
  readonly note: string;
  /** `measured` if there are no requirements. */
  readonly status: "recommended" | "qualifies" | "undecided" | "rejected" | "measured";
  readonly p99Ns: number;
  readonly stalePercent: number;
  /** Whether no read can be stale. */
  readonly isGuaranteed: boolean;
}

export interface TradeoffChart {
  readonly kind: "tradeoff";
  readonly id: string;
  readonly title: string;
  /** Title of the latency axis. */
  readonly axis: string;
  readonly points: readonly TradeoffPoint[];
  readonly p99LimitNs?: number;
  readonly staleLimitPercent?: number;
}

export type ChartSpec = LineChart | BarChart | TradeoffChart | HeatChart | CompareChart;
