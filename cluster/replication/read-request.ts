// The read path of a coordinator: reads the versions of one key from its replicas.
//
// Steps:
//  1. Request the versions from the nearest replica, and a digest of the versions from the others.
//     With blocking read repair, replicas return only durable data, so that no later read can see
//     less.
//  2. Wait until as many replicas have responded as the level requires (`QuorumCount` in
//     quorum-count.ts).
//  3. If the responses agree, that is the result. If they differ, request the versions from all
//     replicas, wait for a quorum again, preferably including the replicas of step 2, and merge the
//     versions.
//  4. With blocking read repair, send the merged versions to the stale replicas, and wait until as
//     many replicas as the level requires hold all of them.
//  5. Respond to the client.
//  6. In the background, repair the stale replicas, including those that respond late.
//
// Invariants:
//  I1. A digest never counts as versions: the result consists of versions that replicas sent.
//  I2. Every replica counts once in each of steps 2, 3 and 4.
//  I3. The listener is notified exactly once.
//  I4. The versions that the request holds count against the memory limit until it is closed.

import assert from "node:assert";
import { ClusterError, type ClusterErrorCode } from "../errors.ts";
import type { NodeContext } from "../node-context.ts";
import type { NodeId, QuorumStep, RequestTrace, Runtime } from "../runtime.ts";
import { Kind, type ReadMode, type Requester, Status } from "../wire/message.ts";
import type { Contact, QuorumRequirement } from "./consistency.ts";
import { NO_MEMORY_MESSAGE, REPLICAS_OVERLOADED_MESSAGE, ReadAccount } from "./memory-limit.ts";
import {
  describeQuorumTimeout,
  describeTooFewReplicasUp,
  QuorumCount,
  selectMinimalContacts,
} from "./quorum-count.ts";
import { ReadResponses } from "./read-responses.ts";
import { type LocalKeyspace, mergeLocal, readLocal, UNREADABLE } from "./replica.ts";
import {
  type EndCode,
  type OpenRequest,
  REQUEST_END_MESSAGES,
  type ReplicaResponse,
} from "./request-table.ts";

/** Receives the outcome of a read. */
export interface ReadListener {
  /** The account that all reads of the listener share; by default, each read has its own. */
  readonly account?: ReadAccount;
  /**
   * @param versions the merged versions of the quorum, or undefined if the key was never written
   */
  readDone(request: ReadRequest, versions: Uint8Array | undefined): void;
  readFailed(request: ReadRequest, error: ClusterError): void;
}

interface ReadParams {
  readonly key: Uint8Array;
  /**
   * The nodes to contact; the first one gets the full read. The request does not modify the list.
   */
  readonly contacts: readonly Contact[];
  readonly requirement: QuorumRequirement;
  readonly mode: ReadMode;
  readonly deadlineMs: number;
  readonly listener: ReadListener;
  /** The recipient of the response, which echoes the attempt number. */
  readonly from: Requester;
  readonly attempt: number;
}

/**
 * The fraction of the remaining time that is reserved for a timeout error to reach the client, if
 * the error names a rebuilding replica. The client has the same deadline, and its own timeout error
 * cannot state that cause.
 */
const ERROR_REPORT_FRACTION = 0.05;

/** `first` is steps 1 and 2, `fetching` step 3, `repairing` step 4, and `after` step 6. */
const Phase = { first: 0, fetching: 1, repairing: 2, after: 3, closed: 4 } as const;
type Phase = (typeof Phase)[keyof typeof Phase];

export class ReadRequest implements OpenRequest {
  /** The parameters of the read. */
  readonly parts: ReadParams;
  readonly local: LocalKeyspace;
  readonly #node: NodeContext;
  readonly #responses: ReadResponses;
  readonly #trace: RequestTrace | undefined;
  readonly #account: ReadAccount;
  #heldBytes = 0;
  /** Whether a replica had no memory for its response, so that a retry may succeed. */
  #isReplicaOverloaded = false;
  /** Step 2: the contacts that responded, with versions or a digest. */
  readonly #count: QuorumCount;
  /** Step 3, if the responses differ: the contacts whose versions are awaited. */
  #first: FirstResponders | undefined;
  /** Step 3: the contacts that sent their versions. */
  #fullResponses: QuorumCount | undefined;
  /** Step 4: the contacts that hold the merged versions. */
  #repairs: QuorumCount | undefined;
  /** A bit mask of the suspect contacts for which another replica was contacted. */
  #replaced = 0;
  #number = 0;
  #phase: Phase = Phase.first;
  #startedMs = 0;
  /** The deadline, moved slightly earlier once a replica has reported that it is rebuilding. */
  #endMs: number;
  #cancelHedge: (() => void) | undefined;

