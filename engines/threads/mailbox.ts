// Passes an attached thread's writes to the engine's owner (the thread that opened it) through
// shared memory. An owner that is busy with its own writes only receives messages on the next
// event-loop tick, which may be milliseconds away. In contrast, it can poll a mailbox before each
// commit, at the cost of one atomic load.
//
//   mailbox := posted acknowledged endCount byteCount ends bytes
//
// `posted` and `acknowledged` are the sequence numbers of the last batch that was posted and that
// was acknowledged. `bytes` holds the keys and values of the batch, and `ends` three numbers per
// write that delimit them (`PackedBatch`). `byteCount` and `endCount` are the lengths of these two
// arrays.
//
// Invariants:
//  I1. A mailbox holds one batch, which is complete before `posted` is incremented. So a thread
//      that terminates at any moment leaves either the entire batch or nothing.
//  I2. The next batch is posted only after the previous one has been acknowledged.

import type { PackedBatch } from "../batch.ts";

const HeaderField = { posted: 0, acknowledged: 1, endCount: 2, byteCount: 3 } as const;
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
  #sequence = 0;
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
    this.#head[HeaderField.endCount] = ends.length;
    this.#head[HeaderField.byteCount] = bytes.length;
    this.#sequence = (this.#sequence + 1) | 0;
    this.#signal(HeaderField.posted);
    return true;
  }

  /**
   * Returns the batch posted since the last call, if any. It is a view, valid until acknowledged.
   */
  take(): PackedBatch<SharedArrayBuffer> | undefined {
    const posted = Atomics.load(this.#head, HeaderField.posted);
    if (posted === this.#sequence) return undefined;
    this.#sequence = posted;
    return {
      ends: this.#ends.subarray(0, this.#head[HeaderField.endCount]),
      bytes: this.#bytes.subarray(0, this.#head[HeaderField.byteCount]),
    };
  }

  /** Acknowledges the last batch. */
  acknowledge(): void {
    this.#signal(HeaderField.acknowledged);
  }

  get isAcknowledged(): boolean {
    return Atomics.load(this.#head, HeaderField.acknowledged) === this.#sequence;
  }

  /**
   * Calls `poll` whenever a batch may be available, until `close`. Does not keep the thread alive.
   */
  async watch(poll: () => void): Promise<void> {
    while (!this.#isClosed) {
      poll();
      await Atomics.waitAsync(this.#head, HeaderField.posted, this.#sequence).value;
    }
  }

  /** Resolves once the most recently posted batch is acknowledged, or the mailbox is closed. */
  async waitForAcknowledgement(): Promise<void> {
    const awaited = this.#sequence;
    // Loop, because the wake-up for the previous batch may arrive late if that batch was polled.
    while (!this.#isClosed && awaited === this.#sequence) {
      const acknowledged = Atomics.load(this.#head, HeaderField.acknowledged);
      if (acknowledged === awaited) return;
      await Atomics.waitAsync(this.#head, HeaderField.acknowledged, acknowledged).value;
    }
  }

  /** Wakes all waiters, and ends their loops. */
  close(): void {
    this.#isClosed = true;
    Atomics.notify(this.#head, HeaderField.posted);
    Atomics.notify(this.#head, HeaderField.acknowledged);
  }

  #signal(field: number): void {
    Atomics.store(this.#head, field, this.#sequence);
    Atomics.notify(this.#head, field);
  }
}
