// The readiness port of a node: plain HTTP that answers GET /ready, and nothing else.
//
// The probes of Kubernetes cannot present a client certificate, so they cannot use the gRPC health
// service of a node with TLS (https://kubernetes.io/docs/tasks/configure-pod-container/
// configure-liveness-readiness-startup-probes/#define-a-grpc-liveness-probe).
//
// Invariants:
//  I1. A response is one of a few fixed texts, because anybody may ask.
//  I2. Readiness does not depend on other nodes being up. Otherwise an orchestrator that starts
//      each node once the previous one is ready could never start the first.

import type { Server } from "node:http";
import { listRingNodes, type Ownership, staysInRing } from "../ownership/ownership.ts";
import type { NodeId } from "../runtime.ts";
import { listenOn } from "../transport/listen.ts";

/** Idle connections are closed after this time, so that they cannot keep probes out for long. */
const IDLE_TIMEOUT_MS = 5000;
const CONNECTIONS_MAX = 64;

const RESPONSES = {
  ready: "ready",
  closed: "not ready: the node is starting or stopping",
  moving: "not ready: the node is joining or leaving the ring; see `ringbench cluster status`",
  outside: "not ready: the node is not in the ring; add it with `ringbench cluster join ID`",
} as const;

export type Readiness = keyof typeof RESPONSES;

/** Returns the readiness of a node that has started. */
export function getRingReadiness(ownership: Ownership, node: NodeId): Readiness {
  if (staysInRing(ownership, node)) return "ready";
  return listRingNodes(ownership).includes(node) ? "moving" : "outside";
}

/** Starts the server. Throws ClusterError CLUSTER_SETTINGS if it cannot listen on the address. */
export async function serveReadiness(address: string, read: () => Readiness): Promise<Server> {
  // The module is loaded late: importing it also loads `fetch`, and most nodes have no such port.
  const { createServer } = await import("node:http");
  const server = createServer(({ method, url }, response) => {
    const send = (code: number, text: string): void => {
      response.writeHead(code, { "content-type": "text/plain", connection: "close" });
      response.end(`${text}\n`);
    };
    if (url !== "/ready" || (method !== "GET" && method !== "HEAD")) {
      send(404, "not found; use GET /ready");
      return;
    }
    const readiness = read();
    send(readiness === "ready" ? 200 : 503, RESPONSES[readiness]);
  });
  server.timeout = IDLE_TIMEOUT_MS;
  await listenHttp(server, "readiness", address);
  return server;
}

/** Throws ClusterError CLUSTER_SETTINGS, naming `setting`, if the address cannot be used. */
export async function listenHttp(server: Server, setting: string, address: string): Promise<void> {
  server.maxConnections = CONNECTIONS_MAX;
  await listenOn(server, address, `${setting}: `);
}
