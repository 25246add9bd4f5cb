// Carries frames directly on a TCP or TLS socket, at the same port as gRPC.
//
// Steps:
//  1. The dialling end connects. With TLS, it offers SOCKET_PROTOCOL and HTTP/2 (ALPN, RFC 7301),
//     and the other end chooses. Without TLS, the first byte of each end shows what it speaks.
//  2. The dialling end sends its greeting (socket-messages.ts). The other end checks it like the
//     metadata of a call, and replies with its own greeting or with a status.
//  3. Both ends send frames, and a ping every PING_INTERVAL_MS.
//  4. Either end finishes by closing its direction, after a status if there was an error.
//
// Invariants:
//  I1. Frames are delivered only after exactly one greeting, and never after an error.
//  I2. A socket that has been silent, or half closed, for SILENT_INTERVALS_MAX whole intervals is
//      destroyed. Intervals are counted rather than timed, so a pause of this process is not
//      mistaken for silence.
//  I3. At an accepting end, an incomplete frame counts against the node's limits
//      (partial-messages.ts), until it is complete or the stream has failed.
//
// Frames avoid gRPC because a quorum read takes six of them, and gRPC, HTTP/2 and sockets took more
// than half of the nodes' CPU time. Using the gRPC stream directly through `node:http2` needs no
// second protocol and beat grpc-js, but sockets clearly beat it, with one client and with 64. A
// second port was rejected, because every firewall and manifest would have to change.

import net from "node:net";
import tls from "node:tls";
import { type Metadata, status } from "@grpc/grpc-js";
import type { NodeTimers } from "../../runtime.ts";
import {
  type AcceptedStream,
  type DialListener,
  type EndStatus,
  type FrameStream,
  getCertifiedName,
  MESSAGE_BYTES_MAX,
} from "./frame-stream.ts";
import { describeOversized, type MessageSource, type PartialMessages } from "./partial-messages.ts";
import {
  decodeSocketGreeting,
  decodeSocketStatus,
  encodeSocketMessage,
  MALFORMED_STATUS,
  SocketMessage,
  SocketMessageReader,
  writePrefix,
} from "./socket-messages.ts";
import { addUnreachableAdvice } from "./status.ts";

const SOCKET_PROTOCOL = "ringbench/1";
/** In order of preference. */
export const ALPN_PROTOCOLS = [SOCKET_PROTOCOL, "h2"];

/** A peer that disappears is detected within 7.5 s, and so no later than by the pings of gRPC. */
const PING_INTERVAL_MS = 2500;
const SILENT_INTERVALS_MAX = 2;
/** The limit on all messages but frames. It equals that of Node.js on the headers of a call. */
const CONTROL_BYTES_MAX = 65_535;

const PING = encodeSocketMessage(SocketMessage.ping);
const PONG = encodeSocketMessage(SocketMessage.pong);

interface SocketParts {
  readonly timers: NodeTimers;
  /** At an accepting end: the limits, and the name of the connection at the port. */
  readonly port?: { readonly limits: PartialMessages; readonly peer: string };
  readonly onGreeting: (greeting: Metadata) => void;
}

class SocketStream implements FrameStream, MessageSource {
  onFrame: (frame: Uint8Array) => void = () => {};
  /** Called once: with the status that either end has sent, or when the socket has closed. */
  onEnd: (status: EndStatus) => void = () => {};
  readonly #socket: net.Socket;
  readonly #parts: SocketParts;
  readonly #reader = new SocketMessageReader(this);
  #isGreeted = false;
  #hasFinished = false;
  #isReserved = false;
  /** The number of intervals that have begun since bytes last arrived. */
  #quietIntervals = 0;
  #stopPinging = (): void => {};

