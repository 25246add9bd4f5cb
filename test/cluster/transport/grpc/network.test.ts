// Tests the network over real loopback sockets, within one process.

import { credentials } from "@grpc/grpc-js";
import { afterEach, describe, expect, test, vi } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import type { NodeTimers } from "../../../../cluster/runtime.ts";
import { Access } from "../../../../cluster/transport/grpc/access.ts";
import { createDialler } from "../../../../cluster/transport/grpc/dial.ts";
import { Link } from "../../../../cluster/transport/grpc/link.ts";
import { GrpcNetwork } from "../../../../cluster/transport/grpc/network.ts";
import { GrpcServer } from "../../../../cluster/transport/grpc/server.ts";
import { Kind } from "../../../../cluster/wire/message.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import { Random } from "../../../../workloads/random.ts";
import { reservePort } from "../../../support/free-port.ts";

interface Endpoint {
  readonly network: GrpcNetwork;
  readonly address: string;
  readonly refusals: string[];
  close(): void;
}

const endpoints: Endpoint[] = [];
let startedCount = 0;

async function open(
  node: string,
  cluster = "c",
  listen = "127.0.0.1:0",
  isClient = false,
): Promise<Endpoint> {
  const refusals: string[] = [];
  const timers: NodeTimers = {
    after: (delayMs, callback) => systemTimer.after(delayMs * 1e6, callback),
  };
  const server = new GrpcServer({
    access: new Access(undefined, false),
    timers,
    connectionsMax: 100,
    messageBytesMax: 1e9,
    onRefused: (_, reason) => refusals.push(reason),
  });
  const port = await server.listen(listen);
  const address = `127.0.0.1:${port}`;
  // `sinceMs` is the start time of the process, and `turns` schedules work for a later event-loop
  // tick.
  const network = new GrpcNetwork({
    self: { cluster, node, address: isClient ? "" : address, sinceMs: ++startedCount },
    clock: { nowMs: () => systemClock.now() / 1e6 },
    timers,
    turns: systemTimer,
    random: new Random(1),
    dial: createDialler(credentials.createInsecure()),
    onRefused: (_, reason) => refusals.push(reason),
  });
  server.servePeers(network);
  server.isServing = true;
  const close = (): void => {
    network.close();
    server.close();
  };
  const endpoint = { network, address, refusals, close };
  endpoints.push(endpoint);
  return endpoint;
}

/** Resolves with the next `count` datagrams that arrive, as text, in order. */
function receiveTexts({ network }: Endpoint, count: number): Promise<string[]> {
  const received: string[] = [];
  return new Promise((resolve) => {
    network.onDatagram((from, datagram) => {
      received.push(`${from} ${new TextDecoder().decode(datagram)}`);
      if (received.length === count) resolve(received);
    });
  });
}

function sendText({ network }: Endpoint, to: string, text: string): void {
  network.send(to, new TextEncoder().encode(text));
}

