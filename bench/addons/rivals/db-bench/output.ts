// Follows the output of a running db_bench: reports on standard output, and progress on standard
// error. The `Native` types hold the values as db_bench printed them.

import { sum } from "../../../../engines/sum.ts";
import {
  type NativeHistogram,
  parseResultLine,
  parseSetting,
  type ResultLine,
  readHistogramLine,
  type Totals,
} from "../../../../reports/addons/tools/db-bench-lines.ts";
import type { Interval } from "../../../../reports/model/result.ts";
import type { Progress } from "../../../measure/progress.ts";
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

/** Statistics since the previous report, or since the store was opened. */
interface NativeStats {
  /** Has a resolution of a hundredth of a GB. */
  compactionWrittenBytes?: number;
  ingestedBytes?: number;
  stalls?: number;
  stallNs?: number;
}

/** db_bench prints this for a benchmark that it skips (`Benchmark::Run`). */
const SKIPPED = /^\w+ +: skipped \((.*)\)$/;
/** Header lines that look like settings, but describe the machine or are reported elsewhere. */
const NOT_SETTINGS: ReadonlySet<string> = new Set(["RocksDB", "Date", "CPU", "CPUCache"]);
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
    const line = parseResultLine(text);
    // A row needs the totals, so a line without them does not count.
    const throughput = line?.totals === undefined ? null : parseReport(line, line.totals);
    if (throughput?.name === "waitforcompaction") {
      if (this.#report === undefined) return;
      this.#report.settlingSeconds = line!.totals!.seconds;
      this.#listener.onTimed?.("wait");
      return;
    }
    const skipped = SKIPPED.exec(text);
    const isBegin = text.startsWith("DB path:");
    if (throughput !== null || skipped !== null || isBegin) this.end();
    if (isBegin) this.#listener.onBegin?.();
    if (throughput !== null) {
      this.#report = throughput;
      this.#listener.onTimed?.("benchmark");
    } else if (skipped !== null) this.#listener.onSkipped?.(skipped[1]!);
    else if (this.#report === undefined) this.#readHeader(text);
    else if (
      !readPacing(this.#report.pacing, text) &&
      !readHistogramLine(this.#report.histograms, text)
    ) {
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
    const setting = this.#isPastSettings || warning !== null ? undefined : parseSetting(text);
    if (setting === undefined || NOT_SETTINGS.has(setting.name)) return;
    this.settings.push(`${setting.name}: ${setting.value}`);
  }
}

/**
 * Above this rate, operations / rate is more precise than the printed time, which has three
 * decimals.
 */
const FINE_RATE_MIN = 10_000;

function parseReport(line: ResultLine, totals: Totals): NativeReport {
  const { operations } = totals;
  const rate = line.opsPerSec ?? 0;
  const seconds = rate > FINE_RATE_MIN ? operations / rate : totals.seconds;
  return {
    name: line.name,
    seconds,
    operations,
    bytes: line.bytesPerSec === undefined ? undefined : Math.round(line.bytesPerSec * seconds),
    message: line.message,
    found: line.found,
    histograms: [],
    stats: {},
    pacing: {},
  };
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
    const left = operations - sum(this.#intervals, (each) => each.operations);
    if (left > 0 && 1000 * seconds > startMs) this.#add(startMs, 1000 * seconds - startMs, left);
    return this.#intervals;
  }

  #add(startMs: number, durationMs: number, operations: number): void {
    this.#intervals.push({ startMs, durationMs, warmup: false, operations, errors: 0 });
  }
}
