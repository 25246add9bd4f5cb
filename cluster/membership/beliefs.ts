// This node's view of each member's state (its belief), and how messages change that view.
//
// Precedence: states at the same incarnation are ordered alive < suspect < dead < left, and a
// higher incarnation overrides them all (SWIM, section 4.2; memberlist state.go). So beliefs form a
// lattice: members that have received the same messages agree, whatever the order.
//
// Handling of a message about a member:
//  1. If it is about this node, an accusation (suspect or dead) is refuted with a higher
//     incarnation, and stale information is corrected.
//  2. If it is about another member and does not override the belief, nothing changes. If the
//     member itself sent it, the reply contains the belief, so that the member can choose a higher
//     incarnation (memberlist issue 311: a node with a new disk would stay dead forever).
//  3. Otherwise the update is applied and gossiped.
//
// When a suspicion times out:
//  1. The suspect gets a ping with the accusation, and one more probe timeout to refute it. Most
//     members receive a suspicion by gossip, which may not have delivered the refutation to them.
//  2. The suspect is then declared dead, and this is gossiped to all members.
//
// Invariants:
//  I1. The known incarnation of a member never decreases, including this node's own.
//  I2. A member has a `suspicion` exactly while it is suspect.

import assert from "node:assert";
import type { NodeId } from "../runtime.ts";
import type { IncarnationFile } from "./incarnation-file.ts";
import { MEMBER_STATES, Member, type MemberState, Suspicion } from "./member.ts";
import type { MemberContext } from "./member-context.ts";
import {
  encodeAccusation,
  encodeAlive,
  encodeBelief,
  encodePart,
  type PartByKind,
} from "./member-messages.ts";
import { computeSuspicionTimeoutMs } from "./settings.ts";

export type AliveMessage = Omit<PartByKind<"alive">, "kind">;
export type Accusation = Omit<PartByKind<"suspect">, "kind">;

export interface BeliefsParts {
  readonly context: MemberContext;
  readonly file: IncarnationFile;
  readonly meta: Uint8Array;
  readonly onMeta: (node: NodeId, meta: Uint8Array) => void;
  /** Called when a member is marked up or down. */
  readonly onUp: (node: NodeId, isUp: boolean) => void;
  /** Called when a member itself reports a new incarnation. */
  readonly onIncarnation: (member: Member) => void;
  /** Called when a member that was believed dead reports that it is alive. */
  readonly onReturn: (member: Member) => void;
  /**
   * Called when another process uses this node's name with a higher incarnation. `boot` is the id
   * of that process.
   */
  readonly onDuplicateName: (boot: number) => void;
}

export class Beliefs {
  readonly self: Member;
  readonly #parts: BeliefsParts;

  constructor(parts: BeliefsParts) {
    const { context, file, meta } = parts;
    this.#parts = parts;
    const ignoresFile = context.runtime.probes.isPlanted("incarnation-anew");
    const first = ignoresFile ? 1 : file.first;
    this.self = new Member(context.self, first, context.boot, meta, context.runtime.clock.nowMs());
    context.list.add(this.self);
  }

  /** Gossips this node's new metadata, unless it is leaving. */
  announce(meta: Uint8Array): void {
    if (this.self.state === "left") return;
    this.self.meta = meta;
    const { context } = this.#parts;
    if (!context.runtime.probes.isPlanted("meta-unraised"))
      this.#raiseIncarnation(this.self.incarnation + 1);
    this.#broadcast(this.self);
  }

  /** Gossips that this node is leaving. `onDone` is called after the last retransmission. */
  leave(onDone: () => void): void {
    const { self } = this;
    self.state = "left";
    self.accuser = self.node;
    this.#parts.context.outbox.broadcast(self.node, encodeAccusation(self), onDone);
  }

