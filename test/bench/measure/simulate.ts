// Runs a load on a simulated cluster of three nodes.

import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { getLatencyModel } from "../../../bench/staleness/latency-model.ts";
import type { MeasuredCluster } from "../../../bench/stores/cluster/measured-cluster.ts";
import { createVirtualTarget } from "../../../bench/targets/virtual-target.ts";
import type { CostProfile } from "../../../reports/model/cost-profile.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createClusterSpec, createTestRun } from "../run/runs.ts";

export interface Simulation extends Partial<Omit<PlannedRun, "cluster" | "workload">> {
  readonly cluster?: Partial<MeasuredCluster>;
  readonly workload?: Partial<PlannedRun["workload"]>;
  readonly network?: Parameters<typeof getLatencyModel>[0];
  readonly profile?: CostProfile;
}

export async function simulate(simulation: Simulation): Promise<Row> {
  const { cluster, workload, network = "lan", profile, ...changes } = simulation;
  const spec = createClusterSpec(2, 2, { ...(profile && { costs: "costs.json" }), ...cluster });
  const base = createTestRun(spec, { clients: 64, ...changes });
  const run = { ...base, workload: { ...base.workload, name: "workloada", ...workload } };
  const target = await createVirtualTarget(run, getLatencyModel(network), profile);
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  return executeOnTarget(target, run, observer);
}

export function offerRate(ratePerSec: number, arrivals: "constant" | "poisson" = "constant") {
  return { kind: "open", arrivals, schedule: "shared", ratePerSec } as const;
}
