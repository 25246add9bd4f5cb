// Scenario: the disk of a node is copied, and is later replaced with that copy.
//
// The copy is taken while the node runs, like a snapshot of its file system, or after a clean stop.
// Until the restore, clients write and delete, and tombstones are removed. For the last part of
// that time another node is cut off, so that it and the restored node form a stale majority. Then
// the restored node starts in one of these situations:
//
//   open     All nodes respond.
//   alone    It is cut off for a while, and serves without knowing that it has gone back in time.
//   stale    It reaches only the node that was cut off.
//   brief    The copy is a moment old, and lacks only the last votes of a linearizable keyspace.
//
// The guarantees need a peer that has seen the later state. So no crash or partition follows a copy
// within NOTICE_MS, and only one replica of a key is restored at a time (loss-guard.ts).

import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkClusterGuarantees } from "../checkers/guarantees.ts";
import { IndexChecker } from "../checkers/index-state.ts";
import { checkProcessErrors, checkRequestLiveness } from "../checkers/liveness.ts";
import { CLIENT_GRACE_MS } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { BOOTSTRAP_END_MS } from "../cluster/loss-guard.ts";
import {
  type ClusterPlan,
  createShape,
  NO_REPAIR_READ_MODE,
  placeInOneDc,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { getFaultEndMs } from "../world/faults.ts";
import { drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";
import type { World } from "../world/world.ts";
import { drawDeletes } from "./deletes.ts";
import { checkCasLinearizability, drawRegisterOperations } from "./linearizable.ts";

const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "slow-node", "slow-disk", "kill", "power-loss", "blackout", "restart"] as const),
];
const CONFLICTS = ["dvv", "dvv", "lww", "linearizable", "linearizable"] as const;
const SITUATIONS = ["open", "alone", "stale", "brief"] as const;
const TIMEOUT_MS = 1000;
const GRACE_MS = 2500;
/** The time in which every node hears of a change: one tick, and one repetition of its offer. */
const NOTICE_MS = 2500;
const STOP_MS = 500;
const STALE_MS = 1500;
const DOWN_MS = 200;
const CUT_MS = 2500;
/** The time from the end of one restore to the next copy. */
const REST_MS = 3000;
const COMPARISON_INTERVAL_MS = 4000;
/**
 * A read of the audit may write a tombstone back while it is being removed. The replicas then
 * differ until they have compared their keys and removed it again.
 */
const IDLE_MS = 2 * (COMPARISON_INTERVAL_MS + GRACE_MS);

interface Restore {
  readonly faults: readonly SimulatedFault[];
  /** No random fault may overlap this period. */
  readonly quiet: readonly [fromMs: number, untilMs: number];
  readonly endMs: number;
}

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const conflicts = CONFLICTS[shapeRandom.nextBelow(CONFLICTS.length)]!;
  const isLinearizable = conflicts === "linearizable";
  const nodes = drawNodes(random.split("nodes"), isLinearizable ? 3 : 3 + shapeRandom.nextBelow(2));
  const ids = nodes.map(({ id }) => id);
  const restores: Restore[] = [];
  for (let atMs = BOOTSTRAP_END_MS; ; atMs = restores.at(-1)!.endMs + REST_MS) {
    // No event tells when a voter has recovered, so only one voter is ever restored.
    const first = isLinearizable ? 0 : shapeRandom.nextBelow(ids.length);
    const order = [...ids.slice(first), ...ids.slice(0, first)];
    const restore = drawRestore(shapeRandom, order, atMs, isLinearizable);
    if (restore.endMs > virtualMs) break;
    restores.push(restore);
  }
  const settings = { nodes: ids, chaosMs: virtualMs, deadMax: 1, everyMs: 4000, kinds: KINDS };
  const others = drawFaults(random.split("faults"), settings).filter((fault) => {
    const endMs = getFaultEndMs(fault) + 2 * TIMEOUT_MS;
    return restores.every(({ quiet }) => endMs < quiet[0] || fault.atMs > quiet[1]);
  });
  const quorum = isLinearizable ? {} : { count: 2 };
  const operationRandom = random.split("operations");
  return {
    nodes,
    chaosMs: virtualMs,
    faults: sortFaultsByTime([...others, ...restores.flatMap(({ faults }) => faults)]),
    operations: isLinearizable
      ? drawRegisterOperations(operationRandom, virtualMs)
      : drawDeletes(operationRandom, virtualMs + CLIENT_GRACE_MS),
    shape: createShape(placeInOneDc(ids), {
      keyspace: { conflicts },
      requestSettings: { read: quorum, write: quorum, mode: NO_REPAIR_READ_MODE },
      timeoutMs: TIMEOUT_MS,
      attemptTimeoutMs: 300,
      antiEntropy: { intervalMs: COMPARISON_INTERVAL_MS, graceMs: GRACE_MS },
    }),
    ...(isLinearizable ? {} : { copies: 2, idleMs: IDLE_MS }),
  };
}

