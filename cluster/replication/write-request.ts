// The write path of a coordinator: replicates one put or delete to the replicas of its key.
//
// Steps:
//  1. Choose the contacts (topology.ts): the primaries that are up; with sloppy quorums, a fallback
//     for each primary that is down; and the nodes that are about to become replicas.
//  2. One contact, this node if possible, coordinates the write: it creates the new version, with
//     itself as the actor, and stores it (replica.ts).
//  3. The other contacts merge the resulting versions.
//  4. Respond to the client when as many replicas as the level requires have the write on disk
//     (`QuorumCount` in quorum-count.ts).
//  5. Store a hint for every primary that was down or did not respond by the deadline
//     (hint-store.ts).
//
// A replica acknowledges a write after its engine has made it durable. Readers can see the write on
// a replica as soon as it is stored there, before the client gets its response.
//
// Invariants:
//  I1. Every version created for the write carries its request id. If a second replica has to
//      create the version because the first one does not respond, the two versions count as one
//      write.
//  I2. A replica counts once, and only when the write is durable there.
//  I3. The client gets the outcome `not-done` only if no replica can have stored the write.
//
// A coordinator that is not a replica costs one more hop, which clients that know the ring avoid.
// In exchange, each request has a single coordinator.
//
// In a strict keyspace a hint does not count towards W, except at the level ANY. Otherwise R + W >
// N would guarantee nothing.

import assert from "node:assert";
import { ClusterError, type ClusterErrorCode, type WriteFate } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import { describeWrongClock, type WrongClock } from "../membership/clock-watch.ts";
import type { NodeContext } from "../node-context.ts";
import type { NodeId, RequestTrace } from "../runtime.ts";
import type { Context } from "../versioning/codec.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import { SIBLING_BYTES_MAX } from "../versioning/policy.ts";
import { Kind, type Requester, Status } from "../wire/message.ts";
import type { Contact, QuorumRequirement } from "./consistency.ts";
import { describeTooFewReplicasUp, QuorumCount } from "./quorum-count.ts";
import { coordinateLocal, type LocalKeyspace, mergeLocal, storeHintedCopy } from "./replica.ts";
import {
  type EndCode,
  type OpenRequest,
  REQUEST_END_MESSAGES,
  type ReplicaResponse,
} from "./request-table.ts";

/** A coordinator abandons a write after this time, even if the client's timeout is longer. */
export const LONGEST_WRITE_MS = 10_000;

/** Receives the outcome of a write. */
export interface WriteListener {
  /** @param versions the versions of the key on the coordinating replica after the write */
  writeDone(request: WriteRequest, versions: Uint8Array): void;
  writeFailed(request: WriteRequest, error: ClusterError): void;
}

interface WriteParams {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  /** The causal context of the write, both encoded and decoded. */
  readonly contextBytes: Uint8Array | undefined;
  readonly context: Context | undefined;
  readonly id: RequestId;
  /** Primaries and fallbacks in preference order, then pending nodes. The list is not modified. */
  readonly contacts: readonly Contact[];
  /** Primaries that are not among the contacts. */
  readonly down: readonly NodeId[];
  /** Whether fallbacks would replace those primaries if this node stored hints. */
  readonly lacksFallbacks: boolean;
  readonly requirement: QuorumRequirement;
  readonly deadlineMs: number;
  readonly listener: WriteListener;
  /** The recipient of the response, which echoes the attempt number. */
  readonly from: Requester;
  readonly attempt: number;
  /** Whether the response should include the key's values after the write. */
  readonly wantsValues: boolean;
}

/** A replica that does not create the version within this fraction of the timeout is skipped. */
const COORDINATE_TIMEOUT_FRACTION = 0.3;

/** `coordinating` is step 2, `replicating` step 3, and `after` follows the response of step 4. */
const Phase = { coordinating: 0, replicating: 1, after: 2, closed: 3 } as const;
type Phase = (typeof Phase)[keyof typeof Phase];

export class WriteRequest implements OpenRequest {
  /** The parameters of the write. */
  readonly parts: WriteParams;
  readonly local: LocalKeyspace;
  readonly #node: NodeContext;
  readonly #count: QuorumCount;
  readonly #trace: RequestTrace | undefined;
  #phase: Phase = Phase.coordinating;
  #number = 0;
  /** The contact that is currently to create the version, and when that request was sent. */
  #chosen = -1;
  #sentMs = 0;
  #coordinateTimeoutMs = 0;
  /** A bit mask of the contacts that were sent a request to create the version. */
  #tried = 0;
  #versions: Uint8Array | undefined;
  /** A bit mask of the contacts that may have created the version. */
  #mayHaveStored = 0;
  /** A contact that refused the write because of a wrong clock. */
  #clockRefuser: NodeId | undefined;
  /** Whether this node has dated the version by a clock that too few members have confirmed. */
  #isClockUnconfirmed = false;

