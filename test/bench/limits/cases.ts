// Runs and limits with their outcomes, which every way to state a limit must reach.

import type { LimitOutcome } from "../../../bench/limits/evaluate.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeRow } from "../../reports/fixture.ts";

/** Returns one row for each latency, which all its percentiles have. */
export function createRows(milliseconds: readonly number[], over: Partial<Row> = {}): Row[] {
  return milliseconds.map((value, index) => {
    const row = makeRow({ run: index + 1, operations: ["READ"], intervals: 2 });
    const ns = 1e6 * value;
    const latencyNs = { ...row.latencyNs!, p50: ns, p99: ns, p999: ns, max: ns };
    return { ...row, operations: 5000, opsPerSec: 8000, latencyNs, ...over };
  });
}

const FAST = [1, 1.1, 0.9, 1.05, 0.95, 1];
const SLOW = FAST.map((value) => 20 * value);

function offer(ratePerSec: number): Partial<Row> {
  return { loop: { kind: "open", ratePerSec, arrivals: "constant", clients: 8, invalid: false } };
}

function countReads(reads: number): Partial<Row> {
  return { staleness: { reads, staleReads: 0 } as NonNullable<Row["staleness"]> };
}

export const LIMIT_CASES: readonly [title: string, limit: string, rows: Row[], LimitOutcome][] = [
  ["a limit above steady runs", "p99 < 10 ms", createRows(FAST), "met"],
  ["a limit below steady runs", "p99 < 10 ms", createRows(SLOW), "violated"],
  [
    "a good median with four bad runs",
    "p99 < 10 ms",
    createRows([...FAST, 9e3, 9e3, 9e3, 9e3]),
    "undecided",
  ],
  [
    "one very bad run in forty",
    "p99 < 10 ms",
    createRows([...Array(39).fill(1), 9e3]),
    "undecided",
  ],
  ["no stale read in a few", "staleReads < 1 %", createRows(FAST, countReads(20)), "undecided"],
  ["no stale read in many", "staleReads < 1 %", createRows(FAST, countReads(2000)), "met"],
  ["a maximum with one bad run", "max < 10 ms", createRows([...FAST, 11]), "violated"],
  ["a value at a strict limit", "errors < 1", createRows(FAST, { errors: 1 }), "violated"],
  ["a value at an inclusive limit", "errors <= 1", createRows(FAST, { errors: 1 }), "met"],
  ["a limit of zero", "errors = 0", createRows(FAST), "met"],
  ["a strict limit of zero", "errors < 0", createRows(FAST), "met"],
  ["p99 of 99 operations", "p99 < 10 ms", createRows(FAST, { operations: 99 }), "undecided"],
  ["p99 of 100 operations", "p99 < 10 ms", createRows(FAST, { operations: 100 }), "met"],
  ["p999 of 999 operations", "p999 < 10 ms", createRows(FAST, { operations: 999 }), "undecided"],
  ["a latency at its rate", "p99 < 10 ms", createRows(FAST, offer(8000)), "met"],
  ["a low latency below its rate", "p99 < 10 ms", createRows(FAST, offer(20_000)), "undecided"],
  ["a high latency below its rate", "p99 < 10 ms", createRows(SLOW, offer(20_000)), "violated"],
];
