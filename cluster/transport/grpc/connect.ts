// Connects a client to a cluster of processes. One node's address is enough: the client discovers
// the other nodes from it. The runtime's `turns` schedules callbacks on the event loop.

import { type ChannelCredentials, credentials as grpcCredentials } from "@grpc/grpc-js";
import { type ClientOptions, type ClientRuntime, scaleTimeouts } from "../../client/options.ts";
import { ClusterClient } from "../../client.ts";
import { ClusterError } from "../../errors.ts";
import { createKeyspace, type Keyspace } from "../../keyspace.ts";
import { decodeOwnership, encodeOwnership, type Ownership } from "../../ownership/ownership.ts";
import type { Turns } from "../local.ts";
import { findNodeCentre, type Wan, WanNetwork } from "../wan.ts";
import { AdminClient } from "./admin-client.ts";
import { createDialler, createTokenSecrets } from "./dial.ts";
import { GrpcNetwork, type GrpcNetworkParts, splitAddress } from "./network.ts";

export interface ConnectOptions
  extends Pick<ClientOptions, "dc" | "route" | "timeoutMs" | "attemptTimeoutMs" | "attemptsMax"> {
  /**
   * One or more `HOST:PORT` addresses; the first that responds is used. With `CLUSTER@HOST:PORT`,
   * nodes of other clusters refuse the connection.
   */
  readonly addresses: readonly string[];
  readonly credentials?: ChannelCredentials;
  readonly token?: string;
  /** Called when a node becomes reachable or unreachable. */
  readonly onPeer?: GrpcNetworkParts["onPeer"];
}

/** `Wan` has the artificial delays between the cluster's data centres, which are usually 0. */
export interface Connection extends Wan {
  readonly client: ClusterClient;
  readonly keyspaces: readonly Keyspace[];
  /** The number of nodes on the ring when the client connected. */
  readonly nodes: number;
  /**
   * Connects to each node of that ring, and resolves to those that it cannot reach. A
   * node that does not respond takes 3 s.
   */
  findUnreachableNodes(): Promise<readonly { readonly id: string; readonly reason: string }[]>;
  /**
   * Returns a client for each node of that ring, which the caller must close. Returns none if the
   * address of a node is unknown.
   */
  createAdminClients(): AdminClient[];
  close(): void;
}

/**
 * Rejects with ClusterError: CLUSTER_REFUSED if a node refuses this client, CLUSTER_UNAVAILABLE if
 * no node responds, or CLUSTER_SETTINGS for invalid options.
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
  // The client accepts any cluster until a node has responded.
  const self = { cluster: "", node: nodeId, address: "", sinceMs: Math.floor(clock.wallMs()) };
  const network = new GrpcNetwork({
    ...runtime,
    self,
    turns,
    dial: createDialler(credentials, createTokenSecrets(token)),
    onRefused: () => {},
    ...(onPeer === undefined ? {} : { onPeer }),
    onWelcome: welcomed.resolve,
  });
  try {
    await connectToAny(addresses, ({ cluster, address }) => {
      self.cluster = cluster;
      return network.connect(address);
    });
    const welcome = decodeWelcome(await welcomed.promise);
    const { ownership, keyspaces, isReadOnly, ...delays } = welcome;
    const { cluster, ring } = ownership;
    // From now on accept only this cluster, because another may later run at the same addresses.
    self.cluster = cluster;
    const wan = createClientWan({ ...runtime, network }, welcome, rest.dc);
    const client = new ClusterClient(
      { ...runtime, network: wan ?? network },
      scaleTimeouts({ ...rest, cluster, ring, keyspaces, isReadOnly }, delays.wanMs),
    );
    client.useOwnership(ownership);
    const close = (): void => {
      client.close();
      wan?.close();
      network.close();
    };
    const findUnreachableNodes = async () => {
      const attempts = await Promise.allSettled(ring.nodes.map(({ id }) => network.reach(id)));
      return attempts.flatMap((attempt, i) => {
        if (attempt.status === "fulfilled") return [];
        return [{ id: ring.nodes[i]!.id, reason: (attempt.reason as ClusterError).message }];
      });
    };
    const createAdminClients = () => {
      const known = ring.nodes.flatMap(({ id }) => network.getAddress(id) ?? []);
      return (known.length < ring.nodes.length ? [] : known).map((address) => {
        return new AdminClient(`${cluster}@${address}`, () => clock.wallMs(), credentials, token);
      });
    };
    const nodes = ring.nodes.length;
    return { client, keyspaces, nodes, ...delays, findUnreachableNodes, createAdminClients, close };
  } catch (error) {
    network.close();
    throw error;
  }
}

/** Returns undefined if nothing is delayed: a client without a data centre is near every node. */
function createClientWan(
  runtime: ClientRuntime,
  { ownership, wanMs, wanPairsMs }: Welcome,
  dc: string | undefined,
): WanNetwork | undefined {
  if (wanMs === 0 || dc === undefined) return undefined;
  const findCentre = (node: string) => findNodeCentre(ownership, node);
  return new WanNetwork({ ...runtime, wanMs, wanPairsMs, dc, isClient: true, findCentre });
}

