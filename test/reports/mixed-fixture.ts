// Synthetic runs of the same workload on a mix of store kinds: an engine, a cluster and Redis.

import type { ClusterSettings, Row } from "../../reports/model/result.ts";
import { makeRow } from "./fixture.ts";

export const CLUSTER: ClusterSettings = {
  nodes: 3,
  n: 3,
  level: "QUORUM",
  conflicts: "dvv",
  fanOut: "all",
  repair: "background",
};

export function makeRedisCluster(writes: string, n = 3): ClusterSettings {
  return { nodes: n, n, reads: "primary", writes, conflicts: "lww" };
}

/** Returns three runs whose throughputs are 2 % apart. */
export function makeThreeRuns(
  engine: string,
  opsPerSec: number,
  overrides: Partial<Row> = {},
): Row[] {
  return [1, 2, 3].map((run) => {
    const rate = opsPerSec * (1 + 0.02 * (run - 2));
    return makeRow({ engine, run, opsPerSec: rate, intervals: 3, over: overrides });
  });
}

/** The throughput of each store, in operations per second. */
export interface MixedRates {
  readonly engine?: number;
  readonly cluster?: number;
  readonly redis?: number;
}

/**
 * Returns three runs of each store; `overrides` applies only to Redis. In the cluster's name,
 * "x3 n3" means 3 nodes and 3 replicas per key.
 */
export function makeMixedRows(rates: MixedRates, overrides: Partial<Row> = {}): Row[] {
  const { engine = 100_000, cluster = 2000, redis = 8000 } = rates;
  return [
    ...makeThreeRuns("lsm", engine, { target: "engine" }),
    ...makeThreeRuns("lsm x3 n3 QUORUM processes", cluster, {
      target: "processes",
      cluster: CLUSTER,
    }),
    ...makeThreeRuns("redis", redis, {
      target: "store",
      cluster: makeRedisCluster("async"),
      ...overrides,
    }),
  ];
}
