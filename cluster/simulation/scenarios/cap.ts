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
import { READ_MODE } from "../../client/options.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { Consistency } from "../../replication/consistency.ts";
import type { RandomStream } from "../../runtime.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { comparingScenario } from "../cluster/cluster-scenario.ts";
import { drawReadsAndWrites } from "../cluster/draw-operations.ts";
import {
  type ClusterPlan,
  clientOf,
  type SimulatedCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import type { SessionHabits } from "../cluster/session.ts";
import { judgeClaims, share } from "../judges/claims.ts";
import { type AnswerCount, countAnswered, withAvailability } from "../judges/figures.ts";
import type { Counts } from "../outcome.ts";
import type { Figures, PlannedOperation } from "../scenario.ts";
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
const ATTEMPT_MS = 80;
/** The pause between two reads of a session, long enough to keep up despite failed attempts. */
const PACE_MIN_MS = 700;
const PACE_SPREAD_MS = 600;
const CUT_AT_MS = 2000;
const CUT_LEAST_MS = 12_000;
const SETTLE_MS = 8000;
const RECONCILE_EACH_MS = 100;
const AVAILABLE_SHARE = 0.99;

interface CapPlan extends ClusterPlan {
  readonly cut: { readonly fromMs: number; readonly toMs: number };
  /** The number of operations in the original plan. A shrunk plan need not show every effect. */
  readonly drawn: number;
}

const MODES = ["cp", "ap"] as const;

type Mode = (typeof MODES)[number];

function draw(random: RandomStream, virtualMs: number): CapPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  const rackOf = (i: number): string => `r${1 + Math.floor((i * RACKS) / NODES)}`;
  const ringNodes = nodes.map(({ id }, i) => ({ id, capacity: 1, rack: rackOf(i), dc: "dc1" }));
  const forMs = Math.max(CUT_LEAST_MS, virtualMs - CUT_AT_MS - SETTLE_MS);
  const cut = { fromMs: CUT_AT_MS, toMs: CUT_AT_MS + forMs };
  const idsOf = (isMinority: boolean): string[] => {
    return ringNodes.filter(({ rack }) => (rack === "r1") === isMinority).map(({ id }) => id);
  };
  const faults = [true, false].map((isMinority): SimulatedFault => {
    const clients = sessionsOf(isMinority).map((session) => clientOf(`s${session}`));
    const group = [...idsOf(isMinority), ...clients];
    return { kind: "partition", group, atMs: cut.fromMs, forMs };
  });
  const operations = [
    ...drawReadsAndWrites(random.split("operations"), {
      sessions: [...sessionsOf(true), ...sessionsOf(false)],
      fromMs: 0,
      untilMs: cut.toMs,
      keys: KEYS,
      paceMinMs: PACE_MIN_MS,
      paceSpreadMs: PACE_SPREAD_MS,
    }),
    ...reconciliation(cut.toMs + SETTLE_MS),
  ];
  return {
    nodes,
    faults,
    operations,
    chaosMs: cut.toMs + SETTLE_MS + 4 * KEYS * RECONCILE_EACH_MS,
    shape: shapeOf(ringNodes, "cp"),
    isCalm: true,
    cut,
    drawn: operations.length,
  };
}

function sessionsOf(isMinority: boolean): number[] {
  return Array.from({ length: SESSIONS }, (_, i) => (isMinority ? i : SESSIONS + i));
}

function shapeOf(ringNodes: SimulatedCluster["ringNodes"], mode: Mode): SimulatedCluster {
  const level: Consistency = { level: mode === "cp" ? "QUORUM" : "ONE" };
  const quorum = mode === "cp" ? "strict" : "sloppy";
  return {
    ...USUAL_CLUSTER,
    ringNodes,
    keyspace: createKeyspace({ name: "data", replicas: { dc1: 3 }, quorum }),
    ask: { read: level, write: level, mode: READ_MODE },
    timeoutMs: TIMEOUT_MS,
    attemptTimeoutMs: ATTEMPT_MS,
    valueBytes: 64,
  };
}

function reconciliation(fromMs: number): PlannedOperation[] {
  return Array.from({ length: KEYS }, (_, i) => {
    const asked = { session: RECONCILER, key: `k${i}`, atMs: fromMs + i * RECONCILE_EACH_MS };
    return [{ ...asked, f: "get" } as const, { ...asked, f: "put" } as const];
  }).flat();
}

/** Clients are unaware of the partition, and try nodes until one responds. */
function habitsOf({ ask }: SimulatedCluster): (session: string) => SessionHabits {
  const client = { route: "any", attemptsMax: NODES } as const;
  return (session) => {
    if (session !== `s${RECONCILER}`) return { client };
    return { client, ask: { ...ask, read: { level: "ALL" } } };
  };
}

interface Seen {
  /** The requests of each side that began during the partition, with a deadline before its end. */
  readonly minority: AnswerCount;
  readonly majority: AnswerCount;
  readonly reads: number;
  readonly staleReads: number;
  /**
   * Keys in which the reconciler found siblings, keys it rewrote, and keys with siblings
   * afterwards.
   */
  readonly keysWithSiblings: number;
  readonly keysReconciled: number;
  readonly keysWithSiblingsAfter: number;
  readonly keysUnequal: number;
}

