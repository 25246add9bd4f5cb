// Scenario: hinted handoff. Some nodes are down for a long time, and other nodes store hints for
// them.
//
// Each seed has one of 18 configurations: N of 2 or 3 with various R and W, in one or two data
// centres (after Voldemort's LongHintedHandoffTest), always with sloppy quorums. Read repair is
// off, so before the audit (the final read of every key) replicas receive versions only from writes
// and hints.
//
// One seed in four has a low limit on hints per node: writes may then be rejected, but no
// acknowledged write is lost. In another quarter of the seeds, hints expire early and anti-entropy
// is enabled.
//
// Rules checked, in addition to those in hint-ledger.ts:
//  C1. Before the audit, each acknowledged write is on at least W replicas of its key. Fallback
//      nodes count towards W when they acknowledge, so they must have delivered the write by then.
//  B1. The number of keys with hints for a node never exceeds the limit.
//  B2. Without a limit, no hint is rejected. No hint expires before the end of its window.
//  B3. Some time after the last fault, no hints remain.

import { sum } from "../../../engines/sum.ts";
import type { Verdict, Violation } from "../../checking/history.ts";
import { checkLostWrites } from "../../checking/lost-writes.ts";
import type { HintLimits } from "../../replication/hint-store.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { createVerdict, divideOrZero } from "../checkers/claims.ts";
import { checkReplicaConvergence, checkStoredSiblings } from "../checkers/guarantees.ts";
import { checkProcessErrors, checkRequestLiveness } from "../checkers/liveness.ts";
import { checkResponseMetadata } from "../checkers/responses.ts";
import { CLIENT_GRACE_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { pick } from "../cluster/draw-shape.ts";
import { checkHintLedgers } from "../cluster/hint-ledger.ts";
import {
  type ClusterPlan,
  createShape,
  NO_REPAIR_READ_MODE,
  placeInThreeRacks,
  planClusterRing,
  type SimulatedCluster,
} from "../cluster/plan.ts";
import { countAcknowledgedCopies } from "../cluster/quorums.ts";
import type { Counts } from "../outcome.ts";
import type { ScenarioMetrics } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawNodes } from "../world/stores.ts";

/** The quorum configurations, as [N per data centre, R, W]. */
const QUORUMS = [
  ...([
    [2, 1, 1],
    [2, 1, 2],
    [2, 2, 1],
    [2, 2, 2],
    [3, 1, 1],
  ] as const),
  ...([
    [3, 1, 2],
    [3, 2, 1],
    [3, 2, 2],
    [3, 3, 3],
  ] as const),
] as const;

const KEYS = 120;
const ABSENCE_MAX_MS = 60_000;

interface HintsPlan extends ClusterPlan {
  readonly absences: readonly Outage[];
}

function draw(random: RandomStream, virtualMs: number): HintsPlan {
  const shapeRandom = random.split("shape");
  const [n, r, w] = QUORUMS[shapeRandom.nextBelow(QUORUMS.length)]!;
  const centres = 1 + shapeRandom.nextBelow(2);
  // N + 2 nodes per data centre leave enough fallback nodes for two replicas that are down.
  const nodes = drawNodes(random.split("nodes"), centres * (n + 2));
  const ids = nodes.map(({ id }) => id);
  const ringNodes = placeInThreeRacks(ids, centres);
  const replicas = Object.fromEntries(ringNodes.map(({ dc }) => [dc, n]));
  const baseCluster = createShape(ringNodes, {
    keyspace: { replicas, quorum: "sloppy" },
    requestSettings: { read: { count: r }, write: { count: w }, mode: NO_REPAIR_READ_MODE },
    maintenanceBytesPerSecond: shapeRandom.nextBelow(2) === 0 ? 50_000 : 1_000_000,
    ...drawLimits(random.split("limits"), virtualMs),
  });
  const { absences, faults } = drawOutages(random.split("absences"), ids, virtualMs);
  const operations = drawOperations(random.split("operations"), {
    untilMs: virtualMs + CLIENT_GRACE_MS,
    hasDeletes: true,
    hasScans: false,
    keys: KEYS,
  });
  return {
    nodes,
    chaosMs: virtualMs,
    faults,
    operations,
    absences,
    shape: { ...baseCluster, ring: planClusterRing(baseCluster, random.split("ring")) },
    snapshotsBeforeAudit: true,
  };
}

