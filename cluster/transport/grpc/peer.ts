// The queue of datagrams for one other process, and the stream to that process.
//
// Invariants:
//  I1. Datagrams are held only while a stream is being opened, or while the other end grants no
//      credit. Beyond QUEUED_BYTES_MAX, and while the peer is unreachable, they are dropped, which
//      datagram semantics allow.
//  I2. A datagram that is too large for a frame is dropped too: it would end the stream, and all
//      other datagrams on the stream would be lost.
//  I3. A full queue still has a reserve for small datagrams, so that large values do not displace
//      acknowledgements, or the refusals that make the other end slow down.

import { MESSAGE_BYTES_MAX } from "./frame-stream.ts";
import type { Link } from "./link.ts";

const QUEUED_BYTES_MAX = 32 * 1024 * 1024;
const SMALL_DATAGRAM_BYTES = 512;
const RESERVE_BYTES = 1024 * 1024;
/** Leaves headroom for small datagrams in the same frame. */
const DATAGRAM_BYTES_MAX = MESSAGE_BYTES_MAX - 1024 * 1024;

export class Peer {
  link: Link | undefined;
  /** Whether this process is opening a stream. */
  isDialling = false;
  /** No stream is opened before this time. */
  retryAtMs = 0;
  failures = 0;
  /** Whether the peer is in the network's list of peers to flush. */
  isFlushScheduled = false;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** The bytes of the small datagrams that were accepted since the queue became full (I3). */
  #reservedBytes = 0;

  get isCongested(): boolean {
    return this.#waitingBytes > QUEUED_BYTES_MAX;
  }

  push(datagram: Uint8Array): void {
    if (datagram.length > DATAGRAM_BYTES_MAX || (this.isCongested && !this.#tryReserve(datagram)))
      return;
    if (!this.isCongested) this.#reservedBytes = 0;
    this.link?.outbox?.addUnsent(datagram.length);
    this.#waiting.push(datagram);
    this.#waitingBytes += datagram.length;
  }

  #tryReserve({ length }: Uint8Array): boolean {
    if (length > SMALL_DATAGRAM_BYTES || this.#reservedBytes > RESERVE_BYTES) return false;
    this.#reservedBytes += length;
    return true;
  }

  /** Sends as many datagrams as the link has credit for. */
  flush(): void {
    const { link } = this;
    const waiting = this.#waiting;
    if (link === undefined || waiting.length === 0) return;
    const sent = link.send(waiting);
    if (sent === waiting.length) {
      this.#waiting = [];
      this.#waitingBytes = 0;
      return;
    }
    for (const datagram of waiting.splice(0, sent)) this.#waitingBytes -= datagram.length;
  }

  /** Drops all queued datagrams. Called when the peer is unreachable. */
  drop(): void {
    this.#waiting = [];
    this.#waitingBytes = 0;
  }
}
