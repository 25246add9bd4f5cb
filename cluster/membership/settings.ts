// The timings of membership. The three profiles are memberlist's profiles for a LAN, a WAN and a
// single machine; settings that memberlist does not have are marked.
//
// Each setting trades speed against traffic or false alarms. A member sends two messages per probe
// interval. More indirect checks mean fewer false suspicions on lossy links, and more messages for
// each dead member. More gossip nodes and retransmissions spread an update faster and more
// reliably. A longer datagram saves messages, but the network may fragment it.
//
// With the defaults, `swim` first suspects a dead member after two probe intervals on average, and
// `phi` declares a death after about 18 mean intervals between heartbeats.

import { ClusterError } from "../errors.ts";

export interface SwimSettings {
  /** The time between probes on a healthy node, and between heartbeats. */
  readonly probeIntervalMs: number;
  /**
   * The wait for an ack before other members are asked to ping. Must be below the probe interval.
   */
  readonly probeTimeoutMs: number;
  /** The number of other members that are asked to ping. */
  readonly indirectChecks: number;
  readonly gossipIntervalMs: number;
  /** The number of members that get each round of gossip. */
  readonly gossipNodes: number;
  /** Each member sends a rumour `retransmitMult * ceil(log10(n + 1))` times. */
  readonly retransmitMult: number;
  /** A suspect has at least `suspicionMult * max(1, log10 n)` probe intervals to refute. */
  readonly suspicionMult: number;
  /** A suspicion without confirmations lasts this many times the minimum. */
  readonly suspicionMaxMult: number;
  /** The time between exchanges of complete member lists. It grows above 32 members. */
  readonly pushPullIntervalMs: number;
  /** A dead member still gets gossip for this long, so that it can refute its death. */
  readonly gossipToTheDeadMs: number;
  /** Exclusive limit of the health score. */
  readonly awarenessMax: number;
  /**
   * The time between pings to dead members (not in memberlist, which never contacts them again).
   */
  readonly reconnectIntervalMs: number;
  /** A member is removed this long after it died or left (as in Serf). */
  readonly reapMs: number;
  /** A timer that is late by this fraction of the probe interval is a stall (not in memberlist). */
  readonly stallShare: number;
  /** A node may not join if the wall clocks differ by more than this (not in memberlist). */
  readonly clockApartMaxMs: number;
  /** The maximum length of a datagram. */
  readonly datagramBytes: number;
  /** The maximum number of queued rumours; those sent most often are dropped first. */
  readonly queueMax: number;
  /**
   * A member counts as down above this phi; 8 means one false alarm in 10^8, if the model holds.
   */
  readonly phiThreshold: number;
  /** The number of heartbeats remembered per node. */
  readonly phiWindow: number;
  /**
   * After a stall of this node, failure detection pauses for this many probe intervals (as in
   * Cassandra).
   */
  readonly phiPauseIntervals: number;
}

const DAY_MS = 86_400_000;

const LAN: SwimSettings = {
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  indirectChecks: 3,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  retransmitMult: 4,
  suspicionMult: 4,
  suspicionMaxMult: 6,
  pushPullIntervalMs: 30_000,
  gossipToTheDeadMs: 30_000,
  awarenessMax: 8,
  reconnectIntervalMs: 10_000,
  reapMs: DAY_MS,
  stallShare: 0.25,
  clockApartMaxMs: 60_000,
  datagramBytes: 1400,
  queueMax: 4096,
  phiThreshold: 8,
  phiWindow: 1000,
  phiPauseIntervals: 5,
};

const PROFILES: Readonly<Record<"lan" | "wan" | "local", SwimSettings>> = {
  lan: LAN,
  wan: {
    ...LAN,
    probeIntervalMs: 5000,
    probeTimeoutMs: 3000,
    gossipIntervalMs: 500,
    gossipNodes: 4,
    suspicionMult: 6,
    pushPullIntervalMs: 60_000,
    gossipToTheDeadMs: 60_000,
    reconnectIntervalMs: 30_000,
  },
  local: {
    ...LAN,
    probeTimeoutMs: 200,
    indirectChecks: 1,
    gossipIntervalMs: 100,
    retransmitMult: 2,
    suspicionMult: 3,
    pushPullIntervalMs: 15_000,
    gossipToTheDeadMs: 15_000,
    reconnectIntervalMs: 5000,
  },
};

/** A shorter datagram could not hold a member with its metadata. */
const DATAGRAM_BYTES_MIN = 512;

