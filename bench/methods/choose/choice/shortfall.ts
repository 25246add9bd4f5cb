// Decides whether an engine sustained the rate of `choose --rate`.
//
//  1. The trials are pooled, because a median would hide the stalls of a few of them.
//  2. An engine owes the syncs and compactions that follow a trial. Every engine has some at any
//     rate, which it would do between operations if the load went on. So only the part that does
//     not fit into a fraction of its idle time counts against it.
//  3. The operations completed in that time must be those that were due, within a tolerance.
//  4. If the load generator was late, only an engine that is too slow by itself is to blame.

import { sum } from "../../../../engines/sum.ts";
import { countRowCalls, getOfferedOpsPerSec } from "../../../../reports/analysis/metrics/calls.ts";
import {
  countSucceeded,
  getTotalLatencies,
} from "../../../../reports/analysis/metrics/latencies.ts";
import {
  CHOICE_OPS_PER_SEC,
  OPS_PER_SEC,
  readMedian,
} from "../../../../reports/analysis/metrics/metrics.ts";
import { findRowProblems } from "../../../../reports/analysis/validity.ts";
import { formatRate } from "../../../../reports/format.ts";
import type { Row } from "../../../../reports/model/result.ts";

/** Not all idle time is free: an engine's threads may already have been compacting in it. */
const USABLE_IDLE_FRACTION = 1 / 4;
/** A trial ends with the operations of its last pause unsent, however healthy the engine is. */
const SHORTFALL_FRACTION_MAX = 0.02;
/** The number of Poisson arrivals is this many deviations too low in 1 of 30,000 cases. */
const POISSON_DEVIATIONS = 4;

/** Returns what an engine reached if it did not sustain its rate; undefined in closed loop. */
export function findShortfall(trials: readonly Row[]): string | undefined {
  const { loop } = trials[0]!;
  if (loop.kind !== "open") return undefined;
  const completed = sum(trials.map(countSucceeded));
  const countDue = (readNs: (row: Row) => number) => {
    return sum(trials.map((row) => getOfferedOpsPerSec(row, loop.ratePerSec) * readNs(row))) / 1e9;
  };
  const due = countDue(({ elapsedNs }) => elapsedNs);
  const deviation = Math.sqrt(due * (trials[0]!.keysPerCall?.expected ?? 1));
  const chance = loop.arrivals === "poisson" ? POISSON_DEVIATIONS * deviation : 0;
  const isShortOf = (count: number) => completed < (1 - SHORTFALL_FRACTION_MAX) * count - chance;
  const describe = (rate: number | undefined) => `it reached ${formatRate(rate)} operations/s`;
  const reached = describe(readMedian(trials, OPS_PER_SEC));
  if (isShortOf(due)) {
    const isGeneratorLate = trials.some((row) => row.loop.kind === "open" && row.loop.invalid);
    if (isGeneratorLate && countDue(computeBusyNs) <= completed) return undefined;
    const percent = Math.floor((100 * completed) / due);
    const cause = isGeneratorLate ? "; it would be too slow for a faster load generator too" : "";
    return `${reached}, and completed ${percent} % of the operations that were due${cause}`;
  }
  const problems = trials.flatMap((row) => findRowProblems(row, CHOICE_OPS_PER_SEC));
  const debt = problems.find(({ kind }) => kind === "compactions behind");
  if (debt !== undefined) return `${reached}, but ${debt.reason}`;
  if (!isShortOf(due + countDue(computeOwedNs))) return undefined;
  const settled = formatRate(readMedian(trials, CHOICE_OPS_PER_SEC));
  return `${reached} only by postponing compactions, and ${settled} with them`;
}

/** Returns the time for which an average client waited for the engine. */
function computeBusyNs(row: Row): number {
  return ((getTotalLatencies(row).service?.mean ?? 0) * countRowCalls(row)) / row.concurrency;
}

/** Returns the time of a trial's deferred work that counts against its rate (step 2). */
function computeOwedNs(row: Row): number {
  const idleNs = Math.max(0, row.elapsedNs - computeBusyNs(row));
  return Math.max(0, 1e6 * (row.settled?.ms ?? 0) - USABLE_IDLE_FRACTION * idleNs);
}
