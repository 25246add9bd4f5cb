// Scenario: a network partition, run with the same operations under CP and under AP settings.
//
// Steps of each run:
//  1. Sessions on both sides read a key, and then write it with the context of the read.
//  2. One of three racks is cut off together with some clients, which have to find the nodes that
//     they can still reach. Each key has one of its three replicas there.
//  3. The partition ends, and hints are delivered. After SETTLE_MS one session reads each key from
//     all replicas, and writes a value that replaces all siblings.
//
// CP has strict quorums with R = W = QUORUM: the minority refuses all requests, and no read is
// stale. AP has sloppy quorums with R = W = ONE: both sides answer, reads miss writes of the other
// side, and concurrent writes become siblings until they are replaced.

import type { HistoryEvent, Verdict } from "../../checking/history.ts";
import { checkLostWrites } from "../../checking/lost-writes.ts";
import { checkRegular } from "../../checking/regular.ts";
import type { Consistency } from "../../replication/consistency.ts";
import type { RandomStream } from "../../runtime.ts";
import { checkScenarioClaims, divideOrZero } from "../checkers/claims.ts";
import {
  computeScenarioMetrics,
  countSuccessfulRequests,
  listRequests,
  type RequestCounts,
} from "../checkers/metrics.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { createComparisonScenario } from "../cluster/cluster-scenario.ts";
import { drawReadsAndWrites } from "../cluster/draw-operations.ts";
import {
  type ClusterPlan,
  createShape,
  getSessionClientId,
  type SimulatedCluster,
} from "../cluster/plan.ts";
import type { SessionOverrides } from "../cluster/session.ts";
import type { Counts } from "../outcome.ts";
import type { PlannedOperation, ScenarioMetrics } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 6;
const RACKS = 3;
const KEYS = 12;
/** The number of sessions on each side. */
const SESSIONS = 8;
const RECONCILER = 2 * SESSIONS;
/** Long enough for a client to try every node. */
const TIMEOUT_MS = 3000;
const ATTEMPT_TIMEOUT_MS = 80;
/** The pause between two reads of a session, long enough to keep up despite failed attempts. */
const PACE_MIN_MS = 700;
const PACE_SPREAD_MS = 600;
const CUT_AT_MS = 2000;
const CUT_MIN_MS = 12_000;
const SETTLE_MS = 8000;
const RECONCILE_INTERVAL_MS = 100;
const AVAILABILITY_MIN = 0.99;

interface CapPlan extends ClusterPlan {
  /** The start and end of the partition. */
  readonly cut: {
    readonly fromMs: number;
    readonly toMs: number;
  };
  /** The number of operations in the original plan. A shrunk plan need not show every effect. */
  readonly originalOperationCount: number;
}

const MODES = ["cp", "ap"] as const;

type Mode = (typeof MODES)[number];

function draw(random: RandomStream, virtualMs: number): CapPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  const getRack = (i: number): string => `r${1 + Math.floor((i * RACKS) / NODES)}`;
  const ringNodes = nodes.map(({ id }, i) => ({ id, capacity: 1, rack: getRack(i), dc: "dc1" }));
  const forMs = Math.max(CUT_MIN_MS, virtualMs - CUT_AT_MS - SETTLE_MS);
  const cut = { fromMs: CUT_AT_MS, toMs: CUT_AT_MS + forMs };
  const listNodeIds = (isMinority: boolean): string[] => {
    return ringNodes.filter(({ rack }) => (rack === "r1") === isMinority).map(({ id }) => id);
  };
  const faults = [true, false].map((isMinority): SimulatedFault => {
    const clients = listSessions(isMinority).map((session) => getSessionClientId(`s${session}`));
    const group = [...listNodeIds(isMinority), ...clients];
    return { kind: "partition", group, atMs: cut.fromMs, forMs };
  });
  const operations = [
    ...drawReadsAndWrites(random.split("operations"), {
      sessions: [...listSessions(true), ...listSessions(false)],
      fromMs: 0,
      untilMs: cut.toMs,
      keys: KEYS,
      paceMinMs: PACE_MIN_MS,
      paceSpreadMs: PACE_SPREAD_MS,
    }),
    ...planReconciliation(cut.toMs + SETTLE_MS),
  ];
  return {
    nodes,
    faults,
    operations,
    chaosMs: cut.toMs + SETTLE_MS + 4 * KEYS * RECONCILE_INTERVAL_MS,
    shape: createModeShape(ringNodes, "cp"),
    isBuggifyDisabled: true,
    cut,
    originalOperationCount: operations.length,
  };
}

function listSessions(isMinority: boolean): number[] {
  return Array.from({ length: SESSIONS }, (_, i) => (isMinority ? i : SESSIONS + i));
}

function createModeShape(ringNodes: SimulatedCluster["ringNodes"], mode: Mode): SimulatedCluster {
  const level: Consistency = { level: mode === "cp" ? "QUORUM" : "ONE" };
  return createShape(ringNodes, {
    keyspace: { quorum: mode === "cp" ? "strict" : "sloppy" },
    requestSettings: { read: level, write: level },
    timeoutMs: TIMEOUT_MS,
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
    valueBytes: 64,
  });
}

function planReconciliation(fromMs: number): PlannedOperation[] {
  return Array.from({ length: KEYS }, (_, i) => {
    const common = { session: RECONCILER, key: `k${i}`, atMs: fromMs + i * RECONCILE_INTERVAL_MS };
    return [{ ...common, f: "get" } as const, { ...common, f: "put" } as const];
  }).flat();
}

/** Clients are unaware of the partition, and try nodes until one responds. */
function createOverrides({
  requestSettings,
}: SimulatedCluster): (session: string) => SessionOverrides {
  const client = { route: "any", attemptsMax: NODES } as const;
  return (session) => {
    if (session !== `s${RECONCILER}`) return { client };
    return { client, requestSettings: { ...requestSettings, read: { level: "ALL" } } };
  };
}

