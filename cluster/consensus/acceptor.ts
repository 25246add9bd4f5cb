// The acceptor of CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018,
// section 2.2), for all keys of a keyspace. Its votes belong to one disk: a node that loses its
// disk is a new acceptor.
//
// Steps of a vote:
//  1. The requesting node must have the same plan (voter configuration, see electorate.ts), and
//     this disk must be eligible to vote (voter-eligibility.ts).
//  2. The key's record is read. If it may have been lost, recovery.ts restores it first.
//  3. A promise or a state is written, unless a higher ballot was promised.
//  4. The response is sent once the record that it reports is durable.
//
// Invariants:
//  I1. Neither the promised nor the accepted ballot of a key ever decreases.
//  I2. A response reports nothing that a power loss could undo.
//  I3. No other write to a record happens between reading it and writing it.

import assert from "node:assert";
import type { Engine, MaybePromise } from "../../engines/engine.ts";
import { corruption, EngineError, isFatalEngineError } from "../../engines/errors.ts";
import type { NodeId, NodeProbes, Runtime } from "../runtime.ts";
import { ByteReader, type DecodeErrorFactory, toMapKey } from "../wire/bytes.ts";
import { checked, encodeAs, integer, record } from "../wire/description.ts";
import { type Ballot, ballot, compareBallots, NO_BALLOT } from "./ballot.ts";
import type { Electorate } from "./electorate.ts";
import { RegisterState } from "./register-state.ts";
import type { VoteLog } from "./vote-log.ts";
import {
  createVoteAnswer,
  type VoteAnswer,
  type VoteMessageByKind,
  type VoteRequest,
} from "./vote-messages.ts";
import type { VoterEligibility } from "./voter-eligibility.ts";

/** The delay of a rejection when the simulation's buggify site fires. */
const DELAYED_REJECTION_MS = 20;

interface AcceptorDeps {
  readonly runtime: Runtime;
  readonly records: RecordTable;
  readonly eligibility: VoterEligibility;
  readonly getElectorate: (key: Uint8Array) => Electorate;
  readonly answer: (to: NodeId, answer: VoteAnswer) => void;
  /** Fetches a possibly lost record from the other voters. */
  readonly recover: (keyString: string, key: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

interface PendingVote<Request = VoteRequest> {
  readonly from: NodeId;
  readonly request: Request;
  readonly electorate: Electorate;
  /** The key as a string (`toMapKey`), for use in maps. */
  readonly keyString: string;
}

export class Acceptor {
  readonly #deps: AcceptorDeps;
  /**
   * For each key whose record is being read, a promise that settles when its last reader is done.
   */
  readonly #reading = new Map<string, Promise<unknown>>();

  constructor(deps: AcceptorDeps) {
    this.#deps = deps;
  }

  receive(from: NodeId, request: VoteRequest): void {
    const { runtime, eligibility, getElectorate } = this.#deps;
    const electorate = getElectorate(request.key);
    if (electorate.plan !== request.plan || electorate.indexOf(runtime.nodeId) < 0) {
      runtime.probes.mark("consensus plans differ");
      this.#abstain(from, request);
      return;
    }
    if (!eligibility.isKnownTo(electorate.members)) {
      // Some other voter has not stored the id of this node's disk yet.
      runtime.probes.mark("consensus disk is not known yet");
      this.#abstain(from, request);
      return;
    }
    const keyString = toMapKey(request.key);
    const pending: PendingVote = { from, request, electorate, keyString };
    if (this.#reading.has(keyString)) {
      this.#runSerialized(keyString, request.key, (record) => this.#voteAfterRead(pending, record));
      return;
    }
    const record = this.#read(keyString, request.key);
    if (record instanceof Promise)
      this.#runSerialized(keyString, request.key, (it) => this.#voteAfterRead(pending, it));
    else this.#vote(pending, record);
  }

  /**
   * Returns the newest record of a key; undefined if there is none or it needs an asynchronous
   * read.
   */
  tryReadSync(keyString: string, key: Uint8Array): VoteRecord | undefined {
    if (this.#reading.has(keyString)) return undefined;
    const record = this.#read(keyString, key);
    return record instanceof Promise || record === UNREADABLE ? undefined : record;
  }

  /** Whether the key has a durable record. */
  async hasDurableRecord(keyString: string, key: Uint8Array): Promise<boolean> {
    const record = await this.#read(keyString, key);
    return record !== undefined && (await this.#deps.records.settled(keyString)) !== false;
  }

  /** Writes a record recovered from other voters, if the key still has no record. */
  install(keyString: string, key: Uint8Array, record: VoteRecord): void {
    this.#runSerialized(keyString, key, (stored) => {
      if (stored === undefined) this.#deps.records.write(keyString, key, record);
    });
  }

  /** Removes the record of a key for which this node is not a voter. */
  forget(keyString: string, key: Uint8Array): void {
    const { records, getElectorate, runtime } = this.#deps;
    this.#runSerialized(keyString, key, (stored) => {
      if (stored === undefined || getElectorate(key).indexOf(runtime.nodeId) >= 0) return;
      records.remove(keyString, key);
      runtime.probes.mark("consensus forgot a key");
    });
  }

