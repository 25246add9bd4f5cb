// Scenario: deleted keys stay deleted, and their tombstones are eventually purged.
//
// Clients delete as often as they write, and some maintain queues of short-lived keys. In addition
// to random faults, each seed has one of the situations in which purging tombstones is hardest:
//
//   away   A node is down for longer than the others would keep tombstones.
//   off    As `away`, but the node is also removed from the ring, and rejoins with its old disk.
//   full   Some nodes are cut off, and fallback nodes take their writes. When they return, their
//          disks are full, so that hints cannot be delivered.
//   late   Links delay messages for long enough that a key may be written, deleted and purged.
//
// Then there are no requests for `idleMs`. After that, no node may hold a tombstone, or a key that
// belongs to other nodes.

import type { Verdict, Violation } from "../../checking/history.ts";
import { positionOf } from "../../ring/position.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { VersionState } from "../../versioning/dvv-set.ts";
import { createPolicy } from "../../versioning/policy.ts";
import { checkClusterGuarantees } from "../checkers/guarantees.ts";
import { CLIENT_GRACE_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { pick } from "../cluster/draw-shape.ts";
import {
  type ClusterPlan,
  createShape,
  guaranteesRegularReads,
  type PlannedRingChange,
  placeInOneDc,
  planClusterRing,
  type SimulatedCluster,
  sortByTimeAndSession,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawFaults, omitCrashes } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "slow-disk", "full-disk"] as const),
  ...(["kill", "kill-in-write", "power-loss"] as const),
];

const GRACE_MS = 3000;
/**
 * The conflict policies to draw from. Plain vector clocks are drawn less often than `dvv`, since
 * with them a delete may fail to remove values that its client had read.
 */
const CONFLICTS = ["dvv", "dvv", "lww", "vector-clock"] as const;
const TIMEOUT_MS = 1000;
/**
 * The number of grace periods in which all nodes hand off the keys that they do not own, and the
 * tombstone reaper polls all nodes twice.
 */
const IDLE_GRACE_PERIODS = 4;
/** Each of these sessions maintains a queue. */
const QUEUE_SESSIONS = [100, 101, 102];
const QUEUE_EVERY_MS = 300;
/** The maximum length of a queue. */
const QUEUE_LENGTH_MAX = 8;
const SITUATIONS = ["away", "off", "full", "late"] as const;

type Situation = (typeof SITUATIONS)[number];

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const nodes = drawNodes(random.split("nodes"), 4 + shapeRandom.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const situation = SITUATIONS[shapeRandom.nextBelow(SITUATIONS.length)]!;
  const baseShape = drawShape(shapeRandom, ids, situation);
  const operations = drawDeletes(random.split("operations"), virtualMs + CLIENT_GRACE_MS);
  const randomFaults = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    deadMax: 1,
    everyMs: 2000 + shapeRandom.nextBelow(2000),
    // With last-write-wins, clocks must differ by less than `graceMs` (docs/cluster/deletes.md).
    kinds: baseShape.keyspace.conflicts === "lww" ? KINDS : [...KINDS, "clock-jump"],
  });
  const options = { ids, untilMs: virtualMs, graceMs: GRACE_MS };
  return {
    nodes,
    chaosMs: virtualMs,
    operations,
    shape: { ...baseShape, ring: planClusterRing(baseShape, random.split("ring")) },
    idleMs: IDLE_GRACE_PERIODS * GRACE_MS + 10_000,
    ...drawSituation(situation, random.split("story"), options, randomFaults),
  };
}

function drawShape(
  random: RandomStream,
  ids: readonly NodeId[],
  situation: Situation,
): SimulatedCluster {
  const n = drawReplicas(random, situation);
  const write = drawWrite(random, n, situation);
  // In "away", sloppy quorums would make the reaper wait for the fallbacks of the dead node.
  const isSloppy = situation === "full" || (situation !== "away" && random.nextBelow(2) === 0);
  return createShape(placeInOneDc(ids), {
    keyspace: {
      replicas: { dc1: n },
      quorum: isSloppy ? "sloppy" : "strict",
      conflicts: pick(random, CONFLICTS),
    },
    requestSettings: {
      read: { count: random.nextBelow(3) === 0 ? 1 : n - write + 1 },
      write: { count: write },
      mode: {
        fanOut: random.nextBelow(2) === 0 ? "all" : "r",
        digests: true,
        repair: random.nextBelow(2) === 0 ? "background" : "off",
        hedge: false,
      },
    },
    timeoutMs: TIMEOUT_MS,
    attemptTimeoutMs: 300,
    antiEntropy: { intervalMs: 2000 + random.nextBelow(2000), graceMs: GRACE_MS },
  });
}

