// The read-only HTTP server of a node: /metrics for Prometheus, /status.json, and the page.
// On addresses that other machines can reach, it requires a client certificate.

import { createServer, type Server } from "node:http";
import https from "node:https";
import { Counter, collectDefaultMetrics, Gauge, Registry } from "@prometheus-io/client";
import type { ClusterNode } from "../node.ts";
import type { Ownership } from "../ownership/ownership.ts";
import type { Identity } from "../transport/grpc/access.ts";
import type { StatusResponse } from "../transport/grpc/admin-service.ts";
import { listenHttp } from "./readiness.ts";
import { createRouteListener, REQUEST_TIMEOUT_MS, type Routes } from "./routes.ts";
import { isLoopback } from "./security.ts";

/** The data from which bench/ renders the page of a node. */
export interface NodePageSource {
  readonly address: string;
  readonly status: () => Promise<StatusResponse>;
  readonly ownership: () => Ownership;
}

interface HttpDeps extends NodePageSource {
  readonly metrics: Registry;
  readonly page: Routes | undefined;
}

/** Starts the server. Throws ClusterError CLUSTER_SETTINGS if it cannot listen on the address. */
export async function serveHttp(
  address: string,
  deps: HttpDeps,
  identity: Identity | undefined,
): Promise<Server> {
  const listener = createRouteListener({
    ...deps.page,
    "/status.json": async () => [
      "application/json",
      JSON.stringify(await createStatusDocument(deps)),
    ],
    "/metrics": async () => [deps.metrics.contentType, await deps.metrics.metrics()],
  });
  const limits = { requestTimeout: REQUEST_TIMEOUT_MS };
  const server =
    identity === undefined || isLoopback(address)
      ? createServer(limits, listener)
      : https.createServer({ ...limits, ...identity, requestCert: true }, listener);
  await listenHttp(server, "http", address);
  return server;
}

/**
 * Returns the node's status plus the ring's ranges with their owners. `until` is the end of a
 * range, as a fraction of the ring.
 */
async function createStatusDocument({ status, ownership }: HttpDeps) {
  const { nodes, tokens, owners } = ownership().ring;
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
  [
    "client_requests_total",
    "Requests received from clients.",
    (node) => node.getActivity()?.clientRequests ?? 0,
  ],
  [
    "anti_entropy_repairs_total",
    "Keys of this node that anti-entropy, a rebuild or a ring change has changed.",
    (node) => node.getActivity()?.antiEntropyRepairs ?? 0,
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
  [
    "anti_entropy_comparisons_due",
    "Comparisons of a partition with another replica that run or are due.",
    (node) => node.getActivity()?.dueComparisons ?? 0,
  ],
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
  registerTargetMetrics(node, registry);
  return registry;
}

/** Registers the metrics that have one series for each member, with the label `target`. */
function registerTargetMetrics(node: ClusterNode, registry: Registry): void {
  const shared = { labelNames: ["target"], registers: [registry] };
  const listMembers = () => node.getActivity()?.members ?? [];
  new Gauge({
    ...shared,
    name: "ringbench_target_hints_pending",
    help: "Hints waiting to be delivered to the target.",
    collect() {
      this.reset();
      for (const { id, pendingHints } of listMembers()) this.set({ target: id }, pendingHints);
    },
  });
  new Counter({
    ...shared,
    name: "ringbench_read_repairs_total",
    help: "Keys that reads have repaired on the target. Its total is the sum over all nodes.",
    collect() {
      this.reset();
      for (const { id, readRepairs } of listMembers()) this.inc({ target: id }, readRepairs);
    },
  });
}
