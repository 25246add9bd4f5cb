// Finds the nodes whose wall clock is wrong. It runs only with a `lww` keyspace, in which such a
// node creates no versions. Every second, each node sends its time to the other members. A clock is
// wrong if it is more than MAX_DRIFT_MS away from most of the others; of two nodes, both are.

import type { NodeId, Runtime } from "../runtime.ts";
import { MAX_DRIFT_MS } from "../versioning/hybrid-clock.ts";
import { decodeAs, encodeAs, integer } from "../wire/description.ts";

const INTERVAL_MS = 1000;
const SAMPLE_AGE_MS_MAX = 3500;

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

export class ClockWatch {
  isOwnWrong = false;
  readonly #parts: ClockWatchParts;
  /** How far each other clock was ahead of this one, and when. */
  readonly #samples = new Map<NodeId, { readonly offsetMs: number; readonly atMs: number }>();

  constructor(parts: ClockWatchParts) {
    this.#parts = parts;
  }

  /** Sends this node's time until its timers stop. */
  start(): void {
    const { runtime, listMembers, send } = this.#parts;
    const payload = encodeAs(integer, Math.max(0, Math.floor(runtime.clock.wallMs())));
    for (const node of listMembers()) {
      if (runtime.network.connections?.isEarlierRelease?.(node) !== true) send(node, payload);
    }
    this.#update();
    runtime.timers.after(INTERVAL_MS, () => this.start());
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, payload: Uint8Array): void {
    const { clock } = this.#parts.runtime;
    const offsetMs = decodeAs(integer, payload) - clock.wallMs();
    this.#samples.set(from, { offsetMs, atMs: clock.nowMs() });
    this.#update();
  }

  listWrong(): WrongClock[] {
    const ids = [this.#parts.runtime.nodeId, ...this.#samples.keys()].sort();
    return ids.flatMap((id) => this.#check(id) ?? []);
  }

  #update(): void {
    const { clock, nodeId } = this.#parts.runtime;
    for (const [node, { atMs }] of this.#samples) {
      if (clock.nowMs() - atMs > SAMPLE_AGE_MS_MAX) this.#samples.delete(node);
    }
    this.isOwnWrong = this.#check(nodeId) !== undefined;
  }

  #check(id: NodeId): WrongClock | undefined {
    const own = this.#samples.get(id)?.offsetMs ?? 0;
    const all = [0, ...[...this.#samples.values()].map(({ offsetMs }) => offsetMs)];
    const far = all.map((other) => own - other).filter((ms) => Math.abs(ms) > MAX_DRIFT_MS);
    if (2 * far.length <= this.#samples.size) return undefined;
    return { id, offsetMs: Math.round(far.sort((a, b) => a - b)[far.length >>> 1]!) };
  }
}

export function describeWrongClock({ id, offsetMs }: WrongClock): string {
  const seconds = Math.round(Math.abs(offsetMs) / 1000).toLocaleString("en");
  const direction = offsetMs > 0 ? "ahead of" : "behind";
  return `the clock of ${id} is ${seconds} s ${direction} the other nodes`;
}
