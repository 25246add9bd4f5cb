// Default engine options, and validation of engine-specific settings.

import type { Durability, EngineModule, EngineOptions } from "./engine.ts";
import { EngineError } from "./errors.ts";
import { parseEngineSetting } from "./quantity.ts";
import type { ChoiceSetting, IntegerSetting, SettingSpec, SettingSpecs } from "./setting-specs.ts";
import { nodeFileSystem, systemClock } from "./storage/machine.ts";

export const ENGINE_CACHE_BYTES_DEFAULT = 32 * 1024 * 1024;

/** The input of `completeOptions`: every option except `dir` has a default. */
export type OpenEngineOptions = { readonly dir: string } & Partial<EngineOptions>;

/**
 * Fills in the defaults: the real file system and clock, durability `os`, 32 MiB of cache, and no
 * write grouping. Background work runs on a worker thread with the real file system, and inline
 * with any other file system, which another thread could not access.
 */
export function completeOptions(given: OpenEngineOptions): EngineOptions {
  const fileSystem = given.fileSystem ?? nodeFileSystem;
  const { onEvent = () => {} } = given;
  return {
    ...given,
    durability: given.durability ?? "os",
    errorIfMissing: given.errorIfMissing ?? false,
    cacheBytes: given.cacheBytes ?? ENGINE_CACHE_BYTES_DEFAULT,
    writeGrouping: given.writeGrouping ?? "one",
    background: given.background ?? (fileSystem === nodeFileSystem ? "worker" : "inline"),
    clock: given.clock ?? systemClock,
    settings: given.settings ?? {},
    fileSystem,
    // A failing listener must not affect the engine.
    onEvent: (event) => {
      try {
        onEvent(event);
      } catch {
        // Errors thrown by the listener are ignored.
      }
    },
  };
}

/** Throws ENGINE_UNSUPPORTED unless the engine supports the level. */
export function checkDurability(
  { name, supports }: Pick<EngineModule, "name" | "supports">,
  durability: Durability,
): void {
  if (supports.durability.includes(durability)) return;
  const problem = `engine ${name} does not support durability ${durability}`;
  const levels = supports.durability.join(", ");
  throw new EngineError("ENGINE_UNSUPPORTED", `${problem}; use one of: ${levels}`);
}

// The code below validates settings by name and range. Values may also be strings from a command
// line.

/** The type that `readSettings` returns for the given setting specs. */
export type SettingValues<Specs extends SettingSpecs> = {
  readonly [Name in keyof Specs]: Specs[Name] extends ChoiceSetting
    ? Specs[Name]["values"][number]
    : Specs[Name] extends { readonly kind: "boolean" }
      ? boolean
      : Specs[Name] extends { readonly kind: "module" | "text" | "path" }
        ? string
        : number;
};

/**
 * Returns the given settings with defaults filled in. Throws ENGINE_OPTION for an unknown name
 * (listing the valid names), and for a value that has the wrong type or is out of range.
 */
export function readSettings<Specs extends SettingSpecs>(
  engine: string,
  given: Readonly<Record<string, string | number | boolean>>,
  specs: Specs,
): SettingValues<Specs> {
  const names = Object.keys(specs);
  const values: Record<string, boolean | number | string> = {};
  for (const [name, spec] of Object.entries(specs)) values[name] = getSettingDefault(spec);
  for (const [name, value] of Object.entries(given)) {
    const spec = Object.hasOwn(specs, name) ? specs[name] : undefined;
    if (spec === undefined) {
      const valid =
        names.length === 0 ? "this engine has no settings" : `valid settings: ${names.join(", ")}`;
      throw new EngineError("ENGINE_OPTION", `engine ${engine} has no setting ${name}; ${valid}`);
    }
    if (spec.kind === "choice") values[name] = readChoice(engine, name, value, spec);
    else if (spec.kind === "boolean") values[name] = readBoolean(engine, name, value);
    else if (spec.kind === "integer") values[name] = readInteger(engine, name, value, spec);
    else values[name] = String(value);
  }
  return values as SettingValues<Specs>;
}

export function getSettingDefault(spec: SettingSpec): boolean | number | string {
  return spec.kind === "choice" ? spec.values[0]! : spec.default;
}

function readChoice(engine: string, name: string, value: unknown, spec: ChoiceSetting): string {
  // A switch with a third value, such as `auto`, takes the spellings of a boolean too.
  const word = typeof value === "boolean" ? (value ? "on" : "off") : value;
  const found = spec.values.find((known) => known === word);
  if (found !== undefined) return found;
  throw new EngineError(
    "ENGINE_OPTION",
    `setting ${name} of engine ${engine} must be ` +
      `${spec.values.join(" or ")}, got ${String(value)}`,
  );
}

/** Returns undefined unless the value is a boolean, or one of `true`, `false`, `on` and `off`. */
export function parseBoolean(value: unknown): boolean | undefined {
  if (value === true || value === "true" || value === "on") return true;
  if (value === false || value === "false" || value === "off") return false;
  return undefined;
}

function readBoolean(engine: string, name: string, value: unknown): boolean {
  const parsed = parseBoolean(value);
  if (parsed !== undefined) return parsed;
  throw new EngineError(
    "ENGINE_OPTION",
    `setting ${name} of engine ${engine} must be true or false (or on or off), ` +
      `got ${String(value)}`,
  );
}

function readInteger(engine: string, name: string, value: unknown, spec: IntegerSetting): number {
  const number = typeof value === "string" ? parseEngineSetting(name, value) : value;
  if (Number.isInteger(number)) {
    const integer = number as number;
    if (integer >= spec.min && integer <= spec.max) return integer;
  }
  throw new EngineError(
    "ENGINE_OPTION",
    `setting ${name} of engine ${engine} must be an integer from ${spec.min} to ${spec.max}, ` +
      `got ${String(value)}`,
  );
}
