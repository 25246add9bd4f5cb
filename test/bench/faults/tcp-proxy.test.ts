import net from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { TcpProxy } from "../../../bench/faults/tcp-proxy.ts";
import { systemTimer, type Timer } from "../../../bench/measure/time/timer.ts";
import { type Clock, systemClock } from "../../../engines/storage/machine.ts";

const cleanups: (() => unknown)[] = [];

/** Starts an echo server behind a proxy, and connects to the proxy. */
async function connectThroughProxy(clock: Clock = systemClock, timer: Timer = systemTimer) {
  const echo = net.createServer((socket) => socket.pipe(socket).on("error", () => {}));
  await new Promise<void>((resolve) => echo.listen(0, "127.0.0.1", resolve));
  const { port } = echo.address() as net.AddressInfo;
  const target = { host: "127.0.0.1", port };
  const proxy = await TcpProxy.open({ target, clock, timer });
  const socket = net.connect(proxy.port, "127.0.0.1");
  await new Promise<void>((resolve) => socket.once("connect", resolve));
  cleanups.push(
    () => socket.destroy(),
    () => proxy.close(),
    () => echo.close(),
  );
  return { proxy, socket };
}

/** Resolves with all received data once at least `length` bytes have arrived. */
function receive(socket: net.Socket, length: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  let received = 0;
  return new Promise((resolve) => {
    socket.on("data", (part) => {
      parts.push(part as Buffer);
      received += part.length;
      if (received >= length) resolve(Buffer.concat(parts));
    });
  });
}

afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
});

describe("TcpProxy", () => {
  test("keeps all bytes in order, whatever the delays", async () => {
    const { proxy, socket } = await connectThroughProxy();
    const sent = Buffer.from(Array.from({ length: 300_000 }, (_, i) => (i * 31) & 255));
    const received = receive(socket, sent.length);
    for (let at = 0; at < sent.length; at += 10_000) {
      proxy.set({ delayMs: at % 20_000 === 0 ? 10 : 0 });
      socket.write(sent.subarray(at, at + 10_000));
      await new Promise<void>((resolve) => void systemTimer.after(1e6, resolve));
    }
    expect((await received).equals(sent)).toBe(true);
  });

  test("forwards pending data before it forwards the end of the stream", async () => {
    const { proxy, socket } = await connectThroughProxy();
    proxy.set({ delayMs: 20 });
    const received = receive(socket, 3);
    const ended = new Promise((resolve) => socket.once("end", resolve));
    socket.end("bye");
    expect(String(await received)).toBe("bye");
    await ended;
  });

  test("applies its delay in both directions", async () => {
    let nowNs = 0;
    // This clock advances only when a timer of the proxy fires.
    const after: Timer["after"] = (delayNs, callback) =>
      systemTimer.after(0, () => {
        nowNs += delayNs;
        callback();
      });
    const { proxy, socket } = await connectThroughProxy(
      { now: () => nowNs },
      { ...systemTimer, after },
    );
    proxy.set({ delayMs: 40 });
    const received = receive(socket, 1);
    socket.write("x");
    await received;
    expect(nowNs).toBe(80e6);
  });

  test("forwards nothing while cut, and resumes without loss once healed", async () => {
    const { proxy, socket } = await connectThroughProxy();
    proxy.set({ isCut: true });
    let hasReceived = false;
    const received = receive(socket, 5).then((bytes) => {
      hasReceived = true;
      return String(bytes);
    });
    socket.write("hello");
    await new Promise<void>((resolve) => void systemTimer.after(50e6, resolve));
    expect(hasReceived).toBe(false);
    proxy.set({});
    expect(await received).toBe("hello");
  });

  test("resets its connections when it is closed", async () => {
    const { proxy, socket } = await connectThroughProxy();
    const error = new Promise<NodeJS.ErrnoException>((resolve) => socket.once("error", resolve));
    const received = receive(socket, 1);
    socket.write("x");
    await received;
    await proxy.close();
    expect((await error).code).toBe("ECONNRESET");
  });
});
