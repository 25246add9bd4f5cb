// The target `remote`.

import { NODE_SETTINGS, STORE_SETTINGS, type Target } from "../../target.ts";

export const REMOTE_TARGET: Target = {
  summary: "a running cluster",
  store: "cluster",
  place: "elsewhere",
  label: "remote",
  settings: [...STORE_SETTINGS, ...NODE_SETTINGS, "addresses", "workload.sequence"],
  requires: { anyOf: ["addresses"], text: "the cluster's `addresses`, such as [10.0.0.1:7000]" },
  faults: ["command"],
  speed: { opsPerSec: 12_000, startMs: 500 },
  hasSeveralGenerators: true,
  open: async (options) => (await import("../process-target.ts")).createRemoteTarget(options),
  async clearSpace({ addresses }, space, tls) {
    await (await import("../remote-space.ts")).clearClusterSpace(addresses!, space, tls);
  },
};
