// Turns the settings of `rocksdb-native` into RocksDB's options. Later ones replace earlier ones:
// the driver's defaults or the user's file, those for `largeValueBytes`, and the setting `options`.

import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { EngineError } from "../errors.ts";
import type { SettingSpecs } from "../setting-specs.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import { firstLine } from "../user-module.ts";
import {
  checkAllowed,
  createOptionError,
  flattenOptions,
  type OptionSource,
  type OptionsFile,
  parseNumber,
  parseOptionString,
  parseOptionsFile,
  type RocksOption,
  splitList,
  TABLE,
} from "./rocksdb-options.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** RocksDB's default for write_buffer_size. */
export const DEFAULT_MEMTABLE_BYTES = 64 * MIB;

/** The settings that driver.c never sees. */
export const REQUEST_SETTINGS = {
  columnFamily: {
    kind: "text",
    default: "",
    meaning: "the column family to measure, if `optionsFile` has several",
  },
  largeValueBytes: {
    kind: "integer",
    default: 0,
    min: 0,
    max: 1024 * MIB,
    meaning: "values of at least this size are stored in blob files; 0 for none",
  },
} as const satisfies SettingSpecs;

export interface RocksRequest {
  /** The driver's own options; none if the user has given a file. */
  readonly defaults: readonly RocksOption[];
  /** The options that follow from the user's settings, all of which RocksDB must apply. */
  readonly options: readonly RocksOption[];
  /** Those of both lists that are not in the user's file as they are. */
  readonly changes: readonly RocksOption[];
  readonly file?: OptionsFile;
  /** Each text names a value that replaced one of the file, and the reason. */
  readonly assumptions: readonly string[];
}

export const FILTER = `${TABLE}.filter_policy`;
const RATE_LIMIT = "rate_limiter_bytes_per_sec";
/** include/rocksdb/filter_policy.h advises about ten bits per key. */
export const BLOOM_FILTER = "bloomfilter:10:false";

/** RocksDB before 7.0 writes a filter without its bits, and so do later ones for the C API's. */
const FILTERS_WITHOUT_BITS = new Map([
  ["rocksdb.BuiltinBloomFilter", BLOOM_FILTER],
  ["bloomfilter", BLOOM_FILTER],
  ["ribbonfilter", "ribbonfilter:10"],
]);

/** Throws ENGINE_OPTION. `settings` must be complete. */
export function readRequest(settings: EngineOptions["settings"], cacheBytes: number): RocksRequest {
  const given = parseOptionString(String(settings.options));
  checkAllowed(given, "options");
  const source: OptionSource = `optionsFile ${settings.optionsFile}`;
  const file = readUsersFile(String(settings.optionsFile), String(settings.columnFamily), source);
  const defaults = file === undefined ? listDefaults(cacheBytes) : [];
  const values = flattenOptions([...defaults, ...(file?.options ?? []), ...given]);
  const changes = [...listBlobOptions(Number(settings.largeValueBytes), values, file), ...given];
  if (file === undefined) {
    return { defaults, options: changes, changes: [...defaults, ...changes], assumptions: [] };
  }
  const translated = translateOptions(values).filter(({ name }) => {
    return given.every((option) => option.name !== name);
  });
  const later = [...translated, ...changes];
  // A structure may be changed in part, so only a plain value is replaced completely.
  const replaced = new Set(later.filter(({ value }) => !/=/.test(value)).map(({ name }) => name));
  if (replaced.has(RATE_LIMIT)) replaced.add("rate_limiter");
  const kept = file.options.filter(({ name }) => !replaced.has(name));
  checkAllowed(kept, source);
  const named: OptionSource = file.version ? `${source} (from RocksDB ${file.version})` : source;
  return {
    defaults,
    options: [...kept.map((option) => ({ ...option, source: named })), ...later],
    // The user's own RocksDB can keep the other values.
    changes: [...translated.filter(({ name }) => name === FILTER), ...changes],
    file,
    assumptions: translated.map(({ assumption }) => assumption),
  };
}

/** Lists substitutes for the values that RocksDB wrote, but cannot use as they are. */
function translateOptions(values: OptionValues): (RocksOption & { assumption: string })[] {
  const translated = [];
  const filter = FILTERS_WITHOUT_BITS.get(values.get(FILTER) ?? "");
  if (filter !== undefined) {
    const assumption =
      `its options file omits the bits per key of the filter, so ${filter} was assumed; ` +
      `for another number, set options=${FILTER}=${filter.replace("10", "BITS")}`;
    translated.push({ name: FILTER, value: filter, assumption });
  }
  // The Java binding of RocksDB 5 had the default 0 (kMinSupportedBbtFormatVersionForWrite is 2).
  const name = `${TABLE}.format_version`;
  if (getNumber(values, name, 2) < 2) {
    const assumption = `format_version ${values.get(name)} is retired, so 2 was measured instead`;
    translated.push({ name, value: "2", assumption });
  }
  // Only some releases of RocksDB 6 write their rate limiter, and later ones ignore it.
  const rate = values.get("rate_limiter.rate_bytes_per_sec");
  if (rate !== undefined) {
    const assumption = `its rate limiter was measured as a fixed limit of ${rate} bytes per second`;
    translated.push({ name: RATE_LIMIT, value: rate, assumption });
  }
  return translated;
}

