// An in-process cluster as the target of a run. This file is imported lazily, so runs of a single
// engine do not load the cluster's modules.

import type { StoreClient } from "../measure/store-client.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { judgeRegisters } from "../staleness/registers.ts";
import { AskingClient } from "../stores/cluster-client.ts";
import { keepsSiblings, type MeasuredCluster } from "../stores/measured-cluster.ts";
import { loadMeasured } from "../stores/measured-engine.ts";
import { rowNames } from "./row-names.ts";
import {
  type JudgedStore,
  openedTarget,
  type RunTarget,
  type RunTargetParts,
} from "./run-target.ts";

/**
 * Pairs a ringbench cluster with its staleness oracle. Only a linearizable keyspace has a
 * consistency guarantee to check.
 */
export function judgedCluster(
  clientNow: () => StoreClient,
  oracle: StalenessOracle,
  { conflicts }: MeasuredCluster,
): JudgedStore {
  return {
    get client() {
      return clientNow();
    },
    oracle,
    ...(conflicts === "linearizable" && { promise: { name: conflicts, judge: judgeRegisters } }),
  };
}

/**
 * Creates the target for an in-process cluster, whose nodes have no network latency and never fail.
 */
export async function inProcessTarget(parts: RunTargetParts): Promise<RunTarget> {
  const { run, clock, timer, dataDir } = parts;
  const cluster = run.cluster!;
  const oracle =
    run.isJudged === false ? undefined : new StalenessOracle(clock, keepsSiblings(cluster));
  // Import lazily: the node code is a third of all modules, and is not needed if the nodes run in
  // other processes.
  const { clusterModule } = await import("../stores/in-process-cluster.ts");
  const module = clusterModule(await loadMeasured(run.engine), cluster, timer, oracle);
  const opened = openedTarget(module, { ...parts, dir: dataDir.emptyDir("run") });
  let client: StoreClient | undefined;
  return {
    ...opened,
    judged: oracle && judgedCluster(() => client!, oracle, cluster),
    module: { ...module, ...rowNames(run, cluster) },
    open: async () => {
      const store = await opened.open(run.durability);
      client = new AskingClient(store.client, store.keyspace, cluster);
      return store;
    },
  };
}