type Observations = {
  /** The requests of each side that began during the partition, with a deadline before its end. */
  readonly minority: RequestCounts;
  readonly majority: RequestCounts;
  readonly reads: number;
  readonly staleReads: number;
  /**
   * Keys in which the reconciler found siblings, keys it rewrote, and keys with siblings
   * afterwards.
   */
  readonly keysWithSiblings: number;
  readonly keysReconciled: number;
  readonly keysWithSiblingsAfter: number;
  /** The number of keys whose replicas differ at the end. */
  readonly keysUnequal: number;
};

function observeRun({ history, final }: ClusterRun, plan: CapPlan): Observations {
  const regular = checkRegular(history, { values: "siblings" });
  const reconcilerEvents = history.filter(({ session, type }) => {
    return session === `s${RECONCILER}` && type === "ok";
  });
  const siblingReads = reconcilerEvents.filter(
    ({ f, siblings = [] }) => f === "get" && siblings.length > 1,
  );
  const reconciled = new Set(reconcilerEvents.filter(({ f }) => f === "put").map(({ key }) => key));
  const states = [...final.values()];
  const sets = states.map((replicas) =>
    replicas.map(({ siblings }) => [...siblings].sort().join()),
  );
  return {
    minority: countAvailability(history, plan, true),
    majority: countAvailability(history, plan, false),
    reads: regular.operations,
    staleReads: regular.violations.length,
    keysWithSiblings: new Set(siblingReads.map(({ key }) => key)).size,
    keysReconciled: reconciled.size,
    keysWithSiblingsAfter: [...reconciled].filter((key) => {
      return final.get(key)!.some(({ siblings }) => siblings.length > 1);
    }).length,
    keysUnequal: sets.filter((replicaValues) => new Set(replicaValues).size > 1).length,
  };
}

function countAvailability(
  history: readonly HistoryEvent[],
  { cut }: CapPlan,
  isMinority: boolean,
): RequestCounts {
  const sessions = new Set(listSessions(isMinority).map((session) => `s${session}`));
  const requests = listRequests(history, ({ session = "", time }) => {
    const atMs = time / 1e6;
    return sessions.has(session) && atMs >= cut.fromMs && atMs < cut.toMs - TIMEOUT_MS;
  });
  return countSuccessfulRequests(requests);
}

function checkAvailability(mode: Mode, { minority }: Observations): Verdict {
  const { asked: requests, answered } = minority;
  const message = `${answered} of ${requests} operations on the minority side succeeded`;
  const holds =
    mode === "cp" ? answered === 0 : answered > AVAILABILITY_MIN * requests || requests === 0;
  return checkScenarioClaims("availability", requests, [{ holds, message }]);
}

/** With CP, no read may be stale. With AP, some must be, unless the plan was shrunk. */
function checkReads(
  mode: Mode,
  { history }: ClusterRun,
  plan: CapPlan,
  { reads, staleReads }: Observations,
): Verdict {
  if (mode === "cp") return checkRegular(history, { values: "siblings" });
  const holds = staleReads > 0 || plan.operations.length < plan.originalOperationCount;
  const message = `none of ${reads} reads was stale, although both sides accepted writes`;
  return checkScenarioClaims("staleness", reads, [{ holds, message }]);
}

function checkReconciliation(mode: Mode, plan: CapPlan, observed: Observations): Verdict {
  const { keysWithSiblings, keysReconciled, keysWithSiblingsAfter, keysUnequal } = observed;
  const isCompletePlan = plan.operations.length === plan.originalOperationCount;
  return checkScenarioClaims("reconciliation", KEYS, [
    {
      holds: keysWithSiblings > 0 || mode === "cp" || !isCompletePlan,
      message: "no key had siblings, although both sides accepted writes",
    },
    {
      holds: keysReconciled === KEYS || !isCompletePlan,
      message: `only ${keysReconciled} of ${KEYS} keys could be read at ALL and overwritten`,
    },
    {
      holds: keysWithSiblingsAfter === 0,
      message: `${keysWithSiblingsAfter} keys still have siblings after they were overwritten`,
    },
    { holds: keysUnequal === 0, message: `the replicas of ${keysUnequal} keys differ` },
  ]);
}

function computeMetrics(counts: Counts): ScenarioMetrics {
  return Object.fromEntries(
    Object.entries(counts as Record<string, Observations>).map(([name, observed]) => {
      const staleReadFraction = divideOrZero(observed.staleReads, observed.reads);
      return [name, { ...computeScenarioMetrics(observed), staleReadFraction }];
    }),
  );
}

export const cap = createComparisonScenario({
  name: "cap",
  description:
    "a network partition under strict and sloppy quorums: availability versus consistency",
  bugs: {
    "context-ignored": "a write does not replace the versions that its client read",
    "digest-as-data": "a digest is treated as if it contained the versions",
    "read-first-answer": "a read returns the response of a single replica",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { n: 3, diskLosses: 0, membershipChanges: 0 },
  draw,
  listSettings: (plan) =>
    MODES.map((name) => {
      const shape = createModeShape(plan.shape.ringNodes, name);
      return { name, shape, getOverrides: createOverrides(shape) };
    }),
  check: (mode, run, plan) => {
    const observed = observeRun(run, plan);
    return {
      verdicts: [
        checkAvailability(mode, observed),
        checkReads(mode, run, plan, observed),
        checkReconciliation(mode, plan, observed),
        checkLostWrites(run.history, { conflicts: "siblings", final: run.final }),
      ],
      counts: observed,
    };
  },
  computeMetrics,
});
