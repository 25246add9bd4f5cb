// An HTTP proxy through which one server reaches its peers. A peer advertises the same address to
// all servers, so the address alone does not identify the sender. With one proxy per server the
// sender is known, and each request or connection is routed over the link between the two servers,
// which can be cut (server-links.ts).

import http from "node:http";
import net from "node:net";
import type { Duplex } from "node:stream";
import { HOST } from "./free-ports.ts";

/** Each request gets its own connection, because some responses never end. */
const CONNECTION_OPTIONS = { agent: false, noDelay: true };

/**
 * Returns the port of the link to the peer that listens on `peerPort`, or undefined for an unknown
 * peer.
 */
type FindLinkPort = (peerPort: number) => Promise<number> | undefined;

export class PeerProxy {
  readonly #server: http.Server;
  readonly #tunnels = new Set<Duplex>();

  private constructor(findLinkPort: FindLinkPort) {
    this.#server = http.createServer(async (request, response) => {
      const { method, headers, url } = request;
      // Requests to a proxy carry an absolute URL.
      const targetUrl = URL.canParse(url!) ? new URL(url!) : undefined;
      const port = targetUrl && (await findLinkPort(Number(targetUrl.port)));
      if (port === undefined) {
        response.destroy();
        return;
      }
      const upstreamRequest = http.request({
        host: HOST,
        port,
        path: targetUrl!.pathname + targetUrl!.search,
        method,
        headers,
        ...CONNECTION_OPTIONS,
      });
      upstreamRequest.on("error", () => response.destroy());
      response.on("close", () => upstreamRequest.destroy());
      upstreamRequest.on("response", (upstreamResponse) => {
        upstreamResponse.on("error", () => response.destroy());
        response.writeHead(upstreamResponse.statusCode!, upstreamResponse.headers);
        response.flushHeaders();
        upstreamResponse.pipe(response);
      });
      request.pipe(upstreamRequest);
    });
    this.#server.keepAliveTimeout = 0;
    this.#server.on("connect", async ({ url }, clientSocket, head) => {
      this.#tunnels.add(clientSocket);
      clientSocket.on("close", () => this.#tunnels.delete(clientSocket));
      clientSocket.on("error", () => clientSocket.destroy());
      const port = await findLinkPort(Number(url!.slice(url!.lastIndexOf(":") + 1)));
      if (port === undefined || clientSocket.destroyed) {
        clientSocket.destroy();
        return;
      }
      const upstreamSocket = net.connect({ host: HOST, port, noDelay: true });
      upstreamSocket.on("error", () => clientSocket.destroy());
      upstreamSocket.on("close", () => clientSocket.destroy());
      clientSocket.on("close", () => upstreamSocket.destroy());
      clientSocket.write("HTTP/1.1 200 OK\r\n\r\n");
      upstreamSocket.write(head);
      clientSocket.pipe(upstreamSocket).pipe(clientSocket);
    });
  }

  static async open(findLinkPort: FindLinkPort): Promise<PeerProxy> {
    const proxy = new PeerProxy(findLinkPort);
    await new Promise<void>((resolve) => proxy.#server.listen(0, HOST, resolve));
    return proxy;
  }

  get address(): string {
    return `http://${HOST}:${(this.#server.address() as net.AddressInfo).port}`;
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    for (const clientSocket of this.#tunnels) clientSocket.destroy();
    await closed;
  }
}
