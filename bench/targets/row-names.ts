// Builds the name under which a cluster appears in result rows.

import { formatCountWithNoun } from "../../reports/format.ts";
import { formatVersionedEngine } from "../../reports/stored/rows.ts";
import { formatExternalLevels } from "../../reports/stored/store-keys.ts";
import { listLevels } from "../../reports/text/names/store-names.ts";
import type { StoreModule } from "../measure/store.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import {
  formatClusterLabel,
  type MeasuredCluster,
  toClusterSettings,
} from "../stores/cluster/measured-cluster.ts";
import { getStoreTarget } from "../targets.ts";
import { describeEngineForRows, type RunTarget, withSettings } from "./run-target.ts";

/**
 * Returns the name and settings that identify a cluster in result rows. Different settings produce
 * different names.
 *
 * @param declaredName the name that the engine gives itself, if it is loaded in this process
 */
export function describeClusterForRows(
  run: PlannedRun,
  cluster: MeasuredCluster,
  declaredName?: string,
): Required<Pick<StoreModule, "name" | "store" | "cluster">> {
  // The name has an engine file by its path, and only `store` has the name that it declares.
  const engine = formatVersionedEngine(describeEngineForRows(run).store);
  const label = formatClusterLabel(engine, cluster, getStoreTarget(run.target).label ?? "");
  return {
    name: withSettings(label, run.engineSettings),
    store: describeEngineForRows(run, declaredName).store,
    cluster: toClusterSettings(cluster, run.clients),
  };
}

/**
 * Names a store in the progress. Of a cluster's settings, it keeps the size and levels, as `quorum`
 * writes them: `lsm (3 nodes, R=1 W=2)`.
 */
export function formatProgressName(
  { name, store, cluster }: RunTarget["module"],
  { hasLevels = true } = {},
): string {
  if (cluster === undefined || store === undefined) return name + formatExternalLevels(cluster);
  const { nodes, n, r, w, level } = cluster;
  const isCounted = level === undefined && r !== undefined && w !== undefined;
  const levels = isCounted ? [`R=${r}`, `W=${w}`] : listLevels(cluster);
  const quorum = [...(n === nodes ? [] : [`N=${n}`]), ...(hasLevels ? levels : [])].join(" ");
  const details = [formatCountWithNoun(nodes, "node"), quorum].filter(Boolean).join(", ");
  return `${withSettings(formatVersionedEngine(store), store.settings ?? {})} (${details})`;
}
