// An in-process network for several nodes and clients, which passes datagrams by reference.
//
// Steps:
//  1. `send` queues a datagram, and schedules a microtask if none is scheduled.
//  2. The microtask runs one round: it delivers, in order, the datagrams that were queued when it
//     began. Later ones wait for the next microtask, so that promise continuations run in between,
//     and an engine commits the writes of one round as a group.
//  3. After `DELIVERIES_MAX` deliveries the next round waits for the next event-loop tick, so that
//     timers, files and sockets are not starved under load.
//
// Invariants:
//  I1. Every datagram to a node that stays attached is delivered once, in the order of sending, and
//      never within the call of `send`.
//  I2. A detached node neither sends nor receives. A later node of the same name gets none of its
//      datagrams.
//  I3. While datagrams are queued, exactly one round is running or scheduled.

import assert from "node:assert";
import type { NodeId, NodeNetwork } from "../runtime.ts";

/** Schedules callbacks in the current tick (iteration) of the event loop, or in the next one. */
export interface Turns {
  /** Runs the callback in the current tick, after the microtasks that are already queued. */
  microtask(callback: () => void): void;
  /** Runs the callback in the next tick of the event loop, like `setImmediate`. */
  nextTurn(callback: () => void): void;
}

/** The number of deliveries before yielding to the event loop; they take about a millisecond. */
const DELIVERIES_MAX = 1024;
const INITIAL_CAPACITY = 256;

type Handler = (from: NodeId, datagram: Uint8Array) => void;

class Port implements NodeNetwork {
  readonly node: NodeId;
  readonly #enqueue: (from: Port, to: NodeId, datagram: Uint8Array) => void;
  handler: Handler | undefined;
  isAttached = true;

  constructor(node: NodeId, enqueue: (from: Port, to: NodeId, datagram: Uint8Array) => void) {
    this.node = node;
    this.#enqueue = enqueue;
  }

  send(to: NodeId, datagram: Uint8Array): void {
    this.#enqueue(this, to, datagram);
  }

  onDatagram(handler: Handler): void {
    if (this.isAttached) this.handler = handler;
  }
}

/**
 * A ring buffer of queued datagrams. It uses three parallel arrays, to avoid allocating an object
 * per datagram.
 */
class Queue {
  #ports: (Port | undefined)[] = new Array<Port | undefined>(INITIAL_CAPACITY).fill(undefined);
  #senders: (NodeId | undefined)[] = new Array<NodeId | undefined>(INITIAL_CAPACITY).fill(
    undefined,
  );
  #datagrams: (Uint8Array | undefined)[] = new Array<Uint8Array | undefined>(INITIAL_CAPACITY).fill(
    undefined,
  );
  #head = 0;
  count = 0;

  push(port: Port, from: NodeId, datagram: Uint8Array): void {
    if (this.count === this.#ports.length) this.#grow();
    const at = (this.#head + this.count++) & (this.#ports.length - 1);
    this.#ports[at] = port;
    this.#senders[at] = from;
    this.#datagrams[at] = datagram;
  }

  /** Passes the oldest datagram to its handler, if there is one. */
  deliver(): void {
    const at = this.#head;
    const { handler } = this.#ports[at]!;
    const from = this.#senders[at]!;
    const datagram = this.#datagrams[at]!;
    this.#ports[at] = undefined;
    this.#datagrams[at] = undefined;
    this.#head = (at + 1) & (this.#ports.length - 1);
    this.count--;
    handler?.(from, datagram);
  }

  /** Doubles the capacity, which stays a power of two. */
  #grow(): void {
    const grow = <T>(old: readonly T[]): (T | undefined)[] => {
      const grown = new Array<T | undefined>(2 * old.length).fill(undefined);
      for (let i = 0; i < old.length; i++) grown[i] = old[(this.#head + i) & (old.length - 1)];
      return grown;
    };
    this.#ports = grow(this.#ports);
    this.#senders = grow(this.#senders);
    this.#datagrams = grow(this.#datagrams);
    this.#head = 0;
  }
}

export class LocalNetwork {
  readonly #scheduler: Turns;
  readonly #ports = new Map<NodeId, Port>();
  readonly #queue = new Queue();
  #isScheduled = false;
  /** The number of deliveries left before yielding to the event loop. */
  #deliveriesLeft = DELIVERIES_MAX;

  constructor(scheduler: Turns) {
    this.#scheduler = scheduler;
  }

  /** Attaches a node or client, and returns its network. The name must not be attached already. */
  networkOf(node: NodeId): NodeNetwork {
    assert(!this.#ports.has(node), `${node} is already attached`);
    const port = new Port(node, this.#enqueue);
    this.#ports.set(node, port);
    return port;
  }

  /** Disconnects the node as if its process had exited; does nothing if it is not attached. */
  detach(node: NodeId): void {
    const port = this.#ports.get(node);
    if (port === undefined) return;
    port.isAttached = false;
    port.handler = undefined;
    this.#ports.delete(node);
  }

  readonly #enqueue = (from: Port, to: NodeId, datagram: Uint8Array): void => {
    const port = this.#ports.get(to);
    if (port === undefined || !from.isAttached) return;
    this.#queue.push(port, from.node, datagram);
    if (!this.#isScheduled) this.#schedule();
  };

  #schedule(): void {
    this.#isScheduled = true;
    if (this.#deliveriesLeft > 0) this.#scheduler.microtask(this.#runRound);
    else this.#scheduler.nextTurn(this.#runRoundAfterYield);
  }

  readonly #runRoundAfterYield = (): void => {
    this.#deliveriesLeft = DELIVERIES_MAX;
    this.#runRound();
  };

  readonly #runRound = (): void => {
    assert(this.#isScheduled, "I3: a delivery round runs only after it was scheduled");
    const queue = this.#queue;
    let remaining = Math.min(queue.count, this.#deliveriesLeft);
    this.#deliveriesLeft -= remaining;
    try {
      while (remaining-- > 0) queue.deliver();
    } finally {
      // This also runs when a handler throws, so that the other datagrams are delivered.
      this.#isScheduled = false;
      if (queue.count > 0) this.#schedule();
    }
  };
}