afterEach(() => {
  for (const endpoint of endpoints.splice(0)) endpoint.close();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

describe("nodes connected by streams", () => {
  test("receive datagrams in order, in both directions, on one stream", async () => {
    const a = await open("a");
    const b = await open("b");
    await b.network.connect(a.address);
    const texts = Array.from({ length: 5000 }, (_, i) => `${i}`);
    const received = [receiveTexts(a, texts.length), receiveTexts(b, texts.length)];
    for (const text of texts) {
      sendText(a, "b", text);
      sendText(b, "a", text);
    }
    expect(await received[0]).toEqual(texts.map((text) => `b ${text}`));
    expect(await received[1]).toEqual(texts.map((text) => `a ${text}`));
  });

  test.each([
    { what: "a few datagrams", perTick: [3, 3], frames: [3, 3] },
    { what: "a steady flow of datagrams", perTick: [4, 1, 1, 1, 1], frames: [7, 1] },
    { what: "datagrams with a pause", perTick: [4, 1, 0, 1], frames: [5, 1] },
    { what: "many datagrams", perTick: [100, 28, 1], frames: [128, 1] },
  ])("batch $what into frames of $frames", async ({ perTick, frames }) => {
    const a = await open("a");
    const b = await open("b");
    await a.network.connect(b.address);
    const send = vi.spyOn(Link.prototype, "send");
    const due: (() => void)[] = [];
    vi.spyOn(systemTimer, "nextTurn").mockImplementation((callback) => void due.push(callback));
    for (const count of perTick) {
      for (let i = 0; i < count; i++) sendText(a, "b", "hello");
      for (const callback of due.splice(0)) callback();
    }
    expect(send.mock.calls.map(([datagrams]) => datagrams.length)).toEqual(frames);
  });

  test("transfer more than the window, including a datagram larger than it", async () => {
    const a = await open("a");
    const b = await open("b");
    await b.network.connect(a.address);
    const sizes = [9 * 1024 * 1024, ...Array<number>(40).fill(500_000), 1];
    const lengths: number[] = [];
    const done = new Promise<void>((resolve) => {
      b.network.onDatagram((_, { length }) => {
        lengths.push(length);
        if (lengths.length === sizes.length) resolve();
      });
    });
    for (const size of sizes) a.network.send("b", new Uint8Array(size));
    await done;
    expect(lengths).toEqual(sizes);
  });

  test("ignore node addresses that a client sends", async () => {
    const a = await open("a");
    const received = receiveTexts(a, 1);
    const { network } = await open("c", "c", undefined, true);
    await network.connect(a.address);
    network.addAddresses([{ id: "b", address: "elsewhere:1", sinceMs: 9e15 }]);
    network.send("a", Uint8Array.of(Kind.get));
    await received;
    expect(a.network.getAddress("b")).toBeUndefined();
  });

  test("learn the address of a third node from each other", async () => {
    const a = await open("a");
    const b = await open("b");
    const c = await open("c");
    await b.network.connect(a.address);
    const receivedByC = receiveTexts(c, 1);
    await c.network.connect(a.address);
    while (b.network.addresses.length < 3) await waitForTick();
    sendText(b, "c", "hello");
    expect(await receivedByC).toEqual(["b hello"]);
  });

  test("are rejected with a reason if the cluster differs or the name is the same", async () => {
    const a = await open("a");
    const b = await open("b", "other");
    const a2 = await open("a");
    const code = "CLUSTER_REFUSED";
    await expect(b.network.connect(a.address)).rejects.toMatchObject({ code });
    await expect(a2.network.connect(a.address)).rejects.toMatchObject({ code });
    expect(a.refusals).toEqual([
      "b belongs to cluster other, but a belongs to cluster c",
      "both ends are named a: use a unique name for each node",
    ]);
    expect(b.refusals).toEqual([a.refusals[0]]);
  });

  test("reconnect after one of them restarts", async () => {
    const a = await open("a");
    const b = await open("b", "c", `127.0.0.1:${await reservePort()}`);
    await b.network.connect(a.address);
    b.close();
    const restarted = await open("b", "c", b.address);
    const received = receiveTexts(restarted, 1);
    let hasReceived = false;
    const first = received.then(([text]) => {
      hasReceived = true;
      return text;
    });
    while (!hasReceived) {
      sendText(a, "b", "still there");
      await waitForTick();
    }
    expect(await first).toBe("a still there");
  });

  test.each(["grpc_proxy", "https_proxy", "http_proxy"])(
    "ignore the proxy in %s, unless RINGBENCH_USE_PROXY is set",
    async (variable) => {
      const a = await open("a");
      const b = await open("b");
      const notAProxy = await open("c");
      for (const name of ["no_proxy", "no_grpc_proxy"]) vi.stubEnv(name, "");
      vi.stubEnv(variable, `http://${notAProxy.address}`);
      expect(await b.network.connect(a.address)).toBe("a");
      vi.stubEnv("RINGBENCH_USE_PROXY", "1");
      const code = "CLUSTER_UNAVAILABLE";
      await expect(b.network.connect(a.address)).rejects.toMatchObject({ code });
    },
  );

  test("report whether a peer is connected, and dial it if it is not", async () => {
    const a = await open("a");
    const b = await open("b");
    expect(a.network.checkConnection("b")).toBe(false);
    a.network.addAddresses([{ id: "b", address: b.address, sinceMs: 1 }]);
    while (!a.network.checkConnection("b")) await waitForTick();
    while (!b.network.checkConnection("a")) await waitForTick();
  });

  test("fail to connect to a closed port, or to listen on one that is in use", async () => {
    const a = await open("a");
    await expect(a.network.connect(`127.0.0.1:${await reservePort()}`)).rejects.toMatchObject({
      code: "CLUSTER_UNAVAILABLE",
    });
    await expect(open("b", "c", a.address)).rejects.toMatchObject({ code: "CLUSTER_SETTINGS" });
  });
});

function waitForTick(): Promise<void> {
  return new Promise((resolve) => systemTimer.nextTurn(resolve));
}
