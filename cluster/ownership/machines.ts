// Tracks the machines that are not in the ring: those about to join, and those to be terminated.
// Only the steward, the node that leads ring changes, has this list. If the steward fails, the
// machines report to its successor, which rebuilds the list.
//
// A new machine is started by the provider, reports its load, and joins in a ring change. A machine
// that is not needed, or that has been removed from the ring, goes through these steps:
//  1. It keeps running for a while: a previous steward may be about to add it, and clients with an
//     old ring get the new ring from it.
//  2. It is dismissed: it promises to take over no more data, which it does only while it is not in
//     the ring.
//  3. Once it holds no more hints for other nodes, the provider terminates it.
//
// Invariants:
//  I1. A node is terminated only after its promise. So no ring change that adds the node, whichever
//      steward decided it, can reach the step in which clients read from it (steward.ts, I1).

import type { RingNode } from "../ring/nodes.ts";
import type { NodeClock, NodeId } from "../runtime.ts";
import type { LoadReport, MachineEvent, ScalingFailedEvent } from "./autoscale-decision.ts";
import type { Provider, Wish } from "./autoscale-settings.ts";

export interface MachinesParts {
  readonly clock: Pick<NodeClock, "nowMs">;
  /** How long a new machine may take to join, and how long an idle one runs before dismissal. */
  readonly graceMs: number;
  readonly provider: Provider;
  readonly dismiss: (node: NodeId) => void;
  readonly onEvent: (event: MachineEvent | ScalingFailedEvent) => void;
}

interface StartingMachine {
  readonly node: RingNode;
  readonly sinceMs: number;
}

/** A node that is neither on the ring nor about to join it. */
interface IdleMachine {
  readonly sinceMs: number;
  /** The last event that was emitted for the node. */
  step: MachineEvent["step"] | undefined;
}

export class MachinePool {
  readonly #parts: MachinesParts;
  readonly #starting = new Map<NodeId, StartingMachine>();
  readonly #idle = new Map<NodeId, IdleMachine>();

  constructor(parts: MachinesParts) {
    this.#parts = parts;
  }

  /** The nodes that were started to join a data centre. */
  listStarting(dc: string): readonly RingNode[] {
    return [...this.#starting.values()].flatMap(({ node }) => (node.dc === dc ? [node] : []));
  }

  /** Returns the started nodes that have reported, or no nodes while some are still expected. */
  listReady(dc: string, reports: ReadonlyMap<NodeId, LoadReport>): readonly RingNode[] {
    const starting = [...this.#starting.values()].filter(({ node }) => node.dc === dc);
    const cutoffMs = this.#parts.clock.nowMs() - this.#parts.graceMs / 2;
    const isAwaited = ({ node, sinceMs }: StartingMachine): boolean =>
      !reports.has(node.id) && sinceMs > cutoffMs;
    if (starting.some(isAwaited)) return [];
    return starting.flatMap(({ node }) => (reports.has(node.id) ? [node] : []));
  }

  async start(count: number, placement: Wish): Promise<void> {
    const started = await this.#callProvider(this.#parts.provider.start(count, placement));
    for (const node of started ?? []) {
      this.#starting.set(node.id, { node, sinceMs: this.#parts.clock.nowMs() });
      this.#emitStep(node.id, "started");
    }
  }

  /** Dismisses and stops idle machines. `reports` has the recent reports of all nodes. */
  async retireIdle(
    members: readonly NodeId[],
    reports: ReadonlyMap<NodeId, LoadReport>,
  ): Promise<void> {
    const { graceMs, dismiss } = this.#parts;
    const nowMs = this.#parts.clock.nowMs();
    this.#expire(members, reports, nowMs);
    for (const [id, { dismissalState }] of reports) {
      if (members.includes(id) || this.#starting.has(id)) continue;
      const idle = this.#idle.getOrInsert(id, { sinceMs: nowMs, step: undefined });
      if (dismissalState === "done") {
        // The last report of a stopped node stays in `reports` for a while.
        if (idle.step !== "stopped") await this.#stop(id, idle);
      } else if (nowMs - idle.sinceMs >= graceMs) {
        // The dismissal is repeated, as messages may be lost.
        dismiss(id);
        if (idle.step === undefined) this.#emitStep(id, "dismissed");
        idle.step = "dismissed";
      }
    }
  }

  /** Clears the pool when another node becomes steward. */
  reset(): void {
    this.#starting.clear();
    this.#idle.clear();
  }

  async #stop(id: NodeId, idle: IdleMachine): Promise<void> {
    const isStopped = await this.#callProvider(this.#parts.provider.stop(id).then(() => true));
    if (isStopped !== true) return;
    idle.step = "stopped";
    this.#emitStep(id, "stopped");
  }

  #expire(
    members: readonly NodeId[],
    reports: ReadonlyMap<NodeId, LoadReport>,
    nowMs: number,
  ): void {
    for (const id of members) this.#starting.delete(id);
    for (const [id, { sinceMs }] of this.#starting) {
      // An earlier steward may have dismissed the machine. The state "open" means not dismissed.
      const isOpen = (reports.get(id)?.dismissalState ?? "open") === "open";
      if (isOpen && nowMs - sinceMs < this.#parts.graceMs) continue;
      this.#starting.delete(id);
      if (!reports.has(id)) this.#emitStep(id, "missing");
    }
    for (const id of this.#idle.keys()) {
      if (members.includes(id) || !reports.has(id)) this.#idle.delete(id);
    }
  }

  /**
   * Awaits a provider call. A failure is reported and returns undefined; a later evaluation
   * retries.
   */
  async #callProvider<T>(work: Promise<T>): Promise<T | undefined> {
    try {
      return await work;
    } catch (error) {
      const message = `the machine provider failed: ${error}`;
      this.#parts.onEvent({ kind: "scaling-failed", atMs: this.#parts.clock.nowMs(), message });
      return undefined;
    }
  }

  #emitStep(node: NodeId, step: MachineEvent["step"]): void {
    this.#parts.onEvent({ kind: "machine", atMs: this.#parts.clock.nowMs(), node, step });
  }
}
