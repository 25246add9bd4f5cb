// Sends the datagrams of a node or client as frames on streams (frame-stream.ts). Each pair of
// processes shares one stream, whichever of them opened it.
//
// Steps:
//  1. `send` queues a datagram for its receiver. The datagrams of one event-loop tick are sent in
//     the next tick, in one frame per receiver. Under load they are held for up to a few ticks, as
//     long as each tick adds more: a frame costs both ends as much as many datagrams.
//  2. A process that has something to send and no stream opens one (handshake.ts).
//  3. If both processes open a stream at the same time, the one opened by the process with the
//     lower name is kept. The other stream is closed by the process that opened it, and its
//     datagrams still arrive.
//  4. When a stream breaks, the datagrams in flight are lost, which datagram semantics allow. The
//     next datagram opens a new stream, after a backoff that doubles with each failure.
//
// Invariants:
//  I1. The handler is never called within `send`.
//  I2. After `close` nothing is sent, delivered or retried.

import { ClusterError } from "../../errors.ts";
import type { NodeId, NodeNetwork, RandomStream } from "../../runtime.ts";
import { NODE_NAME } from "../../wire/bytes.ts";
import { Kind } from "../../wire/message.ts";
import type { Turns } from "../local.ts";
import { shouldKeepBatching } from "./batching.ts";
import type { FrameFields, NodeAddress } from "./definition.ts";
import type { AcceptedStream } from "./frame-stream.ts";
import { Handshake, type HandshakeParts } from "./handshake.ts";
import type { Link } from "./link.ts";
import { Peer } from "./peer.ts";

const RETRY_MS = 50;
const RETRY_MAX_MS = 2000;

type Handler = Parameters<NodeNetwork["onDatagram"]>[0];

export interface GrpcNetworkParts
  extends Pick<
    HandshakeParts,
    "self" | "timers" | "dial" | "onRefused" | "frameObserver" | "openOutbox"
  > {
  readonly clock: { nowMs(): number };
  /** Schedules work for the next tick of the event loop. */
  readonly turns: Pick<Turns, "nextTurn">;
  readonly random: RandomStream;
  /** On a node: creates the first message to a client. */
  readonly welcome?: (isReadOnly: boolean) => string;
  /** Called when a node becomes reachable or unreachable; may report the same state repeatedly. */
  readonly onPeer?: (node: NodeId, isReachable: boolean) => void;
  /** Called after `addresses` has changed. */
  readonly onAddresses?: () => void;
  /** On a client: receives the first message from a node. */
  readonly onWelcome?: (text: string) => void;
}

export class GrpcNetwork implements NodeNetwork {
  readonly #parts: GrpcNetworkParts;
  readonly #handshake: Handshake;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #addressBook = new AddressBook();
  readonly #links = new Set<Link>();
  /** Peers with datagrams to send in the next tick. */
  #peersToFlush: Peer[] = [];
  /** The number of datagrams queued since the last flush: now, and at the previous tick. */
  #queuedCount = 0;
  #previousQueuedCount = 0;
  #batchTicks = 0;
  #handler: Handler = () => {};
  #onLost: (node: NodeId) => void = () => {};
  #isClosed = false;
  readonly connections: NodeNetwork["connections"] = {
    getOneWayMs: () => 0,
    onLost: (handler) => {
      this.#onLost = handler;
    },
    isCongested: (peer) => this.#peers.get(peer)?.isCongested === true,
  };

