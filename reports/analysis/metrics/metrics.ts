// The table of metrics. Claims, `--need`, gates, charts and CSV files all read rows through it, so
// a metric name gives the same value everywhere.

import {
  formatBytes,
  formatCount,
  formatDigits,
  formatNanoseconds,
  formatRate,
  formatSharePercent,
} from "../../format.ts";
import type { Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { computeSpread } from "../groups.ts";
import type { Samples } from "../statistics/noise.ts";
import { countRowCalls, getKeysPerCall } from "./calls.ts";
import { COMPUTATIONS } from "./computed.ts";
import { computeCostMetrics, computeEngineCpuNs } from "./costs.ts";
import { readScaledSize, readSpaceAmplification } from "./disk-size.ts";
import { ENGINE_METRICS } from "./engine-metrics.ts";
import { readFalseReads, readStat, readTableAmplification } from "./engine-stats.ts";
import { hasLowerBounds } from "./held-up.ts";
import { computeFloor } from "./late-generator.ts";
import {
  computeOperationRate,
  getRowClock,
  getRowRate,
  getSettledRate,
  isAllFailed,
  mergeEncoded,
} from "./latencies.ts";
import { define, type Metric, type MetricUnit } from "./metric.ts";
import { getModelError } from "./model-error.ts";
import { readOverheadFactor } from "./overhead.ts";
import { countStepErrors, countStepWrites, findStep, listStepNames } from "./steps.ts";
import {
  computeSiblingShare,
  countLostUpdates,
  countLostWrites,
  countSiblingReads,
} from "./write-outcomes.ts";

const READS = ["READ", "SCAN"];
const WRITES = ["UPDATE", "INSERT", "DELETE", "READ-MODIFY-WRITE"];

/**
 * Whether the measured part of a row wrote to the store. `settled` is present if the run waited for
 * deferred syncs and compactions.
 */
export function hasWrites(row: Row): boolean {
  const { perOperation, settled } = row;
  const wrote = perOperation.some((entry) => WRITES.includes(entry.operation) && entry.count > 0);
  return wrote || countStepWrites(row) > 0 || settled !== undefined;
}

/**
 * The throughput up to the last operation, without the compactions that follow. It rewards a store
 * that postpones compactions.
 */
export const OPS_PER_SEC = define({
  name: "opsPerSec",
  aliases: ["operations", "ops", "rate", "throughput", "ops/s", "operations/s"],
  title: "Operations per second",
  unit: "ops/s",
  better: "higher",
  kind: "rate",
  read: (row) => (row.operations === 0 ? undefined : getRowRate(row)),
});

/** The rate including the time until all writes were synced and compacted. */
export const SETTLED_OPS_PER_SEC = define({
  name: "settledOpsPerSec",
  aliases: ["settled"],
  title: "Operations per second, compactions included",
  unit: "ops/s",
  better: "higher",
  kind: "rate",
  read: (row) => (hasWrites(row) ? getSettledRate(row) : OPS_PER_SEC.read(row)),
});

/**
 * The rate by which `choose` and `start` rank. They also rank servers, whose compactions cannot be
 * awaited, so that their plain throughput counts.
 */
export const CHOICE_OPS_PER_SEC: Metric = {
  ...SETTLED_OPS_PER_SEC,
  read: (row) => SETTLED_OPS_PER_SEC.read(row) ?? OPS_PER_SEC.read(row),
};

type Statistic = keyof NonNullable<Row["latencyNs"]>;
export function defineLatency(name: Statistic, label: string = name, ...aliases: string[]): Metric {
  const read = (row: Row) => (isAllFailed(row) ? undefined : row.latencyNs?.[name]);
  return define({ name, aliases, title: `Latency, ${label}`, unit: "ns", kind: "latency", read });
}

const P99_SAMPLES_MIN = 100;
const P999_SAMPLES_MIN = 1000;

/** In an open loop this is the response time, and stores are ranked by it. */
export const P99 = define({
  ...defineLatency("p99"),
  samplesMin: P99_SAMPLES_MIN,
  countSamples: countRowCalls,
});

function defineP99Of(kind: "reads" | "writes", name: string, title: string): Metric {
  const countSamples = (row: Row) =>
    sum(selectOperations(row, kind), ({ operation, count }) => {
      return Math.ceil(count / getKeysPerCall(row, operation));
    });
  const read = (row: Row) => mergeP99([row], kind);
  return define({ ...P99, name, title, read, countSamples });
}

function selectOperations({ perOperation }: Row, kind: "reads" | "writes") {
  const names = kind === "reads" ? READS : WRITES;
  return perOperation.filter(({ operation }) => names.includes(operation));
}

const LATENCIES = [
  defineLatency("mean"),
  defineLatency("p50"),
  defineLatency("p95"),
  P99,
  define({ ...P99, ...defineLatency("p999", "p99.9", "p99.9"), samplesMin: P999_SAMPLES_MIN }),
  define({ ...defineLatency("max", "slowest"), limitsEachRun: true }),
  defineP99Of("reads", "readP99", "Reads, p99"),
  defineP99Of("writes", "writeP99", "Writes, p99"),
];

export const PEAK_MEMORY = define({
  name: "peakAnonymousBytes",
  aliases: ["memory"],
  title: "Peak memory",
  unit: "bytes",
  read: (row) => row.costs?.peakAnonymousBytes,
  limitsEachRun: true,
});

/** Tables and `choose --need` call this one `memory`. */
export const ENGINE_MEMORY = define({
  name: "engineMemoryBytes",
  title: "Memory",
  unit: "bytes",
  read: (row) => row.costs?.engineMemoryBytes,
  limitsEachRun: true,
});

export const MAPPED_FILES = define({
  name: "mappedBytes",
  aliases: ["mapped"],
  title: "Mapped files",
  unit: "bytes",
  read: (row) => row.costs?.mappedBytes,
});

export const REOPEN = define({
  name: "reopen",
  aliases: ["open"],
  title: "Time to reopen",
  unit: "ns",
  read: ({ reopenMs }) => (reopenMs === undefined ? undefined : reopenMs * 1e6),
});

export const TOTAL_CPU = define({
  name: "cpuNs",
  aliases: ["cpu"],
  title: "Processor time per operation",
  unit: "ns",
  read: (row) => computeCostMetrics(row).cpuNsPerOperation,
});

export const ENGINE_CPU = define({
  name: "engineCpu",
  title: "Processor time per operation in the nodes' engines",
  unit: "ns",
  read: computeEngineCpuNs,
});

const COSTS = [
  TOTAL_CPU,
  ENGINE_CPU,
  PEAK_MEMORY,
  define({
    name: "deviceBytesRead",
    aliases: ["bytesRead"],
    title: "Read from the device",
    unit: "bytes",
    read: (row) => row.costs?.deviceBytesRead,
  }),
  define({
    name: "deviceBytesWritten",
    aliases: ["bytesWritten"],
    title: "Written to the device",
    unit: "bytes",
    read: (row) => row.costs?.deviceBytesWritten,
  }),
  define({
    name: "deviceBytesReadPerOperation",
    title: "Read from the device per operation",
    unit: "bytes",
    read: (row) => computeCostMetrics(row).deviceBytesReadPerOperation,
  }),
  define({
    name: "deviceBytesWrittenPerOperation",
    title: "Written to the device per operation",
    unit: "bytes",
    read: (row) => computeCostMetrics(row).deviceBytesWrittenPerOperation,
  }),
  define({
    name: "deviceWriteAmplification",
    title: "Write amplification (device)",
    unit: "times",
    read: (row) => computeCostMetrics(row).deviceWriteAmplification,
  }),
  REOPEN,
  ENGINE_MEMORY,
  MAPPED_FILES,
];

/** The bytes of tables written by flushes and compactions, per byte written by memtable flushes. */
export const TABLE_WRITE_AMPLIFICATION = define({
  name: "tableWriteAmplification",
  title: "Write amplification of tables",
  unit: "times",
  read: readTableAmplification,
  predict: ({ model }) => model?.tableWriteAmplification,
  needsCompacted: true,
});

export const SPACE_AMPLIFICATION = define({
  name: "spaceAmplification",
  aliases: ["space"],
  title: "Space amplification",
  unit: "times",
  read: readSpaceAmplification,
  predict: ({ model }) => model?.spaceAmplification,
  needsCompacted: true,
});

/**
 * The Bloom filter false positive rate: of the tables that did not contain the key, the fraction
 * that a get read anyway.
 */
export const FALSE_READS = define({
  name: "falseReads",
  title: "False reads",
  unit: "share",
  read: readFalseReads,
  predict: ({ model }) => model?.falseReads,
});

export const WRITE_AMPLIFICATION = define({
  name: "writeAmplification",
  title: "Write amplification",
  unit: "times",
  read: (row) => readStat(row, "writeAmplification"),
  // A large merge or snapshot falls into only some of the runs, and a median would miss it.
  weigh: (row) => readStat(row, "userBytesWritten"),
  needsCompacted: true,
});

export const DISK_BYTES = define({
  name: "diskBytes",
  aliases: ["disk"],
  title: "Size on disk",
  unit: "bytes",
  read: (row) => readScaledSize(row, "diskBytes"),
  needsCompacted: true,
});

export const PEAK_DISK_BYTES = define({
  name: "peakDiskBytes",
  title: "Peak on disk",
  unit: "bytes",
  read: (row) => readScaledSize(row, "peakDiskBytes"),
});

const STORAGE = [
  WRITE_AMPLIFICATION,
  TABLE_WRITE_AMPLIFICATION,
  define({
    name: "readAmplification",
    title: "Read amplification",
    unit: "times",
    read: (row) => readStat(row, "readAmplification"),
  }),
  SPACE_AMPLIFICATION,
  DISK_BYTES,
  FALSE_READS,
  PEAK_DISK_BYTES,
  ...ENGINE_METRICS,
];

export const STALE_READS = define({
  name: "staleReads",
  title: "Stale reads",
  unit: "share",
  kind: "outcome",
  read: ({ staleness }) => (staleness?.reads ? staleness.staleReads / staleness.reads : undefined),
  count: ({ staleness }) => staleness && { count: staleness.staleReads, total: staleness.reads },
  predict: ({ staleness }) => staleness?.predicted?.staleFraction,
});

const AVAILABILITY = define({
  name: "availability",
  title: "Available",
  unit: "share",
  better: "higher",
  kind: "outcome",
  read: (row) => row.availability,
});

export const LOST_WRITES = define({
  name: "lostWrites",
  title: "Lost writes",
  unit: "count",
  kind: "outcome",
  read: (row) => countLostWrites(row)?.count,
  count: countLostWrites,
  limitsEachRun: true,
});

export const ERRORS = define({
  name: "errors",
  title: "Errors",
  unit: "count",
  kind: "outcome",
  read: (row) => row.errors,
  count: ({ errors, operations }) => ({ count: errors, total: operations }),
  limitsEachRun: true,
});

export const LOST_UPDATES = define({
  name: "lostUpdates",
  title: "Lost updates",
  unit: "count",
  kind: "outcome",
  read: (row) => countLostUpdates(row)?.count,
  count: countLostUpdates,
  limitsEachRun: true,
});

export const SIBLINGS = define({
  name: "siblings",
  title: "Reads with siblings",
  unit: "share",
  kind: "outcome",
  read: computeSiblingShare,
  count: countSiblingReads,
});

const OUTCOMES = [STALE_READS, AVAILABILITY, LOST_WRITES, LOST_UPDATES, SIBLINGS, ERRORS];

const COMPUTED = Object.entries(COMPUTATIONS).flatMap(([computedBy, { metrics }]) => {
  return Object.entries(metrics).map(([name, { unit }]) => {
    const better = name === "efficiency" ? "higher" : "lower";
    const read = (row: Row) => row.figures?.[name];
    return define({ name, title: name, unit, better, kind: "outcome", read, computedBy });
  });
});

export const METRICS: readonly Metric[] = [
  OPS_PER_SEC,
  SETTLED_OPS_PER_SEC,
  ...LATENCIES,
  ...COSTS,
  ...STORAGE,
  ...OUTCOMES,
  ...COMPUTED,
];

/** A weight can make a step so rare that its values describe a few operations, not the step. */
const STEP_SAMPLES_MIN = 20;

/** The metrics that each step has, with their labels and the samples that they need. */
const STEP_STATISTICS = {
  opsPerSec: { label: "per second", samplesMin: STEP_SAMPLES_MIN },
  mean: { label: "mean", samplesMin: STEP_SAMPLES_MIN },
  p50: { label: "p50", samplesMin: STEP_SAMPLES_MIN },
  p95: { label: "p95", samplesMin: STEP_SAMPLES_MIN },
  p99: { label: "p99", samplesMin: P99_SAMPLES_MIN },
  p999: { label: "p99.9", samplesMin: P999_SAMPLES_MIN },
  max: { label: "slowest", samplesMin: STEP_SAMPLES_MIN },
  errors: { label: "errors", samplesMin: STEP_SAMPLES_MIN },
} as const;

export type StepStatistic = keyof typeof STEP_STATISTICS;
export const STEP_STATISTIC_NAMES = Object.keys(STEP_STATISTICS) as readonly StepStatistic[];

/** Returns `steps.STEP.STATISTIC`, which has the unit, direction and kind of the overall metric. */
export function getStepMetric(step: string, statistic: StepStatistic): Metric {
  const { unit, better, kind, limitsEachRun } = findMetric(statistic)!;
  const { label, samplesMin } = STEP_STATISTICS[statistic];
  const read = (row: Row) => {
    const entry = findStep(row, step);
    if (entry === undefined) return undefined;
    if (statistic === "errors") return countStepErrors(row, step).count;
    if (statistic === "opsPerSec") return computeOperationRate(row, entry);
    return entry[getRowClock(row)]?.[statistic];
  };
  return define({
    name: `steps.${step}.${statistic}`,
    title: `Step ${step}, ${label}`,
    unit,
    better: better!,
    kind,
    read,
    ...(statistic === "errors" && { count: (row: Row) => countStepErrors(row, step) }),
    ...(limitsEachRun && { limitsEachRun }),
    step: { name: step, samplesMin },
  });
}

/** Lists the metrics of the steps that ran in any of the rows. */
export function listStepMetrics(rows: readonly Row[], statistics = STEP_STATISTIC_NAMES): Metric[] {
  return listStepNames(rows).flatMap((step) => {
    return statistics.map((statistic) => getStepMetric(step, statistic));
  });
}

/** Lists the metrics that a page offers. Each one adds to its size, so steps have only four. */
export function listSelectableMetrics(rows: readonly Row[]): Metric[] {
  return [...METRICS, ...listStepMetrics(rows, ["opsPerSec", "p50", "p99", "p999"])];
}

/** Splits a name that begins with `steps.`, whether or not it is valid. Absent parts are empty. */
export function splitStepMetricName(name: string): { step: string; statistic: string } | undefined {
  const [, step, statistic = ""] = /^steps\.([^.]*)(?:\.(.*))?$/i.exec(name) ?? [];
  return step === undefined ? undefined : { step, statistic };
}

function findStepMetric(step: string, given: string): Metric | undefined {
  const overall = findMetric(given)?.name;
  const statistic = STEP_STATISTIC_NAMES.find((candidate) => candidate === overall);
  return step === "" || statistic === undefined ? undefined : getStepMetric(step, statistic);
}

const STATS_PREFIX = "stats.";

/**
 * Finds a metric by name or alias, ignoring case. `stats.NAME` is a statistic of the engine, and
 * `steps.NAME.p99` a metric of one step of a workload file. The case of both NAMEs matters.
 */
export function findMetric(name: string): Metric | undefined {
  const parts = splitStepMetricName(name);
  if (parts !== undefined) return findStepMetric(parts.step, parts.statistic);
  const wanted = name.toLowerCase();
  const known = METRICS.find((metric) => {
    return [metric.name, ...metric.aliases].some((candidate) => candidate.toLowerCase() === wanted);
  });
  if (known !== undefined || !name.startsWith(STATS_PREFIX)) return known;
  const statName = name.slice(STATS_PREFIX.length);
  const unit = statName.endsWith("Bytes") ? "bytes" : "count";
  return {
    name,
    aliases: [],
    title: statName,
    unit,
    kind: "cost",
    read: (row) => (row.formerMetrics?.includes(name) ? undefined : readStat(row, statName)),
  };
}

/** Added to a sample's key to keep it distinct when rows have the same run number. */
const DUPLICATE_RUN_OFFSET = 2 ** 20;

/** Returns the values of an entry by repeat. Rows without the metric are left out. */
export function readSamples(rows: readonly Row[], metric: Metric): Samples {
  const samples = new Map<number, number>();
  let lateness = 0;
  for (const row of rows) {
    const value = metric.read(row);
    if (value === undefined || !Number.isFinite(value)) continue;
    let repeat = row.run;
    while (samples.has(repeat)) repeat += DUPLICATE_RUN_OFFSET;
    samples.set(repeat, value);
    lateness += Math.log(value / computeFloor(row, metric, value)) || 0;
  }
  if (lateness > 0) Object.assign(samples, { latenessFactor: Math.exp(lateness / samples.size) });
  if (hasLowerBounds(rows, metric)) Object.assign(samples, { isLowerBound: true });
  const overheadFactor = readMedian(rows, { read: (row) => readOverheadFactor(row, metric) });
  const modelError = readMedian(rows, { read: (row) => readModelError(row, metric) });
  const allowances = {
    ...(overheadFactor && { overheadFactor }),
    ...(modelError && { modelError }),
  };
  return Object.assign(samples, allowances);
}

/** An error of 100 % would leave no lower bound. */
const MODEL_ERROR_MAX = 0.9;

/** A profile has the errors of three metrics, and every other speed takes that of the nearest. */
function readModelError({ cluster }: Row, { kind, name }: Metric): number | undefined {
  const error = cluster?.costProfile && getModelError(cluster.costProfile);
  if (error === undefined || (kind !== "rate" && kind !== "latency")) return undefined;
  const latency = /(?:^|\.)(?:p50|mean)$/.test(name) ? error.p50 : error.p99;
  return Math.min(MODEL_ERROR_MAX, kind === "rate" ? error.throughput : latency);
}

/** Returns the median over repeated runs. For any metric, use `readShownValue` (summary.ts). */
export function readMedian(rows: readonly Row[], metric: Pick<Metric, "read">): number | undefined {
  return computeSpread(rows.map(metric.read))?.median;
}

const FORMATS: Readonly<Record<MetricUnit, (value: number) => string>> = {
  "ops/s": (value) => `${formatRate(value)}/s`,
  ns: formatNanoseconds,
  bytes: formatBytes,
  share: formatSharePercent,
  times: (value) => `${formatDigits(value)}x`,
  "bytes/s": (value) => `${formatBytes(value)}/s`,
  count: formatCount,
  number: (value) => (Number.isInteger(value) ? formatCount : formatDigits)(value),
  periods: (value) => `${formatDigits(value)} periods`,
};

/** @param unit a `MetricUnit`; an unknown unit from a later release is formatted as a count */
export function formatMetric(unit: string, value: number): string {
  return (Object.hasOwn(FORMATS, unit) ? FORMATS[unit as MetricUnit] : formatCount)(value);
}

/** Returns the p99 of all reads or all writes of the rows together. */
export function mergeP99(rows: readonly Row[], kind: "reads" | "writes"): number | undefined {
  const parts = rows.flatMap((row) => {
    const clock = getRowClock(row);
    return selectOperations(row, kind)
      .filter((entry) => entry[clock])
      .map((entry) => ({
        ...entry[clock]!,
        name: entry.operation,
        encoded: entry[`${clock}Histogram`],
      }));
  });
  if (parts.length < 2) return parts[0]?.p99;
  // Published results have no histograms, and percentiles cannot be combined without them.
  if (parts.some(({ encoded }) => encoded === undefined)) return undefined;
  return mergeEncoded(parts.map(({ name, encoded }) => [name, encoded!]))!.summary().p99;
}
