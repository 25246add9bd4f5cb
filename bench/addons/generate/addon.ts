// Samples the distributions of the workloads.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const GENERATE_ADDON: Addon = {
  commands: {
    generate: {
      group: COMMAND_GROUPS.inspect,
      about: "sample a distribution, and print how often each item was drawn",
      load: async () => (await import("./command.ts")).createGenerateCommand,
    },
  },
};
