// Collects the statistics of a store from its parts.

import type { EngineStats } from "../engine.ts";
import { collectTrafficStats } from "../storage/traffic-stats.ts";
import type { BackPressure } from "./compaction/back-pressure.ts";
import type { Background } from "./compaction/background.ts";
import { sumValueGarbageBytes } from "./compaction/compaction-plan.ts";
import type { Compactor } from "./compaction/compactor.ts";
import type { ScanCounters } from "./read/scan.ts";
import type { Tree } from "./tree.ts";

/** Counters since the store was opened, for `stats`. */
export interface LsmCounters extends ScanCounters {
  userBytesWritten: number;
}

export function collectLsmStats(
  tree: Tree,
  compactor: Compactor,
  pressure: BackPressure,
  background: Background,
  counters: LsmCounters,
): EngineStats {
  const { writer, cache, version } = tree;
  const { userBytesWritten, userBytesRead, scanBytesRead } = counters;
  const get = tree.counters.getBytesRead;
  const memtables = [tree.active, ...tree.sealed];
  const failure = compactor.failure?.message;
  return {
    ...collectTrafficStats(writer, {
      userBytesWritten,
      userBytesRead,
      bytesWritten: compactor.bytesWritten,
      bytesRead: { get, scan: scanBytesRead, compaction: compactor.bytesRead },
      fileReads: tree.counters.getFileReads + counters.scanFileReads,
    }),
    cacheHits: cache.hits,
    cacheMisses: cache.misses,
    filterChecks: tree.counters.filterChecks,
    filterNegatives: tree.counters.filterNegatives,
    filterFalsePositives: tree.counters.filterFalsePositives,
    stalls: pressure.stalls,
    stallNs: pressure.stallNs,
    compactionDebtBytes: compactor.debtBytes,
    files: version.tables().length + version.valueFiles.size + memtables.length,
    // Obsolete versions in tables are not counted, as they are unknown until a compaction finds
    // them.
    ...(version.valueFiles.size > 0 ? { deadBytes: sumValueGarbageBytes(version) } : {}),
    diskBytes: tree.diskBytes,
    levels: version.levels.map((tables, level) => ({
      files: tables.length,
      bytes: version.sumLevelBytes(level),
    })),
    memoryBytes: {
      memtables: tree.memtableBytes,
      cache: tree.cachedBytes,
      // These two are outside the budget of `cacheBytes`.
      scanBuffers: tree.runs.memoryBytes,
      threads: background.memoryBytes,
    },
    recovery: {
      ...tree.recovery,
      ...(failure === undefined ? {} : { backgroundFailure: failure }),
    },
  };
}
