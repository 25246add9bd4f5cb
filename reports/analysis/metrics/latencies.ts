// Computes the latencies of rows from their histograms, by either of two clocks.
//
// `service` time runs from sending to completion. `response` time runs from the intended start to
// completion, so it includes the queueing delay that a user would see at the offered load. An open
// loop reports the response time. A closed loop has no intended start, and reports the service
// time.

import { addBase64, decodeBase64 } from "../../hdr/codec.ts";
import { Histogram } from "../../hdr/histogram.ts";
import { ReportError } from "../../model/document.ts";
import type { Latency, OperationResult, Row } from "../../model/result.ts";

export type LatencyClock = "service" | "response";

export interface Latencies {
  readonly service?: Latency;
  readonly response?: Latency;
}

/** YCSB's name for an operation that consists of a read and an update. */
export const READ_MODIFY_WRITE = "READ-MODIFY-WRITE";
/** The write of an update that has first read its record, on a cluster or a database. */
export const UPDATE_WRITE = "UPDATE-WRITE";
/** Entries that are not requests of the workload: those of YCSB, and the expiries of a trace. */
const NOT_REQUESTS: ReadonlySet<string> = new Set([
  ...["VERIFY", "CLEANUP", "SCAN-LATENCY-PER-RECORD"],
  ...["EXPIRE", "EXPIRE-FAILED", UPDATE_WRITE],
]);
/** The suffix of the names under which YCSB reports failed operations. */
const FAILED_SUFFIX = "-FAILED";

export const NOT_FOUND = "NOT_FOUND";
/** Return codes that count as successful responses, not as errors. */
export const SUCCESS_OUTCOMES: ReadonlySet<string> = new Set(["OK", NOT_FOUND]);

/** The clock that a row's latencies are reported by. */
export function getRowClock(row: Row): LatencyClock {
  return row.loop.kind === "open" ? "response" : "service";
}

/**
 * Returns the number of successful operations of a row or interval. All rates count only these, so
 * that a store that rejects requests immediately does not look fast.
 */
export function countSucceeded({ operations, errors }: Pick<Row, "operations" | "errors">): number {
  return Math.max(0, operations - errors);
}

/** Whether every operation of the row failed: its speed then says nothing about the store. */
export function isAllFailed(row: Row): boolean {
  return row.operations > 0 && row.errors >= row.operations;
}

/**
 * Returns an error text for a row that has operations but no elapsed time. It has no rate,
 * whether or not it has a `failure`.
 */
export function findMissingTime({ operations, elapsedNs, target }: Row): string | undefined {
  const isMissing = operations > 0 && elapsedNs <= 0 && target !== "sim";
  return isMissing ? "invalid: no elapsed time was recorded for the operations" : undefined;
}

const SHORT_NS = 250e6;

/**
 * Whether the run is so short that a machine pause or the JIT compiler can dominate its results.
 */
export function isShort({ elapsedNs }: Row): boolean {
  return elapsedNs < SHORT_NS;
}

/** Operations per second; undefined when all failed. */
export function getRowRate(row: Row): number | undefined {
  return isAllFailed(row) ? undefined : row.opsPerSec;
}

/**
 * Returns the successful operations per second for one kind of operation. Undefined if none
 * succeeded, and for YCSB's `-FAILED` entries.
 */
export function computeOperationRate(
  { elapsedNs, rateNs = elapsedNs }: Row,
  { operation, count, returns }: OperationResult,
): number | undefined {
  const failed = Object.entries(returns).filter(([outcome]) => !SUCCESS_OUTCOMES.has(outcome));
  const successful = count - failed.reduce((sum, [, failures]) => sum + failures, 0);
  if (elapsedNs <= 0 || successful <= 0 || isFailedOperationName(operation)) return undefined;
  return (successful * 1e9) / rateNs;
}

/**
 * Returns the operations per second including the time for deferred syncs and compactions.
 * Undefined if the run did not wait for them.
 */
export function getSettledRate(row: Row): number | undefined {
  return isAllFailed(row) ? undefined : row.settled?.opsPerSec;
}

/** The recorded latencies over all operations of a row; empty when all operations failed. */
export function getTotalLatencies(row: Row): Latencies {
  if (row.latencyNs === undefined || isAllFailed(row)) return {};
  if (row.loop.kind === "closed") return { service: row.latencyNs };
  // The row stores only the latencies of its own clock; those of the other clock come from the
  // histograms.
  if (!serviceLatencies.has(row)) decodeRowHistogram(row, "service");
  const service = serviceLatencies.get(row);
  return { response: row.latencyNs, ...(service && { service }) };
}

/**
 * Caches service latencies, because a report reads each metric of a row separately and decoding
 * histograms dominates its time.
 */
const serviceLatencies = new WeakMap<Row, Latency | undefined>();

/**
 * Returns the histogram of all requests of a row. See `mergeOperationHistograms` for undefined
 * results and errors.
 */
