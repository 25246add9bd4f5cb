// Decides whether a store kept up with a fixed rate. bench/measure/loops/backlog.ts collects the
// evidence.

import type { Row } from "../model/result.ts";
import { countRowCalls, getOfferedOpsPerSec } from "./metrics/calls.ts";

/** Whether the rate was beyond capacity, so that latencies depend on the length of the run. */
export function isOverloaded(row: Row): boolean {
  const { loop, target, cluster, faults = [] } = row;
  if (loop.kind !== "open" || loop.change !== undefined || loop.speed !== undefined) return false;
  // Nodes without costs have no capacity to exceed.
  if (target === "sim" && cluster?.costProfile === undefined) return false;
  if (loop.backlog === undefined) return faults.length === 0 && isShortOfRate(row, loop.ratePerSec);
  if (loop.backlog === "saturated") return true;
  if (loop.backlog === "failing") return faults.length === 0;
  // In real time the first operations are slow for other reasons, and so say nothing about load.
  return loop.backlog === "growing" || (loop.backlog === "too few clients" && target !== "sim");
}

export const KEPT_RATE_FRACTION_MIN = 0.95;
const POISSON_DEVIATIONS = 4;

/** Decides for rows that have only totals, such as those of embedded engines. */
function isShortOfRate(row: Row, givenRatePerSec: number) {
  const { loop, operations, opsPerSec, latencyNs } = row;
  const ratePerSec = getOfferedOpsPerSec(row, givenRatePerSec);
  const isPoisson = loop.kind === "open" && loop.arrivals === "poisson";
  const chance = isPoisson ? POISSON_DEVIATIONS / Math.sqrt(countRowCalls(row)) : 0;
  if (operations === 0 || opsPerSec >= (KEPT_RATE_FRACTION_MIN - chance) * ratePerSec) return false;
  // A growing backlog would have delayed the median operation by half of the excess time.
  const excessNs = 1e9 * operations * (1 / opsPerSec - 1 / ratePerSec);
  const { p50 = 0, max = 0 } = latencyNs ?? {};
  return max < excessNs || p50 > excessNs / 4;
}

/** Returns why the latencies of a simulation with costs only reflect the length of its run. */
export function findBacklogProblem(row: Row) {
  const { loop, cluster } = row;
  if (cluster?.costProfile === undefined || loop.kind !== "open") return undefined;
  if (isOverloaded(row)) return { kind: "overloaded", reason: "overloaded" } as const;
  if (loop.backlog !== "too few clients") return undefined;
  return { kind: "too few clients", reason: "too few clients for the rate" } as const;
}
