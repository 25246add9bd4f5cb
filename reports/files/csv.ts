// Exports results as CSV for spreadsheets and statistics programs. There is a file with one line
// per run and operation, and files with one line per event or sample. Column names
// include the unit, and a missing value is an empty cell.

import { getEventBusyMs } from "../analysis/events.ts";
import { buildComparisonSets, computeSpread, listReportSubjects } from "../analysis/groups.ts";
import { omitComputedRows } from "../analysis/metrics/computed.ts";
import { computeCostMetrics } from "../analysis/metrics/costs.ts";
import {
  computeOperationRate,
  countMeasuredOperations,
  getRowRate,
  getSettledRate,
  getTotalLatencies,
} from "../analysis/metrics/latencies.ts";
import { countStepErrors, listStepNames } from "../analysis/metrics/steps.ts";
import { describeProblems } from "../analysis/problems.ts";
import { buildQuorumLines, computePredictionRmse } from "../analysis/quorum/quorums.ts";
import type {
  ClusterSettings,
  Latency,
  Result,
  Row,
  RowFault,
  Staleness,
} from "../model/result.ts";
import { listOmittedChecks } from "../model/row/checks.ts";
import { getKnownCacheBytes } from "../stored/conditions.ts";
import { createSettingDescriber, type Setting } from "../stored/store-keys.ts";
import { showsThroughput } from "../text/quorum/simulated-values.ts";
import { listAddedColumns, METRIC_COLUMNS, toAccessCells, toMetricCells } from "./csv-metrics.ts";
import { formatCsv } from "./csv-text.ts";

/** The value of the `operation` column in the line that aggregates all operations. */
const OVERALL = "OVERALL";

const LATENCY_STATISTICS: readonly (keyof Latency)[] = ["mean", "p50", "p95", "p99", "p999", "max"];

type Cell = string | number | boolean | undefined;
export type Line = Record<string, Cell>;

type PerCentreField = "centres" | "replicas" | "clients";

const CLUSTER_FIELDS: readonly Exclude<keyof ClusterSettings, PerCentreField>[] = [
  ...(["nodes", "n", "r", "w", "level", "pr", "pw", "conflicts"] as const),
  ...(["fanOut", "repair", "sloppy", "wanMs", "latency"] as const),
];

/**
 * The numeric fields of `staleness` (see model/row/cluster-row.ts). Its nested fields are exported
 * separately. `readsGoneBack` counts monotonic-reads violations, and `ownWritesMissed`
 * read-your-writes violations.
 */
const STALENESS_COUNTS: readonly Exclude<
  keyof Staleness,
  "interval" | "centres" | "behindMs" | "predicted"
>[] = [
  ...(["reads", "staleReads", "versionsBehindMax", "writes", "writesMissed"] as const),
  ...(["lostUpdates", "ownWritesMissed", "readsGoneBack"] as const),
];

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
  ...Object.keys(toClusterCells({})),
  "loop",
  "arrivals",
  "ratePerSec",
  "rateToPerSec",
  "rateChangeMs",
  "rateSteps",
  "thinkMs",
  "speed",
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
  ...Object.keys(toOutcomeCells({})),
  ...Object.keys(computeCostMetrics({})),
  "operation",
  "count",
  "opsPerSec",
  "errors",
  "returns",
  ...listLatencyColumns("service"),
  ...listLatencyColumns("response"),
  ...METRIC_COLUMNS,
  "problems",
];

/** Columns that identify the run of an interval, event or sample. */
export const RUN_COLUMNS: readonly string[] = [
  "result",
  "engine",
  "benchmark",
  "run",
  "durability",
  "concurrency",
];

/** The last columns of a file, which distinguish runs that have the same run number. */
export const SETTING_COLUMNS: readonly (keyof Setting)[] = ["setting", "conditions"];

const EVENT_COLUMNS: readonly string[] = [
  ...RUN_COLUMNS,
  ...["kind", "startMs", "endMs", "busyMs", "count", "bytes", "detail"],
  ...SETTING_COLUMNS,
];

