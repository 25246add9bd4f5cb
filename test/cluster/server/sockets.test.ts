// Streams of frames on sockets: who uses them, and their limits. Timers fire only when a test
// triggers them.

import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";
import {
  type ChannelCredentials,
  credentials,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  status,
} from "@grpc/grpc-js";
import { afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import type { FrameObserver } from "../../../cluster/runtime.ts";
import { createAuthority, signCredential } from "../../../cluster/server/certificates.ts";
import {
  Access,
  createClientCredentials,
  type Identity,
} from "../../../cluster/transport/grpc/access.ts";
import { PEER_SERVICE } from "../../../cluster/transport/grpc/definition.ts";
import { createDialler } from "../../../cluster/transport/grpc/dial.ts";
import {
  acceptCall,
  CallFrames,
  type FrameStream,
} from "../../../cluster/transport/grpc/frame-stream.ts";
import { encodeGreeting } from "../../../cluster/transport/grpc/handshake.ts";
import { GrpcNetwork } from "../../../cluster/transport/grpc/network.ts";
import { GrpcServer } from "../../../cluster/transport/grpc/server.ts";
import {
  decodeSocketStatus,
  encodeSocketMessage,
  SocketMessage,
  SocketMessageReader,
} from "../../../cluster/transport/grpc/socket-messages.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { ManualTimers } from "./manual-timers.ts";
import { createClientRuntime } from "./single-node.ts";

const MESSAGE_BYTES_MAX = 1000;
const PING = encodeSocketMessage(SocketMessage.ping);
const cleanups: (() => void)[] = [];
let identities: Record<"a" | "b" | "client" | "foreign", Identity>;

beforeAll(async () => {
  const nowMs = wallClockMs();
  const ours = await createAuthority("c", nowMs, 1);
  const theirs = await createAuthority("d", nowMs, 1);
  const sign = async (name: string, role: "node" | "read", ca = ours) => {
    return { ca: ours.cert, ...(await signCredential(ca, { name, role, hosts: [] }, nowMs, 1)) };
  };
  identities = {
    a: await sign("a", "node"),
    b: await sign("b", "node"),
    client: await sign("a", "read"),
    foreign: await sign("a", "node", theirs),
  };
});

afterEach(() => {
  for (const close of cleanups.splice(0)) close();
});

async function waitUntil(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
}

function createNetwork(node: string, identity?: Identity, frameObserver?: FrameObserver) {
  const secure: ChannelCredentials | undefined = identity && createClientCredentials(identity);
  const dial = createDialler(secure ?? credentials.createInsecure());
  const timers = new ManualTimers();
  const seen = {
    stream: undefined as FrameStream | undefined,
    isReachable: false,
    datagrams: [] as Uint8Array[],
  };
  const network = new GrpcNetwork({
    ...createClientRuntime(node),
    timers,
    frameObserver,
    self: { cluster: "c", node, address: "unused:1", sinceMs: 1 },
    dial: (address, greeting, listener) => {
      const onGreeting: typeof listener.onGreeting = (reply, name, stream) => {
        seen.stream = stream;
        listener.onGreeting(reply, name, stream);
      };
      return dial(address, greeting, { ...listener, onGreeting }, timers);
    },
    onRefused: () => {},
    onPeer: (_, isReachable) => {
      seen.isReachable = isReachable;
    },
  });
  network.onDatagram((_, datagram) => seen.datagrams.push(datagram));
  cleanups.push(() => network.close());
  return { network, timers, seen };
}

/** Starts the node `a`. */
async function startNode(identity?: Identity) {
  const node = createNetwork("a");
  const server = new GrpcServer({
    access: new Access(undefined, identity !== undefined),
    timers: node.timers,
    connectionsMax: 10,
    messageBytesMax: MESSAGE_BYTES_MAX,
    ...(identity && { identity }),
    onRefused: () => {},
  });
  server.servePeers(node.network);
  server.isServing = true;
  cleanups.push(() => server.close());
  return { ...node, port: await server.listen("127.0.0.1:0") };
}

/** Starts the node `a` with only gRPC at its port, as in earlier releases. */
async function startEarlierNode(identity?: Identity) {
  const node = createNetwork("a");
  const server = new Server();
  const Link = (call: ServerDuplexStream<Buffer, Buffer>) => node.network.accept(acceptCall(call));
  server.addService(PEER_SERVICE, { Link });
  const security = identity
    ? ServerCredentials.createSsl(Buffer.from(identity.ca), [
        { private_key: Buffer.from(identity.key), cert_chain: Buffer.from(identity.cert) },
      ])
    : ServerCredentials.createInsecure();
  const port = await new Promise<number>((resolve) => {
    server.bindAsync("127.0.0.1:0", security, (_, bound) => resolve(bound));
  });
  cleanups.push(() => server.forceShutdown());
  return { ...node, port };
}

/** Only grpc-js understands an address with the scheme `ipv4:`, so it is dialled with gRPC. */
const PAIRS = [
  { what: "two nodes of this release", start: startNode, scheme: "", isSocket: true },
  { what: "a node and an earlier one", start: startEarlierNode, scheme: "", isSocket: false },
  { what: "a caller with gRPC and a node", start: startNode, scheme: "ipv4:", isSocket: false },
];

describe.each(PAIRS)("$what", ({ start, scheme, isSocket }) => {
  test.each([false, true])("exchange frames, and notice the end; TLS: %s", async (hasTls) => {
    const a = await start(hasTls ? identities.a : undefined);
    const b = createNetwork("b", hasTls ? identities.b : undefined);
    await b.network.connect(`${scheme}127.0.0.1:${a.port}`);
    expect(b.seen.stream instanceof CallFrames).toBe(!isSocket);
    const large = Buffer.alloc(300_000, "abcdefg");
    a.network.send("b", large);
    await waitUntil(() => b.seen.datagrams.length === 1);
    b.network.send("a", b.seen.datagrams[0]!);
    b.network.close();
    await waitUntil(() => !a.seen.isReachable);
    expect(a.seen.datagrams.map((datagram) => large.equals(datagram))).toEqual([true]);
  });

  test.each([
    ["another node", "b", /belongs to another node, b/],
    ["a client", "client", /node\.ringbench/],
    ["another authority", "foreign", /certificate/],
  ] as const)("do not connect if the node has the certificate of %s", async (_, name, message) => {
    const { port } = await start(identities[name]);
    const { network } = createNetwork("b", identities.b);
    await expect(network.connect(`${scheme}127.0.0.1:${port}`)).rejects.toThrow(message);
  });
});

test.each([
  ["another node", "a", "CLUSTER_REFUSED"],
  ["another authority", "foreign", "CLUSTER_REFUSED"],
] as const)("a node refuses a socket with the certificate of %s", async (_, name, code) => {
  const a = await startNode(identities.a);
  const { network } = createNetwork("b", identities[name]);
  await expect(network.connect(`127.0.0.1:${a.port}`)).rejects.toMatchObject({ code });
  expect(a.seen.isReachable).toBe(false);
});

test("NODE_TLS_REJECT_UNAUTHORIZED=0 does not make a node trust another authority", async () => {
  vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0");
  cleanups.push(() => vi.unstubAllEnvs());
  const { port } = await startNode(identities.foreign);
  const { network } = createNetwork("b", identities.b);
  await expect(network.connect(`127.0.0.1:${port}`)).rejects.toThrow(/certificate/);
});

test("a port with TLS and only HTTP/2 sees a complete handshake, and no greeting", async () => {
  const options = { ...identities.a, requestCert: true, ALPNProtocols: ["h2"] };
  const server = tls.createServer(options).listen(0, "127.0.0.1");
  cleanups.push(() => server.close());
  await once(server, "listening");
  const first = new Promise((resolve) => {
    server.on("tlsClientError", resolve).on("secureConnection", (socket) => {
      socket.on("data", resolve).on("end", () => resolve("ended"));
      socket.end();
    });
  });
  const { network } = createNetwork("b", identities.b);
  const { port } = server.address() as net.AddressInfo;
  await expect(network.connect(`127.0.0.1:${port}`)).rejects.toThrow();
  expect(await first).toBe("ended");
});

test("an observer of frames can delay them in a microtask, before they leave", async () => {
  const a = await startNode();
  const unsentBytes = Promise.withResolvers<number>();
  const b = createNetwork("b", undefined, {
    onReceived: () => {},
    onSent: () => systemTimer.microtask(() => unsentBytes.resolve(b.seen.stream!.unsentBytes)),
  });
  await b.network.connect(`127.0.0.1:${a.port}`);
  expect(await unsentBytes.promise).toBeGreaterThan(0);
});

const GREETING = encodeSocketMessage(
  SocketMessage.greeting,
  encodeGreeting({ cluster: "c", node: "b", address: "", sinceMs: 1 }).getMap(),
);

/** Connects as a client that sends only what the test writes, and never closes its direction. */
function openSocket(port: number, ...messages: readonly Buffer[]) {
  const socket = net.connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  cleanups.push(() => socket.destroy());
  const seen = { pings: 0, pongs: 0, code: undefined as status | undefined };
  const reader = new SocketMessageReader({
    onPrefix: () => {},
    onMessage: (type, body) => {
      if (type === SocketMessage.ping) seen.pings++;
      if (type === SocketMessage.pong) seen.pongs++;
      if (type === SocketMessage.status) seen.code = decodeSocketStatus(body).code;
    },
  });
  socket.on("data", (chunk: Buffer) => reader.read(chunk)).on("error", () => {});
  socket.write(Buffer.concat(messages));
  /** Resolves when the node has read everything that was written, or has refused it. */
  const ping = async (before: Buffer = Buffer.alloc(0)): Promise<void> => {
    const { pongs } = seen;
    socket.write(Buffer.concat([before, PING]));
    await waitUntil(() => seen.pongs > pongs || seen.code !== undefined);
  };
  return { socket, seen, ping };
}

function encodePrefix(type: number, length: number): Buffer {
  const prefix = Buffer.of(type, 0, 0, 0, 0);
  prefix.writeUInt32BE(length, 1);
  return prefix;
}

test.each([
  ["a malformed greeting", [encodeSocketMessage(SocketMessage.greeting, { a: 1 })], "INTERNAL"],
  ["an oversized greeting", [encodePrefix(SocketMessage.greeting, 65_536)], "RESOURCE_EXHAUSTED"],
  ["a second greeting", [GREETING, GREETING], "INTERNAL"],
  ["an unknown message", [GREETING, encodePrefix(0, 0)], "INTERNAL"],
  [
    "an oversized frame",
    [GREETING, encodePrefix(SocketMessage.frame, 2 ** 28 + 1)],
    "RESOURCE_EXHAUSTED",
  ],
] as const)("a node ends a socket that sends %s", async (_, messages, code) => {
  const a = await startNode();
  const { socket, seen } = openSocket(a.port, ...messages);
  await once(socket, "end");
  expect(seen.code).toBe(status[code]);
  expect(a.seen.isReachable).toBe(false);
});

test("incomplete frames share the memory limit, until they are complete or abandoned", async () => {
  const a = await startNode();
  /** Clients may use half of the limit. The pong shows that the node has read the prefix. */
  const begin = async () => {
    const opened = openSocket(a.port, GREETING, PING, encodePrefix(SocketMessage.frame, 400));
    await waitUntil(() => opened.seen.pongs === 1);
    return opened;
  };
  // The frame is a field of credit, repeated.
  const body = Buffer.alloc(400, Uint8Array.of(0x10, 0));
  const tryFrame = async (): Promise<status | undefined> => {
    const { ping, seen } = await begin();
    await ping(body);
    return seen.code;
  };
  const first = await begin();
  expect(await tryFrame()).toBe(status.RESOURCE_EXHAUSTED);
  await first.ping(body);
  expect(await tryFrame()).toBeUndefined();
  (await begin()).socket.destroy();
  await waitUntil(() => !a.seen.isReachable);
  expect(await tryFrame()).toBeUndefined();
});

test("a frame that is incomplete at its time limit ends the socket", async () => {
  const a = await startNode();
  const { socket, seen } = openSocket(a.port, GREETING, PING, encodePrefix(SocketMessage.frame, 9));
  await waitUntil(() => seen.pongs === 1);
  a.timers.fireAll();
  await once(socket, "end");
  expect(seen.code).toBe(status.DEADLINE_EXCEEDED);
});

test("a node keeps a peer that sends anything, and drops one that misses two pings", async () => {
  const a = await startNode();
  const { socket, seen, ping } = openSocket(a.port, GREETING);
  for (let round = 1; round <= 3; round++) {
    await ping();
    a.timers.fireAll();
    a.timers.fireAll();
    await waitUntil(() => seen.pings === 2 * round || socket.readableEnded);
    expect(seen.pings).toBe(2 * round);
  }
  a.timers.fireAll();
  await waitUntil(() => !a.seen.isReachable);
});

test("a dialling end drops a node that misses two pings", async () => {
  const a = await startNode();
  const b = createNetwork("b");
  await b.network.connect(`127.0.0.1:${a.port}`);
  // No pong can arrive between these calls.
  for (let i = 0; i < 3; i++) b.timers.fireAll();
  await waitUntil(() => !b.seen.isReachable);
});
