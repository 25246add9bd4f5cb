// Wraps a connection to an external database server as a store module that can be benchmarked.

import type { NonEngineStore, StoreModule } from "../../measure/store.ts";
import type { StalenessOracle } from "../../staleness/oracle.ts";
import { createExternalMeasuredStore, SERVED_CAPABILITIES } from "../../stores/external-store.ts";
import type { ServedStore, StoreUse } from "./served-store.ts";

interface StoreAccess extends Pick<ServedStore, "clients"> {
  /** Detects stale reads. */
  readonly oracle?: StalenessOracle;
  /**
   * Whether the store has already been loaded elsewhere, which proves that it accepts writes.
   * Default: false.
   */
  readonly isLoaded?: boolean;
}

/**
 * The last parameter can replace the store's own clients, for example with clients that follow a
 * failover to another server.
 */
export function createServedModule(
  name: string,
  store: ServedStore,
  use: StoreUse,
  { clients, oracle, isLoaded = false }: StoreAccess = store,
): StoreModule<NonEngineStore> {
  const supports = { ...SERVED_CAPABILITIES, durability: [store.durability] };
  const { copies: n, servers: nodes = n, version, notes } = store;
  return {
    name,
    supports,
    notes,
    version: () => version,
    cluster: { nodes, n, reads: use.read, writes: use.write, conflicts: "lww" },
    promises: { hasFreshReads: store.promise !== "eventual", keepsWrites: true },
    open: async () => {
      // Tracks whether the store has acknowledged any write.
      const acknowledged = { hasAny: isLoaded };
      const close = () => store.close();
      return createExternalMeasuredStore({
        supports,
        clients: () => clients,
        oracle,
        acknowledged,
        close,
      });
    },
  };
}
