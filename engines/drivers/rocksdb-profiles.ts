// The profiles of `rocksdb-native`. Each holds only what it changes in the user's settings, and
// only options that the RocksDB which wrote their file has, so that it can load the result.

import type { EngineOptions, EngineProfile } from "../engine.ts";
import {
  flattenOptions,
  parseNumber,
  parseOptionString,
  type RocksOption,
  TABLE,
} from "./rocksdb-options.ts";
import {
  BLOOM_FILTER,
  FILTER,
  findLaterVersion,
  getMemtableBytes,
  getNumber,
  isLeveled,
  listCompressions,
  listOptions,
  type OptionValues,
  type RocksRequest,
} from "./rocksdb-request.ts";

type Settings = EngineOptions["settings"];

const KIB = 1024;
const MIB = 1024 * KIB;
const BLOB_BYTES_MIN = 4 * KIB;
const SOURCES = "https://github.com/facebook/rocksdb/blob/main";
const WIKI = "https://github.com/facebook/rocksdb/wiki";

interface Base {
  readonly values: OptionValues;
  readonly cacheBytes: number;
  has(option: string): boolean;
}

interface Advice extends Omit<EngineProfile, "settings"> {
  /** Returns false if the advice does not apply to these options. */
  listChanges(base: Base): false | Readonly<Record<string, unknown>>;
}

const VALUE_SEPARATION: EngineProfile = {
  name: "value-separation",
  why: "compactions copy large values less often, but scans read them from separate files",
  source: "https://rocksdb.org/blog/2021/05/26/integrated-blob-db.html, with ringbench's threshold",
  settings: { largeValueBytes: BLOB_BYTES_MIN },
  valueBytesMin: BLOB_BYTES_MIN,
};

const ADVICE: readonly Advice[] = [
  {
    name: "point-lookups",
    helps: "gets",
    why: "gets use hash indexes in blocks and a filter in memtables, but both take more memory",
    // See ColumnFamilyOptions::OptimizeForPointLookup.
    source: `${SOURCES}/options/options.cc`,
    listChanges: ({ values, has }) => ({
      [`${TABLE}.data_block_index_type`]: "kDataBlockBinaryAndHash",
      ...(/^(?:nullptr)?$/.test(values.get(FILTER) ?? "") && { [FILTER]: BLOOM_FILTER }),
      ...(has("memtable_whole_key_filtering") && {
        memtable_whole_key_filtering: true,
        memtable_prefix_bloom_size_ratio:
          getNumber(values, "memtable_prefix_bloom_size_ratio", 0) || 0.02,
      }),
    }),
  },
  {
    name: "tiered",
    helps: "writes",
    why: "universal compaction writes less, but needs more disk space and slows reads",
    source: `${WIKI}/Universal-Compaction`,
    // The authors advise leveled compaction for blobs. RocksDB overrides the other two options
    // under universal compaction (SanitizeCfOptions in db/column_family.cc).
    listChanges: ({ values }) => {
      const [ttl, period] = ["ttl", "periodic_compaction_seconds"].map((name) => {
        return getNumber(values, name, 0);
      });
      const hasDynamicLevels = getNumber(values, "level_compaction_dynamic_level_bytes", 0) === 1;
      return (
        !hasBlobs(values) && {
          compaction_style: "kCompactionStyleUniversal",
          ...(hasDynamicLevels && { level_compaction_dynamic_level_bytes: false }),
          ...(ttl! > 0 && ttl! < period! && { periodic_compaction_seconds: ttl }),
        }
      );
    },
  },
  {
    name: "large-memtables",
    helps: "writes",
    why: "writes cause fewer flushes and compactions, but less of the cache is left for reads",
    // See write_buffer_size.
    source: `${SOURCES}/include/rocksdb/options.h`,
    listChanges: ({ values, cacheBytes }) => {
      // driver.c keeps a quarter of the cache for blocks.
      const totalBytes = getNumber(values, "db_write_buffer_size", 0) || Infinity;
      const count = Math.max(2, getNumber(values, "max_write_buffer_number", 2));
      // Each flush would start a compaction if it filled level 1.
      const levelBytes = getNumber(values, "max_bytes_for_level_base", 256 * MIB);
      const bytesMax = isLeveled(values) && !hasBlobs(values) ? levelBytes / 2 : Infinity;
      const bytes = Math.floor(Math.min(Math.min(0.75 * cacheBytes, totalBytes) / count, bytesMax));
      return bytes >= 1.25 * getMemtableBytes(values) && { write_buffer_size: bytes };
    },
  },
  {
    name: "large-blocks",
    why: "scans and compactions handle fewer blocks, but a get that misses the cache reads more",
    source: `${WIKI}/Setup-Options-and-Basic-Tuning`,
    listChanges: ({ values }) => {
      const name = `${TABLE}.block_size`;
      return getNumber(values, name, 4 * KIB) < 16 * KIB && { [name]: 16 * KIB };
    },
  },
  {
    name: "no-compression",
    why: "reads and compactions use less CPU time, but compressible data takes more disk space",
    // See the option `compression`.
    source: `ringbench's own; ${SOURCES}/include/rocksdb/options.h expects no gain from it`,
    listChanges: ({ values }) => replaceCompression(values, "kNoCompression"),
  },
  {
    name: "lz4",
    why: "reads and compactions use less CPU time than with other algorithms, but data may grow",
    source: `${SOURCES}/tools/advisor/advisor/rules.ini`,
    listChanges: ({ values }) => replaceCompression(values, "kLZ4Compression"),
  },
];

