// Reads one node's copy of a key, for the gRPC method `InspectKey`.
//
// Invariants:
//  I1. Reading a copy changes no store, sends no message, and counts as no request.

import { EngineError } from "../../engines/errors.ts";
import { VoteRecord } from "../consensus/acceptor.ts";
import { RegisterState } from "../consensus/register-state.ts";
import { ClusterError } from "../errors.ts";
import { checkKey, type ServedKeyspace } from "../replication/coordinator.ts";
import { DvvEntry, type DvvSet, Version } from "../versioning/dvv-set.ts";
import { VersioningError } from "../versioning/errors.ts";

/** This and the following type mirror the messages of ringbench.proto. */
export interface KeyCopyRequest {
  readonly keyspace: string;
  readonly key: Uint8Array;
  readonly omitsValues: boolean;
}

export interface KeyCopy {
  readonly node: string;
  /** The epoch of the node's ring. */
  readonly epoch: number;
  /** The encoded versions, or the vote record of a linearizable key; empty if there is none. */
  readonly record: Uint8Array;
  /** The nodes for which this node holds a hint of the key. */
  readonly hintsFor: readonly string[];
  readonly isRebuilding: boolean;
  /** Why the store could not be read; empty if it was read. */
  readonly failure: string;
}

const NO_BYTES = new Uint8Array(0);

/** @throws ClusterError CLUSTER_KEYSPACE, CLUSTER_LIMIT */
export async function readKeyCopy(
  served: ServedKeyspace | undefined,
  request: KeyCopyRequest,
): Promise<Pick<KeyCopy, "record" | "isRebuilding" | "failure">> {
  const { keyspace, key } = request;
  if (served === undefined) {
    const problem = `the node has no keyspace ${JSON.stringify(keyspace)}`;
    throw new ClusterError("CLUSTER_KEYSPACE", `${problem}: check the name, and its settings`);
  }
  checkKey(served.keyspace, key);
  if (key.length < served.keyBytesMin) {
    throw new ClusterError("CLUSTER_LIMIT", "the engine cannot store an empty key: name another");
  }
  try {
    return { ...(await readRecord(served, request)), failure: "" };
  } catch (error) {
    if (!(error instanceof EngineError || error instanceof VersioningError)) throw error;
    return { record: NO_BYTES, isRebuilding: false, failure: `${error.code}: ${error.message}` };
  }
}

async function readRecord(
  { local, registers }: ServedKeyspace,
  { key, omitsValues }: KeyCopyRequest,
): Promise<Pick<KeyCopy, "record" | "isRebuilding">> {
  if (local === undefined) {
    const { vote, mayBeLost } = await registers!.readVote(key);
    const sent = vote && omitsValues ? clearVoteValue(vote) : vote;
    return { record: sent?.encode() ?? NO_BYTES, isRebuilding: mayBeLost };
  }
  const { replica, policy, completeness } = local;
  const isRebuilding = !completeness.isComplete;
  const stored = await replica.read(key);
  if (stored === undefined) return { record: NO_BYTES, isRebuilding };
  const set = policy.decode(stored);
  return { record: policy.encode(omitsValues ? clearValues(set) : set), isRebuilding };
}

function clearValues(set: DvvSet): DvvSet {
  const clear = ({ client, number, state, timeMs, timeCounter }: Version): Version =>
    new Version(client, number, state, NO_BYTES, 0, 0, timeMs, timeCounter);
  const entries = set.entries.map((it) => new DvvEntry(it, it.counter, it.slots.map(clear)));
  return { ...set, entries };
}

function clearVoteValue({ promised, accepted, state }: VoteRecord): VoteRecord {
  const cleared = state && new RegisterState(RegisterState.decode(state).value && NO_BYTES);
  return new VoteRecord(promised, accepted, cleared?.encode());
}
