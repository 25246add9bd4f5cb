// Creates the certificates of a cluster.

import type { Addon } from "../../addon.ts";
import { COMMAND_GROUPS } from "../../cli/command-groups.ts";

export const CERTS_ADDON: Addon = {
  commands: {
    certs: {
      group: COMMAND_GROUPS.cluster,
      about: "create node and client certificates, signed by your own CA",
      load: async () => (await import("./command.ts")).createCertsCommand,
    },
  },
};
