// Scenarios: nodes join a cluster under load (scale-out) or leave it (scale-in). Then the ring
// changes twice more: nodes are replaced or get a different weight, and some changes are aborted.
//
// All guarantees of the cluster must hold during the changes, and each change must complete. The
// plans are designed to expose bugs:
//
//  - In half of the seeds, W is 1 and reads usually query all replicas, so a lost copy is detected
//    immediately.
//  - Most seeds run anti-entropy only every ten minutes, longer than a run, and half store no
//    hints, so the ring change itself must transfer the keys.
//  - Several nodes are down at a time, so the change must wait for data that only those nodes have.
//  - Shortly before each change, all but one replica of some keys are partitioned away. When they
//    return, the remaining replica crashes, and it has the only copy of the latest writes.
//  - Every few seconds clients switch to new keys, because continuous writes to a key would hide
//    its loss. The old keys are still read during the next period, and again at the end.

import { sum } from "../../../engines/sum.ts";
import type { ReplicationRule, RingNode } from "../../ring/nodes.ts";
import { computeRingMoves, idealShare, movedShare } from "../../ring/plan.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { divideOrZero } from "../checkers/claims.ts";
import { checkClusterGuarantees, checkRingChanges } from "../checkers/guarantees.ts";
import { CLIENT_GRACE_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { limitClockSkew } from "../cluster/draw-faults.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import {
  type ClusterPlan,
  createShape,
  guaranteesRegularReads,
  type PlannedRingChange,
  planClusterRing,
  type SessionRequestSettings,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { Counts } from "../outcome.ts";
import type { PlantedBugs, Scenario, ScenarioMetrics } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";
import type { World } from "../world/world.ts";

const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "clog", "clog-node", "slow-node", "slow-disk"] as const),
  ...(["kill", "kill-in-write", "power-loss", "blackout", "clock-jump"] as const),
];

const NODES_MIN = 5;
const NODES_SPREAD = 4;
/** The maximum number of nodes that a change adds or removes. */
const CHANGED_NODES_MAX = 2;
/** An anti-entropy interval that is longer than a run. */
const RARE_ANTI_ENTROPY_MS = 600_000;
/** How long clients write the same keys before they switch to new ones. */
const KEY_PERIOD_MS = 4000;
/** The approximate time for which replicas are partitioned away before a change. */
const PARTITION_MS = 1500;
/** The times at which ring changes are requested, as fractions of the run. */
const CHANGE_TIME_FRACTIONS: readonly number[] = [0.1, 0.35, 0.6];

const BUGS: PlantedBugs = {
  "step-before-all-know": "a step of a ring change ends before all members have learnt of it",
  "transfer-from-none": "a node takes over a partition without fetching its keys",
  "transfer-without-the-dead": "a transfer does not wait for a replica that is down",
  "transfer-not-resumed": "an interrupted transfer does not resume",
};

/** @param isScaleOut true if the first change adds nodes, false if it removes nodes */
function drawScale(isScaleOut: boolean, random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const nodes = drawNodes(random.split("nodes"), NODES_MIN + shapeRandom.nextBelow(NODES_SPREAD));
  const ringNodes = drawTopology(shapeRandom, nodes);
  const replicas = drawReplicas(shapeRandom, ringNodes);
  const reducedNodes = removeRandomNodes(shapeRandom, ringNodes, replicas);
  const baseCluster = createShape(isScaleOut ? reducedNodes : ringNodes, {
    partitions: 16 + 16 * shapeRandom.nextBelow(2),
    keyspace: {
      replicas,
      conflicts: shapeRandom.nextBelow(4) === 0 ? "lww" : "dvv",
      quorum: shapeRandom.nextBelow(5) === 0 ? "sloppy" : "strict",
    },
    requestSettings: drawRequestMode(shapeRandom, replicas),
    ...(shapeRandom.nextBelow(2) === 0 ? { hints: { countMax: 0 } } : {}),
    antiEntropy: { intervalMs: shapeRandom.nextBelow(3) === 0 ? 3000 : RARE_ANTI_ENTROPY_MS },
  });
  const drawn = drawFaults(random.split("faults"), {
    nodes: nodes.map(({ id }) => id),
    chaosMs: virtualMs,
    kinds: KINDS,
    deadMax: 1 + shapeRandom.nextBelow(3),
    everyMs: 400 + shapeRandom.nextBelow(1000),
  });
  const faults = baseCluster.keyspace.conflicts === "lww" ? limitClockSkew(drawn) : drawn;
  const operations = drawPeriodOperations(random.split("operations"), virtualMs);
  const ringChanges = CHANGE_TIME_FRACTIONS.map((fraction, i): PlannedRingChange => {
    const members =
      i === 0
        ? isScaleOut
          ? ringNodes
          : reducedNodes
        : removeRandomNodes(shapeRandom, ringNodes, replicas);
    const atMs = Math.floor(virtualMs * (fraction + 0.1 * shapeRandom.nextDouble()));
    return {
      atMs,
      members: members.map(({ id }) => id),
      ...drawChangeOptions(shapeRandom, i, ringNodes),
    };
  });
  const ring = planClusterRing(baseCluster, random.split("ring"));
  const lists = new PreferenceLists(ring, replicas);
  const soleCopyFaults = ringChanges.flatMap(({ atMs }) =>
    drawSoleCopyFaults(shapeRandom, atMs, virtualMs, lists),
  );
  return {
    nodes,
    chaosMs: virtualMs,
    operations,
    ringChanges,
    faults: sortFaultsByTime([...faults, ...soleCopyFaults]),
    shape: { ...baseCluster, ringNodes, ring },
  };
}

