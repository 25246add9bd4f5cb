// Wraps the clients of a store that runs in other processes, so that it can be measured.

import type { Capabilities } from "../../engines/engine.ts";
import type { NonEngineStore } from "../measure/store.ts";
import type { StoreClient } from "../measure/store-client.ts";
import type { StalenessOracle } from "../staleness/oracle.ts";
import { createClientTarget } from "./client-backend.ts";
import type { AcknowledgedWrites, UserBytes } from "./client-target.ts";

/**
 * The limit of a value that is sent in a request. Redis accepts values of up to 512 MiB. The other
 * stores accept less, but still more than a workload writes.
 */
export const SERVED_VALUE_BYTES_MAX = 8 * 2 ** 20;

/** The default capabilities of a store that is reached through requests. */
export const SERVED_CAPABILITIES = {
  scan: true,
  snapshot: false,
  scanIsolation: false,
  atomicBatch: false,
  synchronous: false,
  verify: false,
  checkpoint: false,
  compact: false,
  verifiesReads: true,
  persistent: true,
  minKeyBytes: 0,
  maxKeyBytes: 1024,
  maxValueBytes: SERVED_VALUE_BYTES_MAX,
} as const satisfies Omit<Capabilities, "durability">;

interface ExternalStoreOptions {
  readonly supports: Capabilities;
  /** Creates the clients for a target: one per data centre with clients. */
  readonly clients: () => readonly StoreClient[];
  /** The names of those data centres, if there are several. */
  readonly centres?: readonly string[];
  /** Detects stale reads. */
  readonly oracle?: StalenessOracle | undefined;
  /**
   * Records whether any write has been acknowledged. By default, each target tracks this
   * separately.
   */
  readonly acknowledged?: AcknowledgedWrites;
  readonly close: () => Promise<void>;
}

export function createExternalMeasuredStore({
  supports,
  clients,
  close,
  ...shared
}: ExternalStoreOptions): NonEngineStore {
  const userBytes: UserBytes = { written: 0, read: 0 };
  const common = { ...shared, userBytes, isElsewhere: true } as const;
  return {
    isElsewhere: true,
    supports,
    durability: supports.durability[0]!,
    hasExpiry: () => clients()[0]!.expires === true,
    newTarget: (parts) => createClientTarget(parts, { ...common, clients: clients() }),
    getClient: () => clients()[0]!,
    /** All other statistics are available only on the servers. */
    stats: () => ({ userBytesWritten: userBytes.written, userBytesRead: userBytes.read }),
    flush: async () => {},
    close,
  };
}
