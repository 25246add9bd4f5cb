// The target `store`.

import { STORE_SETTINGS, type Target, TRACE_SETTINGS } from "../../target.ts";

export const DATABASE_TARGET: Target = {
  summary: "an external database",
  store: "database",
  place: "children",
  settings: [
    ...STORE_SETTINGS,
    ...TRACE_SETTINGS,
    ...["store", "memory", "faults", "workload.sequence"],
  ],
  requires: { anyOf: ["store"], text: "`store`, such as {start: redis}" },
  faults: ["kill", "restart", "pause", "partition", "promote", "command"],
  speed: { opsPerSec: 30_000, startMs: 1500 },
  hasSeveralGenerators: true,
  findProblem: async (run) => (await import("./plan.ts")).findDatabaseProblem(run),
  listServers: async (run) => (await import("./plan.ts")).listLocalServers(run),
  open: async (options) => (await import("./store-target.ts")).createStoreTarget(options),
  async clearSpace({ store }, space) {
    await (await import("./store-target.ts")).clearStoreSpace(store!, space);
  },
};
