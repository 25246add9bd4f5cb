// The messages on a socket that carries frames (socket-stream.ts):
//
//   socket  := message*
//   message := type:1 byte, length:4 bytes (big-endian), body
//
// The body of a greeting is a JSON object of strings, with the keys of the gRPC metadata. That of a
// status is a JSON object with a gRPC `code` and `details`. Pings and pongs have no body.
//
// Invariants:
//  I1. A body is buffered only after the listener has allowed its type and length.
//  I2. After `stop`, nothing is buffered or delivered.

import { Metadata, status } from "@grpc/grpc-js";
import { type EndStatus, PREFIX_BYTES } from "./frame-stream.ts";

/** No connection of HTTP or TLS begins with one of these bytes, in either direction. */
export const SocketMessage = {
  greeting: 0xb0,
  status: 0xb1,
  frame: 0xb2,
  ping: 0xb3,
  pong: 0xb4,
} as const;

/** Fills in the first PREFIX_BYTES of a message, which end where its body begins. */
export function writePrefix(type: number, message: Buffer): Buffer {
  const length = message.length - PREFIX_BYTES;
  message[0] = type;
  for (let i = 1; i < PREFIX_BYTES; i++) message[i] = length >>> (8 * (PREFIX_BYTES - 1 - i));
  return message;
}

export function encodeSocketMessage(type: number, body?: object): Buffer {
  const text = body === undefined ? "" : JSON.stringify(body);
  return writePrefix(type, Buffer.concat([Buffer.alloc(PREFIX_BYTES), Buffer.from(text)]));
}

/** Returns undefined for a malformed body. */
export function decodeSocketGreeting(body: Uint8Array): Metadata | undefined {
  try {
    const metadata = new Metadata();
    for (const [key, value] of Object.entries(parseJson(body))) {
      if (typeof value !== "string") return undefined;
      metadata.set(key, value);
    }
    return metadata;
  } catch {
    return undefined;
  }
}

export const MALFORMED_STATUS: EndStatus = {
  code: status.INTERNAL,
  details: "received a malformed message: check that both ends run ringbench",
};

export function decodeSocketStatus(body: Uint8Array): EndStatus {
  try {
    const { code, details } = parseJson(body);
    if (typeof code === "number" && typeof details === "string") return { code, details };
    return MALFORMED_STATUS;
  } catch {
    return MALFORMED_STATUS;
  }
}

function parseJson(body: Uint8Array): Record<string, unknown> {
  return JSON.parse(new TextDecoder().decode(body));
}

interface MessageListener {
  /**
   * Called before each body. To refuse the message, stop the reader.
   * @param isComplete false if the body has to be buffered until the rest arrives
   */
  onPrefix(type: number, length: number, isComplete: boolean): void;
  onMessage(type: number, body: Uint8Array): void;
}

/** Splits the chunks of a socket into messages. It copies only those that span several chunks. */
export class SocketMessageReader {
  readonly #listener: MessageListener;
  /** The bytes of the current prefix that have been read, and their contents so far. */
  #prefixBytes = 0;
  #type = 0;
  #length = 0;
  /** The start of an incomplete body. */
  #parts: Uint8Array[] = [];
  #partBytes = 0;
  #isStopped = false;

  constructor(listener: MessageListener) {
    this.#listener = listener;
  }

  read(chunk: Uint8Array): void {
    const { length } = chunk;
    for (let at = 0; at < length && !this.#isStopped;) {
      if (this.#prefixBytes < PREFIX_BYTES) {
        const byte = chunk[at++]!;
        if (this.#prefixBytes++ === 0) this.#type = byte;
        else this.#length = this.#length * 256 + byte;
        if (this.#prefixBytes < PREFIX_BYTES) continue;
        this.#listener.onPrefix(this.#type, this.#length, this.#length <= length - at);
        if (this.#isStopped) return;
      }
      const partBytes = Math.min(this.#length - this.#partBytes, length - at);
      const part = new Uint8Array(chunk.buffer, chunk.byteOffset + at, partBytes);
      at += partBytes;
      if (partBytes === this.#length) this.#deliver(part);
      else this.#addPart(part);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#parts = [];
  }

  #addPart(part: Uint8Array): void {
    this.#parts.push(part);
    this.#partBytes += part.length;
    if (this.#partBytes < this.#length) return;
    const body = Buffer.concat(this.#parts);
    this.#parts = [];
    this.#partBytes = 0;
    this.#deliver(body);
  }

  #deliver(body: Uint8Array): void {
    this.#prefixBytes = 0;
    this.#length = 0;
    this.#listener.onMessage(this.#type, body);
  }
}
