// Names of clusters in rows.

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

/** Names for the rows of a cluster; different settings give different names. */
export function rowNames(
  { engine, engineSettings, target, clients }: PlannedRun,
  cluster: MeasuredCluster,
): Required<Pick<StoreModule, "name" | "cluster">> {
  const name = withSettings(clusterLabel(engine, cluster, PLACES[target]), engineSettings);
  return { name, cluster: clusterSettings(cluster, clients) };
}
