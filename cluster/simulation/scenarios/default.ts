// Scenario: a cluster with random settings, mixed engines, and all kinds of faults. An anomaly is a
// violation if the settings guarantee that it cannot happen; otherwise it is only counted.
//
// About one seed in four loses disks, but always fewer than an acknowledged write has copies. With
// sloppy quorums this limit counts all nodes. It applies to the whole run, since the scenario
// cannot count on anti-entropy to repair a disk in between.

import { positionOf } from "../../ring/position.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkClusterGuarantees, preventsResurrection } from "../checkers/guarantees.ts";
import { CLIENT_GRACE_MS, listPlannedKeys } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { drawClusterFaults } from "../cluster/draw-faults.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { drawShape } from "../cluster/draw-shape.ts";
import {
  type ClusterPlan,
  guaranteesRegularReads,
  planClusterRing,
  type SimulatedCluster,
} from "../cluster/plan.ts";
import type { PlannedOperation, PlantedBugs } from "../scenario.ts";
import { drawNodes } from "../world/stores.ts";

const BUGS: PlantedBugs = {
  "ack-after-one": "a write is acknowledged when one replica has it",
  "ack-before-durable": "a replica acknowledges a write before it is on disk",
  "always-not-done": "every failed write is reported as definitely not applied",
  "context-ignored": "a write does not replace the versions that its client read",
  "digest-as-data": "matching digests complete a read, although no replica sent the versions",
  "each-quorum-by-sum": "EACH_QUORUM counts nodes of any data centre",
  "failure-is-done": "a replica that could not store a write acknowledges it",
  "fresh-request-id": "a second coordinator retries a write with a new request id",
  "hint-removed-early": "a hint is deleted before its target has the write",
  "hints-count": "a hint for an unresponsive replica counts as its acknowledgement",
  "hints-forgotten": "a restarted node does not load its hints",
  "local-anywhere": "LOCAL_ONE and LOCAL_QUORUM count nodes of any data centre",
  "merge-overwrites": "a repair overwrites the stored versions even if they are newer",
  "mint-twice": "a duplicated message becomes two writes",
  "no-epochs": "a replica that lost its data keeps its actor id, and reuses counters",
  "no-hints": "a fallback node stores no hint for the primary",
  "pending-not-added": "a pending replica is counted towards the quorum",
  "read-first-answer": "a read returns the response of a single replica",
  "read-one-less": "a read waits for one replica too few",
  "repair-not-blocking": "a read does not wait for its blocking repair",
  "scan-beyond-parts": "a scan page extends beyond the range that a node's response covers",
  "scan-first-set":
    "a scan returns one replica's versions of each key instead of merging all responses",
  "scan-part-short": "a scan request to a node covers one vnode too few",
  "scan-repeats-a-key": "a scan page repeats the last key of the previous page",
  "scan-skips-a-key": "a scan page begins one key too late",
  "stand-ins-in-strict": "fallback nodes count under strict quorums",
  "tombstones-dropped": "a replica ignores deletes that other replicas send",
  "wall-clock": "last-write-wins uses only the wall clock",
};

/**
 * Code paths that at least one of 200 seeds must reach. Each string is the fixed label of a
 * `probes.mark` or `buggify` call in the cluster code, and must match it exactly.
 */
const MARKS: readonly string[] = [
  "a datagram was no message", // it could not be decoded
  "a hand-back met a failing store", // a storage error during hint delivery
  "a hint could not be kept", // storing the hint failed
  "a hint was handed back", // delivered to its target
  "a hint was kept",
  "a key took an epoch", // a write used a new actor epoch
  "a late answer differed", // a replica's response arrived after the read had returned
  "a node stood in for a primary", // it acted as a fallback node
  "a read repaired a replica",
  "a read waited for its repair",
  "a read was hedged",
  "a read went on without versions that it knew of", // it timed out after seeing their digest
  "a replica had forgotten its own events", // it received its own writes, which it had lost
  "a retry met its own write", // the retry was deduplicated
  "a scan went around a node", // it used other replicas after a node failed
  "a silent replica was passed over", // an unresponsive replica was skipped
  "buggify a replica fails a read",
  "buggify a replica says that it is overloaded",
  "buggify an epoch ends early", // a write is forced to use a new actor epoch
  "digests differed",
];

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const nodes = drawNodes(random.split("nodes"), 3 + random.nextBelow(7));
  const shape = drawShape(random.split("shape"), nodes);
  const operations = drawOperations(random.split("operations"), {
    untilMs: virtualMs + CLIENT_GRACE_MS,
    hasDeletes: shape.keyspace.conflicts === "lww" || preventsResurrection(shape),
    // Scans do no read repair, so a later read may return older data than the scan did.
    hasScans: shape.requestSettings.mode.repair !== "blocking",
  });
  const holders = [...new Set(listKeyReplicas(planClusterRing(shape, random), shape, operations))];
  const faults = drawClusterFaults(random.split("faults"), shape, holders, virtualMs);
  const { durability } = shape.keyspace;
  return { nodes, chaosMs: virtualMs, faults, operations, durability, shape };
}

/** Returns the replicas of each key in the operations. */
function listKeyReplicas(
  ring: Ring,
  { keyspace }: SimulatedCluster,
  operations: readonly PlannedOperation[],
): (readonly NodeId[])[] {
  const lists = new PreferenceLists(ring, keyspace.replicas);
  return listPlannedKeys(operations).map((key) => lists.of(positionOf(Buffer.from(key))).nodes);
}

export const defaultScenario = createClusterScenario({
  name: "default",
  description: "a cluster of 3 to 9 nodes, with random settings and random faults",
  bugs: BUGS,
  marks: MARKS,
  // The settings and fault limits within which the checked guarantees hold.
  envelope: {
    // Plans may also use the weaker durability levels `os` (writes are not synced) and `memory`
    // (writes may still be in the process's buffers).
    os: "only in plans without power losses",
    memory: "only in plans without process kills",
    diskLossesBetweenRepairs: "W-1 replicas of each key",
    membershipChanges: 0,
  },
  holders: (plan) => {
    const { shape, operations, nodes } = plan as ClusterPlan;
    if (shape.keyspace.quorum === "sloppy") return [nodes.map(({ id }) => id)];
    return listKeyReplicas(shape.ring!, shape, operations);
  },
  draw,
  getOverrides: ({ shape }, random) => {
    const isLww = shape.keyspace.conflicts === "lww";
    // Whether each put returns the key's values and context, as a get does.
    const wantsValues = isLww || random.split("habits").nextBelow(2) === 0;
    return () => ({ wantsValues });
  },
  check: (run, plan) => {
    const losesDisks = plan.faults.some(({ kind }) => kind === "disk-loss");
    // Data on a lost disk may not be repaired before the next read.
    const areReadsRegular = guaranteesRegularReads(plan.shape) && !losesDisks;
    return { verdicts: checkClusterGuarantees(run, plan, { areReadsRegular }) };
  },
});
