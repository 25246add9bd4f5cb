// Scenario: clusters of 1,000 and of 100 members on a network without faults. It measures the
// membership traffic per member, and the time until a join, a metadata change and a crash reach all
// members. The measurements are compared with these formulas:
//
//   rumour        Push gossip with fan-out f reaches n members within about log(n) / log(f + 1) +
//                 ln(n) / f intervals (Pittel, "On spreading a rumor", 1987).
//   first probe   In each interval every member probes one other, at a random moment. A dead
//                 member is probed after one interval on average, and the probe takes another one.
//                 SWIM counts e / (e - 1) full intervals until some member has chosen it.
//   death         The first probe is followed by the shortest suspicion timeout (if enough other
//                 members confirm the suspicion) and by a final probe.
//   exchange      Two members swap complete member lists once per interval, which grows with log n.
//
// Since these processes are random, a measurement may be up to twice the predicted value.

import type { Verdict } from "../../checking/history.ts";
import {
  computeRetransmitLimit,
  computeSuspicionTimeoutMs,
  resolveMembershipSettings,
} from "../../membership/settings.ts";
import type { RandomStream } from "../../runtime.ts";
import { checkScenarioClaims } from "../checkers/claims.ts";
import {
  type ColdStartMeasurement,
  type GossipMeasurement,
  measureColdStart,
  measureGossip,
} from "../membership/gossip-cluster.ts";
import type { Counts, SeedOutcome } from "../outcome.ts";
import type { Scenario, ScenarioMetrics, SeedPlan } from "../scenario.ts";
import { STORE_DURABILITY } from "../world/stores.ts";
import { RunTrace } from "../world/trace.ts";

const SETTINGS = resolveMembershipSettings("lan");
/**
 * How late a heartbeat must be, in mean heartbeat intervals, for the phi accrual failure detector
 * to reach its threshold of 8.
 */
const PHI_INTERVALS = 8 * Math.LN10;
const CRASHES_IN_1000 = 20;
const CRASHES_IN_100 = 10;
/** How long a run with each failure detector continues after the crashes. */
const PHI_AFTER_MS = 60_000;
const SWIM_AFTER_MS = 30_000;

function draw(): SeedPlan {
  // There are no faults, so the seed only affects timing. Each measurement creates its own world.
  return { nodes: [{ id: "n1", engine: "none" }], chaosMs: 0, faults: [], operations: [] };
}

async function run(
  _plan: SeedPlan,
  random: RandomStream,
  planted: string | undefined,
): Promise<SeedOutcome> {
  const measure = (members: number, deaths: number, detector: "swim" | "phi") => {
    const afterMs = detector === "phi" ? PHI_AFTER_MS : SWIM_AFTER_MS;
    const clusterRandom = random.split(detector).split(members);
    return measureGossip({ random: clusterRandom, members, deaths, afterMs, detector, planted });
  };
  const thousand = await measure(1000, CRASHES_IN_1000, "swim");
  const hundred = await measure(100, CRASHES_IN_100, "swim");
  const phi = await measure(100, CRASHES_IN_100, "phi");
  const cold = await measureColdStart({
    random: random.split("cold"),
    members: 100,
    detector: "swim",
    planted,
  });
  const trace = new RunTrace();
  for (const { digest } of [thousand, hundred, phi, cold]) trace.addDigest(digest);
  const counts = {
    members1000: collectCounts(thousand, predictSwim(1000)),
    members100: { ...collectCounts(hundred, predictSwim(100)), cold: collectColdStartCounts(cold) },
    members100phi: collectCounts(phi, predictPhi(100)),
  };
  const all = [thousand, hundred, phi, cold];
  return {
    digest: trace.digest(),
    virtualMs: all.reduce((sum, { virtualMs }) => sum + virtualMs, 0),
    events: all.reduce((sum, { events }) => sum + events, 0),
    // Each of the three clusters has a join and a metadata change in addition to its crashes.
    operations: CRASHES_IN_1000 + 2 * CRASHES_IN_100 + 3 * 2,
    faultsByKind: {},
    marks: {},
    history: [],
    measures: { counts },
    verdicts: [
      checkSwim(thousand, 1000),
      checkSwim(hundred, 100),
      checkPhi(phi),
      checkColdStart(cold),
    ],
  };
}

/** Predicts the time until a rumour reaches all members. */
function predictRumourMs(members: number): number {
  const { gossipNodes, gossipIntervalMs } = SETTINGS;
  const intervals = Math.log(members) / Math.log(gossipNodes + 1) + Math.log(members) / gossipNodes;
  return intervals * gossipIntervalMs;
}

/** Predicts the mean time to detect a crash: two intervals, the suspicion, and a final probe. */
function predictDeadMs(members: number): number {
  const { suspicionMult, probeIntervalMs, probeTimeoutMs } = SETTINGS;
  const suspicionMs = computeSuspicionTimeoutMs(suspicionMult, members, probeIntervalMs);
  return 2 * probeIntervalMs + suspicionMs + probeTimeoutMs;
}

