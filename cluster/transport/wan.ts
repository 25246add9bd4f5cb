// Emulates the distance between data centres for processes that run close together, by holding back
// the datagrams that cross from one centre to another. These are the hops that virtual time delays.
//
// A node delays what it receives, so a datagram on its way survives a crash of its sender, as on a
// real link. Nodes do not know where a client is, so a client delays both directions.
//
// Invariants:
//  I1. A delayed datagram is held for at least `wanMs`, even if a timer fires early.
//  I2. Delayed datagrams keep their order.
//  I3. After `close` nothing is held, and no timer is pending.

import type { Ownership } from "../ownership/ownership.ts";
import type { NodeId, NodeNetwork, Runtime } from "../runtime.ts";

/** The longest one-way delay, in ms. */
export const WAN_MS_MAX = 60_000;

interface WanNetworkParts extends Pick<Runtime, "clock" | "timers" | "network"> {
  /** The one-way delay in ms, above 0. */
  readonly wanMs: number;
  /** The data centre of this process. */
  readonly dc: string;
  readonly isClient: boolean;
  /** Returns the data centre of a peer; undefined if it is unknown, which means no delay. */
  readonly findCentre: (peer: NodeId) => string | undefined;
}

export class WanNetwork implements NodeNetwork {
  readonly #parts: WanNetworkParts;
  /** In the order of their due times, since all have the same delay. */
  readonly #held: { readonly dueMs: number; readonly release: () => void }[] = [];
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(parts: WanNetworkParts) {
    this.#parts = parts;
  }

  get connections(): NodeNetwork["connections"] {
    const { network, wanMs } = this.#parts;
    const getOneWayMs = (node: NodeId): number => (this.#isFar(node) ? wanMs : 0);
    return network.connections && { ...network.connections, getOneWayMs };
  }

  send(to: NodeId, datagram: Uint8Array): void {
    const { network, isClient } = this.#parts;
    if (isClient && this.#isFar(to)) this.#hold(() => network.send(to, datagram));
    else network.send(to, datagram);
  }

  onDatagram(handler: Parameters<NodeNetwork["onDatagram"]>[0]): void {
    this.#parts.network.onDatagram((from, datagram, waitedMs) => {
      if (this.#isFar(from)) this.#hold(() => handler(from, datagram, waitedMs));
      else handler(from, datagram, waitedMs);
    });
  }

  /** Drops the datagrams that are held. The underlying network stays open. */
  close(): void {
    this.#isClosed = true;
    this.#held.length = 0;
    this.#cancelTimer?.();
  }

  #isFar(peer: NodeId): boolean {
    const { dc, findCentre } = this.#parts;
    return (findCentre(peer) ?? dc) !== dc;
  }

  #hold(release: () => void): void {
    if (this.#isClosed) return;
    const { clock, timers, wanMs } = this.#parts;
    this.#held.push({ dueMs: clock.nowMs() + wanMs, release });
    this.#cancelTimer ??= timers.after(wanMs, this.#releaseDue);
  }

  readonly #releaseDue = (): void => {
    const { clock, timers } = this.#parts;
    const nowMs = clock.nowMs();
    const firstLater = this.#held.findIndex(({ dueMs }) => dueMs > nowMs);
    const due = this.#held.splice(0, firstLater < 0 ? this.#held.length : firstLater);
    const [next] = this.#held;
    this.#cancelTimer = next && timers.after(next.dueMs - nowMs, this.#releaseDue);
    for (const { release } of due) if (!this.#isClosed) release();
  };
}

/** Returns the data centre of a node on the current or the next ring, or else undefined. */
export function findNodeCentre({ ring, change }: Ownership, node: NodeId): string | undefined {
  const isNode = ({ id }: { readonly id: NodeId }): boolean => id === node;
  return (ring.nodes.find(isNode) ?? change?.ring.nodes.find(isNode))?.dc;
}
