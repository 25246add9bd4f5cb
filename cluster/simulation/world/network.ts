// A simulated datagram network between nodes. The seed and the faults determine whether a datagram
// is lost, delayed, duplicated or reordered.
//
// Steps of `send`:
//  1. The datagram is dropped if the link is cut, or by a random loss.
//  2. A random delay is chosen. Slow nodes multiply it, other data centres add their distance, and
//     a clogged link holds the datagram until the clog ends.
//  3. Sometimes a duplicate is sent with a delay of its own.
//  4. After the delay the datagram is delivered, if the receiver is running.
//
// Delays come from tables of quantiles with linear interpolation. This needs only integers and no
// logarithm, so the result is the same on every machine.
//
// Invariants:
//  I1. Every delivered datagram was sent, and is unchanged.

import assert from "node:assert";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { FaultCounts } from "./faults.ts";
import type { EventKind, Scheduler } from "./scheduler.ts";
import type { Distance } from "./wan.ts";

/**
 * The state of one directed link. A fault adds to these fields, and subtracts the same when it
 * ends.
 */
export interface LinkState {
  /** The percentages are integers, so that each change can be reverted exactly. */
  lossPercent: number;
  duplicatePercent: number;
  /** The percentage of datagrams that take ten times as long, so that later ones overtake them. */
  reorderPercent: number;
  /**
   * The number of partitions that cut the link; `oneWayCuts` counts cuts of this direction only.
   */
  partitions: number;
  oneWayCuts: number;
  cloggedUntilUs: number;
}

class Link implements LinkState {
  lossPercent = 0;
  duplicatePercent = 0;
  reorderPercent = 0;
  partitions = 0;
  oneWayCuts = 0;
  cloggedUntilUs = 0;
  readonly random: RandomStream;
  readonly distance: Distance | undefined;
  sent = 0;
  lastDelivered = 0;

  constructor(random: RandomStream, distance: Distance | undefined) {
    this.random = random;
    this.distance = distance;
  }

  /**
   * Draws the additional delay to another data centre. Jitter is squared, so long delays are rare.
   */
  drawWanDelayUs(): number {
    if (this.distance === undefined) return 0;
    const { oneWayMs, jitterMs } = this.distance;
    return Math.round(1000 * (oneWayMs + jitterMs * this.random.nextDouble() ** 2));
  }
}

/** The distance between two nodes or clients; undefined within one data centre. */
export type DistanceLookup = (from: NodeId, to: NodeId) => Distance | undefined;

/**
 * Returns the delay of a datagram in microseconds, excluding distance and faults, or undefined to
 * use the default, which models machines in one rack.
 */
export type DelayModel = (
  from: NodeId,
  to: NodeId,
  datagram: Uint8Array,
  random: RandomStream,
) => number | undefined;

/** Receives a datagram, and returns whether the receiver was running. */
type Receiver = (from: NodeId, datagram: Uint8Array) => boolean;

export class SimulatedNetwork {
  readonly #scheduler: Scheduler;
  readonly #random: RandomStream;
  readonly #counts: FaultCounts;
  readonly #getDistance: DistanceLookup;
  readonly #getDelayUs: DelayModel;
  readonly #links = new Map<NodeId, Map<NodeId, Link>>();
  readonly #receivers = new Map<NodeId, { receive: Receiver; kind: EventKind }>();
  readonly #slowness = new Map<NodeId, number>();
  delivered = 0;

