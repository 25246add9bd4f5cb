// Measures the failure detector by the figures of its paper: A. Das, I. Gupta, A. Motivala, "SWIM",
// DSN 2002.
//
//   quiet   Nobody stops. Whoever is suspected or declared dead is so by mistake.
//   stops   A member stops until the first other one suspects it, and starts again; then the next.
//
// The paper counts protocol periods up to the one in which somebody pings the stopped member, and
// lets all members begin their periods at once. Ours begin them at different moments, so periods
// are counted from the stop on: each member sends one ping in each of them, as in the paper. The
// suspicion itself comes one period after that ping.

import assert from "node:assert";
import type { MembershipEvent } from "../../membership/events.ts";
import { UNANSWERED } from "../../membership/prober.ts";
import { membershipSettings, type SwimSettings } from "../../membership/settings.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { Crowd } from "./crowd.ts";

interface DetectionSettings {
  readonly random: RandomStream;
  /** What members do: only what the paper has, with one helper, or all that nodes do. */
  readonly protocol: "swim" | "ringbench";
  /** At least 3. */
  readonly members: number;
  /** The share of messages that are lost, an integer. */
  readonly lossPercent: number;
  /** The length of the quiet phase, in protocol periods. */
  readonly periods: number;
  /** How often a member stops. */
  readonly stops: number;
}

interface DetectionMeasure {
  /** Probes of live members without an answer, and deaths that follow, by member and period. */
  readonly falseSuspicions: number;
  readonly falseDeaths: number;
  /** Means over all stops, in periods; absent without any. */
  readonly firstPing?: number;
  readonly firstSuspicion?: number;
}

/** Without the adaptive timeouts of Lifeguard. */
const PAPER: Partial<SwimSettings> = { indirectChecks: 1, awarenessMax: 1, suspicionMaxMult: 1 };
const ACQUAINT_MS = 10;
/** All members probe by then. */
const QUIET_FROM_MS = 2000;
/** Between a start and the next stop, so that all have heard of the start. */
const REST_PERIODS = 3;

export async function measureDetection(settings: DetectionSettings): Promise<DetectionMeasure> {
  const { random, protocol, members, lossPercent, periods, stops } = settings;
  const profile = membershipSettings(protocol === "swim" ? PAPER : "lan");
  const quietToMs = QUIET_FROM_MS + periods * profile.probeIntervalMs;
  let deaths = 0;
  let next: Stops | undefined;
  const loss = { lossPercent, duplicatePercent: 0, reorderPercent: 0 };
  const flaky = { kind: "flaky", atMs: ACQUAINT_MS, forMs: 1e12, ...loss } as const;
  const crowd = new Crowd({
    random: random.split("crowd"),
    members,
    later: 0,
    detector: "swim",
    profile,
    faults: lossPercent === 0 ? [] : [flaky],
    planted: undefined,
    onEvent: (observer, event) => {
      // Others only repeat what the accuser says.
      if (next === undefined && event.kind === "dead" && event.by === observer) deaths++;
      next?.see(event);
    },
  });
  const unanswered = (): number => crowd.world.probes.marks()[UNANSWERED] ?? 0;
  let [before, after] = [0, 0];
  crowd.at(ACQUAINT_MS, () => crowd.acquaint());
  crowd.at(QUIET_FROM_MS, () => (before = unanswered()));
  crowd.at(quietToMs, () => {
    after = unanswered();
    next = new Stops(crowd, { random: random.split("stops"), stops, profile });
  });
  // Every member pings every other one once within this many periods.
  const longest = 2 * members * profile.awarenessMax + REST_PERIODS + 1;
  await crowd.run(quietToMs + 1 + stops * longest * profile.probeIntervalMs);
  const all = members * periods;
  const mistakes = { falseSuspicions: (after - before) / all, falseDeaths: deaths / all };
  return stops === 0 ? mistakes : { ...mistakes, ...next!.means() };
}

interface StopSettings extends Pick<DetectionSettings, "random" | "stops"> {
  readonly profile: SwimSettings;
}

/** Stops one member after the other, and ends the simulation after the last one. */
class Stops {
  readonly #crowd: Crowd;
  readonly #settings: StopSettings;
  /** Times to the first suspicion, in periods. */
  readonly #waits: number[] = [];
  #stopped: { readonly node: NodeId; readonly atMs: number } | undefined;

  constructor(crowd: Crowd, settings: StopSettings) {
    this.#crowd = crowd;
    this.#settings = settings;
    this.#plan();
  }

  see({ kind, node, atMs }: MembershipEvent): void {
    if (kind !== "suspect" || node !== this.#stopped?.node) return;
    this.#waits.push((atMs - this.#stopped.atMs) / this.#settings.profile.probeIntervalMs);
    this.#stopped = undefined;
    const { scheduler, machines } = this.#crowd.world;
    // A process does not start within an event of another one.
    scheduler.schedule(0, () => machines.get(node)!.start());
    this.#plan();
  }

  means(): Required<Pick<DetectionMeasure, "firstPing" | "firstSuspicion">> {
    assert(this.#waits.length === this.#settings.stops, "every stop is noticed");
    const meanOf = (values: readonly number[]) => {
      return values.reduce((sum, value) => sum + value, 0) / values.length;
    };
    const pings = this.#waits.map((wait) => Math.max(1, Math.ceil(wait - 1)));
    return { firstPing: meanOf(pings), firstSuspicion: meanOf(this.#waits) };
  }

  #plan(): void {
    const { random, stops, profile } = this.#settings;
    const { world, nodes } = this.#crowd;
    if (this.#waits.length === stops) {
      world.end();
      return;
    }
    const delayMs = (REST_PERIODS + random.nextDouble()) * profile.probeIntervalMs;
    world.scheduler.schedule(delayMs * 1000, () => {
      // The first member admits those that start.
      const node = nodes[1 + random.nextBelow(nodes.length - 1)]!;
      this.#stopped = { node, atMs: world.nowMs };
      this.#crowd.kill(node);
    });
  }
}
