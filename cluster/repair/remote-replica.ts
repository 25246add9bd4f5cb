// Sends repair requests about a partition to another node, over a network that may drop, duplicate,
// delay and reorder messages.
//
// Steps of a request:
//  1. Wait until the byte budget admits the request and its expected reply. Otherwise concurrent
//     requests would all be admitted at once, and their replies would arrive in bursts.
//  2. Send it with a new request number, and resend it every second until a reply arrives, up to
//     ATTEMPTS_MAX times in all.
//  3. Accept the first reply, and correct the budget by its bytes. If the reply is `busy`, wait and
//     return to step 1.
//  4. Wait for a turn (pacer.ts), in which the caller handles the reply.
//
// Invariants:
//  I1. A reply is accepted only from the node that the request was sent to, and only while the
//      request is pending.
//  I2. Versions are never sent more than `dataMs` after they were read. After that their key may
//      have been deleted and its tombstone removed (reaper.ts).

import type { NodeId, Runtime } from "../runtime.ts";
import {
  type ComparisonCounts,
  type ComparisonReport,
  createComparisonCounts,
  type EndReason,
} from "./events.ts";
import type { HashTree } from "./index/hash-trees.ts";
import type { Partition } from "./index/key-index.ts";
import type { LocalReplica } from "./local-replica.ts";
import { type ByteBudget, pause, waitForTurn } from "./pacing.ts";
import {
  type CompletenessState,
  encodeRepairMessage,
  type PlanId,
  type RepairReply,
  type RepairRequest,
  type RepairRequestKind,
  type RepairResponse,
} from "./repair-messages.ts";

const RESEND_MS = 1000;
const ATTEMPTS_MAX = 5;
/** A request is abandoned after this many `busy` replies. */
const BUSY_REPLIES_MAX = 100;
const BUSY_WAIT_MAX_MS = 10_000;
const FIRST_NUMBER_BOUND = 2 ** 40;
/** The requests that only find differences, and carry no versions. */
const SEARCH_REQUESTS: ReadonlySet<RepairRequestKind> = new Set(["sums", "list", "look", "claim"]);

/** Thrown when a request gets no reply, or a reply that ends the comparison. */
export class ComparisonEndedError extends Error {
  readonly reason: EndReason;

  constructor(reason: EndReason) {
    super(`the comparison ended: ${reason}`);
    this.name = "ComparisonEndedError";
    this.reason = reason;
  }
}

/** The fields of a request, excluding the header that all requests share. */
type RequestBody<Kind extends RepairRequestKind> = Omit<
  RepairRequest<Kind>,
  "kind" | "number" | "plan" | "partition"
>;

/** The replica of a partition on another node, with counters for the requests sent to it. */
export class RemoteReplica {
  readonly local: LocalReplica;
  readonly node: NodeId;
  readonly partition: Partition;
  readonly counts: ComparisonCounts = createComparisonCounts();
  readonly #requests: PendingRepairRequests;
  /** The ring epoch and replication rule when the comparison began. Every request carries them. */
  readonly #plan: PlanId;
  readonly #startMs: number;
  #peerCompleteness: CompletenessState | undefined;

  constructor(
    local: LocalReplica,
    requests: PendingRepairRequests,
    node: NodeId,
    partition: Partition,
  ) {
    this.local = local;
    this.node = node;
    this.partition = partition;
    this.#requests = requests;
    this.#plan = local.getPlanId();
    this.#startMs = local.runtime.clock.nowMs();
  }