export type Profile = keyof typeof PROFILES | Partial<SwimSettings>;

/**
 * Returns the profile "lan", with slower probes if a round trip over a link of `oneWayMs` would
 * take more than half of their timeout. Otherwise distant nodes would suspect each other.
 */
export function fitProfileToDistance(oneWayMs: number): Profile {
  const { probeIntervalMs, probeTimeoutMs } = LAN;
  const factor = (4 * oneWayMs) / probeTimeoutMs;
  if (factor <= 1) return "lan";
  return { probeIntervalMs: factor * probeIntervalMs, probeTimeoutMs: factor * probeTimeoutMs };
}

/**
 * Completes a profile; missing settings are those of "lan".
 * @throws ClusterError CLUSTER_SETTINGS for a number out of range
 */
export function resolveMembershipSettings(profile: Profile = "lan"): SwimSettings {
  const settings = typeof profile === "string" ? PROFILES[profile] : { ...LAN, ...profile };
  for (const [name, value] of Object.entries(settings)) {
    if (typeof value === "number" && !(value > 0))
      throwSettingsError(`${name} must be greater than 0, got ${value}`);
  }
  const { probeIntervalMs, probeTimeoutMs, datagramBytes, stallShare } = settings;
  if (probeTimeoutMs >= probeIntervalMs) {
    throwSettingsError(`probeTimeoutMs must be less than probeIntervalMs, got ${probeTimeoutMs}`);
  }
  // A stall that delays the ack of a ping must be detected before the probe ends.
  const stallShareMax = 1 - probeTimeoutMs / probeIntervalMs;
  if (stallShare >= stallShareMax) {
    throwSettingsError(
      `stallShare must be less than ${stallShareMax} (1 - ` +
        `probeTimeoutMs / probeIntervalMs), got ${stallShare}`,
    );
  }
  if (datagramBytes < DATAGRAM_BYTES_MIN) {
    throwSettingsError(
      `datagramBytes must be at least ${DATAGRAM_BYTES_MIN}, got ${datagramBytes}`,
    );
  }
  return settings;
}

function throwSettingsError(problem: string): never {
  throw new ClusterError("CLUSTER_SETTINGS", `membership: ${problem}`);
}

// The formulas of SWIM and Lifeguard, as memberlist computes them: the timeout of a suspicion, the
// transmissions of a rumour, and the interval between exchanges of lists. Sources: Das, Gupta,
// Motivala, "SWIM", DSN 2002; Dadgar, Phillips, Currey, "Lifeguard", 2018; hashicorp/memberlist
// util.go.

/** Up to this number of members, lists are exchanged at the configured interval. */
const PUSH_PULL_MEMBERS = 32;

/** The minimum timeout of a suspicion among `members`; the factor is truncated to thousandths. */
export function computeSuspicionTimeoutMs(
  mult: number,
  members: number,
  intervalMs: number,
): number {
  const scale = Math.max(1, Math.log10(Math.max(1, members)));
  return (mult * Math.floor(scale * 1000) * intervalMs) / 1000;
}

/** The number of times that each member sends a rumour. */
export function computeRetransmitLimit(mult: number, members: number): number {
  return mult * Math.ceil(Math.log10(members + 1));
}

/** The interval between exchanges of complete lists, which grows with the size of the list. */
export function computePushPullInterval(intervalMs: number, members: number): number {
  if (members <= PUSH_PULL_MEMBERS) return intervalMs;
  const doublings = Math.ceil(Math.log2(members) - Math.log2(PUSH_PULL_MEMBERS));
  return intervalMs * (doublings + 1);
}

export interface SuspicionTimeouts {
  readonly minMs: number;
  readonly maxMs: number;
  /** The number of confirmations that reduce the time to the minimum; with 0 it starts there. */
  readonly needed: number;
}

/**
 * The remaining time of a suspicion after `elapsedMs`, by Lifeguard; negative if it has expired.
 */
export function computeRemainingSuspicionMs(
  confirmations: number,
  elapsedMs: number,
  { needed, minMs, maxMs }: SuspicionTimeouts,
): number {
  if (needed < 1) return minMs - elapsedMs;
  const fraction = Math.log(confirmations + 1) / Math.log(needed + 1);
  const timeoutMs = Math.floor(maxMs - fraction * (maxMs - minMs));
  return Math.max(timeoutMs, minMs) - elapsedMs;
}
