// The target `processes`.

import { NODE_SETTINGS, STORE_SETTINGS, type Target, TRACE_SETTINGS } from "../../target.ts";

export const PROCESSES_TARGET: Target = {
  summary: "one process per node",
  store: "cluster",
  place: "children",
  label: "processes",
  settings: [
    ...STORE_SETTINGS,
    ...NODE_SETTINGS,
    ...TRACE_SETTINGS,
    ...["memory", "workload.sequence", "cluster.slow", "cluster.hints", "cluster.antiEntropy"],
  ],
  faults: [
    ...(["kill", "restart", "pause", "partition", "dc-loss", "disk-loss"] as const),
    ...(["join", "leave", "command"] as const),
  ],
  // Real nodes take about 7 s (docs/results/cluster.md).
  detectionMs: 10_000,
  speed: { opsPerSec: 24_000, startMs: 4000 },
  hasSeveralGenerators: true,
  open: async (options) => (await import("../process-target.ts")).createProcessesTarget(options),
};
