// The known members, the order in which they are probed, and the time that a suspect has to refute.

import type { NodeClock, NodeId, NodeTimers, RandomStream } from "../runtime.ts";
import type { HeartbeatArrivals } from "./phi-accrual.ts";
import { computeRemainingSuspicionMs, type SuspicionTimeouts } from "./settings.ts";

/**
 * The precedence of states at the same incarnation: the higher number wins. A higher incarnation
 * overrides all of them. Messages use the same numbers.
 */
export const MEMBER_STATES = { alive: 0, suspect: 1, dead: 2, left: 3 } as const;
export type MemberState = keyof typeof MEMBER_STATES;

/** A copy of what is known about a member. */
export interface MemberView {
  readonly node: NodeId;
  readonly state: MemberState;
  readonly incarnation: number;
  /** The id of the member's process, which changes with every restart. */
  readonly boot: number;
  readonly meta: Uint8Array;
  /** When the state changed, by the monotonic clock. */
  readonly sinceMs: number;
}

export class Member {
  readonly node: NodeId;
  state: MemberState = "alive";
  incarnation: number;
  boot: number;
  meta: Uint8Array;
  /** The time of the last change of state. */
  sinceMs: number;
  /** The accuser while the member is suspect or dead; the member itself when it left. */
  accuser: NodeId;
  suspicion: Suspicion | undefined = undefined;
  /** Phi accrual only: counts the member's heartbeats within the incarnation. */
  heartbeat = 0;
  arrivals: HeartbeatArrivals | undefined = undefined;
  /** Phi accrual only: the member's heartbeat is overdue on this node. This is not gossiped. */
  isSilent = false;

  constructor(node: NodeId, incarnation: number, boot: number, meta: Uint8Array, nowMs: number) {
    this.node = node;
    this.incarnation = incarnation;
    this.boot = boot;
    this.meta = meta;
    this.sinceMs = nowMs;
    this.accuser = node;
  }

  /** A suspect counts as up until its suspicion times out. */
  get isUp(): boolean {
    return !this.isGone && !this.isSilent;
  }

  get isGone(): boolean {
    return this.state === "dead" || this.state === "left";
  }

  toView(): MemberView {
    const { node, incarnation, boot, meta, sinceMs } = this;
    const state = this.isSilent && !this.isGone ? "dead" : this.state;
    return { node, state, incarnation, boot, meta, sinceMs };
  }
}

// All members that this node knows, including itself, and the order in which they are probed.
//
// `nextToProbe` returns the members in round-robin order. After each round, members that died long
// ago are removed from the order, and the order is shuffled (SWIM, section 4.3). New members get a
// random position.
//
// Invariants:
//  I1. A member that stays in the order is probed within 2n - 1 probes: at worst, it is first in
//      one round and last in the next.

interface MemberListParts {
  readonly self: NodeId;
  readonly random: RandomStream;
  /**
   * Whether the member died or left so long ago that it is removed from the order at the next
   * round.
   */
  readonly isLongGone: (member: Member) => boolean;
  /**
   * A bug planted to test the simulator: the order is never shuffled, and new members come last.
   */
  readonly keepsOrder: boolean;
}

/** The number of random draws per requested member. */
const DRAWS_PER_MEMBER = 8;

export class MemberList {
  readonly #parts: MemberListParts;
  readonly #byNode = new Map<NodeId, Member>();
  readonly #order: Member[] = [];
  #next = 0;

  constructor(parts: MemberListParts) {
    this.#parts = parts;
  }

  /** The number of members, without those that died long ago. */
  get length(): number {
    return this.#order.length;
  }

  get(node: NodeId): Member | undefined {
    return this.#byNode.get(node);
  }

  /** All members in no particular order, including those that died long ago. */
  all(): IterableIterator<Member> {
    return this.#byNode.values();
  }

  add(member: Member): void {
    this.#byNode.set(member.node, member);
    this.#insertAtRandom(member);
  }

  /** Puts a member that is alive again back into the probe order, if it was removed. */
  revive(member: Member): void {
    if (!this.#order.includes(member)) this.#insertAtRandom(member);
  }

  #insertAtRandom(member: Member): void {
    const { random, keepsOrder } = this.#parts;
    const order = this.#order;
    order.push(member);
    if (keepsOrder) return;
    const index = random.nextBelow(order.length);
    order[order.length - 1] = order[index]!;
    order[index] = member;
  }

  remove(member: Member): void {
    this.#byNode.delete(member.node);
    const index = this.#order.indexOf(member);
    if (index >= 0) this.#order.splice(index, 1);
  }

