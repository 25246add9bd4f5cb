// Serialises a result in the compact form that a results site stores (model/published.ts).
//
// A site lives in Git, so values keep five digits, and intervals, histograms, events, samples and
// profiles are dropped. A large result also loses its values by operation and by device.

import { findClaimMetric } from "../../analysis/claim-verdicts.ts";
import { listRowsAsEvaluated } from "../../analysis/metrics/disk-size.ts";
import { NOT_FOUND } from "../../analysis/metrics/latencies.ts";
import { SPACE_AMPLIFICATION } from "../../analysis/metrics/metrics.ts";
import { hasSteps } from "../../analysis/metrics/steps.ts";
import type { Choice } from "../../model/choice.ts";
import { hashJsonValue, roundMeasurement } from "../../model/digest.ts";
import { type Publisher, rowsToColumns } from "../../model/published.ts";
import type { Result, Row } from "../../model/result.ts";

export const PUBLISHED_TARGET_BYTES = 50_000;
/** Relative tolerance: published values are rounded to five significant digits. */
export const ROUNDING = 1e-3;

/** Returns the file's contents. If they would be too large, fewer metrics are kept for each row. */
export function formatPublishedResult(result: Result, publisher: Publisher): string {
  const detailed = serializeResult(trimResult(result, true), publisher);
  // Including the code must not cost a result any of its metrics.
  const code = result.modules?.map((module) => module.code ?? "").join("") ?? "";
  const isSmall = Buffer.byteLength(detailed) - Buffer.byteLength(code) < PUBLISHED_TARGET_BYTES;
  return isSmall ? detailed : serializeResult(trimResult(result, false), publisher);
}

/** Returns the file's contents for a result that is already trimmed. */
export function serializeResult(
  { schemaVersion, rows, ...others }: Result,
  published: Publisher,
): string {
  const columns = rowsToColumns(rows);
  const head = { schemaVersion, published, ...others, rowCount: rows.length };
  const sha256 = hashJsonValue({ ...head, columns });
  // Write each field and column on its own line, so that a reviewer can comment on it.
  const formatFields = (fields: object) => {
    const defined = Object.entries(fields).filter(([, value]) => value !== undefined);
    return defined.map((field) => field.map((part) => JSON.stringify(part)).join(":")).join(",\n");
  };
  return `{\n${formatFields({ ...head, sha256 })},\n"columns":{\n${formatFields(columns)}\n}}\n`;
}

function trimResult({ explanations: _profiles, ...result }: Result, hasDetails: boolean): Result {
  const { gitChanges: _, ...environment } = result.environment;
  const { choices, claims = [] } = result;
  const claimedStats = claims.flatMap(({ claim }) => [...claim.matchAll(/\bstats\.(\w+)/g)]);
  const stats = [
    ...STATS,
    ...(hasDetails ? MORE_STATS : []),
    ...claims.flatMap(({ claim }) => STATS_BY_METRIC.get(findClaimMetric(claim)?.name) ?? []),
    ...claimedStats.map(([, name]) => name!),
  ];
  const trimmed = Object.entries(choices ?? {}).map(([name, choice]) => [name, trimChoice(choice)]);
  return {
    ...result,
    environment,
    rows: listRowsAsEvaluated(result).map((row) => trimRow(row, stats, hasDetails)),
    ...(choices && { choices: Object.fromEntries(trimmed) }),
  };
}

/** The engine statistics used to evaluate a reproduction. MORE_STATS are kept if space permits. */
const STATS = [
  "durability",
  "writeAmplification",
  "diskBytes",
  "peakDiskBytes",
  "library",
  "measures",
];
/** What a metric is computed from. It is kept at any size if a claim names the metric. */
const STATS_BY_METRIC = new Map<string | undefined, readonly string[]>([
  ["readAmplification", ["readAmplification"]],
  ["tableWriteAmplification", ["bytesWritten"]],
  ["falseReads", ["filterNegatives", "filterFalsePositives"]],
]);
const MORE_STATS = [...STATS_BY_METRIC.values()].flat();

function trimRow(row: Row, names: readonly string[], hasDetails: boolean): Row {
  const { samples = [], events, eventsDropped, samplingMs, generators, ...others } = row;
  const { latencyHistogram, latencyBuckets, dataBytes, liveBytes, costs, ...kept } = others;
  const debts = [row, ...samples].flatMap(({ stats }) => stats.compactionDebtBytes ?? []);
  const stats = {
    ...Object.fromEntries(names.map((name) => [name, row.stats[name]])),
    // These values replace the samples: the mean space amplification, its kind, and the peak debt.
    spaceAmplification: SPACE_AMPLIFICATION.read(row),
    spaceMean: (dataBytes ?? liveBytes) === undefined ? row.stats.spaceMean : "writes",
    compactionDebtBytes: debts.length === 0 ? undefined : Math.max(...debts.map(Number)),
  };
  const perOperation = row.perOperation.map(({ operation, count, returns, service, response }) => {
    return {
      operation,
      count,
      returns,
      ...(service && { service }),
      ...(response && { response }),
    };
  });
  // Reads that found no record can make a row unusable, so their counts are always kept.
  const missed = perOperation
    .filter(({ returns }) => returns[NOT_FOUND])
    .map(({ operation, count, returns }) => ({ operation, count, returns }));
  const trimmed = {
    ...kept,
    stats,
    intervals: [],
    ...(row.recovery && { recovery: { ...row.recovery, samples: [] } }),
    // The steps are the results of a workload file, and claims may refer to them.
    perOperation: hasDetails || hasSteps(row) ? perOperation : missed,
  };
  if (costs === undefined) return trimmed;
  const { cpuNs, engineCpuNs, peakAnonymousBytes, engineMemoryBytes, mappedBytes } = costs;
  const minimalCosts = {
    cpuNs,
    ...(engineCpuNs !== undefined && { engineCpuNs }),
    ...(peakAnonymousBytes !== undefined && { peakAnonymousBytes }),
    ...(engineMemoryBytes !== undefined && { engineMemoryBytes, mappedBytes }),
  };
  return { ...trimmed, costs: hasDetails ? costs : minimalCosts };
}

/**
 * Drops the measured values of a choice (a stored engine recommendation), which can be recomputed
 * from the result's rows. `wishes` has the verdict on each of the user's requirements, and `misses`
 * lists those that the engine fails.
 */
function trimChoice({ harness: _, ...choice }: Choice): Choice {
  const rows = choice.rows.map(({ engine, opsPerSec, p99Ns, durability, ...row }) => {
    const { misses, wishes, shortfall, failure, notMeasured } = row;
    // The race cannot be evaluated again without these, and no row records a sustained run.
    const { trials, beaten, loadRounds, sustained } = row;
    return {
      engine,
      opsPerSec,
      p99Ns,
      durability,
      misses,
      wishes,
      shortfall,
      failure,
      notMeasured,
      ...{ trials, beaten, loadRounds, sustained },
    };
  });
  return JSON.parse(JSON.stringify({ ...choice, rows }, (_name, value) => roundMeasurement(value)));
}
