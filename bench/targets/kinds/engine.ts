// The target `engine`.

import { STORE_SETTINGS, type Target, TRACE_SETTINGS } from "../../target.ts";

export const ENGINE_TARGET: Target = {
  summary: "an engine alone",
  store: "engine",
  place: "client",
  settings: [
    ...STORE_SETTINGS,
    ...TRACE_SETTINGS,
    ...["engine", "rival", "memory", "load.waitForCompactions", "load.writeRate"],
    ...["workload.sequence", "workload.warmupTime", "workload.cold"],
  ],
  speed: { opsPerSec: 150_000, startMs: 2000 },
  hasSeveralGenerators: true,
  open: async (options) => (await import("../run-target.ts")).createEngineTarget(options),
};
