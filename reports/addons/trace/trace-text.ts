// Words the description of a trace, for both the terminal and the report.

import { LEFT_OUT_SHARE_MAX } from "../../analysis/left-out.ts";
import {
  formatBytes,
  formatCount,
  formatCountWithNoun,
  formatDuration,
  formatNames,
  formatPercent,
  formatRate,
} from "../../format.ts";
import type { TraceCache, TraceCurve, TraceDocument, TraceSummary } from "../../model/trace.ts";

export interface TraceSection {
  readonly id: "cache" | "operations" | "time" | "keys" | "model";
  readonly title: string;
  /** The first row is the header. */
  readonly tables: readonly (readonly (readonly string[])[])[];
  readonly sentences: readonly string[];
  /** Small print. */
  readonly notes: readonly string[];
}

/** The answer names these hit ratios, and the highest one within reach. */
const ANSWER_RATIOS = [0.5, 0.9, 0.99];
const UNKNOWN_TEXT = "unknown";

/** Selects a cache size. The same hit ratios are within reach in keys and in bytes. */
type PickSize = (curve: TraceCurve) => number | null;

const pickCeiling: PickSize = ({ points }) => points.at(-1)!.size;

function pickTarget(index: number): PickSize {
  return ({ targets }) => targets[index]!.size;
}

/** Answers "how much cache do I need?". */
export function describeCacheNeed(document: TraceDocument): string {
  const { leftOut, recordedCount, controlCount } = document;
  const answer = describeReplayedNeed(document);
  if (leftOut.length === 0) return answer;
  // The answer is read on its own, and says nothing about the traffic on other types of keys.
  const share = leftOut.reduce((sum, { count }) => sum + count, 0) / (recordedCount - controlCount);
  const amount = share < 0.01 ? "under 1 %" : formatPercent(share);
  const commands = `${amount} of the data commands, such as ${leftOut[0]!.name}`;
  if (share > LEFT_OUT_SHARE_MAX) return `This answer leaves out ${commands}. ${answer}`;
  return `${answer} Left out of this are ${commands}.`;
}

function describeReplayedNeed({ cache, sizes }: TraceDocument): string {
  if (cache === null) return "The trace has no gets, so a cache has no hit ratio.";
  const causes = describeUnavoidableMisses(cache);
  if (cache.hitRatioMax === 0) return `No cache that starts empty has a hit: ${causes}.`;
  const formatSize = (pick: PickSize) => {
    const keys = formatCountWithNoun(pick(cache.byKeys)!, "key");
    return cache.byBytes === null ? keys : `${keys} (${formatBytes(pick(cache.byBytes)!)})`;
  };
  const highest = cache.byKeys.targets.findLastIndex(({ size }) => size !== null);
  const reached = cache.byKeys.targets.flatMap(({ hitRatio }, i) => {
    if (i > highest || (i < highest && !ANSWER_RATIOS.includes(hitRatio))) return [];
    return [{ hitRatio, size: formatSize(pickTarget(i)) }];
  });
  const ceiling = { hitRatio: cache.hitRatioMax, size: formatSize(pickCeiling) };
  const needs = (reached.length === 0 ? [ceiling] : reached).map(({ hitRatio, size }, i) => {
    return `${size} for ${i === 0 ? "a hit ratio of " : ""}${formatPercent(hitRatio)}`;
  });
  const { assumedValueBytes: assumed } = sizes;
  const condition = assumed === null ? "" : `, if unknown values have ${formatBytes(assumed)}`;
  const answer = `An LRU cache needs ${formatNames(needs)}${condition}.`;
  if (cache.hitRatioMax === 1) return answer;
  const limit = `Starting empty, no size exceeds ${formatPercent(cache.hitRatioMax)}`;
  return `${answer} ${limit}: ${causes}.`;
}

function describeUnavoidableMisses({ gets, firstAccesses, absentGets }: TraceCache): string {
  const causes = [
    { count: firstAccesses, text: "are first accesses" },
    { count: absentGets, text: "find no record" },
  ].filter(({ count }) => count > 0);
  const parts = causes.map(({ count, text }, i) => {
    return `${formatPercent(count / gets)} ${i === 0 ? "of the gets " : ""}${text}`;
  });
  return parts.join(" and ");
}

