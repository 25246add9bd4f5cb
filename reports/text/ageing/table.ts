// The table of ageing, with one row for each store.

import {
  type AgedStore,
  type AgeingStudy,
  isStopped,
  type PhaseName,
  readPhase,
} from "../../analysis/ageing.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  DISK_BYTES,
  defineLatency,
  ENGINE_MEMORY,
  P99,
  REOPEN,
} from "../../analysis/metrics/metrics.ts";
import { readShownValue } from "../../analysis/metrics/summary.ts";
import { ABSENT, formatDigits, formatNanoseconds } from "../../format.ts";
import type { Table } from "../layout/table.ts";

export const MEDIAN = defineLatency("p50");

/** The states of a store by which the columns are named. */
const STATES = {
  filled: "after the fill",
  aged: "after the overwrites",
  reopened: "after a kill and a restart",
  deleted: "after the oldest 90 % were deleted",
  refilled: "after 90 % were added",
  snapshot: "after writes under a snapshot",
  compact: "after a compaction",
  reopen: "from a kill until a get and a put succeed",
};

interface Column {
  readonly title: readonly [metric: string, state: keyof typeof STATES];
  /** The column shows the last of these that any store has run. */
  readonly phases: readonly PhaseName[];
  readonly metric: Metric;
}

export const ROUNDS = ["age-overwrite-1", "age-overwrite-2", "age-overwrite-3"] as const;

const COLUMNS: readonly Column[] = [
  { title: ["disk", "filled"], phases: ["age-fill"], metric: DISK_BYTES },
  { title: ["disk", "aged"], phases: ROUNDS, metric: DISK_BYTES },
  { title: ["disk", "reopened"], phases: ["age-reopen"], metric: DISK_BYTES },
  { title: ["disk", "deleted"], phases: ["age-delete", "age-idle"], metric: DISK_BYTES },
  { title: ["disk", "refilled"], phases: ["age-refill"], metric: DISK_BYTES },
  { title: ["disk", "snapshot"], phases: ["age-snapshot"], metric: DISK_BYTES },
  { title: ["disk", "compact"], phases: ["compact"], metric: DISK_BYTES },
  { title: ["memory", "aged"], phases: ROUNDS, metric: ENGINE_MEMORY },
  { title: ["put p99", "aged"], phases: ROUNDS, metric: P99 },
  { title: ["", "reopen"], phases: ["age-reopen"], metric: REOPEN },
  { title: ["seek", "deleted"], phases: ["age-idle", "age-seek"], metric: MEDIAN },
];

function formatCell(store: AgedStore, phase: PhaseName, metric: Metric): string {
  const format = (value: number) => {
    if (metric.unit === "ns") return formatNanoseconds(value);
    return metric === ENGINE_MEMORY && value < 2 ** 20 ? "<1" : formatDigits(value / 2 ** 20);
  };
  const value = readPhase(store, phase, metric);
  if (value !== undefined) return format(value);
  const group = store.phases.get(phase);
  const followsStop = group?.rows.some(({ ageing }) => ageing?.stoppedIn !== undefined);
  if (group === undefined || !isStopped(group) || followsStop) return ABSENT;
  // The size that a stopped phase has reached is that store's result.
  const reached = metric === DISK_BYTES ? readShownValue(group.rows, metric) : undefined;
  return reached === undefined ? "stopped" : `(${format(reached)})`;
}

/** Returns undefined if none of the measured phases has a column. */
export function buildAgeingTable({
  stores,
}: AgeingStudy): (Table & { legend: string }) | undefined {
  const hasRun = (phase: PhaseName) => stores.some(({ phases }) => phases.has(phase));
  const columns = COLUMNS.flatMap(({ title, phases, metric }) => {
    const phase = phases.findLast(hasRun);
    if (phase === undefined || (title[1] === "deleted" && !hasRun("age-delete"))) return [];
    return { title, cells: stores.map((store) => formatCell(store, phase, metric)) };
  });
  if (columns.length === 0) return undefined;
  const states = [...new Set(columns.map(({ title }) => title[1]))];
  const meanings = states.map((state) => `${state}: ${STATES[state]}.`);
  const hasSizes = columns.some(({ title }) => title[0] === "disk" || title[0] === "memory");
  return {
    head: ["engine", ...columns.map(({ title }) => title)],
    rows: stores.map(({ subject }, i) => [subject.name, ...columns.map(({ cells }) => cells[i]!)]),
    legend: [...(hasSizes ? ["Sizes are in MiB."] : []), ...meanings].join(" "),
  };
}
