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

import type { ServerHttp2Stream } from "node:http2";
import { status } from "@grpc/grpc-js";
import type { NodeTimers } from "../../runtime.ts";
import { type EndStatus, MESSAGE_BYTES_MAX, PREFIX_BYTES } from "./frame-stream.ts";

export const RECEIVE_TIMEOUT_MS = 10_000;
/** Replicas must get large values even over a slow link. */
const NODE_PROGRESS_BYTES_MIN = 256 * 1024;
const CLIENT_FRACTION = 1 / 2;

export const TOO_SLOW: EndStatus = {
  code: status.DEADLINE_EXCEEDED,
  details:
    `the request was not fully received within ${RECEIVE_TIMEOUT_MS / 1000} s: ` +
    "send smaller requests, or use a faster link",
};

export const TOO_LARGE: EndStatus = {
  code: status.RESOURCE_EXHAUSTED,
  details:
    "a message exceeds the receiver's limit on size or on memory: retry later, send smaller " +
    "requests, or raise `requestBytesMax`",
};

/** The stream on which a message arrives. */
export interface MessageSource {
  /** Returns a count of the bytes that have been read from the stream. */
  countReadBytes(): number;
  /** Whether this node has stopped reading, as it does under overload. */
  isPaused(): boolean;
  /** Ends the stream, and discards the message. */
  refuse(why: EndStatus): void;
}

interface Reservation {
  readonly bytes: number;
  readonly isClient: boolean;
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

  constructor(parts: PartialMessagesParts) {
    this.#parts = parts;
  }

  /** Reserves memory for the next message of a stream, or refuses the stream. */
  reserve(source: MessageSource, peer: string, bytes: number): void {
    const { bytesMax, isNode } = this.#parts;
    const isClient = !isNode(peer);
    const isOversized = isClient && bytes > CLIENT_FRACTION * Math.max(bytesMax, MESSAGE_BYTES_MAX);
    if (isOversized || !this.#freeMemory(bytes, isClient)) {
      source.refuse(TOO_LARGE);
      return;
    }
    const reservation = { bytes, isClient, cancelTimeout: () => {} };
    this.#reservations.set(source, reservation);
    this.#totalBytes += bytes;
    if (isClient) this.#clientBytes += bytes;
    this.#startTimeout(source, reservation);
  }

  /** Does nothing if the stream has no reservation. */
  release(source: MessageSource): void {
    const reservation = this.#reservations.get(source);
    if (reservation === undefined) return;
    this.#reservations.delete(source);
    this.#totalBytes -= reservation.bytes;
    if (reservation.isClient) this.#clientBytes -= reservation.bytes;
    reservation.cancelTimeout();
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
      if (other.bytes <= largestBytes || (isClient && !other.isClient)) continue;
      largest = source;
      largestBytes = other.bytes;
    }
    if (largest !== undefined) this.#end(largest, TOO_LARGE);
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

/** The HTTP/2 error (RFC 9113, section 7) that gRPC clients see as RESOURCE_EXHAUSTED. */
const ENHANCE_YOUR_CALM = 0xb;

/**
 * Applies the limits to a new call, before gRPC reads it. gRPC exposes only complete messages, so
 * this listens to the HTTP/2 stream underneath. There the prefix of a message is a compression flag
 * and a four-byte length.
 */
export function limitCall(stream: ServerHttp2Stream, peer: string, limits: PartialMessages): void {
  let readBytes = 0;
  let prefixBytes = 0;
  let length = 0;
  let remainingBytes = 0;
  let isReserved = false;
  const source: MessageSource = {
    countReadBytes: () => readBytes,
    isPaused: () => stream.isPaused(),
    refuse: () => stream.close(ENHANCE_YOUR_CALM),
  };
  // Unlike `on`, this does not start the flow, which would lose data before gRPC listens.
  stream.prependListener("data", (chunk: Uint8Array) => {
    readBytes += chunk.length;
    for (let at = 0; at < chunk.length;) {
      if (prefixBytes < PREFIX_BYTES) {
        length = prefixBytes++ === 0 ? 0 : length * 256 + chunk[at]!;
        at++;
        remainingBytes = length;
      } else {
        const part = Math.min(remainingBytes, chunk.length - at);
        at += part;
        remainingBytes -= part;
      }
      if (prefixBytes < PREFIX_BYTES || remainingBytes > 0) continue;
      prefixBytes = 0;
      if (isReserved) limits.release(source);
      isReserved = false;
    }
    if (prefixBytes < PREFIX_BYTES || isReserved || stream.destroyed) return;
    isReserved = true;
    // gRPC itself refuses a longer message, with a status.
    if (length <= MESSAGE_BYTES_MAX) limits.reserve(source, peer, length);
  });
  stream.on("close", () => limits.release(source));
}
