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
  type PartOf,
} from "./member-messages.ts";
import { suspicionTimeoutMs } from "./settings.ts";

export type AliveWord = Omit<PartOf<"alive">, "kind">;
export type Accusation = Omit<PartOf<"suspect">, "kind">;

export interface BeliefsParts {
  readonly context: MemberContext;
  readonly file: IncarnationFile;
  readonly meta: Uint8Array;
  readonly onMeta: (node: NodeId, meta: Uint8Array) => void;
  readonly onUp: (node: NodeId, isUp: boolean) => void;
  /** Called when a member itself reports a new incarnation. */
  readonly onNews: (member: Member) => void;
  /** Called when a member that was believed dead reports that it is alive. */
  readonly onReturn: (member: Member) => void;
  /** Called when another process uses this node's name with a higher incarnation. */
  readonly onRival: (boot: number) => void;
}

export class Beliefs {
  readonly self: Member;
  readonly #parts: BeliefsParts;

  constructor(parts: BeliefsParts) {
    const { context, file, meta } = parts;
    this.#parts = parts;
    const isAnew = context.runtime.probes.isPlanted("incarnation-anew");
    const first = isAnew ? 1 : file.first;
    this.self = new Member(context.self, first, context.boot, meta, context.runtime.clock.nowMs());
    context.list.add(this.self);
  }

  /** Gossips this node's new metadata, unless it is leaving. */
  announce(meta: Uint8Array): void {
    if (this.self.state === "left") return;
    this.self.meta = meta;
    const { context } = this.#parts;
    if (!context.runtime.probes.isPlanted("meta-unraised")) this.#raise(this.self.incarnation + 1);
    this.#spread(this.self);
  }

  /** Gossips that this node is leaving. `onDone` is called after the last retransmission. */
  leave(onDone: () => void): void {
    const { self } = this;
    self.state = "left";
    self.accuser = self.node;
    this.#parts.context.outbox.spread(self.node, encodeAccusation(self), onDone);
  }

  stop(): void {
    for (const member of this.#parts.context.list.all()) this.#clearSuspicion(member);
  }

  /** Handles an alive message. With `isQuiet` it is not gossiped, as all other members have it. */
  hearAlive(word: AliveWord, from: NodeId, isQuiet = false): void {
    if (word.node === this.self.node) {
      this.#hearOfSelf(word, from);
      return;
    }
    const member = this.#parts.context.list.get(word.node);
    if (member === undefined) this.#meet(word, isQuiet);
    else if (word.incarnation > member.incarnation) this.#revive(member, word, from, isQuiet);
    else this.#correct(member, word, from);
  }

  hearSuspect(word: Accusation, from: NodeId): void {
    if (word.node === this.self.node) {
      this.#refute(word, from);
      return;
    }
    const member = this.#parts.context.list.get(word.node);
    if (member === undefined) return;
    if (member.state === "suspect" && word.incarnation === member.incarnation) {
      if (member.suspicion!.confirm(word.by)) this.#spread(member, word.by);
    } else if (this.#overrides(word, "suspect", member)) {
      this.#become(member, "suspect", word);
      member.suspicion = this.#suspicionOf(member);
      this.#spread(member);
    }
  }

  /** Handles a dead message. `by` is the accuser; a member that accuses itself has left. */
  hearDead(word: Accusation, from: NodeId): void {
    if (word.node === this.self.node) {
      this.#refute(word, from);
      return;
    }
    const { context } = this.#parts;
    const member = context.list.get(word.node);
    const isLeft = word.by === word.node && !context.runtime.probes.isPlanted("left-as-dead");
    const state = isLeft ? "left" : "dead";
    if (member === undefined || !this.#overrides(word, state, member)) return;
    this.#become(member, state, word);
    this.#spread(member);
  }

  /**
   * Handles an entry of another node's member list. A member listed as dead only becomes suspect
   * here, so that it can refute.
   */
  hearState(word: PartOf<"state">, from: NodeId, isQuiet: boolean): void {
    const { node, state, incarnation } = word;
    const { probes } = this.#parts.context.runtime;
    if (node === this.self.node && probes.isPlanted("stale-ignored")) return;
    const known = this.#parts.context.list.get(node);
    if (state === "alive" || (state === "suspect" && known === undefined)) {
      this.hearAlive(word, from, isQuiet);
    }
    const accusation = { node, incarnation, by: state === "left" ? node : from };
    const isBlunt = probes.isPlanted("push-pull-kills");
    const isAgreed = known?.isGone === true || isBlunt;
    if (state === "left" || (state === "dead" && isAgreed)) {
      this.hearDead(accusation, from);
    } else if (state !== "alive") {
      this.hearSuspect(accusation, from);
    }
  }

  reap(member: Member): void {
    const { list, onEvent, runtime } = this.#parts.context;
    this.#clearSuspicion(member);
    list.remove(member);
    onEvent({ kind: "reaped", atMs: runtime.clock.nowMs(), node: member.node });
  }

  #hearOfSelf({ boot, incarnation }: AliveWord, from: NodeId): void {
    const { self } = this;
    if (boot === self.boot || self.state === "left") return;
    if (incarnation < self.incarnation) {
      this.#tell(from, encodeAlive(self));
      return;
    }
    this.#raise(incarnation + 1);
    this.#spread(self);
    this.#parts.onRival(boot);
  }

  #refute({ incarnation, by }: Accusation, from: NodeId): void {
    const { self } = this;
    const { context } = this.#parts;
    if (self.state === "left" || context.runtime.probes.isPlanted("no-refutation")) return;
    if (incarnation < self.incarnation) {
      this.#tell(from, encodeAlive(self));
      return;
    }
    this.#raise(incarnation + 1);
    context.awareness.apply(1);
    context.onEvent({ kind: "refuted", ...this.#stamp(self), by });
    this.#tell(from, encodeAlive(self));
    this.#spread(self);
  }

  #raise(incarnation: number): void {
    const { file, context } = this.#parts;
    assert(incarnation > this.self.incarnation, "I1: an incarnation must not go backwards");
    if (!file.reserve(incarnation))
      context.runtime.probes.mark("membership incarnation not durable");
    this.self.incarnation = incarnation;
    this.self.heartbeat = 0;
  }

  #meet({ node, incarnation, boot, meta }: AliveWord, isQuiet: boolean): void {
    const { context, onMeta, onUp, onNews } = this.#parts;
    const nowMs = context.runtime.clock.nowMs();
    // Copy `meta`: byte fields of a message are views that would retain the entire datagram.
    const member = new Member(node, incarnation, boot, meta.slice(), nowMs);
    context.list.add(member);
    context.onEvent({ kind: "alive", ...this.#stamp(member), by: node });
    if (!isQuiet) this.#spread(member);
    onNews(member);
    onMeta(node, member.meta);
    onUp(node, true);
  }

  #revive(member: Member, word: AliveWord, from: NodeId, isQuiet: boolean): void {
    const { onMeta, onNews, onReturn } = this.#parts;
    const wasDead = member.state === "dead";
    const isChanged = Buffer.compare(member.meta, word.meta) !== 0;
    member.boot = word.boot;
    if (isChanged) member.meta = word.meta.slice();
    this.#become(member, "alive", { ...word, by: word.node });
    if (!isQuiet) this.#spread(member);
    onNews(member);
    if (isChanged) onMeta(member.node, member.meta);
    if (wasDead && from === member.node) onReturn(member);
  }

  /** Replies to a stale message with this node's belief, if the member itself sent the message. */
  #correct(member: Member, word: AliveWord, from: NodeId): void {
    if (from !== word.node || this.#parts.context.runtime.probes.isPlanted("stale-ignored")) return;
    const isNews = member.state !== "alive" || word.boot !== member.boot;
    if (isNews || word.incarnation < member.incarnation) this.#tell(from, encodeBelief(member));
  }

  #overrides(word: Accusation, state: MemberState, member: Member): boolean {
    const { incarnation } = word;
    const { runtime } = this.#parts.context;
    if (state === "dead" && runtime.probes.isPlanted("dead-wins")) return !member.isGone;
    if (incarnation !== member.incarnation) return incarnation > member.incarnation;
    return MEMBER_STATES[state] > MEMBER_STATES[member.state];
  }