  constructor(parts: GrpcNetworkParts) {
    this.#parts = parts;
    this.#handshake = new Handshake({
      ...parts,
      onDatagram: (from, datagram, waitedMs) => {
        if (!this.#isClosed) this.#handler(from, datagram, waitedMs);
      },
      onFields: (fields, link) => this.#handleFields(fields, link),
      onCredit: (link) => this.#peers.get(link.other.node)?.flush(),
      onOpen: (link) => this.#onLinkOpen(link),
      onLost: (link) => this.#onLinkLost(link),
    });
    const { node: id, address, sinceMs } = parts.self;
    if (address !== "") this.#addressBook.add([{ id, address, sinceMs }]);
  }

  get addresses(): readonly NodeAddress[] {
    return this.#addressBook.list();
  }

  getAddress(node: NodeId): string | undefined {
    return this.#addressBook.get(node);
  }

  onDatagram(handler: Handler): void {
    this.#handler = handler;
  }

  /** Whether there is a stream to the node. If not, starts to open one, except during a backoff. */
  checkConnection(node: NodeId): boolean {
    const peer = this.#peers.get(node) ?? this.#createPeer(node);
    if (peer.link === undefined && !peer.isDialling) this.#dial(peer, node);
    return peer.link !== undefined;
  }

  send(to: NodeId, datagram: Uint8Array): void {
    const peer = this.#peers.get(to) ?? this.#createPeer(to);
    if (datagram[0] === Kind.finishedWrites) {
      // This report only saves space, so it is not worth opening a stream for.
      if (peer.link === undefined || peer.link.other.lacksFinishedWrites) return;
    }
    if (peer.link === undefined && !peer.isDialling && !this.#dial(peer, to)) return;
    peer.push(datagram);
    this.#queuedCount++;
    if (peer.isFlushScheduled) return;
    peer.isFlushScheduled = true;
    if (this.#peersToFlush.push(peer) === 1) this.#parts.turns.nextTurn(this.#batchOrFlush);
  }

  /** Adds addresses of nodes that are not connected yet. */
  addAddresses(addresses: readonly NodeAddress[]): void {
    this.#handleFields({ addresses });
  }

  /** Connects to the node at an address, and returns its id. Rejects like `Handshake.open`. */
  async connect(address: string): Promise<NodeId> {
    const { other } = await this.#handshake.open(address, undefined);
    return other.node;
  }

  /**
   * Resolves once there is a stream to the node. Unlike `send`, it ignores the backoff. Rejects
   * like `Handshake.open`.
   */
  async reach(node: NodeId): Promise<void> {
    if (this.#peers.get(node)?.link !== undefined) return;
    const address = this.#addressBook.get(node);
    if (address === undefined) {
      throw new ClusterError("CLUSTER_UNAVAILABLE", "its address is unknown: check that it runs");
    }
    await this.#handshake.open(address, node);
  }

  /** Accepts a stream from another process. With `isReadOnly`, a request to change data ends it. */
  accept(stream: AcceptedStream, isReadOnly = false): void {
    this.#handshake.accept(stream, isReadOnly);
  }

  /** Sends the queued datagrams on streams that have credit, and closes all streams. */
  close(): void {
    this.#flush();
    this.#isClosed = true;
    for (const link of this.#links) link.end();
  }

  /**
   * Performs step 1. These ticks do not block on I/O, so they delay an idle process by
   * microseconds.
   */
  readonly #batchOrFlush = (): void => {
    const count = this.#queuedCount;
    if (!shouldKeepBatching(count, this.#previousQueuedCount, this.#batchTicks)) {
      this.#flush();
      return;
    }
    this.#previousQueuedCount = count;
    this.#batchTicks++;
    this.#parts.turns.nextTurn(this.#batchOrFlush);
  };

  #flush(): void {
    this.#queuedCount = 0;
    this.#previousQueuedCount = 0;
    this.#batchTicks = 0;
    const due = this.#peersToFlush;
    this.#peersToFlush = [];
    for (const peer of due) {
      peer.isFlushScheduled = false;
      peer.flush();
    }
  }

  #createPeer(node: NodeId): Peer {
    const peer = new Peer();
    this.#peers.set(node, peer);
    return peer;
  }

  /**
   * Starts to open a stream. Returns false if it cannot, as during the backoff after a failure; the
   * caller then drops the datagram.
   */
  #dial(peer: Peer, node: NodeId): boolean {
    const address = this.#addressBook.get(node);
    const { clock, random } = this.#parts;
    if (this.#isClosed || address === undefined || clock.nowMs() < peer.retryAtMs) return false;
    peer.isDialling = true;
    this.#handshake.open(address, node).then(
      () => {
        peer.isDialling = false;
        peer.failures = 0;
      },
      () => {
        peer.isDialling = false;
        const pauseMs = Math.min(RETRY_MAX_MS, RETRY_MS * 2 ** peer.failures++);
        peer.retryAtMs = clock.nowMs() + pauseMs * (0.5 + 0.5 * random.nextDouble());
        if (peer.link !== undefined) return;
        peer.drop();
        if (this.#isClosed) return;
        this.#parts.onPeer?.(node, false);
        this.#onLost(node);
      },
    );
    return true;
  }

  /** Registers a new link, and resolves simultaneous opens (step 3). */
  #onLinkOpen(link: Link): void {
    const { self, welcome } = this.#parts;
    const { other } = link;
    this.#links.add(link);
    if (this.#isClosed) {
      link.end();
      return;
    }
    const peer = this.#peers.get(other.node) ?? this.#createPeer(other.node);
    const current = peer.link;
    const isRace =
      current !== undefined &&
      current.isDialledHere !== link.isDialledHere &&
      current.other.sinceMs === other.sinceMs;
    const isOursLower = self.node < other.node;
    const keepsCurrent = isRace && current.isDialledHere === isOursLower;
    const isClient = other.address === "";
    link.sendFields({
      addresses: this.addresses,
      ...(isClient && welcome !== undefined ? { welcome: welcome(link.isReadOnly) } : {}),
    });
    if (!isClient) this.#handleFields({ addresses: [{ ...other, id: other.node }] }, link);
    const loser = keepsCurrent ? link : current;
    if (current === undefined) this.#parts.onPeer?.(other.node, true);
    if (!keepsCurrent) peer.link = link;
    if (loser?.isDialledHere) loser.end();
    peer.flush();
  }

  #onLinkLost(link: Link): void {
    this.#links.delete(link);
    const { node, address } = link.other;
    const peer = this.#peers.get(node);
    if (peer?.link !== link) return;
    peer.link = undefined;
    if (!this.#isClosed) this.#parts.onPeer?.(node, false);
    // A client gets a new name when it reconnects, so its entry is of no further use.
    if (address === "") this.#peers.delete(node);
    else if (!this.#isClosed) this.#onLost(node);
  }

  /** Passes on a welcome message, adds addresses, and forwards the new ones to all other peers. */
  #handleFields({ addresses, welcome }: Partial<FrameFields>, from?: Link): void {
    if (welcome) this.#parts.onWelcome?.(welcome);
    // Addresses of nodes are accepted from nodes only.
    if (from?.other.address === "") return;
    const updates = this.#addressBook.add(addresses ?? []);
    if (updates.length === 0) return;
    for (const link of this.#links) if (link !== from) link.sendFields({ addresses: updates });
    this.#parts.onAddresses?.();
  }
}

const ADDRESS = /^[^\s/]+:\d{1,5}$/;

/**
 * Parses the address of a node: `HOST:PORT`, or `CLUSTER@HOST:PORT`, which nodes of other clusters
 * refuse. `cluster` is "" if the text names no cluster.
 */
export function splitAddress(text: string): { readonly cluster: string; readonly address: string } {
  const at = text.lastIndexOf("@");
  return { cluster: text.slice(0, Math.max(0, at)), address: text.slice(at + 1) };
}

/**
 * The addresses of nodes. A process sends each new address to all its peers, so that they have the
 * address of a joining node before they need it.
 */
class AddressBook {
  readonly #byNode = new Map<NodeId, NodeAddress>();

  get(node: NodeId): string | undefined {
    return this.#byNode.get(node)?.address;
  }

  list(): NodeAddress[] {
    return [...this.#byNode.values()];
  }

  /** Adds addresses, and returns those that are new. Malformed addresses are ignored. */
  add(addresses: readonly NodeAddress[]): NodeAddress[] {
    const updates = addresses.filter((entry) => {
      if (!NODE_NAME.test(entry.id) || !ADDRESS.test(entry.address)) return false;
      const known = this.#byNode.get(entry.id);
      return known === undefined || entry.sinceMs > known.sinceMs;
    });
    for (const entry of updates) this.#byNode.set(entry.id, entry);
    return updates;
  }
}
