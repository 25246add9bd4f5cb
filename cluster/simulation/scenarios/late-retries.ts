// Scenario: a write that was retried never returns after it has been overwritten or deleted, with
// the default settings of a keyspace (replication/retry-ledger.ts).
//
// Clients keep updating and deleting two keys, so that a key gets dozens of writes between two
// attempts of one request. In addition to random faults, each seed makes the attempts meet late:
//
//   - A node's responses to a client are lost, so the client retries a write that has succeeded.
//   - A client's first attempt is delayed, and arrives after its retry has been overwritten.
//   - A node is cut off, stores writes that it cannot replicate, and is killed. It returns with
//     them long after the grace period.

import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkClusterGuarantees } from "../checkers/guarantees.ts";
import { CLIENT_GRACE_MS } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import {
  type ClusterPlan,
  createShape,
  getSessionClientId,
  placeInOneDc,
  planClusterRing,
  sortByTimeAndSession,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { DEFAULT_FAULT_KINDS, drawFaults, omitCrashes } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const SESSIONS = [0, 1, 2, 3, 4, 5, 6, 7];
const KEYS = 2;
const OPERATION_MIX = ["get", "put", "put", "put", "delete"] as const;
const PAUSE_MAX_MS = 300;
/** Requests may take half of this, and the random faults delay messages by less than the rest. */
const GRACE_MS = 6400;
const ATTEMPT_TIMEOUT_MS = 1000;
const CLIENT_FAULT_EVERY_MS = 300;
/** How long a node is cut off before it is killed. */
const CUT_OFF_MS = 600;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const nodes = drawNodes(random.split("nodes"), 3 + random.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const shape = createShape(placeInOneDc(ids), {
    timeoutMs: GRACE_MS / 2,
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
    antiEntropy: { intervalMs: 3000, graceMs: GRACE_MS },
  });
  const randomFaults = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: DEFAULT_FAULT_KINDS,
    deadMax: 1,
    everyMs: 4000,
  });
  const absent = ids[random.nextBelow(ids.length)]!;
  return {
    nodes,
    chaosMs: virtualMs,
    shape: { ...shape, ring: planClusterRing(shape, random.split("ring")) },
    operations: drawUpdatesAndDeletes(random.split("operations"), virtualMs + CLIENT_GRACE_MS),
    faults: sortFaultsByTime([
      ...omitCrashes(randomFaults, [absent]),
      ...drawAbsence(random.split("absence"), absent, virtualMs),
      ...drawClientFaults(random.split("clients"), ids, virtualMs),
    ]),
  };
}

/** Most operations are writes, so that a fault rarely hits a read first. They return a context. */
function drawUpdatesAndDeletes(random: RandomStream, untilMs: number): PlannedOperation[] {
  const operations: PlannedOperation[] = [];
  for (const session of SESSIONS) {
    for (let atMs = random.nextBelow(PAUSE_MAX_MS); atMs < untilMs;) {
      const f = OPERATION_MIX[random.nextBelow(OPERATION_MIX.length)]!;
      operations.push({ session, atMs, f, key: `k${random.nextBelow(KEYS)}` });
      atMs += 1 + random.nextBelow(PAUSE_MAX_MS);
    }
  }
  return sortByTimeAndSession(operations);
}

function drawAbsence(random: RandomStream, node: NodeId, untilMs: number): SimulatedFault[] {
  const atMs = 1 + random.nextBelow(Math.ceil(untilMs / 4));
  const cutOffMs = Math.min(CUT_OFF_MS, Math.ceil(untilMs / 8));
  return [
    { kind: "partition", group: [node], atMs, forMs: cutOffMs },
    { kind: "kill", node, atMs: atMs + cutOffMs - 1, forMs: Math.floor(0.6 * untilMs) },
  ];
}

function drawClientFaults(
  random: RandomStream,
  ids: readonly NodeId[],
  untilMs: number,
): SimulatedFault[] {
  const faults: SimulatedFault[] = [];
  const longestMs = 2 * ATTEMPT_TIMEOUT_MS;
  for (let atMs = 1; atMs < untilMs - longestMs; atMs += CLIENT_FAULT_EVERY_MS) {
    const node = ids[random.nextBelow(ids.length)]!;
    const client = getSessionClientId(`s${SESSIONS[random.nextBelow(SESSIONS.length)]}`);
    const period = { atMs, forMs: 1 + random.nextBelow(longestMs) };
    faults.push(
      random.nextBelow(2) === 0
        ? { kind: "one-way", from: node, to: client, ...period }
        : { kind: "clog", from: client, to: node, ...period },
    );
  }
  return faults;
}

export const lateRetries = createClusterScenario({
  name: "late-retries",
  description: "a retried write stays overwritten or deleted, however late its attempts meet",
  bugs: {
    "retries-forgotten": "a replica retains only the request ids of its last writes",
    "retries-expire": "a replica forgets request ids after a fixed time, even if a member is down",
  },
  marks: ["a retry met its own write", "retries were settled"],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { machinesDownAtOnce: 2, diskLosses: 0, membershipChanges: 0 },
  draw,
  check: (run, plan) => {
    const guarantees = { areReadsRegular: true, areTombstonesPurged: true };
    return { verdicts: checkClusterGuarantees(run, plan, guarantees) };
  },
});
