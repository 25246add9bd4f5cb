// The two memtable tuning profiles that all LSM engines share.

import type { EngineProfile } from "./engine.ts";

/** Describes an engine's memtable size setting. Memtables share the cache budget with blocks. */
interface MemtableSizes {
  readonly setting: string;
  readonly range: { readonly default: number; readonly min: number; readonly max: number };
  readonly largeBytes: number;
  readonly smallBytes: number;
}

/**
 * Returns the large and small memtable profiles. A profile is omitted if its size, clamped to the
 * range, is not larger (or smaller, respectively) than the default.
 */
export function memtableProfiles(sizes: MemtableSizes): EngineProfile[] {
  const { setting, range } = sizes;
  const within = (bytes: number) => Math.min(range.max, Math.max(range.min, Math.floor(bytes)));
  const large = {
    name: "large-memtables",
    why: "writes cause fewer flushes and merges, but less of the cache is left for reads",
    settings: { [setting]: within(sizes.largeBytes) },
  };
  const small = {
    name: "small-memtables",
    why: "more of the cache is left for reads, but writes cause more flushes and merges",
    settings: { [setting]: within(sizes.smallBytes) },
  };
  return [
    ...(within(sizes.largeBytes) > range.default ? [large] : []),
    ...(within(sizes.smallBytes) < range.default ? [small] : []),
  ];
}
