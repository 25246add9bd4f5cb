// Access control at the port of a node: connections, calls, and the roles of their callers.
//
// Steps:
//  1. A connection gets a place at the port (`Port`).
//  2. Each call passes the guard (`guardOf`). It checks the role of the caller before the request
//     is read, and ends a request that does not arrive whole in time.
//  3. All calls share a limit for the memory of partly received messages (`IncomingMessages`).
//
// A caller has a role: `read`, `write` or `admin`. Each includes those before it. A token or a
// client certificate grants it. The certificate of a node only proves which node it is. Without
// certificates, nodes prove with a hash of the whole token file that they belong to the cluster: no
// client knows all of it, unless it has a single token.
//
// Invariants:
//  I1. At most `connectionsMax` connections are open. A new one then replaces the oldest connection
//      without a call. If all have called, the new one is closed at once.
//  I2. A connection without a call within FIRST_CALL_MS is closed, whatever else it has sent.
//  I3. Clients get only a part of the places. When these are taken, another client is refused, and
//      its connection counts as one without a call.
//  I4. A token is compared with all known ones, by their hashes. That takes the same time whatever
//      was sent.

import assert from "node:assert";
import { createHash, timingSafeEqual } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Http2Server, ServerHttp2Session, ServerOptions } from "node:http2";
import type { Socket } from "node:net";
import net from "node:net";
import tls from "node:tls";
import {
  ChannelCredentials,
  type Metadata,
  ResponderBuilder,
  type Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptor,
  ServerListenerBuilder,
  type ServerUnaryCall,
  type StatusObject,
  status,
} from "@grpc/grpc-js";
import { ClusterError } from "../../errors.ts";
import type { HeldBytes } from "../../replication/request-table.ts";
import type { NodeTimers } from "../../runtime.ts";
import { CHANNEL_OPTIONS, type Secrets } from "./dial.ts";
import { statusOf } from "./status.ts";

const FIRST_CALL_MS = 10_000;
const CLIENTS_SHARE = 7 / 8;

/** The certificate and key of a node or client, and the authority that signs all, as PEM. */
export interface Identity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** What a client of a node shows, which may be another node. */
export function clientCredentials({ ca, cert, key }: Identity): ChannelCredentials {
  return ChannelCredentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
}

export interface PortParts {
  /** Undefined for a port without TLS. */
  readonly identity?: Identity;
  readonly timers: NodeTimers;
  readonly connectionsMax: number;
  readonly onConnection: (socket: net.Socket) => void;
  /** Called for each peer whose certificate was refused. */
  readonly onRefused: (peer: string, why: string) => void;
}

export class Port {
  readonly #server: net.Server;
  readonly #timers: NodeTimers;
  readonly #connectionsMax: number;
  /** Callbacks that end the wait for the first call of a peer. The oldest connection is first. */
  readonly #silent = new Map<string, () => void>();
  readonly #sockets = new Map<string, net.Socket>();
  /** Peers that have called as clients. */
  readonly #clients = new Set<string>();

  constructor({ identity, timers, connectionsMax, onConnection, onRefused }: PortParts) {
    this.#timers = timers;
    this.#connectionsMax = connectionsMax;
    if (identity === undefined) this.#server = net.createServer(onConnection);
    else {
      const wants = { requestCert: true, rejectUnauthorized: true, ALPNProtocols: ["h2"] };
      const server = tls.createServer({ ...identity, ...wants }, onConnection);
      server.on("tlsClientError", (error, socket) => onRefused(nameOf(socket), error.message));
      this.#server = server;
    }
    // With TLS this event also comes before the handshake, with the socket below it.
    this.#server.on("connection", (socket) => this.#admit(socket));
  }

