// Goal: servers that are partitioned off together can reach each other, but no other server, until
// the partition heals. A connection through a server's proxy uses that server's links.

import http from "node:http";
import net from "node:net";
import { afterEach, expect, test } from "vitest";
import { PeerProxy } from "../../../bench/faults/peer-proxy.ts";
import { ServerLinks } from "../../../bench/faults/server-links.ts";
import { systemTimer } from "../../../bench/measure/timer.ts";
import { systemClock } from "../../../engines/storage/machine.ts";

const HOST = "127.0.0.1";
const NAMES = ["a", "b", "c"];
const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

/** Starts echo servers with links between them. */
async function open() {
  const ports = new Map<string, number>();
  for (const name of NAMES) {
    const echo = net.createServer((socket) => socket.pipe(socket).on("error", () => {}));
    await new Promise<void>((resolve) => echo.listen(0, HOST, resolve));
    ports.set(name, (echo.address() as net.AddressInfo).port);
    closing.push(() => echo.close());
  }
  const links = new ServerLinks(ports, { clock: systemClock, timer: systemTimer });
  closing.push(() => links.close());
  return { links, ports };
}

class Talk {
  readonly #socket: net.Socket;
  heard = "";

  constructor(socket: net.Socket) {
    this.#socket = socket;
    closing.push(() => socket.destroy());
    socket.on("error", () => {});
    socket.on("data", (bytes) => {
      this.heard += bytes;
    });
  }

  say(text: string): void {
    this.#socket.write(text);
  }

  async hears(text: string): Promise<void> {
    while (!this.heard.includes(text)) {
      await new Promise((resolve) => this.#socket.once("data", resolve));
    }
  }
}

test("servers that are partitioned off together stay connected to each other", async () => {
  const { links } = await open();
  const talk = async (from: string, to: string) => {
    return new Talk(net.connect(await links.getLinkPort(from, to), HOST));
  };
  const [ab, ac, ca] = [await talk("a", "b"), await talk("a", "c"), await talk("c", "a")];
  for (const each of [ab, ac, ca]) {
    each.say("before");
    await each.hears("before");
  }
  await links.cut("a", "b");
  expect(NAMES.map((name) => links.isCut(name))).toEqual([true, true, false]);
  for (const each of [ac, ca, ab]) each.say("cut");
  await ab.hears("cut");
  expect([ac.heard, ca.heard]).toEqual(["before", "before"]);
  await links.heal("a", "b");
  await ac.hears("cut");
  await ca.hears("cut");
});

test("connections through a server's proxy use that server's links", async () => {
  const { links, ports } = await open();
  const proxy = await PeerProxy.open((port) => {
    const to = NAMES.find((name) => ports.get(name) === port);
    return to === undefined ? undefined : links.getLinkPort("a", to);
  });
  closing.push(() => proxy.close());
  const { port } = new URL(proxy.address);
  const connect = (to: number) =>
    new Promise<net.Socket>((resolve, reject) => {
      const asked = http.request({ host: HOST, port, method: "CONNECT", path: `${HOST}:${to}` });
      asked.once("connect", (_, socket) => resolve(socket)).once("error", reject);
      asked.end();
    });
  const [toB, toC] = [
    new Talk(await connect(ports.get("b")!)),
    new Talk(await connect(ports.get("c")!)),
  ];
  await links.cut("c");
  for (const each of [toC, toB]) each.say("x");
  await toB.hears("x");
  expect(toC.heard).toBe("");
  await links.healAll();
  await toC.hears("x");
  await expect(connect(1)).rejects.toThrow("socket hang up");
});