  #become(member: Member, state: MemberState, { incarnation, by }: Accusation): void {
    const { context, onUp } = this.#parts;
    const isMistaken = context.runtime.probes.isPlanted("dead-wins");
    assert(
      incarnation >= member.incarnation || isMistaken,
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
    context.onEvent({ kind: member.view().state, ...this.#stamp(member), by });
    if (member.isUp !== wasUp) onUp(member.node, member.isUp);
  }

  #suspicionOf(member: Member): Suspicion {
    const { settings, list, runtime, timers } = this.#parts.context;
    const { suspicionMult, suspicionMaxMult, probeIntervalMs } = settings;
    const minMs = suspicionTimeoutMs(suspicionMult, list.length, probeIntervalMs);
    const wanted = suspicionMult - 2;
    const needed = list.length - 2 < wanted ? 0 : wanted;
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
    const sinceStallMs = runtime.clock.nowMs() - timers.lastMs;
    if (sinceStallMs < settings.probeIntervalMs) {
      // This process stalled recently, which may have delayed the suspect's refutation.
      runtime.probes.mark("membership gave a suspect more time after a stall");
      member.suspicion!.extend(settings.probeIntervalMs);
      return;
    }
    const { node, incarnation } = member;
    if (member.suspicion!.wasWarned) {
      this.hearDead({ node, incarnation, by: self }, self);
      return;
    }
    member.suspicion!.wasWarned = true;
    member.suspicion!.extend(settings.probeTimeoutMs);
    outbox.tell(node, encodePart({ kind: "ping", number: nextNumber() }));
  }

  #clearSuspicion(member: Member): void {
    member.suspicion?.cancel();
    member.suspicion = undefined;
  }

  #spread(member: Member, by = member.accuser): void {
    const isAlive = member.state === "alive";
    const word = isAlive ? encodeAlive(member) : encodeAccusation(member, by);
    this.#parts.context.outbox.spread(member.node, word);
  }

  #tell(to: NodeId, word: Uint8Array): void {
    if (to !== this.self.node) this.#parts.context.outbox.tell(to, word);
  }

  #stamp({ node, incarnation }: Member) {
    return { atMs: this.#parts.context.runtime.clock.nowMs(), node, incarnation };
  }
}
