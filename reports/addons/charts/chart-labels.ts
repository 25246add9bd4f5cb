// Labels a chart as a figure for a paper, which has little space and no heading or controls.
//
//  1. Each label is split into the name of the series, its problem and its metric.
//  2. The user's labels replace names, and the other names lose what all of them share. A problem
//     is never removed, or an unusable value would look like a result.
//  3. A metric that all lines share moves into the axis title. If several stores have several
//     metrics, the legend explains each marker and each dash pattern once.
//  4. Lines get their own markers and dash patterns, for printing in greyscale.

import { PROBLEM_KINDS } from "../../analysis/validity.ts";
import type {
  BarChart,
  ChartSeries,
  ChartSpec,
  HeatChart,
  LineChart,
} from "../../page/chart-spec.ts";
import type { LegendEntry, PaperChart } from "../../page/charts/paper-chart.ts";
import { formatSeriesLabel } from "../../page/client/label-lines.ts";

export interface PaperLabels {
  readonly xTitle?: string | undefined;
  readonly yTitle?: string | undefined;
  /** Labels by the full or the shortened name of a series. */
  readonly series?: ReadonlyMap<string, string>;
}

interface LabelParts {
  readonly name: string;
  /** For instance ` (errors)`; empty for a usable series. */
  readonly problem: string;
  /** Empty unless the chart can show several metrics of a store together. */
  readonly metric: string;
}

const DASHES = ["solid", "dashed", "dotted", "dash-dotted"] as const;

/** The number of different markers (see `getMarker` in client/lines.ts). */
const MARKER_COUNT = 10;

/** Returns the index of the option that each of the chart's controls shows initially. */
export function listInitialOptions(spec: ChartSpec): number[] {
  return "choices" in spec ? spec.choices.map(({ initial }) => initial) : [];
}

export function createPaperChart(spec: ChartSpec, labels: PaperLabels = {}): PaperChart {
  const parts = listLabelParts(spec);
  const names = [...new Set(parts.map(({ name }) => name))];
  const shortNames = removeSharedParts(names);
  const rename = (name: string) => {
    const short = shortNames[names.indexOf(name)] ?? name;
    return labels.series?.get(name) ?? labels.series?.get(short) ?? short;
  };
  const texts = parts.map(({ name, problem }) => rename(name) + problem);
  const chart =
    spec.kind === "bars"
      ? labelBars(spec, texts)
      : spec.kind === "heat"
        ? labelHeatMap(spec, texts)
        : "views" in spec
          ? labelLines(renameLanes(spec, names, rename), texts, parts)
          : { spec, legend: [] };
  return {
    ...chart,
    xTitle: labels.xTitle ?? chart.xTitle,
    yTitle: labels.yTitle ?? chart.yTitle,
  };
}

/** Returns the names by which `PaperLabels.series` can refer to the series of a chart. */
export function listSeriesNames(spec: ChartSpec): string[] {
  const names = [...new Set(listLabelParts(spec).map(({ name }) => name))];
  return [...names, ...removeSharedParts(names)];
}

/**
 * Removes what all names share: parts between commas, `setting=value` words, and leading words. It
 * skips a step that would leave a name empty, or starting with a number that has lost its meaning.
 */
function removeSharedParts(names: readonly string[]): readonly string[] {
  const remove = (from: readonly string[], separator: string, canRemove: CanRemove) => {
    const lists = from.map((name) => name.split(separator));
    const rest = lists.map((list) => {
      return list.filter((part, index) => !canRemove(lists, part, index)).join(separator);
    });
    const isClear = rest.every((name, i) => name === from[i] || /^(\D|\d+ \p{L})/u.test(name));
    return isClear && new Set(rest).size === from.length ? rest : from;
  };
  const isShared: CanRemove = (lists, part) => lists.every((list) => list.includes(part));
  const isSharedSetting: CanRemove = (lists, part, index) => {
    return part.includes("=") && isShared(lists, part, index);
  };
  const isSharedStart: CanRemove = (lists, _, index) => {
    return new Set(lists.map((list) => list.slice(0, index + 1).join(" "))).size === 1;
  };
  if (names.length < 2) return names;
  return remove(remove(remove(names, ", ", isShared), " ", isSharedSetting), " ", isSharedStart);
}

type CanRemove = (lists: readonly string[][], part: string, index: number) => boolean;

function listShownIndexes(spec: LineChart): readonly number[] {
  return spec.views[listInitialOptions(spec).join(",")] ?? [];
}

function listLabelParts(spec: ChartSpec): LabelParts[] {
  if (spec.kind === "bars") return spec.bars.map(({ label }) => splitLabel(label, []));
  if (spec.kind === "heat") {
    return spec.choices.map(({ options, initial }) => splitLabel(options[initial]!, []));
  }
  if (!("views" in spec)) return [];
  const metrics =
    spec.kind === "percentiles"
      ? ["response", "service"]
      : (spec.choices.find(({ name }) => name === "Metric")?.options ?? []);
  return listShownIndexes(spec).map((index) => splitLabel(spec.series[index]!.label, metrics));
}

