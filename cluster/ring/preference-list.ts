// Computes preference lists: the nodes that hold the copies of a vnode's keys.
//
// The ring walk is that of Cassandra's NetworkTopologyStrategy. It goes once around the ring,
// starting at the key's vnode:
//  1. A node is skipped if it was visited before, or if its data centre has all its replicas.
//  2. A node in a rack that has no replica yet is selected.
//  3. Any other node is deferred until each rack of its data centre has a replica. Then the
//     deferred nodes are selected in order, followed by all further nodes.
// A list therefore never contains a node twice, whatever the plan. If there are too few nodes,
// `missing` reports that.

import type { NodeId } from "../runtime.ts";
import { checkReplicas, type ReplicationRule } from "./nodes.ts";
import type { Ring } from "./ring.ts";

export interface PreferenceList {
  /** The nodes that hold the copies, each once, in the order of the walk. */
  readonly nodes: readonly NodeId[];
  /** Data centres with fewer nodes than the rule requires; usually empty. */
  readonly missing: readonly MissingReplicas[];
}

interface MissingReplicas {
  readonly dc: string;
  /** The number of missing replicas, at least 1. */
  readonly replicas: number;
}

/** All preference lists of a ring under one rule, computed once. */
export class PreferenceLists {
  readonly ring: Ring;
  readonly rule: ReplicationRule;
  readonly #lists: readonly PreferenceList[];

  /** @throws RingError `RING_RULES` */
  constructor(ring: Ring, rule: ReplicationRule) {
    checkReplicas(rule);
    this.ring = ring;
    this.rule = rule;
    const walk = new PlacementWalk(ring, rule);
    const missing = walk.missing();
    this.#lists = Array.from(ring.tokens, (_, vnode) => ({
      nodes: walk.findReplicas(vnode).map((node) => ring.nodes[node]!.id),
      missing,
    }));
  }

  /** Returns the same object for every call with this vnode. */
  at(vnode: number): PreferenceList {
    return this.#lists[vnode]!;
  }

  /** Returns the list for a ring position. */
  of(position: number): PreferenceList {
    return this.#lists[this.ring.lookup(position)]!;
  }
}

/** The state of a walk for one data centre. */
interface CentreWalkState {
  readonly name: string;
  /** The number of replicas that the rule requires in this data centre. */
  readonly required: number;
  /** The number of nodes in the data centre that own a vnode. */
  nodes: number;
  racks: number;
  /** The number of nodes that the current walk has selected. */
  taken: number;
  racksTaken: number;
  readonly deferred: number[];
}

/** Performs the ring walk, identifying nodes by their index in `ring.nodes`. */
export class PlacementWalk {
  readonly #ring: Ring;
  readonly #centres: CentreWalkState[] = [];
  readonly #centreByNode: Int32Array;
  readonly #rackByNode: Int32Array;
  /** The number of the last walk that visited each node, and that selected a node in each rack. */
  readonly #nodeVisited: Int32Array;
  readonly #rackTaken: Int32Array;
  #walks = 0;

