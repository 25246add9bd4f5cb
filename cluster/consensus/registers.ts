// The registers of one linearizable keyspace on one node. Each key is a register of CASPaxos. The
// node votes on its keys, and coordinates the requests that it receives.
//
// The way of a request:
//   request.ts     the request, and whether an earlier try of it was done
//   proposal.ts    its turn at the key, and the rounds in which it is decided
//   poll.ts        one question to all voters
//   acceptor.ts    the vote of each disk, and its records in the engine
// Which votes count:
//   electorate.ts  who votes on a key, and how many are enough
//   standing.ts    whether a disk may vote, since a lost disk takes its votes with it
//   recovery.ts    how a new disk gets the records of a lost one back
//   sweep.ts       how keys are handed over when their voters change
//
// While the plan changes, a decision needs both majorities. Every key must be read once under both
// before the next voters decide alone; then the former voters delete their records (sweep.ts).

import assert from "node:assert";
import type { Engine } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import { Acceptor, RecordTable } from "./acceptor.ts";
import { BallotSource } from "./ballot.ts";
import { Electorates, type VoterLists } from "./electorate.ts";
import { Polls } from "./poll.ts";
import { PreparedBallots, RequestQueues } from "./proposal.ts";
import { KeyList, Recoveries, Walk } from "./recovery.ts";
import {
  ONLY_TRY,
  type RegisterAnswer,
  type RegisterChange,
  RegisterRequest,
  type TryOrder,
} from "./request.ts";
import { Standing, VoterFile } from "./standing.ts";
import { Sweep } from "./sweep.ts";
import {
  decodeVoteMessage,
  encodeVoteMessage,
  type VoteAnswer,
  type VoteMessage,
} from "./vote-messages.ts";

export interface RegistersParts {
  readonly runtime: Runtime;
  /** Its conflicts are "linearizable". */
  readonly keyspace: Keyspace;
  /**
   * The voters of a key. Returns the same object until something changes. While the plan changes, a
   * majority of both groups is needed. All nodes return the same for an epoch.
   */
  readonly votersOf: (key: Uint8Array) => VoterLists;
  /**
   * All lists that `votersOf` may return; the same array until something changes. With it, a
   * replaced disk is refilled in the background, otherwise key by key on request.
   */
  readonly lists?: () => readonly VoterLists[];
  /** Used for nothing else; its durability is `group` or `sync`. */
  readonly engine: Engine;
  /** The folder of a small file. It must be on the engine's disk, and be lost with it. */
  readonly dir: string;
  /** Sends to another node, never to this one. */
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Gets background work; an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
  /** Limits the handover's traffic: undefined when the bytes may be sent now, else a promise. */
  readonly pace?: (bytes: number) => Promise<void> | undefined;
}

/** Exists between `start` and `stop`. */
interface Running {
  readonly acceptor: Acceptor;
  readonly standing: Standing;
  readonly recoveries: Recoveries;
  readonly walk: Walk | undefined;
  readonly list: KeyList;
  readonly queues: RequestQueues;
  readonly sweep: Sweep;
}

export class Registers {
  readonly #parts: RegistersParts;
  readonly #electorates: Electorates;
  readonly #polls: Polls;
  readonly #votersMin: number;
  #running: Running | undefined;

