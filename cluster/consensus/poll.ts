// A poll sends one request to all voters of a key, resends it until the poll ends, and collects the
// responses. All responses in a quorum must have the same `roll`, the hash of the voters and their
// disk ids (electorate.ts).
//
// Invariants:
//  I1. Only the newest response of each member counts, once, and only for the request of this poll.

import type { NodeId, Runtime } from "../runtime.ts";
import { type Ballot, compareBallots, NO_BALLOT } from "./ballot.ts";
import type { Electorate } from "./electorate.ts";
import { encodeVoteMessage, type VoteAnswer, type VoteRequest } from "./vote-messages.ts";

const RESEND_MS = 60;
/** The resend delay when the simulation's buggify site fires. */
const EARLY_MS = 1;
const NUMBER_BOUND = 2 ** 40;

export interface PollListener {
  onAnswer(poll: Poll): void;
  /** Called before the request is resent to voters that have not voted. May end the poll. */
  onRound(poll: Poll): void;
  /** Called when the voters of the key have changed since the poll began. */
  onOtherPlan(poll: Poll): void;
}

/** A request without the fields that the poll adds. */
export type PollQuestion = WithoutHead<VoteRequest>;
type WithoutHead<Each> = Each extends unknown ? Omit<Each, "number" | "plan"> : never;

export interface PollOptions {
  readonly electorate: Electorate;
  readonly question: PollQuestion;
  /** Sends the request to all voters except this node. */
  readonly skipsSelf?: boolean;
}

/** Shared by all polls of a node. */
export interface PollContext {
  readonly runtime: Runtime;
  electorateOf(key: Uint8Array): Electorate;
  /** Delivers a request to this node's own acceptor. */
  askHere(request: VoteRequest): void;
  send(to: NodeId, payload: Uint8Array): void;
}

export class Poll {
  readonly electorate: Electorate;
  /** One response per member; undefined until the member has responded. */
  readonly answers: (VoteAnswer | undefined)[];
  readonly #polls: Polls;
  readonly #listener: PollListener;
  readonly #request: VoteRequest;
  readonly #skipsSelf: boolean;
  #payload: Uint8Array | undefined;
  #cancelTimer: (() => void) | undefined;
  #isOver = false;

  constructor(polls: Polls, number: number, options: PollOptions, listener: PollListener) {
    const { electorate, question, skipsSelf = false } = options;
    this.electorate = electorate;
    this.answers = new Array<VoteAnswer | undefined>(electorate.members.length).fill(undefined);
    this.#polls = polls;
    this.#listener = listener;
    this.#skipsSelf = skipsSelf;
    this.#request = { ...question, number, plan: electorate.plan };
  }

  get number(): number {
    return this.#request.number;
  }

  start(): void {
    this.#await();
    this.#sendAll();
  }

  end(): void {
    this.#isOver = true;
    this.#cancelTimer?.();
    this.#polls.forget(this);
  }