/** Draws operations whose keys change every KEY_PERIOD_MS. Some reads use the previous keys. */
function drawPeriodOperations(random: RandomStream, virtualMs: number): ClusterPlan["operations"] {
  return drawOperations(random, {
    untilMs: virtualMs + CLIENT_GRACE_MS,
    hasDeletes: true,
    // No scans, because a scan would also return the keys of other periods.
    hasScans: false,
  }).map((operation, i) => {
    const period = Math.floor(operation.atMs / KEY_PERIOD_MS);
    const readsPreviousPeriod = operation.f === "get" && i % 2 === 0 && period > 0;
    return { ...operation, key: `${operation.key}.${readsPreviousPeriod ? period - 1 : period}` };
  });
}

/**
 * Partitions away all but one replica of some keys, before a ring change and possibly overlapping
 * it. The remaining replica is killed when the change begins.
 */
function drawSoleCopyFaults(
  random: RandomStream,
  changeMs: number,
  untilMs: number,
  lists: PreferenceLists,
): SimulatedFault[] {
  const { nodes } = lists.at(random.nextBelow(lists.ring.tokens.length));
  const soleReplica = nodes[random.nextBelow(nodes.length)]!;
  const group = nodes.filter((node) => node !== soleReplica);
  const forMs = PARTITION_MS / 2 + random.nextBelow(PARTITION_MS);
  const downtimeMs = Math.min(2 * PARTITION_MS, untilMs - changeMs);
  return [
    { kind: "partition", atMs: Math.max(1, changeMs - PARTITION_MS), forMs, group },
    { kind: "kill", atMs: changeMs, forMs: downtimeMs, node: soleReplica },
  ];
}

/** Places the nodes in one or two data centres, and in racks. */
function drawTopology(random: RandomStream, nodes: ClusterPlan["nodes"]): RingNode[] {
  const centres = 1 + (random.nextBelow(3) === 0 ? 1 : 0);
  return nodes.map(({ id }, i) => {
    const capacity = 1 + random.nextBelow(2);
    return { id, capacity, rack: `r${i % 3}`, dc: `dc${1 + (i % centres)}` };
  });
}

/** Draws fewer replicas than nodes for each data centre, so that some nodes can leave. */
function drawReplicas(random: RandomStream, nodes: readonly RingNode[]): ReplicationRule {
  const centres = [...Map.groupBy(nodes, ({ dc }) => dc)];
  return Object.fromEntries(
    centres.map(([dc, { length }]) => [dc, Math.min(length - 1, 1 + random.nextBelow(3))]),
  );
}

/** Removes some nodes, but leaves enough for all replicas. */
function removeRandomNodes(
  random: RandomStream,
  nodes: readonly RingNode[],
  replicas: ReplicationRule,
): readonly RingNode[] {
  const remaining = [...nodes];
  for (let i = random.nextBelow(CHANGED_NODES_MAX); i < CHANGED_NODES_MAX; i++) {
    const { id, dc } = remaining[random.nextBelow(remaining.length)]!;
    if (remaining.filter((node) => node.dc === dc).length <= replicas[dc]!) continue;
    remaining.splice(
      remaining.findIndex((node) => node.id === id),
      1,
    );
  }
  return remaining;
}

/**
 * Draws the read and write settings. In most seeds the quorums overlap; in at least half, W is 1.
 */
function drawRequestMode(random: RandomStream, replicas: ReplicationRule): SessionRequestSettings {
  const n = Object.values(replicas).reduce((sum, count) => sum + count, 0);
  const write = random.nextBelow(2) === 0 ? 1 : 1 + random.nextBelow(n);
  const read = random.nextBelow(4) === 0 ? 1 : n - write + 1;
  return {
    read: { count: read },
    write: { count: write },
    mode: {
      fanOut: random.nextBelow(2) === 0 ? "all" : "r",
      digests: random.nextBelow(2) === 0,
      repair: random.nextBelow(3) === 0 ? "background" : "off",
      hedge: false,
    },
  };
}

