// Scenario: replicas lose their disks, including the counters with which they number their writes
// (their actor state). At the end, every acknowledged write must be present exactly once.
//
// Each seed begins with scripts: the shortest sequences of events that make an incorrect store
// fail. They use sessions 0 to 2, each of which can reach only the nodes that its script needs.
//
//   ms     script
//   1000   read from one replica: n3 is cut off, misses a write, and coordinates a read of it
//   2500   retry: the first response is lost, and another node receives the same put
//   4000   lost counter: n1 coordinates two blind writes, loses its disk, and coordinates a third
//          write before it has recovered the first two (basho/riak_kv issue 679)
//   7000   write to one replica: n1 is cut off, coordinates a write, and loses its disk
//
// Random faults and another disk loss follow, while other sessions read and write.

import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkClusterGuarantees } from "../checkers/guarantees.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import type { ClusterPlan } from "../cluster/plan.ts";
import {
  createShape,
  NO_REPAIR_READ_MODE,
  placeInOneDc,
  sortByTimeAndSession,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { DEFAULT_FAULT_KINDS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 3;
const QUORUM = 2;
const TIMEOUT_MS = 1500;
/** After this time without faults, a node that lost its disk has caught up. */
const REPAIR_MS = 6000;
const SCRIPTS_END_MS = 8000;
/** By this time the scripts have ended and their data loss is repaired. Random faults follow. */
const RANDOM_FAULTS_START_MS = SCRIPTS_END_MS + REPAIR_MS;

/** Drops all messages from the client of a session to these nodes. */
function blockClientLinks(session: number, nodes: readonly NodeId[], atMs: number, forMs: number) {
  const client = `client-s${session}`;
  return nodes.map((to): SimulatedFault => ({ kind: "one-way", from: client, to, atMs, forMs }));
}

const SCRIPTED_FAULTS: readonly SimulatedFault[] = [
  { kind: "partition", group: ["n3"], atMs: 1000, forMs: 1000 },
  ...blockClientLinks(1, ["n1", "n2"], 1000, 1000),
  ...["n1", "n2", "n3"].map((from): SimulatedFault => {
    return { kind: "one-way", from, to: "client-s2", atMs: 2500, forMs: 500 };
  }),
  ...blockClientLinks(0, ["n2", "n3"], 3900, SCRIPTS_END_MS - 3900),
  { kind: "disk-loss", node: "n1", atMs: 4500, forMs: 100 },
  { kind: "slow-node", node: "n2", atMs: 4500, forMs: 1500, factor: 200 },
  { kind: "slow-node", node: "n3", atMs: 4500, forMs: 1500, factor: 200 },
  { kind: "partition", group: ["n1"], atMs: 7000, forMs: 1000 },
  { kind: "disk-loss", node: "n1", atMs: 7300, forMs: 100 },
];

const SCRIPTED_OPERATIONS: readonly PlannedOperation[] = [
  { session: 0, atMs: 1100, f: "put", key: "behind" },
  { session: 1, atMs: 1500, f: "get", key: "behind" },
  { session: 2, atMs: 2510, f: "put", key: "asked twice" },
  { session: 2, atMs: 3500, f: "get", key: "asked twice" },
  { session: 0, atMs: 4000, f: "put", key: "forgotten", isBlind: true },
  { session: 0, atMs: 4200, f: "put", key: "forgotten", isBlind: true },
  { session: 0, atMs: 4600, f: "put", key: "forgotten", isBlind: true },
  // After these reads the client has learnt that only n1 responds, so it tries n1 first.
  ...[6500, 6600, 6700].map(
    (atMs): PlannedOperation => ({ session: 0, atMs, f: "get", key: "cut off" }),
  ),
  { session: 0, atMs: 7001, f: "put", key: "cut off" },
];

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const nodes = drawNodes(shapeRandom, NODES);
  const ids = nodes.map(({ id }) => id);
  const chaosMs = RANDOM_FAULTS_START_MS + virtualMs;
  const drawn = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: [...DEFAULT_FAULT_KINDS, "clock-jump"],
    deadMax: NODES,
    everyMs: 500 + shapeRandom.nextBelow(2000),
  });
  const shiftedFaults = drawn.map((fault) => ({
    ...fault,
    atMs: fault.atMs + RANDOM_FAULTS_START_MS,
  }));
  const lossAtMs = RANDOM_FAULTS_START_MS + shapeRandom.nextBelow(virtualMs);
  const forMs = Math.min(300, chaosMs - lossAtMs);
  const node = ids[shapeRandom.nextBelow(NODES)]!;
  const loss: SimulatedFault = { kind: "disk-loss", node, atMs: lossAtMs, forMs };
  const count = { count: QUORUM };
  return {
    nodes,
    chaosMs,
    faults: sortFaultsByTime([...SCRIPTED_FAULTS, ...shiftedFaults, loss]),
    operations: [...SCRIPTED_OPERATIONS, ...drawOperations(random.split("operations"), chaosMs)],
    shape: createShape(placeInOneDc(ids), {
      partitions: 8,
      keyspace: { replicas: { dc1: NODES } },
      requestSettings: { read: count, write: count, mode: NO_REPAIR_READ_MODE },
      timeoutMs: TIMEOUT_MS,
      attemptTimeoutMs: 100,
      antiEntropy: { intervalMs: 2000 },
    }),
  };
}

function drawOperations(random: RandomStream, untilMs: number): PlannedOperation[] {
  const operations: PlannedOperation[] = [];
  const keys = 2 + random.nextBelow(8);
  for (let session = 3; session <= 6; session++) {
    for (let atMs = RANDOM_FAULTS_START_MS; atMs < untilMs; atMs += 20 + random.nextBelow(300)) {
      const f = random.nextBelow(2) === 0 ? "get" : "put";
      const isBlind = random.nextBelow(8) === 0;
      operations.push({ session, atMs, f, key: `k${random.nextBelow(keys)}`, isBlind });
    }
  }
  return sortByTimeAndSession(operations);
}

export const lostActorState = createClusterScenario({
  name: "lost-actor-state",
  description: "siblings with dotted version vectors, on replicas that lose their counters",
  bugs: {
    "empty-read": "a read returns nothing",
    "fresh-request-id": "a client retries under a new request id",
    "no-epochs": "a replica that lost its data keeps its actor id, and reuses counter values",
    "r-one": "a read queries only one replica",
    "w-one": "a write is acknowledged after only one replica has stored it",
  },
  // Maps the names above to the names of the same planted bugs in the cluster code.
  bugAliases: {
    "empty-read": "reads-answered-empty",
    "fresh-request-id": "retries-renamed",
    "r-one": "read-one-less",
    "w-one": "ack-after-one",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: {
    n: NODES,
    r: QUORUM,
    w: QUORUM,
    diskLossesBetweenRepairs: 1,
    membershipChanges: 0,
  },
  repairMs: REPAIR_MS,
  draw,
  // A client that can reach only one node may need many attempts.
  getOverrides: () => () => ({ client: { attemptsMax: 16 } }),
  check: (run, plan) => ({
    verdicts: checkClusterGuarantees(run, plan, { areReadsRegular: true }),
  }),
});
