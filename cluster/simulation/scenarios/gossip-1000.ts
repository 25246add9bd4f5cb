// Scenario: a thousand and a hundred members on a network without faults. It measures the cost of
// membership per member, and the time until all members know of a join, a change and a death. The
// figures are compared with these formulas:
//
//   rumour        Push gossip with fan-out f reaches n members within about log(n) / log(f + 1) +
//                 ln(n) / f intervals (Pittel, "On spreading a rumor", 1987).
//   first probe   In each interval every member probes one other, at a random moment. A dead
//                 member is probed after one interval on average, and the probe takes another one.
//                 SWIM counts e / (e - 1) whole intervals until some member has chosen it.
//   death         Then follow the shortest suspicion, if enough others confirm it, and the time for
//                 the final probe.
//   exchange      Both sides send whole lists, once per interval, which grows with log n.
//
// For random processes, up to twice the result of the formula is allowed.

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
  // There are no faults, so the seed only affects timing, and the crowds create their own worlds.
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
    // Each crowd has a join and a change in addition to its deaths.
    operations: THOUSAND_DEATHS + 2 * HUNDRED_DEATHS + 3 * 2,
    faultsByKind: {},
    marks: {},
    history: [],
    measures: { counts },
    verdicts: [judge(thousand, 1000), judge(hundred, 100), judgePhi(phi), judgeCold(cold)],
  };
}

/** The time in which a rumour reaches all members, in ms. */
function rumourMs(members: number): number {
  const { gossipNodes, gossipIntervalMs } = SETTINGS;
  const intervals = Math.log(members) / Math.log(gossipNodes + 1) + Math.log(members) / gossipNodes;
  return intervals * gossipIntervalMs;
}

/** The mean time until a death is known: two intervals, the suspicion, and a last probe. */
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
    within("a join is known to all", it.joinMs, 2 * rumour),
    within("a change is known to all", it.metaMs, 2 * rumour),
    within("the first suspects a death", it.firstSuspectMs, 2 * 2 * probeIntervalMs),
    within("on average a death is known to all", it.allDeadMs, dead + 2 * rumour),
    within("each death is known to all", it.allDeadMaxMs, 2 * dead),
    { holds: it.falseDeaths === 0, message: `${it.falseDeaths} times one was held dead wrongly` },
    {
      holds: it.idleMessages < 3,
      message: `${it.idleMessages} messages of a member each second, with nothing to tell`,
    },
  ]);
}

/** Heartbeats arrive through gossip, about one per interval. */
function judgePhi(it: CrowdMeasure): Verdict {
  const { probeIntervalMs } = SETTINGS;
  return judgeClaims("gossip-phi", 3, [
    within("a join is known to all", it.joinMs, 2 * rumourMs(100)),
    within("each death is known to all", it.allDeadMaxMs, 2 * PHI_INTERVALS * probeIntervalMs),
    { holds: it.falseDeaths === 0, message: `${it.falseDeaths} times one was held dead wrongly` },
  ]);
}

/** Gossip reaches most members; the others are found by exchanges of lists. */
function judgeCold({ mostMs, allMs }: ColdMeasure): Verdict {
  return judgeClaims("gossip-cold", 2, [
    within("after a cold start 99 of 100 know each other", mostMs, 10_000),
    within("after a cold start all know all", allMs, 90_000),
  ]);
}

function within(what: string, ms: number, boundMs: number): { holds: boolean; message: string } {
  const message = `${what} after ${Math.round(ms)} ms, and not within ${Math.round(boundMs)}`;
  return { holds: ms <= boundMs, message };
}

/** Sums over seeds, without events that did not reach all. Phi has no state "suspect". */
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
  description: "a thousand members: the cost of membership, and the speed of gossip",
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
