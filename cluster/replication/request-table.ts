// Tracks a node's open requests (`RequestTable`), and limits how many it may have (`LoadLimit`).
// Each request has a number, which its responses echo. `SlotTable` looks requests up by number, and
// is used by clients as well.
//
//   number := sequence * SLOTS + slot      the sequence grows with each number that is issued
//
// A Map would create too much long-lived garbage. As entries are added and removed, it repeatedly
// moves to a new backing table, and each old table references its last entries and the next table.
// Once one of them is in the old generation, the entire chain survives until a full collection, and
// the collector copies every short-lived request twice. A SlotTable reuses a slot immediately.
//
// Invariants:
//  I1. A number is reused only after SEQUENCE_MAX others: after 15 days at 100,000 per second. A
//      restarted node begins at a random sequence number, so that late responses to its previous
//      incarnation match no request.
//  I2. A closed number matches nothing, even if another request has reused its slot.
//  I3. While a node's request is open, its `onTick` is called about every TICK_MS.
//  I4. A request that has responded to its client, and is only waiting for an unresponsive replica,
//      never causes another request to be rejected.

import assert from "node:assert";
import type { ClusterErrorCode } from "../errors.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { PeerMonitor } from "../transport/peer-monitor.ts";
import type {
  CoordinateAnswerMessage,
  MergeAnswerMessage,
  ReadAnswerMessage,
  ScanPartAnswerMessage,
} from "../wire/message.ts";
import { MemoryLimit } from "./memory-limit.ts";

/** The maximum number of request numbers that can be open at once. */
export const SLOTS = 2 ** 16;
/** Keeps request numbers within the safe integers. The sequence wraps around here. */
const SEQUENCE_MAX = 2 ** 37;

/** Returns the sequence part of a request number, which grows with each number until it wraps. */
export function getRequestSequence(number: number): number {
  return Math.floor(number / SLOTS);
}

/** Uses `&`, which is exact for all safe integers, because `%` beyond 32 bits is a call into C. */
function getSlot(number: number): number {
  return number & (SLOTS - 1);
}

export class SlotTable<T> {
  /** For each slot: the request number that occupies it, or 0, and the associated value. */
  readonly #numbers: number[] = [];
  readonly #values: (T | undefined)[] = [];
  readonly #free: number[] = [];
  #sequence: number;
  #size = 0;

  /**
   * @param sequence the first sequence number, 1 to 2^37 - 1; random if there was an earlier table
   */
  constructor(sequence: number) {
    this.#sequence = sequence;
  }

  get size(): number {
    return this.#size;
  }

  get isFull(): boolean {
    return this.#size === SLOTS;
  }

  /** Returns a new number, at least SLOTS. Its value is set later. The table must not be full. */
  reserve(): number {
    assert(!this.isFull, "I1: the table of open requests must not be full");
    const slot = this.#free.pop() ?? this.#numbers.push(0) - 1;
    const number = this.#sequence * SLOTS + slot;
    this.#sequence = this.#sequence + 1 < SEQUENCE_MAX ? this.#sequence + 1 : 1;
    this.#numbers[slot] = number;
    this.#size++;
    return number;
  }

