// The limits of one connection to a node: its flow-control window, and how many calls may be
// cancelled at their deadlines before the node treats the resets as an attack.

import { once } from "node:events";
import http2 from "node:http2";
import net from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { Access } from "../../../cluster/transport/grpc/access.ts";
import { CHANNEL_OPTIONS } from "../../../cluster/transport/grpc/dial.ts";
import { encodeGreeting, readGreeting } from "../../../cluster/transport/grpc/handshake.ts";
import { GrpcServer } from "../../../cluster/transport/grpc/server.ts";

const GRPC_HEADERS = { te: "trailers", "content-type": "application/grpc" };
const POST = { ":method": "POST", ...GRPC_HEADERS };
const GET = "/ringbench.v1.KeyValue/Get";
const CANCEL = http2.constants.NGHTTP2_CANCEL;
/** An empty gRPC message: uncompressed, with length 0. */
const EMPTY = Buffer.alloc(5);
/** The maximum number of concurrent calls on one connection. */
const CALLS_MAX = 4096;

let server: GrpcServer;
let port = 0;
/** The number of calls received. The server never responds to them. */
let calls = 0;

beforeEach(async () => {
  calls = 0;
  server = new GrpcServer({
    access: new Access(undefined, false),
    connectionsMax: 10,
    messageBytesMax: 1e9,
    timers: { after: () => () => {} },
    onRefused: () => {},
  });
  server.servePeers({
    accept: (stream) => {
      const greeting = encodeGreeting({ cluster: "c", node: "a", address: "h:1", sinceMs: 1 });
      const ignore = (): void => {};
      stream.greet(greeting, ignore, ignore);
    },
  });
  server.serve("KeyValue", { get: () => calls++ });
  server.isServing = true;
  port = await server.listen("127.0.0.1:0");
});

afterEach(() => server.close());

async function waitUntil(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
}

/** Opens a Link stream, and resolves once the node has responded to its greeting. */
async function openLink(session: http2.ClientHttp2Session, address: string) {
  const greeting = encodeGreeting({
    cluster: "c",
    node: "b",
    address,
    sinceMs: 1,
  }).toHttp2Headers();
  const path = "/ringbench.v1.Peer/Link";
  const stream = session.request({ ...greeting, ...POST, ":path": path });
  stream.on("error", () => {});
  await once(stream, "response");
  return stream;
}

test.each([
  ["node", "127.0.0.1:1"],
  ["client", ""],
])("a %s's stream has the same flow-control window in both directions", async (_, address) => {
  const session = http2.connect(`http://127.0.0.1:${port}`);
  await openLink(session, address);
  const { "grpc-node.flow_control_window": bytes } = CHANNEL_OPTIONS;
  expect(session.remoteSettings.initialWindowSize).toBe(bytes);
  expect(session.state.remoteWindowSize).toBeGreaterThan(bytes - 65_536);
  session.destroy();
});

test("cancelling many calls at once does not close other streams", async () => {
  const session = http2.connect(`http://127.0.0.1:${port}`);
  session.on("error", () => {});
  const linkStream = await openLink(session, "");
  const open = Array.from({ length: CALLS_MAX - 1 }, () => {
    const stream = session.request({ ...POST, ":path": GET });
    stream.on("error", () => {});
    stream.end(EMPTY);
    return stream;
  });
  await waitUntil(() => calls === open.length);
  for (const stream of open) stream.close(CANCEL);
  await waitUntil(() => open.every(({ closed }) => closed));
  await new Promise((resolve) => session.ping(resolve));
  expect({ isOpen: !session.destroyed, isLinkOpen: !linkStream.closed }).toEqual({
    isOpen: true,
    isLinkOpen: true,
  });
  session.destroy();
});

test("a peer that floods the connection with resets is disconnected", async () => {
  const socket = net.connect(port, "127.0.0.1");
  socket.on("error", () => {});
  const received: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => received.push(chunk));
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  socket.write(
    Buffer.concat([encodeFrame(4, 0, 0, Buffer.alloc(0)), encodeFrame(1, 4, 1, HEADERS)]),
  );
  // Send ten times as many resets as calls may be open, in one write, so that they arrive at once
  // even on a busy machine.
  const reset = encodeFrame(3, 0, 1, Buffer.from([0, 0, 0, CANCEL]));
  socket.write(Buffer.alloc(10 * CALLS_MAX * reset.length, reset));
  await closed;
  // The last byte that the node sends is the error code with which it closes the connection.
  expect(received.at(-1)!.at(-1)).toBe(http2.constants.NGHTTP2_INTERNAL_ERROR);
});

/** Encodes an HTTP/2 frame (RFC 9113, section 4.1). */
function encodeFrame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** The HPACK-encoded headers of a call (RFC 7541): indexed POST and http, then literal fields. */
const HEADERS = Buffer.concat([
  Buffer.from([0x83, 0x86]),
  ...Object.entries({ ":authority": "h", ":path": GET, ...GRPC_HEADERS }).flatMap(
    ([name, value]) => [
      Buffer.from([0, name.length]),
      Buffer.from(name),
      Buffer.from([value.length]),
      Buffer.from(value),
    ],
  ),
]);

test.each(["stamps", "offers"])("a peer whose release lacks %s is told to upgrade", (feature) => {
  const greeting = encodeGreeting({ cluster: "c", node: "b", address: "h:1", sinceMs: 1 });
  expect(readGreeting(greeting)).toMatchObject({ node: "b" });
  greeting.remove(`ringbench-${feature}`);
  expect(readGreeting(greeting)).toContain("upgrade all nodes and clients to a7e8d31 first");
});