  constructor(
    scheduler: Scheduler,
    random: RandomStream,
    counts: FaultCounts,
    getDistance: DistanceLookup = () => undefined,
    getDelayUs: DelayModel = () => undefined,
  ) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#counts = counts;
    this.#getDistance = getDistance;
    this.#getDelayUs = getDelayUs;
  }

  /**
   * Registers a node. Pass `plain` as `kind` if `receive` leaves no pending promises, so that the
   * scheduler need not drain the microtask queue after it.
   */
  attach(node: NodeId, receive: Receiver, kind: EventKind = "promises"): void {
    this.#receivers.set(node, { receive, kind });
  }

  link(from: NodeId, to: NodeId): LinkState {
    return this.#link(from, to);
  }

  /** Adds to the multiplier for the node's delays; a negative value reverts this. */
  addSlowness(node: NodeId, times: number): void {
    this.#slowness.set(node, this.#getSlowness(node) + times);
  }

  /** Returns the multiplier for all delays of the node. */
  #getSlowness(node: NodeId): number {
    return this.#slowness.get(node) ?? 1;
  }

  /** All nodes and clients, in the order in which they were attached. */
  get nodes(): readonly NodeId[] {
    return [...this.#receivers.keys()];
  }

  /** Sends a datagram. Pass `once` as `copies` to prevent it from being duplicated. */
  send(from: NodeId, to: NodeId, datagram: Uint8Array, copies: "any" | "once" = "any"): void {
    const link = this.#link(from, to);
    if (link.partitions + link.oneWayCuts > 0) {
      this.#counts.add(link.partitions > 0 ? "partition" : "one-way");
      return;
    }
    if (this.#drawChance(link, link.lossPercent)) {
      this.#counts.add("loss");
      return;
    }
    this.#deliver(link, from, to, datagram);
    if (copies === "any" && this.#drawChance(link, link.duplicatePercent)) {
      this.#counts.add("duplicate");
      this.#deliver(link, from, to, datagram);
    }
  }

  /**
   * Returns true with the given probability. At 0 percent it draws no random number, so that other
   * random decisions stay the same.
   */
  #drawChance(link: Link, percent: number): boolean {
    return percent > 0 && link.random.nextBelow(100) < percent;
  }

  #deliver(link: Link, from: NodeId, to: NodeId, datagram: Uint8Array): void {
    const slowness = Math.max(this.#getSlowness(from), this.#getSlowness(to));
    const customDelayUs = this.#getDelayUs(from, to, datagram, link.random);
    let delayUs = (customDelayUs ?? drawDelayUs(link.random, LAN_DELAY)) * slowness;
    if (slowness > 1) this.#counts.add("slow-node");
    const isHeldBack = this.#drawChance(link, link.reorderPercent);
    if (isHeldBack) delayUs *= 10;
    delayUs += link.drawWanDelayUs();
    const clogUs = link.cloggedUntilUs - this.#scheduler.nowUs;
    if (clogUs > 0) {
      this.#counts.add("clog");
      delayUs += clogUs;
    }
    const receiver = this.#receivers.get(to);
    if (receiver === undefined) return;
    const sequence = ++link.sent;
    const arrive = (): void => {
      if (isHeldBack && sequence < link.lastDelivered) this.#counts.add("reorder");
      link.lastDelivered = Math.max(link.lastDelivered, sequence);
      if (receiver.receive(from, datagram)) this.delivered++;
    };
    this.#scheduler.schedule(delayUs, arrive, receiver.kind);
  }

  #link(from: NodeId, to: NodeId): Link {
    let links = this.#links.get(from);
    if (links === undefined) {
      links = new Map();
      this.#links.set(from, links);
    }
    let link = links.get(to);
    if (link === undefined) {
      link = new Link(this.#random.split(`${from}>${to}`), this.#getDistance(from, to));
      links.set(to, link);
    }
    return link;
  }
}

/** Delay quantiles in microseconds, at equal steps of probability from 0 to 1; at least two. */
export type DelayTable = readonly number[];

/** Delays within a rack: half are below 0.25 ms, one in ten is above 0.6 ms. */
export const LAN_DELAY: DelayTable = [80, 140, 170, 195, 220, 250, 290, 340, 420, 600, 4000];
/** The durations of syncs on a solid-state disk, with a long tail. */
export const SYNC_DELAY: DelayTable = [60, 80, 90, 100, 110, 120, 135, 160, 220, 500, 9000];

export function drawDelayUs(random: RandomStream, table: DelayTable): number {
  assert(table.length >= 2, "a delay table must have at least two quantiles");
  const position = random.nextDouble() * (table.length - 1);
  const below = Math.floor(position);
  const low = table[below]!;
  return Math.round(low + (table[below + 1]! - low) * (position - below));
}
