// Takes the writes of an attached thread to the owner of the engine through shared memory. An owner
// that is busy with its own writers reads messages only when its event loop turns, which may take
// milliseconds. It can look into a mailbox before each commit, at the price of one number read.
//
//   mailbox := posted answered endCount byteCount ends bytes
//
// Invariants:
//  I1. It holds one batch, which is whole before `posted` grows: a thread that ends at any moment
//      leaves all of it or nothing.
//  I2. The next batch is posted only after the last one was answered.

import type { PackedBatch } from "../batch.ts";

const Place = { posted: 0, answered: 1, endCount: 2, byteCount: 3 } as const;
const HEAD_BYTES = 16;
/** Room for 1,024 writes. Beside more, or larger ones, a message costs little. */
const ENDS_MAX = 3 * 1024;
const BYTES_MAX = 256 * 1024;

/** Each of the two threads has its own view of one memory. */
export class Mailbox {
  readonly memory: SharedArrayBuffer;
  readonly #head: Int32Array<SharedArrayBuffer>;
  readonly #ends: Uint32Array<SharedArrayBuffer>;
  readonly #bytes: Uint8Array<SharedArrayBuffer>;
  /** The number of the last batch that this side has posted or taken. */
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

  /** Returns the batch that was posted since the last call, if any, as a view until `answer`. */
  take(): PackedBatch<SharedArrayBuffer> | undefined {
    const posted = Atomics.load(this.#head, Place.posted);
    if (posted === this.#number) return undefined;
    this.#number = posted;
    return {
      ends: this.#ends.subarray(0, this.#head[Place.endCount]),
      bytes: this.#bytes.subarray(0, this.#head[Place.byteCount]),
    };
  }

  /** Says that the last batch is done. */
  answer(): void {
    this.#tell(Place.answered);
  }

  get isAnswered(): boolean {
    return Atomics.load(this.#head, Place.answered) === this.#number;
  }

  /** Calls `look` when there may be a batch to take, until `close`. It keeps no thread alive. */
  async watch(look: () => void): Promise<void> {
    while (!this.#isClosed) {
      look();
      await Atomics.waitAsync(this.#head, Place.posted, this.#number).value;
    }
  }

  /** Resolves when the batch that was posted last is answered, at the latest. */
  async untilAnswered(): Promise<void> {
    const awaited = this.#number;
    // The notice of the answer before may come late, when that was read without it.
    while (!this.#isClosed && awaited === this.#number) {
      const answered = Atomics.load(this.#head, Place.answered);
      if (answered === awaited) return;
      await Atomics.waitAsync(this.#head, Place.answered, answered).value;
    }
  }

  /** Ends all waits. */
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
