// Binds a server to an address. It needs no gRPC, which the pages of benchmarks do not load.

import type net from "node:net";
import { ClusterError } from "../errors.ts";

/**
 * Resolves with the port number. Rejects with ClusterError CLUSTER_SETTINGS, whose message begins
 * with `prefix`, if the address cannot be bound.
 */
export function listenOn(server: net.Server, address: string, prefix = ""): Promise<number> {
  const at = address.lastIndexOf(":");
  const host = address.slice(0, at).replace(/^\[|\]$/g, "");
  return new Promise((resolve, reject) => {
    server.once("error", () => {
      const advice = "check whether another process is using it, or choose another address";
      reject(
        new ClusterError("CLUSTER_SETTINGS", `${prefix}cannot listen on ${address}: ${advice}`),
      );
    });
    server.listen(Number(address.slice(at + 1)), host, () => {
      resolve((server.address() as net.AddressInfo).port);
    });
  });
}
