// Helpers for local TCP ports in tests.

import net from "node:net";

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
