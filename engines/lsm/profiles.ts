// The settings that `choose --try` compares with the defaults.

import type { EngineProfile } from "../engine.ts";
import { memtableProfiles } from "../memtable-profiles.ts";
import { lsmSettingSpecs } from "./settings.ts";

export function lsmProfiles(cacheBytes: number): readonly EngineProfile[] {
  return [
    {
      name: "tiered",
      why: "writes are merged less often, but reads ask more tables, and it needs more disk",
      settings: { compaction: "tiered" },
    },
    {
      name: "lazy-leveled",
      why: "writes are merged less often with about the same disk, but reads ask more tables",
      settings: { compaction: "lazy-leveled" },
    },
    {
      name: "large-blocks",
      why: "scans and merges handle fewer blocks, but a get that misses the cache reads more bytes",
      settings: { blockBytes: 16 * 1024 },
    },
    {
      name: "small-blocks",
      why: "a get that misses the cache reads fewer bytes, but indexes and files grow",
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
    ...memtableProfiles({
      setting: "memtableBytes",
      range: lsmSettingSpecs({ cacheBytes, settings: {} }).memtableBytes,
      largeBytes: (cacheBytes * 3) / 8,
      smallBytes: cacheBytes / 16,
    }),
  ];
}
