// Exports results as CSV for spreadsheets and statistics programs. There is a file with one line
// per run and operation, and files with one line per interval, event or sample. Column names
// include the unit, and a missing value is an empty cell.

import { measuredOf } from "../analysis/computed.ts";
import { costFigures } from "../analysis/costs.ts";
import { busyMsOf } from "../analysis/events.ts";
import {
  cacheOf,
  comparisonSets,
  type Setting,
  settingsOf,
  spread,
  subjectsOf,
} from "../analysis/groups.ts";
import {
  measuredOperations,
  rateOf,
  rateOfOperation,
  rowClock,
  settledRateOf,
  succeededOf,
  totalLatency,
} from "../analysis/latencies.ts";
import { METRICS } from "../analysis/metrics.ts";
import { describeProblems } from "../analysis/problems.ts";
import { predictionError, quorumLines } from "../analysis/quorums.ts";
import type {
  ClusterSettings,
  Latency,
  Result,
  Row,
  RowFault,
  Staleness,
} from "../model/result.ts";
import { formatCsv } from "./csv-text.ts";

/** The value of the `operation` column in the line that aggregates all operations. */
const OVERALL = "OVERALL";

const LATENCY_FIGURES: readonly (keyof Latency)[] = ["mean", "p50", "p95", "p99", "p999", "max"];

type Cell = string | number | boolean | undefined;
type Line = Record<string, Cell>;

type ByCentre = "centres" | "replicas" | "clients";

const CLUSTER: readonly Exclude<keyof ClusterSettings, ByCentre>[] = [
  ...(["nodes", "n", "r", "w", "level", "pr", "pw", "conflicts"] as const),
  ...(["fanOut", "repair", "sloppy", "wanMs", "latency"] as const),
];

/** The numeric fields of `staleness`. Its nested fields are exported separately. */
const COUNTS: readonly Exclude<
  keyof Staleness,
  "interval" | "centres" | "behindMs" | "predicted"
>[] = [
  ...(["reads", "staleReads", "versionsBehindMax", "writes", "writesMissed"] as const),
  ...(["lostUpdates", "ownWritesMissed", "readsGoneBack"] as const),
];

/** Metrics that already have a column whose name predates METRICS and must not change. */
const HAS_COLUMN: ReadonlySet<string> = new Set([
  ...["opsPerSec", "settledOpsPerSec", "cpuNs", "staleReads", "availability", "errors"],
  ...LATENCY_FIGURES,
  ...Object.keys(costFigures({})),
]);

/** All other measured metrics, keyed by column name. */
const METRIC_COLUMNS = new Map(
  METRICS.filter(({ name, computedBy }) => !HAS_COLUMN.has(name) && computedBy === undefined).map(
    (metric) => [metric.unit === "ns" ? `${metric.name}Ns` : metric.name, metric],
  ),
);

const ROW_COLUMNS: readonly string[] = [
  "result",
  "kind",
  "startedAt",
  "seed",
  "engine",
  "engineVersion",
  "benchmark",
  "run",
  "durability",
  "records",
  "operations",
  "concurrency",
  "valueBytes",
  "cacheBytes",
  "memoryBytes",
  "engineSettings",
  ...Object.keys(clusterCells({})),
  "loop",
  "arrivals",
  "ratePerSec",
  "rateToPerSec",
  "rateChangeMs",
  "rateSteps",
  "thinkMs",
  "partial",
  "cutShortOf",
  "invalid",
  "incomparable",
  "logMapped",
  "elapsedNs",
  ...["settledMs", "settledOpsPerSec", "unsteady"],
  "warmupOperations",
  "warmupMs",
  "notes",
  ...Object.keys(outcomeCells({})),
  ...Object.keys(costFigures({})),
  "operation",
  "count",
  "opsPerSec",
  "errors",
  "returns",
  ...latencyColumns("service"),
  ...latencyColumns("response"),
  ...METRIC_COLUMNS.keys(),
  "problems",
];

