// Builds the name under which a cluster appears in result rows.

import type { StoreModule } from "../measure/store.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { TargetKind } from "../spec/targets.ts";
import {
  formatClusterLabel,
  type MeasuredCluster,
  toClusterSettings,
} from "../stores/measured-cluster.ts";
import { describeStore, withSettings } from "./run-target.ts";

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
 *
 * @param declaredName the name that the engine gives itself, if it is loaded in this process
 */
export function describeClusterForRows(
  { engine, engineSettings, target, clients }: PlannedRun,
  cluster: MeasuredCluster,
  declaredName?: string,
): Required<Pick<StoreModule, "name" | "store" | "cluster">> {
  const name = withSettings(
    formatClusterLabel(engine, cluster, TARGET_LABELS[target]),
    engineSettings,
  );
  const store = describeStore(declaredName ?? engine, engineSettings);
  return { name, store, cluster: toClusterSettings(cluster, clients) };
}
