// Finds sweeps, which show how the metrics of a benchmark depend on a setting that was run with at
// least three numeric values.
//
//  1. The settings of a run are its `factors`: the settings that vary within its result. For
//     results without factors, the standard fields of the row are used instead.
//  2. The setting with the most distinct numeric values is the x axis. A setting that is determined
//     by it, such as a cache sized as a fraction of the memory limit, is ignored.
//  3. If a second setting also has three or more numeric values, each value gets its own sweep.
//  4. Runs that agree in all other settings form a line, and the repeats of one x value form a
//     point.

import type { Row } from "../model/result.ts";
import { formatBytes, formatDuration } from "../text/format.ts";
import { cacheOf, measuresHarness, type Subject, spread } from "./groups.ts";
import { isAllFailed, isShort, rateOf, totalLatency } from "./latencies.ts";
import { P99 } from "./metrics.ts";
import { findGroupProblem } from "./problems.ts";

const VALUES_MIN = 3;

/** These settings are not swept: reports show them as quorums, with the model's predictions. */
const OF_QUORUMS: readonly string[] = ["r", "w"];

/** These settings are sample counts: they affect the precision of a result, not its value. */
const OF_SAMPLES: readonly string[] = ["rings", "stops", "periods"];

/** Setting values, keyed by the names used in experiment files. */
type Settings = Readonly<Record<string, string | number | undefined>>;

interface SweptRow {
  readonly row: Row;
  readonly subject: Subject;
  readonly settings: Settings;
}

export interface SweepPoint {
  readonly x: number;
  /** The repeats that completed with at least one successful operation. */
  readonly rows: readonly Row[];
  /** The failed repeats. Any failure makes the values of the point unusable. */
  readonly failed: readonly Row[];
  /** Why `rows` is empty, if it is. */
  readonly failure?: string;
}

export interface SweepLine {
  readonly label: string;
  /** The index of the line's colour in the palette. */
  readonly slot: number;
  /** In ascending order of x. */
  readonly points: readonly SweepPoint[];
  /**
   * The index of the point beyond which latency grows faster than throughput. Absent if that is the
   * last point.
   */
  readonly knee?: number;
}

export interface Sweep {
  /** The benchmark name, plus whatever distinguishes this sweep from the others. */
  readonly title: string;
  /** Name of the swept setting, as in experiment files. */
  readonly setting: string;
  readonly lines: readonly SweepLine[];
}

/** Finds the sweeps among comparable rows, in the order of the rows. */
export function sweepsOf(subjects: readonly Subject[]): Sweep[] {
  const stores = subjects.filter((subject) => !measuresHarness(subject));
  const rows = stores.flatMap((subject) => {
    const hasFactors = [...subject.rows].some(({ factors }) => factors !== undefined);
    return [...subject.rows].map((row): SweptRow => {
      if (isAnswer(row)) return { row, subject, settings: { ...row.factors, ...fieldsOf(row) } };
      return { row, subject, settings: hasFactors ? { ...row.factors } : fieldsOf(row) };
    });
  });
  const comparable = Map.groupBy(rows, ({ row, subject }) => {
    return JSON.stringify([subject.resultIndex, nameOf(row), row.target]);
  });
  const isOneResult = new Set(stores.map(({ resultIndex }) => resultIndex)).size < 2;
  return [...comparable.values()].flatMap((all) => {
    const { row, subject } = all[0]!;
    const label = isOneResult ? "" : subject.name.slice(subject.store.length);
    return sweepsIn(all, `${nameOf(row)}${label}`);
  });
}

/**
 * Returns whether the row's benchmark name includes its factors. Commands such as `choose` name
 * rows this way when they answer a question for several combinations of options.
 */
function isAnswer(row: Row): boolean {
  const words = factorWords(row);
  return words.length > 0 && words.every((text) => row.benchmark.includes(text));
}

function factorWords({ factors = {} }: Row): string[] {
  return Object.entries(factors).map(([name, value]) => `${name} ${value}`);
}

function nameOf(row: Row): string {
  if (!isAnswer(row)) return row.benchmark;
  // Remove the factors from the name. This leaves the workload for `start`, which runs several per
  // combination, and nothing for `choose`, which runs a single unnamed workload.
  const words = factorWords(row);
  const own = row.benchmark.split(", ").filter((word) => !words.includes(word));
  return own.join(", ") || "all combinations";
}

function fieldsOf(row: Row): Settings {
  const { durability, concurrency: clients, cores, records, valueBytes, memoryBytes, loop } = row;
  return {
    durability,
    clients,
    cores,
    records,
    valueBytes,
    memoryBytes,
    cacheBytes: cacheOf(row),
    ...(loop.kind === "open" && { rate: loop.ratePerSec }),
  };
}

