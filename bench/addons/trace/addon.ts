// Describes recorded traffic, and saves and reads models of it.

import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const TRACE_ADDON: Addon = {
  commands: {
    trace: {
      group: COMMAND_GROUPS.compare,
      summary: "describe recorded traffic, size a cache, and save a model",
      about: "describe recorded traffic, find the cache size it needs, and save a model",
      load: async () => (await import("./command.ts")).createTraceCommand,
    },
  },
  traceModels: () => {
    const file = fileURLToPath(new URL("./model/reader.ts", import.meta.url));
    return createRequire(import.meta.url)(file).readModel;
  },
};
