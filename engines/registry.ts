// Resolves engines by name: the built-in engines, the adapters and drivers for native stores, and
// user modules.
//
// Engines are loaded on demand, so that unused ones cost nothing, and a missing optional package is
// only an error for the engine that needs it.

import { checkOptions } from "./check-options.ts";
import { findMalformedDeclaration } from "./declarations.ts";
import {
  DRIVER_GROUP_NAMES,
  DRIVER_GROUPS,
  DRIVER_NAMES,
  type DriverId,
  type DriverName,
  getDriverFile,
  isDriverBuilt,
  isDriverId,
  normaliseDriverId,
  OWN_DRIVER_ADVICE,
  parseDriverId,
} from "./drivers/catalog.ts";
import { type CheckoutState, findCheckoutState } from "./drivers/checkouts.ts";
import type { Capabilities, Engine, EngineModule } from "./engine.ts";
import { EngineError } from "./errors.ts";
import {
  checkDurability,
  completeOptions,
  ENGINE_CACHE_BYTES_DEFAULT,
  type OpenEngineOptions,
} from "./options.ts";
import { nodeFileSystem } from "./storage/machine.ts";
import {
  describeMissingFile,
  firstLine,
  importUserModule,
  isInstalledPackage,
  isLibrary,
  isPath,
  normaliseModuleName,
  toAbsoluteSpecifier,
} from "./user-module.ts";

const BUILT_IN_ENGINES: Readonly<Record<string, () => Promise<EngineModule>>> = {
  hashlog: async () => (await import("./hashlog/hashlog.ts")).hashlogModule,
  lsm: async () => (await import("./lsm/lsm.ts")).lsmModule,
  memory: async () => (await import("./memory/memory.ts")).memoryModule,
  null: async () => (await import("./null/null.ts")).nullModule,
  leveldb: async () => (await import("./native/leveldb.ts")).leveldbModule,
  rocksdb: async () => (await import("./native/rocksdb.ts")).rocksdbModule,
  lmdb: async () => (await import("./native/lmdb.ts")).lmdbModule,
  sqlite: async () => (await import("./native/sqlite.ts")).sqliteModule,
};

/** Returns the built-in engine names that `loadEngine` accepts, in the order used in reports. */
export function engineNames(): readonly string[] {
  return Object.keys(BUILT_IN_ENGINES);
}

/** Returns `engineNames()` and the names of the built-in drivers, whether or not they are built. */
export function listBuiltInEngines(): readonly string[] {
  return [...engineNames(), ...DRIVER_NAMES];
}

/** Whether `loadEngine` loads ringbench's own code for this name, and not a user's. */
export function isBuiltInEngine(name: string): boolean {
  return Object.hasOwn(BUILT_IN_ENGINES, name) || isBuiltInDriver(name);
}

/** Returns `rocksdb` for `RocksDB`. Paths and the names of users' packages are unchanged. */
export function normaliseEngineName(specifier: string): string {
  const id = normaliseDriverId(specifier);
  if (id.includes("@")) return isCatalogDriver(id) && !isUsersModule(specifier) ? id : specifier;
  const name = normaliseModuleName(specifier, listBuiltInEngines());
  return isBuiltInEngine(name) ? name : specifier;
}

function isUsersModule(name: string): boolean {
  return isPath(name) ? nodeFileSystem.existsSync(name) : isInstalledPackage(name);
}

/**
 * Whether ringbench builds this driver, in any version. A user's package or file wins, because
 * earlier releases loaded it under that name.
 */
export function isCatalogDriver(name: string): name is DriverId {
  return isDriverId(name) && !isUsersModule(name);
}

/** Whether it is a driver with another version than the pinned one, such as `fjall@3.1.9`. */
export function isVersionedDriver(name: string): name is DriverId {
  return name.includes("@") && isCatalogDriver(name);
}

/** A driver of a folder is not built in: it is the user's code, and is trusted and checked so. */
export function isBuiltInDriver(name: string): name is DriverId {
  return isCatalogDriver(name) && parseDriverId(name).folder === undefined;
}

export function isUnbuiltDriver(name: string): name is DriverId {
  return isCatalogDriver(name) && !isDriverBuilt(name);
}

/** Makes the path in an engine's name absolute, for processes with another working directory. */
export function toAbsoluteEngine(engine: string): string {
  if (!isCatalogDriver(engine)) return toAbsoluteSpecifier(engine);
  const { name, folder } = parseDriverId(engine);
  return folder === undefined ? engine : `${name}@${toAbsoluteSpecifier(folder)}`;
}

/** Returns the drivers of a group such as `go`, in any letter case. A user's package wins. */
export function findDriverGroup(name: string): readonly DriverName[] | undefined {
  const group = normaliseModuleName(name, DRIVER_GROUP_NAMES);
  const members = DRIVER_GROUPS.get(group);
  return members === undefined || isInstalledPackage(group) ? undefined : members;
}

