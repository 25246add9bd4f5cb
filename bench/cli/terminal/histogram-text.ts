// `--histogram`: prints the latencies of each row like db_bench, in nanoseconds.

import { formatCount, formatDigits } from "../../../reports/format.ts";
import type { Latency, Result, Row } from "../../../reports/model/result.ts";
import { getLatencyBuckets, type LatencyBuckets } from "../../measure/record/latency-buckets.ts";

const SEPARATOR = "-".repeat(66);
/** One # per 5 %, as in db_bench. */
const BAR_LENGTH_MAX = 20;

/** Formats the histograms of all rows; returns "" if no latencies were recorded. */
export function formatRowHistograms(result: Result): string {
  return result.rows
    .flatMap((row) => getLatencyBuckets(row).map((histogram) => formatHistogram(row, histogram)))
    .join("");
}

function formatHistogram(row: Row, { operation, buckets }: LatencyBuckets[number]): string {
  const latency = row.perOperation.find((each) => each.operation === operation)?.service;
  const count = buckets.reduce((sum, each) => sum + each.count, 0);
  const limits = buckets.flatMap(({ fromNs, toNs }) => [`${fromNs}`, `${toNs}`]);
  const width = Math.max(7, ...limits.map((text) => text.length));
  let cumulative = 0;
  const lines = buckets.map((bucket) => {
    cumulative += bucket.count;
    const fraction = bucket.count / count;
    const range = [bucket.fromNs, bucket.toNs].map((ns) => String(ns).padStart(width));
    const percents = [fraction, cumulative / count].map((part) =>
      `${(100 * part).toFixed(3)}%`.padStart(8),
    );
    const marks = "#".repeat(Math.round(fraction * BAR_LENGTH_MAX));
    const bracket = bucket.fromNs === 0 ? "[" : "(";
    const counted = String(bucket.count).padStart(9);
    return `${bracket} ${range.join(", ")} ] ${counted} ${percents.join(" ")} ${marks}`.trimEnd();
  });
  return [
    `${row.engine} ${row.benchmark}, run ${row.run}: nanoseconds per ${operation}`,
    `Count: ${formatCount(count)}${latency === undefined ? "" : formatStatistics(latency)}`,
    SEPARATOR,
    ...lines,
    "\n",
  ].join("\n");
}

function formatStatistics({ mean, max, p50, p95, p99, p999 }: Latency): string {
  const digits = [mean, max, p50, p95, p99, p999].map(formatDigits);
  const [average, maximum, ...percentiles] = digits;
  const named = ["P50", "P95", "P99", "P99.9"].map((name, i) => `${name}: ${percentiles[i]}`);
  return `  Average: ${average}  Max: ${maximum}\nPercentiles: ${named.join(" ")}`;
}
