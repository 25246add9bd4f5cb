// Helpers for local TCP ports in tests.

import net from "node:net";
import { findPortsInUse } from "../../bench/faults/free-ports.ts";

/**
 * Reserved ports lie above those that the product chooses, and below those that the system gives to
 * outgoing connections. They are not blocks of `reservePortBlock`, because tests of local servers
 * release those and expect to get them back.
 */
const RESERVED_PORTS = { from: 12_000, to: 16_000, perRange: 20 };

export interface PortRange {
  /** The first of the consecutive free ports. */
  readonly first: number;
  readonly release: () => Promise<void>;
}

/**
 * Reserves a range of ports that no other test takes, even while nothing listens there. A listener
 * on the port before the range marks it as reserved, so a killed process leaves no mark behind.
 */
export async function reservePortRange(): Promise<PortRange> {
  const { from, to, perRange } = RESERVED_PORTS;
  for (let mark = from; mark < to; mark += perRange) {
    const server = net.createServer((socket) => socket.destroy()).unref();
    const isMarked = await new Promise<boolean>((resolve) => {
      server.once("error", () => resolve(false)).listen(mark, "127.0.0.1", () => resolve(true));
    });
    if (!isMarked) continue;
    const release = () => new Promise<void>((resolve) => void server.close(() => resolve()));
    // The nodes of a killed test process may still be running.
    const ports = Array.from({ length: perRange - 1 }, (_, i) => mark + 1 + i);
    if ((await findPortsInUse(ports)).length === 0) return { first: mark + 1, release };
    await release();
  }
  throw new Error(`no range of ports between ${from} and ${to} is free`);
}

/** Returns a port without a listener, by opening an ephemeral port and closing it again. */
export function findUnusedPort(): Promise<number> {
  return new Promise((resolve) => {
    const server = net.createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address() as net.AddressInfo;
      server.close(() => resolve(port));
    });
  });
}

/** Returns whether a server accepts connections on the port. */
export function isPortOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect(port, "127.0.0.1");
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}

/** Connects to the current listener. `gone` resolves when that listener closes the connection. */
export function watchListener(port: number): Promise<{ readonly gone: Promise<void> }> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(port, "127.0.0.1");
    socket.once("error", reject);
    const gone = new Promise<void>((end) => socket.once("close", () => end()));
    socket.once("connect", () => resolve({ gone }));
  });
}