function readUsersFile(file: string, family: string, source: OptionSource) {
  if (file === "") {
    if (family === "") return undefined;
    const problem = `setting columnFamily ${family}: it selects a part of an OPTIONS file`;
    throw new EngineError("ENGINE_OPTION", `${problem}; set optionsFile too`);
  }
  let text: string;
  try {
    text = readText(path.resolve(file));
  } catch (cause) {
    const fix = "give the path of an OPTIONS file, relative to the working directory";
    throw createOptionError(source, `${firstLine(cause)}; ${fix}`);
  }
  return parseOptionsFile(text, source, family);
}

/**
 * Two memtables take at most half of the memory, and RocksDB's default of 64 MiB each. Level 1 is
 * as large as the four tables of level 0, and has four tables itself, as with the defaults
 * (include/rocksdb/options.h). options.h advises more than the default of two jobs; four are a
 * flush and up to three compactions (DBImpl::GetBGJobLimits), which is what Pebble's driver has.
 */
function listDefaults(cacheBytes: number): RocksOption[] {
  const memtableBytes = Math.min(64 * MIB, Math.max(256 * KIB, Math.floor(cacheBytes / 4)));
  return listOptions({
    max_background_jobs: 4,
    write_buffer_size: memtableBytes,
    target_file_size_base: memtableBytes,
    max_bytes_for_level_base: 4 * memtableBytes,
    compression: "kLZ4Compression",
    [FILTER]: BLOOM_FILTER,
  });
}

/**
 * Follows the post "Integrated BlobDB" in RocksDB's blog, and tools/run_blob_bench.sh. Tables
 * and levels shrink with their records, because a tree that fits in one level would move the old
 * blobs in every compaction.
 */
function listBlobOptions(largeValueBytes: number, values: OptionValues, file?: OptionsFile) {
  if (largeValueBytes === 0) return [];
  const memtableBytes = getMemtableBytes(values);
  const tableBytes = Math.floor((32 * memtableBytes) / Math.min(4 * KIB, largeValueBytes + 32));
  const leveled = {
    target_file_size_base: tableBytes,
    // Small values would otherwise fill the lower levels with too many files.
    target_file_size_multiplier: 4,
    max_bytes_for_level_base: 8 * tableBytes,
    // By default, garbage stays until writes to its range of keys cause a compaction.
    blob_garbage_collection_force_threshold: 0.5,
  };
  return listOptions({
    enable_blob_files: true,
    min_blob_size: largeValueBytes,
    blob_file_size: memtableBytes,
    blob_compression_type: listCompressions(values).at(-1)!,
    enable_blob_garbage_collection: true,
    ...(isLeveled(values) && leveled),
  }).filter(
    ({ name }) => name === "enable_blob_files" || findLaterVersion(name, file) === undefined,
  );
}

export type OptionValues = ReadonlyMap<string, string>;

export function listOptions(values: Readonly<Record<string, unknown>>): RocksOption[] {
  return Object.entries(values).map(([name, value]) => ({ name, value: String(value) }));
}

/** @param fallback RocksDB's default */
export function getNumber(values: OptionValues, name: string, fallback: number): number {
  return parseNumber(values.get(name) ?? "") ?? fallback;
}

export function getMemtableBytes(values: OptionValues): number {
  return getNumber(values, "write_buffer_size", DEFAULT_MEMTABLE_BYTES);
}

export function isLeveled(values: OptionValues): boolean {
  return (values.get("compaction_style") ?? "kCompactionStyleLevel") === "kCompactionStyleLevel";
}

/** Lists the algorithms of the tables, with that of the last level at the end. */
export function listCompressions(values: OptionValues): string[] {
  const levels = values.get("compression_per_level") || values.get("compression");
  const last = values.get("bottommost_compression") ?? "kDisableCompressionOption";
  const all = [...splitList(levels ?? "kLZ4Compression"), last];
  return all.filter((name, i) => i === 0 || name !== "kDisableCompressionOption");
}

/** The first release in which an option that ringbench sets works (HISTORY.md, and the headers). */
const FIRST_VERSIONS: Readonly<Record<string, string>> = {
  [`${TABLE}.data_block_index_type`]: "5.16",
  memtable_whole_key_filtering: "6.1",
  enable_blob_files: "6.18",
  blob_garbage_collection_force_threshold: "6.26",
};

/** Returns the release that an option needs, if an earlier one wrote the file. */
export function findLaterVersion(name: string, file: OptionsFile | undefined): string | undefined {
  const first = FIRST_VERSIONS[name];
  if (first === undefined || file?.version === undefined) return undefined;
  return isEarlierVersion(file.version, first) ? first : undefined;
}

export function isEarlierVersion(version: string, other: string): boolean {
  return version.localeCompare(other, "en", { numeric: true }) < 0;
}

export function readText(file: string): string {
  return new TextDecoder().decode(nodeFileSystem.readFileSync(file));
}
