// Decides whether a row may be used for a metric. Rankings, engine recommendations, claims, charts,
// CSV files and the regression gate all use this module, so they all reject the same rows.

import { formatBytes, formatCount } from "../format.ts";
import type { Row } from "../model/result.ts";
import { explainPartialRow } from "./groups.ts";
import { findMissingTime, isAllFailed, NOT_FOUND } from "./metrics/latencies.ts";
import type { Metric } from "./metrics/metric.ts";
import {
  DISK_BYTES,
  hasWrites,
  SPACE_AMPLIFICATION,
  WRITE_AMPLIFICATION,
} from "./metrics/metrics.ts";
import { countStepErrors, hasSteps } from "./metrics/steps.ts";
import { findBacklogProblem } from "./overload.ts";

export const PROBLEM_KINDS = [
  "failed",
  "invalid",
  "partial",
  "time limit",
  "errors",
  "errors under faults",
  "not comparable",
  "compactions behind",
  "too few samples",
  "overloaded",
  "too few clients",
  "no cost profile",
] as const;

export interface RowProblem {
  readonly kind: (typeof PROBLEM_KINDS)[number];
  /** A phrase without a subject or a full stop: `interrupted`, `12 operations failed`. */
  readonly reason: string;
  /** For `not comparable`: the reason without that label. */
  readonly cause?: string;
  /** Present if the problem is that the store did wrong work, which `cause` describes. */
  readonly wrongWork?: WrongWorkKind;
}

type WrongWorkKind = "wrong result" | "not durable";

export const NO_COST_PROFILE = "simulated without a cost profile";

/** Whether the row's nodes took no CPU time. */
export function isSimulatedWithoutCosts({ target, cluster }: Row): boolean {
  return target === "sim" && cluster?.costProfile === undefined;
}

/** Returns all reasons not to use a row for a metric, the most serious first. */
export function findRowProblems(row: Row, metric: Metric): RowProblem[] {
  const problems: RowProblem[] = [];
  const add = (kind: RowProblem["kind"], reason: string | false | undefined) => {
    if (reason) problems.push({ kind, reason });
  };
  add("failed", row.failure !== undefined && `run ${row.run} failed: ${row.failure}`);
  add("partial", row.partial && explainPartialRow(row));
  add("invalid", findMissingTime(row));
  const wrongWork = findWrongWorkProblem(row);
  if (wrongWork) problems.push(wrongWork);
  // Zero lost writes proves nothing if some records could not be read back.
  const unread = metric.name === "lostWrites" && metric.read(row) === 0 && row.staleness?.unread;
  if (unread) add("partial", `${formatCount(unread)} records could not be read at the end`);
  // Outcome metrics count errors, lost writes and stale reads, so errors do not invalidate them.
  if (metric.kind === "outcome") {
    // An error is certain, however rare its step is; only the absence of errors needs samples.
    add("too few samples", !metric.read(row) && findSampleShortage(row, metric));
    return problems;
  }
  if (metric.kind !== "cost" && row.loop.kind === "open" && row.loop.invalid) {
    add("invalid", "invalid: the load generator was the bottleneck");
  }
  const backlog = metric.kind === "latency" && findBacklogProblem(row);
  if (backlog) problems.push(backlog);
  if (row.errors > 0) add(...describeErrors(row, metric));
  const incomparableReason = !wrongWork && (row.incomparable ?? findMissedReads(row));
  if (incomparableReason) problems.push(createIncomparableProblem(incomparableReason));
  // `cutShortOf` is set if the time limit ended the run early. Unless its workload is steady, such
  // a run did other work than the other runs, as does a fill on a smaller store.
  const isCutShort = row.cutShortOf !== undefined && !row.endedByTime;
  add("time limit", describeAgeingStop(row) ?? (isCutShort && "ended by the time limit"));
  // A store with fewer records or deletes than planned is smaller, and may be faster too.
  const { stoppedIn } = row.ageing ?? {};
  if (stoppedIn) problems.push(createIncomparableProblem(`${stoppedIn} was stopped`));
  const isBeforeCompaction =
    metric.needsCompacted &&
    metric.read(row) !== undefined &&
    !isMeasuredAfterCompactions(row, metric);
  add(
    "compactions behind",
    isBeforeCompaction && hasCompactionBacklog(row) && "compactions were behind",
  );
  if (metric.name === "settledOpsPerSec") add("compactions behind", findRemainingDebt(row));
  add("too few samples", findSampleShortage(row, metric));
  // Only a row with the mark loses its verdict, so that stored verdicts stay valid.
  add("no cost profile", metric.kind === "rate" && row.withoutCosts && NO_COST_PROFILE);
  return problems;
}

