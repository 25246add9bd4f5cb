// Scenario: a linearizable keyspace on three to nine nodes, with three voters per key, and only
// gets and puts. No disk is lost and the ring does not change, so this tests only the majority
// quorums in consensus/.

import { checkRegular } from "../../checking/regular.ts";
import type { RandomStream } from "../../runtime.ts";
import { checkProcessErrors, checkRequestLiveness } from "../checkers/liveness.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import type { ClusterPlan } from "../cluster/plan.ts";
import { createShape, placeInOneDc, sortByTimeAndSession } from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import { DEFAULT_FAULT_KINDS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";
import { checkCasLinearizability } from "./linearizable.ts";

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const nodes = drawNodes(shapeRandom, 3 + shapeRandom.nextBelow(7));
  const ids = nodes.map(({ id }) => id);
  const faults = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: [...DEFAULT_FAULT_KINDS, "blackout"],
    deadMax: nodes.length,
    everyMs: 300 + shapeRandom.nextBelow(2000),
  });
  return {
    nodes,
    chaosMs: virtualMs,
    faults,
    operations: drawOperations(random.split("operations"), virtualMs),
    shape: createShape(placeInOneDc(ids), {
      keyspace: { conflicts: "linearizable" },
      timeoutMs: 3000,
      attemptTimeoutMs: 350,
      valueBytes: shapeRandom.nextBelow(4) * 300,
    }),
  };
}

function drawOperations(random: RandomStream, untilMs: number): PlannedOperation[] {
  const sessions = 3 + random.nextBelow(4);
  const keys = 1 + random.nextBelow(5);
  const pauseMaxMs = 50 + random.nextBelow(200);
  const operations: PlannedOperation[] = [];
  for (let session = 0; session < sessions; session++) {
    for (let atMs = 0; atMs < untilMs; atMs += 1 + random.nextBelow(pauseMaxMs)) {
      const f = random.nextBelow(2) === 0 ? "get" : "put";
      operations.push({ session, atMs, f, key: `k${random.nextBelow(keys)}` });
    }
  }
  return sortByTimeAndSession(operations);
}

export const registerScenario = createClusterScenario({
  name: "register",
  description: "one linearizable register per key, with majority quorums, on 3 to 9 nodes",
  bugs: {
    "ack-before-sync": "a replica acknowledges a write before it is on disk",
    "no-write-back": "a read does not write its result back to a majority",
    "small-quorum": "half of the replicas count as a majority",
    "silent-read": "the response to a completed read is never sent",
    "blind-store": "a replica replaces a newer value with an older one",
  },
  // Maps the names above to the names of the same planted bugs in the cluster code.
  bugAliases: {
    "ack-before-sync": "consensus-early-answer",
    "no-write-back": "consensus-stale-get",
    "small-quorum": "consensus-minority",
    "silent-read": "reads-unanswered",
    "blind-store": "consensus-no-promise",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { diskLosses: 0, membershipChanges: 0 },
  draw,
  check: ({ history, auditMs, world }) => {
    // Regularity is weaker and fast to check; it distinguishes an ordering error from a lost write.
    const regular = checkRegular(history, { values: "one" });
    const otherVerdicts = [
      regular,
      checkProcessErrors(world),
      checkRequestLiveness(history, auditMs),
    ];
    return { verdicts: [checkCasLinearizability(history), ...otherVerdicts] };
  },
});
