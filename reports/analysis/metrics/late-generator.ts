// A late load generator can only add to a response time. So the latency of the store lies between
// the measured one and a floor, and a verdict stands if it holds for both.

import type { Latency, Row } from "../../model/result.ts";
import { getTotalLatencies } from "./latencies.ts";

export const LATE_GENERATOR = "the load generator's own lateness could explain the result";

/** Returns how much of a row's response times may be the generator's, unless that is negligible. */
export function getGeneratorLateness({ loop }: Row): Latency | undefined {
  return loop.kind === "open" ? loop.generatorLatenessNs : undefined;
}

/** Whether the generator's lateness is a significant part of the response times, or all of them. */
export function isGeneratorLate(row: Row): boolean {
  return (row.loop.kind === "open" && row.loop.invalid) || getGeneratorLateness(row) !== undefined;
}

/**
 * Returns the lowest value that a metric could have had with a punctual generator.
 *
 * @param value the value of the metric in this row
 */
export function computeFloor(
  row: Row,
  { kind, name }: { readonly kind: string; readonly name: string },
  value: number,
): number {
  const lateness = kind === "latency" ? getGeneratorLateness(row) : undefined;
  if (lateness === undefined) return value;
  const statistic = (/(?:mean|p50|p95|p999|max)$/.exec(name)?.[0] ?? "p99") as keyof Latency;
  // No response is faster than its service, which is known for the metrics of all operations.
  const serviceNs = (name === statistic && getTotalLatencies(row).service?.[statistic]) || 1;
  return Math.min(value, Math.max(value - lateness[statistic], serviceNs));
}
