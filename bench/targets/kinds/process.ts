// The target `process`.

import { NODE_SETTINGS, STORE_SETTINGS, type Target, TRACE_SETTINGS } from "../../target.ts";

export const PROCESS_TARGET: Target = {
  summary: "a cluster in one process",
  store: "cluster",
  place: "client",
  settings: [
    ...STORE_SETTINGS,
    ...NODE_SETTINGS,
    ...TRACE_SETTINGS,
    ...["workload.sequence", "workload.cold"],
  ],
  speed: { opsPerSec: 45_000, startMs: 1800 },
  async findProblem({ cluster }) {
    const hasCentres = Object.keys(cluster!.nodes).length > 1;
    if (!hasCentres && !cluster!.sloppy) return undefined;
    const reason = "target process supports neither several data centres nor sloppy quorums";
    return { reason: `${reason}; use target sim`, at: hasCentres ? "nodes" : "quorum" };
  },
  open: async (options) => (await import("../cluster-target.ts")).createInProcessTarget(options),
};
