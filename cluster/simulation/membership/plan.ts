// The plan of a membership-only run, determined by a seed. Random faults are followed by a script:
//
//   chaos       Random faults of all kinds, lasting ten times as long as in other scenarios.
//   deaths      One or two members crash, sometimes losing their disks, and restart.
//   isolation   One member is cut off for long enough to declare all others dead.
//   pauses      Some members stall, one after the other, on a slow but otherwise healthy network.
//   leave       One member changes its metadata, and one leaves.
//
// After each phase, the members get time to converge. `computeBounds` computes the time bounds from
// the settings, for n members on a network without faults:
//
//   round      (2n - 1) probe intervals, the longest time until a member probes a given peer. A
//              member with the worst health score needs 28 more: its next seven probes take
//              8 + 7 + ... + 2 intervals, since each response improves the score by one.
//   detect     One round plus the longest suspicion timeout. With the phi accrual detector, 18.42
//              times the longest heartbeat interval that the detector records.
//   refute     The time to contact n - 1 members that were wrongly declared dead, three at a time.
//   converge   Refute plus one round: a member that missed a rumour gets it with the next ping.

import type { MembershipParts } from "../../membership/membership.ts";
import {
  computePushPullInterval,
  computeSuspicionTimeoutMs,
  resolveMembershipSettings,
  type SwimSettings,
} from "../../membership/settings.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { SeedPlan } from "../scenario.ts";
import type { CrashFault, PartitionFault, SimulatedFault, SlowFault } from "../world/faults.ts";
import { drawFaults } from "../world/nemesis.ts";

/** An action of a member in the script. */
export interface MemberAction {
  readonly kind: "pause" | "meta" | "leave";
  readonly node: NodeId;
  readonly atMs: number;
  /** The length of a stall. */
  readonly forMs: number;
}

/** A node that must not be admitted: it belongs to another cluster, or its clock is skewed. */
export interface ForeignNode {
  readonly node: NodeId;
  readonly reason: "cluster" | "clock";
}

interface MemberShape {
  readonly members: readonly NodeId[];
  readonly seeds: readonly NodeId[];
  readonly detector: NonNullable<MembershipParts["detector"]>;
  readonly profile: "lan" | "local";
  readonly actions: readonly MemberAction[];
  readonly foreignNode: ForeignNode | undefined;
  /** The crashes in the script, which are also faults of the plan. */
  readonly deaths: readonly CrashFault[];
  readonly isolation: PartitionFault;
  readonly endMs: number;
}

export interface MemberPlan extends SeedPlan {
  readonly shape: MemberShape;
}

const TIME_SCALE = 10;
export const DEATHS_WITHIN_MS = 1000;
const MEMBERS_MIN = 5;
const MEMBERS_MAX = 15;
const PAUSES = 4;
/** At this slowdown, responses take up to half a second, which is less than the probe interval. */
const SLOWDOWN_FACTOR = 60;

/**
 * "flaky" loses, duplicates and reorders messages, "ring" is a partition in which each node reaches
 * only its neighbours, "clog" holds messages back, and "noise" sends garbage datagrams.
 */
const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "ring", "one-way", "clog", "slow-node", "noise"] as const),
  ...(["kill", "kill-in-write", "power-loss", "disk-loss", "clock-jump"] as const),
];

/** Faults that disturb the network. */
const NETWORK_FAULTS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "ring", "one-way", "clog", "slow-node"] as const),
];

export function drawMemberPlan(random: RandomStream, chaosMs: number): MemberPlan {
  const shape = random.split("shape");
  const count = MEMBERS_MIN + shape.nextBelow(MEMBERS_MAX - MEMBERS_MIN + 1);
  const members = Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const seeds = members.slice(0, shape.nextBelow(2) === 0 ? 2 : count);
  const detector = shape.nextBelow(3) === 0 ? "phi" : "swim";
  const profile = shape.nextBelow(3) === 0 ? "local" : "lan";
  const foreignNode = drawForeignNode(shape);
  const settings = resolveMembershipSettings(profile);
  const bounds = computeBounds(count, settings, detector);
  const script = drawScript(random.split("script"), { members, chaosMs, bounds });
  const chaos = drawFaults(random.split("faults"), {
    nodes: members,
    chaosMs: chaosMs / TIME_SCALE,
    kinds: KINDS,
    // The maximum number of members that are down at once, and the mean time between faults.
    deadMax: count - 1,
    everyMs: 300 + shape.nextBelow(2000),
  });
  const ids = foreignNode === undefined ? members : [...members, foreignNode.node];
  return {
    nodes: ids.map((id) => ({ id, engine: "none" })),
    chaosMs,
    faults: [...chaos.map(scaleFault), ...script.faults],
    operations: [],
    shape: {
      members,
      seeds,
      detector,
      profile,
      foreignNode,
      actions: script.actions,
      deaths: script.deaths,
      isolation: script.isolation,
      endMs: script.endMs + 2 * settings.pushPullIntervalMs,
    },
  };
}

/** One seed in three has a foreign node. */
function drawForeignNode(random: RandomStream): ForeignNode | undefined {
  const kind = random.nextBelow(6);
  if (kind > 1) return undefined;
  return { node: "stranger", reason: kind === 0 ? "cluster" : "clock" };
}

function scaleFault(fault: SimulatedFault): SimulatedFault {
  if (!("forMs" in fault)) return { ...fault, atMs: fault.atMs * TIME_SCALE };
  return { ...fault, atMs: fault.atMs * TIME_SCALE, forMs: fault.forMs * TIME_SCALE };
}

