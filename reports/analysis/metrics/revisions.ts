// Keeps apart the two definitions that some costs have. Rows without `costsRevision` have the
// engine's own count of its size, the loading of its library in the time to reopen, the harness's
// garbage in the memory, and bytes written that cover other work than those they are divided by.
// They also overwrote large values with the same bytes, which some engines skip.

import type { Row } from "../../model/result.ts";
import { getConditionsKey } from "../../stored/conditions.ts";
import { METRICS } from "./metrics.ts";

export const COSTS_REVISION = 2;

export const FORMER_DEFINITION = "an earlier release of ringbench defined it differently";

/** Lists the metrics of a row that an earlier release would have measured differently. */
export function listRedefinedMetrics(row: Row): string[] {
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
 * Withholds the metrics that a row has in their former definition, if a repeat of its run has them
 * in the current one. That happens when a later release resumes a journal or adds a shard.
 */
export function withholdFormerMetrics(rows: readonly Row[]): Row[] {
  const getKey = (row: Row) => `${row.engine} ${getConditionsKey(row)}`;
  const current = rows.filter(({ costsRevision }) => costsRevision !== undefined);
  if (current.length === 0 || current.length === rows.length) return [...rows];
  const redefined = new Map(current.map((row) => [getKey(row), listRedefinedMetrics(row)]));
  return rows.map((row) => {
    const isFormer = row.costsRevision === undefined && row.failure === undefined;
    const formerMetrics = isFormer ? redefined.get(getKey(row)) : undefined;
    return formerMetrics === undefined ? row : { ...row, formerMetrics };
  });
}