function drawLimits(
  random: RandomStream,
  virtualMs: number,
): Pick<SimulatedCluster, "hints" | "antiEntropy"> {
  switch (random.nextBelow(4)) {
    case 0:
      return { hints: { countMax: random.nextBelow(20) } };
    case 1: {
      const windowMs = Math.floor(virtualMs / (4 + random.nextBelow(8)));
      const antiEntropy = { intervalMs: 2000 + random.nextBelow(3000) };
      return { hints: { windowMs }, antiEntropy };
    }
    default:
      return {};
  }
}

/** All faults end at least this long before the end of the chaos phase. */
const QUIET_TAIL_MS = 500;
const SLOWNESS_MIN = 200;
/** This slowdown factor delays messages by up to seven seconds, so all arrive before the audit. */
const SLOWNESS_MAX = 1750;
const CRASH_INTERVAL_MS = 5000;
const DOWNTIME_MAX_MS = 1500;

interface Outage {
  readonly node: NodeId;
  readonly fromMs: number;
  readonly toMs: number;
}

interface OutageSchedule {
  readonly absences: readonly Outage[];
  readonly faults: readonly SimulatedFault[];
}

/**
 * Draws the outages of nodes:
 *  1. One or two nodes are unavailable for a third to two thirds of the chaos phase, at most a
 *     minute, each in one of the states of Voldemort's LongHintedHandoffTest: dead, unreachable,
 *     too slow, or with a full disk.
 *  2. The other nodes crash occasionally, one at a time, and soon restart with their hints.
 *  3. In half of the seeds, messages are lost, duplicated and reordered for a while.
 */
function drawOutages(
  random: RandomStream,
  nodes: readonly NodeId[],
  chaosMs: number,
): OutageSchedule {
  const unavailable = new Set([nodes[random.nextBelow(nodes.length)]!, pick(random, nodes)]);
  const absences = [...unavailable].map((node): Outage => {
    const fromMs = Math.floor(chaosMs * (0.05 + 0.15 * random.nextDouble()));
    const forMs = Math.floor(chaosMs * (0.33 + 0.33 * random.nextDouble()));
    return { node, fromMs, toMs: fromMs + Math.min(forMs, ABSENCE_MAX_MS) };
  });
  const faults = absences.map((outage) => drawOutageFault(random, outage));
  const others = nodes.filter((node) => !unavailable.has(node));
  faults.push(...drawCrashes(random, others, chaosMs));
  if (random.nextBelow(2) === 0) {
    const forMs = Math.floor(chaosMs / 4);
    const atMs = random.nextBelow(chaosMs - forMs - QUIET_TAIL_MS);
    // Reordering combined with a slow node would delay messages until after the audit.
    const reorderPercent = faults.some(({ kind }) => kind === "slow-node") ? 0 : 10;
    const percentages = { lossPercent: 5, duplicatePercent: 5, reorderPercent };
    faults.push({ kind: "flaky", atMs, forMs, ...percentages });
  }
  return { absences, faults: faults.sort((a, b) => a.atMs - b.atMs) };
}

function drawOutageFault(random: RandomStream, { node, fromMs, toMs }: Outage): SimulatedFault {
  const period = { atMs: fromMs, forMs: toMs - fromMs };
  switch (random.nextBelow(5)) {
    case 0:
      return { kind: "partition", ...period, group: [node] };
    case 1: {
      const factor = SLOWNESS_MIN + random.nextBelow(SLOWNESS_MAX - SLOWNESS_MIN);
      return { kind: "slow-node", ...period, node, factor };
    }
    case 2:
      return { kind: "full-disk", ...period, node, freeBytes: random.nextBelow(4096) };
    default:
      return { kind: pick(random, ["kill", "power-loss"] as const), ...period, node };
  }
}