  constructor(socket: net.Socket, parts: SocketParts) {
    this.#socket = socket;
    this.#parts = parts;
    let reason = "the connection was closed";
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => {
      if (!socket.writableEnded) this.#quietIntervals = 0;
      this.#reader.read(chunk);
    });
    socket.on("error", (error) => {
      reason = describeSocketError(error);
    });
    socket.on("close", () => {
      this.#stopPinging();
      this.#finish({ code: status.UNAVAILABLE, details: addUnreachableAdvice(reason) });
    });
  }

  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  countReadBytes(): number {
    return this.#socket.bytesRead;
  }

  isPaused(): boolean {
    return this.#socket.isPaused();
  }

  write(message: Buffer, onSent?: () => void): void {
    this.send(writePrefix(SocketMessage.frame, message), onSent);
  }

  /** A write after the end would destroy the socket, and lose what has not been sent yet. */
  send(message: Buffer, onSent?: () => void): void {
    if (this.#socket.writable) this.#socket.write(message, onSent);
  }

  holdWrites(): void {
    this.#socket.cork();
    void Promise.resolve().then(() => this.#socket.uncork());
  }

  end(): void {
    this.#socket.end();
  }

  /** The socket is still read: closing it with unread bytes would reset it, and lose the status. */
  refuse({ code, details }: EndStatus): void {
    this.send(encodeSocketMessage(SocketMessage.status, { code, details }));
    this.end();
    this.#finish({ code, details });
  }

  onPrefix(type: number, length: number, isComplete: boolean): void {
    const isFrame = type === SocketMessage.frame;
    const { port } = this.#parts;
    const bytesMax = isFrame ? MESSAGE_BYTES_MAX : CONTROL_BYTES_MAX;
    if (!this.#isExpected(type)) this.refuse(MALFORMED_STATUS);
    else if (length > bytesMax) this.refuse(describeOversized(length, bytesMax));
    else if (isFrame && !isComplete && port !== undefined) {
      this.#isReserved = true;
      port.limits.reserve(this, port.peer, length);
    }
  }

  onMessage(type: number, body: Uint8Array): void {
    if (type === SocketMessage.frame) {
      if (this.#isReserved) this.#release();
      this.onFrame(body);
    } else if (type === SocketMessage.greeting) {
      this.#onGreeting(body);
    } else if (type === SocketMessage.status) {
      this.#socket.destroy();
      this.#finish(decodeSocketStatus(body));
    } else if (type === SocketMessage.ping && this.unsentBytes === 0) {
      // Unsent bytes serve as a reply too, so pongs cannot pile up for a peer that does not read.
      this.send(PONG);
    }
  }

  #isExpected(type: number): boolean {
    if (type === SocketMessage.status) return true;
    if (!this.#isGreeted) return type === SocketMessage.greeting;
    return (
      type === SocketMessage.frame || type === SocketMessage.ping || type === SocketMessage.pong
    );
  }

  #onGreeting(body: Uint8Array): void {
    const greeting = decodeSocketGreeting(body);
    if (greeting === undefined) {
      this.refuse(MALFORMED_STATUS);
      return;
    }
    this.#isGreeted = true;
    this.#stopPinging = this.#parts.timers.after(PING_INTERVAL_MS, this.#ping);
    this.#parts.onGreeting(greeting);
  }

  readonly #ping = (): void => {
    if (this.#quietIntervals++ >= SILENT_INTERVALS_MAX) {
      this.#socket.destroy();
      return;
    }
    this.send(PING);
    this.#stopPinging = this.#parts.timers.after(PING_INTERVAL_MS, this.#ping);
  };

  #release(): void {
    this.#parts.port?.limits.release(this);
    this.#isReserved = false;
  }

  #finish(endStatus: EndStatus): void {
    if (this.#hasFinished) return;
    this.#hasFinished = true;
    this.#reader.stop();
    this.#release();
    this.onEnd(endStatus);
  }
}

/** A name with several addresses fails with one error for each, and has no message of its own. */
function describeSocketError(error: Error): string {
  return (error instanceof AggregateError ? error.errors.at(-1) : error).message.trim();
}

function encodeSocketGreeting(greeting: Metadata): Buffer {
  return encodeSocketMessage(SocketMessage.greeting, greeting.getMap());
}

function getPeerCertificate(socket: net.Socket): tls.PeerCertificate | undefined {
  return socket instanceof tls.TLSSocket ? socket.getPeerCertificate() : undefined;
}

