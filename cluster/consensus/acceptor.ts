// The acceptor of CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018,
// section 2.2), for all keys of a keyspace. Its votes belong to one disk: a node that loses its
// disk is a new acceptor.
//
// Steps of a vote:
//  1. The requesting node must have the same plan (voter configuration, see electorate.ts), and
//     this disk must be eligible to vote (standing.ts).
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
import { corruption, EngineError } from "../../engines/errors.ts";
import { isFatal } from "../repair/store-keeper.ts";
import type { NodeId, NodeProbes, Runtime } from "../runtime.ts";
import { ByteReader, type ErrorMaker, keyText } from "../wire/bytes.ts";
import { checked, encodeAs, integer, record } from "../wire/description.ts";
import { type Ballot, ballot, compareBallots, NO_BALLOT } from "./ballot.ts";
import type { Electorate } from "./electorate.ts";
import { RegisterState } from "./register-state.ts";
import type { Standing } from "./standing.ts";
import {
  answerTo,
  type VoteAnswer,
  type VoteMessageOf,
  type VoteRequest,
} from "./vote-messages.ts";

/** The delay of a rejection when the simulation's buggify site fires. */
const REFUSE_LATE_MS = 20;

interface AcceptorParts {
  readonly runtime: Runtime;
  readonly records: RecordTable;
  readonly standing: Standing;
  readonly electorateOf: (key: Uint8Array) => Electorate;
  readonly answer: (to: NodeId, answer: VoteAnswer) => void;
  /** Fetches a possibly lost record from the other voters. */
  readonly recover: (text: string, key: Uint8Array) => void;
  readonly watch: (work: Promise<unknown>) => void;
}

interface PendingVote<Request = VoteRequest> {
  readonly from: NodeId;
  readonly request: Request;
  readonly electorate: Electorate;
  /** The key as a string (`keyText`), for use in maps. */
  readonly text: string;
}

export class Acceptor {
  readonly #parts: AcceptorParts;
  /**
   * For each key whose record is being read, a promise that settles when its last reader is done.
   */
  readonly #reading = new Map<string, Promise<unknown>>();

  constructor(parts: AcceptorParts) {
    this.#parts = parts;
  }

  receive(from: NodeId, request: VoteRequest): void {
    const { runtime, standing, electorateOf } = this.#parts;
    const electorate = electorateOf(request.key);
    if (electorate.plan !== request.plan || electorate.indexOf(runtime.nodeId) < 0) {
      runtime.probes.mark("consensus plans differ");
      this.#abstain(from, request);
      return;
    }
    if (!standing.isKnownTo(electorate.members)) {
      runtime.probes.mark("consensus disk is not known yet");
      this.#abstain(from, request);
      return;
    }
    const text = keyText(request.key);
    const pending: PendingVote = { from, request, electorate, text };
    if (this.#reading.has(text)) {
      this.#inTurn(text, request.key, (record) => this.#voteLater(pending, record));
      return;
    }
    const record = this.#read(text, request.key);
    if (record instanceof Promise)
      this.#inTurn(text, request.key, (it) => this.#voteLater(pending, it));
    else this.#vote(pending, record);
  }

  /**
   * Returns the newest record of a key; undefined if there is none or it needs an asynchronous
   * read.
   */
  recordNow(text: string, key: Uint8Array): VoteRecord | undefined {
    if (this.#reading.has(text)) return undefined;
    const record = this.#read(text, key);
    return record instanceof Promise || record === UNREADABLE ? undefined : record;
  }

  /** Whether the key has a durable record. */
  async keeps(text: string, key: Uint8Array): Promise<boolean> {
    const record = await this.#read(text, key);
    return record !== undefined && (await this.#parts.records.settled(text)) !== false;
  }

  /** Writes a record recovered from other voters, if the key still has no record. */
  install(text: string, key: Uint8Array, record: VoteRecord): void {
    this.#inTurn(text, key, (held) => {
      if (held === undefined) this.#parts.records.write(text, key, record);
    });
  }

