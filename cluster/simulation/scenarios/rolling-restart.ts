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
import { checkLostWrites } from "../../checking/lost-writes.ts";
import { checkRegular } from "../../checking/regular.ts";
import { checkSiblings } from "../../checking/siblings.ts";
import { READ_MODE } from "../../client/options.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { RandomStream } from "../../runtime.ts";
import { createPolicy } from "../../versioning/policy.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { comparingScenario } from "../cluster/cluster-scenario.ts";
import { drawReadsAndWrites } from "../cluster/draw-operations.ts";
import { quickProfile } from "../cluster/draw-shape.ts";
import {
  type ClusterPlan,
  inOneCentre,
  type SimulatedCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import { judgeClaims } from "../judges/claims.ts";
import {
  answerTimes,
  countAnswered,
  countHints,
  countRepair,
  figuresOf,
  timeCounts,
} from "../judges/figures.ts";
import { judgeConvergence } from "../judges/promises.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 5;
const REPLICAS = 3;
const KEYS = 60;
const SESSIONS = 10;
const PACE_MIN_MS = 250;
const PACE_SPREAD_MS = 500;
const TIMEOUT_MS = 3000;
const ATTEMPT_MS = 500;
/** The start of the load. By this time all nodes are serving requests. */
const START_MS = 1000;
const FIRST_MS = 2000;
const EVERY_MS = 4000;
const DOWN_MS = 2000;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  // Long runs have more than one round.
  const restarts = Math.max(NODES, Math.floor((virtualMs - FIRST_MS) / EVERY_MS));
  const faults = Array.from({ length: restarts }, (_, i) => {
    const atMs = FIRST_MS + i * EVERY_MS;
    return { kind: "restart", node: nodes[i % NODES]!.id, atMs, forMs: DOWN_MS } as const;
  });
  const chaosMs = FIRST_MS + restarts * EVERY_MS;
  return {
    nodes,
    faults,
    chaosMs,
    shape: shapeOf(nodes.map(({ id }) => id)),
    isCalm: true,
    operations: drawReadsAndWrites(random.split("operations"), {
      sessions: [...Array(SESSIONS).keys()],
      fromMs: START_MS,
      untilMs: chaosMs,
      keys: KEYS,
      paceMinMs: PACE_MIN_MS,
      paceSpreadMs: PACE_SPREAD_MS,
    }),
    returns: faults.map(({ atMs, forMs, node }) => ({ atMs: atMs + forMs, nodes: [node] })),
  };
}

function shapeOf(ids: readonly string[]): SimulatedCluster {
  const level = { level: "QUORUM" } as const;
  return {
    ringNodes: inOneCentre(ids),
    ...USUAL_CLUSTER,
    membership: quickProfile(0),
    // `requestMemory` is the number of request ids kept per key to detect retries.
    keyspace: createKeyspace({ name: "data", replicas: { dc1: REPLICAS }, requestMemory: 64 }),
    ask: { read: level, write: level, mode: READ_MODE },
    timeoutMs: TIMEOUT_MS,
    attemptTimeoutMs: ATTEMPT_MS,
    valueBytes: 200,
    antiEntropy: { intervalMs: 10_000, confirmMs: 200 },
  };
}

/**
 * Counts the extra epochs that replicas started for keys on which they already had one. A key has
 * one epoch per replica that coordinates its writes (`ActorEpochs`); an additional epoch means that
 * a counter was lost.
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

function judgeRestarts({ history, catchUps }: ClusterRun): Verdict {
  const { asked, answered } = countAnswered(history, () => true);
  return judgeClaims("restarts", asked, [
    { holds: answered === asked, message: `${asked - answered} of ${asked} requests failed` },
    ...catchUps.map(({ back, doneMs = Number.POSITIVE_INFINITY }) => ({
      holds: doneMs < EVERY_MS - DOWN_MS,
      message: `replicas took too long to catch up after ${back.nodes[0]} restarted: ${doneMs} ms`,
    })),
  ]);
}

/**
 * Checks that graceful shutdowns start no new epochs and leave almost nothing to repair. One key
 * per shutdown is tolerated, because a node that has not detected the shutdown yet may still send a
 * write to the stopped node.
 */
function judgeOrderlyStops({ catchUps }: ClusterRun, repaired: number, epochs: number): Verdict {
  return judgeClaims("order", catchUps.length, [
    {
      holds: repaired <= catchUps.length,
      message: `${repaired} keys had to be repaired after ${catchUps.length} graceful shutdowns`,
    },
    {
      holds: epochs === 0,
      message: `${epochs} new epochs were started after graceful shutdowns, expected none`,
    },
  ]);
}

function countsOf({ history, catchUps, world, auditMs }: ClusterRun) {
  const answers = history.filter(({ type, time }) => type === "ok" && time < auditMs * 1e6);
  const gapsMs = answers.slice(1).map(({ time }, i) => (time - answers[i]!.time) / 1e6);
  return {
    restarts: catchUps.length,
    ...countAnswered(history, () => true),
    answerMs: answerTimes(history, () => true),
    longestGapMs: timeCounts([Math.max(...gapsMs)]),
    hints: countHints(world.nodeEvents),
    caughtUpMs: timeCounts(catchUps.map(({ doneMs }) => doneMs)),
    repair: countRepair(world.nodeEvents, 0, auditMs),
  };
}

export const rollingRestart = comparingScenario({
  name: "rolling-restart",
  description: "all nodes restart one after the other under load, and no request fails",
  bugs: [
    {
      name: "stop-undrained",
      description: "a node shuts down without announcing it, and drops its in-flight requests",
    },
    {
      name: "clean-stop-forgotten",
      description: "a node starts a new epoch after a clean shutdown",
    },
  ],
  envelope: { n: REPLICAS, diskLosses: 0, machinesDownAtOnce: 1 },
  draw,
  settingsOf: ({ shape, faults }) => [
    { name: "stopped", shape, faults },
    {
      name: "killed",
      shape,
      faults: faults.map((it) => ({ ...it, kind: "kill" }) as SimulatedFault),
    },
  ],
  judge: async (name, run, { shape }) => {
    const { history, final } = run;
    const counts = countsOf(run);
    const epochsTaken = await countEpochs(run, shape);
    const verdicts = [
      judgeRestarts(run),
      ...(name === "stopped" ? [judgeOrderlyStops(run, counts.repair.keys, epochsTaken)] : []),
      judgeConvergence(run),
      checkRegular(history, { values: "siblings" }),
      checkLostWrites(history, { conflicts: "siblings", final }),
      checkSiblings(history, { final }),
    ];
    return { verdicts, counts: { ...counts, epochsTaken } };
  },
  figures: figuresOf,
});
