// The pending requests of a client. Each has one deadline, and is sent to one coordinator after
// another until one responds.
//
// Steps of a request:
//  1. It is sent to the first candidate, with its full timeout.
//  2. If all candidates are at their limit (`ConcurrencyLimit`), it is queued, and is rejected if
//     it waits too long (`SendQueue`).
//  3. When an attempt times out, the request is also sent to the next candidate; a late response to
//     the earlier attempt still counts. The same happens at once when the attempt's connection
//     breaks. Later requests avoid such nodes (`PeerMonitor`, `UnresponsiveNodes`).
//  4. If the latest attempt is rejected for a reason that may not apply to another node, the next
//     candidate is tried after a backoff. The backoff doubles each time, with random jitter over
//     its upper half.
//  5. When the client learns of a newer ring, for example after being idle for a long time, the
//     attempt count restarts. The nodes of the old ring may no longer exist, so when a node is
//     unresponsive, the client requests the ring from other nodes, even after the last attempt.
//  6. The request ends with the first successful response, with any other error, with the rejection
//     of the last attempt, or at the deadline.
//
// Invariants:
//  I1. Every attempt has a unique number that contains an increasing sequence number
//      (request-table.ts), by which nodes detect duplicates. A response to a finished request is
//      ignored.
//  I2. All attempts of a write have the same request id, and carry the lowest id of any write that
//      was pending when this write began.
//  I3. An error has the outcome `not-done` only if every attempt is known not to have been applied.
//  I4. While requests are pending, a periodic tick runs; it is the only timer for requests
//      (`RequestTicker`).

import { ClusterError, type ClusterErrorCode } from "../errors.ts";
import { SLOTS, SlotTable } from "../replication/request-table.ts";
import type { NodeId } from "../runtime.ts";
import { PeerMonitor, PROBE_ATTEMPT } from "../transport/peer-monitor.ts";
import { decodeMessage, encodeMessage } from "../wire/codec.ts";
import { type ClientMessage, Kind, type PutMessage } from "../wire/message.ts";
import { Coordinators } from "./coordinators.ts";
import type { ClientRuntime, ClientSendOptions } from "./options.ts";
import {
  CLIENT_OVERLOADED_ERROR,
  type FinalResponse,
  formatTimeoutMessage,
  OpenWrites,
  PendingClientRequest,
  type ResultConverter,
  SendQueue,
} from "./pending.ts";
import { ClientRingUpdater, type KeyspaceRoutes, type Routes } from "./routes.ts";
import { WriteIds } from "./write-ids.ts";

/** The first sequence number is random but below this bound, to keep encoded numbers short. */
const START_BOUND = 2 ** 26;
/**
 * The hard limit on a request's attempts: the bit mask `openAttempts` has one bit per attempt,
 * which is set while that attempt may have been applied.
 */
const ATTEMPTS_MAX = 32;
/**
 * Errors that occur before the request has any effect, and may not apply to another coordinator.
 */
const RETRYABLE_CODES: ReadonlySet<ClusterErrorCode> = new Set([
  "CLUSTER_OVERLOADED",
  "CLUSTER_EPOCH",
  "CLUSTER_CLOSED",
]);
const WRITE_KINDS: ReadonlySet<number> = new Set([Kind.put, Kind.compareAndSet]);

