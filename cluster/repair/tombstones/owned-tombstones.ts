// Tracks the tombstones of one keyspace that this node is responsible for removing (reaper.ts):
// those in partitions for which it is the first replica. Every delete is reported here, so the
// store never has to be searched for deleted keys. After a restart, or after a queue overflowed,
// the key index is scanned once, one partition at a time. Before a tombstone is removed, two
// surveys query all nodes to confirm that none has an older version of its key. So a delete costs
// its key and about eight bytes in a queue, and the key is sent to its replicas three times.
//
// Invariants:
//  I1. Every deleted key in these partitions is in one of the two queues, is being surveyed, or is
//      in a partition whose index has yet to be scanned.

import { EngineError } from "../../../engines/errors.ts";
import type { NodeId, Runtime } from "../../runtime.ts";
import { HASH_BYTES, isDeletedHash } from "../../versioning/codec.ts";
import { getUint48, putUint48 } from "../../wire/bytes.ts";
import type { Partition } from "../index/key-index.ts";
import type { KeyspaceRepair } from "../keyspace-repair.ts";
import { KEYS_MAX } from "../repair-messages.ts";
import type { Tombstone } from "./witness.ts";

/** The capacity of each of the two queues. */
const BYTES_MAX = 32 * 1024 * 1024;

/**
 * The term in which each node confirmed the tombstones. A node's term changes whenever it may have
 * held an older version of a key since its last confirmation (witness.ts).
 */
export type WitnessTerms = ReadonlyMap<NodeId, number>;

/** Deleted keys of one partition. */
export interface DeletedKeys {
  readonly partition: Partition;
  readonly tombstones: readonly Tombstone[];
  /** Undefined until all nodes have confirmed the tombstones in the first survey. */
  readonly terms: WitnessTerms | undefined;
}

export class OwnedTombstones {
  readonly repair: KeyspaceRepair;
  /** Deleted keys that are waiting for their first survey. */
  readonly waiting = new TombstoneQueue(BYTES_MAX);
  /** Deleted keys that all nodes confirmed in the first survey. */
  readonly confirmed = new TombstoneQueue(BYTES_MAX);
  readonly #runtime: Runtime;
  readonly #firstSurveyDelayMs: number;
  /** The partitions for which this node is the first replica, keyed by their end position. */
  readonly #owned = new Map<number, Partition>();
  readonly #unscanned = new Set<Partition>();

  /**
   * A new instance is required whenever the ring or the store changes.
   * @param firstSurveyDelayMs the time from a delete to its first survey
   */
  constructor(runtime: Runtime, repair: KeyspaceRepair, firstSurveyDelayMs: number) {
    this.#runtime = runtime;
    this.repair = repair;
    this.#firstSurveyDelayMs = firstSurveyDelayMs;
    for (const partition of repair.index.partitions) {
      if (repair.listPrimaries(partition)[0] !== runtime.nodeId) continue;
      this.#owned.set(partition.to, partition);
      this.#unscanned.add(partition);
    }
    repair.index.onDeleted = (position, key, hash) => {
      const partition = this.#owned.get(repair.index.partitionOf(position).to);
      if (partition !== undefined) this.#add(partition, key, hash);
    };
  }

  /** The number of queued deleted keys. A key that was deleted repeatedly may count repeatedly. */
  get count(): number {
    return this.waiting.count + this.confirmed.count;
  }

  /** Queues these keys for a first survey again, as if they had just been deleted. */
  requeue({ partition, tombstones }: DeletedKeys): void {
    for (const { key, hash } of tombstones) this.#add(partition, key, hash);
  }

  /** Scans the index of the next unscanned partition, unless the queue is at least half full. */
  async scanNextPartition(): Promise<void> {
    const { index } = this.repair;
    const [partition] = this.#unscanned;
    if (partition === undefined || !index.isReady || !this.waiting.isLessThanHalfFull) return;
    this.#unscanned.delete(partition);
    try {
      await index.visit(partition, [partition.all], ({ key, hash }) => {
        return !isDeletedHash(hash) || this.#add(partition, key, hash);
      });
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      this.#unscanned.add(partition);
    }
  }

  /** Returns false if the queue is full. The partition's index is then scanned again later. */
  #add(partition: Partition, key: Uint8Array, hash: number): boolean {
    const dueMs = this.#runtime.clock.nowMs() + this.#firstSurveyDelayMs;
    const isAdded = this.waiting.add(partition, key, hash, dueMs);
    if (!isAdded) this.#unscanned.add(partition);
    return isAdded;
  }
}