function describeAgeingStop({ ageing, operations, cutShortOf }: Row): string | undefined {
  if (ageing?.stop === undefined) return undefined;
  const cause = ageing.stop === "disk" ? "to keep the disk from filling" : "at its time limit";
  if (cutShortOf === undefined) return `stopped its writes before the kill ${cause}`;
  const progress = `${formatCount(operations)} of ${formatCount(cutShortOf)} operations`;
  return `stopped after ${progress}, ${cause}`;
}

/** Returns an example of what the store did wrong, if the row failed one of its checks. */
export function findWrongWork(row: Row): string | undefined {
  return findWrongWorkProblem(row)?.cause;
}

function findWrongWorkProblem({ checks = {} }: Row): RowProblem | undefined {
  const { results, durability } = checks;
  const create = (wrongWork: WrongWorkKind, example: string | undefined) => {
    return { ...createIncomparableProblem(`${wrongWork}: ${example}`), wrongWork };
  };
  if (results?.verdict === "failed") return create("wrong result", results.reason);
  return durability?.verdict === "failed" ? create("not durable", durability.reason) : undefined;
}

function createIncomparableProblem(cause: string): RowProblem {
  return { kind: "not comparable", reason: `not comparable: ${cause}`, cause };
}

/** The reason is false if the row's errors do not affect the metric. */
function describeErrors(row: Row, metric: Metric): [RowProblem["kind"], string | false] {
  if (isAllFailed(row)) return ["errors", "all operations failed"];
  const { step } = metric;
  const own = step && countStepErrors(row, step.name);
  const failed = own?.count
    ? `step ${step!.name} failed ${formatCount(own.count)} of ${formatCount(own.total)} times`
    : `${formatCount(row.errors)} operations failed`;
  // A step that fails ends early, so it also changes the load under which the other steps run.
  if (!row.faults?.length) return ["errors", failed];
  // The gate tolerates errors under faults, but a minority of successes does not describe a step.
  if (own !== undefined && 2 * own.count > own.total) return ["errors", failed];
  // Injected faults make operations fail on purpose. Throughput counts only successful operations
  // (except in older rows), so it stays valid, but a latency percentile would hide the failures.
  const hidesFailures =
    (metric.kind === "latency" && own?.count !== 0) || row.succeeded === undefined;
  return ["errors under faults", hidesFailures && `${failed} in a run with faults`];
}

/** Returns a reason if the metric belongs to a step that succeeded too rarely in this run. */
function findSampleShortage(row: Row, { name, step }: Metric): string | undefined {
  if (step === undefined || !hasSteps(row)) return undefined;
  const { count, total } = countStepErrors(row, step.name);
  if (total - count >= step.samplesMin) return undefined;
  const samples = `${formatCount(step.samplesMin)} samples in each run`;
  return `${name} needs ${samples}, but run ${row.run} has ${formatCount(total - count)}`;
}

/**
 * Returns why the runs of an entry must not be compared by a metric, or undefined if they are
 * usable. One unusable run excludes the whole entry, because keeping only the other runs would bias
 * the result in its favour.
 */
