// Misbehaving peers are disconnected without affecting other clients. Timers fire only when a test
// triggers them.

import http2 from "node:http2";
import net from "node:net";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { systemTimer } from "../../../bench/measure/timer.ts";
import type { NodeTimers } from "../../../cluster/runtime.ts";
import { createAuthority, signCredential } from "../../../cluster/server/certificates.ts";
import { Access, type Identity } from "../../../cluster/transport/grpc/access.ts";
import { encodeGreeting } from "../../../cluster/transport/grpc/handshake.ts";
import { GrpcServer } from "../../../cluster/transport/grpc/server.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";

const HEALTH = "/grpc.health.v1.Health/Check";
const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const SETTINGS = "\0\0\0\x04\0\0\0\0\0";
const CONNECTIONS_MAX = 3;
const MESSAGE_BYTES_MAX = 1000;
const POST = { ":method": "POST", te: "trailers", "content-type": "application/grpc" };
/** An empty gRPC message: uncompressed, with length 0. */
const EMPTY = Buffer.alloc(5);

/** Timers that all fire when `fireAll` is called, regardless of their delay. */
class HandTimers implements NodeTimers {
  readonly #due = new Set<() => void>();
  /** The number of timers that have been set so far. */
  count = 0;

  after(_delayMs: number, callback: () => void): () => void {
    const due = (): void => callback();
    this.#due.add(due);
    this.count++;
    return () => void this.#due.delete(due);
  }

  pass(): void {
    for (const due of [...this.#due]) {
      this.#due.delete(due);
      due();
    }
  }
}

let timers: HandTimers;
let server: GrpcServer;
let port = 0;
let refusals: string[];
const closings: (() => void)[] = [];

async function open(identity?: Identity, connectionsMax = CONNECTIONS_MAX): Promise<void> {
  timers = new HandTimers();
  refusals = [];
  server = new GrpcServer({
    access: new Access(undefined, false),
    timers,
    connectionsMax,
    messageBytesMax: MESSAGE_BYTES_MAX,
    ...(identity === undefined ? {} : { identity }),
    onRefused: (_, why) => refusals.push(why),
  });
  server.isServing = true;
  port = await server.listen("127.0.0.1:0");
  closings.push(() => server.close());
}

beforeEach(() => open());

afterEach(() => {
  for (const close of closings.splice(0)) close();
});

async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
}

/** Connects, sends `data`, fires the timers, and waits for the server to close the connection. */
async function endOf(said: string): Promise<string> {
  const socket = net.connect(port, "127.0.0.1");
  closings.push(() => socket.destroy());
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.on("error", () => {});
  socket.resume();
  socket.write(said, "latin1");
  await until(() => timers.count > 0 || socket.destroyed);
  timers.pass();
  await closed;
  return "disconnected";
}

interface Answer {
  readonly status: string;
  readonly message: string;
}

function session(): http2.ClientHttp2Session {
  const opened = http2.connect(`http://127.0.0.1:${port}`);
  opened.on("error", () => {});
  closings.push(() => opened.destroy());
  return opened;
}

/** @param isComplete If false, the request is started but never ended. */
async function call(
  on: http2.ClientHttp2Session,
  path: string,
  body: Buffer,
  isWhole = true,
  more: http2.OutgoingHttpHeaders = {},
): Promise<Answer> {
  const stream = on.request({
    ...more,
    ...POST,
    ":path": path,
  });
  stream.on("error", () => {});
  stream.resume();
  if (isWhole) stream.end(body);
  else stream.write(body);
  return new Promise((resolve) => {
    const take = (headers: http2.IncomingHttpHeaders): void => {
      const given = headers["grpc-status"];
      if (given === undefined) return;
      resolve({ status: String(given), message: String(headers["grpc-message"] ?? "") });
    };
    stream.on("response", take);
    stream.on("trailers", take);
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
    ["send garbage", "\xff".repeat(3000)],
  ])("%s", async (_, said) => {
    expect(await endOf(said)).toBe("disconnected");
    expect((await call(session(), HEALTH, EMPTY)).status).toBe("0");
  });

  test("stop during the TLS handshake, or have no certificate", async () => {
    const ca = await createAuthority("c", wallClockMs(), 1);
    const own = await signCredential(
      ca,
      { name: "n1", role: "node", hosts: ["127.0.0.1"] },
      ...([wallClockMs(), 1] as const),
    );
    await open({ ca: ca.cert, ...own });
    expect(await endOf("\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03")).toBe("disconnected");
    const stranger = http2.connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false });
    closings.push(() => stranger.destroy());
    stranger.on("error", () => {});
    await until(() => refusals.some((why) => why.includes("certificate")));
  });
});

