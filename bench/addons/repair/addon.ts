// Finds damage in a data folder, and saves what can still be read.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const REPAIR_ADDON: Addon = {
  commands: {
    verify: {
      group: COMMAND_GROUPS.inspect,
      about: "check every byte of a data folder, without modifying it",
      load: async () => (await import("./verify-command.ts")).createVerifyCommand,
    },
    repair: {
      group: COMMAND_GROUPS.inspect,
      about: "copy all readable records of a damaged data folder to a new one",
      load: async () => (await import("./repair-command.ts")).createRepairCommand,
    },
  },
};
