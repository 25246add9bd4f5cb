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
import type { RandomStream } from "../../runtime.ts";
import { checkProcessErrors } from "../checkers/liveness.ts";
import { countLinearizableKeys } from "../checkers/metrics.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import type { ClusterPlan } from "../cluster/plan.ts";
import {
  createShape,
  NO_REPAIR_READ_MODE,
  placeInOneDc,
  sortByTimeAndSession,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { DEFAULT_FAULT_KINDS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const SESSIONS = 4;
/** The number of keys written by each session. */
const KEYS_PER_SESSION = 2;
const PACE_MS = 300;
const STATES_MAX = 1_000_000;

const SCRIPT_NODES = 3;
const SCRIPT_KEY = "half-written";
/** The end of the script. By this time the second put has also finished. */
const SCRIPT_END_MS = 9000;
/** The script needs this deadline for the put, and attempts that time out before the clog ends. */
const SCRIPT_TIMEOUT_MS = 6000;
const SCRIPT_ATTEMPT_TIMEOUT_MS = 100;
const CLOG_END_MS = 1500;
/**
 * How long all datagrams are dropped. This covers the longest time for the put to reach n1, be
 * synced there, and be sent on to the other replicas.
 */
const TOTAL_LOSS_MS = 60;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const nodes = drawNodes(random.split("shape"), SCRIPT_NODES);
  const ids = nodes.map(({ id }) => id);
  const writer = SESSIONS;
  const reader = SESSIONS + 1;
  const drawn = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: DEFAULT_FAULT_KINDS,
    deadMax: 1,
    everyMs: 1500,
  });
  const shiftedFaults = drawn.map((fault) => ({ ...fault, atMs: fault.atMs + SCRIPT_END_MS }));
  const chaosMs = SCRIPT_END_MS + virtualMs;
  return {
    nodes,
    faults: [...createScriptedFaults(ids, writer, reader), ...shiftedFaults],
    operations: [
      ...createScriptedOperations(writer, reader),
      ...drawOperations(random.split("operations"), chaosMs),
    ],
    chaosMs,
    shape: createShape(placeInOneDc(ids), {
      partitions: 8,
      keyspace: { replicas: { dc1: SCRIPT_NODES } },
      requestSettings: { read: { count: 2 }, write: { count: 2 }, mode: NO_REPAIR_READ_MODE },
      timeoutMs: SCRIPT_TIMEOUT_MS,
      attemptTimeoutMs: SCRIPT_ATTEMPT_TIMEOUT_MS,
      valueBytes: 64,
    }),
    isBuggifyDisabled: true,
  };
}

/** Returns the faults of the script, for its three nodes. */
function createScriptedFaults(
  nodes: readonly string[],
  writer: number,
  reader: number,
): SimulatedFault[] {
  const [n1, n2, n3] = nodes as [string, string, string];
  const writerClient = `client-s${writer}`;
  const readerClient = `client-s${reader}`;
  const writerIsolation = { atMs: 1000, forMs: 4000 };
  const firstRead = { atMs: 1700, forMs: 1300 };
  const secondRead = { atMs: 3600, forMs: 1300 };
  return [
    { kind: "one-way", from: writerClient, to: n2, ...writerIsolation },
    { kind: "one-way", from: writerClient, to: n3, ...writerIsolation },
    { kind: "clog", from: writerClient, to: n1, atMs: 1000, forMs: CLOG_END_MS - 1000 },
    {
      kind: "flaky",
      lossPercent: 100,
      duplicatePercent: 0,
      reorderPercent: 0,
      atMs: CLOG_END_MS - 5,
      forMs: TOTAL_LOSS_MS,
    },
    { kind: "partition", group: [n3], ...firstRead },
    { kind: "one-way", from: readerClient, to: n3, ...firstRead },
    { kind: "partition", group: [n1], ...secondRead },
    { kind: "one-way", from: readerClient, to: n1, ...secondRead },
  ];
}

function createScriptedOperations(writer: number, reader: number): PlannedOperation[] {
  const key = SCRIPT_KEY;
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
    for (let atMs = SCRIPT_END_MS; atMs < untilMs; atMs += 1 + random.nextBelow(2 * PACE_MS)) {
      const isWrite = random.nextBelow(3) === 0;
      const owner = isWrite ? session : random.nextBelow(SESSIONS);
      const key = `k${owner}-${random.nextBelow(KEYS_PER_SESSION)}`;
      operations.push({ session, atMs, f: "get", key });
      if (isWrite) operations.push({ session, atMs, f: "put", key });
    }
  }
  return sortByTimeAndSession(operations);
}

export const plainQuorum = createClusterScenario({
  name: "plain-quorum",
  description: "strict quorums without read repair: regular, but not linearizable",
  bugs: {
    "ack-after-one": "a write is acknowledged after only one replica has stored it",
    "digest-as-data": "a digest response is treated as if it contained the versions",
    "read-first-answer": "a read returns the response of a single replica",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { n: SCRIPT_NODES, r: 2, w: 2, diskLosses: 0, membershipChanges: 0 },
  draw,
  getOverrides: () => () => ({}),
  check: ({ history, final, world }) => {
    // This scenario does not report lost updates as a metric.
    const { lostUpdates: _, ...lost } = checkLostWrites(history, { conflicts: "siblings", final });
    const verdicts = [
      checkRegular(history, { values: "siblings" }),
      checkSiblings(history, { final }),
      lost,
      checkProcessErrors(world),
    ];
    return {
      verdicts,
      counts: { linearizable: countLinearizableKeys(history, STATES_MAX) },
    };
  },
  computeMetrics: ({ linearizable = {} }) => ({ linearizable }),
});
