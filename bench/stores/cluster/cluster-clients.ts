// Connects the clients of a measurement to a running cluster.

import type { Keyspace } from "../../../cluster/keyspace.ts";
import {
  type Connection,
  type ConnectOptions,
  connect,
} from "../../../cluster/transport/grpc/connect.ts";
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

/** Rejects with the errors of `connect`. */
export async function connectClients(
  deps: RealRuntimeDeps,
  addresses: readonly string[],
  credentials: Credentials = {},
): Promise<ClientConnections> {
  const peers = new PeerEvents();
  const { onPeer } = peers;
  const createRuntime = (name: string) => createClientRuntime(name, deps);
  const first = await connect(createRuntime("client"), { addresses, onPeer, ...credentials });
  const keyspace = first.keyspaces[0]!;
  const centres = listClientCentres(keyspace.replicas);
  // A delay between data centres applies only to clients that are in one.
  if (centres.length === 1 && first.wanMs === 0) return { connections: [first], keyspace, peers };
  // The first connection only determines the data centres, and belongs to none of them.
  first.close();
  const connections: Connection[] = [];
  try {
    for (const dc of centres) {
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
