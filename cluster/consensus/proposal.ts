// The proposer of CASPaxos (Rystsov 2018, section 2.2). One proposal serves either all waiting
// changes of a key or all its waiting gets. Changes are applied one after the other and proposed as
// one state.
//
// Steps for changes:
//  1. Prepare: a quorum promises a new ballot, and returns the newest state that it accepted. This
//     step is skipped while the promises for this node's last change still hold
//     (`PreparedBallots`).
//  2. Accept: the changed state is sent to all voters (or the unchanged state, if all changes were
//     retries). When a quorum has accepted it, the changes are committed.
//
// Steps for a get:
//  1. Peek: the voters report their records without changing them. If a quorum has accepted the
//     same ballot, and promised no higher ballot, the state of that ballot is the result
//     (standing.ts has the proof).
//  2. Write back: if the accepted ballots differ, and no promise is higher than the newest of them,
//     that ballot and its state are sent to all voters again. This completes the write without
//     disturbing its proposer.
//  3. If a higher ballot is promised, the get peeks again after a pause, and eventually falls back
//     to proposing the unchanged state.
//
// After a rejection, the proposer retries with a higher ballot after a randomised exponential
// backoff, so that one of two competing proposers succeeds.
//
// Invariants:
//  I1. A ballot is proposed with one state only.
//  I2. Responses are based only on a state that a quorum has accepted.

import assert from "node:assert";
import type { NodeId } from "../runtime.ts";
import { keyText } from "../wire/bytes.ts";
import type { Acceptor, VoteRecord } from "./acceptor.ts";
import { type Ballot, type BallotSource, compareBallots, NO_BALLOT } from "./ballot.ts";
import type { Electorate } from "./electorate.ts";
import type { Poll, PollListener, PollQuestion, Polls } from "./poll.ts";
import { EMPTY_STATE, RegisterState } from "./register-state.ts";
import { applyAll, type RegisterRequest } from "./request.ts";

const PAUSE_MIN_MS = 2;
const PAUSE_DOUBLINGS_MAX = 6;
/** A get repeats its peek this many times before it competes with the current proposer. */
const LOOKS_MAX = 2;

/** Shared by all proposals of a node. */
interface ProposalParts {
  readonly polls: Polls;
  readonly ballots: BallotSource;
  readonly prepared: PreparedBallots;
  readonly acceptor: Acceptor;
}

/** "offer" is the write-back of a get (its step 2 above). */
type Phase = "peek" | "offer" | "prepare" | "accept";

class Proposal implements PollListener {
  /** The requests that share this proposal: either gets, or changes in their order. */
  readonly requests: RegisterRequest[];
  readonly #parts: ProposalParts;
  readonly #text: string;
  readonly #key: Uint8Array;
  readonly #onEnd: () => void;
  #phase: Phase = "peek";
  #poll: Poll | undefined;
  #cancelPause: (() => void) | undefined;
  /** The ballot of a prepare, accept or write-back. */
  #ballot: Ballot = NO_BALLOT;
  /** The state that an accept or write-back proposes. */
  #state: RegisterState = EMPTY_STATE;
  /** The highest ballot counter seen in responses. */
  #counter = 0;
  #refusals = 0;
  #looks = 0;

  constructor(
    parts: ProposalParts,
    text: string,
    key: Uint8Array,
    requests: RegisterRequest[],
    onEnd: () => void,
  ) {
    assert(requests.length > 0, "a proposal requires at least one request");
    this.#parts = parts;
    this.#text = text;
    this.#key = key;
    this.requests = requests;
    this.#onEnd = onEnd;
  }

