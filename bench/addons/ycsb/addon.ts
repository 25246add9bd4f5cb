// YCSB's command line, property files and output.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const YCSB_ADDON: Addon = {
  commands: {
    ycsb: {
      group: COMMAND_GROUPS.compare,
      summary: "for existing YCSB scripts: use its flags, files and output",
      about: "run YCSB's core workloads, with YCSB's flags, property files and output",
      load: async () => (await import("./command.ts")).createYcsbCommand,
    },
  },
};
