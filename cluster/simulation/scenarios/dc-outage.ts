// Scenario: one of two or three data centres fails for a while, and returns.
//
// Steps:
//  1. Clients in every data centre read a key and then write it, at each consistency level. The
//     latencies are those between real regions.
//  2. One data centre is cut off with its clients, or all of its machines lose power.
//  3. The data centre returns, and the time until all replicas have caught up is measured
//     (catch-up.ts).
//
// Each plan runs twice: with hints that outlast the outage, and with hints that expire earlier, so
// that anti-entropy has to repair the rest.
//
// Rules:
//  O1. If the reachable replicas can satisfy a level, requests at that level succeed as usual.
//  O2. At all other levels no request succeeds. Once the nodes have detected the outage, which
//      takes the majority at most NOTICE_MAX_MS, each request is refused with CLUSTER_UNAVAILABLE.
//      The siblings checker detects a refused write that was stored anyway.
//  O3. CATCH_UP_MAX_MS after the return of the data centre, all replicas have caught up.

import type { HistoryEvent, Verdict } from "../../checking/history.ts";
import type { Level } from "../../replication/consistency.ts";
import type { ReplicationRule, RingNode } from "../../ring/nodes.ts";
import type { RandomStream } from "../../runtime.ts";
import { type Claim, checkScenarioClaims, divideOrZero } from "../checkers/claims.ts";
import { checkReplicaConvergence, checkStoredSiblings } from "../checkers/guarantees.ts";
import type { ClientRequest } from "../checkers/metrics.ts";
import {
  buildTimeCounts,
  computeScenarioMetrics,
  countHints,
  countLatencies,
  countRepair,
  countSuccessfulRequests,
  listRequests,
  type TimeCounts,
} from "../checkers/metrics.ts";
import { checkResponseMetadata } from "../checkers/responses.ts";
import type { CatchUp } from "../cluster/catch-up.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { createComparisonScenario } from "../cluster/cluster-scenario.ts";
import { drawReadsAndWrites } from "../cluster/draw-operations.ts";
import { createFastSwimProfile } from "../cluster/draw-shape.ts";
import {
  type ClusterPlan,
  createShape,
  getSessionClientId,
  getSessionDc,
} from "../cluster/plan.ts";
import { listExpectedQuorums } from "../cluster/quorums.ts";
import type { SessionOverrides } from "../cluster/session.ts";
import type { Counts } from "../outcome.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes } from "../world/stores.ts";
import { computeRoundTripMaxMs, createPresetWan } from "../world/wan.ts";

const LEVELS = ["ONE", "LOCAL_QUORUM", "QUORUM", "EACH_QUORUM"] as const satisfies Level[];
/** The number of nodes in each data centre, each of which holds every key. */
const REPLICAS = 3;
const KEYS = 30;
const TIMEOUT_MS = 2000;
const ATTEMPT_TIMEOUT_MS = 500;
/** Clients start at this time, when all nodes have finished their initial sync with their peers. */
const START_MS = 5000;
/** The pause between two reads of a session. */
const PACE_MIN_MS = 400;
const PACE_SPREAD_MS = 800;
/** The time after which the short-lived hints expire. */
const HINT_WINDOW_MS = 2000;
const OUTAGE_AT_MS = 9500;
const OUTAGE_MIN_MS = 9000;
/** How long clients keep running after the data centre returns. */
const AFTER_MS = 5000;
const AVAILABILITY_MIN = 0.99;
const NOTICE_MAX_MS = 6000;
const CATCH_UP_MAX_MS = 8000;

/** The start and end of the outage, and the time that the cluster needs to recover afterwards. */
interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
  readonly settleMs: number;
  /** The deadline of every request. */
  readonly timeoutMs: number;
}

interface OutagePlan extends ClusterPlan {
  readonly outage: Outage;
  readonly lostDc: string;
  /** True if the data centre is partitioned away, false if it loses power. */
  readonly isCut: boolean;
}

