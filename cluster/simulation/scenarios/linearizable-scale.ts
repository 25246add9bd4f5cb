// Scenario: the voters of a linearizable keyspace change twice, concurrently with requests and
// faults.
//
// A ring of three to five nodes is replaced twice by a ring with as many different nodes as
// possible. Most keys get at least two new voters each time, and some return to their original
// nodes. One disk is lost; in about half of the seeds this happens during a ring change.
//
// Some "cold" keys are written before the first change and read only at the end, so they survive
// only if the old voters hand them over to the new ones.

import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkRingChanges } from "../checkers/guarantees.ts";
import { computeScenarioMetrics } from "../checkers/metrics.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import {
  type ClusterPlan,
  createShape,
  placeInOneDc,
  planClusterRing,
  sortByTimeAndSession,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { DEFAULT_FAULT_KINDS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";
import { checkRegisterRun, drawRegisterOperations } from "./linearizable.ts";

const COLD_KEY_SESSION = 20;
const COLD_KEYS = 12;
/** The times of the ring changes, as fractions of the run. */
const CHANGE_TIME_FRACTIONS: readonly number[] = [0.1, 0.5];

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const nodes = drawNodes(random.split("nodes"), 6 + shapeRandom.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const memberships = drawMemberships(shapeRandom, ids);
  const ringNodes = placeInOneDc(ids);
  const initialNodes = ringNodes.filter(({ id }) => memberships[0]!.includes(id));
  const baseCluster = createShape(initialNodes, {
    keyspace: { conflicts: "linearizable" },
    timeoutMs: 3000,
    attemptTimeoutMs: 300 + shapeRandom.nextBelow(700),
    valueBytes: 16 + shapeRandom.nextBelow(200),
  });
  const faults = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: [...DEFAULT_FAULT_KINDS, "blackout", "clock-jump"],
    deadMax: 1,
    everyMs: 800 + shapeRandom.nextBelow(2000),
  });
  const lossAtMs = shapeRandom.nextBelow(virtualMs);
  const node = ids[shapeRandom.nextBelow(ids.length)]!;
  const forMs = Math.min(300, virtualMs - lossAtMs);
  const loss: SimulatedFault = { kind: "disk-loss", node, atMs: lossAtMs, forMs };
  return {
    nodes,
    chaosMs: virtualMs,
    faults: sortFaultsByTime([...faults, loss]),
    operations: sortByTimeAndSession([
      ...planColdKeyOperations(virtualMs),
      ...drawRegisterOperations(random.split("operations"), virtualMs),
    ]),
    shape: { ...baseCluster, ringNodes, ring: planClusterRing(baseCluster, random.split("ring")) },
    ringChanges: memberships.slice(1).map((members, i) => {
      return { atMs: Math.floor(virtualMs * CHANGE_TIME_FRACTIONS[i]!), members };
    }),
  };
}

/** Plans one write of each cold key at the start, and one read at the end. */
function planColdKeyOperations(virtualMs: number): PlannedOperation[] {
  const keys = Array.from({ length: COLD_KEYS }, (_, i) => `kept${i}`);
  const lastAtMs = Math.floor(0.95 * virtualMs);
  return [
    ...keys.map((key): PlannedOperation => ({ session: COLD_KEY_SESSION, atMs: 0, f: "put", key })),
    ...keys.map(
      (key): PlannedOperation => ({ session: COLD_KEY_SESSION, atMs: lastAtMs, f: "get", key }),
    ),
  ];
}

/**
 * Draws the initial members and the members after each change, preferring nodes outside the
 * previous ring.
 */
function drawMemberships(random: RandomStream, ids: readonly NodeId[]): NodeId[][] {
  const memberships: NodeId[][] = [ids.slice(0, 3 + random.nextBelow(3))];
  for (const _ of CHANGE_TIME_FRACTIONS) {
    const last = memberships.at(-1)!;
    const first = random.nextBelow(last.length);
    const rotated = [...last.slice(first), ...last.slice(0, first)];
    const all = [...ids.filter((id) => !last.includes(id)), ...rotated];
    memberships.push(all.slice(0, 3 + random.nextBelow(3)).sort());
  }
  return memberships;
}

export const linearizableScale = createClusterScenario({
  name: "linearizable-scale",
  description: "linearizable registers whose voters are replaced, during crashes and a disk loss",
  bugs: {
    "consensus-one-majority":
      "during a ring change, a majority of only the old or the new voters is accepted",
    "consensus-next-alone":
      "the new voters decide without the old ones from the first step of a ring change",
    "consensus-unread-keys":
      "the new voters decide without the old ones before the existing keys were copied to them",
    "former-voters-vote": "former voters keep voting according to the old ring",
  },
  // Labels passed to `probes.mark`. They count completed ring changes, records that a former voter
  // deleted, and completed handovers of a node's keys to the new voters.
  marks: [
    "a change of the ring came to its end",
    "consensus forgot a key",
    "consensus handed all keys over",
  ],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { diskLosses: 1, machinesDownAtOnce: 1 },
  draw,
  check: (run, plan) => {
    const { verdicts, counts } = checkRegisterRun(run, plan);
    return { verdicts: [...verdicts, checkRingChanges(run, plan)], counts: counts! };
  },
  computeMetrics: computeScenarioMetrics,
});
