// Periodically exchanges the complete member list with a random member, to deliver updates that
// gossip has missed. Dead members are also contacted periodically: otherwise the two sides of a
// network partition would never merge again.
//
// Steps every `reconnectIntervalMs`:
//  1. Members that died or left `reapMs` ago are removed. Under phi accrual, a member that has been
//     silent for that long is first declared dead to all members; otherwise their lists would bring
//     it back.
//  2. A few dead members, in rotation, are sent a ping. It contains the accusation (gossip.ts), so
//     a member that is alive refutes it; the two nodes then exchange their lists.
//
// Downside: lists are sent in full. Digests would save most of the traffic, but a list of 1,000
// members is only 40 KB, and the interval grows with the logarithm of the member count.
// Because the exchanges are rare, the last two of many nodes that start at once may need a minute
// to learn of each other.

import type { NodeId } from "../runtime.ts";
import type { Beliefs } from "./beliefs.ts";
import type { Member } from "./member.ts";
import type { MemberContext } from "./member-context.ts";
import { encodePart, encodeState, type PartByKind } from "./member-messages.ts";
import { computePushPullInterval } from "./settings.ts";

/** The number of dead members contacted at a time. */
const RECONNECTS_PER_ROUND = 3;

function encodeListHeader(list: PartByKind<"exchange">["list"]): Uint8Array {
  return encodePart({ kind: "exchange", list });
}

export class PushPull {
  readonly #context: MemberContext;
  readonly #beliefs: Beliefs;
  #cancelExchange: (() => void) | undefined;
  #cancelReconnect: (() => void) | undefined;
  /** The index of the next dead member to contact. */
  #nextDead = 0;
  /** The time of the last exchange after a member returned. */
  #lastRevivalSyncMs = Number.NEGATIVE_INFINITY;

  constructor(context: MemberContext, beliefs: Beliefs) {
    this.#context = context;
    this.#beliefs = beliefs;
  }

  start(): void {
    const { runtime } = this.#context;
    this.#scheduleExchange(runtime.random.nextDouble());
    this.#scheduleReconnect(runtime.random.nextDouble());
  }

  stop(): void {
    this.#cancelExchange?.();
    this.#cancelReconnect?.();
  }

  /** Sends our list to a member, which answers with its own. */
  request(to: NodeId): void {
    const heads = { first: [encodeListHeader("request")], others: [encodeListHeader("plain")] };
    this.#context.outbox.sendList(to, heads, this.#encodeStates());
  }

  respond(to: NodeId): void {
    const head = [encodeListHeader("plain")];
    this.#context.outbox.sendList(to, { first: head, others: head }, this.#encodeStates());
  }

  /** Sends the list to a joining node. Any datagram may arrive first, so each has the welcome. */
  welcome(to: NodeId, part: Uint8Array): void {
    const head = [encodeListHeader("welcome"), part];
    this.#context.outbox.sendList(to, { first: head, others: head }, this.#encodeStates());
  }

  /**
   * Exchanges lists with a member that was believed dead and is alive again, because its list may
   * show that other members are alive too, as after a healed partition.
   */
  syncWithRevived(member: Member): void {
    const { runtime, settings } = this.#context;
    const nowMs = runtime.clock.nowMs();
    if (nowMs - this.#lastRevivalSyncMs < settings.probeIntervalMs) return;
    this.#lastRevivalSyncMs = nowMs;
    runtime.probes.mark("membership reunited");
    this.request(member.node);
  }

  *#encodeStates(): Generator<Uint8Array> {
    for (const member of this.#context.list.all()) yield encodeState(member);
  }

  /**
   * Schedules the next exchange. The interval is recomputed when the timer fires, because members
   * may have joined.
   * @param fraction the fraction of the interval to wait
   * @param waitedMs the time that has already passed
   */
  #scheduleExchange(fraction: number, waitedMs = 0): void {
    const { settings, list, timers } = this.#context;
    const dueMs = fraction * computePushPullInterval(settings.pushPullIntervalMs, list.length);
    if (dueMs > waitedMs) {
      const wait = (): void => this.#scheduleExchange(fraction, dueMs);
      this.#cancelExchange = timers.after(dueMs - waitedMs, wait);
      return;
    }
    for (const { node } of list.pickRandom(1, (it) => it.isUp)) this.request(node);
    this.#scheduleExchange(1);
  }

  #scheduleReconnect(fraction: number): void {
    const { settings, timers } = this.#context;
    this.#cancelReconnect = timers.after(fraction * settings.reconnectIntervalMs, () => {
      this.#reap();
      this.#pingDeadMembers();
      this.#scheduleReconnect(1);
    });
  }

  #pingDeadMembers(): void {
    const { list, outbox, nextNumber, runtime } = this.#context;
    if (runtime.probes.isPlanted("dead-forgotten")) return;
    const dead = [...list.all()].filter(({ state }) => state === "dead");
    for (let i = 0; i < Math.min(RECONNECTS_PER_ROUND, dead.length); i++) {
      const { node } = dead[this.#nextDead++ % dead.length]!;
      outbox.sendWithRumours(node, encodePart({ kind: "ping", number: nextNumber() }));
    }
  }

  #reap(): void {
    const { list, runtime, settings, self } = this.#context;
    const cutoffMs = runtime.clock.nowMs() - settings.reapMs;
    for (const member of [...list.all()]) {
      if (member.isUp || member.sinceMs > cutoffMs) continue;
      const { node, incarnation } = member;
      if (member.isGone) this.#beliefs.reap(member);
      else this.#beliefs.handleDead({ node, incarnation, by: self }, self);
    }
  }
}
