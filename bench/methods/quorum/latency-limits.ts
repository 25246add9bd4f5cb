// Checks the latencies of a run against the limits on p99.

import { P99 } from "../../../reports/analysis/metrics/metrics.ts";
import { getModelError } from "../../../reports/analysis/metrics/model-error.ts";
import type { Interval } from "../../../reports/analysis/statistics/compare.ts";
import type { QuorumRow } from "../../../reports/model/commands/quorum.ts";
import type { QuorumSpeed } from "../../../reports/model/commands/quorum-row.ts";
import {
  allowForObstacle,
  decideLimit,
  findRunObstacle,
  type LimitOutcome,
} from "../../limits/evaluate.ts";
import type { Latencies } from "./latencies.ts";

export interface LatencyLimits {
  /** The limit for the p99 of both reads and writes. The next two fields limit only one of them. */
  readonly p99Ns?: number;
  readonly readP99Ns?: number;
  readonly writeP99Ns?: number;
  /** Whether the workload has reads and writes, so that `p99Ns` needs both to have run. */
  readonly hasBothSides?: true;
}

type Side = "reads" | "writes" | "steps";

export interface LatencyShortfall {
  readonly kind: "p99";
  readonly of: Side;
  readonly ns: number;
  /** The upper end of the interval; present only if the lower end meets the limit. */
  readonly atMost?: number;
  /** Why the limit is undecided whatever `atMost` is. */
  readonly obstacle?: string | undefined;
  /** The relative error of the simulation, if that is what leaves the limit undecided. */
  readonly modelError?: number;
  /** The data centre of the clients, if there are several. */
  readonly centre?: string | undefined;
  /** The nodes or data centres that were down during the measurement. */
  readonly without?: readonly string[];
}

/** Returns the lower of the specific and the general limit, or infinity if neither is set. */
export function getP99LimitNs(side: Side, limits: LatencyLimits): number {
  const none = Number.POSITIVE_INFINITY;
  return Math.min(getSpecificLimitNs(side, limits) ?? none, limits.p99Ns ?? none);
}

function getSpecificLimitNs(side: Side, limits: LatencyLimits): number | undefined {
  return side === "reads" ? limits.readP99Ns : limits.writeP99Ns;
}

/** The flags of `quorum` give the largest value that is allowed. */
export function decideUpperLimit(value: number, interval: Interval): LimitOutcome {
  return decideLimit({ side: "below", value, isStrict: false }, interval);
}

/** Returns the shortfall of the worst data centre, for reads and for writes. */
export function findLatencyShortfalls(
  { hasSteps, costProfile }: QuorumRow,
  speed: QuorumSpeed,
  limits: LatencyLimits,
): LatencyShortfall[] {
  const error = costProfile ? getModelError(costProfile).p99 : 0;
  const centres = speed.byCentre ? Object.entries(speed.byCentre) : [[undefined, speed] as const];
  return (hasSteps ? (["steps"] as const) : (["reads", "writes"] as const)).flatMap((side) => {
    const field = side === "reads" ? "readLatencyNs" : "writeLatencyNs";
    const limitNs = getP99LimitNs(side, limits);
    // `--p99` limits whatever the workload does, so it does not demand both reads and writes.
    const isNeeded = limits.hasBothSides || getSpecificLimitNs(side, limits) !== undefined;
    const isAbsent = speed[field].count === 0 && !isNeeded;
    if (limitNs === Number.POSITIVE_INFINITY || isAbsent) return [];
    const found = centres.flatMap(([centre, { [field]: latencies }]) => {
      // The data centres share the operations that a p99 needs.
      const operations = latencies.count && latencies.count * centres.length;
      const missed = checkLatencies(
        latencies,
        limitNs,
        error,
        findRunObstacle(P99, { operations }),
      );
      return missed
        ? [{ kind: "p99", of: side, ...missed, ...(centre && { centre }) } as const]
        : [];
    });
    const isOpen = ({ atMost }: LatencyShortfall) => Number(atMost !== undefined);
    return found.sort((a, b) => isOpen(a) - isOpen(b) || b.ns - a.ns).slice(0, 1);
  });
}

/** @param error the relative error of the simulation, which does not apply to the distance */
function checkLatencies(
  { p99: ns, p99Interval: [low, high] = [ns, ns], linkNs = 0 }: Latencies,
  limitNs: number,
  error: number,
  obstacle: string | undefined,
): Omit<LatencyShortfall, "kind" | "of"> | undefined {
  const errorNs = error * (ns - linkNs);
  const interval = [Math.min(low, ns - errorNs), Math.max(high, ns + errorNs)] as const;
  const outcome = decideUpperLimit(limitNs, allowForObstacle(interval, obstacle));
  if (outcome === "met") return undefined;
  if (outcome === "violated") return { ns };
  const isWithinError = errorNs > 0 && Math.abs(limitNs - ns) <= errorNs;
  return { ns, atMost: interval[1], obstacle, ...(isWithinError && { modelError: error }) };
}
