// Lets `quorum` measure the consistency levels of a running Cassandra. Its levels mean the same as
// ours, so its runs describe a cluster with its replicas, and get their advice from the same code.

import type { CassandraCluster } from "../../../addon-stores.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { inspectStore } from "../store-address.ts";
import { checkStore } from "../store-target.ts";

export async function inspectCassandra(
  address: string,
  isDryRun: boolean,
): Promise<CassandraCluster> {
  await checkStore({ address, replicas: 0 });
  if (isDryRun) return { address, replicas: { dc: 3 }, version: "", durability: "os" };
  const { store } = await inspectStore(address);
  const { version, durability, replication } = store;
  return { address, replicas: replication!, version, durability };
}

/** In one data centre, the default levels are every R and W. Several get the usual search. */
export function describeCassandra({ replicas }: CassandraCluster) {
  const counts = Object.values(replicas);
  const n = Math.max(...counts);
  const levels = ["ONE", "ONE,ALL"][n - 1] ?? "ONE,QUORUM,ALL";
  const dc = Object.entries(replicas).map((entry) => entry.join(":"));
  const own = counts.length > 1 ? { dc: dc.join() } : { readLevel: levels, writeLevel: levels };
  return { engine: "cassandra", n: `${n}`, ...own };
}

export function planOnCassandra(
  run: PlannedRun,
  { address, durability }: CassandraCluster,
): PlannedRun {
  const { read, write } = run.cluster!;
  // A trace has no operations to spare.
  const warmupOperations = run.workload.trace ? 0 : Math.floor(run.workload.operations / 4);
  return {
    ...run,
    durability,
    // Otherwise the first levels would be measured on a cold driver, and each on a cold table.
    workload: { ...run.workload, warmupOperations },
    store: { address, replicas: 0, reads: read.level!, writes: write.level! },
    // These are Cassandra's defaults (cassandra.apache.org/doc/latest/operating/read_repair.html).
    cluster: { ...run.cluster!, fanOut: "r", repair: "blocking" },
  };
}