  constructor(self: NodeContext, local: LocalKeyspace, params: WriteParams) {
    this.#node = self;
    this.local = local;
    this.parts = params;
    this.#count = new QuorumCount(params.requirement, params.contacts);
    this.#trace = self.runtime.traceRequest?.(self.runtime.nodeId);
  }

  /** Begins with step 2, because the caller has already chosen the contacts. */
  start(): void {
    const { runtime, requests } = this.#node;
    if (this.#count.state === "impossible") {
      this.#phase = Phase.closed;
      // The planted bug stores a write although the client is notified that it was rejected.
      if (runtime.probes.isPlanted("refused-is-written")) {
        coordinateLocal(
          this.#node,
          this.local,
          { ...this.parts, standsInFor: undefined },
          () => {},
        );
      }
      this.#notifyFailure("CLUSTER_UNAVAILABLE", this.#describeUnavailability());
      return;
    }
    this.#number = requests.open(this);
    const ownIndex = this.parts.contacts.findIndex(
      ({ node, role }) => node === runtime.nodeId && role !== "pending",
    );
    this.#coordinateTimeoutMs =
      COORDINATE_TIMEOUT_FRACTION * (this.parts.deadlineMs - runtime.clock.nowMs());
    this.#coordinate(Math.max(0, ownIndex));
  }

  onResponse(from: NodeId, message: ReplicaResponse): void {
    const index = this.parts.contacts.findIndex(({ node }) => node === from);
    if (index < 0) return;
    const { status } = message;
    if (message.kind === Kind.mergeAnswer) this.#onMerged(index, status);
    if (message.kind === Kind.coordinateAnswer)
      this.#onCoordinated(index, status, message.versions);
  }