  constructor(parts: RegistersParts) {
    const { runtime, keyspace, engine, votersOf, lists, send } = parts;
    assert(keyspace.conflicts === "linearizable", "other keyspaces have replicas, not voters");
    assert(["group", "sync"].includes(engine.durability), "a vote outlives a loss of power");
    this.#parts = parts;
    const n = Object.values(keyspace.replicas).reduce((sum, replicas) => sum + replicas, 0);
    this.#votersMin = Math.floor(n / 2) + 1;
    this.#electorates = new Electorates({ runtime, votersOf, lists });
    this.#polls = new Polls({
      runtime,
      send,
      electorateOf: (key) => this.#electorates.of(key),
      askHere: (ask) => this.#running?.acceptor.receive(runtime.nodeId, ask),
    });
  }

  /** Reads which disk this is. Throws EngineError. */
  async start(): Promise<void> {
    assert(this.#running === undefined, "it starts once");
    this.#running = this.#open();
    this.#running.walk?.start();
  }

  /** Rejects open requests with CLUSTER_CLOSED; later messages are ignored. */
  stop(): void {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    running.walk?.stop();
    running.sweep.stop();
    running.recoveries.stop();
    running.standing.stop();
    running.queues.stop();
  }

  /** Starts the handover of all keys to their next voters. */
  handOver(): void {
    this.#running?.sweep.begin("hand over");
  }

  /** Starts to delete the records of keys on which this node no longer votes. */
  forget(): void {
    this.#running?.sweep.begin("forget");
  }

  /** Why `handOver` is not complete; undefined when it is. */
  whyBusy(): string | undefined {
    return this.#running === undefined ? "it is not open" : this.#running.sweep.whyBusy();
  }

  /**
   * Whether no vote record of an earlier disk is missing on this one, so that the cluster can lose
   * another disk. Always false without `lists`.
   */
  get isWhole(): boolean {
    const { peers } = this.#electorates;
    return peers !== undefined && this.#running?.standing.isWhole(peers) === true;
  }

  /** Here and below, `key` must not be changed before the answer. */
  get(key: Uint8Array, timeoutMs: number): Promise<RegisterAnswer> {
    return this.#request(key, undefined, timeoutMs, ONLY_TRY);
  }

  /** Writes the value, or removes it when undefined. A retry has the id of the original request. */
  put(
    key: Uint8Array,
    value: Uint8Array | undefined,
    id: RequestId,
    timeoutMs: number,
    order: TryOrder = ONLY_TRY,
  ): Promise<RegisterAnswer> {
    return this.#request(key, { kind: "put", id, value }, timeoutMs, order);
  }

  /** Writes `value` if the current value is `expected`. Undefined means no value, in both. */
  compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array | undefined,
    id: RequestId,
    timeoutMs: number,
    order: TryOrder = ONLY_TRY,
  ): Promise<RegisterAnswer> {
    const change: RegisterChange = { kind: "compare-and-set", id, expected, value };
    return this.#request(key, change, timeoutMs, order);
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, payload: Uint8Array): void {
    const message = decodeVoteMessage(payload);
    const running = this.#running;
    if (running === undefined) return;
    switch (message.kind) {
      case "peek":
      case "prepare":
      case "accept":
        running.acceptor.receive(from, message);
        return;
      case "answer":
        this.#polls.take(from, message);
        return;
      case "list":
        this.#parts.watch(this.#list(from, running.list.page(from, message)));
        return;
      case "listed":
        running.walk?.listed(from, message);
        return;
      default:
        running.standing.receive(from, message);
        return;
    }
  }

  #request(
    key: Uint8Array,
    change: RegisterChange | undefined,
    timeoutMs: number,
    order: TryOrder,
  ): Promise<RegisterAnswer> {
    const { clock } = this.#parts.runtime;
    const request = new RegisterRequest(change, order, clock.nowMs());
    if (this.#running === undefined) {
      request.close();
      return request.answer;
    }
    const { voters } = this.#parts.votersOf(key);
    if (voters.length < this.#votersMin) {
      const message = `${voters.length} voters of the key, ${this.#votersMin} needed: add nodes`;
      request.fail(new ClusterError("CLUSTER_UNAVAILABLE", message));
      return request.answer;
    }
    this.#running.queues.add(key, request, timeoutMs);
    return request.answer;
  }

  async #list(from: NodeId, listing: ReturnType<KeyList["page"]>): Promise<void> {
    try {
      const listed = await listing;
      if (this.#running !== undefined) this.#parts.send(from, encodeVoteMessage(listed));
    } catch (error) {
      // The asking node retries, here or at another voter.
      if (!(error instanceof EngineError)) throw error;
      this.#parts.runtime.probes.mark("consensus could not list");
    }
  }

  #open(): Running {
    const { runtime, engine, dir, send, watch, pace = () => undefined } = this.#parts;
    const { nodeId, files, random, clock, probes } = runtime;
    const file = new VoterFile({
      files,
      dir,
      node: nodeId,
      random: random.split("disk"),
      nowWallMs: clock.wallMs(),
    });
    probes.mark(file.isNew ? "consensus disk is new" : "consensus disk is known");
    const tell = (to: NodeId, message: VoteMessage): void => send(to, encodeVoteMessage(message));
    const answer = (to: NodeId, it: VoteAnswer): void => {
      if (to === nodeId) this.#polls.take(to, it);
      else if (this.#running !== undefined) send(to, encodeVoteMessage(it));
    };
    const electorates = this.#electorates;
    const electorateOf = (key: Uint8Array) => electorates.of(key);
    const records = new RecordTable(engine, watch, probes);
    const standing = new Standing({ runtime, file, tell });
    const recover = (text: string, key: Uint8Array): void => recoveries.begin(text, key);
    const voting = { records, standing, electorateOf, answer, recover, watch };
    const acceptor = new Acceptor({ runtime, ...voting });
    const recoveries = new Recoveries({ polls: this.#polls, standing, acceptor });
    const walking = { runtime, file, standing, acceptor, electorates, recover, tell, watch };
    const walk = this.#parts.lists === undefined ? undefined : new Walk(walking);
    const list = new KeyList({ engine, electorateOf, isWhole: () => this.isWhole });
    const ballots = new BallotSource(nodeId, random.split("ballots"));
    const proposing = { polls: this.#polls, ballots, prepared: new PreparedBallots(), acceptor };
    const queues = new RequestQueues(proposing);
    const read = (key: Uint8Array, timeoutMs: number) => this.get(key, timeoutMs);
    const moving = { runtime, engine, records, electorates, standing, acceptor };
    const sweep = new Sweep({ ...moving, read, pace, watch });
    return { acceptor, standing, recoveries, walk, list, queues, sweep };
  }
}