  /** Votes after an asynchronous read, or abstains if the plan changed during the read. */
  #voteAfterRead(pending: PendingVote, stored: VoteRecord | undefined): void {
    const { from, request } = pending;
    if (this.#deps.getElectorate(request.key).plan === request.plan) this.#vote(pending, stored);
    else this.#abstain(from, request);
  }

  #vote(pending: PendingVote, stored: VoteRecord | undefined): void {
    const { eligibility, recover, runtime } = this.#deps;
    const { from, request, electorate, keyString } = pending;
    if (stored === UNREADABLE) {
      this.#abstain(from, request);
      return;
    }
    // A missing record means "never voted" only if it cannot have been lost with an earlier disk.
    if (stored === undefined && !eligibility.canTrustAbsence(electorate)) {
      runtime.probes.mark("consensus record may be lost");
      recover(keyString, request.key);
      this.#abstain(from, request);
      return;
    }
    const record = stored ?? NO_VOTES;
    switch (request.kind) {
      // A peek reads the record without changing it.
      case "peek":
        this.#confirm(pending, record);
        return;
      case "prepare":
        this.#promise({ ...pending, request }, record);
        return;
      case "accept":
        this.#accept({ ...pending, request }, record);
        return;
    }
  }

  #promise(pending: PendingVote<VoteMessageByKind<"prepare">>, record: VoteRecord): void {
    const { records, runtime } = this.#deps;
    const { request, keyString } = pending;
    const order = compareBallots(request.ballot, record.promised);
    if (order < 0) {
      this.#refuse(pending, record);
      return;
    }
    // The request is a duplicate: this ballot has already been promised.
    if (order === 0) {
      this.#confirm(pending, record);
      return;
    }
    const promised = new VoteRecord(request.ballot, record.accepted, record.state);
    if (!runtime.probes.isPlanted("consensus-no-promise"))
      records.write(keyString, request.key, promised);
    this.#confirm(pending, promised);
  }

  #accept(pending: PendingVote<VoteMessageByKind<"accept">>, record: VoteRecord): void {
    const { ballot, key, state } = pending.request;
    if (compareBallots(ballot, record.promised) < 0) {
      this.#refuse(pending, record);
      return;
    }
    const order = compareBallots(record.accepted, ballot);
    assert(order <= 0, "the accepted ballot must not decrease (invariant I1)");
    if (order === 0) {
      this.#confirm(pending, record);
      return;
    }
    const accepted = new VoteRecord(ballot, ballot, state);
    this.#deps.records.write(pending.keyString, key, accepted);
    this.#confirm(pending, accepted);
  }

  /** Responds with the record once it is durable (I2). */
  #confirm(pending: PendingVote, record: VoteRecord): void {
    const { records, watch } = this.#deps;
    const settled = records.settled(pending.keyString);
    if (settled === undefined) this.#sendVote(pending, record, records.isSound);
    else watch(settled.then((isDurable) => this.#sendVote(pending, record, isDurable)));
  }

  #sendVote(
    { from, request, electorate }: PendingVote,
    record: VoteRecord,
    isDurable: boolean,
  ): void {
    if (!isDurable) {
      this.#abstain(from, request);
      return;
    }
    const { eligibility, answer, records, runtime } = this.#deps;
    // No other node sees the vote that a proposer casts for itself.
    const witnesses = from === runtime.nodeId ? electorate.members : [from];
    for (const node of witnesses) records.log?.announce(node);
    const { promised, accepted, state } = record;
    const diskSetHash = electorate.computeRoll(eligibility);
    const reportedState = request.kind === "peek" && !request.wantsState ? undefined : state;
    answer(
      from,
      createVoteAnswer(request, "done", {
        roll: diskSetHash,
        promised,
        accepted,
        state: reportedState,
      }),
    );
  }

  #refuse({ from, request }: PendingVote, { promised }: VoteRecord): void {
    const { runtime, answer } = this.#deps;
    runtime.probes.mark("consensus refused a ballot");
    const refused = createVoteAnswer(request, "refused", { promised });
    if (!runtime.probes.buggify("consensus refuses late")) {
      answer(from, refused);
      return;
    }
    runtime.timers.after(DELAYED_REJECTION_MS, () => answer(from, refused));
  }

  #abstain(from: NodeId, request: VoteRequest): void {
    this.#deps.answer(from, createVoteAnswer(request, "noVote"));
  }

  /** Serialises the reads and writes of a key (I3), even if reads are asynchronous. */
  #runSerialized(
    keyString: string,
    key: Uint8Array,
    use: (record: VoteRecord | undefined) => void,
  ): void {
    const before = this.#reading.get(keyString) ?? Promise.resolve();
    const done = before
      .then(() => this.#read(keyString, key))
      .then(use)
      .finally(() => {
        if (this.#reading.get(keyString) === done) this.#reading.delete(keyString);
      });
    this.#reading.set(keyString, done);
    this.#deps.watch(done);
  }

  #read(
    keyString: string,
    key: Uint8Array,
  ): VoteRecord | undefined | Promise<VoteRecord | undefined> {
    try {
      const record = this.#deps.records.read(keyString, key);
      return record instanceof Promise
        ? record.catch((error) => this.#handleReadError(error))
        : record;
    } catch (error) {
      return this.#handleReadError(error);
    }
  }

  /**
   * Handles a read error. This node then abstains, which is safe: other voters also hold the key.
   */
  #handleReadError(error: unknown): VoteRecord {
    if (!(error instanceof EngineError)) throw error;
    this.#deps.runtime.probes.mark("consensus record cannot be read");
    return UNREADABLE;
  }
}

