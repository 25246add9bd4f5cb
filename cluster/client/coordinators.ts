// Chooses the coordinator of an attempt: a node that is below its concurrency limit and, if
// possible, responsive.

import type { NodeId, RandomStream } from "../runtime.ts";
import { type ClientMessage, Kind } from "../wire/message.ts";
import type { RequestHabits } from "./options.ts";
import { ConcurrencyLimit, type Pending } from "./pending.ts";
import type { KeyspaceRoutes } from "./routes.ts";

const TURN_BOUND = 2 ** 26;

export class Coordinators {
  readonly silent: SilentNodes;
  readonly #random: RandomStream;
  readonly #isDrawn: boolean;
  readonly #limits = new Map<NodeId, ConcurrencyLimit>();
  #turn: number;

  constructor(random: RandomStream, { attemptTimeoutMs, turns }: RequestHabits) {
    this.silent = new SilentNodes(attemptTimeoutMs);
    this.#random = random;
    this.#isDrawn = turns === "drawn";
    this.#turn = random.nextBelow(TURN_BOUND);
  }

  /** Returns the offset by which the order of the candidates is rotated for a new request. */
  nextTurn({ hasOneCoordinator }: KeyspaceRoutes): number {
    if (hasOneCoordinator) return 0;
    this.#turn = this.#isDrawn ? this.#random.nextBelow(TURN_BOUND) : (this.#turn + 1) % TURN_BOUND;
    return this.#turn;
  }

  limitOf(node: NodeId): ConcurrencyLimit {
    let limit = this.#limits.get(node);
    if (limit === undefined) {
      limit = new ConcurrencyLimit();
      this.#limits.set(node, limit);
    }
    return limit;
  }

  /**
   * Whether all `nodeCount` nodes are at their concurrency limit; a fast check for a long queue.
   */
  areFull(nodes: number): boolean {
    if (this.#limits.size < nodes) return false;
    for (const limit of this.#limits.values()) if (!limit.isFull) return false;
    return true;
  }

  /**
   * Returns the next candidate, preferring responsive nodes; undefined if they are at their limit.
   */
  next(request: Pending, routes: KeyspaceRoutes, nowMs: number): NodeId | undefined {
    const candidates = routes.candidatesOf(keyOf(request.message));
    const { turn, tried, isLocal } = request;
    const end = tried + candidates.count(isLocal);
    let areSilent = true;
    for (let place = tried; place < end; place++) {
      // All further candidates are in other data centres. Before using them, probe a nearby node
      // that was starting or stopping, but only on a first attempt, which still has retries left.
      if (place === candidates.near.length && request.attempts === 0) {
        const back = this.silent.takeTrial(candidates.near, nowMs);
        if (back !== undefined && !this.limitOf(back).isFull) return back;
      }
      const node = candidates.at(turn, place, isLocal);
      if (this.silent.has(node, nowMs)) continue;
      if (!this.limitOf(node).isFull) {
        request.tried = place + 1;
        return node;
      }
      areSilent = false;
      // A second coordinator would compete with the first for ballots.
      if (routes.hasOneCoordinator) break;
    }
    const node = candidates.at(turn, tried, isLocal);
    if (!areSilent || this.limitOf(node).isFull) return undefined;
    request.tried = tried + 1;
    return node;
  }
}

/** Returns the key that determines the coordinator: the first key of a getMany, none for a scan. */
function keyOf(message: ClientMessage): Uint8Array | undefined {
  if (message.kind === Kind.scan) return undefined;
  return message.kind === Kind.getMany ? message.keys[0] : message.key;
}

/** An unresponsive node is avoided for this many attempt timeouts. */
const AWAY_ATTEMPTS = 10;
/**
 * A node that was starting or stopping is probed again after this fraction of an attempt timeout.
 */
const TRIAL_ATTEMPTS = 0.1;

/**
 * Nodes that a client avoids for a while, because they did not respond in time, or rejected a
 * request while starting or stopping. This way only one request waits for a dead node, rather than
 * every request.
 *
 * A node that rejected a request may only have been starting, and may be serving by now. This does
 * not matter while other nearby nodes are available; when the next candidate is in another data
 * centre, such nodes are probed again periodically.
 *
 * Invariants:
 *  I1. A node that responds is no longer avoided.
 *  I2. If all candidates are unresponsive, they are tried anyway.
 */
class SilentNodes {
  readonly #awayMs: number;
  readonly #trialMs: number;
  readonly #untilMs = new Map<NodeId, number>();
  /** The time at which each node that was starting or stopping may be probed again. */
  readonly #trialAtMs = new Map<NodeId, number>();

  constructor(attemptTimeoutMs: number) {
    this.#awayMs = AWAY_ATTEMPTS * attemptTimeoutMs;
    this.#trialMs = TRIAL_ATTEMPTS * attemptTimeoutMs;
  }

  /** Called when a node did not respond in time. */
  add(node: NodeId, nowMs: number): void {
    this.#untilMs.set(node, nowMs + this.#awayMs);
    this.#trialAtMs.delete(node);
  }

  /** Called when a node reported that it is stopping, or has not started yet. */
  addRefusing(node: NodeId, nowMs: number): void {
    this.add(node, nowMs);
    this.#trialAtMs.set(node, nowMs + this.#trialMs);
  }

  /** Called when a node has responded (invariant I1 above). */
  delete(node: NodeId): void {
    this.#untilMs.delete(node);
    this.#trialAtMs.delete(node);
  }

  /** Returns a node that is due to be probed, if any, and postpones its next probe. */
  takeTrial(nodes: readonly NodeId[], nowMs: number): NodeId | undefined {
    if (this.#trialAtMs.size === 0) return undefined;
    const node = nodes.find((each) => nowMs >= (this.#trialAtMs.get(each) ?? Infinity));
    if (node !== undefined) this.#trialAtMs.set(node, nowMs + this.#trialMs);
    return node;
  }

  has(node: NodeId, nowMs: number): boolean {
    const untilMs = this.#untilMs.get(node);
    if (untilMs === undefined) return false;
    if (nowMs < untilMs) return true;
    this.#untilMs.delete(node);
    return false;
  }
}
