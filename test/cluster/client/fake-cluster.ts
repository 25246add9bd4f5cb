// A real client connected to fake nodes. The test scripts their responses, and advances the clock.

import type { ClientOptions, ClientRuntime } from "../../../cluster/client/options.ts";
import { ClusterClient } from "../../../cluster/client.ts";
import type { ClusterError } from "../../../cluster/errors.ts";
import { createKeyspace, type Keyspace } from "../../../cluster/keyspace.ts";
import { encodeOwnership, type Ownership } from "../../../cluster/ownership/ownership.ts";
import { encodeOwnershipMessage } from "../../../cluster/ownership/ownership-messages.ts";
import { PLAN_KEYSPACE } from "../../../cluster/ownership/plan-register.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import type { NodeId, NodeNetwork } from "../../../cluster/runtime.ts";
import { LocalNetwork } from "../../../cluster/transport/local.ts";
import { decodeMessage, encodeMessage } from "../../../cluster/wire/codec.ts";
import {
  type AnswerMessage,
  type ClientMessage,
  type FinishedWritesMessage,
  Kind,
  type ManyAnswerMessage,
} from "../../../cluster/wire/message.ts";
import { Random } from "../../../workloads/random.ts";

export const KV = createKeyspace({ name: "kv", replicas: { dc1: 3 } });
const resolved = Promise.resolve();
const utf8 = new TextEncoder();

export const encodeUtf8 = (text: string): Uint8Array => utf8.encode(text);

/**
 * Returns an object that receives the promise's value or error, so that a test can check whether
 * the promise has settled.
 */
export function trackPromise<T>(promise: Promise<T>): { value?: T; error?: ClusterError } {
  const outcome: { value?: T; error?: ClusterError } = {};
  promise.then(
    (value) => {
      outcome.value = value;
    },
    (error) => {
      outcome.error = error;
    },
  );
  return outcome;
}

/** Rings are cached, because planning one is slow. */
const rings = new Map<string, Ring>();

export function planTestRing(nodes: readonly Partial<RingNode>[], keyspace: Keyspace = KV): Ring {
  const full = nodes.map(({ id, dc = "dc1", rack = id }) => {
    return { id: id!, dc, rack: rack!, capacity: 1 };
  });
  const { replicas } = keyspace;
  const text = JSON.stringify([full, replicas]);
  let ring = rings.get(text);
  if (ring === undefined) {
    ring = plan(undefined, full, { replicas }, fixedPartitions(16), new Random(1)).ring;
    rings.set(text, ring);
  }
  return ring;
}

/** A request that a node received, with methods to respond to it. */
export interface ReceivedRequest {
  readonly node: NodeId;
  readonly message: ClientMessage;
  /**
   * Responds as that node. Omitted fields default to those of a successful request that found no
   * value.
   */
  respond(fields?: Partial<AnswerMessage>): void;
  /** Like `respond`, for a getMany or a scan. */
  respondMany(fields?: Partial<ManyAnswerMessage>): void;
  sendRaw(datagram: Uint8Array): void;
}

export class FakeCluster {
  readonly ring: Ring;
  readonly client: ClusterClient;
  /** All requests that reached a node, in order. */
  readonly asked: ReceivedRequest[] = [];
  /** The reports about finished writes that reached a node, in order. */
  readonly reports: FinishedWritesMessage[] = [];
  /** The nodes that received a request for the ring, in order. */
  readonly ringRequests: NodeId[] = [];
  /**
   * The ownership (the ring and its epoch) that each node returns when the ring is requested. Nodes
   * without an entry do not respond.
   */
  readonly ownershipByNode = new Map<NodeId, Ownership>();
  nowMs = 1000;
  /** Reports a broken connection to the client; requires `hasConnections`. */
  breakConnection: (node: NodeId) => void = () => {};
  readonly #network: LocalNetwork;
  #timers: { readonly atMs: number; readonly callback: () => void }[] = [];