  start(): void {
    if (this.#isGet) this.#peek(false);
    else if (!this.#goOn()) this.#prepare();
  }

  /** Cancels the current poll and backoff timer, so that nothing more is sent. */
  stop(): void {
    this.#poll?.end();
    this.#cancelPause?.();
  }

  onAnswer(poll: Poll): void {
    switch (this.#phase) {
      case "peek":
        this.#onPeek(poll);
        return;
      case "prepare":
        this.#onPromise(poll);
        return;
      case "offer":
      case "accept":
        this.#onAccept(poll);
        return;
    }
  }

  onRound(): void {}

  onOtherPlan(): void {
    if (this.#isGet) this.#peek(false);
    else this.#prepare();
  }

  get #isGet(): boolean {
    return this.requests[0]?.change === undefined;
  }

  get #electorate(): Electorate {
    return this.#parts.polls.context.electorateOf(this.#key);
  }

  #mark(name: string): void {
    this.#parts.polls.context.runtime.probes.mark(name);
  }

  #ask(phase: Phase, question: PollQuestion, electorate = this.#electorate): void {
    this.stop();
    this.#phase = phase;
    this.#poll = this.#parts.polls.begin({ electorate, question }, this);
    this.#poll.start();
  }

  /** Starts a peek. `wantsState` requests the state from every voter, even if this node has it. */
  #peek(wantsState: boolean): void {
    const electorate = this.#electorate;
    const { probes, nodeId } = this.#parts.polls.context.runtime;
    // A voter usually has the state locally, so only a non-voter always requests it.
    const isFar = electorate.indexOf(nodeId) < 0 || probes.isPlanted("consensus-stale-get");
    const question = { kind: "peek", key: this.#key, wantsState: wantsState || isFar } as const;
    this.#ask("peek", question, electorate);
  }

  #onPeek(poll: Poll): void {
    const { probes } = this.#parts.polls.context.runtime;
    if (probes.isPlanted("consensus-stale-get")) {
      this.#answerMinority(poll);
      return;
    }
    const seen = poll.quorum();
    if (seen === 0) return;
    const { accepted, state } = poll.newest(seen);
    const agreed = poll.quorum(accepted);
    const bytes = state ?? this.#ownState(accepted);
    const isMissing = bytes === undefined && accepted.counter > 0;
    if (agreed !== 0 && !probes.buggify("consensus no quick read")) {
      if (isMissing) {
        this.#peek(true);
        return;
      }
      this.#mark("consensus read at once");
      this.#finish(poll, agreed, stateOf(bytes));
      return;
    }
    if (compareBallots(poll.promised(seen), accepted) > 0 || accepted.counter === 0) {
      this.#onCrowd(poll);
      return;
    }
    if (isMissing) {
      this.#peek(true);
      return;
    }
    this.#mark("consensus read finished a write");
    this.#offer(accepted, stateOf(bytes));
  }

  /** Returns the state in this node's record, if it was accepted with the given ballot. */
  #ownState(accepted: Ballot): Uint8Array | undefined {
    const record = this.#parts.acceptor.recordNow(this.#text, this.#key);
    if (record === undefined || compareBallots(record.accepted, accepted) !== 0) return undefined;
    return record.state;
  }

  #onCrowd(poll: Poll): void {
    this.#counter = Math.max(this.#counter, poll.counter);
    this.#mark("consensus read met a proposal");
    if (++this.#looks > LOOKS_MAX) {
      this.#prepare();
      return;
    }
    this.#pause(this.#looks, () => this.#peek(true));
  }

  #answerMinority(poll: Poll): void {
    const agreeing = poll.answers.findIndex((answer) => answer !== undefined && answer.roll !== 0);
    if (agreeing < 0) return;
    this.#finish(poll, 1 << agreeing, stateOf(poll.answers[agreeing]!.state));
  }

  /**
   * Proposes without a prepare if the promises for the last change still hold; returns whether it
   * did.
   */
  #goOn(): boolean {
    const { prepared, acceptor, polls } = this.#parts;
    const record = acceptor.recordNow(this.#text, this.#key);
    this.#counter = record?.promised.counter ?? 0;
    const lead = prepared.take(this.#text, this.#electorate.plan, record);
    if (lead === undefined) return false;
    if (polls.context.runtime.probes.buggify("consensus forgets its lead")) return false;
    this.#mark("consensus went on from its lead");
    this.#propose(lead.nextStep(), stateOf(record!.state));
    return true;
  }

  #prepare(): void {
    this.#ballot = this.#parts.ballots.above(this.#counter);
    this.#ask("prepare", { kind: "prepare", ballot: this.#ballot, key: this.#key });
  }

  #onPromise(poll: Poll): void {
    const promised = poll.quorum();
    if (promised !== 0) {
      const { state } = poll.newest(promised);
      this.#propose(this.#ballot.nextStep(), stateOf(state));
      return;
    }
    if (poll.isLost) this.#onRefusal(poll);
  }

  #propose(ballot: Ballot, before: RegisterState): void {
    const { clock, probes } = this.#parts.polls.context.runtime;
    this.#state = applyAll(this.requests, before, clock.nowMs(), probes);
    if (this.requests.length > 0) this.#send("accept", ballot);
    else {
      this.stop();
      this.#onEnd();
    }
  }

  #offer(ballot: Ballot, state: RegisterState): void {
    this.#state = state;
    this.#send("offer", ballot);
  }

  #send(phase: Phase, ballot: Ballot): void {
    this.#ballot = ballot;
    const state = this.#state.encode();
    this.#ask(phase, { kind: "accept", ballot, state, key: this.#key });
  }

  #onAccept(poll: Poll): void {
    const accepted = poll.quorum(this.#ballot);
    if (accepted === 0) {
      if (poll.isLost) this.#onRefusal(poll);
      return;
    }
    const { electorate } = poll;
    const { nodeId } = this.#parts.polls.context.runtime;
    if (this.#phase === "accept" && electorate.indexOf(nodeId) >= 0) {
      this.#parts.prepared.keep(this.#text, this.#ballot, electorate.plan);
    }
    this.#finish(poll, accepted, this.#state);
  }

  #onRefusal(poll: Poll): void {
    this.#counter = Math.max(this.#counter, poll.counter);
    this.#mark("consensus duel");
    this.#refusals++;
    // The first rejection needs no backoff: it only reveals the current ballot counter.
    this.#pause(this.#refusals - 1, () => this.#prepare());
  }

  #pause(doublings: number, then: () => void): void {
    this.stop();
    this.#poll = undefined;
    const { timers, random } = this.#parts.polls.context.runtime;
    const meanMs = PAUSE_MIN_MS * 2 ** Math.min(doublings, PAUSE_DOUBLINGS_MAX);
    const delayMs = doublings === 0 ? 0 : meanMs * (0.5 + random.nextDouble());
    this.#cancelPause = timers.after(delayMs, then);
  }

  /**
   * Completes all requests of the proposal (I2). `quorum` is the mask of the members that agreed.
   */
  #finish(poll: Poll, quorum: number, state: RegisterState): void {
    this.stop();
    const answeredBy: NodeId[] = [];
    for (const [i, node] of poll.electorate.members.entries()) {
      if (((quorum >>> i) & 1) === 1) answeredBy.push(node);
    }
    const { value } = state;
    for (const it of this.requests) it.succeed(it.change ? it.valueAfter : value, answeredBy);
    this.#onEnd();
  }
}

