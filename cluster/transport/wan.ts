// Emulates the distance between data centres for processes that run close together, by holding back
// the datagrams that cross from one centre to another. These are the hops that virtual time delays.
//
// A node delays what it receives, so a datagram on its way survives a crash of its sender, as on a
// real link. Nodes do not know where a client is, so a client delays both directions.
//
// Invariants:
//  I1. A delayed datagram is held for at least its delay, even if a timer fires early.
//  I2. Datagrams with the same delay keep their order.
//  I3. After `close` nothing is held, and no timer is pending.

import type { Ownership } from "../ownership/ownership.ts";
import type { NodeId, NodeNetwork, Runtime } from "../runtime.ts";

/** The longest one-way delay, in ms. */
export const WAN_MS_MAX = 60_000;

export interface Wan {
  /** The one-way delay between data centres in ms. If pairs have their own, it is the longest. */
  readonly wanMs: number;
  /** The delays of single pairs, by the two names in either order: `eu-us`. */
  readonly wanPairsMs?: Readonly<Record<string, number>> | undefined;
}

export function getCentreDelayMs({ wanMs, wanPairsMs }: Wan, from: string, to: string): number {
  if (from === to) return 0;
  return wanPairsMs?.[`${from}-${to}`] ?? wanPairsMs?.[`${to}-${from}`] ?? wanMs;
}

interface WanNetworkParts extends Wan, Pick<Runtime, "clock" | "timers" | "network"> {
  /** The data centre of this process. */
  readonly dc: string;
  readonly isClient: boolean;
  /** Returns the data centre of a peer; undefined if it is unknown, which means no delay. */
  readonly findCentre: (peer: NodeId) => string | undefined;
}

export class WanNetwork implements NodeNetwork {
  readonly #parts: WanNetworkParts;
  readonly #linesByDelayMs = new Map<number, DelayLine>();
  #isClosed = false;

  constructor(parts: WanNetworkParts) {
    this.#parts = parts;
  }

  get connections(): NodeNetwork["connections"] {
    const { connections } = this.#parts.network;
    return connections && { ...connections, getOneWayMs: (node) => this.#getDelayMs(node) };
  }

  send(to: NodeId, datagram: Uint8Array): void {
    const { network, isClient } = this.#parts;
    const delayMs = isClient ? this.#getDelayMs(to) : 0;
    if (delayMs > 0) this.#hold(delayMs, () => network.send(to, datagram));
    else network.send(to, datagram);
  }

  onDatagram(handler: Parameters<NodeNetwork["onDatagram"]>[0]): void {
    this.#parts.network.onDatagram((from, datagram, waitedMs) => {
      const delayMs = this.#getDelayMs(from);
      if (delayMs > 0) this.#hold(delayMs, () => handler(from, datagram, waitedMs));
      else handler(from, datagram, waitedMs);
    });
  }

  /** Drops the datagrams that are held. The underlying network stays open. */
  close(): void {
    this.#isClosed = true;
    for (const line of this.#linesByDelayMs.values()) line.close();
  }

  #getDelayMs(peer: NodeId): number {
    const { dc, findCentre } = this.#parts;
    return getCentreDelayMs(this.#parts, dc, findCentre(peer) ?? dc);
  }

  #hold(delayMs: number, release: () => void): void {
    if (this.#isClosed) return;
    const createLine = () => new DelayLine(this.#parts, delayMs);
    this.#linesByDelayMs.getOrInsertComputed(delayMs, createLine).hold(release);
  }
}

class DelayLine {
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  readonly #delayMs: number;
  /** In the order of their due times, since all have the same delay. */
  readonly #held: { readonly dueMs: number; readonly release: () => void }[] = [];
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(runtime: Pick<Runtime, "clock" | "timers">, delayMs: number) {
    this.#runtime = runtime;
    this.#delayMs = delayMs;
  }

  hold(release: () => void): void {
    const { clock, timers } = this.#runtime;
    this.#held.push({ dueMs: clock.nowMs() + this.#delayMs, release });
    this.#cancelTimer ??= timers.after(this.#delayMs, this.#releaseDue);
  }

  close(): void {
    this.#isClosed = true;
    this.#held.length = 0;
    this.#cancelTimer?.();
  }

  readonly #releaseDue = (): void => {
    const { clock, timers } = this.#runtime;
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
