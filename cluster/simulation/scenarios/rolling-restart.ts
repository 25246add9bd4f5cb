// Scenario: all nodes of a cluster under load are restarted, one after the other. In one run each
// node is shut down gracefully, and in the other run it is killed.
//
// Steps:
//  1. Clients read keys and then write them, at QUORUM.
//  2. Every RESTART_INTERVAL_MS the next node stops, and it restarts DOWN_MS later. The time until
//     all replicas have caught up is measured (catch-up.ts).
//
// No request may fail, and all replicas must catch up before the next node stops. After a graceful
// shutdown, hints deliver almost all missed writes, and the node continues to number its writes in
// its existing actor epochs (versioning/replica-versions.ts).

import type { Verdict } from "../../checking/history.ts";
import { checkRegular } from "../../checking/regular.ts";
import type { RandomStream } from "../../runtime.ts";
import { createPolicy } from "../../versioning/policy.ts";
import { checkScenarioClaims } from "../checkers/claims.ts";
import { checkReplicaConvergence, checkStoredSiblings } from "../checkers/guarantees.ts";
import {
  buildTimeCounts,
  computeScenarioMetrics,
  countHints,
  countLatencies,
  countRepair,
  countSuccessfulRequests,
  listRequests,
} from "../checkers/metrics.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { createComparisonScenario } from "../cluster/cluster-scenario.ts";
import { drawReadsAndWrites } from "../cluster/draw-operations.ts";
import { createFastSwimProfile } from "../cluster/draw-shape.ts";
import {
  type ClusterPlan,
  createShape,
  placeInOneDc,
  type SimulatedCluster,
} from "../cluster/plan.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 5;
const REPLICAS = 3;
const KEYS = 60;
const SESSIONS = 10;
const PACE_MIN_MS = 250;
const PACE_SPREAD_MS = 500;
const TIMEOUT_MS = 3000;
const ATTEMPT_TIMEOUT_MS = 500;
/** The start of the load. By this time all nodes are serving requests. */
const LOAD_START_MS = 1000;
const FIRST_RESTART_MS = 2000;
const RESTART_INTERVAL_MS = 4000;
const DOWN_MS = 2000;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  // Long runs have more than one round.
  const restarts = Math.max(
    NODES,
    Math.floor((virtualMs - FIRST_RESTART_MS) / RESTART_INTERVAL_MS),
  );
  const faults = Array.from({ length: restarts }, (_, i) => {
    const atMs = FIRST_RESTART_MS + i * RESTART_INTERVAL_MS;
    return { kind: "restart", node: nodes[i % NODES]!.id, atMs, forMs: DOWN_MS } as const;
  });
  const chaosMs = FIRST_RESTART_MS + restarts * RESTART_INTERVAL_MS;
  return {
    nodes,
    faults,
    chaosMs,
    shape: createShape(placeInOneDc(nodes.map(({ id }) => id)), {
      membership: createFastSwimProfile(0),
      keyspace: { replicas: { dc1: REPLICAS } },
      timeoutMs: TIMEOUT_MS,
      attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
      valueBytes: 200,
      antiEntropy: { intervalMs: 10_000 },
    }),
    isBuggifyDisabled: true,
    operations: drawReadsAndWrites(random.split("operations"), {
      sessions: [...Array(SESSIONS).keys()],
      fromMs: LOAD_START_MS,
      untilMs: chaosMs,
      keys: KEYS,
      paceMinMs: PACE_MIN_MS,
      paceSpreadMs: PACE_SPREAD_MS,
    }),
    returns: faults.map(({ atMs, forMs, node }) => ({ atMs: atMs + forMs, nodes: [node] })),
  };
}

/**
 * Counts the extra actor epochs that replicas started for keys on which they already had an epoch.
 * A key has one epoch per replica that coordinates its writes (`ActorEpochs`); an additional epoch
 * means that the replica lost its write counter.
 */
