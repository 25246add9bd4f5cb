// `--histogram`: prints the latencies of each row like db_bench, in nanoseconds.

import type { Latency, Result, Row } from "../../../reports/model/result.ts";
import { formatCount, formatDigits } from "../../../reports/text/format.ts";
import { type LatencyBuckets, latencyBuckets } from "../../measure/latency-buckets.ts";

const LINE = "-".repeat(66);
/** One # per 5 %, as in db_bench. */
const MARKS = 20;

/** Formats the histograms of all rows; returns "" if no latencies were recorded. */
export function histogramText(result: Result): string {
  return result.rows.flatMap((row) => latencyBuckets(row).map((one) => blockOf(row, one))).join("");
}

function blockOf(row: Row, { operation, buckets }: LatencyBuckets[number]): string {
  const of = row.perOperation.find((each) => each.operation === operation)?.service;
  const count = buckets.reduce((sum, each) => sum + each.count, 0);
  const limits = buckets.flatMap(({ fromNs, toNs }) => [`${fromNs}`, `${toNs}`]);
  const cells = Math.max(7, ...limits.map((text) => text.length));
  let below = 0;
  const lines = buckets.map((bucket) => {
    below += bucket.count;
    const share = bucket.count / count;
    const range = [bucket.fromNs, bucket.toNs].map((ns) => String(ns).padStart(cells));
    const percents = [share, below / count].map((part) =>
      `${(100 * part).toFixed(3)}%`.padStart(8),
    );
    const marks = "#".repeat(Math.round(share * MARKS));
    const open = bucket.fromNs === 0 ? "[" : "(";
    const counted = String(bucket.count).padStart(9);
    return `${open} ${range.join(", ")} ] ${counted} ${percents.join(" ")} ${marks}`.trimEnd();
  });
  return [
    `${row.engine} ${row.benchmark}, run ${row.run}: nanoseconds per ${operation}`,
    `Count: ${formatCount(count)}${of === undefined ? "" : figuresOf(of)}`,
    LINE,
    ...lines,
    "\n",
  ].join("\n");
}

function figuresOf({ mean, max, p50, p95, p99, p999 }: Latency): string {
  const digits = [mean, max, p50, p95, p99, p999].map(formatDigits);
  const [average, most, ...percentiles] = digits;
  const named = ["P50", "P95", "P99", "P99.9"].map((name, i) => `${name}: ${percentiles[i]}`);
  return `  Average: ${average}  Max: ${most}\nPercentiles: ${named.join(" ")}`;
}
