// Access control at the port of a node: connections, calls, and the roles of their callers.
//
// Steps:
//  1. A connection takes one of the port's connection slots (`Port`).
//  2. Each call passes an interceptor (`createAccessInterceptor`), which checks the caller's role
//     before the request is read, and ends a request that does not arrive completely in time.
//  3. All calls share the limits on partly received messages (partial-messages.ts).
// The greeting on a socket of frames (socket-stream.ts) counts as a call of `Peer.Link`.
//
// A caller has a role: `read`, `write` or `admin`. Each role includes the ones before it, and is
// granted by a token or a client certificate. A node's certificate only proves which node it is.
// Without certificates, nodes prove that they belong to the cluster with a hash of the entire token
// file. No client can compute that hash, unless the file has only one token.
//
// Invariants:
//  I1. At most `connectionsMax` connections are open. At the limit, a new connection replaces the
//      oldest one that has not made a call. If all have made a call, the new one is closed at once.
//  I2. A connection that makes no call within FIRST_CALL_TIMEOUT_MS is closed, whatever else it has
//      sent.
//  I3. Clients may use only a fraction of the slots. When those are taken, a further client is
//      refused, and its connection counts as one that has not made a call.
//  I4. A token is compared with all known tokens by hash, in time independent of what was sent.

import assert from "node:assert";
import { createHash, timingSafeEqual } from "node:crypto";
import type { Http2Server, ServerHttp2Session, ServerOptions } from "node:http2";
import type { Socket } from "node:net";
import net from "node:net";
import tls from "node:tls";
import {
  type ChannelCredentials,
  type Metadata,
  ResponderBuilder,
  type Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptor,
  ServerListenerBuilder,
  type ServerUnaryCall,
  status,
} from "@grpc/grpc-js";
import { ClusterError } from "../../errors.ts";
import type { NodeTimers } from "../../runtime.ts";
import { listenOn } from "../listen.ts";
import { describeFailedHandshake } from "./certificate-problems.ts";
import { CHANNEL_OPTIONS, createTlsCredentials, type Secrets } from "./dial.ts";
import type { EndStatus } from "./frame-stream.ts";
import { findIncomingCall, type IncomingCalls } from "./incoming-calls.ts";
import { RECEIVE_TIMEOUT_MS, TOO_SLOW } from "./partial-messages.ts";
import { ALPN_PROTOCOLS } from "./socket-stream.ts";
import { toGrpcStatus } from "./status.ts";

const FIRST_CALL_TIMEOUT_MS = 10_000;
const CLIENT_SLOT_FRACTION = 7 / 8;

