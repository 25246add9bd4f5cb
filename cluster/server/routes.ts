// Read-only HTTP routes, as a node, `cluster up` and the live page of an experiment serve them.

import type { IncomingMessage, RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { listenHttp } from "./readiness.ts";

/** Slow requests are aborted after this time. */
export const REQUEST_TIMEOUT_MS = 5000;

const HEADERS = {
  "cache-control": "no-store",
  "content-security-policy": "default-src 'self' 'unsafe-inline'; img-src data:",
  "x-content-type-options": "nosniff",
};

/** Any port is accepted, because a tunnel may forward another one. */
const LOOPBACK_HOST = /^(127(\.\d+){3}|localhost|\[::1\])(:\d+)?$/i;

/** The default status code is 200. */
type Reply = readonly [type: string, body: string | Uint8Array, code?: number];
type RouteRequest = Pick<IncomingMessage, "headers">;
type Route = (query: URLSearchParams, request: RouteRequest) => Reply | Promise<Reply>;

/** The routes by path. One that throws responds with 503 and the error's message. */
export type Routes = Readonly<Record<string, Route>>;

export interface LoopbackServer {
  /** The address of the route `/`, as http://... */
  readonly url: string;
  close(): void;
}

export function createRouteListener(routes: Routes): RequestListener {
  const respond = async (request: IncomingMessage): Promise<Reply> => {
    const [, path = "", query] = /^([^?]*)(.*)$/.exec(request.url ?? "") ?? [];
    if (request.method !== "GET") return ["text/plain", "method not allowed; use GET\n", 405];
    if (Object.hasOwn(routes, path)) return routes[path]!(new URLSearchParams(query), request);
    return ["text/plain", `not found; use one of ${Object.keys(routes).join(", ")}\n`, 404];
  };
  return async (request, response) => {
    const [type, body, code = 200] = await respond(request).catch(
      (error: Error): Reply => ["text/plain", `${error.message}\n`, 503],
    );
    response.writeHead(code, { "content-type": type, ...HEADERS });
    response.end(body);
  };
}

/**
 * Makes the routes refuse requests for other hosts. A foreign site could otherwise read them in the
 * user's browser, by letting its own name resolve to 127.0.0.1 (DNS rebinding).
 */
export function requireLoopbackHost(routes: Routes): Routes {
  const refusal: Reply = ["text/plain", "unknown host; use 127.0.0.1 or localhost\n", 403];
  const guard = (route: Route): Route => {
    return (query, request) =>
      LOOPBACK_HOST.test(request.headers.host ?? "") ? route(query, request) : refusal;
  };
  return Object.fromEntries(Object.entries(routes).map(([path, route]) => [path, guard(route)]));
}

/** Serves this machine only, by default on a free port. @throws ClusterError CLUSTER_SETTINGS */
export async function serveOnLoopback(routes: Routes, port = 0): Promise<LoopbackServer> {
  const listener = createRouteListener(requireLoopbackHost(routes));
  // The module is loaded late: importing it also loads `fetch`, and most commands serve no page.
  const { createServer } = await import("node:http");
  const server = createServer({ requestTimeout: REQUEST_TIMEOUT_MS }, listener);
  await listenHttp(server, "page", `127.0.0.1:${port}`);
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    close: () => {
      server.close();
      // Open browser connections must not keep the process alive.
      server.closeAllConnections();
    },
  };
}