/** Returns the format and the length of the trace. */
export function describeTraceFile({ format, operations, time }: TraceDocument): string {
  const duration = time === null ? "" : ` in ${formatMicroseconds(time.durationUs)}`;
  return `${format}, ${formatCountWithNoun(operations, "operation")}${duration}`;
}

export function listTraceSections(document: TraceDocument): TraceSection[] {
  const sections = [
    createOperationsSection(document),
    createTimeSection(document),
    createKeysSection(document),
    createCacheSection(document),
    createModelSection(document),
  ];
  return sections.filter((section) => section !== undefined);
}

export function formatMicroseconds(us: number): string {
  return formatDuration(us / 1000);
}

function createOperationsSection({ mix, operations, sizes }: TraceDocument): TraceSection {
  const kinds = Object.entries(mix).filter(([, count]) => count > 0);
  const mixRows = kinds.map(([name, count]) => {
    const label = name === "readModifyWrite" ? "read-modify-write" : name;
    return [label, formatCount(count), formatPercent(count / operations)];
  });
  const { keyBytes, writtenBytes, readBytes, scanRecords } = sizes;
  const values = [
    { name: "values written", known: writtenBytes, unknown: sizes.unknownSizeWrites },
    { name: "values read", known: readBytes, unknown: sizes.unknownSizeGets },
  ].filter(({ known, unknown }) => known !== null || unknown > 0);
  const sizeRows = [
    formatSummaryRow("keys", keyBytes, formatBytes),
    ...values.map(({ name, known }) => formatSummaryRow(name, known, formatBytes)),
    ...(scanRecords === null ? [] : [formatSummaryRow("scan length", scanRecords, formatCount)]),
  ];
  const sentences = values.flatMap(({ name, known, unknown }) => {
    if (known === null || unknown === 0) return [];
    const share = formatPercent(unknown / (unknown + known.count));
    return [`The size of ${share} of the ${name} is unknown; the table shows the others.`];
  });
  const tables = [
    [["operation", "count", "share"], ...mixRows],
    [["size", ...SUMMARY_HEAD], ...sizeRows],
  ];
  return { id: "operations", title: "Mix and sizes", tables, sentences, notes: [] };
}

const SUMMARY_HEAD = ["min", "p50", "mean", "p99", "max"] as const;

function formatSummaryRow(
  name: string,
  summary: TraceSummary | null,
  format: (value: number) => string,
): string[] {
  if (summary === null) return [name, UNKNOWN_TEXT, "", "", "", ""];
  return [name, ...SUMMARY_HEAD.map((field) => format(summary[field]))];
}

function createTimeSection(document: TraceDocument): TraceSection {
  const { time, timeProblem, expiry } = document;
  const section = { id: "time", title: "Rate, bursts and TTLs", notes: [] } as const;
  const ttlRows = expiry?.ttlUs && [
    ["", ...SUMMARY_HEAD],
    formatSummaryRow("write to expiry", expiry.ttlUs, formatMicroseconds),
  ];
  const ttlTables = ttlRows ? [ttlRows] : [];
  if (time === null) {
    const sentences = [`Unknown: ${timeProblem}.`, ...(expiry ? [describeExpiry(document)] : [])];
    return { ...section, tables: ttlTables, sentences };
  }
  const { meanPerSec, peaks, longestPause, resolutionUs } = time;
  const rates = [
    ["rate", "ops/s"],
    ["mean", formatRate(meanPerSec)],
    ...peaks.map(({ windowUs, perSec }) => {
      const window = windowUs === 1e6 ? "second" : `${windowUs / 1000} ms`;
      return [`busiest ${window}`, formatRate(perSec)];
    }),
  ];
  const pause = formatMicroseconds(longestPause.durationUs);
  const start = formatMicroseconds(longestPause.startUs);
  const where = longestPause.startUs === 0 ? "at the start" : `${start} after the start`;
  const steps = `Timestamps advance in steps of ${formatMicroseconds(resolutionUs)}`;
  const sentences = [
    ...(longestPause.durationUs > resolutionUs ? [`The longest pause is ${pause}, ${where}.`] : []),
    ...(resolutionUs >= 1000 ? [`${steps}, so shorter bursts and pauses are unknown.`] : []),
    describeExpiry(document),
  ];
  return { ...section, tables: [rates, ...ttlTables], sentences };
}

