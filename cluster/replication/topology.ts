// `Topology` maps the keys of one keyspace to their nodes on one ring; each ring has its own.
// `ContactLists` selects the nodes that this node contacts: only those it considers to be up,
// nearest first.
//
// Invariants:
//  I1. A topology is immutable, and always returns the same array object for a vnode.
//  I2. No contact list contains a node twice, and all primaries are on the ring.
//
// Hot path: every request passes through here. The lists of a vnode are built on first use and then
// shared, so each key costs one hash, one search and one array lookup.

import assert from "node:assert";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { NodeContext } from "../node-context.ts";
import { getActiveRings, type Ownership, refineRing } from "../ownership/ownership.ts";
import type { RingNode } from "../ring/nodes.ts";
import { positionOf } from "../ring/position.ts";
import { activeList, fallbacksOf, PreferenceLists } from "../ring/preference-list.ts";
import type { Ring } from "../ring/ring.ts";
import type { NodeId } from "../runtime.ts";
import type { PeerMonitor } from "../transport/peer-monitor.ts";
import type { Contact } from "./consistency.ts";

export class Topology {
  readonly ring: Ring;
  readonly keyspace: Keyspace;
  /** N: the keyspace's configured number of replicas, summed over all data centres. */
  readonly n: number;
  readonly #lists: PreferenceLists;
  readonly #pending: (vnode: number) => readonly NodeId[];
  readonly #dcs: ReadonlyMap<NodeId, string>;
  readonly #primaryContacts: ReadonlyMap<NodeId, Contact>;
  readonly #contacts: (readonly Contact[] | undefined)[];
  readonly #fallbacks: (readonly NodeId[] | undefined)[];