  /** Returns the next member to probe, or undefined if there is none. */
  nextToProbe(): Member | undefined {
    for (let remaining = this.#order.length; remaining >= 0; remaining--) {
      if (this.#next >= this.#order.length) this.#beginRound();
      const member = this.#order[this.#next++];
      if (member !== undefined && !member.isGone && member.node !== this.#parts.self) {
        return member;
      }
    }
    return undefined;
  }

  /** Returns up to `count` random other members that satisfy `filter`; at least one if any does. */
  pickRandom(count: number, filter: (member: Member) => boolean): Member[] {
    const { random, self } = this.#parts;
    const order = this.#order;
    const isCandidate = (it: Member): boolean => it.node !== self && filter(it);
    const drawn: Member[] = [];
    // Random draws may miss, so a short list is searched completely.
    const drawsMax = order.length <= DRAWS_PER_MEMBER * count ? 0 : DRAWS_PER_MEMBER * count;
    for (let draws = 0; draws < drawsMax && drawn.length < count; draws++) {
      const member = order[random.nextBelow(order.length)]!;
      if (isCandidate(member) && !drawn.includes(member)) drawn.push(member);
    }
    if (drawn.length > 0) return drawn;
    const candidates = order.filter(isCandidate);
    shuffle(candidates, random);
    return candidates.slice(0, count);
  }

  #beginRound(): void {
    this.#next = 0;
    this.#order.length = moveToEnd(this.#order, this.#parts.isLongGone);
    if (!this.#parts.keepsOrder) shuffle(this.#order, this.#parts.random);
  }
}

/** Moves matching items to the end, and returns the index of the first of them. */
function moveToEnd<Item>(items: Item[], shouldMove: (item: Item) => boolean): number {
  let end = items.length;
  for (let i = 0; i < end;) {
    if (!shouldMove(items[i]!)) {
      i++;
      continue;
    }
    end--;
    const moved = items[i]!;
    items[i] = items[end]!;
    items[end] = moved;
  }
  return end;
}

/** A Fisher-Yates shuffle in place: all orders are equally likely. */
export function shuffle<Item>(items: Item[], random: RandomStream): Item[] {
  for (let i = items.length - 1; i > 0; i--) {
    const k = random.nextBelow(i + 1);
    const item = items[i]!;
    items[i] = items[k]!;
    items[k] = item;
  }
  return items;
}

// The time that a suspect has to refute (Lifeguard's local health aware suspicion). It begins at
// the maximum, since the accuser itself may be unhealthy, and shrinks to the minimum as other
// members confirm the suspicion.
//
// Invariants:
//  I2. Each member confirms at most once, and the first accuser does not count.
//  I3. Confirmations beyond `span.needed` change nothing.
//  I4. `onTimeout` is called once, or not at all after `cancel`.

interface SuspicionParts {
  readonly clock: NodeClock;
  readonly timers: NodeTimers;
  /** The first accuser. */
  readonly by: NodeId;
  readonly span: SuspicionTimeouts;
  readonly onTimeout: () => void;
}

export class Suspicion {
  readonly #parts: SuspicionParts;
  readonly #sinceMs: number;
  readonly #confirmedBy: Set<NodeId>;
  #cancelTimer: () => void;
  #isExtended = false;
  /** Whether the suspect has been sent its final ping before being declared dead (beliefs.ts). */
  wasWarned = false;

  constructor(parts: SuspicionParts) {
    this.#parts = parts;
    this.#sinceMs = parts.clock.nowMs();
    this.#confirmedBy = new Set([parts.by]);
    const { needed, minMs, maxMs } = parts.span;
    this.#cancelTimer = parts.timers.after(needed < 1 ? minMs : maxMs, parts.onTimeout);
  }

  /** Counts a confirmation. Returns false if it changes nothing (I2, I3). */
  confirm(by: NodeId): boolean {
    const { span, clock, timers, onTimeout } = this.#parts;
    const confirmations = this.#confirmedBy.size - 1;
    if (confirmations >= span.needed || this.#confirmedBy.has(by)) return false;
    this.#confirmedBy.add(by);
    if (this.#isExtended) return true;
    const elapsedMs = clock.nowMs() - this.#sinceMs;
    const leftMs = computeRemainingSuspicionMs(confirmations + 1, elapsedMs, span);
    this.#cancelTimer();
    // `onTimeout` never runs within this call, as the caller is in the middle of a change.
    this.#cancelTimer = timers.after(Math.max(0, leftMs), onTimeout);
    return true;
  }

  /** Gives the suspect this much time from now on; confirmations no longer shorten it. */
  extend(byMs: number): void {
    this.#isExtended = true;
    this.#cancelTimer();
    this.#cancelTimer = this.#parts.timers.after(byMs, this.#parts.onTimeout);
  }

  cancel(): void {
    this.#cancelTimer();
  }
}
