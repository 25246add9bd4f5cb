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

import assert from "node:assert";
import { ClusterError, type ClusterErrorCode } from "../errors.ts";
import type { NodeContext } from "../node-context.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { ConflictPolicy } from "../versioning/policy.ts";
import { type Asker, Kind, type ReadMode, Status } from "../wire/message.ts";
import type { Contact, QuorumNeed } from "./consistency.ts";
import { fewest, QuorumCount, tooFewUp, tooLate } from "./quorum-count.ts";
import { digestOf, type LocalKeyspace, mergeHere, readHere, UNREADABLE } from "./replica.ts";
import { END_TEXTS, type EndCode, type OpenRequest, type ReplicaAnswer } from "./request-table.ts";

/** Receives the outcome of a read. */
export interface ReadListener {
  /**
   * @param versions the merged versions of the quorum, or undefined if the key was never written
   */
  readDone(request: ReadRequest, versions: Uint8Array | undefined): void;
  readFailed(request: ReadRequest, error: ClusterError): void;
}

interface ReadParts {
  readonly key: Uint8Array;
  /**
   * The nodes to contact; the first one gets the full read. The request does not modify the list.
   */
  readonly contacts: readonly Contact[];
  readonly need: QuorumNeed;
  readonly mode: ReadMode;
  readonly deadlineMs: number;
  readonly listener: ReadListener;
  /** The recipient of the response, which echoes the attempt number. */
  readonly from: Asker;
  readonly attempt: number;
}

/**
 * The fraction of the remaining time that is reserved for a timeout error to reach the client, if
 * the error names a rebuilding replica. The client has the same deadline, and its own timeout error
 * cannot state that cause.
 */
const REPORT_SHARE = 0.05;

/** `first` is steps 1 and 2, `fetching` step 3, `repairing` step 4, and `after` step 6. */
const Phase = { first: 0, fetching: 1, repairing: 2, after: 3, closed: 4 } as const;
type Phase = (typeof Phase)[keyof typeof Phase];

export class ReadRequest implements OpenRequest {
  /** The parameters of the read. */
  readonly parts: ReadParts;
  readonly local: LocalKeyspace;
  readonly #node: NodeContext;
  readonly #answers: ReadAnswers;
  /** Step 2: the contacts that responded, with versions or a digest. */
  readonly #count: QuorumCount;
  /** Step 3, if the responses differ: the contacts whose versions are awaited. */
  #first: FirstToAnswer | undefined;
  /** Step 3: the contacts that sent their versions. */
  #fullAnswers: QuorumCount | undefined;
  /** Step 4: the contacts that hold the merged versions. */
  #repairs: QuorumCount | undefined;
  #number = 0;
  #phase: Phase = Phase.first;
  #startedMs = 0;
  /** The deadline, moved slightly earlier once a replica has reported that it is rebuilding. */
  #endMs: number;
  #stopHedge: (() => void) | undefined;

  constructor(self: NodeContext, local: LocalKeyspace, parts: ReadParts) {
    this.#node = self;
    this.local = local;
    this.parts = parts;
    this.#endMs = parts.deadlineMs;
    const { contacts, need, mode } = parts;
    const asked = mode.fanOut === "all" ? contacts : fewest(contacts, need);
    this.#count = new QuorumCount(need, asked);
    this.#answers = new ReadAnswers(local.policy, asked);
  }