  stop(): void {
    for (const member of this.#parts.context.list.all()) this.#clearSuspicion(member);
  }

  /**
   * Handles an alive message. With `isQuiet` the message is not gossiped, because all other members
   * already have it.
   */
  handleAlive(message: AliveMessage, from: NodeId, isQuiet = false): void {
    if (message.node === this.self.node) {
      this.#handleOwnAlive(message, from);
      return;
    }
    const member = this.#parts.context.list.get(message.node);
    if (member === undefined) this.#addMember(message, isQuiet);
    else if (message.incarnation > member.incarnation) this.#revive(member, message, from, isQuiet);
    else this.#correctSender(member, message, from);
  }

  handleSuspect(message: Accusation, from: NodeId): void {
    if (message.node === this.self.node) {
      this.#refute(message, from);
      return;
    }
    const member = this.#parts.context.list.get(message.node);
    if (member === undefined) return;
    if (member.state === "suspect" && message.incarnation === member.incarnation) {
      if (member.suspicion!.confirm(message.by)) this.#broadcast(member, message.by);
    } else if (this.#overrides(message, "suspect", member)) {
      this.#setState(member, "suspect", message);
      member.suspicion = this.#createSuspicion(member);
      this.#broadcast(member);
    }
  }

  /** Handles a dead message. `by` is the accuser; a member that accuses itself has left. */
  handleDead(message: Accusation, from: NodeId): void {
    if (message.node === this.self.node) {
      this.#refute(message, from);
      return;
    }
    const { context } = this.#parts;
    const member = context.list.get(message.node);
    const isLeft = message.by === message.node && !context.runtime.probes.isPlanted("left-as-dead");
    const state = isLeft ? "left" : "dead";
    if (member === undefined || !this.#overrides(message, state, member)) return;
    this.#setState(member, state, message);
    this.#broadcast(member);
  }

  /**
   * Handles an entry of another node's member list. A member listed as dead only becomes suspect
   * here, so that it can refute.
   */
  handleState(message: PartByKind<"state">, from: NodeId, isQuiet: boolean): void {
    const { node, state, incarnation } = message;
    const { probes } = this.#parts.context.runtime;
    if (node === this.self.node && probes.isPlanted("stale-ignored")) return;
    const known = this.#parts.context.list.get(node);
    if (state === "alive" || (state === "suspect" && known === undefined)) {
      this.handleAlive(message, from, isQuiet);
    }
    const accusation = { node, incarnation, by: state === "left" ? node : from };
    const skipsSuspicion = probes.isPlanted("push-pull-kills");
    const acceptsDeath = known?.isGone === true || skipsSuspicion;
    if (state === "left" || (state === "dead" && acceptsDeath)) {
      this.handleDead(accusation, from);
    } else if (state !== "alive") {
      this.handleSuspect(accusation, from);
    }
  }

  reap(member: Member): void {
    const { list, onEvent, runtime } = this.#parts.context;
    this.#clearSuspicion(member);
    list.remove(member);
    onEvent({ kind: "reaped", atMs: runtime.clock.nowMs(), node: member.node });
  }

  #handleOwnAlive({ boot, incarnation }: AliveMessage, from: NodeId): void {
    const { self } = this;
    if (boot === self.boot || self.state === "left") return;
    if (incarnation < self.incarnation) {
      this.#send(from, encodeAlive(self));
      return;
    }
    this.#raiseIncarnation(incarnation + 1);
    this.#broadcast(self);
    this.#parts.onDuplicateName(boot);
  }

  #refute({ incarnation, by }: Accusation, from: NodeId): void {
    const { self } = this;
    const { context } = this.#parts;
    if (self.state === "left" || context.runtime.probes.isPlanted("no-refutation")) return;
    if (incarnation < self.incarnation) {
      this.#send(from, encodeAlive(self));
      return;
    }
    this.#raiseIncarnation(incarnation + 1);
    context.awareness.apply(1);
    context.onEvent({ kind: "refuted", ...this.#createEventFields(self), by });
    this.#send(from, encodeAlive(self));
    this.#broadcast(self);
  }

  #raiseIncarnation(incarnation: number): void {
    const { file, context } = this.#parts;
    assert(incarnation > this.self.incarnation, "I1: an incarnation must not go backwards");
    if (!file.reserve(incarnation))
      context.runtime.probes.mark("membership incarnation not durable");
    this.self.incarnation = incarnation;
    this.self.heartbeat = 0;
  }

  #addMember({ node, incarnation, boot, meta }: AliveMessage, isQuiet: boolean): void {
    const { context, onMeta, onUp, onIncarnation } = this.#parts;
    const nowMs = context.runtime.clock.nowMs();
    // Copy `meta`: byte fields of a message are views that would retain the entire datagram.
    const member = new Member(node, incarnation, boot, meta.slice(), nowMs);
    context.list.add(member);
    context.onEvent({ kind: "alive", ...this.#createEventFields(member), by: node });
    if (!isQuiet) this.#broadcast(member);
    onIncarnation(member);
    onMeta(node, member.meta);
    onUp(node, true);
  }

  #revive(member: Member, message: AliveMessage, from: NodeId, isQuiet: boolean): void {
    const { onMeta, onIncarnation, onReturn } = this.#parts;
    const wasDead = member.state === "dead";
    const isChanged = Buffer.compare(member.meta, message.meta) !== 0;
    member.boot = message.boot;
    if (isChanged) member.meta = message.meta.slice();
    this.#setState(member, "alive", { ...message, by: message.node });
    if (!isQuiet) this.#broadcast(member);
    onIncarnation(member);
    if (isChanged) onMeta(member.node, member.meta);
    if (wasDead && from === member.node) onReturn(member);
  }

  /** Replies to a stale message with this node's belief, if the member itself sent the message. */
  #correctSender(member: Member, message: AliveMessage, from: NodeId): void {
    if (from !== message.node || this.#parts.context.runtime.probes.isPlanted("stale-ignored"))
      return;
    const isDifferent = member.state !== "alive" || message.boot !== member.boot;
    if (isDifferent || message.incarnation < member.incarnation)
      this.#send(from, encodeBelief(member));
  }

  #overrides(message: Accusation, state: MemberState, member: Member): boolean {
    const { incarnation } = message;
    const { runtime } = this.#parts.context;
    if (state === "dead" && runtime.probes.isPlanted("dead-wins")) return !member.isGone;
    if (incarnation !== member.incarnation) return incarnation > member.incarnation;
    return MEMBER_STATES[state] > MEMBER_STATES[member.state];
  }