export function findProblem(rows: readonly Row[], metric: Metric): RowProblem | undefined {
  for (const row of rows) {
    const [problem] = findRowProblems(row, metric);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** A record may be deleted while a read of it is under way, so a few reads may miss. */
const MISSED_READS_MAX = 0.01;
/** YCSB's core workloads and `mix` read only records that exist. Traces do not. */
const READS_EXISTING_RECORDS = /^(?:workload[a-f]|mix)\b/;
/** After a random fill, db_bench's random reads find about two thirds of their keys. */
const READS_SOME_RECORDS = /^readrandom\b/;

/**
 * Returns a reason if too many reads found no record, in a row whose results were not
 * checked. Only its name says what such a row should find, so a command that renames the workload
 * stores the reason in `incomparable`.
 */
export function findMissedReads(row: Row): string | undefined {
  if (row.checks?.results !== undefined || row.conditions?.misses !== undefined) return undefined;
  if (READS_EXISTING_RECORDS.test(row.benchmark)) return describeMissedReads(row);
  const isBlind = READS_SOME_RECORDS.test(row.benchmark) && computeMissedFraction(row) === 1;
  return isBlind ? describeMissedReads(row) : undefined;
}

/** Returns a reason if too many reads found no record, although all should have. */
export function describeMissedReads(row: Row): string | undefined {
  // A replica that misses a new record has returned a stale read, which is counted as such.
  if (row.staleness || row.faults?.length) return undefined;
  const missedFraction = computeMissedFraction(row);
  if (missedFraction <= MISSED_READS_MAX) return undefined;
  return `${Math.ceil(100 * missedFraction)} % of the reads found no record`;
}

function computeMissedFraction({ perOperation }: Row): number {
  const reads = perOperation.find(({ operation }) => operation === "READ");
  return reads?.count ? (reads.returns[NOT_FOUND] ?? 0) / reads.count : 0;
}

/** If pending compactions exceed this fraction of the data size, amplification is understated. */
const DEBT_FRACTION_MAX = 0.1;

/**
 * The size is measured once the engine has settled. Without a `costsRevision`, that is so only
 * in `choose`, whose rows have `reopenMs`.
 */
function isMeasuredAfterCompactions(row: Row, { name }: Metric): boolean {
  // From this revision on, a run pays for its backlog. If the engine has then caught up, the
  // backlog was a part of its normal work.
  if (name === WRITE_AMPLIFICATION.name || name === SPACE_AMPLIFICATION.name)
    return (row.costsRevision ?? 1) >= 3 && row.settled !== undefined && !findRemainingDebt(row);
  if (name !== DISK_BYTES.name) return false;
  if (row.costsRevision !== undefined) return row.settled !== undefined || !hasWrites(row);
  return row.reopenMs !== undefined && row.compactionLeftBytes === undefined;
}

/**
 * Returns a reason if significant compaction debt remains after the run. The wait after a run ends
 * when the engine goes idle, even if compactions are still pending.
 */
function findRemainingDebt(row: Row): string | undefined {
  const { settled, compactionLeftBytes = 0, records, valueBytes } = row;
  const hasDebt = settled && compactionLeftBytes > DEBT_FRACTION_MAX * records * valueBytes;
  return hasDebt
    ? `${formatBytes(compactionLeftBytes)} of compactions were still pending`
    : undefined;
}

function hasCompactionBacklog({
  samples = [],
  stats,
  records,
  valueBytes,
  waitForCompactions,
}: Row): boolean {
  if (waitForCompactions) return false;
  return [stats, ...samples.map((sample) => sample.stats)].some(({ compactionDebtBytes }) => {
    return Number(compactionDebtBytes ?? 0) > DEBT_FRACTION_MAX * records * valueBytes;
  });
}

/** Returns undefined unless an engine's setting would have produced the metric. */
export function describeUncountedMetric(rows: readonly Row[], metric: Metric): string | undefined {
  if (metric.name === "lostUpdates" && rows.every(({ staleness }) => staleness !== undefined))
    return "no write of this workload depends on a read, so it cannot show lost updates";
  const isStatistic = /^stats\.|^writeAmplification$/.test(metric.name);
  const isUncounted = rows.some(({ store, stats }) => {
    return store?.engine === "rocksdb-native" && stats.bytesWritten === undefined;
  });
  if (!isStatistic || !isUncounted) return undefined;
  return `rocksdb-native counts ${metric.name} only with statistics=true`;
}