  /** Resolves with the port. Rejects with ClusterError CLUSTER_SETTINGS when it is not free. */
  listen(address: string): Promise<number> {
    const at = address.lastIndexOf(":");
    const host = address.slice(0, at).replace(/^\[|\]$/g, "");
    return new Promise((resolve, reject) => {
      this.#server.once("error", () => {
        const cure = "see what listens there, or give another address";
        reject(new ClusterError("CLUSTER_SETTINGS", `${address} cannot be had: ${cure}`));
      });
      this.#server.listen(Number(address.slice(at + 1)), host, () => {
        resolve((this.#server.address() as net.AddressInfo).port);
      });
    });
  }

  has(peer: string): boolean {
    return this.#sockets.has(peer);
  }

  /** Whether the peer has called, and not as a client. */
  isNode(peer: string): boolean {
    return this.#sockets.has(peer) && !this.#silent.has(peer) && !this.#clients.has(peer);
  }

  /** Notes that a node has begun a call. gRPC names peers as `nameOf` does. */
  takeNode(peer: string): void {
    this.#silent.get(peer)?.();
  }

  /** Notes that a client has begun a call. Returns false when there is no place for it (I3). */
  takeClient(peer: string): boolean {
    if (this.#sockets.has(peer) && !this.#clients.has(peer)) {
      if (this.#clients.size >= Math.ceil(CLIENTS_SHARE * this.#connectionsMax)) return false;
      this.#clients.add(peer);
    }
    this.#silent.get(peer)?.();
    return true;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets.values()) socket.destroy();
  }

  #admit(socket: net.Socket): void {
    if (this.#sockets.size >= this.#connectionsMax) {
      const [oldest] = this.#silent.keys();
      if (oldest === undefined) {
        socket.destroy();
        return;
      }
      this.#sockets.get(oldest)!.destroy();
      this.#sockets.delete(oldest);
      this.#silent.get(oldest)!();
    }
    const peer = nameOf(socket);
    const stopWaiting = this.#timers.after(FIRST_CALL_MS, () => socket.destroy());
    const hear = (): void => {
      this.#silent.delete(peer);
      stopWaiting();
    };
    this.#silent.set(peer, hear);
    this.#sockets.set(peer, socket);
    socket.on("close", () => {
      // A later connection may have the same name by now.
      if (this.#sockets.get(peer) !== socket) return;
      hear();
      this.#sockets.delete(peer);
      this.#clients.delete(peer);
    });
  }
}

function nameOf({
  remoteAddress,
  remotePort,
}: Pick<net.Socket, "remoteAddress" | "remotePort">): string {
  return `${remoteAddress}:${remotePort}`;
}

/**
 * The bytes of a call that may wait for the node: one message of the default size of gRPC clients.
 * A node that is behind buffers this much of each session that it does not read.
 */
const CALL_WINDOW_BYTES = 4 * 1024 * 1024;
/** Streams of frames are always read (link.ts), so they get the same window at both ends. */
const FRAMES_WINDOW_BYTES = CHANNEL_OPTIONS["grpc-node.flow_control_window"];

interface GrpcServerInside {
  readonly commonServerOptions?: ServerOptions;
  readonly http2Servers?: ReadonlyMap<Http2Server, unknown>;
}

/**
 * Sets options of the HTTP/2 sessions below a gRPC server. grpc-js offers no way to do so. This
 * file alone therefore uses two private fields of its server: `commonServerOptions`, from which it
 * makes its HTTP/2 servers, and `http2Servers`, which lists them. If an update of grpc-js renames
 * one, an assertion fails when a node starts.
 */
export class Http2Sessions {
  /** Takes over a connection. */
  readonly serve: (socket: Socket) => void;
  /** The HTTP/2 sessions by peer (`nameOf`). */
  readonly #sessions = new Map<string, ServerHttp2Session>();