function drawCrashes(
  random: RandomStream,
  nodes: readonly NodeId[],
  chaosMs: number,
): SimulatedFault[] {
  const crashes: SimulatedFault[] = [];
  const lastMs = chaosMs - DOWNTIME_MAX_MS - QUIET_TAIL_MS;
  for (let atMs = random.nextBelow(CRASH_INTERVAL_MS); atMs < lastMs;) {
    const forMs = 100 + random.nextBelow(DOWNTIME_MAX_MS - 100);
    const kind = pick(random, ["kill", "power-loss"] as const);
    crashes.push({ kind, atMs, forMs, node: pick(random, nodes) });
    atMs += DOWNTIME_MAX_MS + random.nextBelow(2 * (CRASH_INTERVAL_MS - DOWNTIME_MAX_MS));
  }
  return crashes;
}

/** Checks rule C1 (see the top of this file). */
function checkReplicaCount(
  { history, beforeAudit }: Pick<ClusterRun, "history" | "beforeAudit">,
  { requestSettings, keyspace, hints }: SimulatedCluster,
): Verdict {
  const { held } = beforeAudit!;
  const n = Math.max(0, ...[...held.values()].map(({ length }) => length));
  const acknowledged = countAcknowledgedCopies(requestSettings.write, keyspace.replicas);
  // If hints can expire, the unavailable replica may never receive the write, so at most N - 1
  // copies are required.
  const copies = hints?.windowMs === undefined ? acknowledged : Math.min(acknowledged, n - 1);
  const missing = new Map<string, { readonly violation: Violation; count: number }>();
  let operations = 0;
  for (let i = 0; i < n; i++) {
    // Check each replica as if it were the only one.
    const final = new Map([...held].map(([key, states]) => [key, states.slice(i, i + 1)]));
    const verdict = checkLostWrites(history, { conflicts: "siblings", final });
    operations = verdict.operations;
    for (const violation of verdict.violations) {
      const name = `${violation.key} ${violation.events.at(-1)}`;
      const known = missing.get(name);
      if (known === undefined) missing.set(name, { violation, count: 1 });
      else known.count++;
    }
  }
  const violations = [...missing.values()]
    .filter(({ count }) => n - count < copies)
    .map(({ violation, count }) => {
      const message =
        `a write is on ${n - count} replicas, expected at least ` +
        `${copies}: ${violation.message}`;
      return { ...violation, message };
    });
  return { checker: "copies", operations, violations, undecided: [] };
}

/** The maximum clock difference between two incarnations of a node, plus the event delay. */
const CLOCK_TOLERANCE_MS = 100;

/** Checks rules B1 to B3 (see the top of this file). Each removed hint counts as one operation. */
function checkHintLimits(
  { hints, world, beforeAudit }: Pick<ClusterRun, "hints" | "world" | "beforeAudit">,
  limits: Partial<HintLimits> = {},
): Verdict {
  const { countMax = Number.POSITIVE_INFINITY, windowMs = Number.POSITIVE_INFINITY } = limits;
  const messages: string[] = [];
  for (const { node, event } of world.nodeEvents) {
    if (event.kind !== "hints") continue;
    const { node: target, pending, refused } = event;
    if (pending > countMax) {
      messages.push(
        `${node} stores hints for ${pending} keys for ${target}, but the limit is ${countMax}`,
      );
    }
    if (refused > 0 && limits.countMax === undefined) {
      messages.push(`${node} rejected ${refused} hints for ${target} although no limit is set`);
    }
  }
  let operations = 0;
  for (const { node, ended } of hints.values()) {
    operations += ended.length;
    for (const { end, sinceMs, endMs, hint } of ended) {
      const ageMs = endMs - sinceMs;
      if (end !== "expired" || ageMs >= windowMs - CLOCK_TOLERANCE_MS) continue;
      messages.push(`${node} expired a hint for ${hint.target} too early, after ${ageMs} ms`);
    }
  }
  const { pendingHints } = beforeAudit!;
  if (pendingHints > 0)
    messages.push(`${pendingHints} hints are still undelivered although all nodes are up`);
  return createVerdict("hint-bounds", operations, messages);
}