/** The certificate and key of a node or client, and the CA certificate, all in PEM format. */
export interface Identity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Creates the TLS credentials that a client, or another node, presents to a node. */
export function createClientCredentials({ ca, cert, key }: Identity): ChannelCredentials {
  return createTlsCredentials(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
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
  /**
   * The connections that have not made a call yet, oldest first, each with a callback that cancels
   * its timeout.
   */
  readonly #awaitingFirstCall = new Map<string, () => void>();
  readonly #sockets = new Map<string, net.Socket>();
  /** Peers that have made a call as clients. */
  readonly #clients = new Set<string>();

  constructor({ identity, timers, connectionsMax, onConnection, onRefused }: PortParts) {
    this.#timers = timers;
    this.#connectionsMax = connectionsMax;
    if (identity === undefined) this.#server = net.createServer(onConnection);
    else {
      const tlsOptions = { requestCert: true, rejectUnauthorized: true };
      const options = { ...identity, ...tlsOptions, ALPNProtocols: ALPN_PROTOCOLS };
      const server = tls.createServer(options, onConnection);
      server.on("tlsClientError", (error, socket) => {
        const tcpSocket = getTcpSocket(socket);
        // The TCP probes of orchestrators and load balancers send nothing.
        if (tcpSocket?.bytesRead === 0) return;
        onRefused(formatPeerName(tcpSocket ?? socket), describeFailedHandshake(socket, error));
      });
      this.#server = server;
    }
    // With TLS, this event fires before the handshake and carries the underlying TCP socket.
    this.#server.on("connection", (socket) => this.#admit(socket));
  }

  /** Settles like `listenOn`. */
  listen(address: string): Promise<number> {
    return listenOn(this.#server, address);
  }

  /** Whether the peer has made a call as a node rather than as a client. */
  isNode(peer: string): boolean {
    return (
      this.#sockets.has(peer) && !this.#awaitingFirstCall.has(peer) && !this.#clients.has(peer)
    );
  }

  /** Records that a node has started a call. gRPC names peers the same way as `formatPeerName`. */
  admitNode(peer: string): void {
    this.#awaitingFirstCall.get(peer)?.();
  }

  /** Records that a client has started a call. Returns false if no client slot is free (I3). */
  admitClient(peer: string): boolean {
    if (this.#sockets.has(peer) && !this.#clients.has(peer)) {
      if (this.#clients.size >= Math.ceil(CLIENT_SLOT_FRACTION * this.#connectionsMax))
        return false;
      this.#clients.add(peer);
    }
    this.#awaitingFirstCall.get(peer)?.();
    return true;
  }

  disconnect(peer: string): void {
    this.#sockets.get(peer)?.destroy();
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets.values()) socket.destroy();
  }

  #admit(socket: net.Socket): void {
    if (this.#sockets.size >= this.#connectionsMax) {
      const [oldest] = this.#awaitingFirstCall.keys();
      if (oldest === undefined) {
        socket.destroy();
        return;
      }
      this.#sockets.get(oldest)!.destroy();
      this.#sockets.delete(oldest);
      this.#awaitingFirstCall.get(oldest)!();
    }
    const peer = formatPeerName(socket);
    const stopWaiting = this.#timers.after(FIRST_CALL_TIMEOUT_MS, () => socket.destroy());
    const endWait = (): void => {
      this.#awaitingFirstCall.delete(peer);
      stopWaiting();
    };
    this.#awaitingFirstCall.set(peer, endWait);
    this.#sockets.set(peer, socket);
    socket.on("close", () => {
      // A later connection may have the same name by now.
      if (this.#sockets.get(peer) !== socket) return;
      endWait();
      this.#sockets.delete(peer);
      this.#clients.delete(peer);
    });
  }
}

/** A TLS socket counts only decrypted bytes, and has lost its peer's address once it is closed. */
function getTcpSocket(socket: tls.TLSSocket): net.Socket | undefined {
  return (socket as { readonly _parent?: net.Socket })._parent;
}

export function formatPeerName({
  remoteAddress,
  remotePort,
}: Pick<net.Socket, "remoteAddress" | "remotePort">): string {
  return `${remoteAddress}:${remotePort}`;
}

/**
 * How many bytes of a call may be buffered until the node reads them. A busy node buffers this much
 * for each call that it is not reading (incoming-calls.ts).
 */
const CALL_WINDOW_BYTES = 1024 * 1024;
/**
 * A frame stream is a long-lived call that carries batches of cluster messages (link.ts). It is
 * always read, so it gets the same window at both ends.
 */
const FRAMES_WINDOW_BYTES = CHANNEL_OPTIONS["grpc-node.flow_control_window"];

interface GrpcServerInternals {
  readonly commonServerOptions?: ServerOptions;
  readonly http2Servers?: ReadonlyMap<Http2Server, unknown>;
}

/**
 * Sets options on the HTTP/2 sessions underneath a gRPC server. grpc-js has no API for this, so
 * this file (and no other) uses two private fields of its server: `commonServerOptions`, from which
 * it creates its HTTP/2 servers, and `http2Servers`, which lists them. If an update of grpc-js
 * renames either field, an assertion fails when a node starts.
 */
export class Http2Sessions {
  /** Passes an accepted connection to the gRPC server. */
  readonly serve: (socket: Socket) => void;
  /** The HTTP/2 sessions by peer (`formatPeerName`). */
  readonly #sessions = new Map<string, ServerHttp2Session>();
  readonly #incoming: IncomingCalls;

  /** @param callsMax the maximum number of open calls per connection */
  constructor(server: Server, callsMax: number, incoming: IncomingCalls) {
    this.#incoming = incoming;
    const { commonServerOptions, http2Servers } = server as unknown as GrpcServerInternals;
    assert(
      commonServerOptions && http2Servers,
      "private fields of the grpc-js server have changed: see access.ts",
    );
    Object.assign(commonServerOptions, {
      settings: { ...commonServerOptions.settings, initialWindowSize: CALL_WINDOW_BYTES },
      // A client resets each call that reaches its deadline. While a node is overloaded, that can
      // happen to all open calls every second, and with short deadlines to four times as many in a
      // burst. A client that resets calls faster only causes load, so its connection is closed.
      streamResetRate: callsMax,
      streamResetBurst: 4 * callsMax,
    });
    // The port has already decrypted TLS.
    const plain = ServerCredentials.createInsecure();
    this.serve = server.createConnectionInjector(plain).injectConnection;
    for (const http2Server of http2Servers.keys()) http2Server.on("session", this.#onSession);
  }

  /** Raises a session's window to FRAMES_WINDOW_BYTES, once its peer has opened a frame stream. */
  widenWindow(peer: string): void {
    const session = this.#sessions.get(peer);
    // The session may end while its first call is being read.
    if (session === undefined || session.destroyed) return;
    this.#sessions.delete(peer);
    session.settings({ initialWindowSize: FRAMES_WINDOW_BYTES });
  }

  readonly #onSession = (session: ServerHttp2Session): void => {
    // Node.js replenishes this window as soon as bytes arrive, so the session itself never blocks.
    session.setLocalWindowSize(FRAMES_WINDOW_BYTES);
    const peer = formatPeerName(session.socket);
    this.#sessions.set(peer, session);
    session.prependListener("stream", (stream) => this.#incoming.onStream(stream, peer));
    session.on("close", () => {
      if (this.#sessions.get(peer) === session) this.#sessions.delete(peer);
    });
  };
}

export const ROLES = ["read", "write", "admin"] as const;
export type Role = (typeof ROLES)[number];

/** A node's certificate has this value in the field (OU) where a client's has its role. */
export const NODE_ROLE = "node";

/** The parts of a call that identify its caller. */
export type Caller = Pick<ServerUnaryCall<unknown, unknown>, "getAuthContext"> & {
  readonly metadata: Metadata;
};

interface Token {
  readonly hash: Buffer;
  readonly role: Role;
}

/**
 * Metadata key for the hash of the token file without trailing whitespace on its lines, so that
 * CRLF line endings do not matter.
 */
const PROOF_OF_LINES = "ringbench-proof-of-lines";

export class Access {
  /** The proof of cluster membership that this node sends to other nodes. */
  readonly secrets: Secrets;
  readonly #tokens: readonly Token[] | undefined;
  readonly #hasCertificates: boolean;

  /**
   * @param tokens lines of the form `TOKEN ROLE`. If undefined, roles come from certificates;
   *        without certificates either, every caller is an admin.
   * @throws ClusterError CLUSTER_SETTINGS for a malformed line; the message omits the token
   */
  constructor(tokens: string | undefined, hasCertificates: boolean) {
    this.#tokens = tokens === undefined ? undefined : parseTokens(tokens);
    this.#hasCertificates = hasCertificates;
    const needsNoProof = hasCertificates || tokens === undefined;
    this.secrets = needsNoProof ? {} : { [PROOF_OF_LINES]: computeProof(tokens) };
  }

  /**
   * Whether a client could compute the nodes' proof, which it can if the file has only one token.
   */
  get isProofKnownToClients(): boolean {
    if (this.#tokens === undefined || this.#hasCertificates) return false;
    return new Set(this.#tokens.map(({ hash }) => hash.toString("hex"))).size < 2;
  }

  /** Returns why the caller is refused, or undefined if it has the needed role or a higher one. */
  checkRole(caller: Caller, needed: Role): EndStatus | undefined {
    const role = this.findRole(caller);
    if (role === undefined) {
      const details =
        this.#tokens === undefined
          ? "the certificate is not a client certificate: create one with `ringbench certs client`"
          : "missing or unknown token: set RINGBENCH_TOKEN, or send `authorization: Bearer TOKEN`";
      return { code: status.UNAUTHENTICATED, details };
    }
    if (ROLES.indexOf(role) >= ROLES.indexOf(needed)) return undefined;
    const details = `this call requires role ${needed}, but the caller has role ${role}`;
    return { code: status.PERMISSION_DENIED, details };
  }

  /** Returns a refusal unless the caller proves that it is the node that it claims to be. */
  checkNode(caller: Caller, node: string): EndStatus | undefined {
    if (!this.#hasCertificates) return this.#checkProof(caller);
    const { CN, OU } = getCertificateSubject(caller);
    if (OU === NODE_ROLE && CN === node) return undefined;
    const certificateAdvice = "create one with `ringbench certs`";
    const details = `the certificate does not belong to node ${node}: ${certificateAdvice}`;
    return { code: status.UNAUTHENTICATED, details };
  }

  #checkProof({ metadata }: Caller): EndStatus | undefined {
    const expected = this.secrets[PROOF_OF_LINES];
    if (expected === undefined) return undefined;
    const [given = ""] = metadata.get(PROOF_OF_LINES);
    if (timingSafeEqual(sha256(String(given)), sha256(expected))) return undefined;
    const details =
      "the caller is not a node of this cluster: use the same token file on all nodes";
    return { code: status.UNAUTHENTICATED, details };
  }

  /** Returns the caller's role, or undefined for an unknown caller. */
  findRole(caller: Caller): Role | undefined {
    if (this.#tokens !== undefined) return this.#findTokenRole(caller.metadata);
    if (!this.#hasCertificates) return "admin";
    return ROLES.find((role) => role === getCertificateSubject(caller).OU);
  }

  #findTokenRole(metadata: Metadata): Role | undefined {
    const [given = ""] = metadata.get("authorization");
    const hash = sha256(String(given).replace(/^Bearer /, ""));
    let role: Role | undefined;
    for (const token of this.#tokens!) if (timingSafeEqual(token.hash, hash)) role = token.role;
    return role;
  }
}

function computeProof(tokens: string): string {
  const lines = tokens
    .trimEnd()
    .split("\n")
    .map((line) => line.trimEnd());
  // The prefix is a fixed label for domain separation, and must be the same on all nodes.
  return sha256(`of a node\n${lines.join("\n")}`).toString("hex");
}

function getCertificateSubject(caller: Caller): { readonly CN?: string; readonly OU?: string } {
  const { subject } = caller.getAuthContext()?.sslPeerCertificate ?? {};
  return (subject ?? {}) as { readonly CN?: string; readonly OU?: string };
}

function parseTokens(text: string): Token[] {
  const lines = text.split("\n").map((line) => line.trim());
  return lines.flatMap((line, i) => {
    if (line === "" || line.startsWith("#")) return [];
    const [token = "", role = "", extra] = line.split(/\s+/);
    const isRole = (ROLES as readonly string[]).includes(role);
    if (token.length >= TOKEN_LENGTH_MIN && isRole && extra === undefined) {
      return [{ hash: sha256(token), role: role as Role }];
    }
    const tokenRule = `a token of at least ${TOKEN_LENGTH_MIN} characters`;
    const advice = `expected \`TOKEN ROLE\`, with ${tokenRule}`;
    const message =
      `line ${i + 1} of the token file: ${advice} and one of ` + `the roles ${ROLES.join(", ")}`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  });
}

const TOKEN_LENGTH_MIN = 16;

function sha256(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}

/** The metadata key with which a call names its cluster; nodes of other clusters refuse it. */
export const CLUSTER_KEY = "ringbench-cluster";

/**
 * Returns an error message if a call is addressed to another cluster. Returns undefined if it is
 * addressed to this cluster, or to any cluster ("").
 */
export function checkClusterName(cluster: string, requested: string): string | undefined {
  if (requested === "" || requested === cluster) return undefined;
  const advice =
    `restart cluster ${requested}, or connect to this cluster as ${cluster}@HOST:PORT ` +
    `(in gRPC: with the metadata \`${CLUSTER_KEY}: ${cluster}\`)`;
  return `this address belongs to cluster ${cluster}, not ${requested}: ${advice}`;
}

/** The status for a client when all client slots are taken (I3). */
export const TOO_MANY_CLIENTS = {
  code: status.RESOURCE_EXHAUSTED,
  details:
    "too many clients are connected, and the remaining connections are reserved for nodes: " +
    "try another node, or retry later",
};
/** Calls to this service are authenticated from their greeting metadata instead (server.ts). */
const PEER_PATH_PREFIX = "/ringbench.v1.Peer/";

/** The role that each method requires. Other services are open to every caller. */
const REQUIRED_ROLES: Readonly<Record<string, Role>> = {
  "KeyValue/Get": "read",
  "KeyValue/Scan": "read",
  "KeyValue/Put": "write",
  "KeyValue/Delete": "write",
  "KeyValue/CompareAndSet": "write",
  "KeyValue/Batch": "write",
  "KeyValue/Session": "write",
  "Admin/Status": "read",
  "Admin/Ring": "read",
  "Admin/InspectKey": "read",
  "Admin/Change": "admin",
  "Admin/DeclareGone": "admin",
  "Admin/Locate": "admin",
  "Admin/Repair": "admin",
  "Admin/CheckReplicas": "admin",
  "Admin/PrepareSnapshot": "admin",
  "Admin/Snapshot": "admin",
  "Admin/Drain": "admin",
};

interface GuardParts {
  readonly access: Access;
  /** The name of this cluster. If undefined, the node accepts calls addressed to any cluster. */
  readonly cluster?: string;
  readonly timers: NodeTimers;
  readonly port: Pick<Port, "admitClient">;
}

/** Creates the interceptor of step 2. */
export function createAccessInterceptor({
  access,
  cluster,
  timers,
  port,
}: GuardParts): ServerInterceptor {
  const checkCluster = (metadata: Metadata) => {
    const [requested = ""] = metadata.get(CLUSTER_KEY);
    const why = cluster === undefined ? undefined : checkClusterName(cluster, String(requested));
    return why === undefined ? undefined : toGrpcStatus(new ClusterError("CLUSTER_REFUSED", why));
  };
  return ({ path, requestStream }, call) => {
    const hasSlot = path.startsWith(PEER_PATH_PREFIX) || port.admitClient(call.getPeer());
    const role = REQUIRED_ROLES[path.replace("/ringbench.v1.", "")];
    // Frames between nodes skip the checks below, which would cost time for each of them.
    if (role === undefined && requestStream && hasSlot) return call as ServerInterceptingCall;
    let stopWaiting = (): void => {};
    const listener = new ServerListenerBuilder()
      .withOnReceiveMetadata((metadata, next) => {
        const caller = { metadata, getAuthContext: () => call.getAuthContext() };
        const refusal = role && (access.checkRole(caller, role) ?? checkCluster(metadata));
        const why = hasSlot ? refusal : TOO_MANY_CLIENTS;
        if (why !== undefined) {
          call.sendStatus(why);
          return;
        }
        const startTimeout = (): void => {
          stopWaiting = timers.after(RECEIVE_TIMEOUT_MS, () => {
            // It is not the client's fault if the node has made its message wait.
            if (findIncomingCall(metadata)?.hasWaited()) startTimeout();
            else call.sendStatus(TOO_SLOW);
          });
        };
        if (!requestStream) startTimeout();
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
