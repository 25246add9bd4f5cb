// Keeps apart the definitions that a metric has had in different releases.
//
//  1. Rows without `costsRevision` have the engine's own count of its size, the loading of its
//     library in the time to reopen, the harness's garbage in the memory, and bytes written that
//     cover other work than those they are divided by. They also overwrote large values with the
//     same bytes, which some engines skip.
//  2. Before revision 3, the settled rate paid for all of the backlog after a run, and not only for
//     the part that the run had added.
//  3. Those releases also measured several engines in time slices, which changed their rates and
//     latencies.

import type { Row } from "../../model/result.ts";
import { getConditionsKey } from "../../stored/conditions.ts";
import type { Metric } from "./metric.ts";
import { findMetric, METRICS, OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "./metrics.ts";

export const COSTS_REVISION = 3;

export interface MetricDefinition {
  /** The last `costsRevision` that has changed the metric. Absent if none has. */
  readonly revision?: number | undefined;
  /** Whether it was measured in time slices. Present for the speed of a single engine. */
  readonly isSliced?: boolean | undefined;
}

/** Returns a function that finds the definition of each metric in these repeats of a run. */
export function readDefinitions(rows: readonly Row[]): (metric: Metric) => MetricDefinition {
  const redefined = new Set(rows.flatMap(listRedefinedMetrics));
  const paysOwnBacklog = rows.some(({ costsRevision = 1, settled, via }) => {
    return costsRevision >= 3 && settled !== undefined && via !== "rival";
  });
  const isEngine = rows.some(({ target = "engine", cluster }) => target === "engine" && !cluster);
  // A stored row whose slices were contradicted has been measured again without them.
  const sliced = rows.filter(({ slices }) => slices !== undefined && !slices.contradicted);
  const isSliced = sliced.some(({ formerMetrics }) => !formerMetrics?.includes(OPS_PER_SEC.name));
  return (metric) => ({
    ...(redefined.has(metric.name) && { revision: 2 }),
    ...(paysOwnBacklog && metric.name === SETTLED_OPS_PER_SEC.name && { revision: 3 }),
    ...(isEngine && dependsOnSlices(metric) && { isSliced }),
  });
}

export function dependsOnSlices({ kind }: Metric): boolean {
  return kind === "rate" || kind === "latency";
}

/** Explains why values with these definitions are not comparable; undefined if they are. */
export function describeDefinitionChange(
  before: MetricDefinition,
  now: MetricDefinition,
): string | undefined {
  if (Boolean(before.isSliced) !== Boolean(now.isSliced))
    return "an earlier release of ringbench measured several engines in time slices";
  if (before.revision === now.revision) return undefined;
  return "an earlier release of ringbench defined it differently";
}

/** Lists the metrics of a row that a release without `costsRevision` measured differently. */
function listRedefinedMetrics(row: Row): string[] {
  if (row.costsRevision === undefined) return [];
  const hasThreads = (row.cores ?? 1) > 1;
  const hasWarmup = row.timedWarmup !== undefined || row.warmup.operations > 0;
  const isWriting = Boolean(row.costs?.userBytesWritten ?? row.stats.userBytesWritten);
  return [
    ["diskBytes", "stats.diskBytes", "spaceAmplification", "peakAnonymousBytes"],
    row.via === "driver" || row.binding !== undefined ? ["reopen"] : [],
    hasThreads ? ["writeAmplification", "readAmplification", ...THREAD_STATS] : [],
    isWriting && (hasThreads || hasWarmup) ? DEVICE_WRITES : [],
    isWriting && hadRepeatedValues(row) ? WORK_METRICS : [],
  ].flat();
}

const WORK_METRICS = METRICS.flatMap(({ name, kind }) => (kind === "outcome" ? [] : name));
const OVERWRITING_BENCHMARKS = [
  ...["overwrite", "fillrandom", "readwhilewriting"],
  ...["workloada", "workloadb", "workloadf"],
];
/** The values came from a pool of 4 MiB, so from this size on, over 5 % of the writes repeated. */
const REPEATED_VALUE_BYTES_MIN = 200 * 1024;

function hadRepeatedValues({ benchmark, valueBytes }: Row): boolean {
  return valueBytes >= REPEATED_VALUE_BYTES_MIN && OVERWRITING_BENCHMARKS.includes(benchmark);
}

const DEVICE_WRITES = [
  "deviceBytesWritten",
  "deviceBytesWrittenPerOperation",
  "deviceWriteAmplification",
];
const THREAD_STATS = [
  ...["stats.writeAmplification", "stats.readAmplification"],
  ...["stats.userBytesWritten", "stats.userBytesRead"],
];

/**
 * Withholds the metrics that a row has in a former definition, if a repeat of its run has them in a
 * later one. That happens when a later release resumes a journal or adds a shard.
 */
export function withholdFormerMetrics(rows: readonly Row[]): Row[] {
  const getKey = (row: Row) => `${row.engine} ${getConditionsKey(row)}`;
  const getRevision = ({ costsRevision = 1 }: Row) => costsRevision;
  if (new Set(rows.map(getRevision)).size === 1) return [...rows];
  const ascending = rows.toSorted((a, b) => getRevision(a) - getRevision(b));
  const newestByKey = new Map(ascending.map((row) => [getKey(row), row]));
  return rows.map((row) => {
    const newest = newestByKey.get(getKey(row))!;
    if (row.failure !== undefined || getRevision(row) === getRevision(newest)) return row;
    const before = readDefinitions([{ ...row, formerMetrics: [] }]);
    const now = readDefinitions([newest]);
    const stats = ["stats.diskBytes", ...THREAD_STATS].map((name) => findMetric(name)!);
    const formerMetrics = [...METRICS, ...stats]
      .filter((metric) => describeDefinitionChange(before(metric), now(metric)))
      .map(({ name }) => name);
    return formerMetrics.length === 0 ? row : { ...row, formerMetrics };
  });
}
