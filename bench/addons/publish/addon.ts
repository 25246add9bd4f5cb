// A static site of results.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const PUBLISH_ADDON: Addon = {
  commands: {
    publish: {
      group: COMMAND_GROUPS.share,
      summary: "add results to a static site, or check a contribution",
      about: "add results to a static site with stable URLs, or check a contribution",
      load: async () => (await import("./command.ts")).createPublishCommand,
    },
  },
};