function stateOf(bytes: Uint8Array | undefined): RegisterState {
  return bytes === undefined ? EMPTY_STATE : RegisterState.decode(bytes);
}

// The queue of this node's requests per key.
//
// Invariants:
//  I3. A node runs one proposal per key at a time. The next proposal batches all waiting changes or
//      all waiting gets, whichever kind has waited longest, so contended keys are as fast as other
//      keys.
//  I4. A key is kept in memory only while it has a pending request.

interface Queue {
  running: Proposal | undefined;
  waiting: RegisterRequest[];
}

export class RequestQueues {
  readonly #proposing: ProposalParts;
  /** The queues, keyed by `keyText`. */
  readonly #queues = new Map<string, Queue>();

  constructor(proposing: ProposalParts) {
    this.#proposing = proposing;
  }

  /** Rejects open requests with CLUSTER_CLOSED. */
  stop(): void {
    for (const { running, waiting } of this.#queues.values()) {
      running?.stop();
      for (const request of [...(running?.requests ?? []), ...waiting]) request.close();
    }
    this.#queues.clear();
  }

  add(key: Uint8Array, request: RegisterRequest, timeoutMs: number): void {
    const text = keyText(key);
    let queue = this.#queues.get(text);
    if (queue === undefined) {
      queue = { running: undefined, waiting: [] };
      this.#queues.set(text, queue);
    }
    const { timers } = this.#proposing.polls.context.runtime;
    const onTimeout = (): void => this.#onTimeout(text, key, request, timeoutMs);
    request.cancelTimer = timers.after(timeoutMs, onTimeout);
    queue.waiting.push(request);
    if (queue.running === undefined) this.#next(text, key, queue);
  }

