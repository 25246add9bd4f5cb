// Reads the optional time and TTL columns of a CSV trace.
//
//   timestamp   also time, ts or op_time: when the operation was issued
//   ttl         how long a written record lives; empty, 0 and -1 mean forever
//
// Both are in seconds, unless the name ends in a unit, as in timestamp_ms. A trace can be replayed
// without them, so invalid cells make the column unusable, but never the file.

import { normaliseName } from "../csv.ts";
import type { CsvRow } from "../csv-row.ts";
import { quoteInput } from "../nearest.ts";
import type { OperationTrace } from "./operation-trace.ts";
import { SECOND_US, Timeline } from "./timeline.ts";

/** In order of preference. */
const TIME_NAMES = ["timestamp", "optime", "ts", "time"];
const UNITS: readonly (readonly [suffix: RegExp, us: number])[] = [
  [/^(s|secs?|seconds)?$/, SECOND_US],
  [/^(ms|msec|millis|milliseconds)$/, 1000],
  [/^([uµμ]s|usec|micros|microseconds)$/, 1],
  [/^(ns|nsec|nanos|nanoseconds)$/, 0.001],
];
/** Later Unix times (after the year 5138) are milliseconds that were read as seconds. */
const PLAUSIBLE_TIME_MAX_US = 1e11 * SECOND_US;
/** Python and R write small fractions like this. */
const SMALL_FRACTION = /^\d(\.\d+)?e-\d+$/i;

interface TimeColumn {
  readonly index: number;
  readonly name: string;
  readonly unitUs: number;
  readonly hasUnit: boolean;
  /** Why the column cannot be used. */
  problem: string | undefined;
}

export class CsvTimes {
  readonly #trace: OperationTrace;
  readonly #timeline: Timeline;
  readonly #time: TimeColumn | undefined;
  readonly #ttl: TimeColumn | undefined;
  readonly #areUnitsKnown: boolean;
  #hasWholeSeconds: boolean;

  /** @param areUnitsKnown whether the format defines the units, so that they need no note */
  constructor(trace: OperationTrace, header: readonly string[], areUnitsKnown: boolean) {
    this.#trace = trace;
    this.#timeline = new Timeline(trace);
    this.#time = findTimeColumn(header, TIME_NAMES);
    this.#ttl = findTimeColumn(header, ["ttl"]);
    this.#areUnitsKnown = areUnitsKnown;
    this.#hasWholeSeconds = this.#time?.unitUs === SECOND_US;
  }

  /** Call it after the row's `count` operations were added to the trace. */
  addRow(row: CsvRow, count: number, isWrite: boolean): void {
    const time = this.#time;
    if (time === undefined || time.problem !== undefined) return;
    const timeline = this.#timeline;
    const value = readNumber(row, time.index);
    const timeUs = Math.round(value * time.unitUs);
    if (this.#isCutOff(row, time, timeUs)) {
      const problem = `the time on line ${row.line} seems to be cut off`;
      this.#trace.readerNotes.push(`${problem}, so the time before is used`);
    } else if (timeUs < PLAUSIBLE_TIME_MAX_US) {
      this.#hasWholeSeconds &&= Number.isInteger(value);
      timeline.advance(timeUs, row.line);
    } else {
      time.problem = Number.isNaN(timeUs)
        ? describeInvalidCell(row, time)
        : `${describeCell(row, time)} is too large for its unit; ${UNIT_ADVICE}`;
      return;
    }
    timeline.stamp();
    const ttlUs = isWrite ? this.#readTtlUs(row) : 0;
    if (ttlUs === 0) return;
    const { length } = this.#trace;
    for (let i = length - count; i < length; i++) timeline.setExpiry(i, timeline.nowUs + ttlUs);
  }

  /** Stores the times in the trace, and returns the indexes of the columns that were used. */
  end(): number[] {
    const trace = this.#trace;
    const time = this.#time;
    if (time === undefined || trace.length === 0) return [];
    const ttlProblem = this.#ttl?.problem;
    if (ttlProblem !== undefined) this.#timeline.discardExpiries();
    if (time.problem === undefined) this.#timeline.end(this.#hasWholeSeconds);
    else trace.timeProblem = time.problem;
    if (trace.timesUs === undefined) return [];
    if (ttlProblem !== undefined) trace.readerNotes.push(`TTLs are ignored: ${ttlProblem}`);
    const used = this.#ttl === undefined || ttlProblem !== undefined ? [time] : [time, this.#ttl];
    const assumed = used.filter(({ hasUnit }) => !hasUnit).map(({ name }) => quoteInput(name));
    if (assumed.length > 0 && !this.#areUnitsKnown) {
      const subject = `${assumed.join(" and ")} ${assumed.length === 1 ? "is" : "are"}`;
      trace.readerNotes.push(`${subject} read as seconds; for another unit, ${UNIT_ADVICE}`);
    }
    return used.map(({ index }) => index);
  }

  /** Returns whether the file ends before or within the time of this row. */
  #isCutOff(row: CsvRow, { index }: TimeColumn, timeUs: number): boolean {
    if (!row.isUnterminated || index < row.count - 1 || this.#trace.recordedCount === 1)
      return false;
    const timeline = this.#timeline;
    return row.isEmpty(index) || timeline.toRelativeUs(timeUs) < timeline.nowUs;
  }

  /** Returns 0 if the record does not expire. */
  #readTtlUs(row: CsvRow): number {
    const ttl = this.#ttl;
    if (ttl === undefined || ttl.problem !== undefined || row.isEmpty(ttl.index)) return 0;
    const value = readNumber(row, ttl.index);
    if (value === 0) return 0;
    if (Number.isFinite(value)) return Math.max(1, Math.round(value * ttl.unitUs));
    if (Number(row.getText(ttl.index)) !== -1) ttl.problem = describeInvalidCell(row, ttl);
    return 0;
  }
}

const UNIT_ADVICE = "end the name of the column in _ms, _us or _ns";

function findTimeColumn(header: readonly string[], stems: string[]): TimeColumn | undefined {
  const names = header.map(normaliseName);
  for (const stem of stems) {
    const columns = names.flatMap((normalised, index): TimeColumn[] => {
      const name = header[index]!;
      const suffix = normalised.slice(stem.length);
      const unit = UNITS.find(([pattern]) => pattern.test(suffix));
      // A column named "times" is a count.
      if (!normalised.startsWith(stem) || unit === undefined || /^times$/i.test(name)) return [];
      const hasUnit = suffix !== "" && name.toLowerCase() !== `${stem}s`;
      return [{ index, name, unitUs: unit[1], hasUnit, problem: undefined }];
    });
    const [first, second] = columns;
    if (first === undefined) continue;
    if (second !== undefined) {
      const both = `${quoteInput(first.name)} and ${quoteInput(second.name)}`;
      first.problem = `the columns ${both} have the same meaning; rename one of them`;
    }
    return first;
  }
  return undefined;
}

/** Returns NaN unless the cell is a non-negative number. */
function readNumber(row: CsvRow, cell: number): number {
  const value = row.getDecimal(cell);
  if (!Number.isNaN(value)) return value;
  const text = row.getText(cell);
  return SMALL_FRACTION.test(text) ? Number(text) : Number.NaN;
}

/** Reports repeat this text, so it omits the cell, which may hold a key if columns have shifted. */
function describeCell(row: CsvRow, { name }: TimeColumn): string {
  return `the cell of column ${quoteInput(name)} on line ${row.line}`;
}

function describeInvalidCell(row: CsvRow, column: TimeColumn): string {
  return `${describeCell(row, column)} is not a number; write one such as 12 or 12.5`;
}