/** The columns for which medians.csv also has the minimum and maximum over the runs. */
const COLUMNS_WITH_RANGE: readonly string[] = [
  ...["opsPerSec", "settledOpsPerSec"],
  ...[...listLatencyColumns("service"), ...listLatencyColumns("response")],
];
const RANGE_COLUMNS = COLUMNS_WITH_RANGE.flatMap((name) => [
  formatColumnName("lowest", name),
  formatColumnName("highest", name),
]);

/**
 * Formats rows.csv. Each run has a line for all operations (`OVERALL`), then a line per operation.
 *
 * @param labels the value of the `result` column for each result.
 */
export function formatRowsCsv(all: readonly Result[], labels: readonly string[]): string {
  const results = all.map(omitComputedRows);
  const lines: Line[] = [];
  const getSetting = createSettingDescriber(results);
  results.forEach((result, index) => {
    for (const row of result.rows) {
      const setting = getSetting(row);
      for (const line of buildRowLines(row, labels[index]!, result))
        lines.push({ ...line, ...setting, machine: row.machine });
    }
  });
  // The factor columns differ from one experiment to another.
  const rows = results.flatMap((result) => result.rows);
  const factors = new Set(rows.flatMap((row) => Object.keys(toFactorCells(row))));
  const machine = rows.some((row) => row.machine !== undefined) ? ["machine"] : [];
  const calls = listStoreCallColumns(rows);
  const columns = [...ROW_COLUMNS, ...factors, ...machine, ...calls, ...SETTING_COLUMNS];
  return toCsvWithComputed(lines, columns, buildComputedLines(all, labels));
}

/**
 * Returns a line for each run whose values (`figures`) were computed from a model instead of
 * measured, with only its identity and those values.
 */
function buildComputedLines(results: readonly Result[], labels: readonly string[]): Line[] {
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
      ...toFactorCells(row),
      ...figures,
    }));
  });
}

/** Formats measured and computed lines. Omits the measurement columns if all lines are computed. */
function toCsvWithComputed(
  lines: readonly Line[],
  columns: readonly string[],
  computed: readonly Line[],
): string {
  const computedColumns = computed.flatMap((line) => Object.keys(line));
  const isMeasured = lines.length > 0 || computed.length === 0;
  const all = isMeasured
    ? [
        ...columns,
        ...computedColumns,
        "binding",
        ...Object.keys(toModelCells()),
        ...listAddedColumns(),
      ]
    : computedColumns;
  return toCsv([...lines, ...computed], [...new Set(all)]);
}

const INTERVAL_BOUND_REDUCERS: Readonly<Record<string, (...values: number[]) => number>> = {
  staleFractionLow: Math.min,
  staleFractionHigh: Math.max,
};

/**
 * Formats medians.csv: the medians of rows.csv over the repeats of a setting, with one line per
 * setting and operation. The HTML report shows the same, except that it pools stale reads.
 *
 *  1. Repeats are grouped as in the report (groups.ts). Failed runs are excluded.
 *  2. A text cell is kept if it is equal in all runs, and is left empty otherwise.
 *  3. The interval for stale reads spans the intervals of all runs, and `problems` covers all runs.
 *
 * @param labels the value of the `result` column for each result.
 */
