// Determines how many replicas must respond to a request (`computeQuorumRequirement`), and whether
// those that have responded are enough (`QuorumCount`).
//
// Levels follow Cassandra's ConsistencyLevel, and numbers follow Riak's R and W. A requirement is
// computed in three steps:
//  1. Convert the level or count to a number of nodes, either in total or per data centre.
//  2. Add PR or PW. It may exceed the count; both must be met.
//  3. For a write, add the number of pending nodes in the same scope (CASSANDRA-833), so that
//     enough of the current replicas respond. This applies to PW too, but not to ANY, which
//     requires no replica.
//
// Responses are counted as in Riak's put and get (riak_kv_put_core, riak_kv_get_core), with
// Cassandra's counts per data centre. Invariants:
//  I1. Only the first result (success or failure) of each contact counts.
//  I2. `nodes` and the counts per data centre count distinct nodes in any role; `primaries` counts
//      distinct nodes that were contacted as primaries.
//  I3. The state becomes `impossible` as soon as the outstanding responses can no longer suffice,
//      and changes back only if a contact is added. `met` is final.
//
// Hot path: every request passes through here. A plain level or count always yields the same
// `QuorumRequirement` object. Results are bit masks indexed by contact; a request has few contacts,
// so counting is a simple loop over them.

import assert from "node:assert";
import { type ClusterErrorCode, createSettingsError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { NodeId, NodeProbes } from "../runtime.ts";
import { NO_DCS, withDc } from "../wire/bytes.ts";
import { type AnsweredBy, Status } from "../wire/message.ts";
import {
  type Consistency,
  type Contact,
  LEVELS,
  type Level,
  type QuorumRequirement,
} from "./consistency.ts";
import type { Topology } from "./topology.ts";

/** The keyspace, coordinator and operation of a request. */
interface RequirementContext {
  readonly keyspace: Keyspace;
  /** The topology of this keyspace. */
  readonly topology: Topology;
  /** The data centre of the coordinator. */
  readonly localDc: string;
  readonly operation: "read" | "write";
  /**
   * The pending nodes of the key: future replicas, which receive its writes during a ring change.
   */
  readonly pending: readonly Contact[];
}

/**
 * Caches requirements by topology and data centre. Each array is indexed by LEVELS, then by count.
 */
const caches = new WeakMap<Topology, Map<string, (QuorumRequirement | undefined)[]>>();

/**
 * Returns the responses that a request requires. The default level is QUORUM.
 * @throws ClusterError CLUSTER_SETTINGS if the requirement can never be met
 */
export function computeQuorumRequirement(
  consistency: Consistency,
  context: RequirementContext,
): QuorumRequirement {
  assert(
    context.keyspace === context.topology.keyspace,
    "the topology must belong to the keyspace",
  );
  const { level, count, primaries } = consistency;
  if (level !== undefined && count !== undefined) {
    throw createSettingsError(
      `level ${level} cannot be combined with ` +
        `${getQuorumLetter(context)} ${count}; use only one of them`,
    );
  }
  let requirement =
    count === undefined
      ? getLevelRequirement(level ?? "QUORUM", context)
      : getCountRequirement(count, context);
  if (primaries !== undefined && primaries !== 0) {
    checkCount(`P${getQuorumLetter(context)}`, primaries, 0, context);
    requirement = { nodes: requirement.nodes, primaries, perDc: requirement.perDc };
  }
  if (context.operation === "read" || context.pending.length === 0) return requirement;
  return addPendingNodes(requirement, context.pending);
}

function getLevelRequirement(level: Level, context: RequirementContext): QuorumRequirement {
  const index = LEVELS.indexOf(level);
  if (index < 0) {
    throw createSettingsError(
      `unknown level ${JSON.stringify(level)}; use one of ${LEVELS.join(", ")}`,
    );
  }
  if (level === "ANY" && context.operation === "read") {
    throw createSettingsError("level ANY is valid only for writes; use ONE or higher for a read");
  }
  const cache = getCache(context);
  return (cache[index] ??= createLevelRequirement(level, context));
}

function getCountRequirement(count: number, context: RequirementContext): QuorumRequirement {
  checkCount(getQuorumLetter(context), count, 1, context);
  const cache = getCache(context);
  return (cache[LEVELS.length + count] ??= requireNodes(count));
}

function getCache({ topology, localDc }: RequirementContext): (QuorumRequirement | undefined)[] {
  let byDc = caches.get(topology);
  if (byDc === undefined) caches.set(topology, (byDc = new Map()));
  let cache = byDc.get(localDc);
  if (cache === undefined) {
    cache = new Array(LEVELS.length + 1 + topology.n).fill(undefined);
    byDc.set(localDc, cache);
  }
  return cache;
}

function createLevelRequirement(level: Level, context: RequirementContext): QuorumRequirement {
  const { n } = context.topology;
  switch (level) {
    case "ANY":
      return requireNodes(0);
    case "ONE":
      return requireNodes(1);
    case "TWO":
      return requireFixedCount(2, level, context);
    case "THREE":
      return requireFixedCount(3, level, context);
    case "QUORUM":
      return requireNodes(computeMajority(n));
    case "LOCAL_ONE":
      countLocalReplicas(level, context);
      return requirePerDc([{ dc: context.localDc, nodes: 1 }]);
    case "LOCAL_QUORUM":
      return requirePerDc([
        { dc: context.localDc, nodes: computeMajority(countLocalReplicas(level, context)) },
      ]);
    case "EACH_QUORUM":
      return requirePerDc(
        listReplicatedCentres(context.keyspace).map(([dc, replicas]) => ({
          dc,
          nodes: computeMajority(replicas),
        })),
      );
    case "ALL":
      return requireNodes(n);
  }
}

export function computeMajority(replicas: number): number {
  return Math.floor(replicas / 2) + 1;
}

function requireNodes(count: number): QuorumRequirement {
  return { nodes: count, primaries: 0, perDc: [] };
}

function requirePerDc(counts: QuorumRequirement["perDc"]): QuorumRequirement {
  return { nodes: 0, primaries: 0, perDc: counts };
}

function requireFixedCount(
  count: number,
  level: Level,
  { topology, keyspace }: RequirementContext,
): QuorumRequirement {
  const { n } = topology;
  if (count <= n) return requireNodes(count);
  const name = JSON.stringify(keyspace.name);
  throw createSettingsError(
    `level ${level} requires ${count} replicas, but N is ${n} in keyspace ${name}: use ONE, ` +
      "QUORUM or ALL, or a keyspace with more replicas",
  );
}

/** Returns the number of replicas in the coordinator's data centre, at least 1. */
function countLocalReplicas(level: Level, { keyspace, localDc }: RequirementContext): number {
  const centres = listReplicatedCentres(keyspace);
  const local = centres.find(([dc]) => dc === localDc);
  if (local !== undefined) return local[1];
  const others = centres.map(([dc]) => dc).join(", ");
  throw createSettingsError(
    `level ${level} cannot be met in data centre ${JSON.stringify(localDc)}, ` +
      `where keyspace ${JSON.stringify(keyspace.name)} has no replicas: connect ` +
      `to a node in ${others}, or use QUORUM`,
  );
}

function listReplicatedCentres({ replicas }: Keyspace): [string, number][] {
  return Object.entries(replicas).filter(([, count]) => count > 0);
}

function addPendingNodes(
  requirement: QuorumRequirement,
  pending: readonly Contact[],
): QuorumRequirement {
  // PW must be met on both the current ring and the next one.
  const required = Math.max(requirement.nodes, requirement.primaries);
  return {
    nodes: required === 0 ? 0 : required + pending.length,
    primaries: requirement.primaries,
    perDc: requirement.perDc.map((centre) => ({
      dc: centre.dc,
      nodes: centre.nodes + pending.filter(({ dc }) => dc === centre.dc).length,
    })),
  };
}

function getQuorumLetter({ operation }: RequirementContext): "R" | "W" {
  return operation === "read" ? "R" : "W";
}

function checkCount(label: string, value: number, min: number, context: RequirementContext): void {
  const { n } = context.topology;
  if (Number.isInteger(value) && value >= min && value <= n) return;
  const name = JSON.stringify(context.keyspace.name);
  const problem = value > n ? `exceeds N ${n}` : `is not a valid count for the ${n} replicas`;
  throw createSettingsError(
    `${label} ${value} ${problem} of keyspace ${name}: use an integer from ${min} to ${n}`,
  );
}

/**
 * Returns the requirement unchanged, unless a simulation has injected a bug to test its checkers.
 */
export function applyPlantedQuorumBugs(
  requirement: QuorumRequirement,
  operation: "read" | "write",
  pending: readonly Contact[],
  probes: NodeProbes,
): QuorumRequirement {
  const { nodes, primaries, perDc } = requirement;
  if (operation === "read" && nodes > 1 && probes.isPlanted("read-one-less")) {
    return { nodes: nodes - 1, primaries: Math.min(primaries, nodes - 1), perDc };
  }
  if (operation === "write" && nodes > pending.length && probes.isPlanted("pending-not-added")) {
    return { nodes: nodes - pending.length, primaries, perDc };
  }
  if (perDc.length > 1 && probes.isPlanted("each-quorum-by-sum")) {
    return { nodes: perDc.reduce((sum, centre) => sum + centre.nodes, 0), primaries, perDc: [] };
  }
  if (perDc.length === 1 && probes.isPlanted("local-anywhere")) {
    return { nodes: perDc[0]!.nodes, primaries, perDc: [] };
  }
  return requirement;
}

/**
 * Returns the earliest contacts that suffice for the requirement. If they cannot meet it, returns
 * all contacts that count towards it.
 */
export function selectMinimalContacts(
  contacts: readonly Contact[],
  requirement: QuorumRequirement,
): Contact[] {
  let { nodes, primaries } = requirement;
  const perDc = new Map(requirement.perDc.map(({ dc, nodes: count }) => [dc, count]));
  return contacts.filter(({ dc, role }) => {
    const neededInDc = perDc.get(dc) ?? 0;
    const isPrimary = role === "primary";
    if (nodes <= 0 && neededInDc <= 0 && !(isPrimary && primaries > 0)) return false;
    nodes--;
    if (isPrimary) primaries--;
    perDc.set(dc, neededInDc - 1);
    return true;
  });
}

/** The results of all contacts must fit into the bits of one integer. */
const CONTACTS_MAX = 32;

export type QuorumState = "waiting" | "met" | "impossible";

export class QuorumCount {
  readonly #requirement: QuorumRequirement;
  #contacts: readonly Contact[];
  #succeeded = 0;
  #failed = 0;
  /** The contacts that failed because they are still rebuilding. */
  #rebuilding = 0;
  /** The fallbacks that refused the request, as they do if they store no hints. */
  #refusing = 0;
  #hasOtherRing = false;
  #state: QuorumState = "waiting";

  /** @param contacts at most 32; the caller must not modify the array */
  constructor(requirement: QuorumRequirement, contacts: readonly Contact[]) {
    assert(contacts.length <= CONTACTS_MAX, `at most ${CONTACTS_MAX} contacts are supported`);
    this.#requirement = requirement;
    this.#contacts = contacts;
    this.#updateState();
  }

  get state(): QuorumState {
    return this.#state;
  }

  /** Whether all contacts have succeeded or failed. */
  get isSettled(): boolean {
    return (this.#succeeded | this.#failed) === this.#getFullMask();
  }

  succeed(index: number): void {
    if (this.#hasResult(index)) return;
    this.#succeeded |= 1 << index;
    if (this.#state === "waiting") this.#updateState();
  }

  /** @param status the reason given by the contact, if any */
  fail(index: number, status: Status = Status.failed): void {
    if (this.#hasResult(index)) return;
    if (status === Status.epoch) this.#hasOtherRing = true;
    if (status === Status.rebuilding) this.#rebuilding |= 1 << index;
    if (status === Status.refused && this.#contacts[index]!.role === "fallback")
      this.#refusing |= 1 << index;
    this.#failed |= 1 << index;
    if (this.#state === "waiting") this.#updateState();
  }

  /**
   * Returns the error for too many failures. If some replicas have a different ring, the code is
   * CLUSTER_EPOCH, which makes the client retry.
   */
  describeFailure(): { readonly code: ClusterErrorCode; readonly message: string } {
    const responses = `successful responses from ${this.describeShortfall()}`;
    const what = `too many replicas failed, with ${responses}`;
    if (this.#hasOtherRing) {
      return {
        code: "CLUSTER_EPOCH",
        message: `${what}, and some have a different ring; retry the request`,
      };
    }
    const refusing = this.#contacts.filter((_, i) => (this.#refusing & (1 << i)) !== 0);
    if (refusing.length > 0) {
      const names = refusing.map(({ node }) => node).sort();
      const problem = `${names.join(", ")} refused to stand in for replicas that are down`;
      const fix = "wait for the replicas, or check that `hints` is on for all nodes";
      return { code: "CLUSTER_QUORUM", message: `${problem}; ${fix}` };
    }
    const advice = describeRebuildingReplicas(this.rebuilding());
    const otherwise = "; retry if the nodes are starting, or check their logs";
    return { code: "CLUSTER_QUORUM", message: `${what}${advice ?? otherwise}` };
  }

  /** Returns the nodes that rejected the request because they are still rebuilding. */
  rebuilding(): NodeId[] {
    const contacts = this.#contacts.filter((_, i) => (this.#rebuilding & (1 << i)) !== 0);
    return contacts.map(({ node }) => node);
  }

  /** Returns the nodes that have neither succeeded nor failed. */
  listSilent(): NodeId[] {
    return this.#contacts.filter((_, i) => !this.#hasResult(i)).map(({ node }) => node);
  }

  /** Adds another contact, and returns its index. */
  add(contact: Contact): number {
    const index = this.#contacts.length;
    assert(index < CONTACTS_MAX, `at most ${CONTACTS_MAX} contacts are supported`);
    this.#contacts = [...this.#contacts, contact];
    if (this.#state === "impossible") this.#updateState();
    return index;
  }

  hasSucceeded(index: number): boolean {
    return (this.#succeeded & (1 << index)) !== 0;
  }

  hasFailed(index: number): boolean {
    return (this.#failed & (1 << index)) !== 0;
  }

  /** Returns the distinct nodes that succeeded. Pending nodes are in neither list. */
  answeredBy(): AnsweredBy {
    const primaries: NodeId[] = [];
    const fallbacks: NodeId[] = [];
    let dcs = NO_DCS;
    for (let i = 0; i < this.#contacts.length; i++) {
      if (!this.hasSucceeded(i)) continue;
      const { node, role, dc } = this.#contacts[i]!;
      if (role === "pending") continue;
      dcs = withDc(dcs, dc);
      const list = role === "primary" ? primaries : fallbacks;
      if (!list.includes(node)) list.push(node);
    }
    return { primaries, fallbacks, dcs };
  }

  /**
   * Describes the unmet requirement for an error message: "2 of 3 nodes", "1 of 2 primaries" or
   * "dc1: 1 of 2 nodes". If both nodes and primaries fall short, the larger requirement is
   * described, or primaries if they are equal. Returns "" if the requirement is met.
   */
  describeShortfall(): string {
    return this.#formatShortfall(this.#succeeded);
  }

  /** Describes the requirement that would be unmet even if all outstanding contacts succeeded. */
  describeBestCaseShortfall(): string {
    return this.#formatShortfall(this.#getFullMask() & ~this.#failed);
  }

  /** Returns a new count with the same requirement and contacts. It inherits only the failures. */
  cloneWithFailures(): QuorumCount {
    const count = new QuorumCount(this.#requirement, this.#contacts);
    for (let i = 0; i < this.#contacts.length; i++) if (this.hasFailed(i)) count.fail(i);
    count.#hasOtherRing = this.#hasOtherRing;
    count.#rebuilding = this.#rebuilding;
    return count;
  }

  #formatShortfall(mask: number): string {
    const { nodes, primaries, perDc } = this.#requirement;
    const primariesCounted = this.#countPrimaries(mask);
    const nodesCounted = this.#countNodes(mask);
    const isNodesShort = nodesCounted < nodes;
    if (primariesCounted < primaries && (primaries >= nodes || !isNodesShort)) {
      return `${primariesCounted} of ${primaries} primaries`;
    }
    if (isNodesShort) return `${nodesCounted} of ${nodes} nodes`;
    return perDc
      .map((centre) => ({ ...centre, have: this.#countNodes(mask, centre.dc) }))
      .filter((centre) => centre.have < centre.nodes)
      .map((centre) => `${centre.dc}: ${centre.have} of ${centre.nodes} nodes`)
      .join(", ");
  }

  #hasResult(index: number): boolean {
    assert(index >= 0 && index < this.#contacts.length, "I1: contact index is out of range");
    return ((this.#succeeded | this.#failed) & (1 << index)) !== 0;
  }

  #getFullMask(): number {
    const { length } = this.#contacts;
    return length === CONTACTS_MAX ? -1 : (1 << length) - 1;
  }

  #updateState(): void {
    if (this.#suffices(this.#succeeded)) this.#state = "met";
    else if (this.#suffices(this.#getFullMask() & ~this.#failed)) this.#state = "waiting";
    else this.#state = "impossible";
  }

  /** Whether the contacts in the mask would be enough. */
  #suffices(mask: number): boolean {
    const { nodes, primaries, perDc } = this.#requirement;
    if (nodes > 0 && this.#countNodes(mask) < nodes) return false;
    if (primaries > 0 && this.#countPrimaries(mask) < primaries) return false;
    for (let i = 0; i < perDc.length; i++) {
      const centre = perDc[i]!;
      if (this.#countNodes(mask, centre.dc) < centre.nodes) return false;
    }
    return true;
  }

  /**
   * Counts the distinct nodes in the mask, in one data centre or in all of them (I2). This method
   * and `#isRepeated` use `at`: they get both packed and holey arrays, and with `[]` V8 optimises
   * and deoptimises them endlessly.
   */
  #countNodes(mask: number, dc?: string): number {
    let count = 0;
    for (let i = 0; i < this.#contacts.length; i++) {
      if ((mask & (1 << i)) === 0 || this.#isRepeated(mask, i)) continue;
      if (dc === undefined || this.#contacts.at(i)!.dc === dc) count++;
    }
    return count;
  }

  /** Counts the distinct nodes in the mask that were contacted as primaries (I2). */
  #countPrimaries(mask: number): number {
    let asPrimaries = 0;
    for (let i = 0; i < this.#contacts.length; i++) {
      if (this.#contacts[i]!.role === "primary") asPrimaries |= mask & (1 << i);
    }
    return this.#countNodes(asPrimaries);
  }

  /** Whether an earlier contact in the mask is the same node as the contact at `index`. */
  #isRepeated(mask: number, index: number): boolean {
    const { node } = this.#contacts.at(index)!;
    for (let i = 0; i < index; i++) {
      if ((mask & (1 << i)) !== 0 && this.#contacts.at(i)!.node === node) return true;
    }
    return false;
  }
}

/** Returns the error message for a request that is rejected because too few replicas are up. */
export function describeTooFewReplicasUp(count: QuorumCount): string {
  return (
    `too few replicas are up, ${count.describeBestCaseShortfall()}; wait for ` +
    "them, or use a lower consistency level"
  );
}

/** Returns the error message for a request that did not reach its quorum by the deadline. */
export function describeQuorumTimeout(count: QuorumCount): string {
  const advice = describeRebuildingReplicas(count.rebuilding());
  const otherwise = "; check which nodes are slow, or use a lower consistency level";
  return `timed out with responses from ${count.describeShortfall()}${advice ?? otherwise}`;
}

/**
 * Returns the end of an error message that names the rebuilding replicas, or undefined if there are
 * none.
 */
export function describeRebuildingReplicas(rebuilding: readonly NodeId[]): string | undefined {
  if (rebuilding.length === 0) return undefined;
  const names = [...new Set(rebuilding)].sort();
  return (
    `; ${names.join(", ")} ${names.length === 1 ? "is" : "are"} still rebuilding ` +
    "(a new or lost store): retry later, and check that the other replicas are up"
  );
}
