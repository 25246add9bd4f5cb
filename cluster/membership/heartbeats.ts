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
import {
  type Beat,
  DATAGRAM_HEADER_BYTES_MAX,
  encodePart,
  type PartByKind,
} from "./member-messages.ts";
import { HeartbeatArrivals } from "./phi-accrual.ts";

/**
 * The longest normal gap between heartbeats, in probe intervals. Longer gaps count as outages and
 * are ignored. The first heartbeat counts as a gap of this length.
 */
const GAP_MAX_INTERVALS = 2;
/** The bytes reserved for the kind, flag and count of a heartbeat message. */
const BEATS_HEAD_BYTES = 8;
/** The maximum number of unknown members per request, to avoid a burst of responses. */
const UNKNOWN_MEMBERS_MAX = 16;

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
    this.#cancelRound = timers.after(delayMs, () => this.#runRound());
  }

  stop(): void {
    this.#cancelRound?.();
  }

  /** Records a new incarnation as a sign of life, and resets the member's heartbeat counter. */
  recordIncarnation(member: Member): void {
    member.heartbeat = 0;
    member.arrivals ??= this.#createArrivals();
    member.arrivals.recordBeat(this.#nowMs());
  }

  /** Merges received heartbeats. With `wantsAnswer`, replies with those that are newer here. */
  handleBeats(from: NodeId, { beats, wantsAnswer }: PartByKind<"beats">): void {
    const newer: Beat[] = [];
    const unknown: NodeId[] = [];
    for (const beat of beats) {
      const member = this.#context.list.get(beat.node);
      if (member === undefined || beat.incarnation > member.incarnation) unknown.push(beat.node);
      else if (member === this.#self) continue;
      else if (beat.incarnation === member.incarnation && beat.heartbeat > member.heartbeat) {
        if (!member.isGone) this.#recordBeat(member, beat.heartbeat);
      } else if (isNewer(member, beat)) newer.push(member);
    }
    if (wantsAnswer && newer.length > 0) this.#sendBeats(from, newer, false);
    if (unknown.length === 0) return;
    const nodes = unknown.slice(0, UNKNOWN_MEMBERS_MAX);
    this.#context.outbox.sendWithRumours(from, encodePart({ kind: "want", nodes }));
  }

  #runRound(): void {
    const { list, timers, settings, runtime } = this.#context;
    this.#self.heartbeat++;
    const others = [...list.all()].filter((it) => it !== this.#self && !it.isGone);
    const silent = others.filter((it) => it.isSilent);
    const upCount = others.length - silent.length;
    for (const { node } of list.pickRandom(1, (it) => it.isUp))
      this.#sendBeats(node, this.#listBeats(), true);
    if (runtime.random.nextDouble() < silent.length / (upCount + 1)) {
      const { node } = silent[runtime.random.nextBelow(silent.length)]!;
      this.#sendBeats(node, this.#listBeats(), true);
    }
    this.#detectFailures(others);
    this.#cancelRound = timers.after(settings.probeIntervalMs, () => this.#runRound());
  }

  #detectFailures(others: readonly Member[]): void {
    const { settings, timers, runtime } = this.#context;
    const nowMs = this.#nowMs();
    const pauseMs = settings.phiPauseIntervals * settings.probeIntervalMs;
    if (nowMs - timers.lastStallMs < pauseMs) {
      runtime.probes.mark("membership reached no verdict after a stall");
      return;
    }
    for (const member of others) {
      if (member.isSilent || member.arrivals === undefined) continue;
      if (member.arrivals.phi(nowMs) > settings.phiThreshold) this.#setSilent(member, true);
    }
  }

  #recordBeat(member: Member, heartbeat: number): void {
    member.heartbeat = heartbeat;
    member.arrivals ??= this.#createArrivals();
    member.arrivals.recordBeat(this.#nowMs());
    if (member.isSilent) this.#setSilent(member, false);
  }

  #setSilent(member: Member, isSilent: boolean): void {
    const { node, incarnation } = member;
    member.isSilent = isSilent;
    member.sinceMs = this.#nowMs();
    const kind = isSilent ? "dead" : "alive";
    const by = isSilent ? this.#context.self : node;
    this.#context.onEvent({ kind, atMs: member.sinceMs, node, incarnation, by });
    this.#onUp(node, !isSilent);
  }

  /** Yields the heartbeats of all members that have neither died nor left. */
  *#listBeats(): Generator<Beat> {
    for (const member of this.#context.list.all()) if (!member.isGone) yield member;
  }

  #sendBeats(to: NodeId, beats: Iterable<Beat>, wantsAnswer: boolean): void {
    const { outbox, settings } = this.#context;
    const limitBytes = settings.datagramBytes - DATAGRAM_HEADER_BYTES_MAX - BEATS_HEAD_BYTES;
    let page: Beat[] = [];
    let bytes = 0;
    const send = (): void => {
      outbox.sendWithRumours(to, encodePart({ kind: "beats", wantsAnswer, beats: page }));
      page = [];
      bytes = 0;
    };
    for (const beat of beats) {
      const size = countBeatBytes(beat);
      if (bytes + size > limitBytes) send();
      page.push(beat);
      bytes += size;
    }
    send();
  }

  #createArrivals(): HeartbeatArrivals {
    const { phiWindow: window, probeIntervalMs } = this.#context.settings;
    const longestMs = GAP_MAX_INTERVALS * probeIntervalMs;
    return new HeartbeatArrivals({ window, firstMs: longestMs, longestMs });
  }

  #nowMs(): number {
    return this.#context.runtime.clock.nowMs();
  }
}

function isNewer(a: Beat, b: Beat): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  return a.heartbeat > b.heartbeat;
}

function countBeatBytes({ node, incarnation, heartbeat }: Beat): number {
  return 1 + node.length + countVarintBytes(incarnation) + countVarintBytes(heartbeat);
}

function countVarintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 128; rest /= 128) bytes++;
  return bytes;
}