function draw(random: RandomStream, virtualMs: number): OutagePlan {
  const outageRandom = random.split("outage");
  const dcs = outageRandom.nextBelow(3) === 0 ? ["dc1", "dc2"] : ["dc1", "dc2", "dc3"];
  const nodes = drawNodes(random.split("shape"), dcs.length * REPLICAS);
  const ringNodes = nodes.map(({ id }, i): RingNode => {
    return { id, capacity: 1, rack: `r${i % REPLICAS}`, dc: dcs[Math.floor(i / REPLICAS)]! };
  });
  const lostDc = dcs[outageRandom.nextBelow(dcs.length)]!;
  const isCut = outageRandom.nextBelow(2) === 0;
  const forMs = Math.max(OUTAGE_MIN_MS, virtualMs - OUTAGE_AT_MS - AFTER_MS);
  const toMs = OUTAGE_AT_MS + forMs;
  const outage = { fromMs: OUTAGE_AT_MS, toMs, settleMs: AFTER_MS / 2, timeoutMs: TIMEOUT_MS };
  const wan = createPresetWan("atlantic", dcs);
  const shape = createShape(ringNodes, {
    wan,
    membership: createFastSwimProfile(computeRoundTripMaxMs(wan)),
    keyspace: { replicas: Object.fromEntries(dcs.map((dc) => [dc, REPLICAS])) },
    timeoutMs: TIMEOUT_MS,
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
    valueBytes: 200,
    antiEntropy: { intervalMs: 60_000 },
  });
  const lost = ringNodes.filter(({ dc }) => dc === lostDc).map(({ id }) => id);
  const plan: ClusterPlan = {
    nodes,
    faults: [],
    chaosMs: toMs + AFTER_MS,
    shape,
    isBuggifyDisabled: true,
    operations: drawOperations(random.split("operations"), dcs.length, toMs + AFTER_MS),
    returns: [{ atMs: toMs, nodes: lost }],
  };
  const faults = isCut
    ? createPartitionFaults(plan, lostDc, outage)
    : createPowerLossFaults(lost, outage);
  return { ...plan, faults, outage, lostDc, isCut };
}

/** Cuts off the machines and clients of a data centre, with one partition fault for each side. */
function createPartitionFaults(
  plan: ClusterPlan,
  lostDc: string,
  { fromMs, toMs }: Outage,
): SimulatedFault[] {
  const { ringNodes } = plan.shape;
  const sessions = new Set(plan.operations.map(({ session }) => session));
  return [true, false].map((isLost): SimulatedFault => {
    const isInside = (dc: string | undefined): boolean => (dc === lostDc) === isLost;
    const inside = ringNodes.filter(({ dc }) => isInside(dc)).map(({ id }) => id);
    const clients = [...sessions].filter((session) => isInside(getSessionDc(plan, session)));
    const group = [...inside, ...clients.map((session) => getSessionClientId(`s${session}`))];
    return { kind: "partition", group, atMs: fromMs, forMs: toMs - fromMs };
  });
}

function createPowerLossFaults(
  lost: readonly string[],
  { fromMs, toMs }: Outage,
): SimulatedFault[] {
  return lost.map((node) => ({ kind: "power-loss", node, atMs: fromMs, forMs: toMs - fromMs }));
}

/**
 * Creates one session per level in each data centre. `getSessionDc` also assigns some session
 * numbers to no data centre; those are skipped.
 */
function drawOperations(random: RandomStream, dcs: number, untilMs: number): PlannedOperation[] {
  const sessions = [...Array(LEVELS.length * (dcs + 1)).keys()];
  return drawReadsAndWrites(random, {
    sessions: sessions.filter((session) => session % (dcs + 1) < dcs),
    fromMs: START_MS,
    untilMs,
    keys: KEYS,
    paceMinMs: PACE_MIN_MS,
    paceSpreadMs: PACE_SPREAD_MS,
  });
}

function getSessionLevel({ shape }: ClusterPlan, session: number): (typeof LEVELS)[number] {
  const dcs = Object.keys(shape.keyspace.replicas).length;
  return LEVELS[Math.floor(session / (dcs + 1))]!;
}

/**
 * Gives each session its consistency level. The auditor, the client that reads all keys at the end,
 * keeps its own settings.
 */
function createOverrides(plan: OutagePlan): (session: string) => SessionOverrides {
  return (session) => {
    if (!session.startsWith("s")) return {};
    const level = { level: getSessionLevel(plan, Number(session.slice(1))) };
    return {
      requestSettings: { ...plan.shape.requestSettings, read: level, write: level },
      client: { route: "replica" },
    };
  };
}

type Phase = "before" | "during" | "after";

