// Defines the metric columns of the tables in which `choose` compares engines.

import type { ChoiceRow } from "../model/choice.ts";
import { formatRate } from "../text/format.ts";
import { findMetric, formatMetric, type Metric } from "./metrics.ts";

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
  defineColumn("memory", (row) => row.peakMemoryBytes),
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
    ...defineColumn("deviceBytesReadPerOperation", readPerOperation),
    title: ["Read from", "device per", "operation"],
    // Less than half a byte would be displayed as 0.
    isInformative: (row) => (readPerOperation(row) ?? 0) >= 0.5,
  },
  defineColumn("deviceWriteAmplification", (row) => row.writeAmplification),
  defineColumn("reopen", ({ reopenMs }) => (reopenMs === undefined ? undefined : reopenMs * 1e6)),
];

function readPerOperation({ deviceBytesRead, operations = 0 }: ChoiceRow): number | undefined {
  return deviceBytesRead === undefined || operations === 0
    ? undefined
    : deviceBytesRead / operations;
}

/**
 * Whether any requirement of these rows sets a limit on the column's metric. Stored results call
 * the user's requirements (`--need`) `wishes`.
 */
export function hasRequirementOnColumn(
  { metric }: ChoiceColumn,
  rows: readonly ChoiceRow[],
): boolean {
  const requirements = rows.flatMap(({ wishes: requirements = [] }) =>
    requirements.map(({ wish: requirement }) => requirement),
  );
  // Removing the spaces and the limit turns `read p99 < 5 ms` into the metric name `readp99`.
  const named = requirements.map((requirement) =>
    findMetric(requirement.replace(/\s+|[<>].*/g, "")),
  );
  return metric !== undefined && named.includes(metric);
}

/** Returns the columns that are informative for at least one row. */
export function listChoiceColumns(rows: readonly ChoiceRow[]): ChoiceColumn[] {
  return COLUMNS.filter(({ read, isInformative = (row) => read(row) !== undefined }) => {
    return rows.some(isInformative);
  });
}
