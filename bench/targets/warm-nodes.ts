// Warms up nodes that were started for a run. Until V8 has optimised their code, a request costs
// about three times as much CPU time as it does on a node that has been serving for a while.
//
// The requests go to a keyspace of their own, so that the run finds exactly its records, and its
// workload begins with its first operation.

import { ClusterError } from "../../cluster/errors.ts";
import type { Keyspace } from "../../cluster/keyspace.ts";
import type { Connection } from "../../cluster/transport/grpc/connect.ts";
import { planNodeWarmup } from "../plan/node-warmup.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { ClusterStoreClient } from "../stores/cluster/cluster-client.ts";
import { createMeasuredKeyspace } from "../stores/cluster/measured-cluster.ts";
import { runPlainLoad } from "../stores/cluster/plain-load.ts";
import type { RunTargetOptions } from "./run-target.ts";

const VALUE_BYTES_MAX = 1000;
const CLIENTS = 64;

export function createWarmupKeyspace({ cluster, durability }: PlannedRun): Keyspace {
  return createMeasuredKeyspace("warmup", cluster!, durability);
}

/** Resolves to the note for the row. */
export async function warmUpNodes(
  [connection]: readonly Connection[],
  run: PlannedRun,
  { clock, signal }: Pick<RunTargetOptions, "clock" | "signal">,
): Promise<string> {
  const client = new ClusterStoreClient(
    connection!.client,
    createWarmupKeyspace(run),
    run.cluster!,
  );
  try {
    const outcome = await runPlainLoad(client, {
      clock,
      signal,
      clients: CLIENTS,
      readFraction: 0.5,
      valueBytes: Math.min(VALUE_BYTES_MAX, run.workload.valueBytes),
      ...planNodeWarmup(run.workload),
    });
    const count = outcome.operations.toLocaleString("en");
    return `the nodes were warmed up with ${count} requests to another keyspace`;
  } catch (error) {
    // The run may be meant to show that requests fail with its settings.
    if (!(error instanceof ClusterError)) throw error;
    return `the nodes may be cold, because their warm-up failed with ${error.code}`;
  }
}
