// Parses single lines of db_bench, both for the reader of saved output and for the code that runs
// the program. The formats are those of `Stats::Report` and `PrintHeader` in tools/db_bench_tool.cc
// of facebook/rocksdb, and in benchmarks/db_bench.cc of google/leveldb.

import type { Latency } from "../../model/result.ts";
import { sum } from "../../sum.ts";

export interface ResultLine {
  readonly name: string;
  /** The time that a thread spent on one operation. */
  readonly meanNs: number;
  /** The rate of all threads, truncated to an integer. LevelDB does not print it. */
  readonly opsPerSec: number | undefined;
  /** Only newer releases of RocksDB print them. */
  readonly totals: Totals | undefined;
  readonly bytesPerSec: number | undefined;
  /** Additional text, such as "62 of 100 found". */
  readonly message: string;
  readonly found: { readonly hits: number; readonly reads: number } | undefined;
}

export interface Totals {
  readonly seconds: number;
  readonly operations: number;
}

export interface NativeHistogram {
  /** Operation of the histogram: read, write, seek, delete or op. */
  readonly what: string;
  count: number;
  /** In microseconds, like `min` and `max`. */
  average: number;
  min: number;
  max: number;
  readonly buckets: NativeBucket[];
}

interface NativeBucket {
  /** Range in microseconds, excluding `from` except in the first bucket, and including `to`. */
  readonly from: number;
  readonly to: number;
  readonly count: number;
}

const NS_PER_US = 1000;
const DECIMAL = String.raw`(\d+(?:\.\d+)?)`;
const RESULT = new RegExp(
  String.raw`^(\w+) +: +${DECIMAL} micros/op` +
    String.raw`(?: (\d+) ops/sec(?: ${DECIMAL} seconds (\d+) operations)?)?;(.*)$`,
);
const MEGABYTES = new RegExp(`^ *${DECIMAL} MB/s`);
const SETTING = /^([A-Z][\w ]*): +(\S.*)$/;
/** The buckets of LevelDB exclude their upper bound, so they end in a parenthesis. */
const BUCKET = /^[[(] *(\d+), *(\d+) [\])] +(\d+)(?: |$)/;

/** Parses the line that db_bench prints at the end of a benchmark. */
export function parseResultLine(text: string): ResultLine | undefined {
  const [, name, micros, rate, seconds, operations, rest] = RESULT.exec(text) ?? [];
  if (name === undefined || rest === undefined) return undefined;
  const megabytes = MEGABYTES.exec(rest);
  const message = rest.replace(MEGABYTES, "").trim();
  // Mixgraph counts gets and seeks together, so the hits of gets are unknown.
  const found = /\((\d+) of (\d+) found\)/.exec(message);
  return {
    name,
    meanNs: Math.round(Number(micros) * NS_PER_US),
    opsPerSec: rate === undefined ? undefined : Number(rate),
    totals:
      seconds === undefined
        ? undefined
        : { seconds: Number(seconds), operations: Number(operations) },
    bytesPerSec: megabytes === null ? undefined : Number(megabytes[1]) * 2 ** 20,
    message: /^\(.*\)$/.test(message) ? message.slice(1, -1).trim() : message,
    found: found === null ? undefined : { hits: Number(found[1]), reads: Number(found[2]) },
  };
}

/** Parses a line of the header, such as `Keys: 16 bytes each`. */
export function parseSetting(text: string): { name: string; value: string } | undefined {
  const match = SETTING.exec(text);
  return match === null ? undefined : { name: match[1]!, value: match[2]!.trim() };
}

/** Returns whether the line belongs to a histogram. */
export function readHistogramLine(histograms: NativeHistogram[], text: string): boolean {
  const begin = /^Microseconds per (\w+):/.exec(text);
  if (begin !== null) {
    histograms.push({ what: begin[1]!, count: 0, average: 0, min: 0, max: 0, buckets: [] });
    return true;
  }
  const histogram = histograms.at(-1);
  if (histogram === undefined) return false;
  const bucket = BUCKET.exec(text);
  if (bucket !== null) {
    const [from, to, count] = bucket.slice(1).map(Number);
    histogram.buckets.push({ from: from!, to: to!, count: count! });
    return true;
  }
  const count = /^Count: (\d+) +Average: ([\d.]+)/.exec(text);
  if (count !== null) {
    histogram.count = Number(count[1]);
    histogram.average = Number(count[2]);
  }
  const range = /^Min: ([\d.]+) .*Max: ([\d.]+)/.exec(text);
  if (range !== null) {
    histogram.min = Number(range[1]);
    histogram.max = Number(range[2]);
  }
  return count !== null || range !== null;
}

/**
 * Summarises one or several histograms. Returns undefined if they are empty.
 *
 * db_bench measures integer microseconds and prints buckets, each 1.5 times as wide as the one
 * before. Percentiles are interpolated within their bucket as db_bench does
 * (HistogramStat::Percentile of RocksDB), so they equal those that it prints, and also give p95,
 * which it does not.
 */
export function computeNativeLatency(histograms: readonly NativeHistogram[]): Latency | undefined {
  const used = histograms.filter(({ count }) => count > 0);
  if (used.length === 0) return undefined;
  const count = sum(used, (histogram) => histogram.count);
  const buckets = mergeBuckets(used);
  const min = Math.min(...used.map((histogram) => histogram.min));
  const max = Math.max(...used.map((histogram) => histogram.max));
  const at = (percentile: number) =>
    NS_PER_US * Math.min(max, Math.max(min, interpolatePercentile(buckets, count, percentile)));
  return {
    mean: (NS_PER_US * sum(used, (histogram) => histogram.average * histogram.count)) / count,
    p50: at(50),
    p95: at(95),
    p99: at(99),
    p999: at(99.9),
    max: NS_PER_US * max,
  };
}

/** Merges equal buckets of several histograms, in ascending order. */
function mergeBuckets(histograms: readonly NativeHistogram[]): NativeBucket[] {
  const merged = new Map<number, NativeBucket>();
  for (const bucket of histograms.flatMap((histogram) => histogram.buckets)) {
    const count = bucket.count + (merged.get(bucket.to)?.count ?? 0);
    merged.set(bucket.to, { ...bucket, count });
  }
  return [...merged.values()].sort((a, b) => a.to - b.to);
}

function interpolatePercentile(
  buckets: readonly NativeBucket[],
  count: number,
  percentile: number,
): number {
  const threshold = (count * percentile) / 100;
  let below = 0;
  for (const { from, to, count: inside } of buckets) {
    if (below + inside >= threshold) return from + ((to - from) * (threshold - below)) / inside;
    below += inside;
  }
  return buckets.at(-1)?.to ?? 0;
}
