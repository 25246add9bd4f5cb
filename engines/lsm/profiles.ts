// The tuning profiles of the lsm engine: named groups of settings, which the command `ringbench
// choose --try` benchmarks against the defaults.

import type { EngineProfile } from "../engine.ts";
import { createMemtableProfiles } from "../memtable-profiles.ts";
import { createLsmSettingSpecs } from "./settings.ts";

export function listLsmProfiles(cacheBytes: number): readonly EngineProfile[] {
  return [
    {
      name: "tiered",
      helps: "writes",
      why:
        "less write amplification, but reads check more tables and " +
        "the store needs more disk space",
      settings: { compaction: "tiered" },
    },
    {
      name: "lazy-leveled",
      helps: "writes",
      why: "less write amplification with about the same disk space, but reads check more tables",
      settings: { compaction: "lazy-leveled" },
    },
    {
      name: "large-blocks",
      why: "scans and merges handle fewer blocks, but a get that misses the cache reads more bytes",
      settings: { blockBytes: 16 * 1024 },
    },
    {
      name: "small-blocks",
      helps: "reads",
      why: "a get that misses the cache reads fewer bytes, but indexes and files grow",
      settings: { blockBytes: 1024 },
    },
    {
      name: "fuse",
      helps: "gets",
      why: "fewer filter false positives for gets, but filters take longer to build",
      settings: { filter: "fuse" },
    },
    {
      name: "no-compression",
      why: "reads and merges use less CPU time, but compressible data takes more disk space",
      settings: { compress: false },
    },
    ...createMemtableProfiles({
      setting: "memtableBytes",
      range: createLsmSettingSpecs({ cacheBytes, settings: {} }).memtableBytes,
      largeBytes: (cacheBytes * 3) / 8,
      smallBytes: cacheBytes / 16,
    }),
  ];
}
