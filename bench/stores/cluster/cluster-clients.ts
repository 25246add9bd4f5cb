// Connects the clients of a measurement to a running cluster.

import { ClusterError } from "../../../cluster/errors.ts";
import type { Keyspace } from "../../../cluster/keyspace.ts";
import {
  type Connection,
  type ConnectOptions,
  connect,
} from "../../../cluster/transport/grpc/connect.ts";
import { findClientCentreProblem } from "../../spec/topology.ts";
import { listClientCentres } from "./measured-cluster.ts";
import { createClientRuntime, type RealRuntimeDeps } from "./real-runtime.ts";
import { PeerEvents } from "./remote-cluster.ts";

/** The credentials that a client presents to a cluster or an agent. */
export type Credentials = Pick<ConnectOptions, "credentials" | "token">;

export interface ClientConnections {
  /** One connection for each data centre with clients. */
  readonly connections: readonly Connection[];
  readonly keyspace: Keyspace;
  readonly peers: PeerEvents;
}

/**
 * Rejects with the errors of `connect`.
 *
 * @param clientCentres by default, all data centres that have replicas
 */
export async function connectClients(
  deps: RealRuntimeDeps,
  addresses: readonly string[],
  credentials: Credentials = {},
  clientCentres?: readonly string[],
): Promise<ClientConnections> {
  const peers = new PeerEvents();
  const { onPeer } = peers;
  const createRuntime = (name: string) => createClientRuntime(name, deps);
  const first = await connect(createRuntime("client"), { addresses, onPeer, ...credentials });
  const keyspace = first.keyspaces[0]!;
  const { replicas } = keyspace;
  // A delay between data centres applies only to clients that are in one.
  const isPlain = listClientCentres({ replicas }).length === 1 && first.wanMs === 0;
  if (isPlain && !clientCentres) return { connections: [first], keyspace, peers };
  // The first connection only determines the data centres, and belongs to none of them.
  first.close();
  const problem = findClientCentreProblem(clientCentres, replicas);
  if (problem !== undefined) throw new ClusterError("CLUSTER_SETTINGS", problem);
  const connections: Connection[] = [];
  try {
    for (const dc of listClientCentres({ replicas, clientCentres })) {
      connections.push(
        await connect(createRuntime(`client-${dc}`), { addresses, dc, onPeer, ...credentials }),
      );
    }
    return { connections, keyspace, peers };
  } catch (error) {
    for (const connection of connections) connection.close();
    throw error;
  }
}
