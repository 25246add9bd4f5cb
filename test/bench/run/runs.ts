// Small planned runs for tests, with defaults that each test can override. A run's `offer` is its
// load model, and the default target, `sim`, is a simulated cluster in virtual time.

import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { awaitSingleRow, executeRealTimeTrial } from "../../../bench/run/execute-run.ts";
import type { MeasuredCluster } from "../../../bench/stores/cluster/measured-cluster.ts";
import type { Row } from "../../../reports/model/result.ts";

export function createClusterSpec(
  r: number,
  w: number,
  changes: Partial<MeasuredCluster> = {},
): MeasuredCluster {
  return {
    ...({ conflicts: "lww", sloppy: false, fanOut: "all", repair: "off", wanMs: 0 } as const),
    nodes: { dc1: 3 },
    replicas: { dc1: 3 },
    read: { count: r },
    write: { count: w },
    ...changes,
  };
}

export function createTestRun(
  cluster: MeasuredCluster,
  changes: Partial<PlannedRun> = {},
): PlannedRun {
  return {
    ...({ index: 0, repeat: 1, seed: 1, target: "sim", engine: "memory" } as const),
    engineSettings: {},
    ...({ durability: "os", cacheBytes: 2 ** 22, clients: 16, offer: { kind: "closed" } } as const),
    workload: {
      name: "write-read",
      records: 160,
      operations: 2000,
      warmupOperations: 0,
      valueBytes: 100,
      properties: {},
    },
    cluster,
    faults: [],
    ...changes,
  };
}

/** Executes a trial that consists of a single run. */
export function executeRun(
  run: PlannedRun,
  ...args: Parameters<typeof executeRealTimeTrial> extends [unknown, ...infer Others]
    ? Others
    : never
): Promise<Row> {
  return awaitSingleRow(executeRealTimeTrial({ runs: [run] }, ...args));
}
