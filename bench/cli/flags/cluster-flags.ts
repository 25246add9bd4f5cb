// The flags of a cluster, for commands that do not declare their fields with SpecFields.

import type { Command } from "commander";
import { CLUSTER_SETTINGS } from "../../spec/cluster-fields.ts";
import { SettingFlags } from "./setting-flags.ts";

export { parseClusters, parseRemoteCluster } from "../../plan/parse-clusters.ts";
export type { ClusterSpec as ClusterFlags } from "../../spec/cluster-fields.ts";

export function addClusterFlags(command: Command): Command {
  return new SettingFlags(CLUSTER_SETTINGS).addTo(command);
}
