// Scenario: all repair and membership mechanisms run at the same time. Nodes join and leave during
// disk losses, corruption, power losses, partitions and clock jumps. Hinted handoff, anti-entropy,
// transfers, rebuilds and tombstone purging run concurrently with requests.
//
// Settings are random as in the default scenario, but everything that a node needs to recover
// without an operator is enabled. The guarantee is therefore stronger: reads stay regular despite
// lost disks.

import { createKeyspace } from "../../keyspace.ts";
import type { ReplicationRule, RingNode } from "../../ring/nodes.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import {
  checkClusterGuarantees,
  checkRingChanges,
  preventsResurrection,
} from "../checkers/guarantees.ts";
import { IndexChecker } from "../checkers/index-state.ts";
import { CLIENT_GRACE_MS } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { computeDiskLossesMax, drawClusterFaults } from "../cluster/draw-faults.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { drawShape } from "../cluster/draw-shape.ts";
import { BOOTSTRAP_END_MS } from "../cluster/loss-guard.ts";
import {
  type ClusterPlan,
  guaranteesRegularReads,
  planClusterRing,
  type SimulatedCluster,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import { countAcknowledgedCopies } from "../cluster/quorums.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes, STORE_DURABILITY } from "../world/stores.ts";

const NODES_MIN = 3;
const NODES_SPREAD = 5;
/** The number of nodes beyond those needed for the replicas, so that some can leave. */
const SPARE_NODES = 2;
/** The time after the faults in which all nodes finish rebuilding and the replicas converge. */
const SETTLE_MS = 20_000;
const DAMAGE_EVERY_MS = 2000;
const DAMAGE_BITS_MAX = 40;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const scenarioRandom = random.split("everything");
  const count = NODES_MIN + scenarioRandom.nextBelow(NODES_SPREAD);
  const nodes = drawNodes(random.split("nodes"), count + SPARE_NODES);
  const { pendingNode, ring, ...drawn } = drawShape(random.split("shape"), nodes.slice(0, count));
  const { keyspace, ringNodes } = drawn;
  const { dc } = ringNodes.find((node) => (keyspace.replicas[node.dc] ?? 0) > 0)!;
  const spare = nodes.slice(count).map(({ id }) => ({ id, capacity: 1, rack: id, dc }));
  const shape: SimulatedCluster = {
    ...drawn,
    ringNodes: [...ringNodes, ...spare],
    keyspace: createKeyspace({ ...keyspace, durability: STORE_DURABILITY }),
    antiEntropy: {
      intervalMs: 1000 + scenarioRandom.nextBelow(4000),
      // How long a difference between replicas must persist before it is repaired.
      confirmMs: 100 + scenarioRandom.nextBelow(400),
    },
  };
  const joining = pickRemovableNodes(scenarioRandom, shape.ringNodes, keyspace.replicas);
  const leaving = pickRemovableNodes(scenarioRandom, shape.ringNodes, keyspace.replicas);
  const membersWithout = (absent: readonly NodeId[]): RingNode[] =>
    shape.ringNodes.filter(({ id }) => !absent.includes(id));
  const initialRing = planClusterRing(
    { ...shape, ringNodes: membersWithout(joining) },
    random.split("ring"),
  );
  const operations = drawOperations(random.split("operations"), {
    untilMs: virtualMs + CLIENT_GRACE_MS,
    hasDeletes: keyspace.conflicts === "lww" || preventsResurrection(shape),
    hasScans: shape.requestSettings.mode.repair !== "blocking",
  });
  const shapeWithRing = { ...shape, ring: initialRing };
  // All nodes form one set, since the ring changes and any node may become a key's replica.
  const holders = [listIds(shape.ringNodes)];
  const otherFaults = drawClusterFaults(random.split("faults"), shapeWithRing, holders, virtualMs);
  const damage = drawDamage(random.split("damage"), shapeWithRing, otherFaults, virtualMs);
  const faults = sortFaultsByTime([...otherFaults, ...damage]);
  const toTimeMs = (fraction: number): number => Math.floor(virtualMs * fraction);
  return {
    nodes,
    chaosMs: virtualMs,
    faults,
    operations,
    shape: shapeWithRing,
    diskLossesMax: computeDiskLossesMax(shapeWithRing),
    settleMs: SETTLE_MS,
    ringChanges: [
      {
        atMs: toTimeMs(0.05 + 0.2 * scenarioRandom.nextDouble()),
        members: listIds(membersWithout([])),
      },
      {
        atMs: toTimeMs(0.4 + 0.3 * scenarioRandom.nextDouble()),
        members: listIds(membersWithout(leaving)),
      },
    ],
  };
}

/**
 * Draws faults that flip bits in a disjoint subset of the keys (`share`) on each node, so that a
 * key loses at most one more copy.
 */
function drawDamage(
  random: RandomStream,
  { ringNodes, requestSettings, keyspace }: SimulatedCluster,
  otherFaults: readonly SimulatedFault[],
  untilMs: number,
): SimulatedFault[] {
  const lost = new Set(otherFaults.flatMap((it) => (it.kind === "disk-loss" ? [it.node] : [])));
  if (countAcknowledgedCopies(requestSettings.write, keyspace.replicas) < lost.size + 2) return [];
  const faults: SimulatedFault[] = [];
  for (let atMs = BOOTSTRAP_END_MS; atMs < untilMs; atMs += 1 + random.nextBelow(DAMAGE_EVERY_MS)) {
    const i = random.nextBelow(ringNodes.length);
    const share = [i, ringNodes.length] as const;
    const bits = 1 + random.nextBelow(DAMAGE_BITS_MAX);
    faults.push({ kind: "corruption", node: ringNodes[i]!.id, atMs, bits, share });
  }
  return faults;
}

/** Picks nodes that can leave while every data centre keeps at least one node per replica. */
function pickRemovableNodes(
  random: RandomStream,
  nodes: readonly RingNode[],
  replicas: ReplicationRule,
): NodeId[] {
  const removable: NodeId[] = [];
  const remaining = new Map<string, number>();
  for (const { dc } of nodes) remaining.set(dc, (remaining.get(dc) ?? 0) + 1);
  const first = random.nextBelow(nodes.length);
  for (let i = 0; i < nodes.length && removable.length < SPARE_NODES; i++) {
    const { id, dc } = nodes[(first + i) % nodes.length]!;
    if (remaining.get(dc)! <= Math.max(1, replicas[dc] ?? 0)) continue;
    remaining.set(dc, remaining.get(dc)! - 1);
    removable.push(id);
  }
  return removable;
}

function listIds(nodes: readonly RingNode[]): NodeId[] {
  return nodes.map(({ id }) => id);
}

export const everything = createClusterScenario({
  name: "everything",
  description: "the ring changes during disk losses, power losses, partitions and clock jumps",
  bugs: {
    "transfer-from-none": "a node takes over a partition without its keys",
    "ack-before-durable": "a replica acknowledges a write before it is on disk",
  },
  // The coverage labels of a completed ring change and a completed partition transfer.
  marks: ["a change of the ring came to its end", "a node has all that it takes over"],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { diskLossesBetweenRepairs: "W-1 nodes in total", membershipChanges: 2 },
  draw,
  createExtension: (plan) => new IndexChecker(plan),
  check: async (run, plan, indexes) => {
    const guarantees = { areReadsRegular: guaranteesRegularReads(plan.shape) };
    return {
      verdicts: [
        ...checkClusterGuarantees(run, plan, guarantees),
        checkRingChanges(run, plan),
        await indexes.finish(),
      ],
    };
  },
});
