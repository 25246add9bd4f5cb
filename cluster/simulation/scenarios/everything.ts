// Scenario: all repair and membership mechanisms run at the same time. Nodes join and leave during
// disk losses, corruption, power losses, partitions and clock jumps. Hinted handoff, anti-entropy,
// transfers, rebuilds and tombstone purging run concurrently with requests.
//
// Settings are random as in the default scenario, but everything that a node needs to recover
// without an operator is enabled. The guarantee is therefore stronger: reads stay regular despite
// lost disks.

import { createKeyspace } from "../../keyspace.ts";
import type { ReplicationRule, RingNode } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { ASK_AFTER_MS } from "../cluster/cluster-run.ts";
import { clusterScenario } from "../cluster/cluster-scenario.ts";
import { diskLossesMaxOf, drawClusterFaults } from "../cluster/draw-faults.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { drawShape } from "../cluster/draw-shape.ts";
import { FOUNDED_MS } from "../cluster/loss-guard.ts";
import {
  byTime,
  type ClusterPlan,
  isRegular,
  ringOfCluster,
  type SimulatedCluster,
} from "../cluster/plan.ts";
import { copiesOf } from "../cluster/quorums.ts";
import { judgeChanges, judgeCluster, keepsAntichains } from "../judges/promises.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes, STORE_DURABILITY } from "../world/stores.ts";

const NODES_MIN = 3;
const NODES_SPREAD = 5;
/** The number of nodes beyond those needed for the replicas, so that some can leave. */
const SPARE = 2;
/** The time after the faults in which all nodes finish rebuilding and the replicas converge. */
const CALM_MS = 20_000;
const DAMAGE_EVERY_MS = 2000;
const DAMAGE_BITS_MAX = 40;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const own = random.split("everything");
  const count = NODES_MIN + own.nextBelow(NODES_SPREAD);
  const nodes = drawNodes(random.split("nodes"), count + SPARE);
  const { pendingNode, ring, ...drawn } = drawShape(random.split("shape"), nodes.slice(0, count));
  const { keyspace, ringNodes } = drawn;
  const { dc } = ringNodes.find((node) => (keyspace.replicas[node.dc] ?? 0) > 0)!;
  const spare = nodes.slice(count).map(({ id }) => ({ id, capacity: 1, rack: id, dc }));
  const shape: SimulatedCluster = {
    ...drawn,
    ringNodes: [...ringNodes, ...spare],
    keyspace: createKeyspace({ ...keyspace, durability: STORE_DURABILITY }),
    antiEntropy: { intervalMs: 1000 + own.nextBelow(4000), confirmMs: 100 + own.nextBelow(400) },
  };
  const moving = movingOf(own, shape.ringNodes, keyspace.replicas);
  const movingNext = movingOf(own, shape.ringNodes, keyspace.replicas);
  const membersWithout = (absent: readonly NodeId[]): RingNode[] =>
    shape.ringNodes.filter(({ id }) => !absent.includes(id));
  const first = ringOfCluster(
    { ...shape, ringNodes: membersWithout(moving) },
    random.split("ring"),
  );
  const operations = drawOperations(random.split("operations"), {
    untilMs: virtualMs + ASK_AFTER_MS,
    hasDeletes: keyspace.conflicts === "lww" || keepsAntichains(shape),
    hasScans: shape.ask.mode.repair !== "blocking",
  });
  const whole = { ...shape, ring: first };
  const others = drawClusterFaults(random.split("faults"), whole, allHolders(whole), virtualMs);
  const damage = drawDamage(random.split("damage"), whole, others, virtualMs);
  const faults = byTime([...others, ...damage]);
  const changeAt = (share: number): number => Math.floor(virtualMs * share);
  return {
    nodes,
    chaosMs: virtualMs,
    faults,
    operations,
    shape: whole,
    diskLossesMax: diskLossesMaxOf(whole),
    calmMs: CALM_MS,
    ringChanges: [
      { atMs: changeAt(0.05 + 0.2 * own.nextDouble()), members: idsOf(membersWithout([])) },
      { atMs: changeAt(0.4 + 0.3 * own.nextDouble()), members: idsOf(membersWithout(movingNext)) },
    ],
  };
}

/** Flips bits in a disjoint set of keys on each node, so that a key loses at most one more copy. */
function drawDamage(
  random: RandomStream,
  { ringNodes, ask, keyspace }: SimulatedCluster,
  others: readonly SimulatedFault[],
  untilMs: number,
): SimulatedFault[] {
  const lost = new Set(others.flatMap((it) => (it.kind === "disk-loss" ? [it.node] : [])));
  if (copiesOf(ask.write, keyspace.replicas) < lost.size + 2) return [];
  const faults: SimulatedFault[] = [];
  for (let atMs = FOUNDED_MS; atMs < untilMs; atMs += 1 + random.nextBelow(DAMAGE_EVERY_MS)) {
    const i = random.nextBelow(ringNodes.length);
    const share = [i, ringNodes.length] as const;
    const bits = 1 + random.nextBelow(DAMAGE_BITS_MAX);
    faults.push({ kind: "corruption", node: ringNodes[i]!.id, atMs, bits, share });
  }
  return faults;
}

/** Picks nodes that can leave while every data centre keeps at least one node per replica. */
function movingOf(
  random: RandomStream,
  nodes: readonly RingNode[],
  replicas: ReplicationRule,
): NodeId[] {
  const moving: NodeId[] = [];
  const left = new Map<string, number>();
  for (const { dc } of nodes) left.set(dc, (left.get(dc) ?? 0) + 1);
  const first = random.nextBelow(nodes.length);
  for (let i = 0; i < nodes.length && moving.length < SPARE; i++) {
    const { id, dc } = nodes[(first + i) % nodes.length]!;
    if (left.get(dc)! <= Math.max(1, replicas[dc] ?? 0)) continue;
    left.set(dc, left.get(dc)! - 1);
    moving.push(id);
  }
  return moving;
}

/** Returns all nodes as one set, since the ring changes and any node may become a key's replica. */
function allHolders({ ringNodes }: SimulatedCluster): (readonly NodeId[])[] {
  return [idsOf(ringNodes)];
}

function idsOf(nodes: readonly RingNode[]): NodeId[] {
  return nodes.map(({ id }) => id);
}

export const everything = clusterScenario({
  name: "everything",
  description: "the ring changes during disk losses, power losses, partitions and clock jumps",
  bugs: [
    { name: "transfer-from-none", description: "a node takes over a partition without its keys" },
    {
      name: "ack-before-durable",
      description: "a replica acknowledges a write before it is on disk",
    },
  ],
  // The coverage labels of a completed ring change and a completed partition transfer.
  marks: ["a change of the ring came to its end", "a node has all that it takes over"],
  envelope: { diskLossesBetweenRepairs: "W-1 nodes in total", membershipChanges: 2 },
  draw,
  judge: (run, plan) => {
    const claims = { areReadsRegular: isRegular(plan.shape) };
    return { verdicts: [...judgeCluster(run, plan, claims), judgeChanges(run, plan)] };
  },
});
