// The charts of a result as files for papers.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const CHARTS_ADDON: Addon = {
  commands: {
    charts: {
      group: COMMAND_GROUPS.share,
      about: "write the charts of a result as SVG, PDF and CSV",
      load: async () => (await import("./command.ts")).createChartsCommand,
    },
  },
};
