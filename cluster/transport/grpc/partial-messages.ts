// Limits the messages that a node has partly received, on sockets and gRPC calls alike. Each may be
// large, and its sender may stall halfway through. A message begins with its length; unless the
// rest has already arrived, that many bytes are reserved until it is complete or its stream ends.
//
// Invariants:
//  I1. The messages together fit in the limit, and those of clients in half of it. Only a single
//      message may exceed its limit, so that a low limit does not rule out large values.
//  I2. If a message does not fit, the largest one gives way, which may be the new one. So no
//      message keeps a smaller one out, except that those of nodes never give way to clients.
//  I3. A message has RECEIVE_TIMEOUT_MS to arrive. That time begins again if this node has stopped
//      reading, or if the sender is a node that has sent NODE_PROGRESS_BYTES_MIN meanwhile.
//  I4. A large message on a client's gRPC call neither gives way nor displaces others. Such
//      messages have a share of their own, and wait for it in order of arrival.

import { status } from "@grpc/grpc-js";
import type { NodeTimers } from "../../runtime.ts";
import { type EndStatus, MESSAGE_BYTES_MAX } from "./frame-stream.ts";

export const RECEIVE_TIMEOUT_MS = 10_000;
/** Replicas must get large values even over a slow link. */
const NODE_PROGRESS_BYTES_MIN = 256 * 1024;
const CLIENT_FRACTION = 1 / 2;
/** Messages above this size are large (I4). */
export const PACED_MESSAGE_BYTES = 64 * 1024;

export const TOO_SLOW: EndStatus = {
  code: status.DEADLINE_EXCEEDED,
  details:
    `the request was not fully received within ${RECEIVE_TIMEOUT_MS / 1000} s: ` +
    "send smaller requests, or use a faster link",
};

export const NO_MEMORY: EndStatus = {
  code: status.RESOURCE_EXHAUSTED,
  details:
    "the node has no memory left for incoming messages: retry later, send fewer or smaller " +
    "requests at once, or raise `requestBytesMax`",
};

/** Creates the refusal of a message that no retry can deliver. */
export function describeOversized(bytes: number, bytesMax: number): EndStatus {
  const details =
    `the message has ${bytes} bytes, but the limit is ${bytesMax}: send fewer operations in ` +
    "one message, or split a large value over several keys";
  return { code: status.RESOURCE_EXHAUSTED, details };
}

/** The stream on which a message arrives. */
export interface MessageSource {
  /** Returns a count of the bytes that have been read from the stream. */
  countReadBytes(): number;
  /** Whether this node has stopped reading, as it does under overload. */
  isPaused(): boolean;
  /** Ends the stream, and discards the message. */
  refuse(why: EndStatus): void;
  /** Stops reading until `proceed` is called. A stream without these methods cannot wait. */
  wait?(): void;
  proceed?(): void;
}

interface Reservation {
  readonly bytes: number;
  readonly isClient: boolean;
  readonly isPaced: boolean;
  cancelTimeout(): void;
}

interface PartialMessagesParts {
  readonly bytesMax: number;
  readonly timers: NodeTimers;
  readonly isNode: (peer: string) => boolean;
}

export class PartialMessages {
  readonly #parts: PartialMessagesParts;
  readonly #reservations = new Map<MessageSource, Reservation>();
  #totalBytes = 0;
  #clientBytes = 0;
  #pacedBytes = 0;
  /** The large messages that wait, with their sizes (I4). */
  readonly #waiting = new Map<MessageSource, number>();

  constructor(parts: PartialMessagesParts) {
    this.#parts = parts;
  }

  /** Whether a message is waiting for memory. */
  get isShort(): boolean {
    return this.#waiting.size > 0;
  }

