// Controls how gRPC calls are read. gRPC exposes only complete messages, so this listens to the
// HTTP/2 stream underneath. There the prefix of a message is a compression flag and a length.
//
// Invariants:
//  I1. A message that has not arrived completely is reserved in partial-messages.ts. A large one
//      stays reserved until the call ends, or its handler asks for the next message.
//  I2. A call is not read while its message waits for a reservation, or its session is busy.
//  I3. What clients send to such paused calls is limited by the window of each call, and in total.
//  I4. A refusal is a gRPC status. After a reset of the stream, clients that are still writing
//      report UNAVAILABLE, and retry.

import type { ServerHttp2Stream } from "node:http2";
import {
  type Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from "@grpc/grpc-js";
import type { NodeTimers } from "../../runtime.ts";
import { type EndStatus, PREFIX_BYTES } from "./frame-stream.ts";
import { type MessageSource, NO_MEMORY, type PartialMessages } from "./partial-messages.ts";

const CHECK_INTERVAL_MS = 100;
const PAUSED_BYTES_MIN = 64 * 1024 * 1024;
/** How long a refused client has to see the status, before its stream is reset. */
const RESET_DELAY_MS = 10_000;
/** The HTTP/2 error (RFC 9113, section 7) that corresponds to RESOURCE_EXHAUSTED. */
const ENHANCE_YOUR_CALM = 0xb;

const callsByMetadata = new WeakMap<Metadata, IncomingCall>();

export function findIncomingCall(metadata: Metadata): IncomingCall | undefined {
  return callsByMetadata.get(metadata);
}

export class IncomingCalls {
  readonly messages: PartialMessages;
  readonly timers: NodeTimers;
  readonly #pausedBytesMax: number;
  readonly #paused = new Set<IncomingCall>();
  #newest: { readonly stream: ServerHttp2Stream; readonly peer: string } | undefined;
  #isChecking = false;

  constructor(messages: PartialMessages, timers: NodeTimers, bytesMax: number) {
    this.messages = messages;
    this.timers = timers;
    this.#pausedBytesMax = Math.max(PAUSED_BYTES_MIN, bytesMax);
  }

  /** Must see each stream just before gRPC does, which then calls the interceptor synchronously. */
  onStream(stream: ServerHttp2Stream, peer: string): void {
    this.#newest = { stream, peer };
  }

  readonly interceptor: ServerInterceptor = ({ requestStream }, call) => {
    const { stream, peer } = this.#newest!;
    this.#newest = undefined;
    return new IncomingCall(call, this, { stream, peer, isStreaming: requestStream });
  };

  setPaused(call: IncomingCall, isPaused: boolean): void {
    if (!isPaused) this.#paused.delete(call);
    else {
      this.#paused.add(call);
      this.#scheduleCheck();
    }
  }

  /** Enforces I3, by refusing the calls that were paused last. */
  #scheduleCheck(): void {
    if (this.#isChecking || this.#paused.size === 0) return;
    this.#isChecking = true;
    this.timers.after(CHECK_INTERVAL_MS, () => {
      this.#isChecking = false;
      let bytes = 0;
      for (const call of this.#paused) {
        bytes += call.bufferedBytes;
        if (bytes > this.#pausedBytesMax && call.bufferedBytes > 0) call.refuse(NO_MEMORY);
      }
      this.#scheduleCheck();
    });
  }
}

interface CallStream {
  readonly stream: ServerHttp2Stream;
  readonly peer: string;
  /** Whether the client may send more than one message. */
  readonly isStreaming: boolean;
}

class IncomingCall extends ServerInterceptingCall implements MessageSource {
  readonly #calls: IncomingCalls;
  readonly #parts: CallStream;
  #readBytes = 0;
  #prefixBytes = 0;
  #length = 0;
  #remainingBytes = 0;
  /** Whether the incomplete message has asked for a reservation, and whether it waits for one. */
  #isAnnounced = false;
  #isWaiting = false;
  #hasWaited = false;
  /** Whether gRPC has asked for a message that is being held back. */
  #isReadDue = false;
  #isSessionBusy = false;
  #isRefused = false;
  #endSession: ((why: EndStatus) => void) | undefined;

  constructor(next: ServerInterceptingCallInterface, calls: IncomingCalls, parts: CallStream) {
    super(next, {
      start: (start) =>
        start({
          onReceiveMetadata: (metadata, pass) => {
            callsByMetadata.set(metadata, this);
            pass(metadata);
          },
          onReceiveMessage: (message, pass) => {
            if (this.#isRefused) return;
            this.#isSessionBusy = this.#endSession !== undefined;
            pass(message);
          },
        }),
    });
    this.#calls = calls;
    this.#parts = parts;
    // Unlike `on`, this does not start the flow, which would lose data before gRPC listens.
    parts.stream.prependListener("data", (chunk: Uint8Array) => this.#onChunk(chunk));
    parts.stream.on("close", () => this.#release());
  }

  get bufferedBytes(): number {
    return this.#parts.stream.readableLength;
  }

  countReadBytes(): number {
    return this.#readBytes;
  }

  isPaused(): boolean {
    return this.#parts.stream.isPaused();
  }

  /**
   * Reads each further message only after `requestMessage`.
   * @param end called on a refusal, so that the session can first send the results that it owes
   */
  readOnRequest(end: (why: EndStatus) => void): void {
    this.#endSession = end;
  }

  requestMessage(): void {
    this.#isSessionBusy = false;
    if (this.#isReadDue) this.startRead();
  }

  override startRead(): void {
    if (!this.#isSessionBusy && !this.#isAnnounced && this.#parts.isStreaming) {
      this.#calls.messages.release(this);
      this.#announce();
    }
    this.#isReadDue = this.#isSessionBusy || this.#isWaiting;
    if (this.#isRefused || this.#parts.stream.closed) return;
    this.#calls.setPaused(this, this.#isReadDue);
    if (!this.#isReadDue) super.startRead();
  }

  /** Returns whether the message has waited for a reservation since the last call. */
  hasWaited(): boolean {
    const hasWaited = this.#hasWaited;
    this.#hasWaited = this.#isWaiting;
    return hasWaited;
  }

  wait(): void {
    this.#hasWaited = true;
    this.#isWaiting = true;
    this.#parts.stream.pause();
    this.#calls.setPaused(this, true);
  }

  proceed(): void {
    this.#isWaiting = false;
    this.startRead();
  }

  refuse(why: EndStatus): void {
    if (this.#isRefused) return;
    this.#isRefused = true;
    const { stream } = this.#parts;
    this.#release();
    // The rest of the request is discarded.
    stream.removeAllListeners("data").removeAllListeners("end").resume();
    if (this.#endSession === undefined) this.sendStatus(why);
    else this.#endSession(why);
  }

  override sendStatus(status: Parameters<ServerInterceptingCall["sendStatus"]>[0]): void {
    super.sendStatus(status);
    const { stream } = this.#parts;
    if (!this.#isRefused || stream.closed) return;
    // gRPC keeps the part of the message that it has read until the stream is closed.
    const reset = (): void => stream.close(ENHANCE_YOUR_CALM);
    stream.once("close", this.#calls.timers.after(RESET_DELAY_MS, reset));
  }

  #release(): void {
    this.#calls.messages.release(this);
    this.#calls.setPaused(this, false);
  }

  #onChunk(chunk: Uint8Array): void {
    this.#readBytes += chunk.length;
    let hasEndedMessage = false;
    for (let at = 0; at < chunk.length;) {
      if (this.#prefixBytes < PREFIX_BYTES) {
        this.#length = this.#prefixBytes++ === 0 ? 0 : this.#length * 256 + chunk[at]!;
        at++;
        this.#remainingBytes = this.#length;
      } else {
        const part = Math.min(this.#remainingBytes, chunk.length - at);
        at += part;
        this.#remainingBytes -= part;
      }
      if (this.#prefixBytes < PREFIX_BYTES || this.#remainingBytes > 0) continue;
      this.#prefixBytes = 0;
      if (this.#isAnnounced) this.#calls.messages.complete(this);
      this.#isAnnounced = false;
      hasEndedMessage = true;
    }
    // A busy session must not hold memory for a message that it does not read yet.
    const awaitsHandler = hasEndedMessage && this.#endSession !== undefined;
    if (!awaitsHandler) this.#announce();
  }

  #announce(): void {
    const { stream, peer } = this.#parts;
    const isOver = this.#isRefused || stream.closed;
    if (this.#prefixBytes < PREFIX_BYTES || this.#isAnnounced || isOver) return;
    this.#isAnnounced = true;
    this.#calls.messages.release(this);
    this.#calls.messages.reserve(this, peer, this.#length);
  }
}
