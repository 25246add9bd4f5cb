// Adds connections to the simulated network, as benchmarks need them: when a process ends, its
// kernel closes its connections and refuses new ones. The scenarios of `sim` run without them, as
// if every failed host went silent.

import type { NodeId, NodeNetwork, Runtime } from "../../runtime.ts";
import type { World } from "./world.ts";

/** The time that a TCP reset takes within a data centre. */
const RESET_MS = 0.1;

/** Returns the fixed part of the delay between two nodes or clients, in ms. */
type OneWayLookup = (from: NodeId, to: NodeId) => number;

export class SimulatedConnections {
  readonly #world: World;
  readonly #getOneWayMs: OneWayLookup;
  /** For each process: reports a lost connection to it, after a number of one-way trips. */
  readonly #reporters = new Map<NodeId, (lost: NodeId, trips: number) => void>();

  constructor(world: World, getOneWayMs: OneWayLookup) {
    this.#world = world;
    this.#getOneWayMs = getOneWayMs;
  }

  /** Returns the runtime of a node or a client with a network that reports lost connections. */
  attach<R extends Pick<Runtime, "nodeId" | "timers" | "network">>(runtime: R): R {
    const { nodeId, timers, network: datagrams } = runtime;
    let onLost = (_node: NodeId): void => {};
    const reportLost = (lost: NodeId, trips: number): void => {
      const tripMs = RESET_MS + this.#getOneWayMs(lost, nodeId);
      timers.after(trips * tripMs, () => onLost(lost));
    };
    this.#reporters.set(nodeId, reportLost);
    const network: NodeNetwork = {
      send: (to, datagram) => {
        const machine = this.#world.machines.get(to);
        // All machines first start at the same instant, before any datagram can arrive.
        if (machine?.isRunning === false && machine.starts > 0) reportLost(to, 2);
        else datagrams.send(to, datagram);
      },
      onDatagram: (handler) => datagrams.onDatagram(handler),
      connections: {
        getOneWayMs: (node) => this.#getOneWayMs(nodeId, node),
        onLost: (handler) => {
          onLost = handler;
        },
      },
    };
    return { ...runtime, network };
  }

  /** Breaks the connections of a node whose process has ended. */
  breakAll(node: NodeId): void {
    for (const [other, reportLost] of this.#reporters) if (other !== node) reportLost(node, 1);
  }
}
