// Reads the benchmark lines of Go: `BenchmarkGet-8  1000  52.1 ns/op  64 B/op`.
//
// The format is that of proposal 14313, as package golang.org/x/perf/benchfmt reads it. What else
// `go test` prints, and in which order, follows processBench in Go's src/testing/benchmark.go.
//
// Other programs print the format without the trailer, PASS or ok. If an output has no trailer at
// all, each header starts a process. Without headers too, a process starts where a name returns
// after other lines of the format, because `-count` repeats a benchmark at once. Pebble's program
// has a header of its own, which runTest in its cmd/pebble/test.go prints.

import {
  ALLOCATED_BYTES,
  ALLOCATIONS,
  BYTES_PER_SEC,
  nameCustomMetric,
  TIME,
} from "../../analysis/metrics/external-metrics.ts";
import { applySettings, findSettings } from "./labels.ts";
import { screenRuns } from "./non-conditions.ts";
import {
  createLineError,
  type ExternalResults,
  type ExternalRun,
  type Reader,
  replaceNoBreakSpaces,
} from "./reader.ts";

type Direction = "lower" | "higher";
type Measurement = readonly [value: number, unit: string];

/** The metric of each standard unit, and the factor that converts to the metric's unit. */
const UNITS = new Map<string, readonly [string, number]>([
  ["ns/op", [TIME.name, 1]],
  ["us/op", [TIME.name, 1e3]],
  ["µs/op", [TIME.name, 1e3]],
  ["\u03bcs/op", [TIME.name, 1e3]], // The Greek letter mu looks like the micro sign above.
  ["ms/op", [TIME.name, 1e6]],
  ["s/op", [TIME.name, 1e9]],
  ["sec/op", [TIME.name, 1e9]],
  ["B/s", [BYTES_PER_SEC.name, 1]],
  ["MB/s", [BYTES_PER_SEC.name, 1e6]],
  ["B/op", [ALLOCATED_BYTES.name, 1]],
  ["allocs/op", [ALLOCATIONS.name, 1]],
]);

/**
 * Unlike `go test`, benchfmt allows a lower-case letter after the prefix, as in Pebble's
 * `Benchmarkycsb/A` (cmd/pebble/ycsb.go). Words such as `Benchmarking` begin log lines.
 */
const NAME = /Benchmark(?!(?:s|ed|ing)\b)\S*/;
const NUMBER = /^[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|NaN|Inf)$/i;
/** The iteration count and the time, with the tab that `go test` puts between them. */
const TIMING = /(?<!\d)\d+\t *\S+ ns\/op/;
/** The start of any result. `b.ReportMetric(0, "ns/op")` omits the time. */
const NUMBERS = /(?<!\d)\d+\t *[+-]?[\d.]+ \S/;
/** A line with only the numbers of a result, whose first value is a cost or a rate. */
const SPEED = /^ *\d+\t *[+-]?[\d.]+ \S+\/(?:op|s|sec)\b/;
const FAILURE = /--- FAIL: |^FAIL(?:\t|$)|^panic: |^fatal error: /;
/** What `go test` and `go run` print if their child dies, and what Go's runtime prints. */
const CRASH =
  /^exit status \d+$|^signal: (?:killed|terminated|interrupt|abort|segm|bus)|^SIG[A-Z]+: /;