  constructor(ring: Ring, rule: ReplicationRule) {
    this.#ring = ring;
    const centres = new Map<string, number>();
    const racks = new Map<string, number>();
    const nodesWithVnodes = new Set(ring.owners);
    this.#centreByNode = new Int32Array(ring.nodes.length);
    this.#rackByNode = new Int32Array(ring.nodes.length);
    for (const name of [...Object.keys(rule), ...ring.nodes.map(({ dc }) => dc)]) {
      if (centres.has(name)) continue;
      centres.set(name, this.#centres.length);
      const required = Object.hasOwn(rule, name) ? rule[name]! : 0;
      this.#centres.push({
        name,
        required,
        nodes: 0,
        racks: 0,
        taken: 0,
        racksTaken: 0,
        deferred: [],
      });
    }
    ring.nodes.forEach(({ dc, rack }, node) => {
      const centre = centres.get(dc)!;
      const rackName = JSON.stringify([dc, rack]);
      this.#centreByNode[node] = centre;
      if (!nodesWithVnodes.has(node)) return;
      this.#centres[centre]!.nodes++;
      if (!racks.has(rackName)) {
        racks.set(rackName, racks.size);
        this.#centres[centre]!.racks++;
      }
      this.#rackByNode[node] = racks.get(rackName)!;
    });
    this.#nodeVisited = new Int32Array(ring.nodes.length);
    this.#rackTaken = new Int32Array(racks.size);
  }

  /** Returns the missing replicas. They depend only on the nodes, so they apply to every list. */
  missing(): readonly MissingReplicas[] {
    return this.#centres
      .filter(({ required, nodes }) => required > nodes)
      .map(({ name, required, nodes }) => ({ dc: name, replicas: required - nodes }));
  }

  /** Returns the preference list of a vnode, as indices into `ring.nodes`. */
  findReplicas(vnode: number): number[] {
    const { owners } = this.#ring;
    this.#walks++;
    let listLength = 0;
    for (const centre of this.#centres) {
      centre.taken = 0;
      centre.racksTaken = 0;
      centre.deferred.length = 0;
      listLength += Math.min(centre.required, centre.nodes);
    }
    const list: number[] = [];
    for (let steps = 0; list.length < listLength && steps < owners.length; steps++) {
      const node = owners[(vnode + steps) % owners.length]!;
      if (this.#nodeVisited[node] === this.#walks) continue;
      this.#nodeVisited[node] = this.#walks;
      this.#visit(node, list);
    }
    return list;
  }

  #visit(node: number, list: number[]): void {
    const centre = this.#centres[this.#centreByNode[node]!]!;
    if (centre.taken >= centre.required) return;
    const rack = this.#rackByNode[node]!;
    const isNewRack = this.#rackTaken[rack] !== this.#walks;
    if (!isNewRack && centre.racksTaken < centre.racks) {
      centre.deferred.push(node);
      return;
    }
    list.push(node);
    centre.taken++;
    if (!isNewRack) return;
    this.#rackTaken[rack] = this.#walks;
    if (++centre.racksTaken < centre.racks) return;
    for (const deferredNode of centre.deferred) {
      if (centre.taken >= centre.required) return;
      list.push(deferredNode);
      centre.taken++;
    }
  }
}

// The code below finds the replicas of a vnode while some nodes are down: the sloppy quorum of
// Dynamo (DeCandia et al.: Dynamo, SOSP 2007, section 4.6). Each primary that is down is replaced
// by a fallback: the next node on the walk that is in the same data centre, is up, and is not yet
// in the list.

export interface ActiveReplica {
  readonly node: NodeId;
  /** The primary that is down, for which this node stores writes; undefined for a primary. */
  readonly standsInFor?: NodeId;
}

/** A preference list in which fallbacks replace the primaries that are down. */
export interface ActiveList {
  /** The primaries that are up, in order, followed by the fallbacks. No node occurs twice. */
  readonly replicas: readonly ActiveReplica[];
  /** Primaries that are down and have no fallback. */
  readonly unfilled: readonly NodeId[];
}

/**
 * Returns all nodes that own a vnode and are not in the list, in the order of the continued walk.
 */
export function fallbacksOf(ring: Ring, vnode: number, list: PreferenceList): NodeId[] {
  const found = new Set<NodeId>(list.nodes);
  const primaries = found.size;
  for (let steps = 0; steps < ring.owners.length && found.size < ring.nodes.length; steps++) {
    found.add(ring.ownerOf((vnode + steps) % ring.owners.length).id);
  }
  return [...found].slice(primaries);
}

export function activeList(
  ring: Ring,
  vnode: number,
  list: PreferenceList,
  isUp: (node: NodeId) => boolean,
): ActiveList {
  const up = list.nodes.filter(isUp);
  if (up.length === list.nodes.length) {
    return { replicas: up.map((node) => ({ node })), unfilled: [] };
  }
  const dcByNode = new Map(ring.nodes.map(({ id, dc }) => [id, dc]));
  const free = fallbacksOf(ring, vnode, list).filter(isUp);
  const replicas: ActiveReplica[] = up.map((node) => ({ node }));
  const unfilled: NodeId[] = [];
  for (const primary of list.nodes) {
    if (up.includes(primary)) continue;
    const index = free.findIndex((node) => dcByNode.get(node) === dcByNode.get(primary));
    if (index < 0) unfilled.push(primary);
    else replicas.push({ node: free.splice(index, 1)[0]!, standsInFor: primary });
  }
  return { replicas, unfilled };
}