interface ScriptOptions {
  readonly members: readonly NodeId[];
  readonly chaosMs: number;
  readonly bounds: Bounds;
}

interface Script {
  readonly faults: readonly SimulatedFault[];
  readonly actions: readonly MemberAction[];
  readonly deaths: readonly CrashFault[];
  readonly isolation: PartitionFault;
  readonly endMs: number;
}

function drawScript(random: RandomStream, { members, chaosMs, bounds }: ScriptOptions): Script {
  const { convergeMs, detectMs, isolationMs } = bounds;
  const pickMember = (): NodeId => members[random.nextBelow(members.length)]!;
  const deathsMs = chaosMs + convergeMs;
  const deadMs = detectMs + DEATHS_WITHIN_MS + 5000;
  const kinds = ["kill", "disk-loss", "power-loss"] as const;
  const victims = new Set([pickMember(), pickMember()]);
  const deaths = [...victims].map((node): CrashFault => {
    const kind = kinds[random.nextBelow(kinds.length)]!;
    return { kind, node, atMs: deathsMs + random.nextBelow(DEATHS_WITHIN_MS), forMs: deadMs };
  });
  const isolatedMs = deathsMs + DEATHS_WITHIN_MS + deadMs + convergeMs;
  const isolation: PartitionFault = {
    kind: "partition",
    atMs: isolatedMs,
    forMs: isolationMs,
    group: [pickMember()],
  };
  const pausesMs = isolatedMs + isolationMs + convergeMs;
  const actions: MemberAction[] = [];
  let atMs = pausesMs;
  for (let i = 0; i < PAUSES; i++) {
    const forMs = 1000 + random.nextBelow(random.nextBelow(2) === 0 ? 4000 : 30_000);
    actions.push({ kind: "pause", node: pickMember(), atMs, forMs });
    atMs += 1000 + random.nextBelow(2 * forMs);
  }
  const slow = members.map((node): SlowFault => {
    return {
      kind: "slow-node",
      node,
      atMs: pausesMs,
      forMs: atMs - pausesMs,
      factor: SLOWDOWN_FACTOR,
    };
  });
  const leaveMs = atMs + 30_000 + convergeMs;
  actions.push({ kind: "meta", node: pickMember(), atMs: leaveMs, forMs: 0 });
  actions.push({
    kind: "leave",
    node: pickMember(),
    atMs: leaveMs + random.nextBelow(2000),
    forMs: 0,
  });
  const endMs = leaveMs + 2000 + convergeMs;
  return { faults: [...deaths, isolation, ...slow], actions, deaths, isolation, endMs };
}

export function disturbsNetwork({ kind, atMs }: SimulatedFault, chaosMs: number): boolean {
  return NETWORK_FAULTS.includes(kind) && (kind !== "slow-node" || atMs < chaosMs);
}

const WORST_HEALTH_INTERVALS = 28;
const RECONNECTS_PER_INTERVAL = 3;
/** The number of intervals at which phi reaches its threshold of 8, in the exponential model. */
const PHI_INTERVALS = 8 * Math.LN10;
/** The longest heartbeat interval that the phi detector records, in probe intervals. */
const PHI_LONGEST_INTERVALS = 2;
/** The number of intervals in which heartbeats and other updates reach all members. */
const GOSSIP_INTERVALS = 5;

export interface Bounds {
  /** The maximum time until all live members have declared a crashed member dead. */
  readonly detectMs: number;
  /** The maximum time for which a live member is seen as dead. */
  readonly refuteMs: number;
  /** The maximum time until all live members have each other's metadata. */
  readonly convergeMs: number;
  /** The longest suspicion timeout. */
  readonly suspicionMaxMs: number;
  /** The maximum time until all effects of an isolation are over. */
  readonly isolationMs: number;
}

export function computeMemberPlanBounds({ shape }: MemberPlan): Bounds {
  const { members, profile, detector } = shape;
  return computeBounds(members.length, resolveMembershipSettings(profile), detector);
}

function computeBounds(
  members: number,
  settings: SwimSettings,
  detector: NonNullable<MembershipParts["detector"]>,
): Bounds {
  const { probeIntervalMs, suspicionMult, suspicionMaxMult, reconnectIntervalMs } = settings;
  const roundMs = (2 * members - 1 + WORST_HEALTH_INTERVALS) * probeIntervalMs;
  const suspicionMinMs = computeSuspicionTimeoutMs(suspicionMult, members, probeIntervalMs);
  const suspicionMaxMs = suspicionMinMs * suspicionMaxMult;
  const gossipMs = GOSSIP_INTERVALS * probeIntervalMs;
  const reconnectMs = Math.ceil((members - 1) / RECONNECTS_PER_INTERVAL) * reconnectIntervalMs;
  const phiMs = PHI_INTERVALS * PHI_LONGEST_INTERVALS * probeIntervalMs;
  const isPhi = detector === "phi";
  const refuteMs = reconnectMs + gossipMs + (isPhi ? roundMs : 0);
  // An isolated member has the worst health score, and probes at an eighth of the normal rate.
  const isolatedRoundMs = settings.awarenessMax * (2 * members - 1) * probeIntervalMs;
  const exchangeMs = computePushPullInterval(settings.pushPullIntervalMs, members);
  return {
    detectMs: (isPhi ? phiMs + 2 * probeIntervalMs : roundMs + suspicionMaxMs) + gossipMs,
    refuteMs,
    convergeMs: refuteMs + roundMs + (isPhi ? exchangeMs : 0),
    suspicionMaxMs,
    isolationMs: isolatedRoundMs + suspicionMaxMs + 2 * gossipMs,
  };
}
