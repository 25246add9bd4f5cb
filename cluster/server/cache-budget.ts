// Divides the memory for caches and write buffers among the stores of a node.

import type { NodeConfig } from "./node-config.ts";

/** The shares of a keyspace's data and of any other store: a key index, the hints or the votes. */
const DATA_SHARES = 13;
const OTHER_SHARES = 1;
/** The hints, and the votes on the ring. */
const SHARED_STORES = 2;

type CacheSettings = Pick<NodeConfig, "cacheBytes"> & {
  readonly nodeCacheBytes?: number;
  readonly keyspaces: readonly { readonly conflicts?: string }[];
};

/** Returns the memory of each store of a keyspace's data, and of each other store. */
export function divideCacheBytes({ cacheBytes, nodeCacheBytes, keyspaces }: CacheSettings) {
  if (nodeCacheBytes === undefined) return { dataBytes: cacheBytes, otherBytes: cacheBytes };
  const indexes = keyspaces.filter(({ conflicts }) => conflicts !== "linearizable").length;
  const shares = keyspaces.length * DATA_SHARES + (indexes + SHARED_STORES) * OTHER_SHARES;
  const shareBytes = Math.floor(nodeCacheBytes / shares);
  return { dataBytes: DATA_SHARES * shareBytes, otherBytes: OTHER_SHARES * shareBytes };
}
