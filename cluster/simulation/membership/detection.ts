// Measures the failure detector with the metrics of the paper that it is based on: A. Das, I.
// Gupta, A. Motivala, "SWIM", DSN 2002. There are two phases:
//
//   quiet   No member stops, so every suspicion or declared death is a false positive.
//   stops   One member at a time is stopped until another suspects it, and is then restarted.
//
// The paper counts protocol periods up to the one in which some member pings the stopped member,
// and assumes that all members begin their periods simultaneously. Here they begin at different
// times, so periods are counted from the stop: each member sends one ping per period, as in the
// paper. The suspicion follows one period after that ping.

import assert from "node:assert";
import { mean } from "../../../engines/sum.ts";
import type { MembershipEvent } from "../../membership/events.ts";
import { UNANSWERED_PROBE_LABEL } from "../../membership/prober.ts";
import { resolveMembershipSettings, type SwimSettings } from "../../membership/settings.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { GossipCluster } from "./gossip-cluster.ts";

interface DetectionSettings {
  readonly random: RandomStream;
  /** "swim" is the paper's protocol, with one indirect probe; "ringbench" is the full protocol. */
  readonly protocol: "swim" | "ringbench";
  /** At least 3. */
  readonly members: number;
  /** The percentage of messages that are lost, an integer. */
  readonly lossPercent: number;
  /** The length of the quiet phase, in protocol periods. */
  readonly periods: number;
  /** The number of times that a member is stopped. */
  readonly stops: number;
}

interface DetectionMeasure {
  /** Unanswered probes of live members, and the resulting false deaths, per member per period. */
  readonly falseSuspicions: number;
  readonly falseDeaths: number;
  /**
   * The time from a stop until the first ping and the first suspicion of the stopped member, in
   * periods. These are means over all stops, and are absent if there were no stops.
   */
  readonly firstPing?: number;
  readonly firstSuspicion?: number;
}

/** The paper's protocol, without the adaptive timeouts of the Lifeguard extensions. */
const PAPER_SETTINGS: Partial<SwimSettings> = {
  indirectChecks: 1,
  awarenessMax: 1,
  suspicionMaxMult: 1,
};
const SEED_LISTS_AT_MS = 10;
/** All members have started probing by this time. */
const QUIET_FROM_MS = 2000;
/** The periods between a restart and the next stop, so that the restart reaches all members. */
const RECOVERY_PERIODS = 3;

export async function measureDetection(settings: DetectionSettings): Promise<DetectionMeasure> {
  const { random, protocol, members, lossPercent, periods, stops } = settings;
  const profile = resolveMembershipSettings(protocol === "swim" ? PAPER_SETTINGS : "lan");
  const quietToMs = QUIET_FROM_MS + periods * profile.probeIntervalMs;
  let deaths = 0;
  let stopSequence: StopSequence | undefined;
  const loss = { lossPercent, duplicatePercent: 0, reorderPercent: 0 };
  const flaky = { kind: "flaky", atMs: SEED_LISTS_AT_MS, forMs: 1e12, ...loss } as const;
  const cluster = new GossipCluster({
    random: random.split("crowd"),
    members,
    lateJoiners: 0,
    detector: "swim",
    profile,
    faults: lossPercent === 0 ? [] : [flaky],
    // No deliberate bug is enabled.
    planted: undefined,
    onEvent: (observer, event) => {
      // Only the accuser's event counts; other members merely relay it.
      if (stopSequence === undefined && event.kind === "dead" && event.by === observer) deaths++;
      stopSequence?.onEvent(event);
    },
  });
  // The simulation counts how often the code path for an unanswered probe is reached.
  const countUnanswered = (): number => cluster.world.probes.marks()[UNANSWERED_PROBE_LABEL] ?? 0;
  let before = 0;
  let after = 0;
  cluster.scheduleAt(SEED_LISTS_AT_MS, () => cluster.seedMemberLists());
  cluster.scheduleAt(QUIET_FROM_MS, () => (before = countUnanswered()));
  cluster.scheduleAt(quietToMs, () => {
    after = countUnanswered();
    stopSequence = new StopSequence(cluster, { random: random.split("stops"), stops, profile });
  });
  // The most periods per stop: until every member has pinged every other one, plus the recovery.
  const periodsPerStopMax = 2 * members * profile.awarenessMax + RECOVERY_PERIODS + 1;
  await cluster.run(quietToMs + 1 + stops * periodsPerStopMax * profile.probeIntervalMs);
  const memberPeriods = members * periods;
  const falsePositives = {
    falseSuspicions: (after - before) / memberPeriods,
    falseDeaths: deaths / memberPeriods,
  };
  return stops === 0 ? falsePositives : { ...falsePositives, ...stopSequence!.computeMeans() };
}

interface StopSettings extends Pick<DetectionSettings, "random" | "stops"> {
  readonly profile: SwimSettings;
}

/** Stops one member after the other, and ends the simulation after the last one. */
class StopSequence {
  readonly #cluster: GossipCluster;
  readonly #settings: StopSettings;
  /** Times to the first suspicion, in periods. */
  readonly #waits: number[] = [];
  #stopped: { readonly node: NodeId; readonly atMs: number } | undefined;

  constructor(cluster: GossipCluster, settings: StopSettings) {
    this.#cluster = cluster;
    this.#settings = settings;
    this.#scheduleNextStop();
  }

  onEvent({ kind, node, atMs }: MembershipEvent): void {
    if (kind !== "suspect" || node !== this.#stopped?.node) return;
    this.#waits.push((atMs - this.#stopped.atMs) / this.#settings.profile.probeIntervalMs);
    this.#stopped = undefined;
    const { scheduler, machines } = this.#cluster.world;
    // The restart is deferred, since a process must not start inside another's event handler.
    scheduler.schedule(0, () => machines.get(node)!.start());
    this.#scheduleNextStop();
  }

  computeMeans(): Required<Pick<DetectionMeasure, "firstPing" | "firstSuspicion">> {
    assert(
      this.#waits.length === this.#settings.stops,
      "every stopped member must have been suspected",
    );
    const pings = this.#waits.map((wait) => Math.max(1, Math.ceil(wait - 1)));
    return { firstPing: mean(pings), firstSuspicion: mean(this.#waits) };
  }

  #scheduleNextStop(): void {
    const { random, stops, profile } = this.#settings;
    const { world, nodes } = this.#cluster;
    if (this.#waits.length === stops) {
      world.end();
      return;
    }
    const delayMs = (RECOVERY_PERIODS + random.nextDouble()) * profile.probeIntervalMs;
    world.scheduler.schedule(delayMs * 1000, () => {
      // The first member is never stopped, since it is the seed through which the others rejoin.
      const node = nodes[1 + random.nextBelow(nodes.length - 1)]!;
      this.#stopped = { node, atMs: world.nowMs };
      this.#cluster.kill(node);
    });
  }
}