  #setState(member: Member, state: MemberState, { incarnation, by }: Accusation): void {
    const { context, onUp } = this.#parts;
    const isBugPlanted = context.runtime.probes.isPlanted("dead-wins");
    assert(
      incarnation >= member.incarnation || isBugPlanted,
      "I1: an incarnation must not go backwards",
    );
    const wasUp = member.isUp;
    const wasState = member.state;
    if (member.isGone && (state === "alive" || state === "suspect")) context.list.revive(member);
    this.#clearSuspicion(member);
    member.incarnation = incarnation;
    member.state = state;
    member.accuser = by;
    if (state === "alive") member.isSilent = false;
    if (state === wasState && wasUp === member.isUp) return;
    member.sinceMs = context.runtime.clock.nowMs();
    context.onEvent({ kind: member.toView().state, ...this.#createEventFields(member), by });
    if (member.isUp !== wasUp) onUp(member.node, member.isUp);
  }

  #createSuspicion(member: Member): Suspicion {
    const { settings, list, runtime, timers } = this.#parts.context;
    const { suspicionMult, suspicionMaxMult, probeIntervalMs } = settings;
    const minMs = computeSuspicionTimeoutMs(suspicionMult, list.length, probeIntervalMs);
    const targetConfirmations = suspicionMult - 2;
    const needed = list.length - 2 < targetConfirmations ? 0 : targetConfirmations;
    return new Suspicion({
      clock: runtime.clock,
      timers,
      by: member.accuser,
      span: { minMs, maxMs: minMs * suspicionMaxMult, needed },
      onTimeout: () => this.#onSuspicionTimeout(member),
    });
  }

  #onSuspicionTimeout(member: Member): void {
    const { self, settings, runtime, timers, outbox, nextNumber } = this.#parts.context;
    if (runtime.probes.isPlanted("suspicion-stays")) return;
    const sinceStallMs = runtime.clock.nowMs() - timers.lastStallMs;
    if (sinceStallMs < settings.probeIntervalMs) {
      // This process stalled recently, which may have delayed the suspect's refutation.
      runtime.probes.mark("membership gave a suspect more time after a stall");
      member.suspicion!.extend(settings.probeIntervalMs);
      return;
    }
    const { node, incarnation } = member;
    if (member.suspicion!.wasWarned) {
      this.handleDead({ node, incarnation, by: self }, self);
      return;
    }
    member.suspicion!.wasWarned = true;
    member.suspicion!.extend(settings.probeTimeoutMs);
    outbox.sendWithRumours(node, encodePart({ kind: "ping", number: nextNumber() }));
  }

  #clearSuspicion(member: Member): void {
    member.suspicion?.cancel();
    member.suspicion = undefined;
  }

  #broadcast(member: Member, by = member.accuser): void {
    const isAlive = member.state === "alive";
    const message = isAlive ? encodeAlive(member) : encodeAccusation(member, by);
    this.#parts.context.outbox.broadcast(member.node, message);
  }

  #send(to: NodeId, message: Uint8Array): void {
    if (to !== this.self.node) this.#parts.context.outbox.sendWithRumours(to, message);
  }

  #createEventFields({ node, incarnation }: Member) {
    return { atMs: this.#parts.context.runtime.clock.nowMs(), node, incarnation };
  }
}