/** Builds the sweeps of one benchmark (steps 2 to 4 at the top of this file). */
function sweepsIn(rows: readonly SweptRow[], title: string): Sweep[] {
  const all = new Set(rows.flatMap(({ settings }) => Object.keys(settings)));
  const names = [...all].filter((name) => !OF_SAMPLES.includes(name));
  const varied = names.filter((name) => {
    return !OF_QUORUMS.includes(name) && numbersOf(rows, name).length >= VALUES_MIN;
  });
  const [x, ...others] = varied.toSorted((a, b) => {
    return numbersOf(rows, b).length - numbersOf(rows, a).length;
  });
  if (x === undefined) return [];
  const told = names.filter((name) => name !== x && !followsFrom(rows, x, name));
  const panel = others.find((name) => told.includes(name));
  const rest = told.filter((name) => name !== panel);
  const panels = Map.groupBy(rows, ({ settings }) => (panel ? settings[panel] : undefined));
  return [...panels]
    .toSorted(([a], [b]) => Number(a) - Number(b))
    .flatMap(([value, own]): Sweep[] => {
      const lines = linesOf(own, x, rest);
      const isSwept = lines.some(({ points }) => points.length >= VALUES_MIN);
      const apart = panel === undefined ? "" : `, ${settingText(panel, value)}`;
      return isSwept ? [{ title: `${title}${apart}`, setting: x, lines }] : [];
    });
}

function numbersOf(rows: readonly SweptRow[], name: string): number[] {
  const values = new Set(rows.map(({ settings }) => settings[name]));
  return [...values].filter((value) => typeof value === "number");
}

/**
 * Returns whether each value of the setting `x` occurs with only one value of the setting `name`.
 */
function followsFrom(rows: readonly SweptRow[], x: string, name: string): boolean {
  const values = new Map<unknown, unknown>();
  return rows.every(({ settings }) => {
    if (!values.has(settings[x])) values.set(settings[x], settings[name]);
    return values.get(settings[x]) === settings[name];
  });
}

function linesOf(rows: readonly SweptRow[], x: string, rest: readonly string[]): SweepLine[] {
  const swept = rows.filter(({ settings }) => typeof settings[x] === "number");
  const lines = Map.groupBy(swept, ({ row, settings }) => {
    return JSON.stringify([engineOf(row), rest.map((name) => settings[name])]);
  });
  const telling = rest.filter((name) => {
    return name !== "engine" && new Set(swept.map(({ settings }) => settings[name])).size > 1;
  });
  return [...lines.values()].map((own) => {
    const { row, subject, settings } = own[0]!;
    const words = telling.map((name) => settingText(name, settings[name]));
    const points = [...Map.groupBy(own, (each) => each.settings[x] as number)]
      .toSorted(([a], [b]) => a - b)
      .map(([value, repeats]) => pointOf(value, repeats, x));
    const knee = x === "rate" || x === "clients" ? kneeOf(points) : undefined;
    const label = [...(row.figures ? [] : [engineOf(row)]), ...words].join(" ");
    return { label, slot: subject.slot, points, ...(knee !== undefined && { knee }) };
  });
}

/** Returns the name of the experiment entry, or else the engine name without its settings. */
function engineOf({ engine, factors }: Row): string {
  return String(factors?.engine ?? engine.split(" ")[0]);
}

function pointOf(x: number, repeats: readonly SweptRow[], setting: string): SweepPoint {
  const rows = repeats.map(({ row }) => row);
  // A short run is dominated by the JIT compilation in each thread, which distorts scaling.
  if (setting === "cores" && rows.some(isShort)) {
    return { x, rows: [], failed: [], failure: "too short" };
  }
  const answered = rows.filter((row) => row.failure === undefined && !isAllFailed(row));
  const failed = rows.filter((row) => !answered.includes(row));
  if (answered.length > 0) return { x, rows: answered, failed };
  const { failure, errorSamples: [sample] = [] } = rows[0]!;
  return { x, rows: [], failed, failure: failure ?? sample ?? "all operations failed" };
}

/**
 * Returns the index of the point with the highest ratio of throughput to mean latency (Kleinrock's
 * "power", ICC 1979).
 */
function kneeOf(points: readonly SweepPoint[]): number | undefined {
  const powers = points.map((point) => {
    if (findGroupProblem(point, P99) !== undefined) return 0;
    const { rows } = point;
    const mean = spread(rows.map((row) => (totalLatency(row).response ?? row.latencyNs)?.mean));
    return (spread(rows.map(rateOf))?.median ?? 0) / (mean?.median ?? Number.POSITIVE_INFINITY);
  });
  const best = powers.indexOf(Math.max(...powers));
  return powers[best] === 0 || best === points.length - 1 ? undefined : best;
}

/** Removes the engine prefix from a setting name: `lsm.tiered` becomes `tiered`. */
function bare(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

function settingText(name: string, value: string | number | undefined): string {
  return `${bare(name)}=${value === undefined ? "default" : valueText(name, value)}`;
}

const NAMES: Readonly<Record<string, string>> = {
  cacheBytes: "cache",
  compressionRatio: "compression ratio",
  memoryBytes: "memory limit",
  rate: "offered operations per second",
  thinkMs: "think time",
  valueBytes: "value size",
};

export function settingName(name: string): string {
  return Object.hasOwn(NAMES, name) ? NAMES[name]! : bare(name);
}

export function valueText(name: string, value: string | number): string {
  if (typeof value === "string") return value;
  if (name.endsWith("Bytes")) return formatBytes(value);
  return name.endsWith("Ms") ? formatDuration(value) : String(value);
}
