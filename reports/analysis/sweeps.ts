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

import { formatBytes, formatDuration } from "../format.ts";
import type { Row } from "../model/result.ts";
import { getKnownCacheBytes } from "../stored/conditions.ts";
import { getEngineLabel } from "../stored/rows.ts";
import { markBinding, removeBindingMarks } from "./bindings.ts";
import { computeSpread, measuresHarness, type Subject } from "./groups.ts";
import { getRowRate, getTotalLatencies, isAllFailed, isShort } from "./metrics/latencies.ts";
import { P99 } from "./metrics/metrics.ts";
import { findGroupProblem } from "./problems.ts";

const VALUES_MIN = 3;
const DEFAULT = "default";

/** These settings are not swept: reports show them as quorums, with the model's predictions. */
const QUORUM_SETTINGS: readonly string[] = ["r", "w"];

/**
 * These settings are sample counts (of generated rings, stopped members and protocol periods): they
 * affect the precision of a result, not its value.
 */
const SAMPLE_COUNT_SETTINGS: readonly string[] = ["rings", "stops", "periods"];

/** Setting values, keyed by the names used in experiment files. */
type Settings = Readonly<Record<string, string | number | undefined>>;

interface SweptRow {
  readonly row: Row;
  /** The store that the row measured: an engine with its settings, within one result. */
  readonly subject: Subject;
  readonly settings: Settings;
  /** The name of the benchmark, without the factors that `choose` and `start` put into it. */
  readonly benchmark: string;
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
  /** The engine with which `label` begins; absent for values that a model has computed. */
  readonly engine?: string;
  /** The settings in `label` that are not at their defaults, such as `tiered=true`. */
  readonly changedSettings: readonly string[];
  /** A remark with which `label` ends, including its leading space. */
  readonly suffix?: string;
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
export function findSweeps(subjects: readonly Subject[]): Sweep[] {
  const stores = subjects.filter((subject) => !measuresHarness(subject));
  const rows = stores.flatMap((subject) => {
    const hasFactors = [...subject.rows].some(({ factors }) => factors !== undefined);
    return [...subject.rows].map((row): SweptRow => {
      const plain = subject.hasChoices && row.plainBenchmark;
      if (plain === undefined) {
        const settings = hasFactors ? { ...row.factors } : getStandardSettings(row);
        return { row, subject, settings, benchmark: row.benchmark };
      }
      // `start` runs several workloads for each combination, and `choose` a single unnamed one.
      const settings = { ...row.factors, ...getStandardSettings(row) };
      return { row, subject, settings, benchmark: plain || "all combinations" };
    });
  });
  const comparable = Map.groupBy(rows, ({ row, subject, benchmark }) => {
    return JSON.stringify([subject.resultIndex, benchmark, row.target]);
  });
  const isOneResult = new Set(stores.map(({ resultIndex }) => resultIndex)).size < 2;
  return [...comparable.values()].flatMap((all) => {
    const { subject, benchmark } = all[0]!;
    const label = isOneResult ? "" : removeBindingMarks(subject.name).slice(subject.store.length);
    return buildSweeps(all, `${benchmark}${label}`);
  });
}

function getStandardSettings(row: Row): Settings {
  const { durability, concurrency: clients, cores, records, valueBytes, memoryBytes, loop } = row;
  return {
    durability,
    clients,
    cores,
    records,
    valueBytes,
    memoryBytes,
    cacheBytes: getKnownCacheBytes(row),
    ...(loop.kind === "open" && (loop.speed ? { speed: loop.speed } : { rate: loop.ratePerSec })),
  };
}

/** Builds the sweeps of one benchmark (steps 2 to 4 at the top of this file). */
function buildSweeps(rows: readonly SweptRow[], title: string): Sweep[] {
  const all = new Set(rows.flatMap(({ settings }) => Object.keys(settings)));
  const names = [...all].filter((name) => !SAMPLE_COUNT_SETTINGS.includes(name));
  const varied = names.filter((name) => {
    return !QUORUM_SETTINGS.includes(name) && listNumericValues(rows, name).length >= VALUES_MIN;
  });
  const [x, ...others] = varied.toSorted((a, b) => {
    return listNumericValues(rows, b).length - listNumericValues(rows, a).length;
  });
  if (x === undefined) return [];
  const independent = names.filter((name) => name !== x && !isDeterminedBy(rows, x, name));
  const panel = others.find((name) => independent.includes(name));
  const rest = independent.filter((name) => name !== panel);
  const panels = Map.groupBy(rows, ({ settings }) => (panel ? settings[panel] : undefined));
  return [...panels]
    .toSorted(([a], [b]) => Number(a) - Number(b))
    .flatMap(([value, panelRows]): Sweep[] => {
      const lines = buildLines(panelRows, x, rest);
      const isSwept = lines.some(({ points }) => points.length >= VALUES_MIN);
      const titleSuffix = panel === undefined ? "" : `, ${formatSetting(panel, value)}`;
      return isSwept ? [{ title: `${title}${titleSuffix}`, setting: x, lines }] : [];
    });
}

function listNumericValues(rows: readonly SweptRow[], name: string): number[] {
  const values = new Set(rows.map(({ settings }) => settings[name]));
  return [...values].filter((value) => typeof value === "number");
}

/**
 * Returns whether each value of the setting `x` occurs with only one value of the setting `name`.
 */
function isDeterminedBy(rows: readonly SweptRow[], x: string, name: string): boolean {
  const values = new Map<unknown, unknown>();
  return rows.every(({ settings }) => {
    if (!values.has(settings[x])) values.set(settings[x], settings[name]);
    return values.get(settings[x]) === settings[name];
  });
}

function buildLines(rows: readonly SweptRow[], x: string, rest: readonly string[]): SweepLine[] {
  const swept = rows.filter(({ settings }) => typeof settings[x] === "number");
  const lines = Map.groupBy(swept, ({ row, settings }) => {
    return JSON.stringify([getEngineName(row), rest.map((name) => settings[name])]);
  });
  const distinguishing = rest.filter((name) => {
    return name !== "engine" && new Set(swept.map(({ settings }) => settings[name])).size > 1;
  });
  return [...lines.values()].map((lineRows) => {
    const { row, subject, settings } = lineRows[0]!;
    const settingLabels = distinguishing.map((name) => formatSetting(name, settings[name]));
    const points = [...Map.groupBy(lineRows, (sweptRow) => sweptRow.settings[x] as number)]
      .toSorted(([a], [b]) => a - b)
      .map(([value, repeats]) => buildPoint(value, repeats, x));
    // Finding the knee compares the points, which a split puts on different machines.
    const hasKnee = (x === "rate" || x === "clients") && row.split?.[x] === undefined;
    const knee = hasKnee ? findKnee(points) : undefined;
    const name = markBinding(
      getEngineName(row),
      [...subject.rows].some(({ binding }) => binding),
    );
    // A row with `figures` was computed from a model, and so has no engine to name.
    const label = [...(row.figures ? [] : [name]), ...settingLabels].join(" ");
    const changedSettings = distinguishing
      .filter((setting) => (settings[setting] ?? DEFAULT) !== DEFAULT)
      .map((setting) => formatSetting(setting, settings[setting]));
    const names = { label, ...(!row.figures && { engine: name }), changedSettings };
    return { ...names, slot: subject.slot, points, ...(knee !== undefined && { knee }) };
  });
}

/** Returns the name of the experiment entry, or else the engine name without its settings. */
function getEngineName(row: Row): string {
  return String(row.factors?.engine ?? getEngineLabel(row));
}

function buildPoint(x: number, repeats: readonly SweptRow[], setting: string): SweepPoint {
  const rows = repeats.map(({ row }) => row);
  // A short run is dominated by the JIT compilation in each thread, which distorts scaling.
  if (setting === "cores" && rows.some(isShort)) {
    return { x, rows: [], failed: [], failure: "too short" };
  }
  const succeeded = rows.filter((row) => row.failure === undefined && !isAllFailed(row));
  const failed = rows.filter((row) => !succeeded.includes(row));
  if (succeeded.length > 0) return { x, rows: succeeded, failed };
  const { failure, errorSamples: [sample] = [] } = rows[0]!;
  return { x, rows: [], failed, failure: failure ?? sample ?? "all operations failed" };
}

/**
 * Returns the index of the point with the highest ratio of throughput to mean latency (Kleinrock's
 * "power", ICC 1979).
 */
function findKnee(points: readonly SweepPoint[]): number | undefined {
  const powers = points.map((point) => {
    if (findGroupProblem(point, P99) !== undefined) return 0;
    const { rows } = point;
    const mean = computeSpread(
      rows.map((row) => (getTotalLatencies(row).response ?? row.latencyNs)?.mean),
    );
    return (
      (computeSpread(rows.map(getRowRate))?.median ?? 0) /
      (mean?.median ?? Number.POSITIVE_INFINITY)
    );
  });
  const best = powers.indexOf(Math.max(...powers));
  return powers[best] === 0 || best === points.length - 1 ? undefined : best;
}

/** Removes the engine prefix from a setting name: `lsm.tiered` becomes `tiered`. */
function stripEnginePrefix(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

function formatSetting(name: string, value: string | number | undefined): string {
  const valueText = value === undefined ? DEFAULT : formatSweepValue(name, value);
  return `${stripEnginePrefix(name)}=${valueText}`;
}

const SETTING_LABELS: Readonly<Record<string, string>> = {
  cacheBytes: "cache",
  compressionRatio: "compression ratio",
  keyShape: "key shape",
  memoryBytes: "memory limit",
  multiGet: "keys per multi-get",
  scanMode: "scan mode",
  rate: "offered operations per second",
  thinkMs: "think time",
  valueBytes: "value size",
};

export function getSweepSettingLabel(name: string): string {
  return Object.hasOwn(SETTING_LABELS, name) ? SETTING_LABELS[name]! : stripEnginePrefix(name);
}

export function formatSweepValue(name: string, value: string | number): string {
  if (typeof value === "string") return value;
  if (name.endsWith("Bytes")) return formatBytes(value);
  return name.endsWith("Ms") ? formatDuration(value) : String(value);
}
