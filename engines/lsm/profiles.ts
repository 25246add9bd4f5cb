// The settings that `choose --try` compares with the defaults.

import type { EngineProfile } from "../engine.ts";
import { MEMTABLE_BYTES_MAX, MEMTABLE_BYTES_MIN } from "./settings.ts";

export function lsmProfiles(cacheBytes: number): readonly EngineProfile[] {
  const memtables = (share: number) => {
    const bytes = Math.floor(cacheBytes * share);
    return { memtableBytes: Math.min(MEMTABLE_BYTES_MAX, Math.max(MEMTABLE_BYTES_MIN, bytes)) };
  };
  return [
    {
      name: "tiered",
      why: "writes are merged less often, but reads and scans ask more tables, and it needs more disk",
      settings: { compaction: "tiered" },
    },
    {
      name: "lazy-leveled",
      why: "writes are merged less often with about the same disk, but reads and scans ask more tables",
      settings: { compaction: "lazy-leveled" },
    },
    {
      name: "large-blocks",
      why: "scans and merges handle fewer blocks, but a get that misses the cache reads more bytes",
      settings: { blockBytes: 16 * 1024 },
    },
    {
      name: "small-blocks",
      why: "a get that misses the cache reads fewer bytes, but indexes grow and blocks compress less",
      settings: { blockBytes: 1024 },
    },
    {
      name: "fuse",
      why: "gets read fewer tables in vain, but filters take longer to build",
      settings: { filter: "fuse" },
    },
    {
      name: "no-compression",
      why: "reads and merges need less processor time, but data that compress take more disk",
      settings: { compress: false },
    },
    {
      name: "large-memtables",
      why: "writes cause fewer flushes and merges, but less of the cache is left for reads",
      settings: memtables(3 / 8),
    },
    {
      name: "small-memtables",
      why: "more of the cache is left for reads, but writes cause more flushes and merges",
      settings: memtables(1 / 16),
    },
  ];
}
