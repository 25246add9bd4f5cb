// Latencies of rows by clock, computed from their histograms.
//
// `service` runs from send to completion; `response` from the intended start to completion, so it
// includes the wait that a user of the offered load saw. Open loop reports the response time.
// Closed loop has no intended start and reports the service time.

import { addBase64, decodeBase64 } from "../hdr/codec.ts";
import { Histogram } from "../hdr/histogram.ts";
import { ReportError } from "../model/document.ts";
import type { Latency, OperationResult, Row } from "../model/result.ts";

export type LatencyClock = "service" | "response";

export interface Latencies {
  readonly service?: Latency;
  readonly response?: Latency;
}

/** Operations that contain others, or are not requests to the store. */
const READ_MODIFY_WRITE = "READ-MODIFY-WRITE";
const NOT_REQUESTS: ReadonlySet<string> = new Set([
  ...["VERIFY", "CLEANUP", "SCAN-LATENCY-PER-RECORD"],
]);
/** How the names of YCSB's sections of failed operations end. */
const FAILED = "-FAILED";

export const NOT_FOUND = "NOT_FOUND";
/** Outcomes that count as answers, not as errors. */
export const ANSWERS: ReadonlySet<string> = new Set(["OK", NOT_FOUND]);

/** The clock that a row's latencies are reported by. */
export function rowClock(row: Row): LatencyClock {
  return row.loop.kind === "open" ? "response" : "service";
}

/**
 * Operations of a row or an interval that succeeded. All rates are of these: a store that refuses
 * at once is not a fast one.
 */
export function succeededOf({ operations, errors }: Pick<Row, "operations" | "errors">): number {
  return Math.max(0, operations - errors);
}

/** Whether every operation of the row failed: its speed then says nothing about the store. */
export function isAllFailed(row: Row): boolean {
  return row.operations > 0 && row.errors >= row.operations;
}

/**
 * Why a row cannot be used although it has no `failure`: releases without the check of the clock
 * have written rows with operations and no time.
 */
export function findMissingTime({ operations, elapsedNs, target }: Row): string | undefined {
  const isMissing = operations > 0 && elapsedNs <= 0 && target !== "sim";
  return isMissing ? "invalid: no time was counted for its operations" : undefined;
}

const SHORT_NS = 250e6;

/** Whether a pause of the machine, or the JIT compiler, can dominate the figures of the row. */
export function isShort({ elapsedNs }: Row): boolean {
  return elapsedNs < SHORT_NS;
}

/** Operations per second; undefined when all failed. */
export function rateOf(row: Row): number | undefined {
  return isAllFailed(row) ? undefined : row.opsPerSec;
}

/** The same of one kind of operation; undefined also for YCSB's sections of failed ones. */
export function rateOfOperation(
  { elapsedNs }: Row,
  { operation, count, returns }: OperationResult,
): number | undefined {
  const failed = Object.entries(returns).filter(([outcome]) => !ANSWERS.has(outcome));
  const answered = count - failed.reduce((sum, [, each]) => sum + each, 0);
  if (elapsedNs <= 0 || answered <= 0 || isOfFailed(operation)) return undefined;
  return (answered * 1e9) / elapsedNs;
}

/** The same with the syncs and compactions that writes left for later, if they were waited for. */
export function settledRateOf(row: Row): number | undefined {
  return isAllFailed(row) ? undefined : row.settled?.opsPerSec;
}

/** The recorded latencies over all operations of a row; empty when all operations failed. */
export function totalLatency(row: Row): Latencies {
  if (row.latencyNs === undefined || isAllFailed(row)) return {};
  if (row.loop.kind === "closed") return { service: row.latencyNs };
  // The row stores figures by its own clock; those of the other one come from the histograms.
  if (!serviceLatencies.has(row)) rowHistogram(row, "service");
  const service = serviceLatencies.get(row);
  return { response: row.latencyNs, ...(service && { service }) };
}

/** A report asks for each figure of a row by itself, and decoding takes most of its time. */
const serviceLatencies = new WeakMap<Row, Latency | undefined>();

/** The latencies over all requests of a row. Absent and @throws as `operationsHistogram`. */
export function rowHistogram(row: Row, clock: LatencyClock): Histogram | undefined {
  const histogram = operationsHistogram([row], clock, undefined);
  if (clock !== rowClock(row)) serviceLatencies.set(row, histogram?.summary());
  return histogram;
}

