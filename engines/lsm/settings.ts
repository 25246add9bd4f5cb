// The settings of the engine, and how `cacheBytes` is divided.

import path from "node:path";
import type { EngineOptions, SettingSpecs } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { readSettings } from "../options.ts";
import { MARK_NAME } from "../storage/folder.ts";
import type { PlanSettings } from "./compaction-plan.ts";
import { FILTER_KINDS, type FilterKind } from "./filter.ts";
import { DEFAULT_POLICY, knownPolicy, loadPolicy, unknownPolicy } from "./policies/load.ts";
import type { CompactionPolicy } from "./policy.ts";
import type { TableOptions } from "./table-writer.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

export interface LsmSettings extends PlanSettings, TableOptions {
  /** The maximum size of a memtable and its log, which are then sealed. There are at most two. */
  readonly memtableBytes: number;
  /** The part of `cacheBytes` that the memtables leave. */
  readonly blockCacheBytes: number;
  /** The size at which a compaction ends a table. */
  readonly tableBytes: number;
  readonly largeValueBytes: number;
  /** The most bytes on disk per 100 bytes of data, while keys are overwritten. */
  readonly spacePercentMax: number;
  readonly filter: FilterKind;
  /** Whether smaller runs get more bits per key, and larger ones fewer. */
  readonly filterBitsByRun: boolean;
}

/** By default half of `cacheBytes` is for two memtables, each up to this size. */
const MEMTABLE_BYTES_DEFAULT_MAX = 64 * MIB;

type Given = Pick<EngineOptions, "cacheBytes" | "settings">;

function memtableDefault({ cacheBytes }: Given): number {
  return Math.min(MEMTABLE_BYTES_DEFAULT_MAX, Math.max(64 * KIB, Math.floor(cacheBytes / 4)));
}

const TABLE_BYTES_DEFAULT = 16 * MIB;
/** Level 1 is worth a merge of its own up to about so many memtables. */
const LEVEL_BASE_MEMTABLES = 16;

function levelBaseDefault(options: Given): number {
  const { memtableBytes = memtableDefault(options), tableBytes = 0 } = options.settings;
  // They may be text; what is no number is refused as the setting itself.
  const fitting = Math.max(Number(tableBytes), LEVEL_BASE_MEMTABLES * Number(memtableBytes));
  return Math.max(TABLE_BYTES_DEFAULT, fitting);
}

const SIZE_RATIO_DEFAULT = 10;

/** The older name of `compaction: tiered`. */
function isTiered({ settings: { tiered = false } }: Given): boolean {
  return tiered === true || tiered === "true";
}

/** What full levels above the deepest one take, in percent of it. */
function levelsPercent(sizeRatio: number): number {
  return 100 / (sizeRatio - 1);
}

/** Where writers begin to slow down (back-pressure.ts) when all levels are full. */
function spaceDefault({ settings: { sizeRatio = SIZE_RATIO_DEFAULT } }: Given): number {
  const percent = Math.ceil(100 + 2.7 * levelsPercent(Number(sizeRatio)));
  return Number.isFinite(percent) ? Math.max(130, percent) : 130;
}

const TABLE_SETTINGS = {
  blockBytes: {
    kind: "integer",
    default: 4 * KIB,
    min: 64,
    max: MIB,
    meaning: "size of a block in a table",
  },
  filterBitsPerKey: {
    kind: "integer",
    default: 10,
    min: 0,
    max: 64,
    rangeNote: "`fuse` uses at most 18",
    meaning: "size of the filters",
  },
  filter: {
    kind: "choice",
    values: FILTER_KINDS,
    meaning: "binary fuse filters have 2.4 times fewer false positives, and take longer to build",
  },
  filterBitsByRun: {
    kind: "boolean",
    default: false,
    meaning:
      "more filter bits for small runs and fewer for large ones, " +
      "with `filterBitsPerKey` on average",
  },
  compress: { kind: "boolean", default: true, meaning: "lz4 for blocks" },
  tableBytes: {
    kind: "integer",
    default: TABLE_BYTES_DEFAULT,
    min: 4 * KIB,
    max: 1024 * MIB,
    meaning: "largest size of a table file; small stores have smaller ones",
  },
} as const;