/** Finds out whether an accepted connection carries frames or HTTP/2, and consumes none of it. */
export function detectProtocol(socket: net.Socket, done: (hasFrames: boolean) => void): void {
  if (socket instanceof tls.TLSSocket) {
    done(socket.alpnProtocol === SOCKET_PROTOCOL);
    return;
  }
  // A reset before the first byte only closes the socket.
  socket.on("error", () => {});
  socket.once("data", (chunk: Buffer) => {
    socket.pause().unshift(chunk);
    done(chunk[0] === SocketMessage.greeting);
  });
}

interface AcceptParts {
  readonly timers: NodeTimers;
  readonly limits: PartialMessages;
  /** The name of the connection at the port. */
  readonly peer: string;
  readonly onStream: (stream: AcceptedStream) => void;
}

/** Reads the greeting from an accepted socket. The port closes a socket that sends none in time. */
export function acceptSocket(socket: net.Socket, parts: AcceptParts): void {
  const { timers, limits, peer, onStream } = parts;
  const onGreeting = (metadata: Metadata): void => {
    const sslPeerCertificate = getPeerCertificate(socket);
    onStream({
      metadata,
      getPeer: () => peer,
      getAuthContext: () => (sslPeerCertificate === undefined ? {} : { sslPeerCertificate }),
      greet: (greeting, onFrame, onEnd) => {
        stream.onFrame = onFrame;
        stream.onEnd = onEnd;
        stream.send(encodeSocketGreeting(greeting));
        return stream;
      },
      refuse: (why) => stream.refuse(why),
    });
  };
  const stream = new SocketStream(socket, { timers, port: { limits, peer }, onGreeting });
  socket.resume();
}

interface DialParts {
  readonly host: string;
  readonly port: number;
  /** Undefined without TLS. The certificate of the other end must be valid for `servername`. */
  readonly security: Pick<tls.ConnectionOptions, "secureContext" | "servername"> | undefined;
  readonly greeting: Metadata;
  readonly timers: NodeTimers;
  readonly listener: DialListener;
  /** Called instead of the listener if the other end does not speak this protocol. */
  readonly onOtherProtocol: () => void;
}

/** Opens a stream, and returns a function that cancels it. */
export function dialSocket(parts: DialParts): () => void {
  const { host, port, security, greeting, timers, listener, onOtherProtocol } = parts;
  // The default of `rejectUnauthorized` follows NODE_TLS_REJECT_UNAUTHORIZED, which gRPC ignores.
  const checks = { rejectUnauthorized: true, ALPNProtocols: ALPN_PROTOCOLS };
  const socket = security
    ? tls.connect({ host, port, ...security, ...checks })
    : net.connect({ host, port });
  let mayBeOtherProtocol = false;
  // This listener must run before that of the stream, which would report a malformed message.
  socket.once("data", ([first]: Buffer) => {
    if (first === SocketMessage.greeting || first === SocketMessage.status) {
      mayBeOtherProtocol = false;
    } else socket.destroy();
  });
  const stream: SocketStream = new SocketStream(socket, {
    timers,
    onGreeting: (reply) => {
      listener.onGreeting(reply, getCertifiedName(getPeerCertificate(socket)), stream);
    },
  });
  stream.onFrame = listener.onFrame;
  stream.onEnd = (endStatus) => {
    socket.destroy();
    if (mayBeOtherProtocol) onOtherProtocol();
    else listener.onEnd(endStatus);
  };
  // The greeting may have a token, so with TLS it waits until the other end has been verified.
  socket.once(security ? "secureConnect" : "connect", () => {
    const isChosen = socket instanceof tls.TLSSocket && socket.alpnProtocol === SOCKET_PROTOCOL;
    // Without TLS, a server of HTTP/2 may close the connection without sending anything.
    mayBeOtherProtocol = !isChosen;
    if (isChosen || !security) stream.send(encodeSocketGreeting(greeting));
    // Destroying the socket now would abort the other end's handshake, which it logs as a refusal.
    else socket.end();
  });
  return () => {
    mayBeOtherProtocol = false;
    stream.onFrame = () => {};
    socket.destroy();
  };
}