  /**
   * @param pending returns the nodes that receive a vnode's writes in addition to its primaries, as
   *        future or former replicas. Called once per vnode. Default: none.
   * @param nodes all nodes that may be pending
   * @throws RingError RING_RULES. Having fewer nodes than replicas is not an error; the lists are
   *         just shorter.
   */
  constructor(
    ring: Ring,
    keyspace: Keyspace,
    pending: (vnode: number) => readonly NodeId[] = () => [],
    nodes: readonly RingNode[] = ring.nodes,
  ) {
    this.ring = ring;
    this.keyspace = keyspace;
    this.n = Object.values(keyspace.replicas).reduce((sum, replicas) => sum + replicas, 0);
    this.#lists = new PreferenceLists(ring, keyspace.replicas);
    this.#pending = pending;
    this.#dcs = new Map(nodes.map(({ id, dc }) => [id, dc]));
    this.#primaryContacts = new Map(
      ring.nodes.map(({ id, dc }) => [id, { node: id, dc, role: "primary" }]),
    );
    this.#contacts = new Array(ring.tokens.length).fill(undefined);
    this.#fallbacks = new Array(ring.tokens.length).fill(undefined);
  }

  /** Returns the vnode of a key, from 0 to `ring.tokens.length` - 1. */
  vnodeOf(key: Uint8Array): number {
    return this.ring.lookup(positionOf(key));
  }

  /** Returns the targets of a write: the primaries in preference order, then the pending nodes. */
  contactsOf(vnode: number): readonly Contact[] {
    return this.#contacts[vnode] ?? this.#createContacts(vnode);
  }

  /** Returns the targets of a read: the primaries in preference order. */
  primariesOf(key: Uint8Array): readonly Contact[] {
    return this.contactsOf(this.vnodeOf(key)).filter(({ role }) => role === "primary");
  }

  /**
   * Returns the other nodes of the ring, in the order in which they would act as fallbacks for this
   * vnode. Nodes that own no vnode are omitted.
   */
  fallbacks(vnode: number): readonly NodeId[] {
    const cached = this.#fallbacks[vnode];
    if (cached !== undefined) return cached;
    const created = fallbacksOf(this.ring, vnode, this.#lists.at(vnode));
    this.#fallbacks[vnode] = created;
    return created;
  }

  /** Returns the data centre of a node; undefined if it is neither on the ring nor pending. */
  dcOf(node: NodeId): string | undefined {
    return this.#dcs.get(node);
  }

  #createContacts(vnode: number): readonly Contact[] {
    const { nodes } = this.#lists.at(vnode);
    const primaries = nodes.map((node) => this.#primaryContacts.get(node)!);
    const pendingNodes = new Set(this.#pending(vnode));
    for (const node of nodes) pendingNodes.delete(node);
    const pending = Array.from(pendingNodes, (node): Contact => {
      const dc = this.#dcs.get(node);
      assert(dc !== undefined, `I2: unknown pending node ${node}`);
      return { node, dc, role: "pending" };
    });
    const created = pending.length === 0 ? primaries : [...primaries, ...pending];
    this.#contacts[vnode] = created;
    return created;
  }
}

/**
 * Returns the topology for a ring that may be changing: reads go to the primaries, and pending
 * nodes only receive writes.
 * @throws ClusterError CLUSTER_SETTINGS if the cluster's first ring has no node in a data centre
 *         that requires replicas, because the name must then be wrong. This is not checked for
 *         later rings, in which the data centre's nodes may have been lost.
 */
export function topologyOf(ownership: Ownership, keyspace: Keyspace): Topology {
  const { reads, writes } = getActiveRings(ownership);
  if (ownership.epoch === ownership.firstEpoch) checkCentres(reads, keyspace);
  if (writes === undefined) return new Topology(reads, keyspace);
  const ring = refineRing(reads, writes.tokens);
  const lists = new PreferenceLists(refineRing(writes, reads.tokens), keyspace.replicas);
  // From the `switch` step of a ring change on, permanently lost nodes (`gone`) serve no reads, so
  // they need no writes either.
  const gone = new Set(ownership.step === "switch" ? ownership.change!.gone : []);
  const pending = (vnode: number): readonly NodeId[] => {
    const { nodes } = lists.at(vnode);
    return gone.size === 0 ? nodes : nodes.filter((node) => !gone.has(node));
  };
  return new Topology(ring, keyspace, pending, [...writes.nodes, ...reads.nodes]);
}

function checkCentres(ring: Ring, { name, replicas }: Keyspace): void {
  const centres = new Set(ring.nodes.map(({ dc }) => dc));
  for (const [dc, count] of Object.entries(replicas)) {
    if (count === 0 || centres.has(dc)) continue;
    const known = [...centres].sort().join(", ");
    const message =
      `keyspace ${JSON.stringify(name)} requires ${count} replicas in data centre ` +
      `${JSON.stringify(dc)}, which has no nodes; use one of ${known}, or add nodes there`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  }
}

interface WriteContacts {
  readonly contacts: readonly Contact[];
  /** Primaries that are considered down and have no fallback among the contacts. */
  readonly down: readonly NodeId[];
}

const NONE: readonly never[] = [];

/**
 * Moves suspect primaries behind the other primaries. They stay contacts, and stay ahead of
 * fallbacks, so a wrong suspicion costs neither availability nor consistency.
 */
export function moveSuspectsLast(
  contacts: readonly Contact[],
  peers: PeerMonitor,
): readonly Contact[] {
  if (!peers.hasSuspects || !contacts.some(({ node }) => peers.isSuspect(node))) return contacts;
  const rank = ({ node, role }: Contact): number =>
    role === "primary" ? Number(peers.isSuspect(node)) : 2;
  return contacts.toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Orders contacts by distance: this node first, then its data centre, then preference list order.
 * Primaries that do not respond come after those that do.
 */
export class ContactLists {
  readonly #node: NodeContext;
  /**
   * The contacts of each vnode when all nodes are up: the primaries alone, and with pending nodes.
   */
  readonly #primaries = new WeakMap<Topology, (readonly Contact[] | undefined)[]>();
  readonly #writers = new WeakMap<Topology, (WriteContacts | undefined)[]>();

  constructor(self: NodeContext) {
    this.#node = self;
  }

  getReadContacts(topology: Topology, vnode: number): readonly Contact[] {
    const primaries = this.#getNearestPrimaries(topology, vnode);
    if (this.#areHealthy(primaries)) return primaries;
    return this.#selectLiveContacts(topology, vnode, primaries).contacts;
  }

  /**
   * @param isAny whether a local hint suffices, so that this node is the fallback if no other is up
   */
  getWriteContacts(topology: Topology, vnode: number, isAny: boolean): WriteContacts {
    const all = this.#getAllWriteContacts(topology, vnode);
    if (this.#areHealthy(all.contacts)) return all;
    const primaries = this.#getNearestPrimaries(topology, vnode);
    const active = this.#selectLiveContacts(topology, vnode, primaries);
    const pending = all.contacts.filter(({ role }) => role === "pending");
    const contacts = [...active.contacts, ...pending.filter((contact) => this.#isUp(contact.node))];
    const { nodeId } = this.#node.runtime;
    if (isAny && active.contacts.length === 0) {
      const standsInFor = primaries[0]!.node;
      const self: Contact = { node: nodeId, dc: this.#node.dc, role: "fallback", standsInFor };
      return { contacts: [self], down: active.down.filter((node) => node !== standsInFor) };
    }
    return { contacts, down: active.down };
  }

  #selectLiveContacts(
    topology: Topology,
    vnode: number,
    primaries: readonly Contact[],
  ): WriteContacts {
    const { peers } = this.#node.requests;
    const up = moveSuspectsLast(
      primaries.filter(({ node }) => this.#isUp(node)),
      peers,
    );
    const down = primaries.filter((contact) => !up.includes(contact)).map(({ node }) => node);
    const isStrict = topology.keyspace.quorum === "strict" || !this.#node.storesHints;
    // The planted bug uses fallback nodes even with a strict quorum.
    const isBugPlanted = this.#node.runtime.probes.isPlanted("stand-ins-in-strict");
    if (isStrict && !isBugPlanted) return { contacts: up, down };
    const list = { nodes: primaries.map(({ node }) => node), missing: NONE };
    const active = activeList(topology.ring, vnode, list, (node) => this.#isUp(node));
    const fallbacks: Contact[] = [];
    for (const { node, standsInFor } of active.replicas) {
      if (standsInFor === undefined) continue;
      fallbacks.push({ node, dc: topology.dcOf(node)!, role: "fallback", standsInFor });
    }
    return { contacts: [...up, ...fallbacks], down: active.unfilled };
  }

  #areHealthy(contacts: readonly Contact[]): boolean {
    const { runtime, liveness, requests } = this.#node;
    for (let i = 0; i < contacts.length; i++) {
      const { node } = contacts[i]!;
      if (node === runtime.nodeId) continue;
      if (!liveness.isUp(node) || requests.peers.isSuspect(node)) return false;
    }
    return true;
  }

  #isUp(node: NodeId): boolean {
    return node === this.#node.runtime.nodeId || this.#node.liveness.isUp(node);
  }

  #getNearestPrimaries(topology: Topology, vnode: number): readonly Contact[] {
    const lists = getCachedLists(this.#primaries, topology);
    return (lists[vnode] ??= this.#sortByDistance(
      topology.contactsOf(vnode).filter(({ role }) => role === "primary"),
    ));
  }

  #getAllWriteContacts(topology: Topology, vnode: number): WriteContacts {
    const lists = getCachedLists(this.#writers, topology);
    return (lists[vnode] ??= {
      contacts: [
        ...this.#getNearestPrimaries(topology, vnode),
        ...topology.contactsOf(vnode).filter(({ role }) => role === "pending"),
      ],
      down: NONE,
    });
  }

  #sortByDistance(contacts: readonly Contact[]): readonly Contact[] {
    const { dc, runtime } = this.#node;
    const distance = (contact: Contact): number => {
      if (contact.node === runtime.nodeId) return 0;
      return contact.dc === dc ? 1 : 2;
    };
    return [...contacts].sort((a, b) => distance(a) - distance(b));
  }
}

function getCachedLists<T>(
  lists: WeakMap<Topology, (T | undefined)[]>,
  topology: Topology,
): (T | undefined)[] {
  let list = lists.get(topology);
  if (list === undefined) {
    list = new Array<T | undefined>(topology.ring.tokens.length).fill(undefined);
    lists.set(topology, list);
  }
  return list;
}
