// The tuning profiles of the lsm engine: named groups of settings, which the command `ringbench
// choose --try` benchmarks against the defaults.
//
// A profile that is faster for all traffic should become the default. All eight were compared with
// the defaults in YCSB A, B, C and E, with 16 to 256 MB of data and 32 MiB of cache. Each was
// behind in some case, though mostly within the noise. `tiered` was 1.85 times as fast (1.38 to
// 2.47) with 80 % updates of 100 MB, but took a third more disk space, and gained nothing in C and
// E. Blocks of 1 KiB make the indexes four times as large, and a store whose indexes outgrow the
// cache reads one for nearly every get.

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
