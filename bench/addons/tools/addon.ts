// Reads the output of other benchmark tools, for the gate and the report.

import type { Addon } from "../../addon.ts";

export const TOOLS_ADDON: Addon = {
  runSource: async () => (await import("./source.ts")).TOOLS_SOURCE,
  reportReader: async () => (await import("./report.ts")).TOOLS_READER,
  gatePlanner: async () => (await import("./new/planner.ts")).TOOLS_PLANNER,
};
