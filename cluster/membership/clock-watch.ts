// Finds the nodes whose wall clock is wrong. It runs only with a `lww` keyspace, in which such a
// node creates no versions. Every second, each node sends its time to the other members. A clock is
// wrong if it is more than MAX_DRIFT_MS away from most of the others; of two nodes, both are.
//
// A version from a clock that is behind loses to earlier ones, so a node does not wait for the next
// second to learn about its own clock:
//  1. It asks the members whose time it lacks, and they answer at once. So a node that is not in
//     the ring yet, to which nobody sends the time, knows it too.
//  2. It serves only once most members agree with it, all have answered, or START_WAIT_MS is over.
//  3. Until most members agree, it asks each silent one before it sends that one a new version. The
//     answer then precedes the acknowledgement (replication/write-request.ts).
//  4. The times of others are kept relative to the monotonic clock. So if the wall clock jumps
//     back, the next write compares it again, even if the others have fallen silent.

import type { NodeId, Runtime } from "../runtime.ts";
import { MAX_DRIFT_MS } from "../versioning/hybrid-clock.ts";
import { decodeAs, encodeAs, integer } from "../wire/description.ts";

const INTERVAL_MS = 1000;
/** A delay makes a clock seem behind, so the least delayed time of this many intervals counts. */
const INTERVALS = 3;
const START_WAIT_MS = 900;
const START_RETRY_MS = 100;

/**
 * A time that asks for an answer has this keyspace. Releases that do not answer ignore the keyspace
 * of a time, and send theirs within a second anyway.
 */
export const CLOCK_QUESTION = "-clock-question";

export interface WrongClock {
  readonly id: NodeId;
  /** How far the clock is ahead of the other nodes; negative if it is behind. */
  readonly offsetMs: number;
}

interface ClockWatchParts {
  readonly runtime: Runtime;
  /** Returns the other members of the ring. */
  readonly listMembers: () => readonly NodeId[];
  readonly send: (to: NodeId, payload: Uint8Array, isQuestion: boolean) => void;
}

interface PeerClock {
  /** For the last intervals with a message: its wall clock minus this node's monotonic clock. */
  readonly originsMs: number[];
  lastInterval: number;
}

export class ClockWatch {
  /** Whether most members have recently agreed with this node's clock. */
  isConfirmed = false;
  readonly #parts: ClockWatchParts;
  readonly #peers = new Map<NodeId, PeerClock>();
  /** The other members at the last interval, without those whose release sends no time. */
  #members: readonly NodeId[] = [];
  /** Counts intervals instead of time, so that a pause of this process forgets nothing. */
  #interval = 0;
  /** The origins that all peers have last had, in ascending order. */
  #knownOriginsMs: readonly number[] = [];
  /** This node's origin when it was last confirmed. */
  #confirmedOriginMs = Number.NEGATIVE_INFINITY;
  #isOwnWrong = false;
  /** The wall clock when it was last compared. */
  #comparedWallMs = 0;
  readonly #started = Promise.withResolvers<void>();
  #isStarting = false;

  constructor(parts: ClockWatchParts) {
    this.#parts = parts;
  }

  /** Sends this node's time until its timers stop. Resolves when the node may serve (step 2). */
  start(): Promise<void> {
    this.#isStarting = true;
    this.#sendRegularly();
    this.#askWhileStarting(START_WAIT_MS);
    return this.#started.promise;
  }

  /** Ends the wait of `start`. */
  stopWaiting(): void {
    this.#isStarting = false;
    this.#started.resolve();
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, payload: Uint8Array, isQuestion: boolean): void {
    const originMs = decodeAs(integer, payload) - this.#parts.runtime.clock.nowMs();
    const peer = this.#peers.get(from) ?? { originsMs: [], lastInterval: -1 };
    const { originsMs } = peer;
    const sameMs = peer.lastInterval === this.#interval ? originsMs.pop()! : originMs;
    originsMs.push(Math.max(sameMs, originMs));
    if (originsMs.length > INTERVALS) originsMs.shift();
    peer.lastInterval = this.#interval;
    this.#peers.set(from, peer);
    if (isQuestion) this.#sendTime(from, false);
    this.#update();
  }

