// Decides which pairs of read and write consistency levels are worth measuring.
//
//  1. Levels are ordered: a level that waits for more replicas is never faster, and never causes
//     more stale reads.
//  2. In the grid of read and write levels, the boundary between the pairs that meet the staleness
//     limit and those that do not is therefore a staircase, and the fastest acceptable pair is at
//     one of its corners. `walkStalenessBoundary` follows this boundary, and so skips every pair
//     that waits for more replicas than another acceptable pair.

import { ClusterError } from "../../../cluster/errors.ts";
import type { Level } from "../../../cluster/replication/consistency.ts";
import {
  computeQuorumNeedInCentre,
  countAwaitedReplicas,
  countDurableLosses,
  countTolerableLosses,
  listClientCentres,
  type MeasuredCluster,
  type Placement,
  sumCentreCounts,
} from "../../stores/cluster/measured-cluster.ts";
import { type QuorumRequirements, toleratesLosses } from "./advice.ts";

/** The consistency settings for reads and for writes. */
export type Quorum = Pick<MeasuredCluster, "read" | "write">;

/** The consistency levels that the user gave, weakest first. An absent list means all levels. */
export interface GivenLevels {
  readonly reads?: readonly Level[] | undefined;
  readonly writes?: readonly Level[] | undefined;
  /** Whether reads and writes always have the same level, so that the two lists are equal. */
  readonly isTied?: true;
}

/**
 * Consistency levels, weakest first. Each local level is followed by its non-local substitutes,
 * which wait for the same nearest replicas as long as all nodes are reachable.
 */
const LEVEL_TIERS: readonly (readonly [Level, ...Level[]])[] = [
  ["LOCAL_ONE", "ONE"],
  ["LOCAL_QUORUM", "TWO", "THREE"],
  ["QUORUM"],
  ["EACH_QUORUM"],
  ["ALL"],
];

const LEVEL_ORDER: readonly Level[] = ["ANY", ...LEVEL_TIERS.flat()];

/** Sorts levels from weakest to strongest. */
export function sortLevels(levels: readonly Level[]): Level[] {
  return levels.toSorted((a, b) => LEVEL_ORDER.indexOf(a) - LEVEL_ORDER.indexOf(b));
}

/**
 * Lists the levels at which requests still succeed after the required losses (failures of replicas
 * or data centres that the user wants to survive), weakest first.
 */
export function listSurvivingLevels(
  placement: Placement,
  requirements: QuorumRequirements,
): Level[] {
  const survives = (level: Level): boolean => {
    if (explainImpossibleLevel(placement, level, "read") !== undefined) return false;
    return toleratesLosses(countTolerableLosses(placement, { level }), requirements);
  };
  if (Object.keys(placement.replicas).length > 1) {
    return LEVEL_TIERS.flatMap(([level, ...substitutes]) => {
      return survives(level) ? [level] : substitutes.filter(survives);
    });
  }
  // With one data centre, the other levels are only other names for these.
  const plain = (["ONE", "QUORUM", "ALL"] as const).filter(survives);
  const byNeed = Map.groupBy(plain, (level) => identifyLevel(placement, level));
  return [...byNeed.values()].map(([first]) => first!);
}

/**
 * Returns the write levels whose acknowledged writes survive the losses: one for each number of
 * replicas that they wait for, the fewest first. Levels that stop accepting writes after a loss are
 * returned only if no other level qualifies.
 *
 * @param candidates sorted weakest first; the default is all levels
 */
export function listDurableLevels(
  placement: Placement,
  required: QuorumRequirements,
  candidates: readonly Level[] = LEVEL_TIERS.flat(),
): Level[] {
  const durable = candidates.filter((level) => {
    if (explainImpossibleLevel(placement, level, "write") !== undefined) return false;
    return toleratesLosses(countDurableLosses(placement, { level }), required);
  });
  // With one data centre, a local level is only another name for a level without that prefix.
  if (Object.keys(placement.replicas).length === 1)
    durable.sort((a, b) => Number(a.startsWith("LOCAL_")) - Number(b.startsWith("LOCAL_")));
  const available = durable.filter((level) => {
    return toleratesLosses(countTolerableLosses(placement, { level }, "write"), required);
  });
  const countCopies = (level: Level) => countAwaitedReplicas(placement, { level }, "write");
  const byCopies = Map.groupBy(available.length > 0 ? available : durable, countCopies);
  return [...byCopies].sort(([a], [b]) => a - b).map(([, levels]) => levels[0]!);
}

/** Explains why there are too few replicas for the level. Returns undefined if there are enough. */
export function explainImpossibleLevel(
  { replicas }: Placement,
  level: Level,
  operation: "read" | "write",
): string | undefined {
  try {
    for (const dc of Object.keys(replicas))
      computeQuorumNeedInCentre(replicas, dc, { level }, operation);
    return undefined;
  } catch (error) {
    if (error instanceof ClusterError) return error.message;
    throw error;
  }
}

/** Returns a text that is equal for two levels that wait for the same replicas. */
export function identifyLevel(placement: Placement, level: Level): string {
  const { replicas } = placement;
  const hasOneCentre = Object.keys(replicas).length === 1;
  const needs = listClientCentres(placement).map((dc) => {
    const { nodes, perDc } = computeQuorumNeedInCentre(replicas, dc, { level }, "read");
    const count = perDc.reduce((sum, each) => sum + each.nodes, nodes);
    return hasOneCentre || count === sumCentreCounts(replicas) ? count : [nodes, perDc];
  });
  return JSON.stringify(needs);
}

/**
 * Saddleback search: starts with the weakest reads and the strongest writes. If a pair meets the
 * staleness limit, the search moves to weaker writes, and otherwise to stronger reads.
 *
 * @param reads sorted weakest first, as is `writes`
 */
export async function walkStalenessBoundary(
  reads: readonly Level[],
  writes: readonly Level[],
  isFreshEnough: (quorum: Quorum) => boolean | Promise<boolean>,
): Promise<void> {
  let r = 0;
  let w = writes.length - 1;
  while (r < reads.length && w >= 0) {
    const quorum = { read: { level: reads[r]! }, write: { level: writes[w]! } };
    if (await isFreshEnough(quorum)) w--;
    else r++;
  }
}
