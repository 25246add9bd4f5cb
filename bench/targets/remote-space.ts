// Removes the space that a killed process has left on a running cluster.

import type { Connection } from "../../cluster/transport/grpc/connect.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { systemTimer } from "../measure/time/timer.ts";
import { connectClients } from "../stores/cluster/cluster-clients.ts";
import { ClusterSpace } from "../stores/cluster/cluster-space.ts";
import { readClientCredentials } from "./credentials.ts";

/** Resolves to whether the space had records. Rejects with ClusterError or UsageError. */
export async function clearClusterSpace(
  addresses: readonly string[],
  space: string,
  tls: string | undefined,
): Promise<boolean> {
  const time = { clock: systemClock, timer: systemTimer };
  const credentials = readClientCredentials({ tls });
  const { connections, keyspace } = await connectClients(time, addresses, credentials);
  const [{ client }] = connections as [Connection];
  try {
    return await new ClusterSpace(space, keyspace).clearAbandoned(client);
  } finally {
    for (const connection of connections) connection.close();
  }
}
