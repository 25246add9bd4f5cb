// Reads the saved output of db_bench, of RocksDB or LevelDB. db-bench-lines.ts names the sources.
//
//  1. Each header starts a process. Its first line on standard output is `Keys:`.
//  2. Each result line is a run. With --histogram, its histograms follow.
//  3. `[W2]` and `[X5]` after a benchmark's name make RocksDB announce warm-ups and repeats
//     (`Benchmark::Run`). Warm-ups are dropped, and repeats are runs of one benchmark.
//  4. A name that occurs again otherwise is another benchmark, `readrandom #2`, because the store
//     has changed in between.
//  5. If a benchmark has histograms of several operations, each is a benchmark of its own, such as
//     `readrandomwriterandom write`. Among many reads, slow writes would not reach a percentile.

import { sum } from "../../sum.ts";
import {
  computeNativeLatency,
  type NativeHistogram,
  parseResultLine,
  parseSetting,
  type ResultLine,
  readHistogramLine,
} from "./db-bench-lines.ts";
import {
  describeScanLength,
  describeThreads,
  inferLevelDbThreads,
  readWork,
} from "./db-bench-work.ts";
import {
  checkRate,
  createLineRefuser,
  type ExternalResults,
  type ExternalRun,
  type Reader,
  type RefuseLine,
  replaceNoBreakSpaces,
} from "./reader.ts";