/** Draws N. */
function drawReplicas(random: RandomStream, situation: Situation): number {
  // With only two replicas, both can be on one side of a partition.
  if (situation === "full") return 2;
  // With three replicas, messages between two can be delayed while the third polls both.
  return situation === "late" ? 3 : 2 + random.nextBelow(2);
}

/** Draws W. */
function drawWrite(random: RandomStream, n: number, situation: Situation): number {
  // A replica cannot be removed while dead if it may have the only copy of an acknowledged write.
  if (situation === "off") return 2 + random.nextBelow(n - 1);
  // Deletes must succeed without a replica that is down or delayed.
  return 1 + random.nextBelow(situation === "full" ? n : n - 1);
}

/** Turns half of the writes into deletes, and adds the queues. */
export function drawDeletes(random: RandomStream, untilMs: number): PlannedOperation[] {
  const drawn = drawOperations(random, { untilMs, hasDeletes: true, hasScans: false });
  const operations = drawn.map((operation): PlannedOperation => {
    if (operation.f !== "put" || random.nextBelow(2) > 0) return operation;
    const { session, atMs, key } = operation;
    return { session, atMs, f: "delete", key };
  });
  const length = 1 + random.split("queue").nextBelow(QUEUE_LENGTH_MAX);
  for (const session of QUEUE_SESSIONS) {
    const formatKey = (i: number): string => `q${session}-${i}`;
    for (let i = 0; i * QUEUE_EVERY_MS < untilMs; i++) {
      const common = { session, atMs: i * QUEUE_EVERY_MS };
      operations.push({ ...common, f: "put", key: formatKey(i) });
      if (i >= length) operations.push({ ...common, f: "delete", key: formatKey(i - length) });
    }
  }
  return sortByTimeAndSession(operations);
}

interface SituationPlan {
  readonly faults: readonly SimulatedFault[];
  readonly ringChanges?: readonly PlannedRingChange[];
}

interface SituationOptions {
  readonly ids: readonly NodeId[];
  /** All faults end before this time. */
  readonly untilMs: number;
  /** The tombstone reaper's grace period. Messages are delayed by less than half of it. */
  readonly graceMs: number;
}

const CLOG_EVERY_MS = 250;

/**
 * @param randomFaults added to the result, except for crashes of the nodes that the situation uses
 */
function drawSituation(
  situation: Situation,
  random: RandomStream,
  options: SituationOptions,
  randomFaults: readonly SimulatedFault[],
): SituationPlan {
  switch (situation) {
    case "away":
    case "off":
      return drawCrash(situation, random, options, randomFaults);
    case "full":
      return drawPartition(random, options, randomFaults);
    case "late":
      return { faults: sortFaultsByTime([...randomFaults, ...drawClogs(random, options)]) };
  }
}

function drawCrash(
  situation: Situation,
  random: RandomStream,
  { ids, untilMs }: SituationOptions,
  randomFaults: readonly SimulatedFault[],
): SituationPlan {
  const node = ids[random.nextBelow(ids.length)]!;
  // Clients with requests in flight to the node first wait a few seconds for a response.
  const atMs = drawStartMs(random, untilMs);
  const forMs = untilMs - atMs;
  const faults = sortFaultsByTime([
    ...omitCrashes(randomFaults, [node]),
    { kind: "kill", atMs, forMs, node },
  ]);
  if (situation === "away") return { faults };
  const members = ids.filter((id) => id !== node);
  return {
    faults,
    ringChanges: [
      // `gone` declares the node dead, so that the ring change does not wait for it.
      { atMs: atMs + 200, members, gone: [node] },
      { atMs: atMs + forMs, members: ids },
    ],
  };
}

/** Both sides accept writes, even for keys whose replicas are all on the other side. */
function drawPartition(
  random: RandomStream,
  { ids, untilMs, graceMs }: SituationOptions,
  randomFaults: readonly SimulatedFault[],
): SituationPlan {
  const first = random.nextBelow(ids.length);
  const group = ids.map((_, i) => ids[(first + i) % ids.length]!).slice(0, ids.length >> 1);
  const atMs = drawStartMs(random, untilMs);
  const forMs = Math.min(graceMs / 2 + random.nextBelow(graceMs), Math.ceil(untilMs / 2));
  const endMs = atMs + forMs;
  const fullMs = Math.min(graceMs, untilMs - endMs);
  const full = group.map((node): SimulatedFault => {
    return { kind: "full-disk", atMs: endMs, forMs: fullMs, node, freeBytes: 0 };
  });
  // A disk can be full only while its node runs (nemesis.ts).
  const all = [...omitCrashes(randomFaults, group), ...full];
  return { faults: sortFaultsByTime([...all, { kind: "partition", atMs, forMs, group }]) };
}

