// Wraps a cluster that runs in other processes as a store that can be measured.

import type { Keyspace } from "../../../cluster/keyspace.ts";
import type { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import type { Connection } from "../../../cluster/transport/grpc/connect.ts";
import type { Capabilities } from "../../../engines/engine.ts";
import type { NodeCounters } from "../../measure/record/node-counters.ts";
import type { StoreModule, WatchedEvent } from "../../measure/store.ts";
import type { StalenessOracle } from "../../staleness/oracle.ts";
import { getRingbenchVersion } from "../../system/package-info.ts";
import { createExternalMeasuredStore, SERVED_CAPABILITIES } from "../external-store.ts";
import {
  type ClusterRequestSettings,
  type ClusterStore,
  ClusterStoreClient,
} from "./cluster-client.ts";
import type { ClusterSpace } from "./cluster-space.ts";
import {
  computePromises,
  formatClusterLabel,
  listClientCentres,
  type MeasuredCluster,
  sumCentreCounts,
  toClusterSettings,
} from "./measured-cluster.ts";

/** Converts lost and restored connections to nodes into events of the store. */
export class PeerEvents {
  onEvent: (event: WatchedEvent) => void = () => {};
  readonly #outageIdByNode = new Map<string, number>();
  #lastOutageId = 0;

  /** Callback for `connect`. */
  readonly onPeer = (node: string, isConnected: boolean): void => {
    if (!isConnected && this.#outageIdByNode.has(node)) return;
    const id = isConnected ? this.#outageIdByNode.get(node) : ++this.#lastOutageId;
    if (id === undefined) return;
    if (isConnected) this.#outageIdByNode.delete(node);
    else this.#outageIdByNode.set(node, id);
    const phase = isConnected ? "end" : "begin";
    this.onEvent({ kind: "node-away", phase, id, detail: `this client cannot reach ${node}` });
  };
}

/** A node that is this late reports nothing, so that a frozen one hardly delays a run. */
const STATUS_TIMEOUT_MS = 2000;

/** Reads the counters of nodes, until it is closed. */
export interface CounterSource {
  readonly read: () => Promise<NodeCounters>;
  readonly close?: () => void;
}

/** Reads the counters of a running cluster from the status of each node. */
export async function connectCounterSource(connection: Connection): Promise<CounterSource> {
  const admins = connection.createAdminClients();
  const readNode = async (admin: AdminClient): Promise<NodeCounters[number]> => {
    const { activity, cpu } = (await admin.status(STATUS_TIMEOUT_MS).catch(() => undefined)) ?? {};
    return { ...(activity && { activity }), ...(cpu && { cpu }) };
  };
  const read = () => Promise.all(admins.map(readNode));
  const close = () => {
    for (const admin of admins.splice(0)) admin.close();
  };
  // The first calls connect, which must not delay measured requests.
  if ((await read()).some(({ activity }) => activity === undefined)) close();
  return { read, close };
}

interface RemoteOptions {
  /** Absent if the run has the keyspace to itself. */
  readonly space?: ClusterSpace | undefined;
  readonly oracle?: StalenessOracle | undefined;
  /** It is closed with the store. */
  readonly counters?: CounterSource | undefined;
}

/**
 * @param connections one for each data centre with clients (`listClientCentres`).
 * @param cluster settings for requests, with the running cluster's node count, N and conflict mode.
 */
export function createRemoteClusterModule(
  connections: readonly Connection[],
  keyspace: Keyspace,
  cluster: MeasuredCluster,
  peers: PeerEvents,
  { space, oracle, counters }: RemoteOptions = {},
): StoreModule<ClusterStore> {
  const supports = computeCapabilities(keyspace, space?.prefixBytes ?? 0);
  return {
    name: formatClusterLabel("cluster", cluster),
    store: { engine: "cluster" },
    version: getRingbenchVersion,
    supports,
    notes: [
      `${sumCentreCounts(cluster.nodes)} nodes, each in its own ` +
        "process, accessed over gRPC streams",
    ],
    cluster: toClusterSettings(cluster),
    promises: computePromises(cluster),
    open: async ({ onEvent }) => {
      // The cast is safe: the run's event listeners accept any kind of event, not only engine
      // events.
      peers.onEvent = onEvent as (event: WatchedEvent) => void;
      let requests: ClusterRequestSettings = cluster;
      const store = createExternalMeasuredStore({
        supports,
        oracle,
        centres: listClientCentres({ ...cluster, replicas: keyspace.replicas }),
        clients: () =>
          connections.map(
            ({ client }) => new ClusterStoreClient(client, keyspace, requests, space),
          ),
        close: async () => {
          for (const connection of connections) connection.close();
          counters?.close?.();
        },
      });
      const setRequests = (settings: ClusterRequestSettings) => {
        requests = settings;
      };
      return { ...store, setRequests, readNodeCounters: counters?.read };
    },
  };
}

function computeCapabilities(
  { conflicts, durability, keyBytesMax, valueBytesMax }: Keyspace,
  prefixBytes: number,
): Capabilities {
  return {
    ...SERVED_CAPABILITIES,
    durability: [durability],
    scan: conflicts !== "linearizable",
    maxKeyBytes: keyBytesMax - prefixBytes,
    maxValueBytes: valueBytesMax,
  };
}