  onTick(nowMs: number, isCrowded: boolean): void {
    if (nowMs >= this.parts.deadlineMs || (isCrowded && this.#phase === Phase.after)) {
      this.#onDeadline();
    } else if (
      this.#phase === Phase.coordinating &&
      nowMs - this.#sentMs > this.#coordinateTimeoutMs
    ) {
      this.#node.runtime.probes.mark("a silent replica was passed over");
      if (this.#trace !== undefined) this.#traceWait(this.#chosen);
      this.#coordinateElsewhere(false);
    }
  }

  onEnd(code: EndCode): void {
    const isOpen = this.#phase < Phase.after;
    if (code === "CLUSTER_EPOCH" && this.#phase !== Phase.coordinating) this.#hintUnacknowledged();
    this.#phase = Phase.closed;
    if (isOpen) this.#notifyFailure(code, REQUEST_END_MESSAGES[code]);
  }

  answeredBy(): ReturnType<QuorumCount["answeredBy"]> {
    return this.#count.answeredBy();
  }

  /** Whether more than one replica may have created a version for this write. */
  get mayBeDuplicated(): boolean {
    return (this.#mayHaveStored & (this.#mayHaveStored - 1)) !== 0;
  }

  /** Has the given contact create the version (step 2). */
  #coordinate(index: number): void {
    const { runtime, epoch } = this.#node;
    const { key, value, contextBytes, id } = this.parts;
    const { node, standsInFor } = this.parts.contacts[index]!;
    this.#chosen = index;
    this.#sentMs = runtime.clock.nowMs();
    this.#tried |= 1 << index;
    this.#mayHaveStored |= 1 << index;
    if (node === runtime.nodeId) {
      const { context } = this.parts;
      const write = { key, value, context, id, standsInFor };
      coordinateLocal(this.#node, this.local, write, (status, versions) =>
        this.#onCoordinated(index, status, versions),
      );
      return;
    }
    this.#node.requests.peers.expectResponse(node);
    this.#node.retries.informActor(node, id.client);
    this.#node.send(node, {
      kind: Kind.coordinate,
      number: this.#number,
      epoch,
      keyspace: this.local.keyspace.name,
      key,
      value,
      context: contextBytes,
      id: runtime.probes.isPlanted("fresh-request-id") ? { ...id, number: id.number + 1e9 } : id,
      standsInFor,
    });
  }

  #onCoordinated(index: number, status: Status, versions: Uint8Array | undefined): void {
    if (this.#phase !== Phase.coordinating) {
      if (status === Status.ok && this.#phase !== Phase.closed) this.#onMerged(index, status);
      return;
    }
    if (this.#trace !== undefined) this.#traceWait(index);
    if (status !== Status.ok) {
      this.#onRefused(index, status);
      return;
    }
    assert(versions !== undefined, "a successful response must include the stored versions");
    this.#versions = versions;
    this.#phase = Phase.replicating;
    this.#count.succeed(index);
    if (this.#node.clocks?.isConfirmed === false) this.#askForTimes(index);
    this.#replicate(index);
    if (this.#node.runtime.probes.isPlanted("ack-after-one")) this.#finish();
    this.#advance();
  }

  /** Performs step 3 of membership/clock-watch.ts, if this node has dated the version. */
  #askForTimes(coordinatedBy: number): void {
    const { contacts } = this.parts;
    const { runtime, clocks } = this.#node;
    if (this.local.policy.name !== "lww" || contacts[coordinatedBy]!.node !== runtime.nodeId)
      return;
    this.#isClockUnconfirmed = true;
    for (const { node } of contacts) if (node !== runtime.nodeId) clocks!.askIfSilent(node);
  }

  #onRefused(index: number, status: Status): void {
    if (index !== this.#chosen) return;
    // A replica whose disk failed may have stored the write (I3).
    if (status !== Status.failed) this.#mayHaveStored &= ~(1 << index);
    if (status === Status.siblings) {
      this.#fail("CLUSTER_SIBLINGS", describeSiblingLimit(this.local.keyspace, this.parts.context));
    } else {
      this.#countFailure(index, status);
      this.#coordinateElsewhere(true);
    }
  }

  /** @param hasFailed false if the previous contact is merely unresponsive */
  #coordinateElsewhere(hasFailed: boolean): void {
    const { contacts } = this.parts;
    const next = contacts.findIndex(
      ({ role }, i) => (this.#tried & (1 << i)) === 0 && role !== "pending",
    );
    if (this.#count.state === "impossible" || (next < 0 && hasFailed)) {
      this.#failQuorum();
    } else if (next >= 0) {
      this.#coordinate(next);
    } else {
      // All contacts are unresponsive, so only the deadline can end the request.
      this.#sentMs = Number.POSITIVE_INFINITY;
    }
  }

  /**
   * Sends the versions to the other contacts (step 3), and stores hints for primaries that are
   * down.
   */
  #replicate(coordinatedBy: number): void {
    const { runtime, epoch } = this.#node;
    const { contacts, key } = this.parts;
    const { name: keyspace } = this.local.keyspace;
    const versions = this.#versions!;
    const number = this.#number;
    for (let i = 0; i < contacts.length; i++) {
      if (i === coordinatedBy) continue;
      const { node, standsInFor } = contacts[i]!;
      if (node === runtime.nodeId) {
        const write = { key, versions, standsInFor };
        mergeLocal(this.#node, this.local, write, (status) => this.#onMerged(i, status));
      } else {
        const kind = Kind.merge;
        this.#node.send(node, { kind, number, epoch, keyspace, key, versions, standsInFor });
      }
    }
    for (const target of this.parts.down) this.#storeHint(target);
  }

  #onMerged(index: number, status: Status): void {
    if (this.#phase !== Phase.replicating && this.#phase !== Phase.after) return;
    if (status === Status.ok) this.#count.succeed(index);
    else this.#countFailure(index, status);
    if (this.#trace !== undefined && this.#count.state === "met") this.#traceWait(index);
    this.#advance();
  }

  #countFailure(index: number, status: Status): void {
    if (status === Status.clock) this.#clockRefuser = this.parts.contacts[index]!.node;
    this.#count.fail(index, status);
  }

  #traceWait(index: number): void {
    if (this.#phase >= Phase.after) return;
    const { node } = this.parts.contacts[index]!;
    const remoteStep = this.#phase === Phase.coordinating ? "forwarded write" : "write";
    this.#trace?.endWait([node], node === this.#node.runtime.nodeId ? "local write" : remoteStep);
  }

  #traceTimeout(trace: RequestTrace): void {
    // While the version is being created, the other contacts have not been sent anything.
    const chosen = this.parts.contacts[this.#chosen]!.node;
    const silent = this.#phase === Phase.coordinating ? [chosen] : this.#count.listSilent();
    trace.endWait(silent, "timed-out write");
    trace.finish();
  }

  #advance(): void {
    const { state } = this.#count;
    if (this.#phase === Phase.replicating) {
      if (state === "met") this.#finish();
      else if (state === "impossible") {
        this.#hintUnacknowledged();
        this.#failQuorum();
        return;
      }
    }
    if (this.#phase === Phase.after && this.#count.isSettled) {
      this.#hintUnacknowledged();
      this.#close();
    }
  }

  /** Responds to the client (step 4). */
  #finish(): void {
    if (this.#phase >= Phase.after) return;
    const { clocks, runtime } = this.#node;
    if (this.#isClockUnconfirmed && clocks!.isOwnWrong(runtime.clock.wallMs())) {
      this.#clockRefuser = runtime.nodeId;
      this.#failQuorum();
      return;
    }
    this.#phase = Phase.after;
    this.#trace?.finish();
    this.parts.listener.writeDone(this, this.#versions!);
  }

  #onDeadline(): void {
    if (this.#phase === Phase.after) {
      this.#hintUnacknowledged();
      this.#close();
      return;
    }
    if (this.#phase === Phase.replicating) {
      this.#hintUnacknowledged();
      // The planted bug counts hints towards the quorum, so that a timed-out write succeeds.
      if (this.#node.runtime.probes.isPlanted("hints-count")) {
        this.#finish();
        this.#close();
        return;
      }
    }
    if (this.#trace !== undefined) this.#traceTimeout(this.#trace);
    const shortfall = this.#count.describeShortfall();
    const advice = "it may still take effect, so read the key before you write it again";
    const message = `the write timed out with responses from ${shortfall}; ${advice}`;
    this.#fail("CLUSTER_TIMEOUT", message);
  }

  /** Stores hints for the primaries that have not acknowledged the write (step 5). */
  #hintUnacknowledged(): void {
    const { contacts } = this.parts;
    for (let i = 0; i < contacts.length; i++) {
      const { node, role, standsInFor } = contacts[i]!;
      if (this.#count.hasSucceeded(i)) continue;
      if (role === "primary") this.#storeHint(node);
      else if (standsInFor !== undefined) this.#storeHint(standsInFor);
    }
  }

  /** Stores the write and a hint locally for a primary. This does not count towards the quorum. */
  #storeHint(target: NodeId): void {
    const { nodeId, probes } = this.#node.runtime;
    if (target === nodeId || probes.isPlanted("no-hints")) return;
    const { key, contacts } = this.parts;
    const isOwner = contacts.some(({ node }) => node === nodeId);
    const hinted = { key, versions: this.#versions!, standsInFor: target };
    storeHintedCopy(this.#node, this.local, hinted, isOwner);
  }

  #describeUnavailability(): string {
    if (!this.parts.lacksFallbacks) return describeTooFewReplicasUp(this.#count);
    const { nodeId } = this.#node.runtime;
    return (
      `too few replicas are up, ${this.#count.describeBestCaseShortfall()}, and ${nodeId} uses ` +
      "no stand-ins because it stores no hints; wait for the replicas, or set `hints: true`"
    );
  }

  #failQuorum(): void {
    if (this.#clockRefuser !== undefined) {
      const wrongClocks = this.#node.clocks?.listWrong() ?? [];
      this.#fail("CLUSTER_CLOCK", describeClockRefusal(this.#clockRefuser, wrongClocks));
      return;
    }
    const { code, message } = this.#count.describeFailure();
    this.#fail(code, message);
  }

  #fail(code: ClusterErrorCode, message: string): void {
    this.#close();
    this.#notifyFailure(code, message);
  }

  #notifyFailure(code: ClusterErrorCode, message: string): void {
    const isBugPlanted = this.#node.runtime.probes.isPlanted("always-not-done");
    const fate: WriteFate = this.#mayHaveStored !== 0 && !isBugPlanted ? "unknown" : "not-done";
    this.parts.listener.writeFailed(this, new ClusterError(code, message, { fate }));
  }

  #close(): void {
    assert(this.#phase !== Phase.closed, "a write must be closed only once");
    this.#phase = Phase.closed;
    this.#node.requests.close(this.#number);
  }
}

function describeSiblingLimit({ siblingsMax }: Keyspace, context: Context | undefined): string {
  const cause = context === undefined ? "has no context" : "has an outdated context";
  return (
    `the write ${cause}, so it would add a sibling, and a key may have at most ${siblingsMax} ` +
    `siblings of ${SIBLING_BYTES_MAX / 2 ** 20} MiB in total; read the key, resolve the ` +
    "siblings, and write the result with the context of that read"
  );
}

function describeClockRefusal(refuser: NodeId, wrongClocks: readonly WrongClock[]): string {
  if (wrongClocks.length > 0) {
    const problem = wrongClocks.map(describeWrongClock).join(", and ");
    return `${problem}; correct the wrong clock, and retry`;
  }
  return `${refuser} refused the write, because a clock is or was wrong; synchronise all clocks`;
}