/** Columns that identify the run of an interval, event or sample. */
const RUN_COLUMNS: readonly string[] = [
  "result",
  "engine",
  "benchmark",
  "run",
  "durability",
  "concurrency",
];

/** The last columns of a file, which distinguish runs that have the same run number. */
const SETTING_COLUMNS: readonly (keyof Setting)[] = ["setting", "conditions"];

const EVENT_COLUMNS: readonly string[] = [
  ...RUN_COLUMNS,
  ...["kind", "startMs", "endMs", "busyMs", "count", "bytes", "detail"],
  ...SETTING_COLUMNS,
];

const INTERVAL_COLUMNS: readonly string[] = [
  ...RUN_COLUMNS,
  "startMs",
  "durationMs",
  "warmup",
  "operations",
  "errors",
  "answeredFraction",
  "opsPerSec",
  "clock",
  ...latencyColumns(""),
  ...SETTING_COLUMNS,
];

/** The columns for which medians.csv also has the minimum and maximum over the runs. */
const RANGED: readonly string[] = [
  ...["opsPerSec", "settledOpsPerSec"],
  ...[...latencyColumns("service"), ...latencyColumns("response")],
];
const RANGE_COLUMNS = RANGED.flatMap((name) => [
  columnName("lowest", name),
  columnName("highest", name),
]);

/**
 * Formats rows.csv. Each run has a line for all operations (`OVERALL`), then a line per operation.
 *
 * @param labels the value of the `result` column for each result.
 */
export function rowsCsv(all: readonly Result[], labels: readonly string[]): string {
  const results = all.map(measuredOf);
  const lines: Line[] = [];
  const settingOf = settingsOf(results);
  results.forEach((result, index) => {
    for (const row of result.rows) {
      const setting = settingOf(row);
      for (const line of rowLines(row, labels[index]!, result)) lines.push({ ...line, ...setting });
    }
  });
  // The factor columns differ from one experiment to another.
  const rows = results.flatMap((result) => result.rows);
  const factors = new Set(rows.flatMap((row) => Object.keys(factorCells(row))));
  const columns = [...ROW_COLUMNS, ...factors, ...SETTING_COLUMNS];
  return withComputed(lines, columns, computedLines(all, labels));
}

/** Returns a line for each computed (not measured) run, with only its identity and its values. */
function computedLines(results: readonly Result[], labels: readonly string[]): Line[] {
  return results.flatMap(({ kind, startedAt, seed, rows }, i) => {
    const computed = rows.filter(({ figures }) => figures !== undefined);
    return computed.map(({ engine, benchmark, run, figures, ...row }) => ({
      result: labels[i],
      kind,
      startedAt,
      seed,
      engine,
      benchmark,
      run,
      ...factorCells(row),
      ...figures,
    }));
  });
}

/** Formats measured and computed lines. Omits the measurement columns if all lines are computed. */
function withComputed(
  lines: readonly Line[],
  columns: readonly string[],
  computed: readonly Line[],
): string {
  const own = computed.flatMap((line) => Object.keys(line));
  const isMeasured = lines.length > 0 || computed.length === 0;
  return toCsv([...lines, ...computed], [...new Set([...(isMeasured ? columns : []), ...own])]);
}

const ENDS: Readonly<Record<string, (...values: number[]) => number>> = {
  staleFractionLow: Math.min,
  staleFractionHigh: Math.max,
};

/**
 * Formats medians.csv: the medians of rows.csv over the repeats of a setting, as the HTML report
 * shows them, with one line per setting and operation.
 *
 *  1. Repeats are grouped as in the report (groups.ts). Failed runs are excluded.
 *  2. A text cell is kept if it is equal in all runs, and is left empty otherwise.
 *  3. The interval for stale reads spans the intervals of all runs, and `problems` covers all runs.
 *
 * @param labels the value of the `result` column for each result.
 */
