// A client's pending requests and their attempts (`PendingClientRequest`), the writes among them
// (`OpenWrites`), the limit on concurrent requests per node (`ConcurrencyLimit`), and the queue of
// requests that wait for that limit (`SendQueue`).

import assert from "node:assert";
import { ClusterError } from "../errors.ts";
import type { NodeId } from "../runtime.ts";
import {
  type AnswerMessage,
  type ClientMessage,
  Kind,
  type ManyAnswerMessage,
} from "../wire/message.ts";

const NO_NUMBERS: readonly number[] = [];

export type FinalResponse = AnswerMessage | ManyAnswerMessage;

/** Converts the response to a successful request into its result. */
export type ResultConverter<T = unknown> = (
  response: FinalResponse,
  attempts: number,
  coordinator: NodeId,
) => T;

export class PendingClientRequest {
  /** The message of the first attempt. Its timeout includes the time spent in the send queue. */
  message: ClientMessage;
  readonly toResult: ResultConverter;
  readonly resolve: (result: never) => void;
  readonly reject: (error: ClusterError) => void;
  readonly startedMs: number;
  /** Whether only nodes in the client's data centre may coordinate the request. */
  readonly isLocal: boolean;
  /** The offset by which the order of the candidate coordinators is rotated. */
  readonly rotation: number;
  attempts = 0;
  /** The number of attempts made with the newest ring used so far, and the epoch of that ring. */
  attemptsInEpoch = 0;
  epoch = 0;
  /** The number of candidates that were tried or skipped. */
  tried = 0;
  /** The node and the time of the last attempt. */
  node: NodeId = "";
  sentMs = 0;
  /** That node's concurrency limit, while the request counts towards it. */
  limit: ConcurrencyLimit | undefined = undefined;
  /** The attempt numbers (message ids) of all attempts after the first, in order. */
  laterAttempts: readonly number[] = NO_NUMBERS;
  /** True until the request has succeeded or failed. */
  isOpen = true;
  /** A bit mask of the attempts of a write that may have been applied. */
  openAttempts = 0;
  /** The end of the current attempt or pause, or the deadline. */
  dueMs = 0;
  /** Whether the request is in a backoff or in the send queue, rather than awaiting a response. */
  isPausing = false;
  /** The error message from a coordinator that reported a timeout, for the final timeout error. */
  timeoutCause: string | undefined = undefined;
  /** The neighbours in the list of open writes (`OpenWrites`). */
  previous: PendingClientRequest | undefined = undefined;
  next: PendingClientRequest | undefined = undefined;

  constructor(
    message: ClientMessage,
    toResult: ResultConverter,
    resolve: (result: never) => void,
    reject: (error: ClusterError) => void,
    startedMs: number,
    isLocal: boolean,
    rotation: number,
  ) {
    this.message = message;
    this.toResult = toResult;
    this.resolve = resolve;
    this.reject = reject;
    this.startedMs = startedMs;
    this.isLocal = isLocal;
    this.rotation = rotation;
  }

  get deadlineMs(): number {
    return this.startedMs + this.message.timeoutMs;
  }

  getAttemptIndex(number: number): number {
    return number === this.message.attempt ? 0 : 1 + this.laterAttempts.indexOf(number);
  }

  release(): void {
    this.limit?.release();
    this.limit = undefined;
  }
}

/** Formats the message of a timeout error, with advice. */
export function formatTimeoutMessage({
  message,
  attempts,
  timeoutCause,
}: PendingClientRequest): string {
  const summary =
    `no response within ${message.timeoutMs} ms after ${attempts} ` +
    `${attempts === 1 ? "attempt" : "attempts"}`;
  if (timeoutCause !== undefined) return `${summary}; a coordinator reported: ${timeoutCause}`;
  return `${summary}; check which nodes are up, or increase the timeout`;
}

/**
 * The pending writes of a client, ordered by sequence number. The list links the requests
 * themselves, so it allocates nothing.
 *
 * Invariants:
 *  I1. Sequence numbers increase from each write to the next.
 */
export class OpenWrites {
  #first: PendingClientRequest | undefined;
  #last: PendingClientRequest | undefined;

  /** Returns the lowest pending sequence number, counting a new write with the given number. */
  getLowestPending(number: number): number {
    return this.#first === undefined ? number : getWriteSequence(this.#first);
  }

  /** Appends a write. Like `remove`, this ignores requests that are not writes. */
  add(request: PendingClientRequest): void {
    if (getWriteSequence(request) < 0) return;
    const last = this.#last;
    if (last === undefined) this.#first = request;
    else {
      assert(
        getWriteSequence(last) < getWriteSequence(request),
        "writes must be added in increasing order of sequence number (invariant I1)",
      );
      last.next = request;
      request.previous = last;
    }
    this.#last = request;
  }

  remove(request: PendingClientRequest): void {
    if (getWriteSequence(request) < 0) return;
    const { previous, next } = request;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    request.previous = undefined;
    request.next = undefined;
  }
}

/** Returns the sequence number of a write; negative for other requests. */
function getWriteSequence({ message }: PendingClientRequest): number {
  const isWrite = message.kind === Kind.put || message.kind === Kind.compareAndSet;
  return isWrite ? message.id.number : -1;
}

