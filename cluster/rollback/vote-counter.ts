// Counts the votes of a store, for its stamp. The count is written in the same batch as each vote,
// so it costs no sync, and no snapshot can have one without the other.
//
// It is stored as a promise on a reserved key, which is a valid record for earlier releases too.

import { WriteBatch } from "../../engines/batch.ts";
import type { Engine, MaybePromise } from "../../engines/engine.ts";
import { VoteRecord } from "../consensus/acceptor.ts";
import { Ballot, NO_BALLOT } from "../consensus/ballot.ts";
import { VOTE_COUNT_KEY, type VoteLog } from "../consensus/vote-log.ts";
import type { NodeId } from "../runtime.ts";
import type { StoreStamp } from "./store-stamp.ts";

/** Returns the count. If there is none, calls `onMissing` and stores 0. Throws EngineError. */
export async function openVoteCount(
  engine: Engine,
  onMissing: () => Promise<void>,
): Promise<number> {
  const stored = await engine.get(VOTE_COUNT_KEY);
  if (stored !== undefined) return VoteRecord.decode(stored).promised.counter;
  await onMissing();
  await engine.put(VOTE_COUNT_KEY, encodeCount(0));
  return 0;
}

function encodeCount(count: number): Uint8Array {
  const promised = count === 0 ? NO_BALLOT : new Ballot(count, "-", 0, 0);
  return new VoteRecord(promised, NO_BALLOT, undefined).encode();
}

export class VoteCounter implements VoteLog {
  readonly followsRollback: boolean;
  readonly #engine: Engine;
  readonly #stamp: StoreStamp;
  readonly #batch = new WriteBatch();
  #count: number;

  constructor(engine: Engine, stamp: StoreStamp, count: number, followsRollback: boolean) {
    this.followsRollback = followsRollback;
    this.#engine = engine;
    this.#stamp = stamp;
    this.#count = count;
  }

  put(key: Uint8Array, record: Uint8Array): MaybePromise<void> {
    const count = ++this.#count;
    const counted = encodeCount(count);
    this.#batch.clear();
    const written = this.#engine.batch(this.#batch.put(key, record).put(VOTE_COUNT_KEY, counted));
    if (written === undefined) return this.#stamp.setVotes(count);
    return written.then(() => this.#stamp.setVotes(count));
  }

  announce(node: NodeId): void {
    this.#stamp.announceVotes(node);
  }

  markIdentityChanged(): void {
    this.#stamp.markChanged();
  }
}
