// The ownership of all keys: the ring, and while it changes also the next ring. It is the value of
// one key of a consensus register (plan-register.ts), so that all nodes with one epoch have the
// same value.
//
// Steps of a change, each with an epoch of its own:
//
//   step       reads go to        writes go to     next
//   stable     the ring           the ring         begin: `transfer`
//   transfer   the ring           both             switchOver: `switch`; giveUp: `stable`
//   switch     the next ring      both             settle: `stable`, with the next ring
//
// When a member dies for good in `switch`, this step begins again without it (declareGone).
//
// Invariants:
//  I1. The epoch rises by one with each step, and every value has its own.
//  I2. There is a next ring in `transfer` and `switch`, and in no other step.
//  I3. A read in one step and a write in an adjacent step share a replica whenever R + W > N,
//      because a write to both rings needs W replicas of each. Steps further apart never overlap: a
//      step ends only when all members know it.
//
// The voters of the register change in the same steps: in `switch` a majority of both lists decides
// (consensus/electorate.ts). In `transfer` the current voters decide alone, so the change can be
// given up if new nodes never answer. The value after `switch` is written by both, so the next
// voters have it when they decide alone.

import assert from "node:assert";
import { checksumBytes } from "../../engines/storage/record.ts";
import type { VoterLists } from "../consensus/electorate.ts";
import { decodeRing, encodeRing, Ring, RingError } from "../ring/ring.ts";
import type { NodeId } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";

/** The default name of a cluster. */
export const CLUSTER = "ringbench";

/** Three voters have a majority while one is down. */
const VOTERS = 3;

export type OwnershipStep = "stable" | "transfer" | "switch";

export interface RingChange {
  readonly ring: Ring;
  /** The voters, which are different nodes of `ring`. */
  readonly voters: readonly NodeId[];
  /** Members declared gone for good, with their data; the change does not wait for them. */
  readonly gone: readonly NodeId[];
}

/** Immutable. */
export interface Ownership {
  /** The name of the cluster: letters, digits and "._-", 1 to 64 characters. */
  readonly cluster: string;
  /** The number of the value, from 1. */
  readonly epoch: number;
  /** The epoch of the founding value. */
  readonly firstEpoch: number;
  /** A checksum of the founding ring, above 0, which tells clusters of the same name apart. */
  readonly founding: number;
  readonly step: OwnershipStep;
  readonly ring: Ring;
  readonly voters: readonly NodeId[];
  readonly change: RingChange | undefined;
  /**
   * For each node of either ring, the epoch since which it has been on a ring without interruption.
   * Data from before is invalid: the node may have missed deletes that others have forgotten.
   */
  readonly since: Readonly<Record<NodeId, number>>;
}

/** The first value. Its epoch is that of the ring. */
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
  assert(ownership.step === "stable", "I2: one change at a time");
  const isGone = ({ id }: { readonly id: NodeId }): boolean => change.gone.includes(id);
  assert(!change.ring.nodes.some(isGone), "who is gone for good is not on the coming ring");
  return next(ownership, { step: "transfer", change });
}

export function switchOver(ownership: Ownership): Ownership {
  assert(ownership.step === "transfer", "I3: data comes before readers");
  return next(ownership, { step: "switch" });
}

/** Ends a change before reads have moved. Later, only another change can revert it. */
export function giveUp(ownership: Ownership): Ownership {
  assert(ownership.step === "transfer", "I3: nobody reads from the coming ring yet");
  return next(ownership, { step: "stable", change: undefined });
}

/** Continues a change without members that died when it could no longer be given up. */
export function declareGone(ownership: Ownership, nodes: readonly NodeId[]): Ownership {
  const { step, change } = ownership;
  assert(step === "switch" && change !== undefined, "I3: before, the change can be given up");
  const gone = [...new Set([...change.gone, ...nodes])];
  return next(ownership, { change: { ...change, gone } });
}

export function settle(ownership: Ownership): Ownership {
  const { step, change } = ownership;
  assert(step === "switch" && change !== undefined, "I3: readers have moved");
  const { ring, voters } = change;
  return next(ownership, { step: "stable", ring, voters, change: undefined });
}

function next(ownership: Ownership, changed: Partial<Ownership>): Ownership {
  const epoch = ownership.epoch + 1;
  const after = { ...ownership, ...changed, epoch };
  assert((after.change !== undefined) === (after.step !== "stable"), "I2: a change has a ring");
  const since = nodesOf(after).map((node) => [node, ownership.since[node] ?? epoch]);
  return { ...after, since: Object.fromEntries(since) };
}

/** The ring for reads and writes, and the ring for writes only. */
export function ringsOf({ step, ring, change }: Ownership): {
  readonly reads: Ring;
  readonly writes: Ring | undefined;
} {
  if (change === undefined) return { reads: ring, writes: undefined };
  return step === "transfer"
    ? { reads: ring, writes: change.ring }
    : { reads: change.ring, writes: ring };
}

