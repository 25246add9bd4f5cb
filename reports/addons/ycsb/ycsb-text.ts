// Formats a row like the output of YCSB's client: `[METRIC], measurement, value` per line as
// TextMeasurementsExporter writes it, or the array of JSONArrayMeasurementsExporter. Lines about
// the JVM's garbage collector are left out.
//
//  1. Each row starts with run time and throughput, then has one block per operation.
//  2. A block lists operations, average, minimum, maximum, percentiles, then the return codes.
//  3. Latencies are integer microseconds, truncated as in YCSB; only the average is a double.

import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import {
  countMeasuredOperations,
  decodeHistogram,
  type LatencyClock,
} from "../../analysis/metrics/latencies.ts";
import { OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { Histogram } from "../../hdr/histogram.ts";
import { formatJavaDouble } from "../../hdr/java-numbers.ts";
import type { OperationResult, Row } from "../../model/result.ts";

export interface YcsbOptions {
  /** YCSB's `hdrhistogram.percentiles`, 0 to 100 inclusive; the default is 50, 95, 99. */
  readonly percentiles?: readonly number[];
  /**
   * YCSB's `measurement.interval`: `op` (the default) is service time, `intended` response time
   * under the plain names, `both` adds response time as `[Intended-READ]`.
   */
  readonly interval?: "op" | "intended" | "both";
}

/** One measurement. `java` is the Java type that YCSB prints the value as. */
export interface YcsbMeasurement {
  readonly metric: string;
  readonly measurement: string;
  readonly value: number;
  readonly java: "long" | "double";
}

const DEFAULT_PERCENTILES: readonly number[] = [50, 95, 99];
const NANOSECONDS_PER_MICROSECOND = 1000;

/** Formats one row like YCSB's default exporter, with a trailing newline. */
export function formatYcsbText(row: Row, options: YcsbOptions = {}): string {
  return listYcsbMeasurements(row, options)
    .map((line) => `[${line.metric}], ${line.measurement}, ${formatValue(line)}\n`)
    .join("");
}

/** Formats one row like YCSB's JSON array exporter, with the same whitespace as Jackson. */
export function formatYcsbJsonArray(row: Row, options: YcsbOptions = {}): string {
  const objects = listYcsbMeasurements(row, options).map((line) => {
    const fields = [
      `"metric" : ${JSON.stringify(line.metric)}`,
      `"measurement" : ${JSON.stringify(line.measurement)}`,
      `"value" : ${formatJsonValue(line)}`,
    ];
    return `{\n  ${fields.join(",\n  ")}\n}`;
  });
  return `[ ${objects.join(", ")} ]`;
}

/** All measurements of a row in YCSB's order. */
export function listYcsbMeasurements(row: Row, options: YcsbOptions = {}): YcsbMeasurement[] {
  const interval = options.interval ?? "op";
  const percentiles = options.percentiles ?? DEFAULT_PERCENTILES;
  const lines = listOverallMeasurements(row);
  for (const operation of row.perOperation) {
    const name = operation.operation;
    if (interval !== "intended") {
      lines.push(...listOperationMeasurements(row, operation, name, "service", percentiles));
    }
    if (interval === "intended") {
      lines.push(...listOperationMeasurements(row, operation, name, "response", percentiles));
    }
    if (interval === "both") {
      lines.push(
        ...listOperationMeasurements(row, operation, `Intended-${name}`, "response", percentiles),
      );
    }
  }
  return lines;
}

/** Scripts parse the throughput as a number, so the share has a line of its own. */
function listDriverShare(row: Row): YcsbMeasurement[] {
  const share = findDriverShare([row], OPS_PER_SEC);
  if (share === undefined) return [];
  const value = Math.round(100 * share);
  return [{ metric: "OVERALL", measurement: "DriverOverhead(%)", value, java: "long" }];
}

function listOverallMeasurements(row: Row): YcsbMeasurement[] {
  // Omit the throughput of an invalid run: scripts that parse it would ignore a separate flag.
  if (row.invalid) return [{ metric: "OVERALL", measurement: "Invalid", value: 1, java: "long" }];
  const runtimeMs = Math.trunc(row.elapsedNs / 1e6);
  // Like YCSB's ClientThread, count operations whether or not they succeeded, and divide by the run
  // time in integer milliseconds. A run shorter than 1 ms uses its exact duration instead.
  const elapsedMs = runtimeMs > 0 ? runtimeMs : row.elapsedNs / 1e6;
  const opsPerSec = elapsedMs > 0 ? (1000 * countMeasuredOperations(row)) / elapsedMs : 0;
  return [
    { metric: "OVERALL", measurement: "RunTime(ms)", value: runtimeMs, java: "long" },
    { metric: "OVERALL", measurement: "Throughput(ops/sec)", value: opsPerSec, java: "double" },
    ...listDriverShare(row),
    // YCSB has no such line. It keeps an interrupted run recognisable when the output is copied.
    ...(row.partial
      ? [{ metric: "OVERALL", measurement: "Partial", value: 1, java: "long" } as const]
      : []),
  ];
}

function listOperationMeasurements(
  row: Row,
  operation: OperationResult,
  metric: string,
  clock: LatencyClock,
  percentiles: readonly number[],
): YcsbMeasurement[] {
  const lines: YcsbMeasurement[] = [];
  const add = (measurement: string, value: number, java: YcsbMeasurement["java"] = "long") => {
    lines.push({ metric, measurement, value, java });
  };
  const histogram = getOperationHistogram(row, operation, clock);
  add("Operations", histogram?.totalCount ?? operation.count);
  if (histogram !== undefined) {
    add("AverageLatency(us)", histogram.mean / NANOSECONDS_PER_MICROSECOND, "double");
    add("MinLatency(us)", toMicroseconds(histogram.min));
    add("MaxLatency(us)", toMicroseconds(histogram.max));
    for (const percentile of percentiles) {
      const value = toMicroseconds(histogram.valueAtPercentile(percentile));
      add(`${formatOrdinal(percentile)}PercentileLatency(us)`, value);
    }
  }
  for (const [name, count] of Object.entries(operation.returns)) add(`Return=${name}`, count);
  return lines;
}

/**
 * Returns the histogram of service or response times. In closed loop, operations have no intended
 * start, so the intended latencies equal the service times, as in YCSB. The histogram is empty when
 * all operations failed (failures have their own block), and absent when latencies were not
 * recorded.
 */
function getOperationHistogram(
  row: Row,
  operation: OperationResult,
  clock: LatencyClock,
): Histogram | undefined {
  const response = clock === "response" ? operation.responseHistogram : undefined;
  const base64 = response ?? operation.serviceHistogram;
  if (base64 === undefined) {
    const isTimed = row.perOperation.some((other) => other.serviceHistogram !== undefined);
    return isTimed || row.latencyNs !== undefined ? new Histogram() : undefined;
  }
  return decodeHistogram(
    base64,
    `${row.engine}, ${row.benchmark}, run ${row.run}, ${operation.operation}`,
  );
}

function toMicroseconds(ns: number): number {
  return Math.trunc(ns / NANOSECONDS_PER_MICROSECOND);
}

/** 50 -> `50th`, 1 -> `1st`, 11 -> `11th`. A non-integer has no suffix: 99.9 -> `99.9`. */
function formatOrdinal(percentile: number): string {
  if (!Number.isInteger(percentile)) return formatJavaDouble(percentile);
  const teens = percentile % 100;
  if (teens >= 11 && teens <= 13) return `${percentile}th`;
  const suffix = ["th", "st", "nd", "rd"][percentile % 10] ?? "th";
  return `${percentile}${suffix}`;
}

function formatValue(line: YcsbMeasurement): string {
  return line.java === "double" ? formatJavaDouble(line.value) : String(line.value);
}

/** Jackson quotes NaN and the infinities, which JSON numbers cannot express. */
function formatJsonValue(line: YcsbMeasurement): string {
  return Number.isFinite(line.value) ? formatValue(line) : JSON.stringify(formatValue(line));
}