  constructor(self: NodeContext, local: LocalKeyspace, params: ReadParams) {
    this.#node = self;
    this.local = local;
    this.parts = params;
    this.#endMs = params.deadlineMs;
    this.#account = params.listener.account ?? new ReadAccount(self.requests.memory);
    const { contacts, requirement, mode } = params;
    const contacted =
      mode.fanOut === "all" ? contacts : selectMinimalContacts(contacts, requirement);
    this.#count = new QuorumCount(requirement, contacted);
    this.#responses = new ReadResponses(local.policy, contacted);
    this.#trace = self.runtime.traceRequest?.(self.runtime.nodeId);
  }

  start(): void {
    if (this.#count.state === "impossible") {
      this.#phase = Phase.closed;
      this.#notifyFailure("CLUSTER_UNAVAILABLE", describeTooFewReplicasUp(this.#count));
      return;
    }
    const { mode } = this.parts;
    this.#number = this.#node.requests.open(this);
    if (mode.hedge) this.#startedMs = this.#node.runtime.clock.nowMs();
    // Send in reverse order, so that the local replica is read last: remote nodes take longer to
    // respond.
    for (let i = this.#responses.asked.length - 1; i >= 0; i--)
      this.#sendRead(i, mode.digests && i > 0);
    // A read that the local replica has already answered needs no timer.
    if (mode.hedge && mode.fanOut === "r" && this.#phase === Phase.first) this.#scheduleHedge();
  }

  onResponse(from: NodeId, message: ReplicaResponse): void {
    const index = this.#responses.indexOf(from);
    if (index < 0) return;
    if (message.kind === Kind.mergeAnswer) {
      if (message.status === Status.ok) this.#node.countReadRepair(from);
      this.#onRepaired(index, message.status);
    }
    if (message.kind !== Kind.readAnswer) return;
    if (message.status !== Status.ok) this.#onFailure(index, message.status);
    else if (message.isDigest) this.#onDigest(index, message.digest);
    else this.#onVersions(index, message.versions);
  }

  onTick(nowMs: number, isCrowded: boolean): void {
    const isLate = nowMs >= this.#endMs;
    const mustYield = isCrowded || this.#node.requests.memory.isShort;
    if (this.#phase === Phase.after && (isLate || mustYield)) this.#close();
    else if (isLate) {
      this.#trace?.endWait(this.#listAwaited(), "timed-out read");
      this.#trace?.finish();
      this.#fail("CLUSTER_TIMEOUT", describeQuorumTimeout(this.#currentCount));
    } else if (this.#phase === Phase.fetching) {
      if (this.#currentCount.state === "met")
        this.#trace?.endWait(this.#listAwaited(), "second round of a read");
      this.#advance();
    } else if (this.#phase === Phase.first && this.#node.requests.peers.hasSuspects) {
      this.#replaceSuspects();
    }
  }

  /** With fan-out `r`, contacts another replica for each one that has become suspect. */
  #replaceSuspects(): void {
    for (const node of this.#count.listSilent()) {
      const index = this.#responses.indexOf(node);
      const isReplaced = (this.#replaced & (1 << index)) !== 0;
      if (isReplaced || !this.#node.requests.peers.isSuspect(node)) continue;
      this.#replaced |= 1 << index;
      if (this.parts.mode.fanOut === "r") this.#trace?.endWait([node], "read");
      this.#contactAnother(this.#responses.asked[index]!.dc);
      return;
    }
  }

  onEnd(code: EndCode): void {
    const isOpen = this.#phase < Phase.after;
    this.#phase = Phase.closed;
    this.#releaseMemory();
    this.#cancelHedge?.();
    if (isOpen) this.#notifyFailure(code, REQUEST_END_MESSAGES[code]);
  }

  answeredBy(): ReturnType<QuorumCount["answeredBy"]> {
    return this.#count.answeredBy();
  }

  /** The quorum that the request is currently waiting for. */
  get #currentCount(): QuorumCount {
    return this.#repairs ?? this.#fullResponses ?? this.#count;
  }

  /** Once a second round has its quorum, only first responders are still awaited. */
  #listAwaited(): NodeId[] {
    const silent = this.#currentCount.listSilent();
    if (this.#currentCount.state !== "met") return silent;
    return silent.filter((node) => this.#first?.indexes.includes(this.#responses.indexOf(node)));
  }

  /** Attributes the wait to a contact, if its response has completed the current quorum. */
  #traceResponse(index: number, firstStep: QuorumStep): void {
    if (this.#phase >= Phase.after || this.#currentCount.state !== "met") return;
    const { node } = this.#responses.asked[index]!;
    let step = node === this.#node.runtime.nodeId ? "local read" : firstStep;
    if (this.#phase === Phase.fetching) step = "second round of a read";
    if (this.#phase === Phase.repairing) step = "read repair";
    this.#trace?.endWait([node], step);
  }

  #sendRead(index: number, isDigest: boolean): void {
    const { node } = this.#responses.asked[index]!;
    const { key, mode } = this.parts;
    const { runtime, epoch } = this.#node;
    const isDurable = mode.repair === "blocking";
    if (node !== runtime.nodeId) {
      const keyspace = this.local.keyspace.name;
      const number = this.#number;
      const kind = Kind.read;
      this.#node.requests.peers.expectResponse(node);
      this.#node.send(node, { kind, number, epoch, keyspace, key, isDigest, isDurable });
      return;
    }
    const found = readLocal(this.local, key, isDurable);
    if (found instanceof Promise) found.then((versions) => this.#onLocalRead(index, versions));
    else this.#onLocalRead(index, found);
  }

  #onLocalRead(index: number, versions: Uint8Array | undefined): void {
    if (versions !== UNREADABLE) this.#onVersions(index, versions);
    else if (this.local.completeness.isComplete) this.#onFailure(index, Status.failed);
    else this.#onFailure(index, Status.rebuilding);
  }

  #onFailure(index: number, status: Status): void {
    if (this.#phase === Phase.closed) return;
    if (status === Status.rebuilding) {
      const { deadlineMs } = this.parts;
      this.#endMs =
        deadlineMs - ERROR_REPORT_FRACTION * (deadlineMs - this.#node.runtime.clock.nowMs());
    }
    if (status === Status.overloaded && this.#phase < Phase.repairing) {
      this.#isReplicaOverloaded = true;
    }
    this.#count.fail(index, status);
    this.#fullResponses?.fail(index, status);
    this.#repairs?.fail(index, status);
    const { dc, node } = this.#responses.asked[index]!;
    // The contact that replaces this one must not be charged with the time so far.
    if (this.parts.mode.fanOut === "r") this.#trace?.endWait([node], "read");
    if (this.#phase === Phase.after) this.#closeWhenSettled();
    else if (this.#phase !== Phase.first || !this.#contactAnother(dc)) this.#advance();
  }

  #onDigest(index: number, digest: number): void {
    if (this.#phase === Phase.closed || this.#responses.hasVersions(index)) return;
    this.#responses.setDigest(index, digest);
    this.#count.succeed(index);
    if (this.#trace !== undefined) this.#traceResponse(index, "digest");
    if (this.#phase === Phase.after) this.#onLate(index);
    else this.#advance();
  }

  #onVersions(index: number, versions: Uint8Array | undefined): void {
    if (this.#phase === Phase.closed || this.#responses.hasVersions(index)) return;
    if (versions !== undefined && !this.#holdOrEnd(versions.length)) return;
    this.#responses.setVersions(index, versions);
    this.#count.succeed(index);
    if (this.#phase === Phase.fetching) this.#fullResponses!.succeed(index);
    if (this.#trace !== undefined) this.#traceResponse(index, "read");
    if (this.#phase === Phase.after) this.#onLate(index);
    else this.#advance();
  }

  /** Counts versions against the memory limit (I4). If they do not fit, ends the request. */
  #holdOrEnd(bytes: number): boolean {
    if (this.#account.tryHold(bytes)) {
      this.#heldBytes += bytes;
      return true;
    }
    if (this.#phase === Phase.after) this.#close();
    else this.#fail("CLUSTER_OVERLOADED", NO_MEMORY_MESSAGE);
    return false;
  }

  #releaseMemory(): void {
    this.#account.release(this.#heldBytes);
    this.#heldBytes = 0;
  }

  #advance(): void {
    if (this.#phase >= Phase.after) return;
    const count = this.#currentCount;
    if (count.state === "waiting") return;
    if (count.state === "impossible") {
      const { code, message } = count.describeFailure();
      if (this.#isReplicaOverloaded) this.#fail("CLUSTER_OVERLOADED", REPLICAS_OVERLOADED_MESSAGE);
      else this.#fail(code, message);
    } else if (this.#phase === Phase.first) this.#compare();
    else if (this.#phase === Phase.repairing) this.#finish();
    else if (this.#first?.isAwaited(count) !== true) this.#merge();
  }

  /** Compares the responses once there is a quorum (step 3). */
  #compare(): void {
    const { runtime } = this.#node;
    const agreement = this.#responses.checkAgreement(this.#count);
    if (agreement === "versions" || runtime.probes.isPlanted("digest-as-data")) {
      this.#finish();
      return;
    }
    if (agreement === "no") {
      runtime.probes.mark("digests differed");
      this.#first = new FirstResponders(
        runtime,
        this.#responses,
        this.#count,
        this.parts.deadlineMs,
      );
    }
    this.#phase = Phase.fetching;
    this.#fullResponses = this.#count.cloneWithFailures();
    for (const i of this.#responses.listWithVersions()) this.#fullResponses.succeed(i);
    this.#advance();
    if (this.#phase !== Phase.fetching) return;
    for (let i = 0; i < this.#responses.asked.length; i++) {
      if (!this.#responses.hasVersions(i) && !this.#count.hasFailed(i)) this.#sendRead(i, false);
    }
  }

  /** Merges the versions (end of step 3), and starts a blocking read repair (step 4). */
  #merge(): void {
    const { probes } = this.#node.runtime;
    for (const i of this.#responses.listWithVersions()) {
      this.#responses.mergeIntoResult(i);
      if (probes.isPlanted("read-first-answer")) break;
    }
    if (this.parts.mode.repair !== "blocking" || probes.isPlanted("repair-not-blocking")) {
      this.#finish();
      return;
    }
    this.#phase = Phase.repairing;
    const upToDate = this.#count.cloneWithFailures();
    this.#repairs = upToDate;
    for (const i of this.#responses.listWithVersions())
      if (!this.#responses.differs(i)) upToDate.succeed(i);
    if (upToDate.state === "waiting") {
      probes.mark("a read waited for its repair");
      for (const index of this.#responses.listDifferingVersions()) {
        const repaired = (status: Status): void => this.#onRepaired(index, status);
        repairReplica(this.#node, this.local, this.#createRepair(index, this.#number), repaired);
      }
    }
    this.#advance();
  }

  /** Responds (step 5), and starts the background repairs that are already possible (step 6). */
  #finish(): void {
    assert(this.#phase < Phase.after, "I3: a read must finish only once");
    const { mode, listener } = this.parts;
    const { clock, probes } = this.#node.runtime;
    this.#cancelHedge?.();
    this.#phase = Phase.after;
    if (mode.hedge) this.local.hedges.record(clock.nowMs() - this.#startedMs);
    this.#trace?.finish();
    listener.readDone(this, this.#responses.result);
    if (mode.repair === "off" || probes.isPlanted("repair-not-blocking")) this.#close();
    else if (this.#fullResponses !== undefined)
      this.#repairStaleReplicas(this.#responses.resultDigest);
    this.#closeWhenSettled();
  }

  /** Handles a response that arrives after the client has its result (step 6). */
  #onLate(index: number): void {
    if (this.#responses.differs(index)) {
      this.#node.runtime.probes.mark("a late answer differed");
      if (!this.#responses.hasVersions(index)) {
        this.#sendRead(index, false);
        return;
      }
      const before = this.#responses.resultDigest;
      this.#responses.mergeIntoResult(index);
      this.#repairStaleReplicas(before);
    }
    this.#closeWhenSettled();
  }

  /** @param before the previous digest of the result; contacts with that digest are now stale */
  #repairStaleReplicas(before: number): void {
    for (const index of this.#responses.listStale(before)) {
      repairReplica(this.#node, this.local, this.#createRepair(index, 0), () => {});
      this.#responses.setRepaired(index);
    }
  }

  /** @param number the request number, or 0 if the repair needs no acknowledgement */
  #createRepair(index: number, number: number): ReadRepair {
    const { node } = this.#responses.asked[index]!;
    return { node, key: this.parts.key, versions: this.#responses.result!, number };
  }

  #onRepaired(index: number, status: Status): void {
    if (this.#phase !== Phase.repairing) return;
    if (status === Status.ok) this.#repairs!.succeed(index);
    else this.#repairs!.fail(index, status);
    if (this.#trace !== undefined) this.#traceResponse(index, "read repair");
    this.#advance();
  }

  /**
   * With fan-out `r` (only as many replicas as required, rather than all), contacts one more
   * replica, preferably in the given data centre.
   */
  #contactAnother(centre: string): boolean {
    const next = this.#responses.findUncontacted(this.parts.contacts, centre);
    if (next === undefined) return false;
    const index = this.#count.add(next);
    this.#responses.add(next);
    this.#sendRead(index, false);
    return true;
  }

  #scheduleHedge(): void {
    const { hedges } = this.local;
    const { timers, probes } = this.#node.runtime;
    const delayMs = hedges.getDelayMs();
    if (delayMs === undefined) return;
    this.#cancelHedge = timers.after(delayMs, () => {
      if (this.#phase !== Phase.first || !hedges.tryHedge()) return;
      this.#trace?.endWait(this.#count.listSilent(), "read");
      if (this.#contactAnother(this.#responses.findSlowCentre(this.#count)))
        probes.mark("a read was hedged");
    });
  }

  #closeWhenSettled(): void {
    if (this.#count.isSettled && this.#phase === Phase.after) this.#close();
  }

  #fail(code: ClusterErrorCode, message: string): void {
    this.#cancelHedge?.();
    this.#close();
    this.#notifyFailure(code, message);
  }

  #notifyFailure(code: ClusterErrorCode, message: string): void {
    this.parts.listener.readFailed(this, new ClusterError(code, message));
  }

  #close(): void {
    if (this.#phase === Phase.closed) return;
    this.#phase = Phase.closed;
    this.#releaseMemory();
    this.#node.requests.close(this.#number);
  }
}

interface ReadRepair {
  readonly node: NodeId;
  readonly key: Uint8Array;
  readonly versions: Uint8Array;
  /** The number of the request that awaits the acknowledgement, or 0 if none is needed. */
  readonly number: number;
}

/**
 * Sends the result of a read to a stale replica.
 *
 * @param done called only after a local repair; a remote node sends its response to the request
 */
function repairReplica(
  self: NodeContext,
  local: LocalKeyspace,
  { node, key, versions, number }: ReadRepair,
  done: (status: Status) => void,
): void {
  const { runtime, epoch } = self;
  runtime.probes.mark("a read repaired a replica");
  const standsInFor = undefined;
  if (node === runtime.nodeId) {
    mergeLocal(self, local, { key, versions, standsInFor, isReadRepair: true }, done);
    return;
  }
  const { name: keyspace } = local.keyspace;
  self.send(node, { kind: Kind.merge, number, epoch, keyspace, key, versions, standsInFor });
}

/**
 * The fraction of the remaining time for which the first responders are awaited. By default a
 * client gives up on a coordinator after a fifth of that time, so the coordinator must respond
 * sooner.
 */
const FIRST_RESPONDER_WAIT_FRACTION = 0.1;

/**
 * The replicas that responded first, when their responses differ. Other replicas might send their
 * versions sooner but be missing a version that a first responder has, so the second round of
 * requests could make the read more stale. The versions of the first responders are therefore
 * awaited unless they fail, but only briefly, because any quorum satisfies the consistency
 * guarantees.
 */
class FirstResponders {
  readonly #runtime: Runtime;
  readonly #responses: ReadResponses;
  readonly indexes: readonly number[];
  readonly #waitUntilMs: number;

  /** @param count the quorum whose successful contacts are the first responders */
  constructor(runtime: Runtime, responses: ReadResponses, count: QuorumCount, deadlineMs: number) {
    const nowMs = runtime.clock.nowMs();
    this.#runtime = runtime;
    this.#responses = responses;
    this.indexes = [...responses.asked.keys()].filter((i) => count.hasSucceeded(i));
    this.#waitUntilMs = nowMs + FIRST_RESPONDER_WAIT_FRACTION * (deadlineMs - nowMs);
  }

  /** Whether to keep waiting. Contacts that have failed in `fullResponses` are not awaited. */
  isAwaited(fullResponses: QuorumCount): boolean {
    const { clock, probes } = this.#runtime;
    if (this.indexes.every((i) => this.#responses.hasVersions(i) || fullResponses.hasFailed(i)))
      return false;
    if (clock.nowMs() < this.#waitUntilMs) return true;
    // Counts the reads that stopped waiting for the versions of a first responder.
    probes.mark("a read went on without versions that it knew of");
    return false;
  }
}