export class ClientRequests {
  readonly #runtime: ClientRuntime;
  readonly #routes: Routes;
  readonly #limits: ClientSendOptions;
  readonly #ringUpdater: ClientRingUpdater;
  readonly writes = new OpenWrites();
  readonly ids: WriteIds;
  readonly #peers: PeerMonitor;
  readonly #coordinators: Coordinators;
  readonly #sendQueue: SendQueue;
  readonly #ticker: RequestTicker;
  /** Pending requests, by the number of each of their attempts. */
  readonly #open: SlotTable<PendingClientRequest>;
  #size = 0;
  /** No request is due before this time. */
  #earliestMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(runtime: ClientRuntime, routes: Routes, limits: ClientSendOptions) {
    this.#runtime = runtime;
    this.#routes = routes;
    this.#limits = limits;
    this.ids = new WriteIds(runtime.random, (message, coordinators) => {
      for (const node of coordinators) runtime.network.send(node, encodeMessage(message));
    });
    // Start at a random number, so that responses to an earlier client with the same name are
    // ignored (I1).
    this.#open = new SlotTable(1 + runtime.random.nextBelow(START_BOUND));
    this.#peers = new PeerMonitor(runtime.network, () => this.#retryDisconnected());
    this.#coordinators = new Coordinators(runtime.random, limits, this.#peers);
    this.#ringUpdater = new ClientRingUpdater(runtime, routes);
    this.#sendQueue = new SendQueue({
      areFull: () => this.#coordinators.areFull(routes.nodes.length),
      trySend: (request, nowMs) => this.#trySend(request, nowMs),
      refuse: (request) => this.#rejectOverloaded(request),
    });
    const tick = (nowMs: number, appliesTimeouts: boolean): void => {
      this.#peers.tick(nowMs, routes.nodes);
      this.#sendQueue.processQueue(nowMs);
      if (appliesTimeouts && nowMs >= this.#earliestMs) this.#processDueRequests(nowMs);
    };
    this.#ticker = new RequestTicker(runtime, tick, () => this.#open.size > 0);
    runtime.network.onDatagram((from, datagram) => this.#receive(from, datagram));
  }

  get size(): number {
    return this.#size;
  }

  /** How long a request's first attempt remains its only attempt, unless it is rejected. */
  get aloneMs(): number {
    const { attemptsMax, attemptTimeoutMs, timeoutMs } = this.#limits;
    return attemptsMax === 1 ? timeoutMs : attemptTimeoutMs;
  }

  /**
   * Reserves the attempt number for a message, which must be passed to `begin` immediately.
   * @throws ClusterError CLUSTER_CLOSED, CLUSTER_OVERLOADED
   */
  nextAttempt(): number {
    if (this.#isClosed) throw new ClusterError("CLUSTER_CLOSED", CLOSED_MESSAGE);
    if (this.#open.isFull) throw new ClusterError("CLUSTER_OVERLOADED", FULL_MESSAGE);
    return this.#open.reserve();
  }

  begin<T>(
    routes: KeyspaceRoutes,
    message: ClientMessage,
    isLocal: boolean,
    toResult: ResultConverter<T>,
  ): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<never>();
    const nowMs = this.#runtime.clock.nowMs();
    const rotation = this.#coordinators.nextRotation(routes, message, nowMs);
    const request = new PendingClientRequest(
      message,
      toResult,
      resolve,
      reject,
      nowMs,
      isLocal,
      rotation,
    );
    this.#open.set(message.attempt, request);
    this.#size++;
    this.writes.add(request);
    // A new request must not overtake waiting ones.
    const node = this.#sendQueue.isEmpty && this.#coordinators.next(request, routes, nowMs);
    if (!node) this.#sendQueue.add(request);
    else this.#sendAttempt(request, node, message, nowMs);
    this.#ticker.start();
    return promise;
  }

  close(): void {
    this.#isClosed = true;
    this.#ticker.stop();
    for (const request of this.#open.values()) {
      if (request.isOpen) this.#fail(request, "CLUSTER_CLOSED", CLOSED_MESSAGE);
    }
    this.ids.close();
  }

  /** Sends one attempt. `message` is the request's, with the number and timeout of this attempt. */
  #sendAttempt(
    request: PendingClientRequest,
    node: NodeId,
    message: ClientMessage,
    nowMs: number,
  ): void {
    request.release();
    request.limit = this.#coordinators.getLimit(node);
    request.limit.acquire();
    request.node = node;
    request.sentMs = nowMs;
    if (WRITE_KINDS.has(message.kind)) request.openAttempts |= 1 << request.attempts;
    if (this.#isVersionedPut(message)) this.ids.recordCoordinator(message.id, node);
    request.attempts++;
    request.attemptsInEpoch = message.epoch > request.epoch ? 1 : request.attemptsInEpoch + 1;
    request.epoch = message.epoch;
    request.isPausing = false;
    this.#wakeAt(request, nowMs + this.aloneMs);
    this.#peers.expectResponse(node);
    this.#runtime.network.send(node, encodeMessage(message));
  }

  /** Retries the attempts that were lost with a connection, if a better node is available. */
  #retryDisconnected(): void {
    if (!this.#peers.hasSuspects) return;
    const nowMs = this.#runtime.clock.nowMs();
    for (const request of this.#open.values()) {
      if (request.isPausing || !this.#peers.isDisconnected(request.node)) continue;
      if (nowMs >= request.deadlineMs || !this.#hasAttemptsLeft(request)) continue;
      const routes = this.#routes.getKeyspaceRoutes(request.message.keyspace);
      // Registers rely on `aloneMs` to apply a write only once, and the node may still be running.
      if (routes.keyspace.conflicts === "linearizable" && request.openAttempts !== 0) continue;
      if (this.#coordinators.findUnsuspected(request, routes) !== undefined)
        this.#trySend(request, nowMs);
    }
  }

  #retry(request: PendingClientRequest, nowMs: number): void {
    if (this.#trySend(request, nowMs)) return;
    if (request.isPausing) this.#sendQueue.add(request);
    // The node of the last attempt may still respond.
    else this.#wakeAt(request, nowMs + this.#limits.attemptTimeoutMs);
  }

  /** Sends an attempt with a new number and the remaining time; false if no node has capacity. */
  #trySend(request: PendingClientRequest, nowMs: number): boolean {
    const { message, deadlineMs } = request;
    const isFirst = request.attempts === 0;
    if (this.#open.isFull && !isFirst) return false;
    const node = this.#coordinators.next(
      request,
      this.#routes.getKeyspaceRoutes(message.keyspace),
      nowMs,
    );
    if (node === undefined) return false;
    // The reserved number was never sent, and is now so old that nodes would treat it as lost (I1).
    if (isFirst) this.#open.delete(message.attempt);
    const attempt = this.#open.reserve();
    this.#open.set(attempt, request);
    if (isFirst) request.message = { ...message, attempt };
    else request.laterAttempts = [...request.laterAttempts, attempt];
    // The ring may have changed since the request began, so use the current epoch.
    const nextMessage = {
      ...message,
      attempt,
      epoch: this.#routes.epoch,
      timeoutMs: deadlineMs - nowMs,
      aloneMs: isFirst ? this.aloneMs : 0,
    };
    this.#sendAttempt(request, node, nextMessage, nowMs);
    return true;
  }

  /** Whether another attempt is allowed (step 5 above). With `attemptsMax` 1 there is no retry. */
  #hasAttemptsLeft({ attempts, attemptsInEpoch, epoch }: PendingClientRequest): boolean {
    const { attemptsMax } = this.#limits;
    if (attempts === 0) return true;
    if (attemptsMax === 1 || attempts === ATTEMPTS_MAX) return false;
    return attemptsInEpoch < attemptsMax || this.#routes.epoch > epoch;
  }

  #wakeAt(request: PendingClientRequest, ms: number): void {
    request.dueMs = Math.min(ms, request.deadlineMs);
    if (request.dueMs < this.#earliestMs) this.#earliestMs = request.dueMs;
  }

  #receive(from: NodeId, datagram: Uint8Array): void {
    let response: ReturnType<typeof decodeMessage>;
    try {
      response = decodeMessage(datagram);
      // A `plan` message carries the cluster's current ring.
      if (response.kind === Kind.plan) this.#ringUpdater.receive(response.payload);
    } catch (error) {
      if (error instanceof ClusterError) return;
      throw error;
    }
    if (response.kind === Kind.rebuilding)
      this.#coordinators.avoidRebuilding(from, this.#runtime.clock.nowMs());
    if (response.kind !== Kind.answer && response.kind !== Kind.manyAnswer) return;
    const request = this.#open.get(response.attempt);
    // A node behind a partition answers probes, and reports that its requests timed out.
    const hasTimedOut = this.#peers.isEnabled && response.error?.code === "CLUSTER_TIMEOUT";
    if (response.attempt !== PROBE_ATTEMPT && !hasTimedOut)
      this.#coordinators.unresponsive.delete(from);
    this.#peers.recordAnswer(from, response);
    if (request === undefined) return;
    if (response.error !== undefined) {
      if (response.error.code === "CLUSTER_EPOCH") this.#ringUpdater.fetchFrom(from);
      if (response.error.code === "CLUSTER_CLOSED" && !this.#peers.isEnabled)
        this.#coordinators.unresponsive.addNotServing(from, this.#runtime.clock.nowMs());
      this.#onErrorResponse(request, request.getAttemptIndex(response.attempt), response.error);
      return;
    }
    const { kind } = request.message;
    const isMany = kind === Kind.getMany || kind === Kind.scan;
    if (isMany !== (response.kind === Kind.manyAnswer)) return;
    if (from === request.node && request.limit?.isHalfUsed) {
      request.limit.onSuccess(request.sentMs, this.#runtime.clock.nowMs());
    }
    const isDuplicated = response.kind === Kind.answer && !response.isSwapped;
    const hasSeveralAttempts = (request.openAttempts & (request.openAttempts - 1)) !== 0;
    this.#end(request, isDuplicated || hasSeveralAttempts);
    request.resolve(request.toResult(response, request.attempts, from) as never);
  }

  #onErrorResponse(
    request: PendingClientRequest,
    attempt: number,
    { code, text, fate }: NonNullable<FinalResponse["error"]>,
  ): void {
    if (fate === "not-done") request.openAttempts &= ~(1 << attempt);
    if (code === "CLUSTER_TIMEOUT") request.timeoutCause = text;
    // A later attempt is in flight, or will follow.
    if (attempt < request.attempts - 1 || request.isPausing) return;
    const nowMs = this.#runtime.clock.nowMs();
    if (code === "CLUSTER_OVERLOADED") request.limit?.onOverload(request.sentMs, nowMs);
    request.release();
    const jitter = 0.5 + 0.5 * this.#runtime.random.nextDouble();
    const pauseMs = this.#limits.backoffMs * 2 ** (request.attemptsInEpoch - 1) * jitter;
    const hasTime = nowMs + pauseMs < request.deadlineMs;
    if (!RETRYABLE_CODES.has(code) || !this.#hasAttemptsLeft(request) || !hasTime) {
      this.#fail(request, code, text);
      return;
    }
    request.isPausing = true;
    this.#wakeAt(request, nowMs + pauseMs);
  }

  /** Whether the message creates a version. Registers recognise retries in their own way. */
  #isVersionedPut(message: ClientMessage): message is PutMessage {
    if (message.kind !== Kind.put) return false;
    return this.#routes.getKeyspaceRoutes(message.keyspace).keyspace.conflicts !== "linearizable";
  }

  /** @param mayBeDuplicated whether a write may have been applied more than once */
  #end(request: PendingClientRequest, mayBeDuplicated: boolean): void {
    const { message } = request;
    request.isOpen = false;
    request.release();
    if (message.kind === Kind.put || message.kind === Kind.compareAndSet) {
      this.ids.finish(message.id, mayBeDuplicated && this.#isVersionedPut(message));
    }
    this.writes.remove(request);
    this.#open.delete(message.attempt);
    for (const number of request.laterAttempts) this.#open.delete(number);
    this.#size--;
  }

  /** Rejects a request locally, because no node has capacity for it. */
  #rejectOverloaded(request: PendingClientRequest): void {
    if (request.openAttempts === 0) {
      this.#end(request, false);
      request.reject(CLIENT_OVERLOADED_ERROR);
    } else this.#fail(request, CLIENT_OVERLOADED_ERROR.code, CLIENT_OVERLOADED_ERROR.message);
  }

  #fail(request: PendingClientRequest, code: ClusterErrorCode, text: string): void {
    const fate = request.openAttempts === 0 ? "not-done" : "unknown";
    // Even a single attempt may have been passed on to several replicas.
    this.#end(request, fate === "unknown");
    request.reject(new ClusterError(code, text, { fate }));
  }

  #processDueRequests(nowMs: number): void {
    this.#earliestMs = Number.POSITIVE_INFINITY;
    // A request with several attempts occurs several times.
    for (const request of this.#open.values()) {
      if (!request.isOpen) continue;
      if (request.dueMs > nowMs) {
        this.#earliestMs = Math.min(this.#earliestMs, request.dueMs);
        continue;
      }
      if (!request.isPausing) {
        if (!this.#peers.isSuspect(request.node))
          this.#coordinators.unresponsive.add(request.node, nowMs);
        this.#ringUpdater.fetchFromOtherNodes();
      }
      if (nowMs >= request.deadlineMs)
        this.#fail(request, "CLUSTER_TIMEOUT", formatTimeoutMessage(request));
      else if (this.#hasAttemptsLeft(request)) this.#retry(request, nowMs);
      else this.#wakeAt(request, nowMs + this.#limits.attemptTimeoutMs);
    }
  }
}

