// The state shared by the membership components: the member list, timers that detect stalls, the
// outbox, and the identity of this process.

import type { NodeId, Runtime } from "../runtime.ts";
import type { MembershipEvent } from "./events.ts";
import { Outbox } from "./gossip.ts";
import { Awareness, StallWatch } from "./local-health.ts";
import { type Member, MemberList } from "./member.ts";
import type { SwimSettings } from "./settings.ts";

export interface MemberContext {
  readonly self: NodeId;
  /** The boot id, unique to this process. A process that started later has a higher id. */
  readonly boot: number;
  readonly runtime: Pick<Runtime, "clock" | "random" | "probes">;
  readonly settings: SwimSettings;
  /** The runtime's timers, with detection of stalls. */
  readonly timers: StallWatch;
  readonly list: MemberList;
  /** This node's health score (Lifeguard's local health multiplier). */
  readonly awareness: Awareness;
  readonly outbox: Outbox;
  readonly onEvent: (event: MembershipEvent) => void;
  /**
   * Returns the next ping number. Numbers start at random, so that acks meant for other processes
   * or earlier runs do not match.
   */
  readonly nextNumber: () => number;
}

interface MemberContextDeps {
  readonly runtime: Pick<Runtime, "nodeId" | "clock" | "timers" | "random" | "probes">;
  readonly onEvent: (event: MembershipEvent) => void;
  send(to: NodeId, payload: Uint8Array): void;
}

/** A boot id consists of the process's start time in milliseconds and a random part. */
const BOOT_TIME_BOUND = 2 ** 40;
const BOOT_RANDOM_BOUND = 2 ** 12;

/** @param cluster a hash of the cluster's name */
export function createMemberContext(
  { runtime, onEvent, send }: MemberContextDeps,
  settings: SwimSettings,
  cluster: number,
): MemberContext {
  const { nodeId: self, clock, probes } = runtime;
  const random = runtime.random.split("membership");
  const awareness = new Awareness(settings.awarenessMax);
  const timers = new StallWatch({
    clock,
    timers: runtime.timers,
    // A timer that is late by the fraction `stallShare` of a probe interval counts as a stall.
    limitMs: probes.isPlanted("stall-uncounted")
      ? Number.POSITIVE_INFINITY
      : settings.stallShare * settings.probeIntervalMs,
    onStall: (lateMs) => {
      awareness.apply(1);
      onEvent({ kind: "stalled", atMs: clock.nowMs(), node: self, lateMs });
    },
  });
  // Whether the member died or left so long ago that it no longer gets gossip.
  const isLongGone = (member: Member): boolean =>
    member.isGone && clock.nowMs() - member.sinceMs >= settings.gossipToTheDeadMs;
  const keepsOrder = probes.isPlanted("order-kept");
  const list = new MemberList({ self, random: random.split("order"), isLongGone, keepsOrder });
  const boot =
    (Math.max(0, Math.floor(clock.wallMs())) % BOOT_TIME_BOUND) * BOOT_RANDOM_BOUND +
    random.split("boot").nextBelow(BOOT_RANDOM_BOUND);
  const gossip = { runtime: { clock, probes, random: random.split("gossip") } };
  const outbox = new Outbox({ ...gossip, settings, timers, list, self, cluster, boot, send });
  let number = random.nextBelow(2 ** 32);
  return {
    self,
    boot,
    settings,
    timers,
    list,
    awareness,
    outbox,
    onEvent,
    runtime: { clock, probes, random: random.split("moments") },
    nextNumber: () => ++number,
  };
}