const LIMIT_MIN = 16;
const INITIAL_LIMIT = 256;
/** The limit grows by a quarter, at most this often. */
const GROWTH = 1.25;
const GROWTH_INTERVAL_MS = 100;

/**
 * The limit on a client's concurrent requests to one node, adapted to the node's capacity. Without
 * it, rejected requests would cost both sides time just when they are overloaded.
 *
 * The limit adapts like TCP's congestion window (RFC 5681), with rejections in place of packet
 * loss:
 *  1. While the node responds, and at least half of the limit is in use, the limit grows.
 *  2. When the node rejects a request because it is overloaded, the limit drops to half of the
 *     requests in flight.
 * Latency is not used as a signal, because every response appears late when the client process
 * itself is busy.
 *
 * Invariants:
 *  I1. Responses to requests sent before the last change of the limit do not affect it.
 *  I2. LIMIT_MIN requests are always allowed.
 */
export class ConcurrencyLimit {
  #max = INITIAL_LIMIT;
  #inFlight = 0;
  #changedMs = Number.NEGATIVE_INFINITY;

  get isFull(): boolean {
    return this.#inFlight >= this.#max;
  }

  /** If this is false, `onSuccess` has no effect, so its caller need not read the clock. */
  get isHalfUsed(): boolean {
    return 2 * this.#inFlight >= this.#max;
  }

  /** Counts a request as in flight; must be followed by exactly one `release`. */
  acquire(): void {
    this.#inFlight++;
  }

  release(): void {
    assert(this.#inFlight > 0, "a concurrency slot was released without having been acquired");
    this.#inFlight--;
  }

  /** Called when the node completed a request that was sent at `sentMs`. */
  onSuccess(sentMs: number, nowMs: number): void {
    if (!this.isHalfUsed || sentMs < this.#changedMs) return;
    if (nowMs >= this.#changedMs + GROWTH_INTERVAL_MS) this.#change(this.#max * GROWTH, nowMs);
  }

  /** Called when the node was overloaded and rejected a request that was sent at `sentMs`. */
  onOverload(sentMs: number, nowMs: number): void {
    if (sentMs >= this.#changedMs) this.#change(this.#inFlight / 2, nowMs);
  }

  #change(max: number, nowMs: number): void {
    this.#max = Math.max(LIMIT_MIN, max);
    this.#changedMs = nowMs;
  }
}

/**
 * One error shared by all locally rejected requests: there may be many, and a stack is of no use.
 * It names no cause, because a frozen replica fills the queue just as busy nodes do.
 */
export const CLIENT_OVERLOADED_ERROR = new ClusterError(
  "CLUSTER_OVERLOADED",
  "so many earlier requests await replies that this one would miss its deadline; retry later, " +
    "and check whether a node is frozen or out of CPU time",
);
const QUEUE_TIMEOUT_FRACTION = 0.25;
const REJECTIONS_PER_TICK_MAX = 1000;

interface SendQueueDeps {
  /** Whether all nodes are at their concurrency limit. */
  readonly areFull: () => boolean;
  /** Sends the request. Returns false if all suitable nodes are at their concurrency limit. */
  readonly trySend: (request: PendingClientRequest, nowMs: number) => boolean;
  readonly refuse: (request: PendingClientRequest) => void;
}

/**
 * The queue of requests whose coordinators are all at their concurrency limit, in arrival order.
 *
 * Steps on every tick:
 *  1. Requests that have waited for a quarter of their timeout are rejected, because they would
 *     probably miss their deadline.
 *  2. The other requests are sent as soon as a node has capacity, oldest first.
 *  3. The number of rejections per tick is limited. Rejected callers often retry immediately, and
 *     the responses that free up capacity must be read in between.
 */
export class SendQueue {
  readonly #deps: SendQueueDeps;
  #requests: PendingClientRequest[] = [];
  /** Requests that have waited for too long. */
  #expired: PendingClientRequest[] = [];

  constructor(deps: SendQueueDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#requests.length === 0;
  }

  add(request: PendingClientRequest): void {
    request.isPausing = true;
    request.dueMs = Number.POSITIVE_INFINITY;
    this.#requests.push(request);
  }

  processQueue(nowMs: number): void {
    if (!this.isEmpty) this.#send(nowMs);
    for (const request of this.#expired.splice(0, REJECTIONS_PER_TICK_MAX)) {
      if (request.isOpen) this.#deps.refuse(request);
    }
  }

  #send(nowMs: number): void {
    const { areFull, trySend } = this.#deps;
    const kept: PendingClientRequest[] = [];
    let seen = 0;
    for (const request of this.#requests) {
      const isLate =
        nowMs >= request.startedMs + QUEUE_TIMEOUT_FRACTION * request.message.timeoutMs;
      if (!isLate && areFull()) break;
      seen++;
      if (!request.isOpen) continue;
      if (isLate) this.#expired.push(request);
      else if (!trySend(request, nowMs)) kept.push(request);
    }
    this.#requests.splice(0, seen, ...kept);
  }
}
