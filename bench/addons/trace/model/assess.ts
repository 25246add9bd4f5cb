// Judges a model by drawing traces from it and measuring them like the original.

import { z } from "zod";
import { type OperationTrace, UNKNOWN } from "../../../../workloads/traces/operation-trace.ts";
import { isWrite, OperationKind } from "../../../../workloads/workload.ts";
import { Action, isWriteAction, listActions } from "./actions.ts";
import { ASSUMED_VALUE_BYTES, simulateBlockMisses } from "./block-cache.ts";
import { accumulateHits, estimateHits } from "./depth-bins.ts";
import { fitModel } from "./fit.ts";
import { generateTrace } from "./generate.ts";
import type { TraceModel } from "./model.ts";
import { RecencyStack } from "./recency-stack.ts";

/** Of a longer trace, only this many operations are compared with generated ones. */
const ASSESSED_OPERATIONS_MAX = 1_500_000;
/** A short trace is compared with up to this many seeds, and the worst result counts. */
const SEEDS_MAX = 3;
const OPERATIONS_MIN = 1000;
/**
 * The aims are 3 points and 25 % on a real engine. These limits leave a margin for other seeds, and
 * for the difference between an engine and the simulation.
 */
const HIT_RATIO_ERROR_POINTS_MAX = 2;
const RELATIVE_ERROR_MAX = 0.18;
/** Beyond this, the average that the model keeps resembles neither half of the trace. */
const DRIFT_POINTS_MAX = 25;
const UNKNOWN_SHARE_NOTED = 0.01;

const comparisonSchema = z.object({ trace: z.number(), model: z.number() });
type Comparison = z.infer<typeof comparisonSchema>;

const comparisonsSchema = z.object({
  /** Blocks read per operation; see block-cache.ts. */
  lruBlockMisses: comparisonSchema,
  sampledBlockMisses: comparisonSchema,
  smallCacheBlockMisses: comparisonSchema,
  writeShare: comparisonSchema,
  /** Bytes of keys and values. */
  writtenBytes: comparisonSchema,
  readBytes: comparisonSchema,
  scannedRecords: comparisonSchema,
  /** The share of the operations that read a value whose size `--value` will set. */
  unknownReadShare: comparisonSchema,
  /** Means over operations: over all, and over hits and writes. */
  meanKeyBytes: comparisonSchema,
  meanValueBytes: comparisonSchema,
});
type Quantity = keyof z.infer<typeof comparisonsSchema>;

const modelAssessmentSchema = z.object({
  isPoor: z.boolean(),
  operations: z.int(),
  /** The length of the prefix to which `comparisons` refer. */
  assessedOperations: z.int(),
  /** The largest difference in the LRU hit ratio of all operations, at 0.1 to 30 % of the keys. */
  hitRatioErrorPoints: z.number(),
  comparisons: comparisonsSchema,
  /** Whether ASSUMED_VALUE_BYTES stands in for sizes that the trace lacks. */
  hasUnknownSizes: z.boolean(),
  /** The share of the operations that read an expired record, which the model would find. */
  expiredReadPoints: z.number(),
  /** The differences between the halves of the trace, each starting with an empty cache. */
  drift: z.object({ hitRatioPoints: z.number(), writeSharePoints: z.number() }),
});
export type ModelAssessment = z.infer<typeof modelAssessmentSchema>;

/** @param model the result of `fitModel(trace)` */
export function assessModel(trace: OperationTrace, model: TraceModel): ModelAssessment {
  const operations = trace.length;
  const length = Math.min(operations, ASSESSED_OPERATIONS_MAX);
  const whole = measureWholeTrace(trace, model);
  // A prefix has fewer keys than the whole, so it is compared with a model of its own.
  const assessed = length === operations ? model : fitModel(trace, length);
  const original = measure(trace, length);
  const seedCount = Math.min(SEEDS_MAX, Math.floor(ASSESSED_OPERATIONS_MAX / length));
  const drawn = Array.from({ length: seedCount }, (_, seed) =>
    measure(generateTrace(assessed, { operations: length, seed }), length),
  );
  const { hits } = original;
  const errors = drawn.map((each) =>
    findLargestGap(assessed.keys, (size) => (readHits(each.hits, size) - hits[size]!) / length),
  );
  const comparisons = comparisonsSchema.keyof().options.map((name) => {
    const pairs = drawn.map((each) => ({ trace: original[name], model: each[name] }));
    return [name, pairs.sort((a, b) => measureError(b) - measureError(a))[0]];
  });
  const findings = {
    operations,
    assessedOperations: length,
    hitRatioErrorPoints: Math.max(whole.binErrorPoints, ...errors),
    comparisons: comparisonsSchema.parse(Object.fromEntries(comparisons)),
    hasUnknownSizes: original.hasUnknownSizes,
    expiredReadPoints: (100 * countExpiredReads(trace)) / operations,
    drift: whole.drift,
  };
  return modelAssessmentSchema.parse({ isPoor: listProblems(findings).length > 0, ...findings });
}