  /** Removes the record of a key for which this node is not a voter. */
  forget(text: string, key: Uint8Array): void {
    const { records, electorateOf, runtime } = this.#parts;
    this.#inTurn(text, key, (held) => {
      if (held === undefined || electorateOf(key).indexOf(runtime.nodeId) >= 0) return;
      records.remove(text, key);
      runtime.probes.mark("consensus forgot a key");
    });
  }

  /** Votes after an asynchronous read, or abstains if the plan changed during the read. */
  #voteLater(pending: PendingVote, held: VoteRecord | undefined): void {
    const { from, request } = pending;
    if (this.#parts.electorateOf(request.key).plan === request.plan) this.#vote(pending, held);
    else this.#abstain(from, request);
  }

  #vote(pending: PendingVote, held: VoteRecord | undefined): void {
    const { standing, recover, runtime } = this.#parts;
    const { from, request, electorate, text } = pending;
    if (held === UNREADABLE) {
      this.#abstain(from, request);
      return;
    }
    if (held === undefined && !standing.trustsAbsence(electorate)) {
      runtime.probes.mark("consensus record may be lost");
      recover(text, request.key);
      this.#abstain(from, request);
      return;
    }
    const record = held ?? NO_VOTES;
    switch (request.kind) {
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

  #promise(pending: PendingVote<VoteMessageOf<"prepare">>, record: VoteRecord): void {
    const { records, runtime } = this.#parts;
    const { request, text } = pending;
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
      records.write(text, request.key, promised);
    this.#confirm(pending, promised);
  }

  #accept(pending: PendingVote<VoteMessageOf<"accept">>, record: VoteRecord): void {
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
    this.#parts.records.write(pending.text, key, accepted);
    this.#confirm(pending, accepted);
  }

  /** Responds with the record once it is durable (I2). */
  #confirm(pending: PendingVote, record: VoteRecord): void {
    const { records, watch } = this.#parts;
    const settled = records.settled(pending.text);
    if (settled === undefined) this.#tell(pending, record, records.isSound);
    else watch(settled.then((isDurable) => this.#tell(pending, record, isDurable)));
  }

  #tell({ from, request, electorate }: PendingVote, record: VoteRecord, isDurable: boolean): void {
    if (!isDurable) {
      this.#abstain(from, request);
      return;
    }
    const { standing, answer } = this.#parts;
    const { promised, accepted, state } = record;
    const roll = electorate.roll(standing);
    const shown = request.kind === "peek" && !request.wantsState ? undefined : state;
    answer(from, answerTo(request, "done", { roll, promised, accepted, state: shown }));
  }

  #refuse({ from, request }: PendingVote, { promised }: VoteRecord): void {
    const { runtime, answer } = this.#parts;
    runtime.probes.mark("consensus refused a ballot");
    const refused = answerTo(request, "refused", { promised });
    if (!runtime.probes.buggify("consensus refuses late")) {
      answer(from, refused);
      return;
    }
    runtime.timers.after(REFUSE_LATE_MS, () => answer(from, refused));
  }

  #abstain(from: NodeId, request: VoteRequest): void {
    this.#parts.answer(from, answerTo(request, "noVote"));
  }

  /** Serialises the reads and writes of a key (I3), even if reads are asynchronous. */
  #inTurn(text: string, key: Uint8Array, use: (record: VoteRecord | undefined) => void): void {
    const before = this.#reading.get(text) ?? Promise.resolve();
    const done = before
      .then(() => this.#read(text, key))
      .then(use)
      .finally(() => {
        if (this.#reading.get(text) === done) this.#reading.delete(text);
      });
    this.#reading.set(text, done);
    this.#parts.watch(done);
  }

  #read(text: string, key: Uint8Array): VoteRecord | undefined | Promise<VoteRecord | undefined> {
    try {
      const record = this.#parts.records.read(text, key);
      return record instanceof Promise ? record.catch((error) => this.#unreadable(error)) : record;
    } catch (error) {
      return this.#unreadable(error);
    }
  }

  /**
   * Handles a read error. This node then abstains, which is safe: other voters also hold the key.
   */
  #unreadable(error: unknown): VoteRecord {
    if (!(error instanceof EngineError)) throw error;
    this.#parts.runtime.probes.mark("consensus record cannot be read");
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
interface Unsettled {
  /** The record to write; undefined while it is being removed. */
  readonly record: VoteRecord | undefined;
  /** Resolves to whether the write succeeded. */
  readonly settled: Promise<boolean>;
}

export class RecordTable {
  readonly #engine: Engine;
  readonly #watch: (work: Promise<unknown>) => void;
  readonly #probes: NodeProbes;
  /** Writes in progress, keyed by `keyText`. */
  readonly #unsettled = new Map<string, Unsettled>();
  #isBroken = false;

  /** Write errors are passed to `watch`, except for a full disk and errors fatal to the engine. */
  constructor(engine: Engine, watch: (work: Promise<unknown>) => void, probes: NodeProbes) {
    this.#engine = engine;
    this.#watch = watch;
    this.#probes = probes;
  }

  /** Whether this disk may still send votes. */
  get isSound(): boolean {
    return !this.#isBroken;
  }

  /** Returns the key's record, or undefined. `keyString` is `keyText(key)`. Throws EngineError. */
  read(text: string, key: Uint8Array): MaybePromise<VoteRecord | undefined> {
    const unsettled = this.#unsettled.get(text);
    if (unsettled !== undefined) return unsettled.record;
    const bytes = this.#engine.get(key);
    if (bytes === undefined) return undefined;
    if (!(bytes instanceof Promise)) return VoteRecord.decode(bytes);
    return bytes.then((found) => (found === undefined ? undefined : VoteRecord.decode(found)));
  }

  write(text: string, key: Uint8Array, record: VoteRecord): void {
    this.#store(text, record, () => this.#engine.put(key, record.encode()));
  }

  remove(text: string, key: Uint8Array): void {
    this.#store(text, undefined, () => this.#engine.delete(key));
  }

  /** Resolves when every write so far is durable or has failed. */
  async allSettled(): Promise<void> {
    await Promise.all([...this.#unsettled.values()].map(({ settled }) => settled));
  }

  #store(text: string, record: VoteRecord | undefined, store: () => MaybePromise<void>): void {
    let written: MaybePromise<void>;
    try {
      written = store();
    } catch (error) {
      written = Promise.reject(error);
    }
    if (!(written instanceof Promise)) {
      this.#unsettled.delete(text);
      return;
    }
    const settled: Promise<boolean> = written.then(
      () => this.#end(text, settled, true),
      (error) => {
        this.#fail(error);
        return this.#end(text, settled, false);
      },
    );
    this.#unsettled.set(text, { record, settled });
  }

  /**
   * Returns undefined if the key's newest record is durable, else a promise of whether its write
   * succeeds.
   */
  settled(text: string): Promise<boolean> | undefined {
    const unsettled = this.#unsettled.get(text);
    if (unsettled === undefined || this.#probes.isPlanted("consensus-early-answer"))
      return undefined;
    this.#probes.mark("consensus waited for the disk");
    return unsettled.settled;
  }

  #end(text: string, settled: Promise<boolean>, isDurable: boolean): boolean {
    if (this.#unsettled.get(text)?.settled === settled) this.#unsettled.delete(text);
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
    if (!isFatal(error)) this.#watch(Promise.reject(error));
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
const head = record({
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
      head,
      { format: FORMAT, promised, accepted },
      state === undefined ? [] : [state],
    );
  }

  /** The state is a view into `bytes`. Throws ENGINE_CORRUPTION if they are malformed. */
  static decode(bytes: Uint8Array): VoteRecord {
    const reader = new ByteReader(bytes, 0, recordError);
    const { promised, accepted } = head.read(reader);
    if (compareBallots(accepted, promised) > 0)
      reader.fail("the accepted ballot exceeds the promised ballot");
    const state = accepted.counter === 0 ? undefined : bytes.subarray(reader.at);
    if (state === undefined && reader.at !== bytes.length)
      reader.fail("the record has a state but no accepted ballot");
    if (state !== undefined) RegisterState.check(state, recordError);
    return new VoteRecord(promised, accepted, state);
  }
}

const recordError: ErrorMaker = (position, what) => corruption("a vote record", position, what);

/** The record of a key on which this disk never voted. */
const NO_VOTES = new VoteRecord(NO_BALLOT, NO_BALLOT, undefined);

/** Marks a record that cannot be read; compared by identity. */
const UNREADABLE = new VoteRecord(NO_VOTES.promised, NO_VOTES.accepted, undefined);
