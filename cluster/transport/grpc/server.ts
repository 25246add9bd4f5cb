// The server of a node: one port for other nodes, ringbench's own clients and third-party clients.
// A connection carries either gRPC or, between processes of ringbench, only frames.

import type { Socket } from "node:net";
import {
  logVerbosity,
  Server,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type ServiceDefinition,
  type sendUnaryData,
  setLogVerbosity,
  status,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { ReflectionService } from "@grpc/reflection";
import { HealthImplementation } from "grpc-health-check";
import type { NodeTimers } from "../../runtime.ts";
import {
  type Access,
  createAccessInterceptor,
  formatPeerName,
  Http2Sessions,
  Port,
  type PortParts,
  TOO_MANY_CLIENTS,
} from "./access.ts";
import { PEER_SERVICE, PROTO } from "./definition.ts";
import { CHANNEL_OPTIONS } from "./dial.ts";
import { type AcceptedStream, acceptCall } from "./frame-stream.ts";
import { readGreeting } from "./handshake.ts";
import { IncomingCalls } from "./incoming-calls.ts";
import type { GrpcNetwork } from "./network.ts";
import { PartialMessages } from "./partial-messages.ts";
import { acceptSocket, detectProtocol } from "./socket-stream.ts";
import type { UnaryNetwork } from "./unary-network.ts";

const KEY_VALUE = "ringbench.v1.KeyValue";
const ADMIN = "ringbench.v1.Admin";
const ANY_MESSAGE = "ringbench.v1.GetRequest";
/** The maximum number of open calls per connection. */
const CALLS_MAX = 4096;
/** Idle connections are closed after this time; clients connect again when they need to. */
const IDLE_TIMEOUT_MS = 300_000;
/** gRPC's default. A client that is busy with a large message may not answer pings for seconds. */
const PING_TIMEOUT_MS = 20_000;

// Failures are reported as errors or statuses, so grpc-js need not log them as well.
setLogVerbosity(logVerbosity.NONE);

const STREAMS_ONLY =
  "this node accepts replica requests only on streams: set " +
  "`replicaCalls` to the same value on all nodes";

const NOT_SERVING_STATUS = {
  code: status.UNAVAILABLE,
  details: "the node is starting or stopping: use another node for now",
};

export interface GrpcServerParts extends Omit<PortParts, "onConnection"> {
  readonly access: Access;
  /**
   * The name of the cluster; calls for other clusters are refused. If undefined, none are refused.
   */
  readonly cluster?: string;
  /** The limit on the total size of all partly received messages. */
  readonly messageBytesMax: number;
}

export class GrpcServer {
  readonly #access: Access;
  readonly #port: Port;
  readonly #server: Server;
  readonly #sessions: Http2Sessions;
  readonly #timers: NodeTimers;
  readonly #incoming: PartialMessages;
  #network: Pick<GrpcNetwork, "accept"> | undefined;
  #isServing = false;
  readonly #health = new HealthImplementation({ "": "NOT_SERVING", [KEY_VALUE]: "NOT_SERVING" });

  constructor(parts: GrpcServerParts) {
    const { access } = parts;
    this.#access = access;
    this.#timers = parts.timers;
    this.#port = new Port({ ...parts, onConnection: (socket) => this.#serveConnection(socket) });
    this.#incoming = new PartialMessages({
      bytesMax: parts.messageBytesMax,
      timers: parts.timers,
      isNode: (peer) => this.#port.isNode(peer),
    });
    const calls = new IncomingCalls(this.#incoming, parts.timers, parts.messageBytesMax);
    this.#server = new Server({
      ...CHANNEL_OPTIONS,
      "grpc.keepalive_timeout_ms": PING_TIMEOUT_MS,
      "grpc.max_concurrent_streams": CALLS_MAX,
      "grpc.max_connection_idle_ms": IDLE_TIMEOUT_MS,
      interceptors: [calls.interceptor, createAccessInterceptor({ ...parts, port: this.#port })],
    });
    this.#sessions = new Http2Sessions(this.#server, CALLS_MAX, calls);
    this.#health.addToServer(this.#server);
    // Each message type carries the descriptor of the whole file, which the service would decode
    // again for every type that it is given.
    new ReflectionService({ [ANY_MESSAGE]: PROTO[ANY_MESSAGE]! }).addToServer(this.#server);
  }

  /** Opens the port (`Port.listen`). */
  listen(address: string): Promise<number> {
    return this.#port.listen(address);
  }

  /** @param unary handles replica requests that arrive as unary calls; undefined to refuse them */
  servePeers(network: Pick<GrpcNetwork, "accept">, unary?: Pick<UnaryNetwork, "handleCall">): void {
    const access = this.#access;
    this.#network = network;
    const Link = (call: ServerDuplexStream<Buffer, Buffer>): void => {
      this.#admitStream(acceptCall(call), () => this.#sessions.widenWindow(call.getPeer()));
    };
    // The unary method that carries a single replica request.
    const Ask = (call: ServerUnaryCall<Buffer, Buffer>, done: sendUnaryData<Buffer>): void => {
      const greeting = readGreeting(call.metadata);
      const node = typeof greeting === "string" ? "" : greeting.node;
      const why = access.checkNode(call, node);
      if (why === undefined) this.#port.admitNode(call.getPeer());
      if (why !== undefined) done(why);
      else if (unary === undefined) done({ code: status.UNIMPLEMENTED, details: STREAMS_ONLY });
      else unary.handleCall(call, done);
    };
    this.#server.addService(PEER_SERVICE, { Link, Ask });
  }

  #serveConnection(socket: Socket): void {
    const peer = formatPeerName(socket);
    const limits = this.#incoming;
    const onStream = (stream: AcceptedStream): void => this.#admitStream(stream);
    detectProtocol(socket, (hasFrames) => {
      if (hasFrames) acceptSocket(socket, { timers: this.#timers, limits, peer, onStream });
      else this.#sessions.serve(socket);
    });
  }

  /** Checks the caller of a stream of frames, which may be a socket or a gRPC call. */
  #admitStream(stream: AcceptedStream, onAdmitted?: () => void): void {
    const access = this.#access;
    const greeting = readGreeting(stream.metadata);
    const isNode = typeof greeting !== "string" && greeting.address !== "";
    const why = isNode ? access.checkNode(stream, greeting.node) : access.checkRole(stream, "read");
    if (isNode && why === undefined) this.#port.admitNode(stream.getPeer());
    if (why !== undefined) stream.refuse(why);
    else if (!isNode && !this.#port.admitClient(stream.getPeer())) stream.refuse(TOO_MANY_CLIENTS);
    else if (this.#network === undefined || (!isNode && !this.#isServing)) {
      stream.refuse(NOT_SERVING_STATUS);
    } else {
      onAdmitted?.();
      this.#network.accept(stream, !isNode && access.findRole(stream) === "read");
    }
  }

  serve(service: "KeyValue" | "Admin", handlers: UntypedServiceImplementation): void {
    const definition = PROTO[service === "Admin" ? ADMIN : KEY_VALUE] as ServiceDefinition;
    this.#server.addService(definition, handlers);
  }

  /** Whether a request is waiting for memory before it can be received. */
  get isShortOfMemory(): boolean {
    return this.#incoming.isShort;
  }

  disconnect(peer: string): void {
    this.#port.disconnect(peer);
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  set isServing(isServing: boolean) {
    this.#isServing = isServing;
    for (const service of ["", KEY_VALUE]) {
      this.#health.setStatus(service, isServing ? "SERVING" : "NOT_SERVING");
    }
  }

  /** Ends all calls. */
  close(): void {
    this.#server.forceShutdown();
    this.#port.close();
  }
}
