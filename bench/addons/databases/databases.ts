// The functions of this add-on that the commands of the core call.

import type { Databases } from "../../addon-stores.ts";
import { StoreError } from "../../system/store-error.ts";
import { describeCassandra, inspectCassandra, planOnCassandra } from "./cassandra/quorum.ts";
import { clearServers, openServers } from "./choose-servers.ts";
import { openCompared } from "./engines-store.ts";
import { StartedServers } from "./started-servers.ts";
import { inspectStore } from "./store-address.ts";
import { checkStore, probeStores } from "./store-target.ts";

export const DATABASES: Databases = {
  checkStore,
  probeStores,
  openCompared,
  openServers,
  clearServers,
  inspectCassandra,
  describeCassandra,
  planOnCassandra,
  async readVersion(store, durability, dataParent, session) {
    const servers = new StartedServers(session, dataParent);
    try {
      return (await inspectStore(await servers.resolveAddress(store, durability))).store.version;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      session.warn(`reusing the runs of a database without checking its version: ${error.message}`);
      return undefined;
    } finally {
      await servers.close();
    }
  },
};
