// The ownership, also called the plan, assigns all keys to nodes: it is the ring, and during a
// change also the next ring. It is stored under one key of a consensus register (plan-register.ts),
// so that all nodes with the same epoch have the same value.
//
// The steps of a change, each with its own epoch:
//
//   step       reads go to        writes go to     next step
//   stable     the ring           the ring         `transfer`, when a change begins
//   transfer   the ring           both rings       `switch`, or `stable` if abandoned
//   switch     the next ring      both rings       `stable`, with the next ring
//
// If a member is permanently lost during `switch`, that step restarts without it (declareGone).
//
// Invariants:
//  I1. The epoch increases by one with each step, and no two values have the same epoch.
//  I2. There is a next ring in `transfer` and `switch`, and in no other step.
//  I3. A read in one step and a write in an adjacent step share a replica whenever R + W > N,
//      because a write to both rings needs W replicas of each. Steps further apart never overlap: a
//      step ends only when all members have adopted it.
//
// The voters of the register change in the same steps: in `switch` a majority of both lists decides
// (consensus/electorate.ts). In `transfer` the current voters decide alone, so the change can be
// abandoned if new nodes never respond. The value after `switch` is written by both lists, so the
// next voters have it when they decide alone.

import assert from "node:assert";
import { checksumBytes } from "../../engines/storage/record.ts";
import type { VoterLists } from "../consensus/electorate.ts";
import { decodeRing, encodeRing } from "../ring/encoding.ts";
import { Ring } from "../ring/ring.ts";
import { RingError } from "../ring/ring-error.ts";
import type { NodeId } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";

/** The default name of a cluster. */
export const DEFAULT_CLUSTER_NAME = "ringbench";

/** With three voters, a majority remains while one is down. */
const VOTER_COUNT = 3;

export type OwnershipStep = "stable" | "transfer" | "switch";

export interface RingChange {
  readonly ring: Ring;
  /** The next voters of the ownership register: distinct nodes of `ring`. */
  readonly voters: readonly NodeId[];
  /** Members declared permanently lost, with their data; the change does not wait for them. */
  readonly gone: readonly NodeId[];
}

/**
 * An immutable assignment of keys to nodes. Its `voters` are the nodes that vote in the consensus
 * register that stores this value.
 */
export interface Ownership {
  /** The name of the cluster: letters, digits and "._-", 1 to 64 characters. */
  readonly cluster: string;
  /** The version of this value, from 1. */
  readonly epoch: number;
  /** The epoch of the cluster's initial ownership. */
  readonly firstEpoch: number;
  /** A positive checksum of the initial ring, which distinguishes clusters with the same name. */
  readonly founding: number;
  readonly step: OwnershipStep;
  readonly ring: Ring;
  readonly voters: readonly NodeId[];
  /** The ring change in progress; undefined in the step `stable`. */
  readonly change: RingChange | undefined;
  /**
   * For each node of either ring, the epoch since which it has been a member without interruption.
   * Its older data is invalid: the node may have missed deletes whose tombstones have been purged.
   */
  readonly since: Readonly<Record<NodeId, number>>;
}

/** Creates the initial ownership of a new cluster, with the ring's epoch. */
export function foundingOwnership(
  cluster: string,
  ring: Ring,
  voters: readonly NodeId[],
): Ownership {
  const { epoch } = ring;
  const founding = checksumBytes(new TextEncoder().encode(encodeRing(ring)), 0) || 1;
  const first = { cluster, epoch, firstEpoch: epoch, founding };
  const since = Object.fromEntries(ring.nodes.map(({ id }) => [id, epoch]));
  return { ...first, step: "stable", ring, voters, change: undefined, since };
}

export function beginChange(ownership: Ownership, change: RingChange): Ownership {
  assert(ownership.step === "stable", "I2: only one ring change may be in progress");
  const isGone = ({ id }: { readonly id: NodeId }): boolean => change.gone.includes(id);
  assert(!change.ring.nodes.some(isGone), "a node declared gone must not be in the next ring");
  return advance(ownership, { step: "transfer", change });
}

export function switchOver(ownership: Ownership): Ownership {
  assert(ownership.step === "transfer", "I3: reads may switch only after the transfer step");
  return advance(ownership, { step: "switch" });
}

