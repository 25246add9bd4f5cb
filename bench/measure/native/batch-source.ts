// Combines the puts of a workload into batches for native clients, as db_bench's fillbatch does.
//
// A client does not return the contents of a batch. For the check of results, a put therefore
// lasts from the time when it is drawn until the result of its batch is read.

import { WriteBatch } from "../../../engines/batch.ts";
import type { WorkloadClient } from "../../../workloads/workload.ts";
import type { KeySample, SampledKey } from "../checks/key-sample.ts";
import { newOperation } from "../target.ts";
import { type NativeOperation, setBatch } from "./operation-queue.ts";
import { Action, OWN_TAG_SHIFT } from "./protocol.ts";

/** The number of a batch follows the kind and the flags in its tag (operation-feed.ts). */
const ID_SHIFT = OWN_TAG_SHIFT + 5;
const ID_MASK = 2 ** (31 - ID_SHIFT) - 1;

export interface BatchSize {
  readonly puts: number;
  /** The most bytes of a batch, with its offsets. */
  readonly bytes: number;
}

export interface DrawnBatch {
  readonly puts: number;
  /** The bytes of its keys and values. */
  readonly userBytes: number;
  readonly sampled: readonly SampledKey[];
}

export class BatchSource {
  readonly #size: BatchSize;
  readonly #sample: KeySample | undefined;
  readonly #batch = new WriteBatch();
  readonly #put = newOperation();
  readonly #pending = new Map<number, DrawnBatch>();
  #nextId = 0;

  constructor(size: BatchSize, sample: KeySample | undefined) {
    this.#size = size;
    this.#sample = sample;
  }

  /** Fills in `next`, which is valid until the next call. Returns the number of its puts. */
  draw(client: WorkloadClient, putsMax: number, next: NativeOperation): number {
    const puts = Math.min(putsMax, this.#size.puts);
    const batch = this.#batch;
    const sampled: SampledKey[] = [];
    batch.clear();
    for (let i = 0; i < puts; i++) {
      client.next(this.#put);
      const { key, value } = this.#put;
      batch.put(key, value);
      if (!this.#sample?.wantsWrite(key, 0, key.length)) continue;
      const begun = this.#sample.beginWrite(key, value);
      if (begun !== undefined) sampled.push(begun);
    }
    const id = this.#nextId;
    this.#nextId = (id + 1) & ID_MASK;
    this.#pending.set(id, { puts, userBytes: batch.byteLength, sampled });
    next.tag = Action.batch | (this.#put.kind << OWN_TAG_SHIFT) | (id << ID_SHIFT);
    setBatch(next, batch);
    return puts;
  }

  /** Returns the batch whose result has this tag. */
  complete(tag: number, isWritten: boolean): DrawnBatch {
    const id = tag >>> ID_SHIFT;
    const batch = this.#pending.get(id)!;
    this.#pending.delete(id);
    if (isWritten) for (const key of batch.sampled) this.#sample!.endWrite(key);
    return batch;
  }
}
