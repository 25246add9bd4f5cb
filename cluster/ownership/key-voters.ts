// The voters of the keys of a linearizable keyspace: the replicas of each key, and while the ring
// changes also its next replicas.

import type { VoterLists } from "../consensus/electorate.ts";
import type { Keyspace } from "../keyspace.ts";
import { Topology } from "../replication/topology.ts";
import { positionOf } from "../ring/position.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { Ownership } from "./ownership.ts";

export class KeyVoters {
  readonly #runtime: Runtime;
  readonly #keyspace: Keyspace;
  #ownership: Ownership;
  #current: Topology;
  /** The previous topology, used only by a planted bug. */
  #previous: Topology | undefined;
  #next: Topology | undefined;
  /** Interns the voter lists by their node names, so that equal lists share one object. */
  readonly #interned = new Map<string, VoterLists>();
  /** Caches lists by the pair of vnodes that a position has in the current and the next ring. */
  readonly #byVnodePair = new Map<number, VoterLists>();
  #all: readonly VoterLists[] | undefined;

  constructor(runtime: Runtime, keyspace: Keyspace, ownership: Ownership) {
    this.#runtime = runtime;
    this.#keyspace = keyspace;
    this.#ownership = ownership;
    this.#current = new Topology(ownership.ring, keyspace);
    this.adopt(ownership);
  }

  /** Switches to another ownership. */
  adopt(ownership: Ownership): void {
    const { ring, change } = ownership;
    this.#ownership = ownership;
    if (ring !== this.#current.ring) {
      this.#previous = this.#current;
      this.#current = new Topology(ring, this.#keyspace);
    }
    this.#next = change === undefined ? undefined : new Topology(change.ring, this.#keyspace);
    this.#interned.clear();
    this.#byVnodePair.clear();
    this.#all = undefined;
  }

  /** Returns a key's voters. Equal lists are the same object until another ownership is adopted. */
  getVoters(key: Uint8Array): VoterLists {
    return this.#getVotersAt(positionOf(key));
  }

  /** All lists of voters; the same array until another ownership is adopted. */
  get all(): readonly VoterLists[] {
    if (this.#all !== undefined) return this.#all;
    const tokens = [...this.#current.ring.tokens, ...(this.#next?.ring.tokens ?? [])];
    this.#all = [...new Set(tokens.map((token) => this.#getVotersAt(token)))];
    return this.#all;
  }

  #getVotersAt(position: number): VoterLists {
    const vnode = this.#current.ring.lookup(position);
    const next = this.#next;
    const nextVnode = next === undefined ? 0 : next.ring.lookup(position);
    const pairIndex = vnode * (next?.ring.tokens.length ?? 1) + nextVnode;
    const cached = this.#byVnodePair.get(pairIndex);
    if (cached !== undefined) return cached;
    const voters = listVoters(this.#current, vnode);
    const nextVoters = next === undefined ? [] : listVoters(next, nextVnode);
    const result = this.#applyPlantedBug(position, voters) ?? this.#intern(voters, nextVoters);
    this.#byVnodePair.set(pairIndex, result);
    return result;
  }

  /**
   * A bug planted to test the simulator: a former voter keeps using the voter list of the previous
   * ring.
   */
  #applyPlantedBug(position: number, voters: readonly NodeId[]): VoterLists | undefined {
    const { probes, nodeId } = this.#runtime;
    const { epoch, step } = this.#ownership;
    const previous = this.#previous;
    if (!probes.isPlanted("former-voters-vote") || previous === undefined) return undefined;
    const former = listVoters(previous, previous.ring.lookup(position));
    const isFormer = former.includes(nodeId) && !voters.includes(nodeId);
    return step === "stable" && isFormer ? { epoch: epoch - 3, voters: former } : undefined;
  }

  #intern(voters: readonly NodeId[], next: readonly NodeId[]): VoterLists {
    const { epoch, change } = this.#ownership;
    const isSame = next.length === 0 || next.join() === voters.join();
    const cacheKey = isSame ? voters.join() : `${voters.join()}>${next.join()}`;
    const cached = this.#interned.get(cacheKey);
    if (cached !== undefined) return cached;
    const lists = { epoch, voters, ...(change === undefined ? {} : { gone: change.gone }) };
    const result = isSame ? lists : { ...lists, next };
    this.#interned.set(cacheKey, result);
    return result;
  }
}

/** Lists a vnode's voters sorted by name, since their order on the ring does not matter. */
function listVoters(topology: Topology, vnode: number): NodeId[] {
  const names = topology.contactsOf(vnode).map(({ node }) => node);
  return names.sort();
}
