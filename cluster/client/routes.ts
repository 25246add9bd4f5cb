// Routing for a client: lists the possible coordinators of a request in the order in which they are
// tried, checks that the ring can satisfy a consistency level, and keeps the client's ring up to
// date.
//
// Coordinating at a replica of the key saves a network hop, and a replica in the client's data
// centre saves a WAN hop. Requests rotate among the near replicas (those in the client's data
// centre); far replicas are used once all near replicas have been tried. In a linearizable
// keyspace, all requests for a key start at the same replica, because two coordinators would
// compete for ballots.

import { describeNotBytes, isBytes } from "../../engines/check-bytes.ts";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import {
  DEFAULT_CLUSTER_NAME,
  decodeOwnership,
  foundingOwnership,
  getActiveRings,
  type Ownership,
} from "../ownership/ownership.ts";
import { decodeOwnershipMessage, encodeOwnershipMessage } from "../ownership/ownership-messages.ts";
import { PLAN_KEYSPACE } from "../ownership/plan-register.ts";
import type { Consistency, Contact, Level } from "../replication/consistency.ts";
import { computeQuorumRequirement } from "../replication/quorum-count.ts";
import { type Topology, topologyOf } from "../replication/topology.ts";
import { RingError } from "../ring/ring-error.ts";
import type { NodeId } from "../runtime.ts";
import { encodeMessage } from "../wire/codec.ts";
import { Kind } from "../wire/message.ts";
import type { ClientOptions, ClientRuntime } from "./options.ts";

/** "Local" refers to the coordinator's data centre, so the coordinator must be in the client's. */
const LOCAL_LEVELS: ReadonlySet<Level | undefined> = new Set(["LOCAL_ONE", "LOCAL_QUORUM"]);
const NO_CONTACTS: readonly Contact[] = [];

/** The nodes to try. Immutable, and shared by all keys of a vnode. */
class Candidates {
  /** The nodes in the client's data centre, or all nodes if it has none. Never empty. */
  readonly near: readonly NodeId[];
  readonly far: readonly NodeId[];

  constructor(near: readonly NodeId[], far: readonly NodeId[]) {
    this.near = near.length > 0 ? near : far;
    this.far = near.length > 0 ? far : [];
  }

  count(isLocal: boolean): number {
    return isLocal ? this.near.length : this.near.length + this.far.length;
  }

  /**
   * Returns the node to use after `tried` candidates, with the order rotated by the offset
   * `rotation`.
   */
  at(rotation: number, tried: number, isLocal: boolean): NodeId {
    const { near, far } = this;
    const index = tried % this.count(isLocal);
    if (index < near.length) return near[(rotation + index) % near.length]!;
    return far[(rotation + index) % far.length]!;
  }
}

/** The routes of one keyspace on one ring. */
export class KeyspaceRoutes {
  readonly keyspace: Keyspace;
  /** Whether all requests for a key go to one coordinator, as long as it responds. */
  readonly hasOneCoordinator: boolean;
  readonly #topology: Topology;
  readonly #localDc: string;
  readonly #dc: string | undefined;
  readonly #isReadOnly: boolean;
  /** All nodes of the ring. */
  readonly #allNodes: Candidates;
  /** Candidates by vnode, created on first use; undefined when any node may coordinate. */
  readonly #byVnode: (Candidates | undefined)[] | undefined;
  /** The last read and write levels that passed `check`; most requests repeat them. */
  #lastReadLevel: Consistency | undefined;
  #lastWriteLevel: Consistency | undefined;