  /** Reserves memory for the next message of a stream, makes the stream wait, or refuses it. */
  reserve(source: MessageSource, peer: string, bytes: number): void {
    const { bytesMax, isNode } = this.#parts;
    const isClient = !isNode(peer);
    const clientMax = CLIENT_FRACTION * Math.max(bytesMax, MESSAGE_BYTES_MAX);
    const sizeMax = isClient ? Math.min(clientMax, MESSAGE_BYTES_MAX) : MESSAGE_BYTES_MAX;
    const isPaced = isClient && bytes > PACED_MESSAGE_BYTES && source.wait !== undefined;
    if (bytes > sizeMax) source.refuse(describeOversized(bytes, sizeMax));
    else if (isPaced && (this.isShort || !this.#fitsPaced(bytes))) {
      this.#waiting.set(source, bytes);
      source.wait!();
    } else if (isPaced || this.#freeMemory(bytes, isClient)) {
      this.#add(source, { bytes, isClient, isPaced, cancelTimeout: () => {} });
    } else source.refuse(NO_MEMORY);
  }

  /** Notes that a message has arrived. A large one stays reserved until `release`. */
  complete(source: MessageSource): void {
    const reservation = this.#reservations.get(source);
    if (reservation?.isPaced) reservation.cancelTimeout();
    else this.release(source);
  }

  /** Does nothing if the stream neither has a reservation nor waits for one. */
  release(source: MessageSource): void {
    const reservation = this.#reservations.get(source);
    if (reservation === undefined && !this.#waiting.delete(source)) return;
    if (reservation !== undefined) {
      this.#reservations.delete(source);
      this.#count(reservation, -reservation.bytes);
      reservation.cancelTimeout();
    }
    for (const [next, bytes] of this.#waiting) {
      if (!this.#fitsPaced(bytes)) return;
      this.#waiting.delete(next);
      this.#add(next, { bytes, isClient: true, isPaced: true, cancelTimeout: () => {} });
      next.proceed!();
    }
  }

  #fitsPaced(bytes: number): boolean {
    const share = CLIENT_FRACTION * this.#parts.bytesMax;
    return this.#pacedBytes === 0 || this.#pacedBytes + bytes <= share;
  }

  #add(source: MessageSource, reservation: Reservation): void {
    this.#reservations.set(source, reservation);
    this.#count(reservation, reservation.bytes);
    this.#startTimeout(source, reservation);
  }

  #count({ isClient, isPaced }: Reservation, bytes: number): void {
    if (isPaced) this.#pacedBytes += bytes;
    else {
      this.#totalBytes += bytes;
      if (isClient) this.#clientBytes += bytes;
    }
  }

  /** Returns whether a new message fits, if need be in place of a larger one (I2). */
  #freeMemory(bytes: number, isClient: boolean): boolean {
    const { bytesMax } = this.#parts;
    const exceedsShare = isClient && this.#clientBytes + bytes > CLIENT_FRACTION * bytesMax;
    const fits = !exceedsShare && this.#totalBytes + bytes <= bytesMax;
    if (fits || this.#totalBytes === 0) return true;
    let largest: MessageSource | undefined;
    let largestBytes = bytes;
    for (const [source, other] of this.#reservations) {
      if (other.isPaced || other.bytes <= largestBytes || (isClient && !other.isClient)) continue;
      largest = source;
      largestBytes = other.bytes;
    }
    if (largest !== undefined) this.#end(largest, NO_MEMORY);
    return largest !== undefined;
  }

  #startTimeout(source: MessageSource, reservation: Reservation): void {
    const startBytes = source.countReadBytes();
    reservation.cancelTimeout = this.#parts.timers.after(RECEIVE_TIMEOUT_MS, () => {
      const hasProgress = source.countReadBytes() - startBytes >= NODE_PROGRESS_BYTES_MIN;
      const mayContinue = source.isPaused() || (hasProgress && !reservation.isClient);
      if (mayContinue) this.#startTimeout(source, reservation);
      else this.#end(source, TOO_SLOW);
    });
  }

  #end(source: MessageSource, why: EndStatus): void {
    this.release(source);
    source.refuse(why);
  }
}
