// Helpers that open small clusters in a temporary directory, and run YCSB on them.

import { type RunOptions, type RunOutcome, runPhase } from "../../../bench/measure/phase.ts";
import type { MeasuredStore } from "../../../bench/measure/store.ts";
import { systemTimer, type Timer } from "../../../bench/measure/time/timer.ts";
import { createClusterModule } from "../../../bench/stores/cluster/in-process-cluster.ts";
import type { MeasuredCluster } from "../../../bench/stores/cluster/measured-cluster.ts";
import type { Durability } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../../workloads/ycsb/presets.ts";
import { inTempDir } from "../../engines/support/stores.ts";

export const CLUSTER: MeasuredCluster = {
  nodes: { dc1: 3 },
  replicas: { dc1: 3 },
  sloppy: false,
  wanMs: 0,
  read: { count: 2 },
  write: { count: 2 },
  conflicts: "dvv",
  fanOut: "all",
  repair: "background",
};

export type OpenCluster = Awaited<ReturnType<ReturnType<typeof createClusterModule>["open"]>>;

export interface OpenClusterOptions {
  readonly dir: string;
  readonly changes?: Partial<MeasuredCluster>;
  readonly durability?: Durability;
  readonly errorIfMissing?: boolean;
  readonly timer?: Timer;
}

export async function openCluster(options: OpenClusterOptions): Promise<OpenCluster> {
  const { dir, changes = {}, durability = "os", errorIfMissing = false } = options;
  const memory = await loadEngine("memory");
  const module = createClusterModule(
    memory,
    { ...CLUSTER, ...changes },
    options.timer ?? systemTimer,
  );
  const writeGrouping = "tick";
  return module.open(completeOptions({ dir, durability, errorIfMissing, writeGrouping }));
}

/** Opens a cluster in a temporary directory, calls `use`, and always closes the cluster. */
export function withCluster<T>(
  options: Omit<OpenClusterOptions, "dir">,
  use: (cluster: OpenCluster) => Promise<T>,
): Promise<T> {
  return inTempDir(async (dir) => {
    const cluster = await openCluster({ ...options, dir });
    try {
      return await use(cluster);
    } finally {
      await cluster.close();
    }
  });
}

export function createYcsbWorkload(preset: string, ...more: string[]): CoreWorkload {
  const sizes = ["recordcount=150", "operationcount=400", "fieldcount=3", "fieldlength=20"];
  const overrides = [...toPresetOverrides(findPreset(preset)), ...sizes, ...more];
  return new CoreWorkload(resolveProperties([], overrides), { name: preset });
}

export function runYcsbPhase(
  cluster: OpenCluster,
  workload: CoreWorkload,
  name: "load" | "run",
  clients: number,
): Promise<RunOutcome> {
  const options: RunOptions<MeasuredStore> = {
    engine: cluster,
    workload,
    phase: name,
    // The load model: a closed or an open loop.
    offer: { kind: "closed" },
    clients,
    operations: name === "load" ? 0 : workload.operationCount,
    warmupOperations: 0,
    latency: true,
    notFoundFails: true,
    clock: systemClock,
    timer: systemTimer,
    signal: new AbortController().signal,
  };
  return runPhase(options);
}

export function countByOperation({ perOperation }: RunOutcome): Record<string, number> {
  return Object.fromEntries(perOperation.map(({ operation, count }) => [operation, count]));
}