/** Whether the engine is known to do its work in native code, which V8 need not compile. */
export function isNativeEngine(name: string): boolean {
  return isDriverEngine(name) || ["leveldb", "rocksdb", "lmdb", "sqlite"].includes(name);
}

/** Whether the name or path is that of a driver. */
export function isDriverEngine(name: string): boolean {
  return isCatalogDriver(name) || isLibrary(name);
}

/**
 * Loads the module of an engine: one of `engineNames()`; a driver that `ringbench drivers build`
 * has built; a path (`./mine.ts`, `./mine.so`, `/abs/mine.js`, a `file:` URL), relative to the
 * working directory; or a package that is installed there. A user's module exports an EngineModule
 * as `default` or as `engine`. Built-in names may be in any letter case.
 *
 * Throws ENGINE_UNKNOWN when the name is unknown, or the module exports no EngineModule; and
 * ENGINE_UNAVAILABLE when the module fails to load, or the driver is not built. Pass the error's
 * `cause` to `findErrorPosition` for the source location.
 */
export async function loadEngine(nameOrPathOrPackage: string): Promise<EngineModule> {
  const name = normaliseEngineName(nameOrPathOrPackage);
  const builtIn = Object.hasOwn(BUILT_IN_ENGINES, name) ? BUILT_IN_ENGINES[name] : undefined;
  if (builtIn !== undefined) return loadBuiltIn(name, builtIn);
  if (isCatalogDriver(name)) return loadCatalogDriver(name);
  if (isLibrary(nameOrPathOrPackage)) return loadLibrary(nameOrPathOrPackage);
  const exports = await importUserModule(nameOrPathOrPackage, (cause, message) => {
    if (/\.(?:c|cc|cpp|cxx|h|go|rs)$/.test(nameOrPathOrPackage)) {
      const fix = "build it as a shared library (C: cc -O2 -shared -fPIC -o driver.so driver.c)";
      const problem = `engine ${nameOrPathOrPackage} is source code`;
      return new EngineError("ENGINE_UNKNOWN", `${problem}; ${fix}, and give the path of that`);
    }
    const detail = `cannot load engine ${nameOrPathOrPackage}: ${message}`;
    return new EngineError("ENGINE_UNAVAILABLE", detail, { cause });
  });
  if (exports === undefined) throw createUnknownEngineError(nameOrPathOrPackage);
  return checkModule(exports.engine ?? exports.default, nameOrPathOrPackage);
}

async function loadCatalogDriver(name: DriverId): Promise<EngineModule> {
  const file = getDriverFile(name);
  const { name: driver, folder } = parseDriverId(name);
  const checkout = folder === undefined ? undefined : findCheckoutState(driver, folder);
  if (nodeFileSystem.existsSync(file)) return loadLibrary(file, checkout);
  if (folder !== undefined && checkout === undefined) {
    const problem = `only commands and benchmarks can tell which build of ${name} is current`;
    const fix = `open the path that \`ringbench drivers build ${name}\` prints`;
    throw new EngineError("ENGINE_UNAVAILABLE", `${problem}; ${fix}`);
  }
  const place = process.env.RINGBENCH_DRIVERS ? ` in ${process.env.RINGBENCH_DRIVERS}` : "";
  throw new EngineError(
    "ENGINE_UNAVAILABLE",
    `the driver of engine ${name} is not built${place}; run \`ringbench drivers build ${name}\``,
  );
}

async function loadLibrary(specifier: string, checkout?: CheckoutState): Promise<EngineModule> {
  const file = toAbsoluteSpecifier(specifier);
  if (!nodeFileSystem.existsSync(file)) throw createUnknownEngineError(specifier);
  const { readDescription } = await import("./drivers/description.ts");
  const description = readDescription(file);
  const createModule =
    description.name === "rocksdb-native"
      ? (await import("./drivers/rocksdb-module.ts")).extendRocksdb
      : (await import("./drivers/driver-module.ts")).createDriverModule;
  const { applyBuildRecord } = await import("./drivers/build-record.ts");
  return checkModule(applyBuildRecord(createModule(description), file, checkout), specifier);
}

/**
 * Loads and opens an engine. Defaults: durability `os`, 32 MiB of cache, one write at a time.
 *
 * Throws ENGINE_UNSUPPORTED for a durability that the engine does not support, and ENGINE_OPTION
 * for a missing `dir`, an option of the wrong type, or a misspelled one. Other fields of `options`
 * are allowed.
 */
export async function openEngine(name: string, options: OpenEngineOptions): Promise<Engine> {
  const module = await loadEngine(name);
  const durability = options?.durability ?? "os";
  checkDurability(module, durability);
  checkOptions(options);
  return module.open(completeOptions({ ...options, durability }));
}

/**
 * Loads a built-in engine. This can fail because the native binary of lz4-napi is in an optional
 * package, which may be missing.
 */