function splitLabel(label: string, metrics: readonly string[]): LabelParts {
  const metric = metrics.find((name) => label.endsWith(`, ${name}`)) ?? "";
  const store = metric === "" ? label : label.slice(0, -`, ${metric}`.length);
  const problem = PROBLEM_KINDS.map((kind) => ` (${kind})`).find((s) => store.endsWith(s)) ?? "";
  return { name: store.slice(0, store.length - problem.length), problem, metric };
}

function labelBars(spec: BarChart, texts: readonly string[]): PaperChart {
  const bars = spec.bars.map((bar, index) => ({ ...bar, label: texts[index]! }));
  const isPredicted = bars.some(({ predicted }) => predicted !== undefined);
  return {
    spec: { ...spec, bars },
    legend: isPredicted ? [{ text: "predicted", slot: -1, sample: "hollow diamond" }] : [],
  };
}

function labelHeatMap(spec: HeatChart, [store]: readonly string[]): PaperChart {
  return { spec, legend: [], ...(store !== undefined && { yTitle: `Latency of ${store}` }) };
}

/** The label of a lane is the name of a store, followed by a kind of event. */
function renameLanes(
  spec: LineChart,
  names: readonly string[],
  rename: (name: string) => string,
): LineChart {
  if (spec.lanes === undefined) return spec;
  const longestFirst = names.toSorted((a, b) => b.length - a.length);
  const list = spec.lanes.list.map((lane) => {
    const name = longestFirst.find((candidate) => lane.label.startsWith(`${candidate} `));
    return name ? { ...lane, label: rename(name) + lane.label.slice(name.length) } : lane;
  });
  return { ...spec, lanes: { ...spec.lanes, list } };
}

function labelLines(
  spec: LineChart,
  texts: readonly string[],
  parts: readonly LabelParts[],
): PaperChart {
  const indexes = listShownIndexes(spec);
  const metrics = [...new Set(parts.map(({ metric }) => metric))].filter((name) => name !== "");
  const shown = indexes.map((index) => spec.series[index]!);
  // With several metrics, the dash pattern usually stands for the metric.
  const isDistinct =
    new Set(shown.map(({ slot, dash }) => `${slot} ${dash}`)).size === shown.length;
  const isByMetric = metrics.length > 1 && isDistinct;
  const lines = isByMetric ? shown : distinguishLines(shown);
  const entries = lines.map((line, i): LegendEntry => {
    const text = formatSeriesLabel({ ...line, label: texts[i]! });
    return { text, slot: line.slot, sample: line.dash };
  });
  const legend = metrics.length > 1 ? explainMetrics(entries, parts, isByMetric) : entries;
  const hasKnee = lines.some(({ knee }) => knee !== undefined);
  const series = spec.series.map((line, index) => lines[indexes.indexOf(index)] ?? line);
  return {
    spec: { ...spec, series },
    legend: hasKnee ? [...legend, { text: "knee", slot: -1, sample: "diamond" }] : legend,
    ...(metrics.length === 1 && { yTitle: `${nameQuantity(spec)}: ${metrics[0]}` }),
  };
}

function nameQuantity({ id, title }: LineChart): string {
  // The title of this chart lists all of its metrics, which would be misleading next to only one.
  return id.endsWith("-sampled") ? "Size" : title.replace(/ over time| by percentile/, "");
}

/** Gives each line a marker that no other line has, as long as there are enough of them. */
function distinguishLines(lines: readonly ChartSeries[]): ChartSeries[] {
  const getMarker = ({ slot }: ChartSeries) => slot % MARKER_COUNT;
  const markers = lines.map(getMarker);
  const free = [...Array(MARKER_COUNT).keys()].filter((marker) => !markers.includes(marker));
  return lines.map((line, index) => {
    if (line.slot < 0) return line;
    const isTaken = markers.indexOf(getMarker(line)) < index;
    const slot = isTaken ? (free.shift() ?? index) : line.slot;
    return { ...line, slot, dash: DASHES[index % DASHES.length]! };
  });
}

/** Returns the legend of a chart that has lines of several metrics. */
function explainMetrics(
  entries: readonly LegendEntry[],
  parts: readonly LabelParts[],
  isByMetric: boolean,
): LegendEntry[] {
  const stores = new Map<string, LegendEntry>();
  const metrics = new Map<string, LegendEntry>();
  const full = entries.map((entry, index) => {
    const { metric } = parts[index]!;
    stores.set(entry.text, metric === "" ? entry : { ...entry, sample: "solid" });
    if (metric === "") return entry;
    metrics.set(metric, { text: metric, slot: -1, sample: entry.sample });
    return { ...entry, text: `${entry.text}, ${metric}` };
  });
  const patterns = new Set([...metrics.values()].map(({ sample }) => sample));
  const isShorter = stores.size + metrics.size <= full.length;
  const isUnambiguous = isByMetric && patterns.size === metrics.size;
  return isShorter && isUnambiguous ? [...stores.values(), ...metrics.values()] : full;
}
