// Who connects to a node and does not behave: each is sent away, and nobody else notices. Time
// passes when a test says so.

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
/** An empty request as gRPC sends it: not compressed, of 0 bytes. */
const EMPTY = Buffer.alloc(5);

/** Timers that go off when they are told to, all at once. */
class HandTimers implements NodeTimers {
  readonly #due = new Set<() => void>();
  /** How many there were. */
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

/** Connects, says this, and waits to be sent away. */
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
  return "sent away";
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

/** @param isWhole False: the request is begun and never ended. */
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

describe("sent away in time are those who", () => {
  test.each([
    ["say nothing", ""],
    ["begin to speak HTTP/2 and stop", PREFACE.slice(0, 9)],
    ["speak HTTP/2 and ask for nothing", PREFACE + SETTINGS],
    ["send the head of a call and stop in it", `${PREFACE}${SETTINGS}\0\x40\0\x01\0\0\0\0\x01ab`],
    ["speak HTTP/1", "GET / HTTP/1.1\r\nhost: here\r\n\r\n"],
    ["speak TLS where there is none", "\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03"],
    ["send noise", "\xff".repeat(3000)],
  ])("%s", async (_, said) => {
    expect(await endOf(said)).toBe("sent away");
    expect((await call(session(), HEALTH, EMPTY)).status).toBe("0");
  });

  test("stop in the middle of TLS, or have no certificate", async () => {
    const ca = await createAuthority("c", wallClockMs(), 1);
    const own = await signCredential(
      ca,
      { name: "n1", role: "node", hosts: ["127.0.0.1"] },
      ...([wallClockMs(), 1] as const),
    );
    await open({ ca: ca.cert, ...own });
    expect(await endOf("\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03")).toBe("sent away");
    const stranger = http2.connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false });
    closings.push(() => stranger.destroy());
    stranger.on("error", () => {});
    await until(() => refusals.some((why) => why.includes("certificate")));
  });
});

test("who has called once may be silent", async () => {
  const client = session();
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
  timers.pass();
  expect((await call(client, HEALTH, EMPTY)).status).toBe("0");
});

test("one connection too many is closed at once, until one has gone", async () => {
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

test("the silent make place for who comes, the longest silent first", async () => {
  const silent = Array.from({ length: CONNECTIONS_MAX }, () => net.connect(port, "127.0.0.1"));
  for (const each of silent) closings.push(() => each.destroy());
  await until(() => timers.count === CONNECTIONS_MAX);
  const gone = new Promise((resolve) => silent[0]!.resume().once("close", resolve));
  expect((await call(session(), HEALTH, EMPTY)).status).toBe("0");
  await gone;
  expect(silent[1]!.destroyed).toBe(false);
});

test("messages that do not come whole share the room that there is for clients", async () => {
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
  // One for the connection, which has ended then, and one for each call.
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

test("clients leave places for nodes", async () => {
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

describe("a call is refused", () => {
  test("whose request does not come whole in time", async () => {
    const answer = call(session(), HEALTH, EMPTY.subarray(0, 3), false);
    // One for the connection, and one for the call.
    await until(() => timers.count === 2);
    timers.pass();
    expect(await answer).toMatchObject({ status: "4" });
  });

  test("that says it is larger than any may be, before it comes", async () => {
    const head = Buffer.alloc(5);
    head.writeUInt32BE(2 ** 30, 1);
    expect(await call(session(), HEALTH, head, false)).toMatchObject({ status: "8" });
  });

  test("whose request is none", async () => {
    const noise = Buffer.from([0, 0, 0, 0, 3, 0xff, 0xff, 0xff]);
    expect(await call(session(), HEALTH, noise)).toMatchObject({ status: "13" });
  });

  test("for what nobody does here", async () => {
    const answer = await call(session(), "/ringbench.v1.KeyValue/Destroy", EMPTY);
    expect(answer).toMatchObject({ status: "12" });
  });
});
