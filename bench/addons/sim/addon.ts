// Runs the cluster's simulation, and checks its guarantees.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const SIM_ADDON: Addon = {
  commands: {
    sim: {
      group: COMMAND_GROUPS.consistency,
      summary: "simulate a cluster with faults, and check its guarantees",
      about: "simulate a cluster with faults in virtual time, and check its guarantees",
      load: async () => (await import("./command.ts")).createSimCommand,
    },
  },
};
