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

import { createKeyspace } from "../../keyspace.ts";
import { idealShare, movedShare, movesBetween } from "../../ring/plan.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { ReplicationRule, RingNode } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { ASK_AFTER_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { clusterScenario } from "../cluster/cluster-scenario.ts";
import { withNearClocks } from "../cluster/draw-faults.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import {
  type AskMode,
  byTime,
  type ClusterPlan,
  isRegular,
  type RingChangeAsked,
  ringOfCluster,
  type SimulatedCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import { share } from "../judges/claims.ts";
import { judgeChanges, judgeCluster } from "../judges/promises.ts";
import type { Counts } from "../outcome.ts";
import type { Figures, Scenario } from "../scenario.ts";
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
const MOVING_MAX = 2;
/** An anti-entropy interval that is longer than a run. */
const SELDOM_MS = 600_000;
/** How long clients write the same keys before they switch to new ones. */
const AT_WORK_MS = 4000;
/** The approximate time for which replicas are partitioned away before a change. */
const CUT_MS = 1500;
/** The times at which ring changes are requested, as fractions of the run. */
const CHANGES_AT: readonly number[] = [0.1, 0.35, 0.6];

const BUGS: Scenario["bugs"] = [
  {
    name: "step-before-all-know",
    description: "a step of a ring change ends before all members have learnt of it",
  },
  {
    name: "transfer-from-none",
    description: "a node takes over a partition without fetching its keys",
  },
  {
    name: "transfer-without-the-dead",
    description: "a transfer does not wait for a replica that is down",
  },
  { name: "transfer-not-resumed", description: "an interrupted transfer does not resume" },
];

/** @param isScaleOut true if the first change adds nodes, false if it removes nodes */
function drawScale(isOut: boolean, random: RandomStream, virtualMs: number): ClusterPlan {
  const own = random.split("shape");
  const nodes = drawNodes(random.split("nodes"), NODES_MIN + own.nextBelow(NODES_SPREAD));
  const ringNodes = drawPlaces(own, nodes);
  const replicas = drawReplicas(own, ringNodes);
  const few = withoutSome(own, ringNodes, replicas);
  const bare: SimulatedCluster = {
    ...USUAL_CLUSTER,
    ringNodes: isOut ? few : ringNodes,
    partitions: 16 + 16 * own.nextBelow(2),
    // `requestMemory` is the number of request ids kept per key to detect retries.
    keyspace: createKeyspace({
      name: "data",
      replicas,
      requestMemory: 64,
      conflicts: own.nextBelow(4) === 0 ? "lww" : "dvv",
      quorum: own.nextBelow(5) === 0 ? "sloppy" : "strict",
    }),
    ask: drawAsk(own, replicas),
    ...(own.nextBelow(2) === 0 ? { hints: { countMax: 0 } } : {}),
    antiEntropy: { intervalMs: own.nextBelow(3) === 0 ? 3000 : SELDOM_MS, confirmMs: 200 },
  };
  const drawn = drawFaults(random.split("faults"), {
    nodes: nodes.map(({ id }) => id),
    chaosMs: virtualMs,
    kinds: KINDS,
    deadMax: 1 + own.nextBelow(3),
    everyMs: 400 + own.nextBelow(1000),
  });
  const faults = bare.keyspace.conflicts === "lww" ? withNearClocks(drawn) : drawn;
  const operations = drawOperations(random.split("operations"), {
    // No scans, because a scan would also return the keys of other periods.
    untilMs: virtualMs + ASK_AFTER_MS,
    hasDeletes: true,
    hasScans: false,
  }).map((operation, i) => {
    const spell = Math.floor(operation.atMs / AT_WORK_MS);
    const isLate = operation.f === "get" && i % 2 === 0 && spell > 0;
    return { ...operation, key: `${operation.key}.${isLate ? spell - 1 : spell}` };
  });
  const ringChanges = CHANGES_AT.map((share, i): RingChangeAsked => {
    const members = i === 0 ? (isOut ? ringNodes : few) : withoutSome(own, ringNodes, replicas);
    const atMs = Math.floor(virtualMs * (share + 0.1 * own.nextDouble()));
    return { atMs, members: members.map(({ id }) => id), ...drawTwist(own, i, ringNodes) };
  });
  const ring = ringOfCluster(bare, random.split("ring"));
  const lists = new PreferenceLists(ring, replicas);
  const trials = ringChanges.flatMap(({ atMs }) => drawTrial(own, atMs, virtualMs, lists));
  return {
    nodes,
    chaosMs: virtualMs,
    operations,
    ringChanges,
    faults: byTime([...faults, ...trials]),
    shape: { ...bare, ringNodes, ring },
  };
}

/**
 * Partitions away all but one replica of some keys, before a ring change and possibly overlapping
 * it. The remaining replica is killed when the change begins.
 */
