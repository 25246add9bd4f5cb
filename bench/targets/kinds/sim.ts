// The target `sim`.

import { NODE_SETTINGS, STORE_SETTINGS, type Target, TRACE_SETTINGS } from "../../target.ts";

export const SIM_TARGET: Target = {
  summary: "a cluster in virtual time",
  store: "cluster",
  place: "simulator",
  label: "sim",
  settings: [
    ...STORE_SETTINGS,
    ...NODE_SETTINGS,
    ...TRACE_SETTINGS,
    ...["cluster.latency", "cluster.costs", "cluster.slow", "cluster.hints", "cluster.antiEntropy"],
  ],
  faults: ["kill", "restart", "pause", "partition", "slow", "dc-loss", "disk-loss"],
  // Simulated nodes check twice a second.
  detectionMs: 1000,
  speed: { opsPerSec: 20_000, startMs: 1000 },
  async open(run) {
    const { loadLatencyModel } = await import("../../spec/latency-model.ts");
    const { createVirtualTarget } = await import("../virtual-target.ts");
    return createVirtualTarget(run, loadLatencyModel(run.cluster!.latency));
  },
};