  constructor(ownership: Ownership, keyspace: Keyspace, options: ClientOptions) {
    const { dc, route = "replica", isReadOnly = false } = options;
    this.keyspace = keyspace;
    this.hasOneCoordinator = keyspace.conflicts === "linearizable" && route === "replica";
    this.#topology = topologyOf(ownership, keyspace);
    const { ring } = this.#topology;
    this.#dc = dc;
    this.#isReadOnly = isReadOnly;
    const centres = Object.keys(keyspace.replicas);
    this.#localDc = dc ?? centres.find((name) => keyspace.replicas[name]! > 0)!;
    this.#allNodes = this.#splitByDistance(
      ring.nodes.map((node) => ({ node: node.id, dc: node.dc })),
    );
    this.#byVnode = route === "any" ? undefined : new Array(ring.tokens.length).fill(undefined);
  }

  /** Returns the possible coordinators for the key, or all nodes if there is no key. */
  getCandidates(key: Uint8Array | undefined): Candidates {
    if (this.#byVnode === undefined || key === undefined) return this.#allNodes;
    const vnode = this.#topology.vnodeOf(key);
    let candidates = this.#byVnode[vnode];
    if (candidates === undefined) {
      const contacts = this.#topology.contactsOf(vnode);
      const primaries = contacts.filter(({ role }) => role === "primary");
      candidates = primaries.length === 0 ? this.#allNodes : this.#splitByDistance(primaries);
      this.#byVnode[vnode] = candidates;
    }
    return candidates;
  }

  /** Whether only nodes of the client's data centre may coordinate the request. */
  isLocal({ level }: Consistency): boolean {
    return this.#dc !== undefined && LOCAL_LEVELS.has(level);
  }

  /** @throws ClusterError CLUSTER_SETTINGS or CLUSTER_LIMIT */
  checkKey(key: Uint8Array): void {
    requireBytes("key", key);
    const { keyBytesMax } = this.keyspace;
    if (key.length > keyBytesMax) throw this.#createTooLongError("key", key.length, keyBytesMax);
  }

  /** @throws ClusterError CLUSTER_SETTINGS or CLUSTER_LIMIT */
  checkValue(value: Uint8Array): void {
    requireBytes("value", value);
    const { valueBytesMax } = this.keyspace;
    if (value.length > valueBytesMax)
      throw this.#createTooLongError("value", value.length, valueBytesMax);
  }

  /**
   * @throws ClusterError CLUSTER_SETTINGS for a level that these replicas can never satisfy, and
   * CLUSTER_REFUSED for writes of a read-only client
   */
  check(operation: "read" | "write", consistency: Consistency): void {
    const isRead = operation === "read";
    if (consistency === (isRead ? this.#lastReadLevel : this.#lastWriteLevel)) return;
    if (!isRead && this.#isReadOnly) {
      const message =
        'this client has the read-only role "read"; use a client that is allowed to write';
      throw new ClusterError("CLUSTER_REFUSED", message);
    }
    if (this.keyspace.conflicts === "linearizable" && Object.keys(consistency).length > 0) {
      const { name } = this.keyspace;
      const message =
        `keyspace ${name} is linearizable and does not accept a ` +
        "consistency level; omit the level";
      throw new ClusterError("CLUSTER_SETTINGS", message);
    }
    const topology = this.#topology;
    const quorumContext = { keyspace: this.keyspace, topology, localDc: this.#localDc, operation };
    computeQuorumRequirement(consistency, { ...quorumContext, pending: NO_CONTACTS });
    if (isRead) this.#lastReadLevel = consistency;
    else this.#lastWriteLevel = consistency;
  }

  #createTooLongError(field: string, bytes: number, max: number): ClusterError {
    const { name } = this.keyspace;
    const message = `the ${field} has ${bytes} bytes, but keyspace ${name} allows at most ${max}`;
    return new ClusterError("CLUSTER_LIMIT", message);
  }

  #splitByDistance(nodes: readonly { readonly node: NodeId; readonly dc: string }[]): Candidates {
    const isNear = (dc: string): boolean => this.#dc === undefined || dc === this.#dc;
    const toIds = (list: typeof nodes): NodeId[] => list.map(({ node }) => node);
    return new Candidates(
      toIds(nodes.filter(({ dc }) => isNear(dc))),
      toIds(nodes.filter(({ dc }) => !isNear(dc))),
    );
  }
}

export class Routes {
  readonly #options: ClientOptions;
  #byName = new Map<string, KeyspaceRoutes>();
  readonly cluster: string;
  /** The version of the ring, which increases with each ring change. */
  epoch = 0;
  /** All nodes of the ring. */
  nodes: readonly NodeId[] = [];

  /** @throws ClusterError CLUSTER_SETTINGS for a data centre without nodes */
  constructor(options: ClientOptions) {
    this.#options = options;
    this.cluster = options.cluster ?? DEFAULT_CLUSTER_NAME;
    this.setOwnership(foundingOwnership(this.cluster, options.ring, []));
  }

  /**
   * Switches to another ring. Throws as the constructor does, in which case nothing has changed.
   */
  setOwnership(ownership: Ownership): void {
    const { keyspaces, dc } = this.#options;
    const ring = getActiveRings(ownership).reads;
    if (dc !== undefined && !ring.nodes.some((node) => node.dc === dc)) {
      const known = [...new Set(ring.nodes.map((node) => node.dc))].join(", ");
      const message =
        `no node is in data centre ${JSON.stringify(dc)}; ` + `available data centres: ${known}`;
      throw new ClusterError("CLUSTER_SETTINGS", message);
    }
    this.#byName = new Map(
      keyspaces.map((keyspace) => [
        keyspace.name,
        new KeyspaceRoutes(ownership, keyspace, this.#options),
      ]),
    );
    this.epoch = ownership.epoch;
    this.nodes = ring.nodes.map(({ id }) => id);
  }

  /** @throws ClusterError CLUSTER_KEYSPACE */
  getKeyspaceRoutes(keyspace: string): KeyspaceRoutes {
    const routes = this.#byName.get(keyspace);
    if (routes !== undefined) return routes;
    const known = [...this.#byName.keys()].join(", ");
    const message = `unknown keyspace ${JSON.stringify(keyspace)}; available keyspaces: ${known}`;
    throw new ClusterError("CLUSTER_KEYSPACE", message);
  }
}

/** The minimum time between two requests for the ring, because epoch errors arrive in bursts. */
const FETCH_INTERVAL_MS = 10;
/** The number of nodes queried when a node is unresponsive; each replies with the complete ring. */
const FALLBACK_NODES = 3;
/** The minimum time between two such rounds of queries, because many requests time out at once. */
const FALLBACK_INTERVAL_MS = 100;

/**
 * Keeps the client's ring up to date. When a node rejects the client's epoch, the ring is requested
 * from that node. An unresponsive node may have left the ring, so then it is requested from other
 * nodes.
 */
export class ClientRingUpdater {
  readonly #runtime: ClientRuntime;
  readonly #routes: Routes;
  #lastFetchMs = Number.NEGATIVE_INFINITY;
  #lastFallbackMs = Number.NEGATIVE_INFINITY;
  #nextNodeIndex = 0;
  /** The last ring received. Most replies repeat it, and need not be decoded again. */
  #last: { readonly text: string; readonly ownership: Ownership } | undefined;

  constructor(runtime: ClientRuntime, routes: Routes) {
    this.#runtime = runtime;
    this.#routes = routes;
  }

  /** Requests the ring from the node that rejected the client's epoch. */
  fetchFrom(node: NodeId): void {
    const nowMs = this.#runtime.clock.nowMs();
    if (nowMs - this.#lastFetchMs < FETCH_INTERVAL_MS) return;
    this.#lastFetchMs = nowMs;
    this.#send(node);
  }

  /** Requests the ring from a few of its nodes, different ones each time. */
  fetchFromOtherNodes(): void {
    const nowMs = this.#runtime.clock.nowMs();
    if (nowMs - this.#lastFallbackMs < FALLBACK_INTERVAL_MS) return;
    this.#lastFallbackMs = nowMs;
    const { nodes } = this.#routes;
    for (let i = 0; i < Math.min(FALLBACK_NODES, nodes.length); i++) {
      this.#send(nodes[this.#nextNodeIndex++ % nodes.length]!);
    }
  }

  #send(node: NodeId): void {
    // An "ask" for epoch 0 requests whichever ring the node has; a client's ring is never newer
    // than the nodes'. The node replies with a "deliver" message.
    const { cluster } = this.#routes;
    const payload = encodeOwnershipMessage({ kind: "ask", cluster, founding: 0, epoch: 0 });
    this.#runtime.network.send(
      node,
      encodeMessage({ kind: Kind.plan, keyspace: PLAN_KEYSPACE, payload }),
    );
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message */
  receive(payload: Uint8Array): void {
    const message = decodeOwnershipMessage(payload);
    if (message.kind !== "deliver" || message.cluster !== this.#routes.cluster) return;
    const { text } = message;
    try {
      if (this.#last?.text !== text) this.#last = { text, ownership: decodeOwnership(text) };
      const { ownership } = this.#last;
      if (ownership.epoch > this.#routes.epoch) this.#routes.setOwnership(ownership);
    } catch (error) {
      // The client cannot use this ring, so its requests will continue to be rejected, with the
      // reason.
      if (error instanceof RingError || error instanceof ClusterError) return;
      throw error;
    }
  }
}

/** @throws ClusterError CLUSTER_SETTINGS unless the value is a Uint8Array */
export function requireBytes(name: string, value: unknown): void {
  if (!isBytes(value)) throw new ClusterError("CLUSTER_SETTINGS", describeNotBytes(name, value));
}