export function mediansCsv(all: readonly Result[], labels: readonly string[]): string {
  const results = all.map(measuredOf);
  const subjects = subjectsOf(results, labels);
  const sets = comparisonSets(results, subjects);
  const pointsOff = predictionError(quorumLines(results, sets, subjects));
  const rmse = pointsOff === undefined ? undefined : pointsOff / 100;
  const groups = sets.flatMap((set) => set.groups);
  const settingOf = settingsOf(results);
  const lines = groups.flatMap(({ subject, rows, failed }) => {
    const problems = describeProblems({ rows, failed });
    const { resultIndex, store } = subject;
    const all = rows.flatMap((row) => rowLines(row, labels[resultIndex]!, results[resultIndex]!));
    const { conditions } = settingOf(rows[0]!);
    const byOperation = Map.groupBy(all, ({ operation }) => operation);
    return [...byOperation.values()].map((each) => {
      const line = medianOf(each);
      const isPredicted = line.predictedStaleFraction !== undefined;
      const predictionRmse = isPredicted ? rmse : undefined;
      const identity = { setting: store, conditions, run: undefined, runs: each.length };
      return { ...line, ...identity, problems, predictionRmse, ...rangesOf(each) };
    });
  });
  const factors = new Set(groups.flatMap(({ rows }) => rows.flatMap(factorNames)));
  const rowColumns = ROW_COLUMNS.map((name) => (name === "run" ? "runs" : name));
  const columns = [
    "setting",
    ...rowColumns,
    "predictionRmse",
    ...factors,
    ...RANGE_COLUMNS,
    "conditions",
  ];
  const bySetting = Map.groupBy(computedLines(all, labels), ({ result, benchmark, ...line }) => {
    return JSON.stringify([result, benchmark, ...factorsIn(line)]);
  });
  const computed = [...bySetting.values()].map((each) => {
    const { run: _, ...line } = medianOf(each);
    return { ...line, runs: each.length };
  });
  return withComputed(lines, columns, computed);
}

function factorsIn(line: Line): [string, Cell][] {
  return Object.entries(line).filter(([name]) => name.startsWith("factor"));
}

const factorNames = (row: Result["rows"][number]) => Object.keys(factorCells(row));

/** Returns the median of each column; `lines` must not be empty. */
function medianOf(lines: readonly Line[]): Line {
  const names = Object.keys(lines[0]!);
  return Object.fromEntries(
    names.map((name) => {
      const cells = lines.map((line) => line[name]);
      const numbers = cells.filter((cell) => typeof cell === "number");
      const end = ENDS[name];
      if (numbers.length > 0) {
        return [name, end === undefined ? spread(numbers)?.median : end(...numbers)];
      }
      return [name, new Set(cells).size === 1 ? cells[0] : undefined];
    }),
  );
}

function rangesOf(lines: readonly Line[]): Line {
  const cells = RANGED.flatMap((name) => {
    const figure = spread(lines.map((line) => line[name] as number | undefined));
    return [
      [columnName("lowest", name), figure?.min],
      [columnName("highest", name), figure?.max],
    ];
  });
  return Object.fromEntries(cells);
}

/** Formats intervals.csv: one line per interval of each run. Warm-up intervals are flagged. */
export function intervalsCsv(results: readonly Result[], labels: readonly string[]): string {
  const settingOf = settingsOf(results);
  const lines: Line[] = [];
  results.forEach((result, index) => {
    for (const row of result.rows) {
      lines.push(...intervalLines(row, runCells(row, labels[index]!, settingOf)));
    }
  });
  return toCsv(lines, INTERVAL_COLUMNS);
}

/** Formats events.csv: one line per event of each run. */
export function eventsCsv(results: readonly Result[], labels: readonly string[]): string {
  const settingOf = settingsOf(results);
  const lines: Line[] = [];
  results.forEach((result, index) => {
    for (const row of result.rows) {
      lines.push(...eventLines(row, runCells(row, labels[index]!, settingOf)));
    }
  });
  return toCsv(lines, EVENT_COLUMNS);
}

