// A stamp identifies a state of a store, and grows as the store changes. A folder cannot show that
// it has gone back in time, because a restored snapshot looks exactly like a killed process. So
// each store announces its stamps to the other nodes, and compares their records with its history.
//
//   stamp-history.ts   the stamps that a store has had
//   seal.ts            ties them to the files of its engine
//   generation.ts      orders the restores of the whole cluster
//   peer-stamps.ts     the stamps that other nodes have announced to this one
//   store-stamp.ts     announces one store, and detects its rollback
//   vote-counter.ts    counts the votes of a store, atomically with them
//   rollback-watch.ts  connects these to a node
//   old-store.ts       reads a store that was set aside after a rollback
//
// Rejected alternatives:
//  - New actor epochs at every start would be safe without peers, but each restart would add an
//    entry to the clock of every key that is written again.
//  - One stamp for the whole node would miss the restore of a single keyspace.
//  - A file for the count of votes would need a second sync for each vote, or else a power loss
//    would look like a restore.
//  - A reserved key could tie the stamp to the data, but earlier releases would index that key, and
//    try to replicate it.
//  - One number for each restore of the cluster fails because nodes are restored one by one. They
//    may have nothing left but the snapshot, so they would count differently.
//  - If every unclean start were distrusted, no voter could recover from the others after a power
//    cut of all nodes.

import {
  decodeAs,
  encodeAs,
  type FieldValue,
  flag,
  integer,
  list,
  nodeName,
  oneOfKinds,
  record,
} from "../wire/description.ts";

const stampField = record({
  /** A random id. The replacement of a lost store has a new one. */
  store: integer,
  /** The random id of the run (one opening of the store) that made the latest change. */
  run: integer,
  /** Grows within a second of any change, and with each start of a store of versions. */
  ticks: integer,
  /** Grows with each vote. */
  votes: integer,
});

export type Stamp = FieldValue<typeof stampField>;

const generationField = record({
  /** The round of the snapshot that was restored. */
  round: integer,
  /** When each node was restored, in ms since 1970. */
  restores: list(record({ node: nodeName, atMs: integer })),
});

export type Generation = FieldValue<typeof generationField>;

const header = {
  /** Identifies the sender's process. */
  process: integer,
  /** The run that sent the offer, so that it can ignore the replies to earlier runs. */
  run: integer,
};

const offerFields = { ...header, stamp: stampField, basis: list(stampField, 1), isUrgent: flag };
const replyFields = { ...header, known: stampField, saved: list(stampField, 1), isReplaced: flag };
const ancestryField = record({
  /** The generation of the sender, if it knows that. */
  generation: list(generationField, 1),
  /** The ids of the stores that the offered or known store has replaced. */
  replaced: list(integer),
});

/** The keyspace of the enclosing message names the store. Lists have at most one stamp. */
const stampMessage = oneOfKinds("a stamp message", {
  /**
   * Announces a stamp. `basis` is the receiver's record, once the sender has found that in its
   * history. An urgent offer is answered and saved without delay.
   */
  offer: [1, offerFields],
  /** The receiver's record in memory and on disk, and whether the offered store was replaced. */
  reply: [2, replyFields],
  /** The same two, between nodes whose release has generations. */
  tracedOffer: [3, { ...offerFields, ancestry: ancestryField }],
  tracedReply: [4, { ...replyFields, ancestry: ancestryField }],
});

export type StampMessage = FieldValue<typeof stampMessage>;
export type StampOffer = Omit<
  Extract<StampMessage, { readonly kind: "offer" }>,
  "kind" | "process"
>;
export type StampReply = Omit<
  Extract<StampMessage, { readonly kind: "reply" }>,
  "kind" | "process"
>;
export type Ancestry = FieldValue<typeof ancestryField>;

/**
 * An offer precedes each vote, so the fields are copied by name, which is faster than a spread.
 *
 * @param ancestry undefined for a receiver whose release has no generations
 */
export function encodeOffer(offer: StampOffer, process: number, ancestry?: Ancestry): Uint8Array {
  const { run, stamp, basis, isUrgent } = offer;
  return encodeAs(
    stampMessage,
    ancestry === undefined
      ? { kind: "offer", process, run, stamp, basis, isUrgent }
      : { kind: "tracedOffer", process, run, stamp, basis, isUrgent, ancestry },
  );
}

export function encodeReply(reply: StampReply, process: number, ancestry?: Ancestry): Uint8Array {
  return encodeAs(
    stampMessage,
    ancestry === undefined
      ? { ...reply, kind: "reply", process }
      : { ...reply, kind: "tracedReply", process, ancestry },
  );
}

/** @throws ClusterError CLUSTER_MESSAGE for a malformed message */
export function decodeStampMessage(payload: Uint8Array): StampMessage {
  return decodeAs(stampMessage, payload);
}

const REPLACED_STORES_MAX = 64;

/** Adds ids to a list of replaced stores. Returns the list itself if it has them all. */
export function addReplaced(known: readonly number[], ids: readonly number[]): readonly number[] {
  if (ids.every((id) => known.includes(id))) return known;
  return [...new Set([...known, ...ids])].slice(-REPLACED_STORES_MAX);
}

export function isSameStamp(a: Stamp, b: Stamp | undefined): boolean {
  return a.store === b?.store && a.run === b.run && a.ticks === b.ticks && a.votes === b.votes;
}

/** A store is older than a state that it has had. */
export class RollbackError extends Error {
  /** The runs that may have acknowledged writes since the rollback. */
  readonly laterRuns: readonly number[];

  constructor(message: string, laterRuns: readonly number[] = []) {
    super(message);
    this.name = "RollbackError";
    this.laterRuns = laterRuns;
  }
}