/** Randomly changes the weight of one node, and randomly aborts a change other than the first. */
function drawChangeOptions(
  random: RandomStream,
  change: number,
  nodes: readonly RingNode[],
): Pick<PlannedRingChange, "capacities" | "abortAfterMs"> {
  const capacities: Record<NodeId, number> = {};
  if (random.nextBelow(2) === 0) {
    capacities[nodes[random.nextBelow(nodes.length)]!.id] = 1 + random.nextBelow(4);
  }
  const isAborted = change > 0 && random.nextBelow(4) === 0;
  return { capacities, ...(isAborted ? { abortAfterMs: random.nextBelow(1500) } : {}) };
}

/**
 * Sums the fraction of the ring that moved (`movedShare`), the minimum that had to move
 * (`idealShare`), and the keys and bytes transferred (`keysTaken`, `bytesTaken`).
 */
function collectCounts({ rings, transferred, world }: ClusterRun): Counts {
  const inOrder = [...new Map(rings.map((ring) => [ring.epoch, ring])).values()];
  inOrder.sort((a, b) => a.epoch - b.epoch);
  const changes = inOrder.slice(1).map((after, i) => ({ before: inOrder[i]!, after }));
  const sums = {
    changes: changes.length,
    movedShare: sum(changes, ({ before, after }) => movedShare(computeRingMoves(before, after))),
    idealShare: sum(changes, ({ before, after }) => idealShare(before.nodes, after.nodes)),
    ...measureChangeTimes(world),
  };
  return { ...sums, keysTaken: transferred.keys, bytesTaken: transferred.bytes };
}

/**
 * Counts the completed (`settled`) and the aborted (`givenUp`) ring changes, and sums the duration
 * of the completed ones in seconds: from when the first node learns of the change until the first
 * node learns of its end. A "plan" event reports that a node has moved to the next step of a
 * change.
 */
function measureChangeTimes({ nodeEvents: events }: World): Counts {
  const steps = new Map<number, { readonly step: string; readonly atMs: number }>();
  for (const { event } of events) {
    if (event.kind === "plan" && !steps.has(event.epoch)) steps.set(event.epoch, event);
  }
  let secondsToSettle = 0;
  let settled = 0;
  let givenUp = 0;
  for (const [epoch, { step, atMs }] of steps) {
    if (step === "stable" && steps.get(epoch - 1)?.step === "transfer") givenUp++;
    const begun = steps.get(epoch - 2);
    if (step !== "stable" || begun?.step !== "transfer") continue;
    secondsToSettle += (atMs - begun.atMs) / 1000;
    settled++;
  }
  return { secondsToSettle, settled, givenUp };
}

function computeMetrics(counts: Counts): ScenarioMetrics {
  const {
    movedShare: moved = 0,
    idealShare: ideal = 0,
    secondsToSettle = 0,
    settled = 0,
    ...others
  } = counts as Readonly<Record<string, number>>;
  return {
    ...others,
    movedShare: moved,
    idealShare: ideal,
    movedAgainstIdeal: divideOrZero(moved, ideal),
    secondsToSettle: divideOrZero(secondsToSettle, settled),
  };
}

function createScaleScenario(name: string, description: string, isScaleOut: boolean): Scenario {
  return createClusterScenario({
    name,
    description,
    bugs: BUGS,
    // Labels passed to `probes.mark`. They count completed ring changes, aborted ring changes, and
    // nodes that have fetched all partitions that they take over.
    marks: [
      "a change of the ring came to its end",
      "a change of the ring was given up",
      "a node has all that it takes over",
    ],
    // The settings and fault limits within which the checked guarantees hold.
    envelope: { diskLosses: 0, membershipChanges: 3 },
    draw: (random, virtualMs) => drawScale(isScaleOut, random, virtualMs),
    check: (run, plan) => {
      const claims = { areReadsRegular: guaranteesRegularReads(plan.shape) };
      const verdicts = [...checkClusterGuarantees(run, plan, claims), checkRingChanges(run, plan)];
      return { verdicts, counts: collectCounts(run) };
    },
    computeMetrics,
  });
}

export const scaleOut = createScaleScenario(
  "scale-out",
  "nodes join, are replaced or get new weights, under load and faults: no write is lost",
  true,
);

export const scaleIn = createScaleScenario(
  "scale-in",
  "nodes leave, are replaced or get new weights, under load and faults: no write is lost",
  false,
);
