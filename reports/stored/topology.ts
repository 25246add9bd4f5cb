// Names the distances between the data centres of a cluster, and where its clients are.

import type { ClusterSettings } from "../model/result.ts";

type Distances = Pick<ClusterSettings, "wanMs"> & {
  readonly wanPairsMs?: Readonly<Record<string, number>> | undefined;
};

/** Returns `40 ms` or `a-b 2 ms, a-c 70 ms, b-c 70 ms`; undefined if there is no distance. */
export function formatDistances({ wanMs, wanPairsMs }: Distances): string | undefined {
  if (!wanMs) return undefined;
  const pairs = Object.entries(wanPairsMs ?? {}).map(([pair, ms]) => `${pair} ${ms} ms`);
  return pairs.length === 0 ? `${wanMs} ms` : pairs.join(", ");
}

/** Returns undefined if every data centre with replicas has clients. */
export function formatClientCentres(cluster: {
  readonly clientCentres?: readonly string[] | undefined;
}): string | undefined {
  return cluster.clientCentres && `clients in ${cluster.clientCentres.join("+")}`;
}
