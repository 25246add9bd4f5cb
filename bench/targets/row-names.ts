// Builds the name under which a cluster appears in result rows.

import type { StoreModule } from "../measure/store.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { TargetKind } from "../spec/targets.ts";
import { clusterLabel, clusterSettings, type MeasuredCluster } from "../stores/measured-cluster.ts";
import { withSettings } from "./run-target.ts";

const PLACES: Readonly<Record<TargetKind, string>> = {
  engine: "",
  process: "",
  sim: "sim",
  processes: "processes",
  remote: "remote",
  store: "",
  computed: "",
};

/**
 * Returns the name and settings that identify a cluster in result rows. Different settings produce
 * different names.
 */
export function rowNames(
  { engine, engineSettings, target, clients }: PlannedRun,
  cluster: MeasuredCluster,
): Required<Pick<StoreModule, "name" | "cluster">> {
  const name = withSettings(clusterLabel(engine, cluster, PLACES[target]), engineSettings);
  return { name, cluster: clusterSettings(cluster, clients) };
}
