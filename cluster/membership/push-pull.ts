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

import type { NodeId } from "../runtime.ts";
import type { Beliefs } from "./beliefs.ts";
import type { Member } from "./member.ts";
import type { MemberContext } from "./member-context.ts";
import { encodePart, encodeState, type PartOf } from "./member-messages.ts";
import { pushPullIntervalOf } from "./settings.ts";

/** The number of dead members contacted at a time. */
const LOOKS = 3;

function headOf(list: PartOf<"exchange">["list"]): Uint8Array {
  return encodePart({ kind: "exchange", list });
}

export class PushPull {
  readonly #context: MemberContext;
  readonly #beliefs: Beliefs;
  #cancelExchange: (() => void) | undefined;
  #cancelLook: (() => void) | undefined;
  /** The index of the next dead member to contact. */
  #nextDead = 0;
  /** The time of the last exchange after a member returned. */
  #lastReunionMs = Number.NEGATIVE_INFINITY;

  constructor(context: MemberContext, beliefs: Beliefs) {
    this.#context = context;
    this.#beliefs = beliefs;
  }

  start(): void {
    const { runtime } = this.#context;
    this.#await(runtime.random.nextDouble());
    this.#awaitLook(runtime.random.nextDouble());
  }

  stop(): void {
    this.#cancelExchange?.();
    this.#cancelLook?.();
  }

  /** Sends our list to a member, which answers with its own. */
  request(to: NodeId): void {
    const heads = { first: [headOf("request")], others: [headOf("plain")] };
    this.#context.outbox.tellMany(to, heads, this.#states());
  }

  answer(to: NodeId): void {
    const head = [headOf("plain")];
    this.#context.outbox.tellMany(to, { first: head, others: head }, this.#states());
  }

  /** Sends the list to a joining node. Any datagram may arrive first, so each has the welcome. */
  welcome(to: NodeId, part: Uint8Array): void {
    const head = [headOf("welcome"), part];
    this.#context.outbox.tellMany(to, { first: head, others: head }, this.#states());
  }

  /** Exchanges lists with a member that is alive again, as it may list others that are back too. */
  reunite(member: Member): void {
    const { runtime, settings } = this.#context;
    const nowMs = runtime.clock.nowMs();
    if (nowMs - this.#lastReunionMs < settings.probeIntervalMs) return;
    this.#lastReunionMs = nowMs;
    runtime.probes.mark("membership reunited");
    this.request(member.node);
  }

  *#states(): Generator<Uint8Array> {
    for (const member of this.#context.list.all()) yield encodeState(member);
  }

  /**
   * Schedules the next exchange. The interval is recomputed when the timer fires, because members
   * may have joined.
   * @param fraction the fraction of the interval to wait
   * @param waitedMs the time that has already passed
   */
  #await(share: number, waitedMs = 0): void {
    const { settings, list, timers } = this.#context;
    const dueMs = share * pushPullIntervalOf(settings.pushPullIntervalMs, list.length);
    if (dueMs > waitedMs) {
      const wait = (): void => this.#await(share, dueMs);
      this.#cancelExchange = timers.after(dueMs - waitedMs, wait);
      return;
    }
    for (const { node } of list.draw(1, (it) => it.isUp)) this.request(node);
    this.#await(1);
  }

  #awaitLook(share: number): void {
    const { settings, timers } = this.#context;
    this.#cancelLook = timers.after(share * settings.reconnectIntervalMs, () => {
      this.#reap();
      this.#look();
      this.#awaitLook(1);
    });
  }

  #look(): void {
    const { list, outbox, nextNumber, runtime } = this.#context;
    if (runtime.probes.isPlanted("dead-forgotten")) return;
    const dead = [...list.all()].filter(({ state }) => state === "dead");
    for (let i = 0; i < Math.min(LOOKS, dead.length); i++) {
      const { node } = dead[this.#nextDead++ % dead.length]!;
      outbox.tell(node, encodePart({ kind: "ping", number: nextNumber() }));
    }
  }

  #reap(): void {
    const { list, runtime, settings, self } = this.#context;
    const beforeMs = runtime.clock.nowMs() - settings.reapMs;
    for (const member of [...list.all()]) {
      if (member.isUp || member.sinceMs > beforeMs) continue;
      const { node, incarnation } = member;
      if (member.isGone) this.#beliefs.reap(member);
      else this.#beliefs.hearDead({ node, incarnation, by: self }, self);
    }
  }
}