function checkSwim(measured: GossipMeasurement, members: number): Verdict {
  const { probeIntervalMs } = SETTINGS;
  const rumour = predictRumourMs(members);
  const dead = predictDeadMs(members);
  return checkScenarioClaims(`gossip-${members}`, 7, [
    claimWithin("propagating a join", measured.joinMs, 2 * rumour),
    claimWithin("propagating a metadata change", measured.metaMs, 2 * rumour),
    claimWithin(
      "the first suspicion of a crashed member",
      measured.firstSuspectMs,
      2 * 2 * probeIntervalMs,
    ),
    claimWithin("propagating a crash, on average,", measured.allDeadMs, dead + 2 * rumour),
    claimWithin("propagating a crash, in the worst case,", measured.allDeadMaxMs, 2 * dead),
    {
      holds: measured.falseDeaths === 0,
      message: `live members were declared dead ${measured.falseDeaths} times`,
    },
    {
      holds: measured.idleMessages < 3,
      message:
        `an idle member sent ${measured.idleMessages} messages ` +
        "per second, expected fewer than 3",
    },
  ]);
}

/** Heartbeats arrive through gossip, about one per interval. */
function checkPhi(measured: GossipMeasurement): Verdict {
  const { probeIntervalMs } = SETTINGS;
  return checkScenarioClaims("gossip-phi", 3, [
    claimWithin("propagating a join", measured.joinMs, 2 * predictRumourMs(100)),
    claimWithin(
      "propagating a crash, in the worst case,",
      measured.allDeadMaxMs,
      2 * PHI_INTERVALS * probeIntervalMs,
    ),
    {
      holds: measured.falseDeaths === 0,
      message: `live members were declared dead ${measured.falseDeaths} times`,
    },
  ]);
}

/** Gossip reaches most members; the rest are discovered through member list exchanges. */
function checkColdStart({ mostMs, allMs }: ColdStartMeasurement): Verdict {
  return checkScenarioClaims("gossip-cold", 2, [
    claimWithin("discovering 99% of the members after a cold start", mostMs, 10_000),
    claimWithin("discovering all members after a cold start", allMs, 90_000),
  ]);
}

function claimWithin(
  event: string,
  ms: number,
  boundMs: number,
): { holds: boolean; message: string } {
  const message = `${event} took ${Math.round(ms)} ms; the limit is ${Math.round(boundMs)} ms`;
  return { holds: ms <= boundMs, message };
}

/**
 * Returns counts that can be summed over seeds. Infinite times are omitted: the event did not reach
 * all members, or never happens (the phi detector has no "suspect" state).
 */
function collectCounts(
  { digest, events, virtualMs, ...measurement }: GossipMeasurement,
  predicted: Counts,
) {
  const finite = Object.entries(measurement).filter(([, value]) => Number.isFinite(value));
  return { runs: 1, ...Object.fromEntries(finite), predicted };
}

function predictSwim(members: number): Counts {
  const { probeIntervalMs, retransmitMult } = SETTINGS;
  return {
    idleMessages: 2000 / probeIntervalMs,
    rumourMs: predictRumourMs(members),
    // How often each member retransmits a rumour.
    rumourMessagesEach: computeRetransmitLimit(retransmitMult, members),
    swimFirstProbeMs: (Math.E / (Math.E - 1)) * probeIntervalMs,
    firstSuspectMs: 2 * probeIntervalMs,
    deadMs: predictDeadMs(members),
    // The longest time between two probes of one member by another, in round-robin order.
    roundRobinMs: (2 * members - 1) * probeIntervalMs,
  };
}

function predictPhi(members: number): Counts {
  const { probeIntervalMs } = SETTINGS;
  return {
    idleMessages: 2000 / probeIntervalMs,
    rumourMs: predictRumourMs(members),
    deadMs: PHI_INTERVALS * probeIntervalMs,
  };
}

function collectColdStartCounts({ allMs, mostMs, messages, bytes }: ColdStartMeasurement): Counts {
  return { allMs, mostMs, messages, bytes };
}

function computeMetrics(counts: Counts): ScenarioMetrics {
  const computeMeans = (group: Counts, runs: number): ScenarioMetrics =>
    Object.fromEntries(
      Object.entries(group)
        .filter(([name]) => name !== "runs")
        .map(([name, value]) => {
          if (typeof value !== "number") return [name, computeMeans(value, runs)];
          return [name, Math.round((100 * value) / runs) / 100];
        }),
    );
  return Object.fromEntries(
    Object.entries(counts as Record<string, Counts>).map(([name, group]) => {
      return [name, computeMeans(group, group.runs as number)];
    }),
  );
}

export const gossip1000: Scenario = {
  name: "gossip-1000",
  description: "1,000 members: the cost of membership and the speed of gossip",
  bugs: {
    "order-kept": "all members probe in the same order, newcomers last",
    "rumours-once": "an update is sent to one member only",
    "suspicion-stays": "a suspicion never times out",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { durability: STORE_DURABILITY, membershipChanges: 0 },
  draw,
  run,
  computeMetrics,
};