export function decodeRowHistogram(row: Row, clock: LatencyClock): Histogram | undefined {
  const histogram = mergeOperationHistograms([row], clock, undefined);
  if (clock !== getRowClock(row)) serviceLatencies.set(row, histogram?.summary());
  return histogram;
}

/** Names of operations with a histogram in any of the rows, in the order of the rows. */
export function listHistogramOperations(rows: readonly Row[]): string[] {
  const names = new Set<string>();
  for (const row of rows) {
    for (const entry of row.perOperation) {
      if (entry.serviceHistogram !== undefined || entry.responseHistogram !== undefined) {
        names.add(entry.operation);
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
export function mergeOperationHistograms(
  rows: readonly Row[],
  clock: LatencyClock,
  operation: string | undefined,
): Histogram | undefined {
  const encoded: [string, string][] = [];
  for (const row of rows) {
    if (
      operation === undefined &&
      clock === getRowClock(row) &&
      row.latencyHistogram !== undefined
    ) {
      encoded.push([`${formatRowName(row)}, ${clock} time`, row.latencyHistogram]);
      continue;
    }
    const requests = listRequestNames(row);
    for (const entry of row.perOperation) {
      const isSelected =
        operation === undefined ? requests.has(entry.operation) : entry.operation === operation;
      const base64 = clock === "service" ? entry.serviceHistogram : entry.responseHistogram;
      if (!isSelected || base64 === undefined) continue;
      encoded.push([`${formatRowName(row)}, ${entry.operation}, ${clock} time`, base64]);
    }
  }
  return mergeEncoded(encoded);
}

/**
 * Decodes a histogram of a result.
 *
 * @throws ReportError REPORT_HISTOGRAM with `name` as the histogram's name.
 */
export function decodeHistogram(base64: string, name: string): Histogram {
  return readHistogram(name, () => decodeBase64(base64));
}

/** Calls `read`, which decodes a histogram. Throws the same ReportError as `decodeHistogram`. */
export function readHistogram<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const message = `the histogram of ${name} cannot be decoded: ${reason}`;
    throw new ReportError("REPORT_HISTOGRAM", message, name, error);
  }
}

/**
 * Returns the number of measured operations of a row, successful or not, excluding warm-up. For
 * older rows, whose throughput includes failed operations, it is derived from the throughput.
 */
export function countMeasuredOperations({
  operations,
  succeeded,
  opsPerSec,
  elapsedNs,
}: Row): number {
  return succeeded === undefined ? Math.round((opsPerSec * elapsedNs) / 1e9) : operations;
}

/** Whether this is one of YCSB's `-FAILED` entries. */
export function isFailedOperationName(operation: string): boolean {
  return operation.endsWith(FAILED_SUFFIX);
}

/** Whether this entry has successful requests of the workload. */
export function isRequestName(operation: string): boolean {
  return !NOT_REQUESTS.has(operation) && !isFailedOperationName(operation);
}

/**
 * Returns the names of the operations that make up a row, so that each request is counted once.
 * YCSB counts a read-modify-write both as one operation and as its read and its update. If the
 * counts exceed the measured operations, the combined operation is dropped and its parts are kept.
 * Failed operations are included only if the row's own totals include them.
 */
function listRequestNames(row: Row): Set<string> {
  const requests = row.perOperation.filter((entry) => !NOT_REQUESTS.has(entry.operation));
  const names = new Set(requests.map((entry) => entry.operation));
  const sum = requests.reduce((total: number, entry: OperationResult) => total + entry.count, 0);
  if (names.size > 1 && sum > countMeasuredOperations(row) * 1.001 + 1)
    names.delete(READ_MODIFY_WRITE);
  if (row.succeeded === undefined) return names;
  for (const { operation, returns } of requests) {
    // A `-FAILED` entry with errors may also include not-found reads, which cannot be separated
    // from the errors.
    const isFailing = Object.keys(returns).some((outcome) => !SUCCESS_OUTCOMES.has(outcome));
    if (isFailing) names.delete(`${operation}${FAILED_SUFFIX}`);
  }
  return names;
}

/**
 * @param encoded pairs of a name for error messages and a base64 histogram
 * @throws ReportError like `decodeHistogram`
 */
export function mergeEncoded(
  encoded: readonly (readonly [name: string, base64: string])[],
): Histogram | undefined {
  if (encoded.length === 0) return undefined;
  const merged = new Histogram();
  for (const [name, base64] of encoded) readHistogram(name, () => addBase64(merged, base64));
  return merged;
}

/** Names a histogram of an interval, for errors. */
export function formatIntervalName(row: Row, operation: string): string {
  return `${formatRowName(row)}, an interval of ${operation}`;
}

function formatRowName(row: Row): string {
  return `${row.engine}, ${row.benchmark}, run ${row.run}`;
}

/** The rate of a single operation, such as `compact`, is only the inverse of its duration. */
export function isSingleOperation({ operations, loop }: Row): boolean {
  return operations === 1 && loop.kind === "closed";
}
