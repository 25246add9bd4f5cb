// Replaces the failure detector of a simulated node. It polls the true state of the simulation, so
// its results lag behind, and it occasionally reports a live node as down on purpose.
//
// A node counts as up if its process is running and neither direction of the link to it is cut.

import type { Liveness } from "../../membership/events.ts";
import type { NodeId, Runtime } from "../../runtime.ts";
import type { World } from "../world/world.ts";

const POLL_MIN_MS = 100;
const POLL_JITTER_MS = 400;

export class OracleLiveness implements Liveness {
  readonly #world: World;
  readonly #runtime: Runtime;
  readonly #down = new Set<NodeId>();
  #listeners: ((node: NodeId, isUp: boolean) => void)[] = [];

  /** A new instance is created every time a node starts. */
  constructor(world: World, runtime: Runtime) {
    this.#world = world;
    this.#runtime = runtime;
    this.#schedulePoll();
  }

  isUp(node: NodeId): boolean {
    return this.#down.size === 0 || !this.#down.has(node);
  }

  onChange(listener: (node: NodeId, isUp: boolean) => void): void {
    this.#listeners = [...this.#listeners, listener];
  }

  #schedulePoll(): void {
    const { timers, random } = this.#runtime;
    timers.after(POLL_MIN_MS + random.nextBelow(POLL_JITTER_MS), () => {
      for (const [node, machine] of this.#world.machines) {
        if (node !== this.#runtime.nodeId) this.#updateStatus(node, machine.isRunning);
      }
      this.#schedulePoll();
    });
  }

  #updateStatus(node: NodeId, isRunning: boolean): void {
    const { nodeId, probes } = this.#runtime;
    const { network } = this.#world;
    const outbound = network.link(nodeId, node);
    const inbound = network.link(node, nodeId);
    const isCut =
      outbound.partitions + outbound.oneWayCuts + inbound.partitions + inbound.oneWayCuts > 0;
    // The buggify point injects a false positive: a live node is reported as down.
    const isUp = isRunning && !isCut && !probes.buggify("a node is taken for dead");
    if (isUp === !this.#down.has(node)) return;
    if (isUp) this.#down.delete(node);
    else this.#down.add(node);
    for (const listener of this.#listeners) listener(node, isUp);
  }
}