/** Formats samples.csv: one line per sample of the engine's own statistics, for each run. */
export function samplesCsv(results: readonly Result[], labels: readonly string[]): string {
  const settingOf = settingsOf(results);
  const lines: Line[] = [];
  results.forEach((result, index) => {
    for (const row of result.rows) {
      const head = runCells(row, labels[index]!, settingOf);
      for (const { atMs, stats } of row.samples ?? []) lines.push({ ...stats, ...head, atMs });
    }
  });
  const figures = new Set(lines.flatMap((line) => Object.keys(line)));
  for (const name of SETTING_COLUMNS) figures.delete(name);
  return toCsv(lines, [...new Set([...RUN_COLUMNS, "atMs", ...figures]), ...SETTING_COLUMNS]);
}

function latencyColumns(clock: string): string[] {
  return LATENCY_FIGURES.map((figure) => latencyColumn(clock, figure));
}

/** `p999` of `service` -> `serviceP999Ns`. */
function latencyColumn(clock: string, figure: string): string {
  return `${clock === "" ? figure : columnName(clock, figure)}Ns`;
}

function latencyCells(clock: string, latency: Latency | undefined): Line {
  const cells: Line = {};
  for (const figure of LATENCY_FIGURES) cells[latencyColumn(clock, figure)] = latency?.[figure];
  return cells;
}

/** Returns the `OVERALL` line of a run, followed by a line for each operation. */
function rowLines(row: Row, label: string, result: Result): Line[] {
  const open = row.loop.kind === "open" ? row.loop : undefined;
  const head: Line = {
    result: label,
    kind: result.kind,
    startedAt: result.startedAt,
    seed: result.seed,
    engine: row.engine,
    engineVersion: row.engineVersion,
    benchmark: row.benchmark,
    run: row.run,
    durability: row.durability,
    records: row.records,
    operations: row.operations,
    concurrency: row.concurrency,
    valueBytes: row.valueBytes,
    cacheBytes: cacheOf(row),
    memoryBytes: row.memoryBytes,
    engineSettings: pairs(row.engineSettings),
    ...clusterCells(row),
    loop: row.loop.kind,
    arrivals: open?.arrivals,
    ratePerSec: open?.ratePerSec,
    rateToPerSec: open?.change?.toPerSec,
    rateChangeMs: open?.change?.overMs,
    rateSteps: open?.change?.steps,
    thinkMs: row.loop.kind === "closed" ? row.loop.thinkMs : undefined,
    partial: row.partial,
    cutShortOf: row.cutShortOf,
    invalid: row.invalid ?? open?.invalid ?? false,
    incomparable: row.incomparable,
    logMapped: row.logMapped,
    elapsedNs: row.elapsedNs,
    settledMs: row.settled?.ms,
    settledOpsPerSec: settledRateOf(row),
    unsteady: row.unsteady?.join("; "),
    warmupOperations: row.warmup.operations,
    warmupMs: row.warmup.ms,
    notes: [...row.notes, row.durabilityNote ?? []].flat().join("; "),
    ...outcomeCells(row),
    ...costFigures(row),
    ...factorCells(row),
    ...Object.fromEntries([...METRIC_COLUMNS].map(([name, { read }]) => [name, read(row)])),
    problems: describeProblems({ rows: [row], failed: [] }),
  };
  const total = totalLatency(row);
  const overall: Line = {
    ...head,
    operation: OVERALL,
    count: measuredOperations(row),
    opsPerSec: rateOf(row),
    errors: row.errors,
    ...latencyCells("service", total.service),
    ...latencyCells("response", total.response),
  };
  const each = row.perOperation.map((operation) => ({
    ...head,
    operation: operation.operation,
    count: operation.count,
    opsPerSec: rateOfOperation(row, operation),
    returns: pairs(operation.returns),
    ...latencyCells("service", operation.service),
    ...latencyCells("response", operation.response),
  }));
  return [overall, ...each];
}