  /** Sets the value of a reserved number. */
  set(number: number, value: T): void {
    const slot = getSlot(number);
    assert(this.#numbers[slot] === number, "I2: the request number must still be open");
    this.#values[slot] = value;
  }

  get(number: number): T | undefined {
    const slot = getSlot(number);
    return this.#numbers[slot] === number ? this.#values[slot] : undefined;
  }

  /** Closes a number. Returns whether it was open. */
  delete(number: number): boolean {
    const slot = getSlot(number);
    if (this.#numbers[slot] !== number) return false;
    this.#numbers[slot] = 0;
    this.#values[slot] = undefined;
    this.#free.push(slot);
    this.#size--;
    return true;
  }

  /** Closes all numbers. */
  clear(): void {
    for (let slot = 0; slot < this.#numbers.length; slot++) {
      if (this.#numbers[slot] !== 0) this.delete(this.#numbers[slot]!);
    }
  }

  /** Returns all open values, in the order of slots. */
  values(): T[] {
    return this.#values.filter((value) => value !== undefined);
  }
}

/**
 * The interval at which open requests check the clock, and so the precision of deadlines. They
 * share one timer, because at 150,000 requests per second separate timers would cost more than the
 * requests themselves.
 */
const TICK_MS = 20;
/** Large, so that two incarnations rarely have similar sequence numbers (duplicate-filter.ts). */
const FIRST_SEQUENCE_BOUND = 2 ** 36;

export type ReplicaResponse =
  ReadAnswerMessage | CoordinateAnswerMessage | MergeAnswerMessage | ScanPartAnswerMessage;

/** The reasons for which a node ends all its requests at once. */
export type EndCode = Extract<ClusterErrorCode, "CLUSTER_CLOSED" | "CLUSTER_EPOCH">;

export const REQUEST_END_MESSAGES: Readonly<Record<EndCode, string>> = {
  CLUSTER_CLOSED: "the node is shutting down",
  CLUSTER_EPOCH: "the ring changed during the request; retry it",
};

export interface OpenRequest {
  onResponse(from: NodeId, message: ReplicaResponse): void;
  /**
   * @param isCrowded whether the table is so full that a request that has responded must end (I4)
   */
  onTick(nowMs: number, isCrowded: boolean): void;
  /** Ends the request immediately, because the node is stopping or the ring has changed. */
  onEnd(code: EndCode): void;
}

export class RequestTable {
  /** Knows which replicas do not respond to these requests. */
  readonly peers: PeerMonitor;
  /** Counts the values that these requests have read. */
  readonly memory: MemoryLimit;
  /** The nodes of the ring, which are the only ones worth probing. */
  members: readonly NodeId[] = [];
  readonly #runtime: Runtime;
  readonly #open: SlotTable<OpenRequest>;
  #isTicking = false;
  #isStopped = false;
  #stopTicking: (() => void) | undefined;

  constructor(runtime: Runtime, memory: MemoryLimit) {
    this.#runtime = runtime;
    this.memory = memory;
    this.peers = new PeerMonitor(runtime.network);
    // Responses to an earlier incarnation of this node must not count (I1).
    const random = runtime.random.split("request numbers");
    this.#open = new SlotTable(1 + random.nextBelow(FIRST_SEQUENCE_BOUND));
  }

  get size(): number {
    return this.#open.size;
  }

  /** Whether new requests should be rejected. Open requests may still open sub-requests. */
  get isFull(): boolean {
    return this.#open.size > SLOTS / 2;
  }

  /** Whether so much data is waiting to be sent to the peer that more would be dropped. */
  isCongested(peer: NodeId): boolean {
    return this.#runtime.network.connections?.isCongested?.(peer) === true;
  }

  /** Returns the number of the request, at least 1. */
  open(request: OpenRequest): number {
    const number = this.#open.reserve();
    this.#open.set(number, request);
    if (!this.#isTicking && !this.#isStopped) this.#scheduleTick();
    return number;
  }

  close(number: number): void {
    const wasOpen = this.#open.delete(number);
    assert(wasOpen, "a request must be closed only once");
  }

  dispatchResponse(from: NodeId, message: ReplicaResponse): void {
    this.peers.recordResponse(from);
    this.#open.get(message.number)?.onResponse(from, message);
  }

  /** Resolves when no request is open, or after `maxMs`. */
  async waitUntilEmpty(maxMs: number): Promise<void> {
    const { clock, timers } = this.#runtime;
    const endMs = clock.nowMs() + maxMs;
    while (this.#open.size > 0 && clock.nowMs() < endMs) {
      await new Promise<void>((resolve) => timers.after(TICK_MS, resolve));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTicking?.();
    for (const request of this.#open.values()) request.onEnd("CLUSTER_CLOSED");
  }

  /** Ends all requests after a ring change, because a quorum must share one ring. Clients retry. */
  endAll(): void {
    const open = this.#open.values();
    this.#open.clear();
    for (const request of open) request.onEnd("CLUSTER_EPOCH");
  }

  #scheduleTick(): void {
    this.#isTicking = true;
    this.#stopTicking = this.#runtime.timers.after(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    const nowMs = this.#runtime.clock.nowMs();
    if (this.members.length > 1) this.peers.tick(nowMs, this.members);
    const isCrowded = this.#open.size > SLOTS / 4;
    for (const request of this.#open.values()) request.onTick(nowMs, isCrowded);
    if (this.#open.size > 0) this.#scheduleTick();
    else this.#isTicking = false;
  }
}

// A node limits the number of open client requests, the number of open writes from other
// coordinators, and the bytes that all of them hold (memory-limit.ts). It rejects a request that
// exceeds a limit before doing any work for it, so that an overloaded node still completes the
// requests it has started.
//
// A node may be slower than its settings assume, so it adapts its limit:
//  1. Each message carries its queuing delay. The shortest delay in a time window distinguishes a
//     persistent queue from a short burst (CoDel, RFC 8289).
//  2. If even the shortest delay is too long, the limit drops below that window's peak number of
//     open requests: in proportion to the delay, but by at most half.
//  3. Otherwise the limit grows by a quarter, up to the configured limit.
//
// A fixed limit is not enough, because a slow node needs seconds for REQUESTS_MAX requests. Its
// clients then retry at other nodes, which doubles the load. With only that limit, ten times the
// capacity of the nodes reduced their throughput to 7 % of the maximum.
//
// Invariants:
//  I1. The limit never falls below ACTIVE_MIN, or below the configured limit if that is lower.

const REQUESTS_MAX = 4096;
const REQUEST_BYTES_MAX = 256 * 1024 * 1024;

export interface NodeLimits {
  readonly clients: LoadLimit;
  /** The limit for writes from other coordinators. */
  readonly replicas: LoadLimit;
  readonly memory: MemoryLimit;
}

export function createNodeLimits({
  requestsMax = REQUESTS_MAX,
  requestBytesMax = REQUEST_BYTES_MAX,
}: {
  readonly requestsMax?: number;
  readonly requestBytesMax?: number;
}): NodeLimits {
  const memory = new MemoryLimit(requestBytesMax);
  return {
    clients: new LoadLimit(requestsMax, memory, true),
    replicas: new LoadLimit(requestsMax, memory),
    memory,
  };
}

/**
 * The longest acceptable queuing delay of one message. A request involves several messages, and so
 * several such delays.
 */
const TARGET_DELAY_MS = 200;
const WINDOW_MS = 100;
const ACTIVE_MIN = 64;
const GROWTH = 1.25;

export class LoadLimit {
  readonly #max: number;
  readonly #bytes: MemoryLimit | undefined;
  readonly #isForClients: boolean;
  /** The current limit of open requests. */
  #allowed: number;
  #active = 0;
  #refused = 0;
  /** The end of the current window, its peak number of open requests, and its shortest delay. */
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #peakActive = 0;
  #minDelayMs = Number.POSITIVE_INFINITY;

  /**
   * @param max the maximum number of open requests, at least 1
   * @param bytes the byte counter that all limits of the node share, or undefined for no byte limit
   */
  constructor(max: number, bytes?: MemoryLimit, isForClients = false) {
    assert(Number.isInteger(max) && max >= 1, "the open request limit must be a positive integer");
    this.#max = max;
    this.#allowed = max;
    this.#bytes = bytes;
    this.#isForClients = isForClients;
  }

  /** The number of open requests. */
  get active(): number {
    return this.#active;
  }

  /** How many requests may be open at the moment. */
  get allowed(): number {
    return this.#allowed;
  }

  /** The number of requests rejected since startup. */
  get refused(): number {
    return this.#refused;
  }

  /** Records the queuing delay of a message, and adapts the limit at the end of a window. */
  recordQueueDelay(waitedMs: number, nowMs: number): void {
    if (waitedMs < this.#minDelayMs) this.#minDelayMs = waitedMs;
    if (nowMs < this.#windowEndMs) return;
    const factor = Math.max(0.5, TARGET_DELAY_MS / this.#minDelayMs);
    const allowed = factor < 1 ? this.#peakActive * factor : this.#allowed * GROWTH;
    this.#allowed = Math.min(this.#max, Math.max(ACTIVE_MIN, allowed));
    // After a reduction, delays fall only once open requests have finished, so wait longer.
    this.#windowEndMs = nowMs + WINDOW_MS + (factor < 1 ? 2 * this.#minDelayMs : 0);
    this.#peakActive = this.#active;
    this.#minDelayMs = Number.POSITIVE_INFINITY;
  }

  /** Returns whether the request is admitted. If so, call `leave` once with the same `bytes`. */
  tryEnter(bytes = 0): boolean {
    const isFull = this.#active >= this.#allowed;
    if (isFull || this.#bytes?.tryReserve(bytes, this.#isForClients) === false) {
      this.#refused++;
      return false;
    }
    this.#active++;
    if (this.#active > this.#peakActive) this.#peakActive = this.#active;
    return true;
  }

  /** Counts a request that the caller rejects for some other reason. */
  countRefusal(): void {
    this.#refused++;
  }

  leave(bytes = 0): void {
    assert(this.#active > 0, "leave() was called without a matching tryEnter()");
    this.#bytes?.release(bytes);
    this.#active--;
  }
}