function describeExpiry({ expiry, mix }: TraceDocument): string {
  if (expiry === null) return "The trace shows no TTLs.";
  const { ttlUs, expiredRecords } = expiry;
  const writes = mix.set + mix.add + mix.readModifyWrite;
  const share = formatPercent((ttlUs?.count ?? 0) / writes);
  const expired = formatCountWithNoun(expiredRecords, "record");
  return `TTLs apply to ${share} of the writes; ${expired} expired during the trace.`;
}

function createKeysSection({ workingSet, operations, sizes }: TraceDocument): TraceSection {
  const { keys, bytes, growth, usedOnceKeys, popularKeys, popularOperations } = workingSet;
  const quarters = new Set(
    [1, 2, 3, 4].map((n) => growth[Math.ceil((n * growth.length) / 4) - 1]!),
  );
  const rows = [...quarters].map((point) => [
    `first ${formatCount(point.operations)}`,
    formatCount(point.keys),
    point.bytes === null ? UNKNOWN_TEXT : formatBytes(point.bytes),
  ]);
  const top =
    keys < 100
      ? "The most popular key gets"
      : `The most popular 1 % of the keys (${formatCount(popularKeys)}) get`;
  const sentences = [
    `${formatPercent(usedOnceKeys / keys)} of the keys are used only once.`,
    `${top} ${formatPercent(popularOperations / operations)} of the operations.`,
  ];
  const { unknownSizeKeys, assumedValueBytes } = sizes;
  const unknown = `${formatCount(unknownSizeKeys)} of ${formatCountWithNoun(keys, "key")}`;
  const notes = bytes === null ? [] : ["Bytes count each key and its largest value."];
  if (assumedValueBytes !== null) {
    sentences.push(
      `Assumed: values of ${formatBytes(assumedValueBytes)} (--value) for ${unknown}.`,
    );
  } else if (unknownSizeKeys > 0) {
    const example = Math.round((sizes.readBytes ?? sizes.writtenBytes)?.mean ?? 1000);
    sentences.push(
      `The trace has no value size for ${unknown}; for results in bytes, assume one, ` +
        `as in --value ${example}.`,
    );
  }
  const tables = [[["operations", "distinct keys", "bytes"], ...rows]];
  return { id: "keys", title: "Working set", tables, sentences, notes };
}

function createCacheSection(document: TraceDocument): TraceSection | undefined {
  const { cache } = document;
  if (cache === null || cache.hitRatioMax === 0) return undefined;
  const { byKeys, byBytes, hitRatioMax } = cache;
  const formatRow = (label: string, pick: PickSize) => {
    const bytes = byBytes === null ? UNKNOWN_TEXT : formatBytes(pick(byBytes)!);
    return [label, formatCount(pick(byKeys)!), bytes];
  };
  const reached = byKeys.targets.flatMap(({ hitRatio, size }, i) => {
    return size === null ? [] : [formatRow(formatPercent(hitRatio), pickTarget(i))];
  });
  const ceiling = formatRow(`${formatPercent(hitRatioMax)} (ceiling)`, pickCeiling);
  const rows = [["hit ratio", "keys", "bytes"], ...reached, ceiling];
  const notes = [listCacheAssumptions(document, cache).join(" ")];
  return { id: "cache", title: "Hit ratio by cache size", tables: [rows], sentences: [], notes };
}

function listCacheAssumptions({ mix, time }: TraceDocument, cache: TraceCache): string[] {
  return [
    "Assumptions: the cache evicts the least recently used record (LRU), and starts empty.",
    "Only gets count as hits or misses. Gets and writes put their record into the cache;",
    time === null
      ? "a delete frees its space, and without timestamps nothing expires."
      : "a delete or an expiry frees its space at once.",
    "A recorded miss, or a get of a deleted or expired key, always misses and caches nothing.",
    ...(mix.scan > 0 ? ["Scans bypass the cache."] : []),
    ...(cache.byBytes ? ["Bytes are keys and values, without a cache's overhead per record."] : []),
  ];
}

function createModelSection({ model }: TraceDocument): TraceSection | undefined {
  if (model === undefined) return undefined;
  const saved = `Saved ${model.file} (${formatBytes(model.sizeBytes)}), without any key or value.`;
  const sentences = [saved, ...model.findings];
  return { id: "model", title: "Model", tables: [], sentences, notes: [] };
}