const CLOSED_MESSAGE = "the client is closed; create a new client";
const FULL_MESSAGE =
  `the client has reached its limit of ${SLOTS} pending request ` +
  "attempts; wait for some to complete";

/** The precision of deadlines, attempts and pauses. */
const TICK_MS = 10;
/** A tick that is delayed by more than this counts as late. */
const LATE_MS = 100;

type OnTick = (nowMs: number, appliesTimeouts: boolean) => void;

/**
 * The only timer for a client's requests. It repeats while any request is pending.
 *
 * Invariants:
 *  I1. While it runs, a tick is due within TICK_MS.
 *  I2. No request times out merely because this process was too busy to read the response: when a
 *      tick is late, input is read first, and the next tick applies the timeouts.
 */
class RequestTicker {
  readonly #runtime: Pick<ClientRuntime, "clock" | "timers">;
  readonly #onTick: OnTick;
  readonly #isNeeded: () => boolean;
  #stop: (() => void) | undefined;
  #dueMs = 0;
  #wasLate = false;

  /** @param isNeeded called after each tick; returns whether to schedule another */
  constructor(
    runtime: Pick<ClientRuntime, "clock" | "timers">,
    onTick: OnTick,
    isNeeded: () => boolean,
  ) {
    this.#runtime = runtime;
    this.#onTick = onTick;
    this.#isNeeded = isNeeded;
  }

  /** Starts the timer, unless it is already running. */
  start(): void {
    if (this.#stop !== undefined) return;
    this.#dueMs = this.#runtime.clock.nowMs() + TICK_MS;
    this.#stop = this.#runtime.timers.after(TICK_MS, this.#tick);
  }

  stop(): void {
    this.#stop?.();
  }

  readonly #tick = (): void => {
    this.#stop = undefined;
    const nowMs = this.#runtime.clock.nowMs();
    // If every tick is late, every second tick applies timeouts anyway.
    this.#wasLate = !this.#wasLate && nowMs > this.#dueMs + LATE_MS;
    this.#onTick(nowMs, !this.#wasLate);
    if (this.#isNeeded()) this.start();
  };
}
