// Misbehaving peers are disconnected without affecting other clients. Timers fire only when a test
// triggers them.

import http2 from "node:http2";
import net from "node:net";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { createAuthority, signCredential } from "../../../cluster/server/certificates.ts";
import { Access, type Identity } from "../../../cluster/transport/grpc/access.ts";
import { encodeGreeting } from "../../../cluster/transport/grpc/handshake.ts";
import { GrpcServer } from "../../../cluster/transport/grpc/server.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { ManualTimers } from "./manual-timers.ts";

const HEALTH = "/grpc.health.v1.Health/Check";
const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const SETTINGS = "\0\0\0\x04\0\0\0\0\0";
const CONNECTIONS_MAX = 3;
const MESSAGE_BYTES_MAX = 1000;
const POST = { ":method": "POST", te: "trailers", "content-type": "application/grpc" };
/** An empty gRPC message: uncompressed, with length 0. */
const EMPTY = Buffer.alloc(5);

let timers: ManualTimers;
let server: GrpcServer;
let port = 0;
let refusals: string[];
const cleanups: (() => void)[] = [];

async function open(identity?: Identity, connectionsMax = CONNECTIONS_MAX): Promise<void> {
  timers = new ManualTimers();
  refusals = [];
  server = new GrpcServer({
    access: new Access(undefined, false),
    timers,
    connectionsMax,
    messageBytesMax: MESSAGE_BYTES_MAX,
    ...(identity === undefined ? {} : { identity }),
    onRefused: (_, reason) => refusals.push(reason),
  });
  server.isServing = true;
  port = await server.listen("127.0.0.1:0");
  cleanups.push(() => server.close());
}

beforeEach(() => open());

afterEach(() => {
  for (const close of cleanups.splice(0)) close();
});

async function waitUntil(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
}

/** Connects, sends `data`, fires the timers, and waits for the server to close the connection. */
async function sendAndAwaitClose(data: string): Promise<string> {
  const socket = net.connect(port, "127.0.0.1");
  cleanups.push(() => socket.destroy());
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.on("error", () => {});
  socket.resume();
  socket.write(data, "latin1");
  await waitUntil(() => timers.count > 0 || socket.destroyed);
  timers.fireAll();
  await closed;
  return "disconnected";
}

interface CallResult {
  readonly status: string;
  readonly message: string;
}

function openSession(): http2.ClientHttp2Session {
  const opened = http2.connect(`http://127.0.0.1:${port}`);
  opened.on("error", () => {});
  cleanups.push(() => opened.destroy());
  return opened;
}

/** @param isComplete If false, the request is started but never ended. */
async function call(
  client: http2.ClientHttp2Session,
  path: string,
  body: Buffer,
  isComplete = true,
  extraHeaders: http2.OutgoingHttpHeaders = {},
): Promise<CallResult> {
  const stream = client.request({
    ...extraHeaders,
    ...POST,
    ":path": path,
  });
  stream.on("error", () => {});
  stream.resume();
  if (isComplete) stream.end(body);
  else stream.write(body);
  return new Promise((resolve) => {
    const onHeaders = (headers: http2.IncomingHttpHeaders): void => {
      const given = headers["grpc-status"];
      if (given === undefined) return;
      resolve({ status: String(given), message: String(headers["grpc-message"] ?? "") });
    };
    stream.on("response", onHeaders);
    stream.on("trailers", onHeaders);
    stream.on("close", () => resolve({ status: "none", message: "" }));
  });
}

describe("the server disconnects peers that", () => {
  test.each([
    ["send nothing", ""],
    ["send only part of the HTTP/2 preface", PREFACE.slice(0, 9)],
    ["complete the HTTP/2 handshake but send no request", PREFACE + SETTINGS],
    [
      "stop in the middle of the request headers",
      `${PREFACE}${SETTINGS}\0\x40\0\x01\0\0\0\0\x01ab`,
    ],
    ["use HTTP/1", "GET / HTTP/1.1\r\nhost: here\r\n\r\n"],
    ["use TLS on a plaintext port", "\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03"],
    ["stop in the middle of the greeting of a socket", "\xb0\0\0\0\x40{"],
    ["send garbage", "\xff".repeat(3000)],
  ])("%s", async (_, data) => {
    expect(await sendAndAwaitClose(data)).toBe("disconnected");
    expect((await call(openSession(), HEALTH, EMPTY)).status).toBe("0");
  });

  test("stop during the TLS handshake, or have no certificate", async () => {
    const ca = await createAuthority("c", wallClockMs(), 1);
    const credential = await signCredential(
      ca,
      { name: "n1", role: "node", hosts: ["127.0.0.1"] },
      ...([wallClockMs(), 1] as const),
    );
    await open({ ca: ca.cert, ...credential });
    expect(await sendAndAwaitClose("\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03")).toBe(
      "disconnected",
    );
    const withoutCertificate = http2.connect(`https://127.0.0.1:${port}`, {
      rejectUnauthorized: false,
    });
    cleanups.push(() => withoutCertificate.destroy());
    withoutCertificate.on("error", () => {});
    await waitUntil(() => refusals.some((reason) => reason.includes("certificate")));
  });
});

