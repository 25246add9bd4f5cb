// Which levels of reads and writes are worth measuring together.
//
//  1. Levels have an order: a request that waits for more is not faster, and reads miss no more.
//  2. So the pairs that are fresh enough are divided from the others by a staircase, and the
//     fastest of them is at one of its corners. `alongTheEdge` follows the staircase, which leaves
//     out every pair that waits for more than another one that is fresh enough.

import { ClusterError } from "../../../cluster/errors.ts";
import type { Level } from "../../../cluster/replication/consistency.ts";
import type { RunFault } from "../../plan/planned-run.ts";
import {
  type ByCentre,
  clientCentres,
  countDurableLosses,
  evenRing,
  lossesSurvived,
  type MeasuredCluster,
  needIn,
  replicasWaitedFor,
} from "../../stores/measured-cluster.ts";
import { type QuorumRequirements, toleratesLosses } from "./advice.ts";

/** The consistency of reads and that of writes. */
export type Quorum = Pick<MeasuredCluster, "read" | "write">;

/**
 * Levels from the one that waits for least. Those that wait within the client's data centre are
 * followed by the ones that stand in for them: while all answer, the nearest replicas are the same.
 */
const STEPS: readonly (readonly [Level, ...Level[]])[] = [
  ["LOCAL_ONE", "ONE"],
  ["LOCAL_QUORUM", "TWO", "THREE"],
  ["QUORUM"],
  ["EACH_QUORUM"],
  ["ALL"],
];

const IN_ORDER: readonly Level[] = ["ANY", ...STEPS.flat()];

/** Sorts levels by what they wait for, the least first. */
export function inOrder(levels: readonly Level[]): Level[] {
  return levels.toSorted((a, b) => IN_ORDER.indexOf(a) - IN_ORDER.indexOf(b));
}

/** The levels with which requests go on after the losses, in order. */
export function levelsThatSurvive(replicas: ByCentre, requirements: QuorumRequirements): Level[] {
  const survives = (level: Level): boolean => {
    if (whyImpossible(replicas, level, "read") !== undefined) return false;
    return toleratesLosses(lossesSurvived(replicas, { level }), requirements);
  };
  return STEPS.flatMap(([level, ...others]) => {
    return survives(level) ? [level] : others.filter(survives);
  });
}

/**
 * Returns the write levels whose acknowledged writes survive the losses: one for each number of
 * replicas that they wait for, the fewest first. Levels that stop accepting writes after a loss are
 * returned only if there are no others.
 *
 * @param candidates in order; the default is all levels.
 */
export function listDurableLevels(
  replicas: ByCentre,
  required: QuorumRequirements,
  candidates: readonly Level[] = STEPS.flat(),
): Level[] {
  const durable = candidates.filter((level) => {
    if (whyImpossible(replicas, level, "write") !== undefined) return false;
    return toleratesLosses(countDurableLosses(replicas, { level }), required);
  });
  const available = durable.filter((level) => acceptsWrites(replicas, level, required));
  const countCopies = (level: Level) => replicasWaitedFor(replicas, { level }, "write");
  const byCopies = Map.groupBy(available.length > 0 ? available : durable, countCopies);
  return [...byCopies].sort(([a], [b]) => a - b).map(([, levels]) => levels[0]!);
}

/** Whether writes at this level go on after each of the required losses. */
export function acceptsWrites(
  replicas: ByCentre,
  level: Level,
  required: QuorumRequirements,
): boolean {
  return toleratesLosses(lossesSurvived(replicas, { level }, "write"), required);
}

/** Undefined where the replicas are enough for the level. */
export function whyImpossible(
  replicas: ByCentre,
  level: Level,
  operation: "read" | "write",
): string | undefined {
  try {
    for (const dc of Object.keys(replicas)) needIn(replicas, dc, { level }, operation);
    return undefined;
  } catch (error) {
    if (error instanceof ClusterError) return error.message;
    throw error;
  }
}

/**
 * Saddleback search: starts with the weakest reads and the strongest writes. From a pair that is
 * fresh enough it goes on to weaker writes, and from any other one to stronger reads.
 *
 * @param reads in order; so are the writes.
 */
export async function alongTheEdge(
  reads: readonly Level[],
  writes: readonly Level[],
  isFreshEnough: (quorum: Quorum) => boolean | Promise<boolean>,
): Promise<void> {
  let [r, w] = [0, writes.length - 1];
  while (r < reads.length && w >= 0) {
    const quorum = { read: { level: reads[r]! }, write: { level: writes[w]! } };
    if (await isFreshEnough(quorum)) w--;
    else r++;
  }
}

/**
 * Returns the faults of one run for each loss that the requirements name. A run cuts off that many
 * nodes or data centres, each from all others. Its clients still reach it, as those in a data
 * centre do that the others have lost.
 *
 * @param forMs from the beginning of the measured part.
 */
export function planLosses(
  { nodes, replicas }: MeasuredCluster,
  { surviveNodes = 0, surviveCentres = 0 }: QuorumRequirements,
  forMs: number,
): RunFault[][] {
  const ids = evenRing(nodes, replicas).nodes.map(({ id }) => id);
  const losses = [
    ...(surviveCentres > 0 ? [clientCentres(replicas).slice(-surviveCentres)] : []),
    ...(surviveNodes > 0 ? [ids.slice(-surviveNodes)] : []),
  ];
  return losses.map((names) => {
    return names.map((name) => ({ kind: "partition", atMs: 0, forMs, of: [name] }));
  });
}