  take(from: NodeId, answer: VoteAnswer): void {
    const index = this.electorate.indexOf(from);
    if (index < 0 || this.#isOver) return;
    this.answers[index] = answer;
    this.#listener.onAnswer(this);
  }

  /**
   * Returns the mask of a quorum whose members responded "done" with the same roll, or 0 if there
   * is none. If `ballot` is given, a member counts only if it accepted exactly this ballot and
   * promised no higher ballot.
   */
  quorum(at?: Ballot): number {
    const { answers } = this;
    for (let i = 0; i < answers.length; i++) {
      const { roll } = answers[i] ?? {};
      if (roll === undefined) continue;
      const mask = this.agreeing(roll, at);
      if (mask !== 0 && this.electorate.isQuorum(mask)) return mask;
    }
    return 0;
  }

  /**
   * Returns the mask of members that responded "done" with this roll; for `ballot`, see
   * `findQuorum`.
   */
  agreeing(roll: number, at?: Ballot): number {
    const { answers } = this;
    let mask = 0;
    for (let i = 0; i < answers.length; i++) {
      const answer = answers[i];
      if (answer?.outcome !== "done" || answer.roll !== roll) continue;
      if (at === undefined || isJustAt(answer, at)) mask |= 1 << i;
    }
    return mask;
  }

  /** Whether so many members rejected the request that no quorum is possible. */
  get isLost(): boolean {
    let left = 0;
    for (const [i, answer] of this.answers.entries()) {
      if (answer?.outcome !== "refused") left |= 1 << i;
    }
    return !this.electorate.isQuorum(left);
  }

  /** The highest ballot counter in any response. */
  get counter(): number {
    let counter = 0;
    for (const answer of this.answers) {
      if (answer !== undefined) counter = Math.max(counter, answer.promised.counter);
    }
    return counter;
  }

  /** Returns the response with the highest accepted ballot among the members of `mask`. */
  newest(mask: number): VoteAnswer {
    let newest: VoteAnswer | undefined;
    for (const [i, answer] of this.answers.entries()) {
      if (((mask >>> i) & 1) === 0) continue;
      if (newest !== undefined && compareBallots(answer!.accepted, newest.accepted) <= 0) continue;
      newest = answer!;
    }
    return newest!;
  }

  /** Returns the highest ballot that a member of `mask` promised. */
  promised(mask: number): Ballot {
    let promised = NO_BALLOT;
    for (const [i, answer] of this.answers.entries()) {
      if (((mask >>> i) & 1) === 0) continue;
      if (compareBallots(answer!.promised, promised) > 0) promised = answer!.promised;
    }
    return promised;
  }

  #await(): void {
    const { runtime } = this.#polls.context;
    const isEarly = runtime.probes.buggify("consensus asks again early");
    this.#cancelTimer = runtime.timers.after(isEarly ? EARLY_MS : RESEND_MS, () => this.#onTimer());
  }

  #onTimer(): void {
    const { context } = this.#polls;
    if (context.electorateOf(this.#request.key).plan !== this.electorate.plan) {
      context.runtime.probes.mark("consensus plan changed under way");
      this.#listener.onOtherPlan(this);
      return;
    }
    // All members have voted, but too few with the same roll. Poll again; their rolls may agree by
    // now.
    if (!this.answers.some((_, index) => this.#isOpen(index))) this.answers.fill(undefined);
    this.#listener.onRound(this);
    if (this.#isOver) return;
    this.#await();
    this.#sendAll();
  }

  /** Sends to this node last, because its response may arrive synchronously and end the poll. */
  #sendAll(): void {
    const { context } = this.#polls;
    const { members } = this.electorate;
    for (const [i, node] of members.entries()) {
      if (node !== context.runtime.nodeId && this.#isOpen(i)) {
        this.#payload ??= encodeVoteMessage(this.#request);
        context.send(node, this.#payload);
      }
    }
    const own = this.electorate.indexOf(context.runtime.nodeId);
    if (own >= 0 && this.#isOpen(own)) context.askHere(this.#request);
  }

  /** Whether the request still has to be sent to the member. */
  #isOpen(index: number): boolean {
    const { nodeId } = this.#polls.context.runtime;
    if (this.#skipsSelf && this.electorate.members[index] === nodeId) return false;
    const outcome = this.answers[index]?.outcome;
    return outcome === undefined || outcome === "noVote";
  }
}

function isJustAt({ promised, accepted }: VoteAnswer, at: Ballot): boolean {
  return compareBallots(accepted, at) === 0 && compareBallots(promised, at) === 0;
}

/** The open polls of this node. */
export class Polls {
  readonly context: PollContext;
  readonly #open = new Map<number, Poll>();
  #last: number;

  constructor(context: PollContext) {
    this.context = context;
    // Start at a random number, so that responses to an earlier process's polls are ignored.
    this.#last = context.runtime.random.split("polls").nextBelow(NUMBER_BOUND);
  }

  begin(options: PollOptions, listener: PollListener): Poll {
    const poll = new Poll(this, ++this.#last, options, listener);
    this.#open.set(poll.number, poll);
    return poll;
  }

  take(from: NodeId, answer: VoteAnswer): void {
    this.#open.get(answer.number)?.take(from, answer);
  }

  forget(poll: Poll): void {
    this.#open.delete(poll.number);
  }
}
