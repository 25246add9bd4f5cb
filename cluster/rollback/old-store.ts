// Reads a store that was set aside after a rollback. Its values may have been deleted since, and
// the tombstones removed, so they are merged into its replacement only in two cases:
//
//  - The store coordinated a write before a peer revealed the rollback. It may have the only copy.
//  - No replica of the key is complete (repair/rebuild/rebuild.ts).

import type { Engine } from "../../engines/engine.ts";
import { isCorruptionError } from "../../engines/errors.ts";
import type { LocalKeyspace } from "../replication/replica.ts";
import type { NodeId } from "../runtime.ts";
import { isEpochOfRun } from "../versioning/actor-epochs.ts";
import { countLiveVersions, DvvEntry, type DvvSet, isLive } from "../versioning/dvv-set.ts";
import { VersioningError } from "../versioning/errors.ts";
import { copyView } from "../wire/bytes.ts";

/** Follows the name of the keyspace in the name of the engine. */
export const OLD_STORE_SUFFIX = "~old";

interface OldStoreOptions {
  readonly node: NodeId;
  readonly open: () => Promise<Engine>;
  readonly local: Pick<LocalKeyspace, "replica" | "policy">;
  /** Selects the versions that these runs have created. Default: all versions. */
  readonly runs?: readonly number[];
  /** Selects the keys. Default: all keys. */
  readonly includes?: (key: Uint8Array) => boolean;
  readonly isCancelled?: () => boolean;
}

/** Returns the number of merged keys. Damage ends the merge early. Throws other EngineErrors. */
export async function mergeOldStore(options: OldStoreOptions): Promise<number> {
  const { node, open, local, runs, includes, isCancelled = () => false } = options;
  const { replica, policy } = local;
  let keys = 0;
  const merge = async (key: Uint8Array, record: Uint8Array): Promise<void> => {
    if (includes?.(key) === false) return;
    try {
      let versions: Uint8Array = replica.extractVersions(copyView(record));
      if (runs !== undefined) {
        const selected = selectVersions(policy.decode(versions), node, runs);
        if (countLiveVersions(selected) === 0) return;
        versions = policy.encode(selected);
      }
      await replica.merge(copyView(key), versions);
      keys++;
    } catch (error) {
      if (!(error instanceof VersioningError)) throw error;
    }
  };
  let engine: Engine | undefined;
  try {
    engine = await open();
    const cursor = engine.scan({});
    for (let chunk = await cursor.next(); chunk && !isCancelled(); chunk = await cursor.next()) {
      const { count } = chunk;
      const records = Array.from({ length: count }, (_, i) => [chunk.key(i), chunk.value(i)]);
      await Promise.all(records.map(([key, record]) => merge(key!, record!)));
    }
    await cursor.close();
  } catch (error) {
    if (!isCorruptionError(error)) throw error;
  } finally {
    await engine?.close();
  }
  return keys;
}

/**
 * Returns the set without the live versions of other runs. It no longer claims to have seen those,
 * since that would delete them on other replicas.
 */
function selectVersions(set: DvvSet, node: NodeId, runs: readonly number[]): DvvSet {
  const entries = set.entries.flatMap((entry) => {
    if (runs.some((run) => entry.node === node && isEpochOfRun(entry.epoch, run))) return entry;
    const omitted = entry.slots.findLastIndex(isLive) + 1;
    const counter = entry.counter - omitted;
    return counter === 0 ? [] : new DvvEntry(entry, counter, entry.slots.slice(omitted));
  });
  return { ...set, entries };
}