function intervalLines(row: Row, head: Line): Line[] {
  return row.intervals.map((interval) => {
    const { startMs, durationMs, warmup, operations, errors, latencyNs } = interval;
    return {
      ...head,
      startMs,
      durationMs,
      warmup,
      operations,
      errors,
      answeredFraction: operations > 0 ? succeededOf(interval) / operations : undefined,
      opsPerSec: durationMs > 0 ? (succeededOf(interval) * 1000) / durationMs : undefined,
      clock: latencyNs === undefined ? undefined : rowClock(row),
      ...latencyCells("", latencyNs),
    };
  });
}

function eventLines(row: Row, head: Line): Line[] {
  return (row.events ?? []).map((event) => ({
    ...head,
    kind: event.kind,
    startMs: event.startMs,
    endMs: event.endMs,
    busyMs: busyMsOf(event),
    count: event.count ?? 1,
    bytes: event.bytes,
    detail: event.detail,
  }));
}

function runCells(row: Row, label: string, settingOf: (row: Row) => Setting): Line {
  const { engine, benchmark, run, durability, concurrency } = row;
  return { result: label, engine, benchmark, run, durability, concurrency, ...settingOf(row) };
}

function toCsv(lines: readonly Line[], columns: readonly string[]): string {
  // Pass arrays, not objects: csv-stringify parses every object key as a path, which is slow.
  const records = lines.map((line) => columns.map((name) => line[name]));
  return formatCsv([columns, ...records]);
}

/** `cluster`, `fanOut` -> `clusterFanOut`. */
function columnName(prefix: string, name: string): string {
  return `${prefix}${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

function clusterCells({ cluster }: Pick<Row, "cluster">): Line {
  const cells = CLUSTER.map((name) => [columnName("cluster", name), cluster?.[name]]);
  return {
    ...Object.fromEntries(cells),
    clusterCentres: pairs(cluster?.centres),
    clusterReplicas: pairs(cluster?.replicas),
    clusterClients: pairs(cluster?.clients),
  };
}

/** Returns the cells for the target, faults, availability, staleness and failure of a run. */
function outcomeCells(row: Partial<Row>): Line {
  const { target, faults, availability, staleness, failure } = row;
  const { interval, centres, behindMs, predicted, promise, linearizable } = staleness ?? {};
  const byCentre = Object.entries(centres ?? {}).map(([dc, it]) => [dc, it.staleReads] as const);
  const counts = COUNTS.map((name) => [columnName("judged", name), staleness?.[name]]);
  return {
    target,
    faults: faults?.map(faultCell).join("; "),
    availability,
    ...Object.fromEntries(counts),
    staleFraction: staleness?.reads ? staleness.staleReads / staleness.reads : undefined,
    staleFractionLow: interval?.[0],
    staleFractionHigh: interval?.[1],
    staleReadsByCentre: centres && pairs(Object.fromEntries(byCentre)),
    predictedStaleFraction: predicted?.staleFraction,
    predictedFrom: predicted?.from,
    behindP50Ms: behindMs?.p50,
    behindP99Ms: behindMs?.p99,
    behindMaxMs: behindMs?.max,
    promise,
    linearizable: linearizable && `${linearizable.verdict}`,
    failure,
  };
}

/** Returns a cell for each factor, in a column such as `factorClients`. */
function factorCells({ factors }: Pick<Row, "factors">): Line {
  const cells = Object.entries(factors ?? {});
  return Object.fromEntries(cells.map(([name, value]) => [columnName("factor", name), value]));
}

/** Formats a fault, for example `kill of=n1,n2 atMs=5000 forMs=10000`. */
function faultCell({ kind, of, atMs, forMs }: RowFault): string {
  const lasts = forMs === undefined ? "" : ` forMs=${forMs}`;
  return `${kind} of=${of.join(",")} atMs=${atMs}${lasts}`;
}

/** Formats a record as `OK=5; ERROR=1`. Returns undefined if the record is absent. */
function pairs(values: Readonly<Record<string, Cell>> | undefined): Cell {
  if (values === undefined) return undefined;
  return Object.entries(values)
    .map(([name, value]) => `${name}=${value}`)
    .join("; ");
}
