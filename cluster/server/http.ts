// The read-only HTTP server of a node: /metrics for Prometheus, and a page that shows /status.json.
// On addresses that other machines can reach, it requires a client certificate.

import { createServer, type RequestListener, type Server, type ServerResponse } from "node:http";
import https from "node:https";
import { fileURLToPath } from "node:url";
import { Counter, collectDefaultMetrics, Gauge, Registry } from "@prometheus-io/client";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import type { ClusterNode } from "../node.ts";
import type { Ring } from "../ring/ring.ts";
import type { Identity } from "../transport/grpc/access.ts";
import type { StatusResponse } from "../transport/grpc/admin-service.ts";
import { listenHttp } from "./readiness.ts";
import { isLoopback } from "./security.ts";

/** Slow requests are aborted after this time. */
const REQUEST_TIMEOUT_MS = 5000;

interface HttpDeps {
  readonly files: FileSystem;
  readonly metrics: Registry;
  readonly status: () => Promise<StatusResponse>;
  readonly ring: () => Ring;
}

type ResponseContent = readonly [type: string, body: string | Uint8Array];

/** Starts the server. Throws ClusterError CLUSTER_SETTINGS if it cannot listen on the address. */
export async function serveHttp(
  address: string,
  deps: HttpDeps,
  identity: Identity | undefined,
): Promise<Server> {
  const routes: Readonly<Record<string, () => Promise<ResponseContent>>> = {
    "/": async () => ["text/html; charset=utf-8", readAsset(deps.files, "./status-page.html")],
    "/status.json": async () => [
      "application/json",
      JSON.stringify(await createStatusDocument(deps)),
    ],
    "/metrics": async () => [deps.metrics.contentType, await deps.metrics.metrics()],
  };
  const listener: RequestListener = (request, response) => {
    const route = routes[(request.url ?? "").split("?")[0]!];
    if (request.method !== "GET")
      sendResponse(response, 405, ["text/plain", "method not allowed; use GET\n"]);
    else if (route === undefined)
      sendResponse(response, 404, ["text/plain", "not found; use / or /metrics\n"]);
    else {
      route().then(
        (content) => sendResponse(response, 200, content),
        (error: Error) => sendResponse(response, 503, ["text/plain", `${error.message}\n`]),
      );
    }
  };
  const limits = { requestTimeout: REQUEST_TIMEOUT_MS };
  const server =
    identity === undefined || isLoopback(address)
      ? createServer(limits, listener)
      : https.createServer({ ...limits, ...identity, requestCert: true }, listener);
  await listenHttp(server, "http", address);
  return server;
}

function sendResponse(response: ServerResponse, code: number, [type, body]: ResponseContent): void {
  response.writeHead(code, {
    "content-type": type,
    "cache-control": "no-store",
    "content-security-policy": "default-src 'self' 'unsafe-inline'",
    "x-content-type-options": "nosniff",
  });
  response.end(body);
}

function readAsset(files: FileSystem, name: string): Uint8Array {
  return files.readFileSync(fileURLToPath(new URL(name, import.meta.url)));
}

/**
 * Returns the node's status plus the ring's ranges with their owners. `until` is the end of a
 * range, as a fraction of the ring.
 */
async function createStatusDocument({ status, ring }: HttpDeps) {
  const { nodes, tokens, owners } = ring();
  const ranges = [...tokens].map((token, vnode) => {
    return { until: token / 2 ** 32, node: nodes[owners[vnode]!]!.id };
  });
  return { ...(await status()), ring: ranges };
}

type MetricReader = (node: ClusterNode) => number;

const COUNTERS: readonly (readonly [string, string, MetricReader])[] = [
  [
    "requests_total",
    "Requests received from clients and other nodes.",
    (node) => node.stats().requests,
  ],
  [
    "shed_requests_total",
    "Requests rejected because too many requests were in flight.",
    (node) => node.stats().shedRequests,
  ],
  ["malformed_total", "Datagrams that could not be decoded.", (node) => node.stats().malformed],
  ["hints_stored_total", "Hints stored for other nodes.", (node) => node.stats().hints.stored],
  [
    "hints_delivered_total",
    "Hints delivered to their target nodes.",
    (node) => node.stats().hints.delivered,
  ],
  [
    "hints_refused_total",
    "Hints refused because a limit was reached.",
    (node) => node.stats().hints.refused,
  ],
];

const GAUGES: readonly (readonly [string, string, MetricReader])[] = [
  [
    "open_requests",
    "Requests that this node is currently coordinating.",
    (node) => node.stats().openRequests,
  ],
  ["hints_pending", "Hints waiting to be delivered.", (node) => node.stats().hints.pending],
  [
    "stored_bytes",
    "Size of the data that the ring assigns to this node.",
    (node) => node.stats().storedBytes,
  ],
  ["ring_epoch", "Epoch of the ring that this node uses.", (node) => node.epoch],
  ["members_up", "Ring members that this node considers to be up.", countMembersUp],
];

function countMembersUp(node: ClusterNode): number {
  // A node counts itself as up once it has joined.
  return node.ownership.ring.nodes.filter(({ id }) => node.liveness.isUp(id)).length;
}

/** Creates the Prometheus registry of a node. The metrics are read on each scrape. */
export function createNodeMetrics(
  node: ClusterNode,
  labels: Readonly<Record<string, string>>,
): Registry {
  const registry = new Registry();
  registry.setDefaultLabels(labels);
  collectDefaultMetrics({ register: registry });
  for (const [name, help, read] of COUNTERS) {
    new Counter({
      name: `ringbench_${name}`,
      help,
      registers: [registry],
      collect() {
        this.reset();
        this.inc(read(node));
      },
    });
  }
  for (const [name, help, read] of GAUGES) {
    new Gauge({
      name: `ringbench_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(read(node));
      },
    });
  }
  return registry;
}