async function connectToAny(
  addresses: readonly string[],
  connectTo: (target: ReturnType<typeof splitAddress>) => Promise<unknown>,
): Promise<void> {
  const reasons: ClusterError[] = [];
  for (const address of addresses) {
    try {
      await connectTo(splitAddress(address));
      return;
    } catch (error) {
      reasons.push(error as ClusterError);
    }
  }
  throw combineErrors(reasons);
}

function combineErrors(reasons: readonly ClusterError[]): ClusterError {
  const code =
    reasons.find((reason) => reason.code === "CLUSTER_REFUSED")?.code ?? "CLUSTER_UNAVAILABLE";
  return new ClusterError(code, reasons.map(({ message }) => message).join("; "));
}

export interface ClusterLayout extends Welcome {
  /** The address of each node, as `CLUSTER@HOST:PORT`. */
  readonly addresses: ReadonlyMap<string, string>;
}

/**
 * Fetches the ring, the keyspaces and the addresses of the nodes. It tries all addresses at once,
 * so that a frozen node delays nothing. Rejects like `connect`.
 */
export async function fetchClusterLayout(
  runtime: Parameters<typeof connect>[0],
  options: Pick<ConnectOptions, "addresses" | "credentials" | "token">,
): Promise<ClusterLayout> {
  const { credentials = grpcCredentials.createInsecure(), token } = options;
  const dial = createDialler(credentials, createTokenSecrets(token));
  const closers: (() => void)[] = [];
  const sinceMs = Math.floor(runtime.clock.wallMs());
  const attempts = options.addresses.map(splitAddress).map(async ({ cluster, address }) => {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const network = new GrpcNetwork({
      ...runtime,
      self: { cluster, node: runtime.nodeId, address: "", sinceMs },
      dial: (...args) => {
        const cancel = dial(...args);
        // Closing a network does not end a handshake, which would keep the process alive.
        closers.push(cancel);
        return cancel;
      },
      onRefused: () => {},
      onWelcome: resolve,
      onPeer: (_, isReachable) => {
        if (!isReachable) reject(new ClusterError("CLUSTER_UNAVAILABLE", `${address} has stopped`));
      },
    });
    closers.push(() => network.close());
    network.connect(address).catch(reject);
    const welcome = decodeWelcome(await promise);
    const { cluster: name } = welcome.ownership;
    const addresses = new Map(network.addresses.map((it) => [it.id, `${name}@${it.address}`]));
    return { ...welcome, addresses };
  });
  try {
    return await Promise.any(attempts);
  } catch (error) {
    throw combineErrors((error as AggregateError).errors);
  } finally {
    for (const close of closers) close();
  }
}

/**
 * A node's first message to a client: everything the client needs to choose coordinators itself.
 */
interface Welcome extends Wan {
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
    const { ownership, keyspaces, isReadOnly, wanMs, wanPairsMs } = JSON.parse(text);
    if (!Number.isFinite(wanMs) || wanMs < 0) throw new Error(`invalid wanMs ${wanMs}`);
    return {
      ownership: decodeOwnership(ownership),
      isReadOnly,
      wanMs,
      ...(wanPairsMs && { wanPairsMs }),
      keyspaces: keyspaces.map(createKeyspace),
    };
  } catch (error) {
    const why = (error as Error).message;
    throw new ClusterError("CLUSTER_MESSAGE", `cannot decode the node's welcome message: ${why}`);
  }
}
