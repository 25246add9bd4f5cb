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
    const ports = listPorts(mark + 1);
    if ((await findPortsInUse(ports)).length === 0) return { first: mark + 1, release };
    await release();
  }
  throw new Error(`no range of ports between ${from} and ${to} is free`);
}

/** The ports of this process's ranges that `reservePort` has not returned yet. */
const sparePorts: number[] = [];

/**
 * Returns a port without a listener, which stays reserved until this process exits. A port from
 * `listen(0)` is no substitute: once it is closed, the system may give it to any other socket.
 */
export async function reservePort(): Promise<number> {
  if (sparePorts.length === 0) sparePorts.push(...listPorts((await reservePortRange()).first));
  return sparePorts.shift()!;
}

function listPorts(first: number): number[] {
  return Array.from({ length: RESERVED_PORTS.perRange - 1 }, (_, i) => first + i);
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
