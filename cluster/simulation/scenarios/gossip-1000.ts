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
  membershipSettings,
  retransmitLimit,
  suspicionTimeoutMs,
} from "../../membership/settings.ts";
import type { RandomStream } from "../../runtime.ts";
import { judgeClaims } from "../judges/claims.ts";
import {
  type ColdMeasure,
  type CrowdMeasure,
  measureColdStart,
  measureCrowd,
} from "../membership/crowd.ts";
import type { Counts, SeedOutcome } from "../outcome.ts";
import type { Figures, Scenario, SeedPlan } from "../scenario.ts";
import { STORE_DURABILITY } from "../world/stores.ts";
import { RunTrace } from "../world/trace.ts";

const SETTINGS = membershipSettings("lan");
/** The delay of a heartbeat, in mean intervals, that reaches threshold 8. */
const PHI_INTERVALS = 8 * Math.LN10;
const THOUSAND_DEATHS = 20;
const HUNDRED_DEATHS = 10;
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
  const crowd = (members: number, deaths: number, detector: "swim" | "phi") => {
    const afterMs = detector === "phi" ? PHI_AFTER_MS : SWIM_AFTER_MS;
    const own = random.split(detector).split(members);
    return measureCrowd({ random: own, members, deaths, afterMs, detector, planted });
  };
  const thousand = await crowd(1000, THOUSAND_DEATHS, "swim");
  const hundred = await crowd(100, HUNDRED_DEATHS, "swim");
  const phi = await crowd(100, HUNDRED_DEATHS, "phi");
  const cold = await measureColdStart({
    random: random.split("cold"),
    members: 100,
    detector: "swim",
    planted,
  });
  const trace = new RunTrace();
  for (const { digest } of [thousand, hundred, phi, cold]) trace.addDigest(digest);
  const counts = {
    members1000: countsOf(thousand, predictSwim(1000)),
    members100: { ...countsOf(hundred, predictSwim(100)), cold: coldCounts(cold) },
    members100phi: countsOf(phi, predictPhi(100)),
  };
  const all = [thousand, hundred, phi, cold];
  return {
    digest: trace.digest(),
    virtualMs: all.reduce((sum, { virtualMs }) => sum + virtualMs, 0),
    events: all.reduce((sum, { events }) => sum + events, 0),
    // Each of the three clusters has a join and a metadata change in addition to its crashes.
    operations: THOUSAND_DEATHS + 2 * HUNDRED_DEATHS + 3 * 2,
    faultsByKind: {},
    marks: {},
    history: [],
    measures: { counts },
    verdicts: [judge(thousand, 1000), judge(hundred, 100), judgePhi(phi), judgeCold(cold)],
  };
}

/** Predicts the time until a rumour reaches all members. */
function rumourMs(members: number): number {
  const { gossipNodes, gossipIntervalMs } = SETTINGS;
  const intervals = Math.log(members) / Math.log(gossipNodes + 1) + Math.log(members) / gossipNodes;
  return intervals * gossipIntervalMs;
}

/** Predicts the mean time to detect a crash: two intervals, the suspicion, and a final probe. */
function deadMs(members: number): number {
  const { suspicionMult, probeIntervalMs, probeTimeoutMs } = SETTINGS;
  const suspicionMs = suspicionTimeoutMs(suspicionMult, members, probeIntervalMs);
  return 2 * probeIntervalMs + suspicionMs + probeTimeoutMs;
}

function judge(it: CrowdMeasure, members: number): Verdict {
  const { probeIntervalMs } = SETTINGS;
  const rumour = rumourMs(members);
  const dead = deadMs(members);
  return judgeClaims(`gossip-${members}`, 7, [
    within("propagating a join", it.joinMs, 2 * rumour),
    within("propagating a metadata change", it.metaMs, 2 * rumour),
    within("the first suspicion of a crashed member", it.firstSuspectMs, 2 * 2 * probeIntervalMs),
    within("propagating a crash, on average,", it.allDeadMs, dead + 2 * rumour),
    within("propagating a crash, in the worst case,", it.allDeadMaxMs, 2 * dead),
    {
      holds: it.falseDeaths === 0,
      message: `live members were declared dead ${it.falseDeaths} times`,
    },
    {
      holds: it.idleMessages < 3,
      message: `an idle member sent ${it.idleMessages} messages per second, expected fewer than 3`,
    },
  ]);
}