/** All nodes of both rings, including those that are gone; sorted. */
export function nodesOf({ ring, change }: Ownership): readonly NodeId[] {
  const ids = new Set(ring.nodes.map(({ id }) => id));
  for (const { id } of change?.ring.nodes ?? []) ids.add(id);
  return [...ids].sort();
}

/** False for a node that leaves the ring or is on none: it holds no more data for others. */
export function staysOn({ ring, step, change }: Ownership, node: NodeId): boolean {
  const { nodes } = step === "switch" ? change!.ring : ring;
  return nodes.some(({ id }) => id === node);
}

/** The nodes that must know a step before the next one begins. */
export function membersOf(ownership: Ownership): readonly NodeId[] {
  const gone = new Set(ownership.change?.gone);
  return nodesOf(ownership).filter((id) => !gone.has(id));
}

/** The voters that decide on the next step. */
export function votersOf({ epoch, step, voters, change }: Ownership): VoterLists {
  if (change === undefined) return { epoch, voters };
  const { gone } = change;
  return step === "switch" ? { epoch, voters, next: change.voters, gone } : { epoch, voters, gone };
}

/** Keeps the staying voters and adds the first other nodes by name, up to three. */
export function votersFor({ nodes }: Ring, before: readonly NodeId[]): readonly NodeId[] {
  const ids = nodes.map(({ id }) => id);
  const staying = before.filter((id) => ids.includes(id));
  return [...new Set([...staying, ...ids])].slice(0, Math.max(VOTERS, staying.length));
}

/** The same ring with more tokens: all owners and preference lists stay the same. */
export function refined(ring: Ring, tokens: Uint32Array): Ring {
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
  const parts = objectOf(parsed(text), "it");
  if (parts.format !== FORMAT) {
    throw wrong(`its format is ${parts.format}: open it with the version that wrote it`);
  }
  const { cluster } = parts;
  const [firstEpoch, epoch] = [epochOf(parts.firstEpoch), epochOf(parts.epoch)];
  const founding = epochOf(parts.founding);
  const step = parts.step as OwnershipStep;
  if (typeof cluster !== "string" || !NODE_NAME.test(cluster))
    throw wrong("its cluster has no name");
  if (firstEpoch > epoch) throw wrong("it is older than the first");
  if (!STEPS.includes(step)) throw wrong("its step is unknown");
  const { ring, voters } = ringAndVoters(parts);
  const change = parts.change === null ? undefined : changeOf(objectOf(parts.change, "its change"));
  if ((change === undefined) !== (step === "stable"))
    throw wrong(`it is ${step} with no such ring`);
  const since = sinceOf(objectOf(parts.since, "the time of its nodes"));
  const ownership = { cluster, epoch, firstEpoch, founding, step, ring, voters, change, since };
  if (nodesOf(ownership).join() !== Object.keys(since).sort().join()) {
    throw wrong("it does not say how long each node is on the ring");
  }
  return ownership;
}

type Parts = Readonly<Record<string, unknown>>;

function sinceOf(parts: Parts): Ownership["since"] {
  return Object.fromEntries(Object.entries(parts).map(([node, epoch]) => [node, epochOf(epoch)]));
}

function changeOf(parts: Parts): RingChange {
  return { ...ringAndVoters(parts), gone: namesOf(parts.gone, "nodes that are gone") };
}

function ringAndVoters(parts: Parts): { readonly ring: Ring; readonly voters: NodeId[] } {
  if (typeof parts.ring !== "string") throw wrong("it has no ring");
  const ring = decodeRing(parts.ring);
  const voters = namesOf(parts.voters, "voters");
  if (voters.length === 0) throw wrong("it has no voters");
  const known = new Set(ring.nodes.map(({ id }) => id));
  for (const voter of voters) if (!known.has(voter)) throw wrong(`its voter ${voter} is no node`);
  return { ring, voters };
}

function epochOf(value: unknown): number {
  if (!Number.isSafeInteger(value) || (value as number) < 1) throw wrong("its epoch is none");
  return value as number;
}

function namesOf(value: unknown, what: string): NodeId[] {
  const isName = (name: unknown) => typeof name === "string" && NODE_NAME.test(name);
  if (!Array.isArray(value) || !value.every(isName)) throw wrong(`its ${what} are no names`);
  if (new Set(value).size !== value.length) throw wrong(`one of its ${what} comes twice`);
  return value as NodeId[];
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw wrong("it is not JSON");
  }
}

function objectOf(value: unknown, what: string): Parts {
  if (typeof value !== "object" || value === null) throw wrong(`${what} is no JSON object`);
  return value as Parts;
}

function wrong(what: string): RingError {
  const cure = "fetch it again from the nodes that hold it";
  return new RingError("RING_TEXT", `this text does not say who owns what: ${what}; ${cure}`);
}