async function loadBuiltIn(name: string, load: () => Promise<EngineModule>): Promise<EngineModule> {
  try {
    return await load();
  } catch (cause) {
    throw new EngineError(
      "ENGINE_UNAVAILABLE",
      `cannot load engine ${name}: ${firstLine(cause)} (were the ` +
        "packages installed with --omit=optional?)",
      { cause },
    );
  }
}

/** The capabilities that every engine module must declare in `supports`. */
type RequiredCapability = keyof {
  [Name in keyof Capabilities as undefined extends Capabilities[Name] ? never : Name]: true;
};

const CAPABILITY_TYPES: Readonly<Record<RequiredCapability, "boolean" | "number" | "object">> = {
  durability: "object",
  scan: "boolean",
  snapshot: "boolean",
  scanIsolation: "boolean",
  atomicBatch: "boolean",
  synchronous: "boolean",
  verify: "boolean",
  checkpoint: "boolean",
  compact: "boolean",
  verifiesReads: "boolean",
  persistent: "boolean",
  minKeyBytes: "number",
  maxKeyBytes: "number",
  maxValueBytes: "number",
};

/**
 * Validates a user's module before a run starts. Throws ENGINE_UNKNOWN, naming the invalid field.
 */
function checkModule(candidate: unknown, specifier: string): EngineModule {
  const invalid = (detail: string): EngineError =>
    new EngineError(
      "ENGINE_UNKNOWN",
      `${specifier} does not export a valid EngineModule: ${detail}`,
    );
  if (typeof candidate !== "object" || candidate === null) {
    throw invalid("neither `engine` nor the default export is an object");
  }
  const module = candidate as Partial<EngineModule>;
  if (typeof module.name !== "string" || module.name === "") throw invalid("`name` is missing");
  if (typeof module.description !== "string") throw invalid("`description` is missing");
  if (typeof module.version !== "function") throw invalid("`version` is not a function");
  if (typeof module.open !== "function") throw invalid("`open` is not a function");
  const supports: Partial<Capabilities> | undefined = module.supports;
  if (typeof supports !== "object" || supports === null) throw invalid("`supports` is missing");
  for (const [name, type] of Object.entries(CAPABILITY_TYPES)) {
    const value = supports[name as keyof Capabilities];
    if (typeof value !== type) throw invalid(`\`supports.${name}\` must be a ${type}`);
  }
  if (!Array.isArray(supports.durability) || supports.durability.length === 0) {
    throw invalid("`supports.durability` must name at least one level");
  }
  const problem = findMalformedDeclaration(module as EngineModule, ENGINE_CACHE_BYTES_DEFAULT);
  if (problem !== undefined) throw invalid(problem);
  return module as EngineModule;
}

/** The other names under which people know an engine or a group. */
const OTHER_NAMES = new Map([
  ["bolt", "bbolt"],
  ["boltdb", "bbolt"],
  ["badgerdb", "badger"],
  ["pebbledb", "pebble"],
  ["golang", "go"],
]);

/** Returns advice for an unknown name that is another form of a built-in one. */
export function suggestEngine(given: string): string | undefined {
  const [engine = "", ...settings] = given.split(/\s+(?=\w+=)/);
  if (settings.length > 0 && isBuiltInEngine(normaliseEngineName(engine))) {
    return `settings are not possible here, so use "${engine}" alone`;
  }
  const [, written = "", version = ""] = /^([^@]*)(@.*)?$/s.exec(given)!;
  const name = written.toLowerCase();
  const other = OTHER_NAMES.get(name);
  if (other !== undefined) return `did you mean "${other}${version}"?`;
  if (version === "" || !engineNames().includes(name)) return undefined;
  const driver = `${name}-native`;
  return isDriverId(driver)
    ? `${name} is a binding for Node with a fixed version, so use its driver: ${driver}${version}`
    : `${name} has only one version, so remove ${version}`;
}

function createUnknownEngineError(name: string): EngineError {
  const members = findDriverGroup(name);
  if (members !== undefined) {
    const problem = `${name} is a group of engines, but only one engine is possible here`;
    return new EngineError("ENGINE_UNKNOWN", `${problem}; use one of ${members.join(", ")}`);
  }
  const meant = suggestEngine(name);
  if (meant !== undefined) {
    return new EngineError("ENGINE_UNKNOWN", `unknown engine "${name}"; ${meant}`);
  }
  const advice =
    `use one of ${listBuiltInEngines().join(", ")}, or the path or package name of your own ` +
    `engine; a list may have the groups ${DRIVER_GROUP_NAMES.join(", ")} and native; ` +
    OWN_DRIVER_ADVICE;
  const missing = describeMissingFile(name);
  const suffix = missing === undefined ? `; ${advice}` : `: ${missing}`;
  return new EngineError("ENGINE_UNKNOWN", `unknown engine "${name}"${suffix}`);
}