function seenIn({ history, final }: ClusterRun, plan: CapPlan): Seen {
  const regular = checkRegular(history, { values: "siblings" });
  const told = history.filter(({ session, type }) => {
    return session === `s${RECONCILER}` && type === "ok";
  });
  const found = told.filter(({ f, siblings = [] }) => f === "get" && siblings.length > 1);
  const reconciled = new Set(told.filter(({ f }) => f === "put").map(({ key }) => key));
  const states = [...final.values()];
  const sets = states.map((replicas) =>
    replicas.map(({ siblings }) => [...siblings].sort().join()),
  );
  return {
    minority: availabilityOf(history, plan, true),
    majority: availabilityOf(history, plan, false),
    reads: regular.operations,
    staleReads: regular.violations.length,
    keysWithSiblings: new Set(found.map(({ key }) => key)).size,
    keysReconciled: reconciled.size,
    keysWithSiblingsAfter: [...reconciled].filter((key) => {
      return final.get(key)!.some(({ siblings }) => siblings.length > 1);
    }).length,
    keysUnequal: sets.filter((of) => new Set(of).size > 1).length,
  };
}

function availabilityOf(
  history: readonly HistoryEvent[],
  { cut }: CapPlan,
  isMinority: boolean,
): AnswerCount {
  const sessions = new Set(sessionsOf(isMinority).map((session) => `s${session}`));
  return countAnswered(history, ({ session = "", time }) => {
    const atMs = time / 1e6;
    return sessions.has(session) && atMs >= cut.fromMs && atMs < cut.toMs - TIMEOUT_MS;
  });
}

function judgeAvailability(mode: Mode, { minority }: Seen): Verdict {
  const { asked, answered } = minority;
  const told = `${answered} of ${asked} operations on the minority side succeeded`;
  const holds = mode === "cp" ? answered === 0 : answered > AVAILABLE_SHARE * asked || asked === 0;
  return judgeClaims("availability", asked, [{ holds, message: told }]);
}

/** With CP, no read may be stale. With AP, some must be, unless the plan was shrunk. */
function judgeReads(
  mode: Mode,
  { history }: ClusterRun,
  plan: CapPlan,
  { reads, staleReads }: Seen,
): Verdict {
  if (mode === "cp") return checkRegular(history, { values: "siblings" });
  const holds = staleReads > 0 || plan.operations.length < plan.drawn;
  const message = `none of ${reads} reads was stale, although both sides accepted writes`;
  return judgeClaims("staleness", reads, [{ holds, message }]);
}

function judgeReconciliation(mode: Mode, plan: CapPlan, seen: Seen): Verdict {
  const { keysWithSiblings, keysReconciled, keysWithSiblingsAfter, keysUnequal } = seen;
  const isWhole = plan.operations.length === plan.drawn;
  return judgeClaims("reconciliation", KEYS, [
    {
      holds: keysWithSiblings > 0 || mode === "cp" || !isWhole,
      message: "no key had siblings, although both sides accepted writes",
    },
    {
      holds: keysReconciled === KEYS || !isWhole,
      message: `only ${keysReconciled} of ${KEYS} keys could be read at ALL and overwritten`,
    },
    {
      holds: keysWithSiblingsAfter === 0,
      message: `${keysWithSiblingsAfter} keys still have siblings after they were overwritten`,
    },
    { holds: keysUnequal === 0, message: `the replicas of ${keysUnequal} keys differ` },
  ]);
}

function figures(counts: Counts): Figures {
  return Object.fromEntries(
    Object.entries(counts as unknown as Record<string, Seen>).map(([name, seen]) => {
      const { minority, majority, reads, staleReads } = seen;
      const sides = {
        minority: { ...withAvailability(minority) },
        majority: { ...withAvailability(majority) },
      };
      return [name, { ...seen, ...sides, staleReadFraction: share(staleReads, reads) }];
    }),
  );
}

export const cap = comparingScenario({
  name: "cap",
  description:
    "a network partition under strict and sloppy quorums: availability versus consistency",
  bugs: [
    {
      name: "context-ignored",
      description: "a write does not replace the versions that its client read",
    },
    { name: "digest-as-data", description: "a digest is treated as if it contained the versions" },
    { name: "read-first-answer", description: "a read returns the response of a single replica" },
  ],
  envelope: { n: 3, diskLosses: 0, membershipChanges: 0 },
  draw,
  settingsOf: (plan) =>
    MODES.map((name) => {
      const shape = shapeOf(plan.shape.ringNodes, name);
      return { name, shape, habitsOf: habitsOf(shape) };
    }),
  judge: (mode, run, plan) => {
    const seen = seenIn(run, plan);
    const { minority, majority, ...others } = seen;
    return {
      verdicts: [
        judgeAvailability(mode, seen),
        judgeReads(mode, run, plan, seen),
        judgeReconciliation(mode, plan, seen),
        checkLostWrites(run.history, { conflicts: "siblings", final: run.final }),
      ],
      counts: { minority: { ...minority }, majority: { ...majority }, ...others },
    };
  },
  figures,
});
