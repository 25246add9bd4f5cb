// The registers of one linearizable keyspace on one node. Each key is a CASPaxos register. The node
// votes on its keys, and coordinates the requests that it receives.
//
// The path of a request:
//   request.ts            the request, and deduplication of its retries
//   proposal.ts           the queue of each key, and the rounds that decide a request
//   poll.ts               one message to all voters, and their responses
//   acceptor.ts           this node's votes, and their records in the engine
// Which votes count:
//   electorate.ts         the voters of a key, and their quorums
//   voter-eligibility.ts  whether a disk may vote, given that votes are lost with a disk
//   recovery.ts           how a replacement disk recovers the records of the lost disk
//   sweep.ts              how keys are handed over when their voters change
//
// The plan is the assignment of keys to nodes (ownership/ownership.ts). While it changes, a
// decision needs a majority of both the current and the next voters. Every key must be read once
// under both majorities before the next voters decide alone. The former voters then delete their
// records (sweep.ts).

import assert from "node:assert";
import type { Engine } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import { Acceptor, RecordTable, VoteRecord } from "./acceptor.ts";
import { BallotSource } from "./ballot.ts";
import { Electorates, type VoterLists } from "./electorate.ts";
import { Polls } from "./poll.ts";
import { PreparedBallots, RequestQueues } from "./proposal.ts";
import { Recoveries, RecoveryWalk, readKeyPage } from "./recovery.ts";
import {
  NO_RETRIES,
  type RegisterAnswer,
  type RegisterChange,
  RegisterRequest,
  type RetryInfo,
} from "./request.ts";
import { Sweep } from "./sweep.ts";
import type { VoteLog } from "./vote-log.ts";
import {
  decodeVoteMessage,
  encodeVoteMessage,
  type VoteAnswer,
  type VoteMessage,
  type VoteMessageByKind,
} from "./vote-messages.ts";
import { VoterEligibility, VoterFile } from "./voter-eligibility.ts";

export interface RegistersParts {
  readonly runtime: Runtime;
  /** A keyspace whose conflict mode is "linearizable". */
  readonly keyspace: Keyspace;
  /**
   * Returns the voters of a key, as the same object until they change. While the plan changes, a
   * majority of both groups is needed. For a given epoch, the result is the same on all nodes.
   */
  readonly getVoters: (key: Uint8Array) => VoterLists;
  /**
   * Returns every list that `getVoters` may return, as the same array until the plan changes. If it
   * is given, a replacement disk is refilled in the background; otherwise keys are recovered on
   * demand.
   */
  readonly lists?: () => readonly VoterLists[];
  /** An engine dedicated to the vote records. Its durability must be `group` or `sync`. */
  readonly engine: Engine;
  /** Counts the votes. Without it, a restore that undoes some goes unnoticed. */
  readonly votes?: VoteLog | undefined;
  /**
   * The folder of the voter file. It must be on the engine's disk, so that both are lost together.
   */
  readonly dir: string;
  /** Sends a message to another node; never called with this node's id. */
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  /**
   * Throttles the handover. Returns undefined if the bytes may be sent now, else a promise to
   * await.
   */
  readonly pace?: (bytes: number) => Promise<void> | undefined;
}

/** The components that exist between `start` and `stop`. */
interface RunningComponents {
  readonly acceptor: Acceptor;
  readonly eligibility: VoterEligibility;
  readonly recoveries: Recoveries;
  /** Recovers all lost records in the background; undefined without `lists`. */
  readonly walk: RecoveryWalk | undefined;
  readonly queues: RequestQueues;
  readonly sweep: Sweep;
}

export class Registers {
  readonly #parts: RegistersParts;
  readonly #electorates: Electorates;
  readonly #polls: Polls;
  readonly #votersMin: number;
  #running: RunningComponents | undefined;

