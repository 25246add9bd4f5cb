// An in-process cluster as the target of a run. This file is imported lazily, so runs of a single
// engine do not load the cluster's modules.

import { keepsSiblings } from "../../cluster/keyspace.ts";
import type { StoreClient } from "../measure/store-client.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { checkRegisterHistory } from "../staleness/registers.ts";
import { type ClusterStore, ClusterStoreClient } from "../stores/cluster/cluster-client.ts";
import {
  computePromises,
  formatClusterNote,
  type MeasuredCluster,
} from "../stores/cluster/measured-cluster.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import { describeClusterForRows } from "./row-names.ts";
import {
  type CheckedStore,
  createSessionTarget,
  type RunTarget,
  type RunTargetOptions,
} from "./run-target.ts";

/**
 * Pairs a ringbench cluster with its staleness oracle. Only a linearizable keyspace has a
 * consistency guarantee to check.
 */
export function createCheckedCluster(
  getClient: () => StoreClient,
  oracle: StalenessOracle,
  { conflicts }: MeasuredCluster,
): CheckedStore {
  return {
    get client() {
      return getClient();
    },
    oracle,
    ...(conflicts === "linearizable" && {
      promise: { name: conflicts, check: checkRegisterHistory },
    }),
  };
}

/** Returns the parts of a cluster's description that depend on the R and W of a run. */
export function describeQuorum(run: PlannedRun, declaredName?: string) {
  const cluster = run.cluster!;
  return {
    ...describeClusterForRows(run, cluster, declaredName),
    promises: computePromises(cluster),
  };
}

/**
 * Creates the target for an in-process cluster, whose nodes have no network latency and never fail.
 */
export async function createInProcessTarget(options: RunTargetOptions): Promise<RunTarget> {
  const { run, clock, timer, dataDir } = options;
  const cluster = run.cluster!;
  // `isJudged: false` turns off the checks for stale reads and lost writes.
  const oracle =
    run.isJudged === false ? undefined : new StalenessOracle(clock, keepsSiblings(cluster));
  // Import lazily: the node code is a third of all modules, and is not needed if the nodes run in
  // other processes.
  const { createClusterModule } = await import("../stores/cluster/in-process-cluster.ts");
  const traceRequest = options.instrument?.traceLocalNodes();
  const engine = await loadMeasuredEngine(run.engine, run.engineSettings);
  const module = createClusterModule(engine, cluster, timer, oracle, traceRequest);
  const dir = options.kept?.dir ?? dataDir.emptyDir("run");
  const opened = createSessionTarget(module, { ...options, dir });
  let client: StoreClient | undefined;
  let setRequests: ClusterStore["setRequests"] | undefined;
  return {
    ...opened,
    beginsEmpty: true,
    checked: oracle && createCheckedCluster(() => client!, oracle, cluster),
    module: { ...module, ...describeClusterForRows(run, cluster, module.store?.engine) },
    open: async () => {
      const store = await opened.open(run.durability);
      client = new ClusterStoreClient(store.client, store.keyspace, cluster);
      setRequests = store.setRequests;
      return store;
    },
    switchQuorum: (next) => {
      setRequests!(next.cluster!);
      const notes = [formatClusterNote(engine.name, next.cluster!)];
      return { ...describeQuorum(next, engine.name), notes };
    },
  };
}
