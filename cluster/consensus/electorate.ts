// The voters of a key, and its quorums. A "plan" is one epoch of the cluster's assignment of keys
// to nodes. While the plan changes there are two groups, the current voters and the next voters,
// and a quorum is a majority of each (joint consensus: Ongaro and Ousterhout, "In Search of an
// Understandable Consensus Algorithm", 2014, section 6).
//
// Sets of members are bit masks over `members`. All members of a quorum must agree on two hashes
// below 2^52:
//  - `plan`: a hash of the epoch, and of which nodes vote in which group.
//  - `roll`: a hash of the plan, and of the disk id of each member (voter-eligibility.ts).
//
// Different plans or rolls collide with a probability of 2^-52. The epoch is hashed too, because a
// later plan may have the same voters again, and their old responses must not be counted together
// with new responses.
//
// Invariants:
//  I1. Any two quorums of a plan intersect, and so do a quorum of a plan and a joint quorum of the
//      change to the next plan.
//  I2. If `intersectsQuorumsWith` is true for a set and a member, the set shares a node other than
//      that member with every quorum that contained the member.
//  I3. A node that was declared permanently lost (`gone`) is not a member, but still counts towards
//      the size of the majority.
//
// If so many nodes of a group are permanently lost that the rest cannot form a majority, all
// remaining members must agree. As long as fewer than a majority are lost, the remaining members
// intersect every earlier quorum, and I1 holds. Otherwise committed writes may be lost: an operator
// who declares that many nodes lost is warned, and has to confirm (ownership/change-plan.ts). The
// key then continues with the newest remaining state, or with no value.

import assert from "node:assert";
import type { NodeId, Runtime } from "../runtime.ts";

const MEMBERS_MAX = 30;
const HASH_BOUND = 2 ** 52;
const HIGH_BITS = 20;
const NO_NODES: readonly NodeId[] = [];

/** The voters of a key in a node's plan. */
export interface VoterLists {
  /** Each node is in the list once. */
  readonly voters: readonly NodeId[];
  /** The voters of the next plan while the plan changes. Each node is in the list once. */
  readonly next?: readonly NodeId[];
  /** The epoch of the plan; default 0. */
  readonly epoch?: number;
  /** The nodes of either list that were declared permanently lost, along with their data. */
  readonly gone?: readonly NodeId[];
}

/** Looks up the disk id of a node; 0 if it is unknown. */
export interface DiskRegister {
  getDiskId(node: NodeId): number;
}

interface Group {
  readonly mask: number;
  /** The mask of the group's members and its permanently lost nodes. */
  readonly all: number;
  /** The number of members in a quorum. */
  readonly quorum: number;
  /**
   * The intersection size: any set of this many nodes, not counting a given member, intersects
   * every quorum that contained that member.
   */
  readonly others: number;
}

export class Electorate {
  /** The nodes of both groups that are not permanently lost, without duplicates, sorted by name. */
  readonly members: readonly NodeId[];
  /** The members, followed by the permanently lost nodes. */
  readonly allNodes: readonly NodeId[];
  /** The hash of the epoch and the voters (see the top of this file). */
  readonly plan: number;
  /** One group, or two while the plan changes. */
  readonly #groups: readonly Group[];

  /**
   * @param hasMinorityBug accepts one vote fewer than a majority: a deliberate bug that tests the
   *        checkers
   */
  constructor(
    { voters, next = NO_NODES, epoch = 0, gone = NO_NODES }: VoterLists,
    hasMinorityBug = false,
  ) {
    const all = [...new Set([...voters, ...next])].sort();
    assert(all.length <= MEMBERS_MAX, `a key must have at most ${MEMBERS_MAX} voters`);
    assert(new Set(voters).size === voters.length, "the voters must be distinct nodes");
    assert(new Set(next).size === next.length, "the next voters must be distinct nodes");
    this.members = all.filter((name) => !gone.includes(name));
    this.allNodes = [...this.members, ...all.filter((name) => gone.includes(name))];
    const groups = next.length === 0 ? [voters] : [voters, next];
    this.#groups = groups.map((group) => this.#createGroup(group, hasMinorityBug));
    let plan = hashNode("", epoch % 2 ** 32, Math.floor(epoch / 2 ** 32));
    for (const name of all) {
      const isIn = (group: readonly NodeId[], bit: number) => (group.includes(name) ? bit : 0);
      const roleBits = isIn(voters, 1) | isIn(next, 2) | isIn(gone, 4);
      plan = addHashes(plan, hashNode(name, roleBits, groups.length));
    }
    this.plan = plan;
  }

  /** Whether the plan is changing, so that there are two groups. */
  get isChanging(): boolean {
    return this.#groups.length > 1;
  }

  /** Returns the node's index in `members`, or -1 if it is not a voter. */
  indexOf(node: NodeId): number {
    return this.members.indexOf(node);
  }

  isQuorum(mask: number): boolean {
    for (const group of this.#groups) {
      if (countBits(mask & group.mask) < group.quorum) return false;
    }
    return true;
  }