  constructor(
    nodes: readonly Partial<RingNode>[] = [{ id: "n1" }, { id: "n2" }, { id: "n3" }],
    options: Partial<ClientOptions> = {},
    seed = 1,
    hasConnections = false,
  ) {
    const microtask = (callback: () => void): void => void resolved.then(callback);
    this.#network = new LocalNetwork({ microtask, nextTurn: microtask });
    this.ring = options.ring ?? planTestRing(nodes, options.keyspaces?.[0]);
    for (const { id } of this.ring.nodes) this.#addNode(id);
    const runtime = this.createRuntime("client", seed);
    const onLost = (handler: (node: NodeId) => void): void => {
      this.breakConnection = handler;
    };
    if (hasConnections)
      Object.assign(runtime.network, { connections: { getOneWayMs: () => 0, onLost } });
    this.client = new ClusterClient(runtime, {
      ring: this.ring,
      keyspaces: [KV],
      ...options,
    });
  }

  createRuntime(nodeId: NodeId, seed: number): ClientRuntime {
    return {
      nodeId,
      clock: { nowMs: () => this.nowMs, wallMs: () => this.nowMs },
      timers: {
        after: (delayMs, callback) => {
          const timer = { atMs: this.nowMs + delayMs, callback };
          this.#timers.push(timer);
          return () => {
            this.#timers = this.#timers.filter((other) => other !== timer);
          };
        },
      },
      random: new Random(seed),
      network: this.#network.networkOf(nodeId),
    };
  }

  /** The number of pending timers. */
  get timers(): number {
    return this.#timers.length;
  }

  /** Runs pending microtasks without advancing the clock. */
  async settle(): Promise<void> {
    for (let i = 0; i < 20; i++) await resolved;
  }

  /** Advances the clock, and fires the timers that become due, in order. */
  async advance(ms: number): Promise<void> {
    await this.settle();
    const untilMs = this.nowMs + ms;
    for (;;) {
      const next = this.#timers.toSorted((a, b) => a.atMs - b.atMs)[0];
      if (next === undefined || next.atMs > untilMs) break;
      this.#timers = this.#timers.filter((other) => other !== next);
      this.nowMs = Math.max(this.nowMs, next.atMs);
      next.callback();
      await this.settle();
    }
    this.nowMs = untilMs;
  }

  #addNode(node: NodeId): void {
    const network: NodeNetwork = this.#network.networkOf(node);
    network.onDatagram((from, datagram) => {
      const received = decodeMessage(datagram);
      // A message of the kind `plan` requests or delivers the ring.
      if (received.kind === Kind.plan) {
        this.ringRequests.push(node);
        const ownership = this.ownershipByNode.get(node);
        if (ownership === undefined) return;
        // `founding` is the checksum of the initial ring, which identifies the cluster.
        const { cluster, founding } = ownership;
        const text = encodeOwnership(ownership);
        const payload = encodeOwnershipMessage({ kind: "deliver", cluster, founding, text });
        network.send(from, encodeMessage({ kind: Kind.plan, keyspace: PLAN_KEYSPACE, payload }));
        return;
      }
      if (received.kind === Kind.finishedWrites) {
        this.reports.push(received);
        return;
      }
      const message = received as ClientMessage;
      const { attempt } = message;
      const replicas = { primaries: [node], fallbacks: [], dcs: ["dc1"] };
      const head = { attempt, error: undefined, answeredBy: replicas };
      this.asked.push({
        node,
        message,
        sendRaw: (bytes) => network.send(from, bytes),
        respond: (fields) => {
          const defaults = { values: [], context: undefined, isSwapped: true };
          network.send(from, encodeMessage({ kind: Kind.answer, ...head, ...defaults, ...fields }));
        },
        respondMany: (fields) => {
          const defaults = { entries: [], next: undefined };
          network.send(
            from,
            encodeMessage({ kind: Kind.manyAnswer, ...head, ...defaults, ...fields }),
          );
        },
      });
    });
  }
}