function drawClogs(
  random: RandomStream,
  { ids, untilMs, graceMs }: SituationOptions,
): SimulatedFault[] {
  const clogs: SimulatedFault[] = [];
  const longestMs = Math.floor(0.48 * graceMs);
  for (let atMs = 1; atMs < untilMs - longestMs; atMs += CLOG_EVERY_MS) {
    const from = random.nextBelow(ids.length);
    const to = (from + 1 + random.nextBelow(ids.length - 1)) % ids.length;
    const forMs = longestMs - random.nextBelow(longestMs >> 2);
    clogs.push({ kind: "clog", atMs, forMs, from: ids[from]!, to: ids[to]! });
  }
  return clogs;
}

function drawStartMs(random: RandomStream, untilMs: number): number {
  return 1 + random.nextBelow(Math.ceil(untilMs / 8));
}

/**
 * Checks that after the idle time no node stores a tombstone, or a key that it does not own. The
 * verdict's `operations` is the number of keys.
 */
async function checkPurged(
  { final, nodes, endRing }: Pick<ClusterRun, "final" | "nodes" | "endRing">,
  { keyspace }: SimulatedCluster,
): Promise<Verdict> {
  const { name, conflicts, replicas } = keyspace;
  const violations: Violation[] = [];
  if (conflicts === "linearizable") throw new Error("registers have no tombstones");
  const policy = createPolicy(conflicts);
  const lists = new PreferenceLists(endRing, replicas);
  for (const key of final.keys()) {
    const owners = lists.of(positionOf(Buffer.from(key))).nodes;
    const addViolation = (message: string): void => {
      violations.push({ message: `key ${key}: ${message}`, key, events: [] });
    };
    for (const [id, node] of nodes) {
      const set = await node.held(name, Buffer.from(key));
      if (set === undefined) continue;
      if (!owners.includes(id))
        addViolation(`${id} does not own the key, but has not handed it off`);
      const { siblings } = policy.read(policy.decode(set));
      if (siblings.some(({ state }) => state === VersionState.value)) continue;
      addViolation(`${id} has not purged the tombstone`);
    }
  }
  return { checker: "rest", operations: final.size, violations, undecided: [] };
}

function collectCounts({ world, final }: ClusterRun): Record<string, number> {
  // `keysForgotten` counts purged tombstones, `keysGivenBack` counts keys handed off to their
  // owners, and `timesStopped` counts the reaper's reports that it waits for members that are down.
  const counts = { keysUsed: final.size, keysForgotten: 0, keysGivenBack: 0, timesStopped: 0 };
  for (const { event } of world.nodeEvents) {
    if (event.kind === "tombstones-reaped") counts.keysForgotten += event.keys;
    if (event.kind === "given-back") counts.keysGivenBack += event.keys;
    if (event.kind === "reaping-stopped") counts.timesStopped++;
  }
  return counts;
}

export const deletes = createClusterScenario({
  name: "deletes",
  description: "deleted keys stay deleted, and tombstones are purged once all nodes agree",
  bugs: {
    "reap-after-time": "tombstones are purged after a fixed time",
    "reap-asks-replicas-alone": "the reaper does not query fallback nodes",
    "reap-asks-who-is-up": "the reaper does not wait for nodes that are down",
    "reap-at-once": "the reaper does not wait for messages in flight",
    "reap-whatever-is-there":
      "the reaper also purges writes made after the nodes confirmed the tombstone",
    "old-members-keep-all": "a node that rejoins the ring keeps its old data",
    "give-back-unasked": "a node drops versions without checking that their owners have them",
  },
  // The coverage label of a completed ring change.
  marks: ["a change of the ring came to its end"],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { machinesDownAtOnce: 2, diskLosses: 0 },
  draw,
  check: async (run, plan) => {
    const { shape } = plan;
    const hasExactDeletes = shape.keyspace.conflicts !== "vector-clock";
    const guarantees = {
      areReadsRegular: hasExactDeletes && guaranteesRegularReads(shape),
      areTombstonesPurged: true,
    };
    const verdicts = [
      ...checkClusterGuarantees(run, plan, guarantees),
      await checkPurged(run, shape),
    ];
    return { verdicts, counts: collectCounts(run) };
  },
  computeMetrics: (counts) => counts,
});
