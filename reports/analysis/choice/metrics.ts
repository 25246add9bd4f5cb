// Defines the metrics of the tables in which `choose` compares engines: their values and columns.

import { formatMemory, formatRate } from "../../format.ts";
import type { Choice, ChoiceRow } from "../../model/choice.ts";
import type { Row } from "../../model/result.ts";
import { mapsItsData } from "../metrics/costs.ts";
import { findDriverShare } from "../metrics/driver-share.ts";
import type { Metric } from "../metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  ENGINE_MEMORY,
  findMetric,
  formatMetric,
  MAPPED_FILES,
  OPS_PER_SEC,
  P99,
  readMedian,
  readSamples,
} from "../metrics/metrics.ts";
import { geometricMean } from "../statistics/ranking.ts";

/** Returns the medians of the runs of one store, as the fields of a `ChoiceRow`. */
export function summarizeRuns(rows: readonly Row[]): Omit<ChoiceRow, "engine"> {
  const median = (name: string) => readMedian(rows, findMetric(name)!);
  const ranking = rows[0]?.loop.kind === "open" ? P99 : CHOICE_OPS_PER_SEC;
  const driverShare = findDriverShare(rows, ranking);
  return {
    ...(driverShare && { driverShare }),
    opsPerSec: readMedian(rows, CHOICE_OPS_PER_SEC),
    opsPerSecBusy: median("opsPerSec"),
    readP99Ns: median("readP99"),
    writeP99Ns: median("writeP99"),
    cpuNsPerOperation: median("cpu"),
    peakMemoryBytes: median("memory"),
    peakSharedBytes: readMedian(rows, { read: ({ costs }) => costs?.peakSharedBytes }),
    engineMemoryBytes: readMedian(rows, ENGINE_MEMORY),
    mappedBytes: readMedian(rows, MAPPED_FILES),
    deviceBytesReadPerOperation: median("deviceBytesReadPerOperation"),
    writeAmplification: median("deviceWriteAmplification"),
    diskBytes: median("disk"),
    peakDiskBytes: median("peakDiskBytes"),
    reopenMs: readMedian(rows, { read: ({ reopenMs }) => reopenMs }),
  };
}

/** Returns the metric of a row's `opsPerSec`. */
function getRateMetric({ ratePerSec }: Choice): Metric {
  return ratePerSec === undefined ? CHOICE_OPS_PER_SEC : OPS_PER_SEC;
}

/** Sorts the rows of a choice: the fastest first, and those that are not ranked last. */
export function sortChoiceRows(rows: readonly ChoiceRow[]): ChoiceRow[] {
  const getP99 = ({ p99Ns, shortfall }: ChoiceRow) => (!shortfall && p99Ns) || Number.MAX_VALUE;
  return rows.toSorted((a, b) => getP99(a) - getP99(b) || (b.opsPerSec ?? 0) - (a.opsPerSec ?? 0));
}

/** Returns the rows of a result that the choice for a workload is based on. */
export function listChoiceTrials(rows: readonly Row[], workload: string): Row[] {
  return rows.filter(({ benchmark, cluster, target }) => {
    return benchmark === workload && (!cluster || target === "store");
  });
}

/** Returns the throughput that a choice must have stored for an engine with these trials. */
export function computeStoredRate(choice: Choice, trials: readonly Row[]): number {
  if (choice.aggregation === "median")
    return readMedian(trials, getRateMetric(choice)) ?? Number.NaN;
  return geometricMean([...readSamples(trials, CHOICE_OPS_PER_SEC).values()]);
}

/** Whether the stored throughput follows from these trials. Published values have five digits. */
export function isBasedOn(choice: Choice, row: ChoiceRow, trials: readonly Row[]): boolean {
  return Math.abs(computeStoredRate(choice, trials) / (row.opsPerSec ?? 0) - 1) <= 1e-3;
}

export interface ChoiceColumn {
  /** The title, split into lines to keep the column narrow. */
  readonly title: readonly string[];
  readonly read: (row: ChoiceRow) => number | undefined;
  readonly format: (value: number) => string;
  /** The corresponding entry in `METRICS`, whose name `--need` uses. */
  readonly metric?: Metric;
  /** Whether a row justifies showing the column. By default, any row with a value does. */
  readonly isInformative?: (row: ChoiceRow) => boolean;
}

