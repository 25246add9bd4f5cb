// Reads the output of Rust's Criterion, in three forms:
//
// 1. The text report, `sum  time:   [1.1 ns 1.2 ns 1.3 ns]`, whose middle value is the estimate
//    (CliReport in src/report.rs of the crate criterion, versions 0.3 to 0.8).
// 2. The lines of libtest and of `--output-format bencher`, such as
//    `test sum ... bench: 12 ns/iter (+/- 1)` (BencherReport in the same file).
// 3. The JSON messages of cargo-criterion (src/message_formats/json.rs of that crate).

import { BYTES_PER_SEC, nameCustomMetric, TIME } from "../../analysis/metrics/external-metrics.ts";
import { addCargoLabels } from "./cargo.ts";
import {
  createLineError,
  type ExternalResults,
  type ExternalRun,
  NS_PER_UNIT,
  type Reader,
  replaceNoBreakSpaces,
} from "./reader.ts";

/** The units of throughput are those of src/measurement.rs. */
const BYTES_PER_UNIT = new Map([
  ...Object.entries({ "B/s": 1, "KB/s": 1e3, "MB/s": 1e6, "GB/s": 1e9 }),
  ...Object.entries({ "KiB/s": 2 ** 10, "MiB/s": 2 ** 20, "GiB/s": 2 ** 30 }),
]);

/** A name is padded to this width. One that leaves no room for a space gets its own line. */
const NAME_COLUMN_BYTES = 24;
/** A longer name is cut at a character boundary, and gets three dots. */
const NAME_BYTES_MAX = 100;

const TIME_LABEL = "time:   [";
const THROUGHPUT_LABEL = "thrpt:  [";
const JSON_MESSAGE = '{"reason":"benchmark-complete"';
const INTERVAL = /^[\d.]+ +\S+ +(\d+(?:\.\d+)?) +(\S+) +[\d.]+ +[^\s\]]+\]/;
/** The comparison with Criterion's own baseline has the same labels as a measurement. */
const PERCENTAGE = /^[+−-]?(?:[\d.]+|inf|NaN)%/;
const BENCH = /bench: +(\d{1,3}(?:,?\d{3})*(?:\.\d+)?) (\S+)\/iter \(\+\/- [\d,.]+\)/;
const FAILURE = /^thread '.*' (?:\(\d+\) )?panicked at |^error: bench failed|^test result: FAILED/;