const LENGTH_BYTES = 2;
const INITIAL_BATCH_BYTES = 256;

/**
 * A FIFO queue of deleted keys, in batches that each belong to one partition. A key that is deleted
 * again is queued twice, so the hashes in a batch must be checked after it is dequeued.
 *
 *   batch := (length key hash)*       length: two bytes; hash: six bytes (versioning/codec.ts)
 *
 * Invariants:
 *  I1. Batches are ordered by due time.
 *  I2. `add` rejects a key when the queue holds `bytesMax` bytes or more.
 */
class TombstoneQueue {
  readonly #bytesMax: number;
  readonly #batches: Batch[] = [];
  /** The batches that are not full yet, keyed by the end position of their partition. */
  readonly #openBatches = new Map<number, Batch>();
  #bytes = 0;
  #count = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#count;
  }

  get isLessThanHalfFull(): boolean {
    return this.#bytes < this.#bytesMax / 2;
  }

  /**
   * Returns false if the queue is full (I2).
   * @param dueMs must not be earlier than in the previous call
   */
  add(partition: Partition, key: Uint8Array, hash: number, dueMs: number): boolean {
    if (this.#bytes >= this.#bytesMax) return false;
    let batch = this.#openBatches.get(partition.to);
    if (batch === undefined) {
      batch = new Batch(partition, dueMs);
      this.#openBatches.set(partition.to, batch);
      this.#batches.push(batch);
    }
    batch.add(key, hash);
    this.#bytes += computeEntryBytes(key);
    this.#count++;
    if (batch.count === KEYS_MAX) this.#openBatches.delete(partition.to);
    return true;
  }

  /** Adds a batch that was previously taken from a queue, even if this queue is full. */
  addBatch({ partition, tombstones, terms }: DeletedKeys, dueMs: number): void {
    if (tombstones.length === 0) return;
    const batch = new Batch(partition, dueMs, terms);
    for (const { key, hash } of tombstones) batch.add(key, hash);
    this.#batches.push(batch);
    this.#bytes += batch.bytes;
    this.#count += batch.count;
  }

  /** Removes and returns the oldest batch, if it is due. */
  take(nowMs: number): DeletedKeys | undefined {
    const batch = this.#batches[0];
    if (batch === undefined || batch.dueMs > nowMs) return undefined;
    this.#batches.shift();
    if (this.#openBatches.get(batch.partition.to) === batch)
      this.#openBatches.delete(batch.partition.to);
    this.#bytes -= batch.bytes;
    this.#count -= batch.count;
    return batch.unpack();
  }
}

class Batch {
  readonly partition: Partition;
  readonly dueMs: number;
  readonly terms: WitnessTerms | undefined;
  count = 0;
  bytes = 0;
  #packed = new Uint8Array(INITIAL_BATCH_BYTES);

  constructor(partition: Partition, dueMs: number, terms?: WitnessTerms) {
    this.partition = partition;
    this.dueMs = dueMs;
    this.terms = terms;
  }

  add(key: Uint8Array, hash: number): void {
    const offset = this.bytes;
    const end = offset + computeEntryBytes(key);
    if (end > this.#packed.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.#packed.length));
      larger.set(this.#packed);
      this.#packed = larger;
    }
    this.#packed[offset] = key.length >>> 8;
    this.#packed[offset + 1] = key.length & 255;
    this.#packed.set(key, offset + LENGTH_BYTES);
    putUint48(this.#packed, end - HASH_BYTES, hash);
    this.bytes = end;
    this.count++;
  }

  unpack(): DeletedKeys {
    const tombstones: Tombstone[] = [];
    for (let offset = 0; offset < this.bytes;) {
      const start = offset + LENGTH_BYTES;
      const end = start + (this.#packed[offset]! << 8) + this.#packed[offset + 1]!;
      const key = this.#packed.subarray(start, end);
      tombstones.push({ key, hash: getUint48(this.#packed, end) });
      offset = end + HASH_BYTES;
    }
    return { partition: this.partition, tombstones, terms: this.terms };
  }
}

function computeEntryBytes(key: Uint8Array): number {
  return LENGTH_BYTES + key.length + HASH_BYTES;
}
