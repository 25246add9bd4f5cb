// Sends all membership datagrams, piggybacks rumours on them, and runs gossip rounds while rumours
// are queued.
//
// Invariants:
//  I1. No datagram is longer than `settings.datagramBytes`.
//  I2. Every message to a member believed suspect or dead contains that accusation, so that the
//      member can refute it at once (Lifeguard's buddy system does this for pings only).

import assert from "node:assert";
import type { NodeId, NodeTimers, Runtime } from "../runtime.ts";
import { BroadcastQueue } from "./broadcast-queue.ts";
import type { Member, MemberList } from "./member.ts";
import { DATAGRAM_HEADER_BYTES_MAX, encodeAccusation, encodeDatagram } from "./member-messages.ts";
import { computeRetransmitLimit, type SwimSettings } from "./settings.ts";

interface OutboxParts {
  readonly runtime: Pick<Runtime, "clock" | "random" | "probes">;
  readonly settings: SwimSettings;
  readonly timers: NodeTimers;
  readonly list: MemberList;
  readonly self: NodeId;
  /** A hash of the cluster's name. */
  readonly cluster: number;
  /** The id of this process, which changes with every restart. */
  readonly boot: number;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
}

export class Outbox {
  readonly #parts: OutboxParts;
  readonly #queue = new BroadcastQueue();
  #cancelRound: (() => void) | undefined;
  #isStopped = false;

  constructor(parts: OutboxParts) {
    this.#parts = parts;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRound?.();
  }

  /** Sends one datagram with the parts, and with as many rumours as fit. */
  sendWithRumours(to: NodeId, ...parts: Uint8Array[]): void {
    const all = [...this.#encodeAccusationParts(to), ...parts];
    const bytes = all.reduce((sum, part) => sum + part.length, DATAGRAM_HEADER_BYTES_MAX);
    this.#send(to, [...all, ...this.#takeRumours(this.#parts.settings.datagramBytes - bytes)]);
  }

  /** Sends a part to a node that is not a member, without rumours. */
  sendToNonMember(to: NodeId, part: Uint8Array): void {
    this.#send(to, [part]);
  }

  /**
   * Sends one or more items in as few datagrams as possible. The first datagram begins with
   * `heads.first`, and each further datagram with `heads.others`.
   */
  sendList(to: NodeId, heads: ListHeaders, items: Iterable<Uint8Array>): void {
    const { datagramBytes } = this.#parts.settings;
    let parts = [...heads.first, ...this.#encodeAccusationParts(to)];
    let bytes = parts.reduce((sum, part) => sum + part.length, DATAGRAM_HEADER_BYTES_MAX);
    for (const item of items) {
      if (bytes + item.length > datagramBytes) {
        this.#send(to, parts);
        parts = [...heads.others];
        bytes = parts.reduce((sum, part) => sum + part.length, DATAGRAM_HEADER_BYTES_MAX);
      }
      parts.push(item);
      bytes += item.length;
    }
    this.#send(to, parts);
  }

  /** Gossips a rumour to all members. It replaces any queued rumour with the same name. */
  broadcast(name: string, rumour: Uint8Array, onDone?: () => void): void {
    if (this.#isStopped) return;
    const { settings, runtime, timers } = this.#parts;
    this.#queue.add(name, rumour, onDone);
    if (this.#queue.length > settings.queueMax) {
      runtime.probes.mark("membership dropped rumours");
      this.#queue.prune(settings.queueMax);
    }
    // A random delay keeps members from gossiping in lockstep.
    const delayMs = runtime.random.nextDouble() * settings.gossipIntervalMs;
    this.#cancelRound ??= timers.after(delayMs, () => this.#runRound());
  }

  #runRound(): void {
    const { settings, list, timers } = this.#parts;
    for (const { node } of list.pickRandom(settings.gossipNodes, (it) =>
      this.#isGossipTarget(it),
    )) {
      const parts = this.#encodeAccusationParts(node);
      const bytes = parts.reduce((sum, part) => sum + part.length, DATAGRAM_HEADER_BYTES_MAX);
      const rumours = this.#takeRumours(settings.datagramBytes - bytes);
      if (rumours.length === 0) break;
      this.#send(node, [...parts, ...rumours]);
    }
    this.#cancelRound =
      this.#queue.length === 0
        ? undefined
        : timers.after(settings.gossipIntervalMs, () => this.#runRound());
  }

  /** A member that died recently still gets gossip, since it may be alive. */
  #isGossipTarget(member: Member): boolean {
    if (member.isUp) return true;
    if (member.state === "left") return false;
    const { runtime, settings } = this.#parts;
    return runtime.clock.nowMs() - member.sinceMs < settings.gossipToTheDeadMs;
  }

  #takeRumours(freeBytes: number): Uint8Array[] {
    const { settings, list, runtime } = this.#parts;
    if (this.#queue.length === 0) return [];
    const sendsOnlyOnce = runtime.probes.isPlanted("rumours-once");
    const limit = computeRetransmitLimit(settings.retransmitMult, list.length);
    return this.#queue.take(0, freeBytes, sendsOnlyOnce ? 1 : limit);
  }

  #encodeAccusationParts(to: NodeId): Uint8Array[] {
    const member = this.#parts.list.get(to);
    const isAccused = member?.state === "suspect" || member?.state === "dead";
    return isAccused ? [encodeAccusation(member!)] : [];
  }

  #send(to: NodeId, parts: readonly Uint8Array[]): void {
    const { send, cluster, boot, list, self, settings } = this.#parts;
    const incarnation = list.get(self)!.incarnation;
    const datagram = encodeDatagram({ cluster, boot, incarnation }, parts);
    assert(datagram.length <= settings.datagramBytes, "I1: the datagram exceeds datagramBytes");
    send(to, datagram);
  }
}

/** The header parts of the datagrams that carry a list. */
interface ListHeaders {
  readonly first: readonly Uint8Array[];
  readonly others: readonly Uint8Array[];
}
