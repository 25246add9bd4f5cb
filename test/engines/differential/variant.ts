// The options with which an engine is opened. The sizes are small, so that even a short list causes
// several files, merges and evictions. Each reopen may switch to another variant.

import type { CaseRandom } from "../../../engines/conformance/bytes.ts";
import type { Durability, EngineModule, EngineOptions } from "../../../engines/engine.ts";
import { isOwnEngine } from "../support/stores.ts";

export interface Variant {
  readonly durability: Durability;
  readonly writeGrouping: "one" | "tick";
  readonly cacheBytes: number;
  readonly settings: EngineOptions["settings"];
  /** `killable` uses a file system that can simulate a kill, and runs background work inline. */
  readonly files: "real" | "killable";
}

const KIB = 1024;
const VARIANTS_MAX = 3;

/** The candidate values of each engine's settings. One value is drawn per setting. */
const SETTINGS: Readonly<
  Record<string, Readonly<Record<string, readonly (number | boolean | string)[]>>>
> = {
  hashlog: { segmentSizeBytes: [64 * KIB, 64 * KIB, 256 * KIB, 4096 * KIB] },
  memory: { snapshotLogBytes: [64 * KIB, 64 * KIB, 512 * KIB, 8192 * KIB] },
  lsm: {
    memtableBytes: [64 * KIB, 64 * KIB, 256 * KIB],
    blockBytes: [64, 512, 4 * KIB],
    filterBitsPerKey: [0, 2, 10],
    filter: ["bloom", "fuse"],
    // Whether the filters of smaller sorted runs get more bits per key.
    filterBitsByRun: [false, true],
    compress: [false, true],
    tableBytes: [4 * KIB, 16 * KIB],
    level0Trigger: [2, 4],
    levelBaseBytes: [16 * KIB, 64 * KIB, 1024 * KIB],
    compaction: ["leveled", "tiered", "lazy-leveled"],
    sizeRatio: [4, 10],
  },
  leveldb: { writeBufferBytes: [64 * KIB, 256 * KIB], compression: [false, true] },
  rocksdb: { memtableBytes: [1024 * KIB, 4096 * KIB], walCompression: [false, true] },
};

/** Draws one to three variants. Adapters of native stores always use durability `os`, for speed. */
export function drawVariants(module: EngineModule, random: CaseRandom): Variant[] {
  const isOwn = isOwnEngine(module);
  const levels = isOwn ? module.supports.durability : (["os"] as const);
  return Array.from({ length: 1 + random.below(VARIANTS_MAX) }, () => {
    const durability = random.pick(levels);
    // Real syncs would take most of the time, and reveal nothing in this test.
    const mustSync = durability === "group" || durability === "sync";
    const isKillable = isOwn && (mustSync || random.below(2) === 0);
    const writeGrouping = random.pick(["one", "tick"] as const);
    const drawnCacheBytes = random.pick([64 * KIB, 1024 * KIB, 16 * 1024 * KIB]);
    const settings = drawSettings(module.name, random);
    return {
      durability,
      writeGrouping,
      cacheBytes: Math.max(drawnCacheBytes, computeCacheMinBytes(module, settings)),
      settings,
      files: isKillable ? "killable" : "real",
    };
  });
}

/** The smallest cache that lsm accepts: two memtables, unless they have the minimum size. */
function computeCacheMinBytes(
  module: EngineModule,
  { memtableBytes }: EngineOptions["settings"],
): number {
  const bytes = Number(memtableBytes ?? 0);
  return module.name === "lsm" && bytes > 64 * KIB ? 2 * bytes : 0;
}

function drawSettings(name: string, random: CaseRandom): EngineOptions["settings"] {
  const drawn: Record<string, number | boolean | string> = {};
  for (const [setting, choices] of Object.entries(SETTINGS[name] ?? {})) {
    drawn[setting] = random.pick(choices);
  }
  return drawn;
}

export function describeVariant({ settings, ...rest }: Variant): string {
  return JSON.stringify({ ...rest, ...settings });
}
