// The settings of the engine, and how `cacheBytes` is divided.

import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { parseBoolean, readSettings } from "../options.ts";
import type { SettingSpecs } from "../setting-specs.ts";
import { MARKER_NAME } from "../storage/folder.ts";
import type { PlanSettings } from "./compaction/compaction-plan.ts";
import {
  createUnknownPolicyError,
  DEFAULT_POLICY,
  findLoadedPolicy,
  loadPolicy,
} from "./policies/load.ts";
import type { CompactionPolicy } from "./policy.ts";
import { FILTER_KINDS, type FilterKind } from "./table/filter.ts";
import type { TableOptions } from "./table/table-writer.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

export interface LsmSettings extends PlanSettings, TableOptions {
  /** The size at which a memtable and its log are sealed. There are at most two memtables. */
  readonly memtableBytes: number;
  /** The budget for memtables and caches together. */
  readonly cacheBytes: number;
  /** The part of `cacheBytes` that remains after two full memtables. */
  readonly blockCacheBytes: number;
  /** The size at which a compaction starts a new output table. */
  readonly tableBytes: number;
  readonly largeValueBytes: number;
  /** The maximum bytes on disk per 100 bytes of live data while keys are being overwritten. */
  readonly spacePercentMax: number;
  readonly filter: FilterKind;
  /**
   * Whether the filters of smaller sorted runs get more bits per key, and those of larger runs
   * fewer.
   */
  readonly filterBitsByRun: boolean;
}

/** By default half of `cacheBytes` is for two memtables, each up to this size. */
const MEMTABLE_BYTES_DEFAULT_MAX = 64 * MIB;

type SettingsInput = Pick<EngineOptions, "cacheBytes" | "settings">;

function computeDefaultMemtableBytes({ cacheBytes }: SettingsInput): number {
  return Math.min(MEMTABLE_BYTES_DEFAULT_MAX, Math.max(64 * KIB, Math.floor(cacheBytes / 4)));
}

const TABLE_BYTES_DEFAULT = 16 * MIB;
/**
 * The default maximum size of level 1, in memtables. Up to about this size, it is worth merging
 * level 0 into all of level 1.
 */
const LEVEL_BASE_MEMTABLES = 16;

function computeDefaultLevelBaseBytes(options: SettingsInput): number {
  const { memtableBytes = computeDefaultMemtableBytes(options), tableBytes = 0 } = options.settings;
  // The settings may be strings. A non-numeric value is rejected when that setting is validated.
  const preferredBytes = Math.max(Number(tableBytes), LEVEL_BASE_MEMTABLES * Number(memtableBytes));
  return Math.max(TABLE_BYTES_DEFAULT, preferredBytes);
}

const SIZE_RATIO_DEFAULT = 10;

/** Whether the `tiered` setting is on, which is a legacy alias of `compaction: tiered`. */
function isTiered({ settings: { tiered = false } }: SettingsInput): boolean {
  return parseBoolean(tiered) === true;
}

/** Returns the total size of the full upper levels as a percentage of the deepest level. */
function computeUpperLevelsPercent(sizeRatio: number): number {
  return 100 / (sizeRatio - 1);
}

/**
 * Returns the default `spacePercentMax`: a limit at which writers only just begin to slow down
 * (back-pressure.ts) when all levels are full.
 */
function computeDefaultSpacePercent({
  settings: { sizeRatio = SIZE_RATIO_DEFAULT },
}: SettingsInput): number {
  const percent = Math.ceil(100 + 2.7 * computeUpperLevelsPercent(Number(sizeRatio)));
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
    meaning: "size of the table filters, in bits per key",
  },
  filter: {
    kind: "choice",
    values: FILTER_KINDS,
    meaning:
      "filter type; binary fuse filters have 2.4 times fewer false " +
      "positives, but take longer to build",
  },
  filterBitsByRun: {
    kind: "boolean",
    default: false,
    meaning:
      "use more filter bits for small runs and fewer for large " +
      "runs, averaging `filterBitsPerKey`",
  },
  compress: { kind: "boolean", default: true, meaning: "compress blocks with lz4" },
  tableBytes: {
    kind: "integer",
    default: TABLE_BYTES_DEFAULT,
    min: 4 * KIB,
    max: 1024 * MIB,
    meaning: "maximum size of a table file; small stores use smaller tables",
  },
} as const;

