// Finds the nodes whose wall clock is wrong. It runs only with a `lww` keyspace, in which such a
// node creates no versions. Every second, each node sends its time to the other members. A clock is
// wrong if it is more than MAX_DRIFT_MS away from most of the others; of two nodes, both are.

import type { NodeId, Runtime } from "../runtime.ts";
import { MAX_DRIFT_MS } from "../versioning/hybrid-clock.ts";
import { decodeAs, encodeAs, integer } from "../wire/description.ts";

const INTERVAL_MS = 1000;
/** A delay makes a clock seem behind, so the least delayed time of this many intervals counts. */
const INTERVALS = 3;

export interface WrongClock {
  readonly id: NodeId;
  /** How far the clock is ahead of the other nodes; negative if it is behind. */
  readonly offsetMs: number;
}

interface ClockWatchParts {
  readonly runtime: Runtime;
  /** Returns the other members of the ring. */
  readonly listMembers: () => readonly NodeId[];
  readonly send: (to: NodeId, payload: Uint8Array) => void;
}

interface PeerClock {
  /** For the last intervals with a message: its wall clock minus this node's monotonic clock. */
  readonly originsMs: number[];
  lastInterval: number;
}

export class ClockWatch {
  isOwnWrong = false;
  readonly #parts: ClockWatchParts;
  readonly #peers = new Map<NodeId, PeerClock>();
  /** Counts intervals instead of time, so that a pause of this process forgets nothing. */
  #interval = 0;
  /** The origins that all peers have last had, in ascending order. */
  #knownOriginsMs: readonly number[] = [];

  constructor(parts: ClockWatchParts) {
    this.#parts = parts;
  }

  /** Sends this node's time until its timers stop. */
  start(): void {
    const { runtime, listMembers, send } = this.#parts;
    const payload = encodeAs(integer, Math.max(0, Math.floor(runtime.clock.wallMs())));
    const members = listMembers();
    for (const node of members) {
      if (runtime.network.connections?.isEarlierRelease?.(node) !== true) send(node, payload);
    }
    for (const node of this.#peers.keys()) if (!members.includes(node)) this.#peers.delete(node);
    this.#interval++;
    this.#update();
    runtime.timers.after(INTERVAL_MS, () => this.start());
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, payload: Uint8Array): void {
    const originMs = decodeAs(integer, payload) - this.#parts.runtime.clock.nowMs();
    const peer = this.#peers.get(from) ?? { originsMs: [], lastInterval: -1 };
    const { originsMs } = peer;
    const sameMs = peer.lastInterval === this.#interval ? originsMs.pop()! : originMs;
    if (originsMs.push(Math.max(sameMs, originMs)) > INTERVALS) originsMs.shift();
    peer.lastInterval = this.#interval;
    this.#peers.set(from, peer);
    this.#update();
  }

  /** Returns the wall clock, unless it is far ahead of most nodes; then returns theirs. */
  readTrueMs(): number {
    const { clock } = this.#parts.runtime;
    const known = this.#knownOriginsMs;
    const wallMs = clock.wallMs();
    const othersMs = clock.nowMs() + (known[known.length >>> 1] ?? Number.POSITIVE_INFINITY);
    return wallMs - othersMs > MAX_DRIFT_MS ? othersMs : wallMs;
  }

  listWrong(): WrongClock[] {
    const { clock, nodeId } = this.#parts.runtime;
    const origins = new Map([[nodeId, clock.wallMs() - clock.nowMs()]]);
    for (const [id, { originsMs, lastInterval }] of this.#peers) {
      if (this.#interval - lastInterval <= INTERVALS) origins.set(id, Math.max(...originsMs));
    }
    return [...origins.keys()].sort().flatMap((id) => {
      const offsets = [...origins.values()].map((other) => origins.get(id)! - other);
      const far = offsets.filter((ms) => Math.abs(ms) > MAX_DRIFT_MS).sort((a, b) => a - b);
      if (2 * far.length < origins.size) return [];
      return { id, offsetMs: Math.round(far[far.length >>> 1]!) };
    });
  }

  #update(): void {
    const known = [...this.#peers.values()].map(({ originsMs }) => Math.max(...originsMs));
    this.#knownOriginsMs = known.sort((a, b) => a - b);
    this.isOwnWrong = this.listWrong().some(({ id }) => id === this.#parts.runtime.nodeId);
  }
}

export function describeWrongClock({ id, offsetMs }: WrongClock): string {
  const seconds = Math.round(Math.abs(offsetMs) / 1000).toLocaleString("en");
  const direction = offsetMs > 0 ? "ahead of" : "behind";
  return `the clock of ${id} is ${seconds} s ${direction} the other nodes`;
}