/** Heartbeats arrive through gossip, about one per interval. */
function judgePhi(it: CrowdMeasure): Verdict {
  const { probeIntervalMs } = SETTINGS;
  return judgeClaims("gossip-phi", 3, [
    within("propagating a join", it.joinMs, 2 * rumourMs(100)),
    within(
      "propagating a crash, in the worst case,",
      it.allDeadMaxMs,
      2 * PHI_INTERVALS * probeIntervalMs,
    ),
    {
      holds: it.falseDeaths === 0,
      message: `live members were declared dead ${it.falseDeaths} times`,
    },
  ]);
}

/** Gossip reaches most members; the rest are discovered through member list exchanges. */
function judgeCold({ mostMs, allMs }: ColdMeasure): Verdict {
  return judgeClaims("gossip-cold", 2, [
    within("discovering 99% of the members after a cold start", mostMs, 10_000),
    within("discovering all members after a cold start", allMs, 90_000),
  ]);
}

function within(what: string, ms: number, boundMs: number): { holds: boolean; message: string } {
  const message = `${what} took ${Math.round(ms)} ms; the limit is ${Math.round(boundMs)} ms`;
  return { holds: ms <= boundMs, message };
}

/**
 * Returns counts that can be summed over seeds. Infinite times are omitted: the event did not reach
 * all members, or never happens (the phi detector has no "suspect" state).
 */
function countsOf({ digest, events, virtualMs, ...measure }: CrowdMeasure, predicted: Counts) {
  const ended = Object.entries(measure).filter(([, value]) => Number.isFinite(value));
  return { runs: 1, ...Object.fromEntries(ended), predicted };
}

function predictSwim(members: number): Counts {
  const { probeIntervalMs, retransmitMult } = SETTINGS;
  return {
    idleMessages: 2000 / probeIntervalMs,
    rumourMs: rumourMs(members),
    rumourMessagesEach: retransmitLimit(retransmitMult, members),
    swimFirstProbeMs: (Math.E / (Math.E - 1)) * probeIntervalMs,
    firstSuspectMs: 2 * probeIntervalMs,
    deadMs: deadMs(members),
    roundRobinMs: (2 * members - 1) * probeIntervalMs,
  };
}

function predictPhi(members: number): Counts {
  const { probeIntervalMs } = SETTINGS;
  return {
    idleMessages: 2000 / probeIntervalMs,
    rumourMs: rumourMs(members),
    deadMs: PHI_INTERVALS * probeIntervalMs,
  };
}

function coldCounts({ allMs, mostMs, messages, bytes }: ColdMeasure): Counts {
  return { allMs, mostMs, messages, bytes };
}

function figures(counts: Counts): Figures {
  const meansOf = (group: Counts, runs: number): Figures =>
    Object.fromEntries(
      Object.entries(group)
        .filter(([name]) => name !== "runs")
        .map(([name, it]) => {
          if (typeof it !== "number") return [name, meansOf(it, runs)];
          return [name, Math.round((100 * it) / runs) / 100];
        }),
    );
  return Object.fromEntries(
    Object.entries(counts as Record<string, Counts>).map(([name, group]) => {
      return [name, meansOf(group, group.runs as number)];
    }),
  );
}

export const gossip1000: Scenario = {
  name: "gossip-1000",
  description: "1,000 members: the cost of membership and the speed of gossip",
  bugs: [
    { name: "order-kept", description: "all members probe in the same order, newcomers last" },
    { name: "rumours-once", description: "an update is sent to one member only" },
    { name: "suspicion-stays", description: "a suspicion never times out" },
  ],
  envelope: { durability: STORE_DURABILITY, membershipChanges: 0 },
  draw,
  run,
  figures,
};