function collectCounts(run: ClusterRun, { absences }: HintsPlan): Counts {
  const ledgers = [...run.hints.values()];
  const accounts = ledgers.map(({ account }) => account);
  const hintEvents = run.world.nodeEvents.flatMap(({ event }) =>
    event.kind === "hints" ? [event] : [],
  );
  const drainTimesMs = absences.map(({ node, toMs }) => {
    const ends = ledgers.flatMap(({ ended }) => ended);
    const missed = ends.filter(({ hint, sinceMs }) => hint.target === node && sinceMs < toMs);
    return Math.max(0, ...missed.map(({ endMs }) => endMs - toMs));
  });
  return {
    seeds: 1,
    stored: sum(accounts, ({ stored }) => stored),
    delivered: sum(accounts, ({ delivered }) => delivered),
    expired: sum(accounts, ({ expired }) => expired),
    superseded: sum(accounts, ({ superseded }) => superseded),
    pending: sum(accounts, ({ pending }) => pending),
    refused: run.world.probes.marks()["a hint was refused"] ?? 0,
    // How often a fallback node deleted its copy of a key after delivering the hint.
    copiesGivenUp: run.world.probes.marks()["a copy was given up"] ?? 0,
    bytesMax: Math.max(0, ...hintEvents.map(({ bytes }) => bytes)),
    absences: absences.length,
    drainedMs: sum(drainTimesMs),
  };
}

/** Averages the time to drain hints over the outages, and the peak size of hints over the seeds. */
function computeMetrics(counts: Counts): ScenarioMetrics {
  const { seeds = 0, absences = 0, drainedMs = 0, bytesMax = 0, ...others } = counts;
  return {
    ...others,
    absences,
    drainedMs: divideOrZero(drainedMs as number, absences as number),
    bytesMax: divideOrZero(bytesMax as number, seeds as number),
  } as ScenarioMetrics;
}

export const hintsScenario = createClusterScenario({
  name: "hints",
  description:
    "nodes are down for a long time, while other nodes store hints for them and deliver them later",
  bugs: {
    "copy-given-up-early":
      "a fallback node deletes its copy of a key although a newer write has arrived",
    "hint-expired-alone":
      "a hint expires without its versions being sent to the key's other replicas",
    "hint-refusal-is-done": "a node that cannot store a hint acknowledges it anyway",
    "hint-removed-early": "a hint is deleted before its target has the write",
    "hints-forgotten": "a restarted node does not load its hints",
    "hints-unbounded": "the limits on hints are ignored",
    "hints-expire-early": "hints expire after half of their configured lifetime",
    "no-hints": "a fallback node stores no hint for the primary",
  },
  // Labels passed to `probes.mark`; the result reports how often each was reached. A hint is
  // "handed back" when it is delivered, and a copy is "given up" when the fallback node then
  // deletes it. A node "stood in" when it acted as a fallback node.
  marks: [
    ...["a copy was given up", "a hint expired", "a hint was handed back", "a hint was refused"],
    "a node stood in for a primary",
  ],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { diskLosses: 0, membershipChanges: 0 },
  draw,
  check: (run, plan) => {
    const { history, world, auditMs, hints } = run;
    const { shape, faults } = plan;
    const hasDuplicates = faults.some(({ kind }) => kind === "flaky");
    const verdicts = [
      ...checkStoredSiblings(run),
      checkReplicaCount(run, shape),
      checkHintLedgers(hints.values()),
      checkHintLimits(run, shape.hints),
      checkResponseMetadata(run, shape, hasDuplicates),
      checkReplicaConvergence(run),
      checkRequestLiveness(history, auditMs),
      checkProcessErrors(world),
    ];
    return { verdicts, counts: collectCounts(run, plan) };
  },
  computeMetrics,
});
