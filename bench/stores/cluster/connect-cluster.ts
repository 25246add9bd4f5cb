// Connects a program to a running cluster, using the system clock and timers.

import { ClusterError } from "../../../cluster/errors.ts";
import { createClientCredentials, type Identity } from "../../../cluster/transport/grpc/access.ts";
import {
  type Connection,
  type ConnectOptions,
  connect,
} from "../../../cluster/transport/grpc/connect.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { NODE_ADDRESS } from "./node-address.ts";
import { createClientRuntime } from "./real-runtime.ts";

export interface ConnectClusterOptions extends Omit<ConnectOptions, "addresses" | "credentials"> {
  /** PEM-encoded certificates and key, as written by `ringbench certs client`. Default: no TLS. */
  readonly tls?: Identity;
}

/**
 * Connects to a running cluster. The connection keeps the process alive until it is closed.
 *
 * @param addresses a comma-separated list of `HOST:PORT`. The client uses the first node that
 *        responds to discover the other nodes. With the form `CLUSTER@HOST:PORT`, which `cluster
 *        up` prints, nodes of other clusters reject the connection.
 *
 * Rejects with ClusterError: CLUSTER_REFUSED if a node rejects this client, CLUSTER_UNAVAILABLE if
 * no node responds, CLUSTER_SETTINGS for an invalid address or option.
 */
export async function connectCluster(
  addresses: string,
  { tls, ...options }: ConnectClusterOptions = {},
): Promise<Connection> {
  const list = addresses.split(",").map((address) => address.trim());
  const invalid = list.find((address) => !NODE_ADDRESS.test(address));
  if (invalid !== undefined) {
    const message = `invalid node address ${JSON.stringify(invalid)}: expected HOST:PORT`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  }
  const deps = { clock: systemClock, timer: systemTimer };
  const runtime = createClientRuntime(`client-${process.pid}`, deps);
  const credentials = tls && { credentials: createClientCredentials(tls) };
  return connect(runtime, { ...options, ...credentials, addresses: list });
}