  #createGroup(group: readonly NodeId[], hasMinorityBug: boolean): Group {
    const mask = toMask(this.members, group);
    const all = toMask(this.allNodes, group);
    const remaining = countBits(mask);
    const majority = (group.length >>> 1) + 1;
    const quorum = Math.min(remaining, majority - (hasMinorityBug ? 1 : 0));
    // A majority that contains the member has majority - 1 other nodes, so any set of this many
    // other nodes includes one of them.
    const intersectionSize = group.length - majority + 1;
    const isMajorityLost = group.length - remaining >= majority;
    return {
      mask,
      all,
      quorum,
      others: isMajorityLost ? Math.min(intersectionSize, remaining - 1) : intersectionSize,
    };
  }

  /**
   * Whether the nodes of `mask`, excluding member `index`, intersect every quorum that contained
   * that member. Bits are indexes into `allNodes`, because a permanently lost node may have
   * responded earlier.
   */
  intersectsQuorumsWith(mask: number, index: number): boolean {
    assert(index >= 0 && index < this.members.length, "the index must refer to a member");
    const memberBit = 1 << index;
    for (const group of this.#groups) {
      if ((group.mask & memberBit) === 0) continue;
      if (countBits(mask & group.all & ~memberBit) < group.others) return false;
    }
    return true;
  }

  /** Computes the `roll` hash (see the top of this file) from the disk ids in `register`. */
  computeRoll(register: DiskRegister): number {
    let roll = this.plan;
    for (const name of this.members) {
      const disk = register.getDiskId(name);
      roll = addHashes(roll, hashNode(name, disk % 2 ** 32, Math.floor(disk / 2 ** 32) + 4));
    }
    return roll;
  }
}

function toMask(members: readonly NodeId[], group: readonly NodeId[]): number {
  let mask = 0;
  for (const node of group) {
    const index = members.indexOf(node);
    if (index >= 0) mask |= 1 << index;
  }
  return mask;
}

function countBits(mask: number): number {
  let count = 0;
  for (let rest = mask; rest !== 0; rest &= rest - 1) count++;
  return count;
}

/** Combines hashes by addition, so that the order of the members does not matter. */
function addHashes(a: number, b: number): number {
  return (a + b) % HASH_BOUND;
}

/** A 52-bit hash of a name and two numbers. */
function hashNode(name: NodeId, x: number, y: number): number {
  let low = 0x811c9dc5;
  let high = 0x1b873593;
  for (let i = 0; i < name.length; i++) {
    const code = name.charCodeAt(i);
    low = Math.imul(low ^ code, 0x01000193);
    high = Math.imul(high ^ code, 0x5bd1e995) ^ (high >>> 15);
  }
  low = mix(mix(mix(low ^ high) ^ x) ^ y);
  high = mix(mix(mix(high ^ name.length) + x) + y);
  return (high >>> (32 - HIGH_BITS)) * 2 ** 32 + (low >>> 0);
}

/** The finalizer of MurmurHash3's 32-bit hash: every input bit affects all output bits. */
function mix(bits: number): number {
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}

// Caches one electorate per `VoterLists` object: many keys share one.

interface ElectoratesDeps {
  readonly runtime: Runtime;
  /** The voters of a key. Returns the same object until something changes. */
  readonly getVoters: (key: Uint8Array) => VoterLists;
  /** All lists that `getVoters` may return. Returns the same array until something changes. */
  readonly lists: (() => readonly VoterLists[]) | undefined;
}

/** Data derived from all voter lists of a plan. */
interface Plan {
  readonly lists: readonly VoterLists[];
  /** The electorates in which this node is a voter. */
  readonly own: readonly Electorate[];
  /** All other nodes that vote in those electorates. */
  readonly peers: readonly NodeId[];
}

export class Electorates {
  readonly #deps: ElectoratesDeps;
  readonly #cache = new WeakMap<VoterLists, Electorate>();
  #plan: Plan = { lists: [], own: [], peers: [] };

  constructor(deps: ElectoratesDeps) {
    this.#deps = deps;
  }

  getForKey(key: Uint8Array): Electorate {
    return this.#getOrCreate(this.#deps.getVoters(key));
  }

  /** The electorates in which this node is a voter; undefined if the `lists` option is not set. */
  get own(): readonly Electorate[] | undefined {
    return this.#getCurrentPlan()?.own;
  }

  /** All nodes that share a key's electorate with this node; undefined if `lists` is not set. */
  get peers(): readonly NodeId[] | undefined {
    return this.#getCurrentPlan()?.peers;
  }

  #getCurrentPlan(): Plan | undefined {
    const lists = this.#deps.lists?.();
    if (lists === undefined || lists === this.#plan.lists) return lists && this.#plan;
    const { nodeId } = this.#deps.runtime;
    const own = lists.map((it) => this.#getOrCreate(it)).filter((it) => it.indexOf(nodeId) >= 0);
    const peers = new Set(own.flatMap(({ members }) => members));
    peers.delete(nodeId);
    this.#plan = { lists, own, peers: [...peers].sort() };
    return this.#plan;
  }

  #getOrCreate(lists: VoterLists): Electorate {
    const known = this.#cache.get(lists);
    if (known !== undefined) return known;
    const { probes } = this.#deps.runtime;
    let effectiveLists = lists;
    if (probes.isPlanted("consensus-one-majority")) effectiveLists = { ...lists, next: [] };
    if (probes.isPlanted("consensus-next-alone") && lists.next !== undefined) {
      effectiveLists = { ...lists, voters: lists.next, next: [] };
    }
    const electorate = new Electorate(effectiveLists, probes.isPlanted("consensus-minority"));
    this.#cache.set(lists, electorate);
    return electorate;
  }
}
