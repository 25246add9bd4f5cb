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
const EARLY_RESEND_MS = 1;
const NUMBER_BOUND = 2 ** 40;

export interface PollListener {
  onResponse(poll: Poll): void;
  /** Called before the request is resent to voters that have not voted. May end the poll. */
  onResend(poll: Poll): void;
  /**
   * Called when the plan, that is, the configuration of the key's voters, has changed since the
   * poll began.
   */
  onPlanChange(poll: Poll): void;
}

/** A request without the fields that the poll adds. */
export type PollRequest = WithoutHeader<VoteRequest>;
type WithoutHeader<Each> = Each extends unknown ? Omit<Each, "number" | "plan"> : never;

export interface PollOptions {
  readonly electorate: Electorate;
  readonly request: PollRequest;
  /** Sends the request to all voters except this node. */
  readonly skipsSelf?: boolean;
}

/** Shared by all polls of a node. */
export interface PollContext {
  readonly runtime: Runtime;
  getElectorate(key: Uint8Array): Electorate;
  /** Delivers a request to this node's own acceptor. */
  deliverLocally(request: VoteRequest): void;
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
    const { electorate, request, skipsSelf = false } = options;
    this.electorate = electorate;
    this.answers = new Array<VoteAnswer | undefined>(electorate.members.length).fill(undefined);
    this.#polls = polls;
    this.#listener = listener;
    this.#skipsSelf = skipsSelf;
    this.#request = { ...request, number, plan: electorate.plan };
  }

  get number(): number {
    return this.#request.number;
  }

  start(): void {
    this.#scheduleResend();
    this.#sendAll();
  }

  end(): void {
    this.#isOver = true;
    this.#cancelTimer?.();
    this.#polls.remove(this);
  }

  handleResponse(from: NodeId, response: VoteAnswer): void {
    const index = this.electorate.indexOf(from);
    if (index < 0 || this.#isOver) return;
    this.answers[index] = response;
    this.#listener.onResponse(this);
  }

  /**
   * Returns the mask of a quorum whose members responded "done" with the same roll, or 0 if there
   * is none. If `ballot` is given, a member counts only if it accepted exactly this ballot and
   * promised no higher ballot.
   */
  findQuorum(ballot?: Ballot): number {
    const { answers } = this;
    for (let i = 0; i < answers.length; i++) {
      const { roll } = answers[i] ?? {};
      if (roll === undefined) continue;
      const mask = this.findAgreeing(roll, ballot);
      if (mask !== 0 && this.electorate.isQuorum(mask)) return mask;
    }
    return 0;
  }

  /**
   * Returns the mask of members that responded "done" with this roll; for `ballot`, see
   * `findQuorum`.
   */
  findAgreeing(roll: number, ballot?: Ballot): number {
    const { answers } = this;
    let mask = 0;
    for (let i = 0; i < answers.length; i++) {
      const response = answers[i];
      if (response?.outcome !== "done" || response.roll !== roll) continue;
      if (ballot === undefined || isExactlyAtBallot(response, ballot)) mask |= 1 << i;
    }
    return mask;
  }

  /** Whether so many members rejected the request that no quorum is possible. */
  get isRejected(): boolean {
    let notRejecting = 0;
    for (const [i, response] of this.answers.entries()) {
      if (response?.outcome !== "refused") notRejecting |= 1 << i;
    }
    return !this.electorate.isQuorum(notRejecting);
  }

  /** The highest ballot counter in any response. */
  get highestCounter(): number {
    let counter = 0;
    for (const response of this.answers) {
      if (response !== undefined) counter = Math.max(counter, response.promised.counter);
    }
    return counter;
  }

  /** Returns the response with the highest accepted ballot among the members of `mask`. */
  findNewestAccepted(mask: number): VoteAnswer {
    let newest: VoteAnswer | undefined;
    for (const [i, response] of this.answers.entries()) {
      if (((mask >>> i) & 1) === 0) continue;
      if (newest !== undefined && compareBallots(response!.accepted, newest.accepted) <= 0)
        continue;
      newest = response!;
    }
    return newest!;
  }

  /** Returns the highest ballot that a member of `mask` promised. */
  findHighestPromise(mask: number): Ballot {
    let promised = NO_BALLOT;
    for (const [i, response] of this.answers.entries()) {
      if (((mask >>> i) & 1) === 0) continue;
      if (compareBallots(response!.promised, promised) > 0) promised = response!.promised;
    }
    return promised;
  }

  #scheduleResend(): void {
    const { runtime } = this.#polls.context;
    const isEarly = runtime.probes.buggify("consensus asks again early");
    this.#cancelTimer = runtime.timers.after(isEarly ? EARLY_RESEND_MS : RESEND_MS, () =>
      this.#onTimer(),
    );
  }

  #onTimer(): void {
    const { context } = this.#polls;
    if (context.getElectorate(this.#request.key).plan !== this.electorate.plan) {
      context.runtime.probes.mark("consensus plan changed under way");
      this.#listener.onPlanChange(this);
      return;
    }
    // All members have voted, but too few with the same roll. Poll again; their rolls may agree by
    // now.
    if (!this.answers.some((_, index) => this.#needsRequest(index))) this.answers.fill(undefined);
    this.#listener.onResend(this);
    if (this.#isOver) return;
    this.#scheduleResend();
    this.#sendAll();
  }

  /** Sends to this node last, because its response may arrive synchronously and end the poll. */
  #sendAll(): void {
    const { context } = this.#polls;
    const { members } = this.electorate;
    for (const [i, node] of members.entries()) {
      if (node !== context.runtime.nodeId && this.#needsRequest(i)) {
        this.#payload ??= encodeVoteMessage(this.#request);
        context.send(node, this.#payload);
      }
    }
    const ownIndex = this.electorate.indexOf(context.runtime.nodeId);
    if (ownIndex >= 0 && this.#needsRequest(ownIndex)) context.deliverLocally(this.#request);
  }

  /** Whether the request still has to be sent to the member. */
  #needsRequest(index: number): boolean {
    const { nodeId } = this.#polls.context.runtime;
    if (this.#skipsSelf && this.electorate.members[index] === nodeId) return false;
    const outcome = this.answers[index]?.outcome;
    return outcome === undefined || outcome === "noVote";
  }
}

function isExactlyAtBallot({ promised, accepted }: VoteAnswer, ballot: Ballot): boolean {
  return compareBallots(accepted, ballot) === 0 && compareBallots(promised, ballot) === 0;
}

/** The open polls of this node. */
export class Polls {
  readonly context: PollContext;
  readonly #open = new Map<number, Poll>();
  #lastNumber: number;

  constructor(context: PollContext) {
    this.context = context;
    // Start at a random number, so that responses to an earlier process's polls are ignored.
    this.#lastNumber = context.runtime.random.split("polls").nextBelow(NUMBER_BOUND);
  }

  begin(options: PollOptions, listener: PollListener): Poll {
    const poll = new Poll(this, ++this.#lastNumber, options, listener);
    this.#open.set(poll.number, poll);
    return poll;
  }

  handleResponse(from: NodeId, response: VoteAnswer): void {
    this.#open.get(response.number)?.handleResponse(from, response);
  }

  remove(poll: Poll): void {
    this.#open.delete(poll.number);
  }
}
