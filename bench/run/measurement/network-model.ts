// Adds network information to a run's measured staleness: the latency between its replicas, and the
// fraction of stale reads that PBS (probabilistically bounded staleness) predicts.
//
// In PBS the coordinator stores no data, but ours is a replica and reaches its own copy at once.
// The prediction includes that, the latencies of the run, and the measured times between writes and
// reads. It does not use the observed staleness, with which it would always agree. Clients choose
// a random coordinator, since with round-robin that of a read would depend on that of the write.

import type { Staleness } from "../../../reports/model/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { predictStaleFraction } from "../../staleness/wars-samples.ts";
import { countAwaitedReplicas, sumCentreCounts } from "../../stores/cluster/measured-cluster.ts";
import type { RunTarget } from "../../targets/run-target.ts";

export function addNetworkModel(
  measured: Staleness,
  run: PlannedRun,
  target: RunTarget,
): Staleness {
  const { oneWayMs = 0 } = target;
  const predicted = measured.reads === 0 ? undefined : predict(measured.reads, run, target);
  return { ...measured, ...(oneWayMs > 0 && { oneWayMs }), ...(predicted && { predicted }) };
}

/** Returns undefined if the model does not apply to the run. */
function predict(
  reads: number,
  { cluster, faults, seed }: PlannedRun,
  { checked, latencies, clientTripMs = 0 }: RunTarget,
): Staleness["predicted"] {
  // The model applies only to ringbench's own cluster.
  if (cluster === undefined) return undefined;
  const { read, write, replicas, fanOut, repair, nodes, conflicts } = cluster;
  // `primaries` is the PR or PW setting: how many replies must come from primary replicas.
  const hasPrimaries = read.primaries !== undefined || write.primaries !== undefined;
  const hasPlainReads = fanOut === "all" && repair === "off" && !cluster.digests;
  const matchesModel = hasPlainReads && faults.length === 0 && !hasPrimaries;
  const isOneCentre = Object.keys(nodes).length === 1;
  if (!matchesModel || !isOneCentre || conflicts === "linearizable") return undefined;
  const n = sumCentreCounts(replicas);
  const model = latencies?.();
  if (model === undefined) return n > 1 ? undefined : { staleFraction: 0, from: "one replica" };
  const r = countAwaitedReplicas(cluster, read, "read");
  // A write at ANY is stored by its coordinator, like one at ONE, while all nodes are up.
  const w = Math.max(1, countAwaitedReplicas(cluster, write, "write"));
  // The observed times between a write and the following read of the same key.
  const { gapsNs } = checked!.oracle;
  const parts = { model, replicas: n, r, w, gapsNs, reads, seed, clientTripMs };
  return { staleFraction: predictStaleFraction(parts), from: model.description };
}