  /** Performs step 3 for one node. */
  askIfSilent(node: NodeId): void {
    if (!this.#isRecent(node)) this.#sendTime(node, true);
  }

  /**
   * Returns whether this node's clock is wrong, given its present reading (step 4). Hot path: only
   * a reading from before the last comparison causes another one.
   */
  isOwnWrong(wallMs: number): boolean {
    if (wallMs < this.#comparedWallMs) this.#update();
    return this.#isOwnWrong;
  }

  /**
   * Returns the wall clock, unless it is far ahead of most nodes; then returns theirs. Returns
   * undefined if it may be far behind, and so would take every version to be in the future.
   */
  readTrueMs(): number | undefined {
    const { clock } = this.#parts.runtime;
    const wallMs = clock.wallMs();
    const isWrong = this.isOwnWrong(wallMs);
    const known = this.#knownOriginsMs;
    if (known.length === 0) return this.isConfirmed ? wallMs : undefined;
    const othersMs = clock.nowMs() + known[known.length >>> 1]!;
    if (wallMs - othersMs > MAX_DRIFT_MS) return othersMs;
    return isWrong ? undefined : wallMs;
  }

  listWrong(): WrongClock[] {
    const { clock, nodeId } = this.#parts.runtime;
    const origins = this.#listRecentOrigins(clock.wallMs() - clock.nowMs());
    return [...origins.keys()].sort().flatMap((id) => {
      const offsetMs = id === nodeId ? this.#findOwnOffset(origins) : findOffset(id, origins);
      return offsetMs === undefined ? [] : { id, offsetMs: Math.round(offsetMs) };
    });
  }

  #sendRegularly(): void {
    const members = this.#parts.listMembers();
    this.#members = members;
    for (const node of members) {
      this.#sendTime(node, this.#peers.get(node)?.lastInterval !== this.#interval);
    }
    for (const node of this.#peers.keys()) if (!members.includes(node)) this.#peers.delete(node);
    this.#interval++;
    this.#update();
    this.#parts.runtime.timers.after(INTERVAL_MS, () => this.#sendRegularly());
  }

  /** Counts retries instead of time, because no answer is read while a store blocks the thread. */
  #askWhileStarting(leftMs: number): void {
    if (leftMs <= 0) this.stopWaiting();
    if (!this.#isStarting) return;
    this.#parts.runtime.timers.after(START_RETRY_MS, () => {
      this.#update();
      if (this.#isStarting) for (const node of this.#members) this.askIfSilent(node);
      this.#askWhileStarting(leftMs - START_RETRY_MS);
    });
  }

  #sendTime(to: NodeId, isQuestion: boolean): void {
    const { runtime, send } = this.#parts;
    send(to, encodeAs(integer, Math.max(0, Math.floor(runtime.clock.wallMs()))), isQuestion);
  }

  #isRecent(node: NodeId): boolean {
    const peer = this.#peers.get(node);
    return peer !== undefined && this.#interval - peer.lastInterval <= INTERVALS;
  }

  #listRecentOrigins(ownOriginMs: number): Map<NodeId, number> {
    const origins = new Map([[this.#parts.runtime.nodeId, ownOriginMs]]);
    for (const [id, { originsMs }] of this.#peers) {
      if (this.#isRecent(id)) origins.set(id, Math.max(...originsMs));
    }
    return origins;
  }

  #doMostAgree(origins: ReadonlyMap<NodeId, number>): boolean {
    const ownMs = origins.get(this.#parts.runtime.nodeId)!;
    const agreeing = this.#members.filter((node) => {
      return origins.has(node) && Math.abs(origins.get(node)! - ownMs) <= MAX_DRIFT_MS;
    });
    return 2 * (agreeing.length + 1) > this.#members.length + 1;
  }

  /**
   * While too few members respond, the last times of the silent ones still show that this clock is
   * behind, and so does its own time when it was last confirmed. That takes more than half of the
   * voices, so that one peer with a fast clock cannot stop this node by being switched off.
   */
  #findOwnOffset(origins: ReadonlyMap<NodeId, number>): number | undefined {
    const { nodeId } = this.#parts.runtime;
    const recentOffsetMs = findOffset(nodeId, origins);
    if (recentOffsetMs !== undefined || this.#doMostAgree(origins)) return recentOffsetMs;
    const ownMs = origins.get(nodeId)!;
    const voices = [...this.#knownOriginsMs, this.#confirmedOriginMs].filter(Number.isFinite);
    const ahead = voices.filter((ms) => ms - ownMs > MAX_DRIFT_MS);
    return 2 * ahead.length > voices.length + 1 ? ownMs - ahead[ahead.length >>> 1]! : undefined;
  }

  #update(): void {
    const { clock } = this.#parts.runtime;
    const known = [...this.#peers.values()].map(({ originsMs }) => Math.max(...originsMs));
    this.#knownOriginsMs = known.sort((a, b) => a - b);
    this.#comparedWallMs = clock.wallMs();
    const ownOriginMs = this.#comparedWallMs - clock.nowMs();
    const origins = this.#listRecentOrigins(ownOriginMs);
    this.#isOwnWrong = this.#findOwnOffset(origins) !== undefined;
    this.isConfirmed = this.#doMostAgree(origins);
    if (this.isConfirmed && this.#members.length > 0) this.#confirmedOriginMs = ownOriginMs;
    if (!this.#isStarting) return;
    if (this.isConfirmed || this.#members.every((node) => origins.has(node))) this.stopWaiting();
  }
}

/** Returns how far the node's clock is ahead of the others, if at least half of all are far off. */
function findOffset(node: NodeId, origins: ReadonlyMap<NodeId, number>): number | undefined {
  const offsets = [...origins.values()].map((other) => origins.get(node)! - other);
  const far = offsets.filter((ms) => Math.abs(ms) > MAX_DRIFT_MS).sort((a, b) => a - b);
  return 2 * far.length < origins.size ? undefined : far[far.length >>> 1];
}

export function describeWrongClock({ id, offsetMs }: WrongClock): string {
  const seconds = Math.round(Math.abs(offsetMs) / 1000).toLocaleString("en");
  const direction = offsetMs > 0 ? "ahead of" : "behind";
  return `the clock of ${id} is ${seconds} s ${direction} the other nodes`;
}
