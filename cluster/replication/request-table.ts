// The requests that a node has open (`RequestTable`), and how many it may have open (`LoadLimit`).
// Each request has a number, which answers repeat. `SlotTable` finds the request by it, for clients
// as well.
//
//   number := turn * SLOTS + slot      the turn grows with each number that is given out
//
// A Map would leave too much behind. When entries come and go, it moves to a new table again and
// again, and each old table refers to its last entries and to the next table. Once one of them is
// in the old part of the heap, all of that stays until the whole heap is collected, and the
// collector copies every short-lived request twice. Here the next request reuses the slot at once.
//
// Invariants:
//  I1. A number is given out again only after TURNS_MAX others: at 100,000 per second, after 15
//      days. The next run of a node begins at a random turn, so that late answers to this run find
//      no request there.
//  I2. A closed number finds nothing, even when another request has its slot.
//  I3. While a request of a node is open, its `onTick` is called about every TICK_MS.
//  I4. A request that was answered, and only waits for a silent replica, keeps no other request
//      out.

import assert from "node:assert";
import type { ClusterErrorCode } from "../errors.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type {
  CoordinateAnswerMessage,
  MergeAnswerMessage,
  ReadAnswerMessage,
  ScanPartAnswerMessage,
} from "../wire/message.ts";

/** The maximum number of open numbers. */
export const SLOTS = 2 ** 16;
/** Keeps numbers within the safe integers. The first turn follows the last one. */
const TURNS_MAX = 2 ** 37;

/** Returns the turn of a number. It grows with each number of a table, up to the last turn. */
export function turnOf(number: number): number {
  return Math.floor(number / SLOTS);
}

/** `&` is exact for all safe integers, and `%` of one beyond 32 bits is a call into C. */
function slotOf(number: number): number {
  return number & (SLOTS - 1);
}

export class SlotTable<T> {
  /** The number that occupies each slot, or 0, and the value of that number. */
  readonly #numbers: number[] = [];
  readonly #values: (T | undefined)[] = [];
  readonly #free: number[] = [];
  #turn: number;
  #size = 0;

  /** @param turn the first turn, 1 to 2^37 - 1; random if an earlier table had numbers */
  constructor(turn: number) {
    this.#turn = turn;
  }

  get size(): number {
    return this.#size;
  }

  get isFull(): boolean {
    return this.#size === SLOTS;
  }

  /** Returns a new number, at least SLOTS. Its value is set later. The table must not be full. */
  reserve(): number {
    assert(!this.isFull, "I1: there is a number left");
    const slot = this.#free.pop() ?? this.#numbers.push(0) - 1;
    const number = this.#turn * SLOTS + slot;
    this.#turn = this.#turn + 1 < TURNS_MAX ? this.#turn + 1 : 1;
    this.#numbers[slot] = number;
    this.#size++;
    return number;
  }