export function formatMediansCsv(all: readonly Result[], labels: readonly string[]): string {
  const results = all.map(omitComputedRows);
  const subjects = listReportSubjects(results, labels);
  const sets = buildComparisonSets(results, subjects);
  const rmsePoints = computePredictionRmse(buildQuorumLines(results, sets, subjects));
  const rmse = rmsePoints === undefined ? undefined : rmsePoints / 100;
  const groups = sets.flatMap((set) => set.groups);
  const getSetting = createSettingDescriber(results);
  const lines = groups.flatMap(({ subject, rows, failed }) => {
    const problems = describeProblems({ rows, failed });
    const { resultIndex, store } = subject;
    const all = rows.flatMap((row) =>
      buildRowLines(row, labels[resultIndex]!, results[resultIndex]!),
    );
    const { conditions } = getSetting(rows[0]!);
    const byOperation = Map.groupBy(all, ({ operation }) => operation);
    return [...byOperation.values()].map((repeats) => {
      const line = computeMedianLine(repeats);
      const isPredicted = line.predictedStaleFraction !== undefined;
      const predictionRmse = isPredicted ? rmse : undefined;
      const identity = { setting: store, conditions, run: undefined, runs: repeats.length };
      return { ...line, ...identity, problems, predictionRmse, ...computeRangeCells(repeats) };
    });
  });
  const factors = new Set(groups.flatMap(({ rows }) => rows.flatMap(listFactorColumns)));
  const rowColumns = ROW_COLUMNS.map((name) => (name === "run" ? "runs" : name));
  const columns = [
    "setting",
    ...rowColumns,
    "predictionRmse",
    ...factors,
    ...RANGE_COLUMNS,
    ...listStoreCallColumns(groups.flatMap(({ rows }) => rows)),
    "conditions",
  ];
  const bySetting = Map.groupBy(
    buildComputedLines(all, labels),
    ({ result, benchmark, ...line }) => {
      return JSON.stringify([result, benchmark, ...listFactorCells(line)]);
    },
  );
  const computed = [...bySetting.values()].map((repeats) => {
    const { run: _, ...line } = computeMedianLine(repeats);
    return { ...line, runs: repeats.length };
  });
  return toCsvWithComputed(lines, columns, computed);
}

function listFactorCells(line: Line): [string, Cell][] {
  return Object.entries(line).filter(([name]) => name.startsWith("factor"));
}

const listFactorColumns = (row: Result["rows"][number]) => Object.keys(toFactorCells(row));

/** Returns the median of each column; `lines` must not be empty. */
function computeMedianLine(lines: readonly Line[]): Line {
  const names = Object.keys(lines[0]!);
  return Object.fromEntries(
    names.map((name) => {
      const cells = lines.map((line) => line[name]);
      const numbers = cells.filter((cell) => typeof cell === "number");
      const reduceBound = INTERVAL_BOUND_REDUCERS[name];
      if (numbers.length > 0) {
        return [
          name,
          reduceBound === undefined ? computeSpread(numbers)?.median : reduceBound(...numbers),
        ];
      }
      return [name, new Set(cells).size === 1 ? cells[0] : undefined];
    }),
  );
}

function computeRangeCells(lines: readonly Line[]): Line {
  const cells = COLUMNS_WITH_RANGE.flatMap((name) => {
    const range = computeSpread(lines.map((line) => line[name] as number | undefined));
    return [
      [formatColumnName("lowest", name), range?.min],
      [formatColumnName("highest", name), range?.max],
    ];
  });
  return Object.fromEntries(cells);
}

/** Formats events.csv: one line per event of each run. */
export function formatEventsCsv(results: readonly Result[], labels: readonly string[]): string {
  const lines = listRunLines(results, labels, ({ events = [] }) => {
    return events.map((event) => ({
      ...event,
      count: event.count ?? 1,
      busyMs: getEventBusyMs(event),
    }));
  });
  return toCsv(lines, EVENT_COLUMNS);
}

/** Formats samples.csv: one line per sample of the engine's own statistics, for each run. */
export function formatSamplesCsv(results: readonly Result[], labels: readonly string[]): string {
  const lines = listRunLines(results, labels, ({ samples = [] }) => {
    return samples.map(({ atMs, stats }) => ({ ...stats, atMs }));
  });
  const statColumns = new Set(lines.flatMap((line) => Object.keys(line)));
  for (const name of SETTING_COLUMNS) statColumns.delete(name);
  return toCsv(lines, [...new Set([...RUN_COLUMNS, "atMs", ...statColumns]), ...SETTING_COLUMNS]);
}

export function listLatencyColumns(clock: string): string[] {
  return LATENCY_STATISTICS.map((statistic) => formatLatencyColumn(clock, statistic));
}

/** `p999` of `service` -> `serviceP999Ns`. */
function formatLatencyColumn(clock: string, statistic: string): string {
  return `${clock === "" ? statistic : formatColumnName(clock, statistic)}Ns`;
}