/**
 * The requests of one phase: how many were sent (`asked`), how many succeeded (`answered`), and
 * their latencies.
 */
type PhaseCounts = {
  readonly asked: number;
  readonly answered: number;
  readonly readMs: TimeCounts;
  readonly writeMs: TimeCounts;
};

type LevelCounts = Readonly<Record<Phase, PhaseCounts>>;

/**
 * Counts the results of requests before, during and after the outage, by the time of the request.
 * Requests whose deadline is after the next phase has begun are not counted.
 */
function countLevel(requests: readonly ClientRequest[], outage: Outage): LevelCounts {
  const countPhase = (phase: Phase): PhaseCounts => {
    const selected = selectPhase(requests, outage, phase);
    return {
      ...countSuccessfulRequests(selected),
      readMs: countLatencies(selected.filter(({ invoke }) => invoke.f === "get")),
      writeMs: countLatencies(selected.filter(({ invoke }) => invoke.f !== "get")),
    };
  };
  return { before: countPhase("before"), during: countPhase("during"), after: countPhase("after") };
}

function selectPhase(requests: readonly ClientRequest[], outage: Outage, phase: Phase) {
  return requests.filter(({ invoke }) => findPhase(invoke.time / 1e6, outage) === phase);
}

function findPhase(atMs: number, { fromMs, toMs, settleMs, timeoutMs }: Outage): Phase | undefined {
  if (atMs < fromMs - timeoutMs) return "before";
  if (atMs >= fromMs && atMs < toMs - timeoutMs) return "during";
  return atMs >= toMs + settleMs ? "after" : undefined;
}

/** Clients at one level that reach the same data centres during the outage. */
interface ClientGroup {
  readonly level: Level;
  /** The data centres that the clients can reach; their own comes first. */
  readonly reach: readonly string[];
  readonly counts: LevelCounts;
  /** If the level cannot be satisfied: the time after which all requests failed immediately. */
  readonly noticedMs: number | undefined;
}

/**
 * Measures the clients at `level` in the data centres `reach`, which stay connected to each other.
 */
function measureClientGroup(
  { history }: ClusterRun,
  plan: OutagePlan,
  level: Level,
  reach: readonly string[],
): ClientGroup {
  const { outage } = plan;
  const isInGroup = ({ session = "" }: HistoryEvent): boolean => {
    const sessionNumber = Number(session.slice(1));
    const isInReach = reach.includes(getSessionDc(plan, sessionNumber) ?? "");
    return session.startsWith("s") && isInReach && getSessionLevel(plan, sessionNumber) === level;
  };
  const requests = listRequests(history, isInGroup);
  const isSatisfiable = canSatisfy(level, reach, plan.shape.keyspace.replicas);
  const noticedMs = isSatisfiable ? undefined : measureDetectionMs(requests, outage);
  return { level, reach, counts: countLevel(requests, outage), noticedMs };
}

/** Whether the replicas in these data centres can satisfy the level. The first one is local. */
function canSatisfy(level: Level, reach: readonly string[], replicas: ReplicationRule): boolean {
  const countReachable = (dc: string): number => (reach.includes(dc) ? replicas[dc]! : 0);
  const all = reach.reduce((sum, dc) => sum + countReachable(dc), 0);
  return listExpectedQuorums({ level }, replicas, reach[0]).every(({ total, byDc }) => {
    return total <= all && Object.entries(byDc).every(([dc, count]) => count <= countReachable(dc));
  });
}

/** Returns the time after which all requests failed with CLUSTER_UNAVAILABLE; 0 if all did. */
function measureDetectionMs(requests: readonly ClientRequest[], outage: Outage): number {
  const last = selectPhase(requests, outage, "during").findLast(({ completion }) => {
    return completion !== undefined && completion.error !== "CLUSTER_UNAVAILABLE";
  });
  return last === undefined ? 0 : last.invoke.time / 1e6 - outage.fromMs;
}