/** Abandons a change before reads have switched. After that, only another change can revert it. */
export function abandonRingChange(ownership: Ownership): Ownership {
  assert(ownership.step === "transfer", "I3: a change may be abandoned only in the transfer step");
  return advance(ownership, { step: "stable", change: undefined });
}

/** Continues a change without members that died after it could no longer be abandoned. */
export function declareGone(ownership: Ownership, nodes: readonly NodeId[]): Ownership {
  const { step, change } = ownership;
  assert(
    step === "switch" && change !== undefined,
    "I3: members may be declared gone only in the switch step",
  );
  const gone = [...new Set([...change.gone, ...nodes])];
  return advance(ownership, { change: { ...change, gone } });
}

export function completeRingChange(ownership: Ownership): Ownership {
  const { step, change } = ownership;
  assert(
    step === "switch" && change !== undefined,
    "I3: a change may complete only after reads have switched",
  );
  const { ring, voters } = change;
  return advance(ownership, { step: "stable", ring, voters, change: undefined });
}

function advance(ownership: Ownership, changed: Partial<Ownership>): Ownership {
  const epoch = ownership.epoch + 1;
  const after = { ...ownership, ...changed, epoch };
  assert(
    (after.change !== undefined) === (after.step !== "stable"),
    "I2: there must be a next ring exactly while a change is in progress",
  );
  const since = listRingNodes(after).map((node) => [node, ownership.since[node] ?? epoch]);
  return { ...after, since: Object.fromEntries(since) };
}

/** Returns the ring that serves reads and writes, and the ring that only receives writes. */
export function getActiveRings({ step, ring, change }: Ownership): {
  readonly reads: Ring;
  readonly writes: Ring | undefined;
} {
  if (change === undefined) return { reads: ring, writes: undefined };
  return step === "transfer"
    ? { reads: ring, writes: change.ring }
    : { reads: change.ring, writes: ring };
}

/** All nodes of both rings, including those that are gone; sorted. */
export function listRingNodes({ ring, change }: Ownership): readonly NodeId[] {
  const ids = new Set(ring.nodes.map(({ id }) => id));
  for (const { id } of change?.ring.nodes ?? []) ids.add(id);
  return [...ids].sort();
}

/** False if the node is leaving the ring or not in it; it then keeps no more hints for others. */
export function staysInRing({ ring, step, change }: Ownership, node: NodeId): boolean {
  const { nodes } = step === "switch" ? change!.ring : ring;
  return nodes.some(({ id }) => id === node);
}

/** The nodes that must adopt a step before the next step begins. */
export function listChangeMembers(ownership: Ownership): readonly NodeId[] {
  const gone = new Set(ownership.change?.gone);
  return listRingNodes(ownership).filter((id) => !gone.has(id));
}

/** The voters that decide on the next step. */
export function getRegisterVoters({ epoch, step, voters, change }: Ownership): VoterLists {
  if (change === undefined) return { epoch, voters };
  const { gone } = change;
  return step === "switch" ? { epoch, voters, next: change.voters, gone } : { epoch, voters, gone };
}

/** Keeps the voters that stay in the ring, and fills up to three with other nodes in name order. */
export function chooseRegisterVoters(
  { nodes }: Ring,
  before: readonly NodeId[],
): readonly NodeId[] {
  const ids = nodes.map(({ id }) => id);
  const staying = before.filter((id) => ids.includes(id));
  return [...new Set([...staying, ...ids])].slice(0, Math.max(VOTER_COUNT, staying.length));
}

/** Returns the ring with additional tokens; all owners and preference lists stay the same. */
export function refineRing(ring: Ring, tokens: Uint32Array): Ring {
  const all = Uint32Array.from(new Set([...ring.tokens, ...tokens])).sort();
  if (all.length === ring.tokens.length) return ring;
  const owners = Uint16Array.from(all, (token) => ring.owners[ring.lookup(token)]!);
  const { epoch, strategy, nodes } = ring;
  return new Ring({ epoch, strategy, nodes, tokens: all, owners });
}

// The ownership as text: one JSON document, identical for equal values on every machine.

const FORMAT = 1;
const STEPS: readonly OwnershipStep[] = ["stable", "transfer", "switch"];

