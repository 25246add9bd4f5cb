// Builds the name under which a cluster appears in result rows.

import type { StoreModule } from "../measure/store.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { TargetKind } from "../spec/targets.ts";
import {
  formatClusterLabel,
  type MeasuredCluster,
  toClusterSettings,
} from "../stores/measured-cluster.ts";
import { withSettings } from "./run-target.ts";

const TARGET_LABELS: Readonly<Record<TargetKind, string>> = {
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
export function describeClusterForRows(
  { engine, engineSettings, target, clients }: PlannedRun,
  cluster: MeasuredCluster,
): Required<Pick<StoreModule, "name" | "cluster">> {
  const name = withSettings(
    formatClusterLabel(engine, cluster, TARGET_LABELS[target]),
    engineSettings,
  );
  return { name, cluster: toClusterSettings(cluster, clients) };
}
