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
//     (voter-eligibility.ts has the proof).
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
import { toMapKey } from "../wire/bytes.ts";
import type { Acceptor, VoteRecord } from "./acceptor.ts";
import { type Ballot, type BallotSource, compareBallots, NO_BALLOT } from "./ballot.ts";
import type { Electorate } from "./electorate.ts";
import type { Poll, PollListener, PollRequest, Polls } from "./poll.ts";
import { EMPTY_STATE, RegisterState } from "./register-state.ts";
import { applyAll, type RegisterRequest } from "./request.ts";

const PAUSE_MIN_MS = 2;
const PAUSE_DOUBLINGS_MAX = 6;
/** A get repeats its peek this many times before it competes with the current proposer. */
const PEEK_RETRIES_MAX = 2;

/** Shared by all proposals of a node. */
interface ProposalDeps {
  readonly polls: Polls;
  readonly ballots: BallotSource;
  readonly prepared: PreparedBallots;
  readonly acceptor: Acceptor;
}

/** The phase "offer" is the write-back of a get (its step 2 above). */
type Phase = "peek" | "offer" | "prepare" | "accept";

class Proposal implements PollListener {
  /** The requests that share this proposal: either gets, or changes in their order. */
  readonly requests: RegisterRequest[];
  readonly #deps: ProposalDeps;
  readonly #keyString: string;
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
  #rejections = 0;
  #peekRetries = 0;

  constructor(
    deps: ProposalDeps,
    keyString: string,
    key: Uint8Array,
    requests: RegisterRequest[],
    onEnd: () => void,
  ) {
    assert(requests.length > 0, "a proposal requires at least one request");
    this.#deps = deps;
    this.#keyString = keyString;
    this.#key = key;
    this.requests = requests;
    this.#onEnd = onEnd;
  }

  start(): void {
    if (this.#isGet) this.#peek(false);
    else if (!this.#trySkipPrepare()) this.#prepare();
  }

  /** Cancels the current poll and backoff timer, so that nothing more is sent. */
  stop(): void {
    this.#poll?.end();
    this.#cancelPause?.();
  }

  onResponse(poll: Poll): void {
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

  onResend(): void {}

  /** Starts over when the plan, the configuration of the key's voters, has changed. */
  onPlanChange(): void {
    if (this.#isGet) this.#peek(false);
    else this.#prepare();
  }

  get #isGet(): boolean {
    return this.requests[0]?.change === undefined;
  }

  get #electorate(): Electorate {
    return this.#deps.polls.context.getElectorate(this.#key);
  }

  #mark(name: string): void {
    this.#deps.polls.context.runtime.probes.mark(name);
  }

  #startPoll(phase: Phase, request: PollRequest, electorate = this.#electorate): void {
    this.stop();
    this.#phase = phase;
    this.#poll = this.#deps.polls.begin({ electorate, request }, this);
    this.#poll.start();
  }

