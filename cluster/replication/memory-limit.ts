// Limits the memory that a node's requests hold: the keys and values of open writes, and the values
// that reads have found, until they have left the node. A few large requests can exhaust memory as
// easily as many small ones.
//
// The size of a write is known before it starts. The size of a read is known only when its values
// arrive, so a read may be refused halfway. That is safe, because a read changes nothing.
//
// Invariants:
//  I1. A client's write must fit in half of the limit, and so must all reads together. This leaves
//      room for writes from other nodes, which have already started them.
//  I2. A write that is larger than its limit is admitted when no other write is open. Otherwise it
//      could never be admitted.
//  I3. For the same reason, one read at a time may exceed the limit, up to LARGEST_READ_BYTES.

import assert from "node:assert";

const CLIENT_FRACTION = 0.5;
/** The size of the largest message that a node sends. */
const LARGEST_READ_BYTES = 256 * 1024 * 1024;

export const NO_MEMORY_MESSAGE =
  "the node has no memory left for the results of reads; retry later or on another node, or " +
  "raise `requestBytesMax`";

export const REPLICAS_OVERLOADED_MESSAGE =
  "the replicas cannot send values as fast as they are requested; retry later, or read fewer " +
  "large values at once";

/** Returns how many bytes a write holds while it is open. */
export function computeWriteBytes(key: Uint8Array, value: Uint8Array | undefined): number {
  return key.length + (value === undefined ? 0 : value.length);
}

export class MemoryLimit {
  /** The part of the limit that clients may use (I1). */
  readonly clientBytesMax: number;
  /** The bytes of all read accounts together. Only `ReadAccount` changes this. */
  readBytes = 0;
  readonly #max: number;
  #writeBytes = 0;

  constructor(max: number) {
    this.#max = max;
    this.clientBytesMax = CLIENT_FRACTION * max;
  }

  /** How many more bytes clients may use. It is negative while a request exceeds the limit. */
  get freeBytes(): number {
    return this.clientBytesMax - this.#writeBytes - this.readBytes;
  }

  /** Whether memory that is not essential should be given up. */
  get isShort(): boolean {
    return this.freeBytes < this.clientBytesMax / 2;
  }

  /** Writes are left out, because a steady stream of large writes would keep all reads out. */
  get admitsReads(): boolean {
    return this.readBytes < this.clientBytesMax;
  }

  admitsWrite(bytes: number, isClient: boolean): boolean {
    if (bytes === 0) return true;
    if (isClient) return bytes <= this.freeBytes || (this.#writeBytes === 0 && this.freeBytes > 0);
    const held = this.#writeBytes + Math.min(this.readBytes, this.clientBytesMax);
    return held + bytes <= this.#max || this.#writeBytes === 0;
  }

  /** Returns whether the bytes of a write were reserved. If so, call `release` once with them. */
  tryReserve(bytes: number, isClient: boolean): boolean {
    if (!this.admitsWrite(bytes, isClient)) return false;
    this.#writeBytes += bytes;
    return true;
  }

  release(bytes: number): void {
    assert(this.#writeBytes >= bytes, "cannot release more bytes than were reserved");
    this.#writeBytes -= bytes;
  }
}

/** The memory that one read holds, or the responses to one client. */
export class ReadAccount {
  readonly #limit: MemoryLimit;
  #bytes = 0;
  #isClosed = false;

  constructor(limit: MemoryLimit) {
    this.#limit = limit;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the account is too large for any node, so that a retry would not help (I3). */
  get isOversized(): boolean {
    return this.#bytes >= LARGEST_READ_BYTES;
  }

  /** Counts the bytes and returns true, or returns false if the caller must discard them. */
  tryHold(bytes: number): boolean {
    const { readBytes, clientBytesMax, admitsReads } = this.#limit;
    // Beyond the limit, at most one account can find that all others hold less than half (I3).
    const isLargest = readBytes - this.#bytes < clientBytesMax / 2;
    if (!admitsReads && (!isLargest || this.isOversized)) return false;
    this.hold(bytes);
    return true;
  }

  /** Counts bytes that `tryHold` has admitted earlier, to this or another account. */
  hold(bytes: number): void {
    if (this.#isClosed) return;
    this.#bytes += bytes;
    this.#limit.readBytes += bytes;
  }

  /** @param bytes by default, all bytes of the account */
  release(bytes = this.#bytes): void {
    assert(this.#isClosed || this.#bytes >= bytes, "cannot release more bytes than are held");
    this.hold(-bytes);
  }

  /** Releases all bytes, and ignores those of work that is still under way. */
  close(): void {
    this.release();
    this.#isClosed = true;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
