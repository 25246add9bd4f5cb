// Passes an attached thread's writes to the engine's owner through shared memory. An owner that is
// busy with its own writes only receives messages on the next event-loop tick, which may be
// milliseconds away. In contrast, it can poll a mailbox before each commit, at the cost of one
// atomic load.
//
//   mailbox := posted acknowledged endCount byteCount ends bytes
//
// Invariants:
//  I1. A mailbox holds one batch, which is complete before `posted` is incremented. So a thread
//      that terminates at any moment leaves either the entire batch or nothing.
//  I2. The next batch is posted only after the previous one has been acknowledged.

import type { PackedBatch } from "../batch.ts";

const Place = { posted: 0, answered: 1, endCount: 2, byteCount: 3 } as const;
const HEAD_BYTES = 16;
/** Capacity for 1,024 writes. For larger batches, the overhead of a message is negligible. */
const ENDS_MAX = 3 * 1024;
const BYTES_MAX = 256 * 1024;

/** Each of the two threads has its own instance over the same shared memory. */
export class Mailbox {
  readonly memory: SharedArrayBuffer;
  readonly #head: Int32Array<SharedArrayBuffer>;
  readonly #ends: Uint32Array<SharedArrayBuffer>;
  readonly #bytes: Uint8Array<SharedArrayBuffer>;
  /** The sequence number of the last batch that this side has posted or taken. */
  #number = 0;
  #isClosed = false;

  constructor(memory = new SharedArrayBuffer(HEAD_BYTES + 4 * ENDS_MAX + BYTES_MAX)) {
    this.memory = memory;
    this.#head = new Int32Array(memory, 0, HEAD_BYTES / 4);
    this.#ends = new Uint32Array(memory, HEAD_BYTES, ENDS_MAX);
    this.#bytes = new Uint8Array(memory, HEAD_BYTES + 4 * ENDS_MAX);
  }

  /** Returns false, and posts nothing, if the batch is too large. */
  post({ bytes, ends }: PackedBatch): boolean {
    if (ends.length > ENDS_MAX || bytes.length > BYTES_MAX) return false;
    this.#ends.set(ends);
    this.#bytes.set(bytes);
    this.#head[Place.endCount] = ends.length;
    this.#head[Place.byteCount] = bytes.length;
    this.#number = (this.#number + 1) | 0;
    this.#tell(Place.posted);
    return true;
  }

  /**
   * Returns the batch posted since the last call, if any. It is a view, valid until acknowledged.
   */
  take(): PackedBatch<SharedArrayBuffer> | undefined {
    const posted = Atomics.load(this.#head, Place.posted);
    if (posted === this.#number) return undefined;
    this.#number = posted;
    return {
      ends: this.#ends.subarray(0, this.#head[Place.endCount]),
      bytes: this.#bytes.subarray(0, this.#head[Place.byteCount]),
    };
  }

  /** Acknowledges the last batch. */
  answer(): void {
    this.#tell(Place.answered);
  }

  get isAnswered(): boolean {
    return Atomics.load(this.#head, Place.answered) === this.#number;
  }

  /**
   * Calls `poll` whenever a batch may be available, until `close`. Does not keep the thread alive.
   */
  async watch(look: () => void): Promise<void> {
    while (!this.#isClosed) {
      look();
      await Atomics.waitAsync(this.#head, Place.posted, this.#number).value;
    }
  }

  /** Resolves once the most recently posted batch is acknowledged, or the mailbox is closed. */
  async untilAnswered(): Promise<void> {
    const awaited = this.#number;
    // Loop, because the wake-up for the previous batch may arrive late if that batch was polled.
    while (!this.#isClosed && awaited === this.#number) {
      const answered = Atomics.load(this.#head, Place.answered);
      if (answered === awaited) return;
      await Atomics.waitAsync(this.#head, Place.answered, answered).value;
    }
  }

  /** Wakes all waiters, and ends their loops. */
  close(): void {
    this.#isClosed = true;
    Atomics.notify(this.#head, Place.posted);
    Atomics.notify(this.#head, Place.answered);
  }

  #tell(place: number): void {
    Atomics.store(this.#head, place, this.#number);
    Atomics.notify(this.#head, place);
  }
}