async function countEpochs({ nodes, final }: ClusterRun, shape: SimulatedCluster): Promise<number> {
  const { name, conflicts } = shape.keyspace;
  const policy = createPolicy(conflicts as "dvv");
  let epochs = 0;
  for (const [key, [first]] of final) {
    const set = await nodes.get(first!.replica)!.held(name, Buffer.from(key));
    if (set === undefined) continue;
    const actors = policy.decode(set).entries.map(({ node }) => node);
    epochs += actors.length - new Set(actors).size;
  }
  return epochs;
}

function checkRestarts({ history, catchUps }: ClusterRun): Verdict {
  const { asked, answered } = countSuccessfulRequests(listRequests(history));
  return checkScenarioClaims("restarts", asked, [
    { holds: answered === asked, message: `${asked - answered} of ${asked} requests failed` },
    ...catchUps.map(({ nodeReturn, doneMs = Number.POSITIVE_INFINITY }) => ({
      holds: doneMs < RESTART_INTERVAL_MS - DOWN_MS,
      message:
        "replicas took too long to catch up after " +
        `${nodeReturn.nodes[0]} restarted: ${doneMs} ms`,
    })),
  ]);
}

/**
 * Checks that graceful shutdowns start no new epochs and leave almost nothing to repair. One key
 * per shutdown is tolerated, because a node that has not detected the shutdown yet may still send a
 * write to the stopped node.
 */
function checkGracefulShutdowns(
  { catchUps }: ClusterRun,
  repaired: number,
  epochs: number,
): Verdict {
  return checkScenarioClaims("order", catchUps.length, [
    {
      holds: repaired <= catchUps.length,
      message: `${repaired} keys had to be repaired after ${catchUps.length} graceful shutdowns`,
    },
    {
      holds: epochs === 0,
      message: `${epochs} new actor epochs were started after graceful shutdowns, expected none`,
    },
  ]);
}

function collectCounts({ history, catchUps, world, auditMs }: ClusterRun) {
  const requests = listRequests(history);
  const responses = history.filter(({ type, time }) => type === "ok" && time < auditMs * 1e6);
  const gapsMs = responses.slice(1).map(({ time }, i) => (time - responses[i]!.time) / 1e6);
  return {
    restarts: catchUps.length,
    ...countSuccessfulRequests(requests),
    answerMs: countLatencies(requests),
    longestGapMs: buildTimeCounts([Math.max(...gapsMs)]),
    hints: countHints(world.nodeEvents),
    caughtUpMs: buildTimeCounts(catchUps.map(({ doneMs }) => doneMs)),
    repair: countRepair(world.nodeEvents, 0, auditMs),
  };
}

export const rollingRestart = createComparisonScenario({
  name: "rolling-restart",
  description: "all nodes restart one after the other under load, and no request fails",
  bugs: {
    "stop-undrained": "a node shuts down without announcing it, and drops its in-flight requests",
    "clean-stop-forgotten": "a node starts a new actor epoch after a clean shutdown",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { n: REPLICAS, diskLosses: 0, machinesDownAtOnce: 1 },
  draw,
  listSettings: ({ shape, faults }) => [
    { name: "stopped", shape, faults },
    {
      name: "killed",
      shape,
      faults: faults.map((it) => ({ ...it, kind: "kill" }) as SimulatedFault),
    },
  ],
  check: async (name, run, { shape }) => {
    const { history } = run;
    const counts = collectCounts(run);
    const epochsTaken = await countEpochs(run, shape);
    const verdicts = [
      checkRestarts(run),
      ...(name === "stopped" ? [checkGracefulShutdowns(run, counts.repair.keys, epochsTaken)] : []),
      checkReplicaConvergence(run),
      checkRegular(history, { values: "siblings" }),
      ...checkStoredSiblings(run),
    ];
    return { verdicts, counts: { ...counts, epochsTaken } };
  },
  computeMetrics: computeScenarioMetrics,
});