  /** Starts one proposal for all waiting changes, or for all waiting gets (I3). */
  #next(text: string, key: Uint8Array, queue: Queue): void {
    queue.running = undefined;
    const first = queue.waiting[0];
    if (first === undefined) {
      this.#queues.delete(text);
      return;
    }
    const isGet = first.change === undefined;
    const isTaken = (it: RegisterRequest): boolean => (it.change === undefined) === isGet;
    const taken = queue.waiting.filter(isTaken);
    queue.waiting = queue.waiting.filter((it) => !isTaken(it));
    const { probes } = this.#proposing.polls.context.runtime;
    if (taken.length > 1) {
      probes.mark(`consensus ${isGet ? "gets" : "changes"} shared a proposal`);
    }
    const onEnd = (): void => this.#next(text, key, queue);
    queue.running = new Proposal(this.#proposing, text, key, taken, onEnd);
    queue.running.start();
  }

  #onTimeout(text: string, key: Uint8Array, request: RegisterRequest, timeoutMs: number): void {
    const queue = this.#queues.get(text);
    if (queue === undefined) return;
    this.#proposing.polls.context.runtime.probes.mark("consensus request timed out");
    request.timeOut(timeoutMs);
    const { running } = queue;
    const at = running?.requests.indexOf(request) ?? -1;
    if (running === undefined || at < 0) {
      queue.waiting = queue.waiting.filter((it) => it !== request);
      return;
    }
    running.requests.splice(at, 1);
    if (running.requests.length > 0) return;
    running.stop();
    this.#next(text, key, queue);
  }
}

// Caches ballots whose promises have not been observed to be superseded, so that the next change of
// a key can skip the prepare step.
//
// Invariants:
//  I5. A stored ballot was accepted by a quorum of its plan, and this node has proposed no higher
//      ballot.
//  I6. The caller that takes a ballot proposes at most one state at the ballot's next step.

const LEADS_MAX = 4096;

interface Lead {
  readonly ballot: Ballot;
  readonly plan: number;
}

export class PreparedBallots {
  /** The ballots, keyed by `keyText`. The oldest entry is evicted first. */
  readonly #prepared = new Map<string, Lead>();

  keep(text: string, ballot: Ballot, plan: number): void {
    this.#prepared.delete(text);
    if (this.#prepared.size >= LEADS_MAX) {
      for (const oldest of this.#prepared.keys()) {
        this.#prepared.delete(oldest);
        break;
      }
    }
    this.#prepared.set(text, { ballot, plan });
  }

  /**
   * Removes and returns the ballot to continue from (I6). Returns undefined if the plan has
   * changed, or if this node's record is no longer at that ballot. Otherwise that record has the
   * newest state.
   */
  take(text: string, plan: number, record: VoteRecord | undefined): Ballot | undefined {
    const lead = this.#prepared.get(text);
    if (lead === undefined) return undefined;
    this.#prepared.delete(text);
    const { ballot } = lead;
    if (lead.plan !== plan || record === undefined) return undefined;
    if (compareBallots(record.promised, ballot) !== 0) return undefined;
    return compareBallots(record.accepted, ballot) === 0 ? ballot : undefined;
  }
}