test("a client that has made a call may stay idle", async () => {
  const client = openSession();
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  timers.fireAll();
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
});

test("connections over the limit are closed at once, until another one is closed", async () => {
  const open = Array.from({ length: CONNECTIONS_MAX }, openSession);
  for (const connection of open) expect((await call(connection, HEALTH, EMPTY)).status).toBe("0");
  const more = openSession();
  await new Promise((resolve) => more.once("close", resolve));
  const closed = new Promise((resolve) => open[0]!.once("close", resolve));
  open[0]!.close();
  await closed;
  let result: CallResult;
  do result = await call(openSession(), HEALTH, EMPTY);
  while (result.status === "none");
  expect(result.status).toBe("0");
});

test("the oldest connection without a call is evicted for a new one", async () => {
  const silent = Array.from({ length: CONNECTIONS_MAX }, () => net.connect(port, "127.0.0.1"));
  for (const connection of silent) cleanups.push(() => connection.destroy());
  await waitUntil(() => timers.count === CONNECTIONS_MAX);
  const closed = new Promise((resolve) => silent[0]!.resume().once("close", resolve));
  expect((await call(openSession(), HEALTH, EMPTY)).status).toBe("0");
  await closed;
  expect(silent[1]!.destroyed).toBe(false);
});

test("partially received messages share one memory budget for all clients", async () => {
  const client = openSession();
  const statuses = new Map<http2.ClientHttp2Stream, unknown>();
  const begin = (length: number): http2.ClientHttp2Stream => {
    const stream = client.request({ ...POST, ":path": HEALTH });
    const head = Buffer.alloc(6);
    head.writeUInt32BE(length, 1);
    stream.on("error", () => {});
    stream.on("response", (headers) => statuses.set(stream, headers["grpc-status"]));
    stream.write(head);
    return stream;
  };
  const awaitRefusal = async (stream: http2.ClientHttp2Stream): Promise<void> => {
    await waitUntil(() => statuses.has(stream));
    expect(statuses.get(stream)).toBe("8");
    stream.close();
  };
  const first = begin(300);
  // One timer was set for the connection, one for the call, and one for its message.
  await waitUntil(() => timers.count === 3);
  await awaitRefusal(begin(300));
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  const smaller = begin(250);
  await awaitRefusal(first);
  smaller.close();
  await waitUntil(() => smaller.closed);
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  const { count } = timers;
  const last = begin(500);
  await waitUntil(() => timers.count === count + 2 || last.closed);
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  expect(last.closed).toBe(false);
});

test("a stream is ended if one of its messages is incomplete at its time limit", async () => {
  const path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
  const result = call(openSession(), path, Buffer.of(0, 0, 0, 0, 9, 0), false);
  // One timer is set for the connection, and one for the message.
  await waitUntil(() => timers.count === 2);
  timers.fireAll();
  expect(await result).toMatchObject({ status: "4" });
});

test("some connections are reserved for nodes", async () => {
  await open(undefined, 8);
  server.servePeers({ accept: (stream) => stream.refuse({ code: 0, details: "" }) });
  const clients = Array.from({ length: 7 }, openSession);
  for (const connection of clients)
    expect((await call(connection, HEALTH, EMPTY)).status).toBe("0");
  expect(await call(openSession(), HEALTH, EMPTY)).toMatchObject({ status: "8" });
  const link = (address: string): Promise<CallResult> => {
    const greeting = encodeGreeting({ cluster: "c", node: "n2", address, sinceMs: 1 });
    return call(openSession(), "/ringbench.v1.Peer/Link", EMPTY, true, greeting.toHttp2Headers());
  };
  expect(await link("")).toMatchObject({ status: "8" });
  expect(await link("127.0.0.1:1")).toMatchObject({ status: "0" });
  expect((await call(clients[0]!, HEALTH, EMPTY)).status).toBe("0");
});

describe("a call is rejected", () => {
  // One timer is set for the connection, one for the call, and one once the length is known.
  test.each([
    ["prefix", EMPTY.subarray(0, 3), 2],
    ["body", Buffer.of(0, 0, 0, 0, 9, 0), 3],
  ])("if the %s of its request is not fully received in time", async (_, bytes, count) => {
    const result = call(openSession(), HEALTH, bytes, false);
    await waitUntil(() => timers.count === count);
    timers.fireAll();
    expect(await result).toMatchObject({ status: "4" });
  });

  test("if it announces an oversized message, before the message arrives", async () => {
    const head = Buffer.alloc(5);
    head.writeUInt32BE(2 ** 30, 1);
    expect(await call(openSession(), HEALTH, head, false)).toMatchObject({ status: "8" });
  });

  test("if its request cannot be decoded", async () => {
    const noise = Buffer.from([0, 0, 0, 0, 3, 0xff, 0xff, 0xff]);
    expect(await call(openSession(), HEALTH, noise)).toMatchObject({ status: "13" });
  });

  test("if its method is not implemented", async () => {
    const result = await call(openSession(), "/ringbench.v1.KeyValue/Destroy", EMPTY);
    expect(result).toMatchObject({ status: "12" });
  });
});
