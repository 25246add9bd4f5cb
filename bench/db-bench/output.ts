// Parses the output of db_bench: reports on standard output, and progress on standard error. The
// `Native` types hold the values as db_bench printed them.

import type { Interval, Latency } from "../../reports/model/result.ts";
import type { Progress } from "../measure/progress.ts";
import { type NativePacing, readPacing } from "./pacing.ts";

export interface NativeReport {
  readonly name: string;
  readonly seconds: number;
  readonly operations: number;
  /** Additional text of the report, such as "62 of 100 found". */
  readonly message: string;
  /**
   * Bytes of keys and values that were read or written; undefined if db_bench does not report them.
   */
  readonly bytes: number | undefined;
  /** Gets that found a key, and all gets; for mixgraph and random reads only. */
  readonly found: { readonly hits: number; readonly reads: number } | undefined;
  /** Time spent waiting for compactions after the benchmark, if reported. */
  settlingSeconds?: number;
  readonly histograms: NativeHistogram[];
  readonly stats: NativeStats;
  /** Empty unless the program paced the benchmark. */
  readonly pacing: NativePacing;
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

/** Statistics since the previous report, or since the store was opened. */
interface NativeStats {
  /** Has a resolution of a hundredth of a GB. */
  compactionWrittenBytes?: number;
  ingestedBytes?: number;
  stalls?: number;
  stallNs?: number;
}

const THROUGHPUT =
  /^(\w+) +: +[\d.]+ micros\/op (\d+) ops\/sec ([\d.]+) seconds (\d+) operations;(.*)$/;
/** db_bench prints this for a benchmark that it skips (`Benchmark::Run`). */
const SKIPPED = /^\w+ +: skipped \((.*)\)$/;
const MEGABYTES = /^ *([\d.]+) MB\/s/;
/** Header lines that look like settings, but describe the machine or are reported elsewhere. */
const NOT_SETTINGS: ReadonlySet<string> = new Set(["RocksDB", "Date", "CPU", "CPUCache"]);
const SETTING = /^([A-Z][\w ]*): +(\S.*)$/;
const BUCKET = /^[[(] *(\d+), *(\d+) \] +(\d+)(?: |$)/;
const UNITS: Readonly<Record<string, number>> = {
  B: 1,
  KB: 2 ** 10,
  MB: 2 ** 20,
  GB: 2 ** 30,
  TB: 2 ** 40,
};

/** Callbacks for events other than the end of a benchmark. Each is called as its line is read. */
export interface OutputListener {
  /** The program has announced a benchmark with `DB path`. */
  onBegin?(): void;
  /** The program has printed the time of a benchmark, or of the wait for its compactions. */
  onTimed?(part: "benchmark" | "wait"): void;
  onSkipped?(reason: string): void;
}

/**
 * Parses standard output line by line: settings up to a line of dashes, then for each benchmark a
 * line of throughput, histograms, and the requested statistics.
 *
 * A benchmark ends at the last line of its statistics ("Interval stall"). Only RocksDB prints
 * those, so otherwise it ends at the first line of the next benchmark ("DB path") or at the end of
 * the output.
 */
export class DbBenchOutput {
  /** Warnings that precede the first benchmark. */
  readonly warnings: string[] = [];
  /** The settings in the header, such as `Keys: 16 bytes each`. */
  readonly settings: string[] = [];
  readonly #onReport: (report: NativeReport) => void;
  readonly #listener: OutputListener;
  #report: NativeReport | undefined;
  #isPastSettings = false;

  /** @param onReport called at the end of each benchmark. */
  constructor(onReport: (report: NativeReport) => void, listener: OutputListener = {}) {
    this.#onReport = onReport;
    this.#listener = listener;
  }

  parseLine(text: string): void {
    const throughput = THROUGHPUT.exec(text);
    if (throughput?.[1] === "waitforcompaction") {
      if (this.#report === undefined) return;
      this.#report.settlingSeconds = Number(throughput[3]);
      this.#listener.onTimed?.("wait");
      return;
    }
    const skipped = SKIPPED.exec(text);
    const isBegin = text.startsWith("DB path:");
    if (throughput !== null || skipped !== null || isBegin) this.end();
    if (isBegin) this.#listener.onBegin?.();
    if (throughput !== null) {
      this.#report = parseReport(throughput);
      this.#listener.onTimed?.("benchmark");
    } else if (skipped !== null) this.#listener.onSkipped?.(skipped[1]!);
    else if (this.#report === undefined) this.#readHeader(text);
    else if (!readPacing(this.#report.pacing, text) && !readHistogram(this.#report, text)) {
      readStats(this.#report.stats, text);
      if (text.startsWith("Interval stall:")) this.end();
    }
  }

  /** Call it at the end of the output. */
  end(): void {
    const ended = this.#report;
    this.#report = undefined;
    if (ended !== undefined) this.#onReport(ended);
  }

  #readHeader(text: string): void {
    const warning = /^WARNING: (.*)$/.exec(text);
    if (warning !== null) this.warnings.push(warning[1]!.trim());
    else if (/^-{8}/.test(text)) this.#isPastSettings = true;
    const setting = this.#isPastSettings || warning !== null ? null : SETTING.exec(text);
    if (setting === null || NOT_SETTINGS.has(setting[1]!)) return;
    this.settings.push(`${setting[1]}: ${setting[2]!.trim()}`);
  }
}

/**
 * Above this rate, operations / rate is more precise than the printed time, which has three
 * decimals.
 */
const FINE_RATE_MIN = 10_000;

function parseReport([, name, rate, time, count, rest]: RegExpExecArray): NativeReport {
  const message = rest!.replace(MEGABYTES, "").trim();
  const megabytes = MEGABYTES.exec(rest!);
  const operations = Number(count);
  const seconds = Number(rate) > FINE_RATE_MIN ? operations / Number(rate) : Number(time);
  return {
    name: name!,
    seconds,
    operations,
    bytes: megabytes === null ? undefined : Math.round(Number(megabytes[1]) * seconds * UNITS.MB!),
    message: message.replace(/^\( *(.*?) *\)$/, "$1"),
    found: parseFound(message),
    histograms: [],
    stats: {},
    pacing: {},
  };
}

function parseFound(message: string): NativeReport["found"] {
  const plain = /\((\d+) of (\d+) found\)/.exec(message);
  // Mixgraph counts gets and seeks together, so the hits of gets are unknown.
  return plain === null ? undefined : { hits: Number(plain[1]), reads: Number(plain[2]) };
}

/** Returns whether the line belongs to a histogram. */
function readHistogram(report: NativeReport, text: string): boolean {
  const begin = /^Microseconds per (\w+):/.exec(text);
  if (begin !== null) {
    report.histograms.push({ what: begin[1]!, count: 0, average: 0, min: 0, max: 0, buckets: [] });
    return true;
  }
  const histogram = report.histograms.at(-1);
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
  const range = /^Min: (\d+) .*Max: (\d+)/.exec(text);
  if (range !== null) {
    histogram.min = Number(range[1]);
    histogram.max = Number(range[2]);
  }
  return count !== null || range !== null;
}

function readStats(stats: NativeStats, text: string): void {
  const compaction = /^Interval compaction: ([\d.]+) GB write/.exec(text);
  if (compaction !== null) stats.compactionWrittenBytes = parseBytes(compaction[1]!, "GB");
  const ingest = /^Interval writes: .*ingest: ([\d.]+) (\w+),/.exec(text);
  if (ingest !== null) stats.ingestedBytes = parseBytes(ingest[1]!, ingest[2]!);
  const stalls = /^Stalls\(count\): .*interval (\d+) total count/.exec(text);
  if (stalls !== null) stats.stalls = Number(stalls[1]);
  const stall = /^Interval stall: (\d+):(\d+):([\d.]+) H:M:S/.exec(text);
  if (stall !== null) {
    const [hours, minutes, seconds] = stall.slice(1).map(Number);
    stats.stallNs = Math.round((hours! * 3600 + minutes! * 60 + seconds!) * 1e9);
  }
}

function parseBytes(number: string, unit: string): number {
  return Math.round(Number(number) * (UNITS[unit] ?? Number.NaN));
}

const NS_PER_US = 1000;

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
  const count = used.reduce((sum, histogram) => sum + histogram.count, 0);
  const buckets = mergeBuckets(used);
  const min = Math.min(...used.map((histogram) => histogram.min));
  const max = Math.max(...used.map((histogram) => histogram.max));
  const at = (percentile: number) =>
    NS_PER_US * Math.min(max, Math.max(min, interpolatePercentile(buckets, count, percentile)));
  return {
    mean:
      (NS_PER_US * used.reduce((sum, histogram) => sum + histogram.average * histogram.count, 0)) /
      count,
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

const PROGRESS_LINE =
  /thread (\d+): \((\d+),(\d+)\) ops and \(([\d.]+),[\d.]+\) ops\/second in \(([\d.]+),([\d.]+)\)/;

/**
 * Parses the progress of one benchmark: db_bench prints about one line per second and thread on
 * standard error, with the operations since the last line and since the start.
 */
export class DbBenchProgress {
  readonly #threads: number;
  readonly #expected: number;
  readonly #finished: number[];
  readonly #rates: number[];
  readonly #intervals: Interval[] = [];

  constructor(threads: number, expected: number) {
    this.#threads = threads;
    this.#expected = expected;
    this.#finished = new Array<number>(threads).fill(0);
    this.#rates = new Array<number>(threads).fill(0);
  }

  /**
   * Returns the progress if the line is a progress line. Lines of a concurrent writer are ignored.
   */
  parseLine(text: string): Progress | undefined {
    const match = PROGRESS_LINE.exec(text);
    if (match === null) return undefined;
    const [thread, operations, all, rate, seconds, sinceStart] = match.slice(1).map(Number);
    if (thread! >= this.#threads) return undefined;
    this.#finished[thread!] = all!;
    this.#rates[thread!] = rate!;
    this.#add(1000 * (sinceStart! - seconds!), 1000 * seconds!, operations!);
    const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0);
    return {
      finished: sum(this.#finished),
      total: this.#expected,
      elapsedNs: sinceStart! * 1e9,
      opsPerSec: sum(this.#rates),
    };
  }

  /**
   * Returns the intervals for the result row; empty with several threads, whose lines cover
   * different times.
   */
  finishIntervals(operations: number, seconds: number): Interval[] {
    if (this.#threads > 1) return [];
    const last = this.#intervals.at(-1);
    const startMs = last === undefined ? 0 : last.startMs + last.durationMs;
    const left = operations - this.#intervals.reduce((sum, each) => sum + each.operations, 0);
    if (left > 0 && 1000 * seconds > startMs) this.#add(startMs, 1000 * seconds - startMs, left);
    return this.#intervals;
  }

  #add(startMs: number, durationMs: number, operations: number): void {
    this.#intervals.push({ startMs, durationMs, warmup: false, operations, errors: 0 });
  }
}
