// Goal: servers that are partitioned off together can reach each other, but no other server, until
// the partition heals. A link is a TCP proxy for the traffic from one server to another. A
// connection through a server's HTTP CONNECT proxy uses that server's links.

import http from "node:http";
import net from "node:net";
import { afterEach, expect, test } from "vitest";
import { PeerProxy } from "../../../bench/faults/peer-proxy.ts";
import { ServerLinks } from "../../../bench/faults/server-links.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../engines/storage/machine.ts";

const HOST = "127.0.0.1";
const NAMES = ["a", "b", "c"];
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0).reverse()) await close();
});

/** Starts echo servers with links between them. */
async function startEchoServers() {
  const ports = new Map<string, number>();
  for (const name of NAMES) {
    const echo = net.createServer((socket) => socket.pipe(socket).on("error", () => {}));
    await new Promise<void>((resolve) => echo.listen(0, HOST, resolve));
    ports.set(name, (echo.address() as net.AddressInfo).port);
    cleanups.push(() => echo.close());
  }
  const links = new ServerLinks(ports, { clock: systemClock, timer: systemTimer });
  cleanups.push(() => links.close());
  return { links, ports };
}

class EchoClient {
  readonly #socket: net.Socket;
  received = "";

  constructor(socket: net.Socket) {
    this.#socket = socket;
    cleanups.push(() => socket.destroy());
    socket.on("error", () => {});
    socket.on("data", (bytes) => {
      this.received += bytes;
    });
  }

  send(text: string): void {
    this.#socket.write(text);
  }

  async waitFor(text: string): Promise<void> {
    while (!this.received.includes(text)) {
      await new Promise((resolve) => this.#socket.once("data", resolve));
    }
  }
}

test("servers that are partitioned off together stay connected to each other", async () => {
  const { links } = await startEchoServers();
  const connectClient = async (from: string, to: string) => {
    return new EchoClient(net.connect(await links.getLinkPort(from, to), HOST));
  };
  const ab = await connectClient("a", "b");
  const ac = await connectClient("a", "c");
  const ca = await connectClient("c", "a");
  for (const client of [ab, ac, ca]) {
    client.send("before");
    await client.waitFor("before");
  }
  await links.cut("a", "b");
  expect(NAMES.map((name) => links.isCut(name))).toEqual([true, true, false]);
  for (const client of [ac, ca, ab]) client.send("cut");
  await ab.waitFor("cut");
  expect([ac.received, ca.received]).toEqual(["before", "before"]);
  await links.heal("a", "b");
  await ac.waitFor("cut");
  await ca.waitFor("cut");
});

test("connections through a server's proxy use that server's links", async () => {
  const { links, ports } = await startEchoServers();
  const proxy = await PeerProxy.open((port) => {
    const to = NAMES.find((name) => ports.get(name) === port);
    return to === undefined ? undefined : links.getLinkPort("a", to);
  });
  cleanups.push(() => proxy.close());
  const { port } = new URL(proxy.address);
  const connect = (to: number) =>
    new Promise<net.Socket>((resolve, reject) => {
      const request = http.request({ host: HOST, port, method: "CONNECT", path: `${HOST}:${to}` });
      request.once("connect", (_, socket) => resolve(socket)).once("error", reject);
      request.end();
    });
  const toB = new EchoClient(await connect(ports.get("b")!));
  const toC = new EchoClient(await connect(ports.get("c")!));
  await links.cut("c");
  for (const client of [toC, toB]) client.send("x");
  await toB.waitFor("x");
  expect(toC.received).toBe("");
  await links.healAll();
  await toC.waitFor("x");
  await expect(connect(1)).rejects.toThrow("socket hang up");
});