/** Returns the drift, and the error of the model's bins, which needs no generated trace. */
function measureWholeTrace(trace: OperationTrace, model: TraceModel) {
  const { length } = trace;
  const half = length >>> 1;
  const hits = countHits(trace, 0, length);
  const binErrorPoints = findLargestGap(model.keys, (size) => {
    return (estimateHits(model.reuse, size) - hits[size]!) / length;
  });
  const first = countHits(trace, 0, half);
  const second = countHits(trace, length - half, length);
  let writeSurplus = 0;
  for (let i = 0; i < half; i++) {
    if (isWrite(trace.kinds[i] as OperationKind)) writeSurplus++;
    if (isWrite(trace.kinds[length - 1 - i] as OperationKind)) writeSurplus--;
  }
  const divisor = Math.max(1, half);
  const drift = {
    hitRatioPoints: findLargestGap(model.keys, (size) => (first[size]! - second[size]!) / divisor),
    writeSharePoints: (100 * Math.abs(writeSurplus)) / divisor,
  };
  return { binErrorPoints, drift };
}

function countExpiredReads(trace: OperationTrace): number {
  const { kinds, keys, redirected, timesUs, expiresUs } = trace;
  if (timesUs === undefined || expiresUs === undefined) return 0;
  const endsUs = new Float64Array(trace.table.count);
  let count = 0;
  for (let i = 0; i < trace.length; i++) {
    const endUs = endsUs[keys[i]!]!;
    if (kinds[i] === OperationKind.read) {
      // The model keeps the misses that the trace has recorded.
      if (endUs > 0 && endUs <= timesUs[i]! && redirected[i] === 0) count++;
    } else if (kinds[i] !== OperationKind.scan) endsUs[keys[i]!] = expiresUs[i]!;
  }
  return count;
}

/** Returns the hits of an LRU cache that is empty at `start`, by its size in keys. */
function countHits({ keys, table }: OperationTrace, start: number, end: number): Uint32Array {
  const stack = new RecencyStack(table.count);
  const counts = new Uint32Array(table.count + 1);
  for (let i = start; i < end; i++) {
    const depth = stack.findDepth(keys[i]!);
    if (depth >= 0) counts[depth + 1]!++;
    if (depth !== 0) stack.touch(keys[i]!);
  }
  return accumulateHits(counts);
}

function readHits(hits: Uint32Array, size: number): number {
  return hits[Math.min(size, hits.length - 1)]!;
}

/** Returns the largest gap in points over caches of 0.1 to 30 % of the keys. */
function findLargestGap(keyCount: number, findGap: (cacheKeys: number) => number): number {
  let largest = 0;
  for (let size = Math.ceil(0.001 * keyCount); size <= Math.ceil(0.3 * keyCount);) {
    largest = Math.max(largest, Math.abs(findGap(size)));
    size += Math.ceil(size / 1000);
  }
  return 100 * largest;
}

function measure(trace: OperationTrace, length: number) {
  const actions = listActions(trace, length);
  const storedSizes = trace.firstSizes.slice();
  let writeCount = 0;
  let hitCount = 0;
  let writtenBytes = 0;
  let readBytes = 0;
  let keyBytes = 0;
  let valueBytes = 0;
  let scannedRecords = 0;
  let unknownCount = 0;
  for (let i = 0; i < length; i++) {
    const key = trace.keys[i]!;
    const isWritten = isWriteAction(actions[i]!);
    keyBytes += trace.keySizes[key]!;
    if (actions[i] === Action.scan) scannedRecords += trace.amounts[i]!;
    if (!isWritten && actions[i] !== Action.hit) continue;
    if (isWritten) storedSizes[key] = trace.amounts[i]!;
    const size = trace.sizes[storedSizes[key]!]!;
    const bytes = size === UNKNOWN ? ASSUMED_VALUE_BYTES : size;
    if (size === UNKNOWN) unknownCount++;
    valueBytes += bytes;
    if (isWritten) writeCount++;
    else hitCount++;
    if (isWritten) writtenBytes += trace.keySizes[key]! + bytes;
    else readBytes += trace.keySizes[key]! + bytes;
  }
  const { lru, sampled, sampledInSmallCache } = simulateBlockMisses(trace, actions);
  return {
    hits: countHits(trace, 0, length),
    hasUnknownSizes: unknownCount > 0,
    unknownReadShare: unknownCount / length,
    lruBlockMisses: lru,
    sampledBlockMisses: sampled,
    smallCacheBlockMisses: sampledInSmallCache,
    writeShare: writeCount / length,
    writtenBytes,
    readBytes,
    scannedRecords,
    meanKeyBytes: keyBytes / length,
    meanValueBytes: valueBytes / Math.max(1, writeCount + hitCount),
  };
}

function measureError({ trace, model }: Comparison): number {
  return trace === model ? 0 : trace === 0 ? 1 : Math.abs(model / trace - 1);
}