/** Names of operations with a histogram in any of the rows, in the order of the rows. */
export function operationNames(rows: readonly Row[]): string[] {
  const names = new Set<string>();
  for (const row of rows) {
    for (const each of row.perOperation) {
      if (each.serviceHistogram !== undefined || each.responseHistogram !== undefined) {
        names.add(each.operation);
      }
    }
  }
  return [...names];
}

/**
 * Merges the histograms of one operation, or of all requests when `operation` is undefined, over
 * rows. Absent when that clock recorded nothing.
 *
 * @throws ReportError REPORT_HISTOGRAM when a payload cannot be decoded.
 */
export function operationsHistogram(
  rows: readonly Row[],
  clock: LatencyClock,
  operation: string | undefined,
): Histogram | undefined {
  const encoded: [string, string][] = [];
  for (const row of rows) {
    if (operation === undefined && clock === rowClock(row) && row.latencyHistogram !== undefined) {
      encoded.push([`${rowName(row)}, ${clock} time`, row.latencyHistogram]);
      continue;
    }
    const requests = requestNames(row);
    for (const each of row.perOperation) {
      const wanted =
        operation === undefined ? requests.has(each.operation) : each.operation === operation;
      const base64 = clock === "service" ? each.serviceHistogram : each.responseHistogram;
      if (!wanted || base64 === undefined) continue;
      encoded.push([`${rowName(row)}, ${each.operation}, ${clock} time`, base64]);
    }
  }
  return mergeEncoded(encoded);
}

/**
 * Decodes a histogram of a result.
 *
 * @throws ReportError REPORT_HISTOGRAM with `what` as the histogram's name.
 */
export function decodeHistogram(base64: string, what: string): Histogram {
  return readHistogram(what, () => decodeBase64(base64));
}

/** Calls `read`, which decodes a histogram. @throws ReportError as `decodeHistogram`. */
export function readHistogram<T>(what: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const message = `the histogram of ${what} cannot be decoded: ${reason}`;
    throw new ReportError("REPORT_HISTOGRAM", message, what, error);
  }
}

/**
 * Number of measured operations of a row, without warm-up, whatever became of them. It follows from
 * the throughput where that is of all operations.
 */
export function measuredOperations({ operations, succeeded, opsPerSec, elapsedNs }: Row): number {
  return succeeded === undefined ? Math.round((opsPerSec * elapsedNs) / 1e9) : operations;
}

/** Whether this is one of YCSB's sections of failed operations. */
export function isOfFailed(operation: string): boolean {
  return operation.endsWith(FAILED);
}

/**
 * Names of the operations that make up a row, each counted once. YCSB counts a read-modify-write as
 * a whole and also its read and update. Where the counts exceed what was measured, the whole is
 * left out and its parts stay. Failed operations are in it only where the row counts them.
 */
function requestNames(row: Row): Set<string> {
  const requests = row.perOperation.filter((each) => !NOT_REQUESTS.has(each.operation));
  const names = new Set(requests.map((each) => each.operation));
  const sum = requests.reduce((total: number, each: OperationResult) => total + each.count, 0);
  if (names.size > 1 && sum > measuredOperations(row) * 1.001 + 1) names.delete(READ_MODIFY_WRITE);
  if (row.succeeded === undefined) return names;
  for (const { operation, returns } of requests) {
    // A section with errors may also have records that were not found, which nobody can tell apart.
    const isFailing = Object.keys(returns).some((outcome) => !ANSWERS.has(outcome));
    if (isFailing) names.delete(`${operation}${FAILED}`);
  }
  return names;
}

/**
 * @param encoded names for errors, and histograms in base64.
 * @throws ReportError as `decodeHistogram`.
 */
export function mergeEncoded(
  encoded: readonly (readonly [name: string, base64: string])[],
): Histogram | undefined {
  if (encoded.length === 0) return undefined;
  const merged = new Histogram();
  for (const [what, base64] of encoded) readHistogram(what, () => addBase64(merged, base64));
  return merged;
}

/** Names a histogram of an interval, for errors. */
export function intervalName(row: Row, operation: string): string {
  return `${rowName(row)}, an interval of ${operation}`;
}

function rowName(row: Row): string {
  return `${row.engine}, ${row.benchmark}, run ${row.run}`;
}