  /** @param callsMax the maximum number of open calls per connection */
  constructor(server: Server, callsMax: number) {
    const { commonServerOptions, http2Servers } = server as unknown as GrpcServerInside;
    assert(commonServerOptions && http2Servers, "grpc-js has changed: see access.ts");
    Object.assign(commonServerOptions, {
      settings: { ...commonServerOptions.settings, initialWindowSize: CALL_WINDOW_BYTES },
      // A client resets each call that reaches its deadline. While a node is behind, that can
      // happen to all open calls each second, and with short deadlines to four times as many in a
      // moment. A client that resets more only makes work, and its connection is closed.
      streamResetRate: callsMax,
      streamResetBurst: 4 * callsMax,
    });
    // The port has already decrypted TLS.
    const plain = ServerCredentials.createInsecure();
    this.serve = server.createConnectionInjector(plain).injectConnection;
    for (const http2Server of http2Servers.keys()) http2Server.on("session", this.#open);
  }

  /** Gives the session of a peer the window for frames, after it has opened a stream of them. */
  widen(peer: string): void {
    const session = this.#sessions.get(peer);
    // The session may end while its first call is being read.
    if (session === undefined || session.destroyed) return;
    this.#sessions.delete(peer);
    session.settings({ initialWindowSize: FRAMES_WINDOW_BYTES });
  }

  readonly #open = (session: ServerHttp2Session): void => {
    // Node grants this room again as soon as bytes arrive, so the session as a whole never waits.
    session.setLocalWindowSize(FRAMES_WINDOW_BYTES);
    const peer = nameOf(session.socket);
    this.#sessions.set(peer, session);
    session.on("close", () => {
      if (this.#sessions.get(peer) === session) this.#sessions.delete(peer);
    });
  };
}

const CHANNEL = "http2.server.stream.created";
/** The HTTP/2 error (RFC 9113, section 7) that gRPC clients see as RESOURCE_EXHAUSTED. */
const ENHANCE_YOUR_CALM = 0xb;
/** The head of a gRPC message: a flag for compression, and four bytes of length. */
const HEAD_BYTES = 5;

/** The part of a Node stream that is used here. */
interface Http2Stream {
  readonly session?: { readonly socket: Parameters<typeof nameOf>[0] };
  on(event: "data", take: (chunk: Uint8Array) => void): unknown;
  on(event: "close", end: () => void): unknown;
  close(code: number): void;
}

/**
 * Step 3: limits the bytes of partly received messages, for all calls to this node together. Each
 * message may be large, and its sender may stop in the middle.
 *
 * Steps:
 *  1. A message begins with its length. If the rest has not arrived yet, so many bytes are reserved
 *     for it. If there is no room for them, the stream is reset at once, and nothing of it is kept.
 *  2. The bytes are released when the message is whole, or its stream has ended.
 *
 * gRPC shows messages only when they are whole. So this class listens to the HTTP/2 streams below,
 * which Node announces on a diagnostics channel.
 */
export class IncomingMessages {
  readonly #bytes: HeldBytes;
  readonly #port: Pick<Port, "has" | "isNode">;