test("a client that has made a call may stay idle", async () => {
  const client = session();
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  timers.pass();
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
});

test("connections over the limit are closed at once, until another one is closed", async () => {
  const open = Array.from({ length: CONNECTIONS_MAX }, session);
  for (const each of open) expect((await call(each, HEALTH, EMPTY)).status).toBe("0");
  const more = session();
  await new Promise((resolve) => more.once("close", resolve));
  const gone = new Promise((resolve) => open[0]!.once("close", resolve));
  open[0]!.close();
  await gone;
  let answer: Answer;
  do answer = await call(session(), HEALTH, EMPTY);
  while (answer.status === "none");
  expect(answer.status).toBe("0");
});

test("the oldest connection without a call is evicted for a new one", async () => {
  const silent = Array.from({ length: CONNECTIONS_MAX }, () => net.connect(port, "127.0.0.1"));
  for (const each of silent) closings.push(() => each.destroy());
  await until(() => timers.count === CONNECTIONS_MAX);
  const gone = new Promise((resolve) => silent[0]!.resume().once("close", resolve));
  expect((await call(session(), HEALTH, EMPTY)).status).toBe("0");
  await gone;
  expect(silent[1]!.destroyed).toBe(false);
});

test("partially received messages share one memory budget for all clients", async () => {
  const client = session();
  const begin = (length: number): http2.ClientHttp2Stream => {
    const stream = client.request({ ...POST, ":path": HEALTH });
    const head = Buffer.alloc(6);
    head.writeUInt32BE(length, 1);
    stream.on("error", () => {});
    stream.write(head);
    return stream;
  };
  const first = begin(400);
  // One timer was set for the connection, and one is set for each call.
  await until(() => timers.count === 2);
  const second = begin(200);
  await new Promise((resolve) => second.once("close", resolve));
  expect(second.rstCode).toBe(http2.constants.NGHTTP2_ENHANCE_YOUR_CALM);
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  const gone = new Promise((resolve) => first.once("close", resolve));
  first.close();
  await gone;
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  const third = begin(500);
  await until(() => timers.count === 6);
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  expect(third.closed).toBe(false);
});

test("some connections are reserved for nodes", async () => {
  await open(undefined, 8);
  server.servePeers({ accept: (stream) => stream.end() });
  const clients = Array.from({ length: 7 }, session);
  for (const each of clients) expect((await call(each, HEALTH, EMPTY)).status).toBe("0");
  expect(await call(session(), HEALTH, EMPTY)).toMatchObject({ status: "8" });
  const link = (address: string): Promise<Answer> => {
    const greeting = encodeGreeting({ cluster: "c", node: "n2", address, sinceMs: 1 });
    return call(session(), "/ringbench.v1.Peer/Link", EMPTY, true, greeting.toHttp2Headers());
  };
  expect(await link("")).toMatchObject({ status: "8" });
  expect(await link("127.0.0.1:1")).toMatchObject({ status: "0" });
  expect((await call(clients[0]!, HEALTH, EMPTY)).status).toBe("0");
});

describe("a call is rejected", () => {
  test("if its request is not fully received in time", async () => {
    const answer = call(session(), HEALTH, EMPTY.subarray(0, 3), false);
    // One timer is set for the connection, and one for the call.
    await until(() => timers.count === 2);
    timers.pass();
    expect(await answer).toMatchObject({ status: "4" });
  });

  test("if it announces an oversized message, before the message arrives", async () => {
    const head = Buffer.alloc(5);
    head.writeUInt32BE(2 ** 30, 1);
    expect(await call(session(), HEALTH, head, false)).toMatchObject({ status: "8" });
  });

  test("if its request cannot be decoded", async () => {
    const noise = Buffer.from([0, 0, 0, 0, 3, 0xff, 0xff, 0xff]);
    expect(await call(session(), HEALTH, noise)).toMatchObject({ status: "13" });
  });

  test("if its method is not implemented", async () => {
    const answer = await call(session(), "/ringbench.v1.KeyValue/Destroy", EMPTY);
    expect(answer).toMatchObject({ status: "12" });
  });
});
