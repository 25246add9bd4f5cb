// Scenario: strict quorums with R + W > N and without blocking read repair give a regular register,
// but not a linearizable one. Linearizability is not guaranteed here, so violations of it are only
// counted.
//
// Each seed begins with a script of the shortest example: one read returns a write, and the next
// read does not. Three nodes hold each key, R = W = 2, and read repair is off. Times are in ms:
//
//      0   The writer puts a first value on all replicas.
//   1000   The writer can only reach n1, with a delay. Its second put arrives at CLOG_END_MS, when
//          all datagrams are lost for a moment, so that only n1 has the second value.
//   1700   n3 is cut off. n1 and n2 serve a read, which returns the second value.
//   3600   n1 is cut off. n2 and n3 serve a read, which returns the first value again.
//
// The second put stays pending, because its deadline is after the end of the script. Both reads are
// regular, as each may or may not return a concurrent write, but a linearizable register never
// returns the values in this order.
//
// The failure detector does not interfere: it can detect only the two partitions around the reads,
// and it has detected the end of the first before the second begins (oracle.ts). The writer has
// tried all three nodes before its link to n1 is unclogged.
//
// Random faults follow, while sessions read all keys, and each session writes its own keys with the
// context of its last read.

import { checkLostWrites } from "../../checking/lost-writes.ts";
import { checkRegular } from "../../checking/regular.ts";
import { checkSiblings } from "../../checking/siblings.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { RandomStream } from "../../runtime.ts";
import { clusterScenario } from "../cluster/cluster-scenario.ts";
import type { ClusterPlan, SimulatedCluster } from "../cluster/plan.ts";
import { byTimeAndSession, inOneCentre, READ_ONLY_MODE, USUAL_CLUSTER } from "../cluster/plan.ts";
import { countKeyOrders } from "../judges/figures.ts";
import { judgeProcesses } from "../judges/liveness.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawFaults, USUAL_FAULTS } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const SESSIONS = 4;
/** The number of keys written by each session. */
const KEYS_EACH = 2;
const PACE_MS = 300;
const STATES_MAX = 1_000_000;

const STORY_NODES = 3;
const STORY_KEY = "half-written";
/** The end of the script. By this time the second put has also finished. */
const STORY_MS = 9000;
/** The script needs this deadline for the put, and attempts that time out before the clog ends. */
const STORY_TIMEOUT_MS = 6000;
const STORY_ATTEMPT_MS = 100;
const CLOG_END_MS = 1500;
/**
 * How long all datagrams are dropped: the maximum time for a datagram, a sync and a second
 * datagram.
 */
const DEAF_MS = 60;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const nodes = drawNodes(random.split("shape"), STORY_NODES);
  const ids = nodes.map(({ id }) => id);
  const [writer, reader] = [SESSIONS, SESSIONS + 1];
  const drawn = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: USUAL_FAULTS,
    deadMax: 1,
    everyMs: 1500,
  });
  const later = drawn.map((fault) => ({ ...fault, atMs: fault.atMs + STORY_MS }));
  const chaosMs = STORY_MS + virtualMs;
  return {
    nodes,
    faults: [...storyFaults(ids, writer, reader), ...later],
    operations: [
      ...storyOperations(writer, reader),
      ...drawOperations(random.split("operations"), chaosMs),
    ],
    chaosMs,
    shape: shapeOf(ids),
    isCalm: true,
  };
}

function shapeOf(ids: readonly string[]): SimulatedCluster {
  return {
    ringNodes: inOneCentre(ids),
    ...USUAL_CLUSTER,
    partitions: 8,
    // `requestMemory` is the number of request ids kept per key to detect retries.
    keyspace: createKeyspace({
      name: "data",
      replicas: { dc1: STORY_NODES },
      requestMemory: 64,
    }),
    ask: {
      read: { count: 2 },
      write: { count: 2 },
      mode: READ_ONLY_MODE,
    },
    timeoutMs: STORY_TIMEOUT_MS,
    attemptTimeoutMs: STORY_ATTEMPT_MS,
    valueBytes: 64,
  };
}

/** Returns the faults of the script, for its three nodes. */
function storyFaults(nodes: readonly string[], writer: number, reader: number): SimulatedFault[] {
  const [n1, n2, n3] = nodes as [string, string, string];
  const writing = `client-s${writer}`;
  const reading = `client-s${reader}`;
  const alone = { atMs: 1000, forMs: 4000 };
  const first = { atMs: 1700, forMs: 1300 };
  const second = { atMs: 3600, forMs: 1300 };
  return [
    { kind: "one-way", from: writing, to: n2, ...alone },
    { kind: "one-way", from: writing, to: n3, ...alone },
    { kind: "clog", from: writing, to: n1, atMs: 1000, forMs: CLOG_END_MS - 1000 },
    {
      kind: "flaky",
      lossPercent: 100,
      duplicatePercent: 0,
      reorderPercent: 0,
      atMs: CLOG_END_MS - 5,
      forMs: DEAF_MS,
    },
    { kind: "partition", group: [n3], ...first },
    { kind: "one-way", from: reading, to: n3, ...first },
    { kind: "partition", group: [n1], ...second },
    { kind: "one-way", from: reading, to: n1, ...second },
  ];
}

function storyOperations(writer: number, reader: number): PlannedOperation[] {
  const key = STORY_KEY;
  return [
    { session: writer, atMs: 100, f: "put", key },
    { session: writer, atMs: 600, f: "get", key },
    { session: writer, atMs: 1010, f: "put", key },
    { session: reader, atMs: 1800, f: "get", key },
    { session: reader, atMs: 3700, f: "get", key },
  ];
}

function drawOperations(random: RandomStream, untilMs: number): PlannedOperation[] {
  const operations: PlannedOperation[] = [];
  for (let session = 0; session < SESSIONS; session++) {
    for (let atMs = STORY_MS; atMs < untilMs; atMs += 1 + random.nextBelow(2 * PACE_MS)) {
      const isWrite = random.nextBelow(3) === 0;
      const owner = isWrite ? session : random.nextBelow(SESSIONS);
      const key = `k${owner}-${random.nextBelow(KEYS_EACH)}`;
      operations.push({ session, atMs, f: "get", key });
      if (isWrite) operations.push({ session, atMs, f: "put", key });
    }
  }
  return byTimeAndSession(operations);
}

export const plainQuorum = clusterScenario({
  name: "plain-quorum",
  description: "strict quorums without read repair: regular, but not linearizable",
  bugs: [
    {
      name: "ack-after-one",
      description: "a write is acknowledged after only one replica has stored it",
    },
    {
      name: "digest-as-data",
      description: "a digest response is treated as if it contained the versions",
    },
    { name: "read-first-answer", description: "a read returns the response of a single replica" },
  ],
  envelope: { n: STORY_NODES, r: 2, w: 2, diskLosses: 0, membershipChanges: 0 },
  draw,
  habitsOf: () => () => ({}),
  judge: ({ history, final, world }) => {
    // This scenario does not report lost updates as a metric.
    const { lostUpdates: _, ...lost } = checkLostWrites(history, { conflicts: "siblings", final });
    const verdicts = [
      checkRegular(history, { values: "siblings" }),
      checkSiblings(history, { final }),
      lost,
      judgeProcesses(world),
    ];
    return { verdicts, counts: { linearizable: { ...countKeyOrders(history, STATES_MAX) } } };
  },
  figures: ({ linearizable = {} }) => ({ linearizable }),
});
