// Wraps a cluster that runs in other processes as a store that can be measured.

import type { Keyspace } from "../../cluster/keyspace.ts";
import type { Connection } from "../../cluster/transport/grpc/connect.ts";
import type { Capabilities } from "../../engines/engine.ts";
import type { OtherMeasured, StoreModule, WatchedEvent } from "../measure/store.ts";
import type { StalenessOracle } from "../staleness/oracle.ts";
import { ringbenchVersion } from "../system/package-info.ts";
import { AskingClient } from "./cluster-client.ts";
import {
  clusterLabel,
  clusterSettings,
  type MeasuredCluster,
  totalOf,
} from "./measured-cluster.ts";
import { measuredElsewhere } from "./measured-elsewhere.ts";

/** Converts lost and restored connections to nodes into events of the store. */
export class PeerEvents {
  onEvent: (event: WatchedEvent) => void = () => {};
  readonly #away = new Map<string, number>();
  #count = 0;

  /** Callback for `connect`. */
  readonly onPeer = (node: string, isThere: boolean): void => {
    if (!isThere && this.#away.has(node)) return;
    const id = isThere ? this.#away.get(node) : ++this.#count;
    if (id === undefined) return;
    if (isThere) this.#away.delete(node);
    else this.#away.set(node, id);
    const phase = isThere ? "end" : "begin";
    this.onEvent({ kind: "node-away", phase, id, detail: `this client cannot reach ${node}` });
  };
}

/**
 * @param connections one for each data centre with clients (`clientCentres`).
 * @param cluster settings for requests, with the running cluster's node count, N and conflict mode.
 */
export function remoteClusterModule(
  connections: readonly Connection[],
  keyspace: Keyspace,
  cluster: MeasuredCluster,
  peers: PeerEvents,
  oracle?: StalenessOracle,
): StoreModule<OtherMeasured> {
  const supports = supportsOf(keyspace);
  return {
    name: clusterLabel("cluster", cluster),
    version: ringbenchVersion,
    supports,
    notes: [`${totalOf(cluster.nodes)} nodes, each in its own process, accessed over gRPC streams`],
    cluster: clusterSettings(cluster),
    open: async ({ onEvent }) => {
      // The cast is safe: the run's event listeners accept any kind of event, not only engine
      // events.
      peers.onEvent = onEvent as (event: WatchedEvent) => void;
      return measuredElsewhere({
        supports,
        oracle,
        clients: () => connections.map(({ client }) => new AskingClient(client, keyspace, cluster)),
        close: async () => {
          for (const connection of connections) connection.close();
        },
      });
    },
  };
}

function supportsOf({ conflicts, durability, keyBytesMax, valueBytesMax }: Keyspace): Capabilities {
  return {
    durability: [durability],
    scan: conflicts !== "linearizable",
    snapshot: false,
    scanIsolation: false,
    atomicBatch: false,
    synchronous: false,
    verify: false,
    checkpoint: false,
    compact: false,
    verifiesReads: true,
    persistent: true,
    minKeyBytes: 0,
    maxKeyBytes: keyBytesMax,
    maxValueBytes: valueBytesMax,
  };
}
