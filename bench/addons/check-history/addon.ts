// Checks the histories that other tools have recorded.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const CHECK_HISTORY_ADDON: Addon = {
  commands: {
    "check-history": {
      group: COMMAND_GROUPS.consistency,
      about: "check whether recorded histories are linearizable",
      load: async () => (await import("./command.ts")).createCheckHistoryCommand,
    },
  },
};
