// Gossiped heartbeats with phi accrual failure detection, as an alternative to probes (van Renesse,
// Minsky, Hayden, "A gossip-style failure detection service", 1998; Cassandra's Gossiper).
//
// Steps of a round, which runs once per probe interval:
//  1. This node increments its own heartbeat.
//  2. It sends all known heartbeats to a random member that is up, and with some probability to a
//     silent member (see step 3). The receiver returns any newer heartbeats, and requests the state
//     of unknown members.
//  3. A member whose heartbeat is overdue (phi-accrual.ts) is marked silent. It counts as down on
//     this node only: the verdict is not gossiped, and the next heartbeat revokes it.
//
// Invariants:
//  I1. After a stall of this process, no member is marked silent for `phiPauseIntervals`.

import type { NodeId } from "../runtime.ts";
import type { Member } from "./member.ts";
import type { MemberContext } from "./member-context.ts";
import { type Beat, encodePart, HEAD_BYTES_MAX, type PartOf } from "./member-messages.ts";
import { ExponentialArrivals, type HeartbeatArrivals, NormalArrivals } from "./phi-accrual.ts";

/**
 * In probe intervals. Longer gaps between heartbeats count as outages and are ignored. The first
 * heartbeat counts as a gap of this length.
 */
const LONGEST_INTERVALS = 2;
/** Akka's settings for the normal model, for an interval of one second. */
const NORMAL_DEVIATION_MIN_INTERVALS = 0.1;
const NORMAL_PAUSE_INTERVALS = 3;
/** The bytes reserved for the kind, flag and count of a heartbeat message. */
const BEATS_HEAD_BYTES = 8;
/** The maximum number of unknown members per request, so that the responses cause no burst. */
const WANTED_MAX = 16;

export class Heartbeats {
  readonly #context: MemberContext;
  readonly #self: Member;
  readonly #onUp: (node: NodeId, isUp: boolean) => void;
  #cancelRound: (() => void) | undefined;

  constructor(context: MemberContext, self: Member, onUp: (node: NodeId, isUp: boolean) => void) {
    this.#context = context;
    this.#self = self;
    this.#onUp = onUp;
  }

  start(): void {
    const { timers, runtime, settings } = this.#context;
    const delayMs = runtime.random.nextDouble() * settings.probeIntervalMs;
    this.#cancelRound = timers.after(delayMs, () => this.#round());
  }

  stop(): void {
    this.#cancelRound?.();
  }

  /** Records a new incarnation as a sign of life, and resets the member's heartbeat counter. */
  heard(member: Member): void {
    member.heartbeat = 0;
    member.arrivals ??= this.#arrivals();
    member.arrivals.beat(this.#nowMs());
  }

  take(from: NodeId, { beats, wantsAnswer }: PartOf<"beats">): void {
    const better: Beat[] = [];
    const wanted: NodeId[] = [];
    for (const beat of beats) {
      const member = this.#context.list.get(beat.node);
      if (member === undefined || beat.incarnation > member.incarnation) wanted.push(beat.node);
      else if (member === this.#self) continue;
      else if (beat.incarnation === member.incarnation && beat.heartbeat > member.heartbeat) {
        if (!member.isGone) this.#beat(member, beat.heartbeat);
      } else if (isBetter(member, beat)) better.push(member);
    }
    if (wantsAnswer && better.length > 0) this.#tell(from, better, false);
    if (wanted.length === 0) return;
    const nodes = wanted.slice(0, WANTED_MAX);
    this.#context.outbox.tell(from, encodePart({ kind: "want", nodes }));
  }

  #round(): void {
    const { list, timers, settings, runtime } = this.#context;
    this.#self.heartbeat++;
    const others = [...list.all()].filter((it) => it !== this.#self && !it.isGone);
    const silent = others.filter((it) => it.isSilent);
    const up = others.length - silent.length;
    for (const { node } of list.draw(1, (it) => it.isUp)) this.#tell(node, this.#all(), true);
    if (runtime.random.nextDouble() < silent.length / (up + 1)) {
      const { node } = silent[runtime.random.nextBelow(silent.length)]!;
      this.#tell(node, this.#all(), true);
    }
    this.#judge(others);
    this.#cancelRound = timers.after(settings.probeIntervalMs, () => this.#round());
  }

  #judge(others: readonly Member[]): void {
    const { settings, timers, runtime } = this.#context;
    const nowMs = this.#nowMs();
    const pauseMs = settings.phiPauseIntervals * settings.probeIntervalMs;
    if (nowMs - timers.lastMs < pauseMs) {
      runtime.probes.mark("membership reached no verdict after a stall");
      return;
    }
    for (const member of others) {
      if (member.isSilent || member.arrivals === undefined) continue;
      if (member.arrivals.phi(nowMs) > settings.phiThreshold) this.#turn(member, true);
    }
  }

  #beat(member: Member, heartbeat: number): void {
    member.heartbeat = heartbeat;
    member.arrivals ??= this.#arrivals();
    member.arrivals.beat(this.#nowMs());
    if (member.isSilent) this.#turn(member, false);
  }

  #turn(member: Member, isSilent: boolean): void {
    const { node, incarnation } = member;
    member.isSilent = isSilent;
    member.sinceMs = this.#nowMs();
    const kind = isSilent ? "dead" : "alive";
    const by = isSilent ? this.#context.self : node;
    this.#context.onEvent({ kind, atMs: member.sinceMs, node, incarnation, by });
    this.#onUp(node, !isSilent);
  }

  /** Yields the heartbeats of all members that have neither died nor left. */
  *#all(): Generator<Beat> {
    for (const member of this.#context.list.all()) if (!member.isGone) yield member;
  }

  #tell(to: NodeId, beats: Iterable<Beat>, wantsAnswer: boolean): void {
    const { outbox, settings } = this.#context;
    const limitBytes = settings.datagramBytes - HEAD_BYTES_MAX - BEATS_HEAD_BYTES;
    let page: Beat[] = [];
    let bytes = 0;
    const send = (): void => {
      outbox.tell(to, encodePart({ kind: "beats", wantsAnswer, beats: page }));
      page = [];
      bytes = 0;
    };
    for (const beat of beats) {
      const more = beatBytes(beat);
      if (bytes + more > limitBytes) send();
      page.push(beat);
      bytes += more;
    }
    send();
  }

  #arrivals(): HeartbeatArrivals {
    const { phiModel, phiWindow: window, phiThreshold, probeIntervalMs } = this.#context.settings;
    if (phiModel === "exponential") {
      const longestMs = LONGEST_INTERVALS * probeIntervalMs;
      return new ExponentialArrivals({ window, firstMs: longestMs, longestMs });
    }
    return new NormalArrivals({
      window,
      firstMs: probeIntervalMs,
      threshold: phiThreshold,
      deviationMinMs: NORMAL_DEVIATION_MIN_INTERVALS * probeIntervalMs,
      pauseMs: NORMAL_PAUSE_INTERVALS * probeIntervalMs,
    });
  }

  #nowMs(): number {
    return this.#context.runtime.clock.nowMs();
  }
}

function isBetter(a: Beat, b: Beat): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  return a.heartbeat > b.heartbeat;
}

function beatBytes({ node, incarnation, heartbeat }: Beat): number {
  return 1 + node.length + numberBytes(incarnation) + numberBytes(heartbeat);
}

function numberBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 128; rest /= 128) bytes++;
  return bytes;
}