function drawTrial(
  random: RandomStream,
  changeMs: number,
  untilMs: number,
  lists: PreferenceLists,
): SimulatedFault[] {
  const { nodes } = lists.at(random.nextBelow(lists.ring.tokens.length));
  const keeper = nodes[random.nextBelow(nodes.length)]!;
  const group = nodes.filter((node) => node !== keeper);
  const forMs = CUT_MS / 2 + random.nextBelow(CUT_MS);
  const deadMs = Math.min(2 * CUT_MS, untilMs - changeMs);
  return [
    { kind: "partition", atMs: Math.max(1, changeMs - CUT_MS), forMs, group },
    { kind: "kill", atMs: changeMs, forMs: deadMs, node: keeper },
  ];
}

/** Places the nodes in one or two data centres, and in racks. */
function drawPlaces(random: RandomStream, nodes: ClusterPlan["nodes"]): RingNode[] {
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
function withoutSome(
  random: RandomStream,
  nodes: readonly RingNode[],
  replicas: ReplicationRule,
): readonly RingNode[] {
  const left = [...nodes];
  for (let i = random.nextBelow(MOVING_MAX); i < MOVING_MAX; i++) {
    const { id, dc } = left[random.nextBelow(left.length)]!;
    if (left.filter((node) => node.dc === dc).length <= replicas[dc]!) continue;
    left.splice(
      left.findIndex((node) => node.id === id),
      1,
    );
  }
  return left;
}

/**
 * Draws the read and write settings. In most seeds the quorums overlap; in at least half, W is 1.
 */
function drawAsk(random: RandomStream, replicas: ReplicationRule): AskMode {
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
function drawTwist(
  random: RandomStream,
  change: number,
  nodes: readonly RingNode[],
): Pick<RingChangeAsked, "capacities" | "givenUpAfterMs"> {
  const capacities: Record<NodeId, number> = {};
  if (random.nextBelow(2) === 0) {
    capacities[nodes[random.nextBelow(nodes.length)]!.id] = 1 + random.nextBelow(4);
  }
  const isGivenUp = change > 0 && random.nextBelow(4) === 0;
  return { capacities, ...(isGivenUp ? { givenUpAfterMs: random.nextBelow(1500) } : {}) };
}

function countsOf({ rings, taken, world }: ClusterRun): Counts {
  let [moved, ideal, changes] = [0, 0, 0];
  const inOrder = [...new Map(rings.map((ring) => [ring.epoch, ring])).values()];
  inOrder.sort((a, b) => a.epoch - b.epoch);
  inOrder.forEach((ring, i) => {
    const before = inOrder[i - 1];
    if (before === undefined) return;
    changes++;
    moved += movedShare(movesBetween(before, ring));
    ideal += idealShare(before.nodes, ring.nodes);
  });
  const sums = { changes, movedShare: moved, idealShare: ideal, ...timesOf(world) };
  return { ...sums, keysTaken: taken.keys, bytesTaken: taken.bytes };
}

/**
 * Counts the completed and the aborted ring changes, and sums the duration of the completed ones in
 * seconds: from when the first node learns of the change until the first node learns of its end.
 */
function timesOf({ nodeEvents: told }: World): Counts {
  const steps = new Map<number, { readonly step: string; readonly atMs: number }>();
  for (const { event } of told) {
    if (event.kind === "plan" && !steps.has(event.epoch)) steps.set(event.epoch, event);
  }
  let [secondsToSettle, settled, givenUp] = [0, 0, 0];
  for (const [epoch, { step, atMs }] of steps) {
    if (step === "stable" && steps.get(epoch - 1)?.step === "transfer") givenUp++;
    const begun = steps.get(epoch - 2);
    if (step !== "stable" || begun?.step !== "transfer") continue;
    secondsToSettle += (atMs - begun.atMs) / 1000;
    settled++;
  }
  return { secondsToSettle, settled, givenUp };
}

function figures(counts: Counts): Figures {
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
    movedAgainstIdeal: share(moved, ideal),
    secondsToSettle: share(secondsToSettle, settled),
  };
}

function scenarioOf(name: string, description: string, isOut: boolean): Scenario {
  return clusterScenario({
    name,
    description,
    bugs: BUGS,
    // Labels passed to `probes.mark`; the result reports how often each was reached.
    marks: [
      "a change of the ring came to its end",
      "a change of the ring was given up",
      "a node has all that it takes over",
    ],
    envelope: { diskLosses: 0, membershipChanges: 3 },
    draw: (random, virtualMs) => drawScale(isOut, random, virtualMs),
    judge: (run, plan) => {
      const claims = { areReadsRegular: isRegular(plan.shape) };
      const verdicts = [...judgeCluster(run, plan, claims), judgeChanges(run, plan)];
      return { verdicts, counts: countsOf(run) };
    },
    figures,
  });
}

export const scaleOut = scenarioOf(
  "scale-out",
  "nodes join, are replaced or get new weights, under load and faults: no write is lost",
  true,
);

export const scaleIn = scenarioOf(
  "scale-in",
  "nodes leave, are replaced or get new weights, under load and faults: no write is lost",
  false,
);