export const CRITERION: Reader = {
  title: "Criterion",
  recognizes: (given) => {
    const text = normalizeCharacters(given);
    const marks = [` ${TIME_LABEL}`, " ... bench: ", "/iter (+/- ", JSON_MESSAGE];
    return (
      marks.some((mark) => text.includes(mark)) || /^Benchmarking .*: Warming up for /m.test(text)
    );
  },
  ownLines: /time:\s+\[|bench:\s+[\d,.]+\s\S+\/iter \(\+\/- /,
  read: (text, source) => new CriterionOutput(normalizeCharacters(text), source).read(),
};

/** Text that was copied from a web page may have lost some of the spaces after a label. */
function normalizeCharacters(text: string): string {
  return replaceNoBreakSpaces(text)
    .replace(/\btime:[ \t]+\[(?=[\d.]+ +\S+ +[\d.]+ )/g, TIME_LABEL)
    .replace(/\bthrpt:[ \t]+\[/g, THROUGHPUT_LABEL);
}

interface Message {
  readonly id?: unknown;
  readonly typical?: { readonly estimate?: unknown; readonly unit?: unknown } | null;
  readonly throughput?: unknown;
}

interface Result {
  readonly name: string;
  readonly values: Record<string, number>;
  readonly index: number;
  /** The source file of the bench target, which cargo prints to standard error. */
  readonly target: string | undefined;
  readonly labels: Map<string, string>;
}

class CriterionOutput {
  readonly #lines: readonly string[];
  readonly #source: string;
  readonly #results: Result[] = [];
  #index = 0;
  #target: string | undefined;
  #labels: ReadonlyMap<string, string> = new Map();
  /** The benchmark that was announced and has no result yet. */
  #pending: { readonly name: string; readonly index: number; warmup?: string } | undefined;

  constructor(text: string, source: string) {
    this.#lines = text.split("\n");
    this.#source = source;
  }

  read(): ExternalResults {
    // cargo-criterion prints the text report too, which must not count a second time.
    const messages = this.#lines.filter((line) => line.startsWith(JSON_MESSAGE)).join("\n");
    for (const [index, line] of this.#lines.entries()) {
      this.#index = index;
      if (FAILURE.test(line)) this.#refuse("the benchmark failed");
      this.#labels = addCargoLabels(this.#labels, line);
      if (line.startsWith(JSON_MESSAGE)) this.#readMessage(line);
      else if (messages === "" || isOtherBenchmark(line, messages)) this.#readLine(line);
    }
    // The report has no trailer, so an unfinished line is the only sign of truncation.
    if (this.#lines.at(-1) !== "") this.#refuse("the line is cut off, or lacks its line feed");
    this.#requireNoPending();
    return { runs: this.#assignProcesses() };
  }

  #readMessage(line: string): void {
    let message: Message;
    try {
      message = JSON.parse(line);
    } catch {
      this.#refuse("the message is not valid JSON");
    }
    const { estimate, unit } = message.typical ?? {};
    if (
      typeof message.id !== "string" ||
      typeof estimate !== "number" ||
      typeof unit !== "string"
    ) {
      this.#refuse("the message has no id or no typical estimate");
    }
    this.#addResult(message.id, estimate, unit);
    for (const amount of Array.isArray(message.throughput) ? message.throughput : []) {
      this.#results.at(-1)!.labels.set(`${amount?.unit} per iteration`, `${amount?.per_iteration}`);
    }
  }

  #readLine(line: string): void {
    this.#target = /^ +Running (.+\.rs) \(/.exec(line)?.[1] ?? this.#target;
    const [, warmingUp, warmup = ""] = /^Benchmarking (.+): Warming up for (.*)/.exec(line) ?? [];
    if (warmingUp !== undefined) {
      this.#requireNoPending();
      this.#pending = { name: warmingUp, index: this.#index, warmup };
    } else if (line.includes(TIME_LABEL)) {
      this.#readTime(line);
    } else if (line.trimStart().startsWith(THROUGHPUT_LABEL)) {
      this.#readThroughput(line);
    } else {
      this.#readBencherLine(line);
    }
  }

  /** Returns the estimate and its unit, or undefined for a change in percent. */
  #parseInterval(line: string, label: string): [number, string] | undefined {
    const interval = line.slice(line.lastIndexOf(label) + label.length).trimStart();
    if (PERCENTAGE.test(interval)) return undefined;
    const [, estimate, unit = ""] =
      INTERVAL.exec(interval) ?? this.#refuse("the result is damaged");
    return [Number(estimate), unit];
  }

  #readTime(line: string): void {
    const estimate = this.#parseInterval(line, TIME_LABEL);
    if (estimate === undefined) return;
    const column = line.slice(0, line.lastIndexOf(TIME_LABEL));
    const isOnOwnLine = column.trim() === "";
    const printed = (isOnOwnLine ? (this.#lines[this.#index - 1] ?? "") : column).trimEnd();
    // The progress lines, if they were captured, tell the name apart from other output.
    if (this.#pending !== undefined && printed.endsWith(this.#pending.name)) {
      this.#addResult(this.#pending.name, ...estimate);
      return;
    }
    this.#requireNoPending();
    const hasValidLayout = isOnOwnLine
      ? Buffer.byteLength(printed) >= NAME_COLUMN_BYTES && !/^\s|^Found \d+ outl/.test(printed)
      : Buffer.byteLength(column) <= NAME_COLUMN_BYTES;
    if (!hasValidLayout || printed.includes(TIME_LABEL)) {
      this.#refuse("the name is missing or mixed with other output; log to standard error");
    }
    this.#addResult(printed, ...estimate);
  }

  #readThroughput(line: string): void {
    const [estimate = 0, unit = ""] = this.#parseInterval(line, THROUGHPUT_LABEL) ?? [];
    const factor = BYTES_PER_UNIT.get(unit);
    // Elements and bits per second are left out, since they only restate the time.
    if (factor === undefined) return;
    const values = this.#results.at(-1)?.values;
    if (values === undefined || BYTES_PER_SEC.name in values) {
      this.#refuse("the throughput has no time");
    }
    values[BYTES_PER_SEC.name] = this.#requireValid(estimate * factor);
  }

  /** The name is printed before the measurement, so logs can separate it from its result. */
  #readBencherLine(line: string): void {
    const result = BENCH.exec(line);
    const nameEnd = line.lastIndexOf(" ... ", result?.index);
    const nameStart = line.indexOf("test ");
    // A log line can resemble an announcement, so one within a line needs its result beside it.
    const hasName = nameEnd > nameStart && (nameStart === 0 || (nameStart > 0 && result !== null));
    if (hasName && !/^ \.\.\. (?:ok$|ignored)/.test(line.slice(nameEnd))) {
      this.#requireNoPending();
      const name = line.slice(nameStart + "test ".length, nameEnd).trimEnd();
      this.#pending = { name, index: this.#index };
    }
    if (result === null) return;
    if (this.#pending === undefined) this.#refuse("the result has no name");
    const [, estimate = "", unit = ""] = result;
    this.#addResult(this.#pending.name, Number(estimate.replaceAll(",", "")), unit);
  }

  #addResult(name: string, estimate: number, unit: string): void {
    if (name === "" || unit.trim() === "") this.#refuse("the result has no name or no unit");
    const factor = NS_PER_UNIT.get(unit);
    // Criterion calls a rise of any measurement a regression, so lower is better for cycles too.
    const metric = factor === undefined ? nameCustomMetric(unit, "lower") : TIME.name;
    const values = { [metric]: this.#requireValid(estimate * (factor ?? 1)) };
    const labels = new Map(this.#labels);
    // Another line may follow the time without a line feed, as on a terminal.
    const [warmup] = /^[\d.]+ [^\sA-Z]+/.exec(this.#pending?.warmup ?? "") ?? [];
    if (warmup !== undefined) labels.set("warm-up", warmup);
    this.#results.push({ name, values, index: this.#index, target: this.#target, labels });
    this.#pending = undefined;
  }

  /**
   * A name repeats where the output of another process was appended, but also if two bench targets
   * use it. Only in the first case do all parts have the same benchmarks from the same targets.
   */
  #assignProcesses(): ExternalRun[] {
    const first = new Map<string, Result>();
    let current = new Set<string>();
    let process = 0;
    let repeated: Result | undefined;
    const refuse = (): never =>
      this.#refuse(
        "the name repeats, but not as in appended runs of the same benchmarks; give each " +
          "benchmark its own name, or select one target with --bench",
        repeated?.index,
      );
    const runs = this.#results.map((result) => {
      const { name, values, target, labels } = result;
      if (current.has(name)) {
        if (current.size < first.size) refuse();
        current = new Set();
        process++;
        repeated = result;
      }
      current.add(name);
      if (process === 0) first.set(name, result);
      else if (!first.has(name) || first.get(name)?.target !== target) refuse();
      const filterName = findFilterName(name, current);
      const run = { name, ...(filterName !== name && { filterName }), process, values };
      return labels.size === 0 ? run : { ...run, labels, labelSource: "settings" as const };
    });
    if (current.size < first.size) refuse();
    return runs;
  }

  #requireValid(value: number): number {
    if (!Number.isFinite(value) || value < 0) this.#refuse("the value is negative or not finite");
    return value;
  }

  #requireNoPending(): void {
    if (this.#pending === undefined) return;
    this.#refuse("the benchmark has no complete result", this.#pending.index);
  }

  #refuse(problem: string, index = this.#index): never {
    throw createLineError(this.#source, index, this.#lines[index] ?? "", problem);
  }
}

/** Whether a line is a result of libtest, for which cargo-criterion has no message. */
function isOtherBenchmark(line: string, messages: string): boolean {
  const name = /^test (.+) \.\.\. bench: /.exec(line)?.[1]?.trimEnd();
  return name !== undefined && !messages.includes(JSON.stringify(name));
}

/**
 * The filter matches the full name, but the report shortens long names and numbers equal ones, as
 * in `name... #2` (BenchmarkId in src/report.rs). For a shortened name, this returns a prefix.
 */
function findFilterName(name: string, earlierNames: ReadonlySet<string>): string {
  const stem = name.replace(/ #\d+$/, "");
  if (stem.endsWith("...") && Buffer.byteLength(stem) >= NAME_BYTES_MAX) return stem.slice(0, -3);
  return earlierNames.has(stem) ? stem : name;
}