/** Baselines and histories store these lines of the header as they are, and require them. */
const STORED_SETTINGS: ReadonlySet<string> = new Set(["Keys", "Values", "Entries", "Compression"]);
/** The version under test, the machine, and sizes that follow from the other lines. */
const NOT_WORK = /^(?:RocksDB|LevelDB|CPU|RawSize|FileSize)$/;
/** The operations that name a histogram (`OperationTypeString`). */
const OPERATION = / (?:read|write|delete|seek|merge|update|compress|uncompress|crc|hash|op)$/;
const ANNOUNCEMENT = /^(Warming up benchmark by running|Running benchmark for) (\d+) times/;
/** A benchmark may print settings of its own before it starts, such as `entries_per_batch = 32`. */
const OWN_SETTING = /^([a-z][\w ]*?) = (\S+)$/i;
const FAILURE = /^(?:(?:open|put|del) error: |unknown benchmark ')/;
/** A terminal's copy has the progress in front of the next line, without the carriage return. */
const PROGRESS = /^(?:\.\.\. finished \d+ ops +)+/;
/** Below this rate, truncation to an integer costs more than a thousandth. */
const COARSE_RATE = 1000;

export const DB_BENCH: Reader = {
  title: "db_bench",
  recognizes: (text) => /^(?:\w+ +: +[\d.]+ micros\/op|Keys: +\d+ bytes each)/m.test(text),
  // The summaries of repeats and the reports of intervals show the same runs.
  ownLines: / micros\/op|^\w+ +\[(?:AVG|MEDIAN) | ops\/second|^(?:Write|Read) rate: /,
  read: (text, source) => new DbBenchReader(replaceNoBreakSpaces(text), source).read(),
};

/** Returns the benchmark that a histogram belongs to, or the name itself if it is a benchmark's. */
export function removeOperation(name: string): string {
  return name.replace(OPERATION, "");
}

interface Measurement {
  readonly run: Omit<ExternalRun, "values">;
  readonly line: ResultLine;
  readonly threads: number | undefined;
  readonly histograms: NativeHistogram[];
  readonly isWarmup: boolean;
}

class DbBenchReader {
  readonly #lines: readonly string[];
  readonly #refuse: RefuseLine;
  readonly #measurements: Measurement[] = [];
  readonly #occurrences = new Map<string, number>();
  #process = 0;
  #conditions: string[] = [];
  #labels = new Map<string, string>();
  /** The labels of a header that has begun, and that no result has ended. */
  #header: Map<string, string> | undefined;
  /** The settings that have been printed for the next benchmark. */
  #ownLabels: [string, string][] = [];
  #entries = Number.NaN;
  readonly #threadsByProcess: number[] = [];
  #cpu: string | undefined;
  #warmupsLeft = 0;
  #repeatsLeft = 0;
  /** Whether the next result line repeats the previous one. */
  #isRepeating = false;
  /** The index of the line that announced a result which has not followed yet. */
  #announcedAt: number | undefined;
  /** The index of the first line of a histogram whose buckets have not all followed yet. */
  #histogramAt: number | undefined;

  constructor(text: string, source: string) {
    this.#lines = text.split("\n").map((line) => line.replace(PROGRESS, ""));
    this.#refuse = createLineRefuser(source, this.#lines);
  }

  read(): ExternalResults {
    for (const [index, text] of this.#lines.entries()) this.#readLine(text, index);
    this.#checkComplete();
    for (const { run, line, histograms } of this.#measurements) {
      this.#recordThreads(run.process, inferLevelDbThreads(line, histograms, run.conditions));
    }
    const runs = this.#measurements
      .filter(({ isWarmup }) => !isWarmup)
      .flatMap((measurement) => toRuns(this.#addThreads(measurement)));
    return { runs, ...(this.#cpu === undefined ? {} : { machine: { cpu: this.#cpu } }) };
  }

  #recordThreads(process: number, threads: number | undefined): void {
    const known = this.#threadsByProcess;
    if (threads !== undefined) known[process] = Math.max(threads, known[process] ?? 1);
  }

  #addThreads(measurement: Measurement): Measurement {
    const { run, line, threads = this.#threadsByProcess[run.process] } = measurement;
    const { conditions = [] } = run;
    if (conditions.some((condition) => condition.startsWith("threads: "))) return measurement;
    const all = [...conditions, ...describeThreads(line, threads)];
    return { ...measurement, run: { ...run, conditions: all } };
  }

  #readLine(text: string, index: number): void {
    if (FAILURE.test(text)) this.#refuse(index, "db_bench failed");
    const announcement = ANNOUNCEMENT.exec(text);
    if (text.includes(" micros/op")) this.#readResult(text, index);
    else if (announcement !== null) {
      if (text.startsWith("Warming")) this.#warmupsLeft = Number(announcement[2]);
      else this.#repeatsLeft = Number(announcement[2]);
      this.#announcedAt = index;
    } else if (text.startsWith("DB path:")) {
      if (this.#occurrences.size > 0) this.#checkComplete();
      this.#announcedAt = index;
      this.#header = undefined;
    } else if (!this.#readHistogram(text, index)) this.#readHeader(text, index);
  }

  #readHeader(text: string, index: number): void {
    const setting = parseSetting(text);
    if (setting?.name === "CPU") this.#cpu = setting.value;
    if (/^(?:RocksDB|LevelDB): +version /.test(text)) this.#header = new Map();
    // The rule ends the warnings, which show a debug build or a missing compression library.
    if (/^-{48}$/.test(text) && !this.#header?.has("warnings")) {
      this.#header?.set("warnings", "none");
    }
    if (setting?.name === "Keys" && setting.value.includes("bytes each")) {
      this.#checkComplete();
      if (this.#occurrences.size > 0) this.#process++;
      this.#occurrences.clear();
      this.#conditions = [];
      this.#header ??= new Map();
      this.#labels = this.#header;
      this.#announcedAt = index;
    }
    if (setting !== undefined) this.#readSetting(setting.name, setting.value);
    const [, key, value] = OWN_SETTING.exec(text.trimEnd()) ?? [];
    if (key !== undefined) this.#ownLabels.push([key.toLowerCase(), value!]);
  }

  #readSetting(name: string, value: string): void {
    if (STORED_SETTINGS.has(name) || name === "Threads") {
      if (this.#occurrences.size > 0) return;
      if (name === "Entries") this.#entries = Number(value);
      this.#conditions.push(`${name === "Threads" ? "threads" : name}: ${value}`);
    } else if (name === "WARNING") {
      const earlier = this.#header?.get("warnings") ?? "none";
      this.#header?.set("warnings", earlier === "none" ? value : `${earlier}; ${value}`);
    } else if (!NOT_WORK.test(name)) {
      this.#header?.set(name.toLowerCase(), value);
    }
  }

  #readResult(text: string, index: number): void {
    this.#checkHistogram();
    this.#header = undefined;
    const line = parseResultLine(text);
    // The count of found records comes last, in parentheses.
    const isCut = index === this.#lines.length - 1 && !text.trimEnd().endsWith(")");
    if (line === undefined || isCut) this.#refuse(index, "the result is damaged or cut off");
    if (!Object.values(computeRates(line)).every(Number.isFinite)) {
      this.#refuse(index, "the benchmark was too short to be timed");
    }
    const isWarmup = this.#warmupsLeft > 0;
    if (this.#isRepeating && line.name !== this.#measurements.at(-1)!.line.name) {
      this.#refuse(index, "repeats of the previous benchmark are missing");
    }
    const isNew = !isWarmup && !this.#isRepeating;
    const occurrence = (this.#occurrences.get(line.name) ?? 0) + (isNew ? 1 : 0);
    this.#occurrences.set(line.name, occurrence);
    if (isWarmup) this.#warmupsLeft--;
    else if (this.#repeatsLeft > 0) this.#repeatsLeft--;
    this.#isRepeating = !isWarmup && this.#repeatsLeft > 0;
    if (!isWarmup && !this.#isRepeating) this.#announcedAt = undefined;
    const { mix, threads, ...found } = readWork(line, this.#entries);
    this.#recordThreads(this.#process, threads);
    const run = {
      name: occurrence > 1 ? `${line.name} #${occurrence}` : line.name,
      ...(occurrence > 1 ? { filterName: line.name } : {}),
      process: this.#process,
      conditions: [...this.#conditions, ...mix, ...describeScanLength(line)],
      labels: new Map([...this.#labels, ...this.#ownLabels]),
      labelSource: "settings" as const,
      ...found,
      ...checkRateLimit(line, this.#labels),
    };
    if (!isWarmup && !this.#isRepeating) this.#ownLabels = [];
    this.#measurements.push({ run, line, threads, histograms: [], isWarmup });
  }

  /** The statistics contain histograms too, so a histogram ends when its buckets are complete. */
  #readHistogram(text: string, index: number): boolean {
    const histograms = this.#measurements.at(-1)?.histograms;
    if (histograms === undefined) return false;
    if (/^Microseconds per \w+:/.test(text)) {
      this.#checkHistogram();
      this.#histogramAt = index;
    }
    if (this.#histogramAt === undefined || !readHistogramLine(histograms, text)) return false;
    const { count, buckets, max } = histograms.at(-1)!;
    const isEmpty = count === 0 && text.startsWith("Count:");
    const last = buckets.at(-1);
    // A maximum below the last bucket means that its line was damaged.
    const isFull =
      last !== undefined &&
      max >= last.from &&
      Number.isFinite(max) &&
      buckets.reduce((sum, bucket) => sum + bucket.count, 0) === count;
    if (isEmpty || isFull) this.#histogramAt = undefined;
    return true;
  }

  #checkHistogram(): void {
    if (this.#histogramAt === undefined) return;
    this.#refuse(this.#histogramAt, "the histogram is damaged or cut off");
  }

  #checkComplete(): void {
    this.#checkHistogram();
    if (this.#announcedAt === undefined) return;
    this.#refuse(this.#announcedAt, "a result is missing after this line");
  }
}

function toRuns({ run, line, histograms }: Measurement): ExternalRun[] {
  const used = histograms.filter(({ count }) => count > 0);
  const byOperation = Map.groupBy(used, ({ what }) => what);
  if (byOperation.size <= 1) {
    // The mean of the result line takes precedence, so that --histogram does not change it.
    return [{ ...run, ...readLatencies(used, computeRates(line)) }];
  }
  // db_bench prints the histograms in the order of a hash table.
  const parts = [...byOperation.keys()].sort().map((operation) => {
    const latencies = readLatencies(byOperation.get(operation)!);
    return { ...run, name: `${run.name} ${operation}`, filterName: line.name, ...latencies };
  });
  return [{ ...run, values: computeRates(line) }, ...parts];
}

function readLatencies(histograms: Measurement["histograms"], rates: ExternalRun["values"] = {}) {
  const values = { ...computeNativeLatency(histograms), ...rates };
  return {
    values,
    ...(histograms.length > 0 && { operations: sum(histograms, ({ count }) => count) }),
  };
}

/** The rate in MB/s has one decimal. */
const BYTES_PER_SEC_ROUNDING = 0.05 * 2 ** 20;

/** A writer beside readers has the write limit too, but its rate is not printed. */
function checkRateLimit(line: ResultLine, header: ReadonlyMap<string, string>) {
  const { opsPerSec, bytesPerSec = Number.NaN } = computeRates(line);
  if (/^(?:fill|overwrite)/.test(line.name))
    return checkRate(bytesPerSec + BYTES_PER_SEC_ROUNDING, header.get("write rate"));
  return (
    /^(?:read|multiread|seek)/.test(line.name) && checkRate(opsPerSec!, header.get("read rate"))
  );
}

function computeRates(line: ResultLine): Record<string, number> {
  const { meanNs, opsPerSec = 0, totals, bytesPerSec } = line;
  const isTotalFiner =
    totals !== undefined && opsPerSec < Math.min(COARSE_RATE, 1000 * totals.seconds);
  return {
    // Without a printed rate, this is the rate of one thread.
    opsPerSec: isTotalFiner ? totals.operations / totals.seconds : opsPerSec || 1e9 / meanNs,
    mean: meanNs,
    ...(bytesPerSec ? { bytesPerSec } : {}),
  };
}
