// Engine `rocksdb-native`: adds a user's own library and options to the driver of RocksDB.

import path from "node:path";
import type { Engine, EngineModule, EngineOptions, EngineStats } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { claimRuntime } from "../native/runtimes.ts";
import { readSettings } from "../options.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import { firstLine } from "../user-module.ts";
import { type DriverDescription, hashLibrary, readBlocks } from "./description.ts";
import { createDriverModule } from "./driver-module.ts";
import { formatOptionsFile } from "./rocksdb-export.ts";
import {
  flattenOptions,
  formatOptions,
  listDroppedOptions,
  type OptionsFile,
  parseOptionsFile,
  type RocksOption,
} from "./rocksdb-options.ts";
import { listRocksdbProfiles, mergeRocksdbSettings } from "./rocksdb-profiles.ts";
import { createDroppedError, createRefusedError, listHarmlessOptions } from "./rocksdb-refusals.ts";
import { REQUEST_SETTINGS, type RocksRequest, readRequest, readText } from "./rocksdb-request.ts";

type Settings = EngineOptions["settings"];

/** The name of the default library, in the folder of the driver. */
const ROCKSDB_LIBRARY_NAME = "librocksdb.so";

/** These pass facts to driver.c. Users do not see them. */
const HIDDEN_SETTINGS = {
  /** The options that precede the user's. */
  defaults: { kind: "text", default: "", meaning: "" },
  /** Whether `largeValueBytes` turns on the collection of blobs, which is off in RocksDB. */
  addsBlobCollection: { kind: "boolean", default: false, meaning: "" },
} as const;

/**
 * The jar's library, which computes checksums in software, has this fraction of the rate of a build
 * from source (docs/results/engines.md). Verdicts allow for it, unless the user named the library.
 */
const SOFTWARE_CRC_SPEED = 0.83;

const HASH_DIGITS = 12;
/** RocksDB's LOG begins with the facts of its build. */
const LOG_HEAD_BYTES = 64 * 1024;

export function extendRocksdb({ runtime, ...description }: DriverDescription): EngineModule {
  const { name } = description;
  // The runtime is that of RocksDB's library, and not that of the driver.
  const driver = createDriverModule({
    ...description,
    settings: { ...description.settings, ...HIDDEN_SETTINGS },
  });
  const specs = { ...description.settings, ...REQUEST_SETTINGS };
  const complete = (settings: Settings = {}): Settings => readSettings(name, settings, specs);
  const locateLibrary = ({ library = "" }: Settings): string => {
    const beside = path.join(path.dirname(description.file), ROCKSDB_LIBRARY_NAME);
    return library === "" ? beside : path.resolve(String(library));
  };
  return {
    ...driver,
    settings: () => specs,
    defaults: () => complete(),
    profiles: (cacheBytes, base) => {
      return listRocksdbProfiles(readRequest(complete(base), cacheBytes), cacheBytes);
    },
    mergeSettings: mergeRocksdbSettings,
    version: (settings = {}) => {
      const file = locateLibrary(settings);
      if (!nodeFileSystem.existsSync(file)) return "unknown";
      const { version, sha256 } = inspectLibrary(file);
      return `${version ?? "library"} (${sha256.slice(0, HASH_DIGITS)})`;
    },
    async open(options) {
      const settings = complete(options.settings);
      const request = readRequest(settings, options.cacheBytes);
      const requested = request.options;
      const library = locateLibrary(settings);
      checkLibrary(name, library, settings.library !== "");
      claimRuntime(runtime!, library, name);
      const { columnFamily: _family, largeValueBytes, ...passed } = settings;
      const defaults = formatOptions(request.defaults);
      const hidden = { defaults, addsBlobCollection: largeValueBytes !== 0 };
      const prepared = { ...passed, ...hidden, library, options: formatOptions(requested) };
      const engine = await driver.open({ ...options, settings: prepared }).catch((error) => {
        if (error.code !== "ENGINE_OPTION") throw error;
        // The driver's messages about the library begin with this word.
        const problem = firstLine(error.cause ?? error);
        if (requested.length > 0 && !/^library /.test(problem))
          throw createRefusedError(requested, problem);
        throw createLibraryError(name, library, settings.library !== "", error.cause ?? error);
      });
      try {
        const opened = readOpenedStore(path.join(options.dir, "data"));
        const ignoredOptions = checkOptionsUsed(requested, opened, options);
        addExport(engine, request, opened, options);
        return addFacts(engine, library, { ...opened, ignoredOptions }, settings, request);
      } catch (error) {
        await engine.close();
        throw error;
      }
    },
  };
}

function checkLibrary(engine: string, file: string, isUsers: boolean): void {
  try {
    const [_firstBlock] = readBlocks(file, 0);
  } catch (cause) {
    throw createLibraryError(engine, file, isUsers, cause);
  }
}

function createLibraryError(engine: string, file: string, isUsers: boolean, cause: unknown) {
  if (!isUsers) return createBuildError(engine, cause);
  const fix = "give the path of RocksDB's shared library, relative to the working directory";
  const problem = firstLine(cause);
  const text = problem.includes("; ") ? problem : `${problem}; ${fix}`;
  return new EngineError("ENGINE_OPTION", `setting library ${file}: ${text}`);
}

function createBuildError(engine: string, cause: unknown): EngineError {
  const fix = `run \`ringbench drivers build ${engine}\``;
  const message = `cannot load engine ${engine}: ${firstLine(cause)}; ${fix}`;
  return new EngineError("ENGINE_UNAVAILABLE", message, { cause });
}

