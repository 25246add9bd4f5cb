// Reads the tables of Rust's divan (src/tree_painter.rs of the crate, version 0.1).
//
//  1. A header starts the table of a bench target, whose name is the root of a tree.
//  2. A leaf is a benchmark, and is named by its path: `store::get::1000`. Its time is the median.
//  3. The name is printed before the measurement, so logs can separate it from its numbers.
//  4. Counters and allocations follow in rows without a name.
//  5. A process ends where a name returns.

import {
  ALLOCATED_BYTES,
  ALLOCATIONS,
  BYTES_PER_SEC,
  TIME,
} from "../../analysis/metrics/external-metrics.ts";
import { addCargoLabels } from "./cargo.ts";
import {
  createLineRefuser,
  type ExternalResults,
  type ExternalRun,
  NS_PER_UNIT,
  type Reader,
  type RefuseLine,
  replaceNoBreakSpaces,
} from "./reader.ts";

const HEADER = /^(\S+) +fastest +│ slowest +│ median +│ mean\b/m;
/** Each level of the tree is three characters wide. */
const BRANCH = /^((?:│ {2}| {3})*)([├╰])─ (.*)$/;
const TIMES = /[\d.]+ \S+ +│ [\d.]+ \S+ +│ (\d+(?:\.\d+)?) (\S+) +│ [\d.]+ \S+ +│ \d+ +│ \d+/;
const DETAIL = /^[│ ]+(\S[^│]*?) *│[^│]*│ *([^│]*?) *│/;
const FAILURE = /^thread '.*' (?:\(\d+\) )?panicked at |^error: bench failed/;
/** The units are those of src/time/fine_duration.rs and src/util/fmt.rs. */
const TIME_UNITS = new Map([...NS_PER_UNIT, ["m", 60e9], ["h", 3600e9], ["d", 86_400e9]]);
const BYTES = /^(\d+(?:\.\d+)?) (?:([KMGTP])(i?))?B(\/s)?$/;

export const DIVAN: Reader = {
  title: "divan",
  recognizes: (text) => HEADER.test(replaceNoBreakSpaces(text)),
  ownLines: /^(?:[├╰│ ]|[\d.]+ \S+ +│)[^│]*│/,
  read: (text, source) => new DivanOutput(replaceNoBreakSpaces(text), source).read(),
};

class DivanOutput {
  readonly #lines: readonly string[];
  readonly #refuse: RefuseLine;
  readonly #runs: ExternalRun[] = [];
  readonly #namesOfProcess = new Set<string>();
  #process = 0;
  #labels: ReadonlyMap<string, string> = new Map();
  /** The root and the latest node of each level. It is empty before the first table. */
  #path: { readonly name: string; readonly isLast: boolean }[] = [];
  /** The index of the line of the latest node. */
  #nodeAt = 0;
  /** Whether the latest node still needs its numbers or its children. */
  #isPending = false;
  /** The values of the latest benchmark, while rows of details may follow. */
  #values: Record<string, number> | undefined;
  /** The heading of the current details, such as `alloc:`. */
  #heading = "";

  constructor(text: string, source: string) {
    this.#lines = text.split("\n");
    this.#refuse = createLineRefuser(source, this.#lines);
  }

  read(): ExternalResults {
    for (const [index, line] of this.#lines.entries()) {
      if (FAILURE.test(line)) this.#refuse(index, "the benchmark failed");
      this.#labels = addCargoLabels(this.#labels, line);
      const root = HEADER.exec(line)?.[1];
      if (root !== undefined) {
        this.#requireCompleteTable();
        this.#path = [{ name: root, isLast: true }];
        this.#nodeAt = index;
        this.#isPending = true;
      } else if (this.#path.length > 0) {
        this.#readRow(line, index);
      }
    }
    this.#requireCompleteTable();
    // With its allocation profiler, divan omits the rows of a benchmark that allocates nothing.
    const isProfiled = this.#runs.some(({ values }) => ALLOCATIONS.name in values);
    const none = isProfiled && { [ALLOCATIONS.name]: 0, [ALLOCATED_BYTES.name]: 0 };
    return { runs: this.#runs.map((run) => ({ ...run, values: { ...none, ...run.values } })) };
  }

  #readRow(line: string, index: number): void {
    const times = TIMES.exec(line);
    const [, indent, corner, rest] = BRANCH.exec(line) ?? [];
    // Other programs draw trees too, such as `cargo tree`.
    if (rest !== undefined && (line.includes(" │") || !this.#isTableComplete())) {
      const depth = indent!.length / 3 + 1;
      if (depth > this.#path.length) this.#refuse(index, "the row has no parent");
      if (depth < this.#path.length) this.#requireNoPending();
      // At least two spaces follow a name, which may contain spaces itself.
      const cell = times ? line.slice(line.length - rest.length, times.index) : undefined;
      const isParent = / {2}│/.test(rest) && !rest.includes("(ignored)");
      const name = cell ?? (isParent ? rest.split("│")[0]! : rest.split("  ")[0]!);
      this.#path = [...this.#path.slice(0, depth), { name: name.trim(), isLast: corner === "╰" }];
      this.#nodeAt = index;
      this.#isPending = !/ \(ignored\) /.test(rest);
      this.#values = undefined;
    }
    if (times !== null) this.#addRun(Number(times[1]), times[2]!, index);
    else if (rest === undefined) this.#readDetail(line);
  }

  #addRun(median: number, unit: string, index: number): void {
    if (!this.#isPending) this.#refuse(index, "the result has no name");
    const ns = median * (TIME_UNITS.get(unit) ?? Number.NaN);
    if (!Number.isFinite(ns)) this.#refuse(index, "the result is damaged");
    const name = this.#path.map((node) => node.name).join("::");
    if (this.#namesOfProcess.has(name)) {
      this.#namesOfProcess.clear();
      this.#process++;
    }
    this.#namesOfProcess.add(name);
    this.#values = { [TIME.name]: ns };
    this.#heading = "";
    this.#isPending = false;
    // The filter does not see the number of threads.
    const filterName = name.replace(/::t=\d+$/, "");
    const run = { name, process: this.#process, values: this.#values, labels: this.#labels };
    this.#runs.push({ ...run, ...(filterName !== name && { filterName }) });
  }

  /** Items and characters per second are left out, since they only restate the time. */
  #readDetail(line: string): void {
    const [, first, median = ""] = DETAIL.exec(line) ?? [];
    if (first === undefined || this.#values === undefined) return;
    if (first.endsWith(":")) this.#heading = first;
    const [, number, prefix, binary, perSecond] = BYTES.exec(median) ?? [];
    const power = prefix === undefined ? 0 : "KMGTP".indexOf(prefix) + 1;
    const value = Number(number ?? (median || Number.NaN)) * (binary ? 1024 : 1000) ** power;
    if (!Number.isFinite(value)) return;
    if (perSecond) this.#values[BYTES_PER_SEC.name] = value;
    else if (this.#heading === "alloc:" || this.#heading === "grow:") {
      const { name } = number === undefined ? ALLOCATIONS : ALLOCATED_BYTES;
      this.#values[name] = (this.#values[name] ?? 0) + value;
    }
  }

  #isTableComplete(): boolean {
    return !this.#isPending && this.#path.every(({ isLast }) => isLast);
  }

  #requireCompleteTable(): void {
    this.#requireNoPending();
    if (!this.#isTableComplete()) this.#refuse(this.#nodeAt, "the table is cut off after this row");
  }

  #requireNoPending(): void {
    if (this.#isPending) this.#refuse(this.#nodeAt, "the benchmark has no complete result");
  }
}