function hasBlobs(values: OptionValues): boolean {
  return getNumber(values, "enable_blob_files", 0) === 1;
}

/** Replaces every slower algorithm. */
function replaceCompression(values: OptionValues, algorithm: string) {
  const isSlower = (name: string) => {
    return ![algorithm, "kNoCompression", "kDisableCompressionOption"].includes(name);
  };
  const blobs = hasBlobs(values) ? [values.get("blob_compression_type") ?? algorithm] : [];
  if (![...listCompressions(values), ...blobs].some(isSlower)) return false;
  const replace = (name: string) => (isSlower(name) ? algorithm : name);
  const perLevel = values.get("compression_per_level");
  const last = values.get("bottommost_compression");
  return {
    compression: replace(values.get("compression") ?? "kLZ4Compression"),
    ...(perLevel && { compression_per_level: perLevel.replaceAll(/\w+/g, replace) }),
    ...(last && { bottommost_compression: replace(last) }),
    ...(blobs.some(isSlower) && { blob_compression_type: algorithm }),
  };
}

export function listRocksdbProfiles(request: RocksRequest, cacheBytes: number): EngineProfile[] {
  const values = flattenOptions([...request.defaults, ...request.options]);
  const has = (name: string) => findLaterVersion(name, request.file) === undefined;
  const profiles = ADVICE.flatMap(({ listChanges, ...profile }) => {
    const changes = listOptions(listChanges({ values, cacheBytes, has }) || {}).filter((change) => {
      return has(change.name) && !isEqual(change.value, values.get(change.name));
    });
    return changes.length === 0 ? [] : [{ ...profile, settings: { options: join(changes) } }];
  });
  // The setting `options` would override the profile.
  const isDecided = request.changes.some(({ name }) => name === "enable_blob_files");
  const canSeparate = has("enable_blob_files") && !hasBlobs(values) && !isDecided;
  return canSeparate ? [VALUE_SEPARATION, ...profiles] : profiles;
}

/** Merges `options` option by option: a replaced one keeps its position, and new ones follow. */
export function mergeRocksdbSettings(base: Settings, changes: Settings): Settings {
  const options = parseOptionString(String(base.options ?? ""));
  for (const change of parseOptionString(String(changes.options ?? ""))) {
    const i = options.findLastIndex(({ name }) => name === change.name);
    if (i < 0) options.push(change);
    else if (!isEqual(change.value, options[i]!.value)) options[i] = change;
  }
  const { options: _options, ...others } = { ...base, ...changes };
  return options.length === 0 ? others : { ...others, options: join(options) };
}

function isEqual(value: string, other = ""): boolean {
  return (parseNumber(value) ?? value) === (parseNumber(other) ?? other);
}

function join(options: readonly RocksOption[]): string {
  return options.map(({ name, value }) => `${name}=${value}`).join(";");
}
