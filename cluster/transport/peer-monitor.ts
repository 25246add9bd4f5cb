// Finds the nodes that a client or a coordinator should not depend on at the moment. Membership
// needs seconds to agree that a node is down, and clients take no part in it. A suspicion here only
// changes the order in which nodes are chosen, so it can afford to be quick and sometimes wrong.
//
// Steps:
//  1. A node whose connection broke, or that is starting or stopping, is suspect at once.
//  2. A node that owes a response and has been silent for one probe interval gets a probe. It may
//     merely be waiting for its disk or for other replicas, and then it answers the probe.
//  3. A node that stays silent for a second interval is suspect. This finds a frozen process and a
//     host without power, whose connections stay open.
//  4. A suspect is probed until it responds. No user's request is spent on it.
//
// Invariants:
//  I1. The monitor has no timer. It runs on the ticks of its owner's requests, so an idle process
//      sends nothing.
//  I2. A pause of this process does not count as silence of another.
//  I3. On a network without connections, no node is probed or suspected.

import type { NodeId, NodeNetwork } from "../runtime.ts";
import { encodeMessage } from "../wire/codec.ts";
import { type ClientAnswer, Kind } from "../wire/message.ts";

/** The probe interval within a data centre. For a distant node, two round trips are added. */
const PROBE_INTERVAL_MS = 40;
/** A suspect is probed less often, because probes pile up in the connection to a frozen process. */
const SUSPECT_PROBE_INTERVAL_MS = 100;
/** One tick counts as at most this much silence, however late it is (I2). */
const TICK_MS_MAX = 20;

/** The attempt number of a probe, which no request has. */
export const PROBE_ATTEMPT = 0;

/** A read of no keys. Nodes of every release answer it at once, and every role may send it. */
const PROBE = encodeMessage({
  kind: Kind.getMany,
  attempt: PROBE_ATTEMPT,
  epoch: 0,
  keyspace: "probe",
  timeoutMs: 1,
  keys: [],
  consistency: {},
  mode: { fanOut: "all", digests: false, repair: "off", hedge: false },
}).slice();

class PeerState {
  isAwaited = false;
  isSuspect = false;
  isDisconnected = false;
  /** The time without a response, since the first tick at which one was awaited. */
  silentMs = -1;
  nextProbeMs = 0;
}

export class PeerMonitor {
  /** False on a network without connections (I3). */
  readonly isEnabled: boolean;
  readonly #network: NodeNetwork;
  readonly #onChange: () => void;
  readonly #peers = new Map<NodeId, PeerState>();
  #suspectCount = 0;
  #lastTickMs = 0;

  /** @param onChange called when a connection has broken, and when a suspect has responded */
  constructor(network: NodeNetwork, onChange: () => void = () => {}) {
    const { connections } = network;
    this.isEnabled = connections !== undefined;
    this.#network = network;
    this.#onChange = onChange;
    connections?.onLost((node) => {
      const peer = this.#getPeer(node);
      peer.isDisconnected = true;
      this.#suspect(peer);
      onChange();
    });
  }

  get hasSuspects(): boolean {
    return this.#suspectCount > 0;
  }

  isSuspect(node: NodeId): boolean {
    return this.#suspectCount > 0 && this.#peers.get(node)?.isSuspect === true;
  }

  /** Whether the node's connection broke, and the node has not responded since. */
  isDisconnected(node: NodeId): boolean {
    return this.#peers.get(node)?.isDisconnected === true;
  }

  /** Called when a request is sent to the node. */
  expectResponse(node: NodeId): void {
    if (this.isEnabled) this.#getPeer(node).isAwaited = true;
  }

  /** Called with the response to a client's request or to a probe. */
  recordAnswer(node: NodeId, { error }: ClientAnswer): void {
    if (error?.code !== "CLUSTER_CLOSED") this.recordResponse(node);
    else if (this.isEnabled) this.#suspect(this.#getPeer(node));
  }

  /** Called when the node has shown that it serves requests. */
  recordResponse(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer === undefined) return;
    peer.isAwaited = false;
    peer.silentMs = -1;
    peer.nextProbeMs = 0;
    if (!peer.isSuspect) return;
    peer.isSuspect = false;
    peer.isDisconnected = false;
    this.#suspectCount--;
    this.#onChange();
  }

  /** @param members the nodes of the ring; a suspect that has left it is forgotten */
  tick(nowMs: number, members: readonly NodeId[]): void {
    const elapsedMs = Math.min(TICK_MS_MAX, nowMs - this.#lastTickMs);
    this.#lastTickMs = nowMs;
    for (const [node, peer] of this.#peers) {
      if (!peer.isAwaited && !peer.isSuspect) continue;
      const intervalMs = PROBE_INTERVAL_MS + 4 * this.#network.connections!.getOneWayMs(node);
      if (peer.isAwaited) peer.silentMs = peer.silentMs < 0 ? 0 : peer.silentMs + elapsedMs;
      if (peer.silentMs >= 2 * intervalMs) this.#suspect(peer);
      if (peer.isSuspect && !members.includes(node)) {
        this.#peers.delete(node);
        this.#suspectCount--;
      } else if (peer.isSuspect || peer.silentMs >= intervalMs) {
        if (nowMs < peer.nextProbeMs) continue;
        peer.nextProbeMs = nowMs + Math.max(SUSPECT_PROBE_INTERVAL_MS, intervalMs);
        this.#network.send(node, PROBE);
      }
    }
  }

  #suspect(peer: PeerState): void {
    if (!peer.isSuspect) this.#suspectCount++;
    peer.isSuspect = true;
  }

  #getPeer(node: NodeId): PeerState {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      peer = new PeerState();
      this.#peers.set(node, peer);
    }
    return peer;
  }
}