  /** Sets the value of a reserved number. */
  set(number: number, value: T): void {
    const slot = slotOf(number);
    assert(this.#numbers[slot] === number, "I2: the number is open");
    this.#values[slot] = value;
  }

  get(number: number): T | undefined {
    const slot = slotOf(number);
    return this.#numbers[slot] === number ? this.#values[slot] : undefined;
  }

  /** Closes a number. Returns whether it was open. */
  delete(number: number): boolean {
    const slot = slotOf(number);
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

/** The interval at which open requests check the clock, and so the precision of deadlines. */
const TICK_MS = 20;
/** Large, so that the turns of two runs are hardly ever close to each other (recent-copies.ts). */
const START_BOUND = 2 ** 36;

export type ReplicaAnswer =
  | ReadAnswerMessage
  | CoordinateAnswerMessage
  | MergeAnswerMessage
  | ScanPartAnswerMessage;

/** The reasons for which a node ends all its requests at once. */
export type EndCode = Extract<ClusterErrorCode, "CLUSTER_CLOSED" | "CLUSTER_EPOCH">;

export const END_TEXTS: Readonly<Record<EndCode, string>> = {
  CLUSTER_CLOSED: "the node stops",
  CLUSTER_EPOCH: "the ring has changed under way: ask again",
};

export interface OpenRequest {
  onAnswer(from: NodeId, message: ReplicaAnswer): void;
  /** @param isCrowded whether a request that was answered must end now (I4) */
  onTick(nowMs: number, isCrowded: boolean): void;
  /** Ends the request at once, since the node stops, or has another ring. */
  onEnd(code: EndCode): void;
}

export class RequestTable {
  readonly #runtime: Runtime;
  readonly #open: SlotTable<OpenRequest>;
  #isTicking = false;
  #stopTicking: (() => void) | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    // Answers to an earlier run must not count (I1).
    const random = runtime.random.split("request numbers");
    this.#open = new SlotTable(1 + random.nextBelow(START_BOUND));
  }

  get size(): number {
    return this.#open.size;
  }

  /** Whether new requests should be refused. Open ones may still open others. */
  get isFull(): boolean {
    return this.#open.size > SLOTS / 2;
  }

  /** Returns the number of the request, at least 1. */
  open(request: OpenRequest): number {
    const number = this.#open.reserve();
    this.#open.set(number, request);
    if (!this.#isTicking) this.#tickLater();
    return number;
  }

  close(number: number): void {
    const wasOpen = this.#open.delete(number);
    assert(wasOpen, "a request is closed once");
  }

  answer(from: NodeId, message: ReplicaAnswer): void {
    this.#open.get(message.number)?.onAnswer(from, message);
  }

  /** Resolves when no request is open, or after `maxMs`. */
  async settled(maxMs: number): Promise<void> {
    const { clock, timers } = this.#runtime;
    const endMs = clock.nowMs() + maxMs;
    while (this.#open.size > 0 && clock.nowMs() < endMs) {
      await new Promise<void>((resolve) => timers.after(TICK_MS, resolve));
    }
  }

  stop(): void {
    this.#stopTicking?.();
    for (const request of this.#open.values()) request.onEnd("CLUSTER_CLOSED");
  }

  /** Ends all requests, since replicas of a quorum must know the same ring: clients ask again. */
  endAll(): void {
    const open = this.#open.values();
    this.#open.clear();
    for (const request of open) request.onEnd("CLUSTER_EPOCH");
  }

  #tickLater(): void {
    this.#isTicking = true;
    this.#stopTicking = this.#runtime.timers.after(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    const nowMs = this.#runtime.clock.nowMs();
    const isCrowded = this.#open.size > SLOTS / 4;
    for (const request of this.#open.values()) request.onTick(nowMs, isCrowded);
    if (this.#open.size > 0) this.#tickLater();
    else this.#isTicking = false;
  }
}

// A node limits how many requests of clients it has open, how many writes of other coordinators,
// and how many bytes both hold together. It refuses a request over a limit before it does any work
// for it, so that an overloaded node still answers what it has begun.
//
// A node may be slower than its settings assume, and then lowers its limit by itself:
//  1. Each message tells how long it lay unread. The shortest wait of a window tells a standing
//     queue from a short burst (CoDel, RFC 8289).
//  2. If even the shortest wait is too long, fewer may be open than were in that window: in
//     proportion to the wait, but at least half as many.
//  3. Otherwise it grows by a quarter, up to the limit of the settings.
//
// Invariants:
//  I1. The limit never falls below ACTIVE_MIN, or below that of the settings if it is lower.
//  I2. Clients get only a part of the bytes. The rest is for writes of other nodes, which have
//      already begun them.
//  I3. A write that is larger than its part of the bytes is let in when nothing else is held;
//      otherwise it never would be.

const REQUESTS_MAX = 4096;
const REQUEST_BYTES_MAX = 256 * 1024 * 1024;

export interface NodeLimits {
  readonly clients: LoadLimit;
  /** The limit for writes of other coordinators. */
  readonly replicas: LoadLimit;
}

export function limitsOfNode({
  requestsMax = REQUESTS_MAX,
  requestBytesMax = REQUEST_BYTES_MAX,
}: {
  readonly requestsMax?: number;
  readonly requestBytesMax?: number;
}): NodeLimits {
  const bytes = new HeldBytes(requestBytesMax);
  return {
    clients: new LoadLimit(requestsMax, bytes, true),
    replicas: new LoadLimit(requestsMax, bytes),
  };
}

/** The longest acceptable wait for one turn of the event loop. A request waits for several. */
const WAITED_MS = 200;
const WINDOW_MS = 100;
const ACTIVE_MIN = 64;
const GROWTH = 1.25;

export class LoadLimit {
  readonly #max: number;
  readonly #bytes: HeldBytes | undefined;
  readonly #isOfClients: boolean;
  /** The current limit of open requests. */
  #allowed: number;
  #active = 0;
  #refused = 0;
  /** The end of this window, its maximum of open requests, and its shortest wait. */
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #activeMost = 0;
  #leastMs = Number.POSITIVE_INFINITY;

  /**
   * @param max the maximum number of open requests, at least 1
   * @param bytes counts the bytes of all limits of the node; undefined for no limit of bytes
   */
  constructor(max: number, bytes?: HeldBytes, isOfClients = false) {
    assert(Number.isInteger(max) && max >= 1, "a limit is an integer from 1");
    this.#max = max;
    this.#allowed = max;
    this.#bytes = bytes;
    this.#isOfClients = isOfClients;
  }

  /** The number of open requests. */
  get active(): number {
    return this.#active;
  }

  /** The number of refused requests since the start. */
  get refused(): number {
    return this.#refused;
  }

  /** Records how long a message waited unread. */
  waited(waitedMs: number, nowMs: number): void {
    if (waitedMs < this.#leastMs) this.#leastMs = waitedMs;
    if (nowMs < this.#windowEndMs) return;
    const share = Math.max(0.5, WAITED_MS / this.#leastMs);
    const allowed = share < 1 ? this.#activeMost * share : this.#allowed * GROWTH;
    this.#allowed = Math.min(this.#max, Math.max(ACTIVE_MIN, allowed));
    // Waits become shorter only after open requests have ended.
    this.#windowEndMs = nowMs + WINDOW_MS + (share < 1 ? 2 * this.#leastMs : 0);
    this.#activeMost = this.#active;
    this.#leastMs = Number.POSITIVE_INFINITY;
  }

  /** Returns whether there was room. If so, `leave` must follow once, with the same `bytes`. */
  tryEnter(bytes = 0): boolean {
    const isFull = this.#active >= this.#allowed;
    if (isFull || this.#bytes?.tryTake(bytes, this.#isOfClients) === false) {
      this.#refused++;
      return false;
    }
    this.#active++;
    if (this.#active > this.#activeMost) this.#activeMost = this.#active;
    return true;
  }

  /** Counts a request that the caller refuses for a reason of its own. */
  refuse(): void {
    this.#refused++;
  }

  leave(bytes = 0): void {
    assert(this.#active > 0, "only who has entered leaves");
    this.#bytes?.give(bytes);
    this.#active--;
  }
}

const CLIENTS_SHARE = 0.5;

/** Returns how many bytes a write holds while it is open. */
export function writeBytesOf(key: Uint8Array, value: Uint8Array | undefined): number {
  return key.length + (value === undefined ? 0 : value.length);
}

/** Limits the memory of open writes, which a few large ones can fill as well as many small ones. */
export class HeldBytes {
  readonly #max: number;
  #held = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns whether there was room. If so, `give` must follow once, with the same `bytes`. */
  tryTake(bytes: number, isClient: boolean): boolean {
    const max = isClient ? CLIENTS_SHARE * this.#max : this.#max;
    if (bytes > 0 && this.#held > 0 && this.#held + bytes > max) return false;
    this.#held += bytes;
    return true;
  }

  give(bytes: number): void {
    assert(this.#held >= bytes, "only what was taken is given back");
    this.#held -= bytes;
  }
}
