// Lets `quorum` measure the consistency levels of a running Cassandra. Its levels mean the same as
// ours, so its runs describe a cluster with its replicas, and get their advice from the same code.

import type { Durability } from "../../../../engines/engine.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { Spec } from "../../../spec/fields.ts";
import type { ByCentre } from "../../../stores/cluster/measured-cluster.ts";
import { UsageError } from "../../../system/usage.ts";

export const CASSANDRA = "cassandra";
/** The fields that describe our own nodes. */
const OWN_NODE_FIELDS =
  "engine nodes n dc wan latency conflicts slow hedge repair costs memory durability";

export interface CassandraCluster {
  readonly address: string;
  /** The replicas that a new keyspace gets in each data centre. */
  readonly replicas: ByCentre;
  readonly version: string;
  readonly durability: Durability;
}

export function isCassandraAddress(target: string): boolean {
  return target.startsWith(`${CASSANDRA}://`);
}

/** Throws UsageError for a field that cannot apply to Cassandra. */
export function checkCassandraSpec(spec: Spec): void {
  const name = OWN_NODE_FIELDS.split(" ").find((each) => spec[each] !== undefined);
  if (name !== undefined)
    throw new UsageError(`--${name} describes ringbench's own nodes, not Cassandra's; remove it`);
}

/** A dry run must not connect, and assumes three replicas. Rejects with StoreError. */
export async function inspectCassandra(
  address: string,
  isDryRun: boolean,
): Promise<CassandraCluster> {
  // These modules are slow to load, and other targets do not need them.
  const { checkStore } = await import("../store-target.ts");
  const { connectSingleClient } = await import("../store-address.ts");
  const { createSpaceName } = await import("../served-store.ts");
  await checkStore({ address, replicas: 0 });
  if (isDryRun) return { address, replicas: { dc: 3 }, version: "", durability: "os" };
  const { store } = await connectSingleClient(address, {}, createSpaceName());
  await store.close();
  const { version, durability, replication } = store;
  return { address, replicas: replication!, version, durability };
}

/**
 * Returns the fields that follow from the server. In one data centre, the default levels are every
 * R and W. Several data centres get the usual search.
 */
export function describeCassandra({ replicas }: CassandraCluster) {
  const counts = Object.values(replicas);
  const n = Math.max(...counts);
  const levels = ["ONE", "ONE,ALL"][n - 1] ?? "ONE,QUORUM,ALL";
  const dc = Object.entries(replicas).map((entry) => entry.join(":"));
  const own = counts.length > 1 ? { dc: dc.join() } : { readLevel: levels, writeLevel: levels };
  return { engine: CASSANDRA, n: `${n}`, ...own };
}

/** Redirects a run that was planned for a cluster with the same replicas. */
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
