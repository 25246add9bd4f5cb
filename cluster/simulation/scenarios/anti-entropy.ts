// Scenario: replicas miss writes, there are no reads, and hints expire early. Only anti-entropy can
// make the replicas equal, and after that it must find no more differences.
//
// Steps:
//  1. Clients only write. One node after another is cut off, each for longer than its hints are
//     kept. Before each of these partitions, a node is killed or loses power.
//  2. After the last node has returned, there are no requests. The time until all replicas have
//     caught up is measured (catch-up.ts).
//  3. From then on, every anti-entropy comparison must find equal replicas.

import type { Verdict } from "../../checking/history.ts";
import type { RandomStream } from "../../runtime.ts";
import { type Claim, checkScenarioClaims } from "../checkers/claims.ts";
import { checkReplicaConvergence, checkStoredSiblings } from "../checkers/guarantees.ts";
import { IndexChecker } from "../checkers/index-state.ts";
import {
  buildTimeCounts,
  computeScenarioMetrics,
  countHints,
  countRepair,
} from "../checkers/metrics.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import type { ClusterPlan } from "../cluster/plan.ts";
import {
  createShape,
  NO_REPAIR_READ_MODE,
  placeInThreeRacks,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import { drawNodes } from "../world/stores.ts";

const KEYS = 200;
const SESSIONS = 6;
const PARTITION_FAULTS = 3;
/** Hints for a node that is down expire after this time. */
const HINT_WINDOW_MS = 500;
const INTERVAL_MS = 3000;
/** A returning node is compared immediately, and a failed comparison is retried. */
const CONVERGED_MAX_MS = 2 * INTERVAL_MS;
/** Long enough for every pair of replicas to be compared once more after they converge. */
const SETTLE_MS = CONVERGED_MAX_MS + 2 * INTERVAL_MS;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const partitionRandom = random.split("cuts");
  const nodes = drawNodes(random.split("nodes"), 4 + partitionRandom.nextBelow(4));
  const ringNodes = placeInThreeRacks(nodes.map(({ id }) => id));
  const periodMs = Math.floor(virtualMs / PARTITION_FAULTS);
  const faults = Array.from({ length: PARTITION_FAULTS }, (_, i) => {
    const group = [nodes[partitionRandom.nextBelow(nodes.length)]!.id];
    const atMs = i * periodMs + Math.floor(0.2 * periodMs);
    return { kind: "partition", group, atMs, forMs: (i + 1) * periodMs - atMs } as const;
  });
  const crashRandom = random.split("crashes");
  const crashes = faults.map(({ atMs }, i) => {
    const node = nodes[crashRandom.nextBelow(nodes.length)]!.id;
    const forMs = Math.floor(0.05 * periodMs);
    return { kind: i === 1 ? "power-loss" : "kill", node, atMs: atMs - 2 * forMs, forMs } as const;
  });
  return {
    nodes,
    faults: sortFaultsByTime([...faults, ...crashes]),
    chaosMs: virtualMs,
    settleMs: SETTLE_MS,
    operations: drawWrites(random.split("operations"), virtualMs),
    returns: faults.slice(-1).map(({ group }) => ({ atMs: virtualMs, nodes: group })),
    isBuggifyDisabled: true,
    shape: createShape(ringNodes, {
      valueBytes: 100,
      requestSettings: { mode: NO_REPAIR_READ_MODE },
      hints: { windowMs: HINT_WINDOW_MS },
      antiEntropy: { intervalMs: INTERVAL_MS },
    }),
  };
}

/** Draws about twenty writes per second, some of them deletes. */
function drawWrites(random: RandomStream, untilMs: number): PlannedOperation[] {
  const operations: PlannedOperation[] = [];
  for (let atMs = 1000; atMs < untilMs; atMs += 1 + random.nextBelow(100)) {
    const f = random.nextBelow(10) === 0 ? "delete" : "put";
    const key = `k${random.nextBelow(KEYS)}`;
    operations.push({ session: random.nextBelow(SESSIONS), atMs, f, key });
  }
  return operations;
}

function checkRepair({ catchUps }: ClusterRun, keysAfterConvergence: number): Verdict {
  const claims = catchUps.map(({ doneMs = Number.POSITIVE_INFINITY }): Claim => {
    const message =
      `replicas converged ${doneMs} ms after the last partition; the limit is ` +
      `${CONVERGED_MAX_MS} ms`;
    return { holds: doneMs <= CONVERGED_MAX_MS, message };
  });
  const message =
    `${keysAfterConvergence} keys were transferred between ` +
    "replicas that had already converged";
  return checkScenarioClaims("repair", claims.length + 1, [
    ...claims,
    { holds: keysAfterConvergence === 0, message },
  ]);
}

function collectCounts({ catchUps, world, auditMs }: ClusterRun) {
  const [{ nodeReturn, doneMs = 0, lacking }] = catchUps as [ClusterRun["catchUps"][number]];
  const convergedAtMs = nodeReturn.atMs + doneMs;
  // Transfers that were still in flight when the replicas converged count as part of the repair.
  const quietMs = convergedAtMs + INTERVAL_MS;
  return {
    runs: 1,
    // The (key, replica) pairs that were missing versions when the last node returned.
    lackingCopies: lacking,
    convergedMs: buildTimeCounts([doneMs]),
    hints: countHints(world.nodeEvents),
    // Repair traffic during the faults, while the replicas converge, and after convergence.
    during: countRepair(world.nodeEvents, 0, nodeReturn.atMs),
    repair: countRepair(world.nodeEvents, nodeReturn.atMs, quietMs),
    after: countRepair(world.nodeEvents, quietMs, auditMs),
  };
}

export const antiEntropy = createClusterScenario({
  name: "anti-entropy",
  description: "replicas that missed writes converge without read repair or hints",
  bugs: {
    "entropy-omits-deletes": "anti-entropy does not compare tombstones",
    "journal-keys-unread": "a killed node does not reread its latest keys",
  },
  // The coverage labels of a comparison that repaired a difference, and of a recovered index.
  marks: ["a comparison repaired replicas", "an index survived a kill"],
  // The fault limits within which the guarantees hold.
  envelope: { diskLosses: 0, membershipChanges: 0 },
  draw,
  createExtension: (plan) => new IndexChecker(plan),
  check: async (run, _plan, indexes) => {
    const counts = collectCounts(run);
    const verdicts = [
      checkRepair(run, counts.after.keys),
      checkReplicaConvergence(run),
      await indexes.finish(),
      ...checkStoredSiblings(run),
    ];
    return { verdicts, counts };
  },
  computeMetrics: computeScenarioMetrics,
});