export function toLatencyCells(clock: string, latency: Latency | undefined): Line {
  const cells: Line = {};
  for (const statistic of LATENCY_STATISTICS)
    cells[formatLatencyColumn(clock, statistic)] = latency?.[statistic];
  return cells;
}

/** Returns the `OVERALL` line of a run, followed by a line for each operation. */
function buildRowLines(row: Row, label: string, result: Result): Line[] {
  const open = row.loop.kind === "open" ? row.loop : undefined;
  const commonCells: Line = {
    result: label,
    kind: result.kind,
    startedAt: result.startedAt,
    seed: result.seed,
    engine: row.engine,
    engineVersion: row.engineVersion,
    binding: row.binding,
    threads: row.threads,
    benchmark: row.benchmark,
    run: row.run,
    durability: row.durability,
    records: row.records,
    operations: row.operations,
    concurrency: row.concurrency,
    valueBytes: row.valueBytes,
    cacheBytes: getKnownCacheBytes(row),
    memoryBytes: row.memoryBytes,
    engineSettings: formatPairs(row.engineSettings),
    ...toClusterCells(row),
    ...toModelCells(row),
    clusterDigests: row.cluster?.digests,
    loop: row.loop.kind,
    arrivals: open?.speed === undefined ? open?.arrivals : "recorded",
    ratePerSec: open?.ratePerSec,
    rateToPerSec: open?.change?.toPerSec,
    rateChangeMs: open?.change?.overMs,
    rateSteps: open?.change?.steps,
    thinkMs: row.loop.kind === "closed" ? row.loop.thinkMs : undefined,
    speed: open?.speed,
    partial: row.partial,
    // The requested number of operations, if the time limit ended the run early.
    cutShortOf: row.cutShortOf,
    invalid: row.invalid ?? open?.invalid ?? false,
    incomparable: row.incomparable,
    // Whether most log writes used a memory mapping.
    logMapped: row.logMapped,
    elapsedNs: row.elapsedNs,
    settledMs: row.settled?.ms,
    settledOpsPerSec: getSettledRate(row),
    unsteady: row.unsteady?.join("; "),
    warmupOperations: row.warmup.operations,
    warmupMs: row.warmup.ms,
    notes: [...row.notes, row.durabilityNote ?? [], listOmittedChecks(row.checks)]
      .flat()
      .join("; "),
    ...toOutcomeCells(row),
    ...computeCostMetrics(row),
    ...toFactorCells(row),
    ...toStoreCallCells(row),
    ...toAccessCells(row),
    ...toMetricCells(row),
    problems: describeProblems({ rows: [row], failed: [] }),
  };
  const total = getTotalLatencies(row);
  const overall: Line = {
    ...commonCells,
    operation: OVERALL,
    count: countMeasuredOperations(row),
    opsPerSec: getRowRate(row),
    errors: row.errors,
    ...toLatencyCells("service", total.service),
    ...toLatencyCells("response", total.response),
  };
  return [overall, ...buildOperationLines(row, commonCells)];
}

function buildOperationLines(row: Row, commonCells: Line): Line[] {
  const steps = listStepNames([row]);
  return row.perOperation.map((operation) => ({
    ...commonCells,
    operation: operation.operation,
    count: operation.count,
    opsPerSec: computeOperationRate(row, operation),
    ...(steps.includes(operation.operation) && {
      errors: countStepErrors(row, operation.operation).count,
    }),
    returns: formatPairs(operation.returns),
    ...toLatencyCells("service", operation.service),
    ...toLatencyCells("response", operation.response),
  }));
}

/** Returns the lines of all runs, each with the cells of `RUN_COLUMNS` and `SETTING_COLUMNS`. */
export function listRunLines(
  results: readonly Result[],
  labels: readonly string[],
  buildLines: (row: Row) => Line[],
): Line[] {
  const getSetting = createSettingDescriber(results);
  return results.flatMap(({ rows }, index) => {
    return rows.flatMap((row) => {
      const { engine, benchmark, run, durability, concurrency } = row;
      const identity = { result: labels[index], engine, benchmark, run, durability, concurrency };
      const setting = getSetting(row);
      return buildLines(row).map((line) => ({ ...line, ...identity, ...setting }));
    });
  });
}