  constructor(bytes: HeldBytes, port: Pick<Port, "has" | "isNode">) {
    this.#bytes = bytes;
    this.#port = port;
    subscribe(CHANNEL, this.#watch);
  }

  close(): void {
    unsubscribe(CHANNEL, this.#watch);
  }

  readonly #watch = (told: unknown): void => {
    const { stream } = told as { readonly stream: Http2Stream };
    const peer = stream.session && nameOf(stream.session.socket);
    // The channel also announces streams of other servers in this process.
    if (peer === undefined || !this.#port.has(peer)) return;
    let headBytes = 0;
    let length = 0;
    let leftBytes = 0;
    let heldBytes = 0;
    const giveBack = (): void => {
      this.#bytes.give(heldBytes);
      heldBytes = 0;
    };
    stream.on("data", (chunk) => {
      for (let at = 0; at < chunk.length; ) {
        if (headBytes < HEAD_BYTES) {
          length = headBytes++ === 0 ? 0 : length * 256 + chunk[at]!;
          at++;
          leftBytes = length;
        } else {
          const part = Math.min(leftBytes, chunk.length - at);
          at += part;
          leftBytes -= part;
        }
        if (headBytes < HEAD_BYTES || leftBytes > 0) continue;
        headBytes = 0;
        if (heldBytes > 0) giveBack();
      }
      if (headBytes < HEAD_BYTES || heldBytes > 0) return;
      if (this.#bytes.tryTake(length, !this.#port.isNode(peer))) heldBytes = length;
      else stream.close(ENHANCE_YOUR_CALM);
    });
    stream.on("close", giveBack);
  };
}

export const ROLES = ["read", "write", "admin"] as const;
export type Role = (typeof ROLES)[number];

/** The certificate of a node has this name where those of clients have their role. */
export const NODE_ROLE = "node";

/** The parts of a call that identify its caller. */
export type Caller = Pick<ServerUnaryCall<unknown, unknown>, "getAuthContext"> & {
  readonly metadata: Metadata;
};

/** The reason for a refusal, as the status of the call. */
type Refusal = Pick<StatusObject, "code" | "details">;

interface Token {
  readonly hash: Buffer;
  readonly role: Role;
}

/** The proof as a hash of the unchanged token file, the only one that releases up to 0.1.0 know. */
const PROOF = "ringbench-proof";
/** The proof as a hash of the lines without trailing blanks, so that CR LF does not matter. */
const PROOF_OF_LINES = "ringbench-proof-of-lines";

export class Access {
  /** The proofs that this node shows to others. */
  readonly secrets: Secrets;
  readonly #tokens: readonly Token[] | undefined;
  readonly #hasCertificates: boolean;

  /**
   * @param tokens lines `TOKEN ROLE`. If undefined, certificates decide, and without certificates
   *   everybody may do everything.
   * @throws ClusterError CLUSTER_SETTINGS for a malformed line, without the token in its message
   */
  constructor(tokens: string | undefined, hasCertificates: boolean) {
    this.#tokens = tokens === undefined ? undefined : parseTokens(tokens);
    this.#hasCertificates = hasCertificates;
    const isProved = hasCertificates || tokens === undefined;
    this.secrets = isProved ? {} : proofsOf(tokens);
  }

  /** Whether a client knows the proof of nodes: it does when the token file has a single token. */
  get isProofKnownToClients(): boolean {
    if (this.#tokens === undefined || this.#hasCertificates) return false;
    return new Set(this.#tokens.map(({ hash }) => hash.toString("hex"))).size < 2;
  }

  /** Undefined when the caller has this role or a higher one; otherwise the reason to refuse it. */
  whyNot(caller: Caller, needed: Role): Refusal | undefined {
    const role = this.roleOf(caller);
    if (role === undefined) {
      const details =
        this.#tokens === undefined
          ? "this certificate is none of a client: make one with `ringbench certs client`"
          : "no token that is known: set RINGBENCH_TOKEN, or send `authorization: Bearer TOKEN`";
      return { code: status.UNAUTHENTICATED, details };
    }
    if (ROLES.indexOf(role) >= ROLES.indexOf(needed)) return undefined;
    const details = `role ${role} may not do this: it takes ${needed}`;
    return { code: status.PERMISSION_DENIED, details };
  }

  /** Returns why the caller is not the node that it claims to be; undefined when it is. */
  whyNotNode(caller: Caller, node: string): Refusal | undefined {
    if (!this.#hasCertificates) return this.#whyNoProof(caller);
    const { CN, OU } = subjectOf(caller);
    if (OU === NODE_ROLE && CN === node) return undefined;
    const details = `the certificate is not that of node ${node}: make it with \`ringbench certs\``;
    return { code: status.UNAUTHENTICATED, details };
  }

  #whyNoProof({ metadata }: Caller): Refusal | undefined {
    const proofs = Object.entries(this.secrets);
    const isRight = proofs.map(([name, due]) => {
      const [given = ""] = metadata.get(name);
      return timingSafeEqual(hashOf(String(given)), hashOf(due));
    });
    if (proofs.length === 0 || isRight.includes(true)) return undefined;
    const details = "it is no node of this cluster: give all nodes the same file of tokens";
    return { code: status.UNAUTHENTICATED, details };
  }

  /** Undefined for an unknown caller. */
  roleOf(caller: Caller): Role | undefined {
    if (this.#tokens !== undefined) return this.#roleOfToken(caller.metadata);
    if (!this.#hasCertificates) return "admin";
    return ROLES.find((role) => role === subjectOf(caller).OU);
  }

  #roleOfToken(metadata: Metadata): Role | undefined {
    const [given = ""] = metadata.get("authorization");
    const hash = hashOf(String(given).replace(/^Bearer /, ""));
    let role: Role | undefined;
    for (const token of this.#tokens!) if (timingSafeEqual(token.hash, hash)) role = token.role;
    return role;
  }
}

function proofsOf(tokens: string): Secrets {
  const lines = tokens
    .trimEnd()
    .split("\n")
    .map((line) => line.trimEnd());
  const proofOf = (text: string) => hashOf(`of a node\n${text}`).toString("hex");
  return { [PROOF]: proofOf(tokens), [PROOF_OF_LINES]: proofOf(lines.join("\n")) };
}

function subjectOf(caller: Caller): { readonly CN?: string; readonly OU?: string } {
  const { subject } = caller.getAuthContext()?.sslPeerCertificate ?? {};
  return (subject ?? {}) as { readonly CN?: string; readonly OU?: string };
}

function parseTokens(text: string): Token[] {
  const lines = text.split("\n").map((line) => line.trim());
  return lines.flatMap((line, i) => {
    if (line === "" || line.startsWith("#")) return [];
    const [token = "", role = "", more] = line.split(/\s+/);
    const isRole = (ROLES as readonly string[]).includes(role);
    if (token.length >= TOKEN_LENGTH_MIN && isRole && more === undefined) {
      return [{ hash: hashOf(token), role: role as Role }];
    }
    const cure = `write TOKEN ROLE, a token of ${TOKEN_LENGTH_MIN} characters or more`;
    const message = `line ${i + 1} of the tokens: ${cure}, and ${ROLES.join(", ")}`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  });
}

const TOKEN_LENGTH_MIN = 16;

function hashOf(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}

/** The metadata key with which a call names its cluster; nodes of other clusters refuse it. */
export const CLUSTER_KEY = "ringbench-cluster";

/** Returns the refusal of a call for another cluster; undefined for this one, and for any (""). */
export function whyNotHere(cluster: string, asked: string): string | undefined {
  if (asked === "" || asked === cluster) return undefined;
  const cure = `start ${asked} again, or ask this one as ${cluster}@HOST:PORT`;
  return `cluster ${cluster} serves here, not ${asked}: ${cure}`;
}

const REQUEST_MS = 10_000;
const TOO_SLOW = {
  code: status.DEADLINE_EXCEEDED,
  details: `the request did not come whole within ${REQUEST_MS / 1000} s`,
};

/** The answer to a client for which the port has no place (I3). */
export const CROWDED = {
  code: status.RESOURCE_EXHAUSTED,
  details: "too many clients are connected, the rest is for nodes: ask another node, or later",
};
/** Calls of this service are checked by their greeting (server.ts). */
const PEER = "/ringbench.v1.Peer/";

/** The role that each method needs. Everybody may call other services. */
const ROLE_OF: Readonly<Record<string, Role>> = {
  "KeyValue/Get": "read",
  "KeyValue/Scan": "read",
  "KeyValue/Put": "write",
  "KeyValue/Delete": "write",
  "KeyValue/CompareAndSet": "write",
  "KeyValue/Batch": "write",
  "KeyValue/Session": "write",
  "Admin/Status": "read",
  "Admin/Ring": "read",
  "Admin/Change": "admin",
  "Admin/Repair": "admin",
  "Admin/Snapshot": "admin",
  "Admin/Drain": "admin",
};

interface GuardParts {
  readonly access: Access;
  /** The name of this cluster. If undefined, the node answers calls for any cluster. */
  readonly cluster?: string;
  readonly timers: NodeTimers;
  readonly port: Pick<Port, "takeClient">;
}

/** Makes the guard of step 2. */
export function guardOf({ access, cluster, timers, port }: GuardParts): ServerInterceptor {
  const whyElsewhere = (metadata: Metadata) => {
    const [asked = ""] = metadata.get(CLUSTER_KEY);
    const why = cluster === undefined ? undefined : whyNotHere(cluster, String(asked));
    return why === undefined ? undefined : statusOf(new ClusterError("CLUSTER_REFUSED", why));
  };
  return ({ path, requestStream }, call) => {
    const hasPlace = path.startsWith(PEER) || port.takeClient(call.getPeer());
    const role = ROLE_OF[path.replace("/ringbench.v1.", "")];
    // Frames between nodes skip the checks below, which would cost time for each of them.
    if (role === undefined && requestStream && hasPlace) return call as ServerInterceptingCall;
    let stopWaiting = (): void => {};
    const listener = new ServerListenerBuilder()
      .withOnReceiveMetadata((metadata, next) => {
        const caller = { metadata, getAuthContext: () => call.getAuthContext() };
        const refusal = role && (access.whyNot(caller, role) ?? whyElsewhere(metadata));
        const why = hasPlace ? refusal : CROWDED;
        if (why !== undefined) {
          call.sendStatus(why);
          return;
        }
        if (!requestStream) {
          stopWaiting = timers.after(REQUEST_MS, () => call.sendStatus(TOO_SLOW));
        }
        next(metadata);
      })
      .withOnReceiveHalfClose((next) => {
        stopWaiting();
        next();
      })
      .withOnCancel(() => stopWaiting())
      .build();
    const start = new ResponderBuilder().withStart((next) => next(listener)).build();
    return new ServerInterceptingCall(call, start);
  };
}
