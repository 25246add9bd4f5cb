// The two ends of a stream of frames, as the handshake and the link see them. A stream is either a
// socket (socket-stream.ts) or a call of the gRPC method `Peer.Link`, which every release supports.

import type { Writable } from "node:stream";
import type { Metadata, ServerDuplexStream, StatusObject } from "@grpc/grpc-js";

/** Frames are encoded after this much room, so that a stream adds its prefix without a copy. */
export const PREFIX_BYTES = 5;

/**
 * Frames are normally much smaller, but a datagram with all siblings of a key may be this large.
 */
export const MESSAGE_BYTES_MAX = 256 * 1024 * 1024;

/** Why a call or a stream has ended. */
export type EndStatus = Pick<StatusObject, "code" | "details">;

/** The sending side of either end. */
export interface FrameStream {
  /** The bytes that were written, but have not left this process. */
  readonly unsentBytes: number;
  /** @param message PREFIX_BYTES that the stream may overwrite, followed by the frame */
  write(message: Buffer, onSent?: () => void): void;
  /** Keeps further frames in this process until the microtasks that are queued now have run. */
  holdWrites?(): void;
  /** Ends this direction; frames written before still arrive. */
  end(): void;
}

/** Receives the events of a dialled stream, never before the dialling function has returned. */
export interface DialListener {
  /** @param certifiedName the common name in the certificate of the other end, with TLS */
  onGreeting(greeting: Metadata, certifiedName: string | undefined, stream: FrameStream): void;
  readonly onFrame: (frame: Uint8Array) => void;
  /** The last event, however the stream ends. */
  onEnd(status: EndStatus): void;
}

/** A stream that another process has opened. Call either `refuse` or `greet` at once. */
export interface AcceptedStream
  extends Pick<ServerDuplexStream<Buffer, Buffer>, "metadata" | "getPeer" | "getAuthContext"> {
  /** Sends this end's greeting. `onEnd` may be called repeatedly. */
  greet(greeting: Metadata, onFrame: (frame: Uint8Array) => void, onEnd: () => void): FrameStream;
  /** Ends the stream with an error, also after `greet`. */
  refuse(status: EndStatus): void;
}

/** Sends frames as the messages of a gRPC call. */
export class CallFrames implements FrameStream {
  unsentBytes = 0;
  readonly #call: Writable;

  constructor(call: Writable) {
    this.#call = call;
  }

  write(message: Buffer, onSent?: () => void): void {
    const { length } = message;
    this.unsentBytes += length;
    this.#call.write(message.subarray(PREFIX_BYTES), () => {
      this.unsentBytes -= length;
      onSent?.();
    });
  }

  end(): void {
    this.#call.end();
  }
}

export function acceptCall(call: ServerDuplexStream<Buffer, Buffer>): AcceptedStream {
  return {
    metadata: call.metadata,
    getPeer: () => call.getPeer(),
    getAuthContext: () => call.getAuthContext(),
    greet: (greeting, onFrame, onEnd) => {
      call.sendMetadata(greeting);
      call.on("data", onFrame);
      for (const event of ["end", "cancelled", "error", "close"]) call.on(event, onEnd);
      return new CallFrames(call);
    },
    refuse: (status) => call.emit("error", status),
  };
}

export function getCertifiedName(certificate: { subject?: object } | undefined) {
  const subject = certificate?.subject as { readonly CN?: string } | undefined;
  return subject === undefined ? undefined : String(subject.CN);
}