const formatNumber = (value: number) => value.toLocaleString("en-US", { maximumFractionDigits: 0 });
const formatBytes = (bytes: number) => `${formatNumber(bytes)} B`;
const formatShare = (share: number) => `${(100 * share).toFixed(share < 0.01 ? 2 : 1)} %`;
const formatPoints = (points: number) => `${points.toFixed(1)} points`;

type Row = readonly [name: Quantity, label: string, format: (value: number) => string];

const BLOCK_ROWS: readonly Row[] = [
  ["lruBlockMisses", "LRU", formatShare],
  ["sampledBlockMisses", "lsm's policy", formatShare],
  ["smallCacheBlockMisses", "lsm's policy in a quarter of that cache", formatShare],
];
const SIZE_ROWS: readonly Row[] = [
  ["writeShare", "share of writes", formatShare],
  ["writtenBytes", "bytes written", formatBytes],
  ["readBytes", "bytes read by gets", formatBytes],
  ["scannedRecords", "records requested by scans", formatNumber],
  ["meanKeyBytes", "mean key size", formatBytes],
  ["meanValueBytes", "mean value size", formatBytes],
];

function listProblems(findings: Omit<ModelAssessment, "isPoor">): string[] {
  const { operations, hitRatioErrorPoints, comparisons, drift } = findings;
  if (operations < OPERATIONS_MIN)
    return [`it needs at least ${formatNumber(OPERATIONS_MIN)} operations, got ${operations}`];
  const problems = [];
  if (hitRatioErrorPoints > HIT_RATIO_ERROR_POINTS_MAX)
    problems.push(`its hit ratio is off by ${formatPoints(hitRatioErrorPoints)}`);
  if (findings.expiredReadPoints > HIT_RATIO_ERROR_POINTS_MAX) {
    const share = formatShare(findings.expiredReadPoints / 100);
    problems.push(`it has no expiry, but ${share} of the operations read an expired record`);
  }
  // Their size is a setting of each run, so the bytes read may differ by as much as their number.
  const unknown = comparisons.unknownReadShare;
  const isUnknownNotable = Math.abs(unknown.model - unknown.trace) > UNKNOWN_SHARE_NOTED;
  if (isUnknownNotable && measureError(unknown) > RELATIVE_ERROR_MAX) {
    const shares = `${formatShare(unknown.model)} instead of ${formatShare(unknown.trace)}`;
    problems.push(`${shares} of its operations read a value of unknown size`);
  }
  const blockError = Math.max(...BLOCK_ROWS.map(([name]) => measureError(comparisons[name])));
  if (blockError > RELATIVE_ERROR_MAX)
    problems.push(`its block misses are off by up to ${formatNumber(100 * blockError)} %`);
  for (const [name, label] of SIZE_ROWS) {
    const error = measureError(comparisons[name]);
    if (error > RELATIVE_ERROR_MAX)
      problems.push(`it is off in the ${label} by ${formatNumber(100 * error)} %`);
  }
  if (Math.max(drift.hitRatioPoints, drift.writeSharePoints) > DRIFT_POINTS_MAX)
    problems.push("the trace has different phases, and the model keeps only their average");
  return problems;
}

/** Returns sentences for the terminal and the report. The last one is the verdict. */
export function describeAssessment(assessment: ModelAssessment): string[] {
  const { operations, assessedOperations, comparisons, drift } = assessment;
  const compare = (quantities: readonly Row[]) =>
    quantities
      .filter(([name]) => comparisons[name].trace > 0 || comparisons[name].model > 0)
      .map(([name, label, format]) => {
        const { model, trace } = comparisons[name];
        return `${label} ${format(model)} (trace: ${format(trace)})`;
      })
      .join(", ");
  const blocks = compare(BLOCK_ROWS);
  const assumed = ` Values of unknown size count as ${ASSUMED_VALUE_BYTES} B.`;
  const problems = listProblems(assessment);
  return [
    assessedOperations < operations &&
      `The model covers all ${formatNumber(operations)} operations. Blocks, writes and sizes are ` +
        `checked on a model of the first ${formatNumber(assessedOperations)}.`,
    `Error of the model: at most ${formatPoints(assessment.hitRatioErrorPoints)} of LRU hit ` +
      "ratio, with caches of 0.1 to 30 % of the keys.",
    blocks !== "" &&
      `Simulated block misses per operation, with a cache of 10 % of the data: ${blocks}.`,
    `Mix and sizes: ${compare(SIZE_ROWS)}.${assessment.hasUnknownSizes ? assumed : ""}`,
    `Drift between the halves of the trace: at most ${formatPoints(drift.hitRatioPoints)} of hit ` +
      `ratio, and ${formatPoints(drift.writeSharePoints)} in the share of writes.`,
    problems.length === 0
      ? "The model can stand in for the trace, but it has no timing and no expiry."
      : `The model is poor, so replay the trace instead: ${problems.join("; ")}.`,
  ].filter((line) => line !== false);
}
