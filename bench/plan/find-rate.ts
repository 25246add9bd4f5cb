// Finds the highest rate at which latencies stay within their limits.
//
//  1. Double the rate while the limits hold, or halve it until they do.
//  2. Bisect between the highest passing and the lowest failing rate, until the two are within 10 %
//     of each other or no tries are left.
//
// Bisection uses the geometric mean, since only the ratio of two rates matters. A rate passes if
// all limits hold and no operation failed. Latencies include any delay in the load generator; if
// that delay caused a limit to be exceeded, a note is added to the row.

import { isGeneratorLate } from "../../reports/analysis/metrics/late-generator.ts";
import { findBacklogProblem } from "../../reports/analysis/overload.ts";
import { formatNanoseconds, formatRate } from "../../reports/format.ts";
import type { Row } from "../../reports/model/result.ts";

const PERCENTILES = ["p50", "p95", "p99", "p999"] as const;
const CONVERGENCE_RATIO = 1.1;

/** Limits in milliseconds, at least one. */
export type RateSearch = { readonly [Name in (typeof PERCENTILES)[number]]?: number } & {
  /** The rate that is tried first, in operations per second. */
  readonly from: number;
  /** Maximum number of tries, at least 1. */
  readonly tries: number;
};

/** Formats the limits: `p99 under 10 ms`. */
export function formatLatencyLimits(search: RateSearch): string {
  const limits = PERCENTILES.filter((name) => search[name] !== undefined);
  return limits.map((name) => `${name} under ${search[name]} ms`).join(", ");
}

/**
 * Resolves to the row of the highest passing rate, with a note listing all rates tried. If no rate
 * passed, the row is a failure. An interrupted run ends the search with its partial row.
 */
export async function findRate(
  search: RateSearch,
  runAt: (ratePerSec: number) => Promise<Row>,
): Promise<Row> {
  let best: Row | undefined;
  let worst: Row | undefined;
  let passingRate = 0;
  let failingRate = Number.POSITIVE_INFINITY;
  const tried: string[] = [];
  for (let rate = search.from; tried.length < search.tries;) {
    const row = await runAt(rate);
    if (row.partial || row.invalid) return row;
    const hasPassed = meetsLimits(search, row);
    const p99 = `p99 ${formatNanoseconds(row.latencyNs?.p99)}`;
    tried.push(`${formatRate(rate)} (${p99}${hasPassed ? "" : ", missed the limits"})`);
    if (hasPassed) [best, passingRate] = [row, rate];
    else [worst, failingRate] = [row, rate];
    if (failingRate / passingRate <= CONVERGENCE_RATIO) break;
    if (passingRate === 0) rate = failingRate / 2;
    else if (failingRate === Number.POSITIVE_INFINITY) rate = passingRate * 2;
    else rate = Math.sqrt(passingRate * failingRate);
  }
  const limits = formatLatencyLimits(search);
  const note = `highest rate with ${limits} among those tried: ${tried.join(", ")}`;
  const isGeneratorBound = worst !== undefined && isGeneratorLate(worst);
  const caveats = isGeneratorBound
    ? ["above that rate, the load generator was also a bottleneck"]
    : [];
  if (best !== undefined) return { ...best, notes: [...best.notes, note, ...caveats] };
  return { ...worst!, failure: `no rate achieved ${limits}; tried ${tried.join(", ")}` };
}

function meetsLimits(search: RateSearch, row: Row): boolean {
  const { latencyNs, errors } = row;
  // A short try can end before a growing backlog reaches the limit.
  if (latencyNs === undefined || errors > 0 || findBacklogProblem(row)) return false;
  return PERCENTILES.every(
    (name) => latencyNs[name] <= (search[name] ?? Number.POSITIVE_INFINITY) * 1e6,
  );
}
