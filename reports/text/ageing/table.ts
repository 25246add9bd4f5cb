// The table of ageing, with one row for each store.

import {
  type AgedStore,
  type AgeingStudy,
  isStopped,
  type PhaseName,
  readPhase,
} from "../../analysis/ageing.ts";
import {
  DISK_BYTES,
  defineLatency,
  ENGINE_MEMORY,
  type Metric,
  P99,
  REOPEN,
} from "../../analysis/metrics/metrics.ts";
import { readShownValue } from "../../analysis/metrics/summary.ts";
import { ABSENT, formatDigits, formatNanoseconds } from "../../format.ts";
import type { Table } from "../layout/table.ts";

export const MEDIAN = defineLatency("p50");

interface Column {
  readonly title: readonly [string, string];
  readonly phase: PhaseName;
  readonly metric: Metric;
}

function defineDiskColumn(title: string, phase: PhaseName): Column {
  return { title: ["disk", title], phase, metric: DISK_BYTES };
}

const COLUMNS: readonly Column[] = [
  defineDiskColumn("filled", "age-fill"),
  defineDiskColumn("aged", "age-overwrite-3"),
  defineDiskColumn("deleted", "age-idle"),
  defineDiskColumn("refilled", "age-refill"),
  defineDiskColumn("snapshot", "age-snapshot"),
  defineDiskColumn("compact", "compact"),
  { title: ["memory", "aged"], phase: "age-overwrite-3", metric: ENGINE_MEMORY },
  { title: ["p99", "aged"], phase: "age-overwrite-3", metric: P99 },
  { title: ["", "reopen"], phase: "age-reopen", metric: REOPEN },
  { title: ["seek", "deleted"], phase: "age-seek", metric: MEDIAN },
];

export const AGEING_LEGEND =
  "Sizes are in MiB. aged: after three rounds of overwrites. deleted: after the oldest 90 % were " +
  "deleted, and for the disk after a wait. reopen: after a kill, until a get and a put succeed.";

function formatCell(store: AgedStore, { phase, metric }: Column): string {
  const format = (value: number) => {
    if (metric.unit === "ns") return formatNanoseconds(value);
    return metric === ENGINE_MEMORY && value < 2 ** 20 ? "<1" : formatDigits(value / 2 ** 20);
  };
  const value = readPhase(store, phase, metric);
  if (value !== undefined) return format(value);
  const group = store.phases.get(phase);
  if (group === undefined || !isStopped(group)) return ABSENT;
  // The size that a stopped phase has reached is that store's result.
  const reached = metric === DISK_BYTES ? readShownValue(group.rows, metric) : undefined;
  return reached === undefined ? "stopped" : `(${format(reached)})`;
}

/** Returns undefined if none of the measured phases has a column. */
export function buildAgeingTable({ stores }: AgeingStudy): Table | undefined {
  const columns = COLUMNS.filter((column) => {
    return stores.some((store) => formatCell(store, column) !== ABSENT);
  });
  if (columns.length === 0) return undefined;
  const rows = stores.map((store) => {
    return [store.subject.name, ...columns.map((column) => formatCell(store, column))];
  });
  return { head: ["engine", ...columns.map(({ title }) => title)], rows };
}