export function encodeOwnership(ownership: Ownership): string {
  const { cluster, epoch, firstEpoch, founding, step, ring, voters, change, since } = ownership;
  return JSON.stringify({
    format: FORMAT,
    cluster,
    epoch,
    firstEpoch,
    founding,
    step,
    ring: encodeRing(ring),
    voters,
    since,
    change:
      change === undefined
        ? null
        : { ring: encodeRing(change.ring), voters: change.voters, gone: change.gone },
  });
}

/** @throws RingError `RING_TEXT` when any part is missing, out of range or out of order */
export function decodeOwnership(text: string): Ownership {
  const fields = requireObject(parseJson(text), "the document");
  if (fields.format !== FORMAT) {
    throw createDecodeError(
      `unsupported format ${fields.format} (open it with the version that wrote it)`,
    );
  }
  const { cluster } = fields;
  const firstEpoch = parsePositiveInteger(fields.firstEpoch);
  const epoch = parsePositiveInteger(fields.epoch);
  const founding = parsePositiveInteger(fields.founding);
  const step = fields.step as OwnershipStep;
  if (typeof cluster !== "string" || !NODE_NAME.test(cluster))
    throw createDecodeError("the cluster name is missing or invalid");
  if (firstEpoch > epoch) throw createDecodeError("epoch is less than firstEpoch");
  if (!STEPS.includes(step)) throw createDecodeError("unknown step");
  const { ring, voters } = parseRingAndVoters(fields);
  const change =
    fields.change === null ? undefined : parseChange(requireObject(fields.change, "the change"));
  if ((change === undefined) !== (step === "stable"))
    throw createDecodeError(`step ${step} is inconsistent with the field "change"`);
  const since = parseSince(requireObject(fields.since, 'the field "since"'));
  const ownership = { cluster, epoch, firstEpoch, founding, step, ring, voters, change, since };
  if (listRingNodes(ownership).join() !== Object.keys(since).sort().join()) {
    throw createDecodeError('the field "since" does not list exactly the nodes of the rings');
  }
  return ownership;
}

type JsonFields = Readonly<Record<string, unknown>>;

function parseSince(fields: JsonFields): Ownership["since"] {
  return Object.fromEntries(
    Object.entries(fields).map(([node, epoch]) => [node, parsePositiveInteger(epoch)]),
  );
}

function parseChange(fields: JsonFields): RingChange {
  return { ...parseRingAndVoters(fields), gone: parseNodeNames(fields.gone, "gone nodes") };
}

function parseRingAndVoters(fields: JsonFields): {
  readonly ring: Ring;
  readonly voters: NodeId[];
} {
  if (typeof fields.ring !== "string") throw createDecodeError("the ring is missing");
  const ring = decodeRing(fields.ring);
  const voters = parseNodeNames(fields.voters, "voters");
  if (voters.length === 0) throw createDecodeError("the list of voters is empty");
  const known = new Set(ring.nodes.map(({ id }) => id));
  for (const voter of voters)
    if (!known.has(voter)) throw createDecodeError(`voter ${voter} is not in the ring`);
  return { ring, voters };
}

function parsePositiveInteger(value: unknown): number {
  if (!Number.isSafeInteger(value) || (value as number) < 1)
    throw createDecodeError("an epoch or checksum is not a positive integer");
  return value as number;
}

function parseNodeNames(value: unknown, label: string): NodeId[] {
  const isName = (name: unknown) => typeof name === "string" && NODE_NAME.test(name);
  if (!Array.isArray(value) || !value.every(isName))
    throw createDecodeError(`the ${label} are not a list of node names`);
  if (new Set(value).size !== value.length)
    throw createDecodeError(`the list of ${label} has a duplicate`);
  return value as NodeId[];
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw createDecodeError("the text is not valid JSON");
  }
}

function requireObject(value: unknown, label: string): JsonFields {
  if (typeof value !== "object" || value === null)
    throw createDecodeError(`${label} is not a JSON object`);
  return value as JsonFields;
}

function createDecodeError(problem: string): RingError {
  const advice = "fetch it again from the nodes of the cluster";
  return new RingError("RING_TEXT", `invalid ring ownership: ${problem}; ${advice}`);
}