interface OpenedStore {
  readonly version: string;
  readonly file: OptionsFile;
  readonly options: ReadonlyMap<string, string>;
  readonly ignoredOptions?: readonly string[];
  readonly hasHardwareCrc: boolean | undefined;
}

/** Reads the OPTIONS file and the LOG, which RocksDB writes anew whenever it opens a store. */
function readOpenedStore(dataDir: string): OpenedStore {
  const names = nodeFileSystem.listSync(dataDir);
  const files = names.filter((name) => /^OPTIONS-\d+$/.test(name));
  const newest = files.sort((a, b) => a.length - b.length || a.localeCompare(b)).at(-1);
  if (newest === undefined) {
    const message = `RocksDB wrote no OPTIONS file to ${dataDir}; check that the disk has space`;
    throw new EngineError("ENGINE_IO", message, { file: dataDir });
  }
  const filePath = path.join(dataDir, newest);
  const file = parseOptionsFile(readText(filePath), `optionsFile ${filePath}`, "default");
  const { version = "unknown", options } = file;
  const [head] = names.includes("LOG") ? readBlocks(path.join(dataDir, "LOG"), 0) : [];
  const crc = /Fast CRC32 supported: (\w+)/.exec(head?.toString("latin1", 0, LOG_HEAD_BYTES) ?? "");
  const hasHardwareCrc = crc === null ? undefined : crc[1] === "Supported";
  return { version, file, options: flattenOptions(options), hasHardwareCrc };
}

/** Returns the names of the options that RocksDB ignores without harm. */
function checkOptionsUsed(
  options: readonly RocksOption[],
  opened: OpenedStore,
  { strictRecovery }: EngineOptions,
): string[] {
  const requested = flattenOptions(options);
  // Strict recovery replaces this mode with a stricter one.
  if (strictRecovery) requested.delete("wal_recovery_mode");
  const harmless = listHarmlessOptions(requested, opened.options);
  for (const name of harmless) requested.delete(name);
  const dropped = listDroppedOptions(requested, opened.options);
  if (dropped.length > 0) throw createDroppedError(options, dropped, opened.version);
  return harmless;
}

function addExport(
  engine: Engine,
  request: RocksRequest,
  { file }: OpenedStore,
  { durability, cacheBytes }: EngineOptions,
): void {
  engine.exportSettings = () => {
    const { blockCacheBytes, chargesMemtables, cacheKind } = engine.stats().recovery ?? {};
    const cache = {
      bytes: chargesMemtables ? cacheBytes : Number(blockCacheBytes),
      isClock: cacheKind === "clock",
      chargesMemtables: chargesMemtables === true,
    };
    const isSynced = durability === "group" || durability === "sync";
    return { extension: "ini", text: formatOptionsFile(request, { file, cache, isSynced }) };
  };
}

/** The library is read in the first call of `stats`, which keeps it out of the time to open. */
function addFacts(
  engine: Engine,
  file: string,
  opened: OpenedStore,
  settings: Settings,
  { assumptions }: RocksRequest,
): Engine {
  const readStats = engine.stats.bind(engine);
  const { version, hasHardwareCrc } = opened;
  const effectiveOptions = Object.fromEntries(opened.options);
  const isSlowDefault = hasHardwareCrc === false && settings.library === "";
  const speed = isSlowDefault && { relativeSpeed: SOFTWARE_CRC_SPEED };
  const optionsFile = String(settings.optionsFile);
  const fileHash = optionsFile !== "" && { optionsFileSha256: hashLibrary(optionsFile) };
  const { ignoredOptions = [] } = opened;
  const ignored = ignoredOptions.length > 0 && { ignoredOptions };
  let library: EngineStats["library"];
  engine.stats = () => {
    if (library === undefined) {
      const { sha256, hasAssertions } = inspectLibrary(file);
      const crc = hasHardwareCrc !== undefined && { hasHardwareCrc };
      library = { version, sha256, hasAssertions, ...crc, ...speed, ...fileHash };
    }
    const stats = readStats();
    const assumption = assumptions.join("; ");
    const assumed = assumption !== "" && { recovery: { ...stats.recovery, assumption } };
    return { ...stats, library, effectiveOptions, ...ignored, ...assumed };
  };
  return engine;
}

interface LibraryFile {
  readonly sha256: string;
  /** The version in its Git tag or its soname, which can be read without running it. */
  readonly version: string | undefined;
  readonly hasAssertions: boolean;
}

/** A process cannot load a library twice, so it need not notice a change either. */
const inspected = new Map<string, LibraryFile>();

/** The name of a TEST_SYNC_POINT in db/db_impl/, which NDEBUG removes along with assertions. */
const DEBUG_MARKER = "DBImpl::BGWorkFlush:done";
const VERSION_MARKERS = ["rocksdb_build_git_tag:", "librocksdb.so."];
const MARKER_BYTES_MAX = 256;

function inspectLibrary(file: string): LibraryFile {
  const known = inspected.get(file);
  if (known !== undefined) return known;
  const versions: (string | undefined)[] = [];
  let hasAssertions = false;
  for (const block of readBlocks(file, MARKER_BYTES_MAX)) {
    hasAssertions ||= block.includes(DEBUG_MARKER);
    for (const [i, marker] of VERSION_MARKERS.entries()) {
      const at = block.indexOf(marker);
      const text = at < 0 ? "" : block.toString("latin1", at, at + MARKER_BYTES_MAX);
      versions[i] ??= /^[^\0]*?(\d+(?:\.\d+)+)\0/.exec(text)?.[1];
    }
  }
  const facts = { sha256: hashLibrary(file), version: versions[0] ?? versions[1], hasAssertions };
  inspected.set(file, facts);
  return facts;
}