  /** Starts a peek. `wantsState` requests the state from every voter, even if this node has it. */
  #peek(wantsState: boolean): void {
    const electorate = this.#electorate;
    const { probes, nodeId } = this.#deps.polls.context.runtime;
    // A voter usually has the state locally, so only a non-voter always requests it.
    const needsRemoteState =
      electorate.indexOf(nodeId) < 0 || probes.isPlanted("consensus-stale-get");
    const request = {
      kind: "peek",
      key: this.#key,
      wantsState: wantsState || needsRemoteState,
    } as const;
    this.#startPoll("peek", request, electorate);
  }

  #onPeek(poll: Poll): void {
    const { probes } = this.#deps.polls.context.runtime;
    if (probes.isPlanted("consensus-stale-get")) {
      this.#finishFromMinority(poll);
      return;
    }
    const responded = poll.findQuorum();
    if (responded === 0) return;
    const { accepted, state } = poll.findNewestAccepted(responded);
    const agreed = poll.findQuorum(accepted);
    const bytes = state ?? this.#getLocalState(accepted);
    const isMissing = bytes === undefined && accepted.counter > 0;
    // The buggify site forces the slow path, although a quorum already agrees.
    if (agreed !== 0 && !probes.buggify("consensus no quick read")) {
      if (isMissing) {
        this.#peek(true);
        return;
      }
      // The get completes after a single round.
      this.#mark("consensus read at once");
      this.#finish(poll, agreed, decodeState(bytes));
      return;
    }
    if (
      compareBallots(poll.findHighestPromise(responded), accepted) > 0 ||
      accepted.counter === 0
    ) {
      this.#onContention(poll);
      return;
    }
    if (isMissing) {
      this.#peek(true);
      return;
    }
    this.#mark("consensus read finished a write");
    this.#writeBack(accepted, decodeState(bytes));
  }

  /** Returns the state in this node's record, if it was accepted with the given ballot. */
  #getLocalState(accepted: Ballot): Uint8Array | undefined {
    const record = this.#deps.acceptor.tryReadSync(this.#keyString, this.#key);
    if (record === undefined || compareBallots(record.accepted, accepted) !== 0) return undefined;
    return record.state;
  }

  #onContention(poll: Poll): void {
    this.#counter = Math.max(this.#counter, poll.highestCounter);
    this.#mark("consensus read met a proposal");
    if (++this.#peekRetries > PEEK_RETRIES_MAX) {
      this.#prepare();
      return;
    }
    this.#pause(this.#peekRetries, () => this.#peek(true));
  }

  /**
   * The planted bug "consensus-stale-get": completes a get with one voter's response. A `roll` (the
   * hash of the voters' disk ids) of 0 means that the responder did not vote.
   */
  #finishFromMinority(poll: Poll): void {
    const agreeing = poll.answers.findIndex(
      (response) => response !== undefined && response.roll !== 0,
    );
    if (agreeing < 0) return;
    this.#finish(poll, 1 << agreeing, decodeState(poll.answers[agreeing]!.state));
  }

  /**
   * Proposes without a prepare if the promises for the last change still hold; returns whether it
   * did.
   */
  #trySkipPrepare(): boolean {
    const { prepared, acceptor, polls } = this.#deps;
    const record = acceptor.tryReadSync(this.#keyString, this.#key);
    this.#counter = record?.promised.counter ?? 0;
    const cached = prepared.take(this.#keyString, this.#electorate.plan, record);
    if (cached === undefined) return false;
    if (polls.context.runtime.probes.buggify("consensus forgets its lead")) return false;
    // In these labels, the "lead" is the cached ballot that allows the prepare step to be skipped.
    this.#mark("consensus went on from its lead");
    this.#propose(cached.nextStep(), decodeState(record!.state));
    return true;
  }

  #prepare(): void {
    this.#ballot = this.#deps.ballots.createAbove(this.#counter);
    this.#startPoll("prepare", { kind: "prepare", ballot: this.#ballot, key: this.#key });
  }

  #onPromise(poll: Poll): void {
    const promised = poll.findQuorum();
    if (promised !== 0) {
      const { state } = poll.findNewestAccepted(promised);
      this.#propose(this.#ballot.nextStep(), decodeState(state));
      return;
    }
    if (poll.isRejected) this.#onRejection(poll);
  }

  #propose(ballot: Ballot, before: RegisterState): void {
    const { clock, probes } = this.#deps.polls.context.runtime;
    this.#state = applyAll(this.requests, before, clock.nowMs(), probes);
    if (this.requests.length > 0) this.#send("accept", ballot);
    else {
      this.stop();
      this.#onEnd();
    }
  }

  #writeBack(ballot: Ballot, state: RegisterState): void {
    this.#state = state;
    this.#send("offer", ballot);
  }

  #send(phase: Phase, ballot: Ballot): void {
    this.#ballot = ballot;
    const state = this.#state.encode();
    this.#startPoll(phase, { kind: "accept", ballot, state, key: this.#key });
  }

  #onAccept(poll: Poll): void {
    const accepted = poll.findQuorum(this.#ballot);
    if (accepted === 0) {
      if (poll.isRejected) this.#onRejection(poll);
      return;
    }
    const { electorate } = poll;
    const { nodeId } = this.#deps.polls.context.runtime;
    if (this.#phase === "accept" && electorate.indexOf(nodeId) >= 0) {
      this.#deps.prepared.store(this.#keyString, this.#ballot, electorate.plan);
    }
    this.#finish(poll, accepted, this.#state);
  }

  #onRejection(poll: Poll): void {
    this.#counter = Math.max(this.#counter, poll.highestCounter);
    this.#mark("consensus duel");
    this.#rejections++;
    // The first rejection needs no backoff: it only reveals the current ballot counter.
    this.#pause(this.#rejections - 1, () => this.#prepare());
  }

  #pause(doublings: number, callback: () => void): void {
    this.stop();
    this.#poll = undefined;
    const { timers, random } = this.#deps.polls.context.runtime;
    const meanMs = PAUSE_MIN_MS * 2 ** Math.min(doublings, PAUSE_DOUBLINGS_MAX);
    const delayMs = doublings === 0 ? 0 : meanMs * (0.5 + random.nextDouble());
    this.#cancelPause = timers.after(delayMs, callback);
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