const TRAILER = /^PASS$|^ok\s+\S+\s+(?:[\d.]+s|\(cached\))/;
const CONFIGURATION = /^(goos|goarch|pkg|cpu):(?:\s|$)/;
/** The proposal allows no capitals in a key, but programs also print `valueSize: 10`. */
const LABEL = /^(\p{Ll}[^\s:=]*):(?:[ \t](.*))?$/u;
const PEBBLE_HEADER = /^dir .*\nconcurrency (\d+)$/;
const JSON_EVENT = /^\{(?:"Time":"[^"\n]*",)?"Action":"/m;
/** A benchmark that shows its progress prints no line feed before its name. */
const PROGRESS = /^\.+ *(?=Benchmark)/;
/** A result, its numbers after a benchmark's own output, or the text of b.Log. */
const OWN_LINE = new RegExp(
  String.raw`^(?:\.+ *)?${NAME.source}\s+\d+\s+[+-]?[\d.]+(?:e[+-]?\d+)?\s|` +
    String.raw`^(?! {4}(?! *\d+\t)).*\d\t *[\d.]+ \S|^ {4}(?:\S+\.go:\d+: | {4})`,
);
const SIGNATURE = new RegExp(
  String.raw`^goarch: |^(?:FAIL|ok {2})\t|^\.*${NAME.source}(?: *\t|[ \t]+\d+[ \t]+\d)`,
  "m",
);

export const GO: Reader = {
  title: "Go",
  recognizes: (text) => SIGNATURE.test(text) || JSON_EVENT.test(text),
  ownLines: OWN_LINE,
  read: (text, source) => new GoOutput(replaceNoBreakSpaces(text), source).read(),
};

class GoOutput {
  readonly #lines: readonly string[];
  readonly #source: string;
  readonly #runs: { readonly run: ExternalRun; readonly index: number }[] = [];
  readonly #hasTrailer: boolean;
  readonly #directions = new Map<string, Direction>();
  readonly #configuration = new Map<string, string>();
  readonly #machine: Record<string, string> = {};
  #index = 0;
  #process = 0;
  /** The packages that have a result in this process. */
  readonly #packages = new Set<string>();
  /** For each name in this process, the number of trailers that preceded its result. */
  readonly #trailersBefore = new Map<string, number>();
  #trailers = 0;
  /** Whether a header of `go test` still lacks its PASS or ok. */
  #isRunning = false;
  /**
   * A benchmark whose own output separates its name from its numbers. `untimed` has the fields of
   * the latest result without a time, which may still prove to be a part of that output.
   */
  #pending: { readonly name: string; readonly index: number; untimed?: string[] } | undefined;
  /** The other configuration lines, as they apply to the latest result. */
  #labels: ReadonlyMap<string, string> = new Map();
  /** The labels at the first result of this process. Keys that appear later end with it. */
  #firstLabels: ReadonlyMap<string, string> | undefined;
  /** The labels since the latest result. An empty value removes its key. */
  readonly #newLabels = new Map<string, string>();
  /** Whether `-v` has announced a benchmark, whose logs then look like any other line. */
  #isVerbose = false;
  #headers = 0;
  /** The name of the latest result, unless a configuration line has followed it. */
  #previousName: string | undefined;

  constructor(text: string, source: string) {
    this.#lines = text.split("\n").map((line) => line.replace(PROGRESS, ""));
    this.#source = source;
    this.#hasTrailer = this.#lines.some((line) => TRAILER.test(line));
  }

  read(): ExternalResults {
    // A direction also applies to the results that precede it.
    for (const [index, line] of this.#lines.entries()) {
      this.#index = index;
      if (JSON_EVENT.test(line)) this.#refuse("this is JSON; run go test without -json");
      if (FAILURE.test(line) || CRASH.test(line)) this.#refuse("go test failed");
      if (/^Unit\s/.test(line)) this.#readUnit(line);
    }
    if (/^(?:Bench|goos)/.test(this.#lines.at(-1) ?? "")) {
      this.#refuse("the line is cut off, or lacks its line feed");
    }
    for (const [index, line] of this.#lines.entries()) {
      this.#index = index;
      this.#readLine(line);
    }
    this.#finishPending();
    if (this.#isRunning && (this.#hasTrailer || this.#isSingleGoTest())) {
      const last = this.#lines.findLastIndex((line) => line.trim() !== "");
      this.#refuse("the output of go test ends here, without PASS or ok", last);
    }
    const hasMachine = Object.keys(this.#machine).length > 0;
    const runs = this.#runs.map(({ run }) => run);
    if (!this.#hasTrailer && this.#headers > 1) this.#requireEqualEnds(runs);
    return {
      runs,
      ...(hasMachine && { machine: this.#machine }),
      ...(!this.#hasTrailer && { lacksTrailer: true }),
    };
  }

  /** No other process shows where this one should end, but `go test` always prints a trailer. */
  #isSingleGoTest(): boolean {
    const hasFullHeader = this.#configuration.has("pkg") && this.#configuration.has("cpu");
    return this.#headers === 1 && hasFullHeader && this.#lines.some((line) => TIMING.test(line));
  }

  /** Refuses a process that has only the first benchmarks of another one. */
  #requireEqualEnds(printed: readonly ExternalRun[]): void {
    const labelled = screenRuns(printed);
    const runs = applySettings(labelled, findSettings(labelled));
    const processes = [...Map.groupBy(runs.entries(), ([, run]) => run.process).values()];
    const lists = processes.map((entries) => {
      const names = entries.map(([, { name, conditions = [] }]) => `${name} ${conditions}\n`);
      return [...new Set(names)].join("");
    });
    const distinct = [...new Set(lists)];
    const cut = lists.findIndex((list) =>
      distinct.some((other) => other !== list && other.startsWith(list)),
    );
    if (cut < 0) return;
    const { index } = this.#runs[processes[cut]!.at(-1)![0]]!;
    this.#refuse("this process ends here, before benchmarks that others have", index);
  }

  #readUnit(line: string): void {
    const [, unit = "", ...pairs] = splitFields(line);
    for (const direction of ["lower", "higher"] as const) {
      if (!pairs.includes(`better=${direction}`)) continue;
      if ((this.#directions.get(unit) ?? direction) !== direction) {
        this.#refuse("the unit already has the opposite direction");
      }
      this.#directions.set(unit, direction);
    }
  }

  #readLine(line: string): void {
    const key = CONFIGURATION.exec(line)?.[1];
    const [, label, value = ""] = LABEL.exec(line) ?? [];
    if (label !== undefined) this.#previousName = undefined;
    if (line.startsWith("concurrency ")) this.#readPebbleHeader(line);
    if (key !== undefined) {
      this.#readConfiguration(key, line.slice(key.length + 1).trim());
    } else if (TRAILER.test(line)) {
      this.#finishPending();
      this.#isRunning = false;
      this.#isVerbose = false;
      this.#trailers++;
    } else if (
      label !== undefined &&
      this.#pending === undefined &&
      !line.includes("\t", label.length + 2)
    ) {
      if (!this.#isVerbose) this.#newLabels.set(label, value.trim());
    } else if (this.#pending !== undefined || !/^ {4}(?! *\d+\t)/.test(line)) {
      // The text of b.Log is indented, and may quote a result.
      this.#readBenchmark(line);
    }
  }

  #readPebbleHeader(line: string): void {
    const concurrency = PEBBLE_HEADER.exec(`${this.#lines[this.#index - 1]}\n${line}`)?.[1];
    if (concurrency === undefined) return;
    this.#previousName = undefined;
    this.#newLabels.set("concurrency", concurrency);
  }

  #readConfiguration(key: string, value: string): void {
    if (key === "goarch") {
      if (this.#isRunning && this.#hasTrailer) {
        this.#refuse("the output of go test before this has no PASS or ok");
      }
      if (this.#isRunning) this.#trailers++;
      this.#headers++;
      this.#isRunning = true;
      this.#configuration.delete("pkg");
    } else if (this.#isRunning) {
      // The header has a fixed order, so any other line such as `cpu: 45%` is a log line.
      const previous = CONFIGURATION.exec(this.#lines[this.#index - 1] ?? "")?.[1];
      const isHeader = previous === "goarch" || (previous === "pkg" && key === "cpu");
      if (!isHeader) return;
    }
    if (key === "pkg" && this.#packages.has(value)) this.#startProcess();
    this.#configuration.set(key, value);
  }

  #readBenchmark(line: string): void {
    const [first = "", ...fields] = splitFields(line);
    const startsWithName = line.startsWith(first) && NAME.exec(first)?.index === 0;
    if (startsWithName && line === first && this.#hasTrailer) this.#isVerbose = true;
    const measurements = startsWithName ? parseResult(fields) : undefined;
    if (measurements !== undefined) {
      this.#finishPending();
      this.#addRun(first, fields[0], measurements);
      return;
    }
    // `go test` prints the name and a tab, runs the benchmark, and then prints the numbers. What
    // the benchmark prints can therefore precede the name or follow it, even on the same line.
    const beforeTab = line.slice(0, Math.max(0, line.indexOf("\t")));
    const name = NAME.exec(splitFields(beforeTab).at(-1) ?? "")?.[0];
    if (name !== undefined) {
      this.#finishPending();
      this.#pending = { name, index: this.#index };
    }
    const timingStart = line.search(TIMING);
    if (timingStart >= 0) {
      if (this.#pending === undefined) this.#refuse("the result has no name");
      const numbers = splitFields(line.slice(timingStart));
      const found = parseResult(numbers) ?? this.#refuse("the result is damaged");
      this.#addRun(this.#pending.name, numbers[0], found);
      this.#pending = undefined;
    } else if (name === undefined && startsWithName && resemblesResult(fields)) {
      this.#refuse("the result is damaged");
    } else if (this.#pending !== undefined && NUMBERS.test(line)) {
      const numbers = splitFields(line.slice(line.search(NUMBERS)));
      if (parseResult(numbers) !== undefined) this.#pending.untimed = numbers;
    } else if (SPEED.test(line)) {
      this.#refuse("the result has no name");
    }
  }

  #addRun(printed: string, iterations: string | undefined, found: readonly Measurement[]): void {
    // A benchmark that calls b.Skip after its first iteration prints `0 NaN ns/op`.
    if (iterations === "0") return;
    const values = this.#convert(found);
    const pkg = this.#configuration.get("pkg");
    const name = pkg ? `${pkg} ${printed}` : printed;
    const isBare = !this.#hasTrailer && this.#headers === 0;
    const hasReturned = isBare && this.#trailersBefore.has(name) && name !== this.#previousName;
    const hasEnded = (this.#trailersBefore.get(name) ?? this.#trailers) < this.#trailers;
    if (hasReturned || hasEnded) this.#startProcess();
    this.#previousName = name;
    this.#trailersBefore.set(name, this.#trailers);
    if (pkg) this.#packages.add(pkg);
    for (const [key, value] of this.#configuration) {
      if (key === "pkg" || value === "") continue;
      this.#machine[key] ??= value;
      if (this.#machine[key] !== value) this.#refuse(`earlier results have another ${key}`);
    }
    const labels = [...new Map([...this.#labels, ...this.#newLabels])];
    this.#labels = new Map(labels.filter(([, value]) => value !== ""));
    this.#firstLabels ??= this.#labels;
    this.#newLabels.clear();
    const run = { name, filterName: printed, process: this.#process, values };
    this.#runs.push({
      run: { ...run, ...(this.#labels.size > 0 && { labels: this.#labels }) },
      index: this.#index,
    });
  }

  #convert(measurements: readonly Measurement[]): Record<string, number> {
    const values: Record<string, number> = {};
    for (const [printed, unit] of measurements) {
      const [metric, factor] = UNITS.get(unit) ?? [
        nameCustomMetric(unit, this.#directions.get(unit) ?? inferDirection(unit)),
        1,
      ];
      const value = printed * factor;
      if (metric in values) this.#refuse(`the result has two values of ${metric}`);
      if (UNITS.has(unit) && !(Number.isFinite(value) && value >= 0)) {
        this.#refuse(`the value of ${unit} is negative or not finite`);
      }
      // A custom ratio such as 0/0 has no value, but the other measurements are valid.
      if (Number.isFinite(value)) values[metric] = value;
    }
    if (Object.keys(values).length === 0) this.#refuse("the result has no finite value");
    return values;
  }

  #startProcess(): void {
    this.#process++;
    this.#packages.clear();
    this.#trailersBefore.clear();
    this.#labels = new Map([...this.#labels].filter(([key]) => this.#firstLabels?.has(key)));
    this.#firstLabels = undefined;
  }

  #finishPending(): void {
    if (this.#pending === undefined) return;
    const { name, index, untimed } = this.#pending;
    if (untimed === undefined) this.#refuse("the benchmark has no complete result", index);
    this.#pending = undefined;
    this.#addRun(name, untimed[0], parseResult(untimed)!);
  }

  #refuse(problem: string, index = this.#index): never {
    throw createLineError(this.#source, index, this.#lines[index] ?? "", problem);
  }
}

function splitFields(text: string): string[] {
  return text.match(/\S+/g) ?? [];
}

/** Returns undefined unless the fields are an iteration count and pairs of a value and a unit. */
function parseResult([iterations = "", ...pairs]: readonly string[]): Measurement[] | undefined {
  if (!/^\d+$/.test(iterations) || pairs.length === 0) return undefined;
  const measurements: Measurement[] = [];
  for (let index = 0; index < pairs.length; index += 2) {
    const [value = "", unit] = pairs.slice(index, index + 2);
    if (!NUMBER.test(value) || unit === undefined || NUMBER.test(unit)) return undefined;
    // The start of a standard unit is the remainder of a line that was cut off.
    if (/^(?:ns|MB|B|allocs)\/o?$/.test(unit)) return undefined;
    measurements.push([Number(value), unit]);
  }
  return measurements;
}

/** Tells the fields of a damaged result from a log line such as `BenchmarkGet 100 keys loaded`. */
function resemblesResult(fields: readonly string[]): boolean {
  const [iterations = "", value = "0"] = fields;
  return /^\d/.test(iterations) && (NUMBER.test(value) || fields.some((unit) => UNITS.has(unit)));
}

/** These words name useful work. A rate of anything else, such as `errors/s`, may be bad. */
const WORK = /^(?:[kmg]i?b|(?:op|byte|key|row|record|item|msg|req|request|read|write|txn|hit)s?)$/i;

/** A rate of work is better if higher, and a time if lower. Other units have no direction. */
function inferDirection(unit: string): Direction | undefined {
  const [numerator = "", ...denominators] = unit.split(/\/|[-_]per[-_]/);
  const words = numerator.split(/[-_]/);
  // A unit such as `ops-sec` may be a rate, unlike `user-sec/op`.
  const mayBeRate = words.length > 1 && denominators.length === 0;
  const isTime = words.some(
    (word) => /^[nuµ\u03bcm]s$/.test(word) || (/^(?:s|sec|seconds)$/.test(word) && !mayBeRate),
  );
  const isPerSecond = /^(?:s|sec)$/.test(denominators.at(-1) ?? "");
  if (isTime === isPerSecond) return undefined;
  if (isTime) return "lower";
  return words.every((word) => WORK.test(word)) ? "higher" : undefined;
}
