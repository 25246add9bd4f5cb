// Redis, etcd, PostgreSQL, Cassandra and users' own adapters, as targets.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";
import { DATABASE_TARGET } from "./target.ts";

export const DATABASES_ADDON: Addon = {
  targets: { store: DATABASE_TARGET },
  imports: { "ringbench/store": new URL("./public.ts", import.meta.url) },
  databases: async () => (await import("./databases.ts")).DATABASES,
  agentConnector: async () => (await import("./agent-store.ts")).connectAgent,
  commands: {
    stores: {
      group: COMMAND_GROUPS.compare,
      summary: "start, disrupt and clear external databases; test an adapter",
      about: "start external databases, inject faults, test an adapter, remove records",
      load: async () => (await import("./commands/command.ts")).createStoresCommand,
    },
  },
};
