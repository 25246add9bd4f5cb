// Reads HdrHistogram's interval logs.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const HLOG_ADDON: Addon = {
  commands: {
    hlog: {
      group: COMMAND_GROUPS.inspect,
      summary: "print the statistics of an HdrHistogram interval log",
      about: "print the statistics of an HdrHistogram interval log (version 0, 1 or 2)",
      load: async () => (await import("./command.ts")).createHlogCommand,
    },
  },
};