function compactionSettings(options: Given) {
  return {
    level0Trigger: {
      kind: "integer",
      default: 4,
      min: 2,
      max: 12,
      meaning: "tables in level 0 that start a compaction",
    },
    levelBaseBytes: {
      kind: "integer",
      default: levelBaseDefault(options),
      min: 4 * KIB,
      max: 2 ** 40,
      defaultText: "16 memtables, at least 16 MiB",
      rangeNote: "at least `tableBytes`",
      meaning: "largest size of level 1; each further level may have `sizeRatio` times as much",
    },
    compaction: {
      kind: "module",
      default: isTiered(options) ? "tiered" : "leveled",
      rangeNote: "`leveled`, `tiered`, `lazy-leveled`, or the path of your own",
      meaning: "which tables are merged, and when",
    },
    sizeRatio: {
      kind: "integer",
      default: SIZE_RATIO_DEFAULT,
      min: 4,
      max: 20,
      rangeNote: "no effect with `tiered`",
      meaning: "how many times larger a level may be than the one above",
    },
    spacePercentMax: {
      kind: "integer",
      default: spaceDefault(options),
      min: 120,
      max: 10_000,
      defaultText: "130; more with a `sizeRatio` below 10",
      rangeNote: "no effect with `tiered`",
      meaning:
        "bytes on disk per 100 bytes of data while keys are overwritten: near it writes slow " +
        "down. Holds for data of about 100 memtables and more, and not for large values " +
        "(`largeValueBytes`)",
    },
    tiered: {
      kind: "boolean",
      default: false,
      meaning: "`true` is an older name of `compaction: tiered`",
    },
  } satisfies SettingSpecs;
}

/** All settings, with the defaults that follow from the cache and the given ones. */
export function lsmSettingSpecs(options: Given) {
  return {
    memtableBytes: {
      kind: "integer",
      default: memtableDefault(options),
      min: 64 * KIB,
      max: 1024 * MIB,
      defaultText: "a quarter of `cacheBytes`, 64 KiB to 64 MiB",
      rangeNote: "above 64 KiB at most half of `cacheBytes`",
      meaning: "size of each of the two memtables",
    },
    ...TABLE_SETTINGS,
    ...compactionSettings(options),
    largeValueBytes: {
      kind: "integer",
      default: 4 * KIB,
      min: 64,
      max: 1024 * MIB,
      meaning: "values of this size and more are stored separately from their keys",
    },
  } satisfies SettingSpecs;
}

/** The settings by their own names. Throws ENGINE_OPTION for those unknown or out of range. */
export function completeLsmSettings(options: Given) {
  return readSettings("lsm", options.settings, lsmSettingSpecs(options));
}

/** Whether `readLsmSettings` can do without `loadLsmModules`. */
export function hasLsmModules(settings: EngineOptions["settings"]): boolean {
  const { compaction } = settings;
  return compaction === undefined || knownPolicy(String(compaction)) !== undefined;
}

/** Loads the user's modules that the settings name. */
export async function loadLsmModules(settings: EngineOptions["settings"]): Promise<void> {
  if (!hasLsmModules(settings)) await loadPolicy(String(settings.compaction));
}

/** Any policy can go on with a store, whose data must not depend on a module that is gone. */
function standInFor(name: string, { fileSystem, dir }: EngineOptions): CompactionPolicy {
  if (!fileSystem.existsSync(path.join(dir, MARK_NAME))) throw unknownPolicy(name);
  process.emitWarning(
    `there is no compaction policy "${name}": ${dir} is opened with ${DEFAULT_POLICY.name}`,
  );
  return DEFAULT_POLICY;
}

/** Throws ENGINE_OPTION for settings that are unknown, out of range, or contradict each other. */
export function readLsmSettings(options: EngineOptions): LsmSettings {
  const given = completeLsmSettings(options);
  const policy = knownPolicy(given.compaction) ?? standInFor(given.compaction, options);
  if (given.tiered && given.compaction !== "tiered") {
    throw new EngineError(
      "ENGINE_OPTION",
      "settings of engine lsm contradict each other: tiered is true, and compaction is " +
        `${given.compaction}; leave tiered out`,
    );
  }
  if (given.levelBaseBytes < given.tableBytes) {
    throw new EngineError(
      "ENGINE_OPTION",
      `settings of engine lsm contradict each other: levelBaseBytes ${given.levelBaseBytes} is ` +
        `below tableBytes ${given.tableBytes}: level 1 would never hold a table; raise the first`,
    );
  }
  // Writers would be at their slowest all the time.
  const spaceLeast = Math.ceil(100 + levelsPercent(given.sizeRatio) / 0.6);
  if (!policy.onlyRuns && given.spacePercentMax < spaceLeast) {
    throw new EngineError(
      "ENGINE_OPTION",
      `settings of engine lsm contradict each other: levels with sizeRatio ${given.sizeRatio} ` +
        `need spacePercentMax ${spaceLeast}, not ${given.spacePercentMax}; raise one of them`,
    );
  }
  // The default of at least 64 KiB is exempt from this check; a larger explicit size is not.
  if (
    given.memtableBytes > memtableDefault(options) &&
    2 * given.memtableBytes > options.cacheBytes
  ) {
    throw new EngineError(
      "ENGINE_OPTION",
      "settings of engine lsm contradict each other: two memtables of " +
        `${given.memtableBytes} bytes are more than cacheBytes, ${options.cacheBytes}; ` +
        "raise cacheBytes or lower memtableBytes",
    );
  }
  return {
    ...given,
    policy,
    blockCacheBytes: Math.max(0, options.cacheBytes - 2 * given.memtableBytes),
  };
}