// Stores vote records in the engine, and tracks the records that are not yet durable.
//
// Invariants:
//  I4. `read` returns the newest written record, durable or not; callers wait for `settled` before
//      they report it to other nodes.
//  I5. After a write fails for any reason other than a full disk, the contents of the disk are
//      unknown: no record is reported as durable any more, so this process sends no further votes.

/** A record that is being written. */
interface PendingWrite {
  /** The record to write; undefined while it is being removed. */
  readonly record: VoteRecord | undefined;
  /** Resolves to whether the write succeeded. */
  readonly settled: Promise<boolean>;
}

export class RecordTable {
  /** Undefined if votes are not counted. */
  readonly log: VoteLog | undefined;
  readonly #engine: Engine;
  readonly #watch: (work: Promise<unknown>) => void;
  readonly #probes: NodeProbes;
  /** Writes in progress, keyed by `toMapKey`. */
  readonly #pendingWrites = new Map<string, PendingWrite>();
  #isBroken = false;

  /**
   * Write errors are passed to `watch`, which stops the node, except for a full disk and errors
   * fatal to the engine.
   */
  constructor(
    engine: Engine,
    watch: (work: Promise<unknown>) => void,
    probes: NodeProbes,
    log?: VoteLog,
  ) {
    this.log = log;
    this.#engine = engine;
    this.#watch = watch;
    this.#probes = probes;
  }

  /**
   * False after a failed write has left the contents of the disk unknown, so that no more votes may
   * be sent (I5).
   */
  get isSound(): boolean {
    return !this.#isBroken;
  }

  /** Returns the key's record, or undefined. `keyString` is `toMapKey(key)`. Throws EngineError. */
  read(keyString: string, key: Uint8Array): MaybePromise<VoteRecord | undefined> {
    const pendingWrite = this.#pendingWrites.get(keyString);
    if (pendingWrite !== undefined) return pendingWrite.record;
    const bytes = this.#engine.get(key);
    if (bytes === undefined) return undefined;
    if (!(bytes instanceof Promise)) return VoteRecord.decode(bytes);
    return bytes.then((found) => (found === undefined ? undefined : VoteRecord.decode(found)));
  }

  write(keyString: string, key: Uint8Array, record: VoteRecord): void {
    this.#store(keyString, record, () => (this.log ?? this.#engine).put(key, record.encode()));
  }

  remove(keyString: string, key: Uint8Array): void {
    this.#store(keyString, undefined, () => this.#engine.delete(key));
  }

