// Adapts a ringbench cluster client to the StoreClient interface, with the request settings of a
// run.

import type { ReadOptions, WriteOptions } from "../../../cluster/client/options.ts";
import type { ClusterClient } from "../../../cluster/client.ts";
import { ClusterError, type ClusterErrorCode } from "../../../cluster/errors.ts";
import { type Keyspace, keepsSiblings } from "../../../cluster/keyspace.ts";
import type { NonEngineStore } from "../../measure/store.ts";
import type { Found, FoundRange, StoreClient } from "../../measure/store-client.ts";
import type { ClusterSpace } from "./cluster-space.ts";
import { getReadMode, type MeasuredCluster } from "./measured-cluster.ts";

const FATAL_CODES: ReadonlySet<string> = new Set<ClusterErrorCode>([
  "CLUSTER_SETTINGS",
  "CLUSTER_KEYSPACE",
  "CLUSTER_CONTEXT",
  "CLUSTER_MESSAGE",
  "CLUSTER_CLOSED",
]);
const READ_ALL_REPLICAS: ReadOptions = {
  consistency: { level: "ALL" },
  mode: { fanOut: "all", digests: false },
};

/** Settings of the requests. */
export type ClusterRequestSettings = Pick<
  MeasuredCluster,
  "read" | "write" | "fanOut" | "repair" | "hedge" | "digests"
>;

/** A ringbench cluster as a measured store. */
export interface ClusterStore extends NonEngineStore {
  /** Changes the requests of all later phases. */
  setRequests(settings: ClusterRequestSettings): void;
}

export class ClusterStoreClient implements StoreClient {
  /** Whether writes must carry the causal context of an earlier read. */
  readonly wantsContext: boolean;
  readonly isLinearizable: boolean;
  readonly compareAndSet?: NonNullable<StoreClient["compareAndSet"]>;
  readonly #client: ClusterClient;
  readonly #keyspace: string;
  readonly #space: ClusterSpace | undefined;
  readonly #readOptions: ReadOptions;
  readonly #readAllOptions: ReadOptions;
  readonly #writeOptions: WriteOptions;

  /** @param space confines all requests; without it, keys are sent as they are */
  constructor(
    client: ClusterClient,
    { conflicts, name }: Keyspace,
    cluster: ClusterRequestSettings,
    space?: ClusterSpace,
  ) {
    const { read, write } = cluster;
    const isLinearizable = conflicts === "linearizable";
    this.#client = client;
    this.#keyspace = name;
    this.#space = space;
    this.isLinearizable = isLinearizable;
    this.wantsContext = keepsSiblings({ conflicts });
    this.#readOptions = isLinearizable ? {} : { consistency: read, mode: getReadMode(cluster) };
    this.#readAllOptions = isLinearizable ? {} : READ_ALL_REPLICAS;
    this.#writeOptions = isLinearizable ? {} : { consistency: write };
    if (!isLinearizable) return;
    this.compareAndSet = async (key, expected, value) => {
      space?.noteWrite(key);
      return (await client.compareAndSet(name, this.#toStoredKey(key), expected, value)).isSwapped;
    };
  }

  get(key: Uint8Array): Promise<Found> {
    return this.#client.get(this.#keyspace, this.#toStoredKey(key), this.#readOptions);
  }

  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#client.get(this.#keyspace, this.#toStoredKey(key), this.#readAllOptions);
  }

  put(key: Uint8Array, value: Uint8Array, context?: Uint8Array): Promise<Found> {
    this.#space?.noteWrite(key);
    const options = this.#buildWriteOptions(context);
    return this.#client.put(this.#keyspace, this.#toStoredKey(key), value, options);
  }

  delete(key: Uint8Array, context?: Uint8Array): Promise<Found> {
    // The benchmark has already read the key and counted that read, so the client must not read it
    // again.
    return this.#client.delete(this.#keyspace, this.#toStoredKey(key), {
      ...this.#buildWriteOptions(context),
      blind: true,
    });
  }

  scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    const space = this.#space;
    const range = space?.toRange(from, limit) ?? { from, pageKeys: limit };
    const page = this.#client.scanPage(this.#keyspace, range, this.#readOptions);
    return space === undefined ? page : page.then((found) => space.removePrefixes(found));
  }

  codeOf(error: unknown): string | undefined {
    return error instanceof ClusterError ? error.code : undefined;
  }

  isFatal(code: string): boolean {
    return FATAL_CODES.has(code);
  }

  #toStoredKey(key: Uint8Array): Uint8Array {
    return this.#space?.addPrefix(key) ?? key;
  }

  #buildWriteOptions(context: Uint8Array | undefined): WriteOptions {
    return context === undefined ? this.#writeOptions : { ...this.#writeOptions, context };
  }
}