  constructor(parts: RegistersParts) {
    const { runtime, keyspace, engine, getVoters, lists, send } = parts;
    assert(keyspace.conflicts === "linearizable", "registers require a linearizable keyspace");
    assert(["group", "sync"].includes(engine.durability), "votes require durability group or sync");
    this.#parts = parts;
    const n = Object.values(keyspace.replicas).reduce((sum, replicas) => sum + replicas, 0);
    this.#votersMin = Math.floor(n / 2) + 1;
    this.#electorates = new Electorates({ runtime, getVoters, lists });
    this.#polls = new Polls({
      runtime,
      send,
      getElectorate: (key) => this.#electorates.getForKey(key),
      deliverLocally: (request) => this.#running?.acceptor.receive(runtime.nodeId, request),
    });
  }

  /** Loads or creates the disk's id, and starts to vote. Throws EngineError. */
  async start(): Promise<void> {
    assert(this.#running === undefined, "the registers have already been started");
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
    running.eligibility.stop();
    running.queues.stop();
  }

  /** Starts the handover of all keys to their next voters. */
  handOver(): void {
    this.#running?.sweep.begin("hand over");
  }

  /** Starts to delete the records of keys on which this node no longer votes. */
  dropFormerKeys(): void {
    this.#running?.sweep.begin("forget");
  }

  /** Returns why the handover is not complete yet, or undefined if it is complete. */
  getBusyReason(): string | undefined {
    return this.#running === undefined
      ? "its registers are not open"
      : this.#running.sweep.busyReason();
  }

  /**
   * Whether this disk has recovered every vote record of the node's earlier disks, so that the
   * cluster can survive the loss of another disk. Always false without `lists`.
   */
  get isComplete(): boolean {
    const { peers } = this.#electorates;
    return peers !== undefined && this.#running?.eligibility.isComplete(peers) === true;
  }

  /** Whether this disk replaces another, and may lack votes that too few other disks have. */
  get lacksVotes(): boolean {
    const { peers = [] } = this.#electorates;
    const unrecovered = this.#running?.eligibility.countUnrecovered(peers) ?? 0;
    // This voter and the unrecovered ones must stay short of a majority.
    return unrecovered > 0 && unrecovered + 1 >= this.#votersMin;
  }

  /** Whether all these nodes have stored this disk's id. Starts a handshake with the rest. */
  isKnownTo(nodes: readonly NodeId[]): boolean {
    return this.#running?.eligibility.isKnownTo(nodes) === true;
  }

  /**
   * Returns this node's own record of a key, without a round of consensus, and whether a missing
   * record may have been lost with an earlier disk. Throws EngineError.
   */
  async readVote(key: Uint8Array): Promise<{ vote: VoteRecord | undefined; mayBeLost: boolean }> {
    const stored = await this.#parts.engine.get(key);
    if (stored !== undefined) return { vote: VoteRecord.decode(stored), mayBeLost: false };
    const electorate = this.#electorates.getForKey(key);
    const isVoter = electorate.indexOf(this.#parts.runtime.nodeId) >= 0;
    const mayBeLost = isVoter && this.#running?.eligibility.canTrustAbsence(electorate) !== true;
    return { vote: undefined, mayBeLost };
  }

  /** Reads a value. In all requests, `key` must not be modified until the promise settles. */
  get(key: Uint8Array, timeoutMs: number): Promise<RegisterAnswer> {
    return this.#request(key, undefined, timeoutMs, NO_RETRIES);
  }

  /** Writes the value, or removes it when undefined. A retry has the id of the original request. */
  put(
    key: Uint8Array,
    value: Uint8Array | undefined,
    id: RequestId,
    timeoutMs: number,
    retryInfo: RetryInfo = NO_RETRIES,
  ): Promise<RegisterAnswer> {
    return this.#request(key, { kind: "put", id, value }, timeoutMs, retryInfo);
  }

  /** Writes `value` if the current value is `expected`. For both, undefined means no value. */
  compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array | undefined,
    id: RequestId,
    timeoutMs: number,
    retryInfo: RetryInfo = NO_RETRIES,
  ): Promise<RegisterAnswer> {
    const change: RegisterChange = { kind: "compare-and-set", id, expected, value };
    return this.#request(key, change, timeoutMs, retryInfo);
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
        this.#polls.handleResponse(from, message);
        return;
      case "list":
        this.#parts.watch(this.#list(from, message));
        return;
      case "listed":
        running.walk?.handleKeyPage(from, message);
        return;
      default:
        running.eligibility.receive(from, message);
        return;
    }
  }

  #request(
    key: Uint8Array,
    change: RegisterChange | undefined,
    timeoutMs: number,
    retryInfo: RetryInfo,
  ): Promise<RegisterAnswer> {
    const { clock } = this.#parts.runtime;
    const request = new RegisterRequest(change, retryInfo, clock.nowMs());
    if (this.#running === undefined) {
      request.close();
      return request.answer;
    }
    const { voters } = this.#parts.getVoters(key);
    if (voters.length < this.#votersMin) {
      const message =
        `the key has ${voters.length} voters, but requires at ` +
        `least ${this.#votersMin}; add nodes`;
      request.fail("CLUSTER_UNAVAILABLE", message);
      return request.answer;
    }
    this.#running.queues.add(key, request, timeoutMs);
    return request.answer;
  }

  /** Sends the next page of keys that node `from` also votes on. */
  async #list(from: NodeId, { number, after }: VoteMessageByKind<"list">): Promise<void> {
    // Check before reading: if recovery finished during the read, the page could be missing keys.
    const { isComplete } = this;
    try {
      const { keys: all, next } = await readKeyPage(this.#parts.engine, after);
      if (this.#running === undefined) return;
      const keys = all.filter((key) => this.#electorates.getForKey(key).indexOf(from) >= 0);
      this.#parts.send(from, encodeVoteMessage({ kind: "listed", number, keys, next, isComplete }));
    } catch (error) {
      // The requesting node will retry, with this node or with another voter.
      if (!(error instanceof EngineError)) throw error;
      this.#parts.runtime.probes.mark("consensus could not list");
    }
  }

  #open(): RunningComponents {
    const { runtime, engine, votes, dir, send, watch, pace = () => undefined } = this.#parts;
    const { nodeId, files, random, clock, probes } = runtime;
    const file = new VoterFile({
      files,
      dir,
      node: nodeId,
      random: random.split("disk"),
      nowWallMs: clock.wallMs(),
      isSuccessor: votes?.followsRollback === true,
      onSaved: () => votes?.markIdentityChanged(),
    });
    probes.mark(file.isNew ? "consensus disk is new" : "consensus disk is known");
    const sendMessage = (to: NodeId, message: VoteMessage): void =>
      send(to, encodeVoteMessage(message));
    const answer = (to: NodeId, it: VoteAnswer): void => {
      if (to === nodeId) this.#polls.handleResponse(to, it);
      else if (this.#running !== undefined) send(to, encodeVoteMessage(it));
    };
    const electorates = this.#electorates;
    const getElectorate = (key: Uint8Array) => electorates.getForKey(key);
    const records = new RecordTable(engine, watch, probes, votes);
    const eligibility = new VoterEligibility({ runtime, file, send: sendMessage });
    const recover = (keyString: string, key: Uint8Array): void => recoveries.begin(keyString, key);
    const acceptorDeps = { records, eligibility, getElectorate, answer, recover, watch };
    const acceptor = new Acceptor({ runtime, ...acceptorDeps });
    const recoveries = new Recoveries({ polls: this.#polls, eligibility, acceptor });
    const walkDeps = {
      runtime,
      file,
      eligibility,
      acceptor,
      electorates,
      recover,
      send: sendMessage,
      watch,
    };
    const walk = this.#parts.lists === undefined ? undefined : new RecoveryWalk(walkDeps);
    const ballots = new BallotSource(nodeId, random.split("ballots"));
    const queueDeps = { polls: this.#polls, ballots, prepared: new PreparedBallots(), acceptor };
    const queues = new RequestQueues(queueDeps);
    const read = (key: Uint8Array, timeoutMs: number) => this.get(key, timeoutMs);
    const sweepDeps = { runtime, engine, records, electorates, eligibility, acceptor };
    const sweep = new Sweep({ ...sweepDeps, read, pace, watch });
    return { acceptor, eligibility, recoveries, walk, queues, sweep };
  }
}
