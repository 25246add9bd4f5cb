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
import { createKeyspace } from "../../keyspace.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import { positionOf } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { VersionState } from "../../versioning/dvv-set.ts";
import { createPolicy } from "../../versioning/policy.ts";
import { ASK_AFTER_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { clusterScenario } from "../cluster/cluster-scenario.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import {
  byTime,
  byTimeAndSession,
  type ClusterPlan,
  inOneCentre,
  isRegular,
  LONG_ABSENCE,
  type RingChangeAsked,
  ringOfCluster,
  type SimulatedCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import { judgeCluster } from "../judges/promises.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { DEATHS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "slow-disk", "full-disk"] as const),
  ...(["kill", "kill-in-write", "power-loss"] as const),
];

const GRACE_MS = 3000;
/** Plain vector clocks are drawn less often, since a delete may leave values that it has seen. */
const CONFLICTS = ["dvv", "dvv", "lww", "vector-clock"] as const;
const TIMEOUT_MS = 1000;
/**
 * The number of grace periods in which all nodes hand off the keys that they do not own, and the
 * tombstone reaper polls all nodes twice.
 */
const REST_GRACES = 4;
/** Each of these sessions maintains a queue. */
const QUEUE_SESSIONS = [100, 101, 102];
const QUEUE_EVERY_MS = 300;
/** The maximum length of a queue. */
const QUEUE_LENGTH_MAX = 8;
const STORIES = ["away", "off", "full", "late"] as const;

type Story = (typeof STORIES)[number];

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const own = random.split("shape");
  const nodes = drawNodes(random.split("nodes"), 4 + own.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const story = STORIES[own.nextBelow(STORIES.length)]!;
  const bare = drawShape(own, ids, story);
  const operations = drawDeletes(random.split("operations"), virtualMs + ASK_AFTER_MS);
  const others = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    deadMax: 1,
    everyMs: 2000 + own.nextBelow(2000),
    // With last-write-wins, clocks must differ by less than `graceMs` (docs/deletes.md).
    kinds: bare.keyspace.conflicts === "lww" ? KINDS : [...KINDS, "clock-jump"],
  });
  const place = { ids, untilMs: virtualMs, graceMs: GRACE_MS };
  return {
    nodes,
    chaosMs: virtualMs,
    operations,
    shape: { ...bare, ring: ringOfCluster(bare, random.split("ring")) },
    restMs: REST_GRACES * GRACE_MS + 10_000,
    ...drawStory(story, random.split("story"), place, others),
  };
}

