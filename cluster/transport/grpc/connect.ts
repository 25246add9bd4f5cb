// Connects a client to a cluster of processes. It needs one address, and learns the others.

import { type ChannelCredentials, credentials as grpcCredentials } from "@grpc/grpc-js";
import type { ClientOptions, ClientRuntime } from "../../client/options.ts";
import { ClusterClient } from "../../client.ts";
import { ClusterError } from "../../errors.ts";
import { createKeyspace, type Keyspace } from "../../keyspace.ts";
import { decodeOwnership, encodeOwnership, type Ownership } from "../../ownership/ownership.ts";
import type { Turns } from "../local.ts";
import { dialWith, secretsOf } from "./dial.ts";
import { GrpcNetwork, type GrpcNetworkParts, splitAddress } from "./network.ts";

export interface ConnectOptions
  extends Pick<ClientOptions, "dc" | "route" | "timeoutMs" | "attemptTimeoutMs" | "attemptsMax"> {
  /**
   * One or more `HOST:PORT`, of which the first that answers is used. With `CLUSTER@HOST:PORT`,
   * nodes of other clusters refuse.
   */
  readonly addresses: readonly string[];
  readonly credentials?: ChannelCredentials;
  readonly token?: string;
  /** Called when a node becomes reachable or unreachable. */
  readonly onPeer?: GrpcNetworkParts["onPeer"];
}

export interface Connection {
  readonly client: ClusterClient;
  readonly keyspaces: readonly Keyspace[];
  /** The number of nodes on the ring when the client connected. */
  readonly nodes: number;
  close(): void;
}

/**
 * Rejects with ClusterError: CLUSTER_REFUSED when a node refuses this client, CLUSTER_UNAVAILABLE
 * when none answers, CLUSTER_SETTINGS.
 */
export async function connect(
  runtime: Omit<ClientRuntime, "network"> & { readonly turns: Turns },
  options: ConnectOptions,
): Promise<Connection> {
  const {
    addresses,
    credentials = grpcCredentials.createInsecure(),
    token,
    onPeer,
    ...rest
  } = options;
  const { nodeId, clock, turns } = runtime;
  const welcomed = Promise.withResolvers<string>();
  // The client accepts any cluster until a node has answered.
  const self = { cluster: "", node: nodeId, address: "", sinceMs: Math.floor(clock.wallMs()) };
  const network = new GrpcNetwork({
    ...runtime,
    self,
    turns,
    dial: dialWith(credentials, secretsOf(token)),
    onRefused: () => {},
    ...(onPeer === undefined ? {} : { onPeer }),
    onWelcome: welcomed.resolve,
  });
  try {
    await meetAny(addresses, ({ cluster, address }) => {
      self.cluster = cluster;
      return network.meet(address);
    });
    const { ownership, keyspaces, isReadOnly }: Welcome = decodeWelcome(await welcomed.promise);
    const { cluster, ring } = ownership;
    // From now on it accepts only this one, since another may serve at the same addresses later.
    self.cluster = cluster;
    const client = new ClusterClient(
      { ...runtime, network },
      { ...rest, cluster, ring, keyspaces, isReadOnly },
    );
    client.useOwnership(ownership);
    const close = (): void => {
      client.close();
      network.close();
    };
    return { client, keyspaces, nodes: ring.nodes.length, close };
  } catch (error) {
    network.close();
    throw error;
  }
}

async function meetAny(
  addresses: readonly string[],
  meet: (place: ReturnType<typeof splitAddress>) => Promise<unknown>,
): Promise<void> {
  const reasons: ClusterError[] = [];
  for (const address of addresses) {
    try {
      await meet(splitAddress(address));
      return;
    } catch (error) {
      reasons.push(error as ClusterError);
    }
  }
  const code =
    reasons.find((each) => each.code === "CLUSTER_REFUSED")?.code ?? "CLUSTER_UNAVAILABLE";
  throw new ClusterError(code, reasons.map(({ message }) => message).join("; "));
}

/** The first message of a node to a client: all that it needs to choose coordinators by itself. */
interface Welcome {
  readonly ownership: Ownership;
  readonly keyspaces: readonly Keyspace[];
  /** Whether the client may only read. */
  readonly isReadOnly: boolean;
}

export function encodeWelcome({ ownership, ...rest }: Welcome): string {
  return JSON.stringify({ ownership: encodeOwnership(ownership), ...rest });
}

/** @throws ClusterError CLUSTER_MESSAGE for text from another program or version */
function decodeWelcome(text: string): Welcome {
  try {
    const { ownership, keyspaces, isReadOnly } = JSON.parse(text);
    return {
      ownership: decodeOwnership(ownership),
      isReadOnly,
      keyspaces: keyspaces.map(createKeyspace),
    };
  } catch (error) {
    const why = (error as Error).message;
    throw new ClusterError("CLUSTER_MESSAGE", `the node's welcome cannot be read: ${why}`);
  }
}