/** The rate without compactions gets a column only if it is higher by more than this fraction. */
const MIN_SHOWN_DIFFERENCE = 0.02;
/** Matches one line of a title: up to nine characters, or one longer word. */
const TITLE_LINE = /\S.{0,8}(?= |$)|\S+/g;

/** @param read returns the value in the unit of the metric */
function defineColumn(name: string, read: ChoiceColumn["read"]): ChoiceColumn {
  const metric = findMetric(name)!;
  const format = (value: number) => formatMetric(metric.unit, value);
  return { title: metric.title.match(TITLE_LINE)!, metric, read, format };
}

/** The most important columns come first, because a phone screen shows only three or four. */
const COLUMNS: readonly ChoiceColumn[] = [
  { title: ["Operations/s"], read: (row) => row.opsPerSec, format: formatRate },
  { ...defineColumn("p99", (row) => row.p99Ns), title: ["Response", "time, p99"] },
  { ...defineColumn(ENGINE_MEMORY.name, (row) => row.engineMemoryBytes), format: formatMemory },
  {
    ...defineColumn(MAPPED_FILES.name, (row) => row.mappedBytes),
    isInformative: ({ mappedBytes }) => mapsItsData(mappedBytes),
  },
  {
    ...defineColumn("memory", (row) => row.peakMemoryBytes),
    title: ["Memory of", "the process"],
    // Only this is known of the harness, of a cluster in one process, and in earlier results.
    isInformative: (row) =>
      row.engineMemoryBytes === undefined && row.peakMemoryBytes !== undefined,
  },
  defineColumn("disk", (row) => row.diskBytes),
  defineColumn("readP99", (row) => row.readP99Ns),
  defineColumn("writeP99", (row) => row.writeP99Ns),
  {
    title: ["Without", "compactions"],
    // The rate while operations were being sent, excluding the compactions left pending.
    read: (row) => row.opsPerSecBusy,
    format: formatRate,
    isInformative: ({ opsPerSec = 0, opsPerSecBusy = 0 }) =>
      opsPerSecBusy > opsPerSec * (1 + MIN_SHOWN_DIFFERENCE),
  },
  defineColumn("cpu", (row) => row.cpuNsPerOperation),
  {
    ...defineColumn("deviceBytesReadPerOperation", (row) => row.deviceBytesReadPerOperation),
    title: ["Read from", "device per", "operation"],
    // Less than half a byte would be displayed as 0.
    isInformative: (row) => (row.deviceBytesReadPerOperation ?? 0) >= 0.5,
  },
  defineColumn("peakDiskBytes", (row) => row.peakDiskBytes),
  defineColumn("deviceWriteAmplification", (row) => row.writeAmplification),
  defineColumn("reopen", ({ reopenMs }) => (reopenMs === undefined ? undefined : reopenMs * 1e6)),
];

/**
 * Whether any requirement of these rows sets a limit on the column's metric. Stored results call
 * the user's requirements (`--need`) `wishes`.
 */
export function hasRequirementOnColumn(
  { metric }: ChoiceColumn,
  rows: readonly ChoiceRow[],
): boolean {
  const named = rows.flatMap(({ wishes = [], engineMemoryBytes }) => {
    // Removing the spaces and the limit turns `read p99 < 5 ms` into the metric name `readp99`.
    const names = wishes.map(({ wish }) => wish.replace(/\s+|[<>].*/g, ""));
    return names.map((name) => {
      const isEngines = name.toLowerCase() === "memory" && engineMemoryBytes !== undefined;
      return isEngines ? ENGINE_MEMORY : findMetric(name);
    });
  });
  return metric !== undefined && named.includes(metric);
}

/** Returns the columns that are informative for at least one row. */
export function listChoiceColumns(rows: readonly ChoiceRow[]): ChoiceColumn[] {
  return COLUMNS.filter(({ read, isInformative = (row) => read(row) !== undefined }) => {
    return rows.some(isInformative);
  });
}

/** Tables add this column if some engines stopped earlier than others. */
export const TRIALS_COLUMN: ChoiceColumn = {
  title: ["Trials"],
  read: ({ trials }) => trials,
  format: String,
};