  /**
   * Sends a request and returns the response. Throws ComparisonEndedError if there is no response.
   */
  async request<Kind extends RepairRequestKind>(
    kind: Kind,
    fields: RequestBody<Kind>,
  ): Promise<RepairResponse<Kind>> {
    const number = this.#requests.nextNumber();
    const header = { kind, number, plan: this.#plan, partition: this.partition };
    const request = { ...header, ...fields } as unknown as RepairRequest;
    const { answer: response, bytes } = await this.#requests.request(this.node, request);
    if (SEARCH_REQUESTS.has(kind)) this.counts.treeBytes += bytes;
    else this.counts.dataBytes += bytes;
    if (response.kind === "sumsAnswer") this.#peerCompleteness = response.completeness;
    return response as RepairResponse<Kind>;
  }

  /**
   * Returns this node's hash tree. Throws ComparisonEndedError if the tree is not ready, or if its
   * leaves are at a level less than `level`.
   */
  getLocalTree(level = 0): HashTree {
    const { index } = this.local;
    const tree = index.isReady ? index.treeOf(this.partition) : undefined;
    if (tree === undefined || tree.level < level) throw new ComparisonEndedError("not-ready");
    return tree;
  }

  createReport(end: EndReason): ComparisonReport {
    const { runtime, keyspace } = this.local;
    return {
      keyspace,
      peer: this.node,
      partition: this.partition,
      end,
      ...this.counts,
      theirs: this.#peerCompleteness,
      durationMs: runtime.clock.nowMs() - this.#startMs,
    };
  }
}

interface PendingRequestsDeps {
  readonly runtime: Runtime;
  readonly budget: ByteBudget;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** The maximum time from reading versions to sending them (I2). */
  readonly dataMs: number;
}

interface PendingRequest {
  readonly to: NodeId;
  /** Ends the request: with a reply and its encoded size, or with neither. */
  readonly close: (reply?: RepairReply, replyBytes?: number) => void;
}

interface SendResult {
  readonly reply: RepairReply | undefined;
  readonly sentBytes: number;
  readonly replyBytes: number;
}

/** Tracks this node's pending repair requests for one keyspace. */
export class PendingRepairRequests {
  readonly #deps: PendingRequestsDeps;
  readonly #pending = new Map<number, PendingRequest>();
  /** The size of the latest response to each kind of request. */
  readonly #responseBytes = new Map<RepairRequestKind, number>();
  #number: number;
  #isStopped = false;

  constructor(deps: PendingRequestsDeps) {
    this.#deps = deps;
    this.#number = deps.runtime.random.split("dialogue").nextBelow(FIRST_NUMBER_BOUND);
  }

  nextNumber(): number {
    return ++this.#number;
  }

  /** Returns the response and the total bytes sent and received. Throws ComparisonEndedError. */
  async request(
    to: NodeId,
    request: RepairRequest,
  ): Promise<{ readonly answer: RepairResponse; readonly bytes: number }> {
    const { runtime, budget, dataMs } = this.#deps;
    const payload = encodeRepairMessage(request);
    const isData = request.kind === "push";
    const sendDeadlineMs = isData ? runtime.clock.nowMs() + dataMs : Number.POSITIVE_INFINITY;
    let bytes = 0;
    for (let tries = 0; tries < BUSY_REPLIES_MAX; tries++) {
      const expectedBytes = this.#responseBytes.get(request.kind) ?? 0;
      await budget.take(payload.length + expectedBytes);
      if (this.#isStopped) throw new ComparisonEndedError("stopped");
      const result = await this.#send(to, request.number, payload, sendDeadlineMs);
      const { reply, replyBytes } = result;
      budget.charge(replyBytes - expectedBytes);
      bytes += result.sentBytes + replyBytes;
      if (reply === undefined)
        throw new ComparisonEndedError(this.#isStopped ? "stopped" : "timeout");
      if (reply.kind === "refused") throw new ComparisonEndedError(reply.reason);
      if (reply.kind !== "busy") {
        if (reply.kind !== `${request.kind}Answer`) throw new ComparisonEndedError("failed");
        this.#responseBytes.set(request.kind, replyBytes);
        await waitForTurn(runtime);
        if (this.#isStopped) throw new ComparisonEndedError("stopped");
        return { answer: reply, bytes };
      }
      await pause(runtime, Math.min(reply.waitMs, BUSY_WAIT_MAX_MS));
    }
    throw new ComparisonEndedError("timeout");
  }

  /** @param bytes the encoded size of the reply */
  receive(from: NodeId, reply: RepairReply, bytes: number): void {
    const pending = this.#pending.get(reply.number);
    if (pending?.to === from) pending.close(reply, bytes);
  }

  stop(): void {
    this.#isStopped = true;
    for (const { close } of [...this.#pending.values()]) close();
  }

  #send(
    to: NodeId,
    number: number,
    payload: Uint8Array,
    sendDeadlineMs: number,
  ): Promise<SendResult> {
    const { runtime, budget, send } = this.#deps;
    const { promise, resolve } = Promise.withResolvers<SendResult>();
    let attempts = 0;
    let cancelTimer: (() => void) | undefined;
    const close = (reply?: RepairReply, replyBytes = 0): void => {
      this.#pending.delete(number);
      cancelTimer?.();
      resolve({ reply, sentBytes: attempts * payload.length, replyBytes });
    };
    const sendAttempt = (): void => {
      if (attempts === ATTEMPTS_MAX || runtime.clock.nowMs() > sendDeadlineMs) {
        close();
        return;
      }
      // The bytes of the first attempt have already been taken from the budget.
      if (attempts > 0) budget.charge(payload.length);
      attempts++;
      send(to, payload);
      cancelTimer = runtime.timers.after(RESEND_MS, sendAttempt);
    };
    this.#pending.set(number, { to, close });
    sendAttempt();
    return promise;
  }
}
