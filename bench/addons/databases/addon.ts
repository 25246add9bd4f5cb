// Redis, etcd, PostgreSQL, Cassandra and users' own adapters, as targets.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const DATABASES_ADDON: Addon = {
  commands: {
    stores: {
      group: COMMAND_GROUPS.compare,
      summary: "start, disrupt and clear external databases; test an adapter",
      about: "start external databases, inject faults, test an adapter, remove records",
      load: async () => (await import("./commands/command.ts")).createStoresCommand,
    },
  },
};
