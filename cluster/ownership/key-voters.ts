// The voters of the keys of a linearizable keyspace: the replicas of each key, and while the ring
// changes also its next replicas.

import type { VoterLists } from "../consensus/electorate.ts";
import type { Keyspace } from "../keyspace.ts";
import { Topology } from "../replication/topology.ts";
import { positionOf } from "../ring/ring.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { Ownership } from "./ownership.ts";

export class KeyVoters {
  readonly #runtime: Runtime;
  readonly #keyspace: Keyspace;
  #ownership: Ownership;
  #now: Topology;
  /** The previous topology, used only by a planted bug. */
  #before: Topology | undefined;
  #next: Topology | undefined;
  /** Interns the voter lists by their node names, so that equal lists share one object. */
  readonly #known = new Map<string, VoterLists>();
  /** Caches lists by the pair of vnodes that a position has in the current and the next ring. */
  readonly #byPlace = new Map<number, VoterLists>();
  #all: readonly VoterLists[] | undefined;

  constructor(runtime: Runtime, keyspace: Keyspace, ownership: Ownership) {
    this.#runtime = runtime;
    this.#keyspace = keyspace;
    this.#ownership = ownership;
    this.#now = new Topology(ownership.ring, keyspace);
    this.adopt(ownership);
  }

  /** Switches to another ownership. */
  adopt(ownership: Ownership): void {
    const { ring, change } = ownership;
    this.#ownership = ownership;
    if (ring !== this.#now.ring) {
      this.#before = this.#now;
      this.#now = new Topology(ring, this.#keyspace);
    }
    this.#next = change === undefined ? undefined : new Topology(change.ring, this.#keyspace);
    this.#known.clear();
    this.#byPlace.clear();
    this.#all = undefined;
  }

  /** Returns a key's voters. Equal lists are the same object until another ownership is adopted. */
  votersOf(key: Uint8Array): VoterLists {
    return this.#at(positionOf(key));
  }

  /** All lists of voters; the same array until another ownership is adopted. */
  get all(): readonly VoterLists[] {
    if (this.#all !== undefined) return this.#all;
    const tokens = [...this.#now.ring.tokens, ...(this.#next?.ring.tokens ?? [])];
    this.#all = [...new Set(tokens.map((token) => this.#at(token)))];
    return this.#all;
  }

  #at(position: number): VoterLists {
    const vnode = this.#now.ring.lookup(position);
    const next = this.#next;
    const nextVnode = next === undefined ? 0 : next.ring.lookup(position);
    const place = vnode * (next?.ring.tokens.length ?? 1) + nextVnode;
    const known = this.#byPlace.get(place);
    if (known !== undefined) return known;
    const voters = namesOf(this.#now, vnode);
    const coming = next === undefined ? [] : namesOf(next, nextVnode);
    const made = this.#mistaken(position, voters) ?? this.#listed(voters, coming);
    this.#byPlace.set(place, made);
    return made;
  }

  /** A bug planted to test the simulator: a former voter keeps using the plan in which it voted. */
  #mistaken(position: number, voters: readonly NodeId[]): VoterLists | undefined {
    const { probes, nodeId } = this.#runtime;
    const { epoch, step } = this.#ownership;
    const before = this.#before;
    if (!probes.isPlanted("former-voters-vote") || before === undefined) return undefined;
    const former = namesOf(before, before.ring.lookup(position));
    const isFormer = former.includes(nodeId) && !voters.includes(nodeId);
    return step === "stable" && isFormer ? { epoch: epoch - 3, voters: former } : undefined;
  }

  #listed(voters: readonly NodeId[], next: readonly NodeId[]): VoterLists {
    const { epoch, change } = this.#ownership;
    const isSame = next.length === 0 || next.join() === voters.join();
    const text = isSame ? voters.join() : `${voters.join()}>${next.join()}`;
    const known = this.#known.get(text);
    if (known !== undefined) return known;
    const lists = { epoch, voters, ...(change === undefined ? {} : { gone: change.gone }) };
    const made = isSame ? lists : { ...lists, next };
    this.#known.set(text, made);
    return made;
  }
}

/** Lists a vnode's voters sorted by name, since their order on the ring does not matter. */
function namesOf(topology: Topology, vnode: number): NodeId[] {
  const names = topology.contactsOf(vnode).map(({ node }) => node);
  return names.sort();
}
