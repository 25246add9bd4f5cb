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
type LinkTo = (peerPort: number) => Promise<number> | undefined;

export class PeerProxy {
  readonly #server: http.Server;
  readonly #tunnels = new Set<Duplex>();

  private constructor(linkTo: LinkTo) {
    this.#server = http.createServer(async (request, response) => {
      const { method, headers, url } = request;
      // Requests to a proxy carry an absolute URL.
      const to = URL.canParse(url!) ? new URL(url!) : undefined;
      const port = to && (await linkTo(Number(to.port)));
      if (port === undefined) {
        response.destroy();
        return;
      }
      const onward = http.request({
        host: HOST,
        port,
        path: to!.pathname + to!.search,
        method,
        headers,
        ...CONNECTION_OPTIONS,
      });
      onward.on("error", () => response.destroy());
      response.on("close", () => onward.destroy());
      onward.on("response", (answer) => {
        answer.on("error", () => response.destroy());
        response.writeHead(answer.statusCode!, answer.headers);
        response.flushHeaders();
        answer.pipe(response);
      });
      request.pipe(onward);
    });
    this.#server.keepAliveTimeout = 0;
    this.#server.on("connect", async ({ url }, near, head) => {
      this.#tunnels.add(near);
      near.on("close", () => this.#tunnels.delete(near));
      near.on("error", () => near.destroy());
      const port = await linkTo(Number(url!.slice(url!.lastIndexOf(":") + 1)));
      if (port === undefined || near.destroyed) {
        near.destroy();
        return;
      }
      const far = net.connect({ host: HOST, port, noDelay: true });
      far.on("error", () => near.destroy());
      far.on("close", () => near.destroy());
      near.on("close", () => far.destroy());
      near.write("HTTP/1.1 200 OK\r\n\r\n");
      far.write(head);
      near.pipe(far).pipe(near);
    });
  }

  static async open(linkTo: LinkTo): Promise<PeerProxy> {
    const proxy = new PeerProxy(linkTo);
    await new Promise<void>((resolve) => proxy.#server.listen(0, HOST, resolve));
    return proxy;
  }

  get address(): string {
    return `http://${HOST}:${(this.#server.address() as net.AddressInfo).port}`;
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    for (const near of this.#tunnels) near.destroy();
    await closed;
  }
}