/** Restores the first of the nodes; the second is the one that misses writes. */
function drawRestore(
  random: RandomStream,
  [node, stale, ...rest]: readonly NodeId[],
  fromMs: number,
  isLinearizable: boolean,
): Restore {
  const situation = SITUATIONS[random.nextBelow(SITUATIONS.length - (isLinearizable ? 0 : 1))]!;
  const isBrief = situation === "brief";
  const faults: SimulatedFault[] = [];
  const isStopped = !isBrief && random.nextBelow(2) === 0;
  if (isStopped) faults.push({ kind: "restart", node: node!, atMs: fromMs, forMs: STOP_MS });
  const atMs = fromMs + STOP_MS + NOTICE_MS + STALE_MS + random.nextBelow(2 * GRACE_MS);
  const copiedAtMs = isBrief ? atMs - 1 - random.nextBelow(STALE_MS / 2) : fromMs + STOP_MS - 1;
  faults.push(
    { kind: "partition", group: [stale!], atMs: atMs - STALE_MS, forMs: STALE_MS },
    { kind: "restore", node: node!, copiedAtMs, atMs, forMs: DOWN_MS },
  );
  const cut = { kind: "partition", atMs, forMs: CUT_MS } as const;
  if (situation === "alone") faults.push({ ...cut, group: [node!] });
  if (situation === "stale") faults.push({ ...cut, group: rest });
  const endMs = atMs + CUT_MS;
  return { faults, endMs, quiet: [fromMs, isBrief ? endMs : fromMs + STOP_MS + NOTICE_MS] };
}

export function countRestores(world: World): Record<string, number> {
  const restores = world.counts.byKind().restore ?? 0;
  const counts = { restores, rollbacksDetected: 0, keysForgotten: 0 };
  for (const { event } of world.nodeEvents) {
    if (event.kind === "rollback" && event.store === "data") counts.rollbacksDetected++;
    if (event.kind === "tombstones-reaped") counts.keysForgotten += event.keys;
  }
  return counts;
}

export const restoreScenario = createClusterScenario({
  name: "restore",
  description: "a node is restored from an old copy of its disk; nothing is lost or resurrected",
  bugs: {
    "rollback-unnoticed": "a restored node ignores what its peers have seen",
  },
  marks: ["a rollback was detected at the start", "a rollback was detected late"],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { restoresUntilWhole: "one replica of a key", diskLosses: 0, membershipChanges: 0 },
  draw,
  createExtension: (plan) => new IndexChecker(plan),
  check: async (run, plan, indexes) => {
    const { history, auditMs, world } = run;
    const verdicts =
      plan.shape.keyspace.conflicts === "linearizable"
        ? [
            checkCasLinearizability(history),
            checkRequestLiveness(history, auditMs),
            checkProcessErrors(world),
          ]
        : checkClusterGuarantees(run, plan, { areReadsRegular: true, areTombstonesPurged: true });
    return { verdicts: [...verdicts, await indexes.finish()], counts: countRestores(world) };
  },
  computeMetrics: (counts) => counts,
});