function createCompactionSettingSpecs(options: SettingsInput) {
  return {
    level0Trigger: {
      kind: "integer",
      default: 4,
      min: 2,
      max: 12,
      meaning: "number of tables in level 0 that triggers a compaction",
    },
    levelBaseBytes: {
      kind: "integer",
      default: computeDefaultLevelBaseBytes(options),
      min: 4 * KIB,
      max: 2 ** 40,
      defaultText: "16 memtables, at least 16 MiB",
      rangeNote: "at least `tableBytes`",
      meaning: "maximum size of level 1; each deeper level may be `sizeRatio` times larger",
    },
    compaction: {
      kind: "module",
      default: isTiered(options) ? "tiered" : "leveled",
      rangeNote: "`leveled`, `tiered`, `lazy-leveled`, or the path of a custom policy",
      meaning: "compaction policy: which tables are merged, and when",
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
      default: computeDefaultSpacePercent(options),
      min: 120,
      max: 10_000,
      defaultText: "130; more with a `sizeRatio` below 10",
      rangeNote: "no effect with `tiered`",
      meaning:
        "maximum bytes on disk per 100 bytes of data while keys are overwritten: writes slow " +
        "down near this limit. Applies to stores of about 100 memtables or more, and not to " +
        "large values (`largeValueBytes`); `lazy-leveled` can take a tenth more",
    },
    tiered: {
      kind: "boolean",
      default: false,
      meaning: "`true` is a legacy alias of `compaction: tiered`",
    },
  } satisfies SettingSpecs;
}

/** Returns the specs of all settings, with defaults derived from the given options. */
export function createLsmSettingSpecs(options: SettingsInput) {
  return {
    memtableBytes: {
      kind: "integer",
      default: computeDefaultMemtableBytes(options),
      min: 64 * KIB,
      max: 1024 * MIB,
      defaultText: "a quarter of `cacheBytes`, 64 KiB to 64 MiB",
      rangeNote: "at most half of `cacheBytes`, if above 64 KiB",
      meaning: "size of each of the two memtables",
    },
    ...TABLE_SETTINGS,
    ...createCompactionSettingSpecs(options),
    largeValueBytes: {
      kind: "integer",
      default: 4 * KIB,
      min: 64,
      max: 1024 * MIB,
      meaning: "values of at least this size are stored separately from their keys",
    },
  } satisfies SettingSpecs;
}

/**
 * Returns all settings with defaults applied. Throws ENGINE_OPTION if one is unknown or invalid.
 */
export function completeLsmSettings(options: SettingsInput) {
  return readSettings("lsm", options.settings, createLsmSettingSpecs(options));
}

/** Whether the modules are already loaded, so `readLsmSettings` does not need `loadLsmModules`. */
export function hasLsmModules(settings: EngineOptions["settings"]): boolean {
  const { compaction } = settings;
  return compaction === undefined || findLoadedPolicy(String(compaction)) !== undefined;
}

/** Loads the user modules that the settings refer to. */
export async function loadLsmModules(settings: EngineOptions["settings"]): Promise<void> {
  if (!hasLsmModules(settings)) await loadPolicy(String(settings.compaction));
}

/**
 * Returns the default policy for an existing store whose policy cannot be found. Any policy can
 * take over a store, and its data must stay accessible when a module is removed.
 */
function getFallbackPolicy(name: string, { fileSystem, dir }: EngineOptions): CompactionPolicy {
  if (!fileSystem.existsSync(path.join(dir, MARKER_NAME))) throw createUnknownPolicyError(name);
  process.emitWarning(
    `compaction policy "${name}" not found: opening ${dir} with ${DEFAULT_POLICY.name} instead`,
  );
  return DEFAULT_POLICY;
}

/** Throws ENGINE_OPTION for settings that are unknown, out of range, or contradict each other. */
export function readLsmSettings(options: EngineOptions): LsmSettings {
  const given = completeLsmSettings(options);
  const policy = findLoadedPolicy(given.compaction) ?? getFallbackPolicy(given.compaction, options);
  if (given.tiered && given.compaction !== "tiered") {
    throw createConflictError(
      `tiered is true, but compaction is ${given.compaction}; remove tiered`,
    );
  }
  if (given.levelBaseBytes < given.tableBytes) {
    throw createConflictError(
      `levelBaseBytes ${given.levelBaseBytes} is below tableBytes ${given.tableBytes}, so ` +
        "level 1 could never hold a table; raise levelBaseBytes",
    );
  }
  // Below this limit, writers would always be throttled as much as possible. The check does not
  // apply to a policy with `onlyRuns`, which keeps all tables as sorted runs in level 0.
  const minSpacePercent = Math.ceil(100 + computeUpperLevelsPercent(given.sizeRatio) / 0.6);
  if (!policy.onlyRuns && given.spacePercentMax < minSpacePercent) {
    throw createConflictError(
      `sizeRatio ${given.sizeRatio} ` +
        `requires spacePercentMax of at least ${minSpacePercent}, got ` +
        `${given.spacePercentMax}; raise either setting`,
    );
  }
  // The default of at least 64 KiB is exempt from this check; a larger explicit size is not.
  if (
    given.memtableBytes > computeDefaultMemtableBytes(options) &&
    2 * given.memtableBytes > options.cacheBytes
  ) {
    throw createConflictError(
      `two memtables of ${given.memtableBytes} bytes ` +
        `exceed cacheBytes (${options.cacheBytes}); raise cacheBytes or lower memtableBytes`,
    );
  }
  return {
    ...given,
    policy,
    cacheBytes: options.cacheBytes,
    blockCacheBytes: Math.max(0, options.cacheBytes - 2 * given.memtableBytes),
  };
}

function createConflictError(problem: string): EngineError {
  return new EngineError("ENGINE_OPTION", `conflicting settings for engine lsm: ${problem}`);
}
