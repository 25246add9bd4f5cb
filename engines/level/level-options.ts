// The options of a Level database, which combine those of abstract-level and those of the engine,
// and the database's manifest (its `supports` object).

import type { AbstractDatabaseOptions } from "abstract-level";
import { checkOptions } from "../check-options.ts";
import type { Capabilities, Engine, EngineModule, EngineOptions } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { completeOptions } from "../options.ts";
import { openEngine } from "../registry.ts";
import { isEmptyFolder } from "../storage/folder.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import type { LevelManifest } from "./abstract.ts";
import { LevelError } from "./level-error.ts";

/**
 * The engine options that users can set. `dir` is omitted because the database's location provides
 * it.
 */
export type UserEngineOptions = Partial<Omit<EngineOptions, "dir" | "errorIfMissing">>;

/**
 * `engine` is a name, a path or a package as for `openEngine`, or an engine module. The other
 * options are those of abstract-level, and the engine options with their usual defaults:
 * `durability` (`os`), `cacheBytes` (32 MiB), `settings`, `writeGrouping` (`one`), and others.
 */
export interface RingbenchLevelOptions<K, V>
  extends AbstractDatabaseOptions<K, V>,
    UserEngineOptions {
  readonly engine: string | EngineModule;
}

/** The options that abstract-level passes to `_open`. */
export interface OpenOptions extends UserEngineOptions {
  readonly createIfMissing: boolean;
  readonly errorIfExists: boolean;
}

const ENGINE_OPTION_NAMES: readonly (keyof UserEngineOptions)[] = [
  "durability",
  "fileSystem",
  "cacheBytes",
  "writeGrouping",
  "scratch",
  "background",
  "clock",
  "onEvent",
  "settings",
];

/** Selects the engine's options. */
export function pickEngineOptions(options: UserEngineOptions): UserEngineOptions {
  const given = ENGINE_OPTION_NAMES.filter((key) => options[key] !== undefined);
  return Object.fromEntries(given.map((key) => [key, options[key]]));
}

/** Selects the options that abstract-level accepts, passes to `_open`, and shows to hooks. */
export function pickLevelOptions<K, V>(
  options: RingbenchLevelOptions<K, V>,
): AbstractDatabaseOptions<K, V> {
  const engineKeys = new Set<string>(["engine", ...ENGINE_OPTION_NAMES]);
  return Object.fromEntries(Object.entries(options).filter(([key]) => !engineKeys.has(key)));
}

/**
 * The capabilities that an engine given by name must have, because the manifest is created before
 * the engine is loaded.
 */
const ASSUMED_CAPABILITIES = [
  "scan",
  "snapshot",
  "synchronous",
  "atomicBatch",
  "persistent",
  "compact",
] as const;

/**
 * Creates the manifest of a database. An engine given by name is assumed to have the capabilities
 * of the built-in engines; `openByName` checks this.
 */
export function createLevelManifest(supports: Capabilities | undefined): LevelManifest {
  const snapshots = supports?.snapshot ?? true;
  // abstract-level reads `getSync` without declaring it.
  const manifest: LevelManifest & { readonly getSync: boolean } = {
    encodings: { utf8: true, buffer: true, view: true },
    has: true,
    getSync: supports?.synchronous ?? true,
    implicitSnapshots: snapshots,
    explicitSnapshots: snapshots,
    permanence: supports?.persistent ?? true,
    createIfMissing: true,
    errorIfExists: true,
    additionalMethods: { compactRange: supports?.compact ?? true },
    signals: { iterators: true },
  };
  return manifest;
}

/** Opens the engine of a database. Throws EngineError or LevelError. */
export async function openLevelEngine(
  location: string,
  engine: string | EngineModule,
  options: OpenOptions,
): Promise<Engine> {
  checkOptions({ ...options, dir: location });
  const { createIfMissing, errorIfExists, fileSystem = nodeFileSystem } = options;
  const name = typeof engine === "string" ? engine : engine.name;
  if (errorIfExists && !isEmptyFolder(fileSystem, location)) {
    throw new LevelError(
      "LEVEL_DATABASE_EXISTS",
      `${location} exists and is not empty, and errorIfExists is true`,
    );
  }
  const given = { ...pickEngineOptions(options), dir: location, errorIfMissing: !createIfMissing };
  try {
    if (typeof engine === "string") return await openByName(engine, given);
    return await engine.open(completeOptions(given));
  } catch (error) {
    if (!(error instanceof EngineError) || error.code !== "ENGINE_NOT_FOUND") throw error;
    const problem = `no ${name} database exists at ${location}`;
    const message = `${problem}, and createIfMissing is false`;
    throw new LevelError("LEVEL_DATABASE_NOT_FOUND", message, error);
  }
}

async function openByName(name: string, given: Parameters<typeof openEngine>[1]): Promise<Engine> {
  const engine = await openEngine(name, given);
  const missing = ASSUMED_CAPABILITIES.filter((capability) => !engine.supports[capability]);
  if (missing.length === 0) return engine;
  await engine.close();
  throw new LevelError(
    "LEVEL_NOT_SUPPORTED",
    `engine ${name} does not support ${missing.join(", ")}; pass its ` +
      `module (loadEngine("${name}")) instead of its name, so that the ` +
      "database's `supports` can reflect this",
  );
}