function decodeState(bytes: Uint8Array | undefined): RegisterState {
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
  readonly #deps: ProposalDeps;
  /** The queues, keyed by `toMapKey`. */
  readonly #queues = new Map<string, Queue>();

  constructor(deps: ProposalDeps) {
    this.#deps = deps;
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
    const keyString = toMapKey(key);
    let queue = this.#queues.get(keyString);
    if (queue === undefined) {
      queue = { running: undefined, waiting: [] };
      this.#queues.set(keyString, queue);
    }
    const { timers } = this.#deps.polls.context.runtime;
    const onTimeout = (): void => this.#onTimeout(keyString, key, request, timeoutMs);
    request.cancelTimer = timers.after(timeoutMs, onTimeout);
    queue.waiting.push(request);
    if (queue.running === undefined) this.#startNextProposal(keyString, key, queue);
  }

  /** Starts one proposal for all waiting changes, or for all waiting gets (I3). */
  #startNextProposal(keyString: string, key: Uint8Array, queue: Queue): void {
    queue.running = undefined;
    const first = queue.waiting[0];
    if (first === undefined) {
      this.#queues.delete(keyString);
      return;
    }
    const isGet = first.change === undefined;
    const isInBatch = (it: RegisterRequest): boolean => (it.change === undefined) === isGet;
    const batch = queue.waiting.filter(isInBatch);
    queue.waiting = queue.waiting.filter((it) => !isInBatch(it));
    const { probes } = this.#deps.polls.context.runtime;
    if (batch.length > 1) {
      probes.mark(`consensus ${isGet ? "gets" : "changes"} shared a proposal`);
    }
    const onEnd = (): void => this.#startNextProposal(keyString, key, queue);
    queue.running = new Proposal(this.#deps, keyString, key, batch, onEnd);
    queue.running.start();
  }

  #onTimeout(
    keyString: string,
    key: Uint8Array,
    request: RegisterRequest,
    timeoutMs: number,
  ): void {
    const queue = this.#queues.get(keyString);
    if (queue === undefined) return;
    this.#deps.polls.context.runtime.probes.mark("consensus request timed out");
    request.timeOut(timeoutMs);
    const { running } = queue;
    const index = running?.requests.indexOf(request) ?? -1;
    if (running === undefined || index < 0) {
      queue.waiting = queue.waiting.filter((it) => it !== request);
      return;
    }
    running.requests.splice(index, 1);
    if (running.requests.length > 0) return;
    running.stop();
    this.#startNextProposal(keyString, key, queue);
  }
}

// Caches ballots whose promises have not been observed to be superseded, so that the next change of
// a key can skip the prepare step.
//
// Invariants:
//  I5. A stored ballot was accepted by a quorum of its plan, and this node has proposed no higher
//      ballot.
//  I6. The caller that takes a ballot proposes at most one state at the ballot's next step.

const PREPARED_BALLOTS_MAX = 4096;

interface PreparedBallot {
  readonly ballot: Ballot;
  /** The hash of the voter configuration under which the ballot was accepted. */
  readonly plan: number;
}

export class PreparedBallots {
  /** The ballots, keyed by `toMapKey`. The oldest entry is evicted first. */
  readonly #prepared = new Map<string, PreparedBallot>();

  store(keyString: string, ballot: Ballot, plan: number): void {
    this.#prepared.delete(keyString);
    if (this.#prepared.size >= PREPARED_BALLOTS_MAX) {
      for (const oldest of this.#prepared.keys()) {
        this.#prepared.delete(oldest);
        break;
      }
    }
    this.#prepared.set(keyString, { ballot, plan });
  }

  /**
   * Removes and returns the ballot to continue from (I6). Returns undefined if the plan has
   * changed, or if this node's record is no longer at that ballot. Otherwise that record has the
   * newest state.
   */
  take(keyString: string, plan: number, record: VoteRecord | undefined): Ballot | undefined {
    const cached = this.#prepared.get(keyString);
    if (cached === undefined) return undefined;
    this.#prepared.delete(keyString);
    const { ballot } = cached;
    if (cached.plan !== plan || record === undefined) return undefined;
    if (compareBallots(record.promised, ballot) !== 0) return undefined;
    return compareBallots(record.accepted, ballot) === 0 ? ballot : undefined;
  }
}