/** Checks O1 and O2. */
function checkLevels(groups: readonly ClientGroup[], replicas: ReplicationRule): Verdict {
  const claims = groups.map(({ level, reach, counts, noticedMs = 0 }): Claim => {
    const { asked, answered } = counts.during;
    const clients = `clients at ${level} that can reach ${reach.join(", ")}`;
    if (canSatisfy(level, reach, replicas)) {
      const holds = asked === 0 || divideOrZero(answered, asked) > AVAILABILITY_MIN;
      return { holds, message: `${clients}: only ${answered} of ${asked} requests succeeded` };
    }
    // An isolated node suspects that it is unhealthy itself, and takes longer to declare others
    // dead (membership/local-health.ts).
    const isSlow = 2 * reach.length < Object.keys(replicas).length;
    const holds = answered === 0 && (isSlow || noticedMs <= NOTICE_MAX_MS);
    const message =
      `${clients}: ${answered} requests succeeded (expected 0), and ` +
      `requests were refused after ${noticedMs} ms`;
    return { holds, message };
  });
  const operations = groups.reduce((sum, { counts }) => sum + counts.during.asked, 0);
  return checkScenarioClaims("levels", operations, claims);
}

/** Checks O3. */
function checkCatchUp(catchUps: readonly CatchUp[]): Verdict {
  const claims = catchUps.map(({ doneMs, hintsMs, nodeReturn }): Claim => {
    const tookMs = Math.max(doneMs ?? Number.POSITIVE_INFINITY, hintsMs ?? 0);
    const message = `${nodeReturn.nodes.join(", ")} took ${tookMs} ms to catch up after the outage`;
    return { holds: tookMs <= CATCH_UP_MAX_MS, message };
  });
  return checkScenarioClaims("catch-up", catchUps.length, claims);
}

function collectCounts(
  { catchUps, world, auditMs }: ClusterRun,
  { outage, lostDc }: OutagePlan,
  groups: readonly ClientGroup[],
): Counts {
  const countSide = (isLost: boolean): Counts => {
    const sideGroups = groups.filter(({ reach }) => reach.includes(lostDc) === isLost);
    const noticedMs = buildTimeCounts(sideGroups.map((it) => it.noticedMs));
    return {
      ...Object.fromEntries(sideGroups.map(({ level, counts }) => [level, counts])),
      noticedMs,
    };
  };
  const { lacking, hintsMs, doneMs } = catchUps[0]!;
  return {
    outages: 1,
    // Clients in the surviving data centres, and clients in the failed one.
    left: countSide(false),
    lost: countSide(true),
    // The number of (key, replica) pairs that were missing versions when the outage ended.
    lackingCopies: lacking,
    hints: countHints(world.nodeEvents),
    // The time until all hints were delivered.
    hintsMs: buildTimeCounts([hintsMs]),
    caughtUpMs: buildTimeCounts([doneMs]),
    repair: countRepair(world.nodeEvents, outage.toMs, auditMs),
  };
}

export const dcOutage = createComparisonScenario({
  name: "dc-outage",
  description: "a data centre fails and returns: which levels keep working, and the catch-up time",
  bugs: {
    "each-quorum-by-sum": "EACH_QUORUM counts nodes of any data centre",
    "refused-is-written": "a refused write is stored anyway",
    "return-unnoticed": "replicas are not compared when a node returns",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { n: REPLICAS, diskLosses: 0, membershipChanges: 0 },
  draw,
  listSettings: (plan) => {
    const { shape } = plan;
    const getOverrides = createOverrides(plan);
    // The outage ends either within the hint window or beyond it.
    return [
      { name: "within", shape, getOverrides },
      { name: "beyond", shape: { ...shape, hints: { windowMs: HINT_WINDOW_MS } }, getOverrides },
    ];
  },
  check: (_name, run, plan) => {
    const { catchUps } = run;
    const { replicas } = plan.shape.keyspace;
    const survivingDcs = Object.keys(replicas).filter((dc) => dc !== plan.lostDc);
    const groups = LEVELS.flatMap((level) => [
      measureClientGroup(run, plan, level, survivingDcs),
      ...(plan.isCut ? [measureClientGroup(run, plan, level, [plan.lostDc])] : []),
    ]);
    const verdicts = [
      checkLevels(groups, replicas),
      checkCatchUp(catchUps),
      checkResponseMetadata(run, plan.shape, false),
      checkReplicaConvergence(run),
      ...checkStoredSiblings(run),
    ];
    return {
      verdicts,
      counts: { [`centres${survivingDcs.length + 1}`]: collectCounts(run, plan, groups) },
    };
  },
  computeMetrics: computeScenarioMetrics,
});