export function toCsv(lines: readonly Line[], columns: readonly string[]): string {
  // Pass arrays, not objects: csv-stringify parses every object key as a path, which is slow.
  const records = lines.map((line) => columns.map((name) => line[name]));
  return formatCsv([columns, ...records]);
}

/** `cluster`, `fanOut` -> `clusterFanOut`. */
function formatColumnName(prefix: string, name: string): string {
  return `${prefix}${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

function toClusterCells({ cluster }: Pick<Row, "cluster">): Line {
  const cells = CLUSTER_FIELDS.map((name) => [formatColumnName("cluster", name), cluster?.[name]]);
  return {
    ...Object.fromEntries(cells),
    clusterCentres: formatPairs(cluster?.centres),
    clusterReplicas: formatPairs(cluster?.replicas),
    clusterClients: formatPairs(cluster?.clients),
  };
}

/** `withoutCostProfile` marks a simulated run whose `opsPerSec` is not a capacity. */
function toModelCells(row?: Row): Line {
  const { costProfile, slow, hedge, hints, antiEntropy } = row?.cluster ?? {};
  return {
    costProfile: costProfile?.name,
    costProfileDigest: costProfile?.digest,
    clusterSlow: slow,
    clusterHedge: hedge,
    withoutCostProfile: row && !showsThroughput([row]) ? true : undefined,
    clusterHints: hints,
    clusterAntiEntropy: antiEntropy,
  };
}

/** Returns the cells for the target, faults, availability, staleness and failure of a run. */
function toOutcomeCells(row: Partial<Row>): Line {
  const { target, faults, availability, staleness, failure } = row;
  const { interval, centres, behindMs, predicted, promise, linearizable } = staleness ?? {};
  const byCentre = Object.entries(centres ?? {}).map(
    ([dc, centre]) => [dc, centre.staleReads] as const,
  );
  // The column prefix `judged` marks counts from the consistency checker. `promise` is the store's
  // documented consistency guarantee, and `behindMs` is how far out of date stale reads were.
  const counts = STALENESS_COUNTS.map((name) => [
    formatColumnName("judged", name),
    staleness?.[name],
  ]);
  return {
    target,
    faults: faults?.map(formatFault).join("; "),
    availability,
    ...Object.fromEntries(counts),
    staleFraction: staleness?.reads ? staleness.staleReads / staleness.reads : undefined,
    staleFractionLow: interval?.[0],
    staleFractionHigh: interval?.[1],
    staleReadsByCentre: centres && formatPairs(Object.fromEntries(byCentre)),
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
function toFactorCells({ factors }: Pick<Row, "factors">): Line {
  const cells = Object.entries(factors ?? {});
  return Object.fromEntries(cells.map(([name, cell]) => [formatColumnName("factor", name), cell]));
}

/** Returns the cells of a workload file's calls, in columns such as `storeCallsGet`. */
function toStoreCallCells({ storeCalls }: Row): Line {
  const cells = Object.entries(storeCalls ?? {});
  return Object.fromEntries(cells.map(([name, n]) => [formatColumnName("storeCalls", name), n]));
}

function listStoreCallColumns(rows: readonly Row[]): Set<string> {
  return new Set(rows.flatMap((row) => Object.keys(toStoreCallCells(row))));
}

/** Formats a fault, for example `kill of=n1,n2 atMs=5000 forMs=10000`. */
function formatFault({ kind, of, atMs, forMs }: RowFault): string {
  const duration = forMs === undefined ? "" : ` forMs=${forMs}`;
  return `${kind} of=${of.join(",")} atMs=${atMs}${duration}`;
}

/** Formats a record as `OK=5; ERROR=1`. Returns undefined if the record is absent. */
function formatPairs(values: Readonly<Record<string, Cell>> | undefined): Cell {
  if (values === undefined) return undefined;
  return Object.entries(values)
    .map(([name, value]) => `${name}=${value}`)
    .join("; ");
}