function drawShape(random: RandomStream, ids: readonly NodeId[], story: Story): SimulatedCluster {
  const n = drawReplicas(random, story);
  const write = drawWrite(random, n, story);
  // In "away", sloppy quorums would make the reaper wait for the fallbacks of the dead node.
  const isSloppy = story === "full" || (story !== "away" && random.nextBelow(2) === 0);
  return {
    ringNodes: inOneCentre(ids),
    ...USUAL_CLUSTER,
    keyspace: createKeyspace({
      name: "data",
      replicas: { dc1: n },
      requestMemory: LONG_ABSENCE.requestMemory,
      quorum: isSloppy ? "sloppy" : "strict",
      conflicts: CONFLICTS[random.nextBelow(CONFLICTS.length)]!,
    }),
    ask: {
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
    antiEntropy: { intervalMs: 2000 + random.nextBelow(2000), confirmMs: 200, graceMs: GRACE_MS },
  };
}

/** Draws N. */
function drawReplicas(random: RandomStream, story: Story): number {
  // With only two replicas, both can be on one side of a partition.
  if (story === "full") return 2;
  // With three replicas, messages between two can be delayed while the third polls both.
  return story === "late" ? 3 : 2 + random.nextBelow(2);
}

/** Draws W. */
function drawWrite(random: RandomStream, n: number, story: Story): number {
  // A replica cannot be removed while dead if it may have the only copy of an acknowledged write.
  if (story === "off") return 2 + random.nextBelow(n - 1);
  // Deletes must succeed without a replica that is down or delayed.
  return 1 + random.nextBelow(story === "full" ? n : n - 1);
}

/** Turns half of the writes into deletes, and adds the queues. */
function drawDeletes(random: RandomStream, untilMs: number): PlannedOperation[] {
  const drawn = drawOperations(random, { untilMs, hasDeletes: true, hasScans: false });
  const operations = drawn.map((operation): PlannedOperation => {
    if (operation.f !== "put" || random.nextBelow(2) > 0) return operation;
    const { session, atMs, key } = operation;
    return { session, atMs, f: "delete", key };
  });
  const length = 1 + random.split("queue").nextBelow(QUEUE_LENGTH_MAX);
  for (const session of QUEUE_SESSIONS) {
    const keyOf = (i: number): string => `q${session}-${i}`;
    for (let i = 0; i * QUEUE_EVERY_MS < untilMs; i++) {
      const at = { session, atMs: i * QUEUE_EVERY_MS };
      operations.push({ ...at, f: "put", key: keyOf(i) });
      if (i >= length) operations.push({ ...at, f: "delete", key: keyOf(i - length) });
    }
  }
  return byTimeAndSession(operations);
}

interface StoryPart {
  readonly faults: readonly SimulatedFault[];
  readonly ringChanges?: readonly RingChangeAsked[];
}

interface StoryFrame {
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
function drawStory(
  story: Story,
  random: RandomStream,
  place: StoryFrame,
  others: readonly SimulatedFault[],
): StoryPart {
  switch (story) {
    case "away":
    case "off":
      return drawDeath(story, random, place, others);
    case "full":
      return drawCut(random, place, others);
    case "late":
      return { faults: byTime([...others, ...drawClogs(random, place)]) };
  }
}

/** Returns the faults without the crashes of these nodes. */
function sparing(
  faults: readonly SimulatedFault[],
  nodes: readonly NodeId[],
): readonly SimulatedFault[] {
  return faults.filter((fault) => {
    return !DEATHS.has(fault.kind) || !("node" in fault) || !nodes.includes(fault.node);
  });
}

function drawDeath(
  story: Story,
  random: RandomStream,
  { ids, untilMs }: StoryFrame,
  others: readonly SimulatedFault[],
): StoryPart {
  const node = ids[random.nextBelow(ids.length)]!;
  // Clients with requests in flight to the node first wait a few seconds for a response.
  const atMs = beginOf(random, untilMs);
  const forMs = Math.min(untilMs - atMs, LONG_ABSENCE.maxMs);
  const faults = byTime([...sparing(others, [node]), { kind: "kill", atMs, forMs, node }]);
  if (story === "away") return { faults };
  const members = ids.filter((id) => id !== node);
  return {
    faults,
    ringChanges: [
      { atMs: atMs + 200, members, gone: [node] },
      { atMs: atMs + forMs, members: ids },
    ],
  };
}

/** Both sides accept writes, even for keys whose replicas are all on the other side. */
function drawCut(
  random: RandomStream,
  { ids, untilMs, graceMs }: StoryFrame,
  others: readonly SimulatedFault[],
): StoryPart {
  const first = random.nextBelow(ids.length);
  const group = ids.map((_, i) => ids[(first + i) % ids.length]!).slice(0, ids.length >> 1);
  const atMs = beginOf(random, untilMs);
  const forMs = Math.min(graceMs / 2 + random.nextBelow(graceMs), Math.ceil(untilMs / 2));
  const endMs = atMs + forMs;
  const fullMs = Math.min(graceMs, untilMs - endMs);
  const full = group.map((node): SimulatedFault => {
    return { kind: "full-disk", atMs: endMs, forMs: fullMs, node, freeBytes: 0 };
  });
  // A disk can be full only while its node runs (nemesis.ts).
  const all = [...sparing(others, group), ...full];
  return { faults: byTime([...all, { kind: "partition", atMs, forMs, group }]) };
}

function drawClogs(random: RandomStream, { ids, untilMs, graceMs }: StoryFrame): SimulatedFault[] {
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

function beginOf(random: RandomStream, untilMs: number): number {
  return 1 + random.nextBelow(Math.ceil(untilMs / 8));
}

/**
 * Checks that no tombstones or foreign keys remain after the idle time. `operations` counts keys.
 */
async function judgeRest(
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
    const tell = (message: string): void => {
      violations.push({ message: `key ${key}: ${message}`, key, events: [] });
    };
    for (const [id, node] of nodes) {
      const set = await node.held(name, Buffer.from(key));
      if (set === undefined) continue;
      if (!owners.includes(id)) tell(`${id} does not own the key, but has not handed it off`);
      const { siblings } = policy.read(policy.decode(set));
      if (siblings.some(({ state }) => state === VersionState.value)) continue;
      tell(`${id} has not purged the tombstone`);
    }
  }
  return { checker: "rest", operations: final.size, violations, undecided: [] };
}

function countsOf({ world, final }: ClusterRun): Record<string, number> {
  const counts = { keysUsed: final.size, keysForgotten: 0, keysGivenBack: 0, timesStopped: 0 };
  for (const { event } of world.nodeEvents) {
    if (event.kind === "tombstones-reaped") counts.keysForgotten += event.keys;
    if (event.kind === "given-back") counts.keysGivenBack += event.keys;
    if (event.kind === "reaping-stopped") counts.timesStopped++;
  }
  return counts;
}

export const deletes = clusterScenario({
  name: "deletes",
  description: "deleted keys stay deleted, and tombstones are purged once all nodes agree",
  bugs: [
    { name: "reap-after-time", description: "tombstones are purged after a fixed time" },
    { name: "reap-asks-replicas-alone", description: "the reaper does not query fallback nodes" },
    {
      name: "reap-asks-who-is-up",
      description: "the reaper does not wait for nodes that are down",
    },
    { name: "reap-at-once", description: "the reaper does not wait for messages in flight" },
    {
      name: "reap-whatever-is-there",
      description: "the reaper also purges writes made after the confirmation",
    },
    {
      name: "old-members-keep-all",
      description: "a node that rejoins the ring keeps its old data",
    },
    {
      name: "give-back-unasked",
      description: "a node drops versions without checking that their owners have them",
    },
  ],
  // The coverage label of a completed ring change.
  marks: ["a change of the ring came to its end"],
  envelope: { machinesDownAtOnce: 2, diskLosses: 0 },
  draw,
  judge: async (run, plan) => {
    const { shape } = plan;
    const isSure = shape.keyspace.conflicts !== "vector-clock";
    const claims = { areReadsRegular: isSure && isRegular(shape), areDeletesForgotten: true };
    const verdicts = [...judgeCluster(run, plan, claims), await judgeRest(run, shape)];
    return { verdicts, counts: countsOf(run) };
  },
  figures: (counts) => ({ ...(counts as Readonly<Record<string, number>>) }),
});