  start(): void {
    if (this.#count.state === "impossible") {
      this.#phase = Phase.closed;
      this.#tellFailed("CLUSTER_UNAVAILABLE", tooFewUp(this.#count));
      return;
    }
    const { mode } = this.parts;
    this.#number = this.#node.requests.open(this);
    if (mode.hedge) this.#startedMs = this.#node.runtime.clock.nowMs();
    if (mode.hedge && mode.fanOut === "r") this.#hedgeLater();
    // The local replica is read last, because remote nodes take longer to respond.
    for (let i = this.#answers.asked.length - 1; i >= 0; i--) this.#ask(i, mode.digests && i > 0);
  }

  onAnswer(from: NodeId, message: ReplicaAnswer): void {
    const index = this.#answers.indexOf(from);
    if (index < 0) return;
    if (message.kind === Kind.mergeAnswer) this.#onRepaired(index, message.status);
    if (message.kind !== Kind.readAnswer) return;
    if (message.status !== Status.ok) this.#onFailure(index, message.status);
    else if (message.isDigest) this.#onDigest(index, message.digest);
    else this.#onVersions(index, message.versions);
  }

  onTick(nowMs: number, isCrowded: boolean): void {
    const isLate = nowMs >= this.#endMs;
    if (this.#phase === Phase.after && (isLate || isCrowded)) this.#close();
    else if (isLate) this.#fail("CLUSTER_TIMEOUT", tooLate(this.#currentCount));
    else if (this.#phase === Phase.fetching) this.#goOn();
  }

  onEnd(code: EndCode): void {
    const isOpen = this.#phase < Phase.after;
    this.#phase = Phase.closed;
    this.#stopHedge?.();
    if (isOpen) this.#tellFailed(code, END_TEXTS[code]);
  }

  answeredBy(): ReturnType<QuorumCount["answeredBy"]> {
    return this.#count.answeredBy();
  }

  /** The quorum that the request is currently waiting for. */
  get #currentCount(): QuorumCount {
    return this.#repairs ?? this.#fullAnswers ?? this.#count;
  }

  #ask(index: number, isDigest: boolean): void {
    const { node } = this.#answers.asked[index]!;
    const { key, mode } = this.parts;
    const { runtime, epoch } = this.#node;
    const isDurable = mode.repair === "blocking";
    if (node !== runtime.nodeId) {
      const keyspace = this.local.keyspace.name;
      const number = this.#number;
      const kind = Kind.read;
      this.#node.send(node, { kind, number, epoch, keyspace, key, isDigest, isDurable });
      return;
    }
    const found = readHere(this.local, key, isDurable);
    if (found instanceof Promise) found.then((versions) => this.#onHere(index, versions));
    else this.#onHere(index, found);
  }

  #onHere(index: number, versions: Uint8Array | undefined): void {
    if (versions !== UNREADABLE) this.#onVersions(index, versions);
    else if (this.local.completeness.isWhole) this.#onFailure(index, Status.failed);
    else this.#onFailure(index, Status.rebuilding);
  }

  #onFailure(index: number, status: Status): void {
    if (this.#phase === Phase.closed) return;
    if (status === Status.rebuilding) {
      const { deadlineMs } = this.parts;
      this.#endMs = deadlineMs - REPORT_SHARE * (deadlineMs - this.#node.runtime.clock.nowMs());
    }
    this.#count.fail(index, status);
    this.#fullAnswers?.fail(index, status);
    this.#repairs?.fail(index, status);
    const { dc } = this.#answers.asked[index]!;
    if (this.#phase === Phase.after) this.#closeWhenSettled();
    else if (this.#phase !== Phase.first || !this.#askAnother(dc)) this.#goOn();
  }

  #onDigest(index: number, digest: number): void {
    if (this.#phase === Phase.closed || this.#answers.hasVersions(index)) return;
    this.#answers.setDigest(index, digest);
    this.#count.succeed(index);
    if (this.#phase === Phase.after) this.#onLate(index);
    else this.#goOn();
  }

  #onVersions(index: number, versions: Uint8Array | undefined): void {
    if (this.#phase === Phase.closed || this.#answers.hasVersions(index)) return;
    this.#answers.setVersions(index, versions);
    this.#count.succeed(index);
    if (this.#phase === Phase.fetching) this.#fullAnswers!.succeed(index);
    if (this.#phase === Phase.after) this.#onLate(index);
    else this.#goOn();
  }

  #goOn(): void {
    if (this.#phase >= Phase.after) return;
    const count = this.#currentCount;
    if (count.state === "waiting") return;
    if (count.state === "impossible") {
      const { code, message } = count.failure();
      this.#fail(code, message);
    } else if (this.#phase === Phase.first) this.#compare();
    else if (this.#phase === Phase.repairing) this.#finish();
    else if (this.#first?.isAwaited(count) !== true) this.#merge();
  }

  /** Compares the responses once there is a quorum (step 3). */
  #compare(): void {
    const { runtime } = this.#node;
    const agreement = this.#answers.agree(this.#count);
    if (agreement === "versions" || runtime.probes.isPlanted("digest-as-data")) {
      this.#finish();
      return;
    }
    if (agreement === "no") {
      runtime.probes.mark("digests differed");
      this.#first = new FirstToAnswer(runtime, this.#answers, this.#count, this.parts.deadlineMs);
    }
    this.#phase = Phase.fetching;
    this.#fullAnswers = this.#count.again();
    for (const i of this.#answers.withVersions()) this.#fullAnswers.succeed(i);
    this.#goOn();
    if (this.#phase !== Phase.fetching) return;
    for (let i = 0; i < this.#answers.asked.length; i++) {
      if (!this.#answers.hasVersions(i) && !this.#count.hasFailed(i)) this.#ask(i, false);
    }
  }

  /** Merges the versions (end of step 3), and starts a blocking read repair (step 4). */
  #merge(): void {
    const { probes } = this.#node.runtime;
    for (const i of this.#answers.withVersions()) {
      this.#answers.take(i);
      if (probes.isPlanted("read-first-answer")) break;
    }
    if (this.parts.mode.repair !== "blocking" || probes.isPlanted("repair-not-blocking")) {
      this.#finish();
      return;
    }
    this.#phase = Phase.repairing;
    const held = this.#count.again();
    this.#repairs = held;
    for (const i of this.#answers.withVersions()) if (!this.#answers.differs(i)) held.succeed(i);
    if (held.state === "waiting") {
      probes.mark("a read waited for its repair");
      for (const index of this.#answers.lacking()) {
        const repaired = (status: Status): void => this.#onRepaired(index, status);
        repairOne(this.#node, this.local, this.#repairing(index, this.#number), repaired);
      }
    }
    this.#goOn();
  }

  /** Responds (step 5), and starts the background repairs that are already possible (step 6). */
  #finish(): void {
    assert(this.#phase < Phase.after, "I3: a read must finish only once");
    const { mode, listener } = this.parts;
    const { clock, probes } = this.#node.runtime;
    this.#stopHedge?.();
    this.#phase = Phase.after;
    if (mode.hedge) this.local.hedges.record(clock.nowMs() - this.#startedMs);
    listener.readDone(this, this.#answers.result);
    if (mode.repair === "off" || probes.isPlanted("repair-not-blocking")) this.#close();
    else if (this.#fullAnswers !== undefined) this.#repairLacking(this.#answers.resultDigest);
    this.#closeWhenSettled();
  }

  /** Handles a response that arrives after the client has its result (step 6). */
  #onLate(index: number): void {
    if (this.#answers.differs(index)) {
      this.#node.runtime.probes.mark("a late answer differed");
      if (!this.#answers.hasVersions(index)) {
        this.#ask(index, false);
        return;
      }
      const before = this.#answers.resultDigest;
      this.#answers.take(index);
      this.#repairLacking(before);
    }
    this.#closeWhenSettled();
  }

  /** @param before the previous digest of the result; contacts with that digest are now stale */
  #repairLacking(before: number): void {
    for (const index of this.#answers.behind(before)) {
      repairOne(this.#node, this.local, this.#repairing(index, 0), () => {});
      this.#answers.setRepaired(index);
    }
  }

  /** @param number the request number, or 0 if the repair needs no acknowledgement */
  #repairing(index: number, number: number): Repairing {
    const { node } = this.#answers.asked[index]!;
    return { node, key: this.parts.key, versions: this.#answers.result!, number };
  }

  #onRepaired(index: number, status: Status): void {
    if (this.#phase !== Phase.repairing) return;
    if (status === Status.ok) this.#repairs!.succeed(index);
    else this.#repairs!.fail(index, status);
    this.#goOn();
  }

  /** With fan-out `r`, contacts one more replica, preferably in the given data centre. */
  #askAnother(centre: string): boolean {
    const next = this.#answers.nextOf(this.parts.contacts, centre);
    if (next === undefined) return false;
    const index = this.#count.add(next);
    this.#answers.add(next);
    this.#ask(index, false);
    return true;
  }

  #hedgeLater(): void {
    const { hedges } = this.local;
    const { timers, probes } = this.#node.runtime;
    const delayMs = hedges.delayMs();
    if (delayMs === undefined) return;
    this.#stopHedge = timers.after(delayMs, () => {
      if (this.#phase !== Phase.first || !hedges.tryHedge()) return;
      if (this.#askAnother(this.#answers.lateCentre(this.#count))) probes.mark("a read was hedged");
    });
  }

  #closeWhenSettled(): void {
    if (this.#count.isSettled && this.#phase === Phase.after) this.#close();
  }

  #fail(code: ClusterErrorCode, message: string): void {
    this.#stopHedge?.();
    this.#close();
    this.#tellFailed(code, message);
  }

  #tellFailed(code: ClusterErrorCode, message: string): void {
    this.parts.listener.readFailed(this, new ClusterError(code, message));
  }

  #close(): void {
    if (this.#phase === Phase.closed) return;
    this.#phase = Phase.closed;
    this.#node.requests.close(this.#number);
  }
}

/** The placeholder digest of a contact that has not responded yet. */
const UNKNOWN = -1;

/** The responses of the contacts of one read, and the result of merging them. */
class ReadAnswers {
  readonly #policy: ConflictPolicy;
  /** The contacts that the read was sent to. All contact indexes refer to this list. */
  asked: readonly Contact[];
  readonly #digests: number[] = [];
  readonly #versions: (Uint8Array | undefined)[] = [];
  /** A bit mask of the contacts that sent their versions, rather than only a digest. */
  #full = 0;
  /** The merged versions, or undefined as long as no contact has returned any. */
  result: Uint8Array | undefined;
  resultDigest = 0;

  constructor(policy: ConflictPolicy, asked: readonly Contact[]) {
    this.#policy = policy;
    this.asked = asked;
    for (let i = 0; i < asked.length; i++) this.#digests.push(UNKNOWN);
  }

  /** Returns the index of the node's contact, or -1 if the node was not contacted. */
  indexOf(node: NodeId): number {
    for (let i = 0; i < this.asked.length; i++) if (this.asked[i]!.node === node) return i;
    return -1;
  }

  /** Returns a replica that has not been contacted yet, preferably in the given data centre. */
  nextOf(contacts: readonly Contact[], centre: string): Contact | undefined {
    const left = contacts.filter(({ node }) => this.indexOf(node) < 0);
    return left.find(({ dc }) => dc === centre) ?? left[0];
  }

  /** Returns the data centre of the first contact that has not responded successfully. */
  lateCentre(count: QuorumCount): string {
    return this.asked.find((_, i) => !count.hasSucceeded(i))!.dc;
  }

  add(contact: Contact): void {
    this.asked = [...this.asked, contact];
    this.#digests.push(UNKNOWN);
  }

  setDigest(index: number, digest: number): void {
    this.#digests[index] = digest;
  }

  setVersions(index: number, versions: Uint8Array | undefined): void {
    this.#versions[index] = versions;
    this.#full |= 1 << index;
    this.#digests[index] = digestOf(versions);
  }

  hasVersions(index: number): boolean {
    return (this.#full & (1 << index)) !== 0;
  }

  /** Whether the contact has responded with something other than the result. */
  differs(index: number): boolean {
    const digest = this.#digests[index]!;
    return digest !== UNKNOWN && digest !== this.resultDigest;
  }

  /** Returns the contacts that sent their versions. */
  withVersions(): number[] {
    const indexes = [...this.asked.keys()];
    return indexes.filter((i) => this.hasVersions(i));
  }

  /** Returns the contacts that sent versions that differ from the result. */
  lacking(): number[] {
    return this.withVersions().filter((i) => this.differs(i));
  }

  /**
   * Returns the contacts that are known to be missing part of the result: either they sent their
   * versions, or their digest is `before`, the digest of an earlier result. A contact with any
   * other digest may hold versions that the result is missing.
   */
  behind(before: number): number[] {
    const indexes = [...this.asked.keys()];
    return indexes.filter((i) => {
      return this.differs(i) && (this.hasVersions(i) || this.#digests[i] === before);
    });
  }

  /** Records that the result was sent to the contact, which should therefore hold it. */
  setRepaired(index: number): void {
    this.#digests[index] = this.resultDigest;
  }

  /**
   * Compares the successful responses. Returns "no" if they differ. If they agree, returns
   * "versions" if one contact sent its versions, which become the result, and otherwise "digests".
   */
  agree(count: QuorumCount): "versions" | "digests" | "no" {
    let full = -1;
    let digest = UNKNOWN;
    for (let i = 0; i < this.#digests.length; i++) {
      if (!count.hasSucceeded(i)) continue;
      if (digest !== UNKNOWN && digest !== this.#digests[i]) return "no";
      digest = this.#digests[i]!;
      if (this.hasVersions(i)) full = i;
    }
    if (full < 0) return "digests";
    this.result = this.#versions[full];
    this.resultDigest = digest;
    return "versions";
  }

  /** Merges the versions of a contact into the result. */
  take(index: number): void {
    const versions = this.#versions[index];
    if (versions === undefined || this.#digests[index] === this.resultDigest) return;
    const policy = this.#policy;
    if (this.result === undefined) this.result = versions;
    else {
      const merged = policy.merge(policy.decode(this.result), policy.decode(versions));
      this.result = policy.encode(merged);
    }
    this.resultDigest = digestOf(this.result);
  }
}

interface Repairing {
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
function repairOne(
  self: NodeContext,
  local: LocalKeyspace,
  { node, key, versions, number }: Repairing,
  done: (status: Status) => void,
): void {
  const { runtime, epoch } = self;
  runtime.probes.mark("a read repaired a replica");
  const standsInFor = undefined;
  if (node === runtime.nodeId) {
    mergeHere(self, local, { key, versions, standsInFor }, done);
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
const PATIENCE_SHARE = 0.1;

/**
 * The replicas that responded first, when their responses differ. Other replicas might send their
 * versions sooner but be missing a version that a first responder has, so the second round of
 * requests could make the read more stale. The versions of the first responders are therefore
 * awaited unless they fail, but only briefly, because any quorum satisfies the consistency
 * guarantees.
 */
class FirstToAnswer {
  readonly #runtime: Runtime;
  readonly #answers: ReadAnswers;
  readonly #indexes: readonly number[];
  readonly #patienceEndMs: number;

  /** @param count the quorum whose successful contacts are the first responders */
  constructor(runtime: Runtime, answers: ReadAnswers, count: QuorumCount, deadlineMs: number) {
    const nowMs = runtime.clock.nowMs();
    this.#runtime = runtime;
    this.#answers = answers;
    this.#indexes = [...answers.asked.keys()].filter((i) => count.hasSucceeded(i));
    this.#patienceEndMs = nowMs + PATIENCE_SHARE * (deadlineMs - nowMs);
  }

  /** Whether to keep waiting. Contacts that have failed in `fullAnswers` are not awaited. */
  isAwaited(fullAnswers: QuorumCount): boolean {
    const { clock, probes } = this.#runtime;
    if (this.#indexes.every((i) => this.#answers.hasVersions(i) || fullAnswers.hasFailed(i)))
      return false;
    if (clock.nowMs() < this.#patienceEndMs) return true;
    probes.mark("a read went on without versions that it knew of");
    return false;
  }
}