  /** Resolves when every write so far is durable or has failed. */
  async allSettled(): Promise<void> {
    await Promise.all([...this.#pendingWrites.values()].map(({ settled }) => settled));
  }

  #store(keyString: string, record: VoteRecord | undefined, store: () => MaybePromise<void>): void {
    let written: MaybePromise<void>;
    try {
      written = store();
    } catch (error) {
      written = Promise.reject(error);
    }
    if (!(written instanceof Promise)) {
      this.#pendingWrites.delete(keyString);
      return;
    }
    const settled: Promise<boolean> = written.then(
      () => this.#end(keyString, settled, true),
      (error) => {
        this.#fail(error);
        return this.#end(keyString, settled, false);
      },
    );
    this.#pendingWrites.set(keyString, { record, settled });
  }

  /**
   * Returns undefined if the key's newest record is durable, else a promise of whether its write
   * succeeds.
   */
  settled(keyString: string): Promise<boolean> | undefined {
    const pendingWrite = this.#pendingWrites.get(keyString);
    if (pendingWrite === undefined || this.#probes.isPlanted("consensus-early-answer"))
      return undefined;
    this.#probes.mark("consensus waited for the disk");
    return pendingWrite.settled;
  }

  #end(keyString: string, settled: Promise<boolean>, isDurable: boolean): boolean {
    if (this.#pendingWrites.get(keyString)?.settled === settled)
      this.#pendingWrites.delete(keyString);
    return isDurable && !this.#isBroken;
  }

  #fail(error: unknown): void {
    if (error instanceof EngineError && error.code === "ENGINE_NO_SPACE") {
      this.#probes.mark("consensus had no space");
      return;
    }
    this.#isBroken = true;
    // The engine's owner handles fatal errors, by reopening the engine and recreating the
    // registers.
    if (!isFatalEngineError(error)) this.#watch(Promise.reject(error));
  }
}

// The acceptor's state for a key, stored in the engine under that key.
//
//   record := format promised accepted [state]     format: 1; ballots as in ballot.ts
//                                                  state: RegisterState, when something is accepted
//
// Invariants:
//  I6. The accepted ballot is never above the promised one.

const FORMAT = 1;
const recordHeader = record({
  format: checked(integer, (it) => it === FORMAT, "unknown format of vote record"),
  promised: ballot,
  accepted: ballot,
});

/** Immutable. */
export class VoteRecord {
  readonly promised: Ballot;
  readonly accepted: Ballot;
  /** The accepted state, encoded; undefined when nothing was accepted. */
  readonly state: Uint8Array | undefined;

  constructor(promised: Ballot, accepted: Ballot, state: Uint8Array | undefined) {
    assert(
      compareBallots(accepted, promised) <= 0,
      "the accepted ballot must not exceed the promised ballot (invariant I6)",
    );
    assert(
      (accepted.counter === 0) === (state === undefined),
      "a record must have a state if and only if it has an accepted ballot",
    );
    this.promised = promised;
    this.accepted = accepted;
    this.state = state;
  }

  encode(): Uint8Array {
    const { promised, accepted, state } = this;
    return encodeAs(
      recordHeader,
      { format: FORMAT, promised, accepted },
      state === undefined ? [] : [state],
    );
  }

  /** The state is a view into `bytes`. Throws ENGINE_CORRUPTION if they are malformed. */
  static decode(bytes: Uint8Array): VoteRecord {
    const reader = new ByteReader(bytes, 0, createRecordError);
    const { promised, accepted } = recordHeader.read(reader);
    if (compareBallots(accepted, promised) > 0)
      reader.fail("the accepted ballot exceeds the promised ballot");
    const state = accepted.counter === 0 ? undefined : bytes.subarray(reader.at);
    if (state === undefined && reader.at !== bytes.length)
      reader.fail("the record has a state but no accepted ballot");
    if (state !== undefined) RegisterState.check(state, createRecordError);
    return new VoteRecord(promised, accepted, state);
  }
}

const createRecordError: DecodeErrorFactory = (position, detail) =>
  corruption("a vote record", position, detail);

/** The record of a key on which this disk never voted. */
const NO_VOTES = new VoteRecord(NO_BALLOT, NO_BALLOT, undefined);

/** Marks a record that cannot be read; compared by identity. */
const UNREADABLE = new VoteRecord(NO_VOTES.promised, NO_VOTES.accepted, undefined);
